//! Writes the lines of a document as markup.

use std::ops::Range;

use super::TooLarge;
use super::reader::Line;
use crate::app::composer::FIELD_BYTES_MAX;
use crate::app::composer::styled::{
    FENCE_BACKTICKS_MIN, Letter, MARK_SIGNS, Mark, Marks, QUOTE_PREFIX, Styled, letters_of, runs, set_mark, shrink,
    text_of, unused_backticks,
};
use crate::format::{BlockKind, Formatted};

/// Indentation for each level of a nested list.
const INDENT: &str = "  ";

/// Stands for a line break within a cell, which has only one line.
const CELL_LINE_SEPARATOR: &str = " / ";

/// Most letters that are parsed again to find out which styles of a line work. Each attempt parses the whole line, so
/// this keeps the time linear.
const RETRIED_LETTERS_MAX: usize = 500_000;

struct Writer {
    markup: String,
    /// What is left of [`RETRIED_LETTERS_MAX`].
    retried_letters_left: usize,
}

pub(super) fn write(lines: &[Line]) -> Result<String, TooLarge> {
    let mut writer = Writer { markup: String::new(), retried_letters_left: RETRIED_LETTERS_MAX };
    let table_of = |line: &Line| line.cell.map(|cell| cell.table);
    for group in lines.chunk_by(|first, second| table_of(first) == table_of(second)) {
        if is_grid(group) {
            writer.table(group)?;
        } else {
            writer.blocks(group)?;
        }
    }
    Ok(writer.markup.trim_end().to_owned())
}

/// Whether the lines of one table are data. Mails use tables for layout, with one column, or one row of long cells.
fn is_grid(lines: &[Line]) -> bool {
    let cells = Vec::from_iter(lines.iter().filter_map(|line| line.cell));
    let has_columns = cells.windows(2).any(|pair| pair[0].column != pair[1].column);
    let has_rows = cells.windows(2).any(|pair| pair[0].row != pair[1].row);
    let has_long_cell = cells.windows(2).any(|pair| pair[0] == pair[1]);
    has_columns && (has_rows || !has_long_cell)
}

impl Writer {
    fn push_line(&mut self, line: &str) -> Result<(), TooLarge> {
        self.markup.push_str(line);
        self.markup.push('\n');
        if self.markup.len() > FIELD_BYTES_MAX { Err(TooLarge) } else { Ok(()) }
    }

    /// Adds an empty line, unless there is one already.
    fn gap(&mut self) {
        if !self.markup.is_empty() && !self.markup.ends_with("\n\n") {
            self.markup.push('\n');
        }
    }

    fn blocks(&mut self, lines: &[Line]) -> Result<(), TooLarge> {
        let mut was_quoted = false;
        let mut was_in_list = false;
        for block in lines.chunk_by(|first, second| first.is_code && second.is_code) {
            let first = &block[0];
            let is_quoted = first.quote_depth > 0 && !first.is_code;
            let has_gap = first.follows_gap || (was_in_list && first.list_depth == 0);
            if has_gap && was_quoted && is_quoted {
                self.push_line(QUOTE_PREFIX.trim_end())?;
            } else if has_gap {
                self.gap();
            }
            was_quoted = is_quoted;
            was_in_list = first.list_depth > 0;
            if first.is_code {
                self.code_block(block)?;
            } else {
                let line = prefix_of(first) + &self.inline(&first.letters);
                self.push_line(&line)?;
            }
        }
        Ok(())
    }

    fn code_block(&mut self, lines: &[Line]) -> Result<(), TooLarge> {
        if let Some(marker) = &lines[0].marker {
            self.push_line(marker)?;
        }
        let code = Vec::from_iter(lines.iter().map(|line| text_of(&line.letters))).join("\n");
        let code = code.trim_matches('\n');
        if code.is_empty() {
            return Ok(());
        }
        let fence = unused_backticks(code, FENCE_BACKTICKS_MIN);
        self.push_line(&format!("{fence}\n{code}\n{fence}"))
    }

