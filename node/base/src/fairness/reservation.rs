//! Memory budget for replies, which applies backpressure to slow readers. Memory is reserved before a reply is built
//! and held until the client has read it.
//!
//! Without reservations, a client that sends requests and never reads would fill the node's memory with replies.
//!
//! There are no fixed shares. A subnet may hold as much as is still free, and a connection as much as its subnet may
//! still take. One subnet is therefore capped at half of the memory. Shared-memory switches use the same rule
//! ("dynamic thresholds", Choudhury and Hahne 1998).
//!
//! A connection that holds no reply yet has a higher threshold: its subnet may hold [`FIRST_SHARE`] times the free
//! memory. Otherwise clients that never read would lock out everybody behind the same address. With these first
//! replies, one subnet can hold at most three quarters of the memory, and two subnets three sevenths each.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;

use super::fair_queue::{self, FairQueue};

/// Limits of a memory budget for replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum number of bytes that all connections together may reserve.
    pub bytes_max: usize,
    /// Limits on waiting requests, and on the replies of one connection that are being built or sent.
    pub queue: fair_queue::Bounds,
}

/// Bytes that a subnet may hold per free byte, for a connection that holds no reply yet. This caps the first replies of
/// many connections at three quarters of the memory.
const FIRST_SHARE: usize = 3;

/// Number of subnets at the head of the queue that are examined when memory is freed. After a failover, thousands of
/// subnets wait, and examining all of them for each reply would saturate the thread. If no request of these subnets
/// fits, the memory is nearly used up anyway.
const SEARCHED_MAX: usize = 32;

/// Error: the memory budget is used up, and too many requests are already waiting for memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("too many replies are pending")]
pub struct Busy;

/// A memory budget for replies, shared by keys (connections) that belong to groups (subnets). Clones of this value
/// share the same budget.
#[derive(Clone)]
pub struct Reservations<G: Copy + Ord, K: Copy + Ord>(Arc<Mutex<Ledger<G, K>>>);

struct Ledger<G: Copy + Ord, K: Copy + Ord> {
    held: Held<G, K>,
    waiting: FairQueue<G, K, Waiter<G, K>>,
}

struct Held<G, K> {
    bytes_max: usize,
    bytes: usize,
    by_group: BTreeMap<G, usize>,
    by_key: BTreeMap<(G, K), usize>,
}

struct Waiter<G: Copy + Ord, K: Copy + Ord> {
    bytes: usize,
    granted: oneshot::Sender<Reserved<G, K>>,
}

/// A granted reservation, and the channel that delivers it to the waiting request.
type Grant<G, K> = (oneshot::Sender<Reserved<G, K>>, Reserved<G, K>);

/// Reserved memory, and one of the connection's in-flight reply slots. Dropping this value frees both.
pub struct Reserved<G: Copy + Ord, K: Copy + Ord> {
    pool: Reservations<G, K>,
    group: G,
    key: K,
    bytes: usize,
}

impl<G: Copy + Ord, K: Copy + Ord> Held<G, K> {
    fn fits(&self, group: G, key: K, bytes: usize) -> bool {
        let free = self.bytes_max.saturating_sub(self.bytes);
        if bytes > free {
            return false;
        }
        let by_group = self.by_group.get(&group).copied().unwrap_or_default();
        let by_key = self.by_key.get(&(group, key)).copied().unwrap_or_default();
        let threshold = if by_key == 0 { FIRST_SHARE * free } else { free };
        bytes == 0 || by_group + by_key + bytes <= threshold
    }

    fn add(&mut self, group: G, key: K, bytes: usize) {
        self.bytes += bytes;
        *self.by_group.entry(group).or_default() += bytes;
        *self.by_key.entry((group, key)).or_default() += bytes;
    }

    fn remove(&mut self, group: G, key: K, bytes: usize) {
        self.bytes -= bytes;
        subtract(&mut self.by_group, group, bytes);
        subtract(&mut self.by_key, (group, key), bytes);
    }
}

