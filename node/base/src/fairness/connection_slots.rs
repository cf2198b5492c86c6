//! Connection slots: the connection limit, and the eviction policy once it is reached.
//!
//! Opening a connection is free for an attacker, whereas logging in is not. An unauthenticated connection may therefore
//! take any free slot, but keeps it only until another connection needs it. A separate limit on unauthenticated
//! connections would refuse clients while slots are still free. Once all slots are taken:
//!
//! 1. the subnet with the most unauthenticated connections loses the oldest of them;
//! 2. if there are none, a subnet above its share loses its newest connection to another subnet;
//! 3. otherwise the new connection is refused.
//!
//! A school behind one address can therefore fill all slots, but cannot lock others out.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use super::network::Network;

/// Limits of one pool of slots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum number of connections in the pool.
    pub slots_max: usize,
    /// Number of authenticated connections that a subnet may keep when other subnets need slots.
    pub share: usize,
}

/// Handle of one slot. Its owner must release it exactly once, even if the connection was evicted meanwhile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlotId(u32);

/// Error: all slots of the pool are taken and no connection can be evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Full;

/// A pool of connection slots. `H` is a handle that can close the connection in a slot.
///
/// Each subnet has two lists in order of arrival, one of unauthenticated and one of authenticated connections. They are
/// linked lists through the slots, so an idle connection costs 40 bytes.
#[derive(Debug)]
pub struct ConnectionSlots<H> {
    bounds: Bounds,
    taken: usize,
    slots: Vec<Slot<H>>,
    free: Vec<u32>,
    unauthenticated: SlotLists,
    authenticated: SlotLists,
}

#[derive(Debug)]
struct Slot<H> {
    /// Handle that closes the connection. `None` if the connection was evicted, or if the slot is free.
    holder: Option<H>,
    network: Network,
    logged_in: bool,
    prev: u32,
    next: u32,
}

/// Null index, which marks both ends of a list.
const NIL: u32 = u32::MAX;

impl<H> ConnectionSlots<H> {
    /// Creates `bounds.slots_max` free slots.
    pub fn new(bounds: Bounds) -> ConnectionSlots<H> {
        let unauthenticated = SlotLists::default();
        let authenticated = SlotLists::default();
        ConnectionSlots { bounds, taken: 0, slots: Vec::new(), free: Vec::new(), unauthenticated, authenticated }
    }

    /// Number of slots in use.
    pub fn taken(&self) -> usize {
        self.taken
    }

    /// Gives a slot to a new, unauthenticated connection. If no slot was free, this also returns the handle of the
    /// connection that was evicted, which the caller must close.
    ///
    /// # Errors
    /// [`Full`] when no connection can be evicted.
    pub fn take(&mut self, network: Network, holder: H) -> Result<(SlotId, Option<H>), Full> {
        let evicted = if self.taken < self.bounds.slots_max { None } else { Some(self.evict(network)?) };
        let slot = Slot { holder: Some(holder), network, logged_in: false, prev: NIL, next: NIL };
        let at = match self.free.pop() {
            Some(at) => {
                self.slots[at as usize] = slot;
                at
            }
            None => {
                self.slots.push(slot);
                u32::try_from(self.slots.len() - 1).expect("fewer connections than 2^32")
            }
        };
        self.link(at);
        Ok((SlotId(at), evicted))
    }

    fn evict(&mut self, incoming: Network) -> Result<H, Full> {
        let at = match (self.unauthenticated.longest(), self.authenticated.longest()) {
            (Some((_, list)), _) => list.first,
            (None, Some((network, list))) if list.count > self.bounds.share && network != incoming => list.last,
            _ => return Err(Full),
        };
        self.unlink(at);
        self.slots[at as usize].holder.take().ok_or(Full)
    }

    /// Records whether the connection in this slot is authenticated.
    pub fn note_login(&mut self, SlotId(at): SlotId, logged_in: bool) {
        let slot = &self.slots[at as usize];
        if slot.holder.is_some() && slot.logged_in != logged_in {
            self.unlink(at);
            self.slots[at as usize].logged_in = logged_in;
            self.link(at);
        }
    }

    /// Replaces the handle that closes the connection in a slot, because another thread or task takes the connection
    /// over.
    pub fn hand_over(&mut self, SlotId(at): SlotId, holder: H) {
        if let Some(held) = &mut self.slots[at as usize].holder {
            *held = holder;
        }
    }

    /// Releases the slot of a closed connection, so that the slot can be reused.
    pub fn leave(&mut self, SlotId(at): SlotId) {
        if self.slots[at as usize].holder.is_some() {
            self.unlink(at);
            self.slots[at as usize].holder = None;
        }
        self.free.push(at);
    }

    /// Appends a slot to the list of its subnet's authenticated or unauthenticated connections.
    fn link(&mut self, at: u32) {
        self.taken += 1;
        let network = self.slots[at as usize].network;
        let logged_in = self.slots[at as usize].logged_in;
        let side = if logged_in { &mut self.authenticated } else { &mut self.unauthenticated };
        let slots = &mut self.slots;
        side.change(network, |list| {
            slots[at as usize].prev = list.last;
            slots[at as usize].next = NIL;
            match slots.get_mut(list.last as usize) {
                Some(last) => last.next = at,
                None => list.first = at,
            }
            list.last = at;
            list.count += 1;
        });
    }

