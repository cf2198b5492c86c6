//! An operator who sends commands to the admin socket of any node, and does not repeat those that fail.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use contract::client::password;
use fastrand::Rng;
use serde_json::{Value, json};
use wire::v2::admin::{AdminAct, Setting};

use super::{accounts, actions, import, links};
use crate::servers::{self, Server};
use crate::watch;

/// Validity of a link in seconds.
const VALID_S: u64 = 60;

/// Asks for the link that creates the first administrator.
pub(super) fn set_up(server: &Server) -> Result<()> {
    manage(server, json!({ "action": "set-up", "valid_s": VALID_S }))
}

/// Adds an account, which may be an administrator.
pub(in crate::users) fn add_account(server: &Server, is_admin: bool) -> Result<()> {
    let account = accounts::new_name();
    let digest = password(&account);
    manage(server, json!({ "action": "add-account", "account": account, "password_digest": digest, "admin": is_admin }))
}

/// Replaces the default period of devices by one that outlasts any confirmed jump of the clocks during the faults.
pub(super) fn keep_devices(server: &Server) -> Result<()> {
    let days = import::PERIODS_DAYS[1];
    manage(server, json!({ "action": "set-policy", "key": Setting::DeviceDays.number(), "value": days }))
}

/// Gives some room a retention period of one day, which also makes every node scan for expired messages.
pub(crate) fn shorten_retention(server: &Server, rng: &mut Rng) -> Result<()> {
    let room = actions::any_room(rng).context("there is no room")?;
    manage(
        server,
        json!({ "action": "set-policy", "key": Setting::MessageDays.number(), "value": 1, "conversation": room }),
    )
}

pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let server = &servers::all().into_iter().find(|server| server.address() == address).context("it is removed")?;
    if rng.bool() {
        import::resume(server, rng)?;
    }
    let has_admin = !watch::administration().admins().is_empty();
    if !has_admin && rng.u8(..3) == 0 {
        return set_up(server);
    }
    choose(has_admin, rng).map_or(Ok(()), |action| manage(server, action))
}

fn choose(has_admin: bool, rng: &mut Rng) -> Option<Value> {
    let name = |user| accounts::credentials(user).0;
    Some(match rng.u8(..13) {
        _ if !has_admin && rng.bool() => on_account(AdminAct::Promote, accounts::prefer(rng, |_| true)?),
        0 => {
            let (account, admin) = (accounts::new_name(), rng.bool());
            let digest = password(&account);
            json!({ "action": "add-account", "account": account, "password_digest": digest, "admin": admin })
        }
        1 => json!({ "action": "invite", "uses": rng.u64(1..4), "valid_s": VALID_S }),
        2 => {
            let account = name(accounts::prefer(rng, |it| it.flags.admin)?);
            json!({ "action": "reset", "account": account, "valid_s": VALID_S })
        }
        3 => json!({ "action": "revoke", "digest": actions::any_digest(rng)? }),
        4 | 5 => {
            let (setting, value) = actions::policy(rng);
            json!({ "action": "set-policy", "key": setting.number(), "value": value })
        }
        6 => {
            let (room, days) = (actions::any_room(rng)?, actions::room_days(rng));
            json!({ "action": "set-policy", "key": Setting::MessageDays.number(), "value": days, "conversation": room })
        }
        7 => on_account(AdminAct::Demote, accounts::prefer(rng, |it| it.flags.admin)?),
        8 => on_account(AdminAct::BackUp, 0),
        _ => actions::on_account(rng).map(|(act, user)| on_account(act, user))?,
    })
}

fn on_account(act: AdminAct, user: u64) -> Value {
    json!({ "action": "administer", "act": act.number(), "user": user })
}

/// Sends an action, and passes the code of a new link on to the guests.
fn manage(server: &Server, mut action: Value) -> Result<()> {
    action["command"] = "manage".into();
    let answer = server.ask(action.clone()).with_context(|| action["action"].to_string())?;
    answer["link"].as_str().and_then(|link| link.rsplit('/').next()).into_iter().for_each(links::share);
    Ok(())
}
