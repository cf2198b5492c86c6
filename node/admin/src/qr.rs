//! Draws QR codes with block characters, for display in a terminal.

use std::io::{self, IsTerminal as _};

use qrcodegen::{QrCode, QrCodeEcc};

/// Width of the light border around a QR code, in modules (the code's small squares). ISO/IEC 18004 requires four, but two
/// scan well from a screen and need fewer lines.
const QUIET_ZONE: i32 = 2;

/// Formats `link` as an indented line, followed by its QR code if standard output is a terminal.
pub fn with_link(link: &str) -> String {
    let mut text = format!("  {link}\n");
    if io::stdout().is_terminal() {
        text += &draw(link);
    }
    text
}

/// Draws the QR code for `text`, with two rows of modules in each line of output. Every line ends with a line feed. The
/// result is empty if `text` is too long for a QR code.
///
/// Most terminals have a dark background, so light modules are drawn as blocks and dark modules are left blank. `qrencode`
/// does the same.
fn draw(text: &str) -> String {
    let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Low) else { return String::new() };
    let span = -QUIET_ZONE..code.size() + QUIET_ZONE;
    let line = |y| {
        let cell = |x| match (code.get_module(x, y), code.get_module(x, y + 1)) {
            (false, false) => '█',
            (false, true) => '▀',
            (true, false) => '▄',
            (true, true) => ' ',
        };
        format!("  {}\n", span.clone().map(cell).collect::<String>())
    };
    span.clone().step_by(2).map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draws_the_finder_pattern_inside_a_light_border() {
        let drawn = draw("samira://192.168.1.5:5555#abcdefghijklmnopqrstuvwxyz/abcdefghijklmnopqrstuvwxyz");
        let corner: Vec<String> = drawn.lines().take(5).map(|line| line.chars().skip(2).take(10).collect()).collect();
        assert_eq!(corner, ["██████████", "██ ▄▄▄▄▄ █", "██ █   █ █", "██ █▄▄▄█ █", "██▄▄▄▄▄▄▄█"]);
        assert!(drawn.lines().count() <= 24, "it must fit a small terminal:\n{drawn}");
    }
}
