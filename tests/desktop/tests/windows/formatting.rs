//! Formatting in the composer: its keys, its bar, and pasting from HTML.

use std::thread;

use desktop::accessibility::Reader;
use desktop::screen::{Screen, Window, draft};
use harness::wait_until;
use x11rb::connection::Connection;
use x11rb::protocol::Event;
use x11rb::protocol::xproto::{
    AtomEnum, ConnectionExt as _, EventMask, PropMode, SELECTION_NOTIFY_EVENT, SelectionNotifyEvent,
};
use x11rb::wrapper::ConnectionExt as _;
use x11rb::{CURRENT_TIME, NONE};

use crate::integration::{hear, open_with};
use crate::rooms::screenshot;
use crate::window::{ONE, Two};

#[track_caller]
fn wait_draft(window: &Window<'_>, text: &str) {
    wait_until(&format!("the draft {text:?}"), || draft(window.profile()) == text);
}

/// Offers HTML and its plain text on the clipboard, as a browser does, until the screen ends.
fn copy(screen: &Screen, html: &'static str, plain: &'static str) {
    let (x11, screen_index) = x11rb::connect(Some(&screen.display)).unwrap();
    let [clipboard, targets, html_type, plain_type] = ["CLIPBOARD", "TARGETS", "text/html", "UTF8_STRING"]
        .map(|name| x11.intern_atom(false, name.as_bytes()).unwrap().reply().unwrap().atom);
    x11.set_selection_owner(x11.setup().roots[screen_index].root, clipboard, CURRENT_TIME).unwrap().check().unwrap();
    thread::spawn(move || -> Option<()> {
        loop {
            let Event::SelectionRequest(request) = x11.wait_for_event().ok()? else { continue };
            let window = request.requestor;
            let mut property = request.property;
            if request.target == targets {
                let types = [html_type, plain_type];
                x11.change_property32(PropMode::REPLACE, window, property, AtomEnum::ATOM, &types).ok()?;
            } else if request.target == html_type || request.target == plain_type {
                let content = if request.target == html_type { html } else { plain };
                x11.change_property8(PropMode::REPLACE, window, property, request.target, content.as_bytes()).ok()?;
            } else {
                property = NONE;
            }
            let answer = SelectionNotifyEvent {
                response_type: SELECTION_NOTIFY_EVENT,
                sequence: 0,
                time: request.time,
                requestor: window,
                selection: request.selection,
                target: request.target,
                property,
            };
            x11.send_event(false, window, EventMask::NO_EVENT, answer).ok()?;
            x11.flush().ok()?;
        }
    });
}

#[test]
fn keys_the_bar_and_a_paste_format_the_draft() {
    let reader = &Reader::start();
    let screen = &Screen::start(ONE);
    let two = Two::with(&["When does the freezer get its new seal?"]);
    let window = open_with(reader, screen, &two.profile);
    window.press("alt+Down");
    wait_until("the conversation", || window.title().ends_with("bob – Samira"));

    window.write("On Friday");
    window.press("ctrl+shift+Left");
    window.press("ctrl+b");
    window.press("ctrl+shift+x");
    wait_draft(&window, "On ~~**Friday**~~");
    hear(reader, "Italic (Ctrl+I)");
    screenshot(&window, "formatting-bar");
    assert!(reader.press("Quote"));
    wait_draft(&window, "> On ~~**Friday**~~");
    window.press_often("ctrl+z", 2);
    wait_draft(&window, "On **Friday**");
    wait_until("the bar to go with the selection", || !reader.elements().iter().any(|one| one.name == "Quote"));

    copy(screen, "10<sup>3</sup> <a href='https://example.org/a'>cells</a>", "103 cells");
    window.press("ctrl+a");
    window.press("ctrl+v");
    wait_draft(&window, "10³ [cells](https://example.org/a)");
    window.press("ctrl+a");
    window.press("ctrl+shift+v");
    wait_draft(&window, "103 cells");
    window.quit();
    two.cluster.stop();
}
