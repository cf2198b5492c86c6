//! Thread pool for queries, so that no read blocks the async thread or the apply thread.
//!
//! The queue is fair. It serves subnets round-robin, and within a subnet it serves accounts and anonymous connections
//! round-robin, running at most one query for each. An account with five hundred expensive queries therefore delays
//! only itself.

use std::fmt;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;

use node_base::fairness::fair_queue::{Bounds, FairQueue};
use node_base::fairness::network::Network;
use tokio::sync::oneshot;

use crate::fault::FaultLatch;
use crate::lower_thread_priority;
use crate::machine::apply::ApplyThread;
use crate::machine::state::OpenError;
use crate::query::{QueryError, StateReader};

/// Scheduling niceness of the query threads. At normal priority, large reads by a few clients would delay the delivery
/// of everybody's messages.
const QUERY_NICE: i32 = 7;

/// Maximum number of queued queries. At some tens of microseconds each, they take a fraction of a second. Beyond that,
/// queries are rejected as busy (load shedding), starting with the client that has the most.
const QUEUE_MAX: usize = 4096;

const BOUNDS: Bounds = Bounds {
    waiting_max: QUEUE_MAX,
    waiting_per_key_max: QUEUE_MAX,
    // One client occupies at most one thread, so the other threads stay available to other clients.
    in_flight_per_key_max: 1,
};

type QueryJob = Box<dyn FnOnce(&StateReader) + Send>;

/// Identifies a connection, or an account (see [`Queries::for_account`]), within its subnet.
type ConnNumber = u64;

/// Fair queue key for the node's own queries.
const INTERNAL_KEY: (Network, ConnNumber) = (Network::V4([0; 4]), 0);

/// Handle to the query threads. The threads stop when the last handle is dropped.
#[derive(Clone)]
pub struct Queries {
    handle: Arc<Handle>,
    fault_latch: FaultLatch,
    writer: Option<ApplyThread>,
    queue_key: (Network, ConnNumber),
    /// Replaces the threads in tests; see [`Queries::on_this_thread`].
    inline: Option<Arc<Mutex<InlineReader>>>,
}

/// A reader that runs queries on the calling thread, and counts them.
struct InlineReader {
    reader: StateReader,
    queries_run: usize,
}

/// Keeps the query threads running. Dropping this value makes them exit once the queue is empty.
struct Handle(Arc<Queue>);

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.lock().closed = true;
        self.0.changed.notify_all();
    }
}

struct Queue {
    state: Mutex<PoolState>,
    changed: Condvar,
}

struct PoolState {
    queue: FairQueue<Network, ConnNumber, QueryJob>,
    closed: bool,
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, PoolState> {
        self.state.lock().expect("no holder of this lock can panic: jobs run without it")
    }
}

impl fmt::Debug for Queries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queries").field("queue_key", &self.queue_key).finish_non_exhaustive()
    }
}

impl Queries {
    /// Opens `threads` readers of the database at `path`, each on its own thread. A read that hits a disk error or
    /// corruption raises a fault on `fault_latch`.
    ///
    /// # Errors
    /// [`OpenError`] if the database cannot be opened, or a thread cannot be started.
    pub fn start(path: &Path, threads: usize, fault_latch: FaultLatch) -> Result<Queries, OpenError> {
        let state = Mutex::new(PoolState { queue: FairQueue::new(BOUNDS), closed: false });
        let handle = Handle(Arc::new(Queue { state, changed: Condvar::new() }));
        for number in 0..threads {
            let reader = StateReader::open(path)?;
            let queue = Arc::clone(&handle.0);
            thread::Builder::new()
                .name(format!("query-{number}"))
                .spawn(move || serve(&reader, &queue))
                .map_err(|source| OpenError::Io { path: path.to_owned(), source })?;
        }
        Ok(Queries { handle: Arc::new(handle), fault_latch, writer: None, queue_key: INTERNAL_KEY, inline: None })
    }

    /// Makes each query wait until the apply thread `writer` has committed to SQLite all writes that it has
    /// acknowledged. A query then sees every write that was answered before the query began (docs/adr/0039).
    #[must_use]
    pub fn beside(self, writer: ApplyThread) -> Queries {
        Queries { writer: Some(writer), ..self }
    }

    /// Returns a handle whose queries do not wait for the apply thread to commit. Such queries may miss the newest
    /// writes.
    pub fn without_commit_wait(&self) -> Queries {
        Queries { writer: None, ..self.clone() }
    }

    /// For tests: runs every query synchronously on the calling thread, so that results arrive in a deterministic order.
    pub fn on_this_thread(path: &Path) -> Queries {
        let reader = StateReader::open(path).expect("the test has a state");
        let inline = Some(Arc::new(Mutex::new(InlineReader { reader, queries_run: 0 })));
        Queries { inline, ..Queries::start(path, 0, FaultLatch::default()).expect("no thread is started") }
    }

    /// For tests: returns the number of queries that a handle from [`Queries::on_this_thread`] has run.
    pub fn count(&self) -> usize {
        let inline = self.inline.as_ref().expect("only the queries of `on_this_thread` are counted");
        inline.lock().expect("no query panics").queries_run
    }

    /// Returns a handle whose queries count towards the fair share of one client connection.
    pub fn for_connection(&self, network: Network, connection: u64) -> Queries {
        Queries { queue_key: (network, connection), ..self.clone() }
    }

