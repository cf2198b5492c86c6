//! Administration: accounts, invitations, policy, reports and the audit log (docs/adr/0049).

use core::fmt;

use super::List;
use super::content::{messages, numbered};
use super::file::Attachment;
use super::item::Person;

messages! {
    /// An account as administrators see it.
    AccountInfo<'a> as OwnedAccountInfo {
        /// Names and user id.
        person: Person<'a>,
        /// Whether the user is an administrator.
        admin: bool,
        /// Whether the account is suspended.
        suspended: bool,
        /// Time of the sign-up, in milliseconds since 1970, UTC.
        created_ms: u64,
        /// Time of the last use of any logged-in device, to the day; 0 if there is no such device.
        seen_ms: u64,
        /// Number of devices that are logged in.
        devices: u64,
        /// Names of the webhooks that the user has added. They end with the account.
        webhooks: List<'a, &'a str> => public,
        /// Number of the [`Method`](super::request::Method) by which the account logs in.
        method: u64,
        /// The person's name in the directory or at the provider, which may differ from their user name. Empty for a
        /// local account, and until the name is known.
        source_name: &'a str => public,
        /// Whether the account has a second factor.
        second_factor: bool,
        /// Whether logins on new devices are paused, because of wrong directory passwords. See
        /// [`AdminAct::ResumeLogins`].
        paused: bool,
        /// Whether the account has a board, or is a bot that had one.
        board: bool,
        /// When a node has last heard from one of its boards, to about five minutes, in milliseconds since 1970, UTC; 0 for
        /// never.
        heard_ms: u64,
        /// Names of the alarm rooms of which the user is the only owner.
        alarm_rooms: List<'a, &'a str> => public,
    }

    /// An invitation or a password reset link. One that was used stays listed after it has ended.
    Invitation<'a> as OwnedInvitation {
        /// SHA-256 of the code, in lowercase hexadecimal form. It identifies the invitation, and is no secret.
        digest: &'a str => public,
        /// The administrator who made it; `None` for an operator.
        by: Option<Person<'a>>,
        /// The user whose password it resets; `None` for an invitation to sign up.
        person: Option<Person<'a>>,
        /// Whether the new account becomes the first administrator.
        admin: bool,
        /// Number of uses that are left; 0 once it has ended.
        uses: u64,
        /// End of validity, in milliseconds since 1970, UTC.
        expires_ms: u64,
        /// Ids of the rooms that a new account joins.
        conversations: List<'a, u64>,
        /// What administrators call it; may be empty.
        label: &'a str => public,
        /// Names of its rooms, in the same order; empty for one that was deleted.
        room_names: List<'a, &'a str> => public,
        /// Number of people who have used it.
        count: u64,
        /// User names of the first 200 of them, in alphabetical order.
        usernames: List<'a, &'a str> => public,
        /// Whether it logs `person` in instead.
        login_link: bool,
    }

    /// A message that a user has reported to the administrators.
    Report<'a> as OwnedReport {
        /// Id of the report. Later reports have higher ones.
        id: u64,
        /// Time of the report, in milliseconds since 1970, UTC.
        time_ms: u64,
        /// The user who reported the message.
        by: Person<'a>,
        /// The sender of the message, whoever last set the room's name, topic or picture (user 0 if unknown), or the
        /// reported person.
        person: Person<'a>,
        /// Id of the conversation; 0 if a person is reported.
        conversation: u64,
        /// Name of the room, or the name that a deleted room had at the time of the report; empty for a direct
        /// conversation.
        name: &'a str => public,
        /// Number of the message; 0 if a room or a person is reported.
        number: u64,
        /// Copy of the message's text, of the room's name and topic, or of the person's nickname and status line.
        text: &'a str => private,
        /// The reason that the reporter gave; may be empty.
        reason: &'a str => private,
        /// Whether the message was edited before it was reported.
        edited: bool,
        /// Whether the message is deleted. `text` is empty if that was before the report.
        deleted: bool,
        /// Name of the webhook through which `person` has acted; empty for none.
        webhook: &'a str => public,
        /// Attachments of the message, which can be fetched until the report is resolved.
        files: List<'a, Attachment<'a>>,
        /// Files that the reporter has added.
        screenshots: List<'a, Attachment<'a>>,
        /// Whether `person` has forwarded the message, so that somebody else may have written it.
        forwarded: bool,
        /// Id of the picture that the person or the room had, which can be fetched until the report is resolved; 0 for
        /// none.
        picture: u64,
        /// Number of the room act if the message is a notice, whose `text` is a name or a topic; otherwise 0.
        act: u64,
    }

    /// A row of the audit log. Its [`Display`](fmt::Display) is an English sentence without the time.
    #[derive(Copy, Eq)]
    AuditEntry<'a> as OwnedAuditEntry {
        /// Id of the row. Later rows have higher ones.
        id: u64,
        /// Time of the action, in milliseconds since 1970, UTC.
        time_ms: u64,
        /// Number of the [`AdminAct`].
        act: u64,
        /// The user who acted; `None` for an operator.
        by: Option<Person<'a>>,
        /// The user who was affected, if any.
        person: Option<Person<'a>>,
        /// Id of the room that was affected; 0 for none.
        conversation: u64,
        /// Name of what was affected, at the time: that room, or what was renamed.
        name: &'a str => public,
        /// For [`AdminAct::SetPolicy`], the number of the [`Setting`].
        key: u64,
        /// A number that the act defines.
        value: u64,
    }

    /// A member of the cluster, as the answering node sees it.
    #[derive(Copy, Eq)]
    NodeHealth<'a> as OwnedNodeHealth {
        /// Name that the operator gave the node.
        name: &'a str => public,
        /// Address of the node, `HOST:PORT`.
        address: &'a str => public,
        /// Whether the node is the leader.
        leader: bool,
        /// Whether the node is a voter, and not a learner.
        voter: bool,
        /// Whether it is the answering node, or has a link to it.
        online: bool,
        /// Release of the node's program, such as `0.2.0`; empty if it is not known.
        release: &'a str => public,
        /// Size of the disk with the node's data, in bytes; 0 if it is not known.
        size: u64,
        /// Free bytes on that disk.
        free: u64,
        /// Number of the node's [`BackupState`]; 0 if it is not known.
        backup: u64,
        /// Time of the node's newest backup, in milliseconds since 1970, UTC; 0 for none.
        backup_ms: u64,
        /// Whether the node is still running its checks or has not answered in time, so that a later request has newer findings.
        examining: bool,
    }

    /// The result of one check of `node doctor`.
    #[derive(Copy, Eq)]
    Finding<'a> as OwnedFinding {
        /// Name of the node that has made the check; empty if several nodes have the same finding.
        node: &'a str => public,
        /// What was checked, such as `backup`.
        label: &'a str => public,
        /// Number of the [`Severity`].
        severity: u64,
        /// What was found, followed by the remedy unless it is fine.
        text: &'a str => public,
    }
}

