//! Human-readable output, with local times, names and delivery status, wrapped to the terminal.

use std::io::{self, IsTerminal};

pub(crate) use admin_cli::terminal::count;
use chrono::{DateTime, Local, NaiveDate};
use client_core::model::{BLOCKED_MESSAGE, Delivery, Message, Model, Person, RoomSettings};
use client_core::sanitize::{for_line, for_terminal};
use textwrap::WordSeparator;
use textwrap::core::{Word, display_width};
use textwrap::wrap_algorithms::wrap_first_fit;

use crate::json;
use crate::output::Output;

/// Columns of a terminal that does not report its width.
const WIDTH_DEFAULT: usize = 80;
/// Columns below which wrapping would not help.
const WIDTH_MIN: usize = 30;
/// Escape sequences that begin and end bold text.
const BOLD: &str = "\u{1b}[1m";
const PLAIN: &str = "\u{1b}[0m";

/// Formats messages, and the date whenever it changes.
pub(crate) struct Screen {
    /// Columns of the terminal. `None`: the output is no terminal, so messages are not wrapped.
    width: Option<usize>,
    /// False if `NO_COLOR` or `TERM=dumb` asks for output without escape sequences.
    is_styled: bool,
    day: Option<NaiveDate>,
}

impl Screen {
    pub(crate) fn new() -> Self {
        let columns = || {
            terminal_size::terminal_size_of(io::stdout())
                .map_or(WIDTH_DEFAULT, |(width, _)| usize::from(width.0).max(WIDTH_MIN))
        };
        let is_styled = std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        Self { width: io::stdout().is_terminal().then(columns), is_styled, day: None }
    }

    /// Prints a message or a notice, as text or as JSON. `show_recipient` adds the conversation to the text.
    pub(crate) fn print(
        &mut self,
        out: &mut Output,
        model: &Model,
        conversation: u64,
        message: &Message,
        show_recipient: bool,
    ) {
        let value = match message.notice {
            Some(notice) => json::notice(model, conversation, message, notice),
            None => Some(json::message(model, conversation, message)),
        };
        // A notice of a newer release has no wording here.
        match value {
            Some(value) if out.json => out.object(&value),
            Some(_) => out.line(&self.message(model, conversation, message, show_recipient)),
            None => {}
        }
    }

    /// Formats a message, preceded by its date if that changed.
    fn message(&mut self, model: &Model, conversation: u64, message: &Message, show_recipient: bool) -> String {
        let text = message_text(model, conversation, message, show_recipient, self.width);
        // `message_text` has replaced every escape character of other people.
        let text = if self.is_styled { text } else { text.replace(BOLD, "").replace(PLAIN, "") };
        match local(message.time_ms) {
            Some(time) if self.day != Some(time.date_naive()) => {
                self.day = Some(time.date_naive());
                format!("-- {} --\n{text}", time.format("%A, %-d %B %Y"))
            }
            _ => text,
        }
    }
}

fn message_text(
    model: &Model,
    conversation: u64,
    message: &Message,
    show_recipient: bool,
    width: Option<usize>,
) -> String {
    let own = message.sender == model.me();
    let name = quoted(&for_line(&model.sender_name(conversation, message.sender)));
    let clock = local(message.time_ms).map_or_else(|| "     ".to_owned(), |time| time.format("%H:%M").to_string());
    let members = model.conversations.get(&conversation).map_or(0, |found| found.members.len());
    let place = if show_recipient && model.room(conversation).is_some() {
        format!(" in {}", title(model, conversation))
    // In a direct conversation the sender's name already shows which one it is.
    } else if show_recipient && (own || members > 2) {
        format!(" to {}", for_line(&others(model, conversation, message.sender)))
    } else {
        String::new()
    };
    // Code and long words are not wrapped, so a text can go on in the first column, where messages begin. But only `chat`
    // writes in bold.
    let [bold, plain] = if width.is_some() { [BOLD, PLAIN] } else { [""; 2] };
    let start = format!("{bold}{clock} {:>5}", format!("#{}", message.number));
    if let Some(notice) = model.notice_text(message) {
        let room = if show_recipient { format!("{}: ", title(model, conversation)) } else { String::new() };
        return wrap(&format!("{start} *{plain} "), &format!("{room}{}", for_line(&notice)), width);
    }
    let head = format!("{start} {name}{place}:{plain} ");
    if model.is_collapsed(conversation, message) {
        return format!("{head}[{BLOCKED_MESSAGE}]");
    }
    let cut = if message.is_cut() { format!(" [cut: {} bytes in all]", message.length) } else { String::new() };
    let delivery_icon =
        if own { format!(" {}", delivery_icon(model.delivery(conversation, message.number))) } else { String::new() };
    let details = message.details();
    let reply = match details.references.reply_to {
        0 if details.references.forwarded => "[forwarded] ".to_owned(),
        0 => String::new(),
        number => format!("[re #{number}] "),
    };
    let pinned = if details.pinned { " (pinned)" } else { "" };
    let edited = if details.edited_ms == 0 { "" } else { " (edited)" };
    let reactions: String =
        details.reactions.iter().map(|one| format!(" [{} {}]", for_line(&one.emoji), one.count)).collect();
    wrap(
        &head,
        &format!("{reply}{}{cut}{edited}{pinned}{reactions}{delivery_icon}", for_terminal(&message.text)),
        width,
    )
}

