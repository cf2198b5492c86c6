//! This build opens the data of every release, which `tests/old/freeze.sh` has written to `tests/old/VERSION`.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;

use harness::cluster::{Cluster, Node, program, run_to_end};
use harness::faults::clock::{WrongClock, true_time};
use harness::http::{Response, dial, request};
use harness::{succeeds, wait_until};
use serde_json::Value;

const PASSWORD: &str = "frozen password";

/// A copy of the fixtures of one release, with a server that has not started.
struct Release {
    cluster: Cluster,
    /// Contents of `fixture.json`.
    fixture: Value,
}

/// All releases. The server's data directory is `data`, or a new one of another name.
fn releases(data_dir: &str) -> impl Iterator<Item = Release> {
    let old = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("old")).unwrap();
    let found = Vec::from_iter(old.map(|it| it.unwrap().path()).filter(|it| it.join("fixture.json").exists()));
    assert!(!found.is_empty());
    found.into_iter().map(move |directory| {
        println!("opening {}", directory.display());
        let mut cluster = Cluster::empty();
        assert!(succeeds(Command::new("cp").arg("-R").arg(directory.join(".")).arg(cluster.profile(""))));
        let fixture: Value = fs::read_to_string(directory.join("fixture.json")).unwrap().parse().unwrap();
        let mut node = cluster.new_node(data_dir);
        node.name = "old".into();
        node.use_real_hashing();
        // All programs run a minute after the freeze, so that no device, invitation or log entry ever expires.
        let age_s = true_time().as_secs().cast_signed() - fixture["time_s"].as_i64().unwrap();
        WrongClock::under(&mut node).move_by(60 - age_s);
        cluster.nodes.push(node);
        Release { cluster, fixture }
    })
}

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| line.parse().unwrap()).collect()
}

/// An export without the types of lines that format 2 has added.
fn in_format_1(export: &str) -> String {
    let mut lines = parse_lines(export);
    lines.retain(|line| !["alarm", "attendance", "report"].iter().any(|kind| line["type"] == *kind));
    let count = lines.len() - 1;
    lines[count]["lines"] = count.into();
    lines.iter().map(|line| format!("{line}\n")).collect()
}

