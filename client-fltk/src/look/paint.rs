//! Draws shapes and text on FLTK's current surface.

use client_core::app::describe::Avatar;
use client_core::app::strings::name_and_tag;
use client_core::format::{SpanKind, Style};
use client_core::icon::Icon;
use client_core::layout::{fitted, fitted_name, lay_out};
use client_core::model::Delivery;
use client_core::sanitize::{is_rtl, with_ltr_username};
use fltk::draw;
use fltk::enums::{Color, Font};
use fltk::prelude::*;
use unicode_segmentation::UnicodeSegmentation as _;

use super::palette::{QR_DARK, QR_LIGHT};
use super::shapes::Shape;
use super::{Palette, Rgb, avatars, sizes, toolkit};

/// Rectangle in pixels.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Rect {
    pub(crate) x: i32,
    pub(crate) y: i32,
    pub(crate) w: i32,
    pub(crate) h: i32,
}

impl Rect {
    pub(crate) fn new(x: i32, y: i32, w: i32, h: i32) -> Self {
        Self { x, y, w, h }
    }

    /// Area of a widget.
    pub(crate) fn of<W: WidgetExt>(widget: &W) -> Self {
        Self::new(widget.x(), widget.y(), widget.w(), widget.h())
    }

    pub(crate) fn contains(&self, x: i32, y: i32) -> bool {
        (self.x..self.x + self.w).contains(&x) && (self.y..self.y + self.h).contains(&y)
    }

    /// The same rectangle, moved right by `x` and down by `y`.
    pub(crate) fn moved(&self, x: i32, y: i32) -> Self {
        Self::new(self.x + x, self.y + y, self.w, self.h)
    }

    /// The square with this side in the middle of the rectangle.
    pub(crate) fn middle_square(&self, side: i32) -> Self {
        Self::new(self.x + (self.w - side) / 2, self.y + (self.h - side) / 2, side, side)
    }

    /// Rectangle that is smaller by `by` on every side.
    pub(crate) fn inset(&self, by: i32) -> Self {
        Self::new(self.x + by, self.y + by, self.w - 2 * by, self.h - 2 * by)
    }
}

/// Weight and size of a font.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Face {
    pub(crate) bold: bool,
    pub(crate) size: i32,
}

/// Font of messages, and of names in lists.
pub(crate) const PLAIN: Face = Face { bold: false, size: sizes::TEXT };
/// Font of names that stand out.
pub(crate) const BOLD: Face = Face { bold: true, size: sizes::TEXT };
/// Font of times and hints.
pub(crate) const SMALL: Face = Face { bold: false, size: sizes::SMALL };
/// Font of the numbers in badges.
pub(crate) const SMALL_BOLD: Face = Face { bold: true, size: sizes::SMALL };
/// Font of tags such as BOT.
pub(crate) const BADGE: Face = Face { bold: true, size: 10 };

impl Face {
    pub(crate) fn font(self) -> Font {
        if self.bold { Font::HelveticaBold } else { Font::Helvetica }
    }

    /// Sets the font for everything that is measured and drawn from now on.
    pub(crate) fn set(self) {
        draw::set_font(self.font(), self.size);
    }

    /// Width of a text in pixels.
    pub(crate) fn width(self, text: &str) -> f64 {
        self.set();
        toolkit::width(text)
    }

    /// Distance from the top of a line of this height to the baseline of its text.
    pub(crate) fn baseline(self, line_height: i32) -> i32 {
        self.set();
        (line_height + draw::height()) / 2 - draw::descent()
    }
}

impl From<Rgb> for Color {
    fn from(Rgb(red, green, blue): Rgb) -> Self {
        match (red, green, blue) {
            // FLTK reads the number of black as the first of its own colours, which is that of text.
            (0, 0, 0) => Self::Black,
            _ => Self::from_rgb(red, green, blue),
        }
    }
}

