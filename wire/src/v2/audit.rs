//! The wording of the audit log.
//!
//! An entry gives its sentence and the values in it separately, so that a client can translate the sentence. `Display` puts
//! them together in English.

use core::fmt;

use super::admin::{AdminAct, AuditEntry, Setting, SignupMode};
use super::alarm::AlarmAnswer;
use super::room::Role;

/// An English sentence with placeholders, such as `{by} suspended {user}`. [`AuditEntry::values`] lists those.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sentence {
    /// The sentence. If there is a plural, this is the one for a `{count}` of 1.
    pub singular: &'static str,
    /// The sentence for any other `{count}`, if it differs.
    pub plural: Option<&'static str>,
}

// `cargo xtask po` extracts the texts of macros with these two names.
macro_rules! text {
    ($sentence:literal) => {
        Sentence { singular: $sentence, plural: None }
    };
}

macro_rules! tr_plural {
    ($singular:literal, $plural:literal) => {
        Sentence { singular: $singular, plural: Some($plural) }
    };
}

/// What stands for `{by}` if no account has acted, but somebody with a shell on a server.
pub const OPERATOR: Sentence = text!("An operator");

/// A user name in the place of `{by}`. One with a space is quoted, because it could otherwise pass for [`OPERATOR`].
#[derive(Debug, Clone, Copy)]
pub struct Actor<'a>(pub &'a str);

impl fmt::Display for Actor<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.contains(char::is_whitespace) { write!(f, "\"{}\"", self.0) } else { f.write_str(self.0) }
    }
}

impl fmt::Display for AuditEntry<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Sentence { singular, plural } = self.sentence();
        let sentence = plural.filter(|_| self.value != 1).unwrap_or(singular);
        for piece in sentence.split('{') {
            let (placeholder, fixed) = piece.split_once('}').unwrap_or(("", piece));
            match (placeholder, self.by) {
                ("by", Some(person)) => Actor(person.username).fmt(f)?,
                ("by", None) => f.write_str(OPERATOR.singular)?,
                ("count", _) => self.value.fmt(f)?,
                ("act", _) => self.act.fmt(f)?,
                _ => self
                    .values()
                    .iter()
                    .filter(|(name, _)| *name == placeholder)
                    .try_for_each(|(_, text)| f.write_str(text))?,
            }
            f.write_str(fixed)?;
        }
        Ok(())
    }
}

impl<'a> AuditEntry<'a> {
    /// The placeholders that stand for a name, each with that name.
    ///
    /// The others are `{by}` for the [`Actor`] or the [`OPERATOR`], `{count}` for `value`, and `{act}` for `act`.
    #[must_use]
    pub fn values(&self) -> [(&'static str, &'a str); 4] {
        [
            ("user", self.person.map_or("", |person| person.username)),
            ("webhook", self.person.map_or("", |person| person.nickname)),
            ("room", self.name),
            ("name", self.name),
        ]
    }

