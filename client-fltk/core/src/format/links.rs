//! Finds the web and mail addresses in a text. linkify decides where an address ends, and this module which are safe.

use std::ops::Range;

use linkify::{LinkFinder, LinkKind};

use super::edges::is_unspaced;
use crate::sanitize::is_direction;

/// The scheme of an address that begins with `www.`.
const HTTPS: &str = "https://";

/// Finds `http` and `https` URLs, addresses that begin with `www.`, and mail addresses. Yields ascending byte ranges.
///
/// A URL with a user name, or with a host that is not ASCII, is left out, because it can pass for that of another site.
pub(super) fn links(text: &str) -> impl Iterator<Item = Range<usize>> {
    words(text).filter(|(_, word)| word.contains(['.', ':'])).flat_map(|(start, word)| {
        // Without a scheme, linkify would take `notes.txt` for a link, and need quadratic time.
        let scheme = if starts_with_www(word) { HTTPS } else { "" };
        let word = [scheme, word].concat();
        let found = LinkFinder::new().links(&word).filter_map(|link| {
            let safe = match link.kind() {
                LinkKind::Email => mail_address(link.as_str(), &word[link.end()..]),
                _ => web_address(link.as_str()),
            };
            let in_text = |at: usize| start + at.saturating_sub(scheme.len());
            Some(in_text(link.end() - safe?.len())..in_text(link.end()))
        });
        found.collect::<Vec<_>>()
    })
}

/// The URL to open for the text of a link. Its scheme is `http`, `https` or `mailto`.
#[must_use]
pub fn link_target(shown: &str) -> String {
    match shown.split_once("://") {
        _ if shown.split(['/', '?']).next().is_some_and(|first| first.contains('@')) => format!("mailto:{shown}"),
        Some((scheme, rest)) if !starts_with_www(shown) => format!("{}://{rest}", scheme.to_ascii_lowercase()),
        _ => [HTTPS, shown].concat(),
    }
}

fn starts_with_www(word: &str) -> bool {
    word.split_at_checked(4).is_some_and(|(www, rest)| www.eq_ignore_ascii_case("www.") && rest.contains('.'))
}

/// Splits a text where no address continues, and yields each part with its offset. linkify alone would take every
/// character outside ASCII for a letter.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut chars = text.char_indices();
    std::iter::from_fn(move || {
        let (start, mut before) = chars.find(|&(_, c)| c.is_alphanumeric() && !is_unspaced(c))?;
        let mut is_path = false;
        let end = chars.find(|&(_, c)| {
            is_path |= c == '/' && before.is_ascii_alphanumeric();
            before = c;
            ends_address(c) || (is_unspaced(c) && !is_path)
        });
        Some((start, &text[start..end.map_or(text.len(), |(at, _)| at)]))
    })
}

fn ends_address(c: char) -> bool {
    let is_punctuation = matches!(c, '‘'..='‟' | '、'..='〃' | '〈'..='〟' | '！'..='／' | '：'..='？');
    let is_emoji = matches!(c, '\u{2600}'..='\u{27bf}' | '\u{1f000}'..='\u{1faff}');
    c.is_whitespace() || (!c.is_ascii() && (is_direction(c) || is_punctuation || is_emoji || "«»‹›—…،؛؟۔।".contains(c)))
}

/// The end of `url` that is a safe web address. In `see.https://a.org`, linkify counts `see.` as a part of the scheme.
fn web_address(url: &str) -> Option<&str> {
    let (prefix, rest) = url.split_once("://")?;
    let scheme = prefix.rsplit(['.', '-', '+']).next()?;
    let host = rest.split(['/', '?', '#']).next()?;
    let is_web = scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("http");
    (is_web && !host.is_empty() && host.is_ascii() && !host.contains('@')).then(|| &url[prefix.len() - scheme.len()..])
}

/// The end of `address` that is safe after `mailto:`, where a `?` would begin headers. `git@host:path` is none.
fn mail_address<'t>(address: &'t str, after: &str) -> Option<&'t str> {
    let address = address.rsplit(|c: char| c.is_ascii_punctuation() && !"@._+-'".contains(c)).next()?;
    let is_remote_path = after.len() > 1 && after.starts_with(':');
    (address.is_ascii() && address.find('@')? > 0 && !is_remote_path).then_some(address)
}
