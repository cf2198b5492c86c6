//! Plays the program around the view model: it passes inputs, keeps the clock, and holds the requests until a test answers.

use wire::v2::{Code, Request};

use crate::admin::{Page, Policy};
use crate::app::base::CONFIRM_DELAY_MS;
use crate::app::chat::{OpenChat, RowId};
use crate::app::panel::{self, Field, Form, RowKind};
use crate::app::{App, CacheUpdate, Cmd, Destination, Msg, Outcome, RequestId, composer, sidebar};
use crate::command::{Answer, Command, Failure, ListedRoom};
use crate::model::tests::{BO, CHAT, ME, model, person, streamed, summary};
use crate::model::{
    Delta, Link, LinkState, Message, MessageSource, Model, Refusal, Role, RoomSettings, Summary, Target, Write,
};
use crate::secret::Secret;

pub(super) const START_MS: u64 = 1_800_000_000_000;

/// The only secret that the window generates.
pub(super) fn secret() -> Secret {
    Secret::from_random([7; 16])
}

pub(super) struct Window {
    pub(super) app: App,
    pub(super) now_ms: u64,
    /// What the last input has returned.
    pub(super) cmds: Vec<Cmd>,
    /// The requests that are not answered yet, the oldest first.
    pending: Vec<(Command, RequestId)>,
    /// The conversation to which the composer's field is bound.
    bound: u64,
}

/// States to begin with.
impl Window {
    pub(super) fn new() -> Self {
        Self { app: App::new(|| Ok(secret())), now_ms: START_MS, cmds: Vec::new(), pending: Vec::new(), bound: 0 }
    }

    pub(super) fn started(model: Model) -> Self {
        let mut window = Self::new();
        window.input(Msg::Started(Box::new(model)));
        window
    }

    /// A user who is logged in and connected, and has no conversations.
    pub(super) fn logged_in() -> Self {
        let mut model = model();
        model.apply_all(&[link(LinkState::Online), Delta::Cursor { cursor: 1, synced: true }]);
        let mut window = Self::started(model);
        window.input(Msg::Focus(true));
        window
    }

    /// Like [`Window::logged_in`], with a conversation that has `count` unread messages of Bo.
    pub(super) fn with_messages(count: u64) -> Self {
        let mut window = Self::logged_in();
        window.receive([empty(CHAT)].into_iter().chain((1..=count).map(|number| streamed(number, BO))));
        window
    }

    /// Like [`Window::with_messages`], with the conversation open.
    pub(super) fn opened(count: u64) -> Self {
        let mut window = Self::with_messages(count);
        window.open(CHAT);
        window
    }

    /// A user who has a private room open.
    pub(super) fn in_room(role: Role) -> Self {
        let mut window = Self::logged_in();
        window.receive([room(role, lab()), Delta::Person(person(BO))]).open(CHAT);
        window
    }
}

/// What the user does.
impl Window {
    pub(super) fn input(&mut self, msg: impl Into<Msg>) -> &mut Self {
        self.cmds = self.app.update(msg, self.now_ms);
        for cmd in &self.cmds {
            match cmd {
                Cmd::Ask(command, id) => self.pending.push((command.clone(), *id)),
                Cmd::Write { conversation, .. } => self.bound = *conversation,
                _ => {}
            }
        }
        self
    }

    pub(super) fn wait(&mut self, ms: u64) -> &mut Self {
        self.now_ms += ms;
        self.input(Msg::Tick)
    }

    /// Waits until a question that has just appeared can be confirmed.
    pub(super) fn read_question(&mut self) -> &mut Self {
        self.wait(CONFIRM_DELAY_MS)
    }

    pub(super) fn open(&mut self, conversation: u64) -> &mut Self {
        self.input(Destination::Conversation(conversation))
    }

    /// Replaces the text in the composer.
    pub(super) fn type_text(&mut self, text: &str) -> &mut Self {
        self.input(composer::Input::Typed { conversation: self.bound, text: text.into(), caret: text.len() })
    }

    /// Presses Enter in the composer, which has this text.
    pub(super) fn send(&mut self, text: &str) -> &mut Self {
        self.input(composer::Input::Send { conversation: self.bound, text: text.into() })
    }

    pub(super) fn search(&mut self, text: &str) -> &mut Self {
        self.input(sidebar::Input::Search(text.into()))
    }

    /// Replaces the text in a field of the panel.
    pub(super) fn fill(&mut self, field: Field, text: &str) -> &mut Self {
        self.input(panel::Input::Type { page: self.form().id, field, text: text.into() })
    }

    /// Presses Enter in a field of the panel.
    pub(super) fn submit(&mut self, field: Field) -> &mut Self {
        self.input(panel::Input::Submit { page: self.form().id, field })
    }

