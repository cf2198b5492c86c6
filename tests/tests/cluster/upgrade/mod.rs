//! Upgrades, as docs/operations/upgrade.md describes them.
//!
//! The tests of the suite `compatibility` run the real programs of the previous release, which that suite builds. The others
//! emulate it.

mod clients;
mod half_way;
mod joining;
mod rolling;

use harness::cluster::{Cluster, Node};
use rig::paths::previous_release;
use wire::replication::command::CLUSTER_VERSION;

/// Environment variable that lowers the cluster version of a node.
const VERSION_SWITCH: &str = "SAMIRA_TEST_CLUSTER_VERSION";

/// How a test gets servers of the previous release.
#[derive(Debug, Clone, Copy)]
enum Previous {
    Real,
    /// This build with a lower cluster version.
    Emulated,
}

impl Previous {
    fn install(self, node: &mut Node) {
        match self {
            Self::Real => node.program = Some(previous_release().join("target/debug/node")),
            Self::Emulated => node.env.push((VERSION_SWITCH.into(), (CLUSTER_VERSION - 1).to_string().into())),
        }
    }

    fn start_cluster(self, count: usize) -> Cluster {
        Cluster::start_prepared(count, |node| {
            self.install(node);
            node.args.extend(["--admin-http".into(), "127.0.0.1:0".into()]);
        })
    }
}

fn install_this_release(node: &mut Node) {
    node.program = None;
    node.env.retain(|(variable, _)| variable != VERSION_SWITCH);
}

/// Restarts a server with this release. Like the package, it waits for the ready line and for nothing else.
fn upgrade(node: &mut Node) {
    node.stop();
    install_this_release(node);
    node.start(None);
}

fn is_ready(node: &Node) -> bool {
    node.http_get("/readyz").0 == 200
}
