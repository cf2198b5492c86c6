//! Crash consistency tests: simulates power loss after every call that changes a node's disk.
//!
//! The `script` runs once, while `diskfaults` writes a `journal` of the calls. A simulated disk replays the journal to
//! compute the files that power loss after each call can leave, and each `trial` starts a real node on them. Rerunning
//! the script for each call would take hours, and would miss calls, because threads order them differently in each run.

mod journal;
mod script;
mod simulated_disk;
mod trial;

use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;

use self::journal::DiskCall;
pub use self::script::{Recording, record};
use fastrand::Rng;
use simulated_disk::{Loss, SimulatedDisk};

/// Columns of the report.
const KINDS: [&str; 5] = ["write", "fsync", "truncate", "rename", "remove"];

/// Rows of the report, as beginnings of file names. The last one takes all others.
const FILES: [&str; 7] = ["log.db", "log.mark", "state.db", "received", "snapshot", "directory", "others"];

/// Selects the crash points and the disk's behaviour.
#[derive(Debug, Clone, clap::Args)]
pub struct Settings {
    /// Determines the sample, and the sectors that are lost
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Try only one in N writes and fsyncs; other calls are always tried
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    pub one_in: u16,
    /// Ignore the fsyncs of this file, such as log.db-wal, to see the check fail
    #[arg(long, alias = "ignore-flushes", value_name = "FILE")]
    pub ignore_fsyncs: Option<String>,
    /// Stop after so many failures
    #[arg(long, value_name = "N", default_value_t = 10)]
    pub failures_max: usize,
    /// Keep the files of each failure below this directory
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,
}

/// Results of all trials.
#[derive(Debug, Default)]
pub struct Report {
    /// Number of points that were tried, by file and kind of call.
    pub points: BTreeMap<(&'static str, &'static str), usize>,
    /// Number of node starts. Identical files with identical acknowledged state are tried once.
    pub starts: usize,
    /// Descriptions of the trials that failed.
    pub failures: Vec<String>,
}

/// Tries the points of these recordings. `progress` receives a line now and then.
///
/// # Panics
/// When a directory cannot be written, or a node leaves a state that cannot be read.
pub fn try_points(recordings: &[Recording], settings: &Settings, progress: &dyn Fn(&str)) -> Report {
    let (mut report, mut rng) = (Report::default(), Rng::with_seed(settings.seed));
    let (mut tried, hasher) = (HashSet::new(), RandomState::new());
    for Recording { name, before, calls, acks } in recordings {
        let mut disk = SimulatedDisk::new(before);
        for (number, (_, call)) in calls.iter().enumerate() {
            if number % 250 == 0 {
                progress(&format!("{name}: call {number} of {}, {} failures", calls.len(), report.failures.len()));
            }
            if call.kind() != "fsync" || settings.ignore_fsyncs.as_deref() != Some(call.file()) {
                disk.apply(call);
            }
            if ["write", "fsync"].contains(&call.kind()) && rng.u16(..settings.one_in) != 0 {
                continue;
            }
            *report.points.entry((row(call), call.kind())).or_default() += 1;
            // Power is lost just before the next call, when the most has been acknowledged.
            let next = calls.get(number + 1).map_or(u64::MAX, |(offset, _)| *offset);
            let (_, acked) = acks.iter().rfind(|(seen, _)| *seen <= next).expect("the first is seen at 0");
            for loss in [Loss::All, Loss::Part(rng.u64(..)), Loss::Nothing] {
                let image = disk.image(loss);
                if !tried.insert(hasher.hash_one((&image, acked))) {
                    continue;
                }
                report.starts += 1;
                let Err(error) = trial::check(name, &image, acked) else { continue };
                report.failures.push(format!("{name} after call {number} ({call}), loss {loss:?}: {error:#}"));
                if let Some(keep) = &settings.keep {
                    trial::write_image(&image, &keep.join(format!("{name}-{number}"))).expect("it can be written");
                }
                if report.failures.len() >= settings.failures_max {
                    return report;
                }
                break;
            }
        }
    }
    report
}

fn row(call: &DiskCall) -> &'static str {
    FILES.into_iter().find(|start| call.file().starts_with(start)).unwrap_or(FILES[FILES.len() - 1])
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<10}{}", "", KINDS.map(|kind| format!("{kind:>10}")).concat())?;
        for file in FILES {
            let counts = KINDS.map(|kind| format!("{:>10}", self.points.get(&(file, kind)).unwrap_or(&0)));
            writeln!(f, "{file:<10}{}", counts.concat())?;
        }
        self.failures.iter().try_for_each(|failure| writeln!(f, "FAILED: {failure}"))?;
        let points: usize = self.points.values().sum();
        write!(f, "{points} points, {} starts, {} failures", self.starts, self.failures.len())
    }
}
