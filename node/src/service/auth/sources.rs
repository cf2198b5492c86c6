//! A node's access to the external sources of identity: the LDAP directory and the OpenID Connect provider (ADR 67).
//!
//! The settings of both are cluster records, and so is the key that encrypts the users' TOTP secrets.

use std::io;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::Clock;
use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, TokenBuckets};
use serde::{Deserialize, Serialize};
use sign_in::Identity;
use sign_in::ldap::{self, Directory, DirectoryError, Key};
use sign_in::oidc::{self, Provider, ProviderError};
use tokio::sync::watch;
use wire::replication::rpc::GossipEvent;
use zeroize::Zeroizing;

use super::bind_throttle::{BindThrottle, CounterId, Throttled};
use crate::cluster_records::{Record, RecordId, Records, UnreadableRecord};
use crate::network::outbound::{Outbound, printable};
use crate::web_identity::Site;

/// How long `node status` shows a warning after a request to the directory or the provider has failed.
const WARNING_LIFETIME: Duration = Duration::from_mins(30);

/// Rate limit for the logins that the clients in one IP network may attempt at the directory and the provider. The burst
/// is large enough for a school whose pupils share one address.
const LOGIN_RATE: Rate = Rate::per_second(600, 10);

impl Record for Directory {
    const ID: RecordId = RecordId::Directory;
    /// The password of the directory's service account.
    type Secret = String;
}

impl Record for Provider {
    const ID: RecordId = RecordId::Provider;
    /// The OpenID Connect client secret.
    type Secret = String;
}

/// The cluster record whose secret part is the key that encrypts the users' TOTP secrets. Its public part is empty.
#[derive(Serialize, Deserialize)]
pub(crate) struct FactorKey;

impl Record for FactorKey {
    const ID: RecordId = RecordId::FactorKey;
    type Secret = [u8; 32];
}

/// An external system that verifies who a person is.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    /// The LDAP directory.
    Directory,
    /// The OpenID Connect provider.
    Provider,
}

