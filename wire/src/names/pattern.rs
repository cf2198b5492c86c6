//! Search patterns for names.
//!
//! `*` stands for any text, and `?` for one character. A pattern with a wildcard must match the whole name; without one
//! it matches a substring. All other characters stand for themselves, `%` and `_` included. Case, accents and
//! compatibility forms make no difference in any script, because the pattern is compared with the [`search_key`] of a
//! name. Neither does the kind of apostrophe or hyphen. A pattern also matches a name with which it collides.

use alloc::string::String;
use alloc::vec::Vec;
use core::str::Chars;

use super::collision::{collide, plain_punctuation};
use super::fold::unaccented;
use super::search_key;

/// A parsed search pattern.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern {
    text: String,
    parts: Vec<Part>,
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
            let parts = core::iter::once(Part::Any).chain(piece).chain([Part::Any]).collect();
            return Pattern { text: text.into(), parts };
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
        Pattern { text: text.into(), parts }
    }

    /// The pattern as it was typed.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The longest text that every matching key contains, once its characters have passed [`plain_punctuation`].
    #[must_use]
    pub fn longest_literal(&self) -> String {
        let literals = self.parts.split(|part| !matches!(part, Part::Char(_)));
        let longest = literals.max_by_key(|literal| literal.len()).unwrap_or_default().iter();
        longest.filter_map(|part| if let Part::Char(c) = *part { Some(plain_punctuation(c)) } else { None }).collect()
    }

    /// Whether the pattern matches `name`.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        self.matches_key(&search_key(name)) || collide(&self.text, name)
    }

    /// Whether the pattern matches the name with this [`search_key`]. The number of steps is at most the length of the
    /// pattern times that of the key. After a mismatch only the last `*` takes more text, because each earlier one has
    /// taken the shortest text that works. Collisions are left to the caller, which has an index for them.
    #[must_use]
    pub fn matches_key(&self, key: &str) -> bool {
        let mut at = 0;
        let mut rest = key.chars();
        let mut widen: Option<(usize, Chars<'_>)> = None;
        loop {
            if self.parts.get(at) == Some(&Part::Any) {
                at += 1;
                widen = Some((at, rest.clone()));
                continue;
            }
            let before = rest.clone();
            let fits = match (self.parts.get(at), rest.next()) {
                (None, None) => return true,
                (Some(Part::One), Some(_)) => true,
                (Some(Part::Char(wanted)), Some(c)) => {
                    *wanted == c || plain_punctuation(*wanted) == plain_punctuation(c)
                }
                _ => false,
            };
            if fits {
                at += 1;
                continue;
            }
            // The name has ended, so a `*` that takes more of it does not help.
            if before.as_str().is_empty() {
                return false;
            }
            match &mut widen {
                None => return false,
                Some((after, from)) => {
                    from.next();
                    at = *after;
                    rest = from.clone();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
