//! Relays frames between an authenticated serial device and the service.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use node_base::env::{Clock, Entropy};
use node_base::fairness::network::Network;
use node_base::fairness::quota::{FairQuota, QuotaPermit};
use node_base::task;
use node_storage::query_pool::Queries;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;
use tokio::time::Instant;
use wire::codec::Codec;
use wire::frame::Splitter;
use wire::limits::{IDLE_TIMEOUT_MS_MAX, PIPELINE_MAX, SERIAL_SEGMENT_BYTES_MAX};
use wire::samira2::PREFACE;

use crate::connection::bridge::{CallReplies, ConnId, ConnKey, Event, InputBatch, Origin, Outgoing, OutgoingKind};

/// Timeout from key authentication to login, so that the key of a device revoked meanwhile holds no connection slot.
const SERIAL_LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum frames queued for one link. At 115 200 baud this many short ones take half a minute.
const SERIAL_FRAMES_MAX: usize = 2048;

/// Parts of the node that serial links need.
#[derive(Debug)]
pub struct Parts {
    /// Clock of all deadlines.
    pub clock: Clock,
    /// Random numbers for the answers to calls.
    pub entropy: Entropy,
    /// Threads that read the keys of devices.
    pub queries: Queries,
    /// Requests to the service.
    pub batches: mpsc::Sender<InputBatch>,
    /// Replies and events from the service.
    pub replies: CallReplies,
    /// Memory for the requests that have not arrived completely, in bytes.
    pub partial_frames: FairQuota<Network>,
}

/// Bytes of an incomplete request that need no quota, so that a greedy neighbour cannot keep a board from sending.
const UNMETERED_BYTES: usize = 1024;

/// Number of the next connection. Calls and channels of gRPC count from 0, and never come so far.
static NEXT: AtomicU64 = AtomicU64::new(1 << 62);

/// A session at the service, which ends when this value is dropped.
pub(super) struct Connection<'p> {
    parts: &'p Parts,
    conn: ConnId,
    frames: mpsc::Receiver<Outgoing>,
    /// Whether the service has sent its last frame.
    pub(super) is_closed: bool,
    /// Bytes of the device's preface that are still to come.
    preface: &'static [u8],
    splitter: Splitter,
    received: Vec<u8>,
    /// The share of [`Parts::partial_frames`] for `received`.
    received_quota: QuotaPermit<Network>,
    /// Number of requests whose replies have not begun to leave, at most [`PIPELINE_MAX`].
    open: usize,
    /// Replies overtake queued events. Otherwise a burst of messages on a slow link would look like a dead node.
    replies: VecDeque<Outgoing>,
    events: VecDeque<Outgoing>,
    /// Frame being sent, and the number of its bytes already sent.
    leaving: Option<(Outgoing, usize)>,
    last_frame: Instant,
    /// Time by which the device must be logged in; `None` while it is.
    login_by: Option<Instant>,
}

