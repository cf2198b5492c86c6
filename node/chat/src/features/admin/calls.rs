//! The settings for calls: whether they are on, and the URL for larger meetings.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::{Code, meeting, request};

use crate::admin::Subject;
use crate::features::audit;
use crate::features::powers::{may_administer, require_admin};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult};
use crate::state::{Change, Lookup, Rows, State};

/// Changes [`Setting::Calls`].
///
/// Released rules refuse a [`SetPolicy`](super::SetPolicy) with that setting, so it has an op of its own.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCalls {
    /// Whether calls are turned on afterwards.
    pub on: bool,
}

impl Op for SetCalls {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;

        let setting = Setting::Calls;
        let value = u64::from(self.on);
        if state.policy(setting)? != Some(value) {
            state.write(&Change::PolicySet { setting, value })?;
            let subject = Subject { setting: Some(setting), value, ..Subject::default() };
            audit::record(state, at, AdminAct::SetPolicy, subject)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Sets or removes the [meeting URL](wire::v2::meeting).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetMeetingUrl<'a> {
    /// A URL that passes [`meeting::check_url`], or `None` to remove the present one.
    #[serde(borrow)]
    pub url: Option<&'a str>,
}

impl Prepare for request::SetMeetingUrl<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        if self.url.is_empty() {
            return Ok(EncodedOp::new(&SetMeetingUrl { url: None }));
        }
        meeting::check_url(self.url).map_err(|error| Invalid::new(Code::Malformed, error.to_string()))?;
        Ok(EncodedOp::new(&SetMeetingUrl { url: Some(self.url) }))
    }
}

impl Op for SetMeetingUrl<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        self.url.is_none_or(|url| meeting::check_url(url).is_ok())
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        set_meeting_url(state, at, self.url)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Stores a valid meeting URL or removes the present one, and records that in the audit log.
pub(crate) fn set_meeting_url<S: State>(state: &mut S, at: Context, url: Option<&str>) -> Result<(), S::Error> {
    state.write(&Change::MeetingUrlSet(url))?;

    // The audit log outlives the URL, which may hold a passcode. The host shows where people were sent.
    let host = url.and_then(|url| meeting::check_url(url).ok()).unwrap_or_default();
    let subject = Subject { value: url.is_some().into(), ..Subject::default() };
    audit::record_named(state, at, AdminAct::SetMeetingUrl, subject, host)
}
