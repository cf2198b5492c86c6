//! TLS for connections to an LDAP directory.
//!
//! An operator can pin a server's own certificate instead of trusting a CA. Samba needs that: the certificates that it
//! generates have no subject alternative name, so the standard verification rejects them.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier};
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio_rustls::TlsConnector;

/// Reasons why [`read_certificates`] fails.
#[derive(Debug, thiserror::Error)]
pub enum CertificateFileError {
    /// The file cannot be read, or is not valid PEM.
    #[error(transparent)]
    Unreadable(#[from] pem::Error),
    /// The file contains no certificate.
    #[error("it holds no PEM certificate")]
    NoCertificate,
}

/// Reasons why no TLS configuration can be built for the directory.
#[derive(Debug, thiserror::Error)]
pub enum TlsConfigError {
    /// There is no usable root certificate.
    #[error(transparent)]
    Roots(#[from] VerifierBuilderError),
    /// The cryptography provider does not support the default TLS versions.
    #[error(transparent)]
    Versions(#[from] rustls::Error),
}

/// Reads all certificates from a PEM file, and returns each in DER encoding.
///
/// # Errors
/// The file cannot be read, is malformed, or contains no certificate.
pub fn read_certificates(file: PathBuf) -> Result<Vec<Vec<u8>>, CertificateFileError> {
    let mut certificates = Vec::new();
    for certificate in CertificateDer::pem_file_iter(file)? {
        certificates.push(certificate?.to_vec());
    }

    if certificates.is_empty() {
        return Err(CertificateFileError::NoCertificate);
    }
    Ok(certificates)
}

/// Builds a connector that trusts each of the DER `certificates`, both as a CA and as a pinned server certificate. If the
/// list is empty, the connector trusts the system's root certificates.
pub(crate) fn connector(certificates: &[Vec<u8>]) -> Result<TlsConnector, TlsConfigError> {
    static SYSTEM_ROOTS: LazyLock<Vec<CertificateDer<'_>>> =
        LazyLock::new(|| rustls_native_certs::load_native_certs().certs);

    let pinned = Vec::from_iter(certificates.iter().cloned().map(CertificateDer::from));
    let trusted = if pinned.is_empty() { &*SYSTEM_ROOTS } else { &pinned };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());

    #[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let standard = WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone()).build()?;
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier { pinned, standard }))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Accepts a pinned server certificate without checking its name or expiry, and verifies any other certificate in the
/// standard way. The signatures of the handshake are verified in both cases.
#[derive(Debug)]
struct Verifier {
    pinned: Vec<CertificateDer<'static>>,
    standard: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.pinned.contains(leaf) {
            return Ok(ServerCertVerified::assertion());
        }
        self.standard.verify_server_cert(leaf, chain, name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard.verify_tls12_signature(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard.verify_tls13_signature(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}
