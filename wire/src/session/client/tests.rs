use core::assert_matches;
use std::vec::Vec;

use super::*;
use crate::v2::reply;

type Small = Client<3>;

/// Idle timeout that the node of these tests asks for.
const IDLE_TIMEOUT_MS: u64 = 30_000;

fn at(ms: u64) -> Millis {
    Millis::from_ms(ms)
}

fn reply(re: u64, reply: Reply<'_>) -> FromNode<'_> {
    FromNode::Reply { re, reply: Some(reply) }
}

fn done(re: u64) -> FromNode<'static> {
    reply(re, Reply::Done(Nothing {}))
}

fn refusal(code: Code) -> Reply<'static> {
    Reply::Error(Error { code, text: "no", retry_ms: 0 })
}

fn welcome() -> Reply<'static> {
    Reply::Welcome(Welcome { samira: PROTOCOL_VERSION, silence_ms: IDLE_TIMEOUT_MS, pipeline: 8, ..Default::default() })
}

fn session() -> Reply<'static> {
    Reply::Session(Session { user: 7, device: 70, last_seq: 3, ..Default::default() })
}

fn login() -> Credentials<'static> {
    Credentials::Login(Login { username: "al", password: "00", ..Default::default() })
}

fn bye(code: Code) -> FromNode<'static> {
    FromNode::Event(Some(Event::Bye(event::Bye { code, text: "" })))
}

/// Client that was connected at 0 ms, with its hello sent under the id 1.
fn greeting() -> Small {
    let mut client = Small::new("test/1");
    client.connected(at(0));
    let hello = client.poll_transmit(at(0)).expect("the hello");
    let expected = Hello { samira: 2, client: "test/1", ..Default::default() };
    assert_eq!(hello, FromClient { id: 1, request: Some(Request::Hello(expected)) });
    client
}

fn greeted() -> Small {
    let mut client = greeting();
    assert_matches!(client.handle_frame(reply(1, welcome()), at(0)), Received::Welcome(_));
    client
}

/// Client with its login sent under the id 2.
fn logging_in() -> Small {
    let mut client = greeted();
    let request = client.log_in(login(), at(0)).expect("the moment to log in");
    assert_eq!(request, FromClient { id: 2, request: Some(login().into()) });
    client
}

fn ready() -> Small {
    let mut client = logging_in();
    assert_matches!(client.handle_frame(reply(2, session()), at(0)), Received::LoggedIn(_));
    client
}

/// Client with an open request of the caller, which has the id 3 and the tag 33.
fn requesting() -> Small {
    let mut client = ready();
    assert_eq!(client.request(33, at(0)), Ok(3));
    client
}

fn lost() -> Small {
    let mut client = requesting();
    client.handle_closed();
    client
}

fn all_states() -> [Small; 7] {
    [Small::new("test/1"), greeting(), greeted(), logging_in(), ready(), requesting(), lost()]
}

fn drained(client: &mut Small) -> Vec<u64> {
    core::iter::from_fn(|| client.poll_unanswered()).collect()
}

/// Calls the client at every moment that it asks for. Returns the first moment at which it is lost, and the times of
/// its pings until then.
fn run_until_lost(client: &mut Small) -> (Millis, Vec<u64>) {
    let mut pings = Vec::new();
    loop {
        let now = client.poll_timeout().expect("a connection");
        // One millisecond earlier nothing happens.
        let mut early = client.clone();
        let before = at(now.as_ms() - 1);
        early.handle_timeout(before);
        assert_eq!((early.state(), early.poll_transmit(before)), (client.state(), None));
        client.handle_timeout(now);
        if matches!(client.state(), State::Lost(_)) {
            return (now, pings);
        }
        let ping = client.poll_transmit(now).expect("a reason to wake up");
        assert_eq!(ping.request.map(|request| request.name()), Some("ping"));
        pings.push(now.as_ms());
    }
}

