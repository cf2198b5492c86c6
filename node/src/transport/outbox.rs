//! Bounded send queue of one connection. The caller passes the writer, so no socket is needed here.
//!
//! Invariants:
//!
//! * `bytes` is the sum of all queued pieces minus `head`.
//! * `head` is smaller than the first piece.
//! * The last `unencoded` pieces still have to be encoded for TLS or a WebSocket, and only those before them are written.
//! * An empty outbox holds no heap memory, and has no `untaken_since`.
//! * The reservation of a piece is released when the whole piece is written.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::{self, IoSlice, Write};
use std::sync::Arc;
use std::time::Instant;

use node_base::limits::OUTBOX_BYTES_MAX;

use super::close_reason::CloseReason;
use crate::connection::bridge::{AnswerMemory, Payload};

/// Frames joined into one write. Linux takes at most 1024 pieces, and more than a few hundred gain nothing.
const WRITE_PIECES_MAX: usize = 256;

/// Bytes up to which short frames are encoded together. They then share a TLS record and a WebSocket message, which saves
/// both sides the work and the headers for each.
const JOINED_BYTES_MAX: usize = wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;

/// Encoded replies and events on their way to one client, in order.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    pieces: VecDeque<Piece>,
    /// Bytes of the first piece that are already written.
    head: usize,
    bytes: usize,
    /// Sum of [`Piece::shared_bytes`].
    shared_bytes: usize,
    /// Number of pieces at the end that wait for [`Outbox::encode`].
    unencoded: usize,
    /// Time since which the client has taken none of the waiting bytes.
    untaken_since: Option<Instant>,
}

#[derive(Debug)]
struct Piece {
    bytes: Payload,
    /// Memory reserved for the bytes, released together with them.
    held: Option<AnswerMemory>,
}

impl Piece {
    /// Bytes that sharing saves this connection, which still pays for the entry in its queue.
    fn shared_bytes(&self) -> usize {
        match &self.bytes {
            Payload::Counted(_) => self.bytes.len().saturating_sub(size_of::<Self>()),
            Payload::Owned(_) | Payload::Shared(_) => 0,
        }
    }
}

impl Outbox {
    /// Bytes not written yet.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Heap bytes of this outbox, without the shared frames, which are counted once for the whole node.
    pub(super) fn own_bytes(&self) -> usize {
        self.bytes.saturating_sub(self.shared_bytes)
    }

