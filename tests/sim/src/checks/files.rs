//! The invariants of attached files. docs/faults.md lists them as F1 to F11.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use chat_state::state::Change;
use wire::replication::entry::Membership;
use wire::v2::file::{FallbackLine, caption};

/// A change of the state that concerns files.
#[derive(Debug, Clone)]
pub(crate) enum FileChange {
    Begun { id: u64, sha256: [u8; 32] },
    Stored(u64),
    Dropped(u64),
    Sent { position: (u64, u64), caption: String, files: Vec<u64> },
    MessageDeleted((u64, u64)),
    Reported(Vec<u64>),
    ReportDropped(u64),
    NodeRemoved(u64),
}

impl FileChange {
    pub(crate) fn of(change: &Change<'_>) -> Option<FileChange> {
        Some(match *change {
            Change::FileBegun { id, sha256, .. } => FileChange::Begun { id, sha256: *sha256 },
            Change::FileStored(id) => FileChange::Stored(id),
            Change::FileDropped(id) => FileChange::Dropped(id),
            Change::MessageAdded { conversation, number, text, references, .. } if !references.files.is_empty() => {
                let lines = references.files.iter().map(|one| FallbackLine(&one.name, one.content.size));
                let files = references.files.iter().flat_map(|one| one.blobs()).map(|blob| blob.file).collect();
                FileChange::Sent { position: (conversation, number), caption: caption(lines, text).to_owned(), files }
            }
            Change::MessageDeleted { conversation, number, .. } => FileChange::MessageDeleted((conversation, number)),
            Change::ReportAdded(report) => {
                FileChange::Reported(report.attachments().flat_map(|one| one.blobs()).map(|blob| blob.file).collect())
            }
            Change::ReportDropped(id) => FileChange::ReportDropped(id),
            Change::NodeRemoved { node, .. } => FileChange::NodeRemoved(node),
            _ => return None,
        })
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Row {
    sha256: [u8; 32],
    pub(crate) is_stored: bool,
    /// Conversation and number of its message.
    pub(crate) position: Option<(u64, u64)>,
    /// Nodes that have reported a durable copy.
    holders: BTreeSet<u64>,
}

/// The files as of the newest entry that any node has applied, and what their sender knows.
#[derive(Debug, Default)]
pub(crate) struct Files {
    pub(crate) rows: BTreeMap<u64, Row>,
    /// Bytes of everything that was attached, by SHA-256.
    pub(crate) contents: BTreeMap<[u8; 32], Vec<u8>>,
    /// Hashes of the files that were ever stored.
    pub(crate) ever_stored: BTreeSet<[u8; 32]>,
    /// Captions of all messages with attachments, deleted or not.
    pub(crate) captions: BTreeSet<String>,
    /// The files of each report, from id 1 on. A resolved one has none.
    reports: Vec<Vec<u64>>,
    /// Files that no message has, and that stay only as long as a report does.
    released: BTreeSet<u64>,
    voters: Vec<Vec<u64>>,
    removed: BTreeSet<u64>,
}

impl Files {
    pub(crate) fn set_members(&mut self, membership: Membership) {
        self.voters = membership.configs;
    }

    /// Takes a change of an entry that is applied for the first time.
    pub(crate) fn apply(&mut self, change: FileChange) -> Result<()> {
        match change {
            FileChange::Begun { id, sha256 } => {
                self.rows.insert(id, Row { sha256, is_stored: false, position: None, holders: BTreeSet::new() });
            }
            FileChange::Stored(id) => {
                let row = self.rows.get_mut(&id).context("a stored file is on a majority: this one has no row")?;
                for voters in &self.voters {
                    let remaining =
                        BTreeSet::from_iter(voters.iter().copied().filter(|node| !self.removed.contains(node)));
                    let count = remaining.intersection(&row.holders).count();
                    ensure!(
                        count > remaining.len() / 2,
                        "a stored file is on a majority: {count} of {remaining:?} have {id}"
                    );
                }
                row.is_stored = true;
                self.ever_stored.insert(row.sha256);
            }
            FileChange::Dropped(id) => _ = self.rows.remove(&id),
            FileChange::Sent { position, caption, files } => {
                for id in files {
                    let row = self.rows.get_mut(&id).filter(|row| row.is_stored && row.position.is_none());
                    row.with_context(|| format!("a stored file is on a majority: {id} is sent, but not stored"))?
                        .position = Some(position);
                }
                ensure!(
                    self.captions.insert(caption.clone()),
                    "one outbox item makes one message: {caption} is there twice"
                );
            }
            FileChange::MessageDeleted(position) => {
                let deleted =
                    self.rows.iter_mut().filter_map(|(id, row)| row.position.take_if(|at| *at == position).map(|_| id));
                self.released.extend(deleted);
            }
            FileChange::Reported(files) => {
                self.released
                    .extend(files.iter().filter(|id| self.rows.get(id).is_some_and(|row| row.position.is_none())));
                self.reports.push(files);
            }
            FileChange::ReportDropped(id) => self.reports[id as usize - 1].clear(),
            FileChange::NodeRemoved(node) => _ = self.removed.insert(node),
        }
        for id in self.released.extract_if(.., |id| !self.reports.iter().any(|files| files.contains(id))) {
            self.rows.remove(&id);
        }
        Ok(())
    }

    /// The bytes of the file with this id, while it has a row.
    pub(crate) fn content(&self, id: u64) -> Option<&[u8]> {
        self.contents.get(&self.rows.get(&id)?.sha256).map(Vec::as_slice)
    }

    /// Takes the report of a node that it has a file. `is_durable` tells whether its disk has the given bytes durably.
    pub(crate) fn held(&mut self, node: u64, id: u64, is_durable: impl FnOnce(&[u8]) -> bool) -> Result<()> {
        ensure!(self.content(id).is_none_or(is_durable), "a reported copy is correct and durable: {id} is not");
        self.rows.entry(id).and_modify(|row| _ = row.holders.insert(node));
        Ok(())
    }

    /// Takes the report of a node that it deletes a file.
    pub(crate) fn removed(&self, id: u64) -> Result<()> {
        ensure!(!self.rows.contains_key(&id), "only deleted files are collected: {id} has a row");
        Ok(())
    }

    /// Checks bytes that a node has served from the beginning of a file.
    pub(crate) fn served(&self, sha256: &[u8; 32], bytes: &[u8]) -> Result<()> {
        let is_right = self.contents.get(sha256).is_some_and(|content| content.starts_with(bytes));
        ensure!(is_right, "every byte that is served is the sender's: some of these {} are not", bytes.len());
        Ok(())
    }

    /// Ids of the stored and sent files.
    pub(crate) fn stored(&self) -> Vec<u64> {
        self.rows.iter().filter(|(_, row)| row.is_stored).map(|(&id, _)| id).collect()
    }
}
