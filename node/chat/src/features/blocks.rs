//! Blocking, and the decision whether something from one account may reach a user (docs/security.md).

use serde::{Deserialize, Serialize};
use wire::limits::BLOCKS_PER_USER_MAX;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::request;

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, Rejection, RuleResult, live, refuse, require};
use crate::state::{Lookup, Rows, State};

/// Has the value 1 for the id of each account that a user has blocked.
pub(crate) const BLOCKS: Table = Table::new(request::Block::TABLE);

/// Blocks or unblocks another user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetBlocked {
    /// Id of the other user.
    pub user: u64,
    /// Whether that user is blocked afterwards.
    pub blocked: bool,
}

impl Prepare for request::Block {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&SetBlocked { user: self.user, blocked: self.on }))
    }
}

impl Op for SetBlocked {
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
        require(self.user != at.user && state.user(self.user)?.is_some(), AdminRefusal::UnknownUser(self.user))?;
        if self.blocked && BLOCKS.get(state, at.user, self.user)? == 0 {
            require(BLOCKS.len(state, at.user)? < BLOCKS_PER_USER_MAX, AdminRefusal::TooManyBlocks)?;
        }
        BLOCKS.put(state, at.user, self.user, self.blocked.into())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// The ways in which something from one account can reach a particular user.
///
/// The messages of a room are not among them. Servers deliver those to all members alike, and clients collapse them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Contact {
    /// Any write in a direct conversation: a message, a forward, an edit, a reaction or a pin.
    Direct,
    /// A sign that somebody is there: being online, typing in a direct conversation, or having read a message in a room.
    Presence,
    /// Adding the user to a room, or giving them a higher role in it. Removals, bans and demotions are no contact,
    /// because a member could otherwise escape moderation by blocking the moderators.
    Appointment,
    /// A reaction to a message of the user, or a change of its pin.
    Annotation,
    /// A message that asks for the user's attention: by a push notification, or in the count or the list of mentions.
    Alert,
}

/// The answer of [`decide`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// No block is in the way.
    Allowed,
    /// The sender has blocked the recipient, and this kind of contact stops in both directions.
    SenderBlocks,
    /// The recipient has blocked the sender, or the person who has added the sending webhook.
    RecipientBlocks,
}

/// Decides whether a contact from the account `sender` may reach the user `recipient`.
///
/// This is the only place on a server that interprets blocks. Rules call it through `require_reach`, and queries call it
/// directly. It has no exception for administrators or bots. A forwarded message counts as one of whoever forwarded it.
///
/// # Errors
/// Only if storage fails.
pub fn decide<L: Lookup>(rows: &L, sender: u64, recipient: u64, contact: Contact) -> Result<Decision, L::Error> {
    let has_blocked = |owner, other| rows.record(owner, request::Block::TABLE, other).map(|value| value != 0);

    let is_mutual = match contact {
        Contact::Direct | Contact::Presence => true,
        Contact::Appointment | Contact::Annotation | Contact::Alert => false,
    };
    if is_mutual && has_blocked(sender, recipient)? {
        return Ok(Decision::SenderBlocks);
    }
    if has_blocked(recipient, sender)? {
        return Ok(Decision::RecipientBlocks);
    }

    // A webhook can only post in its room. Leaving out the other contacts saves a query for each direct message.
    let may_be_webhook = match contact {
        Contact::Alert => true,
        Contact::Direct | Contact::Presence | Contact::Appointment | Contact::Annotation => false,
    };
    if may_be_webhook
        && let Some(creator) = rows.webhook_creator(sender)?
        && has_blocked(recipient, creator)?
    {
        return Ok(Decision::RecipientBlocks);
    }
    Ok(Decision::Allowed)
}

/// Refuses a write of `sender` if a block keeps it from reaching the live account `recipient`.
pub(crate) fn require_reach<S: State>(
    state: &S,
    sender: u64,
    recipient: u64,
    contact: Contact,
) -> Result<(), Rejection<S::Error>> {
    match decide(&**state, sender, recipient, contact)? {
        Decision::Allowed => Ok(()),
        Decision::SenderBlocks => refuse(AdminRefusal::Blocking(live(state, recipient)?.name.clone())),
        Decision::RecipientBlocks => refuse(AdminRefusal::BlockedBy(live(state, recipient)?.name.clone())),
    }
}
