//! Child processes that exit with their parent, even if the parent is killed.

use std::io;
use std::process::{Child, Command};
use std::sync::mpsc::{Sender, channel, sync_channel};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;

#[cfg(target_os = "linux")]
mod linux;

#[cfg(target_os = "linux")]
pub use linux::{die_with_parent, enter_namespace};

/// Does nothing: only Linux has a parent-death signal. Elsewhere the children of a killed parent keep running.
#[cfg(not(target_os = "linux"))]
pub fn die_with_parent(_: &mut Command) {}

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
