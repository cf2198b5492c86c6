//! Tests of incomplete, large and many requests.

use node_base::limits::{FRAME_TIMEOUT, FRAMES_PER_PASS, PIPELINE_FRAMES_MAX};

use super::*;

#[test]
fn partial_frame_times_out() {
    let mut rig = Rig::new();
    let (mut client, _) = rig.request(br#"{"client_id":"a"}{"action""#);
    rig.settle();
    let left = rig.poll_loop.timeout().expect("half a request has a deadline");
    assert!(left <= FRAME_TIMEOUT && left > FRAME_TIMEOUT / 2, "{left:?}");
    let began = now();

    // More bytes of the same frame do not extend its deadline.
    let held = rig.buffered_bytes();
    client.write_all(b": ").unwrap();
    while rig.buffered_bytes() == held {
        rig.step();
    }
    rig.poll_loop.expire(began + FRAME_TIMEOUT - Duration::from_secs(1));
    assert_eq!(rig.clients(), 1, "a second before its time");
    rig.poll_loop.expire(began + FRAME_TIMEOUT);
    assert_eq!((rig.clients(), rig.buffered_bytes()), (0, 0));
    assert_eq!(rest(&mut client), b"");
}

#[test]
fn full_pipeline_applies_backpressure_until_half_is_answered() {
    let mut rig = Rig::new();
    let mut client = connect(rig.address);
    client.write_all(&b"{}".repeat(2 * PIPELINE_FRAMES_MAX)).unwrap();
    let count = |rig: &mut Rig| {
        rig.settle();
        rig.take_events().iter().filter_map(frame).count()
    };
    let conn = rig.run_until(|event| if let Event::Opened { conn, .. } = event { Some(*conn) } else { None });
    let answer = |rig: &mut Rig, replies: usize| {
        rig.deliver((0..replies).map(|_| Outgoing::reply(conn, vec![b'x'])).collect());
        count(rig)
    };
    // The first batch had its frames together with the `Opened` event.
    assert_eq!(count(&mut rig), PIPELINE_FRAMES_MAX - FRAMES_PER_PASS, "no more than the pipeline is read");
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX / 2 - 1), 0, "not yet");
    assert_eq!(answer(&mut rig, 1), PIPELINE_FRAMES_MAX / 2);
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX), PIPELINE_FRAMES_MAX / 2);
    assert_eq!(answer(&mut rig, PIPELINE_FRAMES_MAX / 2), 0);
    expect(&mut client, &vec![b'x'; 2 * PIPELINE_FRAMES_MAX]);
}

#[test]
fn half_close_is_reported_while_a_reply_is_pending() {
    let mut rig = Rig::new();
    let (mut client, conn) = rig.request(b"{}{");
    client.shutdown(Shutdown::Write).unwrap();
    rig.run_until(|event| matches!(event, Event::Ended { conn: ended } if *ended == conn).then_some(()));
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None, "the partial frame has no deadline any more");
    rig.replies.send(vec![Outgoing::reply(conn, b"late".to_vec())]);
    rig.run_until(|event| match event {
        Event::Ended { .. } => panic!("told twice"),
        Event::Closed { conn: closed } => (*closed == conn).then_some(()),
        _ => None,
    });
    assert_eq!(rest(&mut client), b"late");
}

#[test]
fn large_request_does_not_delay_a_small_one() {
    let mut rig = Rig::new();
    let (mut large, large_conn) = rig.connected();
    let (mut small, small_conn) = rig.connected();
    let request = json_of(8 * node_base::limits::READ_BYTES_PER_PASS);
    let writer = thread::spawn(move || large.write_all(&request).map(|()| large));
    // More than one pass's bytes of the large request must be waiting before the small one arrives.
    rig.step_until("a part of the large request", |rig| rig.buffered_bytes() > 0);
    small.write_all(b"{}").unwrap();
    assert_eq!((rig.run_until(frame), rig.run_until(frame)), (small_conn, large_conn));
    writer.join().unwrap().unwrap();
}
