//! Floods in a room of the largest size, where each write is multiplied by the connected members.

use std::io::{ErrorKind, Read};
use std::net::{Ipv4Addr, TcpStream};
use std::thread;

use anyhow::{Context, Result};
use harness::people::Login;
use harness::v2_client::Client;
use harness::{expect_reply, rooms};
use wire::limits::{ITEMS_PER_REQUEST_MAX, MESSAGE_TEXT_BYTES_MAX, ROOM_MEMBERS_MAX, ROOM_PUSH_TEXT_BYTES_MAX};
use wire::v2::request::{Configure, Members, Page, Send, SetRole, Typing, Watch};
use wire::v2::room::{Role, Room};
use wire::v2::{Reply, Request};

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;
use crate::clients::ATTACKER;
use crate::flood::{flood, flood_writes};

pub(super) const ATTACK: Attack = Attack {
    name: "largest-room",
    about: "five members of a room of 5000 post long texts, change the topic, type, join and leave, and list members",
    accounts: ROOM_MEMBERS_MAX as usize,
    prepare,
};

/// Address of the members who do not attack.
const READER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);

/// Connected members who read all events. As many again never read.
const READERS: usize = 100;

/// Requests in flight on one connection.
const OPEN: u64 = 500;

/// Messages in flight, of which one has the greatest length.
const POSTS_OPEN: u64 = 16;

const NAME: &str = "everybody";

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut logins = (0..).map(Login::of);
    let mut connect = |from| logins.next().context("no login is left")?.resume(from, ctx.target());
    let (mut owner, first) = connect(ATTACKER)?;
    let conversation = rooms::create(&mut owner, NAME)?;
    let users = Vec::from_iter(first + 1..first + ROOM_MEMBERS_MAX);
    // One account may add only a few hundred users at once, so the first members add the others.
    let mut batches = users.chunks(ITEMS_PER_REQUEST_MAX);
    rooms::add(&mut owner, conversation, batches.next().context("no users")?)?;
    for batch in batches {
        rooms::add(&mut connect(ATTACKER)?.0, conversation, batch)?;
    }
    let mut listen = |from| {
        let (mut client, _) = connect(from)?;
        rooms::sync(&mut client, 0)?;
        client.ask(Request::Watch(Watch { conversation, ..Watch::default() }), expect_reply!(Done(_) => ()))?;
        let (stream, ..) = client.into_stream();
        stream.set_nonblocking(true)?;
        anyhow::Ok(stream)
    };
    let readers = (0..READERS).map(|_| listen(READER_ADDRESS)).collect::<Result<Vec<_>>>()?;
    let stalled = (0..READERS).map(|_| listen(ATTACKER)).collect::<Result<Vec<_>>>()?;
    let mut attacker = || connect(ATTACKER).map(|(client, _)| client);
    let (poster, typist, joiner, lister) = (attacker()?, attacker()?, attacker()?, attacker()?);
    Ok(Box::new(move |ctx| {
        let _stalled = stalled;
        let text = "x".repeat(MESSAGE_TEXT_BYTES_MAX);
        let post = || {
            flood_writes(ctx, poster, POSTS_OPEN, &mut |seq, say| {
                // Texts that are just pushed whole cause the most traffic for their cost.
                let text = if seq.is_multiple_of(POSTS_OPEN) { &text } else { &text[..ROOM_PUSH_TEXT_BYTES_MAX - 1] };
                say(Request::Send(Send { conversation, text, seq, ..Send::default() }));
            })
        };
        let join_and_leave = || {
            flood_writes(ctx, joiner, OPEN, &mut |seq, say| {
                let role = if seq.is_multiple_of(2) { Role::Member } else { Role::Out }.number();
                say(Request::SetRole(SetRole { conversation, role, seq, ..SetRole::default() }));
            })
        };
        let type_on = || {
            flood(ctx, typist, OPEN, &mut |number, say| {
                say(Request::Typing(Typing { conversation, on: number.is_multiple_of(2) }));
            })
        };
        let list = || {
            flood(ctx, lister, OPEN, &mut |number, say| {
                // A pattern that matches nobody makes the node look at every member.
                let pattern = if number.is_multiple_of(2) { "" } else { "nobody" };
                say(Request::Members(Members { conversation, pattern, limit: 200, ..Members::default() }));
            })
        };
        thread::scope(|scope| {
            let floods = [
                ("posts", scope.spawn(post)),
                ("joins and leaves", scope.spawn(join_and_leave)),
                ("typing", scope.spawn(type_on)),
                ("member lists", scope.spawn(list)),
            ];
            let topics = scope.spawn(|| change_topics(ctx, owner, conversation));
            let read = read_all(ctx, readers);
            let floods = floods.map(|(name, it)| format!("{name}: {}; ", it.join().expect("a flood does not panic")));
            let topics = topics.join().expect("a flood does not panic");
            let topics = topics.map_or_else(|error| format!("{error:#}"), |count| format!("{count} done"));
            format!("{}topics: {topics}; each reader got {} KiB", floods.concat(), (read / READERS) >> 10)
        })
    }))
}

/// Changes the topic until the attack is over, and returns the number of changes. Each needs the change number of the
/// one before, so only one is in flight.
fn change_topics(ctx: &AttackContext<'_>, mut owner: Client, conversation: u64) -> Result<u64> {
    let (mut done, mut seq) = (0, owner.take_seq());
    while !ctx.is_over() {
        let page = Request::Conversations(Page { conversation, ..Page::default() });
        let changed =
            expect_reply!(Conversations(list) => list.conversations.first().and_then(|it| Some(it.room?.changed)));
        let changed = owner.ask(page, changed)?.context("the room is gone")?;
        let topic = format!("topic {done}");
        let room = Room { name: NAME, topic: &topic, public: true, history: true, changed, ..Room::default() };
        let configure = Request::Configure(Configure { conversation, room, seq });
        if owner.ask(configure, |reply| Ok(matches!(reply, Reply::Done(_))))? {
            (done, seq) = (done + 1, seq + 1);
        } else {
            ctx.sleep(POLL_INTERVAL);
        }
    }
    Ok(done)
}

/// Reads the events of all readers until the attack is over, and returns the number of bytes.
fn read_all(ctx: &AttackContext<'_>, mut readers: Vec<TcpStream>) -> usize {
    let (mut chunk, mut total) = (vec![0; 256 << 10], 0);
    while !ctx.is_over() {
        let before = total;
        readers.retain_mut(|reader| match reader.read(&mut chunk) {
            Ok(count @ 1..) => {
                total += count;
                true
            }
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => true,
            Ok(0) | Err(_) => {
                ctx.harm("a member who reads was cut off");
                false
            }
        });
        if total == before {
            ctx.sleep(POLL_INTERVAL);
        }
    }
    if total == 0 {
        ctx.harm("the members who read have received nothing");
    }
    total
}
