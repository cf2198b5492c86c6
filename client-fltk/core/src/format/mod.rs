//! The formatting of messages, parsed once for all clients: a subset of CommonMark, URLs, and mentions.
//!
//! The result is the text to show, with ranges for its styles. It has no attributes, so nothing can be hidden behind
//! what is shown: the text of a link is its URL, a labelled link or an image becomes `label <target>`, and HTML and
//! character references stay as they were written. Line breaks are kept.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

use crate::sanitize::is_direction;

/// Spans and blocks above which a message is shown as it was written. Each costs a client far more than a letter.
const PARTS_MAX: usize = 1000;

/// Levels of lists that are indented.
const INDENTS_MAX: usize = 4;

/// A message as it is shown.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Formatted {
    /// The text without its markup. A line feed separates the blocks.
    pub text: String,
    /// The blocks, from top to bottom.
    pub blocks: Vec<Block>,
    /// The parts of the text that are not plain, ascending and disjoint.
    spans: Vec<(Range<usize>, Style)>,
}

/// Consecutive lines of one kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Block {
    /// Bytes of [`Formatted::text`].
    pub range: Range<usize>,
    /// How the lines are set off.
    pub kind: BlockKind,
}

/// Kind of a [`Block`]. Lists are text, with their markers and indentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(missing_docs)]
pub enum BlockKind {
    #[default]
    Text,
    Quote,
    Code,
}

/// Style of a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Style {
    /// Strong emphasis, or a heading.
    pub is_bold: bool,
    /// Emphasis.
    pub is_italic: bool,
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
    /// A whole URL that is safe to open; see [`links`].
    Link,
    /// `@` and the name of the user with this id.
    Mention(u64),
}

impl Formatted {
    /// Parses a message. The time is linear in its length.
    #[must_use]
    pub fn parse(source: &str) -> Self {
        let parsed = may_have_markup(source).then(|| Builder::parse(source)).flatten();
        let mut formatted = parsed.unwrap_or_else(|| Self::plain(source));
        for link in links(&formatted.text).into_iter().take(PARTS_MAX) {
            formatted.mark(link, SpanKind::Link);
        }
        formatted
    }

