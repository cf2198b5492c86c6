//! Self-fencing: a fatal error after which this node acknowledges nothing and exits.

use std::sync::{Arc, OnceLock, Weak};

use tokio::sync::watch;

use crate::cluster::identity::DataDir;

/// The reason why this node has fenced itself, if it has. Clones share it, and the first reason wins.
#[derive(Debug, Clone)]
pub struct SelfFence {
    reason: Arc<watch::Sender<Option<String>>>,
    /// Weak, so that a start that fails releases the directory's lock.
    data: Arc<OnceLock<Weak<DataDir>>>,
}

impl Default for SelfFence {
    fn default() -> Self {
        SelfFence { reason: Arc::new(watch::Sender::new(None)), data: Arc::default() }
    }
}

impl SelfFence {
    /// Sets the directory that [`SelfFence::trip_as_stale`] marks.
    pub fn persist_in(&self, data: &Arc<DataDir>) {
        self.data.get_or_init(|| Arc::downgrade(data));
    }

    /// Like [`SelfFence::trip`], but first marks the data directory as a stale copy. The mark is stored on disk with
    /// the reason, so that later starts are refused too.
    pub fn trip_as_stale(&self, reason: String) {
        if let Some(data) = self.data.get().and_then(Weak::upgrade)
            && let Err(error) = data.mark_stale(&reason)
        {
            tracing::error!(%error, "cannot mark the data directory as stale; do not start this server again");
        }
        self.trip(reason);
    }

    /// Fences this node, and logs the reason.
    pub fn trip(&self, reason: String) {
        self.reason.send_if_modified(|first| {
            let is_first = first.is_none();
            if is_first {
                tracing::error!(reason, "this server stops");
                *first = Some(reason);
            }
            is_first
        });
    }

    /// The reason, if this node is fenced.
    pub fn reason(&self) -> Option<String> {
        self.reason.borrow().clone()
    }

    /// Whether this node is fenced.
    pub fn is_tripped(&self) -> bool {
        self.reason.borrow().is_some()
    }

    /// Returns the reason once this node is fenced.
    pub async fn tripped(&self) -> String {
        let mut reason = self.reason.subscribe();
        let tripped = reason.wait_for(Option::is_some).await.expect("the sender is in self");
        tripped.clone().expect("that was waited for")
    }
}
