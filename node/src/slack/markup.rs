//! Converts Slack's markup, which Slack calls mrkdwn, and Mattermost's Markdown into the formatting of our clients.

use std::collections::BTreeSet;
use std::ops::Range;

use markup::format::MENTION_SIGNS;
use markup::mentions::{ALL, SYNONYMS_OF_ALL};
use wire::v2::item::MENTION_ALL;

use super::compose::{Joiner, Mark, bold, code_block, encoded_url, is_language, with_marks};
use super::emoji::replace_names;

/// Whether a name mentions everybody. Slack has `group` for private channels, in addition to our words.
fn is_broadcast(name: &str) -> bool {
    name == ALL || SYNONYMS_OF_ALL.contains(&name) || name == "group"
}

/// The people and rooms to which a text may refer. A webhook has none.
pub(crate) trait Directory {
    /// Number and user name of the person with this id.
    fn person(&self, _id: &str) -> Option<(u64, &str)> {
        None
    }

    /// Name of the public room with this id.
    fn room(&self, _id: &str) -> Option<&str> {
        None
    }
}

impl Directory for () {}

/// Converts the texts of one message.
pub(crate) struct Converter<'d> {
    directory: &'d dyn Directory,
    /// Whether `@name` is a mention even outside a tag.
    pub(crate) links_names: bool,
    /// The people whom the texts have mentioned, and [`MENTION_ALL`].
    pub(crate) mentions: BTreeSet<u64>,
    /// Whether the rich text that is being converted is inside a quotation.
    pub(super) is_in_quote: bool,
}

impl<'d> Converter<'d> {
    pub(crate) fn new(directory: &'d dyn Directory) -> Self {
        Converter { directory, links_names: false, mentions: BTreeSet::new(), is_in_quote: false }
    }

    /// Converts a text of Slack.
    pub(crate) fn mrkdwn(&mut self, text: &str) -> String {
        let mut converted = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(fenced) = Fenced::find(rest) {
            // Slack's fences need no lines of their own.
            converted.push_str(self.formatted(fenced.before).trim_end_matches(' '));
            if !converted.is_empty() && !converted.ends_with('\n') {
                converted.push('\n');
            }
            let (language, code) = split_language(fenced.inside);
            converted.push_str(&code_block(language, &self.code(code)));

            rest = fenced.after.trim_start_matches(' ');
            if !rest.is_empty() && !rest.starts_with('\n') {
                converted.push('\n');
            }
        }
        converted + &self.formatted(rest)
    }

    /// Converts a text of Slack that has no code blocks.
    fn formatted(&mut self, text: &str) -> String {
        let plain = self.plain(text);
        let lines = plain.split('\n').map(|line| with_our_marks(&with_our_quote(line), &MRKDWN_STYLES));
        Vec::from_iter(lines).join("\n")
    }

    /// Replaces only tags, entities and the names of emoji, for a text of Slack that is not formatted.
    pub(crate) fn plain(&mut self, text: &str) -> String {
        let mut plain = Joiner::default();
        let mut from = 0;
        for span in code_spans(&with_blank_tags(text)) {
            self.push_with_tags(&mut plain, &text[from..span.start]);
            from = span.end;
            plain.push(&self.code(&text[span]));
        }
        self.push_with_tags(&mut plain, &text[from..]);
        plain.text
    }

    fn push_with_tags(&mut self, converted: &mut Joiner, text: &str) {
        for (before, tag) in split_tags(text) {
            converted.push(&unescaped(self.prose(before)));
            if let Some(tag) = tag {
                converted.push_reference(&self.tag(tag, false));
            }
        }
    }

    /// Converts a text in Markdown, as Mattermost and Discord write it.
    pub(crate) fn markdown(&mut self, text: &str) -> String {
        let mut converted = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(fenced) = Fenced::find(rest) {
            converted.push_str(&self.markdown_lines(fenced.before));
            converted.push_str(&rest[fenced.before.len()..rest.len() - fenced.after.len()]);
            rest = fenced.after;
        }
        converted + &self.markdown_lines(rest)
    }

    /// Converts Markdown without fences of backticks. It may still have code that is indented, or between lines of `~~~`.
    fn markdown_lines(&mut self, text: &str) -> String {
        let lines = Vec::from_iter(text.split('\n'));
        let is_closing = |line: &&str| line.trim_end() == "~~~";
        let last_closing = lines.iter().rposition(is_closing).unwrap_or(0);

        let mut converted = Vec::new();
        // Indented code cannot interrupt a paragraph or a list.
        let mut may_be_code = true;
        let mut next = 0;
        while let Some(&line) = lines.get(next) {
            next += 1;
            if let Some(word) = line.strip_prefix("~~~").filter(|word| !word.contains('~') && next <= last_closing) {
                let length = lines[next..].iter().position(is_closing).unwrap_or(0);
                let inside = format!("{}\n{}", word.trim(), lines[next..next + length].join("\n"));
                let (language, code) = split_language(&inside);
                converted.push(code_block(language, code));
                next += length + 1;
            } else if may_be_code && (line.starts_with("    ") || line.starts_with('\t')) {
                converted.push(line.to_owned());
            } else {
                converted.push(self.markdown_line(line));
                may_be_code = line.trim().is_empty();
            }
        }
        converted.join("\n")
    }

