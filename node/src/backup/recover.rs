//! Disaster recovery: turns one server into a single-node cluster after the permanent loss of a majority.
//!
//! The server keeps its id, and its CA if it has the key, so client links stay valid. It rejects the former members,
//! and probes them for a fork; see [`node_consensus::raft::monitor::forks`].

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_base::env::{Clock, Entropy};
use node_base::tunables::APPLY_BYTES_MAX;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError, Names};
use node_consensus::trust::ca::Ca;
use node_storage::fault::FaultLatch;
use node_storage::machine::snapshot::finish_received;
use node_storage::machine::state::StateDb;
use node_storage::raft_log::entry::LogPayload;
use node_storage::raft_log::log_store::{LogStore, Value};
use serde::{Deserialize, Serialize};
use wire::replication::decode;
use wire::replication::entry::{LogId, Member, Membership};

use super::takeover::{self, Successor};
use super::{BackupError, Takeover, chown_to_directory_owner, files, names, open_data_dir};

/// What a stopped server holds. The best one to recover has the highest term, and among those the highest index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryPlan {
    /// Name of the server.
    pub name: String,
    /// Name of its cluster.
    pub cluster: String,
    /// Id of its cluster.
    pub cluster_id: String,
    /// Term of the last entry.
    pub term: u64,
    /// Index of the last entry.
    pub index: u64,
    /// Time of the newest message in the state, in milliseconds since 1970, UTC.
    pub newest_message_ms: Option<u64>,
    /// Hash of the state, hexadecimal, at [`RecoveryPlan::applied`].
    pub state_hash: String,
    /// Index of the last entry in the state. A recovery applies the rest of the log first.
    pub applied: Option<u64>,
    /// Names of the members.
    pub members: Vec<String>,
    /// Number of attached files that the state lists, and that this server lacks.
    pub files_missing: u64,
    /// Whether this server was recovered and has not started since. Its term is then new, and not comparable.
    pub recovered: bool,
    /// Data directory of the server.
    pub data_dir: PathBuf,
}

/// Result of a recovery.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovered {
    /// Name of the server.
    pub name: String,
    /// Data directory of the server.
    pub data_dir: PathBuf,
    /// Names of the members that were removed.
    pub removed: Vec<String>,
    /// Whether the cluster keeps its CA, so that client links stay valid.
    #[serde(rename = "same_authority")]
    pub same_ca: bool,
}

struct Survivor {
    data: DataDir,
    identity: Identity,
    log: LogStore,
    state: StateDb,
}

impl Survivor {
    /// Opens the directory of a stopped server. With `trusted`, a log that lacks entries is accepted as it is.
    fn open(directory: &Path, trusted: bool) -> Result<Survivor, BackupError> {
        let (data, identity) = lock(directory)?;
        let log_path = data.file("log.db");
        let state_path = data.file("state.db");
        let damaged = |error: node_storage::fault::Damage| BackupError::Log(error.into());
        node_storage::check_files(&log_path, &state_path).map_err(damaged)?;
        let log = LogStore::open_as(&log_path, FaultLatch::default(), trusted, Clock::system(), Entropy::system())?;
        let mut state = StateDb::open(&state_path)?;
        finish_received(&mut state, &state_path, &log)?;
        let purged = log.get(Value::Purged).map_err(BackupError::file(&log_path))?;
        let purged = purged.and_then(|bytes| decode::<LogId>(&bytes).ok()).map(|purged| purged.index);
        node_storage::check_positions(&state_path, state.applied(), purged).map_err(damaged)?;
        Ok(Survivor { data, identity, log, state })
    }

    /// Last entry in the log, or in the state if the log is empty.
    fn end(&self) -> Result<Option<LogId>, BackupError> {
        let last = self.log.last().map_err(BackupError::file(self.data.file("log.db")))?;
        Ok(last.map(|entry| entry.log_id).max(self.state.applied()))
    }

    /// Newest membership, which may be in an entry that is not applied yet.
    fn membership(&self) -> Result<Membership, BackupError> {
        let mut membership = self.state.membership().1;
        let mut next = self.state.applied().map_or(0, |applied| applied.index + 1);
        loop {
            let read = self.log.read(next..u64::MAX, APPLY_BYTES_MAX);
            let (entries, _) = read.map_err(BackupError::file(self.data.file("log.db")))?;
            let Some(last) = entries.last() else { return Ok(membership) };
            next = last.log_id.index + 1;
            for entry in entries {
                if let LogPayload::Membership(newer) = entry.payload {
                    membership = newer;
                }
            }
        }
    }
}

/// Locks the directory of a stopped server, and reads its identity.
fn lock(directory: &Path) -> Result<(DataDir, Identity), BackupError> {
    // A missing directory would otherwise be made.
    let path = directory.join("node.json");
    let nobody = || IdentityError::Nobody { path: directory.to_owned() };
    if !path.try_exists().map_err(|source| IdentityError::File { path, source })? {
        return Err(nobody().into());
    }
    let data = open_data_dir(directory)?;
    let identity = data.identity()?.ok_or_else(nobody)?;
    Ok((data, identity))
}

