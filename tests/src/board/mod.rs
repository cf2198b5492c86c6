//! Boards in QEMU, with their keys and their cables. All functions panic when a step fails or takes too long.
//!
//! * [`emulated`]: one board, and the nodes that serve it.
//! * [`story`]: the sensor through a failover, resets and a crowd.

pub mod emulated;
pub mod story;
