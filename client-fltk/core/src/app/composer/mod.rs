//! The composers. A composer is the input field of a conversation, with its draft, attachments and unsent messages.
//! There is one for each conversation that is open or has something unsent.
//!
//! A composer and its requests stay alive when the user switches to another conversation. Text is never lost: it is
//! part of the draft until the driver has queued the message, and it returns to the field if the driver rejects the
//! message.
//!
//! * `all`: the composers of a session, and the saving of their drafts.
//! * `state`: one composer, and what it shows.
//! * `editing`: typing, and the switch between a new message, a reply and an edit.
//! * `sending`: Enter, and the messages that wait before they reach the driver.
//! * `completion`: the lists after `@` and `:`. `membership` warns of a mention that reaches nobody.
//! * `formatting`: the keys and the bar for styles. `paste` converts HTML, and both write their marks through `styled`.
//! * `recipient`: the check of a name that the user entered before a server had answered the search.

mod all;
mod completion;
mod editing;
mod formatting;
mod membership;
mod offer;
mod paste;
mod recipient;
mod sending;
mod state;
mod styled;
mod text;
mod unsent;

pub(super) use all::Composers;
pub use all::Input;
pub use completion::{Candidate, Completion};
pub use formatting::{Edit, Format};
pub use offer::Offer;
pub use paste::Clipboard;
pub use state::Composer;
pub(super) use state::Effect;
pub use text::{FIELD_BYTES_MAX, fits_one_message, trimmed};
#[cfg(test)]
pub(super) use {all::SAVE_AFTER_MS, editing::TYPING_REPEAT_MS};
