//! The panel for rooms and administration. It shows whatever [`App::form`] describes: a few fields, a status and rows.

use std::collections::HashMap;

use client_core::app::describe::Avatar;
use client_core::app::panel::{self, FormField, Hero, Input, RowKind, Status, Tone};
use client_core::app::{App, Screen};
use wasm_bindgen::JsCast;

use crate::browser::files::picture_url;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::strings;
use crate::ui::Ui;
use crate::welcome;
use crate::widgets::field::{self, Caption, Field, Kind};
use crate::widgets::{self, Icon, Style, avatar, block, icon, icon_button, menu, paragraph, show_some, text};

/// The rows at which the focus may begin. A filter is not what the user came for.
const FIRST_ROWS: &str = ".panel .rows button:not(.filter)";

/// A copy of [`panel::Form`] without the inputs that its rows post, so that it can be compared with the previous copy.
#[derive(Default, PartialEq)]
struct Form {
    title: String,
    room: Option<String>,
    is_nested: bool,
    hero: Option<Hero>,
    portrait: Option<Avatar>,
    lead: Option<String>,
    fields: Vec<FormField>,
    status: Option<Status>,
    rows: Vec<Row>,
    has_pinned_button: bool,
}

#[derive(Clone, PartialEq)]
struct Row {
    /// Identifies the row's element. A person or room keeps its key when the list changes, so that the focus or a click
    /// cannot land on somebody else.
    key: u64,
    kind: RowKind,
    symbol: Option<Icon>,
    label: String,
    detail: String,
    is_enabled: bool,
}

impl Form {
    fn of(app: &App) -> Self {
        let Some(panel::Form {
            title,
            room,
            is_nested,
            hero,
            portrait,
            lead,
            fields,
            status,
            rows,
            has_pinned_button,
            ..
        }) = app.form()
        else {
            return Self::default();
        };
        let keys = keys(&rows);
        let row = |(panel::Row { kind, icon, label, detail, press }, key)| Row {
            key,
            kind,
            symbol: icon,
            label,
            detail,
            is_enabled: press.is_some(),
        };
        Self {
            title,
            room,
            is_nested,
            hero,
            portrait,
            lead,
            fields,
            status,
            rows: rows.into_iter().zip(keys).map(row).collect(),
            has_pinned_button,
        }
    }

    fn field(&self, key: u64) -> Option<&FormField> {
        self.fields.iter().find(|shown| shown.field as u64 == key)
    }
}

/// Returns a key for each row. People and rooms are identified by their names. Other rows are identified by their
/// position, because their labels may change.
fn keys(rows: &[panel::Row]) -> Vec<u64> {
    let mut counts = HashMap::new();
    let mut keys = Vec::new();
    for row in rows {
        let name = if let RowKind::Entry { .. } = row.kind { row.label.as_str() } else { "" };
        let count = counts.entry(name).or_insert(0);
        *count += 1;
        keys.push(widgets::key_of(name, *count));
    }
    keys
}

/// The view of the panel's topmost screen, which is empty while the panel is closed.
pub(crate) fn view(ui: Ui) -> AnyView {
    widgets::keyed(ui.memo(|app| app.form().map(|form| form.id).into_iter().collect()), move |page| screen(ui, page))
}

/// Focuses the first field of the page on top, or else its first row.
pub(crate) fn focus(ui: Ui) {
    let is_search = ui.with(|app| matches!(app.panel().screen(), Some(Screen::Search(_))));
    // On a phone, focusing a field would open the keyboard over the rows. A search is the exception, because the user
    // starts by typing.
    let wants_rows = is_touch() && !is_search && !widgets::is_focus_on(".panel input");
    if wants_rows || !widgets::focus(&format!(".panel input, {FIRST_ROWS}")) {
        widgets::focus(".panel h2");
    }
    // Select the previous search text, so that typing replaces it.
    let field = document().get_element_by_id(input_of(panel::Field::Filter).0).filter(|_| is_search);
    field.inspect(|field| field.unchecked_ref::<web_sys::HtmlInputElement>().select());
}

