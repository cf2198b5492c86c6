//! Divides a message into blocks, and builds the text that is shown.

use std::ops::Range;

use super::edges::continues_word;
use super::inline::{Mark, backticks, marks};
use super::links::links;
use super::text::{Block, BlockKind, CELL_SEPARATOR, Formatted, PARTS_MAX, SpanKind, Style};
use super::work;
use crate::sanitize::legible;

/// Words that are recognised as a language name after an opening code fence, and are hidden. Any other word in that
/// position is shown as part of the code.
const LANGUAGES: &str = "bash c c# c++ console cpp cs csharp css csv diff dockerfile go html ini java javascript js json \
    jsx julia kotlin latex lua makefile markdown matlab md perl php plaintext powershell py python r rb rs ruby rust sh \
    shell sql swift tex text toml ts tsx txt typescript xml yaml yml zsh";

/// Maximum number of columns in a table. More would not fit in a message bubble.
const COLUMNS_MAX: usize = 12;

/// Maximum length of a list marker in bytes, including its indentation. The limit leaves room for the item's text.
const MARKER_BYTES_MAX: usize = 16;

impl Formatted {
    /// Parses the markup of a message. This takes time linear in the length of `source`, and the resulting text is
    /// never longer than `source`.
    #[must_use]
    pub fn parse(source: &str) -> Self {
        let source = legible(source);
        let mut parser = Parser::default();
        let mut rest = Some(&*source);
        while let Some(text) = rest {
            rest = parser.block(text);
        }
        parser.out
    }
}

#[derive(Default)]
struct Parser {
    out: Formatted,
    /// Number of table cells parsed so far, which count towards [`PARTS_MAX`].
    cells: usize,
    /// Whether a search for a closing code fence has failed. The search is then not repeated for later lines, which
    /// would take quadratic time.
    lacks_closing_fence: bool,
}

/// A fenced code block, with the text before it on the same line and the rest of the message after it.
struct Fenced<'t> {
    before: &'t str,
    code: &'t str,
    rest: Option<&'t str>,
}

impl Parser {
    /// Parses the line, code block or table at the start of `text`. Returns the remaining text, or `None` at the end of
    /// the message.
    fn block<'t>(&mut self, text: &'t str) -> Option<&'t str> {
        if self.parts_left() == 0 {
            self.begin_line(BlockKind::Text);
            self.push(text, Style::default());
            return None;
        }
        let (line, rest) = split_line(text);
        let is_in_quote = self.out.blocks.last().is_some_and(|block| block.kind == BlockKind::Quote);
        let quoted = line.strip_prefix("> ").or((line == ">").then_some(""));
        if let Some(quoted) = quoted.filter(|quoted| is_in_quote || !quoted.trim().is_empty()) {
            self.line(BlockKind::Quote, quoted);
        } else if let Some(Fenced { before, code, rest }) = self.fenced(text, line) {
            if !before.is_empty() {
                self.line(kind_of(before), before);
            }
            self.begin_line(BlockKind::Code);
            self.push(code, Style { kind: SpanKind::Code, ..Style::default() });
            return rest;
        } else if let Some(header) = cells(line)
            && let Some((separator, rows)) = rest.map(split_line)
            && is_separator_row(separator, header.len())
        {
            return self.table(&header, rows);
        } else {
            self.line(kind_of(line), line);
        }
        rest
    }

    /// Finds a fenced code block that opens in `line`, which must be the first line of `text`.
    fn fenced<'t>(&mut self, text: &'t str, line: &'t str) -> Option<Fenced<'t>> {
        let mut fences = backticks(line, 0).filter(|run| run.len() >= 3);
        // A line with two fences has inline code, and does not open a block.
        let first = fences.next().filter(|_| fences.next().is_none() && line.len() < text.len())?;
        let before = &line[..first.start];
        let word = line[first.end..].trim();
        let is_leading = before.trim().is_empty();
        let is_mentioned = !word.is_empty() && line[first.end..].starts_with(' ');
        if !is_leading && (is_mentioned || !before.ends_with([' ', ':'])) || self.lacks_closing_fence {
            return None;
        }
        let begins_line = |run: &Range<usize>| text[..run.start].trim_end_matches([' ', '\t']).ends_with('\n');
        let last = backticks(text, line.len()).find(|run| {
            let after = &text[run.end..];
            let ends_word = after.chars().next().is_none_or(char::is_whitespace);
            run.len() == first.len() && (ends_word || begins_line(run) && !after.starts_with(continues_word))
        });
        self.lacks_closing_fence = last.is_none();
        let is_language = LANGUAGES.split(' ').any(|name| name.eq_ignore_ascii_case(word));
        let has_own_line = word.is_empty() || is_language && last.as_ref().is_none_or(begins_line);
        // As in XEP-0393, the end of the message closes an open block. This lets a preview parse only the start of a
        // message.
        let last = last.or((is_leading && has_own_line).then_some(text.len()..text.len()))?;
        let code = text[if has_own_line { line.len() + 1 } else { first.end }..last.start].trim_end();
        let after = text[last.end..].trim_start_matches([' ', '\t']);
        let rest = after.strip_prefix('\n').or((!after.is_empty()).then_some(after));
        (!code.is_empty()).then_some(Fenced { before: before.trim_end(), code, rest })
    }

    /// Adds a table with this header and the rows at the start of `rest`. The table ends before the first line that has
    /// a different number of cells. Returns the remaining text.
    fn table<'t>(&mut self, header: &[&str], mut rest: Option<&'t str>) -> Option<&'t str> {
        self.begin_line(BlockKind::Table);
        self.row(header, Style { is_bold: true, ..Style::default() });
        while let Some((line, next)) = rest.map(split_line)
            && let Some(row) = cells(line).filter(|row| row.len() == header.len() && self.parts_left() > 0)
        {
            self.push("\n", Style::default());
            self.row(&row, Style::default());
            rest = next;
        }
        rest
    }

    fn row(&mut self, cells: &[&str], style: Style) {
        self.cells += cells.len();
        for (column, cell) in cells.iter().enumerate() {
            self.push(if column == 0 { "" } else { CELL_SEPARATOR }, Style::default());
            self.inline(cell, style);
        }
    }

    fn line(&mut self, kind: BlockKind, line: &str) {
        self.begin_line(kind);
        self.inline(line, Style::default());
    }

    /// Starts a new line of output. Consecutive lines of text, or of a quote, share a block; any other line starts a
    /// new block.
    fn begin_line(&mut self, kind: BlockKind) {
        let Formatted { text, blocks, .. } = &mut self.out;
        let last = blocks.last().map(|block| block.kind);
        if last.is_some() {
            text.push('\n');
        }
        if last != Some(kind) || !matches!(kind, BlockKind::Text | BlockKind::Quote) {
            blocks.push(Block { range: text.len()..text.len(), kind });
        }
    }

    /// Appends a line or a table cell, replacing its formatting marks with styles.
    fn inline(&mut self, line: &str, base: Style) {
        let mut marks = marks(line);
        if marks.len() > self.parts_left() {
            marks.clear();
        }
        let mut style = base;
        let mut from = 0;
        for (range, mark) in marks {
            self.push_with_links(&line[from..range.start], style);
            from = range.end;
            match mark {
                Mark::Bold => style.is_bold = !style.is_bold || base.is_bold,
                Mark::Italic => style.is_italic ^= true,
                Mark::Struck => style.is_struck ^= true,
                Mark::Code if style.kind == SpanKind::Code => style.kind = SpanKind::Text,
                Mark::Code => style.kind = SpanKind::Code,
                Mark::LabelStart => {}
                Mark::LabelEnd => self.push(" ", style),
            }
        }
        self.push_with_links(&line[from..], style);
    }

    fn push_with_links(&mut self, text: &str, style: Style) {
        if style.kind == SpanKind::Code {
            return self.push(text, style);
        }

        let mut from = 0;
        for link in links(text).take(self.parts_left()) {
            self.push(&text[from..link.start], style);
            from = link.end;
            self.push(&text[link], Style { kind: SpanKind::Link, ..style });
        }
        self.push(&text[from..], style);
    }

    fn push(&mut self, shown: &str, style: Style) {
        let Formatted { text, blocks, spans } = &mut self.out;
        if style != Style::default() && !shown.is_empty() {
            spans.push((text.len()..text.len() + shown.len(), style));
        }
        work::add(shown.len());
        text.push_str(shown);
        if let Some(block) = blocks.last_mut() {
            block.range.end = text.len();
        }
    }

    fn parts_left(&self) -> usize {
        PARTS_MAX.saturating_sub(self.out.spans.len() + self.out.blocks.len() + self.cells)
    }
}