    /// A text without any style.
    #[must_use]
    pub fn plain(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            blocks: vec![Block { range: 0..text.len(), kind: BlockKind::Text }],
            spans: Vec::new(),
        }
    }

    /// Divides a range of the text into parts of one style each. Also yields the whole span that each belongs to.
    pub fn parts(&self, range: Range<usize>) -> impl Iterator<Item = (Range<usize>, Style, Range<usize>)> {
        let (mut at, mut next) = (range.start, self.spans.partition_point(|(span, _)| span.end <= range.start));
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

    /// Marks each `@` that begins a word and is followed by one of `names`, outside code and links. The longest name
    /// wins, and the case of ASCII letters makes no difference. Returns the ids of those who were found.
    pub fn mark_mentions(&mut self, names: &[(u64, &str)]) -> Vec<u64> {
        let mut found = Vec::new();
        for start in mention_starts(&self.text).take(if names.is_empty() { 0 } else { PARTS_MAX }).collect::<Vec<_>>() {
            let rest = &self.text[start + 1..];
            let is_there = |name: &str| {
                rest.split_at_checked(name.len()).is_some_and(|(typed, after)| {
                    typed.eq_ignore_ascii_case(name)
                        && !continues_word(after.strip_prefix(['.', '-', '_']).unwrap_or(after))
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

/// Whether a text begins with a letter or digit of a script that separates its words.
fn continues_word(text: &str) -> bool {
    text.starts_with(|c: char| c.is_alphanumeric() && c < '\u{2e80}')
}

/// Positions of each `@` that may begin a mention, unlike those in `ann@bob.org` and `x.org/@bob`.
pub fn mention_starts(text: &str) -> impl DoubleEndedIterator<Item = usize> {
    text.match_indices('@').map(|(at, _)| at).filter(|&at| {
        let last = &text[text.floor_char_boundary(at.saturating_sub(1))..at];
        !continues_word(last) && !last.starts_with(['/', '.', '=', '@'])
    })
}

/// False for most messages, which then need no parser.
fn may_have_markup(text: &str) -> bool {
    let begins_block = |line: &str| {
        line.starts_with([' ', '\t', '>', '#', '-', '+', '=', '~'])
            || line.trim_start_matches(|c: char| c.is_ascii_digit()).starts_with(['.', ')'])
    };
    text.contains(['*', '_', '`', '[']) || text.lines().any(begins_block)
}

/// Turns the parser's events into a [`Formatted`].
#[derive(Default)]
struct Builder {
    out: Formatted,
    /// Open tags of each kind.
    bold: usize,
    italic: usize,
    quotes: usize,
    lists: usize,
    is_code: bool,
    /// Whether the line lacks a `>`. CommonMark would continue a quote with it, but in a chat it is the answer.
    is_lazy: bool,
    /// Target of each open link, and where its label begins.
    targets: Vec<(String, usize)>,
    /// Line feeds that are due before the next text.
    breaks: usize,
}

impl Builder {
    /// `None` if the message is better shown as it was written.
    fn parse(source: &str) -> Option<Formatted> {
        let events = Parser::new(source).into_offset_iter();
        // Link definitions produce no output.
        if events.reference_definitions().iter().next().is_some() {
            return None;
        }
        let (mut builder, urls) = (Self::default(), links(source));
        let is_in_url =
            |at: usize| urls.get(urls.partition_point(|url| url.end <= at)).is_some_and(|url| url.start < at);
        for (event, range) in events {
            let written = &source[range.clone()];
            match event {
                Event::Start(Tag::Emphasis) | Event::End(TagEnd::Emphasis) if is_in_url(range.start) => {
                    builder.push(&written[..1], false)
                }
                Event::Start(Tag::Strong) | Event::End(TagEnd::Strong) if is_in_url(range.start) => {
                    builder.push(&written[..2], false)
                }
                Event::Start(tag) => {
                    // A list or a heading may interrupt a paragraph.
                    if matches!(tag, Tag::List(_) | Tag::Heading { .. })
                        && !source[..range.start].trim_end_matches(' ').ends_with("\n\n")
                    {
                        builder.breaks = builder.breaks.min(1);
                    }
                    builder.start(tag, written)
                }
                Event::End(tag) => builder.end(tag),
                Event::Text(_) if written.starts_with('&') && !builder.is_code => builder.push(written, false),
                Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => builder.push(&text, builder.is_code),
                Event::Code(text) => builder.push(&text, true),
                Event::SoftBreak | Event::HardBreak => {
                    let next_line = source[range.start..].split_once('\n').map_or("", |(_, rest)| rest);
                    (builder.breaks, builder.is_lazy) = (1, !next_line.trim_start_matches(' ').starts_with('>'));
                }
                // A rule. The extensions that cause the other events are off.
                _ => {
                    builder.push(written, false);
                    builder.breaks = 1;
                }
            }
            if builder.out.spans.len() + builder.out.blocks.len() > PARTS_MAX {
                return None;
            }
        }
        Some(builder.out).filter(|out| out.text.contains(|c: char| !c.is_whitespace() && c != '•'))
    }

    fn start(&mut self, tag: Tag<'_>, written: &str) {
        match tag {
            Tag::Strong | Tag::Heading { .. } => self.bold += 1,
            Tag::Emphasis => self.italic += 1,
            Tag::BlockQuote(_) => self.quotes += 1,
            Tag::Paragraph => self.is_lazy = false,
            Tag::CodeBlock(kind) => {
                self.is_code = true;
                // One word after the fence names a language. More is code that was begun too early.
                if let CodeBlockKind::Fenced(info) = kind
                    && !info.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '+' | '#' | '-'))
                {
                    self.push(&format!("{info}\n"), true);
                }
            }
            Tag::List(_) => self.lists += 1,
            Tag::Item => {
                self.is_lazy = false;
                let indent = "    ".repeat(self.lists.clamp(1, INDENTS_MAX) - 1);
                // Numbers stay as they were written.
                let marker =
                    written.split_whitespace().next().filter(|marker| marker.ends_with(['.', ')'])).unwrap_or("•");
                self.breaks = self.breaks.max(1);
                self.push(&format!("{indent}{marker} "), false);
            }
            Tag::Link { dest_url, title, .. } | Tag::Image { dest_url, title, .. } => {
                self.targets.push((format!("{dest_url} {title}").trim_end().to_owned(), self.out.text.len()))
            }
            _ => {}
        }
    }

    fn end(&mut self, tag: TagEnd) {
        match tag {
            TagEnd::Strong => self.bold -= 1,
            TagEnd::Heading(_) => (self.bold, self.breaks) = (self.bold - 1, 1),
            TagEnd::Emphasis => self.italic -= 1,
            TagEnd::BlockQuote(_) => self.quotes -= 1,
            TagEnd::CodeBlock => (self.is_code, self.breaks) = (false, 2),
            TagEnd::Paragraph | TagEnd::HtmlBlock => self.breaks = if self.lists == 0 { 2 } else { 1 },
            TagEnd::List(_) => {
                self.lists -= 1;
                self.breaks = if self.lists == 0 { 2 } else { 1 };
            }
            TagEnd::Link | TagEnd::Image => {
                let (target, start) = self.targets.pop().unwrap_or_default();
                match self.out.text[start..].trim_start() {
                    label if label == target => {}
                    "" => self.push(&target, false),
                    _ => self.push(&format!(" <{target}>"), false),
                }
            }
            _ => {}
        }
    }

    /// Appends text. Line feeds at its end wait, so that no block ends with one.
    fn push(&mut self, text: &str, is_code: bool) {
        let (Formatted { text: out, blocks, spans }, shown) = (&mut self.out, text.trim_end_matches('\n'));
        if !shown.is_empty() {
            let kind = match (self.is_code, self.quotes > 0 && !self.is_lazy) {
                (true, _) => BlockKind::Code,
                (false, true) => BlockKind::Quote,
                (false, false) => BlockKind::Text,
            };
            if blocks.last().is_some_and(|block| block.kind == kind) {
                out.extend(std::iter::repeat_n('\n', self.breaks));
            } else {
                out.extend((!blocks.is_empty()).then_some('\n'));
                blocks.push(Block { range: out.len()..out.len(), kind });
            }
            let (start, kind) = (out.len(), if is_code { SpanKind::Code } else { SpanKind::Text });
            let style = Style { is_bold: self.bold > 0, is_italic: self.italic > 0, kind };
            out.push_str(shown);
            blocks.last_mut().into_iter().for_each(|block| block.range.end = out.len());
            match spans.last_mut() {
                _ if style == Style::default() => {}
                Some((span, same)) if *same == style && span.end == start => span.end = out.len(),
                _ => spans.push((start..out.len(), style)),
            }
            self.breaks = 0;
        }
        self.breaks += text.len() - shown.len();
    }
}

/// Finds the `http` and `https` URLs in a text, without the punctuation after them. Returns byte ranges.
///
/// A URL with a user name, or with a host that is not ASCII, is left out, because it can pass for that of another site.
pub fn links(text: &str) -> Vec<Range<usize>> {
    let mut links = Vec::new();
    let mut from = 0;
    while let Some(found) = text[from..].find("http") {
        let start = from + found;
        let rest = &text[start..];
        let Some(scheme) = ["https://", "http://"].into_iter().find(|scheme| rest.starts_with(scheme)) else {
            from = start + "http".len();
            continue;
        };
        let end = rest
            .find(|c: char| c.is_whitespace() || c.is_control() || is_direction(c) || matches!(c, '<' | '>' | '"'))
            .unwrap_or(rest.len());
        let mut link = &rest[..end];
        link = link.trim_end_matches(['.', ',', ';', ':', '!', '?', '\'', '،', '؛', '؟', '。', '，', '、', '！', '？']);
        if link.ends_with(')') && !link.contains('(') {
            link = &link[..link.len() - 1];
        }
        let host = link.get(scheme.len()..).and_then(|rest| rest.split(['/', '?', '#']).next());
        if host.is_some_and(|host| !host.is_empty() && host.is_ascii() && !host.contains(['@', '\\'])) {
            links.push(start..start + link.len());
        }
        from = start + end;
    }
    links
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The result with tags in place of its ranges.
    fn tagged(formatted: &Formatted) -> String {
        let part = |(range, style, _): (Range<usize>, Style, _)| {
            let tags = [
                (style.is_bold, "b"),
                (style.is_italic, "i"),
                (style.kind == SpanKind::Code, "c"),
                (style.kind == SpanKind::Link, "a"),
            ];
            let tags: String = tags.into_iter().filter_map(|(is_on, tag)| is_on.then_some(tag)).collect();
            let text = &formatted.text[range];
            if tags.is_empty() { text.to_owned() } else { format!("{tags}({text})") }
        };
        let block = |block: &Block| {
            let parts: String = formatted.parts(block.range.clone()).map(part).collect();
            if block.kind == BlockKind::Text { parts } else { format!("{:?}[{parts}]", block.kind) }
        };
        formatted.blocks.iter().map(block).collect::<Vec<_>>().join("|")
    }

    #[test]
    fn markup_becomes_styles_and_nothing_is_hidden() {
        for (source, expected) in [
            ("plain\n\n\ntext", "plain\n\n\ntext"),
            ("**a** *b* `c` ***d***\nnext\n\nlast", "b(a) i(b) c(c) bi(d)\nnext\n\nlast"),
            ("see\n```rust\nlet a;\n\n  *b*\n```\ndone", "see|Code[c(let a;\n\n  *b*)]|done"),
            ("> one\n> two\n\nyes", "Quote[one\ntwo]|yes"),
            ("> one\nyes\n> two\nno\n\n> three", "Quote[one]|yes|Quote[two]|no|Quote[three]"),
            ("to do:\n- a\n\nthen\n\n- b", "to do:\n• a\n\nthen\n\n• b"),
            ("- a\n- b\n  3. c\n\nend", "• a\n• b\n3. c\n\nend"),
            ("2. a\n2. b\n   - c", "2. a\n2. b\n    • c"),
            ("```let a;\nb\n```", "Code[c(let a;)\nc(b)]"),
            ("[a](https://a.org \"b\")", "a <a(https://a.org) b>"),
            ("[docs](https://a.org/x)", "docs <a(https://a.org/x)>"),
            ("[https://good.org](https://evil.org)", "a(https://good.org) <a(https://evil.org)>"),
            (
                "<https://a.org> **https://b.org** [x](javascript:y)",
                "a(https://a.org) ba(https://b.org) x <javascript:y>",
            ),
            ("![cat](https://a.org/c.png)", "cat <a(https://a.org/c.png)>"),
            ("https://a.org/_x_/__y__?a&amp;b `https://b.org`", "a(https://a.org/_x_/__y__?a&amp;b) c(https://b.org)"),
            ("*a* <script>b</script> &#x202e;", "i(a) <script>b</script> &#x202e;"),
            ("<div>\n*a*\n</div>", "<div>\n*a*\n</div>"),
            ("[a]: hidden", "[a]: hidden"),
            ("snake_case_name, 2 * 3", "snake_case_name, 2 * 3"),
            ("-", "-"),
            ("```", "```"),
        ] {
            assert_eq!(tagged(&Formatted::parse(source)), expected, "{source}");
        }
    }

    #[test]
    fn mentions_are_whole_names_outside_code_and_links() {
        let names = [(0, "all"), (2, "bob"), (3, "Zoë"), (4, "Zoë Müller")];
        for (text, expected) in [
            ("@bob lunch? (@Bob, **@all**)", &[2, 0][..]),
            ("`@all` ann@bob.org https://x.org/@bob https://x.org/?@bob @bobby @bob.org", &[]),
            ("```\n@bob\n```", &[]),
            ("@Zoë Müller, hi", &[4]),
            ("@Zoë Müllerin", &[3]),
            ("请@bob看", &[2]),
        ] {
            assert_eq!(Formatted::parse(text).mark_mentions(&names), expected, "{text}");
        }
    }

    #[test]
    fn pathological_markup_yields_few_parts() {
        for unit in [
            "*",
            "*a* ",
            "> ",
            "[",
            "- ",
            "`a`b",
            "**a ",
            "[a](",
            "1. a\n",
            "> a\n\nb\n\n",
            "@bob ",
            "http",
            "http://@",
        ] {
            let mut formatted = Formatted::parse(&unit.repeat(65_536 / unit.len()));
            formatted.mark_mentions(&[(2, "bob")]);
            assert!(formatted.spans.len() + formatted.blocks.len() <= 3 * PARTS_MAX, "{unit}");
            assert!(formatted.text.len() < 16 * 65_536, "{unit}");
        }
    }

    #[test]
    fn url_that_can_pass_for_another_is_no_link() {
        for url in ["https://a.org∕b.test/", "https://a.org@b.test/", "https://аpple.com", "https:///b.test"] {
            assert_eq!(links(url), [], "{url}");
        }
        assert_eq!(links("https://a.org/@ü").len(), 1);
    }

    proptest! {
        #[test]
        fn parts_cover_each_block(source in r"([*_`>#\[\]()<!&;@é \n-]|bob|1\. |```|http://a\.b/){0,40}") {
            let mut formatted = Formatted::parse(&source);
            formatted.mark_mentions(&[(2, "bob")]);
            let block = |block: &Block| formatted.parts(block.range.clone()).map(|(part, ..)| &formatted.text[part]).collect();
            prop_assert_eq!(formatted.blocks.iter().map(block).collect::<Vec<String>>().join("\n"), &*formatted.text);
        }
    }
}
