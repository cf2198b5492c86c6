//! Runs the upload that the engine wants on a thread of its own, and deletes the bytes that the outbox no longer needs.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::thread;
use std::time::Duration;

use client_core::engine::Engine;
use client_core::files::{Put, PutEnded};
use mio::Waker;

use super::files::Outbox;
use super::http::{BUFFER_BYTES, Request};
use crate::env::Clock;

/// Interval between two reports of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// The uploads of one driver.
pub(super) struct Uploads {
    outbox: Outbox,
    waker: Arc<Waker>,
    /// The attempt that is running, and its reports. Dropping the receiver cancels it.
    running: Option<(u64, Receiver<Report>)>,
    /// Keys that the outbox had after the last turn.
    keys: BTreeSet<u64>,
}

enum Report {
    Progress(u64),
    Ended(PutEnded),
}

impl Uploads {
    /// Deletes the bytes that an earlier process has left behind.
    pub(super) fn new(outbox: Outbox, engine: &Engine, waker: Arc<Waker>) -> Uploads {
        let keys = engine.upload_keys().collect();
        let kept = engine.upload_keys().chain(engine.draft_keys()).collect();
        outbox.keys().difference(&kept).for_each(|&key| outbox.remove(key));
        Uploads { outbox, waker, running: None, keys }
    }

    /// Passes the reports of the running upload to the engine.
    pub(super) fn poll(&self, engine: &mut Engine) {
        let Some((attempt, reports)) = &self.running else { return };
        for report in reports.try_iter() {
            match report {
                Report::Progress(position) => engine.upload_progressed(*attempt, position),
                Report::Ended(outcome) => engine.upload_ended(*attempt, outcome),
            }
        }
    }

    /// Follows the engine after a turn that is on disk.
    pub(super) fn follow(&mut self, engine: &Engine) {
        let keys = engine.upload_keys().collect();
        self.keys.difference(&keys).for_each(|&key| self.outbox.remove(key));
        self.keys = keys;
        if engine.upload().map(|put| put.attempt) != self.running.as_ref().map(|(attempt, _)| *attempt) {
            self.running = engine.upload().map(|put| (put.attempt, self.start(put.clone())));
        }
    }

    fn start(&self, put: Put) -> Receiver<Report> {
        let (reports, receiver) = sync_channel(1);
        let path = self.outbox.path(put.key);
        let waker = self.waker.clone();
        let failed = reports.clone();
        let run = move || {
            let outcome = send(&put, &path, &reports, &waker).unwrap_or_else(|error| {
                PutEnded::Unreadable(format!("the file cannot be read from the outbox: {error}"))
            });
            let _ = reports.send(Report::Ended(outcome));
            let _ = waker.wake();
        };
        if thread::Builder::new().name("samira-upload".into()).spawn(run).is_err() {
            let _ = failed.send(Report::Ended(PutEnded::Interrupted));
            let _ = self.waker.wake();
        }
        receiver
    }
}

/// Sends the file at `path`. An error is one of reading it.
fn send(put: &Put, path: &Path, reports: &SyncSender<Report>, waker: &Waker) -> io::Result<PutEnded> {
    let mut file = File::open(path)?;
    let mut buffer = vec![0; BUFFER_BYTES];
    file.seek(SeekFrom::Start(put.offset))?;
    let Ok(mut request) = Request::put(put) else { return Ok(PutEnded::Interrupted) };
    let mut reported = Clock::start();
    for position in (put.offset..put.end).step_by(BUFFER_BYTES) {
        let bytes = &mut buffer[..(put.end - position).min(BUFFER_BYTES as u64) as usize];
        file.read_exact(bytes)?;
        if request.stream.write_all(bytes).is_err() {
            return Ok(PutEnded::Interrupted);
        }
        if reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Clock::start();
            if let Err(TrySendError::Disconnected(_)) = reports.try_send(Report::Progress(position)) {
                return Ok(PutEnded::Interrupted);
            }
            let _ = waker.wake();
        }
    }
    Ok(request.response().map_or(PutEnded::Interrupted, |response| PutEnded::Status(response.status)))
}
