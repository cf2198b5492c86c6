//! A line as letters with styles, and its conversion from and to markup.
//!
//! Marks work only in some places, and the markup has no escapes. Those rules are not repeated here. Instead, whatever
//! is written is parsed again, and is used only if it reads as intended.

use std::ops::Range;

use crate::format::{Formatted, SpanKind};

/// Begins a line of a quote.
pub(super) const QUOTE_PREFIX: &str = "> ";

/// The characters that marks consist of.
pub(super) const MARK_SIGNS: [char; 3] = ['*', '~', '`'];

/// Number of backticks in the shortest fence of a code block.
pub(super) const FENCE_BACKTICKS_MIN: usize = 3;

/// A style within a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Struck,
    Bold,
    Italic,
    Code,
}

impl Mark {
    /// All marks, from the outermost to the innermost. Code is last, because no mark works inside of it.
    pub(super) const ALL: [Self; 4] = [Self::Struck, Self::Bold, Self::Italic, Self::Code];
}

/// A set of marks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Marks([bool; Mark::ALL.len()]);

impl Marks {
    pub(super) fn has(self, mark: Mark) -> bool {
        self.0[mark as usize]
    }

    pub(super) fn set(&mut self, mark: Mark, is_on: bool) {
        self.0[mark as usize] = is_on;
    }
}

/// A character that is shown, with its styles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Letter {
    pub(super) character: char,
    pub(super) marks: Marks,
}

impl Letter {
    pub(super) fn is_space(self) -> bool {
        self.character.is_whitespace()
    }

    /// Whether the letter is part of a word. Accents, tone marks and emoji count, so that a mark never splits them off.
    pub(super) fn is_in_word(self) -> bool {
        let is_punctuation = self.character.is_ascii_punctuation()
            || matches!(self.character, '‐'..='‧' | '、'..='〃' | '〈'..='〟' | '！'..='／' | '：'..='？')
            || "«»‹›¿¡،؛؟।".contains(self.character);
        !self.is_space() && !is_punctuation
    }
}

/// Returns the letters of a text in one style.
pub(super) fn letters_of(text: &str, marks: Marks) -> impl Iterator<Item = Letter> {
    text.chars().map(move |character| Letter { character, marks })
}

/// Returns the characters of some letters, without marks.
pub(super) fn text_of(letters: &[Letter]) -> String {
    letters.iter().map(|letter| letter.character).collect()
}

/// A line of markup, and the letters in it.
#[derive(Debug, Clone, Default)]
pub(super) struct Styled {
    pub(super) source: String,
    pub(super) letters: Vec<Letter>,
    /// The byte offset in `source` of each letter.
    pub(super) offsets: Vec<usize>,
}

impl Styled {
    /// Parses a line. The brackets of a labelled link count as letters, so that they are written again.
    pub(super) fn read(source: &str) -> Self {
        // Within a quote, the parser looks for neither fences nor list markers.
        let is_blank = source.trim().is_empty();
        let parsed =
            if is_blank { Formatted::plain(source) } else { Formatted::parse(&[QUOTE_PREFIX, source].concat()) };
        let parts = parsed.parts(0..parsed.text.len());
        let shown = parts.flat_map(|(range, style, _)| {
            let marks = Marks([style.is_struck, style.is_bold, style.is_italic, style.kind == SpanKind::Code]);
            letters_of(&parsed.text[range], marks)
        });
        let mut shown = shown.peekable();
        let mut line = Self { source: source.to_owned(), ..Self::default() };
        let mut open = Marks::default();
        for (offset, character) in source.char_indices() {
            // The parser shows a space for the bracket that ends a label, and replaces control characters.
            let is_same = |letter: &Letter| {
                letter.character == character
                    || (character == ']' && letter.character == ' ')
                    || (character.is_control() && letter.character == char::REPLACEMENT_CHARACTER)
            };
            let marks = match shown.next_if(is_same) {
                Some(letter) => letter.marks,
                None if MARK_SIGNS.contains(&character) => continue,
                // The opening bracket of a label has the styles of the closing one, which are not known yet.
                None => open,
            };
            if character == ']'
                && !marks.has(Mark::Code)
                && let Some(bracket) =
                    line.letters.iter_mut().rev().take_while(|it| it.character != ']').find(|it| it.character == '[')
                && source[offset..].starts_with("](")
            {
                bracket.marks = marks;
            }
            open = marks;
            line.letters.push(Letter { character, marks });
            line.offsets.push(offset);
        }
        line
    }

