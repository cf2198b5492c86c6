//! The three cluster records for serving browsers: the web CA, the members' URLs, and the public certificate.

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

/// The `--web-url` setting of each member that has one, by node id.
///
/// All nodes need these URLs, because a page that was loaded from one node connects to another when the first fails, and
/// the other node must then accept the page's origin.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Urls(pub(super) BTreeMap<u64, String>);

impl Record for Urls {
    const ID: RecordId = RecordId::WebUrls;
    type Secret = ();
}

/// The cluster's certificate from a public CA, which either an operator or the built-in ACME client renews.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct PublicCertificate {
    /// The DNS name that leads to all nodes, such as `chat.example.org`.
    pub(super) name: String,
    /// The certificate chain in DER, with the leaf first. With ACME it is empty until the first order has succeeded.
    pub(super) chain: Vec<Vec<u8>>,
    /// Pin of the cluster CA that was active when the chain was stored. After a rotation of the cluster CA the certificate
    /// is due for renewal, because whoever stole the old CA's key could decrypt the certificate's key too.
    pub(super) issued_under: Option<[u8; 16]>,
    /// The state of the built-in ACME client; `None` if the operator renews the certificate.
    pub(super) acme: Option<Acme>,
}

/// The settings and the progress of the built-in ACME client.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Acme {
    /// URL of the ACME directory of the certificate authority.
    pub(super) directory: String,
    /// The email address to register with a new ACME account, without `mailto:`.
    pub(super) contact: Option<String>,
    /// Thumbprint (RFC 7638) of the ACME account's key; `None` if an account has to be created.
    pub(super) thumbprint: Option<String>,
    /// Pin of the cluster CA that was active when the ACME account was created. After a rotation of the cluster CA the
    /// account is replaced, because whoever stole the old CA's key could decrypt the account's key too.
    pub(super) cluster_ca: [u8; 16],
    /// URL of the ACME order that is in progress, at which a new leader continues.
    pub(super) order: Option<String>,
    /// Number of attempts since the last order that got a certificate for all names. The backoff grows with it.
    pub(super) attempts: u32,
    /// The cluster time before which no new attempt begins, in milliseconds since 1970.
    pub(super) next_attempt_ms: u64,
    /// Why the last attempt has failed; `None` while an attempt is running, and after a success.
    pub(super) error: Option<String>,
    /// Host names that have been part of a failed order since the last certificate was issued. An urgent order leaves them
    /// out, except for the name that all nodes share.
    pub(super) refused: BTreeSet<String>,
}

/// The encrypted part of the [`PublicCertificate`] record. A field is empty if the key that it would hold does not exist.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct CertificateKeys {
    /// The private key of the present certificate, in DER.
    pub(super) leaf: Vec<u8>,
    /// The ACME account's URL and private key, as the JSON form of `instant_acme::AccountCredentials`.
    pub(super) account: String,
    /// The private key of the certificate that is being ordered, in DER.
    pub(super) next_leaf: Vec<u8>,
}

impl Record for PublicCertificate {
    const ID: RecordId = RecordId::PublicCertificate;
    type Secret = CertificateKeys;
}

impl PublicCertificate {
    /// Combines the chain with its private key for rustls; `None` if either is missing, or if they do not match.
    pub(super) fn certified_key(&self, keys: &CertificateKeys) -> Option<CertifiedKey> {
        let chain = self.chain.iter().cloned().map(Into::into).collect();
        CertifiedKey::from_der(chain, keys.leaf.clone().try_into().ok()?, &provider()).ok()
    }
}

#[cfg(test)]
mod tests {
    use wire::replication::encode;

    use super::*;

    #[test]
    fn records_keep_the_bytes_of_release_0_1_0() {
        assert_eq!(encode(&Urls([(7, "u".into())].into())), b"\x01\x01\x07\x01u");

        let keys = CertificateKeys { leaf: vec![2], account: "a".into(), next_leaf: vec![3] };
        assert_eq!(encode(&keys), b"\x01\x01\x02\x01a\x01\x03");

        let acme = Acme {
            directory: "d".into(),
            contact: Some("c".into()),
            thumbprint: Some("t".into()),
            cluster_ca: [8; 16],
            order: Some("o".into()),
            attempts: 4,
            next_attempt_ms: 5,
            error: Some("e".into()),
            refused: ["r".into()].into(),
        };
        let public =
            PublicCertificate { name: "n".into(), chain: vec![vec![6]], issued_under: Some([9; 16]), acme: Some(acme) };
        let expected: [&[u8]; 5] = [
            b"\x01\x01n\x01\x01\x06\x01",
            &[9; 16],
            b"\x01\x01d\x01\x01c\x01\x01t",
            &[8; 16],
            b"\x01\x01o\x04\x05\x01\x01e\x01\x01r",
        ];
        assert_eq!(encode(&public), expected.concat());
    }
}