    fn markdown_line(&mut self, line: &str) -> String {
        let mut converted = String::with_capacity(line.len());
        let mut from = 0;
        for span in code_spans(line) {
            converted.push_str(&self.prose(&line[from..span.start]));
            from = span.end;
            converted.push_str(&line[span]);
        }
        converted.push_str(&self.prose(&line[from..]));

        let line = with_our_marks(&converted, &[ITALIC]);
        let heading = line.strip_prefix('#').and_then(|rest| rest.trim_start_matches('#').strip_prefix(' '));
        heading.filter(|heading| !heading.trim().is_empty()).map(bold).unwrap_or(line)
    }

    /// Converts a piece without code or tags.
    fn prose(&mut self, text: &str) -> String {
        let text = replace_names(text);
        if !self.links_names {
            return text;
        }
        replace_mentions(&text, |name| {
            let name = name.to_lowercase();
            let (person, name) = self.directory.person(&name).or(is_broadcast(&name).then_some((MENTION_ALL, ALL)))?;
            self.mentions.insert(person);
            Some(name)
        })
    }

    fn code(&mut self, text: &str) -> String {
        let convert = |(before, tag): (&str, Option<&str>)| {
            unescaped(before.to_owned()) + &tag.map(|tag| self.tag(tag, true)).unwrap_or_default()
        };
        split_tags(text).map(convert).collect()
    }

    /// Converts what stands between `<` and `>`. Code mentions nobody, and shows a link as it was typed.
    pub(super) fn tag(&mut self, tag: &str, is_code: bool) -> String {
        let tag = unescaped(tag.to_owned());
        let (target, label) = tag.split_once('|').unwrap_or((&tag, ""));
        let target = target.trim();
        let label = label.trim();
        let label_or = |fallback| if label.is_empty() { fallback } else { label };
        let (person, name) = match target.split_at_checked(1) {
            Some(("!", group)) if is_broadcast(group) => (Some(MENTION_ALL), if is_code { group } else { ALL }),
            Some(("!", command)) if command.starts_with("date^") => return date_tag(command, label),
            Some(("!", group)) => (None, label_or(group.trim_start_matches("subteam^"))),
            Some(("@", id)) => self.directory.person(id).map_or((None, label_or(id)), |found| (Some(found.0), found.1)),
            Some(("#", id)) => return format!("#{}", self.directory.room(id).unwrap_or(label_or(id))),
            _ if is_code => return link_in_code(label, target),
            _ => return link(&replace_names(label), target),
        };
        self.mentions.extend(person.filter(|_| !is_code));
        format!("@{}", name.trim_start_matches(MENTION_SIGNS))
    }
}

/// Converts `<!date^SECONDS^FORMAT^URL|fallback>`, in which the URL is optional. `command` begins with `date`.
fn date_tag(command: &str, fallback: &str) -> String {
    let mut parts = command.splitn(4, '^').skip(1);
    let seconds = parts.next().unwrap_or_default();
    let format = parts.next().unwrap_or_default();
    link(&date(seconds, format, fallback), parts.next().unwrap_or_default())
}

/// The text for a date that Slack would show in the reader's time zone. Without a `fallback`, the Unix time `seconds` is
/// written in UTC, in place of the first placeholder of `format`, such as `{date_short}`.
pub(super) fn date(seconds: &str, format: &str, fallback: &str) -> String {
    if !fallback.is_empty() {
        return fallback.to_owned();
    }
    let time = match seconds.parse().ok().and_then(|seconds| tz::UtcDateTime::from_timespec(seconds, 0).ok()) {
        Some(time) => {
            let day = format!("{}-{:02}-{:02}", time.year(), time.month(), time.month_day());
            format!("{day} {:02}:{:02}:{:02} UTC", time.hour(), time.minute(), time.second())
        }
        None => seconds.to_owned(),
    };
    match (format.split_once('{'), format.rsplit_once('}')) {
        (Some((before, _)), Some((_, after))) => [before, &time, after].concat(),
        _ => format!("{format} {time}").trim().to_owned(),
    }
}

