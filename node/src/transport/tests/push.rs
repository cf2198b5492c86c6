//! Tests of pushed events, idle and login timeouts, and close reasons.

use node_base::limits::{
    LOGIN_TIMEOUT, OUTBOX_EPHEMERAL_BYTES_MAX, OUTBOX_PUSH_BYTES_MAX, PIPELINE_FRAMES_MAX, PUSHED_BYTES_MAX,
};

use super::*;

/// Connects a v2 client, which gets the reason in `codec` when its connection is closed.
fn connected_v2(rig: &mut Rig, codec: Codec) -> (TcpStream, ConnId) {
    let (mut client, conn) = rig.connected();
    rig.deliver_to(&mut client, Outgoing::push(conn, vec![b'x']).in_dialect(codec));
    (client, conn)
}

#[test]
fn pushes_do_not_release_pipeline_backpressure() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    rig.send(&mut client, &b"{}".repeat(2 * PIPELINE_FRAMES_MAX));
    rig.settle();
    rig.take_events();
    // As replies, so many messages would free the whole pipeline.
    rig.deliver((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::push(conn, vec![b'p'])).collect());
    rig.settle();
    assert!(rig.batches.try_recv().is_err(), "the pipeline is as full as before");
    expect(&mut client, &vec![b'p'; PIPELINE_FRAMES_MAX]);
    rig.replies.send((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::reply(conn, vec![b'r'])).collect());
    rig.run_until(frame);
}

#[test]
fn lagging_client_loses_only_ephemeral_events() {
    let mut rig = Rig::new();
    let (mut slow, conn) = rig.connected();
    let piece = OUTBOX_EPHEMERAL_BYTES_MAX / 4;
    // Together these messages are larger than the kernel's buffers and the bound of pushes.
    for _ in 0..64 * OUTBOX_PUSH_BYTES_MAX / piece {
        rig.deliver(vec![Outgoing::ephemeral(conn, vec![b't'; piece])]);
        assert!(rig.buffered_bytes() <= OUTBOX_EPHEMERAL_BYTES_MAX);
    }
    rig.replies.send(vec![Outgoing::push(conn, b"message".to_vec())]);
    slow.set_nonblocking(true).unwrap();
    let mut last = Vec::new();
    wait_until("the message arrives after the ephemeral events", || {
        rig.replies.wake();
        rig.step();
        let mut some = vec![0; 1 << 20];
        match slow.read(&mut some) {
            Ok(0) => panic!("it was closed"),
            Ok(read) => last = some[..read].to_vec(),
            Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
        }
        last.ends_with(b"message")
    });
    assert_eq!(rig.clients(), 1);
}

#[test]
fn push_at_the_limit_fits_and_one_byte_more_closes_the_connection() {
    for (more, left) in [(0, 1), (1, 0)] {
        let mut rig = Rig::new();
        let (_client, conn) = rig.connected();
        rig.deliver(vec![Outgoing::push(conn, vec![0; OUTBOX_PUSH_BYTES_MAX + more])]);
        assert_eq!(rig.clients(), left);
    }
}

#[test]
fn push_queue_is_bounded_without_dropping_replies() {
    let mut rig = Rig::new();
    let (_slow, slow) = rig.connected();
    let (mut other, fine) = rig.connected();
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
    rig.run_until(|event| matches!(event, Event::Closed { conn } if *conn == slow).then_some(()));
    rig.deliver_to(&mut other, Outgoing::push(fine, vec![b'x']));
}

#[test]
fn shared_frame_counts_once_in_the_push_queue() {
    let rig = Rig::new();
    let (receivers, messages) = (1_000, 100);
    for _ in 0..messages {
        let frame: Arc<[u8]> = vec![0; 4 << 10].into();
        let push = |slot| Outgoing::push_shared(ConnId { slot, generation: 0 }, frame.clone());
        rig.replies.send((0..receivers).map(push).collect());
    }
    assert_eq!(rig.replies.shared_frame_bytes(), messages * (4 << 10));
    let waiting = rig.replies.take();
    assert_eq!((waiting.outgoing.len(), waiting.lost.len()), (messages * receivers as usize, 0));
    drop(waiting);
    assert_eq!(rig.replies.shared_frame_bytes(), 0);
}

