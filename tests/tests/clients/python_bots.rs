//! The Python bots of docs/user/bots.md, run as written over TLS. The suite `third-party` installs their package with pip.
//!
//! The tests of the package's other methods, its examples and `samira-mcp` are written in Python, in tests/python/bots.

use std::fs::{self, File};
use std::io::Read as _;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use harness::cluster::{Cluster, run_to_end};
use harness::device::link;
use harness::files::Upload;
use harness::impostor::{Impostor, StolenKeys, provider};
use harness::python::{self, ROOT};
use harness::{Running, wait_for, wait_until};
use serde_json::{Map, Value, json};

use crate::chat_binary::Terminal;

/// Positions of the examples on the page.
const DICE: usize = 0;
const GZIP: usize = 1;
const REPORT: usize = 2;

fn example(position: usize) -> String {
    let page = fs::read_to_string(format!("{ROOT}/docs/user/bots.md")).unwrap();
    page.split("```").filter_map(|block| block.strip_prefix("python\n")).nth(position).unwrap().to_owned()
}

fn interpreter() -> PathBuf {
    rig::paths::target_dir().join("python/bin/python")
}

/// Runs a file of tests in tests/python/bots on a new cluster. The tests freeze and kill its nodes themselves.
fn run_suite(file: &str, node_count: usize) {
    run_suite_on(file, &Cluster::start(node_count));
}

fn run_suite_on(file: &str, cluster: &Cluster) {
    const TIMEOUT: Duration = Duration::from_secs(300);

    Terminal::new(cluster, "ann", 0).chat(&["signup", "ann"]).done();
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    let link = link(&cluster.nodes[0]).to_string();
    let (_, pin) = link.split_once('#').unwrap();
    let pids = Map::from_iter(cluster.nodes.iter().map(|node| (node.address().to_string(), node.pid().into())));

    // The output goes to a file, because that of several failures would fill a pipe.
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = python::program(interpreter(), &format!("bots/{file}"), &[]);
    command.env("BOT_LAB", json!({"pin": pin, "pids": pids}).to_string());
    command.stdout(log.as_file().try_clone().unwrap()).stderr(log.as_file().try_clone().unwrap());
    let mut suite = Bot { process: Running(command.spawn().unwrap()), log };
    let status = rig::wait::wait_for(TIMEOUT, || suite.process.exited());
    assert!(status.is_some_and(|status| status.success()), "{file} has ended with {status:?}");
}

/// The room "lab" with ann and a bot, whose link names only the leader.
struct Lab {
    ann: Terminal,
    dir: PathBuf,
    link: String,
    token: String,
}

impl Lab {
    fn new(cluster: &Cluster) -> Self {
        let ann = Terminal::new(cluster, "ann", 0);
        ann.chat(&["signup", "ann"]).done();
        cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
        let token = ann.chat(&["admin", "bot", "add", "bot"]).done();
        ann.chat(&["room", "create", "lab", "bot"]).done();
        let dir = cluster.profile("bot");
        fs::create_dir_all(&dir).unwrap();
        Self { ann, dir, link: link(&cluster.nodes[cluster.leader()]).to_string(), token }
    }

    fn python(&self, args: &[&str]) -> Command {
        let mut command = Command::new(interpreter());
        command.arg("-I").args(args).current_dir(&self.dir);
        command.env("SAMIRA_CONNECT", &self.link).env("SAMIRA_PASSWORD", self.token.trim());
        command
    }

    fn start(&self, program: &str) -> Bot {
        let log = tempfile::NamedTempFile::new().unwrap();
        let process = Running(self.python(&["-c", program]).stderr(File::create(&log).unwrap()).spawn().unwrap());
        let mut bot = Bot { process, log };
        bot.wait_logged("INFO ready");
        bot
    }

    #[track_caller]
    fn start_fails(&self, reason: &str) {
        let printed = String::from_utf8(run_to_end(&mut self.python(&["-c", &example(DICE)])).stderr).unwrap();
        assert!(printed.lines().last().unwrap().contains(reason), "{printed}");
    }

