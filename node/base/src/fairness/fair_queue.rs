//! A two-level fair queue: round-robin over subnets, and over the connections within a subnet.
//!
//! A connection with five hundred requests therefore delays only itself. A sparse connection, which had nothing queued
//! or in flight, goes before those with a backlog, as in fq_codel (RFC 8290). When the queue is full, it drops an item
//! from the subnet with the most waiting items, and there from the connection with the most.

use std::collections::{BTreeMap, VecDeque};

/// Capacity limits of a [`FairQueue`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum number of waiting items in the whole queue.
    pub waiting_max: usize,
    /// Maximum number of waiting items of one key.
    pub waiting_per_key_max: usize,
    /// Maximum number of items of one key that are in flight at once. Further items of that key wait, even if the queue
    /// is otherwise idle.
    pub in_flight_per_key_max: usize,
}

/// A fair queue of items, each of which belongs to a key within a group. A group is usually a
/// [`Network`](super::network::Network), and a key is usually a connection.
#[derive(Debug)]
pub struct FairQueue<G, K, T> {
    bounds: Bounds,
    waiting: usize,
    groups: BTreeMap<G, Group<K, T>>,
    /// The round-robin order of the groups that have an item ready to begin. Each group appears at most once.
    next: Order<G>,
}

#[derive(Debug)]
struct Group<K, T> {
    queues: BTreeMap<K, KeyQueue<T>>,
    /// The round-robin order of the keys that have an item ready to begin. Each key appears at most once.
    next: Order<K>,
}

#[derive(Debug)]
struct KeyQueue<T> {
    items: VecDeque<T>,
    in_flight: usize,
}

/// Maximum number of consecutive turns for sparse keys, which are keys that were idle before their current item. The
/// limit keeps them from starving the keys with a backlog.
const SPARSE_IN_A_ROW_MAX: u8 = 8;

/// Keys in round-robin order.
#[derive(Debug)]
struct Order<K> {
    /// Keys that had no item waiting or in flight when they were added. They are served first.
    sparse: VecDeque<K>,
    others: VecDeque<K>,
    sparse_in_a_row: u8,
}

/// Position of a key in an [`Order`].
#[derive(Debug, Clone, Copy)]
struct Position {
    is_sparse: bool,
    at: usize,
}

impl<K: Copy + PartialEq> Order<K> {
    fn new() -> Self {
        Order { sparse: VecDeque::new(), others: VecDeque::new(), sparse_in_a_row: 0 }
    }

    fn len(&self) -> usize {
        self.sparse.len() + self.others.len()
    }

    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn list_mut(&mut self, is_sparse: bool) -> &mut VecDeque<K> {
        if is_sparse { &mut self.sparse } else { &mut self.others }
    }

    fn push(&mut self, key: K, is_sparse: bool) {
        self.list_mut(is_sparse).push_back(key);
    }

    /// Finds the next key in serving order for which `choose` returns a value. Only the first `count` sparse keys and
    /// the first `count` other keys are examined.
    fn find<T>(&self, count: usize, choose: impl Fn(K) -> Option<T>) -> Option<(Position, T)> {
        let among = |is_sparse: bool| {
            let keys = if is_sparse { &self.sparse } else { &self.others };
            keys.iter().take(count).enumerate().find_map(|(at, key)| Some((Position { is_sparse, at }, choose(*key)?)))
        };
        let sparse_first = self.sparse_in_a_row < SPARSE_IN_A_ROW_MAX;
        among(sparse_first).or_else(|| among(!sparse_first))
    }

    /// Finds the position of `key`. The search runs from the back, because the key has usually just been pushed.
    fn position(&self, key: K) -> Option<Position> {
        for from_end in 1..=self.len() {
            for (is_sparse, keys) in [(true, &self.sparse), (false, &self.others)] {
                if let Some(at) = keys.len().checked_sub(from_end)
                    && keys[at] == key
                {
                    return Some(Position { is_sparse, at });
                }
            }
        }
        None
    }

    fn take(&mut self, Position { is_sparse, at }: Position) -> Option<K> {
        self.sparse_in_a_row = if is_sparse { self.sparse_in_a_row.saturating_add(1) } else { 0 };
        self.list_mut(is_sparse).remove(at)
    }

