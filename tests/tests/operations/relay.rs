//! The TURN relay for calls: `node calls`, the request `relay`, and the check of `node doctor`.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::path::Path;
use std::process::{Command, Stdio};

use harness::cluster::{Cluster, Node, bare_command, json_answer, run_to_end};
use harness::v2_client::Client;
use harness::{Running, example, expect_reply, wait_until};
use serde_json::{Value, json};
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::call::OwnedRelay;
use wire::v2::request::Nothing;

const SECRET: &str = "6d1f0c2a9b7e4d35a8c0";

/// The relay's address. Nodes connect to it from 127.0.0.1, which the manual's configuration keeps out of its reach.
const RELAY_IP: &str = "127.0.0.2";

/// Runs `node calls turn` with the secret on standard input, and returns its answer.
fn set_relay(node: &Node, urls: &[&str], secret: &str) -> Result<Value, String> {
    let file = node.dir.with_extension("secret");
    fs::write(&file, format!("{secret}\n")).unwrap();
    let mut command = bare_command();
    command.args(["calls", "turn"]).args(urls).args(["--secret-file", "-", "--json", "--data-dir"]).arg(&node.dir);
    json_answer(&run_to_end(command.stdin(File::open(file).unwrap())))
}

fn credentials(node: &Node, name: &str) -> OwnedRelay {
    let mut client = Client::logged_in(node.address(), Codec::Samira2, name).unwrap();
    client.ask(Request::Relay(Nothing {}), expect_reply!(Relay(relay) => (&relay).into())).unwrap()
}

/// Asserts that `node doctor` prints, for each of `expected`, one line about the relay with that mark and that text.
#[track_caller]
fn assert_findings(node: &Node, expected: &[(&str, &str)]) {
    let report = node.cli_stdout(&["doctor"]);
    let lines: Vec<_> = report.lines().filter(|line| line.contains("  relay: ")).collect();
    assert_eq!(lines.len(), expected.len(), "{report}");
    for (line, (mark, text)) in lines.iter().zip(expected) {
        assert!(line.starts_with(mark) && line.contains(text), "{report}");
    }
}

/// An address of the relay whose port is free for TCP and UDP.
fn free_address() -> SocketAddr {
    harness::ports::free_address_on(RELAY_IP.parse().unwrap())
}

