//! Validation of new names, and the keys by which names are compared. All nodes and clients use the same rules.
//!
//! *Validation* ([`check`]) applies to new names only. An existing name is never validated again, because the tables of
//! a later Unicode version may reject it.
//!
//! *Folding* gives a name three keys (see [`Keys`]): a lookup key, a confusable skeleton, and a search key. A key
//! depends on the Unicode tables of a build. Therefore the node that proposes a name computes its keys, and the log
//! carries them. The state compares the stored keys (`docs/adr/0023-unicode-name-keys.md`).
//!
//! Two names *collide* if they cannot both be user names (see [`collide`]). A typed name finds the account with which
//! it collides, so a name that is refused as taken always leads to its owner.
//!
//! Sources: Unicode Standard Annex #15 (normal forms), chapter 3.13 (case folding), Unicode Technical Standard #39
//! (scripts, confusables), RFC 5892 appendix A (joiners). `docs/user/names.md` has a table of accepted and
//! refused names, which a test checks.

mod chars;
mod collision;
mod fold;
mod pattern;
mod repair;
#[cfg(test)]
mod tests;

use alloc::string::String;

use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};
use unicode_script::Script;
use unicode_security::mixed_script::AugmentedScriptSet;

use crate::limits::{NAME_CHARS_MAX, NAME_MARKS_IN_A_ROW_MAX};
use crate::text::CharAt;
pub use collision::{collide, differ_by_capital_i_and_l, plain_punctuation, punctuation_variants};
pub(crate) use fold::unaccented_except;
pub use fold::{Keys, found_by, looks_like, plain_spellings, search_key};
pub use pattern::Pattern;
pub use repair::repair_nickname;

/// Reason why a name is invalid, worded as the end of a sentence that begins with "This user name".
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// The name has no characters.
    #[error("is empty")]
    Empty,
    /// The name has more than [`NAME_CHARS_MAX`] characters.
    #[error("is longer than {NAME_CHARS_MAX} characters")]
    TooLong,
    /// The name has white space at one of its ends.
    #[error("begins or ends with white space: {0}")]
    EdgeSpace(CharAt),
    /// The name has a control character, or an invisible one that its neighbours do not need.
    #[error("contains a control or invisible character: {0}")]
    Control(CharAt),
    /// The name has a character that Unicode has not defined, or one of a private area. Each reader sees something
    /// else.
    #[error("contains an unassigned Unicode character: {0}")]
    Meaningless(CharAt),
    /// The name is not in Unicode's normal form C, so that another name could look the same.
    #[error("is not in Unicode normal form C")]
    NotNormal,
    /// The name begins with a sign that people write before a name or before the number of a conversation.
    #[error("begins with # or @, which are reserved")]
    Sign,
    /// The first character is a mark, which would sit on the text before the name.
    #[error("begins with a combining mark")]
    Mark,
    /// One letter has so many marks that they cover the lines around it.
    #[error("has more than {NAME_MARKS_IN_A_ROW_MAX} combining marks in a row")]
    ManyMarks,
    /// The name has letters of several scripts, so that one letter can pass for another.
    #[error("mixes letters of several scripts")]
    MixedScripts,
}

/// Checks a new user name.
///
/// # Errors
/// Returns the first error of the name.
pub fn check(name: &str) -> Result<(), NameError> {
    check_characters(name)?;
    if is_one_script(name) { Ok(()) } else { Err(NameError::MixedScripts) }
}

/// Checks a new nickname. The rules are those of [`check`], except that each word may have its own script, as in
/// `Иван (IT)`. A nickname identifies nobody: clients add the user name to one that looks like somebody else's.
///
/// # Errors
/// Returns the first error of the name.
pub fn check_nickname(name: &str) -> Result<(), NameError> {
    check_characters(name)?;
    if name.split(separates_words).all(is_one_script) { Ok(()) } else { Err(NameError::MixedScripts) }
}

fn separates_words(c: char) -> bool {
    matches!(c.general_category_group(), GeneralCategoryGroup::Separator | GeneralCategoryGroup::Punctuation)
}

/// Checks the name of a room. The rules are those of [`check`], except that scripts may be mixed, as in `TNF-α lab`.
///
/// # Errors
/// Returns the first error of the name.
pub fn check_room_name(name: &str) -> Result<(), NameError> {
    check_characters(name)
}

fn check_characters(name: &str) -> Result<(), NameError> {
    let Some(first) = name.chars().next() else { return Err(NameError::Empty) };
    // The number of bytes is compared first, because counting the characters of half a megabyte takes long.
    if name.len() > NAME_CHARS_MAX * 4 || name.chars().count() > NAME_CHARS_MAX {
        return Err(NameError::TooLong);
    }
    for (character, position) in [(first, 1), (name.chars().next_back().unwrap_or(first), name.chars().count())] {
        if character.is_whitespace() {
            return Err(NameError::EdgeSpace(CharAt { character, position }));
        }
    }
    chars::check_each(name)?;
    if !is_nfc(name) {
        return Err(NameError::NotNormal);
    }
    // The full-width forms read the same, and are refused as well.
    if core::iter::once(first).nfkc().next().is_some_and(|first| matches!(first, '#' | '@')) {
        return Err(NameError::Sign);
    }
    Ok(())
}

/// Converts a text to Unicode's normal form C, which is the same for equal-looking input of different keyboards. Names
/// are stored in that form, and a password has it before it is hashed.
pub fn nfc(text: &str) -> String {
    text.nfc().collect()
}

/// Beginning of the user name of every webhook.
pub const WEBHOOK_PREFIX: &str = "webhook-";

/// User name of the webhook whose code has this digest, which is in hexadecimal form.
#[must_use]
pub fn of_webhook(digest: &str) -> String {
    WEBHOOK_PREFIX.chars().chain(digest.chars().take(8)).collect()
}

fn is_nfc(text: &str) -> bool {
    unicode_normalization::is_nfc(text) || text.nfc().eq(text.chars())
}

/// Whether all letters are of one script. Japanese, Chinese and Korean may mix their own scripts and Latin; this is the
/// level "highly restrictive" of Technical Standard #39. Digits, signs and emoji belong to every script.
fn is_one_script(name: &str) -> bool {
    let mut all = AugmentedScriptSet::default();
    let mut but_latin = AugmentedScriptSet::default();
    for c in name.chars() {
        let scripts = AugmentedScriptSet::for_char(c);
        all.intersect_with(scripts);
        if !scripts.base.contains_script(Script::Latin) {
            but_latin.intersect_with(scripts);
        }
    }
    !all.is_empty() || but_latin.hanb || but_latin.jpan || but_latin.kore
}
