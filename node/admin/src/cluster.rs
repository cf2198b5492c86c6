//! The interface through which the shared commands reach the cluster, and the types of its answers.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wire::names::search_key;
use wire::v2::admin::{AdminAct, OwnedAccountInfo, OwnedAuditEntry, OwnedInvitation, Setting};
use wire::v2::item::OwnedPerson;
use wire::v2::reply::OwnedPolicy;
use wire::v2::room::OwnedRoom;

use crate::terminal::count;

/// A connection to the cluster, together with a way to ask the person at the terminal for confirmation.
///
/// Methods that return a list fetch all its pages. Names in the results are untrusted, and must be escaped for a terminal.
pub trait Cluster {
    /// The program's error type. A command fails if an argument is wrong, if the cluster refuses or does not answer, or if
    /// the user does not confirm.
    type Error;

    /// Builds the program's error for an argument that is invalid whatever the cluster's state. `text` is the message.
    fn usage(text: String) -> Self::Error;
    /// Builds the program's error for an argument that does not identify a room or an invitation. `text` is the message.
    fn not_found(text: String) -> Self::Error;
    /// Shows the `consequences` of a command, and fails unless the user confirms it. `yes` is the flag `--yes`, which
    /// confirms without a question.
    fn confirm(&mut self, consequences: &str, yes: bool) -> Result<(), Self::Error>;

    /// Returns the accounts whose names match `pattern`, sorted by name. An empty pattern matches all accounts.
    fn accounts(&mut self, pattern: &str) -> Result<Vec<OwnedAccountInfo>, Self::Error>;
    /// Returns the account with the user name `name`, and fails if there is none.
    fn account(&mut self, name: &str) -> Result<OwnedAccountInfo, Self::Error>;
    /// Returns the person whose account had the user name `name` when it was deleted, unless a live account has that name.
    /// Only an operator can look for those.
    fn deleted_person(&mut self, name: &str) -> Result<Option<OwnedPerson>, Self::Error>;
    /// Applies `act`, such as a promotion or a suspension, to the account with the id `user`. For
    /// [`AdminAct::ResumeLogins`], 0 stands for everybody.
    fn administer(&mut self, act: AdminAct, user: u64) -> Result<(), Self::Error>;
    /// Sets the user name and the display name (`name`) of the account with the id `user`. If `user` is 0, `name` becomes the
    /// name of the organisation instead.
    fn rename(&mut self, user: u64, username: &str, name: &str) -> Result<(), Self::Error>;
    /// Creates a password reset link for `person` that expires after `valid`. For a bot, replaces its token instead.
    fn reset(&mut self, person: &OwnedPerson, valid: Duration) -> Result<Credential, Self::Error>;

    /// Returns the invitations and password reset links that are still usable or have been used, with the newest first.
    fn invitations(&mut self) -> Result<Vec<OwnedInvitation>, Self::Error>;
    /// Creates an invitation for `uses` new accounts, which join the rooms with the ids in `rooms`.
    fn invite(&mut self, uses: u64, valid: Duration, rooms: Vec<u64>, label: &str) -> Result<Link, Self::Error>;
    /// Creates the invitation with which the cluster's first administrator signs up.
    fn invite_first_admin(&mut self, valid: Duration) -> Result<Link, Self::Error>;
    /// Revokes the invitation or password reset link whose code has this hexadecimal SHA-256 `digest`.
    fn revoke(&mut self, digest: &str) -> Result<(), Self::Error>;

    /// Returns all rooms that the person who runs the command is allowed to list.
    fn rooms(&mut self) -> Result<Rooms, Self::Error>;
    /// Returns the cluster's policy. Unless `days` is 0, the result also counts the messages that are older than `days` days,
    /// either in the room with the id `room` or, if `room` is 0, in all conversations.
    fn policy(&mut self, days: u64, room: u64) -> Result<OwnedPolicy, Self::Error>;
    /// Changes a policy setting of the room with the id `room`, or of the whole cluster if `room` is 0.
    fn set_policy(&mut self, setting: Setting, value: u64, room: u64) -> Result<(), Self::Error>;
    /// Sets the URL that clients post to start a meeting. An empty `url` removes it.
    fn set_meeting_url(&mut self, url: &str) -> Result<(), Self::Error>;
    /// Returns up to `limit` entries of the audit log, with the newest first. Unless `before` is 0, only entries with an id
    /// below `before` are returned.
    fn audit(&mut self, before: u64, limit: usize) -> Result<Vec<OwnedAuditEntry>, Self::Error>;
}

