//! The list of people that opens when `@` is typed in the composer.

use wire::limits::{NAME_CHARS_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::names::{Pattern, found_by};
use wire::v2::item::MENTION_ALL;
use wire::v2::{Request, request};

use super::chat::{Candidate, Completion};
use super::{App, Cmd, Purpose, composer, rooms, strings};
use crate::command::{Command, ListedMember};
use crate::format::mention_starts;
use crate::mentions::ALL;
use crate::model::Role;

/// People in the list.
const SHOWN_MAX: usize = 6;

/// Members to ask for. The node does not rank them, so the best match may be far down.
const FETCHED_MAX: u64 = 50;

impl Completion {
    /// Adds a person after those who match at least as well: `@ann` means ann rather than anna, and anna rather than joanna.
    fn offer(&mut self, user: u64, username: &str, nickname: &str) {
        if self.candidates.iter().any(|known| known.user == user) {
            return;
        }
        let [typed, name, shown] = [&self.typed, username, nickname].map(found_by);
        let matches =
            [name == typed, [&*name, &shown].into_iter().chain(shown.split(' ')).any(|it| it.starts_with(&typed))];
        // Everybody is chosen by default only if all of that word was typed.
        let rank =
            matches.into_iter().take_while(|&is_match| !is_match || (user == MENTION_ALL && name != typed)).count();
        // No row moves under a selection that the user has made.
        let at = self.candidates.iter().take_while(|known| known.rank <= rank || self.selected > 0).count();
        let detail = if nickname == username { String::new() } else { nickname.to_owned() };
        self.candidates.insert(at, Candidate { user, rank, mention: format!("@{username}"), detail });
        self.candidates.truncate(SHOWN_MAX);
    }
}

/// The list, while it is shown. Enter and Tab then choose, and the arrow keys select.
pub fn shown(app: &App) -> Option<&Completion> {
    // After a space the list waits for the rest of a name.
    app.chat.as_ref()?.completion.as_ref().filter(|list| !list.candidates.is_empty() && !list.typed.ends_with(' '))
}

/// Follows a change of the composer's text, after which the caret is at the byte `caret`.
pub(super) fn typed(app: &mut App, text: &str, caret: usize) -> Option<Cmd> {
    let previous = app.chat.as_mut()?.completion.take();
    let caret = text.floor_char_boundary(caret);
    let line = text.ceil_char_boundary(caret.saturating_sub(NAME_CHARS_MAX));
    let start = mention_starts(&text[..caret]).next_back().filter(|&start| start >= line)?;
    let typed = &text[start + 1..caret];
    let goes_on = previous.is_some_and(|list| list.range.start == start && !list.candidates.is_empty());
    if typed.starts_with(' ') || typed.contains('\n') || (typed.contains(' ') && !goes_on) {
        return None;
    }
    let (model, room) = (&app.model, rooms::open(app));
    let (found, pattern) = (model.conversations.get(&app.chat.as_ref()?.id)?, Pattern::parse(typed));
    let mut list = Completion { range: start..caret, typed: typed.to_owned(), candidates: Vec::new(), selected: 0 };
    // Those who have written last come first. The node adds the other members.
    let senders = found.messages.values().rev().take(200).map(|message| message.sender);
    let mut seen = vec![model.me()];
    for user in senders.chain(found.members.keys().copied()) {
        if let Some(person) = model.people.get(&user).filter(|person| !person.gone && !seen.contains(&user)) {
            seen.push(user);
            if pattern.matches(&person.username) || pattern.matches(&person.nickname) {
                list.offer(user, &person.username, &person.nickname);
            }
        }
    }
    let may_mention_all =
        room.is_some_and(|room| room.settings.size <= SMALL_ROOM_MEMBERS_MAX || room.role >= Role::Moderator);
    if may_mention_all && ALL.starts_with(typed) {
        list.candidates.truncate(SHOWN_MAX - 1);
        list.offer(MENTION_ALL, ALL, strings::EVERYBODY);
    }
    let members = Command::read(Request::Members(request::Members {
        conversation: found.id,
        pattern: typed,
        limit: FETCHED_MAX,
        ..Default::default()
    }));
    let ask = room.map(|_| Cmd::Ask(members, Purpose::Completion { conversation: found.id, typed: typed.to_owned() }));
    app.chat.as_mut()?.completion = Some(list);
    ask
}

/// Adds the members whom the node has found for `typed`.
pub(super) fn listed(app: &mut App, conversation: u64, typed: &str, members: &[ListedMember]) {
    let me = app.model.me();
    let chat = app.chat.as_mut().filter(|chat| chat.id == conversation);
    if let Some(list) = chat.and_then(|chat| chat.completion.as_mut()).filter(|list| list.typed == typed) {
        let others = members.iter().map(|member| &member.person).filter(|person| person.user != me);
        others.for_each(|person| list.offer(person.user, &person.username, &person.nickname));
    }
}

/// Moves the selection by so many rows, around the ends.
pub(super) fn step(app: &mut App, rows: i32) {
    if let Some(list) = app.chat.as_mut().and_then(|chat| chat.completion.as_mut()) {
        list.selected = (list.selected as i32 + rows).rem_euclid(list.candidates.len().max(1) as i32) as usize;
    }
}

/// Inserts the candidate with this index, or else the selected one.
pub(super) fn choose(app: &mut App, index: Option<usize>) -> Option<Vec<Cmd>> {
    let list = app.chat.as_mut()?.completion.take()?;
    let (Candidate { user, mention, .. }, text) =
        (list.candidates.get(index.unwrap_or(list.selected))?, composer::text(app));
    let (before, after) = (text.get(..list.range.start)?, text.get(list.range.end..)?);
    let caret = before.len() + mention.len() + 1;
    let text = format!("{before}{mention} {}", after.strip_prefix(' ').unwrap_or(after));
    composer::set_text(app, &text);
    let chat = app.chat.as_mut()?;
    chat.chosen.push(*user);
    Some(vec![Cmd::Write { conversation: chat.id, text }, Cmd::Caret(caret)])
}
