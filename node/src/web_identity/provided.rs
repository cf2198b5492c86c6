//! The operator's own certificate, from `--web-cert` and `--web-key`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_consensus::trust::chains::provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::config::web::WebConfig;

/// A file of the operator's certificate cannot be used.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot use {path} for browsers: {reason}. The certificate must be a PEM chain with the leaf first, and its key must not be encrypted"
)]
pub struct CertificateError {
    path: PathBuf,
    reason: String,
}

/// The `--web-*` settings, with the content of their files.
#[derive(Debug, Clone)]
pub struct Settings {
    pub(super) config: WebConfig,
    pub(super) provided: Option<Arc<CertifiedKey>>,
}

impl Settings {
    /// Reads the operator's certificate, if there is one.
    ///
    /// # Errors
    /// A file is unreadable or malformed, or the key is not that of the first certificate.
    pub fn load(config: &WebConfig) -> Result<Settings, CertificateError> {
        let provided = config.certificate.as_ref().map(|(chain, key)| read(chain, key)).transpose()?;
        Ok(Settings { config: config.clone(), provided: provided.map(|(certified, _)| Arc::new(certified)) })
    }
}

/// Reads a chain and its key from PEM files. The key is also returned as DER.
pub(super) fn read(chain_file: &Path, key_file: &Path) -> Result<(CertifiedKey, Vec<u8>), CertificateError> {
    let wrong =
        |path: &Path, reason: &dyn ToString| CertificateError { path: path.to_owned(), reason: reason.to_string() };
    let chain = CertificateDer::pem_file_iter(chain_file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let chain = chain.map_err(|error| wrong(chain_file, &error))?;
    if chain.is_empty() {
        return Err(wrong(chain_file, &"it holds no certificate"));
    }
    let key = PrivateKeyDer::from_pem_file(key_file).map_err(|error| wrong(key_file, &error))?;
    let der = key.secret_der().to_vec();
    CertifiedKey::from_der(chain, key, &provider()).map(|certified| (certified, der)).map_err(|error| match error {
        rustls::Error::InconsistentKeys(_) => wrong(key_file, &"it is not the key of the certificate"),
        rustls::Error::InvalidCertificate(_) => wrong(chain_file, &error),
        _ => wrong(key_file, &error),
    })
}
