//! Converts the markup of Slack's message texts into plain text.

/// Replaces mentions, links and entities. `name_of` gives the name of a user or channel id.
pub(super) fn to_plain<'n>(mut text: &str, name_of: impl Fn(&str) -> Option<&'n str>) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some((before, rest)) = text.split_once('<')
        && let Some((tag, after)) = rest.split_once('>')
    {
        plain.push_str(before);
        let (target, label) = tag.split_once('|').unwrap_or((tag, ""));
        let or_label = |fallback| if label.is_empty() { fallback } else { label };
        match target.split_at_checked(1) {
            Some((sign @ ("@" | "#"), id)) => plain.extend([sign, name_of(id).unwrap_or(or_label(id))]),
            Some(("!", group)) if label.is_empty() => plain.extend(["@", group]),
            Some(("!", _)) => plain.push_str(label),
            _ if label.is_empty() || target.ends_with(label) => plain.push_str(target),
            _ => plain.extend([label, " (", target, ")"]),
        }
        text = after;
    }
    plain.push_str(text);
    if plain.contains('&') { plain.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&") } else { plain }
}

/// Whether a text has an emoji that is given by name, such as `:tada:`.
pub(super) fn has_emoji_name(text: &str) -> bool {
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
            ("1 &lt; 2 &amp;lt; <é> < 3", "1 < 2 &lt; é < 3"),
        ] {
            assert_eq!(to_plain(markup, |id| (id == "U1").then_some("ann")), plain);
        }
        assert!(has_emoji_name("done :+1::skin-tone-2:") && !has_emoji_name("at 10:30:15 :) a::b"));
    }
}
