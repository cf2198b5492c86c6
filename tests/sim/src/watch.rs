//! Trace hooks for all nodes. Passes their steps to the invariant checks, and triggers faults at chosen moments.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::mpsc::{Sender, channel};
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context as _, Result};
use chat_state::state::Change;
use node_base::limits::ELECTION_TIMEOUT;
use node_base::trace_hooks::Step;
use sim_os::Machine;
use wire::replication::command::Command;
use wire::replication::decode;
use wire::replication::entry::{Entry, Payload};
use wire::replication::op::OPS;

use crate::checks::admin::Administration;
use crate::checks::alarms;
use crate::checks::clocks::Clocks;
use crate::checks::consensus::Consensus;
use crate::checks::files::{FileChange, Files};
use crate::checks::messages::Messages;
use crate::checks::push::Pushes;
use crate::checks::rooms::Rooms;
use crate::checks::rows::{Commands, Row, audits, groups};
use crate::coverage::Observed;
use crate::plan::Moment;
use crate::run_outcome::{count, fail, lock, reach, require};
use crate::time::true_ms;
use crate::{copies, upgrade};

#[derive(Default)]
struct Watch {
    consensus: Consensus,
    /// Id of the node on each machine.
    nodes: BTreeMap<Machine, u64>,
    /// Rows that each machine has changed for the entry that it is applying.
    rows: BTreeMap<Machine, Vec<Row>>,
    /// The same for files.
    file_changes: BTreeMap<Machine, Vec<FileChange>>,
    /// Copies that the simulator has damaged, which their nodes cannot know at once.
    rotten: BTreeSet<(Machine, u64)>,
    /// Whether the cluster is about to lose entries on purpose.
    files_have_ended: bool,
    triggers: Vec<Trigger>,
    /// Sets of voters of the membership entry that was last logged at each index.
    voters: BTreeMap<u64, Vec<Vec<u64>>>,
    /// Machines whose node has fenced itself because its data directory was rolled back.
    stale: BTreeSet<Machine>,
    has_ended: bool,
    has_bootstrapped: bool,
    pushes: Pushes,
    /// What the running node of each machine is in the middle of.
    activities: BTreeMap<Machine, Activity>,
}

/// Progress of one node's slow operations, from which some of the [`Observed`] states follow.
#[derive(Default)]
struct Activity {
    /// Arrival time of the last datagram that the previous process on this machine left in flight.
    old_datagrams_until: Option<Duration>,
    /// Time of the oldest write to the log that is not fsynced yet.
    unsynced_since: Option<Duration>,
    /// Time at which the node wrote a vote that is not fsynced yet.
    voting_since: Option<Duration>,
    /// Time that the node's last vote took to reach the disk.
    vote_took: Duration,
}

impl Activity {
    fn step(&mut self, step: Step<'_>) {
        match step {
            Step::Began(_) if self.old_datagrams_until > Some(sim_os::now()) => {
                reach(Observed::RestartOvertakesDatagrams)
            }
            Step::Logged(_) => _ = self.unsynced_since.get_or_insert_with(sim_os::now),
            Step::VoteLogged(_) => _ = self.voting_since.get_or_insert_with(sim_os::now),
            _ => {}
        }
    }

    fn fsynced(&mut self, is_leader: bool) {
        let now = sim_os::now();
        if let Some(since) = self.voting_since.take() {
            self.vote_took = now - since;
        }
        if self.unsynced_since.take().is_some_and(|since| now - since > ELECTION_TIMEOUT) && is_leader {
            reach(Observed::LeaderFsyncOutlastsElectionTimeout);
        }
    }
}

struct Trigger {
    moment: Moment,
    caught: Sender<Machine>,
}

static WATCH: LazyLock<Mutex<Watch>> = LazyLock::new(Mutex::default);
static ROOMS: LazyLock<Mutex<Rooms>> = LazyLock::new(Mutex::default);
static ADMINISTRATION: LazyLock<Mutex<Administration>> = LazyLock::new(Mutex::default);
static CLOCKS: LazyLock<Mutex<Clocks>> = LazyLock::new(Mutex::default);
static FILES: LazyLock<Mutex<Files>> = LazyLock::new(Mutex::default);
static MESSAGES: LazyLock<Mutex<Messages>> = LazyLock::new(Mutex::default);

