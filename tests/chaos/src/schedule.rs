//! The fault schedule: kinds, victims, times and durations, derived from the seed alone.
//!
//! Kinds are drawn from a shuffled deck, so each occurs once before any repeats and a campaign of any length gets a
//! fair share of all. The leader at the time of a fault is not known in advance, so each step carries its own seed for
//! choosing victims among the nodes of that moment.

use std::fmt;
use std::time::Duration;

use fastrand::Rng;

/// Nodes that fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Victims {
    /// The current leader.
    Leader,
    /// A random node other than the leader.
    Follower,
    /// As many random nodes as the cluster can do without, at the same instant. The leader may be among them.
    Minority,
    /// One node more than a minority. No write succeeds until they are back.
    Majority,
    /// All nodes at the same instant.
    All,
}

/// Ways in which a process fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessFault {
    /// `kill -9`, and a start after some time.
    Kill,
    /// A clean stop, and a start after some time.
    Stop,
    /// SIGINT, as from Ctrl-C, and a start after some time.
    Interrupt,
    /// SIGSTOP, and SIGCONT after some time.
    Freeze,
    /// SIGSTOP, then `kill -9`, and a start after some time.
    FreezeThenKill,
}

/// Kinds of network partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The victims and the other nodes do not reach each other.
    Off(Victims),
    /// The victims do not receive anything from other nodes.
    DropInbound(Victims),
    /// The other nodes do not receive anything from the victims.
    DropOutbound(Victims),
    /// The leader and one follower do not reach each other. All other nodes reach both.
    Pair,
}

impl Cut {
    /// Victims of this cut.
    pub fn victims(self) -> Victims {
        match self {
            Self::Off(victims) | Self::DropInbound(victims) | Self::DropOutbound(victims) => victims,
            Self::Pair => Victims::Leader,
        }
    }
}

/// Ways in which a node is away until the others have purged the part of the log that it lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Away {
    /// The process is killed and started again, and killed both while it installs a snapshot and soon afterwards.
    Dead,
    /// The process is frozen. Afterwards the node is made leader.
    Frozen,
    /// The node is cut off from the other nodes, but not from its clients. Afterwards it is made leader.
    Cut,
}

/// Kinds of faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Some nodes fail at the same instant, and come back some time later.
    Process(ProcessFault, Victims),
    /// The leader fails, and so does each new leader soon after its election, while the previous one returns.
    ConsecutiveLeaders(ProcessFault),
    /// A node is away until the others have purged the entries it lacks.
    Absence(Away, Victims),
    /// A node is lost for good. It is removed, and a blank one takes its place.
    Replacement,
    /// A node is replaced, and the blank one is killed several times while it joins.
    KilledJoining,
    /// A node comes back with an empty disk and its old name, twice in a row.
    LostTwice,
    /// A node comes back with an older copy of its directory.
    Restored,
    /// A copy of a node's directory is started beside the node.
    Cloned,
    /// Datagrams between nodes are lost. All processes and their clients continue.
    Network(Cut),
    /// The victims' machines are cut off in the kernel: from nodes and clients, for UDP and TCP. This needs namespaces.
    Unplug(Victims),
    /// Other programs use up all CPU time.
    Hogs,
}

impl Fault {
    /// Whether this fault starts only after recovery from the previous one, and ends before the next. Such a fault has
    /// several steps, and its own row in the report.
    pub fn is_exclusive(self) -> bool {
        self.is_long() || matches!(self, Self::Restored | Self::Cloned)
    }

