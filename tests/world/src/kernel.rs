//! Machines with their processes, threads and descriptors. Nothing here waits: a call that would wait returns `EAGAIN`.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use libc::{EBADF, ENOTSOCK, EPOLLERR, EPOLLHUP, EPOLLIN};

use crate::agenda::{Agenda, Awaited, Event, Outcome};
use crate::disk::Disk;
use crate::network::Network;

/// Lowest descriptor of this kernel. Those below it belong to the real one.
pub(crate) const FIRST_DESCRIPTOR: i32 = 1 << 24;

/// Time of day at which every run begins, since 1970: the first of March 2030.
const BEGINNING: Duration = Duration::from_secs(1_898_553_600);

/// The time of day that a machine shows. Its monotonic clock is always right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WallClock {
    /// The clock is ahead by so much, and right with zero.
    Ahead(Duration),
    /// The clock is behind by so much, and shows 1970 at worst.
    Behind(Duration),
    /// The clock stands still at this time of the run.
    StoppedAt(Duration),
}

pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) disk: Disk,
    pub(crate) clock: WallClock,
}

/// Address of a machine. It is one of loopback, so no packet could leave the real machine even by mistake.
pub(crate) fn address_of(host: usize) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + host as u32)
}

#[derive(Default)]
pub(crate) struct Program {
    pub(crate) host: usize,
    pub(crate) has_ended: bool,
    pub(crate) turns: u64,
    /// While it is frozen, the threads whose turn has come.
    pub(crate) held_back: Option<Vec<usize>>,
    /// The last line of its output, until that is complete.
    output: String,
}

pub(crate) struct Thread {
    pub(crate) program: usize,
    /// Its code, until its first turn.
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
    Bell(usize),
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

/// Receives the path of each file whose flush has ended.
pub(crate) type FlushObserver = Rc<dyn Fn(&Path)>;

pub(crate) struct Kernel {
    pub(crate) agenda: Agenda,
    pub(crate) network: Network,
    pub(crate) hosts: Vec<Host>,
    pub(crate) programs: Vec<Program>,
    pub(crate) threads: Vec<Thread>,
    /// The thread that has its turn.
    pub(crate) thread: usize,
    pub(crate) files: Vec<OpenFile>,
    /// For each poller, the descriptors that have had an edge since it was asked.
    pub(crate) pollers: Vec<Vec<(Object, i32)>>,
    pub(crate) interests: BTreeMap<(Object, i32), Interest>,
    /// Open descriptors with their programs. No number is used twice.
    descriptors: BTreeMap<i32, (usize, Object)>,
    pub(crate) opened: usize,
    pub(crate) trace: Vec<String>,
    pub(crate) flushed: FlushObserver,
}

impl Kernel {
    pub(crate) fn new(seed: u64, flushed: FlushObserver) -> Self {
        let (network, hosts, programs, threads, files, pollers, interests, descriptors, trace) = Default::default();
        let agenda = Agenda::new(seed);
        Kernel {
            agenda,
            network,
            hosts,
            programs,
            threads,
            thread: 0,
            files,
            pollers,
            interests,
            descriptors,
            opened: 0,
            trace,
            flushed,
        }
    }

    /// The program whose thread has its turn.
    pub(crate) fn program(&self) -> usize {
        self.threads[self.thread].program
    }

    /// The machine of that program.
    pub(crate) fn host(&self) -> usize {
        self.programs[self.program()].host
    }

    pub(crate) fn disk(&mut self) -> &mut Disk {
        let host = self.host();
        &mut self.hosts[host].disk
    }

    pub(crate) fn time_of_day(&self) -> Duration {
        match self.hosts[self.host()].clock {
            WallClock::Ahead(by) => BEGINNING + self.agenda.now + by,
            WallClock::Behind(by) => BEGINNING.saturating_sub(by) + self.agenda.now,
            WallClock::StoppedAt(at) => BEGINNING + at,
        }
    }

    pub(crate) fn add_host(&mut self, name: &str) -> usize {
        self.hosts.push(Host { name: name.to_owned(), disk: Disk::new(), clock: WallClock::Ahead(Duration::ZERO) });
        self.hosts.len() - 1
    }

    pub(crate) fn start(&mut self, host: usize, main: Box<dyn FnOnce()>) -> usize {
        self.network.without_power.remove(&address_of(host));
        self.programs.push(Program { host, ..Program::default() });
        let program = self.programs.len() - 1;
        self.spawn(program, main);
        program
    }

    pub(crate) fn spawn(&mut self, program: usize, body: Box<dyn FnOnce()>) -> usize {
        self.threads.push(Thread { program, body: Some(body), has_ended: false });
        let thread = self.threads.len() - 1;
        self.agenda.run_after(thread, Duration::ZERO);
        thread
    }

    /// Ends a program. Its threads never run again, so none of its values is dropped.
    pub(crate) fn kill(&mut self, program: usize) {
        self.programs[program].has_ended = true;
        let its = self.descriptors.iter().filter(|(_, (owner, _))| *owner == program);
        for descriptor in its.map(|(&descriptor, _)| descriptor).collect::<Vec<_>>() {
            self.close(descriptor).expect("it was just found");
        }
        self.agenda.wake_all(Awaited::EndOfProcess(program));
    }

    /// Moves time and packets until a thread has its turn. `None` if nothing will ever happen again.
    pub(crate) fn next_turn(&mut self) -> Option<usize> {
        loop {
            let changed = match self.agenda.next()? {
                Event::Turn(thread) if self.may_run(thread) => {
                    self.thread = thread;
                    return Some(thread);
                }
                Event::Turn(_) => None,
                Event::Datagram { from, to, bytes } => self.network.handle_datagram(from, to, bytes),
                Event::Segment(socket) => self.network.handle_segment(&mut self.agenda, socket),
            };
            if let Some(socket) = changed {
                self.agenda.wake_all(Awaited::Socket(socket));
                self.signal_edge(Object::Socket(socket));
            }
        }
    }

    fn may_run(&mut self, thread: usize) -> bool {
        let number = self.threads[thread].program;
        let program = &mut self.programs[number];
        if let Some(held_back) = &mut program.held_back {
            held_back.push(thread);
            return false;
        }
        program.turns += 1;
        self.agenda.wake_all(Awaited::TurnOfProcess(number, program.turns));
        !program.has_ended
    }

    /// Makes a new descriptor for the running program.
    pub(crate) fn open(&mut self, object: Object) -> i32 {
        let descriptor = FIRST_DESCRIPTOR + self.opened as i32;
        self.opened += 1;
        self.descriptors.insert(descriptor, (self.program(), object));
        descriptor
    }

    pub(crate) fn close(&mut self, descriptor: i32) -> Outcome<()> {
        let (_, object) = self.descriptors.remove(&descriptor).ok_or(EBADF)?;
        self.interests.remove(&(object, descriptor));
        if let Object::Socket(socket) = object
            && self.descriptors.values().all(|(_, other)| *other != object)
        {
            self.network.close(&mut self.agenda, socket);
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
            self.agenda.wake_all(Awaited::Poller(interest.poller));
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

    /// Adds output of the running program to the trace, with the time and the machine before each line.
    pub(crate) fn print(&mut self, text: &str) {
        let (program, name) = (self.program(), &self.hosts[self.host()].name);
        let (output, now) = (&mut self.programs[program].output, self.agenda.now);
        output.push_str(text);
        while let Some(end) = output.find('\n') {
            self.trace.push(format!("{:3}.{:06} {name:8} {}", now.as_secs(), now.subsec_micros(), &output[..end]));
            output.drain(..=end);
        }
    }
}
