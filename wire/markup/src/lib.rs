//! What the text of a message means, for everything that shows one.
//!
//! * [`mod@format`]: styles, links and mentions.
//! * [`sanitize`]: makes untrusted text safe to display.

pub mod format;
pub mod sanitize;