    /// Chooses the row of the panel that has this label.
    #[track_caller]
    pub(super) fn choose(&mut self, label: &str) -> &mut Self {
        let press = self.form().rows.into_iter().filter(|row| row.label == label).find_map(|row| row.press);
        let Some(press) = press else { panic!("no {label} to choose in {:?}", self.labels()) };
        self.input(press)
    }

    /// Chooses the item of the conversation's menu that has this label.
    #[track_caller]
    pub(super) fn choose_in_menu(&mut self, label: &str) -> &mut Self {
        let item = self.chat().menu().into_items().find(|item| item.label == label);
        self.input(item.expect("no such item").input)
    }

    /// Chooses the item of a row's menu that has this label.
    #[track_caller]
    pub(super) fn choose_in_row_menu(&mut self, row_id: RowId, label: &str) -> &mut Self {
        let item = self.chat().row_menu(row_id).into_items().find(|item| item.label == label);
        self.input(item.expect("no such item").input)
    }
}

/// What the driver does.
impl Window {
    pub(super) fn receive(&mut self, deltas: impl IntoIterator<Item = Delta>) -> &mut Self {
        self.input(Msg::Changed(deltas.into_iter().collect()))
    }

    pub(super) fn set_policy(&mut self, policy: Policy) -> &mut Self {
        self.input(CacheUpdate::Policy(policy))
    }

    /// Takes the newest pending request that matches, so that it can be answered later.
    #[track_caller]
    pub(super) fn hold(&mut self, matches: impl Fn(&Command) -> bool) -> RequestId {
        let index = self.pending.iter().rposition(|(command, _)| matches(command));
        self.pending.remove(index.expect("no such request")).1
    }

    /// Takes the oldest pending request that matches, for a test that works out the answer from the command.
    pub(super) fn take_request(&mut self, matches: impl Fn(&Command) -> bool) -> Option<(Command, RequestId)> {
        let index = self.pending.iter().position(|(command, _)| matches(command))?;
        Some(self.pending.remove(index))
    }

    /// Answers the newest pending request that matches.
    #[track_caller]
    pub(super) fn answer(&mut self, matches: impl Fn(&Command) -> bool, outcome: Outcome) -> &mut Self {
        let id = self.hold(matches);
        self.input(Msg::Answered(id, outcome))
    }

    /// Answers all pending requests that match, the oldest first.
    pub(super) fn answer_all(&mut self, matches: impl Fn(&Command) -> bool, outcome: &Outcome) -> &mut Self {
        let mut cmds = Vec::new();
        for (_, id) in Vec::from_iter(self.pending.extract_if(.., |(command, _)| matches(command))) {
            cmds.append(&mut self.input(Msg::Answered(id, outcome.clone())).cmds);
        }
        self.cmds = cmds;
        self
    }

    /// Answers the newest request that the user has caused.
    #[track_caller]
    pub(super) fn answer_last(&mut self, outcome: Outcome) -> &mut Self {
        self.answer(|command| !is_background(command), outcome)
    }

    #[track_caller]
    pub(super) fn answer_write(&mut self, outcome: Outcome) -> &mut Self {
        self.answer(|command| matches!(command, Command::Write(_)), outcome)
    }

    /// Confirms all pending saves of drafts.
    pub(super) fn store_drafts(&mut self) -> &mut Self {
        self.answer_all(saves_draft, &Ok(Answer::Done))
    }

    /// Answers all pending searches for people with these users.
    pub(super) fn find_people(&mut self, users: &[u64]) -> &mut Self {
        self.answer_all(finds_people, &people(users, users.len() as u64))
    }

    /// Answers all pending searches for rooms with these.
    pub(super) fn find_rooms(&mut self, rooms: &[ListedRoom]) -> &mut Self {
        self.answer_all(finds_rooms, &Ok(Answer::Rooms(page(rooms.to_vec(), false))))
    }
}

/// What the window shows, and what the last input has caused.
impl Window {
    /// The commands of the last input, without those that only keep the cache and the subscriptions current.
    pub(super) fn asked(&self) -> Vec<&Command> {
        self.all_asked().filter(|command| !is_background(command)).collect()
    }

    pub(super) fn all_asked(&self) -> impl Iterator<Item = &Command> {
        self.cmds.iter().filter_map(|cmd| if let Cmd::Ask(command, _) = cmd { Some(command) } else { None })
    }

    pub(super) fn has_quit(&self) -> bool {
        self.cmds.contains(&Cmd::Quit)
    }

