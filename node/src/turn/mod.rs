//! The optional TURN relay for calls (ADR 80). The relay is another program, such as coturn. Nodes store its URLs and its
//! secret in a cluster record, issue credentials for it, and check it.
//!
//! * [`url`]: the relay's URLs.
//! * [`credentials`]: the shared secret, and the credentials that are derived from it.
//! * [`check`]: the TURN client of `node doctor`. It uses [`connection`] for the sockets, and [`stun`] for the messages.

mod check;
mod connection;
mod credentials;
mod stun;
mod url;

use std::sync::Arc;

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::program::NODE;
use serde::{Deserialize, Serialize};

use self::check::Check;
pub use self::credentials::{Credentials, InvalidSecret, SharedSecret};
pub use self::url::{TurnUrl, UrlError};
use crate::cluster_records::{Record, RecordError, RecordId, Records, Stored, UnreadableRecord};
use crate::network::outbound::Outbound;

/// Most URLs of a cluster: two relays, each with UDP, TCP and TLS. A browser makes an allocation for each URL.
const URLS_MAX: usize = 6;

/// The user id in the credentials of a check. No account has it, so checks do not count towards anybody's quota.
const CHECK_USER: u64 = 0;

/// The public part of the cluster record.
#[derive(Serialize, Deserialize)]
struct Settings {
    urls: Vec<TurnUrl>,
}

impl Record for Settings {
    const ID: RecordId = RecordId::Turn;
    type Secret = SharedSecret;
}

/// A relay for which credentials can be issued.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Relay {
    /// One to six URLs, all of which accept the same credentials.
    pub urls: Vec<TurnUrl>,
    /// The secret from which credentials are derived.
    pub secret: SharedSecret,
}

/// An operator's change to the relay.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Replaces the URLs and the secret.
    Set(Relay),
    /// Deletes both.
    Remove,
}

/// The answer to `node calls`.
#[derive(Debug, Serialize, Deserialize)]
pub struct TurnStatus {
    /// The relay's URLs; empty if the cluster has none.
    pub turn_urls: Vec<TurnUrl>,
    /// Descriptions of what an operator should look at.
    pub warnings: Vec<String>,
}

/// The result of checking all URLs. Each text has its remedy.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RelayFindings {
    /// Reasons why calls cannot rely on the relay.
    pub faults: Vec<String>,
    /// Probable mistakes in the setup of a relay that works.
    pub advice: Vec<String>,
    /// Whether the relay has accepted this node's credentials at all of its URLs.
    pub has_passed: bool,
}

/// Why the relay could not be shown or changed.
#[derive(Debug, thiserror::Error)]
pub enum ManageError {
    /// The change has no URL, or too many.
    #[error("nothing was changed: give 1 to {URLS_MAX} URLs")]
    UrlCount,
    /// The relay cannot be shown, because its cluster record does not decode.
    #[error(transparent)]
    Unreadable(#[from] UnreadableRecord),
    /// The record could not be written.
    #[error(transparent)]
    Record(#[from] RecordError),
}

/// Why this node cannot issue credentials, although the cluster has a relay.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    /// The cluster record does not decode.
    #[error(transparent)]
    Unreadable(#[from] UnreadableRecord),
    /// The cluster CA whose key encrypted the secret is gone.
    #[error(
        "calls use no relay, because a restore without the keys has lost its secret. Run `{NODE} calls turn` again"
    )]
    SecretLost,
    /// This node lacks the key of the cluster CA, which only voters receive.
    #[error("calls through this server use no relay until it has the cluster's keys, which it gets as a voter")]
    AwaitsKey,
}

/// A running node's access to the relay.
#[derive(Debug)]
pub struct Turn {
    records: Arc<Records>,
    /// The source of the root certificates for `turns:` URLs.
    outbound: Arc<Outbound>,
    entropy: Entropy,
}

impl Turn {
    /// Registers the cluster record. This does no I/O.
    pub fn new(records: Arc<Records>, outbound: Arc<Outbound>, entropy: Entropy) -> Arc<Turn> {
        records.register::<Settings>();
        Arc::new(Turn { records, outbound, entropy })
    }

    /// The relay as of the last log entry that this node has applied; `None` if the cluster has none.
    ///
    /// # Errors
    /// See [`Unusable`].
    pub fn relay(&self) -> Result<Option<Relay>, Unusable> {
        relay_in(self.records.read()?)
    }