/// First sentence of the problem, and of the finding, that report a jump of the date. A client that shows
/// [`Health::time_ms`](super::reply::Health::time_ms) in its own words recognises them by it.
pub const DATE_JUMP_TITLE: &str = "Automatic deletion is paused, because the date has jumped.";

numbered! {
    /// What the scheduled backups of a node are doing.
    BackupState {
        /// The node makes no backups.
        Off = 1,
        /// The node is waiting for its next backup.
        Idle = 2,
        /// A backup is being made.
        Running = 3,
        /// The last attempt has failed, or the newest backup is overdue.
        Failing = 4,
    }
}

numbered! {
    /// How much attention a [`Finding`] needs.
    #[derive(PartialOrd, Ord)]
    Severity {
        /// The check has passed.
        Fine = 1,
        /// The check has passed, and the text recommends something.
        Advice = 2,
        /// The check has failed.
        Problem = 3,
    }
}

#[cfg(feature = "alloc")]
impl OwnedAccountInfo {
    /// Whether the owner has another name in the directory or at the provider than in the chat.
    pub fn has_other_name_at_source(&self) -> bool {
        // Names that merely look alike must count as different, so only the case and a provider's domain are ignored.
        let at_source = self.source_name.to_lowercase();
        let in_chat = self.person.username.to_lowercase();
        let without_domain = at_source.split('@').next().unwrap_or_default();
        !at_source.is_empty() && at_source != in_chat && without_domain != in_chat
    }
}

