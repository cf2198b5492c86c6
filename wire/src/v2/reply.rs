//! Replies of a node. Each is a dictionary under its own name beside `re`, the id of the request: `{"re": 7, "sent":
//! {"conversation": 3, "number": 9, "id": 71}}`.

use super::admin::{AccountInfo, AuditEntry, Finding, Invitation, NodeHealth, Report, Setting};
use super::call::{Relay, Signalled};
use super::content::{listing, messages};
use super::item::{
    Conversation as Summary, Deleted, Device, Mark, Member, Message, Node, Person, Record, Revised, Token,
};
use super::request::Nothing;
use super::roll_call::{RollCall, RollCalls};
use super::{Code, List};

super::frame::bodies! {
    /// A reply to one request.
    pub enum Reply<'a> {
        /// The request was refused, or it failed.
        error: Error(Error<'a>),
        /// The request was executed, and there is nothing more to report.
        done: Done(Nothing),
        /// Answers `hello` with the terms of the connection.
        welcome: Welcome(Welcome<'a>),
        /// Answers `signup`, `login`, `resume` and `reset`.
        session: Session(Session<'a>),
        /// Answers `sync` with the changes after the cursor.
        changes: Changes(Changes<'a>),
        /// Answers `conversations` and `rooms` with a part of the list.
        conversations: Conversations(Conversations<'a>),
        /// Answers `open` with the summary of the conversation.
        opened: Opened(Summary<'a>),
        /// Answers `next` and `history`.
        messages: Messages(Messages<'a>),
        /// Answers `send` and `alarm` with the place of the stored message, and `create` with that of the first notice.
        sent: Sent(Sent),
        /// Answers `delete` with the number of messages that there were to delete.
        removed: Removed(Count),
        /// Answers `users` with the people who fit the pattern, and `people` with those who were named.
        users: Users(Users<'a>),
        /// Answers `account` with the user's own account.
        profile: Profile(Account<'a>),
        /// Answers `devices` with the devices that are logged in.
        devices: Devices(Devices<'a>),
        /// Answers `delete_account` with the number of unread messages that are lost.
        lost: Lost(Lost<'a>),
        /// Answers `unread` with the number of the user's unread messages.
        unread: Unread(Unread),
        /// Answers `members` with a part of a room's members.
        members: Members(Members<'a>),
        /// Answers `revisions` with the changes to earlier messages.
        revisions: Revisions(Revisions<'a>),
        /// Answers `policy`.
        policy: Policy(Policy<'a>),
        /// Answers `accounts` with a part of the list.
        accounts: Accounts(Accounts<'a>),
        /// Answers `invitations` with a part of the list, and `invitation` with the one that was named.
        invitations: Invitations(Invitations<'a>),
        /// Answers `reports` with a part of the list.
        reports: Reports(Reports<'a>),
        /// Answers `audit` with a part of the audit log.
        audit: Audit(Audit<'a>),
        /// Answers `health`.
        health: Health(Health<'a>),
        /// Answers `search`.
        found: Found(Found<'a>),
        /// Answers `upload`, `fetch` and `backup`.
        transfer: Transfer(Transfer<'a>),
        /// Answers `about`.
        about: About(About<'a>),
        /// The picture of a person or a room.
        image: Image(Image<'a>),
        /// The state of push notifications for this device.
        push: Push(Push<'a>),
        /// Answers `challenge` and `login_link`.
        challenge: Challenge(Challenge<'a>),
        /// Answers `security`.
        security: Security(Security),
        /// Answers `mentions`.
        mentioned: Mentioned(Mentioned<'a>),
        /// Answers `roll_call` with a part of the list.
        roll_call: RollCall(RollCall<'a>),
        /// Answers `roll_calls`.
        roll_calls: RollCalls(RollCalls<'a>),
        /// Answers `signal`. It does not mean that anybody has received the signal.
        signalled: Signalled(listing!(Signalled, 'a)),
        /// Answers `relay`.
        relay: Relay(Relay<'a>),
    }
}

messages! {
    /// Content of [`Reply::Error`].
    Error<'a> {
        /// Reason for the refusal, which also decides what the client does next.
        code: Code,
        /// Human-readable explanation.
        text: &'a str => public,
        /// Milliseconds that the client waits before it tries again, at least.
        retry_ms: u64,
    }

    /// Content of [`Reply::Welcome`].
    Welcome<'a> {
        /// Version of the dialect that both sides use from here on.
        samira: u64,
        /// Id of the cluster. Cursors and devices of another cluster mean nothing here.
        cluster: &'a str => public,
        /// Name of the answering node.
        node: &'a str => public,
        /// Time on the node's clock, in milliseconds since 1970, UTC.
        time_ms: u64,
        /// Idle timeout in milliseconds, after which the node closes the connection. A client sends a ping after half
        /// of it.
        silence_ms: u64,
        /// Maximum bytes that the text of a message may have.
        text_max: u64,
        /// Maximum number of requests that may be open at once.
        pipeline: u64,
        /// All members of the cluster.
        nodes: List<'a, Node<'a>>,
        /// Pin of the current CA, as in [`super::event::Nodes::pin`]. With `admin` it is set before a rotation too.
        pin: &'a str => public,
        /// Whether the node supports rooms. It is set only for a client that has asked for them.
        rooms: bool,
        /// Whether the node supports the requests from `invitation` on. It is set only for a client that has asked.
        admin: bool,
        /// Base URL of the browser client, for links. It is set together with `admin`.
        url: &'a str => public,
        /// Whether the node supports the requests from `edit` on. It is set only for a client that has asked.
        revisions: bool,
        /// Whether the node supports alarms. It is set together with `admin`.
        alarms: bool,
        /// Whether the node supports calls. It is set only for a client that has asked.
        calls: bool,
    }

    /// Content of [`Reply::Session`].
    Session<'a> {
        /// Id of the user.
        user: u64,
        /// User name as it was chosen, which may differ from the one typed at login.
        username: &'a str => public,
        /// Name that others see.
        nickname: &'a str => public,
        /// Maximum number of unread messages that one request delivers.
        view_limit: u64,
        /// Id of this device; 0 if the device is unknown and no majority answered.
        device: u64,
        /// Token for the next `resume`. The client stores it on disk before it does anything else with the session. It
        /// is `None` where it would travel in plaintext, and in a stale session.
        token: Option<Token>,
        /// Number of this device's last applied write. The next write gets a higher one.
        last_seq: u64,
        /// Whether no majority answered. Reads may then return old data, and writes are refused.
        stale: bool,
        /// Wrong passwords given for this account since its last session began, as far as the nodes remember.
        failed_logins: u64,
        /// Whether the user is an administrator.
        admin: bool,
        /// Time at which the current password was set with a reset link, in milliseconds since 1970, UTC; 0 if it was not.
        reset_ms: u64,
        /// Whether this `sign_in` has created the account, or has claimed one that an import reserved.
        first_login: bool,
    }

    /// Content of [`Reply::Changes`]: everything that has changed up to `cursor`.
    Changes<'a> {
        /// Conversations that are new to the device, or whose summary it cannot compute. Their counts include the
        /// messages of this reply.
        conversations: List<'a, Summary<'a>>,
        /// New messages, in their order.
        messages: List<'a, Message<'a>>,
        /// Deletions of messages, some of which the device may never have received.
        deleted: List<'a, Deleted>,
        /// Current values of the receipts that have changed.
        marks: List<'a, Mark>,
        /// People who have another nickname or have deleted their account.
        people: List<'a, Person<'a>>,
        /// The user's own account, if it has changed.
        account: Option<Account<'a>>,
        /// Current values of the user's records that have changed.
        records: List<'a, Record<'a>>,
        /// Direct conversations with new edits or reactions. For a room, its summary tells.
        revisions: List<'a, Revised>,
        /// Cursor for the next `sync`, once the device has stored all of this.
        cursor: u64,
        /// Whether more changes are waiting, so that the client asks again. If not, new changes are pushed from now on.
        more: bool,
        /// Whether the cursor belonged to another history of the cluster. The device then starts over with this reply,
        /// and keeps its old messages separately.
        resync: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Conversations`].
    Conversations<'a> {
        /// Conversations, the one with the newest message first.
        conversations: List<'a, Summary<'a>>,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Messages`].
    Messages<'a> {
        /// Messages in the order of the request, without deleted ones.
        messages: List<'a, Message<'a>>,
        /// Whether there are more messages in that direction. A stale reply cannot rule out newer ones.
        more: bool,
        /// Number of unread messages in the conversation that are not in this reply.
        unread: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
        /// Change number at which the messages were read. Later revisions are not in them. For a direct conversation it
        /// is set only with `hello.revisions`.
        cursor: u64,
    }

    /// Content of [`Reply::Revisions`]. Some of its messages the device may never have received.
    Revisions<'a> {
        /// Deletions by ascending change number.
        deleted: List<'a, Deleted>,
        /// Messages that were edited or reacted to, as they are now, by ascending `changed`.
        messages: List<'a, Message<'a>>,
        /// Change number up to which this reply is complete, and the `after` of the next request.
        cursor: u64,
        /// Whether there are more revisions.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
        /// For a former member of a room: numbers of messages whose text was replaced.
        edited: List<'a, u64>,
        /// For a former member of a room: the number up to which its messages have expired or are hidden.
        cleared: u64,
        /// For a former member of a room: whether the room was deleted.
        gone: bool,
    }

    /// Content of [`Reply::Found`].
    Found<'a> {
        /// Matching messages, the newest first.
        messages: List<'a, Message<'a>>,
        /// The `before` of the request that continues the search; 0 if it is complete. The work for one request is
        /// bounded, so this may be set although `messages` is empty.
        before: u64,
        /// While the search is slow because the node builds its index, the percentage that is missing; otherwise 0.
        indexing: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Transfer`].
    Transfer<'a> {
        /// Id of the file.
        file: u64,
        /// Size of the file in bytes.
        size: u64,
        /// SHA-256 of the file, in lowercase hexadecimal form.
        digest: &'a str => public,
        /// Bytes of an upload that this node has. At `size` the client asks again, until the file is `stored`.
        offset: u64,
        /// Whether a majority of the voters has had the file on disk, so that it can be sent.
        stored: bool,
        /// Path and query for HTTP on this node's port. It is a secret, and valid for an hour on this node only.
        url: &'a str => private,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Members`].
    Members<'a> {
        /// Members by ascending user id, with their roles and without receipts.
        members: List<'a, Member<'a>>,
        /// Number of all members who pass the request's filters, including those of earlier pages.
        total: u64,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Sent`].
    Sent {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// Change number of the message.
        id: u64,
    }

    /// Content of [`Reply::Removed`].
    Count {
        /// Number of messages that there were to delete.
        count: u64,
    }

    /// Content of [`Reply::Lost`].
    Lost<'a> as OwnedLost {
        /// Number of messages that the user has not read and loses with the account.
        count: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
        /// Names of the webhooks that end with the account.
        webhooks: List<'a, &'a str> => public,
        /// Names of the alarm rooms of which the user is the only owner.
        alarm_rooms: List<'a, &'a str> => public,
    }

    /// Content of [`Reply::Unread`].
    Unread {
        /// Number of unread messages in all conversations.
        count: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Users`].
    Users<'a> {
        /// People in the order of their user names.
        people: List<'a, Person<'a>>,
        /// Number of people who fit the pattern. After those in this reply at most
        /// [`crate::limits::PEOPLE_COUNTED_MAX`] are counted.
        total: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Profile`]: an account as its owner sees it.
    Account<'a> {
        /// Id of the user.
        user: u64,
        /// User name as it was chosen.
        username: &'a str => public,
        /// Name that others see.
        nickname: &'a str => public,
        /// Maximum number of unread messages that one request delivers.
        view_limit: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
        /// Whether the user is an administrator.
        admin: bool,
    }

    /// Content of [`Reply::Devices`].
    Devices<'a> {
        /// Devices that are logged in, the oldest first.
        devices: List<'a, Device<'a>>,
        /// Whether the list goes on after these, because the client takes only small frames.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Policy`]: the value in effect of each [`Setting`], and the meeting URL.
    #[derive(Copy, Eq)]
    Policy<'a> as OwnedPolicy {
        /// Number of the [`SignupMode`](super::admin::SignupMode).
        signup: u64,
        /// Who may create rooms: 0 for everybody, 1 for administrators only.
        room_creation: u64,
        /// Days after which messages are deleted; 0 if they are kept.
        days: u64,
        /// Days after which an unused device is logged out; 0 for never.
        device_days: u64,
        /// Id of the room that new accounts join; 0 for none.
        default_room: u64,
        /// Size of the largest file in MiB; 0 if files are turned off.
        file_mb: u64,
        /// Quota of each account for files, in MiB; 0 for none.
        quota_mb: u64,
        /// Who may add a webhook to a room that they own: 0 everybody, 1 only administrators.
        webhook_creation: u64,
        /// With whom people may have direct messages: 0 everybody, 1 only administrators and bots.
        direct_messages: u64,
        /// Id of the administrator if there is only one, about whom nobody can read a report; otherwise 0.
        sole_admin: u64,
        /// Number of messages that are older than the `days` of the request.
        count: u64,
        /// Whether no majority confirmed this reply.
        stale: bool,
        /// Fewest characters of a new password.
        password_length: u64,
        /// Who needs a second factor: 0 nobody, 1 administrators, 2 everybody.
        two_factor: u64,
        /// Whether calls are turned on: 1 for on, 0 for off. They also need `direct_messages` to be 0.
        calls: u64,
        /// The [meeting URL](super::meeting); empty if there is none, or if the reply would exceed the client's frames.
        meeting_url: &'a str => private,
    }

    /// Content of [`Reply::Accounts`].
    Accounts<'a> {
        /// Accounts in the order of their user names, without deleted ones.
        accounts: List<'a, AccountInfo<'a>>,
        /// Number of accounts that fit the pattern, counted as in [`Users::total`].
        total: u64,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Invitations`].
    Invitations<'a> {
        /// Invitations, the newest first.
        invitations: List<'a, Invitation<'a>>,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Reports`].
    Reports<'a> {
        /// Reports, the newest first.
        reports: List<'a, Report<'a>>,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Audit`].
    Audit<'a> {
        /// Rows of the audit log, the newest first.
        audit: List<'a, AuditEntry<'a>>,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// Content of [`Reply::Health`].
    Health<'a> as OwnedHealth {
        /// All members of the cluster.
        nodes: List<'a, NodeHealth<'a>>,
        /// Problems that need an operator, such as a full disk.
        problems: List<'a, &'a str> => public,
        /// Whether no majority answers.
        stale: bool,
        /// Number of open reports that this administrator may read.
        open_reports: u64,
        /// Whether some directory logins are paused, which
        /// [`AdminAct::ResumeLogins`](super::admin::AdminAct::ResumeLogins) ends.
        paused: bool,
        /// What the nodes' clocks show, in milliseconds since 1970, UTC, if they have jumped; otherwise 0. Nothing
        /// expires until they return, or until [`AdminAct::ConfirmDate`](super::admin::AdminAct::ConfirmDate).
        time_ms: u64,
        /// The latest findings of all nodes, the problems first. Empty unless the request has `examine`.
        findings: List<'a, Finding<'a>>,
        /// Whether the operator lets administrators download a backup from the answering node.
        download: bool,
    }

    /// Content of [`Reply::About`], which anybody may read. It is the node's own state, and may be outdated.
    About<'a> as OwnedAbout {
        /// Name of the organisation; empty until one is set.
        name: &'a str => public,
        /// Number of the [`SignupMode`](super::admin::SignupMode).
        signup: u64,
        /// Fewest characters of a new password.
        password_length: u64,
        /// Name of the LDAP directory; empty for none.
        directory: &'a str => public,
        /// Name of the OpenID Connect provider; empty for none.
        provider: &'a str => public,
    }

    /// Content of [`Reply::Mentioned`].
    Mentioned<'a> {
        /// The ids to send with the text: at most [`crate::limits::MENTIONS_MAX`], where 0 stands for everybody.
        mentions: List<'a, u64>,
        /// The words that look like a mention but would notify nobody, each with its `@`. There are at most
        /// [`crate::limits::MENTIONS_MAX`].
        unreached: List<'a, &'a str> => private,
    }

    /// Content of [`Reply::Image`].
    Image<'a> {
        /// The bytes in base64, which no node has decoded. Empty if the picture was replaced, or the user may not see it.
        jpeg: &'a str => private,
    }

    /// Content of [`Reply::Push`].
    Push<'a> as OwnedPush {
        /// The cluster's public key for Web Push, in base64url; empty while that is off.
        vapid: &'a str => public,
        /// Whether the cluster has an ntfy server.
        ntfy: bool,
        /// The device's Web Push endpoint; empty for none.
        endpoint: &'a str => private,
        /// The URL of the device's ntfy topic; empty for none.
        topic: &'a str => private,
        /// Whether the device gets no pushes for now.
        paused: bool,
        /// Whether they make no sound.
        silent: bool,
        /// Whether they leave out the text.
        hide_text: bool,
    }

    /// Content of [`Reply::Challenge`].
    Challenge<'a> as OwnedChallenge {
        /// The PKCE verifier, the TOTP secret in base32, or the code of a login link.
        secret: &'a str => private,
        /// Where the browser logs in at the provider.
        url: &'a str => private,
        /// The `state` with which it must return.
        state: &'a str => private,
        /// The recovery codes for the TOTP secret.
        recovery_codes: List<'a, &'a str> => private,
    }

    /// Content of [`Reply::Security`].
    #[derive(Copy, Eq)]
    Security as OwnedSecurity {
        /// Number of the [`Method`](super::request::Method) of the account.
        method: u64,
        /// Whether it has a second factor.
        second_factor: bool,
        /// Number of recovery codes that are left.
        count: u64,
        /// Time at which this device has to log in again, in milliseconds since 1970, UTC; 0 for never.
        expires_ms: u64,
    }
}

impl Policy<'_> {
    /// The key that holds a setting.
    pub const fn value_mut(&mut self, setting: Setting) -> &mut u64 {
        match setting {
            Setting::Signup => &mut self.signup,
            Setting::RoomCreation => &mut self.room_creation,
            Setting::MessageDays => &mut self.days,
            Setting::DeviceDays => &mut self.device_days,
            Setting::DefaultRoom => &mut self.default_room,
            Setting::FileMaxMb => &mut self.file_mb,
            Setting::FileQuotaMb => &mut self.quota_mb,
            Setting::Webhooks => &mut self.webhook_creation,
            Setting::DirectMessages => &mut self.direct_messages,
            Setting::PasswordLength => &mut self.password_length,
            Setting::TwoFactor => &mut self.two_factor,
            Setting::Calls => &mut self.calls,
        }
    }
}

#[cfg(feature = "alloc")]
impl OwnedPolicy {
    /// The value of a setting.
    #[must_use]
    pub fn value(&self, setting: Setting) -> u64 {
        *self.wire().value_mut(setting)
    }
}

/// Finds a member of a conversation by user id.
#[cfg(feature = "alloc")]
#[must_use]
pub fn member<'c, 'a>(conversation: &'c Summary<'a>, user: u64) -> Option<&'c Member<'a>> {
    conversation.members.iter().find(|member| member.person.user == user)
}

#[cfg(feature = "alloc")]
impl Copy for OwnedSecurity {}
