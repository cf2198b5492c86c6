//! The reads of administration, and their results (docs/adr/0049). Texts in them are not sanitized.

use serde::{Deserialize, Serialize};
pub use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::{Request, admin, reply, request};

use crate::model::{Person, Text};

/// Read whose result the model does not keep. All but [`Query::Policy`] are for administrators. A `limit` of 0 uses the
/// node's default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// Reads the [`Policy`].
    Policy {
        /// Retention period for which to count the older messages, in days; 0 for none. It needs the right to set it.
        days: u64,
        /// Id of the room whose messages are counted; 0 for all conversations.
        conversation: u64,
    },
    /// Lists [`AccountInfo`]s in the order of their user names.
    Accounts {
        /// Part of a name, or a whole name with the wildcards `*` and `?`; an empty pattern finds everybody.
        pattern: String,
        /// Number of matches to skip.
        skip: u64,
        /// Maximum number of matches.
        limit: u64,
    },
    /// Lists the [`Invitation`]s that can still be used, the newest first.
    Invitations {
        /// Number of invitations to skip.
        skip: u64,
    },
    /// Lists the open [`Report`]s, the newest first.
    Reports {
        /// The page begins below this id; 0 for the newest.
        before: u64,
        /// Maximum number of reports.
        limit: u64,
    },
    /// Lists [`AuditEntry`]s, the newest first.
    Audit {
        /// The page begins below this id; 0 for the newest.
        before: u64,
        /// Maximum number of entries.
        limit: u64,
    },
    /// Reads the [`Health`] of the servers.
    Health,
    /// Lists rooms as the directory does, but also private and archived ones.
    Rooms {
        /// Pattern for the name, as for accounts.
        pattern: String,
        /// Number of matches to skip.
        skip: u64,
        /// Maximum number of matches.
        limit: u64,
    },
}

impl Query {
    pub(crate) fn request(&self) -> Request<'_> {
        match *self {
            Self::Policy { days, conversation } => Request::Policy(request::Policy { days, conversation }),
            Self::Accounts { ref pattern, skip, limit } => Request::Accounts(request::Users { pattern, skip, limit }),
            Self::Invitations { skip } => Request::Invitations(request::Skip { skip }),
            Self::Reports { before, limit } => Request::Reports(request::Before { before, limit }),
            Self::Audit { before, limit } => Request::Audit(request::Before { before, limit }),
            Self::Health => Request::Health(request::Nothing {}),
            Self::Rooms { ref pattern, skip, limit } => {
                Request::Rooms(request::Rooms { pattern, skip, limit, all: true })
            }
        }
    }
}

/// Part of a list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Page<T> {
    /// Items, in the order that the query names.
    pub items: Vec<T>,
    /// True if more items follow.
    pub more: bool,
    /// True if no majority of the nodes confirmed the answer, which may be outdated then.
    pub stale: bool,
}

impl<T> Page<T> {
    pub(crate) fn of<'a, W>(items: &'a [W], more: bool, stale: bool) -> Self
    where
        T: From<&'a W>,
    {
        Self { items: items.iter().map(T::from).collect(), more, stale }
    }
}

/// Settings of the cluster that are in effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Policy {
    /// Values in the order of [`Setting::ALL`].
    pub values: [u64; Setting::ALL.len()],
    /// Number of messages that are older than the `days` of the query.
    pub expiring: u64,
    /// True if no majority of the nodes confirmed the answer, which may be outdated then.
    pub stale: bool,
}

impl Policy {
    /// Value of a setting, which [`Setting`] explains.
    #[must_use]
    pub fn value(&self, setting: Setting) -> u64 {
        Setting::ALL.into_iter().zip(self.values).find(|&(one, _)| one == setting).map_or(0, |(_, value)| value)
    }

    /// Warning for whoever creates an invitation, if sign-up is closed.
    #[must_use]
    pub fn invitation_warning(&self) -> Option<&'static str> {
        let is_closed = self.value(Setting::Signup) == SignupMode::Closed.number();
        is_closed.then_some("Sign-up is closed, so invitations do not work.")
    }
}

impl From<&reply::Policy> for Policy {
    fn from(policy: &reply::Policy) -> Self {
        let values = Setting::ALL.map(|setting| match setting {
            Setting::Signup => policy.signup,
            Setting::RoomCreation => policy.room_creation,
            Setting::MessageDays => policy.days,
            Setting::DeviceDays => policy.device_days,
            Setting::DefaultRoom => policy.default_room,
            Setting::FileMaxMb => policy.file_mb,
            Setting::FileQuotaMb => policy.quota_mb,
        });
        Self { values, expiring: policy.count, stale: policy.stale }
    }
}

/// Whether a new retention period deletes messages sooner; 0 days keeps them for ever. If so, a program shows
/// [`Policy::expiring`] and asks before it sets the period.
#[must_use]
pub fn shortens_retention(old_days: u64, new_days: u64) -> bool {
    new_days != 0 && (old_days == 0 || new_days < old_days)
}

/// Account as administrators see it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AccountInfo {
    /// Id and names of the user.
    pub person: Person,
    /// True for an administrator.
    pub admin: bool,
    /// True if the account is suspended.
    pub suspended: bool,
    /// Time of the sign-up, in Unix milliseconds.
    pub created_ms: u64,
    /// Last use of any logged-in device, in Unix milliseconds and exact to the day; 0 if there is no such device.
    pub seen_ms: u64,
    /// Number of devices that are logged in.
    pub devices: u64,
}

