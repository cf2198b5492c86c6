//! A formatted text, and the mentions in it.

use std::ops::Range;

use super::edges::continues_word;

/// Spans, blocks and cells after which the rest of a message is shown as typed. Each costs a client far more than a letter.
pub(super) const PARTS_MAX: usize = 1000;

/// Separates the cells of a table, so that a copy can be pasted into a spreadsheet.
pub(super) const CELL_SEPARATOR: &str = "\t";

/// A message as it is shown.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Formatted {
    /// The text without its markup. A line feed separates the blocks.
    pub text: String,
    /// The blocks, from top to bottom.
    pub blocks: Vec<Block>,
    /// The parts of the text that are not plain, ascending and disjoint.
    pub(super) spans: Vec<(Range<usize>, Style)>,
}

/// Consecutive lines of one kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// Bytes of [`Formatted::text`].
    pub range: Range<usize>,
    /// How the lines are set off.
    pub kind: BlockKind,
}

/// Kind of a [`Block`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockKind {
    /// Ordinary lines.
    Text,
    /// One line of a list. If it wraps, it is indented by the width of its marker.
    Item {
        /// Length of the marker, with the spaces before it and one after it.
        marker_bytes: usize,
    },
    /// Lines that began with `> `.
    Quote,
    /// Lines between fences.
    Code,
    /// One line for each row, with the same number of [`Formatted::cells`]. The first row is the header.
    Table,
}

/// Style of a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Style {
    /// `**bold**`, or the header of a table.
    pub is_bold: bool,
    /// `*italic*`.
    pub is_italic: bool,
    /// `~~struck~~`.
    pub is_struck: bool,
    /// What the part is.
    pub kind: SpanKind,
}

/// Meaning of a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SpanKind {
    /// Words.
    #[default]
    Text,
    /// Inline code, or a line of a code block.
    Code,
    /// A whole web or mail address that is safe to open; see [`link_target`](super::link_target).
    Link,
    /// `@` and the name of the user with this id.
    Mention(u64),
}

impl Formatted {
    /// A text without any style.
    #[must_use]
    pub fn plain(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            blocks: vec![Block { range: 0..text.len(), kind: BlockKind::Text }],
            spans: Vec::new(),
        }
    }

    /// Byte ranges of the lines of a block. Each is a paragraph with a direction of its own.
    pub fn lines(&self, block: &Block) -> impl Iterator<Item = Range<usize>> {
        self.split(block.range.clone(), "\n")
    }

    /// Byte ranges of the cells in a line of a table.
    pub fn cells(&self, line: Range<usize>) -> impl Iterator<Item = Range<usize>> {
        self.split(line, CELL_SEPARATOR)
    }

    fn split(&self, range: Range<usize>, separator: &'static str) -> impl Iterator<Item = Range<usize>> {
        self.text[range.clone()].split(separator).scan(range.start, |start, piece| {
            let range = *start..*start + piece.len();
            *start = range.end + separator.len();
            Some(range)
        })
    }

    /// Divides a range of the text into parts of one style each. Also yields the whole span that each belongs to.
    pub fn parts(&self, range: Range<usize>) -> impl Iterator<Item = (Range<usize>, Style, Range<usize>)> {
        let mut at = range.start;
        let mut next = self.spans.partition_point(|(span, _)| span.end <= range.start);
        std::iter::from_fn(move || {
            let (whole, style) = match self.spans.get(next) {
                _ if at >= range.end => return None,
                Some((span, style)) if span.start <= at => {
                    next += 1;
                    (span.clone(), *style)
                }
                later => (at..later.map_or(range.end, |(span, _)| span.start), Style::default()),
            };
            let part = at..whole.end.min(range.end);
            at = part.end;
            Some((part, style, whole))
        })
    }

    /// Gives a range another kind, if it is words of one style. Returns whether it was.
    fn mark(&mut self, range: Range<usize>, kind: SpanKind) -> bool {
        let Some((part, style, _)) = self.parts(range.clone()).next() else { return false };
        if part != range || style.kind != SpanKind::Text {
            return false;
        }
        let at = self.spans.partition_point(|(span, _)| span.end <= range.start);
        let around = if style == Style::default() { range.clone() } else { self.spans.remove(at).0 };
        let pieces = [
            (around.start..range.start, style),
            (range.clone(), Style { kind, ..style }),
            (range.end..around.end, style),
        ];
        for piece in pieces.into_iter().rev().filter(|(piece, _)| !piece.is_empty()) {
            self.spans.insert(at, piece);
        }
        true
    }

    /// Replaces the name in each mention for which `name_of` has one.
    pub fn rename_mentions<'n>(&mut self, name_of: impl Fn(u64) -> Option<&'n str>) {
        for index in 0..self.spans.len() {
            let (Range { start, end }, Style { kind: SpanKind::Mention(user), .. }) = self.spans[index] else {
                continue;
            };
            let Some(name) = name_of(user) else { continue };
            self.text.replace_range(start + 1..end, name);
            let ranges = self.spans[index..]
                .iter_mut()
                .map(|(range, _)| range)
                .chain(self.blocks.iter_mut().map(|block| &mut block.range));
            for at in ranges.flat_map(|range| [&mut range.start, &mut range.end]).filter(|at| **at >= end) {
                *at = *at - end + start + 1 + name.len();
            }
        }
    }

    /// Marks each `@` that begins a word and is followed by one of `names`, outside code and links. The longest name
    /// wins, and the case of ASCII letters makes no difference. Returns the ids of those who were found.
    pub fn mark_mentions(&mut self, names: &[(u64, &str)]) -> Vec<u64> {
        let mut found = Vec::new();
        for start in mention_starts(&self.text).take(if names.is_empty() { 0 } else { PARTS_MAX }).collect::<Vec<_>>() {
            let rest = &self.text[start + 1..];
            let is_there = |name: &str| {
                rest.split_at_checked(name.len()).is_some_and(|(typed, after)| {
                    typed.eq_ignore_ascii_case(name)
                        && !after.strip_prefix(['.', '-', '_']).unwrap_or(after).starts_with(continues_word)
                })
            };
            if let Some(&(user, name)) =
                names.iter().rev().filter(|(_, name)| is_there(name)).max_by_key(|(_, name)| name.len())
                && self.mark(start..start + 1 + name.len(), SpanKind::Mention(user))
                && !found.contains(&user)
            {
                found.push(user);
            }
        }
        found
    }
}

/// Positions of each `@` that may begin a mention, unlike those in `ann@bob.org` and `x.org/@bob`.
pub fn mention_starts(text: &str) -> impl DoubleEndedIterator<Item = usize> {
    text.match_indices('@')
        .map(|(at, _)| at)
        .filter(|&at| !text[..at].ends_with(|c| continues_word(c) || "/.=@".contains(c)))
}
