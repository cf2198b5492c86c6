//! The webhook format of Prometheus Alertmanager, which Grafana extends with a title and a text.

use std::cmp::Reverse;

use chat_state::alert::{Alert, AlertKey};
use serde_json::{Map, Value, json};

use crate::slack::compose::{bold, inline_code};
use crate::slack::markup::link;
use crate::slack::payload::{Message, items, text_of};

/// The label with an alert's name.
const NAME_LABEL: &str = "alertname";

/// Annotations that can stand beside an alert's name, with the preferred one first.
const SUMMARY_KEYS: [&str; 3] = ["summary", "description", "message"];

/// A notification about a group of alerts.
pub(in crate::slack) struct Group<'p> {
    payload: &'p Value,
    /// At least one. Those that fire come first, and among them the newest, because a banner shows only the first lines.
    members: Vec<Member<'p>>,
}

/// One alert of a [`Group`].
struct Member<'p> {
    fields: &'p Value,
    labels: &'p Map<String, Value>,
    is_resolved: bool,
}

impl<'p> Group<'p> {
    /// Returns `None` for a payload of another format.
    pub(in crate::slack) fn parse(payload: &'p Value) -> Option<Group<'p>> {
        payload.get("groupKey")?;
        let mut members: Vec<Member<'p>> =
            items(&payload["alerts"]).iter().map(Member::parse).collect::<Option<_>>()?;
        // Times in one zone sort as text, except that `Z` would sort after a fraction of a second.
        members.sort_by_key(|member| {
            (member.is_resolved, Reverse(text_of(&member.fields["startsAt"]).trim_end_matches('Z')))
        });
        (!members.is_empty()).then_some(Group { payload, members })
    }

    /// What the group reports. If the keys cannot tell all of that, it always rings.
    pub(super) fn alert(&self) -> Alert {
        let keys = |is_resolved: bool| -> Vec<AlertKey> {
            self.members.iter().filter(|member| member.is_resolved == is_resolved).map(Member::key).collect()
        };
        let firing = keys(false);
        let is_over = firing.is_empty();
        // The group's status describes only the alerts that are left after truncation, so it may be "resolved" then.
        if self.truncated_count() > 0 || is_over && self.payload["status"] == "firing" {
            return Alert::Press;
        }
        match (Alert::Report { firing, recovered: keys(true) }) {
            report if report.is_bounded() => report,
            _ if is_over => Alert::Recovery,
            _ => Alert::Press,
        }
    }

    /// Whether the payload has Grafana's default title and text, in which a summary follows all values and labels.
    pub(in crate::slack) fn has_default_text(&self) -> bool {
        let begins =
            |key: &str, starts: [&str; 2]| starts.iter().any(|start| text_of(&self.payload[key]).starts_with(start));
        begins("title", ["[FIRING:", "[RESOLVED]"]) && begins("message", ["**Firing**\n", "**Resolved**\n"])
    }

    /// A line for each alert, with its name, its summary and the labels that tell it from the others.
    pub(in crate::slack) fn headlines(&self) -> String {
        let mut common = self.members[0].labels.clone();
        for member in &self.members {
            common.retain(|name, value| member.labels.get(name) == Some(&*value));
        }
        let mut lines: Vec<String> = self.members.iter().map(|member| member.headline(&common)).collect();
        if self.truncated_count() > 0 {
            lines.push(format!("Alerts that the sender has left out: {}", self.truncated_count()));
        }
        lines.join("\n")
    }

    /// Adds the headlines, and then a paragraph for each alert with its labels, other annotations and source.
    pub(in crate::slack) fn add_to(&self, message: &mut Message<'_>) {
        message.line(&self.headlines());
        for member in &self.members {
            message.text.push('\n');
            message.line(&label_list(member.labels.iter()));
            let summary_key = member.summary_key();
            for (key, value) in member.fields["annotations"].as_object().into_iter().flatten() {
                if Some(key.as_str()) != summary_key {
                    message.field(key, text_of(value));
                }
            }
            message.line(&link("", text_of(&member.fields["generatorURL"])));
        }
    }

    /// Number of alerts that the sender has left out because of its `max_alerts`.
    fn truncated_count(&self) -> u64 {
        self.payload["truncatedAlerts"].as_u64().unwrap_or(0)
    }
}

impl<'p> Member<'p> {
    fn parse(fields: &'p Value) -> Option<Member<'p>> {
        Some(Member { fields, labels: fields["labels"].as_object()?, is_resolved: fields["status"] == "resolved" })
    }

    /// The start is a part of the key, so a fault that returns rings even if its recovery was not sent.
    fn key(&self) -> AlertKey {
        let identity = json!(["alertmanager", self.fields["fingerprint"], self.labels, self.fields["startsAt"]]);
        AlertKey::of(&identity.to_string())
    }

    fn summary_key(&self) -> Option<&'static str> {
        SUMMARY_KEYS.into_iter().find(|&key| !text_of(&self.fields["annotations"][key]).is_empty())
    }

    /// `common` has the labels that all alerts of the group share.
    fn headline(&self, common: &Map<String, Value>) -> String {
        let mark = if self.is_resolved { "🟢 Resolved: " } else { "" };
        let name = self.labels.get(NAME_LABEL).map(text_of).filter(|name| !name.is_empty()).unwrap_or("Alert");
        let mut line = format!("{mark}{}", bold(name));
        if let Some(key) = self.summary_key() {
            let words = Vec::from_iter(text_of(&self.fields["annotations"][key]).split_whitespace());
            line.extend([": ", &words.join(" ")]);
        }
        let own = label_list(self.labels.iter().filter(|&(name, _)| name != NAME_LABEL && !common.contains_key(name)));
        if !own.is_empty() {
            line.extend([" (", &own, ")"]);
        }
        line
    }
}

/// Labels as code, because their values often contain marks and `@`. It is empty if there are none.
fn label_list<'p>(labels: impl Iterator<Item = (&'p String, &'p Value)>) -> String {
    let pairs: Vec<String> = labels.map(|(name, value)| format!("{name}={}", text_of(value))).collect();
    if pairs.is_empty() { String::new() } else { inline_code(&pairs.join(", ").replace('\n', " ")) }
}
