//! The platform functions for Windows. Files need no permissions set here, because they inherit the ACL of the user's
//! profile directory.
#![expect(missing_docs, reason = "unix.rs documents the items")]

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::net::Ipv4Addr;
pub use std::net::{TcpListener as LocalListener, TcpStream as LocalStream};
use std::path::Path;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use data_encoding::HEXLOWER;
pub(crate) use mio::net::{TcpListener as PolledListener, TcpStream as PolledStream};

/// Reads the monotonic clock. `Instant` uses `QueryPerformanceCounter`, which keeps counting during standby.
#[expect(clippy::disallowed_methods, reason = "the source of `env::Clock`")]
pub(crate) fn steady() -> Duration {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed()
}

/// Does nothing, because Windows writes a full memory dump only if an administrator has turned that on.
pub fn disable_core_dumps() {}

pub(crate) fn create_private_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

pub(crate) fn private_file() -> OpenOptions {
    File::options()
}

pub fn make_private(_: &Path) -> io::Result<()> {
    Ok(())
}

/// Does nothing, because on NTFS flushing a file also commits its directory entry.
pub(crate) fn sync_directory(_: &Path) -> io::Result<()> {
    Ok(())
}

/// Sets the "mark of the web" ([MS-FSCC] 5.6.1), which makes SmartScreen check a downloaded program and Office disable
/// macros.
pub(crate) fn mark_as_download(path: &Path) {
    let mut stream = path.as_os_str().to_owned();
    stream.push(":Zone.Identifier");
    // Wine does not support alternate data streams, and would create a second file instead.
    if !is_wine() {
        _ = fs::write(stream, "[ZoneTransfer]\r\nZoneId=3\r\n");
    }
}

/// Listens on a loopback TCP port. Other users can connect to such a port too, so the file at `path` holds the port and
/// a random key that clients must send (ADR 62).
#[expect(clippy::disallowed_methods, reason = "`env` depends on this module")]
pub fn listen(path: &Path) -> io::Result<(LocalListener, String)> {
    let listener = LocalListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut key = [0; 16];
    getrandom::fill(&mut key).map_err(|error| io::Error::other(error.to_string()))?;
    let line = format!("{} {}\n", listener.local_addr()?.port(), HEXLOWER.encode(&key));
    fs::write(path, &line).map(|()| (listener, line))
}

pub fn connect(path: &Path) -> io::Result<LocalStream> {
    let line = fs::read_to_string(path)?;
    let port = line.split_once(' ').and_then(|(port, _)| port.parse().ok()).ok_or(io::ErrorKind::InvalidData)?;
    let mut stream = LocalStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.write_all(line.as_bytes()).map(|()| stream)
}

/// Writes through `Stdout`, which converts to UTF-16 for a console, and through anstream, which enables the console's
/// escape sequences.
pub fn write_stdout(text: &str) -> io::Result<()> {
    let mut out = anstream::AutoStream::always(io::stdout());
    out.write_all(text.as_bytes()).and_then(|()| out.flush())
}

/// Always returns false. On Windows, a closed standard output is detected only when the next write fails.
pub fn is_stdout_closed() -> bool {
    false
}

pub fn is_wine() -> bool {
    std::env::var_os("WINEHOMEDIR").is_some()
}
