//! Time-based one-time passwords (TOTP, RFC 6238) and recovery codes.
//!
//! The parameters are those that all authenticator apps support: SHA-1, six digits, and a new code every 30 seconds.

use data_encoding::BASE32_NOPAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::hmac;
use totp_rs::{Algorithm, Builder, Totp};
use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

/// Length of a time step in seconds. Each time step has its own one-time code.
const STEP_S: u64 = 30;

/// Number of decimal digits in a one-time code.
const DIGITS: u8 = 6;

/// The TOTP secret that a user's authenticator app shares with the cluster. RFC 4226 recommends this length of 160 bits.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it must not be logged")]
pub struct Secret(pub [u8; 20]);

impl Secret {
    /// Parses the output of [`Secret::to_base32`]. Returns `None` unless `text` is unpadded base32 of exactly 20 bytes.
    pub fn from_base32(text: &str) -> Option<Secret> {
        let bytes = BASE32_NOPAD.decode(text.as_bytes()).ok()?;
        bytes.try_into().ok().map(Secret)
    }

    /// Encodes the secret in unpadded base32, which is the form that authenticator apps accept.
    pub fn to_base32(self) -> String {
        BASE32_NOPAD.encode(&self.0)
    }

    /// Returns the six-digit code that an authenticator app shows at the time `now_s`, in seconds since 1970.
    pub fn code(self, now_s: u64) -> String {
        self.generator().generate(now_s).to_string()
    }

    /// Checks a code that a user has typed, and returns the time step for which it is right, or `None` if it is wrong.
    ///
    /// To allow for clock drift, the steps directly before and after `now_s` (seconds since 1970) are accepted too. To
    /// prevent replay, the caller must refuse a step that has been used.
    pub fn step_of(self, typed: &str, now_s: u64) -> Option<u64> {
        let code = normalize(typed);
        let generator = self.generator();
        let current_step = now_s / STEP_S;
        (current_step.saturating_sub(1)..=current_step + 1).rev().find_map(|step| generator.check(&code, step * STEP_S))
    }

    /// Derives ten recovery codes of 120 bits from the secret, each as four groups of six base32 characters.
    ///
    /// Derived codes are no weaker than random ones, because whoever has the secret can already compute every one-time code.
    pub fn recovery_codes(self) -> [String; 10] {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.0);
        std::array::from_fn(|index| {
            let tag = hmac::sign(&key, format!("recovery code {index}").as_bytes());
            let text = BASE32_NOPAD.encode(tag.as_ref()).to_lowercase();
            [0, 6, 12, 18].map(|start| &text[start..start + 6]).join("-")
        })
    }

    /// Encrypts the secret with ChaCha20-Poly1305, and returns the nonce followed by the ciphertext and the tag.
    ///
    /// The `nonce` must be random. The id `user` is authenticated, so the result cannot be copied to another account.
    pub fn seal(self, key: &[u8; 32], nonce: [u8; NONCE_LEN], user: u64) -> Vec<u8> {
        let mut buffer = self.0.to_vec();
        cipher(key)
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(user.to_be_bytes()), &mut buffer)
            .expect("20 bytes are below the cipher's length limit");
        [&nonce[..], &buffer].concat()
    }

    /// Decrypts the output of [`Secret::seal`]. Returns `None` if it is damaged, or was sealed for another key or user.
    pub fn open(sealed: &[u8], key: &[u8; 32], user: u64) -> Option<Secret> {
        let (nonce, ciphertext) = sealed.split_first_chunk()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let mut buffer = ciphertext.to_vec();
        let plaintext = cipher(key).open_in_place(nonce, Aad::from(user.to_be_bytes()), &mut buffer).ok()?;
        plaintext.try_into().ok().map(Secret)
    }

    fn generator(self) -> Totp {
        Builder::new()
            .with_algorithm(Algorithm::SHA1)
            .with_digits(DIGITS)
            .with_step_duration(STEP_S)
            .with_skew(0)
            .with_secret(self.0)
            .build()
            .expect("these parameters comply with RFC 6238")
    }
}

