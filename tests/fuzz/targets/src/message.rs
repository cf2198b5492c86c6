//! The text of a message, as a client parses it, lays it out, quotes it and searches it.

use std::cell::Cell;

use client_core::app::describe::messages::excerpt;
use client_core::format::{BlockKind, Formatted, SpanKind, Style, link_target};
use client_core::layout::{LINE_BYTES_MAX, lay_out_formatted, word_at};
use client_core::sanitize::legible;
use wire::search::{Query, fold, tokens};

/// How often the layout may measure a byte: in its cell, paragraph, word, letter and run.
const MEASUREMENTS_MAX: usize = 5;

/// Width from which every line must fit. Below it, one letter may be too wide for the cell of a table.
const FITS_FROM: f64 = 400.0;

/// The first byte chooses the width, and the rest is the text.
pub fn run(input: &[u8]) {
    let Some((&width, text)) = input.split_first() else { return };
    let source = String::from_utf8_lossy(text);
    check(&source, f64::from(width) * 3.0);
    excerpt(&source);
    let (query, text) = source.split_at(source.floor_char_boundary(usize::from(width % 16)));
    let (query, folded) = (Query::parse(query), fold(text));
    assert!(query.hits(text).into_iter().all(|hit| text.get(hit).is_some()));
    assert!(!query.matches(text) || query.tokens().all(|token| tokens(&folded).any(|has| has == token)));
}

/// Checks that a message is shown faithfully in a bubble of `width` pixels, with linear work.
pub fn check(source: &str, width: f64) {
    let mut message = Formatted::parse(source);
    message.mark_mentions(&[(2, "bob"), (3, "דן")]);
    let blocks = Vec::from_iter(message.blocks.iter().map(|block| &message.text[block.range.clone()]));
    assert_eq!(blocks.join("\n"), message.text);
    for (part, ..) in message.parts(0..message.text.len()).filter(|(_, style, _)| style.kind == SpanKind::Link) {
        let target = link_target(&message.text[part]);
        assert!(["https://", "http://", "mailto:"].iter().any(|scheme| target.starts_with(scheme)), "{target}");
    }
    only_marks_are_removed(&legible(source), &message);
    layout_shows_each_letter_once(&message, width);
}

/// The shown text plus the removed marks is the source, and each mark has left its style.
fn only_marks_are_removed(source: &str, message: &Formatted) {
    let spans =
        |has: fn(Style) -> bool| message.parts(0..message.text.len()).filter(|(_, style, _)| has(*style)).count();
    let lines =
        |kind| message.blocks.iter().filter(|block| block.kind == kind).flat_map(|block| message.lines(block)).count();
    let (has_code, has_table) = (lines(BlockKind::Code) > 0, lines(BlockKind::Table) > 0);
    // Spaces go with fences, cells and labels. Elsewhere they count like letters.
    let ignores_spaces = has_code || has_table || source.contains("](");
    let counts = |c: &char| !(ignores_spaces && c.is_whitespace());
    let mut shown = message.text.chars().filter(counts).peekable();
    let mut removed = Vec::from_iter(source.chars().filter(counts).filter(|c| shown.next_if_eq(c).is_none()));
    assert_eq!(shown.next(), None, "a character was added");
    removed.sort_unstable();
    for same in removed.chunk_by(char::eq) {
        let allowed = match same[0] {
            '*' => 4 * spans(|style| style.is_bold) + 2 * spans(|style| style.is_italic),
            '~' => 4 * spans(|style| style.is_struck),
            '`' if has_code => usize::MAX,
            '`' => 6 * spans(|style| style.kind == SpanKind::Code),
            '[' | ']' => source.matches("](").count(),
            '>' | ' ' => lines(BlockKind::Quote),
            '|' | '-' | '+' | ':' if has_table => usize::MAX,
            // The language after a fence.
            c if has_code => {
                source.lines().filter_map(|line| line.rsplit_once("```")).flat_map(|it| it.1.matches(c)).count()
            }
            _ => 0,
        };
        assert!(same.len() <= allowed, "{same:?} was removed");
    }
}

fn layout_shows_each_letter_once(message: &Formatted, width: f64) {
    let (text, measured) = (&*message.text, Cell::new(0));
    let measure = |style: Style, piece: &str| {
        assert!(piece.len() <= LINE_BYTES_MAX);
        measured.set(measured.get() + piece.len());
        // Some letters have no width.
        piece.chars().map(|c| f64::from(u32::from(c) % 13 + u32::from(style.is_bold))).sum()
    };
    let layout = lay_out_formatted(message, width, measure);
    assert!(measured.get() <= MEASUREMENTS_MAX * text.len(), "{} bytes were measured", measured.get());
    assert!(width < FITS_FROM || !text.is_ascii() || layout.width <= width + 0.01, "{} pixels wide", layout.width);
    let mut runs = Vec::from_iter(layout.lines.iter().flat_map(|line| &line.runs).map(|run| run.bytes.clone()));
    runs.sort_by_key(|run| run.start);
    let drawn: String = runs.into_iter().map(|run| &text[run]).collect();
    assert_eq!(drawn.replace(char::is_whitespace, ""), text.replace(char::is_whitespace, ""));
    for line in layout.lines.iter().take(4) {
        let caret = line.caret(text, width / 3.0, measure);
        assert!(text.is_char_boundary(caret) && text.get(word_at(text, caret)).is_some());
        line.stripes(text, &(caret / 2..caret + 1), measure);
    }
}

/// What people type, and a message with every kind of block, each at another width.
pub fn seeds() -> Vec<Vec<u8>> {
    let cases = include_str!("../../../../wire/markup/src/format/cases.jsonl").lines();
    let typed = cases
        .filter_map(|case| Some(serde_json::from_str::<serde_json::Value>(case).ok()?["typed"].as_str()?.to_owned()));
    let blocks = [
        "     .WWWWWWWWWWWW",
        "> ראה (`ls;`) @bob @דן\u{2029}\u{202e}12\n  1. [a](http://a.org) 👍🏽 e\u{301} สวัสดี",
        "|a|***b***|\n|-|:-|\n|long cell|مرحبا|\n```sh\n\t/a/b\n```",
    ];
    let texts = blocks.map(String::from).into_iter().chain(typed);
    texts.zip((20..=u8::MAX).step_by(37).cycle()).map(|(text, width)| [&[width], text.as_bytes()].concat()).collect()
}
