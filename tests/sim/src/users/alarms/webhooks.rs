//! An owner of an alarm room who adds webhooks, posts alerts to them at any server, and revokes them.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use client_core::command::Command;
use client_core::secret::Secret;
use fastrand::Rng;
use wire::v2::room::Role;

use super::sensor::{Alert, Sensor};
use crate::checks::messages::{Report, WriteStatus};
use crate::checks::rooms::Rooms;
use crate::run_outcome::{count, require};
use crate::users::rooms::actions::Actor;
use crate::users::rooms::alarms::RAW_ACCOUNTS;
use crate::users::rooms::session::Session;
use crate::users::webhooks::Post;
use crate::users::workload::think_and_continue;
use crate::watch::{self, messages};

pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let (account, room) = rng.choice(owned_alarm_rooms(&watch::rooms())).context("nobody owns an alarm room")?;
    let mut session = Session::with_rooms(address, account)?;
    let mut codes = Vec::new();
    let mut webhooks = Vec::new();
    for _ in 0..rng.u8(1..=2) {
        let code = Secret::from_random(rng.u128(..).to_le_bytes());
        session.write(Command::add_webhook(room, "Freezer", &code))?;
        webhooks.push(*watch::rooms().users.get(&wire::names::of_webhook(&code.digest())).context("it was refused")?);
        codes.push(code);
    }

    let mut sensor = Sensor::new(Actor { device: "freezer", account });
    while think_and_continue(rng) {
        for _ in 0..rng.u8(1..4) {
            let code = &codes[rng.usize(..codes.len())];
            // Another server may be up, so the webhooks and their faults are kept.
            if let Err(error) = post(code, &sensor.next_post(rng), rng) {
                sim_os::log(format_args!("an alert has no answer: {error:#}"));
            }
        }
        if rng.u8(..5) == 0 {
            break;
        }
    }
    session.write(Command::set_role(room, webhooks, Role::Out))
}

fn post(code: &Secret, Alert { text, report }: &Alert, rng: &mut Rng) -> Result<()> {
    let query = match report {
        None => String::new(),
        Some(Report::Firing(key)) => format!("?alert-key={key}"),
        Some(Report::Resolved(key)) => format!("?alert-key={key}&alert-status=resolved"),
        Some(Report::Pressed) => "?alert-status=pressed".into(),
    };
    // A repeat is no retry, so it has another idempotency key.
    let idempotency_key = rng.u64(..).to_string();
    let status = match (Post { code, query: &query, text, idempotency_key: &idempotency_key }).send(rng)? {
        200 => WriteStatus::Stored,
        400..500 => WriteStatus::Refused,
        _ => WriteStatus::Unknown,
    };
    count("alerts of webhooks refused", usize::from(status == WriteStatus::Refused));
    require(messages().set_status(text, status));
    Ok(())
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
