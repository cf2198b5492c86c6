//! Parts that both dialects share: the client of a session, and the writes and jobs in flight.

use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use node_base::fairness::fair_queue::{Bounds, FairQueue};
use node_base::fairness::network::Network;
use node_base::fairness::reservation::Busy;
use node_base::limits::{ANSWERS_PER_CONNECTION_MAX, ANSWERS_WAITING_MAX};
use node_consensus::raft::io::propose::{ProposeError, Ticket};
use tokio::task::JoinSet;
use wire::codec::Codec;
use wire::replication::command::Command;

use super::backend::{Backend, Cluster};
use crate::connection::bridge::{AnswerMemory, ConnId, ConnKey, Origin, Outgoing};

/// Client of a session, as one connection or gRPC call.
#[derive(Debug, Clone)]
pub(super) struct Client {
    pub(super) conn: ConnId,
    /// Subnet and connection, the keys of its requests in fair queues.
    pub(super) origin: Origin,
    pub(super) codec: Codec,
    /// Proof for the password queue that the client is still connected, see
    /// [`Passwords::while_connected`](super::auth::passwords::Passwords::while_connected).
    pub(super) connected: Option<Arc<()>>,
}

impl Client {
    pub(super) fn new(conn: ConnId, origin: Origin, codec: Codec) -> Client {
        Client { conn, origin, codec, connected: None }
    }
}

/// Ticket of a write that a session waits for. It names the session's dialect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionTicket {
    Legacy(u64),
    V2(u64),
}

impl SessionTicket {
    /// Returns the number that stands for the ticket in the queue of writes. Its lowest bit is the dialect.
    fn number(self) -> u64 {
        match self {
            SessionTicket::Legacy(write) => write << 1,
            SessionTicket::V2(write) => write << 1 | 1,
        }
    }

    /// Returns the ticket for which this number stands in the queue of writes.
    pub(super) fn from_number(number: u64) -> SessionTicket {
        let dialect = if number & 1 == 0 { SessionTicket::Legacy } else { SessionTicket::V2 };
        dialect(number >> 1)
    }
}

/// In-flight writes and jobs of one dialect, and the messages that wait to be sent.
///
/// `W` finds the request that waits for a write, and `D` is the result of a job.
pub(super) struct Work<C, W, D> {
    pub(super) backend: Backend<C>,
    /// Creates the tickets of this dialect.
    ticket: fn(u64) -> SessionTicket,
    next_write: u64,
    writes: HashMap<u64, W>,
    /// Jobs of connections that have [`ANSWERS_PER_CONNECTION_MAX`] in flight. They are not tasks yet, because a
    /// connection may request hundreds of replies and read none.
    waiting: FairQueue<Network, ConnKey, Job<C, D>>,
    jobs: JoinSet<Ended<D>>,
    pub(super) out: Vec<Outgoing>,
}

/// Job of a client that has not begun.
struct Job<C, D> {
    answer_bytes: usize,
    /// Proof that the client is still connected, for a job that hashes a password.
    connected: Option<Arc<()>>,
    run: Run<C, D>,
}

type Run<C, D> = Box<dyn FnOnce(Result<Backend<C>, Busy>) -> Pin<Box<dyn Future<Output = D> + Send>> + Send>;

/// Result of a job, with the memory of its reply and the fair-queue key under which it is in flight.
type Ended<D> = (D, Option<AnswerMemory>, Option<Origin>);

