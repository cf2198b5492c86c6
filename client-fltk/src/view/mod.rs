//! Widgets of the window. Each view is created once, and its `sync` updates it from the state. Callbacks change nothing
//! themselves, but report what the user has done ([`Ui::post`]).
//!
//! [`shell`] has the [`window`], and chooses the page in it. [`server`], [`login`], [`sidebar`], [`chat`], [`viewer`],
//! [`panel`] and [`settings`] are its parts, made of [`button`] and [`field`]. [`emoji`], [`notice`], [`toast`],
//! [`dialog`] and [`menu`] lie above them, and [`pop_up`] has the content of a menu. [`timeline`] and [`list`] draw their
//! own rows. [`alarms`] has the top of the window during an alarm or an incoming call. [`keys`] says what each key
//! does, [`language`] offers the system's language, and [`accessibility`] describes everything to screen readers.

mod accessibility;
mod alarms;
mod banner;
mod beside;
mod button;
mod chat;
mod composer;
mod dialog;
mod emoji;
mod field;
pub(crate) mod file_dialog;
mod formatting_bar;
mod keys;
mod language;
mod list;
mod login;
mod menu;
mod notice;
mod panel;
mod pop_up;
mod question;
mod server;
mod settings;
pub(crate) mod shell;
mod sidebar;
mod timeline;
mod toast;
mod ui;
mod viewer;
mod welcome;
mod window;

use fltk::app;
use fltk::enums::{Damage, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

pub(crate) use self::ui::Ui;
use crate::look::sizes;

/// Shows or hides a widget. If nothing changes, nothing is drawn.
fn show<W: WidgetExt>(widget: &mut W, shown: bool) {
    if widget.visible() != shown {
        if shown { widget.show() } else { widget.hide() }
    }
}

/// Enables or disables a widget. If nothing changes, nothing is drawn.
fn enable<W: WidgetExt>(widget: &mut W, enabled: bool) {
    if widget.active() != enabled {
        if enabled {
            widget.activate()
        } else {
            widget.deactivate()
        }
        widget.redraw();
    }
}

/// Draws a widget again, with whatever is behind and in front of it.
fn repaint<W: WidgetExt>(widget: &W) {
    if let Some(mut window) = widget.window() {
        window.set_damage_area(Damage::All, widget.x(), widget.y(), widget.w(), widget.h());
    }
}

/// Begins a group, which takes all widgets that are created until it is ended.
fn begin_group(frame: FrameType) -> Group {
    let mut group = Group::new(0, 0, 0, 0, None);
    group.set_frame(frame);
    group
}

/// Ends a group whose owner places the children, so that FLTK does not resize them.
fn end_group(group: &Group) {
    group.end();
    group.resizable(&Widget::default());
}

/// Creates a widget that is only drawn.
fn canvas(ui: &Ui, draw: impl Fn(&Widget, &Ui) + 'static) -> Widget {
    let mut widget = Widget::new(0, 0, 0, 0, None);
    let ui = ui.clone();
    widget.draw(move |widget| draw(widget, &ui));
    widget
}

/// Left edge of the title in a page's header. A narrow window leaves space for the back button.
fn head_left(head: &Widget) -> i32 {
    let is_narrow = head.window().is_some_and(|window| is_narrow(window.w()));
    head.x() + if is_narrow { 56 } else { 20 }
}

/// Whether the window is too narrow to show the list and a conversation side by side.
fn is_narrow(width: i32) -> bool {
    width < sizes::WIDE
}

/// Divides `total` pixels among widgets in a line, which need these widths. They get the same width if that is enough for
/// each of them.
fn shared_widths(needed: &[i32], total: i32) -> Vec<i32> {
    let count = needed.len().max(1) as i32;
    if needed.iter().all(|&width| width <= total / count) {
        return vec![total / count; needed.len()];
    }
    let sum = needed.iter().sum::<i32>().max(1);
    let share = |&width: &i32| if sum <= total { width + (total - sum) / count } else { width * total / sum };
    needed.iter().map(share).collect()
}

/// Turns of the mouse wheel, positive downwards; `None` if it was not turned up or down.
fn wheel() -> Option<i32> {
    match app::event_dy() {
        app::MouseWheel::Up => Some(-1),
        app::MouseWheel::Down => Some(1),
        _ => None,
    }
}
