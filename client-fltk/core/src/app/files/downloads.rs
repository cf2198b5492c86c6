//! Downloads. Each attempt asks for a new location, so a download continues on another node after a failover.

use wire::v2::request;

use super::backup::BackupDownload;
use crate::app::base::{Cmd, Ended, Job, Output, Reply, Request, Task, Use};
use crate::app::strings;
use crate::command::{Answer, Command, Failure};
use crate::files::{cache_key, evicted};
use crate::model::{Blob, Delta, LinkState, Model};

/// Previews that are downloaded at a time.
const PREVIEWS_MAX: usize = 4;

/// A download fails after this many consecutive attempts without progress. Attempts are a second apart, so together
/// they outlast a failover.
const ATTEMPTS_MAX: u32 = 12;

/// The downloads of a session that are running, or whose result is shown.
#[derive(Debug, Default)]
pub(in crate::app) struct Downloads {
    all: Vec<Download>,
    backup: BackupDownload,
}

#[derive(Debug)]
pub(super) struct Download {
    pub(super) job: Job,
    pub(super) bytes: u64,
    pub(super) state: State,
    attempts: u32,
    location: Request,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum State {
    Running,
    Offline,
    Saved(String),
    Failed(String),
}

/// Number under which a program caches a picture: the id of the file, or the key of one that is still in the outbox.
pub(in crate::app) fn id_of(blob: &Blob) -> u64 {
    if blob.file == 0 { blob.key } else { blob.file }
}

impl Download {
    fn ask_location(&mut self, out: &mut Output) {
        let command = match self.job.purpose {
            Use::Avatar => Command::read(wire::v2::Request::Picture(request::Picture { picture: self.job.id })),
            Use::Preview | Use::View | Use::Save | Use::Open => Command::Fetch { file: self.job.id },
        };
        self.state = State::Running;
        self.location.ask(command, out);
    }

    /// Tries again after an attempt that has not brought the file, or gives up.
    fn handle_interrupted(&mut self, why: &str, out: &mut Output) {
        self.attempts += 1;
        if self.attempts < ATTEMPTS_MAX {
            self.ask_location(out);
        } else {
            self.end(State::Failed(strings::error(why)), out);
        }
    }

    fn end(&mut self, state: State, out: &mut Output) {
        self.state = state;
        out.push(Cmd::Files(Task::Cancel(self.job.serial)));
    }

    fn handle_reply(&mut self, reply: &mut Reply, model: &Model, out: &mut Output) {
        let Some(outcome) = self.location.claim(reply) else { return };
        match outcome {
            // A preview is held in memory, so its size must be the one that was checked.
            Ok(Answer::Location(from)) if from.size == self.job.size => {
                out.push(Cmd::Files(Task::Download(self.job.clone(), Some(from))));
            }
            Ok(Answer::Image(bytes)) => out.push(Cmd::Files(Task::Decode(self.job.clone(), bytes))),
            Ok(_) => self.end(State::Failed(strings::NO_PREVIEW.to_string()), out),
            Err(Failure::Refused(refusal)) => self.end(State::Failed(strings::error(&refusal.text)), out),
            Err(failure) if model.link.state == LinkState::Online => self.handle_interrupted(&failure.to_string(), out),
            Err(_) => self.state = State::Offline,
        }
    }
}

impl Downloads {
    pub(super) fn find(&self, purpose: Use, id: u64) -> Option<&Download> {
        self.all.iter().find(|download| download.job.purpose == purpose && download.job.id == id)
    }

    /// Whether a preview is being downloaded, or could not be.
    pub(in crate::app) fn has_preview(&self, id: u64) -> bool {
        self.find(Use::Preview, id).is_some()
    }

    /// Number of further previews that may be started now.
    pub(in crate::app) fn preview_capacity(&self) -> usize {
        let is_running =
            |download: &&Download| download.job.purpose == Use::Preview && download.state == State::Running;
        PREVIEWS_MAX.saturating_sub(self.all.iter().filter(is_running).count())
    }

    /// Starts a download, unless the same one is running. With a `cache_key`, the program looks into its cache first.
    pub(in crate::app) fn start(
        &mut self,
        purpose: Use,
        blob: &Blob,
        name: &str,
        cache_key: Option<String>,
        out: &mut Output,
    ) {
        let id = id_of(blob);
        if self.find(purpose, id).is_some_and(|download| download.state == State::Running) {
            return;
        }
        self.cancel(|job| job.purpose == purpose && job.id == id, out);
        // A card shows the state of saving or of opening, whichever was asked for last.
        if matches!(purpose, Use::Save | Use::Open) {
            let is_on_card = |job: &Job| job.id == id && matches!(job.purpose, Use::Save | Use::Open);
            self.all.retain(|download| !is_on_card(&download.job) || download.state == State::Running);
        }
        let job = Job { serial: out.new_id(), id, size: blob.size, purpose, name: name.into(), cache_key };
        let mut download = Download { job, bytes: 0, state: State::Running, attempts: 0, location: Request::default() };
        let is_in_outbox = blob.file == 0;
        if is_in_outbox || download.job.cache_key.is_some() {
            out.push(Cmd::Files(Task::Download(download.job.clone(), None)));
        } else {
            download.ask_location(out);
        }
        self.all.push(download);
    }

