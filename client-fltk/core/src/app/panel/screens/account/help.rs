//! Formatting and keyboard shortcuts.

use crate::app::context::Context;
use crate::app::panel::page::{Content, Page, Row};
use crate::app::strings;

pub(in crate::app::panel) struct Help;

impl Page for Help {
    fn title(&self, _: Context<'_>) -> String {
        strings::HELP.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        let call_shortcuts = cx.device.has_webrtc.then_some(strings::CALL_SHORTCUTS);
        for strings::HelpSection { title, items } in strings::HELP_SECTIONS.into_iter().chain(call_shortcuts) {
            rows.push(Row::heading(title.tr()));
            rows.extend(items.iter().map(|&(label, keys)| Row::text(label.tr()).tagged(keys.tr(), false)));
        }
        Content::rows(rows)
    }
}
