//! Monitors free space on the voters' disks. A full disk stops its server, and a flood of writes fills all disks at
//! once.
//!
//! Each node measures its own disk, more often when less is left, and reports a low or slow disk to the others.
//!
//! * While the reachable voters with space are a majority, a voter with a low disk is *paused*: the leader sends it
//!   only heartbeats, and it catches up when it has space again. A leader with a low disk transfers its leadership.
//! * Otherwise writes that make the databases grow are refused, and no voter is paused. So deletions and logins still
//!   commit; ADR 26 lists them.
//!
//! The leader decides which node to pause, because only it knows whether it has a majority without that node. A node
//! with a low disk also drops the part of its log that is kept only for followers that are behind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::{CALL_TIMEOUT, DISK_REPORT_INTERVAL, DISK_REPORT_VALIDITY, LEADER_FSYNC_TIMEOUT};
use node_base::task;
use node_storage::fault::FaultLatch;
use node_storage::free_space::{self, DataDisk, Disk};
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::Notify;
use tokio::time::Instant;
use wire::replication::rpc::PeerRequest;

use crate::quic::peer::{Lane, Peer};
use crate::raft::adapter::Raft;
use crate::raft::election::failover::transfer_leadership;
use crate::raft::election::leader::Leadership;

/// Assumed maximum rate at which a disk fills, in bytes per second. It determines the time of the next disk check.
const DISK_FILLED_PER_S_MAX: u64 = 1 << 30;

/// Minimum interval between free space checks.
const DISK_CHECK_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Maximum interval between free space checks.
const DISK_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// Interval at which a node repeats its report after the state of its disk has changed. The repetition lasts for
/// [`DISK_REPORT_VALIDITY`].
const DISK_CHANGE_REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Number of log entries that are kept for lagging followers while the disk is low. This covers a few seconds in a
/// quiet cluster.
const LOG_KEPT_ENTRIES_LOW: u64 = 128;

/// State of the voters' disks. Clones share it.
#[derive(Debug, Clone)]
pub struct Space(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    clock: Clock,
    disk: DataDisk,
    /// Passes the state of this disk on to the threads of the databases.
    fault_latch: FaultLatch,
    /// Whether writes that need space are refused.
    refuses: AtomicBool,
    disks: Mutex<Disks>,
    /// Notified when another node's disk has changed its state.
    reported: Notify,
}

#[derive(Debug, Default)]
struct Disks {
    /// Free bytes of this node's disk, while it is low.
    here: Option<u64>,
    /// Nodes with a low disk, each with the time of its last report.
    others: BTreeMap<u64, Instant>,
}

/// The last reports of this node about its disk.
#[derive(Debug, Default)]
struct Reports {
    low: bool,
    slow: bool,
    /// Time at which `low` or `slow` last changed.
    changed_at: Option<Instant>,
    /// For each peer, the number of the link over which the last report was sent, and the time at which it was sent.
    sent: BTreeMap<u64, (usize, Instant)>,
}

impl Reports {
    /// Interval after which the current state is reported again, if at all.
    ///
    /// A change is repeated for as long as an earlier report is valid. Calls may be lost or overtake each other, and an
    /// outdated report of a low disk would keep this node paused.
    fn repeat_after(&self, now: Instant) -> Option<Duration> {
        if self.changed_at.is_some_and(|at| now - at < DISK_REPORT_VALIDITY) {
            return Some(DISK_CHANGE_REPORT_INTERVAL);
        }
        (self.low || self.slow).then_some(DISK_REPORT_INTERVAL)
    }

