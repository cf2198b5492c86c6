//! Rollback guard: when two members connect, each checks that the other still has what it acknowledged.
//!
//! A follower acknowledges an entry in its reply to an append, and a leader by announcing it as committed. A data
//! directory that was replaced by an older copy has lost such entries. So each hello carries the sender's incarnation,
//! the end of its log, and the acknowledged index that it has recorded for the receiver. A node that lacks entries, or
//! whose identity another process has used, fences itself ([`SelfFence`]) before it answers any request on that link.
//! `docs/adr/0017-rollback-and-clone-detection.md` lists which cases can be detected.
//!
//! A vote from a rolled-back node cannot be undone. So after a start a node neither votes nor stands for election
//! until every other voter has sent its hello, or a timeout has passed.
//!
//! If the data directory is a copy, there is no timeout. The node waits until it has adopted the latest vote of all
//! voters (`election::vote_recovery`), or for a leader that was elected without it and has sent it everything
//! committed. While another log is longer than its own, it votes only for candidates whose log is as long. Acknowledged
//! indexes are persisted once a second, so after a power loss the latest ones may be lost on every member.
//!
//! A node that runs from a copy acknowledges appends only after at least half of the voters have reported their votes,
//! or once it may vote again. Those voters overlap every majority that the node may have been part of, so it can
//! recognise a deposed leader.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::FATAL_EXIT_DELAY;
use node_base::program::NODE;
use node_base::trace_hooks::{self, EdgeCase};
use node_base::tunables::cluster_version;
use node_storage::raft_log::log_store::{LOST, LogStore, Value, place};
use node_storage::raft_log::peer_acks::{MemberRecord, PeerAcks};
use rustls::pki_types::CertificateDer;
use tokio::sync::oneshot;
use tokio::time::Instant;
use wire::replication::encode;
use wire::replication::entry::{LogId, Member};
use wire::replication::rpc::{CrossSignatures, Hello, Incarnation, LastKnown, Vote};

use super::self_fence::SelfFence;
use crate::quic::incarnations::{HelloCheck, KeyCheck, PeerRegistry};
use crate::raft::adapter::log_storage::RaftLog;
use crate::raft::membership::keys::Keys;

/// Time after which a new incarnation votes even if some voters have not reported what they remember of it. Running
/// voters connect within a fraction of this time, and stopped ones must not delay an election.
const ROLLBACK_GUARD_TIMEOUT: Duration = Duration::from_secs(1);

/// How long operators are warned of a cloned server after its last connection attempt. A running clone retries every
/// second.
const CLONE_REPORTED_FOR: Duration = Duration::from_secs(60);

/// The members' acknowledged indexes, and the checks based on them. Clones share it.
#[derive(Clone)]
pub struct RollbackGuard(Arc<Inner>);

struct Inner {
    clock: Clock,
    node: u64,
    name: String,
    incarnation: Incarnation,
    trusted: bool,
    store: LogStore,
    log: RaftLog,
    peer_acks: PeerAcks,
    self_fence: SelfFence,
    started: Instant,
    /// Whether `log.db` is a copy ([`LogStore::is_copy`]), and the operator has not given `--trust-data`.
    is_copy: bool,
    state: Mutex<GuardState>,
    keys: Keys,
}

#[derive(Default)]
struct GuardState {
    members: Vec<(Member, bool)>,
    /// Members that have sent their hello to this process.
    heard_from: BTreeSet<u64>,
    /// Votes that those members have reported since. Only a copy asks for them.
    votes: BTreeMap<u64, Option<Vote>>,
    /// End of the longest log among those in the hellos.
    farthest: Option<LogId>,
    /// Whether this node votes without further conditions.
    settled: bool,
    /// Members that cannot be relied on, with the reason for an operator.
    faults: BTreeMap<u64, String>,
    /// Members of which a second process was refused, with the time of its last attempt.
    clones: BTreeMap<u64, std::time::Instant>,
}

