//! Converts Slack's markup, which Slack calls mrkdwn, and Mattermost's Markdown into the formatting of our clients.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use wire::v2::item::MENTION_ALL;

use super::emoji::replace_names;

/// Names that mention everybody.
const BROADCASTS: [&str; 5] = ["channel", "here", "everyone", "group", "all"];

/// Characters at which clients would take a URL to end.
const ENDS_URL: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'\'').add(b'<').add(b'>').add(b'`').add(b'|').add(b'\\').add(b'^');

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
}

impl<'d> Converter<'d> {
    pub(crate) fn new(directory: &'d dyn Directory) -> Self {
        Converter { directory, links_names: false, mentions: BTreeSet::new() }
    }

    /// Converts a text of Slack.
    pub(crate) fn mrkdwn(&mut self, text: &str) -> String {
        let mut converted = String::with_capacity(text.len());
        let mut follows_code = false;
        for (part, is_code) in split_code(text, "```") {
            // Slack's fences need no lines of their own.
            if is_code {
                converted.truncate(converted.trim_end_matches(' ').len());
                let before = if converted.is_empty() || converted.ends_with('\n') { "" } else { "\n" };
                converted.extend([before, "```\n", self.code(part).trim_matches('\n'), "\n```"]);
            } else {
                let part = if follows_code { part.trim_start_matches(' ') } else { part };
                converted.extend((follows_code && !part.is_empty() && !part.starts_with('\n')).then_some('\n'));
                converted.extend(self.plain(part).split_inclusive('\n').map(with_our_marks));
            }
            follows_code = is_code;
        }
        converted
    }

    /// Replaces only tags, entities and the names of emoji, for a text of Slack that is not formatted.
    pub(crate) fn plain(&mut self, text: &str) -> String {
        let mut plain = String::with_capacity(text.len());
        let mut is_code = false;
        let mut backticks = text.matches('`').count();
        for (before, tag) in split_tags(text) {
            for part in before.split_inclusive(['`', '\n']) {
                plain.push_str(&unescaped(if is_code { part.to_owned() } else { self.prose(part) }));
                backticks -= usize::from(part.ends_with('`'));
                is_code =
                    if part.ends_with('`') { !is_code && backticks > 0 } else { is_code && !part.ends_with('\n') };
            }
            plain.extend(tag.map(|tag| self.tag(tag, is_code)));
        }
        plain
    }

    /// Converts a text of Mattermost.
    pub(crate) fn markdown(&mut self, text: &str) -> String {
        outside_code(text, "```", |part| {
            let lines = part.split('\n').map(|line| {
                let line = with_mark(&outside_code(line, "`", |part| self.prose(part)), '_', "*");
                let heading = line.strip_prefix('#').and_then(|rest| rest.trim_start_matches('#').strip_prefix(' '));
                heading.map(bold).unwrap_or(line)
            });
            Vec::from_iter(lines).join("\n")
        })
    }

    /// Converts a piece without code or tags.
    fn prose(&mut self, text: &str) -> String {
        let text = replace_names(text);
        if !self.links_names {
            return text;
        }
        replace_mentions(&text, |name| {
            let name = name.to_lowercase();
            let (person, name) =
                self.directory.person(&name).or(BROADCASTS.contains(&&*name).then_some((MENTION_ALL, "all")))?;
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
        let label_or = |fallback| if label.is_empty() { fallback } else { label };
        let (person, name) = match target.split_at_checked(1) {
            Some(("!", group)) if BROADCASTS.contains(&group) => (Some(MENTION_ALL), "all"),
            Some(("!", command)) if command.starts_with("date^") => return label_or(command).to_owned(),
            Some(("!", group)) => (None, label_or(group).trim_start_matches('@')),
            Some(("@", id)) => self.directory.person(id).map_or((None, label_or(id)), |found| (Some(found.0), found.1)),
            Some(("#", id)) => return format!("#{}", self.directory.room(id).unwrap_or(label_or(id))),
            _ if is_code && (label.is_empty() || target.ends_with(label)) => return label_or(target).to_owned(),
            _ => return link(&replace_names(label), target),
        };
        self.mentions.extend(person.filter(|_| !is_code));
        format!("@{name}")
    }
}

/// Replaces each `@name` that begins a word, and for which `replacement` has a name.
pub(crate) fn replace_mentions<'n>(text: &str, mut replacement: impl FnMut(&str) -> Option<&'n str>) -> String {
    let mut parts = text.split('@');
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let word = part.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).next().unwrap_or_default();
        let begins_word = !replaced.ends_with(|c: char| c.is_ascii_alphanumeric() || "/.=@".contains(c));
        let mut names = [word, word.trim_end_matches(['.', '_', '-'])].into_iter().filter(|_| begins_word);
        let (new, old) = names.find_map(|name| Some((replacement(name)?, name))).unwrap_or_default();
        replaced.extend(["@", new, &part[old.len()..]]);
    }
    replaced
}

