//! Builds the previous release from the repository's history, and upgrades a cluster from it. This is the suite
//! `compatibility`.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use rig::firmware::{EMULATED, SENSOR, cross_compile};
use rig::paths::previous_release;

use crate::cargo::{cargo, empty_directory, root};
use crate::set_up::boards;
use crate::steps::{output, step};
use crate::system::PYTHON;
use crate::web::{self, PageProfile};

/// The commit of the previous release, which is 0.2.0. docs/releasing.md says when to change it.
const COMMIT: &str = "a7165edd";

/// Directory of the firmware in that commit.
const FIRMWARE: &str = "wire/firmware";

/// Installs what the suite needs, and builds the server and every client of [`COMMIT`] in [`previous_release`].
///
/// # Errors
/// When a tool is missing, the clone lacks that commit, or a build fails.
pub(crate) fn prepare() -> Result<()> {
    PYTHON.require()?;
    web::prepare_tests()?;
    boards()?;

    let sources = previous_release();
    let stamp = sources.join("COMMIT");
    if !fs::read_to_string(&stamp).is_ok_and(|extracted| extracted == COMMIT) {
        extract(&sources)?;
        fs::write(stamp, COMMIT)?;
    }

    // In our own target directory, its programs would replace ours, which have the same names.
    let target = sources.join("target");
    let mut programs = cargo_in(&sources, &target);
    programs.args(["build", "--locked", "--workspace", "--bin=node", "--bin=chat", "--bin=client-fltk"]);
    step(&format!("previous release, commit {COMMIT}"), &mut programs)?;
    // Browsers never replace a page by an older build. Outside its repository, this one would be dated today.
    let mut page = cargo_in(&sources, &target);
    step("its browser client", page.args(["xtask", "web"]).env("SOURCE_DATE_EPOCH", commit_time()?))?;
    let mut sensor = cargo_in(&sources.join(FIRMWARE), &target.join("firmware"));
    step("its sensor", cross_compile(sensor.args(["build", "--release"]), EMULATED).args(SENSOR))
}

/// Upgrades three servers of the previous release under writes, while each of its clients is connected. Also upgrades
/// sites with OpenID Connect and with a certificate from an ACME CA.
///
/// # Errors
/// When a build or the test fails.
pub(crate) fn test_upgrade(page: PageProfile) -> Result<()> {
    web::run_tests(page, &["upgrade.js", "public_site.js"].map(|file| root().join("tests/web/upgrade").join(file)))
}

fn cargo_in(directory: &Path, target_dir: &Path) -> Command {
    let mut command = cargo();
    command.current_dir(directory).env("CARGO_TARGET_DIR", target_dir);
    command
}

/// The time of [`COMMIT`], in seconds since 1970.
fn commit_time() -> Result<String> {
    let time = output(Command::new("git").current_dir(root()).args(["log", "-1", "--format=%ct", COMMIT]))?;
    Ok(time.trim().to_owned())
}

fn extract(directory: &Path) -> Result<()> {
    empty_directory(directory)?;
    let archive = directory.join("sources.tar");
    output(Command::new("git").current_dir(root()).args(["archive", COMMIT, "--output"]).arg(&archive))
        .with_context(|| format!("this clone lacks commit {COMMIT}; fetch it with `git fetch --unshallow`"))?;
    output(Command::new("tar").current_dir(directory).arg("-xf").arg(&archive))?;
    Ok(fs::remove_file(archive)?)
}
