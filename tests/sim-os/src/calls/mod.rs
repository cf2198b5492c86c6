//! Replacements for the libc functions that a simulated thread must not reach. The linker prefers these to libc's.
//!
//! They implement what std, mio, quinn and SQLite need. See their manual pages for documentation.
//!
//! # Safety
//! Each trusts its pointers as far as the manual page requires of the caller. Most variadic functions are defined with
//! a fixed number of arguments. On Linux for x86-64 and AArch64, integers are passed the same way to both.

#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "these are C functions that share one safety contract")]

mod define;
mod descriptors;
mod files;
mod sockets;
mod threads;
