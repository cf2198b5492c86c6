//! Turns a style on or off in the text of the input field, for the formatting keys and the formatting bar.
//!
//! The field holds markup, whose marks work only at word boundaries and within one line. A selection is therefore
//! styled line by line, and is adjusted to the nearest place where the marks work. Positions are byte offsets.

use std::ops::Range;

use super::styled::{
    FENCE_BACKTICKS_MIN, Letter, Mark, QUOTE_PREFIX, Styled, grow, set_mark, shrink, unused_backticks,
};
use super::text::fits_one_message;
use crate::app::strings;
use crate::format::{BlockKind, Formatted};
use crate::icon::Icon;

/// Stands in for the text that will be typed at the caret. It is Chinese because a mark may end right before such a
/// letter, which lets the caret leave a style before the next space is typed.
const PLACEHOLDER: char = '中';

/// A style that the user can turn on and off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// `**text**`.
    Bold,
    /// `*text*`.
    Italic,
    /// `~~text~~`.
    Strikethrough,
    /// Code within a line, or a code block if several lines are selected.
    Code,
    /// `> ` before each line.
    Quote,
}

/// A change of the field. The view applies it as one step of its undo history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The part of the old text that is replaced.
    pub range: Range<usize>,
    /// What replaces it. Both are empty if the caret only moves across some marks.
    pub text: String,
    /// The selection in the new text. If it is empty, it is the caret.
    pub selection: Range<usize>,
}

/// The whole text of the field after a change, and its selection.
struct Changed {
    text: String,
    selection: Range<usize>,
}

impl Format {
    /// The buttons of the formatting bar, from left to right.
    pub const ALL: [Self; 5] = [Self::Bold, Self::Italic, Self::Strikethrough, Self::Code, Self::Quote];

    /// Returns the format whose key is Ctrl, or Cmd on a Mac, with this lowercase letter.
    pub fn of_key(letter: char, has_shift: bool) -> Option<Self> {
        match (letter, has_shift) {
            ('b', false) => Some(Self::Bold),
            ('i', false) => Some(Self::Italic),
            ('x', true) => Some(Self::Strikethrough),
            ('m', true) => Some(Self::Code),
            _ => None,
        }
    }

    /// The icon of its button.
    pub fn icon(self) -> Icon {
        match self {
            Self::Bold => Icon::Bold,
            Self::Italic => Icon::Italic,
            Self::Strikethrough => Icon::Strike,
            Self::Code => Icon::Code,
            Self::Quote => Icon::Quote,
        }
    }

    /// The tooltip of its button, which also names the key.
    pub fn label(self) -> &'static str {
        match self {
            Self::Bold => strings::FORMAT_BOLD.tr(),
            Self::Italic => strings::FORMAT_ITALIC.tr(),
            Self::Strikethrough => strings::FORMAT_STRIKETHROUGH.tr(),
            Self::Code => strings::FORMAT_CODE.tr(),
            Self::Quote => strings::FORMAT_QUOTE.tr(),
        }
    }

    /// Turns the style off if all of the selection has it, and on otherwise. Returns `None` if the markup cannot
    /// express the result, as for bold text in a code block.
    ///
    /// An empty selection is the caret. There, the style begins or ends for what is typed next, or else changes for the
    /// word at the caret.
    pub fn toggle(self, text: &str, selection: Range<usize>) -> Option<Edit> {
        text.get(selection.clone())?;
        let changed = match self {
            Self::Bold => toggle_mark(text, selection, Mark::Bold),
            Self::Italic => toggle_mark(text, selection, Mark::Italic),
            Self::Strikethrough => toggle_mark(text, selection, Mark::Struck),
            Self::Code => toggle_code(text, selection),
            Self::Quote => Some(toggle_quote(text, selection)),
        }?;
        Some(smallest_edit(text, changed))
    }
}

