//! The pages that the settings lead to: the user's profile, notifications and login.

mod help;
mod identity;
mod language;
mod notifications;
mod profile;
mod security;

pub(super) use help::Help;
pub(super) use identity::ConfirmIdentity;
pub(super) use language::Language;
pub(super) use notifications::{LockedPhone, Notifications, QuietHours};
pub(super) use profile::Profile;
pub(super) use security::{LinkDevice, RecoveryCodes, ResetWarning, TwoFactor};
