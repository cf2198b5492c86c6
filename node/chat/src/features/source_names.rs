//! Keeps the names of an external account in step with the LDAP directory or the OpenID Connect provider
//! (docs/adr/0070).
//!
//! The state remembers the names that the source gave last time. A name of the account follows the source only while it
//! still equals the remembered one, so a name that the owner or an administrator has chosen is kept.

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use super::admin::names::set_username;
use super::settings::SetNickname;
use super::signup::Signup;
use super::{audit, external};
use crate::admin::Subject;
use crate::credential::StoredCredential;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, key_is_bounded, name_is_bounded};
use crate::sign_in::SourceNames;
use crate::state::{Change, Lookup, NameKeys, Rows, State};

/// Maximum length of a key by which the directory knows an imported person, in bytes.
pub const DIRECTORY_KEY_BYTES_MAX: usize = 256;

/// Records a person's current names at the source, and updates their account. Creates the account first if it has
/// `signup`; otherwise it does nothing for a person without an account.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowSource<'a> {
    /// The person at the source.
    #[serde(borrow)]
    pub identity: StoredCredential<&'a str>,
    /// Their names there.
    pub names: SourceNames,
    /// Keys of `names.username`.
    #[serde(borrow)]
    pub username_keys: NameKeys<'a>,
    /// Search key of `names.nickname`.
    pub nickname_search: &'a str,
    /// The account to create at the person's first login. Its credential must be `identity`.
    #[serde(borrow)]
    pub signup: Option<Signup<'a>>,
}

impl Op for FollowSource<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        let SourceNames { login, username, nickname } = &self.names;
        let NameKeys { fold, skeleton, search } = self.username_keys;
        self.identity.is_external()
            && self.identity.is_bounded()
            && [login, username, nickname].into_iter().all(|name| name.is_empty() || name_is_bounded(name))
            && [fold, skeleton, search, self.nickname_search].into_iter().all(key_is_bounded)
            && self.signup.is_none_or(|signup| signup.validate() && signup.password_hash == self.identity)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if let Some(user) = state.user_linked(self.identity)? {
            self.follow(state, at, user)?;
        } else if let Some(signup) = self.signup {
            let user = external::add_account(state, at, signup)?;
            state.write(&Change::SourceNamesSet { user, names: &self.names })?;
            audit::record_named(state, at, AdminAct::Provision, Subject::user(user), &self.names.login)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl FollowSource<'_> {
    /// Brings the existing account `user` up to date.
    fn follow<S: State>(&self, state: &mut S, at: Context, user: u64) -> Result<(), Rejection<S::Error>> {
        let Some(person) = state.person(user)? else { return Ok(()) };
        let remembered = state.source_names(user)?;
        if remembered.as_ref() == Some(&self.names) {
            return Ok(());
        }
        state.write(&Change::SourceNamesSet { user, names: &self.names })?;

        let mut is_renamed = false;
        if let Some(former) = &remembered
            && former.login != self.names.login
        {
            audit::record_named(state, at, AdminAct::RenameAtSource, Subject::user(user), &former.login)?;
            if person.username == former.username && person.username != self.names.username {
                is_renamed = self.rename(state, at, user, &person.username)?;
            }
        }

        // An account without a usable display name shows its user name, which nobody has chosen either.
        let is_own_choice =
            person.nickname != person.username && remembered.is_none_or(|former| former.nickname != person.nickname);
        let has_new_nickname =
            !is_own_choice && !self.names.nickname.is_empty() && self.names.nickname != person.nickname;
        if has_new_nickname {
            let nickname = SetNickname { nickname: &self.names.nickname, search: self.nickname_search };
            nickname.store(state, user)?;
        } else if is_renamed {
            announce_names(state, user)?;
        }
        Ok(())
    }

    /// Gives the account its new user name from the source. Returns false if there is none, or if it is taken.
    fn rename<S: State>(
        &self,
        state: &mut S,
        at: Context,
        user: u64,
        former: &str,
    ) -> Result<bool, Rejection<S::Error>> {
        if self.names.username.is_empty() {
            return Ok(false);
        }
        match set_username(state, at, user, &self.names.username, self.username_keys) {
            Ok(()) => {}
            Err(Rejection::Refused(Refusal::NameTaken)) => return Ok(false),
            Err(other) => return Err(other),
        }
        audit::record_named(state, at, AdminAct::Rename, Subject::user(user), former)?;
        Ok(true)
    }
}

/// Sends the names of an account to clients. A new user name has no change number of its own, so this stores the
/// unchanged profile again.
fn announce_names<S: State>(state: &mut S, id: u64) -> Result<(), S::Error> {
    let Some(person) = state.person(id)? else { return Ok(()) };
    let changed = state.next_ids().message;
    state.write(&Change::ProfileSet { id, picture: person.picture, status: &person.status, changed })
}

/// Reserves an imported account for the person whom the LDAP directory knows by `key`. Their first login links it.
///
/// It does nothing unless the account belongs to a person and has no credential. Any new credential ends the reservation.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReserveForDirectory<'a> {
    /// Id of the account.
    pub user: u64,
    /// The person's id or login name in the directory, in lower case; 1 to [`DIRECTORY_KEY_BYTES_MAX`] bytes.
    pub key: &'a str,
}

impl Op for ReserveForDirectory<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        (1..=DIRECTORY_KEY_BYTES_MAX).contains(&self.key.len())
    }

    fn apply<S: State>(&self, state: &mut S, _: Context) -> RuleResult<S> {
        let ReserveForDirectory { user, key } = *self;
        let is_person = state.user(user)?.is_some_and(|account| !account.flags.bot);
        if is_person && state.password_hash(user)? == Some(StoredCredential::Unset) {
            state.write(&Change::ReservedForDirectory { user, key })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Links an account that [`ReserveForDirectory`] has reserved to the person who has just logged in. It does nothing if
/// the reservation has ended in the meantime.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimReservation<'a> {
    /// The key under which the account is reserved.
    pub key: &'a str,
    /// The person in the directory.
    #[serde(borrow)]
    pub identity: StoredCredential<&'a str>,
}

impl Op for ClaimReservation<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.key.len() <= DIRECTORY_KEY_BYTES_MAX && self.identity.is_external() && self.identity.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        // The account has no password, so even the last administrator loses no way to log in.
        if let Some(user) = state.user_reserved(self.key)?
            && state.user_linked(self.identity)?.is_none()
        {
            external::set_identity(state, at, user, self.identity)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
