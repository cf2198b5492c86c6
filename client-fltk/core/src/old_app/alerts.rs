//! Problems of the servers, for the administrators' banner. Most sites have no other monitoring.

use wire::v2::{Request, request};

use super::{Cmd, Purpose, strings};
use crate::admin::Health;
use crate::command::Command;
use crate::model::Model;

/// Interval between requests.
const POLL_MS: u64 = 30 * 1000;

/// How long the banner stays away after the administrator has read the details, unless another problem arises.
const SNOOZE_MS: u64 = 24 * 60 * 60 * 1000;

/// The problems as they were last fetched.
#[derive(Debug, Default)]
pub(super) struct Alerts {
    problems: Vec<String>,
    /// The [`key`] of each current problem that the administrator has read.
    read: Vec<String>,
    read_ms: u64,
    /// Time of the next request, in Unix milliseconds; `None` unless an administrator is connected.
    pub(super) due_ms: Option<u64>,
}

impl Alerts {
    /// Text of the banner: the first sentence of the most urgent problem.
    pub(super) fn banner(&self, now_ms: u64) -> Option<String> {
        let (first, others) = self.problems.split_first()?;
        let is_snoozed =
            self.problems.iter().all(|it| self.read.contains(&key(it))) && now_ms < self.read_ms + SNOOZE_MS;
        let title = strings::sentence(title(first));
        (!is_snoozed && self.due_ms.is_some()).then(|| strings::server_problems(&title, others.len() as u64))
    }

    pub(super) fn set(&mut self, health: &Health) {
        self.problems.clone_from(&health.problems);
        self.read.retain(|read| health.problems.iter().any(|it| key(it) == *read));
    }

    /// Takes problems that the administrator is looking at.
    pub(super) fn set_read(&mut self, health: &Health, now_ms: u64) {
        (self.read, self.read_ms) = (health.problems.iter().map(|it| key(it)).collect(), now_ms);
        self.set(health);
    }

    /// Returns the request, if an administrator has just connected or the interval has passed.
    pub(super) fn poll(&mut self, model: &Model, now_ms: u64) -> Option<Cmd> {
        is_due(&mut self.due_ms, POLL_MS, model, now_ms)
            .then(|| Cmd::Ask(Command::read(Request::Health(request::Nothing {})), Purpose::Alerts))
    }
}

fn title(problem: &str) -> &str {
    problem.split_once(". ").map_or(problem, |(first, _)| first)
}

/// What identifies a problem from one request to the next: its title without measurements.
fn key(problem: &str) -> String {
    title(problem).split(' ').filter(|word| !word.starts_with(char::is_numeric)).collect()
}

/// Whether an administrator's periodic request is due. It then sets `due_ms` to the time of the next one.
pub(super) fn is_due(due_ms: &mut Option<u64>, interval_ms: u64, model: &Model, now_ms: u64) -> bool {
    if !model.is_admin() || !model.link.has_majority() {
        *due_ms = None;
        return false;
    }
    let is_due = due_ms.is_none_or(|due_ms| due_ms <= now_ms);
    if is_due {
        *due_ms = Some(now_ms + interval_ms);
    }
    is_due
}
