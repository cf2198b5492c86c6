//! Framing and buffering for the connection to a node.
//!
//! [`Client`] knows the protocol and its timeouts. This module adds the codec, the preface and the buffers around it.

use std::{iter, mem};

use wire::codec::Codec;
use wire::error::DecodeError;
use wire::frame::{self, Splitter};
use wire::samira2;
use wire::session::Client;
use wire::session::client::{Credentials, DisconnectReason, Received, State};
use wire::time::Millis;
use wire::v2::request::Nothing;
use wire::v2::{Code, FromClient, FromNode, Request};

use super::keepalive::{Keepalive, PING_MS};
use crate::limits::{PENDING_MAX, PROGRAM, SEND_BUFFER_BYTES_MAX, SUSPICION_MS};

/// The request id, and the tag, of a request that needs no login. Such a request bypasses [`Client`], which refuses
/// requests before the login. Ordinary ids and tags count up from 0 and never reach this value.
pub(super) const WITHOUT_LOGIN: u64 = 1 << 48;

/// The request id of the pings sent for [`Liveness`] and [`Keepalive`]. These pings bypass [`Client`] too.
const EARLY_PING: u64 = WITHOUT_LOGIN + 1;

/// Slowest upload rate that [`Liveness`] tolerates, in bytes per millisecond (64 kbit/s). A ping queues behind earlier
/// requests, so it is delayed by the time that they take to upload at this rate.
const BYTES_PER_MS_MIN: u64 = 8;

/// A fast failure detector that runs while a request is waiting for its reply. Any byte from the node resets it to
/// `Alive`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Liveness {
    Alive,
    /// A request was sent. If nothing is received by this time, the client sends a ping.
    Asked(Millis),
    /// A ping was sent. If nothing is received by this time, the node counts as silent.
    Pinged(Millis),
    /// The node has not answered the ping. The connection stays open while the client looks for a better node.
    Silent,
}

/// The protocol state and buffers of one connection. The dialler also uses this type on its own, to read the `welcome`
/// of a node that it probes for a failover.
#[derive(Debug)]
pub(crate) struct Wire {
    codec: Codec,
    pub(super) client: Client<PENDING_MAX>,
    /// Finds the ends of frames; `None` until the node's preface is complete.
    splitter: Option<Splitter>,
    incoming: Incoming,
    liveness: Liveness,
    pub(super) keepalive: Keepalive,
    /// Extra time that [`Liveness`] allows for the reply to its ping. It is larger on large sites, whose nodes answer
    /// slowly after a failover.
    pub(super) tolerance_ms: u64,
    /// The end of the grace period in which pings do not time out. See
    /// [`Engine::grace_until`](super::Engine::grace_until).
    pub(super) grace_until: Millis,
    /// Bytes to send once all changes are on disk.
    pub(crate) out: Vec<u8>,
    /// Cluster id in the certificate of this connection; `None` without TLS.
    certified: Option<String>,
    /// If set, the connection must be closed for this reason.
    pub(super) hangup: Option<String>,
}

/// The receive buffer. Its first `taken` bytes have been decoded already.
#[derive(Debug, Default)]
pub(crate) struct Incoming {
    bytes: Vec<u8>,
    taken: usize,
}

impl Wire {
    /// Creates the state of a client that is not connected yet.
    pub(crate) fn new(codec: Codec) -> Self {
        Self {
            codec,
            client: Client::new(PROGRAM),
            keepalive: Keepalive::new(PING_MS),
            tolerance_ms: 0,
            grace_until: Millis::default(),
            splitter: None,
            incoming: Incoming::default(),
            liveness: Liveness::Alive,
            out: Vec::new(),
            certified: None,
            hangup: None,
        }
    }

    /// State of the session.
    pub(crate) fn state(&self) -> State {
        self.client.state()
    }

    /// Whether somebody is logged in, so that requests may be sent.
    pub(super) fn is_ready(&self) -> bool {
        self.state() == State::Ready
    }

    /// Whether the node has answered neither a request nor the ping that followed it. This is always false during a
    /// login, because switching nodes then would send the same token twice, which the cluster treats as theft.
    pub(super) fn is_silent(&self) -> bool {
        self.is_ready() && self.liveness == Liveness::Silent
    }

    /// Whether a request has gone unanswered for so long that [`Liveness`] must send its ping now.
    pub(super) fn is_suspicious(&self, now: Millis) -> bool {
        matches!(self.liveness, Liveness::Asked(at) if now >= at)
    }

    /// When the engine must run next to send a ping or detect a timeout.
    pub(super) fn poll_timeout(&self) -> Option<Millis> {
        let early = match self.liveness {
            Liveness::Asked(at) => Some(at),
            Liveness::Pinged(at) => Some(at.max(self.grace_until)),
            Liveness::Alive | Liveness::Silent => None,
        };
        [early, self.keepalive.poll_timeout(self.grace_until), self.client.poll_timeout()].into_iter().flatten().min()
    }