/// Checks that a directory holds a stopped server, without opening its databases.
///
/// # Errors
/// [`BackupError`] if there is no server, or if it runs.
pub fn check_stopped(directory: &Path) -> Result<(), BackupError> {
    lock(directory).map(drop)
}

/// Describes what the stopped server in a directory holds. Its files are opened as at a start.
///
/// # Errors
/// [`BackupError`] if there is no server, if it runs, or if its data is damaged.
pub fn plan(directory: &Path) -> Result<RecoveryPlan, BackupError> {
    let survivor = Survivor::open(directory, false)?;
    let end = survivor.end()?;
    let Survivor { data, identity, state, .. } = survivor;
    Ok(RecoveryPlan {
        name: identity.name,
        cluster: identity.cluster_name,
        cluster_id: identity.cluster_id,
        term: end.map_or(0, |end| end.term),
        index: end.map_or(0, |end| end.index),
        newest_message_ms: state.newest_message_ms()?,
        state_hash: HEXLOWER.encode(&state.state_hash()),
        applied: state.applied().map(|applied| applied.index),
        members: names(&state.membership().1.nodes),
        files_missing: files::count_missing(data.path())?,
        recovered: identity.recovered,
        data_dir: data.path().to_owned(),
    })
}

/// Makes the stopped server in a directory the only member of its cluster.
///
/// The whole log is applied, also entries that no majority may have had: a lost server may have answered a client after
/// one of them. Nothing is changed unless `approve` agrees.
///
/// # Errors
/// [`BackupError`] if there is no server, if it runs, if its data is damaged or stale, or with the error of `approve`.
pub fn recover<E: std::error::Error + Send + Sync + 'static>(
    directory: &Path,
    trust_data: bool,
    approve: impl FnOnce(&Takeover) -> Result<(), E>,
) -> Result<Recovered, BackupError> {
    // Opening a trusted log resets its end marker. A declined recovery must leave that rollback guard in place.
    let mark_path = directory.join("log.mark");
    let mark = std::fs::read(&mark_path).ok().filter(|_| trust_data);
    let survivor = Survivor::open(directory, trust_data)?;
    if !trust_data {
        survivor.data.refuse_stale(&survivor.identity)?;
    }
    let takeover = Takeover {
        cluster: survivor.identity.cluster_name.clone(),
        cluster_id: survivor.identity.cluster_id.clone(),
        membership: survivor.membership()?,
        survivor: Some(survivor.identity.node),
        index: survivor.end()?.map_or(0, |end| end.index),
        complete_until_ms: survivor.state.newest_message_ms()?,
        files_missing: files::count_missing(survivor.data.path())?,
    };
    if let Err(reason) = approve(&takeover) {
        mark.map(|mark| std::fs::write(&mark_path, mark)).transpose().map_err(BackupError::file(&mark_path))?;
        return Err(BackupError::Declined(reason.into()));
    }
    let Survivor { data, mut identity, log, mut state } = survivor;
    // Stored first: after a crash in between, the former members would be refused as if a majority had removed them.
    identity.superseded.extend(takeover::remember_former(&data, &takeover.membership.nodes, identity.node)?);
    data.keep(&identity)?;
    data.finish_ca_rotation()?;
    loop {
        let next = state.applied().map_or(0, |applied| applied.index + 1);
        let (entries, _) = log.read(next..u64::MAX, APPLY_BYTES_MAX).map_err(BackupError::file(data.file("log.db")))?;
        let Some(first) = entries.first() else { break };
        if first.log_id.index != next {
            return Err(BackupError::file(data.file("log.db"))(log.entry_missing(next)));
        }
        state.apply(entries.iter().map(node_storage::raft_log::entry::LogEntry::as_wire))?;
    }
    // A server that has never voted does not keep the key, and one that was removed has deleted it.
    let new = data.ca()?.is_none().then(|| Ca::generate(&identity.cluster_id)).transpose()?;
    let successor = Successor {
        member: Member { id: identity.node, address: identity.address.clone(), name: identity.name.clone() },
        key: data.key()?,
        ca: new.as_ref().map(Ca::certificate),
    };
    data.revoke_cross_signatures()?;
    let removed = takeover::begin(&mut state, &log, &successor)?;
    let mut former_pins = identity.former_pins.clone();
    if let Some(new) = &new {
        former_pins.push(data.pin()?.to_string());
        let names = Names {
            node: &identity.name,
            cluster: &identity.cluster_name,
            address: identity.address.clone(),
            advertise: identity.advertise.clone(),
        };
        data.certify(names, &identity.cluster_id, new, Some((identity.node, data.key_pair("node.key")?)))?;
    }
    let known_peers = BTreeMap::new();
    let removed_by = None;
    data.keep(&Identity { known_peers, removed_by, former_pins, recovered: true, stale: None, ..identity.clone() })?;
    chown_to_directory_owner(data.path())?;
    Ok(Recovered {
        name: identity.name,
        data_dir: data.path().to_owned(),
        removed: names(&removed),
        same_ca: new.is_none(),
    })
}
