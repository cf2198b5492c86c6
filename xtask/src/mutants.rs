//! `cargo xtask mutants`: mutation testing. Plants bugs in a copy of the sources, and checks that the simulator finds
//! each.
//!
//! Each patch in `tests/mutants` acts only if the variable `PLANTED` has its name, so one build serves all. A bug with the
//! name of a plan in `tests/sim/regressions` has to be found by that plan, which shows that the plan still tests something.
//! After a code change the plan's seed may no longer trigger the bug. The plan then gets the next seed that does.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{cargo, files_in, root, target_dir};
use crate::{sim, steps};

/// Seeds after which a kept plan counts as useless. The weakest one shows its bug under one seed of 200.
const PLAN_SEEDS_MAX: u64 = 2000;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Plant only the bugs with this text in their names
    #[arg(default_value = "", hide_default_value = true)]
    only: String,
    /// Seeds after which a bug without a kept plan counts as not found
    #[arg(long, value_name = "N", default_value_t = 500)]
    seeds: u64,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let mut chosen = patches()?;
    chosen.retain(|patch| sim::title(patch).contains(&args.only.replace('_', " ")));
    ensure!(!chosen.is_empty(), "no name in tests/mutants has {:?} in it", args.only);
    let program = build()?;
    let mut survivors = Vec::new();
    println!("| planted bug | seeds | violated invariant |\n|---|---|---|");
    for patch in &chosen {
        let found = find_failure(&program, patch, args.seeds)?;
        println!("| {} | {} |", sim::title(patch), found.as_deref().unwrap_or("| NONE"));
        survivors.extend(found.is_none().then(|| sim::title(patch)));
    }
    ensure!(survivors.is_empty(), "not found: {}", survivors.join(", "));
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

/// Copies the files of the project. Those that are equal already keep their times, so cargo does not build them again.
fn copy_sources(from: &Path, to: &Path) -> Result<()> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    for name in steps::output(&mut git)?.split_terminator('\0') {
        let (Ok(content), to) = (fs::read(from.join(name)), to.join(name)) else { continue };
        if fs::read(&to).ok().as_ref() != Some(&content) {
            fs::create_dir_all(to.parent().expect("a file is in a directory"))?;
            fs::write(&to, content).with_context(|| format!("cannot write {}", to.display()))?;
        }
    }
    Ok(())
}

/// Two cells of the table: the number of seeds up to the first failure, and the violated invariant.
fn find_failure(program: &Path, patch: &Path, seeds: u64) -> Result<Option<String>> {
    let bug = patch.file_stem().unwrap_or_default();
    let plan = Some(sim::regressions().join(bug).with_extension("json")).filter(|plan| plan.exists());
    let simulator = |first: Option<&str>| {
        let mut command = Command::new(program);
        command.arg("--json").args(first.iter().flat_map(|first| ["--seed", first]));
        command.args(plan.iter().flat_map(|plan| [Path::new("--plan"), plan]));
        command
    };
    let seeds = if plan.is_some() { PLAN_SEEDS_MAX } else { seeds }.to_string();
    let run = simulator(plan.is_none().then_some("0")).args(["--seeds", &seeds]).env("PLANTED", bug).output()?;
    let summary: serde_json::Value =
        serde_json::from_slice(&run.stdout).with_context(|| String::from_utf8_lossy(&run.stderr).into_owned())?;
    let Some((seed, failure)) = summary["failures"].as_object().and_then(|all| all.iter().next()) else {
        return Ok(None);
    };
    ensure!(simulator(Some(seed)).output()?.status.success(), "seed {seed} fails without any planted bug too");
    let invariant = failure.as_str().and_then(|failure| failure.split(':').next()).unwrap_or_default();
    let mut tried = summary["seeds"].as_u64().context("the simulator has counted no seeds")?;
    if let Some(plan) = plan.filter(|_| tried > sim::REGRESSION_SEEDS) {
        fs::write(&plan, with_seed(&fs::read_to_string(&plan)?, seed).context("the plan begins with no seed")?)?;
        eprintln!("{} has the new seed {seed}, the first of {tried} to show its bug: commit it", plan.display());
        tried = 1;
    }
    Ok(Some(format!("{tried} | {invariant}")))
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
    #[ignore = "simulator"]
    fn every_mutant_patch_applies() {
        for patch in patches().unwrap() {
            assert!(apply(&patch).arg("--check").status().unwrap().success(), "{}", patch.display());
        }
    }
}
