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

/// Maximum number of addresses that are tried from one search of the local network. Each attempt may cost a timeout.
const FOUND_MAX: usize = 3;

/// Addresses of one cluster.
#[derive(Debug)]
pub(super) struct Addresses {
    pub(super) candidates: Candidates<ADDRESSES_MAX>,
    /// Addresses in the client link that the user gave.
    given: Vec<String>,
    /// The addresses that were last passed to the store, which avoids writing an unchanged list again.
    kept: Vec<String>,
    /// Addresses that are known only from the last search of the local network, and that no node has confirmed.
    found: Vec<String>,
    /// Allows connections without TLS to other machines.
    plaintext_any: bool,
    /// Whether the client runs in a browser. The addresses then come from URLs, and the browser verifies the servers.
    pub(super) in_browser: bool,
    /// Whether the cluster has nodes that this profile may not connect to, because it has no pin to verify them with.
    pub(super) lacks_link: bool,
}

impl Addresses {
    /// Creates the address book. The addresses `given` by the user are tried before the `known` ones from the store.
    pub(super) fn new(given: &[Address], known: &[Address], plaintext_any: bool, in_browser: bool) -> Self {
        let texts = |addresses: &[Address]| addresses.iter().map(Address::to_string).collect::<Vec<_>>();
        let given = texts(given);
        let candidates = build_candidates(&given, &texts(known));
        Self { candidates, given, kept: Vec::new(), found: Vec::new(), plaintext_any, in_browser, lacks_link: false }
    }

    /// Resets the reconnection backoff, so that the next attempt starts immediately. Does nothing while an address is
    /// in use.
    pub(super) fn reset_backoff(&mut self) {
        if self.candidates.current().is_none() {
            self.candidates = build_candidates(&self.given, &self.best_first());
        }
    }

    /// Whether the client may connect to `address`. Any address is allowed if the server can be verified, by a pin or
    /// by the browser. Otherwise only loopback addresses are, unless the user has allowed plaintext to other machines.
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

    /// Makes the unknown addresses among `found` the next ones to try. Multicast DNS answers are not authenticated, so
    /// they replace only the results of the previous search, never an address from the user or from a node.
    pub(super) fn try_found(&mut self, found: &[Address]) {
        let mut known = self.best_first();
        known.retain(|address| !self.found.contains(address));
        self.found = found.iter().map(Address::to_string).filter(|it| !known.contains(it)).take(FOUND_MAX).collect();
        if let Some(first) = self.found.first() {
            self.candidates = build_candidates(&self.given, &[&known[..], &self.found].concat());
            self.candidates.prefer(first);
        }
    }

    /// Queues the list of addresses for the store, if it has changed and the cluster's id is known.
    pub(super) fn keep(&mut self, local: &mut Local) {
        let addresses = self.best_first();
        if local.identity().cluster.is_empty() || addresses == self.kept {
            return;
        }
        local.new_addresses = Some(addresses.clone());
        self.kept = addresses;
    }

    /// Returns all known addresses, starting with the one that worked last.
    fn best_first(&self) -> Vec<String> {
        let good = self.candidates.last_good();
        let others = self.candidates.addresses().filter(|&address| Some(address) != good);
        good.into_iter().chain(others).map(str::to_owned).collect()
    }
}

/// Builds the list of addresses to try. Those `given` by the user come first and are permanent. The `learned` ones
/// follow, and a later node list may remove them.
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
