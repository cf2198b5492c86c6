//! Administration in the real desktop client, as a teacher uses it with the keyboard and a screen reader.

use desktop::accessibility::Reader;
use desktop::screen::{Screen, Starting, Window, command, held};
use harness::cluster::{Cluster, json_answer};
use harness::{wait_for, wait_until};

use crate::conversations::say;

#[test]
fn teacher_invites_a_pupil_resets_the_password_suspends_the_account_and_reads_the_audit_log() {
    let reader = Reader::start();
    let screen = &Screen::start((2240, 800));
    let cluster = Cluster::start(1);
    let open = |profile: &str, args: &[&str], x| {
        let profile = cluster.profile(profile);
        let mut client = command(screen, &profile, args);
        let window = Starting::new(screen, &profile, client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address)).window();
        window.place(x, 0);
        window.focus();
        window
    };
    // Waits for an element whose name has this beginning, and returns the rest of its name.
    let hear = |start: &str| {
        wait_for(start, || reader.elements().iter().find_map(|one| Some(one.name.strip_prefix(start)?.to_owned())))
    };
    let press = |name: &str| wait_until(name, || reader.press(name));
    // A confirmation is ignored until it can have been read.
    let confirm = |window: &Window<'_>, button: &str, next: &str| {
        wait_until(next, || !reader.press(button) && window.title() == format!("{next} – Samira"));
    };

    let first = json_answer(&cluster.nodes[0].cli(&["invite", "create", "--admin", "--json"])).unwrap();
    let ann = open("ann", &[first["link"].as_str().unwrap()], 0);
    hear("Samira. Create the administrator account");
    say(&ann, "ann\t\tchalk and talk");
    ann.wait_title("Welcome – Samira");
    press("Skip for now");
    ann.wait_title("Setup checklist – Samira");
    press("Invite people");
    press("Require an invitation");
    hear("Sign-up needs an invitation now.");
    press("Create link");
    let invitation = hear("Link: ");

    // Bob pastes the link into the first page.
    let bob = open("bob", &[], 1120);
    hear("Paste your invitation");
    say(&bob, &invitation);
    hear("Samira. You are invited by ann");
    say(&bob, "bob\t\tsoon forgotten");
    bob.wait_title("General – Samira");
    hear("Welcome, ");
    bob.quit();

    ann.focus();
    ann.press("ctrl+4");
    press("People");
    press("bob, @bob");
    press("Reset password…");
    confirm(&ann, "Create reset link", "Password reset link");
    let reset = hear("Link: ");
    let bob = open("bob-at-home", &[&reset], 1120);
    hear("Samira. Choose a new password for bob");
    say(&bob, "well remembered");
    hear("bob, online");

    press("Done");
    press("bob, @bob");
    press("Suspend…");
    confirm(&ann, "Suspend", "People");
    hear("Samira. This account is suspended: ");
    assert!(held(bob.profile()).is_empty() && !reader.press("Read offline"));
    bob.focus();
    say(&bob, "well remembered");
    hear("This account is suspended. Contact an administrator.");

    ann.focus();
    ann.press("ctrl+4");
    press("Boards");
    press("Add a board");
    ann.wait_title("New board – Samira");
    say(&ann, "freezer");
    assert_eq!(hear("Board key: ").len(), 144);
    press("Done");
    wait_until("the board", || reader.elements().iter().any(|one| one.name.contains("Has not connected yet")));

    ann.press("ctrl+4");
    press("Audit log");
    for entry in [
        "ann suspended bob",
        "The password of bob was reset with a link from ann",
        "ann created an invitation with 40 uses",
        "ann limited sign-up to invitations",
    ] {
        hear(entry);
    }
    [ann, bob].into_iter().for_each(Window::quit);
    cluster.finish();
}

#[test]
fn administrator_sees_a_dead_server_without_opening_a_conversation() {
    let (reader, screen, cluster) = (Reader::start(), &Screen::start((1120, 800)), Cluster::start(3));
    let first = json_answer(&cluster.nodes[0].cli(&["invite", "create", "--admin", "--json"])).unwrap();
    cluster.nodes[2].stop();
    let profile = cluster.profile("ann");
    let mut client = command(screen, &profile, &[first["link"].as_str().unwrap()]);
    let ann = Starting::new(screen, &profile, client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address)).window();
    ann.focus();
    let hear = |start: &str| wait_until(start, || reader.elements().iter().any(|one| one.name.starts_with(start)));
    hear("Samira. Create the administrator account");
    say(&ann, "ann\t\tchalk and talk");
    hear("Server n3 is down.");
    wait_until("the details", || reader.press("Details"));
    ann.wait_title("Servers – Samira");
    cluster.nodes[..2].iter().for_each(|node| node.kill());
    hear("This list loads when the connection is back.");
}
