//! Alarms in the `chat` command line, with the real binaries.

use std::io::{BufRead as _, BufReader, Lines};
use std::process::{ChildStderr, Stdio};
use std::sync::mpsc::Receiver;

use harness::cluster::Cluster;
use harness::{Running, wait_for, wait_until};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::chat_binary::{REFUSED, Ran, Tail, Terminal, UNREACHABLE, USAGE, signed_up};
use crate::chat_rooms::column;

const NOT_SENT: &str = "Not sent. Warn people another way.";

/// Runs a command that must not need a password, and so gets a wrong one.
fn run(person: &Terminal, command: &str) -> Ran {
    person.chat_with_password("wrong", &Vec::from_iter(command.split(' ')))
}

/// Makes ann an administrator, and creates an alarm room. `room` has its name and the other arguments of `room create`.
fn create_alarm_room(cluster: &Cluster, ann: &Terminal, room: &[&str], mode: &str) {
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    ann.chat(&[&["room", "create"], room].concat()).done();
    ann.chat(&["alarm", "set", room[0], mode]).done();
}

/// The next object of this type that a command prints.
fn next_object(lines: &Receiver<String>, kind: &str) -> Value {
    wait_for(kind, || {
        lines.try_iter().map(|line| serde_json::from_str::<Value>(&line).unwrap()).find(|line| line["type"] == kind)
    })
}

/// A running `chat alarm raise --json`.
struct Raising {
    process: Running,
    lines: Receiver<String>,
    errors: Lines<BufReader<ChildStderr>>,
}

impl Raising {
    fn start(person: &Terminal, arguments: &[&str]) -> Self {
        let mut command = person.command(&[&["--json", "alarm", "raise"], arguments].concat());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let errors = BufReader::new(child.stderr.take().unwrap()).lines();
        let mut process = Running(child);
        Self { lines: process.lines(), process, errors }
    }

    /// Waits until the alarm is stored, and returns its number.
    fn number(&self) -> Value {
        next_object(&self.lines, "stored")["number"].take()
    }

    /// Waits for the warning. If it never comes, the command ends after its own timeout.
    fn wait_for_warning(&mut self) {
        let warning = self.errors.next().unwrap().unwrap();
        assert!(warning.contains(NOT_SENT) && self.process.exited().is_none(), "{warning}");
    }

    #[track_caller]
    fn fails(mut self, code: i32, name: &str, text: &str) {
        assert_eq!(self.process.wait_exit().code(), Some(code));
        let line: Value = serde_json::from_str(&self.errors.last().unwrap().unwrap()).unwrap();
        assert!(line["error"]["name"] == name && line["error"]["text"].as_str().unwrap().contains(text), "{line}");
    }
}

#[test]
fn roll_call_is_raised_answered_shown_and_ended() {
    let (cluster, [ann, bob, carol]) = signed_up(1, ["ann", "bob", "carol"]);
    create_alarm_room(&cluster, &ann, &["school", "bob", "--public"], "roll-call");
    ann.chat(&["alarm", "set", "school", "first-answer", "--silent"]).done();
    ann.chat(&["alarm", "set", "school", "roll-call"]).done();
    for command in ["room list --public", "room join school", "room show school"] {
        let shown = run(&carol, command).done();
        assert!(shown.contains("during quiet hours") && shown.contains("no sound"), "{shown}");
    }
    assert_eq!(column(&bob, "room list", "room", "alarm_mode"), ["roll_call"]);
    bob.chat(&["alarm", "set", "school", "off"]).failed(REFUSED, "administrator");
    run(&bob, "alarm raise school").failed(REFUSED, NOT_SENT);
    run(&bob, "alarm answer safe").failed(REFUSED, "no alarm is open");

    let tail = Tail::start(&bob, &["tail", "--json"]);
    let drill = Raising::start(&ann, &["school", "Lockdown", "--drill", "--wait"]);
    let number = drill.number();
    let started = next_object(&tail.lines, "alarm");
    assert_eq!(json!([started["text"], started["drill"], started["ringing"]]), json!(["Lockdown", true, true]));

    run(&ann, "alarm answer safe").done();
    run(&bob, "alarm answer").failed(USAGE, "safe or help");
    assert_eq!(run(&bob, "alarm answer school safe --number 1 --json").error()["name"], "outdated");
    run(&bob, "alarm answer safe --for carol").failed(REFUSED, "moderator");
    run(&bob, &format!("alarm answer help --number {number}")).done();
    assert_eq!(next_object(&drill.lines, "roll_call_entry")["username"], "bob");
    let mut waiting = drill.process;
    assert!(waiting.wait_exit().success());

    let [own] = &run(&bob, "alarm status --json").json()[..] else { panic!("a member must not see the roll call") };
    assert_eq!(own["own_answer"], "needs_help");
    run(&bob, "alarm status --csv").failed(REFUSED, "only moderators");
    assert_eq!(column(&ann, "alarm status", "roll_call_entry", "answer"), ["needs_help", "none", "safe"]);
    run(&ann, "alarm answer safe --for carol").done();
    let shown = run(&carol, "alarm status").done();
    assert!(shown.starts_with("Silent drill in #school") && shown.contains("safe, marked by ann"), "{shown}");

    run(&bob, "alarm end").failed(REFUSED, "only moderators");
    assert!(run(&ann, "alarm end").done().contains("ended drill"));
    assert_eq!(next_object(&tail.lines, "alarm")["ended_by"], "ann");
    let csv = run(&ann, "alarm status school --csv").done();
    let rows = Vec::from_iter(csv.split_terminator("\r\n"));
    assert!(rows.len() == 4 && rows[1].starts_with("drill,school,") && rows[1].contains(",bob,needs_help,"), "{csv}");
    assert!(rows[3].contains(",carol,safe,") && rows[3].contains(",ann,") && rows[3].contains(",Lockdown,"), "{csv}");
}

