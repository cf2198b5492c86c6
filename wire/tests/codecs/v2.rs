//! Properties of SAMIRA/2 and JSON/2, over generated v2 messages, nested values of any kind, and damaged frames.

use std::assert_matches;
use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;
use wire::codec::Codec;
use wire::frame::{Splitter, body};
use wire::limits::{CLIENT_FRAME_BYTES_MAX, NODE_FRAME_BYTES_MAX, NODE_FRAME_JSON_BYTES_MAX, REQUEST_BYTES_MAX};
use wire::samira2::{keys, table};
use wire::v2::item::Message;
use wire::v2::{Event, FromClient, FromNode, Reply, Request, reply};
use wire::{DecodeError, DecodeErrorKind, EncodeError};

use crate::common::{Split, Value, check_buffer_bounds, encode, frame, split};
use crate::generate::Generator;

fn codec() -> impl Strategy<Value = Codec> {
    prop_oneof![Just(Codec::Json2), Just(Codec::Samira2)]
}

/// Text with all characters that JSON escapes, and of lengths at which the head of a text grows.
fn text() -> impl Strategy<Value = String> {
    prop_oneof![
        "[a-z_]{0,8}",
        "\\PC{0,12}",
        "[\u{0}-\u{a0}\"\\\\/\u{2028}\u{ffff}\u{10000}\u{10ffff}]{0,12}",
        "x{60,68}",
        "é{90,100}",
    ]
}

/// Keys with an index, and keys without one.
fn key() -> impl Strategy<Value = String> {
    prop_oneof![any::<prop::sample::Index>().prop_map(|index| (*index.get(keys::KEYS)).to_owned()), text(), "k{28,34}",]
}

/// Numbers around the places where a form ends, and any others.
fn integer() -> impl Strategy<Value = u64> {
    let places = vec![0, 64, 4160, 1_052_736, 269_488_192, 1 << 32, 1 << 63, u64::MAX];
    prop_oneof![
        0..100_u64,
        (prop::sample::select(places), -2..=2_i64).prop_map(|(place, offset)| place.wrapping_add_signed(offset)),
        any::<u64>(),
    ]
}

/// Any value that both codecs have a form for. With `bytes` there are also raw bytes, which JSON cannot carry.
fn value(bytes: bool) -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        8 => prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::Bool),
            integer().prop_map(|number| Value::Integer(number.into())),
            any::<i64>().prop_map(|number| Value::Integer(number.into())),
            any::<f64>().prop_filter("JSON has no other", |number| number.is_finite()).prop_map(Value::Float),
            text().prop_map(Value::Text),
        ],
        u32::from(bytes) => vec(any::<u8>(), 0..70).prop_map(Value::Bytes),
    ];
    leaf.prop_recursive(3, 40, 18, |inner| {
        prop_oneof![vec(inner.clone(), 0..18).prop_map(Value::List), vec((key(), inner), 0..18).prop_map(Value::Map)]
    })
}

/// A message, which is a dictionary of any values.
fn message(bytes: bool) -> impl Strategy<Value = Value> {
    vec((key(), value(bytes)), 0..6).prop_map(Value::Map)
}

/// Data from which v2 messages are made: random numbers, and texts to choose from.
fn parts() -> impl Strategy<Value = (Vec<u64>, Vec<String>)> {
    (vec(integer(), 1..200), vec(text(), 1..6))
}

/// Encodes a message as a frame in both codecs, and passes the body of each frame to `check`.
fn each_codec<'a, T: serde::Serialize + table::Whole<'a>>(message: &T, check: impl Fn(Codec, &mut [u8])) {
    let expected = frame(Codec::Samira2, message);
    let mut dest = vec![0xaa; expected.len()];
    assert_eq!(table::write_frame(message, &mut dest[1..]), Err(EncodeError::BufferFull));
    assert_eq!(table::write_frame(message, &mut dest), Ok(expected.len()));
    assert_eq!(dest, expected, "the table writes the bytes of serde");
    for codec in Codec::V2 {
        let mut bytes = frame(codec, message);
        // Nested lists can make a message larger than any that a node sends.
        assert!(Splitter::with_bytes_max(codec, bytes.len()).push(&bytes).is_ok_and(|end| end.is_some()));
        check(codec, body(codec, &mut bytes));
    }
}

