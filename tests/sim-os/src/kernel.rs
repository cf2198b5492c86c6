//! The simulated kernel: machines, processes, threads and descriptors. A call that would block returns `EAGAIN`.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use libc::{EBADF, ENOTSOCK, EPOLLERR, EPOLLHUP, EPOLLIN};

use crate::disk::Disk;
use crate::event_queue::{Awaited, Event, EventQueue, Outcome};
use crate::network::Network;

/// Lowest descriptor of this kernel. Those below it belong to the real one.
pub(crate) const FIRST_DESCRIPTOR: i32 = 1 << 24;

/// Wall-clock time at the start of every run, since the Unix epoch: 2030-03-01.
pub const START_TIME: Duration = Duration::from_secs(1_898_553_600);

/// The wall clock of a machine. Its monotonic clock is always correct.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WallClock {
    /// The clock is ahead by this much. Zero means that it is correct.
    Ahead(Duration),
    /// The clock is behind by this much, but never before 1970.
    Behind(Duration),
    /// The clock is stopped at this virtual time.
    StoppedAt(Duration),
}

pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) disk: Disk,
    pub(crate) clock: WallClock,
}

/// Address of a machine. It is a loopback address, so no packet can leave the real machine even by mistake.
pub(crate) fn address_of(host: usize) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + host as u32)
}

#[derive(Default)]
pub(crate) struct ProcessState {
    pub(crate) host: usize,
    pub(crate) has_ended: bool,
    pub(crate) slices: u64,
    /// While the process is frozen, the threads that became runnable.
    pub(crate) deferred: Option<Vec<usize>>,
    /// The incomplete last line of its output.
    output: String,
}

pub(crate) struct Thread {
    pub(crate) process: usize,
    /// Its code, until it first runs.
    pub(crate) body: Option<Box<dyn FnOnce()>>,
    pub(crate) has_ended: bool,
}

/// The thing behind a descriptor, by its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Object {
    File(usize),
    Socket(usize),
    Poller(usize),
    /// An eventfd. Only its edges count, which is all that mio uses.
    EventFd(usize),
}

pub(crate) struct OpenFile {
    pub(crate) path: PathBuf,
    pub(crate) inode: usize,
    pub(crate) offset: usize,
}

/// An edge-triggered registration with epoll.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Interest {
    pub(crate) poller: usize,
    pub(crate) events: i32,
    pub(crate) token: u64,
}

/// Receives the path of each file whose fsync has completed.
pub(crate) type FsyncObserver = Rc<dyn Fn(&Path)>;

pub(crate) struct Kernel {
    pub(crate) events: EventQueue,
    pub(crate) network: Network,
    pub(crate) hosts: Vec<Host>,
    pub(crate) processes: Vec<ProcessState>,
    pub(crate) threads: Vec<Thread>,
    /// The running thread.
    pub(crate) thread: usize,
    pub(crate) files: Vec<OpenFile>,
    /// For each poller, the descriptors that have had an edge since it was last polled.
    pub(crate) pollers: Vec<Vec<(Object, i32)>>,
    pub(crate) interests: BTreeMap<(Object, i32), Interest>,
    /// Open descriptors with their processes. No number is reused.
    descriptors: BTreeMap<i32, (usize, Object)>,
    pub(crate) opened: usize,
    pub(crate) trace: Vec<String>,
    pub(crate) fsynced: FsyncObserver,
}

impl Kernel {
    pub(crate) fn new(seed: u64, fsynced: FsyncObserver) -> Self {
        let (network, hosts, processes, threads, files, pollers, interests, descriptors, trace) = Default::default();
        let events = EventQueue::new(seed);
        Kernel {
            events,
            network,
            hosts,
            processes,
            threads,
            thread: 0,
            files,
            pollers,
            interests,
            descriptors,
            opened: 0,
            trace,
            fsynced,
        }
    }

    /// The process of the running thread.
    pub(crate) fn process(&self) -> usize {
        self.threads[self.thread].process
    }

    /// The machine of the running thread.
    pub(crate) fn host(&self) -> usize {
        self.processes[self.process()].host
    }

    pub(crate) fn disk(&mut self) -> &mut Disk {
        let host = self.host();
        &mut self.hosts[host].disk
    }

    pub(crate) fn time_of_day(&self) -> Duration {
        match self.hosts[self.host()].clock {
            WallClock::Ahead(by) => START_TIME + self.events.now + by,
            WallClock::Behind(by) => START_TIME.saturating_sub(by) + self.events.now,
            WallClock::StoppedAt(at) => START_TIME + at,
        }
    }

    pub(crate) fn add_host(&mut self, name: &str) -> usize {
        self.hosts.push(Host { name: name.to_owned(), disk: Disk::new(), clock: WallClock::Ahead(Duration::ZERO) });
        self.hosts.len() - 1
    }

    pub(crate) fn start(&mut self, host: usize, main: Box<dyn FnOnce()>) -> usize {
        self.network.without_power.remove(&address_of(host));
        self.processes.push(ProcessState { host, ..ProcessState::default() });
        let process = self.processes.len() - 1;
        self.spawn(process, main);
        process
    }