/// Returns the edit that leaves the common beginning and end of both texts alone.
fn smallest_edit(old: &str, Changed { text: new, selection }: Changed) -> Edit {
    let bytes_if_same = |(first, second): (char, char)| (first == second).then(|| first.len_utf8());
    let start: usize = old.chars().zip(new.chars()).map_while(bytes_if_same).sum();
    let from_end = old[start..].chars().rev().zip(new[start..].chars().rev());
    let kept_at_end: usize = from_end.map_while(bytes_if_same).sum();
    Edit { range: start..old.len() - kept_at_end, text: new[start..new.len() - kept_at_end].to_owned(), selection }
}

/// Yields the range of each part of `text[range]` between separators, which must be ASCII.
fn split(text: &str, range: Range<usize>, separator: char) -> impl Iterator<Item = Range<usize>> {
    text[range.clone()].split(separator).scan(range.start, |start, part| {
        let range = *start..*start + part.len();
        *start = range.end + 1;
        Some(range)
    })
}

/// Widens a selection to whole lines. Line feeds at its ends do not count, because a triple click selects one.
fn whole_lines(text: &str, selection: Range<usize>) -> Range<usize> {
    let selected = &text[selection.clone()];
    let end = selection.start + selected.trim_end_matches('\n').len();
    let start = end - selected.trim_matches('\n').len();
    let line_start = text[..start].rfind('\n').map_or(0, |at| at + 1);
    let line_end = text[end..].find('\n').map_or(text.len(), |distance| end + distance);
    line_start..line_end
}

/// A code block whose fences stand on lines of their own.
struct CodeBlock {
    /// The block with its fences.
    outer: Range<usize>,
    /// The lines between the fences.
    inner: Range<usize>,
}

/// Returns the code blocks of a text, in order. The end of the text closes a block that is still open.
fn code_blocks(text: &str) -> Vec<CodeBlock> {
    let mut blocks = Vec::new();
    let mut lines = split(text, 0..text.len(), '\n');
    while let Some(first) = lines.next() {
        let line = text[first.clone()].trim();
        let language = line.trim_start_matches('`');
        let fence = &line[..line.len() - language.len()];
        if fence.len() < FENCE_BACKTICKS_MIN || language.contains(['`', ' ']) {
            continue;
        }
        // The parser hides the name of a language, but shows any other word after the fence as code.
        let is_hidden = Formatted::parse(&[line, "\n.\n", fence].concat()).text == ".";
        let word_start = first.start + text[first.clone()].trim_end().len() - language.len();
        let start = if is_hidden { text.len().min(first.end + 1) } else { word_start };
        blocks.push(match lines.find(|line| text[line.clone()].trim() == fence) {
            Some(last) => CodeBlock { outer: first.start..last.end, inner: start..start.max(last.start - 1) },
            None => CodeBlock { outer: first.start..text.len(), inner: start..text.len() },
        });
    }
    blocks
}

/// Returns the lines that a selection touches, without those of code blocks.
fn lines_outside_code(text: &str, selection: Range<usize>) -> Vec<Range<usize>> {
    let blocks = code_blocks(text);
    let is_outside = |line: &Range<usize>| {
        let next = blocks.partition_point(|block| block.outer.end < line.start);
        blocks.get(next).is_none_or(|block| line.start < block.outer.start)
    };
    split(text, whole_lines(text, selection), '\n').filter(is_outside).collect()
}

/// Whether what is typed at the caret becomes code.
pub(super) fn is_in_code(text: &str, caret: usize) -> bool {
    let Some(line) = lines_outside_code(text, caret..caret).pop() else { return true };
    let (line, index) = read_with_placeholder(&text[line.clone()], caret - line.start);
    line.letters[index].marks.has(Mark::Code)
}

fn toggle_quote(text: &str, selection: Range<usize>) -> Changed {
    let lines = lines_outside_code(text, selection.clone());
    let prefix_bytes = |line: &Range<usize>| match &text[line.clone()] {
        ">" => 1,
        line if line.starts_with(QUOTE_PREFIX) => QUOTE_PREFIX.len(),
        _ => 0,
    };
    let is_quoted = lines.iter().all(|line| prefix_bytes(line) > 0);
    let prefix = if is_quoted { "" } else { QUOTE_PREFIX };
    let mut changed = Changed { text: String::new(), selection: selection.clone() };
    let mut copied = 0;
    for line in lines {
        changed.text.push_str(&text[copied..line.start]);
        changed.text.push_str(prefix);
        copied = line.start + prefix_bytes(&line);
        if selection.start >= line.start {
            changed.selection.start = changed.text.len() + selection.start.saturating_sub(copied);
        }
        changed.selection.end = changed.text.len() + selection.end.saturating_sub(copied);
    }
    changed.text.push_str(&text[copied..]);
    changed
}

