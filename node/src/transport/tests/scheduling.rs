//! Tests of fair scheduling among connections, and of throttling clients that retry refused requests.

use super::push::connected;
use super::*;
use crate::limits::{FRAMES_PER_TURN, REFUSED_BACKOFF, REFUSED_BACKOFF_MAX, UNAUTHENTICATED_PER_TURN};

#[test]
fn logged_in_connections_are_served_before_unauthenticated_ones() {
    let mut rig = Rig::new();
    let mut crowd: Vec<_> = (0..UNAUTHENTICATED_PER_TURN + 10).map(|_| connected(&mut rig).0).collect();
    let (mut client, known) = connected(&mut rig);
    rig.replies.send(vec![Outgoing::push(known, vec![b'x']).noting_login(true)]);
    expect_while(&mut rig, &mut client);
    while rig.turns.try_recv().is_ok() {}
    for anonymous in &mut crowd {
        anonymous.write_all(b"{}").unwrap();
    }
    client.write_all(b"{}").unwrap();
    rig.poll_loop.turn().unwrap();
    let events = std::iter::from_fn(|| rig.turns.try_recv().ok()).flat_map(|turn| turn.events);
    let served: Vec<_> = events.filter_map(|event| frame(&event)).collect();
    assert_eq!((served[0], served.len()), (known, 1 + UNAUTHENTICATED_PER_TURN));
    rig.settle();
    let later = std::iter::from_fn(|| rig.turns.try_recv().ok()).flat_map(|turn| turn.events);
    assert_eq!(later.filter(|event| frame(event).is_some()).count(), 10, "the others have their turn next");
}

#[test]
fn refused_requests_throttle_reads() {
    const REFUSED: u32 = 40;
    let mut rig = Rig::new();
    let (mut client, conn) = connected(&mut rig);
    let began = now();
    rig.replies.send((0..REFUSED).map(|_| Outgoing::reply(conn, vec![b'x']).slowing(true)).collect());
    rig.poll_loop.turn().unwrap();
    expect(&mut client, &vec![b'x'; REFUSED as usize]);
    client.write_all(b"{}").unwrap();
    assert_eq!(rig.turn_until(frame), conn);
    assert!(began.elapsed() >= REFUSED_BACKOFF * REFUSED, "{:?}", began.elapsed());
    // Afterwards the connection is as before, and has no deadline.
    rig.replies.send(vec![Outgoing::reply(conn, vec![b'x'])]);
    expect_while(&mut rig, &mut client);
    assert_eq!(rig.poll_loop.timeout(), None);
}

#[test]
fn read_backoff_is_bounded() {
    let mut rig = Rig::new();
    let (_client, conn) = connected(&mut rig);
    rig.replies.send((0..1_000).map(|_| Outgoing::reply(conn, vec![b'x']).slowing(true)).collect());
    rig.poll_loop.turn().unwrap();
    rig.settle();
    assert!(rig.poll_loop.timeout().is_some_and(|timeout| timeout <= REFUSED_BACKOFF_MAX));
}

#[test]
fn a_client_with_many_requests_has_them_served_over_several_turns() {
    let mut rig = Rig::new();
    let (mut greedy, _) = connected(&mut rig);
    let (mut modest, conn) = connected(&mut rig);
    while rig.turns.try_recv().is_ok() {}
    greedy.write_all(&b"{}".repeat(3 * FRAMES_PER_TURN)).unwrap();
    modest.write_all(b"{}").unwrap();
    rig.poll_loop.turn().unwrap();
    let first = rig.turns.try_recv().unwrap();
    assert_eq!(first.events.iter().filter_map(frame).filter(|from| *from == conn).count(), 1);
    assert_eq!(first.events.len(), FRAMES_PER_TURN + 1);
    rig.settle();
    let later = std::iter::from_fn(|| rig.turns.try_recv().ok()).flat_map(|turn| turn.events);
    assert_eq!(later.count(), 2 * FRAMES_PER_TURN, "nothing waits for another event of the socket");
}
