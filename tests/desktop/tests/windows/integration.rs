//! The client as a part of the desktop: a second start, links, its place on the screen, dialogs and the local network.

use std::fs;
use std::path::Path;

use client_core::command::Command;
use client_core::link::{Link, Pin};
use client_core::model::Target;
use desktop::accessibility::Reader;
use desktop::screen::{Screen, Starting, Window, command, staged};
use harness::cluster::{Cluster, json_answer, run_to_end};
use harness::device::{Device, link};
use harness::machines::cluster_on;
use harness::netns::Lan;
use harness::{wait_for, wait_until};

use crate::conversations::{say, sign_up};
use crate::rooms::screenshot;
use crate::window::{ONE, Two};

pub(crate) fn open_with<'s>(reader: &Reader, screen: &'s Screen, profile: &Path) -> Window<'s> {
    let window =
        Starting::new(screen, profile, command(screen, profile, &[]).env("DBUS_SESSION_BUS_ADDRESS", &reader.address))
            .window();
    window.focus();
    window
}

/// Waits for an element whose name has this part, and returns the name.
pub(crate) fn hear(reader: &Reader, part: &str) -> String {
    wait_for(part, || reader.elements().into_iter().map(|one| one.name).find(|name| name.contains(part)))
}

#[test]
fn second_start_hands_over_its_link_which_cannot_replace_the_pin() {
    let (reader, screen, cluster) = (&Reader::start(), &Screen::start(ONE), Cluster::start(1));
    let (profile, node) = (cluster.profile("ann"), &cluster.nodes[0]);
    let start_again = |args: &[&str]| assert!(run_to_end(&mut command(screen, &profile, args)).status.success());
    let window = open_with(reader, screen, &profile);
    start_again(&[json_answer(&node.cli(&["invite", "create", "--json"])).unwrap()["link"].as_str().unwrap()]);
    hear(reader, "You are invited");
    sign_up(&window, "ann", "Ann");

    start_again(&[&Link { pin: Some(Pin([7; 16])), ..link(node) }.to_string()]);
    hear(reader, "so it was ignored");
    hear(reader, "Ann, online");

    window.press("ctrl+3");
    wait_until("the switch", || reader.press("Keep running when closed"));
    wait_until("the setting", || {
        fs::read_to_string(profile.join("window.json")).is_ok_and(|json| json.contains(r#""keeps_running":true"#))
    });
    window.press("ctrl+w");
    wait_until("the window to close", || !window.is_shown());
    start_again(&[]);
    wait_until("the same process to show a window", || window.is_shown());
}

#[test]
fn start_at_login_writes_an_autostart_entry_and_removes_it() {
    let reader = &Reader::start();
    let screen = &Screen::start(ONE);
    let cluster = Cluster::start(1);
    let home = cluster.profile("home");
    let profile = home.join("Ann & Bob");
    drop(Device::signed_up(&profile, &cluster.nodes[0], "ann"));
    let mut client = command(screen, &profile, &[]);
    client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address).env("HOME", &home).env_remove("XDG_CONFIG_HOME");
    let window = Starting::new(screen, &profile, &mut client).window();
    window.focus();
    window.press("ctrl+3");

    // An argument with a space has exactly one pair of quotes (Desktop Entry Specification, "The Exec key").
    let entry = home.join(".config/autostart/Samira-Ann & Bob.desktop");
    wait_until("the switch", || reader.press("Start at login"));
    let exec = wait_for("the entry", || {
        fs::read_to_string(&entry).ok()?.lines().find_map(|line| line.strip_prefix("Exec=").map(String::from))
    });
    let (program, arguments) = exec.split_once(" --").unwrap();
    assert!(Path::new(program.trim_matches('"')).is_file(), "{exec}");
    assert_eq!(arguments, format!(r#"background --data-dir "{}""#, profile.display()));

    wait_until("the switch", || reader.press("Start at login"));
    wait_until("the entry to go", || !entry.exists());
}

#[test]
fn window_is_remembered_and_fits_the_screen_at_any_scale() {
    let (screen, mut two) = (&Screen::start(ONE), Two::with(&["hello"]));
    let window = two.open(screen, &["--scale", "2"]);
    let (x, y, width, height) = window.geometry();
    assert!(x + width <= ONE.0 as usize && y + height <= ONE.1 as usize, "{:?}", window.geometry());
    window.resize(900, 760);
    window.place(200, 36);
    window.quit();

    let window = Window::open(screen, &two.profile, &[]);
    assert_eq!(window.geometry(), (200, 36, 900, 760));
    window.focus();
    say(&window, "still here");
    assert_eq!(two.received(2), "still here");
}

#[test]
fn messages_arrive_while_the_file_dialog_is_open() {
    let (screen, mut two) = (&Screen::start(ONE), Two::with(&["hello"]));
    let window = two.open(screen, &[]);
    window.attach(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"), || {
        window.wait_title("bob – Samira");
        two.bob.ask(Command::Send { to: Target::Conversation(two.conversation), text: "meanwhile".into() }).unwrap();
        window.wait_title("(1) bob – Samira");
        screenshot(&window, "file-dialog");
    });
    wait_until("the attachment", || staged(&two.profile) == 1);
    assert!(!fs::read_to_string(format!("/proc/{}/maps", window.pid())).unwrap().contains("libgtk"));
}

#[test]
fn search_works_offline() {
    let (reader, screen, two) =
        (&Reader::start(), &Screen::start(ONE), Two::with(&["The Café opens at nine", "closed"]));
    two.cluster.stop();
    let window = open_with(reader, screen, &two.profile);
    window.press("ctrl+f");
    window.write("CAF");
    hear(reader, "only messages on this device");
    let hit = wait_for("the hit", || {
        reader.elements().into_iter().find(|one| one.name.ends_with(": The Café opens at nine"))
    });
    wait_until("a jump", || reader.press(&hit.name));
    wait_until("the conversation", || window.title().ends_with("bob – Samira"));
}

#[test]
fn first_start_offers_the_cluster_on_the_network() {
    let Some(lan) = Lan::for_test(2) else { return };
    let (reader, screen, cluster) = (&Reader::start(), &Screen::start(ONE), cluster_on(&lan, 1));
    let profile = cluster.profile("ann");
    let mut client = command(screen, &profile, &[]);
    lan.machines[1].prepare(client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address));
    let window = Starting::new(screen, &profile, &mut client).window();
    window.focus();
    assert!(reader.press(&hear(reader, &lan.machines[0].ip().to_string())));
    hear(reader, &link(&cluster.nodes[0]).pin.unwrap().to_string());
    screenshot(&window, "first-start");
    window.press("Return");
    hear(reader, "Password");
}
