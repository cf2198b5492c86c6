//! Tags, the first byte of every SAMIRA/1 value. The original system supports only these, so none can be added.

/// Text: the number of its bytes as a `u32`, then UTF-8.
pub const TEXT: u8 = 0x01;
/// Integer: an `i32`.
pub const INTEGER: u8 = 0x02;
/// Float: an IEEE 754 double.
pub const FLOAT: u8 = 0x03;
/// Boolean: one byte, which is 0 for false. This tag is read, but never written.
pub const BOOLEAN: u8 = 0x04;
/// Null: nothing follows the tag.
pub const NULL: u8 = 0x05;
/// Array: the number of its values as a `u32`, then the values.
pub const ARRAY: u8 = 0x06;
/// Dictionary: the number of its pairs as a `u32`, then the pairs. A pair is the length of the key in bytes as a `u16`,
/// the key as UTF-8 without a tag, and a value.
pub const DICTIONARY: u8 = 0x07;
