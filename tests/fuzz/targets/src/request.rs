//! Checks of single messages, for the legacy and the v2 dialect.

use serde::Serialize;
use wire::DecodeError;
use wire::codec::Codec;
use wire::frame::{Splitter, body};
use wire::v2::{FromClient, FromNode};

/// Encodes a value that was decoded before, which must succeed.
pub(crate) fn encode<T: Serialize + ?Sized>(codec: Codec, value: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec.encode_to_vec(value, &mut bytes).expect("what was decoded has a form");
    assert_eq!(codec.encoded_len(value), Ok(bytes.len()), "the size known beforehand");
    bytes
}

/// Decodes `frame` as a handshake and as a request. A decoded value is encoded, and from then on its bytes stay the
/// same. Values are compared as bytes, because NaN is not equal to itself.
pub(crate) fn check(codec: Codec, frame: &[u8]) {
    match codec.decode_hello(&mut frame.to_vec()) {
        Ok(hello) => {
            let bytes = encode(codec, &hello);
            let mut again = bytes.clone();
            assert_eq!(encode(codec, &codec.decode_hello(&mut again).expect("we wrote it")), bytes);
        }
        Err(error) => assert_offset_in_bounds(error, frame),
    }
    match codec.decode_request(&mut frame.to_vec()) {
        // The original value of a wrong key is not kept, so such a request cannot be encoded.
        Ok(request) if request.wrong_key().is_some() => {}
        Ok(request) => {
            let bytes = encode(codec, &request);
            let mut again = bytes.clone();
            let repeated = codec.decode_request(&mut again).expect("we wrote it");
            assert_eq!(repeated.action(), request.action());
            assert_eq!(encode(codec, &repeated), bytes);
        }
        Err(error) => assert_offset_in_bounds(error, frame),
    }
}

/// Decodes `message` as one of a v2 client and as one of a v2 node. A decoded message survives encoding in both v2
/// codecs.
pub(crate) fn check_chat(codec: Codec, message: &[u8]) {
    macro_rules! check {
        ($kind:ty) => {
            assert_eq!(
                codec.decode_v2::<$kind>(&mut message.to_vec()),
                codec.decode::<$kind>(&mut message.to_vec()),
                "the table and serde read the same value, or find the same fault at the same offset"
            );
            match codec.decode::<$kind>(&mut message.to_vec()) {
                Ok(decoded) => {
                    for codec in Codec::V2 {
                        let mut frame = framed(codec, &decoded);
                        let mut by_table = Vec::new();
                        codec.encode_v2(&decoded, &mut by_table).expect("what was decoded has a form");
                        assert_eq!(by_table, frame, "the table and serde write the same bytes");
                        assert_eq!(codec.decode::<$kind>(body(codec, &mut frame)).as_ref(), Ok(&decoded), "{codec:?}");
                    }
                }
                Err(error) => assert_offset_in_bounds(error, message),
            }
        };
    }
    check!(FromClient<'_>);
    check!(FromNode<'_>);
}

/// Encodes a decoded message as a frame, which a splitter must find whole.
fn framed<T: Serialize + ?Sized>(codec: Codec, message: &T) -> Vec<u8> {
    let mut frame = Vec::new();
    codec.encode_frame_to_vec(message, &mut frame).expect("what was decoded has a form");
    let end = Splitter::of_node(codec).push(&frame).expect("we wrote it").expect("it is whole");
    assert!(frame[end..].trim_ascii().is_empty(), "the message ends at {end}");
    frame
}

/// Checks that the offset of an error lies within the decoded bytes.
pub(crate) fn assert_offset_in_bounds(error: DecodeError, bytes: &[u8]) {
    assert!(error.at <= bytes.len(), "{error} in {} bytes", bytes.len());
}
