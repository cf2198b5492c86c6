//! The text of a message: where each of its lines is, and how they are drawn.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use client_core::app::strings;
use client_core::format::{BlockKind, Formatted, SpanKind, Style};
use client_core::layout::{Layout, TextLine, lay_out_formatted};
use fltk::draw;
use wire::v2::item::is_mentioned;

use crate::look::paint::{self, PLAIN, Rect, SMALL};
use crate::look::{Palette, Rgb, sizes};

/// Space that sets a code block, a quote or a table off from its neighbours.
const BLOCK_GAP: i32 = 6;

/// Space between the last line of code and the bottom of its box.
const CODE_FOOT: i32 = 8;

/// Width of the bar beside a quote.
const QUOTE_BAR: i32 = 3;

/// A text that was broken into lines.
pub(super) struct Text {
    /// The text without its markup, to which the byte ranges of the layout refer.
    pub(super) shown: String,
    pub(super) layout: Layout,
    /// Distance from the top of the text to that of each line.
    tops: Vec<i32>,
}

/// What drawing a text depends on, besides its layout.
pub(super) struct Look<'a> {
    pub(super) palette: &'a Palette,
    /// Colours of secondary text and of links in this bubble.
    pub(super) dim: Rgb,
    pub(super) link: Rgb,
    /// The user whose mentions are highlighted; `None` in the user's own messages.
    pub(super) reader: Option<u64>,
    /// The selected bytes.
    pub(super) selected: Range<usize>,
    /// The code whose button says that it was copied.
    pub(super) copied: Option<&'a str>,
}

impl Look<'_> {
    fn is_for_reader(&self, user: u64) -> bool {
        self.reader.is_some_and(|reader| is_mentioned(&[user], reader))
    }

    fn colour(&self, kind: SpanKind) -> Rgb {
        match kind {
            SpanKind::Mention(user) if self.is_for_reader(user) => self.palette.warning_text,
            SpanKind::Mention(_) | SpanKind::Link => self.link,
            SpanKind::Text | SpanKind::Code => self.palette.text,
        }
    }
}

fn is_set_off(line: &TextLine) -> bool {
    matches!(line.block.kind, BlockKind::Code | BlockKind::Quote | BlockKind::Table)
}

/// Whether two consecutive lines are in the same code block, quote or table, or both in none.
fn belong_together(above: &TextLine, below: &TextLine) -> bool {
    if is_set_off(above) || is_set_off(below) { above.block.kind == below.block.kind && !below.is_header } else { true }
}

/// Space below the last line of a block that belongs to that block.
fn foot(last: &TextLine) -> i32 {
    if last.block.kind == BlockKind::Code { CODE_FOOT } else { 0 }
}

impl Text {
    /// Lays out up to `lines_max` lines of a message, or a placeholder if that panics. The message is on disk, so a bug
    /// would otherwise end the program at every start, for everybody in the room.
    pub(super) fn new(
        parse: impl Fn() -> Formatted,
        width: i32,
        lines_max: usize,
        measure: fn(Style, &str) -> f64,
    ) -> Self {
        let with_layout = |formatted: Formatted| {
            let layout = lay_out_formatted(&formatted, f64::from(width), measure);
            (formatted.text, layout)
        };
        let (shown, mut layout) = catch_unwind(AssertUnwindSafe(|| with_layout(parse())))
            .unwrap_or_else(|_| with_layout(Formatted::plain(strings::CANNOT_BE_SHOWN.tr())));
        layout.lines.truncate(lines_max);

        let mut tops = Vec::new();
        let mut top = 0;
        for block in layout.lines.chunk_by(belong_together) {
            for _ in block {
                tops.push(top);
                top += sizes::LINE;
            }
            top += foot(&block[0]) + BLOCK_GAP;
        }
        Self { shown, layout, tops }
    }

    /// Distance from the top of the text to the line that could follow it.
    pub(super) fn height(&self) -> i32 {
        let Some((top, last)) = self.tops.last().zip(self.layout.lines.last()) else { return 0 };
        top + sizes::LINE + if last.block.kind == BlockKind::Code { CODE_FOOT + sizes::GAP } else { 0 }
    }

    /// The line at a distance from the top of the text. The space between blocks counts as the line above it.
    pub(super) fn line_at(&self, y: i32) -> Option<&TextLine> {
        let index = self.tops.partition_point(|&top| top <= y).checked_sub(1)?;
        self.layout.lines.get(index).filter(|_| y < self.height())
    }

