//! Bound on incoming connections whose other end is not known yet, and the choice of those that have to end for others.
//!
//! A handshake takes milliseconds on a LAN, and an attacker can stretch it to seconds. So each network has a share of
//! the seats. A handshake beyond it is refused, which costs next to nothing.
//!
//! The address of a member is never refused. Its handshake displaces the oldest one of its own network, or of the
//! network with most seats. So a server is linked although another program on the same machine floods the cluster.

use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::oneshot;

use crate::fairness::network::Network;
use crate::limits::{ANSWERED_MAX, HANDSHAKES_MAX, HANDSHAKES_PER_NETWORK_MAX};

/// All handshakes under way.
#[derive(Debug, Default)]
pub(super) struct Handshakes(Mutex<UnderWay>);

#[derive(Debug, Default)]
struct UnderWay {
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
    fn lock(&self) -> MutexGuard<'_, UnderWay> {
        self.0.lock().expect("nobody panics while holding this lock")
    }

    /// Records that a server answers at this address. It need not prove the address when it connects.
    pub(super) fn answered(&self, address: IpAddr) {
        let mut under_way = self.lock();
        under_way.answered.retain(|known| *known != address);
        if under_way.answered.len() >= ANSWERED_MAX {
            under_way.answered.pop_front();
        }
        under_way.answered.push_back(address);
    }

    /// Whether a server has answered at this address lately.
    pub(super) fn has_answered(&self, address: IpAddr) -> bool {
        self.lock().answered.contains(&address)
    }

    /// Takes a seat for one more handshake, if need be by displacing another one for a member. Returns the seat, and the
    /// signal for [`unless_displaced`].
    ///
    /// `None` if this is no address of a member, and all seats or those of its network are taken.
    pub(super) fn take(
        self: &Arc<Self>,
        address: IpAddr,
        is_member: bool,
    ) -> Option<(HandshakeSeat, oneshot::Receiver<()>)> {
        let network = Network::from(address);
        let mut under_way = self.lock();
        if let Some(leaves) = under_way.leaving(network, is_member)? {
            let held = under_way.held.remove(&leaves).expect("it was found there");
            // The displaced task may be ending at this moment.
            let _ = held.displace.send(());
        }
        let id = under_way.next;
        under_way.next += 1;
        let (displace, displaced) = oneshot::channel();
        under_way.held.insert(id, Handshake { network, is_member, displace });
        drop(under_way);
        Some((HandshakeSeat { all: self.clone(), id }, displaced))
    }
}

/// Serves a connection, unless its seat is needed for another one before it is left.
pub(super) async fn unless_displaced<T>(displaced: oneshot::Receiver<()>, serve: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        // One more step could make a link of the connection. It would answer heartbeats, and never accept a stream.
        biased;
        Ok(()) = displaced => None,
        served = serve => Some(served),
    }
}

impl UnderWay {
    /// Number of the handshake that has to end before one of this network may begin. `Some(None)` if none has to,
    /// `None` if the new one may not begin.
    fn leaving(&self, network: Network, is_member: bool) -> Option<Option<u64>> {
        let mut counts = BTreeMap::<Network, usize>::new();
        for held in self.held.values() {
            *counts.entry(held.network).or_default() += 1;
        }
        let is_greedy = counts.get(&network).is_some_and(|count| *count >= HANDSHAKES_PER_NETWORK_MAX);
        if !is_greedy && self.held.len() < HANDSHAKES_MAX {
            return Some(None);
        }
        if !is_member {
            return None;
        }
        let has_strangers = |network| self.held.values().any(|held| held.network == network && !held.is_member);
        let most = counts.iter().max_by_key(|(network, count)| (has_strangers(**network), **count));
        let displaced = if is_greedy { network } else { *most?.0 };
        Some(self.held.iter().find(|(_, held)| held.network == displaced).map(|(id, _)| *id))
    }
}

/// The right to one handshake, until it is dropped or displaced.
#[derive(Debug)]
pub(super) struct HandshakeSeat {
    all: Arc<Handshakes>,
    id: u64,
}

impl Drop for HandshakeSeat {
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

    type Taken = (HandshakeSeat, oneshot::Receiver<()>);

    fn is_displaced((_, displaced): &mut Taken) -> bool {
        displaced.try_recv().is_ok()
    }

    fn displaced(seats: &mut [Taken]) -> usize {
        seats.iter_mut().map(is_displaced).filter(|displaced| *displaced).count()
    }

    #[tokio::test]
    async fn a_displaced_handshake_takes_no_further_step() {
        let all = Arc::new(Handshakes::default());
        let mut flood: Vec<_> = (0..HANDSHAKES_MAX).map(|_| all.take(address(1), true).unwrap()).collect();
        for (seat, displaced) in flood.split_off(HANDSHAKES_MAX - HANDSHAKES_PER_NETWORK_MAX) {
            drop(seat);
            assert_eq!(unless_displaced(displaced, async {}).await, Some(()), "it has left its seat in time");
        }
        for (_seat, displaced) in flood {
            assert_eq!(unless_displaced(displaced, async {}).await, None);
        }
    }

    #[test]
    fn a_flood_from_one_address_has_its_share() {
        let all = Arc::new(Handshakes::default());
        let mut others = [all.take(address(1), true).unwrap(), all.take(address(2), false).unwrap()];
        let flood: Vec<_> = (0..10 * HANDSHAKES_MAX).filter_map(|_| all.take(address(3), false)).collect();
        assert_eq!(flood.len(), HANDSHAKES_PER_NETWORK_MAX);
        assert_eq!(displaced(&mut others), 0);
        drop(flood);
        assert_eq!(all.lock().held.len(), 2, "a seat that is left is free");
    }

    #[test]
    fn a_member_is_linked_although_its_own_address_floods() {
        let all = Arc::new(Handshakes::default());
        let mut other = [all.take(address(1), true).unwrap()];
        let mut flood: Vec<_> = (0..10 * HANDSHAKES_MAX).map(|_| all.take(address(3), true).unwrap()).collect();
        assert!(!is_displaced(flood.last_mut().unwrap()), "the newest has its time");
        assert_eq!(displaced(&mut flood), flood.len() - HANDSHAKES_PER_NETWORK_MAX);
        assert_eq!(displaced(&mut other), 0);
    }

    #[test]
    fn a_flood_from_everywhere_leaves_room_for_members() {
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
