//! Bytes of an outgoing frame, owned by one connection or shared by many.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Encoded frame on its way to a client. Mutable access copies a shared frame first.
#[derive(Debug)]
pub enum Payload {
    /// Frame for one connection.
    Owned(Vec<u8>),
    /// Frame that other connections receive too.
    Shared(Arc<[u8]>),
    /// Shared frame that the queue to the poll thread has accepted.
    Counted(Arc<CountedFrame>),
}

/// Shared frame whose length is part of a total until its last receiver has written or dropped it.
#[derive(Debug)]
pub struct CountedFrame {
    bytes: Arc<[u8]>,
    total: Arc<AtomicUsize>,
}

impl CountedFrame {
    pub(crate) fn new(bytes: Arc<[u8]>, total: Arc<AtomicUsize>) -> Self {
        total.fetch_add(bytes.len(), Relaxed);
        Self { bytes, total }
    }
}

impl Drop for CountedFrame {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes.len(), Relaxed);
    }
}

impl From<Vec<u8>> for Payload {
    fn from(bytes: Vec<u8>) -> Self {
        Payload::Owned(bytes)
    }
}

impl Deref for Payload {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Payload::Owned(bytes) => bytes,
            Payload::Shared(bytes) => bytes,
            Payload::Counted(frame) => &frame.bytes,
        }
    }
}

impl DerefMut for Payload {
    fn deref_mut(&mut self) -> &mut [u8] {
        match self {
            Payload::Owned(bytes) => bytes,
            Payload::Shared(_) | Payload::Counted(_) => {
                *self = Payload::Owned(self.to_vec());
                self
            }
        }
    }
}
