//! Order of the conversation list, and the actions on a conversation. Every client takes both from here.

use std::cmp::Reverse;

use wire::v2::Request;
use wire::v2::request::{Hide, Pin};

use super::panel::admin::{AdminScreen, Reportable};
use super::panel::state::{Change, Input, List, Scope, Screen};
use super::{App, Cmd, Msg, Purpose, Tab, blocks, rooms, strings};
use crate::command::Command;
use crate::model::{Model, Record, Role, is_orphaned};

/// Whether the user has pinned a conversation, on any device. A pin that is still in the outbox counts.
pub fn is_pinned(model: &Model, conversation: u64) -> bool {
    model.record(Pin::TABLE, conversation) != 0
}

/// Command that pins or unpins a conversation.
pub fn pin(conversation: u64, pinned: bool) -> Command {
    let record = Record { table: Pin::TABLE.into(), key: conversation, value: pinned.into() };
    Command::write(Request::Pin(Pin { conversation, pinned, seq: 0 }), Some(record))
}

/// Label and input of the action that pins or unpins a conversation. `None` for an orphaned one: the cluster does not
/// know it, so it cannot store a pin for it.
pub fn toggle_pin(model: &Model, conversation: u64) -> Option<(&'static str, Msg)> {
    let pinned = is_pinned(model, conversation);
    let label = if pinned { strings::UNPIN_CONVERSATION } else { strings::PIN_CONVERSATION };
    (!is_orphaned(conversation)).then(|| (label, Msg::Command(pin(conversation, !pinned))))
}

/// Ids of all conversations in the order of the list. Pinned ones come before the others. In each group the one with
/// the newest message is first, and those without a message are last. Notices count only in a room that has nothing
/// else, so that a new room is easy to find. A room that the user was added to leads its group until somebody writes
/// in it, because its summary does not say when that was.
pub fn in_order(model: &Model) -> Vec<u64> {
    let mut all: Vec<_> = model.conversations.values().collect();
    all.sort_by_cached_key(|found| {
        let newest = found.newest().or_else(|| found.messages.values().rfind(|message| message.notice.is_some()));
        Reverse((
            is_pinned(model, found.id),
            model.just_added_by(found.id).is_some(),
            newest.map_or(0, |message| message.id),
            found.id,
        ))
    });
    all.into_iter().map(|found| found.id).collect()
}

/// Whether a conversation belongs into the list. Opening a person creates a direct conversation for both, which must not
/// tell the other one that somebody has looked.
pub fn is_begun(model: &Model, conversation: u64) -> bool {
    model.conversations.get(&conversation).is_some_and(|found| found.last_number > 0 || found.room.is_some())
        || model.outgoing(conversation).next().is_some()
        || is_pinned(model, conversation)
}

/// Ids of the conversations in the list: those that have begun, and those in which the user is about to write.
pub fn listed(app: &App) -> Vec<u64> {
    let is_listed = |&id: &u64| is_in_use(app, id) || (is_begun(&app.model, id) && !is_put_away(app, id));
    in_order(&app.model).into_iter().filter(is_listed).collect()
}

fn is_in_use(app: &App, id: u64) -> bool {
    app.chat.as_ref().is_some_and(|chat| chat.id == id) || !app.drafts.of(id).is_empty() || app.files.has_any(id)
}

/// Whether the user has hidden a conversation, and has not opened it since.
pub fn is_hidden(model: &Model, id: u64) -> bool {
    model.record(Hide::TABLE, id) != 0
}

/// Whether only a search lists a conversation: it is hidden, and has nothing new.
pub(super) fn is_put_away(app: &App, id: u64) -> bool {
    is_hidden(&app.model, id) && !has_unread(&app.model, id) && !is_in_use(app, id)
}

fn has_unread(model: &Model, id: u64) -> bool {
    model.unread(id) > 0 || model.is_marked_unread(id)
}

pub(super) fn mark_read(model: &Model, conversation: u64) -> impl Iterator<Item = Cmd> {
    let read =
        model.conversations.get(&conversation).map(|found| Command::MarkRead { conversation, upto: found.last_number });
    let unmark = model.is_marked_unread(conversation).then(|| Command::mark_unread(conversation, false, model.me()));
    read.into_iter().chain(unmark).map(|command| Cmd::Ask(command, Purpose::Nothing))
}

/// Labels and inputs of the items in the menu of a row of the list.
pub fn list_actions(model: &Model, id: u64) -> Vec<(&'static str, Msg)> {
    let Some(pin) = toggle_pin(model, id) else { return Vec::new() };
    let mark = if has_unread(model, id) {
        (strings::MARK_READ, Msg::MarkRead(vec![id]))
    } else {
        (strings::MARK_UNREAD, Msg::MarkUnread(id))
    };
    vec![pin, mark, (strings::COPY_LINK, Msg::Copy(model.url(id, None))), (strings::HIDE_CONVERSATION, Msg::Hide(id))]
}

/// Labels and inputs of the ways to start a conversation.
pub fn start_actions(app: &App) -> Vec<(&'static str, Msg)> {
    let (show, may_create) = (|screen| Msg::Panel(Input::Show(screen)), rooms::may_create(app));
    let items = [
        Some((strings::FIND_PEOPLE, Msg::Tab(Tab::People))),
        may_create.then(|| (strings::NEW_GROUP, show(Screen::Group))),
        app.model.account.as_ref().map(|own| (strings::NOTES_TO_SELF, Msg::OpenPerson(own.username.clone()))),
        Some((strings::BROWSE_ROOMS, show(Screen::Directory))),
        may_create.then(|| (strings::CREATE_A_ROOM, show(Screen::Create))),
        app.model.is_admin().then(|| (strings::INVITE_PEOPLE, show(AdminScreen::NewInvitation.into()))),
    ];
    items.into_iter().flatten().collect()
}

