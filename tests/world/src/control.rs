//! A run of the world, and the handles with which its threads start and break things.
//!
//! Everything but [`run`] panics on a thread that is not simulated.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use crate::agenda::Awaited;
use crate::disk::{Disk, DiskHealth};
use crate::kernel::{Kernel, WallClock, address_of};
use crate::network::Line;
use crate::running::{KERNEL, deadline, wait, with};
use crate::stack::{Stack, fork, suspend};

/// The process with whose end a run ends.
const FIRST: Process = Process(0);

/// Things that the observer of a run sees.
#[derive(Debug, Clone, Copy)]
pub enum Sight<'a> {
    /// A thread of this process is about to run. All processes share their static variables, which can be exchanged now.
    /// The observer is outside the world here.
    Turn(Process),
    /// The calling thread has flushed this file.
    Flushed(&'a Path),
}

/// Result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Virtual time from beginning to end.
    pub elapsed: Duration,
    /// Lines that processes have printed or [logged](log), each after its time and its machine.
    pub trace: Vec<String>,
    /// Hash of the trace, and of the time and thread of every turn.
    pub hash: u64,
}

/// Runs `main` as the first process of a new world, until it returns or somebody calls [`halt`].
///
/// Memory and threads of a world are never freed. So a program that runs thousands gives each a process of its own.
///
/// # Panics
/// If all threads wait for ever.
pub fn run(seed: u64, observer: fn(Sight<'_>), main: impl FnOnce() + 'static) -> Record {
    let mut kernel = Kernel::new(seed, Rc::new(move |path| observer(Sight::Flushed(path))));
    let host = kernel.add_host("world");
    kernel.start(host, as_process(main));
    let shared: &RefCell<Kernel> = Box::leak(Box::new(RefCell::new(kernel)));
    let (mut stacks, mut hash) = (BTreeMap::new(), DefaultHasher::new());
    while !shared.borrow().programs[FIRST.0].has_ended {
        let mut kernel = shared.borrow_mut();
        let thread = kernel.next_turn().expect("some thread can go on");
        (kernel.agenda.now, thread).hash(&mut hash);
        observer(Sight::Turn(Process(kernel.program())));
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
            kernel.agenda.wake_all(Awaited::EndOfThread(thread));
        }
    }
    let mut kernel = shared.borrow_mut();
    kernel.trace.hash(&mut hash);
    Record { elapsed: kernel.agenda.now, trace: std::mem::take(&mut kernel.trace), hash: hash.finish() }
}

fn as_process(main: impl FnOnce() + 'static) -> Box<dyn FnOnce()> {
    Box::new(|| {
        main();
        Process::current().kill();
    })
}

/// Lets a copy of the real process go on under another seed, so that many runs can share a costly beginning.
///
/// Returns `None` in the copy. Here it returns when the copy has ended, and no virtual time has passed. The copy has no
/// other real thread, so it waits for ever for a lock that one of them holds now.
pub fn branch(seed: u64) -> Option<ExitStatus> {
    with(|kernel| {
        let ended = fork();
        if ended.is_none() {
            kernel.agenda.rng.seed(seed);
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
    with(|kernel| kernel.agenda.now)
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

    /// These files without the chosen ones.
    pub fn without(mut self, is_chosen: impl Fn(&Path) -> bool) -> Self {
        self.0.names.retain(|path, _| !is_chosen(path));
        self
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

    /// Ends all processes without a packet to anybody, and loses some of what is not flushed.
    pub fn cut_power(self) {
        with(|kernel| {
            kernel.network.without_power.insert(self.address());
            for program in 0..kernel.programs.len() {
                if kernel.programs[program].host == self.0 {
                    kernel.kill(program);
                }
            }
            kernel.hosts[self.0].disk.lose_power(&mut kernel.agenda.rng);
        });
    }

    /// Sets the line from this machine to another. The way back stays as it is.
    pub fn set_line(self, to: Machine, line: Line) {
        with(|kernel| kernel.network.lines.insert((self.address(), to.address()), line));
    }

    /// Makes the present TCP connections of this machine silent for good. New ones work.
    pub fn sever_connections(self) {
        with(|kernel| kernel.network.sever(self.address()));
    }

    /// Sets the condition of the disk, for the calls that begin from now on.
    pub fn set_disk(self, health: DiskHealth) {
        with(|kernel| kernel.hosts[self.0].disk.health = health);
    }

    /// Sets the time of day, which jumps there.
    pub fn set_clock(self, clock: WallClock) {
        with(|kernel| kernel.hosts[self.0].clock = clock);
    }

    /// Copies all files in one instant.
    pub fn image(self) -> DiskImage {
        DiskImage(with(|kernel| kernel.hosts[self.0].disk.copy(Some(kernel.agenda.now))))
    }

    /// Copies the whole volume in one instant. Unlike those of an image, its files keep their times of birth.
    pub fn snapshot(self) -> DiskImage {
        DiskImage(with(|kernel| kernel.hosts[self.0].disk.copy(None)))
    }

    /// Cuts the power, and puts in a sound disk with these files.
    pub fn replace_disk(self, image: DiskImage) {
        self.cut_power();
        with(|kernel| kernel.hosts[self.0].disk = image.0);
        self.set_disk(DiskHealth::SOUND);
    }
}

/// A process on some machine, running or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process(usize);

impl Process {
    /// The process of the calling thread.
    pub fn current() -> Self {
        Process(with(|kernel| kernel.program()))
    }

    /// Ends the process like SIGKILL: its sockets are closed, and what it has written stays.
    pub fn kill(self) {
        with(|kernel| kernel.kill(self.0));
    }

    /// Whether the process has returned or was killed.
    pub fn has_ended(self) -> bool {
        with(|kernel| kernel.programs[self.0].has_ended)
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

    /// Waits until the threads of the process have had so many more turns, or for `timeout`. The caller then finds it in
    /// the middle of its work, whereas at a random time it is nearly always idle.
    pub fn wait_turns(self, turns: u32, timeout: Duration) {
        let last = with(|kernel| kernel.programs[self.0].turns) + u64::from(turns);
        wait(Awaited::TurnOfProcess(self.0, last), deadline(Some(timeout)));
    }

    /// Stops all threads of the process, like SIGSTOP.
    pub fn freeze(self) {
        with(|kernel| _ = kernel.programs[self.0].held_back.get_or_insert_default());
    }

    /// Lets a frozen process go on.
    pub fn thaw(self) {
        with(|kernel| {
            for thread in kernel.programs[self.0].held_back.take().unwrap_or_default() {
                kernel.agenda.run_after(thread, Duration::ZERO);
            }
        });
    }
}
