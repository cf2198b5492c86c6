//! The menu of the open conversation, and that of each row.

use super::content::{RowContent, RowId};
use super::open::OpenChat;
use super::state::Input;
use crate::app::base::{self, Action, Compose, FileAction, List, Question, Reportable, Scope, Screen};
use crate::app::describe::{calls, conversations, messages, people, rooms};
use crate::app::{files, strings};
use crate::command::Command;
use crate::format::{BlockKind, Formatted};
use crate::icon::Icon;
use crate::model::{Forwarding, Message, Outgoing, PendingChange, Role, WriteState, is_orphaned, is_provisional};

type Menu = base::Menu<Input>;
type Item = base::MenuItem<Input>;

/// An item, or `None` if its input is not possible now.
fn optional(icon: Icon, label: &'static str, input: Option<impl Into<Input>>) -> Option<Item> {
    Some(Item::new(icon, label, input?))
}

fn group<const N: usize>(items: [Option<Item>; N]) -> Vec<Item> {
    items.into_iter().flatten().collect()
}

/// The menu of the conversation.
impl OpenChat<'_> {
    /// The menu in the header.
    pub fn menu(self) -> Menu {
        let groups = [self.alarm_items(), self.staged_file_items(), self.content_items(), self.people_items()];
        let more = [self.rare_items(), self.list_items(), self.clear_and_report_items()];
        Menu::new(groups, more, self.leave_items())
    }

    /// The items of [`OpenChat::menu`], and those that have only a button and a shortcut.
    pub fn shortcuts(self) -> Vec<Item> {
        let mut all = Vec::from_iter(self.menu().into_items());
        if self.composer.may_attach(self.cx.model) {
            all.push(Item::new(Icon::Paperclip, strings::ATTACH_ITEM.tr(), FileAction::Choose).with_shortcut('o'));
        }
        all
    }

    /// Whether the cluster has the conversation, and the user is still in it.
    pub fn is_live(self) -> bool {
        conversations::is_on_cluster(self.id()) && !self.cx.model.is_removable(self.id())
    }

    /// Whether the header has the button that opens [`Screen::RaiseAlarm`].
    pub fn may_raise_alarm(self) -> bool {
        self.cx.model.may_raise_alarm(self.id())
    }

    fn alarm_items(self) -> Vec<Item> {
        let mut items = Vec::new();
        if self.may_raise_alarm() {
            items.push(Item::new(Icon::Warning, strings::RAISE_ALARM_ITEM.tr(), Screen::RaiseAlarm));
        }
        if self.cx.model.may_start_drill(self.id()) {
            items.push(Item::new(Icon::Bell, strings::START_DRILL_ITEM.tr(), Screen::StartDrill));
        }
        if self.cx.model.may_manage_alarm(self.id()) {
            items.push(Item::new(Icon::People, strings::ROLL_CALL.tr(), Screen::RollCall(self.id())));
        }
        if self.cx.model.may_list_roll_calls(self.id()) {
            items.push(Item::new(Icon::Clock, strings::PAST_ALARMS.tr(), Screen::PastAlarms(self.id())));
        }
        items
    }

    /// These let the keyboard reach what is above the composer.
    fn staged_file_items(self) -> Vec<Item> {
        let mut items = Vec::new();
        if let Some((as_files, _)) = self.composer.picture_choice(self.cx.model) {
            let label = if as_files { strings::SEND_AS_PICTURES.tr() } else { strings::SEND_AS_FILES.tr() };
            items.push(Item::new(Icon::Image, label, FileAction::ToggleAsFiles));
        }
        if let Some(last) = self.composer.staged(self.cx.model).pop() {
            items.extend(optional(Icon::Edit, strings::DESCRIBE_LAST_PICTURE.tr(), last.describe));
            items.push(Item::new(Icon::Close, strings::REMOVE_LAST_FILE.tr(), FileAction::Remove(last.source)));
        }
        if let Some((label, change)) = self.composer.offer(self.cx).and_then(|offer| offer.button) {
            items.push(Item::new(Icon::Send, label, change));
        }
        items
    }

    fn content_items(self) -> Vec<Item> {
        if !self.is_live() {
            return Vec::new();
        }
        vec![
            Item::new(Icon::Search, strings::SEARCH_HERE.tr(), Screen::Search(Scope::Here)).with_shortcut('f'),
            Item::new(Icon::Pin, strings::PINNED_MESSAGES.tr(), Screen::Messages(List::Pinned)),
            Item::new(Icon::Image, strings::FILES.tr(), Screen::Files),
        ]
    }

    /// The action that starts a meeting; `None` if no meeting URL is set, or if the user cannot post here.
    pub(in crate::app) fn start_meeting(self) -> Option<Action> {
        calls::meeting_url(self.cx.model, self.cx.policy(), self.id()).map(|_| Action::StartMeeting(self.id()))
    }

    fn people_items(self) -> Vec<Item> {
        let mut items = Vec::new();
        items.extend(optional(Icon::Video, strings::START_MEETING.tr(), self.start_meeting()));
        if self.is_live() {
            items.push(Item::new(Icon::Bell, strings::NOTIFICATIONS_ITEM.tr(), Screen::Notify).with_shortcut('m'));
        }
        let Some(room) = self.room() else { return items };
        items.push(Item::new(Icon::People, strings::MEMBERS.tr(), Screen::Members).with_shortcut('u'));
        if rooms::may_add(room) {
            items.push(Item::new(Icon::AddPerson, strings::ADD_PEOPLE.tr(), Screen::Add).with_shortcut('d'));
        }
        items
    }

    fn rare_items(self) -> Vec<Item> {
        let mut items = Vec::new();
        if self.is_live() {
            items.push(Item::new(Icon::Calendar, strings::JUMP_TO_DATE_ITEM.tr(), Screen::Date).with_shortcut('g'));
        }
        items.push(Item::new(Icon::Select, strings::SELECT_MESSAGES.tr(), Input::StartSelection(None)));
        if self.room().is_some_and(|room| room.role >= Role::Moderator) {
            items.push(Item::new(Icon::Settings, strings::ROOM_SETTINGS.tr(), Screen::RoomSettings).with_shortcut('e'));
        }
        items
    }

    fn list_items(self) -> Vec<Item> {
        let mut items = conversations::list_menu(self.cx.model, self.id()).into_items().map(base::MenuItem::convert);
        let pin = items.next().map(|pin: Item| pin.with_shortcut('p'));
        pin.into_iter().chain(items.filter(|_| self.is_live())).collect()
    }

    fn clear_and_report_items(self) -> Vec<Item> {
        let model = self.cx.model;
        let mut items = Vec::new();
        if !is_provisional(self.id()) && model.room(self.id()).is_none_or(|room| room.role.is_member()) {
            let upto = self.conversation().map_or(0, |found| found.last_number);
            items.push(Item::new(
                Icon::Trash,
                strings::CLEAR_CONVERSATION_ITEM.tr(),
                Action::Ask(Question::Clear(upto)),
            ));
        }
        if !is_orphaned(self.id()) {
            items.extend(self.report_items());
        }
        items.into_iter().map(Item::destructive).collect()
    }

    fn report_items(self) -> Vec<Item> {
        let model = self.cx.model;
        let Some(peer) = model.peer(self.id()) else {
            let is_room = model.room(self.id()).is_some_and(|room| !room.is_deleted());
            let report = is_room.then_some(Screen::Report(Reportable::Room));
            return group([optional(Icon::Flag, strings::REPORT_ROOM_ITEM.tr(), report)]);
        };
        group([
            people::toggle_block(model, peer.user).map(|(label, action)| Item::new(Icon::Block, label, action)),
            optional(
                Icon::Flag,
                strings::REPORT_LAST_MESSAGE_ITEM.tr(),
                people::report_newest(model, self.id(), peer.user),
            ),
            Some(Item::new(
                Icon::Flag,
                strings::REPORT_PERSON_ITEM.tr(),
                Screen::Report(Reportable::Person(peer.user)),
            )),
        ])
    }

    fn leave_items(self) -> Vec<Item> {
        let remove = self.cx.model.is_removable(self.id()).then(|| self.remove_room());
        group([
            optional(Icon::Trash, strings::REMOVE_FROM_LIST_ITEM.tr(), remove),
            optional(Icon::Leave, strings::LEAVE_ROOM_ITEM.tr(), self.room().map(|_| Screen::Leave)),
        ])
    }
}

