//! The legacy dialect: JSON and SAMIRA/1, one reply to each request, in order, and no pushed events.
//!
//! Reading order:
//!
//! * [`session`]: the order of requests and replies on one connection, and its login.
//! * [`dispatch`]: what the service does for each action, and who may request it.
//! * [`job`]: reads, logins, and writes that depend on a read.
//! * [`positions`]: which message an open page of a legacy client shows at each position, derived from what it was sent.
//! * [`pages`]: the pages of one client.
//! * [`history`], [`budget`]: content of replies, within the bytes that a legacy client can read.
//! * [`mod@answer`], [`reply`]: answers, and their encoding.
//! * [`calls`]: the same requests as gRPC calls of package `chat`.
//! * [`callers`]: logins of such calls.
//!
//! The permissions of a client follow from the account that is logged in on its connection. The original system let any
//! connection act for any account. Here a request in the name of another account is refused.
//!
//! A successful sign-up also logs in, unless somebody is logged in already, because legacy clients go on without a
//! login. A failed login changes nothing.

pub(crate) mod answer;
pub(crate) mod budget;
mod callers;
pub(crate) mod calls;
mod dispatch;
mod history;
mod job;
mod login;
pub(crate) mod names;
mod pages;
mod positions;
pub(crate) mod reply;
pub(crate) mod row;
mod scope;
pub(super) mod session;
pub(crate) mod timestamp;

use budget::Form;
use chat_state::op::EncodedOp;
use node_base::fairness::reservation::Busy;
use node_base::limits::SERVICE_QUEUE_BYTES_MAX;
use node_consensus::raft::io::propose::ProposeError;
use wire::DecodeError;
use wire::legacy::reply::{HelloReply, Shown, Status};
use wire::legacy::{Request, text};
use wire::limits::LEGACY_REPLY_BYTES_MAX;
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::session::server::Identity;

use self::answer::Answer;
use self::dispatch::LegacyPlan;
use self::job::{LegacyDone, LegacyJob, LegacyUpdate};
use self::login::LegacyLogin;
use self::pages::Deletion;
use self::session::{LegacySession, Stage, Waiting};
use super::backend::{Backend, Cluster};
use super::sessions::Sessions;
use super::v2::ON_STANDBY;
use super::work::{SessionTicket, Work};
use crate::connection::bridge::{AnswerMemory, ConnId, Outgoing};

/// Characters of a client's own name that the greeting repeats.
const CLIENT_ID_CHARS_MAX: usize = 64;

/// Reply that a session has yet to send.
#[derive(Debug)]
pub(super) struct PendingReply {
    conn: ConnId,
    /// Number of the reply, see [`LegacySession::begin`].
    number: u64,
    /// Messages that the request asks to delete.
    deletion: Option<Deletion>,
}

/// State that all sessions of this dialect share.
pub(super) struct Legacy<C> {
    pub(super) work: Work<C, PendingReply, (PendingReply, LegacyDone)>,
    /// Bytes of queued requests, over all sessions.
    waiting_bytes: usize,
}

impl<C: Cluster> Legacy<C> {
    pub(super) fn new(backend: Backend<C>) -> Self {
        Legacy { work: Work::new(backend, SessionTicket::Legacy), waiting_bytes: 0 }
    }

    pub(super) fn frame(&mut self, session: &mut LegacySession, frame: &mut [u8]) {
        if session.is_free() && !session.has_waiting() {
            self.begin_frame(session, frame);
            self.flush(session);
        } else {
            let budget = SERVICE_QUEUE_BYTES_MAX.saturating_sub(self.waiting_bytes);
            self.waiting_bytes += session.keep(frame, budget);
        }
    }

    pub(super) fn malformed(&mut self, session: &mut LegacySession, error: DecodeError) {
        session.keep_malformed(error);
        self.proceed(session);
    }

    /// Closes the connection because this node is on standby. The dialect has no message for that.
    pub(super) fn send_away(&mut self, session: &LegacySession) {
        self.work.out.push(Outgoing::push(session.client.conn, Vec::new()).closing(true));
    }

