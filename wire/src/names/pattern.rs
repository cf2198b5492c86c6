//! Search patterns for names.
//!
//! `*` stands for any text, and `?` for one character. A pattern with a wildcard must match the whole name; without one
//! it matches a substring, or the beginnings of words in any order. All other characters stand for themselves, `%` and `_` included. Case, accents and
//! compatibility forms make no difference in any script, because the pattern is compared with the [`search_key`] of a
//! name. Neither does the kind of apostrophe or hyphen. A pattern also matches a name with which it collides.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use super::collision::{collide, plain_punctuation};
use super::fold::unaccented;
use super::search_key;

/// Characters of a key, and of a pattern, that are compared. That is twice the longest name, but one character may have
/// a key of 18 (U+FDFA).
const CHARS_MAX: usize = u128::BITS as usize - 1;

/// A parsed search pattern.
///
/// It is matched by the shift-and algorithm (Baeza-Yates and Gonnet, 1992). Bit `i` of each mask stands for the position
/// after `i` characters of the pattern, not counting `*`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern {
    text: String,
    longest_literal: String,
    /// The words of a pattern that has several and no wildcard: people also type the last name first.
    words: Vec<String>,
    /// Positions at which each character follows.
    chars: BTreeMap<char, u128>,
    /// Positions at which `?` follows.
    ones: u128,
    /// Positions with a `*`.
    stars: u128,
    /// The position after the last character.
    end: u128,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    /// This one character of a key.
    Char(char),
    /// Any one character.
    One,
    /// Any text, even an empty one.
    Any,
}

impl Pattern {
    /// Parses a pattern. Every text is valid, and the caller bounds its length.
    #[must_use]
    pub fn parse(text: &str) -> Pattern {
        let is_wild = |c: char| matches!(c, '*' | '?');
        if !text.contains(is_wild) {
            let key = search_key(text);
            let piece = key.chars().map(Part::Char);
            let parts: Vec<_> = core::iter::once(Part::Any).chain(piece).chain([Part::Any]).collect();
            return Pattern::compile(text, &parts).with_words_of(&key);
        }
        let mut parts = Vec::new();
        // Only a typed `*` or `?` is a wildcard. A character that folds to one is not.
        for piece in text.split_inclusive(is_wild) {
            let literal = piece.trim_end_matches(is_wild);
            for c in unaccented(literal).chars() {
                // A key has one space for each run of them.
                if c != ' ' || parts.last() != Some(&Part::Char(' ')) {
                    parts.push(Part::Char(c));
                }
            }
            parts.extend(piece[literal.len()..].chars().map(|c| if c == '*' { Part::Any } else { Part::One }));
        }
        // A key has no spaces at its ends.
        let space = Some(&Part::Char(' '));
        if parts.last() == space {
            parts.pop();
        }
        if parts.first() == space {
            parts.remove(0);
        }
        Pattern::compile(text, &parts)
    }

    fn compile(text: &str, parts: &[Part]) -> Pattern {
        let literals = parts.split(|part| !matches!(part, Part::Char(_)));
        let longest = literals.max_by_key(|literal| literal.len()).unwrap_or_default().iter();
        let longest =
            longest.filter_map(|part| if let Part::Char(c) = *part { Some(plain_punctuation(c)) } else { None });
        let mut pattern = Pattern {
            text: text.into(),
            longest_literal: longest.collect(),
            words: Vec::new(),
            chars: BTreeMap::new(),
            ones: 0,
            stars: 0,
            end: 1,
        };
        for &part in parts {
            match part {
                _ if pattern.end == 1 << CHARS_MAX => break,
                Part::Char(c) => *pattern.chars.entry(plain_punctuation(c)).or_default() |= pattern.end,
                Part::One => pattern.ones |= pattern.end,
                Part::Any => pattern.stars |= pattern.end,
            }
            pattern.end <<= u32::from(part != Part::Any);
        }
        pattern
    }

    fn with_words_of(mut self, key: &str) -> Pattern {
        let plain: String = key.chars().take(CHARS_MAX).map(plain_punctuation).collect();
        let words: Vec<String> = plain.split([' ', ',']).filter(|word| !word.is_empty()).map(String::from).collect();
        if let Some(longest) = words.iter().max_by_key(|word| word.len()).filter(|_| plain.contains([' ', ','])) {
            self.longest_literal.clone_from(longest);
            self.words = words;
        }
        self
    }