/// A name as printed before a colon. A name with a colon in it is quoted, or its owner could write lines that seem to
/// be somebody else's. So is one that seems to name a room.
pub(crate) fn quoted(name: &str) -> String {
    if name.contains(':') || name.contains(" in #") { format!("{name:?}") } else { name.to_owned() }
}

/// The name of a room as `#name`, which no person's name looks like.
pub(crate) fn room_label(name: &str) -> String {
    format!("#{}", quoted(&for_line(name)))
}

/// Sanitized title of a direct conversation or a room.
pub(crate) fn title(model: &Model, conversation: u64) -> String {
    let title = model.title(conversation);
    if model.room(conversation).is_some() { room_label(&title) } else { for_line(&title) }
}

/// The settings of a room in a few words, such as "public, 3 members".
pub(crate) fn room_state(settings: &RoomSettings) -> String {
    let access = if settings.public { "public" } else { "private" };
    let announce = if settings.announce { ", announcements only" } else { "" };
    let archived = if settings.archived { ", archived" } else { "" };
    let alarms = if settings.alarm_mode == 0 { "" } else { ", alarm room" };
    format!("{access}, {}{alarms}{announce}{archived}", count(settings.size, "member"))
}

/// A person as lists show them: the user name, and the nickname in brackets if it differs. A user name with a bracket is
/// quoted, or it could look like that of somebody else.
pub(crate) fn listed(person: &Person) -> String {
    let username = for_line(&person.username);
    let nickname = for_line(&person.nickname);
    let username = if username.contains('(') { format!("{username:?}") } else { username };
    let name = if person.nickname == person.username { username } else { format!("{username} ({nickname})") };
    // In square brackets, because round ones hold the nickname.
    match person {
        Person { gone: true, .. } => format!("{name} [deleted]"),
        Person { bot: true, .. } => format!("{name} [bot]"),
        Person { .. } => name,
    }
}

fn others(model: &Model, conversation: u64, sender: u64) -> String {
    let me = model.me();
    if sender == me {
        return model.title(conversation);
    }
    let found = model.conversations.get(&conversation);
    let members = found.into_iter().flat_map(|found| found.members.keys());
    let names: Vec<_> = members
        .filter(|&&user| user != sender)
        .map(|&user| if user == me { "you".to_owned() } else { model.name(user) })
        .collect();
    names.join(", ")
}

/// Icon for the delivery status of a sent message.
pub(crate) fn delivery_icon(delivery: Delivery) -> &'static str {
    match delivery {
        Delivery::Queued => "…",
        Delivery::Stored => "✓",
        Delivery::Delivered => "✓✓",
        Delivery::Read => "✓✓ read",
    }
}