/// The menu of a row.
impl OpenChat<'_> {
    /// The menu of a message or a notice. It is empty for a gap.
    pub fn row_menu(self, row_id: RowId) -> Menu {
        let menu = match self.shown(row_id) {
            Some(RowContent::Message(message, ..) | RowContent::Notice(message, _)) => self.message_menu(message),
            Some(RowContent::Outgoing(outgoing, _)) => self.unsent_menu(outgoing),
            Some(RowContent::Gap | RowContent::Backlog) | None => Menu::of_groups([]),
        };
        let other_reaction = optional(Icon::Plus, strings::REACT_ITEM.tr(), self.react(row_id));
        let subject = self.message(row_id).map(|message| messages::excerpt_of(self.cx.model, message));
        Menu { subject, reactions: self.quick_reactions(row_id), other_reaction, ..menu }
    }

    fn message_menu(self, message: &Message) -> Menu {
        let row_id = RowId::Message(message.number);
        let for_files = files::menu_items(self.cards(row_id), self.attachments(row_id), true);
        let forward = self.stored(row_id).map(|_| Screen::Forward(vec![message.number]));
        let answering = group([
            optional(Icon::Eye, strings::SHOW_MESSAGE.tr(), self.expand(row_id)),
            optional(Icon::Reply, strings::REPLY.tr(), self.reply(row_id)),
            optional(Icon::Thread, strings::VIEW_THREAD.tr(), self.show_thread(row_id)),
            optional(Icon::Edit, strings::EDIT_MESSAGE.tr(), self.edit(row_id)),
            optional(Icon::Share, strings::FORWARD_ITEM.tr(), forward),
        ]);
        let copying_and_files =
            self.copy_text(row_id).into_iter().chain(for_files.common.into_iter().map(|item| item.convert()));
        let for_each_file = for_files.rare.into_iter().map(base::MenuItem::convert).collect();
        let more = [self.marking_items(row_id), for_each_file, self.detail_items(row_id), self.sender_items(message)];

        let model = self.cx.model;
        let may_delete =
            rooms::may_delete(model, self.id(), message) && !model.is_being_deleted(self.id(), message.number);
        let delete = may_delete.then_some(Input::DeleteOne(message.number));
        let destructive = group([optional(Icon::Trash, strings::DELETE_FOR_EVERYBODY_ITEM.tr(), delete)]);
        Menu::new([self.cancel_items(message.number), answering, copying_and_files.collect()], more, destructive)
    }

    /// An item for each change of a message that still waits in the outbox.
    fn cancel_items(self, number: u64) -> Vec<Item> {
        let queued = self.cx.model.pending_changes(self.id(), number).filter(|(_, it)| it.state == WriteState::Queued);
        let item = |(change, outgoing): (PendingChange, &Outgoing)| {
            let label = match change {
                PendingChange::Edit => strings::CANCEL_EDIT,
                PendingChange::Pin => strings::CANCEL_PIN,
                PendingChange::Unpin => strings::CANCEL_UNPIN,
                PendingChange::Deletion => strings::CANCEL_DELETION,
            };
            Item::new(Icon::Close, label.tr(), Action::Send(Command::Discard { key: outgoing.key }))
        };
        queued.map(item).collect()
    }

    fn copy_text(self, row_id: RowId) -> Option<Item> {
        let text = self.shown(row_id)?.text()?;
        Some(Item::new(Icon::Copy, strings::COPY_TEXT.tr(), Action::Copy(text.into())))
    }

    fn marking_items(self, row_id: RowId) -> Vec<Item> {
        let conversation = self.id();
        let stored = self.stored(row_id).map(|message| message.number);
        let link = stored.map(|number| Action::CopyLink(self.cx.model.url(conversation, Some(number))));
        let mark_unread = stored.map(|number| Action::MarkUnreadFrom { conversation, number });
        group([
            self.toggle_pin(row_id).map(|(label, input)| Item::new(Icon::Pin, label, input)),
            optional(Icon::Link, strings::COPY_LINK.tr(), link),
            optional(Icon::Code, strings::COPY_CODE_ITEM.tr(), self.copy_code(row_id)),
            optional(Icon::Unread, strings::MARK_UNREAD_FROM_HERE.tr(), mark_unread),
            Some(Item::new(Icon::Select, strings::SELECT_MESSAGE.tr(), Input::StartSelection(row_id.number()))),
        ])
    }

    fn detail_items(self, row_id: RowId) -> Vec<Item> {
        let first_reaction = self.reactions(row_id).into_iter().next().zip(row_id.number());
        let reactors = first_reaction.map(|(reaction, number)| Screen::Reactors(number, reaction.emoji));
        group([
            optional(Icon::Down, strings::SHOW_MORE.tr(), self.show_more(row_id)),
            optional(Icon::Smile, strings::WHO_REACTED.tr(), reactors),
            optional(Icon::DoubleCheck, strings::READ_BY.tr(), self.show_readers(row_id)),
            optional(Icon::Person, strings::VIEW_PROFILE.tr(), self.show_sender(row_id)),
        ])
    }

    fn copy_code(self, row_id: RowId) -> Option<Input> {
        let formatted = Formatted::parse(self.shown(row_id)?.body()?.text);
        let code = formatted.blocks.iter().find(|block| block.kind == BlockKind::Code)?;
        Some(Action::Copy(formatted.text[code.range.clone()].into()).into())
    }

    fn sender_items(self, message: &Message) -> Vec<Item> {
        let model = self.cx.model;
        let block = people::toggle_block(model, message.sender);
        let label = if model.is_blocked(message.sender) { strings::UNBLOCK_SENDER } else { strings::BLOCK_SENDER };
        let items = group([
            optional(Icon::Flag, strings::REPORT_ITEM.tr(), people::report(model, self.id(), message)),
            block.map(|(_, action)| Item::new(Icon::Block, label.tr(), action)),
        ]);
        items.into_iter().map(Item::destructive).collect()
    }

    fn unsent_menu(self, outgoing: &Outgoing) -> Menu {
        let key = outgoing.key;
        let row_id = RowId::Outgoing(key);
        let is_refused = matches!(outgoing.state, WriteState::Refused(_));
        let is_local = is_refused || outgoing.state == WriteState::Queued;
        // In a read-only conversation, the text would disappear into a composer that is hidden.
        let may_rewrite = is_local && self.why_read_only().is_none();
        let is_forward = matches!(outgoing.write.forwarding(), Some(Forwarding::Copy { .. }));
        let is_text = self.attachments(row_id).is_empty() && self.call_entry(row_id).is_none() && !is_forward;
        // A refused message has lost its place among the others.
        let edit = if is_refused { Compose::Rewrite(key) } else { Compose::EditUnsent(key) };
        let mut items = group([
            optional(
                Icon::Retry,
                strings::RESEND.tr(),
                (may_rewrite && is_refused && !is_forward).then_some(Compose::Resend(key)),
            ),
            optional(Icon::Edit, strings::EDIT_UNSENT.tr(), (may_rewrite && is_text).then_some(edit)),
            self.copy_text(row_id),
            optional(Icon::Code, strings::COPY_CODE_ITEM.tr(), self.copy_code(row_id)),
        ]);
        let for_files = files::menu_items(self.cards(row_id), self.attachments(row_id), false);
        items.extend(for_files.common.into_iter().chain(for_files.rare).map(base::MenuItem::convert));

        let discard = is_local.then_some(Action::Send(Command::Discard { key }));
        Menu::new([items], [], group([optional(Icon::Trash, strings::DISCARD_UNSENT.tr(), discard)]))
    }
}
