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

/// Replaces the value of each secret key in valid JSON, at any depth.
pub(super) fn hide_in_json(json: &str) -> String {
    let mut shown = String::with_capacity(json.len());
    let mut rest = json;
    while let Some((text, after_quote)) = rest.split_once('"') {
        shown.extend([text, "\""]);
        rest = after_quote;
        // After a backslash, the quote is a part of a string.
        if let Some(value) = after_quote.trim_start().strip_prefix(':').map(str::trim_start)
            && !text.ends_with('\\')
            && is_secret(text)
            && let Some(after_value) = skip_secret(value)
        {
            shown.extend([": \"", HIDDEN, "\""]);
            rest = after_value;
        }
    }
    shown + rest
}

/// What follows the JSON value at the start of `json`. `None` if that value is malformed, or is no secret.
fn skip_secret(json: &str) -> Option<&str> {
    if is_harmless(json) {
        return None;
    }
    let mut values = Deserializer::from_str(json).into_iter::<IgnoredAny>();
    values.next()?.ok()?;
    Some(&json[values.byte_offset()..])
}

/// Whether the value at the start of a text only says whether there is a secret.
fn is_harmless(value: &str) -> bool {
    ["true", "false", "null", "\"\""].iter().any(|harmless| value.starts_with(harmless))
}

/// Replaces the secrets in a text that only resembles JSON or a form, such as `{token: abc}` or `host=db1;token=abc`.
/// Prose such as "the password: see the safe" stays, because no separator of fields precedes its word.
pub(super) fn hide_in_text(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    let mut is_in_object = false;
    while let Some(at) = rest.find([':', '=']) {
        let (before, value) = rest.split_at(at + 1);
        is_in_object |= before.contains('{');
        let field_start = before.rfind(['{', ',', '&', ';']).map(|separator| separator + 1);
        let field_start = field_start.or(shown.is_empty().then_some(0));
        let key = field_start.map(|start| before[start..at].trim().trim_matches(['"', '\'', '\\']));
        let is_field = is_in_object || before.ends_with('=');
        shown.push_str(before);
        rest = value;

        let value = value.trim_start();
        if is_field
            && key.is_some_and(|key| !key.contains(char::is_whitespace) && is_secret(key))
            && !is_harmless(value)
        {
            shown.push_str(HIDDEN);
            rest = if is_in_object { after_member(value) } else { value.find('&').map_or("", |end| &value[end..]) };
        }
    }
    shown + rest
}

/// What follows the value of a member of a malformed object. If its end cannot be told, nothing does.
fn after_member(value: &str) -> &str {
    let is_quoted = value.trim_start_matches(['b', '\\']).starts_with(['"', '\'']);
    let mut depth = 0_usize;
    let mut quotes = 0;
    let mut previous = ' ';
    for (at, character) in value.char_indices() {
        let is_complete = if is_quoted { quotes >= 2 && matches!(previous, '"' | '\'') } else { depth == 0 };
        match character {
            ',' | '}' | ']' if is_complete => return &value[at..],
            '"' | '\'' => quotes += 1,
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        if !character.is_whitespace() {
            previous = character;
        }
    }
    ""
}
