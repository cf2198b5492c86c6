//! The pages of administration (ADR 49).

mod accounts;
mod audit;
mod health;
mod home;
mod invitations;
mod period;
mod policy;
mod reports;
mod rooms;

pub(super) use health::Health;
pub(super) use home::Home;
pub(super) use invitations::NewInvitation;
pub(super) use period::{Period, period_item};
pub(super) use reports::Reports;
