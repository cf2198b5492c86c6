//! Rules for each character of a name, which depend on its neighbours.

use unicode_joining_type::{JoiningType, get_joining_type};
use unicode_normalization::char::canonical_combining_class;
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeEmoji, UnicodeGeneralCategory};
use unicode_script::{Script, UnicodeScript};

use super::NameError;
use crate::limits::NAME_MARKS_IN_A_ROW_MAX;
use crate::text::CharAt;

const ZWNJ: char = '\u{200c}';
const ZWJ: char = '\u{200d}';
const EMOJI_FORM: char = '\u{fe0f}';
const KEYCAP: char = '\u{20e3}';

/// Combining class of the signs that remove a letter's vowel. They are no accents, and a joiner after one chooses the
/// shape.
pub(super) const VIRAMA: u8 = 9;

/// Checks every character of a name beside its neighbours, and returns the first error.
pub(super) fn check_each(name: &str) -> Result<(), NameError> {
    let mut marks = 0;
    for ((at, character), position) in name.char_indices().zip(1..) {
        check_one(&name[..at], CharAt { character, position }, &name[at + character.len_utf8()..])?;
        marks = if is_mark(character) { marks + 1 } else { 0 };
        if at == 0 && marks > 0 {
            return Err(NameError::Mark);
        }
        if marks > NAME_MARKS_IN_A_ROW_MAX {
            return Err(NameError::ManyMarks);
        }
    }
    Ok(())
}

fn check_one(head: &str, found: CharAt, tail: &str) -> Result<(), NameError> {
    let c = found.character;
    if is_ignorable(c) {
        return if is_needed(head, c, tail) { Ok(()) } else { Err(NameError::Control(found)) };
    }
    match c.general_category() {
        GeneralCategory::PrivateUse | GeneralCategory::Unassigned => Err(NameError::Meaningless(found)),
        GeneralCategory::Control
        | GeneralCategory::Format
        | GeneralCategory::Surrogate
        | GeneralCategory::LineSeparator
        | GeneralCategory::ParagraphSeparator => Err(NameError::Control(found)),
        _ if is_blank(c) => Err(NameError::Control(found)),
        _ => Ok(()),
    }
}

/// Whether a character is a non-spacing combining mark.
pub(super) fn is_mark(c: char) -> bool {
    let mark = matches!(c.general_category(), GeneralCategory::NonspacingMark | GeneralCategory::EnclosingMark);
    mark && !is_ignorable(c)
}

/// Whether the invisible character between `head` and `tail` changes what they look like, so that a script or an emoji
/// needs it.
fn is_needed(head: &str, c: char, tail: &str) -> bool {
    let (Some(before), after) = (head.chars().next_back(), tail.chars().next()) else { return false };
    let is_virama = |c: char| canonical_combining_class(c) == VIRAMA;
    let is_letter = |c: char| c.general_category_group() == GeneralCategoryGroup::Letter;
    match c {
        // RFC 5892, A.1 and A.2. Nothing has to follow: Malayalam words end with such a sequence.
        ZWNJ | ZWJ if is_virama(before) => true,
        ZWNJ => breaks_cursive_connection(head, tail),
        // Missing from RFC 5892, but prescribed by chapters 12 and 13 of the Unicode Standard: Bengali ra with
        // ya-phalaa, Kannada ra without repha, and the touching letters of Sinhala.
        ZWJ if after.is_some_and(is_virama) => {
            is_letter(before) && after.is_some_and(|it| it.script() == before.script())
        }
        ZWJ => is_pictograph_end(before) && after.is_some_and(is_pictograph),
        EMOJI_FORM => is_pictograph(before) || (matches!(before, '0'..='9' | '#' | '*') && after == Some(KEYCAP)),
        // Variants of one ideograph, which some people have in their names.
        '\u{fe00}'..='\u{fe02}' | '\u{e0100}'..='\u{e01ef}' => before.script() == Script::Han && is_letter(before),
        '\u{180b}'..='\u{180d}' | '\u{180f}' => before.script() == Script::Mongolian && is_letter(before),
        _ => false,
    }
}

/// Whether the letters on both sides would join without a non-joiner between them (RFC 5892, A.1).
fn breaks_cursive_connection(head: &str, tail: &str) -> bool {
    let is_opaque = |joining: &JoiningType| *joining != JoiningType::Transparent;
    let before = head.chars().rev().map(get_joining_type).find(is_opaque);
    let after = tail.chars().map(get_joining_type).find(is_opaque);
    matches!(before, Some(JoiningType::LeftJoining | JoiningType::DualJoining))
        && matches!(after, Some(JoiningType::RightJoining | JoiningType::DualJoining))
}

/// Whether a character is a picture that can be joined with others.
fn is_pictograph(c: char) -> bool {
    !c.is_ascii() && c.is_emoji_char()
}

/// Whether a character can end a picture. It is the picture itself, the sign that chooses its form, or a skin colour,
/// which is a picture as well.
fn is_pictograph_end(c: char) -> bool {
    is_pictograph(c) || c == EMOJI_FORM
}

/// Whether a character has Unicode's property `Default_Ignorable_Code_Point`, and so is not drawn unless something
/// supports it. Unicode keeps the property stable and has reserved code points for future characters.
pub(super) fn is_ignorable(c: char) -> bool {
    matches!(c,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
        | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
        | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fff8}'
        | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}')
}

/// Whether a sign or mark is drawn as nothing, or stands for something that is missing.
fn is_blank(c: char) -> bool {
    matches!(c, '\u{2800}' | '\u{16fe4}' | '\u{1d159}' | '\u{fffc}' | '\u{fffd}')
}
