//! Converts Slack's block `rich_text` (<https://docs.slack.dev/reference/block-kit/blocks/rich-text-block>).
//!
//! Every element leaves a trace. One that has neither a text nor a URL is shown as its type and id, in brackets.

use std::ops::Range;

use serde_json::Value;

use super::compose::{Joiner, Mark, code_block, with_marks};
use super::emoji;
use super::markup::{Converter, date, link, link_in_code};
use super::payload::{first_text, items, text_of};

/// Deepest level to which a list is indented. Slack has the same limit.
const INDENT_MAX: u64 = 8;

/// The keys of an element's `style` that we have too, with our marks from the outermost to the innermost.
const EMPHASES: [(&str, &str); 3] = [("bold", "**"), ("italic", "*"), ("strike", "~~")];

/// Keys with the text that an element shows, in the order of preference.
const LABEL_KEYS: [&str; 7] = ["text", "label", "title", "value", "name", "alt_text", "salesforce_field_label"];

impl Converter<'_> {
    /// Converts a block of rich text, or a section, list, quotation or code block in it.
    pub(super) fn rich_text(&mut self, part: &Value) -> String {
        let elements = items(&part["elements"]);
        match text_of(&part["type"]) {
            "rich_text_preformatted" => {
                let code: String = elements.iter().map(|element| self.element(element, true)).collect();
                code_block(text_of(&part["language"]), &code)
            }
            // Our quotations have one level. Marking every line again for each would also multiply the work.
            "rich_text_quote" if !self.is_in_quote => {
                self.is_in_quote = true;
                let quoted = self.paragraphs(elements);
                self.is_in_quote = false;
                Vec::from_iter(quoted.trim_matches('\n').lines().map(|line| format!("> {line}"))).join("\n")
            }
            "rich_text_list" => self.list(part),
            "rich_text_divider" => "---".to_owned(),
            _ if part["elements"].is_array() => self.paragraphs(elements),
            _ => self.inline(std::slice::from_ref(part)),
        }
    }

    /// Converts elements that may be nested parts. Each of those begins a new line.
    fn paragraphs(&mut self, elements: &[Value]) -> String {
        let is_part = |element: &Value| element["elements"].is_array() || element["type"] == "rich_text_divider";
        let mut text = String::new();
        for group in elements.chunk_by(|first, second| !is_part(first) && !is_part(second)) {
            if !text.is_empty() && !text.ends_with('\n') {
                text.push('\n');
            }
            text += &if is_part(&group[0]) { self.rich_text(&group[0]) } else { self.inline(group) };
        }
        text
    }

    fn list(&mut self, list: &Value) -> String {
        let indent = "  ".repeat(list["indent"].as_u64().unwrap_or(0).min(INDENT_MAX) as usize);
        let mut number = list["offset"].as_u64().unwrap_or(0);
        let mut lines = Vec::new();
        for item in items(&list["elements"]) {
            number = number.saturating_add(1);
            let marker = match text_of(&list["style"]) {
                "ordered" => format!("{number}."),
                "checked" => "- ☑".to_owned(),
                "unchecked" => "- ☐".to_owned(),
                _ => "-".to_owned(),
            };
            lines.push(format!("{indent}{marker} {}", self.rich_text(item).trim_end()));
        }
        lines.join("\n")
    }

    /// Joins elements such as texts, links and mentions, with their styles.
    fn inline(&mut self, elements: &[Value]) -> String {
        let mut lines = Vec::new();
        let mut line = Line::default();
        for element in elements {
            let is_code = element["style"]["code"] == true;
            for (index, piece) in self.element(element, is_code).split('\n').enumerate() {
                if index > 0 {
                    lines.push(std::mem::take(&mut line).finish());
                }
                line.push(piece, element);
            }
        }
        lines.push(line.finish());
        lines.join("\n")
    }

    /// Converts one element, without its style.
    fn element(&mut self, element: &Value, is_code: bool) -> String {
        let field = |key: &str| text_of(&element[key]);
        let link = if is_code { link_in_code } else { link };
        match field("type") {
            "text" => element["text"].as_str().unwrap_or_default().to_owned(),
            "emoji" => emoji_of(element, is_code),
            "broadcast" => {
                let range = ["here", "everyone"].into_iter().find(|&range| range == field("range"));
                self.tag(&format!("!{}", range.unwrap_or("channel")), is_code)
            }
            "user" | "canvas_user_mention" => self.tag(&format!("@{}", field("user_id")), is_code),
            "usergroup" => format!("@{}", first_text(element, &["handle", "name", "usergroup_id"])),
            "channel" => self.tag(&format!("#{}", field("channel_id")), is_code),
            "date" => {
                let seconds = element["timestamp"].to_string();
                link(&date(seconds.trim_matches('"'), field("format"), field("fallback")), field("url"))
            }
            _ if element["elements"].is_array() => {
                items(&element["elements"]).iter().map(|inner| self.element(inner, is_code)).collect()
            }
            _ if let Some(text) = element.as_str() => text.to_owned(),
            _ => {
                let label = first_text(element, &LABEL_KEYS);
                // A header of a canvas has a text object.
                let label = if label.is_empty() { text_of(&element["text"]["text"]) } else { label };
                let text = link(label, field("url"));
                if text.is_empty() { placeholder(element) } else { text }
            }
        }
    }
}

