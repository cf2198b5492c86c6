//! Accessibility of the desktop client, tested with a screen reader. All elements have a name and a role, keyboard
//! focus is reported, and new messages are announced.

use client_core::command::Command;
use client_core::model::Target;
use desktop::accessibility::{Element, Reader};
use desktop::screen::{Screen, Starting, command, held};
use harness::cluster::Cluster;
use harness::device::Device;
use harness::wait_until;

#[test]
fn screen_reader_gets_names_focus_and_announcements() {
    let reader = Reader::start();
    let screen = &Screen::start((1280, 800));
    let cluster = Cluster::start(1);
    let profile = cluster.profile("ann");
    let mut bob = Device::new_user(&cluster.nodes[0], "bob");
    let mut ann = Device::signed_up(&profile, &cluster.nodes[0], "ann");
    let to_ann = || Target::Username("ann".into());
    bob.ask(Command::Send { to: to_ann(), text: "are you there?".into() }).unwrap();
    ann.wait("the message", |model| model.conversations.values().any(|one| one.last_number == 1));
    drop(ann);

    let mut client = command(screen, &profile, &[]);
    client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address);
    let window = Starting::new(screen, &profile, &mut client).window();
    window.focus();
    let has = |what: &str, holds: &dyn Fn(&Element) -> bool| {
        let mut last = Vec::new();
        wait_until(what, || {
            let found = reader.elements();
            if found != last {
                eprintln!("---- heard\n{}", found.iter().map(|one| format!("{one:?}\n")).collect::<String>());
                last.clone_from(&found);
            }
            found.iter().any(holds)
        });
    };
    let named =
        |role: &'static str, name: &'static str| move |found: &Element| found.role == role && found.name == name;
    // Buttons and lists have names, and list items have a text.
    has("the places", &named("page tab", "Settings"));
    has("the list", &named("list box", "Conversations"));
    has("who has written", &|found| found.role == "list item" && found.name == "bob, 1 unread, are you there?");
    // The keyboard focus is reported at every step.
    window.press("ctrl+k");
    has("the keyboard in the search", &|found| found.has_focus && found.name.contains("Search"));
    window.press("Down");
    has("the keyboard on a line of the list", &|found| found.has_focus && found.name.starts_with("bob"));
    window.press("Return");
    has("the keyboard in the writing field", &|found| found.has_focus && found.name == "Message bob");
    has("the messages", &|found| {
        found.role == "list item" && found.name.starts_with("bob, ") && found.name.ends_with(": are you there?")
    });
    window.press_often("Up", 2);
    has("the keyboard on a message", &|found| found.has_focus && found.name.ends_with(": are you there?"));
    // A new message is announced automatically.
    let announcements = reader.announcements();
    bob.ask(Command::Send { to: to_ann(), text: "it rains".into() }).unwrap();
    wait_until("the message to be read out", || announcements.try_iter().any(|text| text == "bob: it rains"));
    // A button can be pressed without a mouse.
    window.press("Escape");
    window.write("then stay inside");
    has("the button", &named("push button", "Send"));
    wait_until("the button to be pressed", || reader.press("Send"));
    wait_until("it to be stored", || held(&profile).conversations.values().any(|one| one.last_number == 3));
    window.quit();
    cluster.stop();
}
