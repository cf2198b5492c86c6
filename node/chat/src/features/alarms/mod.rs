//! Alarms: messages that notify until they are answered (docs/adr/0079).
//!
//! * [`settings`]: making a room an alarm room.
//! * [`raise`]: raising an alarm.
//! * [`answers`]: answering it. `help` tells those in charge of a call for help.
//! * [`end`]: ending it.
//! * [`roll_calls`]: the other writes to the record of an alarm.
//! * `adopt`: taking an alarm over from release 0.2.0.
//!
//! Invariants: only an answer or [`EndAlarm`] ends a real alarm. An answer names its alarm, and covers no later alert,
//! except that a call for help counts until somebody changes it. No rule here looks at blocks, and only [`SetAlarms`] and
//! [`EraseRollCall`] need a recent password.

pub(crate) mod adopt;
pub mod answers;
pub mod end;
mod help;
pub mod raise;
pub mod roll_calls;
pub mod settings;

pub use answers::AnswerAlarm;
pub use end::EndAlarm;
pub use raise::{RaiseAlarm, RaiseAlarmWithKey};
pub use roll_calls::{EraseRollCall, NoteUnreachable};
pub use settings::SetAlarms;
