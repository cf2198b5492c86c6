//! A node of the local cluster as a child process.

use std::fs;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use rig::admin::{self, Status};
use rig::child::die_with_parent;
use rig::node::{Join, Process, Ready, log_path};
use rig::wait::now;
use rustix::process::Signal;

use crate::{steps, web};

/// Time limit from a node's start until it serves clients. A node that joins has to fetch the whole state.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// Number of log lines that are shown when a node fails to start.
const LOG_TAIL_LINES: usize = 15;

/// Time limit for a clean stop, after which the node is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// A node: its address and directory, and its process while it runs.
pub(super) struct Node {
    pub(super) name: String,
    pub(super) address: String,
    pub(super) data_dir: PathBuf,
    binary: PathBuf,
    pub(super) process: Process,
    /// Reason why the node has no process.
    pub(super) ended: Option<String>,
    /// Latest status, or `None` if the last request got no answer.
    pub(super) status: Option<Status>,
}

impl Node {
    pub(super) fn new(binary: &Path, cluster_dir: &Path, number: u16, port: u16) -> Self {
        let name = format!("node{number}");
        Self {
            address: format!("127.0.0.1:{port}"),
            data_dir: cluster_dir.join(&name),
            binary: binary.to_owned(),
            name,
            process: Process::default(),
            ended: None,
            status: None,
        }
    }

    /// Address of the browser client. On loopback it needs no certificate.
    pub(super) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Whether the node has been part of a cluster before.
    pub(super) fn has_data(&self) -> bool {
        self.data_dir.join("log.db").exists()
    }

    pub(super) fn pid(&self) -> Option<u32> {
        self.process.id()
    }

    /// Command line that starts the node again by hand.
    pub(super) fn command_line(&self) -> String {
        let quote = |path: &Path| {
            let text = path.display().to_string();
            if text.contains(|c: char| c.is_whitespace() || c == '\'') {
                format!("'{}'", text.replace('\'', r"'\''"))
            } else {
                text
            }
        };
        format!(
            "{} --listen {} --data-dir {} --name {} --web-files {}",
            quote(&self.binary),
            self.address,
            quote(&self.data_dir),
            self.name,
            quote(&web::files())
        )
    }

    /// Starts the process. The kernel ends it together with this one.
    ///
    /// # Errors
    /// When the process cannot be started, or its directory cannot be written.
    pub(super) fn start(&mut self, join: Option<&Join>) -> Result<Ready> {
        let mut command = Command::new(&self.binary);
        command.args(["--listen", &self.address, "--name", &self.name]).arg("--data-dir").arg(&self.data_dir);
        command.arg("--web-files").arg(web::files());
        // A trial cluster is thrown away.
        command.args(["--backup-dir", "off"]);
        // Variables from the shell must not change the cluster that this command defines.
        command.env_remove("SAMIRA_JOIN_CODE").env_remove("SAMIRA_PEERS");
        if let Some(join) = join {
            join.prepare(&mut command);
        }
        // With a process group of its own the node gets no Ctrl-C from the terminal. This process gets it, and stops the
        // nodes in order.
        command.stdin(Stdio::null()).process_group(0);
        die_with_parent(&mut command);
        let ready = self.process.start(&mut command, &self.data_dir, None)?;
        self.ended = None;
        self.status = None;
        Ok(ready)
    }

    /// Waits until the node serves clients.
    ///
    /// # Errors
    /// When the node ends, takes too long, or `stopping` returns true. The error contains the last lines of the log.
    pub(super) fn wait_ready(&mut self, ready: &Ready, mut stopping: impl FnMut() -> bool) -> Result<()> {
        let deadline = now() + READY_TIMEOUT;
        loop {
            match ready.line(Duration::from_millis(50)) {
                Some(_) => return Ok(()),
                None if stopping() => bail!("interrupted"),
                None if self.reap() => bail!(
                    "{} did not start: {}\n{}",
                    self.name,
                    self.ended.as_deref().unwrap_or_default(),
                    self.log_tail()
                ),
                None if now() > deadline => {
                    bail!("{} is not ready after {READY_TIMEOUT:?}\n{}", self.name, self.log_tail())
                }
                None => {}
            }
        }
    }

    fn log_tail(&self) -> String {
        let path = log_path(&self.data_dir);
        let log = fs::read(&path).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<_> = log.lines().rev().take(LOG_TAIL_LINES).collect();
        let tail: Vec<_> = lines.into_iter().rev().map(|line| format!("  | {line}")).collect();
        format!("{}\n  the whole log: {}", tail.join("\n"), path.display())
    }

    /// Returns a link that creates the first administrator.
    pub(super) fn invite_administrator(&self) -> Result<String> {
        let mut invite = Command::new(&self.binary);
        invite.args(["invite", "create", "--admin", "--json", "--data-dir"]).arg(&self.data_dir);
        let invitation: serde_json::Value = serde_json::from_str(&steps::output(&mut invite)?)?;
        Ok(invitation["link"].as_str().context("the invitation has no link")?.to_owned())
    }

    /// Requests the status of the node.
    pub(super) fn refresh(&mut self, timeout: Duration) {
        self.status = self.pid().and_then(|_| admin::status(&self.data_dir, timeout).ok());
    }

    /// Notices the end of the process. Returns true only once for each end.
    pub(super) fn reap(&mut self) -> bool {
        let Some(status) = self.process.try_exit() else { return false };
        self.status = None;
        self.ended = Some(describe(status));
        true
    }

    /// Stops the process cleanly if there is one, and kills it if that takes too long.
    pub(super) fn stop(&self) {
        if self.pid().is_some() && self.process.stop(Signal::TERM, STOP_TIMEOUT).is_none() {
            println!("{} did not stop within {STOP_TIMEOUT:?} and was killed", self.name);
            self.process.kill();
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.process.kill();
    }
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit code {code}"),
        (None, Some(signal)) => format!("signal {signal}"),
        (None, None) => "ended".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_can_be_pasted_into_a_shell() {
        let node = Node::new(Path::new("/t/node"), Path::new("/d/it's here"), 2, 5556);
        let expected = r"/t/node --listen 127.0.0.1:5556 --data-dir '/d/it'\''s here/node2' --name node2 --web-files ";
        assert_eq!(node.command_line().split_inclusive("--web-files ").next(), Some(expected));
    }
}
