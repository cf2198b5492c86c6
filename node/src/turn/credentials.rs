//! Temporary credentials for the relay, in the form of coturn's `use-auth-secret` (draft-uberti-behave-turn-rest-00).
//!
//! The relay knows no users. It computes the password from the user name and a secret that it shares with the nodes.

use std::fmt;
use std::ops::RangeInclusive;

use data_encoding::BASE64;
use ring::hmac;
use serde::{Deserialize, Serialize};
use wire::limits::RELAY_CREDENTIALS_MS;

/// Permitted lengths of the secret. Every user gets an HMAC made with it, so a short one could be guessed offline.
const SECRET_BYTES: RangeInclusive<usize> = 16..=256;

/// The secret that the nodes share with the relay: 16 to 256 printable ASCII characters, without spaces.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct SharedSecret(String);

/// A text cannot be a [`SharedSecret`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "it must hold only the secret, with {} to {} ASCII characters and no spaces. `openssl rand -hex 32` makes one",
    SECRET_BYTES.start(), SECRET_BYTES.end()
)]
pub struct InvalidSecret;

/// A user name and a password for the relay.
pub struct Credentials {
    /// The end of validity in seconds since 1970, a colon, and the user id. coturn counts its `user-quota` by that id.
    pub username: String,
    /// The HMAC-SHA1 of the user name, in base64.
    pub password: String,
}

impl SharedSecret {
    /// Issues credentials for the user with this id. They are valid for [`RELAY_CREDENTIALS_MS`] after `now_ms`, which is
    /// in milliseconds since 1970.
    pub fn credentials(&self, user: u64, now_ms: u64) -> Credentials {
        let expiry_s = now_ms.saturating_add(RELAY_CREDENTIALS_MS) / 1000;
        let username = format!("{expiry_s}:{user}");
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, self.0.as_bytes());
        let password = BASE64.encode(hmac::sign(&key, username.as_bytes()).as_ref());
        Credentials { username, password }
    }
}

impl TryFrom<String> for SharedSecret {
    type Error = InvalidSecret;

    fn try_from(text: String) -> Result<SharedSecret, InvalidSecret> {
        let is_valid = SECRET_BYTES.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
        if is_valid { Ok(SharedSecret(text)) } else { Err(InvalidSecret) }
    }
}

impl fmt::Debug for SharedSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SharedSecret").finish_non_exhaustive()
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("username", &self.username).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret() -> SharedSecret {
        SharedSecret::try_from("0123456789abcdef".to_owned()).unwrap()
    }

    #[test]
    fn credentials_match_those_of_openssl() {
        // printf 1800043200:7 | openssl dgst -sha1 -hmac 0123456789abcdef -binary | base64
        let Credentials { username, password } = secret().credentials(7, 1_800_000_000_999);
        assert_eq!(username, "1800043200:7");
        assert_eq!(password, "Oh1lcb4DVvC2XjxSCt3JcAaJqjk=");
    }

    #[test]
    fn secret_is_one_word_of_bounded_length() {
        for (bytes, is_valid) in [(15, false), (16, true), (256, true), (257, false)] {
            assert_eq!(SharedSecret::try_from("x".repeat(bytes)).is_ok(), is_valid, "{bytes}");
        }
        assert_eq!(SharedSecret::try_from("0123456789abcdef\nrealm=samira".to_owned()), Err(InvalidSecret));
    }

    #[test]
    fn debug_output_shows_no_secrets() {
        let printed = format!("{:?} {:?}", secret(), secret().credentials(7, 0));
        assert_eq!(printed, r#"SharedSecret(..) Credentials { username: "43200:7", .. }"#);
    }
}
