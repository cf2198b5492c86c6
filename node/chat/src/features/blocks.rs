//! Blocking, and the decision whether something from one account may reach a user (docs/security.md).

use serde::{Deserialize, Serialize};
use wire::limits::BLOCKS_PER_USER_MAX;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::request;

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::room::{Naming, Room};
use crate::rule::{Context, Rejection, RuleResult, change_number, live, refuse, require};
use crate::state::{Change, Lookup, Rows, State};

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
        if self.blocked == (BLOCKS.get(state, at.user, self.user)? != 0) {
            return Ok(Outcome::Done);
        }
        if self.blocked {
            require(BLOCKS.len(state, at.user)? < BLOCKS_PER_USER_MAX, AdminRefusal::TooManyBlocks)?;
        }
        BLOCKS.put(state, at.user, self.user, self.blocked.into())?;
        resend_rooms_of_author(state, at.user, self.user)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Makes the devices of `user` fetch those rooms again in which `author` has chosen something.
fn resend_rooms_of_author<S: State>(state: &mut S, user: u64, author: u64) -> Result<(), S::Error> {
    for room in state.rooms_of(user)? {
        if state.room(room)?.is_some_and(|found| found.authors.users().contains(&author))
            && let Some(membership) = state.membership(room, user)?
        {
            let changed = change_number(state);
            state.write(&Change::MembershipSet { room, user, membership, changed })?;
        }
    }
    Ok(())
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
/// Only this and [`room_seen_by`] interpret blocks on a server. Rules call it through `require_reach`, and queries call it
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

/// The room `id` without the name, topic and picture that people whom `user` has blocked have chosen. `joined` is
/// [`Membership::joined`](crate::room::Membership::joined), or `None` if the user is no member.
///
/// The user needs a name to tell rooms apart, so one that the room had before both the block and the membership stays.
/// A hidden name is replaced by the earlier one if the user has seen that, and otherwise by the room's id.
///
/// # Errors
/// Only if storage fails.
pub fn room_seen_by<L: Lookup>(
    rows: &L,
    user: u64,
    joined: Option<u64>,
    id: u64,
    mut room: Room,
) -> Result<Room, L::Error> {
    let joined = joined.unwrap_or(u64::MAX);
    let blocked_at =
        |author| if author == 0 { Ok(None) } else { rows.record_change(user, request::Block::TABLE, author) };
    let is_hidden = |naming: Naming| {
        blocked_at(naming.by).map(|block| block.is_some_and(|block| naming.changed > block.min(joined)))
    };

    let authors = std::mem::take(&mut room.authors);
    if is_hidden(authors.name)? {
        room.name = match authors.earlier {
            Some(earlier) if joined < earlier.replaced && !is_hidden(earlier.naming)? => earlier.name,
            Some(_) | None => format!("Room {id}"),
        };
    }
    if blocked_at(authors.topic)?.is_some() {
        room.topic.clear();
    }
    if blocked_at(authors.picture)?.is_some() {
        room.picture = 0;
    }
    Ok(room)
}
