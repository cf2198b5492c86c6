//! Installs the language and the region at the start, and stores the user's choice (docs/adr/0081-translations.md).

use client_core::app::{Action, App, LanguageChoice, Languages, Page, Screen, composer};
use i18n::{Catalogue, ENGLISH_TAG, Locale, Region};
use js_sys::{Array, Promise};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::files::{choose_text, save_text, settled};
use super::preferences;
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::{strings, widgets};

/// The context of the catalogue's entries with which the service worker words a push.
const PUSH_CONTEXT: &str = "push";

#[wasm_bindgen(raw_module = "./language.js")]
extern "C" {
    #[wasm_bindgen(js_name = wantedLanguages)]
    fn wanted_languages() -> Vec<String>;
    #[wasm_bindgen(js_name = fetchCatalogue)]
    fn fetch_catalogue(tag: &str) -> Promise;
    #[wasm_bindgen(js_name = fetchCatalogueAtStart)]
    fn fetch_catalogue_at_start(tag: &str) -> Promise;
    #[wasm_bindgen(js_name = has12HourClock)]
    fn has_12_hour_clock() -> bool;
    #[wasm_bindgen(js_name = isMonthFirst)]
    fn is_month_first() -> bool;
    fn separator(kind: &str) -> Option<String>;
    #[wasm_bindgen(js_name = tellServiceWorker)]
    fn tell_service_worker(tag: Option<&str>, push_templates: Array);
}

/// Installs the user's language and region. It must finish before any text is looked up.
///
/// A catalogue that is missing, damaged or slow to arrive gives English.
pub(crate) async fn install() -> Languages {
    let saved = preferences::get(preferences::LANGUAGE);
    let languages = Languages::new(catalogues::LANGUAGES, &wanted_languages(), saved.as_deref());
    let (bundled_tag, source) = match languages.shown() {
        LanguageChoice::English => (None, None),
        LanguageChoice::Bundled(tag) => (Some(tag), text_of(fetch_catalogue_at_start(tag)).await),
        LanguageChoice::File => (None, preferences::get(preferences::TRANSLATION_FILE)),
    };
    let catalogue = source.and_then(|source| Catalogue::parse(&source).ok());
    let tag = catalogue.as_ref().map_or(ENGLISH_TAG, Catalogue::language).to_owned();
    tell_service_worker(bundled_tag, catalogue.as_ref().map(push_templates).unwrap_or_default());
    i18n::install(Locale { catalogue, region: region() });

    let direction = if i18n::is_rtl() { "rtl" } else { "ltr" };
    if let Some(root) = document().document_element() {
        _ = root.set_attribute("lang", &tag);
        _ = root.set_attribute("dir", direction);
    }
    store_splash_texts(&tag);
    languages
}

async fn text_of(download: Promise) -> Option<String> {
    settled(download).await.ok()?.as_string()
}

fn push_templates(catalogue: &Catalogue) -> Array {
    let templates = catalogue.in_context(PUSH_CONTEXT);
    templates.map(|(english, translation)| Array::of2(&english.into(), &translation.text.into())).collect()
}

fn region() -> Region {
    let character = |kind| separator(kind)?.chars().next();
    Region {
        has_12_hour_clock: has_12_hour_clock(),
        is_month_first: is_month_first(),
        decimal_separator: character("decimal").unwrap_or(Region::NEUTRAL.decimal_separator),
        group_separator: character("group"),
    }
}

/// Leaves the texts for `main.js` that it shows if this module cannot run at a later start.
fn store_splash_texts(tag: &str) {
    if tag == ENGLISH_TAG {
        return preferences::remove(preferences::SPLASH_TEXTS);
    }
    let texts = serde_json::json!({
        "lang": tag,
        "unsupported": strings::UNSUPPORTED_BROWSER.tr(),
        "failed": strings::NOT_LOADED.tr(),
    });
    preferences::set(preferences::SPLASH_TEXTS, &texts.to_string());
}

