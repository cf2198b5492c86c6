//! Builds the browser client while the nodes run. They serve it as soon as its files appear.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result};
use rig::child::die_with_parent;
use rig::wait::now;

/// A running `cargo xtask web`, which ends with this process. Its output goes to a log, because it would disturb the table.
pub(super) struct PageBuild {
    child: Child,
    log: PathBuf,
    started: Instant,
}

impl PageBuild {
    pub(super) fn start(data_dir: &Path) -> Result<Self> {
        let log = data_dir.join("web-build.log");
        let file = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("web").stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        die_with_parent(&mut command);
        Ok(Self { child: command.spawn().context("cannot run cargo xtask web")?, log, started: now() })
    }

    /// A line that says what the build is doing.
    pub(super) fn progress(&self) -> String {
        format!("Building the browser client, {} s: {}", self.started.elapsed().as_secs(), self.last_line())
    }

    /// The text to print once the build has ended. `url` is that of a node.
    pub(super) fn outcome(&mut self, url: &str) -> Result<Option<String>> {
        let Some(status) = self.child.try_wait()? else { return Ok(None) };
        Ok(Some(if status.success() {
            format!("The browser client is ready: {url}")
        } else {
            let (error, log) = (self.last_line(), self.log.display());
            format!(
                "The browser client could not be built; the other clients work without it.\n  {error}\n  the whole log: {log}"
            )
        }))
    }

    fn last_line(&self) -> String {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        log.trim_end().lines().last().unwrap_or_default().trim().to_owned()
    }
}
