//! Slow-reader attack on backpressure: a few kilobytes of requests ask for gigabytes of replies, which are never read.

use std::io::Write;
use std::net::TcpStream;

use anyhow::Result;
use wire::codec::Codec;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, PIPELINE_MAX};
use wire::v2::request::History;
use wire::v2::{FromClient, Request};

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;

pub(super) const ATTACK: Attack = Attack {
    name: "unread-replies",
    about: "75 connections ask for 500 pages of long messages each, and read none",
    accounts: 0,
    prepare,
};

const CONNECTIONS: usize = 75;

const REQUESTS: u64 = 500;

const _: () = assert!(REQUESTS <= PIPELINE_MAX as u64, "all of them are taken at once");

/// Connections of one account, fewer than the devices it may have.
const CONNECTIONS_PER_ACCOUNT: usize = 25;

/// Long messages in a conversation, more than one reply holds.
pub(super) const MESSAGES: u64 = 4;

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut connections = Vec::new();
    for index in 0..CONNECTIONS {
        let codec = [Codec::Samira2, Codec::Json2][index % 2];
        let name = format!("hoarder{}", index / CONNECTIONS_PER_ACCOUNT);
        let mut client = ctx.attacker_at(index, codec, &name)?;
        let conversation = client.open(&name)?;
        if index % CONNECTIONS_PER_ACCOUNT == 0 {
            write_long(&mut client, conversation)?;
        }
        let (stream, next_id, _) = client.into_stream();
        stream.set_write_timeout(Some(POLL_INTERVAL))?;
        let mut requests = Vec::new();
        for id in next_id..next_id + REQUESTS {
            let history = History { conversation, limit: MESSAGES, ..History::default() };
            let request = FromClient { id, request: Some(Request::History(history)) };
            codec.encode_v2(&request, &mut requests)?;
        }
        connections.push((stream, requests));
    }
    Ok(Box::new(|ctx| run_attack(ctx, connections)))
}

/// Writes messages of the greatest length, in which JSON escapes every character.
pub(super) fn write_long(client: &mut harness::v2_client::Client, conversation: u64) -> Result<()> {
    let text = "\"".repeat(MESSAGE_TEXT_BYTES_MAX);
    for _ in 0..MESSAGES {
        client.send_text(conversation, &text)?;
    }
    Ok(())
}

fn run_attack(ctx: &AttackContext<'_>, mut connections: Vec<(TcpStream, Vec<u8>)>) -> String {
    let mut taken = 0;
    for (stream, requests) in &mut connections {
        // A node that stops reading, or has ended the connection, has defended itself.
        if let Ok(count) = stream.write(requests) {
            taken += count;
        }
    }
    ctx.wait();
    format!("{taken} bytes of requests were taken")
}
