//! State that the sessions share, and the work that is done for one session at a time: requests, replies, events and
//! deadlines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat_state::effect::Audience;
use chat_state::features::AdvanceReceipts;
use chat_state::op::{Cost, EncodedOp};
use node_base::fairness::rate::RateLimited;
use node_base::limits::RETRY_AT_RATE_MIN;
use node_base::trace_hooks::{self, EdgeCase};
use node_base::tunables::tunables;
use node_consensus::raft::io::propose::ProposeError;
use node_storage::query::sync::RoomSync;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, PIPELINE_MAX, PROTOCOL_VERSION};
use wire::replication::command::AdminRefusal;
use wire::replication::op::Auth;
use wire::replication::rpc::GossipEvent;
use wire::session::server::{Identity, Step};
use wire::v2::code::Remedy;
use wire::v2::event::{self, Bye};
use wire::v2::item::Node;
use wire::v2::reply::Welcome;
use wire::v2::{Code, Event, List, Reply, request};

use super::accounts::Authenticate;
use super::calls::check;
use super::dispatch::{self, IdempotentWrite, Plan};
use super::job::{self, V2Job};
use super::presence::Presence;
use super::receipts::ReceiptBatch;
use super::recent::RecentEffects;
use super::rejection::Rejection;
use super::requester::{ANONYMOUS, Done, HeldWrite, Opening, Watchable};
use super::retries::UsedNumbers;
use super::session::V2Session;
use super::{alarms, answer};
use crate::connection::bridge::{ConnId, Outgoing};
use crate::service::backend::{Cluster, NodeAddress, NodeNames};
use crate::service::client_clocks::ClientClock;
use crate::service::stall::StallDetector;
use crate::service::work::Work;

/// What a client of any dialect is told while the majority of the voters runs another release than this node.
pub(crate) const ON_STANDBY: &str = "this server waits for an upgrade to finish; connect to another one";

/// Retry-after hint, in milliseconds, for a write on a read-only session.
const RECHECK_HINT_MS: u64 = 1000;

/// People in a `watch` request that cost as much as one small request.
const WATCHED_PER_REQUEST: usize = 16;

/// Origin of an in-flight write, to find its session when the outcome arrives.
#[derive(Debug)]
pub(in crate::service) enum Write {
    /// Write for a request of a client. `wrong` is sent in place of the outcome.
    Request { conn: ConnId, id: u64, who: Identity, seq: u64, cost: Cost, wrong: Option<Rejection> },
    /// Write of batched receipts, perhaps for several requests.
    Receipts { conn: ConnId },
}

/// State that all sessions of this dialect share.
pub(in crate::service) struct V2<C> {
    pub(in crate::service) work: Work<C, Write, Done>,
    pub(super) node_names: NodeNames,
    pub(super) audience: Audience,
    /// Connections by the user who is logged in on them.
    pub(super) by_user: BTreeMap<u64, Vec<ConnId>>,
    /// Connections by the rooms that their feeds follow.
    pub(super) by_room: BTreeMap<u64, BTreeSet<ConnId>>,
    pub(super) recent: RecentEffects,
    /// Deadlines of connections, at which batched receipts are written or a failed read is retried.
    pub(super) deadlines: BTreeSet<(Instant, ConnId)>,
    pub(super) presence: Presence,
    /// Typing events of this node's clients that are not sent yet.
    pub(super) typing: Vec<GossipEvent>,
    /// Members of the cluster, as last sent to clients.
    pub(super) nodes: Vec<NodeAddress>,
    /// Pin of the cluster, as last sent to clients.
    pub(super) pin: String,
    pub(super) stall_detector: StallDetector,
    pub(super) used_numbers: UsedNumbers,
}

pub(super) fn node_list(nodes: &[NodeAddress]) -> List<'_, Node<'_>> {
    nodes.iter().map(|node| Node { name: &node.name, address: &node.address, leader: node.leader }).collect()
}

impl<C: Cluster> V2<C> {
    /// Ids of the users who are online on any node.
    pub(in crate::service) fn online_users(&self) -> BTreeSet<u64> {
        self.presence.online().collect()
    }

    // ---- requests and jobs ----

