//! Generated languages, with which tests and screenshots reveal texts that bypass the catalogue and layouts that break.
//!
//! They are ordinary PO files, which a client loads like one that a translator tries. No program contains them.

use crate::catalogue::DIRECTION;
use crate::po::Entry;
use crate::template::{self, Piece};

/// What replaces the letters from `a` to `z`. None of them is in ASCII, so a test can tell English at a glance.
const ACCENTED: &str = "áƀçðéƒĝĥîĵķļɱñöþɋŕšţûṽŵẋýž";
const HEBREW: &str = "אבגדהוזחטיכלמנסעפצקרשתךםןף";

/// Percentage by which the accented language is longer than English. German and French come close to it.
const EXPANSION_PERCENT: usize = 40;

/// A generated language.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pseudo {
    /// English with an accent on every letter, and 40% longer.
    Accented,
    /// English in Hebrew letters, written from right to left.
    RightToLeft,
}

impl Pseudo {
    /// Its tag, which is the one that Android and Chromium use for theirs.
    #[must_use]
    pub fn tag(self) -> &'static str {
        match self {
            Self::Accented => "en-XA",
            Self::RightToLeft => "ar-XB",
        }
    }

    /// Returns the PO file of this language, for the entries of the template `samira.pot`.
    #[must_use]
    pub fn catalogue(self, template: &[Entry]) -> String {
        let header = format!("Language: {}\nPlural-Forms: nplurals=2; plural=n != 1;\n", self.tag());
        let mut file = Entry { forms: vec![header], ..Entry::default() }.to_string();
        for entry in template.iter().filter(|entry| !entry.english.is_empty()) {
            let forms = match self {
                Self::Accented if entry.key() == DIRECTION.0 => vec!["ltr".to_owned()],
                Self::RightToLeft if entry.key() == DIRECTION.0 => vec!["rtl".to_owned()],
                _ => [&entry.english].into_iter().chain(&entry.plural).map(|text| self.convert(text)).collect(),
            };
            file += &format!("\n{}", Entry { forms, ..entry.clone() });
        }
        file
    }

    fn convert(self, english: &str) -> String {
        let alphabet = if self == Self::Accented { ACCENTED } else { HEBREW };
        let mut converted = String::new();
        // Percentage of a letter that the text still has to grow by.
        let mut owed_percent = 0;
        for piece in template::pieces(english) {
            let text = match piece {
                Piece::Fixed(text) => text,
                Piece::Placeholder(name) => {
                    converted.extend(["{", name, "}"]);
                    continue;
                }
            };
            for c in text.chars() {
                if self == Self::Accented {
                    owed_percent += EXPANSION_PERCENT;
                }
                let index = ('a'..='z').position(|letter| letter == c.to_ascii_lowercase());
                let Some(letter) = index.and_then(|index| alphabet.chars().nth(index)) else {
                    converted.push(c);
                    continue;
                };
                converted.extend(if c.is_ascii_uppercase() { letter.to_uppercase().next() } else { Some(letter) });
                converted.extend(std::iter::repeat_n(letter, owed_percent / 100));
                owed_percent %= 100;
            }
        }
        converted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_every_letter_but_those_of_placeholders() {
        assert_eq!(Pseudo::Accented.convert("Remove {name}?"), "Ŕéɱɱöṽṽé {name}?");
        assert_eq!(Pseudo::RightToLeft.convert("Ban {name}?"), "באנ {name}?");
    }
}
