//! The catalogue of UI strings, and the formatting of times, dates, banners and errors.
//!
//! A fixed text is a constant, and a text with values is a function. `_ITEM` is a menu item that leads to a question,
//! `_TITLE` and `_QUESTION` belong to a confirmation, `_ABOUT` explains, `_LOWER` goes inside a line, and `_NOUN` is for
//! [`count`].

mod admin;
mod alarms;
mod calls;
mod common;
mod conversations;
mod files;
mod login;
mod messaging;
mod people;
pub mod purpose;
mod push;
mod rooms;
mod servers;
mod settings;
mod sign_in;
mod timeline;
mod welcome;

use chrono::{DateTime, Datelike, Days, Local, NaiveDate, TimeZone};
use wire::v2::Code;

use crate::command::{Failure, ListedDevice};
use crate::model::{Delivery, Link, LinkState, Model};

pub use admin::*;
pub use alarms::*;
pub use calls::*;
pub use common::*;
pub use conversations::*;
pub use files::*;
pub use login::*;
pub use messaging::*;
pub use people::*;
pub use push::*;
pub use rooms::*;
pub use servers::*;
pub use settings::*;
pub use sign_in::*;
pub use timeline::*;
pub use welcome::*;

/// Converts Unix milliseconds to local time. A value that is out of range becomes the Unix epoch.
fn local(ms: u64) -> DateTime<Local> {
    let ms = i64::try_from(ms).unwrap_or(i64::MAX);
    Local.timestamp_millis_opt(ms).single().unwrap_or_else(|| DateTime::UNIX_EPOCH.with_timezone(&Local))
}

fn date(ms: u64) -> NaiveDate {
    local(ms).date_naive()
}

/// Formats a time as `14:02`.
pub fn clock(ms: u64) -> String {
    local(ms).format("%H:%M").to_string()
}

/// Formats a time for a list, as short as possible: `14:02`, `Mon`, `3 Nov`, `3 Nov 2024`.
pub fn short(ms: u64, now_ms: u64) -> String {
    if date(ms) == date(now_ms) { clock(ms) } else { other_day(ms, now_ms, "%a", "%-d %b") }
}

/// Formats a day for the line above its first message: `Today`, `Monday`, `3 November`, `3 November 2024`.
pub fn day(ms: u64, now_ms: u64) -> String {
    let then = date(ms);
    let today = date(now_ms);
    if then == today {
        "Today".to_owned()
    } else if then + Days::new(1) == today {
        "Yesterday".to_owned()
    } else {
        other_day(ms, now_ms, "%A", "%-d %B")
    }
}

/// Formats a day of the last week as `weekday`, and any other as `day`, with the year if that is not the present one.
fn other_day(ms: u64, now_ms: u64, weekday: &str, day: &str) -> String {
    let then = date(ms);
    let today = date(now_ms);
    if then > today - Days::new(6) && then < today {
        local(ms).format(weekday).to_string()
    } else if then.year() == today.year() {
        local(ms).format(day).to_string()
    } else {
        local(ms).format(&format!("{day} %Y")).to_string()
    }
}

/// Whether the two times are on different days.
pub fn is_other_day(earlier_ms: u64, later_ms: u64) -> bool {
    date(earlier_ms) != date(later_ms)
}

/// Formats a full date and time: `Monday, 3 November 2025, 14:02:11`.
pub fn exact(ms: u64) -> String {
    local(ms).format("%A, %-d %B %Y, %H:%M:%S").to_string()
}

/// Formats a day for the middle of a sentence: `3 November 2025`.
pub fn calendar_day(ms: u64) -> String {
    local(ms).format("%-d %B %Y").to_string()
}

/// Formats a time within a few months of now: `3 November, 14:02`.
pub fn day_and_time(ms: u64) -> String {
    local(ms).format("%-d %B, %H:%M").to_string()
}

/// Milliseconds until local midnight, when the output of [`short`] changes. The result is at least one minute.
pub fn until_midnight(now_ms: u64) -> u64 {
    let next = date(now_ms).succ_opt().and_then(|day| day.and_hms_opt(0, 0, 0));
    let next = next.and_then(|time| Local.from_local_datetime(&time).earliest());
    let next = next.and_then(|time| u64::try_from(time.timestamp_millis()).ok());
    next.unwrap_or(0).saturating_sub(now_ms).max(60_000)
}

/// Tooltip for the delivery status of a sent message.
pub fn delivery(delivery: Delivery) -> &'static str {
    match delivery {
        Delivery::Queued => "waiting to be sent",
        Delivery::Stored => "sent",
        Delivery::Delivered => "delivered",
        Delivery::Read => "read",
    }
}

