//! The legacy gRPC packages, with clients in Python like the original ones. The tests cover their answers, the loss of
//! nodes, and the services that every gRPC client expects.
//!
//! The programs are tests/python/grpc_*.py. The suite `third-party` installs gRPC for Python in a directory of its own. The
//! Python modules for the messages are generated from proto/ here.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, channel};
use std::{fs, thread};

use harness::cluster::{Cluster, run_to_end};
use harness::legacy_client::Client;
use harness::python::{self, ROOT};
use harness::{Running, WAIT_TIMEOUT, wait_until};
use rustix::process::Signal;
use tempfile::TempDir;
use wire::codec::Codec;

/// Number of times that the leader is killed, unless `SAMIRA_KILLS` is set.
const KILLS: usize = 3;

/// Number of clients that send meanwhile.
const SENDERS: usize = 3;

/// Number of messages that each client must store between two kills.
const BETWEEN_KILLS: usize = 10;

/// Maximum number of retries when the election ends before the calls begin. An election takes milliseconds.
const LATE_MAX: usize = 20;

/// Number of clients that call at the same time.
const CONNECTIONS: usize = 200;

/// A Python interpreter with gRPC, and the modules generated from proto/.
struct Python {
    interpreter: PathBuf,
    modules: TempDir,
}

impl Python {
    /// Finds the interpreter and generates the modules.
    fn new() -> Self {
        let interpreter = rig::paths::target_dir().join("python/bin/python");
        let python = Python { interpreter, modules: tempfile::tempdir().expect("a temporary directory") };
        python.generate();
        python
    }

    fn generate(&self) {
        let proto = Path::new(ROOT).join("proto");
        let mut command = Command::new(&self.interpreter);
        command.args(["-m", "grpc_tools.protoc", "-I"]).arg(&proto);
        for kind in ["--python_out", "--grpc_python_out"] {
            command.arg(kind).arg(self.modules.path());
        }
        for entry in fs::read_dir(&proto).expect("proto/ is there") {
            let path = entry.expect("proto/ can be read").path();
            if path.extension().is_some_and(|extension| extension == "proto") {
                command.arg(path);
            }
        }
        let output = run_to_end(&mut command);
        assert!(output.status.success(), "protoc: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// A command for a program of tests/python.
    fn command(&self, program: &str, args: &[&str]) -> Command {
        let mut command = python::program(&self.interpreter, program, args);
        // A proxy from the environment must not be used for our own nodes.
        command.env("PYTHONPATH", self.modules.path()).env("no_grpc_proxy", "127.0.0.1").stdin(Stdio::null());
        command
    }

    /// Runs a program to its end, which must be a success.
    fn run(&self, program: &str, args: &[&str]) {
        python::run(program, &mut self.command(program, args));
    }

    /// Starts a program that reads and answers lines.
    fn start(&self, program: &'static str, args: &[&str]) -> Program {
        let mut command = self.command(program, args);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("Python runs");
        let stdout = BufReader::new(child.stdout.take().expect("stdout was asked for"));
        let stdin = child.stdin.take();
        let (sender, lines) = channel();
        let stored = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&stored);
        thread::spawn(move || {
            for line in stdout.lines().map_while(Result::ok) {
                if line == "stored" {
                    counted.fetch_add(1, Relaxed);
                } else if sender.send(line).is_err() {
                    return;
                }
            }
        });
        Program { name: program, child: Running(child), stdin, lines, stored }
    }
}

/// A running program that reads and answers lines. It ends with the test.
struct Program {
    name: &'static str,
    child: Running,
    stdin: Option<ChildStdin>,
    lines: Receiver<String>,
    /// Number of lines with the word `stored`. They are not among the other lines.
    stored: Arc<AtomicUsize>,
}

impl Program {
    fn tell(&mut self, line: &str) {
        let stdin = self.stdin.as_mut().expect("its input is open until it has to end");
        writeln!(stdin, "{line}").unwrap_or_else(|error| panic!("{} does not listen: {error}", self.name));
    }

    /// Receives the next line from the program.
    fn line(&self) -> String {
        self.lines.recv_timeout(WAIT_TIMEOUT).unwrap_or_else(|error| panic!("{} says nothing: {error}", self.name))
    }

    fn expect(&self, line: &str) {
        assert_eq!(self.line(), line, "said by {}", self.name);
    }

