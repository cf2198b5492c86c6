//! The emoji that the picker offers, with their English names from Unicode.

use std::cmp::Reverse;

use wire::limits::EMOJI_BYTES_MAX;

use crate::model::Model;

/// One line of `EMOJI NAME`, a tab and its short names each, and an empty line between the groups of Unicode.
const LIST: &str = include_str!(concat!(env!("OUT_DIR"), "/emoji.txt"));

/// Emoji that follow the user's own recent ones.
const COMMON: &str = "👍 ❤️ 😂 🎉 🙏 👀 ✅ 🙂 😮 😢 🔥 👏 🤔 👎 💯 ❌ ⚠️ 🚀 ☕ 👋 💪";

/// Emoji in [`recent`].
const RECENT_MAX: usize = 21;

/// The emoji of each group with their names, from smileys to flags.
pub fn groups() -> impl Iterator<Item = impl Iterator<Item = (&'static str, &'static str)>> {
    LIST.split("\n\n").map(|group| group.lines().filter_map(|line| line.split_once('\t')?.0.split_once(' ')))
}

/// Replaces the words of a line that are short names, such as `:tada:`.
#[must_use]
pub fn replace_short_names(line: &str) -> String {
    let emoji = |word: &str| {
        let typed = word.strip_prefix(':')?.strip_suffix(':')?;
        Some(by_short_name(typed).first().filter(|(_, name)| *name == typed && !typed.is_empty())?.0)
    };
    Vec::from_iter(line.split(' ').map(|word| emoji(word).unwrap_or(word))).join(" ")
}

/// The emoji that have a short name with `typed` in it, such as `tada`, each with that name. The best match is first.
#[must_use]
pub fn by_short_name(typed: &str) -> Vec<(&'static str, &'static str)> {
    let rank = |emoji: &str, name: &str| (name != typed, !COMMON.contains(emoji), !name.starts_with(typed), name.len());
    let best = |line: &'static str| {
        let emoji = line.split_once(' ')?.0;
        let names = line.split_once('\t')?.1.split(' ');
        Some((
            emoji,
            names
                .filter(|name| name.starts_with(typed) || name.split('_').any(|word| word.starts_with(typed)))
                .min_by_key(|name| rank(emoji, name))?,
        ))
    };
    let mut found = Vec::from_iter(LIST.lines().filter_map(best));
    found.sort_by_key(|&(emoji, name)| rank(emoji, name));
    found
}

/// Whether a text is one to three emoji and nothing else, so that it is shown large.
#[must_use]
pub fn is_lone(text: &str) -> bool {
    // Variation selector, joiner, skin tones, and the tags of regional flags.
    let is_modifier =
        |c: char| matches!(c, '\u{fe0f}' | '\u{200d}' | '\u{1f3fb}'..='\u{1f3ff}' | '\u{e0020}'..='\u{e007f}');
    let bases = || text.chars().filter(|&c| !is_modifier(c));
    text.len() <= EMOJI_BYTES_MAX
        && bases().all(|c| c >= '\u{2190}' && LIST.contains(c))
        && (1..=3).contains(&bases().count().saturating_sub(text.matches('\u{200d}').count()))
}

/// Name of an emoji, or the emoji itself if the picker does not offer it.
#[must_use]
pub fn name(emoji: &str) -> &str {
    groups().flatten().find(|(known, _)| *known == emoji).map_or(emoji, |(_, name)| name)
}

/// Emoji whose names have words that begin with all typed ones, the shortest name first. A pasted emoji finds itself,
/// which is the way to a skin tone.
#[must_use]
pub fn search(typed: &str) -> Vec<&str> {
    let wanted = typed.to_lowercase().replace([':', '_'], " ");
    let typed = typed.trim();
    if typed.contains(|c: char| !c.is_ascii() && !c.is_alphabetic()) && typed.len() <= EMOJI_BYTES_MAX {
        return vec![typed];
    }
    let has = |name: &str, start: &str| name.split([' ', '-']).any(|word| word.to_lowercase().starts_with(start));
    let mut found: Vec<_> =
        groups().flatten().filter(|(_, name)| wanted.split_whitespace().all(|start| has(name, start))).collect();
    found.sort_by_key(|&(emoji, name)| (!COMMON.contains(emoji), name.len()));
    let short = by_short_name(&typed.trim_matches(':').to_lowercase());
    let others = Vec::from_iter(short.into_iter().filter(|(emoji, _)| found.iter().all(|(known, _)| known != emoji)));
    found.into_iter().chain(others).map(|(emoji, _)| emoji).collect()
}

/// The emoji with which the user has last reacted, on any device, followed by common ones.
#[must_use]
pub fn recent(model: &Model) -> Vec<&str> {
    let messages = model.conversations.values().flat_map(|found| found.messages.values());
    let mut revised: Vec<_> = messages.filter_map(|message| message.details.as_deref()).collect();
    revised.sort_by_key(|details| Reverse(details.changed));
    let own = revised.into_iter().flat_map(|details| details.reactions.iter().rev()).filter(|reaction| reaction.own);
    let mut recent = Vec::new();
    for emoji in own.map(|reaction| &*reaction.emoji).chain(COMMON.split(' ')) {
        if recent.len() < RECENT_MAX && !recent.contains(&emoji) {
            recent.push(emoji);
        }
    }
    recent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn emoji_are_found_by_the_beginnings_of_words() {
        assert_eq!(search("thumbs")[..2], ["👍", "👎"]);
        assert_eq!(search(":Red_heart:"), ["❤️"]);
        assert_eq!(search(" 👍🏽 "), ["👍🏽"]);
        assert!(search("no such emoji").is_empty());
        assert_eq!(groups().count(), 9);
        assert_eq!(["+1", "tad", "heart"].map(|name| by_short_name(name)[0].0), ["👍", "🎉", "❤️"]);
        assert_eq!(
            ["👍🏽", "👨‍👩‍👧‍👦", "❤️🎉", "", "1", "好", "👍 ok"].map(is_lone),
            [true, true, true, false, false, false, false]
        );
        assert!(COMMON.split(' ').all(|emoji| name(emoji) != emoji), "each is offered in its qualified form");
    }
}
