//! Buttons of the window, in several styles.

use std::cell::{Cell, RefCell};
use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::{App, Menu, Msg};
use client_core::emoji::SkinTone;
use client_core::icon::Icon;
use fltk::app;
use fltk::button;
use fltk::draw;
use fltk::enums::{Cursor, Event, FrameType};
use fltk::prelude::*;

use super::accessibility::node_of;
use super::keys::{self, InList};
use super::pop_up::Choice;
use super::ui::{Accessible, NodeIds};
use super::{Ui, enable, repaint};
use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{sizes, toolkit};

/// Font of the label of the active tab.
pub(super) const TAB: Face = Face { bold: true, size: 11 };

/// Style in which a button is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// Main action of a page or bar.
    Primary,
    /// Action that deletes something.
    Danger,
    /// Any other action, drawn as a box.
    Plain,
    /// An action that floats above other content, drawn as a pill.
    Floating,
    /// A button that looks like a text link, and leads to another page.
    Link,
    /// A tab. The active one is highlighted.
    Tab(Icon),
    /// One of several options. The one that is chosen is highlighted.
    Choice,
    /// An icon. The label is its tooltip.
    Icon(Icon),
    /// An icon in a filled circle. The label is its tooltip.
    Round(Icon),
    /// Row of a card that leads to another page.
    Row,
    /// Row of a card with a switch.
    Switch,
    /// A small icon that leads to a section of the emoji picker. The label is its tooltip.
    Category(Icon),
    /// A hand in a skin tone, which is one of several options. The label is its tooltip.
    Tone(SkinTone),
    /// A bar across a page, with an icon and a heading before the label.
    Bar(Icon, &'static str),
    /// An area that another widget draws. The label is its tooltip.
    Area,
}

/// Button that is pressed by the mouse, by Space or by Enter.
#[derive(Clone)]
pub(super) struct Button {
    widget: button::Button,
    style: Rc<Cell<Style>>,
    badge: Rc<RefCell<Option<String>>>,
    /// Icon before the label of a row or a plain button.
    leading: Rc<Cell<Option<Icon>>>,
}

impl Button {
    /// Creates a button. `pressed` returns the message to post.
    pub(super) fn new<M: Into<Msg>>(ui: &Ui, style: Style, label: &str, pressed: impl Fn() -> M + 'static) -> Self {
        Self::with_action(ui, style, label, move |_, ui| ui.post(pressed()))
    }

    /// Creates a button whose message, if there is one, depends on the state at the time it is pressed.
    pub(super) fn with_state<M: Into<Msg>>(
        ui: &Ui,
        style: Style,
        label: &str,
        pressed: impl Fn(&App) -> Option<M> + 'static,
    ) -> Self {
        Self::with_action(ui, style, label, move |_, ui| {
            if let Some(msg) = pressed(&ui.app()) {
                ui.post(msg);
            }
        })
    }

    /// Creates a button that opens a menu below itself.
    pub(super) fn with_menu(ui: &Ui, icon: Icon, label: &str, menu: fn(&App) -> Option<Menu<Choice>>) -> Self {
        Self::with_action(ui, Style::Icon(icon), label, move |button, ui| {
            if let Some(menu) = menu(&ui.app()) {
                ui.pop_up((button.x(), button.y() + button.h() + 4), menu);
            }
        })
    }

    /// Creates a button that calls `pressed`, after which the window is updated.
    pub(super) fn with_action(
        ui: &Ui,
        style: Style,
        label: &str,
        pressed: impl Fn(&mut Button, &Ui) + 'static,
    ) -> Self {
        let mut button = Self {
            widget: button::Button::new(0, 0, 0, 0, None),
            style: Rc::new(style.into()),
            badge: Rc::default(),
            leading: Rc::default(),
        };
        button.set_text(label);
        button.set_frame(FrameType::NoBox);
        button.super_draw(false);
        let drawn = button.clone();
        let state = ui.clone();
        button.draw(move |_| draw(&drawn, &state));
        let mut own = button.clone();
        let state = ui.clone();
        button.set_callback(move |_| {
            pressed(&mut own, &state);
            state.post(Msg::Tick);
            state.flush();
        });
        button.super_handle_first(false);
        button.handle(move |button, event| {
            match event {
                Event::Enter => draw::set_cursor(Cursor::Hand),
                Event::Leave => draw::set_cursor(Cursor::Default),
                Event::Released if app::event_inside_widget(button) => button.do_callback(),
                Event::KeyDown if keys::in_form() == Some(InList::Open) && button.has_focus() => button.do_callback(),
                // Swallow these events, so that a click does not take the focus from the field in which the user is
                // typing.
                Event::Push | Event::Drag | Event::Released | Event::Focus | Event::Unfocus => {}
                _ => return false,
            }
            repaint(button);
            true
        });
        ui.add_accessible(&*button, button.clone());
        button
    }

