//! The directory and the provider of a running node, and the key for second factors (ADR 67).

use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::Clock;
use node_base::fairness::expiring_map::ExpiringMap;
use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, TokenBuckets};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use sign_in::Identity;
use sign_in::ldap::{self, Directory, Key};
use sign_in::oidc::{self, Provider};
use tokio::sync::watch;
use wire::replication::rpc::GossipEvent;
use zeroize::Zeroizing;

use crate::cluster_records::{Record, RecordId, Records, Stored};
use crate::network::outbound::{Outbound, printable};
use crate::web_identity::Site;

/// Time after the last failed bind at which an entry's count restarts, as is usual in Active Directory.
const BIND_WINDOW: Duration = Duration::from_mins(30);
const ENTRIES_MAX: usize = 1 << 16;

/// Logins that one network may cause at a source. A school behind one address fits into the burst.
const RATE: Rate = Rate::per_second(600, 10);

impl Record for Directory {
    const ID: RecordId = RecordId::Directory;
    type Secret = String;
}

impl Record for Provider {
    const ID: RecordId = RecordId::Provider;
    type Secret = String;
}

#[derive(Serialize, Deserialize)]
pub(crate) struct FactorKey;

impl Record for FactorKey {
    const ID: RecordId = RecordId::FactorKey;
    type Secret = [u8; 32];
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    Directory,
    Provider,
}

/// The last failure of each [`Source`], and its time.
#[derive(Debug, Default)]
struct Failures([Option<(Instant, String)>; 2]);

impl Failures {
    fn set(&mut self, source: Source, reason: Option<String>, now: Instant) {
        self.0[source as usize] = reason.map(|reason| (now, printable(&reason)));
    }

    fn recent(&self, now: Instant) -> Vec<String> {
        self.0.iter().flatten().filter(|(at, _)| now - *at < BIND_WINDOW).map(|(_, reason)| reason.clone()).collect()
    }
}

/// Result of a password check at the directory.
pub(crate) enum Bind {
    Right(Identity),
    Wrong,
    Throttled(Duration),
}

#[derive(Debug)]
pub(crate) struct Sources {
    pub(crate) records: Arc<Records>,
    clock: Clock,
    outbound: Arc<Outbound>,
    site: watch::Receiver<Arc<Site>>,
    preferred_url: Arc<AtomicUsize>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    rate: TokenBuckets<Network>,
    /// Binds since the last success on any node, for typed names and for entries. Kept apart, so that
    /// made-up names push no entry out.
    binds: [ExpiringMap<u64, u8>; 2],
    failures: Failures,
}

impl Sources {
    pub(crate) fn new(
        clock: Clock,
        records: Arc<Records>,
        outbound: Arc<Outbound>,
        site: watch::Receiver<Arc<Site>>,
    ) -> Sources {
        let state = State {
            rate: TokenBuckets::new(RATE),
            binds: [(); 2].map(|()| ExpiringMap::new(BIND_WINDOW, ENTRIES_MAX)),
            failures: Failures::default(),
        };
        Sources { records, clock, outbound, site, preferred_url: Arc::default(), state: state.into() }
    }

    /// The settings of a source, with its secret.
    pub(crate) fn settings<R: Record>(&self) -> Result<(R, R::Secret), String> {
        let Stored { value, secret, .. } = self.records.read::<R>();
        Ok((
            value.ok_or("no such source is set up")?,
            secret.ok_or("this server cannot decrypt its secret. After a restore without the keys, set it again")?,
        ))
    }

    /// A number that changes with the settings of either source.
    pub(crate) fn revision(&self) -> u64 {
        self.records.read::<Directory>().revision + self.records.read::<Provider>().revision
    }

    pub(crate) fn ldap(&self, (directory, password): (Directory, String)) -> ldap::Client {
        ldap::Client { directory, password: password.into(), preferred: self.preferred_url.clone() }
    }

    pub(crate) fn oidc(&self, (provider, secret): (Provider, String)) -> oidc::Client {
        let outbound = self.outbound.clone();
        let send = move |request: http::Request<Vec<u8>>| -> oidc::Response {
            let outbound = outbound.clone();
            Box::pin(async move {
                Ok(outbound.send(request.map(Into::into)).await.map_err(io::Error::other)?.map(Into::into))
            })
        };
        oidc::Client { provider, secret, send: Box::new(send) }
    }

