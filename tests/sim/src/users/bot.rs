//! A v2 client that stores only its cursor, and the two accounts that write to it.
//!
//! The bot never reports a backlog, never sends a read receipt, and sends `next` to any node, with or without a `sync`
//! before it. Its messages are never deleted, so it must receive their numbers without a gap.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex};

use anyhow::{Result, bail, ensure};
use contract::client::Client;
use fastrand::Rng;
use sim_os::Process;
use wire::v2::item::Message;
use wire::v2::reply::Changes;
use wire::v2::request::{self, Next, Nothing};
use wire::v2::{Event, Reply, Request};

use super::workload::{greet, think_and_continue};
use crate::coverage::Observed;
use crate::plan::pick;
use crate::run_outcome::{count, fail, lock, reach, require};
use crate::servers;
use crate::time::{STAGE_TIMEOUT, retry_until};

pub(crate) const ACCOUNT: &str = "bot";
pub(crate) const SENDERS: [&str; 2] = ["sender-a", "sender-b"];

static RECORD: LazyLock<Mutex<Record>> = LazyLock::new(Mutex::default);

#[derive(Default)]
struct Record {
    /// The only state that the bot sends in a `sync`.
    cursor: u64,
    /// Texts that the bot has received, by conversation, from number 1 on.
    received: BTreeMap<u64, Vec<String>>,
    /// Texts that were acknowledged to their senders, by conversation and number.
    acknowledged: BTreeMap<(u64, u64), String>,
    written: u64,
    may_resync: bool,
    /// Process that reads while faults are injected.
    visitor: Option<Process>,
}

impl Record {
    fn message(&mut self, Message { conversation, number, text, .. }: &Message<'_>) -> Result<()> {
        let received = self.received.entry(*conversation).or_default();
        if *number == received.len() as u64 + 1 {
            received.push((*text).to_owned());
        }
        let held = received.get(*number as usize - 1);
        ensure!(
            held.is_some_and(|held| held == text),
            "a cursor skips no message: {text:?} is number {number} of {conversation}, after {received:?}"
        );
        Ok(())
    }

    fn changes(&mut self, changes: &Changes<'_>) -> Result<()> {
        if changes.resync {
            ensure!(self.may_resync, "a cursor stays valid: {} is answered with resync", self.cursor);
            self.received.clear();
        }
        self.cursor = changes.cursor;
        changes.messages.iter().try_for_each(|message| self.message(message))
    }

    fn event(&mut self, event: &Event<'_>) -> Result<()> {
        match event {
            Event::Update(changes) => self.changes(changes),
            Event::Message(message) => {
                self.cursor = message.id;
                self.message(message)
            }
            _ => Ok(()),
        }
    }

    fn last_received(&self, conversation: u64) -> u64 {
        self.received.get(&conversation).map_or(0, |received| received.len() as u64)
    }
}

pub(crate) fn sign_up(address: SocketAddr) -> Result<()> {
    SENDERS.into_iter().chain([ACCOUNT]).try_for_each(|name| greet(address)?.sign_up(name).map(drop))
}

pub(crate) fn log_in(address: SocketAddr, name: &str) -> Result<Client> {
    let mut client = greet(address)?;
    client.log_in(name)?;
    Ok(client)
}

/// Sends bursts to the bot, often longer than its view limit.
pub(crate) fn visit_to_write(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut client = log_in(address, pick(rng, &SENDERS))?;
    while think_and_continue(rng) {
        (0..rng.u8(1..9)).try_for_each(|_| send(&mut client, ACCOUNT))?;
        if rng.u8(..3) == 0 {
            break;
        }
    }
    Ok(())
}

/// Sends a message with a unique text.
pub(crate) fn send(client: &mut Client, username: &str) -> Result<()> {
    let text = {
        let mut record = lock(&RECORD);
        record.written += 1;
        format!("note {}", record.written)
    };
    let send = request::Send { username, text: &text, seq: client.take_seq(), ..request::Send::default() };
    let position = client.ask(Request::Send(send), |reply| match reply {
        Reply::Sent(sent) => Ok((sent.conversation, sent.number)),
        other => bail!("to a message: {other:?}"),
    })?;
    if username == ACCOUNT {
        lock(&RECORD).acknowledged.insert(position, text);
    }
    Ok(())
}