pub(crate) fn color(rgb: Rgb) {
    draw::set_draw_color(rgb.into());
}

pub(crate) fn fill(rect: Rect, rgb: Rgb) {
    draw::draw_rect_fill(rect.x, rect.y, rect.w, rect.h, rgb.into());
}

pub(crate) fn rounded(rect: Rect, radius: i32, rgb: Rgb) {
    color(rgb);
    draw::draw_rounded_rectf(rect.x, rect.y, rect.w, rect.h, radius.min(rect.h / 2).min(rect.w / 2));
}

pub(crate) fn rounded_line(rect: Rect, radius: i32, width: i32, rgb: Rgb) {
    color(rgb);
    draw::set_line_style(draw::LineStyle::Solid, width);
    draw::draw_rounded_rect(rect.x, rect.y, rect.w, rect.h, radius.min(rect.h / 2).min(rect.w / 2));
    draw::set_line_style(draw::LineStyle::Solid, 0);
}

/// Draws a rounded rectangle with an edge of one pixel.
pub(crate) fn boxed(rect: Rect, radius: i32, ground: Rgb, edge: Rgb) {
    rounded(rect, radius, edge);
    rounded(rect.inset(1), radius - 1, ground);
}

/// Draws the frame of something that floats above the page.
pub(crate) fn popover(rect: Rect, palette: &Palette) {
    boxed(rect, sizes::CARD_RADIUS, palette.panel, palette.floating_edge);
}

/// Highlights a part of a line. `letters` draws the whole line in a colour, so that joined letters keep their shapes.
pub(crate) fn selected(part: Rect, palette: &Palette, letters: impl Fn(Rgb)) {
    draw::push_clip(part.x, part.y, part.w, part.h);
    fill(part, palette.accent_fill);
    letters(palette.on_fill);
    draw::pop_clip();
}

pub(crate) fn circle(x: i32, y: i32, diameter: i32, rgb: Rgb) {
    inner_circle(x, y, diameter, 0, rgb);
}

/// Draws a disc that is concentric with the [`circle`] of the same arguments, and smaller by `inset` on every side.
pub(crate) fn inner_circle(x: i32, y: i32, diameter: i32, inset: i32, rgb: Rgb) {
    Shape::Disc { inset }.draw((x, y), diameter, rgb);
}

/// Rounds the corners of a picture that has been drawn, by covering them with the `ground` around it.
pub(crate) fn round_corners(rect: Rect, radius: i32, ground: Rgb) {
    let right = rect.x + rect.w - radius;
    let bottom = rect.y + rect.h - radius;
    let corners = [(rect.x, rect.y), (right, rect.y), (right, bottom), (rect.x, bottom)];
    for (quarter_turns, corner) in (0..).zip(corners) {
        Shape::Corner { quarter_turns }.draw(corner, radius, ground);
    }
}

pub(crate) fn horizontal(x: i32, y: i32, w: i32, rgb: Rgb) {
    fill(Rect::new(x, y, w, 1), rgb);
}

pub(crate) fn vertical(x: i32, y: i32, h: i32, rgb: Rgb) {
    fill(Rect::new(x, y, 1, h), rgb);
}

/// Draws text on `baseline`.
pub(crate) fn text(text: &str, x: i32, baseline: i32, face: Face, rgb: Rgb) {
    face.set();
    color(rgb);
    toolkit::draw(text, is_rtl(text), x, baseline);
}

/// Draws a run of a message, in the same font as [`PLAIN`] text.
pub(crate) fn run(shown: &str, style: Style, is_rtl: bool, x: i32, baseline: i32, rgb: Rgb) {
    set_style(style);
    color(rgb);
    toolkit::draw(shown, is_rtl, x, baseline);
}

/// Width in pixels that [`run`] needs.
pub(crate) fn run_width(style: Style, shown: &str) -> f64 {
    set_style(style);
    toolkit::width(shown)
}

