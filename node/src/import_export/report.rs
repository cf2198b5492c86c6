//! The output of `node export` and `node import`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};

use chat_state::features::import::Item;
use serde::{Deserialize, Serialize};

use super::logins::Logins;

/// Most names, and most places of messages, that the text report lists for each kind of change. `--json` lists all.
const NAMES_SHOWN_MAX: usize = 20;
const MESSAGES_SHOWN_MAX: usize = 3;

/// Copies of each place that exist while a report is sanitized, and the bytes that each takes besides its text.
const PLACE_COPIES: u64 = 3;
const PLACE_OVERHEAD_BYTES: u64 = 64;

/// Numbers of the accounts, conversations and messages in an export or import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Number of accounts, including deleted accounts.
    pub people: u64,
    /// Number of public and private rooms.
    pub rooms: u64,
    /// Number of direct conversations, including notes to oneself.
    pub direct_conversations: u64,
    /// Number of messages that have a sender. Notices, such as a member joining, are not counted.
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

pub(super) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Result of `node export`.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Exported {
    /// Numbers of the accounts, conversations and messages in the export.
    #[serde(flatten)]
    pub counts: Counts,
    /// User names of the accounts that have a second factor, and whose passwords the export therefore withholds.
    pub second_factors: Vec<String>,
    /// Number of the attached files and previews that were copied.
    pub files: u64,
    /// Number of those that the server lacked. The export is incomplete unless this is 0.
    pub files_missing: u64,
    /// Number of those that were left out on request.
    pub files_omitted: u64,
}

impl Exported {
    /// Tells the operator which accounts lose their second factor in an import, if there are any.
    pub fn warning(&self) -> Option<String> {
        if self.second_factors.is_empty() {
            return None;
        }
        Some(format!(
            "warning: an export cannot hold two-factor authentication. These accounts have it, so their passwords and \
             directory links are left out too, and an import gives them reset links: {}",
            self.second_factors.join(", ")
        ))
    }
}

/// Counts of the replies, reactions and other details that are imported together with the message texts.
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
    /// Attached files whose content is imported, and not only their name.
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
            Item::Reaction { .. } => {
                self.reactions += 1;
                return;
            }
            Item::Report(open) => {
                self.files += open.report.attachments().count() as u64;
                return;
            }
            _ => return,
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

/// Numbers of the conversations and messages of a file that are not imported. [`Changes`] has the reasons.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Omitted {
    /// Channels, group chats and direct conversations.
    pub conversations: u64,
    /// Messages, including those of `conversations`. Joins and other events are not counted.
    pub messages: u64,
}

impl Omitted {
    /// A line for the operator that begins with a line feed, or an empty string if nothing is omitted.
    fn warning(self) -> String {
        let messages = counted(self.messages, "message");
        let conversations = counted(self.conversations, "conversation");
        match (self.messages, self.conversations) {
            (0, 0) => String::new(),
            (_, 0) => format!("\nNot imported: {messages}."),
            (0, _) => format!("\nNot imported: {conversations}."),
            (_, _) => format!("\nNot imported: {messages} and {conversations}."),
        }
    }
}

/// Everything that an import changes or omits: for each kind of change, the places in the file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Changes {
    /// The places, by the heading of their kind.
    pub places: BTreeMap<String, Vec<String>>,
    /// Estimate of the memory that they take while the report is printed.
    #[serde(skip)]
    pub(super) memory_bytes: u64,
}

impl Changes {
    /// Records that something at `place` in the file was changed or omitted. `kind` is its heading in the report.
    /// `place` is printed, so it must not contain the text of a message.
    pub(super) fn note(&mut self, kind: &str, place: impl Display) {
        let place = place.to_string();
        self.memory_bytes += PLACE_COPIES * (place.len() as u64 + PLACE_OVERHEAD_BYTES);
        self.places.entry(kind.to_owned()).or_default().push(place);
    }
}

/// What an import adds to the messages and accounts of earlier imports, which lacked it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Added {
    /// Attached files.
    pub files: u64,
    /// Profile pictures.
    pub pictures: u64,
}

impl Display for Added {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = counted(self.files, "file");
        let pictures = counted(self.pictures, "profile picture");
        match (self.files, self.pictures) {
            (_, 0) => write!(f, "{files}"),
            (0, _) => write!(f, "{pictures}"),
            (_, _) => write!(f, "{files} and {pictures}"),
        }?;
        f.write_str(" that an earlier import lacked")
    }
}

