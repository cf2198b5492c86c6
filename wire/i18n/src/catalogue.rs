//! The translations of one language.

use std::fmt;

use crate::plural::PluralRule;
use crate::po::{self, Entry, SyntaxError};
use crate::template::{self, COUNT};
use crate::text::{Key, Text};

/// The context of the errors that arrive as English text. See [`translate_error`](crate::translate_error).
pub const ERROR_CONTEXT: &str = "error";

/// Largest catalogue that is read, in bytes. A complete one has about a tenth of that.
const BYTES_MAX: usize = 4 << 20;

/// Longest text in a catalogue, in bytes. The longest real one has a quarter of that.
const TEXT_BYTES_MAX: usize = 2048;

/// Write "rtl" if your language is written from right to left, and otherwise "ltr".
pub(crate) const DIRECTION: Text = crate::text!(context: "text direction", "ltr");

/// The translations of one language. It holds only those that are safe to use.
#[derive(Debug)]
pub struct Catalogue {
    /// Sorted by key.
    entries: Vec<Entry>,
    /// The English texts of the translations that were left out.
    rejected: Vec<String>,
    plural_rule: PluralRule,
    language: String,
}

/// A text in the language of a [`Catalogue`], with its placeholders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Translation<'a> {
    /// The text.
    pub text: &'a str,
    /// True unless a fluent speaker has reviewed it.
    pub is_fuzzy: bool,
}

/// Why a file is not a catalogue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CatalogueError {
    /// The file is larger than any catalogue.
    TooLarge,
    /// The file is not in the PO format.
    Syntax(SyntaxError),
    /// The header has no valid `Plural-Forms`.
    PluralForms,
}

impl fmt::Display for CatalogueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLarge => write!(f, "the file is larger than {} MiB", BYTES_MAX >> 20),
            Self::Syntax(SyntaxError { line }) => write!(f, "line {line} is not valid in a PO file"),
            Self::PluralForms => f.write_str("the header has no valid Plural-Forms"),
        }
    }
}

impl std::error::Error for CatalogueError {}

impl Catalogue {
    /// Reads a PO file. It leaves out each entry that is empty, or whose placeholders or plural forms are wrong.
    ///
    /// # Errors
    /// [`CatalogueError`] if the file as a whole is damaged.
    pub fn parse(source: &str) -> Result<Self, CatalogueError> {
        if source.len() > BYTES_MAX {
            return Err(CatalogueError::TooLarge);
        }
        let entries = po::parse(source).map_err(CatalogueError::Syntax)?;
        let plural_rule = po::header_field(&entries, "Plural-Forms").and_then(PluralRule::parse);
        let plural_rule = plural_rule.ok_or(CatalogueError::PluralForms)?;
        let language = po::header_field(&entries, "Language").unwrap_or_default().replace('_', "-");

        let is_translated =
            |entry: &Entry| !entry.english.is_empty() && entry.forms.iter().any(|form| !form.is_empty());
        let translated = entries.into_iter().filter(is_translated);
        let (mut entries, unusable): (Vec<_>, Vec<_>) =
            translated.partition(|entry| is_usable(entry, plural_rule.forms()));
        let rejected = unusable.into_iter().map(|entry| entry.english).collect();
        entries.sort_unstable_by(|one, other| one.key().cmp(&other.key()));
        Ok(Self { entries, rejected, plural_rule, language })
    }

    /// The tag of its language according to its header, such as `de` or `zh-Hans` (BCP 47). It may be empty.
    #[must_use]
    pub fn language(&self) -> &str {
        &self.language
    }

    /// Whether its language is written from right to left.
    #[must_use]
    pub fn is_rtl(&self) -> bool {
        self.get(DIRECTION.0).is_some_and(|direction| direction.text == "rtl")
    }

    /// Number of its translations.
    #[must_use]
    pub fn translated_count(&self) -> usize {
        self.entries.len()
    }

    /// The English text of each translation that is not used, because its placeholders or plural forms are wrong.
    #[must_use]
    pub fn rejected(&self) -> &[String] {
        &self.rejected
    }

    /// Number of its translations that no fluent speaker has reviewed.
    #[must_use]
    pub fn fuzzy_count(&self) -> usize {
        self.entries.iter().filter(|entry| entry.is_fuzzy).count()
    }

