//! The cluster's certificate authority: one key, made by the first node.
//!
//! Every voter keeps the key (mode 0600), so that machines can join after the first node is gone for good. The key is
//! never in a log entry, a snapshot or a log line.
//!
//! Certificates do not expire: a ship has no administrator to renew them, and possibly no right clock. A node is
//! removed by a committed entry, not by a date.

use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer};

use crate::trust::certificate::{cluster_name, node_name, pinned_name};
use crate::trust::fingerprint::{Fingerprint, Pin};

/// Failure to make a certificate.
#[derive(Debug, thiserror::Error)]
#[error("cannot make a certificate: {0}")]
pub struct CaError(#[from] rcgen::Error);

/// A certificate and its private key, which sign other certificates.
#[derive(Debug)]
pub struct Authority {
    certificate: CertificateDer<'static>,
    key: KeyPair,
}

impl Authority {
    /// Makes the authority of a new cluster.
    ///
    /// # Errors
    /// The random source failed.
    pub fn found(cluster_id: &str) -> Result<Self, CaError> {
        let key = new_key()?;
        let mut params = CertificateParams::new(vec![cluster_name(cluster_id)])?;
        params.distinguished_name = name(&format!("Samira cluster {cluster_id}"));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key)?.der().clone();
        Ok(Authority { certificate, key })
    }

    /// Takes an existing certificate and its key. A member that endorses others uses its own.
    pub fn from_parts(certificate: CertificateDer<'static>, key: KeyPair) -> Self {
        Authority { certificate, key }
    }

    /// The certificate under which this authority signs.
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// The private key as PEM. Only the data directory and other voters may receive it.
    pub fn key_pem(&self) -> String {
        self.key.serialize_pem()
    }

    /// Signs a certificate for the key in `request`, under the names of `node`.
    ///
    /// Names and uses that the request asks for are ignored. It only proves that its sender has the key.
    ///
    /// # Errors
    /// The request is damaged or not signed by its own key.
    pub fn sign(&self, request: &[u8], node: u64, cluster_id: &str) -> Result<CertificateDer<'static>, CaError> {
        let request = CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(request))?;
        let issuer = Issuer::from_ca_cert_der(&self.certificate, &self.key)?;
        let mut names = vec![cluster_name(cluster_id), node_name(node, cluster_id)];
        names.extend(Pin::of_certificate(&self.certificate).map(|pin| pinned_name(pin, cluster_id)));
        let mut params = CertificateParams::new(names)?;
        params.distinguished_name = name(&format!("Samira node {node:016x}"));
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        Ok(params.signed_by(&request.public_key, &issuer)?.der().clone())
    }
}

/// Makes a P-256 key for an authority or a node.
///
/// The curve is named, because rcgen's default is P-384, whose signatures cost several times as much. Keys of that curve
/// from earlier releases stay valid.
///
/// # Errors
/// The random source failed.
pub fn new_key() -> Result<KeyPair, CaError> {
    Ok(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)
}

/// Makes a certificate request (PKCS #10, DER) for `key`.
///
/// # Errors
/// The key cannot sign.
pub fn request(key: &KeyPair) -> Result<Vec<u8>, CaError> {
    Ok(CertificateParams::default().serialize_request(key)?.der().to_vec())
}

/// Makes a certificate that `key` has signed itself, which proves the key and nothing else.
///
/// # Errors
/// The key cannot sign.
pub fn self_signed(key: &KeyPair) -> Result<CertificateDer<'static>, CaError> {
    let params = CertificateParams::new(vec!["newcomer.samira".to_owned()])?;
    Ok(params.self_signed(key)?.der().clone())
}

/// Fingerprint of the key in a certificate request; `None` if the request is damaged.
pub fn key_of_request(request: &[u8]) -> Option<Fingerprint> {
    let request = CertificateSigningRequestParams::from_der(&CertificateSigningRequestDer::from(request)).ok()?;
    Some(Fingerprint::of_key(&request.public_key.subject_public_key_info()))
}

fn name(common: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common);
    name
}
