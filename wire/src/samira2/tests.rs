use std::collections::BTreeMap;
use std::string::{String, ToString as _};
use std::vec;
use std::vec::Vec;

use serde::de::IgnoredAny;
use serde::ser::{SerializeMap as _, SerializeSeq as _};
use serde::{Deserialize, Serialize, Serializer};

use super::{PREFACE, from_slice, keys, strip_preface, tag};
use crate::codec::Codec;
use crate::error::{DecodeError, DecodeErrorKind, EncodeError};
use crate::legacy::reply::Shown;
use crate::limits::DEPTH_MAX;
use crate::tests::{Shape, check_slice_bounds, encode, unhex};

const CODEC: Codec = Codec::Samira2;

/// A message with one value, whose key is short and not in the table.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Only<T> {
    v: T,
}

/// Encoded key of [`Only`].
const KEY: &[u8] = b"\xe1v";

/// Encodes a value inside a message, and returns the bytes of the value.
fn value<T: Serialize>(value: T) -> Vec<u8> {
    let bytes = encode(CODEC, &Only { v: value });
    bytes.strip_prefix(KEY).expect("the key first").to_vec()
}

/// Reads a value inside a message. Offsets of errors count from the first byte of the value.
fn read<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> Result<T, DecodeError> {
    let message: Result<Only<T>, _> = from_slice(bytes);
    let from_value = |error: DecodeError| DecodeError { at: error.at - KEY.len(), ..error };
    message.map(|only| only.v).map_err(from_value)
}

fn message(value: &[u8]) -> Vec<u8> {
    [KEY, value].concat()
}

#[test]
fn integers_use_the_shortest_encoding() {
    // Both sides of every boundary.
    for (number, bytes) in [
        (0, "00"),
        (63, "3f"),
        (64, "b000"),
        (4159, "bfff"),
        (4160, "c00000"),
        (1_052_735, "cfffff"),
        (1_052_736, "d0000000"),
        (269_488_191, "dfffffff"),
        (269_488_192, "a900"),
        (269_488_192 + 127, "a97f"),
        (269_488_192 + 128, "a98001"),
        (i128::from(i64::MAX), "a9bfdfbffffeffffff7f"),
        (i128::from(u64::MAX), "a9bfdfbffffeffffffff01"),
        (-1, "a800"),
        (-128, "a87f"),
        (-129, "a88001"),
        (i128::from(i64::MIN), "a8ffffffffffffffff7f"),
    ] {
        assert_eq!(value(number), unhex(bytes), "{number}");
        assert_eq!(read(&message(&unhex(bytes))), Ok(number), "{number}");
        if let Ok(number) = i64::try_from(number) {
            assert_eq!(value(number), unhex(bytes), "{number}");
            assert_eq!(read(&message(&unhex(bytes))), Ok(number), "{number}");
        }
        if let Ok(number) = u64::try_from(number) {
            assert_eq!(value(number), unhex(bytes), "{number}");
            assert_eq!(read(&message(&unhex(bytes))), Ok(number), "{number}");
        }
    }
    let mut out = vec![1, 2];
    for beyond in [i128::from(u64::MAX) + 1, i128::from(i64::MIN) - 1] {
        assert_eq!(CODEC.encode_to_vec(&Only { v: beyond }, &mut out), Err(EncodeError::IntegerRange));
    }
    assert_eq!(CODEC.encode_to_vec(&Only { v: u128::MAX }, &mut out), Err(EncodeError::IntegerRange));
    assert_eq!(out, [1, 2], "a failed encoding leaves nothing behind");
    assert_eq!(
        read::<u8>(&message(&unhex("b0c0"))),
        Err(DecodeError { at: 0, kind: DecodeErrorKind::NumberOutOfRange })
    );
}

