//! What the commands need from the program that runs them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wire::names::search_key;
use wire::v2::admin::{AdminAct, OwnedAccountInfo, OwnedAuditEntry, OwnedInvitation, Setting};
use wire::v2::item::OwnedPerson;
use wire::v2::reply::OwnedPolicy;
use wire::v2::room::OwnedRoom;

use crate::terminal::count;

/// A connection to the cluster, and to the person at the terminal. Lists are complete, and their texts are not sanitized.
pub trait Cluster {
    /// Why a command has failed: the cluster does not answer, or refuses, or the user does not confirm.
    type Error;

    /// The error for an argument that can never be right.
    fn usage(text: String) -> Self::Error;
    /// The error for an argument that names nothing in the cluster.
    fn not_found(text: String) -> Self::Error;
    /// Shows the consequences of a command, and fails unless the user confirms, or has given `--yes`.
    fn confirm(&mut self, consequences: &str, yes: bool) -> Result<(), Self::Error>;

    /// The accounts that match a pattern, by name.
    fn accounts(&mut self, pattern: &str) -> Result<Vec<OwnedAccountInfo>, Self::Error>;
    /// The account with this user name.
    fn account(&mut self, name: &str) -> Result<OwnedAccountInfo, Self::Error>;
    /// Applies an act from [`AdminAct::Promote`] to [`AdminAct::EraseAccount`].
    fn administer(&mut self, act: AdminAct, user: u64) -> Result<(), Self::Error>;
    /// Sets both names of the account `user`, or with 0 the `name` of the organisation.
    fn rename(&mut self, user: u64, username: &str, name: &str) -> Result<(), Self::Error>;
    /// Makes a password reset link, or replaces the token of a bot.
    fn reset(&mut self, person: &OwnedPerson, valid: Duration) -> Result<Credential, Self::Error>;

    /// The invitations and reset links that can be used or were used, the newest first.
    fn invitations(&mut self) -> Result<Vec<OwnedInvitation>, Self::Error>;
    /// Makes an invitation whose accounts join `rooms`.
    fn invite(&mut self, uses: u64, valid: Duration, rooms: Vec<u64>, label: &str) -> Result<Link, Self::Error>;
    /// Makes the link that creates the first administrator.
    fn invite_first_admin(&mut self, valid: Duration) -> Result<Link, Self::Error>;
    /// Revokes an invitation or a reset link.
    fn revoke(&mut self, digest: &str) -> Result<(), Self::Error>;

    /// The rooms that the user may list.
    fn rooms(&mut self) -> Result<Rooms, Self::Error>;
    /// The policy. Unless `days` is 0, it has a current count of the older messages in `room`, or with 0 everywhere.
    fn policy(&mut self, days: u64, room: u64) -> Result<OwnedPolicy, Self::Error>;
    /// Changes a setting of `room`, or with 0 of the cluster.
    fn set_policy(&mut self, setting: Setting, value: u64, room: u64) -> Result<(), Self::Error>;
    /// Up to `limit` entries of the audit log below the id `before`, or with 0 from its end. The newest comes first.
    fn audit(&mut self, before: u64, limit: usize) -> Result<Vec<OwnedAuditEntry>, Self::Error>;
}

/// A new invitation or reset link.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The link, which is a secret.
    pub link: String,
    /// SHA-256 of its code, in lowercase hexadecimal form.
    pub digest: String,
    /// End of validity, in milliseconds since 1970.
    pub expires_ms: u64,
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Link({})", self.digest)
    }
}

/// A new way into an account. It is a secret, and so has no debug output.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
#[expect(missing_docs, reason = "the fields are named like their variants")]
pub enum Credential {
    /// A password reset link.
    Link(Link),
    /// The token of a bot.
    Token { token: String },
    /// A temporary password.
    Password { password: String },
}

/// Rooms by id.
#[derive(Debug, Serialize, Deserialize)]
pub struct Rooms(pub BTreeMap<u64, OwnedRoom>);

impl Rooms {
    /// The name of a room, or `#ID` for one that is not listed.
    pub fn name(&self, id: u64) -> String {
        self.0.get(&id).map_or_else(|| format!("#{id}"), |room| room.name.clone())
    }

    /// The only room with this name or id. Case and accents do not matter, and `#7` is always an id.
    ///
    /// # Errors
    /// The text says that there is no such room, or lists several.
    pub fn find(&self, text: &str) -> Result<(u64, &OwnedRoom), String> {
        let bare = text.strip_prefix('#').or(text.strip_prefix("room:")).unwrap_or(text);
        let number = bare.parse::<u64>().ok();
        let keys = [text, bare].map(search_key);
        let may_be_name = number.is_none() || !text.starts_with('#');
        let is_meant = |(id, room): &(&u64, &OwnedRoom)| {
            number == Some(**id) || may_be_name && keys.contains(&search_key(&room.name))
        };
        match self.0.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [(&id, room)] => Ok((id, room)),
            [] => Err(format!("no room has the name or id {text}")),
            ref several => {
                let ids = several.iter().map(|(id, room)| {
                    format!(
                        "#{id} ({}, {})",
                        if room.public { "public" } else { "private" },
                        count(room.size, "member")
                    )
                });
                Err(format!(
                    "several rooms match {text}; give the id of one, with its #: {}",
                    Vec::from_iter(ids).join(", ")
                ))
            }
        }
    }
}
