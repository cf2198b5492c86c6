//! The menu of the open conversation, and that of each row.

use std::borrow::Cow;

use super::content::{RowContent, RowId};
use super::open::OpenChat;
use super::state::Input;
use crate::app::base::{Action, Compose, FileAction, List, Question, Reportable, Scope, Screen};
use crate::app::describe::{conversations, people, rooms};
use crate::app::{files, strings};
use crate::command::Command;
use crate::format::{BlockKind, Formatted};
use crate::model::{Message, Outgoing, Role, WriteState, is_orphaned, is_provisional};

/// Item in the menu of the open conversation.
#[derive(Debug)]
pub struct MenuItem {
    /// Text of the item.
    pub label: Cow<'static, str>,
    /// Lowercase letter that chooses the item together with Ctrl, anywhere in the window.
    pub shortcut: Option<char>,
    /// The input when the item is chosen.
    pub input: Input,
}

impl MenuItem {
    fn new(label: impl Into<Cow<'static, str>>, input: impl Into<Input>) -> Self {
        Self { label: label.into(), shortcut: None, input: input.into() }
    }

    fn of((label, action): (&'static str, Action)) -> Self {
        Self::new(label, action)
    }

    fn key(self, letter: char) -> Self {
        Self { shortcut: Some(letter), ..self }
    }
}

impl OpenChat<'_> {
    /// The items of the conversation's menu, in groups.
    pub fn menu(self) -> Vec<Vec<MenuItem>> {
        let groups =
            [self.file_items(), self.content_items(), self.people_items(), self.list_items(), self.last_items()];
        groups.into_iter().filter(|group| !group.is_empty()).collect()
    }

    /// The items of [`OpenChat::menu`], and those that have only a button and a shortcut.
    pub fn shortcuts(self) -> Vec<MenuItem> {
        let mut all = Vec::from_iter(self.menu().into_iter().flatten());
        if self.composer.may_attach(self.cx.model) {
            all.push(MenuItem::new(strings::ATTACH_ITEM, Action::File(FileAction::Choose)).key('o'));
        }
        all
    }

    /// Whether the cluster has the conversation, and the user is still in it.
    fn is_live(self) -> bool {
        conversations::is_on_cluster(self.id()) && !self.cx.model.is_removable(self.id())
    }

    /// These let the keyboard reach what is above the composer.
    fn file_items(self) -> Vec<MenuItem> {
        let mut items = Vec::new();
        if let Some((as_files, _)) = self.composer.picture_choice(self.cx.model) {
            let label = if as_files { strings::SEND_AS_PICTURES } else { strings::SEND_AS_FILES };
            items.push(MenuItem::new(label, Action::File(FileAction::ToggleAsFiles)));
        }
        if let Some(last) = self.composer.staged(self.cx.model).last() {
            items.push(MenuItem::new(strings::REMOVE_LAST_FILE, Action::File(FileAction::Remove(last.source))));
        }
        if let Some((label, change)) = self.composer.offer(self.cx).and_then(|offer| offer.button) {
            items.push(MenuItem::new(label, Action::Compose(change)));
        }
        items
    }

    fn content_items(self) -> Vec<MenuItem> {
        let mut items = Vec::new();
        if self.is_live() {
            items.extend([
                MenuItem::new(strings::SEARCH_HERE, Screen::Search(Scope::Here)).key('f'),
                MenuItem::new(strings::PINNED_MESSAGES, Screen::Messages(List::Pinned)),
                MenuItem::new(strings::FILES, Screen::Messages(List::Files)),
                MenuItem::new(strings::JUMP_TO_DATE_ITEM, Screen::Date).key('g'),
            ]);
        }
        items.push(MenuItem::new(strings::SELECT_MESSAGES, Input::StartSelection(None)));
        items
    }

    fn people_items(self) -> Vec<MenuItem> {
        let mut items = Vec::new();
        if self.is_live() {
            items.push(MenuItem::new(strings::NOTIFICATIONS_ITEM, Screen::Notify).key('m'));
        }
        let Some(room) = self.room() else { return items };
        items.push(MenuItem::new(strings::MEMBERS, Screen::Members).key('u'));
        if rooms::may_add(room) {
            items.push(MenuItem::new(strings::ADD_PEOPLE, Screen::Add).key('d'));
        }
        if room.role >= Role::Moderator {
            items.push(MenuItem::new(strings::ROOM_SETTINGS, Screen::RoomSettings).key('e'));
        }
        items
    }

    fn list_items(self) -> Vec<MenuItem> {
        let mut actions = conversations::list_actions(self.cx.model, self.id()).into_iter().map(MenuItem::of);
        let pin = actions.next().map(|pin| pin.key('p'));
        pin.into_iter().chain(actions.filter(|_| self.is_live())).collect()
    }

