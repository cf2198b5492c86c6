//! openraft's log storage over [`log_store`](node_storage::raft_log::log_store).
//!
//! The newest entries are also kept in memory. Followers that keep up are served from there, and an entry can be read
//! as soon as the log thread has received it. Older entries are read from the file, so an entry leaves the memory only
//! after its fsync.
//!
//! openraft reads all entries between applied and committed at once, and queues them for the apply thread. After a long
//! absence these are many. So it gets them without their content, which is read when they are applied.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex};

use node_base::env::Clock;
use node_base::limits::APPEND_BYTES_MAX;
use node_base::tunables::tunables;
use node_storage::raft_log::entry::{LogEntry, LogPayload};
use node_storage::raft_log::log_store::{LogStore, Value};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogIdOptionExt as _, LogState, RaftLogReader};
use tokio::sync::watch;
use tokio::time::Instant;
use wire::replication::entry::LogId as WireLogId;
use wire::replication::rpc::Vote as WireVote;
use wire::replication::{decode, encode};

use super::job::ask;
use super::types::{
    Entry, LogId, Proposal, TypeConfig, Vote, entry_in, entry_out, log_id_in, log_id_out, vote_in, vote_out,
};
use crate::raft::monitor::self_fence::SelfFence;

/// The log as openraft sees it. Clones share everything, and also serve as readers.
#[derive(Debug, Clone)]
pub struct RaftLog {
    store: LogStore,
    tail: Arc<Mutex<Tail>>,
    clock: Clock,
    self_fence: SelfFence,
}

/// The newest entries, consecutive, and the state of the whole log.
#[derive(Debug, Default)]
struct Tail {
    entries: VecDeque<LogEntry>,
    bytes: usize,
    /// Index after the last entry that is on disk.
    synced: watch::Sender<u64>,
    last: Option<LogId>,
    purged: Option<LogId>,
    /// Furthest point at which a leader has truncated this log; see [`Value::Cut`].
    cut: Option<WireLogId>,
    committed: Option<LogId>,
    vote: Option<Vote>,
    /// When this process had the vote on disk.
    voted_at: Option<Instant>,
    is_voting: bool,
    /// Index of the oldest entry, if there is one.
    start: u64,
    /// Number of times that entries were dropped, at either end.
    drops: u64,
    /// Whether a truncation is in progress: some entries are gone from the disk, and `last` still counts them.
    dropping: bool,
}

impl Tail {
    fn push(&mut self, entry: LogEntry) {
        let index = entry.log_id.index;
        if self.entries.back().is_some_and(|last| last.log_id.index + 1 != index) {
            // The first entry after an installed snapshot need not continue the old ones.
            self.entries.clear();
            self.bytes = 0;
        }
        if self.last.is_none() {
            self.start = index;
        }
        self.last = Some(log_id_in(entry.log_id));
        self.bytes += entry.weight();
        self.entries.push_back(entry);
    }

    /// Drops the entries from `index` on.
    fn cut(&mut self, index: u64) {
        while let Some(last) = self.entries.pop_back_if(|last| last.log_id.index >= index) {
            self.bytes -= last.weight();
        }
        self.synced.send_modify(|synced| *synced = index.min(*synced));
    }

    /// Records that the entries before `end` are on disk.
    fn synced_upto(&mut self, end: u64) {
        self.synced.send_modify(|synced| *synced = end.max(*synced));
        self.trim();
    }

    /// Drops the oldest entries that exceed `LOG_CACHE_BYTES` and are on disk.
    fn trim(&mut self) {
        while self.bytes > tunables().log_cache_bytes
            && let Some(first) = self.entries.pop_front_if(|first| first.log_id.index < *self.synced.borrow())
        {
            self.bytes -= first.weight();
        }
    }

    /// Range of entries that a reader must find.
    fn extent(&self) -> Extent {
        Extent { start: self.start, end: self.last.next_index(), drops: self.drops, settled: !self.dropping }
    }
}