#[test]
fn other_values_encode_as_specified() {
    assert_eq!(value(""), unhex("40"));
    assert_eq!(value("é"), unhex("42 c3a9"));
    assert_eq!(value('é'), unhex("42 c3a9"));
    assert_eq!(value("x".repeat(63)), [&[0x7f][..], &[b'x'; 63]].concat());
    assert_eq!(value("x".repeat(64)), [&[0xa2, 0][..], &[b'x'; 64]].concat());
    assert_eq!(value("x".repeat(64 + 128)), [&[0xa2, 0x80, 1][..], &[b'x'; 64 + 128]].concat());
    assert_eq!(value((true, false, (), None::<u8>, Some(5))), unhex("85 a5 a4 a6 a6 05"));
    assert_eq!(value(1.5), unhex("a7 3ff8000000000000"));
    assert_eq!(value(1.5_f32), unhex("a7 3ff8000000000000"));
    assert_eq!(value([0_u8; 15]), [&[0x8f][..], &[0; 15]].concat());
    assert_eq!(value(vec![0_u8; 16]), [&[0xa0, 0][..], &[0; 16]].concat());
    assert_eq!(value(vec![0_u8; 16 + 128]), [&[0xa0, 0x80, 1][..], &[0; 16 + 128]].concat());
    assert_eq!(value(BTreeMap::from([("a", 1), ("id", 2)])), unhex("92 e161 01 00 02"));
    let many: BTreeMap<_, _> = (0..16).map(|number| (char::from(b'a' + number), number)).collect();
    let pairs: Vec<u8> = (0..16).flat_map(|number| [0xe1, b'a' + number, number]).collect();
    assert_eq!(value(many), [&[0xa1, 0][..], &pairs].concat());
    assert_eq!(value(Raw(b"\0\xff")), unhex("a3 02 00ff"));
    assert_eq!(value(Raw(&[7; 128])), [&[0xa3, 0x80, 1][..], &[7; 128]].concat());
}

/// Bytes as a serde value. A plain slice of bytes would be a list of numbers.
#[derive(Debug, PartialEq)]
struct Raw<'a>(&'a [u8]);

impl Serialize for Raw<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0)
    }
}

#[test]
fn each_key_has_one_encoding() {
    let map = |key: &str| encode(CODEC, &BTreeMap::from([(key, ())]));
    assert_eq!(map("id"), unhex("00 a6"));
    assert_eq!(map("life"), unhex("7f a6"));
    assert_eq!(map(""), unhex("e0 a6"));
    assert_eq!(map("ix"), unhex("e2 6978 a6"));
    assert_eq!(map(&"k".repeat(30)), [&[0xfe][..], &[b'k'; 30], &[0xa6]].concat());
    assert_eq!(map(&"k".repeat(31)), [&[0xff, 0][..], &[b'k'; 31], &[0xa6]].concat());
    assert_eq!(map(&"k".repeat(31 + 128)), [&[0xff, 0x80, 1][..], &[b'k'; 31 + 128], &[0xa6]].concat());
    assert_eq!(CODEC.encode_to_vec(&BTreeMap::from([(1, 1)]), &mut Vec::new()), Err(EncodeError::KeyNotText));
    for (index, key) in (0_u16..).zip(keys::KEYS) {
        assert_eq!(keys::index(key), Some(index), "{key}");
        assert_eq!(keys::name(index), *key);
        assert_eq!(from_slice(&map(key)), Ok(BTreeMap::from([(*key, ())])));
        assert_eq!(keys::index(&[*key, "x"].concat()), None);
    }
    for (index, first, second) in [(216, 0xd8, 0), (471, 0xd8, 0xff), (472, 0xd9, 0), (2263, 0xdf, 0xff)] {
        assert_eq!((keys::split(index), keys::join(first, second)), ((first, Some(second)), index));
    }
    let sorted: std::collections::BTreeSet<_> = keys::KEYS.iter().collect();
    assert_eq!(sorted.len(), keys::KEYS.len(), "no name twice");
}

