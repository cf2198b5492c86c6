//! Collisions between names.
//!
//! The replicated state machine calls [`punctuation_variants`] and [`differ_by_capital_i_and_l`] on stored keys. So
//! they use no Unicode tables, and changing their results requires a new cluster version.

use alloc::string::String;
use alloc::vec::Vec;

use super::fold::{found_by, looks_like};

/// Characters that keyboards and autocorrection produce for an apostrophe. UTS #39 lists all as confusable.
const APOSTROPHES: [char; 6] = ['\'', '\u{2019}', '\u{2018}', '\u{2bc}', '\u{2bb}', '`'];

/// The same for a hyphen. The non-breaking hyphen is missing because folding turns it into U+2010.
const HYPHENS: [char; 4] = ['-', '\u{2010}', '\u{2013}', '\u{2212}'];

/// Replaces a typographic apostrophe or hyphen by the ASCII one.
#[must_use]
pub fn plain_punctuation(c: char) -> char {
    match c {
        _ if APOSTROPHES.contains(&c) => '\'',
        _ if HYPHENS.contains(&c) => '-',
        _ => c,
    }
}

/// Returns the key `fold` and its spellings with each kind of apostrophe and hyphen: at most 25 keys.
///
/// The skeleton is not enough for these, because it depends on case: `o'malley` and `O’Malley` have different ones.
#[must_use]
pub fn punctuation_variants(fold: &str) -> Vec<String> {
    let mut variants = alloc::vec![String::from(fold)];
    if !fold.contains(APOSTROPHES) && !fold.contains(HYPHENS) {
        return variants;
    }
    for apostrophe in APOSTROPHES {
        for hyphen in HYPHENS {
            let respell = |c| match plain_punctuation(c) {
                '\'' => apostrophe,
                '-' => hyphen,
                other => other,
            };
            variants.push(fold.chars().map(respell).collect());
        }
    }
    variants.sort_unstable();
    variants.dedup();
    variants
}

/// Whether one name has a capital `I` where the other has a capital `L`, and they are otherwise equal except for ASCII
/// case. `Ian` and `Lan` share a skeleton key only because it is case-folded; nobody confuses them.
#[must_use]
pub fn differ_by_capital_i_and_l(one: &str, other: &str) -> bool {
    let pairs = || one.bytes().zip(other.bytes());
    let is_i_and_l = |pair: (u8, u8)| matches!(pair, (b'I', b'L') | (b'L', b'I'));
    one.len() == other.len()
        && pairs().any(is_i_and_l)
        && pairs().all(|(a, b)| is_i_and_l((a, b)) || a.eq_ignore_ascii_case(&b))
}

/// Whether `typed` is taken once `existing` is a user name, and therefore finds it. Nodes apply the same rule to stored
/// keys.
#[must_use]
pub fn collide(typed: &str, existing: &str) -> bool {
    punctuation_variants(&found_by(typed)).contains(&found_by(existing))
        || (looks_like(typed) == looks_like(existing) && !differ_by_capital_i_and_l(typed, existing))
}
