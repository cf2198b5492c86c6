//! Sans-IO state machine of the node's side of one connection. It decides which requests are executed, which are
//! refused at once, and when the connection ends.
//!
//! ```text
//!              hello           signup, login, resume
//!    Hello ───────────▶ Greeted ─────────────────────▶ LoggingIn
//!      │                  ▲  ▲   handle_answered(its id)   │
//!      │                  │  └─────────────────────────────┤ logged_in
//!      │                  │          logged_out            ▼
//!      │                  └──────────────────────────── LoggedIn
//!      │ anything else
//!      ▼                  end(), handle_malformed(), in any state
//!    Ending  ◀───────────────────────────────────────────
//! ```
//!
//! Inputs are [`Server::handle_frame`], [`Server::handle_malformed`], and the results of requests that were dispatched
//! ([`Server::handle_answered`], [`Server::logged_in`], [`Server::logged_out`]). Each frame gives one [`Step`], which
//! the caller takes at once, so there is nothing to poll.
//!
//! Replies may be sent in any order. Ids belong to the client. If it uses one again while the first request is open, it
//! receives two replies and cannot distinguish them. Only the id of a request to log in is kept here.
//!
//! Shutdown is graceful. After [`Step::Bye`] or [`Server::end`] new frames are dropped, and outstanding requests are
//! still answered. Once [`Server::is_done`], the node sends `bye` and closes the connection.

use core::fmt;

use crate::limits::{FRAME_BYTES_MIN, PIPELINE_MAX, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN};
use crate::v2::reply::Error;
use crate::v2::rule::{Effect, Stage};
use crate::v2::{Code, FromClient, Request};

/// The node's side of one connection. It is a few words long, and has nothing on the heap.
#[derive(Debug, Clone)]
pub struct Server {
    state: State,
    /// Number of requests that were dispatched and not answered; `open <= PIPELINE_MAX`.
    open: u16,
    secure: bool,
    /// Version that both sides use; 0 before the hello.
    version: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Hello,
    Greeted,
    LoggingIn { id: u64 },
    LoggedIn(Identity),
    Ending,
}

/// User and device that are logged in on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// Id of the user.
    pub user: u64,
    /// Id of the device.
    pub device: u64,
    /// Whether the session began without a majority. Requests that need one are then refused.
    pub read_only: bool,
    /// Whether the device is a board, whose key permits only what a board needs.
    pub is_board: bool,
}

/// Reaction of the node to a frame.
#[derive(Clone, PartialEq)]
pub enum Step<'a> {
    /// Execute the request, answer under `id`, and call [`Server::handle_answered`].
    Execute {
        /// Id of the request.
        id: u64,
        /// The request. It fits the state of the connection, but its content is not checked yet.
        request: Request<'a>,
    },
    /// Answer with the error at once.
    Refuse {
        /// Id of the request.
        id: u64,
        /// Content of the answer.
        error: Error<'static>,
    },
    /// Answer with the error at once, then end the connection as the module describes.
    Bye {
        /// Id of the request; `None` if it could not be read.
        id: Option<u64>,
        /// Content of the answer and of the `bye`.
        error: Error<'static>,
    },
    /// Ignore the frame, because the connection is ending.
    Drop,
}

/// Names requests without showing their content.
impl fmt::Debug for Step<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Execute { id, request } => write!(f, "Execute {{ id: {id}, request: {} }}", request.name()),
            Self::Refuse { id, error } => write!(f, "Refuse {{ id: {id}, code: {:?} }}", error.code),
            Self::Bye { id, error } => write!(f, "Bye {{ id: {id:?}, code: {:?} }}", error.code),
            Self::Drop => f.write_str("Drop"),
        }
    }
}

impl Server {
    /// Makes the state of a new connection. `secure` means that nobody on a network can read the traffic, because of
    /// TLS or because both ends are on this machine.
    #[must_use]
    pub const fn new(secure: bool) -> Self {
        Self { state: State::Hello, open: 0, secure, version: 0 }
    }