/// Makes a text one bold line.
pub(super) fn bold(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("**{}**", text.replace("**", "").replace('\n', " ").trim()) }
}

/// A link in the form that every client shows: its label, and then its URL.
pub(crate) fn link(label: &str, url: &str) -> String {
    let address = url.split_once(':').map_or(url, |(_, rest)| rest.trim_start_matches('/'));
    let encoded = utf8_percent_encode(url, ENDS_URL);
    match label {
        // Slack makes links of `ann@example.org`, and also of `setup.py`.
        _ if url.is_empty() || label == address && !label.contains('/') => label.to_owned(),
        _ if ["", url, address].contains(&label) => encoded.to_string(),
        _ => format!("{label} ({encoded})"),
    }
}

/// Splits a text at pairs of `fence`, and says which parts they enclose.
fn split_code<'t>(text: &'t str, fence: &'static str) -> impl Iterator<Item = (&'t str, bool)> {
    text.splitn(text.matches(fence).count() | 1, fence).zip([false, true].into_iter().cycle())
}

fn outside_code(text: &str, fence: &'static str, mut convert: impl FnMut(&str) -> String) -> String {
    let parts = split_code(text, fence).map(|(part, is_code)| if is_code { part.to_owned() } else { convert(part) });
    Vec::from_iter(parts).join(fence)
}

/// Yields pieces of text, each with the tag that follows it. Many programs do not escape the signs in `a < b > c`.
fn split_tags(text: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    let is_tag = |rest: &str| {
        let scheme = rest.split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default();
        rest.strip_prefix(['@', '#']).is_some_and(|id| id.starts_with(char::is_alphanumeric))
            || rest.strip_prefix('!').is_some_and(|command| command.starts_with(char::is_lowercase))
            || ["mailto:", "tel:", "|"].iter().any(|start| rest.starts_with(start))
            || rest[scheme.len()..].starts_with("://")
    };
    text.split_inclusive('>').map(move |part| {
        let mut starts = part.rmatch_indices('<').filter(|_| part.ends_with('>'));
        match starts.find(|&(at, _)| is_tag(&part[at + 1..])) {
            Some((at, _)) => (&part[..at], Some(&part[at + 1..part.len() - 1])),
            None => (part, None),
        }
    })
}