    /// Estimates this outbox's part of the shared frames, by the number of outboxes that hold its oldest one.
    pub(super) fn share_of_frames(&self) -> usize {
        let holders = self.pieces.iter().find_map(|piece| match &piece.bytes {
            Payload::Counted(frame) => Some(Arc::strong_count(frame)),
            Payload::Owned(_) | Payload::Shared(_) => None,
        });
        self.shared_bytes / holders.unwrap_or(1)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Time since which the client has taken nothing, although bytes wait for it. Delayed bytes wait from when they are due.
    pub(super) fn untaken_since(&self) -> Option<Instant> {
        self.untaken_since
    }

    /// Queues bytes that are ready for the socket, with the memory reserved for them. They go before all that is not
    /// encoded yet, because TLS records must be sent in the order of their encryption. Empty bytes are ignored.
    ///
    /// # Errors
    /// [`CloseReason::OutboxFull`] if more than [`OUTBOX_BYTES_MAX`] would wait. The queue is then unchanged.
    pub(super) fn push(&mut self, bytes: Payload, held: Option<AnswerMemory>, now: Instant) -> Result<(), CloseReason> {
        self.insert(self.ready(), Piece { bytes, held }, now)
    }

    /// Like [`Outbox::push`], for a frame that is written only after [`Outbox::encode`].
    pub(super) fn push_unencoded(
        &mut self,
        bytes: Payload,
        held: Option<AnswerMemory>,
        now: Instant,
    ) -> Result<(), CloseReason> {
        let added = usize::from(!bytes.is_empty());
        self.insert(self.pieces.len(), Piece { bytes, held }, now)?;
        self.unencoded += added;
        Ok(())
    }

    fn insert(&mut self, index: usize, piece: Piece, now: Instant) -> Result<(), CloseReason> {
        if self.bytes + piece.bytes.len() > OUTBOX_BYTES_MAX {
            return Err(CloseReason::OutboxFull);
        }
        if !piece.bytes.is_empty() {
            self.bytes += piece.bytes.len();
            self.shared_bytes += piece.shared_bytes();
            self.untaken_since = Some(self.untaken_since.unwrap_or(now).min(now));
            self.pieces.insert(index, piece);
        }
        Ok(())
    }

    /// Number of pieces that can be written.
    fn ready(&self) -> usize {
        self.pieces.len() - self.unencoded
    }

    /// Encodes waiting frames until at least `ready_bytes` can be written. Frames for which `encode` returns nothing are
    /// dropped.
    pub(super) fn encode(&mut self, ready_bytes: usize, mut encode: impl FnMut(&[u8]) -> Vec<u8>) {
        if self.unencoded == 0 {
            return;
        }
        let mut ready: usize = self.pieces.range(..self.ready()).map(|piece| piece.bytes.len()).sum();
        while self.unencoded > 0 && ready < ready_bytes {
            let index = self.ready();
            let first = self.take_unencoded();
            let mut held = first.held;
            let mut frames = Cow::Borrowed(&first.bytes[..]);
            // A piece has only one reservation, so a second one begins the next piece.
            while let Some(next) = self.pieces.get(index)
                && frames.len() + next.bytes.len() <= JOINED_BYTES_MAX.min(ready_bytes - ready)
                && (held.is_none() || next.held.is_none())
            {
                let next = self.take_unencoded();
                frames.to_mut().extend_from_slice(&next.bytes);
                held = held.or(next.held);
            }
            let encoded = encode(&frames);
            ready += encoded.len();
            self.bytes += encoded.len();
            if !encoded.is_empty() {
                self.pieces.insert(index, Piece { bytes: encoded.into(), held });
            }
        }
        self.free_if_empty();
    }

    /// Removes the first of the pieces that are not encoded yet. There must be one.
    fn take_unencoded(&mut self) -> Piece {
        let piece = self.pieces.remove(self.ready()).expect("`unencoded` counts pieces");
        self.unencoded -= 1;
        self.bytes -= piece.bytes.len();
        self.shared_bytes -= piece.shared_bytes();
        piece
    }

    /// Drops all replies and returns the memory that was reserved for them.
    pub(super) fn into_memory(self) -> impl Iterator<Item = AnswerMemory> {
        self.pieces.into_iter().filter_map(|piece| piece.held)
    }

    /// Writes all pieces that are ready, and returns `false` if the writer would block before that. A single piece goes
    /// out in one `write`, and several are joined by `writev`.
    ///
    /// # Errors
    /// Errors of the writer, except `WouldBlock` and `Interrupted`. A writer that takes nothing gives `WriteZero`.
    pub(super) fn flush(&mut self, to: &mut impl Write, now: Instant) -> io::Result<bool> {
        while self.ready() > 0 {
            let first = &self.pieces[0];
            let result = if self.ready() == 1 {
                to.write(&first.bytes[self.head..])
            } else {
                let mut slices = [IoSlice::new(&[]); WRITE_PIECES_MAX];
                slices[0] = IoSlice::new(&first.bytes[self.head..]);
                let mut count = 1;
                for (slice, piece) in slices[1..].iter_mut().zip(self.pieces.range(1..self.ready())) {
                    *slice = IoSlice::new(&piece.bytes);
                    count += 1;
                }
                to.write_vectored(&slices[..count])
            };
            match result {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(taken) => self.advance(taken, now),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }

    fn advance(&mut self, taken: usize, now: Instant) {
        self.bytes -= taken;
        self.head += taken;
        while let Some(first) = self.pieces.front()
            && self.head >= first.bytes.len()
        {
            self.head -= first.bytes.len();
            self.shared_bytes -= first.shared_bytes();
            self.pieces.pop_front();
        }
        self.untaken_since = Some(now);
        self.free_if_empty();
    }

    fn free_if_empty(&mut self) {
        if self.pieces.is_empty() {
            *self = Self::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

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
            outbox.push(reply.to_vec().into(), None, now()).expect("fits");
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
        assert_eq!(outbox.push(vec![0; OUTBOX_BYTES_MAX].into(), None, now()), Err(CloseReason::OutboxFull));
        assert_eq!(outbox.push(vec![0; OUTBOX_BYTES_MAX - 1].into(), None, now()), Ok(()));
        assert_eq!(outbox.push(vec![0].into(), None, now()), Err(CloseReason::OutboxFull));
        assert_eq!(outbox.bytes(), OUTBOX_BYTES_MAX);
    }

    #[test]
    fn frames_are_encrypted_only_as_needed_and_written_in_that_order() {
        let (mut outbox, mut to) = (Outbox::default(), Slow::new(100, 100));
        for frame in ["one", "", "two", "three"] {
            outbox.push_unencoded(frame.as_bytes().to_vec().into(), None, now()).unwrap();
        }
        let encrypt = |plain: &[u8]| [b"<", plain, b">"].concat();
        outbox.encode(1, encrypt);
        outbox.encode(1, encrypt);
        outbox.push(b"<key>".to_vec().into(), None, now()).unwrap();
        assert!(outbox.flush(&mut to, now()).unwrap());
        assert_eq!((to.got.as_slice(), outbox.bytes()), (b"<one><key>".as_slice(), 8));
        outbox.encode(1, encrypt);
        outbox.flush(&mut to, now()).unwrap();
        assert_eq!(to.got, b"<one><key><two>");
        // TLS has ended.
        outbox.encode(1, |_| Vec::new());
        assert!(outbox.is_empty() && outbox.untaken_since().is_none());
    }

    #[test]
    fn short_frames_are_encoded_together() {
        let mut outbox = Outbox::default();
        for length in [1, 2, JOINED_BYTES_MAX - 3, 1, JOINED_BYTES_MAX + 1, 1] {
            outbox.push_unencoded(vec![0; length].into(), None, now()).unwrap();
        }
        let mut lengths = Vec::new();
        outbox.encode(usize::MAX, |frames| {
            lengths.push(frames.len());
            frames.to_vec()
        });
        assert_eq!(lengths, [JOINED_BYTES_MAX, 1, JOINED_BYTES_MAX + 1, 1]);
        assert_eq!(outbox.bytes(), lengths.iter().sum::<usize>());
    }

    #[test]
    fn zero_length_write_is_an_error() {
        let mut full: &mut [u8] = &mut [];
        assert_eq!(filled(&[b"x"]).flush(&mut full, now()).unwrap_err().kind(), io::ErrorKind::WriteZero);
    }
}
