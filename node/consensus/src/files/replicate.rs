//! Replication of an upload. The node that receives it pushes the bytes to the other members as they arrive.
//!
//! A client that fails over therefore finds most of its upload on the next node. Once a majority has the file, the
//! pushes end, and the other members fetch the rest by [repair](super::repair).

use std::sync::Arc;
use std::time::Duration;

use chat_state::file::{File, is_majority};
use node_base::task;
use node_storage::files::WriteError;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::link::Link;
use super::{Files, Replica, is_stored};

/// How long [`Files::progress`] waits for a majority. The client then asks again.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(3);

/// Backoff after a push has failed.
const PUSH_BACKOFF: Duration = Duration::from_millis(500);

/// How far an upload has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// The number of bytes that this node has. If that is the whole file, no majority is known to have it yet.
    Bytes(u64),
    /// These nodes have a durable copy, and are a majority of the voters.
    Held(Vec<u64>),
    /// This node cannot store the file, but a majority may.
    NotHere,
    /// No majority has space for the file.
    Full,
}

impl Files {
    /// Appends bytes from a client to an upload, and returns how many bytes of the file this node now has. `offset` is
    /// the position of `bytes` in the file. If writing them there would leave a gap, they are ignored, and the result
    /// is less than `offset`.
    ///
    /// # Errors
    /// See [`WriteError`].
    pub async fn upload(self: &Arc<Self>, file: File, offset: u64, bytes: Vec<u8>) -> Result<u64, WriteError> {
        // Ignore the bytes if the file is already stored or was deleted. A wrong byte would fail the hash check, and
        // discard what repair has copied. The client learns the outcome from its next `upload` request.
        if self.row(file.id).await.is_none_or(|row| is_stored(&row)) {
            return Ok(file.size);
        }
        let is_empty = bytes.is_empty();
        let progress = self.append(file, offset, bytes).await?;
        if !is_empty {
            self.push_to_all(file);
        }
        Ok(progress)
    }

    /// Reports the progress of an open file. If this node has all of it, waits some seconds for a majority.
    pub async fn progress(self: &Arc<Self>, file: File) -> Progress {
        match self.append(file, 0, Vec::new()).await {
            Ok(bytes) if bytes == file.size => {
                let waited = tokio::time::timeout(MAJORITY_TIMEOUT, self.majority(file)).await;
                waited.unwrap_or(Progress::Bytes(bytes))
            }
            Ok(0) => Progress::Bytes(0),
            Ok(bytes) => {
                // A load balancer may send the next piece to any node.
                self.push_to_all(file);
                Progress::Bytes(bytes)
            }
            Err(WriteError::Full) => self.space_elsewhere(file).await,
            Err(WriteError::WrongHash | WriteError::Io(_)) => Progress::NotHere,
        }
    }

    async fn majority(self: &Arc<Self>, file: File) -> Progress {
        let mut progressed = self.progressed.subscribe();
        loop {
            self.push_to_all(file);
            let replicas = self.lock().uploads.get(&file.id).cloned().unwrap_or_default();
            let others = replicas.iter().filter(|(_, replica)| replica.bytes == file.size).map(|(&node, _)| node);
            let holders: Vec<u64> = others.chain([self.parts.node]).collect();
            if self.is_majority(|node| holders.contains(&node)) {
                return Progress::Held(holders);
            }
            if !self.is_majority(|node| replicas.get(&node).is_none_or(|replica| !replica.is_full)) {
                // Forget which members were full, so that the next attempt asks them again. The operator may have freed
                // space by then.
                self.lock().uploads.remove(&file.id);
                return Progress::Full;
            }
            let _ = progressed.changed().await;
        }
    }

    /// Finds out whether a client should try another node, because this one is full.
    async fn space_elsewhere(&self, file: File) -> Progress {
        let mut full = vec![self.parts.node];
        for link in self.links() {
            let Some(permit) = link.acquire().await else { continue };
            let reply = permit.call(&PeerRequest::FileAppend { file: file.id, offset: 0, bytes: &[] }).await;
            full.extend((reply == Some(PeerReply::FilesFull)).then(|| link.node()));
        }
        if self.is_majority(|node| !full.contains(&node)) { Progress::NotHere } else { Progress::Full }
    }

    fn is_majority(&self, has: impl Fn(u64) -> bool) -> bool {
        is_majority(&self.parts.roster.borrow().remaining_voters, has)
    }

    /// Starts a push to each linked member that lacks the file, unless one is running.
    fn push_to_all(self: &Arc<Self>, file: File) {
        let links = self.links();
        let mut state = self.lock();
        let replicas = state.uploads.entry(file.id).or_insert_with(|| {
            // The entry is removed when the row is next read, if the file is stored or gone by then.
            self.parts.changed.note([file.id]);
            Default::default()
        });
        for link in links {
            let replica = replicas.entry(link.node()).or_default();
            if replica.bytes < file.size && !std::mem::replace(&mut replica.is_pushing, true) {
                let files = self.clone();
                let offset = replica.bytes;
                task::spawn(async move {
                    if files.push(&link, file, offset).await.is_none() {
                        tokio::time::sleep(PUSH_BACKOFF).await;
                    }
                    files.update(file, &link, |replica| replica.is_pushing = false);
                    files.progressed.send_replace(());
                });
            }
        }
    }

    /// Sends this node's bytes from `offset` onwards to the peer. Returns `None` if that fails, or if the file is no
    /// longer open.
    async fn push(self: &Arc<Self>, link: &Link, file: File, mut offset: u64) -> Option<()> {
        while offset < file.size {
            let permit = link.acquire().await?;
            let count = permit.bytes_max();
            let bytes = match self.reader.run(move |directory| directory.read_partial(&file, offset, count)).await {
                Ok(bytes) if bytes.is_empty() => break,
                Ok(bytes) => bytes,
                Err(_) => Some(self.read_here(file, offset, count).await).filter(|bytes| !bytes.is_empty())?,
            };
            let reply = permit.call(&PeerRequest::FileAppend { file: file.id, offset, bytes: &bytes }).await?;
            self.update(file, link, |replica| replica.is_full = reply == PeerReply::FilesFull)?;
            let PeerReply::FileProgress(progress) = reply else { return None };
            // Continue from the position that the peer reports. It is lower than expected if the peer has restarted,
            // and higher if the peer has also received bytes from another node.
            offset = progress;
            self.update(file, link, |replica| replica.bytes = progress)?;
        }
        Some(())
    }

    fn update(&self, file: File, link: &Link, change: impl FnOnce(&mut Replica)) -> Option<()> {
        self.lock().uploads.get_mut(&file.id)?.get_mut(&link.node()).map(change)
    }
}
