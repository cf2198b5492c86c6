//! Injects the faults of a plan. Each runs on its own thread, so that they overlap.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::thread::{self, sleep};
use std::time::Duration;

use fastrand::Rng;
use sim_os::{DiskHealth, Link, Machine, Process, WallClock};

use crate::coverage::Observed;
use crate::plan::{Cluster, Fault, Kind, Moment, Victim, pick};
use crate::run_outcome::{count, lock, reach};
use crate::servers::{self, Server};
use crate::time::{POLL_INTERVAL, ms};
use crate::users::device::Device;
use crate::{clock_jumps, disks, upgrade, watch};

/// How long a fault waits for its trigger before it is skipped.
const TRIGGER_TIMEOUT: Duration = ms(2000);

/// Maximum number of time slices between choosing a victim and injecting the fault. A write takes about this many.
const SLICES_MAX: u32 = 30;

/// Clock offsets: a drift, a wrong time zone, and a wrong year.
const CLOCK_ERRORS: [Duration; 3] = [ms(3000), Duration::from_hours(2), Duration::from_hours(10 * 365 * 24)];

/// Waits until a fault is due, injects it, and returns when it has ended.
pub(crate) fn cause(fault: Fault, cluster: Cluster, devices: &[Arc<Device>], rng: &mut Rng) {
    sleep(ms(fault.at_ms));
    let Some(server) = catch(fault.victim, rng) else {
        sim_os::log(format_args!("MISSED {fault:?}"));
        return count("faults whose moment never came", 1);
    };
    let (time, device, machine) = (ms(fault.lasts_ms), pick(rng, devices), server.machine);
    let is_of_device = matches!(fault.kind, Kind::DeviceMoves | Kind::DeviceVanishes | Kind::OldProfile);
    let name = format!("{:?} of {}", fault.kind, if is_of_device { device.name } else { &server.name });
    sim_os::log(format_args!("FAULT {name} for {time:?}"));
    count(&format!("fault {:?}", fault.kind), 1);
    note_reached(fault.kind, &server, devices);
    let others: Vec<Machine> =
        servers::all().iter().map(|other| other.machine).filter(|other| *other != machine).collect();
    let down = |end: &dyn Fn()| {
        server.keep_down(time);
        end();
        sleep(time);
    };
    let disk = |health| {
        server.set_disk(health);
        lasting(time, vec![Part::Disk(machine)]).for_each(|_| server.set_disk(DiskHealth::HEALTHY));
    };
    let clock = |wrong| {
        watch::clocks().wrong.insert(machine);
        machine.set_clock(wrong);
        lasting(time, vec![Part::Clock(machine)]).for_each(|_| machine.set_clock(WallClock::Ahead(Duration::ZERO)));
    };
    let links = |ends: Vec<(Machine, Machine)>, bad| {
        ends.iter().for_each(|&(from, to)| from.set_link(to, bad));
        let parts = ends.iter().map(|&(from, to)| Part::Link(from, to)).collect();
        lasting(time, parts).map(|index| ends[index]).for_each(|(from, to)| from.set_link(to, Link::HEALTHY));
    };
    match fault.kind {
        Kind::Kill => down(&|| server.process().into_iter().for_each(Process::kill)),
        Kind::PowerCut => down(&|| machine.cut_power()),
        Kind::Blackout => {
            for server in servers::all() {
                server.keep_down(ms(rng.u64(..=fault.lasts_ms)));
                server.machine.cut_power();
            }
            sleep(time);
        }
        Kind::Stop => down(&|| server.stop()),
        Kind::Upgrade => upgrade::roll_out(time, || {
            let mut candidates = [server.clone()].into_iter().chain(servers::all());
            candidates.find(|server| server.is_outdated()).inspect(|server| server.upgrade()).is_some()
        }),
        Kind::Freeze => {
            let Some(process) = server.process() else { return };
            process.freeze();
            lasting(time, vec![Part::Process(process)]).for_each(|_| process.thaw());
        }
        Kind::SlowDisk => disk(DiskHealth { fsync_max: ms(pick(rng, &[50, 300, 1500])), ..DiskHealth::HEALTHY }),
        Kind::FullDisk => disk(DiskHealth { free_bytes: pick(rng, &[0, 20_000, 8 << 20]), ..DiskHealth::HEALTHY }),
        Kind::FailingDisk => disk(DiskHealth { fails: true, ..DiskHealth::HEALTHY }),
        Kind::Isolation => links(both_ways(&[machine], &others), Link::CUT),
        Kind::InboundPartition => links(one_way(&others, &[machine]), Link::CUT),
        Kind::OutboundPartition => links(one_way(&[machine], &others), Link::CUT),
        Kind::Partition => {
            // The third group reaches both sides.
            let mut groups = [vec![machine], Vec::new(), Vec::new()];
            for other in others.into_iter().chain([device.machine]) {
                groups[pick(rng, &[0, 1, 1, 2])].push(other);
            }
            links(both_ways(&groups[0], &groups[1]), Link::CUT);
        }
        Kind::LossyLinks => {
            let (delay, jitter) = (ms(pick(rng, &[0, 20, 150])), ms(pick(rng, &[1, 30, 200])));
            let link = Link { delay, jitter, loss_percent: rng.u32(..30), duplicate_percent: rng.u32(..30) };
            links(both_ways(&[machine, device.machine], &others), link);
        }
        Kind::ClockAhead => clock(WallClock::Ahead(pick(rng, &CLOCK_ERRORS))),
        Kind::ClockBehind => clock(WallClock::Behind(pick(rng, &CLOCK_ERRORS))),
        Kind::ClockStopped => clock(WallClock::StoppedAt(sim_os::now())),
        Kind::AllClocksJump => {
            let all = servers::all();
            clock_jumps::set_clocks(&all, clock_jumps::draw_clock(rng), rng);
            thread::scope(|scope| {
                scope.spawn(|| clock_jumps::operate(cluster, time, rng));
                let parts = all.iter().map(|server| Part::Clock(server.machine)).collect();
                lasting(time, parts).for_each(|index| all[index].machine.set_clock(WallClock::Ahead(Duration::ZERO)));
            });
        }
        Kind::DeviceMoves => device.machine.sever_connections(),
        Kind::DeviceVanishes => device.power_cycle(rng.u32(1..SLICES_MAX), time),
        Kind::OldProfile => device.roll_back_profile(time),
        Kind::Join => _ = Server::add("new-node"),
        Kind::Removal => drop(thread::spawn(move || server.remove())),
        Kind::WipedDisk => down(&|| server.wipe()),
        Kind::LostDatabases => down(&|| server.lose_databases()),
        Kind::BitRot => disks::rot_spare_copy(machine, rng),
        Kind::OldDisk => {
            let image = machine.image();
            sleep(time);
            server.restore(image);
        }
    }
    sim_os::log(format_args!("OVER {name}"));
}

