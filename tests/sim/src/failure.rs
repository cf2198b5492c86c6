//! A run that has broken a promise: its report, and the search for the fewest faults that break it.

use std::process::Command;

use anyhow::Result;

use crate::plan::Plan;
use crate::runs;
use crate::verdict::Verdict;

/// Seeds under which a smaller plan is tried. Without one of its faults, everything else happens at other times too.
const SHRINK_SEEDS: u64 = 4;

/// Prints a failure, with the `arguments` that repeat it.
pub(crate) fn report(plan: &Plan, verdict: &Verdict, arguments: &str) {
    verdict.trace.iter().for_each(|line| println!("{line}"));
    let commit = Command::new("git").args(["describe", "--always", "--dirty"]).output();
    let commit = commit
        .ok()
        .filter(|found| found.status.success())
        .map_or("unknown".into(), |found| String::from_utf8_lossy(&found.stdout).trim().to_owned());
    println!("\nseed {} at commit {commit} breaks this promise", plan.seed);
    println!("  {}", verdict.failure.as_deref().unwrap_or_default());
    println!("see all of it:        cargo xtask sim {arguments} --trace");
    println!("drop needless faults: cargo xtask sim {arguments} --shrink FILE");
}

/// Drops faults one at a time, as long as the same promise is broken.
pub(crate) fn shrink(mut plan: Plan, verdict: &Verdict) -> Result<Plan> {
    for dropped in (0..plan.faults.len()).rev() {
        let mut smaller = plan.clone();
        smaller.faults.remove(dropped);
        for smaller in smaller.under_seeds(SHRINK_SEEDS) {
            if runs::one(&smaller, None)?.promise() == verdict.promise() {
                plan = smaller;
                break;
            }
        }
    }
    Ok(plan)
}
