//! Nodes that share one configuration: a list of peers and a cluster secret (docs/operations/membership.md).

use std::fs;
use std::path::PathBuf;

use crate::cluster::{Cluster, Node};
use crate::ports::free_address;

/// The cluster secret of a new cluster.
pub const SECRET: &str = "5f1c0e9a7b3d48a2c6e1f0b9d7a35c84";

/// Creates `count` nodes on loopback, and starts the first `listed` of them with a list of just those.
///
/// # Panics
/// When they do not all become voters in time.
pub fn start(count: usize, listed: usize) -> Cluster {
    let mut cluster = Cluster::empty();
    for number in 1..=count {
        let mut node = cluster.new_node(&format!("n{number}"));
        node.set_address(free_address());
        set_secret(&node, SECRET);
        cluster.nodes.push(node);
    }
    list(&mut cluster, listed);
    cluster.start_together(&Vec::from_iter(0..listed));
    cluster.wait_voters(listed);
    cluster
}

/// Gives all nodes a configuration that lists the first `listed` of them. It takes effect at their next start.
pub fn list(cluster: &mut Cluster, listed: usize) {
    let peers = Vec::from_iter(cluster.addresses()[..listed].iter().map(ToString::to_string)).join(",");
    for node in &mut cluster.nodes {
        let secret_file = secret_file(node).display().to_string();
        let args =
            ["--peers", &peers, "--cluster-secret-file", &secret_file, "--bootstrap-expect", &listed.to_string()];
        node.args = args.map(String::from).into();
    }
}

/// Takes `--bootstrap-expect` out of a node's configuration, until the next call of [`list`].
pub fn omit_bootstrap_expect(node: &mut Node) {
    if let Some(position) = node.args.iter().position(|arg| arg == "--bootstrap-expect") {
        node.args.drain(position..position + 2);
    }
}

/// The file with a node's copy of the cluster secret.
pub fn secret_file(node: &Node) -> PathBuf {
    node.dir.with_extension("cluster-secret")
}

/// Replaces a node's copy of the cluster secret.
///
/// # Panics
/// When the directory of the test cannot be written.
pub fn set_secret(node: &Node, secret: &str) {
    fs::write(secret_file(node), secret).expect("the test's directory can be written");
}
