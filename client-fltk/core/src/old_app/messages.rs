//! What is shown with a message beside its text, and what can be done with it: quotes, edits and reactions.

use std::collections::BTreeSet;

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::item::MENTION_ALL;

use super::Chat;
use super::chat::{Missing, RowContent, RowId};
use super::panel::{Input, List, Screen};
use super::{App, Cmd, Confirmation, Msg, Purpose, rooms, strings};
use crate::command::{Answer, Command, Failure};
use crate::format::{BlockKind, Formatted};
use crate::model::{BLOCKED_MESSAGE, Message, Reaction, References, is_orphaned};

/// Lines of a long message that are shown before "Show more". It has at least twice as many.
pub const SHORTENED_LINES: usize = 12;

/// Characters on a line of the widest bubble, roughly.
const LINE_CHARS: usize = 70;

/// Quoted messages that are fetched at once.
const LOADING_MAX: usize = 8;

/// Emoji in the menu of a message. They fit the narrowest phone.
const QUICK_REACTIONS: usize = 6;

/// Bytes of a message that are parsed for a quote or a preview.
const EXCERPT_BYTES: usize = 2048;

/// The message that a reply refers to. It is looked up each time, so it follows an edit or a deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quote {
    /// Number of the message, for [`Msg::Jump`].
    pub number: u64,
    /// Name of its sender; `None` if the message cannot be shown.
    pub sender: Option<String>,
    /// Its beginning on one line, or why it cannot be shown.
    pub text: String,
}

/// The beginning of a message on one line, without markup.
pub fn excerpt(text: &str) -> String {
    strings::one_line(
        &Formatted::parse(&strings::with_files_described(&text[..text.floor_char_boundary(EXCERPT_BYTES)])).text,
    )
}

pub(super) fn message(app: &App, number: u64) -> Option<&Message> {
    app.model.conversations.get(&app.chat.as_ref()?.id)?.messages.get(&number)
}

pub(super) fn references(app: &App, row_id: RowId) -> Option<&References> {
    app.shown(row_id)?.references()
}

/// Ids of those whom a row mentions, for [`crate::mentions::formatted`].
pub fn mentions(app: &App, row_id: RowId) -> Vec<u64> {
    let edit =
        app.chat.as_ref().zip(row_id.number()).and_then(|(chat, number)| app.model.pending_edit(chat.id, number));
    edit.map(|(_, mentions)| mentions).or_else(|| Some(references(app, row_id)?.mentions.clone())).unwrap_or_default()
}

/// The quote above a row, if it is a reply.
pub fn quote(app: &App, row_id: RowId) -> Option<Quote> {
    quote_of(app, Some(references(app, row_id)?.reply_to).filter(|&number| number != 0)?)
}

pub(super) fn quote_of(app: &App, number: u64) -> Option<Quote> {
    let (chat, model) = (app.chat.as_ref()?, &app.model);
    let why = match (message(app, number), chat.missing_quotes.get(&number)) {
        _ if number <= model.conversations.get(&chat.id)?.cleared => strings::QUOTE_HIDDEN,
        (Some(Message { deleted: true, .. }), _) | (None, Some(Missing::Deleted)) => strings::QUOTE_DELETED,
        (Some(message), _) if model.is_collapsed(chat.id, message) => BLOCKED_MESSAGE,
        (Some(message), _) => match model.notice_text(message) {
            Some(text) if message.notice.is_some() => return Some(Quote { number, sender: None, text }),
            _ => return Some(Quote { number, sender: Some(model.name(message.sender)), text: excerpt(&message.text) }),
        },
        (None, _) if chat.loaded.covers(number, number) => strings::QUOTE_DELETED,
        (None, Some(Missing::Offline)) => strings::QUOTE_OFFLINE,
        (None, Some(Missing::Loading) | None) => strings::LOADING,
    };
    Some(Quote { number, sender: None, text: why.to_owned() })
}

