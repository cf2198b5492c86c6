//! Counts the copies of all stored files. A member that does not answer counts as having none.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat_state::file::is_majority;
use futures_util::future::join_all;
use node_base::program::NODE;
use node_base::task;
use serde::{Deserialize, Serialize};
use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::replication::rpc::{Inventory, PeerReply, PeerRequest};
use wire::v2::file::Size;

use super::Files;
use crate::quic::peer::{Lane, Peer};

/// How long a member may take to report its files, beside two round trips.
const INVENTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// Ids in one inventory. A node that lacks more says nothing about the newer files.
const MISSING_MAX: usize = 1 << 16;

/// Rows that one query reads.
const PAGE_FILES: u32 = 4096;

/// Reason why there is no census.
pub const NOT_COUNTED: &str = "counting the replicas of the files timed out, because the disk is slow";

/// The replication of the stored files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Census {
    /// Number of files. A picture and its preview are two.
    pub files: u64,
    /// Bytes of these files.
    pub file_bytes: u64,
    /// Files that are not known to be on a majority of the voters.
    pub files_below_majority: u64,
    /// Those of them that no answering member has.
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

    /// What this server still has to copy, if anything.
    pub fn missing_here(&self) -> Option<String> {
        (self.files_missing_here > 0).then(|| {
            format!(
                "this server still has to copy {} ({}), so do not replace another server yet. If that does not go down, start \
                 or remove the servers that are down, or free space here",
                counted(self.files_missing_here),
                Size(self.file_bytes_missing_here)
            )
        })
    }

    /// Reason against the removal of the member `name`, if this census was taken without it.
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
    /// Later uploads do not count, because each is on a majority, and readiness would flap.
    ///
    /// # Errors
    /// A message for the operator that says what is missing.
    pub async fn check_caught_up(self: &Arc<Self>) -> Result<(), String> {
        if !self.has_caught_up() {
            self.census(None).await.ok_or(NOT_COUNTED)?.missing_here().map_or(Ok(()), Err)?;
            self.lock().has_caught_up = true;
        }
        Ok(())
    }

    /// Checks that this node can store files.
    ///
    /// # Errors
    /// A message for the operator with the reason.
    pub async fn check_writable(&self) -> Result<(), String> {
        let probed = tokio::time::timeout(INVENTORY_TIMEOUT, self.reader.run(|directory| directory.probe())).await;
        let path = self.parts.directory.path().display();
        probed
            .unwrap_or_else(|late| Err(late.into()))
            .map_err(|error| format!("uploads fail, because {path} cannot be written: {error}"))
    }

    /// Whether [`Files::check_caught_up`] has succeeded.
    pub fn has_caught_up(&self) -> bool {
        self.lock().has_caught_up
    }

    /// The files of this node. `None` if its state cannot be read.
    pub async fn inventory(self: &Arc<Self>) -> Option<Inventory> {
        let applied = self.parts.queries.run(|reader| reader.last_change()).await.ok()?;
        if !self.reader.run(|directory| directory.path().is_dir()).await {
            self.rescan();
        }
        // A task, because changes that were taken would be lost if the caller's timeout cancelled the work.
        let files = self.clone();
        task::spawn(async move { files.reconcile().await }).await.ok()??;
        let mut missing: Vec<u64> = self.lock().missing.keys().copied().take(MISSING_MAX + 1).collect();
        let upto = missing.split_off(MISSING_MAX.min(missing.len())).first().map_or(applied, |id| applied.min(id - 1));
        Some(Inventory { upto, missing })
    }

    /// Takes a census. With `leaving` it is that of the cluster without this member, and the files that the member is
    /// known to lack are no concern. `None` if this node's state cannot be read in time.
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
            // Files from after the inventories are missing in all of them.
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

    /// The last change number of this node, and the inventories of all members that answer after it was read.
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
