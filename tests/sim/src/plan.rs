//! The plan of a run: the cluster, its tunables and its faults.
//!
//! A plan is data, so it can be shrunk, and saved to a file that stays valid when code changes alter what its seed
//! does.

use std::fmt;

use fastrand::Rng;
use node_base::tunables::{INSECURE_COST, Tunables};
use serde::{Deserialize, Serialize};

use crate::coverage::State;

/// Faults start within this time after the cluster has formed.
const FAULT_WINDOW_MS: u64 = 3000;

/// Time after which a partitioned link has timed out.
const PAST_LINK_TIMEOUT_MS: u64 = node_base::limits::LINK_IDLE_TIMEOUT.as_millis() as u64 + 500;

/// Number of consecutive seeds that share one cluster, because forming it takes two fifths of a run.
pub(crate) const SEEDS_PER_CLUSTER: usize = 20;

/// Number of seeds per cluster that have persistent faults. Such a run takes several times as long as the others.
const PERSISTENT_SEEDS: u64 = 2;

/// Devices with the client library, each with its account.
pub(crate) const DEVICES: [(&str, &str); 3] = [("ann-desk", "ann"), ("ann-hand", "ann"), ("bob-desk", "bob")];

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// Seed for everything from the first fault on: timing, scheduling, packet loss and the workload.
    pub(crate) seed: u64,
    /// States that one run must all reach for a regression plan to test its bug; see [`crate::coverage`].
    #[serde(default)]
    pub(crate) reaches: Vec<State>,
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
    /// Whether all clocks jump past the retention period at the end, and how that ends ([`crate::clock_jumps`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) final_jump: Option<JumpEnd>,
}

/// The ways in which a jump of all clocks ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum JumpEnd {
    ClocksReturn,
    Confirmation,
}

/// Misuses of `node recover` that a run may end with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Recovery {
    BesideMajority,
    OnTwoSurvivors,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cluster {
    /// Seed for everything until the cluster has formed and the users have signed up.
    pub(crate) seed: u64,
    pub(crate) nodes: usize,
    /// Whether the servers run the previous release until a [`Kind::Upgrade`].
    #[serde(default)]
    pub(crate) is_old: bool,
    pub(crate) scale: Tunables,
    /// Whether the workload includes rooms ([`crate::users::rooms`]).
    #[serde(default)]
    pub(crate) rooms: bool,
    /// Whether the workload includes administration ([`crate::users::admin`]). It needs `rooms`.
    #[serde(default)]
    pub(crate) admin: bool,
    /// Whether the workload includes alarms ([`crate::users::rooms::alarms`]). It needs `rooms`.
    #[serde(default)]
    pub(crate) alarms: bool,
    /// Whether the rate limit on writes is so low that devices reach it, and their alarms must overtake other writes.
    #[serde(default)]
    pub(crate) limits_writes: bool,
    /// Whether the workload sends attachments.
    #[serde(default)]
    pub(crate) files: bool,
    /// Whether the servers have a cluster secret in place of join codes ([`crate::declarative`]).
    #[serde(default)]
    pub(crate) declarative: bool,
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
    /// All servers are upgraded in turn, beginning with the victim. The fault's duration passes after each.
    Upgrade,
    Freeze,
    SlowDisk,
    FullDisk,
    FailingDisk,
    Isolation,
    InboundPartition,
    OutboundPartition,
    Partition,
    LossyLinks,
    ClockAhead,
    ClockBehind,
    ClockStopped,
    /// The clocks of all servers jump together.
    AllClocksJump,
    DeviceMoves,
    DeviceVanishes,
    OldProfile,
    Join,
    Removal,
    WipedDisk,
    LostDatabases,
    OldDisk,
    /// A bit flips in the copy of an attached file.
    BitRot,
}

/// Transient faults, which may occur any number of times. Those listed twice are more likely.
const TRANSIENT: &[Kind] = {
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
        InboundPartition,
        OutboundPartition,
        Partition,
        LossyLinks,
        ClockAhead,
        ClockBehind,
        ClockStopped,
        DeviceMoves,
        DeviceVanishes,
    ]
};

