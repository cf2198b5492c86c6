//! Disk fault injection. The library is loaded into the real `node` with `LD_PRELOAD`, and intercepts the calls that
//! write and fsync files.
//!
//! These environment variables of the process control it:
//!
//! * `DISKFAULTS_DIR`: the node's data directory. Files elsewhere, the node's log file and its sockets are left alone.
//! * `DISKFAULTS_RULES`: a file with the faults, see [`rules`]. It is read before each call, so a test can change it
//!   at any time. Every fault that happens is appended as a line to a file of the same name with the suffix `.fired`.
//! * `DISKFAULTS_JOURNAL`, if it is set: a file that receives every change of the directory, see [`journal`].
//!
//! A killed process loses nothing, because its writes are in the page cache. So the library can also simulate power
//! loss, see [`power`]. It keeps the bytes overwritten since the last fsync. On power loss it restores them and kills
//! the process, so only fsynced data survives.
//!
//! Calls on watched files are serialised, except for the delay of a slow one. Memory-mapped files are not covered.
//! SQLite maps only the index of its write-ahead log, which is useless after a crash.
#![cfg(target_os = "linux")]
#![expect(unsafe_code, reason = "functions of the C library cannot be replaced without; each use says why it is sound")]

mod journal;
mod power;
mod rules;
mod sys;

use std::ffi::{CStr, OsStr, c_char, c_int, c_void};
use std::os::unix::ffi::OsStrExt;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use libc::{iovec, off_t, size_t, ssize_t};

use self::journal::Effect;
use self::power::Power;
use self::rules::{Action, Operation, Rules};
use self::sys::Watched;

/// Environment variables of the process.
struct Settings {
    directory: Vec<u8>,
    rules: Vec<u8>,
    fired: Vec<u8>,
}

fn settings() -> Option<&'static Settings> {
    static SETTINGS: OnceLock<Option<Settings>> = OnceLock::new();
    SETTINGS
        .get_or_init(|| {
            let rules = sys::environment(c"DISKFAULTS_RULES")?;
            let mut fired = rules.clone();
            fired.extend(b".fired");
            Some(Settings { directory: sys::environment(c"DISKFAULTS_DIR")?, rules, fired })
        })
        .as_ref()
}

/// State of the simulated disk.
struct Disk {
    rules: Rules,
    power: Power,
}

static DISK: Mutex<Disk> = Mutex::new(Disk { rules: Rules::none(), power: Power::new() });

/// A call on its way to the disk.
struct Call<'a> {
    fd: c_int,
    operation: Operation,
    /// Offset and number of the bytes that the call replaces. Without an offset they begin at the end of the file.
    range: Option<(Option<off_t>, usize)>,
    /// For a write, a function that does only the first half of it.
    half: Option<&'a dyn Fn()>,
    /// Effect for the journal. That of `writev` is not recorded, because no database uses it.
    effect: Option<Effect>,
}

/// Runs the call with `real`, unless a rule for this file demands a fault.
fn intercept(call: &Call<'_>, real: impl FnOnce() -> ssize_t) -> ssize_t {
    let Some(settings) = settings() else { return real() };
    let Some(file) = sys::watched(call.fd, &settings.directory) else {
        if call.operation == Operation::Fsync && journal::path().is_some() {
            let _in_order = DISK.lock().unwrap_or_else(PoisonError::into_inner);
            journal::record_directory_fsync(call.fd, &settings.directory);
        }
        return real();
    };
    let mut disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    if let Ok(text) = std::fs::read(OsStr::from_bytes(&settings.rules)) {
        disk.rules.read(&text);
    }
    let grows = call.range.is_some_and(|(offset, count)| {
        offset.unwrap_or(file.length).saturating_add(off_t::try_from(count).unwrap_or(off_t::MAX)) > file.length
    });
    let fired = disk.rules.match_call(&file.name, call.operation, grows);
    let Some((line, action)) = fired else { return disk.execute(call, &file, real) };
    sys::append(&settings.fired, line.as_bytes());
    match action {
        Action::Fail(errno) => sys::fail(errno),
        Action::KillBefore => sys::die(),
        Action::KillAfter => {
            disk.execute(call, &file, real);
            sys::die()
        }
        Action::CutBefore(keep) => disk.power.cut(keep),
        Action::CutAfter(keep) => {
            disk.execute(call, &file, real);
            disk.power.cut(keep)
        }
        Action::Slow(ms) => {
            // A real fsync does not block other threads' calls, which the page cache serves.
            drop(disk);
            std::thread::sleep(Duration::from_millis(ms));
            let mut disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
            // The length may have changed meanwhile.
            let file = sys::watched(call.fd, &settings.directory).unwrap_or(file);
            disk.execute(call, &file, real)
        }
        Action::Tear => {
            if let Some(half) = call.half {
                half();
            }
            sys::die()
        }
    }
}