/// Names under which the commands that remove messages are counted, as if they were ops.
pub(crate) const REMOVALS: [&str; 2] = ["expire", "erase_messages"];

/// The record of sent messages.
pub(crate) fn messages() -> MutexGuard<'static, Messages> {
    lock(&MESSAGES)
}

/// Accounts, links and reports as of the newest entry that any node has applied.
pub(crate) fn administration() -> MutexGuard<'static, Administration> {
    lock(&ADMINISTRATION)
}

/// The rooms as of the newest entry that any node has applied.
pub(crate) fn rooms() -> MutexGuard<'static, Rooms> {
    lock(&ROOMS)
}

/// The attached files as of the newest entry that any node has applied.
pub(crate) fn files() -> MutexGuard<'static, Files> {
    lock(&FILES)
}

/// The record of wrong clocks.
pub(crate) fn clocks() -> MutexGuard<'static, Clocks> {
    lock(&CLOCKS)
}

/// Records that a node is about to start on this machine.
pub(crate) fn note_start(machine: Machine) {
    let activity = Activity { old_datagrams_until: machine.last_datagram_arrival(), ..Activity::default() };
    lock(&WATCH).activities.insert(machine, activity);
}

/// Records that a copy was damaged.
pub(crate) fn note_rot(machine: Machine, id: u64) {
    lock(&WATCH).rotten.insert((machine, id));
}

pub(crate) fn changed(change: &Change<'_>) {
    let mut watch = lock(&WATCH);
    watch.pushes.record(change);
    watch.rows.entry(Machine::current()).or_default().extend(Row::of(change));
    watch.file_changes.entry(Machine::current()).or_default().extend(FileChange::of(change));
}

pub(crate) fn step(step: Step<'_>) {
    // A joining node reports edge cases before it has a node id.
    if let Step::Reached(case) = step {
        return reach(case);
    }
    let (mut watch, machine) = (lock(&WATCH), Machine::current());
    if let Step::Bootstrapped = step {
        if std::mem::replace(&mut watch.has_bootstrapped, true) {
            fail("there is only one cluster: this server has created another");
        }
        return;
    }
    if watch.has_ended {
        return;
    }
    if watch.stale.contains(&machine) && matches!(step, Step::Began(_)) {
        fail("a server remembers that its directory is an old copy: this one takes part again");
    }
    if let Step::Began(node) = step
        && watch.nodes.insert(machine, node).is_some_and(|before| before != node)
    {
        fail("a server starts from its own directory: this one has rejoined, and nobody has touched its files");
    }
    if !watch.files_have_ended {
        require(watch.check_files(machine, step));
    }
    if matches!(step, Step::Began(_) | Step::Applied(..)) {
        let rows = watch.rows.remove(&machine).unwrap_or_default();
        if let Step::Applied(id, _) = step
            && id.index == watch.consensus.commits() as u64
        {
            require(check_rows(&rows, &Commands::of(watch.consensus.entry(id), true_ms())));
        }
    }
    let node = watch.nodes[&machine];
    if matches!(step, Step::Installed(..)) && watch.consensus.has_unapplied_entries(node) {
        reach(Observed::SnapshotOvertakesUnappliedEntries);
    }
    require(watch.consensus.step(node, step));
    watch.activities.entry(machine).or_default().step(step);
    let moment = match step {
        Step::Began(_) => Moment::Start,
        Step::Logged(entry) => match decode(entry).map(|entry: Entry<'_>| (entry.log_id.index, entry.payload)) {
            Ok((index, Payload::Membership(members))) => {
                let before = watch.voters.range(..index).next_back();
                let moment = if before.is_some_and(|(_, voters)| *voters == members.configs) {
                    Moment::Learners
                } else {
                    Moment::Voters
                };
                watch.voters.insert(index, members.configs);
                moment
            }
            Ok((index, Payload::Blank)) => {
                // A new leader may have replaced a membership entry.
                watch.voters.remove(&index);
                Moment::Append
            }
            Ok((_, Payload::Batch(_))) => {
                count_writes(&Commands::of(entry, true_ms()));
                Moment::Append
            }
            _ => Moment::Append,
        },
        Step::VoteLogged(_) => Moment::Vote,
        Step::Truncated => Moment::Truncation,
        Step::Purged => Moment::Purge,
        Step::SnapshotSent => Moment::SnapshotSent,
        Step::SnapshotReceived => Moment::SnapshotReceived,
        Step::Installed(..) => return count("snapshots installed", 1),
        Step::FileHeld(_) => Moment::FileHeld,
        Step::Linked(version) => return require(upgrade::check_link(version)),
        Step::PushBarrier => return watch.pushes.barrier(machine, &rooms()),
        Step::Pushed { device, user, message } => {
            return require(
                watch.pushes.check(machine, &rooms(), (device, user), message).context("a push reveals nothing"),
            );
        }
        Step::AlarmPushed { device, user, room, number } => {
            count("alarm pushes", 1);
            let message = (room, number);
            require(watch.pushes.check(machine, &rooms(), (device, user), message).context("a push reveals nothing"));
            let ringing = watch.pushes.check_ringing(machine, &rooms(), user, message);
            return require(ringing.context("no push starts after its answer or the end"));
        }
        Step::Voted(_)
        | Step::Led(_)
        | Step::Applied(..)
        | Step::FileRemoved(_)
        | Step::Bootstrapped
        | Step::Reached(_) => return,
    };
    count(&format!("step {moment:?}"), 1);
    watch.trigger(moment, machine);
}