impl<'p> Connection<'p> {
    /// Begins a session. Returns `None` if the service has ended, or the network has used up its memory.
    pub(super) async fn open(parts: &'p Parts, network: Network, device: u64) -> Option<Connection<'p>> {
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let now = parts.clock.now();
        let conn = ConnId::of_call(number);
        let origin = Origin { network, connection: ConnKey::Channel(number) };
        let received_quota = parts.partial_frames.take(network, 0)?;
        let connection = Connection {
            parts,
            conn,
            frames: parts.replies.expect(conn, network, true, SERIAL_FRAMES_MAX).frames,
            is_closed: false,
            preface: &PREFACE,
            splitter: Splitter::new(Codec::Samira2),
            received: Vec::new(),
            received_quota,
            open: 0,
            replies: VecDeque::new(),
            events: VecDeque::new(),
            leaving: None,
            last_frame: now,
            login_by: Some(now + SERIAL_LOGIN_TIMEOUT),
        };
        parts
            .batches
            .send(InputBatch { events: vec![Event::SerialOpened { conn, origin, device }], ..InputBatch::default() })
            .await
            .ok()?;
        Some(connection)
    }

    /// Deadline of the login timeout or, once logged in, of the idle timeout.
    pub(super) fn deadline(&self) -> Instant {
        self.login_by.unwrap_or(self.last_frame + Duration::from_millis(IDLE_TIMEOUT_MS_MAX))
    }

    /// Passes whole frames to the service. Returns `None` if the bytes are no frames, are too many, or take too much memory.
    pub(super) async fn handle_bytes(&mut self, bytes: &[u8]) -> Option<()> {
        let (preface, bytes) = bytes.split_at(self.preface.len().min(bytes.len()));
        self.preface = self.preface.strip_prefix(preface)?;
        if !preface.is_empty() && self.preface.is_empty() {
            self.leaving = Some((Outgoing::reply(self.conn, PREFACE.into()), 0));
        }
        self.received.extend(bytes);
        while let Some(len) = self.splitter.push(&self.received).ok()? {
            self.open = Some(self.open + 1).filter(|open| *open <= PIPELINE_MAX)?;
            self.last_frame = self.parts.clock.now();
            // The service overwrites the buffer that it gets, which may hold a token.
            let rest = self.received.split_off(len);
            let bytes = std::mem::replace(&mut self.received, rest);
            let events = vec![Event::Frame { conn: self.conn, range: 0..len }];
            self.parts.batches.send(InputBatch { bytes, events, ..InputBatch::default() }).await.ok()?;
        }
        self.received_quota.resize(self.received.capacity().saturating_sub(UNMETERED_BYTES)).then_some(())
    }

    /// Waits for a frame of the service or for its end, and notes either. Returns `None` at once if it takes none now.
    pub(super) async fn next_frame(&mut self) -> Option<()> {
        if self.is_closed || self.events.len() >= SERIAL_FRAMES_MAX {
            return None;
        }
        let Some(frame) = self.frames.recv().await else {
            self.is_closed = true;
            return Some(());
        };
        match frame.logged_in {
            Some(true) => self.login_by = None,
            Some(false) => _ = self.login_by.get_or_insert(self.parts.clock.now() + SERIAL_LOGIN_TIMEOUT),
            None => {}
        }
        if frame.close {
            // A device that was logged out receives nothing more. Any other finds these events again by its cursor.
            self.events.clear();
        }
        if frame.kind == OutgoingKind::Reply { &mut self.replies } else { &mut self.events }.push_back(frame);
        Some(())
    }

    /// Takes the bytes for the next packet. A frame counts against the bounds of memory until its last byte is taken.
    pub(super) fn next_piece(&mut self) -> Vec<u8> {
        let mut piece = Vec::new();
        // Hold the preface back until the welcome is ready, which saves a packet.
        if self.replies.is_empty()
            && self.events.is_empty()
            && self.leaving.as_ref().is_some_and(|(_, left)| *left == 0)
        {
            return piece;
        }
        while piece.len() < SERIAL_SEGMENT_BYTES_MAX
            && let Some((frame, left)) = self.leaving.take().or_else(|| Some((self.next_to_leave()?, 0)))
        {
            let end = frame.bytes.len().min(left + SERIAL_SEGMENT_BYTES_MAX - piece.len());
            piece.extend(&frame.bytes[left..end]);
            if end < frame.bytes.len() {
                self.leaving = Some((frame, end));
            } else if frame.kind != OutgoingKind::Reply {
                self.parts.replies.taken(self.conn, end);
            }
        }
        piece
    }

    fn next_to_leave(&mut self) -> Option<Outgoing> {
        self.replies
            .pop_front()
            .inspect(|_| self.open = self.open.saturating_sub(1))
            .or_else(|| self.events.pop_front())
    }
}

impl Drop for Connection<'_> {
    fn drop(&mut self) {
        self.parts.replies.forget(self.conn);
        // The event must not be lost if the channel is full. Thousands of links cannot each reserve a place for theirs.
        let closed = InputBatch { events: vec![Event::Closed { conn: self.conn }], ..InputBatch::default() };
        if let Err(TrySendError::Full(closed)) = self.parts.batches.try_send(closed) {
            let batches = self.parts.batches.clone();
            task::spawn(async move { batches.send(closed).await.is_ok() });
        }
    }
}