    /// Draws the text in the timeline at `window`. `area` is the place of its first line, and `left_of` gives the distance
    /// from the left edge of the timeline to a line.
    pub(super) fn draw(&self, area: Rect, window: Rect, left_of: impl Fn(&TextLine) -> f64, look: &Look<'_>) {
        // Most lines of a long message are outside the window.
        let first = self.tops.partition_point(|top| area.y + top + sizes::LINE + CODE_FOOT <= window.y);
        let end = self.tops.partition_point(|top| area.y + top < window.y + window.h).max(first);
        let mut index = first;
        for block in self.layout.lines[first..end].chunk_by(belong_together) {
            let top = area.y + self.tops[index];
            let h = block.len() as i32 * sizes::LINE + foot(&block[0]);
            if block[0].block.kind == BlockKind::Code {
                // Where the window cuts the block, its box must not look as if it ended.
                let above = if block[0].is_header { 0 } else { sizes::FIELD_RADIUS };
                let frame = Rect { y: top - above, h: h + above, ..area };
                paint::rounded(frame, sizes::FIELD_RADIUS, look.palette.surface);
            }
            for (line, at) in block.iter().zip(0..) {
                let strip = Rect { y: top + at * sizes::LINE, ..area };
                self.draw_decoration(line, strip, look);
                let clip =
                    if line.block.kind == BlockKind::Code { Rect { x: area.x, w: area.w, ..window } } else { window };
                draw::push_clip(clip.x, clip.y, clip.w, clip.h);
                self.draw_line(line, f64::from(window.x) + left_of(line), strip.y, look);
                draw::pop_clip();
            }
            index += block.len();
        }
    }

    /// Draws the rule of a table, the bar of a quote, or the button of a code block.
    fn draw_decoration(&self, line: &TextLine, strip: Rect, look: &Look<'_>) {
        match line.block.kind {
            BlockKind::Table if line.has_rule => paint::horizontal(strip.x, strip.y, strip.w, look.palette.surface),
            BlockKind::Quote => {
                let x = if line.is_rtl { strip.x + strip.w - QUOTE_BAR } else { strip.x };
                paint::fill(Rect { x, w: QUOTE_BAR, ..strip }, look.dim);
            }
            BlockKind::Code if line.is_header => {
                // A shortened message has only the beginning of its last block.
                let is_last = self.layout.lines.last().is_some_and(|last| last.block.range == line.block.range);
                let shown = &self.shown[line.block.range.clone()];
                let is_copied = look.copied.is_some_and(|code| code == shown || (is_last && code.starts_with(shown)));
                let label = if is_copied { strings::COPIED.tr() } else { strings::COPY_CODE.tr() };
                let w = SMALL.width(label).ceil() as i32 + 10;
                paint::line(
                    label,
                    Rect { x: strip.x + strip.w - w, y: strip.y + 2, w, ..strip },
                    SMALL,
                    look.palette.accent,
                );
            }
            BlockKind::Text | BlockKind::Item { .. } | BlockKind::Table | BlockKind::Code => {}
        }
    }

    fn draw_line(&self, line: &TextLine, left: f64, top: i32, look: &Look<'_>) {
        for run in &line.runs {
            let ground = match run.style.kind {
                SpanKind::Code if line.block.kind != BlockKind::Code => look.palette.surface,
                SpanKind::Mention(user) if look.is_for_reader(user) => look.palette.warning,
                _ => continue,
            };
            let place = Rect::new((left + run.left) as i32, top + 1, run.width.ceil() as i32 + 2, sizes::LINE - 1);
            paint::rounded(place, 4, ground);
        }

        let start = (left, top + PLAIN.baseline(sizes::LINE));
        self.draw_runs(line, start, |kind| look.colour(kind));
        if look.selected.is_empty() {
            return;
        }
        for (from, width) in line.stripes(&self.shown, &look.selected, paint::run_width) {
            let to = (left + from + width).round() as i32;
            let from = (left + from).round() as i32;
            let stripe = Rect::new(from, top, to - from, sizes::LINE);
            paint::selected(stripe, look.palette, |rgb| self.draw_runs(line, start, |_| rgb));
        }
    }

    /// Draws the letters of a line from its left edge on.
    fn draw_runs(&self, line: &TextLine, (left, baseline): (f64, i32), colour: impl Fn(SpanKind) -> Rgb) {
        for run in &line.runs {
            let x = (left + run.left).round() as i32;
            let rgb = colour(run.style.kind);
            paint::run(&self.shown[run.bytes.clone()], run.style, run.is_rtl, x, baseline, rgb);
            if run.link.is_some() {
                paint::horizontal(x, baseline + 2, run.width.round() as i32, rgb);
            }
            if run.style.is_struck {
                paint::horizontal(x, baseline - sizes::TEXT / 3, run.width.round() as i32, rgb);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_whose_layout_panics_becomes_a_placeholder() {
        let measure = |_, text: &str| if text == "fatal" { panic!("a bug") } else { 1.0 };
        let text = Text::new(|| Formatted::parse("fatal"), 100, usize::MAX, measure);
        assert_eq!((&*text.shown, text.layout.lines.len()), (strings::CANNOT_BE_SHOWN.tr(), 1));
    }

    #[test]
    fn quotes_and_code_are_set_off_from_their_neighbours() {
        let text = Text::new(|| Formatted::parse("a\nb\n> c\n> d\n```\ne\n```\nf"), 100, usize::MAX, |_, _| 1.0);
        let gaps = Vec::from_iter(text.tops.windows(2).map(|pair| pair[1] - pair[0] - sizes::LINE));
        assert_eq!(gaps, [0, BLOCK_GAP, 0, BLOCK_GAP, 0, CODE_FOOT + BLOCK_GAP]);
        assert_eq!(text.line_at(text.height() - 1).map(|line| &text.shown[line.bytes.clone()]), Some("f"));
        assert!(text.line_at(-1).is_none() && text.line_at(text.height()).is_none());
    }
}
