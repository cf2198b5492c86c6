//! Codes of invitations, reset links and webhooks, and tokens of bots. The client generates them, and nodes store only digests.

use std::fmt;
use std::str::FromStr;

use data_encoding::{BASE32_NOPAD, HEXLOWER};
use sha2::{Digest, Sha256};
use wire::limits::CODE_CHARS;
use zeroize::Zeroizing;

/// 128 random bits as [`CODE_CHARS`] characters of lowercase base32. Redacted in debug output, zeroized on drop, and not
/// serializable without the feature `serde-secrets`, so that it reaches no log and no store.
#[derive(Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde-secrets", derive(serde::Serialize, serde::Deserialize))]
pub struct Secret(Zeroizing<String>);

impl Secret {
    /// Makes a secret of bytes from a cryptographically secure generator.
    #[must_use]
    pub fn from_random(bytes: [u8; 16]) -> Self {
        let mut text = Zeroizing::new(BASE32_NOPAD.encode(&bytes));
        text.make_ascii_lowercase();
        Self(text)
    }

    /// The text that the user passes on.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// SHA-256 of the text in lowercase hexadecimal form, by which nodes know an invitation.
    #[must_use]
    pub fn digest(&self) -> String {
        hex_sha256(&self.0)
    }
}

/// SHA-256 of a text in lowercase hexadecimal form.
#[must_use]
pub fn hex_sha256(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// A text is not [`CODE_CHARS`] characters of base32.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected {CODE_CHARS} letters and digits (a-z, 2-7)")]
pub struct SecretError;

impl FromStr for Secret {
    type Err = SecretError;

    /// Accepts capitals too, as for a pin.
    fn from_str(text: &str) -> Result<Self, SecretError> {
        let text = Zeroizing::new(text.to_ascii_lowercase());
        let is_valid = text.len() == CODE_CHARS && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'2'..=b'7'));
        is_valid.then_some(Self(text)).ok_or(SecretError)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_lowercase_base32_and_redacted() {
        let secret = Secret::from_random([0; 16]);
        assert_eq!(secret.as_str(), "a".repeat(CODE_CHARS));
        assert_eq!(secret.digest(), "9976d549a25115dab4e36d0c1fb8f31cb07da87dd83275977360eb7dc09e88de");
        assert_eq!(format!("{secret:?}"), "Secret(..)");
        assert_eq!("A".repeat(CODE_CHARS).parse(), Ok(secret));
        for text in ["a".repeat(CODE_CHARS - 1), "a".repeat(CODE_CHARS + 1), "1".repeat(CODE_CHARS)] {
            assert_eq!(text.parse::<Secret>(), Err(SecretError), "{text}");
        }
    }
}
