//! The topic of a room, which its header shortens.

use crate::app::base::{Action, Screen};
use crate::app::context::Context;
use crate::app::describe::{Avatar, alarms, rooms};
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Page, Row};
use crate::app::strings;
use crate::format::{Formatted, SpanKind, link_target};
use crate::icon::Icon;
use crate::model::{Model, Role, RoomSettings};

/// The page for the room with this id.
pub(in crate::app::panel) struct Topic(pub(in crate::app::panel) u64);

/// The picture, name and size of a room, its whole topic, a row for each link in the topic, and what its alarms do.
pub(super) fn about_rows(id: u64, settings: &RoomSettings, model: &Model) -> Vec<Row> {
    let topic = Formatted::parse(&settings.topic);
    let portrait = Row::new(RowKind::Portrait(Avatar::of_conversation(model, id)), &*settings.name);
    let mut rows = vec![portrait.with_detail(strings::member_count(settings.size))];
    if !settings.topic.is_empty() {
        rows.push(Row::quote(&topic.to_plain_text(), strings::TOPIC.tr()));
    }
    for (_, style, span) in topic.parts(0..topic.text.len()) {
        let shown = &topic.text[span];
        if style.kind == SpanKind::Link && rows[1..].iter().all(|row| row.label != shown) {
            rows.push(Row::link(shown, Action::OpenUrl(link_target(shown))).with_icon(Icon::Open));
        }
    }
    rows.extend(alarms::about(settings).map(Row::statement));
    rows
}

impl Page for Topic {
    fn title(&self, _: Context<'_>) -> String {
        strings::TOPIC.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let Some(room) = rooms::joined(cx.model, self.0) else { return Content::rows(Vec::new()) };
        let mut rows = about_rows(self.0, &room.settings, cx.model);
        if room.settings.topic.is_empty() {
            rows.push(Row::text(strings::NO_TOPIC.tr()));
        }
        if room.role >= Role::Moderator {
            rows.push(Row::link(strings::EDIT_TOPIC.tr(), Screen::RoomSettings).with_icon(Icon::Edit));
        }
        rows.push(Row::link(strings::MEMBERS.tr(), Screen::Members).with_icon(Icon::People));
        Content::rows(rows)
    }
}
