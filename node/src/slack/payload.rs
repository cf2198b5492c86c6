//! Flattens the payload of an incoming webhook into one message: its `text`, `blocks` and `attachments`.
//!
//! Keys and block types that are not known here are skipped, and so are values of the wrong type, because senders differ
//! from Slack's documentation in many small ways.

use serde_json::Value;
use wire::text::is_control;

use super::markup::{to_markdown, with_emoji};

/// Slack's mentions of everybody.
const BROADCASTS: [&str; 3] = ["<!channel>", "<!here>", "<!everyone>"];

/// Reasons why a body is no message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PayloadError {
    #[error("the body must be a JSON object such as {{\"text\": \"hello\"}}, or a form with it in the field `payload`")]
    Unknown,
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the payload has nothing to show in `text`, `blocks` or `attachments`")]
    Empty,
}

/// A message in our formatting.
#[derive(Default)]
pub(crate) struct Message {
    /// The text, which is not blank and has no control characters. Its length is not checked.
    pub(crate) text: String,
    pub(crate) mentions_all: bool,
}

fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default().trim()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn bold(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("**{}**", text.replace("**", "").replace('\n', " ")) }
}

fn link(label: &str, url: &str) -> String {
    if label.is_empty() || url.is_empty() { [label, url].concat() } else { format!("{label} ({url})") }
}

/// A dot for a colour that is given by Slack's name or as `#RRGGBB`, if it is red, yellow or green.
fn mark(colour: &str) -> &'static str {
    let [_, red, green, blue] = u32::from_str_radix(colour.trim_start_matches('#'), 16).unwrap_or(0).to_be_bytes();
    let (is_warm, is_green) = (red.saturating_sub(blue) > 80 && red >= green, green.saturating_sub(red.max(blue)) > 30);
    match colour {
        _ if colour == "danger" || (is_warm && green < red / 2) => "🔴 ",
        _ if colour == "warning" || is_warm => "🟡 ",
        _ if colour == "good" || is_green => "🟢 ",
        _ => "",
    }
}

impl Message {
    /// Parses JSON or a form. The content type is not asked, because `curl -d` declares JSON as a form.
    pub(crate) fn parse(body: &[u8]) -> Result<Message, PayloadError> {
        let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
        let payload: Value = if body.trim_ascii_start().starts_with(b"{") {
            serde_json::from_slice(body)?
        } else {
            let field = body.split(|&byte| byte == b'&').find_map(|field| field.strip_prefix(b"payload="));
            let field = String::from_utf8_lossy(field.ok_or(PayloadError::Unknown)?).replace('+', " ");
            serde_json::from_slice(&Vec::from_iter(percent_encoding::percent_decode_str(&field)))?
        };
        let mut message = Message::default();
        message.blocks(&payload["blocks"]);
        // Beside blocks, the text is only their summary.
        if message.text.is_empty() {
            message.markup(&payload["text"]);
        }
        items(&payload["attachments"]).iter().for_each(|attachment| message.attachment(attachment));
        // The output of a program often has some, and that is no reason to lose an alert.
        message.text.retain(|character| !is_control(character));
        message.text = message.text.trim().to_owned();
        if message.text.is_empty() { Err(PayloadError::Empty) } else { Ok(message) }
    }

