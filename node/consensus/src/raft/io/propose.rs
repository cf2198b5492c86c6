//! Idempotent writes: commands in, outcomes out, each applied exactly once.
//!
//! All writes of this node pass through one queue, in order. Those that arrive while a run is in flight form the next
//! run, with this node's sequence numbers ([`Writer`]). A run goes to the [`Sequencer`] if this node leads, and is
//! forwarded to the leader otherwise. If answers are slow, the next run does not wait for them (pipelining).
//!
//! If an answer is lost, the unanswered runs are retried as one, with the same numbers, at the current leader
//! (go-back-N). Apply deduplicates them. If they are abandoned, this node begins a new epoch, which fences a late copy
//! from being applied after newer writes.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesOrdered;
use node_base::env::{Clock, Entropy};
use node_base::fairness::rate::RateLimited;
use node_base::histogram::times;
use node_base::limits::{LEADER_RETRY_INTERVAL, WRITE_HOLD};
use node_base::trace_hooks::{self, EdgeCase};
use node_base::tunables::tunables;
use node_storage::fault::FaultLatch;
use node_storage::raft_log::log_store::{LogStore, Value};
use prometheus_client::metrics::histogram::Histogram;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::limits::RUN_BYTES_MAX;
use wire::replication::command::{Command, Outcome, Refusal, Writer};
use wire::replication::rpc::{PeerReply, PeerRequest};
use wire::replication::{decode, encode};

use super::sequencer::{OwnedRun, Sequencer, SequencerError};
use crate::quic::peer::{CallError, Lane};
use crate::raft::election::leader::Leadership;

/// Maximum queued writes from this node's clients. Further ones are refused as busy.
const PROPOSALS_MAX: usize = 16 << 10;

/// Size at which a run takes no further write. The other half is for the write that crosses it.
const RUN_FULL_BYTES: usize = RUN_BYTES_MAX / 2;

/// Runs that these writes may fill. So their bytes are at most this many times [`wire::limits::RUN_BYTES_MAX`].
const PROPOSED_RUNS_MAX: usize = 64;

/// Runs of this node that may be unanswered at a time. They are sent at even intervals, so a write waits for at most
/// this fraction of a round trip. A follower fsyncs them one by one, so more would delay writes on slow disks.
const RUNS_IN_FLIGHT_MAX: u32 = 4;

/// Shortest interval between runs in flight. On a LAN the answer comes sooner, and one larger run is cheaper than two.
const RUN_INTERVAL_MIN: Duration = Duration::from_millis(10);

/// Receiver of the outcome of a write.
#[derive(Debug)]
pub enum Ticket {
    /// The service, which gave the write this number. It receives completions in batches, in the order of submission.
    Service(u64),
    /// A single task that waits.
    Waiter(oneshot::Sender<Result<Outcome, ProposeError>>),
}

/// Result of one write of the service.
#[derive(Debug)]
pub struct Completion {
    /// Number that the service gave to the write.
    pub ticket: u64,
    /// Outcome, or the reason why there is none.
    pub result: Result<Outcome, ProposeError>,
}

/// Reasons why a write has no outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Too many writes wait already. Nothing was queued.
    #[error("too many writes are waiting")]
    Overloaded,
    /// The writer has exceeded a rate limit. Nothing was queued.
    #[error(transparent)]
    RateLimited(#[from] RateLimited),
    /// No majority has free disk space, and this write would make the databases grow. Nothing was queued.
    #[error("the disk of a server is nearly full")]
    DiskFull,
    /// The sender has stored as much text as one account may. Nothing was queued.
    #[error("storage quota exceeded")]
    QuotaReached,
    /// No majority answered in time, and no leader received the write. It is certainly not stored.
    #[error("not stored: {missing}")]
    NotStored {
        /// Explanation for a user: the servers or links that are missing.
        missing: String,
    },
    /// A leader received the write, and its answer never came. The write may be stored now or later.
    #[error("outcome unknown: {missing}")]
    Unknown {
        /// Explanation for a user: the servers or links that are missing.
        missing: String,
    },
    /// This node is stopping.
    #[error("the server is stopping")]
    Stopping,
}

