//! The check of a name with which the user has opened a conversation before a server had answered the search.
//!
//! The conversation opens at once, so that no key is lost. Its messages wait for the check, which takes one round trip. They
//! are sent if the name was exact, and otherwise return to the field, because a guess could reach the wrong person.

use wire::names::found_by;

use crate::app::base::{Destination, Output, Reply, Requests, Screen};
use crate::app::describe::people;
use crate::app::strings;
use crate::command::{Answer, Command, ListedRoom};
use crate::model::{Contact, Model, Person};

/// Matches that are asked for.
const FOUND_MAX: u64 = 50;

/// What has to be found out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// The conversation is provisional, and somebody has to have its name.
    Exists,
    /// The name has matched a part of this conversation's title, and must not be the whole user name of somebody else.
    NoBetterMatch,
}

#[derive(Debug)]
pub(super) struct RecipientCheck {
    pub(super) kind: Check,
    pub(super) name: String,
    requests: Requests<()>,
    people: Vec<Person>,
    rooms: Vec<ListedRoom>,
    has_failed: bool,
    /// Set once the check has shown that the user may mean somebody else.
    pub(super) doubt: Option<Doubt>,
}

#[derive(Debug)]
pub(super) struct Doubt {
    /// Whom the user most likely means.
    pub(super) suggestion: Option<Person>,
    /// True once Enter was stopped, so that the user has looked at the suggestion.
    is_seen: bool,
}

/// The result of a check.
pub(super) enum Finding {
    /// The name is this person's.
    Person(Person),
    /// Nothing speaks against sending to whom the title names.
    NoDoubt,
    /// The user may mean somebody else. If nothing was typed yet, `instead` is where Enter would have led.
    Doubt { instead: Option<Destination> },
}

impl RecipientCheck {
    pub(super) fn start(kind: Check, name: &str, out: &mut Output) -> Self {
        let pattern = strings::pattern(name);
        let mut requests = Requests::default();
        requests.add(Command::find_people(&pattern, 0, FOUND_MAX), (), out);
        if kind == Check::Exists {
            requests.add(Command::find_public_rooms(&pattern, 0, FOUND_MAX), (), out);
        }
        // The exact name need not be on the first page of those that contain it.
        requests.add(Command::find_people(&format!("{name}*"), 0, FOUND_MAX), (), out);
        Self::new(kind, name, requests)
    }

    /// A check that asks no server, and leaves the decision to the user.
    pub(super) fn in_doubt(name: &str) -> Self {
        let doubt = Some(Doubt { suggestion: None, is_seen: false });
        Self { doubt, ..Self::new(Check::NoBetterMatch, name, Requests::default()) }
    }

    fn new(kind: Check, name: &str, requests: Requests<()>) -> Self {
        let name = name.to_owned();
        Self { kind, name, requests, people: Vec::new(), rooms: Vec::new(), has_failed: false, doubt: None }
    }

    pub(super) fn is_asking(&self) -> bool {
        self.requests.is_waiting()
    }

    /// Whether the check has to be made again, because no server has answered it.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Whether a press of Enter must not send. That holds for good if nobody has the name, and otherwise once.
    pub(super) fn stops_enter(&mut self) -> bool {
        let Some(doubt) = &mut self.doubt else { return false };
        let was_seen = std::mem::replace(&mut doubt.is_seen, true);
        self.kind == Check::Exists || !was_seen
    }

    /// Takes a reply. Returns the result if it was the last one.
    pub(super) fn handle_reply(&mut self, reply: &mut Reply, conversation: u64, model: &Model) -> Option<Finding> {
        match self.requests.claim(reply)?.1 {
            Ok(Answer::People { people, .. }) => {
                for person in people {
                    if person.user != model.me() && !self.people.iter().any(|known| known.user == person.user) {
                        self.people.push(person);
                    }
                }
            }
            Ok(Answer::Rooms(rooms)) => self.rooms = rooms.items,
            Ok(_) | Err(_) => self.has_failed = true,
        }
        (!self.is_asking()).then(|| self.conclude(&model.title(conversation)))
    }

    fn conclude(&mut self, title: &str) -> Finding {
        let exact = people::with_username(&self.people, &self.name).cloned();
        let finding = match (self.kind, exact) {
            (Check::Exists, Some(person)) => return Finding::Person(person),
            (Check::NoBetterMatch, Some(person)) => {
                self.doubt = Some(Doubt { suggestion: Some(person.clone()), is_seen: false });
                return Finding::Doubt { instead: Some(Destination::Contact(Contact::Person(person))) };
            }
            (Check::NoBetterMatch, None) if self.has_failed && !self.is_spelled_out_in(title) => {
                self.doubt = Some(Doubt { suggestion: None, is_seen: false });
                return Finding::Doubt { instead: None };
            }
            (Check::NoBetterMatch, None) => return Finding::NoDoubt,
            (Check::Exists, None) if self.has_failed => return Finding::NoDoubt,
            (Check::Exists, None) => match people::named(&self.people, &self.name) {
                Some(person) => return Finding::Person(person.clone()),
                None => Finding::Doubt { instead: self.obvious_destination() },
            },
        };
        self.doubt = Some(Doubt { suggestion: self.people.first().cloned(), is_seen: false });
        finding
    }

    /// Whether a title has the name as whole words, as `Ann Lee` has `ann` and `Joanna` has not.
    fn is_spelled_out_in(&self, title: &str) -> bool {
        format!(" {} ", found_by(title)).contains(&format!(" {} ", found_by(&self.name)))
    }

    /// What the user means by a name that nobody has, if there is only one reading.
    fn obvious_destination(&self) -> Option<Destination> {
        let key = found_by(&self.name);
        let begins_with_key = |name: &str| found_by(name).split(' ').any(|word| word.starts_with(&key));
        let exact_room = self.rooms.iter().find(|room| found_by(&room.settings.name) == key);
        match (exact_room, self.people.as_slice(), self.rooms.first()) {
            (Some(room), ..) | (None, [], Some(room)) => Some(Destination::Screen(Screen::preview(room))),
            (None, [person], _) if begins_with_key(&person.username) || begins_with_key(&person.nickname) => {
                Some(Destination::Contact(Contact::Person(person.clone())))
            }
            (None, [], None) => Some(Destination::SearchMessages(self.name.as_str().into())),
            (None, [_, ..], _) => None,
        }
    }
}
