//! The cluster records for browsers.

use std::collections::{BTreeMap, BTreeSet};

use node_consensus::trust::chains::provider;
use node_consensus::trust::web_ca::{WebCa, WebKeys};
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};

use crate::cluster_records::{Record, RecordId};

impl Record for WebCa {
    const ID: RecordId = RecordId::WebCa;
    type Secret = WebKeys;
}

/// `--web-url` by node id. It is replicated because a page from a dead node must be accepted by the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Urls(pub(super) BTreeMap<u64, String>);

impl Record for Urls {
    const ID: RecordId = RecordId::WebUrls;
    type Secret = ();
}

/// The cluster's certificate from a public CA.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct PublicCertificate {
    /// The DNS name that all nodes share.
    pub(super) name: String,
    /// DER certificates, the leaf first. It is empty until the first order has succeeded.
    pub(super) chain: Vec<Vec<u8>>,
    /// Pin of the cluster CA at the time of the chain. With another, it is renewed, because a thief may have its key.
    pub(super) issued_under: Option<[u8; 16]>,
    /// `None` if the operator renews it.
    pub(super) acme: Option<Acme>,
}

/// Settings and progress of the built-in ACME client.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Acme {
    pub(super) directory: String,
    /// An email address.
    pub(super) contact: Option<String>,
    /// Thumbprint of the account's key (RFC 7638), once there is one.
    pub(super) thumbprint: Option<String>,
    /// Pin of the cluster CA under which the account was made. A thief of that CA's key has the account too.
    pub(super) cluster_ca: [u8; 16],
    /// URL of the order in progress.
    pub(super) order: Option<String>,
    /// Attempts since the last success.
    pub(super) attempts: u32,
    /// Cluster time before which no attempt begins.
    pub(super) next_attempt_ms: u64,
    /// Why the last attempt has failed; `None` while one is running.
    pub(super) error: Option<String>,
    /// Names of members that the CA has refused since the last success.
    pub(super) refused: BTreeSet<String>,
}

/// Private keys are DER, and empty while there is none.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct CertificateKeys {
    pub(super) leaf: Vec<u8>,
    /// The ACME account's URL and key, as JSON.
    pub(super) account: String,
    /// The key of the certificate that is being ordered.
    pub(super) next_leaf: Vec<u8>,
}

impl Record for PublicCertificate {
    const ID: RecordId = RecordId::PublicCertificate;
    type Secret = CertificateKeys;
}

impl PublicCertificate {
    /// The chain with its key; `None` if they do not belong together.
    pub(super) fn certified_key(&self, keys: &CertificateKeys) -> Option<CertifiedKey> {
        let chain = self.chain.iter().cloned().map(Into::into).collect();
        CertifiedKey::from_der(chain, keys.leaf.clone().try_into().ok()?, &provider()).ok()
    }
}
