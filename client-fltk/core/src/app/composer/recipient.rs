//! Recipient checks. A user can type a name into the search and press Enter before a server has answered. The check
//! then finds out whether the conversation that opened is with the person whom that name means.
//!
//! The conversation opens at once, so that no keystroke is lost. Its messages wait for the check, which takes one round
//! trip. They are sent if the check leaves no doubt. Otherwise they return to the field, because a guess could reach
//! the wrong person.

use wire::names::found_by;

use crate::app::base::{CONFIRM_DELAY_MS, Destination, Outcome, Output, Reply, Requests, Screen};
use crate::app::describe::{conversations, people};
use crate::app::strings;
use crate::command::{Answer, Command, ListedRoom};
use crate::model::{Contact, Model, Person, Text, is_provisional};

/// Most people or rooms that one request of a check asks for.
const FOUND_MAX: u64 = 50;

/// The question that a recipient check answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// The typed name opened a provisional conversation. The check passes if an account has exactly that user name.
    Exists,
    /// The typed name matched an existing conversation. The check passes unless it is the full name of somebody else.
    NoBetterMatch,
}

#[derive(Debug)]
pub(super) struct RecipientCheck {
    pub(super) kind: Check,
    pub(super) name: String,
    state: State,
}

#[derive(Debug)]
enum State {
    Asking(Lookup),
    /// The check has found no problem, or the user has overruled it.
    Passed,
    /// The user may mean somebody else.
    Doubtful(Doubt),
}

/// The requests of a check, and what they have found so far.
#[derive(Debug, Default)]
struct Lookup {
    requests: Requests<()>,
    people: Vec<Person>,
    rooms: Vec<ListedRoom>,
    has_failed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Doubt {
    /// The person whom the user most likely means; `None` if nobody was found, or no server has answered.
    pub(super) suggestion: Option<Person>,
    /// The text that the last Enter did not send, and the time of that Enter in Unix milliseconds.
    stopped: Option<(Text, u64)>,
}

/// The result of a check.
pub(super) enum Finding {
    /// The typed name is this person's user name.
    Person(Person),
    /// There is no reason to doubt the recipient of the open conversation.
    NoDoubt,
    /// The user may mean somebody else.
    Doubt {
        suggestion: Option<Person>,
        /// Where Enter would have led if the search had been answered in time.
        instead: Option<Destination>,
    },
}

/// Whether a press of Enter sends the text.
#[derive(PartialEq, Eq)]
pub(super) enum Verdict {
    Send,
    KeepInField,
}

impl RecipientCheck {
    pub(super) fn start(kind: Check, name: &str, out: &mut Output) -> Self {
        let pattern = strings::pattern(name);
        let mut lookup = Lookup::default();
        lookup.requests.add(Command::find_people(&pattern, 0, FOUND_MAX), (), out);
        if kind == Check::Exists {
            lookup.requests.add(Command::find_public_rooms(&pattern, 0, FOUND_MAX), (), out);
        }
        // Many names may contain the typed one, so the first page of that search can miss the exact match. A prefix
        // search is more likely to include it.
        lookup.requests.add(Command::find_people(&format!("{name}*"), 0, FOUND_MAX), (), out);
        Self { kind, name: name.to_owned(), state: State::Asking(lookup) }
    }

    /// Creates a check that is doubtful from the start. It sends no request, and the user has to confirm the recipient.
    pub(super) fn in_doubt(name: &str) -> Self {
        Self { kind: Check::NoBetterMatch, name: name.to_owned(), state: State::Doubtful(Doubt::default()) }
    }

    pub(super) fn is_asking(&self) -> bool {
        matches!(self.state, State::Asking(_))
    }

    pub(super) fn doubt(&self) -> Option<&Doubt> {
        if let State::Doubtful(doubt) = &self.state { Some(doubt) } else { None }
    }

    /// After a reconnect, restarts a check that ended without an answer from a server.
    pub(super) fn handle_connected(&mut self, out: &mut Output) {
        let is_unanswered = match (self.kind, &self.state) {
            (Check::Exists, State::Passed) => true,
            (Check::NoBetterMatch, State::Doubtful(doubt)) => doubt.suggestion.is_none(),
            _ => false,
        };
        if is_unanswered {
            *self = Self::start(self.kind, &self.name, out);
        }
    }

    /// Decides whether Enter sends `text`.
    ///
    /// Nothing is ever sent to a user name that does not exist. The user can overrule any other doubt by pressing Enter
    /// again on the same text, after a pause that is long enough to read the warning.
    pub(super) fn handle_enter(&mut self, text: &str, now_ms: u64) -> Verdict {
        let State::Doubtful(doubt) = &mut self.state else { return Verdict::Send };
        let previous = doubt.stopped.replace((text.into(), now_ms));
        let is_repeated =
            previous.is_some_and(|(same, then_ms)| *same == *text && now_ms >= then_ms + CONFIRM_DELAY_MS);
        if self.kind == Check::Exists || !is_repeated {
            return Verdict::KeepInField;
        }
        self.state = State::Passed;
        Verdict::Send
    }

