//! Fair queue of pending handshakes: those of TLS, and those of boards.
//!
//! Answering a ClientHello costs a key exchange and a signature, while a client can replay one for free. So
//! subnets are served round-robin, and each has a rate limit. One above its rate is delayed and not refused, because it
//! may be a whole school behind one NAT address. The connection limit bounds the queue.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::time::{Duration, Instant};

use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, TokenBuckets};

/// TLS handshakes of one network. The burst covers a large site that fails over at once. The steady rate takes about a
/// fifth of the poll thread. A lower one would make it easier for a flood to crowd out others at the same address.
const HANDSHAKE_RATE: Rate = Rate::per_second(1000, 1000);

/// Number of a connection's arrival in the queue. It is short because every connection has space for one. When it wraps,
/// a few connections are served out of order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ticket(u32);

/// Waiting connections, by network and in the order of their arrival.
#[derive(Debug)]
pub(super) struct HandshakeQueue {
    /// Slots of the connections. No inner map is empty.
    waiting: BTreeMap<Network, BTreeMap<Ticket, u32>>,
    arrivals: u32,
    /// Network that was served last.
    last: Option<Network>,
    rates: TokenBuckets<Network>,
}

impl HandshakeQueue {
    pub(super) fn new() -> Self {
        HandshakeQueue { waiting: BTreeMap::new(), arrivals: 0, last: None, rates: TokenBuckets::new(HANDSHAKE_RATE) }
    }

    pub(super) fn push(&mut self, network: Network, slot: u32) -> Ticket {
        self.arrivals = self.arrivals.wrapping_add(1);
        self.waiting.entry(network).or_default().insert(Ticket(self.arrivals), slot);
        Ticket(self.arrivals)
    }

    /// Removes a connection, if it still waits. It does not count towards the rate.
    pub(super) fn remove(&mut self, network: Network, ticket: Ticket) {
        if let Some(entries) = self.waiting.get_mut(&network)
            && entries.remove(&ticket).is_some()
            && entries.is_empty()
        {
            self.waiting.remove(&network);
        }
    }

    /// Takes the slot of the next connection whose handshake may begin now.
    pub(super) fn pop(&mut self, now: Instant) -> Option<u32> {
        let after_last = self.waiting.range((self.last.map_or(Unbounded, Excluded), Unbounded));
        let mut round = after_last.chain(&self.waiting);
        let (&network, entries) = round.find(|(network, _)| self.rates.take(**network, 1, now).is_ok())?;
        let (&ticket, &slot) = entries.first_key_value()?;
        self.remove(network, ticket);
        self.last = Some(network);
        Some(slot)
    }

    /// Time until [`HandshakeQueue::pop`] has a connection; `None` if none waits.
    pub(super) fn delay(&self, now: Instant) -> Option<Duration> {
        let mut shortest = None;
        for network in self.waiting.keys() {
            match self.rates.check(network, now) {
                Ok(()) => return Some(Duration::ZERO),
                Err(delay) => shortest = Some(delay.min(shortest.unwrap_or(delay))),
            }
        }
        shortest
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

    const SCHOOL: Network = Network::V4([192, 0, 2, 1]);
    const FLOOD: Network = Network::V4([192, 0, 2, 2]);

    fn drain(queue: &mut HandshakeQueue, now: Instant) -> Vec<u32> {
        std::iter::from_fn(|| queue.pop(now)).collect()
    }

    #[test]
    fn many_clients_at_one_nat_address_connect_and_fail_over_without_delay() {
        let (mut queue, now) = (HandshakeQueue::new(), Clock::system().monotonic());
        for _ in 0..3 {
            (0..300).for_each(|slot| _ = queue.push(SCHOOL, slot));
            assert_eq!(drain(&mut queue, now), Vec::from_iter(0..300));
        }
        assert_eq!(queue.delay(now), None);
    }

    #[test]
    fn a_flood_is_delayed_and_other_networks_are_not() {
        let (mut queue, now) = (HandshakeQueue::new(), Clock::system().monotonic());
        (0..5000).for_each(|slot| _ = queue.push(FLOOD, slot));
        queue.push(SCHOOL, 9000);
        queue.push(SCHOOL, 9001);
        let served = drain(&mut queue, now);
        assert_eq!((&served[..4], served.len()), (&[9000, 0, 9001, 1][..], 2 + HANDSHAKE_RATE.burst as usize));
        assert_eq!(queue.delay(now), Some(HANDSHAKE_RATE.every));

        queue.push(SCHOOL, 9002);
        assert_eq!((queue.delay(now), drain(&mut queue, now)), (Some(Duration::ZERO), vec![9002]));
        assert_eq!(drain(&mut queue, now + HANDSHAKE_RATE.every), [HANDSHAKE_RATE.burst]);
    }

    #[test]
    fn removed_connections_do_not_use_up_the_rate() {
        let (mut queue, now) = (HandshakeQueue::new(), Clock::system().monotonic());
        for slot in 0..5000 {
            let ticket = queue.push(SCHOOL, slot);
            queue.remove(SCHOOL, ticket);
        }
        assert_eq!(queue.delay(now), None);
        queue.push(SCHOOL, 1);
        assert_eq!(queue.pop(now), Some(1));
    }
}
