//! Annotation of SAMIRA/1 messages.

use alloc::format;

use super::{Rows, Walked};
use crate::error::DecodeErrorKind;
use crate::samira1::tag;

pub(super) fn value(rows: &mut Rows<'_>, depth: usize) -> Walked {
    let [first] = rows.array(0)?;
    let length = |rows: &Rows<'_>| rows.array(1).map(|bytes| u32::from_be_bytes(bytes) as usize);
    match first {
        tag::TEXT => {
            let len = length(rows)?;
            let text = rows.text(5, len)?;
            rows.take(5 + len, format!("text {text:?}"));
        }
        tag::INTEGER => rows.take(5, format!("integer {}", i32::from_be_bytes(rows.array(1)?))),
        tag::FLOAT => rows.take(9, format!("float {:?}", f64::from_be_bytes(rows.array(1)?))),
        tag::BOOLEAN => rows.take(2, format!("boolean {}", rows.array(1)? != [0])),
        tag::NULL => rows.take(1, "null"),
        tag::ARRAY => {
            rows.enter(depth)?;
            let count = length(rows)?;
            rows.take(5, format!("array of {count}"));
            for index in 0..count {
                rows.item(index, |rows| value(rows, depth + 1))?;
            }
        }
        tag::DICTIONARY => {
            rows.enter(depth)?;
            let count = length(rows)?;
            rows.take(5, format!("dictionary of {count}"));
            for _ in 0..count {
                let len = usize::from(u16::from_be_bytes(rows.array(0)?));
                let key = rows.text(2, len)?;
                rows.under(key, |rows| {
                    rows.take(2 + len, "key");
                    value(rows, depth + 1)
                })?;
            }
        }
        _ => return Err(rows.error(DecodeErrorKind::Malformed("tag"))),
    }
    Ok(())
}
