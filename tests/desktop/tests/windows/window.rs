//! Texts in the window of the real desktop client: viewing, selecting, copying and pasting.

use std::path::PathBuf;

use client_core::command::Command;
use client_core::model::{Delta, Message, MessageSource, Target};
use client_native::store::Store;
use desktop::accessibility::Reader;
use desktop::screen::{Screen, Window, draft, held};
use harness::cluster::Cluster;
use harness::device::{Device, link};
use harness::wait_until;

use crate::conversations::say;
use crate::integration::{hear, open_with};
use crate::rooms::screenshot;

/// Screen size that fits one window.
pub(crate) const ONE: (u32, u32) = (1280, 800);

/// Position of a pixel on the lower edge of the text field. A confirmation dialog covers it.
const FIELD: (usize, usize) = (600, 706);

/// Ann's profile with a conversation, and the device of Bob, the other member.
pub(crate) struct Two {
    pub(crate) profile: PathBuf,
    pub(crate) bob: Device,
    pub(crate) conversation: u64,
    pub(crate) cluster: Cluster,
}

impl Two {
    /// Makes both accounts, and lets Bob send these texts to Ann.
    pub(crate) fn with(texts: &[&str]) -> Self {
        let cluster = Cluster::start(1);
        let profile = cluster.profile("ann");
        let mut ann = Device::signed_up(&profile, &cluster.nodes[0], "ann");
        let mut bob = Device::new_user(&cluster.nodes[0], "bob");
        for text in texts {
            bob.ask(Command::Send { to: Target::Username("ann".into()), text: (*text).into() }).unwrap();
        }
        let last = texts.len() as u64;
        for device in [&mut ann, &mut bob] {
            device.wait("all messages", |model| model.conversations.values().any(|one| one.last_number == last));
        }
        let conversation = *ann.model.conversations.keys().next().unwrap();
        drop(ann);
        Self { profile, bob, conversation, cluster }
    }

    /// Opens Ann's window with the conversation.
    pub(crate) fn open<'s>(&self, screen: &'s Screen, args: &[&str]) -> Window<'s> {
        let window = Window::open(screen, &self.profile, args);
        window.focus();
        window.press("alt+Down");
        wait_until("the conversation", || window.title().ends_with("bob – Samira"));
        window
    }

    /// Sets how many of her missed messages Ann sees at a time.
    fn set_view_limit(&self, limit: u64) {
        let mut ann = Device::start(&self.profile, link(&self.cluster.nodes[0]));
        ann.ask_retrying(&Command::view_limit(limit));
        ann.wait("the limit", |model| model.account.as_ref().is_some_and(|account| account.view_limit == limit));
    }

    /// Waits until Bob has the message with this number, and returns its text.
    pub(crate) fn received(&mut self, number: u64) -> String {
        let id = self.conversation;
        self.bob.wait("a message", |model| model.conversations[&id].messages.contains_key(&number));
        self.bob.model.conversations[&id].messages[&number].text.to_string()
    }
}

/// Waits until a condition holds for the draft in a profile's only conversation.
fn wait_draft(window: &Window<'_>, what: &str, holds: impl Fn(&str) -> bool) {
    wait_until(what, || holds(&draft(window.profile())));
}

/// Servers refuse control characters now, but a profile may hold older messages with them. Such a message is shown and
/// copied without them. Before that, the clipboard got the bytes up to the NUL, followed by other memory of the client.
#[test]
fn an_old_message_with_a_nul_is_copied_as_it_is_shown() {
    let screen = &Screen::start(ONE);
    let two = Two::with(&["hello"]);
    let (mut store, mut model) = Store::open(&two.profile.join("profile.db")).unwrap();
    let sender = two.bob.model.me();
    let text = format!("before\0{}", "behind \u{1b}[31m\u{9b}".repeat(50));
    let message = Message { number: 1, sender, text: text.as_str().into(), time_ms: 1, ..Message::default() };
    let delta = Delta::Message { conversation: two.conversation, message, source: MessageSource::History };
    model.apply(&delta);
    store.commit(&[delta], &model).unwrap();
    drop(store);

    let window = two.open(screen, &[]);
    // These keys move to the newest message.
    window.press_often("Up", 2);
    window.press("ctrl+c");
    window.assert_on_clipboard(&text.replace(['\0', '\u{1b}', '\u{9b}'], "\u{fffd}"));
    window.quit();
    two.cluster.stop();
}

/// Left edge and middle of the first line of a conversation's only message. The message is one line high and lies at
/// the bottom of the window.
fn only_message(window: &Window<'_>) -> (i32, i32) {
    let (.., height) = window.geometry();
    // The left edge is after the sidebar, the margin and the edge of the bubble. Below the middle are half a bubble,
    // the line above the field, and the bar with the field.
    (301 + 20 + 12, height as i32 - 72 - 24 - 8 - 18)
}

