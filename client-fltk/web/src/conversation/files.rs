//! Attachments: in a message, above the composer, and in the viewer.

use client_core::app::files::{self, Card, Media, Shape, StagedFile};
use client_core::app::{App, FileAction, Msg};
use wasm_bindgen_futures::spawn_local;

use super::file_actions::{PRESS_FILE, VIEW_PICTURE};
use super::player::{self, Source};
use crate::browser::files::{copy_picture, picture_url, settled};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, action, block, button, icon, icon_button, text};

/// Characters that are shown of a name before its extension. They take about four lines on a small phone.
const STEM_CHARS_MAX: usize = 56;

/// An attachment in a message. `preview` is the URL of its preview or poster, once that is loaded.
pub(super) fn card(card: &Card, preview: Option<&String>) -> AnyView {
    match (card.picture, &card.media) {
        (Some(picture), _) => picture_card(card, picture, preview),
        (None, Some(media)) => match &media.shape {
            Shape::Video { size, .. } => video_card(card, media, *size, preview),
            Shape::Audio { levels, is_voice } => audio_card(card, media, levels, *is_voice),
        },
        (None, None) => file_card(card),
    }
}

fn file_card(card: &Card) -> AnyView {
    let mut parts = vec![tile(card.icon), label(&card.name, &card.detail)];
    // A stray tap must not cancel a transfer, so that button does not cover the card.
    parts.extend(card_button(card, if card.button_icon() == Icon::Close { "verb" } else { "verb whole" }));
    parts.extend(progress(card));
    block("attachment file", parts)
}

fn picture_card(card: &Card, shown: files::Picture, preview: Option<&String>) -> AnyView {
    let mut content = vec![preview.map_or_else(|| file_name(&card.name), |url| picture(url, alt(card)))];
    if !card.description.is_empty() {
        let badge = html::span().class("pill alt").attr("aria-hidden", "true").attr("title", card.description.clone());
        content.push(badge.child(strings::DESCRIPTION_BADGE.tr()).into_any());
    }
    let mut parts = vec![action(VIEW_PICTURE, "thumbnail", content)];
    if card.has_status {
        parts.push(text("pill detail", &card.detail));
        parts.extend(card_button(card, "round"));
        parts.extend(progress(card));
    }
    let class = match shown.per_line {
        1 => "attachment visual",
        2 => "attachment visual half",
        _ => "attachment visual third",
    };
    sized(class, shown.size, parts)
}

fn video_card(card: &Card, media: &Media, size: (u32, u32), poster: Option<&String>) -> AnyView {
    let source = Source::File(media.id);
    let mut parts = vec![poster.map_or_else(|| file_name(&card.name), |url| picture(url, alt(card)))];
    parts.push(match media.duration_ms {
        _ if shows_status(card) => text("pill detail", &card.detail),
        Some(duration_ms) => text("pill", strings::duration(duration_ms)),
        None => text("pill", strings::VIDEO.tr()),
    });
    parts.extend(media_button(card, source));
    parts.extend(progress(card));
    let class = if card.is_opening() { "attachment visual video opening" } else { "attachment visual video" };
    sized(class, size, vec![player::player(source, media.duration_ms, parts)])
}

fn audio_card(card: &Card, media: &Media, levels: &[u8], is_voice: bool) -> AnyView {
    let source = Source::File(media.id);
    let mut lines = vec![if is_voice { text("sr-only", &card.name) } else { file_name(&card.name) }];
    lines.push(player::waveform(source, levels));
    let below = match shows_status(card) {
        true => vec![text("detail", &card.detail)],
        false => vec![player::time(media.duration_ms), player::speed()],
    };
    lines.push(block("below", below));
    let mut parts = Vec::from_iter(media_button(card, source));
    parts.push(block("track", lines));
    parts.extend(progress(card));
    let class = if card.is_opening() { "attachment audio opening" } else { "attachment audio" };
    block(class, vec![player::player(source, media.duration_ms, parts)])
}

