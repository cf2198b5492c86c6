//! Tests with clients that hold memory because they do not read their replies.

use std::future::Future;
use std::net::Ipv4Addr;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use super::push::connected;
use super::*;
use crate::bridge::{Origin, answers};
use crate::limits::{BUFFERED_BYTES_MAX, BUFFERED_BYTES_TIGHT, STALL_TIMEOUT_TIGHT};

/// Creates clients that read nothing, until together they hold `bytes` or one of them was closed.
fn greedy(rig: &mut Rig, bytes: usize) -> Vec<TcpStream> {
    let mut clients = Vec::new();
    while rig.shared.buffered_bytes.load(Relaxed) < bytes && clients.len() == greedy_left(rig, clients.len()) {
        let (client, conn) = connected(rig);
        clients.push(client);
        // Together these replies are as large as one client's outbox. The kernel takes some of the bytes.
        for _ in 0..3 {
            rig.replies.send(vec![Outgoing::reply(conn, vec![0; OUTBOX_BYTES_MAX / 3])]);
            rig.poll_loop.turn().unwrap();
        }
    }
    clients
}

/// Returns how many of the `made` clients are still open. One further client is always there.
fn greedy_left(rig: &Rig, made: usize) -> usize {
    made.min(rig.shared.clients.load(Relaxed) - 1)
}

#[test]
fn memory_limit_closes_the_largest_consumers() {
    let mut rig = Rig::new();
    let (mut other, fine) = connected(&mut rig);
    let clients = greedy(&mut rig, BUFFERED_BYTES_MAX);
    assert!(greedy_left(&rig, clients.len()) < clients.len(), "somebody was closed");
    assert!(rig.shared.buffered_bytes.load(Relaxed) <= BUFFERED_BYTES_MAX);
    rig.replies.send(vec![Outgoing::reply(fine, vec![b'x'])]);
    expect_while(&mut rig, &mut other);
}

#[test]
fn memory_pressure_shortens_the_stall_timeout() {
    let mut rig = Rig::new();
    let (mut other, fine) = connected(&mut rig);
    let clients = greedy(&mut rig, BUFFERED_BYTES_TIGHT);
    rig.poll_loop.close_stalled(now());
    assert_eq!(greedy_left(&rig, clients.len()), clients.len(), "they have a moment");
    rig.poll_loop.close_stalled(now() + STALL_TIMEOUT_TIGHT);
    // The kernel may have taken all bytes of one client, which then stays open.
    assert_eq!(rig.shared.buffered_bytes.load(Relaxed), 0);
    rig.replies.send(vec![Outgoing::reply(fine, vec![b'x'])]);
    expect_while(&mut rig, &mut other);
}

#[test]
fn reply_memory_is_released_after_the_close_event() {
    let mut rig = Rig::new();
    let (client, conn) = connected(&mut rig);
    let (origin, answers) = (Origin::of_socket(conn, Ipv4Addr::LOCALHOST.into()), answers());
    let mut reserved = pin!(answers.reserve(origin.network, origin.connection, 1));
    let Poll::Ready(Ok(held)) = reserved.as_mut().poll(&mut Context::from_waker(Waker::noop())) else {
        panic!("all of the memory is free");
    };
    let reply = Outgoing::reply(conn, vec![0; OUTBOX_BYTES_MAX]).holding(Some(Box::new(held)));
    rig.replies.send(vec![reply]);
    rig.poll_loop.turn().unwrap();
    drop(client);
    let closed = loop {
        rig.poll_loop.turn().unwrap();
        if let Ok(turn) = rig.turns.try_recv() {
            break turn;
        }
    };
    assert_eq!((closed.events.len(), answers.bytes()), (1, OUTBOX_BYTES_MAX));
    drop(closed);
    assert_eq!(answers.bytes(), 0);
}
