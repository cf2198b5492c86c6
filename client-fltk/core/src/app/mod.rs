//! View model of a graphical client, independent of the GUI toolkit (ADR 69).
//!
//! An input ([`Msg`]) changes the state ([`App`]) and returns work for the program ([`Cmd`]). Nothing here draws, blocks or
//! reads a clock, so it is tested without a display. Each module uses only those above it:
//!
//! | Module | Contents |
//! |---|---|
//! | [`strings`] | All texts of the user interface. |
//! | `base` | Requests, actions, destinations and questions, which all parts are built on. |
//! | [`describe`], [`quiet_hours`] | Pure functions that describe the model. |
//! | [`files`], [`cache`] | Attachments, and what a session fetches beside the model. |
//! | `context` | What every part may read. |
//! | [`login`], [`settings`], [`composer`], [`panel`] | Parts that know no other part. |
//! | [`sidebar`], [`chat`] | Parts that also read the composers. |
//! | `root` | [`App`], which owns the parts and passes inputs and replies to them. |

mod base;
pub mod cache;
pub mod chat;
pub mod composer;
mod context;
pub mod describe;
pub mod files;
pub mod login;
pub mod panel;
pub mod quiet_hours;
mod root;
pub mod settings;
pub mod sidebar;
pub mod strings;
#[cfg(test)]
mod tests;

pub use base::{
    Action, AvatarOwner, CacheUpdate, Cmd, Compose, Destination, Device, Ended, FileAction, Intent, Job, List,
    Notification, Outcome, Place, Position, Preferences, PushSubscription, Question, Reportable, RequestId, Route,
    Scope, Screen, SecretSource, Tab, Task, Theme, TypeAhead, Use, Wording,
};
pub use context::Context;
pub use root::{App, Banner, Gallery, Msg, Page, Top};