/// Queued writes, already packed into runs.
#[derive(Debug, Default)]
struct Queue {
    runs: VecDeque<Packed>,
    writes: usize,
    closed: bool,
}

/// Writes of one future run.
#[derive(Debug)]
struct Packed {
    tickets: Vec<Ticket>,
    commands: Vec<u8>,
    /// When the first of these writes is due: at its arrival, or after its `linger`.
    since: Instant,
}

/// Handle to the queue of writes.
#[derive(Debug, Clone)]
pub struct Proposer {
    clock: Clock,
    queue: Arc<Mutex<Queue>>,
    filled: Arc<Notify>,
    /// This node as a writer, with the epoch in which this process began.
    began: Writer,
    times: Histogram,
}

impl Proposer {
    /// Whether this process made a write, and not an earlier process of this node.
    pub fn made(&self, by: Writer) -> bool {
        by.device == self.began.device && by.epoch >= self.began.epoch
    }

    /// Times from the arrival of writes until their outcome is known.
    pub fn times(&self) -> &Histogram {
        &self.times
    }

    /// Queues one write. If this fails, the ticket is dropped without an answer.
    ///
    /// It waits up to `linger` for a write that is more urgent. So receipts share the entries and fsyncs of messages, or
    /// else of each other.
    ///
    /// # Errors
    /// [`ProposeError::Overloaded`] if the queue is full, [`ProposeError::Stopping`] at the end,
    /// [`ProposeError::NotStored`] if a voter may not know the command.
    pub fn submit(&self, command: &Command<'_>, ticket: Ticket, linger: Duration) -> Result<(), ProposeError> {
        // Nodes whose clocks agree propose at the same moment, so their entries share an fsync and a transaction. A wrong
        // clock loses only that saving.
        let due = self.clock.now() + self.clock.until_multiple_of(linger);
        {
            let mut queue = self.lock();
            if queue.closed {
                return Err(ProposeError::Stopping);
            }
            if queue.writes >= PROPOSALS_MAX || queue.runs.len() >= PROPOSED_RUNS_MAX {
                return Err(ProposeError::Overloaded);
            }
            queue.writes += 1;
            let has_capacity =
                |run: &Packed| run.tickets.len() < tunables().run_commands_max && run.commands.len() < RUN_FULL_BYTES;
            if !queue.runs.back().is_some_and(has_capacity) {
                queue.runs.push_back(Packed { tickets: Vec::new(), commands: Vec::new(), since: due });
            }
            let run = queue.runs.back_mut().expect("one was just made if there was none");
            postcard::to_extend(command, &mut run.commands)
                .expect("postcard writes every command into a growing buffer");
            run.tickets.push(ticket);
            run.since = run.since.min(due);
        }
        self.filled.notify_one();
        Ok(())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Queue> {
        self.queue.lock().expect("nobody panics while holding this lock")
    }

    /// Takes the oldest queued run. Beside `unanswered` runs it waits for `interval`, and for space in the window.
    ///
    /// Together they fit one run, so that they can be retried as one, and apply still has all their outcomes.
    async fn next_run(&self, unanswered: &VecDeque<Packed>, sent_at: Instant, interval: Duration) -> Packed {
        let fits = |next: &mut Packed| {
            let all = || unanswered.iter().chain([&*next]);
            unanswered.is_empty()
                || unanswered.len() < RUNS_IN_FLIGHT_MAX as usize
                    && all().map(|run| run.tickets.len()).sum::<usize>() <= tunables().run_commands_max
                    && all().map(|run| run.commands.len()).sum::<usize>() <= RUN_FULL_BYTES
        };
        while self.lock().runs.is_empty() {
            self.filled.notified().await;
        }
        while let Some(until) = self.lingers_until() {
            _ = timeout_at(until, self.filled.notified()).await;
        }
        if !unanswered.is_empty() {
            sleep_until(sent_at + interval).await;
        }
        let Some(run) = self.lock().runs.pop_front_if(fits) else { return std::future::pending().await };
        self.lock().writes -= run.tickets.len();
        // A full run leaves before it is due.
        Packed { since: run.since.min(self.clock.now()), ..run }
    }

    /// The time until which the only queued run still waits for further writes.
    fn lingers_until(&self) -> Option<Instant> {
        let runs = &self.lock().runs;
        runs.front().map(|run| run.since).filter(|&due| runs.len() == 1 && due > self.clock.now())
    }

    /// Queues one write and waits for its outcome.
    ///
    /// # Errors
    /// See [`ProposeError`].
    pub async fn propose(&self, command: &Command<'_>) -> Result<Outcome, ProposeError> {
        let (done, outcome) = oneshot::channel();
        self.submit(command, Ticket::Waiter(done), Duration::ZERO)?;
        outcome.await.unwrap_or(Err(ProposeError::Stopping))
    }
}

/// The task that hands the queued writes to the leader.
pub(in crate::raft) struct ProposerTask {
    entropy: Entropy,
    proposer: Proposer,
    route: Arc<Route>,
    store: LogStore,
    completions: mpsc::Sender<Vec<Completion>>,
    writer: Writer,
    /// Number of the first write that has no outcome yet.
    next_seq: u64,
    /// When a run last got its outcomes.
    committed_at: Instant,
    /// Steps by which the next epoch rises in addition, while the cluster knows a higher epoch of this node.
    leap: u64,
}

/// Reasons why a run has no outcomes.
#[derive(Debug)]
enum Unsettled {
    /// The cluster knows a higher epoch of this node. Nothing of the run is applied.
    Behind,
    Failed(ProposeError),
}

/// Result of sending a new run.
enum FirstAttempt {
    Applied {
        outcomes: Vec<Outcome>,
        took: Duration,
    },
    /// `handed_over` is whether the run may be applied nevertheless.
    Failed {
        handed_over: bool,
    },
}

/// Number of random bits in an epoch. Two processes that count from the same epoch still get different ones.
const EPOCH_RANDOM_BITS: u32 = 31;

/// Returns an epoch above `last` that no other process of this node has used.
///
/// `last` may be older than the newest one, after a restored copy. So the upper part is at least the time in seconds,
/// and the lower part is random.
fn next_epoch(last: u64, leap: u64, unix_s: u64, random: u32) -> u64 {
    let most = u64::from(u32::MAX);
    let counted = (last >> EPOCH_RANDOM_BITS).saturating_add(1 + leap);
    let upper = if unix_s < most { counted.max(unix_s) } else { counted };
    upper.min(most) << EPOCH_RANDOM_BITS | u64::from(random >> (32 - EPOCH_RANDOM_BITS))
}

impl ProposerTask {
    /// Starts the queue and its task. The new epoch is on disk when this returns.
    pub(in crate::raft) async fn start(
        entropy: Entropy,
        leadership: Leadership,
        sequencer: Sequencer,
        store: LogStore,
        completions: mpsc::Sender<Vec<Completion>>,
        fault_latch: &FaultLatch,
    ) -> std::io::Result<Proposer> {
        let epoch = match store.get(Value::Epoch)? {
            Some(bytes) => decode::<u64>(&bytes).map_err(std::io::Error::other)?,
            None => 0,
        };
        let writer = Writer { device: leadership.node(), epoch };
        let clock = leadership.clock();
        let queue = Arc::default();
        let filled = Arc::default();
        let proposer = Proposer { clock, queue, filled, began: writer, times: times() };
        let mut task = ProposerTask {
            entropy,
            proposer: proposer.clone(),
            route: Arc::new(Route { leadership, sequencer }),
            store,
            completions,
            writer,
            next_seq: 1,
            committed_at: clock.now(),
            leap: 0,
        };
        task.begin_epoch().await?;
        let began = task.writer;
        fault_latch.guard("proposing writes", task.run());
        Ok(Proposer { began, ..proposer })
    }

