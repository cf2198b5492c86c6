//! Encryption of a whole backup and of its attachments: STREAM (Hoang et al., 2015) with XChaCha20-Poly1305.
//!
//! An encrypted stream consists of a random nonce, followed by chunks that each end with an authentication tag. Only
//! the last chunk is shorter than [`CHUNK_BYTES`], and it may be empty.

use std::fs::File;
use std::io::{self, Read, Write as _};

use aead_stream::{NewStream as _, StreamBE32, StreamPrimitive as _};
use chacha20poly1305::XChaCha20Poly1305;
use node_base::env::Entropy;
use node_consensus::cluster::passphrase;
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::{CHANGED, sealed};

const CHUNK_BYTES: usize = 64 << 10;
const TAG_BYTES: usize = 16;

/// The output is fsynced after this many chunks. Writing back more dirty pages at once would delay the fsyncs of the
/// Raft log.
const FSYNC_CHUNKS: u32 = 16;

/// Bytes of the random part of the nonce. XChaCha20 has a nonce of 24 bytes, of which STREAM uses 4 for the chunk
/// counter and 1 to mark the last chunk.
const NONCE_BYTES: usize = 19;

/// The passphrases to try when a backup is opened with `typed`: first that text, then its [visible part](sealed::visible),
/// and then its [normal form](passphrase::normalize).
pub(super) fn spellings(typed: &str) -> impl Iterator<Item = Zeroizing<String>> {
    let visible = sealed::visible(typed);
    let mut spellings = vec![typed.to_owned(), visible.to_owned()];
    spellings.extend(passphrase::normalize(visible));
    spellings.dedup();
    spellings.into_iter().map(Zeroizing::new)
}

/// The key for the backups of one cluster under one passphrase.
pub(super) struct Key(Zeroizing<[u8; 32]>);

impl Key {
    /// Derives the key with Argon2id. The salt is the cluster's random id and not a new value for each backup, so that
    /// several backups can share their encrypted attachments.
    pub(super) fn derive(passphrase: &str, cluster_id: &str) -> Key {
        let salt = format!("samira backup {cluster_id}");
        Key(sealed::derive(passphrase, salt.as_bytes(), sealed::cost()).expect("the cost is valid"))
    }

    /// An identifier of the key that may be stored in clear. It is the first four bytes of the key's SHA-256.
    pub(super) fn id(&self) -> u32 {
        u32::from_be_bytes(*Sha256::digest(self.0.as_slice()).first_chunk().expect("32 bytes"))
    }

    fn stream(&self, nonce: [u8; NONCE_BYTES]) -> StreamBE32<XChaCha20Poly1305> {
        StreamBE32::new((&*self.0).into(), &nonce.into())
    }

    /// Encrypts `input` into `output`. `context` is authenticated as associated data, so decryption needs the same
    /// bytes.
    pub(super) fn encrypt(&self, input: &mut dyn Read, context: &[u8], output: &mut File) -> io::Result<()> {
        self.encrypt_chunks(input, context, |position, bytes| {
            output.write_all(bytes)?;
            if (position + 1).is_multiple_of(FSYNC_CHUNKS) { output.sync_data() } else { Ok(()) }
        })
    }

    /// Like [`Key::encrypt`], but passes the output to `take`, in pieces and with the index of the chunk.
    pub(super) fn encrypt_chunks(
        &self,
        input: &mut dyn Read,
        context: &[u8],
        mut take: impl FnMut(u32, &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let nonce = Entropy::system().bytes()?;
        take(0, &nonce)?;
        let stream = self.stream(nonce);
        for_each_chunk(input, CHUNK_BYTES, |position, is_last, chunk| {
            stream.encrypt_in_place(position, is_last, context, chunk).expect("a vector grows");
            take(position, chunk)
        })
    }

    /// Decrypts `input`, and passes each authentic chunk to `take`.
    ///
    /// # Errors
    /// Fails if `input` or `take` fails, if the key or `context` is wrong, or if the stream was modified or truncated.
    pub(super) fn decrypt(
        &self,
        input: &mut dyn Read,
        context: &[u8],
        take: &mut dyn FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut nonce = [0; NONCE_BYTES];
        input.read_exact(&mut nonce)?;
        let stream = self.stream(nonce);
        for_each_chunk(input, CHUNK_BYTES + TAG_BYTES, |position, is_last, chunk| {
            let opened = stream.decrypt_in_place(position, is_last, context, chunk);
            opened.map_err(|_| io::Error::other(CHANGED))?;
            take(chunk)
        })
    }
}

/// Splits `input` into chunks of `bytes`, and calls `take` with the index of each chunk, whether it is the last, and its
/// content. The last chunk is always shorter than `bytes`.
fn for_each_chunk(
    input: &mut dyn Read,
    bytes: usize,
    mut take: impl FnMut(u32, bool, &mut Vec<u8>) -> io::Result<()>,
) -> io::Result<()> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES + TAG_BYTES);
    for position in 0..u32::MAX {
        chunk.clear();
        let is_last = Read::take(&mut *input, bytes as u64).read_to_end(&mut chunk)? < bytes;
        take(position, is_last, &mut chunk)?;
        if is_last {
            return Ok(());
        }
    }
    Err(io::ErrorKind::FileTooLarge.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_stream_decrypts() {
        let key = Key(Zeroizing::new([7; 32]));
        let decrypt = |mut stream: &[u8], context: &[u8]| {
            let mut plain = Vec::new();
            key.decrypt(&mut stream, context, &mut |chunk| plain.write_all(chunk)).ok().map(|()| plain)
        };
        for bytes in [0, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1] {
            let (plain, mut file) = (vec![1; bytes], tempfile::NamedTempFile::new().unwrap());
            key.encrypt(&mut plain.as_slice(), b"a", file.as_file_mut()).unwrap();
            let stream = std::fs::read(file).unwrap();
            assert!(decrypt(&stream, b"a") == Some(plain));
            assert!(decrypt(&stream, b"b").is_none());
            assert!(decrypt(&stream[..stream.len() - TAG_BYTES], b"a").is_none());
            assert!(decrypt(&[&stream[..], &[0]].concat(), b"a").is_none());
        }
    }
}