    pub(super) fn step(&mut self, session: &mut V2Session, step: Step<'_>) {
        match step {
            Step::Execute { id, request }
                if session.who().is_some_and(|who| who.is_board) && !dispatch::is_for_boards(&request) =>
            {
                self.answer(session, id, &Err(Rejection::from(&AdminRefusal::IsBoard)));
            }
            Step::Execute { id, request } => match dispatch::plan(&request, session.secure) {
                Ok(plan) => self.execute(session, id, plan),
                Err(rejection) => self.answer(session, id, &Err(rejection)),
            },
            Step::Refuse { id, error } => {
                if error.code == Code::ReadOnly {
                    self.recheck(session);
                }
                let retry_ms = if error.code == Code::ReadOnly { RECHECK_HINT_MS } else { error.retry_ms };
                let error = wire::v2::reply::Error { retry_ms, ..error };
                self.work.out.push(session.reply(id, Reply::Error(error)));
            }
            Step::Bye { id, error } => self.bye(session, id, Rejection::new(error.code, error.text)),
            Step::Drop => self.work.out.push(Outgoing::reply(session.client.conn, Vec::new())),
        }
    }

    pub(super) fn execute(&mut self, session: &mut V2Session, id: u64, plan: Plan<'_>) {
        match plan {
            Plan::Welcome(hello) => {
                let request::Hello { frame_max, all, lean, nodes, rooms, admin, revisions, time_ms, calls, .. } =
                    *hello;
                session.clock = ClientClock::new(time_ms, self.work.now());
                session.form.frame_max = usize::try_from(frame_max).ok().filter(|max| *max > 0);
                session.takes_all = all;
                session.is_lean = lean;
                session.wants_nodes = nodes || !lean;
                session.has_rooms = rooms;
                session.has_revisions = revisions;
                // A signal cannot be shortened to fit a small frame.
                session.has_calls = calls && frame_max == 0;
                let (url, pin) = match (lean, admin) {
                    (true, _) => Default::default(),
                    (false, true) => self.work.backend.cluster.link_parts(),
                    (false, false) => (String::new(), self.pin.clone()),
                };
                let welcome = Reply::Welcome(Welcome {
                    samira: session.machine.version().unwrap_or(PROTOCOL_VERSION),
                    cluster: &self.node_names.cluster,
                    node: &self.node_names.node,
                    time_ms: self.work.backend.cluster.now_ms(),
                    silence_ms: tunables().silence_ms_max,
                    text_max: MESSAGE_TEXT_BYTES_MAX as u64,
                    pipeline: PIPELINE_MAX as u64,
                    nodes: if lean { List::new() } else { node_list(&self.nodes) },
                    pin: &pin,
                    rooms,
                    admin,
                    url: &url,
                    revisions,
                    alarms: admin,
                    calls: session.has_calls,
                });
                let reply =
                    session.reply(id, welcome).with_idle_timeout(Duration::from_millis(tunables().silence_ms_max));
                session.machine.handle_answered(id);
                self.work.out.push(reply.in_dialect(session.client.codec));
                if self.work.backend.cluster.is_on_standby() {
                    self.send_away(session);
                }
            }
            Plan::Done => self.answer(session, id, &Ok(answer::done())),
            Plan::Write(write) => self.write(session, id, write),
            Plan::Mark(receipts) => {
                let batch = session.receipts.get_or_insert_with(|| Box::new(ReceiptBatch::default()));
                if batch.add(id, receipts) {
                    self.flush_receipts(session);
                } else {
                    let rejection = Rejection::from(&ProposeError::Overloaded);
                    self.answer(session, id, &Err(rejection));
                }
            }
            Plan::Sync(sync) => {
                if session.feed.ask(id, sync) {
                    self.read(session, Some(id));
                } else {
                    self.answer(
                        session,
                        id,
                        &Err(Rejection::new(Code::OutOfPlace, "this request is already in progress")),
                    );
                }
            }
            Plan::Watch(watch) => {
                if let Err(limited) = self.watch_asked(session, id, watch) {
                    self.answer(session, id, &Err(Rejection::from(limited)));
                }
            }
            Plan::Signal(signal) => {
                match check::admit(&self.work.backend, session.who().unwrap_or(ANONYMOUS).user, signal) {
                    Ok(()) => self.spawn(session, Some(id), V2Job::Signal(Box::new(signal.into()))),
                    Err(rejection) => self.answer(session, id, &Err(rejection)),
                }
            }
            Plan::Job(job @ (V2Job::Authenticate { .. } | V2Job::SignIn(_))) if session.serial_device.is_some() => {
                match job {
                    V2Job::Authenticate { enter: Authenticate::Resume { device, token, .. }, secure }
                        if session.serial_device == Some(device) =>
                    {
                        self.spawn(
                            session,
                            Some(id),
                            V2Job::Authenticate { enter: Authenticate::SerialLink { device, token }, secure },
                        );
                    }
                    _ => {
                        let rejection = Rejection::new(
                            Code::OutOfPlace,
                            "on a serial link, only the device that owns the key may resume",
                        );
                        self.answer(session, id, &Err(rejection));
                    }
                }
            }
            Plan::Job(V2Job::Authenticate { enter: Authenticate::Resume { .. }, .. }) if self.may_be_late(session) => {
                let rejection =
                    Rejection::new(Code::Unavailable, "this request was delayed too long; the token is still valid");
                self.answer(session, id, &Err(rejection.clone()));
                self.end(session, rejection);
            }
            Plan::Job(V2Job::Typing { conversation, on }) => {
                let user = session.who().map_or(0, |who| who.user);
                let rate_limits = &self.work.backend.rate_limits;
                match rate_limits.request(user, 1).map(|()| rate_limits.allow_typing(user, conversation, on)) {
                    Err(limited) => self.answer(session, id, &Err(Rejection::from(limited))),
                    Ok(false) => self.answer(session, id, &Ok(answer::done())),
                    // Only members follow a room, so no query is needed.
                    Ok(true) if session.feed.follows(conversation) => {
                        self.typing.push(GossipEvent::RoomTyping { room: conversation, user, on });
                        self.answer(session, id, &Ok(answer::done()));
                    }
                    Ok(true) => self.spawn(session, Some(id), V2Job::Typing { conversation, on }),
                }
            }
            Plan::Job(job) => {
                session.logging_out |= job.logs_out();
                self.spawn(session, Some(id), job);
            }
        }
    }

