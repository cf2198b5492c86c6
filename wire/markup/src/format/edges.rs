//! Detects word boundaries. Formatting marks and mentions are recognised only at a word boundary.

use super::work;

/// Maximum number of punctuation characters between a formatting mark and the space around its word. The limit keeps
/// the parsing time linear.
const PUNCTUATION_MAX: usize = 8;

/// Whether `c` belongs to a script that puts no spaces between words, or, like Korean, none before a particle.
pub(super) fn is_unspaced(c: char) -> bool {
    matches!(c,
        // The ranges for Thai, Lao, Tibetan and Myanmar, and for Khmer.
        '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}'
        // The ranges for Chinese, Japanese and Korean.
        | '\u{2e80}'..='\u{a4cf}' | '\u{ac00}'..='\u{d7ff}' | '\u{f900}'..='\u{faff}' | '\u{ff66}'..='\u{ffdc}'
        | '\u{20000}'..='\u{3ffff}')
}

/// Whether `c` is a letter or digit of a script that separates its words with spaces.
pub(super) fn continues_word(c: char) -> bool {
    c.is_alphanumeric() && !is_unspaced(c)
}

/// Whether a position is a word boundary. `outwards` yields the characters from that position onwards, moving away from
/// the word. Leading characters that are in `punctuation` are skipped.
pub(super) fn is_edge(outwards: impl Iterator<Item = char>, punctuation: &str) -> bool {
    let outwards = outwards.inspect(|_| work::add(1));
    let mut beyond = outwards.enumerate().skip_while(|&(at, c)| at < PUNCTUATION_MAX && punctuation.contains(c));
    beyond.next().is_none_or(|(_, c)| c.is_whitespace() || !(c.is_ascii() || continues_word(c)))
}
