//! The panel for rooms and administration. It shows whatever [`form()`] describes: a few fields, a status and rows.

use client_core::old_app::files::missing_previews;
use client_core::old_app::panel::form::FormField;
use client_core::old_app::panel::state::Status;
use client_core::old_app::panel::{self, Input, RowKind, form};
use client_core::old_app::{App, Cmd, Msg};
use wasm_bindgen::JsCast;

use crate::browser::files::picture_url;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::field::{self, Field, Kind};
use crate::widgets::{self, Icon, Style, avatar, block, icon, icon_button, menu, paragraph, show_some, text};

/// A [`panel::Form`] without the inputs of its rows, so that it can be compared with the one before.
#[derive(Default, PartialEq)]
struct Form {
    title: String,
    room: Option<String>,
    is_nested: bool,
    fields: Vec<FormField>,
    status: Option<Status>,
    rows: Vec<Row>,
}

#[derive(Clone, PartialEq)]
struct Row {
    kind: RowKind,
    label: String,
    detail: String,
    is_enabled: bool,
}

impl Form {
    fn of(app: &App) -> Self {
        let Some(panel::Form { title, room, is_nested, fields, status, rows, .. }) = form(app) else {
            return Self::default();
        };
        let row = |panel::Row { kind, label, detail, msg }| Row { kind, label, detail, is_enabled: msg.is_some() };
        Self { title, room, is_nested, fields, status, rows: rows.into_iter().map(row).collect() }
    }
}

/// The screen on top of the panel, or nothing.
pub(crate) fn view(ui: Ui) -> AnyView {
    widgets::keyed(ui.memo(|app| form(app).map(|form| form.id).into_iter().collect()), move |_| screen(ui))
}

fn screen(ui: Ui) -> AnyView {
    let shown = ui.memo(Form::of);
    let is_search = ui.with(|app| matches!(app.panel.screen(), Some(panel::Screen::Search(_))));
    ui.on_command(move |cmd| {
        if *cmd != Cmd::FocusFirst {
            return;
        }
        // On a phone the keyboard would cover the rows, but a search begins with typing.
        if (widgets::is_touch() && !is_search) || !widgets::focus(".panel input, .panel .rows button") {
            widgets::focus(".panel h2");
        }
        // Typing replaces the previous search.
        let field = document().get_element_by_id("panel-filter").filter(|_| is_search);
        field.inspect(|field| field.unchecked_ref::<web_sys::HtmlInputElement>().select());
    });
    let missing = move |app: &App| missing_previews(app, &mut std::iter::empty(), &|id| picture_url(id).is_some());
    widgets::effect(move || {
        ui.track();
        ui.with(missing).into_iter().for_each(|msg| ui.post(msg));
    });
    let count = |of: fn(&Form) -> usize| Memo::new(move |_| (0..of(&shown.read()) as u64).collect());
    let fields = widgets::keyed(count(|form| form.fields.len()), move |at| text_field(ui, shown, at as usize));
    let rows = widgets::keyed(count(|form| form.rows.len()), move |at| {
        let at = at as usize;
        show_some(Memo::new(move |_| shown.read().rows.get(at).cloned()), move |one| row(ui, at, one))
    });
    let status = Memo::new(move |_| {
        let form = shown.read();
        let is_of_field = |status: &&Status| form.fields.iter().any(|field| Some(field.field) == status.field);
        form.status.as_ref().filter(|status| !is_of_field(status)).map(feedback)
    });
    let submit = move || match ui.with(|app| form(app).is_some_and(|form| form.submits)) {
        true => ui.post(Msg::Panel(Input::Submit)),
        false => _ = widgets::focus(".panel .rows button"),
    };
    // Enter submits a form of several fields only if it has a submit button.
    let default_button = html::button().attr("hidden", true).into_any();
    let content = vec![
        field::form("stack", submit, vec![fields, default_button]),
        field::result("panel-status".to_owned(), status),
        block("rows", vec![rows]),
    ];
    html::section()
        .class("panel")
        .attr("aria-labelledby", "panel-title")
        .on(ev::keydown, |event| menu::step_focus(&event, "input, .rows button"))
        .child(header(ui, shown))
        .child(html::div().class("scroll").attr("tabindex", "0").child(block("page", content)))
        .into_any()
}

fn feedback(status: &Status) -> (bool, String) {
    (!status.is_error, status.text.clone())
}

fn header(ui: Ui, shown: Memo<Form>) -> AnyView {
    let title = html::h2()
        .attr("id", "panel-title")
        .attr("tabindex", "-1")
        .child(widgets::show(move || shown.read().title.clone()));
    let room = show_some(Memo::new(move |_| shown.read().room.clone()), |room| text("subtitle", room));
    let is_nested = Memo::new(move |_| shown.read().is_nested);
    html::div()
        .class(move || if is_nested.get() { "header nested" } else { "header" })
        .child(icon_button(Icon::Back, strings::BACK, move |_| ui.post(Msg::Panel(Input::Back))))
        .child(block("titles", vec![title.into_any(), room]))
        .child(block(
            "wide-only",
            vec![icon_button(Icon::Close, strings::CLOSE, move |_| ui.post(Msg::Panel(Input::Close)))],
        ))
        .into_any()
}

