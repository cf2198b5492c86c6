//! Rooms in the real desktop client, used by keyboard and with a screen reader. Screenshots of the steps are saved in
//! `target/tmp/screenshots`.

use std::path::Path;

use client_core::model::Role;
use desktop::accessibility::Reader;
use desktop::screen::{Screen, Starting, Window, command, held};
use harness::cluster::Cluster;
use harness::device::link;
use harness::wait_until;

use crate::conversations::{say, sign_up};

/// Screen size that fits four windows.
const FOUR: (u32, u32) = (2240, 1480);

/// Role of the window's user in the only room of the profile.
fn role(window: &Window<'_>) -> Option<Role> {
    held(window.profile()).rooms().next().map(|(_, room)| room.role)
}

/// Texts of the messages in a profile, without notices.
pub(crate) fn texts(window: &Window<'_>) -> Vec<String> {
    let messages = held(window.profile()).conversations.into_values().flat_map(|room| room.messages.into_values());
    messages.filter(|message| message.notice.is_none()).map(|message| message.text.0).collect()
}

/// Waits until the title names these parts of the window. It may begin with a number of unread messages.
pub(crate) fn wait_shown(window: &Window<'_>, parts: &str) {
    wait_until(parts, || window.title().rsplit(") ").next() == Some(&format!("{parts} – Samira")));
}

/// Waits until a user has been added, and opens the room.
fn open_room(window: &Window<'_>) {
    wait_until("the room", || role(window) == Some(Role::Member));
    window.focus();
    wait_until("the room to be listed", || {
        window.press("alt+Down");
        window.title().ends_with("Sensor lab – Samira")
    });
}

pub(crate) fn screenshot(window: &Window<'_>, name: &str) {
    window.picture().save(&Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("screenshots/{name}.ppm")));
}

#[test]
fn three_people_create_a_room_talk_through_a_failover_and_remove_one() {
    let reader = Reader::start();
    let screen = &Screen::start(FOUR);
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let people = [("ann", "Ann", (0, 0)), ("bob", "Bob", (1120, 0)), ("cyd", "Cyd", (0, 740))];
    let [ann, bob, cyd] = people.map(|(name, nickname, (x, y))| {
        let profile = cluster.profile(name);
        let mut client = command(screen, &profile, &["--connect", &link(&cluster.nodes[leader]).to_string()]);
        if name != "bob" {
            client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address);
        }
        let window = Starting::new(screen, &profile, &mut client).window();
        window.place(x, y);
        window.focus();
        wait_until("the login page", || window.picture().colours() > 16);
        sign_up(&window, name, nickname);
        window
    });
    let hear = |name: &str| wait_until(name, || reader.elements().iter().any(|element| element.name == name));
    let press = |name: &str| wait_until(name, || reader.press(name));

    // Ann makes the room public, so that every member may add people.
    ann.focus();
    ann.press("ctrl+n");
    wait_shown(&ann, "New room");
    ann.write("Sensor lab");
    ann.press("Tab");
    ann.write("Boards, probes and the cold room");
    ann.press("Tab");
    ann.press("space");
    hear("Announcements only");
    screenshot(&ann, "create");
    ann.press("End");
    ann.press("Return");
    wait_shown(&ann, "Add people – Sensor lab");
    say(&ann, "bob");
    hear("Bob is in the room now.");
    screenshot(&ann, "add");
    ann.press("Escape");
    wait_shown(&ann, "Sensor lab");
    open_room(&bob);
    bob.press("ctrl+d");
    wait_shown(&bob, "Add people – Sensor lab");
    say(&bob, "cyd");
    open_room(&cyd);
    bob.focus();
    bob.press("Escape");
    wait_shown(&bob, "Sensor lab");
    hear("Bob added Cyd");

    // All three are connected to the leader.
    let mut sent = Vec::new();
    for (at, window) in [&ann, &bob, &cyd].into_iter().cycle().take(6).enumerate() {
        if at == 2 {
            cluster.nodes[leader].kill();
        }
        sent.push(format!("Reading {at} is in range"));
        window.focus();
        say(window, &sent[at]);
        wait_until("everybody to have it", || [&ann, &bob, &cyd].into_iter().all(|window| texts(window) == sent));
    }

    cyd.write("One more thing");
    ann.focus();
    ann.press("ctrl+u");
    hear("Cyd, @cyd, online");
    screenshot(&ann, "members");
    press("Cyd, @cyd, online");
    press("Remove from room…");
    hear("Cyd will get no more messages from “Sensor lab”.");
    screenshot(&ann, "confirm");
    // A confirmation is ignored until it can have been read.
    wait_until("Cyd to be removed", || {
        reader.press("Remove");
        role(&cyd) == Some(Role::Out)
    });
    hear("Cyd was removed.");
    hear("You are no longer a member of this room.");
    screenshot(&cyd, "removed");

    // Cyd keeps the earlier messages and the draft, and gets nothing new.
    bob.focus();
    say(&bob, "after");
    wait_until("Ann to have it", || texts(&ann).last().is_some_and(|text| text == "after"));
    press("Copy draft");
    assert_eq!(texts(&cyd), sent);
    cluster.restart(&[leader]);
    [ann, bob, cyd].into_iter().for_each(Window::quit);
    cluster.finish();
}

