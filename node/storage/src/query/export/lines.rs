//! The lines of an export, which are its format.

use chat_state::credential::StoredCredential;
use chat_state::file::{File, Playback};
use serde::{Deserialize, Serialize};
use wire::v2::room::Role;

/// Version of the format. A release reads all versions up to its own.
pub const FORMAT_VERSION: u32 = 2;

/// Names of the roles in an export.
pub const ROLES: [(&str, Role); 5] = [
    ("banned", Role::Banned),
    ("out", Role::Out),
    ("member", Role::Member),
    ("moderator", Role::Moderator),
    ("owner", Role::Owner),
];

/// One line of an export. The document named above describes the fields.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case", deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub enum Line {
    Samira {
        version: u32,
    },
    Person(PersonLine),
    Block {
        person: u64,
        blocked: u64,
    },
    Room(RoomLine),
    Direct {
        id: u64,
        people: [u64; 2],
        created_ms: u64,
    },
    Webhook {
        person: u64,
        conversation: u64,
        by: u64,
        sha256: String,
    },
    RevokedWebhook {
        person: u64,
        by: u64,
    },
    Profile {
        person: u64,
        status: String,
        jpeg: String,
    },
    RoomPicture {
        conversation: u64,
        jpeg: String,
    },
    Message(MessageLine),
    Deleted {
        conversation: u64,
        time_ms: u64,
    },
    Reaction {
        conversation: u64,
        message: u64,
        emoji: String,
        people: Vec<u64>,
    },
    Notice {
        conversation: u64,
        time_ms: u64,
        act: u64,
        by: u64,
        person: u64,
        count: u64,
        text: String,
    },
    Member(MemberLine),
    Alarm(AlarmLine),
    Attendance(AttendanceLine),
    Report(Box<ReportLine>),
    Policy {
        setting: String,
        value: u64,
    },
    /// The name of the organisation.
    Organisation {
        name: String,
    },
    /// The URL that clients post to start a meeting.
    MeetingUrl {
        url: String,
    },
    End {
        lines: u64,
    },
}

impl Line {
    /// The contents and previews of the line's attached files.
    pub fn blobs(&self) -> impl Iterator<Item = &BlobLine> {
        let lists: [&[FileLine]; 2] = match self {
            Line::Message(message) => [&message.files, &[]],
            Line::Report(report) => [&report.files, &report.screenshots],
            _ => [&[], &[]],
        };
        lists.into_iter().flatten().flat_map(FileLine::blobs)
    }
}

/// A message that somebody has written.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct MessageLine {
    pub conversation: u64,
    pub person: u64,
    pub time_ms: u64,
    pub text: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub reply_to: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: Vec<u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub edited_ms: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<FileLine>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub forwarded: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub pinned: bool,
}

/// An attachment.
#[derive(Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of the wire's attachment")]
pub struct FileLine {
    pub name: String,
    #[serde(default)]
    pub media_type: String,
    pub content: BlobLine,
    #[serde(default)]
    pub preview: Option<BlobLine>,
    #[serde(default)]
    pub width: u64,
    #[serde(default)]
    pub height: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub playback: Option<Playback>,
}

impl FileLine {
    /// The content, and the preview if there is one.
    pub fn blobs(&self) -> impl Iterator<Item = &BlobLine> {
        [&self.content].into_iter().chain(&self.preview)
    }
}

/// The bytes of an attachment or a preview, which are in a directory beside the export.
#[derive(Serialize, Deserialize)]
pub struct BlobLine {
    /// Size in bytes.
    pub size: u64,
    /// SHA-256 in lowercase hexadecimal form, which is also the name in that directory.
    pub sha256: String,
    /// The row from which it was exported.
    #[serde(skip)]
    pub file: Option<File>,
}