/// Reports a moment that a client or the operator has noticed, and that has no trace hook.
pub(crate) fn trigger(moment: Moment, machine: Machine) {
    lock(&WATCH).trigger(moment, machine);
}

impl Watch {
    /// Wakes the first fault that waits for `moment`, with `machine` as its victim.
    fn trigger(&mut self, moment: Moment, machine: Machine) {
        let mut triggers = self.triggers.extract_if(.., |trigger| trigger.moment == moment);
        // A trigger that has timed out has no receiver.
        triggers.any(|trigger| trigger.caught.send(machine).is_ok());
    }

    fn check_files(&mut self, machine: Machine, step: Step<'_>) -> Result<()> {
        match step {
            Step::Began(_) => _ = self.file_changes.remove(&machine),
            Step::Applied(id, _) => {
                let changes = self.file_changes.remove(&machine).unwrap_or_default();
                if id.index == self.consensus.commits() as u64 {
                    if let Ok(Entry { payload: Payload::Membership(members), .. }) = decode(self.consensus.entry(id)) {
                        files().set_members(members);
                    }
                    changes.into_iter().try_for_each(|change| files().apply(change))?;
                }
            }
            Step::FileHeld(id) => files().held(self.nodes[&machine], id, |content| {
                let is_right = copies::has(machine, id, content) || self.rotten.contains(&(machine, id));
                is_right && copies::copy_of(machine, id).is_some_and(|path| machine.is_durable(&path))
            })?,
            Step::FileRemoved(id) => files().removed(id)?,
            _ => {}
        }
        Ok(())
    }
}

/// Passes the rows of an entry that is applied for the first time to the oracles.
fn check_rows(rows: &[Row], commands: &Commands<'_>) -> Result<()> {
    clocks().check(commands)?;
    let (mut administration, mut rooms) = (administration(), rooms());
    for group in groups(rows) {
        administration.apply(group, commands, &rooms)?;
        alarms::apply(&mut rooms, group, commands, &messages())?;
    }
    audits(rows).for_each(|audit| count(&format!("audited {:?}", audit.act), 1));
    count("messages expired, erased or deleted after a report", administration.removed.len());
    administration
        .removed
        .drain(..)
        .for_each(|(position, it)| messages().remove(position, &it.text, it.references.forwarded));
    Ok(())
}

/// Counts the writes of an entry that a node has logged, by the name of their op.
fn count_writes(commands: &Commands<'_>) {
    for command in &commands.all {
        let name = match command {
            Command::Write { op, .. } => OPS[usize::from(op.tag)].expect("nodes log known ops"),
            Command::Expire { .. } => REMOVALS[0],
            Command::EraseMessages { .. } => REMOVALS[1],
            _ => continue,
        };
        count(&write_counter(name), 1);
    }
}

