//! A two-level fair queue: round-robin over subnets, and over the connections within a subnet.
//!
//! A connection with five hundred requests therefore delays only itself. A sparse connection, which had nothing queued
//! or in flight, goes before those with a backlog, as in fq_codel (RFC 8290). When the queue is full, it drops an item
//! from the subnet with the most waiting items, and there from the connection with the most.

use std::collections::{BTreeMap, VecDeque};

/// Bounds of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Items of all keys that may wait.
    pub waiting_max: usize,
    /// Items of one key that may wait.
    pub waiting_per_key_max: usize,
    /// Items of one key that may be in flight at once. Its others wait, even if nothing else is in flight.
    pub in_flight_per_key_max: usize,
}

/// Items by group and key. A group is usually a [`Network`](super::network::Network), and a key a connection.
#[derive(Debug)]
pub struct FairQueue<G, K, T> {
    bounds: Bounds,
    waiting: usize,
    groups: BTreeMap<G, Group<K, T>>,
    /// Groups with an item that may begin, each once.
    next: Order<G>,
}

#[derive(Debug)]
struct Group<K, T> {
    queues: BTreeMap<K, KeyQueue<T>>,
    /// Keys with an item that may begin, each once.
    next: Order<K>,
}

#[derive(Debug)]
struct KeyQueue<T> {
    items: VecDeque<T>,
    in_flight: usize,
}

/// Times in a row that sparse keys may go first. The limit keeps them from starving the others.
const SPARSE_IN_A_ROW_MAX: u8 = 8;

/// Keys in round-robin order.
#[derive(Debug)]
struct Order<K> {
    /// Keys that had nothing waiting or in flight before.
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

    fn push(&mut self, key: K, is_sparse: bool) {
        if is_sparse { &mut self.sparse } else { &mut self.others }.push_back(key);
    }

    /// Finds the next key for which `choose` returns a value, among the first `count` of each kind.
    fn find<T>(&self, count: usize, choose: impl Fn(K) -> Option<T>) -> Option<(Position, T)> {
        let among = |is_sparse: bool| {
            let keys = if is_sparse { &self.sparse } else { &self.others };
            keys.iter().take(count).enumerate().find_map(|(at, key)| Some((Position { is_sparse, at }, choose(*key)?)))
        };
        let sparse_first = self.sparse_in_a_row < SPARSE_IN_A_ROW_MAX;
        among(sparse_first).or_else(|| among(!sparse_first))
    }

    /// Finds a key, which has usually just been pushed.
    fn position(&self, key: K) -> Option<Position> {
        let lists = [(true, &self.sparse), (false, &self.others)];
        (1..=self.len()).flat_map(|back| lists.map(|list| (back, list))).find_map(|(back, (is_sparse, keys))| {
            keys.len().checked_sub(back).filter(|&at| keys[at] == key).map(|at| Position { is_sparse, at })
        })
    }

    fn take(&mut self, Position { is_sparse, at }: Position) -> Option<K> {
        self.sparse_in_a_row = if is_sparse { self.sparse_in_a_row.saturating_add(1) } else { 0 };
        if is_sparse { &mut self.sparse } else { &mut self.others }.remove(at)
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

    /// Number of items that wait.
    pub fn len(&self) -> usize {
        self.waiting
    }

    /// Whether no item waits.
    pub fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Adds an item after those of its key. If the queue is full, returns the dropped item: this one, or the newest of
    /// a key with more items.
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

    /// Evicts an item for a key of `group` that has `held` items. The group with the most items loses one if it has at
    /// least two more than this one. Otherwise a key of this group with at least two more loses one.
    fn evict(&mut self, group: G, held: usize) -> Option<T> {
        let own = self.groups.get(&group).map_or(0, Group::waiting);
        let (&fullest, most) =
            self.groups.iter().map(|(group, it)| (group, it.waiting())).max_by_key(|&(_, most)| most)?;
        let (from, least) = if most > own + 1 { (fullest, 1) } else { (group, held + 2) };
        let queues = self.groups.get(&from)?.queues.iter();
        let (&key, longest) = queues.max_by_key(|(_, queue)| queue.items.len())?;
        if longest.items.len() < least { None } else { self.remove(from, key, longest.items.len() - 1) }
    }

    /// Removes and returns one waiting item that `fits`, if there is any.
    pub fn take_if(&mut self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut queues =
            self.groups.iter().flat_map(|(group, it)| it.queues.iter().map(move |(key, queue)| (group, key, queue)));
        let (&group, &key, at) =
            queues.find_map(|(group, key, queue)| Some((group, key, queue.items.iter().position(&fits)?)))?;
        self.remove(group, key, at)
    }

    /// Removes and returns the first waiting item of `key` that `fits`, if there is any.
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

    /// Begins the next item. The caller must call [`FairQueue::done`] when it has ended.
    pub fn begin(&mut self) -> Option<(G, K, T)> {
        self.begin_where(1, |_, _, _| true)
    }

    /// Begins the next item that `may` begin now, looking at that many `groups`. Skipped items keep their positions.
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

    /// Begins the next item of a key out of turn, if it `may` begin now.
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

    /// Notes that an item of `key` has ended.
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
