//! The languages that have a catalogue, and the choice among them.

use crate::catalogue::Catalogue;
use crate::text;
use crate::text::Text;

/// The tag of the language in the source, which has no catalogue.
pub const ENGLISH_TAG: &str = "en";

/// Write the name of your language in that language, such as "Deutsch".
const NAME: Text = text!(context: "name of this language", "English");

/// Write the English name of your language, such as "German".
const ENGLISH_NAME: Text = text!(context: "English name of this language", "English");

/// Follows the name of a language in the list of languages.
const MACHINE_TRANSLATION: Text = text!("machine translation");

/// Offers your language to somebody who sees Samira in English. Name your language in place of English.
const OFFER: Text =
    text!(context: "offer of this language", "Samira is available in English, as a machine translation.");

/// The button that accepts that offer. Name your language in place of English.
const ACCEPT: Text = text!(context: "offer of this language", "Use English");

/// What a program knows of a language without loading its catalogue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Language<'a> {
    /// Its tag, such as `de` or `zh-Hans` (BCP 47).
    pub tag: &'a str,
    /// Its name in itself.
    pub name: &'a str,
    /// Its name in English.
    pub english_name: &'a str,
    /// Whether a fluent speaker has checked every text. Otherwise it is offered, and never chosen for the user.
    pub is_reviewed: bool,
    /// Its words for "machine translation".
    pub machine_translation: &'a str,
    /// Its sentence that offers it.
    pub offer: &'a str,
    /// Its label of the button that accepts the offer.
    pub accept: &'a str,
}

impl<'a> Language<'a> {
    /// Describes the language of a catalogue.
    #[must_use]
    pub fn of(catalogue: &'a Catalogue) -> Self {
        let tag = catalogue.language();
        let get = |text: Text| catalogue.get(text.0).map(|translation| translation.text);
        let name = get(NAME).unwrap_or(tag);
        Self {
            tag,
            name,
            english_name: get(ENGLISH_NAME).unwrap_or(name),
            is_reviewed: catalogue.fuzzy_count() == 0,
            machine_translation: get(MACHINE_TRANSLATION).unwrap_or(MACHINE_TRANSLATION.0.english),
            offer: get(OFFER).unwrap_or_default(),
            accept: get(ACCEPT).unwrap_or(name),
        }
    }

    /// Its entry in a list of languages, such as `Deutsch (maschinelle Übersetzung)`.
    #[must_use]
    pub fn label(&self) -> String {
        if self.is_reviewed { self.name.to_owned() } else { format!("{} ({})", self.name, self.machine_translation) }
    }
}

/// The language for a user who prefers the tags in `wanted`, the best first. `None` stands for English.
///
/// A tag falls back to its prefixes, so `de-AT` matches `de` (RFC 4647, 3.4).
pub fn best_match<'a>(
    wanted: impl IntoIterator<Item = impl AsRef<str>>,
    available: &[Language<'a>],
) -> Option<Language<'a>> {
    for tag in wanted {
        let tag = normalized(tag.as_ref());
        let prefixes = std::iter::successors(Some(tag.as_str()), |tag| Some(tag.rsplit_once('-')?.0));
        for prefix in prefixes {
            if prefix == ENGLISH_TAG {
                return None;
            }
            if let Some(language) = available.iter().find(|language| language.tag.eq_ignore_ascii_case(prefix)) {
                return Some(*language);
            }
        }
    }
    None
}

/// Returns a tag in lower case and with hyphens. For Chinese it adds the script, which most systems only imply by the region.
fn normalized(tag: &str) -> String {
    let tag = tag.trim().to_ascii_lowercase().replace('_', "-");
    let subtags = Vec::from_iter(tag.split('-'));
    match subtags[..] {
        ["zh", "hant" | "tw" | "hk" | "mo", ..] => "zh-hant".to_owned(),
        ["zh", ..] => "zh-hans".to_owned(),
        _ => tag,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_wanted_language_that_exists_is_chosen() {
        let available = ["de", "pt-BR", "zh-Hans"].map(|tag| Language {
            tag,
            name: "",
            english_name: "",
            is_reviewed: true,
            machine_translation: "",
            offer: "",
            accept: "",
        });
        for (wanted, expected) in [
            ("de-AT en", Some("de")),
            ("en-GB de", None),
            ("nb pt_br de", Some("pt-BR")),
            ("zh-CN", Some("zh-Hans")),
            ("zh-Hans-HK", Some("zh-Hans")),
            ("zh-TW", None),
            ("dem * - C", None),
        ] {
            assert_eq!(best_match(wanted.split(' '), &available).map(|language| language.tag), expected, "{wanted}");
        }
    }
}
