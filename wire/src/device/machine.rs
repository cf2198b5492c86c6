//! The connection state machine of a device.
//!
//! ```text
//!            Connect          welcome           session          last changes: Online
//!  Waiting ──────────▶ hello ─────────▶ resume ─────────▶ sync ──────────────────────▶ pushes
//!     ▲                                       Lost                                       │
//!     └──────────────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! Crash safety: a token, a message and its sequence number are stored in the record before they are used. A reply
//! needs no record, because the cluster repeats it on retry.

use super::event::{Event, Loss, Refusal, To};
use super::frames::{Incoming, Outgoing};
use super::key::Key;
use super::requests::{self, extended};
#[cfg(feature = "network")]
use super::servers::Address;
use super::stored::{Record, Stored};
use super::view::{self, View};
use crate::limits::{DEVICE_TRANSMIT_BYTES_MIN, FRAME_BYTES_MIN, RECONNECT_MS_MAX, RECONNECT_MS_MIN};
use crate::samira2::table::{Output, SliceOutput, Value};
use crate::samira2::{keys, tag};
use crate::session::client::{Client, DisconnectReason, FrameSummary, ReceivedKind, State};
use crate::session::writes::{Disposition, Due, Writes};
use crate::time::Millis;
use crate::v2::Code;
use crate::v2::code::Remedy;
use crate::v2::item::{Mark, Message};
use crate::v2::reply::Error;
use crate::v2::request::{History, Resume, Send};

/// Tags of the requests that may be open, one of each.
const SYNC: u64 = 0;
const WRITE: u64 = 1;
const FETCH: u64 = 2;

/// Maximum bytes that a frame adds to a stored message: its length, the id, the key `send`, and the sequence number.
const SEND_ENVELOPE_BYTES: usize = 3 + 12 + 1 + 12;

/// Maximum bytes of a `history` frame: its length, its head, the limit, and four numbers of any size.
const FETCH_BYTES_MAX: usize = 1 + 2 + 2 + 4 * 12;

/// Memory of a device.
pub struct Buffers<'b> {
    /// Space for one frame from a node, at least [`FRAME_BYTES_MIN`] bytes. Longer texts arrive truncated.
    pub receive: &'b mut [u8],
    /// Space for requests, at least [`DEVICE_TRANSMIT_BYTES_MIN`] bytes. It bounds the length of a message.
    pub transmit: &'b mut [u8],
    /// The last record, or zeros. The bytes after [`Stored::BYTES`] hold the unanswered messages.
    pub record: &'b mut [u8],
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Asleep,
    Waiting,
    Connected,
    /// The connection has ended, and the program does not know yet.
    Ended(Loss),
}

/// Progress of delivering a received frame's messages. Offsets count from the end of the frame.
#[derive(Default)]
struct Delivery {
    is_read: bool,
    /// Offset of the message that the application may read.
    current: usize,
    next: usize,
    /// Number of messages from `next` on.
    left: usize,
    /// Cursor after the last of them, if the frame has one.
    cursor: Option<u64>,
    /// Cursor before the current message, if that one can be postponed.
    before: Option<u64>,
    is_end_of_sync: bool,
}

/// A client in a few hundred bytes of RAM. Its I/O interface is [`super::Endpoint`].
pub struct Device<'b> {
    phase: Phase,
    /// Whether the record has changed in a way that must survive a reset.
    must_store: bool,
    /// Whether all messages were answered at some time since the start.
    has_drained: bool,
    must_sync: bool,
    is_online: bool,
    is_fetching: bool,
    /// Whether a message was postponed on this connection. No later one is delivered, and the cursor stays.
    has_postponed: bool,
    attempt: u32,
    /// Backoff after the next lost connection, in milliseconds.
    backoff_ms: u32,
    random: u32,
    /// Beginning of the current connection, or of the next one.
    connect_at: Millis,
    delivery: Delivery,
    incoming: Incoming<'b>,
    outgoing: Outgoing<'b>,
    record: Record<'b>,
    writes: Writes<1>,
    client: Client<3>,
}

