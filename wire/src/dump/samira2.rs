//! Annotation of SAMIRA/2 frames.

use alloc::format;
use alloc::string::ToString as _;

use super::{Rows, Walked};
use crate::error::{DecodeError, DecodeErrorKind};
use crate::samira2::{keys, tag};
use crate::varint::Varint;

pub(super) fn frame(rows: &mut Rows<'_>) -> Walked {
    let (length, digits) = varint(rows, 0)?;
    rows.take(digits, format!("frame of {length}"));
    let end = usize::try_from(length).ok().and_then(|length| rows.at.checked_add(length));
    while !rows.rest().is_empty() && Some(rows.at) != end {
        pair(rows, 1)?;
    }
    if Some(rows.at) == end { Ok(()) } else { Err(rows.truncated()) }
}

fn pair(rows: &mut Rows<'_>, depth: usize) -> Walked {
    let (key, len, kind) = match rows.array(0)? {
        [index @ ..keys::WIDE] => (keys::name(index.into()).to_string(), 1, "key"),
        [first @ keys::WIDE..0xe0] => {
            let [second] = rows.array(1)?;
            (keys::name(keys::join(first, second)).to_string(), 2, "key")
        }
        [0xff] => {
            let (length, digits) = varint(rows, 1)?;
            let len = checked(rows, length, 31)?;
            (rows.text(1 + digits, len)?, 1 + digits + len, "key in full")
        }
        [first] => {
            let len = usize::from(first - 0xe0);
            (rows.text(1, len)?, 1 + len, "key in full")
        }
    };
    rows.under(key, |rows| {
        rows.take(len, kind);
        value(rows, depth)
    })
}

fn value(rows: &mut Rows<'_>, depth: usize) -> Walked {
    let [first] = rows.array(0)?;
    let low = u64::from(first & 0x0f);
    match first {
        ..=tag::SMALL_INTEGER_MAX => rows.take(1, format!("integer {first}")),
        tag::SHORT_TEXT..=0x7f => {
            let len = usize::from(first - tag::SHORT_TEXT);
            let text = rows.text(1, len)?;
            rows.take(1 + len, format!("text {text:?}"));
        }
        tag::TEXT => {
            let (length, digits) = varint(rows, 1)?;
            let len = checked(rows, length, tag::TEXT_BASE)?;
            let text = rows.text(1 + digits, len)?;
            rows.take(1 + digits + len, format!("text {text:?}"));
        }
        tag::BYTES => {
            let (length, digits) = varint(rows, 1)?;
            let len = checked(rows, length, 0)?;
            if rows.rest().len() < 1 + digits + len {
                return Err(rows.truncated());
            }
            rows.take(1 + digits + len, format!("{len} bytes"));
        }
        tag::SHORT_ARRAY..=0x8f | tag::SHORT_DICTIONARY..=0x9f | tag::ARRAY | tag::DICTIONARY => {
            container(rows, first, low, depth)?;
        }
        tag::FALSE => rows.take(1, "boolean false"),
        tag::TRUE => rows.take(1, "boolean true"),
        tag::NULL => rows.take(1, "null"),
        tag::FLOAT => rows.take(9, format!("float {:?}", f64::from_be_bytes(rows.array(1)?))),
        tag::NEGATIVE_INTEGER => {
            let (below, digits) = varint(rows, 1)?;
            rows.take(1 + digits, format!("integer {}", -1 - i128::from(below)));
        }
        tag::INTEGER => {
            let (above, digits) = varint(rows, 1)?;
            rows.take(1 + digits, format!("integer {}", i128::from(tag::INTEGER_BASE) + i128::from(above)));
        }
        tag::INTEGER_12..=0xbf => {
            let [a] = rows.array(1)?;
            rows.take(2, format!("integer {}", tag::INTEGER_12_BASE + (low << 8 | u64::from(a))));
        }
        tag::INTEGER_20..=0xcf => {
            let low = low << 16 | u64::from(u16::from_be_bytes(rows.array(1)?));
            rows.take(3, format!("integer {}", tag::INTEGER_20_BASE + low));
        }
        tag::INTEGER_28..=0xdf => {
            let [a, b, c] = rows.array(1)?;
            let low = low << 24 | u64::from(u32::from_be_bytes([0, a, b, c]));
            rows.take(4, format!("integer {}", tag::INTEGER_28_BASE + low));
        }
        _ => return Err(rows.error(DecodeErrorKind::Malformed("tag"))),
    }
    Ok(())
}

fn container(rows: &mut Rows<'_>, first: u8, low: u64, depth: usize) -> Walked {
    rows.enter(depth)?;
    let (count, len) = match first {
        tag::ARRAY | tag::DICTIONARY => {
            let (beyond, digits) = varint(rows, 1)?;
            (checked(rows, beyond, tag::COUNT_BASE)?, 1 + digits)
        }
        _ => (low as usize, 1),
    };
    if matches!(first, tag::ARRAY | tag::SHORT_ARRAY..=0x8f) {
        rows.take(len, format!("array of {count}"));
        (0..count).try_for_each(|index| rows.item(index, |rows| value(rows, depth + 1)))
    } else {
        rows.take(len, format!("dictionary of {count}"));
        (0..count).try_for_each(|_| pair(rows, depth + 1))
    }
}

/// Reads a varint, and returns its value and its length.
fn varint(rows: &Rows<'_>, offset: usize) -> Walked<(u64, usize)> {
    let mut varint = Varint::new();
    for (len, byte) in (1..).zip(rows.rest().get(offset..).unwrap_or_default()) {
        let read = varint.push(*byte);
        let kind = DecodeErrorKind::Malformed("varint");
        if let Some(value) = read.map_err(|_| DecodeError { at: rows.at + offset, kind })? {
            return Ok((value, len));
        }
    }
    Err(rows.truncated())
}

/// Adds `base` and `beyond` to a length, and checks that the rest of the frame has as many bytes.
fn checked(rows: &Rows<'_>, beyond: u64, base: u64) -> Walked<usize> {
    let length = beyond.checked_add(base).and_then(|length| usize::try_from(length).ok());
    length.filter(|length| *length <= rows.rest().len()).ok_or(rows.truncated())
}
