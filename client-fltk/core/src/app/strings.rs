//! The texts of the graphical clients, and the formatting of times, dates, banners and errors.
//!
//! A fixed text is an [`i18n::Text`], and a text with values is a function. Each is a whole sentence or a whole label, because
//! other languages order and inflect their words differently (docs/translating.md).
//!
//! Translators see the name and the doc comment of each. `_ITEM` is a menu item that leads to a question, `_TITLE` and
//! `_QUESTION` belong to a confirmation, `_ABOUT` explains, and `_TAG` is one of several short facts on a line.

mod admin;
mod alarms;
mod calls;
mod common;
mod conversations;
mod files;
mod language;
mod login;
mod messaging;
mod people;
pub mod purpose;
mod push;
mod rooms;
mod servers;
mod settings;
mod sign_in;
mod time;
mod timeline;
mod welcome;

use i18n::{Text, text, tr, tr_plural};
use wire::v2::Code;

use crate::command::{Failure, ListedDevice};
use crate::model::{Delivery, Link, LinkState, Model, Outage};

pub use crate::model::NOTES_TO_SELF;
pub use admin::*;
pub use alarms::*;
pub use calls::*;
pub use common::*;
pub use conversations::*;
pub use files::*;
pub use language::*;
pub use login::*;
pub use messaging::*;
pub use people::*;
pub use push::*;
pub use rooms::*;
pub use servers::*;
pub use settings::*;
pub use sign_in::*;
pub use time::*;
pub use timeline::*;
pub use welcome::*;

/// A question before something that is hard to undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bilingual {
    /// The question in the user's language.
    pub text: String,
    /// The question in English, to be shown below it while no fluent speaker has checked its translation.
    pub english: Option<String>,
}

impl Bilingual {
    /// Words a question with `make_text`, which may be called several times.
    pub fn of(make_text: impl Fn() -> String) -> Self {
        Self { text: make_text(), english: i18n::original(make_text) }
    }
}

impl From<Text> for Bilingual {
    fn from(text: Text) -> Self {
        Self::of(|| text.to_string())
    }
}

/// Tooltip for the delivery status of a sent message.
pub fn delivery(delivery: Delivery) -> &'static str {
    match delivery {
        Delivery::Queued => text!("waiting to be sent").tr(),
        Delivery::Stored => text!("sent").tr(),
        Delivery::Delivered => text!("delivered").tr(),
        Delivery::Read => text!("read").tr(),
    }
}

/// Text of the banner at the top of the window, if something is wrong or logins have failed.
pub fn banner(model: &Model, now_ms: u64) -> Option<String> {
    if let Some(warning) = connection_warning(&model.link, now_ms) {
        return Some(warning);
    }
    if model.failed_logins > 0 {
        return Some(tr_plural!(
            model.failed_logins,
            "{count} failed login since your last visit. If that was not you, change your password in Settings.",
            "{count} failed logins since your last visit. If that was not you, change your password in Settings."
        ));
    }
    let waiting = model.unconfirmed_conversations().count() as u64;
    (waiting > 0).then(|| unconfirmed_messages(waiting))
}

/// Connection warning, once the problem has lasted long enough to matter.
pub fn connection_warning(link: &Link, now_ms: u64) -> Option<String> {
    match &link.state {
        LinkState::Online if link.stale => Some(tr!(
            "Nobody can send right now: too many servers are down. Your messages are sent when they are back."
        )),
        LinkState::Stopped { why } => Some(tr!("Not connected: {why}", why = error(why))),
        LinkState::LogInNeeded { why } => {
            Some(tr!("{why} You can read and write; messages are sent after you log in.", why = error(why)))
        }
        LinkState::Online | LinkState::Idle => None,
        LinkState::Connecting { .. } | LinkState::Offline { .. } => {
            // Short interruptions are not shown.
            let outage = link.outage.as_ref().filter(|outage| now_ms >= outage_shown_from_ms(outage))?;
            let since = short(outage.since_ms, now_ms);
            Some(tr!("No connection since {since}. Messages will be sent later.", since))
        }
    }
}

/// Notice shown when the local history is orphaned.
pub const HISTORY_ORPHANED: Text = text!(
    "The servers were restored or have split, and may lack messages. Your local history stays readable, marked “kept here”."
);

/// Milliseconds that a connection may be gone before the banner appears. An election takes a fraction of that.
const GRACE_MS: u64 = 1_500;

