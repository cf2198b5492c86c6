//! Shutdown: signals stop a node, and unwritable output does not.

use std::fs::{File, OpenOptions};
use std::io::{PipeReader, PipeWriter, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::process::{Command, Stdio};
use std::thread;

use harness::cluster::{Cluster, Join, Node, built};
use harness::load::Load;
use harness::v2_client::Client;
use harness::{Running, WAIT_TIMEOUT, legacy_client, wait_for, wait_until};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::process::Signal;
use wire::codec::Codec;
use wire::v2::Code;

/// A file to which every write fails, as on a full disk.
fn full() -> File {
    OpenOptions::new().write(true).open("/dev/full").unwrap()
}

/// A full pipe: every write blocks while the reader exists, as on a terminal after Ctrl-S.
fn blocked_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = std::io::pipe().unwrap();
    fcntl_setfl(&writer, OFlags::NONBLOCK).unwrap();
    while writer.write(&[b'\n'; 4096]).is_ok() {}
    fcntl_setfl(&writer, OFlags::empty()).unwrap();
    (reader, writer)
}

#[test]
fn sighup_stops_a_node_cleanly_and_unused_signals_are_ignored() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    for signal in [Signal::USR1, Signal::USR2, Signal::ALARM, Signal::VTALARM, Signal::PROF, Signal::IO] {
        node.signal(signal);
    }
    wait_until("the log to name them", || {
        let printed = node.printed();
        ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGPROF", "SIGIO"].iter().all(|name| printed.contains(name))
    });
    assert!(node.leads());
    node.signal(Signal::HUP);
    if outlives_its_terminal() {
        // The node inherits that setting. It answers the next signal, so it has handled SIGHUP as well.
        node.signal(Signal::USR1);
        wait_until("the log to name the second", || node.printed().matches("SIGUSR1").count() == 2);
        assert!(node.is_running());
        return;
    }
    assert_eq!(node.wait_end(), 0);
    let printed = node.printed();
    assert!(printed.contains("stopping") && printed.contains("SIGHUP") && printed.contains("stopped"), "{printed}");
}

/// Whether this test was started with SIGHUP ignored, as with `nohup`.
fn outlives_its_terminal() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or_default();
    u64::from_str_radix(ignored.trim(), 16).is_ok_and(|ignored| ignored & 1 == 1)
}

#[test]
fn clients_are_notified_of_shutdown() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let mut clients = [Codec::Samira2, Codec::Json2].map(|codec| Client::connect(node.address(), codec).unwrap());
    let mut known = Client::logged_in(node.address(), Codec::Samira2, "ann").unwrap();
    node.stop();
    clients.iter_mut().for_each(|client| assert_eq!(client.wait_bye().unwrap().0, Code::Stopping));
    assert_eq!(known.wait_bye().unwrap().0, Code::Stopping);
    let printed = node.printed();
    assert!(printed.contains("stopping") && printed.contains("SIGTERM") && printed.contains("stopped"), "{printed}");
}

#[test]
fn leader_transfers_leadership_before_shutdown() {
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(50);
    let leader = cluster.leader();
    cluster.nodes[leader].stop();
    let printed = cluster.nodes[leader].printed();
    let (at, end) = (printed.rfind("another server leads now"), printed.rfind("stopped"));
    assert!(at.is_some() && at < end, "{printed}");
    load.wait_for_more(50);
    cluster.restart(&[leader]);
    load.end(&cluster);
}

#[test]
fn clients_of_a_removed_node_get_bye_with_code_stopping() {
    let cluster = Cluster::start(2);
    let gone = &cluster.nodes[cluster.follower()];
    let mut client = Client::connect(gone.address(), Codec::Samira2).unwrap();
    let asked = &cluster.nodes[cluster.leader()];
    asked.remove_member(&gone.name).unwrap();
    assert_eq!(client.wait_bye().unwrap().0, Code::Stopping);
    assert_eq!(gone.wait_end(), 3);
}

#[test]
fn first_signal_does_not_abort_a_shutdown_in_progress() {
    let cluster = Cluster::start(2);
    let (gone, asked) = (&cluster.nodes[cluster.follower()], &cluster.nodes[cluster.leader()]);
    // A removed node waits for the commands that are under way.
    let command = std::os::unix::net::UnixStream::connect(gone.dir.join("admin.sock")).unwrap();
    asked.remove_member(&gone.name).unwrap();
    gone.wait_printed("stopping: removed");
    gone.signal(Signal::TERM);
    drop(command);
    assert_eq!(gone.wait_end(), 3, "a supervisor would start it again");
}

