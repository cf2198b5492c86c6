//! The key of a board, as `chat devices add` prints it.

use core::fmt;

use crate::limits::TOKEN_BYTES;
use crate::v2::item::Token;

/// The credentials of a board. They are as secret as a password, so there is no debug output.
#[derive(Clone, Copy)]
pub struct Key {
    /// Id of the cluster, as the 16 characters of `welcome`.
    pub cluster: [u8; 16],
    /// Id of the device.
    pub device: u64,
    /// First token of the device. On a serial link it stays the only one.
    pub token: Token,
    /// Key for serial links. It is derived from the token, and stored here so that a board needs no hash function.
    pub link: [u8; 32],
}

impl Key {
    /// Characters of a key's text: the cluster, and then the other fields in hexadecimal.
    pub const TEXT_BYTES: usize = 16 + 2 * (8 + TOKEN_BYTES + 32);

    /// Parses the text of a key, without the white space around it. In a constant this costs no flash.
    #[must_use]
    pub const fn parse(text: &[u8]) -> Option<Self> {
        let Some((&cluster, mut digits)) = text.trim_ascii().split_first_chunk() else { return None };
        let mut device = [0; 8];
        let mut token = [0; TOKEN_BYTES];
        let mut link = [0; 32];
        if fill(&mut device, &mut digits)
            && fill(&mut token, &mut digits)
            && fill(&mut link, &mut digits)
            && digits.is_empty()
        {
            Some(Self { cluster, device: u64::from_be_bytes(device), token: Token(token), link })
        } else {
            None
        }
    }

    /// Text of the key, for [`Key::parse`].
    #[must_use]
    pub fn reveal(&self) -> impl fmt::Display {
        fmt::from_fn(|f| {
            write!(f, "{}{:016x}", self.cluster.escape_ascii(), self.device)?;
            self.token.0.iter().chain(&self.link).try_for_each(|byte| write!(f, "{byte:02x}"))
        })
    }
}

/// Takes two digits for each of `bytes`. Returns false if some are missing or wrong.
const fn fill(mut bytes: &mut [u8], digits: &mut &[u8]) -> bool {
    while let [byte, later @ ..] = bytes {
        let [high, low, rest @ ..] = *digits else { return false };
        let (Some(high), Some(low)) = (digit(*high), digit(*low)) else { return false };
        *byte = high << 4 | low;
        *digits = rest;
        bytes = later;
    }
    true
}

const fn digit(letter: u8) -> Option<u8> {
    match letter {
        b'0'..=b'9' => Some(letter - b'0'),
        b'a'..=b'f' => Some(letter - b'a' + 10),
        _ => None,
    }
}
