//! Limits unauthenticated incoming connections, and chooses which one to evict.
//!
//! A handshake takes milliseconds on a LAN, but an attacker can stretch it to seconds. So each subnet has a quota of
//! the slots. Handshakes beyond it are refused, which costs almost nothing.
//!
//! A member's address is never refused. Its handshake displaces the oldest one of its own subnet, or of the subnet with
//! the most slots. So a server can connect even if another program on its machine floods the cluster.

use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use node_base::fairness::network::Network;
use node_base::limits::HANDSHAKES_MAX;
use tokio::sync::oneshot;

/// Maximum number of unauthenticated connections from one network. It is enough for a whole cluster on one machine,
/// with several attempts per server. In a flood of 600 connections per second, each one still keeps its slot for 25 ms,
/// five times as long as a handshake takes on a LAN.
const HANDSHAKES_PER_NETWORK_MAX: usize = 16;

/// Addresses at which a server has recently answered this node, mostly joining nodes. Few join at the same time.
const ANSWERED_MAX: usize = 16;

/// All handshakes in progress.
#[derive(Debug, Default)]
pub(super) struct Handshakes(Mutex<InFlight>);

#[derive(Debug, Default)]
struct InFlight {
    /// Handshakes by number, so that the oldest comes first.
    held: BTreeMap<u64, Handshake>,
    next: u64,
    /// Addresses at which another server has answered lately, the newest last.
    answered: VecDeque<IpAddr>,
}

#[derive(Debug)]
struct Handshake {
    network: Network,
    is_member: bool,
    displace: oneshot::Sender<()>,
}

impl Handshakes {
    fn lock(&self) -> MutexGuard<'_, InFlight> {
        self.0.lock().expect("nobody panics while holding this lock")
    }

    /// Records that a server answers at this address. It need not prove the address when it connects.
    pub(super) fn answered(&self, address: IpAddr) {
        let mut in_flight = self.lock();
        in_flight.answered.retain(|known| *known != address);
        if in_flight.answered.len() >= ANSWERED_MAX {
            in_flight.answered.pop_front();
        }
        in_flight.answered.push_back(address);
    }

    /// Whether a server has answered at this address lately.
    pub(super) fn has_answered(&self, address: IpAddr) -> bool {
        self.lock().answered.contains(&address)
    }

    /// Takes a slot for a new handshake. If none is available and the address is a member's, another handshake is
    /// evicted. Returns the slot, and the eviction signal for [`unless_displaced`].
    ///
    /// Returns `None` if the address is not a member's, and either all slots are taken or its network has used its
    /// quota.
    pub(super) fn take(
        self: &Arc<Self>,
        address: IpAddr,
        is_member: bool,
    ) -> Option<(HandshakeSlot, oneshot::Receiver<()>)> {
        let network = Network::from(address);
        let mut in_flight = self.lock();
        if let Some(leaves) = in_flight.leaving(network, is_member)? {
            let held = in_flight.held.remove(&leaves).expect("it was found there");
            // The displaced task may be ending at this moment.
            let _ = held.displace.send(());
        }
        let id = in_flight.next;
        in_flight.next += 1;
        let (displace, displaced) = oneshot::channel();
        in_flight.held.insert(id, Handshake { network, is_member, displace });
        drop(in_flight);
        Some((HandshakeSlot { all: self.clone(), id }, displaced))
    }
}

/// Serves a connection, unless it is displaced before it releases its slot.
pub(super) async fn unless_displaced<T>(displaced: oneshot::Receiver<()>, serve: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        // Check for eviction first. Polling `serve` once more could turn the connection into a link just before it is
        // dropped. That link would answer heartbeats, but never accept a stream.
        biased;
        Ok(()) = displaced => None,
        served = serve => Some(served),
    }
}

