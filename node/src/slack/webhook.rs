//! Turns the body of a webhook request into one message. docs/user/webhooks.md lists what is shown.

use chat_state::alert::Alert;
use markup::format::MENTION_SIGNS;
use serde_json::{Map, Value};
use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::text::{is_control, is_direction};
use wire::v2::item::MENTION_ALL;

use super::alert::{self, alertmanager::Group};
use super::body::{self, Body, BodyError, MESSAGE_KEYS};
use super::compose::{bold, code_block, inline_code};
use super::markup::link;
use super::payload::{Message, dot, first_text, items, text_of};
use super::{emoji, secrets};

/// The last line of a message that was too long.
const CUT: &str = "\n[The rest was cut, because it is too long for one message.]";

/// Characters of an author's name that are shown. Discord has the same limit.
const AUTHOR_CHARS_MAX: usize = 80;

const TITLE_KEYS: [&str; 2] = ["title", "subject"];

/// Keys with the author of a bridged message, in Slack and Discord, and in Rocket.Chat.
const AUTHOR_KEYS: [&str; 2] = ["username", "alias"];

/// Keys that tell another service how to deliver a message. They are not a part of the message.
const DELIVERY_KEYS: &str = "allowed_mentions avatar avatar_url channel extras flags icon icon_emoji icon_url key link_names \
    markdown mrkdwn parse priority thread_id topic tts version wait";

/// Pairs of keys that identify a sender whose text already says what its other keys say: Grafana and Uptime Kuma.
const SUMMARIZING_SENDERS: [[&str; 2]; 2] = [["alerts", "groupKey"], ["heartbeat", "monitor"]];

/// What a payload says about mentioning everybody.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MentionOfAll {
    /// It has a tag such as `<!channel>`, which counts wherever it stands.
    Tagged,
    /// Nothing, so the text decides, as in a typed message.
    ByText,
    /// It forbids that. A bridge does so for the words of the people whom it relays.
    Forbidden,
}

/// What the body of a webhook request posts.
#[derive(Debug)]
pub(crate) struct Parsed {
    /// A valid message text.
    pub(crate) text: String,
    pub(crate) mention_of_all: MentionOfAll,
    /// What the body reports, if it has the format of a known monitor.
    pub(crate) alert: Option<Alert>,
}

/// Converts the body of a webhook request into a valid message text. `title` comes from a header,
/// and is empty if there is none.
///
/// # Errors
/// The body is malformed JSON, is not text, or has nothing to show.
pub(crate) fn parse(body: &[u8], title: &str) -> Result<Parsed, BodyError> {
    let Body { payload, json, files } = body::parse(body)?;
    let mut message = Message::new(&());
    add_content(&mut message, &payload);

    let is_known_format = !printable(&message.text).trim().is_empty();
    let group = Group::parse(&payload);
    if is_known_format {
        // Some scripts tell an alarm from its end only by the icon.
        let icon = text_of(&payload["icon_emoji"]);
        message.insert_prefix(0, emoji::by_name(icon.trim_matches(':')).unwrap_or(icon));
        let titles = TITLE_KEYS.iter().map(|&key| text_of(&payload[key])).filter(|title| !title.is_empty());
        titles.rev().for_each(|title| message.text.insert_str(0, &format!("{}\n", bold(title))));
        if let Some(group) = group.filter(Group::has_default_text) {
            message.text.insert_str(0, &format!("{}\n\n", group.headlines()));
        }
    } else if let Some(group) = group {
        message.text.clear();
        group.add_to(&mut message);
    } else if has_content(&payload) {
        message.text.clear();
        message.line(&json_block(&json));
    }
    if !title.trim().is_empty() {
        message.text.insert_str(0, &format!("{}\n", bold(title)));
    }

    // Apprise lists its files as attachments.
    let attached = items(&payload["attachments"]).iter().map(|attachment| text_of(&attachment["filename"]));
    for name in files.iter().map(String::as_str).chain(attached).filter(|name| !name.is_empty()) {
        message.line(&format!("📎 {name} (a webhook cannot post files)"));
    }

    message.text = printable(&message.text).trim().to_owned();
    if message.text.is_empty() {
        return Err(BodyError::Empty);
    }
    if is_known_format {
        message.insert_prefix(0, &author_prefix(first_text(&payload, &AUTHOR_KEYS)));
    }

    let mut text = message.text;
    // Most senders do not retry, so to refuse a long alarm would lose it.
    if text.len() > MESSAGE_TEXT_BYTES_MAX {
        text.replace_range(text.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX - CUT.len()).., CUT);
    }
    let mention_of_all = if forbids_mentions_of_all(&payload) {
        MentionOfAll::Forbidden
    } else if message.converter.mentions.contains(&MENTION_ALL) {
        MentionOfAll::Tagged
    } else {
        MentionOfAll::ByText
    };
    Ok(Parsed { text, mention_of_all, alert: alert::infer(&payload) })
}

