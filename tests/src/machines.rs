//! Nodes that each run in their own network namespace, started with the arguments an operator would type or copy from
//! another node's output.

use std::net::SocketAddr;

use crate::cluster::{Cluster, Node};
use crate::netns::{Lan, Machine};
use crate::wait_for;

/// Default port of a node.
pub const PORT: u16 = 5555;

/// Address of a node with the default port on `machine`.
pub fn at(machine: &Machine) -> SocketAddr {
    (machine.ip(), PORT).into()
}

/// A node on `machine`, not started. `typed` holds the arguments after the program's name.
pub fn on(cluster: &Cluster, machine: &Machine, name: &str, typed: &[&str]) -> Node {
    let mut node = cluster.new_node(name);
    node.machine = Some(machine.clone());
    node.typed = Some(typed.iter().map(|&word| word.to_owned()).collect());
    node.on_terminal = true;
    node
}

/// Lets the node serve clients of other machines without TLS.
pub fn open(mut node: Node) -> Node {
    node.env.push(("SAMIRA_PLAINTEXT".into(), "any".into()));
    node
}

/// Arguments of the command that the node printed for the next machine, without the program's name.
///
/// # Panics
/// When the node does not print that command in time.
pub fn printed_join_args(node: &Node) -> Vec<String> {
    wait_for("the join command for the next machine", || {
        let printed = node.printed();
        let (_, rest) = printed.split_once("run on the next machine:\n")?;
        let (line, _) = rest.split_once('\n')?;
        Some(line.split_whitespace().skip(1).map(str::to_owned).collect())
    })
}

/// Starts nodes on the first `count` machines of the LAN. Each gets the arguments that the node before it printed.
///
/// # Panics
/// When not all of them become voters in time.
pub fn cluster_on(lan: &Lan, count: usize) -> Cluster {
    let mut cluster = Cluster::empty();
    let mut typed = Vec::new();
    for (i, machine) in lan.machines[..count].iter().enumerate() {
        let words: Vec<&str> = typed.iter().map(String::as_str).collect();
        cluster.start_node(open(on(&cluster, machine, &format!("n{}", i + 1), &words)), None);
        typed = printed_join_args(&cluster.nodes[i]);
    }
    cluster.wait_voters(count);
    cluster
}

/// Addresses in the list of members, sorted by the members' names.
///
/// # Panics
/// When the node does not answer.
pub fn addresses(node: &Node) -> Vec<String> {
    let mut members = node.members();
    members.sort_by_key(|member| member["name"].to_string());
    members.iter().map(|member| member["address"].as_str().expect("text").to_owned()).collect()
}