/// Faults that permanently lose a voter. A plan has at most one, because no cluster survives the loss of its majority.
const PERMANENT: &[Kind] = &[Kind::Removal, Kind::WipedDisk, Kind::LostDatabases, Kind::OldDisk];

/// Selects the server that a fault targets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Victim {
    Any,
    Leader,
    /// The most recently added server. Only regression plans use it, to hit a joining node with several faults.
    Newest,
    /// The next server to reach this point, a few time slices later.
    Next(Moment),
}

/// Points in a server's execution at which a fault is most likely to expose a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Moment {
    Start,
    Append,
    Vote,
    Truncation,
    Purge,
    SnapshotSent,
    SnapshotReceived,
    /// An entry that changes the voters. Adding or removing one takes one entry, and replacing one may take two.
    Voters,
    /// An entry that changes only the learners.
    Learners,
    /// A node reports that it has an attached file.
    FileHeld,
    /// A node has welcomed a device, whose login follows. Only regression plans use it.
    Login,
    /// The cluster has confirmed the removal of a node, which is about to stop. Only regression plans use it.
    Removed,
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
            // With small tunables a slow disk could not keep up with the workload, and would install snapshots forever.
            let Tunables { run_commands_max, outcomes_kept, log_kept_entries, checkpoint_bytes, .. } =
                Tunables::DEFAULT;
            let scale =
                Tunables { run_commands_max, outcomes_kept, log_kept_entries, checkpoint_bytes, ..cluster.scale };
            let persistent = Some(Persistent::draw(rng, cluster.nodes));
            return Plan {
                seed,
                reaches: Vec::new(),
                cluster: Cluster { scale, limits_writes: false, ..cluster },
                faults: Vec::new(),
                rolls_back: false,
                recovery: None,
                final_jump: None,
                persistent,
            };
        }
        // Each run uses few kinds, so that each occurs often and overlaps itself (Groce et al., "Swarm testing", 2012).
        let menu: Vec<Kind> = (0..rng.usize(2..=6)).map(|_| pick(rng, TRANSIENT)).collect();
        let mut kinds: Vec<Kind> = (0..rng.usize(3..=9)).map(|_| pick(rng, &menu)).collect();
        kinds.extend((rng.u8(..6) == 0).then_some(Kind::Join));
        kinds.extend((rng.u8(..10) == 0).then_some(Kind::OldProfile));
        kinds.extend((cluster.nodes >= 3 && rng.u8(..3) == 0).then(|| pick(rng, PERMANENT)));
        kinds.extend((cluster.nodes == 2 && rng.u8(..6) == 0).then_some(Kind::Removal));
        let mut faults: Vec<Fault> = kinds.into_iter().map(|kind| Fault::draw(rng, kind)).collect();
        if cluster.is_old {
            faults.push(Fault::upgrade(rng));
        }
        match rng.u8(..8) {
            0 | 1 => faults.extend(Fault::during_a_snapshot(rng)),
            2 => faults.extend(Fault::returning_leader(rng)),
            _ => {}
        }
        if cluster.files {
            faults.extend((0..rng.usize(..3)).map(|_| Fault::draw(rng, Kind::BitRot)));
            let crash = pick(rng, &[Kind::Kill, Kind::PowerCut, Kind::Blackout]);
            faults.push(Fault { victim: Victim::Next(Moment::FileHeld), ..Fault::draw(rng, crash) });
        }
        // Only the clusters with administration have retention periods. Their seeds take turns, so that any 100 seeds
        // include both ends of a final jump. That stage needs a date that no earlier confirmation has moved.
        let final_jump = match seed % 8 {
            0 if cluster.scans_devices() => Some(JumpEnd::ClocksReturn),
            3 if cluster.scans_devices() => Some(JumpEnd::Confirmation),
            _ => None,
        };
        if final_jump.is_none() && rng.u8(..10) < if cluster.admin { 5 } else { 1 } {
            faults.extend((0..rng.usize(1..3)).map(|_| Fault::jump_of_all_clocks(rng)));
        }
        target_membership_change(&mut faults, rng);
        faults.sort_by_key(|fault| fault.at_ms);
        let recovery = (rng.u8(..10) == 0 && final_jump.is_none())
            .then(|| pick(rng, &[Recovery::BesideMajority, Recovery::OnTwoSurvivors]));
        let rolls_back = rng.u8(..5) == 0 && recovery.is_none();
        Plan { seed, reaches: Vec::new(), cluster, faults, rolls_back, recovery, final_jump, persistent: None }
    }

    /// This plan with `count` consecutive seeds, starting at its own.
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
        self.final_jump.iter().try_for_each(|end| write!(f, "\n  at the end: a jump of all clocks, then {end:?}"))?;
        self.recovery.map_or(Ok(()), |recovery| write!(f, "\n  at the end: recovery {recovery:?}"))
    }
}