pub(crate) fn visit_to_read(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    lock(&RECORD).visitor = Some(Process::current());
    let mut client = log_in(address, ACCOUNT)?;
    loop {
        match rng.u8(..4) {
            0 | 1 => _ = sync(&mut client, pick(rng, &[0, 0, 2]))?,
            2 => page_to_the_end(&mut client, rng)?,
            _ => {}
        }
        if rng.u8(..3) == 0 || !think_and_continue(rng) {
            return Ok(());
        }
        client.ask(Request::Ping(Nothing {}), |_| Ok(()))?;
        while client.has_event() {
            require(client.event(|event| Ok(lock(&RECORD).event(&event)))?);
        }
    }
}

/// Syncs to the end. Returns whether the node reported a conversation with a backlog.
fn sync(client: &mut Client, limit: u64) -> Result<bool> {
    let (mut more, mut is_behind) = (true, false);
    while more {
        let request = request::Sync { cursor: lock(&RECORD).cursor, limit, ..request::Sync::default() };
        client.ask(Request::Sync(request), |reply| {
            let Reply::Changes(changes) = reply else { bail!("to a sync: {reply:?}") };
            require(lock(&RECORD).changes(&changes));
            is_behind |= changes.conversations.iter().any(|summary| summary.behind);
            more = changes.more;
            Ok(())
        })?;
    }
    count("syncs of the bot that leave a backlog", usize::from(is_behind));
    Ok(is_behind)
}

/// Sends `next` for one conversation until the node has no further message.
fn page_to_the_end(client: &mut Client, rng: &mut Rng) -> Result<()> {
    let newest: BTreeMap<u64, u64> = lock(&RECORD).acknowledged.keys().copied().collect();
    let Some((conversation, newest)) = rng.choice(newest) else { return Ok(()) };
    while next(client, conversation, newest)? {}
    Ok(())
}

/// Fetches a page of a conversation whose number `newest` is acknowledged. Returns whether to ask again.
fn next(client: &mut Client, conversation: u64, newest: u64) -> Result<bool> {
    let after = lock(&RECORD).last_received(conversation);
    client.ask(Request::Next(Next { conversation, after }), |reply| {
        let Reply::Messages(page) = reply else { bail!("to next: {reply:?}") };
        count("stale replies to next", usize::from(page.stale));
        let mut record = lock(&RECORD);
        require(page.messages.iter().try_for_each(|message| record.message(message)));
        let last = record.last_received(conversation);
        drop(record);
        if page.stale && page.messages.is_empty() && last < newest {
            reach(Observed::NextAtLaggingNode);
        }
        if !page.more && last < newest {
            fail(format_args!("next reports that there is more: it ends at {last} of {newest}"));
        }
        Ok(page.more && last > after)
    })
}

/// Fetches everything by `sync` alone, and checks that the bot then has every acknowledged message.
pub(crate) fn catch_up(rng: &mut Rng) {
    // The reader process may still be waiting for a reply, and would move the cursor back.
    let visitor = lock(&RECORD).visitor.take();
    visitor.into_iter().for_each(Process::kill);
    retry_until(sim_os::now() + STAGE_TIMEOUT, "a cursor is enough to receive every message", || {
        catch_up_at(pick(rng, &servers::all()).address())
    });
}

fn catch_up_at(address: SocketAddr) -> Result<()> {
    let mut client = log_in(address, ACCOUNT)?;
    while sync(&mut client, 0)? {}
    let record = lock(&RECORD);
    record.acknowledged.iter().try_for_each(|(&(conversation, number), text)| {
        let held = record.received.get(&conversation).and_then(|received| received.get(number as usize - 1));
        ensure!(held == Some(text), "number {number} of {conversation} is {held:?}, not {text:?}");
        Ok(())
    })
}

/// Notes that the cluster was rolled back, so that acknowledged messages may be gone.
pub(crate) fn history_lost() {
    let mut record = lock(&RECORD);
    record.acknowledged.clear();
    record.may_resync = true;
}
