//! `--json` output, one object per line. Existing keys are stable, and new ones may be added.

use client_core::app::describe::alarms::about;
use client_core::app::describe::conversations::is_pinned;
use client_core::command::{ListedDevice, ListedMember};
use client_core::model::alarm::{Alarm, AlarmAnswer, AlarmMode, RollCall, RollCallEntry, RollCallSummary};
use client_core::model::{
    Act, Attachment, Conversation, Delivery, Details, Exposure, LinkState, Message, Model, Notice, Person, Reaction,
    Revision, Role, RoomSettings,
};
use client_core::roll_call::answer_name;
use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use wire::v2::Code;
use wire::v2::alarm::without_prefix;
use wire::v2::event::{OwnedEdited, OwnedReacted};
use wire::v2::item::is_mentioned;

use crate::CliError;

pub(crate) fn error(error: &CliError) -> Value {
    let mut value = json!({"error": {"exit": error.code(), "name": error.name(), "text": error.text()}});
    if let CliError::RefusedWith(code, _) = error {
        value["error"]["code"] = json!(code.number());
    }
    value
}

/// Name of an error code in docs/wire.md, such as `no_such_user`.
pub(crate) fn code_name(code: Code) -> String {
    let mut name = String::new();
    for letter in format!("{code:?}").chars().take_while(char::is_ascii_alphanumeric) {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

pub(crate) fn message(model: &Model, conversation: u64, message: &Message) -> Value {
    let own = message.sender == model.me();
    let mut value = json!({
        "type": "message",
        "conversation": conversation,
        "number": message.number,
        "sender": username(model, message.sender),
        "sender_id": message.sender,
        "own": own,
        "time_ms": message.time_ms,
        "text": &*message.text,
    });
    if own {
        value["delivery"] = json!(delivery(model.delivery(conversation, message.number)));
    }
    if let Some(room) = model.room(conversation) {
        value["room"] = json!(room.settings.name);
    }
    if model.people.get(&message.sender).is_some_and(|sender| sender.bot) {
        value["bot"] = json!(true);
    }
    if model.is_collapsed(conversation, message) {
        value["blocked"] = json!(true);
    }
    if message.details().imported {
        value["imported"] = json!(true);
    }
    if message.is_cut() {
        value["length"] = json!(message.length);
    }
    if let Some(Details { references, edited_ms, reactions, pinned, replies, .. }) = message.details.as_deref() {
        let reaction = |one: &Reaction| json!({"emoji": one.emoji, "count": one.count, "own": one.own});
        value["reply_to"] = json!(references.reply_to);
        value["mentions"] = json!(references.mentions);
        value["mentions_me"] = json!(is_mentioned(&references.mentions, model.me()));
        value["forwarded"] = json!(references.forwarded);
        value["pinned"] = json!(pinned);
        value["replies"] = json!(replies);
        value["edited_ms"] = json!(edited_ms);
        value["reactions"] = reactions.iter().map(reaction).collect();
    }
    if !message.files().is_empty() {
        let file =
            |one: &Attachment| json!({"name": &*one.name, "size": one.content.size, "media_type": one.media_type});
        value["files"] = message.files().iter().map(file).collect();
        value["caption"] = json!(message.caption());
    }
    value
}

/// A notice has a type of its own, so that a bot does not take it for somebody's message. `None` if its act is unknown.
pub(crate) fn notice(model: &Model, conversation: u64, message: &Message, notice: Notice) -> Option<Value> {
    let act = match Act::from_number(notice.act)? {
        Act::Created => "created",
        Act::Added => "added",
        Act::Joined => "joined",
        Act::Left => "left",
        Act::Removed => "removed",
        Act::Banned => "banned",
        Act::MadeMember => "made_member",
        Act::MadeModerator => "made_moderator",
        Act::MadeOwner => "made_owner",
        Act::Renamed => "renamed",
        Act::SetTopic => "set_topic",
        Act::Archived => "archived",
        Act::Unarchived => "unarchived",
        Act::MadePublic => "made_public",
        Act::MadePrivate => "made_private",
        Act::SharedHistory => "shared_history",
        Act::SetRetention => "set_retention",
        Act::WebhookEnded => "webhook_ended",
        Act::DeletedMessages => "deleted_messages",
        Act::SetPicture => "set_picture",
        Act::Unpinned => "unpinned",
        Act::EnabledAlarms => "enabled_alarms",
        Act::DisabledAlarms => "disabled_alarms",
        Act::EndedAlarm => "ended_alarm",
        Act::EndedDrill => "ended_drill",
        Act::AnsweredAlarm => "answered_alarm",
        Act::AnsweredDrill => "answered_drill",
    };
    let mut value = json!({
        "type": "notice",
        "conversation": conversation,
        "room": model.room(conversation).map(|room| &room.settings.name),
        "number": message.number,
        "time_ms": message.time_ms,
        "act": act,
        "by": username(model, notice.by),
        "by_id": notice.by,
        "user": username(model, notice.user),
        "user_id": (notice.user != 0).then_some(notice.user),
        "count": notice.count,
        "value": &*message.text,
        "text": client_core::sanitize::for_line(&model.named_notice_text(message)?),
    });
    if !model.may_reach(notice.by, Exposure::Notice) {
        value["blocked"] = json!(true);
    }
    Some(value)
}

pub(crate) fn room(id: u64, settings: &RoomSettings, own_role: Role) -> Value {
    json!({
        "type": "room", "conversation": id, "name": settings.name, "topic": &*settings.topic, "public": settings.public,
        "history": settings.history, "announce": settings.announce, "archived": settings.archived,
        "size": settings.size, "days": settings.days, "role": role(own_role),
        "alarm_mode": alarm_mode(settings.alarm_mode), "silent": settings.silent, "about_alarms": about(settings),
    })
}

/// Name of the alarm mode with this number; `None` for a room without alarms.
fn alarm_mode(number: u64) -> Option<&'static str> {
    match AlarmMode::from_number(number) {
        Some(AlarmMode::RollCall) => Some("roll_call"),
        Some(AlarmMode::FirstAnswer) => Some("first_answer"),
        None if number == 0 => None,
        None => Some("unknown"),
    }
}

pub(crate) fn alarm(model: &Model, room: u64, alarm: &Alarm, text: Option<&str>, is_ringing: bool) -> Value {
    let own = model.own_answer(room, alarm.number).filter(|own| own.is_stored);
    json!({
        "type": "alarm",
        "conversation": room,
        "room": model.room(room).map(|room| &room.settings.name),
        "number": alarm.number,
        "text": text,
        "sender": username(model, alarm.sender),
        "sender_id": alarm.sender,
        "time_ms": alarm.time_ms,
        "mode": alarm_mode(alarm.mode),
        "silent": alarm.silent,
        "drill": alarm.drill,
        "open": alarm.is_open(),
        "ringing": is_ringing,
        "ended_ms": (!alarm.is_open()).then_some(alarm.ended_ms),
        "ended_by": username(model, alarm.by),
        "ended_by_id": (alarm.by != 0).then_some(alarm.by),
        "ended_by_answer": alarm.answered,
        "own_answer": answer_name(own.map(|own| own.answer)),
        "stale": !model.link.has_majority(),
        "earlier_alerts": alarm.earlier,
        "rings_everybody": alarm.everybody,
    })
}

/// An alert that is open together with a later alarm.
pub(crate) fn alert(model: &Model, room: u64, message: &Message) -> Value {
    json!({
        "type": "alert", "conversation": room, "number": message.number, "text": without_prefix(&message.text, false),
        "sender": username(model, message.sender), "sender_id": message.sender, "time_ms": message.time_ms,
    })
}

pub(crate) fn past_alarm(model: &Model, room: u64, listed: &RollCallSummary) -> Value {
    let alarm = listed.alarm.wire();
    json!({
        "type": "past_alarm", "conversation": room, "number": alarm.number,
        "text": (!listed.text.is_empty()).then(|| without_prefix(&listed.text, alarm.drill)),
        "sender": username(model, alarm.sender), "sender_id": alarm.sender, "time_ms": alarm.time_ms,
        "mode": alarm_mode(alarm.mode), "drill": alarm.drill, "ended_ms": (!alarm.is_open()).then_some(alarm.ended_ms),
        "total": listed.total, "answered": listed.count, "needs_help": listed.needs_help,
    })
}

pub(crate) fn roll_call(room: u64, alarm: &Alarm, list: &RollCall) -> Value {
    json!({
        "type": "roll_call", "conversation": room, "number": alarm.number, "drill": alarm.drill, "total": list.total,
        "answered": list.count, "needs_help": list.needs_help, "stale": list.stale,
    })
}

pub(crate) fn roll_call_entry(model: &Model, room: u64, alarm: &Alarm, entry: &RollCallEntry) -> Value {
    let answer = AlarmAnswer::from_number(entry.answer);
    json!({
        "type": "roll_call_entry", "conversation": room, "number": alarm.number, "drill": alarm.drill,
        "user_id": entry.person.user, "username": entry.person.username, "nickname": entry.person.nickname,
        "answer": answer_name(answer), "delay_s": answer.map(|_| entry.delay_s), "by": username(model, entry.by),
        "by_id": (entry.by != 0).then_some(entry.by), "unreachable": entry.unreachable,
        "called_for_help": entry.helped || answer == Some(AlarmAnswer::NeedsHelp),
    })
}

/// The confirmation of a command that has chosen its alarm itself.
pub(crate) fn done_with_alarm(room: u64, alarm: &Alarm) -> Value {
    json!({"type": "done", "conversation": room, "number": alarm.number, "drill": alarm.drill})
}

pub(crate) fn member(conversation: u64, member: &ListedMember) -> Value {
    let Person { user, username, nickname, bot, .. } = &member.person;
    json!({
        "type": "member", "conversation": conversation, "user_id": user, "username": username, "nickname": nickname,
        "bot": bot, "role": role(member.role),
    })
}

pub(crate) fn role(role: Role) -> &'static str {
    match role {
        Role::Banned => "banned",
        Role::Out => "out",
        Role::Member => "member",
        Role::Moderator => "moderator",
        Role::Owner => "owner",
    }
}

