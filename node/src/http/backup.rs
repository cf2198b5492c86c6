//! `/backup`: the download of an encrypted backup by an administrator (docs/wire.md, section 24).

use std::collections::VecDeque;
use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use axum::{BoxError, Router};
use chat_state::features::DownloadBackup;
use chat_state::op::EncodedOp;
use futures_util::future::BoxFuture;
use futures_util::stream;
use http::{Method, StatusCode, header};
use node_base::causes::causes;
use node_consensus::files::ticket::Grant;
use node_consensus::raft::Consensus;
use node_storage::lower_thread_priority;
use tokio::sync::{Mutex, OwnedMutexGuard, mpsc, oneshot};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;

use crate::backup::BackupError;
use crate::backup::download::{Download, strong_passphrase};
use crate::backup::passphrase::file::PassphraseFile;
use crate::backup::schedule::BACKUP_NICE;
use crate::connection::slot_pool::HeldSlots;
use crate::service::downloads::{BackupSource, DownloadRefusal};

/// Bytes that the backup thread hands to the HTTP thread at a time.
const PIECE_BYTES: usize = 64 << 10;

/// Used tickets that are remembered. Each stands for a whole backup.
const USED_TICKETS_MAX: usize = 256;

type Refusal = (StatusCode, String);

/// Lets administrators download backups from this node.
#[derive(Debug)]
pub struct Downloads {
    consensus: Arc<Consensus>,
    passphrase_file: PassphraseFile,
    /// The most recently used tickets. A ticket works only once, because URLs end up in browser histories and logs.
    ///
    /// A download holds this lock until it ends. That allows one download at a time, which bounds their disk space.
    used_tickets: Arc<Mutex<VecDeque<String>>>,
}

impl Downloads {
    /// Allows downloads of backups that are encrypted with the passphrase in this file.
    pub fn new(consensus: Arc<Consensus>, passphrase_file: PassphraseFile) -> Arc<Downloads> {
        Arc::new(Downloads { consensus, passphrase_file, used_tickets: Arc::default() })
    }

    /// Returns the device to which a ticket for a backup was issued.
    async fn verify(&self, ticket: &str) -> Result<u64, Refusal> {
        match self.consensus.files.verify_ticket(ticket).await {
            Some((grant, _)) if grant == Grant::of_backup(grant.device) => Ok(grant.device),
            _ => Err(expired()),
        }
    }

    /// Has the cluster check that `device` may download a backup now, and record that in the audit log.
    async fn authorize(&self, device: u64) -> Result<(), Refusal> {
        let op = EncodedOp::new(&DownloadBackup { device });
        match self.consensus.proposer.propose(&op.command(Auth::Device { device })).await {
            Ok(Outcome::Done) if self.consensus.is_current().await => Ok(()),
            Ok(Outcome::Refused(_)) => Err(expired()),
            Ok(_) | Err(_) => {
                Err((StatusCode::SERVICE_UNAVAILABLE, "The servers are not ready. Try again later.".into()))
            }
        }
    }

    /// Checks that the passphrase is strong, and that this node has all attachments.
    async fn check_inputs(&self) -> Result<(), BoxError> {
        let file = self.passphrase_file.clone();
        tokio::task::spawn_blocking(move || strong_passphrase(&file)).await??;
        self.consensus.files.rescan();
        // If the files cannot be counted now, the backup itself finds the missing ones.
        match self.consensus.files.inventory().await.map_or(0, |inventory| inventory.missing.len() as u64) {
            0 => Ok(()),
            files_missing => Err(BackupError::Incomplete { files_missing }.into()),
        }
    }

