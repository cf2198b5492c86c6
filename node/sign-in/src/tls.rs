//! TLS to a directory. Its own certificate can be pinned, because those that Samba makes have no subject alternative name.

use std::error::Error;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio_rustls::TlsConnector;

/// Reads the certificates of a PEM file, in DER.
///
/// # Errors
/// The file cannot be read, or has none.
pub fn read_certificates(file: PathBuf) -> Result<Vec<Vec<u8>>, Box<dyn Error>> {
    let found: Vec<_> =
        CertificateDer::pem_file_iter(file)?.map(|found| found.map(|der| der.to_vec())).collect::<Result<_, _>>()?;
    if found.is_empty() { Err("it holds no PEM certificate".into()) } else { Ok(found) }
}

/// Trusts each of the `certificates` as a CA and as a server, or without any the system's roots.
pub(crate) fn connector(certificates: &[Vec<u8>]) -> Result<TlsConnector, Box<dyn Error>> {
    static SYSTEM: LazyLock<Vec<CertificateDer<'_>>> = LazyLock::new(|| rustls_native_certs::load_native_certs().certs);
    let pinned = Vec::from_iter(certificates.iter().cloned().map(CertificateDer::from));
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(if pinned.is_empty() { &SYSTEM } else { &pinned }.iter().cloned());
    #[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let standard = WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone()).build()?;
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?.dangerous();
    Ok(Arc::new(
        builder.with_custom_certificate_verifier(Arc::new(Verifier { pinned, standard })).with_no_client_auth(),
    )
    .into())
}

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
        match self.pinned.contains(leaf) {
            true => Ok(ServerCertVerified::assertion()),
            false => self.standard.verify_server_cert(leaf, chain, name, ocsp, now),
        }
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