/// Name of the counter for an op.
pub(crate) fn write_counter(op: &str) -> String {
    format!("write {op}")
}

pub(crate) fn fsynced(file: &Path) {
    let mut watch = lock(&WATCH);
    if let Some(&node) = watch.nodes.get(&Machine::current())
        && file.ends_with("log.db-wal")
    {
        watch.consensus.fsynced(node);
        let is_leader = watch.consensus.leader() == Some(node);
        watch.activities.entry(Machine::current()).or_default().fsynced(is_leader);
    }
}

/// Whether the node on `machine` leads, and a majority has fsynced an entry that this node has not.
pub(crate) fn is_leader_behind_majority(machine: Machine) -> bool {
    let watch = lock(&WATCH);
    let Some(&node) = watch.nodes.get(&machine) else { return false };
    watch.consensus.leader() == Some(node) && watch.consensus.is_behind_majority(node)
}

/// Whether the node on `machine` has logged a change of the voters that no node has applied yet.
pub(crate) fn is_changing_voters(machine: Machine) -> bool {
    let watch = lock(&WATCH);
    let Some(logged) = watch.nodes.get(&machine).and_then(|&node| watch.consensus.last_written(node)) else {
        return false;
    };
    let first_unapplied = watch.consensus.commits() as u64;
    let Some((_, applied)) = watch.voters.range(..first_unapplied).next_back() else { return false };
    watch.voters.range(first_unapplied..).any(|(&index, voters)| index <= logged && voters != applied)
}

/// Time that the last vote of the newest leader took to reach its disk.
pub(crate) fn vote_latency_of_leader() -> Option<Duration> {
    let machine = leader()?;
    lock(&WATCH).activities.get(&machine).map(|activity| activity.vote_took)
}

/// Waits until some node reaches `moment`, and returns its machine.
pub(crate) fn wait_for_moment(moment: Moment, timeout: Duration) -> Option<Machine> {
    let (caught, machine) = channel();
    lock(&WATCH).triggers.push(Trigger { moment, caught });
    machine.recv_timeout(timeout).ok()
}

/// Machine of the newest leader.
pub(crate) fn leader() -> Option<Machine> {
    let watch = lock(&WATCH);
    watch.nodes.iter().find(|(_, node)| Some(**node) == watch.consensus.leader()).map(|(machine, _)| *machine)
}

/// Allows a machine that has lost its data to rejoin with a new node id.
pub(crate) fn forget(machine: Machine) {
    let mut watch = lock(&WATCH);
    watch.nodes.remove(&machine);
    watch.stale.remove(&machine);
}

/// Expects that no node starts on this machine until [`forget`] is called.
pub(crate) fn expect_fenced(machine: Machine) {
    lock(&WATCH).stale.insert(machine);
}

/// Disables the consensus checks, which do not hold across a recovery.
pub(crate) fn end() {
    lock(&WATCH).has_ended = true;
}

/// What the checks know about the cluster's history at one instant.
pub(crate) struct Record {
    consensus: Consensus,
    pushes: Pushes,
    rooms: Rooms,
    administration: Administration,
}

/// Copies the record of all logs, votes and rows, for [`roll_back`].
pub(crate) fn record() -> Record {
    let watch = lock(&WATCH);
    Record {
        consensus: watch.consensus.clone(),
        pushes: watch.pushes.clone(),
        rooms: rooms().clone(),
        administration: administration().clone(),
    }
}

/// Replaces the record by a copy from the instant to which all disks were rolled back.
pub(crate) fn roll_back(record: Record) {
    let mut watch = lock(&WATCH);
    watch.files_have_ended = true;
    watch.consensus = record.consensus;
    watch.pushes = record.pushes;
    *rooms() = record.rooms;
    *administration() = record.administration;
}

/// Number of leaders so far.
pub(crate) fn elections() -> usize {
    lock(&WATCH).consensus.elections()
}

pub(crate) fn count_progress() {
    let watch = lock(&WATCH);
    count("commits", watch.consensus.commits());
    count("elections", watch.consensus.elections());
}