#[test]
fn waiting_succeeds_only_if_somebody_answers() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    create_alarm_room(&cluster, &ann, &["freezer", "bob"], "first-answer");
    create_alarm_room(&cluster, &ann, &["ship", "bob"], "roll-call");

    let mut earlier = Raising::start(&ann, &["freezer", "--wait"]);
    let earlier_number = earlier.number();
    let mut answered = Raising::start(&bob, &["freezer", "--wait"]);
    answered.number();
    run(&bob, &format!("alarm answer freezer --number {earlier_number}")).done();
    assert_eq!(next_object(&earlier.lines, "roll_call_entry")["username"], "bob");
    assert!(earlier.process.wait_exit().success() && answered.process.exited().is_none());

    let ended = Raising::start(&ann, &["ship", "--wait"]);
    ended.number();
    assert_eq!(column(&ann, "alarm status", "alarm", "room"), ["freezer", "ship"]);
    run(&ann, "alarm end").failed(USAGE, "several alarms are open");
    run(&ann, "alarm answer freezer").done();
    assert_eq!(next_object(&answered.lines, "alarm")["ended_by"], "ann");
    assert!(answered.process.wait_exit().success());

    run(&ann, "alarm answer ship safe").done();
    ann.with_profile("phone").chat(&["login", "ann"]).done();
    run(&ann.with_profile("phone"), "alarm end").done();
    ended.fails(REFUSED, "unanswered", "has ended");
}

#[test]
fn script_repeats_an_alert_by_its_key_and_a_second_one_is_shown_with_it() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    create_alarm_room(&cluster, &ann, &["freezer"], "first-answer");
    run(&ann, "alarm raise freezer").failed(REFUSED, "would reach nobody");
    run(&ann, "room add freezer bob").done();
    run(&bob, "notify room:freezer nothing").done();

    run(&ann, "alarm raise freezer warm --key one").done();
    run(&ann, "alarm raise freezer warmer --key one").failed(REFUSED, "already ringing");
    run(&ann, "alarm raise freezer fire --key two").done();
    let shown = run(&bob, "alarm status").done();
    assert!(
        shown.contains("fire") && shown.contains("from ann: warm") && shown.contains("nobody is on duty"),
        "{shown}"
    );
    assert_eq!(column(&bob, "alarm status", "alert", "text"), ["warm"]);
}

