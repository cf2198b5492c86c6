//! What somebody learns about an alarm who was removed from its room, has joined it later, or is no member.

use std::io::{self, Read, Write};
use std::net::TcpStream;

use harness::cluster::{Cluster, Node};
use harness::device::Device;
use harness::v2_client::Client;
use harness::{WAIT_TIMEOUT, alarms, expect_reply, ntfy, rooms};
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::request::{Hello, History, Page, ReadRollCall, Rooms, Search, SetRole};
use wire::v2::room::Role;

use super::{School, log_in, wait_for_each};

const TEXT: &str = "Intruder";

/// How the item `alarm` begins in JSON/2.
const ALARM_ITEM: &str = r#""alarm":{"#;

/// A connection that keeps every byte that it receives.
struct Recorder {
    stream: TcpStream,
    received: Vec<u8>,
}

impl Read for Recorder {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.stream.read(buffer)?;
        self.received.extend(&buffer[..len]);
        Ok(len)
    }
}

impl Write for Recorder {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

/// A synced client whose frames are recorded in JSON/2.
fn recorded(node: &Node, name: &str) -> Client<Recorder> {
    let stream = TcpStream::connect(node.address()).unwrap();
    stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let hello = Hello { admin: true, revisions: true, ..rooms::hello() };
    let client = Client::over(Recorder { stream, received: Vec::new() }, Codec::Json2, hello).unwrap();
    let mut client = client.into_user(name).unwrap();
    rooms::sync(&mut client, 0).unwrap();
    client
}

/// Reads a room in every way, whether that is refused or not.
fn look_around(client: &mut Client<Recorder>, conversation: u64) {
    let requests = [
        Request::Conversations(Page::default()),
        Request::Rooms(Rooms::default()),
        Request::History(History { conversation, ..History::default() }),
        Request::Search(Search { pattern: TEXT, ..Search::default() }),
        Request::RollCall(ReadRollCall { conversation, ..ReadRollCall::default() }),
    ];
    for request in requests {
        client.ask(request, |_| Ok(())).unwrap();
    }
}

fn frames(client: Client<Recorder>) -> String {
    String::from_utf8(client.into_stream().0.received).unwrap()
}

#[test]
fn later_member_gets_no_frame_about_the_alarm_and_is_not_missing() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let School { mut root, room, .. } = School::new(node, 1);
    let mut earlier = recorded(node, "pupil0");
    let mut later = recorded(node, "later");
    let number = alarms::raise(&mut root, room, TEXT).unwrap();
    // Even a moderator, who may read roll calls, sees nothing below their floor.
    let later_id = alarms::add_as(&mut root, room, "later", Role::Moderator).unwrap();
    look_around(&mut later, room);
    let roll_call = alarms::roll_call(&mut root, room).unwrap();
    assert!(roll_call.total == 2 && !roll_call.answers.contains_key(&later_id), "{roll_call:?}");

    rooms::rename(&mut root, room, "academy", "").unwrap();
    alarms::end(&mut root, room, number).unwrap();
    let marker = root.send_text(room, "back to work").unwrap();
    for client in [&mut earlier, &mut later] {
        alarms::count_events_before(client, room, marker).unwrap();
        look_around(client, room);
    }

    let earlier = frames(earlier);
    assert!(earlier.contains(ALARM_ITEM) && earlier.contains(TEXT), "{earlier}");
    for later in [frames(later), frames(recorded(node, "later"))] {
        assert!(later.contains("academy"), "{later}");
        assert!(!later.contains(ALARM_ITEM) && !later.contains(TEXT), "{later}");
    }
}

#[test]
fn directory_shows_no_alarm_to_outsiders() {
    let cluster = Cluster::start(1);
    let mut root = alarms::administrator(&cluster.nodes[0]).unwrap();
    let room = rooms::create(&mut root, "canteen").unwrap();
    alarms::set_mode(&mut root, room, AlarmMode::RollCall).unwrap();
    super::Member::sign_up(&cluster.nodes[0], "cook");
    alarms::add_as(&mut root, room, "cook", Role::Member).unwrap();
    let mut outsider = recorded(&cluster.nodes[0], "outsider");
    alarms::raise(&mut root, room, TEXT).unwrap();
    look_around(&mut outsider, room);
    let outsider = frames(outsider);
    assert!(outsider.contains("canteen") && !outsider.contains(ALARM_ITEM), "{outsider}");
}

#[test]
fn removed_member_stops_ringing_and_stays_in_the_roll_call() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let notifications = ntfy::start(node).unwrap();
    let School { mut root, mut pupils, room } = School::new(node, 2);
    let topics = Vec::from_iter(pupils.iter_mut().map(|pupil| ntfy::subscribe(&mut pupil.client).unwrap()));
    let mut ann = Device::new_user(node, "ann");
    let ann_id = alarms::add_as(&mut root, room, "ann", Role::Member).unwrap();
    let number = alarms::raise(&mut root, room, TEXT).unwrap();
    ann.wait("the alarm", |model| model.open_alarms().count() == 1);
    wait_for_each(&notifications, &topics, ntfy::Notification::rings);

    let users = vec![ann_id, pupils[0].id];
    let seq = root.take_seq();
    let remove = SetRole { conversation: room, users, role: Role::Out.number(), seq, ..SetRole::default() };
    root.ask(Request::SetRole(remove), expect_reply!(Done(_) => ())).unwrap();
    ann.wait("the alarm to go", |model| model.open_alarms().count() == 0);
    assert_eq!(alarms::roll_call(&mut root, room).unwrap().total, 4);
    assert!(alarms::answer(&mut pupils[0].client, room, number, AlarmAnswer::Safe).is_err());

    // A new leader repeats the pushes at once, and so does a restarted one.
    cluster.stop();
    cluster.restart(&[0]);
    let mut later = wait_for_each(&notifications, &topics[1..], ntfy::Notification::rings);
    alarms::end(&mut log_in(node, "root"), room, number).unwrap();
    later.extend(wait_for_each(&notifications, &topics[1..], |notification| !notification.rings()));
    assert!(later.iter().all(|notification| notification.topic != topics[0]), "{later:?}");
}
