//! Detects a jump of all clocks, and keeps old data from expiring because of it (docs/adr/0071).
//!
//! The servers of a site share their time source, so their agreement ([`super::clocks`]) does not make a date right.
//! Each node therefore compares the cluster time with the [expected time](super::expected_time). A node that finds a
//! jump records it in the log, where it outlasts restarts. It ends when the clocks return, or when an administrator
//! confirms the new date.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use chat_state::features::CheckpointDate;
use chat_state::op::EncodedOp;
use chat_state::time::{JUMP_MS_MIN, VerifiedDate};
use node_base::env::{WRITTEN_MS, day, rough_duration};
use node_base::program::NODE;
use node_base::tunables::tunables;
use tokio::sync::Mutex;
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::admin::DATE_JUMP_TITLE;

use super::clocks::{Bounds, Clocks};
use super::expected_time::Expected;
use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::Proposer;
use crate::raft::io::read::{Freshness, Reads};

/// Interval between checkpoints in milliseconds. A node that starts may find one that is this old.
const CHECKPOINT_INTERVAL_MS: u64 = 60 * 60 * 1000;

const _: () = assert!(2 * CHECKPOINT_INTERVAL_MS < JUMP_MS_MIN, "an old checkpoint must not look like a jump");

/// Most that a checkpoint follows the clocks away from the expected time, in milliseconds. Small steps of the clocks
/// would otherwise add up to a jump of any size.
const SLEW_MS_MAX: u64 = 5 * 60 * 1000;

/// Longest time for which all servers may be switched off without a question about the date: a long weekend.
const DOWNTIME_MS_MAX: u64 = 4 * 24 * 60 * 60 * 1000;

/// Time after a start in which a machine without a clock battery is expected to set its clock.
const SETTLING_TIME: Duration = Duration::from_secs(5 * 60);

/// Whether a node trusts the cluster time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DateStatus {
    /// The clocks show the expected time, or one that a short downtime explains.
    Plausible,
    /// The node has just started and the clocks are off, but they may yet be set.
    Unsettled,
    Jumped,
}

/// The facts on which a node bases its [`DateStatus`].
#[derive(Debug, Clone, Copy)]
struct Evidence {
    expected: Expected,
    /// The cluster time in milliseconds since 1970. If the clocks are tied, it is the bound that is nearest to the
    /// expected time.
    clock_ms: u64,
    /// Whether the checkpoint is older than this process, so that all servers may have been switched off since.
    is_inherited: bool,
    /// Whether this process has run for [`SETTLING_TIME`].
    has_settled: bool,
}

impl Evidence {
    fn status(&self) -> DateStatus {
        let Expected { date, time_ms: expected_ms } = self.expected;
        if self.clock_ms.abs_diff(expected_ms) <= JUMP_MS_MIN {
            return DateStatus::Plausible;
        }
        let may_have_been_off = self.is_inherited && !date.has_jumped;
        if !may_have_been_off || self.clock_ms > expected_ms.saturating_add(DOWNTIME_MS_MAX) {
            DateStatus::Jumped
        } else if !self.has_settled {
            DateStatus::Unsettled
        } else if self.clock_ms > expected_ms {
            DateStatus::Plausible
        } else {
            DateStatus::Jumped
        }
    }

    /// The time for the next checkpoint: the reading of the clocks, at most [`SLEW_MS_MAX`] from the expected time. That
    /// limit does not apply after a restart, because the expected time excludes the downtime.
    fn verified_ms(&self) -> u64 {
        if self.is_inherited {
            return self.clock_ms;
        }
        let expected_ms = self.expected.time_ms;
        self.clock_ms.clamp(expected_ms.saturating_sub(SLEW_MS_MAX), expected_ms.saturating_add(SLEW_MS_MAX))
    }

    /// The checkpoint that this node should record now, if any. Every node reports a change of the status, and the
    /// leader alone records the regular checkpoints.
    fn due_checkpoint(&self, is_leader: bool) -> Option<VerifiedDate> {
        let new = match self.status() {
            DateStatus::Plausible => VerifiedDate { time_ms: self.verified_ms(), has_jumped: false },
            DateStatus::Jumped => VerifiedDate { time_ms: self.expected.time_ms, has_jumped: true },
            DateStatus::Unsettled => return None,
        };
        let old = self.expected.date;
        let is_old = new.time_ms.abs_diff(old.time_ms) >= CHECKPOINT_INTERVAL_MS;
        (new.has_jumped != old.has_jumped || is_old && is_leader && self.has_settled).then_some(new)
    }
}

