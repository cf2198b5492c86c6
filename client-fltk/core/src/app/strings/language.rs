//! Strings about the choice of a language.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr};

pub const LANGUAGE: Text = text!("Language");
pub const DECLINE_LANGUAGE: Text = text!("Keep English");
pub const IS_MACHINE_TRANSLATION: Text = text!(
    "No fluent speaker has checked this translation. Questions before a deletion or a logout are also shown in English."
);
pub const LANGUAGE_AT_NEXT_START: Text = text!("The language changes the next time that you start Samira.");
pub const TRANSLATION_FILE: Text = text!("Your translation file");
pub const CORRECT_TRANSLATION: Text = text!("Correct a translation");
pub const CORRECTION_STEPS: Text = text!(
    "Save the translation file, and edit it with a program such as Poedit. Then try it on this device, and give it to \
     whoever runs the chat."
);
pub const SAVE_TRANSLATION: Text = text!("Save the translation file");
pub const TRY_TRANSLATION_ITEM: Text = text!("Try a translation file…");

/// It is always shown in English, beside the same offer in that language.
pub fn language_offer(language: &dyn Display) -> String {
    tr!("Samira is available in {language}, as a machine translation.", language)
}

pub fn not_a_translation_file(why: &dyn Display) -> String {
    tr!("This is not a translation file in the PO format: {why}.", why)
}