impl<C: Cluster, W, D: Send + 'static> Work<C, W, D> {
    pub(super) fn new(backend: Backend<C>, ticket: fn(u64) -> SessionTicket) -> Self {
        let waiting = FairQueue::new(Bounds {
            waiting_max: ANSWERS_WAITING_MAX,
            waiting_per_key_max: ANSWERS_WAITING_MAX,
            in_flight_per_key_max: ANSWERS_PER_CONNECTION_MAX,
        });
        Work { backend, ticket, next_write: 0, writes: HashMap::new(), waiting, jobs: JoinSet::new(), out: Vec::new() }
    }

    /// Time for deadlines and delays.
    pub(super) fn now(&self) -> Instant {
        self.backend.clock.monotonic()
    }

    /// Queues a write of a session. [`Work::written`] returns `waiting` when the outcome arrives.
    ///
    /// # Errors
    /// [`ProposeError`] when the write cannot be queued.
    pub(super) fn submit(&mut self, command: &Command<'_>, waiting: W) -> Result<(), ProposeError> {
        self.submit_lingering(command, waiting, Duration::ZERO)
    }

    /// Like [`Work::submit`], for a write that may wait for others to share its log entry.
    pub(super) fn submit_lingering(
        &mut self,
        command: &Command<'_>,
        waiting: W,
        linger: Duration,
    ) -> Result<(), ProposeError> {
        let ticket = (self.ticket)(self.next_write);
        self.backend.cluster.submit(command, Ticket::Service(ticket.number()), linger)?;
        self.writes.insert(self.next_write, waiting);
        self.next_write += 1;
        Ok(())
    }

    /// Ends a write, by the number in its [`SessionTicket`].
    pub(super) fn written(&mut self, write: u64) -> Option<W> {
        self.writes.remove(&write)
    }

    /// Begins a job, or lets it wait for earlier ones of its connection. `run` is called when `answer_bytes` of memory
    /// are reserved for the answer, or with [`Busy`] when too many requests wait. A job that `hashes` a password goes
    /// behind others when its client has left.
    pub(super) fn spawn<F: Future<Output = D> + Send + 'static>(
        &mut self,
        client: &mut Client,
        hashes: bool,
        answer_bytes: usize,
        run: impl FnOnce(Result<Backend<C>, Busy>) -> F + Send + 'static,
    ) {
        let connected = hashes.then(|| client.connected.get_or_insert_default().clone());
        let job = Job { answer_bytes, connected, run: Box::new(|backend| Box::pin(run(backend))) };
        if client.conn.is_call() {
            // A gRPC call has already reserved memory for its answer, and keeps it for longer.
            let running = (job.run)(Ok(self.backend_for(client.origin, job.connected.as_ref())));
            self.jobs.spawn(async move { (running.await, None, None) });
            return;
        }
        if let Some(displaced) = self.waiting.push(client.origin.network, client.origin.connection, job) {
            let refusing = (displaced.run)(Err(Busy));
            self.jobs.spawn(async move { (refusing.await, None, None) });
        }
        self.begin();
    }

    /// Begins a job that must not wait for others. It may use no query thread, and its answer must be short.
    pub(super) fn spawn_at_once<F: Future<Output = D> + Send + 'static>(
        &mut self,
        client: &Client,
        run: impl FnOnce(Backend<C>) -> F,
    ) {
        let running = run(self.backend_for(client.origin, None));
        self.jobs.spawn(async move { (running.await, None, None) });
    }

    /// Begins the waiting jobs that the fair queue releases, each as a task of its own.
    fn begin(&mut self) {
        while let Some((network, connection, Job { answer_bytes, connected, run })) = self.waiting.begin() {
            let origin = Origin { network, connection };
            let backend = self.backend_for(origin, connected.as_ref());
            self.jobs.spawn(async move {
                let (admitted, held) = match backend.answers.reserve(network, connection, answer_bytes).await {
                    Ok(reserved) => (Ok(backend), Some(Box::new(reserved))),
                    Err(busy) => (Err(busy), None),
                };
                (run(admitted).await, held, Some(origin))
            });
        }
    }

    fn backend_for(&self, origin: Origin, connected: Option<&Arc<()>>) -> Backend<C> {
        let mut backend = self.backend.asked_from(origin);
        if let Some(connected) = connected {
            backend.passwords = backend.passwords.while_connected(connected);
        }
        backend
    }

    /// Returns the result of the next job that ends, with the memory that is reserved for the answer; `None` while no
    /// job runs.
    pub(super) async fn next_ended(&mut self) -> Option<(D, Option<AnswerMemory>)> {
        // Nothing aborts a job, so a failed one has panicked. The panic goes on here, or the bug would stay hidden.
        let ended = self.jobs.join_next().await?;
        let (done, held, place) = ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        if let Some(Origin { network, connection }) = place {
            self.waiting.done(network, connection);
            self.begin();
        }
        Some((done, held))
    }

    /// Drops the jobs of a closed connection that have not begun, or wait for memory.
    pub(super) fn closed(&mut self, client: &Client) {
        if !client.conn.is_call() {
            self.waiting.forget(client.origin.network, client.origin.connection);
            self.backend.answers.forget(client.origin.network, client.origin.connection);
        }
    }
}
