//! Parses the JSON files of a Slack export, each of which is one list. Only one element is in memory at a time.
//!
//! serde_json first skips over an element, which checks its syntax but not its strings. The bytes that it has read meanwhile
//! are then repaired and parsed.

use std::cell::RefCell;
use std::fmt;
use std::io::{self, BufRead as _, BufReader, Read};

use serde::de::{self, Deserializer as _, IgnoredAny, SeqAccess, Visitor};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::import_export::malformed::RecordError;
use crate::import_export::readers::record;

/// Largest element in bytes. The largest in practice is a channel, with about 30 bytes for each member.
const ELEMENT_BYTES_MAX: usize = 2 << 20;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Parses `input` as a JSON list, and passes each element to `visit`. All its bytes are added to `digest`.
pub(super) fn for_each(
    input: impl Read,
    digest: &mut Sha256,
    visit: impl FnMut(&Value) -> Result<(), RecordError>,
) -> serde_json::Result<()> {
    let mut input = BufReader::new(Hashed { input, digest });
    if input.fill_buf().map_err(serde_json::Error::io)?.starts_with(BYTE_ORDER_MARK) {
        input.consume(BYTE_ORDER_MARK.len());
    }
    let recorded = &RefCell::new(Vec::new());
    let mut json = serde_json::Deserializer::from_reader(Recorder { input, recorded });
    json.deserialize_any(Elements { recorded, visit })?;
    json.end()
}

/// Adds all bytes that are read to a digest.
struct Hashed<'d, R> {
    input: R,
    digest: &'d mut Sha256,
}

impl<R: Read> Read for Hashed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        self.digest.update(&buffer[..count]);
        Ok(count)
    }
}

/// Keeps the bytes that were read since the previous element, and fails once they are too many. serde_json reads single
/// bytes, and at most one beyond an element.
struct Recorder<'r, R> {
    input: R,
    recorded: &'r RefCell<Vec<u8>>,
}

impl<R: Read> Read for Recorder<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        let mut recorded = self.recorded.borrow_mut();
        recorded.extend_from_slice(&buffer[..count]);
        if recorded.len() > ELEMENT_BYTES_MAX {
            return Err(io::Error::other(RecordError::TooLarge { bytes_max: ELEMENT_BYTES_MAX }));
        }
        Ok(count)
    }
}

/// Parses the recorded bytes of one element, which begin with the comma before it.
fn parse_element(recorded: &[u8]) -> serde_json::Result<Value> {
    let text = without_lone_surrogates(&String::from_utf8_lossy(recorded));
    record::parse_first(text.trim_start().trim_start_matches(','))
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
struct Elements<'r, F> {
    recorded: &'r RefCell<Vec<u8>>,
    visit: F,
}

impl<'de, F: FnMut(&Value) -> Result<(), RecordError>> Visitor<'de> for Elements<'_, F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<(), A::Error> {
        self.recorded.borrow_mut().clear();
        while let Some(IgnoredAny) = list.next_element()? {
            let element = parse_element(&self.recorded.take()).map_err(de::Error::custom)?;
            (self.visit)(&element).map_err(de::Error::custom)?;
        }
        Ok(())
    }
}
