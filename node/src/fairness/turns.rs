//! A queue in which networks take turns, and within a network its connections.
//!
//! So a connection with five hundred requests holds up only itself. One that asks for the first time in a while goes
//! before those that always have more to ask, as in fq_codel (RFC 8290). When the queue is full, the network with the most
//! waiting items loses one, and within it the connection with the most.

use std::collections::{BTreeMap, VecDeque};

/// Bounds of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Items of all keys that may wait.
    pub waiting_max: usize,
    /// Items of one key that may wait.
    pub waiting_per_key_max: usize,
    /// Items of one key that may be under way at once. Its others wait, even if nothing else is under way.
    pub under_way_per_key_max: usize,
}

/// Items by group and key. A group is usually a [`Network`](super::network::Network), and a key a connection.
#[derive(Debug)]
pub struct Turns<G, K, T> {
    bounds: Bounds,
    waiting: usize,
    groups: BTreeMap<G, Group<K, T>>,
    /// Groups with an item that may begin, each once.
    next: Order<G>,
}

#[derive(Debug)]
struct Group<K, T> {
    lines: BTreeMap<K, TurnLine<T>>,
    /// Keys with an item that may begin, each once.
    next: Order<K>,
}

#[derive(Debug)]
struct TurnLine<T> {
    items: VecDeque<T>,
    under_way: usize,
}

/// Times in a row that a rested key may go before the others, so that these go on whatever comes.
const RESTED_IN_A_ROW_MAX: u8 = 8;

/// Keys in the order of their turns.
#[derive(Debug)]
struct Order<K> {
    /// Keys that had nothing waiting or under way before.
    rested: VecDeque<K>,
    others: VecDeque<K>,
    rested_in_a_row: u8,
}

/// Place of a key in an [`Order`].
#[derive(Debug, Clone, Copy)]
struct Place {
    is_rested: bool,
    at: usize,
}

impl<K: Copy + PartialEq> Order<K> {
    fn new() -> Self {
        Order { rested: VecDeque::new(), others: VecDeque::new(), rested_in_a_row: 0 }
    }

    fn len(&self) -> usize {
        self.rested.len() + self.others.len()
    }

    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn push(&mut self, key: K, is_rested: bool) {
        if is_rested { &mut self.rested } else { &mut self.others }.push_back(key);
    }

    /// Finds the next key for which `choose` returns a value.
    fn find<T>(&self, choose: impl Fn(K) -> Option<T>) -> Option<(Place, T)> {
        let among = |is_rested: bool| {
            let keys = if is_rested { &self.rested } else { &self.others };
            keys.iter().enumerate().find_map(|(at, key)| Some((Place { is_rested, at }, choose(*key)?)))
        };
        let rested_first = self.rested_in_a_row < RESTED_IN_A_ROW_MAX;
        among(rested_first).or_else(|| among(!rested_first))
    }

    fn take(&mut self, Place { is_rested, at }: Place) -> Option<K> {
        self.rested_in_a_row = if is_rested { self.rested_in_a_row.saturating_add(1) } else { 0 };
        if is_rested { &mut self.rested } else { &mut self.others }.remove(at)
    }

    fn remove(&mut self, key: K) {
        self.rested.retain(|known| *known != key);
        self.others.retain(|known| *known != key);
    }
}

impl<K, T> Group<K, T> {
    fn waiting(&self) -> usize {
        self.lines.values().map(|line| line.items.len()).sum()
    }
}

impl<G: Copy + Ord, K: Copy + Ord, T> Turns<G, K, T> {
    /// Creates an empty queue.
    pub fn new(bounds: Bounds) -> Self {
        Turns { bounds, waiting: 0, groups: BTreeMap::new(), next: Order::new() }
    }

    /// Number of items that wait.
    pub fn len(&self) -> usize {
        self.waiting
    }

    /// Whether no item waits.
    pub fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Adds an item after those of its key. Returns the item without a place: this one, or the newest of a key with
    /// more items.
    pub fn push(&mut self, group: G, key: K, item: T) -> Option<T> {
        let held = self.groups.get(&group).and_then(|group| group.lines.get(&key)).map_or(0, |line| line.items.len());
        if held >= self.bounds.waiting_per_key_max {
            return Some(item);
        }
        let mut displaced = None;
        if self.waiting >= self.bounds.waiting_max {
            displaced = self.displace(group, held);
            if displaced.is_none() {
                return Some(item);
            }
        }
        let group_is_rested = !self.groups.contains_key(&group);
        let in_group = self.groups.entry(group).or_insert_with(|| Group { lines: BTreeMap::new(), next: Order::new() });
        let line = in_group.lines.entry(key).or_insert_with(|| TurnLine { items: VecDeque::new(), under_way: 0 });
        line.items.push_back(item);
        self.waiting += 1;
        if line.items.len() == 1 && line.under_way < self.bounds.under_way_per_key_max {
            in_group.next.push(key, line.under_way == 0);
            if in_group.next.len() == 1 {
                self.next.push(group, group_is_rested);
            }
        }
        displaced
    }

