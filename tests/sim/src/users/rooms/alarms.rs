//! The workload of alarms, for clusters whose plan has `alarms`: what members do.

use std::net::SocketAddr;

use anyhow::Result;
use chat_state::alarm::Alarm;
use client_core::command::Command;
use fastrand::Rng;
use wire::v2::Request;
use wire::v2::alarm::AlarmAnswer;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::SetPush;
use wire::v2::room::Role;

use super::actions::{ACCOUNTS, Actor, FOLLOWER, MEMBERS, ROOM};
use super::roll_calls;
use super::session::Session;
use crate::checks::messages::Report;
use crate::checks::rooms::{RoomHistory, Rooms};
use crate::plan::pick;
use crate::run_outcome::require;
use crate::users::workload::think_and_continue;
use crate::watch::{self, messages};

/// Accounts of the raw clients that take part in alarms.
pub(crate) const RAW_ACCOUNTS: [&str; 3] = [MEMBERS[0], MEMBERS[1], FOLLOWER];

/// Names of faults. There are so few that senders repeat their own, and use those of others.
pub(in crate::users) const KEYS: [&str; 2] = ["freezer-1", "freezer-2"];

impl Actor {
    /// Chooses something to do about the alarm of a room; `None` if the chosen action is impossible.
    pub(crate) fn choose_for_alarm(self, rng: &mut Rng) -> Option<Command> {
        let rooms = &*watch::rooms();
        let (id, room) = self.alarm_room(rooms, rng)?;
        let is_open = room.row.alarms.open().is_some();
        let number = room.row.alarms.latest.map_or(1, |alarm| alarm.number);
        Some(match rng.u8(..36) {
            0 | 1 => Command::end_alarm(id, number),
            2 => Command::end_alarm(id, outdated_number(room, rng)),
            3..6 => Command::answer_alarm(id, outdated_number(room, rng), any_answer(room, rng)),
            6..8 => Command::answer_alarm_for(id, number, any_person(rooms, room, rng), any_answer(room, rng)),
            8 => Command::mark_as_helped(id, number, any_person(rooms, room, rng)),
            9..12 => Command::roll_call(id, 0, 0),
            12 | 13 => Command::roll_call(id, any_number(room, rng), 0),
            14 => Command::calls_for_help(id),
            15 => Command::roll_calls(id, pick(rng, &[0, number])),
            16 | 17 => Command::erase_roll_call(id, any_number(room, rng)),
            18..21 => {
                Command::notify(id, pick(rng, &[NotifyLevel::Nothing, NotifyLevel::Nothing, NotifyLevel::All]), 0)
            }
            21 if is_open && rng.bool() => Command::set_role(id, Vec::new(), Role::Out),
            21..24 => self.raise(id, rng),
            24.. if is_open || rng.u8(..6) == 0 => Command::answer_alarm(id, number, any_answer(room, rng)),
            24.. => self.raise(id, rng),
        })
    }

    /// Mostly an alarm room of the user. Some commands go to a room that has no alarms, or that the user is not in.
    fn alarm_room<'a>(self, rooms: &'a Rooms, rng: &mut Rng) -> Option<(u64, &'a RoomHistory)> {
        let own = rooms.of(rooms.users[self.account]).filter(|(_, room)| room.row.alarms.settings.is_some());
        match rng.choice(Vec::from_iter(own)) {
            Some(chosen) if rng.u8(..12) != 0 => Some(chosen),
            None if rng.u8(..4) != 0 => None,
            _ => rng.choice(&rooms.all).map(|(&id, room)| (id, room)),
        }
    }

    fn raise(self, room: u64, rng: &mut Rng) -> Command {
        let text = messages().write_alarm(self.device, [self.account, ROOM]);
        if rng.u8(..4) != 0 {
            return Command::raise_alarm(room, &text, rng.u8(..3) == 0);
        }
        let key = pick(rng, &KEYS);
        require(messages().set_report(&text, Report::Firing(key)));
        Command::raise_alarm_with_key(room, &text, key)
    }
}

/// A number below that of the room's latest alarm, as a client that lags would send. It is often that of an open alert.
fn outdated_number(room: &RoomHistory, rng: &mut Rng) -> u64 {
    let latest = room.row.alarms.latest.map_or(1, |alarm| alarm.number);
    let open = room.alarms.open().map(|open| open.alarm.number).filter(|&number| number < latest);
    if let Some(number) = rng.choice(Vec::from_iter(open)).filter(|_| rng.u8(..4) != 0) {
        return number;
    }
    let earlier = room.messages.iter().filter(|posted| posted.number < latest && posted.is_from_alarm_request());
    rng.choice(Vec::from_iter(earlier)).map_or(latest - 1, |posted| posted.number)
}

/// The number of any alarm of a room, which may be open, ended or erased.
fn any_number(room: &RoomHistory, rng: &mut Rng) -> u64 {
    rng.choice(room.alarms.all.keys()).copied().unwrap_or(1)
}

/// Mostly somebody in the open roll call, who may have left the room since, and often one who needs help.
fn any_person(rooms: &Rooms, room: &RoomHistory, rng: &mut Rng) -> u64 {
    let is_any = rng.bool();
    let lines = room.alarms.newest_open().into_iter().flat_map(|open| &open.people);
    let listed = lines.filter(|(_, line)| is_any || line.answer == Some(AlarmAnswer::NeedsHelp));
    match rng.choice(Vec::from_iter(listed)) {
        Some((&user, _)) if rng.u8(..6) != 0 => user,
        _ => rooms.users[pick(rng, &ACCOUNTS)],
    }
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
    let actor = Actor { device: "responder", account: pick(rng, &RAW_ACCOUNTS) };
    let mut session = Session::with_rooms(address, actor.account)?;
    session.ask(Request::SetPush(SetPush { ntfy: true, ..SetPush::default() }), |_| Ok(()))?;
    loop {
        for _ in 0..rng.u8(1..6) {
            match actor.choose_for_alarm(rng) {
                Some(Command::Read(request)) => match request.decode() {
                    Some(Request::RollCall(wanted)) => _ = roll_calls::read(&mut session, &wanted)?,
                    Some(Request::RollCalls(wanted)) => _ = roll_calls::list(&mut session, &wanted)?,
                    other => unreachable!("{other:?} is not about roll calls"),
                },
                Some(write) => session.write(write)?,
                None => {}
            }
        }
        let room = actor.alarm_room(&watch::rooms(), rng).map(|(id, _)| id);
        if let Some(room) = room {
            roll_calls::read_alerts(&mut session, room)?;
        }
        session.poll_events(|_| Ok(()))?;
        if !think_and_continue(rng) || rng.u8(..3) == 0 {
            return Ok(());
        }
    }
}
