//! Fuzz target for SAMIRA/1: legacy requests, and any value.

use serde_json::Value;
use wire::codec::Codec;
use wire::frame::Splitter;
use wire::limits::REQUEST_BYTES_MAX;
use wire::samira1;

use crate::{request, seeds};

/// Decodes the input as a request and as any value.
pub fn run(data: &[u8]) {
    request::check(Codec::Samira1, data);
    match samira1::from_slice::<Value>(data) {
        Ok(value) => {
            let bytes = request::encode(Codec::Samira1, &value);
            let again: Value = samira1::from_slice(&bytes).expect("we wrote it");
            // Booleans are written as integers, so a value may change the first time. Its bytes never change.
            assert_eq!(request::encode(Codec::Samira1, &again), bytes);
            if value.is_object() && data.len() <= REQUEST_BYTES_MAX {
                assert_eq!(Splitter::new(Codec::Samira1).push(data), Ok(Some(data.len())));
            }
        }
        Err(error) => request::assert_offset_in_bounds(error, data),
    }
}

/// Every message that clients sent or received.
pub fn seeds() -> Vec<Vec<u8>> {
    seeds::client_bytes(Codec::Samira1).frames
}