/// Requests the quoted messages that are not in memory, those of the newest replies first.
pub(super) fn fetch_quotes(app: &mut App) -> Vec<Cmd> {
    let Some(chat) = &mut app.chat else { return Vec::new() };
    let Some(found) = app.model.conversations.get(&chat.id) else { return Vec::new() };
    let mut free = LOADING_MAX - chat.missing_quotes.values().filter(|&&why| why == Missing::Loading).count();
    let mut wanted = BTreeSet::new();
    for reply in found.messages.values().rev() {
        let number = reply.details().references.reply_to;
        // A message that is only here as a quote does not pull in the whole thread.
        if free > 0
            && number > found.cleared
            && !found.messages.contains_key(&number)
            && chat.loaded.covers(reply.number, reply.number)
            && !chat.loaded.covers(number, number)
            && !chat.missing_quotes.contains_key(&number)
        {
            free -= usize::from(wanted.insert(number));
        }
    }
    let conversation = chat.id;
    let ask = |number: u64| {
        chat.missing_quotes.insert(number, Missing::Loading);
        let command = Command::History { conversation, before: number.saturating_add(1), limit: 1 };
        Cmd::Ask(command, Purpose::Quote { conversation, number })
    };
    wanted.into_iter().map(ask).collect()
}

pub(super) fn quote_fetched(app: &mut App, conversation: u64, number: u64, outcome: &Result<Answer, Failure>) {
    let is_held = message(app, number).is_some();
    let Some(chat) = app.chat.as_mut().filter(|chat| chat.id == conversation) else { return };
    let is_known = app.model.conversations.get(&conversation).is_some_and(|found| found.spans.covers(number, number));
    match outcome {
        _ if is_held => chat.missing_quotes.remove(&number),
        Ok(_) if is_known => chat.missing_quotes.insert(number, Missing::Deleted),
        _ => chat.missing_quotes.insert(number, Missing::Offline),
    };
}

/// Whether a row is outlined: a prompt asks to delete it, the panel is about it, or else the user has jumped to it.
pub fn is_marked(app: &App, row_id: RowId) -> bool {
    if let Some(Confirmation::Delete(numbers)) = &app.prompt {
        return row_id.number().is_some_and(|number| numbers.contains(&number));
    }
    let marked = match app.panel.screen() {
        Some(&(Screen::Emoji(Some(number), _) | Screen::Forward(number) | Screen::Reactors(number, _))) => Some(number),
        _ => app.chat.as_ref().and_then(|chat| chat.target),
    };
    marked.is_some_and(|number| row_id == RowId::Message(number))
}

/// Word before the time of a row that was edited.
pub fn edit_label(app: &App, row_id: RowId) -> Option<&'static str> {
    let number = row_id.number()?;
    match app.model.pending_edit(app.chat.as_ref()?.id, number) {
        Some(_) => Some(strings::EDIT_QUEUED),
        None => (message(app, number)?.details().edited_ms != 0).then_some(strings::EDITED),
    }
}

/// The conversation and message of a row, if the cluster still lets the user see it.
fn stored(app: &App, row_id: RowId) -> Option<(u64, &Message)> {
    let (RowContent::Message(message, ..), id) = (app.shown(row_id)?, app.chat.as_ref()?.id) else { return None };
    (!is_orphaned(id) && !app.model.is_removable(id)).then_some((id, message))
}

/// Line at the top of a message that is forwarded or pinned.
pub fn label(app: &App, row_id: RowId) -> Option<&'static str> {
    let details = message(app, row_id.number()?)?.details();
    match (details.references.forwarded, details.pinned) {
        (true, true) => Some(strings::FORWARDED_AND_PINNED),
        (true, false) => Some(strings::FORWARDED),
        (false, pinned) => pinned.then_some(strings::PINNED),
    }
}

