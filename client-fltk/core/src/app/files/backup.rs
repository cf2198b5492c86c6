//! The download of a backup. It belongs to the session, so it continues when the user leaves the Servers page.
//!
//! Unlike an attachment, it is never retried: each attempt makes the server write a new backup, and is audited.

use crate::app::base::{BackupJob, Cmd, Ended, Output, Reply, Request, Task};
use crate::app::strings;
use crate::command::{Answer, Command};

#[derive(Debug, Default)]
pub(in crate::app) enum BackupDownload {
    #[default]
    Idle,
    /// The server is being asked for the URL, perhaps behind the prompt for a password.
    Locating(Request),
    /// The program has the job with this serial, and has received so many bytes.
    Running { serial: u64, bytes: u64 },
    /// The backup is complete, in the file at this path.
    Saved(String),
    /// The browser has taken over, and does not tell the page how that ends.
    InBrowser,
    /// The download has failed. The text is for the user.
    Failed(String),
}

impl BackupDownload {
    /// Starts a download, unless one is in progress.
    pub(super) fn start(&mut self, out: &mut Output) {
        if !matches!(self, Self::Locating(_) | Self::Running { .. }) {
            let mut request = Request::default();
            request.ask(Command::locate_backup(), out);
            *self = Self::Locating(request);
        }
    }

    /// Serial of the job that the program is running.
    pub(super) fn serial(&self) -> Option<u64> {
        if let Self::Running { serial, .. } = *self { Some(serial) } else { None }
    }

    pub(super) fn cancel(&mut self, out: &mut Output) {
        self.end(Self::Idle, out);
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, now_ms: u64, out: &mut Output) {
        let Self::Locating(request) = self else { return };
        match request.claim(reply) {
            Some(Ok(Answer::Location(from))) => {
                let serial = out.new_id();
                let job = BackupJob { serial, name: strings::backup_file_name(now_ms), from };
                out.push(Cmd::Files(Task::SaveBackup(job)));
                *self = Self::Running { serial, bytes: 0 };
            }
            Some(Ok(_)) => self.fail(strings::UNEXPECTED_REPLY.tr(), out),
            Some(Err(failure)) => self.fail(&strings::failure(&failure), out),
            None => {}
        }
    }

    pub(super) fn handle_progress(&mut self, received: u64) {
        if let Self::Running { bytes, .. } = self {
            *bytes = received;
        }
    }

    pub(super) fn handle_ended(&mut self, ended: Ended, out: &mut Output) {
        match ended {
            Ended::Done(Some(path)) => self.end(Self::Saved(path), out),
            Ended::Done(None) => self.end(Self::InBrowser, out),
            Ended::Failed(why) | Ended::Interrupted(why) => self.fail(&strings::error(&why), out),
            Ended::NotCached => self.fail(strings::UNEXPECTED_REPLY.tr(), out),
        }
    }

    /// Reports a failure as a notice too, because the user may be elsewhere by now and rely on the backup.
    fn fail(&mut self, why: &str, out: &mut Output) {
        let text = strings::backup_not_downloaded(&why);
        out.notice(text.clone());
        self.end(Self::Failed(text), out);
    }

    fn end(&mut self, next: Self, out: &mut Output) {
        if let Some(serial) = self.serial() {
            out.push(Cmd::Files(Task::Cancel(serial)));
        }
        *self = next;
    }
}
