//! Free space on the voters' disks. A full disk ends its server, and a flood of writes fills all disks at the same
//! time.
//!
//! Each node measures its own disk, more often when less is left, and notifies the others while the disk is low. As
//! long as the disk of any voter is low, no node accepts writes that make the databases grow. A node with a low disk
//! also drops the part of its log that is kept only for followers that are behind. [ADR
//! 26](../../../docs/adr/0026-floods-and-full-disks.md) lists the writes that are still accepted.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;
use wire::replication::rpc::{Life, PeerRequest};

use super::leader::Leadership;
use super::types::Raft;
use crate::env::Clock;
use crate::limits::{
    CALL_TIMEOUT, DISK_FILLED_PER_S_MAX, DISK_LOOK_MAX, DISK_LOOK_MIN, DISK_REPORT_PAUSE, DISK_REPORT_VALIDITY,
    LOG_KEPT_ENTRIES_LOW,
};
use crate::quic::peer::Lane;
use crate::storage::disk_trouble::Alarm;
use crate::storage::room::{self, Disk};

/// State of the voters' disks. Clones share it.
#[derive(Debug, Clone)]
pub struct Space(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    clock: Clock,
    directory: PathBuf,
    /// Passes the state of this disk on to the threads of the databases.
    alarm: Alarm,
    /// Whether the disk of any voter is low.
    low: AtomicBool,
    disks: Mutex<Disks>,
    /// Notified when another node's disk has changed its state.
    reported: Notify,
}

#[derive(Debug, Default)]
struct Disks {
    /// Bytes that the operator wants to stay free; `None` for the default.
    reserve: Option<u64>,
    /// Free bytes of this node's disk, while it is low.
    here: Option<u64>,
    /// Nodes with a low disk, each with the time of its last report and the process that made it.
    others: BTreeMap<u64, (Instant, Option<Life>)>,
}

/// Whether a disk is low. It stays low until a quarter more than the reserve is free, so that single messages do not
/// change it.
fn is_low(was_low: bool, free: u64, reserve: u64) -> bool {
    free < if was_low { reserve.saturating_add(reserve / 4) } else { reserve }
}

/// Bytes that can still be written. `disk` of them are free on the disk, and `state` in the pages of `state.db`.
///
/// At most half of the reserve may come from `state.db`, because the logs need the disk itself.
fn left(disk: u64, state: u64, reserve: u64) -> u64 {
    disk.saturating_add(state.min(reserve / 2))
}

/// Time until the disk is measured again. No disk fills in this time.
fn until_next_look(free: u64, reserve: u64) -> Duration {
    let filled_in = Duration::from_millis(free.saturating_sub(reserve).saturating_mul(1000) / DISK_FILLED_PER_S_MAX);
    filled_in.clamp(DISK_LOOK_MIN, DISK_LOOK_MAX)
}

impl Space {
    /// Begins for the databases in `directory`. `reserve` is the number of bytes that the operator wants to stay free.
    pub(super) fn new(clock: Clock, directory: PathBuf, reserve: Option<u64>, alarm: Alarm) -> Space {
        Space(Arc::new(Inner {
            clock,
            directory,
            alarm,
            low: AtomicBool::new(false),
            disks: Mutex::new(Disks { reserve, ..Disks::default() }),
            reported: Notify::new(),
        }))
    }

    /// Sets another number of bytes that shall stay free, `None` for the default, and measures the disk again.
    pub fn set_reserve(&self, reserve: Option<u64>) {
        self.lock().reserve = reserve;
        self.0.reported.notify_one();
    }

    /// Whether the databases may grow.
    pub fn is_left(&self) -> bool {
        !self.0.low.load(Ordering::Relaxed)
    }

    /// Records whether the disk of another node is low.
    pub(super) fn note(&self, node: u64, low: bool, leadership: &Leadership) {
        let report = (self.0.clock.now(), life_of(node, leadership));
        let mut disks = self.lock();
        let changed = match low {
            true => disks.others.insert(node, report).is_none(),
            false => disks.others.remove(&node).is_some(),
        };
        if changed {
            self.0.reported.notify_one();
        }
    }

    /// Warnings for an operator: the servers with a low disk, and what to do.
    pub fn warnings(&self, leadership: &Leadership) -> Vec<String> {
        let members = leadership.members();
        let disks = self.lock();
        let here = disks.here.map(|free| self.warning(free));
        let names = members.into_iter().filter(|(member, _)| disks.others.contains_key(&member.id));
        let others = names.map(|(member, _)| {
            format!("the disk of {} is nearly full, so no server takes messages: free some space there", member.name)
        });
        here.into_iter().chain(others).collect()
    }

    fn warning(&self, free: u64) -> String {
        format!(
            "the disk of {} is nearly full ({} MiB are free), so no server of the cluster takes messages or new accounts: free some \
             space; people who delete old messages help too. It goes on by itself",
            self.0.directory.display(),
            free >> 20
        )
    }

