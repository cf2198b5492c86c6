//! A rolling upgrade from the previous release, as docs/operations/upgrade.md describes it.
//!
//! The previous release is this build with a lower cluster version. It writes its entries under that version, and refuses
//! the links of upgraded servers.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, ensure};
use node_base::tunables::{cluster_version, set_cluster_version};
use sim_os::Process;
use wire::replication::command::CLUSTER_VERSION;

use crate::run_outcome::lock;

/// Cluster version of the release that the operator installs on a machine.
static INSTALLED: AtomicU16 = AtomicU16::new(CLUSTER_VERSION);

/// Cluster version of each node process.
static VERSIONS: Mutex<BTreeMap<Process, u16>> = Mutex::new(BTreeMap::new());

/// Makes the operator install the previous release, until [`roll_out`] begins.
pub(crate) fn begin_with_previous_release() {
    INSTALLED.store(CLUSTER_VERSION - 1, Relaxed);
}

/// Cluster version of the release that a new machine gets.
pub(crate) fn installed_version() -> u16 {
    INSTALLED.load(Relaxed)
}

/// Upgrades one server after the other, with a `pause` after each. `upgrade_next` installs this release on a server that
/// lacks it, and returns false if there is none.
pub(crate) fn roll_out(pause: Duration, mut upgrade_next: impl FnMut() -> bool) {
    INSTALLED.store(CLUSTER_VERSION, Relaxed);
    while upgrade_next() {
        sleep(pause);
    }
}

/// Records the release that a new process runs.
pub(crate) fn note_start(process: Process, version: u16) {
    lock(&VERSIONS).insert(process, version);
}

/// Sets the cluster version for a process, because nodes keep it in a static variable that all of them share.
pub(crate) fn switch_to(process: Process) {
    if let Some(&version) = lock(&VERSIONS).get(&process) {
        set_cluster_version(version);
    }
}

/// Checks a link that the running node has accepted from a member with this cluster version.
pub(crate) fn check_link(version: u16) -> Result<()> {
    let own = cluster_version();
    ensure!(version == own, "only servers of one release are linked: version {own} answers version {version}");
    Ok(())
}