/// Adds what the payload has in the formats that are known. It adds nothing for any other payload.
fn add_content(message: &mut Message<'_>, payload: &Value) {
    message.converter.links_names =
        matches!(payload["link_names"].to_string().trim_matches('"'), "true" | "1") || payload["parse"] == "full";
    message.content(payload);
    let has_slack_text = !message.text.is_empty();

    for key in MESSAGE_KEYS {
        let text = text_of(&payload[key]);
        if text.is_empty() || text == text_of(&payload["text"]) {
            continue;
        }
        if key == "content" {
            add_discord_text(message, payload);
        } else {
            message.line(text);
        }
    }
    items(&payload["embeds"]).iter().for_each(|embed| add_embed(message, embed));
    if !has_slack_text && !message.text.is_empty() {
        add_other_keys(message, payload);
    }

    let attachments = match &payload["attachments"] {
        one @ Value::Object(_) => std::slice::from_ref(one),
        list => items(list),
    };
    attachments.iter().for_each(|attachment| message.attachment(attachment));
}

/// Adds the `content` of a payload for Discord, where `@everyone` is a mention unless `allowed_mentions` excludes it.
fn add_discord_text(message: &mut Message<'_>, payload: &Value) {
    message.converter.links_names = !forbids_mentions_of_all(payload);
    let text = message.converter.markdown(text_of(&payload["content"]));
    message.converter.links_names = false;
    message.line(&text);
}

/// Whether a payload has Discord's `allowed_mentions`, and that does not list `everyone`.
fn forbids_mentions_of_all(payload: &Value) -> bool {
    let allowed = &payload["allowed_mentions"];
    allowed.is_object() && items(&allowed["parse"]).iter().all(|kind| kind != "everyone")
}

/// Adds an embed of Discord, in the layout of an attachment of Slack.
fn add_embed(message: &mut Message<'_>, embed: &Value) {
    if !message.text.is_empty() {
        message.text.push('\n');
    }
    let begin = message.text.len();
    message.line(text_of(&embed["author"]["name"]));
    let title = message.converter.markdown(text_of(&embed["title"]));
    message.line(&link(&bold(&title), text_of(&embed["url"])));
    let description = message.converter.markdown(text_of(&embed["description"]));
    message.line(&description);
    for field in items(&embed["fields"]) {
        let name = message.converter.markdown(text_of(&field["name"]));
        let value = message.converter.markdown(&scalar_text(&field["value"]));
        message.field(&name, &value);
    }
    let colour = embed["color"].as_u64().or_else(|| text_of(&embed["color"]).parse().ok());
    message.insert_prefix(begin, dot(&format!("{:06x}", colour.unwrap_or(0))));
    message.line(&link("", text_of(&embed["image"]["url"])));
    message.line(text_of(&embed["footer"]["text"]));
}

/// Adds the keys that a sender has put beside its text, such as `host` and `severity`. They may be what the alarm is about.
fn add_other_keys(message: &mut Message<'_>, payload: &Value) {
    if SUMMARIZING_SENDERS.iter().any(|keys| keys.iter().all(|&key| payload.get(key).is_some())) {
        return;
    }
    let mut nested = Map::new();
    for (key, value) in payload.as_object().into_iter().flatten() {
        let key = key.as_str();
        let is_text_key = MESSAGE_KEYS.contains(&key) || TITLE_KEYS.contains(&key) || AUTHOR_KEYS.contains(&key);
        let is_shown = is_text_key && value.is_string() || ["attachments", "embeds"].contains(&key);
        if is_shown || is_delivery_key(key) || is_blank(value) {
            continue;
        }
        if value.is_object() || value.is_array() {
            nested.insert(key.to_owned(), value.clone());
        } else {
            message.field(key, &secrets::hide_in_text(&scalar_text(value)));
        }
    }
    if !nested.is_empty() {
        message.line(&json_block(&Value::Object(nested).to_string()));
    }
}