    /// The translation of a text without plural forms.
    #[must_use]
    pub fn get(&self, key: Key<'_>) -> Option<Translation<'_>> {
        translation(self.find(key).filter(|entry| entry.plural.is_none())?, 0)
    }

    /// The form for `count` of a text with plural forms.
    #[must_use]
    pub fn get_plural(&self, key: Key<'_>, count: u64) -> Option<Translation<'_>> {
        translation(self.find(key).filter(|entry| entry.plural.is_some())?, self.plural_rule.form_of(count)?)
    }

    /// Each English text with this context, and its translation.
    pub fn in_context(&self, context: &str) -> impl Iterator<Item = (&str, Translation<'_>)> {
        let entries = self.entries.iter().filter(move |entry| entry.context == context);
        entries.filter_map(|entry| Some((entry.english.as_str(), translation(entry, 0)?)))
    }

    fn find(&self, key: Key<'_>) -> Option<&Entry> {
        let index = self.entries.binary_search_by(|entry| entry.key().cmp(&key)).ok()?;
        Some(&self.entries[index])
    }

    /// Finds the error of which `text` is an instance. Returns its translation, and the value of each placeholder.
    ///
    /// If several errors match, the one with the shortest values is the most specific.
    pub(crate) fn match_error<'t>(&self, text: &'t str) -> Option<(Translation<'_>, Vec<(&str, &'t str)>)> {
        let mut matches = Vec::new();
        for (english, translation) in self.in_context(ERROR_CONTEXT) {
            matches.extend(template::capture(english, text).map(|values| (english, translation, values)));
        }
        // A name at the start of one error can read like the start of another, which ends in a value. Either could be meant.
        let begins_with_value = matches.iter().any(|(english, ..)| english.starts_with('{') && !english.ends_with('}'));
        let ends_with_value = matches.iter().any(|(english, ..)| english.ends_with('}') && !english.starts_with('{'));
        if begins_with_value && ends_with_value {
            return None;
        }
        let value_bytes = |values: &[(&str, &str)]| values.iter().map(|(_, value)| value.len()).sum::<usize>();
        let (_, translation, values) = matches.into_iter().min_by_key(|(.., values)| value_bytes(values))?;
        Some((translation, values))
    }
}

fn translation(entry: &Entry, form: usize) -> Option<Translation<'_>> {
    Some(Translation { text: entry.forms.get(form)?, is_fuzzy: entry.is_fuzzy })
}

/// Whether an entry has all its forms, and each of them shows exactly the values of the English text.
fn is_usable(entry: &Entry, plural_forms: usize) -> bool {
    let english = entry.plural.as_ref().unwrap_or(&entry.english);
    let has = |text: &str, name| template::placeholders(text).any(|found| found == name);
    let is_valid = |form: &String| {
        // A form such as "one member" may leave the count out.
        let is_optional = |name| entry.plural.is_some() && name == COUNT;
        english.len().max(form.len()) <= TEXT_BYTES_MAX
            && !form.trim().is_empty()
            && !form.contains(|c: char| c.is_control() && c != '\n')
            && template::placeholders(english).all(|name| is_optional(name) || has(form, name))
            && template::placeholders(form).all(|name| template::placeholders(english).any(|known| known == name))
    };
    let expected_forms = if entry.plural.is_some() { plural_forms } else { 1 };
    entry.forms.len() == expected_forms && entry.forms.iter().all(is_valid)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "msgid \"\"\nmsgstr \"Language: pt_BR\\nPlural-Forms: nplurals=2; plural=n != 1;\\n\"\n";

    fn is_kept(entry: &str) -> bool {
        Catalogue::parse(&format!("{HEADER}\n{entry}")).unwrap().translated_count() == 1
    }

    #[test]
    fn entry_that_would_lose_or_invent_a_value_is_left_out() {
        let entry = |translation| format!("msgid \"Ban {{name}}?\"\nmsgstr \"{translation}\"");
        assert!(is_kept(&entry("{name} sperren?")));
        for bad in ["", " ", "Sperren?", "{Name} sperren?", "{name} aus {room}?", "{name sperren?", "{name}\0"] {
            assert!(!is_kept(&entry(bad)), "{bad}");
        }
    }

    #[test]
    fn wrong_translation_is_reported_but_a_missing_one_is_not() {
        let entries = "msgid \"Ban {name}?\"\nmsgstr \"{wen} sperren?\"\n\nmsgid \"Ban\"\nmsgstr \"\"";
        assert_eq!(Catalogue::parse(&format!("{HEADER}\n{entries}")).unwrap().rejected(), ["Ban {name}?"]);
    }

    #[test]
    fn plural_entry_needs_every_form() {
        let entry = "msgid \"One day\"\nmsgid_plural \"{count} days\"\nmsgstr[0] \"Ein Tag\"\n";
        assert!(!is_kept(entry));
        assert!(!is_kept(&format!("{entry}msgstr[1] \"\"")));
        assert!(is_kept(&format!("{entry}msgstr[1] \"{{count}} Tage\"")));
    }

    #[test]
    fn header_gives_the_language_and_is_required() {
        assert_eq!(Catalogue::parse(HEADER).unwrap().language(), "pt-BR");
        assert_eq!(Catalogue::parse("").unwrap_err(), CatalogueError::PluralForms);
        assert_eq!(Catalogue::parse("<html>").unwrap_err(), CatalogueError::Syntax(SyntaxError { line: 1 }));
        assert_eq!(Catalogue::parse(&"\n".repeat(BYTES_MAX + 1)).unwrap_err(), CatalogueError::TooLarge);
    }
}
