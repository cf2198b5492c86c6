//! The open conversation: its rows, the messages in memory, the selection, and how all that is shown.
//!
//! A conversation may have a million messages. Only the newest ones and those near the viewport are in memory. A
//! [`RowId::Gap`] stands for the others, and is loaded when it scrolls into view.
//!
//! * `state`: the state, its inputs and its requests.
//! * `rows`: which rows there are, in which order. `content` says what each holds.
//! * `backlog`: the missed messages that the view limit holds back.
//! * `open`: the read-only handle through which views describe the conversation. `message` and `menus` add to it.

mod backlog;
mod content;
mod menus;
mod message;
mod open;
mod rows;
mod state;

pub use content::{MessageBody, RowContent, RowId};
pub use menus::MenuItem;
pub use message::{Heading, SHORTENED_LINES};
pub use open::OpenChat;
pub use state::{Chat, Input, PAGE};
