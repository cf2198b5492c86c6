//! Messages: sending and deletion. Deleting a message leaves a tombstone, which sync passes on to clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wire::limits::{DELETE_INDICES_MAX, ITEMS_PER_REQUEST_MAX, MENTIONS_MAX, MESSAGE_TEXT_BYTES_MAX};
use wire::names::{found_by, looks_like};
use wire::replication::command::{AlarmRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::file::{FallbackLine, with_fallback};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Act;
use wire::v2::{Code, request};

use super::alarm_lifecycle::alerts::{Post, Verdict};
use super::alarm_lifecycle::row::AlarmMessage;
use super::annotations::delete_message;
use super::conversations::{check_peer, check_peer_name, direct_with};
use super::rooms::timeline;
use super::{audit, files, revisions, threads};
use crate::admin::Subject;
use crate::alert::Alert;
use crate::file::Stage;
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare, check_list};
use crate::resolve::{Chat, Resolved, resolve};
use crate::rule::{Context, Rejection, RuleResult, bounded, live, require};
use crate::state::{Change, Lookup, Rows, State};

/// Destination of a message. For an account or a name, the direct conversation is created if there is none. The
/// sender's own account selects their notes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recipient<'a> {
    /// A conversation of the sender.
    Chat(#[serde(borrow)] Chat<'a>),
    /// The account with this id, even if another account has since taken its name.
    Account(u64),
    /// The account that [`Lookup::user_typed`] finds.
    Name {
        /// User name as it was typed.
        name: &'a str,
        /// Lookup key of the name.
        fold: &'a str,
        /// Confusable skeleton of the name.
        skeleton: &'a str,
    },
}

/// Stores a message.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SendMessage<'a> {
    /// Destination of the message.
    #[serde(borrow)]
    pub to: Recipient<'a>,
    /// Text, from 1 to [`MESSAGE_TEXT_BYTES_MAX`] bytes. It begins with the fallback lines of the attachments.
    pub text: &'a str,
    /// Reply, mentions and attachments. A reply needs [`Chat::Id`], and attachments name distinct uploads of the user.
    pub references: References,
}

impl Prepare for request::Send<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let files = files::accept(&self.files)?;
        let mut spare = String::new();
        let lines = files.iter().map(|one| FallbackLine(&one.name, one.content.size));
        let with_lines = (!files.is_empty()).then(|| with_fallback(lines, self.text));
        let text = revisions::accept_text(with_lines.as_deref().unwrap_or(self.text), &mut spare)?;
        let mentions = revisions::accept_mentions(&self.mentions)?;
        if self.reply_to != 0 && self.conversation == 0 {
            return Err(Invalid::new(Code::Malformed, "a reply needs the id of its conversation"));
        }
        check_peer_name(self.username)?;
        let (fold, skeleton);
        let to = match (self.conversation, self.user, self.username) {
            (0, 0, "") => {
                let text = "the message has no recipient: set conversation, user or username";
                return Err(Invalid::new(Code::Malformed, text));
            }
            (0, 0, name) => {
                fold = found_by(name);
                skeleton = looks_like(name);
                Recipient::Name { name, fold: &fold, skeleton: &skeleton }
            }
            (0, account, _) => Recipient::Account(account),
            (conversation, _, _) => Recipient::Chat(Chat::Id(conversation)),
        };
        let references = References { reply_to: self.reply_to, mentions, files, forwarded: false };
        Ok(EncodedOp::new(&SendMessage { to, text, references }))
    }
}

impl Op for SendMessage<'_> {
    fn cost(&self) -> Cost {
        let may_open_conversation = !matches!(self.to, Recipient::Chat(_));
        Cost {
            text_bytes: self.text.len() + self.references.files.iter().map(|one| one.description.len()).sum::<usize>(),
            needs_free_space: true,
            needs_quota: true,
            may_open_conversation,
            ..Cost::SMALL
        }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. } | Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        let References { reply_to, mentions, files, forwarded: _ } = &self.references;
        // Other recipients may create the conversation, after which the reply could no longer be refused.
        (*reply_to == 0 || matches!(self.to, Recipient::Chat(Chat::Id(_))))
            && (1..=MESSAGE_TEXT_BYTES_MAX).contains(&self.text.len())
            && revisions::are_valid_mentions(mentions)
            && files::are_valid(files)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        files::require_decodable(&self.references.files, at)?;
        let references = &mut self.references.clone();
        files::resolve_uploads(state, at.user, &mut references.files)?;
        self.to.post(state, at, self.text, references, None)
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        let (Outcome::Sent { conversation, id, .. } | Outcome::Posted { conversation, id, .. }) = *first else {
            return Ok(false);
        };
        // The creation of a room has the same kind of outcome, for its notice.
        if matches!(first, Outcome::Posted { number: 1, .. }) && rows.sender(conversation, 1)? != Some(user) {
            return Ok(false);
        }
        for attachment in &self.references.files {
            // The upload is gone if the message was deleted, and otherwise it is sent.
            if rows.upload(user, attachment.content.file)?.is_some_and(|file| file.stage == Stage::Stored) {
                return Ok(false);
            }
        }
        Ok(!rows.has_other_text(id, self.text)? && self.to.may_have_meant(rows, user, conversation)?)
    }
}

