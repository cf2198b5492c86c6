//! Chaos tests: campaigns of random faults against a real cluster under load.
//!
//! * [`schedule`]: the faults with their victims and times, derived from the seed alone.
//! * [`campaign`]: injects the faults and measures the write gaps. The longer faults have their own files: `absence`,
//!   `members` (blank nodes that join) and `rollback` (rolled-back data directories).
//! * [`workload`], [`gate`]: clients that write continuously and record the replies.
//! * `devices`: clients on the client library, which must never be logged out.
//! * [`watch`]: checks that the term and the indexes in the live status of a node never decrease.
//! * [`accounts`] and [`harness::oracle`]: compare the recorded replies with every database at the end.
//! * [`report`]: the results of a campaign.
//!
//! [`crashes`] is a second tool. It simulates power loss after every disk call.

mod absence;
pub mod accounts;
pub mod campaign;
pub mod crashes;
mod devices;
pub mod gate;
mod members;
pub mod report;
mod rollback;
pub mod schedule;
pub mod watch;
pub mod workload;

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, PoisonError};

use harness::pass;

/// Violations found so far. Clones share one list.
#[derive(Debug, Clone, Default)]
pub struct Violations(Arc<Mutex<Vec<String>>>);

/// Number of violations that are kept. One fault may violate a rule at every further check.
const VIOLATIONS_KEPT: usize = 20;

impl Violations {
    /// Adds a violation, and prints it at once.
    pub fn report(&self, what: String) {
        let mut found = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if found.len() < VIOLATIONS_KEPT {
            eprintln!("\nVIOLATION: {what}");
            found.push(what);
        }
    }

    /// Runs a check that panics when it fails, and turns the panic into a violation.
    pub fn guard(&self, work: impl FnOnce()) {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(work)) {
            self.report(panic_text(&*panic));
        }
    }

    /// Whether no violation was found so far.
    pub fn is_empty(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    /// All violations that were kept.
    pub fn list(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> String {
    match (panic.downcast_ref::<String>(), panic.downcast_ref::<&str>()) {
        (Some(text), _) => text.clone(),
        (_, Some(text)) => (*text).into(),
        _ => "a panic without a message".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_is_reported_as_a_violation() {
        let found = Violations::default();
        found.guard(|| {});
        assert!(found.is_empty());
        found.guard(|| panic!("wrong by {}", 2));
        assert_eq!(found.list(), ["wrong by 2"]);
    }
}
