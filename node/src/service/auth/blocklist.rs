//! The blocklist for new passwords (NIST SP 800-63B, section 5.1.1.2). Nodes see only the SHA-256 of a password.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

/// The first five bytes of the SHA-256 of each common password, sorted. One in ten million others matches too.
/// `cargo xtask blocklist` generates the file.
static COMMON: &[[u8; 5]] = include_bytes!("blocklist.bin").as_chunks().0;

/// What people add to a name to make a password of it.
const SUFFIXES: [&str; 7] = ["", "!", "1", "12", "123", "1234", "12345"];

/// Whether the password with this hexadecimal `digest` is a common one, or is made of one of the `names`.
pub(crate) fn contains(digest: &str, names: &[&str]) -> bool {
    let Ok(digest) = HEXLOWER.decode(digest.as_bytes()) else { return false };
    let mut stems = names.iter().chain(&["Samira"]).flat_map(|name| name.split(' ').chain([*name])).flat_map(|name| {
        let (first, rest) = name.split_at(name.ceil_char_boundary(1));
        [
            name.to_owned(),
            name.to_lowercase(),
            name.to_uppercase(),
            first.to_uppercase() + rest,
            name.repeat(2),
            format!("{name} {name}"),
        ]
    });
    digest.first_chunk().is_some_and(|prefix| COMMON.binary_search(prefix).is_ok())
        || stems.any(|stem| SUFFIXES.iter().any(|suffix| Sha256::digest([&stem, *suffix].concat())[..] == digest))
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
