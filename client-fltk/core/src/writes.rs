//! Shorthands for [`Command::Write`]. The engine and the store do not depend on them.

use wire::limits::RESET_VALID_MS_MAX;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::alarm::{AlarmAnswer, AlarmMode, AnswerRecord};
use wire::v2::room::Room;
use wire::v2::{Request, request};

use crate::command::{Command, Password};
use crate::model::{Record, Role, RoomSettings, Write};
use crate::secret::{Secret, hex_sha256};

impl Command {
    /// Queues an idempotent write, whose sequence number the engine sets. The model shows `record` while it is pending.
    #[must_use]
    pub fn write(request: Request<'_>, record: Option<Record>) -> Self {
        Self::Write(Write::new(request, record))
    }

    /// Deletes messages for everybody, from 1 to [`wire::limits::ITEMS_PER_REQUEST_MAX`] at once.
    #[must_use]
    pub fn delete(conversation: u64, numbers: Vec<u64>) -> Self {
        Self::write(Request::Delete(request::Delete { conversation, numbers, seq: 0 }), None)
    }

    /// Replaces the text and the mentions of one of the user's own messages.
    #[must_use]
    pub fn edit(conversation: u64, number: u64, text: &str, mentions: Vec<u64>) -> Self {
        Self::write(Request::Edit(request::Edit { conversation, number, text, mentions, seq: 0 }), None)
    }

    /// Adds or removes a reaction.
    #[must_use]
    pub fn react(conversation: u64, number: u64, emoji: &str, on: bool) -> Self {
        Self::write(Request::React(request::React { conversation, number, emoji, on, seq: 0 }), None)
    }

    /// Chooses when a conversation notifies. Until `until_ms`, in Unix milliseconds, it is muted.
    #[must_use]
    pub fn notify(conversation: u64, level: wire::v2::notify::NotifyLevel, until_ms: u64) -> Self {
        let notify = request::Notify { conversation, notify: level.number(), until_ms, seq: 0 };
        let record = Record { table: request::Notify::TABLE.to_owned(), key: conversation, value: notify.value() };
        Self::write(Request::Notify(notify), Some(record))
    }

    /// Clears the user's own view of a conversation, up to and including the message `upto`.
    #[must_use]
    pub fn clear(conversation: u64, upto: u64) -> Self {
        Self::write(Request::Clear(request::Clear { conversation, upto, seq: 0 }), None)
    }

    /// Changes the nickname.
    #[must_use]
    pub fn nickname(nickname: &str) -> Self {
        Self::write(Request::Nickname(request::Nickname { nickname, seq: 0 }), None)
    }

    /// Sets the view limit (unread messages delivered at a time), from 1 to [`wire::limits::VIEW_LIMIT_MAX`].
    #[must_use]
    pub fn view_limit(view_limit: u64) -> Self {
        Self::write(Request::ViewLimit(request::ViewLimit { view_limit, seq: 0 }), None)
    }

    /// Creates a room that the user owns, with `users` as further members.
    #[must_use]
    pub fn create_room(settings: &RoomSettings, users: Vec<u64>) -> Self {
        Self::write(Request::Create(request::Create { room: settings.wire(), users, seq: 0 }), None)
    }

    /// Replaces the settings of a room. It is refused if they have changed since `settings.changed`.
    #[must_use]
    pub fn configure_room(conversation: u64, settings: &RoomSettings) -> Self {
        Self::write(Request::Configure(request::Configure { conversation, room: settings.wire(), seq: 0 }), None)
    }

    /// Deletes a room with all its messages, for everybody. `settings` are its current ones.
    #[must_use]
    pub fn delete_room(conversation: u64, settings: &RoomSettings) -> Self {
        let room = Room { gone: true, ..settings.wire() };
        Self::write(Request::Configure(request::Configure { conversation, room, seq: 0 }), None)
    }

    /// Sets the role of `users`, or the user's own if there are none. [`Role::Member`] joins or adds, and never demotes.
    #[must_use]
    pub fn set_role(conversation: u64, users: Vec<u64>, role: Role) -> Self {
        let role = role.number();
        Self::write(Request::SetRole(request::SetRole { conversation, users, role, demote: false, seq: 0 }), None)
    }

    /// Makes moderators and owners ordinary members. Without `users`, the user steps down.
    #[must_use]
    pub fn demote(conversation: u64, users: Vec<u64>) -> Self {
        let role = Role::Member.number();
        Self::write(Request::SetRole(request::SetRole { conversation, users, role, demote: true, seq: 0 }), None)
    }

    /// Blocks or unblocks a user.
    #[must_use]
    pub fn block(user: u64, on: bool) -> Self {
        let record = Record { table: request::Block::TABLE.to_owned(), key: user, value: on.into() };
        Self::write(Request::Block(request::Block { user, on, seq: 0 }), Some(record))
    }