/// Records the rare states that a fault of this `kind` causes if it hits `victim` now.
fn note_reached(kind: Kind, victim: &Server, devices: &[Arc<Device>]) {
    let is_logging_in = |server: &Server| {
        server.process().is_some() && devices.iter().any(|device| device.is_logging_in_at(&server.name))
    };
    let observed = match kind {
        Kind::PowerCut if watch::is_leader_behind_majority(victim.machine) => Observed::LeaderLosesPowerBehindMajority,
        Kind::PowerCut if is_logging_in(victim) => Observed::PowerLossDuringLogin,
        Kind::Blackout if servers::all().iter().any(|server| is_logging_in(server)) => Observed::PowerLossDuringLogin,
        Kind::Kill if watch::is_changing_voters(victim.machine) => Observed::KillDuringVoterChange,
        Kind::Removal if watch::leader() == Some(victim.machine) => Observed::LeaderRemoved,
        _ => return,
    };
    reach(observed);
}

/// Chooses the victim, and returns while it is in the middle of some work.
fn catch(victim: Victim, rng: &mut Rng) -> Option<Arc<Server>> {
    let servers_before = servers::all();
    let any = pick(rng, &servers_before).machine;
    let slices = rng.u32(1..SLICES_MAX);
    let machine = match victim {
        Victim::Any => any,
        Victim::Leader => watch::leader().unwrap_or(any),
        Victim::Newest => servers::all().last()?.machine,
        // The receiver reports the start of the transfer. Sometimes the fault targets the sender instead.
        Victim::Next(moment @ Moment::SnapshotSent) if rng.u8(..3) == 0 => {
            watch::wait_for_moment(moment, TRIGGER_TIMEOUT).and_then(|_| watch::leader())?
        }
        Victim::Next(moment) => watch::wait_for_moment(moment, TRIGGER_TIMEOUT)?,
    };
    // A removed server is no longer in the list.
    let servers = if victim == Victim::Next(Moment::Removed) { servers_before } else { servers::all() };
    let server = servers.into_iter().find(|server| server.machine == machine)?;
    if let Some(process) = server.process() {
        process.wait_slices(slices, POLL_INTERVAL);
    }
    Some(server)
}

/// A resource that several faults can affect at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Process(Process),
    Disk(Machine),
    Clock(Machine),
    Link(Machine, Machine),
}

/// Holds `parts` for `time`. Returns the indexes of those that no other fault still holds.
fn lasting(time: Duration, parts: Vec<Part>) -> impl Iterator<Item = usize> {
    static HELD_UNTIL: Mutex<BTreeMap<Part, Duration>> = Mutex::new(BTreeMap::new());
    let end = sim_os::now() + time;
    for &part in &parts {
        lock(&HELD_UNTIL).entry(part).and_modify(|until| *until = end.max(*until)).or_insert(end);
    }
    sleep(time);
    (0..parts.len()).filter(move |&index| lock(&HELD_UNTIL)[&parts[index]] == end)
}

fn one_way(from: &[Machine], to: &[Machine]) -> Vec<(Machine, Machine)> {
    from.iter().flat_map(|&from| to.iter().map(move |&to| (from, to))).collect()
}

fn both_ways(one: &[Machine], other: &[Machine]) -> Vec<(Machine, Machine)> {
    [one_way(one, other), one_way(other, one)].concat()
}