fn username(model: &Model, user: u64) -> Option<&str> {
    let own = model.account.as_ref().filter(|account| account.user == user).map(|account| &*account.username);
    own.or_else(|| model.people.get(&user).map(|person| &*person.username))
}

pub(crate) fn delivery(delivery: Delivery) -> &'static str {
    match delivery {
        Delivery::Queued => "queued",
        Delivery::Stored => "stored",
        Delivery::Delivered => "delivered",
        Delivery::Read => "read",
    }
}

pub(crate) fn deleted(conversation: u64, number: u64) -> Value {
    json!({"type": "deleted", "conversation": conversation, "number": number})
}

/// The object for a pushed edit or reaction; `None` for anything else.
pub(crate) fn revision(model: &Model, conversation: u64, revision: &Revision) -> Option<Value> {
    match revision {
        Revision::Edited(OwnedEdited { number, sender, text, length, mentions, edited_ms, .. }) => Some(json!({
            "type": "edited", "conversation": conversation, "number": number, "text": &**text, "mentions": mentions,
            "sender": username(model, *sender), "sender_id": sender,
            "blocked": !model.may_reach(*sender, Exposure::Message(conversation)),
            "length": if *length == 0 { text.len() as u64 } else { *length }, "edited_ms": edited_ms,
        })),
        Revision::Reacted(OwnedReacted { number, user, emoji, on, count, .. }) => Some(json!({
            "type": "reacted", "conversation": conversation, "number": number, "user": username(model, *user),
            "user_id": user, "emoji": emoji, "on": on, "count": count,
        })),
        _ => None,
    }
}

