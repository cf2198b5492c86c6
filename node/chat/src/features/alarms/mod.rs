//! Alarms: messages that notify until they are answered (docs/adr/0079).
//!
//! * [`settings`]: making a room an alarm room.
//! * [`raise`]: raising an alarm.
//! * [`answers`]: answering an alarm, and ending it.
//!
//! Invariants: a room has at most one open alarm, and only while it is an alarm room and the alarm's message exists.
//! An answer names its alarm, and never counts for another. No rule here looks at blocks, and only [`SetAlarms`] needs a
//! recent password.

pub mod answers;
pub mod raise;
pub mod settings;

pub use answers::{AnswerAlarm, EndAlarm};
pub use raise::RaiseAlarm;
pub use settings::SetAlarms;
