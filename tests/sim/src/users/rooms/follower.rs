//! A bot with `hello.all` that stores only its cursor. It must receive every message and deletion once, in order.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex};

use anyhow::{Result, bail, ensure};
use fastrand::Rng;
use wire::v2::item::{Deleted, Message};
use wire::v2::reply::Changes;
use wire::v2::request::{self, Hello};
use wire::v2::{Event, Reply, Request};

use super::actions::FOLLOWER;
use super::session::Session;
use crate::checks::messages::Position;
use crate::plan::pick;
use crate::run_outcome::{count, has_counted, lock, require};
use crate::users::workload::think_and_continue;
use crate::watch;

static RECORD: LazyLock<Mutex<Record>> = LazyLock::new(Mutex::default);

#[derive(Default)]
struct Record {
    /// The only state that the bot sends in a `sync`.
    cursor: u64,
    /// Numbers of the received messages, by room.
    received: BTreeMap<u64, Vec<u64>>,
    deletions: BTreeSet<Position>,
}

impl Record {
    fn message(&mut self, message: &Message<'_>) -> Result<()> {
        let received = self.received.entry(message.conversation).or_default();
        ensure!(
            received.last() < Some(&message.number) && message.length == 0,
            "a bot receives whole messages once, in order: {message:?} after {received:?}"
        );
        received.push(message.number);
        count("room messages to the bot", 1);
        Ok(())
    }

    fn deleted(&mut self, deleted: &Deleted) -> Result<()> {
        let is_new = self.deletions.insert((deleted.conversation, deleted.number));
        ensure!(is_new, "a bot receives a deletion once: {deleted:?}");
        Ok(())
    }

    fn changes(&mut self, changes: &Changes<'_>) -> Result<()> {
        if changes.resync {
            ensure!(has_counted("fault Rollback"), "a cursor stays valid: {} is answered with resync", self.cursor);
            *self = Record::default();
        }
        self.cursor = changes.cursor;
        changes.messages.iter().try_for_each(|message| self.message(message))?;
        changes.deleted.iter().try_for_each(|deleted| self.deleted(deleted))
    }

    fn event(&mut self, event: &Event<'_>) -> Result<()> {
        let checked;
        (self.cursor, checked) = match event {
            Event::Update(changes) => return self.changes(changes),
            Event::Message(message) => (message.id, self.message(message)),
            Event::Deleted(deleted) => (deleted.id, self.deleted(deleted)),
            Event::Room(changed) => (changed.id, Ok(())),
            _ => return Ok(()),
        };
        checked
    }
}

pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut session = sync(address, pick(rng, &[0, 1, 3]))?;
    while think_and_continue(rng) && rng.u8(..4) != 0 {
        session.poll_events(|event| lock(&RECORD).event(event))?;
    }
    Ok(())
}

/// Logs in and syncs to the end, in chunks of `limit` changes.
fn sync(address: SocketAddr, limit: u64) -> Result<Session> {
    let mut session = Session::log_in(address, FOLLOWER, Hello { rooms: true, all: true, ..Hello::default() })?;
    let mut more = true;
    while more {
        let request = request::Sync { cursor: lock(&RECORD).cursor, limit, ..request::Sync::default() };
        more = session.ask(Request::Sync(request), |reply| {
            let Reply::Changes(changes) = reply else { bail!("to a sync: {reply:?}") };
            require(lock(&RECORD).changes(&changes));
            Ok(changes.more)
        })?;
    }
    Ok(session)
}

/// Syncs, and checks that the bot has everything since it last joined each of its rooms.
pub(super) fn catch_up(address: SocketAddr) -> Result<()> {
    let user = sync(address, 0)?.user;
    let (record, rooms) = (lock(&RECORD), watch::rooms());
    for (id, room) in rooms.of(user) {
        let (own, received) = (room.membership(user), record.received.get(&id).map_or(&[][..], Vec::as_slice));
        for posted in room.messages[own.floor as usize..].iter().filter(|posted| posted.id > own.joined) {
            let is_missed = match (received.contains(&posted.number), posted.deleted) {
                (true, deleted) => deleted.is_some() && !record.deletions.contains(&(id, posted.number)),
                (false, deleted) => deleted.is_none(),
            };
            ensure!(!is_missed, "room {id} has {posted:?}, and the bot {received:?} up to {}", record.cursor);
        }
    }
    Ok(())
}