#[test]
fn idle_timeout_expires_only_if_pings_go_unanswered() {
    const SHORT_TIMEOUT_MS: u64 = 8_000;
    let with_short_timeout = || {
        let mut client = greeting();
        let welcome = Welcome { samira: PROTOCOL_VERSION, silence_ms: SHORT_TIMEOUT_MS, ..Default::default() };
        client.handle_frame(reply(1, Reply::Welcome(welcome)), at(0));
        client
    };
    let mut logging_in = with_short_timeout();
    let login = logging_in.log_in(login(), at(0)).expect("the moment to log in");
    let mut ready = logging_in.clone();
    assert_matches!(ready.handle_frame(reply(login.id, session()), at(0)), Received::LoggedIn(_));
    assert_eq!(run_until_lost(&mut ready), (at(SHORT_TIMEOUT_MS), std::vec![SHORT_TIMEOUT_MS / 2]));
    assert_eq!(ready.state(), State::Lost(DisconnectReason::IdleTimeout));
    assert_eq!(run_until_lost(&mut logging_in.clone()), (at(SHORT_TIMEOUT_MS), std::vec![SHORT_TIMEOUT_MS / 2]));
    // A login that waits in the node's queue does not trigger the idle timeout either.
    for now in [4_000, 8_000, 12_000] {
        logging_in.handle_timeout(at(now));
        let ping = logging_in.poll_transmit(at(now)).expect("a ping");
        assert_eq!(logging_in.handle_frame(done(ping.id), at(now)), Received::Nothing);
    }
    assert_matches!(logging_in.handle_frame(reply(login.id, session()), at(12_000)), Received::LoggedIn(_));
    // A request that waits for a quorum does not trigger the idle timeout, as long as pings are answered.
    let mut requesting = with_short_timeout();
    let login = requesting.log_in(Credentials::Resume(Resume::default()), at(0)).expect("the moment to log in");
    let _ = requesting.handle_frame(reply(login.id, session()), at(0));
    let id = requesting.request(33, at(0)).expect("there is capacity");
    for now in [4_000, 8_000] {
        requesting.handle_timeout(at(now));
        let ping = requesting.poll_transmit(at(now)).expect("a ping");
        let _ = requesting.handle_frame(done(ping.id), at(now + 100));
    }
    requesting.handle_timeout(at(12_000));
    assert_eq!(requesting.state(), State::Ready);
    assert_matches!(requesting.handle_frame(done(id), at(12_000)), Received::Reply { tag: 33, .. });
}

#[test]
fn unresponsive_node_times_out() {
    const HALF_MS: u64 = IDLE_TIMEOUT_MS / 2;
    for (mut client, pings, lost_ms, why) in [
        (greeting(), &[][..], REPLY_TIMEOUT_MS, DisconnectReason::ReplyTimeout),
        // The ping would time out at 35 s, but the idle timeout expires first.
        (greeted(), &[HALF_MS], IDLE_TIMEOUT_MS, DisconnectReason::IdleTimeout),
        (logging_in(), &[HALF_MS], REPLY_TIMEOUT_MS, DisconnectReason::ReplyTimeout),
        (ready(), &[HALF_MS], IDLE_TIMEOUT_MS, DisconnectReason::IdleTimeout),
        (requesting(), &[HALF_MS], REPLY_TIMEOUT_MS, DisconnectReason::ReplyTimeout),
    ] {
        let (lost, pinged) = run_until_lost(&mut client);
        assert_eq!((lost, client.state(), &*pinged), (at(lost_ms), State::Lost(why), pings));
        assert_eq!(client.poll_timeout(), None);
    }
}

#[test]
fn reply_timeout_applies_despite_other_traffic() {
    let mut client = requesting();
    assert_eq!(client.request(44, at(5)), Ok(4));
    for ms in (0..REPLY_TIMEOUT_MS).step_by(1000) {
        client.handle_frame(FromNode::Event(None), at(ms));
    }
    assert_eq!(
        client.handle_frame(reply(4, refusal(Code::Busy)), at(6)),
        Received::Reply { tag: 44, reply: Some(refusal(Code::Busy)) }
    );
    client.handle_timeout(at(REPLY_TIMEOUT_MS - 1));
    assert_eq!(client.state(), State::Ready);
    client.handle_timeout(at(REPLY_TIMEOUT_MS));
    assert_eq!(client.state(), State::Lost(DisconnectReason::ReplyTimeout));
    assert_eq!(drained(&mut client), [33]);
}

#[test]
fn receiving_resets_the_idle_timer_and_sending_postpones_pings() {
    let mut client = ready();
    client.handle_bytes(at(7));
    assert_eq!(client.poll_timeout(), Some(at(IDLE_TIMEOUT_MS / 2)), "receiving does not postpone the ping");
    client.request(1, at(100)).expect("there is capacity");
    client.handle_frame(reply(3, refusal(Code::Busy)), at(200));
    assert_eq!(client.poll_timeout(), Some(at(100 + IDLE_TIMEOUT_MS / 2)));
    assert_eq!(client.poll_transmit(at(99 + IDLE_TIMEOUT_MS / 2)), None);
    let ping = client.poll_transmit(at(100 + IDLE_TIMEOUT_MS / 2)).expect("due");
    assert_eq!(client.poll_transmit(at(IDLE_TIMEOUT_MS)), None, "one at a time");
    assert_eq!(client.handle_frame(reply(ping.id, refusal(Code::Busy)), at(IDLE_TIMEOUT_MS)), Received::Nothing);
    assert_eq!(client.poll_timeout(), Some(at(100 + IDLE_TIMEOUT_MS)), "alive, whatever it answered");
}

