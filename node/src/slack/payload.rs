//! Flattens a message of Slack, from a webhook or an export, into one text: its `text`, `blocks` and `attachments`.
//!
//! Keys that are not known here are skipped, and so are values of the wrong type, because senders differ
//! from Slack's documentation in many small ways.

use serde_json::Value;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::text::is_control;
use wire::v2::item::MENTION_ALL;

use super::body::{self, BodyError};
use super::emoji;
use super::markup::{Converter, Directory, bold, link};

/// The last line of a message that was too long.
const CUT: &str = "\n[The rest was cut, because it is too long for one message.]";

/// A message in our formatting.
pub(crate) struct Message<'d> {
    pub(crate) text: String,
    pub(crate) converter: Converter<'d>,
}

/// A string without the space around it; empty for any other value.
pub(crate) fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default().trim()
}

/// The elements of a list; none for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A dot for a colour that is given by name, as `#RGB` or as `#RRGGBB`. Grey has none.
fn mark(colour: &str) -> &'static str {
    let digits = colour.trim_start_matches('#');
    let digits: String = digits.chars().flat_map(|c| vec![c; 1 + usize::from(digits.len() == 3)]).take(6).collect();
    let [_, red, green, blue] = u32::from_str_radix(&digits, 16).unwrap_or(0).to_be_bytes();
    let is_warm = red.saturating_sub(blue) > 40 && red >= green;
    match &*colour.to_lowercase() {
        "danger" | "red" => "🔴",
        "warning" | "yellow" | "orange" => "🟡",
        "good" | "green" => "🟢",
        // The hue is below 20 degrees.
        _ if is_warm && green.saturating_sub(blue) < (red - blue) / 3 => "🔴",
        _ if is_warm => "🟡",
        _ if green.saturating_sub(red) > 20 && green > blue => "🟢",
        _ if blue.saturating_sub(red) > 40 => "🔵",
        _ => "",
    }
}

/// Removes a terminal's colours and all control characters, which the output of a program often has.
fn printable(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next();
    let others = parts.map(|part| part.split_once(|c: char| !c.is_ascii_digit() && c != ';').map_or("", |it| it.1));
    first.into_iter().chain(others).flat_map(str::chars).filter(|&character| !is_control(character)).collect()
}

/// Converts the body of a webhook's request into a valid message text. Also returns whether it mentions everybody.
pub(crate) fn parse(body: &[u8]) -> Result<(String, bool), BodyError> {
    let payload = body::parse(body)?;
    let mut message = Message::new(&());
    message.converter.links_names =
        matches!(payload["link_names"].to_string().trim_matches('"'), "true" | "1") || payload["parse"] == "full";
    message.content(&payload);
    let attachments = match &payload["attachments"] {
        one @ Value::Object(_) => std::slice::from_ref(one),
        list => items(list),
    };
    attachments.iter().for_each(|attachment| message.attachment(attachment));
    if printable(&message.text).trim().is_empty() {
        return Err(BodyError::Empty);
    }
    // Some scripts tell an alarm from its end only by the icon.
    let icon = text_of(&payload["icon_emoji"]);
    message.insert_mark(0, emoji::by_name(icon.trim_matches(':')).unwrap_or(icon));
    let mut text = printable(&message.text).trim().to_owned();
    // Most senders do not retry, so to refuse a long alarm would lose it.
    if text.len() > MESSAGE_TEXT_BYTES_MAX {
        text.replace_range(text.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX - CUT.len()).., CUT);
    }
    Ok((text, message.converter.mentions.contains(&MENTION_ALL)))
}

impl<'d> Message<'d> {
    pub(crate) fn new(directory: &'d dyn Directory) -> Self {
        Message { text: String::new(), converter: Converter::new(directory) }
    }

    /// Adds the `blocks` or the `text` of a message.
    pub(crate) fn content(&mut self, payload: &Value) {
        self.blocks(&payload["blocks"]);
        let blocks = std::mem::take(&mut self.text);
        let mentions = self.converter.mentions.len();
        let text = match payload["mrkdwn"] {
            Value::Bool(false) => self.converter.plain(text_of(&payload["text"])),
            _ => self.convert(&payload["text"]),
        };
        // Beside blocks, the text is only their summary, but it may be what notifies.
        if blocks.is_empty() || self.converter.mentions.len() > mentions {
            self.line(&text);
        }
        self.line(&blocks);
    }

    /// Inserts an emoji at the beginning of a line. A quotation or a code block must go on beginning one.
    fn insert_mark(&mut self, at: usize, mark: &str) {
        if !mark.is_empty() {
            let rest = &self.text[at..];
            let gap = if rest.is_empty() || rest.starts_with(['>', '`', '-']) { "\n" } else { " " };
            self.text.insert_str(at, &[mark, gap].concat());
        }
    }