numbered! {
    /// An action that the audit log records. The request `administer` performs those up to
    /// [`AdminAct::DeleteReported`], and [`AdminAct::ResetSecondFactor`], [`AdminAct::ResumeLogins`],
    /// [`AdminAct::ConfirmDate`] and [`AdminAct::BackUp`].
    AdminAct {
        /// Makes a user an administrator.
        Promote = 1,
        /// Makes an administrator an ordinary user.
        Demote = 2,
        /// Logs out all devices of an account, and refuses its logins.
        Suspend = 3,
        /// Ends a suspension.
        Unsuspend = 4,
        /// Deletes an account. Its messages stay.
        DeleteAccount = 5,
        /// Deletes an account, and then its messages in batches.
        EraseAccount = 6,
        /// Removes a report. `value` is its id.
        DismissReport = 7,
        /// Deletes a reported message, and removes the report. `value` is its id.
        DeleteReported = 8,
        /// An operator has created an account.
        AddAccount = 9,
        /// An invitation was created. `value` is its number of uses, or 0 for the link for the first administrator.
        Invite = 10,
        /// An invitation or a reset link was revoked.
        RevokeInvitation = 11,
        /// A password reset link was created.
        CreateResetLink = 12,
        /// A password reset link was used. `by` is whoever created it.
        UseResetLink = 13,
        /// A setting of the cluster, or the retention period of a room, was set to `value`.
        SetPolicy = 14,
        /// A bot account was created.
        AddBot = 15,
        /// The token of a bot was replaced.
        ReplaceBotToken = 16,
        /// The token of a bot was revoked.
        RevokeBotToken = 17,
        /// A moderator has deleted `value` messages of another user in a room.
        DeleteMessages = 18,
        /// An administrator has set a role that their own role in the room did not permit. `value` is its number.
        SetRole = 19,
        /// An administrator has changed settings that their own role in the room did not permit.
        ConfigureRoom = 20,
        /// An administrator has deleted a room that they did not own.
        DeleteRoom = 21,
        /// An operator has logged out all devices.
        LogOutAll = 22,
        /// An operator has begun an import.
        Import = 23,
        /// An owner has added a webhook to a room.
        AddWebhook = 24,
        /// An operator revoked all credentials.
        RevokeAll = 25,
        /// A webhook was removed with the account that added it.
        RemoveWebhook = 26,
        /// An account was renamed, or else the organisation. `name` is the former user name, or the new name.
        Rename = 27,
        /// The picture and the status line of an account were removed.
        RemovePicture = 28,
        /// An account was linked to a directory or provider.
        LinkAccount = 29,
        /// An operator has made it a local account again.
        UnlinkAccount = 30,
        /// An operator has created a login link.
        CreateLoginLink = 31,
        /// Removes the second factor of an account, and logs out all its devices.
        ResetSecondFactor = 32,
        /// An account was suspended, because the directory no longer has it.
        LeaveDirectory = 33,
        /// That suspension has ended.
        ReturnToDirectory = 34,
        /// An operator has set a directory or provider, or turned one off.
        SetSource = 35,
        /// A user has turned their second factor on, or has replaced it.
        EnrolSecondFactor = 36,
        /// A user has turned their second factor off.
        RemoveSecondFactor = 37,
        /// Forgets the wrong directory passwords of an account, which ends the pause of its logins. Without an account,
        /// it does so for everybody.
        ResumeLogins = 38,
        /// An account was created at its owner's first login. `name` is their name in the directory or at the provider.
        Provision = 39,
        /// The owner of an account has a new name in the directory or at the provider. `name` is the former one.
        RenameAtSource = 40,
        /// Confirms that the nodes' clocks are right after a jump, so that messages and devices expire again. `value` is
        /// the confirmed time, in milliseconds since 1970, UTC.
        ConfirmDate = 41,
        /// Starts a backup on every node that has scheduled backups.
        BackUp = 42,
        /// An administrator has begun to download a backup.
        DownloadBackup = 43,
        /// A node without data has taken the place of a member. `name` is the name of that member.
        ReplaceServer = 44,
        /// The alarms of a room were set up or turned off. `value` is the number of the
        /// [`AlarmMode`](super::alarm::AlarmMode), or 0 for none.
        SetAlarms = 45,
        /// The meeting URL was set, if `value` is 1, or else removed. `name` is its host; the rest may hold a passcode.
        SetMeetingUrl = 46,
        /// An alarm was raised, or with a `value` of 1 a drill.
        RaiseAlarm = 47,
        /// An alarm was ended, or with a `value` of 1 a drill.
        EndAlarm = 48,
        /// A moderator has answered a roll call for the user. `value` is the number of the
        /// [`AlarmAnswer`](super::alarm::AlarmAnswer).
        AnswerFor = 49,
        /// A roll call was erased. `value` is the number of its alarm.
        EraseRollCall = 50,
    }
}

