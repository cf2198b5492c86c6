//! What the text of a message means, for everything that shows one.
//!
//! * [`mod@format`]: styles, links and mentions.
//! * [`mentions`]: whom a text mentions.
//! * [`sanitize`]: makes untrusted text safe to display.

pub mod format;
pub mod mentions;
pub mod sanitize;
