//! The pages about messages: finding, listing, forwarding and reacting to them.

mod date;
mod emoji;
mod filters;
mod forward;
mod hits;
mod lists;
mod notify;
mod search;

pub(super) use date::JumpToDate;
pub(super) use emoji::{EmojiPicker, Reactors};
pub(super) use forward::Forward;
pub(super) use lists::MessageList;
pub(super) use notify::Notify;
pub(super) use search::Search;