    /// Puts an icon before the label of a row or a plain button.
    pub(super) fn set_icon(&self, icon: Icon) {
        self.leading.set(Some(icon));
    }

    pub(super) fn set_style(&self, style: Style) {
        self.style.set(style);
    }

    pub(super) fn set_text(&mut self, label: &str) {
        if self.label() != label {
            toolkit::label(&mut self.widget, label);
            if let Style::Icon(_) | Style::Round(_) | Style::Category(_) | Style::Tone(_) | Style::Area =
                self.style.get()
            {
                toolkit::tooltip(&mut self.widget, label);
            }
        }
    }

    /// Sets the badge at the corner of the icon, which shows a count. `None` hides the badge.
    pub(super) fn set_badge(&self, count: Option<String>) {
        self.badge.replace(count);
    }

    /// Sets whether the button is highlighted, or its switch is on.
    pub(super) fn set_chosen(&mut self, chosen: bool) {
        self.set_value(chosen);
    }

    /// Positions an icon button at `x`, centred vertically in the header whose top edge is `top`.
    pub(super) fn place_in_header(&mut self, x: i32, top: i32) {
        self.resize(x, top + (sizes::HEADER - sizes::ICON_BUTTON) / 2, sizes::ICON_BUTTON, sizes::ICON_BUTTON);
    }

    /// Sets whether the button can be pressed.
    pub(super) fn enable(&mut self, enabled: bool) {
        enable(&mut self.widget, enabled);
    }

    /// Width that the button needs for its text, in pixels.
    pub(super) fn text_width(&self) -> i32 {
        BOLD.width(&self.widget.label()).ceil() as i32 + 36 + self.leading.get().map_or(0, |_| sizes::ICON / 2)
    }
}

impl Deref for Button {
    type Target = button::Button;

    fn deref(&self) -> &Self::Target {
        &self.widget
    }
}

impl DerefMut for Button {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.widget
    }
}

impl Accessible for Button {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let button = &self.widget;
        let role = match self.style.get() {
            Style::Tab(_) | Style::Category(_) => Role::Tab,
            Style::Choice | Style::Tone(_) => Role::RadioButton,
            Style::Switch => Role::Switch,
            _ => Role::Button,
        };
        // Strip leading arrows from the label, so that screen readers do not read them out.
        let mut label = button.label().trim_start_matches(['↑', '↓', ' ']).to_owned();
        if let Some(count) = &*self.badge.borrow() {
            label.push_str(&format!(" ({count})"));
        }
        if let Style::Bar(_, heading) = self.style.get() {
            label = format!("{heading}: {label}");
        }
        let mut node = node_of(button, role, &label);
        match self.style.get() {
            Style::Tab(_) | Style::Category(_) => node.set_selected(button.value()),
            Style::Choice | Style::Tone(_) | Style::Switch => node.set_toggled(button.value().into()),
            _ => {}
        }
        if !button.active_r() {
            node.set_disabled();
        }
        node.add_action(Action::Click);
        if button.has_visible_focus() {
            node.add_action(Action::Focus);
        }
        nodes.push((ids.whole(), node));
    }

    fn act(&self, _: &Ui, _: Option<u64>, action: Action, _: Option<&str>) {
        let mut button = self.widget.clone();
        match action {
            Action::Click if button.active_r() && button.visible_r() => button.do_callback(),
            Action::Focus => drop(button.take_focus()),
            _ => {}
        }
    }
}

