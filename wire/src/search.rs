//! The rules of message search: what matches a query, and the tokens by which an index finds candidates.
//!
//! A query consists of *terms*: its words, and phrases in double quotes. A message matches if it contains all of them,
//! even inside longer words. Case, accents, formatting marks and the variants of a character on different keyboards make
//! no difference. No other character has a special meaning.
//!
//! One exception keeps the index small. A term such as `42` or `C++`, without three letters or digits in a row, matches
//! only whole words. Chinese, Japanese and Korean characters and emoji are words of their own. Thai and the other scripts
//! without spaces between words are found anywhere.
//!
//! # Invariant
//!
//! If a query matches a text, [`tokens`] of the text include all [`Query::tokens`].

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use crate::names::{plain_punctuation, unaccented_except};

/// Characters of a token from inside a word.
const GRAM_CHARS: usize = 3;

/// First character that is a word of its own. Symbols, the scripts of East Asia and emoji follow.
const FIRST_SYMBOL: char = '\u{2190}';

/// Double quotes, as the keyboards of different languages type them.
pub const QUOTES: [char; 9] = ['"', '“', '”', '„', '‟', '«', '»', '「', '」'];

/// Marks of bold, italic, struck and code text, which readers do not see.
const MARKS: [char; 3] = ['*', '~', '`'];

/// The marks that voice a kana, in their combining and their half-width forms.
const VOICING_MARKS: [char; 4] = ['\u{3099}', '\u{309a}', '\u{ff9e}', '\u{ff9f}'];

/// The stroke that only stretches an Arabic word.
const TATWEEL: char = '\u{640}';

/// Text in the form in which it is compared.
#[must_use]
pub fn fold(text: &str) -> String {
    let folded = if text.is_ascii() {
        text.to_ascii_lowercase()
    } else {
        // Phones turn two hyphens into a dash.
        let unaccented = unaccented_except(text, changes_word).replace('—', "--");
        let mut chars: Vec<char> = unaccented.chars().filter(|&c| c != TATWEEL).map(plain).collect();
        for marks in chars.split_mut(|&c| thai_mark(c).is_none()) {
            marks.sort_by_key(|&mark| thai_mark(mark));
        }
        String::from_iter(chars)
    };
    // A phrase may continue on the next line.
    if folded.contains('\n') { folded.replace('\n', " ") } else { folded }
}

/// Whether a combining mark makes another word, and is not an accent that people leave out when they type.
fn changes_word(mark: char) -> bool {
    let is_part_of_telugu_vowel = matches!(mark, '\u{c55}' | '\u{c56}');
    VOICING_MARKS.contains(&mark) || is_part_of_telugu_vowel || is_southeast_asian(mark)
}

/// The signs that follow a Thai or Lao consonant, in their standard order. People type them in any order, because the
/// result looks the same, and no normal form of Unicode sorts them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ThaiMark {
    VowelAboveOrBelow,
    Tone,
    /// The ring of the vowel *am*, which NFKD separates from the rest.
    Nikhahit,
    VowelAfter,
}

fn thai_mark(c: char) -> Option<ThaiMark> {
    match c {
        '\u{e31}' | '\u{e34}'..='\u{e39}' | '\u{eb1}' | '\u{eb4}'..='\u{eb9}' | '\u{ebb}' => {
            Some(ThaiMark::VowelAboveOrBelow)
        }
        '\u{e48}'..='\u{e4b}' | '\u{ec8}'..='\u{ecb}' => Some(ThaiMark::Tone),
        '\u{e4d}' | '\u{ecd}' => Some(ThaiMark::Nikhahit),
        '\u{e32}' | '\u{e33}' | '\u{eb2}' | '\u{eb3}' => Some(ThaiMark::VowelAfter),
        _ => None,
    }
}

/// Whether `c` is of the Thai, Lao, Tibetan, Myanmar or Khmer script, which put no spaces between words.
fn is_southeast_asian(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}')
}

/// One form for the characters that people type for each other, mostly on Arabic, Persian and Urdu keyboards.
fn plain(c: char) -> char {
    match c {
        // The variants of alef, kaf, heh and yeh.
        '\u{671}' => '\u{627}',
        '\u{6a9}' => '\u{643}',
        '\u{629}' | '\u{6be}' | '\u{6c1}' | '\u{6c3}' | '\u{6d5}' => '\u{647}',
        '\u{649}' | '\u{6cc}' | '\u{6d2}' => '\u{64a}',
        '\u{660}'..='\u{669}' | '\u{6f0}'..='\u{6f9}' => char::from(b'0' + c as u8 % 16),
        _ if QUOTES.contains(&c) => '"',
        _ => plain_punctuation(c),
    }
}

