//! Flattens a message of Slack, from a webhook or an export, into one text: its `text`, `blocks` and `attachments`.
//!
//! Keys that are not known here are skipped, and so are values of the wrong type, because senders differ
//! from Slack's documentation in many small ways.

use std::collections::BTreeSet;

use markup::format::mention_signs;
use serde_json::Value;

use super::compose::{bold, gap_before, inline_code};
use super::markup::{Converter, Directory, link};
use super::secrets;

/// Types of blocks that do not repeat the `text` of their message.
const BLOCKS_WITHOUT_TEXT: [&str; 8] =
    ["actions", "call", "context_actions", "divider", "file", "image", "input", "video"];

/// What [`dot`] returns for green.
pub(super) const GREEN_DOT: &str = "🟢";

/// A message in our formatting.
pub(crate) struct Message<'d> {
    pub(crate) text: String,
    pub(crate) converter: Converter<'d>,
}

/// A string without the space around it; empty for any other value.
pub(crate) fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default().trim()
}

/// The first of these keys of an object that has a text; empty if none has.
pub(super) fn first_text<'v>(object: &'v Value, keys: &[&str]) -> &'v str {
    keys.iter().map(|&key| text_of(&object[key])).find(|text| !text.is_empty()).unwrap_or_default()
}

/// The elements of a list; none for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A dot for a colour that is given by name, as `#RGB` or as `#RRGGBB`. Grey has none.
pub(super) fn dot(colour: &str) -> &'static str {
    let digits = colour.trim_start_matches('#');
    let digits: String = digits.chars().flat_map(|c| vec![c; 1 + usize::from(digits.len() == 3)]).take(6).collect();
    let [_, red, green, blue] = u32::from_str_radix(&digits, 16).unwrap_or(0).to_be_bytes();
    let is_warm = red.saturating_sub(blue) > 40 && red >= green;
    match &*colour.to_lowercase() {
        "danger" | "red" => "🔴",
        "warning" | "yellow" | "orange" => "🟡",
        "good" | "green" => GREEN_DOT,
        // The hue is below 20 degrees.
        _ if is_warm && green.saturating_sub(blue) < (red - blue) / 3 => "🔴",
        _ if is_warm => "🟡",
        _ if green.saturating_sub(red) > 20 && green > blue => GREEN_DOT,
        _ if blue.saturating_sub(red) > 40 => "🔵",
        _ => "",
    }
}

/// The words of a text that begin with `@`, without that sign.
fn mentioned_names(text: &str) -> BTreeSet<&str> {
    let names = mention_signs(text).filter_map(|sign| text[sign.end..].split(|c: char| !c.is_alphanumeric()).next());
    names.filter(|name| !name.is_empty()).collect()
}

impl<'d> Message<'d> {
    pub(crate) fn new(directory: &'d dyn Directory) -> Self {
        Message { text: String::new(), converter: Converter::new(directory) }
    }

    /// Adds the `blocks` or the `text` of a message.
    pub(crate) fn content(&mut self, payload: &Value) {
        self.blocks(&payload["blocks"]);
        let blocks = std::mem::take(&mut self.text);
        let text = match payload["mrkdwn"] {
            Value::Bool(false) => self.converter.plain(text_of(&payload["text"])),
            _ => self.convert(&payload["text"]),
        };
        // Beside blocks, the text is only their summary, but it may be what notifies.
        let has_text = |block: &Value| !BLOCKS_WITHOUT_TEXT.contains(&text_of(&block["type"]));
        let is_summary = !blocks.is_empty() && items(&payload["blocks"]).iter().any(has_text);
        if !is_summary || !mentioned_names(&text).is_subset(&mentioned_names(&blocks)) {
            self.line(&text);
        }
        self.line(&blocks);
    }

    /// Inserts a prefix, such as an emoji, before the line that begins at the byte offset `at`.
    pub(super) fn insert_prefix(&mut self, at: usize, prefix: &str) {
        if !prefix.is_empty() {
            let gap = gap_before(&self.text[at..]);
            self.text.insert_str(at, &[prefix, gap].concat());
        }
    }

    /// Adds a text that is in our formatting already.
    pub(crate) fn line(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.text.extend([text.trim_end(), "\n"]);
        }
    }

    /// Converts a string in mrkdwn, a number, a boolean, or a text object of Block Kit.
    pub(super) fn convert(&mut self, value: &Value) -> String {
        match value {
            Value::Object(_) if value["type"] == "plain_text" => self.converter.plain(text_of(&value["text"])),
            Value::Object(_) => self.convert(&value["text"]),
            Value::Number(_) | Value::Bool(_) => value.to_string(),
            _ => self.converter.mrkdwn(text_of(value)),
        }
    }

    /// Adds a text in mrkdwn.
    pub(crate) fn markup(&mut self, value: &Value) {
        let text = self.convert(value);
        self.line(&text);
    }

    pub(crate) fn attachment(&mut self, attachment: &Value) {
        self.text.extend((!self.text.is_empty()).then_some('\n'));
        self.markup(&attachment["pretext"]);
        let begin = self.text.len();
        self.markup(&attachment["author_name"]);
        let after_author = self.text.len();
        let title = bold(&self.convert(&attachment["title"]));
        self.line(&link(&title, text_of(&attachment["title_link"])));
        self.markup(&attachment["text"]);
        for field in items(&attachment["fields"]) {
            let title = self.convert(&field["title"]);
            let value = match &field["value"] {
                nested if nested.is_array() || nested.is_object() && nested.get("text").is_none() => {
                    inline_code(&secrets::hide_in_json(&nested.to_string()))
                }
                value => self.convert(value),
            };
            self.field(&title, &value);
        }
        self.blocks(&attachment["blocks"]);
        if self.text.len() == after_author {
            self.markup(&attachment["fallback"]);
        }
        // Often only the colour tells an alarm from its end.
        self.insert_prefix(begin, dot(text_of(&attachment["color"])));
        self.line(text_of(&attachment["image_url"]));
        items(&attachment["actions"]).iter().for_each(|action| self.block(action));
        self.markup(&attachment["footer"]);
    }

    /// Adds a value with its title. Both are in our formatting already.
    pub(super) fn field(&mut self, title: &str, value: &str) {
        let title = bold(title);
        if title.is_empty() || value.contains('\n') {
            self.line(&title);
            self.line(value);
        } else {
            self.line(&format!("{title}: {value}"));
        }
    }
}
