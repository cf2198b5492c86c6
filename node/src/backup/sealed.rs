//! Encryption of the CA key in a backup, with a key that Argon2id derives from a passphrase.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use argon2::{Algorithm, Argon2, Params, Version};
use data_encoding::BASE64;
use node_base::env::Entropy;
use node_base::tunables::{Argon2Cost, INSECURE_COST, has_insecure_passwords};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::BackupError;

/// Argon2id cost: KiB of memory, passes, lanes. A derivation may take a second. It is part of the format of
/// encrypted backups.
const COST: Argon2Cost = (64 * 1024, 8, 1);

/// Bytes of the salt.
const SALT_BYTES: usize = 16;

/// Highest cost that a file may specify. A corrupt one could otherwise exhaust memory, or never finish.
const COST_MAX: Argon2Cost = (256 << 10, 16, 4);

/// Text that is readable only with its passphrase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// KiB of memory, passes and lanes of Argon2id.
    cost: Argon2Cost,
    /// Salt of the passphrase in Base64.
    salt: String,
    /// Text encrypted with ChaCha20-Poly1305, Base64. The nonce is zero, because each key encrypts one text.
    text: String,
}

impl Sealed {
    /// Encrypts a text, with `content` as associated data. Decryption needs the same `content`.
    ///
    /// # Errors
    /// The random source failed.
    pub fn new(text: &str, content: &str, passphrase: &str, entropy: Entropy) -> Result<Sealed, getrandom::Error> {
        let salt = entropy.bytes::<SALT_BYTES>()?;
        let cost = cost();
        let key = key(passphrase, &salt, cost).expect("the cost is valid");
        let mut bytes = text.as_bytes().to_vec();
        key.seal_in_place_append_tag(nonce(), Aad::from(content), &mut bytes).expect("the text is short");
        Ok(Sealed { cost, salt: BASE64.encode(&salt), text: BASE64.encode(&bytes) })
    }

    /// Decrypts the text; `None` if the passphrase is wrong, or if the text or the associated `content` has changed.
    pub fn open(&self, content: &str, passphrase: &str) -> Option<Zeroizing<String>> {
        let salt = BASE64.decode(self.salt.as_bytes()).ok()?;
        let mut bytes = Zeroizing::new(BASE64.decode(self.text.as_bytes()).ok()?);
        let text = key(passphrase, &salt, self.cost)?.open_in_place(nonce(), Aad::from(content), &mut bytes).ok()?;
        Some(Zeroizing::new(str::from_utf8(text).ok()?.to_owned()))
    }
}

/// Reads a passphrase, the first line of a file or of standard input (`-`), without what a person cannot see of it.
///
/// # Errors
/// The file cannot be read, or the line is empty.
pub fn passphrase(path: &Path) -> Result<Zeroizing<String>, BackupError> {
    Ok(Zeroizing::new(visible(&passphrase_as_written(path)?).to_owned()))
}

/// `line` without a byte order mark and the spaces around it.
pub(super) fn visible(line: &str) -> &str {
    line.trim_start_matches('\u{feff}').trim()
}

/// Like [`passphrase`], with the invisible characters. Releases before 0.3.0 have encrypted backups with those.
///
/// # Errors
/// The file cannot be read, or the line is empty.
pub fn passphrase_as_written(path: &Path) -> Result<Zeroizing<String>, BackupError> {
    let mut line = Zeroizing::new(String::new());
    let read = match path.to_str() {
        Some("-") => io::stdin().lock().read_line(&mut line),
        _ => File::open(path).and_then(|file| BufReader::new(file).read_line(&mut line)),
    };
    read.map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => {
            BackupError::Passphrase("the passphrase is not UTF-8: save its file in that encoding")
        }
        _ => BackupError::file(path)(error),
    })?;
    match line.trim_end_matches(['\r', '\n']) {
        line if visible(line).is_empty() => {
            Err(BackupError::Passphrase("the passphrase is empty: write it into the first line of its file"))
        }
        line => Ok(Zeroizing::new(line.to_owned())),
    }
}

/// The cost at which this process derives new keys: [`COST`], except in tests, which would otherwise spend most of their
/// time here. The real cost is tested by restoring the backups of earlier releases.
pub(super) fn cost() -> Argon2Cost {
    if cfg!(test) || has_insecure_passwords() { INSECURE_COST } else { COST }
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

fn key(passphrase: &str, salt: &[u8], cost: Argon2Cost) -> Option<LessSafeKey> {
    Some(LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, derive(passphrase, salt, cost)?.as_ref()).ok()?))
}

/// Runs Argon2id. `None` if the cost is invalid or too high.
pub(super) fn derive(
    passphrase: &str,
    salt: &[u8],
    (memory, passes, lanes): Argon2Cost,
) -> Option<Zeroizing<[u8; 32]>> {
    if memory > COST_MAX.0 || passes > COST_MAX.1 || lanes > COST_MAX.2 {
        return None;
    }
    let params = Params::new(memory, passes, lanes, None).ok()?;
    let mut key = Zeroizing::new([0; 32]);
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password_into(passphrase.as_bytes(), salt, key.as_mut()).ok()?;
    Some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decryption_needs_the_passphrase_and_the_associated_data() {
        let seal = || Sealed::new("the key", "state", "correct horse", Entropy::system()).unwrap();
        let sealed = seal();
        assert!(!serde_json::to_string(&sealed).unwrap().contains("the key"));
        assert_eq!(sealed.open("state", "correct horse").unwrap().as_str(), "the key");
        assert!(sealed.open("state", "correct hors").is_none());
        assert!(sealed.open("another state", "correct horse").is_none());
        let damaged = Sealed { text: sealed.salt.clone(), ..sealed.clone() };
        assert!(damaged.open("state", "correct horse").is_none());
        let costly = Sealed { cost: (COST.0, u32::MAX, 1), ..sealed.clone() };
        assert!(costly.open("state", "correct horse").is_none());
        assert_ne!(seal().text, sealed.text);
    }
}
