//! Harness for the end-to-end tests: runs the real binaries on loopback, injects faults, and checks the databases
//! afterwards.
//!
//! Nodes:
//! * [`cluster`]: nodes as child processes that tests start, kill, freeze and stop.
//! * [`machines`]: nodes that each run in their own network namespace.
//! * [`history`]: fills the log until its first entries are purged.
//! * [`impostor`]: an attacker that impersonates a node.
//!
//! Fault injection:
//! * [`faults::disk`], [`faults::clock`]: disk faults and clock skew.
//! * [`faults::proxy`]: a proxy between nodes that injects network partitions, per direction.
//! * [`faults::shaping`]: latency, bandwidth limits and packet loss for that proxy.
//! * [`netns`]: network namespaces on a bridge that can be partitioned.
//!
//! Clients:
//! * [`v2_client`]: a small blocking v2 client, from the `contract` crate.
//! * [`legacy_client`]: a small blocking legacy client, in both codecs.
//! * [`legacy_page`]: a model of the legacy client's chat page, which remembers only a message count.
//! * [`grpc`]: gRPC helpers for both dialects.
//! * [`device`]: a test device built on the client library.
//! * [`board`]: a microcontroller in QEMU.
//! * [`gui::desktop`], [`gui::accessibility`]: the real desktop client on a virtual display, and a screen reader.
//! * [`terminal`], [`python`]: a pseudo-terminal, and the Python clients.
//! * [`origin`]: connections from several loopback addresses.
//! * [`load`]: a background write load.
//! * [`gui::long_conversation`]: a conversation of a million messages.
//!
//! Checks and tools:
//! * [`oracle`]: compares the replies that clients received with the database of every node.
//! * [`mod@bench`], [`chaos`], [`dos`]: benchmarks, random fault campaigns and DoS tests, each with a binary.
//! * [`crashes`]: simulates power loss after every disk call, also with a binary.
//!
//! The scenarios are in `tests/tests/`. None of them sleeps: each waits for a condition with a timeout.

pub mod bench;
pub mod board;
pub mod chaos;
pub mod cluster;
pub mod crashes;
pub mod device;
pub mod dos;
pub mod faults;
pub mod grpc;
pub mod gui;
pub mod history;
pub mod impostor;
pub mod legacy_page;
pub mod load;
pub mod machines;
pub mod netns;
pub mod oracle;
pub mod origin;
pub mod python;
pub mod terminal;

pub use contract::client as v2_client;
pub use contract::client::read_some;
pub use contract::legacy_client;
pub use rig::wait::now;

use std::io::Write;
use std::process::Child;
use std::time::Duration;

/// Timeout of every wait. It is far longer than a loaded machine needs, so reaching it indicates a bug.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Process that is killed when this value is dropped.
#[derive(Debug)]
pub struct Running(pub Child);

impl Drop for Running {
    fn drop(&mut self) {
        // An error means that the process has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Reports a skipped test and the reason. Bypasses the test runner's capture, which hides the output of passing tests.
pub fn not_run(name: &str, why: &str) {
    // Standard error may be closed; the test passes regardless.
    let _ = writeln!(std::io::stderr(), "\n{name}: NOT RUN, because {why}\n");
}

/// A single-threaded Tokio runtime.
///
/// # Panics
/// When the system has no resources for one.
pub fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

/// Calls `ask` every few milliseconds until it returns a value.
///
/// # Panics
/// After [`WAIT_TIMEOUT`]; the message names `what`.
pub fn wait_for<T>(what: &str, ask: impl FnMut() -> Option<T>) -> T {
    rig::wait::wait_for(WAIT_TIMEOUT, ask)
        .unwrap_or_else(|| panic!("timed out after {WAIT_TIMEOUT:?} waiting for {what}"))
}

/// Waits like [`wait_for`], until `condition` is true.
///
/// # Panics
/// After [`WAIT_TIMEOUT`]; the message names `what`.
pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    wait_for(what, || condition().then_some(()));
}