    /// Sends the administrators a copy of a message. `reason` has at most [`wire::limits::REPORT_REASON_BYTES_MAX`] bytes.
    #[must_use]
    pub fn report(conversation: u64, number: u64, reason: &str) -> Self {
        Self::write(Request::Report(request::Report { conversation, number, reason, ..Default::default() }), None)
    }

    /// Reports a person to the administrators, with a copy of their display name.
    #[must_use]
    pub fn report_person(user: u64, reason: &str) -> Self {
        Self::write(Request::Report(request::Report { user, reason, ..Default::default() }), None)
    }

    /// Applies an act from [`AdminAct::Promote`] to [`AdminAct::EraseAccount`] to an account. `user` is 0 for an act
    /// that concerns none, such as [`AdminAct::BackUp`].
    #[must_use]
    pub fn administer(act: AdminAct, user: u64) -> Self {
        Self::write(Request::Administer(request::Administer { act: act.number(), user, ..Default::default() }), None)
    }

    /// Confirms the date to which the servers' clocks have jumped. `time_ms` is from [`Health`](crate::admin::Health).
    #[must_use]
    pub fn confirm_date(time_ms: u64) -> Self {
        let act = AdminAct::ConfirmDate.number();
        Self::write(Request::Administer(request::Administer { act, time_ms, ..Default::default() }), None)
    }

    /// Removes a report, and with `delete` also the reported message.
    #[must_use]
    pub fn resolve_report(report: u64, delete: bool) -> Self {
        let act = if delete { AdminAct::DeleteReported } else { AdminAct::DismissReport }.number();
        Self::write(Request::Administer(request::Administer { act, report, ..Default::default() }), None)
    }

    /// Creates an invitation whose accounts join `rooms`. [`request::Invite`] has the bounds.
    #[must_use]
    pub fn invite(code: &Secret, uses: u64, valid_ms: u64, rooms: Vec<u64>, label: &str) -> Self {
        let invite =
            request::Invite { digest: &code.digest(), uses, valid_ms, conversations: rooms, label, user: 0, seq: 0 };
        Self::write(Request::Invite(invite), None)
    }

    /// Creates a password reset link that is valid for [`RESET_VALID_MS_MAX`], in place of the user's earlier one.
    #[must_use]
    pub fn reset_link(code: &Secret, user: u64) -> Self {
        let digest = &code.digest();
        let valid_ms = RESET_VALID_MS_MAX;
        Self::write(Request::Invite(request::Invite { digest, uses: 1, valid_ms, user, ..Default::default() }), None)
    }

    /// Revokes the invitation or reset link with this [`Secret::digest`].
    #[must_use]
    pub fn revoke_invitation(digest: &str) -> Self {
        Self::write(Request::Invite(request::Invite { digest, ..Default::default() }), None)
    }

    /// Creates a bot, which logs in with `token` as its password.
    #[must_use]
    pub fn add_bot(username: &str, nickname: &str, token: &Secret) -> Self {
        let bot = request::Bot { user: 0, username, nickname, digest: &token_digest(token), seq: 0 };
        Self::write(Request::Bot(bot), None)
    }

    /// Replaces the token of a bot, or revokes it with `None`. Either logs out the bot's devices.
    #[must_use]
    pub fn set_bot_token(user: u64, token: Option<&Secret>) -> Self {
        let digest = &token.map(token_digest).unwrap_or_default();
        Self::write(Request::Bot(request::Bot { user, digest, ..Default::default() }), None)
    }

    /// Adds a webhook to a room. It posts under the name `nickname`, at [`Model::webhook_url`](crate::model::Model::webhook_url).
    #[must_use]
    pub fn add_webhook(conversation: u64, nickname: &str, code: &Secret) -> Self {
        Self::write(Request::Webhook(request::Webhook { conversation, nickname, digest: &code.digest(), seq: 0 }), None)
    }

    /// Changes a setting of the cluster to a value that it [accepts](Setting::accepts).
    #[must_use]
    pub fn set_policy(setting: Setting, value: u64) -> Self {
        let key = setting.number();
        Self::write(Request::SetPolicy(request::SetPolicy { key, value, conversation: 0, seq: 0 }), None)
    }

    /// Sets the [meeting URL](wire::v2::meeting). An empty `url` removes it.
    #[must_use]
    pub fn set_meeting_url(url: &str) -> Self {
        Self::write(Request::SetMeetingUrl(request::SetMeetingUrl { url, seq: 0 }), None)
    }

    /// Sets the days after which the messages of a room are deleted; 0 leaves that to the cluster's policy.
    #[must_use]
    pub fn set_room_days(conversation: u64, days: u64) -> Self {
        let key = Setting::MessageDays.number();
        Self::write(Request::SetPolicy(request::SetPolicy { key, value: days, conversation, seq: 0 }), None)
    }