    async fn begin_epoch(&mut self) -> std::io::Result<()> {
        let random = self.entropy.bytes().map_err(std::io::Error::from)?;
        let unix_s = self.proposer.clock.unix_ms() / 1000;
        self.writer.epoch = next_epoch(self.writer.epoch, self.leap, unix_s, u32::from_be_bytes(random));
        self.next_seq = 1;
        let (done, synced) = oneshot::channel();
        let done = Box::new(move |result| {
            let _ = done.send(result);
        });
        self.store.put(Value::Epoch, encode(&self.writer.epoch), done);
        synced.await.map_err(std::io::Error::other)?
    }

    async fn run(mut self) {
        loop {
            let (Packed { tickets, commands, since, .. }, handed_over) = self.pipeline().await;
            let mut run = self.number(self.next_seq, tickets.len(), commands);
            let deadline = self.deadline(since);
            let mut result = self.settle(&run, deadline, handed_over).await;
            while matches!(result, Err(Unsettled::Behind)) && self.proposer.clock.now() < deadline {
                // The node was started from an older directory, and its clock is behind too.
                self.leap = self.leap.saturating_mul(2).max(1);
                if let Err(error) = self.begin_epoch().await {
                    tracing::error!(%error, "cannot begin a new epoch of writes");
                    break;
                }
                run = self.number(self.next_seq, tickets.len(), run.commands.clone());
                result = self.settle(&run, deadline, false).await;
            }
            let result = result.map_err(|unsettled| match unsettled {
                Unsettled::Failed(error) => error,
                Unsettled::Behind => {
                    let missing = "the cluster knows newer writes of this server; try again".to_owned();
                    ProposeError::NotStored { missing }
                }
            });
            if result.is_err()
                && let Err(error) = self.begin_epoch().await
            {
                tracing::error!(%error, "cannot begin a new epoch; all writes are refused");
                self.answer(tickets, result).await;
                return self.close().await;
            }
            self.complete(tickets, since, result).await;
        }
    }

