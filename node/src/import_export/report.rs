//! The output of `node export` and `node import`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};

use serde::{Deserialize, Serialize};

/// Places that the text lists for each kind of change. JSON has all of them.
const PLACES_SHOWN_MAX: usize = 20;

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
        let counted = |count: u64, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
        let (people, rooms) = (counted(self.people, "account"), counted(self.rooms, "room"));
        let direct = counted(self.direct_conversations, "direct conversation");
        write!(f, "{people}, {rooms}, {direct} and {}", counted(self.messages, "message"))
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
    /// What the file holds.
    #[serde(flatten)]
    pub counts: Counts,
    /// Whether nothing was written.
    pub dry_run: bool,
    /// Percentage that earlier runs have imported; `None` if there were none.
    pub resumed_at_percent: Option<u64>,
    /// User names of the imported administrators.
    pub administrators: Vec<String>,
    /// Settings of the cluster that the import changes, as `NAME = VALUE`.
    pub policy: Vec<String>,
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
        for (title, items) in [("Administrators", &self.administrators), ("Policy", &self.policy)] {
            if !items.is_empty() {
                write!(text, "\n{title}: {}", items.join(", ")).expect("text grows");
            }
        }
        for (kind, places) in &self.changes.0 {
            write!(text, "\n{kind} ({}):", places.len()).expect("text grows");
            text.extend(places.iter().take(PLACES_SHOWN_MAX).map(|place| format!("\n  {place}")));
            if places.len() > PLACES_SHOWN_MAX {
                write!(text, "\n  and {} more, which --json lists", places.len() - PLACES_SHOWN_MAX)
                    .expect("text grows");
            }
        }
        text
    }

    /// The answer of the command. Except in a dry run, the preview was shown before.
    pub fn text(&self) -> String {
        if self.dry_run {
            return format!("{}\nNothing was changed, because of --dry-run.", self.preview());
        }
        let mut text = format!("Imported {}.", self.counts);
        if !self.reset_links.is_empty() {
            text.push_str("\nThese people have no password. Give each their own link, which works once, for 30 days:");
        }
        text.extend(self.reset_links.iter().map(|reset| format!("\n  {}  {}", reset.username, reset.link)));
        text
    }
}