    /// Sends as ann, and returns the message's number.
    fn say(&self, text: &str) -> Value {
        self.ann.chat(&["send", "#lab", text, "--json"]).json()[0]["number"].clone()
    }

    fn history(&self) -> Vec<Value> {
        self.ann.chat(&["history", "#lab", "--number=100", "--json"]).json()
    }

    fn answer(&self, command: &Value) -> Option<Value> {
        self.history().into_iter().find(|message| message["reply_to"] == *command)
    }

    fn ask(&self, text: &str) -> Value {
        let command = self.say(text);
        wait_for("the bot's answer", || self.answer(&command))
    }

    /// Checks that exactly these commands were answered, once and in order. Adds one, whose answer follows any duplicate.
    #[track_caller]
    fn check_answered(&self, commands: &mut Vec<Value>) {
        commands.push(self.ask("!roll 6")["reply_to"].clone());
        let answered = self.history().into_iter().map(|message| message["reply_to"].clone());
        assert_eq!(Vec::from_iter(answered.filter(|number| number.as_u64() > Some(0))), *commands);
    }
}

struct Bot {
    process: Running,
    log: tempfile::NamedTempFile,
}

impl Bot {
    fn logged(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    fn wait_logged(&mut self, text: &str) {
        wait_until(text, || self.process.exited().is_some() || self.logged().contains(text));
        assert!(self.logged().contains(text));
    }
}

impl Drop for Bot {
    fn drop(&mut self) {
        println!("{}", self.logged());
    }
}

#[test]
#[ignore = "third-party"]
fn answers_once_across_a_leader_kill_and_a_crash_at_every_commit() {
    let cluster = Cluster::start(3);
    let lab = Lab::new(&cluster);
    lab.say("!roll 6"); // History, which gets no answer.
    let mut bot = lab.start(&example(DICE));
    let raises = lab.say("!roll 0");
    bot.wait_logged("ValueError");
    let mut commands = Vec::new();
    lab.check_answered(&mut commands);
    lab.ann.chat(&["edit", "#lab", &raises.to_string(), "!roll 6"]).done();

    let leader = cluster.leader();
    commands.push(lab.say("!roll 6"));
    cluster.nodes[leader].kill();
    cluster.wait_new_leader(leader);
    lab.check_answered(&mut commands);
    drop(bot);

    // With so many sides, each replay of the handler has another text.
    commands.extend([(); 3].map(|()| lab.say("!roll 1000000000")));
    let crashing = format!("{ROOT}/tests/python/bot_crashing.py");
    wait_until("the answers of a crashing bot", || {
        for when in ["before", "after"] {
            let output = run_to_end(&mut lab.python(&[&crashing, when, &example(DICE)]));
            assert_eq!(output.status.code(), None, "{output:?}");
        }
        lab.answer(commands.last().unwrap()).is_some()
    });
    let _bot = lab.start(&example(DICE));
    lab.check_answered(&mut commands);
}

#[test]
#[ignore = "third-party"]
fn stays_connected_past_the_idle_timeout_while_idle_or_in_a_handler() {
    let cluster =
        Cluster::start_prepared(1, |node| node.env.push(("SAMIRA_TEST_IDLE_TIMEOUT_MS".into(), "4000".into())));
    let lab = Lab::new(&cluster);
    let bots = [lab.start(&example(DICE)), lab.start(include_str!("../../python/bot_edge_cases.py"))];
    assert_eq!(lab.ask("!slow")["text"], "awake, ann");
    assert_eq!(lab.ask("!roll 1")["text"], "You rolled 1");
    assert_eq!(bots.map(|bot| bot.logged().matches("connected to").count()), [1, 1]);
}

#[test]
#[ignore = "third-party"]
fn rate_limits_and_invalid_writes_do_not_lose_later_ones() {
    let cluster = Cluster::start_with_args(1, &["--write-rate", "2,5/s"]);
    let lab = Lab::new(&cluster);
    let mut bot = lab.start(include_str!("../../python/bot_edge_cases.py"));
    assert_eq!(lab.ask("!invalid")["text"], "all refused");
    assert!(bot.process.wait_exit().success());
    let burst = "import samira\nbot = samira.Bot('bot')\nfor _ in range(8): bot.send('ann', 'hello')";
    python::run("a burst", &mut lab.python(&["-c", burst]));
    assert_eq!(lab.ann.chat(&["history", "bot"]).done().matches("hello").count(), 8);
}

#[test]
#[ignore = "third-party"]
fn reacts_downloads_and_uploads() {
    let cluster = Cluster::start(1);
    let lab = Lab::new(&cluster);
    // Too large for one PUT.
    let (path, bytes) = (lab.dir.join("report.csv"), Upload::random(1, 5 << 20).bytes);
    fs::write(&path, &bytes).unwrap();
    python::run("the report", &mut lab.python(&["-c", &example(REPORT)]));
    let _bot = lab.start(&example(GZIP));
    let sent = lab.ann.chat(&["send", "#lab", "--file", path.to_str().unwrap(), "!gzip", "--json"]).json();
    let answer = wait_for("the compressed file", || lab.answer(&sent[0]["number"]));
    lab.ann.chat(&["get", "#lab", &answer["number"].to_string(), "-o", lab.dir.to_str().unwrap()]).done();
    fs::remove_file(&path).unwrap();
    python::run("gzip", &mut lab.python(&["-m", "gzip", "-d", "report.csv.gz"]));
    assert!(fs::read(&path).unwrap() == bytes);
    let shown = lab.ann.chat(&["history", "#lab"]).done();
    assert!(shown.contains('👀') && shown.contains("Last night's measurements"), "{shown}");
}

#[test]
#[ignore = "third-party"]
fn sends_nothing_to_a_server_that_the_pinned_ca_has_not_signed() {
    let cluster = Cluster::start(1);
    let mut lab = Lab::new(&cluster);
    let (address, pin) = lab.link.split_once('#').map(|(address, pin)| (address.to_owned(), pin.to_owned())).unwrap();
    lab.link = format!("{address}#{}", "a".repeat(26));
    lab.start_fails("does not match the link's pin");

    // The CA certificate is public, so an impostor can present it.
    let impostor = Impostor::new(&["cluster.samira".to_owned()]);
    let chain = vec![impostor.certificate, impostor.ca, StolenKeys::copying(&cluster.nodes[0]).ca.clone()];
    let config = rustls::ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_no_client_auth().with_single_cert(chain, impostor.key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    lab.link = format!("samira://{}#{pin}", listener.local_addr().unwrap());
    let received = thread::spawn(move || {
        [(); 2].map(|()| {
            let tls = rustls::ServerConnection::new(config.clone()).unwrap();
            rustls::StreamOwned::new(tls, listener.accept().unwrap().0).read(&mut [0]).unwrap_or(0)
        })
    });
    lab.start_fails("the pinned CA did not sign");
    assert_eq!(received.join().unwrap(), [0, 0]);
}

#[test]
#[ignore = "third-party"]
fn state_file_is_private_and_rejects_a_second_instance_and_an_old_copy() {
    let cluster = Cluster::start(1);
    let lab = Lab::new(&cluster);
    let state = lab.dir.join("bot.state");
    let bot = lab.start(&example(DICE));
    assert_eq!(fs::metadata(&state).unwrap().permissions().mode() & 0o777, 0o600);
    lab.start_fails("stop the other instance");
    let copy = fs::read(&state).unwrap();
    lab.ask("!roll 6");
    drop(bot);
    fs::remove_dir_all(&lab.dir).and_then(|()| fs::create_dir(&lab.dir)).unwrap();
    fs::write(&state, copy).unwrap();
    lab.start_fails("outdated copy");
}

#[test]
#[ignore = "third-party"]
fn continues_after_a_new_ca_a_new_token_and_a_restore() {
    let mut cluster = Cluster::start(1);
    let mut lab = Lab::new(&cluster);
    let node = &cluster.nodes[0];
    let mut bot = lab.start(&example(DICE));
    let mut commands = Vec::new();
    node.cli_stdout(&["ca", "rotate"]);
    bot.wait_logged("new pin");
    lab.check_answered(&mut commands);
    wait_until("the end of the rotation", || node.cli(&["ca", "rotate", "--finish", "--yes"]).status.success());

    lab.ann = Terminal::new(&cluster, "ann", 0);
    lab.token = lab.ann.chat(&["admin", "bot", "token", "bot"]).done();
    bot.wait_logged("wrong user name or token");
    assert!(!bot.process.wait_exit().success());
    commands.push(lab.say("!roll 6"));
    let bot = lab.start(&example(DICE));
    lab.check_answered(&mut commands);

    let [backup, passphrase] = ["backup", "passphrase"].map(|name| cluster.profile(name).display().to_string());
    fs::write(&passphrase, "correct horse").unwrap();
    node.cli_stdout(&["backup", &backup, "--passphrase-file", &passphrase]);
    // The restore loses these. The second ensures that the bot has stored its cursor after the first.
    lab.ask("!roll 6");
    lab.ask("!roll 6");
    drop(bot);
    cluster.stop();
    cluster.nodes[0] = cluster.new_node("restored");
    cluster.nodes[0].cli_stdout(&["restore", &backup, "--passphrase-file", &passphrase, "--yes"]);
    cluster.nodes[0].start(None);
    lab.link = link(&cluster.nodes[0]).to_string();
    lab.ann = Terminal::new(&cluster, "ann", 0).with_profile("after the restore");
    lab.ann.chat(&["login", "ann"]).done();
    commands.push(lab.say("!roll 6"));
    let mut bot = lab.start(&example(DICE));
    bot.wait_logged("the cluster was restored");
    lab.check_answered(&mut commands);
}

#[test]
#[ignore = "third-party"]
fn sends_its_token_to_a_new_pin_only_if_that_pin_is_trusted() {
    let cluster = Cluster::start(1);
    let mut lab = Lab::new(&cluster);
    let node = &cluster.nodes[0];
    drop(lab.start(&example(DICE)));
    node.cli_stdout(&["ca", "rotate"]);
    wait_until("the end of the rotation", || node.cli(&["ca", "rotate", "--finish", "--yes"]).status.success());

    lab.link = link(node).to_string();
    let pin = link(node).pin.unwrap();
    lab.start_fails(&format!("SAMIRA_TRUST_PIN={pin}"));
    drop(lab.start(&format!("import os\nos.environ['SAMIRA_TRUST_PIN'] = '{pin}'\n{}", example(DICE))));
    // The state file has the pin from now on.
    drop(lab.start(&example(DICE)));
}

#[test]
#[ignore = "third-party"]
fn methods_and_events_work() {
    run_suite("test_api.py", 1);
}

#[test]
#[ignore = "third-party"]
fn alarms_overtake_rate_limited_writes_and_are_never_late() {
    run_suite_on("test_alarms.py", &Cluster::start_with_args(1, &["--write-rate", "30,1/h"]));
}

#[test]
#[ignore = "third-party"]
fn reports_every_alert_and_reads_past_roll_calls() {
    run_suite("test_alerts.py", 1);
}

#[test]
#[ignore = "third-party"]
fn leaves_a_dead_server_and_keeps_its_timeouts() {
    run_suite("test_outages.py", 3);
}

#[test]
#[ignore = "third-party"]
fn connects_at_2400_bits_per_second() {
    run_suite("test_slow_link.py", 1);
}

#[test]
#[ignore = "third-party"]
fn examples_continue_after_a_leader_kill() {
    run_suite("test_examples.py", 3);
}

#[test]
#[ignore = "third-party"]
fn mcp_server_works_with_the_official_client() {
    run_suite("test_mcp.py", 3);
}

#[test]
#[ignore = "third-party"]
fn handlers_can_be_tested_without_a_cluster() {
    python::run("the fake", &mut python::program(interpreter(), "bots/test_offline.py", &[]));
}
