//! The texts of an alarm: that of its own message, and those of the earlier alerts that are open with it.

use std::collections::BTreeMap;

use wire::limits::ALERTS_PER_REPLY_MAX;
use wire::v2::alarm::without_prefix;

use crate::app::base::{Output, Reply, Request};
use crate::app::describe::messages;
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::format::Formatted;
use crate::model::alarm::Alarm;
use crate::model::{Message, Model};

/// Longest text of a banner, in bytes. A bot's alarm may be as long as any message, and the room has all of it.
const TEXT_BYTES_MAX: usize = 600;

/// Most lines of one alert, so that a few bytes cannot fill the screen.
const TEXT_LINES_MAX: usize = 4;

/// Characters of each alert in a list of several.
const LISTED_CHARS_MAX: usize = 100;

/// The alerts whose texts have arrived. A busy room drops their messages from memory, so they are kept here.
#[derive(Debug, Default)]
pub(super) struct Alerts {
    /// By the numbers of their messages.
    texts: BTreeMap<u64, Alert>,
    request: Request,
    /// The numbers of the oldest and the newest alert when texts were last asked for.
    asked_for: Option<(u64, u64)>,
}

#[derive(Debug)]
struct Alert {
    sender: u64,
    text: String,
}

impl Alerts {
    /// Follows the room's latest `alarm`, and fetches the texts that the device lacks.
    pub(super) fn poll(&mut self, room: u64, alarm: &Alarm, model: &Model, out: &mut Output) {
        let numbers = alarm.oldest_alert()..=alarm.number;
        // Whoever is on it must still see all the alerts that their answer has silenced.
        if alarm.is_open() || !self.texts.contains_key(&alarm.number) {
            self.texts.retain(|number, _| numbers.contains(number));
        }
        let loaded = Vec::from_iter(self.texts.keys().copied().chain([alarm.number]));
        for message in loaded.into_iter().filter_map(|number| messages::find(model, room, number)) {
            self.add(message);
        }

        let wanted = (alarm.earlier as usize + 1).min(ALERTS_PER_REPLY_MAX);
        let is_complete = self.texts.len() >= wanted && self.texts.contains_key(&alarm.number);
        if !is_complete && self.asked_for.replace(numbers.clone().into_inner()) != Some(numbers.into_inner()) {
            let command = if alarm.earlier == 0 { Command::message(room, alarm.number) } else { Command::alerts(room) };
            self.request.ask(command, out);
        }
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply) {
        if let Some(Ok(Answer::Messages { messages, .. })) = self.request.claim(reply) {
            // The next poll drops the earlier message that stands in for a deleted one.
            messages.iter().for_each(|message| self.add(message));
        }
    }

    /// Asks again for the texts that could not be fetched without a connection.
    pub(super) fn handle_connected(&mut self) {
        self.asked_for = None;
    }

    fn add(&mut self, message: &Message) {
        self.texts.insert(message.number, Alert { sender: message.sender, text: beginning_of(message) });
        if self.texts.len() > ALERTS_PER_REPLY_MAX {
            self.texts.pop_first();
        }
    }

    /// The text of `alarm` itself, if it has arrived.
    pub(super) fn newest(&self, alarm: &Alarm) -> Option<&str> {
        self.texts.get(&alarm.number).map(|alert| without_prefix(&alert.text, alarm.drill))
    }

    /// The text of the banner: the only alert, or a line for each, the newest first.
    pub(super) fn text(&self, alarm: &Alarm, model: &Model) -> String {
        if alarm.earlier == 0 && (alarm.is_open() || self.texts.len() <= 1) {
            return self.newest(alarm).unwrap_or_default().to_owned();
        }
        // Two buttons of the same make send the same text, so each line names its sender.
        let mut lines = Vec::from_iter(self.texts.values().rev().map(|Alert { sender, text }| {
            let mut text = Vec::from_iter(without_prefix(text, false).lines()).join(" · ");
            if let Some((at, _)) = text.char_indices().nth(LISTED_CHARS_MAX) {
                text.replace_range(at.., "…");
            }
            format!("{}: {text}", model.name(*sender))
        }));
        let unlisted = (alarm.earlier + 1).saturating_sub(lines.len() as u64);
        if unlisted > 0 {
            lines.push(strings::more_alerts(unlisted));
        }
        lines.join("\n")
    }
}

/// The beginning of a message, without markup.
fn beginning_of(message: &Message) -> String {
    let beginning = &message.text[..message.text.floor_char_boundary(TEXT_BYTES_MAX)];
    let plain = Formatted::parse(beginning).to_plain_text();
    let mut lines = plain.lines().filter(|line| !line.trim().is_empty());
    let shown = Vec::from_iter(lines.by_ref().take(TEXT_LINES_MAX)).join("\n");
    let is_cut = lines.next().is_some() || beginning.len() < message.text.len();
    shown + if is_cut { "…" } else { "" }
}