/// Reasons why the LDAP directory or the OpenID Connect provider could not be asked.
///
/// The messages are for operators only, because they describe the internal network.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SourceError {
    #[error("no such source is set up")]
    NotConfigured,
    #[error("this server cannot decrypt its secret. After a restore without the keys, set it again")]
    SecretUnavailable,
    #[error(transparent)]
    Unreadable(#[from] UnreadableRecord),
    #[error("timed out")]
    Timeout,
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Provider(#[from] ProviderError),
}

/// The result of checking a password at the LDAP directory.
pub(crate) enum BindOutcome {
    /// The directory has accepted the password of this person.
    Accepted(Identity),
    /// The name is unknown, the password is wrong, or the person's entry has had too many wrong passwords. Clients must not
    /// be able to tell these cases apart.
    Rejected,
    /// Too many wrong passwords were tried with this name, so this password was not sent to the directory.
    Throttled { retry_after: Duration },
}

/// Creates clients for the directory and the provider, and holds this node's rate limits and warnings for them.
#[derive(Debug)]
pub(crate) struct Sources {
    pub(crate) records: Arc<Records>,
    clock: Clock,
    outbound: Arc<Outbound>,
    site: watch::Receiver<Arc<Site>>,
    /// All LDAP clients of this node share this value as their [`ldap::Client::preferred`].
    preferred_url: Arc<AtomicUsize>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    login_rate: TokenBuckets<Network>,
    bind_throttle: BindThrottle,
    warnings: Warnings,
}

impl Sources {
    pub(crate) fn new(
        clock: Clock,
        records: Arc<Records>,
        outbound: Arc<Outbound>,
        site: watch::Receiver<Arc<Site>>,
    ) -> Sources {
        records.register::<Directory>();
        records.register::<Provider>();
        records.register::<FactorKey>();
        let state = State {
            login_rate: TokenBuckets::new(LOGIN_RATE),
            bind_throttle: BindThrottle::new(),
            warnings: Warnings::default(),
        };
        Sources { records, clock, outbound, site, preferred_url: Arc::default(), state: state.into() }
    }

    /// Whether an operator has configured `source`, according to the log entries that this node has applied.
    ///
    /// A source whose settings cannot be read counts as configured. Creating its client then reports the defect.
    pub(crate) fn is_configured(&self, source: Source) -> bool {
        match source {
            Source::Directory => self.records.read::<Directory>().map_or(true, |stored| stored.value.is_some()),
            Source::Provider => self.records.read::<Provider>().map_or(true, |stored| stored.value.is_some()),
        }
    }

    /// A number that increases whenever the settings of the directory or of the provider change.
    pub(crate) fn revision(&self) -> u64 {
        self.records.revision(RecordId::Directory) + self.records.revision(RecordId::Provider)
    }

    /// Creates an LDAP client with the stored settings.
    ///
    /// # Errors
    /// No directory is configured, its record is unreadable, or this node cannot decrypt the service account's password.
    pub(crate) fn ldap_client(&self) -> Result<ldap::Client, SourceError> {
        let stored = self.records.read::<Directory>()?;
        let directory = stored.value.ok_or(SourceError::NotConfigured)?;
        let password = stored.secret.ok_or(SourceError::SecretUnavailable)?;
        Ok(self.ldap_client_with(directory, password))
    }

    /// Creates an LDAP client with the given settings, which lets an operator test them before they are stored.
    pub(crate) fn ldap_client_with(&self, directory: Directory, password: String) -> ldap::Client {
        ldap::Client { directory, password: password.into(), preferred: self.preferred_url.clone() }
    }

    /// Creates an OpenID Connect client with the stored settings.
    ///
    /// # Errors
    /// No provider is configured, its record is unreadable, or this node cannot decrypt the client secret.
    pub(crate) fn oidc_client(&self) -> Result<oidc::Client, SourceError> {
        let stored = self.records.read::<Provider>()?;
        let provider = stored.value.ok_or(SourceError::NotConfigured)?;
        let secret = stored.secret.ok_or(SourceError::SecretUnavailable)?;
        Ok(self.oidc_client_with(provider, secret))
    }

    /// Creates an OpenID Connect client with the given settings, which lets an operator test them before they are stored.
    pub(crate) fn oidc_client_with(&self, provider: Provider, secret: String) -> oidc::Client {
        let outbound = self.outbound.clone();
        let send = move |request: http::Request<Vec<u8>>| -> oidc::Response {
            let outbound = outbound.clone();
            Box::pin(async move {
                let response = outbound.send(request.map(Into::into)).await.map_err(io::Error::other)?;
                Ok(response.map(Into::into))
            })
        };
        oidc::Client { provider, secret, send: Box::new(send) }
    }

    /// The URLs to which the provider may send a browser back after a login. The list is never empty, and begins with the
    /// cluster's main URL.
    pub(crate) fn redirect_uris(&self) -> Vec<String> {
        let site = self.site.borrow();
        let mut uris = vec![format!("{}/", site.url)];
        uris.extend(site.urls.iter().filter(|url| **url != site.url).map(|url| format!("{url}/")));
        uris
    }

    /// Counts one login against the rate limit of the client's `network`, and returns whether the limit allows it.
    pub(crate) fn admit(&self, network: Network) -> bool {
        self.state().login_rate.take(network, 1, self.clock.monotonic()).is_ok()
    }

    /// Finds the person that `key` names in the LDAP directory, and checks their password with a bind.
    ///
    /// After too many wrong passwords the bind is skipped, because the directory might lock the account. `send_gossip` is
    /// called with the events that let the other nodes count this attempt too.
    ///
    /// # Errors
    /// The directory is not configured, or does not answer properly.
    pub(crate) async fn bind(
        &self,
        key: Key,
        password: Zeroizing<String>,
        send_gossip: impl Fn(Vec<GossipEvent>),
    ) -> Result<BindOutcome, SourceError> {
        let client = self.ldap_client()?;
        let count_attempt = |counter: CounterId| -> Result<(), Throttled> {
            let now = self.clock.monotonic();
            self.state().bind_throttle.count_attempt(counter, client.directory.failures_max, now)?;
            send_gossip(vec![counter.attempt_event()]);
            Ok(())
        };

        let key_counter = CounterId::of_search_key(&key);
        let entry = client.find(vec![key]).await?.pop().flatten();
        if let Err(Throttled { retry_after }) = count_attempt(key_counter) {
            return Ok(BindOutcome::Throttled { retry_after });
        }
        let Some(entry) = entry else { return Ok(BindOutcome::Rejected) };

        // A throttled entry is reported like a wrong password. The directory finds one entry under several spellings of a
        // name, so answering "throttled" to a spelling that has not been tried yet would reveal that the person exists.
        let entry_counter = CounterId::of_entry(&entry.identity.subject);
        if count_attempt(entry_counter).is_err() {
            return Ok(BindOutcome::Rejected);
        }
        if !client.verify(entry.dn, password).await? {
            return Ok(BindOutcome::Rejected);
        }

        let resets = vec![key_counter.success_event(), entry_counter.success_event()];
        self.handle_gossip(&resets);
        send_gossip(resets);
        Ok(BindOutcome::Accepted(entry.identity))
    }

    /// Updates this node's counters of failed LDAP binds from the events in `gossip`.
    pub(crate) fn handle_gossip(&self, gossip: &[GossipEvent]) {
        let now = self.clock.monotonic();
        let mut state = self.state();
        for event in gossip {
            state.bind_throttle.handle_event(event, now);
        }
    }

    /// Stores a warning about `source` for `node status`, in place of any earlier warning about the same source.
    pub(crate) fn set_warning(&self, source: Source, text: &str) {
        self.state().warnings.set(source, text, self.clock.monotonic());
    }

    /// Removes the warning about `source` from `node status`.
    pub(crate) fn clear_warning(&self, source: Source) {
        self.state().warnings.clear(source);
    }

    /// The latest warning about the directory and the latest about the provider, if younger than [`WARNING_LIFETIME`].
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.state().warnings.recent(self.clock.monotonic())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The latest warning for operators about each [`Source`].
#[derive(Debug, Default)]
struct Warnings {
    directory: Option<Warning>,
    provider: Option<Warning>,
}

#[derive(Debug)]
struct Warning {
    text: String,
    raised_at: Instant,
}

impl Warnings {
    fn set(&mut self, source: Source, text: &str, now: Instant) {
        *self.slot_of(source) = Some(Warning { text: printable(text), raised_at: now });
    }

    fn clear(&mut self, source: Source) {
        *self.slot_of(source) = None;
    }

    fn recent(&self, now: Instant) -> Vec<String> {
        let all = self.directory.iter().chain(&self.provider);
        all.filter(|warning| now - warning.raised_at < WARNING_LIFETIME).map(|warning| warning.text.clone()).collect()
    }

    fn slot_of(&mut self, source: Source) -> &mut Option<Warning> {
        match source {
            Source::Directory => &mut self.directory,
            Source::Provider => &mut self.provider,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_source_does_not_hide_the_failure_of_the_other() {
        let now = Clock::system().monotonic();
        let mut warnings = Warnings::default();

        warnings.set(Source::Provider, "oidc", now);
        warnings.set(Source::Directory, "ldap", now);
        assert_eq!(warnings.recent(now), ["ldap", "oidc"]);

        warnings.clear(Source::Directory);
        assert_eq!(warnings.recent(now), ["oidc"]);
        assert!(warnings.recent(now + WARNING_LIFETIME).is_empty());
    }
}
