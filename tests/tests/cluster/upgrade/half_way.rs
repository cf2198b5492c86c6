//! A cluster whose upgrade has stopped: what its operator is told, and where its clients go.

use harness::cluster::{Cluster, Node, copy_files, program};
use harness::device::link;
use harness::legacy_client::{self, password};
use harness::{grpc, succeeds, v2_client, wait_until};
use proto::legacy::SignupRequest;
use proto::v2::SignUpRequest;
use proto::v2::chat_client::ChatClient;
use wire::codec::Codec;
use wire::v2::Code;

use super::{Previous, install_this_release, is_ready, upgrade};

const SENT_AWAY: &str = "this server waits for an upgrade to finish; connect to another one";

/// Waits for a warning, and checks that `status` and `doctor` each give it once, with no advice that would do harm.
fn check_operator_is_told(node: &Node, warning: &str) {
    wait_until(warning, || node.warnings().contains(warning));
    for command in ["status", "doctor"] {
        let printed = String::from_utf8(node.cli(&[command]).stdout).unwrap();
        let printed = Vec::from_iter(printed.split_whitespace()).join(" ");
        assert_eq!(printed.matches(warning).count(), 1, "{printed}");
        for advice in ["recover", "firewall", "open port", "Restart it", "Start them"] {
            assert!(!printed.contains(advice), "{printed}");
        }
    }
    assert!(!node.cli(&["doctor"]).status.success());
}

fn check_clients_are_sent_away(node: &Node) {
    let mut client = v2_client::Client::connect(node.address(), Codec::Samira2).unwrap();
    assert_eq!(client.wait_bye().unwrap(), (Code::Unavailable, SENT_AWAY.to_owned()));

    for codec in Codec::LEGACY {
        let refusal = legacy_client::Client::connect(node.address(), codec).err().unwrap();
        assert!(refusal.to_string().contains(SENT_AWAY), "{refusal}");
    }

    grpc::run(async {
        let request = SignUpRequest { username: "eve".into(), password: password("eve"), ..Default::default() };
        let status = ChatClient::new(grpc::channel(node.address()).await).sign_up(request).await.err().unwrap();
        assert_eq!((status.code(), status.message()), (tonic::Code::Unavailable, SENT_AWAY));
        let status = grpc::legacy(node.address()).await.signup(SignupRequest::default()).await.err().unwrap();
        assert_eq!((status.code(), status.message()), (tonic::Code::Unavailable, SENT_AWAY));
    });
}

/// Stores an attachment on all servers.
fn send_file(cluster: &Cluster) {
    let chat = |words: &[&str]| {
        let mut chat = program("chat");
        chat.env("SAMIRA_PASSWORD", "the password of cyd").arg("--data-dir").arg(cluster.profile("cyd"));
        assert!(succeeds(chat.args(words)));
    };
    chat(&["--connect", &link(&cluster.nodes[0]).to_string(), "signup", "cyd"]);
    chat(&["send", "cyd", "--file", concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml")]);
    cluster.settle();
}

fn check_first_upgraded_server(previous: Previous) {
    let mut cluster = previous.start_cluster(3);
    send_file(&cluster);
    upgrade(&mut cluster.nodes[2]);
    let [old, _, upgraded] = &cluster.nodes[..] else { unreachable!() };

    check_operator_is_told(upgraded, "The others serve the clients, and this server stands by. Upgrade them now");
    let warnings = upgraded.admin("status").unwrap()["warnings"].clone();
    assert!(
        warnings[0].as_str().unwrap().contains("n1 and n2 run an older release") && warnings[1].is_null(),
        "{warnings}"
    );
    upgraded.wait_printed("no link, because that server runs an older release");
    check_clients_are_sent_away(upgraded);

    // An orchestrator goes on to the next server, and a load balancer avoids this one.
    assert!(upgraded.cli(&["ready"]).status.success());
    assert_eq!(upgraded.http_get("/readyz").0, 200);
    assert_eq!(upgraded.http_get("/readyz?strict").0, 503);

    let applied = || upgraded.admin("status").unwrap()["applied"].clone();
    let before = applied();
    v2_client::Client::logged_in(old.address(), Codec::Samira2, "ann").unwrap();
    assert_eq!(applied(), before);

    // Without the other servers, the next upgrade would help nobody.
    cluster.kill_together(&[0, 1]);
    wait_until("the server not to be ready", || upgraded.http_get("/readyz").0 == 503);
}

#[test]
fn first_upgraded_server_stands_by() {
    check_first_upgraded_server(Previous::Emulated);
}

#[test]
#[ignore = "compatibility"]
fn first_upgraded_server_stands_by_beside_the_previous_release() {
    check_first_upgraded_server(Previous::Real);
}

#[test]
fn last_older_server_ends_its_sessions_and_asks_for_its_upgrade() {
    let mut cluster = Previous::Emulated.start_cluster(3);
    let address = cluster.nodes[0].address();
    let mut listener = v2_client::Client::logged_in(address, Codec::Samira2, "ann").unwrap();
    let mut legacy = legacy_client::Client::signed_up(address, Codec::Json, "bob").unwrap();
    cluster.nodes[1..].iter_mut().for_each(upgrade);
    let [old, upgraded, _] = &cluster.nodes[..] else { unreachable!() };

    assert_eq!(listener.wait_bye().unwrap(), (Code::Unavailable, SENT_AWAY.to_owned()));
    assert_eq!(legacy.receive_bytes().unwrap(), None);
    check_operator_is_told(old, "this server stands by. Upgrade this server now");
    assert_eq!(old.http_get("/readyz").0, 503);
    check_operator_is_told(upgraded, "Only the servers of this release serve the clients. Upgrade it now");
    v2_client::Client::logged_in(upgraded.address(), Codec::Samira2, "ann").unwrap();
}

/// Otherwise this server and the first upgraded one would form a majority that lacks acknowledged writes.
#[test]
fn older_server_exposes_an_upgraded_one_that_has_lost_writes() {
    let mut cluster = Previous::Emulated.start_cluster(3);
    let copy = cluster.profile("copy");
    cluster.nodes[1].stop();
    copy_files(&cluster.nodes[1].dir, &copy);
    cluster.restart(&[1]);
    upgrade(&mut cluster.nodes[2]);
    v2_client::Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();

    let node = &mut cluster.nodes[1];
    node.stop();
    node.restore(&copy);
    install_this_release(node);
    let printed = node.fails(None, 5);
    assert!(printed.contains("is older than what this server has acknowledged"), "{printed}");
}

/// Such a server votes only after all other voters have confirmed its data, for which it needs links to them.
#[test]
fn server_whose_data_was_moved_does_not_hold_up_a_rolling_update() {
    let mut cluster = Previous::Emulated.start_cluster(3);
    let copy = cluster.profile("copy");
    let moved = &mut cluster.nodes[2];
    moved.stop();
    copy_files(&moved.dir, &copy);
    moved.restore(&copy);
    install_this_release(moved);
    moved.start(None);
    let waiting = || cluster.nodes[2].admin("status").unwrap()["waiting_for"].to_string();
    wait_until("the advice to upgrade", || waiting().contains("once all servers run the same release"));

    for index in [1, 0] {
        wait_until("the upgraded servers to be ready", || cluster.nodes[index + 1..].iter().all(is_ready));
        upgrade(&mut cluster.nodes[index]);
    }
    v2_client::Client::logged_in(cluster.nodes[2].address(), Codec::Samira2, "ann").unwrap();
    cluster.finish();
}
