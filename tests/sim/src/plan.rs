//! Everything that is decided before a run: the cluster, its bounds and its faults.
//!
//! A plan is data. So it can be shrunk, and kept in a file when its seed has come to mean something else.

use std::fmt;

use fastrand::Rng;
use node::scale::Scale;
use serde::{Deserialize, Serialize};
use wire::replication::command::{RULE_LEVEL, RULE_LEVEL_COMPARES, RULE_LEVEL_ENDS, RULE_LEVEL_SKIPS};

/// Time within which faults begin, after the cluster is formed.
const STORM_MS: u64 = 3000;

/// Time after which a link that is cut has ended.
const OUTLASTS_A_LINK_MS: u64 = node::limits::LINK_IDLE_TIMEOUT.as_millis() as u64 + 500;

/// Seeds in a row that have the same cluster. Forming one takes two fifths of a run, so they share that work.
pub(crate) const SEEDS_PER_CLUSTER: usize = 20;

/// Seeds among those of a cluster that have persistent faults. Such a run takes several times as long as the others.
const PERSISTENT_SEEDS: u64 = 2;

/// Devices with the client library, each with its account.
pub(crate) const DEVICES: [(&str, &str); 3] = [("ann-desk", "ann"), ("ann-hand", "ann"), ("bob-desk", "bob")];

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// Seed of all choices from the first fault on: times, orders, losses, and what people do.
    pub(crate) seed: u64,
    pub(crate) cluster: Cluster,
    pub(crate) faults: Vec<Fault>,
    /// Whether all servers are rolled back to one snapshot at the end ([`crate::rollback`]).
    #[serde(default)]
    pub(crate) rolls_back: bool,
    /// Faults under which the cluster must make progress. A plan with these has no others, which could stop a majority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) persistent: Option<Persistent>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) recovery: Option<Recovery>,
}

/// Wrong uses of `node recover`, with which a run may end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Recovery {
    BesideMajority,
    OnTwoSurvivors,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cluster {
    /// Seed of all choices until the cluster is formed and people have signed up.
    pub(crate) seed: u64,
    pub(crate) nodes: usize,
    /// Newest rules that the first servers know.
    pub(crate) rule_level: u16,
    pub(crate) scale: Scale,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub(crate) at_ms: u64,
    pub(crate) lasts_ms: u64,
    pub(crate) kind: Kind,
    pub(crate) victim: Victim,
}

/// Kinds of faults; docs/faults.md describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Kind {
    Kill,
    PowerCut,
    Blackout,
    Stop,
    Upgrade,
    Freeze,
    SlowDisk,
    FullDisk,
    FailingDisk,
    Isolation,
    Deafness,
    Muteness,
    Partition,
    BadLines,
    ClockAhead,
    ClockBehind,
    ClockStopped,
    DeviceMoves,
    DeviceVanishes,
    OldProfile,
    Join,
    Removal,
    WipedDisk,
    LostDatabases,
    OldDisk,
}

/// Faults that may come any number of times. Those that stand twice come more often.
const PASSING: &[Kind] = {
    use Kind::*;
    &[
        Kill,
        PowerCut,
        PowerCut,
        Blackout,
        Stop,
        Freeze,
        Freeze,
        SlowDisk,
        FullDisk,
        FailingDisk,
        Isolation,
        Isolation,
        Deafness,
        Muteness,
        Partition,
        BadLines,
        ClockAhead,
        ClockBehind,
        ClockStopped,
        DeviceMoves,
        DeviceVanishes,
    ]
};

/// Faults that cost a vote for good. A plan has one at most, because no cluster outlives the loss of its majority.
const LOSSES: &[Kind] = &[Kind::Removal, Kind::WipedDisk, Kind::LostDatabases, Kind::OldDisk];

/// Choice of the server that a fault strikes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Victim {
    Any,
    Leader,
    /// The server that was set up last. Only kept plans choose it, to follow a newcomer through several faults.
    Newest,
    /// The next server that comes to this point, a few turns of its threads later.
    Next(Moment),
}

/// Points in the work of a server at which a fault does most harm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Moment {
    Start,
    Append,
    Vote,
    Truncation,
    Purge,
    SnapshotSent,
    SnapshotReceived,
    /// The first of the two steps of a change of the voters.
    Joint,
    /// The second step, or a change of the learners.
    Members,
}

const MOMENTS: &[Moment] = {
    use Moment::*;
    &[Start, Append, Append, Vote, Truncation, Purge, SnapshotSent, SnapshotReceived, SnapshotReceived]
};

pub(crate) fn pick<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    all[rng.usize(..all.len())].clone()
}