    /// Measures the disk, notifies the others and shortens the log, until consensus ends.
    pub(super) async fn keep_looking(self, raft: Raft, leadership: Leadership) {
        let clock = self.0.clock;
        let mut sent_at: Option<Instant> = None;
        loop {
            // If the free space cannot be measured, a failed write will show that the disk is full.
            let disk = room::disk(&self.0.directory).unwrap_or(Disk { free: u64::MAX, bytes: u64::MAX });
            let (free, reserve) = (disk.free, self.lock().reserve.unwrap_or_else(|| disk.default_reserve()));
            let left = left(free, room::within(&self.0.directory.join("state.db")), reserve);
            let was_low = self.lock().here.is_some();
            let low = is_low(was_low, left, reserve);
            self.lock().here = low.then_some(free);
            self.0.alarm.set_disk_low(low);
            if low != was_low {
                match low {
                    true => tracing::warn!("{}", self.warning(free)),
                    false => tracing::info!(free_mib = free >> 20, "the disk has room again"),
                }
            }
            if low != was_low || low && sent_at.is_none_or(|at| clock.now() - at >= DISK_REPORT_PAUSE) {
                sent_at = Some(clock.now());
                report(&leadership, low);
            }
            self.weigh(&leadership);
            if low {
                shorten_log(&raft, !was_low).await;
            }
            // Nothing wakes this task when the report of another node becomes void.
            let pause = if self.is_left() { until_next_look(left, reserve) } else { DISK_LOOK_MIN };
            let _ = tokio::time::timeout(pause, self.0.reported.notified()).await;
        }
    }

    /// Decides whether the databases may grow. Forgets reports that are too old, and those of an earlier process, which
    /// the next one does not know of and so would not take back.
    fn weigh(&self, leadership: &Leadership) {
        let (members, now) = (leadership.members(), self.0.clock.now());
        let lives: BTreeMap<_, _> =
            members.iter().map(|(member, _)| (member.id, life_of(member.id, leadership))).collect();
        let mut disks = self.lock();
        disks.others.retain(|node, (at, life)| now - *at < DISK_REPORT_VALIDITY && lives.get(node) == Some(life));
        let voter = |node: &u64| members.iter().any(|(member, voter)| *voter && member.id == *node);
        let low = disks.here.is_some() || disks.others.keys().any(voter);
        self.0.low.store(low, Ordering::Relaxed);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Disks> {
        self.0.disks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Latest process of a member.
fn life_of(node: u64, leadership: &Leadership) -> Option<Life> {
    leadership.introductions().promises().known(node).map(|known| known.life)
}

/// Notifies every linked node of the state of this disk. An earlier release answers that it does not know the request.
fn report(leadership: &Leadership, low: bool) {
    for (member, _) in leadership.members() {
        let Some(peer) = leadership.peers().find(member.id).filter(|peer| peer.is_connected()) else { continue };
        tokio::spawn(async move {
            // A lost report is repeated after [`DISK_REPORT_PAUSE`].
            let _ = peer.call(Lane::Control, &PeerRequest::DiskLow { low }, CALL_TIMEOUT).await;
        });
    }
}

/// Purges the entries that every member has, down to [`LOG_KEPT_ENTRIES_LOW`]. Entries that no checkpoint of `state.db`
/// contains stay.
async fn shorten_log(raft: &Raft, begins: bool) {
    if begins && let Err(error) = raft.trigger().snapshot().await {
        tracing::debug!(%error, "the log cannot be shortened");
    }
    let upto = {
        let metrics = raft.metrics();
        let metrics = metrics.borrow();
        let followers = metrics.replication.iter().flat_map(|replication| replication.values());
        let everywhere = followers.map(|matched| matched.map_or(0, |id| id.index)).min().unwrap_or(u64::MAX);
        let durable = metrics.snapshot.map_or(0, |id| id.index);
        let upto = everywhere.min(durable).saturating_sub(LOG_KEPT_ENTRIES_LOW);
        (upto > metrics.purged.map_or(0, |id| id.index)).then_some(upto)
    };
    if let Some(upto) = upto
        && let Err(error) = raft.trigger().purge_log(upto).await
    {
        tracing::debug!(%error, "the log cannot be shortened");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_low_until_there_is_clearly_more() {
        let check = |was_low, free, expected| assert_eq!(is_low(was_low, free, 100), expected, "{was_low} {free}");
        check(false, 100, false);
        check(false, 99, true);
        check(true, 100, true);
        check(true, 124, true);
        check(true, 125, false);
        check(false, 124, false);
    }

    #[test]
    fn what_was_deleted_makes_room_but_not_for_logs() {
        assert_eq!(left(100, 20, 100), 120);
        assert_eq!(left(100, 1000, 100), 150);
    }

    #[test]
    fn a_small_disk_keeps_less() {
        let reserve = |bytes| Disk { free: 0, bytes }.default_reserve();
        assert_eq!((reserve(1 << 40), reserve(512 << 20)), (256 << 20, 64 << 20));
    }

    #[test]
    fn a_disk_is_looked_at_before_it_can_be_full() {
        assert_eq!(until_next_look(100, 100), DISK_LOOK_MIN);
        assert_eq!(until_next_look(0, 100), DISK_LOOK_MIN);
        assert_eq!(until_next_look(100 + DISK_FILLED_PER_S_MAX, 100), Duration::from_secs(1));
        assert_eq!(until_next_look(u64::MAX, 100), DISK_LOOK_MAX);
    }
}
