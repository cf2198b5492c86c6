//! Counts the copies of all stored files in the cluster, which is called a census. A member that does not answer counts
//! as having no files.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chat_state::file::is_majority;
use futures_util::future::join_all;
use node_base::program::NODE;
use node_base::task;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::replication::rpc::{Inventory, PeerReply, PeerRequest};
use wire::v2::file::Size;

use super::Files;
use crate::quic::peer::{Lane, Peer};

/// How long a member may take to report its files, in addition to two network round trips.
const INVENTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// Most ids of missing files that a node lists in its inventory. If it lacks more, its inventory ends before the first
/// file that is not listed.
const MISSING_MAX: usize = 1 << 16;

/// Number of files that one query of `state.db` returns during a census.
const PAGE_FILES: u32 = 4096;

/// Time for which the number of lost files is reused. Each administrator's client asks for it twice a minute.
const LOSS_VALIDITY: Duration = Duration::from_mins(5);

/// Explanation for the operator when [`Files::census`] returns `None`.
pub const NOT_COUNTED: &str = "counting the replicas of the files timed out, because the disk is slow";

/// Reasons why this server is not known to have all attached files.
#[derive(Debug, thiserror::Error)]
pub enum CatchUpError {
    /// This server could not read its list of files in time.
    #[error("{NOT_COUNTED}")]
    NotCounted,
    /// This server still has to copy files from the other members.
    #[error(
        "this server still has to copy {} ({}), so do not replace another server yet. If that does not go down, start \
         or remove the servers that are down, or free space here",
        counted(*.files), Size(*.bytes)
    )]
    Missing {
        /// Number of the files that are missing here.
        files: u64,
        /// Total size of the missing files.
        bytes: u64,
    },
}

/// A test write to the directory for attached files failed or timed out.
#[derive(Debug, thiserror::Error)]
#[error("uploads fail, because {directory} cannot be written: {source}")]
pub struct NotWritable {
    directory: PathBuf,
    source: io::Error,
}

/// The number of files that no member had at some time.
#[derive(Clone, Copy)]
pub(super) struct Lost {
    count: u64,
    counted_at: Instant,
}

/// How well the stored files are replicated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Census {
    /// Number of files. A picture and its preview are two.
    pub files: u64,
    /// Bytes of these files.
    pub file_bytes: u64,
    /// Files that are not known to be on a majority of the voters.
    pub files_below_majority: u64,
    /// Files below a majority that no answering member has at all.
    pub files_unavailable: u64,
    /// Bytes that the answering members still have to copy, in all.
    pub file_bytes_to_copy: u64,
    /// Files that this server lacks, and that another member has or may have.
    pub files_missing_here: u64,
    /// Bytes of these files.
    pub file_bytes_missing_here: u64,
    /// Members that did not answer, or have not caught up with the log.
    #[serde(skip)]
    pub members_unknown: usize,
    /// Ids of the first [`ITEMS_PER_REQUEST_MAX`] unavailable files.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unavailable_file_ids: Vec<u64>,
}

impl Census {
    /// The line about files in `node status`.
    pub fn summary(&self) -> String {
        let to_copy =
            (self.file_bytes_to_copy > 0).then(|| format!("; {} are left to copy", Size(self.file_bytes_to_copy)));
        format!("{}, {}{}", counted(self.files), Size(self.file_bytes), to_copy.unwrap_or_default())
    }

