//! A monkey, which clicks on anything and types into any field. What it means is what the screen shows at that moment.

use client_core::app::strings;
use wire::names::Pattern;

use super::people::COMMENT;
use super::{Abandoned, Outcome, Typist};
use crate::cluster::Party;
use crate::invariants::intents::{Addressee, Deed};
use crate::screen::{Action, Area, Content, FieldId, Focus, Item, Kind, Mode, Shortcut};

/// Things that the monkey does in one go.
const MOVES: usize = 12;

const SHORTCUTS: [Shortcut; 6] = [
    Shortcut::Find,
    Shortcut::SearchMessages,
    Shortcut::NewRoom,
    Shortcut::Step(1),
    Shortcut::Step(-1),
    Shortcut::Help,
];

/// Texts that some field has a use for.
const FRAGMENTS: [&str; 8] = ["an", "zoe", "bo", "e", "max", "news", "3", "gal"];

impl Typist {
    pub(super) fn play_the_monkey(&mut self) -> Outcome {
        for _ in 0..MOVES {
            // A move that the screen does not offer is no reason to stop.
            _ = self.make_a_move();
            self.check_undisturbed()?;
        }
        Ok(())
    }

    /// Uses the welcome card or the checklist's reminder, and goes on wherever that leads. Without either, it signs up.
    pub(super) fn follow_the_welcome(&mut self) -> Outcome {
        if self.world.window.items(Area::Welcome).is_empty() {
            _ = self.log_out();
            self.world.settle();
            self.begin()?;
            self.settle()?;
        }
        self.click_anything(Area::Welcome)?;
        self.play_the_monkey()
    }

    /// Clicks the bar above a room, and goes on before the pinned message has loaded.
    pub(super) fn jump_to_the_pinned_message(&mut self) -> Outcome {
        self.open_listed("Deck")?;
        self.settle()?;
        let (index, _) = self.find(Area::Header, |item| item.kind == Kind::Entry)?;
        self.act(Action::Click(Area::Header, index))?;
        self.play_the_monkey()
    }

    fn make_a_move(&mut self) -> Outcome {
        let place = self.layout().place.clone();
        if self.rng.u8(..10) == 0 && !self.world.window.items(Area::Alarms).is_empty() {
            return self.click_anything(Area::Alarms);
        }
        if place.question.is_some() {
            return match self.rng.u8(..6) {
                0 => self.act(Action::Enter),
                1 => self.act(Action::Escape),
                2 => self.answer(Kind::Button),
                3 => self.answer(Kind::Cancel),
                _ => self.answer(Kind::Confirm),
            };
        }
        if self.is_asked_for_password() && self.rng.bool() {
            return self.enter_password();
        }
        if place.panel.is_some() && self.rng.bool() {
            return self.click_anything(Area::Panel);
        }
        if place.has_settings && self.rng.bool() {
            return self.click_anything(Area::Settings);
        }
        if self.layout().field(FieldId::Emoji).is_some() && self.rng.u8(..3) == 0 {
            return self.click_anything(Area::Emoji);
        }
        match self.rng.u8(..20) {
            0..3 => self.click_anything(Area::Frame),
            3..5 => self.click_anything(Area::Sidebar),
            5..7 => self.click_anything(Area::Header),
            7..9 => {
                let (row, _) = self.find(Area::Timeline, |_| true)?;
                self.click_anything(Area::MessageMenu(row))
            }
            9 => self.click_anything(Area::Completion).or_else(|_| self.click_anything(Area::AboveComposer)),
            10..14 => self.type_anywhere(),
            14 | 15 => self.press_enter(),
            16 => self.act(Action::Escape),
            17 => {
                let shortcut = self.rng.choice(SHORTCUTS).unwrap();
                self.act(Action::Shortcut(shortcut))
            }
            18 if matches!(self.layout().mode, Some(Mode::New | Mode::Reply(_))) && place.panel.is_none() => {
                self.attach()
            }
            _ => self.pause(),
        }
    }

    pub(super) fn click_anything(&mut self, area: Area) -> Outcome {
        let (index, item) = self.find(area, |item| item.kind != Kind::Text)?;
        self.note_comment();
        match area {
            Area::Panel => self.name_item(&item),
            _ if item.kind == Kind::File => self.world.intents.withdraw_file(&item.label),
            _ if item.label == strings::REMOVE_LAST_FILE.tr() => {
                let last = self.world.window.items(Area::AboveComposer).pop().ok_or(Abandoned)?;
                self.world.intents.withdraw_file(&last.label);
            }
            _ if item.label == strings::SEND_TEXT_FIRST.tr() => {
                let party = self.world.open_party().ok_or(Abandoned)?;
                self.world.intents.put_texts_first(party);
            }
            _ => {}
        }
        self.world.meant = self.deed_of(&item);
        self.act(Action::Click(area, index))
    }

