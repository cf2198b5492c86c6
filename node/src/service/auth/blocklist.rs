//! Detects new passwords that are too easy to guess (NIST SP 800-63B, section 5.1.1.2).
//!
//! Clients send only the SHA-256 digest of a password, so every check compares digests.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

/// The first five bytes of the SHA-256 digest of each common password, in sorted order. Because the digests are truncated,
/// about one in ten million other passwords is refused too. `cargo xtask blocklist` generates the file.
static COMMON: &[[u8; 5]] = include_bytes!("blocklist.bin").as_chunks().0;

/// Suffixes that people commonly append to a name in order to use it as a password.
const SUFFIXES: [&str; 7] = ["", "!", "1", "12", "123", "1234", "12345"];

/// Whether the password with this hexadecimal SHA-256 `digest` is a common password, or is a simple variation of one of
/// the account's `names` or of the product's name. Returns false if `digest` is not lowercase hexadecimal.
pub(crate) fn contains(digest: &str, names: &[&str]) -> bool {
    let Ok(digest) = HEXLOWER.decode(digest.as_bytes()) else { return false };
    is_common(&digest) || names.iter().chain(&["Samira"]).any(|name| is_derived_from(&digest, name))
}

fn is_common(digest: &[u8]) -> bool {
    digest.first_chunk().is_some_and(|prefix| COMMON.binary_search(prefix).is_ok())
}

/// Whether `digest` belongs to a password that consists of `name` or one of its words, in one of the usual spellings,
/// followed by one of the [`SUFFIXES`].
fn is_derived_from(digest: &[u8], name: &str) -> bool {
    for word in name.split(' ').chain([name]) {
        for spelling in spellings(word) {
            if SUFFIXES.iter().any(|suffix| Sha256::digest(format!("{spelling}{suffix}"))[..] == *digest) {
                return true;
            }
        }
    }
    false
}

fn spellings(word: &str) -> [String; 6] {
    let (first_letter, rest) = word.split_at(word.ceil_char_boundary(1));
    let capitalized = first_letter.to_uppercase() + rest;
    [word.to_owned(), word.to_lowercase(), word.to_uppercase(), capitalized, word.repeat(2), format!("{word} {word}")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_common_passwords_and_names_but_no_composition_rules() {
        let has = |password| contains(&HEXLOWER.encode(&Sha256::digest(password)), &["øyvind.berg"]);
        assert!(
            ["", "1", "password", "Password1", "12345678", "qwertyuiop", "øyvind.berg", "Øyvind.berg1", "samira123"]
                .into_iter()
                .all(has)
        );
        assert!(!["four small green boats", "tuesdaykettle", "804617390225"].into_iter().any(has));
    }
}
