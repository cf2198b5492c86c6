//! The pages about alarms. Their banners are in [`crate::app::alarms`].

mod answer_for;
mod past;
mod raise;
mod roll_call;
mod settings;

pub(super) use past::PastAlarms;
pub(super) use raise::Raise;
pub(super) use roll_call::{RollCall, end};
pub(super) use settings::settings_item;
