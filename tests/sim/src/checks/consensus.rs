//! Raft safety invariants, checked at every step of every node.
//!
//! A node reports what it writes to its log. Only the simulated disk reports when that is fsynced.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use node_base::trace_hooks::Step;
use wire::replication::decode;
use wire::replication::entry::{Entry, LogId, Membership, Payload};
use wire::replication::rpc::Vote;

/// Term and node of a candidate or leader.
type LeaderId = (u64, u64);

#[derive(Debug, Default, Clone)]
pub(crate) struct Consensus {
    nodes: BTreeMap<u64, NodeLog>,
    entries: BTreeMap<LogId, Vec<u8>>,
    predecessors: BTreeMap<LogId, LogId>,
    /// Membership configurations, from the last applied one on. A leader uses the newest one in its log.
    memberships: BTreeMap<LogId, Membership>,
    /// For each leader id, the incarnation (start count) of the node that used it.
    leaders: BTreeMap<LeaderId, u32>,
    /// For each index, the entry that was applied and the hash of the state after it.
    applied: Vec<(LogId, [u8; 32])>,
    /// Applied entries that are on a majority only if one voter was added or removed, each with its holders and the last
    /// index that was logged then. A leader counts such a change before its log thread has written it. That is safe,
    /// because the old and new majorities overlap (Ongaro's dissertation, section 4.1).
    unproven: Vec<(LogId, BTreeSet<u64>, u64)>,
}

#[derive(Debug, Default, Clone)]
struct NodeLog {
    starts: u32,
    written: Writes,
    fsynced: Writes,
    /// The entry that was written last, unless the log has lost entries since.
    last_logged: Option<LogId>,
    last_applied: Option<u64>,
    /// Index of the entry that the running process wrote last, even if the log has lost that entry since.
    last_written: Option<u64>,
}

#[derive(Debug, Default, Clone)]
struct Writes {
    entries: BTreeSet<LogId>,
    vote: Option<LeaderId>,
}

impl Consensus {
    pub(crate) fn step(&mut self, node: u64, step: Step<'_>) -> Result<()> {
        let log = self.nodes.entry(node).or_default();
        match step {
            Step::Began(_) => {
                log.starts += 1;
                log.last_logged = None;
                log.last_applied = None;
                log.last_written = None;
            }
            Step::Truncated | Step::Purged => log.last_logged = None,
            Step::Logged(record) => return self.logged(node, record),
            Step::VoteLogged(bytes) => log.written.vote = Some(leader_id(decode(bytes)?)),
            Step::Voted(vote) => {
                ensure!(log.fsynced.vote >= Some(leader_id(vote)), "a vote is on disk before it leaves: {vote:x?}");
            }
            Step::Led(vote) => {
                let start = *self.leaders.entry(leader_id(vote)).or_insert(log.starts);
                ensure!((vote.node, start) == (node, log.starts), "one leader per leader id: {vote:x?}");
            }
            Step::Applied(id, hash) => {
                let last = log.last_applied.replace(id.index);
                ensure!(
                    last.is_none_or(|last| last + 1 == id.index),
                    "entries are applied in order: {} after {last:?}",
                    id.index
                );
                if id.index == self.applied.len() as u64 {
                    self.commit(id, hash)?;
                }
                return self.compare(id, hash);
            }
            Step::Installed(id, hash) => {
                log.last_applied = id.map(|id| id.index);
                return id.map_or(Ok(()), |id| self.compare(id, hash));
            }
            Step::SnapshotSent
            | Step::SnapshotReceived
            | Step::FileHeld(_)
            | Step::FileRemoved(_)
            | Step::Linked(_)
            | Step::PushBarrier
            | Step::Pushed { .. }
            | Step::AlarmPushed { .. }
            | Step::Reached(_)
            | Step::Bootstrapped => {}
        }
        Ok(())
    }

    /// Records an fsync of a node's log.
    pub(crate) fn fsynced(&mut self, node: u64) {
        let NodeLog { written, fsynced, .. } = self.nodes.entry(node).or_default();
        fsynced.entries.extend(std::mem::take(&mut written.entries));
        fsynced.vote = fsynced.vote.max(written.vote);
    }

    /// The node that has led under the highest leader id.
    pub(crate) fn leader(&self) -> Option<u64> {
        self.leaders.last_key_value().map(|((_, node), _)| *node)
    }

    /// Whether a majority has fsynced an entry of the leader `node` that `node` itself has not.
    pub(crate) fn is_behind_majority(&self, node: u64) -> bool {
        let Some(leader) = self.nodes.get(&node) else { return false };
        let Some(members) = self.memberships.values().next_back() else { return false };
        let durable_end = leader.fsynced.entries.last();
        let mut unsynced = self.entries.keys().filter(|&id| id.node == node && Some(id) > durable_end);
        unsynced.any(|&id| is_majority(&self.holders(id), &members.configs))
    }

    /// Index of the entry that the running process of `node` wrote last.
    pub(crate) fn last_written(&self, node: u64) -> Option<u64> {
        self.nodes.get(&node)?.last_written
    }

    /// Whether the running process of `node` has applied entries, and has logged a later one.
    pub(crate) fn has_unapplied_entries(&self, node: u64) -> bool {
        self.nodes.get(&node).is_some_and(|log| log.last_applied.is_some() && log.last_written > log.last_applied)
    }

    /// Nodes that have fsynced an entry.
    fn holders(&self, id: LogId) -> BTreeSet<u64> {
        self.nodes.iter().filter(|(_, log)| log.fsynced.entries.contains(&id)).map(|(&node, _)| node).collect()
    }