    /// Joins the rooms of an invitation.
    #[must_use]
    pub fn accept(code: &Secret) -> Self {
        Self::write(Request::Accept(request::Accept { invitation: code.as_str(), seq: 0 }), None)
    }

    /// Sets both names of the account `user`, or with 0 the `name` of the organisation.
    #[must_use]
    pub fn rename(user: u64, username: &str, name: &str) -> Self {
        Self::write(Request::Rename(request::Rename { user, username, name, seq: 0 }), None)
    }

    /// Marks a conversation as unread for the user `me`, or removes the mark.
    #[must_use]
    pub fn mark_unread(conversation: u64, on: bool, me: u64) -> Self {
        let record =
            Record { table: request::MarkUnread::TABLE.to_owned(), key: conversation, value: if on { me } else { 0 } };
        Self::write(Request::MarkUnread(request::MarkUnread { conversation, on, number: 0, seq: 0 }), Some(record))
    }

    /// Marks a conversation as unread from the message with this number on.
    #[must_use]
    pub fn mark_unread_from(conversation: u64, number: u64) -> Self {
        let record = Record { table: request::MarkUnread::FROM_TABLE.to_owned(), key: conversation, value: number };
        Self::write(Request::MarkUnread(request::MarkUnread { conversation, on: true, number, seq: 0 }), Some(record))
    }

    /// Pins a message for all members, or unpins it.
    #[must_use]
    pub fn pin_message(conversation: u64, number: u64, pinned: bool) -> Self {
        Self::write(Request::PinMessage(request::PinMessage { conversation, number, pinned, seq: 0 }), None)
    }

    /// Sends a copy of the message `number` of `source` to a conversation, or to `user` if that is 0.
    #[must_use]
    pub fn forward((source, number): (u64, u64), conversation: u64, user: u64) -> Self {
        Self::write(Request::Forward(request::Forward { conversation, user, source, number, seq: 0 }), None)
    }

    /// Hides a conversation from the list, or shows it again.
    #[must_use]
    pub fn hide(conversation: u64, on: bool) -> Self {
        let record = Record { table: request::Hide::TABLE.to_owned(), key: conversation, value: on.into() };
        Self::write(Request::Hide(request::Hide { conversation, on, seq: 0 }), Some(record))
    }

    /// Sets the status line, of at most [`wire::limits::STATUS_BYTES_MAX`] bytes.
    #[must_use]
    pub fn set_status(status: &str) -> Self {
        Self::write(Request::SetStatus(request::SetStatus { status, seq: 0 }), None)
    }

    /// Sets the picture of a room, or else the user's own. An empty one removes it.
    #[must_use]
    pub fn set_picture(room: Option<u64>, jpeg: &[u8]) -> Self {
        let conversation = room.unwrap_or(0);
        let jpeg = &data_encoding::BASE64.encode(jpeg);
        Self::write(Request::SetPicture(request::SetPicture { conversation, user: 0, jpeg, seq: 0 }), None)
    }

    /// Removes the picture and the status of another account, as an administrator.
    #[must_use]
    pub fn remove_picture(user: u64) -> Self {
        Self::write(Request::SetPicture(request::SetPicture { user, ..Default::default() }), None)
    }

    /// Sets the user's quiet hours.
    #[must_use]
    pub fn set_quiet_hours(hours: request::QuietHours<'_>) -> Self {
        Self::write(Request::QuietHours(hours), None)
    }

    /// Makes a room an alarm room, or with `None` an ordinary one again. Only administrators may.
    #[must_use]
    pub fn set_alarms(conversation: u64, mode: Option<AlarmMode>, silent: bool) -> Self {
        let mode = mode.map_or(0, AlarmMode::number);
        Self::write(Request::SetAlarms(request::SetAlarms { conversation, mode, silent, seq: 0 }), None)
    }

    /// Raises an alarm. An empty `text` stands for the room's name.
    ///
    /// It is answered with the place of the alarm's message, or is refused with [`wire::v2::Code::AlarmTooLate`] after
    /// [`wire::limits::ALARM_DELAY_MS_MAX`].
    #[must_use]
    pub fn raise_alarm(conversation: u64, text: &str, drill: bool) -> Self {
        Self::write(Request::Alarm(request::RaiseAlarm { conversation, text, drill, key: "", seq: 0 }), None)
    }

    /// Like [`Command::raise_alarm`], but a repeat of the alert with this `key` is refused and does not ring.
    #[must_use]
    pub fn raise_alarm_with_key(conversation: u64, text: &str, key: &str) -> Self {
        Self::write(Request::Alarm(request::RaiseAlarm { conversation, text, drill: false, key, seq: 0 }), None)
    }

