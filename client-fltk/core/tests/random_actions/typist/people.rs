//! Intents that name people or rooms on the panel.

use client_core::app::strings;

use super::{Abandoned, Outcome, Typist};
use crate::invariants::intents::{Addressee, Deed};
use crate::screen::{Action, Area, FieldId, Kind, Shortcut};

/// Beginning of the name of the room that the account owns.
pub(super) const OWN_ROOM: &str = "Deck";

/// The field for the comment to a forward.
pub(super) const COMMENT: FieldId = FieldId::Panel(1);

impl Typist {
    /// Forward for a message or a selection, a user name, Enter, perhaps a comment, Enter.
    pub(super) fn forward(&mut self) -> Outcome {
        self.open_listed("")?;
        let source = self.layout().conversation_id.ok_or(Abandoned)?;
        if self.rng.u8(..3) == 0 {
            self.choose_for_message(strings::SELECT_MESSAGE.tr())?;
            self.choose_for_message(strings::SELECT_MESSAGE.tr())?;
            self.click(Area::Header, strings::FORWARD_ITEM.tr())?;
            // A selection of notices cannot be forwarded.
            self.layout().place.panel.ok_or(Abandoned)?;
        } else {
            self.choose_for_message(strings::FORWARD_ITEM.tr())?;
        }
        if self.rng.bool() {
            self.pause()?;
        }
        self.enter_a_name(Deed::Forward(source))?;
        if self.rng.u8(..3) == 0 && self.layout().field(COMMENT).is_some() {
            self.act(Action::ClickField(COMMENT))?;
            let comment = self.type_word(&mut self.aim_at(COMMENT))?;
            self.world.intents.comment(&comment);
        }
        self.act(Action::Enter)
    }

    pub(super) fn add_people(&mut self) -> Outcome {
        self.open_listed(OWN_ROOM)?;
        let room = self.layout().conversation_id.ok_or(Abandoned)?;
        self.click(Area::Header, strings::ADD_PEOPLE.tr())?;
        for _ in 0..self.rng.usize(1..=2) {
            self.enter_a_name(Deed::Add(room))?;
        }
        Ok(())
    }

    pub(super) fn remove_a_member(&mut self) -> Outcome {
        self.open_listed(OWN_ROOM)?;
        let room = self.layout().conversation_id.ok_or(Abandoned)?;
        self.click(Area::Header, strings::MEMBERS.tr())?;
        self.settle()?;
        let (index, member) = self.find(Area::Panel, |item| item.kind == Kind::Entry)?;
        for party in self.world.parties_called(&member.label) {
            self.world.intents.name(Deed::ChangeRole(room), party);
        }
        self.act(Action::Click(Area::Panel, index))?;
        self.click(Area::Panel, strings::REMOVE_FROM_ROOM_ITEM.tr())?;
        self.pause()?;
        self.click(Area::Panel, strings::REMOVE.tr())
    }

    /// Names two people, starts the group, and writes to it at once.
    pub(super) fn start_a_group(&mut self) -> Outcome {
        self.click(Area::Frame, strings::NEW_GROUP.tr())?;
        for _ in 0..2 {
            self.enter_a_name(Deed::Include)?;
        }
        // The button is disabled while a name is being looked up.
        self.settle()?;
        let after = self.world.driver.cluster.last_id;
        self.click(Area::Panel, strings::START_GROUP.tr())?;
        self.write_blindly(Addressee::NewRoom { after })
    }

    /// Ctrl+N, a name, Enter, and at once the names of the first members.
    pub(super) fn create_a_room(&mut self) -> Outcome {
        self.act(Action::Shortcut(Shortcut::NewRoom))?;
        self.type_word(&mut self.aim_at(FieldId::Panel(0)))?;
        self.act(Action::Enter)?;
        for _ in 0..self.rng.usize(1..=2) {
            self.enter_a_name(Deed::AddToNewRoom)?;
        }
        Ok(())
    }

    /// Types a user name into the empty field of the panel, and presses Enter.
    fn enter_a_name(&mut self, deed: Deed) -> Outcome {
        let (username, party) = self.somebody();
        let mut aim = self.aim_at(FieldId::Panel(0));
        aim.text.clear();
        self.type_text(&mut aim, username)?;
        self.world.intents.name(deed, party);
        self.act(Action::Enter)
    }
}