    /// Reports the state of this disk when it has changed, over each new link, and as [`Self::repeat_after`] says.
    fn send(&mut self, leadership: &Leadership, low: bool) {
        let now = leadership.clock().now();
        let fsync = leadership.fsync_latency().slow();
        let fsync_ms = fsync.map(|latency| u32::try_from(latency.as_millis()).unwrap_or(u32::MAX));
        let slow = fsync.is_some();
        let has_changed = (self.low, self.slow) != (low, slow);
        let changed_at = if has_changed { Some(now) } else { self.changed_at };
        let before = std::mem::replace(self, Reports { low, slow, changed_at, sent: BTreeMap::new() });
        let repeat_after = self.repeat_after(now);
        match (before.slow, fsync_ms) {
            (false, Some(fsync_ms)) => tracing::warn!(fsync_ms, "the disk is slow, which delays writes and elections"),
            (true, None) => tracing::info!("disk latency is back to normal"),
            _ => {}
        }
        for (member, _) in leadership.members() {
            let Some(peer) = leadership.peers().find(member.id) else { continue };
            let Some((_, link)) = peer.link() else { continue };
            let is_current = |&(sent_over, at): &(usize, Instant)| {
                !has_changed && sent_over == link && repeat_after.is_none_or(|interval| now - at < interval)
            };
            let sent = before.sent.get(&member.id).copied().filter(is_current).unwrap_or_else(|| {
                task::spawn(report(peer, low, fsync_ms));
                (link, now)
            });
            self.sent.insert(member.id, sent);
        }
    }
}

async fn report(peer: Arc<Peer>, low: bool, fsync_ms: Option<u32>) {
    // Reports are repeated, so a lost one has no lasting effect.
    let _ = peer.call(Lane::Control, &PeerRequest::Disk { low, fsync_ms }, CALL_TIMEOUT).await;
}

/// Whether a disk is low on space. Once low, it stays low until the free space is 25% above the reserve. This
/// hysteresis keeps single messages from toggling the state.
fn is_low(was_low: bool, free: u64, reserve: u64) -> bool {
    free < if was_low { reserve.saturating_add(reserve / 4) } else { reserve }
}

/// Returns how many bytes can still be written, given `disk` free bytes on the disk and `state` bytes in the free pages
/// of `state.db`.
///
/// The free pages count for at most half of the reserve, because the logs cannot use them.
fn left(disk: u64, state: u64, reserve: u64) -> u64 {
    disk.saturating_add(state.min(reserve / 2))
}

/// Time until the next free space check: how long the disk would take to reach its reserve at the maximum fill rate,
/// clamped to the minimum and maximum interval.
fn check_interval(free: u64, reserve: u64) -> Duration {
    let filled_in = Duration::from_millis(free.saturating_sub(reserve).saturating_mul(1000) / DISK_FILLED_PER_S_MAX);
    filled_in.clamp(DISK_CHECK_INTERVAL_MIN, DISK_CHECK_INTERVAL_MAX)
}

impl Space {
    pub(in crate::raft) fn new(clock: Clock, disk: DataDisk, fault_latch: FaultLatch) -> Space {
        Space(Arc::new(Inner {
            clock,
            disk,
            fault_latch,
            refuses: AtomicBool::new(false),
            disks: Mutex::default(),
            reported: Notify::new(),
        }))
    }

    /// Sets the number of bytes to keep free, and triggers a new free space check. `None` selects the default.
    pub fn set_reserve(&self, reserve: Option<u64>) {
        self.0.disk.set_reserve(reserve);
        self.0.reported.notify_one();
    }

    /// The disk of this node.
    pub fn disk(&self) -> &DataDisk {
        &self.0.disk
    }

    /// Whether the databases may grow.
    pub fn has_free_space(&self) -> bool {
        !self.0.refuses.load(Ordering::Relaxed)
    }

    /// Records whether the disk of another node is low.
    pub(in crate::raft) fn note(&self, node: u64, low: bool, leadership: &Leadership) {
        let changed = match low {
            true => self.lock().others.insert(node, self.0.clock.now()).is_none(),
            false => self.lock().others.remove(&node).is_some(),
        };
        if changed {
            self.update_paused(leadership);
            self.0.reported.notify_one();
        }
    }