#[test]
fn keys_of_older_and_newer_peers_are_understood() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Known {
        id: u8,
        sender: String,
    }
    let expected = Known { id: 1, sender: "a".to_string() };
    // An older peer has fewer names in its table, and writes the others in full.
    assert_eq!(from_slice(&unhex("e2 6964 01 e6 73656e646572 41 61")), Ok(expected));
    // A newer peer has more names. Their values are skipped, whatever they are.
    let newer = unhex("dfff 92 e161 82 a5 a3 01 ff dd00 00 00 01 de01 a7 0000000000000000 01 41 61");
    let known: Result<Known, _> = from_slice(&newer);
    assert_eq!(known, Ok(Known { id: 1, sender: "a".to_string() }));
    let all: BTreeMap<String, IgnoredAny> = from_slice(&newer).expect("all keys have some name");
    assert!(all.contains_key(keys::UNKNOWN));
}

#[test]
fn encoder_corrects_missing_or_wrong_length_hints() {
    /// List that announces a number of items of its own choice, right or wrong.
    struct Announced<'a>(&'a [u8], Option<usize>);

    impl Serialize for Announced<'_> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            let mut items = serializer.serialize_seq(self.1)?;
            self.0.iter().try_for_each(|item| items.serialize_element(item))?;
            items.end()
        }
    }

    struct Pairs<'a>(&'a [(&'a str, Announced<'a>)], Option<usize>);

    impl Serialize for Pairs<'_> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            let mut pairs = serializer.serialize_map(self.1)?;
            self.0.iter().try_for_each(|(key, value)| pairs.serialize_entry(key, value))?;
            pairs.end()
        }
    }

    for count in [0, 1, 15, 16, 17, 143, 144, 145] {
        let items = vec![9; count];
        let expected = value(Announced(&items, Some(count)));
        for length in [None, Some(0), Some(1), Some(15), Some(16), Some(144), Some(usize::MAX)] {
            assert_eq!(value(Announced(&items, length)), expected, "{count} items, {length:?} announced");
            let nested = value(Pairs(&[("id", Announced(&items, length)), ("x", Announced(b"", length))], length));
            assert_eq!(nested, [b"\x92\0", &expected[..], b"\xe1x\x80"].concat());
            let message = Only { v: Announced(&items, length) };
            let mut out = vec![0xaa; KEY.len() + 11 + count];
            assert_eq!(CODEC.encode(&message, &mut out), Ok(KEY.len() + expected.len()));
            assert_eq!(out[KEY.len()..][..expected.len()], expected);
        }
    }
    for len in [0, 63, 64, 191, 192] {
        let text = "x".repeat(len);
        assert_eq!(value(Shown(format_args!("{text}"))), value(&text), "displayed text of {len} bytes");
    }
}

#[test]
fn a_message_is_a_dictionary() {
    assert_eq!(encode(CODEC, &BTreeMap::<&str, u8>::new()), b"");
    assert_eq!(encode(CODEC, &Some(Only { v: 1 })), message(&[1]));
    assert_eq!(from_slice(b""), Ok(BTreeMap::<String, u8>::new()));
    let none = EncodeError::Unsupported("message that is not a dictionary");
    assert_eq!(CODEC.encode_to_vec(&1, &mut Vec::new()), Err(none));
    assert_eq!(CODEC.encode_to_vec("text", &mut Vec::new()), Err(none));
    assert_eq!(CODEC.encode_to_vec(&[1], &mut Vec::new()), Err(none));
    assert_eq!(CODEC.encode_to_vec(&None::<Only<u8>>, &mut Vec::new()), Err(none));
    assert_eq!(CODEC.encode_to_vec(&Shown("text"), &mut Vec::new()), Err(none));
    assert_eq!(from_slice::<u8>(&[1]), Err(DecodeError { at: 0, kind: DecodeErrorKind::Unexpected("dictionary") }));
}

#[test]
fn unit_and_data_enum_variants_round_trip() {
    for shape in [Shape::Line(7), Shape::Pair(1, true), Shape::Named { name: "n".to_string() }] {
        assert_eq!(from_slice::<Shape>(&encode(CODEC, &shape)), Ok(shape.clone()));
        assert_eq!(read(&message(&value(shape.clone()))), Ok(shape));
    }
    assert_eq!(read(&message(&value(Shape::Dot))), Ok(Shape::Dot));
    let kind = DecodeErrorKind::WrongType("a dictionary of one pair");
    assert_eq!(read::<Shape>(&message(&[0x90])), Err(DecodeError { at: 0, kind }));
}

