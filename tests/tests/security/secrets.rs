//! Secrets that other users of the same machine must not see: in the list of processes, in logs and in core dumps.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::os::unix::fs::FileExt;
use std::process::Stdio;

use harness::cluster::{Cluster, Join, Node, bare_command, program};
use harness::{Running, wait_until};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use serde_json::json;

#[test]
fn process_list_does_not_show_the_join_code() {
    let mut cluster = Cluster::start(1);
    for (name, given) in [("n2", "--join-code CODE"), ("n3", "--join-code=CODE")] {
        let Join { peer, code } = cluster.nodes[0].invite();
        let mut joiner = cluster.new_node(name);
        joiner.args = given.replace("CODE", &code).split(' ').map(str::to_owned).collect();
        joiner.args.extend(["--peers".to_owned(), peer]);
        // The process id must not change, because the program that started the node signals it by that id.
        let ready = joiner.spawn(None);
        let pid = joiner.pid();
        joiner.wait_ready(&ready);
        assert_eq!(joiner.pid(), pid);
        let shown = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap();
        assert!(shown.contains("--peers") && shown.contains("--name"), "{shown:?}");
        assert!(!shown.contains(&code) && !shown.contains("--join-code"), "{shown:?}");
        assert_eq!(fs::read_to_string(format!("/proc/{pid}/comm")).unwrap(), "node\n");
        cluster.nodes.push(joiner);
        cluster.wait_voters(cluster.nodes.len());
    }
    cluster.stop();
}

/// Starts a node that reads its join code from standard input, which stays open.
fn asks_for_code(peer: &str, data: &std::path::Path) -> Running {
    let mut command = bare_command();
    command.args(["--listen", "127.0.0.1:0", "--name", "n2", "--peers", peer, "--join-code-file", "-", "--data-dir"]);
    Running(command.arg(data).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap())
}

#[test]
fn join_code_is_read_from_stdin_and_the_wait_can_be_interrupted() {
    let cluster = Cluster::start(1);
    let Join { peer, code } = cluster.nodes[0].invite();
    let dir = tempfile::tempdir().unwrap();

    let data = dir.path().join("waits");
    let mut waits = asks_for_code(&peer, &data);
    wait_until("it to have begun", || data.join("lock").exists());
    waits.stop(Signal::TERM);

    let mut joins = asks_for_code(&peer, &dir.path().join("joins"));
    writeln!(joins.0.stdin.as_ref().unwrap(), "{code}").unwrap();
    let mut printed = BufReader::new(joins.0.stdout.take().unwrap()).lines();
    assert!(printed.any(|line| line.unwrap().starts_with("ready ")));
    cluster.wait_voters(2);
    // Two servers need each other even to stop cleanly, so both are killed.
    drop(joins);
    cluster.nodes[0].kill();
}

/// Number of times that these bytes occur in the writable memory of a process.
fn copies(pid: u32, wanted: &[u8]) -> usize {
    let memory = fs::File::open(format!("/proc/{pid}/mem")).unwrap();
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let areas = maps.lines().filter(|line| line.contains(" rw")).map(|line| {
        let (from, to) = line.split(' ').next().unwrap().split_once('-').unwrap();
        let [from, to] = [from, to].map(|at| u64::from_str_radix(at, 16).unwrap());
        let mut bytes = vec![0; usize::try_from(to - from).unwrap()];
        // Some areas cannot be read, and others disappear meanwhile.
        let read = memory.read_at(&mut bytes, from).unwrap_or(0);
        bytes.truncate(read);
        bytes.windows(wanted.len()).filter(|window| *window == wanted).count()
    });
    areas.sum()
}

#[test]
fn password_is_erased_from_memory_after_use() {
    let cluster = Cluster::start_prepared(1, Node::use_real_hashing);
    let node = &cluster.nodes[0];
    let digest = "0f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0";
    for enter in ["signup", "login"] {
        let mut client = TcpStream::connect(node.address()).unwrap();
        let words = json!({ "id": 2, enter: { "username": "ann", "password": digest } });
        // All bytes are sent in one piece, as clients do.
        let words = format!("{{\"id\":1,\"hello\":{{\"samira\":2}}}}\n{words}\n");
        client.write_all(words.as_bytes()).unwrap();
        let answered = BufReader::new(client).lines().map(Result::unwrap).find(|line| line.contains("\"re\":2"));
        assert!(answered.unwrap().contains("session"));
        // The allocator overwrites the beginning of freed memory, so only the rest is searched.
        wait_until("the password to be gone", || copies(node.pid(), &digest.as_bytes()[24..]) == 0);
    }
    cluster.stop();
}

/// Largest core dump that the system would write of a process. With 1 byte it does not start a collecting program
/// either.
fn core_bytes(pid: u32) -> String {
    let limits = fs::read_to_string(format!("/proc/{pid}/limits")).unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max core file size")).unwrap();
    line.split_whitespace().next().unwrap().to_owned()
}

#[test]
fn no_program_that_holds_passwords_leaves_core_dumps() {
    // Core dumps are enabled here, as on a machine where an administrator has switched them on.
    let maximum = getrlimit(Resource::Core).maximum;
    setrlimit(Resource::Core, Rlimit { current: maximum, maximum }).unwrap();
    let none = if maximum == Some(0) { "0" } else { "1" };
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    assert_eq!(core_bytes(node.pid()), none);

    let profile = tempfile::tempdir().unwrap();
    let mut chat = program("chat");
    chat.args(["--data-dir"]).arg(profile.path()).args(["--password-stdin", "login", "ann"]);
    let mut chat = Running(chat.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    wait_until("the client to dump nothing", || core_bytes(chat.0.id()) == none);
    assert!(chat.exited().is_none(), "it waits for the password");
    cluster.stop();
}