#[test]
fn slow_readers_share_their_frames_and_are_closed_at_their_own_limit() {
    let mut rig = Rig::new();
    let slow: Vec<_> = (0..4).map(|_| rig.connected()).collect();
    let (mut healthy, fine) = rig.connected();
    let mut held_max = 0;
    for round in 0..u16::MAX {
        let frame: Arc<[u8]> = round.to_be_bytes().repeat(OUTBOX_PUSH_BYTES_MAX / 64).into();
        let receivers = slow.iter().map(|(_, conn)| *conn).chain([fine]);
        rig.deliver(receivers.map(|conn| Outgoing::push_shared(conn, frame.clone())).collect());
        rig.settle();
        expect(&mut healthy, &frame);
        held_max = held_max.max(rig.buffered_bytes());
        if rig.clients() == 1 {
            break;
        }
    }
    assert!((OUTBOX_PUSH_BYTES_MAX / 2..2 * OUTBOX_PUSH_BYTES_MAX).contains(&held_max), "{held_max}");
    assert_eq!(rig.replies.shared_frame_bytes(), 0);
}

#[test]
fn push_can_close_the_connection() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    rig.deliver(vec![Outgoing::push(conn, b"bye".to_vec()).closing(true), Outgoing::push(conn, b"too late".to_vec())]);
    assert_eq!(rest(&mut client), b"bye");
}

const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

#[test]
fn idle_timeout_closes_only_idle_connections() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    let before = now();
    rig.deliver_to(&mut client, Outgoing::push(conn, vec![b'x']).with_idle_timeout(IDLE_TIMEOUT));
    let left = rig.poll_loop.timeout().expect("silence has a deadline");
    assert!(left <= IDLE_TIMEOUT && left > IDLE_TIMEOUT - WAIT_TIMEOUT, "{left:?}");

    // Arriving bytes do not move the deadline, which would cost time for each of them. The time of the last byte counts
    // only once the deadline has passed.
    thread::park_timeout(Duration::from_millis(2));
    rig.send(&mut client, b"{}");
    rig.deliver_to(&mut client, Outgoing::reply(conn, vec![b'x']));
    let first = before + IDLE_TIMEOUT;
    let received = now();
    rig.poll_loop.expire(first + Duration::from_millis(1));
    assert_eq!(rig.clients(), 1, "it has spoken meanwhile");
    // After a deadline a connection is scheduled, because it may be read again.
    rig.settle();
    assert!(
        rig.poll_loop.timeout().is_some_and(|left| left > first.saturating_duration_since(now())),
        "the deadline was renewed"
    );

    rig.poll_loop.expire(received + IDLE_TIMEOUT);
    assert_eq!(rig.clients(), 0);
    assert_eq!(rest(&mut client), b"");
    assert_eq!(rig.poll_loop.timeout(), None);
}

#[test]
fn idle_timeout_is_suspended_under_backpressure() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    rig.deliver_to(&mut client, Outgoing::push(conn, vec![b'x']).with_idle_timeout(IDLE_TIMEOUT));
    rig.send(&mut client, &b"{}".repeat(PIPELINE_FRAMES_MAX));
    rig.settle();
    let later = now() + 2 * IDLE_TIMEOUT;
    rig.poll_loop.expire(later);
    assert_eq!(rig.clients(), 1);
    rig.deliver((0..PIPELINE_FRAMES_MAX).map(|_| Outgoing::reply(conn, vec![b'x'])).collect());
    rig.settle();
    rig.poll_loop.expire(later + IDLE_TIMEOUT);
    assert_eq!(rig.clients(), 0);
}

/// Reads up to the end of the connection, checks that it begins with `before`, and returns the code of the last event.
#[track_caller]
fn bye(client: &mut TcpStream, codec: Codec, before: &[u8]) -> v2::Code {
    let received = rest(client);
    assert!(received.starts_with(before), "{} bytes", received.len());
    bye_code(codec, &received[before.len()..])
}

#[test]
fn v2_client_gets_bye_on_idle_timeout() {
    for codec in [Codec::Json2, Codec::Samira2] {
        let mut rig = Rig::new();
        let (mut client, conn) = rig.connected();
        let welcome = Outgoing::push(conn, vec![b'x']).with_idle_timeout(IDLE_TIMEOUT).in_dialect(codec);
        rig.deliver_to(&mut client, welcome.noting_login(true));
        rig.poll_loop.expire(now() + IDLE_TIMEOUT);
        rig.step();
        assert_eq!(bye(&mut client, codec, b""), v2::Code::Silent);
        drop(client);
        rig.step_until("its slot to be free", |rig| rig.clients() == 0);
    }
}