// Every case covers all messages, so a few cases are enough.
proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

    #[test]
    fn every_v2_message_round_trips_in_both_codecs((entropy, texts) in parts()) {
        for name in Request::NAMES {
            let message: FromClient<'_> = Generator::any(&entropy, &texts).frame(Some("id"), name);
            assert!(message.request.is_some(), "{name}");
            each_codec(&message, |codec, bytes| assert_eq!(codec.decode_v2(bytes), Ok(message.clone()), "{codec:?}"));
        }
        for (re, names) in [(Some("re"), Reply::NAMES), (None, Event::NAMES)] {
            for name in names {
                let message: FromNode<'_> = Generator::any(&entropy, &texts).frame(re, name);
                assert_matches!(message, FromNode::Reply { reply: Some(_), .. } | FromNode::Event(Some(_)), "{name}");
                each_codec(&message, |codec, bytes| assert_eq!(codec.decode_v2(bytes), Ok(message.clone()), "{codec:?}"));
            }
        }
    }

    #[test]
    fn every_truncation_fails(codec in codec(), message in message(false)) {
        let bytes = frame(codec, &message);
        // The line feed after JSON is optional.
        let whole = bytes.trim_ascii_end().len();
        for len in 0..if codec == Codec::Json2 { whole } else { bytes.len() } {
            let piece = split(Splitter::new(codec), [&bytes[..len]]);
            prop_assert_eq!(piece, Split { frames: vec![], rest: bytes[..len].to_vec(), error: None });
        }
        let message = encode(codec, &message);
        let complete = |bytes: &[u8]| codec.decode::<Value>(&mut bytes.to_vec());
        for len in 0..message.len() {
            match complete(&message[..len]) {
                Err(error) => {
                    prop_assert_eq!(error.kind, DecodeErrorKind::Truncated, "{} of {}", len, message.len());
                    prop_assert!(error.at <= len, "{error}");
                }
                // Pairs end with the frame, so fewer of them are a message, too. Only the length before the message
                // shows that some are missing.
                Ok(fewer) => {
                    prop_assert_eq!(codec, Codec::Samira2);
                    prop_assert_ne!(Ok(fewer), complete(&message));
                }
            }
        }
    }

    #[test]
    fn encoder_fills_but_never_overruns_a_buffer(codec in codec(), message in message(false), junk: u8) {
        check_buffer_bounds(codec, &message, junk);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn both_codecs_decode_to_the_same_value(message in message(false)) {
        let json: Value = Codec::Json2.decode(&mut encode(Codec::Json2, &message)).expect("JSON/2");
        let samira: Value = Codec::Samira2.decode(&mut encode(Codec::Samira2, &message)).expect("SAMIRA/2");
        prop_assert_eq!(&json, &message);
        prop_assert_eq!(&samira, &message);
    }

    #[test]
    fn any_value_round_trips_in_samira2(message in message(true)) {
        let mut bytes = encode(Codec::Samira2, &message);
        prop_assert_eq!(Codec::Samira2.decode::<Value>(&mut bytes), Ok(message));
    }

    #[test]
    fn serde_json_accepts_our_json2(message in message(false)) {
        let ours = encode(Codec::Json2, &message);
        // The values are not compared, because serde_json reads floats fast rather than exactly.
        prop_assert!(serde_json::from_slice::<Value>(&ours).is_ok());
        let foreign = serde_json::to_vec(&message).expect("JSON");
        prop_assert_eq!(Codec::Json2.decode::<Value>(&mut foreign.clone()), Ok(message));
        prop_assert!(!ours.contains(&b'\n'), "one line");
    }

    #[test]
    fn splitter_finds_frame_boundaries(codec in codec(), messages in vec(message(false), 0..4)) {
        let stream: Vec<u8> = messages.iter().flat_map(|message| frame(codec, message)).collect();
        let Split { frames, rest, error } = split(Splitter::new(codec), [&stream[..]]);
        prop_assert_eq!(error, None);
        prop_assert!(rest.trim_ascii().is_empty());
        let read: Vec<Value> =
            frames.into_iter().map(|mut frame| codec.decode(body(codec, &mut frame)).expect("a message")).collect();
        prop_assert_eq!(read, messages);
    }

    #[test]
    fn corrupt_input_never_panics_in_any_chunking(
        codec in codec(),
        messages in vec(message(false), 1..3),
        edits in vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
        noise in vec(any::<u8>(), 0..64),
    ) {
        let mut damaged: Vec<u8> = messages.iter().flat_map(|message| frame(codec, message)).collect();
        for (at, byte) in edits {
            let at = at.index(damaged.len());
            damaged[at] = byte;
        }
        for bytes in [damaged, noise] {
            for bytes_max in [64, 1 << 20] {
                let whole = split(Splitter::with_bytes_max(codec, bytes_max), [&bytes[..]]);
                prop_assert_eq!(&split(Splitter::with_bytes_max(codec, bytes_max), bytes.chunks(1)), &whole);
                prop_assert_eq!(&split(Splitter::with_bytes_max(codec, bytes_max), bytes.chunks(7)), &whole);
                for mut frame in whole.frames {
                    // White space between two messages belongs to neither, and counts against no bound.
                    prop_assert!(frame.trim_ascii().len() <= bytes_max);
                    let message = body(codec, &mut frame);
                    let len = message.len();
                    for error in [
                        codec.decode::<Value>(&mut message.to_vec()).err(),
                        codec.decode::<FromClient<'_>>(&mut message.to_vec()).err(),
                        codec.decode::<FromNode<'_>>(&mut message.to_vec()).err(),
                    ]
                    .into_iter()
                    .flatten()
                    {
                        prop_assert!(error.at <= len, "{error}");
                    }
                }
            }
        }
    }

    #[test]
    fn decodable_bytes_are_canonical(bytes in vec(prop_oneof![0..8_u8, 0x40..0x44_u8, 0x80..0xb4_u8, any::<u8>()], 0..24)) {
        if let Ok(value) = Codec::Samira2.decode::<Value>(&mut bytes.clone()) {
            check_canonical(&bytes, &value);
        }
    }
}

