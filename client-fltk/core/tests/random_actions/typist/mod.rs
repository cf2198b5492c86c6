//! A fast typist, who acts through the window and remembers what each key was meant for.
//!
//! The typist reads the screen to find something to click, and to answer a question. Keys that follow each other are
//! typed blindly, and replies arrive between any two of them.

mod alarms;
mod forms;
mod messages;
mod monkey;
mod offline;
mod people;
mod program;

use client_core::app::strings;
use fastrand::Rng;

use crate::cluster::{Party, USERNAMES};
use crate::invariants::Invariant;
use crate::invariants::intents::{Addressee, Submission};
use crate::screen::{Action, Area, FieldId, Item, Kind, Layout, Mode, Page};
use crate::world::World;

/// Intents in one run.
const INTENTS: usize = 6;

/// More screens than are ever on top of each other.
const DEPTH_MAX: usize = 12;

/// The typist has given up an intent, because the screen does not offer it or a logout has ended it.
struct Abandoned;

type Outcome<T = ()> = Result<T, Abandoned>;

struct Intent {
    name: &'static str,
    weight: usize,
    pursue: fn(&mut Typist) -> Outcome,
}

const fn intent(name: &'static str, weight: usize, pursue: fn(&mut Typist) -> Outcome) -> Intent {
    Intent { name, weight, pursue }
}

const REPERTOIRE: [Intent; 29] = [
    intent("write to a name", 3, Typist::write_to_a_name),
    intent("write messages", 2, Typist::write_messages),
    intent("leave a draft", 1, Typist::leave_a_draft),
    intent("reply", 1, Typist::reply),
    intent("write in a thread", 2, Typist::write_in_a_thread),
    intent("pick an emoji", 1, Typist::pick_an_emoji),
    intent("describe a picture", 1, Typist::describe_a_picture),
    intent("edit", 2, Typist::edit),
    intent("send files and texts", 2, Typist::send_files_and_texts),
    intent("forward", 2, Typist::forward),
    intent("reconnect with a view limit", 1, Typist::reconnect_with_a_view_limit),
    intent("edit a waiting message", 1, Typist::edit_a_waiting_message),
    intent("forward while offline", 1, Typist::forward_while_offline),
    intent("delete or pin while offline", 1, Typist::delete_or_pin_while_offline),
    intent("add people", 2, Typist::add_people),
    intent("remove a member", 1, Typist::remove_a_member),
    intent("start a group", 1, Typist::start_a_group),
    intent("create a room", 1, Typist::create_a_room),
    intent("fill in a form and leave", 2, Typist::fill_in_a_form_and_leave),
    intent("change settings", 1, Typist::change_settings),
    intent("invite people", 1, Typist::invite_people),
    intent("follow a link", 1, Typist::follow_a_link),
    intent("follow the welcome", 2, Typist::follow_the_welcome),
    intent("jump to the pinned message", 1, Typist::jump_to_the_pinned_message),
    intent("raise an alarm", 1, Typist::raise_an_alarm),
    intent("answer an alarm", 1, Typist::answer_an_alarm),
    intent("restart", 1, Typist::restart),
    intent("log out", 1, Typist::log_out),
    intent("play the monkey", 7, Typist::play_the_monkey),
];

/// The field that the typist means, and what it should hold by now.
struct Aim {
    field: FieldId,
    /// Whose composer it must be.
    to: Option<Addressee>,
    text: String,
}

pub(crate) struct Typist {
    world: World,
    rng: Rng,
    /// [`World::disruptions`] at the beginning of the intent.
    disruptions: u64,
    words: u64,
}

impl Typist {
    pub(crate) fn new(world: World, rng: Rng) -> Self {
        Self { world, rng, disruptions: 0, words: 0 }
    }

    /// Pursues some intents, quits, and returns what is left.
    pub(crate) fn run(mut self) -> World {
        for _ in 0..INTENTS {
            let weighted = REPERTOIRE.iter().flat_map(|intent| std::iter::repeat_n(intent, intent.weight));
            let intent = self.rng.choice(Vec::from_iter(weighted)).unwrap();
            self.world.note(|| format!("== {}", intent.name));
            _ = self.begin().and_then(|()| (intent.pursue)(&mut self));
            self.world.end_intent();
        }
        self.world.note(|| "== finish".to_owned());
        self.world.settle();
        self.quit();
        self.world
    }

    /// Logs in if that is needed, and closes whatever the last intent has left open. It waits for no other reply.
    fn begin(&mut self) -> Outcome {
        if self.layout().place.page == Page::Login {
            self.log_in();
        }
        self.disruptions = self.world.disruptions;
        self.close_everything()
    }

    fn close_everything(&mut self) -> Outcome {
        for _ in 0..DEPTH_MAX {
            if self.layout().place.question.is_some() {
                self.answer(Kind::Confirm)?;
            } else if self.layout().is_covered {
                self.act(Action::Escape)?;
            } else {
                return Ok(());
            }
        }
        Err(Abandoned)
    }

    fn layout(&self) -> &Layout {
        self.world.layout()
    }

    fn violate(&mut self, invariant: Invariant, what: String) {
        self.world.record(invariant.violated(what));
    }

    /// Ends the intent if something has happened that no user could type through.
    fn check_undisturbed(&self) -> Outcome {
        let is_undisturbed = self.world.disruptions == self.disruptions && self.layout().place.page == Page::Main;
        if is_undisturbed { Ok(()) } else { Err(Abandoned) }
    }

    /// Does one thing, and lets the time until the next pass.
    fn act(&mut self, action: Action) -> Outcome {
        self.world.perform(&action);
        self.world.pass_time();
        self.check_undisturbed()
    }

