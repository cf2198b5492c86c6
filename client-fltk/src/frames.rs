//! Frame timing for `cargo xtask bench client`. Off unless `--frames` is given.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use client_native::env::Clock;

/// Measured durations, by kind; empty if nothing is measured.
#[derive(Debug, Clone, Default)]
pub(crate) struct Frames(Option<Rc<RefCell<Measured>>>);

#[derive(Debug)]
struct Measured {
    clock: Clock,
    frames: Vec<(&'static str, Duration)>,
    /// Duration of all turns since the last drawing.
    turns: Duration,
    has_drawn: bool,
}

/// Kind of a turn of the loop, which handles events and lays out the window.
pub(crate) const TURN: &str = "turn";

/// Kind of one drawing of the messages.
pub(crate) const DRAW: &str = "draw";

/// Kind of both together, which is the time that the user waits.
const FRAME: &str = "frame";

/// Kind of the first of those, which opens a conversation and loads the fonts that its messages need.
const FIRST_FRAME: &str = "first_frame";

/// Durations that are kept. Later ones are dropped.
const FRAMES_MAX: usize = 1_000_000;

impl Frames {
    /// Starts to measure.
    pub(crate) fn measured() -> Self {
        Self(Some(Rc::new(RefCell::new(Measured {
            clock: Clock::start(),
            frames: Vec::new(),
            turns: Duration::ZERO,
            has_drawn: false,
        }))))
    }

    /// Runs a function and keeps its duration.
    pub(crate) fn measure<T>(&self, what: &'static str, run: impl FnOnce() -> T) -> T {
        let Some(measured) = &self.0 else { return run() };
        let clock = measured.borrow().clock;
        let begin = clock.elapsed();
        let result = run();
        let took = clock.elapsed() - begin;
        let mut measured = measured.borrow_mut();
        if measured.frames.len() < FRAMES_MAX {
            measured.frames.push((what, took));
            if what == DRAW {
                let frame = std::mem::take(&mut measured.turns) + took;
                let kind = if std::mem::replace(&mut measured.has_drawn, true) { FRAME } else { FIRST_FRAME };
                measured.frames.push((kind, frame));
            } else if what == TURN {
                measured.turns += took;
            }
        }
        result
    }

    /// Reports the count, median, p99 and maximum of each kind, as JSON.
    pub(crate) fn report(&self) -> Option<String> {
        let measured = self.0.as_ref()?.borrow();
        let kinds: BTreeSet<_> = measured.frames.iter().map(|(what, _)| *what).collect();
        let of = |kind: &str| {
            let mut times: Vec<_> =
                measured.frames.iter().filter(|(what, _)| *what == kind).map(|(_, took)| took.as_micros()).collect();
            times.sort_unstable();
            let at = |percent: usize| times[(times.len() - 1) * percent / 100] as u64;
            let median = at(50);
            let p99 = at(99);
            let longest = at(100);
            serde_json::json!({ "frames": times.len(), "median_us": median, "p99_us": p99, "longest_us": longest })
        };
        let report: serde_json::Map<_, _> = kinds.into_iter().map(|kind| (kind.to_owned(), of(kind))).collect();
        Some(serde_json::Value::Object(report).to_string())
    }
}
