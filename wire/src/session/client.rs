//! The client's side of a connection: hello, login, request ids, keepalive pings and timeouts. One [`Client`] is reused
//! for successive connections.
//!
//! ```text
//!                 connected             welcome             log_in             session
//!  Disconnected ────────────▶ Greeting ─────────▶ Greeted ─────────▶ LoggingIn ────────▶ Ready
//!                  ▲                                 ▲                  │                  │
//!                  │                                 └──────────────────┴──────────────────┘
//!                  │                                   refused               logged out by the node
//!                  │ connected      in any state: bye, closed, a timeout, a protocol error
//!                Lost(why) ◀──────────────────────────────────────────────────────────────────
//! ```
//!
//! *Inputs*: [`Client::connected`], [`Client::handle_bytes`], [`Client::handle_frame`], [`Client::handle_malformed`],
//! [`Client::handle_closed`], [`Client::handle_timeout`].
//!
//! *Commands*: [`Client::log_in`], [`Client::request`].
//!
//! *Outputs*: [`Client::poll_transmit`], [`Client::poll_timeout`], [`Client::poll_unanswered`].
//!
//! After each input or command, the caller takes [`Client::poll_transmit`] until there is nothing more, and sends it.
//! In the state [`State::Lost`] it closes the socket and takes [`Client::poll_unanswered`]. It calls
//! [`Client::handle_timeout`] at the moment of [`Client::poll_timeout`].
//!
//! A connection is dead if a request has been outstanding for [`REPLY_TIMEOUT_MS`], or if nothing is received within
//! the idle timeout of the node's welcome. A login may wait long in a node's queue, so pings continue meanwhile, and
//! their replies show that the node is alive.
//!
//! Apart from those, only one of the client's own requests (hello, login, ping) is outstanding at a time, beside up to
//! `PENDING` of the caller's. Ids increase across connections, so that a reply is never matched to the wrong request.

use core::fmt;

use heapless::Vec;

use crate::limits::{
    IDLE_TIMEOUT_MS_MAX, IDLE_TIMEOUT_MS_MIN, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN, REPLY_TIMEOUT_MS,
};
use crate::time::Millis;
use crate::v2::code::Remedy;
use crate::v2::reply::{Error, Session, Welcome};
use crate::v2::request::{Hello, Login, Nothing, Resume, Signup};
use crate::v2::{Code, Event, FromClient, FromNode, Reply, Request, event};

/// The client's side. `PENDING` is the number of the caller's requests that may be open at once.
#[derive(Debug, Clone)]
pub struct Client<const PENDING: usize> {
    name: &'static str,
    state: State,
    /// Id of the next request. It is never 0, which stands for a frame without an id.
    next_id: u64,
    /// The client's own request that is open: hello, login or ping.
    own: Option<Own>,
    /// Open requests of the caller, in the order of their ids and times.
    pending: Vec<Pending, PENDING>,
    /// Number of requests that the node allows; `allowed <= PENDING`.
    allowed: usize,
    silence_ms: u64,
    last_sent: Millis,
    last_received: Millis,
}

#[derive(Debug, Clone, Copy)]
struct Own {
    id: u64,
    since: Millis,
}

#[derive(Debug, Clone, Copy)]
struct Pending {
    id: u64,
    tag: u64,
    since: Millis,
}

/// State of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// There has never been a connection.
    Disconnected,
    /// The hello was sent and is not answered yet.
    Greeting,
    /// The node has answered the hello, and nobody is logged in.
    Greeted,
    /// A request to log in was sent and is not answered yet.
    LoggingIn,
    /// Somebody is logged in, and requests may be sent.
    Ready,
    /// The connection cannot be used any more.
    Lost(DisconnectReason),
}

/// Reason why a connection was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DisconnectReason {
    /// The connection was closed, by the other side or on the way.
    Closed,
    /// The node ended the connection with `bye`.
    Bye(Code),
    /// The node refused the hello.
    Refused(Code),
    /// Nothing was received within the idle timeout.
    IdleTimeout,
    /// A request was not answered in time.
    ReplyTimeout,
    /// The node sent malformed or unexpected data.
    ProtocolError,
}

