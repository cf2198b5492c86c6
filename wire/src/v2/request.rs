//! Requests of a client. Each is a dictionary under its own name beside `id`, the number that the reply repeats:
//! `{"id": 7, "send": {"conversation": 3, "text": "hello", "seq": 12}}`.

mod admin;
mod profiles;
mod push;
mod sign_in;

pub use self::admin::*;
pub use self::profiles::*;
pub use self::push::*;
pub use self::sign_in::*;
use super::List;
pub use super::alarm::{AnswerAlarm, EndAlarm, RaiseAlarm, ReadAlerts, SetAlarms};
use super::call::Signal;
use super::content::{listing, messages};
use super::file::{Attachment, Blob};
pub use super::file::{Discard, Fetch};
use super::item::{Mark, Token};
pub use super::meeting::SetMeetingUrl;
pub use super::roll_call::{EraseRollCall, ListRollCalls, ReadRollCall};
use super::room::Room;
pub use super::room::Webhook;
use super::rule::{Effect, Rule, Stage};

/// Declares the table of requests, with the name, content, reply and rule of each.
macro_rules! requests {
    ($(
        $(#[$doc:meta])+
        $name:ident: $variant:ident($type:ty) => $reply:ident, $stage:ident $secret:ident $effect:ident
        $(, $call:tt $(, log $tag:literal)?)?;
    )+) => {
        super::frame::bodies! {
            /// A request of a client.
            pub enum Request<'a> {
                $($(#[$doc])+ $name: $variant($type),)+
            }
        }

        /// All requests, in the order of [`Request::NAMES`].
        pub const REQUESTS: &[RequestRow] = &[$(RequestRow {
            name: stringify!($name),
            reply: stringify!($reply),
            call: requests!(call $($call)?),
            log: requests!(log $($($tag)?)?),
            rule: Rule { stage: Stage::$stage, secret: requests!($secret), effect: Effect::$effect },
        },)+];

        requests! { idempotent [] $([$effect $name $variant $($call)?])+ }

        impl Request<'_> {
            /// Conditions under which this request is executed; see [`REQUESTS`].
            #[must_use]
            pub const fn rule(&self) -> Rule {
                match self {
                    $(Self::$variant(_) => {
                        Rule { stage: Stage::$stage, secret: requests!($secret), effect: Effect::$effect }
                    })+
                }
            }

            /// Sequence number of an idempotent write; `None` for any other request.
            #[must_use]
            pub const fn seq(&self) -> Option<u64> {
                match self {
                    $(Self::$variant(body) => requests!(seq $effect body),)+
                }
            }

            /// Sets the sequence number of an idempotent write. Any other request stays as it is.
            pub const fn set_seq(&mut self, seq: u64) {
                match self {
                    $(Self::$variant(body) => requests!(set_seq $effect body seq),)+
                }
            }
        }

        #[cfg(test)]
        impl<'a> Request<'a> {
            /// One request of each kind, in which idempotent writes have the number 9.
            pub(crate) fn one_of_each() -> [Self; REQUESTS.len()] {
                [$(Self::$variant(requests!(with_seq $effect <$type>::default())),)+]
            }
        }
    };
    (open) => { false };
    (secret) => { true };
    (call $(_)?) => { None };
    (call $call:ident) => { Some(stringify!($call)) };
    (log) => { None };
    (log $tag:literal) => { Some($tag) };
    // Collects the rows of idempotent writes, one row per step.
    (idempotent [$($found:tt)*] [IdempotentWrite $name:ident $variant:ident $call:ident] $($rows:tt)*) => {
        requests! { idempotent [$($found)* $name: $variant => $call,] $($rows)* }
    };
    (idempotent $found:tt [None $($row:tt)*] $($rows:tt)*) => { requests! { idempotent $found $($rows)* } };
    (idempotent $found:tt [Write $($row:tt)*] $($rows:tt)*) => { requests! { idempotent $found $($rows)* } };
    (idempotent [$($found:tt)*]) => {
        /// Invokes the macro `$callback` with one `name: Variant => GrpcCall,` for each idempotent write in
        /// [`REQUESTS`](crate::v2::request::REQUESTS). Code that treats all of them alike is generated this way, so it
        /// needs neither a list of its own nor a wildcard arm.
        #[macro_export]
        macro_rules! with_idempotent_writes {
            ($callback:ident) => { $callback! { $($found)* } };
        }
    };
    (seq IdempotentWrite $body:ident) => { Some($body.seq) };
    (seq $effect:ident $body:ident) => {{
        let _ = $body;
        None
    }};
    (set_seq IdempotentWrite $body:ident $seq:ident) => { $body.seq = $seq };
    (set_seq $effect:ident $body:ident $seq:ident) => {{
        let _ = $body;
    }};
    (with_seq IdempotentWrite $body:expr) => {{
        let mut body = $body;
        body.seq = 9;
        body
    }};
    (with_seq $effect:ident $body:expr) => { $body };
}

// A row has the name, the content, the reply, the stage, `secret` or `open`, the effect, and the equivalent call of
// `samira.v2` (`_` for none). A write then has the tag of its op in the Raft log, which never changes.
// Tags from 100 on are in `replication::op`.
//
// The name and keys of a new request also get numbers, at the end of the list in `samira2::keys`.
requests! {
    /// Introduces the client and the version it wants; the first request of a connection.
    hello: Hello(Hello<'a>) => welcome, First open None;
    /// Creates an account and logs in.
    signup: Signup(Signup<'a>) => session, Login secret Write, SignUp, log 1;
    /// Logs in with a password.
    // Without a majority a login still succeeds, for reading alone, so it counts as no write.
    login: Login(Login<'a>) => session, Login secret None, LogIn, log 2;
    /// Logs in with a token, as a device that was logged in before.
    // Without a majority a resumption still succeeds, for reading alone, so it counts as no write.
    resume: Resume(Resume) => session, Login secret None, _, log 3;
    /// Permanently logs out this device.
    logout: Logout(Nothing) => done, LoggedIn open Write, LogOut;
    /// Keepalive; both sides close an idle connection.
    ping: Ping(Nothing) => done, Greeted open None;
    /// Fetches the changes after a cursor. Once the client has them all, new changes are pushed.
    sync: Sync(listing!(Sync, 'a)) => changes, LoggedIn open None, Sync;
    /// Lists the user's conversations, the one with the newest message first.
    conversations: Conversations(Page) => conversations, LoggedIn open None, ListConversations;
    /// Finds or creates the direct conversation with somebody. It needs no sequence number, because a retry changes
    /// nothing.
    open: Open(Open<'a>) => opened, LoggedIn open Write, OpenConversation, log 4;
    /// Fetches messages after a number, read or not. This is how a client works through a conversation's backlog.
    next: Next(Next) => messages, LoggedIn open None, NextUnread;
    /// Fetches messages by number, in either direction.
    history: History(History) => messages, LoggedIn open None, GetHistory;
    /// Sends a message to a conversation or a user.
    send: Send(Send<'a>) => sent, LoggedIn open IdempotentWrite, Send, log 5;
    /// Deletes messages for everybody: the user's own, or as a moderator of a room those of lower roles.
    delete: Delete(listing!(Delete, 'a)) => removed, LoggedIn open IdempotentWrite, DeleteMessages, log 6;
    /// Empties the user's own view of a conversation. Messages that disappear count as read.
    clear: Clear(Clear) => done, LoggedIn open IdempotentWrite, ClearView, log 7;
    /// Advances the user's own receipts. It needs no sequence number, because receipts never decrease.
    mark: Mark(listing!(Receipts, 'a)) => done, LoggedIn open Write, SetMarks, log 8;
    /// Shows the other members that the user has begun or stopped typing. Never stored.
    typing: Typing(Typing) => done, LoggedIn open None, SetTyping;
    /// Chooses the people whose presence the client receives, instead of those chosen before. Never stored.
    watch: Watch(listing!(Watch, 'a)) => done, LoggedIn open None;
    /// Searches for people by name.
    users: Users(Users<'a>) => users, LoggedIn open None, FindPeople;
    /// Reads the user's own account.
    account: Account(Nothing) => profile, LoggedIn open None, GetAccount;
    /// Changes the user's nickname.
    nickname: Nickname(Nickname<'a>) => done, LoggedIn open IdempotentWrite, SetNickname, log 9;
    /// Changes how many unread messages one request delivers.
    view_limit: ViewLimit(ViewLimit) => done, LoggedIn open IdempotentWrite, SetViewLimit, log 10;
    /// Changes the password. All devices are logged out, this one too, because its token may have been copied.
    password: Password(Password<'a>) => done, LoggedIn secret Write, ChangePassword, log 11;
    /// Lists the devices that are logged in.
    devices: Devices(Skip) => devices, LoggedIn open None, ListDevices;
    /// Logs out one of the user's devices.
    revoke: Revoke(Revoke) => done, LoggedIn open Write, RevokeDevice, log 12;
    /// Deletes the account, or only counts the unread messages that would be lost.
    delete_account: DeleteAccount(DeleteAccount<'a>) => lost, LoggedIn secret Write, DeleteAccount, log 13;
    /// Counts the user's unread messages in all conversations.
    unread: Unread(Nothing) => unread, LoggedIn open None;
    /// Pins or unpins a conversation. The user's devices receive the result as a record of [`Pin::TABLE`].
    pin: Pin(Pin) => done, LoggedIn open IdempotentWrite, SetPinned, log 14;
    /// Creates a room, with the user as its owner.
    create: Create(Create<'a>) => sent, LoggedIn open IdempotentWrite, CreateRoom, log 15;
    /// Replaces the settings of a room, which also archives or deletes it.
    configure: Configure(Configure<'a>) => done, LoggedIn open IdempotentWrite, ConfigureRoom, log 16;
    /// Sets roles in a room. This is how users join, leave, and are added, removed, banned, unbanned or promoted.
    set_role: SetRole(listing!(SetRole, 'a)) => done, LoggedIn open IdempotentWrite, SetRole, log 17;
    /// Searches the directory of public rooms by name.
    rooms: Rooms(Rooms<'a>) => conversations, LoggedIn open None, FindRooms;
    /// Lists the members of one of the user's rooms.
    members: Members(Members<'a>) => members, LoggedIn open None, ListMembers;
    /// Fetches the names of users by id, such as the senders in a room.
    people: People(listing!(People, 'a)) => users, LoggedIn open None, GetPeople;
    /// Fetches the edits, reactions and deletions of a conversation's earlier messages.
    revisions: Revisions(Revisions) => revisions, LoggedIn open None, GetRevisions;
    /// Looks up an invitation or a password reset link by its code, without using it.
    invitation: Invitation(Invitation<'a>) => invitations, Greeted secret None, GetInvitation;
    /// Sets a new password with a reset link, and logs in. All other devices are logged out.
    reset: Reset(Reset<'a>) => session, Login secret Write, ResetPassword, log 18;
    /// Blocks or unblocks a user. The user's devices receive the result as a record of [`Block::TABLE`].
    block: Block(Block) => done, LoggedIn open IdempotentWrite, Block, log 19;
    /// Sends a copy of somebody else's message to the administrators.
    report: Report(Report<'a>) => done, LoggedIn open IdempotentWrite, Report, log 20;
    /// Reads the policy of the cluster, and counts the messages that another retention period would delete.
    policy: Policy(Policy) => policy, LoggedIn open None, GetPolicy;
    /// Changes a setting of the cluster (administrators), or the retention period of a room (its owners).
    set_policy: SetPolicy(SetPolicy) => done, LoggedIn open IdempotentWrite, SetPolicy, log 21;
    /// For administrators: promotes, suspends or deletes an account, restores access to one, resolves a report, confirms
    /// the date, or starts a backup.
    administer: Administer(Administer) => done, LoggedIn open IdempotentWrite, Administer, log 22;
    /// For administrators: creates or revokes an invitation or a password reset link.
    invite: Invite(Invite<'a>) => done, LoggedIn open IdempotentWrite, Invite, log 23;
    /// For administrators: creates a bot account, or replaces or revokes its token.
    bot: Bot(Bot<'a>) => done, LoggedIn open IdempotentWrite, SetBot, log 24;
    /// For administrators: lists accounts in the order of their user names.
    accounts: Accounts(Users<'a>) => accounts, LoggedIn open None, ListAccounts;
    /// For administrators: lists the invitations and reset links that can still be used, the newest first.
    invitations: Invitations(Skip) => invitations, LoggedIn open None, ListInvitations;
    /// For administrators: lists the open reports, the newest first.
    reports: Reports(Before) => reports, LoggedIn open None, ListReports;
    /// For administrators: reads the audit log, the newest row first.
    audit: Audit(Before) => audit, LoggedIn open None, GetAuditLog;
    /// For administrators: reports the state of the servers.
    health: Health(Health) => health, LoggedIn open None, GetHealth;
    /// Replaces the text and the mentions of one of the user's own messages. No earlier text is kept.
    edit: Edit(Edit<'a>) => done, LoggedIn open IdempotentWrite, EditMessage, log 25;
    /// Adds or removes a reaction.
    react: React(React<'a>) => done, LoggedIn open IdempotentWrite, React, log 26;
    /// Chooses when a conversation notifies. The user's devices receive the result as a record of [`Notify::TABLE`].
    notify: Notify(Notify) => done, LoggedIn open IdempotentWrite, SetNotify, log 27;
    /// Searches the messages that the user may see.
    search: Search(Search<'a>) => found, LoggedIn open None, SearchMessages;
    /// Begins or resumes the upload of a file, or waits until a majority has it. It needs no sequence number, because
    /// the key identifies the upload.
    upload: Upload(Blob<'a>) => transfer, LoggedIn open Write, Upload, log 28;
    /// Cancels the upload with this key, unless the file was sent.
    discard: Discard(Discard) => done, LoggedIn open Write, Discard, log 29;
    /// Asks for the URL from which a file can be downloaded.
    fetch: Fetch(Fetch) => transfer, LoggedIn open None, Fetch;
    /// For owners of a room: adds an incoming webhook to it. Removing the webhook from the room revokes it.
    webhook: Webhook(Webhook<'a>) => done, LoggedIn open IdempotentWrite, AddWebhook, log 30;
    /// Proves the password again, for the writes that need a recent one.
    reauthenticate: Reauthenticate(Reauthenticate<'a>) => done, LoggedIn secret Write, Reauthenticate, log 31;
    /// Returns what a client needs for its first page.
    about: About(Nothing) => about, Greeted open None;
    /// Joins the rooms of an invitation with an existing account, which takes one of its uses.
    accept: Accept(Accept<'a>) => done, LoggedIn secret IdempotentWrite, AcceptInvitation, log 32;
    /// For administrators: renames an account or the organisation.
    rename: Rename(Rename<'a>) => done, LoggedIn open IdempotentWrite, Rename, log 33;
    /// Marks a conversation as unread, for this user only, or removes the mark (table `unread`).
    mark_unread: MarkUnread(MarkUnread) => done, LoggedIn open IdempotentWrite, MarkUnread, log 34;
    /// Pins a message for all members, or unpins it.
    pin_message: PinMessage(PinMessage) => done, LoggedIn open IdempotentWrite, PinMessage, log 35;
    /// Sends a copy of a message, with its files.
    forward: Forward(Forward) => done, LoggedIn open IdempotentWrite, ForwardMessage, log 36;
    /// Hides a conversation from the list of this user, or shows it again (table `hidden`).
    hide: Hide(Hide) => done, LoggedIn open IdempotentWrite, HideConversation, log 37;
    /// Sets the user's status line.
    set_status: SetStatus(SetStatus<'a>) => done, LoggedIn open IdempotentWrite, SetStatus, log 38;
    /// Sets or removes the picture of the user or of a room.
    set_picture: SetPicture(SetPicture<'a>) => done, LoggedIn open IdempotentWrite, SetPicture, log 39;
    /// Returns the picture of a person or a room.
    picture: Picture(Picture) => image, LoggedIn open None, GetPicture;
    /// Sets the daily time in which none of the user's devices notifies.
    quiet_hours: QuietHours(QuietHours<'a>) => done, LoggedIn open IdempotentWrite, SetQuietHours, log 40;
    /// Returns the state of push notifications for this device.
    push: Push(Push) => push, LoggedIn open None, GetPush;
    /// Sets or removes the push subscription of this device.
    set_push: SetPush(SetPush<'a>) => push, LoggedIn secret Write, SetPush, log 41;
    /// Logs in by any [`Method`], with a second factor if one is needed. It needs a majority.
    sign_in: SignIn(SignIn<'a>) => session, Login secret Write, _, log 42;
    /// Returns the random values for a login at the provider, or for a new second factor. Nothing is stored.
    challenge: Challenge(Challenge<'a>) => challenge, Greeted secret None;
    /// Returns how the user logs in.
    security: Security(Nothing) => security, LoggedIn open None;
    /// Creates a link that logs another device in, once and within two minutes. It needs a recent login.
    login_link: LoginLink(Nothing) => challenge, LoggedIn secret Write, _, log 43;
    /// For administrators: asks for the URL from which a new, encrypted backup can be downloaded.
    backup: Backup(Nothing) => transfer, LoggedIn secret None;
    /// Finds whom a text would mention in a conversation, for a client that does not do that itself. Nothing is sent.
    mentions: Mentions(Mentions<'a>) => mentioned, LoggedIn open None, FindMentions;
    /// Registers the key of a board. For administrators, it also creates a bot account for the board, or replaces its key.
    board: Board(Board<'a>) => done, LoggedIn secret IdempotentWrite, SetBoard, log 44;
    /// For administrators: lists the accounts that have a board, in the order of their user names.
    boards: Boards(Skip) => accounts, LoggedIn open None;
    /// For administrators: makes a room an alarm room, or an ordinary one again.
    set_alarms: SetAlarms(SetAlarms) => done, LoggedIn open IdempotentWrite, SetAlarms, log 45;
    /// Raises an alarm in an alarm room. If one is open, the new alert joins it.
    alarm: Alarm(RaiseAlarm<'a>) => sent, LoggedIn open IdempotentWrite, RaiseAlarm, log 46;
    /// Answers the open alarm of a room, or changes the answer.
    answer: Answer(AnswerAlarm) => done, LoggedIn open IdempotentWrite, AnswerAlarm, log 47;
    /// For those in charge of an alarm: ends it.
    end_alarm: EndAlarm(EndAlarm) => done, LoggedIn open IdempotentWrite, EndAlarm, log 48;
    /// For those in charge of an alarm: lists who has answered it, and who has not.
    roll_call: RollCall(ReadRollCall) => roll_call, LoggedIn open None, GetRollCall;
    /// Sends a signal to the others in a call. Never stored.
    signal: Signal(Signal<'a>) => signalled, LoggedIn open None;
    /// Returns the TURN relay for calls, with new credentials.
    relay: Relay(Nothing) => relay, LoggedIn secret None;
    /// For administrators: sets or removes the URL that clients post to start a meeting.
    set_meeting_url: SetMeetingUrl(SetMeetingUrl<'a>) => done, LoggedIn open IdempotentWrite, SetMeetingUrl, log 49;
    /// Returns the messages of the alerts that are open in a room.
    open_alerts: OpenAlerts(ReadAlerts) => messages, LoggedIn open None;
    /// For moderators: lists the roll calls of a room.
    roll_calls: RollCalls(ListRollCalls) => roll_calls, LoggedIn open None;
    /// For owners: erases the roll call of an alarm that has ended.
    erase_roll_call: EraseRollCall(EraseRollCall) => done, LoggedIn open IdempotentWrite, EraseRollCall, log 50;
}

/// One row of the table of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestRow {
    /// Key of the request in its frame.
    pub name: &'static str,
    /// Name of the reply, unless an error answers the request.
    pub reply: &'static str,
    /// Name of the equivalent call in `proto/samira.proto`; `None` if only a connection needs the request.
    pub call: Option<&'static str>,
    /// Conditions under which the request is executed.
    pub rule: Rule,
    /// Tag of the request's op in the Raft log; `None` if it has no op of its own.
    pub log: Option<u16>,
}

messages! {
    /// Content of requests and replies that have no keys.
    Nothing {}

    /// Content of [`Request::Hello`].
    Hello<'a> {
        /// Highest version of the dialect that the client supports. The node chooses the highest that both support.
        samira: u64,
        /// Name and version of the program, for the node's log.
        client: &'a str => public,
        /// Maximum bytes of a frame that the client can take, at least [`crate::limits::FRAME_BYTES_MIN`]; 0 for no
        /// bound.
        frame_max: u64,
        /// Whether `sync` and pushes deliver all unread messages, whatever the view limit. There is no backlog then,
        /// and the messages and deletions of rooms arrive one by one, in order.
        all: bool,
        /// Whether the node leaves out the list of nodes, the pin, and the pushes of this device's own messages.
        lean: bool,
        /// Whether a `lean` client gets the event `nodes` nevertheless: after its login, and at each change.
        nodes: bool,
        /// Whether lists, `sync` and pushes include rooms.
        rooms: bool,
        /// Whether the client asks if the node supports administration; see [`super::reply::Welcome::admin`].
        admin: bool,
        /// Whether `sync` and pushes include edits and reactions.
        revisions: bool,
        /// Time on the client's clock, in milliseconds since 1970, UTC; 0 if it has none. The node uses it only to
        /// explain that its own clock may be wrong.
        time_ms: u64,
        /// Whether the client gets the signals of calls. It has no effect together with `frame_max`.
        calls: bool,
    }

    /// Content of [`Request::Health`].
    Health {
        /// Whether every node is to run the checks of `node doctor`. They take seconds, so the reply does not wait for
        /// them: see [`super::admin::NodeHealth::examining`].
        examine: bool,
    }

    /// Content of [`Request::Signup`].
    Signup<'a> {
        /// User name that no other account has, in any spelling.
        username: &'a str => public,
        /// Name that others see; if empty, the user name.
        nickname: &'a str => public,
        /// Password, as the lowercase hexadecimal form of its SHA-256.
        password: &'a str => private,
        /// Name of this device, for the user's list of devices.
        device_name: &'a str => public,
        /// Code of an invitation; empty for none.
        invitation: &'a str => private,
    }

    /// Content of [`Request::Login`].
    Login<'a> {
        /// User name of the account, in any spelling that leads to one account alone.
        username: &'a str => public,
        /// Password, as the lowercase hexadecimal form of its SHA-256.
        password: &'a str => private,
        /// Id of a device that was logged in before, whose writes keep their numbers; 0 for a new device.
        device: u64,
        /// Name of this device, for the user's list of devices.
        device_name: &'a str => public,
    }

    /// Content of [`Request::Resume`].
    Resume {
        /// Id of the device.
        device: u64,
        /// Newest token of the device. It becomes old as soon as its successor is used.
        token: Option<Token>,
        /// Incarnation id: a random number that the client generates at startup and never persists; 0 for none. An old
        /// token normally proves that two programs hold it. With the `life` of the process that received the newer
        /// token, it proves only that the request was delayed.
        life: u64,
    }

    /// Content of [`Request::Conversations`].
    Page {
        /// Number of conversations to skip.
        skip: u64,
        /// Maximum number of conversations in the reply; 0 lets the node choose.
        limit: u64,
        /// Id of the only conversation to list; 0 for all.
        conversation: u64,
    }

    /// Content of [`Request::Open`].
    Open<'a> {
        /// User name of the other member. The user's own name opens their notes.
        username: &'a str => public,
    }

    /// Content of [`Request::Next`].
    Next {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that was delivered.
        after: u64,
    }

    /// Content of [`Request::History`]. With `after` the oldest message comes first, otherwise the newest.
    History {
        /// Id of the conversation.
        conversation: u64,
        /// The reply begins above this number; 0 for no such bound, so that `before` counts.
        after: u64,
        /// The reply begins below this number; 0 for the newest message.
        before: u64,
        /// Maximum number of messages in the reply; 0 lets the node choose.
        limit: u64,
        /// Bytes to leave out at the beginning of the first message's text.
        offset: u64,
        /// Replaces `after` and `before`: the reply begins with the first message that is not older than this time, in
        /// milliseconds since 1970, UTC; 0 for none.
        time_ms: u64,
    }

    /// Content of [`Request::Board`]. Without a `digest`, it declares the requesting device a board.
    Board<'a> {
        /// Id of the bot whose devices are replaced by the board; 0 creates a bot.
        user: u64,
        /// User name of a new bot.
        username: &'a str => public,
        /// Random id of the board's device, which was never used before.
        device: u64,
        /// SHA-256 of the board's token, in lowercase hexadecimal form. The link key is derived from it.
        digest: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Devices`], [`Request::Invitations`] and [`Request::Boards`].
    Skip {
        /// Number of items to skip.
        skip: u64,
    }

    /// Content of [`Request::Send`].
    Send<'a> {
        /// Id of the conversation; 0 if `user` or `username` names the recipient.
        conversation: u64,
        /// User name of the recipient, for a message without `conversation` and `user`.
        username: &'a str => public,
        /// User id of the recipient; 0 for none. It stays correct even if somebody else takes over the user name.
        user: u64,
        /// Text of the message. With `files` it is their caption, and may be empty.
        text: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
        /// Number of the message that this one replies to; 0 for none.
        reply_to: u64,
        /// Ids of the users whom the message mentions, at most [`crate::limits::MENTIONS_MAX`].
        /// [`MENTION_ALL`](super::item::MENTION_ALL) stands for everybody. The node does not read the text for them.
        mentions: List<'a, u64>,
        /// Attachments whose uploads are `stored`, at most [`crate::limits::ATTACHMENTS_MAX`].
        files: List<'a, Attachment<'a>>,
    }

    /// Content of [`Request::Edit`].
    Edit<'a> {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// The new text.
        text: &'a str => private,
        /// All mentions of the new text, as in [`Send`].
        mentions: List<'a, u64>,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::React`].
    React<'a> {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// One emoji, with or without its variation selectors.
        emoji: &'a str => public,
        /// Whether the user has this reaction afterwards.
        on: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Notify`].
    #[derive(Copy, Eq)]
    Notify {
        /// Id of the conversation.
        conversation: u64,
        /// Number of a [`NotifyLevel`](super::notify::NotifyLevel).
        notify: u64,
        /// Time until which the conversation is muted, whatever its level, in milliseconds since 1970, UTC; 0 for none.
        until_ms: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Search`]. A message must pass all filters.
    Search<'a> as OwnedSearch {
        /// Words that must all occur, as docs/wire.md describes in section 25. If empty, every message matches.
        pattern: &'a str => private,
        /// Filter: the id of a conversation; 0 for all.
        conversation: u64,
        /// Filter: the user id of the sender; 0 for all.
        sender: u64,
        /// Filter: messages from this time on, in milliseconds since 1970, UTC.
        since_ms: u64,
        /// Filter: messages before this time; 0 for no bound.
        until_ms: u64,
        /// The reply begins below this change number; 0 for the newest message.
        before: u64,
        /// Maximum number of messages in the reply; 0 lets the node choose.
        limit: u64,
        /// Filter: only pinned messages.
        pinned: bool,
        /// Filter: only messages with an attachment.
        has_file: bool,
        /// Filter: only messages of others that mention the user.
        mentioned: bool,
        /// Filter: only replies to the message with this number; 0 for no filter.
        reply_to: u64,
        /// Whether to search what joining `conversation`, a public room, would show.
        unjoined: bool,
        /// Filter: only replies in the thread that begins with the message with this number; 0 for no filter.
        thread: u64,
    }

    /// Content of [`Request::Clear`].
    Clear {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that disappears from the view.
        upto: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Typing`].
    Typing {
        /// Id of the conversation.
        conversation: u64,
        /// Whether the user is typing.
        on: bool,
    }

    /// Content of [`Request::Users`] and [`Request::Accounts`].
    Users<'a> {
        /// Piece of a user name or nickname. With the wildcards `*` and `?` it describes the whole name. If empty,
        /// everybody fits.
        pattern: &'a str => public,
        /// Number of people to skip.
        skip: u64,
        /// Maximum number of people in the reply; 0 lets the node choose.
        limit: u64,
    }

    /// Content of [`Request::Nickname`].
    Nickname<'a> {
        /// New name that others see.
        nickname: &'a str => public,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::ViewLimit`].
    ViewLimit {
        /// Maximum number of unread messages that one request delivers, from 1 to [`crate::limits::VIEW_LIMIT_MAX`].
        view_limit: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Password`].
    Password<'a> {
        /// Current password, as the lowercase hexadecimal form of its SHA-256.
        password: &'a str => private,
        /// New password, as the lowercase hexadecimal form of its SHA-256.
        new_password: &'a str => private,
    }

    /// Content of [`Request::Reauthenticate`].
    Reauthenticate<'a> {
        /// Password, as the lowercase hexadecimal form of its SHA-256; for a directory account, as it was typed.
        password: &'a str => private,
    }

    /// Content of [`Request::Revoke`].
    Revoke {
        /// Id of the device to log out.
        device: u64,
    }

    /// Content of [`Request::DeleteAccount`].
    DeleteAccount<'a> {
        /// Password, as the lowercase hexadecimal form of its SHA-256.
        password: &'a str => private,
        /// Whether to delete the account. If not, the reply only counts the unread messages that would be lost.
        confirm: bool,
    }

    /// Content of [`Request::Pin`].
    Pin {
        /// Id of the conversation.
        conversation: u64,
        /// Whether the conversation is pinned afterwards.
        pinned: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Create`].
    Create<'a> {
        /// Settings of the new room.
        room: Room<'a>,
        /// Ids of further members, at most [`crate::limits::ITEMS_PER_REQUEST_MAX`].
        users: List<'a, u64>,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Configure`].
    Configure<'a> {
        /// Id of the room.
        conversation: u64,
        /// All settings, with the `changed` at which the client has read them.
        room: Room<'a>,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Members`]. A member must pass all filters.
    Members<'a> {
        /// Id of the room.
        conversation: u64,
        /// The reply begins above this user id.
        after: u64,
        /// Maximum number of members in the reply; 0 lets the node choose.
        limit: u64,
        /// Filter: a pattern for the user name or nickname, as in [`Users`].
        pattern: &'a str => public,
        /// Filter: the number of a [`Role`](super::room::Role); 0 for all members. Moderators may list banned users.
        role: u64,
        /// Filter: the number of one of the user's own messages, to list the others who have read it; 0 for none.
        read: u64,
        /// Filter: the number of a message, to list those who have reacted to it with `emoji`; 0 for none.
        number: u64,
        /// The emoji for `number`, as the message has it.
        emoji: &'a str => public,
    }

    /// Content of [`Request::Mentions`].
    Mentions<'a> {
        /// Id of the conversation.
        conversation: u64,
        /// The text, as in [`Send`].
        text: &'a str => private,
    }

    /// Content of [`Request::Revisions`].
    Revisions {
        /// Id of the conversation.
        conversation: u64,
        /// Change number up to which the client's messages of this conversation are current.
        after: u64,
        /// Maximum number of revisions in the reply; 0 lets the node choose.
        limit: u64,
        /// Whether the user has left the room, and asks only what the device must erase from its copy.
        former: bool,
    }

    /// Content of [`Request::Rooms`].
    Rooms<'a> {
        /// Pattern for the name, as in [`Users`].
        pattern: &'a str => public,
        /// Number of rooms to skip.
        skip: u64,
        /// Maximum number of rooms in the reply; 0 lets the node choose.
        limit: u64,
        /// For administrators: whether private and archived rooms are listed too.
        all: bool,
    }

    /// Content of [`Request::MarkUnread`].
    MarkUnread {
        /// Id of the conversation.
        conversation: u64,
        /// Whether it has the mark afterwards.
        on: bool,
        /// With `on`, the number of the first message that counts as unread; 0 for none in particular.
        number: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::PinMessage`].
    PinMessage {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// Whether it is pinned afterwards.
        pinned: bool,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Forward`].
    Forward {
        /// Id of the conversation that gets the copy; 0 to name a `user`.
        conversation: u64,
        /// Id of the account that gets the copy.
        user: u64,
        /// Id of the conversation that has the message.
        source: u64,
        /// Number of the message.
        number: u64,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::Hide`].
    Hide {
        /// Id of the conversation.
        conversation: u64,
        /// Whether it is hidden afterwards.
        on: bool,
        /// Sequence number of the write.
        seq: u64,
    }
}

impl Hide {
    /// Table of the records with the value 1 for each hidden conversation.
    pub const TABLE: &str = "hidden";
}

impl MarkUnread {
    /// Table of the records with the marks. The key is a conversation. The value is the id of the user, or of whoever has
    /// added them to that room.
    pub const TABLE: &str = "unread";

    /// Table of the records that have the `number` of a mark. The key is a conversation.
    pub const FROM_TABLE: &str = "unread_from";
}

impl Pin {
    /// Table of the [`Record`](super::item::Record)s that have the value 1 for the id of each pinned conversation.
    pub const TABLE: &'static str = "pins";
}

/// Declares the contents that `listing!` names.
macro_rules! listings {
    ($list:lifetime $(, $lt:lifetime)?) => {
        messages! {
            /// Content of [`Request::Sync`].
            Sync $(<$lt>)? {
                /// Change number up to which the device has stored everything; 0 for nothing.
                cursor: u64,
                /// Maximum number of changes in the reply; 0 lets the node choose.
                limit: u64,
                /// Ids of conversations with a known backlog. For these the reply has new summaries, but no messages.
                behind: List<$list, u64>,
                /// Whether the device persists which conversations have a backlog, and lists them in every later
                /// `sync`. Otherwise the cursors of this session stay before the first message that the view limit
                /// withholds.
                stores_behind: bool,
                /// Highest change number that the device has seen above its cursor, in `sent` or a fetched message; 0
                /// for none. If it belongs to another history, the reply has `resync`.
                seen: u64,
            }

            /// Content of [`Request::Delete`].
            Delete $(<$lt>)? {
                /// Id of the conversation.
                conversation: u64,
                /// Numbers of the messages to delete.
                numbers: List<$list, u64>,
                /// Sequence number of the write.
                seq: u64,
            }

            /// Content of [`Request::Mark`].
            Receipts $(<$lt>)? {
                /// New receipts, each with its conversation.
                marks: List<$list, Mark>,
            }

            /// Content of [`Request::Watch`].
            Watch $(<$lt>)? {
                /// Ids of the users to watch.
                users: List<$list, u64>,
                /// Id of the room in view; 0 for none. The client receives its typing events, and may watch its members.
                conversation: u64,
            }

            /// Content of [`Request::SetRole`]. The write changes all of the users or none.
            SetRole $(<$lt>)? {
                /// Id of the room.
                conversation: u64,
                /// Ids of the users, at most [`crate::limits::ITEMS_PER_REQUEST_MAX`]. If empty, the user's own role is
                /// set.
                users: List<$list, u64>,
                /// Number of the new [`Role`](super::room::Role).
                role: u64,
                /// Whether moderators and owners become ordinary members if `role` is that of a member. Otherwise they
                /// are skipped, so that adding somebody twice is harmless.
                demote: bool,
                /// Sequence number of the write.
                seq: u64,
            }

            /// Content of [`Request::People`].
            People $(<$lt>)? {
                /// Ids of the users, at most [`crate::limits::PEOPLE_PER_REPLY_MAX`]. Unknown ids are skipped.
                users: List<$list, u64>,
            }
        }
    };
}
#[cfg(feature = "alloc")]
listings!('static);
#[cfg(not(feature = "alloc"))]
listings!('a, 'a);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_idempotent_writes_have_sequence_numbers() {
        for (request, row) in Request::one_of_each().iter().zip(REQUESTS) {
            assert_eq!((request.name(), request.rule()), (row.name, row.rule));
            assert_eq!(request.seq(), (row.rule.effect == Effect::IdempotentWrite).then_some(9), "{}", row.name);
            assert!(super::super::Reply::NAMES.contains(&row.reply), "{} is answered with {}", row.name, row.reply);
        }
    }
}