    /// Whether this fault takes too long for a short campaign.
    fn is_long(self) -> bool {
        matches!(self, Self::Absence(..) | Self::LostTwice | Self::KilledJoining)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = |verb| match verb {
            ProcessFault::Kill => "kill",
            ProcessFault::Stop => "stop",
            ProcessFault::Interrupt => "interrupt",
            ProcessFault::Freeze => "freeze",
            ProcessFault::FreezeThenKill => "freeze, then kill",
        };
        let name = |victims| match victims {
            Victims::Leader => "the leader",
            Victims::Follower => "a follower",
            Victims::Minority => "a minority",
            Victims::Majority => "a majority",
            Victims::All => "all",
        };
        match *self {
            Self::Process(how, victims) => write!(f, "{} {}", verb(how), name(victims)),
            Self::Network(Cut::Off(victims)) => write!(f, "cut off {}", name(victims)),
            Self::Network(Cut::DropInbound(victims)) => write!(f, "drop traffic to {}", name(victims)),
            Self::Network(Cut::DropOutbound(victims)) => write!(f, "drop traffic from {}", name(victims)),
            Self::Network(Cut::Pair) => f.write_str("cut a follower from the leader"),
            Self::Unplug(victims) => write!(f, "unplug {}", name(victims)),
            Self::ConsecutiveLeaders(how) => write!(f, "{} leaders in a row", verb(how)),
            Self::Replacement => f.write_str("replace a node by a blank one"),
            Self::KilledJoining => f.write_str("replace a node, killed while joining"),
            Self::LostTwice => f.write_str("lose the disk of a node twice"),
            Self::Restored => f.write_str("put an older copy of a node back"),
            Self::Cloned => f.write_str("start a copy beside a node"),
            Self::Absence(Away::Dead, Victims::Leader) => f.write_str("long absence of the leader, killed again"),
            Self::Absence(Away::Dead, _) => f.write_str("long absence, killed catching up"),
            Self::Absence(Away::Frozen, victims) => write!(f, "long freeze of {}, then it leads", name(victims)),
            Self::Absence(Away::Cut, victims) => write!(f, "long cut of {}, then it leads", name(victims)),
            Self::Hogs => f.write_str("no processor to spare"),
        }
    }
}

/// A fault with its times and victims.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultStep {
    /// Kind of the fault.
    pub fault: Fault,
    /// Time without a fault before this one.
    pub delay: Duration,
    /// Time for which the victims are away.
    pub hold: Duration,
    /// Second duration of faults that have two: the time until a frozen node, or one that catches up, is killed.
    pub then: Duration,
    /// Whether the next step waits for recovery from this one. Otherwise it starts while nodes are still recovering.
    pub recover: bool,
    /// Whether all clients pause afterwards until all replicas are equal.
    pub settle: bool,
    /// Seed for the choice of the victims.
    pub choice: u64,
}

/// The endless sequence of steps that follows from one seed.
#[derive(Debug)]
pub struct Schedule {
    rng: Rng,
    long: bool,
    kinds: Vec<Fault>,
    deck: Vec<Fault>,
}

impl Schedule {
    /// A schedule for a cluster of `nodes`. `long` allows faults of up to a minute and a half. With `only`, the
    /// schedule has just the kinds whose names contain that text, long ones included.
    ///
    /// # Errors
    /// When no kind has that text in its name; the message lists all kinds.
    pub fn new(seed: u64, nodes: usize, long: bool, only: Option<&str>) -> Result<Self, String> {
        let all = kinds(nodes);
        let kinds: Vec<_> = match only {
            Some(text) => all.iter().copied().filter(|kind| kind.to_string().contains(text)).collect(),
            None => all.iter().copied().filter(|kind| long || !kind.is_long()).collect(),
        };
        if kinds.is_empty() {
            let names: Vec<_> = all.iter().map(Fault::to_string).collect();
            return Err(format!("no fault has that in its name; there are: {}", names.join("; ")));
        }
        Ok(Self { rng: Rng::with_seed(seed), long, kinds, deck: Vec::new() })
    }
}

