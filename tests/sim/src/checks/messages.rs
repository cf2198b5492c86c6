//! Message invariants: tracks every message sent, and the positions at which clients have seen it.
//!
//! Each text starts with its index in this record, which identifies the message wherever it appears. An edit only changes
//! what follows [`EDIT_MARK`]; [`super::revisions`] checks that part.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use client_core::model::Message;
use wire::v2::alarm::{ALARM_PREFIX, DRILL_PREFIX};

/// What the sender of a text has said that it reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Report {
    /// The fault with this key is present.
    Firing(&'static str),
    /// The fault with this key is over.
    Resolved(&'static str),
    /// Somebody has pressed a button.
    Pressed,
}

/// Conversation id and message number.
pub(crate) type Position = (u64, u64);

/// Separates the text as it was sent from what an edit has appended.
pub(crate) const EDIT_MARK: char = '~';

/// A text as it was sent.
pub(crate) fn unedited(text: &str) -> &str {
    text.split_once(EDIT_MARK).map_or(text, |(sent, _)| sent)
}

/// What the author knows about the outcome of a message or a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteStatus {
    Unknown,
    /// The device has it in its outbox, and will send it.
    Queued,
    Stored,
    Refused,
}

#[derive(Debug)]
struct Written {
    device: &'static str,
    /// The author's account, and the recipient's. The readers of a room are checked in [`super::visibility`].
    between: [&'static str; 2],
    text: String,
    status: WriteStatus,
    position: Option<Position>,
    /// Whether it is also queued in a copy of the profile, which will resend it as another device.
    is_copied: bool,
    /// Whether it is the text of an alarm, which may overtake the device's other messages.
    is_alarm: bool,
    /// Whether its sender has posted it again on purpose.
    is_repeated: bool,
    /// What its sender says that it reports.
    report: Option<Report>,
}

#[derive(Debug, Default)]
pub(crate) struct Messages {
    written: Vec<Written>,
    positions: BTreeMap<Position, usize>,
    deletions: BTreeMap<Position, WriteStatus>,
    /// Texts, without their padding, that expiry, erasure or a report has removed.
    removed: BTreeSet<String>,
    /// Whether a rollback may have assigned a position to a second message.
    ignores_positions: bool,
}

impl Messages {
    /// Returns the text for a new message, with `padding` extra bytes.
    pub(crate) fn write(&mut self, device: &'static str, between: [&'static str; 2], padding: usize) -> String {
        let text = format!("{} from {device} to {}{}", self.written.len(), between[1], ".".repeat(padding));
        self.written.push(Written {
            device,
            between,
            text: text.clone(),
            status: WriteStatus::Unknown,
            position: None,
            is_copied: false,
            is_alarm: false,
            is_repeated: false,
            report: None,
        });
        text
    }