    fn line(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.text.extend([text.trim_end(), "\n"]);
        }
    }

    /// Converts a string in mrkdwn, a number, or a text object of Block Kit.
    fn convert(&mut self, value: &Value) -> String {
        match value {
            Value::Object(_) if value["type"] == "plain_text" => with_emoji(text_of(&value["text"])),
            Value::Object(_) => self.convert(&value["text"]),
            Value::Number(number) => number.to_string(),
            _ => {
                // Every second part is code, which mentions nobody.
                let mention = |(index, part): (usize, &str)| match index % 2 {
                    0 => BROADCASTS.iter().fold(part.to_owned(), |part, tag| part.replace(tag, "@all")),
                    _ => part.to_owned(),
                };
                let text = Vec::from_iter(text_of(value).split('`').enumerate().map(mention)).join("`");
                self.mentions_all |= text != text_of(value);
                to_markdown(&text)
            }
        }
    }

    fn markup(&mut self, value: &Value) {
        let text = self.convert(value);
        self.line(&text);
    }

    fn attachment(&mut self, attachment: &Value) {
        self.text.push('\n');
        self.markup(&attachment["pretext"]);
        let begin = self.text.len();
        self.markup(&attachment["author_name"]);
        let title = bold(&self.convert(&attachment["title"]));
        self.line(&link(&title, text_of(&attachment["title_link"])));
        self.markup(&attachment["text"]);
        for field in items(&attachment["fields"]) {
            let (title, value) = (bold(&self.convert(&field["title"])), self.convert(&field["value"]));
            let between = if value.contains('\n') { "\n" } else { ": " };
            self.line(&[&*title, if title.is_empty() { "" } else { between }, &value].concat());
        }
        self.blocks(&attachment["blocks"]);
        if self.text.len() == begin {
            self.markup(&attachment["fallback"]);
        }
        // Often only the colour tells an alarm from its end. A mark in front of other markup would break that.
        if self.text[begin..].starts_with(|first: char| first.is_alphanumeric() || first == '*') {
            self.text.insert_str(begin, mark(text_of(&attachment["color"])));
        }
        self.line(text_of(&attachment["image_url"]));
        items(&attachment["actions"]).iter().for_each(|action| self.element(action));
        self.markup(&attachment["footer"]);
    }

    fn blocks(&mut self, blocks: &Value) {
        for block in items(blocks) {
            match text_of(&block["type"]) {
                "header" => {
                    let title = bold(&self.convert(&block["text"]));
                    self.line(&title);
                }
                "section" => {
                    [&block["text"]].into_iter().chain(items(&block["fields"])).for_each(|text| self.markup(text));
                    self.element(&block["accessory"]);
                }
                "context" | "actions" => items(&block["elements"]).iter().for_each(|element| self.element(element)),
                "image" => self.line(&link(text_of(&block["alt_text"]), text_of(&block["image_url"]))),
                "markdown" => self.line(text_of(&block["text"])),
                "rich_text" => items(&block["elements"]).iter().for_each(|part| self.rich_text(part)),
                _ => {}
            }
        }
    }

    /// Adds a text, or a button that is a link. Icons and controls are left out.
    fn element(&mut self, element: &Value) {
        match (text_of(&element["type"]), text_of(&element["url"])) {
            ("mrkdwn" | "plain_text", _) => self.markup(element),
            (_, "") => {}
            (_, url) => {
                let label = self.convert(&element["text"]);
                self.line(&link(&label, url));
            }
        }
    }

    fn rich_text(&mut self, part: &Value) {
        let text = self.inline(part);
        match text_of(&part["type"]) {
            "rich_text_preformatted" => self.line(&format!("```\n{text}\n```")),
            "rich_text_quote" => text.lines().for_each(|line| self.line(&format!("> {line}"))),
            "rich_text_list" => {
                for item in items(&part["elements"]) {
                    let text = self.inline(item);
                    self.line(&format!("- {text}"));
                }
            }
            _ => self.line(&text),
        }
    }

    /// Joins the elements of a part of rich text, without their styles.
    fn inline(&mut self, part: &Value) -> String {
        let convert = |element: &Value| match text_of(&element["type"]) {
            "link" => link(text_of(&element["text"]), text_of(&element["url"])),
            "emoji" => with_emoji(&format!(":{}:", text_of(&element["name"]))),
            "broadcast" => self.convert(&BROADCASTS[0].into()),
            _ => element["text"].as_str().unwrap_or_default().to_owned(),
        };
        items(&part["elements"]).iter().map(convert).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[track_caller]
    fn check(payload: Value, expected: &str) {
        assert_eq!(Message::parse(payload.to_string().as_bytes()).unwrap().text, expected);
    }

    #[test]
    fn flattens_attachments() {
        let fields = json!([{"title": "Host", "value": "db1"}, {"title": "Load", "value": 9.5}, {"value": "late"}]);
        let alert = json!({"color": "danger", "title": "[FIRING:1] Down", "title_link": "http://am/#/a", "text": "",
            "fallback": "not shown", "fields": fields, "actions": [{"text": "Runbook", "url": "http://wiki"}]});
        check(
            json!({"text": "*Alerts*", "attachments": [alert, {"fallback": "only <http://a|this>"}]}),
            "**Alerts**\n\n🔴 **[FIRING:1] Down** (http://am/#/a)\n**Host**: db1\n**Load**: 9.5\nlate\nRunbook (http://wiki)\n\n\
             only this (http://a)",
        );
    }

    #[test]
    fn flattens_blocks_in_place_of_the_text() {
        let text = |kind, text| json!({"type": kind, "text": text});
        let item = json!({"elements": [text("text", "see "), {"type": "link", "url": "http://b"}]});
        let blocks = json!([
            {"type": "header", "text": text("plain_text", "Build :x:")},
            {"type": "section", "text": text("mrkdwn", "*failed*"), "fields": [text("plain_text", "*main*")]},
            {"type": "divider"},
            {"type": "context", "elements": [{"type": "image", "image_url": "http://icon"}, text("mrkdwn", "by ann")]},
            {"type": "actions", "elements": [{"type": "button", "text": text("plain_text", "Log"), "url": "http://ci"}]},
            {"type": "rich_text", "elements": [{"type": "rich_text_list", "elements": [item]}]},
        ]);
        check(
            json!({"text": "summary", "blocks": blocks}),
            "**Build ❌**\n**failed**\n*main*\nby ann\nLog (http://ci)\n- see http://b",
        );
        check(json!({"text": "summary", "blocks": [{"type": "future"}]}), "summary");
    }

    #[test]
    fn parses_forms_and_mentions_and_drops_control_characters() {
        let message = Message::parse(br#"a=b&payload=%7B"text":"<!here>+1%2B1\r\n\u0007ok"}"#).unwrap();
        assert_eq!((&*message.text, message.mentions_all), ("@all 1+1\nok", true));
        assert!(!Message::parse(br#"{"text": "`<!channel>` ```<!here>```"}"#).unwrap().mentions_all);
    }

    #[test]
    fn marks_the_colours_of_alerts() {
        let colours = ["#D63232", "#e01e5a", "#daa038", "#36a64f", "#2eb886", "#439FE0", "#cccccc", "blue"];
        assert_eq!(colours.map(mark), ["🔴 ", "🔴 ", "🟡 ", "🟢 ", "🟢 ", "", "", ""]);
    }

    #[test]
    fn says_why_a_body_is_no_message() {
        for (body, reason) in
            [("hi", "JSON object"), ("{text}", "line 1"), ("payload=[]", "nothing"), ("{}", "nothing")]
        {
            assert!(Message::parse(body.as_bytes()).is_err_and(|error| error.to_string().contains(reason)), "{body}");
        }
    }

    proptest! {
        #[test]
        fn any_markup_gives_a_valid_text(text in "(```|[<>|*`:!@&é\\r\\n\\x1b x]){0,24}") {
            let payload = json!({"text": text, "attachments": [{"title": text, "text": text, "color": "good"}]});
            if let Ok(message) = Message::parse(payload.to_string().as_bytes()) {
                prop_assert_eq!(wire::text::check(&message.text), Ok(()));
            }
        }
    }
}
