//! Commit notifications, which can often be piggybacked on the next entry.
//!
//! After each commit openraft sends every follower an empty append, which costs as much as one with an entry. So a link
//! delays the notification by a millisecond, and drops it if an entry follows, because that carries the commit index
//! too.
//!
//! The delay is wasted if nothing follows, or if the next writer waits for this very notification. Each such miss
//! doubles the number of notifications sent without delay (exponential backoff, ADR 39).

/// Maximum backoff, in commit notifications, after delaying one did not help. Too few messages are delayed to show at
/// p99, and a stream of messages is still detected within half a second.
const COMMIT_NOTIFICATION_BACKOFF_MAX: u32 = 256;

/// Backoff state of one link.
#[derive(Debug, Default)]
pub(in crate::raft) struct CommitNotifications {
    /// Notifications to send at once before the next one is delayed.
    unheld: u32,
    /// Current backoff, in notifications; 0 if the last delay helped.
    penalty: u32,
}

impl CommitNotifications {
    /// Counts a notification, and returns whether to delay it.
    pub(in crate::raft) fn is_worth_holding(&mut self) -> bool {
        let is_due = self.unheld == 0;
        self.unheld = self.unheld.saturating_sub(1);
        is_due
    }

    /// Records whether an entry followed a delayed notification.
    pub(in crate::raft) fn held(&mut self, was_followed: bool) {
        self.penalty = if was_followed { 0 } else { (2 * self.penalty).clamp(1, COMMIT_NOTIFICATION_BACKOFF_MAX) };
        self.unheld = self.penalty;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Number of delayed notifications out of `count`.
    fn held(notifications: &mut CommitNotifications, count: u32, is_followed: impl Fn(u32) -> bool) -> usize {
        let is_held =
            |number: &u32| notifications.is_worth_holding().then(|| notifications.held(is_followed(*number))).is_some();
        (0..count).filter(is_held).count()
    }

    #[test]
    fn backoff_delays_under_one_percent_of_notifications_for_sparse_writes() {
        assert!(held(&mut CommitNotifications::default(), 2000, |_| false) < 20);
    }

    #[test]
    fn gap_between_writes_sends_only_one_notification_without_delay() {
        assert_eq!(held(&mut CommitNotifications::default(), 1000, |number| number % 100 != 0), 990);
    }

    #[test]
    fn backoff_ends_when_writes_become_continuous() {
        let mut notifications = CommitNotifications::default();
        held(&mut notifications, 100_000, |_| false);
        assert!(held(&mut notifications, COMMIT_NOTIFICATION_BACKOFF_MAX + 10, |_| true) >= 10);
    }
}