/// Text of the banner at the top of the window, if something is wrong or logins have failed.
pub fn banner(model: &Model, now_ms: u64) -> Option<String> {
    let failed = (model.failed_logins > 0).then(|| count(model.failed_logins, "failed login"));
    let failed = failed.map(|failed| {
        format!("{failed} since your last visit. If that was not you, change your password in Settings.")
    });
    connection_warning(&model.link, now_ms).or(failed).or_else(|| {
        let waiting = model.unconfirmed_conversations().count() as u64;
        (waiting > 0).then(|| unconfirmed_messages(&count(waiting, MESSAGE_NOUN)))
    })
}

/// Connection warning, once the problem has lasted long enough to matter.
pub fn connection_warning(link: &Link, now_ms: u64) -> Option<String> {
    match &link.state {
        LinkState::Online if link.stale => Some(
            "Nobody can send right now: too many servers are down. Your messages are sent when they are back."
                .to_owned(),
        ),
        LinkState::Stopped { why } => Some(format!("Not connected: {why}")),
        LinkState::LogInNeeded { why } => {
            Some(format!("{} You can read and write; messages are sent after you log in.", sentence(why)))
        }
        LinkState::Online | LinkState::Idle => None,
        LinkState::Connecting { .. } | LinkState::Offline { .. } => {
            // Short interruptions are not shown.
            let outage = link.outage.as_ref().filter(|outage| now_ms.saturating_sub(outage.since_ms) >= GRACE_MS)?;
            let since = short(outage.since_ms, now_ms);
            Some(format!("No connection since {since}. Messages will be sent later."))
        }
    }
}

/// Notice shown when the local history is orphaned.
pub const HISTORY_ORPHANED: &str = "The servers were restored or have split, and may lack messages. Your local history stays readable, marked “kept here”.";

/// Milliseconds that a connection may be gone before the banner appears. An election takes a fraction of that.
pub const GRACE_MS: u64 = 1_500;

/// Banner for administrators, with the most urgent problem and the number of the others.
pub fn server_problems(first: &str, others: u64) -> String {
    if others == 0 { first.to_owned() } else { format!("{first} And {}.", count(others, "other problem")) }
}

/// Button beside that banner.
pub const PROBLEM_DETAILS: &str = "Details";

/// Text under the user's own name: their status, or what is wrong with the connection.
pub fn status(model: &Model) -> String {
    let link = &model.link;
    match &link.state {
        LinkState::Online if link.stale => "cannot send".to_owned(),
        LinkState::Online => model
            .people
            .get(&model.me())
            .map(|own| &*own.status)
            .filter(|status| !status.is_empty())
            .unwrap_or(ONLINE_LOWER)
            .to_owned(),
        LinkState::Connecting { .. } => "connecting…".to_owned(),
        LinkState::Offline { .. } | LinkState::Stopped { .. } => "no connection".to_owned(),
        LinkState::Idle | LinkState::LogInNeeded { .. } => "not logged in".to_owned(),
    }
}

/// Text under the login form, with its server. `wanted` is the one that the user named last, in case there is no
/// connection yet.
pub fn server(link: &Link, wanted: &str) -> String {
    let address = if link.address.is_empty() { wanted } else { link.address.as_str() };
    match &link.state {
        LinkState::Connecting { address } => format!("connecting to {address}…"),
        LinkState::Idle | LinkState::Offline { .. } | LinkState::Stopped { .. } => address.to_owned(),
        // Whether the connection is encrypted is not known until there is a session.
        _ if link.address.is_empty() => address.to_owned(),
        _ if link.encrypted => format!("{address} · encrypted"),
        _ => format!("{address} · not encrypted"),
    }
}

/// Says how many people the user has blocked.
pub fn blocked(model: &Model) -> String {
    match model.blocked().len() {
        0 => "You have not blocked anybody.".to_owned(),
        1 => "You have blocked one person.".to_owned(),
        count => format!("You have blocked {count} people."),
    }
}

/// Explanation of the nickname, with the user name, which never changes.
pub fn known_as(model: &Model) -> String {
    let username = model.account.as_ref().map_or("", |account| account.username.as_str());
    format!("Your username is @{username}.")
}

