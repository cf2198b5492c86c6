//! A test cluster of real nodes running as child processes.
//!
//! Each node picks a port at its first start and keeps it across restarts. The port is parsed from the node's ready
//! line. All nodes exit with the test. When a test fails, the tail of every log is printed.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output, Stdio};
use std::sync::{Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{fs, thread};

use anyhow::Result;
use rig::child::{die_with_parent, spawn};
use rig::node::{Process, log_path};
use rig::{admin, wait};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::netns::Machine;
use crate::{WAIT_TIMEOUT, ports, terminal, wait_for, wait_until};

pub use rig::admin::{Member, Status};
pub use rig::node::{Join, Ready};

/// Lines of each log shown when a test fails.
const LOG_TAIL_LINES: usize = 60;

/// Timeout for admin socket requests. Some of them wait for a commit.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Environment variable that names a directory of programs, for example of another release, to test instead of those
/// built here.
pub const PROGRAMS: &str = "SAMIRA_TEST_PROGRAMS";

/// Environment variable that lets a new cluster set itself up. Tests have it `false` unless they set it in [`Node::env`],
/// because the default room would be in every list of conversations.
pub const FIRST_RUN: &str = "SAMIRA_TEST_FIRST_RUN";

/// Environment variable that sets the cost of hashing passwords and passphrases. Tests have it `insecure` unless they call
/// [`Node::use_real_hashing`], because hashing would take a fifth of their time. Benchmarks always have the real cost.
const PASSWORDS: &str = "SAMIRA_TEST_PASSWORDS";

/// Path of a program of this workspace. `cargo xtask test` builds all of them before it runs a test.
///
/// # Panics
/// When the program has not been built.
pub fn built(name: &str) -> PathBuf {
    if let Some(program) = std::env::var_os(PROGRAMS).map(|dir| Path::new(&dir).join(name)).filter(|it| it.exists()) {
        return program;
    }
    // Programs lie in <target>/<profile>, and tests somewhere below it. Cargo does not promise where.
    let running = std::env::current_exe().expect("a running program has a path");
    let mut candidates = running.ancestors().skip(1).map(|directory| directory.join(name));
    candidates
        .find(|program| program.is_file())
        .unwrap_or_else(|| panic!("{name} is not built: run the tests with `cargo xtask test [FILTER]`"))
}

/// Environment in which a program preloads a library of this workspace. `LD_PRELOAD` cannot hold a path with a space.
///
/// # Panics
/// When the library has not been built.
pub fn preload(name: &str) -> [(String, OsString); 2] {
    let file = format!("lib{name}.so");
    [("LD_LIBRARY_PATH".into(), built(&file).with_file_name("").into()), ("LD_PRELOAD".into(), file.into())]
}

/// Settings that disable rate limits, so that tests and benchmarks can write as fast as the cluster allows.
const NO_RATE_LIMITS: [(&str, &str); 4] = [
    ("SAMIRA_SIGNUP_RATE", "off"),
    ("SAMIRA_CONVERSATION_RATE", "off"),
    ("SAMIRA_WRITE_RATE", "off"),
    ("SAMIRA_REQUEST_RATE", "off"),
];

/// A node: its directory, its address, and its process while it runs.
pub struct Node {
    /// Name of the node, and of its directory.
    pub name: String,
    /// Data directory of the node.
    pub dir: PathBuf,
    /// Absolute path of another release to start, in place of the `node` built here.
    pub program: Option<PathBuf>,
    /// Further arguments of every start.
    pub args: Vec<String>,
    /// Further environment variables of every start.
    pub env: Vec<(String, OsString)>,
    /// Whether the default rate limits apply.
    pub rate_limited: bool,
    /// The machine on which the node runs, if not this one.
    pub machine: Option<Machine>,
    /// Arguments of every start as an operator types them, in place of the usual ones. Name and directory then come
    /// from the environment.
    pub typed: Option<Vec<String>>,
    /// Whether standard output is a terminal, as for an operator, or a pipe, as under a service manager.
    pub on_terminal: bool,
    address: Mutex<Option<SocketAddr>>,
    reserved_port: Mutex<Option<OwnedFd>>,
    process: Process,
}

/// A command for a program of this workspace, without arguments. Standard input is empty, and no `SAMIRA_` variable is
/// passed on.
///
/// # Panics
/// When the program has not been built.
pub fn program(name: &'static str) -> Command {
    program_at(&built(name))
}

/// Like [`program`], for the program at `path`.
pub fn program_at(path: &Path) -> Command {
    let mut command = Command::new(path);
    for (key, _) in std::env::vars_os() {
        if key.to_str().is_some_and(|key| key.starts_with("SAMIRA_")) {
            command.env_remove(key);
        }
    }
    // Only tests have debug assertions. Benchmarks are release builds, and must measure the real cost.
    if cfg!(debug_assertions) {
        command.env(PASSWORDS, "insecure");
    }
    command.env(FIRST_RUN, "false").stdin(Stdio::null());
    command
}

/// A command for the node's program, without arguments. The node ends with the test.
///
/// # Panics
/// When the program has not been built.
pub fn bare_command() -> Command {
    let mut command = program("node");
    die_with_parent(&mut command);
    command
}

/// Runs a command to completion.
///
/// # Panics
/// When it still runs after [`WAIT_TIMEOUT`].
pub fn run_to_end(command: &mut Command) -> Output {
    run_within(WAIT_TIMEOUT, command)
}

/// Runs a command to completion, for at most `timeout`.
///
/// # Panics
/// When it still runs then.
pub fn run_within(timeout: Duration, command: &mut Command) -> Output {
    let mut child = spawn(command.stdout(Stdio::piped()).stderr(Stdio::piped())).expect("it can be run");
    // A child that fills a pipe blocks until somebody reads it.
    let stdout = read_in_background(child.stdout.take().expect("it is piped"));
    let stderr = read_in_background(child.stderr.take().expect("it is piped"));

    let status = wait::wait_for(timeout, || child.try_wait().expect("it is our child"));
    if status.is_none() {
        // An error means that it has just ended.
        let _ = child.kill().and_then(|()| child.wait());
    }
    let stdout = stdout.join().expect("the pipe can be read");
    let stderr = stderr.join().expect("the pipe can be read");
    match status {
        Some(status) => Output { status, stdout, stderr },
        None => panic!("{command:?} did not exit: {}", String::from_utf8_lossy(&[stdout, stderr].concat())),
    }
}

fn read_in_background(mut pipe: impl Read + Send + 'static) -> JoinHandle<Vec<u8>> {
    thread::spawn(move || {
        let mut bytes = Vec::new();
        pipe.read_to_end(&mut bytes).expect("the pipe can be read");
        bytes
    })
}

/// JSON answer of a command that has succeeded.
///
/// # Errors
/// The standard error of a command that has failed, with the text of its error object in place of that object.
pub fn json_answer(output: &Output) -> Result<Value, String> {
    if !output.status.success() {
        let readable = |line: &str| {
            let object: Value = serde_json::from_str(line).unwrap_or_default();
            format!("{}\n", object["error"]["text"].as_str().unwrap_or(line))
        };
        return Err(String::from_utf8_lossy(&output.stderr).lines().map(readable).collect());
    }
    Ok(serde_json::from_slice(&output.stdout).expect("the answer is JSON"))
}

impl Node {
    /// A node that has never started. Its directory is `name` in `cluster_dir`.
    pub fn new(cluster_dir: &Path, name: &str) -> Self {
        Self {
            name: name.into(),
            dir: cluster_dir.join(name),
            program: None,
            args: Vec::new(),
            env: Vec::new(),
            rate_limited: false,
            machine: None,
            typed: None,
            on_terminal: false,
            address: Mutex::new(None),
            reserved_port: Mutex::new(None),
            process: Process::default(),
        }
    }

    /// Lets the node hash passwords and passphrases at their real cost, from its next start on. Commands that
    /// [`Node::cli`] runs are not affected.
    pub fn use_real_hashing(&mut self) {
        self.env.push((PASSWORDS.into(), "real".into()));
    }

    /// Address that clients connect to.
    ///
    /// # Panics
    /// Before the first start.
    pub fn address(&self) -> SocketAddr {
        self.address.lock().unwrap_or_else(PoisonError::into_inner).expect("it has started once")
    }

    /// Fixes the address on which the node listens, in place of a port of its own choice.
    pub fn set_address(&mut self, address: SocketAddr) {
        *self.address.get_mut().unwrap_or_else(PoisonError::into_inner) = Some(address);
    }

    /// Process id of the node.
    ///
    /// # Panics
    /// When the node does not run.
    pub fn pid(&self) -> u32 {
        self.running_pid().unwrap_or_else(|| panic!("{} does not run", self.name))
    }

    /// Process id of the node, if it runs.
    pub fn running_pid(&self) -> Option<u32> {
        self.process.id()
    }

    /// The command that starts the node. The caller decides where its output goes.
    pub fn command(&self, join: Option<&Join>) -> Command {
        fs::create_dir_all(&self.dir).expect("the test's directory can be written");
        let mut command = program_at(&self.program.clone().unwrap_or_else(|| built("node")));
        die_with_parent(&mut command);
        let listen = *self.address.lock().unwrap_or_else(PoisonError::into_inner);
        let listen = listen.map_or_else(|| "127.0.0.1:0".into(), |address| address.to_string());
        match &self.typed {
            Some(words) => command.args(words),
            None => command.args(["--listen", &listen, "--name", &self.name, "--data-dir"]).arg(&self.dir),
        };
        command.args(&self.args);
        if !self.rate_limited {
            command.envs(NO_RATE_LIMITS);
        }
        if self.typed.is_some() {
            command.env("SAMIRA_DATA_DIR", &self.dir);
        }
        // Without a name the node would take that of its host.
        if self.typed.is_some() && !self.name.is_empty() {
            command.env("SAMIRA_NAME", &self.name);
        }
        if let Some(machine) = &self.machine {
            machine.prepare(&mut command);
        }
        if let Some(join) = join {
            join.prepare(&mut command);
        }
        command.envs(self.env.iter().map(|(key, value)| (key, value)));
        command
    }

    /// Starts the node and returns at once; [`Node::wait_ready`] waits until it serves.
    ///
    /// # Panics
    /// When the node runs already, or cannot be started.
    pub fn spawn(&self, join: Option<&Join>) -> Ready {
        let mut command = self.command(join);
        let screen = self.on_terminal.then(|| {
            let (screen, ours) = terminal::open();
            command.stdout(ours);
            screen
        });
        self.process.start(&mut command, &self.dir, screen).expect("the node can be run")
    }

    /// Waits until the node serves clients, and returns the fields of its ready line.
    ///
    /// # Panics
    /// When the node ends instead, or is not ready within [`WAIT_TIMEOUT`].
    pub fn wait_ready(&self, ready: &Ready) -> BTreeMap<String, String> {
        let line = wait_for(&format!("{} to be ready", self.name), || {
            if let Some(status) = self.process.try_exit() {
                panic!("{} exited before it was ready: {status}", self.name);
            }
            ready.line(Duration::from_millis(20))
        });
        let fields = fields(&line);
        let address = fields.get("address").and_then(|address| address.parse().ok());
        *self.address.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(address.expect("the ready line has an address"));
        fields
    }

    /// Starts the node and waits until it serves clients.
    ///
    /// # Panics
    /// As [`Node::spawn`] and [`Node::wait_ready`].
    pub fn start(&self, join: Option<&Join>) -> BTreeMap<String, String> {
        self.wait_for_own_port();
        let ready = self.spawn(join);
        self.wait_ready(&ready)
    }

    /// Address of the next start, if it is known and on this machine.
    fn local_address(&self) -> Option<SocketAddr> {
        let address = *self.address.lock().unwrap_or_else(PoisonError::into_inner);
        address.filter(|_| self.machine.is_none() && self.typed.is_none())
    }

    fn reserve_port(&self) {
        if let Some(Ok(socket)) = self.local_address().map(ports::reserve) {
            *self.reserved_port.lock().unwrap_or_else(PoisonError::into_inner) = Some(socket);
        }
    }

    /// The UDP port of a stopped node cannot be reserved, so another test may have it for a while.
    fn wait_for_own_port(&self) {
        let Some(address) = self.local_address() else { return };
        wait_until(&format!("the port of {} to be free", self.name), || !ports::is_in_use(address));
    }

    /// Starts the node and waits until it ends by itself.
    ///
    /// # Panics
    /// When the node still runs after [`WAIT_TIMEOUT`].
    pub fn run_to_end(&self, join: Option<&Join>) -> Output {
        run_to_end(&mut self.command(join))
    }

    /// Starts the node, expects that the cluster refuses it, and returns what the node logs.
    ///
    /// # Panics
    /// When the node ends with success, or still runs after [`WAIT_TIMEOUT`].
    pub fn refused(&self, join: &Join) -> String {
        let output = self.run_to_end(Some(join));
        let log = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success(), "{log}");
        log
    }

    /// Starts the node, expects that it ends with this exit code, and returns what it logs.
    ///
    /// # Panics
    /// When the node ends with another code, or still runs after [`WAIT_TIMEOUT`].
    pub fn fails(&self, join: Option<&Join>, code: i32) -> String {
        let output = self.run_to_end(join);
        let log = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{log}");
        log
    }

    /// Everything the node has printed so far, on standard output and in its log.
    pub fn printed(&self) -> String {
        let bytes = fs::read(log_path(&self.dir)).unwrap_or_default();
        String::from_utf8_lossy_owned(bytes)
    }

    /// Waits until the node has printed `text`, for at most [`WAIT_TIMEOUT`].
    pub fn wait_printed(&self, text: &str) {
        wait_until(&format!("{} to print {text:?}", self.name), || self.printed().contains(text));
    }

    /// Runs the subcommand `words` of `node` on this node's data directory.
    pub fn cli(&self, words: &[&str]) -> Output {
        run_to_end(bare_command().args(words).arg("--data-dir").arg(&self.dir))
    }

    /// Standard output of [`Node::cli`], whatever the exit code.
    pub fn cli_stdout(&self, words: &[&str]) -> String {
        String::from_utf8_lossy(&self.cli(words).stdout).into_owned()
    }

    /// Whether the node has a process.
    pub fn is_running(&self) -> bool {
        self.process.try_exit();
        self.process.id().is_some()
    }

    /// Sends a signal to the node's process.
    ///
    /// # Panics
    /// When the node does not run.
    pub fn signal(&self, signal: Signal) {
        assert!(self.process.signal(signal), "{} does not run", self.name);
    }

    /// Waits until the node has ended by itself, and returns its exit code.
    ///
    /// # Panics
    /// When the node still runs after [`WAIT_TIMEOUT`], or a signal ended it.
    pub fn wait_end(&self) -> i32 {
        let status = self.wait_exit();
        status.code().unwrap_or_else(|| panic!("{} was ended by {status}", self.name))
    }

    /// Sends a signal and waits until the process has ended.
    fn end(&self, signal: Signal) -> ExitStatus {
        let status = self.process.stop(signal, WAIT_TIMEOUT);
        self.reserve_port();
        status.unwrap_or_else(|| panic!("{} does not run, or did not stop within {WAIT_TIMEOUT:?}", self.name))
    }

    /// Sends `kill -9` and waits until the process has ended.
    ///
    /// # Panics
    /// When the node does not run.
    pub fn kill(&self) {
        self.end(Signal::KILL);
    }

    /// Waits until the process has ended, and returns its status.
    ///
    /// # Panics
    /// When the node still runs after [`WAIT_TIMEOUT`].
    pub fn wait_exit(&self) -> ExitStatus {
        let status = wait_for(&format!("{} to end by itself", self.name), || self.process.try_exit());
        self.reserve_port();
        status
    }

    /// Sends the signal of Ctrl-C, and waits until the process has ended, with any status.
    ///
    /// # Panics
    /// When the node still runs after [`WAIT_TIMEOUT`].
    pub fn interrupt(&self) {
        self.end(Signal::INT);
    }

    /// Stops the process with SIGSTOP, so that it seems to hang, and returns once it no longer runs.
    ///
    /// # Panics
    /// When the process still runs after [`WAIT_TIMEOUT`].
    pub fn freeze(&self) {
        self.signal(Signal::STOP);
        let state = format!("/proc/{}/stat", self.pid());
        wait_until(&format!("{} to freeze", self.name), || {
            let state = fs::read_to_string(&state).unwrap_or_default();
            // The state follows the program's name, which is in brackets.
            state.rsplit(") ").next().is_some_and(|rest| rest.starts_with('T'))
        });
    }

    /// Lets the process continue after [`Node::freeze`].
    pub fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    /// Asks the node to stop with SIGTERM, and waits until it has ended.
    ///
    /// # Panics
    /// When the node ends with an error, or still runs after [`WAIT_TIMEOUT`].
    pub fn stop(&self) {
        let status = self.end(Signal::TERM);
        assert!(status.success(), "{} stopped with {status}", self.name);
    }

    /// Sends a command without arguments to the admin socket.
    ///
    /// # Errors
    /// When the node does not answer, or answers with an error.
    pub fn admin(&self, command: &str) -> Result<Value> {
        self.ask(&json!({ "command": command }))
    }

    /// Sends a request to the admin socket.
    ///
    /// # Errors
    /// When the node does not answer, or answers with an error.
    pub fn ask(&self, request: &Value) -> Result<Value> {
        ask(&self.dir, request)
    }

    /// Replaces the data directory by a copy.
    ///
    /// # Panics
    /// When the node runs, or a file cannot be read or written.
    pub fn restore(&self, copy: &Path) {
        assert!(!self.is_running(), "{} runs", self.name);
        fs::remove_dir_all(&self.dir).expect("the test's directory can be written");
        copy_files(copy, &self.dir);
    }

    /// Status of the node, if it answers.
    pub fn status(&self) -> Option<Status> {
        Some(serde_json::from_value(self.admin("status").ok()?).expect("status has the documented keys"))
    }

    /// Whether the node reports itself as leader.
    pub fn leads(&self) -> bool {
        self.status().is_some_and(|status| status.role == "leader")
    }

    /// Warnings in the node's status, as JSON text. Panics if the node does not answer.
    pub fn warnings(&self) -> String {
        self.admin("status").expect("a serving node answers")["warnings"].to_string()
    }

    /// The node's list of members. Panics if the node does not answer.
    pub fn members(&self) -> Vec<Value> {
        self.admin("members").expect("a serving node answers")["members"].as_array().expect("a list").clone()
    }

    /// Asks the node to remove the member with this name or id.
    ///
    /// # Errors
    /// When the node does not answer, or refuses.
    pub fn remove_member(&self, member: &str) -> Result<Value> {
        self.ask(&json!({ "command": "remove-member", "member": member }))
    }

    /// Status code and text of a page of `--admin-http`. Panics if the node does not serve it.
    pub fn http_get(&self, page: &str) -> (u16, String) {
        let status = self.admin("status").expect("a serving node answers");
        let address = status["admin_http"].as_str().expect("the node serves HTTP");
        let (mut connection, mut answer) = (TcpStream::connect(address).expect("it listens"), String::new());
        write!(connection, "GET {page} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("it reads");
        connection.read_to_string(&mut answer).expect("it answers");
        let (head, text) = answer.split_once("\r\n\r\n").expect("an answer has a head");
        (head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status line"), text.to_owned())
    }

    /// Id of the node, as its status shows it.
    ///
    /// # Panics
    /// When the node does not answer.
    pub fn id(&self) -> String {
        let status = self.admin("status").expect("a serving node answers");
        status["node_id"].as_str().expect("an id is text").to_owned()
    }

    /// Asks the node for a new join code.
    ///
    /// # Panics
    /// When the node does not answer with a code.
    pub fn invite(&self) -> Join {
        let code = admin::join_code(&self.dir, ADMIN_TIMEOUT).expect("a serving node gives join codes");
        Join { peer: self.address().to_string(), code }
    }
}

/// Copies the files of a data directory, as `cp -a` would, but no sockets. Creates `to` if it is missing.
///
/// # Panics
/// When a file cannot be read or written.
pub fn copy_files(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the test's directory can be written");
    for file in fs::read_dir(from).expect("a data directory can be read") {
        let file = file.expect("a data directory can be read");
        if file.file_type().expect("a file has a type").is_file() {
            fs::copy(file.path(), to.join(file.file_name())).expect("a file can be copied");
        }
    }
}

/// Sends a request to the admin socket of the node whose data directory is `dir`.
///
/// # Errors
/// When the node does not answer, or answers with an error.
pub fn ask(dir: &Path, request: &Value) -> Result<Value> {
    admin::ask(dir, request, ADMIN_TIMEOUT)
}

/// The `key=value` fields of a ready line.
fn fields(line: &str) -> BTreeMap<String, String> {
    line.split_whitespace()
        .filter_map(|word| word.split_once('='))
        .map(|(key, value)| (key.into(), value.into()))
        .collect()
}

/// Nodes of one cluster. Their directories are removed with this value.
pub struct Cluster {
    /// All nodes, running or not.
    pub nodes: Vec<Node>,
    dir: TempDir,
}

impl Cluster {
    /// Starts `count` nodes and waits until all are voters.
    ///
    /// # Panics
    /// When a node does not start, or does not become a voter in time.
    pub fn start(count: usize) -> Self {
        Self::start_prepared(count, |_| {})
    }

    /// Starts a cluster like [`Cluster::start`], and calls `prepare` for each node before its first start.
    ///
    /// # Panics
    /// As [`Cluster::start`].
    pub fn start_prepared(count: usize, mut prepare: impl FnMut(&mut Node)) -> Self {
        let mut cluster = Self::empty();
        for _ in 0..count {
            cluster.add_prepared(&mut prepare);
        }
        cluster.wait_voters(count);
        cluster
    }

    /// Starts a cluster like [`Cluster::start`], with further arguments for every node.
    pub fn start_with_args(count: usize, args: &[&str]) -> Self {
        Self::start_prepared(count, |node| node.args.extend(args.iter().map(|&arg| arg.into())))
    }

    /// A cluster without nodes.
    ///
    /// # Panics
    /// When no temporary directory can be made.
    pub fn empty() -> Self {
        Self { nodes: Vec::new(), dir: tempfile::tempdir().expect("a temporary directory") }
    }

    /// Keeps the nodes' directories after this value is dropped, and returns the directory that holds them.
    pub fn keep(&mut self) -> &Path {
        self.dir.disable_cleanup(true);
        self.dir.path()
    }

    /// Path for a client's profile, which is removed or kept together with the nodes' directories.
    pub fn profile(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Addresses of all nodes, in their order.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.nodes.iter().map(Node::address).collect()
    }

    /// Highest term of the nodes that answer; 0 if none does.
    pub fn term(&self) -> u64 {
        self.running().filter_map(Node::status).map(|status| status.term).max().unwrap_or(0)
    }

    /// A node with a directory in this cluster, neither started nor listed in `nodes`.
    pub fn new_node(&self, name: &str) -> Node {
        Node::new(self.dir.path(), name)
    }

    /// Starts one more node. The first one bootstraps the cluster, the others join it.
    ///
    /// # Panics
    /// When the node does not serve in time.
    pub fn add_node(&mut self) -> &Node {
        self.add_prepared(|_| {})
    }

    fn add_prepared(&mut self, prepare: impl FnOnce(&mut Node)) -> &Node {
        let mut node = self.new_node(&format!("n{}", self.nodes.len() + 1));
        prepare(&mut node);
        let join = self.nodes.iter().find(|node| node.is_running()).map(Node::invite);
        self.start_node(node, join.as_ref())
    }

    /// Starts a node and lists it in `nodes`.
    ///
    /// # Panics
    /// When the node does not serve in time.
    pub fn start_node(&mut self, node: Node, join: Option<&Join>) -> &Node {
        // The node is listed before its start, so that its log is shown if the start fails.
        self.nodes.push(node);
        let node = self.nodes.last().expect("just pushed");
        node.start(join);
        node
    }

    /// Starts a new node that joins with this code.
    ///
    /// # Panics
    /// As [`Cluster::start_node`].
    pub fn join(&mut self, name: &str, join: &Join) -> &Node {
        self.start_node(self.new_node(name), Some(join))
    }

    /// Nodes that have a process.
    pub fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_running())
    }

    /// Waits until every running node sees `count` voters and the same leader, and no learner is waiting to replace a
    /// voter.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn wait_voters(&self, count: usize) {
        wait_until(&format!("{count} voters with one leader"), || {
            let statuses: Vec<_> = self.running().filter_map(Node::status).collect();
            statuses.len() == self.running().count()
                && statuses.iter().all(|status| {
                    status.members.iter().filter(|member| member.voter).count() == count
                        && !status.has_pending_replacement()
                        && status.leader.is_some()
                        && status.leader == statuses[0].leader
                })
        });
    }

    /// Index of the leader in `nodes`, once one is elected.
    ///
    /// # Panics
    /// When no leader is elected in time.
    pub fn leader(&self) -> usize {
        wait_for("a leader", || self.nodes.iter().position(|node| node.is_running() && node.leads()))
    }

    /// Makes the node `wanted` the leader of a cluster of three. The greatest id wins among equal logs, so the third node
    /// is made to miss a term.
    ///
    /// # Panics
    /// When that does not succeed in time.
    pub fn elect(&self, wanted: usize) {
        wait_until("the wanted leader", || {
            let leader = self.leader();
            if leader == wanted {
                return true;
            }
            let behind = (0..3).find(|index| ![wanted, leader].contains(index)).expect("a third node");
            self.nodes[behind].stop();
            self.nodes[leader].kill();
            self.start_together(&[leader]);
            self.wait_voters(3);
            self.settle();
            self.nodes[leader].kill();
            self.start_together(&[behind]);
            self.wait_voters(3);
            self.restart(&[leader]);
            false
        });
    }

    /// Waits until another node than `old` leads.
    ///
    /// # Panics
    /// When no other is elected in time.
    pub fn wait_new_leader(&self, old: usize) {
        wait_until("the others to elect a leader", || {
            self.nodes.iter().enumerate().any(|(i, node)| i != old && node.leads())
        });
    }

    /// Index in `nodes` of a node that runs and does not lead.
    ///
    /// # Panics
    /// When no such node runs.
    pub fn follower(&self) -> usize {
        let leader = self.leader();
        (0..self.nodes.len())
            .find(|&i| i != leader && self.nodes[i].is_running())
            .expect("a cluster of several nodes has a follower")
    }

    /// Waits until all running nodes have applied the same entries and the log has no further ones.
    ///
    /// # Panics
    /// When that does not happen in time, or when two replicas differ after the same entry.
    pub fn settle(&self) {
        wait_until("all nodes to have applied the same entries", || {
            let statuses: Vec<_> = self.running().filter_map(Node::status).collect();
            let Some(first) = statuses.first() else { return false };
            for status in &statuses {
                if status.applied == first.applied {
                    assert_eq!(status.state_hash, first.state_hash, "replicas differ at {:?}", first.applied);
                }
            }
            statuses.len() == self.running().count()
                && statuses.iter().all(|status| {
                    status.applied == first.applied
                        && status.applied == status.committed
                        && status.committed == status.last_log
                })
        });
    }

    /// Sends `kill -9` to several nodes at the same instant, as if they shared a power strip.
    ///
    /// # Panics
    /// When one of the nodes does not run.
    pub fn kill_together(&self, indices: &[usize]) {
        indices.iter().for_each(|&i| self.nodes[i].signal(Signal::KILL));
        for &i in indices {
            self.nodes[i].wait_exit();
        }
    }

    /// Starts several stopped nodes at the same time, and waits until all serve clients.
    ///
    /// # Panics
    /// When one of the nodes does not serve in time.
    pub fn start_together(&self, indices: &[usize]) {
        indices.iter().for_each(|&i| self.nodes[i].wait_for_own_port());
        let starting: Vec<_> = indices.iter().map(|&i| (&self.nodes[i], self.nodes[i].spawn(None))).collect();
        for (node, ready) in &starting {
            node.wait_ready(ready);
        }
    }

    /// Starts stopped nodes like [`Cluster::start_together`], and waits until all nodes are voters.
    pub fn restart(&self, indices: &[usize]) {
        self.start_together(indices);
        self.wait_voters(self.nodes.len());
    }

    /// Ends a test: checks that the replicas become equal ([`Cluster::settle`]), and stops them ([`Cluster::stop`]).
    pub fn finish(&self) {
        self.settle();
        self.stop();
    }

    /// Stops all nodes cleanly, the leader last, so that no election is needed on the way.
    ///
    /// # Panics
    /// When a node does not end with success.
    pub fn stop(&self) {
        let leader = self.leader();
        for (i, node) in self.nodes.iter().enumerate() {
            if i != leader && node.is_running() {
                node.stop();
            }
        }
        self.nodes[leader].stop();
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in &self.nodes {
            node.process.kill();
        }
        if thread::panicking() {
            for node in &self.nodes {
                let printed = node.printed();
                let lines: Vec<_> = printed.lines().collect();
                eprintln!("---- the end of {}'s log", node.name);
                for line in &lines[lines.len().saturating_sub(LOG_TAIL_LINES)..] {
                    eprintln!("{line}");
                }
            }
        }
    }
}