    /// Carries out an idempotent write, or refuses it.
    fn write(&mut self, session: &mut V2Session, id: u64, mut write: IdempotentWrite) {
        if let Some(op) = alarms::with_deadline(&write.op, || self.work.backend.cluster.now_ms()) {
            // The alarm may have waited in the socket while this process was frozen. A client that still wants it retries.
            if self.stall_detector.has_just_stalled(self.work.now()) {
                let rejection = Rejection::new(Code::Unavailable, "this alarm may have been delayed: send it again");
                return self.answer(session, id, &Err(rejection));
            }
            write.op = op;
            if session.held_for(write.seq, self.work.now()).is_none() {
                // Later writes are refused for a moment, because the cluster would find them out of order.
                session.held = Some(Box::new((write.seq, self.work.now() + RETRY_AT_RATE_MIN)));
                let requester = session.requester(Some(id));
                let held = HeldWrite { seq: write.seq, op: write.op };
                let check = move |backend| job::confirm_majority(backend, requester, held);
                return self.work.spawn_at_once(&session.client, check);
            }
        }
        let user = session.who().unwrap_or(ANONYMOUS).user;
        if write.op.cost().may_open_conversation
            && session.held_for(write.seq, self.work.now()).is_none()
            && let Err(limited) = self.work.backend.rate_limits.may_open(user)
        {
            // Only a query shows whether the message would open a conversation. Later writes wait for the answer.
            session.held = Some(Box::new((write.seq, self.work.now() + RETRY_AT_RATE_MIN)));
            let opening = Opening { seq: write.seq, op: write.op, limited };
            return self.spawn(session, Some(id), V2Job::MayOpen(Box::new(opening)));
        }
        self.propose(session, id, write);
    }