pub(crate) fn mark(conversation: u64, user: u64, delivered: u64, read: u64) -> Value {
    json!({"type": "mark", "conversation": conversation, "user_id": user, "delivered": delivered, "read": read})
}

pub(crate) fn stored(conversation: u64, number: u64) -> Value {
    json!({"type": "stored", "conversation": conversation, "number": number})
}

pub(crate) fn outgoing(key: u64, to: &str, (state, why): (&str, &str), text: &str) -> Value {
    json!({"type": "outgoing", "outgoing": key, "to": to, "state": state, "why": why, "text": text})
}

pub(crate) fn done() -> Value {
    json!({"type": "done"})
}

pub(crate) fn count(of: &str, count: u64) -> Value {
    json!({"type": of, "count": count})
}

pub(crate) fn person(person: &Person) -> Value {
    json!({
        "type": "user", "user_id": person.user, "username": person.username, "nickname": person.nickname,
        "status": person.status,
        "gone": person.gone, "bot": person.bot,
    })
}

pub(crate) fn device(device: &ListedDevice) -> Value {
    json!({
        "type": "device", "device": device.device, "name": device.device_name, "created_ms": device.created_ms,
        "seen_ms": device.seen_ms, "own": device.own,
    })
}

pub(crate) fn conversation(model: &Model, conversation: &Conversation) -> Value {
    let members = conversation.members.iter().map(|(&user, receipts)| {
        let username = username(model, user);
        json!({"user_id": user, "username": username, "delivered": receipts.delivered, "read": receipts.read})
    });
    let mut value = json!({
        "type": "conversation",
        "conversation": conversation.id,
        "title": model.title(conversation.id),
        "members": members.collect::<Vec<_>>(),
        "pinned": is_pinned(model, conversation.id),
        "added_by": model.added_by(conversation.id),
        "unread": model.unread(conversation.id),
        "mentions": model.mention_count(conversation.id),
        "last_number": conversation.last_number,
        "behind": conversation.has_backlog(),
        "newest": conversation.newest().map(|newest| message(model, conversation.id, newest)),
    });
    if let Some(found) = &conversation.room {
        value["room"] = room(conversation.id, &found.settings, found.role);
    }
    value
}

