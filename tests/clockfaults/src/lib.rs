//! Clock skew injection. The library is loaded into the real `node` with `LD_PRELOAD`, and intercepts the calls that
//! read the wall clock. Monotonic clocks are not affected.
//!
//! `CLOCKFAULTS_FILE` names a file of eight bytes. It holds the nanoseconds by which the time of day is moved, as a
//! signed number in the machine's byte order. The file is mapped into memory, so a test changes the clock of a running
//! node by writing to it.
#![cfg(target_os = "linux")]
#![expect(unsafe_code, reason = "functions of the C library cannot be replaced without; each use says why it is sound")]

use std::ffi::{c_int, c_void};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};

use libc::{clockid_t, time_t, timespec, timeval};

const NANOS: i64 = 1_000_000_000;

/// Nanoseconds by which the time of day is moved.
fn offset() -> i64 {
    static OFFSET: OnceLock<Option<&'static AtomicI64>> = OnceLock::new();
    OFFSET.get_or_init(map).map_or(0, |offset| offset.load(Ordering::Relaxed))
}

/// Maps the file into memory for the lifetime of the process.
fn map() -> Option<&'static AtomicI64> {
    // SAFETY: the name ends with a zero byte. Nothing changes the environment of a node.
    let path = unsafe { libc::getenv(c"CLOCKFAULTS_FILE".as_ptr()) };
    if path.is_null() {
        return None;
    }
    // SAFETY: the path is a string that ends with a zero byte.
    let file = unsafe { libc::open(path, libc::O_RDONLY | libc::O_CLOEXEC) };
    // SAFETY: the system chooses the address and refuses a wrong descriptor.
    let mapped =
        unsafe { libc::mmap(std::ptr::null_mut(), size_of::<i64>(), libc::PROT_READ, libc::MAP_SHARED, file, 0) };
    if mapped == libc::MAP_FAILED {
        return None;
    }
    // SAFETY: the mapped page is aligned for every type and never unmapped. The test writes all eight bytes at once.
    Some(unsafe { &*mapped.cast::<AtomicI64>() })
}

/// Reads a clock directly from the kernel.
fn true_time(clock: clockid_t, into: *mut timespec) -> c_int {
    // SAFETY: the caller of the replaced function guarantees that the pointer is valid. The kernel checks it as well.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock, into) as c_int }
}

fn moved() -> timespec {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    true_time(libc::CLOCK_REALTIME, &raw mut now);
    let nanos = now.tv_sec.saturating_mul(NANOS).saturating_add(now.tv_nsec).saturating_add(offset());
    timespec { tv_sec: nanos.div_euclid(NANOS), tv_nsec: nanos.rem_euclid(NANOS) }
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn clock_gettime(clock: clockid_t, into: *mut timespec) -> c_int {
    if clock != libc::CLOCK_REALTIME && clock != libc::CLOCK_REALTIME_COARSE {
        return true_time(clock, into);
    }
    // SAFETY: the caller guarantees that the pointer is valid.
    unsafe { into.write(moved()) };
    0
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn gettimeofday(into: *mut timeval, _zone: *mut c_void) -> c_int {
    let now = moved();
    if !into.is_null() {
        // SAFETY: the caller guarantees that the pointer is valid.
        unsafe { into.write(timeval { tv_sec: now.tv_sec, tv_usec: now.tv_nsec / 1000 }) };
    }
    0
}

/// Replaces the function of this name in the C library.
///
/// # Safety
/// The caller keeps the contract of the replaced function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub unsafe extern "C" fn time(into: *mut time_t) -> time_t {
    let now = moved().tv_sec;
    if !into.is_null() {
        // SAFETY: the caller guarantees that the pointer is valid.
        unsafe { into.write(now) };
    }
    now
}
