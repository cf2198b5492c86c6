//! Measures and draws text on Windows, which has no Pango. GDI shapes text but cannot draw colour emoji, and FLTK's own
//! measurement adds up single letters, so both are handled here.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::PathBuf;
use std::ptr::{null, null_mut};
use std::sync::LazyLock;
use std::{env, fs};

use client_core::emoji;
use client_core::sanitize::{FSI, PDI, has_rtl, is_direction};
use client_native::platform::is_wine;
use fltk::draw;
use fltk::enums::{ColorDepth, Font};
use fltk::image::RgbImage;
use fltk::prelude::*;
use swash::FontRef;
use swash::scale::{Render, ScaleContext, Source, StrikeWith};
use swash::shape::ShapeContext;
use unicode_segmentation::UnicodeSegmentation as _;
use windows_sys::Win32::Foundation::SIZE;
use windows_sys::Win32::Globalization::{
    SSA_FALLBACK, SSA_GLYPHS, ScriptString_pSize, ScriptStringAnalyse, ScriptStringFree,
};
use windows_sys::Win32::Graphics::Gdi::{
    CreateCompatibleDC, CreateFontIndirectW, DEFAULT_CHARSET, DeleteDC, DeleteObject, GetTextExtentPoint32W, LOGFONTW,
    SelectObject,
};

use crate::platform::scale;

/// The proportional and the monospaced font family. Each is assigned to four of FLTK's first eight fonts: plain, bold,
/// italic and bold italic.
static FAMILIES: LazyLock<[&str; 2]> =
    LazyLock::new(|| ["Segoe UI", if is_wine() { "DejaVu Sans Mono" } else { "Consolas" }]);

/// Side length of an emoji, as a multiple of the font size.
const EMOJI_SIDE: f32 = 1.35;

/// Maximum number of rendered emoji in the cache.
const RENDERED_MAX: usize = 512;

/// The emoji font of Windows, or that of the host under Wine.
static EMOJI_FONT: LazyLock<Option<Vec<u8>>> = LazyLock::new(|| {
    let own = PathBuf::from(env::var_os("WINDIR")?).join(r"Fonts\seguiemj.ttf");
    fs::read(if is_wine() && !own.exists() {
        r"Z:\usr\share\fonts\truetype\noto\NotoColorEmoji.ttf".into()
    } else {
        own
    })
    .ok()
});

pub(super) fn set_fonts() {
    for index in 0..8 {
        Font::set_font(Font::by_index(index), &format!("{}{}", [' ', 'B', 'I', 'P'][index % 4], FAMILIES[index / 4]));
    }
}

enum Piece {
    Text(String),
    Emoji(RgbImage),
}

impl Piece {
    fn width(&self) -> f64 {
        match self {
            Self::Text(text) => shaped_width(&text.replace(is_direction, "")),
            Self::Emoji(image) => image.w().into(),
        }
    }
}

/// Splits a text into emoji and pieces of ordinary text. Bidirectional isolate characters are removed, because GDI
/// would draw them as boxes.
fn pieces(text: &str) -> Vec<Piece> {
    let mut pieces = Vec::new();
    for grapheme in text.replace([FSI, PDI], "").graphemes(true) {
        // Signs such as © are text unless a variation selector follows.
        let is_emoji = grapheme.len() > 2 && emoji::is_lone(grapheme);
        let image = if is_emoji { rendered(grapheme) } else { None };
        match (image, pieces.last_mut()) {
            (Some(image), _) => pieces.push(Piece::Emoji(image)),
            (None, Some(Piece::Text(last))) => last.push_str(grapheme),
            (None, _) => pieces.push(Piece::Text(grapheme.to_owned())),
        }
    }
    pieces
}

pub(crate) fn text_width(text: &str) -> f64 {
    pieces(text).iter().map(Piece::width).sum()
}

#[expect(clippy::disallowed_methods, reason = "only `look::toolkit` calls this")]
pub(crate) fn draw_text(text: &str, x: i32, baseline: i32) {
    let mut pieces = pieces(text);
    let mut x = f64::from(x);
    let is_rtl = text.starts_with('\u{200f}');
    if is_rtl {
        pieces.reverse();
    }
    for mut piece in pieces {
        match &mut piece {
            // Put right-to-left marks at both ends, because GDI always lays out a paragraph from left to right.
            Piece::Text(text) if is_rtl => {
                draw::draw_text_n(&format!("\u{200f}{text}\u{200f}"), x.round() as i32, baseline)
            }
            Piece::Text(text) => draw::draw_text_n(text, x.round() as i32, baseline),
            Piece::Emoji(image) => image.draw(x.round() as i32, baseline - image.h() * 3 / 4, image.w(), image.h()),
        }
        x += piece.width();
    }
}

