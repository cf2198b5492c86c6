//! The lists that open in the composer, of people after `@` and of emoji after `:`, and who is not there to be mentioned.

use std::ops::Range;

use wire::limits::NAME_CHARS_MAX;
use wire::names::{Pattern, found_by};
use wire::v2::item::MENTION_ALL;
use wire::v2::{Request, request};

use super::chat::{Candidate, Completion};
use super::{App, Cmd, Purpose, composer, rooms, strings};
use crate::command::{Answer, Command, Failure, ListedMember};
use crate::emoji;
use crate::format::mention_starts;
use crate::mentions::{self, ALL};
use crate::model::{Model, Person};

/// People in the list.
const SHOWN_MAX: usize = 6;

/// Members to ask for. The node does not rank them, so the best match may be far down.
const FETCHED_MAX: u64 = 50;

/// Bytes of the longest text whose mentions are checked after every input.
const CHECKED_BYTES_MAX: usize = 2048;

impl Completion {
    /// Adds a person after those who match at least as well: `@ann` means ann rather than anna, and anna rather than joanna.
    fn offer(&mut self, model: &Model, user: u64, username: &str, nickname: &str) {
        if self.candidates.iter().any(|known| known.user == Some(user)) {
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
        let (inserted, other) =
            mentions::display_name(model, user).map_or((username, nickname), |shown| (shown, username));
        let detail = if inserted == other { String::new() } else { other.to_owned() };
        self.candidates.insert(at, Candidate { user: Some(user), rank, mention: format!("@{inserted}"), detail });
        self.candidates.truncate(SHOWN_MAX);
    }
}

/// The list, while it is shown. Enter and Tab then choose, and the arrow keys select.
pub fn shown(app: &App) -> Option<&Completion> {
    // After a space the list waits for the rest of a name.
    app.chat.as_ref()?.completion.as_ref().filter(|list| !list.candidates.is_empty() && !list.typed.ends_with(' '))
}

/// Follows a change of the composer's text, after which the caret is at the byte `caret`.
pub(super) fn typed(app: &mut App, text: &str, caret: usize) -> Vec<Cmd> {
    let caret = text.floor_char_boundary(caret);
    offer_emoji(app, &text[..caret]).or_else(|| offer_people(app, text, caret)).unwrap_or_default()
}

/// Lists the emoji for `:name` before the caret, or replaces `:name:` at once.
fn offer_emoji(app: &mut App, before: &str) -> Option<Vec<Cmd>> {
    let open = before.strip_suffix(':').unwrap_or(before);
    let (lead, typed) = open.rsplit_once(':')?;
    let is_name =
        typed.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_+-".contains(&byte));
    let begins_word = !lead.ends_with(|c: char| c.is_alphanumeric() || c.is_ascii_punctuation());
    if !is_name || !begins_word || before.len() - lead.len() < 3 || lead.matches('`').count() % 2 == 1 {
        return None;
    }
    let (found, range) = (emoji::by_short_name(typed), lead.len()..before.len());
    if open.len() < before.len() {
        return replace(app, range, found.first().filter(|(_, name)| *name == typed)?.0);
    }
    let row = |(emoji, name): (&str, &str)| Candidate {
        user: None,
        rank: 0,
        mention: emoji.to_owned(),
        detail: format!(":{name}:"),
    };
    let candidates = found.into_iter().take(SHOWN_MAX).map(row).collect();
    app.chat.as_mut()?.completion = Some(Completion { range, typed: format!(":{typed}"), candidates, selected: 0 });
    Some(Vec::new())
}

fn offer_people(app: &mut App, text: &str, caret: usize) -> Option<Vec<Cmd>> {
    let previous = app.chat.as_mut()?.completion.take();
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
                list.offer(model, user, &person.username, &person.nickname);
            }
        }
    }
    let may_mention_all = room.is_some_and(|room| room.may_address_all());
    if may_mention_all && ["here", "channel", "everyone"].contains(&typed) {
        // Slack's words for it.
        let all = Candidate {
            user: Some(MENTION_ALL),
            rank: 0,
            mention: format!("@{ALL}"),
            detail: strings::EVERYBODY.to_owned(),
        };
        list.candidates.insert(list.candidates.partition_point(|known| known.rank == 0), all);
    } else if may_mention_all && ALL.starts_with(typed) {
        list.candidates.truncate(SHOWN_MAX - 1);
        list.offer(model, MENTION_ALL, ALL, strings::EVERYBODY);
    }
    let members = Command::read(Request::Members(request::Members {
        conversation: found.id,
        pattern: typed,
        limit: FETCHED_MAX,
        ..Default::default()
    }));
    let others = Command::read(Request::Users(request::Users {
        pattern: &format!("{typed}*"),
        skip: 0,
        limit: SHOWN_MAX as u64,
    }));
    let ask = |command| Cmd::Ask(command, Purpose::Completion { conversation: found.id, typed: typed.to_owned() });
    let cmds =
        room.map(|_| [members].into_iter().chain(list.candidates.is_empty().then_some(others)).map(ask).collect());
    app.chat.as_mut()?.completion = Some(list);
    cmds
}

