//! The emoji that the picker offers, with their English names from Unicode.

use std::cmp::Reverse;

use wire::limits::EMOJI_BYTES_MAX;

use crate::model::{Message, Model};

/// One line of `EMOJI NAME`, a tab and its short names each, and an empty line between the groups of Unicode.
const LIST: &str = include_str!(concat!(env!("OUT_DIR"), "/emoji.txt"));

/// Emoji that follow the user's own recent ones.
const COMMON: &str = "👍 ❤️ 😂 🎉 🙏 👀 ✅ 🙂 😮 😢 🔥 👏 🤔 👎 💯 ❌ ⚠️ 🚀 ☕ 👋 💪 😊 👌 🤞";

/// The characters that a skin tone may follow.
const MODIFIER_BASES: &str = include_str!(concat!(env!("OUT_DIR"), "/modifier_bases.txt"));

/// Emoji in [`recent`].
const RECENT_MAX: usize = 24;

/// Number of the user's newest messages in which [`recent`] looks for emoji.
const RECENT_MESSAGES_MAX: usize = 50;

/// Bytes at the end of each of those messages that are searched.
const RECENT_BYTES_MAX: usize = 256;

/// The skin tone of hands and people: the default yellow, or one of the five of Unicode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SkinTone(u8);

impl SkinTone {
    /// The default, and then the others from light to dark.
    pub const ALL: [Self; 6] = [Self(0), Self(1), Self(2), Self(3), Self(4), Self(5)];

    /// The characters that select the tones after the default.
    const MODIFIERS: [char; 5] = ['\u{1f3fb}', '\u{1f3fc}', '\u{1f3fd}', '\u{1f3fe}', '\u{1f3ff}'];

    /// Position in [`SkinTone::ALL`], under which a program stores the tone.
    #[must_use]
    pub fn index(self) -> usize {
        self.0.into()
    }

    /// The tone with a stored [`SkinTone::index`]. Any other number gives the default.
    #[must_use]
    pub fn from_index(index: usize) -> Self {
        Self::ALL.get(index).copied().unwrap_or_default()
    }

    /// The emoji in this tone. One that has a tone already, or cannot have one, is returned as it is.
    #[must_use]
    pub fn apply(self, emoji: &str) -> String {
        let modifier = self.index().checked_sub(1).map(|index| Self::MODIFIERS[index]);
        // The modifier takes the place of a variation selector.
        let base = emoji.trim_end_matches('\u{fe0f}');
        match modifier {
            Some(modifier) if base.chars().count() == 1 && MODIFIER_BASES.contains(base) => format!("{base}{modifier}"),
            Some(_) | None => emoji.to_owned(),
        }
    }
}

/// The emoji of each group with their names, from smileys to flags.
pub fn groups() -> impl Iterator<Item = impl Iterator<Item = (&'static str, &'static str)>> {
    LIST.split("\n\n").map(|group| group.lines().filter_map(|line| line.split_once('\t')?.0.split_once(' ')))
}

/// Replaces the words of a line that are short names, such as `:tada:`.
#[must_use]
pub fn replace_short_names(line: &str) -> String {
    let emoji = |word: &str| {
        let typed = word.strip_circumfix(':', ':')?;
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

/// Name of an emoji in any skin tone, or the emoji itself if the picker does not offer it.
#[must_use]
pub fn name(emoji: &str) -> &str {
    offered(emoji).map_or(emoji, |(_, name)| name)
}

/// The form without a skin tone in which the picker offers an emoji, and its name.
fn offered(emoji: &str) -> Option<(&'static str, &'static str)> {
    let is_suffix = |c| c == '\u{fe0f}' || SkinTone::MODIFIERS.contains(&c);
    let base = emoji.trim_end_matches(is_suffix);
    let lines = LIST.match_indices(base).filter(|&(at, _)| at == 0 || LIST[..at].ends_with('\n'));
    let mut entries = lines.filter_map(|(at, _)| LIST[at..].split_once('\t')?.0.split_once(' '));
    entries.find(|(known, _)| known.trim_end_matches(is_suffix) == base)
}

/// Emoji whose names have words that begin with all typed ones, the shortest name first. A pasted emoji finds itself,
/// which is the way to one that the picker does not offer.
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

/// The emoji that the user has last written or reacted with, on any device, followed by common ones in `tone`. They are
/// taken from the messages in memory, so that nothing has to be stored, and nothing is left after a logout.
#[must_use]
pub fn recent(model: &Model, tone: SkinTone) -> Vec<String> {
    let messages = || model.conversations.values().flat_map(|found| found.messages.values());
    let mut own_messages = Vec::from_iter(messages().filter(|message| message.sender == model.me()));
    own_messages.sort_by_key(|message| Reverse(message.id));
    own_messages.truncate(RECENT_MESSAGES_MAX);

    // Each use has the change number of its message or of the message's latest revision.
    let mut uses: Vec<(u64, &str)> = Vec::new();
    for message in own_messages {
        uses.extend(written_in(message).map(|emoji| (message.id, emoji)));
    }
    for details in messages().map(Message::details) {
        let own = details.reactions.iter().rev().filter(|reaction| reaction.own);
        uses.extend(own.map(|reaction| (details.changed, &*reaction.emoji)));
    }
    uses.sort_by_key(|&(changed, _)| Reverse(changed));

    let mut recent = Vec::new();
    for emoji in uses.into_iter().map(|(_, emoji)| emoji).chain(COMMON.split(' ')) {
        let emoji = tone.apply(emoji);
        if recent.len() < RECENT_MAX && !recent.contains(&emoji) {
            recent.push(emoji);
        }
    }
    recent
}

/// The emoji of one character near the end of a message, the last one first. The parts of a sequence are skipped.
fn written_in(message: &Message) -> impl Iterator<Item = &'static str> {
    const JOINER: char = '\u{200d}';
    let text = &message.text[message.text.ceil_char_boundary(message.text.len().saturating_sub(RECENT_BYTES_MAX))..];
    let is_symbol = |c: char| matches!(c, '\u{2600}'..='\u{27bf}' | '\u{1f300}'..='\u{1faff}');
    let symbols = text.rmatch_indices(move |c| is_symbol(c) && !SkinTone::MODIFIERS.contains(&c));
    let single = symbols.filter(|&(at, symbol)| {
        let after =
            text[at + symbol.len()..].trim_start_matches(|c| c == '\u{fe0f}' || SkinTone::MODIFIERS.contains(&c));
        !text[..at].ends_with(JOINER) && !after.starts_with(JOINER)
    });
    single.filter_map(|(_, symbol)| Some(offered(symbol)?.0))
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

    #[test]
    fn skin_tone_follows_only_hands_and_people() {
        let medium = SkinTone::from_index(3);
        assert_eq!(["👍", "✌️", "👍🏿", "❤️", "🇸🇪"].map(|emoji| medium.apply(emoji)), ["👍🏽", "✌🏽", "👍🏿", "❤️", "🇸🇪"]);
        assert_eq!(SkinTone::from_index(6).apply("✌️"), "✌️");
        assert_eq!(["✌🏽", "❤", "🇸🇪", "x", ""].map(name), ["victory hand", "red heart", "flag: Sweden", "x", ""]);
    }

    #[test]
    fn written_emoji_are_found_without_the_parts_of_a_sequence() {
        let message = Message { text: "ok 👍🏽 👨‍👩‍👧 中文 ❤️".into(), ..Message::default() };
        assert_eq!(Vec::from_iter(written_in(&message)), ["❤️", "👍"]);
    }
}