fn set_style(style: Style) {
    let is_bold = style.is_bold || matches!(style.kind, SpanKind::Mention(_));
    // FLTK numbers the bold and the italic variant after each font.
    let (family, size) =
        if style.kind == SpanKind::Code { (Font::Courier, sizes::TEXT - 1) } else { (Font::Helvetica, sizes::TEXT) };
    draw::set_font(
        Font::by_index(family.bits() as usize + usize::from(is_bold) + 2 * usize::from(style.is_italic)),
        size,
    );
}

/// Draws one line in the vertical middle of `rect`, shortened to its width. Returns the width of the text.
pub(crate) fn line(shown: &str, rect: Rect, face: Face, rgb: Rgb) -> i32 {
    let shown = fitted(shown, f64::from(rect.w.max(0)), |text| face.width(text));
    text(&shown, rect.x, rect.y + face.baseline(rect.h), face, rgb);
    face.width(&shown).ceil() as i32
}

/// Draws a name on one line, shortened by [`fitted_name`]. A bot gets a tag after it.
pub(crate) fn name(shown: &str, is_bot: bool, rect: Rect, face: Face, rgb: Rgb) {
    let (shown, tag) = name_and_tag(shown, is_bot);
    let tag_width = tag.map_or(0, |tag| BADGE.width(tag).ceil() as i32 + 10);
    let available = rect.w - tag.map_or(0, |_| tag_width + 6);
    let shown = fitted_name(shown, f64::from(available.max(0)), |text| face.width(text));
    let width = line(&with_ltr_username(&shown), rect, face, rgb);
    if let Some(tag) = tag {
        let outline = Rect::new(rect.x + width + 6, rect.y + (rect.h - 16) / 2, tag_width, 16);
        rounded_line(outline, 4, 1, rgb);
        centered(tag, outline, BADGE, rgb);
    }
}

/// Draws a QR code from its upper left corner on, with modules of `scale` pixels. Scanners need black on white, whatever
/// the theme.
pub(crate) fn qr_code(rows: &[Vec<bool>], (x, y): (i32, i32), scale: i32) {
    let side = rows.len() as i32 * scale;
    rounded(Rect::new(x, y, side, side), sizes::FIELD_RADIUS, QR_LIGHT);
    for (row, top) in rows.iter().zip((0..).map(|at| y + at * scale)) {
        for (_, at) in row.iter().zip(0..).filter(|(is_dark, _)| **is_dark) {
            fill(Rect::new(x + at * scale, top, scale, scale), QR_DARK);
        }
    }
}

/// Draws one line in the middle of `rect`.
pub(crate) fn centered(shown: &str, rect: Rect, face: Face, rgb: Rgb) {
    let shown = fitted(shown, f64::from(rect.w.max(0)), |text| face.width(text));
    let x = rect.x + (rect.w - face.width(&shown).round() as i32) / 2;
    text(&shown, x, rect.y + face.baseline(rect.h), face, rgb);
}

/// Draws the label of a control with a fixed size, at the left of `rect`. See [`fit_label`].
pub(crate) fn label(shown: &str, rect: Rect, face: Face, rgb: Rgb) {
    fit_label(shown, rect, face, |text, place, face| _ = line(text, place, face, rgb));
}

/// Like [`label`], in the middle of `rect`.
pub(crate) fn centered_label(shown: &str, rect: Rect, face: Face, rgb: Rgb) {
    fit_label(shown, rect, face, |text, place, face| centered(text, place, face, rgb));
}

