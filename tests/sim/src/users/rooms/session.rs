//! A raw v2 session in which every frame passes the visibility checks.

use std::net::SocketAddr;

use anyhow::{Context, Result, anyhow, bail};
use client_core::command::Command;
use client_core::model::Write;
use contract::client::{Client, login, password};
use wire::codec::Codec;
use wire::v2::request::{Hello, Nothing};
use wire::v2::{Code, Event, Reply, Request};

use super::answers;
use crate::checks::messages::WriteStatus;
use crate::checks::visibility::Viewer;
use crate::run_outcome::{count, require};
use crate::time::true_ms;
use crate::users::workload::dial;
use crate::watch::{self, messages};

/// Refusals by the rules of rooms. They consume the sequence number, so the session can go on.
pub(crate) const REFUSALS: [Code; 5] =
    [Code::NotAllowed, Code::NoSuchConversation, Code::NotYours, Code::Outdated, Code::NoSuchMessage];

/// Whether the rules have refused a write. The session can then go on.
pub(crate) fn is_refusal(write: &Write, code: Code) -> bool {
    REFUSALS.contains(&code) || (write.is_urgent() && matches!(code, Code::LimitReached | Code::AlarmTooLate))
}

/// The text of a write that stores a message: that of a `send`, or of an `alarm`.
pub(crate) fn text_of(write: &Write) -> Option<&str> {
    match (write, write.request(0)) {
        (Write::Send { text, .. }, _) => Some(text),
        (_, Some(Request::Alarm(alarm))) => Some(alarm.text),
        _ => None,
    }
}

pub(in crate::users) struct Session {
    pub(in crate::users) user: u64,
    account: &'static str,
    has_rooms: bool,
    client: Client,
}

impl Session {
    pub(super) fn log_in(address: SocketAddr, account: &'static str, hello: Hello<'_>) -> Result<Session> {
        let has_rooms = hello.rooms;
        let mut client = Client::greet_with(dial(address)?, Codec::Samira2, hello)?;
        let session = client.authenticate(login(account, &password(account)))?;
        Ok(Session { user: session.map_err(|code| anyhow!("refused: {code:?}"))?.user, account, has_rooms, client })
    }

    pub(in crate::users) fn with_rooms(address: SocketAddr, account: &'static str) -> Result<Session> {
        Session::log_in(address, account, Hello { rooms: true, revisions: true, ..Hello::default() })
    }

    /// Like [`Client::ask`].
    pub(super) fn ask<T>(&mut self, request: Request<'_>, inspect: impl FnOnce(Reply<'_>) -> Result<T>) -> Result<T> {
        let (user, has_rooms) = (self.user, self.has_rooms);
        self.client.ask(request, |reply| {
            require(Viewer { rooms: &watch::rooms(), user, has_rooms }.reply(&reply));
            inspect(reply)
        })
    }

    /// Passes all events that the node has sent so far to `handle`, whose error is a violation.
    pub(super) fn poll_events(&mut self, mut handle: impl FnMut(&Event<'_>) -> Result<()>) -> Result<()> {
        let (user, has_rooms) = (self.user, self.has_rooms);
        // Events that came before a failure are checked too.
        let pinged = self.ask(Request::Ping(Nothing {}), |_| Ok(()));
        while self.client.has_event() {
            self.client.event(|event| {
                require(Viewer { rooms: &watch::rooms(), user, has_rooms }.event(&event));
                require(handle(&event));
                Ok(())
            })?;
        }
        pinged
    }

    /// Sends the write of a command, and checks the outcome of a message or an answer. A refusal by the rules is no error.
    pub(in crate::users) fn write(&mut self, command: Command) -> Result<()> {
        let write = match command {
            Command::Send { to, text } => Write::send(to, text),
            Command::Write(write) => write,
            other => unreachable!("{other:?} is no write"),
        };
        let (request, account) = (write.request(self.client.take_seq()).context("an unknown write")?, self.account);
        let user = self.user;
        let sent_ms = true_ms();
        let position = self.ask(request, |reply| match reply {
            Reply::Sent(sent) => Ok(Some((sent.conversation, sent.number))),
            Reply::Error(error) if !is_refusal(&write, error.code) => bail!("to {write:?}: {error:?}"),
            Reply::Error(error) => {
                count("room writes refused", 1);
                count(
                    "alarm writes refused as outdated",
                    usize::from(write.is_urgent() && error.code == Code::Outdated),
                );
                Ok(None)
            }
            _ => {
                require(answers::check_acknowledged(user, &write, sent_ms));
                Ok(None)
            }
        })?;
        if let Some(text) = text_of(&write) {
            require(messages().set_status(text, position.map_or(WriteStatus::Refused, |_| WriteStatus::Stored)));
            position.into_iter().for_each(|position| require(messages().seen(account, position, text)));
        }
        Ok(())
    }
}
