use std::string::{String, ToString};
use std::vec::Vec;

use proptest::prelude::*;

use super::*;

/// Rows of the table in `docs/user/names.md`, with its columns name, beside, is and why.
fn table() -> Vec<[String; 4]> {
    let page = include_str!("../../../docs/user/names.md");
    let rows = page.lines().skip_while(|line| *line != "| name | beside | is | why |").skip(2);
    rows.take_while(|line| line.starts_with("| "))
        .map(|line| {
            let mut cells =
                line.trim_matches('|').split(" | ").map(|cell| written(cell.trim().trim_matches('|').trim()));
            std::array::from_fn(|_| cells.next().unwrap_or_default())
        })
        .collect()
}

/// Text of a cell, without its backticks. `\u{..}` stands for a character that cannot be seen.
fn written(cell: &str) -> String {
    let Some(code) = cell.strip_circumfix('`', '`') else {
        return if cell == "(empty)" { String::new() } else { cell.to_string() };
    };
    let mut parts = code.split("\\u{");
    let mut name = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (digits, rest) = part.split_once('}').unwrap();
        name.push(char::from_u32(u32::from_str_radix(digits, 16).unwrap()).unwrap());
        name.push_str(rest);
    }
    name
}

/// Result of validating a new name beside an existing one, and the reason, as the table words them.
fn classify(name: &str, beside: &str) -> (&'static str, String) {
    if let Err(error) = check(name) {
        return ("refused", error.to_string());
    }
    let why = if found_by(name) == found_by(beside) {
        "has the same key"
    } else if collide(name, beside) {
        "looks the same"
    } else {
        return ("accepted", String::new());
    };
    ("refused", why.to_string())
}

#[test]
fn documented_name_examples_match_the_code() {
    let rows = table();
    assert!(rows.len() >= 60, "{} rows", rows.len());
    let wrong = rows.iter().filter_map(|[name, beside, is, why]| {
        let (expected, reason) = classify(name, beside);
        let holds = expected == is && (expected == "accepted" || reason.starts_with(why.as_str()));
        (!holds).then(|| std::format!("{name:?} beside {beside:?}: {is}, {why}; it is {expected}, {reason}"))
    });
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn errors_name_the_invisible_character_and_its_position() {
    for (name, expected) in [
        ("Zoë\u{200d}x", ": U+200D (zero width joiner) at position 4"),
        ("\u{feff}Ann", ": U+FEFF (byte order mark) at position 1"),
        ("Ann\u{a0}", ": U+00A0 (no-break space) at position 4"),
        ("A\u{e0041}nn", ": U+E0041 at position 2"),
        ("An\u{e000}", ": U+E000 at position 3"),
    ] {
        let error = check(name).unwrap_err().to_string();
        assert!(error.ends_with(expected), "{error}");
    }
}

#[test]
fn each_word_of_a_nickname_has_one_script() {
    for name in ["Иван (IT)", "Иван(IT)", "Ali محمد", "Ελένη/HR"] {
        assert_eq!((check_nickname(name), check(name)), (Ok(()), Err(NameError::MixedScripts)), "{name}");
    }
    for name in ["P\u{430}ul", "Ann P\u{430}ul", "R2\u{414}2"] {
        assert_eq!(check_nickname(name), Err(NameError::MixedScripts), "{name}");
    }
}

#[test]
fn lengths_count_characters() {
    assert_eq!(check(&"x".repeat(64)), Ok(()));
    assert_eq!(check(&"\u{1f600}".repeat(64)), Ok(()));
    assert_eq!(check(&"x".repeat(65)), Err(NameError::TooLong));
    assert_eq!(check(&"x".repeat(1 << 20)), Err(NameError::TooLong));
}

/// The state holds keys that earlier builds have computed. If new Unicode tables change one of the keys below, nodes
/// compute other keys for existing names than the stored ones. Read docs/adr/0023 before you change this test.
#[test]
fn name_keys_match_the_stored_ones() {
    let check = |name: &str, fold: &str, skeleton: &str, search: &str| {
        let expected = Keys { fold: fold.to_string(), skeleton: skeleton.to_string(), search: search.to_string() };
        assert_eq!(Keys::of(name), expected, "{name}");
    };
    check("Ann", "ann", "ann", "ann");
    check("Zoë  Müller", "zoë müller", "zoë müller", "zoe muller");
    check("İsa", "i̇sa", "lsa", "isa");
    check("Straße", "strasse", "strasse", "strasse");
    check("Łukasz", "łukasz", "l̸ukasz", "lukasz");
    check("Дмитрий", "дмитрий", "дʍᴎᴛpᴎᴎ̆", "дмитрии");
    check("さくら", "さくら", "さ❬ら", "さくら");
    check("한국", "한국", "하\u{1102}구\u{1100}", "한국");
}

proptest! {
    #[test]
    fn name_matches_its_equivalent_spellings(name in "[\\PC ]{1,20}") {
        let fold = found_by(&name);
        prop_assert_eq!(&found_by(&fold), &fold);
        let upper: String = name.to_uppercase();
        if upper.to_lowercase() == name.to_lowercase() && name.is_ascii() {
            prop_assert_eq!(found_by(&upper), fold);
        }
        let typed: String = name.nfd().collect();
        prop_assert_eq!(found_by(&typed), found_by(&name));
        prop_assert_eq!(search_key(&search_key(&name)), search_key(&name));
        if !name.contains(['*', '?']) {
            prop_assert!(Pattern::parse(&name).matches(&name));
        }
    }

    #[test]
    fn validation_never_panics(name in "\\PC{0,70}|.{0,70}") {
        let _ = check(&name);
        let _ = Keys::of(&name);
    }
}
