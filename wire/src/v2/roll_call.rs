//! The roll calls of alarms (docs/wire.md, "Alarms").

use super::List;
use super::alarm::Alarm;
#[cfg(doc)]
use super::alarm::AlarmAnswer;
use super::content::messages;
use super::item::Person;
#[cfg(doc)]
use super::{Reply, Request};

messages! {
    /// Content of [`Request::RollCall`].
    ReadRollCall {
        /// Id of the room.
        conversation: u64,
        /// The reply begins above this user id.
        after: u64,
        /// [`Alarm::number`] of the alarm; 0 for the room's latest.
        number: u64,
        /// Whether to list only those who need help. The counts still cover everybody.
        needs_help: bool,
    }

    /// Content of [`Reply::RollCall`]. It covers the people who were members when the alarm was raised. Bots are left out.
    RollCall<'a> as OwnedRollCall {
        /// [`Alarm::number`] of the alarm.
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
        /// Whether the person is offline, gets no pushes, and has given no answer of their own. A closed roll call keeps
        /// the last state.
        unreachable: bool,
        /// Whether the person has needed help, and is safe now.
        helped: bool,
    }

    /// Content of [`Request::RollCalls`].
    ListRollCalls {
        /// Id of the room.
        conversation: u64,
        /// The reply begins below this [`Alarm::number`]; 0 for the latest alarm.
        before: u64,
    }

    /// Content of [`Reply::RollCalls`].
    RollCalls<'a> as OwnedRollCalls {
        /// A page of the room's roll calls, the newest first.
        roll_calls: List<'a, RollCallSummary<'a>>,
        /// Whether there are older ones.
        more: bool,
        /// Whether no majority confirmed this reply.
        stale: bool,
    }

    /// An alarm with the figures of its roll call.
    #[derive(Copy, Eq)]
    RollCallSummary<'a> as OwnedRollCallSummary {
        /// The alarm. It does not say which earlier alerts it has carried on.
        alarm: Alarm,
        /// The beginning of its message; empty if that is gone, or hidden from the user.
        text: &'a str => private,
        /// Number of people in the roll call.
        total: u64,
        /// Number of those who have answered.
        count: u64,
        /// Number of those whose answer is [`AlarmAnswer::NeedsHelp`].
        needs_help: u64,
    }

    /// Content of [`Request::EraseRollCall`].
    EraseRollCall {
        /// Id of the room.
        conversation: u64,
        /// [`Alarm::number`] of an alarm that has ended.
        number: u64,
        /// Sequence number of the write.
        seq: u64,
    }
}