impl Cluster {
    /// Whether the servers have a web CA. Few do, because each certificate costs signatures.
    pub(crate) fn has_web_ca(self) -> bool {
        self.seed % 8 == 1
    }

    /// Whether the nodes look for idle devices within a run.
    pub(crate) fn scans_devices(self) -> bool {
        self.scale.device_scan_interval_ms < Tunables::DEFAULT.device_scan_interval_ms
    }

    fn draw(seed: u64, nodes: Option<usize>) -> Cluster {
        let rng = &mut Rng::with_seed(!seed).fork();
        let nodes = nodes.unwrap_or(pick(rng, &[1, 2, 3, 3, 3, 3, 3, 3, 4, 5]));
        // Any 100 seeds must include every write, so every fourth cluster has administration from its start.
        let admin = seed.is_multiple_of(4);
        // Any 100 seeds include an upgrade, and any 400 include it with every kind of workload.
        let is_old = seed % 5 == 2;
        // Races need a dense workload, so half of the clusters have all of it. Alternating puts some into any 100 seeds.
        let rooms = seed.is_multiple_of(2);
        // In the other half, a run has time for files. The scrub then reads all of them every second or two.
        let (files, scale) = (!rooms, small_tunables(rng, admin));
        let scale = if files { Tunables { scrub_interval_ms: 1500, scrub_slices: 1, ..scale } } else { scale };
        let scale = if admin { Tunables { device_scan_interval_ms: 1000, ..scale } } else { scale };
        let limits_writes = rooms && !admin;
        // A client that overtakes its writes must learn the outcome of each, as it does from a real node.
        let scale =
            if limits_writes { Tunables { outcomes_kept: Tunables::DEFAULT.outcomes_kept, ..scale } } else { scale };
        Cluster {
            seed,
            nodes,
            is_old,
            scale,
            rooms,
            admin,
            alarms: rooms,
            limits_writes,
            files,
            declarative: nodes > 1 && seed.is_multiple_of(3),
        }
    }
}

impl Fault {
    /// An outage that outlasts the log, then a fault during the resulting snapshot. This rarely happens by chance.
    fn during_a_snapshot(rng: &mut Rng) -> [Fault; 2] {
        let at_ms = rng.u64(..FAULT_WINDOW_MS / 3);
        let absence = Fault { at_ms, lasts_ms: FAULT_WINDOW_MS / 2, kind: Kind::Kill, victim: Victim::Any };
        let kind = pick(rng, &[Kind::PowerCut, Kind::Kill, Kind::Isolation]);
        let victim = Victim::Next(pick(rng, &[Moment::SnapshotSent, Moment::SnapshotReceived]));
        // A shorter partition would only delay the snapshot.
        let lasts_ms = if kind == Kind::Isolation { PAST_LINK_TIMEOUT_MS } else { rng.u64(..FAULT_WINDOW_MS / 2) };
        [absence, Fault { at_ms: at_ms + absence.lasts_ms, lasts_ms, kind, victim }]
    }

