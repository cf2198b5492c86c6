//! Intents in the composer.

use client_core::app::strings;

use super::{Abandoned, Aim, Outcome, Typist};
use crate::cluster::Party;
use crate::invariants::Invariant;
use crate::invariants::intents::{Addressee, Submission};
use crate::screen::{Action, Area, FieldId, Kind, Mode, Shortcut};

/// Ends of messages that look like the beginning of an emoji.
const ENDINGS: [&str; 4] = [" at :10", " :12", " :-1", " :ok"];

impl Typist {
    /// Ctrl+K, a user name, Enter, a text, Enter.
    pub(super) fn write_to_a_name(&mut self) -> Outcome {
        let (username, party) = self.somebody();
        self.act(Action::Shortcut(Shortcut::Find))?;
        self.type_text(&mut self.aim_at(FieldId::Search), username)?;
        let is_listed = self.find(Area::Sidebar, |item| item.kind == Kind::Entry && item.detail == username).is_ok();
        self.act(Action::Enter)?;
        // A room can have the same name as the person, and may then open although both are listed.
        let same_name: Vec<_> = self.world.driver.cluster.rooms_named(username).collect();
        match self.world.open_party() {
            Some(guess) if guess != party && (!is_listed || same_name.contains(&guess)) => {
                self.write_past(guess, party)
            }
            _ => self.write_blindly(Addressee::Party(party)),
        }
    }

    /// Types a message for somebody who was not listed yet or whose name is ambiguous, so that Enter has opened a `guess`.
    /// The keys may wait in that composer, but the message must not reach the guess.
    fn write_past(&mut self, guess: Party, meant: Party) -> Outcome {
        self.layout().mode.ok_or(Abandoned)?;
        let mut aim = self.aim_at_composer(Addressee::Party(guess));
        self.type_word(&mut aim)?;
        let files = self.layout().files.clone();
        self.world.intents.allow(Submission { to: Addressee::Party(meant), text: aim.text, mode: Mode::New, files });
        self.act(Action::Enter)
    }

    /// Types a message and sends it, in a conversation that should have just opened.
    pub(super) fn write_blindly(&mut self, to: Addressee) -> Outcome {
        // The conversation may be one that cannot be written in, or have an unfinished edit.
        let mode = if self.composer_of(&to) == Some(FieldId::Composer) {
            self.layout().mode.ok_or(Abandoned)?
        } else {
            Mode::New
        };
        let mut aim = self.aim_at_composer(to);
        self.type_word(&mut aim)?;
        self.send(&mut aim, mode)
    }

    pub(super) fn write_messages(&mut self) -> Outcome {
        let mut aim = self.open_composer()?;
        for _ in 0..self.rng.usize(1..=2) {
            let mode = self.layout().mode.ok_or(Abandoned)?;
            if self.rng.bool() {
                let (username, _) = self.somebody();
                self.type_text(&mut aim, &format!(" @{username} "))?;
            }
            let word = self.type_word(&mut aim)?;
            if self.rng.bool() {
                let ending = self.rng.choice(ENDINGS).unwrap();
                self.type_text(&mut aim, ending)?;
            }
            let meant = aim.text.clone();
            self.send(&mut aim, mode)?;
            // Somebody who sees that Enter has only changed the text presses Enter again.
            if self
                .layout()
                .text(FieldId::Composer)
                .is_some_and(|text| text.contains(&word) && !text.contains(meant.trim()))
            {
                self.act(Action::Enter)?;
            }
            aim = self.aim_at_composer(aim.to.take().unwrap());
        }
        Ok(())
    }

    /// Types a word, goes elsewhere, and expects the word on the way back.
    pub(super) fn leave_a_draft(&mut self) -> Outcome {
        let mut aim = self.open_composer()?;
        let party = self.world.open_party().ok_or(Abandoned)?;
        let word = self.type_word(&mut aim)?;
        if self.rng.bool() {
            self.restart()?;
        } else {
            self.go_elsewhere()?;
            self.close_everything()?;
        }
        self.reopen(party)?;
        if self.layout().text(FieldId::Composer).is_some_and(|text| !text.contains(&word)) {
            self.violate(Invariant::NoLoss, format!("the draft {word:?} is gone"));
        }
        Ok(())
    }

    pub(super) fn reply(&mut self) -> Outcome {
        let party = self.open_listed("")?;
        let number = self.choose_for_message(strings::REPLY.tr())?;
        let mut aim = self.aim_at_composer(Addressee::Party(party));
        self.type_word(&mut aim)?;
        self.send(&mut aim, Mode::Reply(number))
    }

    /// Writes a word in a thread, and sends it there, or after closing the thread, or after a restart.
    pub(super) fn write_in_a_thread(&mut self) -> Outcome {
        let party = self.open_listed("")?;
        self.choose_for_message(strings::VIEW_THREAD.tr())?;
        let mode = self.layout().mode.ok_or(Abandoned)?;
        let mut aim = self.aim_at_composer(Addressee::Party(party));
        self.type_word(&mut aim)?;
        match self.rng.u8(..4) {
            0 => self.close_everything()?,
            1 => {
                self.restart()?;
                self.reopen(party)?;
            }
            _ => return self.send(&mut aim, mode),
        }
        self.layout().mode.ok_or(Abandoned)?;
        self.send(&mut self.aim_at_composer(Addressee::Party(party)), mode)
    }

