//! Delivery and read receipts, and cleared views.

use serde::{Deserialize, Serialize};
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::request;

use super::rooms;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::is_member;
use crate::rule::{Context, RuleResult, change_number};
use crate::state::{Change, MemberReceipts, Rows, State};

/// A user's delivery and read receipts in one conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptUpdate {
    /// Id of the conversation.
    pub conversation: u64,
    /// Messages up to this number are on a device of the user.
    pub delivered: u64,
    /// Messages up to this number were read, and so delivered.
    pub read: u64,
}

/// Advances delivery and read receipts. Updates that would not advance a receipt are ignored, as are those for a
/// conversation that the user is not in. Rooms have no delivery receipts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvanceReceipts {
    /// New receipts, at most [`ITEMS_PER_REQUEST_MAX`].
    pub updates: Vec<ReceiptUpdate>,
}

impl Op for AdvanceReceipts {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        self.updates.len() <= ITEMS_PER_REQUEST_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        for &update in &self.updates {
            if is_member(&**state, update.conversation, at.user)? {
                advance(state, at.user, update)?;
            } else {
                rooms::timeline::mark_read(state, update.conversation, at.user, update.read)?;
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Empties the user's own view of a conversation. Messages that disappear count as read.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearView {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the last message that disappears.
    pub upto: u64,
}

impl Prepare for request::Clear {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&ClearView { conversation: self.conversation, upto: self.upto }))
    }
}

impl Op for ClearView {
    fn cost(&self) -> Cost {
        // Without a conversation it only uses up a sequence number. That is how an alarm gets past a rate-limited write.
        if self.conversation == 0 { Cost::URGENT } else { Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let conversation = self.conversation;
        let user = at.user;
        if !is_member(&**state, conversation, user)? {
            return rooms::timeline::clear(state, conversation, user, self.upto);
        }
        let upto = self.upto.min(state.last_number(conversation)?);
        if upto > state.member_receipts(conversation, user)?.cleared {
            // These are two changes with a number each. All members see the receipt, but only its owner sees the view.
            advance(state, user, ReceiptUpdate { conversation, delivered: upto, read: upto })?;
            let changed = change_number(state);
            state.write(&Change::ViewCleared { conversation, user, upto, changed })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        // Without a conversation it stands in for any write: that is how a client resolves a sequence number.
        Ok(self.conversation == 0 || *first == Outcome::Done)
    }
}

/// Advances a member's receipts. They never decrease, and never exceed the last message.
fn advance<S: State>(state: &mut S, user: u64, receipts: ReceiptUpdate) -> Result<(), S::Error> {
    let ReceiptUpdate { conversation, delivered, read } = receipts;
    let last = state.last_number(conversation)?;
    let was = state.member_receipts(conversation, user)?;
    let read = read.min(last).max(was.read);
    let delivered = delivered.min(last).max(was.delivered).max(read);
    if (MemberReceipts { delivered, read, ..was }) != was {
        let changed = change_number(state);
        state.write(&Change::ReceiptsAdvanced { conversation, user, delivered, read, changed })?;
    }
    Ok(())
}
