//! Starts, signals and stops a node process, and captures its output.

use std::fs::{self, File, OpenOptions};
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process};

use crate::child::spawn;
use crate::wait::wait_for;

/// Address and code with which a new node joins a cluster.
pub struct Join {
    /// Address of a member of the cluster.
    pub peer: String,
    /// Join code, valid once.
    pub code: String,
}

impl Join {
    /// Makes the command join the cluster. The code goes in an environment variable, because arguments are visible to
    /// every user of the machine.
    pub fn prepare(&self, command: &mut Command) {
        command.args(["--peers", &self.peer]).env("SAMIRA_JOIN_CODE", &self.code);
    }
}

/// File with everything that the node in `data_dir` prints.
pub fn log_path(data_dir: &Path) -> PathBuf {
    data_dir.join("node.log")
}

/// The ready line of a node that was just started.
pub struct Ready(Receiver<String>);

impl Ready {
    /// Returns the line once the node serves clients, or `None` after `timeout` or when the node has ended.
    pub fn line(&self, timeout: Duration) -> Option<String> {
        self.0.recv_timeout(timeout).ok()
    }
}

/// The process of a node, which may end and be started again.
#[derive(Debug, Default)]
pub struct Process(Mutex<Option<Child>>);

impl Process {
    fn child(&self) -> MutexGuard<'_, Option<Child>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a node and returns at once. What it prints goes to the log in `data_dir`. If its standard output is a
    /// terminal, `screen` is the other side of it; otherwise the output is a pipe.
    ///
    /// # Errors
    /// When the program cannot be run, or the directory cannot be written.
    ///
    /// # Panics
    /// When the node runs already.
    pub fn start(&self, command: &mut Command, data_dir: &Path, screen: Option<File>) -> Result<Ready> {
        let mut process = self.child();
        assert!(process.is_none(), "the node in {} runs already", data_dir.display());
        fs::create_dir_all(data_dir).with_context(|| format!("cannot create {}", data_dir.display()))?;
        let path = log_path(data_dir);
        let open = || OpenOptions::new().create(true).append(true).open(&path);
        let log = open().with_context(|| format!("cannot write {}", path.display()))?;
        if screen.is_none() {
            command.stdout(Stdio::piped());
        }
        let started = spawn(command.stderr(open()?));
        let mut child =
            started.with_context(|| format!("cannot run {}", Path::new(command.get_program()).display()))?;
        let output: Box<dyn Read + Send> = match screen {
            Some(screen) => Box::new(screen),
            None => Box::new(child.stdout.take().expect("stdout was asked for")),
        };
        *process = Some(child);
        let (found, ready) = channel();
        thread::spawn(move || copy(output, log, &found));
        Ok(Ready(ready))
    }

    /// Process id of the node, unless it has been reaped.
    pub fn id(&self) -> Option<u32> {
        self.child().as_ref().map(Child::id)
    }

    /// Reaps the process if it has exited. Returns its status only once.
    pub fn try_exit(&self) -> Option<ExitStatus> {
        let mut process = self.child();
        let status = process.as_mut()?.try_wait().expect("it is our child")?;
        *process = None;
        Some(status)
    }

    /// Sends a signal to the process, and returns whether there is one.
    pub fn signal(&self, signal: Signal) -> bool {
        let process = self.child();
        let Some(child) = process.as_ref() else { return false };
        // A child's pid cannot be reused until the child is reaped.
        kill_process(Pid::from_child(child), signal).expect("it is our child");
        true
    }

    /// Sends a signal and waits until the process has ended. Returns `None` if there is no process, or if it still runs
    /// after `timeout`.
    pub fn stop(&self, signal: Signal, timeout: Duration) -> Option<ExitStatus> {
        // A frozen process handles most signals only after it continues.
        let sent = self.signal(signal) && self.signal(Signal::CONT);
        sent.then(|| wait_for(timeout, || self.try_exit())).flatten()
    }

    /// Kills the process, if there is one, and waits until it has ended.
    pub fn kill(&self) {
        if let Some(mut child) = self.child().take() {
            // An error means that the process has ended already. SIGKILL ends frozen processes as well.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Copies the output of a node to its log, and reports the ready line.
fn copy(output: impl Read, mut log: File, ready: &Sender<String>) {
    for line in BufReader::new(output).split(b'\n') {
        let Ok(mut line) = line else { return };
        // Lines on a terminal end with CR LF.
        if line.ends_with(b"\r") {
            line.pop();
        }
        if line.starts_with(b"ready ") {
            // The receiver is gone if the start was given up.
            let _ = ready.send(String::from_utf8_lossy(&line).into_owned());
        }
        line.push(b'\n');
        // If the disk is full, the output is dropped. Otherwise the pipe would fill up and stop the node.
        let _ = log.write_all(&line);
    }
}
