//! A deterministic simulated OS below libc: machines, disks, a network and clocks in one process, for unmodified
//! programs.
//!
//! Linking this crate interposes `read`, `fsync`, `epoll_wait`, `pthread_create` and about seventy other libc
//! functions. On an ordinary thread they call the real ones. On a thread inside [`run`], a small kernel handles them.
//! It runs one thread at a time, and skips the time during which all threads are blocked. All its choices derive from
//! one seed, so the same program and seed give the same run.
//!
//! The crate does not depend on Samira. Reading order:
//!
//! * `control`: [`run`], and the handles that a test uses to inject faults.
//! * `kernel`: processes, descriptors and epoll, built on three modules that are plain data.
//! * `event_queue`, `disk`, `network`: virtual time and blocking; files that lose unsynced writes; UDP and TCP.
//! * `running`, `stack`: the running thread, and context switches.
//! * `calls`: the libc functions. Only they and `stack` are unsafe.
//!
//! `tests/contract.rs` runs the same programs here and on Linux. ADR 34 lists what is not simulated.
//!
//! ```
//! use std::time::Duration;
//!
//! let day = Duration::from_secs(24 * 60 * 60);
//! let record = sim_os::run(7, |_| (), move || std::thread::sleep(day));
//! assert!(record.elapsed >= day);
//! ```

mod calls;
mod control;
mod disk;
mod event_queue;
mod kernel;
mod network;
mod running;
mod stack;

pub use control::{DiskImage, Machine, Observation, Process, Record, branch, halt, log, now, run};
pub use disk::DiskHealth;
pub use kernel::{START_TIME, WallClock};
pub use network::Link;
