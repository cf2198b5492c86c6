use std::vec::Vec;

use super::*;
use crate::DecodeErrorKind;
use crate::limits::DEPTH_MAX;
use crate::samira2::{from_slice, keys, split_frame, tag};
use crate::v2::item::{Message, Token};
use crate::v2::{FromNode, Reply, reply};

#[derive(Debug, Default, PartialEq)]
struct Page<'a> {
    messages: InFrame<'a, Message<'a>>,
    more: bool,
}

crate::fields! { Page<'a> { messages, more, } }

fn pairs<'a>(message: &impl Whole<'a>) -> Vec<u8> {
    let mut bytes = Vec::new();
    message.write_pairs(&mut bytes);
    bytes
}

fn same_as_serde(bytes: &[u8]) {
    assert_eq!(read::<FromNode<'_>>(bytes), from_slice(bytes), "{bytes:02x?}");
}

#[test]
fn in_frame_list_is_borrowed_and_validated_eagerly() {
    let messages: Vec<_> = (0..40).map(|number| Message { number, text: "é", ..Message::default() }).collect();
    let page = Page { messages: messages.as_slice().into(), more: true };
    let mut bytes = pairs(&page);
    assert_eq!(bytes, pairs(&reply::Messages { messages: messages.clone(), more: true, ..Default::default() }));
    let read_back: Page<'_> = read(&bytes).unwrap();
    assert_eq!((&read_back, read_back.messages.len(), pairs(&read_back)), (&page, 40, bytes.clone()));
    let last_text = bytes.len() - 4;
    bytes[last_text] = 0xff;
    assert_eq!(
        read::<Page<'_>>(&bytes).map_err(|error| (error.at, error.kind)),
        Err((last_text, DecodeErrorKind::Utf8))
    );
}

#[test]
fn errors_and_offsets_match_serde() {
    let session =
        reply::Session { user: 5000, username: "al", token: Some(Token([1; 24])), stale: true, ..Default::default() };
    let bytes = pairs(&FromNode::Reply { re: u64::MAX, reply: Some(Reply::Session(session)) });
    for at in 0..bytes.len() {
        same_as_serde(&bytes[..at]);
        // Miri is a thousand times slower.
        for byte in (0..=u8::MAX).step_by(if cfg!(miri) { 83 } else { 1 }) {
            same_as_serde(&[&bytes[..at], &[byte], &bytes[at + 1..]].concat());
        }
    }
    for depth in DEPTH_MAX - 1..=DEPTH_MAX {
        let nested = [&[0xdf, 0xff][..], &[tag::SHORT_ARRAY | 1].repeat(depth), &[0]].concat();
        same_as_serde(&nested);
        assert_eq!(read_indexed::<FromNode<'_>>(&nested).is_some(), depth < DEPTH_MAX);
    }
}

#[test]
fn text_keys_need_the_name_table() {
    let bytes = [keys::INLINE + 4, b'm', b'o', b'r', b'e', tag::TRUE];
    assert!(read::<Page<'_>>(&bytes).unwrap().more);
    assert_eq!(read_indexed(&bytes), Some(Page::default()));
}

#[test]
fn split_frame_enforces_the_size_limit() {
    let split = |bytes, max| split_frame(bytes, max).map_err(|error| error.kind);
    assert_eq!(split(&[2, 7, 8, 9], 3), Ok(Some((&[7, 8][..], &[9][..]))));
    assert_eq!(split(&[2, 7], 3), Ok(None));
    assert_eq!(split(&[3], 3), Err(DecodeErrorKind::LimitExceeded { what: "message size", max: 3 }));
    assert_eq!(split(&[0x80, 0], 3), Err(DecodeErrorKind::Malformed("frame length")));
}

#[test]
fn struct_with_many_fields_matches_serde() {
    macro_rules! check {
        ($($field:ident)+) => {
            #[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
            #[serde(default)]
            struct Wide { $(#[serde(skip_serializing_if = "Option::is_none")] $field: Option<u64>,)+ }
            crate::fields! { Wide { $($field,)+ } }
            #[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
            struct Outer { message: Wide }
            crate::fields! { Outer { message, } }

            let mut outer = Outer::default();
            $(
                outer.message.$field = Some(7);
                let bytes = pairs(&outer);
                assert_eq!([read(&bytes), from_slice(&bytes)], [Ok(outer.clone()), Ok(outer.clone())]);
            )+
        };
    }
    check! {
        id sender content read page limit number text seq device token cursor skip after before upto on code node user
        count total unread own name address leader online life pin all length offset seen key value problems
    }
}
