//! Alarms with real nodes (docs/adr/0079). Webhooks, boards and gRPC are tested with the other clients.

mod limits;
mod no_majority;
mod privacy;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::mpsc::Receiver;

use harness::cluster::{Cluster, Node, json_answer};
use harness::ntfy::{self, Notification};
use harness::v2_client::{Client, password, signup};
use harness::{WAIT_TIMEOUT, alarms, expect_reply, rooms, wait_until};
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::code::Remedy;
use wire::v2::request::{AnswerAlarm, Page};
use wire::v2::{Reply, Request};

struct Member {
    client: Client,
    id: u64,
}

impl Member {
    fn sign_up(node: &Node, name: &str) -> Self {
        let mut client = rooms::greet(Ipv4Addr::LOCALHOST, node.address()).unwrap();
        let id = client.authenticate(signup(name, &password(name))).unwrap().unwrap().user;
        Self { client, id }
    }
}

/// Logs in as a new device.
fn log_in(node: &Node, name: &str) -> Client {
    let mut client = rooms::greet(Ipv4Addr::LOCALHOST, node.address()).unwrap();
    client.log_in(name).unwrap();
    client
}

/// A roll call room, with its owner `root` and the members `pupil0`, `pupil1` and so on.
struct School {
    root: Client,
    pupils: Vec<Member>,
    room: u64,
}

impl School {
    fn new(node: &Node, pupils: usize) -> Self {
        let mut root = alarms::administrator(node).unwrap();
        let pupils = Vec::from_iter((0..pupils).map(|number| Member::sign_up(node, &format!("pupil{number}"))));
        let ids = Vec::from_iter(pupils.iter().map(|pupil| pupil.id));
        let room = alarms::create_room(&mut root, "school", AlarmMode::RollCall, &ids).unwrap();
        Self { root, pupils, room }
    }
}

/// Receives notifications until each of `topics` has had one that `is_wanted`. Returns all that have arrived.
fn wait_for_each(
    notifications: &Receiver<Notification>,
    topics: &[String],
    is_wanted: impl Fn(&Notification) -> bool,
) -> Vec<Notification> {
    let mut missing = BTreeSet::from_iter(topics);
    let mut arrived = Vec::new();
    while !missing.is_empty() {
        let notification = notifications.recv_timeout(WAIT_TIMEOUT).expect("a push");
        if is_wanted(&notification) {
            missing.remove(&notification.topic);
        }
        arrived.push(notification);
    }
    arrived
}

/// Sends a write again until it is done.
fn retry(client: &mut Client, write: &Request<'_>) {
    let is_done = |reply: Reply<'_>| match reply {
        Reply::Done(_) => Ok(true),
        Reply::Error(error) if error.code.remedy() == Remedy::Retry => Ok(false),
        other => anyhow::bail!("{other:?}"),
    };
    wait_until("the write", || client.ask(write.clone(), is_done).unwrap());
}

#[test]
fn new_leader_pushes_only_to_those_without_an_answer_and_counts_exactly() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let follower = &cluster.nodes[cluster.follower()];
    let notifications = ntfy::start(follower).unwrap();
    let School { mut root, mut pupils, room } = School::new(follower, 12);
    let topics = Vec::from_iter(pupils.iter_mut().map(|pupil| ntfy::subscribe(&mut pupil.client).unwrap()));
    let number = alarms::raise(&mut root, room, "Fire").unwrap();
    wait_for_each(&notifications, &topics, Notification::rings);

    // Four pupils answer before the leader dies, four while it dies, and four never.
    for pupil in &mut pupils[..4] {
        alarms::answer(&mut pupil.client, room, number, AlarmAnswer::Safe).unwrap();
    }
    let mut in_flight = Vec::new();
    for Member { client, .. } in &mut pupils[4..8] {
        let answer = AlarmAnswer::NeedsHelp.number();
        let write = Request::Answer(AnswerAlarm {
            conversation: room,
            number,
            answer,
            user: 0,
            helped: false,
            seq: client.take_seq(),
        });
        client.send(write.clone()).unwrap();
        in_flight.push((client, write));
    }
    cluster.nodes[leader].kill();
    for (client, write) in in_flight {
        retry(client, &write);
    }
    let mut later = wait_for_each(&notifications, &topics[8..], Notification::rings);

    let roll_call = alarms::roll_call(&mut root, room).unwrap();
    let answers = Vec::from_iter(pupils.iter().map(|pupil| roll_call.answers[&pupil.id]));
    assert_eq!(answers, [[Some(AlarmAnswer::Safe); 4], [Some(AlarmAnswer::NeedsHelp); 4], [None; 4]].concat());
    assert_eq!([roll_call.total, roll_call.answered, roll_call.needs_help], [13, 8, 4]);

    alarms::end(&mut root, room, number).unwrap();
    later.extend(wait_for_each(&notifications, &topics, |notification| !notification.rings()));
    later.retain(|notification| notification.rings() && topics[..4].contains(&notification.topic));
    assert!(later.is_empty(), "{later:?}");
    cluster.restart(&[leader]);
    cluster.finish();
}

