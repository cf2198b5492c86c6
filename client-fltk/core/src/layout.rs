//! Text layout: line breaking and bidirectional ordering.
//!
//! Lines break where Unicode allows it (UAX 14), so text without spaces wraps too. A word that is too long for a line
//! is broken between graphemes. Lines are ranges of the message, so nothing is copied.
//!
//! Each paragraph has the direction of its first letter. A line with mixed directions has several runs, in visual order
//! (UAX 9). Code, links and mentions are bidirectional isolates: they do not affect the direction of the text around
//! them, and are not affected by it.

use std::borrow::Cow;
use std::iter::once;
use std::ops::Range;

use textwrap::WordSeparator;
use unicode_bidi::{BidiClass, BidiInfo, Level, ParagraphBidiInfo, bidi_class};
use unicode_segmentation::UnicodeSegmentation;

use crate::format::{self, BlockKind, Formatted, SpanKind, Style};
use crate::sanitize::{FSI, LRM, PDI, has_rtl};

/// Space before the lines of a quote, and on both sides of those of a code block, in pixels.
const INSET: f64 = 10.0;

/// Minimum width of a code block, in pixels.
const CODE_WIDTH_MIN: f64 = 80.0;

/// Width in pixels at which a line of code wraps. A shorter line that does not fit its bubble is scrolled horizontally
/// instead.
const CODE_WIDTH_MAX: f64 = 2000.0;

/// Maximum space between the columns of a table, in pixels.
const COLUMN_GAP: f64 = 20.0;

/// Maximum length of a line in bytes, and thus of any text that is measured or drawn. The limit is needed because
/// shaping takes quadratic time for some texts, and zero-width characters would never fill a line.
pub const LINE_BYTES_MAX: usize = 512;

/// A part of a line that has a single style and direction, and is drawn with one call.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The run's byte range in the text that was laid out.
    pub bytes: Range<usize>,
    /// Range of the whole address, if the run is part of a link.
    pub link: Option<Range<usize>>,
    /// The style of the whole run.
    pub style: Style,
    /// True if the letters go from right to left.
    pub is_rtl: bool,
    /// Distance from the left edge of the line, in pixels.
    pub left: f64,
    /// Width in pixels.
    pub width: f64,
}

/// One line of a message.
#[derive(Debug, Clone, PartialEq)]
pub struct TextLine {
    /// Range of the line in the text that was laid out, in bytes. In a table it is that of the whole row.
    pub bytes: Range<usize>,
    /// The line's runs in visual order, from left to right.
    pub runs: Vec<Run>,
    /// Indentation in pixels, measured from the left edge, or from the right edge in a right-to-left paragraph.
    pub inset: f64,
    /// True if the paragraph is read from right to left.
    pub is_rtl: bool,
    /// The block that the line is in.
    pub block: format::Block,
    /// Whether this is the empty line above a code block, in which the Copy button is drawn.
    pub is_header: bool,
    /// Whether a horizontal rule is drawn above this line, to separate two rows of a table.
    pub has_rule: bool,
}

impl TextLine {
    fn empty(bytes: Range<usize>, block: &format::Block) -> Self {
        let block = block.clone();
        Self { bytes, runs: Vec::new(), inset: 0.0, is_rtl: false, block, is_header: false, has_rule: false }
    }

    /// Width in pixels, without the inset.
    pub fn width(&self) -> f64 {
        self.runs.last().map_or(0.0, |run| run.left + run.width)
    }

    /// Finds the run at a distance from the line's left edge.
    pub fn run_at(&self, x: f64) -> Option<&Run> {
        self.runs.iter().find(|run| (run.left..run.left + run.width).contains(&x))
    }

