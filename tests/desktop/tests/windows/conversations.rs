//! Drives the real desktop client by keyboard on a virtual screen, against real clusters with failures. The tests read
//! the window title, the profile on disk and the nodes' databases.

use std::path::Path;

use client_core::app::describe::conversations::is_pinned;
use client_core::command::Command;
use client_core::model::{Model, Target};
use desktop::long_conversation;
use desktop::screen::{Screen, Window, draft, held};
use harness::cluster::Cluster;
use harness::device::{Device, link};
use harness::{oracle, wait_until};

/// Screen size that fits two windows side by side.
const TWO: (u32, u32) = (2240, 800);

/// Screen size that fits one window.
const ONE: (u32, u32) = (1280, 800);

/// Position of a pixel that belongs to the sidebar on the main page, and is empty on all other pages.
const SIDEBAR: (usize, usize) = (2, 700);

/// Client link that a node prints, as a person pastes it.
fn printed_link(cluster: &Cluster, node: usize) -> String {
    link(&cluster.nodes[node]).to_string()
}

/// Opens a window on a new profile with the link of the first node, and waits for its login page.
pub(crate) fn open_login_page<'s>(screen: &'s Screen, profile: &Path, cluster: &Cluster) -> Window<'s> {
    let window = Window::open(screen, profile, &["--connect", &printed_link(cluster, 0)]);
    window.focus();
    wait_until("the login page", || window.picture().colours() > 16);
    window
}

/// Fills in the form of the login page. The password is that of the devices of other tests.
pub(crate) fn sign_up(window: &Window<'_>, name: &str, nickname: &str) {
    let before = window.picture().at(SIDEBAR.0, SIDEBAR.1);
    window.write(name);
    window.press("Tab");
    window.write(nickname);
    window.press("Tab");
    window.write(&format!("the password of {name}"));
    window.press("Return");
    wait_until("the main page", || window.picture().at(SIDEBAR.0, SIDEBAR.1) != before);
}

/// Switches the login page to the form for existing accounts, and fills it in.
pub(crate) fn log_in(window: &Window<'_>, name: &str) {
    let before = window.picture();
    // The button comes after two fields for names, the password and the first button.
    window.press_often("Tab", 4);
    window.press("Return");
    wait_until("the other form", || window.picture() != before);
    let before = window.picture().at(SIDEBAR.0, SIDEBAR.1);
    window.write(name);
    window.press("Tab");
    window.write(&format!("the password of {name}"));
    window.press("Return");
    wait_until("the main page", || window.picture().at(SIDEBAR.0, SIDEBAR.1) != before);
}

/// Finds a user under People, and opens the conversation.
fn find(window: &Window<'_>, name: &str, title: &str) {
    window.press("ctrl+2");
    window.press("ctrl+k");
    window.write(name);
    window.press("Return");
    window.wait_title(title);
}

/// Types a message into the open conversation and sends it.
pub(crate) fn say(window: &Window<'_>, text: &str) {
    window.write(text);
    window.press("Return");
}

/// Texts of the only conversation in a profile, oldest first. The outbox must be empty.
fn texts(model: &Model) -> Vec<String> {
    assert!(model.outbox.is_empty(), "left behind: {:?}", model.outbox);
    assert_eq!(model.conversations.len(), 1);
    let found = model.conversations.values().next().unwrap();
    assert!(found.spans.covers(1, found.last_number), "holes: {:?}", found.spans);
    found.messages.values().map(|message| message.text.0.clone()).collect()
}

/// Stops the cluster, and checks that every node holds exactly these texts.
fn assert_held(cluster: &Cluster, expected: &[String]) {
    cluster.finish();
    for node in &cluster.nodes {
        let texts: Vec<_> = oracle::messages(&node.dir).into_iter().map(|message| message.text).collect();
        assert_eq!(texts, expected, "{}", node.name);
    }
}

/// Number of messages in a profile that wait to be sent.
fn queued(profile: &Path) -> usize {
    held(profile).outbox.values().filter(|one| one.write.is_send() && one.is_unanswered()).count()
}

