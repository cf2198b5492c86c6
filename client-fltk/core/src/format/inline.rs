//! Finds the marks within a line. In doubt a character is no mark: a stray asterisk is harmless, a missing one is not.

use std::cell::LazyCell;
use std::ops::Range;

use super::edges::{continues_word, is_edge};
use super::links::links;

/// Backticks in the longest mark around inline code. More than one allow backticks inside the code.
const BACKTICKS_MAX: usize = 3;

/// Punctuation that may stand before an opening mark.
const OPENING: &str = "([{\"'*~";

/// What a mark does. The first four come in pairs, which turn a style on and off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Bold,
    Italic,
    Struck,
    Code,
    /// The brackets of `[label](URL)`.
    LabelStart,
    LabelEnd,
}

/// The marks of a line with their byte ranges, ascending and disjoint.
pub(super) fn marks(line: &str) -> Vec<(Range<usize>, Mark)> {
    let urls = LazyCell::new(|| Vec::from_iter(links(line)));
    let is_target = |start: usize| {
        urls.binary_search_by_key(&start, |url| url.start).is_ok_and(|at| line[urls[at].end..].starts_with(')'))
    };
    // The last unpaired opening mark of bold, italic and struck text, with the depth of the parentheses around it.
    let mut open: [Option<(Range<usize>, isize)>; 3] = Default::default();
    let mut marks = Vec::new();
    let mut label = None;
    let mut depth = 0;
    let mut next = 0;
    while let Some(found) = line[next..].find(['*', '~', '`', '[', ']', '(', ')']) {
        let run = run_at(line, next + found);
        let start = run.start;
        let end = run.end;
        let before = &line[..run.start];
        let after = &line[run.end..];
        next = end;
        let mut emphasis = |mark: Mark, range: Range<usize>| {
            let slot = &mut open[mark as usize];
            // In `*p = (char*) q`, the second asterisk belongs to the parentheses.
            let closes = |(first, outer): &mut (Range<usize>, isize)| {
                depth <= *outer && may_close(mark, &line[first.end..start], after)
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

/// The repetitions of the ASCII character at `start`.
fn run_at(text: &str, start: usize) -> Range<usize> {
    let rest = &text.as_bytes()[start..];
    start..start + rest.iter().take_while(|&&byte| byte == rest[0]).count()
}

/// The runs of backticks in a text from the byte `from` on.
pub(super) fn backticks(text: &str, mut from: usize) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let run = run_at(text, from + text[from..].find('`')?);
        from = run.end;
        Some(run)
    })
}

/// The mark that ends the inline code which `first` begins. Backticks also serve as apostrophes, and in ``x=`date` ``.
fn end_of_code(line: &str, first: &Range<usize>) -> Option<Range<usize>> {
    if line[..first.start].ends_with(|c| continues_word(c) || matches!(c, '=' | '\\')) {
        return None;
    }
    let last = backticks(line, first.end).find(|run| run.len() == first.len())?;
    let is_blank = line[first.end..last.start].trim_start().is_empty();
    (!is_blank && !line[last.end..].starts_with(continues_word)).then_some(last)
}

/// Whether a mark between these texts may begin a style. The rules for a single asterisk are the strictest, because it
/// is also a wildcard (`*.txt`, `'*log*'`) and a multiplication sign (`长*宽*高`).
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

/// Whether a mark between `styled` and `after` may end the style of `styled`.
fn may_close(mark: Mark, styled: &str, after: &str) -> bool {
    !styled.ends_with(|c: char| c.is_whitespace() || "([{\\".contains(c))
        && match mark {
            Mark::Italic => !styled.ends_with(['/', '_', '-', '=']) && is_edge(after.chars(), ".,:;!?)]}\"'~"),
            // `**/build/**` is a glob.
            _ => !(after.starts_with(continues_word) || styled.starts_with('/') && styled.ends_with('/')),
        }
        // Marks around nothing but other marks would vanish without a trace.
        && styled.contains(|c| !matches!(c, '*' | '~'))
}
