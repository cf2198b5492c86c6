//! What an administrator's client polls: the problems of the servers, and the number of open reports. Nodes push neither,
//! and most sites have no other monitoring.

use std::collections::BTreeSet;

use wire::v2::Code;

use crate::admin::Health;
use crate::app::base::{Fetch, Output, Reply};
use crate::app::strings;
use crate::command::Command;
use crate::model::Model;

const HEALTH_POLL_MS: u64 = 30 * 1000;

/// How long the banner stays away after the administrator has read the details, unless another problem arises.
const SNOOZE_MS: u64 = 24 * 60 * 60 * 1000;

/// Highest number of reports that the narrow tab shows.
const REPORT_COUNT_MAX: u64 = 9;

#[derive(Debug, Default)]
pub(in crate::app) struct Administration {
    health: Fetch<Health>,
    /// The [`identity`] of each current problem that the administrator has read.
    read_problems: Vec<String>,
    read_ms: u64,
    report_count: u64,
    needs_enrolment: bool,
    /// Time of the next request, in Unix milliseconds; `None` unless an administrator is connected.
    next_poll_ms: Option<u64>,
}

/// The servers' states and problems, without measurements. When it changes, earlier checks are out of date.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::app) struct Situation {
    online: BTreeSet<String>,
    voters: BTreeSet<String>,
    problems: BTreeSet<String>,
}

impl Situation {
    pub(in crate::app) fn of(health: &Health) -> Self {
        Self {
            online: health.nodes.iter().filter(|node| node.online).map(|node| node.name.clone()).collect(),
            voters: health.nodes.iter().filter(|node| node.voter).map(|node| node.name.clone()).collect(),
            problems: health.problems.iter().map(|problem| identity(problem)).collect(),
        }
    }
}

impl Administration {
    /// The newest known state of the servers.
    pub(in crate::app) fn health(&self) -> Option<&Health> {
        self.health.value()
    }

    /// Text of the banner: the first sentence of the most urgent problem.
    pub(in crate::app) fn banner(&self, now_ms: u64) -> Option<String> {
        self.next_poll_ms?;
        let problems = &self.health()?.problems;
        let (first, others) = problems.split_first()?;
        let are_all_read = problems.iter().all(|problem| self.read_problems.contains(&identity(problem)));
        if are_all_read && now_ms < self.read_ms + SNOOZE_MS {
            return None;
        }
        Some(strings::server_problems(&strings::error(title(first)), others.len() as u64))
    }

    /// Whether the user is an administrator who lacks a second factor that the policy requires.
    pub(in crate::app) fn needs_enrolment(&self) -> bool {
        self.needs_enrolment && self.next_poll_ms.is_some()
    }

    /// Number of open reports.
    pub(in crate::app) fn report_count(&self) -> u64 {
        self.report_count
    }

    pub(super) fn report_badge(&self) -> Option<String> {
        match self.report_count {
            0 => None,
            count @ ..=REPORT_COUNT_MAX => Some(count.to_string()),
            _ => Some(format!("{REPORT_COUNT_MAX}+")),
        }
    }

    pub(super) fn set_report_count(&mut self, count: u64) {
        self.report_count = count;
    }

    /// Stores the health report that the administrator is viewing, and hides the banner for the problems in it.
    pub(super) fn mark_read(&mut self, health: Health, now_ms: u64) {
        self.read_problems = health.problems.iter().map(|problem| identity(problem)).collect();
        self.read_ms = now_ms;
        self.set_health(health);
    }

    /// Stores a health report. A problem that has ended counts as unread if it returns.
    pub(super) fn set_health(&mut self, health: Health) {
        self.read_problems.retain(|read| health.problems.iter().any(|problem| identity(problem) == *read));
        self.report_count = health.open_reports;
        self.needs_enrolment = false;
        self.health.set(health);
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply) {
        let refusal_code = reply.refusal_code();
        let was_loading = self.health.is_loading();
        if let Some(health) = self.health.handle_reply(reply).cloned() {
            self.set_health(health);
        } else if was_loading && !self.health.is_loading() && refusal_code == Some(Code::EnrolmentNeeded) {
            self.needs_enrolment = true;
        }
    }

    /// Sends the request, if an administrator has just connected or its interval has passed.
    pub(super) fn poll(&mut self, model: &Model, now_ms: u64, out: &mut Output) {
        if !model.is_admin() || !model.link.has_majority() {
            self.next_poll_ms = None;
            return;
        }
        if self.next_poll_ms.is_none_or(|time_ms| time_ms <= now_ms) {
            self.next_poll_ms = Some(now_ms + HEALTH_POLL_MS);
            self.health.ask(Command::health(), out);
        }
    }

    /// Makes the next request due at once.
    pub(super) fn refresh(&mut self) {
        self.next_poll_ms = self.next_poll_ms.map(|_| 0);
    }

    /// Asks again after a login, which may have included the enrolment of a second factor.
    pub(super) fn handle_login(&mut self) {
        self.needs_enrolment = false;
        self.refresh();
    }

    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.next_poll_ms
    }
}

fn title(problem: &str) -> &str {
    problem.split_once(". ").map_or(problem, |(first, _)| first)
}

/// What identifies a problem from one request to the next: its title without measurements.
fn identity(problem: &str) -> String {
    title(problem).split(' ').filter(|word| !word.starts_with(char::is_numeric)).collect()
}
