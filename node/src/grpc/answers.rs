//! Backpressure for gRPC replies. Memory is reserved before a read begins, and held until the caller has read the
//! reply.
//!
//! HTTP/2 lets a caller open a hundred calls and read none of the replies. Replies are therefore sent in small chunks,
//! and only while the socket accepts data. A connection without progress for [`STALL_TIMEOUT`] is closed.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use http_body::{Frame, SizeHint};
use node_base::env::Clock;
use node_base::limits::{GRPC_LIST_BYTES_MAX, GRPC_PIECE_BYTES, STALL_TIMEOUT, STALL_TIMEOUT_TIGHT};
use node_base::task;
use proto::legacy::chat_service_server::SERVICE_NAME as LEGACY_SERVICE;
use proto::v2::chat_server::SERVICE_NAME as V2_SERVICE;
use tonic::Status;
use tonic::body::Body;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, REPLY_CONTENT_BYTES_MAX};

use crate::connection::bridge::AnswerMemory;

/// Returns the bytes to reserve for the answer to a call; `None` for small answers and streams.
pub(super) fn bytes_of(path: &str) -> Option<usize> {
    let (service, call) = path.strip_prefix('/')?.rsplit_once('/')?;
    match (service, call) {
        (LEGACY_SERVICE, "GetMessages" | "GetChats" | "GetUsersToDisplay") => Some(GRPC_LIST_BYTES_MAX),
        (
            V2_SERVICE,
            "GetHistory" | "NextUnread" | "Sync" | "ListConversations" | "FindPeople" | "ListAccounts"
            | "ListInvitations" | "ListReports" | "GetAuditLog",
        ) => Some(REPLY_CONTENT_BYTES_MAX + MESSAGE_TEXT_BYTES_MAX),
        _ => None,
    }
}

/// Progress of one connection in reading its replies.
#[derive(Debug)]
pub(super) struct Flow {
    clock: Clock,
    state: Mutex<FlowState>,
}

#[derive(Debug)]
struct FlowState {
    /// Number of answers that are not sent completely.
    unfinished: usize,
    /// Time of the last progress.
    last_progress: Instant,
    /// Whether the socket accepts no data now.
    is_blocked: bool,
    /// Whether this node has closed the connection for lack of progress.
    is_timed_out: bool,
    /// Waker of the task that writes to the socket.
    writer: Option<Waker>,
    /// Wakers of answers that wait for the socket.
    waiting: Vec<Waker>,
    /// Memory of answers whose last bytes are on their way to the socket.
    sent: Vec<AnswerMemory>,
}

impl Flow {
    pub(super) fn new(clock: Clock) -> Arc<Flow> {
        let state = Mutex::new(FlowState {
            unfinished: 0,
            last_progress: clock.monotonic(),
            is_blocked: false,
            is_timed_out: false,
            writer: None,
            waiting: Vec::new(),
            sent: Vec::new(),
        });
        let flow = Arc::new(Flow { clock, state });
        task::spawn(watch(Arc::downgrade(&flow)));
        flow
    }

    /// Records the result of a write to the socket, and wakes the answers that wait for it.
    ///
    /// # Errors
    /// `TimedOut` when the connection was closed for lack of progress.
    pub(super) fn wrote<T>(&self, cx: &Context<'_>, written: Poll<std::io::Result<T>>) -> Poll<std::io::Result<T>> {
        let mut state = self.lock();
        if state.is_timed_out {
            return Poll::Ready(Err(std::io::ErrorKind::TimedOut.into()));
        }
        state.is_blocked = written.is_pending();
        if state.is_blocked {
            state.writer = Some(cx.waker().clone());
        } else {
            state.last_progress = self.clock.monotonic();
            let waiting = std::mem::take(&mut state.waiting);
            let sent = std::mem::take(&mut state.sent);
            drop(state);
            waiting.into_iter().for_each(Waker::wake);
            drop(sent);
        }
        written
    }

    /// Whether an answer may send its next piece. If not, its task is woken later.
    fn is_open(&self, cx: &Context<'_>) -> bool {
        let mut state = self.lock();
        if state.is_blocked {
            state.waiting.push(cx.waker().clone());
        }
        !state.is_blocked
    }

    /// Closes a connection that has not taken any of its answers for [`STALL_TIMEOUT`].
    fn close_if_stalled(&self, now: Instant) {
        let mut state = self.lock();
        let has_pending = state.is_blocked || state.unfinished > 0;
        if has_pending && now.saturating_duration_since(state.last_progress) >= STALL_TIMEOUT {
            state.is_timed_out = true;
            if let Some(writer) = state.writer.take() {
                drop(state);
                writer.wake();
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, FlowState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Checks a connection for progress until it is gone.
async fn watch(flow: Weak<Flow>) {
    loop {
        tokio::time::sleep(STALL_TIMEOUT_TIGHT).await;
        let Some(flow) = flow.upgrade() else { return };
        flow.close_if_stalled(flow.clock.monotonic());
    }
}

/// Reply body that is sent in chunks.
pub(super) struct Answer {
    body: Body,
    /// Encoded bytes that are not sent yet.
    rest: <Body as http_body::Body>::Data,
    held: Option<AnswerMemory>,
    /// Whether HTTP/2 has received the whole answer. Its next write then shows that the answer is out.
    is_handed_over: bool,
    flow: Arc<Flow>,
}

impl Answer {
    pub(super) fn new(body: Body, held: AnswerMemory, flow: Arc<Flow>) -> Answer {
        {
            let mut state = flow.lock();
            if state.unfinished == 0 {
                state.last_progress = flow.clock.monotonic();
            }
            state.unfinished += 1;
        }
        Answer { body, rest: Default::default(), held: Some(held), is_handed_over: false, flow }
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        let mut state = self.flow.lock();
        state.unfinished -= 1;
        if self.is_handed_over && !state.is_timed_out {
            state.sent.extend(self.held.take());
        }
    }
}

impl http_body::Body for Answer {
    type Data = <Body as http_body::Body>::Data;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Self::Data>, Status>>> {
        let this = self.get_mut();
        if !this.flow.is_open(cx) {
            return Poll::Pending;
        }
        if this.rest.is_empty() {
            match std::task::ready!(Pin::new(&mut this.body).poll_frame(cx)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => {
                        if let Some(held) = &mut this.held {
                            held.resize(data.len());
                        }
                        this.rest = data;
                    }
                    // Trailers end every answer.
                    Err(frame) => {
                        this.is_handed_over = true;
                        return Poll::Ready(Some(Ok(frame)));
                    }
                },
                other => return Poll::Ready(other),
            }
        }
        let piece = this.rest.split_to(this.rest.len().min(GRPC_PIECE_BYTES));
        this.flow.lock().last_progress = this.flow.clock.monotonic();
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}
