//! Webhooks and boards raise alarms with their ordinary messages.

use harness::board::emulated::provision_bot;
use harness::cluster::Cluster;
use harness::v2_client::Client;
use harness::{alarms, rooms, wait_for};
use wire::device::{Event, Key, To};
use wire::limits::{ALARM_TEXT_BYTES_MAX, OPEN_ALERTS_MAX, TOPIC_BYTES_MAX};
use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
use wire::v2::room::Role;

use crate::boards::plug;
use crate::chat_binary::{Terminal, signed_up};
use crate::chat_rooms::column;
use crate::webhooks::{Alertmanager, post, response_to_post, texts};

const FREEZER_1_DOWN: &str = r#"{"heartbeat": {"monitorID": 1, "status": 0}, "monitor": {"id": 1, "name": "Freezer 1"},
    "msg": "[Freezer 1] [🔴 Down] timeout"}"#;
const FREEZER_2_DOWN: &str = r#"{"heartbeat": {"monitorID": 2, "status": 0}, "monitor": {"id": 2, "name": "Freezer 2"},
    "msg": "[Freezer 2] [🔴 Down] timeout"}"#;
const FREEZER_1_UP: &str = r#"{"heartbeat": {"monitorID": 1, "status": 1}, "monitor": {"id": 1, "name": "Freezer 1"},
    "msg": "[Freezer 1] [✅ Up] 200 - OK"}"#;