/// Whether the detail of a card is worth showing. To the view model, a file that plays is a download like any other.
fn shows_status(card: &Card) -> bool {
    card.has_status && !card.is_opening()
}

/// The round button of audio or video: Play, or else what the state of its transfer offers.
fn media_button(card: &Card, source: Source<'_>) -> Option<AnyView> {
    if card.is_playable() || card.is_opening() {
        return Some(player::toggle(source));
    }
    card_button(card, "round").or_else(|| Some(block("round", vec![icon(card.icon)])))
}

/// The button of a card as an icon, if it has one.
fn card_button(card: &Card, class: &'static str) -> Option<AnyView> {
    let content = vec![icon(card.button_icon()), text("sr-only", card.button?)];
    Some(action(PRESS_FILE, class, content))
}

fn progress(card: &Card) -> Option<AnyView> {
    let percent = card.percent.filter(|_| shows_status(card))?;
    // Hide the bar from screen readers, because the detail text gives the same information.
    Some(html::progress().attr("max", "100").attr("value", percent.to_string()).attr("aria-hidden", "true").into_any())
}

/// A box that has its size before its picture is loaded, so that nothing moves then.
fn sized(class: &'static str, (width, height): (u32, u32), parts: Vec<AnyView>) -> AnyView {
    html::div()
        .class(class)
        .style(("--box-width", width.to_string()))
        .style(("--box-height", height.to_string()))
        .child(parts)
        .into_any()
}

/// The text that stands for a picture.
fn alt(card: &Card) -> &str {
    if card.description.is_empty() { &card.name } else { &card.description }
}

/// The symbol of a file's type, on the colour that office programs have made usual for it.
fn tile(symbol: Icon) -> AnyView {
    let class = match symbol {
        Icon::FileText => "tile blue",
        Icon::Table => "tile green",
        Icon::Slides | Icon::Package => "tile orange",
        Icon::Image | Icon::Video | Icon::Music | Icon::Microphone => "tile purple",
        _ => "tile",
    };
    block(class, vec![icon(symbol)])
}

/// The preview with this number once it is loaded, and until then a tile.
fn preview_or_tile(ui: Ui, preview: Option<u64>, symbol: Icon) -> AnyView {
    let url = ui.memo(move |_| picture_url(preview?));
    widgets::show(move || url.get().map_or_else(|| tile(symbol), |url| picture(&url, "")))
}

/// The contents of a panel row that lists an attachment. The row itself is the button.
pub(crate) fn listed(ui: Ui, card: &Card) -> Vec<AnyView> {
    let mut parts = vec![preview_or_tile(ui, card.thumbnail(), card.icon), label(&card.name, &card.detail)];
    if let Some(verb) = card.button.filter(|_| card.picture.is_none()) {
        parts.extend([icon(card.button_icon()), text("sr-only", verb)]);
    }
    parts
}

/// The contents of a cell in a grid of pictures. The cell itself is the button.
pub(crate) fn in_grid(ui: Ui, card: &Card) -> Vec<AnyView> {
    vec![preview_or_tile(ui, card.thumbnail(), card.icon), text("sr-only", alt(card))]
}

fn picture(url: &str, alt: &str) -> AnyView {
    html::img().attr("src", url.to_owned()).attr("alt", alt.to_owned()).into_any()
}

