//! Floods of requests from logged-in users.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;

use anyhow::Result;
use harness::people;
use wire::limits::{PIPELINE_MAX, WATCHED_MAX};
use wire::v2::Request;
use wire::v2::request::{Open, Send, Users, Watch};

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{ATTACKER, greet};
use crate::flood::{CODEC, flood, flood_writes, together};

pub(super) const SEARCHES: Attack = Attack {
    name: "searches",
    about: "one connection keeps 500 searches open among 30 000 people",
    accounts: 30_000,
    prepare: |ctx| one_connection(ctx, "searcher", search),
};

pub(super) const WATCHING: Attack = Attack {
    name: "watching",
    about: "one connection keeps replacing its list of 512 watched users",
    accounts: 1_000,
    prepare: |ctx| one_connection(ctx, "spotter", watch),
};

pub(super) const SIGN_UPS: Attack = Attack {
    name: "sign-ups",
    about: "16 connections create accounts as fast as possible",
    accounts: 0,
    prepare: |_| Ok(Box::new(sign_up)),
};

pub(super) const CONVERSATIONS: Attack = Attack {
    name: "conversations",
    about: "one connection opens conversations with 20 000 people",
    accounts: PEOPLE,
    prepare: |ctx| one_connection(ctx, "networker", open),
};

pub(super) const MESSAGES: Attack = Attack {
    name: "messages",
    about: "4 connections of one account send messages as fast as possible",
    accounts: 0,
    prepare: prepare_messages,
};

/// Requests in flight on one connection.
const OPEN: u64 = 500;

const _: () = assert!(OPEN <= PIPELINE_MAX as u64, "all of them are taken at once");

const PEOPLE: usize = 20_000;

const SIGNING_UP: usize = 16;

/// Most accounts that the attack creates.
const SIGN_UPS_MAX: usize = 20_000;

const SENDING: usize = 4;

/// Bytes of one message. Longer messages would load the disk most, shorter ones the processor.
const TEXT_BYTES: usize = 1_000;

/// Receiver of one request of a flood.
type Sink<'s> = &'s mut dyn FnMut(Request<'_>);

/// Prepares a flood on one connection of the account `name`. `make` builds the request with a given number.
fn one_connection(ctx: &AttackContext<'_>, name: &str, mut make: fn(u64, Sink<'_>)) -> Result<AttackFn> {
    let client = ctx.attacker(CODEC, name)?;
    Ok(Box::new(move |ctx| flood(ctx, client, OPEN, &mut make).to_string()))
}

/// A search, which scans all accounts. Its pattern has two letters that many names contain, and differs from the last.
fn search(number: u64, send: Sink<'_>) {
    let pattern = String::from_iter([number, number / 26].map(|digit| char::from(b'a' + (digit % 26) as u8)));
    send(Request::Users(Users { pattern: &pattern, skip: number % 7, limit: 200 }));
}

fn watch(number: u64, send: Sink<'_>) {
    let users = (number..number + WATCHED_MAX as u64).map(|user| user % 1_000 + 1).collect();
    send(Request::Watch(Watch { users, ..Watch::default() }));
}

fn open(number: u64, send: Sink<'_>) {
    send(Request::Open(Open { username: &people::name(usize::try_from(number).unwrap_or(0) % PEOPLE) }));
}

fn sign_up(ctx: &AttackContext<'_>) -> String {
    let (next, made) = (AtomicUsize::new(0), AtomicUsize::new(0));
    thread::scope(|scope| {
        for _ in 0..SIGNING_UP {
            scope.spawn(|| {
                while !ctx.is_over() {
                    let number = next.fetch_add(1, Relaxed);
                    if number >= SIGN_UPS_MAX {
                        return;
                    }
                    let name = format!("account{number}");
                    let signed_up = greet(ATTACKER, ctx.target(), CODEC).and_then(|mut client| client.sign_up(&name));
                    made.fetch_add(usize::from(signed_up.is_ok()), Relaxed);
                }
            });
        }
    });
    format!("{} accounts made, {} tried", made.into_inner(), next.into_inner())
}

fn prepare_messages(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut clients = Vec::new();
    for index in 0..SENDING {
        let mut client = ctx.attacker_at(index, CODEC, "talker")?;
        let conversation = client.open("talker")?;
        clients.push((client, conversation));
    }
    Ok(Box::new(|ctx| {
        let text = "x".repeat(TEXT_BYTES);
        let talk = |(client, conversation)| {
            flood_writes(ctx, client, OPEN, &mut |seq, say| {
                say(Request::Send(Send { conversation, text: &text, seq, ..Send::default() }));
            })
        };
        together(clients, talk).to_string()
    }))
}