impl GuardState {
    /// Records the hello of a member.
    fn record_hello(&mut self, hello: &Hello) {
        self.heard_from.insert(hello.node);
        self.farthest = self.farthest.max(hello.end);
    }
}

/// The key by which votes are ordered: the term, then the node id. One term can have several leaders.
fn leader_id(vote: &Vote) -> (u64, u64) {
    (vote.term, vote.node)
}

impl Debug for RollbackGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RollbackGuard").field("incarnation", &self.0.incarnation).finish_non_exhaustive()
    }
}

impl RollbackGuard {
    /// Creates the guard for the node that has this log open. `trusted` is set by `--trust-data`.
    pub fn new(
        clock: Clock,
        keys: Keys,
        name: String,
        store: LogStore,
        log: RaftLog,
        members: Vec<Member>,
        trusted: bool,
    ) -> Self {
        let state =
            GuardState { members: members.into_iter().map(|member| (member, true)).collect(), ..GuardState::default() };
        let is_copy = store.is_copy() && !trusted;
        if store.is_copy() {
            tracing::warn!(trusted, "the data directory was moved, or is a copy");
        }
        if trusted {
            tracing::warn!("started with --trust-data: acknowledged entries that this server lacks may be lost");
        }
        RollbackGuard(Arc::new(Inner {
            node: keys.node(),
            keys,
            name,
            incarnation: store.incarnation(),
            trusted,
            peer_acks: store.peer_acks().clone(),
            self_fence: log.self_fence().clone(),
            store,
            log,
            clock,
            started: clock.now(),
            is_copy,
            state: Mutex::new(state),
        }))
    }

    /// Id of this node.
    pub fn node(&self) -> u64 {
        self.0.node
    }

    /// Keys by which this node knows the others.
    pub fn keys(&self) -> &Keys {
        &self.0.keys
    }

    /// Whether `incarnation` is this process, or the latest incarnation of `node` seen on a link.
    pub fn knows_process(&self, node: u64, incarnation: Incarnation) -> bool {
        incarnation == self.0.incarnation
            || self.0.peer_acks.known(node).is_some_and(|known| known.incarnation == incarnation)
    }

    /// Incarnation of this process.
    pub fn incarnation(&self) -> Incarnation {
        self.0.incarnation
    }

    /// Self-fencing state of this node.
    pub fn self_fence(&self) -> &SelfFence {
        &self.0.self_fence
    }

    /// Acknowledged indexes of the other members.
    pub fn peer_acks(&self) -> &PeerAcks {
        &self.0.peer_acks
    }

    /// Returns the reason once this node has fenced itself, after a short delay in which the other nodes can learn it
    /// too.
    pub async fn fenced(&self) -> String {
        let reason = self.0.self_fence.tripped().await;
        tokio::time::sleep(FATAL_EXIT_DELAY).await;
        reason
    }

    /// Replaces the members, each with whether it votes.
    pub fn set_members(&self, members: &[(Member, bool)]) {
        self.lock().members = members.to_vec();
    }

    /// Reason why a member cannot be relied on.
    pub fn fault(&self, member: u64) -> Option<String> {
        let mut state = self.lock();
        let now = self.0.clock.monotonic();
        // A copy that still runs would have tried again.
        if state.clones.get(&member).is_some_and(|at| now - *at > CLONE_REPORTED_FOR) {
            state.clones.remove(&member);
            state.faults.remove(&member);
        }
        state.faults.get(&member).cloned()
    }

    /// Sets the reason why a member cannot be relied on; `None` removes it.
    pub fn set_fault(&self, member: u64, fault: Option<String>) {
        let mut state = self.lock();
        state.clones.remove(&member);
        match fault {
            Some(fault) => drop(state.faults.insert(member, fault)),
            None => drop(state.faults.remove(&member)),
        }
    }