    /// Returns a handle whose queries count towards the fair share of one account, in the subnet of this handle. The
    /// account then occupies at most one thread from that subnet, however many connections it opens.
    pub fn for_account(&self, user: u64) -> Queries {
        // The inverted user id has its high bits set, so it cannot equal a connection number.
        self.for_connection(self.queue_key.0, !user)
    }

    /// Runs `query` on a query thread, against one consistent snapshot of the database.
    ///
    /// # Errors
    /// The error of the query, or [`QueryError::Busy`] when too many queries wait, or the disk hangs.
    pub async fn run<T: Send + 'static>(
        &self,
        query: impl FnOnce(&StateReader) -> Result<T, QueryError> + Send + 'static,
    ) -> Result<T, QueryError> {
        if let Some(writer) = &self.writer
            && !writer.publish().await
        {
            return Err(QueryError::Busy);
        }

        let (answer, answered) = oneshot::channel();
        let fault_latch = self.fault_latch.clone();
        self.push(Box::new(move |reader: &StateReader| {
            // The query is skipped if its caller has stopped waiting, for example because the client has disconnected.
            if !answer.is_closed() {
                let result = reader.snapshot(query);
                if let Err(error) = &result {
                    fault_latch.raise_if_disk("cannot read state.db", error);
                }
                let _ = answer.send(result);
            }
        }));
        // The channel closes without an answer if the full queue has rejected or evicted the job.
        answered.await.unwrap_or(Err(QueryError::Busy))
    }

    fn push(&self, job: QueryJob) {
        if let Some(inline) = &self.inline {
            let mut inline = inline.lock().expect("no query panics");
            inline.queries_run += 1;
            return job(&inline.reader);
        }

        let (network, connection) = self.queue_key;
        let displaced = self.handle.0.lock().queue.push(network, connection, job);
        self.handle.0.changed.notify_one();
        drop(displaced);
    }
}

fn serve(reader: &StateReader, queue: &Queue) {
    lower_thread_priority(QUERY_NICE);
    let mut state = queue.lock();
    loop {
        if let Some((network, connection, job)) = state.queue.begin() {
            drop(state);
            job(reader);
            state = queue.lock();
            state.queue.done(network, connection);
        } else if state.closed {
            return;
        } else {
            state = queue.changed.wait(state).expect("no holder of this lock can panic: jobs run without it");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::machine::state::StateDb;

    fn pool(threads: usize) -> (tempfile::TempDir, StateDb, Queries) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let db = StateDb::open(&path).unwrap();
        (directory, db, Queries::start(&path, threads, FaultLatch::default()).unwrap())
    }

    #[tokio::test]
    async fn queries_run_concurrently_and_stop_with_the_last_handle() {
        let (_directory, _db, queries) = pool(2);
        // The first query waits for the second, so only two threads can answer both.
        let (first_tx, first_rx) = std::sync::mpsc::channel();
        let first = queries.run(move |_| Ok(first_rx.recv().is_ok()));
        let other = queries.for_connection(Network::V4([127, 0, 0, 1]), 1);
        let second = other.run(move |reader| {
            let applied = reader.applied()?;
            first_tx.send(()).map_err(|_| QueryError::Busy)?;
            Ok(applied)
        });
        let (first, second) = tokio::join!(first, second);
        assert!(first.unwrap());
        assert_eq!(second.unwrap(), None);
    }

    /// Keeps a thread busy until the returned sender is dropped.
    fn kept_busy(queries: &Queries) -> std::sync::mpsc::Sender<()> {
        let (free, busy) = std::sync::mpsc::channel();
        let (begun, has_begun) = std::sync::mpsc::channel();
        queries.push(Box::new(move |_| {
            begun.send(()).unwrap();
            let _ = busy.recv();
        }));
        has_begun.recv().unwrap();
        free
    }

    #[tokio::test]
    async fn full_queue_sheds_load() {
        let (_directory, _db, queries) = pool(1);
        let free = kept_busy(&queries);
        for _ in 0..QUEUE_MAX {
            queries.push(Box::new(|_| {}));
        }
        assert_matches!(queries.run(|reader| reader.applied()).await, Err(QueryError::Busy));
        let other = queries.for_connection(Network::V4([127, 0, 0, 1]), 1);
        let answer = other.run(|reader| reader.applied());
        drop(free);
        assert!(answer.await.is_ok(), "a query of the heaviest client is evicted");
    }

    #[test]
    fn busy_connection_delays_only_itself() {
        let (_directory, _db, queries) = pool(1);
        let free = kept_busy(&queries);
        let (order, done) = std::sync::mpsc::channel();
        let ask = |last: u8, connection, name: &'static str| {
            let order = order.clone();
            let requester = queries.for_connection(Network::V4([127, 0, 0, last]), connection);
            requester.push(Box::new(move |_| order.send(name).unwrap()));
        };
        for _ in 0..3 {
            ask(1, 1, "heavy");
        }
        ask(1, 2, "neighbour");
        ask(2, 1, "other subnet");
        drop((free, order));
        assert_eq!(done.iter().collect::<Vec<_>>(), ["heavy", "other subnet", "neighbour", "heavy", "heavy"]);
    }
}
