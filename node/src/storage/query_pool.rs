//! Threads for queries, so that no read delays the async thread or the apply thread.
//!
//! Networks take turns, and within a network its connections, each with one query at a time. So a connection with five
//! hundred expensive queries holds up only itself.

use std::fmt;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;

use tokio::sync::oneshot;

use super::apply::ApplyThread;
use super::disk_trouble::Alarm;
use super::make_way;
use super::query::{QueryError, StateReader};
use super::schema::OpenError;
use crate::fairness::network::Network;
use crate::fairness::turns::{Bounds, Turns};
use crate::limits::QUERY_NICE;

/// Queries that may wait. At some tens of microseconds each, they take a fraction of a second. Further ones are refused
/// as busy, beginning with those of whoever has most.
const QUEUE_MAX: usize = 4096;

const BOUNDS: Bounds = Bounds {
    waiting_max: QUEUE_MAX,
    waiting_per_key_max: QUEUE_MAX,
    // The other threads stay free for other connections.
    under_way_per_key_max: 1,
};

type QueryJob = Box<dyn FnOnce(&StateReader) + Send>;

/// Number of a connection within its network.
type ConnNumber = u64;

/// Turn for the queries of the node itself.
const OURSELVES: (Network, ConnNumber) = (Network::V4([0; 4]), 0);

/// Handle to the query threads. The threads stop when the last handle is dropped.
#[derive(Clone)]
pub struct Queries {
    handle: Arc<Handle>,
    alarm: Alarm,
    writer: Option<ApplyThread>,
    turn: (Network, ConnNumber),
    /// Reader of [`Queries::on_this_thread`].
    #[cfg(test)]
    reader: Option<Arc<Mutex<StateReader>>>,
}

/// Owner of the threads, which end when this value is dropped.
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
    turns: Turns<Network, ConnNumber, QueryJob>,
    closed: bool,
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, PoolState> {
        self.state.lock().expect("no holder of this lock can panic: jobs run without it")
    }
}

impl fmt::Debug for Queries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queries").field("turn", &self.turn).finish_non_exhaustive()
    }
}

impl Queries {
    /// Opens `threads` readers of the database at `path`, each on a thread of its own. A read that shows a failing or
    /// damaged disk raises `alarm`.
    ///
    /// # Errors
    /// [`OpenError`] if the database cannot be opened, or a thread cannot be started.
    pub fn start(path: &Path, threads: usize, alarm: Alarm) -> Result<Queries, OpenError> {
        let state = Mutex::new(PoolState { turns: Turns::new(BOUNDS), closed: false });
        let handle = Handle(Arc::new(Queue { state, changed: Condvar::new() }));
        for number in 0..threads {
            let reader = StateReader::open(path)?;
            let queue = Arc::clone(&handle.0);
            thread::Builder::new()
                .name(format!("query-{number}"))
                .spawn(move || serve(&reader, &queue))
                .map_err(|source| OpenError::Io { path: path.to_owned(), source })?;
        }
        Ok(Queries {
            handle: Arc::new(handle),
            alarm,
            writer: None,
            turn: OURSELVES,
            #[cfg(test)]
            reader: None,
        })
    }

    /// Makes each query see all entries that `writer` has answered before it.
    #[must_use]
    pub fn beside(self, writer: ApplyThread) -> Queries {
        Queries { writer: Some(writer), ..self }
    }

    /// A handle to the same threads, whose queries do not wait for the writer. They may miss the newest entries.
    pub fn ignoring_the_writer(&self) -> Queries {
        Queries { writer: None, ..self.clone() }
    }

    /// Runs every query at once on the thread that asks, so that answers come in the same order every time.
    #[cfg(test)]
    pub(crate) fn on_this_thread(path: &Path) -> Queries {
        let reader = Some(Arc::new(Mutex::new(StateReader::open(path).unwrap())));
        Queries { reader, ..Queries::start(path, 0, Alarm::default()).unwrap() }
    }