    /// Adds a text that is in our formatting already.
    pub(crate) fn line(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.text.extend([text.trim_end(), "\n"]);
        }
    }

    /// Converts a string in mrkdwn, a number, or a text object of Block Kit.
    fn convert(&mut self, value: &Value) -> String {
        match value {
            Value::Object(_) if value["type"] == "plain_text" => self.converter.plain(text_of(&value["text"])),
            Value::Object(_) => self.convert(&value["text"]),
            Value::Number(number) => number.to_string(),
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
            let title = bold(&self.convert(&field["title"]));
            let value = self.convert(&field["value"]);
            let between = if value.contains('\n') { "\n" } else { ": " };
            self.line(&[&*title, if title.is_empty() { "" } else { between }, &value].concat());
        }
        self.blocks(&attachment["blocks"]);
        if self.text.len() == after_author {
            self.markup(&attachment["fallback"]);
        }
        // Often only the colour tells an alarm from its end.
        self.insert_mark(begin, mark(text_of(&attachment["color"])));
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
                "markdown" => {
                    let text = self.converter.markdown(text_of(&block["text"]));
                    self.line(&text);
                }
                "rich_text" => items(&block["elements"]).iter().for_each(|part| self.rich_text(part)),
                _ => self.texts_within(block),
            }
        }
    }

    /// Adds every text of a block whose layout is not known here.
    fn texts_within(&mut self, value: &Value) {
        match value {
            Value::Object(_) if value["text"].is_string() => self.markup(value),
            Value::Object(fields) => fields.values().for_each(|field| self.texts_within(field)),
            _ => items(value).iter().for_each(|item| self.texts_within(item)),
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
            "emoji" => emoji::replace_names(&format!(":{}:", text_of(&element["name"]))),
            "broadcast" => self.converter.tag("!channel", false),
            "user" => self.converter.tag(&format!("@{}", text_of(&element["user_id"])), false),
            "channel" => self.converter.tag(&format!("#{}", text_of(&element["channel_id"])), false),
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
        assert_eq!(parse(payload.to_string().as_bytes()).unwrap().0, expected);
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
    fn mentions_notify_wherever_they_stand() {
        let section = json!([{"type": "section", "text": {"type": "mrkdwn", "text": "down"}}]);
        for payload in [
            json!({"attachments": [{"pretext": "<!channel|channel>", "text": "down"}]}),
            json!({"text": "<!here>", "blocks": section}),
            json!({"text": "@channel\r\n\x07\x1b[1;31mdown\x1b[0m", "link_names": 1}),
        ] {
            assert_eq!(parse(payload.to_string().as_bytes()).unwrap(), ("@all\ndown".into(), true));
        }
    }

    #[test]
    fn alarm_differs_from_its_end() {
        for (text, gap) in [("[db1] load", " "), ("⚠️ load", " "), ("> load", "\n"), ("```\nload\n```", "\n")] {
            check(json!({"attachments": [{"color": "danger", "text": text}]}), &format!("🔴{gap}{text}"));
        }
        check(json!({"text": "db1", "attachments": [{"color": "good"}]}), "db1\n\n🟢");
        check(json!({"text": "db1", "icon_emoji": ":frowning:"}), "😦 db1");
        check(json!({"attachments": {"text": "db1"}, "icon_emoji": ":our-siren:"}), ":our-siren: db1");
        check(json!({"attachments": [{"author_name": "db1", "fallback": "down"}]}), "db1\ndown");
        check(json!({"blocks": [{"type": "table", "rows": [[{"text": "db1"}, {"text": "down"}]]}]}), "db1\ndown");
    }

    #[test]
    fn long_alarm_is_cut() {
        let (text, _) = parse(json!({"text": "é".repeat(50_000)}).to_string().as_bytes()).unwrap();
        assert!(text.len() <= MESSAGE_TEXT_BYTES_MAX && text.starts_with('é') && text.ends_with(CUT));
    }

    #[test]
    fn marks_the_colours_of_alerts() {
        for (colours, dot) in [
            ("#D63232 #e01e5a #f00 Red #E45959 #FF9999", "🔴"),
            ("#daa038 #FFA059", "🟡"),
            ("#36a64f 2eb886", "🟢"),
            ("#439FE0", "🔵"),
            ("#cccccc none", ""),
        ] {
            colours.split(' ').for_each(|colour| assert_eq!(mark(colour), dot, "{colour}"));
        }
    }

    #[test]
    fn says_why_a_body_is_no_message() {
        for (body, reason) in
            [("hi", "JSON object"), ("{text}", "line 1"), ("payload=[]", "nothing"), ("{}", "nothing")]
        {
            assert!(parse(body.as_bytes()).is_err_and(|error| error.to_string().contains(reason)), "{body}");
        }
    }

    proptest! {
        #[test]
        fn any_markup_gives_a_valid_text(text in "(```|[<>|*`:!@&é\\r\\n\\x1b x]){0,24}") {
            let payload = json!({"text": text, "attachments": [{"title": text, "text": text, "color": "good"}]});
            if let Ok((text, _)) = parse(payload.to_string().as_bytes()) {
                prop_assert_eq!(wire::text::check(&text), Ok(()));
            }
        }
    }
}
