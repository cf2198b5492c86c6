//! Slow-request attack: gRPC calls whose request bodies never complete.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use anyhow::Result;
use http_body::Frame;
use proto::v2::GetAccountRequest;
use proto::v2::chat_client::ChatClient;
use tokio::task::JoinSet;
use tonic::codegen::{Body, Bytes, Service, http};
use tonic::transport::Channel;
use wire::codec::Codec;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{self, ATTACKER, NEIGHBOUR};

pub(super) const ATTACK: Attack = Attack {
    name: "half-calls",
    about: "70 gRPC connections begin 128 calls each and send half of each request",
    accounts: 0,
    prepare,
};

const CONNECTIONS: usize = 70;

/// Calls on each connection, as many as a node admits.
const CALLS: usize = 128;

/// Length that a request announces, in bytes, shortly below the greatest one.
const ANNOUNCED: u32 = 200_000;

/// Bytes that are sent of it.
const SENT: usize = 100_000;

/// Account of somebody else who uses gRPC meanwhile.
const CALLER: &str = "caller";

/// Interval between the calls of that account.
const CALL_INTERVAL: Duration = Duration::from_millis(100);

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    clients::greet(NEIGHBOUR, ctx.target(), Codec::Samira2)?.sign_up(CALLER)?;
    // On the attacker's thread the caller would wait for the attacker, and not for the node.
    let (theirs, ours) = (harness::runtime(), harness::runtime());
    let attackers = theirs.block_on(clients::narrow(ATTACKER, ctx.target(), CONNECTIONS, 0))?;
    let caller = ours.block_on(clients::log_in(NEIGHBOUR, ctx.target(), CALLER))?;
    Ok(Box::new(move |ctx| {
        std::thread::scope(|scope| {
            let served = scope.spawn(|| ours.block_on(call(ctx, caller)));
            let ended = theirs.block_on(run_attack(ctx, attackers));
            let served = served.join().expect("the caller does not panic");
            format!("{} calls, {ended} ended by the node; somebody else made {served}", CONNECTIONS * CALLS)
        })
    }))
}

/// Returns the number of calls that the node has ended.
async fn run_attack(ctx: &AttackContext<'_>, attackers: Vec<Channel>) -> usize {
    let mut calls = JoinSet::new();
    for attacker in attackers {
        for _ in 0..CALLS {
            let mut attacker = attacker.clone();
            calls.spawn(async move {
                let ready = std::future::poll_fn(|cx| attacker.poll_ready(cx)).await;
                let answer = match ready {
                    Ok(()) => attacker.call(half_request()).await,
                    Err(error) => Err(error),
                };
                // An open call keeps its connection.
                answer.map(|answer| (answer, attacker))
            });
        }
    }
    while !ctx.is_over() {
        tokio::time::sleep(CALL_INTERVAL).await;
    }
    std::iter::from_fn(|| calls.try_join_next()).count()
}

/// Returns the number of calls that were served.
async fn call(ctx: &AttackContext<'_>, (channel, token): (Channel, String)) -> usize {
    let mut served = 0;
    while !ctx.is_over() {
        match ChatClient::new(channel.clone()).get_account(harness::grpc::with(&token, GetAccountRequest {})).await {
            Ok(_) => served += 1,
            Err(status) => ctx.harm(&format!("a call of somebody else: {status}")),
        }
        tokio::time::sleep(CALL_INTERVAL).await;
    }
    served
}

fn half_request() -> http::Request<tonic::body::Body> {
    let [a, b, c, d] = ANNOUNCED.to_be_bytes();
    let mut bytes = vec![0, a, b, c, d];
    bytes.resize(SENT, 0);
    let mut request = http::Request::new(tonic::body::Body::new(Half(Some(bytes.into()))));
    *request.method_mut() = http::Method::POST;
    *request.uri_mut() = http::Uri::from_static("/samira.v2.Chat/Send");
    request.headers_mut().insert(http::header::CONTENT_TYPE, http::HeaderValue::from_static("application/grpc"));
    request
}

/// Body that sends its bytes and does not end.
struct Half(Option<Bytes>);

impl Body for Half {
    type Data = Bytes;
    type Error = tonic::Status;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, tonic::Status>>> {
        self.0.take().map_or(Poll::Pending, |bytes| Poll::Ready(Some(Ok(Frame::data(bytes)))))
    }
}
