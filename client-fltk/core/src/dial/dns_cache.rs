//! DNS cache, kept in the profile and used when DNS fails or is slow. Entries need no expiry: the server has to match
//! the pin, so a stale address costs one connection attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::link::Address;

/// Cached IP addresses of one name. A machine has one or two of each family.
const CACHED_PER_NAME_MAX: usize = 4;

#[derive(Debug)]
pub(super) struct DnsCache {
    /// `IP:PORT` by `HOST:PORT`, the last working one first.
    entries: BTreeMap<String, Vec<String>>,
    /// The entries when they were last saved.
    saved: BTreeMap<String, Vec<String>>,
    /// Addresses that [`DnsCache::poll_prefetch`] has seen.
    prefetched: BTreeSet<String>,
}

impl DnsCache {
    /// Loads the output of [`DnsCache::poll_save`]. Text that cannot be parsed counts as empty.
    pub(super) fn load(json: &str) -> Self {
        let saved: BTreeMap<_, _> = serde_json::from_str(json).unwrap_or_default();
        Self { entries: saved.clone(), saved, prefetched: BTreeSet::new() }
    }

    /// Cached IP addresses of a name, the last working one first.
    pub(super) fn get(&self, name: &Address) -> Vec<Address> {
        self.entries.get(&name.to_string()).into_iter().flatten().filter_map(|ip| ip.parse().ok()).collect()
    }

    /// Caches the answer to a lookup. The first cached address stays: a captive portal may have answered.
    pub(super) fn handle_answer(&mut self, name: &Address, found: &[Address]) {
        let cached = self.entries.entry(name.to_string()).or_default();
        cached.truncate(1);
        let first = cached.first().cloned();
        cached.extend(found.iter().map(Address::to_string).filter(|ip| Some(ip) != first.as_ref()));
        cached.truncate(CACHED_PER_NAME_MAX);
    }

    /// Records that the server `name` accepted a connection at `ip`.
    pub(super) fn handle_connected(&mut self, name: &Address, ip: &Address) {
        if let Some(cached) = self.entries.get_mut(&name.to_string()) {
            cached.retain(|other| *other != ip.to_string());
            cached.insert(0, ip.to_string());
            cached.truncate(CACHED_PER_NAME_MAX);
        }
    }

    /// Returns each name among `known` once, so that failover to a node that was never used works without DNS too.
    pub(super) fn poll_prefetch<'a>(&mut self, known: impl Iterator<Item = &'a str>) -> Vec<Address> {
        let new = known.filter(|text| !self.prefetched.contains(*text) && self.prefetched.insert((*text).to_owned()));
        new.filter_map(|text| text.parse().ok()).filter(is_name).collect()
    }

    /// Returns the cache as JSON if it has changed, without the names that are no longer `known`.
    pub(super) fn poll_save<'a>(&mut self, known: impl Iterator<Item = &'a str>) -> Option<String> {
        if self.entries == self.saved {
            return None;
        }
        self.saved = self.entries.clone();
        let names = known.filter_map(|text| text.parse::<Address>().ok());
        let kept: BTreeMap<_, _> = names.filter_map(|name| self.entries.get_key_value(&name.to_string())).collect();
        Some(serde_json::json!(kept).to_string())
    }
}

/// Whether an address needs a lookup.
pub(super) fn is_name(address: &Address) -> bool {
    address.host.parse::<IpAddr>().is_err()
}