/// All kinds of faults for a cluster of `nodes`.
fn kinds(nodes: usize) -> Vec<Fault> {
    use {Fault::*, ProcessFault::*, Victims::*};
    let mut kinds = vec![
        Process(Kill, Leader),
        Process(Kill, Follower),
        Process(Freeze, Leader),
        Process(Freeze, Follower),
        Process(FreezeThenKill, Leader),
        Process(FreezeThenKill, Follower),
        Process(Stop, Leader),
        Process(Stop, Follower),
        Process(Stop, All),
        Process(Interrupt, Leader),
        Process(Interrupt, Follower),
        Process(Interrupt, All),
        Process(Kill, Majority),
        Process(Kill, All),
        Process(Freeze, Majority),
        Process(Freeze, All),
        ConsecutiveLeaders(Kill),
        ConsecutiveLeaders(Freeze),
        Network(Cut::Off(Leader)),
        Network(Cut::Off(Follower)),
        Network(Cut::DropInbound(Leader)),
        Network(Cut::DropInbound(Follower)),
        Network(Cut::DropOutbound(Leader)),
        Network(Cut::DropOutbound(Follower)),
        Network(Cut::Pair),
        Network(Cut::Off(All)),
        Unplug(Leader),
        Unplug(Follower),
        Unplug(All),
        Replacement,
        KilledJoining,
        LostTwice,
        Restored,
        Cloned,
        Hogs,
    ];
    if nodes >= 5 {
        kinds.extend([Kill, Stop, Freeze, FreezeThenKill].map(|verb| Process(verb, Minority)));
        kinds.extend([Network(Cut::Off(Minority)), Unplug(Minority)]);
    }
    for away in [Away::Dead, Away::Frozen, Away::Cut] {
        kinds.extend([Leader, Follower].map(|victims| Absence(away, victims)));
    }
    kinds
}

impl Iterator for Schedule {
    type Item = FaultStep;

    fn next(&mut self) -> Option<FaultStep> {
        if self.deck.is_empty() {
            self.deck.clone_from(&self.kinds);
            self.rng.shuffle(&mut self.deck);
        }
        let fault = self.deck.pop()?;
        let (rng, times) = (&mut self.rng, if self.long { 1 } else { 4 });
        let hold_ms = match fault {
            // Half of these are near the election timeouts, where a wrong decision is likeliest, the others far longer.
            Fault::Process(ProcessFault::Freeze, _) | Fault::Network(_) | Fault::Unplug(_) if rng.bool() => {
                rng.u64(200..=900)
            }
            Fault::Process(ProcessFault::Freeze, _) | Fault::Network(_) | Fault::Unplug(_) => {
                rng.u64(900..=6000 / times)
            }
            Fault::ConsecutiveLeaders(_) => rng.u64(50..=600),
            Fault::Hogs => rng.u64(500..=4000 / times),
            // A third of the nodes start again at once, as under a supervisor, the others after a while.
            _ if rng.usize(..3) == 0 => 0,
            _ => rng.u64(50..=2500 / times),
        };
        Some(FaultStep {
            fault,
            delay: Duration::from_millis(rng.u64(50..=1500 / times)),
            hold: Duration::from_millis(hold_ms),
            then: Duration::from_millis(rng.u64(10..=1500 / times)),
            recover: rng.usize(..3) != 0 || fault.is_exclusive(),
            settle: rng.usize(..6) == 0,
            choice: rng.u64(..),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn steps(seed: u64, nodes: usize, long: bool) -> Vec<FaultStep> {
        Schedule::new(seed, nodes, long, None).unwrap().take(100).collect()
    }

    #[test]
    fn schedule_is_determined_by_the_seed() {
        assert_eq!(steps(1, 3, true), steps(1, 3, true));
        assert_ne!(steps(1, 3, true), steps(2, 3, true));
    }

    #[test]
    fn every_fault_kind_runs_before_any_repeats() {
        for (nodes, long) in [(3, false), (3, true), (5, true)] {
            let kinds = Schedule::new(0, nodes, long, None).unwrap().kinds;
            let names: BTreeSet<_> = kinds.iter().map(Fault::to_string).collect();
            assert_eq!(names.len(), kinds.len(), "reports tell kinds apart by their names");
            for deal in steps(3, nodes, long).chunks_exact(kinds.len()) {
                let dealt: BTreeSet<_> = deal.iter().map(|step| step.fault.to_string()).collect();
                assert_eq!(dealt, names);
            }
        }
    }

    #[test]
    fn short_campaigns_have_no_long_absences() {
        let absent = |step: &FaultStep| matches!(step.fault, Fault::Absence(..));
        assert!(!steps(5, 3, false).iter().any(absent));
        assert!(steps(5, 3, true).iter().any(absent));
    }
}
