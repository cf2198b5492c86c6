//! Every message that anybody has written, and the places at which anybody has seen it.
//!
//! Each text begins with its index here, so a message is known wherever it turns up.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

/// Id of a conversation, and a number in it.
pub(crate) type Place = (u64, u64);

/// Knowledge of the author about a message or a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    Unknown,
    /// The device has it in its outbox, and will send it.
    Queued,
    Stored,
    Refused,
}

#[derive(Debug)]
struct Written {
    device: &'static str,
    /// The author's account, and the recipient's.
    between: [&'static str; 2],
    text: String,
    fate: Fate,
    place: Option<Place>,
    /// Whether it waits in a copy of the profile too, which will send it once more as another device.
    is_copied: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Messages {
    written: Vec<Written>,
    places: BTreeMap<Place, usize>,
    deletions: BTreeMap<Place, Fate>,
    /// Whether a rollback may give a place to a second message.
    has_no_places: bool,
}

impl Messages {
    /// Returns the text for a new message, with so many bytes of padding.
    pub(crate) fn write(&mut self, device: &'static str, between: [&'static str; 2], padding: usize) -> String {
        let text = format!("{} from {device} to {}{}", self.written.len(), between[1], ".".repeat(padding));
        self.written.push(Written {
            device,
            between,
            text: text.clone(),
            fate: Fate::Unknown,
            place: None,
            is_copied: false,
        });
        text
    }

    pub(crate) fn set_fate(&mut self, text: &str, fate: Fate) -> Result<()> {
        let index = self.find(text)?;
        self.written[index].fate = fate;
        Ok(())
    }

    pub(crate) fn set_deletion(&mut self, place: Place, fate: Fate) {
        self.deletions.insert(place, fate);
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

    /// Takes in that an account has seen a text at this place.
    pub(crate) fn seen(&mut self, account: &str, place: Place, text: &str) -> Result<()> {
        if self.has_no_places {
            return Ok(());
        }
        let index = self.shown_to(account, text)?;
        let message = &mut self.written[index];
        let first = *message.place.get_or_insert(place);
        ensure!(first == place || message.is_copied, "a message is stored once: {index} is at {first:?} and {place:?}");
        let other = *self.places.entry(place).or_insert(index);
        ensure!(other == index, "a conversation has one order: {other} and {index} are both at {place:?}");
        Ok(())
    }

    /// Ends the checks of [`Messages::seen`], before a rollback.
    pub(crate) fn forget_places(&mut self) {
        self.has_no_places = true;
    }

    /// Takes in that somebody has found no message at a place.
    pub(crate) fn missed(&self, place: Place) -> Result<()> {
        ensure!(self.deletions.contains_key(&place), "numbers are dense: nobody has deleted {place:?}");
        Ok(())
    }

    /// Takes in that the profile of a device was copied, with its outbox.
    pub(crate) fn profile_copied(&mut self, device: &str) {
        self.unanswered(device).for_each(|message| message.is_copied = true);
    }

    /// Takes in that the profile of a device is gone, with its outbox.
    pub(crate) fn profile_lost(&mut self, device: &str) {
        self.unanswered(device).for_each(|message| message.fate = Fate::Unknown);
    }

    /// Compares the authors' knowledge with all texts that the cluster has in the end. Those were [seen](Self::seen).
    pub(crate) fn settle(&self, stored: &BTreeMap<Place, String>) -> Result<()> {
        let mut newest = BTreeMap::new();
        for (index, message) in self.written.iter().enumerate() {
            let is_promised = matches!(message.fate, Fate::Queued | Fate::Stored);
            let Some(place) = message.place else {
                ensure!(!is_promised, "no message is lost: {index} of {} was {:?}", message.device, message.fate);
                continue;
            };
            match (stored.contains_key(&place), self.deletions.get(&place)) {
                (true, deletion) => ensure!(deletion != Some(&Fate::Stored), "a deleted message stays away: {index}"),
                (false, deletion) => ensure!(deletion.is_some(), "no message is lost: {index} was at {place:?}"),
            }
            if message.is_copied {
                continue;
            }
            ensure!(message.fate != Fate::Refused, "a refused write is not stored: message {index}");
            if is_promised {
                let before = newest.insert((message.device, message.between), place);
                ensure!(before < Some(place), "a device's messages keep their order: {index} has overtaken {before:?}");
            }
        }
        Ok(())
    }

    fn unanswered(&mut self, device: &str) -> impl Iterator<Item = &mut Written> {
        self.written.iter_mut().filter(move |it| it.device == device && matches!(it.fate, Fate::Unknown | Fate::Queued))
    }

    fn find(&self, text: &str) -> Result<usize> {
        let index = text.split(' ').next().and_then(|index| index.parse().ok());
        let index = index.filter(|&index: &usize| self.written.get(index).is_some_and(|message| message.text == text));
        index.with_context(|| format!("texts arrive as they were written: {text:.60}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two acknowledged messages, of which `reader` finds these in this order.
    fn check(reader: &str, found: &[usize]) -> Result<()> {
        let mut messages = Messages::default();
        let texts = [0, 1].map(|_| messages.write("desk", ["ann", "bob"], 0));
        texts.iter().try_for_each(|text| messages.set_fate(text, Fate::Stored))?;
        let stored: BTreeMap<_, _> =
            (1..).zip(found).map(|(number, &index)| ((1, number), texts[index].clone())).collect();
        stored.iter().try_for_each(|(place, text)| messages.seen(reader, *place, text))?;
        messages.settle(&stored)
    }

    #[test]
    fn lost_doubled_reordered_and_leaked_messages_are_found() {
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