#[test]
fn part_of_a_message_can_be_selected_and_copied() {
    let screen = &Screen::start(ONE);
    let two = Two::with(&["marvellous weather at the harbour"]);
    let window = two.open(screen, &[]);
    let (x, y) = only_message(&window);
    // The mouse moves from the first letter far beyond the last one, and then back beyond the first.
    window.drag([(x, y), (x + 40, y), (x + 500, y)]);
    window.press("ctrl+c");
    window.assert_on_clipboard("marvellous weather at the harbour");
    window.drag([(x + 500, y), (x + 100, y), (x - 50, y)]);
    window.press("ctrl+c");
    window.assert_on_clipboard("marvellous weather at the harbour");
    // A double click selects one word.
    window.double_click(x + 20, y);
    window.press("ctrl+c");
    window.assert_on_clipboard("marvellous");
    // This selects a part that begins within the first word and ends before the last one.
    window.drag([(x + 30, y), (x + 60, y), (x + 140, y)]);
    window.press("ctrl+c");
    window.press("Escape");
    window.press("ctrl+v");
    wait_draft(&window, "a part of the message", |draft| {
        "marvellous weather at the harbour".contains(draft) && (5..30).contains(&draft.len())
    });
    window.quit();
    two.cluster.stop();
}

/// The clipboard may hold more than fits into a message. Nothing of it is lost, and it can be sent in parts.
#[test]
fn oversized_text_is_kept_and_sent_as_a_file() {
    let screen = &Screen::start(ONE);
    let line = format!("{}\n", "a long line of a log ".repeat(20).trim_end());
    // The clipboard gets an old long message. Pasted twice, it is longer than a message may be.
    let text = line.repeat(100);
    let text = text.trim_end();
    let mut two = Two::with(&["hello", text]);
    let window = two.open(screen, &[]);
    window.press_often("Up", 2);
    window.press("ctrl+c");
    window.press("Escape");
    window.press("ctrl+v");
    wait_draft(&window, "one of them", |draft| draft == text);
    window.press("ctrl+v");
    wait_draft(&window, "two of them", |draft| draft.len() == 2 * text.len());
    let twice = draft(&two.profile);
    assert!(twice.len() > wire::limits::MESSAGE_TEXT_BYTES_MAX);
    let field = window.picture().at(FIELD.0, FIELD.1);
    let asked = || wait_until("the question", || window.picture().at(FIELD.0, FIELD.1) != field);
    // Enter opens the dialog, and Escape keeps the text. The keys typed next are not lost, even if the window lags.
    for is_seen in [true, false] {
        if is_seen {
            window.press("Return");
            asked();
            window.freeze();
        } else {
            window.freeze();
            window.press("Return");
        }
        window.press("Escape");
        window.write("x");
        window.thaw();
        wait_draft(&window, "all of it and a letter", |draft| draft == format!("{twice}x"));
        window.press("BackSpace");
        wait_draft(&window, "all of it", |draft| draft == twice);
    }
    window.press("Return");
    asked();
    window.press("Return");
    let conversation = two.conversation;
    two.bob.wait("the file", |model| model.conversations[&conversation].last_number >= 3);
    two.bob.wait_synced();
    two.bob.catch_up();
    let found = &two.bob.model.conversations[&conversation].messages;
    assert_eq!(found[&3].files()[0].content.size, twice.len() as u64);
    wait_draft(&window, "an empty field", str::is_empty);
    window.quit();
    two.cluster.stop();
}

/// Some machines are sold with a screen of 800x480 pixels.
#[test]
fn window_fits_a_small_screen() {
    let screen = &Screen::start((800, 480));
    let two = Two::with(&["hello"]);
    let window = two.open(screen, &[]);
    let (.., width, height) = window.geometry();
    assert!(width <= 800 && height <= 440, "{width}x{height}");
    window.resize(360, 400);
    let (.., width, height) = window.geometry();
    assert_eq!((width, height), (360, 400));
    window.write("there is room to write");
    window.press("Return");
    wait_until("it to be stored", || held(&two.profile).conversations.values().any(|one| one.last_number == 2));
    window.quit();
    two.cluster.stop();
}

#[test]
fn typing_after_a_click_in_the_messages_goes_to_the_composer() {
    let screen = &Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    let window = two.open(screen, &[]);
    say(&window, "Meeting at 10");
    assert_eq!(two.received(2), "Meeting at 10");
    let (x, y) = only_message(&window);
    for (number, text) in [(3, "hello team"), (4, "everybody")] {
        // The click also ends a selection that was made with the keyboard.
        window.press("shift+Tab");
        window.click(x, y);
        say(&window, text);
        assert_eq!(two.received(number), text);
    }
}

