//! The raw clients of a cluster whose plan has `alarms`: an administrator, members, and a webhook that raises alarms.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use client_core::command::Command;
use client_core::secret::Secret;
use fastrand::Rng;
use wire::v2::room::Role;

use super::rooms::actions::ROOM;
use super::rooms::alarms::RAW_ACCOUNTS;
use super::rooms::session::Session;
use super::rooms::{self, start_visitors};
use super::workload::{Visit, think_and_continue};
use super::{admin, webhooks};
use crate::checks::messages::WriteStatus;
use crate::checks::rooms::Rooms;
use crate::run_outcome::require;
use crate::watch::{self, messages};

/// Starts the raw clients that turn alarms on, raise them and answer them.
pub(crate) fn start(rng: &mut Rng) {
    let visits: [(&str, Visit); _] =
        [("warden", admin::alarms::visit), ("responder", rooms::alarms::visit), ("freezer", visit_with_webhook)];
    start_visitors(&visits, rng);
}

/// An owner of an alarm room who adds a webhook, posts to it, and revokes it. Each visit needs a new webhook, because a
/// bot raises only one alarm in ten minutes.
fn visit_with_webhook(address: SocketAddr, rng: &mut Rng) -> Result<()> {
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
