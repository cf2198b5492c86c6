//! A formatted text, and the mentions in it.

use std::collections::BTreeMap;
use std::ops::Range;

use super::edges::continues_word;

/// Number of styled spans, blocks and table cells after which the rest of a message is shown as typed. Each of them
/// costs a client far more to lay out than a character does.
pub(super) const PARTS_MAX: usize = 1000;

/// The signs that begin a mention. Chinese and Japanese input methods type the second, fullwidth one.
pub const MENTION_SIGNS: [char; 2] = ['@', '＠'];

/// Separates the cells of a table, so that a copy can be pasted into a spreadsheet.
pub(super) const CELL_SEPARATOR: &str = "\t";

/// A message as it is shown.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Formatted {
    /// The text without its markup. A line feed separates the blocks.
    pub text: String,
    /// The blocks, from top to bottom.
    pub blocks: Vec<Block>,
    /// The byte ranges of `text` that have a style, in ascending order and without overlap.
    pub(super) spans: Vec<(Range<usize>, Style)>,
}

/// Consecutive lines of one kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// The block's byte range in [`Formatted::text`].
    pub range: Range<usize>,
    /// What kind of lines the block has, which determines how it is drawn.
    pub kind: BlockKind,
}

/// Kind of a [`Block`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockKind {
    /// Ordinary lines.
    Text,
    /// One line of a list. If it wraps, it is indented by the width of its marker.
    Item {
        /// Length of the list marker in bytes, including the indentation before it and one space after it.
        marker_bytes: usize,
    },
    /// Lines that began with `> `.
    Quote,
    /// A code block: the lines between two fences of backticks.
    Code,
    /// A table with one line for each row. All rows have the same number of [`Formatted::cells`], and the first row is
    /// the header.
    Table,
}

/// Style of a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Style {
    /// Whether the text was marked as `**bold**`, or is in the header of a table.
    pub is_bold: bool,
    /// Whether the text was marked as `*italic*`.
    pub is_italic: bool,
    /// Whether the text was marked as `~~struck~~` through.
    pub is_struck: bool,
    /// Whether the text is ordinary text, code, a link or a mention.
    pub kind: SpanKind,
}

/// Meaning of a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SpanKind {
    /// Ordinary text.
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

    /// Yields the byte range of each line of a block. For bidirectional text, each line is a paragraph with its own
    /// direction.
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

    /// Divides a byte range of the text into parts that each have one style. Yields each part's range, its style, and
    /// the range of the whole span that it belongs to, which may extend beyond `range`.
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

    /// Changes the kind of a byte range to `kind`, if the range is ordinary text in a single style. Returns whether it
    /// was changed.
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

    /// The text for a place without styles, such as a notification. Quotes are put in quotation marks, and struck words
    /// keep their `~~`, because the text would otherwise say something that its writer did not.
    #[must_use]
    pub fn to_plain_text(&self) -> String {
        self.to_plain_text_with("\n")
    }

    /// Like [`Formatted::to_plain_text`], but with `after_item` in place of the line break after an item of a list.
    #[must_use]
    pub fn to_plain_text_with(&self, after_item: &str) -> String {
        const STRIKE_MARK: &str = "~~";
        let mut plain = String::new();
        for (index, block) in self.blocks.iter().enumerate() {
            match index.checked_sub(1).map(|before| self.blocks[before].kind) {
                Some(BlockKind::Item { .. }) => plain.push_str(after_item),
                Some(_) => plain.push('\n'),
                None => {}
            }
            let is_quote = block.kind == BlockKind::Quote;
            if is_quote {
                plain.push('“');
            }
            let mut is_struck = false;
            for (part, style, _) in self.parts(block.range.clone()) {
                if style.is_struck != is_struck {
                    plain.push_str(STRIKE_MARK);
                    is_struck = style.is_struck;
                }
                plain.push_str(&self.text[part]);
            }
            if is_struck {
                plain.push_str(STRIKE_MARK);
            }
            if is_quote {
                plain.push('”');
            }
        }
        plain
    }

    /// Yields the byte offset of each `@` that begins a word outside code and links, with the kind of text that it is in.
    pub(crate) fn possible_mentions(&self) -> impl Iterator<Item = (usize, SpanKind)> {
        mention_signs(&self.text).take(PARTS_MAX).filter_map(|sign| {
            let (_, style, _) = self.parts(sign.clone()).next()?;
            matches!(style.kind, SpanKind::Text | SpanKind::Mention(_)).then_some((sign.start, style.kind))
        })
    }

    /// Replaces the name in each mention with the one that `name_of` returns for the user's id. A mention for which it
    /// returns `None` is left as typed.
    pub fn rename_mentions<'n>(&mut self, name_of: impl Fn(u64) -> Option<&'n str>) {
        for index in 0..self.spans.len() {
            let (Range { start, end }, Style { kind: SpanKind::Mention(user), .. }) = self.spans[index] else {
                continue;
            };
            let Some(name) = name_of(user) else { continue };
            let mention = format!("@{name}");
            self.text.replace_range(start..end, &mention);
            let ranges = self.spans[index..]
                .iter_mut()
                .map(|(range, _)| range)
                .chain(self.blocks.iter_mut().map(|block| &mut block.range));
            for at in ranges.flat_map(|range| [&mut range.start, &mut range.end]).filter(|at| **at >= end) {
                *at = *at - end + start + mention.len();
            }
        }
    }

    /// Marks each `@` that begins a word and is followed by one of `names`, outside code and links. The longest name
    /// wins, or the first of equal ones. The case of ASCII letters makes no difference. Returns the ids of those who were
    /// found.
    pub fn mark_mentions(&mut self, names: &[(u64, &str)]) -> Vec<u64> {
        let Some(name_bytes_max) = names.iter().map(|(_, name)| name.len()).max() else { return Vec::new() };
        // A room may have thousands of names, and a text a thousand `@`, so the names are looked up and not scanned.
        let mut users_by_name = BTreeMap::new();
        for &(user, name) in names {
            users_by_name.entry(name.to_ascii_lowercase()).or_insert(user);
        }
        let lowercase_text = self.text.to_ascii_lowercase();

        let mut found = Vec::new();
        for sign in mention_signs(&lowercase_text).take(PARTS_MAX) {
            let rest = &lowercase_text[sign.end..];
            let longest_match = (1..=name_bytes_max.min(rest.len())).rev().find_map(|name_bytes| {
                let (typed, after) = rest.split_at_checked(name_bytes)?;
                let is_inside_word = after.trim_prefix(['.', '-', '_']).starts_with(continues_word);
                if is_inside_word { None } else { Some((*users_by_name.get(typed)?, name_bytes)) }
            });
            if let Some((user, name_bytes)) = longest_match
                && self.mark(sign.start..sign.end + name_bytes, SpanKind::Mention(user))
                && !found.contains(&user)
            {
                found.push(user);
            }
        }
        found
    }
}

/// Yields the byte range of each of the [`MENTION_SIGNS`] that may begin a mention. This excludes the `@` in
/// `ann@bob.org` and in `x.org/@bob`.
pub fn mention_signs(text: &str) -> impl DoubleEndedIterator<Item = Range<usize>> {
    let is_inside_word = |c| continues_word(c) || "/.=".contains(c) || MENTION_SIGNS.contains(&c);
    text.match_indices(MENTION_SIGNS)
        .map(|(at, sign)| at..at + sign.len())
        .filter(move |sign| !text[..sign.start].ends_with(is_inside_word))
}