/// The window is frozen, so that it gets all keys at once, as on a slow machine.
#[test]
fn keys_after_a_shortcut_go_where_it_leads() {
    let screen = &Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    let _matt = Device::new_user(&two.cluster.nodes[0], "matt");
    let window = two.open(screen, &[]);
    window.freeze();
    window.press("ctrl+2");
    say(&window, "matt");
    window.thaw();
    window.wait_title("matt – Samira");
    // A mention is completed only once the server has said who has that name.
    wait_until("the conversation", || held(&two.profile).direct("matt").is_some());
    window.freeze();
    window.write("@matt");
    window.press("Tab");
    window.write("later");
    window.press("ctrl+1");
    say(&window, "bob");
    say(&window, "for bob");
    window.thaw();
    assert_eq!(two.received(2), "for bob");
    wait_draft(&window, "the mention", |draft| draft == "@matt later");
}

#[test]
fn backlog_loads_while_scrolling_and_stays_live() {
    let screen = &Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    // The highest limit stands for none.
    two.set_view_limit(wire::limits::VIEW_LIMIT_MAX.into());
    let id = two.conversation;
    let profile = two.profile.clone();
    let send =
        |two: &mut Two, text: String| two.bob.ask(Command::Send { to: Target::Conversation(id), text: text.into() });
    (2..=150).for_each(|number| _ = send(&mut two, format!("message {number}")).unwrap());
    // A conversation that is open already would follow the new messages.
    Device::start(&profile, link(&two.cluster.nodes[0])).wait_synced();
    let window = two.open(screen, &[]);
    let found = || held(&profile).conversations[&id].clone();
    wait_until("the preview and a screenful", || found().spans.covers(150, 150) && found().read_here > 7);
    screenshot(&window, "backlog");
    wait_until("further steps", || {
        window.press("Next");
        found().spans.covers(1, 50)
    });
    assert!(found().read_here < 150, "only what was shown is read");
    window.press("shift+Tab");
    window.press("End");
    window.wait_title("bob – Samira");
    send(&mut two, "live".into()).unwrap();
    wait_until("the live message to be seen", || found().read_here == 151);
}

#[test]
fn view_limit_shows_missed_messages_in_steps() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["1", "2", "3", "4", "5", "6", "7", "8", "9", "10"]);
    two.set_view_limit(3);
    let window = open_with(&reader, &screen, &two.profile);
    window.press("alt+Down");
    hear(&reader, "Show 3 more (7 waiting)");
    window.wait_title("(7) bob – Samira");
    screenshot(&window, "view-limit");
    window.press("shift+Tab");
    window.press("Return");
    hear(&reader, "Show 3 more (4 waiting)");
    window.wait_title("(4) bob – Samira");
    // The button is in the middle of the lowest row.
    window.click(700, only_message(&window).1);
    window.wait_title("(1) bob – Samira");
    wait_until("the button", || reader.press("Show 1 more (1 waiting)"));
    window.wait_title("bob – Samira");
    window.quit();
}

#[test]
fn selection_spans_messages() {
    let screen = &Screen::start(ONE);
    let two = Two::with(&["zero", "one", "**two**"]);
    let window = two.open(screen, &[]);
    let (x, y) = only_message(&window);
    window.drag([(x, y - 40), (x + 20, y - 20), (x + 300, y)]);
    ["ctrl+c", "Escape", "ctrl+v"].into_iter().for_each(|key| window.press(key));
    wait_draft(&window, "both messages", |draft| {
        draft.lines().filter_map(|line| line.split("] ").nth(1)).eq(["bob: one", "bob: two"])
    });
}

/// Numbers are keycodes, so that the layout decides what they mean: 38 is A on a US keyboard, 53 to 55 are X, C and V.
#[test]
fn keys_work_in_other_layouts() {
    let screen = &Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    let window = two.open(screen, &[]);
    let cases = [
        ("ru,us", "46 41 ctrl+38 ctrl+54 End ctrl+55", "дада"),
        ("gr", "38 56 ctrl+38 ctrl+53 ctrl+55 ctrl+55 ctrl+52", "αβ"),
        // A dead key, and AltGr with Q.
        ("de", "21 26 108+24", "é@"),
        // Right moves towards the beginning.
        ("ara", "39 42 46 Right 43", "سلام"),
    ];
    for ((layout, keys, expected), number) in cases.into_iter().zip(2..) {
        screen.set_layout(layout);
        keys.split(' ').chain(["Return"]).for_each(|key| window.press(key));
        assert_eq!(two.received(number), expected);
    }
    // A click at the right end of Arabic text is before its first letter.
    ["42", "43"].into_iter().for_each(|key| window.press(key));
    window.click(FIELD.0 as i32 + 390, FIELD.1 as i32 - 22);
    window.press("59");
    wait_draft(&window, "a letter in front", |draft| draft == "ولا");
}
