//! Reports a failed run, and shrinks its plan to the fewest faults that violate the same invariant.

use std::process::Command;

use anyhow::Result;

use crate::plan::Plan;
use crate::run_outcome::RunOutcome;
use crate::runs;

/// Number of seeds tried for each smaller plan, because removing a fault shifts the timing of everything else.
const SHRINK_SEEDS: u64 = 4;

/// Prints a failure, with the `arguments` that reproduce it.
pub(crate) fn report(plan: &Plan, outcome: &RunOutcome, arguments: &str) {
    outcome.trace.iter().for_each(|line| println!("{line}"));
    let commit = Command::new("git").args(["describe", "--always", "--dirty"]).output();
    let commit = commit
        .ok()
        .filter(|found| found.status.success())
        .map_or("unknown".into(), |found| String::from_utf8_lossy(&found.stdout).trim().to_owned());
    println!("\nseed {} at commit {commit} violates this invariant", plan.seed);
    println!("  {}", outcome.failure.as_deref().unwrap_or_default());
    println!("full trace:      cargo xtask sim {arguments} --trace");
    println!("shrink the plan: cargo xtask sim {arguments} --shrink FILE");
}

/// Removes faults one at a time, as long as the same invariant is violated.
pub(crate) fn shrink(mut plan: Plan, outcome: &RunOutcome) -> Result<Plan> {
    for dropped in (0..plan.faults.len()).rev() {
        let mut smaller = plan.clone();
        smaller.faults.remove(dropped);
        for smaller in smaller.under_seeds(SHRINK_SEEDS) {
            if runs::one(&smaller, None)?.invariant() == outcome.invariant() {
                plan = smaller;
                break;
            }
        }
    }
    Ok(plan)
}