    /// Makes room for a key of `group` that has `held` items. The group with the most items loses one if it has at
    /// least two more than this one. Otherwise a key of this group with at least two more loses one.
    fn displace(&mut self, group: G, held: usize) -> Option<T> {
        let own = self.groups.get(&group).map_or(0, Group::waiting);
        let (&fullest, most) =
            self.groups.iter().map(|(group, it)| (group, it.waiting())).max_by_key(|&(_, most)| most)?;
        let (from, least) = if most > own + 1 { (fullest, 1) } else { (group, held + 2) };
        let lines = self.groups.get(&from)?.lines.iter();
        let (&key, longest) = lines.max_by_key(|(_, line)| line.items.len())?;
        if longest.items.len() < least { None } else { self.remove(from, key, longest.items.len() - 1) }
    }

    /// Removes and returns one waiting item that `fits`, if there is any.
    pub fn take_if(&mut self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut lines =
            self.groups.iter().flat_map(|(group, it)| it.lines.iter().map(move |(key, line)| (group, key, line)));
        let (&group, &key, at) =
            lines.find_map(|(group, key, line)| Some((group, key, line.items.iter().position(&fits)?)))?;
        self.remove(group, key, at)
    }

    /// Removes and returns the first waiting item of `key` that `fits`, if there is any.
    pub fn take_of(&mut self, group: G, key: K, fits: impl Fn(&T) -> bool) -> Option<T> {
        let at = self.groups.get(&group)?.lines.get(&key)?.items.iter().position(fits)?;
        self.remove(group, key, at)
    }

    fn remove(&mut self, group: G, key: K, at: usize) -> Option<T> {
        let line = self.groups.get_mut(&group)?.lines.get_mut(&key)?;
        let item = line.items.remove(at)?;
        self.waiting -= 1;
        if line.items.is_empty() {
            self.unlist(group, key);
        }
        Some(item)
    }

    /// Begins the next item. The caller must call [`Turns::done`] when it has ended.
    pub fn begin(&mut self) -> Option<(G, K, T)> {
        self.begin_where(|_, _, _| true)
    }

    /// Begins the next item that `may` begin now. Items passed over keep their places.
    pub fn begin_where(&mut self, may: impl Fn(G, K, &T) -> bool) -> Option<(G, K, T)> {
        let (place, (group, in_group_place)) = self.next.find(|group| {
            let in_group = self.groups.get(&group)?;
            let (place, ()) = in_group.next.find(|key| {
                let item = in_group.lines.get(&key)?.items.front()?;
                may(group, key, item).then_some(())
            })?;
            Some((group, place))
        })?;
        self.next.take(place);
        let in_group = self.groups.get_mut(&group)?;
        let key = in_group.next.take(in_group_place)?;
        let line = in_group.lines.get_mut(&key)?;
        let item = line.items.pop_front()?;
        line.under_way += 1;
        self.waiting -= 1;
        if !line.items.is_empty() && line.under_way < self.bounds.under_way_per_key_max {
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
        let Some(line) = in_group.lines.get_mut(&key) else { return };
        let was_full = line.under_way >= self.bounds.under_way_per_key_max;
        line.under_way = line.under_way.saturating_sub(1);
        if was_full && !line.items.is_empty() {
            in_group.next.push(key, false);
            if in_group.next.len() == 1 {
                self.next.push(group, false);
            }
        }
        self.tidy(group, key);
    }

    /// Drops the waiting items of `key`, and returns their number. Items under way still end with [`Turns::done`].
    pub fn forget(&mut self, group: G, key: K) -> usize {
        let Some(in_group) = self.groups.get_mut(&group) else { return 0 };
        let Some(line) = in_group.lines.get_mut(&key) else { return 0 };
        let dropped = std::mem::take(&mut line.items).len();
        self.waiting -= dropped;
        self.unlist(group, key);
        dropped
    }

    /// Removes a key without waiting items from the turns.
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
        if in_group.lines.get(&key).is_some_and(|line| line.items.is_empty() && line.under_way == 0) {
            in_group.lines.remove(&key);
        }
        if in_group.lines.is_empty() {
            self.groups.remove(&group);
        }
    }
}

#[cfg(test)]
mod tests;
