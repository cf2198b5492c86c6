//! Erases the messages in the directories that a rejoin has set aside, because no later deletion reaches them.
//!
//! The directories themselves stay. Their number tells how often this machine has lost its data.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use node_base::tunables::tunables;
use node_consensus::raft::Consensus;
use tokio::task::spawn_blocking;

/// Name prefix of the directories with the old files. The id of the old node follows.
pub(super) const LOST: &str = "lost-";

/// Name prefixes of the files that hold messages, or a key of the cluster's CA.
const SENSITIVE_FILES: [&str; 7] =
    ["state.db", "log.db", "search.db", "received.", "ca.key", "next-ca.key", "offered-ca.key"];

/// Running time in which an operator can look at the files. Deleted text must be gone within 24 hours.
const KEPT_MINUTES: u64 = 12 * 60;

/// File in each directory that counts that time. The date is of no use, because a machine that has lost its data may have
/// lost its clock too.
const AGE: &str = "minutes-kept";

/// Minutes between two updates of that file.
const STEP_MINUTES: u64 = 10;

/// The directories in the data directory `data` that hold the files of former identities.
pub(super) fn directories(data: &Path) -> Vec<PathBuf> {
    starting_with(data, &[LOST])
}

/// Erases the sensitive files of each directory after [`KEPT_MINUTES`], and returns when there are none left.
pub async fn erase_when_due(consensus: Arc<Consensus>, data: PathBuf) {
    let mut pending = directories(&data);
    pending.retain(|directory| !starting_with(directory, &SENSITIVE_FILES).is_empty());
    join_all(pending.into_iter().map(|directory| erase_later(&consensus, directory))).await;
}

async fn erase_later(consensus: &Consensus, directory: PathBuf) {
    let counted = fs::read_to_string(directory.join(AGE)).unwrap_or_default();
    let mut minutes: u64 = counted.parse().unwrap_or(0);
    while minutes < KEPT_MINUTES {
        tokio::time::sleep(Duration::from_mins(STEP_MINUTES)).await;
        minutes += STEP_MINUTES;
        let file = directory.join(AGE);
        // If this fails, the count begins again at the next start.
        let _ = spawn_blocking(move || fs::write(file, minutes.to_string())).await;
    }
    // Until this server votes in a working cluster, the files may be needed for a recovery.
    while !consensus.leadership.votes() || !consensus.is_current().await {
        tokio::time::sleep(Duration::from_millis(tunables().maintenance_poll_ms)).await;
    }

    let shown = directory.display().to_string();
    match spawn_blocking(move || erase(&directory)).await.map_err(io::Error::from).flatten() {
        Ok(()) => tracing::info!(directory = shown, "erased the messages of a former identity"),
        Err(error) => tracing::error!(directory = shown, %error, "cannot erase the messages of a former identity"),
    }
}

fn erase(directory: &Path) -> io::Result<()> {
    for file in starting_with(directory, &SENSITIVE_FILES) {
        // The server may have been given a link to the same file again, so only an operator can delete that.
        if let Ok(target) = fs::read_link(&file) {
            tracing::warn!(file = %target.display(), "this file has old messages: delete it unless the server uses it");
        }
        fs::remove_file(file)?;
    }
    Ok(())
}

fn starting_with(directory: &Path, prefixes: &[&str]) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let matches =
        |entry: &fs::DirEntry| prefixes.iter().any(|prefix| entry.file_name().to_string_lossy().starts_with(prefix));
    entries.filter(matches).map(|entry| entry.path()).collect()
}