    /// Isolates a leader for longer than the log is retained, then fails its successors so that it may be re-elected.
    fn returning_leader(rng: &mut Rng) -> [Fault; 3] {
        let cut = Fault {
            at_ms: rng.u64(..FAULT_WINDOW_MS / 6),
            lasts_ms: FAULT_WINDOW_MS,
            kind: Kind::Isolation,
            victim: Victim::Leader,
        };
        let kill =
            |after_ms| Fault { at_ms: cut.at_ms + cut.lasts_ms + after_ms, lasts_ms: 100, kind: Kind::Kill, ..cut };
        [cut, kill(1000), Fault { kind: Kind::Isolation, lasts_ms: 800, ..kill(1500) }]
    }

    /// An upgrade that begins early, so that the other faults meet servers of both releases.
    fn upgrade(rng: &mut Rng) -> Fault {
        let victim = pick(rng, &[Victim::Any, Victim::Leader]);
        Fault {
            at_ms: rng.u64(..FAULT_WINDOW_MS / 3),
            lasts_ms: rng.u64(..FAULT_WINDOW_MS),
            kind: Kind::Upgrade,
            victim,
        }
    }

    /// A jump that lasts for at least a second, in which the nodes notice it and scan for expired messages. It waits for no
    /// moment, which might never come.
    fn jump_of_all_clocks(rng: &mut Rng) -> Fault {
        Fault { lasts_ms: rng.u64(1000..5000), victim: Victim::Any, ..Fault::draw(rng, Kind::AllClocksJump) }
    }

    fn draw(rng: &mut Rng, kind: Kind) -> Fault {
        // One in twenty may outlast the ten seconds for which a write is held.
        let longest_ms = if rng.u8(..20) == 0 { 14_000 } else { pick(rng, &[100, 1000, 2500, 4000]) };
        let next = Victim::Next(pick(rng, MOMENTS));
        let victim = pick(rng, &[Victim::Any, Victim::Leader, next]);
        Fault { at_ms: rng.u64(..FAULT_WINDOW_MS), lasts_ms: rng.u64(..longest_ms), kind, victim }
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
        // A start takes about twenty fsyncs. The regression plans check the tighter bounds of a failover.
        let fsyncs = if faults.crash == Some(Crash::ColdStart) { 60 } else { 25 };
        faults.write_within_ms = 8000 + fsyncs * faults.fsync_ms + 40 * faults.link_delay_ms;
        faults
    }
}

/// Moves some faults into a membership change, which takes milliseconds and is rarely hit by chance.
fn target_membership_change(faults: &mut [Fault], rng: &mut Rng) {
    let is_change = |fault: &Fault| matches!(fault.kind, Kind::Join | Kind::Removal);
    let Some(change) = faults.iter().copied().rfind(is_change) else { return };
    for fault in faults {
        if !is_change(fault) && rng.u8(..4) == 0 {
            let moment = pick(rng, &[Moment::Voters, Moment::Voters, Moment::Learners]);
            (fault.at_ms, fault.victim) = (change.at_ms, Victim::Next(moment));
        }
    }
}

/// Tunables so small that an outage of a second or two outlasts the log.
fn small_tunables(rng: &mut Rng, has_admin: bool) -> Tunables {
    let run_commands_max = pick(rng, &[1, 2, 4, 16]);
    Tunables {
        snapshot_entries: rng.u64(4..16),
        log_kept_entries: rng.u64(1..12),
        purged_entries_min: rng.u64(1..4),
        log_cache_bytes: pick(rng, &[0, 500, 1 << 20]),
        apply_bytes_max: pick(rng, &[100, 1 << 20]),
        checkpoint_bytes: pick(rng, &[64 << 10, 256 << 10]),
        run_commands_max,
        outcomes_kept: run_commands_max * rng.usize(1..3),
        silence_ms_max: pick(rng, &[2000, 5000, Tunables::DEFAULT.silence_ms_max]),
        password_cost: INSECURE_COST,
        search_batch: run_commands_max as u64,
        push_delay_ms: 150,
        maintenance_poll_ms: if has_admin { 500 } else { Tunables::DEFAULT.maintenance_poll_ms },
        ..Tunables::DEFAULT
    }
}
