//! The emoji that the picker offers, with their English names from Unicode.

use std::cmp::Reverse;

use wire::limits::EMOJI_BYTES_MAX;

use crate::model::Model;

/// One line of `EMOJI NAME` each, and an empty line between the groups of Unicode.
const LIST: &str = include_str!(concat!(env!("OUT_DIR"), "/emoji.txt"));

/// Emoji that follow the user's own recent ones.
const COMMON: &str = "👍 ❤️ 😂 🎉 🙏 👀 ✅ 🙂 😮 😢 🔥 👏 🤔 👎 💯 ❌ ⚠️ 🚀 ☕ 👋 💪";

/// Emoji in [`recent`].
const RECENT_MAX: usize = 21;

/// The emoji of each group with their names, from smileys to flags.
pub fn groups() -> impl Iterator<Item = impl Iterator<Item = (&'static str, &'static str)>> {
    LIST.split("\n\n").map(|group| group.lines().filter_map(|line| line.split_once(' ')))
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
    let (typed, wanted) = (typed.trim(), typed.to_lowercase().replace([':', '_'], " "));
    if typed.contains(|c: char| !c.is_ascii() && !c.is_alphabetic()) && typed.len() <= EMOJI_BYTES_MAX {
        return vec![typed];
    }
    let has = |name: &str, start: &str| name.split([' ', '-']).any(|word| word.to_lowercase().starts_with(start));
    let mut found: Vec<_> =
        groups().flatten().filter(|(_, name)| wanted.split_whitespace().all(|start| has(name, start))).collect();
    found.sort_by_key(|&(emoji, name)| (!COMMON.contains(emoji), name.len()));
    found.into_iter().map(|(emoji, _)| emoji).collect()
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
        assert!(COMMON.split(' ').all(|emoji| name(emoji) != emoji), "each is offered in its qualified form");
    }
}
