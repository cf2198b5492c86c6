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
use node_storage::query::sign_in::GuessingNetwork;
use serde::{Deserialize, Serialize};
use sign_in::ClientCertificate;
use sign_in::ldap::{self, Directory, DirectoryError};
use sign_in::oidc::{self, Provider, ProviderError};
use tokio::sync::watch;

use crate::cluster_records::{Record, RecordId, Records, UnreadableRecord};
use crate::network::outbound::{Outbound, printable};
use crate::web_identity::Site;

/// How long `node status` shows a warning after a request to the directory or the provider has failed.
const WARNING_LIFETIME: Duration = Duration::from_mins(30);

/// Rate limit for the logins that the clients in one IP network may attempt at the directory and the provider. The burst
/// is large enough for a school whose pupils share one address.
const LOGIN_RATE: Rate = Rate::per_second(600, 10);

/// Longest time that a login waits for its turn within [`LOGIN_RATE`]. It leaves time for the login itself before the client
/// gives up.
const LOGIN_WAIT_MAX: Duration = Duration::from_secs(6);

/// Rate limit for each [`LogLine`]: once a minute.
const LOG_RATE: Rate = Rate::over(1, 1, 60);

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

/// The cluster record whose secret part is the client certificate for the directory. Its public part is empty.
#[derive(Serialize, Deserialize)]
pub(crate) struct DirectoryCertificate;

impl Record for DirectoryCertificate {
    const ID: RecordId = RecordId::DirectoryCertificate;
    type Secret = ClientCertificate;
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

/// Whose rate limit a login counts towards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum LoginClient {
    /// A client that nothing is known about.
    Network(Network),
    /// A client that knows the id of a device of the user with this id.
    User(u64),
    /// The logged-in device with this id.
    Session(u64),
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
    login_rate: TokenBuckets<LoginClient>,
    log_rate: TokenBuckets<LogLine>,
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
        records.register::<DirectoryCertificate>();
        records.register::<Provider>();
        records.register::<FactorKey>();
        let state = State {
            login_rate: TokenBuckets::new(LOGIN_RATE),
            log_rate: TokenBuckets::new(LOG_RATE),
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
        let settings = [RecordId::Directory, RecordId::DirectoryCertificate, RecordId::Provider];
        settings.into_iter().map(|id| self.records.revision(id)).sum()
    }

    /// Creates an LDAP client with the stored settings.
    ///
    /// # Errors
    /// No directory is configured, its record is unreadable, or this node cannot decrypt the service account's password.
    pub(crate) fn ldap_client(&self) -> Result<ldap::Client, SourceError> {
        let stored = self.records.read::<Directory>()?;
        let directory = stored.value.ok_or(SourceError::NotConfigured)?;
        let password = stored.secret.ok_or(SourceError::SecretUnavailable)?;
        let certificate = self.records.read::<DirectoryCertificate>()?;
        if certificate.value.is_some() && certificate.secret.is_none() {
            return Err(SourceError::SecretUnavailable);
        }
        Ok(self.ldap_client_with(directory, password, certificate.secret))
    }

    /// Creates an LDAP client with the given settings, which lets an operator test them before they are stored.
    pub(crate) fn ldap_client_with(
        &self,
        directory: Directory,
        password: String,
        certificate: Option<ClientCertificate>,
    ) -> ldap::Client {
        ldap::Client { directory, password: password.into(), certificate, preferred: self.preferred_url.clone() }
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

    /// Counts one login against the rate limit of `client`, and returns how long it has to wait for its turn. Returns `None`,
    /// and counts nothing, if that would be longer than [`LOGIN_WAIT_MAX`].
    ///
    /// Logins wait in line, because a flood would take every token before somebody whose login was refused tried again.
    pub(crate) fn reserve_turn(&self, client: LoginClient) -> Option<Duration> {
        let now = self.clock.monotonic();
        let login_rate = &mut self.state().login_rate;
        let wait = login_rate.check(&client, now).err().unwrap_or_default();
        if wait > LOGIN_WAIT_MAX {
            return None;
        }
        login_rate.force_take(client, 1, now);
        Some(wait)
    }

    /// Logs that a directory password from `network` was refused without being checked.
    pub(crate) fn log_refusal(&self, network: Network) {
        if self.may_log(LogLine::Refusal) {
            tracing::warn!(%network, "a directory login was refused, because of too many wrong passwords");
        }
    }

    /// Logs that `network` is trying many names.
    pub(crate) fn log_guessing(&self, network: Network) {
        if self.may_log(LogLine::Guessing) {
            tracing::warn!(%network, "many wrong directory passwords");
        }
    }

    fn may_log(&self, line: LogLine) -> bool {
        self.state().log_rate.take(line, 1, self.clock.monotonic()).is_ok()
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

/// Describes a guessing network for administrators and operators. Clients show the first sentence in a banner.
pub(crate) fn guessing_warning(GuessingNetwork { network, names }: &GuessingNetwork) -> String {
    format!(
        "Somebody at {network} is guessing passwords. They have tried {names} names of the directory. People can still log \
         in on devices that they have used before. Stop the guessing, and then resume any paused logins"
    )
}

/// The lines that a client can make this node log. Each is rate limited on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum LogLine {
    Refusal,
    Guessing,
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
