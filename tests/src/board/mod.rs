//! Firmware tests in QEMU. All functions panic when a step fails or times out.
//!
//! * [`emulated`]: an emulated board, and the nodes that serve it.
//! * [`microbit`]: an emulated micro:bit, with its buttons and LEDs.
//! * [`scenario`]: a scenario that takes the sensor through a failover, resets and a burst of messages.

pub mod emulated;
pub mod host;
pub mod microbit;
pub mod scenario;
