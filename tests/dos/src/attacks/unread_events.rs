//! Slow-reader attack: gRPC event streams that are never read, while long messages arrive.

use std::time::Duration;

use anyhow::Result;
use proto::v2::chat_client::ChatClient;
use proto::v2::{EventsRequest, SendRequest};
use tokio::task::JoinSet;
use tonic::transport::Channel;
use wire::codec::Codec;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;

use super::unread_replies::write_long;
use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{self, ATTACKER};

pub(super) const ATTACK: Attack = Attack {
    name: "unread-events",
    about: "20 gRPC connections leave 100 streams of events each unread, while long messages arrive",
    accounts: 0,
    prepare,
};

const CONNECTIONS: usize = 20;

const STREAMS: usize = 100;

const NAME: &str = "sleeper";

/// Interval between two long messages.
const INTERVAL: Duration = Duration::from_millis(100);

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut client = ctx.attacker(Codec::Samira2, NAME)?;
    let conversation = client.open(NAME)?;
    // Each stream begins with these.
    write_long(&mut client, conversation)?;
    let runtime = harness::runtime();
    let (writer, token, channels) = runtime.block_on(async {
        let (writer, token) = clients::log_in(ATTACKER, ctx.target(), NAME).await?;
        anyhow::Ok((writer, token, clients::narrow(ATTACKER, ctx.target(), CONNECTIONS, 1).await?))
    })?;
    Ok(Box::new(move |ctx| runtime.block_on(run_attack(ctx, writer, &token, &channels, conversation))))
}

async fn run_attack(
    ctx: &AttackContext<'_>,
    writer: Channel,
    token: &str,
    channels: &[Channel],
    conversation: u64,
) -> String {
    let mut streams = JoinSet::new();
    for index in 0..CONNECTIONS * STREAMS {
        let mut client = ChatClient::new(channels[index % CONNECTIONS].clone());
        let request = harness::grpc::with(token, EventsRequest::default());
        streams.spawn(async move { client.events(request).await });
    }
    let mut writer = ChatClient::new(writer);
    let mut written = 0;
    while !ctx.is_over() {
        let text = "x".repeat(MESSAGE_TEXT_BYTES_MAX);
        let send = SendRequest { conversation, text, seq: written + 1, ..Default::default() };
        // A node that refuses defends itself, and the message is sent again.
        written += u64::from(writer.send(harness::grpc::with(token, send)).await.is_ok());
        tokio::time::sleep(INTERVAL).await;
    }
    // An open stream stays in the set until it is dropped here.
    let (mut open, mut refused) = (Vec::new(), 0);
    while let Some(Ok(answer)) = streams.try_join_next() {
        match answer {
            Ok(stream) => open.push(stream),
            Err(_) => refused += 1,
        }
    }
    format!("{written} messages to {} streams; {refused} were refused", open.len())
}