/// Explanation of what is lost with the account. `unread` is `None` until the servers have counted those messages.
pub fn account_loss(model: &Model, lost: Option<&crate::command::Lost>) -> String {
    let webhooks =
        lost.filter(|lost| !lost.webhooks.is_empty()).map(|lost| webhooks_stop(&lost.webhooks.join(", ")) + " ");
    let messages = match (lost.map(|lost| lost.count), model.orphaned().count() as u64) {
        (None, _) => "Recipients keep the messages that you sent.".to_owned(),
        (Some(0), 0) => "No unread messages would be lost. This cannot be undone.".to_owned(),
        (Some(unread), 0) => {
            format!("{} would be lost with it. This cannot be undone.", count(unread, "unread message"))
        }
        (Some(unread), kept) => format!(
            "{} and {} only on this device would be lost with it.",
            count(unread, "unread message"),
            count(kept, "conversation")
        ),
    };
    webhooks.unwrap_or_default() + &messages
}

/// Name of a device in the settings, and the line below it.
pub fn device(device: &ListedDevice, now_ms: u64) -> (String, String) {
    let name = if device.device_name.is_empty() { "Unnamed device" } else { &device.device_name };
    let name = if device.own { format!("{name} (this device)") } else { name.to_owned() };
    (name, format!("last seen {}", short(device.seen_ms, now_ms)))
}

/// Formats a failure as a sentence.
pub fn failure(failure: &Failure) -> String {
    match failure {
        Failure::Offline(_) => "This needs a connection.".to_owned(),
        failure => sentence(&failure.to_string()),
    }
}

/// Text of a failure that belongs to no field.
pub fn notice(error: &Failure) -> String {
    match error {
        Failure::Refused(refusal) if refusal.code == Code::PeerGone => PEER_GONE.to_owned(),
        other => failure(other),
    }
}

/// Text of a failure under a field for the user's own password.
pub fn password_failure(error: &Failure) -> String {
    match error {
        Failure::Refused(refusal) if refusal.code == Code::WrongPassword => INCORRECT_PASSWORD.to_owned(),
        other => failure(other),
    }
}

/// Why a user who was logged in has to log in again.
pub fn why_logged_out(model: &Model) -> Option<String> {
    match &model.link.state {
        LinkState::LogInNeeded { why } if model.account.is_some() => Some(sentence(why)),
        _ => None,
    }
}

/// Trims a text, and makes its first letter a capital.
pub fn capitalized(text: &str) -> String {
    let mut chars = text.trim().chars();
    let Some(first) = chars.next() else { return String::new() };
    first.to_uppercase().chain(chars).collect()
}

/// Adds a capital letter and a full stop to a text.
pub fn sentence(text: &str) -> String {
    let mut sentence = capitalized(text);
    if !sentence.is_empty() && !sentence.ends_with(['.', '!', '?', '…']) {
        sentence.push('.');
    }
    sentence
}

/// Formats a number of things: `1 message`, `2 messages`.
pub fn count(count: u64, thing: &str) -> String {
    if count == 1 { format!("1 {thing}") } else { format!("{count} {thing}s") }
}

/// Joins the parts that are not empty: `3 members · Sensors`.
pub fn dotted<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).map(crate::sanitize::isolated).collect::<Vec<_>>().join(" · ")
}

/// Pattern for the text of a search field. Without wildcards it matches any part of a name.
pub fn pattern(typed: &str) -> String {
    match typed.trim().trim_start_matches('@') {
        "" => String::new(),
        text if text.contains(['*', '?']) => text.to_owned(),
        text => format!("*{text}*"),
    }
}

/// Splits the name of a bot into the name itself and the tag that a view draws after it. Other names have no tag.
pub fn name_and_tag(name: &str, is_bot: bool) -> (&str, Option<&'static str>) {
    name.strip_suffix(" (bot)").filter(|_| is_bot).map_or((name, None), |name| (name, Some("BOT")))
}

/// Initial for an avatar.
pub fn initial(name: &str) -> String {
    let letter = name.chars().find(|c| c.is_alphanumeric()).or_else(|| name.chars().next());
    letter.map_or_else(String::new, |letter| letter.to_uppercase().collect())
}

/// Collapses a text to one line without bidirectional controls, truncated to more than any list can show.
pub fn one_line(text: &str) -> String {
    const CHARS: usize = 160;
    let chars = text.split_whitespace().flat_map(|word| [word, " "]).flat_map(str::chars);
    let chars = chars.filter(|&c| !crate::sanitize::is_direction(c));
    chars.take(CHARS).collect::<String>().trim_end().to_owned()
}

/// Text of the button for more people. Servers count only a limited number of them.
pub fn show_more(more: u64) -> String {
    let counted_max = wire::limits::PEOPLE_COUNTED_MAX as u64;
    if more < counted_max { format!("Show more ({more})") } else { format!("Show more ({counted_max}+)") }
}

