//! A cache of the decoded avatars of people and rooms. When a view draws an avatar that is not in the cache, the event
//! loop loads it.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};

use fltk::enums::ColorDepth;
use fltk::image::RgbImage;
use fltk::prelude::*;

/// Side length of the largest avatar that is drawn, in pixels at 100 % scale.
pub(crate) const SIDE: i32 = 72;

/// Maximum number of cached avatars. This is more than fit in a window, and takes 2 MB at 100 % scale.
const KEPT_MAX: usize = 96;

#[derive(Default)]
struct Avatars {
    /// The cached avatars with their ids, most recently drawn first.
    kept: VecDeque<(u64, RgbImage)>,
    /// Ids of the avatars that a view has needed and that have not arrived yet.
    awaited: BTreeSet<u64>,
    /// The ids in `awaited` that have not been requested yet.
    missing: Vec<u64>,
}

thread_local! {
    static AVATARS: RefCell<Avatars> = RefCell::default();
}

/// Crops a picture to a circle and adds it to the cache, evicting the least recently drawn avatar if the cache is full.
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

/// Draws the avatar with this id and returns true. If it is not cached, schedules it for loading and returns false.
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
        // Scale a copy and not the cached image, as `images::cover` does.
        let mut drawn = image.copy();
        drawn.scale(side, side, false, true);
        drawn.draw(x, y, side, side);
        all.kept.push_front((id, image));
        true
    })
}

/// Empties the cache and forgets all pending loads. This is needed when their requests were cancelled, or when a
/// restore of the cluster has made the ids invalid.
pub(crate) fn clear() {
    AVATARS.take();
}

/// Returns the ids of the avatars that views have found missing since the last call.
pub(crate) fn take_missing() -> Vec<u64> {
    AVATARS.with_borrow_mut(|all| std::mem::take(&mut all.missing))
}