/// Calls `draw_line` for each line of a label. A translation that is too long for one line wraps if `rect` is high enough,
/// and otherwise gets a smaller font. It is shortened only if neither helps.
fn fit_label(shown: &str, rect: Rect, face: Face, draw_line: impl Fn(&str, Rect, Face)) {
    const SIZE_MIN: i32 = 10;
    let width = f64::from(rect.w.max(1));
    for size in (SIZE_MIN..=face.size).rev() {
        let face = Face { size, ..face };
        if face.width(shown) <= width {
            return draw_line(shown, rect, face);
        }
        let lines = lay_out(shown, width, |text| face.width(text)).lines;
        let line_height = size + 3;
        let height = lines.len() as i32 * line_height;
        let breaks_word = shown.unicode_words().any(|word| face.width(word) > width);
        if height <= rect.h && !breaks_word {
            for (line, at) in lines.iter().zip(0..) {
                let y = rect.y + (rect.h - height) / 2 + at * line_height;
                draw_line(shown[line.bytes.clone()].trim_end(), Rect { y, h: line_height, ..rect }, face);
            }
            return;
        }
    }
    draw_line(shown, rect, Face { size: SIZE_MIN, ..face });
}

/// Like [`line()`] for the name of a file, whose extension stays visible.
pub(crate) fn file_name(name: &str, rect: Rect, face: Face, rgb: Rgb) {
    let (stem, extension) = client_core::files::split_extension(name);
    let reserved = (face.width(extension).ceil() as i32).min(rect.w * 2 / 3);
    let used = line(stem, Rect { w: rect.w - reserved, ..rect }, face, rgb);
    line(extension, Rect { x: rect.x + used, w: rect.w - used, ..rect }, face, rgb);
}

/// Height that [`lines`] needs for a text.
pub(crate) fn height_of_lines(shown: &str, width: i32, face: Face) -> i32 {
    if shown.is_empty() {
        return 0;
    }
    lay_out(shown, f64::from(width), |text| face.width(text)).lines.len() as i32 * sizes::LINE
}

/// Draws several lines from the upper left corner on, broken between words to fit into `width`.
pub(crate) fn lines(shown: &str, (x, y): (i32, i32), width: i32, face: Face, rgb: Rgb) {
    let block = lay_out(shown, f64::from(width), |text| face.width(text));
    for (at, line) in block.lines.iter().enumerate() {
        let rect = Rect::new(x, y + at as i32 * sizes::LINE, width, sizes::LINE);
        self::line(&shown[line.bytes.clone()], rect, face, rgb);
    }
}

/// Draws several lines in the middle of `rect`, broken between words.
pub(crate) fn paragraph(shown: &str, rect: Rect, face: Face, rgb: Rgb) {
    let block = lay_out(shown, f64::from(rect.w.max(1)), |text| face.width(text));
    let height = sizes::LINE * block.lines.len() as i32;
    let top = rect.y + (rect.h - height) / 2;
    for (at, line) in block.lines.iter().enumerate() {
        let row = Rect::new(rect.x, top + at as i32 * sizes::LINE, rect.w, sizes::LINE);
        centered(&shown[line.bytes.clone()], row, face, rgb);
    }
}

/// Draws the avatar of a person or a room. Presence is shown if the colour of the `ground` around it is given.
pub(crate) fn picture(picture: &Avatar, (x, y): (i32, i32), ground: Option<Rgb>, palette: &Palette) {
    let has_picture = picture.picture().is_some_and(|id| avatars::draw(id, (x, y), sizes::AVATAR));
    match picture {
        Avatar::Person { username, is_gone, is_online, .. } => {
            if !has_picture {
                circle(x, y, sizes::AVATAR, if *is_gone { palette.avatar_gone } else { palette.avatar(username) });
                centered(&picture.letters(), Rect::new(x, y, sizes::AVATAR, sizes::AVATAR), BOLD, palette.on_fill);
            }
            if let Some(ground) = ground.filter(|_| *is_online) {
                circle(x + 26, y + 26, 12, ground);
                inner_circle(x + 26, y + 26, 12, 2, palette.good_text);
            }
        }
        Avatar::Room { name, is_public, is_inactive, .. } => {
            if !has_picture {
                let rect = Rect::new(x, y, sizes::AVATAR, sizes::AVATAR);
                rounded(rect, 10, if *is_inactive { palette.avatar_gone } else { palette.avatar(name) });
                centered(&picture.letters(), rect, BOLD, palette.on_fill);
            }
            if !is_public {
                let badge = Rect::new(x + 24, y + 24, 16, 16);
                circle(badge.x, badge.y, badge.w, ground.unwrap_or(palette.surface));
                icon(Icon::Lock, badge, 12, palette.text_dim);
            }
        }
    }
}

