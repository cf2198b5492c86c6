//! The credential that is stored for an account, and its encoding as text.
//!
//! The column `users.password_hash`, the ops in the Raft log, the state hash and exports all hold the same text:
//!
//! | text | variant of [`StoredCredential`] |
//! |---|---|
//! | `$sha256$` | `Unset` |
//! | `$sha256$` and a digest | `Token` |
//! | `$external$1$` and a subject in lowercase hexadecimal | `Directory` |
//! | `$external$2$` and a subject in lowercase hexadecimal | `Provider` |
//! | anything else, normally beginning with `$argon2id$` | `Argon2` |
//!
//! Every text parses, and encodes back to the same bytes. A damaged value therefore fails the login, but never makes
//! replicas diverge.

use std::fmt;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wire::v2::request::Method;

const TOKEN_PREFIX: &str = "$sha256$";
const DIRECTORY_PREFIX: &str = "$external$1$";
const PROVIDER_PREFIX: &str = "$external$2$";

/// Maximum length of an encoded credential in bytes. An Argon2id hash takes about a hundred.
const ENCODED_BYTES_MAX: usize = 256;

/// What the cluster stores in order to authenticate an account. An account has exactly one such credential.
///
/// `S` is `String` in the result of a lookup, and `&str` in ops and changes, which borrow from a log entry. `Debug`
/// prints only the name of the variant.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum StoredCredential<S = String> {
    /// No password or token matches. Webhooks, bots with a revoked token, and accounts that still need a reset link
    /// have this value.
    #[default]
    Unset,
    /// The Argon2id hash of a password, as a PHC string. Its syntax is checked only when a password is verified.
    Argon2(S),
    /// The SHA-256 of a bot's token, in lowercase hexadecimal. A token is random, so it needs no slow hash.
    Token(S),
    /// The subject that identifies the user in an LDAP directory, in lowercase hexadecimal (docs/adr/0067).
    Directory(S),
    /// The subject that identifies the user at an OpenID Connect provider, in lowercase hexadecimal (docs/adr/0067).
    Provider(S),
}

impl<'a> StoredCredential<&'a str> {
    /// Parses the stored text of a credential. This is the inverse of [`StoredCredential::encode`].
    pub fn parse(text: &'a str) -> Self {
        if let Some(digest) = text.strip_prefix(TOKEN_PREFIX) {
            return if digest.is_empty() { Self::Unset } else { Self::Token(digest) };
        }
        let subject_after = |prefix| text.strip_prefix(prefix).filter(|hex| HEXLOWER.decode(hex.as_bytes()).is_ok());
        if let Some(subject) = subject_after(DIRECTORY_PREFIX) {
            return Self::Directory(subject);
        }
        if let Some(subject) = subject_after(PROVIDER_PREFIX) {
            return Self::Provider(subject);
        }
        Self::Argon2(text)
    }

    /// Copies the borrowed text, so that the credential can outlive its log entry or database row.
    pub fn into_owned(self) -> StoredCredential {
        match self {
            Self::Unset => StoredCredential::Unset,
            Self::Argon2(hash) => StoredCredential::Argon2(hash.to_owned()),
            Self::Token(digest) => StoredCredential::Token(digest.to_owned()),
            Self::Directory(subject) => StoredCredential::Directory(subject.to_owned()),
            Self::Provider(subject) => StoredCredential::Provider(subject.to_owned()),
        }
    }
}

impl StoredCredential {
    /// Makes the credential of an account that is linked to the LDAP entry with this subject.
    pub fn directory(subject: &[u8]) -> Self {
        Self::Directory(HEXLOWER.encode(subject))
    }

    /// Makes the credential of an account that is linked to the OpenID Connect identity with this subject.
    pub fn provider(subject: &[u8]) -> Self {
        Self::Provider(HEXLOWER.encode(subject))
    }
}

