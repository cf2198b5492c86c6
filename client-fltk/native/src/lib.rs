//! Client library for a Samira cluster, without a UI. One thread owns the connection and the on-disk profile, and a
//! [`client_core::model`] holds what an application displays.
//!
//! The command line `chat`, the desktop client and the tests are built on it. Other clients are written from
//! docs/wire.md, without this library.
//!
//! Reading order:
//!
//! * [`net`]: [`net::driver::Driver`], the thread that takes commands and emits events. [`net::tls`] verifies servers.
//! * [`client_core::engine`], [`client_core::dial`]: the sans-IO state machines that the driver runs.
//! * [`store`], [`profile`]: a profile's SQLite database and its directory. [`options`]: shared command-line options.
//! * [`net::files`]: attachments on the local disk, before they are sent and after they are downloaded.
//! * [`limits`], [`mod@env`]: limits and timeouts; time and randomness. [`platform`]: what differs between systems.
//!
//! # Guarantees
//!
//! *Commands never block.* [`net::driver::Driver::send`] only queues a command. The answer arrives as an event.
//!
//! *Changes are durable first.* They are committed together with the cursor before the application gets an event or the
//! node gets a frame that depends on them. A delivery receipt is sent once the message is on disk, and a write once its
//! sequence number is. A crash at any point therefore leaves a consistent profile.
//!
//! *The delivery status is never optimistic.* A sent message is queued locally, stored by the cluster, delivered, or
//! read ([`client_core::model::Delivery`]).
//!
//! # Examples
//!
//! A driver starts without waiting for a server. Its first event is the model, and each command is answered by an
//! event with the command's ticket.
//!
//! ```
//! use std::time::Duration;
//!
//! use client_core::command::{Command, Event, Failure};
//! use client_core::model::Target;
//! use client_native::net::driver::{Driver, Settings};
//!
//! // Without a `directory`, the profile is kept in memory.
//! let link = Some("127.0.0.1:5555".parse()?);
//! let driver = Driver::start(Settings { link, ..Settings::default() }, || ())?;
//! let next_event = || driver.wait_event(Duration::from_secs(60)).expect("the driver is running");
//! assert!(matches!(next_event(), Event::Model(model) if model.account.is_none()));
//!
//! let sent = driver.send(Command::Send { to: Target::Username("bo".into()), text: "hello".into() })?;
//! let outcome = loop {
//!     if let Event::Answer { ticket, outcome } = next_event()
//!         && ticket == sent
//!     {
//!         break outcome;
//!     }
//! };
//! assert!(matches!(outcome, Err(Failure::LogInNeeded(_))));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! With a running server, an application logs in, and keeps its own copy of the model up to date:
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use client_core::command::{Command, Event, Password};
//! use client_core::model::{Model, Target};
//! use client_native::net::driver::{Driver, Settings};
//!
//! let link = Some("127.0.0.1:5555".parse()?);
//! let driver = Driver::start(Settings { link, ..Settings::default() }, || ())?;
//! driver.send(Command::LogIn { username: "al".into(), password: Password::of("secret") })?;
//! driver.send(Command::Send { to: Target::Username("bo".into()), text: "hello".into() })?;
//! let mut model = Model::default();
//! while let Some(event) = driver.wait_event(Duration::from_secs(10)) {
//!     match event {
//!         Event::Model(first) => model = *first,
//!         Event::Changed(deltas) => model.apply_all(&deltas),
//!         Event::Answer { ticket, outcome } => println!("{ticket:?}: {outcome:?}"),
//!         Event::Queued { .. } => {}
//!         Event::Broken(why) => panic!("{why}"),
//!     }
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod env;
pub mod limits;
pub mod net;
pub mod options;
pub mod platform;
pub mod previews;
pub mod profile;
pub mod store;
