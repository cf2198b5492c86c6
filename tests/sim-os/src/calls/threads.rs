//! Threads, futexes, clocks and random bytes.

use std::time::Duration;

use libc::{EAGAIN, ENOSYS, ETIMEDOUT, c_char, c_void, timespec};

use super::define::{calls, output};
use crate::event_queue::{Awaited, Outcome};
use crate::running::{self, deadline, retry, wait, with};

/// Initial value of the monotonic clocks. It is large because programs subtract from it.
const UPTIME: Duration = Duration::from_secs(1_000_000);

type Start = extern "C" fn(*mut c_void) -> *mut c_void;

calls! {
    fn pthread_create(thread: *mut usize, attributes: *const c_void, start: Start, argument: *mut c_void) -> i32 => {
        *thread = with(|kernel| kernel.spawn(kernel.process(), Box::new(move || _ = start(argument))));
        Ok(0)
    };
    fn pthread_join(thread: usize, result: *mut c_void) -> i32 =>
        retry(Awaited::EndOfThread(thread), None, |kernel| kernel.threads[thread].has_ended.then_some(0).ok_or(EAGAIN));
    fn pthread_detach(thread: usize) -> i32 => Ok(0);
    fn pthread_setname_np(thread: usize, name: *const c_char) -> i32 => Ok(0);
    // The real function would describe the stack of the lender thread.
    fn pthread_getattr_np(thread: usize, attributes: *mut c_void) -> i32 => Ok(ENOSYS);
    fn nice(by: i32) -> i32 => Ok(0);
    // All processes share one pid. Otherwise SQLite would mistake each process switch for a fork.
    fn getpid() -> i32 => Ok(1);
    fn sched_getaffinity(process: i32, size: usize, set: *mut c_void) -> i32 => {
        let set = output(set, size);
        set.fill(0);
        set[0] = 0b11;
        Ok(0)
    };

    fn syscall(number: i64, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> usize => match number {
        libc::SYS_futex => futex(a, b as i32, c as u32, d as *const timespec),
        libc::SYS_getrandom => Ok(getrandom(a as *mut c_void, b, 0)),
        _ => Err(ENOSYS),
    };
    fn getrandom(buffer: *mut c_void, count: usize, flags: u32) -> usize => {
        with(|kernel| kernel.events.rng.fill(output(buffer, count)));
        Ok(count)
    };

    fn clock_gettime(clock: i32, time: *mut timespec) -> i32 => {
        let now = read_clock(clock);
        *time = timespec { tv_sec: now.as_secs() as i64, tv_nsec: now.subsec_nanos().into() };
        Ok(0)
    };
    fn time(copy: *mut i64) -> i64 => {
        let now = read_clock(libc::CLOCK_REALTIME).as_secs() as i64;
        if let Some(copy) = copy.as_mut() {
            *copy = now;
        }
        Ok(now)
    };
    fn sched_yield() -> i32 => sleep(Duration::ZERO);
    fn usleep(microseconds: u32) -> i32 => sleep(Duration::from_micros(microseconds.into()));
    fn nanosleep(time: *const timespec, rest: *mut timespec) -> i32 => sleep(duration(&*time));
    fn clock_nanosleep(clock: i32, flags: i32, time: *const timespec, rest: *mut timespec) -> i32 => {
        let since = if flags == libc::TIMER_ABSTIME { read_clock(clock) } else { Duration::ZERO };
        sleep(duration(&*time).saturating_sub(since))
    };
}

/// Reading the clock takes no virtual time, so extra logging does not change a run.
fn read_clock(clock: i32) -> Duration {
    with(|kernel| if clock == libc::CLOCK_REALTIME { kernel.time_of_day() } else { UPTIME + kernel.events.now })
}

fn duration(time: &timespec) -> Duration {
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

fn sleep(time: Duration) -> Outcome<i32> {
    running::sleep(time);
    Ok(0)
}

unsafe fn futex(address: usize, operation: i32, value: u32, time: *const timespec) -> Outcome<usize> {
    let deadline = match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE => return Ok(with(|kernel| kernel.events.wake(Awaited::Futex(address), value as usize))),
        libc::FUTEX_WAIT => deadline(time.as_ref().map(duration)),
        libc::FUTEX_WAIT_BITSET => time.as_ref().map(|time| duration(time).saturating_sub(UPTIME)),
        _ => return Err(ENOSYS),
    };
    if *(address as *const u32) != value {
        return Err(EAGAIN);
    }
    if wait(Awaited::Futex(address), deadline) { Ok(0) } else { Err(ETIMEDOUT) }
}