/// Starts coturn with the configuration of the manual. Each of `changes` replaces a text in it.
fn start_coturn(directory: &Path, address: SocketAddr, changes: &[(&str, &str)]) -> Running {
    let mut config = example("operations/calls.md", "ini");
    let port = address.port().to_string();
    for (from, to) in changes.iter().chain(&[("192.168.1.9", RELAY_IP), ("3478", &port), ("SECRET", SECRET)]) {
        assert!(config.contains(from), "the manual's configuration has no {from:?}");
        config = config.replace(from, to);
    }
    fs::write(directory.join("turnserver.conf"), config).unwrap();

    let mut command = Command::new("turnserver");
    command.arg("-c").arg(directory.join("turnserver.conf")).current_dir(directory);
    command.args(["--allow-loopback-peers", "--pidfile=pid", "--db=db"]);
    let coturn = Running(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    wait_until("coturn to listen", || TcpStream::connect(address).is_ok() && UdpSocket::bind(address).is_err());
    coturn
}

#[test]
#[ignore = "third-party"]
fn coturn_accepts_the_credentials_of_every_node_and_doctor_tells_its_faults_apart() {
    let place = tempfile::tempdir().unwrap();
    let directory = place.path();
    let identity = rcgen::generate_simple_self_signed([RELAY_IP.to_owned()]).unwrap();
    let certificate = directory.join("cert.pem");
    fs::write(&certificate, identity.cert.pem()).unwrap();
    fs::write(directory.join("key.pem"), identity.signing_key.serialize_pem()).unwrap();
    let cluster = Cluster::start_prepared(2, |node| {
        if node.name == "n2" {
            node.args.extend(["--outbound-ca".to_owned(), certificate.display().to_string()]);
        }
    });
    let [configured, other] = &cluster.nodes[..] else { unreachable!() };

    let address = free_address();
    let tls_address = free_address();
    let udp = format!("turn:{address}");
    let tcp = format!("turn:{address}?transport=tcp");
    let tls = format!("turns:{tls_address}");
    let with_tls = format!("tls-listening-port={}\ncert=cert.pem\npkey=key.pem", tls_address.port());
    let coturn = start_coturn(directory, address, &[("no-tls", &with_tls)]);
    wait_until("coturn to listen for TLS", || TcpStream::connect(tls_address).is_ok());

    // Only the other node trusts the certificate.
    let answer = set_relay(configured, &[&udp, &tcp, &tls], SECRET).unwrap();
    assert!(answer["warnings"][0].as_str().unwrap().starts_with(&format!("{tls}: TLS has failed")), "{answer}");
    cluster.settle();
    let loopback = ("advice", "other devices cannot reach a loopback address");
    assert_findings(other, &[("fine", &format!("{udp}, {tcp}, {tls}")), loopback, loopback, loopback]);

    // With -y, coturn's test client sends packets from one allocation to another, as the two sides of a call do.
    let OwnedRelay { urls, username, password } = credentials(other, "ann");
    assert_eq!(urls, [&*udp, &*tcp, &*tls]);
    let mut client = Command::new("turnutils_uclient");
    client.args(["-y", "-c", "-n", "5", "-u", &username, "-w", &password, "-p", &address.port().to_string(), RELAY_IP]);
    let printed = String::from_utf8(run_to_end(&mut client).stdout).unwrap();
    assert!(printed.contains("tot_send_msgs=10, tot_recv_msgs=10"), "{printed}");

    set_relay(configured, &[&udp, &tcp], "another-secret-than-the-relay's").unwrap();
    assert_findings(configured, &[("LOOK AT", "it refuses the credentials"); 2]);

    drop(coturn);
    set_relay(configured, &[&udp, &tcp], SECRET).unwrap();
    assert_findings(configured, &[("LOOK AT", "this server cannot reach it"); 2]);

    set_relay(configured, &[&udp], SECRET).unwrap();
    let check = |change, expected: &[(&str, &str)]| {
        let _coturn = start_coturn(directory, address, &[change]);
        assert_findings(configured, expected);
    };
    check(("allowed-peer-ip", "#"), &[("LOOK AT", "it does not forward between its own users")]);
    check(("denied-peer-ip", "#"), &[("fine", &udp), ("advice", "every user send packets to 127.0.0.1")]);
    check(("use-auth-secret\nstatic", "#SECRET"), &[("LOOK AT", "it asks for no credentials")]);

    // Of two simultaneous allocations, only one fits. On a busy machine, one check may end before the other allocates.
    let _coturn = start_coturn(directory, address, &[("total-quota=1000", "total-quota=1")]);
    let check_both = || set_relay(configured, &[&udp, &tcp], SECRET).unwrap().to_string();
    wait_until("the two checks to overlap", || check_both().contains("its quota is reached"));

    // An allocation that a check had not released would use up the quota for ten minutes.
    wait_until("the release", || !set_relay(configured, &[&udp], SECRET).unwrap().to_string().contains("quota"));
    cluster.stop();
}

#[test]
fn secret_is_never_shown_and_its_loss_in_a_restore_is_reported() {
    let mut cluster = Cluster::start(1);
    let node = cluster.nodes.remove(0);
    let url = format!("turn:{}", free_address());
    assert!(set_relay(&node, &[&url], "short").unwrap_err().contains("16 to 256"));
    assert!(set_relay(&node, &[url.as_str(); 7], SECRET).unwrap_err().contains("1 to 6 URLs"));
    let answer = set_relay(&node, &[url.as_str(); 6], SECRET).unwrap();
    assert!(answer["warnings"][0].as_str().unwrap().contains("cannot reach it"), "{answer}");
    assert_eq!(credentials(&node, "ann").urls.len(), 6);

    let revocation = node.cli_stdout(&["account", "revoke-all", "--yes"]);
    assert!(revocation.contains("The secret of the relay for calls is still valid"), "{revocation}");
    let shown = node.cli_stdout(&["calls", "--json"]);
    for text in [answer.to_string(), revocation, shown, node.cli_stdout(&["doctor", "--json"]), node.printed()] {
        assert!(!text.is_empty() && !text.contains(SECRET), "{text}");
    }

    let file = node.dir.with_extension("backup");
    let backup = file.to_str().unwrap();
    json_answer(&node.cli(&["backup", backup, "--json"])).unwrap();
    node.stop();
    let restored = cluster.new_node("restored");
    json_answer(&restored.cli(&["restore", backup, "--yes", "--json"])).unwrap();
    let restored = cluster.start_node(restored, None);
    wait_until("the warning", || restored.warnings().contains("has lost its secret"));
    for command in ["calls", "doctor"] {
        assert_eq!(restored.cli_stdout(&[command]).matches("has lost its secret").count(), 1, "{command}");
    }
    assert_eq!(credentials(restored, "bob"), OwnedRelay::default());

    set_relay(restored, &[&url], SECRET).unwrap();
    assert_eq!(credentials(restored, "cai").urls, [url]);
    let removed = json_answer(&restored.cli(&["calls", "remove-turn", "--json"])).unwrap();
    assert_eq!(removed, json!({"turn_urls": [], "warnings": []}));
    assert_findings(restored, &[]);
}
