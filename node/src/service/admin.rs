//! Administrative interface of the service: login statistics, policy reload, and account changes that need no password.

use chat_state::features::{DeleteAccount, SetPassword};
use chat_state::op::EncodedOp;
use data_encoding::{BASE32_NOPAD, HEXLOWER};
use sha2::{Digest, Sha256};
use wire::replication::command::{Command, Outcome};
use wire::replication::op::Auth;
use zeroize::Zeroizing;

use super::backend::{Backend, Cluster};
use super::{LoginFailureCounts, Policy, RealCluster};
use crate::raft::io::read::Freshness;

/// Random bytes of a temporary password. With login throttling 50 bits are impractical to guess, and ten letters can be
/// read out on the telephone.
const SECRET_BYTES: usize = 7;

/// Letters of such a password.
const LETTERS: usize = 10;

/// The running service, for reports and commands of an operator.
#[derive(Debug)]
pub struct AdminHandle(pub(crate) Backend<RealCluster>);

impl AdminHandle {
    /// Counts of wrong passwords and refused attempts.
    pub(crate) fn login_failures(&self) -> LoginFailureCounts {
        self.0.login_throttle.counts()
    }

    /// Replaces the reloadable settings.
    pub(crate) fn set_policy(&self, policy: Policy) {
        self.0.rate_limits.set_policy(policy);
    }
}

impl<C: Cluster> Backend<C> {
    /// Gives an account a new password and logs out all its devices. Returns the account's exact name and the password.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn reset_password(&self, name: &str) -> Result<(String, Zeroizing<String>), String> {
        let (user, name) = self.find_account(name).await?;
        let secret = Zeroizing::new(self.entropy.bytes::<SECRET_BYTES>().map_err(|error| error.to_string())?);
        let letters = Zeroizing::new(BASE32_NOPAD.encode(&*secret).to_lowercase());
        let password = Zeroizing::new(format!("{}-{}", &letters[..LETTERS / 2], &letters[LETTERS / 2..LETTERS]));
        // Clients send a digest of what somebody types.
        let digest = HEXLOWER.encode(&Sha256::digest(password.as_bytes()));
        let hash = self.passwords.hash(digest).await.map_err(|error| error.to_string())?;
        self.manage(&EncodedOp::new(&SetPassword { password_hash: &hash }).command(Auth::Operator { user })).await?;
        tracing::info!(account = name, "an operator has set a new password");
        Ok((name, password))
    }

    /// Deletes an account, and returns its exact name.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn delete_account_of(&self, name: &str) -> Result<String, String> {
        let (user, name) = self.find_account(name).await?;
        self.manage(&EncodedOp::new(&DeleteAccount).command(Auth::Operator { user })).await?;
        tracing::info!(account = name, "an operator has deleted an account");
        Ok(name)
    }

    /// Counts the devices that are logged in, over all accounts. With `confirm` they are logged out.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn log_out_all(&self, confirm: bool) -> Result<u64, String> {
        self.require_majority().await?;
        let devices = self.queries.run(|reader| reader.logged_in_devices()).await.map_err(|error| error.to_string())?;
        if confirm {
            self.manage(&Command::LogOutAll).await?;
            tracing::warn!(devices, "an operator has logged out all devices");
        }
        Ok(devices)
    }

    async fn require_majority(&self) -> Result<(), String> {
        if self.cluster.barrier().await == Freshness::Stale {
            return Err("accounts cannot be changed without a majority of the servers: see `node status`".to_owned());
        }
        Ok(())
    }

    /// Id and exact name of the account that an operator has named.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn find_account(&self, name: &str) -> Result<(u64, String), String> {
        self.require_majority().await?;
        let wanted = name.to_owned();
        let found = self.queries.run(move |reader| reader.found(&wanted)).await.map_err(|error| error.to_string())?;
        match found {
            // These commands cannot be undone, so a look-alike is only suggested.
            Some((_, exact)) if wire::names::found_by(&exact) != wire::names::found_by(name) => {
                Err(format!("nobody has the user name {name}; if you mean {exact}, use that spelling"))
            }
            found => found.ok_or_else(|| format!("nobody has the user name {name}; a nickname is not enough")),
        }
    }

    async fn manage(&self, command: &Command<'_>) -> Result<(), String> {
        match self.propose(command).await {
            Ok(Outcome::Done) => Ok(()),
            Ok(other) => Err(format!("unexpected outcome {other:?}")),
            Err(error) => Err(format!("nothing was changed: {error}")),
        }
    }
}
