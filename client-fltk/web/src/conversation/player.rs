//! The controls for audio and video. `assets/player.js` handles and updates them, and finds them by their classes.

use std::fmt::Write as _;

use client_core::app::files::Shape;

use super::file_actions::PRESS_FILE;
use crate::browser::files::{stop_player, toggle_player};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html, svg};
use crate::strings;
use crate::widgets::{Icon, icon, icon_button, text};

/// Bars of a waveform. More would run together in a bubble on a small phone.
const BARS: usize = 40;

/// What a player plays.
#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    /// The file with this id, which is downloaded.
    File(u64),
    /// The recording in the composer, which has this blob URL.
    Recording(&'a str),
}

/// The element that holds the controls of one file.
pub(super) fn player(source: Source<'_>, duration_ms: Option<u64>, controls: Vec<AnyView>) -> AnyView {
    let (id, url) = match source {
        Source::File(id) => (id.to_string(), None),
        Source::Recording(url) => ("recording".to_owned(), Some(url.to_owned())),
    };
    html::custom("samira-player")
        .attr("data-id", id)
        .attr("data-url", url)
        .attr("data-duration-ms", duration_ms.map(|duration_ms| duration_ms.to_string()))
        .child(controls)
        .into_any()
}

/// The button that plays and pauses. Until the file is open, its click goes on to the view model.
pub(super) fn toggle(source: Source<'_>) -> AnyView {
    html::button()
        .class("toggle round")
        .attr("type", "button")
        .attr("tabindex", tab_index(source))
        .attr("data-action", PRESS_FILE)
        .attr("aria-label", strings::PLAY.tr())
        .attr("data-play", strings::PLAY.tr())
        .attr("data-pause", strings::PAUSE.tr())
        .child(vec![icon(Icon::Play), icon(Icon::Pause)])
        .into_any()
}

/// The bar into which `player.js` moves what plays while its message is not on the screen.
pub(crate) fn now_playing() -> AnyView {
    let toggle = html::button()
        .class("toggle round")
        .attr("aria-label", strings::PAUSE.tr())
        .attr("data-play", strings::PLAY.tr())
        .attr("data-pause", strings::PAUSE.tr())
        .on(ev::click, |_| toggle_player())
        .child(vec![icon(Icon::Play), icon(Icon::Pause)]);
    let stop = icon_button(Icon::Close, strings::STOP_PLAYING.tr(), |_| stop_player());
    html::section()
        .class("now-playing")
        .attr("aria-label", strings::NOW_PLAYING.tr())
        .child(vec![toggle.into_any(), text("name", ""), text("time", ""), stop])
        .into_any()
}

/// The slider that shows the loudness and the position. Without any loudness, it is a plain track.
pub(super) fn waveform(source: Source<'_>, levels: &[u8]) -> AnyView {
    let is_flat = levels.iter().all(|&level| level == 0);
    let path = if is_flat { format!("M0.5 0H{}.5", BARS - 1) } else { bars(levels) };
    let view_box = format!("0 -{} {BARS} {}", Shape::LEVEL_MAX, 2 * Shape::LEVEL_MAX);
    let layer = |class: &'static str| {
        svg::svg()
            .attr("class", class)
            .attr("viewBox", view_box.clone())
            .attr("preserveAspectRatio", "none")
            .attr("aria-hidden", "true")
            .child(svg::path().attr("d", path.clone()))
            .into_any()
    };
    html::div()
        .class(if is_flat { "waveform flat" } else { "waveform" })
        .attr("role", "slider")
        .attr("tabindex", tab_index(source))
        .attr("aria-label", strings::POSITION.tr())
        .attr("aria-valuenow", "0")
        .child(vec![layer("ahead"), layer("played")])
        .into_any()
}

/// The length of the file, or the position once playback has begun.
pub(super) fn time(duration_ms: Option<u64>) -> AnyView {
    text("time", duration_ms.map(strings::duration).unwrap_or_default())
}

/// The button that steps through the speeds.
pub(super) fn speed() -> AnyView {
    html::button()
        .class("speed")
        .attr("type", "button")
        .attr("tabindex", "-1")
        .attr("title", strings::SPEED.tr())
        .child(vec![text("sr-only", strings::SPEED.tr()), text("rate", "")])
        .into_any()
}

/// Tab skips the buttons of messages, whose menu has the same actions.
fn tab_index(source: Source<'_>) -> &'static str {
    match source {
        Source::File(_) => "-1",
        Source::Recording(_) => "0",
    }
}

/// An SVG path of [`BARS`] vertical lines around the x axis, which show the `levels`.
fn bars(levels: &[u8]) -> String {
    let mut path = String::new();
    for (bar, level) in Shape::bars(levels, BARS).enumerate() {
        // The extra tenth makes silence a dot. Browsers disagree about lines without any length.
        _ = write!(path, "M{bar}.5 -{level}V{level}.1");
    }
    path
}
