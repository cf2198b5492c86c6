//! The commands, packages and documented procedures that operators use.

mod accounts;
mod administration;
mod bad_start;
mod banner;
mod cluster_records;
mod commands;
mod defaults;
mod health;
mod import;
mod import_completeness;
mod manual;
mod monitoring;
mod packages;
mod relay;
mod reload;
mod servers_page;
mod shutdown;
mod tour;
mod xtask_cluster;