/// Returns the SHA-256 digest under which a recovery code is stored. Returns `None` if `typed` is no longer than a
/// six-digit one-time code, so callers can use this function to tell the two kinds of code apart.
pub fn recovery_digest(typed: &str) -> Option<[u8; 32]> {
    let code = normalize(typed);
    if code.chars().count() <= usize::from(DIGITS) {
        return None;
    }
    // Base32 lacks these digits, so they are misread letters in a code that was copied by hand.
    let code = code.replace('0', "o").replace('1', "l").replace('8', "b");
    digest(&SHA256, code.as_bytes()).as_ref().try_into().ok()
}

/// Reduces a code to lowercase ASCII letters and digits, whatever keyboard it was typed on or text it was pasted from.
///
/// Separators of any kind and invisible characters are removed. Other letters stay, so that a wrong code stays wrong.
fn normalize(typed: &str) -> String {
    // NFKD turns full-width forms into ASCII, and splits the Turkish capital İ into an I and a mark.
    typed.nfkd().filter_map(plain_character).collect()
}

/// Returns what a character stands for in a code, or `None` if it has no meaning there.
fn plain_character(character: char) -> Option<char> {
    match character {
        'ı' => Some('i'),
        // Japanese and Arabic keyboards type these for a hyphen, but Unicode classifies them as letters.
        'ー' | 'ـ' => None,
        _ if is_decimal_digit(character) => ascii_digit(character),
        _ if character.general_category_group() == GeneralCategoryGroup::Letter => Some(character.to_ascii_lowercase()),
        _ => None,
    }
}

fn is_decimal_digit(character: char) -> bool {
    character.general_category() == GeneralCategory::DecimalNumber
}

/// Converts a decimal digit of any script. Unicode encodes each set of digits contiguously from 0 to 9 (The Unicode Standard,
/// section 4.6), so the value follows from the number of digits directly before it.
fn ascii_digit(digit: char) -> Option<char> {
    let digits_before = ('\0'..digit).rev().take_while(|&earlier| is_decimal_digit(earlier)).count();
    char::from_digit((digits_before % 10) as u32, 10)
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("ChaCha20 keys have 32 bytes"))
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
    fn code_is_accepted_from_any_keyboard() {
        let typed_codes = [
            "０８１\u{3000}８０４",
            "٠٨١٨٠٤",
            "۰۸۱\u{200c}۸۰۴",
            "०८१८०४",
            "০৮১৮০৪",
            "๐๘๑๘๐๔",
            "\u{202a}081\u{a0}804\u{202c}\u{200f}",
            "\u{feff}081\u{202f}804\n",
            "081–804",
            "081ー804",
            "081.804",
        ];
        for typed in typed_codes {
            assert_eq!(SECRET.step_of(typed, 1_111_111_109), Some(0x23523ec), "{typed:?}");
            assert_eq!(recovery_digest(typed), None, "{typed:?}");
        }
        for wrong in ["٠٨١٨٠٥", "081804ж", "---"] {
            assert_eq!(SECRET.step_of(wrong, 1_111_111_109), None, "{wrong:?}");
        }
    }

    #[test]
    fn recovery_code_has_the_digest_of_release_0_1_0_however_it_is_typed() {
        let stored = digest(&SHA256, b"kilobi234567");
        let typed_codes = [
            "kilobi-234567",
            "KİLOBİ\u{2011}234567",
            "kılobı\u{2212}234567",
            "ｋｉｌｏｂｉー２３４５６７",
            "\u{2066}`kilobi — ۲۳۴۵۶۷`\u{2069}",
            "ki108i\u{ad}234567",
        ];
        for typed in typed_codes {
            assert_eq!(recovery_digest(typed).unwrap(), stored.as_ref(), "{typed:?}");
        }
    }

    #[test]
    fn sealed_secret_needs_its_key_and_user() {
        let sealed = SECRET.seal(&[1; 32], [0; NONCE_LEN], 7);
        let opened = [(1, 7), (2, 7), (1, 8)].map(|(key, user)| Secret::open(&sealed, &[key; 32], user).map(|it| it.0));
        assert_eq!(opened, [Some(SECRET.0), None, None]);
    }
}