/// An account, deleted or not.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct PersonLine {
    pub id: u64,
    pub name: String,
    pub nickname: String,
    #[serde(skip_serializing_if = "is_default")]
    pub password_hash: Option<StoredCredential>,
    #[serde(skip_serializing_if = "is_default")]
    pub admin: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub suspended: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub bot: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub view_limit: Option<u32>,
    pub created_ms: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub reset_ms: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub promoted_ms: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub deleted_ms: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    pub board: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub quiet_hours: Option<QuietHoursLine>,
    #[serde(skip_serializing_if = "is_default")]
    pub directory_key: Option<String>,
}

/// The fields of a [`QuietPeriod`].
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct QuietHoursLine {
    pub start: u64,
    pub end: u64,
    pub offset: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub zone: u64,
}

impl PersonLine {
    /// The credential that the export has withheld, if the account has a second factor.
    pub fn withheld(&self) -> Option<Withheld> {
        let credential = self.password_hash.as_ref()?.as_deref();
        [Withheld::Password, Withheld::DirectoryLink].into_iter().find(|kind| kind.placeholder() == credential)
    }
}

/// The credential of an account with a second factor. An export has no second factors, so it withholds this credential
/// too, which would otherwise open the imported account on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Withheld {
    /// The hash of a local password.
    Password,
    /// The link to an entry of the LDAP directory.
    DirectoryLink,
}

impl Withheld {
    /// The kind of `credential`.
    pub fn of(credential: &StoredCredential) -> Withheld {
        if matches!(credential, StoredCredential::Directory(_)) { Withheld::DirectoryLink } else { Withheld::Password }
    }

    /// The value that an export has in place of the credential.
    ///
    /// The export format documents these values. A reader that does not know them takes them for damaged hashes, with
    /// which nobody can log in.
    pub(super) fn placeholder(self) -> StoredCredential<&'static str> {
        StoredCredential::Argon2(match self {
            Withheld::Password => "$argon2id$withheld$second-factor",
            Withheld::DirectoryLink => "$argon2id$withheld$second-factor$directory",
        })
    }
}

/// A room that is not deleted.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct RoomLine {
    pub id: u64,
    pub name: String,
    #[serde(skip_serializing_if = "is_default")]
    pub topic: String,
    #[serde(skip_serializing_if = "is_default")]
    pub public: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub announce: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub archived: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub history_from: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    pub days: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub alarm_mode: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub silent: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub authors: AuthorsLine,
}

/// The people who have chosen what members see of a room; 0 where that is not known.
#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct AuthorsLine {
    #[serde(skip_serializing_if = "is_default")]
    pub name: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub topic: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub picture: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub earlier_name: String,
    #[serde(skip_serializing_if = "is_default")]
    pub earlier_name_by: u64,
}

/// The relation of a person to a conversation or room.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct MemberLine {
    pub conversation: u64,
    pub person: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub role: Option<String>,
    pub floor: u64,
    pub read: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub delivered: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub pinned: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub notify: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub muted_until_ms: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub marked_by: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub unread_from: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub hidden: bool,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// An alarm whose roll call was not erased.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct AlarmLine {
    pub conversation: u64,
    pub message: u64,
    pub person: u64,
    pub time_ms: u64,
    pub mode: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub silent: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub drill: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub latest: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended_by: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub answered: bool,
}

/// A person in the roll call of an alarm.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct AttendanceLine {
    pub conversation: u64,
    pub message: u64,
    pub person: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub answer: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay_s: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub by: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub called_for_help: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub unreachable: bool,
}

/// What was reported.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the values are specified with the format")]
pub enum Reported {
    Message,
    Room,
    Person,
}

/// An open report, with its copy of what was reported.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct ReportLine {
    pub about: Reported,
    pub time_ms: u64,
    pub by: u64,
    pub person: u64,
    pub text: String,
    pub reason: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub conversation: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub message: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub room_name: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub webhook: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub edited: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub forwarded: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub act: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub jpeg: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<FileLine>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub screenshots: Vec<FileLine>,
}
