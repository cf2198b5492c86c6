//! Converts the markup of Slack's message texts, which Slack calls mrkdwn.

/// Replaces mentions, links and entities. `name_of` gives the name of a user or channel id.
pub(crate) fn to_plain<'n>(mut text: &str, name_of: impl Fn(&str) -> Option<&'n str>) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some(end) = text.find('>') {
        let (part, after) = text.split_at(end + 1);
        text = after;
        // Many programs do not escape the signs in `a < b > c`.
        let is_tag = |tag: &str| {
            let target = tag.split('|').next().unwrap_or_default();
            (target.starts_with(['@', '#', '!']) || target.contains(':')) && !target.contains(' ')
        };
        let Some((before, tag)) = part[..end].rsplit_once('<').filter(|(_, tag)| is_tag(tag)) else {
            plain.push_str(part);
            continue;
        };
        plain.push_str(before);
        let (target, label) = tag.split_once('|').unwrap_or((tag, ""));
        let or_label = |fallback| if label.is_empty() { fallback } else { label };
        match target.split_at_checked(1) {
            Some((sign @ ("@" | "#"), id)) => plain.extend([sign, name_of(id).unwrap_or(or_label(id))]),
            Some(("!", group)) if label.is_empty() => plain.extend(["@", group]),
            Some(("!", _)) => plain.push_str(label),
            _ if label.is_empty() || is_address(label, target) => plain.push_str(target),
            _ => plain.extend([label, " (", target, ")"]),
        }
    }
    plain.push_str(text);
    if plain.contains('&') { plain.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&") } else { plain }
}

/// Whether a link's label only repeats its target, with or without the scheme.
fn is_address(label: &str, target: &str) -> bool {
    label == target || target.split_once(':').is_some_and(|(_, rest)| rest.trim_start_matches('/') == label)
}

/// Converts a text into the formatting of our clients. A link keeps the form of [`to_plain`], which every client can show.
pub(crate) fn to_markdown(text: &str) -> String {
    let (parts, mut markdown) = (Vec::from_iter(text.split("```")), String::new());
    for (index, part) in parts.iter().enumerate() {
        let plain = to_plain(part, |_| None);
        match (index % 2 == 1, index + 1 == parts.len()) {
            (false, _) => markdown.extend(with_emoji(&plain).split_inclusive('\n').map(with_our_marks)),
            (true, true) => markdown.extend(["```", &plain]),
            // Slack's fences need no lines of their own.
            (true, false) => {
                let before = if markdown.is_empty() || markdown.ends_with('\n') { "" } else { "\n" };
                let after = if parts[index + 1].starts_with('\n') { "" } else { "\n" };
                markdown.extend([before, "```\n", plain.trim_matches('\n'), "\n```", after]);
            }
        }
    }
    markdown
}

/// Converts `*bold*`, `_italic_` and `~struck~`.
fn with_our_marks(line: &str) -> String {
    [('*', "**"), ('_', "*"), ('~', "~~")]
        .into_iter()
        .fold(line.to_owned(), |line, (theirs, ours)| with_mark(&line, theirs, ours))
}

/// Replaces the pairs of `theirs` that enclose whole words outside of code, unlike those in `/a/*/b/*` and `_build/_`.
fn with_mark(line: &str, theirs: char, ours: &str) -> String {
    let (mut converted, mut opened, mut is_code, mut before) = (String::new(), None, false, ' ');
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

/// Replaces known names such as `:warning:` by their emoji, unless they continue a word as in `fd00:100:1`.
pub(crate) fn with_emoji(mut text: &str) -> String {
    let mut replaced = String::with_capacity(text.len());
    while let Some((before, rest)) = text.split_once(':') {
        replaced.push_str(before);
        let name = rest.split_once(':').filter(|_| !replaced.ends_with(|c: char| c.is_alphanumeric() || c == ':'));
        let found = name.and_then(|(name, after)| Some((emojis::get_by_shortcode(name)?.as_str(), after)));
        let (written, after) = found.unwrap_or((":", rest));
        replaced.push_str(written);
        text = after;
    }
    replaced + text
}

/// Whether a text has an emoji that is given by name, such as `:tada:`.
pub(crate) fn has_emoji_name(text: &str) -> bool {
    let is_name =
        |name: &str| !name.is_empty() && name.bytes().all(|c| c.is_ascii_alphanumeric() || b"_+-".contains(&c));
    text.split_whitespace().filter_map(|word| word.strip_prefix(':')?.split_once(':')).any(|(name, _)| is_name(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_mentions_links_and_entities() {
        for (markup, plain) in [
            ("<@U1>, <@U9|old> and <@U8> in <#C9|lab>", "@ann, @old and @U8 in #lab"),
            ("<!here> <!subteam^S1|@staff>", "@here @staff"),
            ("<https://a.example/?x&amp;y> <https://b.example|b.example>", "https://a.example/?x&y https://b.example"),
            ("<https://a.example|this page>", "this page (https://a.example)"),
            ("<https://a.example/ann|ann>", "ann (https://a.example/ann)"),
            ("1 &lt; 2 &amp;lt; <é> < 3 > <@U1>", "1 < 2 &lt; <é> < 3 > @ann"),
        ] {
            assert_eq!(to_plain(markup, |id| (id == "U1").then_some("ann")), plain);
        }
        assert!(has_emoji_name("done :+1::skin-tone-2:") && !has_emoji_name("at 10:30:15 :) a::b"));
    }

    #[test]
    fn converts_bold_code_and_emoji() {
        for (markup, markdown) in [
            ("*Down:* _db1_ (*twice*), **already**", "**Down:** *db1* (**twice**), **already**"),
            (
                "~old~ *_both_* ~5 ~/a __init__ /a/*/b/* count(*), max(*)",
                "~~old~~ ***both*** ~5 ~/a __init__ /a/*/b/* count(*), max(*)",
            ),
            ("2 * 3 * 4, a*b*c, `*p*` and *one\nline*", "2 * 3 * 4, a*b*c, `*p*` and *one\nline*"),
            ("log: ```*a* &lt; :x:``` end ``` open", "log: \n```\n*a* < :x:\n```\n end ``` open"),
            (":fire::fire: at 10:100:5 :nothing:", "🔥🔥 at 10:100:5 :nothing:"),
        ] {
            assert_eq!(to_markdown(markup), markdown);
        }
    }
}
