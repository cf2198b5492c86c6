//! Text layout: line breaking and bidirectional ordering.
//!
//! Lines break where Unicode allows it (UAX 14), so text without spaces wraps too. A word that is too long for a line
//! is broken between graphemes. Lines are ranges of the message, so nothing is copied.
//!
//! A line with mixed directions has several runs, in visual order (UAX 9). Bidirectional overrides are ignored, so they
//! cannot be used for spoofing.

use std::ops::Range;

use crate::format::{BlockKind, Formatted, SpanKind, Style};
use crate::sanitize::is_direction;
use textwrap::WordSeparator;
use unicode_bidi::{BidiClass, BidiDataSource, HardcodedBidiData, Level, ParagraphBidiInfo};
use unicode_segmentation::UnicodeSegmentation;

/// Part of a line that is drawn at once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// Range of the message, in bytes.
    pub bytes: Range<usize>,
    /// Range of the whole URL, if the run is part of one.
    pub link: Option<Range<usize>>,
    pub style: Style,
    /// True if the letters go from right to left.
    pub is_rtl: bool,
}

/// One line of a message.
#[derive(Debug, Clone, PartialEq)]
pub struct TextLine {
    /// Range of the line in the text that was laid out, in bytes.
    pub bytes: Range<usize>,
    /// Runs from left to right, as they are seen.
    pub runs: Vec<Run>,
    /// Width of the line, in pixels.
    pub width: f64,
    /// True if the paragraph is read from right to left.
    pub is_rtl: bool,
    /// Kind and bytes of the block that the line is in.
    pub block: (BlockKind, Range<usize>),
    /// True for the empty line on top of a code block, which holds its button.
    pub is_header: bool,
}

/// Space before the lines of a quote, and on both sides of those of a code block.
pub const INSET: f64 = 10.0;

/// Width of a line of a code block, at least.
const CODE_WIDTH_MIN: f64 = 80.0;

impl TextLine {
    /// Distance from the edge of the text to this line.
    pub fn inset(&self) -> f64 {
        if self.block.0 == BlockKind::Text { 0.0 } else { INSET }
    }

    /// Returns the runs from left to right, each with its left edge and its width.
    pub fn placed(&self, text: &str, measure: impl Fn(Style, &str) -> f64) -> impl Iterator<Item = (&Run, f64, f64)> {
        self.runs.iter().scan(0.0, move |right, run| {
            let width = if self.runs.len() > 1 { measure(run.style, &text[run.bytes.clone()]) } else { self.width };
            *right += width;
            Some((run, *right - width, width))
        })
    }

    /// Finds the run at a distance from the line's left edge.
    pub fn run_at(&self, text: &str, x: f64, measure: impl Fn(Style, &str) -> f64) -> Option<&Run> {
        self.placed(text, measure).find(|&(_, left, width)| (left..left + width).contains(&x)).map(|(run, ..)| run)
    }

    /// Finds the position between two letters that is nearest to a distance from the line's left edge.
    pub fn caret(&self, text: &str, x: f64, measure: impl Fn(Style, &str) -> f64) -> usize {
        let mut nearest = self.bytes.start;
        for (run, left, width) in self.placed(text, &measure) {
            let (piece, along) = (&text[run.bytes.clone()], if run.is_rtl { left + width - x } else { x - left });
            let ends: Vec<_> = piece.grapheme_indices(true).map(|(at, _)| at).chain([piece.len()]).collect();
            let before = ends.partition_point(|&end| measure(run.style, &piece[..end]) <= along);
            let (before, after) = (ends[before.saturating_sub(1)], ends[before.min(ends.len() - 1)]);
            let is_after = along - measure(run.style, &piece[..before]) > measure(run.style, &piece[..after]) - along;
            nearest = run.bytes.start + if is_after { after } else { before };
            if x < left + width {
                break;
            }
        }
        nearest
    }

    /// Left edges and widths of a part of the text on this line.
    pub fn stripes(&self, text: &str, part: &Range<usize>, measure: impl Fn(Style, &str) -> f64) -> Vec<(f64, f64)> {
        let stripe = |(run, left, width): (&Run, f64, f64)| {
            let (start, end) = (part.start.max(run.bytes.start), part.end.min(run.bytes.end));
            if start >= end {
                return None;
            }
            let upto =
                |end: usize| if end == run.bytes.end { width } else { measure(run.style, &text[run.bytes.start..end]) };
            let (from, to) = (upto(start), upto(end));
            Some((left + if run.is_rtl { width - to } else { from }, to - from))
        };
        self.placed(text, &measure).filter_map(stripe).collect()
    }
}

