//! The rows of administration (docs/adr/0049). They enter the state hash, so their fields never change after a release.

use serde::{Deserialize, Serialize};
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::room::Act;

use crate::file::Attachment;

/// What administrators have decided about an account.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Flags {
    /// Whether the user is an administrator.
    pub admin: bool,
    /// Whether logins are refused.
    pub suspended: bool,
    /// Whether the account is a bot, whose password is a token that an administrator has set.
    pub bot: bool,
    /// Whether the account is deleted, and its messages still have to be.
    pub erasing: bool,
    /// Time at which the current password was set with a reset link, in milliseconds since 1970; 0 if it was not.
    pub reset_ms: u64,
    /// Time of the promotion in milliseconds since 1970, which ranks administrators; 0 for the first one.
    pub promoted_ms: u64,
    /// Whether the suspension ends when the directory has the person again.
    pub left_directory: bool,
}

impl Flags {
    /// Whether the suspension changes when the directory has the person or not. One by an administrator never does.
    pub fn follows(self, is_listed: bool) -> bool {
        if is_listed { self.left_directory } else { !self.suspended }
    }
}

/// An invitation to sign up, or a password reset link. It is stored under the SHA-256 of its code.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Invitation {
    /// Id of the administrator who made it; 0 for an operator.
    pub by: u64,
    /// Id of the user whose password it resets; 0 for an invitation to sign up.
    pub user: u64,
    /// Whether the new account becomes the first administrator.
    pub admin: bool,
    /// Uses that are left.
    pub uses: u64,
    /// Time of its creation in milliseconds since 1970.
    pub created_ms: u64,
    /// End of validity in milliseconds since 1970.
    pub expires_ms: u64,
    /// Ids of the rooms that a new account joins.
    pub rooms: Vec<u64>,
    /// What administrators call it.
    pub label: String,
    /// Unless it is 0, the link logs `user` in instead, who counts as having entered the password at this time.
    pub login_ms: u64,
}

impl Invitation {
    /// Whether it can be used at this time, in milliseconds since 1970.
    pub fn is_valid(&self, time_ms: u64) -> bool {
        self.uses > 0 && time_ms < self.expires_ms
    }

    /// Whether it is a password reset link.
    pub fn is_reset(&self) -> bool {
        self.user != 0 && self.login_ms == 0
    }
}

/// Selects invitations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum InvitationFilter<'a> {
    /// The one with this digest.
    Digest(&'a [u8; 32]),
    /// The reset link and the login link for the user with this id.
    ResetOf(u64),
    /// Those that the administrator with this id has made.
    MadeBy(u64),
    /// Those that would create the first administrator.
    FirstAdmin,
    /// Those that are no longer valid at this time, in milliseconds since 1970.
    Expired(u64),
    /// The login link for the user with this id.
    LoginOf(u64),
}

/// A copy of what a user has reported: a message, a room or a person.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Time of the report in milliseconds since 1970.
    pub time_ms: u64,
    /// Id of the user who has reported the message.
    pub by: u64,
    /// Id of the conversation or room; 0 for a person.
    pub conversation: u64,
    /// Number of the message in it; 0 for a room or a person.
    pub number: u64,
    /// Id of the user who is responsible: the sender, the creator of a webhook, whoever last set the name, the
    /// topic or the picture of the room, or the person.
    pub sender: u64,
    /// Text of the message, which is empty if it was deleted; the name and topic of the room; or the display name.
    pub text: String,
    /// Whether the message had been edited.
    pub edited: bool,
    /// Name of the webhook through which `sender` has acted; empty for none.
    pub webhook: String,
    /// The reason that the reporter gave.
    pub reason: String,
    /// Attachments of the message. The report keeps them after the message is deleted.
    pub files: Vec<Attachment>,
    /// Files that the reporter has added.
    pub screenshots: Vec<Attachment>,
}

impl Report {
    /// The files of the message, and then those of the reporter.
    pub fn attachments(&self) -> impl Iterator<Item = &Attachment> {
        self.files.iter().chain(&self.screenshots)
    }

    /// Whether an administrator may see and resolve the report, which is unless it is about them.
    pub fn is_open_to(&self, admin: u64) -> bool {
        admin != self.sender
    }
}

/// Leaves out the texts, which must not be logged.
impl std::fmt::Debug for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Report { by, conversation, number, .. } = self;
        write!(f, "Report({by}, {conversation}, {number})")
    }
}

