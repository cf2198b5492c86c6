//! The workload of alarms, for clusters whose plan has `alarms`: what members do, and a webhook that raises alarms.

use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use chat_state::alarm::Alarm;
use client_core::command::Command;
use client_core::model::Write;
use client_core::model::alarm::RollCall;
use client_core::secret::Secret;
use fastrand::Rng;
use wire::v2::alarm::AlarmAnswer;
use wire::v2::request::{ReadRollCall, SetPush};
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

use super::actions::{ACCOUNTS, Actor, FOLLOWER, MEMBERS, ROOM};
use super::session::Session;
use crate::checks::messages::WriteStatus;
use crate::checks::rooms::{RoomHistory, Rooms};
use crate::plan::pick;
use crate::run_outcome::{count, require};
use crate::time::true_ms;
use crate::users::webhooks;
use crate::users::workload::think_and_continue;
use crate::watch::{self, messages};

/// Accounts of the raw clients that take part in alarms.
const RAW_ACCOUNTS: [&str; 3] = [MEMBERS[0], MEMBERS[1], FOLLOWER];

impl Actor {
    /// Chooses something to do about the alarm of a room; `None` if the chosen action is impossible.
    pub(crate) fn choose_for_alarm(self, rng: &mut Rng) -> Option<Command> {
        let rooms = &*watch::rooms();
        let me = rooms.users[self.account];
        let alarm_rooms = Vec::from_iter(rooms.of(me).filter(|(_, room)| room.row.alarms.settings.is_some()));
        // Some commands go to a room that has no alarms, or that the user is not in.
        let (id, room) = match rng.choice(alarm_rooms) {
            Some(chosen) if rng.u8(..12) != 0 => chosen,
            None if rng.u8(..4) != 0 => return None,
            _ => rng.choice(&rooms.all).map(|(&id, room)| (id, room))?,
        };
        let is_open = room.row.alarms.open().is_some();
        let number = room.row.alarms.latest.map_or(1, |alarm| alarm.number);
        Some(match rng.u8(..24) {
            0 => Command::end_alarm(id, number),
            1 => Command::end_alarm(id, outdated_number(room, rng)),
            2..4 => Command::answer_alarm(id, outdated_number(room, rng), any_answer(room, rng)),
            4..6 => Command::answer_alarm_for(id, number, rooms.users[pick(rng, &ACCOUNTS)], any_answer(room, rng)),
            6..11 => Command::roll_call(id, 0),
            11 => self.raise(id, rng),
            12.. if is_open || rng.u8(..6) == 0 => Command::answer_alarm(id, number, any_answer(room, rng)),
            12.. => self.raise(id, rng),
        })
    }

    fn raise(self, room: u64, rng: &mut Rng) -> Command {
        let text = messages().write_alarm(self.device, [self.account, ROOM]);
        Command::raise_alarm(room, &text, rng.u8(..3) == 0)
    }
}

/// A number below that of the room's latest alarm, as a client that lags would send.
fn outdated_number(room: &RoomHistory, rng: &mut Rng) -> u64 {
    let latest = room.row.alarms.latest.map_or(1, |alarm| alarm.number);
    let earlier = room.messages.iter().filter(|posted| posted.number < latest && posted.is_from_alarm_request());
    rng.choice(Vec::from_iter(earlier)).map_or(latest - 1, |posted| posted.number)
}

/// Mostly an answer that the room's latest alarm accepts.
fn any_answer(room: &RoomHistory, rng: &mut Rng) -> AlarmAnswer {
    match room.row.alarms.latest {
        Some(Alarm { settings, .. }) if rng.u8(..12) != 0 => pick(rng, settings.mode.answers()),
        _ => pick(rng, &[AlarmAnswer::Safe, AlarmAnswer::NeedsHelp, AlarmAnswer::OnIt]),
    }
}

/// Checks the acknowledgement of any write of `user`, if it is an answer. It was sent at the true time `sent_ms` or later.
pub(crate) fn check_acknowledged(user: u64, write: &Write, sent_ms: u64) -> Result<()> {
    let Some(Request::Answer(sent)) = write.request(0) else { return Ok(()) };
    let answer = AlarmAnswer::from_number(sent.answer).context("the workload sends valid answers")?;
    let member = if sent.user == 0 { user } else { sent.user };
    count(if member == user { "alarm answers acknowledged" } else { "alarm answers acknowledged for others" }, 1);
    watch::rooms().all[&sent.conversation].alarms.check_acknowledged(sent.number, member, answer, sent_ms)
}

