//! Fuzz targets, as plain functions that take bytes and panic if a check fails.
//!
//! `cargo xtask fuzz` runs them with libFuzzer. The tests of this crate run them on every golden and recording, whole,
//! truncated and corrupted, so a change that breaks a target is noticed without fuzzing.
//!
//! * [`splitter`]: the ends of messages do not depend on how the bytes arrive, and no buffer exceeds its bound.
//! * [`json`], [`samira1`]: a decoded value survives encoding, and JSON agrees with `serde_json`.
//! * [`json2`], [`samira2`]: the same for the v2 dialect, whose messages are equal in both codecs.
//! * [`replication`]: the messages and log entries of nodes.
//! * [`sniffer`]: a whole connection, from the first byte on.
//! * [`session`]: both sides of a v2 connection, with their codecs.
//! * [`device`], [`serial`]: the firmware client, and the serial link under it.
//! * [`seeds`]: the seed corpus, from goldens and recordings.

pub mod device;
pub mod json;
pub mod json2;
pub mod replication;
pub mod samira1;
pub mod samira2;
pub mod seeds;
pub mod serial;
pub mod session;
pub mod sniffer;
pub mod splitter;

mod request;

/// One check that can be fuzzed.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// Name of the program under `tests/fuzz/fuzz_targets/`.
    pub name: &'static str,
    /// Description of the check in one line.
    pub about: &'static str,
    /// Function that checks one input, and panics if the check fails.
    pub run: fn(&[u8]),
    /// Function that returns the first inputs.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

/// All checks that can be fuzzed.
pub const TARGETS: &[Target] = &[
    Target {
        name: "splitter",
        about: "frames do not depend on how the bytes are cut, and stay within their bound",
        run: splitter::run,
        seeds: splitter::seeds,
    },
    Target {
        name: "json",
        about: "JSON requests and values: decode, encode, decode; compared with serde_json",
        run: json::run,
        seeds: json::seeds,
    },
    Target {
        name: "samira1",
        about: "SAMIRA/1 requests and values: decode, encode, decode",
        run: samira1::run,
        seeds: samira1::seeds,
    },
    Target {
        name: "json2",
        about: "JSON/2 messages and values: decode, encode, decode; written as serde_json does",
        run: json2::run,
        seeds: json2::seeds,
    },
    Target {
        name: "samira2",
        about: "SAMIRA/2 messages and values: decode, encode, decode",
        run: samira2::run,
        seeds: samira2::seeds,
    },
    Target {
        name: "replication",
        about: "messages between nodes, log entries, commands and join messages",
        run: replication::run,
        seeds: replication::seeds,
    },
    Target {
        name: "sniffer",
        about: "a whole connection: first byte, handshake, requests",
        run: sniffer::run,
        seeds: sniffer::seeds,
    },
    Target {
        name: "session",
        about: "both sides of a connection in v2, whatever the other side sends",
        run: session::run,
        seeds: session::seeds,
    },
    Target {
        name: "device",
        about: "the client for firmware, whatever a node sends",
        run: device::run,
        seeds: device::seeds,
    },
    Target {
        name: "serial",
        about: "both ends of a serial link, with an attacker between them",
        run: serial::run,
        seeds: serial::seeds,
    },
];
