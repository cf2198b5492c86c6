//! Verifies the credentials that the cluster does not issue itself (ADR 67). It knows nothing of accounts or consensus.
//!
//! Each error is a text for an operator. It names the option that is probably wrong, and holds no secret.

pub mod ldap;
pub mod oidc;
mod tls;
pub mod totp;

pub use tls::read_certificates;

/// A person as a directory or provider describes them.
#[derive(Debug, Clone)]
pub struct Identity {
    /// What stays the same when they are renamed: at most [`SUBJECT_BYTES_MAX`] bytes.
    pub subject: Vec<u8>,
    /// The proposed user name; may be empty.
    pub username: String,
    /// The proposed display name; may be empty.
    pub nickname: String,
}

/// Bytes of a subject. An `entryUUID` has 36.
pub const SUBJECT_BYTES_MAX: usize = 64;