fn text_field(ui: Ui, shown: Memo<Form>, at: usize) -> AnyView {
    let spec = Memo::new(move |_| shown.read().fields.get(at).map(|one| (one.field, one.label, one.hint)));
    show_some(spec, move |(which, label, hint)| {
        let (id, kind) = match which {
            panel::Field::Name => ("panel-name", Kind::Text),
            panel::Field::Username => ("panel-username", Kind::Text),
            panel::Field::Topic => ("panel-topic", Kind::Text),
            panel::Field::Status => ("panel-own-status", Kind::Text),
            panel::Field::Reason => ("panel-reason", Kind::Text),
            panel::Field::Password => ("panel-password", Kind::Password),
            panel::Field::Date => ("panel-date", Kind::Date),
            panel::Field::Start => ("panel-start", Kind::Text),
            panel::Field::End => ("panel-end", Kind::Text),
            panel::Field::Filter => ("panel-filter", Kind::Search),
            panel::Field::Uses => ("panel-uses", Kind::Number),
            panel::Field::Days => ("panel-days", Kind::Number),
        };
        let value = Memo::new(move |_| shown.read().fields.get(at).map(|one| one.value.clone()).unwrap_or_default());
        let error = Memo::new(move |_| shown.read().status.as_ref().filter(|it| it.field == Some(which)).map(feedback));
        let field = Field { id, label: if label.is_empty() { hint } else { label }, hint, kind };
        field.bound(value, error, move |text| ui.post(Msg::Panel(Input::Type(which, text))))
    })
}

fn row(ui: Ui, at: usize, Row { kind, label, detail, is_enabled }: Row) -> AnyView {
    let lines = |label: AnyView| {
        let detail = (!detail.is_empty()).then(|| text("detail", &detail));
        block("lines", [label].into_iter().chain(detail).collect())
    };
    let plain = || lines(text("", &label));
    let chevron = || is_enabled.then(|| icon(Icon::Forward)).into_any();
    let (class, toggle, content) = match kind {
        RowKind::Heading => return html::h3().class("heading").child(label).into_any(),
        RowKind::Text { is_dim } => return paragraph(if is_dim { "about" } else { "statement" }, label),
        RowKind::Warning => return paragraph("warning", label),
        RowKind::Quote(quote) => {
            let figure = html::figure().class("quote").attr("dir", "auto").attr("aria-label", label);
            return figure.child(client_core::sanitize::plain(&quote).into_owned()).into_any();
        }
        RowKind::Portrait(picture) => {
            return block(
                "portrait",
                vec![avatar(&picture), widgets::name(&label, picture.is_bot()), paragraph("about", &detail)],
            );
        }
        RowKind::Qr(code) => return widgets::qr_code(&code, label),
        RowKind::Button { is_danger: true } => (Style::Danger.class(), None, vec![text("", &label)]),
        RowKind::Button { is_danger: false } => (Style::Primary.class(), None, vec![text("", &label)]),
        RowKind::Emoji(emoji) => {
            let picture =
                html::span().attr("role", "img").attr("aria-label", label.clone()).attr("title", label.clone());
            ("emoji", None, vec![picture.child(emoji).into_any()])
        }
        RowKind::Hit { text: found, matches } => {
            let (mut parts, mut done) = (Vec::new(), 0);
            for range in matches {
                parts.push(text("", &found[done..range.start]));
                done = range.end;
                parts.push(text("match", &found[range]));
            }
            parts.push(text("", &found[done..]));
            ("row", None, vec![block("lines", vec![text("detail", &label), block("snippet", parts)])])
        }
        RowKind::File(card) => ("row file", None, crate::conversation::files::listed(ui, &card)),
        RowKind::Cancel => (Style::Plain.class(), None, vec![text("", &label)]),
        RowKind::Link { is_danger } => {
            (if is_danger { "row action danger" } else { "row action" }, None, vec![plain()])
        }
        RowKind::Switch(is_on) => ("row", Some(("switch", is_on)), vec![plain(), text("switch", "")]),
        RowKind::Choice(is_on) => ("row", Some(("radio", is_on)), vec![text("radio", ""), plain()]),
        RowKind::Item { tag, is_alert } => {
            ("row", None, vec![plain(), text(if is_alert { "value alert" } else { "value" }, tag), chevron()])
        }
        RowKind::Entry { avatar: picture, tag, is_tag_action } => {
            let tag = text(if is_tag_action { "value pill" } else { "value" }, tag);
            ("row", None, vec![avatar(&picture), lines(widgets::name(&label, picture.is_bot())), tag])
        }
    };
    if !is_enabled {
        return block(class, content);
    }
    let choose = move |_| {
        if let Some(msg) = ui.with(|app| form(app)?.rows.into_iter().nth(at)?.msg) {
            ui.post(msg);
        }
    };
    html::button()
        .class(class)
        .attr("role", toggle.map(|(role, _)| role))
        .attr("aria-checked", toggle.map(|(_, is_on)| widgets::aria(is_on)))
        .on(ev::click, choose)
        .child(content)
        .into_any()
}
