//! Forwarding. The copy shares the files of its original, but names neither it nor its author, and outlives it.

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Writer};
use wire::replication::op::Auth;
use wire::v2::request;

use super::files;
use super::messages::{Recipient, SendMessage};
use super::revisions::{is_outcome_of_revision, visible_sender};
use super::rooms::timeline;
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::{Chat, is_member};
use crate::rule::{Context, RuleResult};
use crate::state::{Rows, State};

/// Bytes for which the rate limit charges, because the length of the text is not known before apply.
const CHARGED_BYTES: usize = wire::limits::MESSAGE_TEXT_BYTES_MAX / 4;

/// Sends a copy of a message that the user may see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forward<'a> {
    /// Destination of the copy.
    #[serde(borrow)]
    pub to: Recipient<'a>,
    /// Id of the conversation that has the message.
    pub source: u64,
    /// Number of the message.
    pub number: u64,
}

impl Prepare for request::Forward {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let to = if self.conversation == 0 {
            Recipient::Account(self.user)
        } else {
            Recipient::Chat(Chat::Id(self.conversation))
        };
        Ok(EncodedOp::new(&Forward { to, source: self.source, number: self.number }))
    }
}

impl Op for Forward<'_> {
    fn cost(&self) -> Cost {
        Cost { text_bytes: CHARGED_BYTES, ..SendMessage::plain(self.to, "").cost() }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let &Forward { to, source, number } = self;
        if !is_member(&**state, source, at.user)? {
            timeline::enter(state, source, at.user)?;
        }
        visible_sender(state, source, number, at.user)?;
        let text = state.text(source, number)?.unwrap_or_default();
        let files = state.details(source, number, at.user)?.references.files;
        files::check_forward(state, at.user, &files)?;
        // The device has no copy in its outbox for which this message would be the echo.
        let at = Context { writer: Writer { device: 0, epoch: 0 }, seq: 0, ..at };
        let sent = to.post(state, at, &text, &mut References { files, forwarded: true, ..References::default() })?;
        Ok(if let Outcome::Posted { reach, .. } = sent { Outcome::RoomChanged(reach) } else { Outcome::Done })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}
