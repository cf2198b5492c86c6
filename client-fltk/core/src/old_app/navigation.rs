//! Opening and closing conversations, and the search field of the list.

use wire::names::found_by;
use wire::v2::{Request, request};

use super::chat::Composing;
use super::{
    App, Chat, Cmd, Listed, Msg, PEOPLE_PAGE, Purpose, Search, Tab, composer, conversations, sending, strings,
};
use crate::command::Command;

/// Public rooms that the search field asks for.
const FOUND_ROOMS_MAX: u64 = 20;

/// Opens a conversation, and closes whatever covers it.
pub(super) fn open(app: &mut App, id: u64) -> Vec<Cmd> {
    if app.tab == Tab::Settings {
        app.tab = Tab::Chats;
    }
    let mut cmds = Vec::new();
    if !app.search.text.is_empty() {
        cmds.extend(end_search(app));
    }
    app.prompt = None;
    app.notice = None;
    app.opening = None;
    app.panel.close();
    if app.model.is_marked_unread(id) {
        cmds.push(Cmd::Ask(Command::mark_unread(id, false, app.model.me()), Purpose::Nothing));
    }
    if conversations::is_hidden(&app.model, id) {
        cmds.push(Cmd::Ask(Command::hide(id, false), Purpose::Nothing));
    }
    if app.chat.as_ref().is_some_and(|chat| chat.id == id) {
        cmds.push(Cmd::FocusFirst);
        return cmds;
    }
    cmds.extend(sending::stop_typing(app));
    app.model.trim(Some(id));
    close_chat(app);
    let ((composing, chosen), position) =
        (app.unfinished.remove(&id).unwrap_or_default(), app.positions.get(&(id, None)).copied().flatten());
    app.chat = Some(Chat { composing, chosen, position: position.into(), ..Chat::open(&app.model, id) });
    let text = composer::text(app).to_owned();
    cmds.extend([position.map_or(Cmd::ShowChat, Cmd::ShowAt), Cmd::Write { conversation: id, text }]);
    cmds
}

/// Sends a request whose answer opens something. It supersedes any earlier one.
pub(super) fn ask_to_open(app: &mut App, command: Command, purpose: Purpose) -> Cmd {
    app.opening = Some(purpose.clone());
    Cmd::Ask(command, purpose)
}

/// Opens a conversation at a message.
pub(super) fn jump(app: &mut App, conversation: u64, number: u64) -> Vec<Cmd> {
    if app.model.conversations.get(&conversation).is_none_or(|found| number <= found.cleared) {
        app.notice = Some(strings::MESSAGE_HIDDEN.to_owned());
        return Vec::new();
    }
    keep_position(app);
    let mut panel = std::mem::take(&mut app.panel);
    let mut cmds = open(app, conversation);
    if app.is_wide && panel.move_search_beside() {
        // Focus stays in the panel. Filling the composer takes it away, where Enter would send the draft.
        cmds.retain(|cmd| *cmd != Cmd::FocusFirst);
        cmds.extend(cmds.iter().any(|cmd| matches!(cmd, Cmd::Write { .. })).then_some(Cmd::FocusFirst));
    } else {
        panel.close();
    }
    app.panel = panel;
    app.chat.iter_mut().for_each(|chat| chat.target = Some(number));
    cmds.push(Cmd::ShowMessage(number));
    cmds
}

/// Closes the conversation and the panel.
pub(super) fn uncover(app: &mut App) {
    app.prompt = None;
    app.opening = None;
    close_chat(app);
    app.panel.close();
}

pub(super) fn close_chat(app: &mut App) {
    keep_position(app);
    let Some(chat) = app.chat.take() else { return };
    app.positions.insert((chat.id, None), chat.position.get());
    if chat.composing != Composing::New || !chat.chosen.is_empty() {
        app.unfinished.insert(chat.id, (chat.composing, chat.chosen));
    }
}

/// Notes the scroll position of the place that the user is about to leave.
pub(super) fn keep_position(app: &mut App) {
    app.positions.extend(app.chat.as_ref().map(|chat| ((chat.id, chat.target), chat.position.get())));
}

/// Ends a search, so that the list shows everybody again.
pub(super) fn end_search(app: &mut App) -> Vec<Cmd> {
    app.search.text.clear();
    search(app)
}

pub(super) fn search(app: &mut App) -> Vec<Cmd> {
    let text = std::mem::take(&mut app.search.text);
    let awaits_rooms = app.tab != Tab::People && !text.trim().is_empty();
    app.search = Search { text, awaits_rooms, serial: app.search.serial + 1, ..Search::default() };
    let rooms =
        request::Rooms { pattern: &strings::pattern(&app.search.text), limit: FOUND_ROOMS_MAX, ..Default::default() };
    let rooms = awaits_rooms.then(|| Cmd::Ask(Command::read(Request::Rooms(rooms)), Purpose::Rooms(app.search.serial)));
    rooms.into_iter().chain((awaits_rooms || app.tab == Tab::People).then(|| ask_people(app))).collect()
}

/// Input for Enter in the search field, once there is a row for it: the person with exactly that user name, or else the first.
pub(super) fn poll_submitted(app: &mut App) -> Option<Msg> {
    let (listed, typed) = app.search.is_submitted.then(|| (app.listed(), found_by(app.search.text.trim())))?;
    let is_exact = |row: &Listed<'_>| {
        let person = match *row {
            Listed::Person(person) if app.tab == Tab::People => Some(person),
            Listed::Conversation(id) => app.peer(id),
            _ => None,
        };
        person.is_some_and(|person| found_by(&person.username) == typed)
    };
    let chosen = listed.iter().copied().filter(is_exact).chain(listed.iter().copied()).find_map(Listed::chosen);
    app.search.is_submitted = chosen.is_none() && app.search.is_waiting() && !typed.is_empty();
    chosen
}

/// Requests the next page of the current search.
pub(super) fn ask_people(app: &mut App) -> Cmd {
    app.search.awaits_people = true;
    let (skip, serial) = (app.search.people.len() as u64, app.search.serial);
    let pattern = strings::pattern(&app.search.text);
    Cmd::Ask(
        Command::read(Request::Users(request::Users { pattern: &pattern, skip, limit: PEOPLE_PAGE })),
        Purpose::People { serial },
    )
}