    /// The sentence that says what was done.
    #[must_use]
    pub fn sentence(&self) -> Sentence {
        let AuditEntry { name: room, value, .. } = *self;
        let user = self.person.map_or("", |person| person.username);
        let Some(act) = AdminAct::from_number(self.act) else { return text!("{by} did action {act}") };
        match act {
            AdminAct::Promote => text!("{by} made {user} an administrator"),
            AdminAct::Demote => text!("{by} removed {user} from the administrators"),
            AdminAct::Suspend => text!("{by} suspended {user}"),
            AdminAct::Unsuspend => text!("{by} ended the suspension of {user}"),
            AdminAct::DeleteAccount if self.by == self.person => text!("{by} deleted their own account"),
            AdminAct::DeleteAccount => text!("{by} deleted the account {user}"),
            AdminAct::EraseAccount => text!("{by} deleted the account {user} and its messages"),
            AdminAct::DismissReport if !room.is_empty() => text!("{by} dismissed a report about the room {room}"),
            AdminAct::DismissReport if user.is_empty() => text!("{by} dismissed a report"),
            AdminAct::DismissReport => text!("{by} dismissed a report about {user}"),
            AdminAct::DeleteReported => text!("{by} deleted a reported message of {user}"),
            AdminAct::AddAccount => text!("{by} added the account {user}"),
            AdminAct::Invite if value == 0 => text!("{by} created a link for the first administrator"),
            AdminAct::Invite => tr_plural!(
                "{by} created an invitation with {count} use",
                "{by} created an invitation with {count} uses"
            ),
            AdminAct::RevokeInvitation if user.is_empty() => text!("{by} revoked an invitation"),
            AdminAct::RevokeInvitation => text!("{by} revoked the password reset link for {user}"),
            AdminAct::CreateResetLink => text!("{by} created a password reset link for {user}"),
            AdminAct::UseResetLink => match self.by {
                Some(_) => text!("The password of {user} was reset with a link from {by}"),
                None => text!("The password of {user} was reset with a link from an operator"),
            },
            AdminAct::SetPolicy => self.policy_sentence(),
            AdminAct::AddBot => text!("{by} added the bot {user}"),
            AdminAct::ReplaceBotToken => text!("{by} replaced the token of the bot {user}"),
            AdminAct::RevokeBotToken => text!("{by} revoked the token of the bot {user}"),
            AdminAct::DeleteMessages if user.is_empty() => {
                tr_plural!("{by} deleted {count} notice in {room}", "{by} deleted {count} notices in {room}")
            }
            AdminAct::DeleteMessages => tr_plural!(
                "{by} deleted {count} message of {user} in {room}",
                "{by} deleted {count} messages of {user} in {room}"
            ),
            AdminAct::SetRole => match Role::from_number(value) {
                Some(Role::Banned) => text!("{by} banned {user} from {room}"),
                Some(Role::Out) => text!("{by} removed or unbanned {user} in {room}"),
                Some(Role::Moderator) => text!("{by} made {user} a moderator of {room}"),
                Some(Role::Owner) if self.by == self.person => text!("{by} took ownership of {room}"),
                Some(Role::Member) if self.by == self.person => text!("{by} joined {room}"),
                Some(Role::Owner) => text!("{by} made {user} an owner of {room}"),
                Some(Role::Member) | None => text!("{by} made {user} a member of {room}"),
            },
            AdminAct::ConfigureRoom => text!("{by} changed the settings of {room}"),
            AdminAct::DeleteRoom => text!("{by} deleted the room {room}"),
            AdminAct::LogOutAll => text!("{by} logged out all devices"),
            AdminAct::RevokeAll => text!("{by} revoked all credentials"),
            AdminAct::SetSource => text!("{by} changed the directory or sign-in provider"),
            AdminAct::LinkAccount => text!("{by} linked the account of {user} to the organisation"),
            AdminAct::UnlinkAccount => text!("{by} unlinked the account of {user}"),
            AdminAct::CreateLoginLink => text!("{by} created a login link for {user}"),
            AdminAct::ResetSecondFactor => text!("{by} turned off two-factor authentication for {user}"),
            AdminAct::EnrolSecondFactor => text!("{by} turned on two-factor authentication"),
            AdminAct::RemoveSecondFactor => text!("{by} turned off their two-factor authentication"),
            AdminAct::ResumeLogins if user.is_empty() => text!("{by} resumed all paused logins"),
            AdminAct::ResumeLogins => text!("{by} resumed the logins of {user}"),
            AdminAct::Provision => {
                text!("{user} logged in for the first time, with the organisation account {name}")
            }
            AdminAct::RenameAtSource => {
                text!("The organisation account of {user} was renamed from {name}")
            }
            AdminAct::LeaveDirectory => text!("{user} left the directory or was locked there, and was suspended"),
            AdminAct::ReturnToDirectory => text!("{user} is in the directory again, and no longer suspended"),
            AdminAct::AddWebhook => text!("{by} added the webhook {user} to {room}"),
            AdminAct::RemoveWebhook => {
                text!("{by} removed the webhook {webhook} from {room} by deleting the account that added it")
            }
            AdminAct::Rename if user.is_empty() => text!("{by} named the organisation {name}"),
            AdminAct::Rename if user == room => text!("{by} renamed {user}"),
            AdminAct::Rename => text!("{by} renamed {name}, who is now {user}"),
            AdminAct::RemovePicture => text!("{by} removed the picture and status of {user}"),
            AdminAct::Import => text!("{by} began an import"),
            AdminAct::ConfirmDate => text!("{by} confirmed the date after the servers' clocks had jumped"),
            AdminAct::BackUp => text!("{by} started a backup"),
            AdminAct::DownloadBackup => text!("{by} downloaded a backup"),
            AdminAct::SetAlarms if value == 0 => text!("{by} turned off alarms in the room \"{room}\""),
            AdminAct::SetAlarms => text!("{by} set up alarms in the room \"{room}\""),
            AdminAct::RaiseAlarm if value == 0 => text!("{by} raised an alarm in the room \"{room}\""),
            AdminAct::RaiseAlarm => text!("{by} started a drill in the room \"{room}\""),
            AdminAct::EndAlarm if value == 0 => text!("{by} ended an alarm in the room \"{room}\""),
            AdminAct::EndAlarm => text!("{by} ended a drill in the room \"{room}\""),
            AdminAct::AnswerFor if value == AlarmAnswer::Safe.number() => {
                text!("{by} marked {user} as safe in the room \"{room}\"")
            }
            AdminAct::AnswerFor => text!("{by} marked {user} as needing help in the room \"{room}\""),
            AdminAct::EraseRollCall => text!("{by} erased a roll call in the room \"{room}\""),
            AdminAct::SetMeetingUrl if value == 0 => text!("{by} removed the meeting URL"),
            AdminAct::SetMeetingUrl if self.name.is_empty() => text!("{by} set the meeting URL"),
            AdminAct::SetMeetingUrl => text!("{by} set the meeting URL to an address at {name}"),
            AdminAct::ReplaceServer => text!("The server {name} was replaced by one without data"),
        }
    }

