//! Uploads the files of queued messages, one file at a time.
//!
//! Such a message gets its sequence number only once its files are stored, because numbers have no gaps and it would hold
//! up all later ones. Nothing here is persisted: after a restart or a failover, `upload` tells how far the node is.

use std::collections::BTreeSet;

use wire::time::Millis;
use wire::v2::code::Remedy;
use wire::v2::file::Blob;
use wire::v2::{Code, Reply, Request, request};

use super::local::Local;
use crate::files::{Put, PutEnded};
use crate::model::{Delta, Model, Outgoing, Refusal, UploadProgress, WriteState};

/// Backoff after a failed request or transfer. It doubles up to [`BACKOFF_MS_MAX`] while the node gets no further.
const BACKOFF_MS_MIN: u64 = 100;
const BACKOFF_MS_MAX: u64 = 10_000;

/// Bytes that a browser sends in one request: nginx's default limit. Other clients never pass a proxy.
const PIECE_BYTES_MAX: u64 = 1 << 20;

/// Transfers without progress on one connection, after which a message is refused. Not every refusal can be recognised:
/// a proxy may just close the connection.
const FAILURES_MAX: u32 = 8;

const TOO_LARGE: &str = "the server's proxy refuses files of this size. Tell whoever runs the chat";
const DAMAGED: &str = "the file has changed or was damaged. Attach it again";
const NO_PROGRESS: &str = "the file could not be uploaded. Try again, or tell whoever runs the chat";

#[derive(Debug, Default)]
pub(super) struct Uploader {
    /// Keys of the uploads that are stored.
    stored: BTreeSet<u64>,
    /// Keys of the uploads that a node may know and that were not sent. They are discarded once no queued message has them.
    begun: BTreeSet<u64>,
    step: Step,
    attempts: u64,
    backoff_ms: u64,
    current: Current,
}

/// The upload that a node was last asked about.
#[derive(Debug, Default)]
struct Current {
    key: u64,
    /// Highest offset that was reported on this connection, and the transfers that were started since.
    reached: u64,
    transfers: u32,
    /// Nodes in a row that could not take it.
    failovers: usize,
}

#[derive(Debug, Default)]
enum Step {
    #[default]
    Idle,
    Asking,
    Putting(Put),
    Waiting(Millis),
}

/// What the engine has to do after a reply.
pub(super) enum Next {
    Nothing,
    /// Refuse the message with this outbox key.
    Refuse(u64, Refusal),
    /// Leave this node for the given reason.
    FailOver(String),
}

/// The blobs of a write that has not left this device yet.
fn unsent_blobs(outgoing: &Outgoing) -> impl Iterator<Item = Blob<'_>> {
    (outgoing.state == WriteState::Queued).then(|| outgoing.write.uploads()).into_iter().flatten()
}

/// The queued message that has the upload with this key.
fn message_of(model: &Model, key: u64) -> Option<&Outgoing> {
    model.outbox.values().find(|outgoing| unsent_blobs(outgoing).any(|blob| blob.key == key))
}

impl Uploader {
    /// Whether all files of a write are stored.
    pub(super) fn is_ready(&self, outgoing: &Outgoing) -> bool {
        unsent_blobs(outgoing).all(|blob| self.stored.contains(&blob.key))
    }

    /// Forgets the uploads of a message that has got its sequence number. If it is ever queued again, the node is asked again.
    pub(super) fn sending(&mut self, outgoing: &Outgoing) {
        unsent_blobs(outgoing).for_each(|blob| _ = (self.stored.remove(&blob.key), self.begun.remove(&blob.key)));
    }

    /// Notes the uploads of a message that is cancelled. A node may know them from before a refusal or a restart.
    pub(super) fn cancelled(&mut self, outgoing: &Outgoing) {
        self.begun.extend(outgoing.write.uploads().iter().map(|blob| blob.key));
    }

    pub(super) fn put(&self) -> Option<&Put> {
        if let Step::Putting(put) = &self.step { Some(put) } else { None }
    }

    pub(super) fn poll_timeout(&self) -> Option<Millis> {
        if let Step::Waiting(until) = self.step { Some(until) } else { None }
    }

    pub(super) fn handle_timeout(&mut self, now: Millis) {
        if self.poll_timeout().is_some_and(|until| until <= now) {
            self.step = Step::Idle;
        }
    }

    /// Handles the end of the connection. A ticket is valid only on its own node, so the transfer ends too.
    pub(super) fn lost(&mut self) {
        self.current.reached = 0;
        self.current.transfers = 0;
        self.step = Step::Idle;
    }

    /// Ends the transfer and the progress of a message that is no longer queued.
    pub(super) fn follow_outbox(&mut self, local: &mut Local) {
        if self.put().is_some_and(|put| message_of(&local.model, put.key).is_none()) {
            self.step = Step::Idle;
        }
        let is_queued = |key| local.model.outbox.get(&key).is_some_and(|outgoing| outgoing.state == WriteState::Queued);
        if local.model.upload.is_some_and(|progress| !is_queued(progress.key)) {
            local.change(Delta::Upload(None));
        }
    }