#[test]
fn rejects_non_canonical_encodings() {
    let check = |bytes: &str, at, kind| {
        let bytes = message(&unhex(bytes));
        assert_eq!(read::<IgnoredAny>(&bytes).map(drop), Err(DecodeError { at, kind }), "{bytes:02x?}");
    };
    check("", 0, DecodeErrorKind::Truncated);
    for reserved in (0xaa..=0xaf).chain(0xe0..=0xff) {
        let bytes = message(&[reserved]);
        let error = DecodeError { at: 0, kind: DecodeErrorKind::Malformed("tag") };
        assert_eq!(read::<IgnoredAny>(&bytes).map(drop), Err(error));
        assert_eq!(read::<u8>(&bytes), Err(error));
        assert_eq!(read::<&str>(&bytes), Err(error));
        assert_eq!(read::<Vec<u8>>(&bytes), Err(error));
        assert_eq!(read::<bool>(&bytes), Err(error));
    }
    // Varints with redundant bytes, and with more than 64 bits.
    for tag in ["a0", "a1", "a2", "a3", "a8", "a9"] {
        check(&[tag, "8000"].concat(), 1, DecodeErrorKind::Malformed("varint"));
        check(&[tag, "ffffffffffffffffff02"].concat(), 1, DecodeErrorKind::Malformed("varint"));
        check(&[tag, "ffffffffffffffffffff01"].concat(), 1, DecodeErrorKind::Malformed("varint"));
        check(&[tag, "80"].concat(), 2, DecodeErrorKind::Truncated);
    }
    // Integers of more than 64 bits.
    check("a9c0dfbffffeffffffff01", 0, DecodeErrorKind::Malformed("integer"));
    check("a880808080808080808001", 0, DecodeErrorKind::Malformed("integer"));
    // Lengths and counts that are greater than the rest of the bytes.
    check("a2 00 61", 3, DecodeErrorKind::Truncated);
    check("a2 ff ff ff ff ff ff ff ff ff 01 61", 12, DecodeErrorKind::Truncated);
    check("a0 ff ff ff ff ff ff ff ff ff 01 00", 12, DecodeErrorKind::Truncated);
    check("a1 ff ff ff ff 01 00 00", 8, DecodeErrorKind::Truncated);
    check("a3 02 00", 3, DecodeErrorKind::Truncated);
    check("41", 1, DecodeErrorKind::Truncated);
    check("81", 1, DecodeErrorKind::Truncated);
    check("d0 00 00", 3, DecodeErrorKind::Truncated);
    check("a7 00", 2, DecodeErrorKind::Truncated);
    check("43 61ff62", 2, DecodeErrorKind::Utf8);
    check("91 e1ff a6", 2, DecodeErrorKind::Utf8);
    check("91 ff 00 61", 4, DecodeErrorKind::Truncated);
    // After a value comes the next key.
    check("00 00", 2, DecodeErrorKind::Truncated);
    check("00 e5 61", 3, DecodeErrorKind::Truncated);
}

#[test]
fn nesting_is_bounded() {
    // The message itself is one level.
    let nested = |depth: usize, tag: &[u8]| message(&[&tag.repeat(depth - 1)[..], &[tag::NULL]].concat());
    let kind = DecodeErrorKind::LimitExceeded { what: "nesting depth", max: DEPTH_MAX };
    for tag in [&b"\x81"[..], b"\x91\0"] {
        assert!(read::<IgnoredAny>(&nested(DEPTH_MAX, tag)).is_ok());
        let error = DecodeError { at: tag.len() * (DEPTH_MAX - 1), kind };
        assert_eq!(read::<IgnoredAny>(&nested(DEPTH_MAX + 1, tag)).map(drop), Err(error));
    }
}

