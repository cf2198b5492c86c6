//! Packet encryption with XChaCha20-Poly1305 and implicit nonces.
//!
//! A nonce consists of the device's counter, the node's random number, the packet kind and both segment counts. These
//! determine the content, so packets with the same nonce are identical.

use chacha20poly1305::{AeadInOut, KeyInit, XChaCha20Poly1305};

use super::packet::{Packet, TAG_BYTES};

/// Bits of each count of segments in a nonce.
pub(super) const COUNT_BITS: u32 = 28;

/// Secret of one device and its cluster. It has no debug output.
#[derive(Clone, Copy)]
pub struct LinkKey(pub [u8; 32]);

impl LinkKey {
    /// Prefix of the bytes whose SHA-256 is a link key. The SHA-256 of the device's token follows.
    pub const LABEL: &'static [u8] = b"samira link key 1";
}

/// The key, and the two numbers that make a connection's nonces unique.
#[derive(Clone, Copy)]
pub(super) struct Seal {
    pub(super) key: LinkKey,
    pub(super) counter: [u8; 8],
    pub(super) random: [u8; 8],
}

impl Seal {
    /// Builds a packet. `clear` is not encrypted, but is authenticated as part of the nonce or by selecting the key.
    pub(super) fn packet<'p>(
        &self,
        head: Head,
        clear: &[u8],
        segment: &[u8],
        again: bool,
        out: &'p mut Packet,
    ) -> &'p [u8] {
        out.encode(again, &[&[head.kind], clear, segment, &[0; TAG_BYTES]], |content| {
            let Some((segment, tag)) = content.get_mut(1 + clear.len()..).and_then(<[u8]>::split_last_chunk_mut) else {
                return;
            };
            match self.cipher().encrypt_inout_detached(&self.nonce(head).into(), &[], segment.into()) {
                Ok(made) => *tag = made.into(),
                // The cipher fails only on gigabytes of input. Even then no plaintext may be sent.
                Err(_) => segment.fill(0),
            }
        })
    }

    /// Decrypts `segment` in place. Returns false, and leaves it as it was, if the tag is wrong.
    pub(super) fn open(&self, head: Head, segment: &mut [u8], tag: &[u8; TAG_BYTES]) -> bool {
        self.cipher().decrypt_inout_detached(&self.nonce(head).into(), &[], segment.into(), tag.into()).is_ok()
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