    /// Whether this node may vote for a candidate whose log ends at `end`. The candidate may be this node.
    ///
    /// A copy may lack acknowledged entries that no member has recorded, because acknowledged indexes are persisted
    /// only once a second. But every committed entry is in the log of another voter. So until a copy has caught up, it
    /// votes only for candidates whose log is as long as the longest.
    pub fn may_vote(&self, voters: impl IntoIterator<Item = u64>, end: Option<LogId>) -> bool {
        if self.0.self_fence.is_tripped() {
            return false;
        }
        let mut state = self.lock();
        if !state.settled {
            let all = voters.into_iter().all(|voter| self.is_confirmed_by(&state, voter))
                && self.latest_missing(&state).is_none();
            let late = !self.0.is_copy && self.0.clock.now() - self.0.started >= ROLLBACK_GUARD_TIMEOUT;
            if late || all && !self.lacks(&state) {
                self.settle(&mut state);
            } else if all {
                return end >= state.farthest;
            }
        }
        state.settled
    }

    fn is_confirmed_by(&self, state: &GuardState, voter: u64) -> bool {
        voter == self.0.node
            || if self.0.is_copy { state.votes.contains_key(&voter) } else { state.heard_from.contains(&voter) }
    }

    /// Whether this node runs from a copy, and either may still need the other voters' votes or has yet to adopt one.
    pub fn is_recovering(&self) -> bool {
        let state = self.lock();
        self.0.is_copy && (!state.settled || self.latest_missing(&state).is_some())
    }

    /// Whether `voter` has sent its hello, but has not reported its vote.
    pub fn needs_vote_of(&self, voter: u64) -> bool {
        let state = self.lock();
        state.heard_from.contains(&voter) && !state.votes.contains_key(&voter)
    }

    /// Records the vote that `voter` holds.
    pub fn record_vote(&self, voter: u64, vote: Option<Vote>) {
        self.lock().votes.insert(voter, vote);
    }

    /// The latest vote that another member has reported, if it is later than this node's vote. It is returned as
    /// uncommitted, because adopting a committed vote for this node would make it the leader again.
    pub fn missing_vote(&self) -> Option<Vote> {
        self.latest_missing(&self.lock()).map(|vote| Vote { committed: false, ..vote })
    }

    fn latest_missing(&self, state: &GuardState) -> Option<Vote> {
        let latest = state.votes.values().flatten().copied().max_by_key(leader_id)?;
        (Some(leader_id(&latest)) > self.0.log.vote().as_ref().map(leader_id)).then_some(latest)
    }

    /// Whether this is a copy, and the log of another member is longer.
    fn lacks(&self, state: &GuardState) -> bool {
        self.0.is_copy && self.0.log.end() < state.farthest
    }

    /// Whether this is a copy that must not follow `leader`, because another member has, or may have, a later vote or
    /// later entries.
    ///
    /// The copy may have voted in that election and forgotten it. Its acknowledgement would give a deposed leader a
    /// majority.
    pub fn may_be_deposed(&self, leader: Vote) -> bool {
        self.0.is_copy && {
            let state = self.lock();
            let by_log = state.farthest.map(|end| (end.term, end.node));
            let voters = state.members.iter().filter(|(_, voter)| *voter).count();
            let is_uninformed = !state.settled && state.votes.len() < voters.div_ceil(2);
            is_uninformed || by_log.max(self.latest_missing(&state).as_ref().map(leader_id)) > Some(leader_id(&leader))
        }
    }

    /// Whether an append shows that the leader's log lacks entries that are committed here. This node must then end.
    pub fn is_contradicted(&self, leader: Vote, prev: Option<LogId>, commit: Option<LogId>) -> bool {
        let log = &self.0.log;
        // `prev`, the entry before the new ones, may be uncommitted on the sender. If a later leader is known, that
        // leader may have replaced the entry, so a mismatch proves nothing.
        let mut prev = prev.filter(|prev| Some(prev.index) <= log.committed_index());
        if let Some(late) = prev.take_if(|_| log.knows_later_than(leader))
            && log.contradicted_index(late).is_some()
        {
            trace_hooks::reached(EdgeCase::LateAppendContradictsCommit);
        }
        log.is_contradicted(leader.node, commit) || log.is_contradicted(leader.node, prev)
    }

