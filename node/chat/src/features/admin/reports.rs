//! Reports: a user sends the administrators a copy of one message. It stays when the message is deleted.

use serde::{Deserialize, Serialize};
use wire::limits::{REPORT_REASON_BYTES_MAX, REPORT_TEXT_BYTES_MAX, REPORTS_MAX, REPORTS_PER_USER_MAX};
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::{Code, request};

use crate::admin::Report;
use crate::features::rooms::timeline::enter;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::is_member;
use crate::rule::{Context, RuleResult, refuse, require};
use crate::state::{Change, Rows, State};

/// Reports a message of somebody else that the user can see. Reporting it again changes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportMessage<'a> {
    /// Id of the conversation or room.
    pub conversation: u64,
    /// Number of the message in it.
    pub number: u64,
    /// Reason, at most [`REPORT_REASON_BYTES_MAX`] bytes.
    pub reason: &'a str,
}

impl Prepare for request::Report<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let op = ReportMessage { conversation: self.conversation, number: self.number, reason: self.reason };
        if !op.validate() {
            return Err(Invalid::new(Code::Malformed, format!("a reason has at most {REPORT_REASON_BYTES_MAX} bytes")));
        }
        Ok(EncodedOp::new(&op))
    }
}

impl Op for ReportMessage<'_> {
    fn cost(&self) -> Cost {
        Cost { text_bytes: self.reason.len(), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.reason.len() <= REPORT_REASON_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (ReportMessage { conversation, number, reason }, by) = (*self, at.user);
        let floor = match is_member(&**state, conversation, by)? {
            true => state.member_receipts(conversation, by)?.cleared,
            false => enter(state, conversation, by)?.1.floor,
        };
        let sender = state.sender(conversation, number)?.filter(|sender| ![0, by].contains(sender) && number > floor);
        let (Some(sender), Some(mut text)) = (sender, state.text(conversation, number)?) else {
            return refuse(AdminRefusal::NoSuchMessage);
        };
        let open = state.reported()?;
        if open.contains(&(by, conversation, number)) {
            return Ok(Outcome::Done);
        }
        let own = open.iter().filter(|(reporter, ..)| *reporter == by).count() as u64;
        require((open.len() as u64) < REPORTS_MAX && own < REPORTS_PER_USER_MAX, AdminRefusal::TooManyReports)?;
        text.truncate(text.floor_char_boundary(REPORT_TEXT_BYTES_MAX));
        let report = Report { time_ms: at.time_ms, by, conversation, number, sender, text, reason: reason.to_owned() };
        state.write(&Change::ReportAdded(&report))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
