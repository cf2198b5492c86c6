//! The macro that interposes a libc function, and helpers that most of them need.

use std::ffi::c_void;
use std::{ptr, slice};

use crate::kernel::FIRST_DESCRIPTOR;

/// Interposes libc functions. The body handles calls from simulated threads, if the condition after `if` also holds.
/// All other calls go to the real function. An error from the body is stored in `errno`.
macro_rules! calls {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty $(, if $condition:expr)? => $body:expr;)+) => {$(
        #[unsafe(no_mangle)]
        pub(super) unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
            if $crate::running::is_simulated() $(&& $condition)? {
                let simulated = || -> $crate::event_queue::Outcome<$result> { $body };
                return simulated().unwrap_or_else(|error| {
                    *libc::__errno_location() = error;
                    $crate::calls::define::Returned::FAILURE
                });
            }
            // A lock would call these functions itself.
            static REAL: AtomicPtr<libc::c_void> = AtomicPtr::new(std::ptr::null_mut());
            if REAL.load(Relaxed).is_null() {
                REAL.store(libc::dlsym(libc::RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr().cast()), Relaxed);
            }
            let real: unsafe extern "C" fn($($type),*) -> $result = std::mem::transmute(REAL.load(Relaxed));
            real($($argument),*)
        }
    )+};
}
pub(super) use calls;

/// A C return type, with the value that tells the caller to check `errno`.
pub(super) trait Returned {
    const FAILURE: Self;
}

impl Returned for i32 {
    const FAILURE: Self = -1;
}

impl Returned for i64 {
    const FAILURE: Self = -1;
}

impl Returned for isize {
    const FAILURE: Self = -1;
}

/// A count of bytes, which is `ssize_t` in C.
impl Returned for usize {
    const FAILURE: Self = usize::MAX;
}

impl<T> Returned for *mut T {
    const FAILURE: Self = ptr::null_mut();
}

pub(super) fn is_ours(descriptor: i32) -> bool {
    descriptor >= FIRST_DESCRIPTOR
}

pub(super) unsafe fn input<'a>(bytes: *const c_void, count: usize) -> &'a [u8] {
    if count == 0 { &[] } else { slice::from_raw_parts(bytes.cast(), count) }
}

pub(super) unsafe fn output<'a>(bytes: *mut c_void, count: usize) -> &'a mut [u8] {
    if count == 0 { &mut [] } else { slice::from_raw_parts_mut(bytes.cast(), count) }
}

pub(super) unsafe fn gather(pieces: *const libc::iovec, count: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    for piece in (0..count).map(|index| *pieces.add(index)) {
        bytes.extend_from_slice(input(piece.iov_base, piece.iov_len));
    }
    bytes
}
