//! Intents in forms and on the settings page.

use client_core::app::strings;

use super::people::OWN_ROOM;
use super::{Abandoned, Outcome, Typist};
use crate::cluster::PASSWORD;
use crate::invariants::Invariant;
use crate::screen::{Action, Area, FieldId, Kind, Shortcut};

/// A form with a field whose text is more than a search.
#[derive(Debug, Clone, Copy)]
enum Form {
    NewRoom,
    RoomSettings,
    Report,
    Profile,
    Invitation,
    Settings,
}

impl Form {
    const ALL: [Self; 6] =
        [Self::NewRoom, Self::RoomSettings, Self::Report, Self::Profile, Self::Invitation, Self::Settings];
}

impl Typist {
    /// Types a word into a form and leaves it. Either a question comes, or the word is there on the way back.
    pub(super) fn fill_in_a_form_and_leave(&mut self) -> Outcome {
        let form = self.rng.choice(Form::ALL).unwrap();
        let field = self.open_form(form)?;
        let conversation = self.layout().place.conversation.clone();
        self.act(Action::ClickField(field))?;
        let word = self.type_word(&mut self.aim_at(field))?;
        if self.rng.bool() {
            self.act(Action::Escape)?
        } else {
            self.go_elsewhere()?
        }
        if self.layout().place.question.is_some() {
            self.answer(Kind::Cancel)?;
        } else if !self.shows_in_a_field(&word) {
            for _ in 0..super::DEPTH_MAX {
                if self.layout().is_covered && self.layout().place.question.is_none() && !self.shows_in_a_field(&word) {
                    self.act(Action::Escape)?;
                }
            }
            if self.layout().place.question.is_some() {
                return Ok(());
            }
            if !self.shows_in_a_field(&word) {
                self.open_form(form)?;
            }
            if matches!(form, Form::RoomSettings | Form::Report) && self.layout().place.conversation != conversation {
                return Err(Abandoned);
            }
        }
        if !self.shows_in_a_field(&word) {
            self.violate(Invariant::NoLoss, format!("{word:?} is gone from the form {form:?}"));
        }
        Ok(())
    }

    /// Saves a display name and types on, and logs out the other devices.
    pub(super) fn change_settings(&mut self) -> Outcome {
        let field = self.open_form(Form::Settings)?;
        if self.rng.bool() {
            self.act(Action::ClickField(field))?;
            let mut aim = self.aim_at(field);
            self.type_text(&mut aim, "x")?;
            self.act(Action::Enter)?;
            self.type_text(&mut aim, "yz")?;
            return self.act(Action::Enter);
        }
        self.settle()?;
        for _ in 0..2 {
            let (index, _) = self.find(Area::Settings, |item| matches!(item.kind, Kind::Device(_)))?;
            self.act(Action::Click(Area::Settings, index))?;
        }
        self.settle()
    }

    /// Creates an invitation, which needs the password, and either enters that or turns to something else.
    pub(super) fn invite_people(&mut self) -> Outcome {
        self.open_form(Form::Invitation)?;
        self.click(Area::Panel, strings::CREATE_LINK.tr())?;
        if self.rng.bool() {
            self.go_elsewhere()?;
        }
        self.settle()?;
        if !self.is_asked_for_password() {
            self.click(Area::Frame, strings::CONTINUE.tr())?;
        }
        self.enter_password()
    }

    pub(super) fn is_asked_for_password(&self) -> bool {
        self.world.window.items(Area::Panel).iter().any(|item| item.label == strings::PASSWORD_NEEDED.tr())
    }

    pub(super) fn enter_password(&mut self) -> Outcome {
        if !self.is_asked_for_password() || self.layout().place.question.is_some() {
            return Err(Abandoned);
        }
        let field = FieldId::Panel(0);
        // No view reports a click into a field, so until the first key an earlier password may still close the prompt.
        self.world.perform(&Action::ClickField(field));
        self.world.perform(&Action::ClearField);
        self.type_text(&mut self.aim_at(field), PASSWORD)?;
        self.act(Action::Enter)
    }

    /// Turns to another conversation, tab or screen.
    pub(super) fn go_elsewhere(&mut self) -> Outcome {
        match self.rng.u8(..6) {
            0 => self.click(Area::Frame, "Chats"),
            1 => self.click(Area::Frame, strings::BROWSE_ROOMS.tr()),
            2 => self.act(Action::Shortcut(Shortcut::Help)),
            3 => self.act(Action::Shortcut(Shortcut::Step(1))),
            _ => {
                let (index, _) = self.find(Area::Sidebar, |item| item.kind == Kind::Entry)?;
                self.act(Action::Click(Area::Sidebar, index))
            }
        }
    }

    fn shows_in_a_field(&self, word: &str) -> bool {
        self.layout().fields.iter().any(|field| field.text.contains(word))
    }

    /// Opens a form, and returns its first field.
    fn open_form(&mut self, form: Form) -> Outcome<FieldId> {
        match form {
            Form::NewRoom => self.act(Action::Shortcut(Shortcut::NewRoom))?,
            Form::RoomSettings => {
                self.open_listed(OWN_ROOM)?;
                self.click(Area::Header, strings::ROOM_SETTINGS.tr())?;
            }
            Form::Report => {
                self.open_listed(OWN_ROOM)?;
                self.click(Area::Header, strings::REPORT_ROOM_ITEM.tr())?;
            }
            Form::Profile => self.click(Area::Frame, strings::PICTURE_AND_STATUS.tr())?,
            Form::Invitation => self.click(Area::Frame, strings::INVITE_PEOPLE.tr())?,
            Form::Settings => self.click(Area::Frame, "Settings")?,
        }
        let field = if matches!(form, Form::Settings) { FieldId::Nickname } else { FieldId::Panel(0) };
        self.layout().field(field).map(|field| field.id).ok_or(Abandoned)
    }
}
