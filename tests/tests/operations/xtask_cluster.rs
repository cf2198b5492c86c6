//! `cargo xtask cluster` without a terminal, controlled by lines of text.

use std::collections::HashSet;
use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::process::{ChildStdin, Command, Stdio};
use std::sync::mpsc::Receiver;

use harness::cluster::built;
use harness::{Running, WAIT_TIMEOUT, now, wait_until};
use rustix::process::Signal;

const NODES: u16 = 3;

/// `cargo xtask cluster` with the server that is built already.
fn xtask_cluster() -> Command {
    let mut command = Command::new(built("xtask"));
    command.args(["cluster", "--program"]).arg(built("node"));
    command
}

/// A running `cargo xtask cluster`, with the lines it has printed.
pub(crate) struct Xtask {
    child: Running,
    input: ChildStdin,
    lines: Receiver<String>,
    base_port: u16,
    seen: Vec<String>,
}

impl Xtask {
    pub(crate) fn start(data_dir: &std::path::Path, base_port: u16, nodes: u16) -> Self {
        let mut command = xtask_cluster();
        command.args(["--nodes", &nodes.to_string(), "--base-port", &base_port.to_string(), "--data-dir"]);
        command.arg(data_dir).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = Running(command.spawn().expect("xtask runs"));
        let (input, lines) = (child.0.stdin.take().expect("stdin was asked for"), child.lines());
        Self { child, input, lines, base_port, seen: Vec::new() }
    }

    /// Waits for a line with all of these words.
    pub(crate) fn expect(&mut self, words: &[&str]) -> String {
        let deadline = now() + WAIT_TIMEOUT;
        loop {
            let line = self.lines.recv_timeout(deadline.saturating_duration_since(now()));
            let Ok(line) = line else { panic!("no line with {words:?} in:\n{}", self.seen.join("\n")) };
            self.seen.push(line.clone());
            if words.iter().all(|word| line.contains(word)) {
                return line;
            }
        }
    }

    pub(crate) fn say(&mut self, line: &str) {
        writeln!(self.input, "{line}").expect("it reads what is typed");
    }

    fn wait_until_nobody_listens(&self) {
        for port in self.base_port..self.base_port + NODES {
            wait_until("the nodes to be gone", || TcpStream::connect(("127.0.0.1", port)).is_err());
        }
    }
}

/// Finds `count` free ports in a row, below those that the system assigns by itself. The ports are looked up in the
/// system's tables. If they were bound for a moment, a process that another test starts could inherit them.
pub(crate) fn free_ports(from: u16, count: u16) -> u16 {
    let taken = taken_ports();
    (from..from + 3000)
        .step_by(usize::from(count))
        .find(|&base| (base..base + count).all(|port| !taken.contains(&port)))
        .expect("enough free ports in a row")
}

/// All ports to which a socket of this machine is bound.
fn taken_ports() -> HashSet<u16> {
    let mut ports = HashSet::new();
    for table in ["tcp", "tcp6", "udp", "udp6"] {
        // A kernel without IPv6 lacks two of the tables.
        let rows = std::fs::read_to_string(format!("/proc/net/{table}")).unwrap_or_default();
        for row in rows.lines().skip(1) {
            let local = row.split_whitespace().nth(1).and_then(|address| address.rsplit_once(':'));
            let (_, port) = local.expect("each row names its local address");
            ports.insert(u16::from_str_radix(port, 16).expect("ports are hexadecimal"));
        }
    }
    ports
}

#[test]
fn local_cluster_survives_a_node_kill_and_stops_all_nodes() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut xtask = Xtask::start(dir.path(), free_ports(18_000, NODES), NODES);
    for node in ["node1", "node2", "node3"] {
        xtask.expect(&[node, "serves"]);
    }
    let first = format!("127.0.0.1:{}", xtask.base_port);
    xtask.expect(&["create the administrator's account"]);
    xtask.expect(&[&format!("http://{first}/#")]);
    xtask.expect(&["node1", &first, "leader", "term="]);
    xtask.say("kill 1");
    let hint = xtask.expect(&["node1 is down (signal 9)", "restart 1"]);
    let by_hand = xtask.expect(&["--listen", &first, "--data-dir", "--name node1"]);
    assert!(by_hand.starts_with("  /"), "the whole command follows {hint}: {by_hand}");
    // The new leader may be reported before or after the death of the old one.
    let is_new_leader = |line: &String| line.contains(" leader term=") && !line.starts_with("node1");
    if !xtask.seen.iter().any(is_new_leader) {
        xtask.expect(&[" leader term="]);
    }
    xtask.say("restart 1");
    xtask.expect(&["node1", " follower term="]);
    xtask.child.signal(Signal::INT);
    let status = xtask.child.wait_exit();
    assert!(status.success(), "{status}: {}", xtask.seen.join("\n"));
    xtask.wait_until_nobody_listens();

    // The data directories are used again, and no node has to join.
    let mut again = Xtask::start(dir.path(), xtask.base_port, NODES);
    again.expect(&["node3", "serves"]);
    again.expect(&["node1", "leader="]);
    again.child.signal(Signal::TERM);
    again.child.wait_exit();
    again.wait_until_nobody_listens();
}

#[test]
fn killing_the_command_leaves_no_node_behind() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut xtask = Xtask::start(dir.path(), free_ports(24_000, NODES), NODES);
    xtask.expect(&["node3", "serves"]);
    xtask.child.signal(Signal::KILL);
    xtask.wait_until_nobody_listens();
}

#[test]
fn port_in_use_is_reported() {
    let base_port = free_ports(29_000, NODES);
    let _taken = TcpListener::bind(("127.0.0.1", base_port + 1)).expect("it was free");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut command = xtask_cluster();
    command.args(["--base-port", &base_port.to_string(), "--data-dir"]).arg(dir.path());
    let output = command.stdin(Stdio::null()).output().expect("xtask runs");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success(), "{printed}");
    assert!(
        printed.contains(&(base_port + 1).to_string()) && printed.contains("cargo xtask cluster --base-port"),
        "{printed}"
    );
}
