//! Replicated storage for the bytes of attachments (docs/adr/0055).
//!
//! The Raft log decides which files exist, and every member keeps a copy of each. Each file has a row in `state.db`.
//! This module keeps the files on disk consistent with those rows, and transfers their bytes between nodes:
//!
//! * this file: reads and writes, and the requests of other nodes.
//! * [`replicate`]: pushes an upload to the other members while it arrives, until a majority has it.
//! * [`repair`]: garbage collection, the repair of missing copies, and the scrub.
//! * [`census`]: counts the copies in the cluster, for `node status` and before a member is removed.
//! * [`ticket`]: the credential of an HTTP transfer.
//! * [`link`], [`disk`]: flow control for each peer, and the two disk threads.

pub mod census;
mod disk;
mod link;
mod repair;
pub mod replicate;
pub mod ticket;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fmt, io};

use chat_state::file::{File, Stage};
use node_base::env::{Clock, Entropy};
use node_base::trace_hooks::{self, Step};
use node_storage::fault::FaultLatch;
use node_storage::files::{Directory, Range, WriteError, Writer};
use node_storage::free_space::DataDisk;
use node_storage::machine::changed_files::ChangedFiles;
use node_storage::query_pool::Queries;
use node_storage::tables::roster::Roster;
use tokio::sync::{Notify, watch};
use wire::limits::FILE_RANGE_BYTES_MAX;
use wire::replication::rpc::{PeerReply, PeerRequest};

use self::disk::DiskThread;
use self::link::Link;
use self::ticket::{Grant, Ticket, Tickets};
use crate::quic::endpoint::{Linked, Peers};

/// How long an append from another node waits for this node to apply the log entry that creates the file.
const ROW_TIMEOUT: Duration = Duration::from_secs(1);

/// Dependencies of [`Files`].
pub struct Parts {
    /// Id of this node.
    pub node: u64,
    /// The data disk. Files may not use its reserved space, which is kept for text messages.
    pub disk: DataDisk,
    /// Directory of this node's copies.
    pub directory: Directory,
    /// Clock for tickets and the scrub.
    pub clock: Clock,
    /// Readers of `state.db`, which see every applied entry.
    pub queries: Queries,
    /// Ids of the files whose rows the apply thread has changed.
    pub changed: ChangedFiles,
    /// Members of the cluster.
    pub roster: watch::Receiver<Roster>,
    /// Links to the other members.
    pub peers: Arc<Peers>,
    /// Receives the failures of the disk.
    pub fault_latch: FaultLatch,
}

/// The files of a running node.
pub struct Files {
    parts: Parts,
    /// Issues the credentials of HTTP transfers.
    pub tickets: Tickets,
    writer: DiskThread<Writer>,
    reader: DiskThread<Directory>,
    state: Mutex<State>,
    /// Held while the disk is compared with the rows.
    reconciling: tokio::sync::Mutex<()>,
    /// Notified after new rows were read, and when a push has ended.
    progressed: watch::Sender<()>,
    /// Notified when a stored file turns out to be missing.
    repair_due: Notify,
}

#[derive(Default)]
struct State {
    /// The files without a complete copy here. Only the writer thread changes this, so it agrees with the disk.
    missing: BTreeMap<u64, File>,
    /// Progress of the other members, for each open file that a client uploads to this node.
    uploads: BTreeMap<u64, BTreeMap<u64, Replica>>,
    links: BTreeMap<u64, Arc<Link>>,
    has_caught_up: bool,
    lost: Option<census::Lost>,
}

/// What is known about the copy of another member.
#[derive(Debug, Clone, Copy, Default)]
struct Replica {
    /// Number of bytes of the file that the member has reported as received.
    bytes: u64,
    is_full: bool,
    is_pushing: bool,
}

impl fmt::Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Files").field("directory", &self.parts.directory).finish_non_exhaustive()
    }
}

impl Files {
    /// Starts the disk threads and the background tasks.
    ///
    /// # Errors
    /// The disk has failed, or the system refused a thread or random bytes.
    pub fn start(parts: Parts, entropy: Entropy) -> io::Result<Arc<Files>> {
        let files = Arc::new(Files {
            tickets: Tickets::new(parts.node, parts.clock, entropy.bytes().map_err(io::Error::other)?),
            writer: DiskThread::start("file-write", Writer::open(parts.directory.clone())?)?,
            reader: DiskThread::start("file-read", parts.directory.clone())?,
            state: Mutex::default(),
            reconciling: tokio::sync::Mutex::default(),
            progressed: watch::Sender::new(()),
            repair_due: Notify::new(),
            parts,
        });
        let fault_latch = &files.parts.fault_latch;
        fault_latch.guard("collecting deleted files", files.clone().follow_rows());
        fault_latch.guard("repairing files", files.clone().repair());
        fault_latch.guard("scrubbing files", files.clone().scrub());
        Ok(files)
    }

