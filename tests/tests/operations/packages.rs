//! The node as a systemd service. `cargo xtask dist` checks the packages themselves, by installing and purging them,
//! and with `--test` runs `setup` in containers.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt as _;
use std::path::Path;

use harness::WAIT_TIMEOUT;
use harness::cluster::{Cluster, Node, program, run_to_end};

#[test]
fn the_packaged_configuration_file_is_valid() {
    let place = tempfile::tempdir().unwrap();
    assert!(run_to_end(program("node").arg("manual").arg(place.path())).status.success());
    let check = run_to_end(program("node").args(["check", "--config"]).arg(place.path().join("server.example.toml")));
    assert!(check.stdout.starts_with(b"The configuration is fine"), "{check:?}");
}

#[test]
fn notifies_systemd_of_ready_watchdog_and_stopping() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let wait_for = |expected: &str| {
        let mut message = [0; 256];
        loop {
            let length = socket.recv(&mut message).unwrap();
            if &message[..length] == expected.as_bytes() {
                return;
            }
        }
    };
    let cluster = Cluster::start_prepared(1, |node| {
        node.env.push(("NOTIFY_SOCKET".into(), path.to_str().unwrap().into()));
        node.env.push(("WATCHDOG_USEC".into(), "200000".into()));
    });
    wait_for("READY=1");
    wait_for("WATCHDOG=1");
    wait_for("WATCHDOG=1");
    cluster.stop();
    wait_for("STOPPING=1");
}

#[test]
fn the_packaged_service_never_bootstraps_a_cluster() {
    let place = tempfile::tempdir().unwrap();
    let (mut node, config) = (Node::new(place.path(), "packaged"), place.path().join("server.toml"));
    fs::write(&config, "listen = '127.0.0.1:0'\ncluster_name = 'lab'").unwrap();
    let unit = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/dist/samira.service")).unwrap();
    let start = unit.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/bin/samira-node ")).unwrap();
    let start = start.replace("/etc/samira/server.toml", config.to_str().unwrap());
    let start = start.replace("/var/lib/samira", node.dir.to_str().unwrap());
    node.typed = Some(start.split(' ').map(String::from).collect());
    let refused = node.fails(None, 2);
    assert!(refused.contains("node init") && !node.dir.join("node.json").exists(), "{refused}");

    let init = || run_to_end(program("node").args(["init", "--config"]).arg(&config).arg("--data-dir").arg(&node.dir));
    assert!(init().status.success());
    node.start(None);
    let status = node.admin("status").unwrap();
    assert_eq!((&status["cluster"], &status["role"]), (&"lab".into(), &"leader".into()));
    node.stop();
    assert!(String::from_utf8(init().stderr).unwrap().contains("already holds a server"));
    fs::remove_dir_all(&node.dir).unwrap();
    node.fails(None, 2);
}

#[test]
fn messages_use_the_name_under_which_the_program_was_started() {
    let cluster = Cluster::start(1);
    let packaged = |words: &[&str]| {
        let output =
            run_to_end(program("node").arg0("samira-node").args(words).env("SAMIRA_DATA_DIR", &cluster.nodes[0].dir));
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    for (words, expected) in [
        (&["join-code"][..], "\n  sudo samira-node setup --join 127.0.0.1:"),
        (&["status"], concat!("release ", env!("CARGO_PKG_VERSION"))),
        (&["status"], "`samira-node invite create --admin"),
        (&["ready"], "ready\n"),
        (&["setup"], "samira-node: nothing was changed"),
    ] {
        assert!(packaged(words).contains(expected), "{words:?}: {}", packaged(words));
    }
    let bare = run_to_end(program("node").arg0("samira-node"));
    assert!(bare.stderr.starts_with(b"samira-node: the server runs as a system service"), "{bare:?}");
    cluster.finish();
}

#[test]
fn printed_commands_repeat_the_relative_path_of_the_program() {
    let cluster = Cluster::start(1);
    for (path, words, expected) in [
        ("./node", &["join-code"][..], "\n  ./node --peers 127.0.0.1:"),
        ("./node", &["status"], "`./node invite create --admin"),
        ("target/release/node", &["status"], "`target/release/node invite create --admin"),
        ("./samira-node", &["status"], "`./samira-node invite create --admin"),
        ("/usr/bin/samira-node", &["status"], "`samira-node invite create --admin"),
        ("./node", &["completions", "bash"], "_node() {"),
    ] {
        let output = run_to_end(program("node").arg0(path).args(words).env("SAMIRA_DATA_DIR", &cluster.nodes[0].dir));
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{path} {words:?}: {output:?}");
    }
    cluster.finish();
}

#[test]
fn check_reads_the_join_code_that_the_first_start_needs() {
    let place = tempfile::tempdir().unwrap();
    let mut check = program("node");
    check.args(["check", "--peers", "127.0.0.1:1", "--data-dir"]).arg(place.path().join("data"));
    let output = run_to_end(check.arg("--join-code-file").arg(place.path().join("missing")));
    assert!(
        output.status.code() == Some(2) && String::from_utf8_lossy(&output.stderr).contains("missing"),
        "{output:?}"
    );
}