/// The view of the panel's page with the id `page`.
fn screen(ui: Ui, page: u64) -> AnyView {
    let shown = ui.memo(Form::of);
    let missing = |app: &App| app.gallery().missing_previews(std::iter::empty(), |id| picture_url(id).is_some());
    widgets::effect(move || {
        ui.track();
        ui.with(missing).into_iter().for_each(|input| ui.post(input));
    });
    // The fields are keyed, so that the field in which the user is typing keeps its element when others are added or
    // removed.
    let field_keys = Memo::new(move |_| shown.read().fields.iter().map(|shown| shown.field as u64).collect());
    let fields = widgets::keyed(field_keys, move |key| text_field(ui, page, shown, key));
    let row_keys = Memo::new(move |_| shown.read().rows.iter().map(|row| row.key).collect());
    let rows = widgets::keyed(row_keys, move |key| {
        let found = Memo::new(move |_| shown.read().rows.iter().find(|row| row.key == key).cloned());
        show_some(found, move |found| row(ui, found))
    });
    let status = Memo::new(move |_| {
        let form = shown.read();
        let is_of_field = |status: &&Status| form.fields.iter().any(|field| Some(field.field) == status.field);
        form.status.as_ref().filter(|status| !is_of_field(status)).map(feedback)
    });
    // A hidden submit button is needed, because Enter submits a form with several fields only if it has one.
    let default_button = html::button().attr("hidden", true).into_any();
    let lead = show_some(Memo::new(move |_| shown.read().lead.clone()), |lead| text("form-lead", lead));
    let content = vec![
        show_some(Memo::new(move |_| shown.read().hero.clone()), welcome::hero),
        show_some(Memo::new(move |_| shown.read().portrait.clone()), |picture| {
            block("portrait", vec![avatar(&picture)])
        }),
        lead,
        field::form("stack", move || submit(ui, page), vec![fields, default_button]),
        field::result("panel-status".to_owned(), status),
        html::div()
            .class("rows")
            .attr("data-pins-button", move || shown.read().has_pinned_button)
            .child(rows)
            .into_any(),
    ];
    html::section()
        .class("panel")
        .attr("aria-labelledby", "panel-title")
        .on(ev::keydown, |event| menu::step_focus(&event, "input, .rows button"))
        .child(header(ui, shown))
        .child(html::div().class("scroll").attr("tabindex", "0").child(block("page", content)))
        .into_any()
}

/// Handles Enter in a field of the page with the id `page`.
fn submit(ui: Ui, page: u64) {
    let Some(form) = ui.with(App::form) else { return };
    if !form.submits {
        widgets::focus(FIRST_ROWS);
        return;
    }
    let fields = || form.fields.iter().map(|shown| shown.field);
    let focused = fields().find(|&field| widgets::is_focus_on(&format!("#{}", input_of(field).0)));
    if let Some(field) = focused.or_else(|| fields().next()) {
        ui.post(Input::Submit { page, field });
    }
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
        .child(icon_button(Icon::Back, strings::BACK.tr(), move |_| ui.post(Input::Back)))
        .child(block("titles", vec![title.into_any(), room]))
        .child(block("wide-only", vec![icon_button(Icon::Close, strings::CLOSE.tr(), move |_| ui.post(Input::Close))]))
        .into_any()
}

/// Returns the DOM id and the input type of the element for a field.
fn input_of(field: panel::Field) -> (&'static str, Kind) {
    match field {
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
        panel::Field::Description => ("panel-description", Kind::Text),
        panel::Field::Uses => ("panel-uses", Kind::Number),
        panel::Field::Days => ("panel-days", Kind::Number),
        panel::Field::Message => ("panel-message", Kind::Text),
        panel::Field::Url => ("panel-url", Kind::Text),
    }
}

