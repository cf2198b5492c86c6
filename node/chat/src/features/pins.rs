//! Pins, and the two other flags that a user sets on a conversation: hidden, and marked as unread.
//!
//! Only the user's own devices see a flag. Each flag has a request, a log tag and a [`Table`] of its own, and all three
//! share one implementation of [`Op`].

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::request;

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare, Tagged};
use crate::records::Table;
use crate::resolve::is_member;
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Rows, State};

/// Maps the id of each conversation that a user has pinned to 1.
pub(crate) const PINS: Table = Table::new(request::Pin::TABLE);

/// Maps the id of each conversation that a user has hidden to 1.
pub(crate) const HIDDEN: Table = Table::new(request::Hide::TABLE);

/// Maps the id of each conversation that is marked as unread to the id of the user who caused the mark. That is the
/// owner of the table, or the user who added the owner to a room.
pub(crate) const UNREAD: Table = Table::new(request::MarkUnread::TABLE);

/// Maps the id of a conversation in [`UNREAD`] to the number of the first message that counts as unread, if the user has
/// chosen one.
pub(crate) const UNREAD_FROM: Table = Table::new(request::MarkUnread::FROM_TABLE);

/// Largest value of a record that a browser reads exactly from JSON.
const RECORD_VALUE_MAX: u64 = (1 << 53) - 1;

/// A write that sets or clears one per-user flag of a conversation.
trait SetFlag: Tagged + Serialize {
    /// Returns the id of the conversation whose flag is written.
    fn conversation(&self) -> u64;

    /// Returns the tables of the flag, which are keyed by conversation id, each with the value to store when `user` makes
    /// this write. The value 0 deletes the row, which clears the flag.
    fn rows(&self, user: u64) -> impl IntoIterator<Item = (Table, u64)>;
}

impl<F: SetFlag> Op for F {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        check_own_conversation(state, self.conversation(), at.user)?;
        for (table, value) in self.rows(at.user) {
            table.put(state, at.user, self.conversation(), value)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        // The stored flag is not compared, because another device may have changed it since the first attempt.
        Ok(*first == Outcome::Done)
    }
}

/// Refuses the write unless `user` is a member of the conversation `id`, or a former member of that room.
///
/// This check bounds the number of rows that a user can create in a table that is keyed by conversation id.
pub(super) fn check_own_conversation<S: State>(state: &S, id: u64, user: u64) -> Result<(), Rejection<S::Error>> {
    require(is_member(&**state, id, user)? || state.membership(id, user)?.is_some(), Refusal::NoSuchConversation)
}

/// Pins or unpins one of the user's conversations. Clients list pinned conversations first.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPinned {
    /// Id of the conversation.
    pub conversation: u64,
    /// True pins the conversation, and false unpins it.
    pub pinned: bool,
}

impl Prepare for request::Pin {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&SetPinned { conversation: self.conversation, pinned: self.pinned }))
    }
}

impl SetFlag for SetPinned {
    fn conversation(&self) -> u64 {
        self.conversation
    }

    fn rows(&self, _: u64) -> impl IntoIterator<Item = (Table, u64)> {
        [(PINS, self.pinned.into())]
    }
}

/// Hides or shows one of the user's conversations. Clients list a hidden conversation only while it is unread.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hide {
    /// Id of the conversation.
    pub conversation: u64,
    /// True hides the conversation, and false shows it again.
    pub on: bool,
}

impl Prepare for request::Hide {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&Hide { conversation: self.conversation, on: self.on }))
    }
}

impl SetFlag for Hide {
    fn conversation(&self) -> u64 {
        self.conversation
    }

    fn rows(&self, _: u64) -> impl IntoIterator<Item = (Table, u64)> {
        [(HIDDEN, self.on.into())]
    }
}

/// Marks a conversation as unread although it has no unread message, or removes that mark. Clients remove the mark when
/// the user opens the conversation.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarkUnread {
    /// Id of the conversation.
    pub conversation: u64,
    /// True marks the conversation as unread, and false removes the mark.
    pub on: bool,
}

impl Prepare for request::MarkUnread {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let Self { conversation, on, number, .. } = *self;
        if on && number != 0 {
            return Ok(EncodedOp::new(&MarkUnreadFrom { conversation, number }));
        }
        Ok(EncodedOp::new(&MarkUnread { conversation, on }))
    }
}

impl SetFlag for MarkUnread {
    fn conversation(&self) -> u64 {
        self.conversation
    }

    fn rows(&self, user: u64) -> impl IntoIterator<Item = (Table, u64)> {
        [(UNREAD, if self.on { user } else { 0 }), (UNREAD_FROM, 0)]
    }
}

/// Like [`MarkUnread`], and also stores where the unread messages begin. Read receipts never move back, so other people
/// do not learn of it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarkUnreadFrom {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the first message that counts as unread. Clients ignore one that the conversation does not have.
    pub number: u64,
}

impl SetFlag for MarkUnreadFrom {
    fn conversation(&self) -> u64 {
        self.conversation
    }

    fn rows(&self, user: u64) -> impl IntoIterator<Item = (Table, u64)> {
        [(UNREAD, user), (UNREAD_FROM, self.number.min(RECORD_VALUE_MAX))]
    }
}