const ALERTMANAGER_FIRING: &str = r#"{"receiver": "samira", "status": "firing", "alerts": [{"status": "firing",
    "labels": {"alertname": "FreezerWarm", "instance": "sensor-2.lab.example.org:9100",
    "job": "freezers", "severity": "critical"}, "annotations": {"summary": "Freezer 2 is at -41 °C"},
    "startsAt": "2027-01-09T03:00:00Z", "endsAt": "0001-01-01T00:00:00Z", "generatorURL": "",
    "fingerprint": "0123456789abcdef"}], "groupLabels": {"alertname": "FreezerWarm"},
    "commonLabels": {"alertname": "FreezerWarm", "instance": "sensor-2.lab.example.org:9100",
    "job": "freezers", "severity": "critical"}, "commonAnnotations": {"summary": "Freezer 2 is at -41 °C"},
    "externalURL": "http://alerts.example.org", "version": "4",
    "groupKey": "{}:{alertname=\"FreezerWarm\"}", "truncatedAlerts": 0}"#;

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

    /// Posts with this query and header, and returns whether that has raised an alarm.
    #[track_caller]
    fn rings_with(&mut self, query: &str, header: &str, body: &str) -> bool {
        let before = self.alarm_number();
        assert_eq!(post(&self.cluster.nodes[0], &format!("{}{query}", self.url), header, body), (200, "ok".into()));
        self.alarm_number() != before
    }

    #[track_caller]
    fn rings(&mut self, body: &str) -> bool {
        self.rings_with("", "X: y", body)
    }

    fn alarm_number(&mut self) -> Option<u64> {
        self.alarm().map(|alarm| alarm.number)
    }

    /// Waits until the room has `count` messages, and returns the text of the last one.
    fn wait_for_message(&self, count: usize) -> String {
        wait_for("a message", || texts(&self.ann).into_iter().nth(count - 1))
    }

    fn answer_latest(&mut self) {
        let alarm = self.alarm().unwrap();
        self.answer(alarm);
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
fn repeat_of_a_monitor_is_quiet_and_its_second_fault_rings() {
    let mut lab = Lab::start();
    assert!(lab.rings(FREEZER_1_DOWN));
    lab.answer_latest();
    assert!(!lab.rings(FREEZER_1_DOWN));
    assert!(!lab.rings(&FREEZER_1_DOWN.replace("timeout", "connection refused")));
    assert!(lab.rings(FREEZER_2_DOWN));
    assert!(lab.alarm().unwrap().is_open());
}

#[test]
fn recovery_is_a_message_that_ends_no_alarm_and_lets_the_fault_ring_again() {
    let mut lab = Lab::start();
    assert!(!lab.rings(FREEZER_1_UP));
    assert_eq!(texts(&lab.ann), ["[Freezer 1] [✅ Up] 200 - OK"]);
    assert!(lab.rings(FREEZER_1_DOWN));
    assert!(lab.rings(FREEZER_2_DOWN));

    assert!(!lab.rings(FREEZER_1_UP));
    assert!(lab.alarm().unwrap().is_open());
    lab.answer_latest();
    assert!(!lab.rings(FREEZER_2_DOWN));
    assert!(lab.rings(FREEZER_1_DOWN));
}

#[test]
fn alarm_in_the_format_of_alertmanager_begins_with_its_name_and_summary() {
    let mut lab = Lab::start();
    assert!(lab.rings(ALERTMANAGER_FIRING));
    let text = lab.wait_for_message(1);
    assert!(text.starts_with("**FreezerWarm**: Freezer 2 is at -41 °C\n"), "{text}");
    assert!(!lab.rings(&ALERTMANAGER_FIRING.replace("-41", "-40")));
    assert!(!lab.rings(&ALERTMANAGER_FIRING.replace("firing", "resolved")));
}

#[test]
fn sender_names_its_fault_and_its_status_in_headers_or_in_the_query() {
    let mut lab = Lab::start();
    assert!(lab.rings_with("", "Alert-Key: freezer 1", "-41 °C"));
    assert!(!lab.rings_with("?alert-key=freezer+1", "X: y", "@ann -40 °C"));
    assert!(lab.rings_with("?alert-key=freezer+2", "X: y", "-41 °C"));

    assert!(!lab.rings_with("?alert-key=freezer+1", "Alert-Status: resolved", "-80 °C"));
    assert!(!lab.rings_with("", "Alert-Key: freezer 2", "-41 °C"));
    assert!(lab.rings_with("", "Alert-Key: freezer 1", "-41 °C"));

    assert!(!lab.rings_with("?alert-status=resolved", "X: y", "All is well"));
    assert!(lab.rings_with("", "Alert-Key: freezer 2", "-41 °C"));
    assert!(lab.rings_with("?alert-status=worse", "Alert-Key: freezer 2", "-41 °C"));
}

#[test]
fn every_press_of_a_button_rings_but_not_its_retry() {
    let mut lab = Lab::start();
    assert!(lab.rings_with("", "Alert-Status: pressed", "Help in room 4"));
    lab.answer_latest();
    assert!(lab.rings_with("?alert-status=pressed", "Idempotency-Key: 1", "Help in room 4"));
    assert!(!lab.rings_with("?alert-status=pressed", "Idempotency-Key: 1", "Help in room 4"));
    assert!(lab.rings_with("?alert-status=pressed", "Idempotency-Key: 2", "Help in room 4"));
    assert!(lab.rings_with("?alert-status=pressed", "Idempotency-Key: 3", ""));
}

#[test]
fn first_alert_of_each_of_five_webhooks_rings() {
    let mut lab = Lab::start();
    for name in ["A", "B", "C", "D", "E"] {
        lab.ann.chat(&["room", "webhook", "lab", name]).done().trim().clone_into(&mut lab.url);
        assert!(lab.rings(FREEZER_1_DOWN), "{name}");
        lab.answer_latest();
    }
}

#[test]
fn alert_beyond_the_limit_of_open_ones_gets_429_and_rings_when_it_is_retried() {
    let mut lab = Lab::start();
    for number in 0..OPEN_ALERTS_MAX {
        assert_eq!(lab.post(&format!("Freezer {number} is warm")), 200);
    }
    let refused = response_to_post(&lab.cluster.nodes[0], &lab.url, "Idempotency-Key: 1", "Fire");
    assert_eq!((refused.status, refused.header("retry-after")), (429, Some("10")));
    assert!(!lab.rings(FREEZER_1_UP));
    lab.answer_latest();
    assert!(lab.rings_with("", "Idempotency-Key: 1", "Fire"));
}

/// Lets an alert fire, resolve and fire again. Returns the first two messages.
fn fire_resolve_and_fire_again(lab: &mut Lab, alertmanager: &Alertmanager) -> [String; 2] {
    alertmanager.alert("FreezerWarm", &[]);
    let firing = lab.wait_for_message(1);
    let first = lab.alarm().unwrap();
    lab.answer(first);

    alertmanager.resolve("FreezerWarm", &[]);
    let resolved = lab.wait_for_message(2);
    assert_eq!(lab.alarm_number(), Some(first.number));

    alertmanager.alert("FreezerWarm", &[]);
    lab.wait_for_message(3);
    assert!(lab.alarm().unwrap().is_open());
    [firing, resolved]
}

#[test]
#[ignore = "third-party"]
fn alertmanager_rings_for_each_fault_and_not_for_its_resolution_in_the_format_of_slack() {
    let mut lab = Lab::start();
    let alertmanager = Alertmanager::with_slack_receiver(&lab.cluster, &lab.url);
    let [_, resolved] = fire_resolve_and_fire_again(&mut lab, &alertmanager);
    assert!(resolved.contains("[RESOLVED]"), "{resolved}");
}

#[test]
#[ignore = "third-party"]
fn alertmanager_rings_for_each_fault_and_not_for_its_resolution_in_its_own_format() {
    let mut lab = Lab::start();
    let alertmanager = Alertmanager::start(&lab.cluster, &lab.url);
    let [firing, resolved] = fire_resolve_and_fire_again(&mut lab, &alertmanager);
    assert!(firing.starts_with("**FreezerWarm**: Freezer 2 is above -70 C\n"), "{firing}");
    assert!(resolved.starts_with("🟢 Resolved: **FreezerWarm**"), "{resolved}");

    // A second alert of the same group rings. Its end does not, although the first one still fires.
    lab.answer_latest();
    alertmanager.alert("FreezerWarm", &["shelf=top"]);
    let both = lab.wait_for_message(4);
    assert!(both.starts_with("**FreezerWarm**: Freezer 2 is above -70 C (`shelf=top`)\n"), "{both}");
    assert!(lab.alarm().unwrap().is_open());
    lab.answer_latest();
    alertmanager.resolve("FreezerWarm", &["shelf=top"]);
    lab.wait_for_message(5);
    assert!(!lab.alarm().unwrap().is_open());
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
fn webhook_raises_an_alarm_although_it_exceeds_the_request_rate() {
    let mut lab = Lab::start();
    lab.restart_with(["--request-rate", "100,1/h"]);
    // These posts are too long for the exemption, and have no text.
    harness::wait_until("the limit", || lab.post(&" ".repeat(9000)) == 429);
    let statuses = Vec::from_iter((0..8).map(|freezer| lab.post(&format!("Freezer {freezer} is warm"))));
    assert_eq!((&statuses[..3], statuses[7]), (&[200; 3][..], 429));
}

#[test]
fn webhook_raises_an_alarm_although_it_has_used_up_its_rate_limit() {
    let mut lab = Lab::start();
    lab.restart_with(["--write-rate", "1,1/m"]);
    // These posts are too long for the exemption. Each of them either rings, or is refused and not stored.
    let mut accepted = 0;
    harness::wait_until("the limit", || {
        let before = lab.alarm_number();
        let status = lab.post(&format!("{accepted} {}", "x".repeat(9000)));
        assert_eq!(lab.alarm_number() != before, status == 200);
        accepted += usize::from(status == 200);
        status == 429
    });
    assert_eq!(texts(&lab.ann).len(), accepted);
    assert!(lab.rings("Freezer 2 is warm"));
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