    pub(crate) fn spawn(&mut self, process: usize, body: Box<dyn FnOnce()>) -> usize {
        self.threads.push(Thread { process, body: Some(body), has_ended: false });
        let thread = self.threads.len() - 1;
        self.events.run_after(thread, Duration::ZERO);
        thread
    }

    /// Kills a process. Its threads never run again, so none of its values is dropped.
    pub(crate) fn kill(&mut self, process: usize) {
        self.processes[process].has_ended = true;
        let its = self.descriptors.iter().filter(|(_, (owner, _))| *owner == process);
        for descriptor in its.map(|(&descriptor, _)| descriptor).collect::<Vec<_>>() {
            self.close(descriptor).expect("it was just found");
        }
        self.events.wake_all(Awaited::EndOfProcess(process));
    }

    /// Advances time and delivers packets until a thread is runnable. Returns `None` if no events are left.
    pub(crate) fn next_thread(&mut self) -> Option<usize> {
        loop {
            let changed = match self.events.next()? {
                Event::Schedule(thread) if self.may_run(thread) => {
                    self.thread = thread;
                    return Some(thread);
                }
                Event::Schedule(_) => None,
                Event::Datagram { from, to, bytes } => self.network.handle_datagram(from, to, bytes),
                Event::Segment(socket) => self.network.handle_segment(&mut self.events, socket),
            };
            if let Some(socket) = changed {
                self.events.wake_all(Awaited::Socket(socket));
                self.signal_edge(Object::Socket(socket));
            }
        }
    }

    fn may_run(&mut self, thread: usize) -> bool {
        let number = self.threads[thread].process;
        let process = &mut self.processes[number];
        if let Some(deferred) = &mut process.deferred {
            deferred.push(thread);
            return false;
        }
        process.slices += 1;
        self.events.wake_all(Awaited::SliceOfProcess(number, process.slices));
        !process.has_ended
    }

    /// Creates a descriptor for the running process.
    pub(crate) fn open(&mut self, object: Object) -> i32 {
        let descriptor = FIRST_DESCRIPTOR + self.opened as i32;
        self.opened += 1;
        self.descriptors.insert(descriptor, (self.process(), object));
        descriptor
    }

    pub(crate) fn close(&mut self, descriptor: i32) -> Outcome<()> {
        let (_, object) = self.descriptors.remove(&descriptor).ok_or(EBADF)?;
        self.interests.remove(&(object, descriptor));
        if let Object::Socket(socket) = object
            && self.descriptors.values().all(|(_, other)| *other != object)
        {
            self.network.close(&mut self.events, socket);
        }
        Ok(())
    }

    pub(crate) fn object(&self, descriptor: i32) -> Outcome<Object> {
        self.descriptors.get(&descriptor).map(|(_, object)| *object).ok_or(EBADF)
    }

    pub(crate) fn file(&mut self, descriptor: i32) -> Outcome<&mut OpenFile> {
        let Object::File(file) = self.object(descriptor)? else { return Err(EBADF) };
        Ok(&mut self.files[file])
    }

    pub(crate) fn socket(&self, descriptor: i32) -> Outcome<usize> {
        let Object::Socket(socket) = self.object(descriptor)? else { return Err(ENOTSOCK) };
        Ok(socket)
    }

    /// Wakes the pollers that watch an object.
    pub(crate) fn signal_edge(&mut self, object: Object) {
        for (watched, interest) in self.interests.range((object, 0)..=(object, i32::MAX)) {
            let edges = &mut self.pollers[interest.poller];
            if !edges.contains(watched) {
                edges.push(*watched);
            }
            self.events.wake_all(Awaited::Poller(interest.poller));
        }
    }

    /// Takes the next edge of a poller, as its events and its token.
    pub(crate) fn take_edge(&mut self, poller: usize) -> Option<(i32, u64)> {
        while !self.pollers[poller].is_empty() {
            let watched = self.pollers[poller].remove(0);
            let Some(interest) = self.interests.get(&watched) else { continue };
            let ready = if let (Object::Socket(socket), _) = watched {
                self.network.sockets[socket].readiness()
            } else {
                EPOLLIN
            };
            let events = ready & (interest.events | EPOLLERR | EPOLLHUP);
            if events != 0 {
                return Some((events, interest.token));
            }
        }
        None
    }

    /// Adds output of the running process to the trace, prefixing each line with the time and the machine.
    pub(crate) fn print(&mut self, text: &str) {
        let (process, name) = (self.process(), &self.hosts[self.host()].name);
        let (output, now) = (&mut self.processes[process].output, self.events.now);
        output.push_str(text);
        while let Some(end) = output.find('\n') {
            self.trace.push(format!("{:3}.{:06} {name:8} {}", now.as_secs(), now.subsec_micros(), &output[..end]));
            output.drain(..=end);
        }
    }
}
