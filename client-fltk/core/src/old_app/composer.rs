//! What the composer is used for, and the texts in and around it. [`super::sending`] handles Enter.

use std::collections::BTreeMap;

use super::chat::{Composing, RowId};
use super::rooms::why_disabled;
use super::{App, Cmd, Msg, files, messages, strings};
use crate::model::DraftState;

/// Text in the composer of the open conversation.
pub fn text(app: &App) -> &str {
    app.chat.as_ref().map_or("", |chat| match &chat.composing {
        Composing::Edit(_, text) => text,
        Composing::New | Composing::Reply(_) => app.drafts.of(chat.id),
    })
}

/// Records the text in the composer of the open conversation.
pub(super) fn set_text(app: &mut App, text: &str) {
    match app.chat.as_mut().map(|chat| (chat.id, &mut chat.composing)) {
        Some((_, Composing::Edit(_, edited))) => *edited = text.into(),
        Some((id, _)) => _ = app.drafts.write(id, text, app.now_ms),
        None => {}
    }
}

/// Changes what the composer is used for, and shows the text that belongs to that.
pub(super) fn switch(app: &mut App, composing: Composing) -> Vec<Cmd> {
    let Some(chat) = &mut app.chat else { return Vec::new() };
    (chat.composing, chat.completion, app.prompt) = (composing, None, None);
    vec![Cmd::Write { conversation: chat.id, text: text(app).to_owned() }]
}

/// Begins to edit one of the user's messages.
pub(super) fn edit(app: &mut App, number: u64) -> Vec<Cmd> {
    let Some(body) = app.shown(RowId::Message(number)).and_then(|content| content.body()) else { return Vec::new() };
    let (text, mentions) = (body.text.into(), messages::mentions(app, RowId::Message(number)));
    app.chat.iter_mut().for_each(|chat| chat.chosen.extend(&mentions));
    let mut cmds = switch(app, Composing::Edit(number, text));
    cmds.push(Cmd::Reveal(number));
    cmds
}

/// Input for the Up arrow in the empty composer, which edits the user's last message; `None` if there is none.
pub fn edit_last(app: &App) -> Option<Msg> {
    let chat = app.chat.as_ref().filter(|chat| chat.composing == Composing::New)?;
    let messages = app.model.conversations.get(&chat.id)?.messages.values();
    // While a later message is pending, an older one is not what the user means.
    let last = messages.rev().find(|message| message.sender == app.model.me() && !message.deleted)?;
    (messages::may_edit(app, last) && app.model.outgoing(chat.id).next().is_none()).then_some(Msg::Edit(last.number))
}

/// Title and text of the bar above the composer during a reply or an edit. [`Msg::CancelComposing`] closes it.
pub fn context(app: &App) -> Option<(String, String)> {
    match app.chat.as_ref()?.composing {
        Composing::New => None,
        Composing::Reply(number) => {
            let quote = messages::quote_of(app, number)?;
            Some((
                quote.sender.map_or_else(|| strings::REPLY.to_owned(), |name| strings::replying_to(&name)),
                quote.text,
            ))
        }
        Composing::Edit(number, _) => Some((strings::EDITING.to_owned(), messages::quote_of(app, number)?.text)),
    }
}

/// Text in the empty composer of a conversation.
pub fn placeholder(app: &App, conversation: u64) -> String {
    match (why_disabled(app, conversation), app.model.title(conversation).as_str()) {
        (Some(why), _) => why.to_owned(),
        (None, strings::NOTES_TO_SELF) => strings::PLACEHOLDER_NOTES.to_owned(),
        (None, title) => strings::placeholder_for(&title),
    }
}

/// Copies the replies, edits and files of all composers into their drafts.
pub(super) fn record(app: &mut App) {
    let closed = app.unfinished.iter().map(|(&id, (composing, chosen))| (id, composing, chosen));
    let all = closed.chain(app.chat.iter().map(|chat| (chat.id, &chat.composing, &chat.chosen)));
    let mut states = BTreeMap::from_iter(all.map(|(id, composing, chosen)| {
        (id, DraftState { composing: composing.clone(), chosen: chosen.clone(), ..DraftState::default() })
    }));
    files::drafted(app).for_each(|(id, file)| states.entry(id).or_default().files.push(file));
    app.drafts.set_states(states, app.now_ms);
}

/// The inverse of [`record`], for one conversation.
pub(super) fn restore(app: &mut App, conversation: u64) {
    let DraftState { composing, chosen, files, .. } = app.drafts.state(conversation);
    files::restore(app, conversation, files);
    match app.chat.as_mut().filter(|chat| chat.id == conversation) {
        Some(chat) => (chat.composing, chat.chosen) = (composing, chosen),
        None => _ = app.unfinished.insert(conversation, (composing, chosen)),
    }
}