/// Labels and inputs of the items in the menu above the list.
pub fn main_actions(app: &App) -> Vec<(&'static str, Msg)> {
    let show = |screen| Msg::Panel(Input::Show(screen));
    let unread = app.model.conversations.keys().copied().filter(|&id| has_unread(&app.model, id));
    vec![
        (strings::MENTIONS, show(Screen::Messages(List::Mentions))),
        (strings::MARK_ALL_READ, Msg::MarkRead(unread.collect())),
        (strings::PICTURE_AND_STATUS, show(Screen::Profile)),
        (strings::HELP, show(Screen::Help)),
    ]
}

/// Item in the menu of the open conversation.
#[derive(Debug)]
pub struct Action {
    /// Text of the item.
    pub label: &'static str,
    /// Lowercase letter that chooses the item together with Ctrl, anywhere in the window.
    pub shortcut: Option<char>,
    /// Input to [`super::update()`] when the item is chosen.
    pub msg: Msg,
}

impl Action {
    fn new((label, msg): (&'static str, Msg)) -> Self {
        Self { label, shortcut: None, msg }
    }

    fn show(label: &'static str, screen: impl Into<Screen>) -> Self {
        Self::new((label, Msg::Panel(Input::Show(screen.into()))))
    }

    fn key(self, letter: char) -> Self {
        Self { shortcut: Some(letter), ..self }
    }
}

/// Actions on the open conversation, in the groups of its menu. Empty if none is shown.
pub fn menu(app: &App) -> Vec<Vec<Action>> {
    let is_covered = app.tab == Tab::Settings || app.panel.screen().is_some_and(|screen| !screen.is_of_chat());
    let Some(id) = app.chat.as_ref().filter(|_| !is_covered).map(|chat| chat.id) else { return Vec::new() };
    let [mut content, mut people, mut list, mut last] = [const { Vec::new() }; 4];
    list.extend(toggle_pin(&app.model, id).map(|pin| Action::new(pin).key('p')));
    if app.model.is_removable(id) {
        last.push(Action::new((strings::REMOVE_FROM_LIST_ITEM, Msg::RemoveRoom)));
    } else if !is_orphaned(id) {
        content.extend([
            Action::show(strings::SEARCH_HERE, Screen::Search(Scope::Here)).key('f'),
            Action::show(strings::PINNED_MESSAGES, Screen::Messages(List::Pinned)),
            Action::show(strings::FILES, Screen::Messages(List::Files)),
            Action::show(strings::JUMP_TO_DATE_ITEM, Screen::Date).key('g'),
        ]);
        people.push(Action::show(strings::NOTIFICATIONS_ITEM, Screen::Notify).key('m'));
        list.extend(list_actions(&app.model, id).into_iter().skip(1).map(Action::new));
    }
    content.push(Action::new((strings::SELECT_MESSAGES, Msg::StartSelection(None))));
    if app.model.room(id).is_none_or(|room| room.role.is_member()) {
        last.push(Action::new((strings::CLEAR_CONVERSATION_ITEM, Msg::Clear)));
    }
    if let Some(room) = rooms::open(app) {
        people.push(Action::show(strings::MEMBERS, Screen::Members).key('u'));
        people.extend(rooms::may_add(room).then(|| Action::show(strings::ADD_PEOPLE, Screen::Add).key('d')));
        people.extend(
            (room.role >= Role::Moderator).then(|| Action::show(strings::ROOM_SETTINGS, Screen::Settings).key('e')),
        );
        last.push(Action::show(strings::LEAVE_ROOM_ITEM, Screen::Confirm(Change::Leave)));
    }
    let report = |label, what| (!is_orphaned(id)).then(|| Action::show(label, AdminScreen::NewReport(what)));
    if let Some(user) = app.peer(id).map(|peer| peer.user).filter(|&user| user != app.model.me()) {
        last.extend(blocks::toggle(&app.model, user).map(Action::new));
        last.extend(
            blocks::report_newest(app, user).map(|screen| Action::show(strings::REPORT_LAST_MESSAGE_ITEM, screen)),
        );
        last.extend(report(strings::REPORT_PERSON_ITEM, Reportable::Person(user)));
    } else if app.model.room(id).is_some_and(|room| !room.is_deleted()) {
        last.extend(report(strings::REPORT_ROOM_ITEM, Reportable::Room));
    }
    let staged = super::files::staged_actions(app).map(|(label, input)| Action::new((label, input.into()))).collect();
    [staged, content, people, list, last].into_iter().filter(|group| !group.is_empty()).collect()
}

/// The actions of [`menu`], and those that have only a button and a shortcut.
pub fn actions(app: &App) -> Vec<Action> {
    let mut all = Vec::from_iter(menu(app).into_iter().flatten());
    all.extend(
        super::files::attach(app)
            .filter(|_| !all.is_empty())
            .map(|msg| Action::new((strings::ATTACH_ITEM, msg)).key('o')),
    );
    all
}