    pub(super) fn reads(&self) -> Vec<Request<'_>> {
        self.asked().into_iter().filter_map(Command::as_read).collect()
    }

    pub(super) fn writes(&self) -> Vec<&Command> {
        self.all_asked().filter(|command| matches!(command, Command::Write(_))).collect()
    }

    /// Recipient and text of each message that the last input has sent.
    pub(super) fn sent(&self) -> Vec<(Target, &str)> {
        let messages = self.all_asked().filter_map(|command| match command {
            Command::Write(Write::Send { to, text, .. }) => Some((to.clone(), &**text)),
            _ => None,
        });
        messages.collect()
    }

    pub(super) fn sent_texts(&self) -> Vec<&str> {
        self.sent().into_iter().map(|(_, text)| text).collect()
    }

    /// The text that the last input has put into the composer's field.
    pub(super) fn written(&self) -> Option<&str> {
        self.cmds.iter().rev().find_map(|cmd| if let Cmd::Write { text, .. } = cmd { Some(&**text) } else { None })
    }

    #[track_caller]
    pub(super) fn chat(&self) -> OpenChat<'_> {
        self.app.chat().expect("no conversation is open")
    }

    #[track_caller]
    pub(super) fn form(&self) -> Form {
        self.app.form().expect("the panel is closed")
    }

    pub(super) fn labels(&self) -> Vec<String> {
        self.form().rows.into_iter().map(|row| row.label).collect()
    }

    pub(super) fn has(&self, label: &str) -> bool {
        self.labels().iter().any(|found| found == label)
    }

    /// The status of the panel; empty if there is none.
    pub(super) fn status(&self) -> String {
        self.form().status.map(|status| status.text).unwrap_or_default()
    }

    /// The first text in a box on the panel.
    pub(super) fn quote(&self) -> Option<String> {
        self.form()
            .rows
            .into_iter()
            .find_map(|row| if let RowKind::Quote(text) = row.kind { Some(text.0) } else { None })
    }
}

fn is_background(command: &Command) -> bool {
    match command.as_read() {
        Some(Request::Policy(policy)) => policy.days == 0,
        Some(Request::Push(_)) => true,
        _ if finds_newest_pin(command) => true,
        _ => {
            let is_polled = [Command::About, Command::security(), Command::health()].contains(command);
            is_polled || matches!(command, Command::Watch(_) | Command::View(_))
        }
    }
}

pub(super) fn saves_draft(command: &Command) -> bool {
    matches!(command, Command::Draft { .. })
}

pub(super) fn finds_newest_pin(command: &Command) -> bool {
    matches!(command.as_read(), Some(Request::Search(search)) if search.pinned && search.limit == 1)
}

pub(super) fn finds_people(command: &Command) -> bool {
    matches!(command.as_read(), Some(Request::Users(_)))
}

pub(super) fn finds_rooms(command: &Command) -> bool {
    matches!(command.as_read(), Some(Request::Rooms(_)))
}

pub(super) fn link(state: LinkState) -> Delta {
    Delta::Link(Link { state, ..Link::default() })
}

pub(super) fn disconnected() -> Delta {
    link(LinkState::Offline { retry_ms: 0 })
}

/// Summary of a direct conversation with Bo, without messages.
pub(super) fn empty(conversation: u64) -> Delta {
    Delta::Conversation(Summary { conversation, ..summary(&[ME, BO], 0, 0) })
}

pub(super) fn lab() -> RoomSettings {
    RoomSettings { name: "Lab".into(), size: 3, changed: 5, ..RoomSettings::default() }
}

pub(super) fn room_summary(role: Role, settings: RoomSettings) -> Summary {
    Summary { room: role.is_member().then_some(settings), role: Some(role), ..summary(&[ME], 0, 0) }
}

pub(super) fn room(role: Role, settings: RoomSettings) -> Delta {
    Delta::Conversation(room_summary(role, settings))
}

/// A public room of which the user is no member.
pub(super) fn chess() -> ListedRoom {
    let settings = RoomSettings { name: "chess".into(), ..RoomSettings::default() };
    ListedRoom { conversation: CHAT + 7, settings, role: Role::Out }
}

pub(super) fn page<T>(items: Vec<T>, more: bool) -> Page<T> {
    Page { items, more, stale: false }
}

#[expect(clippy::unnecessary_wraps, reason = "it stands beside the failures")]
pub(super) fn people(users: &[u64], total: u64) -> Outcome {
    Ok(Answer::People { people: users.iter().copied().map(person).collect(), total, stale: false })
}

/// The complete result of a search, with these messages of the conversation.
#[expect(clippy::unnecessary_wraps, reason = "it stands beside the failures")]
pub(super) fn found(messages: impl IntoIterator<Item = Message>) -> Outcome {
    let hits = messages.into_iter().map(|message| (CHAT, message)).collect();
    Ok(Answer::Found { hits, before: 0, indexing: 0, is_local: false, stale: false })
}

/// A message of the conversation, as a server pushes it.
pub(super) fn pushed(message: Message) -> Delta {
    Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }
}

pub(super) fn refused(code: Code, text: &str) -> Outcome {
    Err(Failure::Refused(Refusal { code, text: text.into() }))
}

pub(super) fn offline() -> Outcome {
    Err(Failure::Offline("no server answers".into()))
}

/// How a message to a person without a conversation is addressed.
pub(super) fn account(user: u64) -> Target {
    Target::Account { user, username: person(user).username }
}
