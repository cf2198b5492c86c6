//! Harness for the end-to-end tests: runs the real binaries on loopback, injects faults, and checks the databases
//! afterwards.
//!
//! Nodes:
//! * [`cluster`]: nodes as child processes that tests start, kill, freeze and stop.
//! * [`machines`]: nodes that each run in their own network namespace.
//! * [`declarative`]: nodes that share one configuration.
//! * [`history`]: fills the log until its first entries are purged.
//! * [`impostor`]: an attacker that impersonates a node.
//!
//! Fault injection:
//! * [`faults::disk`], [`faults::clock`]: disk faults and clock skew.
//! * [`faults::proxy`]: a proxy between nodes that injects network partitions, per direction.
//! * [`faults::shaping`]: latency, bandwidth limits and packet loss for that proxy.
//! * [`faults::relay`]: a slow link between clients and a node, which can be cut.
//! * [`netns`]: network namespaces on a bridge that can be partitioned.
//!
//! Clients:
//! * [`v2_client`]: a small blocking v2 client, from the `contract` crate.
//! * [`legacy_client`]: a small blocking legacy client, in both codecs.
//! * [`legacy_page`]: a model of the legacy client's chat page, which remembers only a message count.
//! * [`http`]: HTTP requests and WebSockets, with or without TLS.
//! * [`grpc`]: gRPC helpers for both dialects.
//! * [`device`]: a test device built on the client library.
//! * [`board`]: a microcontroller in QEMU.
//! * [`terminal`], [`python`]: a pseudo-terminal, and the Python clients.
//! * [`origin`]: connections from several loopback addresses.
//! * [`administrator`]: requests about the servers.
//! * [`rooms`]: requests that create and fill rooms.
//! * [`alarms`]: requests that raise and answer alarms.
//! * [`ntfy`]: a push service that reports what it receives.
//! * [`load`]: a background write load.
//!
//! Checks and measurements:
//! * [`oracle`]: compares the replies that clients received with the database of every node.
//! * [`acks`]: the longest time without an acknowledged write.
//! * [`usage`]: CPU time, memory and disk cache flushes.
//!
//! The scenarios are in `tests/tests/`. None of them sleeps: each waits for a condition with a timeout.

pub mod acks;
pub mod administrator;
pub mod alarms;
pub mod board;
pub mod cluster;
pub mod declarative;
pub mod device;
pub mod faults;
pub mod files;
pub mod grpc;
pub mod history;
pub mod http;
pub mod impostor;
pub mod legacy_page;
pub mod load;
pub mod machines;
pub mod netns;
pub mod ntfy;
pub mod oracle;
pub mod origin;
pub mod people;
pub mod ports;
pub mod python;
pub mod rooms;
pub mod terminal;
pub mod usage;

pub use contract::client as v2_client;
pub use contract::client::read_some;
pub use contract::{expect_reply, legacy_client};
pub use rig::wait::now;

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, ExitStatus};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};
// `Cargo.toml` has these only for their features.
use {byteorder as _, futures_io as _, winnow as _};

/// Timeout of every wait. It is far longer than a loaded machine needs, so reaching it indicates a bug.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Process that is killed when this value is dropped.
#[derive(Debug)]
pub struct Running(pub Child);

impl Running {
    /// Exit status, if the process has ended.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().expect("it is our child")
    }

    /// Waits until the process has ended, for at most [`WAIT_TIMEOUT`].
    pub fn wait_exit(&mut self) -> ExitStatus {
        wait_for("a process to exit", || self.exited())
    }

    /// Sends a signal. Panics if the process was already waited for.
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).expect("it is our child");
    }

    /// Sends `signal`, and checks that the process then exits with success.
    pub fn stop(&mut self, signal: Signal) {
        self.signal(signal);
        let status = self.wait_exit();
        assert!(status.success(), "{status}");
    }

    /// Takes the piped standard output, and returns its lines as they are printed.
    pub fn lines(&mut self) -> Receiver<String> {
        let (output, (sender, lines)) = (self.0.stdout.take().expect("stdout is a pipe"), channel());
        thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        lines
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // An error means that the process has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Sets a flag when it is dropped, so that scoped threads end even after a panic.
pub struct SetOnDrop<'a>(pub &'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Full name of the running test, with its module. The test harness gives it to the test's thread.
fn test_name() -> String {
    thread::current().name().filter(|name| *name != "main").expect("this is the thread of a test").to_owned()
}

/// Runs the current test again under `unshare` with these flags and with the variable `marker` set.
fn rerun_unshared(flags: &[&str], marker: &str) {
    let mut again = Command::new("unshare");
    again.args(flags).arg("--").arg(std::env::current_exe().expect("a program has a path"));
    let status = again
        .args([&test_name(), "--exact", "--include-ignored", "--nocapture"])
        .env(marker, "1")
        .status()
        .expect("unshare runs");
    assert!(status.success(), "the test failed under `unshare {flags:?}`: {status}");
}

/// Whether a command can be run and exits with success.
pub fn succeeds(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}

/// The first fenced block in this `language` of a page in `docs`.
///
/// # Panics
/// When there is none.
pub fn example(page: &str, language: &str) -> String {
    let text = std::fs::read_to_string(format!("{}/docs/{page}", python::ROOT)).expect("the page exists");
    let block = text.split("```").skip(1).step_by(2).find_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    block.expect("the page has the example").to_owned()
}

/// Raises the limit on open files to its maximum, for this process and its future children.
pub fn raise_file_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).expect("a soft limit may be raised");
}

/// Median of `values`; of an even number, the higher one in the middle. The default value if there are none.
pub fn median<T: Copy + Default + PartialOrd>(values: impl IntoIterator<Item = T>) -> T {
    let mut sorted = Vec::from_iter(values);
    sorted.sort_by(|one, other| one.partial_cmp(other).expect("no measurement is NaN"));
    sorted.get(sorted.len() / 2).copied().unwrap_or_default()
}

/// Longest interval between two consecutive `times` that ends at or after `since`.
pub fn longest_gap(times: impl IntoIterator<Item = Instant>, since: Instant) -> Option<Duration> {
    let mut sorted = Vec::from_iter(times);
    sorted.sort_unstable();
    sorted.windows(2).filter(|pair| pair[1] >= since).map(|pair| pair[1] - pair[0]).max()
}

/// Blocks for `time`. This is for schedules and measurements, which have no condition to wait for.
pub fn pass(time: Duration) {
    let end = now() + time;
    // The thread may be woken early once, if it has waited for scoped threads before.
    while now() < end {
        thread::park_timeout(end.saturating_duration_since(now()));
    }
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
