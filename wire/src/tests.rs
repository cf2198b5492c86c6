//! Helpers and cases that the unit tests of all codecs share.

mod redaction;

use std::string::String;
use std::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::codec::Codec;
use crate::error::EncodeError;

/// An enum with every kind of variant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Shape {
    Dot,
    Line(u8),
    Pair(u8, bool),
    Named { name: String },
}

pub(crate) fn encode<T: Serialize + ?Sized>(codec: Codec, value: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec.encode_to_vec(value, &mut bytes).expect("the value has a form");
    assert_eq!(codec.encoded_len(value), Ok(bytes.len()));
    bytes
}

pub(crate) fn unhex(text: &str) -> Vec<u8> {
    let digits: Vec<u8> = text.bytes().filter(u8::is_ascii_hexdigit).collect();
    data_encoding::HEXLOWER_PERMISSIVE.decode(&digits).expect("pairs of digits")
}

/// Checks that `write` puts `expected` at the front of a slice and nothing after it, and fails on every shorter slice.
pub(crate) fn check_slice_bounds(expected: &[u8], write: impl Fn(&mut [u8]) -> Result<usize, EncodeError>) {
    let mut out = std::vec![0xaa; expected.len() + 16];
    assert_eq!(write(&mut out), Ok(expected.len()));
    assert_eq!(out, [expected, &[0xaa; 16]].concat());
    for len in 0..expected.len() {
        assert_eq!(write(&mut out[..len]), Err(EncodeError::BufferFull), "{len}");
    }
}
