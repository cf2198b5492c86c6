//! The workload of administration, for clusters whose plan has `admin`.
//!
//! * [`accounts`]: the accounts that this workload creates, suspends and deletes.
//! * [`operator`]: commands at the admin socket.
//! * [`import`]: the batches of an import, whose old messages can expire.
//! * [`actions`]: what administrators and other users try to do.
//! * [`session`]: a raw session that does it, and checks who is refused.
//! * [`sources`]: the writes that follow logins at a directory or provider.
//! * [`backups`]: downloads of backups, and writes that only a node may make.
//! * [`links`]: guests who race for invitations and reset links.

pub(super) mod accounts;
pub(super) mod actions;
mod backups;
mod import;
mod links;
pub(super) mod operator;
pub(super) mod session;
mod sources;

use anyhow::{Result, anyhow, ensure};
use client_core::command::Command;
use contract::client::password;
use fastrand::Rng;
use sim_os::{Machine, Process};
use wire::v2::admin::AdminAct;
use wire::v2::room::Role;

pub(crate) use self::operator::shorten_retention;
use self::session::Session;
use super::rooms::actions::ACCOUNTS;
use super::workload::{Visit, greet, visit_servers};
use crate::plan::Cluster;
use crate::time::{STAGE_TIMEOUT, retry_until};
use crate::{servers, watch};

/// Creates the default room, which needs a cluster without accounts. Then imports the first accounts.
pub(crate) fn before_accounts() -> Result<()> {
    let server = &servers::all()[0];
    retry_until(sim_os::now() + STAGE_TIMEOUT, "an operator can set a cluster up", || operator::set_up(server));
    import::first(server)
}

/// Gives the cluster two administrators, and fills the imported room. Half of the clusters leave the first
/// administrator to the time of the faults, and with that the owner of the default room.
pub(crate) fn set_up(cluster: Cluster) -> Result<()> {
    if cluster.scans_devices() {
        operator::keep_devices(&servers::all()[0])?;
    }
    if !cluster.seed.is_multiple_of(8) {
        return Ok(());
    }
    let (address, name) = (servers::all()[0].address(), &accounts::new_name());
    let entered = greet(address)?.authenticate(links::sign_up(name, &password(name), &links::newest()))?;
    let mut session = Session::log_in(address, entered.map_err(|code| anyhow!("refused: {code:?}"))?.user)?;
    let members = ACCOUNTS.map(|name| watch::rooms().users[name]).into();
    let room = watch::rooms().all.iter().find(|(_, room)| room.row.name == import::ROOM).map_or(0, |(&id, _)| id);
    let second = accounts::ids(|_| true)[0];
    for command in [Command::set_role(room, members, Role::Member), Command::administer(AdminAct::Promote, second)] {
        ensure!(session.write(&command)?, "refused: {command:?}");
    }
    Ok(())
}

/// Starts the clients and the operator. They have a random stream of their own, so other clients choose as without them.
pub(crate) fn start(seed: u64) -> Vec<Process> {
    let rng = &mut Rng::with_seed(seed.swap_bytes() ^ 0xad).fork();
    let visits: [(&str, Visit); _] = [
        ("admin", session::visit_as_admin),
        ("user", session::visit_as_user),
        ("guest", links::visit),
        ("operator", operator::visit),
        ("sources", sources::visit),
        ("backups", backups::visit),
    ];
    let start = |(name, visit)| {
        let mut rng = rng.fork();
        Machine::new(name).start(move || visit_servers(&mut rng, visit))
    };
    visits.map(start).into()
}
