//! Extracts the JSON from the body of a webhook request. Many scripts build that JSON by pasting text into a template
//! without escaping it, so the parser accepts their usual mistakes.

use std::fmt::Write as _;

use serde_json::{Value, json};

/// Reasons why the body of a webhook request cannot be posted as a message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("the body must be a JSON object such as {{\"text\": \"hello\"}}, or a form with it in the field `payload`")]
    Unknown,
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the payload has nothing to show in `text`, `blocks` or `attachments`")]
    Empty,
}

/// Parses a body that is JSON, or a form with JSON in its field `payload`. The `Content-Type` header is ignored,
/// because `curl -d` labels JSON as a form.
pub(super) fn parse(body: &[u8]) -> Result<Value, BodyError> {
    let body = String::from_utf8_lossy(body);
    let body = body.trim_start_matches('\u{feff}').trim();
    if body.starts_with('{') {
        return Ok(parse_leniently(body)?);
    }

    // A `multipart/form-data` body begins with its boundary, and an empty line ends the headers of each part.
    if body.starts_with("--")
        && let Some((_, part)) = body.split_once("name=\"payload\"")
    {
        let (_headers, content) = part.split_once("\r\n\r\n").ok_or(BodyError::Unknown)?;
        return Ok(parse_leniently(up_to_last_brace(content))?);
    }

    let payload = match body.strip_prefix("payload=") {
        Some(rest) => rest,
        None => body.split_once("&payload=").ok_or(BodyError::Unknown)?.1,
    };
    // `curl -d` sends the JSON without percent-encoding. In such a payload `+`, `%` and `&` are ordinary characters.
    let is_unencoded = payload.strip_prefix('{').is_some_and(|inner| inner.trim_start().starts_with(['"', '\'']));
    if is_unencoded {
        return Ok(parse_leniently(up_to_last_brace(payload))?);
    }
    let field = payload.split('&').next().unwrap_or_default().replace('+', " ");
    Ok(parse_leniently(&percent_encoding::percent_decode_str(&field).decode_utf8_lossy())?)
}

/// Cuts off whatever follows a JSON object in a form, such as further fields.
fn up_to_last_brace(text: &str) -> &str {
    text.rfind('}').map_or(text, |end| &text[..=end])
}

/// Parses JSON, and repairs it if necessary. The position in an error refers to the original text, not to the repaired one.
fn parse_leniently(json: &str) -> serde_json::Result<Value> {
    let error = match serde_json::from_str(json) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };
    if let Ok(value) = serde_json::from_str(&repaired(json)) {
        return Ok(value);
    }

    // If a text contains unescaped quotes, its end cannot be found. The whole JSON source is then posted as the text, so that
    // the message is not lost.
    let has_text_field = json.replace(' ', "").replace('\'', "\"").contains("text\":\"");
    if has_text_field && json.ends_with('}') {
        return Ok(json!({"text": json, "mrkdwn": false}));
    }
    Err(error)
}

/// Repairs common mistakes in JSON: replaces single quotes around strings, removes trailing commas, and escapes control
/// characters and stray backslashes inside strings.
fn repaired(json: &str) -> String {
    let mut valid = String::with_capacity(json.len());
    let mut quote = None;
    let mut rest = json;
    while let Some(character) = rest.chars().next() {
        let escape = escape_bytes(rest).filter(|_| quote.is_some());
        let from = rest;
        rest = &rest[escape.unwrap_or(character.len_utf8())..];
        match (quote, character) {
            _ if let Some(bytes) = escape => valid.push_str(&from[..bytes]),
            (None, '"' | '\'') => {
                quote = Some(character);
                valid.push('"');
            }
            (None, ',') if rest.trim_start().starts_with(['}', ']']) => {}
            (Some(opening), _) if opening == character => {
                quote = None;
                valid.push('"');
            }
            (Some(_), '"' | '\\' | ..'\u{20}') => write!(valid, "\\u{:04x}", u32::from(character)).expect("text grows"),
            _ => valid.push(character),
        }
    }
    valid
}

/// Length in bytes of the JSON escape sequence at the start of `text`: 2, 6, or 12 for a surrogate pair. Returns `None`
/// if `text` does not begin with a valid escape.
fn escape_bytes(text: &str) -> Option<usize> {
    let is_valid = |escape| serde_json::from_str::<char>(&format!("\"{escape}\"")).is_ok();
    [2, 6, 12].into_iter().find(|&bytes| text.starts_with('\\') && text.get(..bytes).is_some_and(is_valid))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_what_scripts_send() {
        let bodies: [(&[u8], &str); 9] = [
            (b"{\"text\": \"PROBLEM\n\tdb1\"}", "PROBLEM\n\tdb1"),
            (br#"{"text": "C:\Users\n\ud83d\udd25 \ud83d",}"#, "C:\\Users\n🔥 \\ud83d"),
            (br#"payload={"text": "vfs["/","free"] C:\"}"#, r#"{"text": "vfs["/","free"] C:\"}"#),
            (br#"{'text': 'too "hot"'}"#, r#"too "hot""#),
            (b"{\"text\": \"40 \xb0C\"}", "40 \u{fffd}C"),
            (br#"payload={"text": "R&D +5 100%25"}&a=b"#, "R&D +5 100%25"),
            (b"a=b&payload=%7B%22text%22:%221%2B1+is%0A2%22%7D&c=d", "1+1 is\n2"),
            (b"--x\r\nContent-Disposition: form-data; name=\"payload\"\r\n\r\n{\"text\": \"up\"}\r\n--x--", "up"),
            (b"\xef\xbb\xbf {\"text\": \"up\"}", "up"),
        ];
        for (body, text) in bodies {
            assert_eq!(parse(body).unwrap()["text"], text);
        }
    }
}