/// Checks a roll call that `user` has asked for at the true time `asked_ms`.
pub(crate) fn check_roll_call(user: u64, room: u64, page: &RollCall, asked_ms: u64) -> Result<()> {
    count("alarm roll calls read", 1);
    count("alarm roll calls read with somebody who needs help", usize::from(page.needs_help > 0));
    watch::rooms().all[&room].alarms.check_roll_call(user, page, asked_ms)
}

/// A raw client that subscribes to pushes, and takes part in alarms.
pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let account = pick(rng, &RAW_ACCOUNTS);
    let mut session = Session::with_rooms(address, account)?;
    session.ask(Request::SetPush(SetPush { ntfy: true, ..SetPush::default() }), |_| Ok(()))?;
    loop {
        for _ in 0..rng.u8(1..4) {
            match (Actor { device: "responder", account }).choose_for_alarm(rng) {
                Some(Command::Read(request)) => {
                    let Some(Request::RollCall(wanted)) = request.decode() else { unreachable!("{request:?}") };
                    read_roll_call(&mut session, wanted.conversation)?;
                }
                Some(write) => session.write(write)?,
                None => {}
            }
        }
        session.poll_events(|_| Ok(()))?;
        if !think_and_continue(rng) || rng.u8(..3) == 0 {
            return Ok(());
        }
    }
}

/// Reads and checks a roll call. Returns `None` if the user is refused.
fn read_roll_call(session: &mut Session, conversation: u64) -> Result<Option<RollCall>> {
    let asked_ms = true_ms();
    let page = session.ask(Request::RollCall(ReadRollCall { conversation, after: 0 }), |reply| match reply {
        Reply::RollCall(page) => Ok(Some(RollCall::from(&page))),
        Reply::Error(error) if matches!(error.code, Code::NotAllowed | Code::NoSuchMessage) => Ok(None),
        other => bail!("to roll_call: {other:?}"),
    })?;
    match &page {
        Some(page) => require(check_roll_call(session.user, conversation, page, asked_ms)),
        None => count("alarm roll calls refused", 1),
    }
    Ok(page)
}

/// An owner of an alarm room who adds a webhook, posts to it, and revokes it. Each visit needs a new webhook, because a
/// bot raises only one alarm in ten minutes.
pub(super) fn visit_with_webhook(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let (account, room) = rng.choice(owned_alarm_rooms(&watch::rooms())).context("nobody owns an alarm room")?;
    let mut session = Session::with_rooms(address, account)?;
    let code = Secret::from_random(rng.u128(..).to_le_bytes());
    session.write(Command::add_webhook(room, "Freezer", &code))?;
    let webhook = *watch::rooms().users.get(&wire::names::of_webhook(&code.digest())).context("it was refused")?;

    while think_and_continue(rng) {
        let text = messages().write("freezer", [account, ROOM], 0);
        if webhooks::post(&code, &text, rng)? == 200 {
            require(messages().set_status(&text, WriteStatus::Stored));
        }
        if rng.u8(..3) == 0 {
            break;
        }
    }
    session.write(Command::set_role(room, vec![webhook], Role::Out))
}

/// Pairs of a raw client's account and an alarm room that it owns.
fn owned_alarm_rooms(rooms: &Rooms) -> Vec<(&'static str, u64)> {
    let mut owned = Vec::new();
    for account in RAW_ACCOUNTS {
        let user = rooms.users[account];
        for (id, room) in rooms.of(user) {
            if room.row.alarms.settings.is_some() && room.membership(user).role == Role::Owner {
                owned.push((account, id));
            }
        }
    }
    owned
}

/// Asks for the roll calls in the rooms of a session at rest. A node must show each to exactly those who may read it.
pub(super) fn audit(session: &mut Session) -> Result<()> {
    let user = session.user;
    let mut may_read = Vec::new();
    for (id, room) in watch::rooms().of(user) {
        let Some(alarm) = room.row.alarms.latest else { continue };
        let own = room.membership(user);
        may_read.push((id, own.floor < alarm.number && (own.role >= Role::Moderator || alarm.sender == user)));
    }
    for (id, is_permitted) in may_read {
        let page = read_roll_call(session, id)?;
        ensure!(page.as_ref().is_some_and(|page| !page.stale) == is_permitted, "the roll call of {id} is {page:?}");
    }
    Ok(())
}
