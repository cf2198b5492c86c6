//! Calls in the real desktop client, which rings and passes them to the browser.
#![expect(clippy::disallowed_methods, reason = "real processes live in real time")]

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use client_core::app::strings;
use client_core::command::{Answer, Command};
use client_core::model::{RoomSettings, Target};
use desktop::accessibility::Reader;
use desktop::notifications::Notifications;
use desktop::screen::{Screen, Starting, Window, command, draft};
use harness::cluster::{Cluster, program};
use harness::device::Device;
use harness::{Running, wait_for, wait_until};
use wire::limits::{SIGNAL_REPEAT_MS, SIGNAL_TTL_MS};
use wire::v2::call::{CALL_TEXT, EndCause, MISSED_CALL_TEXT, OwnedSignal, SignalKind};

use crate::integration::hear;
use crate::questions::wait_focus;
use crate::rooms::{screenshot, wait_shown};
use crate::window::ONE;

/// The profile of Ann, and the device of Bob, who sends the signals that a browser would.
struct Office {
    profile: PathBuf,
    ann: u64,
    bob: Device,
    /// Id of their conversation.
    conversation: u64,
    /// The signal that Bob repeats, and when he has last sent it.
    repeated: Option<(OwnedSignal, Instant)>,
    _cluster: Cluster,
}

impl Office {
    fn new() -> Self {
        let cluster = Cluster::start(1);
        let profile = cluster.profile("ann");
        let mut ann = Device::signed_up(&profile, &cluster.nodes[0], "ann");
        let mut bob = Device::new_user(&cluster.nodes[0], "bob");
        let sent =
            bob.ask_retrying(&Command::Send { to: Target::Username("ann".into()), text: "Got a minute?".into() });
        let Answer::Stored { conversation, .. } = sent else { panic!("{sent:?}") };
        ann.wait("the conversation", |model| model.conversations.contains_key(&conversation));
        Self { profile, ann: ann.model.me(), bob, conversation, repeated: None, _cluster: cluster }
    }

