//! Content of the rows in the sidebar.

use wire::v2::notify::NotifyLevel;

use super::chat::RowContent;
use super::conversations::is_pinned;
use super::panel::state::{Input, Screen};
use super::{App, Avatar, Listed, Msg, messages, notifications, strings};
use crate::model::Delivery;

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
    /// Line below the title: who types, the draft, or the last message.
    pub preview: String,
    /// True if that line is about typing or a draft.
    pub is_highlighted: bool,
    /// Delivery status, if that line is the user's own message.
    pub delivery: Option<Delivery>,
    /// True if the last message was refused.
    pub is_refused: bool,
}

impl ListEntry {
    /// Describes a conversation; `None` if it does not exist.
    pub fn of(app: &App, id: u64) -> Option<Self> {
        let model = &app.model;
        let (found, room) = (model.conversations.get(&id)?, model.room(id));
        let last = match model.outgoing(id).last() {
            Some(outgoing) => Some(RowContent::Outgoing(outgoing, Delivery::Queued)),
            None => found.newest().map(|message| {
                RowContent::Message(
                    message,
                    (message.sender == model.me()).then(|| model.delivery(id, message.number)),
                    None,
                )
            }),
        };
        // The row of a room that the user has left or was just added to says so, in place of its last message.
        let added_by = model.just_added_by(id);
        let body = last.as_ref().and_then(RowContent::body).filter(|_| !found.is_left() && added_by.is_none());
        let is_open = app.chat.as_ref().is_some_and(|chat| chat.id == id);
        let draft = Some(app.drafts.of(id)).filter(|draft| !draft.is_empty() && !is_open && !found.is_left());
        let typing = app.typing(id);
        let is_highlighted = typing.is_some() || draft.is_some();
        let preview = match (body, typing, draft) {
            (_, Some(typing), _) if room.is_some() => typing,
            (_, Some(_), _) => strings::TYPING_LOWER.to_owned(),
            (_, _, Some(draft)) => strings::draft_preview(&strings::one_line(draft)),
            _ if let Some(user) = added_by => strings::added_you(&crate::sanitize::isolated(&model.name(user))),
            (None, ..) if room.is_some() => app.presence(id),
            (None, ..) => String::new(),
            (Some(body), ..) => {
                match last.as_ref().and_then(RowContent::references).filter(|it| !it.files.is_empty()) {
                    Some(references) => app.preview(id, body.by, &references.text_with(body.text)),
                    None => app.preview(id, body.by, body.text),
                }
            }
        };
        let is_gone = app.peer(id).is_some_and(|person| person.gone);
        Some(Self {
            title: model.title(id),
            avatar: Avatar::of_conversation(app, id),
            is_inactive: is_gone || found.is_left(),
            is_pinned: is_pinned(model, id),
            time: body.filter(|body| body.time_ms > 0).map(|body| strings::short(body.time_ms, app.now_ms)),
            unread: (model.unread(id) > 0)
                .then(|| model.unread_label(id))
                .or_else(|| model.is_marked_unread(id).then(|| "1".to_owned())),
            preview,
            mentions: messages::mention_badge(app, id),
            is_muted: notifications::level(app, id) != NotifyLevel::All,
            is_highlighted,
            delivery: body.and_then(|body| body.delivery).filter(|_| !is_highlighted),
            is_refused: last.is_some_and(|last| last.is_refused()),
        })
    }
}

impl Listed<'_> {
    /// Input when the row is chosen; `None` for a heading.
    pub fn chosen(self) -> Option<Msg> {
        match self {
            Self::Conversation(id) => Some(Msg::Open(id)),
            Self::Person(person) => Some(Msg::OpenPerson(person.username.clone())),
            Self::Room(room) => Some(Msg::Panel(Input::Show(Screen::preview(room)))),
            Self::More(_) => Some(Msg::MorePeople),
            Self::Messages(text) => Some(Msg::SearchMessages(Some(text.to_owned()))),
            Self::Heading(_) => None,
        }
    }

    /// Text of the row for screen readers.
    pub fn accessible_label(self, app: &App) -> String {
        match self {
            Self::Heading(words) => words.to_owned(),
            Self::Room(room) => format!("{}, {}", room.settings.name, strings::NOT_JOINED),
            Self::More(more) => strings::show_more(more),
            Self::Messages(text) => strings::search_messages_for(&text),
            Self::Person(person) if app.model.is_online(person.user) => {
                format!("{}, @{}, {}", person.shown(), person.username, strings::ONLINE_LOWER)
            }
            Self::Person(person) => format!("{}, @{}", person.shown(), person.username),
            Self::Conversation(id) => {
                let model = &app.model;
                let last =
                    model.conversations.get(&id).filter(|found| !found.is_left()).and_then(|found| found.newest());
                let parts = [
                    Some(model.title(id)),
                    model.room(id).map(|_| strings::ROOM_LOWER.to_owned()),
                    is_pinned(model, id).then(|| strings::PINNED_LOWER.to_owned()),
                    (model.unread(id) > 0).then(|| strings::unread_count(&model.unread_label(id))),
                    model.just_added_by(id).map(|user| strings::added_you(&model.name(user))),
                    (model.mention_count(id) > 0).then(|| strings::mention_count(&model.mention_count(id))),
                    (notifications::level(app, id) != NotifyLevel::All).then(|| strings::MUTED_LOWER.to_owned()),
                    (!app.drafts.of(id).is_empty()).then(|| strings::DRAFT_LOWER.to_owned()),
                    last.map(|last| app.preview(id, Some(last.sender), &last.text)),
                ];
                parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
            }
        }
    }
}
