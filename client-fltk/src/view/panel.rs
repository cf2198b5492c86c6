//! The panel for rooms and administration. It draws whatever a [`Form`] describes: a header, a few fields, a status, and [`rows`].

mod guide;
mod paint;
mod places;
mod rows;

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::Screen;
use client_core::app::describe::Avatar;
use client_core::app::panel::{self, FIELDS_MAX, Form, Input, Status};
use client_core::icon::Icon;
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::keys::{self, InSearch};
use super::{Ui, canvas, is_narrow, show};
use crate::look::paint::{
    Face, Rect, SMALL, SMALL_BOLD, fill, height_of_lines, horizontal, label, line, lines, portrait,
};
use crate::look::{avatars, sizes};
use crate::strings;
use rows::Rows;

const LEAD: Face = Face { bold: true, size: 16 };

/// Distance between the edge of the panel and its content.
const MARGIN: i32 = 16;

/// Height of the label above a field.
const LABEL: i32 = 26;

pub(super) struct Panel {
    pub(super) group: Group,
    top: Widget,
    fields: [Field; FIELDS_MAX],
    rows: Rows,
    back: Button,
    close: Button,
    layout: Rc<RefCell<Layout>>,
    /// Id of the page that [`Panel::focus`] was last called for.
    focused_page: Option<u64>,
}

/// What is shown above the rows, as of the last sync.
#[derive(Default)]
struct Layout {
    /// Id of the page, at which the inputs of its fields are aimed.
    page: u64,
    title: String,
    title_rect: Rect,
    /// Name of the room, shown below the title while the panel covers that room.
    room: Option<String>,
    hero: Option<guide::HeroLayout>,
    /// The large avatar above the fields, and its top left corner.
    portrait: Option<(Avatar, (i32, i32))>,
    lead: Option<(String, Rect)>,
    /// Each field with its label, and the place of that.
    fields: Vec<(panel::Field, &'static str, Rect)>,
    status: Option<(Status, Rect)>,
    submits: bool,
}

impl Panel {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let layout = Rc::new(RefCell::new(Layout::default()));
        let drawn = Rc::clone(&layout);
        let top = canvas(ui, move |top, ui| draw(top, &drawn.borrow(), ui));
        AccessibleText::add(ui, &top, Role::Heading, false, |app| app.panel().title(app.cx()));
        // Focus is in the field below, so a question such as "Alert 84 people now?" would otherwise go unheard.
        let read = Rc::clone(&layout);
        AccessibleText::add(ui, &top, Role::Paragraph, true, move |_| Some(read.borrow().lead.as_ref()?.0.clone()));
        let read = Rc::clone(&layout);
        AccessibleText::add(ui, &top, Role::Status, true, move |_| Some(read.borrow().status.as_ref()?.0.text.clone()));
        let mut fields: [Field; FIELDS_MAX] = std::array::from_fn(|_| Field::new(ui, FieldKind::Line, ""));
        let rows = Rows::new(ui);
        for at in 0..FIELDS_MAX {
            let posted = ui.clone();
            let shown = Rc::clone(&layout);
            fields[at].on_change(move |text, _| {
                let shown = shown.borrow();
                if let Some(&(field, ..)) = shown.fields.get(at) {
                    posted.post(Input::Type { page: shown.page, field, text: text.into() });
                }
            });
            let ui = ui.clone();
            let layout = Rc::clone(&layout);
            let rows = rows.clone();
            let next = fields.get(at + 1).cloned();
            fields[at].on_event(move |_, event| {
                let Some(key) = keys::in_search().filter(|_| event == Event::KeyDown) else { return false };
                let layout = layout.borrow();
                let Some(&(field, ..)) = layout.fields.get(at) else { return false };
                match (key, &next) {
                    (InSearch::First, _) if layout.submits => ui.post(Input::Submit { page: layout.page, field }),
                    (InSearch::List, Some(next)) if at + 1 < layout.fields.len() => next.focus(),
                    _ => rows.clone().focus(),
                }
                true
            });
        }
        let back = Button::new(ui, Style::Icon(Icon::Back), strings::BACK.tr(), || Input::Back);
        let close = Button::new(ui, Style::Icon(Icon::Close), strings::CLOSE_PANEL.tr(), || Input::Close);
        super::end_group(&group);
        Self { group, top, fields, rows, back, close, layout, focused_page: None }
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let Some(Form {
            id,
            title,
            room,
            is_nested,
            hero,
            portrait,
            lead,
            fields,
            submits,
            status,
            rows,
            has_pinned_button,
        }) = ui.app().form()
        else {
            return;
        };
        let missing = ui.app().gallery().missing_previews(std::iter::empty(), |id| ui.images().preview(id).is_some());
        missing.into_iter().for_each(|msg| ui.post(msg));
        self.group.set_color(ui.palette().surface.into());
        let Rect { x, y, w, h } = Rect::of(&self.group);
        let is_narrow = self.group.window().is_some_and(|window| is_narrow(window.w()));
        let has_back = is_nested || is_narrow;
        let has_close = !is_narrow;
        self.back.place_in_header(x + 10, y);
        self.close.place_in_header(x + w - 10 - sizes::ICON_BUTTON, y);
        show(&mut *self.back, has_back);
        show(&mut *self.close, has_close);
        let from = x + if has_back { 54 } else { MARGIN };
        let to = x + w - if has_close { 54 } else { MARGIN };
        let title_rect = Rect::new(from, y, to - from, sizes::HEADER);
        let room = room.filter(|_| self.group.window().is_some_and(|window| window.w() < sizes::WIDE_WITH_PANEL));
        let typed_in = self.focused_field().filter(|_| self.layout.borrow().page == id);
        let mut layout = Layout { page: id, title, title_rect, room, submits, ..Layout::default() };

