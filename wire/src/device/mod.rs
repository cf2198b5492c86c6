//! A complete firmware client, built on [`crate::session`] and three caller-provided buffers. See docs/embedded.md.
//!
//! It resumes its session, fetches what it has missed, sends each message exactly once, and fails over to the next
//! address. It does no I/O, reads no clock and does not allocate.
//!
//! * [`key`]: the credentials of a board.
//! * [`machine`]: [`Device`], with its [`event`]s.
//! * [`stored`]: the record that survives a reset, and [`journal`], which keeps it in flash.
//! * [`endpoint`]: the I/O interface. `sealed` (feature `serial`) wraps it in the serial link protocol.
//! * `blocking` and `asynch` (features `blocking` and `async`): drivers for `embedded-io` ports.
//! * `servers` (feature `network`): the addresses of the cluster. `embassy` (feature `embassy`) is a driver that connects to them.
//!
//! **The contract.** After each input or command, call [`Endpoint::poll`] until it returns `None`, and then write
//! [`Endpoint::poll_transmit`]. Nothing is transmitted before the record that it depends on is stored.
//!
//! # Example
//!
//! A sensor queues a reading while it is offline, and runs its main loop until it has greeted a node. The programs in
//! `wire/firmware/` do the same with a real port and real flash.
//!
//! ```
//! use wire::device::{Buffers, Device, Endpoint, Event, Key, To};
//! use wire::time::Millis;
//!
//! // `chat devices add` prints the key of a real board.
//! let key = Key::parse(&[b'a'; Key::TEXT_BYTES]).expect("the key is well-formed");
//! let mut receive = [0; 1024];
//! let mut transmit = [0; 512];
//! let mut record = [0; 512]; // After a reset, this is loaded from flash.
//! let buffers = Buffers { receive: &mut receive, transmit: &mut transmit, record: &mut record };
//! let mut device = Device::new(&key, buffers, 0x5eed).expect("the buffers are large enough");
//!
//! device.send(To::Name("al"), "21.5 C").expect("the record has space for the message");
//!
//! let now = Millis::from_ms(0);
//! let mut flash = Vec::new();
//! while let Some(event) = device.poll(now) {
//!     match event {
//!         Event::Store => {
//!             flash = device.record().to_vec();
//!             device.stored();
//!         }
//!         Event::Connect { .. } => { /* Open a TLS connection to a node. */ }
//!         other => println!("{other:?}"),
//!     }
//! }
//!
//! // The message is in flash before anything is sent, so it survives a reset.
//! assert!(flash.windows(6).any(|bytes| bytes == b"21.5 C"));
//!
//! // Write these bytes to the connection, and pass the node's answer to `handle_bytes`.
//! let hello = device.poll_transmit(now);
//! assert!(!hello.is_empty());
//! ```

#[cfg(feature = "async")]
pub mod asynch;
#[cfg(feature = "blocking")]
pub mod blocking;
#[cfg(feature = "embassy")]
pub mod embassy;
pub mod endpoint;
pub mod event;
mod frames;
pub mod journal;
pub mod key;
pub mod machine;
mod requests;
#[cfg(feature = "serial")]
pub mod sealed;
#[cfg(feature = "network")]
pub mod servers;
pub mod stored;
mod view;

pub use endpoint::{Endpoint, IoError};
pub use event::{Event, Loss, Refusal, To};
pub use journal::{Journal, JournalError};
pub use key::Key;
pub use machine::{Buffers, Device};
#[cfg(feature = "serial")]
pub use sealed::Sealed;
#[cfg(feature = "network")]
pub use servers::{Address, InvalidServers};
pub use stored::Stored;
