//! Healing: a node whose databases are lost or damaged joins its cluster anew by itself.
//!
//! Such a node has forgotten votes and entries that it has promised to keep, so it must not take part under its id any
//! more. But its key still proves who it was. With that key it endorses the key of a new node, and the leader accepts the
//! endorsement in place of a join code. The new node takes the place of the old one.
//!
//! The new identity is made in a directory inside the data directory. Nothing else changes until the cluster has let the
//! new node in. Then the old files move aside, and the new ones take their place. [`finish`] completes that after a crash.

use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use tokio::task::AbortHandle;
use wire::replication::encode;
use wire::replication::join::JoinRefusal;

use super::begin::{BeginError, Newcomer, Progress, join};
use super::identity::{DataDir, Identity, IdentityError};
use crate::config::resolved::Config;
use crate::env::Entropy;
use crate::limits::LOSSES_MAX;
use crate::listen::{self, Bound};
use crate::storage::disk_trouble::Damage;
use crate::trust::join_code::JoinCode;

/// Directory for the new identity, inside the data directory.
const STAGED: &str = "new";

/// File with the endorsement that the new identity shows, in that directory.
const SHOWN: &str = "shown-endorsement";

/// Beginning of the names of directories with lost files. The id of the old node follows.
const LOST: &str = "lost-";

/// File with a description of damage that was found while the node ran.
const DAMAGE: &str = "damage";

/// Beginnings of the names of all files that belong to an identity. Others in the directory are the operator's.
const BELONGING: [&str; 16] = [
    "ca.",
    DAMAGE,
    "endorsed",
    "endorsements",
    "joining.json",
    "log.db",
    "log.mark",
    "next-",
    "node.crt",
    "node.json",
    "node.key",
    "offered-ca.key",
    "peers.json",
    super::addresses::REACHED,
    "received.",
    "state.db",
];

/// Joins anew after a loss of data that `why` describes, and returns the sockets under whose address it is listed now.
///
/// Returns `None`, and changes nothing, if there is nobody to join. That is so if the node was alone or was removed, and if
/// its identity is gone too.
///
/// It waits as long as it takes until a majority without this node answers.
///
/// # Errors
/// The cluster refused the new node, a file cannot be used, or the node has lost its data [`LOSSES_MAX`] times already.
pub async fn heal(
    config: &Config,
    entropy: Entropy,
    why: &str,
    say: impl Fn(Progress),
) -> Result<Option<Bound>, BeginError> {
    let data = DataDir::open(&config.data_dir, entropy)?;
    // The wrong disk may be mounted.
    let is_expected = |old: &Identity| config.expect_cluster.as_ref().is_none_or(|id| *id == old.cluster_id);
    let old = data.node_json()?.filter(|old| old.removed_by.is_none() && is_expected(old));
    let Some(old) = old else { return Ok(None) };
    let peers: Vec<String> = data.peers()?.into_iter().chain(config.peers.iter().cloned()).collect();
    if peers.is_empty() {
        return Ok(None);
    }
    if losses(&data) >= LOSSES_MAX {
        return Err(BeginError::TooManyLosses { lost: data.file(&format!("{LOST}*")) });
    }
    // The cluster looks whether other nodes and clients could connect, before it lets the new node in.
    let Ok(bound) = listen::bind(config.listen) else { return Ok(None) };
    let Ok(udp) = bound.udp.try_clone() else { return Ok(None) };
    say(Progress::Lost { why: why.to_owned() });
    let staged = DataDir::open(&data.file(STAGED), entropy)?;
    let secret = match fs::read(staged.file(SHOWN)) {
        // The answer to an earlier attempt may have been lost, so the same endorsement is shown again.
        Ok(shown) => shown,
        Err(_) => {
            let (node, request) = staged.prepare_to_join()?;
            let endorsement = encode(&data.endorse(&old.cluster_id, node, &request)?);
            staged.write(SHOWN, 0o600, &endorsement)?;
            endorsement
        }
    };
    let newcomer = Newcomer {
        name: &old.name,
        // The leader knows the old node by its id. Another member may have the same name.
        named: false,
        advertise: config.advertise.as_ref().or(old.advertise.as_ref()),
        peers: &peers,
        expect_cluster: Some(&old.cluster_id),
        code: &JoinCode { pin: data.pin()?, secret },
    };
    let turned_away = turn_away(&bound.tcp);
    let joined = join(&newcomer, &staged, bound.address, udp, &say).await;
    turned_away.into_iter().for_each(|task| task.abort());
    if let Err(BeginError::Refused(_)) = &joined {
        // An endorsement is good for some minutes, like a join code. The next start makes a new one.
        let _ = fs::remove_file(staged.file(SHOWN));
    }
    let identity = joined.map_err(|error| match error {
        BeginError::Refused(JoinRefusal::CodeUnknown | JoinRefusal::Removed) => {
            BeginError::Forgotten { directory: data.path().to_owned() }
        }
        BeginError::Refused(refusal) => BeginError::RefusedAnew(refusal),
        error => error,
    })?;
    let former_pins = old.former_pins.iter().chain(&identity.former_pins).cloned().collect();
    staged.keep(&Identity { former_pins, ..identity })?;
    drop(staged);
    if let Some(aside) = finish(&data)? {
        say(Progress::Healed { aside });
    }
    Ok(Some(bound))
}