/// Range of the log at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Extent {
    start: u64,
    end: u64,
    drops: u64,
    settled: bool,
}

impl RaftLog {
    /// Opens this node's log on disk.
    ///
    /// # Errors
    /// The log cannot be read, or is damaged.
    pub fn open(store: LogStore, clock: Clock) -> io::Result<Self> {
        let purged = match store.get(Value::Purged)? {
            None => None,
            Some(bytes) => match decode(&bytes) {
                Ok(purged) => Some(log_id_in(purged)),
                Err(error) => return Err(store.damaged(format!("its value `purged` is malformed: {error}"))),
            },
        };
        let last = store.last()?.map(|entry| log_id_in(entry.log_id)).or(purged);
        let cut = store.get(Value::Cut)?.map(|bytes| decode(&bytes)).transpose().map_err(io::Error::other)?;
        let vote =
            store.get(Value::Vote)?.map(|bytes| decode(&bytes).map(vote_in)).transpose().map_err(io::Error::other)?;
        let synced = watch::Sender::new(last.next_index());
        let start = purged.next_index();
        if store.first_index()?.is_some_and(|first| first > start) {
            return Err(store.entry_missing(start));
        }
        let tail = Arc::new(Mutex::new(Tail { last, purged, synced, start, cut, vote, ..Tail::default() }));
        Ok(RaftLog { store, tail, clock, self_fence: SelfFence::default() })
    }

    /// Persists the other members' acknowledged indexes. If that fails, the next process lacks those of the last
    /// second.
    pub async fn write_peer_acks(&self) {
        if let Some(bytes) = self.store.peer_acks().take_changed() {
            let _ = ask(|done| self.store.put(Value::PeerAcks, bytes, done)).await;
        }
    }

    /// The log on disk.
    pub fn store(&self) -> &LogStore {
        &self.store
    }

    /// Self-fencing state. It trips when a leader tries to replace committed entries.
    pub fn self_fence(&self) -> &SelfFence {
        &self.self_fence
    }

    /// Records that the entries up to `committed` are committed, because the state contains them.
    pub fn set_committed(&self, committed: Option<WireLogId>) {
        let mut tail = self.tail();
        tail.committed = tail.committed.max(committed.map(log_id_in));
    }

    /// Index up to which this node knows the log to be committed.
    pub(in crate::raft) fn committed_index(&self) -> Option<u64> {
        self.tail().committed.map(|committed| committed.index)
    }

    /// Whether a leader's log lacks entries that are committed here. `claim` is an entry of the leader's log. If so,
    /// the [`SelfFence`] trips.
    ///
    /// Within a log the leader ids never fall. So the logs differ if `claim` is of a later leader, and stands at or
    /// before the last committed entry here. They also differ if it is of an earlier leader, and stands at or after
    /// that entry.
    pub(in crate::raft) fn is_contradicted(&self, leader: u64, claim: Option<WireLogId>) -> bool {
        let Some(index) = claim.and_then(|claim| self.contradicted_index(claim)) else { return false };
        self.self_fence.trip(diverged_history(index, leader));
        true
    }

    /// Index of a committed entry that a log with the entry `claim` cannot contain, if there is one.
    pub(in crate::raft) fn contradicted_index(&self, claim: WireLogId) -> Option<u64> {
        let committed = self.tail().committed.as_ref().map(log_id_out)?;
        let theirs = (claim.term, claim.node);
        let ours = (committed.term, committed.node);
        let contradicted = (claim.index <= committed.index && theirs > ours)
            || (claim.index >= committed.index && theirs < ours)
            || (claim.index == committed.index && theirs != ours);
        contradicted.then_some(claim.index.min(committed.index))
    }

    /// Vote that this node holds, or is persisting.
    pub(in crate::raft) fn vote(&self) -> Option<WireVote> {
        self.tail().vote.as_ref().map(vote_out)
    }