/// The same while no attempt has failed. On a slow link, the first connection after a start takes several round trips.
const FIRST_ATTEMPT_GRACE_MS: u64 = 8_000;

/// When the banner about an outage appears, in Unix milliseconds.
pub fn outage_shown_from_ms(outage: &Outage) -> u64 {
    let grace_ms = if outage.why.is_empty() { FIRST_ATTEMPT_GRACE_MS } else { GRACE_MS };
    outage.since_ms.saturating_add(grace_ms)
}

/// Banner for administrators, with the most urgent problem and the number of the others.
pub fn server_problems(first: &str, others: u64) -> String {
    if others == 0 {
        return first.to_owned();
    }
    format!("{first} {}", tr_plural!(others, "And {count} other problem.", "And {count} other problems."))
}

/// Button beside that banner.
pub const PROBLEM_DETAILS: Text = text!("Details");

/// Text under the user's own name: their status, or what is wrong with the connection.
pub fn status(model: &Model) -> String {
    let link = &model.link;
    match &link.state {
        LinkState::Online if link.stale => tr!("cannot send"),
        LinkState::Online => model
            .people
            .get(&model.me())
            .map(|own| &*own.status)
            .filter(|status| !status.is_empty())
            .unwrap_or(ONLINE_TAG.tr())
            .to_owned(),
        LinkState::Connecting { .. } => tr!("connecting…"),
        LinkState::Offline { .. } | LinkState::Stopped { .. } => tr!("no connection"),
        LinkState::Idle | LinkState::LogInNeeded { .. } => tr!("not logged in"),
    }
}

/// Text under the login form, with its server. `wanted` is the one that the user named last, in case there is no
/// connection yet.
pub fn server(link: &Link, wanted: &str) -> String {
    let address = if link.address.is_empty() { wanted } else { link.address.as_str() };
    match &link.state {
        LinkState::Connecting { address } => tr!("connecting to {address}…", address),
        LinkState::Idle | LinkState::Offline { .. } | LinkState::Stopped { .. } => address.to_owned(),
        // Whether the connection is encrypted is not known until there is a session.
        _ if link.address.is_empty() => address.to_owned(),
        _ if link.encrypted => tr!("{address} · encrypted", address),
        _ => tr!("{address} · not encrypted", address),
    }
}

/// Says how many people the user has blocked.
pub fn blocked(model: &Model) -> String {
    match model.blocked().len() {
        0 => tr!("You have not blocked anybody."),
        count => tr_plural!(count as u64, "You have blocked one person.", "You have blocked {count} people."),
    }
}

/// Explanation of the nickname, with the user name, which never changes.
pub fn known_as(model: &Model) -> String {
    let username = model.account.as_ref().map_or("", |account| account.username.as_str());
    tr!("Your username is @{username}.", username)
}

/// Shown beside the field for the password that deletes an account.
pub const DELETE_ACCOUNT_ABOUT: Text = text!("Recipients keep the messages that you sent.");

/// The question before the user's account is deleted, with what is lost.
pub fn delete_account_prompt(model: &Model, lost: &crate::command::Lost) -> String {
    let mut sentences = vec![tr!("Delete your account?")];
    if !lost.alarm_rooms.is_empty() {
        sentences.push(alarm_rooms_lose_owner(&lost.alarm_rooms.join(", ")));
    }
    if !lost.webhooks.is_empty() {
        sentences.push(webhooks_stop(&lost.webhooks.join(", ")));
    }
    sentences.push(match lost.count {
        0 => tr!("No unread messages would be lost."),
        unread => tr_plural!(
            unread,
            "{count} unread message would be lost with it.",
            "{count} unread messages would be lost with it."
        ),
    });
    let local_only = model.orphaned().count() as u64;
    if local_only > 0 {
        sentences.push(local_conversations_lost(local_only));
    }
    sentences.push(tr!("This cannot be undone."));
    sentences.join(" ")
}

/// Name of a device in the settings, and the line below it. Two browsers of one kind differ only by their first login.
pub fn device(device: &ListedDevice, now_ms: u64) -> (String, String) {
    let name = if device.device_name.is_empty() { text!("Unnamed device").tr() } else { &device.device_name };
    let name = if device.own { tr!("{name} (this device)", name) } else { name.to_owned() };
    let added = tr!(context: "device", "added {time}", time = day_and_time(device.created_ms));
    (name, dotted([&*added, &tr!("last seen {time}", time = short(device.seen_ms, now_ms))]))
}

