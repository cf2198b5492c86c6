//! Parses one record of Slack or Mattermost, such as a user or a message, in bounded memory.

use serde::de::{Deserialize as _, Error as _};
use serde_json::{Deserializer, Value};

/// Most values in a record. An object takes about 700 bytes of memory and only 5 of JSON, so a limit on the bytes of a
/// record is not enough. A thread of Mattermost is one record, with about 12 values for each reply.
const VALUES_MAX: usize = 500_000;

/// Fails if `json` has more than [`VALUES_MAX`] values. It need not be valid.
pub(super) fn check_values(json: &[u8]) -> serde_json::Result<()> {
    if json.len() <= VALUES_MAX {
        return Ok(());
    }
    let mut values = 0;
    let mut is_in_string = false;
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_in_string = !is_in_string,
            b',' | b'[' | b'{' if !is_in_string => values += 1,
            _ => {}
        }
    }
    if values > VALUES_MAX {
        return Err(serde_json::Error::custom(format_args!("an entry has more than {VALUES_MAX} values")));
    }
    Ok(())
}

/// Parses the value with which `json` begins, and ignores what follows it.
pub(super) fn parse_first(json: &str) -> serde_json::Result<Value> {
    check_values(json.as_bytes())?;
    Value::deserialize(&mut Deserializer::from_str(json))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_values_but_not_the_commas_of_a_text() {
        let list = |length| format!("[{}]", vec!["0"; length].join(","));
        assert!(check_values(list(VALUES_MAX).as_bytes()).is_ok());
        assert!(check_values(list(VALUES_MAX + 1).as_bytes()).is_err());
        assert!(check_values(format!(r#"["\"{}"]"#, list(VALUES_MAX + 1)).as_bytes()).is_ok());
    }
}
