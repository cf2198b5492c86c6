//! Finds the formatting marks within a line. An ambiguous character is treated as plain text, because showing a stray
//! asterisk is harmless, while removing a real one changes the message.

use std::cell::LazyCell;
use std::ops::Range;

use super::edges::{continues_word, is_edge};
use super::links::links;
use super::work;

/// Maximum number of backticks in a delimiter of inline code. A delimiter of several backticks allows single ones
/// inside the code.
const BACKTICKS_MAX: usize = 3;

/// Punctuation that may stand before an opening mark.
const OPENING: &str = "([{\"'*~";

/// The effect of a formatting mark. `Bold`, `Italic`, `Struck` and `Code` come in pairs that turn a style on and off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Bold,
    Italic,
    Struck,
    Code,
    /// The opening bracket of `[label](URL)`.
    LabelStart,
    /// The closing bracket of `[label](URL)`.
    LabelEnd,
}

/// Returns the formatting marks of a line with their byte ranges, which are in ascending order and do not overlap.
pub(super) fn marks(line: &str) -> Vec<(Range<usize>, Mark)> {
    let urls = LazyCell::new(|| Vec::from_iter(links(line)));
    let is_target = |start: usize| {
        urls.binary_search_by_key(&start, |url| url.start).is_ok_and(|at| line[urls[at].end..].starts_with(')'))
    };
    // For bold, italic and struck text, the last opening mark that has no partner yet, and how deeply it is nested in
    // parentheses.
    let mut open: [Option<(Range<usize>, isize)>; 3] = Default::default();
    let mut marks = Vec::new();
    let mut label = None;
    let mut depth = 0;
    // The latest sequence of asterisks and tildes, in any mixture.
    let mut signs = 0..0;
    let mut next = 0;
    while let Some(found) = line[next..].find(['*', '~', '`', '[', ']', '(', ')']) {
        work::add(found);
        let run = run_at(line, next + found);
        let start = run.start;
        let end = run.end;
        let before = &line[..run.start];
        let after = &line[run.end..];
        next = end;
        if line[start..].starts_with(['*', '~']) {
            signs = if signs.end == start { signs.start..end } else { start..end };
        }
        let mut emphasis = |mark: Mark, range: Range<usize>| {
            let slot = &mut open[mark as usize];
            // A mark cannot close a style that was opened outside its parentheses. This keeps `*p = (char*) q` plain.
            let closes = |(first, outer): &mut (Range<usize>, isize)| {
                // The styled text must contain something besides marks, or all of it would disappear.
                let has_content = first.end < signs.start;
                has_content && depth <= *outer && may_close(mark, &line[first.end..start], after)
            };
            match slot.take_if(closes) {
                Some((first, _)) => marks.extend([(first, mark), (range, mark)]),
                None if may_open(mark, before, after) => *slot = Some((range, depth)),
                None => {}
            }
        };
        match (line.as_bytes()[start], run.len()) {
            (b'*', 1) => emphasis(Mark::Italic, run),
            (b'*', 2) => emphasis(Mark::Bold, run),
            (b'*', 3) => {
                emphasis(Mark::Bold, start..end - 1);
                emphasis(Mark::Italic, end - 1..end);
            }
            (b'~', 2) => emphasis(Mark::Struck, run),
            (b'`', ..=BACKTICKS_MAX) if let Some(last) = end_of_code(line, &run) => {
                next = last.end;
                marks.extend([(run, Mark::Code), (last, Mark::Code)]);
            }
            (b'[', 1) => label = is_edge(before.chars().rev(), OPENING).then_some(run),
            (b']', 1) => {
                if let Some(first) =
                    label.take().filter(|it| it.end < start && after.starts_with('(') && is_target(end + 1))
                {
                    marks.extend([(first, Mark::LabelStart), (run, Mark::LabelEnd)]);
                }
            }
            (b'(', count) => depth += count.cast_signed(),
            (b')', count) => depth -= count.cast_signed(),
            _ => {}
        }
    }
    marks.sort_unstable_by_key(|(range, _)| range.start);
    marks
}

/// Returns the byte range of the run of identical ASCII characters that begins at `start`.
fn run_at(text: &str, start: usize) -> Range<usize> {
    let rest = &text.as_bytes()[start..];
    let length = rest.iter().take_while(|&&byte| byte == rest[0]).count();
    work::add(length);
    start..start + length
}

/// Yields the byte range of each run of backticks in `text`, starting at the byte offset `from`.
pub(super) fn backticks(text: &str, mut from: usize) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let distance = text[from..].find('`');
        work::add(distance.unwrap_or(text.len() - from));
        let run = run_at(text, from + distance?);
        from = run.end;
        Some(run)
    })
}

/// Finds the backticks that close the inline code opened by the run `first`. Returns `None` if there are none, or if
/// `first` looks like an apostrophe or like the shell syntax ``x=`date` ``.
fn end_of_code(line: &str, first: &Range<usize>) -> Option<Range<usize>> {
    if line[..first.start].ends_with(|c| continues_word(c) || matches!(c, '=' | '\\')) {
        return None;
    }
    let last = backticks(line, first.end).find(|run| run.len() == first.len())?;
    let is_blank = line[first.end..last.start].trim_start().is_empty();
    (!is_blank && !line[last.end..].starts_with(continues_word)).then_some(last)
}

/// Whether a mark that stands between the texts `before` and `after` may open a style. The rules for a single asterisk
/// are the strictest, because it is also a wildcard (`*.txt`, `'*log*'`) and a multiplication sign (`长*宽*高`).
fn may_open(mark: Mark, before: &str, after: &str) -> bool {
    is_edge(before.chars().rev(), OPENING)
        && match mark {
            Mark::Italic => {
                !before.ends_with(|c: char| c.is_alphanumeric() || matches!(c, '"' | '\''))
                    && after.starts_with(|c: char| c.is_alphanumeric() || "([\"'“„«¿¡@#`~".contains(c))
            }
            _ => after.starts_with(|c: char| !c.is_whitespace() && !",;)]}".contains(c)),
        }
}

/// Whether a mark may close a style. `styled` is the text since the opening mark, and `after` is the rest of the line.
fn may_close(mark: Mark, styled: &str, after: &str) -> bool {
    !styled.ends_with(|c: char| c.is_whitespace() || "([{\\".contains(c))
        && match mark {
            Mark::Italic => !styled.ends_with(['/', '_', '-', '=']) && is_edge(after.chars(), ".,:;!?)]}\"'~"),
            // Text between two slashes is a glob pattern, as in `**/build/**`.
            _ => !(after.starts_with(continues_word) || styled.starts_with('/') && styled.ends_with('/')),
        }
}
