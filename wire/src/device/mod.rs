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
//!
//! **The contract.** After each input or command, call [`Endpoint::poll`] until it returns `None`, and then write
//! [`Endpoint::poll_transmit`]. Nothing is transmitted before the record that it depends on is stored.

#[cfg(feature = "async")]
pub mod asynch;
#[cfg(feature = "blocking")]
pub mod blocking;
pub mod endpoint;
pub mod event;
mod frames;
pub mod journal;
pub mod key;
pub mod machine;
mod requests;
#[cfg(feature = "serial")]
pub mod sealed;
pub mod stored;
mod view;

pub use endpoint::{Endpoint, IoError};
pub use event::{Event, Loss, Refusal, To};
pub use journal::{Journal, JournalError};
pub use key::Key;
pub use machine::{Buffers, Device};
#[cfg(feature = "serial")]
pub use sealed::Sealed;
pub use stored::Stored;
