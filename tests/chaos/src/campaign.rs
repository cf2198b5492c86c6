//! Runs a campaign: injects one fault after another into a cluster under continuous write load.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{fmt, thread};

use clap::builder::RangedU64ValueParser;
use fastrand::Rng;
use harness::cluster::{Cluster, Node};
use harness::faults::clock::true_time;
use harness::faults::proxy::{self, Network};
use harness::history::short_log;
use harness::netns::{Lan, can_make_machines};
use harness::oracle::WriteOutcome;
use harness::{now, wait_until};

use super::report::Report;
use super::schedule::{Cut, Fault, FaultStep, ProcessFault, Schedule, Victims};
use super::watch::Watch;
use super::workload::Workload;
use super::{Violations, devices, pass};

/// Campaigns of at least this many seconds include faults of half a minute and more.
pub(super) const LONG_S: u64 = 120;

/// Acknowledgements per client after a fault that prove that the cluster has recovered.
pub(super) const RECOVERY_ACKS: usize = 3;

/// Longest write gap allowed while a majority is alive and connected. It exceeds both the slowest election on a busy
/// machine and the time for which a node holds a write before refusing it.
const GAP_MAX: Duration = Duration::from_secs(20);

/// Report row for faults injected before the cluster had recovered from the previous one.
const WHILE_RECOVERING: &str = "any of them, while recovering";

/// Threads that compete for the processors.
const HOGS: usize = 4;

/// Log length of the nodes, far shorter than usual. A node that is away for some seconds then needs a snapshot, so
/// there are many.
pub const LOG_ENTRIES: &str = "512,1024";

/// Parameters of a campaign.
#[derive(Debug, Clone, clap::Args)]
pub struct Settings {
    /// Determines the schedule of faults; the default comes from the clock
    #[arg(long, default_value_t = seed_from_clock(), hide_default_value = true)]
    pub seed: u64,
    /// Duration of the campaign
    #[arg(long, default_value_t = 60)]
    pub seconds: u64,
    /// Nodes of the cluster
    #[arg(long, default_value_t = 3, value_parser = RangedU64ValueParser::<usize>::new().range(3..=9))]
    pub nodes: usize,
    /// Connections that write
    #[arg(long, default_value_t = 12, value_parser = RangedU64ValueParser::<usize>::new().range(1..=200))]
    pub clients: usize,
    /// Messages per second that they send together
    #[arg(long, default_value_t = 800, value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    pub rate: usize,
    /// Only faults that have this in their names; any other text lists them
    #[arg(long, value_name = "TEXT")]
    pub only: Option<String>,
    /// Entries between two checkpoints, and entries kept; real nodes have 4096,8192
    #[arg(long, value_name = "N,N", default_value = LOG_ENTRIES)]
    pub log_entries: String,
}

/// A seed with at most six digits, so that a person can type it.
fn seed_from_clock() -> u64 {
    true_time().as_millis() as u64 % 1_000_000
}

/// Result of a campaign. If something is wrong, it also has the evidence.
pub struct Outcome {
    /// Figures of the campaign and its violations.
    pub report: Report,
    /// Directory with the nodes' data, which is kept only if something is wrong.
    pub evidence: Option<PathBuf>,
}

/// Runs a campaign. `progress` receives a line for each event. If this process may make network namespaces, every
/// node gets a machine of its own, and the clients share another.
///
/// # Panics
/// When the cluster does not start, or no fault has the name in `only`.
pub fn run(settings: &Settings, progress: &(dyn Fn(&str) + Sync)) -> Outcome {
    if !can_make_machines() {
        progress("NOT RUN: the faults `unplug`, because network namespaces need root and the program `ip`");
        return run_on(None, settings, progress);
    }
    let lan = Lan::new(u8::try_from(settings.nodes + 1).expect("a cluster has few nodes"));
    lan.machines[0].run(|| run_on(Some(&lan), settings, progress))
}