    /// Writes a table in the markup's syntax if that can express it, and otherwise with tabs between the cells.
    fn table(&mut self, lines: &[Line]) -> Result<(), TooLarge> {
        let columns = lines.iter().filter_map(|line| line.cell).map(|cell| cell.column + 1).max().unwrap_or(0);
        let row_of = |line: &Line| line.cell.map(|cell| cell.row);
        // Deep lists and quotes add far more to each line of a cell than their HTML has.
        if lines.iter().map(|line| prefix_of(line).len()).sum::<usize>() > FIELD_BYTES_MAX {
            return Err(TooLarge);
        }
        let mut rows = Vec::new();
        for row in lines.chunk_by(|first, second| row_of(first) == row_of(second)) {
            if rows.len() * columns > FIELD_BYTES_MAX {
                return Err(TooLarge);
            }
            let mut cells = vec![String::new(); columns];
            for content in row.chunk_by(|first, second| first.cell == second.cell) {
                let column = content[0].cell.map_or(0, |cell| cell.column);
                cells[column].push_str(&self.inline(&cell_letters(content)));
            }
            rows.push(cells);
        }
        let mut with_bars = Vec::from_iter(rows.iter().map(|cells| format!("| {} |", cells.join(" | "))));
        with_bars.insert(1, format!("|{}", " --- |".repeat(columns)));
        let with_bars = with_bars.join("\n");
        let blocks = Formatted::parse(&with_bars).blocks;
        self.gap();
        if rows.len() > 1 && blocks.len() == 1 && blocks[0].kind == BlockKind::Table {
            self.push_line(&with_bars)?;
        } else {
            for cells in rows {
                self.push_line(&cells.join("\t"))?;
            }
        }
        self.gap();
        Ok(())
    }

    /// Writes one line. A style whose marks would not work where it stands, as in a part of a word, is left out.
    fn inline(&mut self, letters: &[Letter]) -> String {
        if let Some(line) = Styled::write(letters) {
            return line.source;
        }
        let mut kept = unstyled(letters);
        let mut lost_strikes = Vec::new();
        for mark in [Mark::Code, Mark::Struck, Mark::Bold, Mark::Italic] {
            for run in runs(letters, mark) {
                let Some(left) = self.retried_letters_left.checked_sub(letters.len()) else {
                    return Styled::write_unchecked(letters).source;
                };
                self.retried_letters_left = left;
                let words = shrink(letters, run.clone(), Letter::is_in_word);
                let is_kept = try_mark(&mut kept, run.clone(), mark) || try_mark(&mut kept, words, mark);
                if !is_kept && mark == Mark::Struck {
                    lost_strikes.push(run);
                }
            }
        }
        // Struck text keeps its marks even where they are shown, because it would otherwise say the opposite.
        for run in lost_strikes {
            set_mark(&mut kept[run], Mark::Struck, true);
        }
        Styled::write_unchecked(&kept).source
    }
}

/// Returns the quote prefixes, the indentation and the list marker of a line.
fn prefix_of(line: &Line) -> String {
    let quotes = QUOTE_PREFIX.repeat(line.quote_depth);
    match &line.marker {
        Some(marker) => format!("{quotes}{}{marker} ", INDENT.repeat(line.list_depth.saturating_sub(1))),
        None => quotes + &INDENT.repeat(line.list_depth),
    }
}

/// Joins the lines of a cell into one.
fn cell_letters(lines: &[Line]) -> Vec<Letter> {
    let mut letters = Vec::new();
    for line in lines {
        if !letters.is_empty() {
            letters.extend(letters_of(CELL_LINE_SEPARATOR, Marks::default()));
        }
        letters.extend(letters_of(prefix_of(line).trim_start(), Marks::default()));
        letters.extend(&line.letters);
    }
    for tab in letters.iter_mut().filter(|letter| letter.character == '\t') {
        tab.character = ' ';
    }
    letters
}

/// Returns the letters without their styles. If signs among them would then be taken for marks and disappear, the
/// words with such signs become code, which is the only way to show them.
fn unstyled(letters: &[Letter]) -> Vec<Letter> {
    let plain = Vec::from_iter(letters_of(&text_of(letters), Marks::default()));
    if Styled::write(&plain).is_some() {
        return plain;
    }
    let mut protected = plain.clone();
    for word in protected.split_mut(|letter| letter.is_space()) {
        let has_signs = word.iter().any(|letter| MARK_SIGNS.contains(&letter.character));
        set_mark(word, Mark::Code, has_signs);
    }
    if Styled::write(&protected).is_some() { protected } else { plain }
}

/// Gives a range of letters a mark if the line can then still be written. Returns whether it has done so.
fn try_mark(letters: &mut Vec<Letter>, range: Range<usize>, mark: Mark) -> bool {
    let mut marked = letters.clone();
    set_mark(&mut marked[range.clone()], mark, true);
    let works = !range.is_empty() && Styled::write(&marked).is_some();
    if works {
        *letters = marked;
    }
    works
}
