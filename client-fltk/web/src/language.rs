//! The views about languages: the offer of the system's language, the login page's list, and English originals.

use client_core::app::Action;
use i18n::ENGLISH_TAG;

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{Icon, Style, block, button, icon, show, show_some, text};

/// The banner that offers the system's language, in that language and in English.
pub(crate) fn offer(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| app.device.languages.offer()), move |offer| {
        let language = offer.language;
        let sentences = vec![
            html::span().attr("lang", language.tag).attr("dir", "auto").child(language.offer).into_any(),
            original(Some(offer.english)),
        ];
        let accept = html::button()
            .attr("type", "button")
            .class(Style::Link.class())
            .attr("lang", language.tag)
            .on(ev::click, move |_| ui.post(Action::SetLanguage(offer.accept)))
            .child(language.accept);
        let keep_english = move || ui.post(Action::SetLanguage(offer.decline));
        let decline = button(Style::Link, strings::DECLINE_LANGUAGE.tr(), keep_english);
        let answers = block("answers", vec![accept.into_any(), decline]);
        block("banner info language-offer", vec![html::p().child(sentences).into_any(), answers])
    })
}

/// The list of languages on the login page. Its icon helps somebody who cannot read the page to find it.
pub(crate) fn selector(ui: Ui) -> AnyView {
    let options = ui.memo(|app| app.device.languages.options());
    let choose = move |event| {
        let name = event_target_value(&event);
        let chosen = options.get_untracked().into_iter().find(|option| option.choice.name() == name);
        if let Some(option) = chosen {
            ui.post(Action::SetLanguage(option.choice));
        }
    };
    let entries = show(move || {
        let entries = options.get().into_iter().map(|option| {
            let name = option.choice.name();
            html::option().attr("value", name).attr("selected", option.is_chosen).child(option.label).into_any()
        });
        entries.collect::<Vec<_>>()
    });
    // A `select` is as wide as its longest entry. So it lies invisibly on top of a text that has only the chosen one.
    let summary = ui.memo(|app| app.device.languages.summary());
    let shown = html::span().attr("aria-hidden", "true").child(show(move || text("", summary.get())));
    let list = html::select().attr("aria-label", strings::LANGUAGE.tr()).on(ev::change, choose).child(entries);
    block("language-selector", vec![icon(Icon::Globe), shown.into_any(), icon(Icon::Down), list.into_any()])
}

/// The English text that goes below a translation which nobody has reviewed, if there is one.
pub(crate) fn original(english: Option<String>) -> AnyView {
    let view = |english| html::span().class("original").attr("lang", ENGLISH_TAG).child(html::bdi().child(english));
    english.map(view).into_any()
}
