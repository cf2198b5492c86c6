//! Sign-up and login by name, for both dialects.

use chat_state::credential::StoredCredential;
use chat_state::features::signup::{Register, Signup};
use chat_state::op::EncodedOp;
use chat_state::state::Lookup;
use node_consensus::raft::io::propose::ProposeError;
use node_storage::query::{Account, QueryError};
use wire::limits::NAME_RESERVATION_MS;
use wire::names::Keys;
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use super::auth::login_throttle::AccountHash;
use super::backend::{Backend, Cluster};

impl<C: Cluster> Backend<C> {
    /// Finds the account whose password a login as `typed` is checked against. Beyond its rate limit a
    /// look-alike spelling is treated as an unknown name; the exact one keeps working, in any case and with any kind of
    /// apostrophe or hyphen.
    pub(super) async fn account_for_login(&self, typed: &str) -> Result<Option<Account>, QueryError> {
        let wanted = typed.to_owned();
        let account = self.queries.run(move |reader| reader.account_found(&wanted)).await?;
        Ok(account.filter(|account| {
            AccountHash::of(&account.name) == AccountHash::of(typed)
                || self.look_alikes.admit(account.id, self.clock.monotonic())
        }))
    }

    /// Creates an account, with the digest of an invitation's code if there is one. The caller has already checked that
    /// the name is allowed.
    ///
    /// A name that is known to be taken causes no log entry. Only a request with an outcome in the log counts towards
    /// the sign-up rate limit of its subnet, and only without an invitation.
    pub(super) async fn register(
        &self,
        username: &str,
        nickname: &str,
        password_hash: StoredCredential<&str>,
        invitation: Option<[u8; 32]>,
    ) -> Result<Outcome, ProposeError> {
        let name = username.to_owned();
        let Keys { fold, skeleton, .. } = Keys::of(username);
        // No barrier is needed: a name stays taken for weeks after its account is deleted.
        let since_ms = self.cluster.now_ms().saturating_sub(NAME_RESERVATION_MS);
        let owners = self.queries.run(move |reader| reader.users_colliding(&name, (&fold, &skeleton), since_ms)).await;
        if !owners.map_err(|_| ProposeError::Overloaded)?.is_empty() {
            return Ok(Outcome::Refused(Refusal::NameTaken));
        }
        if invitation.is_some() {
            let register = |signup: Signup<'_>| EncodedOp::new(&Register { signup, invitation });
            return self
                .write(Auth::Anonymous, &Signup::with_keys_in(username, nickname, password_hash, register))
                .await;
        }
        self.rate_limits.sign_up(self.origin.network)?;
        let written = self.write(Auth::Anonymous, &Signup::with_keys(username, nickname, password_hash)).await;
        written.inspect_err(|_| self.rate_limits.refund_sign_up(self.origin.network))
    }
}
