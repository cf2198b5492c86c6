//! The list of cluster records, and the trait by which a feature defines one.

use std::fmt;

use clap::ValueEnum;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Identifies a cluster record. The number is its id in the Raft log and in `state.db`. Operators see and type the
/// name of the variant in kebab case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum RecordId {
    /// The cluster's own certificate authority for browsers, and the certificate that it has issued
    WebCa = 0,
    /// The `--web-url` of each server
    WebUrls = 1,
    /// The certificate from a public certificate authority, and the ACME account
    PublicCertificate = 2,
    /// The settings and keys for push notifications
    Push = 3,
    /// The position in the chat's history up to which push notifications were sent
    PushCursor = 4,
    /// The settings for signing in with an LDAP directory
    Directory = 5,
    /// The settings for signing in with an OpenID Connect provider
    Provider = 6,
    /// The key that encrypts the users' secrets for two-factor authentication
    FactorKey = 7,
    /// The client certificate and its key for the LDAP directory
    DirectoryCertificate = 8,
    /// The URLs and the secret of the TURN relay for calls
    Turn = 9,
    /// The recovery passphrase, which encrypts the backups
    Passphrase = 10,
    /// The push notifications that wait for a retry, or to be merged with later ones
    PushBacklog = 11,
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no variant is skipped").get_name())
    }
}

/// A cluster record. The implementing type is the record's public part, which is stored without encryption.
///
/// The serialized form of this type and of [`Record::Secret`] is stored on disk and read by later releases, so no field
/// may be added, removed or reordered. [`super::layout`] describes how to introduce another form.
pub trait Record: Serialize + DeserializeOwned {
    /// The id under which the record is stored.
    const ID: RecordId;
    /// The part of the record that is stored encrypted, or `()` if there is none. A learner has no key to encrypt
    /// with, so it can write only records without a secret.
    type Secret: Serialize + DeserializeOwned;
}

/// Whether records of type `R` have an encrypted part.
pub(super) fn has_secret<R: Record>() -> bool {
    size_of::<R::Secret>() > 0
}

/// A readable cluster record, as of the last log entry that this node has applied.
pub struct Stored<R: Record> {
    /// Number of writes to the record so far, including deletions. A write must name the revision that it replaces.
    pub revision: u64,
    /// The public part; `None` if the record was never written or was deleted.
    pub value: Option<R>,
    /// The decrypted secret; `None` if there is no secret, or if this node lacks the key that encrypted it.
    pub secret: Option<R::Secret>,
    /// Whether the secret was encrypted with the key of a cluster CA that has been retired, so that this node will
    /// never get that key. This happens after a restore from a backup without keys.
    pub is_secret_lost: bool,
}

impl<R: Record> Stored<R> {
    /// Whether the record has a secret that other nodes can decrypt, but this node cannot yet. Such a secret must not be
    /// replaced by a new one.
    pub fn awaits_key(&self) -> bool {
        has_secret::<R>() && self.value.is_some() && self.secret.is_none() && !self.is_secret_lost
    }
}

impl<R: Record> Default for Stored<R> {
    fn default() -> Self {
        Stored { revision: 0, value: None, secret: None, is_secret_lost: false }
    }
}
