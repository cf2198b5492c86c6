//! This server's copy of the recovery passphrase, which encrypts the backups of all servers of a cluster.

use std::fs;
use std::path::{Path, PathBuf};

use node_base::env::Entropy;

use super::identity::{DataDir, IdentityError};

/// Name of the file in the data directory that holds the recovery passphrase.
pub const FILE: &str = "recovery-passphrase";

/// The characters of a generated passphrase. This is Crockford's base32, which omits the letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

/// Number of characters in a generated passphrase, without its dashes. Each has five bits.
const LENGTH: usize = 24;

/// The file with the passphrase in the data directory `data`, if there is one.
pub fn file(data: &Path) -> Option<PathBuf> {
    Some(data.join(FILE)).filter(|path| path.exists())
}

/// Generates a passphrase of 120 bits, in six groups of four characters.
///
/// # Errors
/// The random source failed.
pub fn generate(entropy: Entropy) -> Result<String, getrandom::Error> {
    let characters = entropy.bytes::<LENGTH>()?.map(|byte| char::from(ALPHABET[usize::from(byte % 32)]));
    Ok(in_groups(&characters))
}

/// Normalizes a generated passphrase that was copied by hand. Returns `None` if `typed` cannot be one.
///
/// Case, dashes and spaces are ignored, and the letters O, I and L stand for the digits that they resemble, as in
/// Crockford's base32.
pub fn normalize(typed: &str) -> Option<String> {
    let decode = |character: char| match character.to_ascii_lowercase() {
        'o' => Some('0'),
        'i' | 'l' => Some('1'),
        other => ALPHABET.iter().map(|&byte| char::from(byte)).find(|&valid| valid == other),
    };
    let is_separator = |character: char| character == '-' || character.is_whitespace();
    let characters: Vec<char> =
        typed.chars().filter(|&character| !is_separator(character)).map(decode).collect::<Option<_>>()?;
    (characters.len() == LENGTH).then(|| in_groups(&characters))
}

fn in_groups(characters: &[char]) -> String {
    Vec::from_iter(characters.chunks(4).map(String::from_iter)).join("-")
}

impl DataDir {
    /// The recovery passphrase, if this server has one.
    pub fn passphrase(&self) -> Option<String> {
        fs::read_to_string(self.file(FILE)).ok()?.lines().next().map(str::to_owned)
    }

    /// Stores the recovery passphrase.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save_passphrase(&self, passphrase: &str) -> Result<(), IdentityError> {
        self.write(FILE, 0o600, format!("{passphrase}\n").as_bytes())
    }
}