    /// Sends each run once, for as long as that succeeds. Then returns all unanswered writes, and whether a leader may
    /// have logged any of them.
    async fn pipeline(&mut self) -> (Packed, bool) {
        let mut unanswered = VecDeque::<Packed>::new();
        let mut attempts = FuturesOrdered::new();
        let mut interval = RUN_INTERVAL_MIN;
        let mut sent_at = self.proposer.clock.now();
        let handed_over = loop {
            tokio::select! {
                biased;
                Some(attempt) = attempts.next() => {
                    let (outcomes, took) = match attempt {
                        FirstAttempt::Applied { outcomes, took } => (outcomes, took),
                        FirstAttempt::Failed { handed_over } => break handed_over,
                    };
                    let Packed { tickets, since, .. } = unanswered.pop_front().expect("each attempt has its writes");
                    interval = RUN_INTERVAL_MIN.max(took / RUNS_IN_FLIGHT_MAX);
                    self.complete(tickets, since, Ok(outcomes)).await;
                }
                packed = self.proposer.next_run(&unanswered, sent_at, interval) => {
                    let first_seq = self.next_seq + unanswered.iter().map(|run| run.tickets.len() as u64).sum::<u64>();
                    let run = self.number(first_seq, packed.tickets.len(), packed.commands.clone());
                    attempts.push_back(self.route.clone().first_attempt(run, self.deadline(packed.since)));
                    unanswered.push_back(packed);
                    sent_at = self.proposer.clock.now();
                }
            }
        };
        // Apply refuses a run whose predecessor is missing, so only the oldest decides whether any may be stored.
        let mut all = unanswered.pop_front().expect("each attempt has its writes");
        for later in unanswered {
            all.tickets.extend(later.tickets);
            all.commands.extend(later.commands);
        }
        if handed_over && all.tickets.len() >= tunables().run_commands_max && !self.proposer.lock().runs.is_empty() {
            trace_hooks::reached(EdgeCase::FullPipelineRetried);
        }
        (all, handed_over)
    }

