//! The catalogue and the region of this process.
//!
//! They are global, because nearly every function of a view needs them and they never change while a program runs.

use std::cell::Cell;
use std::fmt;
use std::sync::OnceLock;

use crate::catalogue::{Catalogue, Translation};
use crate::region::Region;
use crate::template::{self, COUNT, Isolation, Value};
use crate::text::{Key, Text};

/// The language of the texts, and the conventions for dates and numbers. The default is English in [`Region::NEUTRAL`].
#[derive(Debug, Default)]
pub struct Locale {
    /// The translations; `None` for English.
    pub catalogue: Option<Catalogue>,
    /// The user's region, which is independent of the language.
    pub region: Region,
}

/// The placeholder of an error for the error that has caused it.
const CAUSE: &str = "why";

static INSTALLED: OnceLock<Locale> = OnceLock::new();

thread_local! {
    /// Replaces the installed locale during [`scoped`].
    static SCOPED: Cell<Option<&'static Locale>> = const { Cell::new(None) };
    /// True while [`original`] makes the English text.
    static IS_ENGLISH: Cell<bool> = const { Cell::new(false) };
    /// Set by each lookup that returns a translation which nobody has reviewed.
    static HAS_USED_FUZZY: Cell<bool> = const { Cell::new(false) };
}

/// Sets the locale of this process. Only the first call has an effect.
pub fn install(locale: Locale) {
    _ = INSTALLED.set(locale);
}

/// Runs `body` in another locale, on this thread only. It is for tests, which share a process, and leaks the locale.
pub fn scoped<T>(locale: Locale, body: impl FnOnce() -> T) -> T {
    let outer = SCOPED.replace(Some(Box::leak(Box::new(locale))));
    let result = body();
    SCOPED.set(outer);
    result
}

/// Returns the English result of `make_text`, if its translation has a part that nobody has reviewed.
///
/// A question before something irreversible shows it too, so that a wrong translation cannot mislead the user.
pub fn original(make_text: impl Fn() -> String) -> Option<String> {
    catalogue()?;
    HAS_USED_FUZZY.set(false);
    make_text();
    if !HAS_USED_FUZZY.get() {
        return None;
    }
    IS_ENGLISH.set(true);
    let english = make_text();
    IS_ENGLISH.set(false);
    Some(english)
}

fn current() -> Option<&'static Locale> {
    SCOPED.get().or_else(|| INSTALLED.get())
}

/// The catalogue that is in use; `None` for English.
#[must_use]
pub fn catalogue() -> Option<&'static Catalogue> {
    if IS_ENGLISH.get() { None } else { current()?.catalogue.as_ref() }
}

/// The installed region.
#[must_use]
pub fn region() -> Region {
    current().map_or(Region::NEUTRAL, |locale| locale.region)
}

/// Writes a whole number as the installed region does: `1,234`.
#[must_use]
pub fn number(value: u64) -> String {
    let mut digits = value.to_string();
    if let Some(separator) = region().group_separator {
        // Going backwards keeps the earlier positions valid.
        for position in (1..digits.len()).rev().skip(2).step_by(3) {
            digits.insert(position, separator);
        }
    }
    digits
}

/// Whether the installed language is written from right to left.
#[must_use]
pub fn is_rtl() -> bool {
    catalogue().is_some_and(Catalogue::is_rtl)
}

fn isolation() -> Isolation {
    match current() {
        None => Isolation::Never,
        Some(_) if is_rtl() => Isolation::Always,
        Some(_) => Isolation::RightToLeftValues,
    }
}

/// Returns the text of a translation, and records its use for [`original`].
fn used(translation: Translation<'static>) -> &'static str {
    HAS_USED_FUZZY.set(HAS_USED_FUZZY.get() || translation.is_fuzzy);
    translation.text
}

impl Text {
    /// The text in the installed language.
    #[must_use]
    pub fn tr(self) -> &'static str {
        lookup(self.0)
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.tr())
    }
}

fn lookup(key: Key<'static>) -> &'static str {
    catalogue().and_then(|catalogue| catalogue.get(key)).map_or(key.english, used)
}

/// The function behind [`tr!`](crate::tr!), for a key that is chosen at run time.
#[must_use]
pub fn translate(key: Key<'static>, values: &[Value<'_>]) -> String {
    template::fill(lookup(key), values, isolation())
}

