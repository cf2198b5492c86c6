//! Alarms in the real desktop client: the banner, the notifications, the siren and the roll call.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use client_core::command::{Answer, Command, Password};
use client_core::model::alarm::{AlarmAnswer, AlarmMode};
use client_core::model::{RoomSettings, Target};
use desktop::accessibility::Reader;
use desktop::notifications::{Notifications, Request};
use desktop::screen::{Screen, Starting, Window, command, draft, held};
use harness::cluster::Cluster;
use harness::device::Device;
use harness::{wait_for, wait_until};

use crate::integration::hear;
use crate::questions::wait_focus;
use crate::rooms::{screenshot, texts, wait_shown};
use crate::window::ONE;

/// Position of "I need help" in a window of the initial size.
const NEED_HELP: (i32, i32) = (1000, 43);

/// The profile of Ann, and the device of Bob, an administrator who owns a room with roll calls.
struct School {
    profile: PathBuf,
    bob: Device,
    room: u64,
    _cluster: Cluster,
}

impl School {
    fn new(is_silent: bool) -> Self {
        let cluster = Cluster::start(1);
        let profile = cluster.profile("ann");
        let mut ann = Device::signed_up(&profile, &cluster.nodes[0], "ann");
        let mut bob = Device::new_user(&cluster.nodes[0], "bob");
        cluster.nodes[0].cli_stdout(&["account", "promote", "bob"]);
        let settings = RoomSettings { name: "School".into(), ..RoomSettings::default() };
        let created = bob.ask_retrying(&Command::create_room(&settings, vec![ann.model.me()]));
        let Answer::Stored { conversation: room, .. } = created else { panic!("{created:?}") };
        bob.ask_retrying(&Command::Reauthenticate(Password::of("the password of bob").wire().into()));
        bob.ask_retrying(&Command::set_alarms(room, Some(AlarmMode::RollCall), is_silent));
        ann.wait("the alarm room", |model| model.may_raise_alarm(room));
        Self { profile, bob, room, _cluster: cluster }
    }

    /// Opens Ann's window with the room. Its audio player copies the sound to [`School::played`].
    fn open<'s>(&self, reader: &Reader, screen: &'s Screen) -> Window<'s> {
        let player = self.profile.with_file_name("paplay");
        fs::write(&player, format!("#!/bin/sh\n/bin/cat \"$1\" >> '{}'\n", self.played().display())).unwrap();
        fs::set_permissions(&player, fs::Permissions::from_mode(0o755)).unwrap();
        let mut client = command(screen, &self.profile, &[]);
        client.env("DBUS_SESSION_BUS_ADDRESS", &reader.address).env("PATH", player.parent().unwrap());
        let window = Starting::new(screen, &self.profile, &mut client).window();
        window.focus();
        window.press("alt+Down");
        wait_shown(&window, "School");
        window
    }

    fn played(&self) -> PathBuf {
        self.profile.with_file_name("played.wav")
    }

    /// Lets Bob raise an alarm.
    fn raise(&mut self, text: &str) {
        self.bob.ask_retrying(&Command::raise_alarm(self.room, text, false));
    }

    /// Ann's answer, as the server has it.
    fn answer_of_ann(&mut self) -> Option<AlarmAnswer> {
        let Answer::RollCall(list) = self.bob.ask_retrying(&Command::roll_call(self.room, 0, 0)) else { panic!() };
        AlarmAnswer::from_number(list.people.iter().find(|entry| entry.person.username == "ann").unwrap().answer)
    }
}

fn has_siren(window: &Window<'_>) -> bool {
    let mut threads = fs::read_dir(format!("/proc/{}/task", window.pid())).unwrap().flatten();
    threads.any(|thread| fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == "siren\n"))
}

