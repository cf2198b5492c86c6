//! The emoji picker and the menus of the real desktop client, by keyboard and with a screen reader.

use desktop::accessibility::Reader;
use desktop::screen::{Screen, Window, draft};
use harness::wait_until;

use crate::integration::{hear, open_with};
use crate::questions::wait_focus;
use crate::rooms::screenshot;
use crate::window::{ONE, Two};

fn press(reader: &Reader, button: &str) {
    wait_until(button, || reader.press(button));
}

fn is_picker_open(reader: &Reader) -> bool {
    reader.elements().iter().any(|element| element.name == "Search emoji")
}

fn wait_draft(window: &Window<'_>, text: &str) {
    wait_until(text, || draft(window.profile()) == text);
}

#[test]
fn emoji_picker_stays_open_while_composing_and_remembers_the_skin_tone() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["hello"]);
    let window = open_with(&reader, &screen, &two.profile);
    window.press("alt+Down");
    window.write("yes ");
    press(&reader, "Emoji");
    wait_focus(&reader, "Search emoji");
    press(&reader, "Skin tone: Medium");

    // Down enters the grid, and text that is typed there goes to the composer.
    window.press("Down");
    wait_focus(&reader, "thumbs up");
    window.press("Return");
    window.press("Right");
    wait_focus(&reader, "red heart");
    screenshot(&window, "emoji");
    window.press("Return");
    window.write(" ok");
    wait_draft(&window, "yes 👍🏽❤️ ok");
    assert!(is_picker_open(&reader));
    window.press("Escape");
    wait_until("Escape to close the picker", || !is_picker_open(&reader));

    press(&reader, "Emoji");
    wait_focus(&reader, "Search emoji");
    window.click(400, 200);
    wait_until("a click beside it to close the picker", || !is_picker_open(&reader));
    window.quit();

    let window = open_with(&reader, &screen, &two.profile);
    press(&reader, "Emoji");
    wait_focus(&reader, "Search emoji");
    window.write_lines(&["waving", "!"]);
    wait_draft(&window, "yes 👍🏽❤️ ok👋🏽!");
    window.quit();
}

#[test]
fn rare_items_of_a_menu_are_on_its_second_page() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let two = Two::with(&["hello"]);
    let window = open_with(&reader, &screen, &two.profile);
    window.press("alt+Down");
    hear(&reader, "bob: hello");
    for key in ["shift+Tab", "Menu", "Down", "Down"] {
        window.press(key);
    }
    wait_focus(&reader, "Reply");
    assert!(reader.elements().iter().all(|element| element.name != "Copy link"));

    window.press("Right");
    wait_focus(&reader, "Back");
    window.press("Left");
    wait_focus(&reader, "More");
    for key in ["Return", "Down", "Down"] {
        window.press(key);
    }
    wait_focus(&reader, "Copy link");
    let announcements = reader.announcements();
    window.press("Return");
    wait_until("the toast", || announcements.try_iter().any(|text| text == "Link copied"));
    window.quit();
}