/// Checks that `value`, which was decoded from `bytes`, is encoded as those bytes again.
///
/// Only keys have two forms: a key with an index may be written in full, and all unknown indices read as one name. With
/// such a key, the new bytes must still decode to the same value.
fn check_canonical(bytes: &[u8], value: &Value) {
    let is_in_full = |key: &str| bytes.windows(key.len()).any(|window| window == key.as_bytes());
    let has_second_form = |key: &str| key == keys::UNKNOWN || (keys::KEYS.contains(&key) && is_in_full(key));
    let mut found = BTreeSet::new();
    keys_of(value, &mut found);
    let mut again = encode(Codec::Samira2, value);
    if found.iter().any(|key| has_second_form(key)) {
        let decoded: Value = Codec::Samira2.decode(&mut again).expect("a message");
        // The values are compared by their encodings, because NaN is not equal to itself.
        assert_eq!(encode(Codec::Samira2, &decoded), encode(Codec::Samira2, value));
    } else {
        assert_eq!(again, bytes);
    }
}

#[test]
fn keys_with_a_second_form_are_exempt_from_being_canonical() {
    // These bytes begin with index 280. The property test failed on them when the table had 277 names.
    let regression = b"\xd8\x40\x00\x00\x00\x00\xb0\x00\x00\x00".as_slice();
    let unknown_index = b"\xdf\xff\x00".as_slice();
    let known_key_in_full = b"\xe2id\x00".as_slice();
    for bytes in [regression, unknown_index, known_key_in_full] {
        let value: Value = Codec::Samira2.decode(&mut bytes.to_vec()).expect("a message");
        check_canonical(bytes, &value);
    }
}

/// Collects the keys of a dictionary, at any depth.
fn keys_of(value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Map(pairs) => {
            for (key, value) in pairs {
                found.insert(key.clone());
                keys_of(value, found);
            }
        }
        Value::List(items) => items.iter().for_each(|item| keys_of(item, found)),
        _ => {}
    }
}