fn shaped_width(text: &str) -> f64 {
    let is_joined = has_rtl(text);
    let index = draw::font().bits() as usize % 8;
    let text = Vec::from_iter(text.encode_utf16());
    let mut size = SIZE::default();
    let mut face = LOGFONTW {
        lfHeight: -((draw::size() as f32 * scale()) as i32),
        lfWeight: [400, 700][index % 2],
        lfItalic: (index & 2 != 0).into(),
        lfCharSet: DEFAULT_CHARSET,
        ..LOGFONTW::default()
    };
    face.lfFaceName.iter_mut().zip(FAMILIES[index / 4].encode_utf16()).for_each(|(to, unit)| *to = unit);
    // SAFETY: the pointers are valid for the lengths given, and the font is deleted after the context that uses it.
    unsafe {
        let context = CreateCompatibleDC(null_mut());
        let font = CreateFontIndirectW(&face);
        SelectObject(context, font);
        let count = text.len() as i32;
        let mut shaped = null_mut();
        // Measure right-to-left text with Uniscribe, because Wine's GDI measures joined letters as if they stood alone.
        if is_joined
            && ScriptStringAnalyse(
                context,
                text.as_ptr().cast(),
                count,
                2 * count + 16,
                -1,
                SSA_GLYPHS | SSA_FALLBACK,
                0,
                null(),
                null(),
                null(),
                null(),
                null(),
                &mut shaped,
            ) == 0
        {
            size = ScriptString_pSize(shaped).as_ref().copied().unwrap_or_default();
            ScriptStringFree(&mut shaped);
        } else {
            GetTextExtentPoint32W(context, text.as_ptr(), count, &mut size);
        }
        DeleteDC(context);
        DeleteObject(font);
    }
    f64::from(size.cx as f32 / scale())
}

/// Renders an emoji in the current font size, using a cache. Returns `None` if the font has no colour glyph for it.
fn rendered(emoji: &str) -> Option<RgbImage> {
    thread_local!(static RENDERED: RefCell<HashMap<(String, u32), Option<RgbImage>>> = RefCell::default());
    let size = draw::size() as f32 * scale();
    let side = (draw::size() as f32 * EMOJI_SIDE) as i32;
    let mut image = RENDERED.with_borrow_mut(|all| {
        if all.len() >= RENDERED_MAX {
            all.clear();
        }
        all.entry((emoji.to_owned(), size.to_bits())).or_insert_with(|| render(emoji, size)).clone()
    })?;
    image.scale(side, side, false, true);
    Some(image)
}

fn render(emoji: &str, size: f32) -> Option<RgbImage> {
    let font = FontRef::from_index(EMOJI_FONT.as_ref()?, 0)?;
    let mut shaping = ShapeContext::new();
    let mut scaling = ScaleContext::new();
    let mut shaper = shaping.builder(font).size(size).build();
    let mut scaler = scaling.builder(font).size(size).build();
    let mut glyphs = Vec::new();
    shaper.add_str(emoji);
    shaper.shape_with(|cluster| glyphs.extend_from_slice(cluster.glyphs));
    let side = (size * EMOJI_SIDE) as i32;
    let mut canvas = image::RgbaImage::new(side as u32, side as u32);
    let mut pen = 0.0;
    // One emoji may consist of several glyphs. Segoe UI Emoji draws a family in this way.
    for glyph in glyphs {
        if let Some(part) = Render::new(&[Source::ColorOutline(0), Source::ColorBitmap(StrikeWith::BestFit)])
            .render(&mut scaler, glyph.id)
        {
            let x = (pen + glyph.x) as i32 + part.placement.left;
            let y = side * 3 / 4 - glyph.y as i32 - part.placement.top;
            image::imageops::overlay(
                &mut canvas,
                &image::RgbaImage::from_raw(part.placement.width, part.placement.height, part.data)?,
                x.into(),
                y.into(),
            );
        }
        pen += glyph.advance;
    }
    RgbImage::new(&canvas, side, side, ColorDepth::Rgba8).ok().filter(|_| canvas.iter().any(|&byte| byte != 0))
}
