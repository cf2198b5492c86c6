//! The decoded pictures of attachments.

use std::collections::{BTreeSet, VecDeque};

use client_core::app::Use;
use fltk::draw;
use fltk::enums::ColorDepth;
use fltk::image::RgbImage;
use fltk::prelude::*;

use super::paint::Rect;

/// Previews that are kept unless more are in view: 1 MB at 100 % scale. The rest are on disk.
const PREVIEWS_MAX: usize = 4;

/// The previews that were used last, and the picture in the viewer.
#[derive(Default)]
pub(crate) struct Images {
    previews: VecDeque<(u64, RgbImage)>,
    /// Previews that were asked for since the window was last updated.
    pub(crate) in_view: BTreeSet<u64>,
    pub(crate) viewed: Option<(u64, RgbImage)>,
}

impl Images {
    pub(crate) fn insert(&mut self, id: u64, purpose: Use, pixels: &image::RgbImage) {
        if purpose == Use::Avatar {
            return super::avatars::insert(id, pixels);
        }
        let width = pixels.width() as i32;
        let height = pixels.height() as i32;
        let image = RgbImage::new(pixels, width, height, ColorDepth::Rgb8).ok().map(|image| (id, image));
        if purpose == Use::Preview {
            self.previews.truncate(PREVIEWS_MAX.max(self.in_view.len()));
            image.into_iter().for_each(|image| self.previews.push_front(image));
        } else {
            self.viewed = image;
        }
    }

    /// Makes the preview with the id `known` available under `id` too, unless there is one already.
    pub(crate) fn share_preview(&mut self, known: u64, id: u64) {
        let find = |id| self.previews.iter().find(|(cached, _)| *cached == id).map(|(_, image)| image.clone());
        if let (Some(image), None) = (find(known), find(id)) {
            self.previews.push_front((id, image));
        }
    }

    /// The preview with this id, which then counts as used last.
    pub(crate) fn preview(&mut self, id: u64) -> Option<RgbImage> {
        self.in_view.insert(id);
        let found = self.previews.remove(self.previews.iter().position(|(known, _)| *known == id)?)?;
        self.previews.push_front(found.clone());
        Some(found.1)
    }
}

/// Draws an image so that it fills `rect`.
pub(crate) fn cover(image: &mut RgbImage, rect: Rect) {
    let (wide, high) = scales(image, rect);
    // FLTK would keep a second, larger copy with the image that it has drawn.
    draw(&mut image.copy(), rect, wide.max(high), (0, 0));
}

/// Draws an image `offset` pixels from the middle of `rect`, at `scale` times its pixels, and cuts off what does not fit.
pub(crate) fn draw(image: &mut RgbImage, rect: Rect, scale: f64, offset: (i32, i32)) {
    let scaled = |pixels: i32| (f64::from(pixels) * scale).ceil().max(1.0) as i32;
    let w = scaled(image.data_w());
    let h = scaled(image.data_h());
    image.scale(w, h, false, true);
    draw::push_clip(rect.x, rect.y, rect.w, rect.h);
    image.draw(rect.x + (rect.w - w) / 2 + offset.0, rect.y + (rect.h - h) / 2 + offset.1, w, h);
    draw::pop_clip();
}

/// The scales at which an image has the width and the height of `rect`.
pub(crate) fn scales(image: &RgbImage, rect: Rect) -> (f64, f64) {
    (f64::from(rect.w) / f64::from(image.data_w()), f64::from(rect.h) / f64::from(image.data_h()))
}
