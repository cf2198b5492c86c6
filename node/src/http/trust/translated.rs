//! The trust page in the language that the browser asks for.
//!
//! In `index.html`, `{{tr TEXT}}` marks a text for translation. `{{tr+en TEXT}}` marks one on which the decision to trust
//! depends: while no fluent speaker has checked its translation, the English text is shown below it.

use std::sync::OnceLock;

use axum::http::header::ACCEPT_LANGUAGE;
use axum::http::{HeaderMap, Uri};
use catalogues::LANGUAGES;
use i18n::{Catalogue, ENGLISH_TAG, Key, Language};

const SOURCE: &str = include_str!("index.html");

/// The context of the page's texts in a catalogue.
const CONTEXT: &str = "trust page";

/// Most entries of `Accept-Language` that are read.
const WANTED_MAX: usize = 16;

/// The page for a request, still with the placeholders for its URL and its fingerprint.
pub(super) fn page_for(uri: &Uri, headers: &HeaderMap) -> &'static str {
    // Anybody can ask for the page, so each catalogue is read only once.
    static ENGLISH: OnceLock<String> = OnceLock::new();
    static TRANSLATED: [OnceLock<String>; LANGUAGES.len()] = [const { OnceLock::new() }; LANGUAGES.len()];

    let has_chosen_english = uri.query().is_some_and(|query| query.split('&').any(|pair| pair == "lang=en"));
    let header = headers.get(ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok()).filter(|_| !has_chosen_english);
    let best = i18n::best_match(wanted_languages(header.unwrap_or_default()), LANGUAGES);
    match LANGUAGES.iter().zip(&TRANSLATED).find(|(language, _)| Some(**language) == best) {
        Some((language, page)) => page.get_or_init(|| render(catalogues::load(language.tag).as_ref())),
        None => ENGLISH.get_or_init(|| render(None)),
    }
}

/// The tags in a value of `Accept-Language`, by falling weight (RFC 9110, 12.5.4).
fn wanted_languages(header: &str) -> Vec<&str> {
    let mut weighted = Vec::new();
    for entry in header.split(',').take(WANTED_MAX) {
        let (tag, weight) = entry.split_once(';').unwrap_or((entry, "q=1"));
        let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.parse::<f32>().ok());
        weighted.extend(weight.filter(|&weight| weight > 0.0).map(|weight| (tag.trim(), weight)));
    }
    weighted.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    weighted.into_iter().map(|(tag, _)| tag).collect()
}

fn render(catalogue: Option<&Catalogue>) -> String {
    let language = catalogue.map(Language::of);
    let mut pieces = SOURCE.split("{{tr");
    let mut page = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (marked, after) = piece.split_once("}}").expect("every mark in the page is closed");
        let (suffix, english) = marked.split_once(' ').expect("every mark in the page has a text");
        let translation = catalogue.and_then(|catalogue| catalogue.get(Key { context: CONTEXT, english }));
        page += &escaped(translation.map_or(english, |translation| translation.text));
        if suffix == "+en" && translation.is_some_and(|translation| translation.is_fuzzy) {
            page += &format!(r#"<span class="original" lang="en" dir="ltr">{}</span>"#, escaped(english));
        }
        page += after;
    }
    page.replace("{{lang}}", &escaped(language.map_or(ENGLISH_TAG, |language| language.tag)))
        .replace("{{dir}}", if catalogue.is_some_and(Catalogue::is_rtl) { "rtl" } else { "ltr" })
        .replace("{{if_translated}}", if language.is_some() { "" } else { "hidden" })
        .replace("{{language}}", &escaped(&language.map(|language| language.label()).unwrap_or_default()))
}

/// Escapes a text for an element or for an attribute in double quotes.
pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('"', "&quot;").replace('<', "&lt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(uri: &'static str, accept_language: &str) -> &'static str {
        let headers = HeaderMap::from_iter([(ACCEPT_LANGUAGE, accept_language.parse().unwrap())]);
        page_for(&Uri::from_static(uri), &headers)
    }

    #[test]
    fn page_follows_the_weights_of_the_browser_unless_english_is_chosen() {
        for (uri, accept_language, tag) in [
            ("/trust", "de-AT,de;q=0.9,en;q=0.8", "de"),
            ("/trust", "en;q=0.5, uk", "uk"),
            ("/trust", "de;q=0, fr;q=x, *", "en"),
            ("/trust?c=4&lang=en", "de", "en"),
        ] {
            assert!(page(uri, accept_language).contains(&format!("<html lang=\"{tag}\"")), "{accept_language}");
        }
    }

    #[test]
    fn translation_is_no_markup_and_an_unchecked_warning_keeps_its_english_text() {
        let warning = SOURCE.split("{{tr+en ").nth(1).unwrap().split("}}").next().unwrap();
        let entry = |flags| {
            let header = "msgid \"\"\nmsgstr \"Plural-Forms: nplurals=1; plural=0;\"";
            let source = format!("{header}\n{flags}\nmsgctxt \"{CONTEXT}\"\nmsgid \"{warning}\"\nmsgstr \"<script>\"");
            render(Some(&Catalogue::parse(&source).unwrap()))
        };
        assert!(entry("").contains("<p>&lt;script></p>"));
        assert!(entry("#, fuzzy").contains(&format!(">{warning}</span></p>")));
    }
}
