//! Automatic rejoin of a node whose databases are lost or corrupt.
//!
//! Such a node has lost votes and entries that it acknowledged, so it must not take part under its old id. Its key
//! still proves who it was, so it cross-signs the key of a new identity, and the leader accepts that in place of a join
//! code. The new node replaces the old one.
//!
//! The new identity is staged in a subdirectory of the data directory. Nothing else changes until the cluster has
//! admitted it. Then the old files move to `lost-ID/` and the new ones replace them. [`finish`] completes this after a
//! crash.

use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::limits::LOSSES_MAX;
use node_base::task;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError};
use node_consensus::quic::join_client::{JoinError, ca_of_member};
use node_consensus::trust::cross_signature::Purpose;
use node_consensus::trust::fingerprint::Pin;
use node_consensus::trust::join_code::JoinCode;
use node_storage::fault::Damage;
use tokio::task::AbortHandle;
use wire::replication::encode;
use wire::replication::join::JoinRefusal;

use crate::bootstrap::lost::{self, LOST};
use crate::bootstrap::{BootstrapError, JoiningNode, Progress, join};
use crate::config::resolved::Config;
use crate::network::listen::{self, Bound};

/// Directory for the new identity, inside the data directory.
const STAGED: &str = "new";

/// File with the cross-signature that the new identity shows, in that directory.
const SHOWN: &str = "shown-endorsement";

/// File with a description of damage that was found while the node ran.
const DAMAGE: &str = "damage";

/// Name prefixes of all files that belong to an identity. Other files are the operator's.
const IDENTITY_FILES: [&str; 18] = [
    "ca.",
    DAMAGE,
    "endorsed",
    "endorsements",
    "joining.json",
    "log.db",
    "log.mark",
    node_consensus::cluster::member_keys::MEMBER_KEYS,
    "next-",
    "node.crt",
    "node.json",
    "node.key",
    "offered-ca.key",
    "peers.json",
    node_consensus::cluster::addresses::REACHED,
    "received.",
    "search.db",
    "state.db",
];

/// Rejoins the cluster after the data loss described by `why`. Returns the sockets bound to the node's new address.
///
/// Returns `None`, and changes nothing, if there is no cluster to join: the node was alone, was removed, or has lost
/// its identity too.
///
/// Waits without a timeout until a majority without this node answers.
///
/// # Errors
/// The cluster refused the new node, a file cannot be used, or the node has lost its data [`LOSSES_MAX`] times already.
pub async fn rejoin(
    config: &Config,
    entropy: Entropy,
    why: &str,
    report: impl Fn(Progress),
) -> Result<Option<Bound>, BootstrapError> {
    let data = DataDir::open(&config.data_dir, entropy)?;
    // The wrong disk may be mounted.
    let is_expected = |old: &Identity| config.expect_cluster.as_ref().is_none_or(|id| *id == old.cluster_id);
    let old = data.node_json()?.filter(|old| old.removed_by.is_none() && is_expected(old));
    let Some(old) = old else { return Ok(None) };
    let peers: Vec<String> = data.peers()?.into_iter().chain(config.peers.iter().cloned()).collect();
    if peers.is_empty() {
        return Ok(None);
    }
    refuse_too_many_losses(&data)?;
    // Before it admits the new node, the cluster checks that other nodes and clients can connect.
    let Ok(bound) = listen::bind(config.listen) else { return Ok(None) };
    report(Progress::Lost { why: why.to_owned() });
    let staged = DataDir::open(&data.file(STAGED), entropy)?;
    let secret = match fs::read(staged.file(SHOWN)) {
        // The answer to an earlier attempt may have been lost, so the same cross-signature is shown again.
        Ok(shown) => shown,
        Err(_) => {
            let (node, request) = staged.prepare_to_join()?;
            let cross_signature = encode(&data.cross_sign(&old.cluster_id, node, &request, Purpose::Successor)?);
            staged.write(SHOWN, 0o600, &cross_signature)?;
            cross_signature
        }
    };
    let joiner = JoiningNode {
        name: &old.name,
        // The leader knows the old node by its id. Another member may have the same name.
        named: false,
        advertise: config.advertise.as_ref().or(old.advertise.as_ref()),
        peers: &peers,
        expect_cluster: Some(&old.cluster_id),
        code: &JoinCode { pin: data.pin()?, secret },
        retries: true,
    };
    let rejecting = reject_clients(&bound.tcp);
    let mut joined = join(&joiner, &staged, bound.address, &bound.udp, &report).await;
    let mut former_pins = old.former_pins.clone();
    if matches!(joined, Err(BootstrapError::Join(JoinError::WrongCluster(_))))
        && let Some(pin) = rotated_pin(&data, &old, &peers).await?
    {
        former_pins.push(joiner.code.pin.to_string());
        let code = &JoinCode { pin, secret: joiner.code.secret.clone() };
        joined = join(&JoiningNode { code, ..joiner }, &staged, bound.address, &bound.udp, &report).await;
    }
    rejecting.into_iter().for_each(|task| task.abort());
    if let Err(BootstrapError::Refused(_)) = &joined {
        // A cross-signature expires after some minutes, like a join code. The next start makes a new one.
        let _ = fs::remove_file(staged.file(SHOWN));
    }
    let identity = joined.map_err(|error| match error {
        BootstrapError::Refused(JoinRefusal::CodeUnknown | JoinRefusal::Removed) => {
            BootstrapError::Forgotten { directory: data.path().to_owned() }
        }
        BootstrapError::Refused(refusal) => BootstrapError::RejoinRefused(refusal),
        error => error,
    })?;
    former_pins.extend_from_slice(&identity.former_pins);
    staged.keep(&Identity { former_pins, refuses_weak_passphrase: old.refuses_weak_passphrase, ..identity })?;
    drop(staged);
    if let Some(lost_dir) = finish(&data)? {
        report(Progress::Rejoined { lost_dir });
    }
    Ok(Some(bound))
}

