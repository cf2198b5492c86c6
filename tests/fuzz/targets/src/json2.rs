//! Fuzz target for JSON/2: v2 messages, and any value compared with `serde_json`. The target `json` covers the reader.

use serde_json::Value;
use wire::codec::Codec;

use crate::{request, seeds};

/// Decodes the input as messages and as any value.
pub fn run(data: &[u8]) {
    request::check_chat(Codec::Json2, data);
    if let Ok(value) = serde_json::from_slice::<Value>(data) {
        let ours = request::encode(Codec::Json2, &value);
        if has_floats(&value) {
            assert!(serde_json::from_slice::<Value>(&ours).is_ok(), "{value} is no JSON any more");
        } else {
            let theirs = serde_json::to_vec(&value).expect("what was decoded has a form");
            assert!(ours == theirs, "{} instead of {}", ours.escape_ascii(), theirs.escape_ascii());
        }
        assert!(!ours.contains(&b'\n'), "a message is one line");
    }
}

/// Every golden frame of the v2 dialect.
pub fn seeds() -> Vec<Vec<u8>> {
    seeds::client_bytes(Codec::Json2).frames
}

/// Whether a value contains floats, for which every writer prefers another form.
fn has_floats(value: &Value) -> bool {
    match value {
        Value::Number(number) => number.is_f64(),
        Value::Array(items) => items.iter().any(has_floats),
        Value::Object(pairs) => pairs.values().any(has_floats),
        _ => false,
    }
}