fn toggle_code(text: &str, selection: Range<usize>) -> Option<Changed> {
    let lines = whole_lines(text, selection.clone());
    let is_touched = |block: &CodeBlock| block.outer.start <= lines.end && lines.start <= block.outer.end;
    if let Some(CodeBlock { outer, inner }) = code_blocks(text).into_iter().find(is_touched) {
        let selection = outer.start..outer.start + inner.len();
        return Some(Changed { text: [&text[..outer.start], &text[inner], &text[outer.end..]].concat(), selection });
    }
    let code = &text[lines.clone()];
    if !code.contains('\n') {
        return toggle_mark(text, selection, Mark::Code);
    }
    let fence = unused_backticks(code, FENCE_BACKTICKS_MIN);
    let start = lines.start + fence.len() + 1;
    let fenced = [&text[..lines.start], &fence, "\n", code, "\n", &fence, &text[lines.end..]].concat();
    let parsed = Formatted::parse(&fenced);
    let expected = crate::sanitize::legible(code);
    let mut blocks = parsed.blocks.iter().filter(|block| block.kind == BlockKind::Code);
    let is_code = blocks.any(|block| parsed.text[block.range.clone()] == *expected.trim_end());
    is_code.then(|| Changed { text: fenced, selection: start..start + code.len() })
}

/// Returns the stretches of text around a selection within which a pair of marks works: lines without their quote
/// prefix and list marker, and the cells of tables.
fn stretches(text: &str, selection: Range<usize>) -> Vec<Range<usize>> {
    let has_table = Formatted::parse(text).blocks.iter().any(|block| block.kind == BlockKind::Table);
    let mut stretches = Vec::new();
    for line in lines_outside_code(text, selection) {
        let source = &text[line.clone()];
        if has_table && source.contains('|') {
            let is_separator_row = source.chars().all(|character| "|-+: ".contains(character));
            if !is_separator_row {
                stretches.extend(split(text, line, '|'));
            }
            continue;
        }
        let content = if source == ">" { "" } else { source.trim_prefix(QUOTE_PREFIX) };
        let marker_bytes = match Formatted::parse(content).blocks.first().map(|block| block.kind) {
            Some(BlockKind::Item { marker_bytes }) => content.ceil_char_boundary(marker_bytes),
            _ => 0,
        };
        stretches.push(line.end - content.len() + marker_bytes..line.end);
    }
    stretches
}

fn toggle_mark(text: &str, selection: Range<usize>, mark: Mark) -> Option<Changed> {
    // Each choice of where to put the marks parses its line again, which would take seconds in a full field.
    if !fits_one_message(&text[whole_lines(text, selection.clone())]) {
        return None;
    }
    let stretches = stretches(text, selection.clone());
    if !selection.is_empty() {
        return toggle_selected(text, &stretches, selection, mark);
    }
    let stretch = stretches.into_iter().find(|stretch| selection.start <= stretch.end)?;
    let caret = selection.start.saturating_sub(stretch.start);
    let source = &text[stretch.clone()];
    let changed = toggle_for_typing(source, caret, mark).or_else(|| toggle_word(source, caret, mark))?;
    let caret = stretch.start + changed.selection.start;
    Some(Changed {
        text: [&text[..stretch.start], &changed.text, &text[stretch.end..]].concat(),
        selection: caret..caret,
    })
}

/// Reads a line as if a letter had been typed at the caret, and returns the index of that letter too.
fn read_with_placeholder(source: &str, caret: usize) -> (Styled, usize) {
    let mut source = source.to_owned();
    source.insert(caret, PLACEHOLDER);
    let line = Styled::read(&source);
    let index = line.letters_in(caret..caret).start;
    (line, index)
}