/// Pin of the CA after a rotation that this node has missed, from a member whose key it knows without its databases.
async fn rotated_pin(data: &DataDir, old: &Identity, peers: &[String]) -> Result<Option<Pin>, IdentityError> {
    let keys = data.member_keys(old)?;
    let own = data.pin()?;
    let pins = join_all(peers.iter().map(|peer| ca_of_member(peer, own, &keys))).await;
    Ok(pins.into_iter().flatten().find(|pin| *pin != own))
}

/// Records corruption found at run time. The next start then rejoins even if its own check passes, because that check
/// does not read all of a large database.
///
/// # Errors
/// The file cannot be written.
pub fn note_damage(directory: &Path, found: &str) -> io::Result<()> {
    fs::write(directory.join(DAMAGE), found)
}

/// Corruption recorded by [`note_damage`].
pub fn noted_damage(data: &DataDir) -> Option<Damage> {
    fs::read_to_string(data.file(DAMAGE)).ok().map(|found| Damage::new(data.path(), found))
}

/// Deletes that record.
pub fn forget_damage(directory: &Path) {
    let _ = fs::remove_file(directory.join(DAMAGE));
}

/// Accepts clients and closes their connections, so that they go elsewhere at once.
fn reject_clients(listener: &TcpListener) -> Option<AbortHandle> {
    let listener = listener.try_clone().ok()?;
    listener.set_nonblocking(true).ok()?;
    let listener = tokio::net::TcpListener::from_std(listener).ok()?;
    Some(task::spawn(async move { while listener.accept().await.is_ok() {} }).abort_handle())
}

fn refuse_too_many_losses(data: &DataDir) -> Result<(), BootstrapError> {
    if lost::directories(data.path()).len() >= LOSSES_MAX {
        return Err(BootstrapError::TooManyLosses { lost: data.file(&format!("{LOST}*")) });
    }
    Ok(())
}

/// Moves the files of the member `old` into a subdirectory, and returns that. The directory then holds no server.
pub(super) fn set_aside(data: &DataDir, old: &Identity) -> Result<PathBuf, BootstrapError> {
    // The subdirectory exists already if a crash has interrupted this.
    if !lost_directory(data, old).exists() {
        refuse_too_many_losses(data)?;
    }
    Ok(move_to_lost(data, old)?)
}

fn lost_directory(data: &DataDir, old: &Identity) -> PathBuf {
    data.file(&format!("{LOST}{:016x}", old.node))
}

fn move_to_lost(data: &DataDir, old: &Identity) -> Result<PathBuf, IdentityError> {
    let lost = lost_directory(data, old);
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(&lost);
    made.and_then(|()| move_files(data.path(), &lost)).map_err(|source| failed(&lost, source))?;
    Ok(lost)
}

