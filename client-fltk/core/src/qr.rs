//! QR codes of links, as a matrix that a window or a terminal draws.

use std::fmt;

use qrcodegen::QrCodeEcc;

/// Width of the light margin that a scanner needs, in modules (ISO/IEC 18004).
const QUIET_ZONE: i32 = 4;

/// The [`matrix`] of a text. Its `Debug` shows nothing, because the text is usually a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct QrCode(pub Vec<Vec<bool>>);

impl QrCode {
    /// Encodes a text; `None` if it is too long.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        matrix(text).map(Self)
    }
}

impl fmt::Debug for QrCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("QrCode").finish_non_exhaustive()
    }
}

/// Encodes a text as a square of modules, row by row and including the quiet zone. True is dark. `None` if the text has
/// more than 2,953 bytes.
#[must_use]
pub fn matrix(text: &str) -> Option<Vec<Vec<bool>>> {
    // A screen has no dirt to correct, and a small code fits a terminal.
    let code = qrcodegen::QrCode::encode_text(text, QrCodeEcc::Low).ok()?;
    let side = || -QUIET_ZONE..code.size() + QUIET_ZONE;
    Some(side().map(|y| side().map(|x| code.get_module(x, y)).collect()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matrix_has_a_quiet_zone_around_the_finder_pattern() {
        let rows = matrix("samira://a").unwrap();
        assert_eq!((rows.len(), rows[0].len()), (29, 29));
        assert!(!rows[3].contains(&true));
        assert_eq!(rows[4][3..12], [false, true, true, true, true, true, true, true, false]);
        assert_eq!(matrix(&"x".repeat(2954)), None);
    }
}
