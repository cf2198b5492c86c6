//! The name of a person, a room or a file, as a client shortens it, shows it and saves under it.

use std::assert_matches;
use std::path::{Component, Path};

use client_core::app::strings::{initial, one_line};
use client_core::files::{name_to_save, name_to_send};
use client_core::layout::{fitted, fitted_name, lay_out};
use client_core::sanitize::{for_line, is_direction, is_rtl, isolated};
use wire::names::{Pattern, collide};
use wire::v2::file::is_valid_name;

/// The first byte is the width in characters, and the rest is the name. It need not be one that a server accepts.
pub fn run(input: &[u8]) {
    let Some((&width, name)) = input.split_first() else { return };
    let (name, max) = (&*String::from_utf8_lossy(name), f64::from(width));
    let measure = |text: &str| text.chars().count() as f64;
    for short in [fitted(name, max, measure), fitted_name(name, max, measure)] {
        assert!(measure(&short) <= max.max(1.0) && (short == name || short.contains('…')), "{short:?}");
    }
    assert!(!for_line(name).contains(|c: char| c.is_control() || is_direction(c)));
    let sentence = format!("{} joined", isolated(&one_line(name).replace(char::is_control, "")));
    assert!(!is_rtl(&sentence) && !lay_out(&sentence, max, measure).lines[0].is_rtl);
    assert_eq!(initial(name).is_empty(), name.is_empty());
    assert!(collide(name, name) && Pattern::parse("*").matches(name));

    assert!(is_valid_name(&name_to_send(name)));
    let saved = name_to_save(name, width.into());
    assert!(is_valid_name(&saved) && !saved.starts_with(['.', '-']), "{saved:?}");
    assert_matches!(Vec::from_iter(Path::new(&saved).components())[..], [Component::Normal(_)], "{saved:?}");
}

/// Ordinary and deceptive names, at several widths.
pub fn seeds() -> Vec<Vec<u8>> {
    let names = [
        "Zoë Müller (@zoe)",
        "مريم (@maryam) (bot)",
        "👨‍👩‍👧 漢字",
        "../../.ssh/id",
        "C:\\nul",
        "a\u{202e}fdp.exe",
        "plan.pdf      .exe",
    ];
    names.iter().flat_map(|name| [0, 9, 40].map(|width| [&[width], name.as_bytes()].concat())).collect()
}
