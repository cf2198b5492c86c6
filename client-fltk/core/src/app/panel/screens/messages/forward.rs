//! Forwarding messages: the user chooses recipients, sees them, may add a comment, and sends.

use wire::names::found_by;

use crate::app::base::{CONFIRM_DELAY_MS, Cmd, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::describe::messages::{self, Quote};
use crate::app::describe::{Avatar, conversations, people, rooms};
use crate::app::panel::common::{Pick, Picker};
use crate::app::panel::form::{Field, FormField, RowKind, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Unsaved, Update};
use crate::app::strings;
use crate::command::Command;
use crate::mentions;
use crate::model::{Forwarding, Model, Person, References, Target, Write, only};
use crate::sanitize::isolated;

pub(in crate::app::panel) struct Forward {
    conversation: u64,
    /// Numbers of the messages, in ascending order.
    numbers: Vec<u64>,
    picker: Picker,
    chosen: Vec<Recipient>,
    comment: String,
    /// True if the user has pressed Send while a name was still being looked up.
    sends_when_found: bool,
    /// When a recipient was last chosen by a part of their name, in Unix milliseconds.
    guessed_ms: Option<u64>,
}

#[derive(Clone)]
pub(in crate::app::panel) enum Recipient {
    Notes,
    Room(u64),
    Person(Person),
}

/// Adds a recipient, or removes them.
pub(in crate::app::panel) struct Toggle(Recipient);

impl PartialEq for Recipient {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Notes, Self::Notes) => true,
            (Self::Room(one), Self::Room(other)) => one == other,
            (Self::Person(one), Self::Person(other)) => one.user == other.user,
            _ => false,
        }
    }
}

impl Recipient {
    /// A name that distinguishes this recipient from all others.
    fn name(&self, model: &Model) -> String {
        match self {
            Self::Notes => strings::NOTES_TO_SELF.to_string(),
            Self::Room(room) => format!("#{}", isolated(&model.title(*room))),
            Self::Person(person) => {
                let person = model.profile(person);
                if person.nickname == person.username {
                    return crate::model::shown_name(&person);
                }
                format!("{} (@{})", isolated(&crate::model::shown_name(&person)), person.username)
            }
        }
    }

    fn row(&self, tag: &'static str, model: &Model) -> Row {
        match self {
            Self::Notes => Row::entry(Avatar::of_user(model, model.me()), strings::NOTES_TO_SELF.tr(), tag),
            Self::Room(id) => {
                let summary = model.room(*id).map(|room| rooms::summary(&room.settings)).unwrap_or_default();
                Row::entry(Avatar::of_conversation(model, *id), model.title(*id), tag).with_detail(summary)
            }
            Self::Person(person) => {
                Row::entry(Avatar::of_person(model, person), crate::model::shown_name(&model.profile(person)), tag)
                    .with_detail(format!("@{}", person.username))
            }
        }
    }

    fn target(&self, model: &Model) -> Target {
        match self {
            Self::Room(room) => Target::Conversation(*room),
            Self::Person(person) => Target::Account { user: person.user, username: person.username.clone() },
            Self::Notes => {
                let username = model.account.as_ref().map(|own| own.username.clone()).unwrap_or_default();
                Target::Account { user: model.me(), username }
            }
        }
    }

    fn forward(&self, (source, number): (u64, u64), model: &Model) -> Command {
        let text = messages::find(model, source, number).map(|message| strings::with_files_described(&message.text));
        let text = text.unwrap_or_default().into();
        Command::Write(Write::forward(self.target(model), (source, number), text))
    }

    fn comment(&self, text: &str, copies: u64, model: &Model) -> Command {
        let to = self.target(model);
        let mentions = model.conversation_of(&to).map(|id| mentions::find(model, id, text, &[])).unwrap_or_default();
        Command::Write(Write::Send {
            to,
            text: text.into(),
            references: References {
                mentions,
                forwarding: Some(Forwarding::Comment { copies }),
                ..References::default()
            },
        })
    }
}

impl Forward {
    pub(in crate::app::panel) fn new(conversation: u64, numbers: Vec<u64>) -> Self {
        Self {
            conversation,
            numbers,
            picker: Picker::new(),
            chosen: Vec::new(),
            comment: String::new(),
            sends_when_found: false,
            guessed_ms: None,
        }
    }

    fn is_searching(&self) -> bool {
        !self.picker.people.filter().trim().is_empty()
    }

