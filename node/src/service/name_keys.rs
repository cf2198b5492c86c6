//! Writes that contain names, for both dialects. Each name gets its search keys here, before the write is proposed.
//!
//! While a voter runs a release without these keys, writes go out without them. An account that was created so is found
//! only by its exact name.

use chat_state::state::Lookup;
use wire::limits::NAME_RESERVATION_MS;
use wire::names::{Keys, found_by, looks_like, search_key};
use wire::replication::command::{
    Addressee, Command, NameKeys, Outcome, Refusal, VERSION_NAME_COLLISIONS, VERSION_NAME_KEYS,
};

use super::auth::login_throttle::AccountHash;
use super::backend::{Backend, Cluster};
use crate::raft::io::propose::ProposeError;
use crate::storage::query::{Account, QueryError};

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

    /// Creates an account. The caller has already checked that the name is allowed.
    ///
    /// A name that is known to be taken causes no log entry. Only a request with an outcome in the log counts towards
    /// the sign-up rate limit of its subnet.
    pub(super) async fn register(
        &self,
        username: &str,
        nickname: &str,
        password_hash: &str,
    ) -> Result<Outcome, ProposeError> {
        let keys = Keys::of(username);
        let (name, Keys { fold, skeleton, .. }) = (username.to_owned(), keys.clone());
        // No barrier is needed: a name stays taken for weeks after its account is deleted. Apply uses the leader's
        // clock, so a node whose clock is behind refuses such a name for that much longer.
        let since_ms = self.clock.unix_ms().saturating_sub(NAME_RESERVATION_MS);
        let owners = self.queries.run(move |reader| reader.users_colliding(&name, (&fold, &skeleton), since_ms)).await;
        if !owners.map_err(|_| ProposeError::Overloaded)?.is_empty() {
            return Ok(Outcome::Refused(Refusal::NameTaken));
        }
        let Keys { fold, skeleton, search } = &keys;
        let nickname_search = &search_key(nickname);
        let command = if self.cluster.cluster_version() < VERSION_NAME_KEYS {
            Command::Signup { username, nickname, password_hash }
        } else {
            let keys = NameKeys { fold, skeleton, search };
            Command::Register { username, nickname, password_hash, keys, nickname_search }
        };
        self.rate_limits.sign_up(self.origin.network)?;
        self.write(&command).await.inspect_err(|_| self.rate_limits.refund_sign_up(self.origin.network))
    }
}

/// Encodes a write for [`Command::ByDevice`], after adding keys to the names in it.
///
/// # Errors
/// [`ProposeError`] when a voter does not know this kind of write.
pub(super) fn encoded(command: &Command<'_>, cluster_version: u16) -> Result<Vec<u8>, ProposeError> {
    if command.cluster_version() > cluster_version {
        return Err(ProposeError::not_known_by_all());
    }
    let (key, skeleton) = match *command {
        Command::SendTo { username, .. } => (found_by(username), looks_like(username)),
        Command::SetNickname { nickname, .. } => (search_key(nickname), String::new()),
        _ => Default::default(),
    };
    let keyed = match *command {
        _ if cluster_version < VERSION_NAME_KEYS => None,
        Command::SendTo { user, username: name, text } if cluster_version >= VERSION_NAME_COLLISIONS => {
            Some(Command::SendToAccount { user, to: Addressee::Typed { name, fold: &key, skeleton: &skeleton }, text })
        }
        Command::SendTo { user, username: name, text } => {
            Some(Command::SendToAccount { user, to: Addressee::Named { name, fold: &key }, text })
        }
        Command::SetNickname { user, nickname } => Some(Command::SetNicknameKeyed { user, nickname, search: &key }),
        _ => None,
    };
    let bytes = postcard::to_allocvec(keyed.as_ref().unwrap_or(command));
    Ok(bytes.expect("commands always encode into a growing buffer"))
}