    /// Warnings for an operator, each with the next step.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if let count @ 1.. = self.files_unavailable {
            warnings.push(format!(
                "no reachable server has {}. Start the servers that are down, or copy from a backup with `{NODE} files \
                 import`; `{NODE} files forget` gives up",
                counted(count)
            ));
        }
        if let count @ 1.. = self.files_below_majority - self.files_unavailable {
            warnings.push(format!(
                "no majority of the voters is known to have {}, so one more failure can lose data. {} are left to copy. If \
                 that does not go down, start the servers that are down, or free space on their disks",
                counted(count),
                Size(self.file_bytes_to_copy)
            ));
        }
        warnings
    }

    /// A warning for the operator if this server still has to copy files from the other members.
    pub fn missing_here(&self) -> Option<String> {
        self.check_complete_here().err().map(|error| error.to_string())
    }

    fn check_complete_here(&self) -> Result<(), CatchUpError> {
        match self.files_missing_here {
            0 => Ok(()),
            files => Err(CatchUpError::Missing { files, bytes: self.file_bytes_missing_here }),
        }
    }

    /// Explains which files would be at risk if the member `name` were removed, or returns `None` if none would. The
    /// census must have been taken with that member as `leaving`.
    pub fn objection(&self, name: &str) -> Option<String> {
        (self.files_below_majority > 0).then(|| {
            format!(
                "{name} may have {} that no majority of the remaining voters has, and {} that no other reachable server has. \
                 {} are left to copy",
                counted(self.files_below_majority),
                self.files_unavailable,
                Size(self.file_bytes_to_copy)
            )
        })
    }
}

/// A count with its noun, such as `1 file` or `2 files`.
pub fn counted(files: u64) -> String {
    format!("{files} {}", if files == 1 { "file" } else { "files" })
}

impl Files {
    /// Checks that this node has had all files at some time since its start. The state must be up to date.
    ///
    /// Files that are uploaded after the first success are ignored. Each is already on a majority, and counting them
    /// would make the server's readiness flap.
    ///
    /// # Errors
    /// [`CatchUpError`] if files are missing here, or could not be counted.
    pub async fn check_caught_up(self: &Arc<Self>) -> Result<(), CatchUpError> {
        if !self.has_caught_up() {
            self.census(None).await.ok_or(CatchUpError::NotCounted)?.check_complete_here()?;
            self.lock().has_caught_up = true;
        }
        Ok(())
    }

    /// Checks that this node can store files.
    ///
    /// # Errors
    /// [`NotWritable`] if a test write fails or times out.
    pub async fn check_writable(&self) -> Result<(), NotWritable> {
        let probed = tokio::time::timeout(INVENTORY_TIMEOUT, self.reader.run(|directory| directory.probe())).await;
        probed
            .unwrap_or_else(|late| Err(late.into()))
            .map_err(|source| NotWritable { directory: self.parts.directory.path().to_owned(), source })
    }

    /// Whether [`Files::check_caught_up`] has succeeded.
    pub fn has_caught_up(&self) -> bool {
        self.lock().has_caught_up
    }

    /// Lists which of the stored files this node lacks. Returns `None` if its state cannot be read.
    pub async fn inventory(self: &Arc<Self>) -> Option<Inventory> {
        let applied = self.parts.queries.run(|reader| reader.last_change()).await.ok()?;
        if !self.reader.run(|directory| directory.path().is_dir()).await {
            self.rescan();
        }
        // This runs as a separate task, so that the caller's timeout cannot cancel it. Cancelling `reconcile` would
        // lose the row changes that it has already taken from the queue.
        let files = self.clone();
        task::spawn(async move { files.reconcile().await }).await.ok()??;
        let mut missing: Vec<u64> = self.lock().missing.keys().copied().take(MISSING_MAX + 1).collect();
        let upto = missing.split_off(MISSING_MAX.min(missing.len())).first().map_or(applied, |id| applied.min(id - 1));
        Some(Inventory { upto, missing })
    }

    /// An alert for administrators, if no member has some of the files.
    pub async fn loss_alert(self: &Arc<Self>) -> Option<String> {
        // Such files are missing here too. This spares a healthy cluster the census.
        if self.lock().missing.is_empty() {
            return None;
        }
        let now = self.parts.clock.now();
        let recent = self.lock().lost.filter(|lost| now - lost.counted_at < LOSS_VALIDITY);
        let count = match recent {
            Some(lost) => lost.count,
            None => {
                let count = self.census(None).await.filter(|census| census.members_unknown == 0)?.files_unavailable;
                self.lock().lost = Some(Lost { count, counted_at: now });
                count
            }
        };
        (count > 0).then(|| {
            format!(
                "No server has {} of the attachments. Copy from a backup with `{NODE} files import`; `{NODE} files forget` \
                 gives up",
                counted(count)
            )
        })
    }