    pub(super) fn closed(&mut self, session: &LegacySession) {
        self.work.closed(&session.client);
        self.waiting_bytes -= session.waiting_bytes();
    }

    /// Handles the outcome of a write, and sends the replies that are next in order.
    pub(super) fn written(&mut self, sessions: &mut Sessions, write: u64, result: &Result<Outcome, ProposeError>) {
        let Some(PendingReply { conn, number, deletion }) = self.work.written(write) else { return };
        let Some(session) = sessions.legacy(conn) else { return };
        session.writes -= 1;
        if session.writes == 0 && session.pages.any() {
            session.pages.end_wait(self.work.now());
        }
        if job::ends_session(result) {
            session.change_identity(None);
        }
        let answer = Answer::of_write(result);
        session.pages.after(deletion.as_ref(), &answer);
        session.finish(number, reply::encode(session.client.codec, &answer));
        self.proceed(session);
    }

    /// Handles the result of a job: changes the session and sends the replies that are next in order.
    pub(super) fn job_done(
        &mut self,
        sessions: &mut Sessions,
        ended: (PendingReply, LegacyDone),
        held: Option<AnswerMemory>,
    ) {
        let (PendingReply { conn, number, deletion }, done) = ended;
        let Some(session) = sessions.legacy(conn) else { return };
        session.busy = false;
        session.client.connected = None;
        if done.with_device.is_some() {
            session.who = done.with_device;
        }
        match done.update {
            LegacyUpdate::Nothing => {}
            LegacyUpdate::LoggedIn(who) => session.change_identity(Some(who)),
            LegacyUpdate::SignedUp(who) if session.who.is_none() => session.change_identity(Some(who)),
            LegacyUpdate::SignedUp(_) => {}
            LegacyUpdate::LoggedOut => session.change_identity(None),
            LegacyUpdate::Shown { chat, page } => session.pages.remember(&chat, page, self.work.now()),
            LegacyUpdate::Opening { chat } => session.pages.close_page(&chat),
        }
        session.pages.after(deletion.as_ref(), &done.answer);
        session.finish_with(number, reply::encode(session.client.codec, &done.answer), held);
        self.proceed(session);
    }

    /// Begins the next requests of a session after a write or job has ended.
    fn proceed(&mut self, session: &mut LegacySession) {
        if session.writes == 0
            && let Some((number, job)) = session.parked.take().map(|parked| *parked)
        {
            self.spawn(session, number, job);
        }
        while let Some(next) = session.next() {
            match next {
                Waiting::Frame(mut frame) => {
                    self.waiting_bytes -= frame.len();
                    self.begin_frame(session, &mut frame);
                }
                Waiting::Dropped => {
                    let reply = reply::encode(session.client.codec, &Answer::NotNow(text::BUSY.into()));
                    answer(session, reply);
                }
                Waiting::Malformed(error) => malformed(session, error),
            }
        }
        self.flush(session);
    }

    /// Decodes the request in `frame` and begins it.
    fn begin_frame(&mut self, session: &mut LegacySession, frame: &mut [u8]) {
        match session.stage {
            Stage::Ending => {}
            Stage::Hello if self.work.backend.cluster.is_on_standby() => refuse_hello(session, ON_STANDBY),
            Stage::Hello => hello(session, frame),
            Stage::Open => match session.client.codec.decode_request(frame) {
                Err(error) => malformed(session, error),
                Ok(request) => self.request(session, &request),
            },
        }
    }

    fn request(&mut self, session: &mut LegacySession, request: &Request<'_>) {
        match dispatch::plan(session.who.as_ref(), &session.pages, request) {
            Err(text) => answer(session, reply::encode(session.client.codec, &Answer::Refused(text))),
            Ok(LegacyPlan::Answer(found)) => answer(session, reply::encode(session.client.codec, &found)),
            Ok(LegacyPlan::Write(op)) => match session.who.as_ref().map(LegacyLogin::identity) {
                Some(who) if !who.read_only => self.write(session, who, &op),
                _ => self.begin(session, LegacyJob::WriteWithDevice(op)),
            },
            Ok(LegacyPlan::Job(job)) => self.begin(session, job),
        }
    }

