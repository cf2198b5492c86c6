//! Autocompletion in the composer: a list of people after `@`, and a list of emoji after `:`.
//!
//! Enter inserts the selected row, and sends the message if no row is selected. A row is therefore preselected only if
//! the typed text is clearly the beginning of its name: `:tad` is, but the `:10` in a time of day is not.

use std::ops::Range;

use wire::limits::NAME_CHARS_MAX;
use wire::names::{Pattern, found_by};
use wire::v2::item::MENTION_ALL;
use wire::v2::{Request, request};

use crate::app::base::{Output, Reply, Requests};
use crate::app::describe::{Avatar, people, rooms};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::emoji;
use crate::format::mention_signs;
use crate::mentions::{self, ALL, SYNONYMS_OF_ALL};
use crate::model::{Conversation, Model, Person};

/// Most rows that the completion list shows.
const SHOWN_MAX: usize = 6;

/// Number of room members to request. It exceeds the number of rows because the node does not sort by relevance.
const FETCHED_MAX: u64 = 50;

/// The senders of this many recent messages are offered as candidates before the node has answered.
const RECENT_MESSAGES: usize = 200;

/// Number of characters after a colon at which the emoji list opens, and at which its first row is preselected.
/// Preselection needs more, because two letters after a colon are often a smiley or an abbreviation.
const EMOJI_LISTED_CHARS: usize = 2;
const EMOJI_SELECTED_CHARS: usize = 3;

/// The list of people to mention, or of emoji.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Completion {
    /// The rows of the list, from top to bottom.
    pub candidates: Vec<Candidate>,
    /// Index of the row that Enter chooses. With `None`, Enter sends, and Tab chooses the first row.
    pub selected: Option<usize>,
    /// Byte range in the composer's text from the `@` or `:` to the caret.
    range: Range<usize>,
    /// The text between the `@` or `:` and the caret.
    typed: String,
    /// True once the user has moved the selection.
    is_stepped: bool,
}

/// Row of a [`Completion`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// What is inserted: `@` and a name, or an emoji.
    pub mention: String,
    /// Secondary text of the row: the person's user name or display name, whichever is not inserted, or the emoji's
    /// `:name:`.
    pub detail: String,
    /// Id of the user; `None` for an emoji.
    user: Option<u64>,
    rank: Rank,
}

/// How well a name matches what was typed, best first: `@ann` means ann rather than anna, and anna rather than joanna.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Exact,
    Prefix,
    Weak,
}

/// A change to the composer's text.
pub(super) struct Replacement {
    pub(super) range: Range<usize>,
    pub(super) text: String,
    /// The person whom the new text mentions.
    pub(super) user: Option<u64>,
}

/// The open completion list, and the requests that fetch more candidates for it.
#[derive(Debug, Default)]
pub(super) struct Completer {
    list: Option<Completion>,
    lookups: Requests<()>,
}

impl Candidate {
    /// The avatar of the person; `None` for an emoji and for `@all`.
    pub fn avatar(&self, model: &Model) -> Option<Avatar> {
        self.user.filter(|&user| user != MENTION_ALL).map(|user| Avatar::of_user(model, user).without_presence())
    }

    /// Whether it inserts an emoji, and not a mention.
    pub fn is_emoji(&self) -> bool {
        self.user.is_none()
    }

    fn of_person(model: &Model, person: &Person, typed: &str) -> Self {
        let person = model.profile(person);
        let typed = found_by(typed);
        let username = found_by(&person.username);
        let nickname = found_by(&person.nickname);
        let mut words = [&*username, &nickname].into_iter().chain(nickname.split(' '));
        let rank = if username == typed {
            Rank::Exact
        } else if words.any(|word| word.starts_with(&typed)) {
            Rank::Prefix
        } else {
            Rank::Weak
        };
        let (inserted, other) = match mentions::display_name(model, person.user) {
            Some(display_name) => (display_name, &*person.username),
            None => (&*person.username, &*person.nickname),
        };
        let detail = if inserted == other { String::new() } else { other.to_owned() };
        Self { mention: format!("@{inserted}"), detail, user: Some(person.user), rank }
    }

    /// The `@all` row; `None` if `typed` does not match it. It ranks high enough to be preselected only if the whole
    /// word was typed.
    fn of_everybody(typed: &str) -> Option<Self> {
        let rank = if typed == ALL || SYNONYMS_OF_ALL.contains(&typed) {
            Rank::Exact
        } else if ALL.starts_with(typed) {
            Rank::Weak
        } else {
            return None;
        };
        Some(Self { mention: format!("@{ALL}"), detail: strings::EVERYBODY.to_string(), user: Some(MENTION_ALL), rank })
    }