/// A folded text without the [`MARKS`] at the edges of its words. It has the same tokens.
fn without_marks(folded: &str) -> String {
    let mut shown = String::new();
    let mut rest = folded;
    while let Some((before, marked)) = rest.find(MARKS).map(|at| rest.split_at(at)) {
        rest = marked.trim_start_matches(MARKS);
        let is_between = |is_of_word: fn(char) -> bool| before.ends_with(is_of_word) && rest.starts_with(is_of_word);
        let is_in_word = is_between(is_letter) || is_between(is_southeast_asian);
        shown.extend([before, if is_in_word { &marked[..marked.len() - rest.len()] } else { "" }]);
    }
    shown + rest
}

/// Tokens of a folded text, with repetitions: its symbols, its short words, the trigrams of its other words, and the
/// bigrams of its scripts without spaces.
pub fn tokens(folded: &str) -> impl Iterator<Item = &str> {
    let words = folded.split(|c| !is_letter(c)).filter(|word| !word.is_empty()).flat_map(|word| {
        let bounds = || word.char_indices().map(|(at, _)| at);
        bounds().zip(bounds().skip(GRAM_CHARS).chain([word.len()])).map(|(start, end)| &word[start..end])
    });
    let bigrams = folded.split(|c| !is_southeast_asian(c)).flat_map(|run| {
        let second_chars = run.char_indices().skip(1);
        run.char_indices().zip(second_chars).map(|((start, _), (at, second))| &run[start..at + second.len_utf8()])
    });
    words.chain(bigrams).chain(folded.matches(|c| c >= FIRST_SYMBOL))
}

fn is_letter(c: char) -> bool {
    c < FIRST_SYMBOL && c.is_alphanumeric() && !is_southeast_asian(c)
}

/// Whether a token also occurs in every text that has it inside a longer word.
fn is_substring_token(token: &str) -> bool {
    token.chars().count() == GRAM_CHARS || !token.starts_with(is_letter)
}

/// A parsed query. It has no `Debug`, because it may repeat the text of a message.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Query {
    terms: Vec<Term>,
}

#[derive(Clone, PartialEq, Eq)]
struct Term {
    folded: String,
    needs_whole_words: bool,
}

impl Term {
    fn occurrences<'a>(&'a self, folded: &'a str) -> impl Iterator<Item = Range<usize>> {
        let ranges = folded.match_indices(&*self.folded).map(|(at, found)| at..at + found.len());
        ranges.filter(|range| {
            let splits_word = |at| folded[..at].ends_with(is_letter) && folded[at..].starts_with(is_letter);
            !self.needs_whole_words || !(splits_word(range.start) || splits_word(range.end))
        })
    }
}

impl Query {
    /// Parses a query. Every text is valid, and the caller bounds its length. Without terms, every message matches.
    #[must_use]
    pub fn parse(text: &str) -> Query {
        let folded = fold(text);
        let has_phrases = folded.matches('"').count().is_multiple_of(2);
        let parts = folded.split(|c| c == '"' && has_phrases).zip([false, true].into_iter().cycle());
        let terms = parts.flat_map(|(part, is_phrase)| part.split(move |c: char| c.is_whitespace() && !is_phrase));
        let terms = terms.map(str::trim).filter(|term| !term.is_empty());
        let term = |text: &str| Term { folded: text.into(), needs_whole_words: !tokens(text).any(is_substring_token) };
        Query { terms: terms.map(term).collect() }
    }