    /// Writes letters as markup. Returns `None` if the result would be read as other letters or in other styles.
    pub(super) fn write(letters: &[Letter]) -> Option<Self> {
        let line = Self::write_unchecked(letters);
        let read = Self::read(&line.source).letters;
        let is_same = |(read, meant): (&Letter, &Letter)| {
            read.character == meant.character && (read.marks == meant.marks || meant.is_space())
        };
        (read.len() == letters.len() && read.iter().zip(letters).all(is_same)).then_some(line)
    }

    /// Writes letters as markup, whether or not the marks work where they stand.
    pub(super) fn write_unchecked(letters: &[Letter]) -> Self {
        let mut line = Self { letters: letters.to_vec(), ..Self::default() };
        // A mark works only next to a word, so the spaces at both ends of a style go outside of it.
        for mark in Mark::ALL {
            for run in runs(letters, mark) {
                let kept = shrink(letters, run.clone(), |letter| !letter.is_space());
                set_mark(&mut line.letters[run], mark, false);
                set_mark(&mut line.letters[kept], mark, true);
            }
        }
        let mut open = Marks::default();
        for piece in line.letters.chunk_by(|first, second| first.marks == second.marks) {
            let mut marks = piece[0].marks;
            let backticks = if marks.has(Mark::Code) { unused_backticks(&text_of(piece), 1) } else { String::new() };
            marks.set(Mark::Code, false);
            switch_marks(&mut line.source, open, marks);
            open = marks;
            line.source.push_str(&backticks);
            for letter in piece {
                line.offsets.push(line.source.len());
                line.source.push(letter.character);
            }
            line.source.push_str(&backticks);
        }
        switch_marks(&mut line.source, open, Marks::default());
        line
    }

    /// Returns the indices of the letters that begin in a byte range of the source.
    pub(super) fn letters_in(&self, bytes: Range<usize>) -> Range<usize> {
        let index_at = |byte: usize| self.offsets.partition_point(|&offset| offset < byte);
        index_at(bytes.start)..index_at(bytes.end)
    }

    /// Returns the byte range of the source from the first to the last of some letters. `letters` must not be empty.
    pub(super) fn bytes_of(&self, letters: Range<usize>) -> Range<usize> {
        let last = letters.end - 1;
        self.offsets[letters.start]..self.offsets[last] + self.letters[last].character.len_utf8()
    }
}

/// Appends the marks that end the styles which `next` lacks, and then those that begin its new ones.
fn switch_marks(source: &mut String, open: Marks, next: Marks) {
    const SIGNS: [(Mark, &str); 3] = [(Mark::Struck, "~~"), (Mark::Bold, "**"), (Mark::Italic, "*")];
    for (mark, signs) in SIGNS.into_iter().rev() {
        if open.has(mark) && !next.has(mark) {
            source.push_str(signs);
        }
    }
    for (mark, signs) in SIGNS {
        if !open.has(mark) && next.has(mark) {
            source.push_str(signs);
        }
    }
}

/// Returns the shortest run of at least `count_min` backticks that does not occur in `code`, and so can enclose it.
pub(super) fn unused_backticks(code: &str, count_min: usize) -> String {
    let runs = code.split(|character| character != '`').map(str::len);
    let used = std::collections::BTreeSet::from_iter(runs);
    let count = (count_min..).find(|count| !used.contains(count)).unwrap_or(count_min);
    "`".repeat(count)
}

pub(super) fn set_mark(letters: &mut [Letter], mark: Mark, is_on: bool) {
    for letter in letters {
        letter.marks.set(mark, is_on);
    }
}

/// Returns the ranges of consecutive letters that have a mark.
pub(super) fn runs(letters: &[Letter], mark: Mark) -> Vec<Range<usize>> {
    let mut runs = Vec::new();
    let mut start = 0;
    for piece in letters.chunk_by(|first, second| first.marks.has(mark) == second.marks.has(mark)) {
        if piece[0].marks.has(mark) {
            runs.push(start..start + piece.len());
        }
        start += piece.len();
    }
    runs
}

/// Narrows a range until it begins and ends with a letter that `is_kept` accepts. The result may be empty.
pub(super) fn shrink(letters: &[Letter], range: Range<usize>, is_kept: impl Fn(Letter) -> bool) -> Range<usize> {
    let start = range.clone().find(|&index| is_kept(letters[index])).unwrap_or(range.end);
    let end = (start..range.end).rfind(|&index| is_kept(letters[index])).map_or(start, |last| last + 1);
    start..end
}

/// Widens a range on both sides over the letters that `is_taken` accepts.
pub(super) fn grow(letters: &[Letter], range: Range<usize>, is_taken: impl Fn(Letter) -> bool) -> Range<usize> {
    let before = letters[..range.start].iter().rev().take_while(|&&letter| is_taken(letter)).count();
    let after = letters[range.end..].iter().take_while(|&&letter| is_taken(letter)).count();
    range.start - before..range.end + after
}
