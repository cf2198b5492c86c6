//! `cargo xtask mutants`: plants one bug after another in a copy of the sources, and lets the simulator find it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{cargo, files_in, root};
use crate::{sim, steps};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Plant only the bugs with this text in their names
    #[arg(default_value = "", hide_default_value = true)]
    only: String,
    /// Seeds after which a bug counts as not found
    #[arg(long, value_name = "N", default_value_t = 500)]
    seeds: u64,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let mut patches = patches()?;
    patches.retain(|patch| sim::title(patch).contains(&args.only.replace('_', " ")));
    ensure!(!patches.is_empty(), "no name in tests/mutants has {:?} in it", args.only);
    let (copy, mut survivors) = (root().join("target/mutants"), Vec::new());
    eprintln!("building in {}: some minutes the first time, and about one for each bug", copy.display());
    println!("| planted bug | seeds | broken promise |\n|---|---|---|");
    for patch in &patches {
        copy_sources(&copy)?;
        // Inside a repository, git would take the paths of a patch from its root.
        steps::run("git apply", apply(patch).current_dir(&copy).env("GIT_CEILING_DIRECTORIES", root().join("target")))?;
        let found = hunt(&copy, args.seeds)?;
        survivors.extend(found.is_none().then(|| sim::title(patch)));
        let (seeds, promise) = found.unwrap_or((args.seeds, "NONE".to_owned()));
        println!("| {} | {seeds} | {promise} |", sim::title(patch));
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

/// Makes the copy equal to the working tree. Files that are equal keep their times, so cargo does not build them again.
fn copy_sources(copy: &Path) -> Result<()> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    for name in String::from_utf8(git.output().context("cannot run git")?.stdout)?.split_terminator('\0') {
        let (Ok(content), to) = (fs::read(root().join(name)), copy.join(name)) else { continue };
        if fs::read(&to).ok().as_ref() != Some(&content) {
            fs::create_dir_all(to.parent().expect("a file is in a directory"))?;
            fs::write(&to, content).with_context(|| format!("cannot write {}", to.display()))?;
        }
    }
    Ok(())
}

/// Number of seeds up to the first failure, and the promise that it breaks.
fn hunt(copy: &Path, seeds: u64) -> Result<Option<(u64, String)>> {
    let mut cargo = cargo();
    cargo.current_dir(copy).env("CARGO_TARGET_DIR", copy.join("target")).arg("--quiet");
    let run =
        Command::new(sim::build(cargo)?).args(["--json", "--seed", "0", "--seeds", &seeds.to_string()]).output()?;
    let summary: serde_json::Value =
        serde_json::from_slice(&run.stdout).with_context(|| String::from_utf8_lossy(&run.stderr).into_owned())?;
    let failure = summary["failures"].as_object().and_then(|failures| failures.values().next()?.as_str());
    Ok(summary["seeds"].as_u64().zip(failure.and_then(|failure| failure.split(':').next()).map(str::to_owned)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_planted_bug_still_fits_the_sources() {
        for patch in patches().unwrap() {
            assert!(apply(&patch).arg("--check").status().unwrap().success(), "{}", patch.display());
        }
    }
}
