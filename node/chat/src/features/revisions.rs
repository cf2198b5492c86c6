//! Edits and reactions, and the rules for replies and mentions (docs/adr/0053).

use serde::{Deserialize, Serialize};
use wire::limits::{
    EMOJI_BYTES_MAX, MENTIONS_MAX, MESSAGE_TEXT_BYTES_MAX, REACTIONS_MAX, REACTIONS_PER_USER_MAX,
    SMALL_ROOM_MEMBERS_MAX,
};
use wire::replication::command::{AlarmRefusal, MessageRefusal, Outcome, Reach, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;
use wire::v2::{Code, request};

use super::blocks::{Contact, require_reach};
use super::conversations::check_peer;
use super::rooms::timeline;
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::is_member;
use crate::room::{Membership, Room, RoomState};
use crate::rule::{Context, Rejection, RuleResult, change_number, refuse, require};
use crate::state::{Change, Lookup, Rows, State};

/// Bytes of the storage quota that one reaction takes.
pub const REACTION_QUOTA_BYTES: usize = 64;

/// Replaces the text and the mentions of one of the user's own messages.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EditMessage<'a> {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message.
    pub number: u64,
    /// The new text, from 1 to [`MESSAGE_TEXT_BYTES_MAX`] bytes.
    pub text: &'a str,
    /// The new mentions, ascending.
    pub mentions: Vec<u64>,
}

impl Prepare for request::Edit<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let mut spare = String::new();
        let text = accept_text(self.text, &mut spare)?;
        let mentions = accept_mentions(&self.mentions)?;
        Ok(EncodedOp::new(&EditMessage { conversation: self.conversation, number: self.number, text, mentions }))
    }
}

impl Op for EditMessage<'_> {
    fn cost(&self) -> Cost {
        Cost { text_bytes: self.text.len(), needs_free_space: true, needs_quota: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        (1..=MESSAGE_TEXT_BYTES_MAX).contains(&self.text.len()) && are_valid_mentions(&self.mentions)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let &EditMessage { conversation, number, text, ref mentions } = self;
        let (sender, outcome) = find_message(state, conversation, number, at.user)?;
        require(sender == at.user, MessageRefusal::NotSender)?;
        if state.conversation(conversation)?.is_none() {
            timeline::check_post(state, conversation, at.user)?;
            // Its sender could otherwise turn the banner into an all-clear.
            let is_open_alarm = state.alarm(conversation, number)?.is_some_and(|alarm| alarm.end.is_none());
            require(!is_open_alarm, AlarmRefusal::StillOpen)?;
        }
        let References { reply_to, mentions: before, forwarded, .. } =
            state.details(conversation, number, at.user)?.references;
        require(!forwarded || !at.has_0_3_rules(), MessageRefusal::Forwarded)?;
        let mentions = &mut mentions.clone();
        mention_author(state, (conversation, reply_to), at.user, mentions)?;
        if before == *mentions && state.text(conversation, number)?.as_deref() == Some(text) {
            return Ok(Outcome::Done);
        }
        let added: Vec<u64> = mentions.iter().copied().filter(|user| !before.contains(user)).collect();
        check_mentions(state, conversation, at.user, &added)?;
        let time_ms = at.time_ms;
        let changed = change_number(state);
        state.write(&Change::MessageEdited {
            conversation,
            number,
            sender,
            text,
            mentions,
            added: &added,
            time_ms,
            changed,
        })?;
        Ok(outcome)
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        // Only the user's own messages are compared, so the answer shows nothing of other people's.
        let is_unapplied = rows.sender(self.conversation, self.number)? == Some(user)
            && rows.details(self.conversation, self.number, user)?.edited_ms == 0
            && rows.text(self.conversation, self.number)?.as_deref() != Some(self.text);
        Ok(is_outcome_of_revision(first) && !is_unapplied)
    }
}

/// Adds or removes a reaction of the user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct React<'a> {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message.
    pub number: u64,
    /// The emoji. The proposing node has checked and normalized it, because builds know different ones.
    pub emoji: &'a str,
    /// Whether the user has the reaction afterwards.
    pub on: bool,
}

impl Prepare for request::React<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let emoji = qualified_emoji(self.emoji)
            .ok_or_else(|| Invalid::new(Code::Malformed, "a reaction must be exactly one emoji"))?;
        let &request::React { conversation, number, on, .. } = self;
        Ok(EncodedOp::new(&React { conversation, number, emoji, on }))
    }
}

impl Op for React<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: self.on, needs_quota: self.on, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        (1..=EMOJI_BYTES_MAX).contains(&self.emoji.len())
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (sender, outcome) = find_message(state, self.conversation, self.number, at.user)?;
        if self.on {
            require_reach(state, at.user, sender, Contact::Annotation)?;
        }
        Ok(if self.store(state, at.user)? { outcome } else { Outcome::Done })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        // The reactions prove nothing, because another device may have changed them since.
        Ok(is_outcome_of_revision(first))
    }
}