    /// The pages to which a provider may send a browser back, the usual one first.
    pub(crate) fn redirect_uris(&self) -> Vec<String> {
        let site = self.site.borrow();
        [&site.url]
            .into_iter()
            .chain(site.urls.iter().filter(|url| **url != site.url))
            .map(|url| format!("{url}/"))
            .collect()
    }

    /// Takes one login from the rate limit of a network.
    pub(crate) fn admit(&self, network: Network) -> bool {
        self.state().rate.take(network, 1, self.clock.monotonic()).is_ok()
    }

    /// Checks a password at the directory, unless that might lock the account there.
    pub(crate) async fn bind(
        &self,
        key: Key,
        password: Zeroizing<String>,
        gossip: impl Fn(Vec<GossipEvent>),
    ) -> Result<Bind, String> {
        let client = self.ldap(self.settings()?);
        let typed = format!("{key:?}").to_lowercase();
        let found = client.find(vec![key]).await?.pop().flatten();
        // Only the limit for the typed name is disclosed. The directory accepts other spellings, which would show who exists.
        let name = counter(typed.as_bytes(), false);
        let attempt = |entry| {
            self.count_attempt(entry, client.directory.failures_max)
                .map(|()| gossip(vec![GossipEvent::Bound { entry, is_right: false }]))
        };
        if let Err(time) = attempt(name) {
            return Ok(Bind::Throttled(time));
        }
        let Some(found) = found else { return Ok(Bind::Wrong) };
        let entry = counter(&found.identity.subject, true);
        if attempt(entry).is_err() || !client.verify(found.dn, password).await? {
            return Ok(Bind::Wrong);
        }
        let success = [name, entry].map(|entry| GossipEvent::Bound { entry, is_right: true });
        self.handle_gossip(&success);
        gossip(success.into());
        Ok(Bind::Right(found.identity))
    }

    /// Counts an attempt as failed in advance, so that concurrent ones cannot exceed the limit. The error is the time to wait.
    fn count_attempt(&self, entry: u64, limit: u8) -> Result<(), Duration> {
        let now = self.clock.monotonic();
        let binds = &mut self.state().binds[entry as usize % 2];
        if let Some((last, _)) = binds.get(&entry, now).filter(|(_, count)| **count >= limit) {
            return Err(BIND_WINDOW.saturating_sub(now - last));
        }
        *binds.touch(entry, now) += 1;
        Ok(())
    }

    pub(crate) fn handle_gossip(&self, gossip: &[GossipEvent]) {
        for event in gossip {
            if let GossipEvent::Bound { entry, is_right } = *event {
                let mut state = self.state();
                let count = state.binds[entry as usize % 2].touch(entry, self.clock.monotonic());
                *count = if is_right { 0 } else { count.saturating_add(1) };
            }
        }
    }

    /// Keeps a failure of a source for `node status`, or forgets its last one.
    pub(crate) fn note_failure(&self, source: Source, reason: Option<String>) {
        self.state().failures.set(source, reason, self.clock.monotonic());
    }

    /// The last failure of each source, if it is recent.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.state().failures.recent(self.clock.monotonic())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Key of a name or an entry. Its lowest bit selects the table.
fn counter(bytes: &[u8], is_entry: bool) -> u64 {
    let digest = Sha256::digest(bytes);
    u64::from_le_bytes(std::array::from_fn(|at| digest[at])) << 1 | u64::from(is_entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_source_does_not_hide_the_failure_of_the_other() {
        let (mut failures, now) = (Failures::default(), Clock::system().monotonic());
        failures.set(Source::Provider, Some("oidc".into()), now);
        failures.set(Source::Directory, Some("ldap".into()), now);
        assert_eq!(failures.recent(now), ["ldap", "oidc"]);
        failures.set(Source::Directory, None, now);
        assert_eq!(failures.recent(now), ["oidc"]);
        assert!(failures.recent(now + BIND_WINDOW).is_empty());
    }
}