    /// Closes the program's input, and waits until it has ended with success.
    fn finish(mut self) {
        self.stdin = None;
        let status = self.child.wait_exit();
        assert!(status.success(), "{} ended with {status}", self.name);
    }
}

/// Starts a cluster on which a login is valid for an address. These programs log in once and call over several
/// channels, as the legacy client does.
fn trusting(count: usize) -> Cluster {
    Cluster::start_with_args(count, &["--legacy-grpc", "address"])
}

/// Waits until each sender has stored this many messages more than now.
fn wait_for_more(senders: &mut [Program], messages: usize) {
    let goals: Vec<_> = senders.iter().map(|sender| sender.stored.load(Relaxed) + messages).collect();
    wait_until("all clients to get messages through", || {
        senders.iter_mut().zip(&goals).all(|(sender, &goal)| {
            let status = sender.child.exited();
            assert!(status.is_none(), "a client has given up: {status:?}");
            sender.stored.load(Relaxed) >= goal
        })
    });
}

/// Addresses of all nodes, that of the leader first.
fn leader_first(cluster: &Cluster) -> Vec<String> {
    let mut places: Vec<_> = (0..cluster.nodes.len()).collect();
    places.swap(0, cluster.leader());
    places.into_iter().map(|i| cluster.nodes[i].address().to_string()).collect()
}

#[test]
#[ignore = "third-party"]
fn legacy_methods_match_the_original_on_leader_and_follower() {
    let python = Python::new();
    let cluster = trusting(3);
    // A login on a socket is valid only for that socket, so this user is unknown to gRPC.
    let _socket_client = Client::signed_up(cluster.nodes[0].address(), Codec::Json, "outsider").unwrap();
    let addresses = leader_first(&cluster);
    python.run("grpc_methods.py", &[&addresses[0], &addresses[1], "outsider"]);
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn legacy_election_and_replication_calls_are_refused() {
    let python = Python::new();
    let cluster = Cluster::start(3);
    let mut setup = Client::connect(cluster.nodes[0].address(), Codec::Json).expect("a started cluster serves");
    setup.signup("ann").expect("a started cluster makes accounts");
    cluster.settle();
    let state = || -> Vec<_> {
        let statuses = cluster.nodes.iter().map(|node| node.status().expect("it serves"));
        statuses.map(|status| (status.role, status.term, status.leader, status.applied, status.state_hash)).collect()
    };
    let before = state();
    let addresses = leader_first(&cluster);
    python.run("grpc_forged.py", &addresses.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(state(), before);
    cluster.stop();
}

/// Replays a recording with a cluster of `count` nodes.
fn replay(transcript: &str, count: usize) {
    let python = Python::new();
    let cluster = trusting(count);
    let mut nodes: Vec<_> = cluster.nodes.iter().map(|node| format!("{}={}", node.name, node.address())).collect();
    nodes.swap(0, cluster.leader());
    let (transcript, table) = (format!("tests/python/transcripts/{transcript}"), "tests/python/grpc_differences.md");
    let mut args = vec![transcript.as_str(), table];
    args.extend(nodes.iter().map(String::as_str));
    python.run("grpc_replay.py", &args);
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn single_node_transcript_replays_with_documented_differences() {
    replay("grpc-single.jsonl", 1);
}

#[test]
#[ignore = "third-party"]
fn three_node_transcript_replays_with_documented_differences() {
    replay("grpc-three-nodes.jsonl", 3);
}

#[test]
#[ignore = "third-party"]
fn legacy_clients_lose_and_reorder_nothing_through_failovers() {
    let python = Python::new();
    let kills = std::env::var("SAMIRA_KILLS").ok().and_then(|kills| kills.parse().ok()).unwrap_or(KILLS);
    let cluster = trusting(3);
    let mut senders: Vec<_> = (0..SENDERS)
        .map(|i| {
            let address = cluster.nodes[i % cluster.nodes.len()].address().to_string();
            python.start("grpc_sender.py", &[&address, &format!("sender{i}")])
        })
        .collect();
    senders.iter().for_each(|sender| sender.expect("ready"));
    for _ in 0..kills {
        wait_for_more(&mut senders, BETWEEN_KILLS);
        let leader = cluster.leader();
        let killed = format!("killed {}", cluster.nodes[leader].address());
        for sender in &mut senders {
            sender.tell(&killed);
            sender.expect("noted");
        }
        cluster.nodes[leader].kill();
        wait_for_more(&mut senders, BETWEEN_KILLS);
        cluster.restart(&[leader]);
    }
    // The programs compare the answers they received with the messages on each node.
    senders.iter_mut().for_each(|sender| sender.tell("stop"));
    for sender in senders {
        eprintln!("after {kills} kills of the leader: {}", sender.line());
        sender.finish();
    }
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn calls_during_an_election_are_held_and_succeed() {
    let python = Python::new();
    let cluster = trusting(3);
    for round in 0..=LATE_MAX {
        let addresses = leader_first(&cluster);
        let mut calls = python.start("grpc_election.py", &[&round.to_string(), &addresses[1], &addresses[2]]);
        calls.expect("ready");
        let leader = &cluster.nodes[cluster.leader()];
        // The calls begin while the process still ends.
        leader.signal(Signal::KILL);
        calls.tell(&leader.name);
        let line = calls.line();
        calls.finish();
        eprintln!("calls during an election (time, count, longest in ms): {line}");
        leader.wait_exit();
        leader.start(None);
        cluster.wait_voters(3);
        if line.starts_with("early") {
            cluster.finish();
            return;
        }
    }
    panic!("every time there was a new leader before the calls came");
}

#[test]
#[ignore = "third-party"]
fn longest_list_fits_the_client_message_limit() {
    let python = Python::new();
    let cluster = trusting(1);
    python.run("grpc_long_list.py", &[&cluster.nodes[0].address().to_string()]);
    cluster.stop();
}

#[test]
#[ignore = "third-party"]
fn two_hundred_connections_call_at_once() {
    let python = Python::new();
    let cluster = trusting(3);
    let node = &cluster.nodes[cluster.follower()];
    let clients = || node.status().map(|status| status.clients);
    let callers = python.start("grpc_crowd.py", &[&node.address().to_string(), &CONNECTIONS.to_string()]);
    callers.expect("connected");
    assert!(clients() >= Some(CONNECTIONS as u64), "{:?} connections are open", clients());
    callers.finish();
    wait_until("all connections to be closed", || clients() == Some(0));
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn serves_grpc_health_and_reflection() {
    let python = Python::new();
    let cluster = Cluster::start(1);
    python.run("grpc_discovery.py", &[&cluster.nodes[0].address().to_string()]);
    cluster.stop();
}
