//! The functions of the C library that a simulated thread must not reach. The linker prefers these to the library's.
//!
//! They do what std, mio, quinn and SQLite need of them, and their manual pages are their documentation.
//!
//! # Safety
//! Each trusts its pointers as far as the manual page obliges the caller. Functions with a variable number of arguments
//! are defined with a fixed one. On Linux for x86-64 and AArch64, integers are passed in the same way to both.

#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "these are functions of C, with one contract for all")]

mod define;
mod descriptors;
mod files;
mod sockets;
mod threads;
