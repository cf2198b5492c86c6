//! Finds the links and headings of a Markdown page.
//!
//! Every developer command waits for xtask to compile, so this uses no parser library. It knows inline links, `src`
//! attributes and `#` headings, and skips fenced blocks and code spans.

use std::collections::BTreeSet;

/// Targets of the links and images that have no URL scheme, each with its byte offset, in order.
pub(super) fn links(text: &str) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    // The length of the run of backticks that opened the current code span.
    let mut span = None;
    for (start, line) in prose(text) {
        span = span.filter(|_| !line.trim().is_empty());
        for (at, _) in line.match_indices(['`', ']', ' ']) {
            let (before, rest) = line.split_at(at);
            if rest.starts_with('`') && !before.ends_with('`') {
                let run = Some(backticks(rest));
                span = if span == run { None } else { span.or(run) };
            }
            for (open, close) in [("](", ')'), (" src=\"", '"')] {
                if let Some((target, _)) = rest.strip_prefix(open).and_then(|rest| rest.split_once(close))
                    && span.is_none()
                    && !target.contains(':')
                {
                    found.push((start + at + open.len(), target));
                }
            }
        }
    }
    found
}

pub(super) fn headings(text: &str) -> impl Iterator<Item = &str> {
    prose(text).filter_map(|(_, line)| line.trim_end().strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '))
}

/// The ids that mdBook gives to the headings.
pub(super) fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in headings(text) {
        let mut slug = heading.to_lowercase().replace(' ', "-");
        slug.retain(|c| c.is_alphanumeric() || c == '-' || c == '_');
        let mut anchor = slug.clone();
        let mut repeats = 0;
        while !anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
    anchors
}

/// The lines outside of fenced blocks, each with its byte offset.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    let mut fence = None;
    text.split_inclusive('\n').filter_map(move |line| {
        end += line.len();
        let run = backticks(line.trim_start());
        match fence {
            Some(opened) => fence = (run < opened).then_some(opened),
            None if run >= 3 && line.matches('`').count() == run => fence = Some(run),
            None => return Some((end - line.len(), line)),
        }
        None
    })
}

fn backticks(text: &str) -> usize {
    text.len() - text.trim_start_matches('`').len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_local_links_outside_of_code() {
        let text = "[`a`](a.md#x) `` ` [b](b) `` [c](https://c)\n```\n[d](d)\n```\n<img src=\"e.png\">";
        assert_eq!(links(text), [(6, "a.md#x"), (69, "e.png")]);
    }

    #[test]
    fn numbers_repeated_anchors() {
        let found = anchors("# 1.2 `a_b`, C\n```sh\n# comment\n```\n## X\n### X\n");
        assert_eq!(Vec::from_iter(found), ["12-a_b-c", "x", "x-1"]);
    }
}
