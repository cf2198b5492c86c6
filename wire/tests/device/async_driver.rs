//! Tests of `asynch::next`: its timeouts, and its cancel safety.

use std::cell::Cell;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use embedded_io_async::{ErrorType, Read, Write};
use wire::device::{Device, Endpoint, Event, Loss, Sealed, asynch};
use wire::time::Millis;

use crate::flash::Flash;
use crate::node::Node;
use crate::{Board, CHAT, HOUR_MS, New, on_serial_link};

const UNTIL: Millis = Millis::from_ms(HOUR_MS);
const SENT: Event = Event::Sent { conversation: 1, number: 1 };

/// A clock that jumps to the end of each wait.
struct Jumping(Millis);

impl asynch::Timer for Jumping {
    fn now(&self) -> Millis {
        self.0
    }

    async fn at(&mut self, moment: Millis) {
        self.0 = moment;
    }
}

/// A clock that stands still.
struct Stopped;

impl asynch::Timer for Stopped {
    fn now(&self) -> Millis {
        Millis::default()
    }

    async fn at(&mut self, _: Millis) {
        pending().await
    }
}

/// A socket whose peer has lost power.
#[derive(Debug, Clone, Copy)]
enum DeadPeer {
    /// The send buffer is full.
    BlocksWrite,
    /// No acknowledgement arrives.
    BlocksFlush,
}

impl ErrorType for DeadPeer {
    type Error = !;
}

impl Read for DeadPeer {
    async fn read(&mut self, _: &mut [u8]) -> Result<usize, !> {
        pending().await
    }
}

impl Write for DeadPeer {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        match self {
            Self::BlocksWrite => pending().await,
            Self::BlocksFlush => Ok(bytes.len()),
        }
    }

    async fn flush(&mut self) -> Result<(), !> {
        pending().await
    }
}

/// A port that takes one byte at a time, and is busy at every third poll.
struct Hesitant {
    node: Node,
    polls: Cell<u32>,
}

impl Hesitant {
    async fn hesitate(&self) {
        let is_busy = || self.polls.replace(self.polls.get() + 1).is_multiple_of(3);
        poll_fn(|_| if is_busy() { Poll::Pending } else { Poll::Ready(()) }).await;
    }
}

impl ErrorType for Hesitant {
    type Error = !;
}

impl Read for Hesitant {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        self.hesitate().await;
        self.node.read(buffer).await
    }
}

impl Write for Hesitant {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        self.hesitate().await;
        self.node.write(&bytes[..1]).await
    }

    async fn flush(&mut self) -> Result<(), !> {
        self.hesitate().await;
        Ok(())
    }
}

/// A socket on a slow link, where each retransmission is written before the last one is acknowledged.
struct NeverFlushed(Node);

impl ErrorType for NeverFlushed {
    type Error = !;
}

impl Read for NeverFlushed {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, !> {
        self.0.read(buffer).await
    }
}

impl Write for NeverFlushed {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, !> {
        self.0.write(bytes).await
    }

    async fn flush(&mut self) -> Result<(), !> {
        pending().await
    }
}

/// Polls a future once, and drops it.
fn poll_once<T>(future: impl Future<Output = T>) -> Poll<T> {
    pin!(future).poll(&mut Context::from_waker(Waker::noop()))
}

#[test]
fn sends_and_returns_at_its_deadline() {
    let Board { mut endpoint, mut journal } = Board::start(Sealed::new, &Flash::<512>::new());
    let mut node = on_serial_link();
    let mut timer = Jumping(Millis::default());
    endpoint.send(CHAT, "hello").unwrap();
    for expected in [Some(Event::Connect { attempt: 0 }), Some(Event::Online), Some(SENT), None] {
        let next = asynch::next(&mut endpoint, &mut node, &mut journal, &mut timer, UNTIL);
        assert_eq!(poll_once(next), Poll::Ready(Ok(expected)));
    }
    assert_eq!(timer.0, UNTIL);
}

#[test]
fn unfinished_flush_does_not_keep_replies_from_being_read() {
    let Board { mut endpoint, mut journal } = Board::start(Sealed::new, &Flash::<512>::new());
    let mut port = NeverFlushed(on_serial_link());
    let mut timer = Jumping(Millis::default());
    for expected in [Event::Connect { attempt: 0 }, Event::Online] {
        let next = asynch::next(&mut endpoint, &mut port, &mut journal, &mut timer, UNTIL);
        assert_eq!(poll_once(next), Poll::Ready(Ok(Some(expected))));
    }
}

fn check_timeout<E: Endpoint<'static>>(new: New<E>, mut port: DeadPeer) {
    let Board { mut endpoint, mut journal } = Board::start(new, &Flash::<512>::new());
    let mut timer = Jumping(Millis::default());
    for expected in [Event::Connect { attempt: 0 }, Event::Lost(Loss::Timeout), Event::Connect { attempt: 1 }] {
        let next = asynch::next(&mut endpoint, &mut port, &mut journal, &mut timer, UNTIL);
        assert_eq!(poll_once(next), Poll::Ready(Ok(Some(expected))), "{port:?}");
    }
    assert!(timer.0.as_ms() < 30_000, "{port:?} took {:?}", timer.0);
}

#[test]
fn write_or_flush_that_never_completes_ends_in_a_timeout() {
    for port in [DeadPeer::BlocksWrite, DeadPeer::BlocksFlush] {
        check_timeout(Sealed::new, port);
        check_timeout(Device::new, port);
    }
}

/// The clock stands still, so no retransmission could repair a byte that was lost or repeated.
fn check_cancellation<E: Endpoint<'static>>(new: New<E>, node: Node) {
    let Board { mut endpoint, mut journal } = Board::start(new, &Flash::<512>::new());
    let mut port = Hesitant { node, polls: Cell::new(0) };
    endpoint.device().send(CHAT, "hello").expect("the record is empty");
    let mut events = Vec::new();
    for _ in 0..2000 {
        if let Poll::Ready(event) = poll_once(asynch::next(&mut endpoint, &mut port, &mut journal, &mut Stopped, UNTIL))
        {
            events.push(event);
        }
    }
    assert_eq!(events, [Event::Connect { attempt: 0 }, Event::Online, SENT].map(|event| Ok(Some(event))));
    assert_eq!(port.node.texts_of_device(), ["hello"]);
}

#[test]
fn future_can_be_dropped_at_any_await() {
    check_cancellation(Sealed::new, on_serial_link());
    check_cancellation(Device::new, Node::default());
}