    /// Returns the byte offset of the grapheme boundary that is nearest to `x`, which is in pixels from the line's left
    /// edge.
    pub fn caret(&self, text: &str, x: f64, measure: impl Fn(Style, &str) -> f64) -> usize {
        let Some(run) = self.runs.iter().find(|run| x < run.left + run.width).or(self.runs.last()) else {
            return self.bytes.start;
        };
        let piece = &text[run.bytes.clone()];
        let along = if run.is_rtl { run.left + run.width - x } else { x - run.left };
        let ends: Vec<_> = piece.grapheme_indices(true).map(|(at, _)| at).chain([piece.len()]).collect();
        let upto = |end| measure(run.style, &prefix(piece, end));
        let before = ends.partition_point(|&end| upto(end) <= along);
        let after = ends[before.min(ends.len() - 1)];
        let before = ends[before.saturating_sub(1)];
        let is_after = along - upto(before) > upto(after) - along;
        run.bytes.start + if is_after { after } else { before }
    }

    /// Returns the left edge and width, in pixels, of each rectangle that highlights the byte range `part` on this
    /// line. `part` may be out of bounds, because a selection can outlive an edit of the message.
    pub fn stripes(&self, text: &str, part: &Range<usize>, measure: impl Fn(Style, &str) -> f64) -> Vec<(f64, f64)> {
        let stripe = |run: &Run| {
            let start = part.start.max(run.bytes.start);
            let end = part.end.min(run.bytes.end);
            let upto = |end: usize| measure(run.style, &prefix(&text[run.bytes.clone()], end - run.bytes.start));
            let (from, to) = (start < end).then(|| (upto(start), upto(end)))?;
            Some((run.left + if run.is_rtl { run.width - to } else { from }, to - from))
        };
        self.runs.iter().filter_map(stripe).collect()
    }
}

/// Message that was broken into lines.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Layout {
    /// The lines, from top to bottom.
    pub lines: Vec<TextLine>,
    /// Width of the widest line with its insets, in pixels.
    pub width: f64,
    /// Pixels by which the longest line of code exceeds the width.
    pub overflow: f64,
}

/// Breaks a plain text into lines of at most `max` pixels. `measure` returns the width of a text.
pub fn lay_out(text: &str, max: f64, measure: impl Fn(&str) -> f64) -> Layout {
    lay_out_formatted(&Formatted::plain(text), max, |_, text| measure(text))
}

/// Like [`lay_out`], for a message with styles. Each byte is measured a bounded number of times.
pub fn lay_out_formatted(message: &Formatted, max: f64, measure: impl Fn(Style, &str) -> f64) -> Layout {
    let of_block = |block| {
        let typesetter = Typesetter { message, block, measure: &measure };
        let wrap_at = if block.kind == BlockKind::Code { max.max(CODE_WIDTH_MAX) } else { max };
        typesetter.lines(wrap_at)
    };
    let lines: Vec<_> = message.blocks.iter().flat_map(of_block).collect();
    let outer_width = |line: &TextLine| match line.block.kind {
        BlockKind::Code => (line.width() + 2.0 * INSET).max(CODE_WIDTH_MIN.min(max)),
        _ => line.width() + line.inset,
    };
    let widest = |is_code| {
        lines.iter().filter(|line| (line.block.kind == BlockKind::Code) == is_code).map(outer_width).fold(0.0, f64::max)
    };
    Layout { width: widest(false).max(widest(true).min(max)), overflow: (widest(true) - max).max(0.0), lines }
}

/// The indentation of a paragraph, in pixels.
#[derive(Clone, Copy)]
struct Insets {
    first_line: f64,
    later_lines: f64,
}

impl Insets {
    const fn uniform(inset: f64) -> Self {
        Self { first_line: inset, later_lines: inset }
    }
}

/// Lays out one block of a message. All ranges are byte ranges in the message's text.
struct Typesetter<'m> {
    message: &'m Formatted,
    block: &'m format::Block,
    measure: &'m dyn Fn(Style, &str) -> f64,
}

