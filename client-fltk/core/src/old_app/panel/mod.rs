//! The panel, which shows everything about rooms apart from their messages: the directory, the form for a new room,
//! members, settings and confirmations.
//!
//! Each [`Screen`] is described as a [`Form`] of a few fields above a list of rows, so a client needs only one view for
//! all of them. [`state`] has the stack of screens and the inputs, [`update`] handles those, and [`mod@form`] describes the
//! screen on top. [`admin`] adds the screens of administration, blocks and reports to the same stack.

pub mod admin;
pub mod form;
pub mod state;
#[cfg(test)]
mod tests;
pub(super) mod update;

pub use admin::AdminScreen;
pub use form::{Form, Row, RowKind, form};
pub use state::{Change, Field, Input, List, Scope, Screen, SecurityScreen};
