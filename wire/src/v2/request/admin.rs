//! Contents of the requests of administration (docs/wire.md, section 24).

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
        /// Code of the reset link.
        invitation: &'a str => private,
        /// New password, as the lowercase hexadecimal form of its SHA-256.
        new_password: &'a str => private,
        /// Name of this device, for the user's list of devices.
        device_name: &'a str => public,
    }

    /// Content of [`Request::Block`].
    Block {
        /// Id of the other user.
        user: u64,
        /// Whether that user is blocked afterwards.
        on: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Report`].
    Report<'a> {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message; 0 reports the room itself.
        number: u64,
        /// Id of the reported person, if there is no conversation.
        user: u64,
        /// Reason for the report, at most [`crate::limits::REPORT_REASON_BYTES_MAX`] bytes; may be empty.
        reason: &'a str => private,
        /// Stored uploads of the reporter, at most 10.
        screenshots: List<'a, Attachment<'a>>,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Policy`].
    Policy {
        /// A retention period for which to count the older messages; 0 for none. It needs the right to set it.
        days: u64,
        /// Id of the room whose messages are counted; 0 for all conversations.
        conversation: u64,
    }

    /// Content of [`Request::SetPolicy`].
    SetPolicy {
        /// Number of the [`Setting`](crate::v2::admin::Setting).
        key: u64,
        /// New value.
        value: u64,
        /// Id of a room, to set its own retention period; 0 for the cluster.
        conversation: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Administer`].
    Administer {
        /// Number of an [`AdminAct`](crate::v2::admin::AdminAct), from 1 to 8.
        act: u64,
        /// Id of the account, for an act on an account.
        user: u64,
        /// Id of the report, for an act on a report.
        report: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Invite`]. The client generates the code, and no node learns it before it is used.
    Invite<'a> {
        /// SHA-256 of the code's text, in lowercase hexadecimal form.
        digest: &'a str => public,
        /// Number of accounts that the invitation creates, at most [`crate::limits::INVITATION_USES_MAX`]; 1 for a reset
        /// link. 0 revokes it.
        uses: u64,
        /// Milliseconds for which it is valid, at most [`crate::limits::INVITATION_VALID_MS_MAX`], or for a reset link
        /// [`crate::limits::RESET_VALID_MS_MAX`].
        valid_ms: u64,
        /// Ids of rooms that a new account joins, at most [`crate::limits::INVITATION_ROOMS_MAX`].
        conversations: List<'a, u64>,
        /// Id of the user whose password the link resets; 0 for an invitation to sign up.
        user: u64,
        /// What administrators call the invitation, at most 64 characters; may be empty.
        label: &'a str => public,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Bot`]. A bot logs in with its token in place of a password.
    Bot<'a> {
        /// Id of an existing bot; 0 to create one.
        user: u64,
        /// User name of the new bot.
        username: &'a str => public,
        /// Name of the new bot that others see; if empty, the user name.
        nickname: &'a str => public,
        /// SHA-256 of what the bot will send as `password`, in lowercase hexadecimal form. Empty revokes the token.
        digest: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Reports`] and [`Request::Audit`].
    Before {
        /// The reply begins below this id; 0 for the newest.
        before: u64,
        /// Maximum number of items in the reply; 0 lets the node choose.
        limit: u64,
    }

    /// Content of [`Request::Accept`].
    Accept<'a> {
        /// Code of the invitation.
        invitation: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Rename`].
    Rename<'a> {
        /// Id of the account; 0 for the organisation.
        user: u64,
        /// User name of the account afterwards.
        username: &'a str => public,
        /// Nickname of the account, or name of the organisation, afterwards.
        name: &'a str => public,
        /// Sequence number of the write.
        seq: u64,
    }
}

impl Block {
    /// Table of the [`Record`](crate::v2::item::Record)s that have the value 1 for the id of each blocked user.
    pub const TABLE: &'static str = "blocks";
}