/// Message that was broken into lines.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Block {
    pub lines: Vec<TextLine>,
    /// Width of the widest line, in pixels.
    pub width: f64,
}

/// Breaks a plain text into lines of at most `max` pixels. `measure` returns the width of a text.
pub fn lay_out(text: &str, max: f64, measure: impl Fn(&str) -> f64) -> Block {
    lay_out_formatted(&Formatted::plain(text), max, |_, text| measure(text))
}

/// Like [`lay_out`], for a message with styles.
pub fn lay_out_formatted(message: &Formatted, max: f64, measure: impl Fn(Style, &str) -> f64) -> Block {
    let (text, mut laid_out) = (&message.text, Block::default());
    let width_of = |range: Range<usize>| message.parts(range).map(|(part, style, _)| measure(style, &text[part])).sum();
    for block in &message.blocks {
        let (mut start, of) = (block.range.start, (block.kind, block.range.clone()));
        let insets = match block.kind {
            BlockKind::Text => 0.0,
            BlockKind::Quote => INSET,
            BlockKind::Code => 2.0 * INSET,
        };
        if block.kind == BlockKind::Code {
            let (bytes, block) = (start..start, of.clone());
            laid_out.lines.push(TextLine {
                bytes,
                runs: Vec::new(),
                width: 0.0,
                is_rtl: false,
                block,
                is_header: true,
            });
            laid_out.width = laid_out.width.max(CODE_WIDTH_MIN.min(max));
        }
        for paragraph in text[block.range.clone()].split('\n') {
            let (shown, in_text) = (paragraph.trim_end(), |range: Range<usize>| start + range.start..start + range.end);
            let order = Order::of(shown);
            for range in wrap_paragraph(shown, max - insets, |range| width_of(in_text(range))) {
                let mut runs = Vec::new();
                for (run, is_rtl) in order.runs(range.clone()) {
                    let first = runs.len();
                    runs.extend(message.parts(in_text(run)).map(|(bytes, style, whole)| Run {
                        bytes,
                        link: (style.kind == SpanKind::Link).then_some(whole),
                        style,
                        is_rtl,
                    }));
                    if is_rtl {
                        runs[first..].reverse();
                    }
                }
                let width = runs.iter().map(|run| measure(run.style, &text[run.bytes.clone()])).sum();
                laid_out.width = laid_out.width.max(width + insets);
                let (bytes, is_rtl) = (in_text(range), order.has_rtl_direction());
                laid_out.lines.push(TextLine { bytes, runs, width, is_rtl, block: of.clone(), is_header: false });
            }
            start += paragraph.len() + 1;
        }
    }
    laid_out
}

/// Visual order of a paragraph's runs.
enum Order<'t> {
    /// The whole paragraph is read from left to right, as most are.
    Plain,
    Mixed(ParagraphBidiInfo<'t>),
}

impl<'t> Order<'t> {
    fn of(paragraph: &'t str) -> Self {
        if paragraph.chars().any(has_rtl_direction) {
            Self::Mixed(ParagraphBidiInfo::new_with_data_source(&NoBidiOverrides, paragraph, None))
        } else {
            Self::Plain
        }
    }

    fn has_rtl_direction(&self) -> bool {
        matches!(self, Self::Mixed(info) if info.paragraph_level.is_rtl())
    }

    /// Returns the runs of a line from left to right, and whether each is read from right to left.
    fn runs(&self, line: Range<usize>) -> Vec<(Range<usize>, bool)> {
        match self {
            _ if line.is_empty() => Vec::new(),
            Self::Plain => vec![(line, false)],
            Self::Mixed(info) => {
                let (levels, runs) = info.visual_runs(line);
                let is_rtl = |run: &Range<usize>| levels.get(run.start).is_some_and(Level::is_rtl);
                runs.into_iter().map(|run| (run.clone(), is_rtl(&run))).collect()
            }
        }
    }
}

