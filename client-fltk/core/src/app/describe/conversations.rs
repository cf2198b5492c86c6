//! Order of the conversation list, and the texts that describe a conversation.

use std::cmp::Reverse;

use wire::v2::Request;
use wire::v2::request::{Hide, MarkUnread, Pin};

use super::rooms;
use crate::app::base::{Action, Menu, MenuItem, Place};
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{LinkState, Model, Record, is_orphaned, is_provisional};
use crate::sanitize::isolated;

/// Whether the user has pinned a conversation, on any device. A pin that is still in the outbox counts.
pub fn is_pinned(model: &Model, conversation: u64) -> bool {
    model.record(Pin::TABLE, conversation) != 0
}

/// Command that pins or unpins a conversation.
pub fn pin(conversation: u64, pinned: bool) -> Command {
    let record = Record { table: Pin::TABLE.into(), key: conversation, value: pinned.into() };
    Command::write(Request::Pin(Pin { conversation, pinned, seq: 0 }), Some(record))
}

/// Whether the cluster knows a conversation by this id, so that a request may name it.
pub fn is_on_cluster(conversation: u64) -> bool {
    !is_orphaned(conversation) && !is_provisional(conversation)
}

/// Ids of all conversations in the order of the list.
///
/// Pinned conversations come first. Within the pinned and the unpinned group, conversations are sorted by their newest
/// message, and those without a message come last. Notices count only in a room that has no other messages, so that a
/// new room is easy to find.
///
/// Two kinds of conversation go to the top of their group: one whose first message is still in the outbox, and a room
/// that the user was added to, until somebody writes in it. The room's summary does not say when the user was added.
pub fn in_order(model: &Model) -> Vec<u64> {
    let mut all: Vec<_> = model.conversations.values().collect();
    all.sort_by_cached_key(|found| {
        let newest = model.newest_activity(found);
        Reverse((
            is_pinned(model, found.id),
            model.just_added_by(found.id).is_some() || (newest.is_none() && model.outgoing(found.id).next().is_some()),
            newest.map_or(0, |message| message.id),
            found.id,
        ))
    });
    all.into_iter().map(|found| found.id).collect()
}

/// Whether a conversation belongs in the list. Opening a chat with a person creates a direct conversation for both
/// users. It is not listed while it is empty, so that the other user does not learn that it was opened.
pub fn is_begun(model: &Model, conversation: u64) -> bool {
    model.conversations.get(&conversation).is_some_and(|found| found.last_number > 0 || found.room.is_some())
        || model.outgoing(conversation).next().is_some()
        || is_pinned(model, conversation)
}

/// Whether a conversation has a message with this number that the user may see.
pub(in crate::app) fn has_message(model: &Model, conversation: u64, number: u64) -> bool {
    model
        .conversations
        .get(&conversation)
        .is_some_and(|found| (found.cleared + 1..=found.last_number).contains(&number))
}

/// Whether this device has the conversation of a link, and knows whether its message exists.
pub(in crate::app) fn can_open(model: &Model, Place { conversation, message }: Place) -> bool {
    let is_message_known = model.synced || message.is_none_or(|number| has_message(model, conversation, number));
    model.conversations.contains_key(&conversation) && is_message_known
}

/// Whether the user has hidden a conversation, and has not opened it since.
pub fn is_hidden(model: &Model, conversation: u64) -> bool {
    model.record(Hide::TABLE, conversation) != 0
}

/// Whether a conversation has unread messages, or is marked as if it had.
pub fn has_unread(model: &Model, conversation: u64) -> bool {
    model.unread(conversation) > 0 || model.is_marked_unread(conversation)
}

/// The messages that the user has marked with "Mark unread from here".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MarkedUnread {
    /// Number of the first one.
    pub first: u64,
    /// How many messages of others there are from that one on. It is at least 1, because the mark itself counts.
    pub count: u64,
}

