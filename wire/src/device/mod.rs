//! A whole client for firmware, over [`crate::session`] and three buffers of the caller. docs/embedded.md is its guide.
//!
//! It resumes, fetches what it has missed, sends each message once, and moves to the next address after a loss. It has
//! no port, no clock and no allocator.
//!
//! * [`key`]: the text that makes a board a device of an account.
//! * [`machine`]: [`Device`], with its [`event`]s.
//! * [`stored`]: the record that survives a reset, and [`journal`], which keeps it in flash.
//! * [`endpoint`]: the side towards a port. `sealed` (feature `line`) puts a serial line between the two.
//! * `blocking` and `asynch` (features `blocking` and `async`): loops over the ports of `embedded-io`.
//!
//! **The contract.** After each input or command, call [`Endpoint::poll`] until it returns `None`, and then write
//! [`Endpoint::poll_transmit`]. Nothing leaves the device before the record that it rests on is stored.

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
#[cfg(feature = "line")]
pub mod sealed;
pub mod stored;
mod view;

pub use endpoint::{Endpoint, IoError};
pub use event::{Event, Loss, Refusal, To};
pub use journal::{Journal, JournalError};
pub use key::Key;
pub use machine::{Buffers, Device};
#[cfg(feature = "line")]
pub use sealed::Sealed;
pub use stored::Stored;