    /// Whether each of the pattern's words begins a word of the name with this key.
    fn matches_words(&self, key: &str) -> bool {
        let begins = |word: &str, in_name: &str| {
            let mut chars = in_name.chars().map(plain_punctuation);
            word.chars().all(|c| chars.next() == Some(c))
        };
        let in_name = || key[..key.floor_char_boundary(4 * CHARS_MAX)].split(' ');
        self.words.iter().all(|word| in_name().any(|part| begins(word, part))) && self.words.len() <= in_name().count()
    }

    /// The pattern as it was typed.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The longest text that every matching key contains, once its characters have passed [`plain_punctuation`].
    #[must_use]
    pub fn longest_literal(&self) -> &str {
        &self.longest_literal
    }

    /// Whether the pattern matches `name`.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        self.matches_key(&search_key(name)) || collide(&self.text, name)
    }

    /// Whether the pattern matches the name with this [`search_key`], in one step for each of its first 127 characters.
    /// Collisions are left to the caller, which has an index for them.
    #[must_use]
    pub fn matches_key(&self, key: &str) -> bool {
        let reached = key.chars().take(CHARS_MAX).fold(1, |reached: u128, c| {
            let accepting = self.ones | self.chars.get(&plain_punctuation(c)).unwrap_or(&0);
            (reached & accepting) << 1 | reached & self.stars
        });
        reached & self.end != 0 || (!self.words.is_empty() && self.matches_words(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_beginning_of_an_overlong_key_is_compared() {
        let name = "\u{FDFA}".repeat(63) + "z";
        assert!(Pattern::parse(&name).matches_key(&search_key(&name)));
        assert!(!Pattern::parse("z").matches(&name));
    }

    #[test]
    fn patterns_match_by_substring_or_wildcard() {
        let table = [
            ("", "alice", true),
            ("", "", true),
            ("lic", "alice", true),
            ("LIC", "alice", true),
            ("lic", "ALICE", true),
            ("lik", "alice", false),
            ("alice", "alice", true),
            ("alicee", "alice", false),
            ("diaz cara", "Cara Díaz", true),
            ("Diaz, C", "Cara Díaz", true),
            ("diaz,", "Cara Díaz", true),
            ("cara diaz", "Cara Maria Díaz", true),
            ("o'neil sam", "Sam O’Neil", true),
            ("iaz cara", "Cara Díaz", false),
            ("diaz carl", "Cara Díaz", false),
            ("c c", "Cara", false),
            ("*", "", true),
            ("*", "alice", true),
            (" a*", "alice", true),
            ("*e  ", "alice", true),
            ("* ?", "ann b", true),
            ("* ?", "ann", false),
            (" *", "", true),
            ("a*", "alice", true),
            ("a*", "balice", false),
            ("*e", "alice", true),
            ("*e", "alicex", false),
            ("a*e", "alice", true),
            ("a*c*e", "alice", true),
            ("a*x*e", "alice", false),
            ("*a*a*a*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaa", false),
            ("?lice", "alice", true),
            ("?", "ab", false),
            ("??", "ab", true),
            ("?", "é", true),
            ("?", "", false),
            ("*?", "", false),
            ("**?", "x", true),
            ("_", "alice", false),
            ("_", "a_b", true),
            ("%", "alice", false),
            ("%", "100%", true),
            ("É", "é", true),
            ("é", "café", true),
            ("cafe", "Café", true),
            ("CAFÉ", "cafe", true),
            ("straSSe", "Straße", true),
            ("lukasz", "Łukasz", true),
            ("Ł*", "lukasz", true),
            ("soren", "Søren", true),
            ("σ", "ΟΔΥΣΣΕΥΣ", true),
            ("οδυσσεύς", "ΟΔΥΣΣΕΥΣ", true),
            ("ДМИТРИЙ", "дмитрии", true),
            ("がく", "かく", true),
            ("한", "한국", true),
            ("하", "한국", false),
            ("किसान", "कसान", false),
            ("ｂｏｂ", "Bob", true),
            ("a b", "A   B", true),
            (" ann ", "Ann", true),
            ("？", "what?", true),
            ("？", "what", false),
            ("é?", "Éa", true),
            ("o'mal", "O’Malley", true),
            ("*’b*", "O'Brien", true),
            ("n-l", "Jean\u{2011}Luc", true),
            ("coco", "сосо", true),
            ("Lan", "Ian", false),
        ];
        for (pattern, name, expected) in table {
            assert_eq!(Pattern::parse(pattern).matches(name), expected, "{pattern:?} on {name:?}");
        }
    }
}
