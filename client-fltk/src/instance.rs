//! Ensures that each profile has only one window. A second instance of the program passes its link to the first
//! instance, whose window comes to the front, and then exits.

use std::fs::{File, TryLockError};
use std::io::{self, BufReader, Read as _, Write as _};
use std::net::Shutdown;
use std::path::Path;
use std::thread;
use std::time::Duration;

use client_native::env::Clock;
use client_native::platform::{self, LocalStream};
use client_native::profile;

use crate::argument::LinkArgument;
use crate::signal::{self, Signal};

/// Number of attempts to take the window lock or reach its holder. Retries are needed because the first instance may be
/// just starting or exiting.
const ATTEMPTS: usize = 50;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum size of a request from a second instance, which consists of the socket's key and a link.
const REQUEST_BYTES_MAX: u64 = 16 << 10;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Makes this process the owner of the profile's window, and returns the lock that it must hold. If another instance
/// owns the window, passes `link` to that instance and returns `None`.
pub(crate) fn claim(profile: &Path, link: Option<&LinkArgument>) -> io::Result<Option<File>> {
    profile::create_directory(profile)?;
    let lock = File::options().create(true).truncate(false).write(true).open(profile.join("window.lock"))?;
    let socket = profile.join("window.sock");
    for _ in 0..ATTEMPTS {
        match lock.try_lock() {
            Ok(()) => {
                let (listener, key) = platform::listen(&socket)?;
                thread::spawn(move || {
                    listener.incoming().flatten().filter_map(|stream| receive(&stream, &key)).for_each(signal::send)
                });
                return Ok(Some(lock));
            }
            Err(TryLockError::WouldBlock) if hand_over(&socket, link).is_ok() => return Ok(None),
            Err(TryLockError::WouldBlock) => thread::sleep(RETRY_INTERVAL),
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
    Err(io::ErrorKind::TimedOut.into())
}

fn hand_over(socket: &Path, link: Option<&LinkArgument>) -> io::Result<()> {
    let mut stream = platform::connect(socket)?;
    stream.write_all(link.map(LinkArgument::to_string).unwrap_or_default().as_bytes())?;
    stream.shutdown(Shutdown::Write)?;
    // Wait until the other instance closes the connection, because Windows discards unread data when its sender exits.
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    _ = stream.read(&mut [0]);
    Ok(())
}

fn receive(stream: &LocalStream, key: &str) -> Option<Signal> {
    stream.set_read_timeout(Some(REQUEST_TIMEOUT)).ok()?;
    let begun = Clock::start();
    let mut bytes = Vec::new();
    for byte in BufReader::new(stream.take(REQUEST_BYTES_MAX)).bytes() {
        // The socket's timeout applies to each read, so a slow sender needs an overall limit too.
        if begun.elapsed() >= REQUEST_TIMEOUT {
            return None;
        }
        bytes.push(byte.ok()?);
    }

    let request = String::from_utf8(bytes).ok()?;
    let link = request.strip_prefix(key)?;
    Some(Signal::Raise(link.parse().ok()))
}