    /// When this process last persisted a vote. While it is doing so, that is now.
    pub(in crate::raft) fn voted_at(&self) -> Option<Instant> {
        let tail = self.tail();
        tail.is_voting.then(|| self.clock.now()).or(tail.voted_at)
    }

    /// Whether this node's vote is for a later leader or candidate than this one.
    pub(in crate::raft) fn knows_later_than(&self, leader: WireVote) -> bool {
        self.tail().vote.is_some_and(|own| own.leader_id > vote_in(leader).leader_id)
    }

    /// End of this log. It never goes back, even if a leader truncates the log; see [`Value::Cut`].
    pub fn end(&self) -> Option<WireLogId> {
        let tail = self.tail();
        tail.last.as_ref().map(log_id_out).max(tail.cut)
    }

    /// Index after the last entry that is on disk.
    pub fn durable_end(&self) -> watch::Receiver<u64> {
        self.tail().synced.subscribe()
    }

    fn tail(&self) -> std::sync::MutexGuard<'_, Tail> {
        self.tail.lock().expect("nobody panics while holding this lock")
    }

    /// Index of the newest entry.
    pub fn last_index(&self) -> Option<u64> {
        self.tail().last.map(|last| last.index)
    }

    /// Index up to which the log was purged.
    pub fn purged_index(&self) -> Option<u64> {
        self.tail().purged.map(|purged| purged.index)
    }

    /// Reads the entries of a range. The result has all that exist, or as many of the first ones as fit `bytes_max`.
    ///
    /// They are always consecutive. A skipped entry would never be applied, because the next one hides the gap.
    async fn entries(&self, start: u64, end: u64, bytes_max: usize) -> io::Result<Vec<LogEntry>> {
        let before = self.tail().extent();
        // The disk may still hold entries before this one, because a purge reaches it last.
        let wanted = start.max(before.start);
        let (mut entries, cut) = self.gathered(wanted, end, bytes_max).await?;
        let wanted_end = end.min(before.end);
        let whole = entries.iter().zip(wanted..).take_while(|(entry, index)| entry.log_id.index == *index).count();
        let missing = wanted + whole as u64;
        if whole < entries.len() || (!cut && missing < wanted_end) {
            let now = self.tail().extent();
            if now.drops == before.drops && now.settled && before.settled {
                return Err(self.store.entry_missing(missing));
            }
            // The entries were dropped during this read. Only a node that does not lead any more asks for such entries.
            entries.truncate(whole);
        }
        Ok(entries)
    }

    /// Collects the entries of a range from disk and memory. The second value is true if they were cut off at
    /// `bytes_max`.
    async fn gathered(&self, start: u64, end: u64, bytes_max: usize) -> io::Result<(Vec<LogEntry>, bool)> {
        let (from_memory, end_of_disk) = {
            let tail = self.tail();
            let first = tail.entries.front().map_or(tail.last.next_index(), |first| first.log_id.index);
            let skip = usize::try_from(start.saturating_sub(first)).unwrap_or(usize::MAX);
            let from_memory: Vec<LogEntry> = if end <= first {
                Vec::new()
            } else {
                tail.entries.iter().skip(skip).take_while(|entry| entry.log_id.index < end).cloned().collect()
            };
            (from_memory, first.min(end))
        };
        let mut entries = Vec::new();
        if start < end_of_disk {
            let store = self.store.clone();
            let stopped;
            (entries, stopped) = tokio::task::spawn_blocking(move || store.read(start..end_of_disk, bytes_max))
                .await
                .map_err(io::Error::other)??;
            if stopped {
                return Ok((entries, true));
            }
        }
        let mut bytes: usize = entries.iter().map(LogEntry::weight).sum();
        for entry in from_memory {
            bytes += entry.weight();
            if bytes > bytes_max && !entries.is_empty() {
                return Ok((entries, true));
            }
            entries.push(entry);
        }
        Ok((entries, false))
    }

    /// Completes an entry that is applied now.
    ///
    /// # Errors
    /// The entry cannot be read, or is missing.
    pub(super) async fn with_content(&self, entry: &Entry) -> io::Result<LogEntry> {
        let (EntryPayload::Normal(_), index) = (&entry.payload, entry.log_id.index) else {
            return Ok(entry_out(entry));
        };
        let read = self.entries(index, index + 1, usize::MAX).await?.pop();
        read.ok_or_else(|| io::Error::other(format!("committed entry {index} is missing from the log")))
    }
}