#[test]
fn v2_client_gets_bye_on_login_timeout() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    let say = |rig: &mut Rig, client: &mut TcpStream, logged_in| {
        rig.deliver_to(client, Outgoing::push(conn, vec![b'x']).in_dialect(Codec::Json2).noting_login(logged_in));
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
    assert_eq!((rig.clients(), rig.poll_loop.timeout()), (1, None));

    say(&mut rig, &mut client, false);
    rig.send(&mut client, b"{}");
    let later = now() + LOGIN_TIMEOUT;
    rig.poll_loop.expire(later);
    assert_eq!(rig.clients(), 1, "the server has not answered yet");
    say(&mut rig, &mut client, false);
    rig.deliver_to(&mut client, Outgoing::reply(conn, vec![b'x']));
    rig.poll_loop.expire(later + LOGIN_TIMEOUT);
    rig.step();
    assert_eq!(bye(&mut client, Codec::Json2, b""), v2::Code::NotLoggedIn);
}

#[test]
fn v2_client_gets_bye_on_eviction() {
    for codec in [Codec::Json2, Codec::Samira2] {
        let mut rig = Rig::with(Config { max_clients: 1, ..config() });
        let (mut client, _) = connected_v2(&mut rig, codec);
        let _new_client = connect(rig.address);
        rig.step();
        assert_eq!(bye(&mut client, codec, b""), v2::Code::Busy);
        assert_eq!(rig.clients(), 1);
    }
}

#[test]
fn legacy_client_has_no_login_timeout() {
    let mut rig = Rig::new();
    let (_client, conn) = rig.connected();
    rig.deliver(vec![Outgoing::push(conn, Vec::new()).noting_login(false)]);
    rig.settle();
    rig.poll_loop.expire(now() + 100 * LOGIN_TIMEOUT);
    assert_eq!(rig.clients(), 1);
}

#[test]
fn v2_client_gets_bye_on_shutdown() {
    let mut rig = Rig::new();
    let (mut idle, _) = connected_v2(&mut rig, Codec::Json2);
    let (mut busy, second) = connected_v2(&mut rig, Codec::Json2);
    rig.send(&mut busy, b"{}");
    rig.stop(WAIT_TIMEOUT);
    rig.step();
    rig.step();
    assert_eq!(bye(&mut idle, Codec::Json2, b""), v2::Code::Stopping);
    rig.deliver(vec![Outgoing::reply(second, b"answer".to_vec())]);
    assert_eq!(bye(&mut busy, Codec::Json2, b"answer"), v2::Code::Stopping);
}

#[test]
fn client_with_pending_replies_gets_bye_at_the_shutdown_timeout() {
    let mut rig = Rig::new();
    let (mut client, _) = connected_v2(&mut rig, Codec::Samira2);
    rig.send(&mut client, b"{}");
    rig.stop(Duration::ZERO);
    assert!(!rig.step());
    drop(rig);
    assert_eq!(bye(&mut client, Codec::Samira2, b""), v2::Code::Stopping);
}

#[test]
fn slow_reader_gets_bye_after_its_queued_output() {
    let mut rig = Rig::new();
    let (mut client, conn) = connected_v2(&mut rig, Codec::Json2);
    let piece = vec![b'p'; OUTBOX_PUSH_BYTES_MAX / 4];
    let mut sent = 0;
    // The loop ends when a push does not fit. The connection then has the deadline for its last message.
    while !rig.poll_loop.timeout().is_some_and(|left| left <= node_base::limits::BYE_TIMEOUT && left > Duration::ZERO) {
        rig.deliver(vec![Outgoing::push(conn, piece.clone())]);
        rig.settle();
        sent += piece.len();
        assert!(sent < 256 * OUTBOX_PUSH_BYTES_MAX, "it is never closed");
    }
    let reader = thread::spawn(move || {
        let received = rest(&mut client);
        let text = received.iter().position(|&byte| byte != b'p').expect("a goodbye");
        (text, bye_code(Codec::Json2, &received[text..]))
    });
    while !reader.is_finished() {
        rig.replies.wake();
        rig.step();
    }
    assert_eq!(reader.join().unwrap(), (sent - piece.len(), v2::Code::Busy));
}

#[test]
fn delayed_push_goes_with_the_next_message_a_full_packet_or_its_deadline() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    let delayed = |delay_ms, bytes: &[u8]| Outgoing { delay_ms, ..Outgoing::push(conn, bytes.to_vec()) };
    let packet = [b'b'; crate::transport::connection::DELAYED_BYTES_MAX];
    for (delay_ms, next) in [(0, &b"b"[..]), (u16::MAX, &packet), (1, b"b")] {
        rig.deliver(vec![delayed(u16::MAX, b"a")]);
        rig.settle();
        assert_eq!(rig.buffered_bytes(), 1);
        rig.deliver(vec![delayed(delay_ms, next)]);
        rig.poll_loop.expire(now() + Duration::from_millis(1));
        rig.settle();
        assert_eq!(rig.buffered_bytes(), 0);
        expect(&mut client, &[b"a", next].concat());
    }
}
