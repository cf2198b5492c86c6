//! One window for each profile. A second start hands its link to the first, which comes to the front.

use std::fs::{File, TryLockError};
use std::io::{self, BufReader, Read as _, Write as _};
use std::net::Shutdown;
use std::path::Path;
use std::thread;
use std::time::Duration;

use client_core::link::Link;
use client_native::env::Clock;
use client_native::platform::{self, LocalStream};
use client_native::profile;

use crate::signal::{self, Signal};

/// How often the first window is tried, which may be starting or ending.
const ATTEMPTS: usize = 50;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Bounds of a request: the key of the socket, and a link.
const REQUEST_BYTES_MAX: u64 = 16 << 10;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns a lock to hold while this process has the window, or `None` once another has been given the link.
pub(crate) fn claim(profile: &Path, link: Option<&Link>) -> io::Result<Option<File>> {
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

fn hand_over(socket: &Path, link: Option<&Link>) -> io::Result<()> {
    let mut stream = platform::connect(socket)?;
    stream.write_all(link.map(Link::to_string).unwrap_or_default().as_bytes())?;
    stream.shutdown(Shutdown::Write)?;
    // Windows discards what a process has sent if it ends first.
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    _ = stream.read(&mut [0]);
    Ok(())
}

fn receive(stream: &LocalStream, key: &str) -> Option<Signal> {
    stream.set_read_timeout(Some(REQUEST_TIMEOUT)).ok()?;
    let begun = Clock::start();
    let bytes = BufReader::new(stream.take(REQUEST_BYTES_MAX)).bytes();
    let request = String::from_utf8(
        bytes.map(|byte| byte.ok().filter(|_| begun.elapsed() < REQUEST_TIMEOUT)).collect::<Option<_>>()?,
    )
    .ok()?;
    Some(Signal::Raise(request.strip_prefix(key)?.parse().ok()))
}