#[test]
fn alarm_rings_through_do_not_disturb_until_a_click_answers_it() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let notifications = Notifications::serve(&reader.address);
    let mut school = School::new(false);
    fs::write(school.profile.join("notifications"), "do-not-disturb silent").unwrap();
    let window = school.open(&reader, &screen);
    wait_focus(&reader, "Message School");
    let announcements = reader.announcements();
    school.raise("Fire in the lab");
    wait_until("the notification", || notifications.open() == ["Alarm in School: bob: Fire in the lab"]);
    wait_until("the siren", || fs::read(school.played()).is_ok_and(|sound| sound.starts_with(b"RIFF")));
    assert!(has_siren(&window));

    // Typing goes on in the composer, and Tab never gets to the answers.
    window.write_lines(&["what is it", ""]);
    wait_until("the message", || texts(&window).contains(&"what is it".to_owned()));
    wait_until("the repetition", || notifications.received().len() == 2);
    for _ in 0..20 {
        window.press("Tab");
        assert!(!reader.elements().iter().any(|element| element.has_focus && element.name == "I’m safe"));
    }
    assert_eq!(school.answer_of_ann(), None);
    assert_eq!(notifications.open().len(), 1);
    let critical =
        Request { summary: "Alarm in School".into(), is_critical: true, sound: Some("alarm-clock-elapsed".into()) };
    assert_eq!(notifications.received()[..2], [critical.clone(), critical]);
    screenshot(&window, "alarm");

    window.click(NEED_HELP.0, NEED_HELP.1);
    hear(&reader, "You are marked as needing help.");
    assert_eq!(school.answer_of_ann(), Some(AlarmAnswer::NeedsHelp));
    wait_until("silence", || notifications.open().is_empty() && !has_siren(&window));
    let mut heard = Vec::new();
    wait_until("the answer to be read out", || {
        heard.extend(announcements.try_iter());
        heard.iter().any(|text| text == "You are marked as needing help.")
    });
    heard.retain(|text| text.starts_with("Alarm in") || text.contains("just now"));
    assert_eq!(heard, ["Alarm in School\nFire in the lab\nPress F6 to answer."]);

    // The keyboard reaches the answers even above a dialog, and then returns to that.
    window.press("ctrl+n");
    window.write("Yard");
    window.press("Escape");
    hear(&reader, "Discard what you have entered?");
    window.press("F6");
    wait_focus(&reader, "I’m safe");
    screenshot(&window, "alarm-above-dialog");
    window.press("space");
    wait_until("the other answer", || school.answer_of_ann() == Some(AlarmAnswer::Safe));
    wait_focus(&reader, "Keep editing");
}

#[test]
fn silent_alarm_opens_a_closed_window_without_a_sound_and_takes_no_stray_keys() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let notifications = Notifications::serve(&reader.address);
    let mut school = School::new(true);
    fs::write(school.profile.join("window.json"), r#"{"keeps_running":true}"#).unwrap();
    let window = school.open(&reader, &screen);
    window.press("ctrl+w");
    wait_until("the window to close", || !window.is_shown());

    school.raise("Lockdown");
    let window = window.reopened();
    window.focus();
    hear(&reader, "Silent alarm in School");
    wait_until("the notification", || !notifications.open().is_empty());
    wait_focus(&reader, "Alarms. Press F6 for the buttons, or Escape to go on.");
    // These keys were meant for another program.
    window.write_lines(&["my password\t ", ""]);
    window.press("Escape");
    window.write("hiding");
    wait_until("the draft", || draft(&school.profile) == "hiding");
    assert_eq!(texts(&window), ["🚨 Lockdown"]);
    assert_eq!(school.answer_of_ann(), None);

    school.bob.ask_retrying(&Command::Send { to: Target::Username("ann".into()), text: "where?".into() });
    wait_until("the message", || notifications.open().contains(&"bob: where?".to_owned()));
    window.press("alt+Up");
    wait_shown(&window, "bob");
    wait_until("only the alarm", || notifications.open() == ["Silent alarm in School: bob: Lockdown"]);
    wait_until("a click to open the room", || {
        notifications.click();
        window.title().ends_with("School – Samira")
    });
    assert!(notifications.received().iter().all(|request| request.sound.is_none()));
    assert!(!school.played().exists());
}

#[test]
fn alarm_is_raised_from_the_header_and_its_roll_call_is_saved() {
    let reader = Reader::start();
    let screen = Screen::start(ONE);
    let mut school = School::new(false);
    let room = school.room;
    let window = school.open(&reader, &screen);
    wait_until("the button", || reader.press("Raise alarm"));
    hear(&reader, "Alert 1 person now?");
    window.write("Gas leak");
    // Enter is ignored until the question can have been read.
    wait_until("the alarm", || {
        window.press("Return");
        held(&school.profile).alarm(room).is_some()
    });
    school.bob.wait("the alarm", |model| model.alarm(room).is_some());
    assert_eq!(texts(&window), ["🚨 Gas leak"]);

    wait_until("the link", || reader.press("Roll call"));
    hear(&reader, "0 of 2 answered");
    let number = school.bob.model.alarm(room).unwrap().number;
    school.bob.ask_retrying(&Command::answer_alarm(room, number, AlarmAnswer::NeedsHelp));
    hear(&reader, "Needs help (1)");
    screenshot(&window, "roll-call");

    let save = |path: &Path| {
        wait_until("the link", || reader.press("Save as CSV"));
        window.choose_file("^Save", path.to_str().unwrap(), || ());
    };
    save(Path::new("/proc/list.csv"));
    hear(&reader, "The file was not saved");
    let path = school.profile.with_file_name("list.csv");
    save(&path);
    let csv = wait_for("the file", || fs::read_to_string(&path).ok());
    assert!(csv.starts_with("\u{feff}kind,room,") && csv.contains(",bob,needs_help,"), "{csv}");
}
