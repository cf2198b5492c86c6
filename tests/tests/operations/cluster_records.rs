//! Cluster records that do not decode are reported and kept, until an operator discards them.

use harness::cluster::{Cluster, Node};
use harness::v2_client::Client;
use harness::{expect_reply, wait_until};
use rusqlite::Connection;
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::SetPush;

/// Arguments that give a loopback cluster a web CA.
const WEB_CA: [&str; 4] = ["--web-name", "chat.test", "--web-network", "127.0.0.0/8"];

/// Turns ntfy on. Nothing listens at that address, which causes only a warning.
const TURN_PUSH_ON: [&str; 3] = ["push", "ntfy", "http://127.0.0.1:1"];

const WEB_CA_ID: u8 = 0;
const PUSH_ID: u8 = 3;

fn state_db(node: &Node) -> Connection {
    Connection::open(node.dir.join("state.db")).unwrap()
}

/// The stored bytes of a record. The node must be stopped.
fn stored(node: &Node, id: u8) -> Vec<u8> {
    state_db(node).query_row("SELECT value FROM cluster_records WHERE id = ?1", [id], |row| row.get(0)).unwrap()
}

/// Appends a byte to a record of a stopped node, and returns the record's new bytes.
fn append_byte(node: &Node, id: u8) -> Vec<u8> {
    let mut bytes = stored(node, id);
    bytes.push(0);
    state_db(node).execute("UPDATE cluster_records SET value = ?2 WHERE id = ?1", (id, &bytes)).unwrap();
    bytes
}

/// Asserts that a command fails, and that its error contains `expected`.
fn assert_refused(node: &Node, command: &[&str], expected: &str) {
    let output = node.cli(command);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && error.contains(expected), "{command:?}: {output:?}");
}

fn has_web_root(node: &Node) -> bool {
    node.admin("web").unwrap()["root_sha256"].is_string()
}

#[test]
fn unreadable_records_are_reported_and_kept_until_they_are_discarded() {
    let cluster = Cluster::start_with_args(1, &WEB_CA);
    let node = &cluster.nodes[0];
    wait_until("the web CA", || has_web_root(node));
    node.cli_stdout(&TURN_PUSH_ON);
    assert_refused(node, &["records", "discard", "push", "--yes"], "no problem reading");
    node.stop();
    let damaged = [WEB_CA_ID, PUSH_ID].map(|id| append_byte(node, id));

    node.start(None);
    let doctor = String::from_utf8(node.cli(&["doctor"]).stdout).unwrap();
    for name in ["web-ca", "push"] {
        let report = format!("the cluster record {name} cannot be read");
        node.wait_printed(&report);
        assert!(node.warnings().contains(&report), "{}", node.warnings());
        assert!(doctor.contains(&report), "{doctor}");
    }
    assert_refused(node, &["push"], "records discard push");
    assert_refused(node, &TURN_PUSH_ON, "records discard push");
    assert_refused(node, &["web", "rotate", "--yes"], "records discard web-ca");
    assert_refused(node, &["ca", "rotate", "--finish", "--yes"], "records discard web-ca");
    assert_refused(node, &["records", "discard", "web-ca"], "EVERY DEVICE");
    node.stop();
    assert_eq!(node.printed().matches("the cluster record push cannot be read").count(), 1);
    assert_eq!([WEB_CA_ID, PUSH_ID].map(|id| stored(node, id)), damaged);

    node.start(None);
    for name in ["web-ca", "push"] {
        node.cli_stdout(&["records", "discard", name, "--yes"]);
    }
    assert!(!node.warnings().contains("cannot be read"), "{}", node.warnings());
    wait_until("a new web CA", || has_web_root(node));
    node.cli_stdout(&TURN_PUSH_ON);
}

#[test]
fn device_unsubscribes_while_the_push_record_is_unreadable() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let set_push = |ntfy| {
        let mut ann = Client::logged_in(node.address(), Codec::Samira2, "ann").unwrap();
        ann.ask(Request::SetPush(SetPush { ntfy, ..SetPush::default() }), expect_reply!(Push(_) => ()))
    };
    node.cli_stdout(&TURN_PUSH_ON);
    set_push(true).unwrap();
    node.stop();
    append_byte(node, PUSH_ID);

    node.start(None);
    assert!(set_push(true).is_err());
    set_push(false).unwrap();
}

#[test]
fn revoke_all_fails_and_still_prints_the_reset_links_if_the_vapid_key_stays() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    Client::logged_in(node.address(), Codec::Samira2, "ann").unwrap();
    node.cli_stdout(&TURN_PUSH_ON);
    node.stop();
    append_byte(node, PUSH_ID);
    node.start(None);

    let revoke_all = ["account", "revoke-all", "--yes", "--json"];
    let output = node.cli(&revoke_all);
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{error}");
    assert!(error.contains("records discard push") && error.contains("run this command again"), "{error}");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["reset_links"][0]["username"], "ann");

    node.cli_stdout(&["records", "discard", "push", "--yes"]);
    assert!(node.cli(&revoke_all).status.success());
}
