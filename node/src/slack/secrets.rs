//! Hides the credentials in a body that is shown as it was sent. Many programs put the secret that authenticates them beside
//! their message, and a room's members must not get it.

use serde::de::IgnoredAny;
use serde_json::Deserializer;

/// What is shown in place of a secret.
const HIDDEN: &str = "[hidden]";

/// The last words of the keys that hold a secret, without what separates them.
const SECRET_NAMES: &str = "accesskey apikey auth authorization bearer cookie credential credentials hookurl pass passphrase \
    passwd password privatekey pwd routingkey secret secretkey secrets signature token webhookurl";

/// Bytes at the end of a key that decide whether it holds a secret.
const NAME_BYTES_MAX: usize = 32;

/// Whether a key such as `secret`, `accessToken` or `X-API-Key` holds a secret, unlike `token_count` or `bypass`.
pub(super) fn is_secret(key: &str) -> bool {
    let end = &key[key.ceil_char_boundary(key.len().saturating_sub(NAME_BYTES_MAX))..];
    let begins_word = |&(at, letter): &(usize, char)| {
        let previous = end[..at].chars().next_back().unwrap_or(' ');
        !previous.is_alphanumeric() || (previous.is_lowercase() && letter.is_uppercase())
    };
    end.char_indices().filter(begins_word).any(|(at, _)| {
        let words = end[at..].replace(|c: char| !c.is_alphanumeric(), "");
        SECRET_NAMES.split(' ').any(|name| name.eq_ignore_ascii_case(&words))
    })
}

/// Replaces the value of each secret key in JSON, at any depth. In malformed JSON, it replaces only strings, because the end
/// of any other value cannot be found.
pub(super) fn hide_in_json(json: &str) -> String {
    let is_valid = serde_json::from_str::<IgnoredAny>(json).is_ok();
    let quotes = if is_valid { &['"'][..] } else { &['"', '\''] };
    let mut shown = String::with_capacity(json.len());
    let mut rest = json;
    while let Some((text, after_quote)) = rest.split_once(quotes) {
        shown.push_str(&rest[..=text.len()]);
        rest = after_quote;
        // After a backslash, the quote is a part of a string.
        if let Some(value) = after_quote.trim_start().strip_prefix(':').map(str::trim_start)
            && !text.ends_with('\\')
            && is_secret(text)
            && (is_valid || value.starts_with(quotes))
            && let Some(after_value) = skip_secret(value)
        {
            shown.extend([": \"", HIDDEN, "\""]);
            rest = after_value;
        }
    }
    shown + rest
}

/// What follows the JSON value at the start of `json`. `None` if that value is malformed, or only says whether there is a secret.
fn skip_secret(json: &str) -> Option<&str> {
    if ["true", "false", "null", "\"\""].iter().any(|harmless| json.starts_with(harmless)) {
        return None;
    }
    if let Some(quoted) = json.strip_prefix('\'') {
        return quoted.split_once('\'').map(|(_, rest)| rest);
    }
    let mut values = Deserializer::from_str(json).into_iter::<IgnoredAny>();
    values.next()?.ok()?;
    Some(&json[values.byte_offset()..])
}

/// Replaces the value of each secret field, if `text` is a form such as `host=db1&token=abc`.
pub(super) fn hide_in_form(text: &str) -> String {
    let hide = |field: &str| match field.split_once('=') {
        Some((name, _)) if !name.contains(char::is_whitespace) && is_secret(name) => format!("{name}={HIDDEN}"),
        _ => field.to_owned(),
    };
    if text.contains('\n') { text.to_owned() } else { Vec::from_iter(text.split('&').map(hide)).join("&") }
}
