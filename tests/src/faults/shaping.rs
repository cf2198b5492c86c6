//! Userspace traffic shaping: adds latency, a bandwidth limit with a tail-drop queue, and packet loss to datagrams.
//!
//! Every sender has its own link into the switch, with one rate and one queue for everything it sends. Latency is added
//! after the queue. [`crate::faults::proxy::Network`] sends its datagrams through this switch. Without a [`Shape`] they are
//! forwarded at once, on the caller's thread.

use std::collections::{BTreeMap, HashMap};
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::now;

/// Bytes that the headers of IPv4 and UDP add to a datagram.
const HEADER_BYTES: usize = 28;

/// Latency, bandwidth and loss of every link.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Shape {
    /// One-way delay: half a round trip.
    pub delay: Duration,
    /// Bytes per second that pass; unlimited if absent.
    pub bytes_per_s: Option<u64>,
    /// Queue capacity in bytes. A datagram is dropped when the queue is full.
    pub queue_bytes: usize,
    /// Fraction of the datagrams that is lost, between 0 and 1.
    pub loss: f64,
}

impl Shape {
    /// Links with this round-trip time, unlimited bandwidth and no loss.
    pub fn round_trip(time: Duration) -> Self {
        Self { delay: time / 2, ..Self::default() }
    }

    /// Adds a limit of so many megabits per second. The queue is that of an ordinary router: a quarter of a second, and
    /// at least 64 KiB.
    pub fn with_rate(self, megabits: u64) -> Self {
        let bytes_per_s = megabits * 1_000_000 / 8;
        let queue_bytes = usize::try_from(bytes_per_s / 4).unwrap_or(usize::MAX).max(64 << 10);
        Self { bytes_per_s: Some(bytes_per_s), queue_bytes, ..self }
    }
}

/// The switch. A thread of its own delivers the datagrams that had to wait.
#[derive(Debug, Default)]
pub struct Switch {
    state: Mutex<SwitchState>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct SwitchState {
    shape: Shape,
    /// Instant at which each sender's link is idle again.
    free_at: HashMap<SocketAddr, Instant>,
    /// Datagrams by the instant at which they are due, and by their number.
    waiting: BTreeMap<(Instant, u64), QueuedDatagram>,
    /// Datagrams carried so far. The number keeps those due at the same instant in order, and decides which are lost.
    carried: u64,
    ended: bool,
}

#[derive(Debug)]
struct QueuedDatagram {
    socket: Arc<UdpSocket>,
    /// Destination; absent if the socket is connected.
    to: Option<SocketAddr>,
    datagram: Vec<u8>,
}

impl Switch {
    /// Starts a switch without any shaping.
    pub fn start() -> Arc<Self> {
        let switch = Arc::new(Self::default());
        let delivering = switch.clone();
        thread::spawn(move || delivering.deliver());
        switch
    }

    fn state(&self) -> MutexGuard<'_, SwitchState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies a new shape to all links. Datagrams that are already queued keep their delay.
    pub fn set(&self, shape: Shape) {
        let mut state = self.state();
        state.shape = shape;
        state.free_at.clear();
    }

    /// Stops the delivery of all datagrams that wait.
    pub fn end(&self) {
        self.state().ended = true;
        self.changed.notify_all();
    }

    /// Carries a datagram from a sender to the peer of `socket`, or to `to` if `socket` is not connected.
    pub fn carry(&self, from: SocketAddr, socket: &Arc<UdpSocket>, to: Option<SocketAddr>, datagram: &[u8]) {
        let mut state = self.state();
        if state.shape == Shape::default() && state.waiting.is_empty() {
            drop(state);
            return send(socket, to, datagram);
        }
        state.carried += 1;
        let (shape, number, present) = (state.shape, state.carried, now());
        if is_lost(number, shape.loss) {
            return;
        }
        let free = state.free_at.get(&from).copied().unwrap_or(present).max(present);
        let mut due = free;
        if let Some(rate) = shape.bytes_per_s {
            let (queued, takes) = (
                (free - present).as_secs_f64() * rate as f64,
                Duration::from_secs_f64((datagram.len() + HEADER_BYTES) as f64 / rate as f64),
            );
            if queued > shape.queue_bytes as f64 {
                return;
            }
            due += takes;
            state.free_at.insert(from, due);
        }
        let key = (due + shape.delay, number);
        let first = state.waiting.keys().next().is_none_or(|first| key < *first);
        state.waiting.insert(key, QueuedDatagram { socket: socket.clone(), to, datagram: datagram.to_vec() });
        drop(state);
        if first {
            self.changed.notify_all();
        }
    }

