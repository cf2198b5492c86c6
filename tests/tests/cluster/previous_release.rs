//! An everyday scenario with the real servers and clients of the previous release beside those of this build.
//!
//! `cargo xtask test --suite compatibility` builds that release. A change to a protocol should extend the scenario.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use harness::cluster::{Cluster, Node, built, program_at, run_to_end};
use harness::device::link;
use harness::history::{purge_log, short_log, writer_client};
use harness::python::ROOT;
use harness::v2_client::Client;
use harness::{Running, WAIT_TIMEOUT, alarms, expect_reply, rooms, wait_until};
use rig::paths::previous_release;
use serde_json::Value;
use wire::v2::admin::Setting;
use wire::v2::alarm::AlarmMode;
use wire::v2::call::{CALL_TEXT, Signal, SignalKind};
use wire::v2::request::{Page, SetAlarms, SetMeetingUrl, SetPolicy};
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

/// A bot that answers `!ping NAME`, where NAME is its first argument.
const BOT: &str = r#"
import sys
from samira import Bot
bot = Bot(sys.argv[1])
bot.on_message("!ping " + sys.argv[1])(lambda message: message.reply("pong from " + sys.argv[1]))
bot.run()
"#;

/// An export that has nothing but a setting which release 0.1.0 does not know.
const EXPORT_WITH_CALLS_OFF: &str = r#"{"type":"samira","version":1}
{"type":"policy","setting":"calls","value":0}
{"type":"end","lines":2}
"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Release {
    Previous,
    Current,
}

impl Release {
    fn program(self, name: &str) -> PathBuf {
        match self {
            Self::Previous => previous_release().join("target/debug").join(name),
            Self::Current => built(name),
        }
    }

    fn python_package(self) -> PathBuf {
        let sources = match self {
            Self::Previous => previous_release(),
            Self::Current => ROOT.into(),
        };
        sources.join("client-fltk/python")
    }

    fn of(node: &Node) -> Self {
        if node.program.is_some() { Self::Previous } else { Self::Current }
    }
}

/// A user of `chat`.
struct Person {
    name: &'static str,
    release: Release,
    profile: PathBuf,
}

impl Person {
    fn sign_up(cluster: &Cluster, name: &'static str, release: Release, node: &Node) -> Self {
        let person = Self { name, release, profile: cluster.profile(name) };
        person.chat(&["--connect", &link(node).to_string(), "signup", name]);
        person
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = program_at(&self.release.program("chat"));
        command.env("SAMIRA_PASSWORD", format!("the password of {}", self.name));
        command.env("SAMIRA_PROFILE_DIR", &self.profile).args(words);
        command
    }

