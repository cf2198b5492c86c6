//! Alarms on every screen: their banners, their notifications and their sound (docs/adr/0079).
//!
//! All three follow from the model, so an answer on one device silences all others. The pages for raising an alarm and for
//! the roll call belong to the panel.
//!
//! * `state`: what the model lacks, such as the texts of old alarms and the notifications that are shown.
//! * `banner`: what a view draws.

mod banner;
mod state;

pub use banner::{AlarmBanner, AnswerButton, BannerId, BannerLink, Tone};
pub(in crate::app) use state::Alarms;
pub use state::{Input, NOTIFICATION_REPEAT_MS};