impl<'b> Device<'b> {
    /// Starts a device, which continues the record in its buffer. `random` is a new random number, or 0 on a chip that
    /// has none; docs/embedded.md says what it protects.
    ///
    /// # Errors
    /// [`Refusal::LimitExceeded`] if a buffer is too small, or if the record [is newer](Stored::is_newer).
    pub fn new(key: &Key, buffers: Buffers<'b>, random: u32) -> Result<Self, Refusal> {
        if buffers.receive.len() < FRAME_BYTES_MIN || buffers.transmit.len() < DEVICE_TRANSMIT_BYTES_MIN {
            return Err(Refusal::LimitExceeded);
        }
        Ok(Self {
            record: Record::start(key, buffers.record, random).ok_or(Refusal::LimitExceeded)?,
            phase: Phase::Waiting,
            must_store: true,
            has_drained: false,
            must_sync: false,
            is_online: false,
            is_fetching: false,
            has_postponed: false,
            attempt: 0,
            backoff_ms: 0,
            random,
            connect_at: Millis::from_ms(0),
            delivery: Delivery::default(),
            incoming: Incoming::new(buffers.receive),
            outgoing: Outgoing::new(buffers.transmit),
            writes: Writes::new(),
            client: Client::new(""),
        })
    }

    // ---- getters -------------------------------------------------------------------------------------------

    /// The state as the next record will have it, with the program's note and the number of unanswered messages.
    #[must_use]
    pub const fn state(&self) -> &Stored {
        &self.record.stored
    }

    /// Whether the device is online, and has nothing to store, to send or to wait for. This is the time to sleep.
    #[must_use]
    pub const fn is_idle(&self) -> bool {
        let is_busy = self.must_store || self.is_fetching || self.delivery.left > 0 || self.state().unanswered > 0;
        self.is_online && !is_busy && !self.has_postponed && self.outgoing.is_empty()
    }