    /// Removes a slot from the list of its subnet's authenticated or unauthenticated connections.
    fn unlink(&mut self, at: u32) {
        self.taken -= 1;
        let Slot { network, logged_in, prev, next, .. } = self.slots[at as usize];
        let side = if logged_in { &mut self.authenticated } else { &mut self.unauthenticated };
        let slots = &mut self.slots;
        side.change(network, |list| {
            match slots.get_mut(prev as usize) {
                Some(slot) => slot.next = next,
                None => list.first = next,
            }
            match slots.get_mut(next as usize) {
                Some(slot) => slot.prev = prev,
                None => list.last = prev,
            }
            list.count -= 1;
        });
    }
}

/// The lists of all subnets, for either unauthenticated or authenticated connections.
#[derive(Debug, Default)]
struct SlotLists {
    lists: HashMap<Network, SlotList>,
    /// The lists ordered by length, so that finding the longest list stays fast however many subnets an attacker uses.
    /// Among lists of equal length, the oldest sorts last.
    ranks: BTreeSet<(usize, Reverse<u64>, Network)>,
    /// Number of lists created so far.
    begun: u64,
}

#[derive(Debug, Clone, Copy)]
struct SlotList {
    count: usize,
    first: u32,
    last: u32,
    /// Sequence number of the list, in order of creation.
    number: u64,
}

impl SlotLists {
    fn longest(&self) -> Option<(Network, SlotList)> {
        let (.., network) = self.ranks.last()?;
        self.lists.get(network).map(|list| (*network, *list))
    }

    /// Applies `change` to the list of a subnet, and updates the position of the list in `ranks`.
    fn change(&mut self, network: Network, change: impl FnOnce(&mut SlotList)) {
        let list = self.lists.entry(network).or_insert_with(|| {
            self.begun += 1;
            SlotList { count: 0, first: NIL, last: NIL, number: self.begun }
        });
        self.ranks.remove(&(list.count, Reverse(list.number), network));
        change(list);
        if list.count > 0 {
            self.ranks.insert((list.count, Reverse(list.number), network));
        } else {
            self.lists.remove(&network);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    const BOUNDS: Bounds = Bounds { slots_max: 8, share: 4 };

    fn network(last: u8) -> Network {
        IpAddr::from([192, 0, 2, last]).into()
    }

    /// Gives slots to `count` connections of a subnet, numbered from `from`. Returns the slots, and the numbers of
    /// evicted connections.
    fn fill(pool: &mut ConnectionSlots<u32>, last: u8, from: u32, count: u32) -> (Vec<SlotId>, Vec<u32>) {
        let taken = (from..from + count).map(|number| pool.take(network(last), number).unwrap());
        let (pool, evicted): (Vec<_>, Vec<_>) = taken.unzip();
        (pool, evicted.into_iter().flatten().collect())
    }

    #[test]
    fn subnet_may_fill_free_slots_and_is_evicted_oldest_first() {
        let mut pool = ConnectionSlots::new(BOUNDS);
        assert_eq!(fill(&mut pool, 1, 0, 8).1, [0; 0]);
        assert_eq!(fill(&mut pool, 2, 100, 3).1, [0, 1, 2]);
        assert_eq!(fill(&mut pool, 1, 8, 2).1, [3, 4], "the largest subnet evicts its own connections");
        assert_eq!(pool.taken(), 8);
    }

    #[test]
    fn evicts_from_the_subnet_with_most_unauthenticated_connections() {
        let mut pool = ConnectionSlots::new(BOUNDS);
        let (first, _) = fill(&mut pool, 1, 0, 1);
        fill(&mut pool, 2, 100, 3);
        fill(&mut pool, 1, 1, 4);
        pool.note_login(first[0], true);
        assert_eq!(fill(&mut pool, 3, 200, 1).1, [1]);
        assert_eq!(fill(&mut pool, 3, 201, 1).1, [2], "the older of two equal lists");
        pool.note_login(first[0], false);
        assert_eq!(fill(&mut pool, 4, 300, 1).1, [3], "after the logout its list is as long as the others");
    }

    #[test]
    fn authenticated_connections_keep_their_subnet_share() {
        let mut pool = ConnectionSlots::new(BOUNDS);
        let (owned, _) = fill(&mut pool, 1, 0, 8);
        owned.iter().for_each(|&slot| pool.note_login(slot, true));
        assert_eq!(pool.take(network(1), 8), Err(Full), "a subnet does not evict its own authenticated connections");
        for expected in [7, 6, 5, 4] {
            let (slot, evicted) = pool.take(network(2), 100).unwrap();
            assert_eq!(evicted, Some(expected), "the newest is evicted first");
            pool.note_login(slot, true);
        }
        assert_eq!(pool.take(network(3), 200), Err(Full));
        pool.leave(owned[0]);
        assert!(pool.take(network(3), 200).is_ok());
    }

    #[test]
    fn evicted_slot_is_released_only_once() {
        let mut pool = ConnectionSlots::new(BOUNDS);
        let (owned, _) = fill(&mut pool, 1, 0, 8);
        fill(&mut pool, 2, 100, 1);
        pool.note_login(owned[0], true);
        pool.hand_over(owned[0], 99);
        pool.leave(owned[0]);
        assert_eq!(pool.taken(), 8, "it was already evicted");
        pool.hand_over(owned[1], 77);
        assert_eq!(fill(&mut pool, 2, 101, 1).1, [77]);
        owned[1..].iter().for_each(|&slot| pool.leave(slot));
        assert_eq!((pool.taken(), pool.unauthenticated.lists.len(), pool.unauthenticated.ranks.len()), (2, 1, 1));
        fill(&mut pool, 3, 200, 6);
        assert!(pool.slots.len() <= 9, "slots are reused");
    }
}
