//! Notifications on a real session bus, and replies, edits, reactions, mentions and search in the desktop client.

use std::fs;
use std::net::Ipv4Addr;

use client_core::model::Message;
use data_encoding::HEXLOWER;
use desktop::accessibility::Reader;
use desktop::notifications::Notifications;
use desktop::screen::{Screen, Starting, command, held};
use harness::cluster::Cluster;
use harness::device::link;
use harness::files::Upload;
use harness::v2_client::{Client, login};
use harness::{expect_reply, rooms, wait_until};
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::item::Mark;
use wire::v2::request::{Configure, Page, Receipts, SetRole};
use wire::v2::room::{Role, Room};

use crate::conversations::{open_login_page, say, sign_up};
use crate::rooms::{screenshot, texts, wait_shown};

#[test]
fn notification_opens_a_conversation_in_which_the_user_replies_edits_reacts_and_searches() {
    let reader = Reader::start();
    let screen = &Screen::start((1280, 800));
    let (notifications, cluster) = (Notifications::serve(&reader.address), Cluster::start(1));
    let (profile, node) = (cluster.profile("ann"), &cluster.nodes[0]);
    let mut client = command(screen, &profile, &["--connect", &link(node).to_string()]);
    let ann = Starting::new(screen, &profile, client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address)).window();
    ann.focus();
    wait_until("the login page", || ann.picture().colours() > 16);
    sign_up(&ann, "ann", "Ann");
    let hear = |name: &str| wait_until(name, || reader.elements().iter().any(|element| element.name.contains(name)));
    let [mut bob, mut anns_phone] = [(); 2].map(|()| Client::connect(node.address(), Codec::Samira2).unwrap());
    bob.sign_up("bob").unwrap();
    anns_phone.authenticate(login("ann", &HEXLOWER.encode(&Sha256::digest("the password of ann")))).unwrap().unwrap();
    let conversation = bob.open("ann").unwrap();
    let message =
        |number| held(&profile).conversations[&conversation].messages.get(&number).cloned().unwrap_or_default();
    let wait_message = |number, has: &dyn Fn(Message) -> bool| wait_until("the message", || has(message(number)));

    let read = bob.send_text(conversation, "Is the **freezer** <b>open</b>?").unwrap();
    wait_until("a notification", || notifications.open() == ["bob: Is the freezer &lt;b&gt;open&lt;/b&gt;?"]);
    let marks = vec![Mark { conversation, read, ..Mark::default() }];
    anns_phone.ask(Request::Mark(Receipts { marks }), expect_reply!(Done(_) => ())).unwrap();
    wait_until("it to be withdrawn", || notifications.open().is_empty());
    bob.send_text(conversation, "Run this:\n```\nfreezer --status\n```\n> see [the manual](https://example.org)")
        .unwrap();
    wait_until("a click to open the conversation", || {
        notifications.click();
        ann.title().ends_with("bob – Samira")
    });
    wait_until("it to be withdrawn", || notifications.open().is_empty());

    // Shift+Tab selects the newest message.
    ann.focus();
    ann.press("shift+Tab");
    ann.press("r");
    hear("Replying to bob");
    ann.write("It is colsed, @b");
    hear("@bob");
    screenshot(&ann, "reply");
    ann.press("Tab");
    ann.press("Return");
    wait_message(3, &|it| it.details().references.reply_to == 2 && it.details().references.mentions.len() == 1);
    bob.send_text(conversation, "Thank you").unwrap();
    hear("Thank you");
    ann.press("Up");
    hear("Editing your message");
    ann.press("ctrl+a");
    say(&ann, "It is *closed* :lock: now");
    wait_message(3, &|it| &*it.text == "It is *closed* 🔒 now");

    ann.press("shift+Tab");
    ann.press("a");
    say(&ann, "rocket");
    let has_rocket = |it: Message| it.details().reactions.iter().any(|one| one.emoji == "🚀");
    wait_message(4, &has_rocket);
    // The menu of another message begins with the emoji just used.
    ann.press("shift+Tab");
    ann.press("Up");
    ann.press("Menu");
    ann.press("Down");
    ann.press("Return");
    wait_message(3, &has_rocket);
    ann.press("ctrl+f");
    ann.write("freez");
    hear("Is the");
    screenshot(&ann, "search");
    assert!(notifications.open().is_empty());

    let is_quiet = || fs::read_to_string(profile.join("notifications")).is_ok_and(|words| words == "do-not-disturb");
    ann.press("ctrl+shift+d");
    wait_until("do not disturb", is_quiet);
    wait_until("the bell", || reader.press("Turn off do not disturb"));
    wait_until("its end", || !is_quiet());
    ann.quit();
    cluster.finish();
}