#[test]
fn two_users_chat_through_a_leader_failover() {
    let screen = &Screen::start(TWO);
    let cluster = Cluster::start(3);
    let first = cluster.leader();

    // Ann pastes the link into the first page. Bob's client gets it as an argument.
    let ann = Window::open(screen, &cluster.profile("ann"), &[]);
    ann.place(0, 0);
    ann.focus();
    wait_until("the first page", || ann.picture().colours() > 16);
    let blank = ann.picture();
    ann.write(&printed_link(&cluster, first));
    ann.press("Return");
    wait_until("the login page", || ann.picture() != blank && held(ann.profile()).account.is_none());
    sign_up(&ann, "ann", "Ann of the first window");
    let bob = Window::open(screen, &cluster.profile("bob"), &["--connect", &printed_link(&cluster, first)]);
    bob.place(1120, 0);
    bob.focus();
    wait_until("the login page", || bob.picture().colours() > 16);
    sign_up(&bob, "bob", "");

    ann.focus();
    find(&ann, "bob", "bob – Samira");
    let mut sent = vec!["Hello Bob, are you there?".to_owned(), "I am on node one.".to_owned()];
    sent.iter().for_each(|text| say(&ann, text));
    // The title of Bob's window counts unread messages. They count as read when he opens the conversation.
    bob.wait_title("(2) Samira");
    bob.focus();
    bob.press("alt+Down");
    bob.wait_title("Ann of the first window – Samira");

    // Both clients are connected to the leader, and find another node without help.
    for number in 1..=6 {
        let text = format!("Message {number}: {}", "typed while nobody leads. ".repeat(number % 3));
        say(&bob, &text);
        sent.push(text.trim().to_owned());
        if number == 2 {
            cluster.nodes[first].kill();
        }
    }
    ann.wait_title("(6) bob – Samira");
    ann.focus();
    ann.wait_title("bob – Samira");
    cluster.restart(&[first]);

    let (ann_profile, bob_profile) = (ann.profile().to_owned(), bob.profile().to_owned());
    for window in [&ann, &bob] {
        wait_until("the outbox to empty", || held(window.profile()).outbox.is_empty());
    }
    ann.quit();
    bob.quit();
    assert_eq!(texts(&held(&ann_profile)), sent, "at the first window");
    assert_eq!(texts(&held(&bob_profile)), sent, "at the second window");
    assert_held(&cluster, &sent);
}

#[test]
fn queued_messages_survive_sigkill_and_are_sent_once() {
    let screen = &Screen::start(ONE);
    let cluster = Cluster::start(1);
    let mut bob = Device::new_user(&cluster.nodes[0], "bob");
    let profile = cluster.profile("ann");
    let mut sent = vec!["before".to_owned()];
    {
        let ann = open_login_page(screen, &profile, &cluster);
        sign_up(&ann, "ann", "");
        find(&ann, "bob", "bob – Samira");
        say(&ann, &sent[0]);
        bob.wait("the first message", |model| model.conversations.values().any(|one| one.last_number == 1));
        cluster.nodes[0].kill();
        for number in 1..=3 {
            sent.push(format!("queued {number}"));
            say(&ann, &sent[number]);
        }
        wait_until("the messages to be on disk", || queued(&profile) == 3);
        ann.kill();
    }
    {
        // The client shows its messages, accepts one more, and is killed again.
        let ann = Window::open(screen, &profile, &[]);
        ann.focus();
        ann.press("alt+Down");
        ann.wait_title("bob – Samira");
        sent.push("queued after the first death".to_owned());
        say(&ann, &sent[4]);
        wait_until("one more message to be on disk", || queued(&profile) == 4);
        ann.kill();
    }
    let ann = Window::open(screen, &profile, &[]);
    cluster.restart(&[0]);
    bob.wait("all messages", |model| model.conversations.values().any(|one| one.last_number >= 5));
    wait_until("the outbox to empty", || held(&profile).outbox.is_empty());
    bob.catch_up();
    assert_eq!(texts(&bob.model), sent, "at the other side");
    ann.quit();
    assert_eq!(texts(&held(&profile)), sent, "at the sender");
    drop(bob);
    assert_held(&cluster, &sent);
}