impl<'a> SendMessage<'a> {
    /// A message that has only a text.
    pub fn plain(to: Recipient<'a>, text: &'a str) -> Self {
        SendMessage { to, text, references: References::default() }
    }
}

impl Recipient<'_> {
    /// Stores a message from `at.user`, whose attachments have the ids of their files. `alert` is what its sender says
    /// that it reports, which matters only in an alarm room.
    pub(super) fn post<S: State>(
        self,
        state: &mut S,
        at: Context,
        text: &str,
        references: &mut References,
        alert: Option<&Alert>,
    ) -> RuleResult<S> {
        let (conversation, reach) = match self {
            Recipient::Chat(Chat::Id(id)) if state.conversation(id)?.is_none() => {
                (id, Some(timeline::check_post(state, id, at.user)?))
            }
            Recipient::Chat(_) | Recipient::Account(_) | Recipient::Name { .. } => {
                (self.conversation(state, at)?, None)
            }
        };
        revisions::check_references(state, conversation, at.user, references)?;
        revisions::mention_author(state, (conversation, references.reply_to), at.user, &mut references.mentions)?;
        let post = Post { room: conversation, text, is_reply: references.reply_to != 0, alert };
        let verdict = if reach.is_some() { Verdict::of(state, at, post)? } else { Verdict::default() };
        if verdict.rings() && !references.mentions.contains(&MENTION_ALL) {
            references.mentions.insert(0, MENTION_ALL);
            references.mentions.truncate(MENTIONS_MAX);
        }
        let id = state.next_ids().message;
        let number = state.last_number(conversation)? + 1;
        let Context { user: sender, time_ms, writer, seq, .. } = at;
        state.write(&Change::MessageAdded {
            id,
            conversation,
            number,
            sender,
            time_ms,
            text,
            writer,
            seq,
            references,
        })?;
        threads::add_reply(state, at, (conversation, number), references.reply_to)?;
        verdict.apply(state, at, AlarmMessage { room: conversation, number, id })?;
        Ok(match reach {
            Some(reach) => Outcome::Posted { conversation, number, id, reach },
            None => Outcome::Sent { conversation, number, id },
        })
    }

    /// Id of the direct conversation that receives a message from `at.user`.
    fn conversation<S: State>(self, state: &mut S, at: Context) -> Result<u64, Rejection<S::Error>> {
        let refusal = match self {
            Recipient::Chat(chat) => match resolve(&**state, at.user, &live(state, at.user)?.name, chat)? {
                Resolved::Existing(id) => return check_peer(state, id, at.user).map(|()| id),
                Resolved::New { other } => return direct_with(state, at, other),
                Resolved::PeerGone { name } => Refusal::PeerGone { name: bounded(&name)? },
                Resolved::Unknown => Refusal::NoSuchConversation,
            },
            Recipient::Account(other) => match state.user(other)? {
                Some(account) if account.live => return direct_with(state, at, other),
                Some(deleted) => Refusal::PeerGone { name: deleted.name.clone() },
                // `NoSuchUser` would mean the sender's own account, and log the sender's device out.
                None => Refusal::Malformed,
            },
            Recipient::Name { name, fold, skeleton } => match state.user_typed(name, (fold, skeleton))? {
                Some(other) => return direct_with(state, at, other),
                None => Refusal::UnknownName { name: bounded(name)? },
            },
        };
        Err(Rejection::Refused(refusal))
    }

    /// Whether an earlier message from `user` to this recipient may have gone to `conversation`.
    fn may_have_meant<R: Rows>(self, rows: &R, user: u64, conversation: u64) -> Result<bool, R::Error> {
        let candidates = match self {
            Recipient::Chat(Chat::Id(id)) => return Ok(id == conversation),
            Recipient::Chat(Chat::Legacy(_)) => return Ok(true),
            Recipient::Account(other) => vec![other],
            // The name of a deleted account has no owner, and may later have a different one.
            Recipient::Name { .. } if has_deleted_member(rows, conversation)? => return Ok(true),
            // A better match may have signed up since, or the account was renamed, so every candidate counts.
            Recipient::Name { name, fold, skeleton } => {
                let colliding = rows.users_colliding(name, (fold, skeleton), 0)?;
                colliding.into_iter().chain(rows.user_named(name)?).collect()
            }
        };
        for other in candidates {
            if rows.direct(user, other)? == Some(conversation) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn has_deleted_member<R: Rows>(rows: &R, conversation: u64) -> Result<bool, R::Error> {
    for &member in rows.conversation(conversation)?.iter().flat_map(|found| &found.members) {
        if rows.user(member)?.is_none_or(|account| !account.live) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Deletes messages, either all of them or none: those that the user has sent, or moderates in a room.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteMessages<'a> {
    /// Conversation of the messages.
    #[serde(borrow)]
    pub chat: Chat<'a>,
    /// Numbers of the messages in the conversation, at most [`DELETE_INDICES_MAX`].
    pub numbers: Vec<u64>,
}

impl Prepare for request::Delete {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        check_list(&self.numbers, ITEMS_PER_REQUEST_MAX)?;
        Ok(EncodedOp::new(&DeleteMessages { chat: Chat::Id(self.conversation), numbers: self.numbers.clone() }))
    }
}

impl Op for DeleteMessages<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. } | Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        self.numbers.len() <= DELETE_INDICES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let account = live(state, at.user)?;
        let (conversation, in_room) = match (resolve(&**state, at.user, &account.name, self.chat)?, self.chat) {
            (Resolved::Existing(conversation), _) => (conversation, None),
            (_, Chat::Id(id)) => (id, Some(timeline::enter(state, id, at.user)?.1)),
            (_, Chat::Legacy(_)) => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
        };
        let mut wanted = self.numbers.clone();
        wanted.sort_unstable();
        wanted.dedup();
        // All messages are checked before the first is deleted. One that is gone already is no error, because the
        // request is fulfilled.
        let mut live_ones = Vec::with_capacity(wanted.len());
        let mut moderated = BTreeMap::new();
        for number in wanted {
            let Some(sender) = state.sender(conversation, number)? else { continue };
            match in_room {
                _ if sender == at.user => {}
                // The answer must not reveal whether a hidden message exists.
                Some(own) if number <= own.floor => continue,
                Some(_) if sender == 0 && is_permanent_notice(state, conversation, number)? => {
                    return Err(Rejection::Refused(Refusal::NotYours));
                }
                Some(own) if timeline::may_moderate(state, conversation, own, sender)? => {
                    *moderated.entry(sender).or_insert(0) += 1;
                }
                Some(_) | None => return Err(Rejection::Refused(Refusal::NotYours)),
            }
            let is_open_alarm = state.alarm(conversation, number)?.is_some_and(|alarm| alarm.end.is_none());
            require(!is_open_alarm, AlarmRefusal::StillOpen)?;
            live_ones.push(number);
        }
        for &number in &live_ones {
            delete_message(state, at, conversation, number)?;
        }
        let authors = Vec::from_iter(moderated.keys().copied().filter(|&sender| sender != 0));
        if !authors.is_empty() {
            timeline::add_notice(state, at, conversation, (Act::DeletedMessages, &authors, ""))?;
        }
        for (user, value) in moderated {
            audit::record(
                state,
                at,
                AdminAct::DeleteMessages,
                Subject { user, room: conversation, value, setting: None },
            )?;
        }
        Ok(Outcome::Deleted { count: live_ones.len() as u32 })
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        if let Chat::Id(conversation) = self.chat {
            for &number in &self.numbers {
                // Only the user's own messages count, so the answer shows nothing of other people's conversations.
                if rows.sender(conversation, number)? == Some(user) {
                    return Ok(false);
                }
            }
        }
        Ok(matches!(first, Outcome::Deleted { .. }))
    }
}

/// Whether a notice cannot be deleted, because it may be all that tells the members who can read the room. Only notices
/// with a text, such as an offensive topic, need moderation.
fn is_permanent_notice<S: State>(state: &S, room: u64, number: u64) -> Result<bool, S::Error> {
    Ok(state.text(room, number)?.is_none_or(|text| text.is_empty()))
}