/// What the user has marked with "Mark unread from here", if anything.
pub fn marked_unread(model: &Model, conversation: u64) -> Option<MarkedUnread> {
    let first = model.record(MarkUnread::FROM_TABLE, conversation);
    let found = model.conversations.get(&conversation)?;
    if !model.is_marked_unread(conversation) || !has_message(model, conversation, first) {
        return None;
    }
    let held = found.messages.range(first..).map(|(_, message)| message);
    let uncounted = held.filter(|it| it.sender == model.me() || it.deleted || it.notice.is_some()).count() as u64;
    Some(MarkedUnread { first, count: (found.last_number + 1).saturating_sub(first + uncounted).max(1) })
}

/// Text of the badge of a conversation, such as `3` or `99+`; `None` if nothing is unread.
pub fn unread_badge(model: &Model, conversation: u64) -> Option<String> {
    let unread = model.unread(conversation);
    let marked = match marked_unread(model, conversation) {
        Some(marked) => marked.count,
        None => model.is_marked_unread(conversation).into(),
    };
    match marked {
        _ if unread >= marked => (unread > 0).then(|| model.unread_label(conversation)),
        ..100 => Some(marked.to_string()),
        _ => Some("99+".to_owned()),
    }
}

/// Text under the name of a conversation, with the presence of the other member, or the size and topic of a room.
pub fn presence(model: &Model, conversation: u64) -> String {
    if is_orphaned(conversation) {
        return strings::ORPHANED.to_string();
    }
    if let Some(room) = model.room(conversation) {
        return match room.role.is_member() {
            true => rooms::summary(&room.settings),
            false if room.is_deleted() => strings::DELETED_TAG.to_string(),
            false => strings::NOT_A_MEMBER_TAG.to_string(),
        };
    }
    match model.peer(conversation) {
        Some(person) if person.gone => strings::DELETED_THEIR_ACCOUNT_TAG.to_string(),
        Some(person) if model.is_blocked(person.user) => strings::BLOCKED_TAG.to_string(),
        Some(person) if model.is_online(person.user) => strings::ONLINE_TAG.to_string(),
        _ if model.link.state != LinkState::Online || is_provisional(conversation) => String::new(),
        Some(_) if model.presence_grace_until_ms.is_some() => String::new(),
        Some(_) => strings::OFFLINE_TAG.to_string(),
        None => match model.conversations.get(&conversation).map_or(0, |found| found.members.len()) {
            0 | 1 => strings::ONLY_YOU_TAG.to_string(),
            members => strings::people_count(members as u64),
        },
    }
}

/// Text about the people who type in a conversation.
pub fn typing(model: &Model, conversation: u64, now_ms: u64) -> Option<String> {
    let names: Vec<_> = model.typing(conversation, now_ms).map(|user| isolated(&model.name(user))).collect();
    match names.as_slice() {
        [] => None,
        [one] => Some(strings::one_typing(one)),
        [one, other] => Some(strings::two_typing(one, other)),
        [first, others @ ..] => Some(strings::many_typing(others.len() as u64, first)),
    }
}

/// Label and action that pin or unpin a conversation; `None` if the cluster cannot store a pin for it.
pub fn toggle_pin(model: &Model, conversation: u64) -> Option<(&'static str, Action)> {
    let pinned = is_pinned(model, conversation);
    let label = if pinned { strings::UNPIN_CONVERSATION.tr() } else { strings::PIN_CONVERSATION.tr() };
    is_on_cluster(conversation).then(|| (label, Action::Send(pin(conversation, !pinned))))
}

/// The menu of a row of the list. It is empty if the cluster does not have the conversation.
pub fn list_menu(model: &Model, conversation: u64) -> Menu<Action> {
    let Some((pin_label, pin)) = toggle_pin(model, conversation) else { return Menu::of_groups([]) };
    let mark = if has_unread(model, conversation) {
        MenuItem::new(Icon::DoubleCheck, strings::MARK_READ.tr(), Action::MarkRead(vec![conversation]))
    } else {
        MenuItem::new(Icon::Unread, strings::MARK_UNREAD.tr(), Action::MarkUnread(conversation))
    };
    Menu::of_groups([vec![
        MenuItem::new(Icon::Pin, pin_label, pin),
        mark,
        MenuItem::new(Icon::Link, strings::COPY_LINK.tr(), Action::CopyLink(model.url(conversation, None))),
        MenuItem::new(Icon::EyeOff, strings::HIDE_CONVERSATION.tr(), Action::Hide(conversation)),
    ]])
}