numbered! {
    /// A setting of the whole cluster.
    #[derive(PartialOrd, Ord)]
    Setting {
        /// Who may create an account: the number of a [`SignupMode`].
        Signup = 1,
        /// Who may create rooms: 0 for everybody, 1 for administrators only.
        RoomCreation = 2,
        /// Days after which messages are deleted; 0 keeps them.
        MessageDays = 3,
        /// Days after which an unused device is logged out; 0 for never, otherwise at least 7.
        DeviceDays = 4,
        /// Id of the room that new accounts join; 0 for none.
        DefaultRoom = 5,
        /// Size of the largest file in MiB; 0 turns files off.
        FileMaxMb = 6,
        /// Quota of each account for files, in MiB; 0 for none.
        FileQuotaMb = 7,
        /// Who may add a webhook to a room that they own: 0 everybody, 1 only administrators.
        Webhooks = 8,
        /// With whom people may have direct messages: 0 everybody, 1 only administrators and bots.
        DirectMessages = 9,
        /// Fewest characters of a new password. Clients enforce it, because nodes see only a digest.
        PasswordLength = 10,
        /// Who needs a second factor at login: 0 nobody, 1 administrators, 2 everybody.
        TwoFactor = 11,
        /// Whether people can call each other: 1 for on, 0 for off. See [`allows_calls`].
        Calls = 12,
    }
}

numbered! {
    /// Who may create an account.
    SignupMode {
        /// Everybody who can reach a server.
        Open = 1,
        /// Whoever has an invitation.
        Invitation = 2,
        /// Nobody. Operators can still add accounts.
        Closed = 3,
    }
}

#[cfg(feature = "alloc")]
impl OwnedNodeHealth {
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

impl Setting {
    /// All settings, in the order of their numbers.
    pub const ALL: [Setting; 12] = [
        Setting::Signup,
        Setting::RoomCreation,
        Setting::MessageDays,
        Setting::DeviceDays,
        Setting::DefaultRoom,
        Setting::FileMaxMb,
        Setting::FileQuotaMb,
        Setting::Webhooks,
        Setting::DirectMessages,
        Setting::PasswordLength,
        Setting::TwoFactor,
        Setting::Calls,
    ];