fn run_on(lan: Option<&Lan>, settings: &Settings, progress: &dyn Fn(&str)) -> Outcome {
    let found = Violations::default();
    let mut rng = Rng::with_seed(settings.seed);
    let schedule = Schedule::new(rng.u64(..), settings.nodes, settings.seconds >= LONG_S, settings.only.as_deref());
    let schedule = schedule.unwrap_or_else(|names| panic!("{names}"));
    let mut network = lan.map_or_else(Network::default, |lan| Network::on_machines(lan.machines.clone()));
    network.node_env.push(short_log(&settings.log_entries));
    let (cluster, network) = proxy::start_in(network, settings.nodes);
    let mut workload = Workload::start(cluster.addresses(), settings.clients, settings.rate, &mut rng, &found);
    devices::start(&mut workload, &cluster, &mut rng);
    let mut watch = Watch::new(found.clone());
    cluster.nodes.iter().for_each(|node| watch.add(node));
    let began = now();
    let mut campaign = Campaign {
        settings: settings.clone(),
        found: found.clone(),
        cluster,
        network,
        lan,
        workload,
        watch,
        began,
        progress,
        gaps: BTreeMap::new(),
        recovering: false,
        entries: 0,
        newest: settings.nodes,
    };
    found.guard(|| campaign.faults(schedule));
    campaign.finish()
}

/// A campaign that is running.
pub(super) struct Campaign<'a> {
    pub(super) settings: Settings,
    pub(super) found: Violations,
    pub(super) cluster: Cluster,
    pub(super) network: Network,
    lan: Option<&'a Lan>,
    pub(super) workload: Workload,
    pub(super) watch: Watch,
    began: Instant,
    progress: &'a dyn Fn(&str),
    gaps: BTreeMap<String, Vec<Duration>>,
    /// Whether the cluster may still be recovering from the last fault.
    recovering: bool,
    entries: u64,
    /// Number in the name of the newest node.
    pub(super) newest: usize,
}

/// Point from which a write gap is measured.
enum Since {
    /// The beginning of the fault, because a majority was available all the time.
    Fault,
    /// The return of the victims, because before it no majority was available.
    Return,
}

