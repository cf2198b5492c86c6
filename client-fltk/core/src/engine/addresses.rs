//! Address book: which of the cluster's addresses are allowed, the order in which they are tried, and their
//! persistence.

use wire::session::Candidates;
use wire::v2::item::Node;

use super::local::Local;
use crate::limits::ADDRESSES_MAX;
use crate::link::Address;
use crate::store::Identity;

/// Appended to a connection error if the other nodes cannot be tried because the profile has no pin.
pub(super) const NO_LINK: &str =
    "failover to the other servers needs the client link that each server prints: pass it once with --connect";

/// Addresses of one search that are tried. Each may cost a timeout.
const FOUND_MAX: usize = 3;

/// Addresses of one cluster.
#[derive(Debug)]
pub(super) struct Addresses {
    pub(super) candidates: Candidates<ADDRESSES_MAX>,
    /// Addresses in the client link that the user gave.
    given: Vec<String>,
    /// Addresses as they were last handed to the store.
    kept: Vec<String>,
    /// Addresses that only the last search of the local network has given.
    found: Vec<String>,
    /// Allows connections without TLS to other machines.
    plaintext_any: bool,
    /// Whether the addresses are those of URLs, whose servers the browser verifies.
    pub(super) in_browser: bool,
    /// Whether there are nodes that may not be used, because this profile has no pin.
    pub(super) lacks_link: bool,
}

impl Addresses {
    /// `given` are tried before `known`, which the disk remembers.
    pub(super) fn new(given: &[Address], known: &[Address], plaintext_any: bool, in_browser: bool) -> Self {
        let texts = |addresses: &[Address]| addresses.iter().map(Address::to_string).collect::<Vec<_>>();
        let given = texts(given);
        let candidates = build_candidates(&given, &texts(known));
        Self { candidates, given, kept: Vec::new(), found: Vec::new(), plaintext_any, in_browser, lacks_link: false }
    }

    /// Resets the backoff, so that the next attempt starts immediately.
    pub(super) fn reset_backoff(&mut self) {
        if self.candidates.current().is_none() {
            self.candidates = build_candidates(&self.given, &self.best_first());
        }
    }

    /// Whether an address may be used. With a pin or in a browser every address may. Otherwise only this machine's
    /// may, unless the user allowed others.
    pub(super) fn may_use(&self, address: &Address, identity: &Identity) -> bool {
        identity.pin.is_some() || self.in_browser || self.plaintext_any || address.is_loopback()
    }

    /// Adds the nodes of the cluster to the addresses that are tried. A browser may have to use other addresses, and
    /// gets those from [`Addresses::learn_origins`].
    pub(super) fn learn(&mut self, nodes: &[Node<'_>], local: &mut Local) {
        if self.in_browser {
            return self.keep(local);
        }
        let may_use = |address| self.may_use(&address, local.identity());
        let usable: Vec<_> = nodes.iter().filter(|node| node.address.parse().is_ok_and(may_use)).copied().collect();
        self.lacks_link = usable.len() < nodes.len();
        self.candidates.learn(&usable);
        self.found.clear();
        self.keep(local);
    }

    /// Replaces the learned addresses with those of the members' URLs.
    pub(super) fn learn_origins(&mut self, addresses: &[String], local: &mut Local) {
        self.candidates.learn(&as_nodes(addresses));
        self.keep(local);
    }

    /// Begins a round with the new ones among these addresses. Anybody may have sent them, so they replace only those of
    /// the previous search.
    pub(super) fn try_found(&mut self, found: &[Address]) {
        let mut known = self.best_first();
        known.retain(|address| !self.found.contains(address));
        self.found = found.iter().map(Address::to_string).filter(|it| !known.contains(it)).take(FOUND_MAX).collect();
        if let Some(first) = self.found.first() {
            self.candidates = build_candidates(&self.given, &[&known[..], &self.found].concat());
            self.candidates.prefer(first);
        }
    }

    /// Stores the known addresses of the cluster.
    pub(super) fn keep(&mut self, local: &mut Local) {
        let addresses = self.best_first();
        if local.identity().cluster.is_empty() || addresses == self.kept {
            return;
        }
        local.new_addresses = Some(addresses.clone());
        self.kept = addresses;
    }

    /// All known addresses, the one that worked last first.
    fn best_first(&self) -> Vec<String> {
        let good = self.candidates.last_good();
        let others = self.candidates.addresses().filter(|&address| Some(address) != good);
        good.into_iter().chain(others).map(str::to_owned).collect()
    }
}

/// Lists the addresses to try: first those of the user, then those learned from nodes, which nodes may remove again.
fn build_candidates(given: &[String], learned: &[String]) -> Candidates<ADDRESSES_MAX> {
    let mut candidates = Candidates::new();
    for address in given {
        // Addresses over the limit are ignored. No cluster has that many nodes.
        let _ = candidates.add(address);
    }
    candidates.learn(&as_nodes(learned));
    candidates
}

fn as_nodes(addresses: &[String]) -> Vec<Node<'_>> {
    addresses.iter().map(|address| Node { name: "", address, leader: false }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_working_address_is_stored_first() {
        let [a, b] = ["127.0.0.1:1", "127.0.0.1:2"].map(|text| text.parse().unwrap());
        let mut addresses = Addresses::new(&[a], &[b], false, false);
        let now = wire::time::Millis::from_ms(0);
        addresses.candidates.next(now, 0);
        addresses.candidates.failed(now);
        addresses.candidates.next(now, 0);
        addresses.candidates.succeeded(now);
        let mut local = Local::default();
        addresses.keep(&mut local);
        assert!(local.batch().addresses.is_none(), "the cluster is not known yet");
        local.set_identity(Identity { cluster: "c".into(), ..Identity::default() });
        addresses.keep(&mut local);
        assert_eq!(local.batch().addresses.unwrap(), ["127.0.0.1:2", "127.0.0.1:1"]);
    }
}
