//! What the text of a message means, for everything that shows one.
//!
//! * [`mod@format`]: styles, links and mentions.
//! * [`mentions`]: whom a text mentions.
//! * [`sanitize`]: makes untrusted text safe to display.

pub mod format;
pub mod mentions;
pub mod sanitize;

/// Marks a text as forwarded, for a place that has no label for that. It would otherwise read as the sender's own words.
#[must_use]
pub fn forwarded(text: &dyn std::fmt::Display) -> String {
    format!("[Forwarded] {text}")
}
