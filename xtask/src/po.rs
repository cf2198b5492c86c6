//! `cargo xtask po`: runs the tool in `xtask/po`. That is a crate of its own, so that no other command waits for its build.

use std::ffi::OsStr;

use anyhow::Result;

use crate::cargo::{cargo, target_dir};
use crate::steps::step;
use crate::system::GETTEXT;

pub(crate) fn run(args: &[impl AsRef<OsStr>]) -> Result<()> {
    GETTEXT.require()?;
    step("translations", cargo().args(["run", "--quiet", "--package", "po", "--"]).args(args))
}

/// Writes the generated languages to `target/po`, for the browser tests.
pub(crate) fn write_pseudo_languages() -> Result<()> {
    run(&[OsStr::new("--pseudo"), target_dir().join("po").as_os_str()])
}