impl Disk {
    fn execute(&mut self, call: &Call<'_>, file: &Watched, real: impl FnOnce() -> ssize_t) -> ssize_t {
        if let Some((offset, count)) = call.range
            && self.rules.power_may_fail()
        {
            self.power.before_write(call.fd, file, offset.unwrap_or(file.length), count);
        }
        let result = real();
        if let Some(effect) = call.effect {
            journal::record_call(file, effect, result);
        }
        if call.operation == Operation::Fsync && result == 0 {
            self.power.synced(file);
        }
        result
    }
}

fn write_call<'a>(fd: c_int, offset: Option<off_t>, count: usize, half: &'a dyn Fn()) -> Call<'a> {
    Call { fd, operation: Operation::Write, range: Some((offset, count)), half: Some(half), effect: None }
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn pwrite64(fd: c_int, bytes: *const c_void, count: size_t, offset: off_t) -> ssize_t {
    let half = || {
        sys::pwrite(fd, bytes, count / 2, offset);
    };
    let effect = Some(Effect::Write(Some(offset), bytes));
    intercept(&Call { effect, ..write_call(fd, Some(offset), count, &half) }, || sys::pwrite(fd, bytes, count, offset))
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn pwrite(fd: c_int, bytes: *const c_void, count: size_t, offset: off_t) -> ssize_t {
    // SAFETY: `pwrite64` has the same contract, because off_t has 64 bits wherever this is built.
    unsafe { pwrite64(fd, bytes, count, offset) }
}

/// Replaces the function of this name in the C library. A power failure cannot undo its writes to files that were
/// opened for appending or for writing only.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn write(fd: c_int, bytes: *const c_void, count: size_t) -> ssize_t {
    let half = || {
        sys::write(fd, bytes, count / 2);
    };
    let offset = sys::position(fd);
    let effect = Some(Effect::Write(offset, bytes));
    intercept(&Call { effect, ..write_call(fd, offset, count, &half) }, || sys::write(fd, bytes, count))
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn writev(fd: c_int, pieces: *const iovec, count: c_int) -> ssize_t {
    intercept(&write_call(fd, None, 1, &|| ()), || sys::writev(fd, pieces, count))
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn ftruncate64(fd: c_int, length: off_t) -> c_int {
    let range = sys::length(fd).map(|old| {
        let (from, to) = (old.min(length), old.max(length));
        (Some(from), usize::try_from(to - from).unwrap_or(0))
    });
    let call = Call { fd, operation: Operation::Write, range, half: None, effect: Some(Effect::Truncate(length)) };
    narrow(intercept(&call, || sys::ftruncate(fd, length)))
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn ftruncate(fd: c_int, length: off_t) -> c_int {
    // SAFETY: `ftruncate64` has the same contract.
    unsafe { ftruncate64(fd, length) }
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn fdatasync(fd: c_int) -> c_int {
    let call = Call { fd, operation: Operation::Fsync, range: None, half: None, effect: Some(Effect::Fsync) };
    narrow(intercept(&call, || sys::fdatasync(fd)))
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn fsync(fd: c_int) -> c_int {
    let call = Call { fd, operation: Operation::Fsync, range: None, half: None, effect: Some(Effect::Fsync) };
    narrow(intercept(&call, || sys::fsync(fd)))
}

/// Replaces the function of this name in the C library, for the journal only.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn rename(old: *const c_char, new: *const c_char) -> c_int {
    // SAFETY: by that contract both paths end with a zero byte.
    let paths = unsafe { [CStr::from_ptr(old), CStr::from_ptr(new)] };
    change_names(b"rename", &paths, || sys::rename(old, new))
}

/// Replaces the function of this name in the C library, for the journal only.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn unlink(path: *const c_char) -> c_int {
    // SAFETY: by that contract the path ends with a zero byte.
    change_names(b"remove", &[unsafe { CStr::from_ptr(path) }], || sys::unlink(path))
}

/// Runs a call with `real`, and records it if all its paths are in the watched directory.
fn change_names(kind: &[u8], paths: &[&CStr], real: impl FnOnce() -> c_int) -> c_int {
    let Some(settings) = journal::path().and(settings()) else { return real() };
    let names = paths.iter().map(|path| path.to_bytes().strip_prefix(&settings.directory[..])?.strip_prefix(b"/"));
    let Some(words) = [Some(kind)].into_iter().chain(names).collect::<Option<Vec<_>>>() else { return real() };
    let _in_order = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    let result = real();
    if result == 0 {
        journal::record(&words);
    }
    result
}

/// Converts a result for functions that return only 0 or -1.
fn narrow(result: ssize_t) -> c_int {
    if result < 0 { -1 } else { 0 }
}
