//! Webhooks and boards raise alarms with their ordinary messages.

use harness::board::emulated::provision_bot;
use harness::cluster::Cluster;
use harness::v2_client::Client;
use harness::{alarms, rooms, wait_for};
use wire::device::{Event, Key, To};
use wire::limits::{ALARM_TEXT_BYTES_MAX, TOPIC_BYTES_MAX};
use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
use wire::v2::room::Role;

use crate::boards::plug;
use crate::chat_binary::{Terminal, signed_up};
use crate::chat_rooms::column;
use crate::webhooks::{Alertmanager, post};

/// One node with the first-answer room "lab", to which ann has added a webhook.
struct Lab {
    cluster: Cluster,
    root: Client,
    ann: Terminal,
    room: u64,
    url: String,
}

impl Lab {
    fn start() -> Self {
        let (cluster, [ann]) = signed_up(1, ["ann"]);
        let mut root = alarms::administrator(&cluster.nodes[0]).unwrap();
        let room = alarms::create_room(&mut root, "lab", AlarmMode::FirstAnswer, &[]).unwrap();
        alarms::add_as(&mut root, room, "ann", Role::Owner).unwrap();
        let url = ann.chat(&["room", "webhook", "lab", "Monitoring"]).done().trim().to_owned();
        Self { cluster, root, ann, room, url }
    }

    fn restart_with(&mut self, args: [&str; 2]) {
        self.cluster.stop();
        self.cluster.nodes[0].args.extend(args.map(String::from));
        self.cluster.restart(&[0]);
        self.root = alarms::administrator(&self.cluster.nodes[0]).unwrap();
    }

    /// Adds the bot of a board as a moderator, and returns its key.
    fn add_board(&mut self) -> Key {
        let key = provision_bot(&self.cluster.nodes[0], &self.cluster.profile("boards"));
        alarms::add_as(&mut self.root, self.room, "button", Role::Moderator).unwrap();
        Key::parse(key.as_bytes()).unwrap()
    }

    fn post(&self, body: &str) -> u16 {
        post(&self.cluster.nodes[0], &self.url, "X: y", body).0
    }

    fn alarm(&mut self) -> Option<Alarm> {
        alarms::latest(&mut self.root, self.room).unwrap()
    }

    fn answer(&mut self, alarm: Alarm) {
        alarms::answer(&mut self.root, self.room, alarm.number, AlarmAnswer::OnIt).unwrap();
    }
}

#[test]
fn hundred_posts_of_a_webhook_raise_one_alarm_even_if_it_is_answered_among_them() {
    let mut lab = Lab::start();
    assert_eq!(lab.post("Freezer 2 is warm"), 200);
    let alarm = lab.alarm().unwrap();
    for count in 1..100 {
        if count == 50 {
            assert_eq!(lab.alarm(), Some(alarm));
            lab.answer(alarm);
        }
        assert_eq!(lab.post("Freezer 2 is warm"), 200);
    }
    let latest = lab.alarm().unwrap();
    assert!(latest.number == alarm.number && latest.answered, "{latest:?}");
    let mentions = column(&lab.ann, "history #lab -n 200", "message", "mentions_me");
    assert_eq!(mentions.len(), 100);
    assert_eq!(mentions.iter().filter(|&is_mention| is_mention == true).count(), 1);
}

#[test]
#[ignore = "third-party"]
fn alertmanager_raises_an_alarm_and_its_resolution_raises_no_other() {
    let mut lab = Lab::start();
    let alertmanager = Alertmanager::start(&lab.cluster, &lab.url);
    alertmanager.alert("FreezerWarm", &[]);
    let alarm = wait_for("the alarm", || lab.alarm());
    lab.answer(alarm);

    alertmanager.alert("FreezerWarm", &["--start=2020-01-01T00:00:00Z", "--end=2020-01-02T00:00:00Z"]);
    harness::wait_until("the resolution", || lab.ann.chat(&["history", "#lab"]).done().contains("RESOLVED"));
    assert_eq!(lab.alarm().unwrap().number, alarm.number);
}

#[test]
fn webhook_raises_an_alarm_although_its_creator_is_over_quota() {
    let mut lab = Lab::start();
    lab.ann.chat(&["send", "#lab", &"x".repeat(2048)]).done();
    lab.restart_with(["--account-quota", "2K"]);
    // The exemption is only for short messages.
    assert_eq!(lab.post(&"x".repeat(9000)), 507);
    assert_eq!(lab.alarm(), None);
    assert_eq!(lab.post("Freezer 2 is warm"), 200);
    assert!(lab.alarm().is_some());
    let statuses = Vec::from_iter((0..4).map(|_| lab.post("Freezer 2 is still warm")));
    assert_eq!(statuses.last(), Some(&507));
}

#[test]
fn webhook_raises_an_alarm_although_it_has_used_up_its_rate_limit() {
    let mut lab = Lab::start();
    lab.restart_with(["--write-rate", "1,1/m"]);
    // While a person's alarm is ringing, the posts are only messages. They are too long for the exemption.
    alarms::raise(&mut lab.root, lab.room, "Smoke").unwrap();
    wait_for("the limit", || (lab.post(&"x".repeat(9000)) == 429).then_some(()));
    let earlier = lab.alarm().unwrap();
    lab.answer(earlier);
    assert_eq!(lab.post("Freezer 2 is warm"), 200);
    assert!(lab.alarm().unwrap().is_open());
}

#[test]
fn board_raises_an_alarm_although_its_readings_have_used_up_its_quota() {
    let mut lab = Lab::start();
    let key = lab.add_board();
    lab.restart_with(["--account-quota", "1K"]);
    let mut board = plug(&lab.cluster.nodes[0], &key);
    let mut send = |to: To<'_>, text: &str| {
        board.endpoint.send(to, text).unwrap();
        wait_for("an outcome", || match board.next_event() {
            Event::Sent { .. } => Some(true),
            Event::Refused(_) => Some(false),
            _ => None,
        })
    };
    harness::wait_until("the quota", || !send(To::Name("ann"), &"x".repeat(300)));
    assert!(send(To::Conversation(lab.room), "The button was pressed."));
    assert!(lab.alarm().is_some());
}

#[test]
fn board_with_the_smallest_frames_follows_a_room_with_an_alarm_and_the_longest_texts() {
    let mut lab = Lab::start();
    let key = lab.add_board();
    let name = "𠀀".repeat(64);
    let topic = "t".repeat(TOPIC_BYTES_MAX);
    rooms::rename(&mut lab.root, lab.room, &name, &topic).unwrap();
    let text = "x".repeat(ALARM_TEXT_BYTES_MAX);

    // The first alarm arrives in a sync, and the second as an event. A frame that is too large would cause `Lost`.
    let first = alarms::raise(&mut lab.root, lab.room, &text).unwrap();
    let mut board = plug(&lab.cluster.nodes[0], &key);
    assert_eq!(board.next_event(), Event::Message);
    assert_eq!(board.endpoint.message().number, first);
    assert_eq!(board.next_event(), Event::Online);
    let second = alarms::raise(&mut lab.root, lab.room, &text).unwrap();
    alarms::end(&mut lab.root, lab.room, second).unwrap();
    let last = lab.root.send_text(lab.room, "all clear").unwrap();
    for number in [second, last] {
        assert_eq!(board.next_event(), Event::Message);
        assert_eq!(board.endpoint.message().number, number);
    }
}
