//! What a row of the list shows.

use wire::v2::notify::NotifyLevel;

use super::state::{Listed, SidebarView};
use crate::app::describe::conversations::{self, is_pinned};
use crate::app::describe::{Avatar, messages, notifications};
use crate::app::strings;
use crate::model::{Conversation, Delivery, Model, Write, WriteState};
use crate::sanitize::isolated;

/// Everything that the list shows of a conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListEntry {
    /// Name of the room or person.
    pub title: String,
    /// Picture beside the title.
    pub avatar: Avatar,
    /// True if the other account was deleted, or the user is no longer in the room.
    pub is_inactive: bool,
    /// True if the user has pinned the conversation.
    pub is_pinned: bool,
    /// Short time of the last message, if there is one.
    pub time: Option<String>,
    /// Number of unread messages, such as `3` or `99+`; `None` if there are none.
    pub unread: Option<String>,
    /// Badge for unread mentions, such as `@2`; `None` if there are none.
    pub mentions: Option<String>,
    /// True if ordinary messages do not notify. The unread count is then dimmed.
    pub is_muted: bool,
    /// Line below the title: who types, the draft, a call in the room, or the last message.
    pub preview: String,
    /// True if that line is about typing, a draft or a call.
    pub is_highlighted: bool,
    /// Delivery status, if that line is the user's own message.
    pub delivery: Option<Delivery>,
    /// True if the last message was refused.
    pub is_refused: bool,
}

/// The last message of a conversation, which may still be in the outbox.
struct LastMessage {
    preview: String,
    time_ms: u64,
    delivery: Option<Delivery>,
}

impl LastMessage {
    fn of(model: &Model, found: &Conversation) -> Option<Self> {
        if let Some(outgoing) = model.outgoing(found.id).last()
            && let Write::Send { text, references, .. } = &outgoing.write
        {
            let preview =
                messages::preview(model, found.id, model.me(), messages::excerpt(&references.text_with(text)));
            return Some(Self { preview, time_ms: outgoing.created_ms, delivery: Some(Delivery::Queued) });
        }
        let message = model.newest_shown(found)?;
        let delivery = (message.sender == model.me()).then(|| model.delivery(found.id, message.number));
        let preview = messages::preview(model, found.id, message.sender, messages::excerpt_of(model, message));
        Some(Self { preview, time_ms: message.time_ms, delivery })
    }
}

impl SidebarView<'_> {
    /// Describes a conversation; `None` if it does not exist.
    pub fn entry(self, id: u64) -> Option<ListEntry> {
        let model = self.cx.model;
        let found = model.conversations.get(&id)?;
        // The row of a room that the user has left or was just added to says so, in place of its last message.
        let added_by = model.just_added_by(id);
        let last = LastMessage::of(model, found).filter(|_| !found.is_left() && added_by.is_none());
        let highlight = self.typing(found).or_else(|| self.draft(found)).or_else(|| self.call(id));
        let preview = match (&highlight, added_by, &last) {
            (Some(highlight), ..) => highlight.clone(),
            (None, Some(user), _) => strings::added_you(&isolated(&model.name(user))),
            (None, None, Some(last)) => last.preview.clone(),
            (None, None, None) if found.room.is_some() => conversations::presence(model, id),
            (None, None, None) => String::new(),
        };
        Some(ListEntry {
            title: model.title(id),
            avatar: Avatar::of_conversation(model, id),
            is_inactive: found.is_left() || model.peer(id).is_some_and(|person| person.gone),
            is_pinned: is_pinned(model, id),
            time: last.as_ref().filter(|it| it.time_ms > 0).map(|it| strings::short(it.time_ms, self.cx.now_ms)),
            unread: conversations::unread_badge(model, id),
            mentions: messages::mention_badge(model, id),
            is_muted: self.is_muted(id),
            preview,
            is_highlighted: highlight.is_some(),
            delivery: last.and_then(|last| last.delivery).filter(|_| highlight.is_none()),
            is_refused: model.outgoing(id).last().is_some_and(|last| matches!(last.state, WriteState::Refused(_))),
        })
    }

    fn typing(self, found: &Conversation) -> Option<String> {
        let who = conversations::typing(self.cx.model, found.id, self.cx.now_ms)?;
        Some(if found.room.is_some() { who } else { strings::TYPING_TAG.to_string() })
    }

    fn draft(self, found: &Conversation) -> Option<String> {
        let composer = self.composers.get(found.id).filter(|composer| !composer.is_shown() && !found.is_left())?;
        let text = Some(composer.draft_text()).filter(|text| !text.is_empty())?;
        Some(strings::draft_preview(&strings::one_line(text)))
    }

    fn call(self, id: u64) -> Option<String> {
        let has_call = self.calls?.has_room_call(id, self.cx.model);
        has_call.then(|| strings::CALL_IN_PROGRESS.to_string())
    }

    pub(super) fn is_muted(self, id: u64) -> bool {
        notifications::level(self.cx.model, id, self.cx.now_ms) != NotifyLevel::All
    }

    /// Text of a row for screen readers.
    pub fn accessible_label(self, row: Listed<'_>) -> String {
        match row {
            Listed::Conversation(id) => self.conversation_label(id),
            Listed::Section(head) => format!("{}, {}", head.title(), head.count),
            Listed::Heading(words) => words.to_owned(),
            Listed::Person(person) if self.cx.model.is_online(person.user) => {
                format!(
                    "{}, @{}, {}",
                    crate::model::shown_name(&self.cx.model.profile(person)),
                    person.username,
                    strings::ONLINE_TAG.tr()
                )
            }
            Listed::Person(person) => {
                format!("{}, @{}", crate::model::shown_name(&self.cx.model.profile(person)), person.username)
            }
            Listed::More(more) => strings::show_more(more),
            Listed::Room(room) => format!("{}, {}", room.settings.name, strings::NOT_JOINED.tr()),
            Listed::Messages(text) => strings::search_messages_for(&text),
        }
    }

    fn conversation_label(self, id: u64) -> String {
        let model = self.cx.model;
        let last = model.conversations.get(&id).filter(|found| !found.is_left()).and_then(Conversation::newest);
        let has_draft = self.composers.get(id).is_some_and(|composer| !composer.draft_text().is_empty());
        let parts = [
            Some(model.title(id)),
            model.room(id).map(|_| strings::ROOM_TAG.to_string()),
            is_pinned(model, id).then(|| strings::PINNED_TAG.to_string()),
            (model.unread(id) > 0).then(|| strings::unread_count(&model.unread_label(id))),
            model.just_added_by(id).map(|user| strings::added_you(&model.name(user))),
            (model.mention_count(id) > 0).then(|| strings::mention_count(&model.mention_count(id))),
            self.is_muted(id).then(|| strings::MUTED_TAG.to_string()),
            self.call(id),
            has_draft.then(|| strings::DRAFT_TAG.to_string()),
            last.map(|last| messages::preview(model, id, last.sender, messages::excerpt_of(model, last))),
        ];
        Vec::from_iter(parts.into_iter().flatten().filter(|part| !part.is_empty())).join(", ")
    }
}