/// A jump of the clocks that has neither ended nor been confirmed. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Jump {
    /// What the clocks show.
    pub clock_ms: u64,
    /// What they would show without the jump.
    pub expected_ms: u64,
}

impl Jump {
    /// Says what the clocks show, and how far that is from the expected time.
    pub fn describe(&self) -> String {
        let direction = if self.clock_ms > self.expected_ms { "later" } else { "earlier" };
        let distance = rough_duration(self.clock_ms.abs_diff(self.expected_ms));
        format!("The servers' clocks show {}, which is {distance} {direction} than expected", day(self.clock_ms))
    }

    /// Warning for administrators and operators, with the remedy.
    pub fn warning(&self) -> String {
        format!(
            "{DATE_JUMP_TITLE} {}. If that is wrong, correct the clocks or their time source. If it is right, \
             confirm the date on the Servers page or with `{NODE} confirm-date`",
            self.describe()
        )
    }
}

/// Guards the date. Clones share their state.
#[derive(Debug, Clone)]
pub struct DateGuard {
    leadership: Leadership,
    clocks: Clocks,
    reads: Reads,
    proposer: Proposer,
    started: Instant,
    /// The checkpoint that the cluster had when this process first caught up with it.
    inherited: Arc<OnceLock<Option<VerifiedDate>>>,
    /// Held during a check, so that two callers do not propose the same checkpoint.
    checking: Arc<Mutex<()>>,
}

impl DateGuard {
    pub(in crate::raft) fn new(leadership: Leadership, clocks: Clocks, reads: Reads, proposer: Proposer) -> Self {
        let started = leadership.clock().monotonic();
        DateGuard { leadership, clocks, reads, proposer, started, inherited: Arc::default(), checking: Arc::default() }
    }

    /// The time by which messages, devices and accounts expire, in milliseconds since 1970. `None` without a majority,
    /// and while the date is in doubt.
    pub async fn expiry_ms(&self) -> Option<u64> {
        let bounds = self.current_bounds().await?;
        let is_trusted =
            |evidence: Evidence| !evidence.expected.date.has_jumped && evidence.status() == DateStatus::Plausible;
        // Before the first checkpoint there is nothing to compare the clocks with.
        self.evidence(bounds).is_none_or(is_trusted).then_some(bounds.earliest_ms)
    }

    /// The jump that the cluster has recorded, if any. For one that may be only seconds old, call [`DateGuard::check`]
    /// first.
    pub fn jump(&self) -> Option<Jump> {
        let evidence = self.evidence(self.clocks.readings()?).filter(|evidence| evidence.expected.date.has_jumped)?;
        Some(Jump { clock_ms: evidence.clock_ms, expected_ms: evidence.expected.time_ms })
    }

    /// Compares the clocks with the expected time, and records a checkpoint if one is due. Does nothing without a
    /// majority.
    pub async fn check(&self) {
        let _one_at_a_time = self.checking.lock().await;
        let Some(checkpoint) = self.current_bounds().await.and_then(|bounds| self.due_checkpoint(bounds)) else {
            return;
        };
        let op = EncodedOp::new(&checkpoint);
        // After a failure, the next check tries again.
        let Ok(Outcome::Done) = self.proposer.propose(&op.command(Auth::Operator)).await else { return };
        // A follower learns the outcome before it has applied the entry.
        self.reads.barrier().await;

        let had_jumped = checkpoint.replaces.is_some_and(|date| date.has_jumped);
        match self.jump() {
            Some(jump) if !had_jumped => tracing::warn!("{}", jump.warning()),
            None if had_jumped => {
                tracing::info!("the clocks show the expected date again, so automatic deletion resumes")
            }
            Some(_) | None => {}
        }
    }

    /// Checks the date for as long as the node runs.
    pub(in crate::raft) async fn monitor(self) {
        self.leadership.led().await;
        self.check().await;
        loop {
            tokio::time::sleep(Duration::from_millis(tunables().maintenance_poll_ms)).await;
            // A check costs a round trip, so this node's own view decides whether one is needed.
            let is_due = self.clocks.readings().is_some_and(|bounds| self.due_checkpoint(bounds).is_some());
            if is_due || self.inherited.get().is_none() {
                self.check().await;
            }
        }
    }

    /// Waits until this node has applied the latest checkpoint, and returns the readings of the clocks.
    async fn current_bounds(&self) -> Option<Bounds> {
        if self.reads.barrier().await == Freshness::Stale {
            return None;
        }
        self.inherited.get_or_init(|| self.clocks.expected().map(|expected| expected.date));
        self.clocks.now().await?;
        self.clocks.readings()
    }

