//! Reports English texts that a graphical client would show without looking them up.
//!
//! It goes by the look of a string literal. The tours in the accented language find what it misses.

use anyhow::{Result, ensure};

use crate::extract::ERROR_SOURCES;
use crate::scan;

/// The code that makes the screens.
const VIEW_SOURCES: [&str; 5] = [
    "client-fltk/core/src/admin.rs",
    "client-fltk/core/src/app",
    "client-fltk/core/src/model",
    "client-fltk/src",
    "client-fltk/web/src",
];

/// Code among those that talks only to the system or the terminal.
const EXEMPT_SOURCES: [&str; 4] = [
    "client-fltk/src/look/logo.rs",
    "client-fltk/src/look/shapes.rs",
    "client-fltk/src/main.rs",
    "client-fltk/src/platform",
];

/// Literals that look like texts, but are the names of keys, systems, browser interfaces, files, commands and the product.
const NAMES: [&str; 19] = [
    " code",
    "sudo samira-node join-code",
    "Android",
    "Backspace",
    "Dead",
    "Delete",
    "Downloads",
    "End",
    "English",
    "Enter",
    "Escape",
    "Home",
    "Key",
    "Mac OS",
    "Notification",
    "Process",
    "Samira",
    "Tab",
    "Voice message",
];

pub(crate) fn check() -> Result<()> {
    let mut findings = Vec::new();
    for source in VIEW_SOURCES {
        for path in scan::files_in(source, "rs")? {
            if EXEMPT_SOURCES.iter().chain(&ERROR_SOURCES).any(|exempt| path.starts_with(exempt)) {
                continue;
            }
            // In the page, words in lower case are CSS classes.
            let has_classes = path.starts_with("client-fltk/web");
            let texts = scan::file(&path)?.literals.into_iter().filter(|literal| is_text(literal, has_classes));
            findings.extend(texts.map(|text| format!("{}: {text:?}", path.display())));
        }
    }
    ensure!(findings.is_empty(), "these texts bypass the catalogue; use `text!` or `tr!`:\n{}", findings.join("\n"));
    Ok(())
}

fn is_text(literal: &str, has_classes: bool) -> bool {
    let words = Vec::from_iter(literal.split(' ').map(|word| word.trim_end_matches([',', '.', ':', '?', '!', '…'])));
    let is_lower_case = |word: &str| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_lowercase());
    let is_capitalized = |word: &str| word.strip_prefix(|c: char| c.is_ascii_uppercase()).is_some_and(is_lower_case);
    let is_phrase = words.len() > 1 && words.iter().any(|word| is_lower_case(word));
    !NAMES.contains(&literal) && (words.iter().any(|word| is_capitalized(word)) || (is_phrase && !has_classes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_texts_from_names_and_formats() {
        for text in ["Send", "Delete…", "↓ {} new", "not saved: {error}", "{name} left"] {
            assert!(is_text(text, false), "{text}");
        }
        for other in ["ArrowUp", "Escape", "{}: {}", "picture.png", "dark", "{name} (@{username})"] {
            assert!(!is_text(other, false), "{other}");
        }
        assert!(!is_text("row stack", true));
    }
}