    /// The next request, which the caller must send. With it comes the key of an `upload`.
    pub(super) fn poll_request<'m>(&mut self, model: &'m Model) -> Option<(Request<'m>, Option<u64>)> {
        if let Some(key) = self.begun.iter().copied().find(|&key| message_of(model, key).is_none()) {
            _ = (self.begun.remove(&key), self.stored.remove(&key));
            return Some((Request::Discard(request::Discard { key }), None));
        }
        let Step::Idle = self.step else { return None };
        let blob = model.outbox.values().flat_map(unsent_blobs).find(|blob| !self.stored.contains(&blob.key))?;
        self.step = Step::Asking;
        self.begun.insert(blob.key);
        Some((Request::Upload(blob), Some(blob.key)))
    }

    /// Handles the reply to `upload`.
    pub(super) fn handle_reply(
        &mut self,
        local: &mut Local,
        key: u64,
        reply: Option<&Reply<'_>>,
        in_browser: bool,
    ) -> Next {
        self.step = Step::Idle;
        let Some(message) = message_of(&local.model, key).map(|outgoing| outgoing.key) else { return Next::Nothing };
        if self.current.key != key {
            self.current = Current { key, ..Current::default() };
            self.backoff_ms = 0;
        }
        match reply {
            Some(Reply::Transfer(transfer)) => {
                if transfer.offset > self.current.reached {
                    self.current = Current { key, reached: transfer.offset, ..Current::default() };
                    self.backoff_ms = 0;
                }
                self.report(local, key, transfer.offset);
                if transfer.stored {
                    self.stored.insert(key);
                } else if transfer.offset < transfer.size {
                    if self.current.transfers == FAILURES_MAX {
                        return self.refuse(message, NO_PROGRESS.to_owned());
                    }
                    self.current.transfers += 1;
                    self.attempts += 1;
                    let attempt = self.attempts;
                    let offset = transfer.offset;
                    let to = local.location(transfer);
                    let end = if in_browser { to.size.min(offset.saturating_add(PIECE_BYTES_MAX)) } else { to.size };
                    self.step = Step::Putting(Put { attempt, key, offset, end, to });
                } else {
                    self.back_off(local.now(), 0);
                }
            }
            Some(Reply::Error(error)) if error.code.remedy() == Remedy::GiveUp => {
                return Next::Refuse(message, error.into());
            }
            Some(Reply::Error(error)) if error.code == Code::FileUnavailable => {
                self.current.failovers += 1;
                if self.current.failovers >= local.model.nodes.len() {
                    return self.refuse(message, NO_PROGRESS.to_owned());
                }
                return Next::FailOver(error.text.to_owned());
            }
            Some(Reply::Error(error)) => self.back_off(local.now(), error.retry_ms),
            _ => self.back_off(local.now(), 0),
        }
        Next::Nothing
    }

    /// Handles the progress of a transfer, which has sent the bytes below `position`.
    pub(super) fn handle_progress(&self, local: &mut Local, attempt: u64, position: u64) {
        if let Some(put) = self.put().filter(|put| put.attempt == attempt) {
            // The last byte counts only once it is accepted, because then the file is shown as being replicated.
            self.report(local, put.key, position.min(put.end - 1));
        }
    }

    /// Handles the end of a transfer; see [`super::Engine::upload_ended`].
    pub(super) fn handle_ended(&mut self, local: &mut Local, attempt: u64, outcome: PutEnded) -> Next {
        let Some(&Put { key, end, .. }) = self.put().filter(|put| put.attempt == attempt) else { return Next::Nothing };
        self.step = Step::Idle;
        let Some(message) = message_of(&local.model, key).map(|outgoing| outgoing.key) else { return Next::Nothing };
        match outcome {
            PutEnded::Status(204) => self.report(local, key, end),
            // The next reply to `upload` has a new ticket and offset, or says what is wrong.
            PutEnded::Status(400 | 401 | 404 | 408 | 409 | 500..) | PutEnded::Interrupted => {
                self.back_off(local.now(), 0)
            }
            // A rate limit is no failure.
            PutEnded::Status(429) => {
                self.current.transfers = 0;
                self.back_off(local.now(), 0)
            }
            PutEnded::Status(413) => return self.refuse(message, TOO_LARGE.to_owned()),
            PutEnded::Status(422) => return self.refuse(message, DAMAGED.to_owned()),
            PutEnded::Status(status) => {
                return self
                    .refuse(message, format!("the file was refused (HTTP {status}). Tell whoever runs the chat"));
            }
            PutEnded::Unreadable(why) => return self.refuse(message, why),
        }
        Next::Nothing
    }

    /// Gives up on a message. If the user sends it again, its failures are counted from zero.
    fn refuse(&mut self, message: u64, text: String) -> Next {
        self.current = Current::default();
        Next::Refuse(message, Refusal { code: Code::Malformed, text })
    }

    fn back_off(&mut self, now: Millis, at_least_ms: u64) {
        self.backoff_ms = (2 * self.backoff_ms).max(at_least_ms).clamp(BACKOFF_MS_MIN, BACKOFF_MS_MAX);
        self.step = Step::Waiting(now.after(self.backoff_ms));
    }

    /// Shows that the upload with this key has come to `position`.
    fn report(&self, local: &mut Local, key: u64, position: u64) {
        let Some(outgoing) = message_of(&local.model, key) else { return };
        let before: u64 = unsent_blobs(outgoing).take_while(|blob| blob.key != key).map(|blob| blob.size).sum();
        let total = unsent_blobs(outgoing).map(|blob| blob.size).sum();
        let progress =
            Some(UploadProgress { key: outgoing.key, sent: before.saturating_add(position).min(total), total });
        if local.model.upload != progress {
            local.change(Delta::Upload(progress));
        }
    }
}
