//! Fixtures for unit tests.

use node_base::env::Entropy;
use node_consensus::cluster::identity::{DataDir, Identity, Names};

pub(crate) fn names() -> Names<'static> {
    Names { node: "a", cluster: "lab", address: "h:1".into(), advertise: None }
}

/// Bootstraps a cluster in a temporary directory.
pub(crate) fn bootstrapped() -> (tempfile::TempDir, DataDir, Identity) {
    let directory = tempfile::tempdir().unwrap();
    let data = DataDir::open(directory.path(), Entropy::system()).unwrap();
    let identity = data.bootstrap(names()).unwrap();
    (directory, data, identity)
}