impl Typesetter<'_> {
    fn lines(&self, max: f64) -> Vec<TextLine> {
        let start = self.block.range.start;
        let paragraphs =
            |max, insets| self.message.lines(self.block).flat_map(move |line| self.paragraph(line, max, insets));
        match self.block.kind {
            BlockKind::Text => paragraphs(max, Insets::uniform(0.0)).collect(),
            BlockKind::Item { marker_bytes } => {
                let marker_width = self.width(start..start + marker_bytes).min(max / 2.0);
                paragraphs(max, Insets { first_line: 0.0, later_lines: marker_width }).collect()
            }
            BlockKind::Quote => paragraphs(max, Insets::uniform(INSET)).collect(),
            BlockKind::Code => {
                let header = TextLine { is_header: true, ..TextLine::empty(start..start, self.block) };
                once(header).chain(paragraphs(max - INSET, Insets::uniform(INSET))).collect()
            }
            BlockKind::Table => self.table(max),
        }
    }

    /// Lays out a table. If it is wider than `max`, the cells of its widest columns wrap.
    fn table(&self, max: f64) -> Vec<TextLine> {
        let mut widths: Vec<f64> = Vec::new();
        for (column, cell) in self.message.lines(self.block).flat_map(|row| self.message.cells(row).enumerate()) {
            widths.resize(widths.len().max(column + 1), 0.0);
            widths[column] = widths[column].max(self.width(cell));
        }
        let gap = COLUMN_GAP.min(max / widths.len() as f64 / 4.0);
        let mut space = max - gap * (widths.len() - 1) as f64;
        let mut widest_first = Vec::from_iter(&mut widths);
        widest_first.sort_by(|a, b| b.total_cmp(a));
        for (wider, width) in widest_first.into_iter().enumerate().rev() {
            *width = width.min(space / (wider + 1) as f64);
            space -= *width;
        }
        let mut lines: Vec<TextLine> = Vec::new();
        for row in self.message.lines(self.block) {
            let top = lines.len();
            let mut left = 0.0;
            for (cell, &width) in self.message.cells(row.clone()).zip(&widths) {
                for (line, at) in self.paragraph(cell, width, Insets::uniform(0.0)).into_iter().zip(top..) {
                    lines.resize(lines.len().max(at + 1), TextLine::empty(row.clone(), self.block));
                    lines[at].runs.extend(line.runs.into_iter().map(|run| Run { left: left + run.left, ..run }));
                }
                left += width + gap;
            }
            lines[top].has_rule = top > 0;
        }
        lines
    }

    /// Lays out a paragraph as one or more lines that are at most `max` pixels wide, including their indentation.
    fn paragraph(&self, range: Range<usize>, max: f64, insets: Insets) -> Vec<TextLine> {
        let text = &self.message.text;
        let start = range.start;
        let range = start..start + text[range].trim_end().len();
        let (is_rtl, levels) = self.levels(range.clone());
        let line = |(index, bytes): (usize, Range<usize>)| TextLine {
            runs: self.runs(bytes.start, &levels[bytes.start - start..bytes.end - start]),
            inset: if index == 0 { insets.first_line } else { insets.later_lines },
            is_rtl,
            ..TextLine::empty(bytes, self.block)
        };
        self.wrap(range, max - insets.first_line, max - insets.later_lines).into_iter().enumerate().map(line).collect()
    }

    /// Width of a range in pixels; infinite if it is longer than any line.
    fn width(&self, range: Range<usize>) -> f64 {
        if range.len() > LINE_BYTES_MAX {
            return f64::INFINITY;
        }
        self.message.parts(range).map(|(part, style, _)| (self.measure)(style, &self.message.text[part])).sum()
    }

    /// Breaks a paragraph into lines, and returns their byte ranges. The first line is at most `first` pixels wide, and
    /// the others at most `later`.
    fn wrap(&self, paragraph: Range<usize>, first: f64, later: f64) -> Vec<Range<usize>> {
        if self.width(paragraph.clone()) <= first {
            return vec![paragraph];
        }
        let text = &self.message.text;
        let mut at = paragraph.start;
        let mut lines = Vec::new();
        let mut line = at..at;
        let mut space = first;
        let mut place = |piece: Range<usize>, width: f64| {
            space -= self.width(line.end..piece.start) + width;
            if space < 0.0 || piece.end - line.start > LINE_BYTES_MAX {
                if !line.is_empty() {
                    lines.push(line.clone());
                }
                line.start = piece.start;
                space = later - width;
            }
            line.end = piece.end;
        };
        let mut indent = 0.0;
        for word in WordSeparator::UnicodeBreakProperties.find_words(&text[paragraph.clone()]) {
            let range = at..at + word.word.len();
            at = range.end + word.whitespace.len();
            match self.width(range.clone()) {
                // An empty word stands for leading spaces. Keep the first real word on the same line as this
                // indentation, even if the word must be broken to fit.
                _ if range.is_empty() => indent = self.width(range.start..at),
                width if std::mem::take(&mut indent) + width <= later => place(range, width),
                _ => letters(text, range).for_each(|letter| place(letter.clone(), self.width(letter))),
            }
        }
        lines.push(line);
        lines
    }

    /// Whether a paragraph is read from right to left, and the embedding level of each of its bytes.
    fn levels(&self, paragraph: Range<usize>) -> (bool, Vec<Level>) {
        if !has_rtl(&self.message.text[paragraph.clone()]) {
            return (false, vec![Level::ltr(); paragraph.len()]);
        }
        let mut marked = String::new();
        let mut parts = Vec::new();
        for (part, style, _) in self.message.parts(paragraph) {
            let (before, after): (&[char], _) = match style.kind {
                SpanKind::Text => (&[], None),
                SpanKind::Mention(_) => (&[FSI], Some(PDI)),
                SpanKind::Code | SpanKind::Link => (&[FSI, LRM], Some(PDI)),
            };
            marked.extend(before);
            parts.push(marked.len()..marked.len() + part.len());
            for c in self.message.text[part].chars() {
                // Replace other paragraph separators with spaces, because only a line feed may end a paragraph.
                let (c, count) = if bidi_class(c) == BidiClass::B { (' ', c.len_utf8()) } else { (c, 1) };
                marked.extend(std::iter::repeat_n(c, count));
            }
            marked.extend(after);
        }
        let info = ParagraphBidiInfo::new(&marked, None);
        (info.paragraph_level.is_rtl(), parts.into_iter().flat_map(|part| &info.levels[part]).copied().collect())
    }

    /// Splits a line into runs in visual order. The line begins at the byte offset `start`, and `levels` has the
    /// bidirectional embedding level of each of its bytes.
    fn runs(&self, start: usize, levels: &[Level]) -> Vec<Run> {
        let text = &self.message.text;
        let mut logical = Vec::new();
        let mut from = start;
        while let Some(&level) = levels.get(from - start) {
            let mut chars = text[from..start + levels.len()].char_indices().map(|(at, _)| from + at);
            let to = chars.find(|at| levels[at - start] != level).unwrap_or(start + levels.len());
            logical.extend(self.message.parts(from..to).map(|part| (part, level)));
            from = to;
        }
        let order = BidiInfo::reorder_visual(&Vec::from_iter(logical.iter().map(|&(_, level)| level)));
        let place = |right: &mut f64, index: usize| {
            let ((bytes, style, whole), level) = logical[index].clone();
            let left = *right;
            let width = self.width(bytes.clone());
            *right += width;
            Some(Run {
                bytes,
                link: (style.kind == SpanKind::Link).then_some(whole),
                style,
                is_rtl: level.is_rtl(),
                left,
                width,
            })
        };
        order.into_iter().scan(0.0, place).collect()
    }
}

