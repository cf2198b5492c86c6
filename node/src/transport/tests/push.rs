//! Tests of pushed events, idle and login timeouts, and close reasons.

use super::*;
use crate::limits::{
    LOGIN_TIMEOUT, OUTBOX_EPHEMERAL_BYTES_MAX, OUTBOX_PUSH_BYTES_MAX, PIPELINE_FRAMES_MAX, PUSHED_BYTES_MAX,
};

/// Opens a connection to the rig, and answers its first request.
pub(super) fn connected(rig: &mut Rig) -> (TcpStream, ConnId) {
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    client.write_all(b"{}").unwrap();
    let conn = rig.turn_until(frame);
    rig.replies.send(vec![Outgoing::reply(conn, vec![b'x'])]);
    expect_while(rig, &mut client);
    (client, conn)
}

#[test]
fn pushes_do_not_free_the_pipeline() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    client.write_all(&b"{}".repeat(2 * PIPELINE_FRAMES_MAX)).unwrap();
    rig.turn_until(frame);
    rig.settle();
    while rig.turns.try_recv().is_ok() {}
    // As replies, so many messages would free the whole pipeline.
    rig.replies.send((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::push(conn, vec![b'p'])).collect());
    rig.poll_loop.turn().unwrap();
    rig.settle();
    assert!(rig.turns.try_recv().is_err(), "the pipeline is as full as before");
    expect(&mut client, &vec![b'p'; PIPELINE_FRAMES_MAX]);
    rig.replies.send((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::reply(conn, vec![b'r'])).collect());
    rig.turn_until(frame);
}

#[test]
fn unread_pushes_close_only_the_slow_client() {
    let mut rig = Rig::new();
    let (_idle, slow) = connected(&mut rig);
    let (mut other, fine) = connected(&mut rig);
    // The kernel's buffers take some of these bytes, and the rest must exceed the bound.
    let piece = OUTBOX_PUSH_BYTES_MAX / 4;
    let closed = |event: &Event| matches!(event, Event::Closed { conn } if *conn == slow).then_some(());
    let mut sent = 0;
    loop {
        rig.replies.send(vec![Outgoing::push(slow, vec![0; piece]), Outgoing::push(fine, vec![b'x'])]);
        sent += piece;
        expect_while(&mut rig, &mut other);
        assert!(rig.shared.buffered_bytes.load(Relaxed) <= OUTBOX_PUSH_BYTES_MAX);
        let mut events = std::iter::from_fn(|| rig.turns.try_recv().ok()).flat_map(|turn| turn.events);
        if events.any(|event| closed(&event).is_some()) {
            break;
        }
        assert!(sent < 256 * OUTBOX_PUSH_BYTES_MAX, "it is never closed");
    }
    assert_eq!((rig.shared.clients.load(Relaxed), rig.shared.buffered_bytes.load(Relaxed)), (1, 0));
}

#[test]
fn lagging_client_loses_only_ephemeral_events() {
    let mut rig = Rig::new();
    let (mut slow, conn) = connected(&mut rig);
    let piece = OUTBOX_EPHEMERAL_BYTES_MAX / 4;
    // Together these messages are larger than the kernel's buffers and the bound of pushes.
    for _ in 0..64 * OUTBOX_PUSH_BYTES_MAX / piece {
        rig.replies.send(vec![Outgoing::ephemeral(conn, vec![b't'; piece])]);
        rig.poll_loop.turn().unwrap();
        assert!(rig.shared.buffered_bytes.load(Relaxed) <= OUTBOX_EPHEMERAL_BYTES_MAX);
    }
    rig.replies.send(vec![Outgoing::push(conn, b"message".to_vec())]);
    slow.set_nonblocking(true).unwrap();
    let mut last = Vec::new();
    wait_until("the message arrives after the ephemeral events", || {
        rig.replies.wake();
        rig.poll_loop.turn().unwrap();
        let mut some = vec![0; 1 << 20];
        match slow.read(&mut some) {
            Ok(0) => panic!("it was closed"),
            Ok(read) => last = some[..read].to_vec(),
            Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
        }
        last.ends_with(b"message")
    });
    assert_eq!(rig.shared.clients.load(Relaxed), 1);
}

