//! Counts the parser's work in tests, so that its complexity can be checked without a clock.
//!
//! Every loop of the parser that could pass over the same text again and again must call [`add`].

#[cfg(test)]
use std::cell::Cell;

#[cfg(test)]
thread_local! {
    static STEPS: Cell<usize> = const { Cell::new(0) };
}

/// Records that the parser has examined or copied `steps` more bytes or characters.
#[cfg(test)]
pub(super) fn add(steps: usize) {
    STEPS.set(STEPS.get() + steps);
}

/// Does nothing: the parser's work is counted only in tests.
#[cfg(not(test))]
pub(super) fn add(_steps: usize) {}

/// Returns the number of steps that this thread has recorded since the last call.
#[cfg(test)]
pub(super) fn take() -> usize {
    STEPS.take()
}
