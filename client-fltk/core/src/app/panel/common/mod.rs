//! What several pages are made of.

mod confirm;
mod listing;
mod opening;
mod picker;
mod secret;

pub(super) use confirm::{Confirm, confirmation_rows, question_rows};
pub(super) use listing::{Listing, PAGE, list_rows};
pub(super) use opening::{Arrival, Opening};
pub(super) use picker::{Pick, Picker};
pub(super) use secret::{Grant, SecretPage, signup_switch};
