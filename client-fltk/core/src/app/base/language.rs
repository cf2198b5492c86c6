//! The language of this device: which one is shown, which is offered, and the list to choose from.
//!
//! A program reads [`Languages::shown`] at its start, and installs that catalogue before it creates any view. A later choice
//! takes effect at its next start (docs/adr/0081-translations.md).

use i18n::{ENGLISH_TAG, Language};

use crate::app::strings;

/// The name of the source language in every list of languages. It is never translated, so that anybody can find it.
const ENGLISH_NAME: &str = "English";

/// The stored name of [`LanguageChoice::File`]. It cannot clash with a language tag, whose first part has at most three letters.
const FILE_NAME: &str = "file";

/// Where the texts come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LanguageChoice {
    /// The source.
    #[default]
    English,
    /// The catalogue with this tag that comes with the program.
    Bundled(&'static str),
    /// A PO file that the user is trying. The program keeps a copy of it.
    File,
}

impl LanguageChoice {
    /// How a program stores it.
    pub fn name(self) -> &'static str {
        match self {
            Self::English => ENGLISH_TAG,
            Self::Bundled(tag) => tag,
            Self::File => FILE_NAME,
        }
    }
}

/// The languages of a program, and the user's choice among them.
#[derive(Debug, Clone, Default)]
pub struct Languages {
    available: &'static [Language<'static>],
    /// The best of them for the system's settings; `None` for English.
    preferred: Option<Language<'static>>,
    shown: LanguageChoice,
    /// `None` until the user has chosen one, or has declined the offer.
    chosen: Option<LanguageChoice>,
}

/// An entry in the list of languages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LanguageOption {
    /// The name of the language in that language, and whether it is a machine translation.
    pub label: String,
    /// The argument of [`Action::SetLanguage`](crate::app::Action::SetLanguage).
    pub choice: LanguageChoice,
    /// Whether it is the user's choice, which may not be in effect yet.
    pub is_chosen: bool,
}

/// The banner that offers the system's language. It appears while the program is in English.
#[derive(Debug, Clone, PartialEq)]
pub struct LanguageOffer {
    /// The language, with its own sentence and its label for accepting.
    pub language: Language<'static>,
    /// That sentence in English.
    pub english: String,
    /// The choice that accepts the offer.
    pub accept: LanguageChoice,
    /// The choice that keeps English, and ends the offer for good.
    pub decline: LanguageChoice,
}

impl Languages {
    /// `wanted` has the system's language tags, the best first. `saved` is the stored [`LanguageChoice::name`].
    ///
    /// Without a choice, a language that a fluent speaker has reviewed is shown, and any other is only offered.
    pub fn new(available: &'static [Language<'static>], wanted: &[String], saved: Option<&str>) -> Self {
        let preferred = i18n::best_match(wanted, available);
        let bundled = available.iter().map(|language| LanguageChoice::Bundled(language.tag));
        let mut choices = [LanguageChoice::English, LanguageChoice::File].into_iter().chain(bundled);
        let chosen = choices.find(|choice| Some(choice.name()) == saved);
        let automatic = preferred.filter(|language| language.is_reviewed);
        let shown = chosen.or(automatic.map(|language| LanguageChoice::Bundled(language.tag))).unwrap_or_default();
        Self { available, preferred, shown, chosen }
    }

    /// The language of this run of the program.
    pub fn shown(&self) -> LanguageChoice {
        self.shown
    }

    /// The language of its next run.
    pub fn chosen(&self) -> LanguageChoice {
        self.chosen.unwrap_or(self.shown)
    }

    /// Whether the user has chosen a language that is not in effect yet.
    pub fn is_pending(&self) -> bool {
        self.chosen() != self.shown
    }

    pub(in crate::app) fn choose(&mut self, choice: LanguageChoice) {
        self.chosen = Some(choice);
    }

    /// The bundled language that is shown, if it is one.
    pub fn shown_language(&self) -> Option<&Language<'static>> {
        self.available.iter().find(|language| self.shown == LanguageChoice::Bundled(language.tag))
    }

    /// All choices, with English first.
    pub fn options(&self) -> Vec<LanguageOption> {
        let option = |label, choice| LanguageOption { label, choice, is_chosen: choice == self.chosen() };
        let mut options = vec![option(ENGLISH_NAME.to_owned(), LanguageChoice::English)];
        options.extend(
            self.available.iter().map(|language| option(language.label(), LanguageChoice::Bundled(language.tag))),
        );
        if [self.shown, self.chosen()].contains(&LanguageChoice::File) {
            options.push(option(strings::TRANSLATION_FILE.to_string(), LanguageChoice::File));
        }
        options
    }

    /// The label of the user's choice.
    pub fn summary(&self) -> String {
        self.options().into_iter().find(|option| option.is_chosen).map(|option| option.label).unwrap_or_default()
    }

    /// The offer of the system's language, until the user has answered it.
    pub fn offer(&self) -> Option<LanguageOffer> {
        let language = self.preferred.filter(|language| !language.is_reviewed && self.chosen.is_none())?;
        Some(LanguageOffer {
            language,
            english: strings::language_offer(&language.english_name),
            accept: LanguageChoice::Bundled(language.tag),
            decline: LanguageChoice::English,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GERMAN: Language<'static> = Language {
        tag: "de",
        name: "Deutsch",
        english_name: "German",
        is_reviewed: false,
        machine_translation: "maschinell",
        offer: "Samira gibt es auf Deutsch.",
        accept: "Deutsch",
    };

    fn started(system: &str, saved: Option<&str>) -> Languages {
        Languages::new(&[GERMAN, Language { tag: "fr", is_reviewed: true, ..GERMAN }], &[system.to_owned()], saved)
    }

    #[test]
    fn machine_translation_is_offered_until_the_user_answers() {
        let languages = started("de-AT", None);
        assert_eq!(languages.shown(), LanguageChoice::English);
        assert_eq!(languages.offer().unwrap().english, "Samira is available in German, as a machine translation.");
        assert_eq!(started("de-AT", Some("en")).offer(), None);

        let accepted = started("de-AT", Some("de"));
        assert_eq!(accepted.shown(), LanguageChoice::Bundled("de"));
        assert_eq!(accepted.summary(), "Deutsch (maschinell)");
        assert_eq!(accepted.offer(), None);
    }

    #[test]
    fn reviewed_language_is_shown_unless_the_user_has_chosen_another() {
        assert_eq!(started("fr", None).shown(), LanguageChoice::Bundled("fr"));
        assert_eq!(started("fr", None).offer(), None);
        assert_eq!(started("fr", Some("en")).shown(), LanguageChoice::English);
    }

    #[test]
    fn language_that_a_release_has_dropped_gives_english() {
        assert_eq!(started("nb", Some("nb")).shown(), LanguageChoice::English);
    }
}