/// Explains to an operator that a committed entry is to be replaced. That happens only if a member has forgotten
/// entries that it had acknowledged.
fn diverged_history(index: u64, leader: u64) -> String {
    format!(
        "the leader {leader:016x} has another history than this server: entry {index}, which was committed here, is not in \
         its log. A server was started from an older copy of its data directory, and acknowledged \
         messages are missing on the servers that follow that leader. This server keeps what it has and stops. Keep its data \
         directory: it may be the only one that holds these messages. To go back to them, stop all servers and start each \
         one from the newest data directory there is of it"
    )
}

impl RaftLogReader<TypeConfig> for RaftLog {
    async fn try_get_log_entries<R: RangeBounds<u64> + Debug + Send>(&mut self, range: R) -> io::Result<Vec<Entry>> {
        let mut next = match range.start_bound() {
            Bound::Included(&start) => start,
            Bound::Excluded(&start) => start + 1,
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(&end) => end + 1,
            Bound::Excluded(&end) => end,
            Bound::Unbounded => u64::MAX,
        };
        let mut entries = Vec::new();
        while next < end
            && let read @ [.., last] = &*self.entries(next, end, APPEND_BYTES_MAX).await?
        {
            next = last.log_id.index + 1;
            entries.extend(read.iter().map(|entry| match entry.payload {
                LogPayload::Batch(_) => {
                    Entry { log_id: log_id_in(entry.log_id), payload: EntryPayload::Normal(Proposal(Arc::default())) }
                }
                LogPayload::Blank | LogPayload::Membership(_) => entry_in(entry.clone()),
            }));
        }
        Ok(entries)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let mut entries = self.entries(start, end, APPEND_BYTES_MAX).await?;
        if entries.first().is_some_and(|first| first.log_id.index != start) {
            // The first entries were purged while this node stopped leading. Sent without them, the others would leave
            // a hole in the follower's log.
            entries.clear();
        }
        Ok(entries.into_iter().map(entry_in).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.tail().vote)
    }
}

