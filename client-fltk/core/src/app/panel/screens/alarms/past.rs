//! The list of a room's alarms, from which each roll call is opened.

use wire::v2::alarm::without_prefix;

use super::roll_call::RollCall;
use crate::app::context::Context;
use crate::app::panel::common::Listing;
use crate::app::panel::page::{Content, List, Page, Press, Row};
use crate::app::strings;
use crate::command::Command;
use crate::format::Formatted;
use crate::model::alarm::RollCallSummary;

pub(in crate::app::panel) struct PastAlarms {
    room: u64,
    listing: Listing<RollCallSummary>,
}

impl PastAlarms {
    pub(in crate::app::panel) fn new(room: u64) -> Self {
        let listing = Listing::new(move |_, shown: &[RollCallSummary]| {
            Command::roll_calls(room, shown.last().map_or(0, |oldest| oldest.alarm.number))
        });
        Self { room, listing }
    }

    fn row(&self, listed: &RollCallSummary) -> Row {
        let alarm = listed.alarm.wire();
        let text = Formatted::parse(without_prefix(&listed.text, alarm.drill)).to_plain_text();
        let kind = if alarm.drill { strings::DRILL.tr() } else { "" };
        let label = strings::dotted([&*strings::day_and_time(alarm.time_ms), kind, &strings::one_line(&text)]);
        let figures = strings::roll_call_figures(listed.count, listed.total, listed.needs_help);
        Row::item(label, figures, Press::push(RollCall::of(self.room, alarm)))
    }
}

impl Page for PastAlarms {
    fn title(&self, _: Context<'_>) -> String {
        strings::PAST_ALARMS.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let rows = self.listing.items().iter().map(|listed| self.row(listed));
        Content::rows(self.listing.rows(rows, strings::NO_PAST_ALARMS.tr()))
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.listing)
    }
}
