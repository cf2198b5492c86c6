//! Attachments: in a message, above the composer, and in the viewer.

use client_core::app::files::{self, Card, StagedFile};
use client_core::app::{App, FileAction, Msg};
use wasm_bindgen_futures::spawn_local;

use crate::browser::files::{copy_picture, picture_url, settled};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, action, block, button, icon, icon_button, text};

/// The `data-action` values of an attachment's buttons, which [`super::log`] handles like those of a row.
pub(super) const PRESS_FILE: &str = "file";
pub(super) const VIEW_PICTURE: &str = "picture";

/// An attachment in a message. `preview` is the URL of its preview, once that is loaded.
pub(super) fn card(card: &Card, preview: Option<&String>) -> AnyView {
    let mut bar =
        vec![icon(if card.media.is_some() { Icon::Play } else { Icon::Paperclip }), label(&card.name, &card.detail)];
    bar.extend(card.button.map(|label| action(PRESS_FILE, "verb", vec![text("", label)])));
    // Hide the progress bar from screen readers, because the detail text gives the same information.
    let progress = |percent: u8| {
        html::progress().attr("max", "100").attr("value", percent.to_string()).attr("aria-hidden", "true")
    };
    bar.extend(card.percent.map(|percent| progress(percent).into_any()));
    let Some(files::Picture { size: (width, height), per_line, .. }) = card.picture else {
        let player = card.media.map(|id| html::custom("samira-player").attr("data-id", id.to_string()).into_any());
        return block("attachment", player.into_iter().chain([block("bar", bar)]).collect());
    };
    // Reserve the picture's space with an empty canvas, which has the size of its attributes. An image has no size
    // until it is loaded.
    let space = html::canvas().attr("width", width.to_string()).attr("height", height.to_string()).into_any();
    let shown = preview.map_or_else(|| file_name(&card.name), |url| picture(url, &card.name));
    let mut parts = vec![action(VIEW_PICTURE, "thumbnail", vec![space, shown])];
    parts.extend(card.has_status.then(|| block("bar", bar)));
    block(
        match per_line {
            1 => "attachment picture",
            2 => "attachment picture half",
            _ => "attachment picture third",
        },
        parts,
    )
}

/// The contents of a panel row that lists an attachment. The row itself is the button.
pub(crate) fn listed(ui: Ui, card: &Card) -> Vec<AnyView> {
    let preview = card.picture.map(|picture| picture.preview);
    let thumbnail = widgets::show_some(ui.memo(move |_| picture_url(preview?)), |url| picture(&url, ""));
    let verb = card.button.filter(|_| preview.is_none()).map(|verb| text("value pill", verb));
    [thumbnail, label(&card.name, &card.detail)].into_iter().chain(verb).collect()
}

fn picture(url: &str, name: &str) -> AnyView {
    html::img().attr("src", url.to_owned()).attr("alt", name.to_owned()).into_any()
}

fn file_name(name: &str) -> AnyView {
    let (stem, extension) = client_core::files::split_extension(name);
    block("file-name", vec![text("", stem), text("extension", extension)])
}

fn label(name: &str, detail: &str) -> AnyView {
    block("file-label", vec![file_name(name), text("detail", detail)])
}

/// The list of attachments above the composer that are waiting to be sent.
pub(super) fn staged(ui: Ui) -> AnyView {
    let picture_choice = |app: &App| app.chat()?.composer.picture_choice(&app.model);
    let shown = ui.memo(move |app| {
        let staged = app.chat().map(|chat| chat.composer.staged(&app.model));
        (staged.unwrap_or_default(), picture_choice(app).is_some())
    });
    widgets::show(move || {
        let (staged, has_picture) = shown.get();
        let chip = |StagedFile { source, name, detail, preview }| {
            let remove = icon_button(Icon::Close, strings::REMOVE, move |_| ui.post(FileAction::Remove(source)));
            let thumbnail = widgets::show_some(ui.memo(move |_| picture_url(preview?)), |url| picture(&url, ""));
            block("staged-file", vec![thumbnail, label(&name, &detail), remove])
        };
        let mut parts: Vec<_> = staged.into_iter().map(chip).collect();
        if let Some((is_on, _)) = ui.with(picture_choice).filter(|_| has_picture) {
            let check = html::input().attr("type", "checkbox").attr("checked", is_on);
            let check = check.on(ev::change, move |_| ui.post(FileAction::ToggleAsFiles)).into_any();
            let about = [text("if-off", strings::AS_PICTURES_ABOUT), text("if-on", strings::AS_FILES_ABOUT)];
            parts.push(
                html::label()
                    .child(Vec::from_iter([check, text("", strings::SEND_AS_FILES)].into_iter().chain(about)))
                    .into_any(),
            );
        }
        block("staged", parts)
    })
}

/// The viewer. It is a modal `dialog`, so the browser keeps focus inside and returns it afterwards.
pub(crate) fn viewer(ui: Ui) -> AnyView {
    let viewed =
        ui.memo(|app| app.gallery().viewed().map(|card| (card.name, card.detail, card.button.unwrap_or_default())));
    let url = ui.memo(|app| {
        let picture = app.gallery().viewed()?.picture?;
        picture_url(picture.content).or_else(|| picture_url(picture.preview))
    });
    let dialog = NodeRef::<html::Dialog>::new();
    widgets::effect(move || match (viewed.read().is_some(), dialog.get()) {
        (true, Some(dialog)) if !dialog.open() => _ = dialog.show_modal(),
        (false, Some(dialog)) => dialog.close(),
        _ => {}
    });
    let close = move || ui.post_from(|app| app.gallery().viewed().map(|_| Msg::Back));
    let press = move || ui.post_from(|app| app.gallery().viewed().map(Card::press));
    let about = widgets::show(move || {
        let Some((name, detail, verb)) = viewed.get() else { return Vec::new() };
        Vec::from_iter(
            [label(&name, &detail)].into_iter().chain((!verb.is_empty()).then(|| button(Style::Plain, verb, press))),
        )
    });
    let copied = RwSignal::new("");
    widgets::effect(move || {
        url.track();
        copied.set("");
    });
    let copy = move |_| {
        let written = copy_picture();
        spawn_local(async move {
            copied.set(if settled(written).await.is_ok() { strings::CODE_COPIED } else { strings::NOT_COPIED });
        });
    };
    let bar = block(
        "bar",
        vec![
            icon_button(Icon::Close, strings::CLOSE, move |_| close()),
            about,
            widgets::show(move || text("detail", copied.get())),
            icon_button(Icon::Copy, strings::COPY_PICTURE, copy),
        ],
    );
    let step = |class, label, is_next| {
        let go = move |_| ui.post_from(|app| app.gallery().neighbour(is_next));
        widgets::show_some(ui.memo(move |app| app.gallery().neighbour(is_next).map(|_| label)), move |label| {
            block(class, vec![icon_button(Icon::Forward, label, go)])
        })
    };
    let shown = widgets::show(move || Vec::from_iter(url.get().map(|url| picture(&url, ""))));
    let dialog = html::dialog().node_ref(dialog).class("viewer").attr("aria-label", strings::VIEWER);
    dialog
        .on(ev::close, move |_| close())
        .child(vec![
            bar,
            block("stage", vec![shown]),
            step("previous", strings::PREVIOUS_PICTURE, false),
            step("next", strings::NEXT_PICTURE, true),
        ])
        .into_any()
}