        let width = places::column_width(&rows, w) - 2 * MARGIN;
        let left = x + (w - width) / 2;
        let mut top = y + sizes::HEADER + 12;
        if let Some(hero) = hero.filter(|_| h >= guide::PANEL_HEIGHT_MIN) {
            top = layout.hero.insert(guide::HeroLayout::new(hero, Rect::new(left, top, width, 0))).bottom();
        }
        if let Some(avatar) = portrait.filter(|_| h >= guide::PANEL_HEIGHT_MIN) {
            layout.portrait = Some((avatar, (x + (w - avatars::SIDE) / 2, top)));
            top += avatars::SIDE + 12;
        }
        if let Some(lead) = lead {
            let rect = Rect::new(left, top, width, height_of_lines(&lead, width, LEAD));
            top += rect.h + 12;
            layout.lead = Some((lead, rect));
        }
        let wrong = status.as_ref().and_then(|status| status.field);
        let mut status = status;
        let mut place_status = |top: &mut i32| {
            let status = status.take()?;
            let rect = Rect::new(left, *top - 4, width, height_of_lines(&status.text, width, SMALL));
            *top += rect.h;
            Some((status, rect))
        };
        for (at, widget) in self.fields.iter_mut().enumerate() {
            widget.shown(at < fields.len());
            let Some(field) = fields.get(at) else { continue };
            let label = Rect::new(left, top, width, if field.label.is_empty() { 0 } else { LABEL });
            widget.place(left, top + label.h, width, sizes::FIELD);
            widget.set_name(field.label);
            widget.hint(field.hint);
            widget.conceal(field.field == panel::Field::Password);
            widget.set_value(&field.value);
            widget.set_wrong(wrong == Some(field.field));
            layout.fields.push((field.field, field.label, label));
            top += label.h + sizes::FIELD + if label.h > 0 { 12 } else { 8 };
            if wrong == Some(field.field) {
                layout.status = place_status(&mut top);
            }
        }
        // One line is always kept free, so that a result does not move the rows under the pointer.
        let reserved = top + sizes::LINE;
        layout.status = layout.status.or_else(|| place_status(&mut top));
        top = top.max(reserved);
        self.top.resize(x, y, w, top - y);
        self.rows.sync(id, rows, has_pinned_button, Rect::new(x, top, w, (y + h - top).max(0)));
        *self.layout.borrow_mut() = layout;
        // A page may add or remove fields while the user types, so that another widget shows the same field.
        if let Some(typed_in) = typed_in.filter(|&field| self.focused_field() != Some(field)) {
            match fields.iter().position(|field| field.field == typed_in) {
                Some(at) => self.fields[at].focus(),
                None => self.focus_first(),
            }
        }
    }

    /// Gives the page focus. A user who is typing in it stays in that field.
    pub(super) fn focus(&mut self, ui: &Ui) {
        let page = self.layout.borrow().page;
        let is_new_page = self.focused_page.replace(page) != Some(page);
        if is_new_page || self.focused_field().is_none() {
            self.focus_first();
        }
        // A search opens with the previous text. On any other page, the text is what the user has just typed ahead.
        if matches!(ui.app().panel().screen(), Some(Screen::Search(_))) {
            self.fields[0].select_all();
        }
    }

    /// Focuses the first field, or else the rows.
    fn focus_first(&mut self) {
        if self.layout.borrow().fields.is_empty() { self.rows.focus() } else { self.fields[0].focus() }
    }

    fn focused_field(&self) -> Option<panel::Field> {
        let at = self.fields.iter().position(Field::has_focus)?;
        self.layout.borrow().fields.get(at).map(|&(field, ..)| field)
    }
}

fn draw(top: &Widget, layout: &Layout, ui: &Ui) {
    let palette = ui.palette();
    let rect = Rect::of(top);
    fill(rect, palette.surface);
    horizontal(rect.x, rect.y + sizes::HEADER - 1, rect.w, palette.line);
    let mut title_rect = layout.title_rect;
    if let Some(room) = &layout.room {
        title_rect = Rect { y: title_rect.y + 8, h: 24, ..title_rect };
        line(room, Rect { y: title_rect.y + title_rect.h, h: 20, ..title_rect }, SMALL, palette.text_dim);
    }
    label(&layout.title, title_rect, Face { bold: true, size: 16 }, palette.text);
    if let Some(hero) = &layout.hero {
        hero.draw(palette);
    }
    if let Some((avatar, corner)) = &layout.portrait {
        portrait(avatar, *corner, avatars::SIDE, palette);
    }
    if let Some((lead, rect)) = &layout.lead {
        lines(lead, (rect.x, rect.y), rect.w, LEAD, palette.text);
    }
    for &(_, name, rect) in &layout.fields {
        label(name, Rect { y: rect.y - 3, h: LABEL, ..rect }, SMALL_BOLD, palette.text_dim);
    }
    if let Some((status, rect)) = &layout.status {
        let rgb = if status.is_error { palette.danger_text } else { palette.text_dim };
        lines(&status.text, (rect.x, rect.y), rect.w, SMALL, rgb);
    }
}
