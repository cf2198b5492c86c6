//! Runs a simulation, and provides the handles that its threads use to start processes and inject faults.
//!
//! Everything but [`run`] panics on a thread that is not simulated.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use crate::disk::{Disk, DiskHealth};
use crate::event_queue::Awaited;
use crate::kernel::{Kernel, WallClock, address_of};
use crate::network::Link;
use crate::running::{KERNEL, deadline, wait, with};
use crate::stack::{Stack, fork, suspend};

/// The run ends when this process exits.
const FIRST: Process = Process(0);

/// An event that is reported to the observer of a run.
#[derive(Debug, Clone, Copy)]
pub enum Observation<'a> {
    /// A thread of this process is about to run. All processes share their static variables, which can be swapped now.
    /// The observer runs outside the simulation here.
    Schedule(Process),
    /// The calling thread has fsynced this file.
    Fsynced(&'a Path),
}

/// Result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Virtual time from beginning to end.
    pub elapsed: Duration,
    /// Lines that processes have printed or [logged](log), each after its time and its machine.
    pub trace: Vec<String>,
    /// Hash of the trace, and of the time and thread of every time slice.
    pub hash: u64,
}

/// Runs `main` as the first process of a new simulation, until it returns or a thread calls [`halt`].
///
/// A simulation's memory and threads are never freed, so a program that runs thousands should give each its own
/// process.
///
/// # Panics
/// If all threads block forever.
pub fn run(seed: u64, observer: fn(Observation<'_>), main: impl FnOnce() + 'static) -> Record {
    let mut kernel = Kernel::new(seed, Rc::new(move |path| observer(Observation::Fsynced(path))));
    let host = kernel.add_host("sim");
    kernel.start(host, as_process(main));
    let shared: &RefCell<Kernel> = Box::leak(Box::new(RefCell::new(kernel)));
    let (mut stacks, mut hash) = (BTreeMap::new(), DefaultHasher::new());
    while !shared.borrow().processes[FIRST.0].has_ended {
        let mut kernel = shared.borrow_mut();
        let thread = kernel.next_thread().expect("some thread can go on");
        (kernel.events.now, thread).hash(&mut hash);
        observer(Observation::Schedule(Process(kernel.process())));
        let stack = stacks.entry(thread).or_insert_with(|| {
            let body = kernel.threads[thread].body.take().expect("a thread begins once");
            Stack::new(move || {
                KERNEL.set(Some(shared));
                body();
            })
        });
        drop(kernel);
        if stack.resume() {
            let mut kernel = shared.borrow_mut();
            kernel.threads[thread].has_ended = true;
            kernel.events.wake_all(Awaited::EndOfThread(thread));
        }
    }
    let mut kernel = shared.borrow_mut();
    kernel.trace.hash(&mut hash);
    Record { elapsed: kernel.events.now, trace: std::mem::take(&mut kernel.trace), hash: hash.finish() }
}

fn as_process(main: impl FnOnce() + 'static) -> Box<dyn FnOnce()> {
    Box::new(|| {
        main();
        Process::current().kill();
    })
}

/// Forks the real process and reseeds the child, so that many runs can share an expensive setup.
///
/// Returns `None` in the child. In the parent it returns when the child has exited, and no virtual time has passed. The
/// child has no other real threads, so it deadlocks on any lock that one of them holds now.
pub fn branch(seed: u64) -> Option<ExitStatus> {
    with(|kernel| {
        let ended = fork();
        if ended.is_none() {
            kernel.events.rng.seed(seed);
        }
        ended
    })
}

/// Ends the run at once, from any of its threads.
pub fn halt() -> ! {
    FIRST.kill();
    loop {
        suspend();
    }
}

/// Virtual time since the beginning of the run.
pub fn now() -> Duration {
    with(|kernel| kernel.events.now)
}

/// Adds a line to the trace.
pub fn log(line: impl Display) {
    let line = format!("{line}\n");
    with(|kernel| kernel.print(&line));
}

/// The files of a machine at one moment.
#[derive(Debug, Clone)]
pub struct DiskImage(Disk);

impl DiskImage {
    /// The files of a new machine.
    pub fn blank() -> Self {
        DiskImage(Disk::new())
    }

    /// Returns this image without the files that match `is_chosen`. A power loss does not bring them back.
    pub fn without(mut self, is_chosen: impl Fn(&Path) -> bool) -> Self {
        self.0.names.retain(|path, _| !is_chosen(path));
        DiskImage(self.0.copy(None))
    }
}

/// A machine with a disk, a clock and an address of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Machine(usize);

impl Machine {
    /// Adds a machine, which has this name in the trace.
    pub fn new(name: &str) -> Self {
        Machine(with(|kernel| kernel.add_host(name)))
    }

    /// The machine of the calling thread.
    pub fn current() -> Self {
        Machine(with(|kernel| kernel.host()))
    }

    /// The only address of the machine.
    pub fn address(self) -> Ipv4Addr {
        address_of(self.0)
    }

    /// Starts a process, which ends with all its threads when `main` returns. Switches the machine on if it was off.
    pub fn start(self, main: impl FnOnce() + Send + 'static) -> Process {
        Process(with(|kernel| kernel.start(self.0, as_process(main))))
    }

    /// Cuts the power: kills all processes without sending a packet, and loses some unsynced data.
    pub fn cut_power(self) {
        with(|kernel| {
            kernel.network.without_power.insert(self.address());
            for process in 0..kernel.processes.len() {
                if kernel.processes[process].host == self.0 {
                    kernel.kill(process);
                }
            }
            kernel.hosts[self.0].disk.lose_power(&mut kernel.events.rng);
        });
    }

    /// Sets the link from this machine to another. The reverse direction is unchanged.
    pub fn set_link(self, to: Machine, link: Link) {
        with(|kernel| kernel.network.links.insert((self.address(), to.address()), link));
    }

    /// Permanently black-holes this machine's current TCP connections. New ones work.
    pub fn sever_connections(self) {
        with(|kernel| kernel.network.sever(self.address()));
    }

    /// Virtual time at which the last datagram that this machine has in flight arrives; `None` if it has none.
    pub fn last_datagram_arrival(self) -> Option<Duration> {
        with(|kernel| kernel.events.last_arrival_from(self.address()))
    }

    /// Sets the condition of the disk, for the calls that begin from now on.
    pub fn set_disk(self, health: DiskHealth) {
        with(|kernel| kernel.hosts[self.0].disk.health = health);
    }

    /// Sets the wall clock, which jumps to the new value.
    pub fn set_clock(self, clock: WallClock) {
        with(|kernel| kernel.hosts[self.0].clock = clock);
    }

    /// Paths of all files below `directory`, at any depth.
    pub fn files_below(self, directory: &Path) -> Vec<PathBuf> {
        with(|kernel| {
            let Disk { names, inodes, .. } = &kernel.hosts[self.0].disk;
            let files =
                names.iter().filter(|(path, inode)| path.starts_with(directory) && !inodes[**inode].is_directory());
            files.map(|(path, _)| path.clone()).collect()
        })
    }

    /// Passes the bytes of a file to `look`, without any I/O. Changing them is bit rot. `None` if there is no such file.
    pub fn with_bytes<T>(self, path: &Path, look: impl FnOnce(&mut [u8]) -> T) -> Option<T> {
        with(|kernel| {
            let disk = &mut kernel.hosts[self.0].disk;
            disk.find(path).ok().map(|inode| look(&mut disk.inodes[inode].bytes))
        })
    }

    /// Whether a file, and the path to it, would survive a power loss as they are.
    pub fn is_durable(self, path: &Path) -> bool {
        with(|kernel| kernel.hosts[self.0].disk.is_durable(path))
    }

    /// Copies all files in one instant.
    pub fn image(self) -> DiskImage {
        DiskImage(with(|kernel| kernel.hosts[self.0].disk.copy(Some(kernel.events.now))))
    }

    /// Snapshots the whole volume atomically. Unlike in an image, the files keep their creation times.
    pub fn snapshot(self) -> DiskImage {
        DiskImage(with(|kernel| kernel.hosts[self.0].disk.copy(None)))
    }

    /// Cuts the power, and installs a healthy disk with these files.
    pub fn replace_disk(self, image: DiskImage) {
        self.cut_power();
        with(|kernel| kernel.hosts[self.0].disk = image.0);
        self.set_disk(DiskHealth::HEALTHY);
    }
}

/// A process on some machine, running or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process(usize);

impl Process {
    /// The process of the calling thread.
    pub fn current() -> Self {
        Process(with(|kernel| kernel.process()))
    }

    /// Ends the process like SIGKILL: its sockets are closed, and what it has written stays.
    pub fn kill(self) {
        with(|kernel| kernel.kill(self.0));
    }

    /// Whether the process has returned or was killed.
    pub fn has_ended(self) -> bool {
        with(|kernel| kernel.processes[self.0].has_ended)
    }

    /// Runs `handler` on a new thread of the process, in place of a signal. Nothing runs if the process has ended.
    pub fn interrupt(self, handler: impl FnOnce() + Send + 'static) {
        with(|kernel| kernel.spawn(self.0, Box::new(handler)));
    }

    /// Waits until the process has ended.
    pub fn join(self) {
        while !self.has_ended() {
            wait(Awaited::EndOfProcess(self.0), None);
        }
    }

    /// Waits until the process has run for `slices` more time slices, or for `timeout`. The process is then in the
    /// middle of some work, whereas at a random time it is nearly always idle.
    pub fn wait_slices(self, slices: u32, timeout: Duration) {
        let last = with(|kernel| kernel.processes[self.0].slices) + u64::from(slices);
        wait(Awaited::SliceOfProcess(self.0, last), deadline(Some(timeout)));
    }

    /// Stops all threads of the process, like SIGSTOP.
    pub fn freeze(self) {
        with(|kernel| _ = kernel.processes[self.0].deferred.get_or_insert_default());
    }

    /// Resumes a frozen process, like SIGCONT.
    pub fn thaw(self) {
        with(|kernel| {
            for thread in kernel.processes[self.0].deferred.take().unwrap_or_default() {
                kernel.events.run_after(thread, Duration::ZERO);
            }
        });
    }
}