/// Subtracts `bytes` from the count of `key`, and removes a count of zero.
fn subtract<K: Ord>(counts: &mut BTreeMap<K, usize>, key: K, bytes: usize) {
    let Some(held) = counts.get_mut(&key) else { return };
    *held -= bytes;
    if *held == 0 {
        counts.remove(&key);
    }
}

impl<G: Copy + Ord, K: Copy + Ord> Reservations<G, K> {
    /// Creates a memory budget in which nothing is reserved yet.
    pub fn new(bounds: Bounds) -> Self {
        let held = Held { bytes_max: bounds.bytes_max, bytes: 0, by_group: BTreeMap::new(), by_key: BTreeMap::new() };
        Reservations(Arc::new(Mutex::new(Ledger { held, waiting: FairQueue::new(bounds.queue) })))
    }

    /// Reserves `bytes` for one reply of the connection `key`. Waits until enough memory is free and the connection is
    /// below its limit of replies in flight.
    ///
    /// # Errors
    /// [`Busy`] when too many wait already, or when [`Reservations::forget`] was called for `key`.
    pub async fn reserve(&self, group: G, key: K, bytes: usize) -> Result<Reserved<G, K>, Busy> {
        let (granted, reserved) = oneshot::channel();
        // Dropping the sender of a displaced request makes its `reserve` return `Busy`.
        drop(self.lock().waiting.push(group, key, Waiter { bytes, granted }));
        // No memory was freed, so only the requests of this connection need to be examined.
        self.grant((group, key), 0);
        reserved.await.map_err(|_| Busy)
    }

    /// Drops the waiting requests of `key`, whose connection is gone.
    pub fn forget(&self, group: G, key: K) {
        self.lock().waiting.forget(group, key);
    }

    /// Number of bytes that are reserved.
    pub fn bytes(&self) -> usize {
        self.lock().held.bytes
    }

    /// Grants free memory to waiting requests: first to those of the next `groups` subnets in fair-queue order, and
    /// then to those of the connection `own`.
    fn grant(&self, own: (G, K), groups: usize) {
        while let Some((granted, reserved)) = self.next_grant(own, groups) {
            // If the request was cancelled, its reservation is dropped here, which frees the memory again.
            drop(granted.send(reserved));
        }
    }

    fn next_grant(&self, (group, key): (G, K), groups: usize) -> Option<Grant<G, K>> {
        let mut state = self.lock();
        let Ledger { held, waiting } = &mut *state;
        let fits = |group, key, waiter: &Waiter<G, K>| held.fits(group, key, waiter.bytes);
        let (group, key, Waiter { bytes, granted }) =
            waiting.begin_where(groups, fits).or_else(|| waiting.begin_of(group, key, fits))?;
        held.add(group, key, bytes);
        Some((granted, Reserved { pool: self.clone(), group, key, bytes }))
    }

    fn lock(&self) -> MutexGuard<'_, Ledger<G, K>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<G: Copy + Ord, K: Copy + Ord> fmt::Debug for Reservations<G, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reservations").field("bytes", &self.bytes()).finish_non_exhaustive()
    }
}

impl<G: Copy + Ord, K: Copy + Ord> Reserved<G, K> {
    /// Changes the reservation to the real size of the reply. A larger size is counted even if it exceeds the budget,
    /// because the reply already exists.
    pub fn resize(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.bytes, bytes);
        {
            let mut state = self.pool.lock();
            state.held.remove(self.group, self.key, before);
            state.held.add(self.group, self.key, bytes);
        }
        if bytes < before {
            self.pool.grant((self.group, self.key), SEARCHED_MAX);
        }
    }
}

impl<G: Copy + Ord, K: Copy + Ord> Drop for Reserved<G, K> {
    fn drop(&mut self) {
        {
            let mut state = self.pool.lock();
            state.held.remove(self.group, self.key, self.bytes);
            state.waiting.done(self.group, self.key);
        }
        self.pool.grant((self.group, self.key), SEARCHED_MAX);
    }
}