impl Plan {
    pub(crate) fn draw(seed: u64, nodes: Option<usize>) -> Plan {
        let rng = &mut Rng::with_seed(!seed);
        let cluster = Cluster::draw(seed / SEEDS_PER_CLUSTER as u64, nodes);
        if seed % (SEEDS_PER_CLUSTER as u64) < PERSISTENT_SEEDS {
            // Under small bounds a slow disk could not keep up with what people write, and would chase snapshots for ever.
            let Scale { run_commands_max, batch_bytes_max, outcomes_kept, log_kept_entries, checkpoint_bytes, .. } =
                Scale::USUAL;
            let scale = Scale {
                run_commands_max,
                batch_bytes_max,
                outcomes_kept,
                log_kept_entries,
                checkpoint_bytes,
                ..cluster.scale
            };
            let persistent = Some(Persistent::draw(rng, cluster.nodes));
            return Plan {
                seed,
                cluster: Cluster { scale, ..cluster },
                faults: Vec::new(),
                rolls_back: false,
                recovery: None,
                persistent,
            };
        }
        // A run has few kinds, so that each of them comes often and meets itself (Groce et al., "Swarm testing", 2012).
        let menu: Vec<Kind> = (0..rng.usize(2..=6)).map(|_| pick(rng, PASSING)).collect();
        let mut kinds: Vec<Kind> = (0..rng.usize(3..=9)).map(|_| pick(rng, &menu)).collect();
        kinds.extend((rng.u8(..6) == 0).then_some(Kind::Join));
        // Older rules take the writes of an old profile for repetitions.
        kinds.extend((rng.u8(..10) == 0 && cluster.rule_level >= RULE_LEVEL_COMPARES).then_some(Kind::OldProfile));
        kinds.extend((cluster.nodes >= 3 && rng.u8(..3) == 0).then(|| pick(rng, LOSSES)));
        kinds.extend((cluster.nodes == 2 && rng.u8(..6) == 0).then_some(Kind::Removal));
        if cluster.rule_level < RULE_LEVEL {
            kinds.extend(vec![Kind::Upgrade; rng.usize(1..=cluster.nodes + 1)]);
        }
        let mut faults: Vec<Fault> = kinds.into_iter().map(|kind| Fault::draw(rng, kind)).collect();
        match rng.u8(..8) {
            0 | 1 => faults.extend(Fault::during_a_snapshot(rng)),
            2 => faults.extend(Fault::comeback(rng)),
            _ => {}
        }
        strike_a_change(&mut faults, rng);
        faults.sort_by_key(|fault| fault.at_ms);
        let recovery = (rng.u8(..10) == 0).then(|| pick(rng, &[Recovery::BesideMajority, Recovery::OnTwoSurvivors]));
        // Older rules cannot skip numbers.
        let rolls_back = rng.u8(..5) == 0 && cluster.rule_level >= RULE_LEVEL_SKIPS && recovery.is_none();
        Plan { seed, cluster, faults, rolls_back, recovery, persistent: None }
    }

    /// This plan under its own seed and the next ones.
    pub(crate) fn under_seeds(self, count: u64) -> impl Iterator<Item = Plan> {
        (0..count).map(move |step| Plan { seed: self.seed.wrapping_add(step), ..self.clone() })
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}, {:?}", self.seed, self.cluster)?;
        self.persistent.iter().try_for_each(|persistent| write!(f, "\n  {persistent:?}"))?;
        self.faults.iter().try_for_each(|Fault { at_ms, lasts_ms, kind, victim }| {
            write!(f, "\n  at {at_ms:4} ms for {lasts_ms:5} ms: {kind:?} of {victim:?}")
        })?;
        f.write_str(if self.rolls_back { "\n  at the end: Rollback of all servers" } else { "" })?;
        self.recovery.map_or(Ok(()), |recovery| write!(f, "\n  at the end: recovery {recovery:?}"))
    }
}

impl Cluster {
    fn draw(seed: u64, nodes: Option<usize>) -> Cluster {
        let rng = &mut Rng::with_seed(!seed).fork();
        let nodes = nodes.unwrap_or(pick(rng, &[1, 2, 3, 3, 3, 3, 3, 3, 4, 5]));
        let rule_level = if rng.u8(..8) == 0 { rng.u16(RULE_LEVEL_ENDS..RULE_LEVEL) } else { RULE_LEVEL };
        Cluster { seed, nodes, rule_level, scale: small_scale(rng) }
    }
}

impl Fault {
    /// An absence that outlasts the log, and a fault for the snapshot after it. By chance the two seldom meet.
    fn during_a_snapshot(rng: &mut Rng) -> [Fault; 2] {
        let at_ms = rng.u64(..STORM_MS / 3);
        let absence = Fault { at_ms, lasts_ms: STORM_MS / 2, kind: Kind::Kill, victim: Victim::Any };
        let kind = pick(rng, &[Kind::PowerCut, Kind::Kill, Kind::Isolation]);
        let victim = Victim::Next(pick(rng, &[Moment::SnapshotSent, Moment::SnapshotReceived]));
        // A shorter cut would only delay the snapshot.
        let lasts_ms = if kind == Kind::Isolation { OUTLASTS_A_LINK_MS } else { rng.u64(..STORM_MS / 2) };
        [absence, Fault { at_ms: at_ms + absence.lasts_ms, lasts_ms, kind, victim }]
    }