    fn last_items(self) -> Vec<MenuItem> {
        let model = self.cx.model;
        let mut items = Vec::new();
        if model.is_removable(self.id()) {
            items.push(MenuItem::new(strings::REMOVE_FROM_LIST_ITEM, self.remove_room()));
        }
        if !is_provisional(self.id()) && model.room(self.id()).is_none_or(|room| room.role.is_member()) {
            let upto = self.conversation().map_or(0, |found| found.last_number);
            items.push(MenuItem::new(strings::CLEAR_CONVERSATION_ITEM, Action::Ask(Question::Clear(upto))));
        }
        if self.room().is_some() {
            items.push(MenuItem::new(strings::LEAVE_ROOM_ITEM, Screen::Leave));
        }
        if is_orphaned(self.id()) {
            return items;
        }
        if let Some(peer) = model.peer(self.id()) {
            items.extend(people::toggle_block(model, peer.user).map(MenuItem::of));
            if let Some(report) = people::report_newest(model, self.id(), peer.user) {
                items.push(MenuItem::new(strings::REPORT_LAST_MESSAGE_ITEM, report));
            }
            items.push(MenuItem::new(strings::REPORT_PERSON_ITEM, Screen::Report(Reportable::Person(peer.user))));
        } else if model.room(self.id()).is_some_and(|room| !room.is_deleted()) {
            items.push(MenuItem::new(strings::REPORT_ROOM_ITEM, Screen::Report(Reportable::Room)));
        }
        items
    }

    /// Labels and inputs of the items in the menu of a row. Empty for a gap.
    pub fn row_menu(self, row_id: RowId) -> Vec<(String, Input)> {
        let Some(content) = self.shown(row_id) else { return Vec::new() };
        let mut items = Vec::from_iter(self.message_items(row_id).map(|(label, input)| (label.to_owned(), input)));
        let for_files = files::menu_items(self.cards(row_id), row_id.number().is_some());
        items.extend(for_files.into_iter().map(|(label, action)| (label, action.into())));
        if let Some(text) = content.text() {
            items.push((strings::COPY_TEXT.to_owned(), Action::Copy(text.into()).into()));
        }
        match content {
            RowContent::Message(message, ..) | RowContent::Notice(message, _) => {
                items.extend(self.moderation_items(message));
            }
            RowContent::Outgoing(outgoing, _) => items.extend(self.unsent_items(outgoing)),
            RowContent::Gap | RowContent::Backlog => {}
        }
        items
    }

    fn message_items(self, row_id: RowId) -> impl Iterator<Item = (&'static str, Input)> {
        let stored = self.stored(row_id);
        let link = stored.map(|message| self.cx.model.url(self.id(), Some(message.number)));
        let first_reaction = self.reactions(row_id).into_iter().next().zip(row_id.number());
        let item = |label, input: Option<Input>| Some((label, input?));
        let items = [
            item(strings::REPLY, self.reply(row_id)),
            item(strings::REACT_ITEM, self.react(row_id)),
            item(strings::EDIT_MESSAGE, self.edit(row_id)),
            item(strings::FORWARD_ITEM, stored.map(|message| Screen::Forward(message.number).into())),
            self.toggle_pin(row_id),
            item(strings::SHOW_REPLIES, self.replies(row_id).map(|(_, input)| input)),
            item(strings::SHOW_MORE, self.show_more(row_id)),
            item(strings::VIEW_PROFILE, self.show_sender(row_id)),
            item(strings::WHO_REACTED, first_reaction.map(|(it, number)| Screen::Reactors(number, it.emoji).into())),
            item(strings::COPY_LINK, link.map(|link| Action::Copy(link.into()).into())),
            item(strings::COPY_CODE_ITEM, self.copy_code(row_id)),
        ];
        items.into_iter().flatten()
    }

    fn copy_code(self, row_id: RowId) -> Option<Input> {
        let formatted = Formatted::parse(self.shown(row_id)?.body()?.text);
        let code = formatted.blocks.iter().find(|block| block.kind == BlockKind::Code)?;
        Some(Action::Copy(formatted.text[code.range.clone()].into()).into())
    }

    fn moderation_items(self, message: &Message) -> impl Iterator<Item = (String, Input)> {
        let model = self.cx.model;
        let row_id = RowId::Message(message.number);
        let may_delete = rooms::may_delete(model, self.id(), message);
        let block = people::toggle_block(model, message.sender);
        let item = |label: &str, input: Option<Input>| Some((label.to_owned(), input?));
        let items = [
            item(strings::SELECT_MESSAGE, Some(Input::StartSelection(Some(message.number)))),
            item(strings::READ_BY, self.show_readers(row_id)),
            item(strings::SHOW_MESSAGE, self.expand(row_id)),
            item(strings::REPORT_ITEM, people::report(model, self.id(), message).map(Input::from)),
            block.map(|(verb, action)| (strings::sender_action(&verb), action.into())),
            item(strings::DELETE_FOR_EVERYBODY_ITEM, may_delete.then_some(Input::DeleteOne(message.number))),
        ];
        items.into_iter().flatten()
    }

    fn unsent_items(self, outgoing: &Outgoing) -> Vec<(String, Input)> {
        let key = outgoing.key;
        let is_refused = matches!(outgoing.state, WriteState::Refused(_));
        if !is_refused && outgoing.state != WriteState::Queued {
            return Vec::new();
        }
        let mut items = Vec::new();
        // Otherwise the text would disappear into a composer that is hidden.
        if self.why_read_only().is_none() {
            if is_refused {
                items.push((strings::RESEND, Action::Compose(Compose::Resend(key))));
            }
            if self.attachments(RowId::Outgoing(key)).is_empty() {
                items.push((strings::EDIT_UNSENT, Action::Compose(Compose::Rewrite(key))));
            }
        }
        items.push((strings::DISCARD_UNSENT, Action::Send(Command::Discard { key })));
        items.into_iter().map(|(label, action)| (label.to_owned(), action.into())).collect()
    }
}