/// Unicode's bidi classes, except that bidirectional overrides are ignored and only line feeds end a paragraph.
struct NoBidiOverrides;

impl BidiDataSource for NoBidiOverrides {
    fn bidi_class(&self, c: char) -> BidiClass {
        match HardcodedBidiData.bidi_class(c) {
            _ if is_direction(c) && !matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}') => BidiClass::BN,
            BidiClass::B => BidiClass::WS,
            class => class,
        }
    }
}

/// Whether a letter is written from right to left.
fn has_rtl_direction(c: char) -> bool {
    !c.is_ascii() && matches!(HardcodedBidiData.bidi_class(c), BidiClass::R | BidiClass::AL)
}

/// Breaks a paragraph into lines. `measure` returns the width of a range of it.
fn wrap_paragraph(paragraph: &str, max: f64, measure: impl Fn(Range<usize>) -> f64) -> Vec<Range<usize>> {
    // Most paragraphs fit into one line. Longer ones than this are not measured as a whole.
    const AT_ONCE: usize = 400;
    if paragraph.len() <= AT_ONCE && measure(0..paragraph.len()) <= max {
        return std::iter::once(0..paragraph.len()).collect();
    }
    let mut lines = Vec::new();
    let (mut start, mut end, mut width) = (0, 0, 0.0);
    for word in WordSeparator::UnicodeBreakProperties.find_words(paragraph) {
        let begin = end_of_space(paragraph, end);
        let (gap, length) = (measure(end..begin), measure(begin..begin + word.word.len()));
        if width > 0.0 && width + gap + length > max {
            lines.push(start..end);
            (start, width) = (begin, 0.0);
        } else {
            width += gap;
        }
        let finish = begin + word.word.len();
        if length > max {
            // No line is wide enough, so the word is broken between letters.
            let mut piece = begin;
            for (at, letter) in word.word.grapheme_indices(true) {
                let wide = measure(begin + at..begin + at + letter.len());
                if width > 0.0 && width + wide > max {
                    lines.push(start.min(piece)..begin + at);
                    (start, piece, width) = (begin + at, begin + at, 0.0);
                }
                width += wide;
            }
        } else {
            width += length;
        }
        end = finish;
    }
    lines.push(start..end);
    lines
}

/// End of the spaces that begin at `from`.
fn end_of_space(text: &str, from: usize) -> usize {
    from + text[from..].len() - text[from..].trim_start_matches(' ').len()
}

/// Finds the word, or the characters between two words, at a position of a text.
pub fn word_at(text: &str, at: usize) -> Range<usize> {
    let words = text.split_word_bound_indices().map(|(start, word)| start..start + word.len());
    words.take_while(|word| word.start <= at).last().unwrap_or(0..0)
}

/// Shortens a text to `max` pixels, with an ellipsis if something is left out.
pub fn fitted(text: &str, max: f64, measure: impl Fn(&str) -> f64) -> String {
    if measure(text) <= max {
        return text.to_owned();
    }
    let ends: Vec<_> = text.grapheme_indices(true).map(|(at, _)| at).collect();
    let cut = |at: usize| format!("{}…", text[..ends[at]].trim_end());
    let fits = ends.partition_point(|&end| measure(&format!("{}…", text[..end].trim_end())) <= max);
    cut(fits.saturating_sub(1))
}

