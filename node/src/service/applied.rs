//! The queue of applied effects from the apply thread to the service.
//!
//! The apply thread never blocks on it. When the queue is full, effects are dropped, and every session then reads again
//! from its cursor. A later effect would move that cursor past the dropped ones, so none is queued until the reads
//! begin.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use chat_state::effect::{Applied, Audience, Listener};
use tokio::sync::{Notify, mpsc};

/// Transactions whose effects may wait for the service. After more, sessions read changes from the database.
const EFFECTS_MAX: usize = 256;

/// The service's end of the queue, which holds at most [`EFFECTS_MAX`] reports.
#[derive(Debug)]
pub struct AppliedQueue {
    pub(super) audience: Audience,
    pub(super) queue: mpsc::Receiver<Applied>,
    pub(super) gap: Arc<Gap>,
}

/// Reports that were dropped after those in the queue.
#[derive(Debug, Default)]
pub(super) struct Gap {
    is_open: AtomicBool,
    opened: Notify,
}

impl Gap {
    pub(super) fn open(&self) {
        self.is_open.store(true, SeqCst);
        self.opened.notify_one();
    }

    /// Waits for a gap, and lets reports pass again. The caller must make all sessions read before it takes the next.
    pub(super) async fn take(&self) {
        self.opened.notified().await;
        self.is_open.store(false, SeqCst);
    }
}

/// Creates the queue. The [`Listener`] is the end of the apply thread.
pub fn applied_queue() -> (Listener, AppliedQueue) {
    let (sender, queue) = mpsc::channel(EFFECTS_MAX);
    let applied = AppliedQueue { audience: Audience::default(), queue, gap: Arc::default() };
    let gap = applied.gap.clone();
    let notify = Box::new(move |report| {
        if !gap.is_open.load(SeqCst) && sender.try_send(report).is_err() {
            gap.open();
        }
    });
    (Listener { audience: applied.audience.clone(), notify }, applied)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn overflowed_queue_drops_effects_until_the_gap_is_handled() {
        let (Listener { notify, .. }, AppliedQueue { mut queue, gap, .. }) = applied_queue();
        (0..=EFFECTS_MAX).for_each(|_| notify(Applied::Replaced));
        while queue.try_recv().is_ok() {}
        notify(Applied::Replaced);
        assert!(queue.is_empty(), "the sessions do not know of the gap yet");
        gap.take().await;
        notify(Applied::Replaced);
        assert_eq!(queue.len(), 1);
    }
}
