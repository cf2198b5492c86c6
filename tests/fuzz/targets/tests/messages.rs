//! Runs the checks of the target `message` on generated markup, on the longest messages, and on this repository.

use std::fs;
use std::panic::catch_unwind;
use std::path::Path;

use fuzz_targets::message::check;
use proptest::prelude::*;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Pieces of which the generated messages consist.
const PIECES: &[&str] = &[
    " ",
    "     ",
    "\n",
    "\t",
    "*",
    "**",
    " *a",
    "a* ",
    "~~",
    "`",
    "```",
    "\n```\n",
    "a ```b\n",
    "sh",
    "> ",
    "- ",
    "1. ",
    "[",
    "](",
    "(",
    ")",
    "|",
    "a|b\n-|-\n",
    ".",
    "\\",
    "http://a.org/",
    "www.",
    "1.1:",
    "@bob",
    "WWWWWWWWWWWW",
    "שם",
    "重",
    "ที่",
    "\u{301}",
    "\u{200d}",
    "\u{202e}",
    "\u{2029}",
    "🇩",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(5000))]

    #[test]
    fn any_markup_is_shown_faithfully(pieces in prop::collection::vec(prop::sample::select(PIECES), 0..40), width in 0..700_u32) {
        check(&pieces.concat(), f64::from(width));
    }
}

#[test]
fn crossing_marks_around_no_text_are_shown() {
    check("~~**~~)** ", 500.0);
}

#[test]
fn longest_messages_are_shown_faithfully() {
    for piece in PIECES {
        check(&piece.repeat(MESSAGE_TEXT_BYTES_MAX / piece.len()), 500.0);
    }
}

/// Checks each line and each paragraph of the text files below a directory. Returns their number.
fn check_files(directory: &Path) -> usize {
    let mut count = 0;
    for path in fs::read_dir(directory).expect("the folder is readable").flatten().map(|entry| entry.path()) {
        if path.is_dir()
            && !["target", "node_modules", "corpus", "generated", "samira-data", ".git"]
                .iter()
                .any(|name| path.ends_with(name))
        {
            count += check_files(&path);
        }
        let text = fs::read_to_string(&path).unwrap_or_default();
        for message in text.lines().chain(text.split("\n\n").filter(|_| path.extension().is_some_and(|it| it == "md")))
        {
            let width = (200 + message.len() * 37 % 500) as f64;
            assert!(catch_unwind(|| check(message, width)).is_ok(), "{}: {message}", path.display());
            count += 1;
        }
    }
    count
}

#[test]
#[ignore = "exhaustive"]
fn every_line_of_this_repository_is_shown_faithfully() {
    assert!(check_files(fuzz_targets::seeds::root()) > 100_000);
}
