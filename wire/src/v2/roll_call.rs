//! The roll call of an alarm (docs/wire.md, "Alarms").

use super::List;
#[cfg(doc)]
use super::Reply;
#[cfg(doc)]
use super::alarm::{Alarm, AlarmAnswer};
use super::content::messages;
use super::item::Person;

messages! {
    /// Content of [`Reply::RollCall`]. It covers the members who were there when the alarm was raised, and everybody who
    /// has answered. Bots are left out.
    RollCall<'a> as OwnedRollCall {
        /// [`Alarm::number`] of the room's latest alarm.
        number: u64,
        /// Number of people on all pages.
        total: u64,
        /// Number of those who have answered.
        count: u64,
        /// Number of those whose answer is [`AlarmAnswer::NeedsHelp`].
        needs_help: u64,
        /// A page of the people, by ascending user id.
        people: List<'a, RollCallEntry<'a>>,
        /// Whether the list goes on after these.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// One person in a [`RollCall`].
    #[derive(Copy, Eq)]
    RollCallEntry<'a> as OwnedRollCallEntry {
        /// Id and names of the person.
        person: Person<'a>,
        /// Number of the person's [`AlarmAnswer`]; 0 for none.
        answer: u64,
        /// Seconds from the alarm to the answer.
        delay_s: u64,
        /// Id of the moderator who has answered for the person; 0 for the person's own answer.
        by: u64,
        /// Whether the alarm cannot reach a person who has not answered, because they are offline and get no pushes.
        unreachable: bool,
    }
}
