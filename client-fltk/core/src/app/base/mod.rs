//! What all parts of the view model are built on. Nothing here knows any part.
//!
//! A part writes to an [`Output`]: [`Cmd`]s for the program, and [`Action`]s for the root. It asks the driver through a
//! [`Request`], which is the only way to get a [`Reply`].

mod action;
mod cmd;
mod device;
mod fetch;
mod language;
mod menu;
mod output;
mod question;
mod request;
mod route;
mod transfer;

pub use action::{Action, CacheUpdate, Compose, Confirmation, EmojiTarget, FileAction, Intent, NewAlarm, TypeAhead};
pub use cmd::{AlarmNotification, CallNotification, Cmd, Notification, RequestId};
pub use device::{Device, Preferences, PushSubscription, Theme};
pub(super) use fetch::{Fetch, LoadFailure};
pub use language::{LanguageChoice, LanguageOffer, LanguageOption, Languages};
pub use menu::{Menu, MenuItem};
pub(super) use output::Output;
pub use output::{RandomnessError, SecretSource};
pub(super) use question::CONFIRM_DELAY_MS;
pub use question::{Question, QuitLoss, Wording};
pub use request::Outcome;
pub(super) use request::{Reply, Request, Requests};
pub use route::{Destination, List, Place, Position, Reportable, Route, Scope, Screen, Tab};
pub use transfer::{AvatarOwner, BackupJob, Ended, Job, Task, Use};
