//! Flattens the blocks and elements of Slack's Block Kit (<https://docs.slack.dev/reference/block-kit>).
//!
//! Slack keeps adding types, so a type that is not known here is searched for texts and links.

use serde_json::Value;

use super::compose::bold;
use super::markup::link;
use super::payload::{Message, first_text, items, text_of};

/// Keys with something to read in cards, tasks, charts, inputs and unknown blocks, in the order in which they are shown.
const TEXT_KEYS: [&str; 16] = [
    "title",
    "rich_text_title",
    "subtitle",
    "caption",
    "label",
    "name",
    "author_name",
    "level",
    "status",
    "text",
    "body",
    "description",
    "details",
    "output",
    "subtext",
    "placeholder",
];

/// Keys with decoration, or with what Slack shows only after a click.
const HIDDEN_KEYS: [&str; 6] = ["confirm", "icon", "slack_icon", "initial_option", "initial_options", "workflow"];

impl Message<'_> {
    pub(super) fn blocks(&mut self, blocks: &Value) {
        match blocks {
            Value::Array(list) => list.iter().for_each(|block| self.blocks(block)),
            Value::Object(_) => self.block(blocks),
            _ => {}
        }
    }

    /// Adds a block, or an element of one.
    pub(super) fn block(&mut self, block: &Value) {
        match text_of(&block["type"]) {
            "mrkdwn" | "plain_text" => self.markup(block),
            "header" => {
                let title = bold(&self.convert(&block["text"]));
                self.line(&title);
            }
            "section" => {
                self.markup(&block["text"]);
                items(&block["fields"]).iter().for_each(|field| self.markup(field));
                self.blocks(&block["accessory"]);
            }
            "context" => items(&block["elements"]).iter().for_each(|element| self.context_element(element)),
            "markdown" => {
                let text = self.converter.markdown(text_of(&block["text"]));
                self.line(&text);
            }
            "rich_text" => {
                let text = self.converter.rich_text(block);
                self.line(&text);
            }
            "image" => {
                self.markup(&block["title"]);
                let url = text_of(block.get("image_url").unwrap_or(&block["slack_file"]["url"]));
                self.line(&link(text_of(&block["alt_text"]), url));
            }
            "table" | "data_table" => self.table(block),
            "button" | "workflow_button" | "icon_button" => self.button(block),
            "file" => self.line(&format!("[file {}]", first_text(block, &["external_id", "file_id"]))),
            // An option of a menu, a source of a task, or an action of an attachment.
            _ if block.get("text").is_some() && block["url"].is_string() => self.button(block),
            _ => self.texts_within(block),
        }
    }

    /// The pictures in a context are icons, so their addresses are of no use.
    fn context_element(&mut self, element: &Value) {
        if element["type"] == "image" {
            self.line(text_of(&element["alt_text"]));
        } else {
            self.block(element);
        }
    }

    /// Adds a button as a link. One without a URL cannot work here, but its label tells the reader what Slack would offer.
    fn button(&mut self, button: &Value) {
        let label = self.convert(&button["text"]);
        match text_of(&button["url"]) {
            "" if label.is_empty() => {}
            "" => self.line(&format!("[{label}]")),
            url => self.line(&link(&label, url)),
        }
    }

    fn table(&mut self, table: &Value) {
        self.markup(&table["caption"]);
        for (index, row) in items(&table["rows"]).iter().enumerate() {
            let cells = Vec::from_iter(items(row).iter().map(|cell| self.cell(cell)));
            self.line(&format!("| {} |", cells.join(" | ")));
            // Clients draw no table with one column, and would show this row.
            if index == 0 && cells.len() > 1 {
                self.line(&format!("|{}", " --- |".repeat(cells.len())));
            }
        }
    }

    /// Converts a cell of a table into one line.
    fn cell(&mut self, cell: &Value) -> String {
        let earlier = std::mem::take(&mut self.text);
        match text_of(&cell["type"]) {
            "raw_text" => self.line(text_of(&cell["text"])),
            "raw_number" => self.markup(cell.get("text").unwrap_or(&cell["value"])),
            _ if cell.is_object() => self.block(cell),
            _ => self.markup(cell),
        }
        std::mem::replace(&mut self.text, earlier).trim().replace('\n', " ")
    }

    /// Adds every text and link of a block that has no layout of its own here.
    fn texts_within(&mut self, block: &Value) {
        let Value::Object(fields) = block else { return self.markup(block) };
        // A point or a segment of a chart.
        if block["value"].is_number() {
            let label = self.convert(&block["label"]);
            return self.field(&label, &block["value"].to_string());
        }

        for value in TEXT_KEYS.iter().filter_map(|&key| fields.get(key)) {
            match value {
                Value::Object(_) | Value::Array(_) => self.blocks(value),
                _ => self.markup(value),
            }
        }
        self.line(&link("", first_text(block, &["url", "title_url", "video_url", "image_url"])));
        for (key, value) in fields {
            if !TEXT_KEYS.contains(&key.as_str()) && !HIDDEN_KEYS.contains(&key.as_str()) {
                self.blocks(value);
            }
        }
    }
}
