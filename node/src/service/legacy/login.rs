//! The login of a legacy client: its account and credential.

use std::sync::Arc;

use wire::replication::op::Auth;
use wire::session::server::Identity;

/// Login of a legacy client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LegacyLogin {
    /// Id of the account.
    pub(super) id: u64,
    /// User name of the account, as it is stored.
    pub(super) name: Arc<str>,
    /// Credential that authorizes the client to act for the account.
    pub(super) by: Credential,
}

/// Credential that authorizes a session to act for its account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Credential {
    /// Device of the session, valid until it is logged out.
    Device(u64),
    /// Digest ([`password_digest`](chat_state::features::accounts::password_digest)) of the password hash, checked
    /// without a quorum.
    ///
    /// Such a session may only read, because this node may not know the newest state of the account. The session gets a
    /// device as soon as a quorum answers.
    Unconfirmed([u8; 32]),
}

impl LegacyLogin {
    /// Identity of the session for reads and writes; device 0 if there is none.
    pub(super) fn identity(&self) -> Identity {
        let device = if let Credential::Device(device) = self.by { device } else { 0 };
        Identity { user: self.id, device, read_only: self.is_read_only(), is_board: false }
    }

    /// Whether the session may only read until a quorum answers. It has no device until then.
    pub(super) fn is_read_only(&self) -> bool {
        matches!(self.by, Credential::Unconfirmed(_))
    }

    /// Credential for the session's writes.
    pub(super) fn auth(&self) -> Auth {
        match self.by {
            Credential::Device(device) => Auth::Device { device },
            Credential::Unconfirmed(digest) => Auth::Password { user: self.id, digest },
        }
    }
}
