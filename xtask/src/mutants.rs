//! `cargo xtask mutants`: mutation testing. Plants bugs in a copy of the sources, and checks that the simulator finds
//! each.
//!
//! Each patch in `tests/mutants` acts only if the variable `PLANTED` has its name, so one build serves all. A bug with the
//! name of a plan in `tests/sim/regressions` has to be found by that plan, which shows that the plan still tests something.
//! After a code change the plan's seed may no longer trigger the bug. The command then fails, and `--reseed` gives the plan
//! the next seed that does.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{cargo, copy_sources, files_in, root, target_dir};
use crate::{sim, steps};

/// Seeds after which `--reseed` gives up on a plan. The weakest plan shows its bug under one seed of 200.
const PLAN_SEEDS_MAX: u64 = 2000;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Plant only the bugs with this text in their names
    #[arg(default_value = "", hide_default_value = true)]
    only: String,
    /// Seeds after which a bug without a kept plan counts as not found
    #[arg(long, value_name = "N", default_value_t = 500)]
    seeds: u64,
    /// If a plan no longer finds its bug, search for a seed that does, and write it into the plan
    #[arg(long)]
    reseed: bool,
}

/// The first failure that the simulator reports for a planted bug.
struct Finding {
    seed: String,
    /// Number of seeds that ran, including the failing one.
    seeds_tried: u64,
    invariant: String,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let mut chosen = patches()?;
    chosen.retain(|patch| sim::title(patch).contains(&args.only.replace('_', " ")));
    ensure!(!chosen.is_empty(), "no name in tests/mutants has {:?} in it", args.only);
    let program = build()?;

    let mut survivors = Vec::new();
    println!("| planted bug | seeds | violated invariant |\n|---|---|---|");
    for patch in &chosen {
        let title = sim::title(patch);
        match check(&program, patch, args)? {
            Some(Finding { seeds_tried, invariant, .. }) => println!("| {title} | {seeds_tried} | {invariant} |"),
            None => {
                println!("| {title} | | NONE |");
                survivors.push(title);
            }
        }
    }

    let advice = if args.reseed {
        "Give each a plan whose faults force its bug; see docs/faults.md"
    } else {
        "If a bug has a plan, run `cargo xtask mutants --reseed NAME`, and commit the new seed"
    };
    ensure!(survivors.is_empty(), "the simulator has not found these bugs: {}. {advice}", survivors.join(", "));
    Ok(())
}

fn patches() -> Result<Vec<PathBuf>> {
    files_in(&root().join("tests/mutants"))
}

fn apply(patch: &Path) -> Command {
    let mut git = Command::new("git");
    git.current_dir(root()).arg("apply").arg(patch);
    git
}

/// Builds the simulator with all patches, and returns its path.
fn build() -> Result<PathBuf> {
    let patched = target_dir().join("mutants-patched");
    let copy = target_dir().join("mutants");
    copy_sources(root(), &patched)?;
    for patch in patches()? {
        // Inside a repository, git would take the paths of a patch from its root.
        steps::run("git apply", apply(&patch).current_dir(&patched).env("GIT_CEILING_DIRECTORIES", target_dir()))?;
    }
    copy_sources(&patched, &copy)?;
    let mut cargo = cargo();
    cargo.current_dir(&copy).env("CARGO_TARGET_DIR", copy.join("target"));
    sim::build(cargo)
}

/// Runs the simulator with the bug of `patch`: under the plan of the same name if there is one, and otherwise from seed 0.
fn check(program: &Path, patch: &Path, args: &Args) -> Result<Option<Finding>> {
    let bug = patch.file_stem().unwrap_or_default();
    let plan = sim::regressions().join(bug).with_extension("json");
    if !plan.exists() {
        return find_failure(program, bug, None, args.seeds);
    }

    let finding = find_failure(program, bug, Some(&plan), sim::REGRESSION_SEEDS)?;
    if finding.is_some() || !args.reseed {
        return Ok(finding);
    }

    let Some(finding) = find_failure(program, bug, Some(&plan), PLAN_SEEDS_MAX)? else { return Ok(None) };
    let Finding { seed, seeds_tried, .. } = &finding;
    fs::write(&plan, with_seed(&fs::read_to_string(&plan)?, seed).context("the plan begins with no seed")?)?;
    eprintln!("{} has the new seed {seed}, the first of {seeds_tried} to show its bug: commit it", plan.display());
    Ok(Some(Finding { seeds_tried: 1, ..finding }))
}

/// Runs up to `seeds` seeds with `bug` enabled. It is an error if the failing seed also fails without the bug.
fn find_failure(program: &Path, bug: &OsStr, plan: Option<&Path>, seeds: u64) -> Result<Option<Finding>> {
    let simulator = || {
        let mut command = Command::new(program);
        command.arg("--json");
        if let Some(plan) = plan {
            command.arg("--plan").arg(plan);
        }
        command
    };

    let mut planted = simulator();
    if plan.is_none() {
        planted.args(["--seed", "0"]);
    }
    let run = planted.args(["--seeds", &seeds.to_string()]).env("PLANTED", bug).output()?;
    let summary: serde_json::Value =
        serde_json::from_slice(&run.stdout).with_context(|| String::from_utf8_lossy(&run.stderr).into_owned())?;
    let Some((seed, failure)) = summary["failures"].as_object().and_then(|all| all.iter().next()) else {
        return Ok(None);
    };

    let unplanted = simulator().args(["--seed", seed]).output()?;
    ensure!(unplanted.status.success(), "{}: seed {seed} fails without any planted bug too", bug.display());

    let invariant = failure.as_str().and_then(|failure| failure.split(':').next()).unwrap_or_default();
    let seeds_tried = summary["seeds"].as_u64().context("the simulator has counted no seeds")?;
    Ok(Some(Finding { seed: seed.clone(), seeds_tried, invariant: invariant.to_owned() }))
}

/// The text of a plan with another seed of its own. The rest stays byte for byte.
fn with_seed(plan: &str, seed: &str) -> Option<String> {
    let (_, rest) = plan.strip_prefix(r#"{"seed":"#)?.split_once(',')?;
    Some(format!(r#"{{"seed":{seed},{rest}"#))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reseeding_a_plan_changes_only_its_seed() {
        for path in files_in(&sim::regressions()).unwrap() {
            let text = fs::read_to_string(&path).unwrap();
            let mut expected: serde_json::Value = serde_json::from_str(&text).unwrap();
            expected["seed"] = 77.into();
            assert_eq!(serde_json::from_str::<serde_json::Value>(&with_seed(&text, "77").unwrap()).unwrap(), expected);
        }
    }

    #[test]
    fn every_plan_has_a_mutant_or_says_why_not() {
        let mutants: Vec<String> = patches().unwrap().iter().map(|patch| sim::title(patch)).collect();
        for path in files_in(&sim::regressions()).unwrap() {
            let plan: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
            let has_mutant = mutants.contains(&sim::title(&path));
            let has_reason = plan["no_mutant"].is_string();
            assert_ne!(has_mutant, has_reason, "{} needs either a mutant or `no_mutant`", path.display());
        }
    }

    #[test]
    #[ignore = "simulator"]
    fn every_mutant_patch_applies() {
        for patch in patches().unwrap() {
            assert!(apply(&patch).arg("--check").status().unwrap().success(), "{}", patch.display());
        }
    }
}