fn split_line(text: &str) -> (&str, Option<&str>) {
    let (line, rest) = text.split_once('\n').map_or((text, None), |(line, rest)| (line, Some(rest)));
    work::add(line.len() + 1);
    (line, rest)
}

/// Classifies a line as a list item or as ordinary text.
fn kind_of(line: &str) -> BlockKind {
    let marker = line.trim_start_matches([' ', '\t']);
    let sign = marker.trim_start_matches(|c: char| c.is_ascii_digit());
    let signs: &[char] = if sign.len() < marker.len() { &['.', ')'] } else { &['-', '+', '*', '•'] };
    match sign.strip_prefix(signs).and_then(|rest| rest.strip_prefix(' ')).map(|item| line.len() - item.len()) {
        Some(marker_bytes @ ..=MARKER_BYTES_MAX) => BlockKind::Item { marker_bytes },
        _ => BlockKind::Text,
    }
}

/// Splits a line into table cells, or returns `None` if the line cannot be a row of a table.
fn cells(line: &str) -> Option<Vec<&str>> {
    work::add(line.len());
    if !line.contains('|') {
        return None;
    }

    let row = line.trim();
    let row = row.strip_circumfix('|', '|').unwrap_or(row);
    let mut is_code = false;
    let mut before = ' ';
    let cells = row.split(|c| {
        is_code ^= c == '`';
        std::mem::replace(&mut before, c) != '\\' && c == '|' && !is_code
    });
    let cells = Vec::from_iter(cells.map(str::trim).take(COLUMNS_MAX + 1));
    ((2..=COLUMNS_MAX).contains(&cells.len()) && !cells.iter().any(|it| it.contains(CELL_SEPARATOR))).then_some(cells)
}

/// Whether a line separates a table's header from its rows, like `|---|:-:|` or the `---+---` that database shells
/// print.
fn is_separator_row(line: &str, columns: usize) -> bool {
    let is_rule = |cell: &&str| cell.contains('-') && cell.trim_matches(':').bytes().all(|byte| byte == b'-');
    cells(&line.replace('+', "|")).is_some_and(|cells| cells.len() == columns && cells.iter().all(is_rule))
}