    fn deliver(&self) {
        let mut state = self.state();
        while !state.ended {
            let present = now();
            match state.waiting.keys().next().map(|(due, _)| due.saturating_duration_since(present)) {
                None => state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner),
                Some(Duration::ZERO) => {
                    if let Some((_, entry)) = state.waiting.pop_first() {
                        drop(state);
                        send(&entry.socket, entry.to, &entry.datagram);
                        state = self.state();
                    }
                }
                Some(delay) => {
                    (state, _) = self.changed.wait_timeout(state, delay).unwrap_or_else(PoisonError::into_inner);
                }
            }
        }
    }
}

/// Sends a datagram and ignores errors. UDP reports those of earlier datagrams (a port without a process), which count
/// as lost.
fn send(socket: &UdpSocket, to: Option<SocketAddr>, datagram: &[u8]) {
    let _ = match to {
        Some(to) => socket.send_to(datagram, to),
        None => socket.send(datagram),
    };
}

/// Decides by the datagram's number, so that the losses are spread evenly and are the same in every run.
fn is_lost(number: u64, part: f64) -> bool {
    fastrand::Rng::with_seed(number).f64() < part
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> (Arc<UdpSocket>, UdpSocket, SocketAddr) {
        let (from, to) = (UdpSocket::bind("127.0.0.1:0").unwrap(), UdpSocket::bind("127.0.0.1:0").unwrap());
        to.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
        from.connect(to.local_addr().unwrap()).unwrap();
        let address = from.local_addr().unwrap();
        (Arc::new(from), to, address)
    }

    fn arrivals(to: &UdpSocket) -> Vec<(u8, Instant)> {
        let mut datagram = [0; 2048];
        std::iter::from_fn(|| to.recv(&mut datagram).ok().map(|_| (datagram[0], now()))).collect()
    }

    #[test]
    fn delays_datagrams_in_order() {
        let (from, to, address) = pair();
        let switch = Switch::start();
        switch.set(Shape::round_trip(Duration::from_millis(120)));
        let begin = now();
        (0..20).for_each(|number| switch.carry(address, &from, None, &[number; 100]));
        let arrived = arrivals(&to);
        assert!(arrived.iter().map(|(number, _)| *number).eq(0..20), "{arrived:?}");
        assert!(arrived.iter().all(|(_, at)| *at - begin >= Duration::from_millis(60)), "{arrived:?}");
        switch.end();
    }

    #[test]
    fn rate_limited_link_drops_datagrams_when_its_queue_is_full() {
        let (from, to, address) = pair();
        let switch = Switch::start();
        switch.set(Shape { bytes_per_s: Some(100_000), queue_bytes: 10_000, ..Shape::default() });
        let begin = now();
        (0..40).for_each(|number| switch.carry(address, &from, None, &[number; 972]));
        let arrived = arrivals(&to);
        // Ten datagrams fit into the queue and one is on its way; each takes 10 ms.
        assert!((10..=13).contains(&arrived.len()), "{arrived:?}");
        let took = arrived.last().unwrap().1 - begin;
        assert!(took >= Duration::from_millis(95), "{took:?}");
        switch.end();
    }

    #[test]
    fn drops_the_configured_fraction() {
        let lost = (0..10_000).filter(|number| is_lost(*number, 0.05)).count();
        assert!((400..600).contains(&lost), "{lost}");
        assert!(!(0..1000).any(|number| is_lost(number, 0.0)));
    }
}