    fn pause(&mut self) -> Outcome {
        self.world.pause();
        self.check_undisturbed()
    }

    fn settle(&mut self) -> Outcome {
        self.world.settle();
        self.check_undisturbed()
    }

    /// Chooses one of the wanted items at random, and returns it with its index.
    fn find(&mut self, area: Area, is_wanted: impl Fn(&Item) -> bool) -> Outcome<(usize, Item)> {
        let items = self.world.window.items(area).into_iter().enumerate();
        self.rng.choice(Vec::from_iter(items.filter(|(_, item)| is_wanted(item)))).ok_or(Abandoned)
    }

    fn click(&mut self, area: Area, label: &str) -> Outcome {
        let (index, _) = self.find(area, |item| item.label == label && item.kind != Kind::Text)?;
        self.act(Action::Click(area, index))
    }

    /// Reads the question, and answers it.
    fn answer(&mut self, kind: Kind) -> Outcome {
        self.pause()?;
        let (index, _) = self.find(Area::Question, |item| item.kind == kind)?;
        if kind == Kind::Confirm {
            self.accept_loss();
        }
        self.act(Action::Click(Area::Question, index))
    }

    /// Gives up the input that the open question is about.
    fn accept_loss(&mut self) {
        let layout = self.layout().clone();
        let question = layout.place.question.as_deref().unwrap_or_default();
        if question == strings::DISCARD_EDIT_PROMPT.tr() {
            self.world.intents.give_up(layout.text(FieldId::Composer).unwrap_or_default());
        }
        if layout.is_stand_in {
            self.world.intents.give_up_awaited();
            self.world.intents.give_up(layout.text(FieldId::Panel(0)).unwrap_or_default());
        }
        if question == strings::REMOVE_ROOM_AND_TEXT_PROMPT.tr() {
            self.world.intents.forgive();
        }
    }

    /// Opens one of the conversations in the list whose title begins like this.
    fn open_listed(&mut self, title: &str) -> Outcome<Party> {
        if !self.world.driver.model.synced && self.world.driver.model.cursor == 0 {
            self.settle()?;
        }
        if self.find(Area::Sidebar, |item| item.kind == Kind::Entry).is_err() {
            self.click(Area::Frame, "Chats")?;
        }
        let (index, _) = self.find(Area::Sidebar, |item| item.kind == Kind::Entry && item.label.starts_with(title))?;
        self.act(Action::Click(Area::Sidebar, index))?;
        self.world.open_party().ok_or(Abandoned)
    }

    /// Returns a word that occurs nowhere else.
    fn word(&mut self) -> String {
        self.words += 1;
        format!("w{}{}", self.words, self.world.driver.cluster.mark.word())
    }

    /// Returns the user name and the id of somebody else.
    fn somebody(&mut self) -> (&'static str, Party) {
        let username = self.rng.choice(USERNAMES).unwrap();
        (username, Party::User(self.world.driver.cluster.user_named(username).unwrap()))
    }

    /// Aims at a field that should have the focus, and whose text the user has seen.
    fn aim_at(&self, field: FieldId) -> Aim {
        Aim { field, to: None, text: self.layout().text(field).unwrap_or_default().to_owned() }
    }

    /// Aims at the composer of a conversation, which may hold a draft.
    fn aim_at_composer(&self, to: Addressee) -> Aim {
        let text = self.composer_of(&to).and_then(|field| self.layout().text(field)).unwrap_or_default().to_owned();
        Aim { field: FieldId::Composer, to: Some(to), text }
    }

    /// The field that takes messages to an addressee, if it is on the screen.
    fn composer_of(&self, addressee: &Addressee) -> Option<FieldId> {
        if self.layout().is_stand_in && !matches!(addressee, Addressee::Party(_)) {
            return Some(FieldId::Panel(0));
        }
        let party = self.world.open_party()?;
        addressee.is(party).then_some(FieldId::Composer)
    }

    /// Whether the field that the typist means has the focus, and holds what was typed. A message that could not be
    /// sent may have come back in the lines above that, which the typist then takes as a part of the text.
    fn is_on_target(&self, aim: &mut Aim) -> bool {
        let meant = aim.to.as_ref().map_or(Some(aim.field), |to| self.composer_of(to));
        let Some(field) = self.layout().focused().filter(|field| Some(field.id) == meant) else { return false };
        if field.id == FieldId::Composer && field.extends(&aim.text) {
            aim.text.clone_from(&field.text);
        }
        field.text == aim.text
    }

    fn type_text(&mut self, aim: &mut Aim, text: &str) -> Outcome {
        for key in text.chars() {
            self.world.perform(&Action::Key(key));
            aim.text.push(key);
            if !self.is_on_target(aim) {
                let what = format!("{:?} was meant for {:?} {:?}: {:?}", aim.text, aim.field, aim.to, self.layout());
                self.violate(Invariant::Keys, what);
            }
            self.world.pass_time();
            self.check_undisturbed()?;
        }
        Ok(())
    }

    /// Types a new word, which must not get lost if it is for a composer.
    fn type_word(&mut self, aim: &mut Aim) -> Outcome<String> {
        let word = self.word();
        self.type_text(aim, &word)?;
        if aim.field == FieldId::Composer {
            self.world.intents.enter(word.clone());
        }
        Ok(word)
    }

    /// Presses Enter, to send what was typed.
    fn send(&mut self, aim: &mut Aim, mode: Mode) -> Outcome {
        let to = aim.to.clone().expect("the aim is a composer");
        let files = if self.is_on_target(aim) { self.layout().files.clone() } else { Vec::new() };
        self.world.intents.submit(Submission { to, text: std::mem::take(&mut aim.text), mode, files });
        self.act(Action::Enter)
    }
}
