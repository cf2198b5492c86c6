//! Boards for the firmware tests. All functions panic when a step fails or times out.
//!
//! * [`emulated`]: an emulated board, and the nodes that serve it.
//! * [`host`]: the device layer inside the test's process.
//! * [`program`]: an example that was built for this machine.
//! * [`microbit`]: an emulated micro:bit, with its buttons and LEDs.
//! * [`scenario`]: a scenario that takes the sensor through a failover, resets and a burst of messages.

pub mod emulated;
pub mod host;
pub mod microbit;
pub mod program;
pub mod scenario;
