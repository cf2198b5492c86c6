//! The decoded pictures of people and rooms. Any view may draw one, which is then loaded if it is missing.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};

use fltk::enums::ColorDepth;
use fltk::image::RgbImage;
use fltk::prelude::*;

/// Pixels on a side of the largest avatar that is drawn, at 100 % scale.
pub(crate) const SIDE: i32 = 72;

/// Avatars that are kept: more than fit into a window, and 2 MB at 100 % scale.
const KEPT_MAX: usize = 96;

#[derive(Default)]
struct Avatars {
    /// The one that was drawn last comes first.
    kept: VecDeque<(u64, RgbImage)>,
    /// Ids that were missing and have not arrived since, and those of them that were not yet asked for.
    awaited: BTreeSet<u64>,
    missing: Vec<u64>,
}

thread_local! {
    static AVATARS: RefCell<Avatars> = RefCell::default();
}

/// Keeps a picture, cut to a circle.
pub(crate) fn insert(id: u64, pixels: &image::RgbImage) {
    let side = pixels.width().min(pixels.height());
    let round = image::RgbaImage::from_fn(side, side, |x, y| {
        let [red, green, blue] = pixels[(x, y)].0;
        let radius = side as f32 / 2.0;
        let inside = radius - (x as f32 + 0.5 - radius).hypot(y as f32 + 0.5 - radius);
        [red, green, blue, (255.0 * inside) as u8].into()
    });
    let Ok(image) = RgbImage::new(&round, side as i32, side as i32, ColorDepth::Rgba8) else { return };
    AVATARS.with_borrow_mut(|all| {
        all.awaited.remove(&id);
        all.kept.truncate(KEPT_MAX - 1);
        all.kept.push_front((id, image));
    });
}

/// Draws a picture, and returns whether it is loaded.
pub(crate) fn draw(id: u64, (x, y): (i32, i32), side: i32) -> bool {
    AVATARS.with_borrow_mut(|all| {
        let Some((_, image)) = all.kept.iter().position(|(known, _)| *known == id).and_then(|at| all.kept.remove(at))
        else {
            if all.awaited.insert(id) {
                all.missing.push(id);
                fltk::app::awake();
            }
            return false;
        };
        // As in `images::cover`.
        let mut drawn = image.copy();
        drawn.scale(side, side, false, true);
        drawn.draw(x, y, side, side);
        all.kept.push_front((id, image));
        true
    })
}

/// Drops everything, because the requests were cancelled or the ids are those of another history.
pub(crate) fn clear() {
    AVATARS.take();
}

/// Ids of the pictures that views have lacked since the last call.
pub(crate) fn take_missing() -> Vec<u64> {
    AVATARS.with_borrow_mut(|all| std::mem::take(&mut all.missing))
}
