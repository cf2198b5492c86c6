//! Icons, discs and corners. They are drawn as SVG images, which unlike FLTK's own shapes are smooth on every system.

use std::cell::RefCell;
use std::collections::HashMap;

use client_core::icon::Icon;
use fltk::image::SvgImage;
use fltk::prelude::*;

use super::Rgb;

/// Transparent margin around each shape, in pixels. At a scale such as 90 %, FLTK renders an image a pixel too large
/// and cuts off its right and bottom edges, which would flatten a disc there.
const MARGIN: i32 = 2;

/// Side of the grid on which the icons are defined.
const ICON_GRID: f64 = 24.0;

/// Something that is drawn into a square.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Shape {
    Icon(Icon),
    FilledIcon(Icon),
    /// A disc that stays `inset` pixels away from the sides of the square. Discs in the same square are concentric at
    /// every scale, whereas the positions of different squares are rounded independently.
    Disc {
        inset: i32,
    },
    /// What lies outside a rounded corner. `quarter_turns` counts clockwise from the top left corner.
    Corner {
        quarter_turns: i32,
    },
}

impl Shape {
    /// The SVG element for a square whose top left corner is the origin.
    fn element(self, side: i32, Rgb(red, green, blue): Rgb) -> String {
        let colour = format!("rgb({red},{green},{blue})");
        let middle = f64::from(side) / 2.0;
        let icon = |icon: Icon, fill: &str| {
            format!(
                "<path d='{}' transform='scale({})' fill='{fill}' stroke='{colour}' stroke-width='1.8' \
                 stroke-linecap='round' stroke-linejoin='round'/>",
                icon.path(),
                f64::from(side) / ICON_GRID
            )
        };
        match self {
            Self::Icon(symbol) => icon(symbol, "none"),
            Self::FilledIcon(symbol) => icon(symbol, &colour),
            Self::Disc { inset } => {
                format!("<circle cx='{middle}' cy='{middle}' r='{}' fill='{colour}'/>", middle - f64::from(inset))
            }
            // It reaches a pixel beyond the square, so that no sliver of the corner survives rounding.
            Self::Corner { quarter_turns } => format!(
                "<path d='M-1 -1H{side}V0A{side} {side} 0 0 0 0 {side}H-1z' fill='{colour}' \
                 transform='rotate({} {middle} {middle})'/>",
                90 * quarter_turns
            ),
        }
    }

    /// Draws the shape into the square with this top left corner and side.
    pub(super) fn draw(self, (x, y): (i32, i32), side: i32, rgb: Rgb) {
        thread_local!(static IMAGES: RefCell<HashMap<(Shape, i32, Rgb), SvgImage>> = RefCell::default());
        let outer = side + 2 * MARGIN;
        let parse = || {
            let element = self.element(side, rgb);
            let moved = format!("<g transform='translate({MARGIN} {MARGIN})'>{element}</g>");
            SvgImage::from_data(&format!("<svg width='{outer}' height='{outer}'>{moved}</svg>"))
                .expect("it is valid SVG")
        };
        IMAGES.with_borrow_mut(|images| {
            images.entry((self, side, rgb)).or_insert_with(parse).draw(x - MARGIN, y - MARGIN, outer, outer);
        });
    }
}
