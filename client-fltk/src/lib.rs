//! Client library of a Samira cluster, without any window. One thread keeps the connection and writes the profile to
//! disk, and a [`model`] holds what a program shows.
//!
//! The command line `chat`, the desktop client and the tests are built on it. Other clients are written from
//! docs/wire.md, without this library.
//!
//! Reading order:
//!
//! * [`link`]: addresses of a cluster, and the pin by which a client recognises it.
//! * [`command`]: commands of a program to the driver, and the notes that the driver sends back.
//! * [`net`]: [`net::driver::Driver`] takes commands and gives out notes; its thread does the work. [`net::tls`]
//!   decides which servers are trusted.
//! * `engine`: state machine that the thread runs, without sockets.
//! * [`model`]: everything that the user sees, as plain data, and the rules by which it changes.
//! * [`store`], [`profile`]: database of a profile, and its directory. [`options`]: command-line options that all
//!   programs share.
//! * [`harmless`]: text of other people, made safe for a terminal, a screen or a clipboard.
//! * [`limits`], [`mod@env`]: bounds; time and randomness.
//!
//! # The contract
//!
//! *Commands never block.* [`net::driver::Driver::send`] only queues a command, and the answer comes as a note.
//!
//! *The disk comes first.* Changes are committed together with the cursor. Only then does the program receive a note of
//! them, or the node a frame that relies on them. A message is marked as delivered once it is stored here, and a write
//! is sent once its number is stored here. So a process that is killed at any moment leaves a consistent profile.
//!
//! *A delivery mark is never ahead of the facts.* An own message is queued here, stored by the cluster, delivered, or
//! read ([`model::Delivery`]).
//!
//! # A program
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use client_fltk::command::{Command, Note, Password};
//! use client_fltk::model::{Model, Target};
//! use client_fltk::net::driver::{Driver, Settings};
//!
//! let link = Some("127.0.0.1:5555".parse()?);
//! let driver = Driver::start(Settings { link, ..Settings::default() }, || ())?;
//! driver.send(Command::LogIn { username: "al".into(), password: Password::of("secret") })?;
//! driver.send(Command::Send { to: Target::Username("bo".into()), text: "hello".into() })?;
//! let mut model = Model::default();
//! while let Some(note) = driver.wait_note(Duration::from_secs(10)) {
//!     match note {
//!         Note::Model(first) => model = *first,
//!         Note::Changed(deltas) => model.apply_all(&deltas),
//!         Note::Answer { ticket, outcome } => println!("{ticket:?}: {outcome:?}"),
//!         Note::Queued { .. } => {}
//!         Note::Broken(why) => panic!("{why}"),
//!     }
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod command;
mod engine;
pub mod env;
pub mod harmless;
pub mod limits;
pub mod link;
pub mod model;
pub mod net;
pub mod options;
pub mod profile;
pub mod store;
