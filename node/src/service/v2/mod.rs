//! The v2 dialect: pipelined requests, replies in any order, and pushed events. Its messages are defined in
//! [`wire::v2`], and [`wire::session::server`] decides which requests are permitted when.
//!
//! Reading order:
//!
//! * [`dispatch`]: what the service does for each request; [`checks`] validates logins.
//! * [`session`]: state of one connection.
//! * [`requester`]: sender of a request, and the result of its job.
//! * [`shared`]: state of all sessions, and the methods for one session at a time.
//! * [`feed`]: position of a session in the stream of changes.
//! * [`fan_out`], [`recent`]: fan-out of effects, and the ring buffer that replays them after a read.
//! * [`receipts`]: batches receipts before they are written.
//! * [`retries`]: retried messages while the disk or quota is full.
//! * [`presence`]: who is online, over all nodes; never stored.
//! * [`job`], [`accounts`], [`queries`], [`admin`], [`files`]: requests that run as tasks of their own.
//! * [`alarms`]: the deadline of a new alarm, and the roll call.
//! * [`calls`]: the checks of the signals with which browsers set up a call.
//! * [`health`]: the state of the servers, for administrators.
//! * [`render`], [`answer`]: convert rows and outcomes to messages.
//! * [`form`]: encodes messages within the client's maximum frame size.
//! * [`rejection`]: error codes and texts for failed requests.
//!
//! Writes go to the cluster in the order in which a connection sends them, each under its device's own sequence number;
//! see [ADR 4](../../../../docs/adr/0004-idempotent-writes.md).

mod accounts;
mod admin;
mod alarms;
mod answer;
mod calls;
mod checks;
mod dispatch;
mod external;
mod fan_out;
mod feed;
mod files;
mod form;
pub(crate) mod health;
mod job;
mod origin;
mod presence;
mod push_subscription;
mod queries;
mod receipts;
mod recent;
pub(super) mod rejection;
pub(crate) mod render;
mod requester;
mod retries;
pub(super) mod session;
mod shared;
mod sign_in;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat_state::effect::Audience;
use chat_state::state::Revocation;
use node_base::trace_hooks::{self, EdgeCase};
use node_consensus::raft::io::propose::ProposeError;
use rejection::Rejection;
use requester::{Done, HeldWrite, Requester, Update};
use retries::UsedNumbers;
use wire::replication::command::Outcome;
use wire::replication::rpc::GossipEvent;
use wire::session::server::{Identity, Server, Step};
use wire::v2::event::{self, Nodes};
use wire::v2::{Code, Event, FromClient, Reply};
use wire::{DecodeError, frame};

use self::feed::{Next, PushAction};
use self::presence::Presence;
use self::recent::RecentEffects;
use self::session::V2Session;
use self::shared::{Write, node_list};
use super::backend::{Backend, Cluster, NodeNames};
use super::sessions::Sessions;
use super::stall::StallDetector;
use super::work::{Client, SessionTicket, Work};
use crate::connection::bridge::{AnswerMemory, CallOptions, Outgoing};

pub(crate) use self::shared::ON_STANDBY;
pub(super) use self::shared::V2;

/// Delay before a failed read of changes is retried.
const FEED_RETRY_INTERVAL: Duration = Duration::from_millis(200);

impl<C: Cluster> V2<C> {
    pub(super) fn new(backend: Backend<C>, node_names: NodeNames, audience: Audience) -> Self {
        let nodes = backend.cluster.nodes();
        let pin = backend.cluster.pin().borrow().clone();
        let now = backend.clock.monotonic();
        V2 {
            work: Work::new(backend, SessionTicket::V2),
            node_names,
            audience,
            by_user: BTreeMap::new(),
            by_room: BTreeMap::new(),
            recent: RecentEffects::default(),
            used_numbers: UsedNumbers::default(),
            deadlines: BTreeSet::new(),
            presence: Presence::default(),
            typing: Vec::new(),
            nodes,
            pin,
            stall_detector: StallDetector::new(now),
        }
    }

    // ---- connections and their frames ----

