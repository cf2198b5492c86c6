//! Bounded send queue of one connection. The caller passes the writer, so no socket is needed here.
//!
//! Invariants:
//!
//! * `bytes` is the sum of all queued pieces minus `head`.
//! * `head` is smaller than the first piece.
//! * An empty outbox holds no heap memory, and has no `untaken_since`.
//! * The reservation of a piece is released when the whole piece is written.

use std::collections::VecDeque;
use std::io::{self, IoSlice, Write};
use std::time::Instant;

use super::close_reason::CloseReason;
use crate::bridge::AnswerMemory;
use crate::limits::OUTBOX_BYTES_MAX;

/// Replies joined into one write. Linux takes at most 1024 pieces, and more than some dozens gain nothing.
const WRITE_PIECES_MAX: usize = 64;

/// Encoded replies and events on their way to one client, in order.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    pieces: VecDeque<Piece>,
    /// Bytes of the first piece that are already written.
    head: usize,
    bytes: usize,
    /// Time since which the client has taken none of the waiting bytes.
    untaken_since: Option<Instant>,
}

#[derive(Debug)]
struct Piece {
    bytes: Vec<u8>,
    /// Memory reserved for the bytes, released together with them.
    held: Option<AnswerMemory>,
}

impl Outbox {
    /// Bytes not written yet.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Time since which the client has taken nothing, although bytes wait for it.
    pub(super) fn untaken_since(&self) -> Option<Instant> {
        self.untaken_since
    }

    /// Queues one reply with the memory reserved for it. An empty reply is ignored.
    ///
    /// # Errors
    /// [`CloseReason::OutboxFull`] if more than [`OUTBOX_BYTES_MAX`] would wait. The queue is then unchanged.
    pub(super) fn push(&mut self, reply: Vec<u8>, held: Option<AnswerMemory>, now: Instant) -> Result<(), CloseReason> {
        if reply.len() > OUTBOX_BYTES_MAX - self.bytes {
            return Err(CloseReason::OutboxFull);
        }
        if !reply.is_empty() {
            self.bytes += reply.len();
            self.untaken_since.get_or_insert(now);
            self.pieces.push_back(Piece { bytes: reply, held });
        }
        Ok(())
    }

    /// Drops all replies and returns the memory that was reserved for them.
    pub(super) fn into_memory(self) -> impl Iterator<Item = AnswerMemory> {
        self.pieces.into_iter().filter_map(|piece| piece.held)
    }

    /// Writes until the outbox is empty or the writer would block. A single reply goes out in one `write`, and several
    /// are joined by `writev`. The outbox is not empty afterwards only if the writer would block.
    ///
    /// # Errors
    /// Errors of the writer, except `WouldBlock` and `Interrupted`. A writer that takes nothing gives `WriteZero`.
    pub(super) fn flush(&mut self, to: &mut impl Write, now: Instant) -> io::Result<()> {
        while let Some(first) = self.pieces.front() {
            let result = if self.pieces.len() == 1 {
                to.write(&first.bytes[self.head..])
            } else {
                let mut slices = [IoSlice::new(&[]); WRITE_PIECES_MAX];
                slices[0] = IoSlice::new(&first.bytes[self.head..]);
                let mut count = 1;
                for (slice, piece) in slices[1..].iter_mut().zip(self.pieces.iter().skip(1)) {
                    *slice = IoSlice::new(&piece.bytes);
                    count += 1;
                }
                to.write_vectored(&slices[..count])
            };
            match result {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(taken) => self.advance(taken, now),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn advance(&mut self, taken: usize, now: Instant) {
        self.bytes -= taken;
        self.head += taken;
        while let Some(first) = self.pieces.front()
            && self.head >= first.bytes.len()
        {
            self.head -= first.bytes.len();
            self.pieces.pop_front();
        }
        self.untaken_since = Some(now);
        if self.pieces.is_empty() {
            *self = Self::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Clock;

    fn now() -> Instant {
        Clock::system().monotonic()
    }

    /// Writer that accepts at most `capacity` bytes in total and `chunk` bytes per call.
    struct Slow {
        capacity: usize,
        chunk: usize,
        calls: usize,
        got: Vec<u8>,
    }

    impl Slow {
        fn new(capacity: usize, chunk: usize) -> Self {
            Self { capacity, chunk, calls: 0, got: Vec::new() }
        }
    }

    impl Write for Slow {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.calls += 1;
            let taken = bytes.len().min(self.chunk).min(self.capacity);
            if taken == 0 {
                return Err(io::ErrorKind::WouldBlock.into());
            }
            self.capacity -= taken;
            self.got.extend_from_slice(&bytes[..taken]);
            Ok(taken)
        }

        fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
            let joined: Vec<u8> = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
            self.write(&joined)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn filled(replies: &[&[u8]]) -> Outbox {
        let mut outbox = Outbox::default();
        for reply in replies {
            outbox.push(reply.to_vec(), None, now()).expect("fits");
        }
        outbox
    }

    #[test]
    fn short_queue_is_written_in_one_call_and_freed() {
        let mut outbox = filled(&[b"one", b"", b"two", b"three"]);
        let mut to = Slow::new(100, 100);
        outbox.flush(&mut to, now()).unwrap();
        assert_eq!((to.got.as_slice(), to.calls), (b"onetwothree".as_slice(), 1));
        assert!(outbox.is_empty() && outbox.pieces.capacity() == 0);
    }

    #[test]
    fn every_split_of_the_output_keeps_the_bytes_in_order() {
        for chunk in 1..=11 {
            for capacity in 0..=11 {
                let mut outbox = filled(&[b"one", b"two", b"three"]);
                let mut to = Slow::new(capacity, chunk);
                outbox.flush(&mut to, now()).unwrap();
                assert_eq!((to.got.len(), outbox.bytes()), (capacity, 11 - capacity));
                to.capacity = 11;
                outbox.flush(&mut to, now()).unwrap();
                assert_eq!(to.got, b"onetwothree", "chunk {chunk} capacity {capacity}");
            }
        }
    }

    #[test]
    fn long_queue_is_written_in_several_calls() {
        let mut outbox = filled(&[b"ab".as_slice(); 3 * WRITE_PIECES_MAX]);
        let mut to = Slow::new(usize::MAX, usize::MAX);
        outbox.flush(&mut to, now()).unwrap();
        assert_eq!(to.got, b"ab".repeat(3 * WRITE_PIECES_MAX));
        assert_eq!(to.calls, 3);
    }

    #[test]
    fn accepts_the_limit_and_rejects_one_byte_more() {
        let mut outbox = filled(&[b"x"]);
        assert_eq!(outbox.push(vec![0; OUTBOX_BYTES_MAX], None, now()), Err(CloseReason::OutboxFull));
        assert_eq!(outbox.push(vec![0; OUTBOX_BYTES_MAX - 1], None, now()), Ok(()));
        assert_eq!(outbox.push(vec![0], None, now()), Err(CloseReason::OutboxFull));
        assert_eq!(outbox.bytes(), OUTBOX_BYTES_MAX);
    }

    #[test]
    fn zero_length_write_is_an_error() {
        let mut full: &mut [u8] = &mut [];
        assert_eq!(filled(&[b"x"]).flush(&mut full, now()).unwrap_err().kind(), io::ErrorKind::WriteZero);
    }
}