impl RaftLogStorage<TypeConfig> for RaftLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let tail = self.tail();
        Ok(LogState { last_purged_log_id: tail.purged, last_log_id: tail.last })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let before = self.tail().vote.replace(*vote);
        if before.is_some_and(|before| before.leader_id == vote.leader_id) {
            // The vote is on disk already, and has now won. That need not survive a restart, and openraft's core would
            // wait for the fsync: a new leader would be silent for that time, and could be replaced before its first
            // heartbeat.
            return Ok(());
        }
        self.tail().is_voting = true;
        ask(|done| self.store.put(Value::Vote, encode(&vote_out(vote)), done)).await??;
        let mut tail = self.tail();
        tail.is_voting = false;
        tail.voted_at = Some(self.clock.now());
        Ok(())
    }

    /// Does not wait for the disk, because openraft's core loop waits here. If this hint is lost, entries are only
    /// applied again from the log.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        {
            let mut tail = self.tail();
            tail.committed = tail.committed.max(committed);
        }
        self.store.remember_committed(encode(&committed.as_ref().map(log_id_out)));
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        let bytes = self.store.get(Value::Committed)?;
        let hint = bytes.map(|bytes| decode::<Option<_>>(&bytes)).transpose().map_err(io::Error::other)?;
        // The hint must not point beyond the end of the log.
        Ok(hint.flatten().map(log_id_in).filter(|committed| Some(*committed) <= self.tail().last))
    }

    async fn append<I: IntoIterator<Item = Entry>>(
        &mut self,
        entries: I,
        flushed: IOFlushed<TypeConfig>,
    ) -> io::Result<()> {
        let entries = Vec::from_iter(entries.into_iter().map(|entry| entry_out(&entry)));
        let end = {
            let mut tail = self.tail();
            entries.iter().cloned().for_each(|entry| tail.push(entry));
            tail.last.next_index()
        };
        let tail = self.tail.clone();
        let done = move |result: io::Result<()>| {
            if result.is_ok() {
                tail.lock().expect("nobody panics while holding this lock").synced_upto(end);
            }
            flushed.io_completed(result);
        };
        self.store.append(entries, Box::new(done));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let end = last.next_index();
        let cut = {
            let mut tail = self.tail();
            if end < tail.committed.next_index() {
                let reason = diverged_history(end, tail.vote.map_or(0, |vote| vote.leader_id.node_id));
                self.self_fence.trip(reason.clone());
                return Err(io::Error::other(reason));
            }
            tail.dropping = true;
            tail.drops += 1;
            tail.vote.map(|vote| log_id_out(&LogId::new(vote.leader_id, end.saturating_sub(1))))
        };
        ask(|done| self.store.truncate(end, cut, done)).await??;
        let mut tail = self.tail();
        tail.cut(end);
        tail.cut = tail.cut.max(cut);
        tail.last = tail.last.min(last).max(tail.purged);
        tail.dropping = false;
        Ok(())
    }

    /// Drops the entries up to `log_id`.
    ///
    /// openraft purges only below the last snapshot. A snapshot here is the part of `state.db` that a checkpoint has
    /// made durable (see [`super::snapshot`]), so a restart needs none of these entries.
    ///
    /// openraft's core sends no heartbeats while it waits here. So this waits for the disk only if the end of the log
    /// moves, after a received snapshot: the leader then counts that end as acknowledged.
    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        let moves_the_end;
        {
            let mut tail = self.tail();
            moves_the_end = tail.last < Some(log_id);
            tail.purged = Some(log_id);
            tail.start = log_id.index + 1;
            tail.drops += 1;
            tail.last = tail.last.max(Some(log_id));
            while let Some(first) = tail.entries.pop_front_if(|first| first.log_id.index <= log_id.index) {
                tail.bytes -= first.weight();
            }
            tail.synced_upto(log_id.index + 1);
        }
        let purged = encode(&log_id_out(&log_id));
        if !moves_the_end {
            // A failure raises a storage fault, which stops the node.
            self.store.purge(log_id.index, purged, Box::new(drop));
            return Ok(());
        }
        ask(|done| self.store.purge(log_id.index, purged, done)).await?
    }
}

#[cfg(test)]
mod tests {
    use node_storage::fault::FaultLatch;
    use node_storage::testing::open_log;
    use openraft::storage::RaftLogStorageExt as _;

    use super::*;

    fn id(index: u64) -> LogId {
        log_id_in(WireLogId { term: 1, node: 1, index })
    }

    /// An entry so large that a read takes only some.
    fn entry(index: u64) -> Entry {
        let content = vec![u8::try_from(index).unwrap(); APPEND_BYTES_MAX / 16];
        Entry { log_id: id(index), payload: EntryPayload::Normal(Proposal(content.into())) }
    }

    /// Opens a log with the entries 0 to 19 on disk, and none of them in memory.
    async fn opened(path: &std::path::Path, fault_latch: &FaultLatch) -> RaftLog {
        let open = || RaftLog::open(open_log(path, fault_latch.clone()), Clock::system()).unwrap();
        open().blocking_append((0..20).map(entry)).await.unwrap();
        open()
    }

    fn indexes(entries: &[Entry]) -> Vec<u64> {
        entries.iter().map(|entry| entry.log_id.index).collect()
    }