    fn remove(&mut self, key: K) {
        self.sparse.retain(|known| *known != key);
        self.others.retain(|known| *known != key);
    }
}

impl<K, T> Group<K, T> {
    fn waiting(&self) -> usize {
        self.queues.values().map(|queue| queue.items.len()).sum()
    }
}

impl<G: Copy + Ord, K: Copy + Ord, T> FairQueue<G, K, T> {
    /// Creates an empty queue.
    pub fn new(bounds: Bounds) -> Self {
        FairQueue { bounds, waiting: 0, groups: BTreeMap::new(), next: Order::new() }
    }

    /// Returns the number of waiting items, not counting items in flight.
    pub fn len(&self) -> usize {
        self.waiting
    }

    /// Whether the queue has no waiting items. Items may still be in flight.
    pub fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Appends an item to the queue of `key`. If a limit is reached, returns the item that was dropped: either the new
    /// item, or the newest item of a key that uses more of the queue.
    pub fn push(&mut self, group: G, key: K, item: T) -> Option<T> {
        let held =
            self.groups.get(&group).and_then(|group| group.queues.get(&key)).map_or(0, |queue| queue.items.len());
        if held >= self.bounds.waiting_per_key_max {
            return Some(item);
        }
        let mut evicted = None;
        if self.waiting >= self.bounds.waiting_max {
            evicted = self.evict(group, held);
            if evicted.is_none() {
                return Some(item);
            }
        }

        let group_is_sparse = !self.groups.contains_key(&group);
        let in_group =
            self.groups.entry(group).or_insert_with(|| Group { queues: BTreeMap::new(), next: Order::new() });
        let queue = in_group.queues.entry(key).or_insert_with(|| KeyQueue { items: VecDeque::new(), in_flight: 0 });
        queue.items.push_back(item);
        self.waiting += 1;

        if queue.items.len() == 1 && queue.in_flight < self.bounds.in_flight_per_key_max {
            in_group.next.push(key, queue.in_flight == 0);
            if in_group.next.len() == 1 {
                self.next.push(group, group_is_sparse);
            }
        }
        evicted
    }

    /// Makes room for a new item of a key in `group` that has `held` waiting items, and returns the evicted item.
    ///
    /// If the fullest group has at least two more items than `group`, its longest queue loses its newest item.
    /// Otherwise the longest queue in `group` does, provided that it has at least two more items than `held`.
    fn evict(&mut self, group: G, held: usize) -> Option<T> {
        let own_waiting = self.groups.get(&group).map_or(0, Group::waiting);
        let waiting_by_group = self.groups.iter().map(|(&id, group)| (id, group.waiting()));
        let (fullest_group, most_waiting) = waiting_by_group.max_by_key(|&(_, waiting)| waiting)?;
        let victim_group = if most_waiting >= own_waiting + 2 { fullest_group } else { group };

        let queues = &self.groups.get(&victim_group)?.queues;
        let (&victim_key, longest) = queues.iter().max_by_key(|(_, queue)| queue.items.len())?;
        let length = longest.items.len();
        if victim_group == group && length < held + 2 {
            return None;
        }
        self.remove(victim_group, victim_key, length.checked_sub(1)?)
    }

    /// Removes and returns any one waiting item for which `fits` returns true.
    pub fn take_if(&mut self, fits: impl Fn(&T) -> bool) -> Option<T> {
        for (&group, in_group) in &self.groups {
            for (&key, queue) in &in_group.queues {
                if let Some(at) = queue.items.iter().position(&fits) {
                    return self.remove(group, key, at);
                }
            }
        }
        None
    }

    /// Removes and returns the oldest waiting item of `key` for which `fits` returns true.
    pub fn take_of(&mut self, group: G, key: K, fits: impl Fn(&T) -> bool) -> Option<T> {
        let at = self.groups.get(&group)?.queues.get(&key)?.items.iter().position(fits)?;
        self.remove(group, key, at)
    }

    fn remove(&mut self, group: G, key: K, at: usize) -> Option<T> {
        let queue = self.groups.get_mut(&group)?.queues.get_mut(&key)?;
        let item = queue.items.remove(at)?;
        self.waiting -= 1;
        if queue.items.is_empty() {
            self.unlist(group, key);
        }
        Some(item)
    }

