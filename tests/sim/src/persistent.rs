//! Persistent faults, and the liveness checks that must pass while they last.
//!
//! The faults of [`crate::faults`] end before liveness is checked, so they cannot reveal a cluster that makes no progress
//! on slow disks. Here a majority stays up and connected, and must keep accepting writes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use contract::legacy_client::Client;
use node_base::limits::ELECTION_TIMEOUT;
use sim_os::{DiskHealth, Link, Machine, Process};
use wire::codec::Codec;

use crate::coverage::Observed;
use crate::plan::{Crash, Persistent, Target};
use crate::run_outcome::{count, fail, lock, reach, require};
use crate::servers::{self, Server};
use crate::time::{POLL_INTERVAL, ms, retry_until};
use crate::users::device::Device;
use crate::users::workload::{dial, is_workload_running};
use crate::watch;

/// Account whose writes measure progress.
const PROBE: &str = "probe";

/// Time in which a node must notice and report the state of a disk, or a device must move to another node.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(12);

/// Free space below the default reserve, but enough for everything that a run writes.
const LOW_FREE_BYTES: u64 = 100 << 20;

/// Time after a crash in which acknowledgements of the old leader may still arrive, and so do not count.
const IN_FLIGHT: Duration = ms(400);

/// Time of the newest acknowledgement of a probe write, for each server.
static ACKNOWLEDGED: Mutex<BTreeMap<SocketAddr, Duration>> = Mutex::new(BTreeMap::new());

impl Persistent {
    /// Upper bound of the time that [`Persistent::run`] takes.
    pub(crate) fn time_max(self) -> Duration {
        4 * ms(self.write_within_ms) + 3 * DETECTION_TIMEOUT
    }

    /// Injects the faults, checks liveness, and ends them. The workload must be running.
    pub(crate) fn run(self, devices: &[Arc<Device>]) {
        let all = servers::all();
        let leader = require(current_leader());
        let mut followers = all.iter().filter(|server| server.machine != leader.machine).cloned();
        let (follower, last_follower) = (followers.next(), followers.next_back());
        let choose = |target| match target {
            None => Vec::new(),
            Some(Target::Leader) => vec![leader.clone()],
            Some(Target::Follower) => Vec::from_iter(follower.clone()),
            Some(Target::All) => all.clone(),
        };
        let (slow, low) = (choose(self.slow_disk), choose(self.low_disk));
        let mut down = Vec::from_iter(last_follower.filter(|_| self.is_follower_down));
        let loses_leader = matches!(self.crash, Some(Crash::KillLeader | Crash::CutLeaderPower));
        let has_space = all.len() - low.len() - down.len() - usize::from(loses_leader) > all.len() / 2;
        start_probes(&all, has_space);
        expect_writes(&all, DETECTION_TIMEOUT);

        sim_os::log(format_args!("FAULT {self:?}"));
        count("runs with persistent faults", 1);
        let elections = watch::elections();
        let fsync = ms(self.fsync_ms);
        for server in &slow {
            server.set_disk(DiskHealth { fsync_min: fsync, fsync_max: fsync, ..DiskHealth::HEALTHY });
        }
        for server in &low {
            count("fault FullDisk", 1);
            server.set_disk(DiskHealth { free_bytes: LOW_FREE_BYTES, ..DiskHealth::HEALTHY });
        }
        set_links(&all, Link { delay: Link::HEALTHY.delay + ms(self.link_delay_ms), ..Link::HEALTHY });
        for server in &down {
            server.machine.cut_power();
            server.hold_down();
        }

        let within = ms(self.write_within_ms);
        let running = without(&all, &down);
        low.iter().for_each(|server| expect_warning(&running, server, "nearly full"));
        expect_writes(&without(&running, &low), within);
        if self.fsync_ms >= 250 {
            without(&slow, &down).iter().for_each(|server| expect_warning(&running, server, "fsync takes"));
        }
        if has_space {
            low.iter().for_each(|server| expect_paused(server, &without(&running, &low), devices));
        }
        // A link whose delay jumps may lose a leader once, before the new round trip is measured.
        if self.low_disk != Some(Target::Leader) && self.link_delay_ms == 0 && watch::elections() != elections {
            fail("a leader that makes progress stays: there was an election");
        }

        if let Some(crash) = self.crash {
            down.extend(crash.cause());
        }
        let writable = without(&without(&all, &down), &low);
        let took = expect_writes(&writable, within);
        sim_os::log(format_args!("every server has acknowledged a write after {took:?}"));
        if loses_leader && watch::vote_latency_of_leader() >= Some(ELECTION_TIMEOUT / 2) {
            reach(Observed::FailoverWithSlowVote);
        }
        expect_writes(&writable, within);

        all.iter().for_each(|server| server.set_disk(DiskHealth::HEALTHY));
        set_links(&all, Link::HEALTHY);
        down.iter().for_each(|server| server.release());
    }
}