/// Replaces each `@name` that begins a word, and for which `replacement` has a name.
pub(crate) fn replace_mentions<'n>(text: &str, mut replacement: impl FnMut(&str) -> Option<&'n str>) -> String {
    let mut parts = text.split(MENTION_SIGNS);
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for (sign, part) in text.matches(MENTION_SIGNS).zip(parts) {
        let word = part.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).next().unwrap_or_default();
        let begins_word =
            !replaced.ends_with(|c: char| c.is_ascii_alphanumeric() || "/.=".contains(c) || MENTION_SIGNS.contains(&c));
        let mut names = [word, word.trim_end_matches(['.', '_', '-'])].into_iter().filter(|_| begins_word);
        let (new, old) = names.find_map(|name| Some((replacement(name)?, name))).unwrap_or_default();
        replaced.extend([sign, new, &part[old.len()..]]);
    }
    replaced
}

/// A link in the form that every client shows: its label, and then its URL.
pub(crate) fn link(label: &str, url: &str) -> String {
    let label = label.trim();
    let url = url.trim();
    let address = url.split_once(':').map_or(url, |(_, rest)| rest.trim_start_matches('/'));
    let encoded = encoded_url(url);
    match label {
        // Slack makes links of `ann@example.org`, and also of `setup.py`.
        _ if url.is_empty() || label == address && !label.contains('/') => label.to_owned(),
        _ if ["", url, address].contains(&label) => encoded,
        _ => format!("{label} ({encoded})"),
    }
}

/// A link inside code, as it was typed before Slack made a link of it.
pub(super) fn link_in_code(label: &str, url: &str) -> String {
    if label.is_empty() {
        url.to_owned()
    } else if url.is_empty() || url.ends_with(label) {
        label.to_owned()
    } else {
        format!("{label} ({url})")
    }
}

/// A code block between fences of backticks, with the text around it.
struct Fenced<'t> {
    before: &'t str,
    inside: &'t str,
    after: &'t str,
}

impl<'t> Fenced<'t> {
    /// Finds the first code block.
    fn find(text: &'t str) -> Option<Self> {
        let (before, rest) = text.split_at(text.find("```")?);
        // A longer fence encloses code that has fences of its own. Six backticks are two fences.
        let fences: &[&str] = if rest.starts_with("``````") { &["```"] } else { &["`````", "````", "```"] };
        if let Some((inside, after)) = fences.iter().find_map(|fence| rest.strip_prefix(fence)?.split_once(fence)) {
            return Some(Fenced { before, inside, after });
        }

        // As in our clients, the end of the text closes a block whose fence has a line of its own. Senders cut long logs.
        let inside = rest.trim_start_matches('`');
        let (word, code) = inside.split_once('\n')?;
        let begins_line = before.rsplit('\n').next().is_some_and(|line| line.trim().is_empty());
        let ends_line = word.trim().is_empty() || is_language(word.trim());
        (begins_line && ends_line && !code.trim().is_empty()).then_some(Fenced { before, inside, after: "" })
    }
}

/// Splits what stands between two fences into the name of a language, which may be empty, and the code.
fn split_language(inside: &str) -> (&str, &str) {
    match inside.split_once('\n') {
        Some((word, code)) if is_language(word.trim()) && !code.trim().is_empty() => (word.trim(), code),
        _ => ("", inside),
    }
}

/// Finds the inline code of a text. Returns ascending byte ranges, which include the backticks.
fn code_spans(text: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut next = 0;
    while let Some(opening) = backticks_from(text, next) {
        next = opening.end;
        // People type a backtick for an apostrophe.
        if opening.len() > 3 || text[..opening.start].ends_with(|c: char| c.is_ascii_alphanumeric()) {
            continue;
        }
        // This search fails at most once for each length in a line, so the time is linear.
        let mut runs = std::iter::successors(backticks_in_line(text, next), |run| backticks_in_line(text, run.end));
        if let Some(closing) = runs.find(|run| run.len() == opening.len()) {
            next = closing.end;
            spans.push(opening.start..closing.end);
        }
    }
    spans
}

/// The first run of backticks from the byte offset `from` on.
fn backticks_from(text: &str, from: usize) -> Option<Range<usize>> {
    let start = from + text[from..].find('`')?;
    Some(start..text.len() - text[start..].trim_start_matches('`').len())
}

/// Like [`backticks_from`], but only up to the end of the line.
fn backticks_in_line(text: &str, from: usize) -> Option<Range<usize>> {
    let start = from + text[from..].find(['`', '\n'])?;
    if text[start..].starts_with('`') { backticks_from(text, start) } else { None }
}

/// Replaces the inside of each tag with as many spaces as it has bytes, so that its backticks delimit no code outside it.
fn with_blank_tags(text: &str) -> String {
    let blank = |tag: &str| format!("<{}>", " ".repeat(tag.len()));
    split_tags(text).map(|(before, tag)| before.to_owned() + &tag.map(blank).unwrap_or_default()).collect()
}