impl Release {
    fn server(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    fn path(&self, name: &str) -> PathBuf {
        self.cluster.profile(name)
    }

    fn run(&self, command: &mut Command, words: &str) -> String {
        let output =
            run_to_end(command.args(words.split(' ')).envs(self.server().env.clone()).current_dir(self.path("")));
        assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn node(&self, words: &str) -> String {
        self.run(program("node").env("SAMIRA_DATA_DIR", &self.server().dir), words)
    }

    fn chat(&self, profile: &str, words: &str) -> String {
        // A roll call has local times.
        let env = [("SAMIRA_PASSWORD", PASSWORD), ("TZ", "UTC")];
        self.run(program("chat").envs(env).args(["--data-dir", profile]), words)
    }

    /// The invitation link, with the server's current address.
    fn invitation(&self) -> String {
        let (_, pin_and_code) = self.fixture["invitation"].as_str().unwrap().split_once('#').unwrap();
        format!("samira://{}#{pin_and_code}", self.server().address())
    }

    /// Compares JSON Lines with a frozen file. Later releases may add keys, and raise the format's version.
    fn check_lines(&self, file: &str, found: &str) {
        let (frozen, found) = (parse_lines(&fs::read_to_string(self.path(file)).unwrap()), parse_lines(found));
        assert_eq!(frozen.len(), found.len(), "{found:?}");
        for (frozen, found) in frozen.iter().zip(found) {
            let is_kept =
                frozen.as_object().unwrap().iter().all(|(key, value)| key == "version" || found[key] == *value);
            assert!(is_kept, "{frozen} has become {found}");
        }
    }

    /// Checks all that an export holds, and that passwords, search, files, the bot and the webhook work.
    fn check_contents(&self) {
        self.node("export new.jsonl");
        let exported = fs::read_to_string(self.path("new.jsonl")).unwrap();
        self.check_lines("export.jsonl", &in_format_1(&exported));

        let address = self.server().address();
        self.chat("bob", &format!("--connect {address} login bob"));
        let hit: Value = self.chat("bob", "search results --json").parse().unwrap();
        assert_eq!(self.chat("bob", &format!("get room:lab {} -o -", hit["number"])), "1,2\n");

        let [token, webhook] = ["token", "webhook"].map(|key| self.fixture[key].as_str().unwrap());
        self.run(
            program("chat").env("SAMIRA_PASSWORD", token),
            &format!("--data-dir bot --connect {address} login robot"),
        );
        let post = request(webhook, &["Content-Length: 12"]).replacen("GET", "POST", 1) + r#"{"text":"x"}"#;
        assert_eq!(Response::to(&post, &mut dial(Ipv4Addr::LOCALHOST, address).unwrap()).unwrap().status, 200);
    }

    /// Checks that a later Slack export adds only its new message.
    fn check_import_keys(&self) {
        let later = r#"[{"ts": "1000086400.000100", "user": "U1", "text": "later"}]"#;
        fs::write(self.path("slack/imported/2001-09-10.json"), later).unwrap();
        self.node("import --from slack slack --yes");
        let export = self.node("export --without-files");
        for part in [r#""name":"cy"#, r#""name":"imported"#, r#""text":"from Slack"#, r#""text":"later"#] {
            assert_eq!(export.matches(part).count(), 1, "{part} in {export}");
        }
    }

    /// Checks that the profile is still logged in under the frozen pin, and sends its queued message once.
    fn check_outbox_is_sent(&self) {
        let invitation = self.invitation();
        let status = format!("--connect {} status --json", invitation.rsplit_once('/').unwrap().0);
        wait_until("an empty outbox", || parse_lines(&self.chat("profile", &status))[0]["outbox"] == 0);
        self.chat("profile", "send bob online");
        assert_eq!(self.node("export --without-files").matches("queued offline").count(), 1);
    }

    /// Checks the open alarm and the relay for calls, which the frozen export lacks. Release 0.1.0 had neither.
    fn check_alarm_and_relay(&self) {
        let Ok(roll_call) = fs::read_to_string(self.path("roll-call.csv")) else { return };
        self.chat("ann", &format!("--connect {} login ann", self.server().address()));
        let shown = self.chat("ann", "alarm status crew --csv");
        let shown = shown.strip_prefix('\u{feff}').unwrap();
        assert_eq!(shown.lines().count(), roll_call.lines().count());
        // A later release may add columns at the end.
        assert!(shown.lines().zip(roll_call.lines()).all(|(new, old)| new.starts_with(old)), "{shown}");
        self.check_lines("calls.json", &self.node("calls show --json"));
    }

    fn check_data_directory(&self) {
        self.server().start(None);
        self.check_contents();
        self.check_alarm_and_relay();
        self.check_import_keys();
        self.chat("dee", &format!("--connect {} signup dee", self.invitation()));
        self.check_outbox_is_sent();
        self.cluster.finish();
    }
}

#[test]
fn data_directory_opens() {
    releases("data").for_each(|release| release.check_data_directory());
}

#[test]
fn open_alarm_is_taken_over_without_a_write_of_any_user() {
    for release in releases("data").filter(|release| release.path("roll-call.csv").exists()) {
        release.server().start(None);
        let state = rusqlite::Connection::open(release.path("data/state.db")).unwrap();
        let is_listed = || state.query_row("SELECT count(*) > 0 FROM attendance", [], |row| row.get(0)).unwrap();
        wait_until("a roll call", is_listed);
    }
}

#[test]
fn log_replays_to_the_same_contents() {
    for release in releases("data") {
        fs::rename(release.path("early-state.db"), release.path("data/state.db")).unwrap();
        // This belongs to the database that was replaced.
        fs::remove_file(release.path("data/state.db-wal")).unwrap();
        release.check_data_directory();
    }
}

#[test]
fn backup_restores() {
    for release in releases("restored") {
        release.node("restore samira.backup --passphrase-file passphrase --yes");
        release.server().start(None);
        release.check_contents();
        release.check_alarm_and_relay();
        release.check_import_keys();
        release.check_outbox_is_sent();
    }
}

#[test]
fn weak_backup_passphrase_of_0_1_0_keeps_working() {
    for release in releases("data") {
        // Later releases never accepted one.
        if fs::read_to_string(release.path("data/node.json")).unwrap().contains("refuses_weak_passphrase") {
            continue;
        }
        fs::write(release.path("weak"), "x").unwrap();
        release.server().start(None);
        release.node("backup weak.backup --passphrase-file weak");
    }
}

#[test]
fn export_imports() {
    for release in releases("new") {
        release.server().start(None);
        release.node("import --from samira export.jsonl --yes");
        release.check_contents();
    }
}

#[test]
fn profile_is_readable_offline_and_sends_its_queued_message_once() {
    for release in releases("data") {
        let history = |who| release.chat("profile", &format!("history {who} --json --timeout 1s"));
        release.check_lines("history.jsonl", &["bob", "room:lab"].map(history).concat());
        release.server().start(None);
        release.check_outbox_is_sent();
    }
}
