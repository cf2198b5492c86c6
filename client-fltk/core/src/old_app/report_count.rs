//! Number of open reports, for the administrators' tab. Nodes do not push reports, so it is polled.

use wire::v2::{Request, request};

use super::alerts::is_due;
use super::{Cmd, Purpose};
use crate::admin::{Page, Report};
use crate::command::Command;
use crate::model::Model;

/// Interval between requests.
const POLL_MS: u64 = 3 * 60 * 1000;

/// Highest number that is shown. The tab is narrow, and each report comes with its message.
const COUNT_MAX: usize = 9;

/// Number of open reports as it was last fetched.
#[derive(Debug, Default)]
pub struct ReportCount {
    count: usize,
    /// Time of the next request, in Unix milliseconds; `None` unless an administrator is connected.
    pub(super) due_ms: Option<u64>,
}

impl ReportCount {
    /// The number as it is shown: `2` or `9+`; `None` if there is no report.
    pub fn badge(&self) -> Option<String> {
        match self.count {
            0 => None,
            count @ ..=COUNT_MAX => Some(count.to_string()),
            _ => Some(format!("{COUNT_MAX}+")),
        }
    }

    /// Takes the number from the first page of the reports.
    pub(super) fn set(&mut self, page: &Page<Report>) {
        self.count = page.items.len();
    }

    /// Returns the request, if an administrator has just connected or the interval has passed.
    pub(super) fn poll(&mut self, model: &Model, now_ms: u64) -> Option<Cmd> {
        let query = Request::Reports(request::Before { before: 0, limit: COUNT_MAX as u64 + 1 });
        is_due(&mut self.due_ms, POLL_MS, model, now_ms).then(|| Cmd::Ask(Command::read(query), Purpose::ReportCount))
    }
}
