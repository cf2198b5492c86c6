//! The people in a call, each in a tile, and the screen that one of them shares.

use std::time::Duration;

use client_core::app::calls::{CallView, Tile};
use client_core::call::{ConnectionId, Source};
use web_sys::Element;

use crate::browser::calls::{is_speaking, show_own_camera, show_remote};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::widgets::{self, Icon, block, icon, show, show_some, text};

/// How often a tile checks whether its person is speaking.
const SPEECH_INTERVAL: Duration = Duration::from_millis(200);

/// A person in the call. It is `None` in the turn in which the tile is removed.
type Person = Memo<Option<Tile>>;

pub(super) fn view(call: Memo<Option<CallView>>) -> AnyView {
    let others = Memo::new(move |_| call.read().as_ref().map(|call| call.others.clone()).unwrap_or_default());
    let users = Memo::new(move |_| Vec::from_iter(others.read().iter().map(|tile| tile.user)));
    let tiles = widgets::keyed(users, move |user| {
        other_tile(Memo::new(move |_| others.read().iter().find(|tile| tile.user == user).cloned()))
    });

    // Until somebody else is there, the picture of the person or the room takes their place.
    let awaited = Memo::new(move |_| Some(call.read().as_ref().filter(|call| call.others.is_empty())?.avatar.clone()));
    let status = Memo::new(move |_| call.read().as_ref()?.status);
    let awaited = show_some(awaited, move |avatar| {
        // Screen readers get the status from the header.
        let status = html::p().attr("aria-hidden", "true").child(show_some(status, IntoAny::into_any));
        block("call-waiting", vec![widgets::avatar(&avatar), status.into_any()])
    });
    let own = own_tile(Memo::new(move |_| call.read().as_ref().map(|call| call.own.clone())));
    let tiles = html::div()
        .class("call-tiles")
        .attr("data-others", move || users.read().len().to_string())
        .child(vec![awaited, tiles, own]);

    let presenter = Memo::new(move |_| {
        let others = others.read();
        let presenter = others.iter().find(|tile| tile.sharing.screen)?;
        Some((presenter.connection?, presenter.name.clone()))
    });
    vec![show_some(presenter, |(connection, name)| presentation(connection, &name)), tiles.into_any()].into_any()
}

/// A video element, which is passed to `attach` once it exists.
pub(super) fn video(class: &'static str, attach: impl Fn(&Element) + 'static) -> AnyView {
    let video = NodeRef::<html::Video>::new();
    widgets::effect(move || _ = video.get().inspect(|video| attach(video)));
    html::video().node_ref(video).class(class).attr("aria-hidden", "true").into_any()
}

fn presentation(connection: ConnectionId, name: &str) -> AnyView {
    let frame = NodeRef::<html::Div>::new();
    let toggle_full_screen = move |_| match (document().fullscreen_element(), frame.get_untracked()) {
        (None, Some(frame)) => _ = frame.request_fullscreen(),
        (Some(_), _) | (None, None) => document().exit_fullscreen(),
    };
    let full_screen = document().fullscreen_enabled().then(|| {
        let button = html::button().attr("type", "button").class("icon-button").on(ev::click, toggle_full_screen);
        button
            .attr("aria-label", strings::FULL_SCREEN.tr())
            .attr("title", strings::FULL_SCREEN.tr())
            .child(icon(Icon::Maximize))
    });
    html::div()
        .node_ref(frame)
        .class("call-presentation")
        .child(video("call-screen", move |video| show_remote(video, connection, Source::Screen)))
        .child(block("call-label", vec![icon(Icon::Screen), text("", strings::is_presenting(name))]))
        .child(full_screen)
        .into_any()
}

fn other_tile(person: Person) -> AnyView {
    let connection = Memo::new(move |_| person.read().as_ref()?.connection);
    let camera = Memo::new(move |_| person.read().as_ref().filter(|tile| tile.sharing.camera)?.connection);
    let camera = show_some(camera, |connection| {
        video("call-camera", move |video| show_remote(video, connection, Source::Camera))
    });
    let problem = Memo::new(move |_| person.read().as_ref()?.problem);

    let is_heard = RwSignal::new(false);
    let poll = move || is_heard.set(connection.get_untracked().is_some_and(is_speaking));
    let timer = set_interval_with_handle(poll, SPEECH_INTERVAL).ok();
    on_cleanup(move || timer.into_iter().for_each(|timer| timer.clear()));
    // The last audio level stays in place when the packets stop.
    let is_speaking = Memo::new(move |_| is_heard.get() && problem.read().is_none());

    let problem = show_some(problem, |problem| text("call-problem", problem));
    html::div()
        .class("call-tile")
        .attr("data-user", move || person.read().as_ref().map(|tile| tile.name.clone()))
        .attr("data-is-speaking", move || is_speaking.get())
        .child(vec![portrait(person), camera, problem, label(person)])
        .into_any()
}

fn own_tile(person: Person) -> AnyView {
    let has_camera = Memo::new(move |_| person.read().as_ref().is_some_and(|tile| tile.sharing.camera));
    let camera = show(move || has_camera.get().then(|| video("call-preview", show_own_camera)));
    block("call-own", vec![portrait(person), camera, label(person)])
}

fn portrait(person: Person) -> AnyView {
    let avatar = Memo::new(move |_| person.read().as_ref().map(|tile| tile.avatar.clone()));
    show_some(avatar, |avatar| widgets::avatar(&avatar))
}

/// The name in the corner of a tile, with a mark if the person is muted.
fn label(person: Person) -> AnyView {
    let state = Memo::new(move |_| person.read().as_ref().map(|tile| (tile.name.clone(), tile.sharing.muted)));
    show_some(state, |(name, is_muted)| {
        let mark = html::span().class("call-muted").attr("role", "img").attr("aria-label", strings::IS_MUTED.tr());
        let mark = is_muted.then(|| mark.child(icon(Icon::MicrophoneOff)));
        block("call-label", vec![mark.into_any(), widgets::name(&name, false)])
    })
}