    /// Starts the download of an avatar. One that has failed is not asked for again.
    pub(in crate::app) fn start_avatar(&mut self, file: u64, out: &mut Output) {
        if self.find(Use::Avatar, file).is_none() {
            self.start(Use::Avatar, &Blob { file, ..Blob::default() }, "", Some(cache_key(0, 0, file)), out);
        }
    }

    pub(in crate::app) fn cancel(&mut self, is_cancelled: impl Fn(&Job) -> bool, out: &mut Output) {
        for cancelled in self.all.extract_if(.., |download| is_cancelled(&download.job)) {
            out.push(Cmd::Files(Task::Cancel(cancelled.job.serial)));
        }
    }

    /// Cancels the download with this serial, which may be that of the backup.
    pub(in crate::app) fn cancel_one(&mut self, serial: u64, out: &mut Output) {
        self.cancel(|job| job.serial == serial, out);
        if self.backup.serial() == Some(serial) {
            self.backup.cancel(out);
        }
    }

    /// Cancels everything, including the download of a backup.
    pub(in crate::app) fn cancel_all(&mut self, out: &mut Output) {
        self.cancel(|_| true, out);
        self.backup.cancel(out);
    }

    pub(in crate::app) fn backup(&self) -> &BackupDownload {
        &self.backup
    }

    pub(in crate::app) fn start_backup(&mut self, out: &mut Output) {
        self.backup.start(out);
    }

    pub(in crate::app) fn handle_progress(&mut self, serial: u64, bytes: u64) {
        if self.backup.serial() == Some(serial) {
            return self.backup.handle_progress(bytes);
        }
        let found = self.all.iter_mut().find(|download| download.job.serial == serial);
        if let Some(download) = found.filter(|download| bytes > download.bytes) {
            download.bytes = bytes;
            download.attempts = 0;
        }
    }

    pub(in crate::app) fn handle_ended(&mut self, serial: u64, ended: Ended, out: &mut Output) {
        if self.backup.serial() == Some(serial) {
            return self.backup.handle_ended(ended, out);
        }
        let Some(index) = self.all.iter().position(|download| download.job.serial == serial) else { return };
        let download = &mut self.all[index];
        match ended {
            Ended::NotCached => download.ask_location(out),
            Ended::Interrupted(why) => download.handle_interrupted(&why, out),
            Ended::Failed(why) => download.end(State::Failed(strings::error(&why)), out),
            Ended::Done(Some(path)) => download.end(State::Saved(path), out),
            Ended::Done(None) => _ = self.all.remove(index),
        }
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, model: &Model, now_ms: u64, out: &mut Output) {
        self.backup.handle_reply(reply, now_ms, out);
        for download in &mut self.all {
            download.handle_reply(reply, model, out);
        }
    }

    /// Prevents the preview of a message that `deltas` delete from entering the cache afterwards.
    pub(in crate::app) fn handle_changes(&mut self, deltas: &[Delta], out: &mut Output) {
        let is_evicted = |key: &String| deltas.iter().filter_map(evicted).any(|keys| keys.contains(key));
        self.cancel(|job| job.cache_key.as_ref().is_some_and(is_evicted), out);
    }

    /// Stops a file that plays if `deltas` remove its message, which need not be on the screen. The model must not have
    /// applied them yet.
    pub(in crate::app) fn stop_playing_deleted(&mut self, deltas: &[Delta], model: &Model, out: &mut Output) {
        for delta in deltas {
            let (conversation, numbers) = match *delta {
                Delta::Deleted { conversation, number } => (conversation, number..=number),
                Delta::Cleared { conversation, upto } => (conversation, 0..=upto),
                Delta::RoomRemoved { conversation } => (conversation, 0..=u64::MAX),
                _ => continue,
            };
            let Some(found) = model.conversations.get(&conversation) else { continue };
            let files = found.messages.range(numbers).flat_map(|(_, message)| message.files());
            self.cancel(
                |job| job.purpose == Use::Open && files.clone().any(|file| id_of(&file.content) == job.id),
                out,
            );
        }
    }

    /// Continues the downloads that wait for a connection. Views ask again for the previews that they still need.
    pub(in crate::app) fn handle_connected(&mut self, out: &mut Output) {
        self.all.retain(|download| download.job.purpose != Use::Preview || download.state == State::Running);
        for download in &mut self.all {
            let is_lost_avatar = download.job.purpose == Use::Avatar && download.attempts >= ATTEMPTS_MAX;
            if download.state == State::Offline || is_lost_avatar {
                download.ask_location(out);
            }
        }
    }
}