    /// Those who match the search text: the user's conversations by name, and then other people.
    fn candidates(&self, model: &Model) -> Vec<Recipient> {
        let pattern = people::pattern(self.picker.people.filter());
        let mut ids = Vec::from_iter(model.conversations.keys().copied());
        ids.retain(|&id| conversations::is_begun(model, id) && rooms::may_write(model, id) && model.fits(id, &pattern));
        ids.sort_by_cached_key(|&id| model.title(id).to_lowercase());
        let mut candidates = Vec::from_iter(pattern.matches(strings::NOTES_TO_SELF.tr()).then_some(Recipient::Notes));
        candidates.extend(ids.into_iter().filter_map(|id| match model.room(id) {
            Some(_) => Some(Recipient::Room(id)),
            None => model.peer(id).cloned().map(Recipient::Person),
        }));
        // Without a search, other recipients are listed only if they were chosen, so that they can be removed again.
        let others = match self.is_searching() {
            true => self.picker.listed(model).cloned().map(Recipient::Person).collect(),
            false => self.chosen.clone(),
        };
        for other in others {
            if !candidates.contains(&other) {
                candidates.push(other);
            }
        }
        candidates
    }

    fn choose(&mut self, recipient: Recipient) {
        if !self.chosen.contains(&recipient) {
            self.chosen.push(recipient);
        }
    }

    /// Handles Enter on a name. That chooses the recipient with exactly that name, or else the only one in the list.
    fn choose_typed(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let key = found_by(people::typed_name(self.picker.people.filter()));
        let candidates = self.candidates(cx.model);
        let is_named = |candidate: &&Recipient| match candidate {
            Recipient::Person(person) => found_by(&person.username) == key,
            Recipient::Room(room) => found_by(&cx.model.title(*room)) == key,
            Recipient::Notes => found_by(strings::NOTES_TO_SELF.tr()) == key,
        };
        let named = Vec::from_iter(candidates.iter().filter(is_named));
        let listed_people = self.picker.listed(cx.model).chain(people::known(cx.model));
        let has_person_of_that_name = people::with_display_name(listed_people, self.picker.people.filter()).is_some();
        let recipient = match named[..] {
            // Anybody can name a room after a person, and that person may not be in the list yet.
            [Recipient::Room(_)] if has_person_of_that_name || !self.picker.people.is_current() => {
                return Some(Status::info(strings::CHOOSE_FROM_LIST.tr()).into());
            }
            [named] => named.clone(),
            [] if !self.picker.people.is_current() => {
                let pick = self.picker.submit(cx.model, out)?;
                return self.handle_pick(pick, cx, out);
            }
            [] if let Some(only_match) = only(candidates.iter()) => {
                self.guessed_ms = Some(cx.now_ms);
                only_match.clone()
            }
            [] if candidates.is_empty() => return None,
            _ => return Some(Status::info(strings::CHOOSE_FROM_LIST.tr()).into()),
        };
        self.choose(recipient);
        self.picker.clear(out);
        None
    }

    fn handle_pick(&mut self, pick: Pick, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match pick {
            Pick::Named(person) | Pick::OnlyMatch(person) => self.choose(Recipient::Person(person)),
            Pick::Unclear(status) => {
                self.sends_when_found = false;
                return Some(status.into());
            }
            Pick::Failed => self.sends_when_found = false,
        }
        if self.sends_when_found { self.send(cx, out) } else { None }
    }

    fn send(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.sends_when_found = self.picker.is_looking_up();
        // Two quick presses of Enter must not send to somebody whose whole name the user has not seen.
        let is_too_soon = self.guessed_ms.is_some_and(|guessed_ms| cx.now_ms < guessed_ms + CONFIRM_DELAY_MS);
        if self.sends_when_found || is_too_soon {
            return None;
        }
        if self.chosen.is_empty() {
            return Some(Status::info(strings::CHOOSE_RECIPIENTS.tr()).into());
        }
        let mut sent = Forwarded { recipients: Vec::new(), requests: Requests::default() };
        for (index, recipient) in self.chosen.drain(..).enumerate() {
            for &number in &self.numbers {
                sent.requests.add(recipient.forward((self.conversation, number), cx.model), index, out);
            }
            if !self.comment.trim().is_empty() {
                sent.requests.add(
                    recipient.comment(self.comment.trim(), self.numbers.len() as u64, cx.model),
                    index,
                    out,
                );
            }
            sent.recipients.push(Delivery { recipient, failure: None });
        }
        Some(Event::replace(sent))
    }