fn text_field(ui: Ui, page: u64, shown: Memo<Form>, key: u64) -> AnyView {
    let spec = Memo::new(move |_| shown.read().field(key).map(|shown| (shown.field, shown.label, shown.hint)));
    show_some(spec, move |(field, label, hint)| {
        let (id, kind) = input_of(field);
        let value = Memo::new(move |_| shown.read().field(key).map(|shown| shown.value.clone()).unwrap_or_default());
        let error = Memo::new(move |_| shown.read().status.as_ref().filter(|it| it.field == Some(field)).map(feedback));
        let label = Caption::Translated(if label.is_empty() { hint } else { label });
        let input = Field { id, label, hint: Caption::Translated(hint), kind };
        input.bound(value, error, move |text| ui.post(Input::Type { page, field, text: text.into() }))
    })
}

fn row(ui: Ui, Row { key, kind, symbol, label, detail, is_enabled }: Row) -> AnyView {
    let lines = |label: AnyView| {
        let detail = (!detail.is_empty()).then(|| text("detail", &detail));
        block("lines", [label].into_iter().chain(detail).collect())
    };
    let plain = || lines(text("", &label));
    let leading = || symbol.map(widgets::leading).into_any();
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
        RowKind::Hit { sender, text: found, matches } => {
            let mut parts = Vec::new();
            let mut done = 0;
            for range in matches {
                parts.push(text("", &found[done..range.start]));
                done = range.end;
                parts.push(text("match", &found[range]));
            }
            parts.push(text("", &found[done..]));
            let lines = block("lines", vec![text("detail", &label), block("snippet", parts)]);
            ("row hit", None, vec![avatar(&sender), lines])
        }
        RowKind::File(card) => ("row file", None, crate::conversation::files::listed(ui, &card)),
        RowKind::Thumbnail(card) => ("cell", None, crate::conversation::files::in_grid(ui, &card)),
        RowKind::Chip(is_on) => {
            ("filter", Some(("checkbox", is_on)), symbol.map(icon).into_iter().chain([text("", &label)]).collect())
        }
        RowKind::Card { state, tone } => {
            let class = match tone {
                Tone::Good => "state good",
                Tone::Warning => "state doubtful",
                Tone::Bad => "state bad",
            };
            ("row boxed", None, vec![leading(), lines(text("name", &label)), text(class, state), chevron()])
        }
        RowKind::Cancel => (Style::Plain.class(), None, vec![text("", &label)]),
        RowKind::Link { is_danger } => {
            (if is_danger { "row action danger" } else { "row action" }, None, vec![leading(), plain()])
        }
        RowKind::Switch(is_on) => ("row", Some(("switch", is_on)), vec![plain(), text("switch", "")]),
        RowKind::Choice(is_on) => ("row", Some(("radio", is_on)), vec![text("radio", ""), plain()]),
        RowKind::Step { icon: symbol, is_done } => {
            ("row step", None, vec![welcome::step_mark(symbol, is_done), plain(), chevron()])
        }
        RowKind::Item { tag, is_alert } => (
            "row",
            None,
            vec![leading(), plain(), text(if is_alert { "value alert" } else { "value" }, tag), chevron()],
        ),
        RowKind::Entry { avatar: picture, tag, is_tag_action, is_alert } => {
            let tag = text(if is_tag_action { "value pill" } else { "value" }, tag);
            let class = if is_alert { "row urgent" } else { "row" };
            (class, None, vec![avatar(&picture), lines(widgets::name(&label, picture.is_bot())), tag])
        }
    };
    if !is_enabled {
        return block(class, content);
    }
    let choose = move |_| {
        ui.post_from(|app| {
            let mut rows = app.form()?.rows;
            let index = keys(&rows).into_iter().position(|other| other == key)?;
            rows.swap_remove(index).press
        });
    };
    html::button()
        .class(class)
        .attr("role", toggle.map(|(role, _)| role))
        .attr("aria-checked", toggle.map(|(_, is_on)| widgets::aria(is_on)))
        .on(ev::click, choose)
        .child(content)
        .into_any()
}
