//! Finds the end of a SAMIRA/2 frame from its length prefix.

use super::{Progress, too_long};
use crate::error::{DecodeError, DecodeErrorKind};
use crate::varint::Varint;

#[derive(Debug, Clone)]
pub(super) struct Scan {
    length: Varint,
    /// Offset of the frame's end, once its length is known.
    end: Option<usize>,
}

impl Scan {
    pub(super) const fn new() -> Self {
        Self { length: Varint::new(), end: None }
    }

    /// Scans `buffer[from..]` for the length alone. A frame that would end after `bytes_max` is refused as soon as its
    /// length is known.
    pub(super) fn run(&mut self, buffer: &[u8], from: usize, bytes_max: usize) -> Result<Progress, DecodeError> {
        let mut at = from;
        let end = loop {
            if let Some(end) = self.end {
                break end;
            }
            let fail = |kind| DecodeError { at, kind };
            if at == bytes_max {
                return Err(fail(too_long(bytes_max)));
            }
            let Some(&byte) = buffer.get(at) else { return Ok(Progress::More(at)) };
            let length = self.length.push(byte).map_err(|_| fail(DecodeErrorKind::Malformed("frame length")))?;
            if let Some(length) = length {
                let available = bytes_max - (at + 1);
                let length = usize::try_from(length).ok().filter(|length| *length <= available);
                self.end = Some(at + 1 + length.ok_or(fail(too_long(bytes_max)))?);
            }
            at += 1;
        };
        Ok(if end <= buffer.len() { Progress::End(end) } else { Progress::More(end) })
    }
}