    /// The warning for `node status` if the secret is lost. That command lists unreadable records by itself, and a
    /// missing key needs no operator.
    pub fn warning(&self) -> Option<String> {
        match self.relay() {
            Err(lost @ Unusable::SecretLost) => Some(lost.to_string()),
            Ok(_) | Err(Unusable::Unreadable(_) | Unusable::AwaitsKey) => None,
        }
    }

    /// Handles `node calls`: applies the operator's `change` if there is one, and returns the resulting status.
    ///
    /// # Errors
    /// See [`ManageError`].
    pub async fn manage(&self, change: Option<Change>) -> Result<TurnStatus, ManageError> {
        if let Some(change) = change {
            self.apply(change).await?;
        }
        let turn_urls = self.records.read::<Settings>()?.value.map(|settings| settings.urls).unwrap_or_default();
        let warnings = self.relay().err().iter().map(ToString::to_string).collect();
        Ok(TurnStatus { turn_urls, warnings })
    }

    async fn apply(&self, change: Change) -> Result<(), ManageError> {
        self.records.barrier().await?;
        let revision = self.records.revision(Settings::ID);
        match change {
            Change::Set(Relay { urls, .. }) if !(1..=URLS_MAX).contains(&urls.len()) => Err(ManageError::UrlCount),
            Change::Set(Relay { urls, secret }) => {
                Ok(self.records.write(revision, &Settings { urls }, &secret).await?)
            }
            Change::Remove => Ok(self.records.delete::<Settings>(revision).await?),
        }
    }

    /// Contacts the relay at all of its URLs at once, with credentials that are issued at the cluster time `now_ms`.
    pub async fn check(&self, now_ms: u64) -> RelayFindings {
        let mut findings = RelayFindings::default();
        let Relay { urls, secret } = match self.relay() {
            Ok(Some(relay)) => relay,
            Ok(None) => return findings,
            Err(waiting @ Unusable::AwaitsKey) => {
                return RelayFindings { advice: vec![waiting.to_string()], ..findings };
            }
            Err(error) => return RelayFindings { faults: vec![error.to_string()], ..findings },
        };

        let credentials = secret.credentials(CHECK_USER, now_ms);
        let check = Check { credentials, outbound: &self.outbound, entropy: self.entropy };
        let results = join_all(urls.iter().map(|url| check.run(url))).await;
        for (url, result) in urls.iter().zip(results) {
            match result {
                Ok(None) => {}
                Ok(Some(advice)) => findings.advice.push(format!("{url}: {advice}")),
                Err(fault) => findings.faults.push(format!("{url}: {fault}")),
            }
        }
        findings.has_passed = findings.faults.is_empty();
        findings
    }
}

fn relay_in(stored: Stored<Settings>) -> Result<Option<Relay>, Unusable> {
    let Some(Settings { urls }) = stored.value else { return Ok(None) };
    match stored.secret {
        Some(secret) => Ok(Some(Relay { urls, secret })),
        None if stored.is_secret_lost => Err(Unusable::SecretLost),
        None => Err(Unusable::AwaitsKey),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use wire::replication::{decode, encode};

    use super::*;

    #[test]
    fn record_keeps_its_bytes() {
        let settings = Settings { urls: vec!["turn:a".parse().unwrap()] };
        assert_eq!(encode(&settings), b"\x01\x01\x06turn:a");
        assert_eq!(decode::<Settings>(&encode(&settings)).unwrap().urls, settings.urls);

        let secret = SharedSecret::try_from("0123456789abcdef".to_owned()).unwrap();
        assert_eq!(encode(&secret), b"\x01\x100123456789abcdef");
        assert_eq!(decode(&encode(&secret)), Ok(secret));
    }

    #[test]
    fn lost_secret_differs_from_a_missing_key_and_from_no_relay() {
        let without_secret = |is_secret_lost| {
            relay_in(Stored { value: Some(Settings { urls: Vec::new() }), is_secret_lost, ..Stored::default() })
        };
        assert_matches!(without_secret(true), Err(Unusable::SecretLost));
        assert_matches!(without_secret(false), Err(Unusable::AwaitsKey));
        assert_matches!(relay_in(Stored::default()), Ok(None));
    }
}