    /// Claims a reply to one of the check's requests. Returns the result of the check once all of them are answered.
    pub(super) fn handle_reply(&mut self, reply: &mut Reply, conversation: u64, model: &Model) -> Option<Finding> {
        let State::Asking(lookup) = &mut self.state else { return None };
        let ((), outcome) = lookup.requests.claim(reply)?;
        lookup.add(outcome, model.me());
        if lookup.requests.is_waiting() {
            return None;
        }
        let finding = match self.kind {
            Check::Exists => lookup.find_owner(&self.name, model),
            Check::NoBetterMatch => lookup.find_better_match(&self.name, conversation, model),
        };
        self.state = match &finding {
            Finding::Person(_) | Finding::NoDoubt => State::Passed,
            Finding::Doubt { suggestion, .. } => {
                State::Doubtful(Doubt { suggestion: suggestion.clone(), stopped: None })
            }
        };
        Some(finding)
    }
}

impl Lookup {
    fn add(&mut self, outcome: Outcome, me: u64) {
        match outcome {
            Ok(Answer::People { mut people, .. }) => {
                people.retain(|new| new.user != me && self.people.iter().all(|known| known.user != new.user));
                self.people.append(&mut people);
            }
            Ok(Answer::Rooms(rooms)) => self.rooms = rooms.items,
            Ok(_) | Err(_) => self.has_failed = true,
        }
    }

    /// Computes the result of [`Check::Exists`]. If a lookup has failed, the check passes, because the servers refuse a
    /// message to an unknown user name anyway.
    fn find_owner(&self, name: &str, model: &Model) -> Finding {
        match people::with_username(&self.people, name) {
            Some(person) => Finding::Person(person.clone()),
            None if self.has_failed => Finding::NoDoubt,
            None => {
                let closest = people::with_display_name(&self.people, name).or(self.people.first());
                Finding::Doubt { suggestion: closest.cloned(), instead: self.obvious_destination(name, model) }
            }
        }
    }

    /// Computes the result of [`Check::NoBetterMatch`]. `conversation` is the one that the search for `name` has
    /// opened.
    fn find_better_match(&self, name: &str, conversation: u64, model: &Model) -> Finding {
        let title = found_by(&model.title(conversation));
        let key = found_by(name);
        // The name is spelled out if it appears as whole words in the title: `ann` in `Ann Lee`, but not in `Joanna`.
        let is_spelled_out = format!(" {title} ").contains(&format!(" {key} "));
        let peer = model.peer(conversation).map(|peer| peer.user);
        let everybody = || self.people.iter().chain(people::known(model));
        let others = everybody().filter(|person| Some(person.user) != peer);
        let namesake = people::with_display_name(others, name).filter(|_| peer.is_none() || !is_spelled_out);
        match people::with_username(everybody(), name) {
            Some(owner) if Some(owner.user) == peer => Finding::NoDoubt,
            Some(owner) => {
                // If the open conversation has exactly that title too, only the user can tell which of the two is
                // meant.
                let instead = (title != key).then(|| Destination::Contact(Contact::Person(owner.clone())));
                Finding::Doubt { suggestion: Some(owner.clone()), instead }
            }
            None if namesake.is_some() => Finding::Doubt { suggestion: namesake.cloned(), instead: None },
            None if self.has_failed && !is_spelled_out => Finding::Doubt { suggestion: None, instead: None },
            None => Finding::NoDoubt,
        }
    }

    /// Where to go instead if nobody has the user name `name`: a matching room, conversation or person, or else the
    /// search for messages. `None` if the choice is ambiguous.
    fn obvious_destination(&self, name: &str, model: &Model) -> Option<Destination> {
        let key = found_by(name);
        let begins_with_key = |name: &str| format!(" {}", found_by(name)).contains(&format!(" {key}"));
        let exact_room = self.rooms.iter().find(|room| found_by(&room.settings.name) == key);
        if exact_room.is_none()
            && self.people.is_empty()
            && let Some(conversation) = first_matching_conversation(name, model)
        {
            return Some(Destination::Conversation(conversation));
        }
        match (exact_room, self.people.as_slice(), self.rooms.first()) {
            (Some(room), ..) | (None, [], Some(room)) => Some(Destination::Screen(Screen::preview(room))),
            (None, [person], _) if begins_with_key(&person.username) || begins_with_key(&person.nickname) => {
                Some(Destination::Contact(Contact::Person(person.clone())))
            }
            (None, [], None) => Some(Destination::SearchMessages(name.into())),
            (None, [_, ..], _) => None,
        }
    }
}

/// The first of the user's conversations that a search for `name` lists. Provisional ones do not count, because the name
/// that is being checked has a provisional conversation itself.
fn first_matching_conversation(name: &str, model: &Model) -> Option<u64> {
    let pattern = people::pattern(name);
    conversations::in_order(model).into_iter().find(|&id| !is_provisional(id) && model.fits(id, &pattern))
}