    /// Name of the setting on command lines and in exports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Setting::Signup => "signup",
            Setting::RoomCreation => "room-creation",
            Setting::MessageDays => "message-days",
            Setting::DeviceDays => "device-days",
            Setting::DefaultRoom => "default-room",
            Setting::FileMaxMb => "file-max-mb",
            Setting::FileQuotaMb => "file-quota-mb",
            Setting::Webhooks => "webhooks",
            Setting::DirectMessages => "direct-messages",
            Setting::PasswordLength => "password-length",
            Setting::TwoFactor => "two-factor",
            Setting::Calls => "calls",
        }
    }

    /// Value of the setting until it is set. Tied to the cluster version.
    #[must_use]
    pub const fn default_value(self) -> u64 {
        match self {
            Setting::Signup => SignupMode::Open as u64,
            Setting::RoomCreation
            | Setting::Webhooks
            | Setting::DirectMessages
            | Setting::MessageDays
            | Setting::TwoFactor
            | Setting::DefaultRoom => 0,
            Setting::Calls => 1,
            Setting::DeviceDays => 90,
            Setting::PasswordLength => 8,
            Setting::FileMaxMb => 1 << 10,
            Setting::FileQuotaMb => 4 << 10,
        }
    }

    /// Displays a value by its name if it has one, and otherwise as a number.
    #[must_use]
    pub fn display(self, value: u64) -> impl fmt::Display {
        fmt::from_fn(move |f| match self.named_values().iter().find(|named| named.1 == value) {
            Some((name, _)) => f.write_str(name),
            None => write!(f, "{value}"),
        })
    }

    /// The setting's values that have names, each with its number. Empty if the value is a plain number.
    #[must_use]
    pub const fn named_values(self) -> &'static [(&'static str, u64)] {
        match self {
            Setting::TwoFactor => &[("optional", 0), ("administrators", 1), ("everybody", 2)],
            Setting::Calls => &[("on", 1), ("off", 0)],
            Setting::Signup => &[
                ("open", SignupMode::Open as u64),
                ("invitation", SignupMode::Invitation as u64),
                ("closed", SignupMode::Closed as u64),
            ],
            Setting::RoomCreation | Setting::Webhooks | Setting::DirectMessages => {
                &[("everybody", 0), ("administrators", 1)]
            }
            Setting::MessageDays
            | Setting::DeviceDays
            | Setting::DefaultRoom
            | Setting::FileMaxMb
            | Setting::FileQuotaMb
            | Setting::PasswordLength => &[],
        }
    }

    /// The values that the setting [accepts](Setting::accepts), for help and error texts.
    #[must_use]
    pub const fn accepted(self) -> &'static str {
        match self {
            Setting::Signup => "open, invitation or closed",
            Setting::RoomCreation | Setting::Webhooks | Setting::DirectMessages => "everybody or administrators",
            Setting::MessageDays => "a number from 1 to 36500, or 0 for no limit",
            Setting::DeviceDays => "a number from 7 to 36500, or 0 for no limit",
            Setting::DefaultRoom => "the name or id of a public room, or 0 for none",
            Setting::PasswordLength => "a number from 1 to 64",
            Setting::TwoFactor => "optional, administrators or everybody",
            Setting::Calls => "on or off",
            Setting::FileMaxMb => "a number of MiB, or 0 for no files",
            Setting::FileQuotaMb => "a number of MiB, or 0 for no limit",
        }
    }

    /// Whether `value` is within the bounds of the setting.
    #[must_use]
    pub fn accepts(self, value: u64) -> bool {
        match self {
            Setting::Signup
            | Setting::TwoFactor
            | Setting::Calls
            | Setting::RoomCreation
            | Setting::Webhooks
            | Setting::DirectMessages => self.named_values().iter().any(|named| named.1 == value),
            Setting::MessageDays => value <= crate::limits::POLICY_DAYS_MAX,
            // A shorter time would log out everybody who is away for a few days.
            Setting::DeviceDays => value == 0 || (7..=crate::limits::POLICY_DAYS_MAX).contains(&value),
            Setting::DefaultRoom => true,
            Setting::PasswordLength => (1..=64).contains(&value),
            Setting::FileMaxMb | Setting::FileQuotaMb => value <= crate::limits::POLICY_MB_MAX,
        }
    }
}

/// Whether the values of [`Setting::Calls`] and [`Setting::DirectMessages`] allow calls. A site that restricts direct
/// messages has no calls either, because a call leaves nothing that could be reported.
#[must_use]
pub const fn allows_calls(calls: u64, direct_messages: u64) -> bool {
    calls != 0 && direct_messages == 0
}

/// Whether a new retention period deletes messages sooner; 0 days keeps them for ever. If so, a program shows
/// [`count`](super::reply::Policy::count) and asks before it sets the period.
#[must_use]
pub fn shortens_retention(old_days: u64, new_days: u64) -> bool {
    new_days != 0 && (old_days == 0 || new_days < old_days)
}
