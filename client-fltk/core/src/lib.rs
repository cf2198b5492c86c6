//! Sans-IO core of the Samira clients. It opens no socket or file, starts no thread and reads no clock, and it builds
//! for `wasm32-unknown-unknown`. The crate `client-fltk` adds sockets and a SQLite store.
//!
//! Reading order:
//!
//! * [`link`]: client links, which hold a cluster's addresses and the pin of its CA.
//! * [`command`]: commands from the application, and events for it. [`writes`] builds the commands for writes.
//!   [`admin`] has the reads of administration.
//! * [`engine`]: the state machine that turns commands and bytes from a node into changes, events and bytes.
//! * [`dial`]: the state machine that connects the engine to a node and fails over to another.
//! * [`model`]: the user-visible state as plain data, and the rules that update it.
//! * [`store`]: the trait that the storage of a profile implements, what its implementations share, and their tests.
//! * [`app`]: the view model of a graphical client, a pure function from inputs to actions.
//! * [`call`]: the state machine of calls, between the signals of the nodes and the WebRTC of a browser.
//! * [`secret`], [`board`], [`qr`]: codes of invitations, tokens of bots, keys of boards, and QR codes of links.
//! * [`mod@format`], [`layout`]: the styles of a message, and its lines for a client that draws text itself.
//! * [`files`]: transfers of attachments, and their file names.
//! * [`csv`]: files for spreadsheets.
//! * [`sanitize`]: sanitizes untrusted text for display.
//! * [`limits`]: limits and timeouts.
#![forbid(unsafe_code)]

pub mod admin;
pub mod app;
pub mod board;
pub mod call;
pub mod command;
pub mod csv;
pub mod dial;
pub mod emoji;
pub mod engine;
pub mod files;
pub mod icon;
#[cfg(not(target_family = "wasm"))]
pub mod layout;
pub mod limits;
pub mod link;
pub mod mentions;
pub mod model;
pub mod qr;
pub mod roll_call;
pub mod secret;
pub mod store;
pub mod terminal;
mod writes;

pub use markup::{format, sanitize};