/// Adds the one of `people` whose name was typed to the model, for [`check_members`].
pub(super) fn meet(app: &App, typed: &str, people: &[Person]) -> Vec<Cmd> {
    let is_new = |one: &&Person| {
        !app.model.people.contains_key(&one.user)
            && [&one.username, &one.nickname]
                .iter()
                .any(|name| name.split(' ').next().map(found_by) == Some(found_by(typed)))
    };
    let ask = |one: &Person| {
        Cmd::Ask(Command::read(Request::People(request::People { users: vec![one.user] })), Purpose::Nothing)
    };
    people.iter().filter(is_new).map(ask).collect()
}

/// Requests the members of a room that was opened. Their names also tell which display names could be mistaken.
pub(super) fn ask_members(conversation: u64) -> Cmd {
    Cmd::Ask(Command::read(Request::Members(request::Members { conversation, ..Default::default() })), Purpose::Nothing)
}

/// Finds somebody whom the composer mentions and who is not in the room, and asks about those who are not known.
pub(super) fn check_members(app: &mut App) -> Vec<Cmd> {
    let (Some(chat), text) = (&app.chat, composer::text(app)) else { return Vec::new() };
    let (conversation, is_checked) =
        (chat.id, rooms::open(app).is_some() && text.len() <= CHECKED_BYTES_MAX && shown(app).is_none());
    let mentioned = mentions::find(&app.model, conversation, if is_checked { text } else { "" }, &chat.chosen);
    let Some(chat) = &mut app.chat else { return Vec::new() };
    // The answers last for one draft, because people come and go.
    chat.members.retain(|user, _| mentioned.contains(user));
    chat.absent = mentioned.iter().copied().find(|user| chat.members.get(user) == Some(&Some(false)));
    let mut cmds = Vec::new();
    for user in mentioned.into_iter().filter(|&user| user != MENTION_ALL) {
        chat.members.entry(user).or_insert_with(|| {
            let next = request::Members { conversation, after: user - 1, limit: 1, ..Default::default() };
            cmds.push(Cmd::Ask(Command::read(Request::Members(next)), Purpose::Membership { conversation, user }));
            None
        });
    }
    cmds
}

pub(super) fn found_members(app: &mut App, conversation: u64, user: u64, outcome: Result<Answer, Failure>) {
    if let (Some(chat), Ok(Answer::Members { members, .. })) =
        (app.chat.as_mut().filter(|chat| chat.id == conversation), outcome)
    {
        chat.members.insert(user, Some(members.iter().any(|member| member.person.user == user)));
    }
}

/// Adds the members whom the node has found for `typed`.
pub(super) fn listed(app: &mut App, conversation: u64, typed: &str, members: &[ListedMember]) {
    let (model, me) = (&app.model, app.model.me());
    let chat = app.chat.as_mut().filter(|chat| chat.id == conversation);
    if let Some(list) = chat.and_then(|chat| chat.completion.as_mut()).filter(|list| list.typed == typed) {
        let others = members.iter().map(|member| &member.person).filter(|person| person.user != me);
        others.for_each(|person| list.offer(model, person.user, &person.username, &person.nickname));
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
    let Candidate { user, mention, .. } = list.candidates.get(index.unwrap_or(list.selected))?;
    let has_space = composer::text(app).get(list.range.end..)?.starts_with(' ');
    app.chat.as_mut()?.chosen.extend(user);
    replace(app, list.range.start..list.range.end + usize::from(has_space), &format!("{mention} "))
}

/// Replaces some bytes of the composer's text, and puts the caret after them.
fn replace(app: &mut App, Range { start, end }: Range<usize>, new: &str) -> Option<Vec<Cmd>> {
    let text = [composer::text(app).get(..start)?, new, composer::text(app).get(end..)?].concat();
    composer::set_text(app, &text);
    let chat = app.chat.as_mut()?;
    chat.completion = None;
    Some(vec![Cmd::Write { conversation: chat.id, text }, Cmd::Caret(start + new.len())])
}