/// An invitation or a password reset link that has just been created. The `Debug` output shows only its digest.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The complete URL. It contains the secret code, so it must not be logged.
    pub link: String,
    /// SHA-256 digest of the link's code, in lowercase hexadecimal form.
    pub digest: String,
    /// Time at which the link expires, in milliseconds since 1970.
    pub expires_ms: u64,
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Link({})", self.digest)
    }
}

/// A new secret that gives access to an account. The type does not implement `Debug`, so that the secret is never logged.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
#[expect(missing_docs, reason = "the fields are named like their variants")]
pub enum Credential {
    /// A link with which the account's owner chooses a new password.
    Link(Link),
    /// The token that a bot uses as its password.
    Token { token: String },
    /// A random password that replaces the account's old one.
    Password { password: String },
}

/// A list of rooms, keyed by room id, in which commands look up the rooms that their arguments name.
#[derive(Debug, Serialize, Deserialize)]
pub struct Rooms(pub BTreeMap<u64, OwnedRoom>);

impl Rooms {
    /// Returns the name of the room with this `id`, or `#ID` if the list lacks that room.
    pub fn name(&self, id: u64) -> String {
        self.0.get(&id).map_or_else(|| format!("#{id}"), |room| room.name.clone())
    }

    /// Finds the room that a command-line argument names, and returns its id and the room.
    ///
    /// `text` is a name or an id, optionally after `#` or `room:`. Names are compared without regard to case and accents. A
    /// number after `#` is always an id, so that a room can be selected even if another room has that number as its name.
    ///
    /// # Errors
    /// No room matches, or several do.
    pub fn find(&self, text: &str) -> Result<(u64, &OwnedRoom), RoomError> {
        let without_prefix = text.strip_prefix('#').or(text.strip_prefix("room:")).unwrap_or(text);
        let wanted_id = without_prefix.parse::<u64>().ok();
        let wanted_names = [search_key(text), search_key(without_prefix)];
        let is_id_only = wanted_id.is_some() && text.starts_with('#');

        let mut matches = Vec::new();
        for (&id, room) in &self.0 {
            if wanted_id == Some(id) || (!is_id_only && wanted_names.contains(&search_key(&room.name))) {
                matches.push((id, room));
            }
        }

        match matches[..] {
            [only_match] => Ok(only_match),
            [] => Err(RoomError::NotFound { argument: text.to_owned() }),
            _ => {
                let matches =
                    matches.iter().map(|&(id, room)| RoomMatch { id, is_public: room.public, members: room.size });
                Err(RoomError::Ambiguous { argument: text.to_owned(), matches: matches.collect() })
            }
        }
    }
}

/// Calls [`Rooms::find`], and converts a failure into the error type of the program that runs the command.
pub(crate) fn find_room<'a, C: Cluster>(rooms: &'a Rooms, text: &str) -> Result<(u64, &'a OwnedRoom), C::Error> {
    rooms.find(text).map_err(|error| C::not_found(error.to_string()))
}

/// Reasons why a command-line argument does not identify exactly one room.
#[derive(Debug, thiserror::Error)]
pub enum RoomError {
    /// No room has the given name or id.
    #[error("no room has the name or id {argument}")]
    NotFound {
        /// The name or id, as the user typed it.
        argument: String,
    },
    /// Several rooms have the given name or id.
    #[error(
        "several rooms match {argument}; give the id of one, with its #: {}",
        Vec::from_iter(.matches.iter().map(RoomMatch::to_string)).join(", ")
    )]
    Ambiguous {
        /// The name or id, as the user typed it.
        argument: String,
        /// The rooms among which the user has to choose.
        matches: Vec<RoomMatch>,
    },
}

/// One of several rooms that match an argument, with the details that help a user to tell them apart.
#[derive(Debug)]
pub struct RoomMatch {
    id: u64,
    is_public: bool,
    members: u64,
}

impl fmt::Display for RoomMatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let visibility = if self.is_public { "public" } else { "private" };
        write!(f, "#{} ({visibility}, {})", self.id, count(self.members, "member"))
    }
}