    /// Lifts the voting restrictions of a copy that has caught up with a leader. `leader_commit` is from the leader's
    /// own term and this log reaches it, so no acknowledged entry can be missing.
    pub fn caught_up(&self, term: u64, leader_commit: Option<LogId>) {
        if !self.0.is_copy || leader_commit.is_none_or(|commit| commit.term != term || self.0.log.end() < Some(commit))
        {
            return;
        }
        let mut state = self.lock();
        if !state.settled {
            self.settle(&mut state);
        }
    }

    fn settle(&self, state: &mut GuardState) {
        state.settled = true;
        if self.0.store.is_copy() {
            tracing::info!("this data directory has every entry that this server is known to have acknowledged");
            self.0.store.mark_complete(Box::new(|settled| {
                if let Err(error) = settled {
                    tracing::warn!(%error, "cannot record that the data directory is current; the next start checks again");
                }
            }));
        }
    }

    /// Explains to an operator which servers have to confirm that this node may vote. `None` if it votes already.
    pub fn waits_for(&self) -> Option<String> {
        let state = self.lock();
        if !self.0.is_copy || state.settled {
            return None;
        }
        let away = state.members.iter().filter(|(member, voter)| *voter && !self.is_confirmed_by(&state, member.id));
        let runs_other_release = |id| {
            let known = self.0.peer_acks.known(id).filter(|_| state.heard_from.contains(&id));
            known.is_some_and(|known| known.cluster_version != cluster_version())
        };
        let advice = if away.clone().any(|(member, _)| runs_other_release(member.id)) {
            "They can do so once all servers run the same release"
        } else {
            "Start them. If one is permanently lost and this is the newest copy, start once with --trust-data"
        };
        let away: Vec<String> = away.map(|(member, _)| format!("{} ({})", member.name, member.address)).collect();
        if away.is_empty() {
            return self.lacks(&state).then(|| {
                "this data directory was moved here, or is a copy, and is behind another server. Until it has caught \
                 up, it votes only for an up-to-date server: start all servers. If that server is permanently lost \
                 and this is the newest copy, start once with --trust-data"
                    .to_owned()
            });
        }
        Some(format!(
            "this data directory was moved here, or is a copy. This server does not vote or replicate until these servers confirm \
             that it is current: {}. {advice}",
            away.join(" and ")
        ))
    }

    fn name_of(&self, node: u64) -> String {
        let state = self.lock();
        let member = state.members.iter().find(|(member, _)| member.id == node);
        member.map_or_else(|| format!("{node:016x}"), |(member, _)| member.name.clone())
    }

    /// Checks this node's log against the acknowledged index that the peer has recorded for it. Returns false if this
    /// node has fenced itself.
    fn check_own_log(&self, hello: &Hello) -> bool {
        let (mine, Some(LastKnown { incarnation, acked })) = (self.0.incarnation, hello.last_known) else {
            return true;
        };
        if incarnation == mine || self.0.trusted {
            return true;
        }
        let end = self.0.log.end();
        let newer = incarnation.number >= mine.number;
        if !newer && acked <= end {
            return true;
        }
        let other = self.name_of(hello.node);
        let found = if newer {
            format!(
                "this server has run since from newer files, or from another copy of these: {other} has seen its incarnation {}, and \
                 from these files this is incarnation {}",
                incarnation.number, mine.number
            )
        } else {
            format!("its log ends at {}, and {other} holds its acknowledgement of {}", place(&end), place(&acked))
        };
        self.0.self_fence.trip_as_stale(format!(
            "this data directory is older than what this server has acknowledged: {found}. Was it restored from a copy? \
             Acknowledged messages may be missing. Nothing was changed. Put the newest data directory of \
             {} back; if this is the newest there is, {LOST}",
            self.0.name
        ));
        false
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, GuardState> {
        self.0.state.lock().expect("nobody panics while holding this lock")
    }
}

impl PeerRegistry for RollbackGuard {
    fn cross_signatures(&self) -> CrossSignatures {
        CrossSignatures { all: self.0.keys.cross_signatures() }
    }

