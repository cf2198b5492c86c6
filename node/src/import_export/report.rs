//! The output of `node export` and `node import`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};

use chat_state::features::import::Item;
use serde::{Deserialize, Serialize};

/// Places that the text lists for each kind of change. JSON has all of them.
const NAMES_SHOWN_MAX: usize = 20;
const MESSAGES_SHOWN_MAX: usize = 3;

/// Size of an export or import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Accounts, deleted ones too.
    pub people: u64,
    /// Rooms.
    pub rooms: u64,
    /// Direct conversations.
    pub direct_conversations: u64,
    /// Messages, without notices.
    pub messages: u64,
}

impl Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let people = counted(self.people, "account");
        let rooms = counted(self.rooms, "room");
        let direct = counted(self.direct_conversations, "direct conversation");
        write!(f, "{people}, {rooms}, {direct} and {}", counted(self.messages, "message"))
    }
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// What imported messages keep beside their texts.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Kept {
    /// Messages that reply to another.
    pub replies: u64,
    /// Reactions, one for each person and emoji.
    pub reactions: u64,
    /// Mentions, one for each person and message.
    pub mentions: u64,
    /// Messages that are marked as edited.
    pub edits: u64,
    /// Pinned messages.
    pub pins: u64,
    /// Attachments with their bytes.
    pub files: u64,
}

impl Kept {
    pub(super) fn add(&mut self, item: &Item<'_>) {
        let details = match item {
            Item::Message { message, .. } => &message.details,
            Item::Post(post) => {
                self.replies += u64::from(post.thread.is_some());
                self.reactions += post.reactions.iter().map(|(_, people)| people.len() as u64).sum::<u64>();
                &post.message.details
            }
            other => return self.reactions += u64::from(matches!(other, Item::Reaction { .. })),
        };
        self.replies += u64::from(details.references.reply_to != 0);
        self.mentions += details.references.mentions.len() as u64;
        self.edits += u64::from(details.edited_ms != 0);
        self.pins += u64::from(details.pinned);
        self.files += details.references.files.len() as u64;
    }
}

impl Display for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.replies, if self.replies == 1 { "reply" } else { "replies" })?;
        for (count, noun) in
            [(self.reactions, "reaction"), (self.mentions, "mention"), (self.edits, "edit mark"), (self.pins, "pin")]
        {
            write!(f, ", {}", counted(count, noun))?;
        }
        write!(f, " and {}", counted(self.files, "file"))
    }
}

/// Everything that an import changes or omits: for each kind of change, the places in the file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Changes(pub BTreeMap<String, Vec<String>>);

impl Changes {
    /// Adds a change. `place` must not hold the text of a message.
    pub(super) fn note(&mut self, kind: &str, place: impl Display) {
        self.0.entry(kind.to_owned()).or_default().push(place.to_string());
    }
}

/// A password reset link for somebody who was imported without a password.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResetLink {
    /// User name of the account.
    pub username: String,
    /// The link. It is a secret until it is used.
    pub link: String,
}

/// Result of `node import`. Its strings come from the file, so they must be sanitized for a terminal.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Imported {
    /// What the import adds.
    #[serde(flatten)]
    pub counts: Counts,
    /// What its messages keep.
    pub kept: Kept,
    /// What the file also holds, but the import of an earlier export has added.
    pub already_imported: Counts,
    /// Whether nothing was written.
    pub dry_run: bool,
    /// Percentage that earlier runs have imported; `None` if there were none.
    pub resumed_at_percent: Option<u64>,
    /// User names of the imported administrators.
    pub administrators: Vec<String>,
    /// Settings of the cluster that the import changes, as `NAME = VALUE`.
    pub policy: Vec<String>,
    /// Whether there are public rooms, and anybody may sign up.
    pub is_open_to_all: bool,
    /// What was changed or omitted.
    pub changes: Changes,
    /// Links for the people without a password.
    pub reset_links: Vec<ResetLink>,
}

impl Imported {
    /// What the import will do.
    pub fn preview(&self) -> String {
        let mut text = match self.resumed_at_percent {
            None => format!("This imports {}. It cannot be undone.", self.counts),
            Some(100) => "This file is already imported. People who still have no password get new reset links, which \
                          replace their earlier ones."
                .to_owned(),
            Some(percent) => format!("This resumes the import of {} at {percent}%.", self.counts),
        };
        write!(text, "\nThe messages keep {}.", self.kept).expect("text grows");
        if self.already_imported != Counts::default() && self.resumed_at_percent != Some(100) {
            write!(text, "\nEarlier imports have already added {}.", self.already_imported).expect("text grows");
            text.push_str(" People who still have no password get new reset links, which replace their earlier ones.");
        }
        for (title, items) in [("Administrators", &self.administrators), ("Policy", &self.policy)] {
            if !items.is_empty() {
                write!(text, "\n{title}: {}", items.join(", ")).expect("text grows");
            }
        }
        for (kind, places) in &self.changes.0 {
            write!(text, "\n{kind} ({}):", places.len()).expect("text grows");
            // A name calls for a decision more often than the place of a message does.
            let shown = if places[0].contains(" at ") || places[0].contains("line ") {
                MESSAGES_SHOWN_MAX
            } else {
                NAMES_SHOWN_MAX
            };
            text.extend(places.iter().take(shown).map(|place| format!("\n  {place}")));
            if places.len() > shown {
                write!(text, "\n  and {} more, which --json lists", places.len() - shown).expect("text grows");
            }
        }
        if self.is_open_to_all {
            text.push_str("\nWarning: anybody who reaches a server can sign up and read the public rooms. `policy set signup invitation` prevents that.");
        }
        text
    }

    /// The answer of the command. Except in a dry run, the preview was shown before.
    pub fn text(&self) -> String {
        if self.dry_run {
            return format!("{}\nNothing was changed, because of --dry-run.", self.preview());
        }
        let mut text = "No account or message was imported again.".to_owned();
        if self.resumed_at_percent != Some(100) {
            text = format!("Imported {}, with {}.", self.counts, self.kept);
            text.extend(self.changes.0.iter().map(|(kind, places)| format!("\n  {kind}: {}", places.len())));
        }
        if !self.reset_links.is_empty() {
            text.push_str("\nThese people have no password. Give each their own link, which works once, for 30 days:");
        }
        text.extend(self.reset_links.iter().map(|reset| format!("\n  {}  {}", reset.username, reset.link)));
        text
    }
}