/// Draws a round avatar of any size up to [`avatars::SIDE`] pixels, without presence.
pub(crate) fn portrait(avatar: &Avatar, (x, y): (i32, i32), side: i32, palette: &Palette) {
    const INITIAL_SIZE_MIN: i32 = 10;
    if avatar.picture().is_some_and(|id| avatars::draw(id, (x, y), side)) {
        return;
    }
    let rect = Rect::new(x, y, side, side);
    match avatar {
        Avatar::Person { username, .. } => circle(x, y, side, palette.avatar(username)),
        Avatar::Room { name, .. } => rounded(rect, side * 3 / 10, palette.avatar(name)),
    }
    let face = Face { bold: true, size: (side * 5 / 12).max(INITIAL_SIZE_MIN) };
    centered(&avatar.letters(), rect, face, palette.on_fill);
}

/// Draws a count on a badge that ends at `right`, in these colours. Returns the left edge of the badge.
pub(crate) fn badge((ground, text): (Rgb, Rgb), count: &str, right: i32, y: i32) -> i32 {
    let shown = if count.len() > 4 { "9999+" } else { count };
    let width = (SMALL_BOLD.width(shown).ceil() as i32 + 12).max(20);
    let rect = Rect::new(right - width, y, width, 18);
    rounded(rect, 9, ground);
    centered(shown, rect, SMALL_BOLD, text);
    rect.x
}

/// Width of the icon that [`delivery`] draws.
pub(crate) const DELIVERY_WIDTH: i32 = 16;

/// Draws the delivery status: a clock, one check, two checks, or a warning.
pub(crate) fn delivery(delivery: Delivery, is_refused: bool, (x, middle): (i32, i32), rgb: Rgb) {
    let symbol = if is_refused { Icon::Warning } else { Icon::of_delivery(delivery) };
    icon(symbol, Rect::new(x, middle - 7, DELIVERY_WIDTH, 14), 14, rgb);
}

/// Draws an icon of `side` pixels in the middle of `rect`.
pub(crate) fn icon(symbol: Icon, rect: Rect, side: i32, rgb: Rgb) {
    let square = rect.middle_square(side);
    Shape::Icon(symbol).draw((square.x, square.y), side, rgb);
}

/// Like [`icon`], with the inside of the outline filled.
pub(crate) fn filled_icon(symbol: Icon, rect: Rect, side: i32, rgb: Rgb) {
    let square = rect.middle_square(side);
    Shape::FilledIcon(symbol).draw((square.x, square.y), side, rgb);
}

/// Draws a switch at the right of `rect`.
pub(crate) fn switch(rect: Rect, is_on: bool, palette: &Palette) {
    let track = Rect::new(rect.x + rect.w - sizes::SWITCH, rect.y + rect.h / 2 - 12, sizes::SWITCH, 24);
    rounded(track, 12, if is_on { palette.accent_fill } else { palette.avatar_gone });
    circle(track.x + if is_on { track.w - 21 } else { 3 }, track.y + 3, 18, palette.on_fill);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn black_does_not_map_to_the_foreground_colour() {
        assert_ne!(Color::from(Rgb(0, 0, 0)), Color::Foreground);
        assert_eq!(Color::from(Rgb(0, 0, 0)).to_rgb(), (0, 0, 0));
        assert_eq!(Color::from(Rgb(1, 2, 3)).to_rgb(), (1, 2, 3));
    }
}
