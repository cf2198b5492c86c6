//! An administrator who turns the alarms of rooms on and off.

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use client_core::command::Command;
use fastrand::Rng;
use wire::v2::alarm::AlarmMode;

use super::session::Session;
use super::{accounts, actions, operator};
use crate::plan::{Cluster, pick};
use crate::users::rooms::{LOBBY, STAFF};
use crate::users::workload::think_and_continue;
use crate::{servers, watch};

/// Makes the first two rooms alarm rooms, one in each mode. A cluster that gets its first administrator
/// during the faults, leaves that to [`visit`].
pub(crate) fn set_up(cluster: Cluster) -> Result<()> {
    let server = &servers::all()[0];
    if !cluster.admin {
        operator::add_administrator(server)?;
    }
    let Some(&user) = accounts::ids(|it| it.is_admin()).first() else { return Ok(()) };
    let mut session = Session::log_in(server.address(), user)?;
    for (name, mode) in [(LOBBY, AlarmMode::FirstAnswer), (STAFF, AlarmMode::RollCall)] {
        let room = watch::rooms().all.iter().find(|(_, room)| room.row.name == name).map(|(&id, _)| id);
        let command = Command::set_alarms(room.context("the room is missing")?, Some(mode), false);
        ensure!(session.write(&command)?, "refused: {command:?}");
    }
    Ok(())
}

/// Changes the alarms of any room. Sometimes the user is no administrator, and must be refused.
pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let user = accounts::prefer(rng, |it| it.is_admin()).context("there is no account")?;
    let mut session = Session::log_in(address, user)?;
    loop {
        let room = actions::any_room(rng).context("there is no room")?;
        let mode = pick(rng, &[AlarmMode::RollCall, AlarmMode::RollCall, AlarmMode::FirstAnswer]);
        let is_on = rng.u8(..5) != 0;
        session.write(&Command::set_alarms(room, is_on.then_some(mode), rng.bool()))?;
        session.check_directory(rng.bool())?;
        if !think_and_continue(rng) || rng.u8(..4) == 0 {
            return Ok(());
        }
    }
}