    /// Whether another request may be sent. Provides backpressure.
    pub(super) fn has_capacity(&self) -> bool {
        self.client.available_requests() > 0 && self.out.len() < SEND_BUFFER_BYTES_MAX
    }

    // ---- begin and end -----------------------------------------------------------------------------------------

    /// Starts a session. `certified` is the cluster id in the server's TLS certificate.
    pub(crate) fn connected(&mut self, certified: Option<&str>, now: Millis) {
        self.certified = certified.map(str::to_owned);
        // A logout while disconnected may have left a reason to hang up, which would close this new connection
        // immediately.
        self.hangup = None;
        self.incoming = Incoming::default();
        self.out.clear();
        self.splitter = match self.codec {
            Codec::Samira2 => {
                self.out.extend_from_slice(&samira2::PREFACE);
                None
            }
            codec => Some(Splitter::of_node(codec)),
        };
        self.client.connected(now);
    }

    /// Handles the end of the connection, and returns the tags of the requests that have no reply.
    pub(super) fn lost(&mut self) -> Vec<u64> {
        self.keepalive.reset();
        self.client.handle_closed();
        self.liveness = Liveness::Alive;
        self.hangup = None;
        self.out.clear();
        self.incoming = Incoming::default();
        iter::from_fn(|| self.client.poll_unanswered()).collect()
    }

    pub(super) fn hang_up(&mut self, why: &str) {
        self.hangup = Some(why.to_owned());
    }

    /// Takes the reason to close the connection, if there is one. A reason given to [`Wire::hang_up`] takes priority
    /// over the session's own.
    pub(super) fn take_hangup(&mut self) -> Option<String> {
        let known = self.hangup.take();
        let State::Lost(why) = self.state() else { return known };
        let text = match why {
            DisconnectReason::Closed => "the connection was closed",
            DisconnectReason::Bye(Code::Stopping) => "the node is shutting down",
            DisconnectReason::Bye(_) | DisconnectReason::Refused(_) => "the node closed the connection",
            DisconnectReason::IdleTimeout => "the connection timed out",
            DisconnectReason::ReplyTimeout => "the node stopped responding",
            DisconnectReason::ProtocolError => "unexpected protocol: is this a Samira server?",
        };
        Some(known.unwrap_or_else(|| text.to_owned()))
    }

    // ---- bytes from the node -----------------------------------------------------------------------------------

    /// Moves `bytes` into the receive buffer, and returns that buffer. The caller decodes its frames with
    /// [`Wire::next`], and then returns it with [`Wire::put_back`].
    pub(crate) fn receive(&mut self, bytes: &mut Vec<u8>, now: Millis) -> Incoming {
        self.client.handle_bytes(now);
        self.keepalive.handle_bytes(now);
        self.liveness = Liveness::Alive;
        self.incoming.bytes.append(bytes);
        mem::take(&mut self.incoming)
    }