    fn policy_sentence(&self) -> Sentence {
        let AuditEntry { name: room, value, .. } = *self;
        match (Setting::from_number(self.key), value) {
            (Some(Setting::Signup), _) => match SignupMode::from_number(value) {
                Some(SignupMode::Open) => text!("{by} opened sign-up to everybody"),
                Some(SignupMode::Invitation) => text!("{by} limited sign-up to invitations"),
                Some(SignupMode::Closed) | None => text!("{by} closed sign-up"),
            },
            (Some(Setting::RoomCreation), 0) => text!("{by} let everybody create rooms"),
            (Some(Setting::RoomCreation), _) => text!("{by} let only administrators create rooms"),
            (Some(Setting::MessageDays), 0) if room.is_empty() => text!("{by} removed the retention period"),
            (Some(Setting::MessageDays), 0) => text!("{by} removed the retention period of {room}"),
            (Some(Setting::MessageDays), _) if room.is_empty() => {
                tr_plural!(
                    "{by} set the retention period to {count} day",
                    "{by} set the retention period to {count} days"
                )
            }
            (Some(Setting::MessageDays), _) => tr_plural!(
                "{by} set the retention period of {room} to {count} day",
                "{by} set the retention period of {room} to {count} days"
            ),
            (Some(Setting::FileMaxMb), 0) => text!("{by} turned files off"),
            (Some(Setting::FileMaxMb), _) => text!("{by} limited the size of a file to {count} MiB"),
            (Some(Setting::FileQuotaMb), 0) => text!("{by} turned the quota for files off"),
            (Some(Setting::FileQuotaMb), _) => text!("{by} limited the files of each account to {count} MiB"),
            (Some(Setting::DeviceDays), 0) => text!("{by} turned device expiry off"),
            (Some(Setting::DeviceDays), _) => tr_plural!(
                "{by} set unused devices to expire after {count} day",
                "{by} set unused devices to expire after {count} days"
            ),
            (Some(Setting::DefaultRoom), 0) => text!("{by} removed the default room"),
            (Some(Setting::DefaultRoom), _) => text!("{by} made {room} the default room"),
            (Some(Setting::Webhooks), 0) => text!("{by} let all owners of rooms add webhooks"),
            (Some(Setting::Webhooks), _) => text!("{by} let only administrators add webhooks"),
            (Some(Setting::DirectMessages), 0) => text!("{by} allowed direct messages between everybody"),
            (Some(Setting::DirectMessages), _) => {
                text!("{by} limited direct messages to those with an administrator")
            }
            (Some(Setting::TwoFactor), 0) => text!("{by} made two-factor authentication optional"),
            (Some(Setting::TwoFactor), 1) => text!("{by} required two-factor authentication of administrators"),
            (Some(Setting::TwoFactor), _) => {
                text!("{by} required two-factor authentication of everybody")
            }
            (Some(Setting::PasswordLength), _) => text!("{by} set the minimum length of passwords to {count}"),
            (Some(Setting::Calls), 0) => text!("{by} turned calls off"),
            (Some(Setting::Calls), _) => text!("{by} turned calls on"),
            (None, _) => text!("{by} changed a setting"),
        }
    }
}
