//! Control clients, which use the cluster normally during an attack.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, Scope};
use std::time::Duration;

use anyhow::{Result, bail};
use harness::v2_client::{Client, login, password};
use harness::{now, pass};
use wire::codec::Codec;
use wire::v2::request::{History, Send};
use wire::v2::{Reply, Request};

use super::clients::{ATTACKER, NEIGHBOUR, greet};
use super::record::{Action, End, LOGIN_INTERVAL, Record, SEND_INTERVAL};

/// Messages that a control client reads at a time, somewhat more than a screen holds.
const PAGE: u64 = 50;

/// Account of the control client that logs in repeatedly.
pub const LOGIN_USER: &str = "traveller";

/// Backoff before a disconnected control client reconnects.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(200);

/// Logs in all control clients, and runs them until `left` is set.
///
/// # Errors
/// When the cluster does not serve them before the attack.
pub fn start<'s, 'e>(
    scope: &'s Scope<'s, 'e>,
    node: SocketAddr,
    record: &'e Record,
    left: &'e AtomicBool,
) -> Result<()> {
    for (from, name, send, read) in [
        (NEIGHBOUR, "neighbour", Action::Send, Action::Read),
        (ATTACKER, "housemate", Action::SendBeside, Action::ReadBeside),
    ] {
        greet(from, node, Codec::Samira2)?.sign_up(name)?;
        let mut person = ControlClient::connect(from, node, name)?;
        scope.spawn(move || {
            while !left.load(Relaxed) {
                let turn = now();
                let served =
                    person.timed(record, send, ControlClient::send) && person.timed(record, read, ControlClient::read);
                if !served && !person.reconnect(from, node, name, left) {
                    return;
                }
                pass(SEND_INTERVAL.saturating_sub(turn.elapsed()));
            }
        });
    }
    greet(NEIGHBOUR, node, Codec::Samira2)?.sign_up(LOGIN_USER)?;
    scope.spawn(move || {
        while !left.load(Relaxed) {
            let turn = now();
            record.note(Action::LogIn, turn, log_in_once(node));
            pass(LOGIN_INTERVAL.saturating_sub(turn.elapsed()));
        }
    });
    Ok(())
}

/// Connects and logs in with a password, like a program that was just started.
fn log_in_once(node: SocketAddr) -> End {
    let answer = greet(NEIGHBOUR, node, Codec::Samira2)
        .and_then(|mut client| client.authenticate(login(LOGIN_USER, &password(LOGIN_USER))));
    match answer {
        Ok(Ok(_)) => End::Done,
        Ok(Err(code)) => End::Refused(format!("{code:?}")),
        Err(error) => End::CutOff(format!("{error:#}")),
    }
}

/// Outcome of a reply.
fn expect(reply: Reply<'_>, is_wanted: impl FnOnce(&Reply<'_>) -> bool) -> Result<End> {
    match reply {
        Reply::Error(error) => Ok(End::Refused(format!("{:?}", error.code))),
        reply if is_wanted(&reply) => Ok(End::Done),
        other => bail!("another reply: {}", other.name()),
    }
}

/// A logged-in control client with an open conversation.
struct ControlClient {
    client: Client,
    conversation: u64,
    /// Sequence number of the next message. It is reused after a retryable refusal.
    seq: u64,
}

impl ControlClient {
    fn connect(from: Ipv4Addr, node: SocketAddr, name: &str) -> Result<Self> {
        let mut client = greet(from, node, Codec::Samira2)?;
        client.log_in(name)?;
        let conversation = client.open(name)?;
        Ok(Self { client, conversation, seq: 1 })
    }

    /// Logs in again until that succeeds. Returns false if `left` is set before.
    fn reconnect(&mut self, from: Ipv4Addr, node: SocketAddr, name: &str, left: &AtomicBool) -> bool {
        while !left.load(Relaxed) {
            if let Ok(person) = Self::connect(from, node, name) {
                *self = person;
                return true;
            }
            thread::park_timeout(RECONNECT_BACKOFF);
        }
        false
    }

    /// Runs an action and records its outcome. Returns false if the connection is lost.
    fn timed(&mut self, record: &Record, action: Action, act: impl FnOnce(&mut Self) -> Result<End>) -> bool {
        let began = now();
        let end = act(self).unwrap_or_else(|error| End::CutOff(format!("{error:#}")));
        let is_connected = !matches!(end, End::CutOff(_));
        record.note(action, began, end);
        is_connected
    }

    fn send(&mut self) -> Result<End> {
        let (conversation, seq) = (self.conversation, self.seq);
        let send = Send { conversation, text: "Is it only me, or is it slow today?", seq, ..Send::default() };
        let end = self.client.ask(Request::Send(send), |reply| expect(reply, |it| matches!(it, Reply::Sent(_))))?;
        self.seq += u64::from(end == End::Done);
        Ok(end)
    }

    fn read(&mut self) -> Result<End> {
        let history = History { conversation: self.conversation, limit: PAGE, ..History::default() };
        self.client.ask(Request::History(history), |reply| expect(reply, |it| matches!(it, Reply::Messages(_))))
    }
}