/// Takes the keys of every message from the types themselves.
#[test]
fn every_protocol_key_is_encoded_as_an_index() {
    let texts = ["text".to_owned()];
    let mut found = BTreeSet::new();
    let mut look = |bytes: &mut [u8]| keys_of(&Codec::Samira2.decode(bytes).expect("a message"), &mut found);
    for name in Request::NAMES {
        let message: FromClient<'_> = Generator::full(&texts).frame(Some("id"), name);
        look(&mut encode(Codec::Samira2, &message));
    }
    for (re, names) in [(Some("re"), Reply::NAMES), (None, Event::NAMES)] {
        for name in names {
            let message: FromNode<'_> = Generator::full(&texts).frame(re, name);
            look(&mut encode(Codec::Samira2, &message));
        }
    }
    assert!(found.len() > 80, "{found:?}");
    for key in found {
        assert!(keys::KEYS.contains(&&*key), "append {key} to the table");
    }
}

#[test]
fn oversized_frame_is_rejected_from_its_length() {
    for (codec, splitter, max) in [
        (Codec::Samira2, Splitter::new as fn(_) -> _, CLIENT_FRAME_BYTES_MAX),
        (Codec::Samira2, Splitter::of_node, NODE_FRAME_BYTES_MAX),
        (Codec::Json2, Splitter::new, REQUEST_BYTES_MAX),
        (Codec::Json2, Splitter::of_node, NODE_FRAME_JSON_BYTES_MAX),
    ] {
        let (before, after) =
            if codec == Codec::Json2 { (&b"{\"text\":\""[..], &b"\"}"[..]) } else { (&b""[..], &b""[..]) };
        let framed = |len: usize| {
            let length = if codec == Codec::Json2 { Vec::new() } else { varint(len - 3) };
            let text = vec![b'x'; len - length.len() - before.len() - after.len()];
            [&length[..], before, &text, after].concat()
        };
        let error = DecodeErrorKind::LimitExceeded { what: "message size", max };
        assert_eq!(splitter(codec).push(&framed(max)), Ok(Some(max)));
        assert_eq!(splitter(codec).push(&framed(max + 1)).map_err(|error| error.kind), Err(error));
        if codec == Codec::Samira2 {
            // The length alone is enough to refuse the frame.
            assert_eq!(splitter(codec).push(&framed(max + 1)[..3]), Err(DecodeError { at: 2, kind: error }));
        }
    }
    let mut splitter = Splitter::new(Codec::Samira2);
    let kind = DecodeErrorKind::Malformed("frame length");
    assert_eq!(splitter.push(&[0x80, 0]), Err(DecodeError { at: 1, kind }));
    assert!(Splitter::new(Codec::Samira2).is_idle());
    assert_eq!(Splitter::new(Codec::Samira2).push(&[0]), Ok(Some(1)), "an empty message");
}

/// Encodes the length of a frame in three bytes.
fn varint(length: usize) -> Vec<u8> {
    let group = |shift: usize| u8::try_from(length >> shift & 0x7f).expect("seven bits");
    vec![group(0) | 0x80, group(7) | 0x80, group(14)]
}

/// Checks that a short message and its acknowledgement fit into one packet of a small radio.
#[test]
fn short_message_fits_one_radio_packet() {
    let lengths = |[id, conversation, number, user, re]: [u64; 5]| {
        let text = "Could you bring the small ladder, please";
        assert_eq!(text.len(), 40);
        let time_ms = 1_795_348_800_000;
        let message = Message { id, conversation, number, sender: user, time_ms, text, ..Message::default() };
        let event = frame(Codec::Samira2, &FromNode::Event(Some(Event::Message(message))));
        let sent = reply::Sent { conversation, number, id };
        let ack = frame(Codec::Samira2, &FromNode::Reply { re, reply: Some(Reply::Sent(sent)) });
        (event.len(), ack.len())
    };
    // These are the numbers of sixty people who have sent each other a hundred thousand messages.
    let (event, ack) = lengths([100_000, 1_770, 2_500, 60, 40]);
    assert!(event + ack <= 80, "{event} and {ack} bytes");
    // Here every number is a hundred thousand.
    let (event, ack) = lengths([100_000; 5]);
    assert!(event <= 70 && ack <= 20, "{event} and {ack} bytes");
}
