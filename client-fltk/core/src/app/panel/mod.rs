//! The panel: a stack of pages beside or in place of the conversation.
//!
//! Each page is a part with its own state and requests. It describes itself as a [`Form`] of a few fields above a list of
//! rows, so a client needs only one view for all of them.
//!
//! * `form`: what a view draws.
//! * `page`: the trait that each page implements, and the events with which it reports to the stack.
//! * `stack`: the pages from the bottom up. `writer` sends the writes of each.
//! * `common/`: what several pages are made of, such as a paged list or a confirmation.
//! * `screens/`: the pages, by subject.

mod common;
mod form;
mod page;
mod screens;
mod stack;
mod writer;

pub use form::{FIELDS_MAX, Field, FormField, Hero, Progress, RowKind, Status, Tone};
pub(super) use page::Unsaved;
pub use stack::{Chosen, Input, Panel};

/// Everything that the panel shows.
pub type Form = form::Form<Input>;

/// Row of a [`Form`].
pub type Row = form::Row<Input>;
