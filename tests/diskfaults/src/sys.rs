//! System calls that bypass the C library's functions, because this library replaces those. Files are opened and
//! closed through [`std::fs`], which calls no replaced function for that.

use std::ffi::{CStr, OsStr, c_char, c_int, c_void};
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::{OsStrExt, OsStringExt};

use libc::{iovec, off_t, size_t, ssize_t};

/// A file in the watched directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Watched {
    /// Name of the file without its directory.
    pub(crate) name: Vec<u8>,
    /// Full path.
    pub(crate) path: Vec<u8>,
    pub(crate) inode: libc::ino_t,
    pub(crate) length: off_t,
}

/// Log file of the node. It stays writable, so that the test can read the node's messages.
const LOG_FILE: &[u8] = b"node.log";

fn status(fd: c_int) -> Option<libc::stat> {
    // SAFETY: all zeros are a valid value of this plain C structure.
    let mut status: libc::stat = unsafe { std::mem::zeroed() };
    // SAFETY: the pointer is valid for the call, which only writes into it.
    let result = unsafe { libc::fstat(fd, &raw mut status) };
    (result == 0).then_some(status)
}

/// Length of an open file in bytes.
pub(crate) fn length(fd: c_int) -> Option<off_t> {
    status(fd).map(|status| status.st_size)
}

/// Offset of the next write to an open file; `None` for the end of the file.
pub(crate) fn position(fd: c_int) -> Option<off_t> {
    // SAFETY: no memory is involved.
    let (flags, position) = unsafe { (libc::fcntl(fd, libc::F_GETFL), libc::lseek(fd, 0, libc::SEEK_CUR)) };
    (flags & libc::O_APPEND == 0 && position >= 0).then_some(position)
}

/// The file that `fd` refers to, if it is an existing regular file in `directory`.
pub(crate) fn watched(fd: c_int, directory: &[u8]) -> Option<Watched> {
    let status = status(fd).filter(|status| status.st_mode & libc::S_IFMT == libc::S_IFREG)?;
    let path = fs::read_link(format!("/proc/self/fd/{fd}")).ok()?.into_os_string().into_vec();
    let name = path.strip_prefix(directory)?.strip_prefix(b"/")?.to_vec();
    let ours = status.st_nlink > 0 && name != LOG_FILE && !name.contains(&b'/');
    ours.then_some(Watched { name, path, inode: status.st_ino, length: status.st_size })
}

/// Value of an environment variable. [`mod@std::env`] would take a lock that the interrupted code may hold.
pub(crate) fn environment(name: &CStr) -> Option<Vec<u8>> {
    // SAFETY: the name ends with a zero byte.
    let value = unsafe { libc::getenv(name.as_ptr()) };
    // SAFETY: a pointer that is not null leads to a string that ends with a zero byte. Nothing changes the environment
    // of a node.
    (!value.is_null()).then(|| unsafe { CStr::from_ptr(value) }.to_bytes().to_vec())
}

/// Appends a line to a file.
pub(crate) fn append(path: &[u8], line: &[u8]) {
    if let Ok(file) = File::options().append(true).create(true).open(OsStr::from_bytes(path)) {
        let line = [line, b"\n"].concat();
        write(file.as_raw_fd(), line.as_ptr().cast(), line.len());
    }
}

/// Puts old bytes back into a file, and restores its length if that is given. Does nothing if another file has taken
/// the name.
pub(crate) fn restore(path: &[u8], inode: libc::ino_t, pieces: &[(off_t, &[u8])], length: Option<off_t>) {
    let Ok(file) = File::options().write(true).open(OsStr::from_bytes(path)) else { return };
    let fd = file.as_raw_fd();
    if status(fd).is_some_and(|status| status.st_ino == inode) {
        for (offset, bytes) in pieces {
            pwrite(fd, bytes.as_ptr().cast(), bytes.len(), *offset);
        }
        if let Some(length) = length {
            ftruncate(fd, length);
        }
    }
}

/// At most `count` bytes at `offset` of a file; `None` if the file was not opened for reading.
pub(crate) fn content(fd: c_int, offset: off_t, count: usize) -> Option<Vec<u8>> {
    let mut bytes = vec![0; count];
    let read = pread(fd, bytes.as_mut_ptr().cast(), count, offset);
    bytes.truncate(usize::try_from(read).ok()?);
    Some(bytes)
}

/// Kills the process, as `kill -9` does.
pub(crate) fn die() -> ! {
    // SAFETY: no memory is involved.
    unsafe { libc::kill(libc::getpid(), libc::SIGKILL) };
    loop {
        // SAFETY: no memory is involved. The signal is on its way.
        unsafe { libc::pause() };
    }
}

/// Sets the error number, and returns the result of a failed call.
pub(crate) fn fail(errno: c_int) -> ssize_t {
    // SAFETY: the C library gives each thread an error number of its own, which is valid as long as the thread.
    unsafe { *libc::__errno_location() = errno };
    -1
}

fn result(value: libc::c_long) -> ssize_t {
    ssize_t::try_from(value).unwrap_or(-1)
}

pub(crate) fn pwrite(fd: c_int, bytes: *const c_void, count: size_t, offset: off_t) -> ssize_t {
    // SAFETY: here and in the functions below, the caller's arguments go unchanged to the call they were meant for. The
    // kernel checks them.
    result(unsafe { libc::syscall(libc::SYS_pwrite64, fd, bytes, count, offset) })
}

pub(crate) fn write(fd: c_int, bytes: *const c_void, count: size_t) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_write, fd, bytes, count) })
}

pub(crate) fn writev(fd: c_int, pieces: *const iovec, count: c_int) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_writev, fd, pieces, count) })
}

pub(crate) fn pread(fd: c_int, bytes: *mut c_void, count: size_t, offset: off_t) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_pread64, fd, bytes, count, offset) })
}

pub(crate) fn ftruncate(fd: c_int, length: off_t) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_ftruncate, fd, length) })
}

pub(crate) fn rename(old: *const c_char, new: *const c_char) -> c_int {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    unsafe { libc::renameat(libc::AT_FDCWD, old, libc::AT_FDCWD, new) }
}

pub(crate) fn unlink(path: *const c_char) -> c_int {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    unsafe { libc::unlinkat(libc::AT_FDCWD, path, 0) }
}

pub(crate) fn fsync(fd: c_int) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_fsync, fd) })
}

pub(crate) fn fdatasync(fd: c_int) -> ssize_t {
    // SAFETY: the kernel checks the arguments, see `pwrite`.
    result(unsafe { libc::syscall(libc::SYS_fdatasync, fd) })
}
