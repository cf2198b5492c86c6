//! Cross-signatures: members certify the keys of other nodes.
//!
//! A replica that was offline or has just joined may not know a member that dials it, and a certificate from the CA is
//! no proof ([`crate::raft::membership::keys`]). So each member also signs the others' keys with its own. A replica that knows one
//! of the signers by key can accept the node. A cross-signature by a removed server is ignored wherever the removal is
//! known.
//!
//! A cross-signature names the committed membership entry that lists the node. A replica that has applied that entry
//! goes by its own member list instead. So no cross-signature gets a node that is not listed past an up-to-date replica.
//!
//! A member that has lost its data also signs the key of its next identity (ADR 32). Only that [`Purpose`] lets a node
//! join, because every server holds cross-signatures by all others.

use rcgen::KeyPair;
use rustls::pki_types::CertificateDer;
use wire::replication::join::CrossSignature;

use super::ca::{Ca, CaError};
use crate::trust::certificate::{self, listed_name, successor_name};
use crate::trust::fingerprint::Fingerprint;

/// What a member says about the node whose key it signs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// That node is another member.
    Peer {
        /// Log index of an applied membership entry that lists the node. It is `None` if the signer had applied none, and
        /// in the cross-signatures of 0.2.0. Those open no link.
        listed_at: Option<u64>,
    },
    /// That node is to take the signer's place.
    Successor,
}

impl Purpose {
    /// The purpose that a cross-signature states. The signature is not checked.
    pub fn of(cross_signature: &CrossSignature, cluster_id: &str) -> Self {
        let certificate = CertificateDer::from(cross_signature.certificate.as_slice());
        if certificate::has_name(&certificate, successor_name(cluster_id)) {
            return Self::Successor;
        }
        Self::Peer { listed_at: certificate::listed_at(&certificate) }
    }

    /// Log index of the membership entry that lists the node, if the signer names one.
    pub fn listed_at(self) -> Option<u64> {
        match self {
            Self::Peer { listed_at } => listed_at,
            Self::Successor => None,
        }
    }
}

/// A member whose cross-signature of another node was verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CrossSigner {
    /// Id of the member.
    pub node: u64,
    /// See [`Purpose::listed_at`].
    pub listed_at: Option<u64>,
}

/// Cross-signs the key of `node`, for which `request` is a certificate request. `certificate` and `key` belong to the
/// member that cross-signs.
///
/// # Errors
/// The request is damaged or not signed by its own key.
pub fn cross_sign(
    certificate: CertificateDer<'static>,
    key: KeyPair,
    (node, request): (u64, &[u8]),
    cluster_id: &str,
    purpose: Purpose,
) -> Result<CrossSignature, CaError> {
    let by = certificate.to_vec();
    let further_names = match purpose {
        Purpose::Peer { listed_at } => Vec::from_iter(listed_at.map(listed_name)),
        Purpose::Successor => vec![successor_name(cluster_id)],
    };
    let certificate = Ca::from_parts(certificate, key).sign_with_names(request, node, cluster_id, &further_names)?;
    Ok(CrossSignature { by, certificate: certificate.to_vec() })
}

/// Id and key of the member that cross-signed this key of `node`. `None` if the cross-signature is for another node,
/// key or cluster, or was not signed by the member that it names.
pub fn cross_signer(
    cross_signature: &CrossSignature,
    (node, key): (u64, &Fingerprint),
    cluster_id: &str,
) -> Option<(u64, Fingerprint)> {
    let [by, certificate] =
        [&cross_signature.by, &cross_signature.certificate].map(|der| CertificateDer::from(der.as_slice()));
    let about =
        certificate::is_node(&certificate, node, cluster_id) && Fingerprint::of_certificate(&certificate)? == *key;
    if !about || !certificate::is_issued_by(&certificate, &by) {
        return None;
    }
    Some((certificate::node_in(&by, cluster_id)?, Fingerprint::of_certificate(&by)?))
}

/// Id of the member that a cross-signature names as its signer. The signature is not checked.
pub fn signer_id(cross_signature: &CrossSignature, cluster_id: &str) -> Option<u64> {
    certificate::node_in(&CertificateDer::from(cross_signature.by.as_slice()), cluster_id)
}

#[cfg(test)]
mod tests {
    use rcgen::PublicKeyData as _;

    use super::*;
    use crate::trust::ca::request;

    #[test]
    fn cross_signature_is_bound_to_node_key_and_cluster() {
        let ca = Ca::generate("c").unwrap();
        let certified = |node| {
            let key = KeyPair::generate().unwrap();
            let certificate = ca.sign(&request(&key).unwrap(), node, "c").unwrap();
            (certificate, key)
        };
        let ((member, member_key), (other, other_key)) = (certified(1), certified(2));
        let [fingerprint, others] =
            [&member_key, &other_key].map(|key| Fingerprint::of_key(&key.subject_public_key_info()));
        let purpose = Purpose::Peer { listed_at: Some(40) };
        let signed = cross_sign(member.clone(), member_key, (2, &request(&other_key).unwrap()), "c", purpose).unwrap();
        assert_eq!(Purpose::of(&signed, "c"), purpose);
        assert_eq!(cross_signer(&signed, (2, &others), "c"), Some((1, fingerprint)));
        assert_eq!(cross_signer(&signed, (3, &others), "c"), None, "another node");
        assert_eq!(cross_signer(&signed, (2, &fingerprint), "c"), None, "another key");
        assert_eq!(cross_signer(&signed, (2, &others), "d"), None, "another cluster");
        // Signed by the CA, as anybody with its key could do, and not by the member.
        let forged = CrossSignature { by: member.to_vec(), certificate: other.to_vec() };
        assert_eq!(cross_signer(&forged, (2, &others), "c"), None);
    }
}
