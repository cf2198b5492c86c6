//! The fields of the requests for invitations, moderation and administration (docs/wire.md, section 24).

#[cfg(doc)]
use super::Request;
use crate::v2::List;
use crate::v2::content::messages;
use crate::v2::file::Attachment;

messages! {
    /// Content of [`Request::Invitation`].
    Invitation<'a> {
        /// Code of the invitation or reset link: [`crate::limits::CODE_CHARS`] characters of lowercase base32.
        invitation: &'a str => private,
    }

    /// Content of [`Request::Reset`].
    Reset<'a> {
        /// The secret code from the password reset link.
        invitation: &'a str => private,
        /// New password, as the lowercase hexadecimal form of its SHA-256.
        new_password: &'a str => private,
        /// Name of this device, for the user's list of devices.
        device_name: &'a str => public,
    }

    /// Content of [`Request::Block`].
    Block {
        /// Id of the user to block or unblock.
        user: u64,
        /// True blocks the user, and false unblocks them.
        on: bool,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Report`].
    Report<'a> {
        /// Id of the conversation that contains the reported message, or 0 to report a user.
        conversation: u64,
        /// Number of the reported message, or 0 to report the room itself.
        number: u64,
        /// Id of the reported user. It is used only if `conversation` is 0.
        user: u64,
        /// Reason for the report, at most [`crate::limits::REPORT_REASON_BYTES_MAX`] bytes; may be empty.
        reason: &'a str => private,
        /// Screenshots that the reporter has finished uploading, at most 10.
        screenshots: List<'a, Attachment<'a>>,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Policy`].
    Policy {
        /// A retention period in days to preview: the reply counts the messages that it would delete. The user must be
        /// allowed to set that period. 0 counts nothing.
        days: u64,
        /// Id of the room whose messages are counted; 0 for all conversations.
        conversation: u64,
    }

    /// Content of [`Request::SetPolicy`].
    SetPolicy {
        /// The [`Setting`](crate::v2::admin::Setting) to change, as its number.
        key: u64,
        /// The new value of the setting.
        value: u64,
        /// Id of a room whose own retention period is set, or 0 to change a setting of the whole cluster.
        conversation: u64,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Administer`].
    Administer {
        /// The [`AdminAct`](crate::v2::admin::AdminAct) to perform, as its number: 1 to 8, 32, 38, 41 or 42.
        act: u64,
        /// Id of the affected account, if `act` applies to an account.
        user: u64,
        /// Id of the affected report, if `act` applies to a report.
        report: u64,
        /// The time that is confirmed, from [`Health::time_ms`](crate::v2::reply::Health::time_ms), if `act` confirms the date.
        time_ms: u64,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Invite`]. The client generates the secret code and sends only its digest, so no node
    /// learns the code before somebody uses the invitation.
    Invite<'a> {
        /// SHA-256 of the code's text, in lowercase hexadecimal form.
        digest: &'a str => public,
        /// Number of accounts that may be created with the invitation, at most [`crate::limits::INVITATION_USES_MAX`].
        /// A reset link has 1 use. The value 0 revokes the invitation or link with this digest.
        uses: u64,
        /// How long the code is valid, in milliseconds: at most [`crate::limits::INVITATION_VALID_MS_MAX`] for an
        /// invitation, and [`crate::limits::RESET_VALID_MS_MAX`] for a reset link.
        valid_ms: u64,
        /// Ids of rooms that a new account joins, at most [`crate::limits::INVITATION_ROOMS_MAX`].
        conversations: List<'a, u64>,
        /// Id of the user whose password the link resets; 0 for an invitation to sign up.
        user: u64,
        /// A label by which administrators recognise the invitation, at most 64 characters; may be empty.
        label: &'a str => public,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Bot`]. A bot logs in with its token in place of a password.
    Bot<'a> {
        /// Id of an existing bot; 0 to create one.
        user: u64,
        /// User name of the new bot.
        username: &'a str => public,
        /// Display name of the new bot. If it is empty, the user name is displayed.
        nickname: &'a str => public,
        /// SHA-256 of the text that the bot will send as `password`, in lowercase hexadecimal form. An empty digest
        /// revokes the bot's token.
        digest: &'a str => private,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Reports`] and [`Request::Audit`].
    Before {
        /// Only items with an id below this value are returned, newest first. The value 0 starts at the newest item.
        before: u64,
        /// Maximum number of items in the reply; 0 lets the node choose.
        limit: u64,
    }

    /// Content of [`Request::Accept`].
    Accept<'a> {
        /// The secret code from the invitation link.
        invitation: &'a str => private,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::Rename`].
    Rename<'a> {
        /// Id of the account to rename, or 0 to rename the organisation.
        user: u64,
        /// The new user name of the account. It is ignored when the organisation is renamed.
        username: &'a str => public,
        /// The new nickname of the account, or the new name of the organisation.
        name: &'a str => public,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }
}

impl Block {
    /// Name of the synced table of blocked users. Its [`Record`](crate::v2::item::Record)s map the id of each blocked
    /// user to 1.
    pub const TABLE: &'static str = "blocks";
}
