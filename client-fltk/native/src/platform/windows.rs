//! Windows. Files are private because they inherit the ACL of the user's profile.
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

/// `QueryPerformanceCounter` includes the time in standby.
#[expect(clippy::disallowed_methods, reason = "the source of `env::Clock`")]
pub(crate) fn steady() -> Duration {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed()
}

/// Windows keeps a full dump only if an administrator has turned that on.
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

/// On NTFS, flushing a file commits its name too.
pub(crate) fn sync_directory(_: &Path) -> io::Result<()> {
    Ok(())
}

/// The mark of the web ([MS-FSCC] 5.6.1), with which SmartScreen checks a program and Office disables macros.
pub(crate) fn mark_as_download(path: &Path) {
    let mut stream = path.as_os_str().to_owned();
    stream.push(":Zone.Identifier");
    // Wine has no streams, and would create a second file.
    if !is_wine() {
        _ = fs::write(stream, "[ZoneTransfer]\r\nZoneId=3\r\n");
    }
}

/// Other users can reach a loopback port too, so the file has a random key beside it (ADR 62).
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

/// `Stdout` converts to UTF-16 for a console, and anstream enables its escape sequences.
pub fn write_stdout(text: &str) -> io::Result<()> {
    let mut out = anstream::AutoStream::always(io::stdout());
    out.write_all(text.as_bytes()).and_then(|()| out.flush())
}

/// Only the next write tells.
pub fn is_stdout_closed() -> bool {
    false
}

pub fn is_wine() -> bool {
    std::env::var_os("WINEHOMEDIR").is_some()
}
