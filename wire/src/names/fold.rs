//! Computation of the keys by which names are compared.

use alloc::string::String;
use alloc::vec::Vec;

use caseless::Caseless;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::canonical_combining_class;

use super::chars::{VIRAMA, is_ignorable};

/// Keys that the state stores beside a user name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Keys {
    /// Lookup key of the name; see [`found_by`].
    pub fold: String,
    /// Confusable skeleton of the name; see [`looks_like`].
    pub skeleton: String,
    /// Search key; see [`search_key`].
    pub search: String,
}

impl Keys {
    /// Computes the keys of `name` with the Unicode tables of this build.
    #[must_use]
    pub fn of(name: &str) -> Self {
        Keys { fold: found_by(name), skeleton: looks_like(name), search: search_key(name) }
    }
}

/// Key by which a name is found. Names that people type alike have the same one. Compatibility forms (full width,
/// ligatures), case, invisible characters and the number of spaces make no difference. Accents and similar letters of
/// other scripts do.
#[must_use]
pub fn found_by(name: &str) -> String {
    spaced_once(&case_folded(name).nfkc().collect::<String>())
}

/// A text without case and invisible characters, before its last normalization (Unicode chapter 3.13, D146).
///
/// Each step here reads a `&str`, because the normalizer is compiled again for every other type of iterator, at a
/// kilobyte of the browser's download each.
fn case_folded(text: &str) -> String {
    let once: String = text.replace(is_ignorable, "").nfd().default_case_fold().collect();
    once.nfkd().default_case_fold().collect()
}

/// Confusable skeleton of a name, which visually indistinguishable names share. It is the skeleton of Unicode Technical
/// Standard #39, case-folded afterwards: a capital `I` looks like a small `l`, but a folded one does not.
#[must_use]
pub fn looks_like(name: &str) -> String {
    let skeleton: String = unicode_security::skeleton(name).default_case_fold().collect();
    // A dot above a letter that already has one is invisible.
    spaced_once(&skeleton.nfkc().collect::<String>())
        .replace("i\u{307}", "i")
        .replace("l\u{307}", "l")
        .replace("j\u{307}", "j")
}

/// The spellings under which another system may know the person whom `name` stands for, or imitates. The first is `name`
/// itself, and there are at most four.
#[must_use]
pub fn plain_spellings(name: &str) -> Vec<String> {
    let skeleton = looks_like(name);
    // The skeleton of `m` is `rn`.
    let others = [found_by(name), skeleton.replace("rn", "m"), skeleton];
    let mut spellings = Vec::from([String::from(name)]);
    for spelling in others {
        if !spellings.contains(&spelling) {
            spellings.push(spelling);
        }
    }
    spellings
}

/// Search key. It is like [`found_by`], but without accents and without strokes through letters.
#[must_use]
pub fn search_key(name: &str) -> String {
    spaced_once(&unaccented(name))
}

/// Search key of a piece of text. Its spaces stay, because they may go on in the next piece.
pub(super) fn unaccented(text: &str) -> String {
    unaccented_except(text, |_| false)
}

/// Like [`unaccented`], but it keeps the combining marks that pass `is_kept`.
pub(crate) fn unaccented_except(text: &str, is_kept: fn(char) -> bool) -> String {
    // Vowel signs have class 0 and stay, because without them a word is another one.
    let stays = |&c: &char| matches!(canonical_combining_class(c), 0 | VIRAMA) || is_kept(c);
    let bare: String = case_folded(text).nfkd().filter(stays).collect();
    let mut key = String::with_capacity(text.len());
    bare.nfc().for_each(|c| match stroked(c) {
        Some(letters) => key.push_str(letters),
        None => key.push(c),
    });
    key
}

/// Plain spelling of the Latin letters that no normal form takes apart, as people without such a key type them.
fn stroked(c: char) -> Option<&'static str> {
    Some(match c {
        'ø' => "o",
        'ł' => "l",
        'đ' | 'ð' => "d",
        'ħ' => "h",
        'ŧ' => "t",
        'ı' => "i",
        'æ' => "ae",
        'œ' => "oe",
        'þ' => "th",
        _ => return None,
    })
}

/// Removes white space at the ends, and puts one space for each run of it.
pub(super) fn spaced_once(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