    fn write(&mut self, session: &mut LegacySession, who: Identity, op: &EncodedOp) {
        let number = session.begin();
        let deletion = Deletion::of(op);
        let pending = PendingReply { conn: session.client.conn, number, deletion: deletion.clone() };
        let admitted = self.work.backend.admit(who.user, op.cost());
        match admitted.and_then(|()| self.work.submit(&op.command(Auth::Device { device: who.device }), pending)) {
            Ok(()) => {
                session.writes += 1;
                session.pages.before(deletion.as_ref());
                if session.pages.any() {
                    session.pages.wait(self.work.now());
                }
            }
            Err(error) => session.finish(number, reply::encode(session.client.codec, &Answer::from(&error))),
        }
    }

    /// Begins a job, or parks it until the writes before it have ended.
    fn begin(&mut self, session: &mut LegacySession, job: LegacyJob) {
        let number = session.begin();
        if session.writes == 0 {
            self.spawn(session, number, job);
        } else {
            session.parked = Some(Box::new((number, job)));
        }
    }

    fn spawn(&mut self, session: &mut LegacySession, number: u64, mut job: LegacyJob) {
        session.busy = true;
        if let LegacyJob::Messages { chat, open } = &mut job {
            *open = session.pages.open_page(chat, self.work.now());
        }
        let hashes = matches!(job, LegacyJob::Login { .. } | LegacyJob::Signup { .. });
        let deletion = job.deletion();
        session.pages.before(deletion.as_ref());
        let pending = PendingReply { conn: session.client.conn, number, deletion };
        let who = session.who.clone();
        let form = Form::Socket(session.client.codec);
        self.work.spawn(&mut session.client, hashes, LEGACY_REPLY_BYTES_MAX, move |backend| async move {
            match backend {
                Ok(backend) => (pending, backend.run(job, who, form).await),
                Err(Busy) => (pending, job::answered(Answer::NotNow(text::BUSY.into()))),
            }
        });
    }

    /// Sends the replies that are next in order.
    fn flush(&mut self, session: &mut LegacySession) {
        while let Some(((bytes, held), close)) = session.ready() {
            let reply = Outgoing::reply(session.client.conn, bytes).holding(held).closing(close);
            self.work.out.push(reply.noting_login(session.who.is_some()));
        }
    }
}

/// Answers the first message of a connection, which must hold the name of the client.
fn hello(session: &mut LegacySession, frame: &mut [u8]) {
    let codec = session.client.codec;
    let hello = match codec.decode_hello(frame) {
        Ok(hello) => hello,
        Err(error) => return malformed(session, error),
    };
    match hello.client_id {
        Some(id) => {
            let end = id.char_indices().nth(CLIENT_ID_CHARS_MAX).map_or(id.len(), |(end, _)| end);
            let message = Shown(text::Welcome(&id[..end]));
            session.stage = Stage::Open;
            answer(session, reply::hello(codec, &HelloReply { status: Status::Connected, message }));
        }
        None => refuse_hello(session, text::CLIENT_ID_REQUIRED),
    }
}

fn refuse_hello(session: &mut LegacySession, message: &str) {
    session.stage = Stage::Ending;
    answer(session, reply::last(session.client.codec, &HelloReply { status: Status::Error, message }));
}

/// Reports the error as the last reply of the connection.
fn malformed(session: &mut LegacySession, error: wire::DecodeError) {
    if session.stage != Stage::Ending {
        session.stage = Stage::Ending;
        answer(session, reply::malformed(session.client.codec, error));
    }
}

fn answer(session: &mut LegacySession, reply: Vec<u8>) {
    let number = session.begin();
    session.finish(number, reply);
}