    fn type_anywhere(&mut self) -> Outcome {
        if self.layout().focused().is_none() || self.rng.u8(..4) == 0 {
            let fields = Vec::from_iter(self.layout().fields.iter().map(|field| field.id));
            let field = self.rng.choice(fields).ok_or(Abandoned)?;
            // No view reports a click into a field, so the view model learns of it only with the first key.
            self.world.perform(&Action::ClickField(field));
        }
        let field = self.layout().focused().ok_or(Abandoned)?.clone();
        if field.content == Content::Filter || self.rng.u8(..4) == 0 {
            self.world.intents.give_up(&field.text);
            self.world.perform(&Action::ClearField);
        }
        let mut aim = self.aim_at(field.id);
        if field.id == FieldId::Composer {
            aim.to = self.world.open_party().map(Addressee::Party);
            self.type_word(&mut aim)?;
            let ending = self.rng.choice(["", "", " @an", " @z"]).unwrap();
            return self.type_text(&mut aim, ending);
        }
        if self.layout().is_stand_in && field.content == Content::Message {
            aim.to = Some(Addressee::AwaitedRoom);
        }
        if self.rng.u8(..4) == 0 {
            return self.type_word(&mut aim).map(drop);
        }
        let fragment = self.rng.choice(FRAGMENTS).unwrap();
        self.type_text(&mut aim, fragment)
    }

    fn press_enter(&mut self) -> Outcome {
        self.note_comment();
        match self.layout().focus {
            Focus::Field(FieldId::Composer) if !self.layout().is_completing => {
                let to = Addressee::Party(self.world.open_party().ok_or(Abandoned)?);
                let mode = self.layout().mode.ok_or(Abandoned)?;
                let mut aim = self.aim_at_composer(to);
                if aim.text.trim().is_empty() && self.layout().files.is_empty() {
                    return Err(Abandoned);
                }
                return self.send(&mut aim, mode);
            }
            Focus::Field(FieldId::Panel(index)) => {
                let field = self.layout().field(FieldId::Panel(index)).ok_or(Abandoned)?.clone();
                if field.content == Content::Filter {
                    self.name_matches(&field.text);
                } else if self.layout().is_stand_in && !field.text.trim().is_empty() {
                    return self.send(&mut self.aim_at_composer(Addressee::AwaitedRoom), Mode::New);
                }
            }
            Focus::PanelRows => {
                let items = self.world.window.items(Area::Panel);
                items.iter().find(|item| item.kind != Kind::Text).inspect(|item| self.name_item(item));
            }
            Focus::Field(_) | Focus::Question | Focus::Nothing => {}
        }
        self.world.meant = self.deed_of_enter();
        self.act(Action::Enter)
    }

    /// Notes the comment in the form for a forward, which the next move may send.
    fn note_comment(&mut self) {
        if let Some(comment) = self.layout().text(COMMENT).map(str::to_owned) {
            self.world.intents.comment(&comment);
        }
    }

    /// Notes that the user has chosen a row, for whatever the panel does with it.
    fn name_item(&mut self, item: &Item) {
        let mut parties = self.world.parties_called(&item.label);
        if item.label == strings::NOTES_TO_SELF.tr() {
            parties.push(Party::User(self.world.driver.cluster.me()));
        }
        parties.into_iter().for_each(|party| self.name_for_anything(party));
    }

    /// Notes that the user has entered a text: it names the person of that name, or else the rows that match it.
    fn name_matches(&mut self, typed: &str) {
        if let Some(user) = self.world.driver.cluster.user_named(typed) {
            return self.name_for_anything(Party::User(user));
        }
        let pattern = Pattern::parse(typed);
        for item in self.world.window.items(Area::Panel) {
            if item.kind == Kind::Entry && pattern.matches(&item.label) {
                self.name_item(&item);
            }
        }
    }

    fn name_for_anything(&mut self, party: Party) {
        self.world.intents.name(Deed::Include, party);
        if self.layout().is_stand_in {
            self.world.intents.name(Deed::AddToNewRoom, party);
        }
        if let Some(id) = self.layout().conversation_id {
            for deed in [Deed::Forward(id), Deed::Add(id), Deed::ChangeRole(id)] {
                self.world.intents.name(deed, party);
            }
        }
    }
}
