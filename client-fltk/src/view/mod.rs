//! Widgets of the window. Each view is created once, and its `sync` updates it from the state. Callbacks change nothing
//! themselves, but report what the user has done ([`Ui::post`]).
//!
//! [`shell`] has the window, and chooses the page in it. [`server`], [`login`], [`sidebar`], [`chat`], [`viewer`], [`panel`] and
//! [`settings`] are its parts, made of [`button`] and [`field`]. [`timeline`] and [`list`] draw their own rows. [`keys`]
//! says what each key does, and [`accessibility`] describes everything to screen readers.

mod above_composer;
mod accessibility;
mod attention;
mod banner;
mod button;
mod chat;
mod composer;
mod field;
mod icon;
mod keys;
mod list;
mod login;
mod panel;
mod server;
mod settings;
pub(crate) mod shell;
mod sidebar;
mod timeline;
mod ui;
mod viewer;

use client_core::app::Msg;
use fltk::app;
use fltk::enums::FrameType;
use fltk::group::Group;
use fltk::menu::MenuButton;
use fltk::prelude::*;
use fltk::widget::Widget;

pub(crate) use self::ui::Ui;
use crate::look::{sizes, toolkit};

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
    head.x() + if is_narrow { 76 } else { 20 }
}

/// Whether the window is too narrow to show the list and a conversation side by side.
fn is_narrow(width: i32) -> bool {
    width < sizes::WIDE
}

/// Turns of the mouse wheel, positive downwards; `None` if it was not turned up or down.
fn wheel() -> Option<i32> {
    match app::event_dy() {
        app::MouseWheel::Up => Some(-1),
        app::MouseWheel::Down => Some(1),
        _ => None,
    }
}

/// Creates a menu that appears at the mouse.
fn menu() -> MenuButton {
    let mut menu = MenuButton::new(0, 0, 0, 0, None);
    // A menu with a frame would appear below its own place.
    menu.set_frame(FrameType::NoBox);
    menu.set_menu_frame(FrameType::BorderBox);
    menu.set_text_size(sizes::TEXT);
    fltk::app::set_menu_linespacing(14);
    menu.hide();
    menu
}

/// Shows a menu at the mouse, with groups of labels and messages. The state must not be borrowed.
fn pop_up(menu: &MenuButton, ui: &Ui, groups: Vec<Vec<(impl AsRef<str>, Msg)>>) {
    let (mut menu, palette, count) = (menu.clone(), ui.palette(), groups.len());
    menu.clear();
    menu.set_color(palette.raised.into());
    menu.set_text_color(palette.text.into());
    menu.set_selection_color(palette.accent_fill.into());
    for (at, group) in groups.into_iter().enumerate() {
        let mut items = group.into_iter().peekable();
        while let Some((label, msg)) = items.next() {
            let (ui, mut msg, has_divider) = (ui.clone(), Some(msg), items.peek().is_none() && at + 1 < count);
            let chosen = move || msg.take().into_iter().for_each(|msg| ui.post(msg));
            toolkit::add_to_menu(&mut menu, &format!("  {}    ", label.as_ref()), has_divider, chosen);
        }
    }
    if menu.size() > 1 {
        menu.popup();
    }
}
