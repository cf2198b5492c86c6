//! The two buffers of a connection: a SAMIRA/2-only frame splitter, and the queue of unsent requests.

use super::event::Loss;
use crate::samira2::PREFACE;
use crate::samira2::table::{Output, SliceOutput, Value};
use crate::v2::frame::ID;
use crate::varint::Varint;

/// Gathers the body of one frame at a time.
pub(super) struct Incoming<'b> {
    buffer: &'b mut [u8],
    /// Bytes of the preface that are still to come.
    preface: &'static [u8],
    length: Varint,
    /// Bytes of the body, once they are known; `filled <= len <= buffer.len()`.
    len: Option<usize>,
    filled: usize,
}

impl<'b> Incoming<'b> {
    pub(super) const fn new(buffer: &'b mut [u8]) -> Self {
        Self { buffer, preface: &[], length: Varint::new(), len: None, filled: 0 }
    }

    pub(super) const fn capacity(&self) -> usize {
        self.buffer.len()
    }

    pub(super) const fn connected(&mut self) {
        self.preface = &PREFACE;
        self.next_frame();
    }

    pub(super) const fn next_frame(&mut self) {
        self.length = Varint::new();
        self.len = None;
        self.filled = 0;
    }

    /// Body of the frame, once it is whole.
    pub(super) fn body(&self) -> Option<&[u8]> {
        self.buffer.get(..self.filled).filter(|_| self.len == Some(self.filled))
    }

    /// Takes a byte while no frame is whole.
    pub(super) fn push(&mut self, byte: u8) -> Result<(), Loss> {
        if let Some(expected) = self.preface.split_off_first() {
            return if byte == *expected { Ok(()) } else { Err(Loss::ProtocolError) };
        }
        if self.len.is_some() {
            *self.buffer.get_mut(self.filled).ok_or(Loss::LimitExceeded)? = byte;
            self.filled += 1;
        } else if let Some(len) = self.length.push(byte).map_err(|_| Loss::ProtocolError)? {
            self.len =
                Some(usize::try_from(len).ok().filter(|len| *len <= self.capacity()).ok_or(Loss::LimitExceeded)?);
        }
        Ok(())
    }
}

/// Frames to send. The buffer is reused from its start once all have been sent.
pub(super) struct Outgoing<'b> {
    buffer: &'b mut [u8],
    /// `taken <= len <= buffer.len()`
    taken: usize,
    len: usize,
}

impl<'b> Outgoing<'b> {
    pub(super) const fn new(buffer: &'b mut [u8]) -> Self {
        Self { buffer, taken: 0, len: 0 }
    }

    pub(super) const fn capacity(&self) -> usize {
        self.buffer.len()
    }

    pub(super) const fn available(&self) -> usize {
        self.buffer.len() - self.len
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(super) fn preface(&mut self) {
        SliceOutput::new(self.buffer, 0).bytes(&PREFACE);
        self.len = PREFACE.len();
    }

    /// Appends the request `name`. Returns false, and appends nothing, if it does not fit.
    pub(super) fn request(&mut self, id: u64, name: u8, content: &dyn Fn(&mut SliceOutput<'_>)) -> bool {
        let mut out = SliceOutput::new(self.buffer, self.len);
        out.frame(&|out| {
            id.write_pair(ID, out);
            out.byte(name);
            content(out);
        });
        out.end().map(|end| self.len = end).is_some()
    }

    pub(super) fn waiting(&self) -> &[u8] {
        self.buffer.get(self.taken..self.len).unwrap_or_default()
    }

    /// Takes up to `count` of the waiting bytes.
    pub(super) fn take(&mut self, count: usize) -> &[u8] {
        let range = self.taken..self.len.min(self.taken.saturating_add(count));
        (self.taken, self.len) = if range.end == self.len { (0, 0) } else { (range.end, self.len) };
        self.buffer.get(range).unwrap_or_default()
    }
}