    /// Makes the state for a call of another protocol. Such a call needs no hello, because each request names its user.
    #[must_use]
    pub const fn for_call(secure: bool, identity: Option<Identity>) -> Self {
        let state = match identity {
            Some(identity) => State::LoggedIn(identity),
            None => State::Greeted,
        };
        Self { state, open: 0, secure, version: PROTOCOL_VERSION as u8 }
    }

    /// Returns the user and device that are logged in.
    #[must_use]
    pub const fn identity(&self) -> Option<Identity> {
        match self.state {
            State::LoggedIn(identity) => Some(identity),
            _ => None,
        }
    }

    /// Returns the version that both sides use; `None` before the hello.
    #[must_use]
    pub const fn version(&self) -> Option<u64> {
        if self.version == 0 { None } else { Some(self.version as u64) }
    }

    /// Returns the number of requests that were dispatched and not answered, at most [`PIPELINE_MAX`].
    #[must_use]
    pub const fn open(&self) -> usize {
        self.open as usize
    }

    /// Whether the connection is ending.
    #[must_use]
    pub const fn is_ending(&self) -> bool {
        matches!(self.state, State::Ending)
    }

    /// Whether the connection is ending and every request was answered. The node then sends `bye` and closes the
    /// connection.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.is_ending() && self.open == 0
    }

    /// Takes a frame from the client, and returns the reaction to it.
    pub fn handle_frame<'a>(&mut self, frame: FromClient<'a>) -> Step<'a> {
        let FromClient { id, request } = frame;
        match (self.state, request) {
            (State::Ending, _) => Step::Drop,
            (State::Hello, Some(Request::Hello(hello))) => {
                if hello.samira < PROTOCOL_VERSION_MIN {
                    return self.bye(Some(id), Code::Version);
                }
                if (1..FRAME_BYTES_MIN as u64).contains(&hello.frame_max) {
                    self.end();
                    let error = Error { text: "`frame_max` must be 0, or at least 512", ..refusal(Code::Malformed) };
                    return Step::Bye { id: Some(id), error };
                }
                self.version = hello.samira.min(PROTOCOL_VERSION) as u8;
                self.state = State::Greeted;
                self.dispatch(id, Request::Hello(hello))
            }
            (State::Hello, _) => self.bye(Some(id), Code::OutOfPlace),
            // A frame without a request looks like one with an unknown request.
            (_, None) => Step::Refuse { id, error: refusal(Code::UnknownRequest) },
            (_, Some(request)) => match self.check(&request) {
                Err(error) => Step::Refuse { id, error },
                Ok(()) => {
                    if request.rule().stage == Stage::Login {
                        self.state = State::LoggingIn { id };
                    }
                    self.dispatch(id, request)
                }
            },
        }
    }

    /// Reports bytes that are no frame, or a frame that cannot be decoded. Without an id the client cannot learn which
    /// request failed, so the connection ends.
    pub fn handle_malformed(&mut self) -> Step<'static> {
        if self.is_ending() { Step::Drop } else { self.bye(None, Code::Malformed) }
    }

    /// Reports that a request was answered, whatever the answer. A login has failed if [`Server::logged_in`] was not
    /// called before. The client may then try again.
    pub fn handle_answered(&mut self, id: u64) {
        debug_assert!(self.open > 0, "no request is outstanding");
        self.open = self.open.saturating_sub(1);
        if self.state == (State::LoggingIn { id }) {
            self.state = State::Greeted;
        }
    }

    /// Reports that the request to log in has succeeded. The caller does so before [`Server::handle_answered`]. The
    /// report has no effect if no login is open any more.
    pub fn logged_in(&mut self, identity: Identity) {
        if matches!(self.state, State::LoggingIn { .. }) {
            self.state = State::LoggedIn(identity);
        }
    }

    /// Reports that a quorum is available again. A read-only session may write from now on.
    pub fn quorum_restored(&mut self) {
        if let State::LoggedIn(identity) = &mut self.state {
            identity.read_only = false;
        }
    }

    /// Reports that the device was logged out, by its own request or from elsewhere. The client may log in again.
    pub fn logged_out(&mut self) {
        if matches!(self.state, State::LoggedIn(_)) {
            self.state = State::Greeted;
        }
    }

    /// Ends the connection, because the node is stopping or the client has timed out.
    pub fn end(&mut self) {
        self.state = State::Ending;
    }

    /// Checks whether a request other than the first hello may be executed now.
    fn check(&self, request: &Request<'_>) -> Result<(), Error<'static>> {
        let rule = request.rule();
        match (rule.stage, self.state) {
            (Stage::First, _) | (Stage::Login, State::LoggedIn(_) | State::LoggingIn { .. }) => {
                return Err(refusal(Code::OutOfPlace));
            }
            (Stage::LoggedIn, State::Greeted | State::LoggingIn { .. }) => return Err(refusal(Code::NotLoggedIn)),
            _ => {}
        }
        if rule.secret && !self.secure {
            return Err(refusal(Code::PlaintextRefused));
        }
        // Numbers begin at 1, so the same request would never succeed.
        if request.seq() == Some(0) {
            return Err(Error {
                text: "this write has no `seq`, which counts the writes of a device from 1",
                ..refusal(Code::Malformed)
            });
        }
        if rule.effect != Effect::None && self.identity().is_some_and(|identity| identity.read_only) {
            return Err(refusal(Code::ReadOnly));
        }
        if self.open() >= PIPELINE_MAX {
            return Err(refusal(Code::TooManyRequests));
        }
        Ok(())
    }

    fn dispatch<'a>(&mut self, id: u64, request: Request<'a>) -> Step<'a> {
        self.open += 1;
        Step::Execute { id, request }
    }

    fn bye(&mut self, id: Option<u64>, code: Code) -> Step<'static> {
        self.state = State::Ending;
        Step::Bye { id, error: refusal(code) }
    }
}

