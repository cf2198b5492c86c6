//! One-time codes (RFC 6238) with the parameters that all authenticator apps support, and recovery codes.

use data_encoding::BASE32_NOPAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::hmac;
use totp_rs::{Algorithm, TOTP};

const STEP_S: u64 = 30;
const DIGITS: usize = 6;

/// The secret that a user shares with the cluster. RFC 4226 recommends 160 bits.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it must not be logged")]
pub struct Secret(pub [u8; 20]);

impl Secret {
    /// Parses [`Secret::to_base32`].
    pub fn from_base32(text: &str) -> Option<Secret> {
        BASE32_NOPAD.decode(text.as_bytes()).ok()?.try_into().ok().map(Secret)
    }

    /// The form that authenticator apps take.
    pub fn to_base32(self) -> String {
        BASE32_NOPAD.encode(&self.0)
    }

    /// The code at a time, in seconds since 1970.
    pub fn code(self, now_s: u64) -> String {
        self.generator().generate(now_s)
    }

    /// The time step of a typed code, if that is at most one step from `now_s`.
    pub fn step_of(self, typed: &str, now_s: u64) -> Option<u64> {
        let now = now_s / STEP_S;
        (now.saturating_sub(1)..=now + 1).rfind(|step| self.generator().check(&normalize(typed), step * STEP_S))
    }

    /// Ten codes of 120 bits. Deriving them gives nothing away, because whoever has the secret has every code.
    pub fn recovery_codes(self) -> [String; 10] {
        std::array::from_fn(|at| {
            let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), format!("recovery code {at}").as_bytes());
            let text = BASE32_NOPAD.encode(tag.as_ref()).to_lowercase();
            [0, 6, 12, 18].map(|start| &text[start..start + 6]).join("-")
        })
    }

    /// Encrypts the secret of `user`. The nonce must be random.
    pub fn seal(self, key: &[u8; 32], nonce: [u8; NONCE_LEN], user: u64) -> Vec<u8> {
        let mut text = self.0.to_vec();
        cipher(key)
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(user.to_be_bytes()), &mut text)
            .expect("it is short");
        [&nonce[..], &text].concat()
    }

    /// Reverses [`Secret::seal`]; `None` with another key or user.
    pub fn open(sealed: &[u8], key: &[u8; 32], user: u64) -> Option<Secret> {
        let (nonce, mut text) =
            sealed.split_first_chunk().map(|(nonce, text)| (Nonce::assume_unique_for_key(*nonce), text.to_vec()))?;
        cipher(key).open_in_place(nonce, Aad::from(user.to_be_bytes()), &mut text).ok()?.try_into().ok().map(Secret)
    }

    fn generator(self) -> TOTP {
        TOTP::new_unchecked(Algorithm::SHA1, DIGITS, 0, STEP_S, self.0.to_vec())
    }
}

/// The digest under which a recovery code is stored; `None` if the text is too short for one.
pub fn recovery_digest(typed: &str) -> Option<[u8; 32]> {
    Some(normalize(typed))
        .filter(|code| code.len() > DIGITS)
        .and_then(|code| digest(&SHA256, code.as_bytes()).as_ref().try_into().ok())
}

fn normalize(typed: &str) -> String {
    typed.to_lowercase().replace(|c: char| c.is_whitespace() || c == '-', "")
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("the length is right"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: Secret = Secret(*b"12345678901234567890");

    #[test]
    fn code_of_rfc_6238_is_valid_for_three_steps() {
        let steps = [0, 1, 2, 3, 4].map(|at| SECRET.step_of("081 804", 1_111_111_049 + at * STEP_S));
        assert_eq!(steps, [None, Some(0x23523ec), Some(0x23523ec), Some(0x23523ec), None]);
    }

    #[test]
    fn sealed_secret_needs_its_key_and_user() {
        let sealed = SECRET.seal(&[1; 32], [0; NONCE_LEN], 7);
        let opened = [(1, 7), (2, 7), (1, 8)].map(|(key, user)| Secret::open(&sealed, &[key; 32], user).map(|it| it.0));
        assert_eq!(opened, [Some(SECRET.0), None, None]);
    }
}
