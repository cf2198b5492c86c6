//! Choosing people by typing their names, one after the other.
//!
//! Enter empties the field at once, so that the user can type the next name. If the search results for a name have not
//! arrived yet, a separate request looks that name up.

use wire::limits::PEOPLE_PER_REPLY_MAX;

use super::listing::{Listing, PAGE};
use crate::app::base::{Action, Output, Reply, Requests};
use crate::app::describe::people;
use crate::app::panel::form::Status;
use crate::app::panel::page::List;
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::model::{Model, Person, only};

pub(in crate::app::panel) struct Picker {
    pub(in crate::app::panel) people: Listing<Person>,
    /// The names that were entered and are being looked up.
    lookups: Requests<String>,
}

/// What a name has turned out to mean.
pub(in crate::app::panel) enum Pick {
    /// This person has exactly that user name.
    Named(Person),
    /// This person was the only search result when the user pressed Enter.
    OnlyMatch(Person),
    /// Nobody can be chosen, and the name is still in the field.
    Unclear(Status),
    /// The lookup of an earlier name has chosen nobody, and a notice says so.
    Failed,
}

impl Picker {
    pub(in crate::app::panel) fn new() -> Self {
        let people = Listing::new(|pattern, held| Command::find_people(pattern, held.len() as u64, PAGE));
        Self { people, lookups: Requests::default() }
    }

    /// The people in the list who can be chosen.
    pub(in crate::app::panel) fn listed<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = &'a Person> {
        self.people.items().iter().filter(|person| person.user != model.me() && !person.is_webhook())
    }

    /// The names that are being looked up.
    pub(in crate::app::panel) fn pending_names(&self) -> impl Iterator<Item = &str> {
        self.lookups.purposes().map(String::as_str)
    }

    pub(in crate::app::panel) fn is_looking_up(&self) -> bool {
        self.lookups.is_waiting()
    }

    /// The sentence that says which names are being looked up, if any are.
    pub(in crate::app::panel) fn progress(&self) -> Option<String> {
        self.is_looking_up().then(|| strings::looking_up(&Vec::from_iter(self.pending_names()).join(", ")))
    }

    /// Empties the search field, after somebody was chosen.
    pub(in crate::app::panel) fn clear(&mut self, out: &mut Output) {
        if !self.people.filter().is_empty() {
            self.people.set_filter(String::new(), out);
        }
    }

    /// Handles Enter in the search field. `None`: the field is empty, or [`Picker::handle_reply`] will have the result.
    pub(in crate::app::panel) fn submit(&mut self, model: &Model, out: &mut Output) -> Option<Pick> {
        let name = people::typed_name(self.people.filter()).to_owned();
        if name.is_empty() {
            return None;
        }
        let exact = people::with_username(self.listed(model).chain(people::known(model)), &name).cloned();
        let pick = match exact {
            Some(person) => Some(Pick::Named(person)),
            None if self.people.is_current() && !self.people.has_more() => match only(self.listed(model)) {
                Some(person) => Some(Pick::OnlyMatch(person.clone())),
                None => return Some(Pick::Unclear(unclear(&name, self.listed(model).next().is_some()))),
            },
            None => {
                self.lookups.add(
                    Command::find_people(&strings::pattern(&name), 0, PEOPLE_PER_REPLY_MAX as u64),
                    name,
                    out,
                );
                None
            }
        };
        self.clear(out);
        pick
    }

    /// Claims the reply to a lookup. The user has not seen its result, so only an exact user name counts.
    pub(in crate::app::panel) fn handle_reply(
        &mut self,
        reply: &mut Reply,
        model: &Model,
        out: &mut Output,
    ) -> Option<Pick> {
        let (name, outcome) = self.lookups.claim(reply)?;
        let why = match outcome {
            Ok(Answer::People { mut people, .. }) => {
                people.retain(|person| person.user != model.me() && !person.is_webhook());
                match people::with_username(&people, &name) {
                    Some(person) => return Some(Pick::Named(person.clone())),
                    None => strings::nobody_has_username(&name),
                }
            }
            Ok(_) => strings::nobody_has_username(&name),
            Err(failure) => strings::name_not_checked(&name, &strings::failure(&failure)),
        };
        // The user may already be typing the next name, so the failed name cannot return to the field, and the next key
        // would clear a status. Several lookups can fail in a row, and the notice has to list all of them.
        out.act(Action::AppendNotice(why));
        Some(Pick::Failed)
    }
}

fn unclear(name: &str, has_matches: bool) -> Status {
    let nobody = strings::nobody_has_username(&name);
    Status::error(if has_matches { format!("{nobody} {}", strings::CHOOSE_FROM_LIST.tr()) } else { nobody })
}