    fn of_emoji(emoji: &str, name: &str, typed: &str) -> Self {
        let is_word = typed.len() >= EMOJI_SELECTED_CHARS && typed.starts_with(|c: char| c.is_ascii_alphabetic());
        let rank = if is_word && name.starts_with(typed) { Rank::Prefix } else { Rank::Weak };
        Self { mention: emoji.to_owned(), detail: format!(":{name}:"), user: None, rank }
    }
}

impl Completion {
    fn new(range: Range<usize>, typed: &str, candidates: Vec<Candidate>) -> Self {
        let mut list = Self { candidates, selected: None, range, typed: typed.to_owned(), is_stepped: false };
        list.candidates.truncate(SHOWN_MAX);
        list.select_first_if_clear();
        list
    }

    fn select_first_if_clear(&mut self) {
        self.selected = self.candidates.first().filter(|first| first.rank != Rank::Weak).map(|_| 0);
    }

    /// Adds candidates that the node has found. The user may be about to press Enter, so an existing selection moves
    /// only to a person whose exact user name was typed, and never after the user has moved it.
    fn add_late(&mut self, mut found: Vec<Candidate>) {
        found.retain(|new| self.candidates.iter().all(|listed| listed.user != new.user));
        self.candidates.append(&mut found);
        if !self.is_stepped {
            match self.selected {
                Some(_) => self.candidates.sort_by_key(|candidate| candidate.rank != Rank::Exact),
                None => self.candidates.sort_by_key(|candidate| candidate.rank),
            }
            self.select_first_if_clear();
        }
        self.candidates.truncate(SHOWN_MAX);
    }
}

impl Completer {
    /// The list, while it is shown.
    pub(super) fn shown(&self) -> Option<&Completion> {
        // After a space, the list is hidden but kept, because the user may be typing a name of several words.
        self.list.as_ref().filter(|list| !list.candidates.is_empty() && !list.typed.ends_with(' '))
    }

    /// Whether a name is being completed: the list is shown, or the node may still add to it.
    pub(super) fn is_active(&self) -> bool {
        self.shown().is_some() || self.lookups.is_waiting()
    }

    pub(super) fn close(&mut self) {
        *self = Self::default();
    }

    /// Updates the list after a change of the text. If the user has just completed a known `:name:`, returns its
    /// replacement by the emoji.
    pub(super) fn handle_typed(
        &mut self,
        conversation: u64,
        text: &str,
        caret: usize,
        model: &Model,
        out: &mut Output,
    ) -> Option<Replacement> {
        let previous = self.list.take();
        self.close();
        let before = &text[..caret];
        if let Some(closed) = before.strip_suffix(':')
            && let Some((start, typed)) = emoji_name_at_end(closed, 1)
            && let Some(&(emoji, _)) = emoji::by_short_name(typed).first().filter(|(_, name)| *name == typed)
        {
            return Some(Replacement { range: start..caret, text: emoji.to_owned(), user: None });
        }
        if let Some((start, typed)) = emoji_name_at_end(before, EMOJI_LISTED_CHARS) {
            let found = emoji::by_short_name(typed).into_iter().take(SHOWN_MAX);
            let candidates = found.map(|(emoji, name)| Candidate::of_emoji(emoji, name, typed)).collect();
            self.list = Some(Completion::new(start..caret, typed, candidates));
        } else if let Some((start, typed)) = mention_at_end(before, previous.as_ref()) {
            self.offer_people(model.conversations.get(&conversation)?, start..caret, typed, model, out);
        }
        None
    }

