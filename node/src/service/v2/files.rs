//! The requests `upload`, `discard` and `fetch`. The bytes themselves travel over HTTP.

use chat_state::features::{BeginFile, DiscardFile};
use chat_state::file::{File, Stage};
use chat_state::op::EncodedOp;
use data_encoding::HEXLOWER;
use node_consensus::files::replicate::Progress;
use node_consensus::files::ticket::Grant;
use wire::replication::command::{Command, FileRefusal, Outcome, Refusal};
use wire::v2::file::Blob;
use wire::v2::reply::Transfer;
use wire::v2::{Code, Reply};

use super::answer;
use super::rejection::Rejection;
use super::requester::{Done, Requester};
use crate::service::backend::{Backend, Cluster, Read};

/// A request about a file, with its arguments checked.
#[derive(Debug)]
pub(super) enum FileJob {
    Upload(BeginFile),
    Discard(DiscardFile),
    Fetch(u64),
}

impl FileJob {
    pub(super) fn upload(&Blob { key, size, digest, .. }: &Blob<'_>) -> Result<FileJob, Rejection> {
        let sha256 = HEXLOWER.decode(digest.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        match sha256.filter(|_| key != 0) {
            Some(_) if size == 0 => Err(Rejection::new(Code::Malformed, "the file is empty")),
            Some(sha256) => Ok(FileJob::Upload(BeginFile { key, size, sha256 })),
            None => Err(Rejection::new(
                Code::Malformed,
                "an upload needs a key, and a SHA-256 in lowercase hexadecimal form",
            )),
        }
    }
}

pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: FileJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let reply = |file: File, is_upload, transfer: Transfer<'_>| {
        let url = backend.cluster.file_url(Grant { device: who.device, file: file.id, is_upload });
        let digest = HEXLOWER.encode(&file.sha256);
        requester.reply(Reply::Transfer(Transfer {
            file: file.id,
            size: file.size,
            digest: &digest,
            url: &url,
            ..transfer
        }))
    };
    match job {
        FileJob::Upload(begin) => {
            let file = begin_upload(backend, begin, requester).await?;
            let (offset, stored) = advance(backend, file).await?;
            Ok(reply(file, true, Transfer { offset, stored, ..Transfer::default() }))
        }
        FileJob::Discard(discard) => {
            answer::of_outcome(&backend.write_for(who, &EncodedOp::new(&discard)).await?).map(|it| requester.reply(it))
        }
        FileJob::Fetch(id) => {
            let now_ms = backend.cluster.now_ms();
            let read = backend.read(who, move |reader, _| {
                Ok((
                    reader.attached_file(who.user, id)?,
                    reader.reported_file_refusal(who.user, who.device, id, now_ms)?,
                ))
            });
            match read.await? {
                Read { value: (Some(_), Some(refusal)), .. } => Err(Rejection::from(&refusal)),
                // A session that began without a majority has no device, and so nothing that a logout could revoke.
                Read { value: (Some((file, _)), None), stale } if who.device != 0 => {
                    Ok(reply(file, false, Transfer { stored: true, stale, ..Transfer::default() }))
                }
                Read { stale: true, .. } => Err(Rejection::unconfirmed("you may see this file")),
                Read { .. } => Err(Rejection::new(Code::NoSuchFile, "this file was deleted, or you cannot see it")),
            }
        }
    }
}

/// The row of an upload. Only the first request for it writes to the log.
async fn begin_upload<C: Cluster>(
    backend: &Backend<C>,
    begin: BeginFile,
    requester: Requester,
) -> Result<File, Rejection> {
    let who = requester.who;
    let find = || backend.read(who, move |reader, _| reader.upload(who.user, begin.key));
    let mut found = find().await?;
    if found.value.is_none() {
        answer::of_outcome(&backend.write_for(who, &EncodedOp::new(&begin)).await?)?;
        found = find().await?;
    }
    match found {
        Read { value: Some(file), stale: false } => begin.resumes(&file).map(|()| file).map_err(Rejection::from),
        Read { .. } => Err(Rejection::unconfirmed("this upload exists")),
    }
}

/// Marks a file as stored if a majority has it. Returns the bytes that this node needs no more, and whether it is stored.
async fn advance<C: Cluster>(backend: &Backend<C>, file: File) -> Result<(u64, bool), Rejection> {
    if file.stage != Stage::Open {
        return Ok((file.size, true));
    }
    match backend.cluster.file_progress(file).await {
        Progress::Bytes(offset) => Ok((offset, false)),
        Progress::Held(holders) => match backend.propose(&Command::FileStored { file: file.id, holders }).await? {
            // The members have changed, or the upload was dropped. The next request continues from there.
            Outcome::Refused(Refusal::File(FileRefusal::NoMajority | FileRefusal::NoSuchFile)) => {
                Ok((file.size, false))
            }
            outcome => answer::of_outcome(&outcome).map(|_| (file.size, true)),
        },
        Progress::NotHere => {
            Err(Rejection::new(Code::FileUnavailable, "this server cannot store the file: try another one"))
        }
        Progress::Full => {
            Err(Rejection::new(Code::FilesFull, "the servers have no space for this file: ask whoever runs them"))
        }
    }
}