/// A password reset link for somebody who was imported without a password.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResetLink {
    /// User name of the account.
    pub username: String,
    /// The link that sets the password. It must be kept secret until it has been used.
    pub link: String,
}

/// Result of `node import`. Its strings come from the file, so they must be sanitized for a terminal.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Imported {
    /// Numbers of the accounts, conversations and messages that the import adds.
    #[serde(flatten)]
    pub counts: Counts,
    /// Counts of the replies, reactions and other details of the added messages.
    pub kept: Kept,
    /// The part of the file that cannot be imported.
    pub omitted: Omitted,
    /// The part of the file that is skipped, because the import of an earlier export has already added it.
    pub already_imported: Counts,
    /// What the messages and accounts of earlier imports gain. `kept` includes these files.
    pub added: Added,
    /// Files that the preview has counted, and that could not be read afterwards. The import is incomplete unless this is 0.
    pub files_unreadable: u64,
    /// Whether `--dry-run` was given, so that nothing was written.
    pub dry_run: bool,
    /// Percentage of this file that earlier runs have imported. `None` if this is the first run.
    pub resumed_at_percent: Option<u64>,
    /// User names of the imported administrators.
    pub administrators: Vec<String>,
    /// Settings of the cluster that the import changes, as `NAME = VALUE`.
    pub policy: Vec<String>,
    /// Whether there are public rooms, and anybody may sign up.
    pub is_open_to_all: bool,
    /// The people whose way of logging in changes.
    pub logins: Logins,
    /// Everything in the file that the import had to change or omit.
    pub changes: Changes,
    /// Password reset links for the imported people who have no password.
    pub reset_links: Vec<ResetLink>,
}

impl Imported {
    /// Describes what the import will do. The operator sees this text before confirming.
    pub fn preview(&self) -> String {
        let mut text = match self.resumed_at_percent {
            None => format!("This imports {}. It cannot be undone.", self.counts),
            Some(100) if self.added != Added::default() => format!(
                "This adds {}. People who still have no password get new reset links, which replace their earlier ones.",
                self.added
            ),
            Some(100) => "This file is already imported. People who still have no password get new reset links, which \
                          replace their earlier ones."
                .to_owned(),
            Some(percent) => format!("This resumes the import of {} at {percent}%.", self.counts),
        };
        write!(text, "\nThe messages keep {}.", self.kept).expect("text grows");
        text.push_str(&self.omitted.warning());
        if self.already_imported != Counts::default() && self.resumed_at_percent != Some(100) {
            write!(text, "\nEarlier imports have already added {}.", self.already_imported).expect("text grows");
            text.push_str(" Their names, pictures, roles and settings stay as they are here.");
            text.push_str(" People who still have no password get new reset links, which replace their earlier ones.");
        }
        if self.added != Added::default() && self.resumed_at_percent != Some(100) {
            write!(text, "\nIt also adds {}.", self.added).expect("text grows");
        }
        for (title, items) in [("Administrators", &self.administrators), ("Policy", &self.policy)] {
            if !items.is_empty() {
                write!(text, "\n{title}: {}", items.join(", ")).expect("text grows");
            }
        }
        for (kind, places) in &self.changes.places {
            write!(text, "\n{kind} ({}):", places.len()).expect("text grows");
            // More names than places of messages are shown, because the operator more often has to act on a name.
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
        text.push_str(&self.logins.text());
        if self.is_open_to_all {
            text.push_str("\nWarning: anybody who reaches a server can sign up and read the public rooms. `policy set signup invitation` prevents that.");
        }
        text
    }

    /// The final output of the command. It repeats the preview only in a dry run, which has not shown the preview
    /// before.
    pub fn text(&self) -> String {
        if self.dry_run {
            return format!("{}\nNothing was changed, because of --dry-run.", self.preview());
        }
        let mut text = "No account or message was imported again.".to_owned();
        if self.resumed_at_percent != Some(100) {
            text = format!("Imported {}, with {}.", self.counts, self.kept);
            text.push_str(&self.omitted.warning());
            text.extend(self.changes.places.iter().map(|(kind, places)| format!("\n  {kind}: {}", places.len())));
        }
        if self.added != Added::default() {
            write!(text, "\nAdded {}.", self.added).expect("text grows");
        }
        text.push_str(&self.logins.text());
        if !self.reset_links.is_empty() {
            text.push_str("\nThese people have no password. Give each their own link, which works once, for 30 days:");
        }
        text.extend(self.reset_links.iter().map(|reset| format!("\n  {}  {}", reset.username, reset.link)));
        text
    }
}
