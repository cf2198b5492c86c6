//! The handshake. A device sends a *call* with a counter that it has never used, and the node answers with a random
//! number.
//!
//! This proves to each side that the other's packets are fresh. A call alone may be a replay, so a node keeps its
//! current connection until the caller has sent its first segment.
//!
//! A node that does not know the key cannot authenticate anything. Its *refusal* could come from anybody, and so is only a hint.

use super::channel::{Channel, FROM_DEVICE, FROM_NODE};
use super::packet::{Packet, TAG_BYTES};
use super::seal::{Head, LinkKey, Seal};
use crate::time::Millis;

const CALL: Head = Head { kind: 0x01, sent: 0, received: 0 };
const ANSWER: Head = Head { kind: 0x02, sent: 0, received: 0 };
const REFUSAL: u8 = 0x03;

/// The device's end of one connection.
pub struct Caller {
    device: u64,
    is_answered: bool,
    is_refused: bool,
    channel: Channel,
}

impl Caller {
    /// Starts the handshake. `counter` must never have been used with this key, not even before a reset.
    #[must_use]
    pub const fn new(device: u64, key: LinkKey, counter: u64) -> Self {
        let seal = Seal { key, counter: counter.to_be_bytes(), random: [0; 8] };
        Self { device, is_answered: false, is_refused: false, channel: Channel::new(seal, FROM_DEVICE) }
    }

    /// Whether the call or a segment has timed out.
    #[must_use]
    pub fn is_lost(&self, now: Millis) -> bool {
        self.channel.is_lost(now)
    }

    /// Whether somebody has refused the call. That is not authenticated.
    #[must_use]
    pub const fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// Takes the content of a packet, and returns the new bytes of the stream in it.
    pub fn handle_packet<'c>(&mut self, content: &'c mut [u8], now: Millis) -> &'c [u8] {
        if self.is_answered {
            let len = self.channel.handle_packet(content, now).unwrap_or(0);
            return content.get(1..1 + len).unwrap_or_default();
        }
        self.is_refused |= content.strip_prefix(&[REFUSAL]) == Some(&self.channel.seal.counter);
        if let Some((&random, tag)) = content.strip_prefix(&[ANSWER.kind]).and_then(<[u8]>::split_first_chunk)
            && let (Ok(tag), seal) = (tag.try_into(), Seal { random, ..self.channel.seal })
            && seal.open(ANSWER, &mut [], tag)
        {
            self.channel = Channel::new(seal, FROM_DEVICE);
            self.is_answered = true;
        }
        &[]
    }

    /// Takes bytes like [`Channel::offer`], but none before the node has answered.
    pub fn offer(&mut self, bytes: &[u8]) -> usize {
        if self.is_answered { self.channel.offer(bytes) } else { 0 }
    }

    /// Returns the packet to write to the link now, or no bytes.
    pub fn poll_transmit<'p>(&mut self, now: Millis, out: &'p mut Packet) -> &'p [u8] {
        if self.is_answered {
            return self.channel.poll_transmit(now, out);
        }
        if !self.channel.attempt(now) {
            return &[];
        }
        let seal = &self.channel.seal;
        seal.packet(CALL, [self.device.to_be_bytes(), seal.counter].as_flattened(), &[], true, out)
    }

    /// Time for the next calls of [`Caller::is_lost`] and [`Caller::poll_transmit`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Millis> {
        if self.is_answered { self.channel.poll_timeout() } else { Some(self.channel.retransmit_at) }
    }
}

/// A handshake request that is not authenticated yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Call {
    /// Id of the device that the caller claims to be.
    pub device: u64,
    counter: [u8; 8],
    tag: [u8; TAG_BYTES],
}

impl Call {
    /// Bytes of a call on the link: a zero, the byte of COBS, the kind, the device, the counter, the tag, the checksum and a
    /// zero.
    pub const PACKET_BYTES: usize = 3 + 2 * size_of::<u64>() + TAG_BYTES + size_of::<u32>() + 1;

    /// Whether these bytes of a link are a call. It may still have been made with a wrong key.
    #[must_use]
    pub fn is_packet(bytes: &[u8; Self::PACKET_BYTES]) -> bool {
        let mut packet = Packet::default();
        bytes.iter().any(|&byte| packet.handle_byte(byte).is_some_and(|content| Self::decode(content).is_some()))
    }

    /// Returns the packet that tells the caller that its key is not known.
    pub fn refusal<'p>(&self, out: &'p mut Packet) -> &'p [u8] {
        out.encode(true, &[&[REFUSAL], &self.counter], |_| {})
    }

    /// Whether the call was made with `key`.
    #[must_use]
    pub fn has_key(&self, key: LinkKey) -> bool {
        Seal { key, counter: self.counter, random: [0; 8] }.open(CALL, &mut [], &self.tag)
    }

    fn decode(content: &[u8]) -> Option<Self> {
        let (&device, rest) = content.strip_prefix(&[CALL.kind])?.split_first_chunk()?;
        let (&counter, tag) = rest.split_first_chunk()?;
        Some(Self { device: u64::from_be_bytes(device), counter, tag: tag.try_into().ok()? })
    }
}

/// What a received packet means to the node.
pub enum LinkEvent<'c> {
    /// The packet is invalid, a duplicate, or only an acknowledgement.
    Nothing,
    /// A device calls. The node looks up its key for [`Listener::answer`].
    Call(Call),
    /// The device with this id has proved its key, and these are its first bytes. An earlier connection has ended.
    Opened(u64, &'c [u8]),
    /// The next bytes of the current connection.
    Bytes(&'c [u8]),
}

/// The node's end of a serial link, which carries one connection at a time.
#[derive(Default)]
pub struct Listener {
    /// The current connection. Taking it out closes it.
    pub channel: Option<Channel>,
    /// The last call that was answered, until its first segment comes.
    answered: Option<(Call, Seal)>,
}

impl Listener {
    /// Takes the content of a packet.
    pub fn handle_packet<'c>(&mut self, content: &'c mut [u8], now: Millis) -> LinkEvent<'c> {
        if let Some(call) = Call::decode(content) {
            return LinkEvent::Call(call);
        }
        if let Some(len) = self.channel.as_mut().and_then(|channel| channel.handle_packet(content, now)) {
            return content.get(1..1 + len).filter(|_| len > 0).map_or(LinkEvent::Nothing, LinkEvent::Bytes);
        }
        let Some((call, seal)) = self.answered else { return LinkEvent::Nothing };
        let mut channel = Channel::new(seal, FROM_NODE);
        let Some(len) = channel.handle_packet(content, now) else { return LinkEvent::Nothing };
        *self = Self { channel: Some(channel), answered: None };
        LinkEvent::Opened(call.device, content.get(1..1 + len).unwrap_or_default())
    }

    /// Returns the answer to a call, or no bytes if the call was not made with `key`. `random` must be fresh each time.
    pub fn answer<'p>(&mut self, call: Call, key: LinkKey, random: [u8; 8], out: &'p mut Packet) -> &'p [u8] {
        if !call.has_key(key) {
            return &[];
        }
        // A retransmitted call gets the same answer, because the first one may still be in flight.
        self.answered.take_if(|(before, _)| *before != call);
        let (_, seal) = self.answered.get_or_insert((call, Seal { key, counter: call.counter, random }));
        seal.packet(ANSWER, &seal.random, &[], true, out)
    }
}
