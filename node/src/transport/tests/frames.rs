//! Tests of incomplete, large and many requests.

use super::*;
use crate::limits::{FRAME_TIMEOUT, FRAMES_PER_TURN, PIPELINE_FRAMES_MAX};

#[test]
fn partial_frame_times_out() {
    let mut rig = Rig::new();
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.set_nodelay(true).unwrap();
    client.write_all(br#"{"client_id":"a"}{"action""#).unwrap();
    rig.turn_until(frame);
    rig.settle();
    let left = rig.poll_loop.timeout().expect("half a request has a deadline");
    assert!(left <= FRAME_TIMEOUT && left > FRAME_TIMEOUT / 2, "{left:?}");
    let began = now();

    // More bytes of the same frame do not extend its deadline.
    let held = rig.shared.buffered_bytes.load(Relaxed);
    client.write_all(b": ").unwrap();
    while rig.shared.buffered_bytes.load(Relaxed) == held {
        rig.poll_loop.turn().unwrap();
    }
    rig.poll_loop.expire(began + FRAME_TIMEOUT - Duration::from_secs(1));
    assert_eq!(rig.shared.clients.load(Relaxed), 1, "a second before its time");
    rig.poll_loop.expire(began + FRAME_TIMEOUT);
    assert_eq!((rig.shared.clients.load(Relaxed), rig.shared.buffered_bytes.load(Relaxed)), (0, 0));
    assert_eq!(rest(&mut client), b"");
}

#[test]
fn completing_a_frame_clears_its_deadline() {
    let mut rig = Rig::new();
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.set_nodelay(true).unwrap();
    client.write_all(b"{}{").unwrap();
    rig.turn_until(frame);
    rig.settle();
    assert!(rig.poll_loop.timeout().is_some());
    client.write_all(b"}").unwrap();
    rig.turn_until(frame);
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None);
    rig.poll_loop.expire(now() + 2 * FRAME_TIMEOUT);
    assert_eq!(rig.shared.clients.load(Relaxed), 1);
}

#[test]
fn full_pipeline_applies_backpressure_until_half_is_answered() {
    let mut rig = Rig::new();
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.write_all(&b"{}".repeat(2 * PIPELINE_FRAMES_MAX)).unwrap();
    let count = |rig: &mut Rig| {
        rig.settle();
        let turns = std::iter::from_fn(|| rig.turns.try_recv().ok());
        turns.flat_map(|turn| turn.events).filter_map(|event| frame(&event)).count()
    };
    let conn = rig.turn_until(|event| if let Event::Opened { conn, .. } = event { Some(*conn) } else { None });
    let answer = |rig: &mut Rig, replies: usize| {
        rig.replies.send((0..replies).map(|_| Outgoing::reply(conn, vec![b'x'])).collect());
        rig.poll_loop.turn().unwrap();
        count(rig)
    };
    // The first turn had its frames together with the opening.
    assert_eq!(count(&mut rig), PIPELINE_FRAMES_MAX - FRAMES_PER_TURN, "no more than the pipeline is read");
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX / 2 - 1), 0, "not yet");
    assert_eq!(answer(&mut rig, 1), PIPELINE_FRAMES_MAX / 2);
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX), PIPELINE_FRAMES_MAX / 2);
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX / 2), 0);
    expect(&mut client, &vec![b'x'; 2 * PIPELINE_FRAMES_MAX]);
}

#[test]
fn half_close_is_reported_while_a_reply_is_pending() {
    let mut rig = Rig::new();
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.write_all(b"{}").unwrap();
    let conn = rig.turn_until(frame);
    client.shutdown(Shutdown::Write).unwrap();
    rig.turn_until(|event| matches!(event, Event::Ended { conn: ended } if *ended == conn).then_some(()));
    rig.replies.send(vec![Outgoing::reply(conn, b"late".to_vec())]);
    rig.turn_until(|event| match event {
        Event::Ended { .. } => panic!("told twice"),
        Event::Closed { conn: closed } => (*closed == conn).then_some(()),
        _ => None,
    });
    assert_eq!(rest(&mut client), b"late");
}

#[test]
fn a_large_request_does_not_hold_up_a_small_one() {
    let mut rig = Rig::new();
    let connect = |rig: &mut Rig| {
        let mut client = TcpStream::connect(rig.address).unwrap();
        client.write_all(b"{}").unwrap();
        let conn = rig.turn_until(frame);
        rig.replies.send(vec![Outgoing::reply(conn, vec![b'x'])]);
        expect_while(rig, &mut client);
        (client, conn)
    };
    let (mut large, large_conn) = connect(&mut rig);
    let (mut small, small_conn) = connect(&mut rig);
    let request = json_of(8 * crate::limits::READ_BYTES_PER_TURN);
    let writer = thread::spawn(move || large.write_all(&request).map(|()| large));
    // More than one turn's bytes of the large request must be waiting before the small one arrives.
    wait_until("a part of the large request", || {
        rig.poll_loop.turn().unwrap();
        rig.shared.buffered_bytes.load(Relaxed) > 0
    });
    small.write_all(b"{}").unwrap();
    assert_eq!((rig.turn_until(frame), rig.turn_until(frame)), (small_conn, large_conn));
    writer.join().unwrap().unwrap();
}

#[test]
fn half_close_clears_the_frame_deadline() {
    let mut rig = Rig::new();
    let mut client = TcpStream::connect(rig.address).unwrap();
    client.write_all(b"{}{").unwrap();
    let conn = rig.turn_until(frame);
    client.shutdown(Shutdown::Write).unwrap();
    rig.turn_until(|event| matches!(event, Event::Ended { .. }).then_some(()));
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None, "only the reply is owed");
    rig.replies.send(vec![Outgoing::reply(conn, b"late".to_vec())]);
    rig.turn_until(|event| matches!(event, Event::Closed { .. }).then_some(()));
    assert_eq!(rest(&mut client), b"late");
}
