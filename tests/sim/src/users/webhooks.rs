//! An owner who adds a webhook, posts to it at any server, and revokes it.

use std::io::{Read as _, Write as _};
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client_core::command::Command;
use client_core::model::RoomSettings;
use client_core::secret::Secret;
use fastrand::Rng;
use wire::v2::room::Role;

use super::rooms::session::Session;
use super::workload::{dial, greet, think_and_continue};
use crate::checks::messages::WriteStatus;
use crate::plan::pick;
use crate::run_outcome::{count, fail, require};
use crate::servers;
use crate::watch::{self, messages};

pub(crate) const OWNER: &str = "hal";

/// A message names its writer, so this one mentions the owner.
const MENTIONING_WRITER: &str = "the webhook of @hal";

/// Short enough that some requests are given up while they may still be stored.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Signs the owner up, and creates the room.
pub(crate) fn set_up(address: SocketAddr) -> Result<()> {
    ensure!(greet(address)?.sign_up(OWNER)?, "a sign-up was refused");
    let settings = RoomSettings { name: "alerts".into(), ..RoomSettings::default() };
    Session::with_rooms(address, OWNER)?.write(Command::create_room(&settings, Vec::new()))
}

/// `retries` must be false if a clock may jump ahead, because that makes idempotency keys expire.
pub(crate) fn visit(address: SocketAddr, rng: &mut Rng, retries: bool) -> Result<()> {
    let (mut session, code) = (Session::with_rooms(address, OWNER)?, Secret::from_random(rng.u128(..).to_le_bytes()));
    let room = watch::rooms().of(session.user).map(|(id, _)| id).next().context("the room is gone")?;
    session.write(Command::add_webhook(room, "Alerts", &code))?;
    let webhook = *watch::rooms().users.get(&wire::names::of_webhook(&code.digest())).context("it was refused")?;

    for turn in 0..rng.u8(1..4) {
        let writer = if turn == 1 { MENTIONING_WRITER } else { "webhook" };
        let text = messages().write(writer, [OWNER; 2], 0);
        // The record of messages fails the run if a second request stores it again.
        while think_and_continue(rng) {
            match post(&code, &text, rng) {
                Ok(200) => require(messages().set_status(&text, WriteStatus::Stored)),
                Ok(status @ 400..500) => fail(format_args!("a webhook works on every server: {status} for {text:?}")),
                Ok(_) | Err(_) if retries => continue,
                Ok(_) | Err(_) => break,
            }
            count("webhook requests answered", 1);
            if rng.bool() || !retries {
                break;
            }
        }
    }
    session.write(Command::set_role(room, vec![webhook], Role::Out))?;
    require(check_mentions(room, webhook, session.user));
    let text = messages().write("webhook", [OWNER; 2], 0);
    require(messages().set_status(&text, WriteStatus::Refused));
    if post(&code, &text, rng)? == 200 {
        fail("a revoked webhook posts nothing: it has answered ok");
    }
    Ok(())
}

/// Checks that a webhook has mentioned nobody but the owner, and only where its text says so.
fn check_mentions(room: u64, webhook: u64, owner: u64) -> Result<()> {
    let rooms = watch::rooms();
    for posted in rooms.all[&room].messages.iter().filter(|posted| posted.sender == webhook) {
        let mentions = &posted.references.mentions;
        let is_named = posted.text.contains(MENTIONING_WRITER);
        ensure!(
            mentions.is_empty() || (is_named && *mentions == [owner]),
            "a webhook mentions whom it names: {posted:?}"
        );
        count("mentions by webhooks", mentions.len());
    }
    Ok(())
}

/// Posts a text, which is also its idempotency key, to any server. Returns the status.
fn post(code: &Secret, text: &str, rng: &mut Rng) -> Result<u16> {
    Post { code, query: "", text, idempotency_key: text }.send(rng)
}

/// A request to a webhook.
pub(super) struct Post<'a> {
    pub(super) code: &'a Secret,
    /// The query of the URL with its question mark, or nothing.
    pub(super) query: &'a str,
    pub(super) text: &'a str,
    pub(super) idempotency_key: &'a str,
}

impl Post<'_> {
    /// Sends the request to any server, and returns the status.
    pub(super) fn send(self, rng: &mut Rng) -> Result<u16> {
        let Post { code, query, text, idempotency_key } = self;
        let mut socket = dial(pick(rng, &servers::all()).address())?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        let body = format!("{{\"text\":{text:?}}}");
        let head = format!("Host: localhost\r\nIdempotency-Key: {idempotency_key}\r\nContent-Length: {}", body.len());
        socket
            .write_all(format!("POST /hooks/{}{query} HTTP/1.1\r\n{head}\r\n\r\n{body}", code.as_str()).as_bytes())?;
        let mut line = [0; "HTTP/1.1 200".len()];
        socket.read_exact(&mut line)?;
        let Some(status) = str::from_utf8(&line)?.strip_prefix("HTTP/1.1 ") else { bail!("the answer is not HTTP") };
        Ok(status.parse()?)
    }
}
