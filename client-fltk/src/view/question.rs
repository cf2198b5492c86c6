//! The text of a question, with its English original below it while nobody has checked the translation.

use client_core::app::Wording;

use crate::look::paint::{self, PLAIN, SMALL};
use crate::look::{Palette, sizes};

pub(super) fn height(wording: &Wording, width: i32) -> i32 {
    let english = wording.english.as_ref().map(|english| sizes::GAP + paint::height_of_lines(english, width, SMALL));
    paint::height_of_lines(&wording.text, width, PLAIN) + english.unwrap_or(0)
}

pub(super) fn draw(wording: &Wording, (x, y): (i32, i32), width: i32, palette: &Palette) {
    paint::lines(&wording.text, (x, y), width, PLAIN, palette.text);
    if let Some(english) = &wording.english {
        let top = y + paint::height_of_lines(&wording.text, width, PLAIN) + sizes::GAP;
        paint::lines(english, (x, top), width, SMALL, palette.text_dim);
    }
}

/// The question as screen readers say it.
pub(super) fn spoken(wording: Wording) -> String {
    match wording.english {
        Some(english) => format!("{}\n{english}", wording.text),
        None => wording.text,
    }
}
