//! The desktop client in other languages.

use std::fs;
use std::path::Path;

use client_core::app::strings;
use desktop::accessibility::Reader;
use desktop::screen::{Screen, Starting, Window, command, set_locale};
use harness::cluster::Cluster;
use harness::device::link;
use harness::wait_until;
use i18n::pseudo::Pseudo;
use i18n::{Catalogue, Language, Text};

use crate::integration::{hear, open_with};
use crate::rooms::{screenshot, wait_shown};
use crate::window::{ONE, Two};

/// Words that no catalogue translates: the product, and the accounts and the message of the test.
const NAMES: [&str; 4] = ["Samira", "ann", "bob", "hello"];

fn translated(catalogue: &Catalogue, text: Text) -> &str {
    catalogue.get(text.0).unwrap().text
}

/// Prepares a profile as if its user had chosen a translation file with this content.
fn choose_file(profile: &Path, source: &str) {
    fs::create_dir_all(profile).unwrap();
    fs::write(profile.join("translation.po"), source).unwrap();
    fs::write(profile.join("window.json"), r#"{"language":"file"}"#).unwrap();
}

/// Checks that no label has a word in ASCII letters, of which the accented language has none.
fn assert_no_english(reader: &Reader) {
    for element in reader.elements().iter().filter(|element| !["desktop frame", "application"].contains(&element.role))
    {
        let mut words = element.name.split(|c: char| !c.is_alphabetic());
        let english = words.find(|word| word.len() > 1 && word.is_ascii() && !NAMES.contains(word));
        assert_eq!(english, None, "{element:?}");
    }
}

#[test]
fn main_screens_have_no_english_in_the_accented_language() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["hello"]);
    let source = catalogues::pseudo(Pseudo::Accented);
    let accented = Catalogue::parse(&source).unwrap();
    choose_file(&two.profile, &source);
    let window = open_with(&reader, &screen, &two.profile);
    let check = |text: Text, name: &str| {
        hear(&reader, translated(&accented, text));
        screenshot(&window, &format!("accented-{name}"));
        assert_no_english(&reader);
    };

    check(strings::SETTINGS, "list");
    window.press("alt+Down");
    wait_shown(&window, "bob");
    check(strings::SEND, "conversation");
    window.press("ctrl+3");
    check(strings::LANGUAGE, "settings");
    wait_until("the row", || reader.press(translated(&accented, strings::LOG_OUT)));
    check(strings::LOG_OUT_PROMPT, "question");
}

#[test]
fn german_is_offered_once_and_spoken_after_a_restart() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let cluster = Cluster::start(1);
    let profile = cluster.profile("ann");
    let german = catalogues::load("de").unwrap();
    let language = Language::of(&german);
    let open = || -> Window<'_> {
        let mut client = command(&screen, &profile, &[&link(&cluster.nodes[0]).to_string()]);
        set_locale(client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address), "de_AT.UTF-8");
        Starting::new(&screen, &profile, &mut client).window()
    };

    let window = open();
    assert!(hear(&reader, language.offer).contains("available in German"));
    hear(&reader, strings::USERNAME.tr());
    screenshot(&window, "language-offer");
    wait_until("the button", || reader.press(language.accept));
    hear(&reader, translated(&german, strings::LANGUAGE_AT_NEXT_START));
    window.quit();

    let window = open();
    hear(&reader, translated(&german, strings::USERNAME));
    assert!(reader.elements().iter().all(|element| element.name != language.accept));
    window.quit();
}

#[test]
fn damaged_translation_file_gives_english_and_only_a_valid_one_replaces_it() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["hello"]);
    choose_file(&two.profile, "msgid \"Settings");
    let window = open_with(&reader, &screen, &two.profile);
    window.press("ctrl+3");
    wait_until("the row", || reader.press(strings::LANGUAGE.tr()));
    let file = two.profile.with_file_name("mine.po");
    let try_file = |source: &str| {
        fs::write(&file, source).unwrap();
        wait_until("the link", || reader.press(strings::TRY_TRANSLATION_ITEM.tr()));
        window.choose_file("^Try a translation", file.to_str().unwrap(), || ());
    };

    try_file("a shopping list");
    hear(&reader, "This is not a translation file");
    let source = catalogues::pseudo(Pseudo::Accented);
    try_file(&source);
    hear(&reader, strings::LANGUAGE_AT_NEXT_START.tr());
    window.quit();

    let window = open_with(&reader, &screen, &two.profile);
    hear(&reader, translated(&Catalogue::parse(&source).unwrap(), strings::SETTINGS));
    window.quit();
}