/// Formats a failure as a sentence.
pub fn failure(failure: &Failure) -> String {
    match failure {
        Failure::Offline(_) => tr!("This needs a connection."),
        failure => error(&failure.to_string()),
    }
}

/// Text of a failure that belongs to no field.
pub fn notice(error: &Failure) -> String {
    match error {
        Failure::Refused(refusal) if refusal.code == Code::PeerGone => PEER_GONE.to_string(),
        other => failure(other),
    }
}

/// Text of a failure under a field for the user's own password.
pub fn password_failure(error: &Failure) -> String {
    match error {
        Failure::Refused(refusal) if refusal.code == Code::WrongPassword => INCORRECT_PASSWORD.to_string(),
        other => failure(other),
    }
}

/// Why a user who was logged in has to log in again.
pub fn why_logged_out(model: &Model) -> Option<String> {
    match &model.link.state {
        LinkState::LogInNeeded { why } if model.account.is_some() => Some(error(why)),
        _ => None,
    }
}

/// Translates an error of a server or of the engine, and makes it a sentence. One that the catalogue lacks stays in English.
///
/// Such errors begin in lower case and have no full stop, because `chat` prints them after `error: `.
pub fn error(english: &str) -> String {
    // An error of a connection follows the address that was tried.
    let after_address = || {
        let (address, why) = english.split_once(": ").filter(|(address, _)| !address.contains(' '))?;
        Some(format!("{address}: {}", i18n::translate_error(why)?))
    };
    let mut sentence =
        capitalized(&i18n::translate_error(english).or_else(after_address).unwrap_or_else(|| english.to_owned()));
    if !sentence.is_empty() && !sentence.ends_with(['.', '!', '?', '…', '。', '！', '？', '؟']) {
        sentence.push('.');
    }
    sentence
}

/// Trims a text, and makes its first letter a capital.
pub fn capitalized(text: &str) -> String {
    let mut chars = text.trim().chars();
    let Some(first) = chars.next() else { return String::new() };
    first.to_uppercase().chain(chars).collect()
}

/// Joins the parts that are not empty: `3 members · Sensors`.
pub fn dotted<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).map(crate::sanitize::isolated).collect::<Vec<_>>().join(" · ")
}

/// Pattern for the text of a search field. Without wildcards it matches any part of a name.
pub fn pattern(typed: &str) -> String {
    match typed.trim().trim_start_matches('@') {
        "" => String::new(),
        // Servers match words in any order only in a pattern without wildcards.
        text if text.contains(['*', '?', ' ', ',']) => text.to_owned(),
        text => format!("*{text}*"),
    }
}

/// Splits the name of a bot into the name itself and the tag that a view draws after it. Other names have no tag.
pub fn name_and_tag(name: &str, is_bot: bool) -> (&str, Option<&'static str>) {
    name.strip_suffix(" (bot)")
        .filter(|_| is_bot)
        .map_or((name, None), |name| (name, Some(text!(context: "tag", "BOT").tr())))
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
    if more < counted_max {
        tr!("Show more ({more})", more)
    } else {
        tr!("Show more ({more})", more = format!("{counted_max}+"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
    fn slow_first_connection_is_no_outage() {
        let outage = Some(Outage { since_ms: 0, why: String::new() });
        let link = Link { state: LinkState::Connecting { address: "chat.lab:5555".into() }, outage, ..Link::default() };
        assert_eq!(connection_warning(&link, 5_000), None);
        assert!(connection_warning(&link, FIRST_ATTEMPT_GRACE_MS).is_some());
    }

    #[test]
    fn only_a_bot_gets_the_tag() {
        assert_eq!(name_and_tag("x (bot)", true), ("x", Some("BOT")));
        assert_eq!(name_and_tag("x (bot)", false), ("x (bot)", None));
    }

    #[test]
    fn formats_errors_and_initials() {
        assert_eq!(error("the name is taken"), "The name is taken.");
        assert_eq!((error(""), error("Why?")), (String::new(), "Why?".to_owned()));
        assert_eq!(["sam", "@élan", "", "🎉"].map(initial), ["S", "É", "", "🎉"]);
        assert_eq!(one_line(" a\n\nb  c "), "a b c");
        assert_eq!(one_line(&"x".repeat(500)).len(), 160);
    }
}