    /// A leader is cut off for longer than the log is kept. Then its successors fail, so that it may lead again.
    fn comeback(rng: &mut Rng) -> [Fault; 3] {
        let cut =
            Fault { at_ms: rng.u64(..STORM_MS / 6), lasts_ms: STORM_MS, kind: Kind::Isolation, victim: Victim::Leader };
        let kill =
            |after_ms| Fault { at_ms: cut.at_ms + cut.lasts_ms + after_ms, lasts_ms: 100, kind: Kind::Kill, ..cut };
        [cut, kill(1000), Fault { kind: Kind::Isolation, lasts_ms: 800, ..kill(1500) }]
    }

    fn draw(rng: &mut Rng, kind: Kind) -> Fault {
        // One in twenty may outlast the ten seconds for which a write is held.
        let longest_ms = if rng.u8(..20) == 0 { 14_000 } else { pick(rng, &[100, 1000, 2500, 4000]) };
        let next = Victim::Next(pick(rng, MOMENTS));
        let victim = pick(rng, &[Victim::Any, Victim::Leader, next]);
        Fault { at_ms: rng.u64(..STORM_MS), lasts_ms: rng.u64(..longest_ms), kind, victim }
    }
}

/// Faults that last until the liveness checks have passed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Persistent {
    /// Servers on which every fsync takes `fsync_ms`.
    pub(crate) slow_disk: Option<Target>,
    pub(crate) fsync_ms: u64,
    /// One-way delay of all links between servers.
    pub(crate) link_delay_ms: u64,
    /// Server whose disk is nearly full.
    pub(crate) low_disk: Option<Target>,
    pub(crate) is_follower_down: bool,
    /// Crash that forces an election. Without one the leader must not change, unless its disk is nearly full.
    pub(crate) crash: Option<Crash>,
    /// Time in which every running server must acknowledge a write, counted from the crash if there is one.
    pub(crate) write_within_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Target {
    Leader,
    Follower,
    All,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Crash {
    /// SIGKILL, which the others notice at once. The leader stays down.
    KillLeader,
    /// Only the election timeout reveals this one. The leader stays down.
    CutLeaderPower,
    /// All servers are killed and start again.
    ColdStart,
}

impl Persistent {
    /// Draws faults that leave a majority of `nodes` servers running.
    fn draw(rng: &mut Rng, nodes: usize) -> Persistent {
        let mut faults = Persistent::default();
        let mut spare = (nodes - 1) / 2;
        let crash = pick(rng, &[None, Some(Crash::KillLeader), Some(Crash::CutLeaderPower), Some(Crash::ColdStart)]);
        match crash {
            Some(Crash::KillLeader | Crash::CutLeaderPower) if spare == 0 => {}
            Some(Crash::KillLeader | Crash::CutLeaderPower) => (faults.crash, spare) = (crash, spare - 1),
            None | Some(Crash::ColdStart) => faults.crash = crash,
        }
        faults.is_follower_down = spare > 0 && rng.u8(..3) == 0;
        if nodes >= 3 && rng.u8(..3) == 0 {
            faults.low_disk = Some(pick(rng, &[Target::Leader, Target::Follower, Target::Follower]));
        } else if rng.u8(..5) != 0 {
            faults.slow_disk = Some(pick(rng, &[Target::Leader, Target::Follower, Target::All]));
            faults.fsync_ms = pick(rng, &[100, 250, 250, 500, 1000]);
        }
        faults.link_delay_ms = pick(rng, &[0, 0, 0, 30, 150]);
        // A start takes some twenty fsyncs. The kept plans check the tighter bounds of a failover.
        let fsyncs = if faults.crash == Some(Crash::ColdStart) { 60 } else { 25 };
        faults.write_within_ms = 8000 + fsyncs * faults.fsync_ms + 40 * faults.link_delay_ms;
        faults
    }
}

/// Moves some faults into a change of the voters. That takes milliseconds, so chance seldom strikes it.
fn strike_a_change(faults: &mut [Fault], rng: &mut Rng) {
    let is_change = |fault: &Fault| matches!(fault.kind, Kind::Join | Kind::Removal);
    let Some(change) = faults.iter().copied().rfind(is_change) else { return };
    for fault in faults {
        if !is_change(fault) && rng.u8(..4) == 0 {
            (fault.at_ms, fault.victim) = (change.at_ms, Victim::Next(pick(rng, &[Moment::Joint, Moment::Members])));
        }
    }
}

/// Bounds under which an absence of a second or two outlasts the log.
fn small_scale(rng: &mut Rng) -> Scale {
    let run_commands_max = pick(rng, &[1, 2, 4, 16]);
    Scale {
        snapshot_entries: rng.u64(4..16),
        log_kept_entries: rng.u64(1..12),
        purged_entries_min: rng.u64(1..4),
        log_cache_bytes: pick(rng, &[0, 500, 1 << 20]),
        apply_bytes_max: pick(rng, &[100, 1 << 20]),
        checkpoint_bytes: pick(rng, &[64 << 10, 256 << 10]),
        run_commands_max,
        batch_bytes_max: pick(rng, &[64, 1 << 20]),
        outcomes_kept: run_commands_max * rng.usize(1..3),
        silence_ms_max: pick(rng, &[2000, 5000, Scale::USUAL.silence_ms_max]),
        password_cost: (8, 1, 1),
    }
}