/// Label and input of the link to the replies of a row, if it has any.
pub fn replies(app: &App, row_id: RowId) -> Option<(String, Msg)> {
    let (_, message) = stored(app, row_id).filter(|(_, message)| message.details().replies > 0)?;
    Some((
        strings::reply_count(message.details().replies),
        Msg::Panel(Input::Show(Screen::Messages(List::Replies(message.number)))),
    ))
}

/// Input that shows the rest of a long message, of which views show [`SHORTENED_LINES`] until then.
pub fn show_more(app: &App, row_id: RowId) -> Option<Msg> {
    let (number, text) = (row_id.number()?, app.shown(row_id)?.body()?.text);
    let lines = text.lines().flat_map(|line| line.chars().chain([' ']).step_by(LINE_CHARS));
    (lines.take(2 * SHORTENED_LINES).count() == 2 * SHORTENED_LINES && !app.chat.as_ref()?.expanded.contains(&number))
        .then_some(Msg::Expand(number))
}

/// Input that shows the card of the person who has sent a row, unless that is the user.
pub fn show_sender(app: &App, row_id: RowId) -> Option<Msg> {
    show_person(app.shown(row_id)?.body()?.by?)
}

/// Input for a click on the name of a user; `None` for `@all`.
pub fn show_person(user: u64) -> Option<Msg> {
    (user != MENTION_ALL).then_some(Msg::Panel(Input::Show(Screen::Person(user))))
}

/// Name above a message. A display name comes with the user name if it could be taken for that of another member. In a
/// room whose members this device does not fetch, any could.
pub fn sender_name(app: &App, conversation: u64, user: u64) -> String {
    let is_large = app.model.room(conversation).is_some_and(|room| room.settings.size > PEOPLE_PER_REPLY_MAX as u64);
    let is_bot = app.model.people.get(&user).is_some_and(|person| person.bot);
    if is_large && !is_bot { app.model.sender_name(conversation, user) } else { app.model.name(user) }
}

/// Says so, once, if the message that the user has jumped to turns out to be deleted.
pub(super) fn check_target(app: &mut App) {
    let is_deleted = |chat: &Chat| {
        chat.target
            .is_some_and(|number| message(app, number).map_or(chat.loaded.covers(number, number), |it| it.deleted))
    };
    if app.chat.as_ref().is_some_and(is_deleted) {
        app.chat.iter_mut().for_each(|chat| chat.target = None);
        app.notice = Some(strings::TARGET_DELETED.to_owned());
    }
}

fn may_pin(app: &App) -> bool {
    may_write(app) && rooms::open(app).is_none_or(|room| room.may_address_all())
}

/// Reactions to a row, including the user's pending ones.
pub fn reactions(app: &App, row_id: RowId) -> Vec<Reaction> {
    match (&app.chat, app.shown(row_id)) {
        (Some(chat), Some(RowContent::Message(message, ..))) => app.model.reactions(chat.id, message),
        _ => Vec::new(),
    }
}

/// Adds the user's reaction to a message, or removes it if they have it.
pub(super) fn toggle_reaction(app: &App, number: u64, emoji: &str) -> Option<Cmd> {
    let has_it = reactions(app, RowId::Message(number)).iter().any(|one| one.own && one.emoji == emoji);
    Some(Cmd::Ask(Command::react(app.chat.as_ref()?.id, number, emoji, !has_it), Purpose::ReportFailure))
}

fn may_write(app: &App) -> bool {
    let is_open = app.chat.as_ref().is_some_and(|chat| rooms::why_disabled(app, chat.id).is_none());
    is_open && rooms::why_read_only(app).is_none()
}

pub(super) fn may_edit(app: &App, message: &Message) -> bool {
    message.sender == app.model.me() && !message.is_cut() && may_write(app)
}

/// Input that replies to a row; `None` if that is not possible.
pub fn reply(app: &App, row_id: RowId) -> Option<Msg> {
    let RowContent::Message(message, ..) = app.shown(row_id)? else { return None };
    may_write(app).then_some(Msg::Reply(message.number))
}