    fn check_key(&self, node: u64, certificate: &CertificateDer<'_>) -> KeyCheck {
        // A removed node may run in a fork. Its view of this node's membership and acknowledged index must not count.
        if node != self.0.node && self.0.keys.is_removed(node) {
            return KeyCheck::Impostor;
        }
        let is_member = self.lock().members.iter().any(|(member, _)| member.id == node);
        self.0.keys.check_key(node, certificate, is_member)
    }

    fn restored_ms(&self) -> Option<u64> {
        self.0.keys.restored_ms
    }

    fn hello(&self, to: u64) -> Hello {
        let known = self.0.peer_acks.known(to);
        Hello {
            node: self.0.node,
            cluster_version: cluster_version(),
            incarnation: self.0.incarnation,
            end: self.0.log.end(),
            last_known: known.map(|known| LastKnown { incarnation: known.incarnation, acked: known.acked }),
            trusted: self.0.trusted,
        }
    }

    fn check_hello(&self, hello: &Hello, address: SocketAddr) -> HelloCheck {
        if self.0.self_fence.is_tripped() || !self.check_own_log(hello) {
            return HelloCheck::RolledBack;
        }
        let check = match self.0.peer_acks.known(hello.node) {
            None => HelloCheck::New,
            Some(known) if known.incarnation == hello.incarnation => HelloCheck::Known,
            Some(_) if hello.trusted => HelloCheck::New,
            Some(known) if hello.incarnation.number <= known.incarnation.number || hello.end < known.acked => {
                let name = self.name_of(hello.node);
                let found = if hello.incarnation.number <= known.incarnation.number {
                    "it has run since from newer files, or from another copy of them".to_owned()
                } else {
                    format!("its log ends at {}, and it has acknowledged {}", place(&hello.end), place(&known.acked))
                };
                let fault = format!(
                    "its data directory is older than what it has acknowledged: {found}. Its requests are refused. Put its newest data \
                     directory back there; if that is lost, remove it with `{NODE} members remove {:016x}` and let its machine \
                     join as a new one",
                    hello.node
                );
                if self.fault(hello.node).as_ref() != Some(&fault) {
                    let peer = format_args!("{:016x}", hello.node);
                    tracing::error!(peer, server = name, %address, fault, "rejecting the requests of a peer");
                    self.set_fault(hello.node, Some(fault));
                }
                return HelloCheck::RolledBack;
            }
            Some(_) => HelloCheck::New,
        };
        if check == HelloCheck::Known {
            self.lock().record_hello(hello);
        }
        check
    }

    fn note<'a>(&'a self, hello: &'a Hello) -> Pin<Box<dyn Future<Output = bool> + Send + 'a>> {
        Box::pin(async move {
            let before = self.0.peer_acks.known(hello.node).filter(|_| !hello.trusted);
            // The acknowledged index carries over to the new incarnation, unless that node was started with
            // `--trust-data`.
            let acked = before.and_then(|known| known.acked);
            let known = MemberRecord { incarnation: hello.incarnation, acked, cluster_version: hello.cluster_version };
            let mut jobs = vec![(Value::PeerAcks, self.0.peer_acks.insert(hello.node, known))];
            if let Some(last_known) = hello.last_known
                && last_known.incarnation.number > self.0.incarnation.number
            {
                // This node was started with `--trust-data`, and the peer has seen a higher incarnation of it. Store
                // that incarnation, so that the next start continues from its number.
                jobs.push((Value::Incarnation, encode(&last_known.incarnation)));
            }
            for (value, bytes) in jobs {
                let (done, synced) = oneshot::channel();
                self.0.store.put(
                    value,
                    bytes,
                    Box::new(move |result| {
                        let _ = done.send(result.is_ok());
                    }),
                );
                if !synced.await.unwrap_or(false) {
                    return false;
                }
            }
            let mut state = self.lock();
            state.record_hello(hello);
            state.faults.remove(&hello.node);
            true
        })
    }