fn emoji_of(element: &Value, is_code: bool) -> String {
    let name = text_of(&element["name"]);
    let toned = element["skin_tone"].as_u64().and_then(|tone| emoji::by_name(&format!("{name}::skin-tone-{tone}")));
    let known = toned.or_else(|| emoji::by_name(name)).map(str::to_owned);
    // The code points of an emoji that is newer than our list, as in `1f44d-1f3fb`.
    let decoded = || -> Option<String> {
        let digits = text_of(&element["unicode"]).split('-');
        digits.map(|digits| char::from_u32(u32::from_str_radix(digits, 16).ok()?)).collect()
    };
    known.or_else(decoded).filter(|_| !is_code).unwrap_or_else(|| format!(":{name}:"))
}

/// Names an element that only Slack can resolve, as in `[team T123]`.
fn placeholder(element: &Value) -> String {
    let mut words = vec![text_of(&element["type"]).replace('_', " ")];
    for (key, value) in element.as_object().into_iter().flatten() {
        if key != "type" && !text_of(value).is_empty() {
            words.push(text_of(value).to_owned());
        }
    }
    format!("[{}]", words.join(" ").trim())
}

/// One line of rich text, whose emphasis is added once the line is complete.
#[derive(Default)]
struct Line {
    joined: Joiner,
    runs: Vec<Run>,
}

/// Consecutive elements of a [`Line`] with the same emphasis.
struct Run {
    range: Range<usize>,
    marks: Vec<&'static str>,
}

impl Line {
    /// Appends a `piece` of the text of `element`.
    fn push(&mut self, piece: &str, element: &Value) {
        let style = &element["style"];
        let start = self.joined.text.len();
        if style["code"] == true && !piece.trim().is_empty() {
            self.joined.push_code(piece);
        } else if element["type"] == "text" {
            self.joined.push(piece);
        } else {
            self.joined.push_reference(piece);
        }
        let end = self.joined.text.len();

        let marks = Vec::from_iter(EMPHASES.iter().filter(|(key, _)| style[key] == true).map(|&(_, mark)| mark));
        match self.runs.last_mut() {
            Some(last) if last.marks == marks => last.range.end = end,
            _ => self.runs.push(Run { range: start..end, marks }),
        }
    }

    /// Returns the line with its marks, or without any if clients would show one, as for a style inside a word.
    fn finish(self) -> String {
        let text = self.joined.text;
        let mut marks = Vec::new();
        for run in &self.runs {
            let styled = &text[run.range.clone()];
            let start = run.range.end - styled.trim_start().len();
            let end = run.range.start + styled.trim_end().len();
            if start < end {
                marks.extend(run.marks.iter().map(|&text| Mark { range: start..start, text }));
                marks.extend(run.marks.iter().rev().map(|&text| Mark { range: end..end, text }));
            }
        }
        with_marks(&text, &marks).unwrap_or(text)
    }
}
