//! Uploads the files of queued messages, one file at a time.
//!
//! A message with files gets its sequence number only once the files are stored. Writes are applied in the order of
//! their numbers, so an earlier number would block all later writes during the upload.
//!
//! This module persists nothing. After a restart or a failover, the reply to an `upload` request says how many bytes
//! the node already has.

use std::collections::BTreeSet;

use wire::time::Millis;
use wire::v2::code::Remedy;
use wire::v2::file::Blob;
use wire::v2::{Code, Reply, Request, request};

use super::local::Local;
use super::pending::Purpose;
use crate::files::{Put, PutEnded};
use crate::model::{Delta, Model, Outgoing, Refusal, UploadProgress, WriteState};

/// Initial backoff after a failed request or transfer. It doubles, up to [`BACKOFF_MS_MAX`], for as long as the upload
/// makes no progress.
const BACKOFF_MS_MIN: u64 = 100;
const BACKOFF_MS_MAX: u64 = 10_000;

/// Maximum number of bytes that a browser sends in one HTTP request, which is nginx's default body limit. Other clients
/// do not go through a proxy, and send the whole file at once.
const PIECE_BYTES_MAX: u64 = 1 << 20;

/// Number of transfers without progress on one connection after which the message is marked as refused. The limit is
/// needed because some refusals look like network errors: a proxy may simply close the connection.
const FAILURES_MAX: u32 = 8;

const TOO_LARGE: &str = "the server's proxy refuses files of this size. Tell whoever runs the chat";
const DAMAGED: &str = "the file has changed or was damaged. Attach it again";
const NO_PROGRESS: &str = "the file could not be uploaded. Try again, or tell whoever runs the chat";

#[derive(Debug, Default)]
pub(super) struct Uploader {
    /// Keys of the files that the cluster has stored completely.
    stored: BTreeSet<u64>,
    /// Keys of the files that a node may hold, in whole or in part, and whose message has not been sent. Once no queued
    /// message refers to such a file, the node is asked to discard it.
    begun: BTreeSet<u64>,
    step: Step,
    attempts: u64,
    backoff_ms: u64,
    current: Current,
}

/// Progress of the file that the latest `upload` reply was about.
#[derive(Debug, Default)]
struct Current {
    key: u64,
    /// Highest byte offset that the node has reported on this connection.
    reached: u64,
    /// Number of transfers that were started since `reached` last advanced.
    transfers: u32,
    /// Number of consecutive nodes that answered `FileUnavailable` for this file.
    failovers: usize,
}

#[derive(Debug, Default)]
enum Step {
    #[default]
    Idle,
    /// An `upload` request is in flight.
    Asking,
    /// An HTTP transfer is running.
    Putting(Put),
    /// The uploader backs off until this time.
    Waiting(Millis),
}

/// What the engine has to do after the uploader has handled a reply or the end of a transfer.
pub(super) enum Next {
    Nothing,
    /// Mark the message with this outbox key as refused.
    Refuse(u64, Refusal),
    /// Close the connection for the given reason, and try another node.
    FailOver(String),
}

/// Returns the files of a write that is still queued, and nothing for a write in any other state.
fn unsent_blobs(outgoing: &Outgoing) -> impl Iterator<Item = Blob<'_>> {
    let blobs = if outgoing.state == WriteState::Queued { outgoing.write.uploads() } else { Vec::new() };
    blobs.into_iter()
}

/// Finds the queued message that the file with this key is attached to.
fn message_of(model: &Model, key: u64) -> Option<&Outgoing> {
    model.outbox.values().find(|outgoing| unsent_blobs(outgoing).any(|blob| blob.key == key))
}

impl Uploader {
    /// Whether all files of a write are stored.
    pub(super) fn is_ready(&self, outgoing: &Outgoing) -> bool {
        unsent_blobs(outgoing).all(|blob| self.stored.contains(&blob.key))
    }

    /// Forgets the files of a message that has been given its sequence number. If the message is ever queued again, the
    /// node is asked about each file again.
    pub(super) fn sending(&mut self, outgoing: &Outgoing) {
        for blob in unsent_blobs(outgoing) {
            self.stored.remove(&blob.key);
            self.begun.remove(&blob.key);
        }
    }

    /// Marks the files of a cancelled message, so that the node is asked to discard them. The node may hold them from
    /// an attempt before a refusal or a restart.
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

    /// Handles the loss of the connection. The running transfer ends too, because its upload ticket is valid only on
    /// the node that issued it.
    pub(super) fn lost(&mut self) {
        self.current.reached = 0;
        self.current.transfers = 0;
        self.step = Step::Idle;
    }

    /// Stops the transfer and clears the progress display if their message is no longer queued.
    pub(super) fn follow_outbox(&mut self, local: &mut Local) {
        if self.put().is_some_and(|put| message_of(&local.model, put.key).is_none()) {
            self.step = Step::Idle;
        }
        let is_queued = |key| local.model.outbox.get(&key).is_some_and(|outgoing| outgoing.state == WriteState::Queued);
        if local.model.upload.is_some_and(|progress| !is_queued(progress.key)) {
            local.change(Delta::Upload(None));
        }
    }

    /// Returns the next `discard` or `upload` request, if one is due. The caller must send it.
    pub(super) fn poll_request<'m>(&mut self, model: &'m Model) -> Option<(Request<'m>, Purpose)> {
        if let Some(key) = self.begun.iter().copied().find(|&key| message_of(model, key).is_none()) {
            self.begun.remove(&key);
            self.stored.remove(&key);
            return Some((Request::Discard(request::Discard { key }), Purpose::Discard));
        }
        let Step::Idle = self.step else { return None };
        let blob = model.outbox.values().flat_map(unsent_blobs).find(|blob| !self.stored.contains(&blob.key))?;
        self.step = Step::Asking;
        self.begun.insert(blob.key);
        Some((Request::Upload(blob), Purpose::Upload(blob.key)))
    }

    /// Handles the reply to the `upload` request for the file with this key. Starts an HTTP transfer if the node lacks
    /// some of the bytes.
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

    /// Handles a report that the HTTP transfer `attempt` has sent the file up to the byte offset `position`.
    pub(super) fn handle_progress(&self, local: &mut Local, attempt: u64, position: u64) {
        if let Some(put) = self.put().filter(|put| put.attempt == attempt) {
            // Count the last byte only once the node has accepted it, because the user interface shows a complete
            // upload as being replicated.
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
            // Send `upload` again after a backoff. Its reply either has a new ticket and offset, or says what is wrong.
            PutEnded::Status(400 | 401 | 404 | 408 | 409 | 500..) | PutEnded::Interrupted => {
                self.back_off(local.now(), 0)
            }
            // A rate limit does not count towards `FAILURES_MAX`.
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

    /// Gives up on the message with the outbox key `message`. If the user sends it again, its failures are counted from
    /// zero.
    fn refuse(&mut self, message: u64, text: String) -> Next {
        self.current = Current::default();
        Next::Refuse(message, Refusal { code: Code::Malformed, text })
    }

    fn back_off(&mut self, now: Millis, at_least_ms: u64) {
        self.backoff_ms = (2 * self.backoff_ms).max(at_least_ms).clamp(BACKOFF_MS_MIN, BACKOFF_MS_MAX);
        self.step = Step::Waiting(now.after(self.backoff_ms));
    }

    /// Updates the progress display of a message, given that its file with this key has been sent up to the byte offset
    /// `position`.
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
