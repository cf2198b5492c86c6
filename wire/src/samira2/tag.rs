//! Tags, the first byte of every SAMIRA/2 value. A number is never reused. Numbers that are not listed are refused, so
//! that a later version may give them a meaning.
//!
//! Every value has exactly one form, the shortest. Each longer form therefore starts where the range of the shorter one
//! ends.

/// `00` to `3f`: the integer itself.
pub const SMALL_INTEGER_MAX: u8 = 0x3f;
/// `40` to `7f`: text of 0 to 63 bytes, which follow as UTF-8.
pub const SHORT_TEXT: u8 = 0x40;
/// `80` to `8f`: array of 0 to 15 items, which follow.
pub const SHORT_ARRAY: u8 = 0x80;
/// `90` to `9f`: dictionary of 0 to 15 pairs, which follow as key and value; see [`super::keys`].
pub const SHORT_DICTIONARY: u8 = 0x90;
/// Array of 16 items or more: a varint `n`, then `16 + n` items.
pub const ARRAY: u8 = 0xa0;
/// Dictionary of 16 pairs or more: a varint `n`, then `16 + n` pairs.
pub const DICTIONARY: u8 = 0xa1;
/// Text of 64 bytes or more: a varint `n`, then `64 + n` bytes of UTF-8.
pub const TEXT: u8 = 0xa2;
/// Bytes: a varint `n`, then `n` bytes.
pub const BYTES: u8 = 0xa3;
/// The boolean false. Nothing follows the tag.
pub const FALSE: u8 = 0xa4;
/// The boolean true. Nothing follows the tag.
pub const TRUE: u8 = 0xa5;
/// Null. Nothing follows the tag.
pub const NULL: u8 = 0xa6;
/// Float: an IEEE 754 double, big-endian.
pub const FLOAT: u8 = 0xa7;
/// Negative integer: a varint `n` stands for `-1 - n`, down to the lowest number of 64 bits.
pub const NEGATIVE_INTEGER: u8 = 0xa8;
/// Integer: a varint `n` stands for [`INTEGER_BASE`]` + n`, up to the highest number of 64 bits.
pub const INTEGER: u8 = 0xa9;
/// `b0` to `bf`: an integer less [`INTEGER_12_BASE`], as 4 bits in the tag and one byte after it.
pub const INTEGER_12: u8 = 0xb0;
/// `c0` to `cf`: an integer less [`INTEGER_20_BASE`], as 4 bits in the tag and two bytes after it, big-endian.
pub const INTEGER_20: u8 = 0xc0;
/// `d0` to `df`: an integer less [`INTEGER_28_BASE`], as 4 bits in the tag and three bytes after it, big-endian.
pub const INTEGER_28: u8 = 0xd0;

/// Shortest length that [`SHORT_TEXT`] has no tag for.
pub const TEXT_BASE: u64 = 64;
/// Smallest count that [`SHORT_ARRAY`] and [`SHORT_DICTIONARY`] have no tag for.
pub const COUNT_BASE: u64 = 16;
/// Smallest integer that is written with [`INTEGER_12`].
pub const INTEGER_12_BASE: u64 = SMALL_INTEGER_MAX as u64 + 1;
/// Smallest integer that is written with [`INTEGER_20`].
pub const INTEGER_20_BASE: u64 = INTEGER_12_BASE + (1 << 12);
/// Smallest integer that is written with [`INTEGER_28`].
pub const INTEGER_28_BASE: u64 = INTEGER_20_BASE + (1 << 20);
/// Smallest integer that is written as a varint, with [`INTEGER`].
pub const INTEGER_BASE: u64 = INTEGER_28_BASE + (1 << 28);

/// Name of the type of a value that begins with `tag`; `None` for a reserved tag.
#[must_use]
pub const fn describe(tag: u8) -> Option<&'static str> {
    Some(match tag {
        0..=0x3f | INTEGER_12..=0xdf | NEGATIVE_INTEGER | INTEGER => "integer",
        SHORT_TEXT..=0x7f | TEXT => "text",
        SHORT_ARRAY..=0x8f | ARRAY => "array",
        SHORT_DICTIONARY..=0x9f | DICTIONARY => "dictionary",
        BYTES => "bytes",
        FALSE | TRUE => "boolean",
        NULL => "null",
        FLOAT => "float",
        _ => return None,
    })
}
