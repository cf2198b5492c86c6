//! Reads the body of a webhook request: JSON, a form or plain text. Many scripts build it by pasting text into a template
//! without escaping it, so the parser accepts their usual mistakes.

use std::fmt::Write as _;

use serde_json::{Map, Value, json};

use super::secrets;

/// The keys under which senders other than Slack's put their text.
pub(super) const MESSAGE_KEYS: [&str; 4] = ["message", "msg", "content", "body"];

/// Fields of a form that hold the whole message as JSON, for Slack and for Discord.
const PAYLOAD_KEYS: [&str; 2] = ["payload", "payload_json"];

/// Fields of a form that hold a list in JSON.
const LIST_KEYS: [&str; 2] = ["attachments", "blocks"];

/// Fields that may follow a text that is not percent-encoded, as secrets may. Any other `&name=` is taken as a part of
/// that text.
const TRAILING_KEYS: [&str; 5] = ["title", "subject", "username", "channel", "icon_emoji"];

/// Reasons why the body of a webhook request cannot be posted as a message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("the body is not text: send JSON, a form or plain text, in UTF-8 and without compression")]
    Binary,
    #[error("the payload is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the body has nothing to show: send a text, such as {{\"text\": \"hello\"}}")]
    Empty,
}

/// The content of a request.
pub(super) struct Body {
    /// The JSON value, the fields of a form as an object, or plain text as the `message` of an object.
    pub(super) payload: Value,
    /// The payload as valid JSON. If it was sent as JSON, this keeps the order of its keys and the digits of its numbers.
    pub(super) json: String,
    /// Names of the files in a multipart form.
    pub(super) files: Vec<String>,
}

impl From<Value> for Body {
    fn from(payload: Value) -> Body {
        Body { json: payload.to_string(), payload, files: Vec::new() }
    }
}

/// Parses a body. The `Content-Type` header is ignored, because `curl -d` labels everything as a form.
pub(super) fn parse(body: &[u8]) -> Result<Body, BodyError> {
    let body = String::from_utf8_lossy(body);
    let body = body.trim_start_matches('\u{feff}').trim();
    // Plain text often begins with a brace or a bracket too, as in `{db1} down` or `[FIRING] db1`.
    if body.starts_with('{')
        && let Some(parsed) = parse_unless_text(body)?
    {
        return Ok(parsed);
    }
    if body.starts_with('[')
        && let Ok(payload) = serde_json::from_str(body)
    {
        return Ok(Body { payload, json: body.to_owned(), files: Vec::new() });
    }
    if let Some(form) = Form::multipart(body).or_else(|| Form::urlencoded(body)) {
        return form.into_body();
    }
    if body.contains('\0') {
        return Err(BodyError::Binary);
    }
    Ok(json!({"message": secrets::hide_in_text(body)}).into())
}

/// Parses what may be JSON or plain text. Returns `None` for plain text, and an error only for a malformed JSON object.
fn parse_unless_text(text: &str) -> serde_json::Result<Option<Body>> {
    match parse_leniently(text) {
        Ok(body) => Ok(Some(body)),
        Err(error) if is_malformed_object(text) => Err(error),
        Err(_) => Ok(None),
    }
}

/// Whether a text begins with a brace, a quoted key and a colon, but not with a valid object. A valid object with more text
/// after it is a part of a log.
fn is_malformed_object(text: &str) -> bool {
    let key_and_rest = text.strip_prefix('{').and_then(|inner| inner.trim_start().strip_prefix(['"', '\'']));
    let after_key = key_and_rest.and_then(|rest| rest.split_once(['"', '\''])).map_or("", |(_, after)| after);
    let first_value = serde_json::Deserializer::from_str(text).into_iter::<Value>().next();
    after_key.trim_start().starts_with(':') && matches!(first_value, Some(Err(_)))
}

fn begins_json_object(text: &str) -> bool {
    text.strip_prefix('{').is_some_and(|inner| inner.trim_start().starts_with(['"', '\'']))
}

/// Whether a field of this name can hold the message.
fn is_content_key(name: &str) -> bool {
    name == "text" || MESSAGE_KEYS.contains(&name) || PAYLOAD_KEYS.contains(&name) || LIST_KEYS.contains(&name)
}

/// The decoded fields of a form.
#[derive(Default)]
struct Form {
    fields: Vec<Field>,
    /// Names of the uploaded files.
    files: Vec<String>,
}

struct Field {
    name: String,
    value: String,
}

impl Form {
    /// Parses `multipart/form-data` (RFC 7578), whose first line is its boundary.
    fn multipart(body: &str) -> Option<Form> {
        let (boundary, rest) = body.split_once("\r\n").filter(|(boundary, _)| boundary.starts_with("--"))?;
        let mut form = Form::default();
        for part in rest.split(&format!("\r\n{boundary}")) {
            let Some((headers, value)) = part.split_once("\r\n\r\n") else { continue };
            let name = parameter(headers, "name")?;
            match parameter(headers, "filename") {
                // `curl -F payload=@alert.json` sends the message itself as a file.
                Some(file) if !is_content_key(name) => form.files.push(file.to_owned()),
                _ => form.fields.push(Field { name: name.to_owned(), value: value.to_owned() }),
            }
        }
        (!form.fields.is_empty() || !form.files.is_empty()).then_some(form)
    }