/// Begins a style at the caret, or ends it there. In the middle of a styled passage, all of it loses the style.
fn toggle_for_typing(source: &str, caret: usize, mark: Mark) -> Option<Changed> {
    let (Styled { mut letters, .. }, index) = read_with_placeholder(source, caret);
    let was_on = letters[index].marks.has(mark);
    let mut range = index..index + 1;
    if was_on && letters.get(range.end).is_some_and(|next| next.marks.has(mark)) {
        range = grow(&letters, range, |letter| letter.marks.has(mark));
    }
    set_mark(&mut letters[range], mark, !was_on);
    let mut line = Styled::write(&letters)?;
    let caret = line.offsets[index];
    line.source.remove(caret);
    Some(Changed { text: line.source, selection: caret..caret })
}

/// Changes the style of the word at the caret, and keeps the caret at its letter.
fn toggle_word(source: &str, caret: usize, mark: Mark) -> Option<Changed> {
    let line = Styled::read(source);
    let index = line.letters_in(caret..caret).start;
    let mut word = grow(&line.letters, index..index, Letter::is_in_word);
    if word.is_empty() {
        word = grow(&line.letters, word, |letter| !letter.is_space());
    }
    let was_on = has_mark(&line.letters[word.clone()], mark);
    let (line, word) = restyle(&line.letters, word, mark, !was_on)?;
    let caret = if word.contains(&index) { line.offsets[index] } else { line.bytes_of(word).end };
    Some(Changed { text: line.source, selection: caret..caret })
}

fn toggle_selected(text: &str, stretches: &[Range<usize>], selection: Range<usize>, mark: Mark) -> Option<Changed> {
    let read = |stretch: &Range<usize>| {
        let line = Styled::read(&text[stretch.clone()]);
        let bytes = selection.start.saturating_sub(stretch.start)..selection.end.saturating_sub(stretch.start);
        let selected = line.letters_in(bytes);
        (line, selected)
    };
    let lines = Vec::from_iter(stretches.iter().map(read));
    let selected = Vec::from_iter(lines.iter().flat_map(|(line, selected)| &line.letters[selected.clone()]).copied());
    let was_on = has_mark(&selected, mark);
    let mut new_text = String::new();
    let mut new_selection: Option<Range<usize>> = None;
    let mut copied = 0;
    for (stretch, (line, selected)) in stretches.iter().zip(lines) {
        let Some((line, styled)) = restyle(&line.letters, selected, mark, !was_on) else { continue };
        new_text.push_str(&text[copied..stretch.start]);
        let bytes = line.bytes_of(styled);
        let start = new_selection.map_or(new_text.len() + bytes.start, |earlier| earlier.start);
        new_selection = Some(start..new_text.len() + bytes.end);
        new_text.push_str(&line.source);
        copied = stretch.end;
    }
    new_text.push_str(&text[copied..]);
    // Each line was checked alone. Together they may still form a fence, or exceed the parser's limit on styles.
    if shown_text(&new_text) != shown_text(text) {
        return None;
    }
    Some(Changed { text: new_text, selection: new_selection? })
}

/// Returns the text that a reader sees, without spaces and brackets, which change when a labelled link becomes code.
fn shown_text(text: &str) -> String {
    Formatted::parse(text).text.replace([' ', '[', ']'], "")
}

/// Whether some letters count as styled. Punctuation is ignored beside words, because a mark cannot always include it.
fn has_mark(letters: &[Letter], mark: Mark) -> bool {
    let has_words = letters.iter().any(|letter| letter.character.is_alphanumeric());
    let counts = |letter: &&Letter| if has_words { letter.character.is_alphanumeric() } else { !letter.is_space() };
    letters.iter().filter(counts).all(|letter| letter.marks.has(mark))
}

