//! The screens for emoji, dates, notifications and help.

use wire::v2::notify::NotifyLevel;

use super::super::state::{Field, Input, Page, Screen};
use super::{FormField, Row, RowKind, with_state};
use crate::command::Command;
use crate::emoji;
use crate::old_app::chat::RowId;
use crate::old_app::{App, Msg, messages, notifications, strings};

const HOUR_MS: u64 = 60 * 60 * 1000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Emoji that a search shows.
const FOUND_EMOJI_MAX: usize = 98;

/// Rows of the emoji picker for the message `number`, or else for the composer.
pub(super) fn picker(app: &App, page: &Page, number: Option<u64>, group: Option<usize>) -> Vec<Row> {
    let cell = |emoji: &str, name: &str| Row {
        msg: Some(
            number
                .map_or_else(|| Msg::Insert(emoji.to_owned()), |number| Msg::React { number, emoji: emoji.to_owned() }),
        ),
        ..Row::new(RowKind::Emoji(emoji.to_owned()), name)
    };
    let named = |one| cell(one, emoji::name(one));
    if !page.filter.trim().is_empty() {
        let found: Vec<_> = emoji::search(&page.filter).into_iter().take(FOUND_EMOJI_MAX).map(named).collect();
        return if found.is_empty() { vec![Row::text(strings::NO_SUCH_EMOJI)] } else { found };
    }
    if let Some(group) = group.and_then(|group| emoji::groups().nth(group)) {
        return group.map(|(emoji, name)| cell(emoji, name)).collect();
    }
    let mut rows = vec![Row::new(RowKind::Heading, strings::RECENT_EMOJI)];
    rows.extend(emoji::recent(&app.model).into_iter().map(named));
    rows.push(Row::new(RowKind::Heading, strings::ALL_EMOJI));
    let groups = strings::EMOJI_GROUPS.into_iter().enumerate();
    rows.extend(groups.map(|(group, name)| Row::link(name, Input::Push(Screen::Emoji(number, Some(group))))));
    rows
}

/// Rows about who has reacted to the message `number` with `emoji`.
pub(super) fn reactors(app: &App, page: &Page, number: u64, emoji: &str) -> Vec<Row> {
    let (model, reactions) = (&app.model, messages::reactions(app, RowId::Message(number)));
    let choices = reactions.iter().map(|one| {
        let label = format!("{}  {}", one.emoji, one.count);
        let choice =
            Row { detail: emoji::name(&one.emoji).to_owned(), ..Row::new(RowKind::Choice(one.emoji == emoji), label) };
        choice.on(Input::Show(Screen::Reactors(number, one.emoji.clone())))
    });
    let mut people: Vec<_> = page.listing.members.iter().map(|member| &member.person).collect();
    // In a direct conversation the count tells who it was.
    if let Some(chat) = app.chat.as_ref().filter(|chat| model.room(chat.id).is_none())
        && let Some(chosen) = reactions.iter().find(|one| one.emoji == emoji)
    {
        people.extend(model.people.get(&model.me()).filter(|_| chosen.own));
        people.extend(app.peer(chat.id).filter(|_| chosen.count > u64::from(chosen.own)));
    }
    let people = people.into_iter().map(|person| Row::person(model, person, "", false)).collect();
    let heading = Row::new(RowKind::Heading, strings::reacted_with(&emoji));
    choices.chain([heading]).chain(with_state(people, &page.listing, strings::NO_REACTIONS)).collect()
}

pub(super) fn date(app: &App, page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let field =
        FormField { field: Field::Date, label: strings::DATE, hint: "year-month-day", value: page.filter.clone() };
    let days_ago = |days: u64| {
        Input::JumpTo((app.now_ms + strings::until_midnight(app.now_ms)).saturating_sub((days + 1) * DAY_MS))
    };
    let rows = vec![
        Row::button(strings::JUMP, Input::Submit),
        Row::link(strings::JUMP_TO_TODAY, days_ago(0)),
        Row::link(strings::JUMP_TO_YESTERDAY, days_ago(1)),
        Row::link(strings::A_WEEK_AGO, days_ago(7)),
        Row::link(strings::A_MONTH_AGO, days_ago(30)),
        Row::link(strings::THE_BEGINNING, Input::JumpTo(0)),
    ];
    (vec![field], rows)
}

/// Rows for when the open conversation notifies.
pub(super) fn notify(app: &App) -> Vec<Row> {
    let id = app.chat.as_ref().map_or(0, |chat| chat.id);
    let (chosen, until_ms) = notifications::choice(&app.model, id);
    let set = |level, until_ms| Msg::Command(Command::notify(id, level, until_ms));
    let levels = [
        (NotifyLevel::All, strings::NOTIFY_ALL),
        (NotifyLevel::Mentions, strings::NOTIFY_MENTIONS),
        (NotifyLevel::Nothing, strings::NOTIFY_NOTHING),
    ];
    let mut rows = vec![Row::new(RowKind::Heading, strings::NOTIFY_ABOUT)];
    rows.extend(levels.map(|(level, label)| Row {
        msg: Some(set(level, until_ms)),
        ..Row::new(RowKind::Choice(level == chosen), label)
    }));
    rows.push(Row::new(RowKind::Heading, strings::MUTE));
    if app.now_ms < until_ms {
        let until = strings::muted_until(&strings::day_and_time(until_ms));
        rows.extend([Row::new(RowKind::Text { is_dim: false }, until), Row::msg_link(strings::UNMUTE, set(chosen, 0))]);
    } else {
        let times = [
            (strings::FOR_AN_HOUR, 1),
            (strings::FOR_EIGHT_HOURS, 8),
            (strings::FOR_A_DAY, 24),
            (strings::FOR_A_WEEK, 168),
        ];
        rows.extend(times.map(|(label, hours)| Row::msg_link(label, set(chosen, app.now_ms + hours * HOUR_MS))));
    }
    rows.push(Row::text(strings::NOTIFY_IS_SYNCED));
    rows
}

/// Rows about formatting and the keyboard.
pub(super) fn help() -> Vec<Row> {
    let item = |&(label, tag): &(&str, &str)| Row::new(RowKind::Item { tag: tag.to_owned(), is_alert: false }, label);
    strings::HELP_SECTIONS
        .iter()
        .flat_map(|(title, items)| [Row::new(RowKind::Heading, *title)].into_iter().chain(items.iter().map(item)))
        .collect()
}
