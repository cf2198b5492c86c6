//! Settings of an account: its nickname and its view limit.

use serde::{Deserialize, Serialize};
use wire::limits::VIEW_LIMIT_MAX;
use wire::names;
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::{Code, request};

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, change_number, key_is_bounded, live, name_is_bounded};
use crate::state::{Change, Rows, State};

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
        let changed = change_number(state);
        state.write(&Change::NicknameSet { id: at.user, nickname: self.nickname, search: self.search, changed })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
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
