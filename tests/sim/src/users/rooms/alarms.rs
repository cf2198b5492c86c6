//! The workload of alarms, for clusters whose plan has `alarms`: what members do.

use std::net::SocketAddr;

use anyhow::{Result, bail, ensure};
use chat_state::alarm::Alarm;
use client_core::command::Command;
use client_core::model::alarm::RollCall;
use fastrand::Rng;
use wire::v2::alarm::AlarmAnswer;
use wire::v2::request::{ReadRollCall, SetPush};
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

use super::actions::{ACCOUNTS, Actor, FOLLOWER, MEMBERS, ROOM};
use super::answers::check_roll_call;
use super::session::Session;
use crate::checks::rooms::RoomHistory;
use crate::plan::pick;
use crate::run_outcome::{count, require};
use crate::time::true_ms;
use crate::users::workload::think_and_continue;
use crate::watch::{self, messages};

/// Accounts of the raw clients that take part in alarms.
pub(crate) const RAW_ACCOUNTS: [&str; 3] = [MEMBERS[0], MEMBERS[1], FOLLOWER];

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
            6..11 => Command::roll_call(id, 0, 0),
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

/// A raw client that subscribes to pushes, and takes part in alarms.
pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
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
    let page =
        session.ask(
            Request::RollCall(ReadRollCall { conversation, ..ReadRollCall::default() }),
            |reply| match reply {
                Reply::RollCall(page) => Ok(Some(RollCall::from(&page))),
                Reply::Error(error) if matches!(error.code, Code::NotAllowed | Code::NoSuchMessage) => Ok(None),
                other => bail!("to roll_call: {other:?}"),
            },
        )?;
    match &page {
        Some(page) => require(check_roll_call(session.user, conversation, page, asked_ms)),
        None => count("alarm roll calls refused", 1),
    }
    Ok(page)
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