    /// Begins a session for a gRPC call. A call that `listens` receives events from now on.
    pub(super) fn called(
        &mut self,
        client: Client,
        secure: bool,
        who: Option<Identity>,
        CallOptions { listens, rooms, all, revisions }: CallOptions,
    ) -> V2Session {
        let mut session = V2Session::new(client, secure, self.work.now());
        session.has_rooms = rooms;
        session.takes_all = all;
        session.has_revisions = revisions;
        // Without TLS a call may send passwords, like a connection, but receives no token.
        session.machine = Server::for_call(true, who);
        if let Some(who) = who.filter(|_| listens) {
            self.enter(&mut session, who);
            self.send_nodes(&session);
        }
        session
    }

    fn send_nodes(&mut self, session: &V2Session) {
        let nodes = Event::Nodes(Nodes { nodes: node_list(&self.nodes), pin: &self.pin });
        self.work.out.push(session.event(nodes));
    }

    /// Begins a session on a serial link, on which `device` has proved its key.
    pub(super) fn on_serial_link(&self, client: Client, device: u64) -> V2Session {
        V2Session { serial_device: Some(device), ..V2Session::new(client, true, self.work.now()) }
    }

    pub(super) fn closed(&mut self, session: &mut V2Session) {
        self.work.closed(&session.client);
        self.leave(session);
        self.note_deadline(session, None);
    }

    /// Records that the process is running, to detect a stall. The service calls this before it handles new frames, and
    /// every second.
    pub(super) fn note_time(&mut self, now: Instant) {
        self.stall_detector.note(now);
    }