/// Yields pieces of text, each with the tag that follows it. Many programs do not escape the signs in `a < b > c`.
fn split_tags(text: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    text.split_inclusive('>').map(|part| {
        let Some(open) = part.strip_suffix('>') else { return (part, None) };
        match open.rmatch_indices('<').find(|&(at, _)| is_tag(&open[at + 1..])) {
            Some((at, _)) => (&open[..at], Some(&open[at + 1..])),
            None => (part, None),
        }
    })
}

/// Whether the text between `<` and `>` is a mention, a date or a link, unlike that of `<!doctype html>`.
fn is_tag(inside: &str) -> bool {
    let target = inside.split(['|', '<']).next().unwrap_or_default().trim_end();
    let after_target = inside[target.len()..].trim_start();
    let is_whole = !after_target.starts_with('<');
    if let Some(id) = target.strip_prefix(['@', '#']) {
        return is_whole && id.starts_with(char::is_alphanumeric) && !id.contains(char::is_whitespace);
    }
    if let Some(command) = target.strip_prefix('!') {
        return is_whole && (is_broadcast(command) || command.starts_with("date^") || command.starts_with("subteam^"));
    }
    let url = target.trim_start_matches(' ');
    let after_scheme = url.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "+-.".contains(c));
    let has_label = after_target.starts_with('|');
    // Alertmanager does not encode the spaces in its URLs. Without a label, spaces suggest a sentence.
    let is_url = after_scheme.len() < url.len()
        && after_scheme.starts_with("://")
        && !url.contains('\n')
        && (has_label || !target.contains(' '));
    is_url || ["mailto:", "tel:"].iter().any(|start| inside.starts_with(start)) || is_label_alone(inside)
}

/// Whether a tag is `<|label>`, which templates produce when they have no URL.
fn is_label_alone(inside: &str) -> bool {
    inside.strip_prefix('|').is_some_and(|label| !label.trim().is_empty() && !label.ends_with('|'))
}

fn unescaped(text: String) -> String {
    if text.contains('&') { text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&") } else { text }
}

/// Adds the space that our quotations need. The sign of `>90%` must stay visible.
fn with_our_quote(line: &str) -> String {
    let quoted = line.strip_prefix('>').filter(|rest| {
        rest.starts_with(|c: char| c.is_alphabetic() || "*_\"".contains(c) || MENTION_SIGNS.contains(&c))
    });
    quoted.map_or_else(|| line.to_owned(), |quoted| format!("> {quoted}"))
}

/// The mark of a style in another dialect, and in ours.
struct Style {
    theirs: char,
    ours: &'static str,
}

const ITALIC: Style = Style { theirs: '_', ours: "*" };

/// Italic comes last, because our rules for it are the strictest.
const MRKDWN_STYLES: [Style; 3] = [Style { theirs: '*', ours: "**" }, Style { theirs: '~', ours: "~~" }, ITALIC];

/// Converts the marks of `styles` in a line. If clients would not show the result faithfully, the last styles are given up
/// one by one, and their marks stay as they were written.
fn with_our_marks(line: &str, styles: &[Style]) -> String {
    let attempt = |count: usize| {
        let mut marks = Vec::from_iter(styles[..count].iter().flat_map(|style| find_marks(line, style)));
        marks.sort_unstable_by_key(|mark| mark.range.start);
        with_marks(line, &marks)
    };
    (1..=styles.len()).rev().find_map(attempt).unwrap_or_else(|| line.to_owned())
}

/// Finds the pairs of a mark that enclose whole words outside of code, unlike those in `/a/*/b/*` and `_build/_`.
fn find_marks(line: &str, &Style { theirs, ours }: &Style) -> Vec<Mark> {
    let is_outside =
        |c: char, punctuation: &str| !c.is_alphanumeric() && (!c.is_ascii_punctuation() || punctuation.contains(c));
    let code = code_spans(line);
    let mut marks = Vec::new();
    let mut opened = None;
    for (at, _) in line.match_indices(theirs) {
        let before = line[..at].chars().next_back().unwrap_or(' ');
        let after = line[at + 1..].chars().next().unwrap_or(' ');
        let is_code = code.get(code.partition_point(|span| span.end <= at)).is_some_and(|span| span.contains(&at));
        if is_code || before == theirs || after == theirs {
            continue;
        }

        let closes = !before.is_whitespace() && before != '/' && is_outside(after, ".,:;!?)]*_~");
        if let Some(start) = opened.take_if(|_| closes) {
            marks.extend([start, at].map(|at| Mark { range: at..at + 1, text: ours }));
        } else if is_outside(before, "([*_~") && !after.is_whitespace() && !".,)".contains(after) {
            opened = Some(at);
        }
    }
    marks
}
