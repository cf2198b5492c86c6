//! Virtual time: the events that are due, and the threads that wait for something.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddrV4;
use std::time::Duration;

use fastrand::Rng;

/// Result of a call: its value, or the number for `errno`.
pub(crate) type Outcome<T> = Result<T, i32>;

/// Longest usual time between the waking of a thread and its turn. The draw decides the order of threads.
const WAKE_TIME: Duration = Duration::from_micros(60);

/// Longest time for one in [`LATE_WAKE_ODDS`] wakings, as on a machine that has other work.
const LATE_WAKE_TIME: Duration = Duration::from_millis(8);
const LATE_WAKE_ODDS: u32 = 200;

#[derive(Debug, Clone)]
pub(crate) enum Event {
    /// The thread with this number runs.
    Turn(usize),
    Datagram {
        from: SocketAddrV4,
        to: SocketAddrV4,
        bytes: Vec<u8>,
    },
    /// The oldest unsent segment of this socket arrives, or is lost.
    Segment(usize),
}

/// Things that a thread can wait for, each by its number or address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Awaited {
    Time,
    Futex(usize),
    Socket(usize),
    Poller(usize),
    EndOfThread(usize),
    EndOfProcess(usize),
    /// The process has had so many turns.
    TurnOfProcess(usize, u64),
}

/// Place of an event in the agenda: its time, and a number that orders the events of one time.
type Slot = (Duration, u64);

pub(crate) struct Agenda {
    pub(crate) now: Duration,
    pub(crate) rng: Rng,
    events: BTreeMap<Slot, Event>,
    planned: u64,
    /// Threads by the thing that they wait for.
    waiting: BTreeSet<(Awaited, usize)>,
    /// Next turn of each thread, if it has one.
    turns: Vec<Option<Slot>>,
}

impl Agenda {
    pub(crate) fn new(seed: u64) -> Self {
        let (events, waiting, turns) = Default::default();
        Agenda { now: Duration::ZERO, rng: Rng::with_seed(seed), events, planned: 0, waiting, turns }
    }

    /// Draws a time of at most this length.
    pub(crate) fn up_to(&mut self, most: Duration) -> Duration {
        Duration::from_nanos(self.rng.u64(..=most.as_nanos() as u64))
    }

    pub(crate) fn plan(&mut self, after: Duration, event: Event) -> Slot {
        self.planned += 1;
        let slot = (self.now.saturating_add(after), self.planned);
        self.events.insert(slot, event);
        slot
    }

    /// Takes the next event, and moves the time there.
    pub(crate) fn next(&mut self) -> Option<Event> {
        let ((at, _), event) = self.events.pop_first()?;
        self.now = self.now.max(at);
        Some(event)
    }

    /// Gives a thread its turn shortly after this time, in place of any other.
    pub(crate) fn run_after(&mut self, thread: usize, time: Duration) {
        let most = if self.rng.u32(..LATE_WAKE_ODDS) == 0 { LATE_WAKE_TIME } else { WAKE_TIME };
        let after = time.saturating_add(self.up_to(most));
        let slot = self.plan(after, Event::Turn(thread));
        self.turns.resize(self.turns.len().max(thread + 1), None);
        if let Some(earlier) = self.turns[thread].replace(slot) {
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

    /// Wakes at most so many of the threads that wait for this, and returns their number.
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
