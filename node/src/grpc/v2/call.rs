//! Runs each `samira.v2` call as an in-process connection to the service. Such a connection speaks SAMIRA/2 and lives
//! for one request or one stream.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use node_base::fairness::network::Network;
use node_base::fairness::quota::{FairQuota, QuotaPermit};
use node_base::limits::GRPC_WRITES_IN_FLIGHT_MAX;
use serde::Serialize;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot, watch};
use tonic::Status;
use wire::codec::append_samira2_frame;
use wire::session::server::Identity;
use wire::v2::Code;
use wire::v2::reply::Error;

use super::frames::{FromService, ToService};
use crate::connection::bridge::{
    AnswerMemory, CallFrames, CallOptions, CallReplies, ConnId, Event, InputBatch, Outgoing, OutgoingKind, Security,
};
use crate::grpc::caller::Caller;
use crate::grpc::status::{refusal, status};
use crate::service::Verifier;
use crate::service::auth::bearer;

/// Streams of events and of writes that are open at once on all connections, shared by networks. They are for programs;
/// people's clients use sockets, which cost a fraction.
const GRPC_STREAMS_MAX: usize = 512;

/// Frames that wait for an event stream. A client that leaves more is disconnected, and continues from its cursor.
const GRPC_EVENTS_WAITING_MAX: usize = 1024;

/// Channels between the gRPC thread and the service.
#[derive(Debug, Clone)]
pub struct CallPort {
    /// Requests to the service.
    pub batches: mpsc::Sender<InputBatch>,
    /// Replies and events from the service.
    pub replies: CallReplies,
}

/// Factory of calls; clones share its counters.
#[derive(Debug, Clone)]
pub(in crate::grpc) struct Calls {
    port: CallPort,
    verifier: Arc<Verifier>,
    next: Arc<AtomicU64>,
    streams: FairQuota<Network>,
    stopped: watch::Receiver<bool>,
}

/// Id of a call's only request, and of a stream's first one.
pub(super) const FIRST: u64 = 1;

impl Calls {
    /// Creates the factory. `stopped` becomes `true` when the server stops.
    pub(in crate::grpc) fn new(port: CallPort, verifier: Verifier, stopped: watch::Receiver<bool>) -> Calls {
        Calls {
            port,
            verifier: Arc::new(verifier),
            next: Arc::default(),
            streams: FairQuota::new(GRPC_STREAMS_MAX),
            stopped,
        }
    }

    /// Returns when the server stops.
    pub(super) async fn stopping(&self) {
        // A missing sender also means that the server stops.
        let _ = self.stopped.clone().wait_for(|stop| *stop).await;
    }

    /// Returns the device of the caller's token, and its user.
    ///
    /// # Errors
    /// A refusal when the token is missing, not valid, sent without encryption, or cannot be checked now.
    pub(super) async fn identify(&self, caller: &Caller) -> Result<Identity, Status> {
        let Some(bearer) = caller.bearer else {
            let text = "this call needs a token: `authorization: Bearer TOKEN`, see LogIn";
            return Err(refusal(Code::NotLoggedIn, text));
        };
        if caller.secure() == Security::Plain {
            return Err(refusal(Code::PlaintextRefused, "tokens require TLS"));
        }
        let who = bearer::verify(&self.verifier.0, caller.origin(), bearer).await?;
        caller.note_login();
        Ok(who)
    }

