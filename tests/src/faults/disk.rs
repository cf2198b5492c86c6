//! Disk fault injection and size-limited file systems for nodes. The `diskfaults` crate documents the faults and the
//! rule syntax.

use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use rustix::fs::FallocateFlags;
use tempfile::{NamedTempFile, TempDir};

use crate::cluster::{Cluster, Node, preload};
use crate::{rerun_unshared, succeeds};

/// Rule that never fires, but makes the library track unsynced writes from the start. A later power loss needs them.
const TRACK_UNSYNCED: &str = "* fsync 1000000000 cut-before";

/// Starts a cluster and gives every node a disk that can fail. The disks are in the order of the nodes.
///
/// # Panics
/// As [`Cluster::start`].
pub fn cluster_on_bad_disks(count: usize) -> (Cluster, Vec<BadDisk>) {
    let mut disks = Vec::new();
    let cluster = Cluster::start_prepared(count, |node| disks.push(BadDisk::under(node)));
    (cluster, disks)
}

/// The disk of one node. It takes effect at the node's next start, and can fail and recover while the node runs.
#[derive(Debug)]
pub struct BadDisk {
    rules: PathBuf,
}

impl BadDisk {
    /// Gives such a disk to a node that does not run. The disk works until rules are set.
    ///
    /// # Panics
    /// When the directory of the test cannot be written, or the library does not build.
    pub fn under(node: &mut Node) -> Self {
        fs::create_dir_all(&node.dir).expect("the test's directory can be written");
        let directory = node.dir.canonicalize().expect("it was just made");
        let rules = directory.with_extension("rules");
        node.env.extend(preload("diskfaults"));
        let mut set = |key: &str, value: OsString| node.env.push((key.into(), value));
        set("DISKFAULTS_DIR", directory.into());
        set("DISKFAULTS_RULES", rules.clone().into());
        let disk = BadDisk { rules };
        disk.clear_faults();
        disk
    }

    /// Replaces the rules, resets the call counters and clears the list of fired faults.
    ///
    /// # Panics
    /// When the directory of the test cannot be written.
    pub fn set(&self, rules: &str) {
        // The file is written under another name first, because the node must never read half a rule.
        let whole = self.rules.with_extension("whole");
        fs::write(&whole, format!("{rules}\n{TRACK_UNSYNCED}\n")).expect("the test's directory can be written");
        let _ = fs::remove_file(self.fired_file());
        fs::rename(&whole, &self.rules).expect("the test's directory can be written");
    }

    /// Removes all rules, so that the disk works again.
    ///
    /// # Panics
    /// As [`BadDisk::set`].
    pub fn clear_faults(&self) {
        self.set("");
    }

    /// Faults that have fired since the rules were last set, one line each.
    pub fn fired(&self) -> Vec<String> {
        let text = fs::read_to_string(self.fired_file()).unwrap_or_default();
        text.lines().map(Into::into).collect()
    }

    fn fired_file(&self) -> PathBuf {
        let mut name = self.rules.clone().into_os_string();
        name.push(".fired");
        name.into()
    }
}

/// Environment variable that marks the inner run of a test, which may mount file systems.
const INSIDE: &str = "SAMIRA_TEST_MOUNTS";

/// Runs `body` of the current test in its own mount namespace, where [`SmallDisk`]s can be created.
///
/// # Panics
/// When namespaces are not permitted, or the inner run of the test fails.
pub fn on_small_disks(body: impl FnOnce()) {
    if std::env::var_os(INSIDE).is_some() {
        return body();
    }
    let ways: [&[&str]; 2] = [&["--mount"], &["--map-root-user", "--mount"]];
    let mounts =
        |flags: &&[&str]| succeeds(Command::new("unshare").args(*flags).args(["mount", "-t", "tmpfs", "none", "/mnt"]));
    match ways.into_iter().find(mounts) {
        Some(flags) => rerun_unshared(flags, INSIDE),
        None => panic!("small disks can be mounted neither as this user nor in a user namespace"),
    }
}

/// A file system in memory for one node.
#[derive(Debug)]
pub struct SmallDisk {
    mounted: TempDir,
}

impl SmallDisk {
    /// Mounts a file system of `size` mebibytes.
    ///
    /// # Panics
    /// When called outside of [`on_small_disks`].
    pub fn of_mib(size: u32) -> Self {
        let mounted = tempfile::tempdir().expect("a temporary directory");
        let options = format!("size={size}m");
        let mut mount = Command::new("mount");
        let status = mount.args(["-t", "tmpfs", "-o", &options, "none"]).arg(mounted.path()).status();
        assert!(status.is_ok_and(|status| status.success()), "a small disk can be mounted");
        SmallDisk { mounted }
    }

    /// Moves the data directory of a node that has not started to this disk.
    pub fn put_under(&self, node: &mut Node) {
        node.dir = self.mounted.path().join(&node.name);
    }

    /// Fills the disk until `free` bytes are left. Dropping the returned file frees the space again.
    ///
    /// # Panics
    /// When the disk cannot be written.
    pub fn fill_up_to(&self, free: u64) -> NamedTempFile {
        let ballast = NamedTempFile::new_in(self.mounted.path()).expect("it can be written");
        let bytes = self.free().saturating_sub(free);
        rustix::fs::fallocate(&ballast, FallocateFlags::empty(), 0, bytes).expect("there is so much");
        ballast
    }

    /// Free bytes on the disk.
    ///
    /// # Panics
    /// When the system does not report them.
    pub fn free(&self) -> u64 {
        let disk = rustix::fs::statvfs(self.mounted.path()).expect("it is mounted");
        disk.f_bavail * disk.f_frsize
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Without this the directory could not be removed. `--lazy` allows for a node that is still ending.
        let _ = Command::new("umount").arg("--lazy").arg(self.mounted.path()).status();
    }
}
