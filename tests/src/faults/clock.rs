//! Clock skew injection for a node, using the `clockfaults` preload library.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::cluster::{Cluster, Node, preload};

/// Starts a cluster like [`Cluster::start`], with a movable clock for each node, in the order of the nodes.
pub fn cluster_with_clocks(count: usize) -> (Cluster, Vec<WrongClock>) {
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(count, |node| clocks.push(WrongClock::under(node)));
    (cluster, clocks)
}

/// A node's wall clock. It takes effect at the node's next start, and can be moved while the node runs.
#[derive(Debug)]
pub struct WrongClock {
    file: PathBuf,
}

impl WrongClock {
    /// Installs the clock under a stopped node. The offset is zero until the clock is moved.
    ///
    /// # Panics
    /// When the directory of the test cannot be written, or the library does not build.
    pub fn under(node: &mut Node) -> Self {
        fs::create_dir_all(&node.dir).expect("the test's directory can be written");
        let file = node.dir.canonicalize().expect("it was just made").with_extension("clock");
        fs::write(&file, [0; 8]).expect("the test's directory can be written");
        node.env.extend(preload("clockfaults"));
        node.env.push(("CLOCKFAULTS_FILE".into(), file.clone().into()));
        WrongClock { file }
    }

    /// Moves the clock this far ahead of the true time, or back if `seconds` is negative.
    ///
    /// # Panics
    /// When the directory of the test cannot be written.
    pub fn move_by(&self, seconds: i64) {
        let nanos = seconds.checked_mul(1_000_000_000).expect("a few hundred years fit");
        let file = OpenOptions::new().write(true).open(&self.file).expect("it was made");
        // All bytes are written in one call, because the node may read the file at any moment.
        file.write_all_at(&nanos.to_ne_bytes(), 0).expect("the test's directory can be written");
    }

    /// Sets the clock to the beginning of 1970, as on a board without a battery.
    ///
    /// # Panics
    /// As [`WrongClock::move_by`].
    pub fn begin_in_1970(&self) {
        self.move_by(-i64::try_from(true_time().as_secs()).expect("centuries fit"));
    }
}

/// Time since 1970, by the true clock of the machine.
///
/// # Panics
/// When that clock is before 1970.
#[expect(clippy::disallowed_methods, reason = "tests of wrong clocks compare with the right one")]
pub fn true_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock of the test machine is right")
}