/// The function behind [`tr_plural!`](crate::tr_plural!), for a key that is chosen at run time.
#[must_use]
pub fn translate_plural(key: Key<'static>, plural: &'static str, count: u64, values: &[Value<'_>]) -> String {
    let english = if count == 1 { key.english } else { plural };
    let text = catalogue().and_then(|catalogue| catalogue.get_plural(key, count)).map_or(english, used);
    let count = number(count);
    let values = [values, &[(COUNT, &count)]].concat();
    template::fill(text, &values, isolation())
}

/// Translates an error that has arrived as English text, from a server or from the engine. `None` if the catalogue lacks it.
///
/// The values in it are left as they are. The exception is one called `why`, which is the error that has caused this one.
///
/// Never pass a name or a message, because it might happen to read like an error.
#[must_use]
pub fn translate_error(english: &str) -> Option<String> {
    // Only one level of causes is translated, because a server chooses the text.
    translate_error_with(english, |cause| translate_error_with(cause, |_| None))
}

fn translate_error_with(english: &str, translate_cause: fn(&str) -> Option<String>) -> Option<String> {
    let (translation, captured) = catalogue()?.match_error(english)?;
    let cause = captured.iter().find(|(name, _)| *name == CAUSE).and_then(|(_, cause)| translate_cause(cause));
    // Of two values with one name, the first counts.
    let mut values: Vec<Value<'_>> = cause.iter().map(|cause| (CAUSE, cause as _)).collect();
    values.extend(captured.iter().map(|(name, value)| (*name, value as _)));
    Some(template::fill(used(translation), &values, isolation()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{text, tr, tr_plural};

    const UKRAINIAN: &str = r#"
msgid ""
msgstr "Plural-Forms: nplurals=3; plural=n%10==1 && n%100!=11 ? 0 : n%10>=2 && n%10<=4 && (n%100<12 || n%100>14) ? 1 : 2;\n"

msgid "Open"
msgstr "Відкрити"

msgctxt "sign-up"
msgid "Open"
msgstr "Відкрита"

#, fuzzy, python-brace-format
msgid "Delete {room}?"
msgstr "Видалити {room}?"

msgid "{count} member"
msgid_plural "{count} members"
msgstr[0] "{count} учасник"
msgstr[1] "{count} учасники"
msgstr[2] "{count} учасників"

msgctxt "error"
msgid "nobody is called {name}"
msgstr "Нікого не звати {name}."

msgctxt "error"
msgid "{name} is banned from this room: a moderator can lift the ban"
msgstr "{name} має бан."

msgctxt "error"
msgid "{why}. It stays queued"
msgstr "{why} Воно в черзі."
"#;

    fn in_ukrainian(body: impl FnOnce()) {
        let region = Region { group_separator: Some(' '), ..Region::NEUTRAL };
        scoped(Locale { catalogue: Some(Catalogue::parse(UKRAINIAN).unwrap()), region }, body);
    }

    #[test]
    fn translates_by_context_and_falls_back_to_english() {
        in_ukrainian(|| {
            assert_eq!(text!("Open").tr(), "Відкрити");
            assert_eq!(text!(context: "sign-up", "Open").tr(), "Відкрита");
            assert_eq!(text!("Close").tr(), "Close");
            assert_eq!(tr_plural!(2, "{count} day", "{count} days"), "2 days");
        });
        assert_eq!(text!("Open").tr(), "Open");
    }

    #[test]
    fn chooses_the_plural_form_and_groups_the_count() {
        in_ukrainian(|| {
            let members = |count| tr_plural!(count, "{count} member", "{count} members");
            assert_eq!([1, 2, 11, 5000].map(members), ["1 учасник", "2 учасники", "11 учасників", "5 000 учасників"]);
        });
    }

    #[test]
    fn original_is_given_only_for_a_translation_that_is_not_reviewed() {
        let question = || tr!("Delete {room}?", room = "Lab");
        in_ukrainian(|| {
            assert_eq!(original(question).as_deref(), Some("Delete Lab?"));
            assert_eq!(question(), "Видалити Lab?");
            assert_eq!(original(|| text!("Open").to_string()), None);
        });
        assert_eq!(original(question), None);
    }

    #[test]
    fn error_is_translated_without_touching_its_values() {
        in_ukrainian(|| {
            assert_eq!(translate_error("nobody is called Open {name}").unwrap(), "Нікого не звати Open {name}.");
            assert_eq!(translate_error("Open"), None);
            let with_cause =
                translate_error("Bo is banned from this room: a moderator can lift the ban. It stays queued");
            assert!(with_cause.unwrap().starts_with("Bo має бан."));
            // A name cannot make the error pass for another one.
            let banned = "nobody is called x is banned from this room: a moderator can lift the ban";
            assert_eq!(translate_error(banned), None);
        });
    }

    #[test]
    fn groups_digits_by_three() {
        let region = Region { group_separator: Some('’'), ..Region::NEUTRAL };
        let written = scoped(Locale { catalogue: None, region }, || [0, 999, 1000, 123_456, 1_234_567].map(number));
        assert_eq!(written, ["0", "999", "1’000", "123’456", "1’234’567"]);
        assert_eq!(number(1000), "1000");
    }
}