/// A string without its quotes, or any other value as JSON. It is empty for `null`.
fn scalar_text(value: &Value) -> String {
    if value.is_string() || value.is_null() { text_of(value).to_owned() } else { value.to_string() }
}

fn is_delivery_key(key: &str) -> bool {
    DELIVERY_KEYS.split(' ').any(|known| known == key) || secrets::is_secret(key)
}

/// Whether a payload says anything, unlike `{"text": "", "channel": "#lab"}`.
fn has_content(payload: &Value) -> bool {
    let Value::Object(fields) = payload else { return !is_blank(payload) };
    let has_empty_text = MESSAGE_KEYS.iter().chain(&["text"]).any(|&key| fields.contains_key(key));
    let is_envelope = |key: &str| has_empty_text && (is_delivery_key(key) || AUTHOR_KEYS.contains(&key));
    fields.iter().any(|(key, value)| !is_envelope(key) && !is_blank(value))
}

fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(_) | Value::Number(_) => false,
        Value::String(text) => printable(text).trim().is_empty(),
        Value::Array(values) => values.iter().all(is_blank),
        Value::Object(fields) => fields.values().all(is_blank),
    }
}

/// The name of a bridged author with a colon, or nothing for an empty name.
///
/// Whoever writes on the other side of the bridge chooses that name. So one that could form a mention, a link or a mark
/// is shown as code.
fn author_prefix(name: &str) -> String {
    let name = printable(name).replace(is_direction, "").replace('`', "'");
    let mut name = Vec::from_iter(name.split_whitespace()).join(" ");
    if let Some((at, _)) = name.char_indices().nth(AUTHOR_CHARS_MAX) {
        name.replace_range(at.., "…");
    }
    if name.is_empty() {
        return name;
    }
    let is_harmless = |c: char| !MENTION_SIGNS.contains(&c) && (!c.is_ascii_punctuation() || "-_.'".contains(c));
    let is_plain = name.chars().all(is_harmless) && !name.to_ascii_lowercase().contains("www.");
    if is_plain { format!("**{name}**:") } else { format!("{}:", inline_code(&name)) }
}

/// Shows valid JSON as code, without its secrets. It is indented, unless it would then not fit into a message.
fn json_block(json: &str) -> String {
    let json = secrets::hide_in_json(json);
    code_block("json", &indented(&json).unwrap_or(json))
}

/// Indents valid JSON, and decodes escapes such as `\u00e4`. Returns `None` if the result is too long for a message.
///
/// Printing a [`Value`] would sort the keys, drop repeated ones, and round long numbers.
fn indented(json: &str) -> Option<String> {
    let mut text = String::new();
    let mut depth = 0;
    let mut rest = json.trim();
    while let Some(first) = rest.chars().next() {
        let mut length = first.len_utf8();
        if first == '"' {
            let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<Value>();
            text.push_str(&strings.next()?.ok()?.to_string());
            length = strings.byte_offset();
        } else {
            text.push(first);
        }
        rest = rest[length..].trim_start();

        let opens = matches!(first, '{' | '[');
        let closes = rest.starts_with(['}', ']']);
        depth = depth + usize::from(opens) - usize::from(closes);
        if first == ',' || opens != closes {
            text.extend(["\n", &"  ".repeat(depth)]);
        } else if first == ':' {
            text.push(' ');
        }
        if text.len() > MESSAGE_TEXT_BYTES_MAX - CUT.len() {
            return None;
        }
    }
    Some(text)
}

/// Removes a terminal's colours and all control characters, which the output of a program often has.
fn printable(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next();
    let others = parts.map(|part| part.split_once(|c: char| !c.is_ascii_digit() && c != ';').map_or("", |it| it.1));
    first.into_iter().chain(others).flat_map(str::chars).filter(|&character| !is_control(character)).collect()
}
