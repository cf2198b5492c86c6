//! Intents while the link is down, and when it returns.

use client_core::app::strings;
use client_core::model::Write;

use super::{Abandoned, Outcome, Typist};
use crate::cluster::Party;
use crate::invariants::Invariant;
use crate::invariants::intents::{Addressee, Deed};
use crate::screen::{Action, Area, Item, Kind, Mode};

impl Typist {
    /// Lets the laptop sleep with a direct conversation open, while the other person writes more than the view limit.
    pub(super) fn reconnect_with_a_view_limit(&mut self) -> Outcome {
        let limit = self.rng.u64(1..=3);
        self.settle()?;
        self.world.driver.cluster.set_view_limit(limit);
        let Party::User(peer) = self.open_listed("")? else { return Err(Abandoned) };
        self.settle()?;
        let id = self.layout().conversation_id.ok_or(Abandoned)?;
        let me = self.world.driver.cluster.me();
        if peer == me || self.world.window.is_blocked(peer) || !self.world.driver.model.conversations.contains_key(&id)
        {
            return Err(Abandoned);
        }

        self.world.hold_link_down();
        let missed = self.world.driver.cluster.receive_from(peer, limit + self.rng.u64(1..8));
        // The second wait reports what has been seen.
        self.settle()?;
        self.settle()?;

        let held_back = missed.start + limit..missed.end;
        let rows = self.timeline();
        let is_shown = rows.iter().any(|row| matches!(row.kind, Kind::Message(number) if held_back.contains(&number)));
        let is_read = self.world.driver.model.conversations[&id].read(me) >= held_back.start;
        if is_shown || is_read || rows.iter().all(|row| row.kind != Kind::Button) {
            self.violate(Invariant::ViewLimit, format!("{held_back:?} should wait (read: {is_read}): {rows:?}"));
        }
        Ok(())
    }

    /// Sends two messages without a link, and corrects the first.
    pub(super) fn edit_a_waiting_message(&mut self) -> Outcome {
        let party = self.open_without_link()?;
        let mut words = Vec::new();
        for _ in 0..2 {
            let mut aim = self.aim_at_composer(Addressee::Party(party));
            words.push(self.type_word(&mut aim)?);
            self.send(&mut aim, Mode::New)?;
        }
        // A full outbox gives the text back.
        let (row, _) =
            self.find(Area::Timeline, |row| row.label.contains(&words[0]) && !row.label.contains(&words[1]))?;
        self.find(Area::Timeline, |row| row.label.contains(&words[1]))?;

        self.click(Area::MessageMenu(row), strings::EDIT_UNSENT.tr())?;
        let mut aim = self.aim_at_composer(Addressee::Party(party));
        self.type_word(&mut aim)?;
        self.send(&mut aim, Mode::Edit(0))?;

        let rows = self.timeline();
        let place = |word: &str| rows.iter().position(|row| row.label.contains(word));
        if place(&words[0]).is_none() || place(&words[0]) > place(&words[1]) {
            self.violate(Invariant::Waiting, format!("{words:?} have lost their order: {rows:?}"));
        }
        Ok(())
    }

    /// Forwards a message to another conversation without a link, looks for it there, and perhaps cancels it.
    pub(super) fn forward_while_offline(&mut self) -> Outcome {
        self.open_without_link()?;
        let source = self.layout().conversation_id.ok_or(Abandoned)?;
        self.choose_for_message(strings::FORWARD_ITEM.tr())?;
        let (index, recipient) = self.find(Area::Panel, |item| item.kind == Kind::Entry)?;
        let [party] = self.world.parties_called(&recipient.label)[..] else { return Err(Abandoned) };
        self.world.intents.name(Deed::Forward(source), party);
        self.act(Action::Click(Area::Panel, index))?;
        let write = self.queued_by(|typist| typist.act(Action::Enter))?;
        self.close_everything()?;
        self.reopen(party)?;

        let Write::Send { text, .. } = write else {
            self.violate(Invariant::Waiting, format!("{write:?} has no row"));
            return Ok(());
        };
        let is_copy = |row: &Item| row.kind == Kind::Text && row.detail == strings::FORWARDED.tr();
        self.expect_and_perhaps_cancel(is_copy, strings::DISCARD_UNSENT.tr(), &format!("the forward of {:?}", text.0))
    }

    pub(super) fn delete_or_pin_while_offline(&mut self) -> Outcome {
        self.open_without_link()?;
        let (item, label, cancel) = match self.rng.bool() {
            true => (strings::DELETE_FOR_EVERYBODY_ITEM, strings::WILL_BE_DELETED, strings::CANCEL_DELETION),
            false => (strings::PIN_MESSAGE, strings::WILL_BE_PINNED, strings::CANCEL_PIN),
        };
        let (row, message) = self.find(Area::Timeline, |row| matches!(row.kind, Kind::Message(_)))?;
        self.queued_by(|typist| {
            typist.click(Area::MessageMenu(row), item.tr())?;
            if typist.layout().place.question.is_some() { typist.answer(Kind::Confirm) } else { Ok(()) }
        })?;
        let is_marked = |row: &Item| row.kind == message.kind && row.detail == label.tr();
        self.expect_and_perhaps_cancel(is_marked, cancel.tr(), label.tr())
    }

    /// Opens a conversation whose composer is empty, and takes the link down.
    fn open_without_link(&mut self) -> Outcome<Party> {
        let aim = self.open_composer()?;
        self.settle()?;
        let is_plain = aim.text.is_empty() && self.layout().mode == Some(Mode::New) && self.layout().files.is_empty();
        self.world.hold_link_down();
        self.world.open_party().filter(|_| is_plain).ok_or(Abandoned)
    }

    /// Returns the write that `act` has put into the outbox.
    fn queued_by(&mut self, act: impl FnOnce(&mut Self) -> Outcome) -> Outcome<Write> {
        let before = self.world.driver.accepted.len();
        act(self)?;
        self.world.driver.accepted.get(before).map(|(_, write)| write.clone()).ok_or(Abandoned)
    }

    /// Expects a row for the newest write of the outbox, whose menu has the item `cancel`.
    fn expect_and_perhaps_cancel(&mut self, is_wanted: impl Fn(&Item) -> bool, cancel: &str, what: &str) -> Outcome {
        let rows = self.timeline();
        let offer = rows.iter().rposition(is_wanted).and_then(|row| {
            let menu = self.world.window.items(Area::MessageMenu(row));
            Some((row, menu.iter().position(|item| item.label == cancel)?))
        });
        let Some((row, item)) = offer else {
            self.violate(Invariant::Waiting, format!("{what} is not shown with {cancel:?}: {rows:?}"));
            return Ok(());
        };
        if self.rng.bool() {
            return Ok(());
        }

        let waiting = self.world.driver.model.outbox.len();
        self.act(Action::Click(Area::MessageMenu(row), item))?;
        if self.layout().place.question.is_some() {
            self.answer(Kind::Confirm)?;
        }
        if self.world.driver.model.outbox.len() != waiting - 1 {
            self.violate(Invariant::Waiting, format!("{what} was not cancelled"));
        }
        Ok(())
    }

    fn timeline(&self) -> Vec<Item> {
        self.world.window.items(Area::Timeline)
    }
}
