//! The load of [`super::closed_loop`] over gRPC. Each client has one channel, and each message in flight is one call.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;

use anyhow::{Context, Result, anyhow, bail, ensure};
use harness::cluster::Node;
use harness::legacy_client::password;
use harness::usage::{Meter, Usage};
use harness::{WAIT_TIMEOUT, now};
use proto::legacy::chat_service_client::ChatServiceClient;
use proto::legacy::{LoginRequest, SendMessageRequest, StartChatRequest};
use tokio::task::LocalSet;
use tonic::transport::{Channel, Endpoint};

use super::closed_loop::{LoadRow, Plan, Recorder, meter};
use super::{CONVERSATIONS, Protocol, TEXT_BYTES, chat_producer, receiver, sender};

/// Measures against `target`, on one thread like [`super::closed_loop::run`].
///
/// # Errors
/// When a call is refused or a connection fails, because such a figure could not be compared with others.
pub fn run(target: SocketAddr, nodes: &[Node], plan: Plan) -> Result<LoadRow> {
    chat_producer::accounts(target, Protocol::Grpc, plan.connections)?;
    block_on(async {
        let mut producers = Vec::new();
        for index in 0..plan.connections {
            let (client, requests) = open(target, index).await?;
            for first in 0..plan.window {
                let (mut client, requests) = (client.clone(), requests.clone());
                producers.push(async move |number: usize| {
                    let request = requests[(first + number) % requests.len()].clone();
                    let reply = client.send_chat_message(request).await?.into_inner();
                    ensure!(reply.success, "instead of an acknowledgement: {}", reply.error_message);
                    Ok(())
                });
            }
        }
        drive(producers, || meter(nodes), plan).await
    })
}

/// Runs a future that calls [`drive`] on this thread.
pub(super) fn block_on<T>(future: impl Future<Output = T>) -> T {
    LocalSet::new().block_on(&harness::runtime(), future)
}

/// Opens a channel of its own to a server. A call that takes longer than [`WAIT_TIMEOUT`] fails.
pub(super) async fn connect(target: SocketAddr) -> Result<Channel> {
    Ok(Endpoint::from_shared(format!("http://{target}"))?.timeout(WAIT_TIMEOUT).connect().await?)
}

/// Lets each producer store one message after the other, which it counts from 0. `meter` is called when the time for
/// warming up is over.
pub(super) async fn drive(
    producers: Vec<impl AsyncFnMut(usize) -> Result<()> + 'static>,
    meter: impl Fn() -> Meter,
    plan: Plan,
) -> Result<LoadRow> {
    let recorder = Rc::new(RefCell::new(Recorder::new(plan)));
    let mut workers = tokio::task::JoinSet::new();
    for producer in producers {
        workers.spawn_local(work(producer, recorder.clone()));
    }
    let (from, to) = (recorder.borrow().from, recorder.borrow().to);
    let measured: Usage = tokio::select! {
        ended = workers.join_next() => match ended {
            Some(Ok(Err(error))) => return Err(error),
            other => bail!("a client has ended: {other:?}"),
        },
        measured = async {
            tokio::time::sleep_until(from.into()).await;
            let meter = meter();
            tokio::time::sleep_until(to.into()).await;
            meter.read()
        } => measured,
    };
    let row = recorder.borrow().row(plan, measured);
    Ok(row)
}

/// Logs in on a channel of its own, and prepares one request for each conversation.
async fn open(target: SocketAddr, index: usize) -> Result<(ChatServiceClient<Channel>, Rc<[SendMessageRequest]>)> {
    let mut client = ChatServiceClient::new(connect(target).await?);
    let me = sender(index);
    let login = LoginRequest { username: me.clone(), password: password(&me) };
    let reply = client.login(login).await.context("logging in")?.into_inner();
    if !reply.success {
        bail!("logging in: {}", reply.error_message);
    }
    let mut requests = Vec::new();
    for conversation in 0..CONVERSATIONS {
        let other_user = receiver((conversation + index) % CONVERSATIONS);
        let start = StartChatRequest { current_user: me.clone(), other_user };
        let reply = client.start_chat(start).await.context("opening a conversation")?.into_inner();
        let chat = reply.chat.ok_or_else(|| anyhow!("opening a conversation: {}", reply.error_message))?;
        let content = "x".repeat(TEXT_BYTES);
        requests.push(SendMessageRequest { chat_id: chat.chat_id, sender: me.clone(), content });
    }
    Ok((client, requests.into()))
}

async fn work(mut store: impl AsyncFnMut(usize) -> Result<()>, recorder: Rc<RefCell<Recorder>>) -> Result<()> {
    for number in 0.. {
        let started = now();
        store(number).await?;
        let mut recorder = recorder.borrow_mut();
        recorder.last = now();
        recorder.done(started);
    }
    Ok(())
}