    /// Warnings for an operator: the servers with a low disk, the consequence, and what to do.
    pub fn warnings(&self, leadership: &Leadership) -> Vec<String> {
        let reached = leadership.members().into_iter().filter(|(member, _)| leadership.reaches(member.id));
        let reached: Vec<_> = reached.map(|(member, _)| member).collect();
        let disks = self.lock();
        let here = disks.here.map(|free| self.own_warning(free));
        let others = reached.iter().filter(|member| disks.others.contains_key(&member.id));
        let others = others.map(|member| format!("the disk of {} is nearly full{}", member.name, self.consequence()));
        here.into_iter().chain(others).collect()
    }

    fn own_warning(&self, free: u64) -> String {
        let directory = self.0.disk.data().display();
        let free_mib = free >> 20;
        format!("the disk of {directory} is nearly full ({free_mib} MiB are free){}", self.consequence())
    }

    fn consequence(&self) -> &'static str {
        match self.has_free_space() {
            true => {
                ", so that server takes no new entries while the others go on. Free some space there, and it catches up"
            }
            false => {
                ", and no majority of the servers has space, so messages and new accounts are refused. Free some space \
                 there, or start the servers that are down; deleting old messages helps too"
            }
        }
    }

    /// Measures the disk, notifies the others and shortens the log, until consensus ends.
    pub(in crate::raft) async fn monitor(self, raft: Raft, leadership: Leadership) {
        let mut reports = Reports::default();
        let mut links = leadership.peers().links();
        let mut transferred_at: Option<Instant> = None;
        let mut logged = None;
        loop {
            // If the free space cannot be measured, a failed write will show that the disk is full.
            let disk = free_space::disk(self.0.disk.data()).unwrap_or(Disk { free: u64::MAX, bytes: u64::MAX });
            let free = disk.free;
            let reserve = self.0.disk.reserve().unwrap_or_else(|| disk.default_reserve());
            let left = left(free, free_space::within(&self.0.disk.data().join("state.db")), reserve);
            let was_low = self.lock().here.is_some();
            let low = is_low(was_low, left, reserve);
            self.lock().here = low.then_some(free);
            self.0.fault_latch.set_disk_low(low);
            links.mark_unchanged();
            reports.send(&leadership, low);
            let is_dispensable = self.update_paused(&leadership);
            let state = low.then(|| self.has_free_space());
            if std::mem::replace(&mut logged, state) != state {
                match low {
                    true => tracing::warn!("{}", self.own_warning(free)),
                    false => tracing::info!(free_mib = free >> 20, "the disk has free space again"),
                }
            }
            if low {
                shorten_log(&raft, !was_low).await;
            }
            // Writes wait during a transfer, so one that has failed is not repeated at once.
            let may_transfer = transferred_at.is_none_or(|at| self.0.clock.now() - at >= DISK_REPORT_INTERVAL);
            if is_dispensable && may_transfer && leadership.leader() == Some(leadership.node()) {
                transfer_leadership(&raft, &leadership).await;
                transferred_at = Some(self.0.clock.now());
            }
            // Nothing wakes this task when a report expires, or when the members or the leader change.
            let is_any_low = low || self.lock().others.keys().any(|&node| leadership.reaches(node));
            let interval = if is_any_low { DISK_CHECK_INTERVAL_MIN } else { check_interval(left, reserve) };
            let interval = reports.repeat_after(self.0.clock.now()).map_or(interval, |repeat| repeat.min(interval));
            tokio::select! {
                () = tokio::time::sleep(interval) => {}
                () = self.0.reported.notified() => {}
                Ok(()) = links.changed() => {}
            }
        }
    }

    /// Decides whether the databases may grow, and which voters are paused. Returns whether this node is among them.
    fn update_paused(&self, leadership: &Leadership) -> bool {
        let members = leadership.members();
        let now = self.0.clock.now();
        let voters: BTreeSet<u64> = leadership.voters().into_iter().collect();
        let reached: BTreeSet<u64> = voters.iter().copied().filter(|&voter| leadership.reaches(voter)).collect();
        let low: BTreeSet<u64> = {
            let mut disks = self.lock();
            disks.others.retain(|node, at| {
                // A node that returns with a low disk must not receive its backlog before its next report arrives.
                if voters.contains(node) && !reached.contains(node) {
                    *at = now;
                }
                now - *at < DISK_REPORT_VALIDITY
            });
            disks.others.keys().copied().chain(disks.here.map(|_| leadership.node())).collect()
        };
        // A voter whose disk hangs still answers heartbeats, but cannot acknowledge writes. It must not count towards
        // the majority that allows another voter to be paused.
        let hangs = |voter: &u64| {
            let latency = leadership.peers().find(*voter).and_then(|peer| peer.stats().slow_fsync(now));
            latency.is_some_and(|latency| latency > LEADER_FSYNC_TIMEOUT)
        };
        let with_space = reached.difference(&low).copied().filter(|voter| !hangs(voter)).collect();
        let has_space = leadership.is_majority(&with_space);
        // If no majority is reachable at all, writes should fail because of the missing servers, not because of disk
        // space.
        let refuses = !has_space && !reached.is_disjoint(&low) && leadership.is_majority(&reached);
        self.0.refuses.store(refuses, Ordering::Relaxed);
        let is_paused = |node: u64| has_space && low.contains(&node) && voters.contains(&node);
        for (member, _) in &members {
            if let Some(peer) = leadership.peers().find(member.id) {
                peer.stats().set_paused(is_paused(member.id));
            }
        }
        leadership.set_paused(is_paused(leadership.node()));
        is_paused(leadership.node())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Disks> {
        self.0.disks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Purges the log up to the last entry that is in a checkpoint of `state.db` and, on the leader, that every follower
/// has. The last [`LOG_KEPT_ENTRIES_LOW`] entries up to that point are kept.
async fn shorten_log(raft: &Raft, begins: bool) {
    if begins && let Err(error) = raft.trigger().snapshot().await {
        tracing::debug!(%error, "cannot compact the log");
    }
    let upto = {
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        let followers = metrics.replication.iter().flat_map(|replication| replication.values());
        let everywhere = followers.map(|matched| matched.map_or(0, |id| id.index)).min().unwrap_or(u64::MAX);
        let durable = metrics.snapshot.map_or(0, |id| id.index);
        let upto = everywhere.min(durable).saturating_sub(LOG_KEPT_ENTRIES_LOW);
        (upto > metrics.purged.map_or(0, |id| id.index)).then_some(upto)
    };
    if let Some(upto) = upto
        && let Err(error) = raft.trigger().purge_log(upto).await
    {
        tracing::debug!(%error, "cannot compact the log");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn low_disk_state_has_hysteresis() {
        let check = |was_low, free, expected| assert_eq!(is_low(was_low, free, 100), expected, "{was_low} {free}");
        check(false, 100, false);
        check(false, 99, true);
        check(true, 100, true);
        check(true, 124, true);
        check(true, 125, false);
        check(false, 124, false);
    }

    #[test]
    fn free_pages_count_as_free_space_up_to_half_the_reserve() {
        assert_eq!(left(100, 20, 100), 120);
        assert_eq!(left(100, 1000, 100), 150);
    }

    #[test]
    fn small_disk_has_a_smaller_reserve() {
        let reserve = |bytes| Disk { free: 0, bytes }.default_reserve();
        assert_eq!((reserve(1 << 40), reserve(512 << 20)), (256 << 20, 64 << 20));
    }

    #[test]
    fn disk_is_checked_before_it_can_fill() {
        assert_eq!(check_interval(100, 100), DISK_CHECK_INTERVAL_MIN);
        assert_eq!(check_interval(0, 100), DISK_CHECK_INTERVAL_MIN);
        assert_eq!(check_interval(100 + DISK_FILLED_PER_S_MAX, 100), Duration::from_secs(1));
        assert_eq!(check_interval(u64::MAX, 100), DISK_CHECK_INTERVAL_MAX);
    }
}
