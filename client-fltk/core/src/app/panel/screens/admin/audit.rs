//! The audit log.

use wire::v2::{Request, request};

use crate::admin::AuditEntry;
use crate::app::context::Context;
use crate::app::panel::common::{Listing, PAGE};
use crate::app::panel::page::{Content, List, Page, Row};
use crate::app::strings;
use crate::command::Command;

pub(super) struct AuditLog {
    entries: Listing<AuditEntry>,
}

impl AuditLog {
    pub(super) fn new() -> Self {
        let entries = Listing::new(|_, held: &[AuditEntry]| {
            Command::read(Request::Audit(request::Before {
                before: held.last().map_or(0, |last| last.id),
                limit: PAGE,
            }))
        });
        Self { entries }
    }
}

impl Page for AuditLog {
    fn title(&self, _: Context<'_>) -> String {
        strings::AUDIT_LOG.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        for day in self.entries.items().chunk_by(|one, next| !strings::is_other_day(one.time_ms, next.time_ms)) {
            rows.push(Row::heading(strings::day(day[0].time_ms, cx.now_ms)));
            rows.extend(day.iter().map(|entry| {
                Row::text(strings::audit_entry(&entry.wire())).tagged(strings::clock(entry.time_ms), false)
            }));
        }
        Content::rows(self.entries.rows(rows, strings::AUDIT_EMPTY.tr()))
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.entries)
    }
}