impl<S: AsRef<str>> StoredCredential<S> {
    /// Borrows the credential in the form that ops and changes hold.
    pub fn as_deref(&self) -> StoredCredential<&str> {
        match self {
            Self::Unset => StoredCredential::Unset,
            Self::Argon2(hash) => StoredCredential::Argon2(hash.as_ref()),
            Self::Token(digest) => StoredCredential::Token(digest.as_ref()),
            Self::Directory(subject) => StoredCredential::Directory(subject.as_ref()),
            Self::Provider(subject) => StoredCredential::Provider(subject.as_ref()),
        }
    }

    /// Returns the text that is stored for this credential. The text must not be logged.
    pub fn encode(&self) -> String {
        match self.as_deref() {
            StoredCredential::Unset => TOKEN_PREFIX.to_owned(),
            StoredCredential::Argon2(hash) => hash.to_owned(),
            StoredCredential::Token(digest) => format!("{TOKEN_PREFIX}{digest}"),
            StoredCredential::Directory(subject) => format!("{DIRECTORY_PREFIX}{subject}"),
            StoredCredential::Provider(subject) => format!("{PROVIDER_PREFIX}{subject}"),
        }
    }

    /// Returns the method by which the account logs in. A bot's token and an unset credential count as a password.
    pub fn method(&self) -> Method {
        match self {
            Self::Unset | Self::Argon2(_) | Self::Token(_) => Method::Password,
            Self::Directory(_) => Method::Directory,
            Self::Provider(_) => Method::Provider,
        }
    }

    /// Whether an LDAP directory or an OpenID Connect provider authenticates the account.
    pub fn is_external(&self) -> bool {
        self.method() != Method::Password
    }

    /// Returns the bytes that identify the user at the directory or provider, or `None` for a local account.
    pub fn subject(&self) -> Option<Vec<u8>> {
        match self {
            Self::Unset | Self::Argon2(_) | Self::Token(_) => None,
            Self::Directory(subject) | Self::Provider(subject) => HEXLOWER.decode(subject.as_ref().as_bytes()).ok(),
        }
    }

    /// Whether the encoded credential is short enough to be stored: at most [`ENCODED_BYTES_MAX`] bytes.
    pub(crate) fn is_bounded(&self) -> bool {
        self.encode().len() <= ENCODED_BYTES_MAX
    }
}

impl<S> fmt::Debug for StoredCredential<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unset => "Unset",
            Self::Argon2(_) => "Argon2(..)",
            Self::Token(_) => "Token(..)",
            Self::Directory(_) => "Directory(..)",
            Self::Provider(_) => "Provider(..)",
        })
    }
}

impl<S: AsRef<str>> Serialize for StoredCredential<S> {
    fn serialize<T: Serializer>(&self, serializer: T) -> Result<T::Ok, T::Error> {
        serializer.serialize_str(&self.encode())
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for StoredCredential<&'a str> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <&str>::deserialize(deserializer).map(Self::parse)
    }
}

impl<'de> Deserialize<'de> for StoredCredential {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Ok(StoredCredential::parse(&text).into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::StoredCredential::{self, Argon2, Directory, Provider, Token, Unset};

    #[test]
    fn every_text_parses_and_keeps_its_bytes() {
        for (text, expected) in [
            ("$sha256$", Unset),
            ("$sha256$abab", Token("abab")),
            ("$argon2id$v=19$", Argon2("$argon2id$v=19$")),
            ("$external$1$0a0b", Directory("0a0b")),
            ("$external$2$0a0b", Provider("0a0b")),
            ("$external$1$0A", Argon2("$external$1$0A")),
            ("$external$3$0a", Argon2("$external$3$0a")),
            ("", Argon2("")),
        ] {
            let bytes = postcard::to_vec(text).unwrap();
            assert_eq!(postcard::from_bytes::<StoredCredential<&str>>(&bytes).unwrap(), expected, "{text}");
            assert_eq!(postcard::from_bytes::<StoredCredential>(&bytes).unwrap(), expected.into_owned(), "{text}");
            assert_eq!(postcard::to_vec(&expected).unwrap(), bytes, "{text}");
        }
    }

    #[test]
    fn debug_output_hides_the_hash() {
        assert_eq!(format!("{:?}", Argon2("$argon2id$v=19$")), "Argon2(..)");
    }
}