    /// Proposes an idempotent write that has passed the rate limit on new conversations, or answers with an error.
    pub(super) fn propose(&mut self, session: &mut V2Session, id: u64, write: IdempotentWrite) {
        let seq = write.seq;
        if let Err(rejection) = self.try_propose(session, id, write) {
            if rejection.code.remedy() == Remedy::Retry && session.held.is_none() {
                session.held = Some(Box::new((seq, self.work.now() + Duration::from_millis(rejection.retry_ms))));
            }
            self.answer(session, id, &Err(rejection));
        }
    }

    /// Proposes an idempotent write.
    ///
    /// # Errors
    /// [`Rejection`] when the write is refused before the cluster receives it. Its sequence number is then still free.
    fn try_propose(&mut self, session: &mut V2Session, id: u64, write: IdempotentWrite) -> Result<(), Rejection> {
        let who @ Identity { user, device, .. } = session.who().unwrap_or(ANONYMOUS);
        let seq = write.seq;
        if let Some(after) = session.held_for(seq, self.work.now()) {
            return Err(Rejection::blocked_by_earlier_write(after));
        }
        let admitted = match self.work.backend.admit_write(user, &write.op) {
            Err(ProposeError::DiskFull | ProposeError::QuotaReached) if self.used_numbers.contains(device, seq) => {
                Ok(())
            }
            admitted => admitted,
        };
        let mut submit = |op: &EncodedOp, wrong| {
            let waiting = Write::Request { conn: session.client.conn, id, who, seq, cost: op.cost(), wrong };
            self.work.submit(&op.command(Auth::Sequenced { device, seq }), waiting)
        };
        Ok(match admitted.and_then(|()| submit(&write.op, write.wrong)) {
            // A retry would not help, and later writes, such as a deletion that frees space, must not wait behind it.
            Err(error @ (ProposeError::DiskFull | ProposeError::QuotaReached)) => {
                let void = IdempotentWrite::refused(seq, error.into());
                submit(&void.op, void.wrong)
            }
            submitted => submitted,
        }?)
    }

    /// Whether the client may have given up this request before it was read, and sent its token elsewhere. A token that
    /// is used in two places counts as stolen.
    fn may_be_late(&self, session: &V2Session) -> bool {
        session.left || self.stall_detector.since(session.opened)
    }

    /// Begins a job. `id` is the request that it answers; `None` for work of the session itself.
    pub(super) fn spawn(&mut self, session: &mut V2Session, id: Option<u64>, job: V2Job) {
        let requester = session.requester(id);
        let hashes = job.hashes();
        let answer_bytes = job.answer_bytes();
        self.work.spawn(&mut session.client, hashes, answer_bytes, move |backend| async move {
            match backend {
                Ok(backend) => job::run(backend, job, requester).await,
                Err(busy) => requester.refuse(&busy.into(), job.undone()),
            }
        });
    }

    /// Begins a read of the changes after the session's cursor, for a request or for a push.
    pub(super) fn read(&mut self, session: &mut V2Session, request: Option<u64>) {
        let mut from = session.feed.from();
        let rooms = match (session.has_rooms, session.takes_all) {
            (false, _) => RoomSync::Off,
            (true, false) => RoomSync::Summaries,
            (true, true) => RoomSync::All,
        };
        if session.takes_all {
            from.unread_left = Some(u32::MAX);
        }
        let job = V2Job::Sync { from, rooms, limit: session.feed.limit(request) };
        self.spawn(session, request, job);
    }

    pub(super) fn recheck(&mut self, session: &mut V2Session) {
        if !std::mem::replace(&mut session.rechecking, true) {
            self.spawn(session, None, V2Job::Recheck);
        }
    }

    // ---- replies, and the end of connections ----

    pub(super) fn answer(&mut self, session: &mut V2Session, id: u64, answer: &Result<Reply<'_>, Rejection>) {
        let too_often = answer.as_ref().is_err_and(|rejection| rejection.code.remedy() == Remedy::Retry);
        let reply = session.reply(id, answer.as_ref().map_or_else(Rejection::reply, Clone::clone)).slowing(too_often);
        self.send_reply(session, id, reply);
        if answer.as_ref().is_err_and(Rejection::is_revocation) {
            self.log_out(session);
        }
    }

    pub(super) fn send_reply(&mut self, session: &mut V2Session, id: u64, reply: Outgoing) {
        session.machine.handle_answered(id);
        self.work.out.push(reply.noting_login(session.who().is_some()));
        self.close_if_done(session);
    }