#[test]
fn call_for_help_is_followed_and_the_record_is_kept_until_it_is_erased() {
    let (cluster, [ann, bob, _carol]) = signed_up(1, ["ann", "bob", "carol"]);
    create_alarm_room(&cluster, &ann, &["ship", "bob", "carol"], "roll-call");
    let tail = Tail::start(&ann, &["tail", "--json"]);
    run(&ann, "alarm raise ship Muster").done();
    let number = next_object(&tail.lines, "alarm")["number"].take();
    run(&bob, "alarm answer help").done();
    assert_eq!(next_object(&tail.lines, "roll_call_entry")["username"], "bob");
    drop(tail);

    let ended = run(&ann, "alarm end");
    assert!(ended.err.contains("needing help: bob"), "{}", ended.err);
    ended.done();
    let answers = column(&ann, &format!("alarm history ship {number}"), "roll_call_entry", "answer");
    assert_eq!(answers, ["needs_help", "none", "none"]);
    run(&ann, "alarm raise ship Lifeboats --drill").done();
    run(&ann, "alarm end").done();

    assert_eq!(column(&ann, "alarm history ship", "past_alarm", "text"), ["Muster", "Lifeboats"]);
    run(&bob, "alarm history ship").failed(REFUSED, "moderator");
    let csv = run(&ann, "alarm history ship --csv").done();
    assert_eq!((csv.lines().count(), csv.matches(",needs_help,").count()), (7, 1), "{csv}");

    run(&ann, &format!("alarm erase ship {number}")).failed(USAGE, "1 needs help");
    ann.chat(&["alarm", "erase", "ship", &number.to_string(), "--yes"]).done();
    run(&ann, &format!("alarm history ship {number}")).failed(REFUSED, "no roll call");
    ann.chat(&["account", "delete"]).failed(USAGE, "lose their only owner");
}

#[test]
fn alarms_overtake_a_rate_limited_backlog() {
    const BURST: usize = 8;
    const MESSAGES: usize = BURST + 2;

    let cluster = Cluster::start_with_args(1, &["--write-rate", &format!("{BURST},1/h")]);
    let ann = Terminal::new(&cluster, "ann", 0);
    ann.chat(&["signup", "ann"]).done();
    Terminal::new(&cluster, "bob", 0).chat(&["signup", "bob"]).done();
    create_alarm_room(&cluster, &ann, &["ship", "bob"], "roll-call");
    for position in 0..MESSAGES {
        run(&ann, &format!("send ann --queue {position}")).done();
    }
    // The backlog must hold sequence numbers, which the cluster applies in order.
    wait_until("a rate-limited message", || {
        run(&ann, "status").done();
        column(&ann, "outbox", "outgoing", "state").last().is_some_and(|state| state == "sent")
    });

    run(&ann, "alarm raise ship --timeout 20s").done();
    run(&ann, "alarm answer safe").done();
    assert_eq!(column(&ann, "alarm status", "roll_call", "answered"), [1]);
    run(&ann, "alarm end").done();

    let mut texts = column(&ann, "history ann", "message", "text");
    assert!(texts.len() < MESSAGES);
    texts.extend(column(&ann, "outbox", "outgoing", "text"));
    assert_eq!(texts, Vec::from_iter((0..MESSAGES).map(|position| position.to_string())));
}

#[test]
fn alarm_that_was_reported_as_failed_is_never_sent_later() {
    let (cluster, [ann, bob, carol, dave]) = signed_up(1, ["ann", "bob", "carol", "dave"]);
    create_alarm_room(&cluster, &ann, &["ship", "bob", "carol", "dave"], "roll-call");
    // Dave's profile does not know the room, so his alarm never reaches the outbox.
    run(&bob, "room list").done();
    // With a live connection, the alarm gets a sequence number and reaches the socket of the frozen server.
    let tail = Tail::start(&carol, &["tail", "--json"]);
    next_object(&tail.lines, "notice");
    // Only an alarm for a room's id is sent without a sync.
    let ship = column(&carol, "room list", "room", "conversation")[0].to_string();
    let node = &cluster.nodes[0];
    node.freeze();

    // This one goes first and alone, because the device gives the connection up after eight seconds.
    let mut on_its_way = Raising::start(&carol, &[&ship]);
    wait_until("the alarm to leave the device", || carol.has_write_in_flight());
    let mut timed_out = Raising::start(&ann, &["ship", "--timeout", "8s"]);
    let mut interrupted = Raising::start(&bob, &[&ship]);
    let mut unqueued = Raising::start(&dave, &["ship"]);
    timed_out.wait_for_warning();
    for raising in [&mut interrupted, &mut on_its_way, &mut unqueued] {
        raising.wait_for_warning();
        raising.process.signal(Signal::INT);
    }
    interrupted.fails(UNREACHABLE, "unreachable", "withdrawn");
    unqueued.fails(UNREACHABLE, "unreachable", "withdrawn");
    on_its_way.fails(UNREACHABLE, "outcome_unknown", "not be sent again");
    timed_out.fails(UNREACHABLE, "unreachable", "withdrawn");

    drop(tail);
    node.kill();
    node.start(None);
    for person in [&ann, &bob, &carol, &dave] {
        // A device's writes are applied in order, so this one would follow the alarm.
        run(person, "send room:ship back").done();
    }
    assert_eq!(run(&ann, "alarm status ship --json").done(), "");
}