    /// Makes a backup, reports its name or the failure to `prepared`, and then sends it to `pieces`. It blocks.
    fn make_and_send(
        &self,
        prepared: oneshot::Sender<Result<String, BackupError>>,
        pieces: mpsc::Sender<io::Result<Bytes>>,
    ) {
        lower_thread_priority(BACKUP_NICE);
        let download = match Download::prepare(self.consensus.space.disk(), &self.passphrase_file) {
            Ok(download) => download,
            Err(error) => return drop(prepared.send(Err(error))),
        };
        // If the client has left, the first piece fails.
        let _ = prepared.send(Ok(download.name()));
        if let Err(error) = download.send(BufWriter::with_capacity(PIECE_BYTES, Pieces(&pieces))) {
            tracing::warn!(%error, "the download of a backup was not completed");
            // An error closes the connection, so that the client does not take the archive for complete.
            let _ = pieces.blocking_send(Err(error));
        }
    }
}

impl BackupSource for Downloads {
    fn check(&self) -> BoxFuture<'_, Result<(), DownloadRefusal>> {
        Box::pin(async {
            if self.used_tickets.try_lock().is_err() {
                return Err(DownloadRefusal::Busy);
            }
            self.check_inputs().await.map_err(DownloadRefusal::Backup)
        })
    }
}

/// Passes bytes on to the body of a response, and blocks while the client is not reading.
struct Pieces<'a>(&'a mpsc::Sender<io::Result<Bytes>>);

impl Write for Pieces<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes))).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A download in progress. Its connection is safe from eviction until this is dropped.
struct Transfer {
    _used_tickets: OwnedMutexGuard<VecDeque<String>>,
    slots: Option<Arc<HeldSlots>>,
}

impl Transfer {
    fn begin(used_tickets: OwnedMutexGuard<VecDeque<String>>, slots: Option<Arc<HeldSlots>>) -> Transfer {
        slots.iter().for_each(|slots| slots.note_login(true));
        Transfer { _used_tickets: used_tickets, slots }
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        self.slots.iter().for_each(|slots| slots.note_login(false));
    }
}

/// `downloads` is `None` unless the operator allows them.
pub(super) fn routes(downloads: Option<Arc<Downloads>>) -> Router {
    Router::new().route("/backup", any(answer)).with_state(downloads)
}

async fn answer(State(downloads): State<Option<Arc<Downloads>>>, request: Request) -> Result<Response, Refusal> {
    let (head, _) = request.into_parts();
    // A HEAD request would cost a whole backup.
    if head.method != Method::GET {
        return Ok((StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET")]).into_response());
    }
    let downloads =
        downloads.ok_or((StatusCode::FORBIDDEN, "This server does not allow downloads of backups.".into()))?;
    let ticket = head.uri.query().and_then(|query| query.strip_prefix("t=")).unwrap_or_default();
    let device = downloads.verify(ticket).await?;
    let Ok(mut used_tickets) = downloads.used_tickets.clone().try_lock_owned() else {
        return Err((
            StatusCode::CONFLICT,
            "Another backup is being downloaded. Try again when it is complete.".into(),
        ));
    };
    if used_tickets.iter().any(|used| used == ticket) {
        return Err(expired());
    }
    downloads.authorize(device).await?;
    used_tickets.truncate(USED_TICKETS_MAX - 1);
    used_tickets.push_front(ticket.to_owned());

    let transfer = Transfer::begin(used_tickets, head.extensions.get().cloned());
    let (prepared, name) = oneshot::channel();
    let (pieces, mut received) = mpsc::channel(1);
    let thread = std::thread::Builder::new().name("download".into()).spawn(move || {
        downloads.make_and_send(prepared, pieces);
        drop(transfer);
    });
    thread.map_err(|error| failed(&error))?;
    let name = name.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;

    let headers = [
        (header::CONTENT_TYPE, "application/zip".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.zip\"")),
        (header::CACHE_CONTROL, "private, no-store".to_owned()),
    ];
    Ok((headers, Body::from_stream(stream::poll_fn(move |context| received.poll_recv(context)))).into_response())
}

fn expired() -> Refusal {
    (StatusCode::UNAUTHORIZED, "This link has expired. Start the download again on the Servers page.".into())
}

fn failed(error: &dyn std::error::Error) -> Refusal {
    let reason = causes(error);
    tracing::error!(error = reason, "no backup was made for a download");
    (StatusCode::INTERNAL_SERVER_ERROR, format!("The backup has failed: {reason}."))
}
