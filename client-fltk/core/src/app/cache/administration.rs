//! What an administrator's client polls: the problems of the servers, and the number of open reports. Nodes push neither,
//! and most sites have no other monitoring.

use wire::v2::request;

use crate::admin::Health;
use crate::app::base::{Fetch, Output, Reply, Request};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::model::Model;

const HEALTH_POLL_MS: u64 = 30 * 1000;
const REPORTS_POLL_MS: u64 = 3 * 60 * 1000;

/// How long the banner stays away after the administrator has read the details, unless another problem arises.
const SNOOZE_MS: u64 = 24 * 60 * 60 * 1000;

/// Highest number of reports that is shown. The tab is narrow, and each report comes with its message.
const REPORT_COUNT_MAX: usize = 9;

#[derive(Debug, Default)]
pub(in crate::app) struct Administration {
    health: Fetch<Health>,
    /// The [`identity`] of each current problem that the administrator has read.
    read_problems: Vec<String>,
    read_ms: u64,
    report_count: usize,
    reports: Request,
    /// `None` unless an administrator is connected.
    schedule: Option<Schedule>,
}

/// Times of the next requests, in Unix milliseconds.
#[derive(Debug, Default)]
struct Schedule {
    health_ms: u64,
    reports_ms: u64,
}

impl Administration {
    /// The newest known state of the servers.
    pub(in crate::app) fn health(&self) -> Option<&Health> {
        self.health.value()
    }

    /// Text of the banner: the first sentence of the most urgent problem.
    pub(in crate::app) fn banner(&self, now_ms: u64) -> Option<String> {
        self.schedule.as_ref()?;
        let problems = &self.health()?.problems;
        let (first, others) = problems.split_first()?;
        let are_all_read = problems.iter().all(|problem| self.read_problems.contains(&identity(problem)));
        if are_all_read && now_ms < self.read_ms + SNOOZE_MS {
            return None;
        }
        Some(strings::server_problems(&strings::sentence(title(first)), others.len() as u64))
    }

    pub(super) fn report_badge(&self) -> Option<String> {
        match self.report_count {
            0 => None,
            count @ ..=REPORT_COUNT_MAX => Some(count.to_string()),
            _ => Some(format!("{REPORT_COUNT_MAX}+")),
        }
    }

    pub(super) fn set_report_count(&mut self, count: usize) {
        self.report_count = count;
        self.reports = Request::default();
    }

    /// Stores the health report that the administrator is viewing, and hides the banner for the problems in it.
    pub(super) fn mark_read(&mut self, health: Health, now_ms: u64) {
        self.read_problems = health.problems.iter().map(|problem| identity(problem)).collect();
        self.read_ms = now_ms;
        self.health.set(health);
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply) {
        if let Some(health) = self.health.handle_reply(reply) {
            self.read_problems.retain(|read| health.problems.iter().any(|problem| identity(problem) == *read));
        }
        if let Some(Ok(Answer::Reports(page))) = self.reports.claim(reply) {
            self.report_count = page.items.len();
        }
    }

    /// Sends the requests, if an administrator has just connected or their interval has passed.
    pub(super) fn poll(&mut self, model: &Model, now_ms: u64, out: &mut Output) {
        if !model.is_admin() || !model.link.has_majority() {
            self.schedule = None;
            return;
        }
        let schedule = self.schedule.get_or_insert_default();
        if schedule.reports_ms <= now_ms {
            schedule.reports_ms = now_ms + REPORTS_POLL_MS;
            let newest = request::Before { before: 0, limit: REPORT_COUNT_MAX as u64 + 1 };
            self.reports.ask(Command::read(wire::v2::Request::Reports(newest)), out);
        }
        if schedule.health_ms <= now_ms {
            schedule.health_ms = now_ms + HEALTH_POLL_MS;
            self.health.ask(Command::health(), out);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.schedule.as_ref().map(|schedule| schedule.health_ms.min(schedule.reports_ms))
    }
}

fn title(problem: &str) -> &str {
    problem.split_once(". ").map_or(problem, |(first, _)| first)
}

/// What identifies a problem from one request to the next: its title without measurements.
fn identity(problem: &str) -> String {
    title(problem).split(' ').filter(|word| !word.starts_with(char::is_numeric)).collect()
}
