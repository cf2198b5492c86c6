//! Tests of fair scheduling among connections, and of throttling clients that retry refused requests.

use node_base::limits::{FRAMES_PER_PASS, REFUSED_BACKOFF, REFUSED_BACKOFF_MAX, UNAUTHENTICATED_PER_PASS};

use super::*;
use crate::transport::poll_loop::{BROADCAST_DELAY_MAX, BROADCAST_WRITES_PER_PASS};

#[test]
fn logged_in_connections_are_served_before_unauthenticated_ones() {
    let mut rig = Rig::new();
    let mut crowd: Vec<_> = (0..UNAUTHENTICATED_PER_PASS + 10).map(|_| rig.connected().0).collect();
    let (mut client, known) = rig.connected();
    rig.deliver_to(&mut client, Outgoing::push(known, vec![b'x']).noting_login(true));
    rig.take_events();
    for anonymous in &mut crowd {
        anonymous.write_all(b"{}").unwrap();
    }
    client.write_all(b"{}").unwrap();
    rig.step();
    let served: Vec<_> = rig.take_events().iter().filter_map(frame).collect();
    assert_eq!((served[0], served.len()), (known, 1 + UNAUTHENTICATED_PER_PASS));
    rig.settle();
    assert_eq!(rig.take_events().iter().filter_map(frame).count(), 10, "the others are served in the next pass");
}

#[test]
fn replies_overtake_a_broadcast_to_other_clients_but_not_their_own() {
    let mut rig = Rig::new();
    let mut room: Vec<_> = (0..BROADCAST_WRITES_PER_PASS + 2).map(|_| rig.connected()).collect();
    let broadcast = |&(_, conn): &(_, ConnId)| Outgoing { is_broadcast: true, ..Outgoing::push(conn, vec![b'b']) };
    let mut outgoing = Vec::from_iter(room.iter().map(broadcast));
    let (mut asking, conn) = room.pop().unwrap();
    outgoing.push(Outgoing::reply(conn, vec![b'r']));
    rig.deliver(outgoing);
    expect(&mut asking, b"br");

    let (last, _) = room.last().unwrap();
    last.set_nonblocking(true).unwrap();
    assert!(last.peek(&mut [0]).is_err(), "this member waits for the next pass");
    last.set_nonblocking(false).unwrap();
    rig.settle();
    for (member, _) in &mut room {
        expect(member, b"b");
    }
}

#[test]
fn overdue_broadcast_is_written_in_one_pass() {
    let clock = Clock::manual(0);
    let mut rig = Rig::with(Config { clock, ..config() });
    let mut room: Vec<_> = (0..3 * BROADCAST_WRITES_PER_PASS).map(|_| rig.connected()).collect();
    let broadcast = |&(_, conn): &(_, ConnId)| Outgoing { is_broadcast: true, ..Outgoing::push(conn, vec![b'b']) };
    rig.deliver(room.iter().map(broadcast).collect());
    clock.advance(BROADCAST_DELAY_MAX);
    rig.step();
    for (member, _) in &mut room {
        expect(member, b"b");
    }
}

#[test]
fn large_site_is_read_at_ticks_and_written_at_once() {
    let clock = Clock::manual(0);
    let mut rig = Rig::with(Config { clock, ..config() });
    rig.poll_loop.coalescing = coalescing::tests::nearly_large();
    let (mut client, conn) = rig.connected();
    rig.deliver(vec![Outgoing::push(conn, vec![b'x']).noting_login(true)]);
    assert_eq!(rig.send(&mut client, b"{}"), conn);

    client.write_all(b"{}").unwrap();
    rig.deliver(vec![Outgoing::reply(conn, vec![b'r'])]);
    expect(&mut client, b"xr");
    assert_eq!(rig.take_events().len(), 0, "the request waits for the tick");
    assert_eq!(rig.run_until(frame), conn);

    drop(client);
    rig.deliver(vec![Outgoing::reply(conn, Vec::new())]);
    rig.step_until("the client has left", |rig| rig.clients() == 0);
    rig.poll_loop.coalescing.note_poll(clock);
    assert_eq!(rig.poll_loop.coalescing.delay(clock), None, "the site is small again");
}

#[test]
fn refused_requests_throttle_reads() {
    const REFUSED: u32 = 40;
    let mut rig = Rig::new();
    let (mut client, conn) = rig.connected();
    let began = now();
    rig.deliver((0..REFUSED).map(|_| Outgoing::reply(conn, vec![b'x']).slowing(true)).collect());
    expect(&mut client, &vec![b'x'; REFUSED as usize]);
    client.write_all(b"{}").unwrap();
    assert_eq!(rig.run_until(frame), conn);
    assert!(began.elapsed() >= REFUSED_BACKOFF * REFUSED, "{:?}", began.elapsed());
    // Afterwards the connection is as before, and has no deadline.
    rig.deliver_to(&mut client, Outgoing::reply(conn, vec![b'x']));
    assert_eq!(rig.poll_loop.timeout(), None);
}

#[test]
fn read_backoff_is_bounded() {
    let mut rig = Rig::new();
    let (_client, conn) = rig.connected();
    rig.deliver((0..1_000).map(|_| Outgoing::reply(conn, vec![b'x']).slowing(true)).collect());
    rig.settle();
    assert!(rig.poll_loop.timeout().is_some_and(|timeout| timeout <= REFUSED_BACKOFF_MAX));
}

#[test]
fn frames_of_a_busy_client_are_spread_over_several_passes() {
    let mut rig = Rig::new();
    let (mut busy, _) = rig.connected();
    let (mut quiet, conn) = rig.connected();
    rig.take_events();
    busy.write_all(&b"{}".repeat(3 * FRAMES_PER_PASS)).unwrap();
    quiet.write_all(b"{}").unwrap();
    rig.step();
    let first = rig.batches.try_recv().unwrap();
    assert_eq!(first.events.iter().filter_map(frame).filter(|from| *from == conn).count(), 1);
    assert_eq!(first.events.len(), FRAMES_PER_PASS + 1);
    rig.settle();
    assert_eq!(rig.take_events().len(), 2 * FRAMES_PER_PASS, "nothing waits for another event of the socket");
}
