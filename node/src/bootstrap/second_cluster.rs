//! Stops a server that has created a cluster at the address of another cluster's member.
//!
//! That happens when the first server starts in another working directory, where it finds no `samira-data`. Its former
//! peers keep dialling it, and name their cluster in the handshake. Nothing proves that name, so it stops only a cluster that
//! has little to lose: otherwise anybody could stop a working site.

use std::collections::{BTreeSet, VecDeque};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fmt, fs};

use node_base::env::Clock;
use node_consensus::cluster::export;
use node_consensus::cluster::identity::{ADMIN_SOCKET, Identity};
use node_consensus::raft::Consensus;
use node_consensus::trust::chains::Chains;
use node_storage::query::StateReader;

use crate::config::resolved::DATA_DIR_DEFAULT;
use crate::os::service;
use crate::os::terminal::shell_word;

/// Time after its creation in which a cluster stops even if it has accounts. After a power cut, the other servers may come
/// back only when somebody has followed the welcome.
const NEW_FOR: Duration = Duration::from_secs(60 * 60);

/// Most directories that are searched for the real data directory.
const SEARCHED_MAX: usize = 5000;

/// This server has created a cluster where members of another one expect theirs.
#[derive(Debug, thiserror::Error)]
pub struct SecondCluster {
    /// Id of the other cluster.
    other: String,
    /// The data directory of the new cluster.
    directory: PathBuf,
    /// A data directory of the other cluster on this machine.
    found: Option<PathBuf>,
}

impl fmt::Display for SecondCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SecondCluster { other, directory, found } = self;
        let directory = directory.display();
        write!(
            f,
            "this server stops, because servers of the cluster {other} expect one of theirs at this address, and {directory} \
             holds a new cluster. "
        )?;
        match found {
            Some(found) => {
                let found = shell_word(&found.display().to_string());
                write!(f, "That server's data is in {found}: start again with --data-dir {found}")?;
            }
            None => f.write_str(
                "That server's data may be in `samira-data` of the directory in which it was started before, or on a disk \
                 that is not mounted: start again there, or with --data-dir",
            )?,
        }
        write!(
            f,
            ". Move {directory} and its backups away, and disregard any passphrase or link that it has printed. If you do \
             want a new cluster here, stop the old servers first"
        )
    }
}

/// Waits until it turns out that this server, whose data is in `data`, has created a second cluster. It may never return.
pub async fn detect(
    clock: Clock,
    consensus: &Consensus,
    chains: &Chains,
    identity: &Identity,
    data: &Path,
) -> SecondCluster {
    let started = clock.now();
    let mut dialled_as = chains.dialled_as();
    while identity.bootstrapped && dialled_as.changed().await.is_ok() && consensus.leadership.members().len() == 1 {
        let Some(dialled) = dialled_as.borrow_and_update().clone() else { continue };
        let is_new = !identity.begun && clock.now() - started < NEW_FOR;
        if !is_new && !matches!(consensus.queries.run(|reader| reader.has_accounts()).await, Ok(false)) {
            break;
        }

        let other = dialled.cluster_id.clone();
        let searching = tokio::task::spawn_blocking(move || search(|_, found| found.cluster_id == dialled.cluster_id));
        let found = searching.await.unwrap_or_default().into_iter().next();
        let directory = std::path::absolute(data).unwrap_or_else(|_| data.to_owned());
        return SecondCluster { other, directory, found };
    }
    std::future::pending().await
}

/// Finds the stopped servers with accounts that have run at this `address` from other working directories. Nobody dials a
/// single server, so this has to be asked before a cluster is created.
pub(super) fn started_elsewhere(address: &str) -> Vec<PathBuf> {
    let has_accounts = |directory: &Path| {
        StateReader::open(&directory.join("state.db")).is_ok_and(|state| state.has_accounts().unwrap_or(true))
    };
    // A directory that an operator has renamed is meant to be out of the way.
    search(|directory, found| {
        directory.ends_with(DATA_DIR_DEFAULT) && found.address == address && has_accounts(directory)
    })
}

/// The directories in which an operator has probably started the server before, or below them.
fn likely_places() -> Vec<PathBuf> {
    let parent = |path: PathBuf| Some(path.parent()?.to_owned());
    let of_program = env::current_exe().ok().and_then(parent);
    let working = env::current_dir().ok();
    let above = working.clone().and_then(parent);
    [working, above, of_program, env::home_dir(), Some(service::DATA_DIR.into())].into_iter().flatten().collect()
}

/// Searches breadth first for the data directories of members that are stopped.
fn search(is_wanted: impl Fn(&Path, &Identity) -> bool) -> Vec<PathBuf> {
    let mut pending = VecDeque::from(likely_places());
    // Some of those places lie in others.
    let mut visited = BTreeSet::new();
    let mut found = Vec::new();
    while visited.len() < SEARCHED_MAX
        && let Some(directory) = pending.pop_front()
    {
        if !visited.insert(directory.clone()) {
            continue;
        }
        if let Ok(identity) = export::identity(&directory) {
            if identity.removed_by.is_none() && !is_in_use(&directory) && is_wanted(&directory, &identity) {
                found.push(directory);
            }
            continue;
        }
        let entries = fs::read_dir(&directory).into_iter().flatten().flatten();
        let subdirectories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        let room = SEARCHED_MAX.saturating_sub(pending.len());
        pending.extend(subdirectories.map(|entry| entry.path()).take(room));
    }
    found
}

/// Whether a server runs in a data directory. It is then another member on this machine.
fn is_in_use(directory: &Path) -> bool {
    UnixStream::connect(directory.join(ADMIN_SOCKET)).is_ok()
}
