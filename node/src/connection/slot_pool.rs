//! Thread-safe connection slots, which enforce the connection limit. The poll thread acquires a slot; whichever thread
//! serves the connection releases it.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::fairness::connection_slots::{Bounds, ConnectionSlots, SlotId};
use tokio::sync::Notify;

use crate::connection::origin::ConnId;

/// Handle for closing the connection that holds a slot.
#[derive(Debug, Clone)]
pub enum Holder {
    /// A connection that the poll thread serves and closes itself.
    PollThread(ConnId),
    /// Notifies the task that serves the connection.
    Task(Arc<Notify>),
}

/// Shared pool of connection slots of one kind. Clones share it.
#[derive(Debug, Clone)]
pub struct SlotPool {
    pool: Arc<Mutex<ConnectionSlots<Holder>>>,
}

impl SlotPool {
    /// Creates a pool with all slots free.
    pub fn new(bounds: Bounds) -> SlotPool {
        SlotPool { pool: Arc::new(Mutex::new(ConnectionSlots::new(bounds))) }
    }

    /// Locks the pool for one change.
    pub fn lock(&self) -> MutexGuard<'_, ConnectionSlots<Holder>> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The slots of a connection that is served outside the poll thread. Dropping this value releases them.
#[derive(Debug)]
pub struct HeldSlots {
    held: Vec<(SlotPool, SlotId)>,
    displaced: Arc<Notify>,
    counter: Option<Arc<AtomicUsize>>,
    logged_in: AtomicBool,
}

impl HeldSlots {
    /// Wraps slots that are already acquired. `displaced` is the `Notify` in their [`Holder::Task`]; `counter` is
    /// incremented until this value is dropped.
    pub fn new(held: Vec<(SlotPool, SlotId)>, displaced: Arc<Notify>, counter: Option<Arc<AtomicUsize>>) -> HeldSlots {
        if let Some(counter) = &counter {
            counter.fetch_add(1, Ordering::Relaxed);
        }
        HeldSlots { held, displaced, counter, logged_in: AtomicBool::new(false) }
    }

    /// Records whether this connection is authenticated, which protects it from eviction.
    pub fn note_login(&self, logged_in: bool) {
        if self.logged_in.swap(logged_in, Ordering::Relaxed) != logged_in {
            self.held.iter().for_each(|(pool, slot)| pool.lock().note_login(*slot, logged_in));
        }
    }

    /// Returns when the connection has been evicted and must close. Only one task may wait for this.
    pub async fn displaced(&self) {
        self.displaced.notified().await;
    }
}

impl Drop for HeldSlots {
    fn drop(&mut self) {
        self.held.iter().for_each(|(pool, slot)| pool.lock().leave(*slot));
        if let Some(counter) = &self.counter {
            counter.fetch_sub(1, Ordering::Relaxed);
        }
    }
}
