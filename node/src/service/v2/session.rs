//! Session of one connection in the v2 dialect. An idle session owns little memory beside this struct.

use std::time::{Duration, Instant};

use wire::session::server::{Identity, Server};
use wire::v2::{Event, Reply};

use super::answer;
use super::calls::endpoints::Endpoints;
use super::feed::Feed;
use super::form::Form;
use super::receipts::ReceiptBatch;
use super::rejection::Rejection;
use super::requester::{ANONYMOUS, Requester};
use crate::connection::bridge::Outgoing;
use crate::service::client_clocks::ClientClock;
use crate::service::work::Client;

/// State of one connection or gRPC call.
#[derive(Debug)]
pub(in crate::service) struct V2Session {
    pub(in crate::service) client: Client,
    /// Whether the connection may carry tokens, because nobody can eavesdrop.
    pub(super) secure: bool,
    /// Codec of the client, and the largest frame that its hello has named.
    pub(super) form: Form,
    /// Whether the hello has asked for all unread messages, whatever the view limit.
    pub(super) takes_all: bool,
    /// Whether the hello has declined the list of nodes, the pin, and the pushes of the device's own messages.
    pub(super) is_lean: bool,
    /// Whether the client gets the event `nodes`, which a lean one has to ask for.
    pub(super) wants_nodes: bool,
    /// Whether the hello has asked for rooms.
    pub(super) has_rooms: bool,
    /// Whether the hello has asked for edits and reactions.
    pub(super) has_revisions: bool,
    /// Whether the hello has asked for the signals of calls.
    pub(super) has_calls: bool,
    /// The session's endpoints in calls; allocated at its first signal.
    pub(super) endpoints: Option<Box<Endpoints>>,
    /// The client's clock, if its hello had the time.
    pub(super) clock: Option<ClientClock>,
    /// Device whose key has opened this serial link; `None` on other connections.
    pub(in crate::service) serial_device: Option<u64>,
    /// SHA-256 of the token that the client has received at its login on this connection.
    pub(super) token_hash: Option<Box<[u8; 32]>>,
    /// Protocol state, which decides which requests are permitted now.
    pub(super) machine: Server,
    /// User for whom this session receives events and counts as online. Remains set for a while after the login in
    /// `machine` has ended.
    pub(super) entered: Option<u64>,
    /// Position of the session in the stream of changes.
    pub(super) feed: Feed,
    /// Receipts that are not stored yet; allocated when the first one arrives.
    pub(super) receipts: Option<Box<ReceiptBatch>>,
    /// Next deadline of this session, as it is in the table of all deadlines.
    pub(super) noted_deadline: Option<Instant>,
    /// Users whose presence the client wants, sorted by id.
    pub(super) wanted: Box<[u64]>,
    /// Users from `wanted` who share a conversation or the room in view with the session's user. The client receives
    /// the presence of these only.
    pub(super) watched: Box<[u64]>,
    /// Room whose typing events the client wants, and whose members it may watch; 0 for none.
    pub(super) room_in_view: u64,
    /// Reason for the end of the connection, sent in the last event; `None` while the connection goes on.
    pub(super) ending: Option<Box<Rejection>>,
    /// Whether the session is logging out its own device. The reply reports that logout, so no event does.
    pub(super) logging_out: bool,
    /// Time at which the session began.
    pub(super) opened: Instant,
    /// Whether the client has ended its sending side. Such a client at most waits for replies.
    pub(super) left: bool,
    /// Whether a job is checking if this read-only session may write again.
    pub(super) rechecking: bool,
    /// Sequence number of a write that was refused for now, and the time until which later writes are refused too.
    pub(super) held: Option<Box<(u64, Instant)>>,
}

impl V2Session {
    pub(in crate::service) fn new(client: Client, secure: bool, now: Instant) -> V2Session {
        V2Session {
            form: Form { codec: client.codec, frame_max: None },
            takes_all: false,
            is_lean: false,
            wants_nodes: true,
            has_rooms: false,
            has_revisions: false,
            has_calls: false,
            endpoints: None,
            clock: None,
            serial_device: None,
            token_hash: None,
            client,
            secure,
            // Connections without TLS exist only where the operator trusts the network, so passwords are permitted.
            machine: Server::new(true),
            entered: None,
            feed: Feed::new(),
            receipts: None,
            noted_deadline: None,
            wanted: Box::default(),
            watched: Box::default(),
            room_in_view: 0,
            ending: None,
            logging_out: false,
            opened: now,
            left: false,
            rechecking: false,
            held: None,
        }
    }

    /// Time that a write still has to wait because an earlier one was refused. The cluster would refuse the gap in the
    /// numbers.
    pub(super) fn held_for(&mut self, seq: u64, now: Instant) -> Option<Duration> {
        let (first, until) = **self.held.as_ref()?;
        if seq <= first || now >= until {
            self.held = None;
            return None;
        }
        Some(until - now)
    }

    /// Account and device that are logged in on the connection.
    pub(in crate::service) fn who(&self) -> Option<Identity> {
        self.machine.identity()
    }

    /// Sender of request `id`; `None` for work of the session itself.
    pub(super) fn requester(&self, id: Option<u64>) -> Requester {
        Requester {
            conn: self.client.conn,
            form: self.form,
            has_rooms: self.has_rooms,
            has_revisions: self.has_revisions,
            clock: self.clock,
            id,
            who: self.who().unwrap_or(ANONYMOUS),
        }
    }

    /// Creates the message with the reply to request `id`.
    pub(super) fn reply(&self, id: u64, reply: Reply<'_>) -> Outgoing {
        Outgoing::reply(self.client.conn, answer::reply(self.form, id, reply))
    }

    /// Creates the message with an event.
    pub(super) fn event(&self, event: Event<'_>) -> Outgoing {
        Outgoing::push(self.client.conn, answer::event(self.form, event))
    }
}
