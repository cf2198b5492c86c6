//! Parses the JSON files of a Slack export, each of which is one list.

use std::fmt;
use std::io::Read as _;

use serde::de::{self, Deserializer as _, SeqAccess, Visitor};
use serde_json::Value;

use crate::import_export::archive::Archive;
use crate::import_export::malformed::{ArchiveError, Malformed, RecordError};
use crate::import_export::readers::workspace::JSON_BYTES_MAX;

/// Reads the file `name`. Fails if it is unreadable, or has [`JSON_BYTES_MAX`] bytes or more.
pub(super) fn read(archive: &mut Archive, name: &str) -> Result<Vec<u8>, Malformed> {
    let mut bytes = Vec::new();
    let entry = archive.read(name).map_err(|error| Malformed::at(name, error))?;
    entry.take(JSON_BYTES_MAX).read_to_end(&mut bytes).map_err(|error| Malformed::at(name, error))?;
    if bytes.len() as u64 == JSON_BYTES_MAX {
        return Err(Malformed::at(name, ArchiveError::EntryTooLarge));
    }
    Ok(bytes)
}

/// Parses `bytes` as a JSON list, and passes each element to `visit`.
pub(super) fn for_each(bytes: &[u8], visit: impl FnMut(&Value) -> Result<(), RecordError>) -> serde_json::Result<()> {
    let text = without_lone_surrogates(&String::from_utf8_lossy(bytes));
    let mut json = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
    json.deserialize_any(Elements(visit))?;
    json.end()
}

/// Replaces each `\uXXXX` escape of an unpaired UTF-16 surrogate by the escape of U+FFFD. Slack leaves such escapes where it
/// has cut a text in the middle of an emoji, and serde_json would reject the whole file.
fn without_lone_surrogates(json: &str) -> String {
    const ESCAPE_BYTES: usize = r"\u0000".len();
    let code_unit_at = |start: usize| {
        let digits = json.get(start..start + ESCAPE_BYTES)?.strip_prefix(r"\u")?;
        u16::from_str_radix(digits, 16).ok()
    };

    // The replacement has the same length, so offsets into `json` stay valid for `repaired`.
    let mut repaired = json.to_owned();
    let mut position = 0;
    while let Some(offset) = json.get(position..).and_then(|rest| rest.find('\\')) {
        let backslash = position + offset;
        // The escaped character is skipped too, because it may be another backslash.
        position = backslash + 2;
        match (code_unit_at(backslash), code_unit_at(backslash + ESCAPE_BYTES)) {
            // A high surrogate that is followed by a low surrogate is a valid pair.
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => position = backslash + 2 * ESCAPE_BYTES,
            (Some(0xd800..0xe000), _) => repaired.replace_range(backslash..backslash + ESCAPE_BYTES, r"\ufffd"),
            _ => {}
        }
    }
    repaired
}

/// A serde visitor that passes each element of a JSON list to a function, so that the whole list is never in memory as
/// values. It accepts `null` too, which slackdump writes for an empty list.
struct Elements<F>(F);

impl<'de, F: FnMut(&Value) -> Result<(), RecordError>> Visitor<'de> for Elements<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<(), A::Error> {
        while let Some(element) = list.next_element()? {
            (self.0)(&element).map_err(de::Error::custom)?;
        }
        Ok(())
    }
}