    /// A handle to the same threads, whose queries take the turns of one connection.
    pub fn asked_by(&self, network: Network, line: u64) -> Queries {
        Queries { turn: (network, line), ..self.clone() }
    }

    /// Runs `query` on one consistent state.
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
        let alarm = self.alarm.clone();
        self.push(Box::new(move |reader: &StateReader| {
            // Nobody needs the answer any more when the asking connection is gone.
            if !answer.is_closed() {
                let result = reader.snapshot(query);
                if let Err(error) = &result {
                    alarm.raise_if_disk("cannot read state.db", error);
                }
                let _ = answer.send(result);
            }
        }));
        // A dropped job has found no place in the queue, or has lost its place to another.
        answered.await.unwrap_or(Err(QueryError::Busy))
    }

    fn push(&self, job: QueryJob) {
        #[cfg(test)]
        if let Some(reader) = &self.reader {
            return job(&reader.lock().unwrap());
        }
        let (network, line) = self.turn;
        let displaced = self.handle.0.lock().turns.push(network, line, job);
        self.handle.0.changed.notify_one();
        drop(displaced);
    }
}

fn serve(reader: &StateReader, queue: &Queue) {
    make_way(QUERY_NICE);
    let mut state = queue.lock();
    loop {
        if let Some((network, line, job)) = state.turns.begin() {
            drop(state);
            job(reader);
            state = queue.lock();
            state.turns.done(network, line);
        } else if state.closed {
            return;
        } else {
            state = queue.changed.wait(state).expect("no holder of this lock can panic: jobs run without it");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::state::StateDb;

    #[test]
    fn queries_run_beside_each_other_and_stop_with_the_last_handle() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let _db = StateDb::open(&path).unwrap();
        let queries = Queries::start(&path, 2, Alarm::default()).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            // The first query waits for the second, so only two threads can answer both.
            let (first_tx, first_rx) = std::sync::mpsc::channel();
            let first = queries.run(move |_| Ok(first_rx.recv().is_ok()));
            let other = queries.asked_by(Network::V4([127, 0, 0, 1]), 1);
            let second = other.run(move |reader| {
                let applied = reader.applied()?;
                first_tx.send(()).map_err(|_| QueryError::Busy)?;
                Ok(applied)
            });
            let (first, second) = tokio::join!(first, second);
            assert!(first.unwrap());
            assert_eq!(second.unwrap(), None);
        });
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

    #[test]
    fn a_full_queue_refuses() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let _db = StateDb::open(&path).unwrap();
        let queries = Queries::start(&path, 1, Alarm::default()).unwrap();
        let free = kept_busy(&queries);
        for _ in 0..QUEUE_MAX {
            queries.push(Box::new(|_| {}));
        }
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        assert!(matches!(runtime.block_on(queries.run(|reader| reader.applied())), Err(QueryError::Busy)));
        let other = queries.asked_by(Network::V4([127, 0, 0, 1]), 1);
        let asked = async {
            let answer = other.run(|reader| reader.applied());
            drop(free);
            answer.await
        };
        assert!(runtime.block_on(asked).is_ok(), "one of the many gives way");
    }

    #[test]
    fn a_connection_that_asks_much_waits_for_itself() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let _db = StateDb::open(&path).unwrap();
        let queries = Queries::start(&path, 1, Alarm::default()).unwrap();
        let free = kept_busy(&queries);
        let (order, done) = std::sync::mpsc::channel();
        let ask = |last: u8, line, name: &'static str| {
            let order = order.clone();
            let asker = queries.asked_by(Network::V4([127, 0, 0, last]), line);
            asker.push(Box::new(move |_| order.send(name).unwrap()));
        };
        for _ in 0..3 {
            ask(1, 1, "greedy");
        }
        ask(1, 2, "neighbour");
        ask(2, 1, "stranger");
        drop((free, order));
        assert_eq!(done.iter().collect::<Vec<_>>(), ["greedy", "stranger", "neighbour", "greedy", "greedy"]);
    }
}
