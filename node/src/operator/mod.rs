//! Administration and monitoring of a node.
//!
//! * [`admin`]: the admin socket in the data directory, server and client.
//! * [`setup`]: from a blank machine to a voting server under systemd.
//! * [`commands`]: multi-step commands, such as those that ask before they delete.
//! * [`manage`]: the commands for accounts, invitations, policy and the audit log.
//! * [`files`]: the commands for attached files.
//! * [`web`]: the commands for the web certificate.
//! * [`calls`]: the commands for the TURN relay.
//! * [`records`]: the command that discards an unreadable cluster record.
//! * [`passphrase`]: the commands that show and change the recovery passphrase.
//! * [`date`]: the command that confirms the date after the clocks have jumped.
//! * [`running`]: a running node's implementation of the admin and monitoring interfaces.
//! * [`confirm`]: checks, warnings and the prompt before a destructive command.
//! * [`doctor`]: health checks with remedies. `checks` runs them for administrators' clients.
//! * [`monitoring`], [`metrics`]: HTTP liveness, readiness and Prometheus endpoints.
//! * [`logging`]: the log on standard error, and its filter.
//! * [`manual`]: man pages, completions and an example configuration.
//! * [`notice`], [`banner`]: start-up notices and the banner.
//! * [`compaction`]: scheduled restarts that compact the database.
//! * [`report`]: text output of the admin commands.

pub mod admin;
pub mod banner;
pub mod calls;
pub(crate) mod checks;
pub mod commands;
mod compaction;
pub mod confirm;
pub mod date;
pub mod doctor;
pub mod files;
pub mod logging;
pub mod manage;
pub mod manual;
mod metrics;
pub mod monitoring;
pub mod notice;
pub mod passphrase;
pub mod push;
pub mod records;
pub mod report;
pub mod running;
pub mod setup;
pub mod web;
