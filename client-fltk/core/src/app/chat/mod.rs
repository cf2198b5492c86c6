//! The open conversation: its rows, the messages in memory, the selection, and how all that is shown.
//!
//! A conversation may have a million messages. Only the newest ones and those near the viewport are in memory. A
//! [`RowId::Gap`] stands for the others, and is loaded when it scrolls into view.
//!
//! * `state`: the state, its inputs and its requests.
//! * `rows`: which rows there are, in which order. `content` says what each holds.
//! * `backlog`: the missed messages that the view limit holds back.
//! * `thread`: one message and everything below it. An open thread is a second [`Chat`], which covers the conversation or
//!   stands beside it.
//! * `pin`: fetches the newest pinned message. `pin_bar` describes the bar that shows it.
//! * `empty`: what is shown while the conversation has no messages.
//! * `open`: the read-only handle through which views describe the conversation. `message` and `menus` add to it.

mod backlog;
mod content;
mod empty;
mod menus;
mod message;
mod open;
mod pin;
mod pin_bar;
mod rows;
mod state;
mod thread;

pub use content::{MessageBody, RowContent, RowId};
pub use empty::EmptyState;
pub use message::{Heading, Replies, SHORTENED_LINES};
pub use open::{OpenChat, Pane};
pub use pin_bar::PinBar;
pub use state::{Chat, Input, PAGE};