impl React<'_> {
    /// Sets the reaction of `user` to a message that exists. Returns whether that is a change.
    pub(super) fn store<S: State>(&self, state: &mut S, user: u64) -> Result<bool, Rejection<S::Error>> {
        let &React { conversation, number, emoji, on } = self;
        let reactions = state.details(conversation, number, user)?.reactions;
        let (count, own) =
            reactions.iter().find(|one| one.emoji == emoji).map_or((0, false), |one| (one.count, one.own));
        if own == on {
            return Ok(false);
        }
        if on {
            require(count > 0 || reactions.len() < REACTIONS_MAX, MessageRefusal::TooManyReactions)?;
            let own_count = reactions.iter().filter(|one| one.own).count();
            require(own_count < REACTIONS_PER_USER_MAX, MessageRefusal::TooManyOwnReactions)?;
        }
        let count = if on { count + 1 } else { count - 1 };
        let changed = change_number(state);
        state.write(&Change::ReactionSet { conversation, number, user, emoji, on, count, changed })?;
        Ok(true)
    }
}

/// The fully qualified form of `text` (Unicode Technical Standard #51), if it is one emoji.
pub fn qualified_emoji(text: &str) -> Option<&'static str> {
    emojis::get(text).or_else(|| emojis::get(text.trim_end_matches('\u{fe0f}'))).map(|emoji| emoji.as_str())
}

pub(super) fn is_outcome_of_revision(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Done | Outcome::RoomChanged(_))
}

/// The sender of a message that `user` may see and answer, and the outcome of a revision of it.
pub(super) fn find_message<S: State>(
    state: &S,
    conversation: u64,
    number: u64,
    user: u64,
) -> Result<(u64, Outcome), Rejection<S::Error>> {
    let outcome = if is_member(&**state, conversation, user)? {
        check_peer(state, conversation, user)?;
        Outcome::Done
    } else {
        let (room, _) = timeline::enter(state, conversation, user)?;
        require(room.state == RoomState::Live, RoomRefusal::Archived)?;
        Outcome::RoomChanged(Reach { notified: room.size, added: 0 })
    };
    Ok((visible_sender(state, conversation, number, user)?, outcome))
}

/// The sender of a message that `user`, who is a member, may see.
pub(super) fn visible_sender<S: State>(
    state: &S,
    conversation: u64,
    number: u64,
    user: u64,
) -> Result<u64, Rejection<S::Error>> {
    match state.sender(conversation, number)? {
        Some(sender) if sender != 0 && number > floor(state, conversation, user)? => Ok(sender),
        _ => refuse(MessageRefusal::NoSuchMessage),
    }
}

/// Number up to which the messages of a conversation are hidden from one of its members.
fn floor<S: State>(state: &S, conversation: u64, user: u64) -> Result<u64, S::Error> {
    match state.membership(conversation, user)? {
        Some(own) => Ok(own.floor),
        None => Ok(state.member_receipts(conversation, user)?.cleared),
    }
}

/// Checks the reply and the mentions of a new message from a member. The original of a reply may be deleted: that can
/// happen while the reply waits in an outbox, and is no reason to lose it.
pub(super) fn check_references<S: State>(
    state: &S,
    conversation: u64,
    user: u64,
    References { reply_to, mentions, .. }: &References,
) -> Result<(), Rejection<S::Error>> {
    if *reply_to != 0 {
        let visible = floor(state, conversation, user)? + 1..=state.last_number(conversation)?;
        require(visible.contains(reply_to), MessageRefusal::NoSuchMessage)?;
    }
    check_mentions(state, conversation, user, mentions)
}

/// Adds the author of the message that `user` replies to, so that a reply notifies like a mention.
pub(super) fn mention_author<S: State>(
    state: &S,
    (conversation, reply_to): (u64, u64),
    user: u64,
    mentions: &mut Vec<u64>,
) -> Result<(), S::Error> {
    if reply_to != 0
        && mentions.len() < MENTIONS_MAX
        && let Some(author) = state.sender(conversation, reply_to)?.filter(|author| ![0, user].contains(author))
        && let Err(at) = mentions.binary_search(&author)
    {
        mentions.insert(at, author);
    }
    Ok(())
}

fn check_mentions<S: State>(state: &S, id: u64, user: u64, mentions: &[u64]) -> Result<(), Rejection<S::Error>> {
    if mentions.contains(&MENTION_ALL) && state.conversation(id)?.is_none() {
        let (room, own) = timeline::enter(state, id, user)?;
        require(may_mention_all(&room, own), MessageRefusal::MentionsAll)?;
    }
    Ok(())
}

/// Whether a member with the membership `own` may mention everybody in a room.
pub fn may_mention_all(room: &Room, own: Membership) -> bool {
    room.size <= SMALL_ROOM_MEMBERS_MAX || own.role >= Role::Moderator
}

/// Checks the text of a message. The result may be in `spare`, see [`wire::text::accept`].
pub(super) fn accept_text<'t>(text: &'t str, spare: &'t mut String) -> Result<&'t str, Invalid> {
    wire::text::accept(text, spare).map_err(|error| Invalid::new(Code::Malformed, error.to_string()))
}

/// Sorts the mentions of a request, and checks their number.
pub(super) fn accept_mentions(mentions: &[u64]) -> Result<Vec<u64>, Invalid> {
    if mentions.len() > MENTIONS_MAX {
        return Err(Invalid::new(Code::Malformed, format!("a message can mention at most {MENTIONS_MAX} people")));
    }
    let mut sorted = mentions.to_vec();
    sorted.sort_unstable();
    sorted.dedup();
    Ok(sorted)
}

pub(super) fn are_valid_mentions(mentions: &[u64]) -> bool {
    mentions.len() <= MENTIONS_MAX && mentions.is_sorted_by(|one, next| one < next)
}
