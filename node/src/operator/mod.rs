//! The operator's side of a node: requests, answers and printed messages.
//!
//! * [`admin`]: the socket in the data directory, its server and its client.
//! * [`commands`]: commands of several steps, such as those that ask before they delete.
//! * [`running`]: the answers of a running node, and the greeting after its start.
//! * [`remote`]: public facts about a server elsewhere.
//! * [`confirm`]: checks, warnings and the prompt before a command destroys something.
//! * [`doctor`]: what an operator can put right, with the remedies.
//! * [`monitoring`], [`metrics`]: pages over HTTP for programs that watch a node.
//! * [`manual`]: man pages, completions and an example configuration.
//! * [`notice`], [`greeting`]: messages that a node prints by itself.
//! * [`compaction`]: when a node starts again by itself to give space back.
//! * [`report`]: text that the administrative commands print.

pub mod admin;
pub mod commands;
mod compaction;
pub mod confirm;
pub mod doctor;
pub mod greeting;
pub mod manual;
mod metrics;
pub mod monitoring;
pub mod notice;
pub mod remote;
pub mod report;
pub mod running;
