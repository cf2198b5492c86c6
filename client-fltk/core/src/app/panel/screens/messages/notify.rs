//! When the open conversation notifies.

use wire::v2::notify::NotifyLevel;

use crate::app::base::Action;
use crate::app::context::Context;
use crate::app::describe::{alarms, notifications};
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Page, Row};
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;

const HOUR_MS: u64 = 60 * 60 * 1000;

const LEVELS: [(NotifyLevel, i18n::Text); 3] = [
    (NotifyLevel::All, strings::NOTIFY_ALL),
    (NotifyLevel::Mentions, strings::NOTIFY_MENTIONS),
    (NotifyLevel::Nothing, strings::NOTIFY_NOTHING),
];

/// Labels, and hours for which a conversation can be muted.
const MUTES: [(i18n::Text, u64); 4] =
    [(strings::FOR_AN_HOUR, 1), (strings::FOR_EIGHT_HOURS, 8), (strings::FOR_A_DAY, 24), (strings::FOR_A_WEEK, 168)];

pub(in crate::app::panel) struct Notify {
    conversation: u64,
}

impl Notify {
    pub(in crate::app::panel) fn new(conversation: u64) -> Self {
        Self { conversation }
    }
}

impl Page for Notify {
    fn title(&self, _: Context<'_>) -> String {
        strings::NOTIFICATIONS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let (chosen, muted_until_ms) = notifications::choice(cx.model, self.conversation);
        let set = |level, until_ms| Action::Send(Command::notify(self.conversation, level, until_ms));
        let mut rows = vec![Row::heading(strings::NOTIFY_ABOUT.tr())];
        rows.extend(LEVELS.map(|(level, label)| {
            Row::new(RowKind::Choice(level == chosen), label.tr()).on(set(level, muted_until_ms))
        }));
        rows.push(Row::heading(strings::MUTE.tr()));
        let now_ms = cx.model.cluster_time_ms(cx.now_ms);
        if now_ms < muted_until_ms {
            rows.push(Row::statement(strings::muted_until(&strings::day_and_time(muted_until_ms))));
            rows.push(Row::link(strings::UNMUTE.tr(), set(chosen, 0)).with_icon(Icon::Bell));
        } else {
            let mute_for = |hours| set(chosen, now_ms + hours * HOUR_MS);
            rows.extend(MUTES.map(|(label, hours)| Row::link(label.tr(), mute_for(hours)).with_icon(Icon::Muted)));
        }
        rows.extend(
            cx.model.room(self.conversation).and_then(|room| alarms::about(&room.settings)).map(Row::statement),
        );
        rows.push(Row::text(strings::NOTIFY_IS_SYNCED.tr()));
        Content::rows(rows)
    }
}
