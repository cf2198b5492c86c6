//! A simulated thread as a coroutine with thread-local storage of its own.
//!
//! std, tokio and libc keep their state in thread-local variables, and find them through one register. Only libc can
//! lay out that storage, so each coroutine has a real thread, the lender, that provides its storage and sleeps forever.
//! A switch then costs nanoseconds, whereas switching between real threads costs microseconds.

#![expect(unsafe_code, reason = "no safe interface sets the thread pointer")]

use std::arch::asm;
use std::cell::Cell;
use std::ffi::c_void;
use std::mem::{ManuallyDrop, MaybeUninit};
use std::os::unix::process::ExitStatusExt;
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitStatus;
use std::ptr;

use corosensei::stack::{DefaultStack, Stack as _};
use corosensei::{Coroutine, CoroutineResult, Yielder};

/// Size of a stack, as std gives it to its threads. Only the pages that are used take memory.
const STACK_BYTES: usize = 2 << 20;

/// Size of the stack of a lending thread, which also holds the storage.
const LENDER_STACK_BYTES: usize = 128 << 10;

thread_local! {
    static YIELDER: Cell<*const Yielder<(), ()>> = const { Cell::new(ptr::null()) };
}

pub(crate) struct Stack {
    /// Never dropped: a killed process runs no destructors, and others may hold references into its stack.
    coroutine: ManuallyDrop<Coroutine<(), (), ()>>,
    thread_pointer: usize,
}

impl Stack {
    pub(crate) fn new(body: impl FnOnce() + 'static) -> Self {
        let stack = DefaultStack::new(STACK_BYTES).expect("the system has memory for a stack");
        let coroutine = Coroutine::with_stack(stack, |yielder: &Yielder<(), ()>, ()| {
            YIELDER.set(yielder);
            // Otherwise the panic would propagate into the caller, with this thread's storage still active.
            panic::catch_unwind(AssertUnwindSafe(body)).unwrap_or_else(|_| std::process::abort());
        });
        Stack { coroutine: ManuallyDrop::new(coroutine), thread_pointer: borrow_storage() }
    }

    /// Runs the thread until it calls [`suspend`], or ends. Returns whether it has ended. A panic that leaves the thread
    /// aborts the process.
    // Inlined, the caller's thread-local variables could be looked up between the two changes of the pointer.
    #[inline(never)]
    pub(crate) fn resume(&mut self) -> bool {
        let own = thread_pointer();
        // SAFETY: the lender never runs again, so only this coroutine uses that storage.
        unsafe { set_thread_pointer(self.thread_pointer) };
        let result = self.coroutine.resume(());
        // SAFETY: this is the storage with which the caller came.
        unsafe { set_thread_pointer(own) };
        matches!(result, CoroutineResult::Return(()))
    }
}

/// Makes [`Stack::resume`] return, and returns at the next one.
pub(crate) fn suspend() {
    // SAFETY: the yielder lives as long as the coroutine, and no other code sees this storage.
    unsafe { YIELDER.get().as_ref() }.expect("only a simulated thread waits").suspend(());
}

/// Forks the real process with all its coroutines. Returns `None` in the child, and the child's status in the parent.
pub(crate) fn fork() -> Option<ExitStatus> {
    let mut status = 0;
    // SAFETY: the child lacks the lenders, which hold no lock, and has their storage.
    let copy = unsafe { libc::fork() };
    assert!(copy >= 0, "the system has a process");
    // SAFETY: `status` outlives the call.
    (copy > 0).then(|| unsafe { libc::waitpid(copy, &mut status, 0) })?;
    Some(ExitStatus::from_raw(status))
}

struct Loan {
    made: MaybeUninit<libc::sem_t>,
    thread_pointer: usize,
}

/// Starts a lender, and returns its thread pointer. A thread of std would not do, because std has used its storage.
fn borrow_storage() -> usize {
    extern "C" fn lend(loan: *mut c_void) -> *mut c_void {
        let loan = loan.cast::<Loan>();
        // SAFETY: the borrower keeps the loan, and does not read it, until the semaphore is posted.
        unsafe {
            (*loan).thread_pointer = thread_pointer();
            libc::sem_post((&raw mut (*loan).made).cast());
            loop {
                libc::pause();
            }
        }
    }
    let mut loan = Loan { made: MaybeUninit::uninit(), thread_pointer: 0 };
    let (loan, mut attributes, mut lender) = (&raw mut loan, MaybeUninit::uninit(), 0);
    // After a fork, libc would reuse a stack that it had allocated for the next thread, including the storage in it.
    let stack = ManuallyDrop::new(DefaultStack::new(LENDER_STACK_BYTES).expect("the system has memory for a stack"));
    // SAFETY: semaphore and attributes are initialised before they are used, and outlive the wait.
    unsafe {
        let made = (&raw mut (*loan).made).cast();
        libc::sem_init(made, 0, 0);
        libc::pthread_attr_init(attributes.as_mut_ptr());
        libc::pthread_attr_setstack(
            attributes.as_mut_ptr(),
            (stack.base().get() - LENDER_STACK_BYTES) as *mut c_void,
            LENDER_STACK_BYTES,
        );
        assert_eq!(
            libc::pthread_create(&mut lender, attributes.as_ptr(), lend, loan.cast()),
            0,
            "the system has a thread"
        );
        while libc::sem_wait(made) != 0 {}
        (*loan).thread_pointer
    }
}

fn thread_pointer() -> usize {
    let pointer;
    // SAFETY: reads a register. Linux permits the instruction on x86 since 5.9.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("rdfsbase {}", out(reg) pointer);
        #[cfg(target_arch = "aarch64")]
        asm!("mrs {}, tpidr_el0", out(reg) pointer);
    }
    pointer
}

/// Switches to other thread-local storage.
///
/// # Safety
/// `pointer` is that of a thread whose storage is not freed, and no other code uses its storage until the next call.
unsafe fn set_thread_pointer(pointer: usize) {
    // SAFETY: guaranteed by the caller.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("wrfsbase {}", in(reg) pointer);
        #[cfg(target_arch = "aarch64")]
        asm!("msr tpidr_el0, {}", in(reg) pointer);
    }
}
