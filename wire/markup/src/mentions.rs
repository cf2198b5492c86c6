//! The rule by which a text mentions people (docs/wire.md, section 25).
//!
//! Clients apply it to what their user types, and nodes to the texts of webhooks and bots. The state machine never reads
//! a text: the ids travel beside it.

use wire::limits::{MENTIONS_MAX, NAME_CHARS_MAX};
use wire::v2::item::MENTION_ALL;

use crate::format::{Formatted, MENTION_SIGNS, SpanKind};

/// What follows the `@` that mentions everybody in a room.
pub const ALL: &str = "all";

/// The words with which other chat systems mention everybody. They do the same here, unless somebody has that name.
pub const SYNONYMS_OF_ALL: [&str; 3] = ["here", "channel", "everyone"];

/// Somebody whom a text can mention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate<'a> {
    /// Id of the user.
    pub user: u64,
    /// The user name.
    pub username: &'a str,
    /// The display name, if it is nobody else's and passes [`is_mentionable`].
    pub display_name: Option<&'a str>,
}

/// Everybody whom one text can mention.
#[derive(Debug, Clone, Default)]
pub struct Audience<'a> {
    /// People whom the writer has chosen from a list. They come first, so that a longer name of somebody else cannot take
    /// their place.
    pub chosen: Vec<Candidate<'a>>,
    /// The other people.
    pub people: Vec<Candidate<'a>>,
    /// Whether the text can mention everybody.
    pub includes_all: bool,
}

/// Whom a text mentions. It has no `Debug`, because it repeats words of a message.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Mentions {
    /// At most [`MENTIONS_MAX`] distinct user ids, among which [`MENTION_ALL`] stands for everybody.
    pub users: Vec<u64>,
    /// The words that look like a mention but notify nobody, each with its `@`. There are at most [`MENTIONS_MAX`], in the
    /// order of the text.
    pub unreached: Vec<String>,
}

/// Whether a mention may use this display name. It must contain nothing that could be markup, and must not begin like a
/// mention of everybody, as `All Stars` does.
#[must_use]
pub fn is_mentionable(display_name: &str) -> bool {
    const SEPARATORS: [char; 3] = [' ', '-', '\''];
    let is_plain = display_name.chars().all(|c| c.is_alphanumeric() || SEPARATORS.contains(&c));
    let first_word = display_name.split(SEPARATORS).next().unwrap_or_default();
    let is_word_for_all = [ALL].iter().chain(&SYNONYMS_OF_ALL).any(|word| word.eq_ignore_ascii_case(first_word));
    is_plain && !first_word.is_empty() && !is_word_for_all
}

impl Audience<'_> {
    /// Finds whom `text` mentions.
    #[must_use]
    pub fn find(&self, text: &str) -> Mentions {
        if !text.contains(MENTION_SIGNS) {
            return Mentions::default();
        }
        let mut formatted = Formatted::parse(text);
        let mut users = self.mark(&mut formatted);
        users.truncate(MENTIONS_MAX);

        let mut unreached = Vec::new();
        for (start, kind) in formatted.possible_mentions() {
            let is_reached = matches!(kind, SpanKind::Mention(user) if users.contains(&user));
            let Some(word) = word_at(&formatted.text[start..]).filter(|_| !is_reached) else { continue };
            if unreached.len() < MENTIONS_MAX && !unreached.iter().any(|listed| listed == word) {
                unreached.push(word.to_owned());
            }
        }
        Mentions { users, unreached }
    }

    /// Marks the mentions in a parsed text, and returns the distinct ids of those who are mentioned.
    pub fn mark(&self, formatted: &mut Formatted) -> Vec<u64> {
        let chosen = Vec::from_iter(usernames(&self.chosen).chain(display_names(&self.chosen)));

        // In this order, a user can have the name of a synonym, but cannot take `@all` away from the room.
        let mut by_username = Vec::new();
        if self.includes_all {
            by_username.push((MENTION_ALL, ALL));
        }
        by_username.extend(usernames(&self.people));
        if self.includes_all {
            by_username.extend(SYNONYMS_OF_ALL.map(|word| (MENTION_ALL, word)));
        }

        // Display names come last, so that "sam please" cannot take a mention away from sam.
        let by_display_name = Vec::from_iter(display_names(&self.people));

        let mut users = Vec::new();
        for names in [chosen, by_username, by_display_name] {
            for user in formatted.mark_mentions(&names) {
                if !users.contains(&user) {
                    users.push(user);
                }
            }
        }
        users
    }
}

