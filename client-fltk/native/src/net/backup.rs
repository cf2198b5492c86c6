//! The download of a backup, which a node makes while the request waits.
//!
//! Its size and digest are not known in advance. Only the end of the response tells a complete backup from an aborted one.

use std::io::{self, ErrorKind, Read, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use client_core::files::Location;

use super::files;
use super::http::{BUFFER_BYTES, Request, Response};
use crate::env::Clock;

/// Longest silence of the node. It sends nothing while it copies and encrypts its database, perhaps on an SD card.
const SILENCE_MAX: Duration = Duration::from_secs(60 * 60);

/// Bytes of an error response that are shown.
const REASON_BYTES_MAX: u64 = 1 << 10;

/// Why a backup was not saved.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The node could not be reached, or has aborted its response.
    #[error("the transfer broke off: {0}")]
    Interrupted(io::Error),
    /// The node, or a proxy, has answered with an error. The text is its reason, and is not sanitized.
    #[error("{0}")]
    Refused(String),
    /// The file cannot be written.
    #[error("cannot write the file: {0}")]
    Write(io::Error),
}

/// Downloads a backup to `path`, and returns where it was saved. As with [`files::save`], no file is replaced, and the
/// name appears only once the file is complete and durable.
///
/// It blocks until the download ends, or until soon after `is_cancelled` is set. `progress` receives the bytes so far.
///
/// # Errors
/// See [`BackupError`]. Nothing is left on the disk then.
pub fn save(
    from: &Location,
    path: &Path,
    is_cancelled: &AtomicBool,
    mut progress: impl FnMut(u64),
) -> Result<PathBuf, BackupError> {
    // The file is created first, so that a wrong path does not make the node write a backup in vain.
    let directory = path.parent().unwrap_or(Path::new(""));
    let mut file = files::temporary_in(directory).map_err(BackupError::Write)?;

    let stream = Request::get_whole(from).and_then(Request::finish).map_err(BackupError::Interrupted)?;
    let mut response = Response::read(Patient { stream, is_cancelled }).map_err(BackupError::Interrupted)?;
    if response.status != 200 {
        return Err(BackupError::Refused(reason(response)));
    }
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut received = 0;
    while let count @ 1.. = response.body.read(&mut buffer).map_err(BackupError::Interrupted)? {
        file.write_all(&buffer[..count]).map_err(BackupError::Write)?;
        received += count as u64;
        progress(received);
    }
    if received == 0 {
        return Err(BackupError::Interrupted(ErrorKind::UnexpectedEof.into()));
    }
    files::save(file, &path.file_name().unwrap_or_default().to_string_lossy()).map_err(BackupError::Write)
}

/// The reason in an error response. Only plain text is used, because a proxy would send a whole HTML page.
fn reason(response: Response<impl Read>) -> String {
    let mut text = String::new();
    if response.is_plain_text && response.body.take(REASON_BYTES_MAX).read_to_string(&mut text).is_ok_and(|len| len > 0)
    {
        return text.trim().to_owned();
    }
    format!("the server answered with HTTP status {status}", status = response.status)
}

/// A stream that is read again after each timeout of its socket, so that a long wait can still be cancelled.
struct Patient<'a, R> {
    stream: R,
    is_cancelled: &'a AtomicBool,
}

impl<R: Read> Read for Patient<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let silent = Clock::start();
        while !self.is_cancelled.load(Relaxed) {
            match self.stream.read(buffer).map_err(|error| (error.kind(), error)) {
                Err((ErrorKind::WouldBlock | ErrorKind::TimedOut, _)) if silent.elapsed() >= SILENCE_MAX => {
                    return Err(ErrorKind::TimedOut.into());
                }
                Err((ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted, _)) => {}
                Err((_, error)) => return Err(error),
                Ok(count) => return Ok(count),
            }
        }
        Err(io::Error::other("it was cancelled"))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::io::{BufRead as _, BufReader};
    use std::net::TcpListener;
    use std::{fs, thread};

    use super::*;

    const COMPLETE: &str =
        "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\nPK\r\nA;x=y\r\n0123456789\r\n0\r\n\r\n";

    /// Downloads into `directory` from a server that sends `response` and closes the connection.
    fn download(response: &str, directory: &Path) -> Result<PathBuf, BackupError> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let from =
            Location { address, pin: None, cluster: String::new(), url: "/b".into(), size: 0, digest: String::new() };
        thread::scope(|scope| {
            scope.spawn(|| {
                let (mut socket, _) = listener.accept().unwrap();
                BufReader::new(&socket).lines().find(|line| line.as_ref().unwrap().is_empty());
                socket.write_all(response.as_bytes()).unwrap();
            });
            save(&from, &directory.join("backup.zip"), &AtomicBool::new(false), drop)
        })
    }

    #[test]
    fn complete_backup_is_saved_and_replaces_no_file() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["backup.zip", "backup (2).zip"] {
            let path = download(COMPLETE, directory.path()).unwrap();
            assert_eq!(path, directory.path().join(name));
            assert_eq!(fs::read(path).unwrap(), b"PK0123456789");
        }
    }

    #[test]
    fn every_truncated_response_fails_and_leaves_no_file() {
        let directory = tempfile::tempdir().unwrap();
        let with_length = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nPK12";
        // The backup is complete with the line of its last chunk, before the empty line that follows.
        for response in [COMPLETE.strip_suffix("\r\n").unwrap(), with_length] {
            for length in 0..response.len() {
                let outcome = download(&response[..length], directory.path());
                assert_matches!(outcome, Err(BackupError::Interrupted(_)), "{length}: {outcome:?}");
            }
        }
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
    }

    #[test]
    fn refusal_has_the_reason_of_a_node_but_not_the_page_of_a_proxy() {
        let directory = tempfile::tempdir().unwrap();
        for (kind, expected) in [("text/plain", "Busy."), ("text/html", "the server answered with HTTP status 503")] {
            let response = format!("HTTP/1.1 503 No\r\ncontent-type: {kind}\r\ncontent-length: 5\r\n\r\nBusy.");
            assert_eq!(download(&response, directory.path()).unwrap_err().to_string(), expected);
        }
    }
}