    /// The rows above the list. Their number is constant, so that the list does not shift between two clicks.
    fn summary_rows(&self, model: &Model) -> Vec<Row> {
        let names = self.chosen.iter().map(|recipient| recipient.name(model));
        let names = Vec::from_iter(names.chain(self.picker.pending_names().map(|name| format!("{name}…"))));
        let recipients = match names.is_empty() {
            true => Row::text(strings::CHOOSE_RECIPIENTS.tr()),
            false => Row::statement(strings::forward_to(&names.join(", "))),
        };
        if self.is_searching() {
            return vec![recipients];
        }
        let subject = match self.numbers[..] {
            [number] => Quote::of(model, self.conversation, number).map(|quote| quote.text),
            _ => Some(strings::message_count(self.numbers.len() as u64)),
        };
        subject.map(|text| Row::quote(&text, "")).into_iter().chain([recipients]).collect()
    }

    fn send_button(&self) -> Row {
        let send = Row::new(RowKind::Button { is_danger: false }, strings::SEND.tr());
        if self.chosen.is_empty() && !self.picker.is_looking_up() { send } else { send.on(Press::Submit) }
    }
}

impl Page for Forward {
    fn title(&self, _: Context<'_>) -> String {
        strings::FORWARD_TITLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let entries = self.candidates(cx.model).into_iter().map(|candidate| {
            let is_chosen = self.chosen.contains(&candidate);
            let row = candidate.row(if is_chosen { strings::ADDED.tr() } else { strings::ADD.tr() }, cx.model);
            row.tag_as_action(!is_chosen).on(Self::press(Toggle(candidate)))
        });
        let mut fields = vec![self.picker.people.search_field(strings::FORWARD_HINT.tr())];
        let mut rows = self.summary_rows(cx.model);
        // During a search, the Down arrow leads straight to its first result.
        if self.is_searching() {
            rows.extend(self.picker.people.rows(entries, strings::NO_SUCH_RECIPIENT.tr()));
        } else {
            fields.push(
                FormField::new(Field::Message, strings::COMMENT.tr(), &self.comment).with_hint(strings::OPTIONAL.tr()),
            );
            rows.extend(entries);
            rows.push(self.send_button());
        }
        Content { status: self.picker.progress().map(Status::info), ..Content::form(fields, rows) }
    }

    fn has_pinned_button(&self) -> bool {
        !self.is_searching()
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.picker.people)
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        // The user is typing again, so cancel the send that was waiting for a lookup.
        self.sends_when_found = false;
        if field == Field::Message {
            self.comment = text;
        }
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if self.is_searching() { self.choose_typed(cx, out) } else { self.send(cx, out) }
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let pick = self.picker.handle_reply(reply, cx.model, out)?;
        self.handle_pick(pick, cx, out)
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        let has_input = !self.chosen.is_empty() || !self.comment.trim().is_empty() || self.picker.is_looking_up();
        has_input.then_some(Unsaved::Entry)
    }
}

impl Update for Forward {
    type Input = Toggle;

    fn update(&mut self, Toggle(recipient): Toggle, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.sends_when_found = false;
        match self.chosen.iter().position(|chosen| *chosen == recipient) {
            Some(index) => _ = self.chosen.remove(index),
            None => self.chosen.push(recipient),
        }
        if self.is_searching() {
            self.picker.clear(out);
            out.push(Cmd::FocusTop);
        }
        None
    }
}

/// Shows the recipients of a forwarded message, and the progress for each. Closing the page cancels nothing.
struct Forwarded {
    recipients: Vec<Delivery>,
    /// The writes in flight, each with the index of its recipient.
    requests: Requests<usize>,
}

struct Delivery {
    recipient: Recipient,
    failure: Option<String>,
}

impl Page for Forwarded {
    fn title(&self, _: Context<'_>) -> String {
        strings::FORWARD_TITLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        for (index, Delivery { recipient, failure }) in self.recipients.iter().enumerate() {
            let tag = match failure {
                Some(_) => strings::NOT_SENT.tr(),
                None if self.requests.purposes().any(|&waiting| waiting == index) => strings::SENDING.tr(),
                None => strings::SENT.tr(),
            };
            rows.push(recipient.row(tag, cx.model));
            rows.extend(failure.as_ref().map(Row::warning));
        }
        rows.push(Row::button(strings::DONE.tr(), Press::Back));
        Content::rows(rows)
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if let (index, Err(failure)) = self.requests.claim(reply)? {
            self.recipients[index].failure = Some(strings::notice(&failure));
        }
        None
    }

    fn is_writing(&self) -> bool {
        self.requests.is_waiting()
    }
}
