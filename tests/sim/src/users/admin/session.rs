//! Raw sessions that try to administer, whether or not their user may. They stay logged in after a demotion.

use std::fmt::Debug;
use std::net::SocketAddr;

use anyhow::{Context, Result, anyhow, bail, ensure};
use client_core::command::Command;
use client_core::model::Write;
use contract::client::{Client, login};
use contract::legacy_client;
use fastrand::Rng;
use wire::codec::Codec;
use wire::v2::admin::AuditEntry;
use wire::v2::request::{Before, Health, Hello, History, Policy, Rooms, Skip, Users};
use wire::v2::{Code, Reply, Request};

use super::{accounts, actions};
use crate::checks::visibility::Viewer;
use crate::plan::pick;
use crate::run_outcome::{count, fail, require};
use crate::time::ms;
use crate::users::rooms::session::is_refusal;
use crate::users::workload::{dial, think_and_continue};
use crate::watch;

/// Further refusals by the rules, after which a session can go on.
const ADMIN_REFUSALS: [Code; 4] = [Code::PasswordNeeded, Code::LastAdmin, Code::NoSuchMessage, Code::NoSuchUser];

pub(in crate::users) struct Session {
    user: u64,
    client: Client,
}

pub(super) fn visit_as_admin(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let user = rng.choice(accounts::ids(|it| it.is_admin())).context("there is no administrator")?;
    Session::log_in(address, user)?.work(rng, 10)
}

/// Logs in as anybody, also as a bot or with a suspended account, and sometimes in the legacy dialect.
pub(super) fn visit_as_user(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    if let Some(suspended) = rng.choice(accounts::ids(|it| it.flags.suspended)).filter(|_| rng.bool()) {
        let entered =
            if rng.bool() { Session::log_in(address, suspended).is_ok() } else { legacy(address, suspended).is_ok() };
        count("logins of suspended accounts that fail", usize::from(!entered));
    }
    let user = accounts::prefer(rng, |it| !it.flags.admin && !it.flags.suspended).context("there is no account")?;
    if rng.u8(..6) != 0 {
        return Session::log_in(address, user)?.work(rng, 3);
    }
    let (mut client, me) = legacy(address, user)?;
    let chat = client.start_chat(&me, &actions::peer(user, rng).context("there is no account")?)?;
    Ok(client.send(&chat, &me, "unless blocked")?)
}

/// Logs a legacy client in, and returns it with its user name.
fn legacy(address: SocketAddr, user: u64) -> Result<(legacy_client::Client, String)> {
    let (name, password) = accounts::credentials(user);
    let mut client = legacy_client::Client::greet(dial(address)?, Codec::Json, ms(4000))?;
    client.login_with(&name, &password)?;
    Ok((client, name))
}

impl Session {
    pub(in crate::users) fn log_in(address: SocketAddr, user: u64) -> Result<Session> {
        let (name, password) = accounts::credentials(user);
        let hello = Hello { rooms: true, admin: true, ..Hello::default() };
        let mut client = Client::greet_with(dial(address)?, Codec::Samira2, hello)?;
        client.authenticate(login(&name, &password))?.map_err(|code| anyhow!("{name} is refused: {code:?}"))?;
        Ok(Session { user, client })
    }

    /// Sends a write, and returns whether it was accepted. A refusal by the rules is no error.
    pub(in crate::users) fn write(&mut self, command: &Command) -> Result<bool> {
        let write = match command.clone() {
            Command::Send { to, text } => Write::send(to, text),
            Command::Write(write) => write,
            other => unreachable!("{other:?} is no write"),
        };
        let request = write.request(self.client.take_seq()).context("an unknown write")?;
        self.client.ask(request, |reply| match reply {
            Reply::Error(error) if is_refusal(&write, error.code) || ADMIN_REFUSALS.contains(&error.code) => Ok(false),
            Reply::Error(error) => bail!("to {write:?}: {error:?}"),
            _ => Ok(true),
        })
    }

    /// Checks that the directory of public rooms, or the list of `all` rooms, shows nobody an alarm.
    pub(in crate::users) fn check_directory(&mut self, all: bool) -> Result<()> {
        self.client.ask(Request::Rooms(Rooms { all, ..Rooms::default() }), |reply| {
            let Reply::Conversations(list) = reply else { return Ok(()) };
            if let Some(listed) = list.conversations.iter().find(|it| it.room.is_some_and(|room| room.alarm.is_some()))
            {
                fail(format_args!("the directory shows no alarm: it has {listed:?}"));
            }
            Ok(())
        })
    }