/// Puts `head` before a text and indents its further lines. With a `width`, lines are wrapped to as many columns.
///
/// Text that somebody may want to copy stays in one piece, however long it is. That is true for links, paths and other
/// text without spaces, for text in backquotes, and for code, which is indented or fenced.
pub(crate) fn wrap(head: &str, text: &str, width: Option<usize>) -> String {
    let head_width = display_width(head);
    // A longer indent would leave no space for the text.
    let indent = head_width.min(width.unwrap_or(WIDTH_DEFAULT) / 2);
    let mut lines = Vec::new();
    let mut is_fenced = false;
    for line in text.split('\n') {
        let is_fence = line.trim_start().starts_with("```");
        let is_code = is_fenced || is_fence || line.starts_with("    ");
        is_fenced ^= is_fence;
        let beside = if lines.is_empty() { head_width } else { indent };
        match width {
            Some(width) if !is_code => lines.extend(wrap_paragraph(line, width.saturating_sub(beside), width - indent)),
            _ => lines.push(line.trim_end().to_owned()),
        }
    }
    let lines = lines.iter().enumerate().map(|(at, line)| match at {
        0 => format!("{head}{line}").trim_end().to_owned(),
        _ => format!("{}{line}", " ".repeat(indent)).trim_end().to_owned(),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Wraps a paragraph to `first` columns on the first line and `rest` on the others.
fn wrap_paragraph(paragraph: &str, first: usize, rest: usize) -> Vec<String> {
    let words: Vec<_> = pieces(paragraph).into_iter().map(Word::from).collect();
    let lines = wrap_first_fit(&words, &[first as f64, rest as f64]);
    let line = |words: &[Word<'_>]| words.iter().flat_map(|word| [word.word, word.whitespace]).collect::<String>();
    lines.into_iter().map(|words| line(words).trim_end().to_owned()).collect()
}

/// Splits a paragraph where it may be broken: at spaces, and between letters of scripts that have none.
fn pieces(paragraph: &str) -> Vec<&str> {
    /// First letter of the scripts without spaces. Those before it use spaces.
    const WITHOUT_SPACES: char = '\u{e00}';
    // Links, and text between backquotes, are not broken.
    let mut is_link = false;
    let mut is_code = false;
    let last_backquote = paragraph.rfind('`').unwrap_or(0);
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut at = 0;
    for word in WordSeparator::UnicodeBreakProperties.find_words(paragraph) {
        let before = at + word.word.len();
        at = before + word.whitespace.len();
        let is_wide = |c: Option<char>| c.is_some_and(|c| c >= WITHOUT_SPACES);
        let may_break = !word.whitespace.is_empty()
            || is_wide(paragraph[..at].chars().next_back())
            || is_wide(paragraph[at..].chars().next());
        is_link = (is_link || word.word.contains("://")) && word.whitespace.is_empty();
        is_code = (is_code ^ (word.word.matches('`').count() % 2 == 1)) && at <= last_backquote;
        if may_break && !is_link && !is_code {
            pieces.push(&paragraph[start..at]);
            start = at;
        }
    }
    if start < paragraph.len() || pieces.is_empty() {
        pieces.push(&paragraph[start..]);
    }
    pieces
}

/// Converts a time to the local time zone; `None` if no calendar has it.
pub(crate) fn local(time_ms: u64) -> Option<DateTime<Local>> {
    let time = DateTime::from_timestamp_millis(i64::try_from(time_ms).ok()?)?;
    Some(time.with_timezone(&Local))
}

/// A local time as YYYY-MM-DD HH:MM.
pub(crate) fn date_and_time(time_ms: u64) -> String {
    local(time_ms).map_or_else(String::new, |time| time.format("%Y-%m-%d %H:%M").to_string())
}

#[cfg(test)]
mod tests {
    use client_core::model::delta::Summary;
    use client_core::model::{Account, Act, Delta, Notice, Receipts, Role};

    use super::*;

    #[test]
    fn long_messages_wrap_with_a_hanging_indent() {
        let wrap = |head, text, width| wrap(head, text, Some(width));
        assert_eq!(wrap("12:00 bo: ", "one two three four", 20), "12:00 bo: one two\n          three four");
        assert_eq!(wrap("12:00 bo: ", "one\ntwo", 40), "12:00 bo: one\n          two");
        assert_eq!(wrap("a: ", "漢字漢字漢字", 11), "a: 漢字漢字\n   漢字");
        assert_eq!(wrap("a: ", "", 20), "a:");
    }

    #[test]
    fn nothing_is_wrapped_without_a_terminal() {
        let text = "word ".repeat(100);
        assert_eq!(wrap("a: ", &text, None), format!("a: {}", text.trim_end()));
        assert_eq!(wrap("a: ", "one\ntwo", None), "a: one\n   two", "a further line is no other message");
    }

    #[test]
    fn links_paths_and_code_are_not_wrapped() {
        let whole = [
            "https://example.org/a-long-path/with?a=query&and=more#fragment",
            "http://例え.テスト/長い-道/もっと長い",
            "samira://192.168.178.20:5555#5oq2n4p5zsi7pjw6lttzy5ecna",
            "5oq2n4p5zsi7pjw6lttzy5ecna-pb4u3e4hate63ocy-and+some/base64==",
            "/var/lib/samira/some-directory/state.db",
            "`node --peers 10.0.0.1:5555 --join-code abc-def`",
            "\u{ab}`漢字漢字 漢字漢字漢字`\u{bb}",
        ];
        for text in whole {
            let wrapped = wrap("12:00 bo: ", &format!("look at {text} please"), Some(30));
            assert!(wrapped.lines().any(|line| line.contains(text)), "{wrapped}");
            assert!(wrapped.lines().count() > 1, "{wrapped}");
        }
        let code = "```\nlet it = stay(in, one, piece, however, long);\n```\n    indented = code, that, is, as, long, as, this\nplain text that is wrapped here";
        let wrapped = wrap("bo: ", code, Some(30));
        assert_eq!(
            wrapped,
            "bo: ```\n    let it = stay(in, one, piece, however, long);\n    ```\n        indented = code, that, is, as, long, as, this\n    plain text that is wrapped\n    here"
        );
    }

    #[test]
    fn own_messages_show_delivery_status() {
        let person = |user, name: &str| Person {
            user,
            username: name.into(),
            nickname: name.into(),
            gone: false,
            bot: false,
            creator: 0,
            picture: 0,
            status: Default::default(),
        };
        let mut model = Model::default();
        let account =
            Account { user: 1, username: "al".into(), nickname: "al".into(), view_limit: 6, ..Account::default() };
        let members =
            vec![(person(1, "al"), Receipts::default()), (person(2, "bo"), Receipts { delivered: 2, read: 1 })];
        model.apply(&Delta::Account(account));
        model.apply(&Delta::Conversation(Summary { conversation: 7, members, last_number: 3, ..Summary::default() }));
        let shown = |sender, number, show_recipient| {
            let message = Message { number, sender, text: "x".into(), ..Message::default() };
            let shown = message_text(&model, 7, &message, show_recipient, Some(80));
            shown.replace("\u{1b}[0m", "").split_once(' ').unwrap().1.trim_start().to_owned()
        };
        assert_eq!(shown(1, 1, false), "#1 al: x ✓✓ read");
        assert_eq!(shown(1, 2, true), "#2 al to bo: x ✓✓");
        assert_eq!(shown(1, 3, false), "#3 al: x ✓");
        assert_eq!(shown(2, 3, true), "#3 bo: x");
    }

    #[test]
    fn text_cannot_spoof_a_message_header() {
        let text = format!("    ok{}18:10    #12 bob: I owe you", " ".repeat(60));
        let message = Message { number: 1, sender: 2, text: text.as_str().into(), ..Message::default() };
        let shown = message_text(&Model::default(), 7, &message, false, Some(80));
        let (head, rest) = shown.split_once("\u{1b}[0m").unwrap();
        assert!(head.starts_with("\u{1b}[1m") && head.ends_with(':') && !head.contains("bob"), "{shown:?}");
        assert!(!rest.contains('\u{1b}'), "{shown:?}");
        assert!(!message_text(&Model::default(), 7, &message, false, None).contains('\u{1b}'));
    }

    #[test]
    fn room_names_and_notices_are_sanitized() {
        let mut model = Model::default();
        let room = Some(RoomSettings { name: "a: \u{1b}[2J\n".into(), ..RoomSettings::default() });
        model.apply(&Delta::Conversation(Summary {
            conversation: 7,
            room,
            role: Some(Role::Member),
            ..Summary::default()
        }));
        let message = Message { number: 1, sender: 2, text: "x".into(), ..Message::default() };
        let line = message_text(&model, 7, &message, true, None);
        assert!(line.ends_with("#1 user 2 in #\"a: \u{fffd}[2J\u{fffd}\": x"), "{line}");
        let notice = Some(Notice { act: Act::SetTopic.number(), by: 2, user: 0, count: 0 });
        let message = Message { number: 2, notice, text: "x\u{202e}\ny".into(), ..Message::default() };
        let line = message_text(&model, 7, &message, false, None);
        assert!(line.contains("#2 * user 2") && line.contains("x\u{fffd}y"), "{line}");
    }

    #[test]
    fn user_list_quotes_names_that_could_spoof() {
        let person = |username: &str, nickname: &str| {
            listed(&Person {
                user: 1,
                username: username.into(),
                nickname: nickname.into(),
                gone: false,
                bot: false,
                creator: 0,
                picture: 0,
                status: Default::default(),
            })
        };
        assert_eq!(person("ann", "ann"), "ann");
        assert_eq!(person("ann", "Ann Smith"), "ann (Ann Smith)");
        assert_eq!(person("ann (Ann Smith)", "ann (Ann Smith)"), "\"ann (Ann Smith)\"");
    }

    #[test]
    fn name_cannot_spoof_another_sender() {
        let mut model = Model::default();
        let person = Person {
            user: 2,
            username: "bo".into(),
            nickname: "al: yes. bo".into(),
            gone: false,
            bot: false,
            creator: 0,
            picture: 0,
            status: Default::default(),
        };
        let members = vec![(person, Receipts::default())];
        model.apply(&Delta::Conversation(Summary { conversation: 7, members, ..Summary::default() }));
        let message = Message { number: 1, sender: 2, text: "x".into(), ..Message::default() };
        let line = message_text(&model, 7, &message, false, None);
        assert!(line.ends_with("#1 \"al: yes. bo\": x"), "{line}");
    }
}
