//! The check of a name with which the user has opened a conversation before a server had answered the search.
//!
//! The conversation opens at once, so that no key is lost. Its messages wait for the check, which takes one round trip. They
//! are sent if the name was exact, and otherwise return to the field, because a guess could reach the wrong person.

use wire::names::found_by;

use crate::app::base::{CONFIRM_DELAY_MS, Destination, Outcome, Output, Reply, Requests, Screen};
use crate::app::describe::{conversations, people};
use crate::app::strings;
use crate::command::{Answer, Command, ListedRoom};
use crate::model::{Contact, Model, Person, Text, is_provisional};

/// Matches that are asked for.
const FOUND_MAX: u64 = 50;

/// What has to be found out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// The conversation is provisional, and somebody has to have its name.
    Exists,
    /// The name has matched this conversation's title, and must not be the whole name of somebody else.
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
    /// Nothing speaks against sending.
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
    /// Whom the user most likely means; `None` if nobody was found, or no server has answered.
    pub(super) suggestion: Option<Person>,
    /// The text for which Enter was last stopped, and when that was, in Unix milliseconds.
    stopped: Option<(Text, u64)>,
}

/// The result of a check.
pub(super) enum Finding {
    /// The name is this person's.
    Person(Person),
    /// Nothing speaks against sending to whom the title names.
    NoDoubt,
    /// The user may mean somebody else.
    Doubt {
        suggestion: Option<Person>,
        /// Where Enter would have led if the search had been answered in time.
        instead: Option<Destination>,
    },
}

/// What becomes of a press of Enter.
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
        // The exact name need not be on the first page of those that contain it.
        lookup.requests.add(Command::find_people(&format!("{name}*"), 0, FOUND_MAX), (), out);
        Self { kind, name: name.to_owned(), state: State::Asking(lookup) }
    }

    /// A check that asks no server, and leaves the decision to the user.
    pub(super) fn in_doubt(name: &str) -> Self {
        Self { kind: Check::NoBetterMatch, name: name.to_owned(), state: State::Doubtful(Doubt::default()) }
    }

    pub(super) fn is_asking(&self) -> bool {
        matches!(self.state, State::Asking(_))
    }

    pub(super) fn doubt(&self) -> Option<&Doubt> {
        if let State::Doubtful(doubt) = &self.state { Some(doubt) } else { None }
    }

    /// Makes the check again if no server has answered it.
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

    /// Decides on a press of Enter with this text in the field. Nothing is sent to a name that nobody has. Any other doubt
    /// is overruled by a second Enter on the same text, after a pause in which the user can have read the warning.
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

    /// Takes a reply. Returns the result if it was the last one.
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

    /// Concludes [`Check::Exists`]. If a request has failed, the servers decide when they get the message.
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

    /// Concludes [`Check::NoBetterMatch`] for the conversation that the name has opened.
    fn find_better_match(&self, name: &str, conversation: u64, model: &Model) -> Finding {
        let title = found_by(&model.title(conversation));
        let key = found_by(name);
        // The title `Ann Lee` spells out the name `ann`, and `Joanna` does not.
        let is_spelled_out = format!(" {title} ").contains(&format!(" {key} "));
        let peer = model.peer(conversation).map(|peer| peer.user);
        let everybody = || self.people.iter().chain(people::known(model));
        let others = everybody().filter(|person| Some(person.user) != peer);
        let namesake = people::with_display_name(others, name).filter(|_| peer.is_none() || !is_spelled_out);
        match people::with_username(everybody(), name) {
            Some(owner) if Some(owner.user) == peer => Finding::NoDoubt,
            Some(owner) => {
                // If a room has exactly that name too, only the user can tell which is meant.
                let instead = (title != key).then(|| Destination::Contact(Contact::Person(owner.clone())));
                Finding::Doubt { suggestion: Some(owner.clone()), instead }
            }
            None if namesake.is_some() => Finding::Doubt { suggestion: namesake.cloned(), instead: None },
            None if self.has_failed && !is_spelled_out => Finding::Doubt { suggestion: None, instead: None },
            None => Finding::NoDoubt,
        }
    }

    /// What the user means by a name that nobody has, if there is only one reading.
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
