//! Lets an administrator rename an account or the organisation.

use serde::{Deserialize, Serialize};
use wire::limits::NAME_RESERVATION_MS;
use wire::names::{self, Keys};
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::{Code, request};

use super::accounts::{account, outranks};
use crate::admin::Subject;
use crate::features::accounts::refuse_webhook;
use crate::features::audit;
use crate::features::powers::{may_administer, require_admin, require_password_in_0_1};
use crate::features::settings::SetNickname;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, Rejection, RuleResult, key_is_bounded, name_is_bounded, require};
use crate::state::{Change, Lookup, NameKeys, Rows, State};

/// Renames an account or the organisation.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rename<'a> {
    /// Sets the name of the organisation, which clients show before the login.
    Organisation(&'a str),
    /// Sets the user name and the nickname of an account. The former user name stays reserved for
    /// [`NAME_RESERVATION_MS`], so that nobody else can take it at once.
    Account {
        /// Id of the account.
        user: u64,
        /// The new user name.
        username: &'a str,
        /// The normalised forms of the new user name, for lookup, look-alike detection and search.
        #[serde(borrow)]
        keys: NameKeys<'a>,
        /// The new nickname, with its search key.
        #[serde(borrow)]
        nickname: SetNickname<'a>,
    },
}

impl Prepare for request::Rename<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let &request::Rename { user, username, name, .. } = self;
        names::check_nickname(name).map_err(|why| Invalid::new(Code::NameRefused, format!("this name {why}")))?;
        if user == 0 {
            return Ok(EncodedOp::new(&Rename::Organisation(name)));
        }
        names::check(username).map_err(|why| Invalid::new(Code::NameRefused, format!("this user name {why}")))?;
        let Keys { fold, skeleton, search } = &Keys::of(username);
        let nickname = SetNickname { nickname: name, search: &names::search_key(name) };
        let keys = NameKeys { fold, skeleton, search };
        Ok(EncodedOp::new(&Rename::Account { user, username, keys, nickname }))
    }
}

impl Op for Rename<'_> {
    fn cost(&self) -> Cost {
        Cost { notifies_everybody: matches!(self, Rename::Account { .. }), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        match self {
            Rename::Organisation(name) => name_is_bounded(name),
            Rename::Account { username, keys, nickname, .. } => {
                name_is_bounded(username)
                    && [keys.fold, keys.skeleton, keys.search].into_iter().all(key_is_bounded)
                    && nickname.validate()
            }
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        match *self {
            Rename::Organisation(name) => {
                state.write(&Change::OrganisationNamed(name))?;
                audit::record_named(state, at, AdminAct::Rename, Subject::default(), name)?;
            }
            Rename::Account { user, username, keys, ref nickname } => {
                let before = account(state, user)?;
                require(at.user == user || outranks(state, at.user, before.flags)?, AdminRefusal::NeedsOperator)?;
                require_password_in_0_1(state, at)?;

                if before.name != username {
                    set_username(state, at, user, username, keys)?;
                }
                // The nickname is set even if it is unchanged, because that change also sends the user name to clients.
                nickname.correct(state, at, user)?;
                audit::record_named(state, at, AdminAct::Rename, Subject::user(user), &before.name)?;
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Changes the user name of an account, unless another account has or has recently had a colliding name.
pub(crate) fn set_username<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    name: &str,
    keys: NameKeys<'_>,
) -> Result<(), Rejection<S::Error>> {
    refuse_webhook(state, user)?;

    let reserved_since_ms = at.time_ms.saturating_sub(NAME_RESERVATION_MS);
    let mut holders = state.users_colliding(name, (keys.fold, keys.skeleton), reserved_since_ms)?;
    holders.extend(state.user_named(name)?);
    require(holders.iter().all(|&holder| holder == user), Refusal::NameTaken)?;

    Ok(state.write(&Change::UserRenamed { id: user, name, keys, time_ms: at.time_ms })?)
}
