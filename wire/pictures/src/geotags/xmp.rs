//! Replaces the XMP properties that hold a position with spaces. The others stay, because viewers need them for HDR,
//! panoramas and motion photos.

use super::scan::{Scan, Source};

/// Bytes of the longest namespace prefix, with the character before it.
const PREFIX_BYTES_MAX: u64 = 32;

/// Bytes of the longest property, from its colon on.
const PROPERTY_BYTES_MAX: usize = 512;

/// Removes the property whose qualified name may have its colon at `colon`.
pub(super) async fn blank(scan: &mut Scan<impl Source>, colon: u64) -> Option<()> {
    let before = scan.read_before(colon, PREFIX_BYTES_MAX).await;
    let after = scan.read(colon, PROPERTY_BYTES_MAX).await;
    if let Some(digits) = credential_digits(&before, &after) {
        scan.fill(colon + digits.start as u64..colon + digits.end as u64, b'0');
        return Some(());
    }

    let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
    let opener = before.iter().rposition(|byte| !is_in_name(byte))?;
    let prefix = &before[opener + 1..];
    let (name, rest) = after.split_at(1 + after.get(1..)?.iter().position(|byte| !is_in_name(byte))?);
    let is_position = matches!(name, b":Latitude" | b":Longitude" | [b':', b'G', _, _, _, _, _, ..]);
    if prefix.is_empty() || !is_position {
        return None;
    }

    let (start, rest_bytes) = match (before[opener], rest) {
        (b'<', _) => {
            let end_tag = [b"</", prefix, name, b">"].concat();
            let end = rest.windows(end_tag.len()).position(|window| window == end_tag)? + end_tag.len();
            (colon - prefix.len() as u64 - 1, end)
        }
        (b' ' | b'\t' | b'\r' | b'\n', [b'=', quote @ (b'"' | b'\''), value @ ..]) => {
            (colon - prefix.len() as u64, 3 + value.iter().position(|byte| byte == quote)?)
        }
        _ => return None,
    };
    // A control character shows that this is not XML, or that the header of a JPEG segment interrupts it.
    if rest[..rest_bytes].iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace()) {
        scan.fill(start..colon + (name.len() + rest_bytes) as u64, b' ');
    }
    Some(())
}

/// Content Credentials (C2PA) repeat XMP's coordinates in JSON or CBOR. Returns where the digits of one are in `after`.
fn credential_digits(before: &[u8], after: &[u8]) -> Option<std::ops::Range<usize>> {
    // In CBOR, `p` and `q` announce the lengths of the two keys.
    let (b'"' | b'p' | b'q') = before.strip_suffix(b"exif")?.last()? else { return None };
    let value = after.strip_prefix(b":GPSLatitude").or(after.strip_prefix(b":GPSLongitude"))?;
    let start = after.len() - value.len() + value.iter().take(8).position(u8::is_ascii_digit)?;
    let length = after[start..].iter().position(|byte| !byte.is_ascii_digit() && !b".,".contains(byte))?;
    Some(start..start + length)
}