    /// Parses `application/x-www-form-urlencoded`. Returns `None` if no field can hold the message, because `load=5` is
    /// more likely to be plain text.
    fn urlencoded(body: &str) -> Option<Form> {
        let mut fields: Vec<Field> = Vec::new();
        let mut is_last_unencoded = false;
        let mut start = 0;
        for piece in body.split('&') {
            let is_name = |name: &str| {
                !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.%[]".contains(c))
            };
            // As a field of its own, the end of `text=R&D=5 is fine` would be lost, because Slack's format ignores it.
            let continues_text = piece.contains(' ') && fields.last().is_some_and(|field| field.name == "text");
            let may_be_text = is_last_unencoded || continues_text;
            let is_expected = |name: &str| {
                !may_be_text || is_content_key(name) || TRAILING_KEYS.contains(&name) || secrets::is_secret(name)
            };
            match piece.split_once('=').filter(|(name, _)| is_name(name) && is_expected(name)) {
                // JSON that is not encoded may contain anything that looks like a field, so it takes the rest of the body.
                Some((name, value)) if PAYLOAD_KEYS.contains(&name) && begins_json_object(value) => {
                    fields.push(Field { name: name.to_owned(), value: body[start + name.len() + 1..].to_owned() });
                    break;
                }
                Some((name, value)) => {
                    fields.push(Field { name: name.to_owned(), value: value.to_owned() });
                    is_last_unencoded = is_unencoded(value);
                }
                None if piece.is_empty() && !is_last_unencoded => {}
                None => {
                    fields.last_mut()?.value.extend(["&", piece]);
                    is_last_unencoded |= is_unencoded(piece);
                }
            }
            start += piece.len() + 1;
        }

        for field in &mut fields {
            if !is_unencoded(&field.value) {
                let spaced = field.value.replace('+', " ");
                field.value = percent_encoding::percent_decode_str(&spaced).decode_utf8_lossy().into_owned();
            } else if !field.value.starts_with(['{', '[']) {
                // Such a text has taken in the fields that were not recognised.
                field.value = secrets::hide_in_text(&field.value);
            }
        }
        fields.iter().any(|field| is_content_key(&field.name)).then_some(Form { fields, files: Vec::new() })
    }

    fn into_body(self) -> Result<Body, BodyError> {
        if let Some(field) = self.fields.iter().find(|field| PAYLOAD_KEYS.contains(&field.name.as_str())) {
            let json = field.value.trim();
            let parsed = parse_unless_text(if json.starts_with('{') { up_to_last_brace(json) } else { json })?;
            let body = parsed.unwrap_or_else(|| json!({"message": json}).into());
            return Ok(Body { files: self.files, ..body });
        }

        // Uptime Kuma can send its JSON as the only field of a multipart form.
        if let [Field { name, value }] = &self.fields[..]
            && name == "data"
            && let Ok(body) = parse_leniently(value)
            && body.payload.get("heartbeat").is_some()
        {
            return Ok(Body { files: self.files, ..body });
        }

        let mut object = Map::new();
        for Field { name, value } in self.fields {
            if LIST_KEYS.contains(&name.as_str()) && value.trim_start().starts_with(['[', '{']) {
                object.insert(name, parse_leniently(&value)?.payload);
            } else if let Some(Value::String(earlier)) = object.get_mut(&name) {
                earlier.extend(["\n", &value]);
            } else {
                object.insert(name, value.into());
            }
        }
        Ok(Body { files: self.files, ..Value::Object(object).into() })
    }
}

/// Whether the value of a field was sent without percent-encoding, as by `curl -d`. Then `+`, `%` and `&` are ordinary
/// characters.
fn is_unencoded(value: &str) -> bool {
    value.contains(char::is_whitespace) || value.contains("://") || begins_json_object(value)
}

/// The value of a parameter such as `name="text"` in the headers of a part of a multipart form.
fn parameter<'h>(headers: &'h str, name: &str) -> Option<&'h str> {
    let value = headers.split([';', '\r']).find_map(|part| part.trim().strip_prefix(name)?.strip_prefix('='))?;
    Some(value.trim_matches('"'))
}

/// Cuts off whatever follows a JSON object in a form, such as further fields.
fn up_to_last_brace(text: &str) -> &str {
    text.rfind('}').map_or(text, |end| &text[..=end])
}

/// Parses JSON, and repairs it if necessary. The position in an error refers to the original text, not to the repaired one.
fn parse_leniently(json: &str) -> serde_json::Result<Body> {
    let parse = |json: String| serde_json::from_str(&json).map(|payload| Body { payload, json, files: Vec::new() });
    let error = match parse(json.to_owned()) {
        Ok(body) => return Ok(body),
        Err(error) => error,
    };
    if let Ok(body) = parse(repaired(json)) {
        return Ok(body);
    }

    // If a text contains unescaped quotes, its end cannot be found. The whole JSON source is then posted as the text, so that
    // the message is not lost.
    let compact = json.replace(' ', "").replace('\'', "\"");
    let has_text_field = MESSAGE_KEYS.iter().chain(&["text"]).any(|key| compact.contains(&format!("{key}\":\"")));
    if has_text_field && json.ends_with('}') {
        return Ok(json!({"text": secrets::hide_in_text(json), "mrkdwn": false}).into());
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
            assert_eq!(parse(body).unwrap().payload["text"], text);
        }
    }
}