    /// Takes the next item in fair order, and counts it as in flight. The caller must call [`FairQueue::done`] when it
    /// has finished the item.
    pub fn begin(&mut self) -> Option<(G, K, T)> {
        self.begin_where(1, |_, _, _| true)
    }

    /// Like [`FairQueue::begin`], but takes only an item for which `may` returns true. `groups` limits how many sparse
    /// groups and how many other groups are examined. Skipped items keep their positions.
    pub fn begin_where(&mut self, groups: usize, may: impl Fn(G, K, &T) -> bool) -> Option<(G, K, T)> {
        let (position, (group, in_group_position)) = self.next.find(groups, |group| {
            let in_group = self.groups.get(&group)?;
            let (position, ()) = in_group.next.find(usize::MAX, |key| {
                let item = in_group.queues.get(&key)?.items.front()?;
                may(group, key, item).then_some(())
            })?;
            Some((group, position))
        })?;
        self.begin_at(group, position, in_group_position)
    }

    /// Like [`FairQueue::begin`], but takes the next item of `key` out of turn, if `may` returns true for that item.
    pub fn begin_of(&mut self, group: G, key: K, may: impl Fn(G, K, &T) -> bool) -> Option<(G, K, T)> {
        let queue = self.groups.get(&group)?.queues.get(&key)?;
        if queue.in_flight >= self.bounds.in_flight_per_key_max || !may(group, key, queue.items.front()?) {
            return None;
        }
        self.begin_at(group, self.next.position(group)?, self.groups.get(&group)?.next.position(key)?)
    }

    fn begin_at(&mut self, group: G, position: Position, in_group_position: Position) -> Option<(G, K, T)> {
        self.next.take(position);
        let in_group = self.groups.get_mut(&group)?;
        let key = in_group.next.take(in_group_position)?;
        let queue = in_group.queues.get_mut(&key)?;
        let item = queue.items.pop_front()?;
        queue.in_flight += 1;
        self.waiting -= 1;
        if !queue.items.is_empty() && queue.in_flight < self.bounds.in_flight_per_key_max {
            in_group.next.push(key, false);
        }
        if !in_group.next.is_empty() {
            self.next.push(group, false);
        }
        Some((group, key, item))
    }

    /// Records that an in-flight item of `key` has finished, which may let the key's next item begin.
    pub fn done(&mut self, group: G, key: K) {
        let Some(in_group) = self.groups.get_mut(&group) else { return };
        let Some(queue) = in_group.queues.get_mut(&key) else { return };
        let was_full = queue.in_flight >= self.bounds.in_flight_per_key_max;
        queue.in_flight = queue.in_flight.saturating_sub(1);
        if was_full && !queue.items.is_empty() {
            in_group.next.push(key, false);
            if in_group.next.len() == 1 {
                self.next.push(group, false);
            }
        }
        self.tidy(group, key);
    }

    /// Drops the waiting items of `key`, and returns their number. Items in flight still end with [`FairQueue::done`].
    pub fn forget(&mut self, group: G, key: K) -> usize {
        let Some(in_group) = self.groups.get_mut(&group) else { return 0 };
        let Some(queue) = in_group.queues.get_mut(&key) else { return 0 };
        let dropped = std::mem::take(&mut queue.items).len();
        self.waiting -= dropped;
        self.unlist(group, key);
        dropped
    }

    /// Removes a key without waiting items from the round-robin order.
    fn unlist(&mut self, group: G, key: K) {
        let Some(in_group) = self.groups.get_mut(&group) else { return };
        in_group.next.remove(key);
        if in_group.next.is_empty() {
            self.next.remove(group);
        }
        self.tidy(group, key);
    }

    /// Frees the memory of a key with no items, and of a group with no keys.
    fn tidy(&mut self, group: G, key: K) {
        let Some(in_group) = self.groups.get_mut(&group) else { return };
        if in_group.queues.get(&key).is_some_and(|queue| queue.items.is_empty() && queue.in_flight == 0) {
            in_group.queues.remove(&key);
        }
        if in_group.queues.is_empty() {
            self.groups.remove(&group);
        }
    }
}

#[cfg(test)]
mod tests;
