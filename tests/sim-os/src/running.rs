//! The running simulated thread: kernel access, blocking and preemption.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use libc::EAGAIN;

use crate::event_queue::{Awaited, Outcome};
use crate::kernel::Kernel;
use crate::stack::suspend;

/// One in this many calls with side effects ends the thread's time slice.
const PREEMPTION_ODDS: u32 = 8;

thread_local! {
    /// Set on simulated threads only.
    pub(crate) static KERNEL: Cell<Option<&'static RefCell<Kernel>>> = const { Cell::new(None) };
}

/// Whether the caller is a simulated program. Calls of the kernel itself, such as those of a panic, are real ones.
pub(crate) fn is_simulated() -> bool {
    KERNEL.get().is_some_and(|kernel| kernel.try_borrow_mut().is_ok())
}

pub(crate) fn with<T>(call: impl FnOnce(&mut Kernel) -> T) -> T {
    call(&mut KERNEL.get().expect("the caller runs inside the simulation").borrow_mut())
}

/// The virtual time at which this timeout expires.
pub(crate) fn deadline(timeout: Option<Duration>) -> Option<Duration> {
    with(|kernel| kernel.events.now.checked_add(timeout?))
}

/// Lets other threads run. Returns true when this one is woken, and false after the deadline.
pub(crate) fn wait(awaited: Awaited, deadline: Option<Duration>) -> bool {
    with(|kernel| kernel.events.begin_wait(kernel.thread, awaited, deadline));
    suspend();
    with(|kernel| kernel.events.end_wait(kernel.thread, awaited))
}

pub(crate) fn sleep(time: Duration) {
    wait(Awaited::Time, deadline(Some(time)));
}

/// Repeats a call whenever `awaited` changes, until its result is not `EAGAIN` or the timeout is over.
pub(crate) fn retry<T>(
    awaited: Awaited,
    timeout: Option<Duration>,
    mut call: impl FnMut(&mut Kernel) -> Outcome<T>,
) -> Outcome<T> {
    let (deadline, mut may_wait) = (deadline(timeout), timeout != Some(Duration::ZERO));
    loop {
        match with(&mut call) {
            Err(EAGAIN) if may_wait => may_wait = wait(awaited, deadline),
            outcome => return outcome,
        }
    }
}

/// Sometimes lets other threads run, so that they, or a crash, come between two calls of this one.
///
/// The caller must not hold a libc mutex. Those are real, and blocking on one would stall the whole simulation.
pub(crate) fn allow_preemption() {
    if with(|kernel| kernel.events.rng.u32(..PREEMPTION_ODDS) == 0) {
        sleep(Duration::ZERO);
    }
}