/// The identity of the server in the configured directory, if it is the only one of its cluster and so cannot rejoin.
pub fn only_server(config: &Config, entropy: Entropy) -> Option<Identity> {
    let data = DataDir::open(&config.data_dir, entropy).ok()?;
    let identity = data.node_json().ok()??;
    // An empty list of peers is not enough, because a server that has joined may have failed before it wrote that list.
    // The server must also have created its cluster, or been restored or recovered.
    let began_alone = config.peers.is_empty() || identity.restored_ms.is_some() || !identity.superseded.is_empty();
    (data.peers().ok()?.is_empty() && began_alone && identity.removed_by.is_none()).then_some(identity)
}

/// Activates a staged identity that the cluster has admitted, if any. Returns the directory with the old files.
///
/// `node.json` always moves last, so after a crash its location shows the progress.
///
/// # Errors
/// A file cannot be moved.
pub fn finish(data: &DataDir) -> Result<Option<PathBuf>, IdentityError> {
    let staged = data.file(STAGED);
    if !staged.join("node.json").exists() {
        return Ok(None);
    }
    let lost_dir = data.node_json()?.map(|old| move_to_lost(data, &old)).transpose()?;
    let finish = || {
        move_files(&staged, data.path())?;
        fs::remove_dir_all(&staged)
    };
    finish().map_err(|source| failed(&staged, source))?;
    Ok(lost_dir)
}

fn failed(path: &Path, source: io::Error) -> IdentityError {
    IdentityError::File { path: path.to_owned(), source }
}

/// Moves all files of an identity, `node.json` last.
fn move_files(from: &Path, to: &Path) -> io::Result<()> {
    let mut names = Vec::new();
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        let belongs = IDENTITY_FILES.iter().any(|beginning| name.as_encoded_bytes().starts_with(beginning.as_bytes()));
        // A database may be a link to another disk.
        if belongs && !entry.file_type()?.is_dir() {
            names.push(name);
        }
    }
    names.sort_by_key(|name| name == "node.json");
    for name in names {
        if name == "node.json" {
            // Everything else has to be in its new place before.
            File::open(to)?.sync_all()?;
        }
        fs::rename(from.join(&name), to.join(&name))?;
    }
    File::open(to)?.sync_all()?;
    File::open(from)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::testing::{bootstrapped, names};

    fn files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
        let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
        let files = entries.filter(|entry| entry.file_type().unwrap().is_file() && entry.file_name() != "lock");
        files.map(|file| (file.file_name().into_string().unwrap(), fs::read(file.path()).unwrap())).collect()
    }

    #[test]
    fn symlinked_databases_are_moved_as_symlinks() {
        let (directory, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (data, lost_dir) = (directory.path().join("data"), directory.path().join("lost"));
        fs::create_dir(&data).unwrap();
        fs::create_dir(&lost_dir).unwrap();
        std::os::unix::fs::symlink(elsewhere.path().join("state.db"), data.join("state.db")).unwrap();
        fs::write(data.join("notes.txt"), "of the operator").unwrap();
        move_files(&data, &lost_dir).unwrap();
        assert!(lost_dir.join("state.db").is_symlink() && !data.join("state.db").is_symlink());
        assert!(data.join("notes.txt").exists());
    }

    #[test]
    fn identity_swap_completes_after_a_crash_at_any_step() {
        for crash_after in 0..20 {
            let (_directory, data, old) = bootstrapped();
            fs::write(data.file("log.db"), "damaged").unwrap();
            let before = files(data.path());
            let staged = DataDir::open(&data.file(STAGED), Entropy::system()).unwrap();
            let new = staged.bootstrap(names()).unwrap();
            let after = files(staged.path());
            drop(staged);

            // The crash: only the first of these moves have happened.
            let lost = data.file(&format!("{LOST}{:016x}", old.node));
            fs::create_dir(&lost).unwrap();
            let order = |of: &BTreeMap<String, Vec<u8>>| {
                let mut names: Vec<_> = of.keys().cloned().collect();
                names.sort_by_key(|name| name == "node.json");
                names
            };
            let lost_dir = order(&before).into_iter().map(|name| (data.file(&name), lost.join(&name)));
            let up = order(&after).into_iter().map(|name| (data.file(STAGED).join(&name), data.file(&name)));
            let moves: Vec<_> = lost_dir.chain(up).collect();
            moves.iter().take(crash_after).for_each(|(from, to)| fs::rename(from, to).unwrap());

            finish(&data).unwrap();
            assert_eq!(files(&lost), before, "after {crash_after} moves");
            assert_eq!(files(data.path()), after, "after {crash_after} moves");
            assert_eq!(data.node_json().unwrap(), Some(new));
            assert_eq!(finish(&data).unwrap(), None);
        }
    }
}
