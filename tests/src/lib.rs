//! End-to-end tests: the real programs on loopback, faults, and an oracle that reads the databases afterwards.
//!
//! Nodes and their surroundings:
//! * [`cluster`]: nodes as child processes that tests start, kill, freeze and stop.
//! * [`machines`]: nodes that each have a machine in a network namespace to themselves.
//! * [`history`]: a cluster whose first log entries are purged.
//! * [`disk`], [`clock`]: a bad disk or a wrong clock under a node.
//! * [`proxy`]: a network between nodes whose directions can be cut.
//! * [`switch`]: delay, rate and loss on the lines of that network.
//! * [`netns`]: machines on a switch that can be split.
//! * [`impostor`]: a program that poses as a node.
//!
//! Clients:
//! * [`v2_client`]: a small blocking client of the v2 dialect, from the crate `contract`.
//! * [`legacy_client`]: a small blocking client of the legacy dialect, in both codecs.
//! * [`legacy_page`]: the chat page of the legacy client, which remembers only a count of messages.
//! * [`grpc`]: calls over gRPC, in the packages of both dialects.
//! * [`device`]: a person's device, on the client library.
//! * [`board`]: a microcontroller in QEMU.
//! * [`desktop`], [`speech`]: the real desktop client on a screen in memory, and a screen reader beside it.
//! * [`terminal`], [`python`]: a terminal for a program, and the clients in Python.
//! * [`origin`]: connections from several addresses of this machine.
//! * [`load`]: clients that send without pause.
//! * [`long`]: a conversation of a million messages.
//!
//! Checks and long runs:
//! * [`oracle`]: compares the replies that clients received with the database of every node.
//! * [`mod@bench`], [`chaos`], [`siege`]: measurements, campaigns of random faults, and attacks. The program of the
//!   same name runs each.
//! * [`crashes`]: a power failure after every call to the disk, also with a program of its name.
//!
//! The scenarios are in `tests/tests/`, one file per kind of trouble. No scenario sleeps: each waits for a condition
//! with a deadline.

pub mod bench;
pub mod board;
pub mod chaos;
pub mod clock;
pub mod cluster;
pub mod crashes;
pub mod desktop;
pub mod device;
pub mod disk;
pub mod grpc;
pub mod history;
pub mod impostor;
pub mod legacy_page;
pub mod load;
pub mod long;
pub mod machines;
pub mod netns;
pub mod oracle;
pub mod origin;
pub mod proxy;
pub mod python;
pub mod siege;
pub mod speech;
pub mod switch;
pub mod terminal;

pub use contract::client as v2_client;
pub use contract::client::read_some;
pub use contract::legacy_client;
pub use rig::wait::now;

use std::io::Write;
use std::process::Child;
use std::time::Duration;

/// Time limit of every wait. It is far longer than a loaded machine needs, so a wait that reaches it has found a fault.
pub const PATIENCE: Duration = Duration::from_secs(60);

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

/// Prints that a test is left out, and why. It writes past the test runner, which hides the output of tests that pass.
pub fn not_run(name: &str, why: &str) {
    // Standard error may be closed, and the test ends well all the same.
    let _ = writeln!(std::io::stderr(), "\n{name}: NOT RUN, because {why}\n");
}

/// Runtime of one thread.
///
/// # Panics
/// When the system has no resources for one.
pub fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

/// Calls `ask` every few milliseconds until it returns a value.
///
/// # Panics
/// After [`PATIENCE`]; the message names `what`.
pub fn wait_for<T>(what: &str, ask: impl FnMut() -> Option<T>) -> T {
    rig::wait::wait_for(PATIENCE, ask).unwrap_or_else(|| panic!("waited {PATIENCE:?} in vain for {what}"))
}

/// Waits like [`wait_for`], until `condition` is true.
///
/// # Panics
/// After [`PATIENCE`]; the message names `what`.
pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    wait_for(what, || condition().then_some(()));
}