    /// Sends the last reply, and ends the connection once all other requests are answered.
    pub(super) fn bye(&mut self, session: &mut V2Session, id: Option<u64>, rejection: Rejection) {
        match id {
            Some(id) => self.work.out.push(session.reply(id, rejection.reply())),
            None => self.work.out.push(Outgoing::reply(session.client.conn, Vec::new())),
        }
        self.end(session, rejection);
    }

    /// Ends the connection once all open requests are answered. The client receives the first reason that was given.
    pub(super) fn end(&mut self, session: &mut V2Session, why: Rejection) {
        self.leave(session);
        session.machine.end();
        session.ending.get_or_insert_with(|| Box::new(why));
        self.close_if_done(session);
    }

    /// Ends the session because this node is on standby, so that its client moves to another node.
    pub(in crate::service) fn send_away(&mut self, session: &mut V2Session) {
        // Before the greeting the client has not learnt the other addresses.
        if session.machine.version().is_some() && !session.machine.is_ending() {
            trace_hooks::reached(EdgeCase::ClientSentToOtherRelease);
            self.end(session, Rejection::new(Code::Unavailable, ON_STANDBY));
        }
    }

    fn close_if_done(&mut self, session: &mut V2Session) {
        if session.machine.is_done()
            && let Some(why) = &session.ending
        {
            let bye = Event::Bye(Bye { code: why.code, text: &why.text });
            self.work.out.push(session.event(bye).closing(true));
        }
    }

    // ---- logins and presence ----

    pub(super) fn enter(&mut self, session: &mut V2Session, who: Identity) {
        session.entered = Some(who.user);
        self.by_user.entry(who.user).or_default().push(session.client.conn);
        self.audience.enter(who.user);
        if let Some(clock) = session.clock {
            self.work.backend.client_clocks.note(who.user, clock);
        }
        self.presence.came(who.user, self.work.now());
    }

    /// Replaces the list of users whose presence the client wants, and begins the search for those whom the user knows.
    ///
    /// # Errors
    /// [`RateLimited`] when the account sends too many requests.
    fn watch_asked(&mut self, session: &mut V2Session, id: u64, watch: &request::Watch) -> Result<(), RateLimited> {
        let users = &watch.users;
        let units = 1 + u32::try_from(users.len() / WATCHED_PER_REQUEST).expect("a request has a bound");
        self.work.backend.rate_limits.request(session.who().map_or(0, |who| who.user), units)?;
        let mut users = users.to_vec();
        users.sort_unstable();
        users.dedup();
        let is_same = *users == *session.wanted;
        session.wanted = users.into();
        session.room_in_view = watch.conversation;
        // Mostly only the room in view has changed.
        if is_same && session.wanted == session.watched {
            self.answer(session, id, &Ok(answer::done()));
        } else {
            self.find_watched(session, Some(id));
        }
        Ok(())
    }

    /// Begins the search for the wanted users whose presence the session may see.
    pub(super) fn find_watched(&mut self, session: &mut V2Session, id: Option<u64>) {
        let job = V2Job::Watch { users: session.wanted.clone() };
        self.spawn(session, id, job);
    }

    /// Replaces the users that a connection watches. Their ids must be sorted.
    fn watch(&mut self, session: &mut V2Session, users: Box<[u64]>) {
        self.presence.watch(session.client.conn, &session.watched, &users);
        session.watched = users;
    }

    /// Watches the known among the wanted users, and sends the client which of the new ones are online. A user who is
    /// no longer watched goes offline, or the client would show them online for good. Nothing happens if the client has
    /// sent another list meanwhile.
    pub(super) fn watch_known(&mut self, session: &mut V2Session, Watchable { wanted, known }: Watchable) {
        if session.wanted != wanted {
            return;
        }
        let before = &session.watched;
        let added = known.iter().filter(|user| before.binary_search(user).is_err()).map(|&user| (user, true));
        let dropped = before.iter().filter(|user| known.binary_search(user).is_err()).map(|&user| (user, false));
        let changed: Vec<_> = added.chain(dropped).filter(|&(user, _)| self.presence.is_online(user)).collect();
        self.watch(session, known.into());
        for (user, online) in changed {
            self.work.out.push(session.event(Event::Presence(event::Presence { user, online })));
        }
    }

