//! The layout of a field's text. Positions are byte offsets in the text, and pixels are measured from the text's left
//! edge.

use std::ops::Range;

use client_core::layout::{TextLine, lay_out, prefix};

use crate::look::paint::{self, PLAIN, Rect, run_width};
use crate::look::{Palette, Rgb, sizes};

/// Size of the blocks into which a long text is divided. A draft may be a megabyte long, so only the block with the
/// caret and its two neighbours are laid out.
const BLOCK_BYTES: usize = 2048;

/// The symbol that is shown in place of each character of a password.
const BULLET: &str = "•";

#[derive(Default)]
pub(super) struct Lines {
    /// The part of the text that is laid out, or the bullets that stand for a password.
    shown: String,
    /// The byte offset in the whole text at which `shown` begins.
    start: usize,
    /// For a password, the byte offset in the real text of each character, followed by the text's length.
    bullets: Option<Vec<usize>>,
    lines: Vec<TextLine>,
    width: f64,
}

impl Lines {
    pub(super) fn wrapped(text: &str, caret: usize, width: i32) -> Self {
        let block = caret / BLOCK_BYTES;
        let [start, end] = [block.saturating_sub(1), block + 2].map(|at| text.floor_char_boundary(at * BLOCK_BYTES));
        Self { start, ..Self::new(text[start..end].to_owned(), width, width.max(1).into()) }
    }

    pub(super) fn single(text: &str, is_concealed: bool, width: i32) -> Self {
        let bullets = is_concealed.then(|| text.char_indices().map(|(at, _)| at).chain([text.len()]).collect());
        let shown = if is_concealed { BULLET.repeat(text.chars().count()) } else { text.to_owned() };
        Self { bullets, ..Self::new(shown, width, f64::MAX) }
    }

    fn new(shown: String, width: i32, wrap_at: f64) -> Self {
        Self {
            lines: lay_out(&shown, wrap_at, |text| PLAIN.width(text)).lines,
            shown,
            width: width.into(),
            ..Self::default()
        }
    }

    /// Number of lines, at least one.
    pub(super) fn count(&self) -> usize {
        self.lines.len()
    }

    /// The part of the text that is laid out, and the byte offset at which it begins.
    pub(super) fn laid_out(&self) -> (usize, &str) {
        (self.start, &self.shown)
    }

    fn to_shown(&self, at: usize) -> usize {
        match &self.bullets {
            Some(bullets) => bullets.partition_point(|&one| one < at) * BULLET.len(),
            None => at.saturating_sub(self.start).min(self.shown.len()),
        }
    }

    fn to_text(&self, at: usize) -> usize {
        self.bullets.as_ref().map_or(self.start + at, |bullets| bullets[at / BULLET.len()])
    }

    fn left(&self, line: &TextLine) -> f64 {
        if line.is_rtl { self.width - line.width() } else { 0.0 }
    }

    pub(super) fn is_rtl(&self, index: usize) -> bool {
        self.lines[index].is_rtl
    }

    /// The first and the last position on a line.
    pub(super) fn ends(&self, index: usize) -> (usize, usize) {
        let end = self
            .lines
            .get(index + 1)
            .map_or(self.shown.len(), |next| self.shown.floor_char_boundary(next.bytes.start - 1));
        (self.to_text(self.lines[index].bytes.start), self.to_text(end))
    }

    /// Returns the line index and x coordinate of a caret at the byte offset `at`. Where the text changes direction,
    /// the caret is placed next to the preceding letter.
    pub(super) fn locate(&self, at: usize) -> (usize, i32) {
        let at = self.to_shown(at);
        let index = self.lines.partition_point(|line| line.bytes.start <= at).saturating_sub(1);
        let line = &self.lines[index];
        let upto = |from: usize| PLAIN.width(&prefix(&self.shown[from..], at.saturating_sub(from)));
        let runs = line.runs.iter().filter(|run| (run.bytes.start..=run.bytes.end).contains(&at));
        let x = match runs.min_by_key(|run| run.bytes.start) {
            Some(run) if run.is_rtl => run.left + run.width - upto(run.bytes.start),
            Some(run) => run.left + upto(run.bytes.start),
            // The caret is in the trailing spaces of the line, which belong to no run.
            None if line.is_rtl => -upto(line.bytes.end),
            None => line.width() + upto(line.bytes.end),
        };
        (index, (self.left(line) + x).round() as i32)
    }

    /// Returns the byte offset that is nearest to the pixel `x` on the line `index`. An index above or below the text
    /// yields its start or end.
    pub(super) fn position(&self, index: i32, x: i32) -> usize {
        let Ok(index) = usize::try_from(index) else { return self.start };
        let Some(line) = self.lines.get(index) else { return self.to_text(self.shown.len()) };
        let x = f64::from(x) - self.left(line);
        let is_beyond = if line.is_rtl { x < 0.0 } else { x > line.width() };
        if is_beyond { self.ends(index).1 } else { self.to_text(line.caret(&self.shown, x, run_width)) }
    }

    /// Draws a zigzag below a part of the text, on the lines that [`Lines::draw`] draws.
    pub(super) fn underline(&self, first: usize, area: Rect, part: Range<usize>, rgb: Rgb) {
        let part = self.to_shown(part.start)..self.to_shown(part.end);
        for (line, top) in self.lines.iter().skip(first).zip((area.y..area.y + area.h).step_by(sizes::LINE as usize)) {
            for (from, width) in line.stripes(&self.shown, &part, run_width) {
                let left = area.x + (self.left(line) + from).round() as i32;
                for x in (0..width as i32).step_by(2) {
                    paint::fill(Rect::new(left + x, top + sizes::LINE - 3 + x / 2 % 2, 2, 1), rgb);
                }
            }
        }
    }

    /// Draws the lines from `first` on that fit into `area`.
    pub(super) fn draw(&self, first: usize, area: Rect, selection: Range<usize>, palette: &Palette) {
        let selection = self.to_shown(selection.start)..self.to_shown(selection.end);
        for (line, top) in self.lines.iter().skip(first).zip((area.y..area.y + area.h).step_by(sizes::LINE as usize)) {
            let x = |along: f64| area.x + (self.left(line) + along).round() as i32;
            let letters = |rgb| {
                for run in &line.runs {
                    paint::run(
                        &self.shown[run.bytes.clone()],
                        run.style,
                        run.is_rtl,
                        x(run.left),
                        top + PLAIN.baseline(sizes::LINE),
                        rgb,
                    );
                }
            };
            letters(palette.text);
            for (from, width) in line.stripes(&self.shown, &selection, run_width) {
                paint::selected(Rect::new(x(from), top, x(from + width) - x(from), sizes::LINE), palette, letters);
            }
        }
    }
}
