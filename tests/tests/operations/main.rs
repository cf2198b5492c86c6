//! The commands, packages and documented procedures that operators use.

mod accounts;
mod bad_start;
mod commands;
mod greeting;
mod manual;
mod monitoring;
mod packages;
mod reload;
mod stopping;
mod xtask_cluster;