    /// Whether the query matches a text.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.matches_folded(&fold(text))
    }

    /// Like [`Query::matches`], for the result of [`fold`].
    #[must_use]
    pub fn matches_folded(&self, folded: &str) -> bool {
        let has = |text: &str, term: &Term| text.contains(&*term.folded) && term.occurrences(text).next().is_some();
        let shown = MARKS.iter().any(|&mark| folded.contains(mark)).then(|| without_marks(folded));
        self.terms.iter().all(|term| has(folded, term) || shown.as_ref().is_some_and(|shown| has(shown, term)))
    }

    /// Whether a text contains any of the terms. It is much faster than [`Query::hits`].
    #[must_use]
    pub fn has_any_term(&self, text: &str) -> bool {
        let folded = fold(text);
        self.terms.iter().any(|term| folded.contains(&*term.folded))
    }

    /// Tokens that every matching text has. There may be none, as for `*`.
    pub fn tokens(&self) -> impl Iterator<Item = &str> {
        let terms = self.terms.iter();
        terms.flat_map(|term| tokens(&term.folded).filter(|token| term.needs_whole_words || is_substring_token(token)))
    }

    /// Byte ranges of `text` at which terms occur, ascending and disjoint.
    #[must_use]
    pub fn hits(&self, text: &str) -> Vec<Range<usize>> {
        // Characters are folded one by one here, so that each folded byte has an origin.
        let mut folded = String::new();
        let mut origins = Vec::new();
        let mut chars = text.char_indices().peekable();
        while let Some((at, c)) = chars.next() {
            // Folding joins a kana and its voicing mark into one character, and sorts the marks of a Thai consonant.
            let mut bytes = c.len_utf8();
            while let Some((_, mark)) = chars.next_if(|&(_, c)| VOICING_MARKS.contains(&c) || thai_mark(c).is_some()) {
                bytes += mark.len_utf8();
            }
            folded += &fold(&text[at..at + bytes]);
            origins.resize(folded.len(), at);
        }
        let end = |at: usize| origins[at..].iter().copied().find(|&next| next > origins[at - 1]).unwrap_or(text.len());
        let found = self.terms.iter().flat_map(|term| term.occurrences(&folded));
        let mut hits: Vec<_> = found.map(|range| origins[range.start]..end(range.end)).collect();
        hits.sort_unstable_by_key(|hit| hit.start);
        hits.dedup_by(|next, kept| {
            let overlaps = next.start <= kept.end;
            if overlaps {
                kept.end = kept.end.max(next.end);
            }
            overlaps
        });
        hits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_match_literally_and_their_tokens_are_in_the_text() {
        for (query, text, expected) in [
            ("example.com", "see https://example.com/a", true),
            ("POL-358", "fixed in pol\u{2011}358.", true),
            ("POL-35", "fixed in POL-358", true),
            ("don't", "I Don’t know", true),
            ("C++", "written in C++20", true),
            ("C++", "abc++", false),
            ("NOT", "it is not", true),
            ("42", "room 42b", false),
            ("42", "it is 42!", true),
            ("开会", "我们明天开会吧", true),
            ("开会", "开个会", false),
            ("ยา", "ฉันกินยาแล้ว", true),
            ("ณ", "ขอบคุณมาก", true),
            ("42", "ห้อง42ว่าง", true),
            ("ข้าว", "กินข้าวกัน", true),
            ("ข้าว", "อ่านข่าวแล้ว", false),
            ("ยา", "กิน**ยา**แล้ว", true),
            ("น\u{e4d}\u{e49}า", "ดื่มน้ำเย็น", true),
            ("น้ำ", "ดื่มนำ\u{e49}เย็น", true),
            ("ท\u{e48}\u{e35}", "ที่นี่", true),
            ("นำ", "ดื่มน้ำเย็น", false),
            ("ດູ", "ດີ", false),
            ("ປູ", "ປາ", false),
            ("ទឹក", "ខ្ញុំផឹកទឹកហើយ", true),
            ("パス", "バスで行く", false),
            ("パス", "ﾊﾟｽワード", true),
            ("かき", "かぎ", false),
            ("dampf", "Donaudampfschiff", true),
            ("muller strasse", "Straße von Müller", true),
            ("foo test", "bar test", false),
            ("\"cold room\"", "the cold\nroom", true),
            ("\"cold room\"", "a room that is cold", false),
            ("\"", "say \"a\"", true),
            ("*", "no star", false),
            ("( %", "(100%)", true),
            ("👍", "ok👍\u{fe0f}", true),
            ("“cold room”", "the cold room", true),
            ("„cold room“ «is» 「冷」", "冷 cold room is", true),
            ("“cold room”", "a room that is cold", false),
            ("—force", "push --force", true),
            ("كتاب علي", "کتاب علی", true),
            ("مدرسه 305", "مدرســة ۳۰۵", true),
            ("\"do not open\"", "do **not** `open`", true),
            ("是重点内", "这是**重点**内容", true),
            ("234", "2*3*4", false),
            ("", "anything", true),
        ] {
            let (parsed, folded) = (Query::parse(query), fold(text));
            assert_eq!(parsed.matches(text), expected, "{query} in {text}");
            assert!(!expected || parsed.tokens().all(|token| tokens(&folded).any(|has| has == token)), "{query}");
        }
    }

    #[test]
    fn hits_are_ranges_of_the_original_text() {
        let hits = |query, text: &'static str| -> Vec<_> {
            Query::parse(query).hits(text).into_iter().map(|hit| &text[hit]).collect()
        };
        assert_eq!(hits("muller", "Zoë Mu\u{308}ller, MÜLLER"), ["Mu\u{308}ller", "MÜLLER"]);
        assert_eq!(hits("パス", "バスとﾊﾟｽ"), ["ﾊﾟｽ"]);
        assert_eq!(hits("น้ำ", "ดื่มนำ\u{e49}เย็น"), ["นำ\u{e49}"]);
        assert_eq!(hits("stras", "die Straße"), ["Straß"]);
        assert_eq!(hits("abc bcd 42", "abcd 421 42"), ["abcd", "42"]);
    }
}