    /// Counts the copies of all files. With `leaving`, the count is for the cluster without that member, and files that
    /// the member is known to lack are not reported as at risk. Returns `None` if this node's state cannot be read in
    /// time.
    pub async fn census(self: &Arc<Self>, leaving: Option<u64>) -> Option<Census> {
        // The status must not wait for a disk that hangs, but a removal must see every file.
        let queries =
            if leaving.is_some() { self.parts.queries.clone() } else { self.parts.queries.without_commit_wait() };
        // Without files there is no need to wait for the other members.
        if queries.run(|reader| reader.stored_files(0, 1)).await.ok()?.is_empty() {
            return Some(Census::default());
        }
        let (upto, mut inventories) = self.inventories().await?;
        let left = leaving.and_then(|node| inventories.remove(&node));
        let mut voters = self.parts.roster.borrow().remaining_voters.clone();
        voters.iter_mut().for_each(|set| set.retain(|&node| Some(node) != leaving));

        let is_known = |node: &&u64| inventories.get(node).is_some_and(|inventory| inventory.upto >= upto);
        let members_unknown = self.parts.roster.borrow().members.iter().filter(|node| !is_known(node)).count();
        let mut census = Census { members_unknown, ..Census::default() };
        let mut after = 0;
        loop {
            let page = queries.run(move |reader| reader.stored_files(after, PAGE_FILES)).await.ok()?;
            let Some(last) = page.last() else { return Some(census) };
            after = last.id;
            // Files that were stored after the inventories were taken are skipped, because no inventory has them.
            for file in page.iter().filter(|file| file.id <= upto) {
                let lacking = inventories.values().filter(|inventory| !inventory.has(file.id)).count();
                census.files += 1;
                census.file_bytes += file.size;
                let is_held = |node| inventories.get(&node).is_some_and(|inventory| inventory.has(file.id));
                let is_concern = left.as_ref().is_none_or(|left| left.missing.binary_search(&file.id).is_err());
                census.file_bytes_to_copy += file.size * lacking as u64;
                if !is_held(self.parts.node) && (lacking < inventories.len() || members_unknown > 0) {
                    census.files_missing_here += 1;
                    census.file_bytes_missing_here += file.size;
                }
                if is_concern && !is_majority(&voters, is_held) {
                    census.files_below_majority += 1;
                    if lacking == inventories.len() {
                        census.files_unavailable += 1;
                        census.unavailable_file_ids.push(file.id);
                        census.unavailable_file_ids.truncate(ITEMS_PER_REQUEST_MAX);
                    }
                }
            }
        }
    }

    /// Reads this node's last change number, and then collects the inventories of this node and of all members that
    /// answer. Returns the number and the inventories by node id.
    async fn inventories(self: &Arc<Self>) -> Option<(u64, BTreeMap<u64, Inventory>)> {
        let own = async {
            Some((self.parts.queries.run(|reader| reader.last_change()).await.ok()?, self.inventory().await?))
        };
        let (upto, own) = tokio::time::timeout(INVENTORY_TIMEOUT, own).await.ok()??;
        let others = join_all(self.parts.peers.linked().into_iter().map(|linked| inventory_of(linked.peer))).await;
        Some((upto, others.into_iter().flatten().chain([(self.parts.node, own)]).collect()))
    }
}

async fn inventory_of(peer: Arc<Peer>) -> Option<(u64, Inventory)> {
    let timeout = INVENTORY_TIMEOUT + 2 * peer.round_trip();
    match peer.call(Lane::Control, &PeerRequest::FileInventory, timeout).await {
        Ok(PeerReply::FileInventory(inventory)) => Some((peer.id(), inventory)),
        _ => None,
    }
}