    /// Gives the user's own answer to the alarm with this `number`.
    #[must_use]
    pub fn answer_alarm(conversation: u64, number: u64, answer: AlarmAnswer) -> Self {
        let value = AnswerRecord { number, answer, delay_s: 0 }.value();
        let record = Record { table: AnswerRecord::TABLE.to_owned(), key: conversation, value };
        let request = request::AnswerAlarm { conversation, number, answer: answer.number(), ..Default::default() };
        Self::write(Request::Answer(request), Some(record))
    }

    /// Answers a roll call for the member `user`, as a moderator. "Safe" is refused if the member has asked for help.
    #[must_use]
    pub fn answer_alarm_for(conversation: u64, number: u64, user: u64, answer: AlarmAnswer) -> Self {
        let request =
            request::AnswerAlarm { conversation, number, answer: answer.number(), user, helped: false, seq: 0 };
        Self::write(Request::Answer(request), None)
    }

    /// Marks the member `user`, who has asked for help, as safe.
    #[must_use]
    pub fn mark_as_helped(conversation: u64, number: u64, user: u64) -> Self {
        let answer = AlarmAnswer::Safe.number();
        let request = request::AnswerAlarm { conversation, number, answer, user, helped: true, seq: 0 };
        Self::write(Request::Answer(request), None)
    }

    /// Ends the alarm with this `number`.
    #[must_use]
    pub fn end_alarm(conversation: u64, number: u64) -> Self {
        Self::write(Request::EndAlarm(request::EndAlarm { conversation, number, seq: 0 }), None)
    }

    /// Fetches the messages of the alerts that are open in a room.
    #[must_use]
    pub fn alerts(conversation: u64) -> Self {
        Self::read(Request::OpenAlerts(request::ReadAlerts { conversation }))
    }

    /// Reads the page that begins above the user id `after`, of the roll call of the alarm with this `number`.
    #[must_use]
    pub fn roll_call(conversation: u64, number: u64, after: u64) -> Self {
        Self::read(Request::RollCall(request::ReadRollCall { conversation, after, number, needs_help: false }))
    }

    /// Reads the figures of a room's latest roll call, and the people in it who need help.
    #[must_use]
    pub fn calls_for_help(conversation: u64) -> Self {
        Self::read(Request::RollCall(request::ReadRollCall { conversation, needs_help: true, ..Default::default() }))
    }

    /// Lists a room's roll calls below the number `before`, or with 0 from the latest on.
    #[must_use]
    pub fn roll_calls(conversation: u64, before: u64) -> Self {
        Self::read(Request::RollCalls(request::ListRollCalls { conversation, before }))
    }

    /// Erases the roll call of the alarm with this `number`.
    #[must_use]
    pub fn erase_roll_call(conversation: u64, number: u64) -> Self {
        Self::write(Request::EraseRollCall(request::EraseRollCall { conversation, number, seq: 0 }), None)
    }

    /// Fetches the message with this number. If that is deleted, the answer holds an earlier message, or none.
    #[must_use]
    pub fn message(conversation: u64, number: u64) -> Self {
        Self::History { conversation, before: number.saturating_add(1), limit: 1 }
    }

    /// Lists up to `limit` people whose names match a pattern, after the first `skip`.
    #[must_use]
    pub fn find_people(pattern: &str, skip: u64, limit: u64) -> Self {
        Self::read(Request::Users(request::Users { pattern, skip, limit }))
    }

    /// Lists up to `limit` public rooms whose names match a pattern, after the first `skip`.
    #[must_use]
    pub fn find_public_rooms(pattern: &str, skip: u64, limit: u64) -> Self {
        Self::read(Request::Rooms(request::Rooms { pattern, skip, limit, all: false }))
    }

    /// Asks for the state of the servers.
    #[must_use]
    pub fn health() -> Self {
        Self::read(Request::Health(request::Health { examine: false }))
    }

    /// Like [`Command::health`], and makes every server run the checks of `node doctor`. The answer does not wait for them.
    #[must_use]
    pub fn examine() -> Self {
        Self::read(Request::Health(request::Health { examine: true }))
    }

    /// Asks where a new backup can be downloaded. The location in the answer has neither a size nor a digest.
    #[must_use]
    pub fn locate_backup() -> Self {
        Self::read(Request::Backup(request::Nothing {}))
    }

    /// Asks how the user logs in.
    #[must_use]
    pub fn security() -> Self {
        Self::read(Request::Security(request::Nothing {}))
    }
}

/// Digest of what a bot sends as its password. The outbox stores it, and it is not enough to log in.
fn token_digest(token: &Secret) -> String {
    hex_sha256(Password::of(token.as_str()).wire())
}
