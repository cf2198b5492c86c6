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
//! | `held` | Requests that wait until the user has proved who they are. |
//! | `context` | What every part may read. |
//! | `checklist` | The steps of setting up a new cluster. |
//! | [`alarms`], [`calls`], [`login`], [`settings`], [`composer`], [`emoji_picker`], [`panel`] | Parts that know no other part. |
//! | [`sidebar`], [`chat`] | Parts that also read the composers. |
//! | `root` | [`App`], which owns the parts and passes inputs and replies to them. |
//!
//! # Examples
//!
//! The program turns each event into a [`Msg`], carries out the returned [`Cmd`]s, and then draws the state.
//!
//! ```
//! use client_core::app::{App, Cmd, Msg, Page, Theme};
//! use client_core::secret::Secret;
//!
//! // A real program makes secrets from the system's random numbers, and reads its clock for each input.
//! let mut app = App::new(|| Ok(Secret::from_random([7; 16])));
//! let now_ms = 1_800_000_000_000;
//! assert_eq!(app.page(), Page::Server);
//!
//! // The driver has started, and its model has no account yet.
//! app.update(Msg::Started(Box::default()), now_ms);
//! assert_eq!(app.page(), Page::Login);
//!
//! // The view model does no I/O itself, so it asks the program to save the user's choice.
//! let cmds = app.update(Msg::Theme(Theme::Light), now_ms);
//! assert!(cmds.contains(&Cmd::SaveTheme(Theme::Light)));
//! ```

pub mod alarms;
mod base;
pub mod cache;
pub mod calls;
pub mod chat;
mod checklist;
pub mod composer;
mod context;
pub mod describe;
pub mod emoji_picker;
pub mod files;
pub mod filters;
mod held;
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
    Action, AlarmNotification, AvatarOwner, BackupJob, CacheUpdate, CallNotification, Cmd, Compose, Confirmation,
    Destination, Device, EmojiTarget, Ended, FileAction, Intent, Job, LanguageChoice, LanguageOffer, LanguageOption,
    Languages, List, Menu, MenuItem, NewAlarm, Notification, Outcome, Place, Position, Preferences, PushSubscription,
    Question, QuitLoss, RandomnessError, Reportable, RequestId, Route, Scope, Screen, SecretSource, Tab, Task, Theme,
    TypeAhead, Use, Wording,
};
pub use context::Context;
pub use root::{App, Banner, Gallery, Msg, Page, Top, Welcome, WelcomeButton};
