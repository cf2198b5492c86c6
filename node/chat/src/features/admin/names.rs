//! Renaming of accounts and of the organisation.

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
use crate::features::audit::{self, may_administer, require_admin};
use crate::features::reauthentication::require_recent_password;
use crate::features::settings::SetNickname;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, key_is_bounded, name_is_bounded, require};
use crate::state::{Change, Lookup, NameKeys, Rows, State};

/// Renames an account or the organisation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rename<'a> {
    /// Sets the name that the first page shows.
    Organisation(&'a str),
    /// Sets both names of an account. Its former user name stays reserved like that of a deleted account.
    Account {
        /// Id of the account.
        user: u64,
        /// The user name.
        username: &'a str,
        /// Keys of the user name.
        #[serde(borrow)]
        keys: NameKeys<'a>,
        /// The nickname.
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
        Ok(EncodedOp::new(&Rename::Account { user, username, keys: NameKeys { fold, skeleton, search }, nickname }))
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
            Rename::Account { user, username: name, keys, ref nickname } => {
                let was = account(state, user)?;
                require(at.user == user || outranks(state, at.user, was.flags)?, AdminRefusal::NeedsOperator)?;
                require_recent_password(state, at)?;
                if was.name != name {
                    refuse_webhook(state, user)?;
                    let since_ms = at.time_ms.saturating_sub(NAME_RESERVATION_MS);
                    let holders = state.users_colliding(name, (keys.fold, keys.skeleton), since_ms)?;
                    require(
                        holders.into_iter().chain(state.user_named(name)?).all(|id| id == user),
                        Refusal::NameTaken,
                    )?;
                    state.write(&Change::UserRenamed { id: user, name, keys, time_ms: at.time_ms })?;
                }
                // This also tells clients of the user name.
                nickname.apply(state, Context { user, ..at })?;
                audit::record_named(state, at, AdminAct::Rename, Subject::user(user), &was.name)?;
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