/// Credentials with which a device logs in.
#[derive(Clone, PartialEq)]
pub enum Credentials<'a> {
    /// Signs up, and logs in to the new account.
    Signup(Signup<'a>),
    /// Logs in with a password.
    Login(Login<'a>),
    /// Logs in with a token.
    Resume(Resume),
}

impl<'a> From<Credentials<'a>> for Request<'a> {
    fn from(credentials: Credentials<'a>) -> Self {
        match credentials {
            Credentials::Signup(signup) => Self::Signup(signup),
            Credentials::Login(login) => Self::Login(login),
            Credentials::Resume(resume) => Self::Resume(resume),
        }
    }
}

/// Meaning of a node's frame for the caller.
#[derive(Clone, PartialEq)]
pub enum Received<'a> {
    /// The node has answered the hello. The caller may call [`Client::log_in`].
    Welcome(Welcome<'a>),
    /// Somebody is logged in. The caller stores the token on disk before it does anything else.
    LoggedIn(Session<'a>),
    /// The login was refused. In the state [`State::Lost`] it was the hello instead.
    Refused(Error<'a>),
    /// A request of the caller was answered.
    Reply {
        /// Tag that the caller gave with the request.
        tag: u64,
        /// The reply; `None` if this build does not know it.
        reply: Option<Reply<'a>>,
    },
    /// The node has sent an event.
    Event(Event<'a>),
    /// The connection ends, and open requests will not be answered.
    Bye(event::Bye<'a>),
    /// The frame has nothing for the caller.
    Nothing,
}

/// Names messages without showing their content.
impl fmt::Debug for Received<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Welcome(welcome) => write!(f, "Welcome {{ samira: {} }}", welcome.samira),
            Self::LoggedIn(session) => {
                write!(f, "LoggedIn {{ user: {}, last_seq: {} }}", session.user, session.last_seq)
            }
            Self::Refused(error) => write!(f, "Refused {{ code: {:?} }}", error.code),
            Self::Reply { tag, reply: Some(Reply::Error(error)) } => write!(f, "Reply {{ {tag}: {:?} }}", error.code),
            Self::Reply { tag, reply } => write!(f, "Reply {{ {tag}: {:?} }}", reply.as_ref().map(Reply::name)),
            Self::Event(event) => write!(f, "Event {{ {} }}", event.name()),
            Self::Bye(bye) => write!(f, "Bye {{ code: {:?} }}", bye.code),
            Self::Nothing => f.write_str("Nothing"),
        }
    }
}

/// The part of a reply or event that changes the state of a connection. Firmware reads little more than this.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FrameSummary {
    Welcome { samira: u64, silence_ms: u64, pipeline: u64 },
    Session,
    Error(Code),
    Bye(Code),
    Other,
}

/// [`Received`] without the content of the frame.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ReceivedKind {
    Welcome,
    LoggedIn,
    Refused,
    Reply(u64),
    Event,
    Bye,
    Nothing,
}

/// Reason why a request cannot be made now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The connection is in the wrong state; see [`Client::state`].
    #[error("the connection is not ready")]
    State,
    /// Too many requests are open. The caller waits for a reply.
    #[error("too many requests are open")]
    Full,
}

