//! The pages about messages: finding, listing, forwarding and reacting to them.

mod date;
mod describe;
mod files;
mod filters;
mod forward;
mod hits;
mod lists;
mod notify;
mod pickers;
mod reactors;
mod search;

pub(super) use date::JumpToDate;
pub(super) use describe::Describe;
pub(super) use files::Files;
pub(super) use forward::Forward;
pub(super) use lists::MessageList;
pub(super) use notify::Notify;
pub(super) use reactors::Reactors;
pub(super) use search::Search;
