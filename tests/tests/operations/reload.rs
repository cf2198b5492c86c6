//! `node reload`, and the flags that seed the policy.

use std::fs;

use harness::cluster::{Cluster, Node, json_answer};
use harness::legacy_client::Client;
use harness::wait_until;
use serde_json::{Value, json};
use wire::codec::Codec;

/// Writes the configuration of a node, lets the node read it, and returns the answer.
fn reload(node: &Node, content: &str) -> Result<Value, String> {
    fs::write(node.dir.with_extension("toml"), content).unwrap();
    json_answer(&node.cli(&["reload", "--json"]))
}

/// Starts two nodes that have this configuration.
fn cluster_with(content: &str) -> Cluster {
    Cluster::start_prepared(2, |node| {
        let config = node.dir.with_extension("toml");
        fs::write(&config, content).unwrap();
        node.args.extend(["--config".into(), config.to_str().unwrap().into()]);
    })
}

#[test]
fn reload_applies_settings_and_names_those_that_need_a_restart() {
    let cluster = cluster_with("");
    let second = &cluster.nodes[1];
    let refused = reload(second, "disk_reserve = '1M'\nmax_clientz = 2").unwrap_err();
    assert!(refused.contains("max_clientz") && refused.contains("no setting was changed"), "{refused}");
    let answer = reload(second, "disk_reserve = '1M'\nlegacy_grpc = 'off'").unwrap();
    let setting = |name: &str, value: &str| json!([{ "name": name, "value": value }]);
    assert_eq!(answer["taken_over"], setting("disk-reserve", "1M"));
    assert_eq!(answer["needs_restart"], setting("legacy-grpc", "off"));
    second.stop();
    second.start(None);
    wait_until("both nodes to warn", || {
        cluster.nodes.iter().all(|node| node.warnings().contains("legacy-grpc differs"))
    });
}

#[test]
fn flags_seed_the_policy_of_a_new_cluster_and_are_ignored_later() {
    let cluster = cluster_with("signup = 'closed'\ndevice_days = 30");
    for node in &cluster.nodes {
        assert!(!node.warnings().contains("ignored"));
        let answer = reload(node, "signup = 'open'\ndevice_days = 7\nmessage_days = 3").unwrap();
        assert_eq!((&answer["taken_over"], &answer["needs_restart"]), (&json!([]), &json!([])));
        assert_eq!(answer["warnings"].to_string().matches("is ignored").count(), 3, "{answer}");
        node.stop();
        node.start(None);
        cluster.wait_voters(2);
        for warning in ["--message-days 3 is ignored, because the policy has 0", "the policy has 30"] {
            assert!(node.warnings().contains(warning), "{}", node.warnings());
        }
        assert!(Client::connect(node.address(), Codec::Json).unwrap().signup("bob").is_err());
    }
    cluster.nodes[0].cli_stdout(&["policy", "set", "signup", "open"]);
    Client::connect(cluster.nodes[1].address(), Codec::Json).unwrap().signup("bob").unwrap();
}