fn usernames<'a>(people: &[Candidate<'a>]) -> impl Iterator<Item = (u64, &'a str)> {
    people.iter().map(|person| (person.user, person.username))
}

fn display_names<'a>(people: &[Candidate<'a>]) -> impl Iterator<Item = (u64, &'a str)> {
    people.iter().filter_map(|person| Some((person.user, person.display_name?)))
}

/// The `@` at the start of `text` with the word that follows it. `None` if no letter follows, as in `@5pm`, which is
/// hardly meant as a mention.
fn word_at(text: &str) -> Option<&str> {
    const INSIDE_NAMES: [char; 3] = ['.', '-', '_'];
    let name = text.strip_prefix(MENTION_SIGNS).filter(|name| name.starts_with(char::is_alphabetic))?;
    let name_chars = name.chars().take_while(|c| c.is_alphanumeric() || INSIDE_NAMES.contains(c));
    let name_bytes: usize = name_chars.take(NAME_CHARS_MAX).map(char::len_utf8).sum();
    let sign_bytes = text.len() - name.len();
    Some(text[..sign_bytes + name_bytes].trim_end_matches(INSIDE_NAMES))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: Candidate<'_> = Candidate { user: 1, username: "ann", display_name: Some("Anna Lee") };

    #[track_caller]
    fn check(audience: &Audience<'_>, text: &str, users: &[u64], unreached: &[&str]) {
        let found = audience.find(text);
        assert_eq!(found.users, users, "{text}");
        assert_eq!(found.unreached, unreached, "{text}");
    }

    #[test]
    fn words_of_other_chat_systems_mention_everybody() {
        let room = Audience { people: vec![ANN], includes_all: true, ..Audience::default() };
        for text in ["@all", "@here!", "**@Channel** look", "(@everyone)"] {
            check(&room, text, &[MENTION_ALL], &[]);
        }
        check(&room, "`@here` @channels", &[], &["@channels"]);
        check(&Audience { includes_all: false, ..room }, "@here @ann", &[1], &["@here"]);
    }

    #[test]
    fn person_with_the_name_of_a_synonym_is_mentioned_alone() {
        let named_here = Candidate { user: 2, username: "here", display_name: None };
        let room = Audience { people: vec![named_here], includes_all: true, ..Audience::default() };
        check(&room, "@here", &[2], &[]);
        assert_eq!(
            ["Here Comes", "All-Stars", "*ann*", "", "Hereford"].map(is_mentionable),
            [false, false, false, false, true]
        );
    }

    #[test]
    fn words_that_reach_nobody_are_listed_once() {
        let room = Audience { people: vec![ANN], includes_all: true, ..Audience::default() };
        check(&room, "@Anna Lee, @anne. @anne and @ann_b, @Zoë?", &[1], &["@anne", "@ann_b", "@Zoë"]);
        check(&room, "a@b.org, 5 @ 3, @5pm, https://x.org/@zed\n```\n@Override\n```", &[], &[]);
    }

    #[test]
    fn fullwidth_sign_begins_a_mention() {
        let room = Audience { people: vec![ANN], includes_all: true, ..Audience::default() };
        check(&room, "確認＠ann さん、＠all ＠zed a＠b.org", &[1, MENTION_ALL], &["＠zed"]);

        let mut formatted = Formatted::parse("＠ann **hi**");
        room.mark(&mut formatted);
        formatted.rename_mentions(|_| ANN.display_name);
        let parts = formatted.parts(0..formatted.text.len()).map(|(part, ..)| &formatted.text[part]);
        assert_eq!(Vec::from_iter(parts), ["@Anna Lee", " ", "hi"]);
    }

    #[test]
    fn people_beyond_the_limit_are_listed_as_unreached() {
        let names = Vec::from_iter((1..=MENTIONS_MAX + 1).map(|number| format!("u{number}")));
        let people = (1..).zip(&names).map(|(user, username)| Candidate { user, username, display_name: None });
        let room = Audience { people: people.collect(), ..Audience::default() };
        let found = room.find(&format!("@{}", names.join(" @")));
        assert_eq!(found.users.len(), MENTIONS_MAX);
        assert_eq!(found.unreached, ["@u33"]);
    }
}
