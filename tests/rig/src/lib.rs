//! Real nodes as child processes: how `cargo xtask cluster` and the end-to-end tests start, ask and stop them.
//!
//! * [`child`]: processes that end with this one.
//! * [`node`]: the process of a node, from its start to its end.
//! * [`admin`]: requests to a node's administration socket.
//! * [`firmware`]: programs for boards, built and run in QEMU.
//! * [`wait`]: waits with a time limit.
//!
//! The crate knows a node only from outside, as an operator does. It is compiled before everything else in CI, so it
//! has few dependencies.

pub mod admin;
pub mod child;
pub mod firmware;
pub mod node;
pub mod wait;
