//! Looks up emoji by the names that Slack and Mattermost use, such as `:tada:`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use emojis::{Emoji, SkinTone};

/// The emoji up to Unicode 16 whose name in Slack differs from their name on GitHub. The `emojis` crate knows only
/// GitHub's names.
static SLACK_NAMES: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| include_str!("emoji.txt").lines().filter_map(|line| line.split_once(' ')).collect());

/// The suffix that selects each skin tone, first in Slack and then in Mattermost. The order matters:
/// `_medium_light_skin_tone` must be tried before `_light_skin_tone`, with which it ends.
const SKIN_TONES: [(&str, &str, SkinTone); 5] = [
    ("::skin-tone-3", "_medium_light_skin_tone", SkinTone::MediumLight),
    ("::skin-tone-5", "_medium_dark_skin_tone", SkinTone::MediumDark),
    ("::skin-tone-2", "_light_skin_tone", SkinTone::Light),
    ("::skin-tone-4", "_medium_skin_tone", SkinTone::Medium),
    ("::skin-tone-6", "_dark_skin_tone", SkinTone::Dark),
];

/// The fully qualified emoji for a name such as `tada`, `flag-no` or `+1::skin-tone-2`.
pub(crate) fn by_name(name: &str) -> Option<&'static str> {
    let toned = SKIN_TONES.iter().find_map(|&(slack, mattermost, tone)| {
        let base = without_tone(name.strip_suffix(slack).or(name.strip_suffix(mattermost))?)?;
        Some(base.with_skin_tone(tone).unwrap_or(base))
    });
    toned.or_else(|| without_tone(name)).map(Emoji::as_str)
}

fn without_tone(name: &str) -> Option<&'static Emoji> {
    let regional_indicator = |letter: char| char::from_u32(u32::from('🇦') - u32::from('a') + u32::from(letter));
    match (SLACK_NAMES.get(name), name.strip_prefix("flag-")) {
        (Some(emoji), _) => emojis::get(emoji),
        (None, Some(country)) => emojis::get(&country.chars().filter_map(regional_indicator).collect::<String>()),
        (None, None) => emojis::get_by_shortcode(name),
    }
}

/// Replaces names such as `:warning:` by their emoji. URLs, and technical text such as `fd00:100::1` or `root:x:0`, are
/// left unchanged.
pub(crate) fn replace_names(text: &str) -> String {
    let mut replaced = String::with_capacity(text.len());
    for mut word in text.split_inclusive(char::is_whitespace) {
        let is_url = word.contains("://");
        while let Some((before, rest)) = word.split_once(':').filter(|_| !is_url) {
            replaced.push_str(before);
            let (written, after) = leading_emoji(&replaced, rest).unwrap_or((":", rest));
            replaced.push_str(written);
            word = after;
        }
        replaced.push_str(word);
    }
    replaced
}

/// Reads an emoji name and its closing colon from the start of `text`, and returns the emoji and the remaining text.
/// `before` is the text before the opening colon, which helps to tell a name from technical text.
fn leading_emoji<'t>(before: &str, text: &'t str) -> Option<(&'static str, &'t str)> {
    let end = text.find(':')?;
    let tone = SKIN_TONES.iter().find(|tone| text[end..].starts_with(tone.0));
    let (name, after) = text.split_at(end + tone.map_or(0, |tone| tone.0.len()));
    let after = after.strip_prefix(':')?;
    let in_word = |c: char| c.is_ascii_alphanumeric();
    let is_data = after.starts_with(in_word) || name.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_name = !(before.ends_with(':') || before.ends_with(in_word) && is_data);
    Some((by_name(name).filter(|_| is_name)?, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_names_with_flags_and_skin_tones() {
        assert!(SLACK_NAMES.iter().all(|(name, emoji)| by_name(name) == Some(emoji)));
        let text =
            ":large_green_circle::fire: done:tada: :flag-no: :+1::skin-tone-2: :+1_medium_dark_skin_tone: :x:failed";
        assert_eq!(replace_names(text), "🟢🔥 done🎉 🇳🇴 👍🏻 👍🏾 ❌failed");
    }

    #[test]
    fn keeps_what_only_looks_like_a_name() {
        let text =
            "10:100:5 fd00:100::1 root:x:0 std::thread::spawn https://a.example/:x:/r :nothing: :flag-: :flag-é:";
        assert_eq!(replace_names(text), text);
    }
}
