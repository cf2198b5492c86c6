//! Power loss at a sample of all disk calls. `cargo xtask crashes` tries all of them.

use chaos::crashes::{Settings, record, try_points};

#[test]
fn power_loss_keeps_acked_writes_unless_the_disk_ignores_fsync() {
    let recordings = record();
    let sample = |one_in, ignore_fsyncs: Option<&str>| {
        let ignore_fsyncs = ignore_fsyncs.map(Into::into);
        try_points(&recordings, &Settings { seed: 1, one_in, ignore_fsyncs, failures_max: 1, keep: None }, &|_| {})
    };
    let report = sample(60, None);
    assert!(report.failures.is_empty() && report.starts > 50, "{report}");
    // These runs end at their first failure.
    for file in ["log.db-wal", "state.db"] {
        assert!(!sample(20, Some(file)).failures.is_empty(), "nothing depends on the fsyncs of {file}");
    }
}
