//! Notices of a commit, which can often travel with the next entry.
//!
//! After each commit openraft sends every follower an append without entries. The next entry then waits for its answer.
//! So a link holds a notice for a millisecond, and drops it if an entry follows, because that carries the same news.
//!
//! Holding is in vain when nothing follows, or when the next writer waits for this very notice. After each such time
//! the link lets twice as many notices pass before it holds one again (ADR 39).

use wire::replication::entry::LogId;

use crate::limits::NOTICES_UNHELD_MAX;

/// Experience of one link with its notices.
#[derive(Debug, Default)]
pub(super) struct Notices {
    /// Commit in the last append of this link.
    last: Option<LogId>,
    /// Notices that pass before the next one is held.
    unheld: u32,
    /// Value that `unheld` got when the last notice was held in vain; 0 if an entry followed it.
    penalty: u32,
}

impl Notices {
    /// Records the commit of an append, and returns whether it is another one than before.
    pub(super) fn is_news(&mut self, commit: Option<LogId>) -> bool {
        std::mem::replace(&mut self.last, commit) != commit
    }

    /// Counts a notice, and returns whether to hold it.
    pub(super) fn is_worth_holding(&mut self) -> bool {
        let is_due = self.unheld == 0;
        self.unheld = self.unheld.saturating_sub(1);
        is_due
    }

    /// Records whether an entry followed a notice that was held.
    pub(super) fn held(&mut self, was_followed: bool) {
        self.penalty = if was_followed { 0 } else { (2 * self.penalty).clamp(1, NOTICES_UNHELD_MAX) };
        self.unheld = self.penalty;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Number of notices that are held, of so many.
    fn held(notices: &mut Notices, count: u32, is_followed: impl Fn(u32) -> bool) -> usize {
        let is_held = |number: &u32| notices.is_worth_holding().then(|| notices.held(is_followed(*number))).is_some();
        (0..count).filter(is_held).count()
    }

    #[test]
    fn in_a_conversation_fewer_than_one_message_in_a_hundred_waits_for_its_notice() {
        assert!(held(&mut Notices::default(), 2000, |_| false) < 20);
    }

    #[test]
    fn in_a_stream_a_pause_costs_one_notice() {
        assert_eq!(held(&mut Notices::default(), 1000, |number| number % 100 != 0), 990);
    }

    #[test]
    fn a_stream_after_a_long_conversation_is_noticed() {
        let mut notices = Notices::default();
        held(&mut notices, 100_000, |_| false);
        assert!(held(&mut notices, NOTICES_UNHELD_MAX + 10, |_| true) >= 10);
    }
}
