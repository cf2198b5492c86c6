//! Forwarding of messages.
//!
//! A forwarded copy shares the attachments of the original message. It does not name the original or its author, and it
//! stays when the original is deleted.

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

/// The text length that the rate limit assumes for a forward. The request does not contain the text, so its real length
/// is known only when the op is applied.
const CHARGED_BYTES: usize = wire::limits::MESSAGE_TEXT_BYTES_MAX / 4;

/// Sends a copy of a message that the user may see.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forward<'a> {
    /// The conversation or user that receives the copy.
    #[serde(borrow)]
    pub to: Recipient<'a>,
    /// Id of the conversation that contains the original message.
    pub source: u64,
    /// Number of the original message in its conversation.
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
        // The user must be a member of the source, a direct conversation or a room, and be allowed to see the message.
        if !is_member(&**state, source, at.user)? {
            timeline::enter(state, source, at.user)?;
        }
        visible_sender(state, source, number, at.user)?;

        let text = state.text(source, number)?.unwrap_or_default();
        let files = state.details(source, number, at.user)?.references.files;
        files::check_forward(state, at.user, &files)?;

        // A client matches its own messages with its outbox by sequence number. The outbox holds no text for a forward,
        // so the copy is stored without a writer, and the sending device receives it like any other new message.
        let without_writer = Context { writer: Writer { device: 0, epoch: 0 }, seq: 0, ..at };
        let mut references = References { files, forwarded: true, ..References::default() };
        let outcome = to.post(state, without_writer, &text, &mut references, None)?;
        if let Outcome::Posted { reach, .. } = outcome {
            return Ok(Outcome::RoomChanged(reach));
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}
