//! The storage interface that the engine needs from a profile.
//!
//! [`Touched`] finds the rows that a batch changes. [`kv`] lays them out in a key-value store, for SQLite, IndexedDB
//! and [`MemoryStore`]. [`migration`] converts the rows of earlier releases. Every store passes the tests in [`suite`].

pub mod kv;
mod memory;
pub mod migration;
pub mod suite;
mod touched;

use std::pin::pin;
use std::task::{Context, Poll, Waker};

use serde::{Deserialize, Serialize};
use wire::v2::item::Token;

pub use self::memory::MemoryStore;
pub(crate) use self::touched::Touched;
use crate::link::{Address, Pin};
use crate::model::{Delta, Message, Model};

/// Identity of this device, with the token that proves it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Identity {
    /// Id of the cluster; empty before the first contact.
    pub cluster: String,
    /// Pin of the cluster's CA; `None` in a profile that is used without TLS.
    pub pin: Option<Pin>,
    /// Pins that the cluster had before a CA rotation. A link with one of them never replaces `pin`.
    pub former_pins: Vec<Pin>,
    /// Id that the cluster gave to this device; 0 before the first login.
    pub device: u64,
    /// Token for the next `resume`; `None` if a password is needed.
    pub token: Option<Token>,
    /// The id that this device had before its last logout; otherwise 0. By it, the cluster tells the owner's directory
    /// login from an unknown client's guesses.
    #[serde(default)]
    pub former_device: u64,
    /// Why the cluster has logged this device out, in words for the user; empty while it is logged in.
    #[serde(default)]
    pub logout_reason: String,
    /// The time of the account's last password reset, as of the last login of this device.
    #[serde(default)]
    pub known_reset_ms: u64,
}

/// What a store holds when it is opened.
#[derive(Debug, Default, PartialEq)]
pub struct Contents {
    /// Identity of this device.
    pub identity: Identity,
    /// Known addresses of the cluster, the one that worked last first.
    pub addresses: Vec<Address>,
    /// The model, with only the newest messages of each conversation.
    pub model: Model,
}

/// Changes that must be durable before the engine releases events and bytes. It may be empty.
#[derive(Debug, Clone, Copy)]
pub struct Batch<'a> {
    /// New identity; `None` if it is unchanged.
    pub identity: Option<&'a Identity>,
    /// New list of the cluster's addresses, the one that worked last first; `None` if it is unchanged.
    pub addresses: Option<&'a [String]>,
    /// Changes of the model, oldest first.
    pub deltas: &'a [Delta],
    /// The model after these changes, from which the changed rows are read.
    pub model: &'a Model,
}

/// Storage of one profile. The methods are asynchronous for IndexedDB; a blocking store is ready at the first poll.
#[expect(async_fn_in_trait, reason = "a store stays on one thread, so its futures need not be Send")]
pub trait Storage {
    /// Why the storage has failed. The engine must not be used after an error.
    type Error;

    /// Writes a batch durably. The deltas are written atomically, and not before a new token or device id.
    ///
    /// # Errors
    /// If any part may not be durable.
    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), Self::Error>;

    /// Reads up to `limit` messages of a conversation below the number `before`, newest first. 0 reads from the newest
    /// on, and `limit` is at least 1. Deleted messages are included.
    ///
    /// # Errors
    /// If the storage cannot be read.
    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, Self::Error>;
}

/// Runs a future that awaits nothing but a blocking store.
///
/// # Panics
/// If the future yields.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("a blocking store never yields"),
    }
}
