//! What the oracles learn about a log entry: its commands, and owned copies of the rows that they have changed.

use chat_state::admin::{AuditRow, Flags, Invitation, InvitationFilter, Subject};
use chat_state::alarm::{Alarm, Attendance};
use chat_state::file::Attachment;
use chat_state::message::References;
use chat_state::op::Tagged;
use chat_state::room::{Membership, Room};
use chat_state::sign_in::FailureFilter;
use chat_state::state::{Change, Revocation};
use chat_state::time::VerifiedDate;
use serde::Deserialize;
use wire::replication::command::{Batch, Command};
use wire::replication::decode;
use wire::replication::entry::{Entry, Payload};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::alarm::{ALARM_PREFIX, AnswerRecord, DRILL_PREFIX, HELP_TABLE, LATECOMER_TABLE};
use wire::v2::request::{Block, Notify};

use super::messages::Position;

/// The tables of the records that belong to alarms. The key of each is the room.
pub(crate) const ALARM_TABLES: [&str; 4] = [AnswerRecord::TABLE, AnswerRecord::BY_TABLE, HELP_TABLE, LATECOMER_TABLE];

/// The commands of a log entry, whether or not they were refused.
#[derive(Debug, Default)]
pub(crate) struct Commands<'a> {
    /// Cluster time of the entry.
    pub(crate) time_ms: u64,
    /// True time at which the entry is observed.
    pub(crate) true_ms: u64,
    /// Cluster version under which the entry was written; 0 if it has no batch.
    pub(crate) cluster_version: u16,
    pub(crate) all: Vec<Command<'a>>,
}

impl<'a> Commands<'a> {
    /// Decodes an entry. One without a batch has no commands.
    pub(crate) fn of(entry: &'a [u8], true_ms: u64) -> Commands<'a> {
        let Ok(Entry { payload: Payload::Batch(batch), .. }) = decode(entry) else { return Commands::default() };
        let Batch { time_ms, cluster_version, runs, .. } = decode(batch).expect("nodes log valid batches");
        let mut all = Vec::new();
        for run in runs {
            let mut rest = run.commands;
            while let Ok((command, next)) = postcard::take_from_bytes(rest) {
                all.push(command);
                rest = next;
            }
        }
        Commands { time_ms, true_ms, cluster_version, all }
    }

    /// The writes of one kind, each with its credential.
    pub(crate) fn writes<O: Tagged + Deserialize<'a>>(&self) -> impl Iterator<Item = (Auth, O)> {
        self.all.iter().filter_map(|command| match *command {
            Command::Write { auth, op } if op.tag == O::TAG => Some((auth, postcard::from_bytes(op.bytes).ok()?)),
            _ => None,
        })
    }
}

/// A message as it was sent, or a notice if `sender` is 0.
#[derive(Debug, Clone, Default)]
pub(crate) struct Posted {
    pub(crate) id: u64,
    pub(crate) number: u64,
    pub(crate) sender: u64,
    pub(crate) time_ms: u64,
    pub(crate) text: String,
    pub(crate) references: References,
    /// Change number of its deletion.
    pub(crate) deleted: Option<u64>,
}

impl Posted {
    /// Whether the request `alarm` has stored this message.
    pub(crate) fn is_from_alarm_request(&self) -> bool {
        self.text.starts_with(ALARM_PREFIX) || self.text.starts_with(DRILL_PREFIX)
    }
}

/// A row of the audit log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Audit {
    /// 0 for an operator.
    pub(crate) by: u64,
    pub(crate) act: AdminAct,
    pub(crate) subject: Subject,
}

/// What lets a client act for an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Login {
    Device(u64),
    Address([u8; 16]),
}

/// The part of a [`Change`] that concerns logins at a directory or provider.
#[derive(Debug)]
pub(crate) enum SignInRow {
    Attempt { person: String },
    Accepted { person: String },
    Resumed,
    Reserved { user: u64 },
    PasswordEntered { device: u64, time_ms: u64 },
}