impl<G: Copy + Ord, K: Copy + Ord> fmt::Debug for Reserved<G, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reserved").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    const MAX: usize = 3000;

    fn memory(per_key: usize) -> Reservations<u8, u8> {
        let queue = fair_queue::Bounds { waiting_max: 100, waiting_per_key_max: 100, in_flight_per_key_max: per_key };
        Reservations::new(Bounds { bytes_max: MAX, queue })
    }

    /// Reserves without waiting. A request that would have to wait is dropped, and gives `None`.
    fn now(memory: &Reservations<u8, u8>, group: u8, key: u8, bytes: usize) -> Option<Reserved<u8, u8>> {
        let reserved = pin!(memory.reserve(group, key, bytes));
        match reserved.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(reserved) => Some(reserved.expect("the queue is not full")),
            Poll::Pending => {
                memory.forget(group, key);
                None
            }
        }
    }

    #[test]
    fn one_subnet_is_capped_at_three_quarters() {
        let memory = memory(1000);
        let flood: Vec<_> = (0..100u8).filter_map(|key| now(&memory, 1, key, 100)).collect();
        assert_eq!(flood.len(), 23, "three quarters of it");
        let second: Vec<_> = (0..100u8).filter_map(|key| now(&memory, 2, key, 100)).collect();
        assert_eq!(second.len(), 6, "three quarters of the rest");
        assert!(now(&memory, 3, 1, 100).is_some());
        drop((flood, second));
        assert_eq!(memory.bytes(), 0);
        assert!(now(&memory, 1, 1, MAX).is_some(), "all of it for one, while nobody else wants any");
    }

    #[test]
    fn flooding_connection_does_not_starve_its_subnet() {
        let memory = memory(1000);
        let flood: Vec<_> = (0..100).filter_map(|_| now(&memory, 1, 1, 100)).collect();
        assert_eq!(flood.len(), 10, "a third: as much as its network may still take");
        assert!(now(&memory, 1, 2, 500).is_some());
    }

    #[test]
    fn many_flooding_connections_do_not_starve_their_subnet() {
        let memory = memory(1000);
        let flood: Vec<_> = (0..200u8).filter_map(|key| now(&memory, 1, key % 10, 100)).collect();
        assert!(flood.len() > 10, "each has more than one");
        assert!(now(&memory, 1, 99, 500).is_some());
    }

    #[test]
    fn unread_replies_block_only_their_connection() {
        let memory = memory(2);
        let (first, _second) = (now(&memory, 1, 1, 1).unwrap(), now(&memory, 1, 1, 1).unwrap());
        let mut third = pin!(memory.reserve(1, 1, 1));
        let mut context = Context::from_waker(Waker::noop());
        assert!(third.as_mut().poll(&mut context).is_pending());
        assert!(now(&memory, 1, 2, 1).is_some());
        drop(first);
        assert_matches!(third.poll(&mut context), Poll::Ready(Ok(_)));
    }

    #[test]
    fn closed_connection_cancels_its_waiters() {
        let memory = memory(1);
        let held = now(&memory, 1, 1, 10).unwrap();
        let mut waiting = pin!(memory.reserve(1, 1, 10));
        let mut context = Context::from_waker(Waker::noop());
        assert!(waiting.as_mut().poll(&mut context).is_pending());
        memory.forget(1, 1);
        assert_matches!(waiting.poll(&mut context), Poll::Ready(Err(Busy)));
        drop(held);
        assert_eq!(memory.bytes(), 0);
    }

    #[test]
    fn resize_accounts_for_the_real_size() {
        let memory = memory(10);
        let mut reserved = now(&memory, 1, 1, 1000).unwrap();
        assert!(now(&memory, 1, 2, 2500).is_none());
        reserved.resize(10);
        assert!(now(&memory, 1, 2, 2500).is_some());
        reserved.resize(MAX);
        assert!(now(&memory, 2, 1, 1).is_none());
        drop(reserved);
        assert_eq!(memory.bytes(), 0);
    }
}
