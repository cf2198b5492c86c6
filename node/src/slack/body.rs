//! Finds the JSON in the body of a webhook's request. Scripts build it by pasting text into a template, so this accepts
//! their usual mistakes.

use std::fmt::Write as _;

use serde_json::{Value, json};

/// Reasons why a body is no message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("the body must be a JSON object such as {{\"text\": \"hello\"}}, or a form with it in the field `payload`")]
    Unknown,
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the payload has nothing to show in `text`, `blocks` or `attachments`")]
    Empty,
}

/// Parses JSON or a form. The content type is not asked, because `curl -d` declares JSON as a form.
pub(super) fn parse(body: &[u8]) -> Result<Value, BodyError> {
    let body = String::from_utf8_lossy(body);
    let body = body.trim_start_matches('\u{feff}').trim();
    let object = |text: &str| whole(text.rfind('}').map_or(text, |end| &text[..=end]));
    if body.starts_with('{') {
        return Ok(whole(body)?);
    }
    if let Some((_, part)) = body.split_once("name=\"payload\"").filter(|_| body.starts_with("--")) {
        return Ok(object(part.split_once("\r\n\r\n").ok_or(BodyError::Unknown)?.1)?);
    }
    let rest = body.strip_prefix("payload=").or_else(|| Some(body.split_once("&payload=")?.1));
    let rest = rest.ok_or(BodyError::Unknown)?;
    // `curl -d` does not encode, so that `+`, `%` and `&` stand for themselves.
    if rest.strip_prefix('{').is_some_and(|inner| inner.trim_start().starts_with(['"', '\''])) {
        return Ok(object(rest)?);
    }
    let field = rest.split('&').next().unwrap_or_default().replace('+', " ");
    Ok(whole(&percent_encoding::percent_decode_str(&field).decode_utf8_lossy())?)
}

/// Parses a document. An error has its position in the original.
fn whole(json: &str) -> serde_json::Result<Value> {
    let parsed = serde_json::from_str(json).or_else(|error| serde_json::from_str(&repaired(json)).map_err(|_| error));
    // With stray quotes, nobody can tell where a text ends. Its readers get the whole object instead of nothing.
    let has_text = || json.replace(' ', "").replace('\'', "\"").contains("text\":\"") && json.ends_with('}');
    parsed.or_else(|error| if has_text() { Ok(json!({"text": json, "mrkdwn": false})) } else { Err(error) })
}

/// Repairs single quotes and trailing commas; and in strings, control characters and stray backslashes.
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

/// Length of the valid escape sequence with which `text` begins. The longest is a surrogate pair.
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
