//! A long press and a swipe in the direction of writing, for touch screens. iOS has no event for either.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use wasm_bindgen::JsCast;
use web_sys::{Element, Event, PointerEvent};

use crate::browser::listen;
use crate::leptos::prelude::*;
use crate::widgets::closest;

/// Time for which a finger has to rest. Android and iOS use the same.
const LONG_PRESS: Duration = Duration::from_millis(500);

/// Distance that a resting finger may drift, in CSS pixels.
const SLOP_PX: f64 = 10.0;

/// Width of the strip at the edge of the screen in which a swipe means Back, in CSS pixels.
const EDGE_PX: f64 = 24.0;

/// What a finger does on an element.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Gesture {
    /// It has rested at this point of the viewport.
    LongPress((f64, f64)),
    /// It is so many CSS pixels from where it came down, in the direction of writing.
    Swiping(f64),
    /// It was lifted at this distance. The distance is 0 if the browser has taken the touch over, for example to scroll.
    Swiped(f64),
}

/// The finger that is down.
struct Touch {
    target: Element,
    start: (f64, f64),
    timer: Option<TimeoutHandle>,
    is_swiping: bool,
}

type Handler = dyn Fn(&Element, Gesture);

struct Recognizer {
    touch: RefCell<Option<Touch>>,
    /// True if the last touch was a gesture, so that lifting the finger must not click.
    is_consumed: Cell<bool>,
    handle: Box<Handler>,
}

/// Calls `handle` for the gestures that begin on an element which matches `selector`, for the lifetime of the page. For
/// swipes, the element needs `touch-action: pan-y`.
pub(crate) fn attach(selector: &'static str, handle: impl Fn(&Element, Gesture) + 'static) {
    let recognizer =
        Rc::new(Recognizer { touch: RefCell::default(), is_consumed: Cell::new(false), handle: Box::new(handle) });
    let on = |name, method: fn(&Rc<Recognizer>, &PointerEvent, &str)| {
        let recognizer = Rc::clone(&recognizer);
        listen(&document(), name, move |event| {
            if let Some(event) = event.dyn_ref::<PointerEvent>().filter(|event| event.pointer_type() == "touch") {
                method(&recognizer, event, selector);
            }
        });
    };
    on("pointerdown", Recognizer::begin);
    on("pointermove", |recognizer, event, _| recognizer.follow(event));
    on("pointerup", |recognizer, event, _| recognizer.end(Some(event)));
    on("pointercancel", |recognizer, _, _| recognizer.end(None));
    listen(&document(), "touchend", move |event: Event| {
        if recognizer.is_consumed.take() && event.cancelable() {
            event.prevent_default();
        }
    });
}

fn point(event: &PointerEvent) -> (f64, f64) {
    (event.client_x().into(), event.client_y().into())
}

/// The distance of a point of the viewport from the edge at which lines begin, in CSS pixels.
fn from_leading_edge((x, _): (f64, f64)) -> f64 {
    if !i18n::is_rtl() {
        return x;
    }
    document().body().map_or(0.0, |body| f64::from(body.client_width())) - x
}

impl Touch {
    /// How far the finger has moved in the direction of writing, in CSS pixels.
    fn advance(&self, event: &PointerEvent) -> f64 {
        from_leading_edge(point(event)) - from_leading_edge(self.start)
    }
}

impl Recognizer {
    fn begin(self: &Rc<Self>, event: &PointerEvent, selector: &str) {
        // A second finger ends the gesture of the first.
        self.end(None);
        self.is_consumed.set(false);
        let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
        let is_wanted = |target: &Element| closest(target, selector).is_some();
        let Some(target) = target.filter(|target| event.is_primary() && is_wanted(target)) else { return };

        let recognizer = Rc::clone(self);
        let timer = set_timeout_with_handle(move || recognizer.report_long_press(), LONG_PRESS).ok();
        self.touch.replace(Some(Touch { target, start: point(event), timer, is_swiping: false }));
    }

    fn report_long_press(&self) {
        if let Some(touch) = self.touch.take() {
            self.is_consumed.set(true);
            (self.handle)(&touch.target, Gesture::LongPress(touch.start));
        }
    }

    fn follow(&self, event: &PointerEvent) {
        let Some(mut touch) = self.touch.take() else { return };
        let forward = touch.advance(event);
        let down = point(event).1 - touch.start.1;
        if !touch.is_swiping && forward.hypot(down) > SLOP_PX {
            touch.timer.take().inspect(TimeoutHandle::clear);
            let is_swipe = forward > 2.0 * down.abs() && from_leading_edge(touch.start) > EDGE_PX;
            if !is_swipe {
                return;
            }
            touch.is_swiping = true;
        }
        if touch.is_swiping {
            (self.handle)(&touch.target, Gesture::Swiping(forward.max(0.0)));
        }
        self.touch.replace(Some(touch));
    }

    /// Ends the touch. `lifted` is `None` if it was cancelled.
    fn end(&self, lifted: Option<&PointerEvent>) {
        let Some(touch) = self.touch.take() else { return };
        touch.timer.inspect(TimeoutHandle::clear);
        if touch.is_swiping {
            self.is_consumed.set(true);
            (self.handle)(&touch.target, Gesture::Swiped(lifted.map_or(0.0, |event| touch.advance(event))));
        }
    }
}
