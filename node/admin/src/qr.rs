//! QR codes as text for a terminal.

use std::io::{self, IsTerminal as _};

use qrcodegen::{QrCode, QrCodeEcc};

/// Width of the light border, in modules. ISO/IEC 18004 asks for four; two scan well on a screen, and save lines.
const QUIET_ZONE: i32 = 2;

/// A link on an indented line, followed by its QR code if standard output is a terminal.
pub fn with_link(link: &str) -> String {
    format!("  {link}\n{}", if io::stdout().is_terminal() { draw(link) } else { String::new() })
}

/// Draws `text` with two modules per character, each line ending with a line feed. Empty if `text` is too long.
///
/// Light modules are drawn and dark ones are blank, as `qrencode` does, because most terminals are dark.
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