/// Input that edits a row; `None` if that is not possible.
pub fn edit(app: &App, row_id: RowId) -> Option<Msg> {
    let RowContent::Message(message, ..) = app.shown(row_id)? else { return None };
    may_edit(app, message).then_some(Msg::Edit(message.number))
}

/// Input that opens the emoji picker for a row; `None` if the user cannot react. Announcements allow reactions.
pub fn react(app: &App, row_id: RowId) -> Option<Msg> {
    let RowContent::Message(message, ..) = app.shown(row_id)? else { return None };
    let is_live_room = rooms::open(app).is_some_and(|room| !room.settings.archived);
    (is_live_room || may_write(app)).then_some(Msg::Panel(Input::Show(Screen::Emoji(Some(message.number), None))))
}

/// Emoji and inputs for a reaction straight from the menu of a row; empty if the user cannot react.
pub fn quick_reactions(app: &App, row_id: RowId) -> Vec<(String, Msg)> {
    let Some(number) = react(app, row_id).and(row_id.number()) else { return Vec::new() };
    let item = |emoji: &str| (emoji.to_owned(), Msg::React { number, emoji: emoji.to_owned() });
    crate::emoji::recent(&app.model).into_iter().take(QUICK_REACTIONS).map(item).collect()
}

/// Labels and inputs of the first items in the menu of a row.
pub(super) fn actions(app: &App, row_id: RowId) -> impl Iterator<Item = (&'static str, Msg)> {
    let first = reactions(app, row_id).into_iter().next().zip(row_id.number());
    let reactors = first.map(|(first, number)| Msg::Panel(Input::Show(Screen::Reactors(number, first.emoji))));
    let code = app.shown(row_id).and_then(|content| content.body()).and_then(|body| {
        let formatted = Formatted::parse(body.text);
        let code = formatted.blocks.iter().find(|block| block.kind == BlockKind::Code)?;
        Some(Msg::Copy(formatted.text[code.range.clone()].to_owned()))
    });
    let stored = stored(app, row_id);
    let is_pinned = stored.is_some_and(|(_, message)| message.details().pinned);
    let items = [
        (strings::REPLY, reply(app, row_id)),
        (strings::REACT_ITEM, react(app, row_id)),
        (strings::EDIT_MESSAGE, edit(app, row_id)),
        (strings::FORWARD_ITEM, stored.map(|(_, message)| Msg::Panel(Input::Show(Screen::Forward(message.number))))),
        (
            if is_pinned { strings::UNPIN_MESSAGE } else { strings::PIN_MESSAGE },
            stored
                .filter(|_| may_pin(app))
                .map(|(id, message)| Msg::Command(Command::pin_message(id, message.number, !is_pinned))),
        ),
        (strings::SHOW_REPLIES, replies(app, row_id).map(|(_, msg)| msg)),
        (strings::SHOW_MORE, show_more(app, row_id)),
        (strings::VIEW_PROFILE, show_sender(app, row_id)),
        (strings::WHO_REACTED, reactors),
        (strings::COPY_LINK, stored.map(|(id, message)| Msg::Copy(app.model.url(id, Some(message.number))))),
        (strings::COPY_CODE_ITEM, code),
    ];
    items.into_iter().filter_map(|(label, msg)| Some((label, msg?)))
}

/// Label and input of the button that jumps to the first unread mention in the open conversation.
pub fn first_mention(app: &App) -> Option<(String, Msg)> {
    let conversation = app.chat.as_ref()?.id;
    let number = app.model.conversations.get(&conversation)?.unread_mentions(app.model.me()).next()?;
    Some((mention_badge(app, conversation)?, Msg::Jump { conversation, number }))
}

/// Text of the badge for the unread mentions in a conversation, such as `@2`.
pub(super) fn mention_badge(app: &App, conversation: u64) -> Option<String> {
    match app.model.mention_count(conversation) {
        0 => None,
        wire::limits::UNREAD_MENTIONS_MAX => Some("@99+".to_owned()),
        count => Some(format!("@{count}")),
    }
}
