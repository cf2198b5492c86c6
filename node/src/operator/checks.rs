//! Runs the checks of `node doctor` inside the server, for the Servers page of the clients.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use node_base::env::Clock;
use node_storage::lower_thread_priority;
use wire::replication::rpc::NodeFinding;
use wire::v2::admin::Severity;

use super::doctor::{self, Finding};
use crate::backup::schedule::BACKUP_NICE;

/// Time for which findings are reused after they were first fetched. The checks make a test write and read the newest
/// backup, so they are not cheap.
const FINDINGS_LIFETIME: Duration = Duration::from_secs(10);

/// Time for which findings wait to be fetched. A browser lets a background tab poll only once a minute.
const UNFETCHED_LIFETIME: Duration = Duration::from_secs(70);

/// The latest findings. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Checks(Arc<Mutex<Progress>>);

/// What the checks have found so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Progress {
    /// Whether the checks are running, so that newer findings will follow.
    pub(super) is_running: bool,
    /// The findings of the last run. Empty while the checks are running.
    pub(super) findings: Vec<NodeFinding>,
    expires: Option<Instant>,
}

impl Progress {
    fn completed(findings: Vec<NodeFinding>, now: Instant) -> Progress {
        Progress { is_running: false, findings, expires: Some(now + UNFETCHED_LIFETIME) }
    }

    /// Notes a request for the findings, and drops them if they have expired. Returns whether the checks must be started.
    fn handle_request(&mut self, now: Instant) -> bool {
        if let Some(expires) = self.expires.filter(|&expires| now < expires) {
            self.expires = Some(expires.min(now + FINDINGS_LIFETIME));
            return false;
        }
        self.findings.clear();
        !self.is_running
    }
}

impl Checks {
    /// Begins to check the server in `directory`, unless that is under way or was just done. It does not block.
    pub(super) fn request(&self, directory: &Path, clock: Clock) -> Progress {
        let mut progress = self.lock();
        if progress.handle_request(clock.monotonic()) {
            let checks = self.clone();
            let directory = directory.to_owned();
            let thread = thread::Builder::new().name("doctor".into()).spawn(move || checks.run(&directory, clock));
            progress.is_running = thread.inspect_err(|error| tracing::warn!(%error, "cannot run the checks")).is_ok();
        }
        progress.clone()
    }

    fn run(&self, directory: &Path, clock: Clock) {
        lower_thread_priority(BACKUP_NICE);
        let findings = doctor::examine(directory).findings.into_iter().map(for_peers).collect();
        *self.lock() = Progress::completed(findings, clock.monotonic());
    }

    fn lock(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn for_peers(Finding { what, fine, advice, text }: Finding) -> NodeFinding {
    let severity = match (fine, advice) {
        (false, _) => Severity::Problem,
        (true, true) => Severity::Advice,
        (true, false) => Severity::Fine,
    };
    NodeFinding { label: what, severity, text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_wait_for_a_late_poll_and_age_from_then() {
        let completed = Clock::system().monotonic();
        let finding = NodeFinding { label: "fsync".into(), severity: Severity::Problem, text: "slow".into() };
        let mut progress = Progress::completed(vec![finding], completed);
        assert!(progress.clone().handle_request(completed + UNFETCHED_LIFETIME));

        for (seconds, has_expired) in [(30, false), (39, false), (40, true)] {
            assert_eq!(progress.handle_request(completed + Duration::from_secs(seconds)), has_expired);
            assert_eq!(progress.findings.is_empty(), has_expired);
        }
    }
}
