//! Finds the end of a SAMIRA/1 dictionary. It counts the items that each open container still needs.

use super::{Progress, too_long};
use crate::error::{DecodeError, DecodeErrorKind};
use crate::limits::DEPTH_MAX;
use crate::samira1::tag;

/// An array or dictionary that has not ended.
#[derive(Debug, Clone, Copy)]
struct Open {
    dictionary: bool,
    /// Number of items or pairs to come.
    left: u32,
}

/// Bytes that an item of an array takes at least. A count that cannot fit into the rest of the message is refused at
/// once.
const ITEM_BYTES_MIN: u64 = 1;
/// Bytes that a pair of a dictionary takes at least: the length of its key, and the tag of its value.
const PAIR_BYTES_MIN: u64 = 3;

#[derive(Debug, Clone)]
pub(super) struct Scan {
    open: heapless::Vec<Open, DEPTH_MAX>,
    /// Whether a value comes next, because its key has been seen. True in dictionaries only.
    value_next: bool,
    /// Whether the first byte has been seen.
    begun: bool,
    /// Whether the end is known, though the last bytes may not have arrived.
    done: bool,
}

impl Scan {
    pub(super) const fn new() -> Self {
        Self { open: heapless::Vec::new(), value_next: false, begun: false, done: false }
    }

    pub(super) const fn is_idle(&self) -> bool {
        !self.begun
    }

    /// Scans `buffer[from..]`. Content is skipped by its length, so the returned offset may lie after the end of the
    /// buffer. The head of a value has at most five bytes, and is read once all of them are there.
    pub(super) fn run(&mut self, buffer: &[u8], from: usize, bytes_max: usize) -> Result<Progress, DecodeError> {
        let mut at = from;
        while !self.done {
            let fail = |kind| DecodeError { at, kind };
            let rest = buffer.get(at..).unwrap_or_default();
            let available = bytes_max - at;
            if available == 0 {
                return Err(fail(too_long(bytes_max)));
            }
            match self.step(rest, available as u64).map_err(fail)? {
                Step::Passed(len) if len > available as u64 => return Err(fail(too_long(bytes_max))),
                Step::Passed(len) => at += usize::try_from(len).expect("len <= available, which is a usize"),
                Step::Short(head) if head > available => return Err(fail(too_long(bytes_max))),
                Step::Short(_) => return Ok(Progress::More(at)),
            }
        }
        Ok(if at <= buffer.len() { Progress::End(at) } else { Progress::More(at) })
    }

    /// Passes one key, one scalar or the head of one container at the front of `rest`.
    fn step(&mut self, rest: &[u8], available: u64) -> Result<Step, DecodeErrorKind> {
        let Some(&first) = rest.first() else { return Ok(Step::Short(1)) };
        let inside = self.open.last().copied();
        if let Some(Open { dictionary: true, .. }) = inside
            && !self.value_next
        {
            let Some(len) = rest.first_chunk() else { return Ok(Step::Short(2)) };
            self.value_next = true;
            return Ok(Step::Passed(2 + u64::from(u16::from_be_bytes(*len))));
        }
        self.begun = true;
        if inside.is_none() && first != tag::DICTIONARY {
            return Err(DecodeErrorKind::WrongType("a dictionary"));
        }
        let number = || rest[1..].first_chunk().map(|bytes| u32::from_be_bytes(*bytes));
        let len = match first {
            tag::INTEGER => 5,
            tag::FLOAT => 9,
            tag::BOOLEAN => 2,
            tag::NULL => 1,
            tag::TEXT => match number() {
                Some(len) => 5 + u64::from(len),
                None => return Ok(Step::Short(5)),
            },
            tag::ARRAY | tag::DICTIONARY => match number() {
                Some(count) => {
                    self.enter(first == tag::DICTIONARY, count, available)?;
                    5
                }
                None => return Ok(Step::Short(5)),
            },
            _ => return Err(DecodeErrorKind::Malformed("tag")),
        };
        if !matches!(first, tag::ARRAY | tag::DICTIONARY) {
            self.passed_value();
        }
        Ok(Step::Passed(len))
    }

    fn enter(&mut self, dictionary: bool, count: u32, available: u64) -> Result<(), DecodeErrorKind> {
        let item_bytes_min = if dictionary { PAIR_BYTES_MIN } else { ITEM_BYTES_MIN };
        if u64::from(count) * item_bytes_min > available {
            return Err(DecodeErrorKind::LimitExceeded {
                what: "item count",
                max: (available / item_bytes_min) as usize,
            });
        }
        self.open.push(Open { dictionary, left: count }).map_err(|_| DecodeErrorKind::TOO_DEEP)?;
        self.value_next = false;
        if count == 0 {
            self.leave();
        }
        Ok(())
    }

    /// Closes the innermost container, which is itself a value in the one around it.
    fn leave(&mut self) {
        self.open.pop();
        self.passed_value();
    }

    /// Counts one more value in the innermost container, and closes every container that is now full.
    fn passed_value(&mut self) {
        self.value_next = false;
        while let Some(innermost) = self.open.last_mut() {
            innermost.left -= 1;
            if innermost.left > 0 {
                return;
            }
            self.open.pop();
        }
        self.done = true;
    }
}

/// Result of one look at the front of the unseen bytes.
enum Step {
    /// A key, scalar or head of this many bytes was passed. Not all of them need to have arrived.
    Passed(u64),
    /// This many bytes must be there before the scan can go on.
    Short(usize),
}