/// A name, which is shortened before its extension. The extension tells what opening the file would do.
fn file_name(name: &str) -> AnyView {
    let (stem, extension) = client_core::files::split_extension(name);
    let stem = match stem.char_indices().nth(STEM_CHARS_MAX) {
        Some((end, _)) => format!("{}…", stem[..end].trim_end()),
        None => stem.to_owned(),
    };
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
        let mut parts = Vec::from_iter(staged.into_iter().map(|file| staged_file(ui, file)));
        if let Some((is_on, _)) = ui.with(picture_choice).filter(|_| has_picture) {
            let check = html::input().attr("type", "checkbox").attr("checked", is_on);
            let check = check.on(ev::change, move |_| ui.post(FileAction::ToggleAsFiles)).into_any();
            let about = [text("if-off", strings::AS_PICTURES_ABOUT.tr()), text("if-on", strings::AS_FILES_ABOUT.tr())];
            parts.push(
                html::label()
                    .child(Vec::from_iter([check, text("", strings::SEND_AS_FILES.tr())].into_iter().chain(about)))
                    .into_any(),
            );
        }
        block("staged", parts)
    })
}

/// A picture is only a thumbnail. Other files show their name and detail.
fn staged_file(ui: Ui, file: StagedFile) -> AnyView {
    let source = file.source;
    let class = if file.describe.is_some() { "staged-file picture" } else { "staged-file" };
    let mut parts = vec![preview_or_tile(ui, file.preview, file.icon), label(&file.name, &file.detail)];
    if let Some(screen) = file.describe {
        let purpose = if file.is_described { strings::EDIT_DESCRIPTION.tr() } else { strings::DESCRIBE.tr() };
        let symbol = if file.is_described { Icon::Check } else { Icon::Plus };
        let describe = html::button()
            .attr("type", "button")
            .class(if file.is_described { "pill alt described" } else { "pill alt" })
            .attr("title", purpose)
            .on(ev::click, move |_| ui.post(screen.clone()))
            .child(vec![icon(symbol), text("", strings::DESCRIPTION_BADGE.tr()), text("sr-only", purpose)]);
        parts.push(describe.into_any());
    }
    parts.push(icon_button(Icon::Close, strings::REMOVE.tr(), move |_| ui.post(FileAction::Remove(source))));
    html::div().class(class).attr("title", strings::dotted([&*file.name, &file.detail])).child(parts).into_any()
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
            copied.set(if settled(written).await.is_ok() { strings::COPIED.tr() } else { strings::NOT_COPIED.tr() });
        });
    };
    let locate = widgets::show_some(ui.memo(|app| app.gallery().show_in_conversation().map(drop)), move |()| {
        let jump = move |_| ui.post_from(|app| app.gallery().show_in_conversation());
        icon_button(Icon::Chat, strings::SHOW_IN_CONVERSATION.tr(), jump)
    });
    let bar = block(
        "bar",
        vec![
            icon_button(Icon::Close, strings::CLOSE.tr(), move |_| close()),
            about,
            widgets::show(move || text("detail", copied.get())),
            locate,
            icon_button(Icon::Copy, strings::COPY_PICTURE.tr(), copy),
        ],
    );
    let step = |class, label, is_next| {
        let go = move |_| ui.post_from(|app| app.gallery().neighbour(is_next));
        widgets::show_some(ui.memo(move |app| app.gallery().neighbour(is_next).map(|_| label)), move |label| {
            block(class, vec![icon_button(Icon::Forward, label, go)])
        })
    };
    let description = ui.memo(|app| Some(app.gallery().viewed()?.description).filter(|text| !text.is_empty()));
    let shown = widgets::show_some(url, move |url| picture(&url, &description.get().unwrap_or_default()));
    let caption = widgets::show_some(description, |description| {
        // A long one scrolls, for which the keyboard must reach it.
        html::p().class("description").attr("dir", "auto").attr("tabindex", "0").child(description).into_any()
    });
    let dialog = html::dialog().node_ref(dialog).class("viewer").attr("aria-label", strings::VIEWER.tr());
    dialog
        // Pictures look best on black, in every theme.
        .attr("data-theme", "dark")
        .on(ev::close, move |_| close())
        .child(vec![
            bar,
            block("stage", vec![shown]),
            caption,
            step("previous", strings::PREVIOUS_PICTURE.tr(), false),
            step("next", strings::NEXT_PICTURE.tr(), true),
        ])
        .into_any()
}
