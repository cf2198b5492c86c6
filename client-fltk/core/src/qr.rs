//! QR codes of links, as a matrix that a window or a terminal draws.

use qrcodegen::{QrCode, QrCodeEcc};

/// Width of the light margin that a scanner needs, in modules (ISO/IEC 18004).
const QUIET_ZONE: i32 = 4;

/// Encodes a text as a square of modules, row by row and including the quiet zone. True is dark. `None` if the text has
/// more than 2,953 bytes.
#[must_use]
pub fn matrix(text: &str) -> Option<Vec<Vec<bool>>> {
    // A screen has no dirt to correct, and a small code fits a terminal.
    let code = QrCode::encode_text(text, QrCodeEcc::Low).ok()?;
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
