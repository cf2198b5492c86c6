//! The event queue: virtual time, scheduled events and blocked threads.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use fastrand::Rng;

/// Result of a system call: its value, or an `errno`.
pub(crate) type Outcome<T> = Result<T, i32>;

/// Maximum normal wake-up latency of a thread. The random latency determines the order of threads.
const WAKE_TIME: Duration = Duration::from_micros(60);

/// Maximum latency for one in [`LATE_WAKE_ODDS`] wake-ups, as on a busy machine.
const LATE_WAKE_TIME: Duration = Duration::from_millis(8);
const LATE_WAKE_ODDS: u32 = 200;

#[derive(Debug, Clone)]
pub(crate) enum Event {
    /// The thread with this number gets a time slice.
    Schedule(usize),
    Datagram {
        from: SocketAddrV4,
        to: SocketAddrV4,
        bytes: Vec<u8>,
    },
    /// The oldest unsent segment of this socket arrives, or is lost.
    Segment(usize),
}

/// What a thread can block on, identified by number or address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Awaited {
    Time,
    Futex(usize),
    Socket(usize),
    Poller(usize),
    EndOfThread(usize),
    EndOfProcess(usize),
    /// The process has run for this many time slices.
    SliceOfProcess(usize, u64),
}

/// Key of an event in the queue: its time, and a sequence number that breaks ties.
type Slot = (Duration, u64);

pub(crate) struct EventQueue {
    pub(crate) now: Duration,
    pub(crate) rng: Rng,
    events: BTreeMap<Slot, Event>,
    scheduled: u64,
    /// Blocked threads, keyed by what they wait for.
    waiting: BTreeSet<(Awaited, usize)>,
    /// Next time slice of each thread, if one is scheduled.
    slices: Vec<Option<Slot>>,
}

impl EventQueue {
    pub(crate) fn new(seed: u64) -> Self {
        let (events, waiting, slices) = Default::default();
        EventQueue { now: Duration::ZERO, rng: Rng::with_seed(seed), events, scheduled: 0, waiting, slices }
    }

    /// Returns a random duration of at most `most`.
    pub(crate) fn up_to(&mut self, most: Duration) -> Duration {
        Duration::from_nanos(self.rng.u64(..=most.as_nanos() as u64))
    }

    pub(crate) fn schedule(&mut self, after: Duration, event: Event) -> Slot {
        self.scheduled += 1;
        let slot = (self.now.saturating_add(after), self.scheduled);
        self.events.insert(slot, event);
        slot
    }

    /// Arrival time of the last datagram from `host` that is still in flight.
    pub(crate) fn last_arrival_from(&self, host: Ipv4Addr) -> Option<Duration> {
        let is_from_host = |event: &Event| matches!(event, Event::Datagram { from, .. } if *from.ip() == host);
        self.events.iter().rfind(|(_, event)| is_from_host(event)).map(|((at, _), _)| *at)
    }

    /// Pops the next event, and advances the clock to it.
    pub(crate) fn next(&mut self) -> Option<Event> {
        let ((at, _), event) = self.events.pop_first()?;
        self.now = self.now.max(at);
        Some(event)
    }

    /// Schedules a thread to run shortly after `time`, replacing any earlier schedule.
    pub(crate) fn run_after(&mut self, thread: usize, time: Duration) {
        let most = if self.rng.u32(..LATE_WAKE_ODDS) == 0 { LATE_WAKE_TIME } else { WAKE_TIME };
        let after = time.saturating_add(self.up_to(most));
        let slot = self.schedule(after, Event::Schedule(thread));
        self.slices.resize(self.slices.len().max(thread + 1), None);
        if let Some(earlier) = self.slices[thread].replace(slot) {
            self.events.remove(&earlier);
        }
    }

    pub(crate) fn begin_wait(&mut self, thread: usize, awaited: Awaited, deadline: Option<Duration>) {
        self.waiting.insert((awaited, thread));
        if let Some(deadline) = deadline {
            self.run_after(thread, deadline.saturating_sub(self.now));
        }
    }

    /// Returns whether the thread was woken. Otherwise its deadline has passed.
    pub(crate) fn end_wait(&mut self, thread: usize, awaited: Awaited) -> bool {
        !self.waiting.remove(&(awaited, thread))
    }

    /// Wakes at most `most` threads that wait for `awaited`, and returns how many it woke.
    pub(crate) fn wake(&mut self, awaited: Awaited, most: usize) -> usize {
        let mut woken = 0;
        while woken < most
            && let Some(&(_, thread)) = self.waiting.range((awaited, 0)..=(awaited, usize::MAX)).next()
        {
            self.waiting.remove(&(awaited, thread));
            self.run_after(thread, Duration::ZERO);
            woken += 1;
        }
        woken
    }

    pub(crate) fn wake_all(&mut self, awaited: Awaited) {
        self.wake(awaited, usize::MAX);
    }
}
