//! The raw clients of a cluster whose plan has `alarms`: an administrator, members, a bot and webhooks.
//!
//! * [`administrator`]: an administrator who turns alarms on and off, and a bot that raises them.
//! * [`sensor`]: what the bot and the webhooks report.
//! * [`webhooks`]: owners of alarm rooms who add webhooks, and post to them.

mod administrator;
mod sensor;
mod webhooks;

use anyhow::Result;
use client_core::command::Command;
use client_core::model::RoomSettings;
use fastrand::Rng;

use super::rooms::alarms::RAW_ACCOUNTS;
use super::rooms::session::Session;
use super::rooms::{self, start_visitors};
use super::workload::Visit;
use crate::plan::Cluster;
use crate::{servers, watch};

/// Name of a room with one owner and two members. It is small enough that all of them mute it or leave, and that the only
/// person in charge calls for help.
const WARD: &str = "ward";

/// Creates [`WARD`], and turns alarms on.
pub(crate) fn set_up(cluster: Cluster) -> Result<()> {
    let [owner, members @ ..] = RAW_ACCOUNTS;
    let members = members.map(|name| watch::rooms().users[name]).into();
    let settings = RoomSettings { name: WARD.into(), ..RoomSettings::default() };
    Session::with_rooms(servers::all()[0].address(), owner)?.write(Command::create_room(&settings, members))?;
    administrator::set_up(cluster)
}

/// Starts the raw clients that turn alarms on, raise them and answer them.
pub(crate) fn start(rng: &mut Rng) {
    let visits: [(&str, Visit); _] = [
        ("warden", administrator::visit),
        ("responder", rooms::alarms::visit),
        ("freezer", webhooks::visit),
        ("monitor", administrator::visit_as_bot),
    ];
    start_visitors(&visits, rng);
}
