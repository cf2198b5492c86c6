//! Makes a valid nickname from a display name that another system has accepted.

use alloc::string::String;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

use super::chars::is_mark;
use super::fold::spaced_once;
use super::{NameError, check_nickname, is_one_script, nfc, separates_words};
use crate::limits::{NAME_CHARS_MAX, NAME_MARKS_IN_A_ROW_MAX};

/// Returns the nickname closest to `name` that [`check_nickname`] accepts, or `None` if nothing of it is usable. A valid
/// nickname is returned unchanged.
///
/// The repair normalises the text and its white space, removes the characters that no name may have, splits a word
/// that mixes scripts, and cuts the end off a name that is too long.
#[must_use]
pub fn repair_nickname(name: &str) -> Option<String> {
    // The name comes from another system, so its length is bounded before any work is done.
    let mut name: String = name.chars().take(4 * NAME_CHARS_MAX).collect();
    // Each round mends one fault. A name needs at most one round for each character, and a few for the whole.
    for _ in 0..2 * NAME_CHARS_MAX {
        let Err(error) = check_nickname(&name) else { return Some(name) };
        name = match error {
            NameError::Empty => return None,
            NameError::TooLong => nfc(&name).chars().take(NAME_CHARS_MAX).collect(),
            NameError::EdgeSpace(_) => name.trim().into(),
            NameError::Control(found) if found.character.is_whitespace() => spaced_once(&name),
            NameError::Control(found) | NameError::Meaningless(found) => without(&name, found.position),
            NameError::NotNormal => nfc(&name),
            NameError::Sign | NameError::Mark => without(&name, 1),
            NameError::ManyMarks => with_fewer_marks(&name),
            NameError::MixedScripts => with_scripts_apart(&name),
        };
    }
    None
}

/// Removes the character at `position`, which counts from 1.
fn without(name: &str, position: usize) -> String {
    name.chars().zip(1..).filter(|&(_, at)| at != position).map(|(character, _)| character).collect()
}

fn with_fewer_marks(name: &str) -> String {
    let mut marks_in_a_row = 0;
    let keeps = |character: &char| {
        marks_in_a_row = if is_mark(*character) { marks_in_a_row + 1 } else { 0 };
        marks_in_a_row <= NAME_MARKS_IN_A_ROW_MAX
    };
    name.chars().filter(keeps).collect()
}

/// Puts a space wherever a word changes its script. A mark of another script is dropped, because it cannot begin a word.
fn with_scripts_apart(name: &str) -> String {
    let mut repaired = String::new();
    let mut word_start = 0;
    for character in name.chars() {
        let end = repaired.len();
        repaired.push(character);
        if separates_words(character) {
            word_start = repaired.len();
        } else if !is_one_script(&repaired[word_start..]) {
            if character.general_category_group() == GeneralCategoryGroup::Mark {
                repaired.pop();
            } else {
                repaired.insert(end, ' ');
                word_start = end + 1;
            }
        }
    }
    repaired
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_from_a_directory_are_repaired() {
        for (name, expected) in [
            ("Иван (IT)", Some("Иван (IT)")),
            (" Ann Berg\u{a0}", Some("Ann Berg")),
            ("Berg,\tAnn\r\n(staff)", Some("Berg, Ann (staff)")),
            ("Zoe\u{308} Mu\u{308}ller", Some("Zoë Müller")),
            ("\u{200f}דנה כהן\u{200e}", Some("דנה כהן")),
            ("Ann\u{0}\u{e000} Berg\u{fffd}", Some("Ann Berg")),
            ("@#ann", Some("ann")),
            ("ДмитрийIT", Some("Дмитрий IT")),
            ("\u{200b} \u{7}", None),
            ("", None),
        ] {
            assert_eq!(repair_nickname(name).as_deref(), expected, "{name:?}");
        }
    }

    #[test]
    fn a_long_name_keeps_its_beginning() {
        let name = "Wolfeschlegelsteinhausenbergerdorff ".repeat(900);
        assert_eq!(repair_nickname(&name).as_deref(), Some(&name[..NAME_CHARS_MAX]));
        assert!(repair_nickname(&"aя".repeat(900)).is_some_and(|name| name.starts_with("a я a")));
        assert!(repair_nickname(&["Z", &"\u{35c}".repeat(40), "ed"].concat()).is_some_and(|name| name.ends_with("ed")));
    }
}
