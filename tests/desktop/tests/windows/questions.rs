//! The questions that the desktop client asks before it drops what the user has entered.

use std::fs;
use std::io::Read as _;
use std::path::Path;
use std::process::{Command, Stdio};

use desktop::accessibility::Reader;
use desktop::screen::{Screen, draft, held};
use harness::{Running, wait_until};
use rig::child::spawn;

use crate::conversations::say;
use crate::integration::{hear, open_with};
use crate::rooms::{screenshot, wait_shown};
use crate::window::{ONE, Two};

/// Takes a write lease on a file (see fcntl(2)). Whoever opens the file waits until the returned process ends.
fn lease(path: &Path) -> Running {
    const SCRIPT: &str = "import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1])
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print(flush=True)
sys.stdin.read()";
    let mut python = Command::new("python3");
    python.args(["-c", SCRIPT]).arg(path).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut holder = spawn(&mut python).unwrap();
    holder.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    Running(holder)
}

pub(crate) fn wait_focus(reader: &Reader, name: &str) {
    wait_until(name, || reader.elements().iter().any(|element| element.has_focus && element.name == name));
}

#[test]
fn quitting_asks_while_a_file_is_being_read() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    let file = two.profile.with_file_name("minutes.txt");
    fs::write(&file, "The meeting began at ten.").unwrap();
    let window = open_with(&reader, &screen, &two.profile);
    window.press("alt+Down");
    wait_shown(&window, "bob");
    let lease = lease(&file);
    window.attach(file.to_str().unwrap(), || ());
    hear(&reader, "Attached: minutes.txt");
    window.write_lines(&["the minutes", "urgent", ""]);
    hear(&reader, "is sent after the file");
    screenshot(&window, "offer");

    window.press("ctrl+q");
    hear(&reader, "Some files are still being read");
    wait_focus(&reader, "Cancel");
    screenshot(&window, "quit");
    window.press("Return");
    wait_until("the offer", || reader.press("Send text first"));
    assert_eq!(two.received(2), "urgent");
    drop(lease);
    assert!(two.received(3).contains("the minutes"));
    window.quit();
}

#[test]
fn changed_edit_and_changed_setting_are_not_dropped_without_a_question() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut two = Two::with(&["hello"]);
    let window = open_with(&reader, &screen, &two.profile);
    window.press("alt+Down");
    say(&window, "at nine");
    two.received(2);
    wait_until("the confirmation", || held(&two.profile).outbox.is_empty());
    window.press("Up");
    hear(&reader, "Editing your message");
    window.write(" or");
    window.press("Escape");
    hear(&reader, "Discard your changes to this message?");
    // Neither letters nor shortcuts reach the conversation behind the dialog.
    window.write("xyz");
    window.press("ctrl+f");
    window.press("Tab");
    window.write_lines(&["", " ten", ""]);
    let conversation = two.conversation;
    two.bob.wait("the edit", |model| &*model.conversations[&conversation].messages[&2].text == "at nine or ten");

    window.press("ctrl+3");
    window.press("Tab");
    wait_focus(&reader, "Display name");
    window.write("Annie");
    window.press("Escape");
    hear(&reader, "Save your changes?");
    screenshot(&window, "save");
    // A sentence that is typed ahead neither answers the question nor reaches the form.
    window.write("my private note");
    window.press("Return");
    window.press("Tab");
    wait_focus(&reader, "Keep editing");
    window.press("shift+Tab");
    wait_focus(&reader, "Save");
    window.press("Return");
    window.write("back again");
    wait_until("the name", || held(&two.profile).account.unwrap().nickname == "Annie");
    wait_until("the draft", || draft(&two.profile) == "back again");
    window.quit();
}
