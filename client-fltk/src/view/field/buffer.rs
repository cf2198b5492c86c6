//! The text of a field, with its selection and undo history. Positions are bytes at character boundaries.

use std::ops::Range;

use unicode_segmentation::UnicodeSegmentation as _;

/// Maximum number of edits in the undo history.
const UNDO_MAX: usize = 200;

#[derive(Default)]
pub(super) struct Buffer {
    pub(super) text: String,
    pub(super) caret: usize,
    /// The end of the selection that is opposite the caret. It equals `caret` if nothing is selected.
    pub(super) anchor: usize,
    undo: Vec<Edit>,
    redo: Vec<Edit>,
}

/// An edit: a byte range of the text, and its replacement.
type Edit = (Range<usize>, String);

impl Buffer {
    pub(super) fn new(text: &str) -> Self {
        Self { text: text.to_owned(), caret: text.len(), anchor: text.len(), ..Self::default() }
    }

    pub(super) fn selection(&self) -> Range<usize> {
        self.caret.min(self.anchor)..self.caret.max(self.anchor)
    }

    pub(super) fn select(&mut self, range: Range<usize>) {
        [self.anchor, self.caret] = [range.start, range.end].map(|at| self.text.floor_char_boundary(at));
    }

    pub(super) fn move_to(&mut self, at: usize, selects: bool) {
        self.select(if selects { self.anchor } else { at }..at);
    }

    /// Returns the position one grapheme, or with `by_word` one word, after or before the caret.
    pub(super) fn neighbour(&self, is_forward: bool, by_word: bool) -> usize {
        let (before, after) = self.text.split_at(self.caret);
        let is_word = |(_, part): &(usize, &str)| !part.trim().is_empty();
        match (is_forward, by_word) {
            (true, false) => self.caret + after.graphemes(true).next().map_or(0, str::len),
            (false, false) => self.caret - before.graphemes(true).next_back().map_or(0, str::len),
            (true, true) => {
                self.caret
                    + after.split_word_bound_indices().find(is_word).map_or(after.len(), |(at, word)| at + word.len())
            }
            (false, true) => before.split_word_bound_indices().rfind(is_word).map_or(0, |(at, _)| at),
        }
    }

    /// Replaces the selection with `text`. Letters that are typed in a row are merged into one undo step.
    pub(super) fn insert(&mut self, text: &str) {
        let (range, old) = self.apply((self.selection(), text.to_owned()));
        let is_letter = old.is_empty() && text.parse().is_ok_and(char::is_alphanumeric);
        match self.undo.last_mut() {
            _ if range.is_empty() && old.is_empty() => return,
            Some((last, _)) if is_letter && last.end == range.start && last.start < last.end => last.end = range.end,
            _ => self.undo.push((range, old)),
        }
        self.undo.drain(..self.undo.len().saturating_sub(UNDO_MAX));
        self.redo.clear();
    }

    pub(super) fn undo(&mut self) {
        let inverse = self.undo.pop().map(|edit| self.apply(edit));
        self.redo.extend(inverse);
    }

    pub(super) fn redo(&mut self) {
        let inverse = self.redo.pop().map(|edit| self.apply(edit));
        self.undo.extend(inverse);
    }

    /// Applies an edit, and returns the edit that would undo it.
    fn apply(&mut self, (range, text): Edit) -> Edit {
        let inverse = (range.start..range.start + text.len(), self.text[range.clone()].to_owned());
        self.text.replace_range(range, &text);
        self.move_to(inverse.0.end, false);
        inverse
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moves_over_whole_graphemes_and_words() {
        let mut buffer = Buffer::new("مرحبا  بكم 👩‍🔬");
        for (by_word, rest) in [(false, "👩‍🔬"), (true, "بكم 👩‍🔬"), (true, "مرحبا  بكم 👩‍🔬")]
        {
            buffer.move_to(buffer.neighbour(false, by_word), true);
            assert_eq!(&buffer.text[buffer.selection()], rest);
        }
        assert_eq!(buffer.neighbour(true, true), "مرحبا".len());
    }

    #[test]
    fn undoes_and_redoes_word_by_word() {
        let mut buffer = Buffer::default();
        "één twee".chars().for_each(|letter| buffer.insert(&letter.to_string()));
        buffer.select(0..usize::MAX);
        buffer.insert("x");
        let steps = [Buffer::undo, Buffer::undo, Buffer::undo, Buffer::undo, Buffer::redo, Buffer::redo, Buffer::redo];
        let texts = steps.map(|step| {
            step(&mut buffer);
            buffer.text.clone()
        });
        assert_eq!(texts, ["één twee", "één", "", "", "één", "één twee", "x"]);
    }
}