    fn cloned(&self, hello: &Hello, first: SocketAddr, second: SocketAddr) {
        let name = self.name_of(hello.node);
        let fault = format!(
            "two servers use its identity: the first answers at {first}, the requests of the second, from {second}, are \
             refused. Was its data directory copied? Stop the copy"
        );
        if self.fault(hello.node).as_ref() != Some(&fault) {
            tracing::error!(
                peer = format_args!("{:016x}", hello.node),
                server = name,
                fault,
                "two processes use the same server identity"
            );
            self.set_fault(hello.node, Some(fault));
        }
        self.lock().clones.insert(hello.node, self.0.clock.monotonic());
    }

    fn is_clone(&self, reporter: u64, first: SocketAddr) {
        let name = &self.0.name;
        let other = self.name_of(reporter);
        self.0.self_fence.trip_as_stale(format!(
            "another server uses this identity now: {other} is connected to {name} at {first}. Was this data directory \
             copied? Two servers must never run from one directory and its copy. Let that one run; for a further server \
             start with an empty data directory and a line that `{NODE} join-code` prints"
        ));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use node_storage::fault::FaultLatch;
    use node_storage::tables::roster::Roster;
    use node_storage::testing::open_log;
    use openraft::storage::RaftLogStorage as _;
    use tokio::sync::watch;

    use super::*;
    use crate::raft::adapter::types::{log_id_in, vote_in};
    use crate::trust::fingerprint::Fingerprint;

    const VOTERS: [u64; 3] = [1, 2, 3];

    fn at(index: u64) -> Option<LogId> {
        Some(LogId { term: 4, node: 2, index })
    }

    fn hello(node: u64, end: Option<LogId>) -> Hello {
        let incarnation = Incarnation { number: 3, id: [u8::try_from(node).unwrap(); 16] };
        Hello { node, cluster_version: cluster_version(), incarnation, end, last_known: None, trusted: false }
    }

    /// Starts node 1 from a copy of its directory, with an empty log.
    async fn copied(clock: Clock) -> (tempfile::TempDir, RollbackGuard) {
        let directory = tempfile::tempdir().unwrap();
        let [original, copy] = ["original", "copy"].map(|name| directory.path().join(name));
        fs::create_dir(&original).unwrap();
        fs::create_dir(&copy).unwrap();
        let first = open_log(&original.join("log.db"), FaultLatch::default());
        let (done, synced) = oneshot::channel();
        let stored = move |result: Result<_, _>| done.send(result.is_ok()).unwrap();
        first.put(Value::Committed, Vec::new(), Box::new(stored));
        assert!(synced.await.unwrap());
        for file in fs::read_dir(&original).unwrap().map(|file| file.unwrap()) {
            fs::copy(file.path(), copy.join(file.file_name())).unwrap();
        }
        let store = open_log(&copy.join("log.db"), FaultLatch::default());
        assert!(store.is_copy());
        let member = |id| Member { id, address: format!("h:{id}"), name: format!("n{id}") };
        let log = RaftLog::open(store.clone(), clock).unwrap();
        let (_, roster) = watch::channel(Roster::default());
        let keys = Keys::new((1, Fingerprint([1; 32])), CertificateDer::from(Vec::new()), roster, BTreeMap::new());
        (directory, RollbackGuard::new(clock, keys, "n1".into(), store, log, VOTERS.map(member).into(), false))
    }

    #[tokio::test]
    async fn late_append_from_a_deposed_leader_is_not_a_divergence() {
        let (_directory, node) = copied(Clock::system()).await;
        let leader = |term, node| Vote { term, node, committed: true };
        let mut log = node.0.log.clone();
        log.save_vote(&vote_in(leader(4, 2))).await.unwrap();
        log.save_committed(at(9).map(log_id_in)).await.unwrap();
        let replaced = Some(LogId { term: 3, node: 3, index: 9 });
        assert!(!node.is_contradicted(leader(3, 3), replaced, None));
        assert!(node.is_contradicted(leader(5, 3), replaced, None));
    }

    #[tokio::test]
    async fn copied_directory_rejects_a_leader_older_than_a_known_log() {
        let (_directory, node) = copied(Clock::system()).await;
        let leader = |term| Vote { term, node: 3, committed: true };
        node.record_vote(3, Some(leader(2)));
        assert!(node.may_be_deposed(leader(2)), "it may have elected node 2 since");
        node.record_vote(2, None);
        assert!(!node.may_be_deposed(leader(2)));
        assert!(node.note(&hello(2, Some(LogId { term: 4, node: 2, index: 9 }))).await);
        assert!(node.may_be_deposed(leader(2)) && !node.may_be_deposed(leader(4)));
    }

    #[tokio::test]
    async fn copied_directory_adopts_the_latest_vote_before_it_votes_or_follows() {
        let (_directory, node) = copied(Clock::system()).await;
        let leader = |node| Vote { term: 3, node, committed: true };
        node.record_vote(2, Some(leader(2)));
        node.record_vote(3, Some(leader(3)));
        assert!(!node.may_vote(VOTERS, None) && node.may_be_deposed(leader(2)) && !node.may_be_deposed(leader(3)));
        let missing = node.missing_vote().unwrap();
        assert_eq!(missing, Vote { committed: false, ..leader(3) });
        node.0.log.clone().save_vote(&vote_in(missing)).await.unwrap();
        assert!(node.may_vote(VOTERS, None) && !node.is_recovering());
    }

    #[tokio::test]
    async fn clone_warning_lasts_while_the_clone_retries() {
        let clock = Clock::manual(0);
        let (_directory, guard) = copied(clock).await;
        let [first, second] = ["192.0.2.1:5555", "192.0.2.2:5555"].map(|address| address.parse().unwrap());
        for _ in 0..3 {
            guard.cloned(&hello(2, None), first, second);
            clock.advance(CLONE_REPORTED_FOR / 2);
            assert!(guard.fault(2).unwrap().contains("two servers use its identity"));
        }
        clock.advance(2 * CLONE_REPORTED_FOR);
        assert_eq!(guard.fault(2), None);
    }

    #[tokio::test]
    async fn copied_directory_votes_only_for_the_longest_known_log() {
        let (_directory, node) = copied(Clock::system()).await;
        assert!(!node.may_vote(VOTERS, at(9)), "no member has sent its hello");
        // No member has an acknowledged index for this node, because none was persisted in time.
        assert!(node.note(&hello(2, at(9))).await && node.note(&hello(3, at(5))).await);
        node.record_vote(2, None);
        assert!(
            !node.may_vote(VOTERS, at(9)) && node.waits_for().is_some_and(|text| text.contains("current: n3 (h:3)"))
        );
        node.record_vote(3, None);
        assert!(node.may_vote(VOTERS, at(9)));
        assert!(!node.may_vote(VOTERS, at(5)) && !node.may_vote(VOTERS, None), "node 2 has more");
        assert!(node.waits_for().is_some_and(|text| text.contains("is behind another server")));
        // A copy that has everything that the others have votes like any node.
        let (_elsewhere, whole) = copied(Clock::system()).await;
        assert!(whole.note(&hello(2, None)).await && whole.note(&hello(3, None)).await);
        [2, 3].into_iter().for_each(|voter| whole.record_vote(voter, None));
        assert!(whole.may_vote(VOTERS, None) && whole.waits_for().is_none());
    }
}
