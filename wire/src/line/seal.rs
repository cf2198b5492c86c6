//! XChaCha20-Poly1305 with nonces that never travel whole.
//!
//! A nonce holds the device's counter, the node's random number, the kind of the packet and both counts of pieces.
//! These decide the content, so packets with the same nonce are the same packet.

use chacha20poly1305::{AeadInOut, KeyInit, XChaCha20Poly1305};

use super::packet::{Packet, TAG_BYTES};

/// Bits of each count of pieces in a nonce.
pub(super) const COUNT_BITS: u32 = 28;

/// Secret of one device and its cluster. It has no debug output.
#[derive(Clone, Copy)]
pub struct LinkKey(pub [u8; 32]);

impl LinkKey {
    /// Beginning of the bytes whose SHA-256 is a link key. The SHA-256 of the device's token follows.
    pub const LABEL: &'static [u8] = b"samira link key 1";
}

/// Key and the two numbers that make one connection unlike all others.
#[derive(Clone, Copy)]
pub(super) struct Seal {
    pub(super) key: LinkKey,
    pub(super) counter: [u8; 8],
    pub(super) random: [u8; 8],
}

impl Seal {
    /// Makes a packet. `clear` is readable, and protected as a part of the nonce or as the choice of the key.
    pub(super) fn packet<'p>(
        &self,
        head: Head,
        clear: &[u8],
        piece: &[u8],
        again: bool,
        out: &'p mut Packet,
    ) -> &'p [u8] {
        out.encode(again, &[&[head.kind], clear, piece, &[0; TAG_BYTES]], |content| {
            let Some((piece, tag)) = content.get_mut(1 + clear.len()..).and_then(<[u8]>::split_last_chunk_mut) else {
                return;
            };
            match self.cipher().encrypt_inout_detached(&self.nonce(head).into(), &[], piece.into()) {
                Ok(made) => *tag = made.into(),
                // The cipher refuses only gigabytes. Even then no readable text may leave.
                Err(_) => piece.fill(0),
            }
        })
    }

    /// Decrypts `piece` in place. Returns false, and leaves it as it was, if the tag is wrong.
    pub(super) fn open(&self, head: Head, piece: &mut [u8], tag: &[u8; TAG_BYTES]) -> bool {
        self.cipher().decrypt_inout_detached(&self.nonce(head).into(), &[], piece.into(), tag.into()).is_ok()
    }

    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new((&self.key.0).into())
    }

    fn nonce(&self, Head { kind, sent, received }: Head) -> [u8; 24] {
        let place = (u64::from(kind) << COUNT_BITS | u64::from(sent)) << COUNT_BITS | u64::from(received);
        let mut nonce = [0; 24];
        nonce.copy_from_slice([self.counter, self.random, place.to_be_bytes()].as_flattened());
        nonce
    }
}

/// First byte of a packet, and the counts of its sender, both below 2 to the power of [`COUNT_BITS`].
#[derive(Clone, Copy)]
pub(super) struct Head {
    pub(super) kind: u8,
    pub(super) sent: u32,
    pub(super) received: u32,
}