#[test]
fn a_push_of_the_whole_bound_fits_and_one_byte_more_does_not() {
    for (more, left) in [(0, 1), (1, 0)] {
        let mut rig = Rig::new();
        let (_client, conn) = connected(&mut rig);
        rig.replies.send(vec![Outgoing::push(conn, vec![0; OUTBOX_PUSH_BYTES_MAX + more])]);
        rig.poll_loop.turn().unwrap();
        assert_eq!(rig.shared.clients.load(Relaxed), left);
    }
}

#[test]
fn push_queue_is_bounded_without_dropping_replies() {
    let mut rig = Rig::new();
    let (_slow, slow) = connected(&mut rig);
    let (mut other, fine) = connected(&mut rig);
    let piece = OUTBOX_PUSH_BYTES_MAX / 2;
    for _ in 0..=PUSHED_BYTES_MAX / piece {
        rig.replies.send(vec![Outgoing::push(slow, vec![0; piece])]);
    }
    rig.replies.send(vec![Outgoing::reply(fine, vec![b'x'])]);
    let waiting = rig.replies.take();
    let bytes: usize = waiting.outgoing.iter().map(|outgoing| outgoing.bytes.len()).sum();
    assert!(bytes <= PUSHED_BYTES_MAX && bytes + 2 * piece > PUSHED_BYTES_MAX, "{bytes}");
    assert_eq!((waiting.lost.len(), waiting.outgoing.last().unwrap().conn), (1, fine));

    // Only pushes that do not fit are lost. The poll thread sends the others, and closes the connection that has lost
    // one.
    for _ in 0..=PUSHED_BYTES_MAX / piece {
        rig.replies.send(vec![Outgoing::push(slow, vec![0; piece])]);
    }
    rig.turn_until(|event| matches!(event, Event::Closed { conn } if *conn == slow).then_some(()));
    rig.replies.send(vec![Outgoing::push(fine, vec![b'x'])]);
    expect_while(&mut rig, &mut other);
}

#[test]
fn push_can_close_the_connection() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    rig.replies
        .send(vec![Outgoing::push(conn, b"bye".to_vec()).closing(true), Outgoing::push(conn, b"too late".to_vec())]);
    rig.poll_loop.turn().unwrap();
    assert_eq!(rest(&mut client), b"bye");
}

const SILENCE: Duration = Duration::from_secs(120);

#[test]
fn idle_timeout_closes_only_idle_connections() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).with_idle_timeout(SILENCE)]);
    let before = now();
    expect_while(&mut rig, &mut client);
    let left = rig.poll_loop.timeout().expect("silence has a deadline");
    assert!(left <= SILENCE && left > SILENCE - WAIT_TIMEOUT, "{left:?}");

    // Arriving bytes do not move the deadline, which would cost time for each of them. The time of the last byte counts
    // only once the deadline has passed.
    thread::park_timeout(Duration::from_millis(2));
    client.write_all(b"{}").unwrap();
    rig.turn_until(frame);
    rig.replies.send(vec![Outgoing::reply(conn, vec![b'x'])]);
    expect_while(&mut rig, &mut client);
    let first = before + SILENCE;
    let received = now();
    rig.poll_loop.expire(first + Duration::from_millis(1));
    assert_eq!(rig.shared.clients.load(Relaxed), 1, "it has spoken meanwhile");
    // After a deadline a connection has a turn, because it may be read again.
    rig.settle();
    assert!(
        rig.poll_loop.timeout().is_some_and(|left| left > first.saturating_duration_since(now())),
        "the deadline was renewed"
    );

    rig.poll_loop.expire(received + SILENCE);
    assert_eq!(rig.shared.clients.load(Relaxed), 0);
    assert_eq!(rest(&mut client), b"");
    assert_eq!(rig.poll_loop.timeout(), None);
}

