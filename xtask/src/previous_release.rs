//! Builds the previous release from the repository's history, for the suite `compatibility`.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use rig::paths::previous_release;

use crate::cargo::{cargo, empty_directory, root};
use crate::steps::{output, step};

/// The commit of the previous release, which is 0.1.0. docs/releasing.md says when to change it.
const COMMIT: &str = "1749e6a1";

/// Puts the sources of [`COMMIT`] into [`previous_release`], and builds its `node` and `chat` there.
///
/// # Errors
/// When the clone lacks that commit, or the build fails.
pub(crate) fn build() -> Result<()> {
    let sources = previous_release();
    let stamp = sources.join("COMMIT");
    if !fs::read_to_string(&stamp).is_ok_and(|extracted| extracted == COMMIT) {
        extract(&sources)?;
        fs::write(stamp, COMMIT)?;
    }
    // In our own target directory, its programs would replace ours, which have the same names.
    let mut build = cargo();
    build.current_dir(&sources).env("CARGO_TARGET_DIR", sources.join("target"));
    build.args(["build", "--locked", "--workspace", "--bin=node", "--bin=chat"]);
    step(&format!("previous release, commit {COMMIT}"), &mut build)
}

fn extract(directory: &Path) -> Result<()> {
    empty_directory(directory)?;
    let archive = directory.join("sources.tar");
    output(Command::new("git").current_dir(root()).args(["archive", COMMIT, "--output"]).arg(&archive))
        .with_context(|| format!("this clone lacks commit {COMMIT}; fetch it with `git fetch --unshallow`"))?;
    output(Command::new("tar").current_dir(directory).arg("-xf").arg(&archive))?;
    Ok(fs::remove_file(archive)?)
}
