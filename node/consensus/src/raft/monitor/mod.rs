//! Checks on the running cluster: rollbacks, divergence, forks, clock skew, settings, disk space and the
//! age of the log.

pub mod alerts;
pub mod clocks;
pub mod disk_space;
pub(super) mod divergence;
pub mod forks;
pub(super) mod log_age;
pub mod rollback_guard;
pub(super) mod self_fence;
pub mod settings;
pub mod write_check;