/// The part of a [`Change`] that an oracle needs.
#[derive(Debug)]
pub(crate) enum Row {
    User { id: u64, name: String },
    UserDeleted { id: u64 },
    Flags { id: u64, flags: Flags },
    Password { id: u64, hash: String },
    Login { user: u64, login: Login, until_ms: u64 },
    Logout { user: u64, login: Login },
    IdleLogout { user: u64, device: u64 },
    Block { by: u64, user: u64, is_on: bool },
    Notify { user: u64, conversation: u64, value: u64 },
    Webhook { user: u64 },
    Alarm { room: u64, alarm: Alarm },
    Attendance { room: u64, number: u64, user: u64, attendance: Attendance },
    RollCallErased { room: u64, number: u64 },
    AlarmRecord { table: &'static str, room: u64, user: u64, value: u64 },
    Direct { id: u64, members: Vec<u64> },
    Room { id: u64, room: Room },
    Membership { room: u64, user: u64, membership: Membership, changed: u64 },
    Read { room: u64, user: u64, read: u64 },
    Floor { room: u64, floor: u64, changed: u64 },
    Message { conversation: u64, message: Posted },
    Deletion { conversation: u64, number: u64, changed: u64 },
    Edit { position: Position, text: String, mentions: Vec<u64>, changed: u64 },
    Reaction { position: Position, user: u64, emoji: String, is_on: bool, count: u64, changed: u64 },
    Thread { position: Position, first: u64 },
    Annotation { position: Position, pinned: bool, replies: u64, changed: u64 },
    LateFiles { position: Position, text: String, files: Vec<Attachment>, changed: u64 },
    Profile { id: u64 },
    Expiry { conversation: u64, upto: u64 },
    Policy { setting: Setting, value: u64 },
    MeetingUrl,
    Invitation { digest: [u8; 32], invitation: Invitation },
    InvitationDropped { digest: [u8; 32] },
    Report { conversation: u64, number: u64 },
    ReportDropped { id: u64 },
    InvitationUsed { digest: [u8; 32], user: u64 },
    Audit(Audit),
    SignIn(SignInRow),
    ImportBatch { digest: [u8; 32] },
    Date(VerifiedDate),
    Redated { after_ms: u64, time_ms: u64 },
    BackupRequested,
    Board { device: u64 },
    // The last row of a device's idempotent write, or of a node's run of commands.
    End { writer: u64 },
}

impl Row {
    pub(crate) fn of(change: &Change<'_>) -> Option<Row> {
        let message = |conversation, (id, number), sender, time_ms, text: &str, references| {
            let message = Posted { id, number, sender, time_ms, text: text.into(), references, deleted: None };
            Row::Message { conversation, message }
        };
        Some(match *change {
            Change::UserAdded { id, name, .. } => Row::User { id, name: name.into() },
            Change::UserDeleted { id, .. } => Row::UserDeleted { id },
            Change::FlagsSet { id, flags, .. } => Row::Flags { id, flags },
            Change::PasswordSet { id, password_hash } => Row::Password { id, hash: password_hash.encode() },
            Change::DeviceAdded { id, user, .. } | Change::LegacyDeviceAdded { id, user, .. } => {
                Row::Login { user, login: Login::Device(id), until_ms: u64::MAX }
            }
            Change::AddressBound { address, user, until_ms, .. } => {
                Row::Login { user, login: Login::Address(*address), until_ms }
            }
            Change::DeviceRevoked { id, user, why: Revocation::Unused, .. } => Row::IdleLogout { user, device: id },
            Change::DeviceRevoked { id, user, .. } => Row::Logout { user, login: Login::Device(id) },
            Change::AddressFreed { address, user } => Row::Logout { user, login: Login::Address(*address) },
            Change::RecordSet { owner, name: Block::TABLE, key, value, .. } => {
                Row::Block { by: owner, user: key, is_on: value != 0 }
            }
            Change::RecordSet { owner, name: Notify::TABLE, key, value, .. } => {
                Row::Notify { user: owner, conversation: key, value }
            }
            Change::RecordSet { owner, name, key, value, .. } => {
                let table = ALARM_TABLES.into_iter().find(|table| *table == name)?;
                Row::AlarmRecord { table, room: key, user: owner, value }
            }
            Change::WebhookAdded { webhook, .. } => Row::Webhook { user: webhook.user },
            Change::AlarmSet { room, alarm } => Row::Alarm { room, alarm },
            Change::AttendanceSet { room, number, user, attendance } => {
                Row::Attendance { room, number, user, attendance }
            }
            Change::RollCallErased { room, number } => Row::RollCallErased { room, number },
            Change::ConversationAdded { id, members, .. } => Row::Direct { id, members: members.into() },
            Change::RoomSet { id, room, .. } => Row::Room { id, room: room.clone() },
            Change::MembershipSet { room, user, membership, changed } => {
                Row::Membership { room, user, membership, changed }
            }
            Change::RoomRead { room, user, read, .. } => Row::Read { room, user, read },
            Change::RoomFloorRaised { room, floor, changed } => Row::Floor { room, floor, changed },
            Change::MessageAdded { id, conversation, number, sender, time_ms, text, references, .. } => {
                message(conversation, (id, number), sender, time_ms, text, references.clone())
            }
            Change::NoticeAdded { id, room, number, time_ms, text, .. } => {
                message(room, (id, number), 0, time_ms, text, References::default())
            }
            Change::MessageDeleted { conversation, number, changed } => Row::Deletion { conversation, number, changed },
            Change::MessageEdited { conversation, number, text, mentions, changed, .. } => {
                Row::Edit { position: (conversation, number), text: text.into(), mentions: mentions.into(), changed }
            }
            Change::ReactionSet { conversation, number, user, emoji, on, count, changed } => {
                Row::Reaction { position: (conversation, number), user, emoji: emoji.into(), is_on: on, count, changed }
            }
            Change::MessageAnnotated { conversation, number, pinned, replies, changed } => {
                Row::Annotation { position: (conversation, number), pinned, replies, changed }
            }
            Change::ThreadJoined { conversation, number, thread } => {
                Row::Thread { position: (conversation, number), first: thread }
            }
            Change::FilesAttached { conversation, number, text, files, changed, .. } => {
                Row::LateFiles { position: (conversation, number), text: text.into(), files: files.into(), changed }
            }
            Change::ProfileSet { id, .. } => Row::Profile { id },
            Change::MessagesExpired { conversation, upto, .. } => Row::Expiry { conversation, upto },
            Change::PolicySet { setting, value } => Row::Policy { setting, value },
            Change::MeetingUrlSet(_) => Row::MeetingUrl,
            Change::InvitationSet { digest, invitation } if invitation.login_ms == 0 => {
                Row::Invitation { digest: *digest, invitation: invitation.clone() }
            }
            // The oracle decides by itself when the other ways void an invitation.
            Change::InvitationsDropped(InvitationFilter::Digest(digest)) => Row::InvitationDropped { digest: *digest },
            Change::ReportAdded(report) => Row::Report { conversation: report.conversation, number: report.number },
            Change::InvitationUsed { digest, user } => Row::InvitationUsed { digest: *digest, user },
            Change::ReportDropped(id) => Row::ReportDropped { id },
            Change::Audited(AuditRow { by, act, subject, .. }) => Row::Audit(Audit { by, act, subject }),
            Change::LoginFailed { target, .. } => Row::SignIn(SignInRow::Attempt { person: target.person?.encode() }),
            Change::FailedLoginsCleared(FailureFilter::Target(target)) => {
                Row::SignIn(SignInRow::Accepted { person: target.person?.encode() })
            }
            Change::FailedLoginsCleared(_) => Row::SignIn(SignInRow::Resumed),
            Change::ReservedForDirectory { user, .. } => Row::SignIn(SignInRow::Reserved { user }),
            Change::PasswordEntered { device, time_ms } => Row::SignIn(SignInRow::PasswordEntered { device, time_ms }),
            Change::ImportAdvanced { digest, .. } => Row::ImportBatch { digest: *digest },
            Change::DateSet(date) => Row::Date(date),
            Change::CredentialsRedated { after_ms, time_ms } => Row::Redated { after_ms, time_ms },
            Change::BackupRequested => Row::BackupRequested,
            Change::BoardDeclared { device } => Row::Board { device },
            Change::WriterMoved { writer, .. } => Row::End { writer: writer.device },
            _ => return None,
        })
    }