impl Crash {
    /// Returns the server that stays down.
    fn cause(self) -> Option<Arc<Server>> {
        sim_os::log(format_args!("FAULT {self:?}"));
        let leader = require(current_leader());
        match self {
            Crash::KillLeader => leader.process().into_iter().for_each(Process::kill),
            Crash::CutLeaderPower => leader.machine.cut_power(),
            Crash::ColdStart => {
                servers::all().iter().filter_map(|server| server.process()).for_each(Process::kill);
                return None;
            }
        }
        leader.hold_down();
        Some(leader)
    }
}

fn current_leader() -> Result<Arc<Server>> {
    let all = servers::all();
    // The only server of a cluster sends no appends, by which leaders are recognized.
    let machine = watch::leader().unwrap_or(all[0].machine);
    all.into_iter().find(|server| server.machine == machine).context("the leader is a member")
}

fn without(servers: &[Arc<Server>], excluded: &[Arc<Server>]) -> Vec<Arc<Server>> {
    servers.iter().filter(|server| excluded.iter().all(|other| other.machine != server.machine)).cloned().collect()
}

fn set_links(servers: &[Arc<Server>], link: Link) {
    for from in servers {
        let others = servers.iter().filter(|to| to.machine != from.machine);
        others.for_each(|to| from.machine.set_link(to.machine, link));
    }
}

/// Creates the account that [`Persistent::run`] needs. Later an administrator may close sign-up.
pub(crate) fn sign_up_probe() {
    let signed_up = Client::signed_up(servers::all()[0].address(), Codec::Json, PROBE);
    require(signed_up.map(drop).context("people can sign up"));
}

/// Starts one client per server that writes continuously and reconnects after any error.
fn start_probes(servers: &[Arc<Server>], sends_messages: bool) {
    let machine = Machine::new(PROBE);
    for address in servers.iter().map(|server| server.address()) {
        machine.start(move || {
            while is_workload_running() {
                if let Err(error) = probe(address, sends_messages) {
                    tracing::debug!(%address, %error, "a probe write has failed");
                }
                sleep(POLL_INTERVAL);
            }
        });
    }
}

/// Without a majority that has free space messages are refused, so the probe changes a setting instead.
fn probe(address: SocketAddr, sends_messages: bool) -> Result<()> {
    let mut client = Client::greet(dial(address)?, Codec::Json, Duration::from_secs(30))?;
    client.login(PROBE)?;
    let chat = sends_messages.then(|| client.start_chat(PROBE, PROBE)).transpose()?;
    while is_workload_running() {
        match &chat {
            Some(chat) => client.send(chat, PROBE, "probe")?,
            None => client.set_limit(PROBE, "5")?,
        }
        lock(&ACKNOWLEDGED).insert(address, sim_os::now());
        sleep(2 * POLL_INTERVAL);
    }
    Ok(())
}

/// Waits until each server has acknowledged another write, and returns the time that took.
fn expect_writes(servers: &[Arc<Server>], within: Duration) -> Duration {
    let since = sim_os::now();
    retry_until(since + within, "a majority accepts writes while a fault lasts", || {
        servers.iter().try_for_each(|server| {
            let newest = lock(&ACKNOWLEDGED).get(&server.address()).copied();
            ensure!(newest > Some(since + IN_FLIGHT), "{} has acknowledged none in {within:?}", server.name);
            Ok(())
        })
    });
    sim_os::now() - since
}

/// Waits until the status of every server has a warning with `text` about the disk of `faulty`.
///
/// The servers are asked concurrently, because each status waits for the slow disk when it counts the files.
fn expect_warning(servers: &[Arc<Server>], faulty: &Server, text: &str) {
    let deadline = sim_os::now() + DETECTION_TIMEOUT;
    let check = |server: &Server| {
        let warnings = server.warnings()?;
        let names_it = |warning: &String| server.machine == faulty.machine || warning.contains(&faulty.name);
        let is_named = warnings.iter().any(|warning| warning.contains(text) && names_it(warning));
        ensure!(is_named, "{} has {warnings:?} about {}", server.name, faulty.name);
        Ok(())
    };
    std::thread::scope(|scope| {
        for server in servers {
            scope.spawn(|| retry_until(deadline, "the status names a slow or full disk", || check(server)));
        }
    });
}

/// Checks that the log of a server that is low on disk space stops growing, and that its clients fail over.
fn expect_paused(low: &Server, others: &[Arc<Server>], devices: &[Arc<Device>]) {
    retry_until(sim_os::now() + DETECTION_TIMEOUT, "a server with a low disk takes no entries", || {
        let before = low.status()?.last_log;
        expect_writes(others, DETECTION_TIMEOUT);
        let after = low.status()?.last_log;
        ensure!(before == after, "the log of {} has grown from {before:?} to {after:?}", low.name);
        Ok(())
    });
    reach(Observed::LowDiskPaused);
    retry_until(sim_os::now() + DETECTION_TIMEOUT, "clients leave a server with a low disk", || {
        devices.iter().try_for_each(|device| {
            ensure!(device.shown().link.node != low.name, "{} is still there", device.name);
            device.is_online()
        })
    });
}
