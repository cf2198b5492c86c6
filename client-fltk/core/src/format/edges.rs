//! The edges of words, at which alone marks and mentions count.

/// Punctuation characters between a mark and the space around its word, at most. The bound keeps parsing linear.
const PUNCTUATION_MAX: usize = 8;

/// Whether a character is of a script that puts no spaces between words, or none before a particle, as Korean.
pub(super) fn is_unspaced(c: char) -> bool {
    matches!(c,
        // Thai, Lao, Tibetan and Myanmar; Khmer.
        '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}'
        // Chinese, Japanese and Korean.
        | '\u{2e80}'..='\u{a4cf}' | '\u{ac00}'..='\u{d7ff}' | '\u{f900}'..='\u{faff}' | '\u{ff66}'..='\u{ffdc}'
        | '\u{20000}'..='\u{3ffff}')
}

/// Whether a character is a letter or digit of a script that separates its words.
pub(super) fn continues_word(c: char) -> bool {
    c.is_alphanumeric() && !is_unspaced(c)
}

/// Whether a word ends here. `outwards` are the characters from the word away, of which `punctuation` is skipped.
pub(super) fn is_edge(outwards: impl Iterator<Item = char>, punctuation: &str) -> bool {
    let mut beyond = outwards.enumerate().skip_while(|&(at, c)| at < PUNCTUATION_MAX && punctuation.contains(c));
    beyond.next().is_none_or(|(_, c)| c.is_whitespace() || !(c.is_ascii() || continues_word(c)))
}