/// Makes the refusal for one of the codes that this module uses.
const fn refusal(code: Code) -> Error<'static> {
    let text = match code {
        Code::NotLoggedIn => "log in first",
        Code::ReadOnly => "there is no majority: this session may only read",
        Code::Malformed => "malformed request",
        Code::UnknownRequest => "unknown request",
        Code::Version => "no common protocol version",
        Code::PlaintextRefused => "secrets require TLS",
        Code::TooManyRequests => "too many requests are open",
        _ => "this request is not allowed in this state of the session",
    };
    Error { code, text, retry_ms: 0 }
}

const _: () = assert!(size_of::<Server>() <= 64, "ten thousand idle connections cost little");
const _: () = assert!(PIPELINE_MAX <= u16::MAX as usize, "open requests are counted in 16 bits");
const _: () = assert!(PROTOCOL_VERSION <= u8::MAX as u64, "the version is kept in 8 bits");

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crate::v2::request;

    const USER: Identity = Identity { user: 7, device: 70, read_only: false, is_board: false };
    const READER: Identity = Identity { read_only: true, ..USER };

    fn frame(id: u64, request: Request<'_>) -> FromClient<'_> {
        FromClient { id, request: Some(request) }
    }

    fn greeted(secure: bool) -> Server {
        let mut server = Server::new(secure);
        let hello = Request::Hello(request::Hello { samira: PROTOCOL_VERSION, client: "test", ..Default::default() });
        assert_eq!(server.handle_frame(frame(1, hello.clone())), Step::Execute { id: 1, request: hello });
        server.handle_answered(1);
        server
    }

    fn logging_in() -> Server {
        let mut server = greeted(true);
        let step = server.handle_frame(frame(2, Request::Login(Default::default())));
        assert_matches!(step, Step::Execute { id: 2, .. });
        server
    }

    fn logged_in(identity: Identity) -> Server {
        let mut server = logging_in();
        server.logged_in(identity);
        server.handle_answered(2);
        assert_eq!(server.identity(), Some(identity));
        server
    }

    fn ending() -> Server {
        let mut server = logged_in(USER);
        server.end();
        server
    }

    /// Code of a refusal; `None` if there is none.
    fn code(step: &Step<'_>) -> Option<Code> {
        match step {
            Step::Execute { .. } | Step::Drop => None,
            Step::Refuse { error, .. } | Step::Bye { error, .. } => Some(error.code),
        }
    }

    #[test]
    fn handles_every_request_in_every_state() {
        let hello = Request::Hello(request::Hello { samira: PROTOCOL_VERSION, client: "test", ..Default::default() });
        for request in [hello].into_iter().chain(Request::one_of_each().into_iter().skip(1)) {
            let rule = request.rule();
            let answer = |mut server: Server| {
                let open = server.open();
                let step = server.handle_frame(frame(9, request.clone()));
                assert_eq!(server.open() > open, matches!(step, Step::Execute { .. }), "{step:?}");
                step
            };
            let (first, is_login, needs_login) =
                (rule.stage == Stage::First, rule.stage == Stage::Login, rule.stage == Stage::LoggedIn);

            let step = answer(Server::new(true));
            assert_eq!(code(&step), (!first).then_some(Code::OutOfPlace), "{step:?}");
            assert_eq!(matches!(step, Step::Bye { .. }), !first, "{step:?}");

            let before = if first { Some(Code::OutOfPlace) } else { needs_login.then_some(Code::NotLoggedIn) };
            assert_eq!(code(&answer(greeted(true))), before, "{}", request.name());
            let clear = before.or(rule.secret.then_some(Code::PlaintextRefused));
            assert_eq!(code(&answer(greeted(false))), clear, "{}", request.name());
            let meanwhile = if is_login { Some(Code::OutOfPlace) } else { before };
            assert_eq!(code(&answer(logging_in())), meanwhile, "{}", request.name());

            let after = (first || is_login).then_some(Code::OutOfPlace);
            assert_eq!(code(&answer(logged_in(USER))), after, "{}", request.name());
            let read_only = if after.is_none() && rule.effect != Effect::None { Some(Code::ReadOnly) } else { after };
            assert_eq!(code(&answer(logged_in(READER))), read_only, "{}", request.name());
            assert_eq!(answer(ending()), Step::Drop);
        }
    }

    #[test]
    fn handles_every_other_input_in_every_state() {
        let states = [Server::new(true), greeted(true), logging_in(), logged_in(USER), logged_in(READER), ending()];
        for state in states {
            let fresh = || state.clone();
            let (hello, ends) = (state.state == State::Hello, state.is_ending());

            let step = fresh().handle_frame(FromClient { id: 5, request: None });
            match step {
                Step::Bye { id: Some(5), error } if hello => assert_eq!(error.code, Code::OutOfPlace),
                Step::Drop if ends => {}
                Step::Refuse { id: 5, error } => assert_eq!(error.code, Code::UnknownRequest),
                other => panic!("{other:?} in {state:?}"),
            }

            let mut server = fresh();
            match server.handle_malformed() {
                Step::Bye { id: None, error } => assert_eq!(error.code, Code::Malformed),
                Step::Drop if ends => {}
                other => panic!("{other:?} in {state:?}"),
            }
            assert!(server.is_ending());

            let mut server = fresh();
            server.logged_in(USER);
            let becomes = matches!(state.state, State::LoggingIn { .. } | State::LoggedIn(_));
            assert_eq!(server.identity().is_some(), becomes, "{state:?}");

            let mut server = fresh();
            server.logged_out();
            assert_eq!(server.identity(), None);
            assert_eq!(server.is_ending(), ends);

            let mut server = fresh();
            server.end();
            assert_eq!(server.is_done(), state.open() == 0);
        }
    }

    #[test]
    fn negotiates_the_lower_version_and_rejects_unsupported_ones() {
        for (theirs, negotiated) in [
            (0, None),
            (PROTOCOL_VERSION_MIN - 1, None),
            (PROTOCOL_VERSION_MIN, Some(PROTOCOL_VERSION_MIN)),
            (PROTOCOL_VERSION, Some(PROTOCOL_VERSION)),
            (u64::MAX, Some(PROTOCOL_VERSION)),
        ] {
            let mut server = Server::new(false);
            let step = server.handle_frame(frame(
                1,
                Request::Hello(request::Hello { samira: theirs, client: "", ..Default::default() }),
            ));
            assert_eq!(server.version(), negotiated);
            assert_eq!(code(&step), negotiated.is_none().then_some(Code::Version), "{theirs}");
            assert_eq!(server.is_done(), negotiated.is_none());
        }
    }

    #[test]
    fn login_can_be_retried_only_after_a_failure() {
        let mut server = logging_in();
        server.handle_answered(2);
        assert_matches!(server.handle_frame(frame(3, Request::Resume(Default::default()))), Step::Execute { .. });
        server.logged_in(USER);
        server.handle_answered(3);
        assert_eq!(code(&server.handle_frame(frame(4, Request::Login(Default::default())))), Some(Code::OutOfPlace));
        server.logged_out();
        assert_matches!(server.handle_frame(frame(5, Request::Login(Default::default()))), Step::Execute { .. });
    }

    #[test]
    fn unrelated_reply_does_not_end_a_pending_login() {
        let mut server = greeted(true);
        let _ = server.handle_frame(frame(7, Request::Ping(Default::default())));
        let _ = server.handle_frame(frame(8, Request::Login(Default::default())));
        server.handle_answered(7);
        server.logged_in(USER);
        assert_eq!(server.identity(), Some(USER));
    }

    #[test]
    fn open_requests_are_bounded_and_refused_ones_do_not_count() {
        let mut server = logged_in(USER);
        for id in 0..PIPELINE_MAX as u64 {
            assert_matches!(server.handle_frame(frame(id, Request::Ping(Default::default()))), Step::Execute { .. });
        }
        for _ in 0..3 {
            let step = server.handle_frame(frame(9, Request::Ping(Default::default())));
            assert_eq!(code(&step), Some(Code::TooManyRequests));
        }
        server.handle_answered(0);
        assert_eq!(server.open(), PIPELINE_MAX - 1);
        assert_matches!(server.handle_frame(frame(0, Request::Ping(Default::default()))), Step::Execute { .. });
    }

    #[test]
    fn grpc_call_needs_no_hello() {
        let mut server = Server::for_call(true, Some(USER));
        assert_eq!((server.identity(), server.version()), (Some(USER), Some(PROTOCOL_VERSION)));
        assert_matches!(server.handle_frame(frame(1, Request::Devices(Default::default()))), Step::Execute { .. });
        let mut server = Server::for_call(true, None);
        assert_matches!(server.handle_frame(frame(1, Request::Login(Default::default()))), Step::Execute { .. });
    }

    #[test]
    fn rejects_sequence_number_0() {
        let step = logged_in(USER).handle_frame(frame(1, Request::Send(request::Send::default())));
        assert_eq!(code(&step), Some(Code::Malformed));
    }

    #[test]
    fn outstanding_requests_are_answered_before_closing() {
        let mut server = logged_in(USER);
        let _ = server.handle_frame(frame(3, Request::Sync(Default::default())));
        server.end();
        assert!(server.is_ending() && !server.is_done());
        server.handle_answered(3);
        assert!(server.is_done());
    }

    #[cfg(feature = "std")]
    #[test]
    fn debug_output_shows_no_secrets() {
        let login = request::Login { username: "al", password: "hunter2", ..Default::default() };
        let step = greeted(true).handle_frame(frame(3, Request::Login(login)));
        assert_eq!(std::format!("{step:?}"), "Execute { id: 3, request: login }");
    }
}