    /// The message of the last [`Event::Message`] or [`Event::Fetched`], until the next poll. Otherwise an empty one.
    #[must_use]
    // Inlined, the unused notice takes no space on the caller's stack.
    #[inline(always)]
    pub fn message(&self) -> Message<'_> {
        let view::Message { id, conversation, number, sender, time_ms, text, seq, length } = self.current_message();
        Message { id, conversation, number, sender, time_ms, text, seq, length, ..Default::default() }
    }

    /// Bytes to store at [`Event::Store`], all or none of them.
    pub fn record(&mut self) -> &[u8] {
        self.record.bytes()
    }

    /// The server for the last [`Event::Connect`]; `None` before [`Device::set_servers`].
    #[cfg(feature = "network")]
    #[must_use]
    pub fn server(&self) -> Option<Address<'_>> {
        self.record.servers.for_attempt(self.attempt)
    }

    // ---- inputs and commands -------------------------------------------------------------------------------

    /// Sets the first addresses of the cluster: `HOST` or `HOST:PORT`, separated by spaces or commas. Call it before the
    /// first poll.
    ///
    /// The device then learns the addresses of all members from each node that it logs in to, and keeps them in the record,
    /// where they take [`SERVERS_BYTES_MAX`](super::servers::SERVERS_BYTES_MAX). It tries those after these.
    ///
    /// # Errors
    /// [`InvalidServers`](super::InvalidServers) if there is no address, or one is malformed.
    #[cfg(feature = "network")]
    pub fn set_servers(&mut self, addresses: &'b str) -> Result<(), super::InvalidServers> {
        self.record.servers.configure(addresses)
    }

    /// Reports that the bytes of [`Device::record`] are stored. No command may come between the two calls.
    pub const fn stored(&mut self) {
        self.must_store = false;
    }

    /// Reports that the connection could not be opened, or has ended.
    pub fn handle_closed(&mut self) {
        self.lose(Loss::Closed);
    }

    /// Queues a message, online or not. Once the next record is stored, it is delivered exactly once or reported as
    /// refused.
    ///
    /// # Errors
    /// [`Refusal::LimitExceeded`] if it can never fit the buffers, [`Refusal::Full`] if earlier messages fill them.
    pub fn send(&mut self, to: To<'_>, text: &str) -> Result<(), Refusal> {
        let mut send = Send { text, ..Send::default() };
        match to {
            To::Conversation(conversation) => send.conversation = conversation,
            To::Name(username) => send.username = username,
        }
        self.queue(&send)
    }

    /// Queues an alarm for the alarm room with this id. It keeps its place among the messages, and counts as one. It ends
    /// in [`Event::Sent`] only if it rings, and otherwise in [`Event::Refused`]. An empty `text` stands for the room's name.
    ///
    /// # Errors
    /// As for [`Device::send`].
    #[cfg(feature = "rooms")]
    pub fn raise_alarm(&mut self, room: u64, text: &str) -> Result<(), Refusal> {
        self.queue(&requests::Alarm { text: if text.is_empty() { " " } else { text }, conversation: room })
    }

    /// Queues a request to join the public room with this id. It keeps its place among the messages, counts as one, and
    /// ends in [`Event::Sent`] or [`Event::Refused`]. Nothing changes if the user is a member already.
    ///
    /// # Errors
    /// As for [`Device::send`].
    #[cfg(feature = "rooms")]
    pub fn join(&mut self, room: u64) -> Result<(), Refusal> {
        self.queue(&requests::Join { role: crate::v2::room::Role::Member.number(), conversation: room })
    }

    /// Returns the message of the last [`Event::Message`] unprocessed, because there is no space to queue a reply. Once
    /// all queued messages are answered, the device reconnects and delivers it again, with all later ones. After any
    /// other event this does nothing.
    pub fn postpone(&mut self) {
        if let Some(before) = self.delivery.before {
            self.record.stored.cursor = before;
            self.delivery = Delivery { is_read: true, current: self.delivery.current, ..Delivery::default() };
            self.has_postponed = true;
            self.must_sync = false;
        }
    }

    /// Sets an application-defined value, such as a count of readings. It is stored atomically with the messages that
    /// were sent and received since the last poll.
    pub const fn set_note(&mut self, note: u64) {
        self.record.stored.note = note;
        self.must_store = true;
    }

    /// Sends a read receipt for the messages of a conversation up to `number`. A receipt is not retried after a lost
    /// connection; the next one covers it.
    ///
    /// # Errors
    /// [`Refusal::Offline`] without a session, [`Refusal::Full`] while the transmit buffer is full.
    pub fn mark(&mut self, conversation: u64, number: u64) -> Result<(), Refusal> {
        self.check_ready()?;
        // The session never uses the id 0, and so ignores the reply.
        let fits = self.outgoing.request(0, const { keys::byte("mark") }, &|out| {
            out.bytes(&const { [tag::SHORT_DICTIONARY | 1, keys::byte("marks"), tag::SHORT_ARRAY | 1] });
            Mark { conversation, read: number, ..Mark::default() }.write(out);
        });
        if fits { Ok(()) } else { Err(Refusal::Full) }
    }

    /// Asks for the text of a message from the byte `offset` on. [`Event::Fetched`] or [`Event::Lost`] follows. If the
    /// fetched message has another number, the wanted one was deleted.
    ///
    /// # Errors
    /// [`Refusal::Offline`] without a session, [`Refusal::Full`] during another fetch or with a full transmit buffer.
    pub fn fetch(&mut self, conversation: u64, number: u64, offset: u64, now: Millis) -> Result<(), Refusal> {
        self.check_ready()?;
        if self.is_fetching || self.outgoing.available() < FETCH_BYTES_MAX {
            return Err(Refusal::Full);
        }
        let id = self.client.request(FETCH, now).map_err(|_| Refusal::Full)?;
        let history = History { conversation, after: 0, before: number.wrapping_add(1), limit: 1, offset, time_ms: 0 };
        self.is_fetching = self.outgoing.request(id, const { keys::byte("history") }, &|out| history.write(out));
        Ok(())
    }

    /// Drops the connection, and requests none until [`Device::wake`]. The next sync fetches what arrives meanwhile.
    pub fn sleep(&mut self) {
        self.outgoing.take(usize::MAX);
        self.incoming.connected();
        self.delivery = Delivery::default();
        self.phase = Phase::Asleep;
        self.is_online = false;
        self.is_fetching = false;
        self.has_postponed = false;
    }

    /// Ends the sleep. The next poll asks for a connection.
    pub fn wake(&mut self) {
        if matches!(self.phase, Phase::Asleep) {
            self.phase = Phase::Waiting;
        }
    }

    // ---- I/O interface, see `Endpoint` ---------------------------------------------------------------------

    pub(super) const fn is_connected(&self) -> bool {
        matches!(self.phase, Phase::Connected)
    }

    pub(super) const fn lose(&mut self, loss: Loss) {
        if self.is_connected() {
            self.phase = Phase::Ended(loss);
        }
    }

    pub(super) fn receive(&mut self, bytes: &[u8], now: Millis) -> usize {
        for (taken, byte) in bytes.iter().enumerate() {
            if !self.is_connected() {
                break;
            }
            if self.incoming.body().is_some() {
                return taken;
            }
            self.client.handle_bytes(now);
            if let Err(loss) = self.incoming.push(*byte) {
                self.lose(loss);
            }
        }
        bytes.len()
    }

    /// The bytes that may be sent now.
    pub(super) fn sendable(&self) -> &[u8] {
        if self.must_store || !self.is_connected() { &[] } else { self.outgoing.waiting() }
    }

    /// Passes the sendable bytes to `count`, and consumes as many as it returns.
    pub(super) fn transmit(&mut self, count: impl FnOnce(&[u8]) -> usize) -> &[u8] {
        self.outgoing.take(count(self.sendable()))
    }

    pub(super) fn deadline(&self) -> Option<Millis> {
        match self.phase {
            Phase::Asleep => None,
            // Pings and writes wait for the transmit buffer, whatever their time.
            Phase::Connected if !self.outgoing.is_empty() => self.client.loss_deadline(),
            Phase::Connected => Millis::earlier(self.client.poll_timeout(), self.writes.poll_timeout()),
            Phase::Waiting | Phase::Ended(_) => Some(self.connect_at),
        }
    }

    pub(super) fn next_event(&mut self, now: Millis) -> Option<Event> {
        let event = self.step(now)?;
        #[cfg(feature = "log")]
        log::debug!("{event:?}");
        #[cfg(feature = "defmt")]
        defmt::debug!("{}", event);
        Some(event)
    }

    // ---- inside --------------------------------------------------------------------------------------------

    fn current_message(&self) -> view::Message<'_> {
        view::message(self.incoming.body().unwrap_or_default(), &mut { self.delivery.current })
    }

    fn queue<'a>(&mut self, write: &impl Value<'a>) -> Result<(), Refusal> {
        let is_offline = self.check_ready().is_err();
        self.record.push(write, self.outgoing.capacity() - SEND_ENVELOPE_BYTES, is_offline)?;
        // Before a session this assigns no number. Each session renumbers the whole outbox.
        self.writes.assign();
        self.must_store = true;
        Ok(())
    }

    fn check_ready(&self) -> Result<(), Refusal> {
        if self.is_connected() && matches!(self.client.state(), State::Ready) { Ok(()) } else { Err(Refusal::Offline) }
    }

    fn step(&mut self, now: Millis) -> Option<Event> {
        // All messages of a frame share one record, which reduces flash wear.
        while self.is_connected() && self.incoming.body().is_some() {
            let event = if self.delivery.is_read { self.deliver_next() } else { self.handle_frame(now) };
            if event.is_some() {
                return event;
            }
        }
        if self.record.dropped > 0 {
            return Some(Event::OutcomeUnknown(core::mem::take(&mut self.record.dropped)));
        }
        if self.must_store {
            return Some(Event::Store);
        }
        self.client.handle_timeout(now);
        if let State::Lost(why) = self.client.state() {
            self.lose(if matches!(why, DisconnectReason::ProtocolError) { Loss::ProtocolError } else { Loss::Timeout });
        }
        if self.has_postponed && self.state().unanswered == 0 {
            // On this connection, pushes in flight could not be distinguished from those after a new sync.
            self.lose(Loss::Postponed);
        }
        match self.phase {
            Phase::Ended(loss) => return Some(self.end(loss, now)),
            Phase::Waiting if now >= self.connect_at => {
                self.incoming.connected();
                self.writes.handle_lost();
                self.client.connected(now);
                self.phase = Phase::Connected;
                self.connect_at = now;
                self.must_sync = true;
                return Some(Event::Connect { attempt: self.attempt });
            }
            Phase::Connected if self.outgoing.is_empty() => self.ask(now),
            _ => {}
        }
        None
    }

    fn end(&mut self, loss: Loss, now: Millis) -> Event {
        if self.is_online && now.since(self.connect_at) >= RECONNECT_MS_MAX {
            self.backoff_ms = 0;
        }
        self.sleep();
        if matches!(loss, Loss::Refused(code) if (Code::BadToken.number()..=Code::Revoked.number()).contains(&code)) {
            return Event::Revoked;
        }
        // Device ids are random, so they provide jitter: boards that lost the same node reconnect at different times.
        let spread = self.backoff_ms * u32::from(self.state().device as u8) / 512;
        self.connect_at = now.after((self.backoff_ms - spread).into());
        self.backoff_ms = (2 * self.backoff_ms + RECONNECT_MS_MIN as u32).min(RECONNECT_MS_MAX as u32);
        self.phase = Phase::Waiting;
        self.attempt = self.attempt.wrapping_add(1);
        Event::Lost(loss)
    }

    /// Puts the next request into the empty transmit buffer, which each of them fits.
    fn ask(&mut self, now: Millis) {
        let stored = &self.record.stored;
        if let Ok(id) = self.client.begin_login(now) {
            let resume = Resume { device: stored.device, token: Some(stored.token), life: self.random.into() };
            self.outgoing.request(id, const { keys::byte("resume") }, &|out| resume.write(out));
        } else if let Some(id) = self.client.poll_own(now) {
            if matches!(self.client.state(), State::Greeting) {
                let frame_max = self.incoming.capacity();
                let wants_nodes = cfg_select! {
                    feature = "network" => self.record.servers.is_configured(),
                    _ => false,
                };
                let hello = |out: &mut SliceOutput<'_>| requests::hello(frame_max, wants_nodes, out);
                self.outgoing.preface();
                self.outgoing.request(id, const { keys::byte("hello") }, &hello);
            } else {
                self.outgoing.request(id, const { keys::byte("ping") }, &|out| out.byte(tag::SHORT_DICTIONARY));
            }
        } else if self.must_sync
            && let Ok(id) = self.client.request(SYNC, now)
        {
            self.must_sync = false;
            let sync = |out: &mut SliceOutput<'_>| extended(&[], const { keys::byte("cursor") }, stored.cursor, out);
            self.outgoing.request(id, const { keys::byte("sync") }, &sync);
        } else if self.client.available_requests() > 0
            && let Some(Due { seq, blank }) = self.writes.poll_send(now)
            && let Ok(id) = self.client.request(WRITE, now)
        {
            let send = self.record.oldest();
            // A message queued before a firmware update may not fit a smaller buffer. A blank then consumes its number.
            let blank = blank || send.len() + SEND_ENVELOPE_BYTES > self.outgoing.capacity();
            let ((name, second_byte), content) = if blank {
                (const { (keys::byte("clear"), None) }, &[][..])
            } else {
                (requests::write_name(send), send)
            };
            self.outgoing.request(id, name, &|out| {
                out.bytes(second_byte.as_slice());
                extended(content, const { keys::byte("seq") }, seq, out);
            });
        }
    }

    fn handle_frame(&mut self, now: Millis) -> Option<Event> {
        self.delivery.is_read = true;
        let mut frame = View::default();
        if !frame.read(self.incoming.body()?) {
            self.lose(Loss::ProtocolError);
            return None;
        }
        let summary = frame.summary();
        let content = &frame.content;
        let stored = &mut self.record.stored;
        let error = matches!(summary, FrameSummary::Error(_)).then_some(content.code.remedy());
        let loss = match (self.client.handle_summary(frame.re, summary, now), frame.name) {
            (ReceivedKind::Welcome, _) if content.cluster.as_bytes() != stored.cluster => Loss::OtherCluster,
            (ReceivedKind::LoggedIn, _) if content.stale => Loss::NoMajority,
            (ReceivedKind::LoggedIn, _) => {
                if let Some(token) = content.token {
                    stored.token = token;
                    self.must_store = true;
                }
                self.number_outbox(content.last_seq);
                return None;
            }
            (ReceivedKind::Reply(WRITE), _) if error != Some(Remedy::LogIn) => {
                let refusal = Error { code: content.code, text: "", retry_ms: content.retry_ms };
                let disposition = self.writes.handle_answer(stored.first, error.map_or(Ok(()), |_| Err(&refusal)), now);
                if self.writes.first_unanswered() > stored.first {
                    self.record.pop();
                    // Otherwise a board that starts, sends and is switched off would accumulate answered messages.
                    if self.record.stored.unanswered == 0 && !self.has_drained {
                        self.has_drained = true;
                        self.must_store = true;
                    }
                }
                match (disposition, error, content.code) {
                    (Disposition::Final, None, _) | (Disposition::Final, _, Code::AlreadyDone) => {
                        return Some(Event::Sent { conversation: content.conversation, number: content.number });
                    }
                    (Disposition::Final, _, code) => return Some(Event::Refused(code.number())),
                    (_, _, Code::Unavailable) => Loss::NoMajority,
                    _ => return None,
                }
            }
            (ReceivedKind::Reply(FETCH), _) if matches!(error, None | Some(Remedy::GiveUp)) => {
                self.delivery.current = if frame.messages.1 > 0 { frame.messages.0 } else { 0 };
                self.is_fetching = false;
                return Some(Event::Fetched);
            }
            (ReceivedKind::Reply(SYNC), view::CHANGES) | (ReceivedKind::Event, view::UPDATE | view::MESSAGE) => {
                if self.has_postponed {
                    return None;
                }
                (self.delivery.next, self.delivery.left) = frame.messages;
                self.delivery.cursor = (frame.name != view::MESSAGE).then_some(content.cursor);
                self.must_store |= content.resync;
                if frame.name == view::CHANGES {
                    self.must_sync = content.more;
                    self.delivery.is_end_of_sync = !content.more;
                }
                return None;
            }
            #[cfg(feature = "network")]
            (ReceivedKind::Event, view::NODES) if matches!(self.client.state(), State::Ready) => {
                self.must_store |= self.record.servers.learn(frame.members.nodes.iter().map(|node| node.address));
                return None;
            }
            (ReceivedKind::Refused | ReceivedKind::Bye | ReceivedKind::Reply(_), _) => {
                Loss::Refused(content.code.number())
            }
            (ReceivedKind::Welcome | ReceivedKind::Event | ReceivedKind::Nothing, _) => return None,
        };
        self.lose(loss);
        None
    }

    /// Compares the numbers of the unanswered messages with the last one that the cluster has applied.
    fn number_outbox(&mut self, last_seq: u64) {
        self.must_store |= self.record.clear_unsent_marks();
        let stored = &mut self.record.stored;
        let next = last_seq.saturating_add(1);
        if stored.first == 0 || next.wrapping_sub(stored.first) > stored.unanswered.into() {
            if stored.first != 0 {
                self.record.dropped = core::mem::take(&mut stored.unanswered);
                stored.outbox_bytes = 0;
            }
            stored.first = next;
            self.must_store = true;
        }
        self.writes = Writes::sending(stored.first, stored.unanswered);
    }

    /// Moves to the next message of the frame, or past the frame.
    fn deliver_next(&mut self) -> Option<Event> {
        let delivery = &mut self.delivery;
        let stored = &mut self.record.stored;
        if delivery.left > 0 {
            delivery.current = delivery.next;
            delivery.left -= 1;
            let message = view::message(self.incoming.body()?, &mut delivery.next);
            delivery.before = Some(core::mem::replace(&mut stored.cursor, message.id));
            // A skipped message is skipped again after a reset, so its cursor is not worth a write to the flash.
            self.must_store |= message.is_reported();
            return message.is_reported().then_some(Event::Message);
        }
        let Delivery { cursor, is_end_of_sync, .. } = core::mem::take(delivery);
        stored.cursor = cursor.unwrap_or(stored.cursor);
        self.incoming.next_frame();
        self.is_online |= is_end_of_sync;
        is_end_of_sync.then_some(Event::Online)
    }
}
