//! Encodes only the fields that a device sets, so that a new key in the protocol adds no code to firmware.

use crate::limits::PROTOCOL_VERSION;
use crate::samira2::table::{Output, SliceOutput};
use crate::samira2::{keys, tag};

/// Writes the content of `hello`.
pub(super) fn hello(frame_max: usize, wants_nodes: bool, out: &mut SliceOutput<'_>) {
    const PAIRS: usize = if cfg!(feature = "rooms") { 4 } else { 3 };
    const FIXED: [u8; 2 * PAIRS] = [
        keys::byte("samira"),
        PROTOCOL_VERSION as u8,
        keys::byte("all"),
        tag::TRUE,
        keys::byte("lean"),
        tag::TRUE,
        #[cfg(feature = "rooms")]
        keys::byte("rooms"),
        #[cfg(feature = "rooms")]
        tag::TRUE,
    ];
    const { assert!(PROTOCOL_VERSION < tag::INTEGER_12_BASE, "the version is its own tag") };
    out.byte(tag::SHORT_DICTIONARY | (PAIRS as u8 + u8::from(wants_nodes) + 1));
    out.bytes(&FIXED);
    if wants_nodes {
        out.bytes(&const { [keys::byte("nodes"), tag::TRUE] });
    }
    out.byte(const { keys::byte("frame_max") });
    out.unsigned(frame_max as u64);
}

/// Content of the `set_role` that joins a room. `role` comes first, because [`write_name`] recognises it by that.
#[cfg(feature = "rooms")]
#[derive(Default)]
pub(super) struct Join {
    pub(super) role: u64,
    pub(super) conversation: u64,
}

#[cfg(feature = "rooms")]
crate::fields! { Join { role, conversation, } }

/// Content of `alarm`. `text` comes first and is never empty, because [`write_name`] recognises it by that.
#[cfg(feature = "rooms")]
#[derive(Default)]
pub(super) struct Alarm<'a> {
    pub(super) text: &'a str,
    pub(super) conversation: u64,
}

#[cfg(feature = "rooms")]
crate::fields! { Alarm<'a> { text, conversation, } }

/// The one or two bytes of the key of the request whose content is `stored` in the record.
///
/// Firmware without rooms that finds a join there sends it as a message without text, which the node refuses. It sends
/// an alarm as a message.
pub(super) const fn write_name(stored: &[u8]) -> (u8, Option<u8>) {
    const ROLE: u8 = keys::byte("role");
    const TEXT: u8 = keys::byte("text");
    match stored {
        [_, ROLE, ..] if cfg!(feature = "rooms") => const { (keys::byte("set_role"), None) },
        [_, TEXT, ..] if cfg!(feature = "rooms") => const { keys::split(keys::of("alarm")) },
        _ => const { (keys::byte("send"), None) },
    }
}

/// Writes a short dictionary with one more pair. No bytes stand for the empty dictionary.
pub(super) fn extended(dictionary: &[u8], key: u8, number: u64, out: &mut SliceOutput<'_>) {
    let (head, pairs) = dictionary.split_first().unwrap_or((&tag::SHORT_DICTIONARY, &[]));
    out.byte(head.wrapping_add(1));
    out.bytes(pairs);
    out.byte(key);
    out.unsigned(number);
}
