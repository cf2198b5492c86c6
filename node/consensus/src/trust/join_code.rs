//! One-time join codes: the pin of the CA and a secret. Their text, `PIN-SECRET`, can be read aloud.

use std::fmt;
use std::str::FromStr;

use data_encoding::{BASE32_NOPAD, BASE32_NOPAD_NOCASE};
use node_base::env::Entropy;
use node_base::program::NODE;
use sha2::{Digest, Sha256};

use crate::trust::fingerprint::Pin;

/// Bytes of the secret. 80 bits are enough: a guess takes a visit to a server, and a code ends within a day.
pub(crate) const SECRET_BYTES: usize = 10;

/// A join code. `Debug` does not show the secret.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinCode {
    /// Pin of the cluster's CA. The joining node checks it before it sends anything.
    pub pin: Pin,
    /// The one-time secret. Never logged.
    pub secret: Vec<u8>,
}

impl JoinCode {
    /// Draws a new secret.
    ///
    /// # Errors
    /// The random source failed.
    pub fn generate(pin: Pin, entropy: Entropy) -> Result<Self, getrandom::Error> {
        Ok(JoinCode { pin, secret: entropy.bytes::<SECRET_BYTES>()?.to_vec() })
    }

    /// Hash of a secret: the cluster stores this, never the secret.
    pub fn hash(secret: &[u8]) -> [u8; 32] {
        Sha256::new().chain_update(b"samira join code").chain_update(secret).finalize().into()
    }
}

impl fmt::Debug for JoinCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinCode").field("pin", &self.pin).finish_non_exhaustive()
    }
}

impl fmt::Display for JoinCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.pin, BASE32_NOPAD.encode(&self.secret).to_lowercase())
    }
}

/// Error for text that is no join code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "this is not a join code: two groups of letters and digits with a dash between them are expected, as `{NODE} join-code` prints them"
)]
pub struct CodeError;

impl FromStr for JoinCode {
    type Err = CodeError;

    fn from_str(text: &str) -> Result<Self, CodeError> {
        let (pin, secret) = text.trim().split_once('-').ok_or(CodeError)?;
        let secret = BASE32_NOPAD_NOCASE.decode(secret.as_bytes()).map_err(|_| CodeError)?;
        if secret.len() != SECRET_BYTES {
            return Err(CodeError);
        }
        Ok(JoinCode { pin: pin.parse().map_err(|_| CodeError)?, secret })
    }
}

/// A join code with the address of a server, as one word for `node setup --join`: `HOST:PORT/CODE`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinLink {
    /// Address of the server.
    pub peer: String,
    /// The code.
    pub code: JoinCode,
}

impl FromStr for JoinLink {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let parse = |(peer, code): (&str, &str)| Some(JoinLink { peer: peer.to_owned(), code: code.parse().ok()? });
        text.split_once('/').and_then(parse).ok_or("copy the whole line that `samira-node join-code` prints")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn join_code_round_trips_case_insensitively() {
        let code = JoinCode::generate(Pin([7; 16]), Entropy::seeded(1)).unwrap();
        let text = code.to_string();
        assert_eq!(text.parse(), Ok(code.clone()));
        assert_eq!(text.to_uppercase().parse(), Ok(code));
    }

    #[test]
    fn damaged_codes_are_refused() {
        let text = JoinCode::generate(Pin([7; 16]), Entropy::seeded(1)).unwrap().to_string();
        for damaged in
            ["", "-", "abc", &text[1..], &text[..text.len() - 1], &text.replace('-', ""), &format!("{text}a")]
        {
            assert_eq!(damaged.parse::<JoinCode>(), Err(CodeError), "{damaged}");
        }
    }

    #[test]
    fn debug_hides_the_secret() {
        let code = JoinCode { pin: Pin([0; 16]), secret: vec![0xab; SECRET_BYTES] };
        assert!(!format!("{code:?}").contains("171, 171"));
    }
}
