//! Decision that this node must end, with its reason.

use std::sync::{Arc, OnceLock, Weak};

use tokio::sync::watch;

use crate::cluster::identity::DataDir;

/// The reason for which this node must end, if there is one. Clones share it, and the first reason stays.
#[derive(Debug, Clone)]
pub struct Verdict {
    reason: Arc<watch::Sender<Option<String>>>,
    /// Weak, so that a start that fails releases the directory's lock.
    data: Arc<OnceLock<Weak<DataDir>>>,
}

impl Default for Verdict {
    fn default() -> Self {
        Verdict { reason: Arc::new(watch::Sender::new(None)), data: Arc::default() }
    }
}

impl Verdict {
    /// Sets the directory that [`Verdict::pass_as_stale`] marks.
    pub fn persist_in(&self, data: &Arc<DataDir>) {
        self.data.get_or_init(|| Arc::downgrade(data));
    }

    /// Like [`Verdict::pass`], for a data directory that is a stale copy. The reason is on disk first, and also refuses
    /// every later start.
    pub fn pass_as_stale(&self, reason: String) {
        if let Some(data) = self.data.get().and_then(Weak::upgrade)
            && let Err(error) = data.mark_stale(&reason)
        {
            tracing::error!(%error, "cannot mark the data directory as stale; do not start this server again");
        }
        self.pass(reason);
    }

    /// Decides that this node must end, and logs the reason.
    pub fn pass(&self, reason: String) {
        self.reason.send_if_modified(|first| {
            let is_first = first.is_none();
            if is_first {
                tracing::error!(reason, "this server stops");
                *first = Some(reason);
            }
            is_first
        });
    }

    /// The reason, if this node must end.
    pub fn reason(&self) -> Option<String> {
        self.reason.borrow().clone()
    }

    /// Whether this node must end.
    pub fn is_passed(&self) -> bool {
        self.reason.borrow().is_some()
    }

    /// Returns the reason once this node must end.
    pub async fn passed(&self) -> String {
        let mut reason = self.reason.subscribe();
        let passed = reason.wait_for(Option::is_some).await.expect("the sender is in self");
        passed.clone().expect("that was waited for")
    }
}
