//! Refuses a new backup passphrase that is easy to guess, and lets an existing one go on with a warning.
//!
//! Release 0.1.0 accepted any passphrase, and an upgrade must not stop a site's backups. A passphrase is only a line in a
//! file, so nothing records when it was chosen. The first of these rules that applies tells new from existing:
//!
//! 1. It is existing if it opens a backup of this cluster at the destination. This covers a server that has replaced
//!    another one.
//! 2. For scheduled backups, it is existing exactly if the last one used it. Release 0.1.0 did not record that.
//! 3. It is new if the server has [`Identity::refuses_weak_passphrase`]. Other servers cannot know which passphrases the
//!    operator's own jobs use, because a pipe leaves no trace.
//!
//! A restore takes any passphrase.
//!
//! [`Identity::refuses_weak_passphrase`]: node_consensus::cluster::identity::Identity::refuses_weak_passphrase

use std::io::{self, Write as _};
use std::path::Path;

use data_encoding::HEXLOWER;
use node_consensus::cluster::export;
use node_storage::no_follow;
use sha2::{Digest as _, Sha256};

use super::encryption::Key;
use super::{BackupError, archive, sealed};
use crate::service::auth::blocklist;

/// Fewest characters of a new passphrase. It is more than a password needs, because nothing throttles the guesses of
/// somebody who has a backup.
const CHARACTERS_MIN: usize = 12;

/// File in the data directory with the id of the key of the last scheduled backup. Every encrypted backup shows that id.
const SCHEDULED_KEY: &str = "backup-key-id";

/// Warning about a weak passphrase that is in use.
pub const WARNING: &str = "the backup passphrase is easy to guess, so anybody who gets a backup can read all messages and \
    take the cluster's keys. Write a new one of at least 12 characters into its file, such as five random words. Keep the \
    old one for the older backups";

/// Error for a weak passphrase that is new.
pub const REFUSAL: &str = "the new backup passphrase is too easy to guess. Write one of at least 12 characters into its \
    file, such as five random words or the output of `openssl rand -hex 12`. Common passwords and repetitions are refused";

/// Whether a passphrase is short, a common password, or a simple pattern.
pub fn is_weak(passphrase: &str) -> bool {
    let folded = passphrase.trim().to_lowercase();
    let characters: Vec<char> = folded.chars().collect();
    characters.len() < CHARACTERS_MIN
        || is_common(passphrase)
        || is_common(&folded)
        || is_repetition(&characters)
        || is_sequence(&characters)
}

/// Whether `file` can be read, and holds a weak passphrase.
pub fn is_in(file: &Path) -> bool {
    sealed::passphrase(file).is_ok_and(|passphrase| is_weak(&passphrase))
}

fn is_common(text: &str) -> bool {
    blocklist::contains(&HEXLOWER.encode(&Sha256::digest(text)), &[])
}

/// Whether the text only repeats a part that would be too short by itself, like `secretsecret`.
fn is_repetition(characters: &[char]) -> bool {
    let mut periods = (1..CHARACTERS_MIN).filter(|period| 2 * period <= characters.len());
    periods.any(|period| characters.starts_with(&characters[period..]))
}

/// Whether more than three quarters of the characters equal or adjoin the one before, like those of `123456789012`.
fn is_sequence(characters: &[char]) -> bool {
    let adjoins = |pair: &&[char]| u32::from(pair[0]).abs_diff(u32::from(pair[1])) <= 1;
    4 * characters.windows(2).filter(adjoins).count() > 3 * characters.len()
}

/// Checks the passphrase for a backup that an operator makes of the server in `data`. The backup goes into the directory
/// `destination`, or into a pipe.
///
/// # Errors
/// The passphrase is weak and new, or there is no server in `data`.
pub fn check_manual(passphrase: &str, data: &Path, destination: Option<&Path>) -> Result<(), BackupError> {
    check(passphrase, data, destination, None)
}

/// Like [`check_manual`], for a scheduled backup.
pub(super) fn check_scheduled(passphrase: &str, data: &Path, destination: &Path) -> Result<(), BackupError> {
    check(passphrase, data, Some(destination), scheduled_key(data))
}

fn check(passphrase: &str, data: &Path, destination: Option<&Path>, last_key: Option<u32>) -> Result<(), BackupError> {
    if !is_weak(passphrase) {
        return Ok(());
    }
    let identity = export::identity(data)?;
    if last_key.is_none() && !identity.refuses_weak_passphrase {
        return Ok(());
    }

    // The cluster's id is the salt, so the backups of other clusters have other keys.
    let key = Key::derive(passphrase, &identity.cluster_id).id();
    if last_key == Some(key) || destination.is_some_and(|directory| has_backup_with_key(directory, key)) {
        return Ok(());
    }
    Err(BackupError::Passphrase(REFUSAL))
}

fn has_backup_with_key(directory: &Path, key: u32) -> bool {
    let backups = archive::backups_in(directory);
    backups.iter().any(|(_, manifest)| manifest.envelope.as_ref().is_some_and(|envelope| envelope.key == key))
}

fn scheduled_key(data: &Path) -> Option<u32> {
    let text = no_follow::open(&data.join(SCHEDULED_KEY)).and_then(io::read_to_string).ok()?;
    text.strip_suffix('\n')?.parse().ok()
}

/// Records the id of the key of a scheduled backup, for [`check_scheduled`]. The file is not fsynced, because losing it
/// only brings back the rule for a server that has none.
pub(super) fn remember_scheduled_key(data: &Path, key: u32) -> io::Result<()> {
    if scheduled_key(data) == Some(key) {
        return Ok(());
    }
    writeln!(no_follow::create(&data.join(SCHEDULED_KEY))?, "{key}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_common_and_patterned_passphrases_are_weak() {
        let weak = [
            "x",
            "k7#pq2!vzr9",
            "x              ",
            "ключ и дом",
            "PassWord1234",
            "aaaaaaaaaaaaaaaa",
            "kettle kettle kettle",
            "abcdefghijklmnop",
            "987654321098",
        ];
        for passphrase in weak {
            assert!(is_weak(passphrase), "{passphrase}");
        }
    }

    #[test]
    fn passphrase_needs_no_mix_of_character_classes() {
        for passphrase in ["k7#pq2!vzr9k", "correct horse", "byk4-vyj3-gwzt-frsz-hzgz-qcth", "804617390225"] {
            assert!(!is_weak(passphrase), "{passphrase}");
        }
    }
}
