//! What the composer is used for, and the texts in and around it. [`super::sending`] handles Enter.

use super::chat::RowId;
use super::sending::long_draft;
use super::{App, Cmd, Msg, messages, strings};
use crate::model::{Text, is_orphaned};

/// What Enter does with the text in the composer.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Composing {
    /// Sends a message.
    #[default]
    New,
    /// Sends a reply to the message with this number.
    Reply(u64),
    /// Edits the message with this number. The text in the composer is kept here, so that the draft stays.
    Edit(u64, Text),
}

/// Text in the composer of the open conversation.
pub(super) fn text(app: &App) -> &str {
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

/// Why the composer of a conversation is disabled: nobody could receive a message. See also
/// [`rooms::why_read_only`](super::rooms::why_read_only), which hides it.
pub fn why_disabled(app: &App, conversation: u64) -> Option<&'static str> {
    if is_orphaned(conversation) {
        return Some(strings::PLACEHOLDER_ORPHANED);
    }
    app.peer(conversation).filter(|person| person.gone).map(|_| strings::PLACEHOLDER_GONE)
}

/// Text in the empty composer of a conversation.
pub fn placeholder(app: &App, conversation: u64) -> String {
    match (why_disabled(app, conversation), app.model.title(conversation).as_str()) {
        (Some(why), _) => why.to_owned(),
        (None, "Notes") => strings::PLACEHOLDER_NOTES.to_owned(),
        (None, title) => strings::placeholder_for(&title),
    }
}

/// Error of the last action, or else a hint about the text in the composer, or why a message was refused.
pub fn notice(app: &App) -> Option<String> {
    let draft = || long_draft(app.drafts.of(app.chat.as_ref()?.id));
    // A refused message may stay for days, and must not hide who is typing.
    let refusal = || app.refusal().filter(|_| app.chat.as_ref().and_then(|chat| app.typing(chat.id)).is_none());
    app.notice.clone().or_else(draft).or_else(refusal)
}