/// Stores the user's choice. Returns whether a reload would show other texts.
fn save(ui: Ui, choice: LanguageChoice) -> bool {
    let is_stored = preferences::try_set(preferences::LANGUAGE, choice.name());
    // Choosing the shown language again may help too: its download may have failed, or the file may be a new one.
    let stays_english = choice == LanguageChoice::English && !ui.with(|app| app.device.languages.is_pending());
    if !is_stored && !stays_english {
        ui.post(Action::Notice(strings::LANGUAGE_NOT_STORED.to_string()));
    }
    is_stored && !stays_english
}

/// Whenever `is_wanted` is set, waits for the drafts to be stored and for a login to be answered, and then reloads the page.
///
/// If a reload would end a call, end the login on a shared computer or lose input, the language waits for the next start.
pub(crate) fn reload_on_request(ui: Ui, is_wanted: RwSignal<bool>, is_shared: RwSignal<bool>) {
    let is_logging_in = |app: &App| app.page() == Page::Login && !app.login_view().can_submit;
    let must_wait = ui.memo(move |app| app.is_saving_drafts() || is_logging_in(app));
    widgets::effect(move || {
        if !is_wanted.get() || must_wait.get() {
            return;
        }
        is_wanted.set(false);
        let has_shared_login = is_shared.get_untracked() && ui.with(|app| app.model.account.is_some());
        if !has_shared_login && !ui.with(|app| app.is_in_call() || app.would_lose_input()) {
            _ = window().location().reload();
        } else if !ui.with(|app| matches!(app.panel().screen(), Some(Screen::Language))) {
            // The list of languages says this itself.
            ui.post(Action::Notice(strings::LANGUAGE_AT_NEXT_START.to_string()));
        }
    });
}

/// Downloads the user's choice, stores it, and makes [`reload_on_request`] reload the page.
///
/// A language that cannot be downloaded is not stored, because the page would come back in English.
pub(crate) fn apply(ui: Ui, choice: LanguageChoice, wants_reload: RwSignal<bool>) {
    spawn_local(async move {
        let is_available = match choice {
            LanguageChoice::Bundled(tag) => text_of(fetch_catalogue(tag)).await.is_some(),
            LanguageChoice::English | LanguageChoice::File => true,
        };
        if ui.with(|app| app.device.languages.chosen()) != choice {
            // The user has chosen another language meanwhile.
            return;
        }
        if !is_available {
            ui.post(Action::KeepLanguage);
            ui.post(Action::Notice(strings::TRANSLATION_NOT_LOADED.to_string()));
        } else if save(ui, choice) {
            ui.post(composer::Input::Left);
            wants_reload.set(true);
        }
    });
}

/// Offers the PO file of a bundled language as a download.
pub(crate) fn save_translation(ui: Ui, tag: &'static str) {
    spawn_local(async move {
        match text_of(fetch_catalogue(tag)).await {
            // The names of gettext's files have an underscore where a tag has a hyphen.
            Some(source) => save_text(&source, &format!("{}.po", tag.replace('-', "_"))),
            None => ui.post(Action::Notice(strings::TRANSLATION_NOT_LOADED.to_string())),
        }
    });
}

/// Asks for a PO file, and makes it the language of this browser if it is valid.
pub(crate) fn pick_translation(ui: Ui) {
    let chosen = choose_text();
    spawn_local(async move {
        let Some(source) = settled(chosen).await.ok().and_then(|source| source.as_string()) else { return };
        if let Err(error) = Catalogue::parse(&source) {
            return ui.post(Action::Notice(strings::not_a_translation_file(&error)));
        }
        if preferences::try_set(preferences::TRANSLATION_FILE, &source) {
            ui.post(Action::SetLanguage(LanguageChoice::File));
        } else {
            ui.post(Action::Notice(strings::LANGUAGE_NOT_STORED.to_string()));
        }
    });
}
