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
//! * [`message`], [`name`]: what a client does with the texts of other people.
//! * [`catalogue`]: a translation file, which a user may have got from anybody.
//! * [`device`], [`serial`]: the firmware client, and the serial link under it.
//! * [`picture`]: removal of metadata, and the decoding of received pictures and previews.
//! * [`seeds`]: the seed corpus, from goldens and recordings.

pub mod catalogue;
pub mod device;
pub mod json;
pub mod json2;
pub mod message;
pub mod name;
pub mod picture;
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

const fn target(name: &'static str, run: fn(&[u8]), seeds: fn() -> Vec<Vec<u8>>, about: &'static str) -> Target {
    Target { name, about, run, seeds }
}

/// All checks that can be fuzzed.
pub const TARGETS: &[Target] = &[
    target("splitter", splitter::run, splitter::seeds, "frames are bounded and independent of chunking"),
    target("json", json::run, json::seeds, "JSON round trip, compared with serde_json"),
    target("samira1", samira1::run, samira1::seeds, "SAMIRA/1 round trip"),
    target("json2", json2::run, json2::seeds, "JSON/2 round trip, compared with serde_json"),
    target("samira2", samira2::run, samira2::seeds, "SAMIRA/2 round trip"),
    target("replication", replication::run, replication::seeds, "peer messages, log entries and commands"),
    target("sniffer", sniffer::run, sniffer::seeds, "a whole connection: first byte, handshake, requests"),
    target("session", session::run, session::seeds, "both sides of a v2 connection, with any peer input"),
    target("message", message::run, message::seeds, "a client's parsing and layout of a message, at any width"),
    target("name", name::run, name::seeds, "names of people, rooms and files in a client"),
    target("catalogue", catalogue::run, catalogue::seeds, "no translation file blanks a text or loses a value"),
    target("picture", picture::run, picture::seeds, "removal of metadata, and decoding within limits"),
    target("device", device::run, device::seeds, "the firmware client, with any input from a node"),
    target("serial", serial::run, serial::seeds, "both ends of a serial link, with an attacker between"),
];
