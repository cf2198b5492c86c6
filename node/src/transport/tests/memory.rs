//! Tests with clients that hold memory because they do not read their replies.

use std::future::Future;
use std::net::Ipv4Addr;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use node_base::limits::{BUFFERED_BYTES_MAX, BUFFERED_BYTES_TIGHT, STALL_TIMEOUT_TIGHT};

use super::*;
use crate::connection::bridge::{Origin, answers};

/// Creates clients that read nothing, until together they hold `bytes` or one of them was closed.
fn stalled_clients(rig: &mut Rig, bytes: usize) -> Vec<TcpStream> {
    let mut clients = Vec::new();
    while rig.buffered_bytes() < bytes && clients.len() == still_open(rig, clients.len()) {
        let (client, conn) = rig.connected();
        clients.push(client);
        // Together these replies are as large as one client's outbox. The kernel takes some of the bytes.
        for _ in 0..3 {
            rig.deliver(vec![Outgoing::reply(conn, vec![0; OUTBOX_BYTES_MAX / 3])]);
        }
    }
    clients
}

/// Returns how many of the `made` clients are still open. One further client is always there.
fn still_open(rig: &Rig, made: usize) -> usize {
    made.min(rig.clients() - 1)
}

#[test]
fn memory_limit_closes_the_largest_consumers() {
    let mut rig = Rig::new();
    let (mut other, fine) = rig.connected();
    let clients = stalled_clients(&mut rig, BUFFERED_BYTES_MAX);
    assert!(still_open(&rig, clients.len()) < clients.len(), "somebody was closed");
    assert!(rig.buffered_bytes() <= BUFFERED_BYTES_MAX);
    rig.deliver_to(&mut other, Outgoing::reply(fine, vec![b'x']));
}

#[test]
fn memory_pressure_shortens_the_stall_timeout() {
    let mut rig = Rig::new();
    let (mut other, fine) = rig.connected();
    let clients = stalled_clients(&mut rig, BUFFERED_BYTES_TIGHT);
    rig.poll_loop.close_stalled(now());
    assert_eq!(still_open(&rig, clients.len()), clients.len(), "they have a moment");
    rig.poll_loop.close_stalled(now() + STALL_TIMEOUT_TIGHT);
    // The kernel may have taken all bytes of one client, which then stays open.
    assert_eq!(rig.buffered_bytes(), 0);
    rig.deliver_to(&mut other, Outgoing::reply(fine, vec![b'x']));
}

#[test]
fn reply_memory_is_released_after_the_close_event() {
    let mut rig = Rig::new();
    let (client, conn) = rig.connected();
    let (origin, answers) = (Origin::of_socket(conn, Ipv4Addr::LOCALHOST.into()), answers());
    let mut reserved = pin!(answers.reserve(origin.network, origin.connection, 1));
    let Poll::Ready(Ok(held)) = reserved.as_mut().poll(&mut Context::from_waker(Waker::noop())) else {
        panic!("all of the memory is free");
    };
    let reply = Outgoing::reply(conn, vec![0; OUTBOX_BYTES_MAX]).holding(Some(Box::new(held)));
    rig.deliver(vec![reply]);
    drop(client);
    let closed = loop {
        rig.step();
        if let Ok(batch) = rig.batches.try_recv() {
            break batch;
        }
    };
    assert_eq!((closed.events.len(), answers.bytes()), (1, OUTBOX_BYTES_MAX));
    drop(closed);
    assert_eq!(answers.bytes(), 0);
}