    /// Handles one frame. `left` is `true` when the client has ended the connection after this frame.
    pub(super) fn frame(&mut self, session: &mut V2Session, frame: &mut [u8], left: bool) {
        session.left |= left;
        let codec = session.client.codec;
        match codec.decode_v2::<FromClient<'_>>(frame::body(codec, frame)) {
            Ok(frame) => {
                let step = session.machine.handle_frame(frame);
                self.step(session, step);
            }
            Err(error) => self.malformed(session, error),
        }
    }

    pub(super) fn malformed(&mut self, session: &mut V2Session, error: DecodeError) {
        let step = match session.machine.handle_malformed() {
            Step::Bye { id, .. } => {
                // The position and kind of the error help the author of a client.
                let text = error.to_string();
                let rejection = Rejection::new(Code::Malformed, text);
                return self.bye(session, id, rejection);
            }
            step => step,
        };
        self.step(session, step);
    }

    // ---- outcomes of writes and jobs ----

    /// Handles the outcome of a write, and answers the requests that wait for it.
    pub(super) fn written(&mut self, sessions: &mut Sessions, write: u64, result: &Result<Outcome, ProposeError>) {
        let Some(write) = self.work.written(write) else { return };
        let answer = match result {
            Ok(outcome) => answer::of_outcome(outcome),
            Err(error) => Err(Rejection::from(error)),
        };
        match write {
            Write::Request { conn, id, who: Identity { user, device, .. }, seq, cost, wrong } => {
                let rate_limits = &self.work.backend.rate_limits;
                if let Ok(
                    Outcome::Sent { number: 1, conversation, .. } | Outcome::Posted { number: 1, conversation, .. },
                ) = result
                    && cost.may_open_conversation
                {
                    rate_limits.opened(user, *conversation);
                }
                if let Ok(Outcome::Posted { reach, .. } | Outcome::RoomChanged(reach)) = result {
                    rate_limits.reached(user, cost.text_bytes, *reach);
                }
                let Some(session) = sessions.v2(conn) else { return };
                // A request that is wrong has only used up its sequence number, with a write that apply calls
                // malformed. The reply is then the refusal that was found first. Under a used number that write gets
                // the first outcome, and wire.md gives each cause its own reply: an invalid write repeats the outcome,
                // and a message without space may be a retry.
                let answer = match (answer, wrong) {
                    (Err(rejection), Some(wrong)) if rejection.code == Code::Malformed => Err(wrong),
                    (Ok(_), Some(Rejection { code: Code::DiskFull | Code::QuotaReached, .. })) => {
                        trace_hooks::reached(EdgeCase::UsedSeqWithoutSpace);
                        self.used_numbers.note(device, seq);
                        Err(Rejection::new(Code::Undecided, "the outcome is unknown: retry the write"))
                    }
                    (answer, _) => answer,
                };
                self.answer(session, id, &answer);
            }
            Write::Receipts { conn } => {
                let Some(session) = sessions.v2(conn) else { return };
                let ids = session.receipts.as_mut().map(|batch| batch.written()).unwrap_or_default();
                for id in ids {
                    self.answer(session, id, &answer);
                }
                self.flush_receipts(session);
            }
        }
    }

    /// Handles the result of a job: changes the session and sends the reply or event.
    pub(super) fn job_done(&mut self, sessions: &mut Sessions, done: Done, held: Option<AnswerMemory>) {
        let Done { requester: requester @ Requester { conn, id, who, .. }, mut frame, update } = done;
        let Some(session) = sessions.v2(conn) else { return };
        let mut next = None;
        let mut watches = None;
        let mut signal = None;
        let mut sends_nodes = false;
        let mut slows = false;
        let is_outdated = session.who().is_some_and(|present| requester.is_replaced_by(present));
        match update {
            Update::Nothing => {}
            // The refusal of a request ends any login for the client, so it must do that here too.
            Update::LoggedOut if is_outdated && id.is_none() => {}
            Update::Revoked(_)
            | Update::Types(_)
            | Update::Signals(_)
            | Update::Watches(_)
            | Update::Rechecked { .. }
            | Update::Held { .. }
                if is_outdated => {}
            Update::LoggedIn { who, token_hash } => {
                session.token_hash = token_hash.map(Box::new);
                session.client.connected = None;
                session.machine.logged_in(who);
                if session.who() == Some(who) {
                    self.enter(session, who);
                    // The welcome of a lean client had no list. After the login's read barrier, this one is current.
                    sends_nodes = session.is_lean && session.wants_nodes;
                }
            }
            Update::LoggedOut => self.log_out(session),
            Update::Revoked(why) => self.revoked(session, *why),
            Update::AccountDeleted => self.end(session, Rejection::revoked(Revocation::AccountDeleted)),
            Update::Synced(found) => {
                let followed = session.feed.rooms();
                next = session.feed.found(id, *found);
                self.follow(session, &followed);
                match next {
                    Some(Next::Again) => return self.read(session, id),
                    // Another login or a newer request has made this result void. Only a request still needs its reply.
                    None if id.is_none() => frame = None,
                    _ => {}
                }
            }
            Update::NotSynced(read) => {
                if session.feed.failed(id, read) {
                    let at = self.work.now() + FEED_RETRY_INTERVAL;
                    self.note_deadline(session, Some(at));
                }
            }
            Update::HandedOver { conversation, change, more, left, shown } => {
                let cursor = session.feed.client_cursor();
                let more = more || (!is_outdated && session.feed.handed_over(conversation, change, left));
                // An update tells the client its new cursor, so that its next connection does not repeat the backlog.
                if session.feed.client_cursor() != cursor && session.feed.missed() == PushAction::Read {
                    next = Some(Next::Read);
                }
                if let Some(id) = id {
                    frame = Some(answer::reply(session.form, id, Reply::Messages(shown.reply(more, left))));
                }
            }
            Update::RollCall(rows) => {
                frame = id.map(|id| answer::reply(session.form, id, Reply::RollCall(rows.reply(&self.presence))));
            }
            Update::Types(item) if session.who().is_some() => self.typing.push(item),
            Update::Types(_) => {}
            Update::Signals(authorized) if session.who().is_some() => {
                session.endpoints.get_or_insert_default().handle_sent(&authorized, self.work.now());
                signal = Some(authorized);
            }
            Update::Signals(_) => {}
            Update::Watches(found) => watches = Some(found),
            Update::Rechecked { writable } => {
                session.rechecking = false;
                if writable {
                    session.machine.quorum_restored();
                }
            }
            Update::Held { seq, after } => {
                session.held = Some(Box::new((seq, self.work.now() + after)));
                slows = true;
            }
            Update::Propose(write) => {
                let Some(id) = id else { return };
                if session.who() == Some(who) {
                    let HeldWrite { seq, op } = *write;
                    return self.propose(session, id, dispatch::IdempotentWrite { seq, op, wrong: None });
                }
                return self.answer(session, id, &Err(Rejection::new(Code::NotLoggedIn, "log in first")));
            }
        }
        if let Some(frame) = frame {
            match id {
                Some(id) => self.send_reply(session, id, Outgoing::reply(conn, frame).holding(held).slowing(slows)),
                None => self.work.out.push(Outgoing::push(conn, frame).holding(held)),
            }
        } else if let Some(id) = id {
            session.machine.handle_answered(id);
        }
        if sends_nodes {
            self.send_nodes(session);
        }
        if let Some(found) = watches {
            self.watch_known(session, *found);
        }
        match next {
            Some(Next::Read) => self.read(session, None),
            // A gRPC call that does not listen ends with its reply.
            Some(Next::Replay) if session.entered.is_some() => self.replay(session),
            _ => {}
        }
        if let Some(signal) = signal {
            self.push_signal(sessions, &signal);
            self.work.backend.cluster.forward_signal(&signal);
        }
    }

    // ---- gossip for clients ----

    /// Handles gossip from another node about presence and typing.
    pub(super) fn handle_gossip(&mut self, sessions: &mut Sessions, node: u64, gossip: &[GossipEvent]) {
        let now = self.work.now();
        for item in gossip {
            self.presence.handle_gossip(node, item, now);
            self.push_typing(sessions, item);
        }
        self.push_presence(sessions);
    }

    /// Sends changes of presence to the clients that watch these users.
    fn push_presence(&mut self, sessions: &mut Sessions) {
        for presence::Change { user, online } in self.presence.take_changes() {
            for conn in self.presence.watchers(user) {
                if let Some(session) = sessions.v2(conn) {
                    self.work.out.push(session.event(Event::Presence(event::Presence { user, online })));
                }
            }
        }
    }

    /// Sends new presence and typing to this node's clients, and returns them as gossip for the other nodes.
    pub(super) fn take_gossip(&mut self, sessions: &mut Sessions) -> Vec<GossipEvent> {
        self.push_presence(sessions);
        let mut gossip = self.presence.take_gossip();
        for item in std::mem::take(&mut self.typing) {
            self.push_typing(sessions, &item);
            gossip.push(item);
        }
        gossip
    }

    /// Sends the list of nodes to all clients if members, leader or pin have changed.
    pub(super) fn cluster_changed(&mut self, sessions: &mut Sessions) {
        let nodes = self.work.backend.cluster.nodes();
        let pin = self.work.backend.cluster.pin().borrow().clone();
        if (&nodes, &pin) == (&self.nodes, &self.pin) {
            return;
        }
        self.nodes = nodes;
        self.pin = pin;
        let event = |form| answer::event(form, Event::Nodes(Nodes { nodes: node_list(&self.nodes), pin: &self.pin }));
        let mut encoded = BTreeMap::new();
        for session in sessions.all_v2() {
            if session.machine.version().is_some() && !session.machine.is_ending() && session.wants_nodes {
                let Client { conn, codec, .. } = session.client;
                let bytes =
                    encoded.entry((codec as u8, session.form.frame_max)).or_insert_with(|| event(session.form)).clone();
                self.work.out.push(Outgoing::push(conn, bytes));
            }
        }
    }

    /// Time at which [`V2::due`] must be called; `None` if nothing is due.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let sessions = self.deadlines.first().map(|&(at, _)| at);
        [sessions, self.presence.deadline()].into_iter().flatten().min()
    }

    /// Writes batched receipts, retries failed reads and updates presence, as far as they are due.
    pub(super) fn due(&mut self, sessions: &mut Sessions, now: Instant) {
        while let Some(&(at, conn)) = self.deadlines.first()
            && at <= now
        {
            self.deadlines.pop_first();
            let Some(session) = sessions.v2(conn) else { continue };
            session.noted_deadline = None;
            if session.feed.retry() {
                self.read(session, None);
            }
            self.flush_receipts(session);
        }
        self.presence.due(now);
    }
}
