//! DNS resolution on background threads. The system resolver can block indefinitely, which must delay neither other
//! addresses nor shutdown.
//!
//! The addresses of each name are cached in the profile, and used when DNS fails or is slow. They need no expiry: the
//! server has to match the pin, so a stale address costs one connection attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use client_core::link::Address;

use crate::limits::LOOKUPS_MAX;
use crate::store::{Store, StoreError};

/// Name of the profile's setting that holds the cache, as JSON.
const CACHE_SETTING: &str = "dns_cache";

/// Cached IP addresses of one name. A machine has one or two of each family.
const CACHED_PER_NAME_MAX: usize = 4;

/// IP addresses by `HOST:PORT`, the last working one first. Lookup threads write to it, so late answers count too.
#[derive(Clone)]
struct Cache(Arc<Mutex<BTreeMap<String, Vec<SocketAddr>>>>);

impl Cache {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Vec<SocketAddr>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Looks a name up and caches the answer. The first cached address stays: a captive portal may have answered.
    fn refresh(&self, look_up: &ResolveFn, address: &Address) -> Found {
        let found = look_up(&address.host, address.port)?;
        let mut cache = self.lock();
        let cached = cache.entry(address.to_string()).or_default();
        cached.truncate(1);
        let first = cached.first().copied();
        cached.extend(found.iter().filter(|&&ip| Some(ip) != first));
        cached.truncate(CACHED_PER_NAME_MAX);
        Ok(found)
    }
}

/// Result of a lookup: the addresses of a host.
pub(super) type Found = io::Result<Vec<SocketAddr>>;

/// Function that looks up a host and a port. It may block.
pub(super) type ResolveFn = Arc<dyn Fn(&str, u16) -> Found + Send + Sync>;

/// Returns the lookup function of the system.
pub(super) fn system() -> ResolveFn {
    Arc::new(|host, port| (host, port).to_socket_addrs().map(Iterator::collect))
}

/// Starts lookups, each on a thread of its own, at most [`LOOKUPS_MAX`] at once.
pub(super) struct Resolver {
    look_up: ResolveFn,
    /// Counts the running lookups: each of their threads holds a clone.
    underway: Arc<()>,
    cache: Cache,
    /// The cache as it is on disk.
    saved: BTreeMap<String, Vec<SocketAddr>>,
    /// Addresses that [`Resolver::prefetch`] has handled.
    prefetched: BTreeSet<String>,
}

/// Lookup that was started. Dropping it discards the answer.
pub(super) struct Lookup(Receiver<Found>);

impl Resolver {
    /// Loads the cache of a profile. One that cannot be parsed counts as empty.
    pub(super) fn new(look_up: ResolveFn, store: &Store) -> Result<Self, StoreError> {
        let saved = store.setting(CACHE_SETTING)?.and_then(|json| serde_json::from_str(&json).ok());
        let saved: BTreeMap<_, _> = saved.unwrap_or_default();
        let cache = Cache(Arc::new(Mutex::new(saved.clone())));
        Ok(Self { look_up, underway: Arc::new(()), cache, saved, prefetched: BTreeSet::new() })
    }

    /// Starts a lookup. `wake` is called when the DNS server has answered; an IP address is answered before this
    /// returns. The lookup fails at once if too many are running, or if the system starts no thread.
    pub(super) fn begin(&self, address: &Address, wake: impl FnOnce() + Send + 'static) -> Lookup {
        if let Ok(ip) = address.host.parse::<IpAddr>() {
            return Lookup::ready(Ok(vec![SocketAddr::new(ip, address.port)]));
        }
        let (answer, lookup) = sync_channel(1);
        let (look_up, cache, address) = (self.look_up.clone(), self.cache.clone(), address.clone());
        // The receiver is gone if the attempt was given up.
        match self.spawn(move || drop(answer.send(cache.refresh(&look_up, &address))), wake) {
            Ok(()) => Lookup(lookup),
            Err(error) => Lookup::ready(Err(error)),
        }
    }

    /// Looks up each of these addresses once in the background, so that failover to a node that was never used works
    /// without DNS too.
    pub(super) fn prefetch<'a>(&mut self, all: impl Iterator<Item = &'a str>, wake: impl FnOnce() + Send + 'static) {
        let new = all.filter(|text| !self.prefetched.contains(*text) && self.prefetched.insert((*text).to_owned()));
        let parsed = new.filter_map(|text| text.parse::<Address>().ok());
        let names: Vec<_> = parsed.filter(|address| address.host.parse::<IpAddr>().is_err()).collect();
        if !names.is_empty() {
            let (look_up, cache) = (self.look_up.clone(), self.cache.clone());
            // A name that fails here is looked up again when it is dialled.
            let _ = self.spawn(move || names.iter().for_each(|name| drop(cache.refresh(&look_up, name))), wake);
        }
    }

    fn spawn(&self, work: impl FnOnce() + Send + 'static, wake: impl FnOnce() + Send + 'static) -> io::Result<()> {
        if Arc::strong_count(&self.underway) > LOOKUPS_MAX {
            return Err(io::Error::new(io::ErrorKind::TimedOut, DNS_TIMEOUT_ERROR));
        }
        let underway = self.underway.clone();
        let run = move || {
            work();
            drop(underway);
            wake();
        };
        thread::Builder::new().name("samira-names".into()).spawn(run).map(drop)
    }

    /// Cached IP addresses of `HOST:PORT`, the last working one first.
    pub(super) fn cached(&self, address: &str) -> Vec<SocketAddr> {
        self.cache.lock().get(&cache_key(address)).cloned().unwrap_or_default()
    }

    /// Records that the server at `HOST:PORT` accepted a connection at `ip`.
    pub(super) fn worked(&self, address: &str, ip: SocketAddr) {
        if let Some(cached) = self.cache.lock().get_mut(&cache_key(address)) {
            cached.retain(|&other| other != ip);
            cached.insert(0, ip);
            cached.truncate(CACHED_PER_NAME_MAX);
        }
    }

    /// Writes the cache to the profile if it has changed, without names that the profile does not use any more.
    pub(super) fn save(&mut self, store: &mut Store) -> Result<(), StoreError> {
        let cache = {
            let cache = self.cache.lock();
            if *cache == self.saved {
                return Ok(());
            }
            cache.clone()
        };
        let used: Vec<_> = store.addresses()?.iter().map(Address::to_string).collect();
        let kept: BTreeMap<_, _> = cache.iter().filter(|(name, _)| used.contains(name)).collect();
        store.set_setting(CACHE_SETTING, &serde_json::json!(kept).to_string())?;
        self.saved = cache;
        Ok(())
    }
}

/// Canonical spelling of an address, as [`Cache::refresh`] stores it.
fn cache_key(address: &str) -> String {
    address.parse().as_ref().map_or_else(|_| address.to_owned(), Address::to_string)
}

impl Lookup {
    /// A lookup whose result is known already.
    pub(super) fn ready(found: Found) -> Self {
        let (answer, lookup) = sync_channel(1);
        // The channel has capacity for one result, so this does not block.
        let _ = answer.send(found);
        Self(lookup)
    }

    /// Answer of the DNS server, if it has come.
    pub(super) fn poll(&self) -> Option<Found> {
        match self.0.try_recv() {
            Ok(found) => Some(found),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => Some(Err(io::Error::other("DNS lookup failed"))),
        }
    }
}

/// Error text for a DNS server that does not answer in time.
pub(super) const DNS_TIMEOUT_ERROR: &str = "DNS lookup timed out";