/// Notes damage that was found while the node ran. The next start joins anew, although it may find the databases sound: it
/// does not read all of a large one.
///
/// # Errors
/// The file cannot be written.
pub fn note_damage(directory: &Path, found: &str) -> io::Result<()> {
    fs::write(directory.join(DAMAGE), found)
}

/// Damage that was noted while the node ran.
pub fn noted_damage(data: &DataDir) -> Option<Damage> {
    fs::read_to_string(data.file(DAMAGE)).ok().map(|found| Damage::new(data.path(), found))
}

/// Forgets what was noted.
pub fn forget_damage(directory: &Path) {
    let _ = fs::remove_file(directory.join(DAMAGE));
}

/// Accepts clients and closes their connections, so that they go elsewhere at once.
fn turn_away(listener: &TcpListener) -> Option<AbortHandle> {
    let listener = listener.try_clone().ok()?;
    listener.set_nonblocking(true).ok()?;
    let listener = tokio::net::TcpListener::from_std(listener).ok()?;
    Some(tokio::spawn(async move { while listener.accept().await.is_ok() {} }).abort_handle())
}

fn losses(data: &DataDir) -> usize {
    let entries = fs::read_dir(data.path()).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(LOST)).count()
}

/// Puts a new identity in force that the cluster has let in, if there is one. Returns the directory with the old files.
///
/// `node.json` moves last each time. So after a crash it shows how far this has come.
///
/// # Errors
/// A file cannot be moved.
pub fn finish(data: &DataDir) -> Result<Option<PathBuf>, IdentityError> {
    let staged = data.file(STAGED);
    if !staged.join("node.json").exists() {
        return Ok(None);
    }
    let mut aside = None;
    if let Some(old) = data.node_json()? {
        let lost = data.file(&format!("{LOST}{:016x}", old.node));
        let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(&lost);
        made.and_then(|()| move_files(data.path(), &lost)).map_err(|source| failed(&lost, source))?;
        aside = Some(lost);
    }
    let finish = || {
        move_files(&staged, data.path())?;
        fs::remove_dir_all(&staged)
    };
    finish().map_err(|source| failed(&staged, source))?;
    Ok(aside)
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
        let belongs = BELONGING.iter().any(|beginning| name.as_encoded_bytes().starts_with(beginning.as_bytes()));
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
    use crate::cluster::identity::Names;

    fn files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
        let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
        let files = entries.filter(|entry| entry.file_type().unwrap().is_file() && entry.file_name() != "lock");
        files.map(|file| (file.file_name().into_string().unwrap(), fs::read(file.path()).unwrap())).collect()
    }

    #[test]
    fn databases_on_another_disk_move_with_their_links() {
        let (directory, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (data, aside) = (directory.path().join("data"), directory.path().join("aside"));
        fs::create_dir(&data).unwrap();
        fs::create_dir(&aside).unwrap();
        std::os::unix::fs::symlink(elsewhere.path().join("state.db"), data.join("state.db")).unwrap();
        fs::write(data.join("notes.txt"), "of the operator").unwrap();
        move_files(&data, &aside).unwrap();
        assert!(aside.join("state.db").is_symlink() && !data.join("state.db").is_symlink());
        assert!(data.join("notes.txt").exists());
    }

    #[test]
    fn a_new_identity_takes_its_place_wherever_a_crash_comes() {
        let entropy = Entropy::system();
        let names = || Names { node: "a", cluster: "lab", address: "h:1".into(), advertise: None };
        for crash_after in 0..20 {
            let directory = tempfile::tempdir().unwrap();
            let data = DataDir::open(directory.path(), entropy).unwrap();
            let old = data.found(names()).unwrap();
            fs::write(data.file("log.db"), "damaged").unwrap();
            let before = files(data.path());
            let staged = DataDir::open(&data.file(STAGED), entropy).unwrap();
            let new = staged.found(names()).unwrap();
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
            let aside = order(&before).into_iter().map(|name| (data.file(&name), lost.join(&name)));
            let up = order(&after).into_iter().map(|name| (data.file(STAGED).join(&name), data.file(&name)));
            let moves: Vec<_> = aside.chain(up).collect();
            moves.iter().take(crash_after).for_each(|(from, to)| fs::rename(from, to).unwrap());

            finish(&data).unwrap();
            assert_eq!(files(&lost), before, "after {crash_after} moves");
            assert_eq!(files(data.path()), after, "after {crash_after} moves");
            assert_eq!(data.node_json().unwrap(), Some(new));
            assert_eq!(finish(&data).unwrap(), None);
        }
    }
}
