//! Spells out what the markup has no style for: the targets of links, superscripts, subscripts and list markers.

use crate::app::composer::styled::{Letter, Marks, letters_of, shrink, text_of};
use crate::format::{Formatted, link_target};

/// The characters that Unicode has as a superscript and as a subscript, and those forms in the same order.
const SCRIPTABLE: &str = "0123456789+-−=()";
const SUPERSCRIPTS: &str = "⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻⁼⁽⁾";
const SUBSCRIPTS: &str = "₀₁₂₃₄₅₆₇₈₉₊₋₋₌₍₎";

/// Superscripts that mean the same on the baseline.
const ORDINARY_SUPERSCRIPTS: [&str; 10] = ["st", "nd", "rd", "th", "®", "™", "©", "°", "*", "†"];

/// Most letters of a superscript or subscript. Longer text is only small print.
const SCRIPT_LETTERS_MAX: usize = 200;

/// Schemes of links that lead nowhere outside of their page.
const PAGE_SCHEMES: [&str; 4] = ["javascript", "data", "blob", "about"];

/// Text above or below the baseline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Script {
    Super,
    Sub,
}

impl Script {
    /// Rewrites the letters from the index `start` as in `10³`, or else as in `x^(y)` and `x_(max)`.
    pub(super) fn apply(self, letters: &mut Vec<Letter>, start: usize) {
        if letters.len() - start > SCRIPT_LETTERS_MAX {
            return;
        }
        let range = shrink(letters, start..letters.len(), |letter| !letter.is_space());
        let text = text_of(&letters[range.clone()]);
        // A footnote such as `[1]` is already set apart.
        let is_clear = text.starts_with('[') || ORDINARY_SUPERSCRIPTS.contains(&text.as_str());
        if range.is_empty() || (self == Self::Super && is_clear) {
            return;
        }
        let (forms, sign) = match self {
            Self::Super => (SUPERSCRIPTS, '^'),
            Self::Sub => (SUBSCRIPTS, '_'),
        };
        let form_of = |character| forms.chars().nth(SCRIPTABLE.chars().position(|known| known == character)?);
        let spelled = match text.chars().map(form_of).collect::<Option<String>>() {
            Some(spelled) => spelled,
            None => format!("{sign}({text})"),
        };
        let marks = letters[range.start].marks;
        letters.splice(range, letters_of(&spelled, marks));
    }
}

/// Returns the address of a link as it is written in a message, or `None` if it is of no use outside of its page.
pub(super) fn address(href: &str) -> Option<String> {
    let href = href.trim();
    let (scheme, rest) = href.split_once(':')?;
    let scheme = scheme.to_ascii_lowercase();
    if !scheme.chars().all(|letter| letter.is_ascii_alphanumeric()) || PAGE_SCHEMES.contains(&scheme.as_str()) {
        return None;
    }
    let address = if scheme == "mailto" { rest } else { href };
    // These characters would end the address early, or be taken for marks or for the edge of a cell.
    Some(address.replace(['\n', '\r', '\t'], "").replace(' ', "%20").replace('|', "%7C").replace('`', "%60"))
}

/// Adds `address` to the label that begins at the index `start`. Returns false if the label already is that address.
pub(super) fn add_address(letters: &mut Vec<Letter>, start: usize, address: &str, marks: Marks) -> bool {
    let range = shrink(letters, start..letters.len(), |letter| !letter.is_space());
    let label = text_of(&letters[range.clone()]);
    let is_address = |text: &str| text.trim_end_matches('/') == address.trim_end_matches('/');
    if is_address(&label) || (label.starts_with("www.") && is_address(&link_target(&label))) {
        return false;
    }
    if range.is_empty() {
        letters.extend(letters_of(&format!(" {address} "), marks));
        return true;
    }
    // Brackets work only at the start of a word and around a web address. Readers see both forms alike.
    let before = text_of(&letters[range.start.saturating_sub(1)..range.start]);
    let takes_brackets = !Formatted::parse(&format!("{before}[{label}]({address})")).text.contains("](");
    if takes_brackets {
        letters.splice(range.end..range.end, letters_of(&format!("]({address})"), marks));
        letters.insert(range.start, Letter { character: '[', marks });
    } else {
        letters.splice(range.end..range.end, letters_of(&format!(" ({address})"), marks));
    }
    true
}

/// How the items of a list are marked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ListStyle {
    Unmarked,
    Bullet,
    Decimal,
    LowerAlpha,
    UpperAlpha,
    LowerRoman,
    UpperRoman,
}

impl ListStyle {
    /// Parses a value of the property `list-style-type`, or of the attribute `type`.
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "none" => Self::Unmarked,
            "disc" | "circle" | "square" => Self::Bullet,
            "1" | "decimal" => Self::Decimal,
            "a" | "lower-alpha" | "lower-latin" => Self::LowerAlpha,
            "A" | "upper-alpha" | "upper-latin" => Self::UpperAlpha,
            "i" | "lower-roman" => Self::LowerRoman,
            "I" | "upper-roman" => Self::UpperRoman,
            _ => return None,
        })
    }

    /// Returns the marker of the item with this number. A number that the style cannot show is written in digits.
    pub(super) fn marker(self, number: i32) -> Option<String> {
        let counter = match self {
            Self::Unmarked => return None,
            Self::Bullet => return Some("-".to_owned()),
            Self::Decimal => None,
            Self::LowerAlpha => alphabetic(number),
            Self::UpperAlpha => alphabetic(number).map(|letter| letter.to_ascii_uppercase()),
            Self::LowerRoman => roman(number),
            Self::UpperRoman => roman(number).map(|numeral| numeral.to_ascii_uppercase()),
        };
        Some(counter.unwrap_or_else(|| number.to_string()) + ".")
    }
}

fn alphabetic(number: i32) -> Option<String> {
    let index = usize::try_from(number).ok()?.checked_sub(1)?;
    ('a'..='z').nth(index).map(String::from)
}

fn roman(number: i32) -> Option<String> {
    const TENS: [&str; 10] = ["", "x", "xx", "xxx", "xl", "l", "lx", "lxx", "lxxx", "xc"];
    const ONES: [&str; 10] = ["", "i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix"];
    let number = usize::try_from(number).ok().filter(|&number| number > 0)?;
    Some([*TENS.get(number / 10)?, ONES[number % 10]].concat())
}

/// Converts the marker that Word has written out. Its bullets are letters of symbol fonts, such as `o` and `§`.
pub(super) fn word_marker(written: &str) -> String {
    let is_bullet = written.chars().count() == 1 && !written.starts_with(|digit: char| digit.is_ascii_digit());
    if is_bullet { "-".to_owned() } else { written.to_owned() }
}
