//! Size, position and scale of the window, which are remembered and always fit the screen.

use std::cell::RefCell;

use fltk::app;
use fltk::prelude::*;
use fltk::window::Window;

use crate::look::paint::{PLAIN, Rect};
use crate::preferences::Preferences;

/// Minimum width and height of the window, below which its parts would overlap. It is as narrow as a phone, and fits on
/// the smallest desktop screens.
const MIN: (i32, i32) = (360, 400);

/// Initial size in pixels, if it fits on the screen.
const BEGIN: (i32, i32) = (1100, 720);

/// Pixels that a window manager adds to the width and height of a window.
const FRAME: (i32, i32) = (8, 40);

pub(super) struct Placement {
    window: Window,
    /// The text size, in percent, that is currently applied to the screens' scale factors.
    zoom: u32,
    /// The window's rectangle as it was last restored or saved. A new position is saved only if it differs from this,
    /// so that fitting the window to a small screen does not overwrite the user's choice.
    restored: Rect,
}

impl Placement {
    pub(super) fn new(window: &Window) -> Self {
        // Selecting a font makes FLTK open the display and read the system's scale factor.
        PLAIN.set();
        // Disable FLTK's own zoom shortcuts, which would grow the window beyond the screen.
        app::keyboard_screen_scaling(false);
        Self { window: window.clone(), zoom: 100, restored: Rect::default() }
    }

    /// Moves the window to its saved position, or else to the centre of the screen, and shrinks it if it does not fit.
    pub(super) fn restore(&mut self, preferences: &Preferences) {
        let factor = preferences.zoom() as f32 / std::mem::replace(&mut self.zoom, preferences.zoom()) as f32;
        let scales =
            Vec::from_iter((0..app::screen_count()).map(|screen| (screen, app::screen_scale(screen) * factor)));
        scales.iter().for_each(|&(screen, scale)| app::set_screen_scale(screen, scale));
        let saved =
            |scale: f32| preferences.frame.map(|frame| frame.map(|pixels| (f32::from(pixels) / scale).round() as i32));
        let is_on = |&(screen, scale): &(i32, f32)| {
            saved(scale).is_some_and(|[x, y, w, h]| work_area(screen).contains(x + w / 2, y + h / 2))
        };
        let (screen, scale) = scales.into_iter().find(is_on).unwrap_or((0, app::screen_scale(0)));
        let area = work_area(screen);
        let [x, y, w, h] = saved(scale).unwrap_or([
            area.x + (area.w - BEGIN.0) / 2,
            area.y + (area.h - BEGIN.1) / 2,
            BEGIN.0,
            BEGIN.1,
        ]);
        let [border, title] = [FRAME.0, FRAME.1].map(|pixels| (pixels as f32 / scale) as i32);
        let w = w.max(MIN.0).min(area.w - border);
        let h = h.max(MIN.1).min(area.h - title);
        self.window.size_range(MIN.0.min(w), MIN.1.min(h), 0, 0);
        self.window.set_screen_num(screen);
        self.window.resize(
            x.clamp(area.x, area.x + area.w - w),
            y.clamp(area.y + title * 3 / 4, area.y + area.h - h),
            w,
            h,
        );
        self.restored = Rect::of(&self.window);
    }

    /// Applies the text size if the user has changed it. Otherwise records the window's position in the preferences.
    pub(super) fn sync(&mut self, preferences: &RefCell<Preferences>) {
        let wanted = preferences.borrow().clone();
        if self.zoom != wanted.zoom() {
            // FLTK handles events during these calls, so the preferences must not be borrowed.
            if wanted.is_maximized {
                self.window.un_maximize();
            }
            self.restore(&wanted);
            if wanted.is_maximized {
                self.window.maximize();
            }
        } else if self.window.shown() && self.window.visible() {
            let Rect { x, y, w, h } = Rect::of(&self.window);
            let scale = app::screen_scale(self.window.screen_num());
            let mut preferences = preferences.borrow_mut();
            preferences.is_maximized = self.window.maximize_active();
            let is_moved = [x - self.restored.x, y - self.restored.y, w - self.restored.w, h - self.restored.h]
                .iter()
                .any(|by| by.abs() > 1);
            if !preferences.is_maximized && (is_moved || preferences.frame.is_none()) {
                self.restored = Rect::of(&self.window);
                preferences.frame = Some([x, y, w, h].map(|units| (units as f32 * scale).round() as i16));
            }
        }
    }
}

fn work_area(screen: i32) -> Rect {
    let (x, y, w, h) = app::screen_work_area(screen);
    Rect::new(x, y, w, h)
}