    /// The encoded entry with this id; empty if no node has logged it.
    pub(crate) fn entry(&self, id: LogId) -> &[u8] {
        self.entries.get(&id).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn commits(&self) -> usize {
        self.applied.len()
    }

    pub(crate) fn elections(&self) -> usize {
        self.leaders.len()
    }

    fn logged(&mut self, node: u64, record: &[u8]) -> Result<()> {
        let Entry { log_id: id, payload } = decode(record)?;
        if let Payload::Membership(members) = payload
            && !self.entries.contains_key(&id)
        {
            self.memberships.insert(id, members);
            self.unproven.retain(|(_, holders, _)| !is_majority(holders, &self.memberships[&id].configs));
        }
        ensure!(
            self.entries.entry(id).or_insert_with(|| record.to_vec()) == record,
            "logs match: two contents of {id:x?}"
        );
        let log = self.nodes.entry(node).or_default();
        // Any entries from this index on were truncated or lost in a power failure.
        for writes in [&mut log.written, &mut log.fsynced] {
            writes.entries.retain(|held| held.index < id.index);
        }
        log.written.entries.insert(id);
        log.last_written = Some(id.index);
        if let Some(before) = log.last_logged.replace(id) {
            let is_usual = before.index + 1 == id.index && *self.predecessors.entry(id).or_insert(before) == before;
            ensure!(is_usual, "logs match: {id:x?} follows {before:x?}");
        }
        Ok(())
    }

    /// Records an entry that is applied for the first time, after which its writes may be acknowledged.
    fn commit(&mut self, id: LogId, hash: [u8; 32]) -> Result<()> {
        if self.memberships.contains_key(&id) {
            self.memberships = self.memberships.split_off(&id);
        }
        let holders = self.holders(id);
        let mut unsafe_entry = self.unproven.iter().find(|(_, _, logged)| *logged < id.index).map(|(id, ..)| *id);
        if !self.memberships.values().any(|members| is_majority(&holders, &members.configs)) {
            let is_safe_after_change = |members: &Membership| {
                let voters = BTreeSet::from_iter(members.configs.concat());
                let mut changed =
                    members.nodes.iter().map(|member| Vec::from_iter(&voters ^ &BTreeSet::from([member.id])));
                changed.any(|voters| is_majority(&holders, &[voters]))
            };
            match self.entries.keys().next_back().filter(|_| self.memberships.values().any(is_safe_after_change)) {
                Some(logged) => self.unproven.push((id, holders, logged.index)),
                None => unsafe_entry = Some(id),
            }
        }
        ensure!(unsafe_entry.is_none(), "an acknowledged entry is on the disks of a majority: {unsafe_entry:x?}");
        // Once the joint configuration is committed, a leader uses the final one, even before it is written.
        if let Some(Membership { configs, .. }) = self.memberships.get_mut(&id) {
            configs.drain(..configs.len() - 1);
        }
        self.applied.push((id, hash));
        Ok(())
    }

    fn compare(&self, id: LogId, hash: [u8; 32]) -> Result<()> {
        let (first, first_hash) =
            self.applied.get(id.index as usize).context("entries are applied in order: one was left out")?;
        ensure!(*first == id, "all nodes apply the same entries: {id:x?} and {first:x?}");
        ensure!(*first_hash == hash, "equal index means equal state: at {}", id.index);
        Ok(())
    }
}

fn is_majority(holders: &BTreeSet<u64>, configs: &[Vec<u64>]) -> bool {
    configs.iter().all(|voters| voters.iter().filter(|voter| holders.contains(voter)).count() > voters.len() / 2)
}

fn leader_id(vote: Vote) -> LeaderId {
    (vote.term, vote.node)
}

#[cfg(test)]
mod tests {
    use wire::replication::encode;

    use super::*;

    const FIRST: LogId = LogId { term: 1, node: 1, index: 0 };

    /// Three voters and a learner that have written their first entry. `nodes` have fsynced it.
    fn fsynced_by(nodes: &[u64]) -> Consensus {
        let members = Membership { configs: vec![vec![1, 2, 3]], nodes: Vec::new() };
        let record = encode(&Entry { log_id: FIRST, payload: Payload::Membership(members) });
        let mut consensus = Consensus::default();
        (1..=4).for_each(|node| consensus.step(node, Step::Logged(&record)).unwrap());
        nodes.iter().for_each(|&node| consensus.fsynced(node));
        consensus
    }

    #[test]
    fn only_fsynced_entries_of_voters_count() {
        for (nodes, is_safe) in [(&[1][..], false), (&[1, 4], false), (&[1, 3], true)] {
            assert_eq!(fsynced_by(nodes).step(1, Step::Applied(FIRST, [0; 32])).is_ok(), is_safe, "{nodes:?}");
        }
    }

    #[test]
    fn detects_diverged_replicas() {
        let mut consensus = fsynced_by(&[1, 2]);
        consensus.step(1, Step::Applied(FIRST, [0; 32])).unwrap();
        consensus.step(2, Step::Applied(FIRST, [1; 32])).unwrap_err();
        consensus.step(3, Step::Applied(LogId { term: 2, ..FIRST }, [0; 32])).unwrap_err();
        consensus.step(5, Step::Logged(&encode(&Entry { log_id: FIRST, payload: Payload::Blank }))).unwrap_err();
    }

    #[test]
    fn detects_leading_the_same_term_after_a_restart() {
        let (mut consensus, vote) = (Consensus::default(), Vote { term: 1, node: 1, committed: true });
        consensus.step(1, Step::Led(vote)).unwrap();
        consensus.step(1, Step::Began(1)).unwrap();
        consensus.step(1, Step::Led(vote)).unwrap_err();
    }
}
