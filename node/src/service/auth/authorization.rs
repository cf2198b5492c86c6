//! Authorization of writes, for every dialect. A write carries its credential: the session's device, or a digest of the
//! password hash that was checked.
//!
//! Apply checks the credential against the state. Any node may therefore propose the write, however far its own state
//! lags.
//!
//! While a voter runs a release without these checks, writes are proposed without the credential.

use wire::replication::command::{Command, Outcome, VERSION_SESSION_DEVICES};
use wire::session::server::Identity;

use crate::env::Entropy;
use crate::raft::io::propose::{ProposeError, Ticket};
use crate::service::backend::{Backend, Cluster};

/// Digest of a stored password hash, which identifies the hash that a password was checked against.
pub(in crate::service) use chat_state::features::accounts::password_digest;

/// Bits of a device id. Every program that reads JSON can hold 53 bits without rounding.
const DEVICE_ID_BITS: u32 = 53;

/// Returns a random id for a new device, never 0.
///
/// # Errors
/// [`getrandom::Error`] when the operating system has no randomness.
pub(in crate::service) fn new_device_id(entropy: Entropy) -> Result<u64, getrandom::Error> {
    Ok((u64::from_le_bytes(entropy.bytes()?) >> (64 - DEVICE_ID_BITS)).max(1))
}

impl<C: Cluster> Backend<C> {
    /// Queues a write of a session. The outcome arrives under `ticket`.
    ///
    /// # Errors
    /// [`ProposeError`] when the write cannot be queued.
    pub(in crate::service) fn submit_as(
        &self,
        who: Identity,
        command: &Command<'_>,
        ticket: Ticket,
    ) -> Result<(), ProposeError> {
        // A `ByDevice` write has no user here, and names its device itself.
        if who.device == 0 || command.user().is_none() || self.cluster.cluster_version() < VERSION_SESSION_DEVICES {
            return self.cluster.submit(command, ticket);
        }
        self.cluster.submit(&Command::AsDevice { device: who.device, command: &encoded(command) }, ticket)
    }

    /// Proposes a write of a session and waits for its outcome.
    ///
    /// # Errors
    /// [`ProposeError`] when there is no outcome, or none that is known.
    pub(in crate::service) async fn write_as(
        &self,
        who: Identity,
        command: &Command<'_>,
    ) -> Result<Outcome, ProposeError> {
        if who.device == 0 || self.cluster.cluster_version() < VERSION_SESSION_DEVICES {
            return self.write(command).await;
        }
        self.write(&Command::AsDevice { device: who.device, command: &encoded(command) }).await
    }

    /// Proposes a write that a password permits and waits for its outcome. `password` is the [`password_digest`] of the
    /// hash that the password was checked against.
    ///
    /// # Errors
    /// [`ProposeError`] when there is no outcome, or none that is known.
    pub(in crate::service) async fn write_with(
        &self,
        user: u64,
        password: [u8; 32],
        command: &Command<'_>,
    ) -> Result<Outcome, ProposeError> {
        if self.cluster.cluster_version() < VERSION_SESSION_DEVICES {
            return self.write(command).await;
        }
        self.write(&Command::WithPassword { user, password, command: &encoded(command) }).await
    }
}

fn encoded(command: &Command<'_>) -> Vec<u8> {
    postcard::to_allocvec(command).expect("commands always encode into a growing buffer")
}
