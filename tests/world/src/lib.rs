//! Machines, disks, a network and clocks in one process, below programs that notice nothing of it.
//!
//! A program that links this crate has its own `read`, `fsync`, `epoll_wait`, `pthread_create` and some seventy other
//! functions of the C library. On an ordinary thread they call the real ones. On a thread inside [`run`] a small kernel
//! answers. It runs one thread at a time, and jumps over the time in which all of them wait. Each of its choices follows
//! from one seed, so the same program and seed give the same run.
//!
//! The crate knows nothing of Samira. Reading order:
//!
//! * `control`: [`run`], and the handles with which a test breaks things.
//! * `kernel`: processes, descriptors and epoll, above three parts that are plain data.
//! * `agenda`, `disk`, `network`: time and waiting; files that lose unflushed writes; UDP and TCP.
//! * `running`, `stack`: the thread that runs, and the switch to another one.
//! * `calls`: the functions of the C library. Only they and `stack` are unsafe.
//!
//! `tests/contract.rs` runs the same programs here and on Linux. ADR 34 lists what is not simulated.
//!
//! ```
//! use std::time::Duration;
//!
//! let day = Duration::from_secs(24 * 60 * 60);
//! let record = world::run(7, |_| (), move || std::thread::sleep(day));
//! assert!(record.elapsed >= day);
//! ```

mod agenda;
mod calls;
mod control;
mod disk;
mod kernel;
mod network;
mod running;
mod stack;

pub use control::{DiskImage, Machine, Process, Record, Sight, branch, halt, log, now, run};
pub use disk::DiskHealth;
pub use kernel::WallClock;
pub use network::Line;
