//! The handle through which views describe the open conversation.

use wire::limits::ROOM_UNREAD_MAX;
use wire::v2::notify::NotifyLevel;

use super::backlog::view_limit;
use super::content::{RowContent, RowId};
use super::state::{Chat, Input, MissingQuote};
use super::thread::Progress;
use crate::app::base::{Action, Destination, Question, Screen};
use crate::app::composer::Composer;
use crate::app::context::Context;
use crate::app::describe::messages::{self, Quote};
use crate::app::describe::{conversations, notifications, people, rooms};
use crate::app::strings;
use crate::command::Command;
use crate::format::Formatted;
use crate::model::{Composing, Conversation, Exposure, ReadOnly, Role, Room, RoomSettings, WriteState};
use crate::sanitize::isolated;

/// One of the places in which a window shows messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Pane {
    /// The thread if one is open, and otherwise the conversation. The composer belongs to it.
    #[default]
    Top,
    /// The conversation beside its thread, in a wide window.
    Beside,
}

/// The open conversation with its composer, and everything that is needed to describe them.
#[derive(Debug, Clone, Copy)]
pub struct OpenChat<'a> {
    /// Its state.
    pub chat: &'a Chat,
    /// Its composer.
    pub composer: &'a Composer,
    /// The model and the time.
    pub cx: Context<'a>,
    /// Where it is shown.
    pub pane: Pane,
}

impl<'a> OpenChat<'a> {
    /// Id of the conversation.
    pub fn id(self) -> u64 {
        self.chat.id
    }

    /// Addresses an input about scrolling or reading to this pane. Inputs about one message need no address.
    pub fn addressed(self, input: Input) -> Input {
        match self.pane {
            Pane::Top => input,
            Pane::Beside => Input::Beside(Box::new(input)),
        }
    }

    /// Label and action of the button in place of the composer, in [`Pane::Beside`].
    pub fn leave_thread(self) -> (String, Destination) {
        (strings::placeholder_for(&self.title()), Destination::Conversation(self.id()))
    }