    /// Returns the text for a new alarm. The cluster stores it with a prefix.
    pub(crate) fn write_alarm(&mut self, device: &'static str, between: [&'static str; 2]) -> String {
        let text = self.write(device, between, 0);
        self.written.last_mut().expect("one was just added").is_alarm = true;
        text
    }

    /// Records what the sender of a text says that it reports. It is the same in every post of that text.
    pub(crate) fn set_report(&mut self, text: &str, report: Report) -> Result<()> {
        let index = self.find(text)?;
        self.written[index].report = Some(report);
        Ok(())
    }

    pub(crate) fn report_of(&self, text: &str) -> Option<Report> {
        self.written[self.find(text).ok()?].report
    }

    /// Records that a text is about to be posted again, so that it may be stored several times.
    pub(crate) fn repeat(&mut self, text: &str) -> Result<()> {
        let index = self.find(text)?;
        self.written[index].is_repeated = true;
        Ok(())
    }

    pub(crate) fn set_status(&mut self, text: &str, status: WriteStatus) -> Result<()> {
        let index = self.find(text)?;
        self.written[index].status = status;
        Ok(())
    }

    pub(crate) fn set_deletion(&mut self, position: Position, status: WriteStatus) {
        self.deletions.insert(position, status);
    }

    /// Records that expiry, erasure or a report has removed a message, which a client may just have read.
    pub(crate) fn remove(&mut self, position: Position, text: &str, is_forward: bool) {
        self.deletions.entry(position).or_insert(WriteStatus::Unknown);
        self.removed.insert(text.trim_end_matches('.').to_owned());
        if !is_forward && let Ok(index) = self.find(text) {
            self.written[index].position.get_or_insert(position);
        }
    }

    /// Whether [`Messages::remove`] was called for a text.
    pub(crate) fn is_removed(&self, text: &str) -> bool {
        self.removed.contains(unedited(text).trim_end_matches('.'))
    }

    /// Checks that an account may see a text, and returns its index.
    pub(crate) fn shown_to(&self, account: &str, text: &str) -> Result<usize> {
        let index = self.find(text)?;
        ensure!(
            self.written[index].between.contains(&account),
            "only members see a conversation: {account} has message {index}"
        );
        Ok(index)
    }

    /// Records that an account has seen a text at this position.
    pub(crate) fn seen(&mut self, account: &str, position: Position, text: &str) -> Result<()> {
        if self.ignores_positions {
            return Ok(());
        }
        self.shown_to(account, text)?;
        self.found_at(position, text)
    }

    /// Like [`Self::seen`]. A forward repeats a text, and is checked when it is stored.
    pub(crate) fn seen_message(&mut self, account: &str, conversation: u64, message: &Message) -> Result<()> {
        if message.details().references.forwarded {
            return Ok(());
        }
        self.seen(account, (conversation, message.number), &message.text)
    }

    /// Records the position of a text, whoever may see it.
    pub(crate) fn found_at(&mut self, position: Position, text: &str) -> Result<()> {
        let index = self.find(text)?;
        let message = &mut self.written[index];
        let first = *message.position.get_or_insert(position);
        ensure!(
            first == position || message.is_copied || message.is_repeated,
            "a message is stored once: {index} is at {first:?} and {position:?}"
        );
        let other = *self.positions.entry(position).or_insert(index);
        ensure!(other == index, "a conversation has one order: {other} and {index} are both at {position:?}");
        Ok(())
    }

    /// Disables the checks of [`Messages::seen`], before a rollback.
    pub(crate) fn ignore_positions(&mut self) {
        self.ignores_positions = true;
    }

    /// Records that a client found no message at this position.
    pub(crate) fn missed(&self, position: Position) -> Result<()> {
        ensure!(self.deletions.contains_key(&position), "numbers are dense: nobody has deleted {position:?}");
        Ok(())
    }

    /// Records that a device's profile was copied, including its outbox.
    pub(crate) fn profile_copied(&mut self, device: &str) {
        self.unanswered(device).for_each(|message| message.is_copied = true);
    }

    /// Records that a device's profile was lost, including its outbox.
    pub(crate) fn profile_lost(&mut self, device: &str) {
        self.unanswered(device).for_each(|message| message.status = WriteStatus::Unknown);
    }

    /// Compares what the authors know with the cluster's final texts, which must have been passed to [`Self::seen`].
    pub(crate) fn settle(&self, stored: &BTreeMap<Position, String>) -> Result<()> {
        let mut newest = BTreeMap::new();
        for (index, message) in self.written.iter().enumerate() {
            let must_be_stored = matches!(message.status, WriteStatus::Queued | WriteStatus::Stored);
            let Some(position) = message.position else {
                ensure!(!must_be_stored, "no message is lost: {index} of {} was {:?}", message.device, message.status);
                continue;
            };
            match (stored.contains_key(&position), self.deletions.get(&position)) {
                (true, deletion) => {
                    ensure!(deletion != Some(&WriteStatus::Stored), "a deleted message stays away: {index}")
                }
                (false, deletion) => ensure!(deletion.is_some(), "no message is lost: {index} was at {position:?}"),
            }
            if message.is_copied || message.is_repeated {
                continue;
            }
            ensure!(message.status != WriteStatus::Refused, "a refused write is not stored: message {index}");
            if must_be_stored {
                let before = newest.insert((message.device, position.0, message.is_alarm), position);
                ensure!(
                    before < Some(position),
                    "a device's messages keep their order: {index} has overtaken {before:?}"
                );
            }
        }
        Ok(())
    }

    fn unanswered(&mut self, device: &str) -> impl Iterator<Item = &mut Written> {
        self.written
            .iter_mut()
            .filter(move |it| it.device == device && matches!(it.status, WriteStatus::Unknown | WriteStatus::Queued))
    }

    fn find(&self, text: &str) -> Result<usize> {
        let alarm_text = text.strip_prefix(ALARM_PREFIX).or_else(|| text.strip_prefix(DRILL_PREFIX));
        let sent = unedited(alarm_text.unwrap_or(text));
        let is_same = |message: &Written| message.text == sent && (message.is_alarm || alarm_text.is_none());
        let index = sent.split(' ').next().and_then(|index| index.parse().ok());
        let index = index.filter(|&index: &usize| self.written.get(index).is_some_and(is_same));
        index.with_context(|| format!("texts arrive as they were written: {text:.60}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends two acknowledged messages, and checks a `reader` that sees `found` in that order.
    fn check(reader: &str, found: &[usize]) -> Result<()> {
        let mut messages = Messages::default();
        let texts = [0, 1].map(|_| messages.write("desk", ["ann", "bob"], 0));
        texts.iter().try_for_each(|text| messages.set_status(text, WriteStatus::Stored))?;
        let stored: BTreeMap<_, _> =
            (1..).zip(found).map(|(number, &index)| ((1, number), texts[index].clone())).collect();
        stored.iter().try_for_each(|(position, text)| messages.seen(reader, *position, text))?;
        messages.settle(&stored)
    }

    #[test]
    fn detects_lost_duplicated_reordered_and_leaked_messages() {
        check("bob", &[0, 1]).unwrap();
        let table = [
            ("bob", &[0][..], "lost"),
            ("bob", &[0, 1, 1], "once"),
            ("bob", &[1, 0], "order"),
            ("eve", &[0, 1], "members"),
        ];
        for (reader, found, word) in table {
            assert!(check(reader, found).unwrap_err().to_string().contains(word), "{word}");
        }
    }
}
