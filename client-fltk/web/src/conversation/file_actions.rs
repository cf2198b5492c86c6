//! The `data-action` values of an attachment's buttons, which [`super::log`] handles like those of a row.

pub(super) const PRESS_FILE: &str = "file";
pub(super) const VIEW_PICTURE: &str = "picture";
