//! Membership faults: nodes are lost permanently and replaced by blank ones.

use std::fs;
use std::time::Duration;

use fastrand::Rng;
use harness::cluster::{Join, Node, Ready};
use harness::faults::proxy;
use harness::{now, wait_for, wait_until};
use serde_json::json;

use super::campaign::{Campaign, LONG_S};
use super::pass;
use super::schedule::FaultStep;

/// Number of times that a blank node is killed while it joins.
const JOINING_KILLS: usize = 3;

/// Longest time until a joining node is killed. It is enough to join and to receive a snapshot.
const JOINING_KILL_MS_MAX: u64 = 1500;

/// Longest time until a joining node is killed after a snapshot was sent to it.
const INSTALLING_KILL_MS_MAX: u64 = 400;

/// Part of the line that a node logs when it sends a snapshot.
pub(super) const SENDING: &str = "sending a snapshot";

impl Campaign<'_> {
    /// Kills a node permanently, removes it from the cluster, and adds a blank one.
    pub(super) fn replace(&mut self, victim: usize, step: &FaultStep) {
        self.event(&format_args!("{}: {}", step.fault, self.names(&[victim])));
        self.end(&[&self.cluster.nodes[victim]], Node::kill);
        self.replace_ended(victim);
    }

    /// Removes a node that no longer runs, and adds a blank one.
    pub(super) fn replace_ended(&mut self, victim: usize) {
        self.remove(victim);
        let name = self.new_name();
        proxy::add_node(&mut self.cluster, &mut self.network, &name);
        self.watch_newest();
    }

    /// Replaces a node like [`Campaign::replace`], but kills the blank one several times while it joins, and starts it
    /// again from its directory.
    pub(super) fn replace_killed_joining(&mut self, victim: usize, step: &FaultStep, rng: &mut Rng) {
        self.event(&format_args!("{}: {}", step.fault, self.names(&[victim])));
        self.end(&[&self.cluster.nodes[victim]], Node::kill);
        self.remove(victim);
        if self.settings.seconds >= LONG_S {
            // Without the first entries of the log the blank node needs a snapshot. They stay purged for the rest of
            // the campaign.
            self.until_purged(None, 0);
        }
        let name = self.new_name();
        let node = proxy::new_node(&self.cluster, &mut self.network, &name);
        // The node is listed before its start, so that its log is shown if the start fails. Nobody uses it before it is
        // ready.
        self.cluster.nodes.push(node);
        let index = self.cluster.nodes.len() - 1;
        for _ in 0..JOINING_KILLS {
            let sent = self.snapshots_sent();
            let ready = self.start_blank(index);
            if rng.bool() {
                let deadline = now() + Duration::from_millis(2 * JOINING_KILL_MS_MAX);
                while self.snapshots_sent() == sent && now() < deadline {
                    pass(Duration::from_millis(10));
                }
                pass(Duration::from_millis(rng.u64(0..=INSTALLING_KILL_MS_MAX)));
            } else {
                pass(Duration::from_millis(rng.u64(1..=JOINING_KILL_MS_MAX)));
            }
            let node = &self.cluster.nodes[index];
            assert!(node.is_running(), "{} ended by itself while it joined; its log has the reason", node.name);
            drop(ready);
            self.network.close(node.address());
            if rng.bool() {
                node.kill();
            } else {
                node.interrupt();
            }
            self.network.open(node.address());
        }
        let ready = self.start_blank(index);
        self.cluster.nodes[index].wait_ready(&ready);
        self.watch_newest();
    }

    /// Deletes a node's disk twice. Each time a blank node joins with the same name and address.
    pub(super) fn lose_twice(&mut self, victim: usize, step: &FaultStep) {
        self.event(&format_args!("{}: {}", step.fault, self.names(&[victim])));
        for _ in 0..2 {
            let node = &self.cluster.nodes[victim];
            self.watch.remove(node);
            self.end(&[node], Node::kill);
            fs::remove_dir_all(&node.dir).expect("the test's directory can be written");
            pass(step.hold);
            self.network.open(node.address());
            let others = self.cluster.nodes.iter().enumerate().filter(|&(index, _)| index != victim);
            let member = others.map(|(_, other)| other).next().expect("a cluster has several nodes");
            let ready = node.spawn(Some(&invite(member)));
            node.wait_ready(&ready);
            self.watch.add(node);
        }
        // A blank node takes over the vote of the one it replaces, which counts as a dead voter until then.
        self.cluster.wait_voters(self.cluster.nodes.len());
    }

    /// Starts a node that may not have joined yet. Until it has, every start needs a join code.
    fn start_blank(&self, index: usize) -> Ready {
        let node = &self.cluster.nodes[index];
        if node.dir.join("node.json").exists() {
            return node.spawn(None);
        }
        // The earlier code may be used up although its answer never arrived. The same node may then ask with another
        // code.
        node.spawn(Some(&invite(&self.cluster.nodes[0])))
    }

    /// Number of snapshots that the nodes of this cluster have sent to each other.
    pub(super) fn snapshots_sent(&self) -> usize {
        self.cluster.nodes.iter().map(|node| node.printed().matches(SENDING).count()).sum()
    }

    /// Lets the other nodes remove a dead one.
    fn remove(&mut self, victim: usize) {
        let gone = self.cluster.nodes.remove(victim);
        self.watch.remove(&gone);
        self.workload.set_addresses(self.cluster.addresses());
        let remove = json!({ "command": "remove-member", "member": gone.name });
        wait_until("a removal to be committed", || {
            let other = &self.cluster.nodes[victim % self.cluster.nodes.len()];
            // The answer may be lost, so the list of members counts as well.
            other.ask(&remove).is_ok()
                || other.status().is_some_and(|it| it.members.iter().all(|member| member.name != gone.name))
        });
    }

    /// A name that no node has had before.
    fn new_name(&mut self) -> String {
        self.newest += 1;
        format!("n{}", self.newest)
    }

    /// Watches the newest node, and lets clients use it.
    fn watch_newest(&mut self) {
        if let Some(new) = self.cluster.nodes.last() {
            self.watch.add(new);
        }
        self.workload.set_addresses(self.cluster.addresses());
    }
}

/// Address of `member` and a new join code, once a leader can make one.
fn invite(member: &Node) -> Join {
    let code = wait_for("a join code", || Some(member.admin("join-code").ok()?["code"].as_str()?.to_owned()));
    Join { peer: member.address().to_string(), code }
}
