//! How the rows of the open conversation are presented: dividers, grouping, labels and the menu of a message.
//! [`super::chat`] decides which rows exist.

use wire::limits::ROOM_UNREAD_MAX;

use wire::v2::notify::NotifyLevel;

use super::chat::{RowContent, RowId};
use super::{App, Chat, Msg, blocks, files, messages, rooms, strings};
use crate::command::Command;
use crate::model::{Delivery, WriteState};

/// Milliseconds within which messages of one person form a group.
const GROUP_MS: u64 = 5 * 60 * 1000;

/// What is shown above a message or notice. It depends on the row before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Heading {
    /// True if a day begins.
    pub has_day: bool,
    /// True above the first message that was unread when the conversation was opened.
    pub has_unread_line: bool,
    /// True if the row continues a group: of notices, or of one person's messages.
    pub is_continued: bool,
    /// True if the sender's name is shown, and in a room the avatar.
    pub has_name: bool,
}

impl Heading {
    /// Heading of a row with this `content`. `above` is the content of the row before it.
    pub fn of(app: &App, row_id: RowId, content: &RowContent<'_>, above: Option<&RowContent<'_>>) -> Self {
        let (Some(chat), Some(time_ms)) = (&app.chat, content.time_ms()) else { return Self::default() };
        let has_day = above.and_then(RowContent::time_ms).is_none_or(|before| strings::is_other_day(before, time_ms));
        let has_unread_line = chat.new_from.map(RowId::Message) == Some(row_id);
        let is_grouped = match (content.body(), above.and_then(RowContent::body)) {
            (Some(body), Some(before)) => body.by == before.by && time_ms.saturating_sub(before.time_ms) < GROUP_MS,
            (Some(_), None) => false,
            (None, _) => matches!(above, Some(RowContent::Notice(..))),
        };
        let is_continued = is_grouped && !has_day && !has_unread_line;
        let found = app.model.conversations.get(&chat.id);
        let has_many_senders = found.is_some_and(|found| found.room.is_some() || found.members.len() > 2);
        let is_received = content.body().is_some_and(|body| body.by.is_some());
        Self { has_day, has_unread_line, is_continued, has_name: is_received && has_many_senders && !is_continued }
    }
}

/// Line under the title of a conversation: the other person's user name if it differs, [`App::presence`], and whether it
/// is muted.
pub fn subtitle(app: &App, conversation: u64) -> String {
    let peer = app.peer(conversation).filter(|person| person.nickname != person.username && !person.gone);
    let name = peer.map(|person| format!("@{}", person.username)).unwrap_or_default();
    let level = match super::notifications::level(app, conversation) {
        NotifyLevel::All => "",
        NotifyLevel::Mentions => strings::MENTIONS_ONLY_LOWER,
        NotifyLevel::Nothing => strings::MUTED_LOWER,
    };
    strings::dotted([
        &*name,
        &app.presence(conversation),
        app.peer(conversation).map_or("", |peer| app.model.status(peer)),
        level,
    ])
}

/// Title in selection mode.
pub fn selection_title(chat: &Chat) -> String {
    match chat.selected.len() {
        0 => strings::SELECT_MESSAGES.to_owned(),
        selected => strings::messages_selected(&strings::count(selected as u64, strings::MESSAGE_NOUN)),
    }
}

/// Explanation in place of a conversation that has no rows.
pub fn why_empty(app: &App, conversation: u64) -> String {
    match app.model.conversations.get(&conversation) {
        None => strings::LOADING.to_owned(),
        Some(found) if found.room.is_some() => strings::NO_MESSAGES_YET.to_owned(),
        Some(found) if found.cleared > 0 && found.last_number <= found.cleared => {
            strings::CONVERSATION_CLEARED.to_owned()
        }
        Some(_) => match app.peer(conversation) {
            Some(person) => strings::no_messages_with(&app.model.name(person.user)),
            None => strings::NO_NOTES_YET.to_owned(),
        },
    }
}

/// Text in the unread line: `3 new`.
pub fn unread_line(app: &App, chat: &Chat) -> String {
    match chat.new_count {
        ROOM_UNREAD_MAX.. if app.model.room(chat.id).is_some() => {
            strings::new_messages(&format!("{}+", ROOM_UNREAD_MAX - 1))
        }
        count => strings::new_messages(&count.max(1)),
    }
}

/// Text of a [`RowId::Gap`].
pub fn gap_text(app: &App, chat: &Chat) -> &'static str {
    match chat.history_unavailable {
        true if app.model.room(chat.id).is_some() && rooms::open(app).is_none() => strings::GAP_STAYS,
        true => strings::GAP_OFFLINE,
        false => strings::LOADING,
    }
}

