//! Benchmarks backup of a large state under write load, and restore.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::Duration;

use anyhow::{Result, bail};
use harness::cluster::{Cluster, program, run_within};
use harness::now;
use harness::usage::round;
use serde::Serialize;

use super::closed_loop::{self, LoadRow, Plan};
use super::{Protocol, growth};

/// Messages in flight during the measurements, some 10 000 a second on two cores.
const MEASURED: usize = 64;

/// Longest time for a backup. It takes a tenth of the disk's time, so a gigabyte takes minutes.
const BACKUP_MAX: Duration = Duration::from_secs(1200);

/// Results of the measurement.
#[derive(Debug, Clone, Serialize)]
pub struct BackedUp {
    /// Messages in the state.
    pub messages: u64,
    /// Size of the backup in megabytes.
    pub backup_mb: f64,
    /// Writes without a backup.
    pub before: LoadRow,
    /// Writes while one backup follows the other.
    pub during: LoadRow,
    /// Time of a backup beside these writes, in seconds.
    pub backup_s: f64,
    /// Time of a restore, in seconds.
    pub restore_s: f64,
}

/// Fills a fresh cluster with so many messages, and measures writes with and without a backup for `measure` each.
///
/// # Errors
/// When the cluster does not serve its clients, or a backup fails.
pub fn run(messages: u64, measure: Duration) -> Result<BackedUp> {
    let cluster = Cluster::start(3);
    let leader = &cluster.nodes[cluster.leader()];
    let messages = growth::fill(leader, messages, drop)?;
    let plan = Plan { connections: 1, window: MEASURED, warm: Duration::from_secs(1), measure };
    let load = || closed_loop::run(Protocol::Samira1, leader.address(), &cluster.nodes, plan);
    let before = load()?;
    let elsewhere = tempfile::tempdir()?;
    let file = elsewhere.path().join("samira.backup");
    let is_over = AtomicBool::new(false);
    let (during, backups) = thread::scope(|scope| {
        let backups = scope.spawn(|| {
            let mut times = Vec::new();
            while times.is_empty() || !is_over.load(Relaxed) {
                times.push(node("backup", &file, &leader.dir)?);
            }
            anyhow::Ok(times)
        });
        let during = load();
        is_over.store(true, Relaxed);
        (during, backups.join().expect("a backup does not panic"))
    });
    cluster.stop();
    let restore_s = node("restore", &file, &elsewhere.path().join("restored"))?;
    Ok(BackedUp {
        messages,
        backup_mb: round(std::fs::metadata(&file)?.len() as f64 / 1e6, 0),
        before,
        during: during?,
        backup_s: backups?.into_iter().fold(0.0, f64::max),
        restore_s,
    })
}

/// Runs `node backup` or `node restore`, and returns the time that it took in seconds.
fn node(what: &str, file: &Path, data: &Path) -> Result<f64> {
    let began = now();
    let mut command: Command = program("node");
    command.arg(what).arg(file).arg("--data-dir").arg(data);
    // The cluster still runs, so only a drill is allowed.
    command.args((what == "restore").then_some("--drill"));
    let output = run_within(BACKUP_MAX, &mut command);
    if !output.status.success() {
        bail!("node {what}: {}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(round(began.elapsed().as_secs_f64(), 1))
}
