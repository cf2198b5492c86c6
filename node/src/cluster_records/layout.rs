//! The bytes of a cluster record (ADR 64).
//!
//! A stored value is either empty, which means that the record was deleted, or an [`Envelope`] that holds the record's
//! public part and its encrypted secret. The envelope and each of the two parts begin with a layout version byte.
//! Version 1 is the layout of release 0.1.0: the byte 1, then the value in postcard, and nothing after that.
//!
//! To change the fields of a record, give the changed part the version byte 2, and keep the decoder for version 1, which
//! databases and backups still hold. Appending a field to version 1 does not work, because stored values lack it.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wire::DecodeError;

/// The first byte of every envelope and part that this release writes.
const LAYOUT_VERSION: u8 = 1;

// Layout 1 is encoded by `wire::replication`, whose version byte serves as the layout version.
const _: () = assert!(wire::replication::VERSION == LAYOUT_VERSION, "layout 1 needs an encoder of its own now");

/// The outer structure of every record. It does not depend on the record's type, so the leader can re-encrypt any
/// secret for a new cluster CA without decoding the two parts.
#[derive(Serialize, Deserialize)]
pub(super) struct Envelope {
    /// The encoded public part.
    pub(super) public: Vec<u8>,
    /// The encrypted part; `None` for a record whose type has no secret.
    pub(super) secret: Option<SealedSecret>,
}

/// A secret that is encrypted with a key derived from the private key of a cluster CA.
#[derive(Serialize, Deserialize)]
pub(super) struct SealedSecret {
    /// Pin (public key hash) of the cluster CA whose key decrypts `ciphertext`.
    pub(super) ca_pin: [u8; 16],
    /// The encoded secret, after [`Ca::seal`](node_consensus::trust::ca::Ca::seal).
    pub(super) ciphertext: Vec<u8>,
}

/// Why an envelope, a public part or a decrypted secret does not decode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LayoutError {
    /// The first byte, which this variant holds, is not a layout version that this release knows.
    #[error("has layout version {0}, which this release does not know")]
    UnknownVersion(u8),
    /// The bytes end early, go on after the value, or do not fit the value's type.
    #[error("is malformed ({0})")]
    Malformed(DecodeError),
}

/// Encodes an envelope, a public part or a secret in layout version 1.
pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    wire::replication::encode(value)
}

/// Decodes an envelope, a public part or a secret. The value must fill `bytes` exactly.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, LayoutError> {
    match bytes.first() {
        Some(&LAYOUT_VERSION) | None => wire::replication::decode(bytes).map_err(LayoutError::Malformed),
        Some(&version) => Err(LayoutError::UnknownVersion(version)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn envelope_keeps_the_bytes_of_release_0_1_0() {
        let mut envelope = Envelope { public: encode(&5_u64), secret: None };
        assert_eq!(encode(&envelope), [1, 2, 1, 5, 0]);

        envelope.secret = Some(SealedSecret { ca_pin: [7; 16], ciphertext: vec![8, 9] });
        assert_eq!(encode(&envelope), [&[1, 2, 1, 5, 1][..], &[7; 16], &[2, 8, 9]].concat());
    }
}
