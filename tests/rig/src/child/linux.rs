//! Settings of a child process that only Linux has.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::{Signal, getpid, getppid, set_parent_process_death_signal};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

#[expect(unsafe_code, reason = "what runs between fork and exec is unsafe to declare; see below")]
fn before_exec(command: &mut Command, calls: impl FnMut() -> io::Result<()> + Send + Sync + 'static) {
    // SAFETY: between fork and exec only async-signal-safe calls are allowed. Both callers make plain system calls and
    // turn a number into an error. Nothing allocates, locks or unwinds.
    unsafe {
        command.pre_exec(calls);
    }
}

/// Makes the kernel kill the child when the thread that starts it ends. With `spawn` that is the end of this process.
pub fn die_with_parent(command: &mut Command) {
    let parent = getpid();
    before_exec(command, move || {
        set_parent_process_death_signal(Some(Signal::KILL))?;
        // The parent may have died before the line above took effect.
        if getppid() == Some(parent) { Ok(()) } else { Err(rustix::io::Errno::SRCH.into()) }
    });
}

/// Makes the child run in another namespace of this kind.
pub fn enter_namespace(command: &mut Command, namespace: OwnedFd, kind: LinkNameSpaceType) {
    before_exec(command, move || Ok(move_into_link_name_space(namespace.as_fd(), Some(kind))?));
}
