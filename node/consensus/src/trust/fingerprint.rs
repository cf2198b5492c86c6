//! Hashes of public keys: a node is known by a [`Fingerprint`], a CA by a [`Pin`], which is half as long.

use std::fmt;
use std::str::FromStr;

use data_encoding::{BASE32_NOPAD, BASE32_NOPAD_NOCASE, HEXLOWER};
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use webpki::anchor_from_trusted_cert;

/// SHA-256 over a public key (SubjectPublicKeyInfo, DER). Nodes know each other by it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Fingerprint(pub [u8; 32]);

impl Fingerprint {
    /// Hashes a public key in DER.
    pub fn of_key(spki: &[u8]) -> Self {
        Fingerprint(Sha256::digest(spki).into())
    }

    /// Hashes the key in a certificate; `None` if the certificate cannot be parsed.
    pub fn of_certificate(certificate: &CertificateDer<'_>) -> Option<Self> {
        let anchor = anchor_from_trusted_cert(certificate).ok()?;
        // webpki returns the content of the SEQUENCE, and the hash is over the whole SEQUENCE.
        let content = anchor.subject_public_key_info.as_ref();
        let mut spki = vec![0x30];
        match content.len() {
            short @ 0..=0x7f => spki.push(short as u8),
            byte @ 0x80..=0xff => spki.extend([0x81, byte as u8]),
            long @ 0x100..=0xffff => spki.extend([0x82, (long >> 8) as u8, long as u8]),
            _ => return None,
        }
        spki.extend_from_slice(content);
        Some(Self::of_key(&spki))
    }

    /// The first 16 of the 32 bytes.
    pub fn pin(&self) -> Pin {
        Pin(std::array::from_fn(|at| self.0[at]))
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<Fingerprint> for String {
    fn from(fingerprint: Fingerprint) -> String {
        fingerprint.to_string()
    }
}

impl TryFrom<String> for Fingerprint {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let bytes = HEXLOWER.decode(text.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        bytes.map(Fingerprint).ok_or("64 hexadecimal digits are expected")
    }
}

/// First half of the SHA-256 over a CA's public key (SubjectPublicKeyInfo, DER).
///
/// 128 bits withstand the search for a second key with the same pin, and keep a join code short enough to read out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pin(pub [u8; 16]);

impl Pin {
    /// Hashes a public key in DER.
    pub fn of_key(spki: &[u8]) -> Self {
        Fingerprint::of_key(spki).pin()
    }

    /// Hashes the key in a certificate; `None` if the certificate cannot be parsed.
    pub fn of_certificate(certificate: &CertificateDer<'_>) -> Option<Self> {
        Fingerprint::of_certificate(certificate).map(|fingerprint| fingerprint.pin())
    }
}

impl fmt::Display for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&BASE32_NOPAD.encode(&self.0).to_lowercase())
    }
}

/// Error for text that is no pin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a pin: 26 letters and digits (a-z, 2-7) are expected")]
pub struct PinError;

impl FromStr for Pin {
    type Err = PinError;

    fn from_str(text: &str) -> Result<Self, PinError> {
        let bytes = BASE32_NOPAD_NOCASE.decode(text.as_bytes()).map_err(|_| PinError)?;
        bytes.try_into().map(Pin).map_err(|_| PinError)
    }
}