/// First line of `chat export`.
pub(crate) fn export(model: &Model) -> Value {
    let account = model.account.clone().unwrap_or_default();
    json!({
        "type": "export", "version": 1, "user_id": account.user, "username": account.username,
        "nickname": account.nickname, "blocked": model.blocked(),
    })
}

pub(crate) fn status(model: &Model) -> Value {
    let (state, why) = match &model.link.state {
        LinkState::Idle => ("idle", ""),
        LinkState::Connecting { .. } => ("connecting", ""),
        LinkState::Online => ("online", ""),
        LinkState::LogInNeeded { why } => ("log_in_needed", &**why),
        LinkState::Offline { .. } => ("offline", model.link.why().unwrap_or_default()),
        LinkState::Stopped { why } => ("stopped", &**why),
    };
    json!({
        "type": "status",
        "state": state,
        "why": why,
        "node": model.link.node,
        "address": model.link.address,
        "encrypted": model.link.encrypted,
        "stale": model.link.stale,
        "username": model.account.as_ref().map(|account| &account.username),
        "nickname": model.account.as_ref().map(|account| &account.nickname),
        "user_id": model.account.as_ref().map(|account| account.user),
        "view_limit": model.account.as_ref().map(|account| account.view_limit),
        "admin": model.is_admin(),
        "conversations": model.conversations.len(),
        "unread": model.unread_total(),
        "outbox": model.outbox.len(),
        "failed_logins": model.failed_logins,
        "reset_ms": model.reset_ms,
        "cursor": model.cursor,
        "hash": HEXLOWER.encode(&model.hash()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_are_those_of_the_wire_spec() {
        let spec = include_str!("../../../docs/wire.md");
        for &code in Code::ALL {
            assert!(spec.contains(&format!("| {} | {} |", code.number(), code_name(code))), "{code:?}");
        }
        assert_eq!(code_name(Code::Unknown(999)), "unknown");
    }
}