#[test]
fn type_errors_report_offset_and_type() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Point {
        x: i32,
    }
    let check = |bytes: &str, at, kind| {
        assert_eq!(from_slice::<Point>(&unhex(bytes)), Err(DecodeError { at, kind }), "{bytes}");
    };
    check("e178 a6", 2, DecodeErrorKind::Unexpected("null"));
    check("e178 a5", 2, DecodeErrorKind::Unexpected("boolean"));
    check("e178 80", 2, DecodeErrorKind::Unexpected("array"));
    check("e178 90", 2, DecodeErrorKind::Unexpected("dictionary"));
    check("e178 40", 2, DecodeErrorKind::Unexpected("text"));
    check("e178 a300", 2, DecodeErrorKind::Unexpected("bytes"));
    check("e178 a9ffffffff07", 2, DecodeErrorKind::NumberOutOfRange);
    check("e178 a7 3ff8000000000000", 2, DecodeErrorKind::Unexpected("float"));
    check("", 0, DecodeErrorKind::MissingKey("x"));
    let of_bytes = DecodeError { at: 0, kind: DecodeErrorKind::Unexpected("integer") };
    assert_eq!(read::<&str>(&message(&[1])), Err(of_bytes));
    assert_eq!(read::<&[u8]>(&message(&[1])), Err(of_bytes));
    assert_eq!(read(&message(b"\xa3\x02ab")), Ok(&b"ab"[..]));
}

#[test]
fn encoder_fills_but_never_overruns_a_slice() {
    let values = Only { v: (1, "a", 70, -1, [0_u8; 20], "x".repeat(70)) };
    let expected = encode(CODEC, &values);
    let mut framed = Vec::new();
    CODEC.encode_frame_to_vec(&values, &mut framed).expect("the message has a form");
    assert_eq!(framed, [&[u8::try_from(expected.len()).expect("short")][..], &expected].concat());
    check_slice_bounds(&expected, |out| CODEC.encode(&values, out));
    check_slice_bounds(&framed, |out| CODEC.encode_frame(&values, out));
}

#[test]
fn frame_length_uses_the_shortest_varint() {
    for (len, length) in [(3, "03"), (127, "7f"), (128, "8001"), (16_383, "ff7f"), (16_384, "808001")] {
        // The text is shorter than the message by the key and the head.
        let text =
            (0..len).rev().map(|text| "x".repeat(text)).find(|text| encode(CODEC, &Only { v: text }).len() == len);
        let message = Only { v: text.expect("some text makes a message of any length") };
        let mut out = vec![1, 2];
        CODEC.encode_frame_to_vec(&message, &mut out).expect("the message has a form");
        assert_eq!(out, [&[1, 2][..], &unhex(length), &encode(CODEC, &message)].concat());
        let mut slice = vec![0; out.len() - 2];
        assert_eq!(CODEC.encode_frame(&message, &mut slice), Ok(slice.len()));
        assert_eq!(slice, out[2..]);
        assert_eq!(CODEC.encode_frame(&message, &mut vec![0; slice.len() - 1]), Err(EncodeError::BufferFull));
    }
    let mut out = vec![1, 2];
    assert_eq!(
        CODEC.encode_frame_to_vec(&1, &mut out),
        Err(EncodeError::Unsupported("message that is not a dictionary"))
    );
    assert_eq!(out, [1, 2]);
}

#[test]
fn the_preface_is_distinguished_from_everything_else() {
    for len in 0..PREFACE.len() {
        assert_eq!(strip_preface(&PREFACE[..len]), Ok(None));
    }
    assert_eq!(strip_preface(b"\xa2SM2"), Ok(Some(&b""[..])));
    assert_eq!(strip_preface(b"\xa2SM2\0x"), Ok(Some(&b"\0x"[..])));
    let wrong = |at| Err(DecodeError { at, kind: DecodeErrorKind::Malformed("preface") });
    assert_eq!(strip_preface(b"{"), wrong(0));
    assert_eq!(strip_preface(b"\xa2SM3\0"), wrong(3));
    assert_eq!(strip_preface(b"\xa2sM"), wrong(1));
}
