//! Threads in the real desktop client.

use desktop::accessibility::Reader;
use desktop::screen::Screen;
use harness::wait_until;

use crate::conversations::say;
use crate::integration::{hear, open_with};
use crate::rooms::screenshot;
use crate::window::{ONE, Two};

#[test]
fn thread_takes_replies_and_is_beside_its_conversation_if_there_is_space() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut two = Two::with(&["Who has the key?", "Lunch is at one"]);
    let window = open_with(&reader, &screen, &two.profile);
    let shows = |text: &str| {
        let is_message = |name: &str| name.contains(&format!(": {text}")) && name.starts_with("bob, ");
        reader.elements().iter().any(|element| element.role == "list item" && is_message(&element.name))
    };
    window.press("alt+Down");
    wait_until("the messages", || shows("Lunch is at one"));
    for key in ["shift+Tab", "Up", "r"] {
        window.press(key);
    }
    say(&window, "I have it");
    wait_until("the count", || shows("Who has the key?. 1 reply"));

    // The key also works on a reply.
    window.press("shift+Tab");
    window.press("t");
    hear(&reader, "Thread, ");
    wait_until("both panes", || shows("Lunch is at one"));
    screenshot(&window, "thread-beside");
    window.resize(900, 700);
    wait_until("the thread alone", || shows("Who has the key?") && !shows("Lunch is at one"));
    say(&window, "It is in my drawer");
    assert_eq!(two.received(4), "It is in my drawer");
    assert_eq!(two.bob.model.conversations[&two.conversation].messages[&4].details().references.reply_to, 1);
    screenshot(&window, "thread");

    wait_until("the way back", || reader.press("Close thread"));
    wait_until("the conversation", || shows("Lunch is at one") && shows("Who has the key?. 2 replies"));
    window.quit();
}