#[test]
fn answers_are_all_counted_and_send_no_frame_to_other_members() {
    let cluster = Cluster::start(1);
    let School { mut root, mut pupils, room } = School::new(&cluster.nodes[0], 50);
    let number = alarms::raise(&mut root, room, "Fire").unwrap();
    let mut silent = pupils.remove(0);
    rooms::sync(&mut silent.client, 0).unwrap();
    std::thread::scope(|scope| {
        for pupil in &mut pupils {
            scope.spawn(|| alarms::answer(&mut pupil.client, room, number, AlarmAnswer::NeedsHelp).unwrap());
        }
    });

    let marker = pupils[0].client.send_text(room, "everybody has answered").unwrap();
    assert_eq!(alarms::count_events_before(&mut silent.client, room, marker).unwrap(), 0);
    let roll_call = alarms::roll_call(&mut root, room).unwrap();
    assert_eq!([roll_call.total, roll_call.answered, roll_call.needs_help], [51, 49, 49]);
    cluster.finish();
}

#[test]
fn restore_and_import_keep_the_alarm_and_its_answers() {
    let old = Cluster::start(1);
    let run = |node: &Node, words: &[&str]| json_answer(&node.cli(&[words, &["--json"]].concat())).unwrap();
    let School { mut root, mut pupils, room } = School::new(&old.nodes[0], 1);
    let number = alarms::raise(&mut root, room, "Fire").unwrap();
    alarms::answer(&mut pupils[0].client, room, number, AlarmAnswer::NeedsHelp).unwrap();
    let alarm = alarms::latest(&mut root, room).unwrap();
    let [backup, export] = ["all.backup", "all.jsonl"].map(|name| old.profile(name).display().to_string());
    run(&old.nodes[0], &["backup", &backup]);
    run(&old.nodes[0], &["export", &export]);
    old.stop();

    let mut restored = Cluster::empty();
    let node = restored.new_node("restored");
    run(&node, &["restore", &backup, "--yes", "--new-ca"]);
    let mut root = log_in(restored.start_node(node, None), "root");
    assert_eq!(alarms::latest(&mut root, room).unwrap(), alarm);
    assert_eq!(alarms::roll_call(&mut root, room).unwrap().needs_help, 1);

    let imported = Cluster::start(1);
    run(&imported.nodes[0], &["import", &export, "--from", "samira", "--yes"]);
    let mut root = log_in(&imported.nodes[0], "root");
    let room = root.ask(
        Request::Conversations(Page::default()),
        expect_reply!(Conversations(page) => page.conversations[0].conversation),
    );
    let room = room.unwrap();
    assert_eq!(alarms::latest(&mut root, room).unwrap(), alarm);
    assert_eq!(alarms::roll_call(&mut root, room).unwrap().needs_help, 1);
    alarms::end(&mut root, room, number).unwrap();
}

#[test]
fn roll_call_keeps_who_was_unreachable_after_they_are_back() {
    let cluster = Cluster::start(1);
    let School { pupils, room, .. } = School::new(&cluster.nodes[0], 2);
    // A restart is the quickest way for everybody to be offline.
    cluster.stop();
    cluster.restart(&[0]);
    let node = &cluster.nodes[0];
    let mut root = log_in(node, "root");
    let _present = log_in(node, "pupil0");
    let number = alarms::raise(&mut root, room, "Fire").unwrap();

    // While the alarm is open, a reply shows the present state and not the recorded one.
    let state = rusqlite::Connection::open(node.dir.join("state.db")).unwrap();
    let is_recorded = || state.query_one("SELECT max(unreachable) FROM attendance", [], |row| row.get(0)).ok();
    wait_until("the leader's check", || is_recorded() == Some(true));
    alarms::end(&mut root, room, number).unwrap();
    let _back = log_in(node, "pupil1");
    assert_eq!(alarms::roll_call(&mut root, room).unwrap().unreachable, [pupils[1].id]);
}
