//! Sign-up: open, with an invitation, or by an operator.

use serde::{Deserialize, Serialize};
use wire::limits::{NAME_RESERVATION_MS, VIEW_LIMIT_DEFAULT};
use wire::names::{Keys, search_key};
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::room::Role;

use super::accounts::change_flags;
use super::audit;
use super::rooms::members::admit;
use crate::admin::{Invitation, Subject};
use crate::credential::StoredCredential;
use crate::op::{Cost, EncodedOp, Op};
use crate::rule::{Context, Rejection, RuleResult, key_is_bounded, name_is_bounded, refuse, require};
use crate::state::{Change, Lookup, NameKeys, Rows, State};

/// Creates an account while sign-up is open. It is refused if the name collides with that of another account, or of a
/// recently deleted one.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signup<'a> {
    /// User name.
    pub username: &'a str,
    /// Keys of the user name.
    #[serde(borrow)]
    pub keys: NameKeys<'a>,
    /// Name that others see.
    pub nickname: &'a str,
    /// Search key of the nickname.
    pub nickname_search: &'a str,
    /// The new credential of the account.
    #[serde(borrow)]
    pub password_hash: StoredCredential<&'a str>,
}

impl Signup<'_> {
    /// Encodes a sign-up with the keys of its names. The caller has checked that the names are allowed.
    pub fn with_keys(username: &str, nickname: &str, password_hash: StoredCredential<&str>) -> EncodedOp {
        Signup::with_keys_in(username, nickname, password_hash, |signup| EncodedOp::new(&signup))
    }

    /// As [`Signup::with_keys`], for an op that contains a sign-up.
    pub fn with_keys_in<T>(
        username: &str,
        nickname: &str,
        password_hash: StoredCredential<&str>,
        encode: impl FnOnce(Signup<'_>) -> T,
    ) -> T {
        let Keys { fold, skeleton, search } = &Keys::of(username);
        let keys = NameKeys { fold, skeleton, search };
        encode(Signup { username, keys, nickname, nickname_search: &search_key(nickname), password_hash })
    }

    /// Adds the account whatever the policy says, and returns its id. It changes nothing if the name is taken.
    pub(crate) fn add<S: State>(&self, state: &mut S, at: Context) -> Result<u64, Rejection<S::Error>> {
        let Signup { username: name, keys, nickname, nickname_search, password_hash } = *self;
        // The name of a deleted account stays reserved for a while. Otherwise messages for that person would reach
        // somebody else.
        let since_ms = at.time_ms.saturating_sub(NAME_RESERVATION_MS);
        let colliding = state.users_colliding(name, (keys.fold, keys.skeleton), since_ms)?;
        // The exact name is looked up too, because another build may have computed other keys for it.
        if !colliding.is_empty() || state.user_named(name)?.is_some() {
            return Err(Rejection::Refused(Refusal::NameTaken));
        }
        let id = state.next_ids().user;
        let view_limit = VIEW_LIMIT_DEFAULT;
        let time_ms = at.time_ms;
        state.write(&Change::UserAdded {
            id,
            name,
            keys,
            nickname,
            nickname_search,
            password_hash,
            view_limit,
            time_ms,
        })?;
        Ok(id)
    }
}

impl Op for Signup<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Anonymous)
    }

    fn validate(&self) -> bool {
        let NameKeys { fold, skeleton, search } = self.keys;
        [self.username, self.nickname].into_iter().all(name_is_bounded)
            && [fold, skeleton, search, self.nickname_search].into_iter().all(key_is_bounded)
            && self.password_hash.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        match signup_mode(state)? {
            SignupMode::Open => {}
            SignupMode::Invitation => return refuse(AdminRefusal::NeedsInvitation),
            SignupMode::Closed => return refuse(AdminRefusal::SignupClosed),
        }
        let user = self.add(state, at)?;
        join_default_room(state, user)?;
        Ok(Outcome::UserCreated { user })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Creates an account with an invitation, or for an operator. The account, the use of the invitation and its rooms are
/// one write, so a name that is taken uses nothing up.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Register<'a> {
    /// The new account.
    #[serde(borrow)]
    pub signup: Signup<'a>,
    /// SHA-256 of the invitation's code; `None` for an operator.
    pub invitation: Option<[u8; 32]>,
}

impl Op for Register<'_> {
    fn cost(&self) -> Cost {
        self.signup.cost()
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == if self.invitation.is_some() { Auth::Anonymous } else { Auth::Operator }
    }

    fn validate(&self) -> bool {
        self.signup.validate()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let Some(digest) = &self.invitation else {
            let user = self.signup.add(state, at)?;
            join_default_room(state, user)?;
            audit::record(state, at, AdminAct::AddAccount, Subject::user(user))?;
            return Ok(Outcome::UserCreated { user });
        };
        let found = state.invitation(digest)?.filter(|found| found.user == 0 && found.is_valid(at.time_ms));
        let Some(invitation) = found else { return refuse(AdminRefusal::BadInvitation) };
        require(!invitation.admin || state.admins()?.is_empty(), AdminRefusal::BadInvitation)?;
        require(invitation.admin || signup_mode(state)? != SignupMode::Closed, AdminRefusal::SignupClosed)?;
        let user = self.signup.add(state, at)?;

        state.write(&Change::InvitationUsed { digest, user })?;
        if invitation.admin {
            change_flags(state, user, |flags| flags.admin = true)?;
            audit::record(state, at, AdminAct::Promote, Subject::user(user))?;
        }
        for &room in &invitation.rooms {
            if let Some(role) = invited_role(state, &invitation, room)? {
                admit(state, room, user, role)?;
            }
        }
        join_default_room(state, user)?;
        Ok(Outcome::UserCreated { user })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

fn signup_mode<S: State>(state: &S) -> Result<SignupMode, S::Error> {
    Ok(state.policy(Setting::Signup)?.and_then(SignupMode::from_number).unwrap_or(SignupMode::Open))
}

/// The role that an invitation gives in one of its rooms, if its maker may still let people in.
fn invited_role<S: State>(state: &S, invitation: &Invitation, room: u64) -> Result<Option<Role>, S::Error> {
    if invitation.admin {
        let is_public = state.room(room)?.is_some_and(|room| room.public);
        let has_owner = state.successor(room, 0)?.is_some_and(|(_, first)| first.role == Role::Owner);
        return Ok((is_public && !has_owner).then_some(Role::Owner));
    }
    Ok(may_invite(state, room, invitation.by)?.then_some(Role::Member))
}

/// Whether the user `by`, or 0 for an operator, may name a room in an invitation. Invited people join without a notice,
/// so it must not be a silent way into a private room.
pub(crate) fn may_invite<S: State>(state: &S, room: u64, by: u64) -> Result<bool, S::Error> {
    let moderates = state.membership(room, by)?.is_some_and(|own| own.role >= Role::Moderator);
    Ok(by == 0 || moderates || state.room(room)?.is_some_and(|room| room.public))
}

pub(super) fn join_default_room<S: State>(state: &mut S, user: u64) -> Result<(), S::Error> {
    let default = state.setting(Setting::DefaultRoom)?;
    // Its owners may have made it private since.
    if state.room(default)?.is_some_and(|room| room.public) {
        admit(state, default, user, Role::Member)
    } else {
        Ok(())
    }
}