    fn offer_people(
        &mut self,
        found: &Conversation,
        range: Range<usize>,
        typed: &str,
        model: &Model,
        out: &mut Output,
    ) {
        let pattern = Pattern::parse(typed);
        // Recent senders are listed first. The node's reply adds the other members.
        let senders = found.messages.values().rev().take(RECENT_MESSAGES).map(|message| message.sender);
        let mut candidates: Vec<Candidate> = Vec::new();
        for person in senders.chain(found.members.keys().copied()).filter_map(|user| model.people.get(&user)) {
            let is_listed = candidates.iter().any(|listed| listed.user == Some(person.user));
            if !is_listed && !person.gone && person.user != model.me() && people::matches(person, &pattern) {
                candidates.push(Candidate::of_person(model, person, typed));
            }
        }
        candidates.sort_by_key(|candidate| candidate.rank);
        if let Some(room) = rooms::joined(model, found.id) {
            if let Some(everybody) = Candidate::of_everybody(typed).filter(|_| room.may_address_all()) {
                candidates.truncate(SHOWN_MAX - 1);
                candidates.insert(candidates.partition_point(|listed| listed.rank <= everybody.rank), everybody);
            }
            let members =
                request::Members { conversation: found.id, pattern: typed, limit: FETCHED_MAX, ..Default::default() };
            self.lookups.add(Command::read(Request::Members(members)), (), out);
            if candidates.is_empty() {
                self.lookups.add(Command::find_people(&format!("{typed}*"), 0, SHOWN_MAX as u64), (), out);
            }
        }
        self.list = Some(Completion::new(range, typed, candidates));
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, model: &Model, out: &mut Output) {
        let (Some(((), outcome)), Some(list)) = (self.lookups.claim(reply), &mut self.list) else { return };
        match outcome {
            Ok(Answer::Members { members, .. }) => {
                let others = members.iter().map(|member| &member.person).filter(|person| person.user != model.me());
                list.add_late(others.map(|person| Candidate::of_person(model, person, &list.typed)).collect());
            }
            // Fetching a matching non-member adds that person to the model. The mention is then recognised, and the
            // composer can warn that the person is not in the room.
            Ok(Answer::People { people, .. }) => {
                for outsider in people.iter().filter(|person| is_new_and_named(model, person, &list.typed)) {
                    out.send_quietly(Command::read(Request::People(request::People { users: vec![outsider.user] })));
                }
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Moves the selection down by `rows`, or up if that is negative. It wraps around at the ends of the list.
    pub(super) fn step(&mut self, rows: i32) {
        let Some(list) = self.list.as_mut().filter(|list| !list.candidates.is_empty()) else { return };
        let from = list.selected.map_or(if rows > 0 { -1 } else { 0 }, |index| index as i32);
        list.selected = Some((from + rows).rem_euclid(list.candidates.len() as i32) as usize);
        list.is_stepped = true;
    }

    /// Closes the list, and returns the change to `text` that inserts a candidate: the one at `index`, or else the
    /// selected one, or else the first. A list that is still empty stays open, so that the user sees whom they mention.
    pub(super) fn choose(&mut self, index: Option<usize>, text: &str) -> Option<Replacement> {
        let list = self.list.take_if(|list| !list.candidates.is_empty())?;
        self.close();
        let candidate = list.candidates.get(index.or(list.selected).unwrap_or(0))?;
        let has_space = text.get(list.range.end..)?.starts_with(' ');
        let range = list.range.start..list.range.end + usize::from(has_space);
        Some(Replacement { range, text: format!("{} ", candidate.mention), user: candidate.user })
    }
}

/// If `text` ends with `:name`, returns the byte offset of the colon and the name. The colon must begin a word outside
/// inline code, and the name must have at least `chars_min` characters.
fn emoji_name_at_end(text: &str, chars_min: usize) -> Option<(usize, &str)> {
    let (lead, name) = text.rsplit_once(':')?;
    let is_name = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_+-".contains(&byte));
    let begins_word = !lead.ends_with(|c: char| c.is_alphanumeric() || c.is_ascii_punctuation());
    let is_in_code = lead.matches('`').count() % 2 == 1;
    (is_name && name.len() >= chars_min && begins_word && !is_in_code).then_some((lead.len(), name))
}

/// If `text` ends with an unfinished mention, returns the byte offset of its `@` and what follows that. A mention may
/// contain spaces only while the `previous` list had candidates for it.
fn mention_at_end<'t>(text: &'t str, previous: Option<&Completion>) -> Option<(usize, &'t str)> {
    let earliest = text.ceil_char_boundary(text.len().saturating_sub(NAME_CHARS_MAX));
    let sign = mention_signs(text).next_back().filter(|sign| sign.start >= earliest)?;
    let typed = &text[sign.end..];
    let still_matches = previous.is_some_and(|list| list.range.start == sign.start && !list.candidates.is_empty());
    let has_ended = typed.starts_with(' ') || typed.contains('\n') || (typed.contains(' ') && !still_matches);
    (!has_ended).then_some((sign.start, typed))
}

/// Whether `person` is missing from the model, and `typed` is their user name or the first word of their display name.
fn is_new_and_named(model: &Model, person: &Person, typed: &str) -> bool {
    let is_typed = |name: &str| name.split(' ').next().map(found_by) == Some(found_by(typed));
    !model.people.contains_key(&person.user) && (is_typed(&person.username) || is_typed(&person.nickname))
}
