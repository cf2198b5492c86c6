//! Alarms on every screen: their banners, their notifications and their sound (docs/adr/0079).
//!
//! All three follow from the model, so an answer on one device silences all others. The pages for raising an alarm and for
//! the roll call belong to the panel.
//!
//! * `state`: which alarms have a banner, and the user's writes that have failed.
//! * `alerts`: the texts of an alarm.
//! * `help`: for those in charge, the figures of a roll call and its calls for help.
//! * `ringing`: when an alarm notifies and sounds.
//! * `banner`: what a view draws.

mod alerts;
mod banner;
mod help;
mod ringing;
mod state;

pub use banner::{AlarmBanner, AnswerButton, BannerId, BannerLink, Tone};
pub use ringing::NOTIFICATION_REPEAT_MS;
pub(in crate::app) use state::Alarms;
pub use state::Input;