/// Label after the delivery icon of a sent message; empty if the icon says enough.
pub fn delivery_label(content: &RowContent<'_>, is_room: bool) -> &'static str {
    match content.body().and_then(|body| body.delivery) {
        _ if content.is_refused() => strings::RECEIPT_REFUSED,
        Some(Delivery::Queued) => strings::RECEIPT_QUEUED,
        // In a room this is the final status, which need not be spelled out on every message.
        Some(Delivery::Stored) if !is_room => strings::RECEIPT_STORED,
        Some(Delivery::Read) => strings::RECEIPT_READ,
        Some(Delivery::Stored | Delivery::Delivered) | None => "",
    }
}

/// Labels and inputs of the items in the menu of a row. Empty for a gap.
pub fn actions(app: &App, row_id: RowId) -> Vec<(String, Msg)> {
    let (Some(content), Some(chat)) = (app.shown(row_id), &app.chat) else { return Vec::new() };
    let item = |label: &str, msg| (label.to_owned(), msg);
    let mut items: Vec<_> = messages::actions(app, row_id).map(|(label, msg)| item(label, msg)).collect();
    items.extend(files::actions(app, row_id));
    items.extend(content.text().map(|text| item(strings::COPY_TEXT, Msg::Copy(text))));
    match content {
        RowContent::Message(message, ..) | RowContent::Notice(message, _) => {
            items.push(item(strings::SELECT_MESSAGE, Msg::StartSelection(Some(message.number))));
            items.extend(rooms::show_readers(app, message).map(|msg| item(strings::READ_BY, msg)));
            items.extend(blocks::message_actions(app, message));
            if rooms::may_delete(&app.model, chat.id, message) {
                items.push(item(strings::DELETE_FOR_EVERYBODY_ITEM, Msg::DeleteOne(message.number)));
            }
        }
        RowContent::Outgoing(outgoing, _) if matches!(outgoing.state, WriteState::Refused(_) | WriteState::Queued) => {
            // Otherwise the text would disappear into a composer that is hidden.
            if rooms::why_read_only(app).is_none() {
                items.extend(content.is_refused().then(|| item(strings::RESEND, Msg::Resend(outgoing.key))));
                let is_text = files::cards(app, row_id).is_empty();
                items.extend(is_text.then(|| item(strings::EDIT_UNSENT, Msg::Rewrite(outgoing.key))));
            }
            items.push(item(strings::DISCARD_UNSENT, Msg::Command(Command::Discard { key: outgoing.key })));
        }
        RowContent::Outgoing(..) | RowContent::Gap => {}
    }
    items
}

#[cfg(test)]
mod tests {
    use super::super::tests::{NOW, commands, opened, receive};
    use super::super::update;
    use super::*;
    use crate::model::tests::{BO, CHAT, ME, message, streamed};
    use crate::model::{Delta, Message, MessageSource, Outgoing, Refusal, Target, Write};

    #[test]
    fn group_ends_at_a_divider_another_sender_or_a_pause() {
        let mut app = opened(2);
        let late = Message { time_ms: 1 + GROUP_MS, ..message(4, BO) };
        let late = Delta::Message { conversation: CHAT, message: late, source: MessageSource::Stream };
        receive(&mut app, vec![streamed(3, BO), late, streamed(5, ME)]);
        app.chat.as_mut().unwrap().new_from = Some(3);
        let headings = [1, 2, 3, 4, 5].map(|number| {
            let (row_id, above) = (RowId::Message(number), app.shown(RowId::Message(number - 1)));
            Heading::of(&app, row_id, &app.shown(row_id).unwrap(), above.as_ref())
        });
        assert_eq!(headings.map(|heading| heading.is_continued), [false, true, false, false, false]);
        assert_eq!(headings.map(|heading| heading.has_day), [true, false, false, false, false]);
        assert_eq!(headings.map(|heading| heading.has_unread_line), [false, false, true, false, false]);
    }

    #[test]
    fn refused_message_can_be_sent_again() {
        let mut app = opened(1);
        let (to, text) = (Target::Conversation(CHAT), "again".into());
        let state = WriteState::Refused(Refusal { code: wire::v2::Code::PeerGone, text: String::new() });
        let refused = Outgoing { key: 9, seq: 1, write: Write::send(to, text), created_ms: NOW, state };
        receive(&mut app, vec![Delta::Queued(refused)]);
        let (_, msg) =
            actions(&app, RowId::Outgoing(9)).into_iter().find(|(label, _)| label == strings::RESEND).unwrap();
        let write = Write::send(Target::Conversation(CHAT), "again".into());
        assert_eq!(commands(&update(&mut app, msg, NOW)), [&Command::Resend { key: 9, write }]);
    }
}