#[test]
fn message_queued_for_a_deleted_room_stays_readable_until_the_room_is_removed() {
    let reader = Reader::start();
    let screen = &Screen::start(FOUR);
    let cluster = Cluster::start(1);
    let open = |name: &str| {
        let profile = cluster.profile(name);
        let mut client = command(screen, &profile, &["--connect", &link(&cluster.nodes[0]).to_string()]);
        let window = Starting::new(screen, &profile, client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address)).window();
        window.place(if name == "ann" { 0 } else { 1120 }, 0);
        window.focus();
        wait_until("the first page", || window.picture().colours() > 16);
        window
    };
    let hear = |name: &str| wait_until(name, || reader.elements().iter().any(|element| element.name.contains(name)));
    let press = |name: &str| wait_until(name, || reader.press(name));
    let [bob, ann] = [("bob", "Bob"), ("ann", "Ann")].map(|(name, nickname)| {
        let window = open(name);
        sign_up(&window, name, nickname);
        window
    });
    ann.press("ctrl+n");
    wait_shown(&ann, "New room");
    say(&ann, "Sensor lab");
    wait_shown(&ann, "Add people – Sensor lab");
    say(&ann, "bob");
    open_room(&bob);

    // Bob writes while the server is down, and quits.
    cluster.nodes[0].kill();
    say(&bob, "Too late");
    wait_until("the message to be queued", || !held(bob.profile()).outbox.is_empty());
    bob.quit();
    cluster.restart(&[0]);
    ann.focus();
    ann.resize(380, 720);
    ann.press("ctrl+u");
    hear("Bob, @bob");
    screenshot(&ann, "members-narrow");
    press("Room settings");
    wait_until("the last row", || {
        ann.press("Tab");
        ann.press("End");
        reader.press("Delete room…")
    });
    wait_shown(&ann, "Delete room? – Sensor lab");
    wait_until("the room to be deleted", || {
        reader.press("Delete room");
        role(&ann).is_none()
    });

    let bob = open("bob");
    wait_until("the deletion", || role(&bob) == Some(Role::Out));
    bob.press("alt+Down");
    hear("This room was deleted.");
    hear("Too late");
    screenshot(&bob, "deleted");
    press("Remove…");
    hear("Remove this room and your unsent text?");
    screenshot(&bob, "remove");
    wait_until("the room to be removed", || {
        reader.press("Remove");
        held(bob.profile()).is_empty()
    });
    [ann, bob].into_iter().for_each(Window::quit);
    cluster.finish();
}