/// Yields the byte ranges of the graphemes of a word. A grapheme that is longer than [`LINE_BYTES_MAX`] is split.
fn letters(text: &str, mut word: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let start = word.start;
        let end = text.floor_char_boundary(word.start + LINE_BYTES_MAX).min(word.end);
        word.start += text[start..end].graphemes(true).next()?.len();
        Some(start..word.start)
    })
}

/// Returns the first `end` bytes of a text, in order to measure their width. If the cut falls inside an Arabic word, a
/// zero-width joiner is appended so that the last letter keeps its shape.
pub fn prefix(text: &str, end: usize) -> Cow<'_, str> {
    let (before, after) = text.split_at(text.floor_char_boundary(end));
    let is_joined =
        !before.is_empty() && after.starts_with(|c: char| c.is_alphabetic() && bidi_class(c) == BidiClass::AL);
    if is_joined { format!("{before}\u{200d}").into() } else { before.into() }
}

/// Finds the word, or the characters between two words, at a position of a text.
pub fn word_at(text: &str, at: usize) -> Range<usize> {
    let words = text.split_word_bound_indices().map(|(start, word)| start..start + word.len());
    words.take_while(|word| word.start <= at).last().unwrap_or(0..0)
}

/// Shortens a text to `max` pixels, with an ellipsis if something is left out.
pub fn fitted(text: &str, max: f64, measure: impl Fn(&str) -> f64) -> String {
    if text.is_empty() || measure(text) <= max {
        return text.to_owned();
    }
    let ends: Vec<_> = text.grapheme_indices(true).map(|(at, _)| at).collect();
    let cut = |at: usize| format!("{}…", text[..ends[at]].trim_end());
    let fits = ends.partition_point(|&end| measure(&format!("{}…", text[..end].trim_end())) <= max);
    cut(fits.saturating_sub(1))
}

