//! The faults of a plan, carried out. Each has a thread, so that they overlap.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::thread::{self, sleep};
use std::time::Duration;

use fastrand::Rng;
use wire::replication::command::RULE_LEVEL;
use world::{DiskHealth, Line, Machine, Process, WallClock};

use crate::plan::{Fault, Kind, Moment, Victim, pick};
use crate::servers::{self, Server};
use crate::time::{LOOK, ms};
use crate::users::device::Device;
use crate::verdict::{count, lock};
use crate::watch;

/// Time that a fault waits for its moment. After it the fault does not happen.
const AMBUSH_PATIENCE: Duration = ms(2000);

/// Most turns that a victim has after it was chosen. A write takes a node about so many.
const TURNS_MAX: u32 = 30;

/// Errors of a clock: a drift, a wrong time zone, and a wrong year.
const CLOCK_ERRORS: [Duration; 3] = [ms(3000), Duration::from_hours(2), Duration::from_hours(10 * 365 * 24)];

/// Waits for the time of a fault, causes it, and returns when it is over.
pub(crate) fn cause(fault: Fault, devices: &[Arc<Device>], rng: &mut Rng) {
    sleep(ms(fault.at_ms));
    let Some(server) = catch(fault.victim, rng) else {
        world::log(format_args!("MISSED {fault:?}"));
        return count("faults whose moment never came", 1);
    };
    let (time, device, machine) = (ms(fault.lasts_ms), pick(rng, devices), server.machine);
    let is_of_device = matches!(fault.kind, Kind::DeviceMoves | Kind::DeviceVanishes | Kind::OldProfile);
    let name = format!("{:?} of {}", fault.kind, if is_of_device { device.name } else { &server.name });
    world::log(format_args!("FAULT {name} for {time:?}"));
    count(&format!("fault {:?}", fault.kind), 1);
    let others: Vec<Machine> =
        servers::all().iter().map(|other| other.machine).filter(|other| *other != machine).collect();
    let down = |end: &dyn Fn()| {
        server.keep_down(time);
        end();
        sleep(time);
    };
    let disk = |health| {
        server.set_disk(health);
        lasting(time, vec![Part::Disk(machine)]).for_each(|_| server.set_disk(DiskHealth::SOUND));
    };
    let clock = |wrong| {
        machine.set_clock(wrong);
        lasting(time, vec![Part::Clock(machine)]).for_each(|_| machine.set_clock(WallClock::Ahead(Duration::ZERO)));
    };
    let lines = |ends: Vec<(Machine, Machine)>, bad| {
        ends.iter().for_each(|&(from, to)| from.set_line(to, bad));
        let parts = ends.iter().map(|&(from, to)| Part::Line(from, to)).collect();
        lasting(time, parts).map(|index| ends[index]).for_each(|(from, to)| from.set_line(to, Line::SOUND));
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
        Kind::Upgrade => {
            server.upgrade();
            down(&|| server.stop());
        }
        Kind::Freeze => {
            let Some(process) = server.process() else { return };
            process.freeze();
            lasting(time, vec![Part::Process(process)]).for_each(|_| process.thaw());
        }
        Kind::SlowDisk => disk(DiskHealth { flush: ms(pick(rng, &[50, 300, 1500])), ..DiskHealth::SOUND }),
        Kind::FullDisk => disk(DiskHealth { free_bytes: pick(rng, &[0, 20_000, 8 << 20]), ..DiskHealth::SOUND }),
        Kind::FailingDisk => disk(DiskHealth { fails: true, ..DiskHealth::SOUND }),
        Kind::Isolation => lines(both_ways(&[machine], &others), Line::CUT),
        Kind::Deafness => lines(one_way(&others, &[machine]), Line::CUT),
        Kind::Muteness => lines(one_way(&[machine], &others), Line::CUT),
        Kind::Partition => {
            // The third group reaches both sides.
            let mut groups = [vec![machine], Vec::new(), Vec::new()];
            for other in others.into_iter().chain([device.machine]) {
                groups[pick(rng, &[0, 1, 1, 2])].push(other);
            }
            lines(both_ways(&groups[0], &groups[1]), Line::CUT);
        }
        Kind::BadLines => {
            let (delay, jitter) = (ms(pick(rng, &[0, 20, 150])), ms(pick(rng, &[1, 30, 200])));
            let line = Line { delay, jitter, lost_percent: rng.u32(..30), doubled_percent: rng.u32(..30) };
            lines(both_ways(&[machine, device.machine], &others), line);
        }
        Kind::ClockAhead => clock(WallClock::Ahead(pick(rng, &CLOCK_ERRORS))),
        Kind::ClockBehind => clock(WallClock::Behind(pick(rng, &CLOCK_ERRORS))),
        Kind::ClockStopped => clock(WallClock::StoppedAt(world::now())),
        Kind::DeviceMoves => device.machine.sever_connections(),
        Kind::DeviceVanishes => device.vanish(rng.u32(1..TURNS_MAX), time),
        Kind::OldProfile => device.go_back(time),
        Kind::Join => Server::add("newcomer", RULE_LEVEL).come_late(),
        Kind::Removal => drop(thread::spawn(move || server.dismiss())),
        Kind::WipedDisk => down(&|| server.wipe()),
        Kind::LostDatabases => down(&|| server.lose_databases()),
        Kind::OldDisk => {
            let image = machine.image();
            sleep(time);
            server.restore(image);
        }
    }
    world::log(format_args!("OVER {name}"));
}

/// Chooses a server, and returns at an instant at which it is in the middle of its work.
fn catch(victim: Victim, rng: &mut Rng) -> Option<Arc<Server>> {
    let (any, turns) = (pick(rng, &servers::all()).machine, rng.u32(1..TURNS_MAX));
    let machine = match victim {
        Victim::Any => any,
        Victim::Leader => watch::leader().unwrap_or(any),
        Victim::Newest => servers::all().last()?.machine,
        // The receiver notices the beginning, and sometimes the sender is struck.
        Victim::Next(moment @ Moment::SnapshotSent) if rng.u8(..3) == 0 => {
            watch::ambush(moment, AMBUSH_PATIENCE).and_then(|_| watch::leader())?
        }
        Victim::Next(moment) => watch::ambush(moment, AMBUSH_PATIENCE)?,
    };
    let server = servers::all().into_iter().find(|server| server.machine == machine)?;
    if let Some(process) = server.process() {
        process.wait_turns(turns, LOOK);
    }
    Some(server)
}

/// Things that several faults can hold at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Process(Process),
    Disk(Machine),
    Clock(Machine),
    Line(Machine, Machine),
}

/// Holds parts for some time. Returns the indexes of those that no other fault holds any more.
fn lasting(time: Duration, parts: Vec<Part>) -> impl Iterator<Item = usize> {
    static HELD_UNTIL: Mutex<BTreeMap<Part, Duration>> = Mutex::new(BTreeMap::new());
    let end = world::now() + time;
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