impl From<&admin::AccountInfo<'_>> for AccountInfo {
    fn from(account: &admin::AccountInfo<'_>) -> Self {
        let admin::AccountInfo { ref person, admin, suspended, created_ms, seen_ms, devices } = *account;
        Self { person: person.into(), admin, suspended, created_ms, seen_ms, devices }
    }
}

/// Invitation or password reset link. A lookup by code reveals neither `uses` nor `rooms`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Invitation {
    /// [`Secret::digest`](crate::secret::Secret::digest) of the code. It identifies the invitation, and is no secret.
    pub digest: String,
    /// Administrator who made it; `None` for an operator.
    pub by: Option<Person>,
    /// User whose password it resets; `None` for an invitation to sign up.
    pub person: Option<Person>,
    /// True if the new account becomes the first administrator.
    pub admin: bool,
    /// Number of uses that are left.
    pub uses: u64,
    /// End of validity, in Unix milliseconds.
    pub expires_ms: u64,
    /// Ids of the rooms that a new account joins.
    pub rooms: Vec<u64>,
}

impl From<&admin::Invitation<'_>> for Invitation {
    fn from(invitation: &admin::Invitation<'_>) -> Self {
        Self {
            digest: invitation.digest.to_owned(),
            by: invitation.by.as_ref().map(Person::from),
            person: invitation.person.as_ref().map(Person::from),
            admin: invitation.admin,
            uses: invitation.uses,
            expires_ms: invitation.expires_ms,
            rooms: invitation.conversations.clone(),
        }
    }
}

/// Message that a user has reported.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Report {
    /// Id of the report. Later reports have higher ones.
    pub id: u64,
    /// Time of the report, in Unix milliseconds.
    pub time_ms: u64,
    /// User who reported the message.
    pub by: Person,
    /// Sender of the message.
    pub sender: Person,
    /// Id of the conversation.
    pub conversation: u64,
    /// Name of the room; empty for a direct conversation or a deleted room.
    pub room: String,
    /// Number of the message in its conversation.
    pub number: u64,
    /// Copy of the message, cut to [`wire::limits::REPORT_TEXT_BYTES_MAX`] bytes.
    pub text: Text,
    /// Reason that the reporter gave; may be empty.
    pub reason: Text,
}

impl From<&admin::Report<'_>> for Report {
    fn from(report: &admin::Report<'_>) -> Self {
        let admin::Report { id, time_ms, ref by, ref person, conversation, name, number, text, reason } = *report;
        let (by, sender, room) = (by.into(), person.into(), name.to_owned());
        Self { id, time_ms, by, sender, conversation, room, number, text: text.into(), reason: reason.into() }
    }
}

/// Row of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AuditEntry {
    /// Id of the row. Later rows have higher ones.
    pub id: u64,
    /// Time of the action, in Unix milliseconds.
    pub time_ms: u64,
    /// Number of the [`AdminAct`].
    pub act: u64,
    /// User who acted; `None` for an operator.
    pub by: Option<Person>,
    /// User who was affected, if any.
    pub person: Option<Person>,
    /// Id of the room that was affected; 0 for none.
    pub conversation: u64,
    /// The action as an English sentence, without the time.
    pub text: String,
}

impl From<&admin::AuditEntry<'_>> for AuditEntry {
    fn from(entry: &admin::AuditEntry<'_>) -> Self {
        let admin::AuditEntry { id, time_ms, act, conversation, .. } = *entry;
        let (by, person) = (entry.by.as_ref().map(Person::from), entry.person.as_ref().map(Person::from));
        Self { id, time_ms, act, by, person, conversation, text: entry.to_string() }
    }
}

/// State of the servers, as the answering node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Health {
    /// All members of the cluster.
    pub nodes: Vec<NodeHealth>,
    /// Problems that need an operator, such as a full disk.
    pub problems: Vec<String>,
    /// True if no majority answers.
    pub stale: bool,
}

/// Member of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NodeHealth {
    /// Name that the operator gave to the node.
    pub name: String,
    /// Address of the node, as `HOST:PORT`.
    pub address: String,
    /// True for the leader.
    pub leader: bool,
    /// True for a voter, false for a learner.
    pub voter: bool,
    /// True if it is the answering node, or has a link to it.
    pub online: bool,
}

impl NodeHealth {
    /// Role in the cluster: "leader", "voter" or "learner".
    #[must_use]
    pub fn role(&self) -> &'static str {
        match (self.leader, self.voter) {
            (true, _) => "leader",
            (false, true) => "voter",
            (false, false) => "learner",
        }
    }
}

impl From<&reply::Health<'_>> for Health {
    fn from(health: &reply::Health<'_>) -> Self {
        let nodes = health.nodes.iter().map(|&admin::NodeHealth { name, address, leader, voter, online }| NodeHealth {
            name: name.to_owned(),
            address: address.to_owned(),
            leader,
            voter,
            online,
        });
        Self {
            nodes: nodes.collect(),
            problems: health.problems.iter().copied().map(str::to_owned).collect(),
            stale: health.stale,
        }
    }
}