    /// Opens the emoji picker, types the name of an emoji and Enter, and goes on with a message.
    pub(super) fn pick_an_emoji(&mut self) -> Outcome {
        let to = self.open_composer()?.to.ok_or(Abandoned)?;
        if self.rng.bool() {
            self.click(Area::Header, strings::EMOJI.tr())?;
        } else {
            self.choose_for_message(strings::REACT_ITEM.tr())?;
        }
        self.type_text(&mut self.aim_at(FieldId::Emoji), "fox")?;
        self.act(Action::Enter)?;
        self.write_blindly(to)
    }

    /// Describes a picture, and saves that with Enter or on the way elsewhere. The description must then be in its form.
    pub(super) fn describe_a_picture(&mut self) -> Outcome {
        self.open_composer()?;
        let party = self.world.open_party().ok_or(Abandoned)?;
        if matches!(self.layout().mode, Some(Mode::Edit(_))) {
            return Err(Abandoned);
        }
        let name = self.attach_as("jpg")?;
        self.settle()?;
        self.open_description(&name)?;
        let word = self.type_word(&mut self.aim_at(FieldId::Panel(0)))?;
        if self.rng.bool() {
            self.act(Action::Enter)?;
        } else {
            self.go_elsewhere()?;
            self.answer(Kind::Button)?;
            self.close_everything()?;
            self.reopen(party)?;
        }
        self.open_description(&name)?;
        if self.layout().text(FieldId::Panel(0)) != Some(&word) {
            self.violate(Invariant::NoLoss, format!("the description {word:?} is gone"));
        }
        Ok(())
    }

    fn open_description(&mut self, name: &str) -> Outcome {
        let (index, _) =
            self.find(Area::AboveComposer, |item| item.label == strings::DESCRIBE.tr() && item.detail == name)?;
        self.act(Action::Click(Area::AboveComposer, index))
    }

    /// Edits a message, and either sends the edit or turns to something else.
    pub(super) fn edit(&mut self) -> Outcome {
        let party = self.open_listed("")?;
        let number = self.choose_for_message(strings::EDIT_MESSAGE.tr())?;
        let mut aim = self.aim_at_composer(Addressee::Party(party));
        self.type_word(&mut aim)?;
        match self.rng.u8(..5) {
            0 => self.choose_for_message(strings::REPLY.tr()).map(drop),
            1 => self.act(Action::Escape),
            2 => self.go_elsewhere(),
            _ => self.send(&mut aim, Mode::Edit(number)),
        }
    }

    /// Sends files that are slow to read, and texts right after them.
    pub(super) fn send_files_and_texts(&mut self) -> Outcome {
        let mut aim = self.open_composer()?;
        if self.layout().mode != Some(Mode::New) {
            return Err(Abandoned);
        }
        for has_file in [true, self.rng.bool(), false] {
            if has_file {
                self.attach()?;
            }
            if self.layout().files.is_empty() || self.rng.bool() {
                self.type_word(&mut aim)?;
            }
            self.send(&mut aim, Mode::New)?;
            if self.rng.u8(..6) == 0 {
                return self.restart();
            }
            // Enter leaves the text in the field while its recipient is in doubt.
            aim = self.aim_at_composer(aim.to.take().unwrap());
        }
        Ok(())
    }

    pub(super) fn attach(&mut self) -> Outcome {
        let extension = self.rng.choice(["txt", "jpg"]).unwrap();
        self.attach_as(extension).map(drop)
    }

    /// Attaches a file of this type, and returns its name.
    fn attach_as(&mut self, extension: &str) -> Outcome<String> {
        let name = format!("{}.{extension}", self.word());
        self.world.intents.enter(name.clone());
        self.act(Action::Attach(name.clone()))?;
        Ok(name)
    }

    /// Chooses an item in the menu of some message that has it, and returns the number of that message.
    pub(super) fn choose_for_message(&mut self, label: &str) -> Outcome<u64> {
        let mut rows = Vec::from_iter(self.world.window.items(Area::Timeline).into_iter().enumerate());
        self.rng.shuffle(&mut rows);
        for (row, item) in rows {
            if let Kind::Message(number) = item.kind
                && let Ok((index, _)) = self.find(Area::MessageMenu(row), |item| item.label == label)
            {
                self.act(Action::Click(Area::MessageMenu(row), index))?;
                return if self.layout().place.question.is_none() { Ok(number) } else { Err(Abandoned) };
            }
        }
        Err(Abandoned)
    }

    pub(super) fn open_composer(&mut self) -> Outcome<Aim> {
        let party = self.open_listed("")?;
        self.layout().mode.ok_or(Abandoned)?;
        Ok(self.aim_at_composer(Addressee::Party(party)))
    }

    pub(super) fn reopen(&mut self, party: Party) -> Outcome {
        let items = self.world.window.items(Area::Sidebar);
        let index =
            items.iter().position(|item| item.kind == Kind::Entry && self.world.parties_called(&item.label) == [party]);
        self.act(Action::Click(Area::Sidebar, index.ok_or(Abandoned)?))?;
        if self.world.open_party() == Some(party) { Ok(()) } else { Err(Abandoned) }
    }
}
