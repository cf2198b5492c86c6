//! The list, spelling, links to conversations and the login page in the real desktop client.

use std::fs;

use client_core::command::Command;
use client_core::model::RoomSettings;
use desktop::accessibility::Reader;
use desktop::screen::{Screen, Starting, command, draft};
use harness::cluster::{Cluster, run_to_end};
use harness::device::link;
use harness::wait_until;

use crate::integration::{hear, open_with};
use crate::rooms::screenshot;
use crate::window::{ONE, Two};

#[test]
fn list_folds_and_filters_and_a_link_from_another_program_opens_its_conversation() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut two = Two::with(&["Who has the key?"]);
    let ann = two.bob.model.peer(two.conversation).unwrap().user;
    for (name, public) in
        [("Class 7a", false), ("Class 7b", false), ("Staff room", false), ("Lab", true), ("Sport", true)]
    {
        let settings = RoomSettings { name: name.into(), public, ..RoomSettings::default() };
        two.bob.ask_retrying(&Command::create_room(&settings, vec![ann]));
    }
    let window = open_with(&reader, &screen, &two.profile);
    let is_listed = |title: &str| reader.elements().iter().any(|element| element.name.starts_with(title));
    hear(&reader, "Rooms, 5");
    screenshot(&window, "sections");
    wait_until("the filter", || reader.press("Show only unread"));
    wait_until("the sections to go", || !is_listed("Rooms, 5") && is_listed("bob"));
    wait_until("the filter", || reader.press("Show only unread"));

    let url = format!("https://{}/?c={}", link(&two.cluster.nodes[0]).addresses[0], two.conversation);
    assert!(run_to_end(&mut command(&screen, &two.profile, &[&url])).status.success());
    wait_until("the conversation", || window.title().ends_with("bob – Samira"));

    window.press("ctrl+shift+f");
    window.write("key");
    hear(&reader, "With files");
    screenshot(&window, "search-filters");
    window.quit();
}

#[test]
fn misspelt_word_is_corrected_from_the_menu() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["What is warm?"]);
    let dictionaries = two.cluster.profile("dictionaries");
    fs::create_dir_all(&dictionaries).unwrap();
    fs::write(dictionaries.join("en_GB.aff"), "SET UTF-8\nTRY e\n").unwrap();
    fs::write(dictionaries.join("en_GB.dic"), "2\nthe\nfreezer\n").unwrap();
    let mut client = command(&screen, &two.profile, &[]);
    client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address).env("DICPATH", &dictionaries).env("LANGUAGE", "en_GB");
    let window = Starting::new(&screen, &two.profile, &mut client).window();
    window.focus();
    window.press("alt+Down");
    hear(&reader, "What is warm?");

    window.write("the frezer ");
    window.press("Left");
    wait_until("the correction", || {
        window.press("Menu");
        hear(&reader, "Select all");
        // The dictionary may still be loading.
        let is_offered = reader.elements().iter().any(|element| element.name == "freezer");
        if !is_offered {
            window.press("Escape");
        }
        is_offered
    });
    window.press("Down");
    window.press("Return");
    wait_until("the corrected draft", || draft(&two.profile) == "the freezer ");
    window.press("End");
    window.write("wrm ");
    wait_until("the draft", || draft(&two.profile).ends_with("wrm "));
    screenshot(&window, "spelling");
    window.quit();
}

#[test]
fn login_page_scrolls_to_what_has_the_focus() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let cluster = Cluster::start(1);
    let profile = cluster.profile("ann");
    let mut client = command(&screen, &profile, &[&link(&cluster.nodes[0]).to_string()]);
    client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address);
    let window = Starting::new(&screen, &profile, &mut client).window();
    window.focus();
    hear(&reader, "Password");
    window.resize(360, 260);

    let has_focus = |name: &str| reader.elements().iter().any(|element| element.has_focus && element.name == name);
    wait_until("the last button", || {
        window.press("Tab");
        has_focus("Open a link…")
    });
    screenshot(&window, "login-scrolled");
    // That button is at the lower right corner of the form.
    window.click(310, 242);
    wait_until("the page for a link", || reader.elements().iter().all(|element| element.name != "Password"));
    window.quit();
}
