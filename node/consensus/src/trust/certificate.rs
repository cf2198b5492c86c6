//! Certificates of the cluster: the names in them, and the check that its CA issued them. No clock is read.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};

use super::chains::provider;
use super::fingerprint::Pin;

/// Moment as of which the validity of every certificate is checked: the first of January 2026.
///
/// It lies within the years that the CA writes into certificates (1975 to 4096). They never expire, so a clock could
/// only mislead: a board without a battery starts in 1970, with good data.
pub(super) const VALIDATION_TIME: UnixTime = UnixTime::since_unix_epoch(Duration::from_secs(1_767_225_600));

/// Name in the self-signed certificate of a joining node. Only its key is checked.
pub const JOINING_NODE_NAME: &str = "new-node.samira";

/// Name of the whole cluster in its certificates.
pub fn cluster_name(cluster_id: &str) -> String {
    format!("{cluster_id}.samira")
}

/// Name of one node in its certificate.
pub fn node_name(node: u64, cluster_id: &str) -> String {
    format!("n{node:016x}.{cluster_id}.samira")
}

/// Name of the cluster with the pin of one CA in front.
///
/// While two CAs are active, a client names it in its handshake (SNI), and the node shows the certificate of that CA.
pub fn pinned_name(pin: Pin, cluster_id: &str) -> String {
    format!("{pin}.{}", cluster_name(cluster_id))
}

/// Name with which a member marks the certificate of the node that is to take its place.
pub fn successor_name(cluster_id: &str) -> String {
    format!("successor.{}", cluster_name(cluster_id))
}

/// Name with which a member states that the membership entry at this log index lists the node of a certificate.
pub fn listed_name(index: u64) -> String {
    format!("{index}.listed")
}

/// The index in a certificate's [`listed_name`], if it has one. Its issuer is not checked here.
pub fn listed_at(certificate: &CertificateDer<'_>) -> Option<u64> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    parsed.valid_dns_names().find_map(|name| name.strip_suffix(".listed")?.parse().ok())
}

/// Whether a certificate is for this node of this cluster. Its issuer is not checked here.
pub fn is_node(certificate: &CertificateDer<'_>, node: u64, cluster_id: &str) -> bool {
    has_name(certificate, node_name(node, cluster_id))
}

/// Whether a certificate is valid for a DNS name. Its issuer is not checked here.
pub fn has_name(certificate: &CertificateDer<'_>, name: String) -> bool {
    let Ok(name) = ServerName::try_from(name) else { return false };
    EndEntityCert::try_from(certificate).is_ok_and(|parsed| parsed.verify_is_valid_for_subject_name(&name).is_ok())
}

/// Id of the cluster that a node's certificate is for. Its issuer is not checked here.
pub fn cluster_of(certificate: &CertificateDer<'_>) -> Option<String> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    let id = parsed.valid_dns_names().find_map(|name| name.strip_suffix(".samira").filter(|id| !id.contains('.')));
    id.map(ToOwned::to_owned)
}

/// Id of the node that a certificate of this cluster is for. Its issuer is not checked here.
pub fn node_in(certificate: &CertificateDer<'_>, cluster_id: &str) -> Option<u64> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    let suffix = format!(".{}", cluster_name(cluster_id));
    let id = |name: &str| u64::from_str_radix(name.strip_suffix(&suffix)?.strip_prefix('n')?, 16).ok();
    parsed.valid_dns_names().find_map(id).filter(|&id| is_node(certificate, id, cluster_id))
}

/// Whether the CA with the certificate `ca` issued this one.
pub fn is_issued_by(certificate: &CertificateDer<'_>, ca: &CertificateDer<'_>) -> bool {
    let Ok(anchor) = anchor_from_trusted_cert(ca) else { return false };
    let algorithms = provider().signature_verification_algorithms.all;
    EndEntityCert::try_from(certificate).is_ok_and(|certificate| {
        let usage = KeyUsage::server_auth();
        certificate.verify_for_usage(algorithms, &[anchor], &[], VALIDATION_TIME, usage, None, None).is_ok()
    })
}
