//! Address book: alternatives to a member's listed address. They come from its incoming links, from earlier
//! connections, and from other members' reports.
//!
//! None of them is trusted. Whatever answers there must prove the member's key.

use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use node_base::host::unmapped;
use quinn::Connection;
use tokio::sync::watch;

/// Members whose last address is remembered, including those that have just joined or been removed.
const ARRIVALS_MAX: usize = 256;

/// Known addresses of one member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct AddressBook {
    /// Address in the list of members: `HOST:PORT`.
    pub(super) listed: String,
    /// Address at which this node reached the member last.
    pub(super) reached: Option<SocketAddr>,
    /// Addresses at which other members reach it, by the id of the member that reported them.
    reported: BTreeMap<u64, String>,
}

impl AddressBook {
    /// Starts with the address in the list of members.
    pub(super) fn listed(address: &str) -> Self {
        AddressBook { listed: address.to_owned(), ..AddressBook::default() }
    }

    /// Replaces the report of the member `reporter`; `None` withdraws it. Returns false if nothing has changed.
    pub(super) fn report(&mut self, reporter: u64, address: Option<&str>) -> bool {
        match address {
            Some(address) if self.reported.get(&reporter).is_none_or(|known| known != address) => {
                self.reported.insert(reporter, address.to_owned());
                true
            }
            Some(_) => false,
            None => self.reported.remove(&reporter).is_some(),
        }
    }

    /// All addresses without duplicates, in the order in which they are tried.
    pub(super) fn candidates(&self, came_from: Option<SocketAddr>) -> Vec<String> {
        let spelled = |address: Option<SocketAddr>| address.map(|address| address.to_string());
        let all = [Some(self.listed.clone()), spelled(self.reached), spelled(came_from)].into_iter().flatten();
        let mut candidates: Vec<String> = Vec::new();
        for address in all.chain(self.reported.values().cloned()) {
            if !candidates.contains(&address) {
                candidates.push(address);
            }
        }
        candidates
    }
}

/// Source addresses of the incoming links from other members. A member can be dialled at such an address, because nodes
/// dial from the port that they listen on.
#[derive(Debug)]
pub(super) struct Arrivals {
    links: Mutex<HashMap<u64, Arrival>>,
    changed: Arc<watch::Sender<()>>,
}

#[derive(Debug)]
struct Arrival {
    /// Open connections, oldest first. A short-lived one must not hide the member's permanent link. The remote address
    /// of a connection may change.
    links: Vec<Connection>,
    from: SocketAddr,
}

impl Arrivals {
    /// Creates an empty table. `changed` is notified whenever an incoming link opens or closes.
    pub(super) fn new(changed: Arc<watch::Sender<()>>) -> Self {
        Arrivals { links: Mutex::default(), changed }
    }

    /// Records a link of an admitted member. It counts as open until the returned guard is dropped.
    pub(super) fn arrive(self: &Arc<Self>, node: u64, link: &Connection) -> Arrived {
        let mut links = self.lock();
        if links.len() >= ARRIVALS_MAX {
            links.retain(|_, arrival| !arrival.links.is_empty());
        }
        if links.len() < ARRIVALS_MAX || links.contains_key(&node) {
            let from = unmapped(link.remote_address());
            links.entry(node).or_insert(Arrival { links: Vec::new(), from }).links.push(link.clone());
        }
        drop(links);
        self.changed.send_replace(());
        Arrived { all: self.clone(), node, link: link.stable_id() }
    }

    /// Source address of this member's present or last link.
    pub(super) fn from(&self, node: u64) -> Option<SocketAddr> {
        let (link, from) = self.lock().get(&node).map(|arrival| (arrival.links.last().cloned(), arrival.from))?;
        Some(link.map_or(from, |link| unmapped(link.remote_address())))
    }

    /// Whether this member has a link to this node now.
    pub(super) fn is_here(&self, node: u64) -> bool {
        self.lock().get(&node).is_some_and(|arrival| !arrival.links.is_empty())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<u64, Arrival>> {
        self.links.lock().expect("nobody panics while holding this lock")
    }
}

/// Guard of an incoming link.
#[derive(Debug)]
pub(super) struct Arrived {
    all: Arc<Arrivals>,
    node: u64,
    link: usize,
}

impl Drop for Arrived {
    fn drop(&mut self) {
        let ended = |arrival: &mut Arrival| {
            let place = arrival.links.iter().position(|link| link.stable_id() == self.link)?;
            let link = arrival.links.remove(place);
            // An older link may have come from an address that the member has left.
            (place == arrival.links.len()).then_some(link)
        };
        let link = self.all.lock().get_mut(&self.node).and_then(ended);
        if let Some(from) = link.map(|link| unmapped(link.remote_address()))
            && let Some(arrival) = self.all.lock().get_mut(&self.node)
        {
            arrival.from = from;
        }
        self.all.changed.send_replace(());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidates_start_with_the_listed_address_and_have_no_duplicates() {
        let mut addresses = AddressBook::listed("name:1");
        assert_eq!(addresses.candidates(None), ["name:1"]);
        let at = |text: &str| Some(text.parse().unwrap());
        addresses.reached = at("10.0.0.1:1");
        assert!(addresses.report(7, Some("10.0.0.3:1")) && !addresses.report(7, Some("10.0.0.3:1")));
        assert!(addresses.report(8, Some("10.0.0.2:1")));
        let expected = ["name:1", "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"];
        assert_eq!(addresses.candidates(at("10.0.0.2:1")), expected);
        assert!(addresses.report(7, None) && !addresses.report(7, None));
        assert_eq!(addresses.candidates(at("10.0.0.1:1")), ["name:1", "10.0.0.1:1", "10.0.0.2:1"]);
    }
}