/// Turns a mark on or off for the selected letters, or for the nearest range at whose ends marks work. Returns the new
/// line and that range, which is never empty.
fn restyle(letters: &[Letter], selected: Range<usize>, mark: Mark, is_on: bool) -> Option<(Styled, Range<usize>)> {
    let exact = shrink(letters, selected, |letter| !letter.is_space());
    if exact.is_empty() {
        return None;
    }
    let words = grow(letters, exact.clone(), Letter::is_in_word);
    let between_spaces = grow(letters, exact.clone(), |letter| !letter.is_space());
    let without_punctuation = shrink(letters, words.clone(), Letter::is_in_word);
    let mut choices = vec![exact.clone(), words, between_spaces];
    if !without_punctuation.is_empty() {
        choices.push(without_punctuation);
    }
    if !is_on {
        choices.push(grow(letters, exact.clone(), |letter| letter.marks.has(mark)));
    }
    let mut ranges = Vec::from_iter(choices.iter().flat_map(|first| choices.iter().map(|last| first.start..last.end)));
    ranges.sort_by_key(|range| (range.start.abs_diff(exact.start) + range.end.abs_diff(exact.end), range.start));
    ranges.dedup();
    ranges.into_iter().filter(|range| !range.is_empty()).find_map(|range| {
        let mut letters = letters.to_vec();
        set_mark(&mut letters[range.clone()], mark, is_on);
        Some((Styled::write(&letters)?, range))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{Index, select};

    use super::Format::{Bold, Code, Italic, Quote, Strikethrough};
    use super::*;
    use crate::format::SpanKind;

    fn apply(format: Format, text: &str, selection: Range<usize>) -> Changed {
        let mut text = text.to_owned();
        let Some(edit) = format.toggle(&text, selection.clone()) else { return Changed { text, selection } };
        text.replace_range(edit.range, &edit.text);
        Changed { text, selection: edit.selection }
    }

    /// In both texts, `‹` and `›` enclose the selection.
    #[track_caller]
    fn check(format: Format, before: &str, expected: &str) {
        let start = before.find('‹').unwrap();
        let end = before.find('›').unwrap() - '‹'.len_utf8();
        let Changed { mut text, selection } = apply(format, &before.replace(['‹', '›'], ""), start..end);
        text.insert(selection.end, '›');
        text.insert(selection.start, '‹');
        assert_eq!(text, expected);
    }

    #[track_caller]
    fn check_both_ways(format: Format, off: &str, on: &str) {
        check(format, off, on);
        check(format, on, off);
    }

    #[test]
    fn toggles_a_selection() {
        check_both_ways(Bold, "a ‹big› dog", "a **‹big›** dog");
        check_both_ways(Italic, "**‹big›**", "***‹big›***");
        check_both_ways(Strikethrough, "(‹no›), yes", "(~~‹no›~~), yes");
        check_both_ways(Code, "run ‹a`b c› now", "run ``‹a`b c›`` now");
        check_both_ways(Bold, "今天‹下午›开会", "今天**‹下午›**开会");
        check_both_ways(Bold, "see [‹this›](https://a.org)", "see [**‹this›**](https://a.org)");
        check(Bold, "‹[this](https://a.org)›", "**‹[this](https://a.org)›**");
        check(Bold, "‹**big**›", "‹big›");
        check(Bold, "‹a **b** c›", "**‹a b c›**");
        check(Bold, "**a ‹b› c**", "**a** ‹b› **c**");
    }

    #[test]
    fn moves_the_marks_to_where_they_work() {
        check(Bold, "a‹ big ›dog", "a **‹big›** dog");
        check(Bold, "un‹believ›able!", "**‹unbelievable›**!");
        check(Bold, "hi @‹ann›", "hi **‹@ann›**");
        check(Italic, "好，今天‹下午›开会。", "好，*‹今天下午›*开会。");
        check(Italic, "ไป ที่‹นี่›ก่อน", "ไป ที่*‹นี่›*ก่อน");
    }

    #[test]
    fn keeps_lists_quotes_tables_and_code_blocks() {
        check(Bold, "‹- one\n\n> two\n12. three›", "- **‹one**\n\n> **two**\n12. **three›**");
        check(Italic, "‹a|b\n-|-\nc | d›", "*‹a*|*b*\n-|-\n*c* | *d›*");
        check(Bold, "```\n‹x›\n```", "```\n‹x›\n```");
    }

    #[test]
    fn begins_and_ends_a_style_at_the_caret() {
        check_both_ways(Bold, "a ‹›", "a **‹›**");
        check_both_ways(Italic, "**‹›**", "***‹›***");
        check_both_ways(Code, "‹›", "`‹›`");
        check_both_ways(Bold, "**big‹›**", "**big**‹›");
        check_both_ways(Bold, "a bi‹›g dog", "a **bi‹›g** dog");
        check(Bold, "**big ‹›**", "**big** ‹›");
        check(Italic, "big‹›", "*big‹›*");
    }

    #[test]
    fn fences_and_quotes_whole_lines() {
        check_both_ways(Code, "see\n‹if a:\n  *b*›\nok", "see\n```\n‹if a:\n  *b*›\n```\nok");
        check(Code, "```rust\nlet ‹›a;\n```", "‹let a;›");
        check_both_ways(Quote, "o‹ne\n\ntw›o\nthree", "> o‹ne\n> \n> tw›o\nthree");
        check_both_ways(Quote, "‹›", "> ‹›");
        check(Quote, "‹one\n›two", "> ‹one\n›two");
    }

    /// Returns the letters and digits that a reader sees, each with whether it has the format.
    fn shown_letters(text: &str, format: Format) -> Vec<(char, bool)> {
        let parsed = Formatted::parse(text);
        let mut letters = Vec::new();
        for block in &parsed.blocks {
            for (range, style, _) in parsed.parts(block.range.clone()) {
                let has_format = match format {
                    Bold => style.is_bold,
                    Italic => style.is_italic,
                    Strikethrough => style.is_struck,
                    Code => style.kind == SpanKind::Code,
                    Quote => block.kind == BlockKind::Quote,
                };
                let shown = parsed.text[range].chars().filter(|character| character.is_alphabetic());
                letters.extend(shown.map(|character| (character, has_format)));
            }
        }
        letters
    }

    fn selected_text(pieces: &'static [&'static str]) -> impl Strategy<Value = (String, Range<usize>)> {
        (prop::collection::vec(select(pieces), 0..12), any::<[Index; 2]>()).prop_map(|(pieces, ends)| {
            let text = pieces.concat();
            let [first, second] = ends.map(|end| text.floor_char_boundary(end.index(text.len() + 1)));
            (text, first.min(second)..first.max(second))
        })
    }

    const PROSE: &[&str] =
        &["word", "été", "שלום", "下午", "ที่นี่", " ", " ", "  ", ", ", ". ", "，", " (so) ", "\n", "\n- ", "\n1. "];

    const MARKUP: &[&str] = &[
        "a",
        "中",
        " ",
        " ",
        "\n",
        "*",
        "**",
        "~~",
        "`",
        "```",
        "> ",
        ">",
        "- ",
        "|",
        "\n-|-\n",
        "[",
        "]",
        "(",
        ")",
        "\\",
        "](https://a.org)",
        "\u{202e}",
        "\u{1}",
        "\r",
        "👩‍🔬",
    ];

    proptest! {
        #[test]
        fn selected_prose_gets_the_format_and_loses_it_again(
            (text, selection) in selected_text(PROSE),
            format in select(&Format::ALL[..]),
        ) {
            let count = |text: &str| text.chars().filter(|character| character.is_alphabetic()).count();
            let selected = count(&text[..selection.start])..count(&text[..selection.end]);
            if !selected.is_empty() {
                let on = apply(format, &text, selection);
                let letters = shown_letters(&on.text, format);
                prop_assert!(letters[selected].iter().all(|&(_, has_format)| has_format), "{:?}", on.text);
                let shown = Formatted::parse(&on.text).text;
                prop_assert!(!shown.contains(['*', '~', '`']), "{:?}", on.text);
                prop_assert_eq!(apply(format, &on.text, on.selection).text, text);
            }
        }

        #[test]
        fn only_marks_change_in_any_text((text, selection) in selected_text(MARKUP), format in select(&Format::ALL[..])) {
            is_in_code(&text, selection.start);
            let changed = apply(format, &text, selection);
            prop_assert!(changed.text.get(changed.selection).is_some());
            let content = |text: &str| text.replace(['*', '~', '`', '>', ' ', '\n', '\r', '\u{202e}'], "");
            prop_assert_eq!(content(&changed.text), content(&text));
        }
    }
}
