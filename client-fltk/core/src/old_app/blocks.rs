//! Blocking and reporting, as the menus of conversations, messages and members offer them.

use super::chat::RowId;
use super::panel::admin::{Action, AdminScreen, Reportable};
use super::panel::state::Input;
use super::{App, Msg, strings};
use crate::command::Command;
use crate::model::{Message, Model, is_orphaned};

/// Label and message of the action that blocks or unblocks a user; `None` if that is not possible.
pub fn toggle(model: &Model, user: u64) -> Option<(&'static str, Msg)> {
    let is_live = model.people.get(&user).is_some_and(|person| !person.gone);
    let user =
        if model.record(wire::v2::request::Block::TABLE, user) == 0 { model.responsible_for(user) } else { user };
    let (is_blocked, is_other) = (model.is_blocked(user), is_live && user != model.me());
    let is_offered = (is_other || is_blocked) && !is_orphaned(user);
    is_offered.then(|| match is_blocked {
        true => (strings::UNBLOCK, Msg::Command(Command::block(user, false))),
        false => (strings::BLOCK, Msg::Panel(Input::Show(AdminScreen::Confirm(Action::Block(user)).into()))),
    })
}

/// Screen that reports a message of the open conversation; `None` if it cannot be reported.
pub fn report(app: &App, message: &Message) -> Option<AdminScreen> {
    let (model, id) = (&app.model, app.chat.as_ref()?.id);
    let is_others = message.notice.is_none() && !message.deleted && message.sender != model.me();
    (is_others && !is_orphaned(id)).then_some(AdminScreen::NewReport(Reportable::Message(message.number)))
}

/// Screen that reports a user's newest message in the open conversation, if one is in memory.
pub fn report_newest(app: &App, user: u64) -> Option<AdminScreen> {
    let messages = app.model.conversations.get(&app.chat.as_ref()?.id)?.messages.values();
    messages.rev().filter(|message| message.sender == user).find_map(|message| report(app, message))
}

/// Input that expands a row of the open conversation; `None` unless it is a collapsed message of a blocked user.
pub fn expand(app: &App, row_id: RowId) -> Option<Msg> {
    let (chat, RowId::Message(number)) = (app.chat.as_ref()?, row_id) else { return None };
    let message = app.model.conversations.get(&chat.id)?.messages.get(&number)?;
    (app.model.is_collapsed(chat.id, message) && !chat.expanded.contains(&number)).then_some(Msg::Expand(number))
}

/// Labels and messages of the items that these features add to the menu of a message.
pub fn message_actions(app: &App, message: &Message) -> Vec<(String, Msg)> {
    let show = expand(app, RowId::Message(message.number)).map(|msg| (strings::SHOW_MESSAGE.to_owned(), msg));
    let report =
        report(app, message).map(|screen| (strings::REPORT_ITEM.to_owned(), Msg::Panel(Input::Show(screen.into()))));
    let block = toggle(&app.model, message.sender).map(|(verb, msg)| (strings::sender_action(&verb), msg));
    [show, report, block].into_iter().flatten().collect()
}

/// Id of the user whom a report is about, if this client knows it.
pub(super) fn reported_user(app: &App, what: Reportable) -> Option<u64> {
    let user = match what {
        Reportable::Message(number) => {
            app.model.conversations.get(&app.chat.as_ref()?.id)?.messages.get(&number)?.sender
        }
        Reportable::Room => return None,
        Reportable::Person(user) => user,
    };
    Some(app.model.responsible_for(user))
}