    fn number(&self, first_seq: u64, count: usize, commands: Vec<u8>) -> Arc<OwnedRun> {
        let count = u32::try_from(count).expect("a run's length is bounded");
        Arc::new(OwnedRun { writer: self.writer, first_seq, count, commands })
    }

    /// When writes that arrived at `since` are abandoned. Waiting behind a run that has committed does not count.
    /// Otherwise the writes queued during a slow failover would time out just after the new leader has begun to commit.
    fn deadline(&self, since: Instant) -> Instant {
        since.max(self.committed_at) + WRITE_HOLD
    }

    /// Answers the oldest unanswered writes.
    async fn complete(&mut self, tickets: Vec<Ticket>, since: Instant, result: Result<Vec<Outcome>, ProposeError>) {
        let now = self.proposer.clock.now();
        self.proposer.times.observe((now - since).as_secs_f64());
        if result.is_ok() {
            self.leap = 0;
            self.committed_at = now;
            self.next_seq += tickets.len() as u64;
        }
        self.answer(tickets, result).await;
    }

    /// Hands a run to leaders until one answers, or until `deadline`. `handed_over` is whether one may have it already.
    async fn settle(
        &self,
        run: &Arc<OwnedRun>,
        deadline: Instant,
        mut handed_over: bool,
    ) -> Result<Vec<Outcome>, Unsettled> {
        let leadership = &self.route.leadership;
        // An attempt after the deadline could only turn "not stored" into "unknown".
        while self.proposer.clock.now() < deadline {
            let handed_over_before = handed_over;
            let attempt = timeout_at(deadline, self.route.attempt(run, &mut handed_over));
            match attempt.await {
                Ok(Some(outcomes)) => {
                    if is_out_of_sequence(&outcomes) {
                        // Another process has written from a copy of this directory. If the run was handed over before,
                        // it may have been applied before those writes.
                        return Err(if handed_over_before {
                            Unsettled::Failed(ProposeError::Unknown { missing: leadership.missing() })
                        } else {
                            Unsettled::Behind
                        });
                    }
                    return Ok(outcomes);
                }
                // There is no leader, or it is not ready yet.
                Ok(None) => leadership.changed_within(LEADER_RETRY_INTERVAL).await,
                Err(_) => break,
            }
        }
        let missing = leadership.missing();
        Err(Unsettled::Failed(if handed_over {
            ProposeError::Unknown { missing }
        } else {
            ProposeError::NotStored { missing }
        }))
    }

    async fn answer(&self, tickets: Vec<Ticket>, result: Result<Vec<Outcome>, ProposeError>) {
        let mut completions = Vec::with_capacity(tickets.len());
        let mut outcomes = result.map(Vec::into_iter);
        for ticket in tickets {
            let result = match &mut outcomes {
                Ok(outcomes) => Ok(outcomes.next().expect("a settled run has an outcome per command")),
                Err(error) => Err(error.clone()),
            };
            match ticket {
                Ticket::Service(ticket) => completions.push(Completion { ticket, result }),
                // The task that waited may have ended.
                Ticket::Waiter(waiter) => drop(waiter.send(result)),
            }
        }
        if !completions.is_empty() {
            // The service ends only with the whole process.
            let _ = self.completions.send(completions).await;
        }
    }