#[test]
fn file_is_announced_and_saved_with_the_keyboard() {
    let reader = Reader::start();
    let screen = &Screen::start((1280, 800));
    let cluster = Cluster::start(1);
    let (profile, home, node) = (cluster.profile("ann"), cluster.profile("home"), &cluster.nodes[0]);
    fs::create_dir_all(&home).unwrap();
    let mut client = command(screen, &profile, &["--connect", &link(node).to_string()]);
    client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address).env("HOME", &home).env_remove("XDG_CONFIG_HOME");
    let ann = Starting::new(screen, &profile, &mut client).window();
    ann.focus();
    wait_until("the login page", || ann.picture().colours() > 16);
    sign_up(&ann, "ann", "Ann");
    let hear = |name: &str| wait_until(name, || reader.elements().iter().any(|element| element.name.contains(name)));
    let (mut bob, upload) =
        (Client::logged_in(node.address(), Codec::Samira2, "bob").unwrap(), Upload::random(1, 70_000));
    upload.send(&mut bob, node.address(), "ann", "..profile", "").unwrap();
    hear("PROFILE file: ..profile");
    ann.press("alt+Down");
    hear("File ..profile, 70.0 kB");
    ann.press("shift+Tab");
    ann.press("Return");
    hear("Saved as profile");
    assert!(fs::read(home.join("profile")).unwrap() == upload.bytes);
}

#[test]
fn no_message_ends_the_client() {
    let screen = &Screen::start((1280, 800));
    let cluster = Cluster::start(1);
    let (profile, node) = (cluster.profile("ann"), &cluster.nodes[0]);
    let ann = open_login_page(screen, &profile, &cluster);
    sign_up(&ann, "ann", "Ann");
    let mut bob = Client::connect(node.address(), Codec::Samira2).unwrap();
    bob.sign_up("bob").unwrap();
    let conversation = bob.open("ann").unwrap();
    bob.send_text(conversation, "hello").unwrap();
    ann.wait_title("(1) Samira");
    ann.press("alt+Down");
    ann.wait_title("bob – Samira");
    for text in [
        format!("     .{}", "W".repeat(70)),
        format!("```\n        /{}\n```", "a_long_folder_name".repeat(9)),
        "- ".repeat(16_000) + &"a\n".repeat(16_000),
        format!("e{}", "\u{301}\u{316}".repeat(16_000)),
        "aש".repeat(20_000),
    ] {
        let number = bob.send_text(conversation, &text).unwrap();
        wait_until("the message to be read", || {
            ann.assert_runs();
            let model = held(&profile);
            model.conversations[&conversation].members[&model.me()].read == number
        });
    }
    ann.quit();
}

#[test]
fn typing_goes_nowhere_else_when_the_room_is_taken_away() {
    let screen = &Screen::start((1280, 800));
    let cluster = Cluster::start(1);
    let profile = cluster.profile("ann");
    let ann = open_login_page(screen, &profile, &cluster);
    sign_up(&ann, "ann", "Ann");
    let mut bob = rooms::greet(Ipv4Addr::LOCALHOST, cluster.nodes[0].address()).unwrap().into_user("bob").unwrap();
    let users = vec![held(&profile).me()];
    let [_, deleted, left] = ["hall", "deleted", "left"].map(|name| {
        let room = rooms::create(&mut bob, name).unwrap();
        rooms::add(&mut bob, room, &users).unwrap();
        room
    });
    let rooms_joined = || held(&profile).rooms().filter(|(_, room)| room.role == Role::Member).count();
    let open = |name| {
        ann.press("ctrl+k");
        say(&ann, name);
        wait_shown(&ann, name);
    };
    wait_until("the rooms", || rooms_joined() == 3);

    let page = Request::Conversations(Page { conversation: deleted, ..Page::default() });
    let changed = bob.ask(page, expect_reply!(Conversations(it) => it.conversations[0].room.unwrap().changed)).unwrap();
    let room = Room { name: "deleted", changed, gone: true, ..Room::default() };
    let delete = Request::Configure(Configure { conversation: deleted, room, seq: bob.take_seq() });
    let (role, seq) = (Role::Out.number(), bob.take_seq());
    let remove = Request::SetRole(SetRole { conversation: left, users, role, seq, ..SetRole::default() });
    for (name, request, remaining) in [("deleted", delete, 2), ("left", remove, 1)] {
        open(name);
        bob.ask(request, expect_reply!(Done(_) => ())).unwrap();
        wait_until("the room to be gone", || rooms_joined() == remaining);
        // In the search field, the first line would open the other room.
        ann.write_lines(&["hall", "private", ""]);
    }
    open("hall");
    say(&ann, "public");
    wait_until("the last message", || texts(&ann).contains(&"public".to_owned()));
    assert_eq!(texts(&ann), ["public"]);
    ann.quit();
}
