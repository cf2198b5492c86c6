//! Every version of every message, built from the rows that applied entries have changed. It is the oracle for texts,
//! replies, mentions and reactions, in rooms and in direct conversations.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Context, Result, ensure};
use chat_state::message::References;
use client_core::model::{Message, Reaction};

use super::messages::Position;
use super::rows::Row;

/// A message as it was sent, or as an edit or a reaction has left it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Version {
    /// Change number from which it held.
    pub(crate) since: u64,
    pub(crate) sender: u64,
    pub(crate) text: String,
    pub(crate) references: References,
    is_edited: bool,
    pub(crate) pinned: bool,
    replies: u64,
    /// Users by emoji.
    pub(crate) reactions: BTreeMap<String, BTreeSet<u64>>,
}

impl Version {
    /// Whether `text` is the text of this version, or its beginning.
    pub(crate) fn begins_with(&self, text: &str) -> bool {
        self.text.starts_with(text.trim_end_matches('…'))
    }

    /// Whether `message` is this version as `user` sees it.
    pub(crate) fn is_shown_by(&self, message: &Message, user: u64) -> bool {
        let details = message.details();
        let length = if message.is_cut() { message.length as usize } else { message.text.len() };
        let is_counted = |Reaction { emoji, count, own }: &Reaction| {
            self.reactions.get(emoji).is_some_and(|all| all.len() as u64 == *count && all.contains(&user) == *own)
        };
        // A former member keeps the outbox's copy of a message, which has no id, and lacks the author of its original.
        let has_mentions = message.id == 0 || self.references.mentions == details.references.mentions;
        (self.sender, self.text.len(), self.is_edited) == (message.sender, length, details.edited_ms != 0)
            && self.begins_with(&message.text)
            && self.references.reply_to == details.references.reply_to
            && has_mentions
            && (self.pinned, self.replies) == (details.pinned, details.replies)
            && self.reactions.len() == details.reactions.len()
            && details.reactions.iter().all(is_counted)
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Versions(BTreeMap<Position, Vec<Version>>);

impl Versions {
    /// The versions of a message, each with the change numbers during which it held. Deletions are not considered.
    pub(crate) fn of(&self, position: Position) -> impl Iterator<Item = (&Version, Range<u64>)> {
        let all = self.0.get(&position).map_or(&[][..], Vec::as_slice);
        let ends = all.iter().skip(1).map(|next| next.since).chain([u64::MAX]);
        all.iter().zip(ends).map(|(version, end)| (version, version.since..end))
    }

    pub(crate) fn current(&self, position: Position) -> Option<&Version> {
        self.0.get(&position)?.last()
    }

    pub(super) fn record(&mut self, row: &Row) -> Result<()> {
        match *row {
            Row::Message { conversation, ref message } => {
                let (text, references) = (message.text.clone(), message.references.clone());
                ensure!(references.reply_to < message.number, "a reply follows its original: {message:?}");
                let first =
                    Version { since: message.id, sender: message.sender, text, references, ..Version::default() };
                self.0.insert((conversation, message.number), vec![first]);
            }
            Row::Edit { position, ref text, ref mentions, changed } => {
                let version = self.revise(position, changed)?;
                (version.text, version.references.mentions, version.is_edited) = (text.clone(), mentions.clone(), true);
            }
            Row::Reaction { position, user, ref emoji, is_on, count, changed } => {
                let reactions = &mut self.revise(position, changed)?.reactions;
                let users = reactions.entry(emoji.clone()).or_default();
                let is_new = if is_on { users.insert(user) } else { users.remove(&user) };
                ensure!(is_new && users.len() as u64 == count, "a reaction counts its users: {row:?} gives {users:?}");
                reactions.retain(|_, users| !users.is_empty());
            }
            Row::LateFiles { position, ref text, ref files, changed } => {
                let version = self.revise(position, changed)?;
                ensure!(files.starts_with(&version.references.files), "an import takes no file away: {row:?}");
                version.text.clone_from(text);
                version.references.files.clone_from(files);
            }
            Row::Annotation { position, pinned, replies, changed } => {
                let version = self.revise(position, changed)?;
                (version.pinned, version.replies) = (pinned, replies);
            }
            _ => {}
        }
        Ok(())
    }

    /// Appends a copy of the current version, which holds from `since` on.
    fn revise(&mut self, position: Position, since: u64) -> Result<&mut Version> {
        let all = self.0.get_mut(&position).with_context(|| format!("only messages are revised: {position:?}"))?;
        all.push(Version { since, ..all[all.len() - 1].clone() });
        Ok(all.last_mut().expect("one was just added"))
    }
}