#[test]
fn idle_timeout_is_suspended_under_backpressure() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).with_idle_timeout(SILENCE)]);
    expect_while(&mut rig, &mut client);
    client.write_all(&b"{}".repeat(PIPELINE_FRAMES_MAX)).unwrap();
    rig.turn_until(frame);
    rig.settle();
    let later = now() + 2 * SILENCE;
    rig.poll_loop.expire(later);
    assert_eq!(rig.shared.clients.load(Relaxed), 1);
    rig.replies.send((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::reply(conn, vec![b'x'])).collect());
    rig.poll_loop.turn().unwrap();
    rig.settle();
    rig.poll_loop.expire(later + SILENCE);
    assert_eq!(rig.shared.clients.load(Relaxed), 0);
}

/// Reads up to the end of the connection, checks that it begins with `before`, and returns the code of the last event.
#[track_caller]
fn bye(client: &mut TcpStream, codec: Codec, before: &[u8]) -> v2::Code {
    let received = rest(client);
    assert!(received.starts_with(before), "{} bytes", received.len());
    let mut frame = received[before.len()..].to_vec();
    match codec.decode::<v2::FromNode<'_>>(wire::frame::body(codec, &mut frame)).unwrap() {
        v2::FromNode::Event(Some(v2::Event::Bye(bye))) => bye.code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn v2_client_gets_bye_on_idle_timeout() {
    for codec in [Codec::Json2, Codec::Samira2] {
        let mut rig = Rig::new();
        let (mut client, conn) = connected(&mut rig);
        let welcome = Outgoing::push(conn, vec![b'x']).with_idle_timeout(SILENCE).in_dialect(codec);
        rig.replies.send(vec![welcome.noting_login(true)]);
        expect_while(&mut rig, &mut client);
        rig.poll_loop.expire(now() + SILENCE);
        rig.poll_loop.turn().unwrap();
        assert_eq!(bye(&mut client, codec, b""), v2::Code::Silent);
        drop(client);
        wait_until("its slot to be free", || {
            rig.poll_loop.turn().unwrap();
            rig.shared.clients.load(Relaxed) == 0
        });
    }
}

#[test]
fn v2_client_gets_bye_on_login_timeout() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    let say = |rig: &mut Rig, client: &mut TcpStream, logged_in| {
        rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).in_dialect(Codec::Json2).noting_login(logged_in)]);
        expect_while(rig, client);
    };
    say(&mut rig, &mut client, false);
    let greeted = now();
    say(&mut rig, &mut client, false);
    assert!(
        rig.poll_loop.timeout().is_some_and(|left| left <= LOGIN_TIMEOUT),
        "traffic does not extend the login timeout"
    );
    say(&mut rig, &mut client, true);
    rig.poll_loop.expire(greeted + 2 * LOGIN_TIMEOUT);
    assert_eq!((rig.shared.clients.load(Relaxed), rig.poll_loop.timeout()), (1, None));

    say(&mut rig, &mut client, false);
    client.write_all(b"{}").unwrap();
    rig.turn_until(frame);
    let later = now() + LOGIN_TIMEOUT;
    rig.poll_loop.expire(later);
    assert_eq!(rig.shared.clients.load(Relaxed), 1, "the server has not answered yet");
    say(&mut rig, &mut client, false);
    rig.replies.send(vec![Outgoing::reply(conn, vec![b'x'])]);
    expect_while(&mut rig, &mut client);
    rig.poll_loop.expire(later + LOGIN_TIMEOUT);
    rig.poll_loop.turn().unwrap();
    assert_eq!(bye(&mut client, Codec::Json2, b""), v2::Code::NotLoggedIn);
}