#[test]
fn welcome_parameters_are_clamped() {
    for (silence_ms, pinged) in [
        (0, IDLE_TIMEOUT_MS_MAX / 2),
        (1, IDLE_TIMEOUT_MS_MIN / 2),
        (IDLE_TIMEOUT_MS_MIN, IDLE_TIMEOUT_MS_MIN / 2),
        (IDLE_TIMEOUT_MS_MAX + 1, IDLE_TIMEOUT_MS_MAX / 2),
        (u64::MAX, IDLE_TIMEOUT_MS_MAX / 2),
    ] {
        let mut client = greeting();
        let welcome = Welcome { samira: PROTOCOL_VERSION, silence_ms, ..Default::default() };
        client.handle_frame(reply(1, Reply::Welcome(welcome)), at(0));
        assert_eq!(client.poll_timeout(), Some(at(pinged)), "{silence_ms}");
    }
    for (pipeline, available_requests) in [(0, 3), (1, 1), (2, 1), (3, 2), (4, 3), (u64::MAX, 3)] {
        let mut client = greeting();
        let welcome = Welcome { samira: PROTOCOL_VERSION, pipeline, ..Default::default() };
        client.handle_frame(reply(1, Reply::Welcome(welcome)), at(0));
        assert_eq!(client.available_requests(), 0, "nobody is logged in");
        client.log_in(login(), at(0)).expect("the moment");
        client.handle_frame(reply(2, session()), at(0));
        for tag in 0..available_requests {
            assert!(client.request(tag, at(0)).is_ok());
        }
        assert_eq!((client.available_requests(), client.request(9, at(0))), (0, Err(RequestError::Full)), "{pipeline}");
    }
    for samira in [0, PROTOCOL_VERSION_MIN - 1, PROTOCOL_VERSION + 1, u64::MAX] {
        let mut client = greeting();
        client.handle_frame(reply(1, Reply::Welcome(Welcome { samira, ..Default::default() })), at(0));
        assert_eq!(client.state(), State::Lost(DisconnectReason::ProtocolError), "{samira}");
    }
}

#[test]
fn replies_match_their_requests_in_any_order() {
    let mut client = ready();
    let ids = [10, 11, 12].map(|tag| client.request(tag, at(0)).expect("there is capacity"));
    assert_eq!(client.request(13, at(0)), Err(RequestError::Full));
    for (id, tag) in [(ids[1], 11), (ids[2], 12), (ids[0], 10)] {
        let frame = FromNode::Reply { re: id, reply: None };
        assert_eq!(client.handle_frame(frame.clone(), at(1)), Received::Reply { tag, reply: None });
        assert_eq!(client.handle_frame(frame, at(1)), Received::Nothing, "a second time");
    }
    assert_eq!(client.available_requests(), 3);
}

#[test]
fn new_connection_uses_new_ids_and_ignores_old_replies() {
    let mut client = requesting();
    client.handle_closed();
    assert_eq!(drained(&mut client), [33]);
    client.connected(at(9));
    let hello = client.poll_transmit(at(9)).expect("the hello");
    assert_eq!(hello.id, 4);
    assert_eq!(client.handle_frame(FromNode::Reply { re: 3, reply: None }, at(9)), Received::Nothing);
}

#[test]
fn refused_login_can_be_retried_but_refused_hello_is_fatal() {
    let mut client = logging_in();
    let error = Error { code: Code::BadCredentials, text: "no", retry_ms: 0 };
    assert_eq!(client.handle_frame(reply(2, Reply::Error(error.clone())), at(1)), Received::Refused(error));
    assert_eq!(client.state(), State::Greeted);
    assert!(client.log_in(login(), at(1)).is_ok());

    let mut client = greeting();
    assert_matches!(client.handle_frame(reply(1, refusal(Code::Version)), at(1)), Received::Refused(_));
    assert_eq!(client.state(), State::Lost(DisconnectReason::Refused(Code::Version)));
}

#[test]
fn a_client_that_the_node_logs_out_may_log_in_again() {
    for code in [Code::NotLoggedIn, Code::Revoked, Code::ReadOnly, Code::Busy, Code::PeerGone] {
        let mut client = requesting();
        client.handle_frame(reply(3, refusal(code)), at(1));
        assert_eq!(client.state() == State::Greeted, code.remedy() == Remedy::LogIn, "{code:?}");
        assert_eq!(client.log_in(login(), at(1)).is_ok(), code.remedy() == Remedy::LogIn);
    }
}

