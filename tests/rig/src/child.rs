//! Child processes that exit with their parent, even if the parent is killed.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::sync::mpsc::{Sender, channel, sync_channel};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;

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

/// Makes the kernel kill the child when the thread that starts it ends. With [`spawn`] that is the end of this process.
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

type Job = Box<dyn FnOnce() + Send>;

/// Starts a child process from one thread that lives as long as the program. The kernel sends the parent-death signal
/// when the *thread* that forked ends, and the threads of tests end early.
///
/// # Errors
/// When the program cannot be run.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    static SPAWNER: OnceLock<Mutex<Sender<Job>>> = OnceLock::new();
    let spawner = SPAWNER.get_or_init(|| {
        let (jobs, queue) = channel::<Job>();
        thread::spawn(move || queue.into_iter().for_each(|job| job()));
        Mutex::new(jobs)
    });
    // The thread needs to own the command, which is only borrowed here, so the command moves there and back.
    let mut owned = std::mem::replace(command, Command::new(""));
    let (answer, result) = sync_channel(1);
    let job = Box::new(move || {
        let child = owned.spawn();
        // The caller waits for this answer, so the channel is open.
        let _ = answer.send((child, owned));
    });
    spawner.lock().unwrap_or_else(PoisonError::into_inner).send(job).expect("the spawner lives for good");
    let (child, owned) = result.recv().expect("the spawner answers");
    *command = owned;
    child
}
