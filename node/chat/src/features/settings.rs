//! Settings of an account: its nickname and its view limit.

use serde::{Deserialize, Serialize};
use wire::limits::VIEW_LIMIT_MAX;
use wire::names;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::{Code, request};

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, RuleResult, change_number, key_is_bounded, live, name_is_bounded, require};
use crate::state::{Change, Rows, State};

/// How long a nickname stays as an administrator has corrected it. Tied to the cluster version.
pub const CORRECTION_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// Has, under the key 0, the time until which a user may not change their nickname, in milliseconds since 1970.
const CORRECTED_UNTIL: Table = Table::new("nickname_corrected");

/// Sets the nickname.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetNickname<'a> {
    /// Name that others see.
    pub nickname: &'a str,
    /// Search key of the nickname.
    pub search: &'a str,
}

impl Prepare for request::Nickname<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        check_nickname(self.nickname)?;
        Ok(EncodedOp::new(&SetNickname { nickname: self.nickname, search: &names::search_key(self.nickname) }))
    }
}

impl Op for SetNickname<'_> {
    fn cost(&self) -> Cost {
        Cost { notifies_everybody: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        name_is_bounded(self.nickname) && key_is_bounded(self.search)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require(CORRECTED_UNTIL.get(state, at.user, 0)? <= at.time_ms, AdminRefusal::NicknameCorrected)?;
        self.store(state, at.user)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

impl SetNickname<'_> {
    /// Gives the account `id` this nickname, without any check.
    pub(crate) fn store<S: State>(&self, state: &mut S, id: u64) -> Result<(), S::Error> {
        let changed = change_number(state);
        state.write(&Change::NicknameSet { id, nickname: self.nickname, search: self.search, changed })
    }

    /// Stores this nickname for `user` on behalf of an administrator. A person cannot undo that for [`CORRECTION_MS`].
    pub(crate) fn correct<S: State>(&self, state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
        let is_correction = state.person(user)?.is_some_and(|person| !person.bot && person.nickname != self.nickname);
        if at.has_0_3_rules() && is_correction {
            let until_ms = if at.user == user { 0 } else { at.time_ms.saturating_add(CORRECTION_MS) };
            CORRECTED_UNTIL.put(state, user, 0, until_ms)?;
        }
        self.store(state, user)
    }
}

/// Checks a new nickname before it is proposed.
///
/// # Errors
/// [`Invalid`] if it breaks the rules of [`names::check_nickname`].
pub fn check_nickname(name: &str) -> Result<(), Invalid> {
    names::check_nickname(name).map_err(|reason| Invalid::new(Code::NameRefused, format!("this nickname {reason}")))
}

/// Sets how many unread messages one request delivers.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetViewLimit {
    /// New limit, from 1 to [`VIEW_LIMIT_MAX`].
    pub limit: u32,
}

impl Prepare for request::ViewLimit {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let op = SetViewLimit { limit: u32::try_from(self.view_limit).unwrap_or(u32::MAX) };
        if !op.validate() {
            return Err(Invalid::new(Code::Malformed, format!("view_limit must be from 1 to {VIEW_LIMIT_MAX}")));
        }
        Ok(EncodedOp::new(&op))
    }
}

impl Op for SetViewLimit {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. } | Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        (1..=VIEW_LIMIT_MAX).contains(&self.limit)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if live(state, at.user)?.view_limit != self.limit {
            let changed = change_number(state);
            state.write(&Change::ViewLimitSet { id: at.user, limit: self.limit, changed })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