    #[track_caller]
    fn chat(&self, words: &[&str]) -> String {
        let output = run_to_end(&mut self.command(words));
        assert!(output.status.success(), "{} {words:?}: {}", self.name, String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn json(&self, words: &[&str]) -> Vec<Value> {
        self.chat(&[words, &["--json"]].concat()).lines().map(|line| line.parse().unwrap()).collect()
    }

    /// Sends a message with these further arguments, and returns its number.
    #[track_caller]
    fn send(&self, words: &[&str]) -> String {
        self.json(&[&["send"], words].concat())[0]["number"].to_string()
    }

    #[track_caller]
    fn message(&self, conversation: &str, number: &str) -> Option<Value> {
        let number: Value = number.parse().unwrap();
        self.json(&["history", conversation]).into_iter().find(|message| message["number"] == number)
    }
}

/// Each person writes in every common way, and the other one must see it.
fn chat_both_ways(cluster: &Cluster, people: [&Person; 2], round: &str) {
    for [writer, reader] in [people, [people[1], people[0]]] {
        let text = format!("grüß dich from {} {round}", writer.name);
        let direct = writer.send(&[reader.name, &text]);
        assert_eq!(reader.message(writer.name, &direct).unwrap()["text"], text);
        writer.chat(&["delete", reader.name, &direct]);
        assert_eq!(reader.message(writer.name, &direct), None);

        let file = cluster.profile("results.csv");
        fs::write(&file, &text).unwrap();
        let results = writer.send(&["room:lab", "results", "--file", file.to_str().unwrap()]);
        assert_eq!(reader.chat(&["get", "room:lab", &results, "-o", "-"]), text);

        let reply = reader.send(&["room:lab", "thanks", "--reply-to", &results]);
        let edited = format!("many thanks @{} {round}", writer.name);
        reader.chat(&["edit", "room:lab", &reply, &edited]);
        reader.chat(&["react", "room:lab", &results, "👍"]);
        assert_eq!(writer.message("room:lab", &reply).unwrap()["text"], edited);
        assert!(writer.message("room:lab", &results).unwrap()["reactions"].to_string().contains('👍'));
        assert_eq!(writer.json(&["search", &edited])[0]["number"].to_string(), reply);
    }
}

/// Adds a bot to the room, and starts it with the Python package of `release`.
fn start_bot(cluster: &Cluster, administrator: &Person, name: &str, release: Release) -> Running {
    let token = administrator.chat(&["admin", "bot", "add", name]);
    administrator.chat(&["room", "add", "lab", name]);
    let directory = cluster.profile(name);
    fs::create_dir(&directory).unwrap();
    let mut python = Command::new("python3");
    python.args(["-B", "-c", BOT, name]).current_dir(directory).env("PYTHONPATH", release.python_package());
    python.env("SAMIRA_CONNECT", link(&cluster.nodes[0]).to_string()).env("SAMIRA_PASSWORD", token.trim());
    Running(python.spawn().unwrap())
}

/// Pings a bot until it answers. A bot ignores what was written before its first start.
fn wait_for_pong(person: &Person, bot: &str) {
    let before: u64 = person.send(&["room:lab", "are the bots there?"]).parse().unwrap();
    wait_until("the bot to answer", || {
        person.send(&["room:lab", &format!("!ping {bot}")]);
        let is_answer = |message: &Value| {
            message["number"].as_u64().unwrap() > before && message["text"] == format!("pong from {bot}")
        };
        person.json(&["history", "room:lab"]).iter().any(is_answer)
    });
}

/// Kills and restarts the leader until a server of `release` leads.
fn elect(cluster: &Cluster, release: Release) {
    wait_until("a leader of the other release", || {
        let leader = cluster.leader();
        if Release::of(&cluster.nodes[leader]) == release {
            return true;
        }
        cluster.nodes[leader].kill();
        cluster.wait_new_leader(leader);
        cluster.restart(&[leader]);
        false
    });
}

fn upgrade(cluster: &mut Cluster, node: usize) {
    cluster.nodes[node].stop();
    cluster.nodes[node].program = None;
    cluster.restart(&[node]);
}

/// Sends a request, and returns the code of the refusal, if there is one.
fn refusal(client: &mut Client, request: Request<'_>) -> Option<Code> {
    let code = |reply: Reply<'_>| Ok(if let Reply::Error(error) = reply { Some(error.code) } else { None });
    client.ask(request, code).unwrap()
}

/// Tries to turn on alarms in a room. Returns the code of the refusal, if there is one.
fn refusal_of_alarms(root: &mut Client, conversation: u64) -> Option<Code> {
    let set = SetAlarms { conversation, mode: AlarmMode::RollCall.number(), silent: false, seq: root.take_seq() };
    refusal(root, Request::SetAlarms(set))
}

/// Tries a signal in a room, the policy `calls` and the meeting URL. Returns the code of each refusal.
fn refusals_of_calls(root: &mut Client, conversation: u64) -> [Option<Code>; 3] {
    let signal = Signal { conversation, kind: SignalKind::Present.number(), from_endpoint: 1, ..Signal::default() };
    let calls = SetPolicy { key: Setting::Calls.number(), value: 1, conversation: 0, seq: root.take_seq() };
    let url = SetMeetingUrl { url: "https://meet.example.org/{id}", seq: root.take_seq() };
    [Request::Signal(signal), Request::SetPolicy(calls), Request::SetMeetingUrl(url)]
        .map(|request| refusal(root, request))
}

/// Nothing about calls gets past a new server while an old voter is left, whoever asks for it.
fn check_calls_wait_for_the_upgrade(cluster: &Cluster, node: &Node, root: &mut Client, room: u64) {
    assert_eq!(refusals_of_calls(root, room), [Some(Code::NotYet); 3]);

    let export = cluster.profile("calls.jsonl");
    fs::write(&export, EXPORT_WITH_CALLS_OFF).unwrap();
    let commands: [&[&str]; 3] = [
        &["policy", "set", "calls", "off"],
        &["policy", "meeting-url", "https://meet.example.org"],
        &["import", export.to_str().unwrap(), "--from", "samira", "--yes"],
    ];
    for command in commands {
        let output = node.cli(command);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && error.contains("runs an older release"), "{command:?}: {error}");
    }

    // The old server goes on applying entries, and reaches the same state hash.
    root.send_text(room, "still here").unwrap();
    cluster.settle();
}

/// An old client shows a call as a plain message, and reads a policy and an audit log that have more than it knows.
fn check_call_with_old_client(root: &mut Client, room: u64, administrator: &Person) {
    assert_eq!(refusals_of_calls(root, room), [None; 3]);
    let number = root.send_text(room, CALL_TEXT).unwrap();
    assert_eq!(administrator.message("room:academy", &number.to_string()).unwrap()["text"], "📞 Call");
    assert_eq!(administrator.json(&["admin", "policy", "get"])[0]["direct_messages"], "everybody");
    assert!(administrator.chat(&["admin", "audit"]).contains("changed a setting"));
}

/// An old client shows an alarm as a mention. It replaces all the settings that it knows, which must not affect the alarm.
fn check_alarm_with_old_client(root: &mut Client, room: u64, owner: &Person) {
    wait_until("the cluster to allow alarms", || refusal_of_alarms(root, room).is_none());
    let number = alarms::raise(root, room, "Fire").unwrap();
    let alarm = alarms::latest(root, room).unwrap();
    let message = owner.message("room:school", &number.to_string()).unwrap();
    assert!(message["text"] == "🚨 Fire" && message["mentions_me"] == true, "{message}");

    owner.chat(&["room", "set", "school", "--name", "academy", "--topic", "Stay calm"]);
    let list = Request::Conversations(Page { conversation: room, ..Page::default() });
    let settings =
        expect_reply!(Conversations(page) => page.conversations[0].room.map(|it| (it.name.to_owned(), it.alarm_mode)));
    assert_eq!(root.ask(list, settings).unwrap(), Some(("academy".to_owned(), AlarmMode::RollCall.number())));
    assert_eq!(alarms::latest(root, room).unwrap(), alarm);

    // The notice of the end has an act that the old client does not know.
    alarms::end(root, room, number).unwrap();
    let marker = root.send_text(room, "all clear").unwrap();
    assert!(owner.message("room:academy", &marker.to_string()).is_some());
}

#[test]
#[ignore = "compatibility"]
fn previous_release_works_beside_this_build() {
    let mut cluster = Cluster::start_prepared(3, |node| {
        if node.name != "n3" {
            node.program = Some(Release::Previous.program("node"));
        }
    });
    // Each client begins at a server of the other release.
    let ann = Person::sign_up(&cluster, "ann", Release::Previous, &cluster.nodes[2]);
    let bob = Person::sign_up(&cluster, "bob", Release::Current, &cluster.nodes[0]);
    assert!(cluster.nodes[0].cli(&["account", "promote", "ann"]).status.success());
    ann.chat(&["room", "create", "lab", "bob"]);
    let _bots =
        [start_bot(&cluster, &ann, "oldbot", Release::Previous), start_bot(&cluster, &ann, "newbot", Release::Current)];
    let everyday = |cluster: &Cluster, round: &str| {
        println!("chatting {round}");
        chat_both_ways(cluster, [&ann, &bob], round);
        wait_for_pong(&bob, "oldbot");
        wait_for_pong(&ann, "newbot");
        // This compares the state hashes of the two releases.
        cluster.settle();
    };

    elect(&cluster, Release::Previous);
    everyday(&cluster, "under an old leader");

    // Once two servers are new, the death of the old leader elects one of them.
    upgrade(&mut cluster, 1);
    elect(&cluster, Release::Current);
    everyday(&cluster, "under a new leader");

    let mut root = alarms::administrator(&cluster.nodes[2]).unwrap();
    let school = rooms::create(&mut root, "school").unwrap();
    alarms::add_as(&mut root, school, "ann", Role::Owner).unwrap();
    assert_eq!(refusal_of_alarms(&mut root, school), Some(Code::NotYet));
    check_calls_wait_for_the_upgrade(&cluster, &cluster.nodes[2], &mut root, school);

    upgrade(&mut cluster, 0);
    check_alarm_with_old_client(&mut root, school, &ann);
    check_call_with_old_client(&mut root, school, &ann);
    everyday(&cluster, "after the upgrade");

    // An old client gets live events from the new servers.
    let mut tail = Running(ann.command(&["tail", "--json"]).stdout(Stdio::piped()).spawn().unwrap());
    let lines = tail.lines();
    bob.send(&["ann", "live"]);
    while lines.recv_timeout(WAIT_TIMEOUT).unwrap().parse::<Value>().unwrap()["text"] != "live" {}
    drop(tail);

    // The new client takes over the profile of the old one, without a login.
    let history = ann.json(&["history", "room:lab"]);
    let upgraded = Person { release: Release::Current, ..ann };
    assert_eq!(upgraded.json(&["history", "room:lab"]).len(), history.len());
    cluster.finish();
}

#[test]
#[ignore = "compatibility"]
fn leader_stays_while_every_older_server_needs_a_snapshot() {
    let cluster = Cluster::start_prepared(5, |node| {
        node.env.push(short_log("32,64"));
        if ["n1", "n2"].contains(&node.name.as_str()) {
            node.program = Some(Release::Previous.program("node"));
        }
    });
    let (older, upgraded) = cluster.nodes.split_at(2);
    for node in older {
        node.stop();
    }
    wait_until("an upgraded leader", || upgraded.iter().any(Node::leads));
    purge_log(&Vec::from_iter(upgraded), &mut writer_client(&cluster), "scribe");

    for node in older {
        node.start(None);
    }
    let count = |text| upgraded.iter().map(|node| node.printed().matches(text).count()).sum::<usize>();
    wait_until("both to refuse snapshots repeatedly", || count("a snapshot was not taken") >= 4);
    assert_eq!(count("transferring the leadership"), 0);
}

#[test]
#[ignore = "compatibility"]
fn server_of_each_release_rejoins_under_a_leader_of_the_other() {
    for (rejoins, leads) in [(Release::Current, Release::Previous), (Release::Previous, Release::Current)] {
        let mut cluster = Cluster::start_prepared(3, |node| node.program = Some(Release::Previous.program("node")));
        upgrade(&mut cluster, 1);
        if leads == Release::Current {
            upgrade(&mut cluster, 2);
        }
        // It is the only server of its release, so one of the other release leads without it.
        let rejoining = cluster.nodes.iter().find(|node| Release::of(node) == rejoins).unwrap();
        rejoining.kill();
        fs::remove_file(rejoining.dir.join("log.db")).unwrap();
        rejoining.start(None);
        cluster.wait_voters(3);
        cluster.finish();
    }
}