    /// Verifies a ticket. Returns what it permits and whether this node issued it, or `None` if the ticket is invalid
    /// or its issuer is unreachable.
    pub async fn verify_ticket(&self, text: &str) -> Option<(Grant, bool)> {
        let ticket = Ticket::parse(text)?;
        let is_own = ticket.claims.issuer == self.parts.node;
        let (key, age) = match is_own {
            true => (self.tickets.key(), Duration::ZERO),
            false => {
                self.links()
                    .iter()
                    .find(|link| link.node() == ticket.claims.issuer)?
                    .ticket_key(self.parts.clock)
                    .await?
            }
        };
        Some((ticket.verify(key, age)?, is_own))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends to this node's copy as [`Writer::append`] does. Without `bytes` it only reports the progress.
    ///
    /// # Errors
    /// See [`WriteError`]. The disk counts as full if the rest of the file does not fit without using the reserved
    /// space.
    async fn append(self: &Arc<Self>, file: File, offset: u64, bytes: Vec<u8>) -> Result<u64, WriteError> {
        let files = self.clone();
        self.writer.run(move |writer| files.append_on_writer_thread(writer, &file, offset, &bytes)).await
    }

    fn append_on_writer_thread(
        &self,
        writer: &mut Writer,
        file: &File,
        offset: u64,
        bytes: &[u8],
    ) -> Result<u64, WriteError> {
        let Parts { disk, changed, fault_latch, .. } = &self.parts;
        if let Some(reason) = fault_latch.reason() {
            return Err(WriteError::Io(io::Error::other(reason.to_string())));
        }
        let before = writer.progress(file);
        if disk.check(disk.data(), file.size - before).is_err() {
            writer.discard(file.id);
            return Err(WriteError::Full);
        }
        if before == 0 && !bytes.is_empty() {
            // The file may have been deleted and garbage-collected since the caller read its row. Have the row checked
            // again, so that this write does not leave an orphaned copy.
            changed.note([file.id]);
        }
        let written = writer.append(file, offset, bytes);
        match &written {
            Ok(progress) if *progress == file.size => {
                self.lock().missing.remove(&file.id);
                trace_hooks::emit(Step::FileHeld(file.id));
            }
            Err(WriteError::Io(error)) => self.report(error),
            Ok(_) | Err(WriteError::Full | WriteError::WrongHash) => {}
        }
        written
    }

    /// Logs `error`, and stops the node if it indicates a disk failure (ADR 9). Other errors, such as running out of
    /// file descriptors, do not stop the node.
    fn report(&self, error: &io::Error) {
        tracing::warn!(%error, "cannot update the attachments directory");
        self.parts.fault_latch.raise_if_disk("cannot write a file", error);
    }

    /// Reads up to `count` verified bytes of a stored file, from another node if this one lacks them. `None` if no
    /// reachable node has the byte at `offset`.
    pub async fn read(self: &Arc<Self>, file: File, offset: u64, count: usize) -> Option<Vec<u8>> {
        let bytes = self.read_here(file, offset, count).await;
        if !bytes.is_empty() {
            return Some(bytes);
        }
        for link in self.links() {
            let Some(permit) = link.acquire().await else { continue };
            let count = count.min(permit.bytes_max());
            if let Some(PeerReply::FileRange(bytes)) =
                permit.call(&PeerRequest::FileRange { file: file.id, offset, count: count as u32 }).await
                && (1..=file.size.saturating_sub(offset).min(count as u64)).contains(&(bytes.len() as u64))
            {
                return Some(bytes);
            }
        }
        None
    }

    /// Reads verified bytes from this node's disk, and schedules the repair of a copy that is damaged or gone.
    async fn read_here(self: &Arc<Self>, file: File, offset: u64, count: usize) -> Vec<u8> {
        let Range { bytes, is_damaged } = self.reader.run(move |directory| directory.read(&file, offset, count)).await;
        if is_damaged {
            tracing::warn!(file = file.id, "a file is damaged on this disk, and will be copied from another server");
            if let Err(error) = self.writer.run(move |writer| writer.mark_damaged(file.id)).await {
                self.report(&error);
            }
        }
        if is_damaged || (bytes.is_empty() && !self.lock().missing.contains_key(&file.id)) {
            self.parts.changed.note([file.id]);
        }
        bytes
    }

    /// The links to the other members that are open now, the nearest first.
    fn links(&self) -> Vec<Arc<Link>> {
        let mut linked = self.parts.peers.linked();
        let mut state = self.lock();
        linked.sort_by_cached_key(|linked| (linked.peer.round_trip(), linked.peer.id()));
        state.links.retain(|_, link| linked.iter().any(|linked| link.is(linked)));
        let link = |linked: Linked| {
            state.links.entry(linked.peer.id()).or_insert_with(|| Arc::new(Link::new(&linked))).clone()
        };
        linked.into_iter().map(link).collect()
    }

    async fn row(&self, id: u64) -> Option<File> {
        let missing = self.lock().missing.get(&id).copied();
        if missing.is_some() { missing } else { self.parts.queries.run(move |reader| reader.file(id)).await.ok()? }
    }

    /// Answers [`PeerRequest::FileAppend`].
    pub async fn answer_append(self: &Arc<Self>, id: u64, offset: u64, bytes: &[u8]) -> PeerReply {
        let mut progressed = self.progressed.subscribe();
        let row = async {
            loop {
                match self.row(id).await {
                    Some(file) => return file,
                    None => _ = progressed.changed().await,
                }
            }
        };
        let Ok(file) = tokio::time::timeout(ROW_TIMEOUT, row).await else {
            return PeerReply::Failed { reason: "the file is not known here".into() };
        };
        match self.append(file, offset, bytes.to_vec()).await {
            Ok(progress) => PeerReply::FileProgress(progress),
            Err(WriteError::Full) => PeerReply::FilesFull,
            Err(error) => PeerReply::Failed { reason: error.to_string() },
        }
    }

    /// Answers [`PeerRequest::FileRange`].
    pub async fn answer_range(self: &Arc<Self>, id: u64, offset: u64, count: u32) -> PeerReply {
        let count = FILE_RANGE_BYTES_MAX.min(count as usize);
        PeerReply::FileRange(match self.row(id).await.filter(|file| offset < file.size) {
            Some(file) => self.read_here(file, offset, count).await,
            None => Vec::new(),
        })
    }
}

fn is_stored(file: &File) -> bool {
    file.stage != Stage::Open
}
