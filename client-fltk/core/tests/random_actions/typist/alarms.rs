//! Intents about alarms, and what a click or Enter on their screens means.

use client_core::app::strings;

use super::people::OWN_ROOM;
use super::{Abandoned, Outcome, Typist};
use crate::invariants::Invariant;
use crate::invariants::alarms::{AlarmDeed, answer_called};
use crate::screen::{Action, Area, FieldId, Focus, Item, Kind};

impl Typist {
    /// Raises an alarm, and goes on to its roll call.
    pub(super) fn raise_an_alarm(&mut self) -> Outcome {
        self.open_listed(OWN_ROOM)?;
        self.click(Area::Header, strings::RAISE_ALARM_ITEM.tr())?;
        // The user has meant nothing by a key that repeats, however late.
        if self.rng.bool() {
            self.pause()?;
            self.act(Action::Enter)?;
        }
        self.type_word(&mut self.aim_at(FieldId::Panel(0)))?;
        self.pause()?;
        self.insist(self.deed_of_enter(), &Action::Enter)?;
        self.settle()?;
        self.click(Area::Alarms, strings::ROLL_CALL.tr())?;
        self.settle()?;
        self.play_the_monkey()
    }

    /// Waits for an alarm and answers it, perhaps with a click that was aimed at whatever the banner has pushed aside.
    pub(super) fn answer_an_alarm(&mut self) -> Outcome {
        self.world.driver.receive_alarm();
        self.settle()?;
        if self.rng.bool() {
            self.click_anything(Area::Alarms)?;
        }
        self.pause()?;
        let (index, item) =
            self.find(Area::Alarms, |item| matches!(item.kind, Kind::Answer { is_offered: true, .. }))?;
        self.insist(self.deed_of(&item), &Action::Click(Area::Alarms, index))?;
        self.play_the_monkey()
    }

    /// Performs an action that must lead to its deed at once.
    fn insist(&mut self, deed: Option<AlarmDeed>, action: &Action) -> Outcome {
        let deed = deed.ok_or(Abandoned)?;
        self.world.meant = Some(deed.clone());
        if self.world.perform(action).is_some() {
            self.violate(Invariant::Alarms, format!("{deed:?} does not reach the driver"));
        }
        self.world.pass_time();
        self.check_undisturbed()
    }

    /// What somebody who reads the screen means by pressing an item, if that concerns an alarm.
    pub(super) fn deed_of(&self, item: &Item) -> Option<AlarmDeed> {
        let is_one_of = |labels: [i18n::Text; 2]| labels.iter().any(|label| label.tr() == item.label);
        match (item.kind, &*item.label) {
            (Kind::Answer { room, number, is_noticed: true, .. }, label) => {
                Some(AlarmDeed::Answer { room, number, answer: answer_called(label)? })
            }
            (Kind::Button, _) if is_one_of([strings::RAISE_ALARM, strings::START_DRILL]) => Some(AlarmDeed::Raise {
                room: self.layout().conversation_id?,
                text: self.layout().text(FieldId::Panel(0))?.trim().to_owned(),
                is_drill: item.label == strings::START_DRILL.tr(),
            }),
            (Kind::Button, _) if is_one_of([strings::MARK_SAFE, strings::MARK_NEEDS_HELP]) => {
                let items = self.world.window.items(Area::Panel);
                let username = items.iter().find_map(|item| item.detail.strip_prefix('@'))?;
                let user = self.world.driver.cluster.user_named(username)?;
                Some(AlarmDeed::AnswerFor { user, answer: answer_called(&item.label)? })
            }
            (Kind::Button, _) if is_one_of([strings::END_ALARM, strings::END_DRILL]) => Some(AlarmDeed::End),
            _ => None,
        }
    }

    /// The same for Enter. It presses the panel's first button, or submits a field that has a text.
    pub(super) fn deed_of_enter(&self) -> Option<AlarmDeed> {
        let items = self.world.window.items(Area::Panel);
        let has_text = self.layout().focused().is_some_and(|field| !field.text.trim().is_empty());
        match self.layout().focus {
            Focus::PanelRows => self.deed_of(items.iter().find(|item| item.kind != Kind::Text)?),
            Focus::Field(FieldId::Panel(_)) if has_text => items.iter().find_map(|item| self.deed_of(item)),
            Focus::Field(_) | Focus::Question | Focus::Nothing => None,
        }
    }
}
