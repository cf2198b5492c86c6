//! Checks on the running cluster: rollbacks, divergence, forks, clock skew and jumps, distant members,
//! settings, disk space, snapshots, the age of the log, and members of another release.

pub mod alerts;
pub mod clocks;
pub mod date;
pub mod disk_space;
pub mod distance;
pub(super) mod divergence;
pub(super) mod expected_time;
pub mod forks;
pub(super) mod log_age;
pub mod releases;
pub mod rollback_guard;
pub(super) mod self_fence;
pub mod settings;
pub(super) mod snapshots;
pub mod write_check;
