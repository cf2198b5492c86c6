//! Runs real nodes as child processes, for `cargo xtask cluster` and the end-to-end tests.
//!
//! * [`child`]: child processes that exit with their parent.
//! * [`node`]: starts, signals and stops a node process.
//! * [`admin`]: client for a node's admin socket.
//! * [`firmware`]: builds firmware and runs it in QEMU.
//! * [`paths`]: the directories of the sources and of the build.
//! * [`wait`]: polling with a timeout.
//!
//! The crate treats a node as a black box, as an operator does. CI compiles it before everything else, so it has few
//! dependencies.

pub mod admin;
pub mod child;
pub mod firmware;
pub mod node;
pub mod paths;
pub mod wait;
