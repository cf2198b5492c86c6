//! The checks of JavaScript. `biome.jsonc` and `tsconfig.json` list the exempt files, so that a new one is checked by
//! default.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::cargo::{in_workspace, root};
use crate::set_up::npm_packages;
use crate::steps::{output, step, timed};

/// The installed packages of `xtask/package.json`.
pub(super) struct Linters {
    programs: PathBuf,
}

/// A part of what `tsc --showConfig` prints.
#[derive(Deserialize)]
struct TypeScriptConfig {
    exclude: Vec<String>,
}

impl Linters {
    pub(super) fn install() -> Result<Self> {
        let directory = root().join("xtask");
        npm_packages(&directory)?;
        Ok(Self { programs: directory.join("node_modules/.bin") })
    }

    pub(super) fn run(&self) -> Result<()> {
        step("Biome", self.tool("biome").args(["check", "--error-on-warnings"]))?;
        timed("tsc", || self.check_types())
    }

    /// tsc also checks an excluded file if another imports it, so this drops the errors in those.
    fn check_types(&self) -> Result<()> {
        let config: TypeScriptConfig = serde_json::from_str(&output(self.tool("tsc").arg("--showConfig"))?)?;
        let checked = self.tool("tsc").args(["--pretty", "false"]).output().context("cannot run tsc")?;
        let report = String::from_utf8_lossy(&checked.stdout);
        let has_crashed = !checked.status.success() && report.is_empty();
        ensure!(!has_crashed, "tsc failed ({}): {}", checked.status, String::from_utf8_lossy(&checked.stderr));

        let errors = without_errors_in(&config.exclude, &report);
        ensure!(errors.is_empty(), "tsc found errors:\n{}", errors.join("\n"));
        Ok(())
    }

    fn tool(&self, name: &str) -> Command {
        in_workspace(Command::new(self.programs.join(name)))
    }
}

/// The lines of a report of tsc that are not about one of `files`. An error starts with `PATH(LINE,COLUMN)`, and its
/// further lines are indented.
fn without_errors_in<'r>(files: &[String], report: &'r str) -> Vec<&'r str> {
    let mut kept = Vec::new();
    let mut is_exempt = false;
    for line in report.lines() {
        if !line.starts_with(' ') {
            is_exempt = line.split_once('(').is_some_and(|(path, _)| files.iter().any(|file| file == path));
        }
        if !is_exempt {
            kept.push(line);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drops_only_the_type_errors_in_exempt_files() {
        let report = [
            "web/old.js(1,2): error TS2345: Wrong argument.",
            "  Its reason.",
            "new/web/old.js(3,4): error TS2322: Wrong type.",
            "  Another reason.",
            "web/old.js(5,6): error TS7006: No type.",
            "error TS5023: Unknown compiler option.",
        ];
        let text = report.join("\n");
        assert_eq!(without_errors_in(&["web/old.js".into()], &text), [report[2], report[3], report[5]]);
    }
}
