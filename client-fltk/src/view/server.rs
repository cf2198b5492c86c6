//! Page for entering a server address. It also shows local storage errors.

use std::cell::Cell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::{App, Msg, Page};
use client_core::link::{Link, Pin};
use fltk::enums::FrameType;
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::{Ui, canvas, language, show};
use crate::discovery::{CLUSTERS_MAX, Cluster};
use crate::look::paint::{self, Face, PLAIN, Rect, SMALL};
use crate::look::sizes;
use crate::strings::{self, Bilingual};

/// Distance from the top of the form to the text under its title.
const HEAD: i32 = 38;

/// Distance from the top of the field to its label above it, and to its error below it.
const ABOVE: i32 = 22;
const UNDER: i32 = 46;

/// Distance from the top of the button to the clusters that were found.
const FOUND: i32 = 84;

pub(super) struct Server {
    pub(super) group: Group,
    page: Widget,
    link: Field,
    send: Button,
    back: Button,
    language: Button,
    /// One for each cluster on the local network.
    found: [Button; CLUSTERS_MAX],
    chosen: Rc<Cell<Option<Pin>>>,
}

impl Server {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::NoBox);
        let chosen = Rc::new(Cell::new(None));
        let drawn = chosen.clone();
        let spoken = chosen.clone();
        let typed = chosen.clone();
        let page = canvas(ui, move |page, ui| draw(page, ui, drawn.get()));
        AccessibleText::add(ui, &page, Role::Heading, false, |app| {
            Some(
                if app.why_broken().is_some() { strings::STORAGE_HAS_FAILED } else { strings::ASK_FOR_LINK }
                    .to_string(),
            )
        });
        let wrong = move |app: &App| app.why_broken().map(str::to_owned).or_else(|| Some(under(app, spoken.get())));
        AccessibleText::add(ui, &page, Role::Status, true, wrong);
        let mut link = Field::new(ui, FieldKind::Line, "samira://HOST:PORT#PIN").named(strings::LINK.tr());
        let send = link.with_button(ui, Style::Primary, strings::CONNECT_TO_SERVER.tr(), Msg::Connect);
        let back = Button::new(ui, Style::Link, strings::BACK.tr(), || Msg::Back);
        let state = ui.clone();
        link.on_change(move |_, _| {
            typed.take();
            state.post(Msg::Tick);
        });
        let found = std::array::from_fn(|at| {
            let link = link.clone();
            let chosen = chosen.clone();
            Button::with_action(ui, Style::Row, "", move |_, ui| {
                let Some(Cluster { pin, address, .. }) = ui.clusters.borrow().get(at).cloned() else { return };
                link.set_value(&Link { addresses: vec![address], pin: Some(pin), code: None }.to_string());
                chosen.set(Some(pin));
            })
        });
        let language = language::menu_button(ui);
        super::end_group(&group);
        Self { group, page, link, send, back, language, found, chosen }
    }

    fn form(x: i32, y: i32, w: i32, h: i32) -> Rect {
        let width = (sizes::FORM + 40).min(w - 2 * sizes::PAD);
        let height = 420;
        Rect::new(x + (w - width) / 2, y + ((h - height) / 2).max(sizes::PAD), width, height)
    }

    pub(super) fn place(&mut self, ui: &Ui, x: i32, y: i32, w: i32, h: i32) {
        self.group.widget_resize(x, y, w, h);
        self.page.resize(x, y, w, h);
        let form = Self::form(x, y, w, h);
        // The button is below the error, however many lines that takes.
        let send = button_top(form, &under(&ui.app(), self.chosen.get()));
        self.link.place(form.x, field_top(form), form.w, sizes::FIELD + 2);
        self.send.resize(form.x, send, form.w, sizes::FIELD + 2);
        let back = self.back.text_width();
        self.back.resize(form.x + (form.w - back) / 2, send + 52, back, 30);
        self.language.resize(form.x + form.w - sizes::ICON_BUTTON, form.y - 2, sizes::ICON_BUTTON, sizes::ICON_BUTTON);
        let clusters = ui.clusters.borrow();
        for (at, button) in self.found.iter_mut().enumerate() {
            show(&mut **button, at < clusters.len());
            clusters.get(at).inspect(|it| button.set_text(&format!("{}  ·  {}", it.name, it.address.host)));
            button.resize(form.x, send + FOUND + 26 + at as i32 * 48, form.w, 44);
        }
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        let is_broken = app.page() == Page::Broken;
        self.link.set_wrong(app.server_error().is_some_and(|error| !error.is_empty()));
        self.link.shown(!is_broken);
        for (button, shown) in [(&mut self.send, !is_broken), (&mut self.back, !is_broken && app.is_started())] {
            show(&mut **button, shown);
        }
    }

    /// Empties the field, because a link may have a code.
    pub(super) fn forget(&mut self) {
        self.link.set_value("");
        self.chosen.take();
    }

    pub(super) fn focus(&mut self) {
        self.link.focus();
    }
}

/// Text below the field: the pin to compare for a cluster that was `chosen` from the list, or else an error.
fn under(app: &App, chosen: Option<Pin>) -> String {
    let error = app.server_error().unwrap_or_default().to_owned();
    let Some(pin) = chosen.filter(|_| error.is_empty()) else { return error };
    match Bilingual::from(strings::COMPARE_PIN) {
        Bilingual { text, english: Some(english) } => format!("{text}\n{english}\n{pin}"),
        Bilingual { text, english: None } => format!("{text}\n{pin}"),
    }
}

/// Top of the field, which moves down if the text above it takes more than three lines.
fn field_top(form: Rect) -> i32 {
    let head = paint::height_of_lines(strings::ASK_FOR_LINK.tr(), form.w, PLAIN).max(3 * sizes::LINE);
    form.y + HEAD + head + 6 + ABOVE
}

fn button_top(form: Rect, under: &str) -> i32 {
    field_top(form) + UNDER + paint::height_of_lines(under, form.w, SMALL).max(sizes::LINE) + 8
}

fn draw(page: &Widget, ui: &Ui, chosen: Option<Pin>) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(page);
    paint::fill(rect, palette.surface);
    let form = Server::form(rect.x, rect.y, rect.w, rect.h);
    let title = Face { bold: true, size: sizes::TITLE };
    paint::line("Samira", Rect::new(form.x, form.y, form.w, 32), title, palette.text);
    if let Some(why) = app.why_broken() {
        paint::lines(strings::STORAGE_HAS_FAILED.tr(), (form.x, form.y + 48), form.w, PLAIN, palette.text);
        let below = form.y + 48 + paint::height_of_lines(strings::STORAGE_HAS_FAILED.tr(), form.w, PLAIN) + sizes::LINE;
        paint::lines(why, (form.x, below), form.w, SMALL, palette.danger_text);
        return;
    }
    paint::lines(strings::ASK_FOR_LINK.tr(), (form.x, form.y + HEAD), form.w, PLAIN, palette.text_dim);
    let label = Rect::new(form.x, field_top(form) - ABOVE, form.w, 18);
    paint::label(strings::LINK_OR_ADDRESS.tr(), label, SMALL, palette.text_dim);
    let under = under(&app, chosen);
    paint::lines(
        &under,
        (form.x, field_top(form) + UNDER),
        form.w,
        SMALL,
        if chosen.is_some() { palette.warning_text } else { palette.danger_text },
    );
    if !ui.clusters.borrow().is_empty() {
        paint::line(
            strings::FOUND_ON_NETWORK.tr(),
            Rect { y: button_top(form, &under) + FOUND, ..label },
            paint::SMALL_BOLD,
            palette.text_dim,
        );
    }
}