    /// Sends one request under its name, and returns what `read` takes from the reply.
    ///
    /// # Errors
    /// The service's refusal, as a status.
    pub(super) async fn ask<T>(
        &self,
        caller: &Caller,
        who: Option<Identity>,
        options: CallOptions,
        name: &'static str,
        request: &impl Serialize,
        read: impl FnOnce(FromService<'_>) -> Option<T>,
    ) -> Result<T, Status> {
        let mut call = self.begin(caller, who, options, 1)?;
        call.send(FIRST, name, request)?;
        let mut outgoing = call.next().await.ok_or_else(gone)?;
        match FromService::decode(&mut outgoing.bytes)? {
            FromService { error: Some(error), .. } => Err(status(&error)),
            FromService { re: None, .. } => Err(gone()),
            reply => read(reply).ok_or_else(|| {
                let text = "this seq was already used for a write of another kind";
                status(&Error { code: Code::NumberTaken, text, retry_ms: 0 })
            }),
        }
    }

    /// Begins a stream of events.
    ///
    /// # Errors
    /// [`Code::Busy`] when too many streams are open.
    pub(super) fn listen(
        &self,
        caller: &Caller,
        who: Identity,
        options: CallOptions,
    ) -> Result<(Call, QuotaPermit<Network>), Status> {
        let permit = self.permit(caller)?;
        Ok((self.begin(caller, Some(who), options, GRPC_EVENTS_WAITING_MAX)?, permit))
    }

    /// Begins a stream of writes, of which at most [`GRPC_WRITES_IN_FLIGHT_MAX`] are in flight.
    ///
    /// # Errors
    /// [`Code::Busy`] when too many streams are open.
    pub(super) fn take_writes(&self, caller: &Caller, who: Identity) -> Result<(Call, QuotaPermit<Network>), Status> {
        let permit = self.permit(caller)?;
        Ok((self.begin(caller, Some(who), CallOptions::default(), GRPC_WRITES_IN_FLIGHT_MAX)?, permit))
    }

    fn permit(&self, caller: &Caller) -> Result<QuotaPermit<Network>, Status> {
        self.streams.take(caller.origin().network, 1).ok_or_else(|| busy("too many streams are open"))
    }

    fn begin(
        &self,
        caller: &Caller,
        who: Option<Identity>,
        options: CallOptions,
        capacity: usize,
    ) -> Result<Call, Status> {
        let end = self.port.batches.clone().try_reserve_owned().map_err(|_| busy("too many calls are waiting"))?;
        let conn = ConnId::of_call(self.next.fetch_add(1, Ordering::Relaxed));
        let CallFrames { frames, closed } =
            self.port.replies.expect(conn, caller.origin().network, options.listens, capacity);
        let call = Call { port: self.port.clone(), conn, frames, closed, untaken: Untaken::default(), end: Some(end) };
        let called = Event::Called { conn, origin: caller.origin(), secure: caller.secure(), who, options };
        call.push(InputBatch { events: vec![called], ..InputBatch::default() })?;
        Ok(call)
    }
}

/// Memory of the last message that a call received. It stays reserved until the call requests the next one.
#[derive(Debug, Default)]
struct Untaken {
    event_bytes: usize,
    _answer: Option<AnswerMemory>,
}

/// Connection of one call to the service, closed when this value is dropped.
#[derive(Debug)]
pub(super) struct Call {
    port: CallPort,
    conn: ConnId,
    frames: mpsc::Receiver<Outgoing>,
    closed: oneshot::Receiver<!>,
    untaken: Untaken,
    /// Reserved queue slot for the event that closes the connection.
    end: Option<mpsc::OwnedPermit<InputBatch>>,
}

impl Call {
    /// Sends a request under its name.
    ///
    /// # Errors
    /// [`Code::Busy`] when the queue to the service is full.
    pub(super) fn send(&self, id: u64, name: &'static str, request: &impl Serialize) -> Result<(), Status> {
        self.push(self.batch(id, name, request))
    }

    /// Passes a batch to the service, waiting while the queue is full (backpressure).
    ///
    /// # Errors
    /// [`Code::Stopping`] when the server stops.
    pub(super) async fn push_with_backpressure(&self, batch: InputBatch) -> Result<(), Status> {
        self.port.batches.send(batch).await.map_err(|_| gone())
    }

    /// A batch with one request.
    pub(super) fn batch(&self, id: u64, name: &'static str, request: &impl Serialize) -> InputBatch {
        let mut bytes = Vec::new();
        append_samira2_frame(&ToService { id, name, request }, &mut bytes)
            .expect("requests hold texts, lists, bytes and numbers, which all encode");
        let range = 0..bytes.len();
        InputBatch { bytes, events: vec![Event::Frame { conn: self.conn, range }], ..InputBatch::default() }
    }

    /// Waits for the next reply or event; `None` when the connection is closed. The caller must have passed on the
    /// message before.
    pub(super) async fn next(&mut self) -> Option<Outgoing> {
        let Untaken { event_bytes, .. } = std::mem::take(&mut self.untaken);
        if event_bytes > 0 {
            self.port.replies.taken(self.conn, event_bytes);
        }
        let mut outgoing = self.frames.recv().await?;
        let event_bytes = if outgoing.kind == OutgoingKind::Reply { 0 } else { outgoing.bytes.len() };
        self.untaken = Untaken { event_bytes, _answer: outgoing.held.take() };
        Some(outgoing)
    }

    /// Returns when the connection is closed, although messages may be left.
    pub(super) async fn closed(&mut self) {
        // Nothing is ever sent here.
        let _ = (&mut self.closed).await;
    }

    fn push(&self, batch: InputBatch) -> Result<(), Status> {
        self.port.batches.try_send(batch).map_err(|error| match error {
            TrySendError::Full(_) => busy("too many calls are waiting"),
            TrySendError::Closed(_) => gone(),
        })
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.port.replies.forget(self.conn);
        if let Some(end) = self.end.take() {
            end.send(InputBatch { events: vec![Event::Closed { conn: self.conn }], ..InputBatch::default() });
        }
    }
}

/// Creates a `Busy` status with a retry delay of one second.
pub(super) fn busy(text: &'static str) -> Status {
    status(&Error { code: Code::Busy, text, retry_ms: 1000 })
}

/// Creates the refusal for a call that has ended without an answer.
pub(super) fn gone() -> Status {
    refusal(Code::Stopping, "this server is shutting down; connect to another one")
}