    /// Opens Ann's window with the conversation. Its audio player and its browser only write to files.
    fn open<'s>(&self, reader: &Reader, screen: &'s Screen) -> Window<'s> {
        self.install("paplay", &format!("/bin/cat \"$1\" >> '{}'", self.file("played.wav").display()));
        self.install("xdg-open", &format!("echo \"$1\" >> '{}'", self.file("opened.txt").display()));
        let mut client = command(screen, &self.profile, &[]);
        client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address).env("PATH", self.profile.parent().unwrap());
        let window = Starting::new(screen, &self.profile, &mut client).window();
        window.focus();
        window.press("alt+Down");
        wait_shown(&window, "bob");
        // The button appears once the client is connected.
        hear(reader, strings::CALL_IN_BROWSER.tr());
        window
    }

    fn file(&self, name: &str) -> PathBuf {
        self.profile.with_file_name(name)
    }

    fn install(&self, name: &str, script: &str) {
        fs::write(self.file(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(self.file(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// The URLs that the browser was asked to open.
    fn opened(&self) -> Vec<String> {
        fs::read_to_string(self.file("opened.txt")).unwrap_or_default().lines().map(str::to_owned).collect()
    }

    fn url(&self, conversation: u64) -> String {
        format!("http://{}/?c={conversation}", self.bob.model.link.address)
    }

    /// Lets Bob send a signal, which [`Office::wait_until`] repeats.
    fn signal(&mut self, signal: OwnedSignal) {
        let sent_at = Instant::now();
        self.bob.ask_retrying(&Command::Signal(Box::new(signal.clone())));
        self.repeated = Some((signal, sent_at));
    }

    fn ring(&mut self, call: u64) {
        let kind = SignalKind::Ring.number();
        self.signal(OwnedSignal {
            conversation: self.conversation,
            call,
            kind,
            from_endpoint: call,
            ..Default::default()
        });
    }

    fn wait_until(&mut self, what: &str, mut condition: impl FnMut(&Self) -> bool) {
        wait_until(what, || {
            let is_due = |(_, sent_at): &mut (_, Instant)| sent_at.elapsed() >= Duration::from_millis(SIGNAL_REPEAT_MS);
            if let Some((signal, _)) = self.repeated.take_if(is_due) {
                self.signal(signal);
            }
            self.bob.take();
            condition(self)
        });
    }

    fn wait_for_repetition(&mut self) {
        let previous = self.repeated.clone();
        self.wait_until("the next signal", |office| office.repeated != previous);
    }

    /// The call, the kind and the cause of each signal that Ann has sent.
    fn signals_of_ann(&self) -> Vec<(u64, Option<SignalKind>, Option<EndCause>)> {
        let signals = self.bob.signals.iter().filter(|signal| signal.sender == self.ann);
        signals.map(|it| (it.call, SignalKind::from_number(it.kind), EndCause::from_number(it.cause))).collect()
    }

    /// Lets Bob send a message to Ann.
    fn post(&mut self, text: &str) {
        self.bob.ask_retrying(&Command::Send { to: Target::Conversation(self.conversation), text: text.into() });
    }
}

fn is_shown(reader: &Reader, part: &str) -> bool {
    reader.elements().iter().any(|element| element.name.contains(part))
}

fn has_ringtone(window: &Window<'_>) -> bool {
    let mut threads = fs::read_dir(format!("/proc/{}/task", window.pid())).unwrap().flatten();
    threads.any(|thread| fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == "ringtone\n"))
}

#[test]
fn call_rings_until_it_is_declined_answered_in_the_browser_or_given_up() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let notifications = Notifications::serve(&reader.address);
    let mut office = Office::new();
    fs::write(office.profile.join("window.json"), r#"{"keeps_running":true}"#).unwrap();
    let window = office.open(&reader, &screen);
    let is_notified = || notifications.open().contains(&"bob: Incoming voice call".to_owned());
    wait_focus(&reader, "Message bob");

    office.ring(11);
    office.wait_until("the banner", |_| is_shown(&reader, "bob\nIncoming voice call\nPress F6 to answer."));
    office.wait_until("the notification", |_| is_notified());
    office.wait_until("the ringtone", |office| office.file("played.wav").exists() && has_ringtone(&window));
    window.write("still typing");
    office.wait_until("the draft", |office| draft(&office.profile) == "still typing");
    screenshot(&window, "call-ringing");

    window.press("F6");
    window.press("Tab");
    office.wait_until("the focus", |_| reader.elements().iter().any(|it| it.has_focus && it.name == "Decline"));
    // A banner that has just appeared ignores a press.
    office.wait_for_repetition();
    window.press("space");
    office.wait_until("the decline", |office| !office.signals_of_ann().is_empty());
    assert_eq!(office.signals_of_ann()[0], (11, Some(SignalKind::End), Some(EndCause::Declined)));
    office.wait_until("silence", |_| !is_notified() && !has_ringtone(&window));
    wait_focus(&reader, "Message bob");

    // The browser has to ring too, so the answer sends no signal.
    office.ring(12);
    office.wait_until("the browser", |office| {
        reader.press("Answer in browser");
        !office.opened().is_empty()
    });
    assert_eq!(office.opened(), [office.url(office.conversation)]);
    office.wait_until("the instructions", |_| is_shown(&reader, "Continue in your browser"));
    office.wait_for_repetition();
    office.wait_until("silence", |_| !is_notified() && !has_ringtone(&window));
    assert!(office.signals_of_ann().iter().all(|&(call, ..)| call == 11));
    screenshot(&window, "call-answered");

    window.press("ctrl+w");
    wait_until("the window to close", || !window.is_shown());
    office.ring(13);
    office.wait_until("the ringing", |_| is_notified() && has_ringtone(&window));
    assert!(!window.is_shown());
    let (_, last_ring) = office.repeated.take().unwrap();
    wait_until("the end of the ringing", || !is_notified());
    let rang_ms = last_ring.elapsed().as_millis() as u64;
    assert!((SIGNAL_TTL_MS - 10..2 * SIGNAL_TTL_MS).contains(&rang_ms), "{rang_ms} ms");
    wait_until("silence", || !has_ringtone(&window));
}

#[test]
fn calls_are_listed_and_are_started_or_joined_in_the_browser() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut office = Office::new();
    let window = office.open(&reader, &screen);
    office.post(CALL_TEXT);
    office.post(MISSED_CALL_TEXT);
    hear(&reader, ": Incoming call");
    hear(&reader, ": Missed call");
    wait_until("the button", || reader.press("Call in your browser"));
    hear(&reader, "Continue in your browser");
    assert_eq!(wait_for("the browser", || office.opened().pop()), office.url(office.conversation));
    wait_until("the button", || reader.press("Dismiss"));

    let settings = RoomSettings { name: "Lab".into(), ..RoomSettings::default() };
    let created = office.bob.ask_retrying(&Command::create_room(&settings, vec![office.ann]));
    let Answer::Stored { conversation: room, .. } = created else { panic!("{created:?}") };
    hear(&reader, "Lab");
    window.press("alt+Up");
    wait_shown(&window, "Lab");
    let kind = SignalKind::Present.number();
    office.signal(OwnedSignal { conversation: room, kind, from_endpoint: 5, joined_ms: 1, ..Default::default() });
    office.wait_until("the bar", |_| is_shown(&reader, "is in a call"));

    office.install("xdg-open", "exit 3");
    office.wait_until("the button", |_| reader.press("Join in browser"));
    office.wait_until("the failure", |_| is_shown(&reader, "No browser could be opened"));
    screenshot(&window, "call-without-browser");
    wait_until("the button", || reader.press("Copy link"));
    hear(&reader, "Link copied");
    window.assert_on_clipboard(&office.url(room));
    assert_eq!(office.signals_of_ann(), []);
}

#[test]
fn attached_chat_prints_nothing_of_a_signal() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut office = Office::new();
    let _window = office.open(&reader, &screen);
    let mut tail = program("chat");
    tail.arg("--data-dir").arg(&office.profile).args(["--json", "tail"]).stdout(Stdio::piped());
    let mut tail = Running(tail.spawn().unwrap());
    let lines = tail.lines();
    wait_until("the first message", || {
        office.post("before");
        lines.recv_timeout(Duration::from_secs(1)).is_ok()
    });

    office.ring(11);
    office.wait_until("the banner", |_| is_shown(&reader, "Incoming voice call"));
    office.post("after");
    let mut printed = Vec::new();
    wait_until("the last message", || {
        printed.extend(lines.try_iter());
        printed.iter().any(|line| line.contains("after"))
    });
    printed.retain(|line| !line.contains(r#""type":"message""#) && !line.contains(r#""type":"mark""#));
    assert_eq!(printed, [""; 0]);
}
