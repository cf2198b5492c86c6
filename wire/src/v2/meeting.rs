//! The meeting URL: the address of a video meeting service, which clients post for meetings that are too large for a
//! call (docs/wire.md, section 33).

use core::fmt;

use super::content::messages;
use crate::limits::MEETING_URL_BYTES_MAX;

/// The part of a meeting URL that a client replaces with a random name, so that each meeting has its own address.
pub const ID_PLACEHOLDER: &str = "{id}";

messages! {
    /// Content of [`Request::SetMeetingUrl`](super::Request::SetMeetingUrl).
    SetMeetingUrl<'a> {
        /// A URL that passes [`check_url`]; empty to remove the present one. It may contain a passcode.
        url: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }
}

/// The reason why a text cannot be the meeting URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UrlError {
    /// It has more than [`MEETING_URL_BYTES_MAX`] bytes.
    TooLong,
    /// It does not begin with `https://` or `http://`.
    Scheme,
    /// It has no host, or a user name in front of the host.
    Host,
    /// It has a character that RFC 3986 does not allow, apart from the braces of [`ID_PLACEHOLDER`].
    Character,
}

impl fmt::Display for UrlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UrlError::TooLong => write!(f, "a meeting URL has at most {MEETING_URL_BYTES_MAX} characters"),
            UrlError::Scheme => f.write_str("a meeting URL must begin with https:// or http://"),
            UrlError::Host => f.write_str("a meeting URL needs a host name, without a user name in front of it"),
            UrlError::Character => f.write_str(
                "a meeting URL cannot have spaces or special characters other than {id}: copy it from a browser's address bar",
            ),
        }
    }
}

impl core::error::Error for UrlError {}

/// Checks a meeting URL, and returns its host with the port, if it has one.
///
/// The state machine calls this, so the rule is tied to the cluster version. It accepts only ASCII, which needs no
/// Unicode tables and has no invisible characters.
///
/// # Errors
/// [`UrlError`], also for an empty text.
pub fn check_url(url: &str) -> Result<&str, UrlError> {
    if url.len() > MEETING_URL_BYTES_MAX {
        return Err(UrlError::TooLong);
    }
    let rest = url.strip_prefix("https://").or(url.strip_prefix("http://")).ok_or(UrlError::Scheme)?;
    if !rest.split(ID_PLACEHOLDER).flat_map(str::bytes).all(is_allowed_in_url) {
        return Err(UrlError::Character);
    }

    // A user name would let `https://meet.example.org@evil.example` pass for another site.
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if host.is_empty() || host.starts_with(':') || host.contains('@') {
        return Err(UrlError::Host);
    }
    Ok(host)
}

/// Whether RFC 3986, section 2, allows the character.
fn is_allowed_in_url(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~:/?#[]@!$&'()*+,;=%".contains(&byte)
}

#[cfg(all(test, feature = "alloc"))]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn meeting_url_is_a_plain_web_address() {
        let cases = [
            ("https://meet.example.org/{id}", Ok("meet.example.org")),
            ("http://[fd00::7]:8443?room={id}#config.prejoin=false", Ok("[fd00::7]:8443")),
            ("https://example.org/j/19%3a@thread?pwd=Ab.1", Ok("example.org")),
            ("", Err(UrlError::Scheme)),
            ("meet.example.org", Err(UrlError::Scheme)),
            ("javascript:alert(1)//https://example.org", Err(UrlError::Scheme)),
            ("https://", Err(UrlError::Host)),
            ("https://:443/room", Err(UrlError::Host)),
            ("https://meet.example.org@evil.example/", Err(UrlError::Host)),
            ("https://meet.example.org\\.evil.example/", Err(UrlError::Character)),
            ("https://example.org/a b", Err(UrlError::Character)),
            ("https://example.org/a\n", Err(UrlError::Character)),
            ("https://example.org/\u{202e}a", Err(UrlError::Character)),
            ("https://example.org/{ID}", Err(UrlError::Character)),
        ];
        for (url, expected) in cases {
            assert_eq!(check_url(url), expected, "{url}");
        }
    }

    #[test]
    fn meeting_url_is_bounded() {
        let of_length = |bytes: usize| format!("{:a<bytes$}", "https://example.org/");
        assert_eq!(check_url(&of_length(MEETING_URL_BYTES_MAX)), Ok("example.org"));
        assert_eq!(check_url(&of_length(MEETING_URL_BYTES_MAX + 1)), Err(UrlError::TooLong));
    }
}