    pub(super) fn conversation(self) -> Option<&'a Conversation> {
        self.cx.model.conversations.get(&self.id())
    }

    /// The conversation, if it is a room of which the user is a member.
    pub fn room(self) -> Option<&'a Room> {
        rooms::joined(self.cx.model, self.id())
    }

    /// Content of a row; `None` if the row does not exist any more.
    pub fn shown(self, row_id: RowId) -> Option<RowContent<'a>> {
        self.chat.content(self.cx.model, row_id)
    }

    /// Text of the header.
    pub fn title(self) -> String {
        if self.chat.thread.is_some() { strings::THREAD.to_string() } else { self.cx.model.title(self.id()) }
    }

    /// The screen that a press on the header opens: the card of the other person, or the topic or the members of a room.
    pub fn about(self) -> Option<Screen> {
        if self.chat.thread.is_some() {
            return None;
        }
        match self.room() {
            Some(room) if room.settings.topic.is_empty() => Some(Screen::Members),
            Some(_) => Some(Screen::Topic),
            None => self.cx.model.peer(self.id()).map(|peer| Screen::Person(peer.user)),
        }
    }

    /// Line under the title: the other person's user name if it differs, their presence and status, and whether the
    /// conversation is muted. In a thread it names the conversation, and says if replies are missing.
    pub fn subtitle(self) -> String {
        let model = self.cx.model;
        if let Some(thread) = &self.chat.thread {
            let progress = match thread.progress() {
                Progress::Complete if thread.has_lost_root() => strings::FIRST_MESSAGE_DELETED.tr(),
                Progress::Complete => "",
                Progress::Loading => strings::LOADING.tr(),
                Progress::Offline => strings::REPLIES_MISSING.tr(),
                Progress::TooLong => strings::REPLIES_OMITTED.tr(),
            };
            return strings::dotted([&*isolated(&model.title(self.id())), progress]);
        }
        let peer = model.peer(self.id());
        let username = peer.filter(|person| person.nickname != person.username && !person.gone);
        let username = username.map(|person| format!("@{}", person.username)).unwrap_or_default();
        let level = match notifications::level(model, self.id(), self.cx.now_ms) {
            NotifyLevel::All => "",
            NotifyLevel::Mentions => strings::MENTIONS_ONLY_TAG.tr(),
            NotifyLevel::Nothing => strings::MUTED_TAG.tr(),
        };
        let status = peer.map_or("", |person| model.status(person));
        strings::dotted([&*username, &conversations::presence(model, self.id()), status, level])
    }

    /// Text about the people who are typing.
    pub fn typing(self) -> Option<String> {
        conversations::typing(self.cx.model, self.id(), self.cx.now_ms)
    }

    /// Title in selection mode.
    pub fn selection_title(self) -> String {
        match self.chat.selected.len() {
            0 => strings::SELECT_MESSAGES.to_string(),
            selected => strings::messages_selected(selected as u64),
        }
    }

    /// Explanation in place of the rows, if there are none.
    pub fn why_empty(self) -> String {
        let model = self.cx.model;
        let Some(found) = self.conversation() else { return strings::LOADING.to_string() };
        if let Some(name) = model.unconfirmed_name(self.id()) {
            let is_in_doubt = self.composer.offer(self.cx).is_some();
            return if is_in_doubt { strings::NO_MESSAGES_YET.to_string() } else { strings::first_message_to(&name) };
        }
        match model.peer(self.id()) {
            _ if found.room.is_some() => strings::NO_MESSAGES_YET.to_string(),
            _ if found.cleared > 0 && found.last_number <= found.cleared => strings::CONVERSATION_CLEARED.to_string(),
            Some(person) => strings::no_messages_with(&model.name(person.user)),
            None => strings::NO_NOTES_YET.to_string(),
        }
    }

    /// Text in the divider above the unread messages, such as `3 new`, or above the replies of a thread.
    pub fn divider(self) -> String {
        if let Some(thread) = &self.chat.thread {
            return strings::reply_count(thread.reply_count());
        }
        match self.chat.new_count {
            ROOM_UNREAD_MAX.. if self.cx.model.room(self.id()).is_some() => {
                strings::new_messages(&format!("{}+", ROOM_UNREAD_MAX - 1))
            }
            count => strings::new_messages(&count.max(1)),
        }
    }

    /// Text of a [`RowId::Gap`].
    pub fn gap_text(self) -> &'static str {
        let has_left = self.cx.model.room(self.id()).is_some() && self.room().is_none();
        match self.chat.history_unavailable {
            true if has_left => strings::GAP_STAYS.tr(),
            true => strings::GAP_OFFLINE.tr(),
            false => strings::LOADING.tr(),
        }
    }

    /// Label of the button in [`RowId::Backlog`]: `Show 3 more (7 waiting)`. Empty if there is no such row.
    pub fn backlog_label(self, row_id: RowId) -> String {
        let RowId::Backlog(index) = row_id else { return String::new() };
        let (Some(backlog), Some(found)) = (self.chat.backlogs.get(index), self.conversation()) else {
            return String::new();
        };
        let waiting = backlog.count(self.cx.model, found);
        let step = view_limit(self.cx.model, found).map_or(waiting, |limit| limit.min(waiting));
        strings::show_backlog(&step, &waiting)
    }

    /// Newest message of others, as screen readers say it.
    pub fn newest_message(self) -> Option<String> {
        let model = self.cx.model;
        let newest = self.conversation()?.newest()?;
        let is_held_back = self.chat.backlog_with(newest.number).is_some();
        if newest.sender == model.me() || !model.may_reach(newest.sender, Exposure::Alert) || is_held_back {
            return None;
        }
        let text = messages::with_origin(newest, Formatted::parse(&newest.text).to_plain_text());
        Some(format!("{}: {text}", model.name(newest.sender)))
    }

    /// Label and action of the button that jumps to the first unread mention.
    pub fn first_mention(self) -> Option<(String, Action)> {
        let number = self.cx.model.unread_mentions(self.conversation()?).next()?;
        let badge = messages::mention_badge(self.cx.model, self.id())?;
        Some((badge, Destination::Message { conversation: self.id(), number }.into()))
    }

    /// Quotes the message with this number, or says why that is not possible.
    pub(super) fn quote_of(self, number: u64) -> Quote {
        Quote::of(self.cx.model, self.id(), number).unwrap_or_else(|| {
            let why = match self.chat.missing_quotes.get(&number) {
                Some(MissingQuote::Deleted) => strings::QUOTE_DELETED.tr(),
                _ if self.chat.loaded.covers(number, number) => strings::QUOTE_DELETED.tr(),
                Some(MissingQuote::Offline) => strings::QUOTE_OFFLINE.tr(),
                None => strings::LOADING.tr(),
            };
            Quote::unavailable(number, why)
        })
    }

    /// Title and text of the bar above the composer during a reply or an edit.
    pub fn composer_context(self) -> Option<(String, String)> {
        match *self.composer.mode() {
            Composing::New => None,
            Composing::Reply(number) => {
                let Quote { sender, text, .. } = self.quote_of(number);
                Some((sender.map_or_else(|| strings::REPLY.to_string(), |name| strings::replying_to(&name)), text))
            }
            Composing::Edit(number, _) => Some((strings::EDITING.to_string(), self.quote_of(number).text)),
            Composing::EditUnsent(key, _) => {
                let text = self.shown(RowId::Outgoing(key)).and_then(|content| content.text()).unwrap_or_default();
                Some((strings::EDITING.to_string(), messages::excerpt(&text)))
            }
        }
    }

    /// A warning about the text in the composer, or else why the last message was refused.
    pub fn warning(self) -> Option<String> {
        // A refused message may stay for days, and must not hide who is typing. An offer may give the same reason.
        let is_quiet = || self.typing().is_none() && self.composer.offer(self.cx).is_none();
        self.composer.warning(self.cx.model).or_else(|| self.refusal().filter(|_| is_quiet()))
    }

    /// Why the last message that the user wrote here was refused.
    pub fn refusal(self) -> Option<String> {
        let WriteState::Refused(refusal) = &self.cx.model.outgoing(self.id()).last()?.state else { return None };
        Some(strings::not_sent(&strings::error(&refusal.text)))
    }

    /// Why the composer is disabled.
    pub fn why_disabled(self) -> Option<&'static str> {
        rooms::why_disabled(self.cx.model, self.id())
    }

    /// Why the user cannot post. It is shown in place of the composer.
    pub fn why_read_only(self) -> Option<&'static str> {
        rooms::why_read_only(self.cx.model, self.id())
    }

    /// Label and action of the button beside [`OpenChat::why_read_only`]; `None` if nothing can be done.
    pub fn read_only_action(self) -> Option<(&'static str, Action)> {
        let model = self.cx.model;
        let reason = model.may_post(self.id()).err()?;
        if reason == ReadOnly::Blocked {
            return people::toggle_block(model, model.peer(self.id())?.user);
        }
        let room = model.room(self.id())?;
        let draft = self.composer.draft_text();
        match reason {
            // The composer is hidden, and the text in it must not be lost.
            _ if !draft.is_empty() => Some((strings::COPY_DRAFT.tr(), Action::Copy(draft.into()))),
            ReadOnly::NotMember if room.settings.public => {
                Some((strings::JOIN.tr(), Action::Send(Command::set_role(self.id(), Vec::new(), Role::Member))))
            }
            ReadOnly::Archived if room.role == Role::Owner => {
                let settings = RoomSettings { archived: false, ..room.settings.clone() };
                Some((strings::UNARCHIVE.tr(), Action::Send(Command::configure_room(self.id(), &settings))))
            }
            _ => model.is_removable(self.id()).then(|| (strings::REMOVE_ITEM.tr(), self.remove_room())),
        }
    }

    pub(super) fn remove_room(self) -> Action {
        let has_unsent = self.cx.model.outgoing(self.id()).next().is_some() || self.composer.has_content();
        Action::Ask(Question::RemoveRoom { has_unsent })
    }
}
