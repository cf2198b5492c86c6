//! A short chaos run. `cargo xtask chaos` runs long ones.

use tests::chaos::campaign::{LOG_ENTRIES, Settings, run};

#[test]
fn short_chaos_run_violates_no_invariant() {
    let log_entries = LOG_ENTRIES.into();
    let settings = Settings { seed: 20, seconds: 10, nodes: 3, clients: 6, rate: 300, only: None, log_entries };
    let outcome = run(&settings, &|event| eprintln!("{event}"));
    eprintln!("{}", outcome.report);
    assert!(outcome.report.violations.is_empty(), "seed {}: see above, and {:?}", settings.seed, outcome.evidence);
    assert!(outcome.report.stored > 0 && !outcome.report.faults.is_empty(), "nothing was tried");
}