    /// The conversation of a row that may concern its alarms.
    pub(crate) fn conversation(&self) -> Option<u64> {
        match *self {
            Row::Room { id: room, .. }
            | Row::Membership { room, .. }
            | Row::Message { conversation: room, .. }
            | Row::Deletion { conversation: room, .. }
            | Row::Edit { position: (room, _), .. }
            | Row::Alarm { room, .. }
            | Row::Attendance { room, .. }
            | Row::RollCallErased { room, .. }
            | Row::AlarmRecord { room, .. } => Some(room),
            _ => None,
        }
    }
}

/// Splits the rows of an entry into groups of whole commands. Only the last command of a group can be an idempotent write.
pub(crate) fn groups(rows: &[Row]) -> impl Iterator<Item = &[Row]> {
    rows.split_inclusive(|row| matches!(row, Row::End { .. }))
}

/// The rows of the audit log among `rows`.
pub(crate) fn audits(rows: &[Row]) -> impl Iterator<Item = Audit> {
    rows.iter().filter_map(|row| if let Row::Audit(audit) = row { Some(*audit) } else { None })
}

/// Whether an import has written some of these rows.
pub(crate) fn has_import(rows: &[Row]) -> bool {
    rows.iter().any(|row| matches!(row, Row::ImportBatch { .. }))
}
