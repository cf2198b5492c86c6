//! Strings about the choice of a language.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::po::SyntaxError;
use i18n::{CatalogueError, Text, text, tr};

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

pub fn not_a_translation_file(error: &CatalogueError) -> String {
    match error {
        CatalogueError::Syntax(SyntaxError { line }) => {
            tr!("This is not a translation file in the PO format, or it is damaged in line {line}.", line)
        }
        CatalogueError::TooLarge => tr!("This file is too large to be a translation."),
        CatalogueError::PluralForms => {
            tr!("This is not a translation file in the PO format, or its header has no valid Plural-Forms.")
        }
    }
}

pub fn translated_texts(count: &dyn Display) -> String {
    tr!("Texts that your file translates: {count}. Any others are shown in English.", count)
}

/// `text` is the English text of an entry in the file.
pub fn rejected_translation(text: &dyn Display) -> String {
    tr!("The translation of “{text}” is not used, because its placeholders or plural forms are wrong.", text)
}