    #[tokio::test]
    async fn apply_backlog_holds_no_content() {
        let directory = tempfile::tempdir().unwrap();
        let mut log = opened(&directory.path().join("log.db"), &FaultLatch::default()).await;
        let backlog = log.try_get_log_entries(..).await.unwrap();
        assert!(backlog.iter().all(|entry| entry.payload == EntryPayload::Normal(Proposal(Arc::default()))));
        assert_eq!(entry_in(log.with_content(&backlog[19]).await.unwrap()), entry(19));
        assert!(log.with_content(&entry(20)).await.is_err());
    }

    #[tokio::test]
    async fn reads_return_consecutive_entries() {
        let directory = tempfile::tempdir().unwrap();
        let fault_latch = FaultLatch::default();
        let mut log = opened(&directory.path().join("log.db"), &fault_latch).await;
        assert_eq!(indexes(&log.try_get_log_entries(3..7).await.unwrap()), [3, 4, 5, 6]);
        assert_eq!(log.try_get_log_entries(..).await.unwrap().len(), 20);
        assert_eq!(indexes(&log.try_get_log_entries(18..100).await.unwrap()), [18, 19]);
        assert_eq!(indexes(&log.try_get_log_entries(20..100).await.unwrap()), [0; 0]);
        log.purge(id(4)).await.unwrap();
        assert_eq!(indexes(&log.try_get_log_entries(3..7).await.unwrap()), [5, 6]);
        assert_eq!(indexes(&log.limited_get_log_entries(5, 7).await.unwrap()), [5, 6]);
        // The first entries are purged, and the follower could not connect the rest to its log.
        assert_eq!(indexes(&log.limited_get_log_entries(3, 7).await.unwrap()), [0; 0]);
        log.truncate_after(Some(id(9))).await.unwrap();
        assert_eq!(indexes(&log.try_get_log_entries(8..).await.unwrap()), [8, 9]);
        assert_eq!(fault_latch.reason(), None);
    }

    #[tokio::test]
    async fn pending_purge_is_not_reported_as_corruption() {
        let directory = tempfile::tempdir().unwrap();
        let fault_latch = FaultLatch::default();
        let mut log = opened(&directory.path().join("log.db"), &fault_latch).await;
        // The log thread waits in this callback, so the entries stay on disk.
        let (go_on, wait) = std::sync::mpsc::channel::<()>();
        log.store.put(Value::Epoch, Vec::new(), Box::new(move |_| assert!(wait.recv().is_err())));
        log.purge(id(9)).await.unwrap();
        assert_eq!(indexes(&log.limited_get_log_entries(3, 15).await.unwrap()), [0; 0]);
        assert_eq!(indexes(&log.try_get_log_entries(3..12).await.unwrap()), [10, 11]);
        assert_eq!(fault_latch.reason(), None);
        drop(go_on);
        ask(|done| log.store.put(Value::Epoch, Vec::new(), done)).await.unwrap().unwrap();
        assert_eq!(log.store.first_index().unwrap(), Some(10));
        assert_eq!(indexes(&log.try_get_log_entries(3..12).await.unwrap()), [10, 11]);
    }

    #[tokio::test]
    async fn missing_entry_is_reported_as_corruption() {
        for (gone, asked, missing) in [("idx = 8", 5..12, 8), ("idx = 5", 5..12, 5), ("idx >= 11", 5..12, 11)] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("log.db");
            let fault_latch = FaultLatch::default();
            let mut log = opened(&path, &fault_latch).await;
            node_storage::testing::tamper(&path, &format!("DELETE FROM entry WHERE {gone}"));
            // Entries before the hole are unaffected.
            assert_eq!(indexes(&log.try_get_log_entries(0..missing).await.unwrap()).len() as u64, missing);
            assert_eq!(fault_latch.reason(), None);
            let error = log.try_get_log_entries(asked.clone()).await.unwrap_err().to_string();
            assert!(error.contains(&format!("log entry {missing} is missing")), "{error}");
            log.limited_get_log_entries(asked.start, asked.end).await.unwrap_err();
            let reason = fault_latch.reason().unwrap();
            assert!(
                reason.contains("log.db is damaged") && reason.contains("rejoins its cluster automatically"),
                "{reason}"
            );
        }
    }
}