impl<const PENDING: usize> Client<PENDING> {
    /// Makes a client that is not connected. `name` is the name and version of the program.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            state: State::Disconnected,
            next_id: 1,
            own: None,
            pending: Vec::new(),
            allowed: PENDING,
            silence_ms: IDLE_TIMEOUT_MS_MAX,
            last_sent: Millis::from_ms(0),
            last_received: Millis::from_ms(0),
        }
    }

    // ---- getters -------------------------------------------------------------------------------------------

    /// Returns the state of the connection.
    #[must_use]
    pub const fn state(&self) -> State {
        self.state
    }

    /// Returns the number of requests that the caller may make now.
    #[must_use]
    pub fn available_requests(&self) -> usize {
        if matches!(self.state, State::Ready) { self.allowed.saturating_sub(self.pending.len()) } else { 0 }
    }

    // ---- inputs --------------------------------------------------------------------------------------------

    /// Reports a new connection, with TLS set up. Requests of the previous connection are forgotten, so the caller
    /// takes [`Client::poll_unanswered`] first.
    pub fn connected(&mut self, now: Millis) {
        self.state = State::Greeting;
        self.own = None;
        self.pending.clear();
        self.allowed = PENDING;
        self.silence_ms = IDLE_TIMEOUT_MS_MAX;
        self.last_sent = now;
        self.last_received = now;
    }

    /// Reports bytes that are no whole frame yet.
    pub fn handle_bytes(&mut self, now: Millis) {
        self.last_received = self.last_received.max(now);
    }

    /// Takes a frame from the node, and returns its meaning for the caller.
    pub fn handle_frame<'a>(&mut self, frame: FromNode<'a>, now: Millis) -> Received<'a> {
        let (re, summary) = match &frame {
            FromNode::Reply { re, reply } => (
                Some(*re),
                match reply {
                    &Some(Reply::Welcome(Welcome { samira, silence_ms, pipeline, .. })) => {
                        FrameSummary::Welcome { samira, silence_ms, pipeline }
                    }
                    Some(Reply::Session(_)) => FrameSummary::Session,
                    Some(Reply::Error(error)) => FrameSummary::Error(error.code),
                    _ => FrameSummary::Other,
                },
            ),
            FromNode::Event(Some(Event::Bye(bye))) => (None, FrameSummary::Bye(bye.code)),
            FromNode::Event(_) => (None, FrameSummary::Other),
        };
        match (self.handle_summary(re, summary, now), frame) {
            (ReceivedKind::Welcome, FromNode::Reply { reply: Some(Reply::Welcome(welcome)), .. }) => {
                Received::Welcome(welcome)
            }
            (ReceivedKind::LoggedIn, FromNode::Reply { reply: Some(Reply::Session(session)), .. }) => {
                Received::LoggedIn(session)
            }
            (ReceivedKind::Refused, FromNode::Reply { reply: Some(Reply::Error(error)), .. }) => {
                Received::Refused(error)
            }
            (ReceivedKind::Reply(tag), FromNode::Reply { reply, .. }) => Received::Reply { tag, reply },
            (ReceivedKind::Bye, FromNode::Event(Some(Event::Bye(bye)))) => Received::Bye(bye),
            (ReceivedKind::Event, FromNode::Event(Some(event))) => Received::Event(event),
            _ => Received::Nothing,
        }
    }

    /// Takes the summary of a reply to the request `re`, or of an event.
    pub(crate) fn handle_summary(&mut self, re: Option<u64>, summary: FrameSummary, now: Millis) -> ReceivedKind {
        if !self.is_connected() {
            return ReceivedKind::Nothing;
        }
        self.handle_bytes(now);
        let Some(re) = re else {
            let FrameSummary::Bye(code) = summary else { return ReceivedKind::Event };
            self.state = State::Lost(DisconnectReason::Bye(code));
            return ReceivedKind::Bye;
        };
        if self.own.take_if(|own| own.id == re).is_some() {
            return self.answered(summary);
        }
        // The node may answer twice, or a request that was never made. That is no reason to end the connection.
        let Some(tag) = self.take_pending(re) else { return ReceivedKind::Nothing };
        if let (State::Ready, FrameSummary::Error(code)) = (self.state, summary)
            && code.remedy() == Remedy::LogIn
        {
            self.state = State::Greeted;
        }
        ReceivedKind::Reply(tag)
    }

    /// Reports bytes that are no frame, or a frame that cannot be decoded.
    pub fn handle_malformed(&mut self) {
        self.lose(DisconnectReason::ProtocolError);
    }

    /// Reports that the connection was closed, or cannot be read or written any more.
    pub fn handle_closed(&mut self) {
        self.lose(DisconnectReason::Closed);
    }

    /// Reports that time has passed. [`Client::state`] then shows whether the connection is lost.
    pub fn handle_timeout(&mut self, now: Millis) {
        if !self.is_connected() {
            return;
        }
        if self.reply_deadline().is_some_and(|deadline| now >= deadline) {
            self.lose(DisconnectReason::ReplyTimeout);
        } else if self.idle_deadline().is_some_and(|deadline| now >= deadline) {
            self.lose(DisconnectReason::IdleTimeout);
        }
    }

    // ---- commands ------------------------------------------------------------------------------------------

    /// Logs in, and returns the frame to send.
    ///
    /// # Errors
    /// Fails if the node has not answered the hello yet, if somebody is logged in, or if another login is open.
    pub fn log_in<'a>(&mut self, credentials: Credentials<'a>, now: Millis) -> Result<FromClient<'a>, RequestError> {
        Ok(FromClient { id: self.begin_login(now)?, request: Some(credentials.into()) })
    }

    /// Returns the id under which the caller sends its credentials.
    pub(crate) fn begin_login(&mut self, now: Millis) -> Result<u64, RequestError> {
        if !matches!(self.state, State::Greeted) {
            return Err(RequestError::State);
        }
        self.state = State::LoggingIn;
        // This request postpones the next ping, so the idle timer restarts too.
        self.handle_bytes(now);
        // An open ping is forgotten, because this request shows as well whether the node is alive.
        Ok(self.own_request(now))
    }

    /// Makes a request, and returns the id to send it under. The reply comes back with `tag`.
    ///
    /// # Errors
    /// Fails if nobody is logged in, or if as many requests are open as the node and `PENDING` allow.
    pub fn request(&mut self, tag: u64, now: Millis) -> Result<u64, RequestError> {
        if !matches!(self.state, State::Ready) {
            return Err(RequestError::State);
        }
        if self.available_requests() == 0 {
            return Err(RequestError::Full);
        }
        let id = self.next_id();
        // Keeps the timestamps ordered even if the clock goes backwards.
        self.last_sent = self.last_sent.max(now);
        self.pending.push(Pending { id, tag, since: self.last_sent }).map_err(|_| RequestError::Full)?;
        Ok(id)
    }

    // ---- outputs -------------------------------------------------------------------------------------------

    /// Returns the next frame that the client sends by itself: the hello, or a ping that is due.
    pub fn poll_transmit(&mut self, now: Millis) -> Option<FromClient<'static>> {
        let id = self.poll_own(now)?;
        let request = match self.state {
            State::Greeting => {
                Request::Hello(Hello { samira: PROTOCOL_VERSION, client: self.name, ..Hello::default() })
            }
            _ => Request::Ping(Nothing {}),
        };
        Some(FromClient { id, request: Some(request) })
    }

    /// Returns the id of such a frame. In the state [`State::Greeting`] it is the hello.
    pub(crate) fn poll_own(&mut self, now: Millis) -> Option<u64> {
        let is_due = match self.state {
            State::Greeting => true,
            State::LoggingIn if now >= self.ping_due() => {
                self.last_sent = now;
                return Some(self.next_id());
            }
            State::Greeted | State::Ready => now >= self.ping_due(),
            _ => false,
        };
        (is_due && self.own.is_none()).then(|| self.own_request(now))
    }

    /// Time for the next call of [`Client::handle_timeout`], and of [`Client::poll_transmit`] after it. `None` while
    /// there is no connection.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Millis> {
        if !self.is_connected() {
            return None;
        }
        let ping = (self.own.is_none() || matches!(self.state, State::LoggingIn)).then(|| self.ping_due());
        Millis::earlier(ping, self.loss_deadline())
    }

    /// Moment at which the connection is dead if nothing comes before.
    pub(crate) fn loss_deadline(&self) -> Option<Millis> {
        Millis::earlier(self.reply_deadline(), self.idle_deadline())
    }

    /// Returns the tag of a request that was outstanding when the connection was lost, in request order. Its outcome is
    /// unknown.
    pub fn poll_unanswered(&mut self) -> Option<u64> {
        if self.is_connected() {
            return None;
        }
        self.take_pending(self.pending.first()?.id)
    }

    // ---- inside --------------------------------------------------------------------------------------------

    const fn is_connected(&self) -> bool {
        !matches!(self.state, State::Disconnected | State::Lost(_))
    }

    fn lose(&mut self, why: DisconnectReason) {
        if self.is_connected() {
            self.state = State::Lost(why);
        }
    }

    /// Removes an open request, and returns its tag. `Vec::remove` would link a panic and `memmove` into firmware.
    fn take_pending(&mut self, id: u64) -> Option<u64> {
        let at = self.pending.iter().position(|pending| pending.id == id)?;
        let mut carried = self.pending.pop()?;
        for pending in self.pending.get_mut(at..)?.iter_mut().rev() {
            carried = core::mem::replace(pending, carried);
        }
        Some(carried.tag)
    }

    /// Takes the reply to one of the client's own requests.
    fn answered(&mut self, reply: FrameSummary) -> ReceivedKind {
        match (self.state, reply) {
            (State::Greeting, FrameSummary::Welcome { samira, silence_ms, pipeline })
                if (PROTOCOL_VERSION_MIN..=PROTOCOL_VERSION).contains(&samira) =>
            {
                self.state = State::Greeted;
                let silence_ms = if silence_ms == 0 { IDLE_TIMEOUT_MS_MAX } else { silence_ms };
                self.silence_ms = silence_ms.clamp(IDLE_TIMEOUT_MS_MIN, IDLE_TIMEOUT_MS_MAX);
                // One request is reserved for pings. If the node gives no limit, `PENDING` applies.
                let pipeline = usize::try_from(pipeline).unwrap_or(usize::MAX);
                self.allowed = if pipeline == 0 { PENDING } else { PENDING.min((pipeline - 1).max(1)) };
                ReceivedKind::Welcome
            }
            (State::Greeting, FrameSummary::Error(code)) => {
                self.state = State::Lost(DisconnectReason::Refused(code));
                ReceivedKind::Refused
            }
            (State::LoggingIn, FrameSummary::Session) => {
                self.state = State::Ready;
                ReceivedKind::LoggedIn
            }
            (State::LoggingIn, FrameSummary::Error(_)) => {
                self.state = State::Greeted;
                ReceivedKind::Refused
            }
            (State::Greeting | State::LoggingIn, _) => {
                self.lose(DisconnectReason::ProtocolError);
                ReceivedKind::Nothing
            }
            // The request was a ping, and any answer shows that the node is alive.
            _ => ReceivedKind::Nothing,
        }
    }

    fn own_request(&mut self, now: Millis) -> u64 {
        self.last_sent = self.last_sent.max(now);
        let id = self.next_id();
        self.own = Some(Own { id, since: self.last_sent });
        id
    }

    const fn next_id(&mut self) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        id
    }

    fn ping_due(&self) -> Millis {
        self.last_sent.after(self.silence_ms / 2)
    }

    /// When the idle timeout expires. `None` while only a reply is awaited.
    fn idle_deadline(&self) -> Option<Millis> {
        (self.state != State::Greeting).then(|| self.last_received.after(self.silence_ms))
    }

    fn reply_deadline(&self) -> Option<Millis> {
        let own = self.own.map(|own| own.since);
        let oldest = self.pending.first().map(|pending| pending.since);
        Millis::earlier(own, oldest).map(|since| since.after(REPLY_TIMEOUT_MS))
    }
}

#[cfg(all(test, feature = "std"))]
mod tests;