/// Shortens a name like `Ann Berg (@ann)` to `max` pixels. The user name in parentheses is shortened last, because it
/// distinguishes people with the same display name.
pub fn fitted_name(name: &str, max: f64, measure: impl Fn(&str) -> f64) -> String {
    let (shown, user) = name.rfind(" (@").map_or((name, ""), |at| name.split_at(at));
    let available = max - measure(user);
    if user.is_empty() || available < measure("…") {
        return fitted(name, max, measure);
    }
    format!("{}{user}", fitted(shown, available, measure))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn styled_ten(_: Style, text: &str) -> f64 {
        ten(text)
    }

    /// Measures every letter as ten pixels.
    fn ten(text: &str) -> f64 {
        text.graphemes(true).count() as f64 * 10.0
    }

    fn lines(text: &str, max: f64) -> Vec<&str> {
        let block = lay_out(text, max, ten);
        block.lines.iter().map(|line| &text[line.bytes.clone()]).collect()
    }

    #[test]
    fn breaks_between_words_then_between_graphemes() {
        let cases: &[(&str, f64, &[&str])] = &[
            ("", 100.0, &[""]),
            ("one two", 100.0, &["one two"]),
            ("one two", 60.0, &["one", "two"]),
            ("one  two three", 80.0, &["one  two", "three"]),
            ("a\n\nb", 100.0, &["a", "", "b"]),
            ("abcdefghij", 40.0, &["abcd", "efgh", "ij"]),
            ("ab cdefghij", 40.0, &["ab c", "defg", "hij"]),
            ("  .WWWWWW", 40.0, &["  .W", "WWWW", "W"]),
            ("  abc d", 40.0, &["  ab", "c d"]),
            ("バックアップ", 30.0, &["バック", "アップ"]),
            ("👨‍👩‍👧👨‍👩‍👧👨‍👩‍👧", 20.0, &["👨‍👩‍👧👨‍👩‍👧", "👨‍👩‍👧"]),
            ("end ", 30.0, &["end"]),
        ];
        for (text, max, expected) in cases {
            assert_eq!(lines(text, *max), *expected, "{text:?} in {max}");
        }
    }

    #[test]
    fn wrapping_respects_the_width_and_keeps_all_text() {
        let text = "The quick brown fox, jumpsoverthelazydogwithoutanyspace and バックアップは完了しました https://example.org/a/very/long/path?with=query ok".repeat(20);
        for max in [35.0, 120.0, 400.0] {
            let block = lay_out(&text, max, ten);
            assert!(block.lines.iter().all(|line| line.width() <= max), "{max}");
            let kept: String =
                block.lines.iter().flat_map(|line| &line.runs).map(|run| &text[run.bytes.clone()]).collect();
            let solid = |text: &str| text.replace(' ', "");
            assert_eq!(solid(&kept), solid(&text), "{max}");
        }
    }

    #[test]
    fn runs_of_a_link_have_the_whole_address() {
        let text = "go https://a.bc/c now";
        let block = lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten);
        let pieces: Vec<_> =
            block.lines[0].runs.iter().map(|run| (&text[run.bytes.clone()], run.link.is_some())).collect();
        assert_eq!(pieces, [("go ", false), ("https://a.bc/c", true), (" now", false)]);
        // Each piece of an address that is broken over lines has the whole address.
        let block = lay_out_formatted(&Formatted::parse("https://a.bc/cdefgh"), 70.0, styled_ten);
        assert!(block.lines.len() > 1);
        assert!(block.lines.iter().flat_map(|line| &line.runs).all(|run| run.link == Some(0..19)));
    }

    #[test]
    fn truncates_with_an_ellipsis() {
        assert_eq!(fitted("abcdef", 60.0, ten), "abcdef");
        assert_eq!(fitted("abcdef", 40.0, ten), "abc…");
        assert_eq!(fitted("ab cdef", 40.0, ten), "ab…");
        assert_eq!(fitted("abcdef", 0.0, ten), "…");
        assert_eq!(fitted_name("Maximilian (@max)", 130.0, ten), "Maxim… (@max)");
        assert_eq!(fitted_name("Max (@max)", 130.0, ten), "Max (@max)");
        assert_eq!(fitted_name("Maximilian (@max)", 60.0, ten), "Maxim…");
        assert_eq!(fitted_name("Maximilian", 60.0, ten), "Maxim…");
    }

    /// Returns the runs of a text on one line, as they are seen, and the links among them.
    fn seen(text: &str) -> (Vec<&str>, Vec<&str>) {
        let block = lay_out_formatted(&Formatted::parse(text), 10_000.0, styled_ten);
        let line = &block.lines[0];
        let of = |run: &Run| &text[run.bytes.clone()];
        let links = line.runs.iter().filter(|run| run.link.is_some()).map(of).collect();
        (line.runs.iter().map(of).collect(), links)
    }

    #[test]
    fn runs_are_in_visual_order() {
        let cases: &[(&str, &[&str])] = &[
            ("plain https://a.bc/c text", &["plain ", "https://a.bc/c", " text"]),
            ("ראה https://a.bc/c עכשיו", &[" עכשיו", "https://a.bc/c", "ראה "]),
            ("انظر https://a.bc/c، ثم", &["، ثم", "https://a.bc/c", "انظر "]),
            ("see שלום https://a.bc/c", &["see ", "שלום", " ", "https://a.bc/c"]),
            ("מספר 123 כאן", &[" כאן", "123", "מספר "]),
        ];
        for (text, expected) in cases {
            assert_eq!(seen(text).0, *expected, "{text}");
            assert!(seen(text).1.iter().all(|link| *link == "https://a.bc/c"), "{text}");
        }
        assert!(lay_out("مرحبا", 1000.0, ten).lines[0].is_rtl);
        assert!(lay_out("123 שלום", 1000.0, ten).lines[0].is_rtl);
        assert!(!lay_out("one שלום", 1000.0, ten).lines[0].is_rtl);
    }

    #[test]
    fn code_and_mentions_are_isolated() {
        let mut message = Formatted::parse("`ls;` ראה @bob!\n```\nשם = 1;\n```");
        message.mark_mentions(&[(2, "bob")]);
        let lines = lay_out_formatted(&message, 1000.0, styled_ten).lines;
        let seen = Vec::from_iter(lines[0].runs.iter().map(|run| &message.text[run.bytes.clone()]));
        assert_eq!((seen, lines[0].is_rtl, lines[2].is_rtl), (vec!["!", "@bob", " ראה ", "ls;"], true, false));
    }

    #[test]
    fn list_items_hang_and_table_columns_align() {
        let message = Formatted::parse("- aaa bbb ccc ddd eee\nn|text\n-|-\n100|aaa bbb ccc ddd");
        let draw = |line: &TextLine| {
            line.runs.iter().fold(String::new(), |row, run| {
                format!("{row:0$}{1}", (line.inset + run.left) as usize / 10, &message.text[run.bytes.clone()])
            })
        };
        let drawn = Vec::from_iter(lay_out_formatted(&message, 160.0, styled_ten).lines.iter().map(draw));
        assert_eq!(drawn, ["- aaa bbb ccc", "  ddd eee", "n    text", "100  aaa bbb ccc", "     ddd"]);
    }

    #[test]
    fn hit_testing_follows_visual_order() {
        // On the screen, the link comes first, then a word, then three letters that are read from the right.
        let text = "www.a.org i שלו";
        let block = lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten);
        let line = &block.lines[0];
        assert_eq!(line.run_at(5.0).unwrap().bytes, 0..9);
        let check = |x: f64, expected: &str| assert_eq!(&text[line.caret(text, x, styled_ten)..], expected, "{x}");
        check(-3.0, "www.a.org i שלו");
        check(14.0, "ww.a.org i שלו");
        check(119.0, "שלו");
        check(149.0, "שלו");
        check(126.0, "ו");
        check(121.0, "");
        let part = text.find("ש").unwrap()..text.find("ו").unwrap();
        assert_eq!(line.stripes(text, &part, styled_ten), [(130.0, 20.0)]);
        assert_eq!(line.stripes(text, &(6..12), styled_ten), [(60.0, 30.0), (90.0, 30.0)]);
        assert_eq!(line.stripes(text, &(3..3), styled_ten), []);
        // In a text that is read from the right, a link is to the left of the words before it.
        let text = "של http://a.bc";
        let line = &lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten).lines[0];
        assert!(line.run_at(5.0).unwrap().link.is_some());
        assert!(line.run_at(125.0).unwrap().link.is_none());
        assert!(lay_out("", 10.0, ten).lines[0].run_at(0.0).is_none());
        assert_eq!(lay_out("", 10.0, ten).lines[0].caret("", 5.0, styled_ten), 0);
    }

    #[test]
    fn finds_the_word_at_a_position() {
        let word = |at| &"so, well-known שלום."[word_at("so, well-known שלום.", at)];
        assert_eq!([word(0), word(1), word(2), word(5), word(16), word(100)], ["so", "so", ",", "well", "שלום", "."]);
        assert_eq!(word_at("", 0), 0..0);
    }

    #[test]
    fn styles_have_their_own_widths_and_code_has_a_header() {
        let message = Formatted::parse("aa **bb** cc\n```\nx\n```");
        let block = lay_out_formatted(&message, 80.0, |style, text| ten(text) * if style.is_bold { 2.0 } else { 1.0 });
        let lines: Vec<_> =
            block.lines.iter().map(|line| (&message.text[line.bytes.clone()], line.width(), line.is_header)).collect();
        assert_eq!(lines, [("aa bb", 70.0, false), ("cc", 20.0, false), ("", 0.0, true), ("x", 10.0, false)]);
    }
}