/// Parses a date such as `2026-01-31`, adds `later_days`, and returns the start of that local day in Unix milliseconds.
pub fn parse_day(text: &str, later_days: u64) -> Option<u64> {
    let mut numbers = text.trim().split('-').map(|number| number.parse::<u16>().ok());
    let year = numbers.next()??;
    let month = numbers.next()??;
    let day = numbers.next()??;
    let date = chrono::NaiveDate::from_ymd_opt(year.into(), month.into(), day.into())?;
    let date = date.checked_add_days(chrono::Days::new(later_days)).filter(|_| numbers.next().is_none())?;
    // Daylight saving time skips midnight in some countries.
    let start = (0..2).find_map(|hour| date.and_hms_opt(hour, 0, 0)?.and_local_timezone(chrono::Local).earliest())?;
    start.timestamp_millis().try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> u64 {
        let time = chrono::NaiveDateTime::parse_from_str(text, "%Y-%m-%d %H:%M:%S").unwrap();
        u64::try_from(Local.from_local_datetime(&time).unwrap().timestamp_millis()).unwrap()
    }

    #[test]
    fn formats_relative_times() {
        let now = at("2026-11-27 14:05:00");
        let cases = [
            ("2026-11-27 14:02:11", "14:02", "Today"),
            ("2026-11-26 23:59:00", "Thu", "Yesterday"),
            ("2026-11-23 08:00:00", "Mon", "Monday"),
            ("2026-11-03 08:00:00", "3 Nov", "3 November"),
            ("2025-11-03 08:00:00", "3 Nov 2025", "3 November 2025"),
            // The clock of another device may be ahead.
            ("2026-11-28 08:00:00", "28 Nov", "28 November"),
        ];
        for (time, in_list, above) in cases {
            assert_eq!((short(at(time), now), day(at(time), now)), (in_list.to_owned(), above.to_owned()), "{time}");
        }
        assert_eq!(exact(at("2026-11-27 14:02:11")), "Friday, 27 November 2026, 14:02:11");
        assert!(is_other_day(at("2026-11-26 23:59:59"), at("2026-11-27 00:00:00")));
        assert_eq!(until_midnight(now), (9 * 60 + 55) * 60_000);
        assert_eq!(short(u64::MAX, now), "1 Jan 1970");
    }

    #[test]
    fn connection_warning_appears_after_the_grace_period_and_says_what_works() {
        use crate::model::Outage;
        let offline = LinkState::Offline { retry_ms: 0 };
        let connecting = LinkState::Connecting { address: "10.0.0.5:5555".to_owned() };
        let link = |state, since_ms: Option<u64>| {
            let outage = since_ms.map(|since_ms| Outage { since_ms, why: "refused".to_owned() });
            Link { state, outage, ..Link::default() }
        };
        assert_eq!(connection_warning(&link(LinkState::Online, None), 12_000), None);
        assert_eq!(connection_warning(&link(connecting.clone(), None), 12_000), None);
        // The text is the same while the servers are tried one after another, so nothing flickers.
        for state in [offline, connecting] {
            assert_eq!(connection_warning(&link(state.clone(), Some(10_000)), 11_000), None);
            let text = connection_warning(&link(state, Some(10_000)), 12_000).unwrap();
            assert!(text.ends_with("Messages will be sent later."), "{text}");
        }
        let logged_out = link(LinkState::LogInNeeded { why: "logged out elsewhere: log in again".to_owned() }, None);
        let text = connection_warning(&logged_out, 0).unwrap();
        assert!(text.starts_with("Logged out elsewhere: log in again. You can read"), "{text}");
        let stale = Link { stale: true, ..link(LinkState::Online, None) };
        assert!(connection_warning(&stale, 0).unwrap().contains("are sent when"));
    }

    #[test]
    fn only_a_bot_gets_the_tag() {
        assert_eq!(name_and_tag("x (bot)", true), ("x", Some("BOT")));
        assert_eq!(name_and_tag("x (bot)", false), ("x (bot)", None));
    }

    #[test]
    fn formats_sentences_counts_and_initials() {
        assert_eq!(sentence("the name is taken"), "The name is taken.");
        assert_eq!((sentence(""), sentence("Why?")), (String::new(), "Why?".to_owned()));
        assert_eq!((count(1, "message"), count(0, "message")), ("1 message".to_owned(), "0 messages".to_owned()));
        assert_eq!(["sam", "@élan", "", "🎉"].map(initial), ["S", "É", "", "🎉"]);
        assert_eq!(one_line(" a\n\nb  c "), "a b c");
        assert_eq!(one_line(&"x".repeat(500)).len(), 160);
    }
}