#[test]
fn keystrokes_during_a_client_stall_are_not_lost() {
    let screen = &Screen::start(ONE);
    let cluster = Cluster::start(1);
    let mut bob = Device::new_user(&cluster.nodes[0], "bob");
    let profile = cluster.profile("ann");
    let ann = open_login_page(screen, &profile, &cluster);
    sign_up(&ann, "ann", "");
    find(&ann, "bob", "bob – Samira");
    let draft = || draft(&profile);

    // Several messages and the beginning of another one reach the window in the same instant.
    let mut sent: Vec<_> = (1..=20).map(|number| format!("message {number}")).collect();
    for half in sent.chunks(10) {
        ann.freeze();
        ann.write_lines(&[half, &["begun".to_owned()]].concat());
        ann.thaw();
        wait_until("what was begun to be on disk", || draft() == "begun");
        ann.press("ctrl+a");
        ann.press("BackSpace");
        wait_until("nothing to be left of it", || draft().is_empty());
    }
    // The remaining messages are typed as fast as the window accepts them.
    sent.extend((21..=40).map(|number| format!("message {number}")));
    ann.write_lines(&[&sent[20..], &[String::new()]].concat());
    bob.wait("all messages", |model| model.conversations.values().any(|one| one.last_number >= 40));

    // A draft is saved while the text field still has focus, so it survives a kill and is restored with the window.
    ann.write("half a sen");
    wait_until("what was begun to be on disk", || draft() == "half a sen");
    ann.kill();
    let ann = Window::open(screen, &profile, &[]);
    ann.focus();
    ann.press("alt+Down");
    ann.wait_title("bob – Samira");
    ann.write("tence");
    // The draft is kept when the focus moves to another field.
    ann.press("ctrl+k");
    wait_until("all of it to be on disk", || draft() == "half a sentence");
    ann.press("Escape");
    ann.press("Return");
    wait_until("nothing to be left of it", || draft().is_empty());
    sent.push("half a sentence".to_owned());
    bob.wait("the sentence", |model| model.conversations.values().any(|one| one.last_number >= 41));

    // The last keys before the window closes are not lost either.
    wait_until("the outbox to empty", || held(&profile).outbox.is_empty());
    ann.freeze();
    ann.write_lines(&["goodbye", "and so on"]);
    ann.press("ctrl+q");
    ann.thaw();
    ann.wait_end();
    assert_eq!(draft(), "and so on");
    sent.push("goodbye".to_owned());
    bob.wait("the last message", |model| model.conversations.values().any(|one| one.last_number >= 42));
    bob.catch_up();
    assert_eq!(texts(&bob.model), sent);
    drop(bob);
    assert_held(&cluster, &sent);
}

#[test]
fn scrolls_through_a_long_conversation() {
    // Far more than the client holds in memory. `cargo xtask bench client` scrolls through a million.
    const MESSAGES: u64 = 20_000;
    let screen = &Screen::start(long_conversation::SCREEN);
    let cluster = Cluster::start(1);
    Device::start(&cluster.profile("bob"), link(&cluster.nodes[0])).sign_up("bob");
    let profile = cluster.profile("historian");
    long_conversation::make(&cluster, &profile, "bob", MESSAGES).unwrap();
    let window = Window::open(screen, &profile, &[]);
    long_conversation::scroll_through(&window, screen, 40).unwrap();
    // The view is now at the newest message, which is the lowest one visible.
    window.press("Up");
    window.press("ctrl+c");
    window.assert_on_clipboard(&long_conversation::words(MESSAGES));
    // These keys leave the empty field, go to the beginning, and move up from the lowest visible message to the
    // first one.
    window.press("shift+Tab");
    long_conversation::scroll_with(&window, screen, "Home").unwrap();
    window.press_often("Up", 40);
    window.press("ctrl+c");
    window.assert_on_clipboard(&long_conversation::words(1));
    window.quit();
}

/// Texts that are hard to draw. The last one is long, and half of it has no spaces, as in many languages.
fn hard_texts() -> [String; 4] {
    let family = "👨‍👩‍👧‍👦 🎉🏳️‍🌈 e\u{301} ".repeat(20).trim().to_owned();
    let right_to_left = "مرحبا بالعالم 123 (abc) שלום".to_owned();
    let controls = "\u{202e}reversed\u{202c} & @C4 \\n\n\n\ttab".to_owned();
    let mixed = "バックアップは完了しました。備份已完成 백업이 완료되었습니다 اكتمل النسخ الاحتياطي بنجاح 👍🏽 नमस्ते ";
    let solid = mixed.chars().filter(|c| *c != ' ').cycle().take(2_000);
    let long: String = solid.chain(mixed.chars().cycle().take(1_999)).chain(['.']).collect();
    assert_eq!(long.chars().count(), 4_000);
    [family, right_to_left, controls, long]
}

