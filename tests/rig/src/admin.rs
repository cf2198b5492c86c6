//! Client for a node's admin socket, which carries one JSON object per line in both directions.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde_json::{Value, json};

/// Status of a node.
#[derive(Debug, Clone, Deserialize)]
pub struct Status {
    /// Raft role: `leader`, `follower`, `learner` or `candidate`.
    pub role: String,
    /// Current Raft term.
    pub term: u64,
    /// Name of the leader, if this node knows one.
    pub leader: Option<String>,
    /// Index of the newest log entry.
    pub last_log: Option<u64>,
    /// Index of the newest committed entry.
    pub committed: Option<u64>,
    /// Index of the newest applied entry.
    pub applied: Option<u64>,
    /// Chained hash over all applied entries.
    pub state_hash: String,
    /// All nodes of the cluster.
    pub members: Vec<Member>,
    /// Number of client connections.
    pub clients: u64,
    /// Link that clients use to find and verify the cluster.
    pub client_link: String,
    /// Whether the cluster has no administrator yet.
    #[serde(default)]
    pub needs_administrator: bool,
    /// Servers whose history has diverged from this node's.
    #[serde(default)]
    pub forks: Vec<Value>,
}

impl Status {
    /// Whether a learner has the address or name of a voter. Until it replaces that voter, the dead voter still counts
    /// towards the quorum.
    pub fn has_pending_replacement(&self) -> bool {
        let (voters, learners): (Vec<&Member>, Vec<_>) = self.members.iter().partition(|member| member.voter);
        learners.iter().any(|new| voters.iter().any(|old| old.address == new.address || old.name == new.name))
    }
}

/// A node in the list of members.
#[derive(Debug, Clone, Deserialize)]
pub struct Member {
    /// Name of the node.
    pub name: String,
    /// Host and port at which the others reach it.
    pub address: String,
    /// Whether the node votes.
    pub voter: bool,
}

/// Asks the node in `data_dir` for its status.
///
/// # Errors
/// When the node does not answer within `timeout`.
pub fn status(data_dir: &Path, timeout: Duration) -> Result<Status> {
    let answer = ask(data_dir, &json!({ "command": "status" }), timeout)?;
    serde_json::from_value(answer).context("unexpected answer")
}

/// Asks the node in `data_dir` for a new join code.
///
/// # Errors
/// When the node does not answer within `timeout`, or the cluster cannot commit a code.
pub fn join_code(data_dir: &Path, timeout: Duration) -> Result<String> {
    let answer = ask(data_dir, &json!({ "command": "join-code" }), timeout)?;
    Ok(answer["code"].as_str().context("unexpected answer")?.into())
}

/// Sends a request to the node in `data_dir`, and returns its answer.
///
/// # Errors
/// When the node does not answer within `timeout`, or answers with an error.
pub fn ask(data_dir: &Path, request: &Value, timeout: Duration) -> Result<Value> {
    let mut socket = UnixStream::connect(data_dir.join("admin.sock")).context("no admin socket")?;
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))?;
    writeln!(socket, "{request}")?;
    let mut line = String::new();
    BufReader::new(socket).read_line(&mut line).context("no answer")?;
    let answer: Value = serde_json::from_str(&line).context("the answer is not JSON")?;
    match answer["error"].as_str() {
        Some(error) => bail!("{error}"),
        None => Ok(answer),
    }
}