fn draw(Button { widget: button, style, badge, leading }: &Button, ui: &Ui) {
    let palette = ui.palette();
    let style = style.get();
    let rect = Rect::of(button);
    let inside = Rect { x: rect.x + sizes::GAP, w: rect.w - 2 * sizes::GAP, ..rect };
    let hover = app::belowmouse::<button::Button>().is_some_and(|below| below.is_same(button)) && button.active();
    let label = button.label();
    let active = button.active_r();
    let chosen = button.value();
    let tint = if chosen {
        palette.accent
    } else if hover {
        palette.text
    } else {
        palette.text_dim
    };
    match style {
        Style::Primary | Style::Danger => {
            let (ground, text) = match style {
                _ if !active => (palette.raised, palette.text_dim),
                Style::Danger => (palette.danger_fill, palette.on_fill),
                _ if hover => (palette.accent_hover, palette.on_fill),
                _ => (palette.accent_fill, palette.on_fill),
            };
            paint::rounded(rect, sizes::FIELD_RADIUS, ground);
            paint::centered_label(&label, inside, BOLD, text);
        }
        Style::Plain => {
            paint::rounded(rect, sizes::FIELD_RADIUS, if hover { palette.selected } else { palette.raised });
            paint::rounded_line(rect, sizes::FIELD_RADIUS, 1, palette.line);
            let mut words = inside;
            if let Some(icon) = leading.get() {
                paint::icon(
                    icon,
                    Rect { x: rect.x + sizes::GAP, w: sizes::ICON_INDENT, ..rect },
                    sizes::ICON,
                    palette.accent,
                );
                words = Rect { x: inside.x + sizes::ICON, w: inside.w - sizes::ICON, ..inside };
            }
            paint::centered_label(&label, words, PLAIN, if active { palette.text } else { palette.text_dim });
        }
        Style::Floating => {
            paint::boxed(rect, rect.h / 2, if hover { palette.selected } else { palette.panel }, palette.floating_edge);
            paint::centered(&label, rect, PLAIN, palette.text);
        }
        Style::Choice => {
            paint::rounded(rect, sizes::FIELD_RADIUS, if hover || chosen { palette.selected } else { palette.surface });
            let line = if chosen { palette.accent } else { palette.line };
            paint::rounded_line(rect, sizes::FIELD_RADIUS, 1, line);
            let (face, rgb) = if chosen { (BOLD, palette.text) } else { (PLAIN, palette.text_dim) };
            paint::centered_label(&label, inside, face, rgb);
        }
        Style::Icon(icon) => {
            if hover {
                paint::circle(rect.x, rect.y, rect.h, palette.selected);
            }
            paint::icon(icon, rect, 22, tint);
        }
        Style::Round(icon) => {
            paint::circle(rect.x, rect.y, rect.h, if chosen && active { palette.accent_fill } else { palette.raised });
            paint::icon(icon, rect, 22, if chosen && active { palette.on_fill } else { tint });
        }
        Style::Row | Style::Switch => {
            paint::rounded(rect, sizes::FIELD_RADIUS, if hover { palette.selected } else { palette.panel });
            let mut inner = Rect { x: rect.x + 12, w: rect.w - 24, ..rect };
            if let Some(icon) = leading.get() {
                paint::icon(icon, Rect { w: sizes::ICON, ..inner }, sizes::ICON, palette.text_dim);
                inner = Rect { x: inner.x + sizes::ICON_INDENT, w: inner.w - sizes::ICON_INDENT, ..inner };
            }
            paint::label(&label, Rect { w: inner.w - sizes::SWITCH, ..inner }, PLAIN, palette.text);
            if style == Style::Switch {
                paint::switch(inner, chosen, palette);
            } else {
                paint::icon(Icon::Forward, Rect { x: inner.x + inner.w - 14, w: 18, ..rect }, 18, palette.text_dim);
            }
        }
        Style::Category(icon) => {
            if hover || chosen {
                paint::rounded(rect, sizes::FIELD_RADIUS, palette.selected);
            }
            paint::icon(icon, rect, 20, tint);
        }
        Style::Tone(tone) => {
            if hover || chosen {
                let edge = if chosen { palette.accent } else { palette.selected };
                paint::boxed(rect, sizes::FIELD_RADIUS, palette.selected, edge);
            }
            paint::centered(&tone.apply("✋"), rect, PLAIN, palette.text);
        }
        Style::Bar(icon, heading) => {
            paint::fill(rect, if hover { palette.raised } else { palette.panel });
            paint::horizontal(rect.x, rect.y + rect.h - 1, rect.w, palette.line);
            paint::icon(icon, Rect { x: rect.x + 20, w: sizes::AVATAR, ..rect }, 18, palette.accent);
            let line = Rect::new(rect.x + 68, rect.y + rect.h / 2 - 17, rect.w - 88, 17);
            paint::line(heading, line, SMALL_BOLD, palette.accent);
            paint::line(&label, line.moved(0, line.h), SMALL, palette.text);
        }
        Style::Area => {}
        Style::Link => paint::centered_label(&label, rect, if hover { BOLD } else { PLAIN }, palette.accent),
        Style::Tab(icon) => {
            paint::icon(icon, Rect { y: rect.y + 8, h: 24, ..rect }, 22, tint);
            paint::centered_label(&label, Rect { y: rect.y + 33, h: 16, ..rect }, Face { bold: chosen, ..TAB }, tint);
        }
    }
    if let Some(count) = &*badge.borrow() {
        paint::badge(
            (palette.accent_fill, palette.on_fill),
            count,
            rect.x + (rect.w / 2 + 28).min(rect.w + 6),
            rect.y + 2,
        );
    }
    if button.has_focus() {
        let rgb = if matches!(style, Style::Primary | Style::Danger) { palette.on_fill } else { palette.accent };
        paint::rounded_line(rect.inset(2), sizes::FIELD_RADIUS, 1, rgb);
    }
}