/// The parts of a report's copy that were added in release 0.2.0. They are a row of their own, because the fields of
/// [`Report`] cannot change. A report from before that release has the default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportContext {
    /// Whether the sender has forwarded the message, so that somebody else may have written it.
    pub forwarded: bool,
    /// What the reported notice announces; `None` for anything but a notice.
    pub act: Option<Act>,
    /// Id of the picture that the person or the room had; 0 for none. Storage keeps a copy of its bytes.
    pub picture: u64,
    /// Name of the room, which a deleted room does not keep; empty for a direct conversation or a person.
    pub room_name: String,
}

/// What an administrative action has affected; see [`wire::v2::admin::AuditEntry`]. 0 stands for nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Subject {
    /// Id of a user.
    pub user: u64,
    /// Id of a room.
    pub room: u64,
    /// A setting.
    pub setting: Option<Setting>,
    /// A number that the act defines.
    pub value: u64,
}

impl Subject {
    /// The user with this id, and nothing else.
    pub fn user(user: u64) -> Subject {
        Subject { user, ..Subject::default() }
    }
}

/// Class of a row of the audit log. Each has its own limit, so that cheap actions cannot push out rows that matter more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum AuditClass {
    /// An action of an administrator or operator.
    Admin = 0,
    /// An action of an ordinary user as the moderator or owner of a room.
    Moderation = 1,
    /// The use of a reset link, by which an account may have been taken over.
    Reset = 2,
    /// A change that the owner of an account can cause: to their second factor, or to their name at a source.
    SignIn = 3,
    /// The start or the end of an alarm, or an answer for somebody else. A sensor can cause any number of these.
    Alarm = 4,
}

/// A row of the audit log. It never holds the text of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct AuditRow<'a> {
    /// Class of the row.
    pub class: AuditClass,
    /// Time of the action in milliseconds since 1970.
    pub time_ms: u64,
    /// Id of the user who acted; 0 for an operator.
    pub by: u64,
    /// What was done.
    pub act: AdminAct,
    /// What it was done to.
    pub subject: Subject,
    /// Name of the subject, which a deleted room or a renamed account does not keep.
    pub name: &'a str,
}

/// An import, finished or not; see [`crate::features::import`]. It is stored under the SHA-256 of its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct ImportProgress {
    /// User id of the person with number 1.
    pub first_user: u64,
    /// Number of reserved user ids.
    pub people: u64,
    /// Id of the conversation with number 1.
    pub first_conversation: u64,
    /// Number of reserved conversation ids.
    pub conversations: u64,
    /// Whether the cluster had accounts before the import.
    pub had_accounts: bool,
    /// Number of items of the whole import.
    pub items: u64,
    /// Number of items that were applied.
    pub position: u64,
}

impl ImportProgress {
    /// User id of the person with this number, if the import has one.
    pub fn user(&self, number: u64) -> Option<u64> {
        (1..=self.people).contains(&number).then(|| self.first_user + number - 1)
    }

    /// Id of the conversation or room with this number, if the import has one.
    pub fn conversation(&self, number: u64) -> Option<u64> {
        (1..=self.conversations).contains(&number).then(|| self.first_conversation + number - 1)
    }

    /// Whether the import has reserved this user id.
    pub fn has_user(&self, id: u64) -> bool {
        (self.first_user..self.first_user + self.people).contains(&id)
    }

    /// Whether the import has reserved this id of a conversation or room.
    pub fn has_conversation(&self, id: u64) -> bool {
        (self.first_conversation..self.first_conversation + self.conversations).contains(&id)
    }
}

/// A number that imports remember for later ones; see [`crate::features::import::incremental`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum ImportKey {
    /// User id of the person with this key.
    Person(u64),
    /// Id of the room with this key.
    Room(u64),
    /// Number of the message with this key.
    Message { conversation: u64, key: u64 },
    /// Number of the tombstone that stands in for the message with this key.
    Tombstone { conversation: u64, key: u64 },
    /// Id of the existing account for which this reserved id stands.
    UserAlias(u64),
    /// Id of the existing conversation or room for which this reserved id stands.
    ConversationAlias(u64),
    /// 1 once this account has its password and flags.
    Activated(u64),
    /// Once this room has its settings: 1 if they were public, or else 0.
    Published(u64),
    /// Number of the message before the latest range that later imports have appended to this conversation.
    AppendedAfter(u64),
    /// Number of the last message of that range.
    AppendedUpto(u64),
    /// 1 while this account waits for the picture that its import lacked.
    LacksPicture(u64),
    /// 1 once an import has added the reaction with this key.
    Reaction { conversation: u64, key: u64 },
}
