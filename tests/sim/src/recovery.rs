//! Misuse of `node recover`, which splits a cluster in two. It comes after all other checks of a run, because they assume
//! one history.

use std::sync::Arc;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use sim_os::Link;

use crate::coverage::Observed;
use crate::plan::Recovery;
use crate::run_outcome::{count, fail, reach, require};
use crate::servers::{self, Server};
use crate::time::{ms, retry_until};
use crate::users::device::Device;
use crate::users::test_client;
use crate::watch;

/// Time for each step: an election, or the detection of a fork.
const TIMEOUT: Duration = Duration::from_secs(12);

/// Time by which a server that wrongly accepts its removal by a recovered node has stopped.
const WRONGFUL_STOP_TIMEOUT: Duration = Duration::from_secs(6);

/// Time by which a recovered server would serve if nothing held it back.
const HOLD_BACK_TIME: Duration = Duration::from_secs(2);

pub(crate) fn misuse(recovery: Recovery, devices: &[Arc<Device>], rng: &mut Rng) {
    let mut servers = servers::all();
    rng.shuffle(&mut servers);
    let run: fn(&[Arc<Server>], &mut Rng) = match recovery {
        Recovery::BesideMajority if servers.len() >= 3 => beside_majority,
        _ if servers.len() >= 2 => on_two_survivors,
        _ => return,
    };
    watch::end();
    devices.iter().for_each(|device| device.machine.cut_power());
    run(&servers, rng);
}

/// A server is cut off and recovered, and the link returns while the others serve.
fn beside_majority(servers: &[Arc<Server>], rng: &mut Rng) {
    count("fault recovery beside a majority", 1);
    let (victim, majority) = (&servers[0], &servers[1..]);
    let set_links = |link| {
        for other in majority {
            victim.machine.set_link(other.machine, link);
            other.machine.set_link(victim.machine, link);
        }
    };
    let serves = || {
        retry_until(sim_os::now() + TIMEOUT, "a live majority outlasts a recovery", || {
            majority.iter().try_for_each(|server| test_client::write_at(server.address()).context(server.name.clone()))
        });
    };
    victim.hold_down();
    if !victim.recover().is_err_and(|error| format!("{error:#}").contains("still has a majority")) {
        fail("a recovery is refused while a majority answers");
    }
    set_links(Link::CUT);
    serves();
    require(victim.recover().context("a server that is cut off can be recovered"));
    if victim.lists_peers() && rng.bool() {
        set_links(Link::HEALTHY);
        expect_held_back(victim);
        set_links(Link::CUT);
    }
    victim.omit_peers();
    victim.release();
    sleep(ms(rng.u64(..1000)));
    set_links(Link::HEALTHY);
    retry_until(sim_os::now() + TIMEOUT, "both sides report a fork", || all_report_a_fork(servers));
    reach(Observed::ForkBesideMajority);
    // The rest may lose its majority meanwhile. A server that stops fails the run in `Server::supervise`.
    majority[0].hold_down();
    sleep(ms(rng.u64(..8000)));
    majority[0].release();
    sleep(WRONGFUL_STOP_TIMEOUT);
    serves();
}

/// Starts a recovered server whose listed peers still run the old cluster, and stops it again.
fn expect_held_back(recovered: &Server) {
    count("recovered servers that wait for their old peers", 1);
    recovered.release();
    sleep(HOLD_BACK_TIME);
    if test_client::write_at(recovered.address()).is_ok() {
        fail("a recovered server takes no write while a listed peer has the old history");
    }
    recovered.hold_down();
}

/// All servers go down, and two are recovered before either starts.
fn on_two_survivors(servers: &[Arc<Server>], rng: &mut Rng) {
    count("fault recovery on two survivors", 1);
    servers.iter().for_each(|server| server.hold_down());
    let survivors = &servers[..2];
    survivors.iter().for_each(|server| require(server.recover().context("a survivor can be recovered")));
    for server in survivors {
        server.omit_peers();
        server.release();
        sleep(ms(rng.u64(..3000)));
    }
    retry_until(sim_os::now() + TIMEOUT, "both sides report a fork", || all_report_a_fork(survivors));
}

fn all_report_a_fork(servers: &[Arc<Server>]) -> Result<()> {
    servers.iter().try_for_each(|server| {
        ensure!(!server.status()?.forks.is_empty(), "{} reports none", server.name);
        Ok(())
    })
}
