//! `node reload`, and retention settings that delete data.

use std::fs;

use harness::cluster::{Cluster, Node, json_answer};
use harness::faults::clock::WrongClock;
use harness::legacy_client::Client;
use harness::wait_until;
use serde_json::{Value, json};
use wire::codec::Codec;

/// Seconds of a day.
const DAY: i64 = 24 * 60 * 60;

/// Writes the configuration of a node, lets the node read it, and returns the answer.
fn reload(node: &Node, content: &str, flags: &[&str]) -> Result<Value, String> {
    fs::write(node.dir.join("samira.toml"), content).unwrap();
    json_answer(&node.cli(&[&["reload", "--json"], flags].concat()))
}

/// Starts a cluster that keeps messages for 365 days, with messages that are 400, 10 and 0 days old. Returns it with
/// the id of their conversation.
fn cluster_with_old_messages(count: usize) -> (Cluster, String) {
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(count, |node| {
        clocks.push(WrongClock::under(node));
        let config = node.dir.join("samira.toml");
        fs::write(&config, "message_days = 365").unwrap();
        node.args.extend(["--config".into(), config.to_str().unwrap().into()]);
    });
    let (mut ann, chat) = Client::with_notes(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
    for (day, text) in [(0, "last year"), (390, "last week"), (400, "today")] {
        clocks.iter().for_each(|clock| clock.move_by(day * DAY));
        ann.send(&chat, "ann", text).unwrap();
    }
    (cluster, chat)
}

/// Waits until the message of last year is deleted, and returns the others. One command would delete all that are due.
fn kept(node: &Node, chat: &str) -> Vec<String> {
    harness::wait_for("the oldest message to be deleted", || {
        // An open page keeps placeholders for deleted messages, so each check uses a new client.
        let mut ann = Client::logged_in(node.address(), Codec::Json, "ann").unwrap();
        let texts: Vec<_> = ann.messages(chat, "ann").unwrap().into_iter().map(|message| message.content).collect();
        (texts.len() < 3).then_some(texts)
    })
}

#[test]
fn reload_applies_settings_and_warns_while_they_differ_between_nodes() {
    let (cluster, _) = cluster_with_old_messages(2);
    let [first, second] = &cluster.nodes[..] else { unreachable!() };
    let closed = "signup = 'closed'\nmessage_days = 365\nmax_clients = 50";
    let answer = reload(second, closed, &[]).unwrap();
    let setting = |name: &str, value: &str| json!([{ "name": name, "value": value }]);
    assert_eq!(answer["taken_over"], setting("signup", "closed"));
    assert_eq!(answer["needs_restart"], setting("max-clients", "50"));
    let differs = "signup differs between servers: closed on n2; open on n1";
    wait_until("both nodes to warn", || [first, second].iter().all(|node| node.warnings().contains(differs)));
    let mut bob = Client::connect(second.address(), Codec::Json).unwrap();
    assert!(bob.signup("bob").is_err());

    // A mistake in the file changes nothing.
    let refused = reload(second, "signup = 'open'\nmessage_dayz = 2", &[]).unwrap_err();
    assert!(refused.contains("message_dayz") && refused.contains("stay"), "{refused}");
    assert!(bob.signup("bob").is_err());
    reload(second, "message_days = 365", &[]).unwrap();
    bob.signup("bob").unwrap();
    wait_until("the warning to end", || !first.warnings().contains("differs"));
}

#[test]
fn one_node_with_a_short_retention_deletes_nothing_that_the_others_keep() {
    let (cluster, chat) = cluster_with_old_messages(3);
    let follower = &cluster.nodes[cluster.follower()];
    let unconfirmed = reload(follower, "message_days = 3", &[]);
    if unconfirmed.is_err() {
        reload(follower, "message_days = 3", &["--yes"]).unwrap();
    }
    assert_eq!(kept(follower, &chat), ["last week", "today"]);
    let refused = unconfirmed.unwrap_err();
    assert!(refused.contains("2 of 3 messages") && refused.contains("--yes"), "{refused}");

    // A voter that is down may have any setting, whatever it reported before.
    let leader = &cluster.nodes[cluster.leader()];
    let down = cluster.nodes.iter().find(|node| ![&leader.name, &follower.name].contains(&&node.name)).unwrap();
    down.stop();
    reload(leader, "message_days = 3", &["--yes"]).unwrap();
    follower.wait_printed("retention is paused");
    assert_eq!(kept(follower, &chat).len(), 2);
    down.start(None);
    wait_until("the difference to be reported", || down.warnings().contains("message-days differs"));
    let removal = down.cli(&["members", "remove", &down.name]);
    assert!(String::from_utf8_lossy(&removal.stderr).contains("DELETES OLDER MESSAGES"), "{removal:?}");
    reload(down, "message_days = 3", &["--yes"]).unwrap();
    wait_until("the shorter retention to apply", || kept(follower, &chat) == ["today"]);
}

#[test]
fn a_restart_with_a_shorter_retention_deletes_nothing_until_it_is_confirmed() {
    let (cluster, chat) = cluster_with_old_messages(1);
    let node = &cluster.nodes[0];
    node.stop();
    fs::write(node.dir.join("samira.toml"), "message_days = 3").unwrap();
    node.start(None);
    assert!(node.warnings().contains("message-days 3 is not confirmed"), "{}", node.warnings());
    assert!(reload(node, "message_days = 3", &[]).unwrap_err().contains("2 of 3 messages"));
    reload(node, "message_days = 3", &["--yes"]).unwrap();
    assert_eq!(kept(node, &chat), ["today"]);

    // The confirmation survives a restart, but not a longer retention in between.
    node.stop();
    node.start(None);
    assert!(!node.warnings().contains("not confirmed"));
    reload(node, "message_days = 30", &[]).unwrap();
    assert!(reload(node, "message_days = 3", &[]).unwrap_err().contains("--yes"));
}
