//! The platform functions for Linux and macOS.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
pub use std::os::unix::net::{UnixListener as LocalListener, UnixStream as LocalStream};
use std::path::Path;
use std::time::Duration;

pub(crate) use mio::net::{UnixListener as PolledListener, UnixStream as PolledStream};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::{ClockId, clock_gettime};

/// Clock that keeps running during system suspend, so a laptop detects a dead connection as soon as it resumes.
#[cfg(target_os = "linux")]
const MONOTONIC_CLOCK: ClockId = ClockId::Boottime;
/// Clock that never goes back.
#[cfg(not(target_os = "linux"))]
const MONOTONIC_CLOCK: ClockId = ClockId::Monotonic;

/// Reads the monotonic clock. Only the difference between two readings has a meaning.
pub(crate) fn steady() -> Duration {
    let now = clock_gettime(MONOTONIC_CLOCK);
    Duration::new(now.tv_sec.unsigned_abs(), u32::try_from(now.tv_nsec).unwrap_or_default())
}

/// Prevents core dumps, because the memory may hold a password. Every program calls this first.
pub fn disable_core_dumps() {
    let maximum = getrlimit(Resource::Core).maximum;
    // A limit of 0 prevents core files, but the kernel would still pipe the dump to a crash handler. A limit of 1 byte
    // prevents both.
    let current = Some(maximum.map_or(1, |maximum| maximum.min(1)));
    // This cannot fail, because a process may always lower its own limit.
    let _ = setrlimit(Resource::Core, Rlimit { current, maximum });
}

/// Creates a directory that only its owner can access, unless it already exists.
pub(crate) fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Returns file options that create a file that only its owner can read and write.
pub(crate) fn private_file() -> OpenOptions {
    let mut options = File::options();
    options.mode(0o600);
    options
}

/// Removes the permissions of everybody but the owner.
///
/// # Errors
/// Fails if the path does not exist or belongs to another user.
pub fn make_private(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(fs::metadata(path)?.permissions().mode() & 0o7700))
}

/// Fsyncs a directory, which makes the creation and renaming of its files durable. On macOS, `sync_all` uses
/// `F_FULLFSYNC`.
pub(crate) fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Marks a file as downloaded from an untrusted source. On macOS this sets the quarantine attribute for Gatekeeper, and
/// on Linux it does nothing.
pub(crate) fn mark_as_download(path: &Path) {
    if cfg!(target_os = "macos") {
        _ = rustix::fs::setxattr(
            path,
            "com.apple.quarantine",
            b"0081;00000000;Samira;",
            rustix::fs::XattrFlags::empty(),
        );
    }
}

/// Listens for other programs of the same user at `path`, which must be in a private directory. Any existing file there
/// is replaced.
///
/// Also returns the line that [`connect`] sends first. The caller must reject a connection that starts with anything
/// else. On Windows this line holds a secret key, and on Unix it is empty.
///
/// # Errors
/// Fails if the socket cannot be created, for example because the path is longer than about a hundred bytes.
pub fn listen(path: &Path) -> io::Result<(LocalListener, String)> {
    _ = fs::remove_file(path);
    let listener = LocalListener::bind(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o600))?;
    Ok((listener, "\n".to_owned()))
}

/// Connects to the program that has called [`listen`].
///
/// # Errors
/// Fails if no program is listening at `path`.
pub fn connect(path: &Path) -> io::Result<LocalStream> {
    let mut stream = LocalStream::connect(path)?;
    stream.write_all(b"\n").map(|()| stream)
}

/// Writes to standard output, without a buffer.
///
/// # Errors
/// Fails if standard output is closed or cannot be written.
pub fn write_stdout(text: &str) -> io::Result<()> {
    // Write through a `File`, because `Stdout` reports success on a descriptor that is not open for writing.
    File::from(io::stdout().as_fd().try_clone_to_owned()?).write_all(text.as_bytes())
}

/// Whether the reader of standard output is gone, as in `chat tail | head -1`. Does not wait.
pub fn is_stdout_closed() -> bool {
    let stdout = io::stdout();
    let mut watched = [PollFd::new(&stdout, PollFlags::empty())];
    poll(&mut watched, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).is_ok()
        && watched[0].revents().intersects(PollFlags::ERR | PollFlags::HUP)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// `unshare --time --monotonic 1000` runs the test as on a machine that has slept: there the two clocks differ.
    #[test]
    fn clock_includes_suspend_time() {
        let now = clock_gettime(ClockId::Boottime);
        let now = Duration::new(now.tv_sec.unsigned_abs(), 0);
        assert!(steady().abs_diff(now) < Duration::from_secs(60));
    }
}