/// Shortens a name to `max` pixels. The user name in brackets at its end is left out last, since it distinguishes
/// people.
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
    use crate::format::links;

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
            ("ab cdefghij", 40.0, &["ab", "cdef", "ghij"]),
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
            assert!(block.lines.iter().all(|line| line.width <= max), "{max}");
            let kept: String =
                block.lines.iter().flat_map(|line| &line.runs).map(|run| &text[run.bytes.clone()]).collect();
            let solid = |text: &str| text.replace(' ', "");
            assert_eq!(solid(&kept), solid(&text), "{max}");
        }
    }

    #[test]
    fn links_exclude_trailing_punctuation() {
        let found = |text: &str| links(text).into_iter().map(|link| text[link].to_owned()).collect::<Vec<_>>();
        assert_eq!(found("see https://a.b/c?d=e, (http://x.y). https:// http"), ["https://a.b/c?d=e", "http://x.y"]);
        assert_eq!(found("https://en.org/a_(b) \"http://q.r\""), ["https://en.org/a_(b)", "http://q.r"]);
        let text = "go https://a.b/c now";
        let block = lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten);
        let pieces: Vec<_> =
            block.lines[0].runs.iter().map(|run| (&text[run.bytes.clone()], run.link.is_some())).collect();
        assert_eq!(pieces, [("go ", false), ("https://a.b/c", true), (" now", false)]);
        // Each piece of an address that is broken over lines has the whole address.
        let block = lay_out_formatted(&Formatted::parse("https://a.b/cdefgh"), 70.0, styled_ten);
        assert!(block.lines.len() > 1);
        assert!(block.lines.iter().flat_map(|line| &line.runs).all(|run| run.link == Some(0..18)));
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
            ("plain https://a.b/c text", &["plain ", "https://a.b/c", " text"]),
            ("ראה https://a.b/c עכשיו", &[" עכשיו", "https://a.b/c", "ראה "]),
            ("انظر https://a.b/c، ثم", &["، ثم", "https://a.b/c", "انظر "]),
            ("see שלום https://a.b/c", &["see ", "שלום", " ", "https://a.b/c"]),
            ("מספר 123 כאן", &[" כאן", "123", "מספר "]),
        ];
        for (text, expected) in cases {
            assert_eq!(seen(text).0, *expected, "{text}");
            assert!(seen(text).1.iter().all(|link| *link == "https://a.b/c"), "{text}");
        }
        assert!(lay_out("مرحبا", 1000.0, ten).lines[0].is_rtl);
        assert!(lay_out("123 שלום", 1000.0, ten).lines[0].is_rtl);
        assert!(!lay_out("one שלום", 1000.0, ten).lines[0].is_rtl);
    }

    #[test]
    fn bidi_controls_end_links_and_are_ignored() {
        for c in ['\u{202e}', '\u{202a}', '\u{2066}', '\u{2069}', '\u{200f}', '\u{61c}'] {
            let text = format!("https://a.b/{c}gpj.exe");
            assert_eq!(seen(&text).1, ["https://a.b/"], "{c:?}");
            let shown: String = seen(&text).0.concat();
            assert_eq!(shown, text, "{c:?}");
        }
        let text = "a\u{202e}bc ש\u{202c}d";
        assert_eq!(seen(text).0.concat(), text);
    }

    #[test]
    fn hit_testing_follows_visual_order() {
        // On the screen, the link comes first, then a space, then three letters that are read from the right.
        let text = "https://a.b שלו";
        let block = lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten);
        let line = &block.lines[0];
        assert_eq!(line.run_at(text, 5.0, styled_ten).unwrap().bytes, 0..11);
        let check = |x: f64, expected: &str| assert_eq!(&text[line.caret(text, x, styled_ten)..], expected, "{x}");
        check(-3.0, "https://a.b שלו");
        check(14.0, "ttps://a.b שלו");
        check(119.0, "שלו");
        check(149.0, "שלו");
        check(126.0, "ו");
        check(121.0, "");
        let part = text.find("ש").unwrap()..text.find("ו").unwrap();
        assert_eq!(line.stripes(text, &part, styled_ten), [(130.0, 20.0)]);
        assert_eq!(line.stripes(text, &(6..12), styled_ten), [(60.0, 50.0), (110.0, 10.0)]);
        assert_eq!(line.stripes(text, &(3..3), styled_ten), []);
        // In a text that is read from the right, a link is to the left of the words before it.
        let text = "של https://a.b";
        let line = &lay_out_formatted(&Formatted::parse(text), 1000.0, styled_ten).lines[0];
        assert!(line.run_at(text, 5.0, styled_ten).unwrap().link.is_some());
        assert!(line.run_at(text, 125.0, styled_ten).unwrap().link.is_none());
        assert!(lay_out("", 10.0, ten).lines[0].run_at("", 0.0, styled_ten).is_none());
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
            block.lines.iter().map(|line| (&message.text[line.bytes.clone()], line.width, line.is_header)).collect();
        assert_eq!(lines, [("aa bb", 70.0, false), ("cc", 20.0, false), ("", 0.0, true), ("x", 10.0, false)]);
    }
}