    /// Repeats the search if some wanted users shared no conversation with the user so far.
    pub(super) fn refresh_watched(&mut self, session: &mut V2Session) {
        if session.wanted != session.watched {
            self.find_watched(session, None);
        }
    }

    /// Ends the login on a connection, which itself stays open.
    pub(super) fn log_out(&mut self, session: &mut V2Session) {
        self.leave(session);
        session.machine.logged_out();
        session.logging_out = false;
        session.rechecking = false;
        session.feed.reset();
        // Pending receipts belong to the account that was logged in, and can no longer be written.
        for id in session.receipts.take().map(|mut batch| batch.abandon()).unwrap_or_default() {
            let reply = session.reply(id, Rejection::new(Code::NotLoggedIn, "log in first").reply());
            self.send_reply(session, id, reply);
        }
    }

    /// Ends a session whose device is logged out, and tells the client why.
    pub(super) fn revoked(&mut self, session: &mut V2Session, why: Rejection) {
        if session.logging_out {
            // The reply to the logout reports the same, so there is no event.
            self.log_out(session);
        } else if session.who().is_some() {
            self.end(session, why);
        }
    }

    pub(super) fn leave(&mut self, session: &mut V2Session) {
        let Some(user) = session.entered.take() else { return };
        if let Some(conns) = self.by_user.get_mut(&user) {
            conns.retain(|&known| known != session.client.conn);
            if conns.is_empty() {
                self.by_user.remove(&user);
            }
        }
        self.audience.leave(user);
        self.presence.left(user, self.work.now());
        self.follow(session, &session.feed.rooms());
        (session.wanted, session.room_in_view) = Default::default();
        session.endpoints = None;
        self.watch(session, Box::default());
    }

    /// Updates `by_room` for a session that followed the rooms `before`. One that has left follows none.
    pub(super) fn follow(&mut self, session: &V2Session, before: &[u64]) {
        let conn = session.client.conn;
        let now = session.entered.map(|_| session.feed.rooms()).unwrap_or_default();
        for room in before.iter().filter(|room| now.binary_search(room).is_err()) {
            if let Some(conns) = self.by_room.get_mut(room)
                && conns.remove(&conn)
                && conns.is_empty()
            {
                self.by_room.remove(room);
            }
        }
        for &room in now.iter().filter(|room| before.binary_search(room).is_err()) {
            self.by_room.entry(room).or_default().insert(conn);
        }
    }

    // ---- deadlines of connections ----

    /// Writes batched receipts if a write may begin now, and records the next deadline.
    pub(super) fn flush_receipts(&mut self, session: &mut V2Session) {
        let (Some(who), Some(batch)) = (session.who(), session.receipts.as_mut()) else { return };
        let now = self.work.now();
        if let Some(due) = batch.take_due(now) {
            let linger = due.linger(|room| self.by_room.get(&room).map_or(0, BTreeSet::len));
            let op = EncodedOp::new(&AdvanceReceipts { updates: due.receipts });
            let command = op.command(Auth::Device { device: who.device });
            if let Err(error) =
                self.work.submit_lingering(&command, Write::Receipts { conn: session.client.conn }, linger)
            {
                let rejection = Rejection::from(&error);
                let ids = session.receipts.as_mut().map(|batch| batch.written()).unwrap_or_default();
                for id in ids {
                    self.answer(session, id, &Err(rejection.clone()));
                }
            }
        }
        let at = session.receipts.as_ref().and_then(|batch| batch.due_at(now));
        if at.is_some() {
            self.note_deadline(session, at);
        }
    }

    /// Records the next deadline of a connection. The earlier of two deadlines stays, and `None` removes it.
    pub(super) fn note_deadline(&mut self, session: &mut V2Session, at: Option<Instant>) {
        if let Some(noted) = session.noted_deadline {
            if at.is_some_and(|at| at >= noted) {
                return;
            }
            self.deadlines.remove(&(noted, session.client.conn));
        }
        session.noted_deadline = at;
        if let Some(at) = at {
            self.deadlines.insert((at, session.client.conn));
        }
    }
}