    /// Acts in short bursts. Of twelve actions, `privileged` need a role on average.
    fn work(&mut self, rng: &mut Rng, privileged: u8) -> Result<()> {
        loop {
            for _ in 0..rng.u8(1..4) {
                let command = match (rng.u8(..12) < privileged, rng.u8(..10)) {
                    (false, _) => actions::take_part(self.user, rng),
                    (true, 0..2) => actions::manage_room(self.user, rng),
                    (true, 2..4) => self.read(rng).map(|()| None)?,
                    (true, _) => self.administer(rng).map(|()| None)?,
                };
                command.iter().try_for_each(|command| self.write(command).map(drop))?;
            }
            if !think_and_continue(rng) || rng.u8(..6) == 0 {
                return Ok(());
            }
        }
    }

    fn administer(&mut self, rng: &mut Rng) -> Result<()> {
        let (Some(command), before) = (actions::administer(rng), self.role()) else { return Ok(()) };
        if self.user.is_multiple_of(2) {
            let password = &accounts::credentials(self.user).1;
            self.client.ask(Request::Reauthenticate(wire::v2::request::Reauthenticate { password }), |_| Ok(()))?;
        }
        let is_accepted = self.write(&command)?;
        self.check_role(before, is_accepted, &command);
        Ok(())
    }

    fn read(&mut self, rng: &mut Rng) -> Result<()> {
        let history = History { conversation: actions::any_room(rng).unwrap_or(0), limit: 2, ..History::default() };
        let newest = Before { before: 0, limit: 5 };
        let requests = [
            Request::Accounts(Users { limit: 5, ..Users::default() }),
            Request::Boards(Skip::default()),
            Request::Invitations(Skip::default()),
            Request::Reports(newest.clone()),
            Request::Audit(newest),
            Request::Health(Health { examine: false }),
            Request::Rooms(Rooms { all: true, ..Rooms::default() }),
            Request::Policy(Policy { days: 1, conversation: 0 }),
            Request::History(history),
        ];
        let (request, user, before) = (pick(rng, &requests), self.user, self.role());
        let stale = self.client.ask(request.clone(), |reply| {
            Ok(Some(match reply {
                Reply::Accounts(it) => it.stale,
                Reply::Invitations(it) => it.stale,
                Reply::Reports(it) => it.stale,
                Reply::Audit(it) => {
                    require(it.audit.iter().try_for_each(check_audit_entry));
                    it.stale
                }
                Reply::Health(it) => it.stale,
                Reply::Conversations(it) => it.stale,
                Reply::Policy(it) => it.stale,
                // An administrator reads a room only as a member.
                other => {
                    require(Viewer { rooms: &watch::rooms(), user, has_rooms: true }.reply(&other));
                    return Ok(None);
                }
            }))
        })?;
        // A node without a majority may be in any earlier state.
        self.check_role(if stale == Some(true) { (false, 0) } else { before }, stale.is_some(), &request);
        Ok(())
    }

    /// Whether the user is an administrator, and how often they have become one.
    fn role(&self) -> (bool, u32) {
        let account = &watch::administration().accounts[&self.user];
        (account.flags.admin, account.promotions)
    }

    /// Checks that a request was granted only if the user has been an administrator since their role was `before`.
    fn check_role(&self, (was_admin, promotions): (bool, u32), is_granted: bool, request: &dyn Debug) {
        if was_admin || self.role().1 != promotions {
            return;
        }
        if is_granted {
            fail(format_args!("only administrators administer: user {} is granted {request:?}", self.user));
        }
        count(if promotions == 0 { "refusals of ordinary users" } else { "refusals of former administrators" }, 1);
    }
}

fn check_audit_entry(entry: &AuditEntry<'_>) -> Result<()> {
    let row = watch::administration().audit.get(entry.id as usize - 1).copied();
    let [by, user] = [entry.by, entry.person].map(|person| person.map_or(0, |person| person.user));
    let is_right = row.is_some_and(|row| (row.act.number(), row.by, row.subject.user) == (entry.act, by, user));
    ensure!(is_right, "the audit log is read as it was written: {entry:?} is {row:?}");
    Ok(())
}
