//! No rate limit, quota, full disk or backlog delays an alarm or an answer.

use client_core::command::Command;
use harness::cluster::Cluster;
use harness::device::Device;
use harness::{alarms, wait_for};
use wire::v2::alarm::AlarmAnswer;
use wire::v2::request::Send;
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

use super::{School, log_in};

fn restart_with(cluster: &mut Cluster, args: [&str; 2]) {
    cluster.stop();
    cluster.nodes[0].args = args.map(String::from).into();
    cluster.restart(&[0]);
}

#[test]
fn alarm_is_raised_answered_and_ended_while_messages_are_refused() {
    let mut cluster = Cluster::start(1);
    let room = School::new(&cluster.nodes[0], 1).room;
    let limits = [
        (["--write-rate", "1,1/m"], Code::Busy),
        (["--account-quota", "1K"], Code::QuotaReached),
        (["--disk-reserve", "1000000G"], Code::DiskFull),
    ];
    for (args, expected) in limits {
        restart_with(&mut cluster, args);
        let node = &cluster.nodes[0];
        let text = &"x".repeat(1024);
        let mut flooder = log_in(node, "pupil0");
        let code = wait_for("a refusal", || {
            let send = Send { username: "root", text, seq: flooder.take_seq(), ..Send::default() };
            let code = |reply: Reply<'_>| Ok(if let Reply::Error(error) = reply { Some(error.code) } else { None });
            flooder.ask(Request::Send(send), code).unwrap()
        });
        assert_eq!(code, expected);

        let mut pupil = log_in(node, "pupil0");
        let number = alarms::raise(&mut pupil, room, "Fire").unwrap();
        alarms::answer(&mut pupil, room, number, AlarmAnswer::NeedsHelp).unwrap();
        assert_eq!(alarms::roll_call(&mut pupil, room).unwrap().needs_help, 1);
        alarms::end(&mut pupil, room, number).unwrap();
    }
}

#[test]
fn client_library_lets_an_alarm_and_an_answer_overtake_rate_limited_writes() {
    const BACKLOG: u64 = 20;
    let mut cluster = Cluster::start(1);
    let School { mut root, room, .. } = School::new(&cluster.nodes[0], 0);
    let mut ann = Device::new_user(&cluster.nodes[0], "ann");
    alarms::add_as(&mut root, room, "ann", Role::Member).unwrap();
    ann.cut();
    restart_with(&mut cluster, ["--write-rate", "1,1/m"]);
    ann.resume();
    ann.wait_synced();

    // At this rate the backlog takes twenty minutes, which is far longer than `ask` waits.
    for count in 0..BACKLOG {
        ann.send(Command::nickname(&format!("Ann {count}")));
    }
    ann.wait("the backlog", |model| model.outbox.len() as u64 >= BACKLOG - 1);
    ann.ask(Command::raise_alarm(room, "Fire", false)).unwrap();
    ann.wait("the alarm", |model| model.alarm(room).is_some());
    let number = ann.model.alarm(room).unwrap().number;
    ann.ask(Command::answer_alarm(room, number, AlarmAnswer::NeedsHelp)).unwrap();
    let mut root = log_in(&cluster.nodes[0], "root");
    assert_eq!(alarms::roll_call(&mut root, room).unwrap().needs_help, 1);

    // The overtaken writes are not lost.
    restart_with(&mut cluster, ["--write-rate", "off"]);
    ann.wait_outbox_empty();
    let last = format!("Ann {}", BACKLOG - 1);
    ann.wait("the last nickname", |model| model.people.get(&model.me()).is_some_and(|me| me.nickname == last));
}