    /// Decodes the next frame and passes it to the session. Returns `None` if the buffer has no complete frame, or if
    /// the connection is lost.
    pub(crate) fn next<'a>(&mut self, incoming: &'a mut Incoming, now: Millis) -> Option<Received<'a>> {
        if matches!(self.state(), State::Lost(_)) {
            return None;
        }
        let Ok(frame) = self.decode(incoming) else {
            self.client.handle_malformed();
            return None;
        };
        let received = match frame? {
            FromNode::Reply { re: WITHOUT_LOGIN, reply } => Received::Reply { tag: WITHOUT_LOGIN, reply },
            FromNode::Reply { re: EARLY_PING, .. } => Received::Nothing,
            frame => self.client.handle_frame(frame, now),
        };

        if let Received::Welcome(welcome) = &received
            && (welcome.cluster.is_empty() || self.certified.as_ref().is_some_and(|id| id != welcome.cluster))
        {
            self.client.handle_malformed();
            return None;
        }
        Some(received)
    }

    /// Returns the connection's codec. In a browser build it is a constant, so that the linker can leave the other
    /// codecs out of the download.
    #[inline(always)]
    fn codec(&self) -> Codec {
        if cfg!(target_family = "wasm") { Codec::Samira2 } else { self.codec }
    }

    fn decode<'a>(&mut self, incoming: &'a mut Incoming) -> Result<Option<FromNode<'a>>, DecodeError> {
        let Incoming { bytes, taken } = incoming;
        let splitter = match &mut self.splitter {
            Some(splitter) => splitter,
            none if samira2::strip_preface(bytes)?.is_some() => {
                *taken = samira2::PREFACE.len();
                none.insert(Splitter::of_node(self.codec))
            }
            _ => return Ok(None),
        };
        let Some(len) = splitter.push(&bytes[*taken..])? else { return Ok(None) };
        let frame = &mut bytes[*taken..][..len];
        *taken += len;
        self.codec().decode_v2(frame::body(self.codec, frame)).map(Some)
    }

    /// Takes back the buffer from [`Wire::receive`], and keeps the bytes of an incomplete frame.
    pub(crate) fn put_back(&mut self, mut incoming: Incoming) {
        incoming.bytes.drain(..mem::take(&mut incoming.taken));
        self.incoming = incoming;
    }

    // ---- bytes to the node -------------------------------------------------------------------------------------

    /// Writes the hello or a ping, if one is due.
    ///
    /// The hello carries `unix_ms`, the time on this device's clock, so that the node can tell the user when its own clock
    /// makes one-time codes fail.
    pub(crate) fn pump(&mut self, now: Millis, unix_ms: Option<u64>) {
        let mut is_ping_due = self.keepalive.poll_ping(now);
        match self.liveness {
            Liveness::Asked(at) if now >= at => {
                is_ping_due = true;
                self.liveness = Liveness::Pinged(now.after(SUSPICION_MS + self.tolerance_ms));
            }
            Liveness::Pinged(at) if now >= at.max(self.grace_until) => self.liveness = Liveness::Silent,
            _ => {}
        }
        if is_ping_due {
            self.encode(&FromClient { id: EARLY_PING, request: Some(Request::Ping(Nothing {})) });
        }
        while let Some(mut frame) = self.client.poll_transmit(now) {
            if let Some(Request::Hello(hello)) = &mut frame.request {
                hello.rooms = true;
                hello.admin = true;
                hello.revisions = true;
                hello.calls = true;
                hello.time_ms = unix_ms.unwrap_or(0);
            }
            self.encode(&frame);
        }
    }

    /// Encodes a login request, which is any request that the node answers with `session`.
    pub(super) fn log_in(&mut self, request: Request<'_>, now: Millis) {
        // `Client` only needs to know that a login is in flight, and its `Credentials` cannot express every kind of
        // login. So give it a placeholder, and encode the real request under the id that it returns.
        if let Ok(FromClient { id, .. }) = self.client.log_in(Credentials::Resume(Default::default()), now) {
            self.keepalive.handle_login(now);
            self.encode(&FromClient { id, request: Some(request) });
        }
    }

    /// Encodes a request that needs no login. Its reply will carry the tag [`WITHOUT_LOGIN`], so the caller must send
    /// only one at a time. The caller also enforces the timeout.
    pub(super) fn request_without_login(&mut self, request: Request<'_>) {
        self.encode(&FromClient { id: WITHOUT_LOGIN, request: Some(request) });
    }

    /// Encodes a request whose reply will carry `tag`. Returns false if there is no capacity.
    pub(super) fn request(&mut self, tag: u64, request: &Request<'_>, now: Millis) -> bool {
        let Ok(id) = self.client.request(tag, now) else { return false };
        let queued = self.out.len();
        self.encode(&FromClient { id, request: Some(request.clone()) });
        // Receipts do not start the failure detector: no user is waiting for them, and nodes delay their replies on
        // purpose.
        if matches!(request, Request::Mark(_)) {
            return true;
        }
        self.keepalive.handle_request(now);
        let upload_ms = (self.out.len() - queued) as u64 / BYTES_PER_MS_MIN;
        self.liveness = match self.liveness {
            Liveness::Alive => Liveness::Asked(now.after(SUSPICION_MS + upload_ms)),
            Liveness::Asked(at) => Liveness::Asked(at.after(upload_ms)),
            later => later,
        };
        true
    }

    fn encode(&mut self, frame: &FromClient<'_>) {
        self.codec().encode_v2(frame, &mut self.out).expect("every request has a form in both codecs");
    }
}

#[cfg(test)]
pub(super) mod tests {
    use wire::v2::event::Bye;
    use wire::v2::reply::{Session, Welcome};
    use wire::v2::request::Login;
    use wire::v2::{Event, Reply};

    use super::*;

    const NOW: Millis = Millis::from_ms(0);

    fn bytes(codec: Codec, frames: &[FromNode<'_>]) -> Vec<u8> {
        let mut bytes = if codec == Codec::Samira2 { samira2::PREFACE.to_vec() } else { Vec::new() };
        frames.iter().for_each(|frame| codec.encode_v2(frame, &mut bytes).unwrap());
        bytes
    }

    fn welcome(cluster: &str) -> FromNode<'_> {
        FromNode::Reply { re: 1, reply: Some(Reply::Welcome(Welcome { samira: 2, cluster, ..Welcome::default() })) }
    }

