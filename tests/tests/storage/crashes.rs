//! Power loss at a sample of all disk calls. `cargo xtask crashes` tries all of them.

use std::sync::LazyLock;

use tests::crashes::{Recording, Report, Settings, record, try_points};

static RECORDINGS: LazyLock<Vec<Recording>> = LazyLock::new(record);

fn sample(ignore_fsyncs: Option<&str>, failures_max: usize) -> Report {
    let ignore_fsyncs = ignore_fsyncs.map(Into::into);
    let settings = Settings { seed: 1, one_in: 20, ignore_fsyncs, failures_max, keep: None };
    try_points(&RECORDINGS, &settings, &|_| {})
}

#[test]
fn node_restarts_after_power_loss_with_all_acked_writes() {
    let report = sample(None, 1);
    eprintln!("{report}");
    assert!(report.failures.is_empty() && report.starts > 100);
}

#[test]
fn disk_that_ignores_fsync_fails_the_checks() {
    // A node itself notices most losses in its log, so one that it overlooks may come late.
    let report = sample(Some("log.db-wal"), usize::MAX);
    let lost = report.failures.iter().filter(|failure| failure.contains("it has acknowledged")).count();
    eprintln!("{} failures, {lost} of them lost messages", report.failures.len());
    assert!(lost > 0, "{report}");
    assert!(!sample(Some("state.db"), 1).failures.is_empty());
}
