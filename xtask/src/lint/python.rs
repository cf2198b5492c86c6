//! The checks of Python code. `ruff.toml` and `mypy.ini` select the files, so that a new one is checked by default.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use crate::cargo::in_workspace;
use crate::set_up::{BOT_PACKAGE, pip_install, python, try_conda_version};
use crate::steps::step;

const TOOLS: [&str; 3] = ["ruff==0.17.9", "mypy==2.5.0", "vermin==1.9.3"];

/// The oldest Python that the package for bots supports. mypy cannot check for it.
const OLDEST: &str = "3.9";

/// The tests of that package that need no cluster.
const OFFLINE_TESTS: &str = "tests/python/bots/test_offline.py";

/// The installed interpreters.
pub(super) struct Linters {
    /// That of the environment with [`TOOLS`].
    tools: PathBuf,
    /// Python [`OLDEST`], if this machine has conda.
    oldest: Option<PathBuf>,
}

impl Linters {
    pub(super) fn install() -> Result<Self> {
        Ok(Self { tools: python(&TOOLS)?, oldest: try_conda_version("python", OLDEST) })
    }

    pub(super) fn run(&self) -> Result<()> {
        step("format of Python", self.tool("ruff").args(["format", "--check", "--no-cache"]))?;
        step("ruff", self.tool("ruff").args(["check", "--no-cache"]))?;
        step("mypy", &mut self.tool("mypy"))?;
        self.check_oldest()
    }

    /// ruff finds newer syntax, and vermin newer parts of the standard library. Only the interpreter finds newer
    /// operations on types, such as an alias for `int | None`.
    fn check_oldest(&self) -> Result<()> {
        let mut vermin = self.tool("vermin");
        vermin.args(["--no-tips", "--violations", &format!("--target={OLDEST}-"), BOT_PACKAGE]);
        step(&format!("standard library of Python {OLDEST}"), &mut vermin)?;

        let Some(interpreter) = &self.oldest else {
            println!("   the package for bots is not run on Python {OLDEST}, because conda could not install that");
            return Ok(());
        };
        pip_install(interpreter, &[BOT_PACKAGE])?;
        let mut tests = in_workspace(Command::new(interpreter));
        step(&format!("bots on Python {OLDEST}"), tests.args(["-B", OFFLINE_TESTS]))
    }

    fn tool(&self, name: &str) -> Command {
        in_workspace(Command::new(self.tools.with_file_name(name)))
    }
}