#[test]
fn v2_client_gets_bye_on_eviction() {
    for codec in [Codec::Json2, Codec::Samira2] {
        let mut rig = Rig::with(Config { max_clients: 1, ..config() });
        let (mut client, conn) = connected(&mut rig);
        rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).in_dialect(codec)]);
        expect_while(&mut rig, &mut client);
        let _new_client = TcpStream::connect(rig.address).unwrap();
        rig.poll_loop.turn().unwrap();
        assert_eq!(bye(&mut client, codec, b""), v2::Code::Busy);
        assert_eq!(rig.shared.clients.load(Relaxed), 1);
    }
}

#[test]
fn legacy_client_has_no_login_timeout() {
    let mut rig = Rig::new();
    let (_client, conn) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(conn, Vec::new()).noting_login(false)]);
    rig.poll_loop.turn().unwrap();
    rig.settle();
    rig.poll_loop.expire(now() + 100 * LOGIN_TIMEOUT);
    assert_eq!(rig.shared.clients.load(Relaxed), 1);
}

#[test]
fn v2_client_gets_bye_on_shutdown() {
    let mut rig = Rig::new();
    let (mut idle, first) = connected(&mut rig);
    let (mut busy, second) = connected(&mut rig);
    for (client, conn) in [(&mut idle, first), (&mut busy, second)] {
        rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).in_dialect(Codec::Json2)]);
        expect_while(&mut rig, client);
    }
    busy.write_all(b"{}").unwrap();
    rig.turn_until(frame);
    rig.shared.stop.set(WAIT_TIMEOUT).unwrap();
    rig.replies.wake();
    rig.poll_loop.turn().unwrap();
    rig.poll_loop.turn().unwrap();
    assert_eq!(bye(&mut idle, Codec::Json2, b""), v2::Code::Stopping);
    rig.replies.send(vec![Outgoing::reply(second, b"answer".to_vec())]);
    rig.poll_loop.turn().unwrap();
    assert_eq!(bye(&mut busy, Codec::Json2, b"answer"), v2::Code::Stopping);
}

#[test]
fn client_with_pending_replies_gets_bye_at_the_shutdown_timeout() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).in_dialect(Codec::Samira2)]);
    expect_while(&mut rig, &mut client);
    client.write_all(b"{}").unwrap();
    rig.turn_until(frame);
    rig.shared.stop.set(Duration::ZERO).unwrap();
    rig.replies.wake();
    assert_eq!(rig.poll_loop.turn().unwrap(), poll_loop::Flow::Stop);
    drop(rig);
    assert_eq!(bye(&mut client, Codec::Samira2, b""), v2::Code::Stopping);
}

#[test]
fn slow_reader_gets_bye_after_its_queued_output() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(conn, vec![b'x']).in_dialect(Codec::Json2)]);
    expect_while(&mut rig, &mut client);
    let piece = vec![b'p'; OUTBOX_PUSH_BYTES_MAX / 4];
    let mut sent = 0;
    // The loop ends when a push does not fit. The connection then has the deadline for its last message.
    while !rig.poll_loop.timeout().is_some_and(|left| left <= crate::limits::BYE_TIMEOUT && left > Duration::ZERO) {
        rig.replies.send(vec![Outgoing::push(conn, piece.clone())]);
        rig.poll_loop.turn().unwrap();
        rig.settle();
        sent += piece.len();
        assert!(sent < 256 * OUTBOX_PUSH_BYTES_MAX, "it is never closed");
    }
    let reader = thread::spawn(move || {
        let received = rest(&mut client);
        let text = received.iter().position(|&byte| byte != b'p').expect("a goodbye");
        let mut frame = received[text..].to_vec();
        match Codec::Json2.decode::<v2::FromNode<'_>>(wire::frame::body(Codec::Json2, &mut frame)).unwrap() {
            v2::FromNode::Event(Some(v2::Event::Bye(bye))) => (text, bye.code),
            other => panic!("{other:?}"),
        }
    });
    while !reader.is_finished() {
        rig.replies.wake();
        rig.poll_loop.turn().unwrap();
    }
    assert_eq!(reader.join().unwrap(), (sent - piece.len(), v2::Code::Busy));
}