#[test]
fn a_login_does_not_wait_for_a_ping() {
    let mut client = greeted();
    let ping = client.poll_transmit(at(IDLE_TIMEOUT_MS / 2)).expect("a ping");
    let login = client.log_in(login(), at(IDLE_TIMEOUT_MS / 2 + 1)).expect("the moment");
    assert_eq!(client.handle_frame(done(ping.id), at(IDLE_TIMEOUT_MS / 2 + 2)), Received::Nothing);
    assert_eq!(client.state(), State::LoggingIn);
    client.handle_frame(reply(login.id, session()), at(IDLE_TIMEOUT_MS / 2 + 3));
    assert_eq!(client.state(), State::Ready);
}

#[test]
fn tolerates_a_clock_going_backwards() {
    let mut client = ready();
    client.handle_bytes(at(1000));
    client.request(1, at(1000)).expect("there is capacity");
    client.request(2, at(3)).expect("there is capacity");
    client.handle_frame(FromNode::Event(None), at(2));
    client.handle_timeout(at(1));
    client.handle_frame(FromNode::Reply { re: 3, reply: None }, at(1));
    assert_eq!(client.poll_timeout(), Some(at(1000 + IDLE_TIMEOUT_MS / 2)));
}

#[test]
fn handles_every_input_in_every_state() {
    let replies: Vec<Option<Reply<'static>>> = std::vec![
        None,
        Some(Reply::Done(Nothing {})),
        Some(welcome()),
        Some(session()),
        Some(refusal(Code::Busy)),
        Some(refusal(Code::Revoked)),
        Some(Reply::Sent(reply::Sent::default())),
    ];
    let mut frames = std::vec![FromNode::Event(None), bye(Code::Stopping)];
    frames.push(FromNode::Event(Some(Event::Update(reply::Changes::default()))));
    for re in [0, 1, 2, 3, 4, u64::MAX] {
        frames.extend(replies.iter().map(|reply| FromNode::Reply { re, reply: reply.clone() }));
    }
    for state in all_states() {
        let connected = state.is_connected();
        for frame in &frames {
            let mut client = state.clone();
            let received = client.handle_frame(frame.clone(), at(1));
            assert!(connected || received == Received::Nothing, "{received:?} in {:?}", state.state());
            assert!(connected || client.state() == state.state());
            let is_bye = *frame == bye(Code::Stopping);
            assert_eq!(client.state() == State::Lost(DisconnectReason::Bye(Code::Stopping)), connected && is_bye);
        }
        let after = |input: fn(&mut Small)| {
            let mut client = state.clone();
            input(&mut client);
            client.state()
        };
        let unless_gone = |new: State| if connected { new } else { state.state() };
        assert_eq!(after(|client| client.connected(at(1))), State::Greeting);
        assert_eq!(after(Small::handle_closed), unless_gone(State::Lost(DisconnectReason::Closed)));
        assert_eq!(after(Small::handle_malformed), unless_gone(State::Lost(DisconnectReason::ProtocolError)));
        assert_eq!(after(|client| client.handle_bytes(at(1))), state.state());
        assert_eq!(after(|client| client.handle_timeout(at(0))), state.state());
        let late = after(|client| client.handle_timeout(at(u64::MAX)));
        assert_eq!(
            matches!(late, State::Lost(DisconnectReason::IdleTimeout | DisconnectReason::ReplyTimeout)),
            connected
        );

        let mut client = state.clone();
        assert_eq!(client.log_in(login(), at(1)).is_ok(), state.state() == State::Greeted);
        let mut client = state.clone();
        assert_eq!(client.request(1, at(1)).is_ok(), state.state() == State::Ready);
        let mut client = state.clone();
        assert_eq!(client.poll_transmit(at(1)), None, "the hello was taken, and no ping is due");
        assert_eq!(client.poll_timeout().is_some(), connected);
        assert_eq!(drained(&mut client).len(), usize::from(state.state() == State::Lost(DisconnectReason::Closed)));
    }
}

#[test]
fn debug_output_shows_no_texts() {
    let message = crate::v2::item::Message { text: "hunter2", ..Default::default() };
    assert_eq!(std::format!("{:?}", Received::Event(Event::Message(message))), "Event { message }");
    let session = Session { user: 7, username: "al", ..Default::default() };
    assert_eq!(std::format!("{:?}", Received::LoggedIn(session)), "LoggedIn { user: 7, last_seq: 0 }");
}