impl Campaign<'_> {
    fn faults(&mut self, schedule: Schedule) {
        self.wait_recovered();
        for step in schedule {
            if self.began.elapsed().as_secs() >= self.settings.seconds || !self.found.is_empty() {
                return;
            }
            pass(step.delay);
            if self.lan.is_none() && matches!(step.fault, Fault::Unplug(_)) {
                continue;
            }
            if self.recovering && step.fault.is_exclusive() {
                let gap = self.wait_recovered();
                self.gaps.entry(WHILE_RECOVERING.into()).or_default().push(gap);
                self.recovering = false;
            }
            let kind = if self.recovering { WHILE_RECOVERING.into() } else { step.fault.to_string() };
            self.workload.shared.acks.measure();
            self.fault(&step);
            if step.recover || step.settle {
                let gap = self.wait_recovered();
                self.event(&format_args!("  recovered, {} ms without a write", gap.as_millis()));
                self.gaps.entry(kind).or_default().push(gap);
                self.recovering = false;
            } else {
                // The write gap is counted together with that of the next fault.
                self.recovering = true;
            }
            if step.settle {
                self.settle();
            }
        }
    }

    /// Waits until all nodes are voters and every client writes again. Returns the longest time without a write since
    /// the measurement began.
    fn wait_recovered(&self) -> Duration {
        let acks = &self.workload.shared.acks;
        let goal = acks.total() + RECOVERY_ACKS * self.settings.clients;
        wait_until("writes to succeed again after a fault", || acks.total() >= goal);
        self.cluster.wait_voters(self.cluster.nodes.len());
        let gap = acks.take_longest_gap();
        assert!(gap < GAP_MAX, "nobody could write for {gap:?}, though a majority was alive and connected");
        gap
    }

    /// Pauses all clients until all replicas are equal.
    fn settle(&mut self) {
        self.workload.pause();
        self.cluster.settle();
        self.entries = self.last_log();
        self.event(&format_args!("all replicas equal at entry {}", self.entries));
        self.workload.resume();
    }

    fn last_log(&self) -> u64 {
        self.cluster.running().filter_map(Node::status).filter_map(|status| status.last_log).max().unwrap_or(0)
    }

    fn fault(&mut self, step: &FaultStep) {
        let mut rng = Rng::with_seed(step.choice);
        let since = match step.fault {
            Fault::Process(kind, victims) => {
                let victims = self.choose(victims, &mut rng);
                self.event(&format_args!("{} {} for {:?}", step.fault, self.names(&victims), step.hold));
                let lost = victims.len() > (self.cluster.nodes.len() - 1) / 2;
                self.fail_processes(kind, &victims, step);
                if lost { Since::Return } else { Since::Fault }
            }
            Fault::ConsecutiveLeaders(kind) => {
                self.event(&format_args!("{}, {:?} each", step.fault, step.hold));
                for _ in 0..3 {
                    let leader = self.cluster.leader();
                    self.fail_processes(kind, &[leader], step);
                }
                Since::Fault
            }
            Fault::Absence(away, victims) => {
                let victims = self.choose(victims, &mut rng);
                self.absence(away, victims[0], step);
                Since::Fault
            }
            Fault::Replacement | Fault::KilledJoining | Fault::LostTwice | Fault::Restored | Fault::Cloned => {
                // A disk is lost for good here, so all other nodes have to vote already.
                self.cluster.wait_voters(self.cluster.nodes.len());
                let victim = rng.usize(..self.cluster.nodes.len());
                match step.fault {
                    Fault::KilledJoining => self.replace_killed_joining(victim, step, &mut rng),
                    Fault::LostTwice => self.lose_twice(victim, step),
                    Fault::Restored => self.restore(victim, step),
                    Fault::Cloned => self.clone_member(victim, step),
                    _ => self.replace(victim, step),
                }
                Since::Fault
            }
            Fault::Network(cut) => {
                let victims = self.choose(cut.victims(), &mut rng);
                self.event(&format_args!("{} {} for {:?}", step.fault, self.names(&victims), step.hold));
                self.cut(cut, &victims, &mut rng);
                pass(step.hold);
                self.network.heal();
                if cut == Cut::Off(Victims::All) { Since::Return } else { Since::Fault }
            }
            Fault::Unplug(targets) => {
                let victims = self.choose(targets, &mut rng);
                self.event(&format_args!("{} {} for {:?}", step.fault, self.names(&victims), step.hold));
                self.unplug(&victims, step.hold);
                if targets == Victims::All { Since::Return } else { Since::Fault }
            }
            Fault::Hogs => {
                self.event(&format_args!("{} for {:?}", step.fault, step.hold));
                let end = now() + step.hold;
                thread::scope(|scope| (0..HOGS).for_each(|_| _ = scope.spawn(|| while now() < end {})));
                Since::Fault
            }
        };
        if let Since::Return = since {
            self.workload.shared.acks.measure();
        }
    }

    /// Indices of the nodes that are the victims at this moment.
    fn choose(&self, victims: Victims, rng: &mut Rng) -> Vec<usize> {
        let count = self.cluster.nodes.len();
        let mut all: Vec<_> = (0..count).collect();
        rng.shuffle(&mut all);
        let minority = (count - 1) / 2;
        match victims {
            Victims::Leader => vec![self.cluster.leader()],
            Victims::Follower => {
                let leader = self.cluster.leader();
                all.into_iter().filter(|&node| node != leader).take(1).collect()
            }
            Victims::Minority => all[..minority].to_vec(),
            Victims::Majority => all[..=minority].to_vec(),
            Victims::All => all,
        }
    }

    pub(super) fn names(&self, victims: &[usize]) -> String {
        let names: Vec<_> = victims.iter().map(|&victim| self.cluster.nodes[victim].name.as_str()).collect();
        names.join(", ")
    }

    fn fail_processes(&self, kind: ProcessFault, victims: &[usize], step: &FaultStep) {
        let nodes: Vec<_> = victims.iter().map(|&victim| &self.cluster.nodes[victim]).collect();
        match kind {
            ProcessFault::Kill => self.end(&nodes, Node::kill),
            ProcessFault::Stop => self.end(&nodes, Node::stop),
            ProcessFault::Interrupt => self.end(&nodes, Node::interrupt),
            ProcessFault::Freeze => nodes.iter().for_each(|node| node.freeze()),
            ProcessFault::FreezeThenKill => {
                nodes.iter().for_each(|node| node.freeze());
                pass(step.then);
                self.end(&nodes, Node::kill);
            }
        }
        pass(step.hold);
        if kind == ProcessFault::Freeze {
            nodes.iter().for_each(|node| node.thaw());
        } else {
            self.start(&nodes);
        }
    }

    fn unplug(&self, victims: &[usize], hold: Duration) {
        let lan = self.lan.expect("the fault is left out without machines");
        let machine = |&victim: &usize| {
            let host = self.cluster.nodes[victim].address().ip();
            lan.machines.iter().position(|machine| host == machine.ip()).expect("every node has a machine")
        };
        let machines: Vec<_> = victims.iter().map(machine).collect();
        lan.cut_off(&machines);
        pass(hold);
        lan.reconnect(&machines);
    }

    fn cut(&self, cut: Cut, victims: &[usize], rng: &mut Rng) {
        let nodes = &self.cluster.nodes;
        let ways = |from: usize, to: usize| self.network.cut(nodes[from].address(), nodes[to].address());
        let outside = |victim: usize| match cut {
            // Every node is alone.
            Cut::Off(Victims::All) => (0..nodes.len()).filter(|&other| other != victim).collect(),
            // A random follower is the other side.
            Cut::Pair => self.choose(Victims::Follower, &mut rng.clone()),
            _ => (0..nodes.len()).filter(|other| !victims.contains(other)).collect::<Vec<_>>(),
        };
        for &victim in victims {
            for other in outside(victim) {
                if !matches!(cut, Cut::DropOutbound(_)) {
                    ways(other, victim);
                }
                if !matches!(cut, Cut::DropInbound(_)) {
                    ways(victim, other);
                }
            }
        }
    }

    /// Ends these nodes at the same instant, as nearly as one machine can.
    pub(super) fn end(&self, nodes: &[&Node], how: fn(&Node)) {
        for node in nodes {
            self.watch.note_start_or_stop(node);
            self.network.close(node.address());
        }
        thread::scope(|scope| {
            let ends: Vec<_> = nodes.iter().map(|node| scope.spawn(move || how(node))).collect();
            for end in ends {
                if let Err(panic) = end.join() {
                    std::panic::resume_unwind(panic);
                }
            }
        });
    }

    pub(super) fn start(&self, nodes: &[&Node]) {
        for node in nodes {
            self.watch.note_start_or_stop(node);
            self.network.open(node.address());
        }
        let starting: Vec<_> = nodes.iter().map(|node| node.spawn(None)).collect();
        for (node, ready) in nodes.iter().zip(&starting) {
            node.wait_ready(ready);
        }
    }

    pub(super) fn event(&self, what: &dyn fmt::Display) {
        (self.progress)(&format!("{:>7.1} s  {what}", self.began.elapsed().as_secs_f64()));
    }

    fn finish(mut self) -> Outcome {
        let found = self.found.clone();
        if found.is_empty() {
            found.guard(|| {
                let gap = self.wait_recovered();
                if self.recovering {
                    self.gaps.entry(WHILE_RECOVERING.into()).or_default().push(gap);
                }
                self.workload.stop();
                self.cluster.settle();
                self.entries = self.last_log();
            });
        } else {
            // Nodes that are dead stay dead, as evidence. Frozen ones continue, because clients would wait for their
            // answers.
            for node in self.cluster.running() {
                node.thaw();
            }
            self.workload.stop();
            // A follower that is killed before it has applied the last entries would seem to have lost them.
            found.guard(|| self.cluster.settle());
        }
        let (term, snapshots) = (self.cluster.term(), self.snapshots_sent());
        drop(self.watch);
        if found.is_empty() {
            found.guard(|| self.cluster.stop());
        }
        for node in self.cluster.running() {
            node.kill();
        }
        let shared = &self.workload.shared;
        found.guard(|| shared.ledger.check(&self.cluster.nodes));
        found.guard(|| shared.accounts.check(&self.cluster.nodes));
        let report = Report {
            faults: self.gaps,
            stored: shared.ledger.count(WriteOutcome::Stored),
            refused: shared.ledger.count(WriteOutcome::Refused),
            unknown: shared.ledger.count(WriteOutcome::Unknown),
            deleted: shared.ledger.deleted(),
            of_devices: shared.of_devices.load(Relaxed),
            accounts: shared.accounts.count(),
            entries: self.entries,
            snapshots,
            term,
            violations: found.list(),
        };
        let evidence = (!report.violations.is_empty()).then(|| self.cluster.keep().to_owned());
        Outcome { report, evidence }
    }
}
