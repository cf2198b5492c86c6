//! An administrator who turns the alarms of rooms on and off and suspends their members, and a bot that raises alarms.

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use client_core::command::Command;
use client_core::model::Target;
use fastrand::Rng;
use wire::v2::admin::AdminAct;
use wire::v2::alarm::AlarmMode;
use wire::v2::room::Role;

use super::WARD;
use super::sensor::{Alert, Sensor};
use crate::checks::messages::{Report, WriteStatus};
use crate::plan::{Cluster, pick};
use crate::run_outcome::require;
use crate::users::admin::session::Session;
use crate::users::admin::{accounts, actions, operator};
use crate::users::rooms::actions::Actor;
use crate::users::rooms::{LOBBY, STAFF};
use crate::users::workload::think_and_continue;
use crate::watch::messages;
use crate::{servers, watch};

const MODES: [AlarmMode; 2] = [AlarmMode::RollCall, AlarmMode::FirstAnswer];

/// Makes the first rooms alarm rooms, adds a person who never logs in to one, and a bot to another. A cluster that gets its
/// first administrator during the faults, leaves that to [`visit`].
pub(crate) fn set_up(cluster: Cluster) -> Result<()> {
    let server = &servers::all()[0];
    if !cluster.admin {
        operator::add_account(server, true)?;
    }
    let Some(&admin) = accounts::ids(|it| it.is_admin()).first() else { return Ok(()) };
    let mut session = Session::log_in(server.address(), admin)?;
    let mut write = |command: Command| {
        servers::pace_writes(1);
        ensure!(session.write(&command)?, "refused: {command:?}");
        Ok(())
    };
    let room_named = |name| {
        let found = watch::rooms().all.iter().find(|(_, room)| room.row.name == name).map(|(&id, _)| id);
        found.context("the room is missing")
    };
    let newest_account = || accounts::ids(|_| true).pop().context("the account is missing");

    let of_ward = pick(&mut Rng::with_seed(cluster.seed), &MODES);
    for (name, mode) in [(LOBBY, AlarmMode::FirstAnswer), (STAFF, AlarmMode::RollCall), (WARD, of_ward)] {
        write(Command::set_alarms(room_named(name)?, Some(mode), false))?;
    }
    operator::add_account(server, false)?;
    write(Command::set_role(room_named(STAFF)?, vec![newest_account()?], Role::Member))?;
    write(Command::add_bot(&accounts::new_name(), "", &accounts::token()))?;
    write(Command::set_role(room_named(LOBBY)?, vec![newest_account()?], Role::Moderator))
}

/// Changes the alarms and the members of any room. Sometimes the user is no administrator, and must be refused.
pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let user = accounts::prefer(rng, |it| it.is_admin()).context("there is no account")?;
    let mut session = Session::log_in(address, user)?;
    loop {
        if let Some(command) = choose(rng) {
            session.write(&command)?;
        }
        session.check_directory(rng.bool())?;
        if !think_and_continue(rng) || rng.u8(..4) == 0 {
            return Ok(());
        }
    }
}

fn choose(rng: &mut Rng) -> Option<Command> {
    let room = actions::any_room(rng)?;
    Some(match rng.u8(..8) {
        0 | 1 => {
            let person = rng.choice(accounts::ids(|it| !it.flags.admin && !it.flags.bot))?;
            let is_suspended = watch::administration().accounts[&person].flags.suspended;
            Command::administer(if is_suspended { AdminAct::Unsuspend } else { AdminAct::Suspend }, person)
        }
        2 => Command::set_role(room, vec![rng.choice(accounts::ids(|it| !it.flags.bot))?], Role::Member),
        3 => Command::set_role(room, vec![rng.choice(accounts::ids(|it| it.flags.bot))?], Role::Moderator),
        _ => {
            let mode = pick(rng, &MODES);
            let is_on = rng.u8(..5) != 0;
            Command::set_alarms(room, is_on.then_some(mode), rng.bool())
        }
    })
}

/// A bot that reports faults in one of its rooms, by messages and by `alarm` requests.
pub(crate) fn visit_as_bot(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let bot = rng.choice(accounts::ids(|it| it.flags.bot)).context("there is no bot")?;
    let room = rng.choice(Vec::from_iter(watch::rooms().of(bot).map(|(id, _)| id))).context("it is in no room")?;
    let mut session = Session::log_in(address, bot)?;
    let mut sensor = Sensor::new(Actor { device: "monitor", account: "user" });
    while think_and_continue(rng) && rng.u8(..8) != 0 {
        let Alert { text, report } = sensor.next_request(rng);
        let command = match report {
            Some(Report::Firing(key)) => Command::raise_alarm_with_key(room, &text, key),
            _ if rng.u8(..3) == 0 => Command::raise_alarm(room, &text, false),
            _ => Command::Send { to: Target::Conversation(room), text: text.as_str().into() },
        };
        let status = if session.write(&command)? { WriteStatus::Stored } else { WriteStatus::Refused };
        require(messages().set_status(&text, status));
    }
    Ok(())
}
