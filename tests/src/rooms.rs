//! Requests about rooms on a [`Client`], for benchmarks and DoS tests.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use wire::codec::Codec;
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::Request;
use wire::v2::request::{Configure, Create, Hello, Page, SetRole, Sync};
use wire::v2::room::{Role, Room};

use crate::expect_reply;
use crate::origin::dial;
use crate::v2_client::Client;

/// Connects from an address with SAMIRA/2, as a client that supports rooms.
///
/// # Errors
/// When the connection fails, or the node answers something else.
pub fn greet(from: Ipv4Addr, to: SocketAddr) -> Result<Client> {
    Client::greet_with(dial(from, to).context("connecting")?, Codec::Samira2, hello())
}

/// The greeting of a client that supports rooms.
pub fn hello() -> Hello<'static> {
    Hello { rooms: true, ..Hello::default() }
}

/// Creates a public room, and returns its id.
///
/// # Errors
/// When the connection fails, or the node refuses.
pub fn create(client: &mut Client, name: &str) -> Result<u64> {
    let room = Room { name, public: true, history: true, ..Room::default() };
    let create = Create { room, seq: client.take_seq(), ..Create::default() };
    client.ask(Request::Create(create), expect_reply!(Sent(sent) => sent.conversation))
}

/// Gives a room this name and topic, and the defaults for all other settings.
///
/// # Errors
/// When the connection fails, or the node refuses.
pub fn rename(client: &mut Client, conversation: u64, name: &str, topic: &str) -> Result<()> {
    let list = Request::Conversations(Page { conversation, ..Page::default() });
    let changed =
        expect_reply!(Conversations(page) => page.conversations.first().and_then(|it| Some(it.room?.changed)));
    let changed = client.ask(list, changed)?.context("the user has no such room")?;
    let room = Room { name, topic, changed, ..Room::default() };
    let configure = Configure { conversation, room, seq: client.take_seq() };
    client.ask(Request::Configure(configure), expect_reply!(Done(_) => ()))
}

/// Adds users to a room, in as many requests as needed.
///
/// # Errors
/// When the connection fails, or the node refuses.
pub fn add(client: &mut Client, conversation: u64, users: &[u64]) -> Result<()> {
    users.chunks(ITEMS_PER_REQUEST_MAX).try_for_each(|users| {
        let (users, role, seq) = (users.to_vec(), Role::Member.number(), client.take_seq());
        let request = Request::SetRole(SetRole { conversation, users, role, seq, ..SetRole::default() });
        client.ask(request, expect_reply!(Done(_) => ()))
    })
}

/// Syncs from `cursor` to the end, after which the node pushes events. Returns the new cursor.
///
/// # Errors
/// When the connection fails, or the node refuses.
pub fn sync(client: &mut Client<impl Read + Write>, mut cursor: u64) -> Result<u64> {
    loop {
        let sync = Request::Sync(Sync { cursor, stores_behind: true, ..Sync::default() });
        let more;
        (cursor, more) = client.ask(sync, expect_reply!(Changes(changes) => (changes.cursor, changes.more)))?;
        if !more {
            return Ok(cursor);
        }
    }
}