#[test]
fn second_signal_aborts_a_graceful_shutdown() {
    let cluster = Cluster::start(2);
    let (node, other) = (&cluster.nodes[0], &cluster.nodes[1]);
    let mut client = legacy_client::Client::connect(node.address(), Codec::Json).unwrap();
    client.signup("ann").unwrap();
    other.freeze();
    thread::scope(|scope| {
        // This write is held because there is no majority. A stopping node first waits for the reply.
        scope.spawn(move || client.signup("bob").unwrap_err());
        wait_until("the node to miss the other", || node.status().is_some_and(|status| status.leader.is_none()));
        node.signal(Signal::TERM);
        node.wait_printed("stopping");
        node.signal(Signal::INT);
        assert_eq!(node.wait_end(), 1);
    });
    assert!(node.printed().contains("forced shutdown"), "{}", node.printed());
    other.thaw();
}

#[test]
fn unwritable_output_does_not_stop_a_joining_node() {
    let cluster = Cluster::start(1);
    let code = cluster.nodes[0].invite().code;
    // This peer receives everything and answers nothing.
    let peer = UdpSocket::bind("127.0.0.1:0").unwrap();
    peer.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let node = cluster.new_node("joiner");
    let join = Join { peer: peer.local_addr().unwrap().to_string(), code };
    let mut joiner = Running(node.command(Some(&join)).stdout(full()).stderr(full()).spawn().unwrap());
    let first = peer.recv_from(&mut [0; 2048]).unwrap().1;
    // Each attempt uses another socket. Between two attempts the node prints what it waits for.
    wait_until("a second attempt", || {
        assert!(joiner.exited().is_none(), "it has ended");
        peer.recv_from(&mut [0; 2048]).unwrap().1 != first
    });
}

#[test]
fn unwritable_output_does_not_stop_a_serving_node() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let mut process = Running(node.command(None).stdout(full()).stderr(full()).spawn().unwrap());
    let serves = |node: &Node| node.status().is_some_and(|status| status.leader.is_some());
    wait_until("it to serve", || {
        assert!(process.exited().is_none(), "it has ended");
        serves(&node)
    });
    // The next requests take longer than the banner, which is the last output at startup.
    wait_until("the banner", || node.admin("members").is_ok() && serves(&node));
    process.stop(Signal::TERM);
}

#[test]
fn blocked_output_does_not_stall_a_node_or_its_shutdown() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let (_unread, output) = blocked_pipe();
    let mut command = node.command(None);
    command.env("SAMIRA_LOG_FILTER", "trace").stdout(output.try_clone().unwrap()).stderr(output);
    let mut process = Running(command.spawn().unwrap());
    let status = wait_for("a leader", || node.admin("status").ok().filter(|status| status["role"] == "leader"));
    let address: SocketAddr = status["address"].as_str().unwrap().parse().unwrap();
    wait_until("the log queue to overflow", || {
        let _ = TcpStream::connect(address).unwrap().write_all(b"not a protocol");
        node.admin("join-code").unwrap();
        node.admin("status").unwrap()["log_lines_dropped"].as_u64() > Some(0)
    });
    legacy_client::Client::with_conversation(address, Codec::Json, ["ann", "bob"]).unwrap();
    process.stop(Signal::TERM);
}

#[test]
fn commands_tolerate_a_closed_pipe_but_fail_on_unwritable_output() {
    let cluster = Cluster::start(1);
    let dir = &cluster.nodes[0].dir;
    let line = format!("'{}' status --data-dir '{}'", built("node").display(), dir.display());
    let piped =
        Command::new("/bin/sh").args(["-c", &format!("{line} | (read -r first && echo $first)")]).output().unwrap();
    assert!(piped.status.success() && piped.stderr.is_empty(), "{}", String::from_utf8_lossy(&piped.stderr));
    assert_eq!(String::from_utf8_lossy(&piped.stdout).lines().count(), 1);

    let lost = Command::new("/bin/sh").args(["-c", &line]).stdout(full()).stderr(Stdio::piped()).output().unwrap();
    assert_eq!(lost.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&lost.stderr).contains("cannot write to standard output"));
    for option in ["--help", "--version"] {
        let status = Command::new(built("node")).arg(option).stdout(full()).stderr(Stdio::null()).status().unwrap();
        assert_eq!(status.code(), Some(1), "{option}");
    }
}
