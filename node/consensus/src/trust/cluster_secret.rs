//! The secret of `--cluster-secret-file`, with which servers get join codes without an operator (ADR 63).

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use ring::hmac;

/// Minimum length of the secret in bytes. Anybody who answers at an address in `--peers` receives an HMAC made with the
/// secret, and can test guesses against it offline.
const BYTES_MIN: usize = 32;

/// Minimum number of different bytes in the secret, which rejects secrets such as `aaaa…`. A secret of 32 random
/// hexadecimal digits fails this check in less than one case in ten million.
const DISTINCT_BYTES_MIN: usize = 8;

/// Most bytes that are read from the secret file. The path could name a device such as `/dev/zero`, which has no end.
const BYTES_MAX: u64 = 4096;

/// Reads the secret, ignoring the white space around it. Callers read the file for each use, so that the secret can be
/// changed without a restart.
///
/// # Errors
/// The file is unreadable, or its secret is weak. The text names the flag and says what to do.
pub fn read(path: &Path) -> io::Result<hmac::Key> {
    let failed = |why: String| io::Error::other(format!("--cluster-secret-file {}: {why}", path.display()));
    let mut content = Vec::new();
    let read = File::open(path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut content));
    read.map_err(|error| failed(format!("{error}; check that the server's user can read it")))?;
    let secret = content.trim_ascii();
    if secret.len() < BYTES_MIN || BTreeSet::from_iter(secret).len() < DISTINCT_BYTES_MIN {
        return Err(failed(format!(
            "the secret needs at least {BYTES_MIN} random characters; create one with `openssl rand -hex 32`, and copy it \
             to every server"
        )));
    }
    Ok(hmac::Key::new(hmac::HMAC_SHA256, secret))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weak_secrets_are_rejected_and_line_ends_are_ignored() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let tag = |content: &str| {
            std::fs::write(file.path(), content).unwrap();
            read(file.path()).map(|key| hmac::sign(&key, b"").as_ref().to_vec())
        };
        let secret = "5f1c0e9a7b3d48a2c6e1f0b9d7a35c84";
        assert_eq!(tag(secret).unwrap(), tag(&format!("{secret}\r\n")).unwrap());
        for weak in ["", &format!("{}\n", &secret[1..]), &"secret".repeat(9)] {
            assert!(tag(weak).unwrap_err().to_string().contains("32 random characters"));
        }
    }
}
