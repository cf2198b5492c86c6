//! TLS for connections to an LDAP directory.
//!
//! An operator can pin a server's own certificate instead of trusting a CA. Samba needs that: the certificates that it
//! generates have no subject alternative name, so the standard verification rejects them.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier};
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use serde::{Deserialize, Serialize};
use tokio_rustls::TlsConnector;

/// The certificate with which this cluster authenticates itself to the directory. It is stored in a cluster record, so the
/// order of the fields must not change.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientCertificate {
    /// The certificate, followed by any intermediate certificates, each in DER.
    pub chain: Vec<Vec<u8>>,
    /// The private key in DER: PKCS #8, PKCS #1 or SEC 1.
    pub key: Vec<u8>,
}

/// Leaves out the key.
impl std::fmt::Debug for ClientCertificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientCertificate").finish_non_exhaustive()
    }
}

/// Reasons why [`read_certificates`] or [`read_private_key`] fails.
#[derive(Debug, thiserror::Error)]
pub enum CertificateFileError {
    /// The file cannot be read, or is not valid PEM.
    #[error(transparent)]
    Unreadable(#[from] pem::Error),
    /// The file contains no certificate.
    #[error("it holds no PEM certificate")]
    NoCertificate,
    /// The file contains no private key, or only one that a passphrase protects.
    #[error("it holds no unencrypted PEM key")]
    NoKey,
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
    /// The client certificate's key is malformed, of an unsupported kind, or belongs to another certificate.
    #[error("the key does not fit the certificate; check --cert-file and --key-file")]
    ClientKey,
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

/// Reads the first private key from a PEM file, and returns it in DER encoding.
///
/// # Errors
/// The file cannot be read, is malformed, or contains no unencrypted key.
pub fn read_private_key(file: PathBuf) -> Result<Vec<u8>, CertificateFileError> {
    match PrivateKeyDer::from_pem_file(file) {
        Ok(key) => Ok(key.secret_der().to_vec()),
        Err(pem::Error::NoItemsFound) => Err(CertificateFileError::NoKey),
        Err(error) => Err(error.into()),
    }
}

/// Builds a connector that trusts each of the DER `certificates`, both as a CA and as a pinned server certificate. If the
/// list is empty, the connector trusts the system's root certificates. It presents `own` to a server that asks
/// for a certificate.
pub(crate) fn connector(
    certificates: &[Vec<u8>],
    own: Option<&ClientCertificate>,
) -> Result<TlsConnector, TlsConfigError> {
    static SYSTEM_ROOTS: LazyLock<Vec<CertificateDer<'_>>> =
        LazyLock::new(|| rustls_native_certs::load_native_certs().certs);

    let pinned = Vec::from_iter(certificates.iter().cloned().map(CertificateDer::from));
    let trusted = if pinned.is_empty() { &*SYSTEM_ROOTS } else { &pinned };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());

    #[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let standard = WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone()).build()?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier { pinned, standard }));

    let config = match own {
        None => builder.with_no_client_auth(),
        Some(ClientCertificate { chain, key }) => {
            let chain = chain.iter().cloned().map(CertificateDer::from).collect();
            let key = PrivateKeyDer::try_from(key.clone()).map_err(|_| TlsConfigError::ClientKey)?;
            builder.with_client_auth_cert(chain, key).map_err(|_| TlsConfigError::ClientKey)?
        }
    };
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
