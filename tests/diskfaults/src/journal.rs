//! Journal of every call that changed the watched directory, in call order.
//!
//! A test uses it to compute the files that power loss at any call would have left. Each record is one line:
//!
//! * `write NAME OFFSET COUNT`, followed by the bytes and a line feed.
//! * `truncate NAME LENGTH`, `fsync NAME`, `rename OLD NEW`, `remove NAME`.
//! * `fsync-directory NAME...`, with all files at that moment. An empty file appears in no other record.

use std::ffi::{OsStr, c_int, c_void};
use std::os::unix::ffi::OsStrExt;
use std::sync::OnceLock;

use libc::{off_t, ssize_t};

use crate::sys::{self, Watched};

/// Effect of a call on an open file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Effect {
    /// Bytes are written at an offset, or else at the end. The result of the call is their number.
    Write(Option<off_t>, *const c_void),
    /// The file gets this length.
    Truncate(off_t),
    Fsync,
}

/// Path of the journal, if the test wants one.
pub(crate) fn path() -> Option<&'static [u8]> {
    static PATH: OnceLock<Option<Vec<u8>>> = OnceLock::new();
    PATH.get_or_init(|| sys::environment(c"DISKFAULTS_JOURNAL")).as_deref()
}

/// Appends a record of these words.
pub(crate) fn record(words: &[&[u8]]) {
    if let Some(path) = path() {
        sys::append(path, &words.join(&b' '));
    }
}

/// Records a call that has just returned `result`, unless it has failed.
pub(crate) fn record_call(file: &Watched, effect: Effect, result: ssize_t) {
    let (Some(_), Ok(count)) = (path(), usize::try_from(result)) else { return };
    match effect {
        Effect::Write(..) if count == 0 => {}
        Effect::Write(offset, bytes) => {
            // SAFETY: the kernel has just read so many bytes there, and the caller that owns them still waits.
            let bytes = unsafe { std::slice::from_raw_parts(bytes.cast::<u8>(), count) };
            let place = format!("{} {count}\n", offset.unwrap_or(file.length));
            record(&[b"write", &file.name, &[place.as_bytes(), bytes].concat()]);
        }
        Effect::Truncate(length) => record(&[b"truncate", &file.name, length.to_string().as_bytes()]),
        Effect::Fsync => record(&[b"fsync", &file.name]),
    }
}

/// Records an fsync of `fd`, if it is the watched directory itself.
pub(crate) fn record_directory_fsync(fd: c_int, directory: &[u8]) {
    let directory = OsStr::from_bytes(directory);
    if std::fs::read_link(format!("/proc/self/fd/{fd}")).is_ok_and(|path| path == directory) {
        let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
        let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        let names: Vec<_> = files.map(|file| file.file_name().as_bytes().to_vec()).collect();
        record(&[b"fsync-directory", &names.join(&b' ')]);
    }
}