/// Opens the only conversation of a profile, and sends the draft that then is in the text field.
fn send_draft(window: &Window<'_>, title: &str) {
    window.focus();
    window.press("alt+Down");
    // In a small window some new messages may be out of sight. The title then begins with their number.
    wait_until("the conversation", || window.title().ends_with(title));
    window.press("Return");
}

#[test]
fn complex_scripts_render_at_any_scale_and_window_width() {
    let screen = &Screen::start(TWO);
    let cluster = Cluster::start(1);
    let mut bob = Device::new_user(&cluster.nodes[0], "bob");
    // The nickname has sixty-four letters, each twice as wide as a Latin one.
    let wide = "漢字かな交じり文".repeat(8);
    bob.ask_retrying(&Command::nickname(&wide));
    bob.wait_written();
    let title = format!("{wide} – Samira");
    let profile = cluster.profile("ann");

    let ann = open_login_page(screen, &profile, &cluster);
    sign_up(&ann, "ann", &"W".repeat(64));
    find(&ann, "bob", &title);
    say(&ann, "hello");
    bob.wait("the first message", |model| model.conversations.values().any(|one| one.last_number == 1));
    assert_eq!(bob.model.name(bob.model.person_named("ann").unwrap().user), "W".repeat(64));
    ann.quit();

    // The test's keyboard lacks these letters, so they come from a draft in the same profile.
    let windows = [
        (["--scale", "2.0"], (2_200, 780)),
        (["--scale", "1.0"], (400, 720)),
        (["--scale", "0.5"], (1_100, 720)),
        // This window is narrower than the client asks for.
        (["--scale", "2.0"], (400, 720)),
    ];
    let (mut sent, mut last) = (vec!["hello".to_owned()], 1);
    for (text, (arguments, size)) in hard_texts().into_iter().zip(windows) {
        let mut device = Device::start(&profile, link(&cluster.nodes[0]));
        let conversation = *device.model.conversations.keys().next().unwrap();
        device.ask(Command::Draft { conversation, draft: text.as_str().into() }).unwrap();
        // Bob sends the same text, so that it is drawn for both people.
        bob.ask(Command::Send { to: Target::Conversation(conversation), text: text.as_str().into() }).unwrap();
        last += 1;
        device.wait("the other's message", |model| model.conversations[&conversation].last_number == last);
        drop(device);

        let ann = Window::open(screen, &profile, &arguments);
        ann.place(0, 0);
        ann.resize(size.0, size.1);
        send_draft(&ann, &title);
        last += 1;
        bob.wait("the message", |model| model.conversations[&conversation].last_number == last);
        sent.extend([text.clone(), text]);
        // These keys show all parts of the window. A narrow window shows either the list or the messages, so the
        // conversation is opened again at the end.
        let around = ["Page_Up", "Page_Up", "Page_Down", "Escape", "Up", "Home", "End", "ctrl+1", "ctrl+3", "Escape"];
        for key in around.into_iter().chain(["ctrl+k", "Escape", "alt+Down"]) {
            ann.press(key);
        }
        wait_until("the conversation", || ann.title().ends_with(&title));
        wait_until("the window to be drawn", || ann.picture().colours() > 16);
        ann.quit();
    }
    bob.catch_up();
    assert_eq!(texts(&bob.model), sent);
    drop(bob);
    assert_eq!(texts(&held(&profile)), sent);
    assert_held(&cluster, &sent);
}

#[test]
fn shortcut_pins_and_unpins_on_all_devices() {
    let screen = &Screen::start(ONE);
    let cluster = Cluster::start(1);
    let mut other = Device::new_user(&cluster.nodes[0], "ann");
    let _bob = Device::new_user(&cluster.nodes[0], "bob");
    let window = open_login_page(screen, &cluster.profile("window"), &cluster);
    log_in(&window, "ann");
    find(&window, "bob", "bob – Samira");
    // Only a conversation that the cluster knows can be pinned.
    wait_until("the conversation", || held(window.profile()).direct("bob").is_some());
    for pinned in [true, false] {
        window.press("ctrl+p");
        other.wait("the pin to change", |model| model.conversations.keys().any(|&id| is_pinned(model, id) == pinned));
    }
}