    fn due_checkpoint(&self, bounds: Bounds) -> Option<CheckpointDate> {
        let is_leader = self.leadership.leader() == Some(self.leadership.node());
        if let Some(evidence) = self.evidence(bounds) {
            let date = evidence.due_checkpoint(is_leader)?;
            return Some(CheckpointDate { replaces: Some(evidence.expected.date), date });
        }
        let first = VerifiedDate { time_ms: bounds.earliest_ms, has_jumped: false };
        let is_clock_set = first.time_ms >= WRITTEN_MS;
        (is_leader && is_clock_set).then_some(CheckpointDate { replaces: None, date: first })
    }

    fn evidence(&self, bounds: Bounds) -> Option<Evidence> {
        let expected = self.clocks.expected()?;
        Some(Evidence {
            expected,
            clock_ms: expected.time_ms.min(bounds.latest_ms).max(bounds.earliest_ms),
            is_inherited: self.inherited.get().is_none_or(|date| *date == Some(expected.date)),
            has_settled: self.leadership.clock().monotonic() - self.started >= SETTLING_TIME,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::DateStatus::{Jumped, Plausible, Unsettled};
    use super::*;

    const HOUR_MS: u64 = 60 * 60 * 1000;

    /// The evidence of a node that has run for long, and whose clocks are so many hours ahead of a new checkpoint.
    fn running(hours_ahead: i64) -> Evidence {
        let date = VerifiedDate { time_ms: WRITTEN_MS, has_jumped: false };
        Evidence {
            expected: Expected { date, time_ms: WRITTEN_MS },
            clock_ms: WRITTEN_MS.saturating_add_signed(hours_ahead * HOUR_MS as i64),
            is_inherited: false,
            has_settled: true,
        }
    }

    #[test]
    fn running_node_tolerates_hours_but_not_days() {
        let statuses = [0, 3, -3, 4, -4, 48].map(|hours| running(hours).status());
        assert_eq!(statuses, [Plausible, Plausible, Plausible, Jumped, Jumped, Jumped]);
    }

    #[test]
    fn restart_explains_a_weekend_once_the_clocks_have_settled() {
        let statuses = |has_settled| {
            [0, 64, 97, -64].map(|hours| Evidence { is_inherited: true, has_settled, ..running(hours) }.status())
        };
        assert_eq!(statuses(false), [Plausible, Unsettled, Jumped, Unsettled]);
        assert_eq!(statuses(true), [Plausible, Plausible, Jumped, Jumped]);
    }

    #[test]
    fn restart_does_not_explain_a_recorded_jump() {
        let mut evidence = Evidence { is_inherited: true, ..running(48) };
        evidence.expected.date.has_jumped = true;
        assert_eq!(evidence.status(), Jumped);
    }

    #[test]
    fn checkpoints_never_follow_a_jump() {
        let jumped = VerifiedDate { time_ms: WRITTEN_MS, has_jumped: true };
        assert_eq!(running(48).due_checkpoint(false), Some(jumped));

        let mut later = running(50);
        later.expected = Expected { date: jumped, time_ms: WRITTEN_MS + 2 * HOUR_MS };
        assert_eq!(later.due_checkpoint(false), None);
        assert_eq!(later.due_checkpoint(true), Some(VerifiedDate { time_ms: later.expected.time_ms, ..jumped }));

        let returned = Evidence { clock_ms: later.expected.time_ms, ..later };
        assert_eq!(
            returned.due_checkpoint(false),
            Some(VerifiedDate { time_ms: returned.clock_ms, has_jumped: false })
        );
    }

    #[test]
    fn leader_records_a_checkpoint_every_hour_after_it_has_settled() {
        let mut later = running(1);
        later.expected.time_ms = later.clock_ms;
        assert_eq!(running(0).due_checkpoint(true), None);
        assert_eq!(later.due_checkpoint(true), Some(VerifiedDate { time_ms: later.clock_ms, has_jumped: false }));
        assert_eq!(later.due_checkpoint(false), None);
        assert_eq!(Evidence { has_settled: false, ..later }.due_checkpoint(true), None);
    }

    #[test]
    fn small_steps_of_the_clocks_add_up_to_a_jump() {
        let mut evidence = running(2);
        assert_eq!(evidence.due_checkpoint(true), None);
        evidence.expected.time_ms += HOUR_MS;
        evidence.clock_ms += HOUR_MS;
        let date = evidence.due_checkpoint(true).unwrap();
        evidence.expected = Expected { date, time_ms: date.time_ms };
        evidence.clock_ms += 2 * HOUR_MS;
        assert_eq!(evidence.status(), Jumped);
    }
}
