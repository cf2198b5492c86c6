//! Verifies credentials that the cluster does not issue: LDAP passwords, OpenID Connect logins and TOTP codes (ADR 67).
//! This crate does not depend on accounts or consensus.
//!
//! Error messages are written for operators. They name the command-line option that is probably wrong, and never
//! contain a password or a client secret.

pub mod ldap;
pub mod oidc;
mod tls;
pub mod totp;

pub use tls::{CertificateFileError, ClientCertificate, TlsConfigError, read_certificates, read_private_key};

/// A person, as an LDAP directory or an OpenID Connect provider describes them.
#[derive(Debug, Clone)]
pub struct Identity {
    /// A stable identifier that does not change when the person is renamed. It has 1 to [`SUBJECT_BYTES_MAX`] bytes.
    pub subject: Vec<u8>,
    /// The name with which the person logs in at the source, such as `ann@example.org`. It is not validated, and may be
    /// empty.
    pub login: String,
    /// The user name to propose for a new account. It is not validated, and may be empty.
    pub username: String,
    /// The display name to propose for a new account. It is not validated, and may be empty.
    pub nickname: String,
}

/// Maximum length of [`Identity::subject`] in bytes. For comparison, OpenLDAP's `entryUUID` has 36 bytes.
pub const SUBJECT_BYTES_MAX: usize = 64;
