//! An everyday scenario with the real clients of the previous release beside those of this build, at each stage of an
//! upgrade. A change to the client protocol should extend it.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use harness::cluster::{Cluster, Node, built, program_at, run_to_end};
use harness::device::link;
use harness::python::ROOT;
use harness::{Running, WAIT_TIMEOUT, wait_until};
use rig::paths::previous_release;
use serde_json::Value;

use super::{Previous, upgrade};

/// A bot that answers `!ping NAME`, where NAME is its first argument.
const BOT: &str = r#"
import sys
from samira import Bot
bot = Bot(sys.argv[1])
bot.on_message("!ping " + sys.argv[1])(lambda message: message.reply("pong from " + sys.argv[1]))
bot.run()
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

#[test]
#[ignore = "compatibility"]
fn clients_of_both_releases_work_throughout_an_upgrade() {
    let mut cluster = Previous::Real.start_cluster(3);
    let ann = Person::sign_up(&cluster, "ann", Release::Previous, &cluster.nodes[0]);
    let bob = Person::sign_up(&cluster, "bob", Release::Current, &cluster.nodes[0]);
    assert!(cluster.nodes[0].cli(&["account", "promote", "ann"]).status.success());
    ann.chat(&["room", "create", "lab", "bob"]);
    let _bots =
        [start_bot(&cluster, &ann, "oldbot", Release::Previous), start_bot(&cluster, &ann, "newbot", Release::Current)];
    let everyday = |cluster: &Cluster, round: &str| {
        println!("chatting {round}");
        // A write makes a client leave an older server without a majority, which would answer reads with stale data.
        for person in [&ann, &bob] {
            person.send(&[person.name, round]);
        }
        chat_both_ways(cluster, [&ann, &bob], round);
        wait_for_pong(&bob, "oldbot");
        wait_for_pong(&ann, "newbot");
    };

    everyday(&cluster, "before the upgrade");
    // All clients begin at the first server, which then has no majority.
    for (index, round) in ["with one new server", "with one old server", "after the upgrade"].into_iter().enumerate() {
        upgrade(&mut cluster.nodes[index]);
        everyday(&cluster, round);
    }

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
