//! Finds the web and mail addresses in a text. The linkify crate decides where an address ends, and this module decides
//! which addresses are safe to open.

use std::ops::Range;

use linkify::{LinkFinder, LinkKind};

use super::edges::is_unspaced;
use super::work;
use crate::sanitize::is_direction;

/// The scheme that is assumed for an address that begins with `www.`.
const HTTPS: &str = "https://";

/// Finds `http` and `https` URLs, addresses that begin with `www.`, and mail addresses. Yields ascending byte ranges.
///
/// A URL with a user name, or with a host that is not ASCII, is skipped, because it can be made to look like the URL of
/// another site.
pub(super) fn links(text: &str) -> impl Iterator<Item = Range<usize>> {
    words(text).filter(|(_, word)| word.contains(['.', ':'])).flat_map(|(start, word)| {
        // Add the scheme to `www.` addresses here. linkify can find addresses without one, but would then treat
        // `notes.txt` as a link and take quadratic time.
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

/// Returns the URL to open when the user clicks a link whose text is `shown`. The URL's scheme is `http`, `https` or
/// `mailto`.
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

/// Splits a text at characters that cannot be part of an address, and yields each part with its byte offset. This is
/// needed because linkify treats every non-ASCII character as a letter.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut chars = text.char_indices().inspect(|_| work::add(1));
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

/// Returns the suffix of `url` that is a safe web address, if there is one. A prefix may have to be dropped because, in
/// `see.https://a.org`, linkify counts `see.` as part of the scheme.
fn web_address(url: &str) -> Option<&str> {
    let (prefix, rest) = url.split_once("://")?;
    let scheme = prefix.rsplit(['.', '-', '+']).next()?;
    let host = rest.split(['/', '?', '#']).next()?;
    let is_web = scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("http");
    (is_web && !host.is_empty() && host.is_ascii() && !host.contains('@')).then(|| &url[prefix.len() - scheme.len()..])
}

/// Returns the suffix of `address` that is safe in a `mailto:` URL, where a `?` would start headers. `after` is the
/// text that follows, which is used to reject remote paths like `git@host:path`.
fn mail_address<'t>(address: &'t str, after: &str) -> Option<&'t str> {
    let address = address.rsplit(|c: char| c.is_ascii_punctuation() && !"@._+-'".contains(c)).next()?;
    let is_remote_path = after.len() > 1 && after.starts_with(':');
    (address.is_ascii() && address.find('@')? > 0 && !is_remote_path).then_some(address)
}
