//! WebSockets that abuse the layer between the socket and the session: they leave frames unfinished, flood control
//! frames, or read no replies.

use std::io::Write;
use std::net::{Ipv4Addr, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use harness::http::{WebSocket, dial};
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;
use wire::v2::Request;
use wire::v2::request::History;

use super::unread_replies::{MESSAGES, write_long};
use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;
use crate::clients::{ATTACKER, NEIGHBOUR};

pub(super) const ATTACK: Attack = Attack {
    name: "websockets",
    about: "1 000 WebSockets leave a frame unfinished, others flood pings or empty frames, and 25 read no replies",
    accounts: 0,
    prepare,
};

const UNFINISHED: usize = 1_000;

const HOARDING: usize = 25;

/// Pages of long messages that each hoarding connection asks for.
const REQUESTS: usize = 500;

/// Interval between the connections of one browser.
const INTERVAL: Duration = Duration::from_millis(200);

/// Frames without content and with a mask of zeros (RFC 6455, 5.2).
const PING: [u8; 6] = [0x89, 0x80, 0, 0, 0, 0];
const FIRST_FRAGMENT: [u8; 6] = [0x02, 0x80, 0, 0, 0, 0];
const NEXT_FRAGMENT: [u8; 6] = [0x00, 0x80, 0, 0, 0, 0];

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut hoarders = Vec::new();
    let mut writer = ctx.attacker(wire::codec::Codec::Samira2, "hoarder")?;
    let conversation = writer.open("hoarder")?;
    write_long(&mut writer, conversation)?;
    for _ in 0..HOARDING {
        hoarders.push(WebSocket::open(dial(ATTACKER, ctx.target())?, &[])?.greet()?.into_user("hoarder")?);
    }
    Ok(Box::new(move |ctx| {
        thread::scope(|scope| {
            for from in [ATTACKER, NEIGHBOUR] {
                scope.spawn(move || connect_meanwhile(ctx, from));
            }
            for hoarder in &mut hoarders {
                let history = || Request::History(History { conversation, limit: MESSAGES, ..History::default() });
                // A node that has ended the connection has defended itself.
                let _ = (0..REQUESTS).try_for_each(|_| hoarder.send(history()).map(drop));
            }
            flood(ctx)
        })
    }))
}

fn flood(ctx: &AttackContext<'_>) -> String {
    let [high, low] = (WEBSOCKET_MESSAGE_BYTES_MAX as u16).to_be_bytes();
    let header_only = [0x82, 0x80 | 126, high, low, 0, 0, 0, 0];
    let held: Vec<_> = (0..UNFINISHED).filter_map(|_| open(ctx, Greeting::Sent, &header_only).ok()).collect();

    let floods = [PING.repeat(10_000), [&FIRST_FRAGMENT[..], &NEXT_FRAGMENT.repeat(10_000)].concat()];
    let mut flooders = 0;
    while !ctx.is_over() {
        // The node closes each of these connections, so the attack has to open new ones.
        for greeting in [Greeting::Sent, Greeting::Omitted] {
            flooders += floods.iter().filter(|frames| open(ctx, greeting, frames).is_ok()).count();
        }
        ctx.sleep(POLL_INTERVAL);
    }
    format!("{} unfinished frames, {flooders} floods of empty frames", held.len())
}

/// Whether a WebSocket greets in our protocol. It then has a minute to log in.
#[derive(Clone, Copy)]
enum Greeting {
    Sent,
    Omitted,
}

/// Opens a WebSocket, sends `raw` bytes, and returns its socket.
fn open(ctx: &AttackContext<'_>, greeting: Greeting, raw: &[u8]) -> Result<TcpStream> {
    let socket = WebSocket::open(dial(ATTACKER, ctx.target())?, &[])?;
    let socket = match greeting {
        Greeting::Sent => socket.greet()?.into_stream().0,
        Greeting::Omitted => socket,
    };
    let mut stream = socket.messages.into_inner();
    stream.write_all(raw)?;
    Ok(stream)
}

/// Connects from an address like a browser, which must always succeed.
fn connect_meanwhile(ctx: &AttackContext<'_>, from: Ipv4Addr) {
    let connect = || WebSocket::open(dial(from, ctx.target())?, &[])?.greet();
    while !ctx.is_over() {
        if let Err(error) = connect() {
            ctx.harm(&format!("a WebSocket from {from} failed: {error:#}"));
        }
        ctx.sleep(INTERVAL);
    }
}
