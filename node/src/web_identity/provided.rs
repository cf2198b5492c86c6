//! Reads a certificate chain and its private key from an operator's PEM files, such as `--web-cert` and `--web-key`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_consensus::trust::chains::provider;
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::config::web::WebConfig;

/// The PEM file with a certificate chain, or the one with its private key, cannot be used.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot use {path} for browsers: {reason}. The certificate must be a PEM chain with the leaf first, and its key must not be encrypted"
)]
pub struct CertificateError {
    path: PathBuf,
    reason: FileFault,
}

/// What is wrong with the file that a [`CertificateError`] names.
#[derive(Debug, thiserror::Error)]
enum FileFault {
    #[error(transparent)]
    Pem(pem::Error),
    #[error("it holds no certificate")]
    NoCertificate,
    #[error("it is not the key of the certificate")]
    WrongKey,
    #[error(transparent)]
    Unsupported(rustls::Error),
}

/// The `--web-*` settings, together with the certificate and key that were read from `--web-cert` and `--web-key`.
#[derive(Debug, Clone)]
pub struct Settings {
    pub(super) config: WebConfig,
    pub(super) provided: Option<Arc<CertifiedKey>>,
}

impl Settings {
    /// Copies the settings, and reads the files of `--web-cert` and `--web-key` if those are set.
    ///
    /// # Errors
    /// A file is unreadable or malformed, or the key is not that of the first certificate.
    pub fn load(config: &WebConfig) -> Result<Settings, CertificateError> {
        let provided = match &config.certificate {
            Some((chain_file, key_file)) => Some(Arc::new(read(chain_file, key_file)?.certified_key)),
            None => None,
        };
        Ok(Settings { config: config.clone(), provided })
    }

    /// A copy of the certificate chain from `--web-cert`; `None` without that setting.
    pub(super) fn provided_chain(&self) -> Option<Vec<CertificateDer<'static>>> {
        self.provided.as_ref().map(|provided| provided.cert.clone())
    }
}

/// A certificate chain and the matching private key, as read from two PEM files.
pub(super) struct PemFiles {
    pub(super) certified_key: CertifiedKey,
    /// The private key in DER, which cannot be extracted from `certified_key`.
    pub(super) key_der: Vec<u8>,
}

/// Reads a certificate chain and a private key, and checks that the key belongs to the first certificate.
pub(super) fn read(chain_file: &Path, key_file: &Path) -> Result<PemFiles, CertificateError> {
    let chain_error = |reason| CertificateError { path: chain_file.to_owned(), reason };
    let key_error = |reason| CertificateError { path: key_file.to_owned(), reason };

    let chain = CertificateDer::pem_file_iter(chain_file)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .map_err(|error| chain_error(FileFault::Pem(error)))?;
    if chain.is_empty() {
        return Err(chain_error(FileFault::NoCertificate));
    }

    let key = PrivateKeyDer::from_pem_file(key_file).map_err(|error| key_error(FileFault::Pem(error)))?;
    let key_der = key.secret_der().to_vec();
    match CertifiedKey::from_der(chain, key, &provider()) {
        Ok(certified_key) => Ok(PemFiles { certified_key, key_der }),
        Err(rustls::Error::InconsistentKeys(_)) => Err(key_error(FileFault::WrongKey)),
        Err(error @ rustls::Error::InvalidCertificate(_)) => Err(chain_error(FileFault::Unsupported(error))),
        Err(error) => Err(key_error(FileFault::Unsupported(error))),
    }
}
