//! The pages of administration (ADR 49).

mod accounts;
mod audit;
mod boards;
mod health;
mod home;
mod invitations;
mod meeting;
mod organisation;
mod period;
mod policy;
mod reports;
mod rooms;
mod setup;

pub(super) use health::Health;
pub(super) use home::Home;
pub(super) use invitations::NewInvitation;
pub(super) use organisation::Organisation;
pub(super) use period::{Period, period_item};
pub(super) use reports::Reports;
pub(super) use setup::{AddServers, ChecklistPage, Passphrase};