    async fn close(self) {
        let tickets = {
            let mut queue = self.proposer.lock();
            queue.closed = true;
            queue.runs.drain(..).flat_map(|run| run.tickets).collect()
        };
        self.answer(tickets, Err(ProposeError::Stopping)).await;
    }
}

/// Whether apply has refused a whole run, because its numbers do not continue those of its writer.
fn is_out_of_sequence(outcomes: &[Outcome]) -> bool {
    matches!(outcomes.first(), Some(Outcome::Refused(Refusal::SequenceGap | Refusal::StaleEpoch)))
}

/// The way of a run to the leader, which may be this node.
struct Route {
    leadership: Leadership,
    sequencer: Sequencer,
}

impl Route {
    async fn first_attempt(self: Arc<Self>, run: Arc<OwnedRun>, deadline: Instant) -> FirstAttempt {
        let clock = self.leadership.clock();
        let mut handed_over = false;
        let began = clock.now();
        if began >= deadline {
            return FirstAttempt::Failed { handed_over };
        }
        match timeout_at(deadline, self.attempt(&run, &mut handed_over)).await.ok().flatten() {
            // Runs are forwarded on different streams, so this one may have overtaken its predecessor.
            Some(outcomes) if is_out_of_sequence(&outcomes) => FirstAttempt::Failed { handed_over: false },
            Some(outcomes) => FirstAttempt::Applied { outcomes, took: clock.now() - began },
            None => FirstAttempt::Failed { handed_over },
        }
    }

    /// Hands the run over once. `handed_over` becomes true as soon as a leader may have received the run.
    async fn attempt(&self, run: &Arc<OwnedRun>, handed_over: &mut bool) -> Option<Vec<Outcome>> {
        let leader = self.leadership.leader()?;
        let before = mem::replace(handed_over, true);
        if leader == self.leadership.node() {
            if !self.leadership.reaches_majority() {
                // This leader is cut off. It does not log the run, which is then certainly not stored.
                *handed_over = before;
                return None;
            }
            let answer = tokio::select! {
                biased;
                answer = self.sequencer.submit(run.clone()) => answer,
                () = self.leadership.not_any_more(leader) => return None,
            };
            if answer == Err(SequencerError::Refused) {
                *handed_over = before;
            }
            return answer.ok();
        }
        let Some(peer) = self.leadership.peers().find(leader).filter(|peer| peer.is_connected()) else {
            *handed_over = before;
            return None;
        };
        let request = PeerRequest::Forward(run.as_wire());
        let answer = tokio::select! {
            answer = peer.call(Lane::Forward, &request, WRITE_HOLD) => answer,
            // The old leader may have received the run. The next one is asked under the same numbers, and its answer
            // settles that.
            () = self.leadership.not_any_more(leader) => return None,
        };
        match answer {
            Ok(PeerReply::Forwarded(outcomes)) if outcomes.len() == run.count as usize => Some(outcomes),
            Ok(PeerReply::NotLeader { .. } | PeerReply::Overloaded) | Err(CallError::Unreachable) => {
                *handed_over = before;
                None
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epoch_is_not_reused_after_a_rollback() {
        let now = 1_700_000_000;
        // A node that never wrote, and epochs far below the clock.
        for old in [0, 1, 77] {
            assert!(next_epoch(old, 0, now, 0) > old);
            assert!(next_epoch(old, 0, 0, 0) > old, "with a clock at 1970");
        }
        let first = next_epoch(0, 0, now, 7);
        let mut last = first;
        for random in [u32::MAX, 0, 5] {
            let next = next_epoch(last, 0, now, random);
            assert!(next > last);
            last = next;
        }
        // After a restored copy, with a clock that stands still, the random part differs, or the additional steps lead
        // above the old epoch.
        assert_ne!(next_epoch(0, 0, now, 1 << 5), first);
        assert!(next_epoch(first, 1 << 20, 0, 0) > last);
        assert!(next_epoch(u64::MAX, u64::MAX - 1, u64::MAX, u32::MAX) <= i64::MAX as u64);
    }
}