impl InFlight {
    /// Chooses the handshake to evict so that one from `network` can begin, and returns its number. Returns
    /// `Some(None)` if no eviction is needed, and `None` if the new handshake must be refused.
    fn leaving(&self, network: Network, is_member: bool) -> Option<Option<u64>> {
        let mut counts = BTreeMap::<Network, usize>::new();
        for held in self.held.values() {
            *counts.entry(held.network).or_default() += 1;
        }
        let is_over_quota = counts.get(&network).is_some_and(|count| *count >= HANDSHAKES_PER_NETWORK_MAX);
        if !is_over_quota && self.held.len() < HANDSHAKES_MAX {
            return Some(None);
        }
        if !is_member {
            return None;
        }
        let has_non_members = |network| self.held.values().any(|held| held.network == network && !held.is_member);
        let most = counts.iter().max_by_key(|(network, count)| (has_non_members(**network), **count));
        let displaced = if is_over_quota { network } else { *most?.0 };
        Some(self.held.iter().find(|(_, held)| held.network == displaced).map(|(id, _)| *id))
    }
}

/// A slot for one handshake, held until it is dropped or displaced.
#[derive(Debug)]
pub(super) struct HandshakeSlot {
    all: Arc<Handshakes>,
    id: u64,
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        self.all.lock().held.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, last])
    }

    type Taken = (HandshakeSlot, oneshot::Receiver<()>);

    fn is_displaced((_, displaced): &mut Taken) -> bool {
        displaced.try_recv().is_ok()
    }

    fn displaced(slots: &mut [Taken]) -> usize {
        slots.iter_mut().map(is_displaced).filter(|displaced| *displaced).count()
    }

    #[tokio::test]
    async fn displaced_handshake_is_not_polled_again() {
        let all = Arc::new(Handshakes::default());
        let mut flood: Vec<_> = (0..HANDSHAKES_MAX).map(|_| all.take(address(1), true).unwrap()).collect();
        for (slot, displaced) in flood.split_off(HANDSHAKES_MAX - HANDSHAKES_PER_NETWORK_MAX) {
            drop(slot);
            assert_eq!(unless_displaced(displaced, async {}).await, Some(()), "it released its slot in time");
        }
        for (_slot, displaced) in flood {
            assert_eq!(unless_displaced(displaced, async {}).await, None);
        }
    }

    #[test]
    fn flood_from_one_address_is_limited_to_its_quota() {
        let all = Arc::new(Handshakes::default());
        let mut others = [all.take(address(1), true).unwrap(), all.take(address(2), false).unwrap()];
        let flood: Vec<_> = (0..10 * HANDSHAKES_MAX).filter_map(|_| all.take(address(3), false)).collect();
        assert_eq!(flood.len(), HANDSHAKES_PER_NETWORK_MAX);
        assert_eq!(displaced(&mut others), 0);
        drop(flood);
        assert_eq!(all.lock().held.len(), 2, "a released slot is free");
    }

    #[test]
    fn member_connects_despite_a_flood_from_its_own_address() {
        let all = Arc::new(Handshakes::default());
        let mut other = [all.take(address(1), true).unwrap()];
        let mut flood: Vec<_> = (0..10 * HANDSHAKES_MAX).map(|_| all.take(address(3), true).unwrap()).collect();
        assert!(!is_displaced(flood.last_mut().unwrap()), "the newest has its time");
        assert_eq!(displaced(&mut flood), flood.len() - HANDSHAKES_PER_NETWORK_MAX);
        assert_eq!(displaced(&mut other), 0);
    }

    #[test]
    fn distributed_flood_does_not_lock_out_members() {
        let all = Arc::new(Handshakes::default());
        let mut flood: Vec<_> = (10..250).filter_map(|last| all.take(address(last), false)).collect();
        assert_eq!(flood.len(), HANDSHAKES_MAX);
        let mut members: Vec<_> = (1..4).map(|last| all.take(address(last), true).unwrap()).collect();
        assert_eq!((displaced(&mut flood), displaced(&mut members)), (3, 0));
        assert!(all.take(address(250), false).is_none());
        assert_eq!(all.lock().held.len(), HANDSHAKES_MAX);
    }

    #[test]
    fn only_the_newest_addresses_that_answered_are_remembered() {
        let all = Handshakes::default();
        for last in 0..=u8::try_from(ANSWERED_MAX).unwrap() {
            all.answered(address(last));
            all.answered(address(1));
        }
        assert!(all.has_answered(address(1)) && !all.has_answered(address(0)));
        assert_eq!(all.lock().answered.len(), ANSWERED_MAX);
    }
}