fn unescaped(text: String) -> String {
    if text.contains('&') { text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&") } else { text }
}

/// Converts `*bold*`, `_italic_`, `~struck~` and `>quoted`. The sign of `>90%` must stay visible.
fn with_our_marks(line: &str) -> String {
    let quoted =
        line.strip_prefix('>').filter(|rest| rest.starts_with(|c: char| c.is_alphabetic() || "*_\"@".contains(c)));
    let start = quoted.map_or_else(|| line.to_owned(), |quoted| format!("> {quoted}"));
    let marks = [('*', "**"), ('_', "*"), ('~', "~~")].into_iter().filter(|(theirs, _)| line.contains(*theirs));
    marks.fold(start, |line, (theirs, ours)| with_mark(&line, theirs, ours))
}

/// Replaces the pairs of `theirs` that enclose whole words outside of code, unlike those in `/a/*/b/*` and `_build/_`.
fn with_mark(line: &str, theirs: char, ours: &str) -> String {
    let mut converted = String::new();
    let mut opened = None;
    let mut is_code = false;
    let mut before = ' ';
    let mut characters = line.chars().peekable();
    while let Some(character) = characters.next() {
        let after = characters.peek().copied().unwrap_or(' ');
        is_code ^= character == '`';
        let is_mark = character == theirs && !is_code && before != theirs && after != theirs;
        let is_outside =
            |c: char, punctuation: &str| !c.is_alphanumeric() && (!c.is_ascii_punctuation() || punctuation.contains(c));
        let closes = is_mark && !before.is_whitespace() && before != '/' && is_outside(after, ".,:;!?)]*_~");
        if let Some(at) = opened.take_if(|_| closes) {
            converted.replace_range(at..=at, ours);
            converted.push_str(ours);
        } else {
            if is_mark && is_outside(before, "([*_~") && !after.is_whitespace() && !".,)".contains(after) {
                opened = Some(converted.len());
            }
            converted.push(character);
        }
        before = character;
    }
    converted
}

#[cfg(test)]
mod tests {
    use client_core::format::{BlockKind, Formatted, SpanKind};

    use super::*;

    struct Ann;

    impl Directory for Ann {
        fn person(&self, id: &str) -> Option<(u64, &str)> {
            matches!(id, "U1" | "ann").then_some((7, "ann"))
        }
    }

    #[track_caller]
    fn check(mrkdwn: &str, text: &str, mentions: &[u64]) {
        let mut converter = Converter::new(&Ann);
        assert_eq!((&*converter.mrkdwn(mrkdwn), &*Vec::from_iter(converter.mentions)), (text, mentions));
    }

    /// What a client makes of a text.
    fn shown(mrkdwn: &str) -> Formatted {
        Formatted::parse(&Converter::new(&()).mrkdwn(mrkdwn))
    }

    #[test]
    fn converts_mentions_outside_code() {
        check("<@U1>, <@U9|old> and <@U8> in <#C9|lab>", "@ann, @old and @U8 in #lab", &[7]);
        for tag in ["<!channel|channel>", "<!here|@here>", "<!everyone>"] {
            check(&format!("can`t: {tag} <!subteam^S1|@staff>"), "can`t: @all @staff", &[MENTION_ALL]);
        }
        check("`<!here>` @here ```<@U1>```", "`@all` @here\n```\n@ann\n```", &[]);
    }

    #[test]
    fn converts_links_entities_and_marks() {
        for (mrkdwn, text) in [
            ("<https://a.example/?x&amp;y> <http://setup.py|setup.py>", "https://a.example/?x&y setup.py"),
            ("<mailto:a@b.org|a@b.org> <https://a.example/ann|ann>", "a@b.org ann (https://a.example/ann)"),
            ("<http://a.example|free < 5%> <|no link>", "free < 5% (http://a.example) no link"),
            ("<!date^1^{date} at {time}|May 1>", "May 1"),
            ("1 &lt; 2 &amp;lt; <é> < 3 > <std::vec> <!-- a -->", "1 < 2 &lt; <é> < 3 > <std::vec> <!-- a -->"),
            ("*Down:* _db1_ (*twice*), **already**", "**Down:** *db1* (**twice**), **already**"),
            ("~old~ *_both_* ~5 ~/a __init__ /a/*/b/* max(*)", "~~old~~ ***both*** ~5 ~/a __init__ /a/*/b/* max(*)"),
            ("2 * 3 * 4, a*b*c, `*p* :x:` *one\nline*", "2 * 3 * 4, a*b*c, `*p* :x:` *one\nline*"),
            ("&gt;said\n&gt;90% full", "> said\n>90% full"),
            ("log: ```*a* &lt; :x:``` end ``` open", "log:\n```\n*a* < :x:\n```\nend ``` open"),
        ] {
            check(mrkdwn, text, &[]);
        }
    }

    #[test]
    fn clients_find_whole_links() {
        let all = shown(
            "[<http://git.lan/a/b|a/b>:<http://git.lan/a/b/src/main|main>] *<http://ci.lan:8080>* \
             <http://am.lan/#/s?f={job=\"a b\"}|`x`> <https://a.example/:x:/A_(b)|c>",
        );
        let links = all.parts(0..all.text.len()).filter(|part| part.1.kind == SpanKind::Link);
        let expected = [
            "http://git.lan/a/b",
            "http://git.lan/a/b/src/main",
            "http://ci.lan:8080",
            "http://am.lan/#/s?f={job=%22a%20b%22}",
            "https://a.example/:x:/A_(b)",
        ];
        assert_eq!(Vec::from_iter(links.map(|part| &all.text[part.0])), expected);
    }

    #[test]
    fn clients_show_code_blocks_as_they_were_typed() {
        let all = shown("try```go\n  a &amp;&amp; *b*```or ```pip <http://a.io/x|a.io/x>```!");
        let code = all.blocks.iter().filter(|block| block.kind == BlockKind::Code);
        assert_eq!(Vec::from_iter(code.map(|block| &all.text[block.range.clone()])), ["go\n  a && *b*", "pip a.io/x"]);
    }

    #[test]
    fn converts_markdown() {
        let mut converter = Converter { links_names: true, ..Converter::new(&Ann) };
        let text = converter.markdown("## Plan\n*a* _b_ @Ann. a@here `@here :x:` :x: &amp;\n```\n# _c_\n```");
        assert_eq!(text, "**Plan**\n*a* *b* @ann. a@here `@here :x:` ❌ &amp;\n```\n# _c_\n```");
        assert_eq!(converter.mentions, [7].into());
    }
}