    fn bye(text: &str) -> FromNode<'_> {
        FromNode::Event(Some(Event::Bye(Bye { code: Code::Stopping, text })))
    }

    fn greeting(codec: Codec, certified: Option<&str>) -> Wire {
        let mut wire = Wire::new(codec);
        wire.connected(certified, NOW);
        wire.pump(NOW, None);
        wire
    }

    /// Passes bytes to the connection, and returns the number of frames in them.
    fn feed(wire: &mut Wire, bytes: &[u8]) -> usize {
        let mut incoming = wire.receive(&mut bytes.to_vec(), NOW);
        let count = iter::from_fn(|| wire.next(&mut incoming, NOW).map(drop)).count();
        wire.put_back(incoming);
        count
    }

    /// Connection on which somebody is logged in.
    pub(in crate::engine) fn ready() -> Wire {
        let mut wire = greeting(Codec::Json2, None);
        feed(&mut wire, &bytes(Codec::Json2, &[welcome("c")]));
        wire.log_in(Request::Login(Login::default()), NOW);
        let session = FromNode::Reply { re: 2, reply: Some(Reply::Session(Session { user: 7, ..Session::default() })) };
        feed(&mut wire, &bytes(Codec::Json2, &[session]));
        assert!(wire.is_ready());
        wire.out.clear();
        wire
    }

    #[test]
    fn hangup_while_disconnected_does_not_close_the_next_connection() {
        let mut wire = Wire::new(Codec::Json2);
        wire.hang_up("logged out");
        wire.connected(None, NOW);
        assert_eq!(wire.take_hangup(), None);
    }

    #[test]
    fn decodes_frames_from_any_chunk_size() {
        for codec in [Codec::Samira2, Codec::Json2] {
            let unasked = FromNode::Reply { re: 99, reply: None };
            let bytes = bytes(codec, &[welcome("c"), unasked.clone(), unasked]);
            for size in 1..=bytes.len() {
                let mut wire = greeting(codec, None);
                let count: usize = bytes.chunks(size).map(|chunk| feed(&mut wire, chunk)).sum();
                assert_eq!((count, wire.state()), (3, State::Greeted), "{codec:?} in pieces of {size}");
            }
        }
    }

    #[test]
    fn welcome_must_match_the_cluster_id_in_the_certificate() {
        for (certified, cluster, expected) in [
            (Some("c"), "c", State::Greeted),
            (None, "c", State::Greeted),
            (Some("c"), "d", State::Lost(DisconnectReason::ProtocolError)),
            (None, "", State::Lost(DisconnectReason::ProtocolError)),
        ] {
            let mut wire = greeting(Codec::Json2, certified);
            feed(&mut wire, &bytes(Codec::Json2, &[welcome(cluster)]));
            assert_eq!(wire.state(), expected, "{certified:?}, {cluster}");
        }
    }

    #[test]
    fn detects_wrong_protocol_from_the_first_byte() {
        let mut wire = greeting(Codec::Samira2, None);
        assert_eq!(feed(&mut wire, b"H"), 0);
        let why = wire.take_hangup().unwrap();
        assert!(why.contains("is this a Samira server?"), "{why}");
    }

    #[test]
    fn nothing_is_handled_after_a_bye() {
        let mut wire = ready();
        assert_eq!(feed(&mut wire, &bytes(Codec::Json2, &[bye(""), bye("")])), 1);
        assert_eq!(wire.take_hangup().as_deref(), Some("the node is shutting down"));
    }

    #[test]
    fn explicit_hangup_reason_takes_priority() {
        let mut wire = ready();
        assert_eq!(wire.take_hangup(), None);
        wire.hang_up("maintenance");
        feed(&mut wire, &bytes(Codec::Json2, &[bye("")]));
        assert_eq!(wire.take_hangup().as_deref(), Some("maintenance"));
    }

    #[test]
    fn slow_reply_causes_a_ping_unless_it_is_for_receipts() {
        let is_pinged = |request| {
            let mut wire = ready();
            wire.request(5, &request, NOW);
            wire.out.clear();
            wire.pump(NOW.after(PING_MS - 1), None);
            !wire.out.is_empty()
        };
        assert!(is_pinged(Request::Devices(Default::default())) && !is_pinged(Request::Mark(Default::default())));
    }

    #[test]
    fn a_lost_connection_returns_its_open_requests() {
        let mut wire = ready();
        for tag in [5, 6] {
            assert!(wire.request(tag, &Request::Devices(Default::default()), NOW));
        }
        assert_eq!(wire.lost(), [5, 6]);
        assert!(!wire.has_capacity() && wire.out.is_empty());
    }
}
