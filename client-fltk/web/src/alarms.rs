//! The banners of alarms, above everything else on the page. The styles are in `alarms.css`, and the sound and the
//! notifications in [`crate::browser::alarms`].
//!
//! Each text has a memo of its own, and the buttons are keyed. A change therefore touches only its own element, so that a
//! screen reader repeats nothing and the keyboard focus stays where it is.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use client_core::app::App;
use client_core::app::alarms::{AlarmBanner, BannerLink, Tone};
use client_core::sanitize;
use wasm_bindgen::prelude::*;
use web_sys::Element;

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::ui::Ui;
use crate::widgets::{self, block, icon, show, show_some, text};
use crate::{focus, strings};

#[wasm_bindgen(raw_module = "./alarms.js")]
extern "C" {
    #[wasm_bindgen(js_name = keepReachable)]
    fn keep_reachable(banners: &Element);
    fn uncover();
}

/// The banner with one key. It is `None` in the turn in which the banner is removed.
type Banner = Memo<Option<AlarmBanner>>;

pub(crate) fn view(ui: Ui) -> AnyView {
    let banners = ui.memo(App::alarm_banners);
    let keys = Memo::new(move |_| banners.read().iter().map(key_of).collect());
    let list = widgets::keyed(keys, move |key| {
        uncover();
        banner(ui, Memo::new(move |_| banners.read().iter().find(|banner| key_of(banner) == key).cloned()))
    });

    let section = NodeRef::<html::Section>::new();
    widgets::effect(move || _ = section.get().inspect(|section| keep_reachable(section)));
    // The banner that has come to the top is the one to answer.
    let top = Memo::new(move |_| banners.read().first().map(key_of));
    widgets::effect(move || {
        top.track();
        _ = section.get().inspect(|section| section.set_scroll_top(0));
    });
    html::section()
        .node_ref(section)
        .class("alarms")
        .attr("aria-label", strings::ALARMS.tr())
        .attr("hidden", move || keys.read().is_empty())
        .child(list)
        .into_any()
}

fn key_of(banner: &AlarmBanner) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(banner.id)
}

fn banner(ui: Ui, banner: Banner) -> AnyView {
    // The tone of a banner never changes.
    let tone = banner.read_untracked().as_ref().map_or(Tone::Ended, |banner| banner.tone);
    let class = match tone {
        Tone::Alarm => "alarm real",
        Tone::Drill => "alarm drill",
        Tone::Warning => "alarm unsent",
        Tone::Taken => "alarm ended taken",
        Tone::Ended => "alarm ended",
    };

    let heading = html::h2().child(icon(tone.icon())).child(part(banner, |banner| banner.heading.clone()));
    let words = part(banner, |banner| sanitize::plain(&banner.text).into_owned());
    let words = html::p().class("alarm-text").attr("dir", "auto").child(words);
    let announcement = html::div().attr("role", "alert").child(heading).child(words);
    let detail = html::p().class("alarm-detail").child(part(banner, |banner| banner.detail.clone()));
    // A long text scrolls, for which the keyboard must reach it.
    let summary = html::div().class("alarm-summary").attr("tabindex", "0").child(announcement).child(detail);
    let help = part(banner, |banner| sanitize::plain(&banner.help).into_owned());
    let help = html::p().class("alarm-help").attr("role", "alert").child(help).into_any();
    let status = part(banner, |banner| banner.status.clone());
    let status = html::p().class("alarm-status").attr("role", "status").child(status);

    let answers = buttons(banner, |banner| banner.answers.iter().map(|answer| answer.label).collect(), ui, answer);
    let links = buttons(banner, |banner| banner.links.iter().map(BannerLink::label).collect(), ui, link);
    block(
        class,
        vec![summary.into_any(), help, block("alarm-answers", answers), status.into_any(), block("alarm-links", links)],
    )
}

/// One text of a banner.
fn part(banner: Banner, read: fn(&AlarmBanner) -> String) -> AnyView {
    show_some(Memo::new(move |_| banner.read().as_ref().map(read).filter(|text| !text.is_empty())), IntoAny::into_any)
}

/// A row of buttons, which are identified by their labels.
fn buttons(
    banner: Banner,
    labels: fn(&AlarmBanner) -> Vec<&'static str>,
    ui: Ui,
    button: fn(Ui, Banner, &'static str) -> AnyView,
) -> Vec<AnyView> {
    let labels = Memo::new(move |_| banner.read().as_ref().map(labels).unwrap_or_default());
    let keys = Memo::new(move |_| labels.read().iter().map(|label| widgets::key_of(label, 0)).collect());
    vec![widgets::keyed(keys, move |key| {
        let label = labels.get_untracked().into_iter().find(|label| widgets::key_of(label, 0) == key);
        label.map(|label| button(ui, banner, label)).into_any()
    })]
}

fn answer(ui: Ui, banner: Banner, label: &'static str) -> AnyView {
    let answer = Memo::new(move |_| banner.read().as_ref()?.answers.iter().find(|it| it.label == label).copied());
    let is_chosen = Memo::new(move |_| answer.get().is_some_and(|answer| answer.is_chosen));
    let is_disabled = Memo::new(move |_| answer.get().is_none_or(|answer| !answer.is_enabled));
    let symbol = Memo::new(move |_| answer.get()?.icon);
    let is_call_for_help = answer.get_untracked().is_some_and(|answer| answer.is_call_for_help);
    html::button()
        .class(if is_call_for_help { "help" } else { "" })
        .attr("type", "button")
        .attr("aria-pressed", move || widgets::aria(is_chosen.get()))
        .attr("aria-disabled", move || widgets::aria(is_disabled.get()))
        .on(ev::click, move |_| ui.post_from(|_| answer.get_untracked().map(|answer| answer.input)))
        .child(show(move || symbol.get().map(icon)))
        .child(text("", label))
        .into_any()
}

fn link(ui: Ui, banner: Banner, label: &'static str) -> AnyView {
    let follow = move |_| {
        let links = banner.get_untracked().map(|banner| banner.links).unwrap_or_default();
        let Some(link) = links.into_iter().find(|link| link.label() == label) else { return };
        // The focus would be lost with the banner.
        if let BannerLink::Dismiss(_) = link {
            focus::top(ui);
        }
        ui.post(link);
    };
    html::button().attr("type", "button").on(ev::click, follow).child(label).into_any()
}
