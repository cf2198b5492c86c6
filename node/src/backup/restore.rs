//! Restore: creates a new server from a backup. It is the only member of its cluster, which others can then join.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_base::env::{Clock, Entropy};
use node_base::host::{host_of, is_loopback};
use node_base::program::NODE;
use node_consensus::cluster::addresses::own_address;
use node_consensus::cluster::identity::{Identity, IdentityError, LOCK, Names};
use node_consensus::trust::ca::Ca;
use node_storage::fault::FaultLatch;
use node_storage::files::{Directory, Writer};
use node_storage::free_space::DataDisk;
use node_storage::inspect::Inspector;
use node_storage::machine::state::StateDb;
use node_storage::raft_log::log_store::LogStore;
use rcgen::KeyPair;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};
use wire::replication::entry::Member;

use super::archive::{self, Manifest};
use super::files::Contents;
use super::input::Input;
use super::takeover::{self, Successor};
use super::{BackupError, Takeover, chown_to_directory_owner, destination, files, open_data_dir};
use crate::config::resolved::{PORT_DEFAULT, default_name};

/// Name of the state until the restore is confirmed. An operator who presses Ctrl-C at the prompt leaves it behind.
const STAGED: &str = "restoring.db";

/// Result of a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// Manifest of the backup.
    #[serde(flatten)]
    pub backup: Manifest,
    /// Whether the cluster has its old CA again, so that client links stay valid.
    #[serde(rename = "same_authority")]
    pub same_ca: bool,
    /// Whether the result is a separate cluster, for a drill.
    #[serde(default)]
    pub drill: bool,
    /// Pin of the active CA.
    pub new_pin: String,
    /// Data directory of the new server.
    pub data_dir: PathBuf,
}

/// Which CA a restored cluster gets.
#[derive(Debug, Clone, Copy)]
pub enum CaChoice {
    /// The one in the backup, if there is one.
    Old,
    /// A new one, even if the backup has one.
    New,
    /// A new one and a new cluster id, so that the result cannot affect the real cluster or its clients.
    Drill,
}

/// Makes a server in an empty directory, with the state of a backup. Without a `name` it gets that of the server that made
/// the backup. Except for a drill, `approve` has to agree.
///
/// # Errors
/// [`BackupError`] if the backup cannot be used, the passphrase is wrong, the directory is not empty, or with the error of
/// `approve`. The directory is empty again then.
pub fn restore<E: std::error::Error + Send + Sync + 'static>(
    input: Input,
    directory: &Path,
    name: Option<String>,
    ca_choice: CaChoice,
    approve: impl FnOnce(&Takeover) -> Result<(), E>,
) -> Result<Restored, BackupError> {
    let refuses_weak_passphrase = !input.has_weak_passphrase();
    let Input { path: ref file, temporary, manifest, passphrase, files_directory, files_key } = input;
    let name = name.or_else(|| manifest.name.clone()).unwrap_or_else(|| default_name(PORT_DEFAULT));
    let keys = passphrase.as_ref().map(|passphrase| unseal(file, &manifest, passphrase)).transpose()?;
    if matches!(ca_choice, CaChoice::Old) && manifest.keys.is_some() && keys.is_none() {
        return Err(BackupError::Passphrase(
            "this backup holds the cluster's CA key: give its passphrase with --passphrase-file, or make a new CA with \
             --new-ca; all clients then need a new link",
        ));
    }
    let old = keys.filter(|_| matches!(ca_choice, CaChoice::Old));
    // The root of a fresh file system has `lost+found`, and an interrupted restore leaves the others.
    let attachments = if directory.join(STAGED).exists() { "files" } else { STAGED };
    // A killed backup leaves a hidden file, which `mv DIR/*` skips.
    let is_ignored =
        |name: &str| ["lost+found", LOCK, STAGED, attachments].contains(&name) || destination::is_temporary(name);
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
    if let Some(entry) = names.find(|name| !is_ignored(name)) {
        return Err(BackupError::NotEmpty { path: directory.to_owned(), entry });
    }
    let data = open_data_dir(directory)?;
    destination::remove_leftovers(&[data.path()], data.path(), manifest.node);
    let mut undo = Undo(Some(data.path()));
    let staged = data.file(STAGED);
    let state_path = data.file("state.db");
    let log_path = data.file("log.db");
    let disk = DataDisk::new(data.path(), None);
    disk.check_temporary(manifest.bytes)?;
    archive::extract(file, &manifest, &staged)?;
    // Ctrl-C at the prompt would leave it behind.
    drop(temporary);
    let Contents { files, files_missing, files_omitted, .. } = manifest.contents;
    let takeover = Takeover {
        cluster: manifest.cluster.clone(),
        cluster_id: manifest.cluster_id.clone(),
        membership: Inspector::of_snapshot(&staged)?.progress()?.membership().clone(),
        survivor: None,
        index: manifest.index,
        complete_until_ms: Some(manifest.time_ms),
        files_missing: files_missing + files_omitted + if files_directory.is_some() { 0 } else { files },
    };
    let drill = matches!(ca_choice, CaChoice::Drill);
    let cluster_id = if drill {
        HEXLOWER.encode(&Entropy::system().bytes::<8>().map_err(IdentityError::from)?)
    } else {
        approve(&takeover).map_err(|error| BackupError::Declined(error.into()))?;
        manifest.cluster_id.clone()
    };
    let attachments = Directory::of_node(data.path(), &cluster_id);
    if let Some(from) = files_directory {
        let listed = Inspector::of_snapshot(&staged)?.files()?;
        // A drill must not change the owner of a file that it shares with the real server.
        if !drill && files_key.is_none() {
            let mut writer = Writer::beside(attachments.clone());
            for file in &listed {
                writer.link(file, &from);
            }
        }
        check_count(
            &from,
            &manifest,
            files::copy_missing(&listed, (from.path(), files_key.as_slice()), &attachments, &disk)?.files,
        )?;
    }
    // Without `node.json` beside it nothing starts with this state.
    fs::rename(&staged, &state_path).map_err(BackupError::file(&state_path))?;
    let same_ca = old.is_some();
    let (ca, known) = match old {
        Some((ca, key, next)) => {
            next.map(|next| data.save_next_ca(&next)).transpose()?;
            (ca, Some((manifest.node, key)))
        }
        None => (Ca::generate(&cluster_id)?, None),
    };
    let address = own_address(([0; 8], PORT_DEFAULT).into());
    let names = Names { node: &name, cluster: &manifest.cluster, address, advertise: None };
    let mut identity = data.certify(names, &cluster_id, &ca, known)?;
    let log = LogStore::open_as(&log_path, FaultLatch::default(), false, Clock::system(), Entropy::system())?;
    let mut state = StateDb::open(&state_path)?;
    let successor = Successor {
        member: Member { id: identity.node, address: identity.address.clone(), name: identity.name.clone() },
        key: data.key()?,
        ca: (!same_ca).then_some(ca.certificate()),
    };
    takeover::begin(&mut state, &log, &successor)?;
    data.revoke_cross_signatures()?;
    let mut former_pins = Vec::new();
    let mut superseded = BTreeSet::new();
    if !drill {
        former_pins.clone_from(&manifest.former_pins);
        former_pins.extend((!same_ca).then(|| manifest.pin.clone()));
        superseded = takeover::remember_former(&data, &takeover.membership.nodes, identity.node)?;
        superseded.extend(&manifest.superseded);
    }
    // The clock of a new machine may be wrong, and a restore is always later than its backup.
    let restored_ms = Some(Clock::system().unix_ms().max(manifest.time_ms.saturating_add(1)));
    // A server keeps a loopback address, which here only means that there is no network. Without one it chooses again.
    if is_loopback(host_of(&identity.address)) {
        identity.address.clear();
    }
    data.keep(&Identity {
        bootstrapped: false,
        begun: true,
        recovered: true,
        restored_ms,
        former_pins,
        superseded,
        refuses_weak_passphrase,
        ..identity
    })?;
    // Whoever stole the old CA has the old passphrase too.
    if let Some(passphrase) = passphrase.filter(|_| same_ca) {
        data.save_passphrase(&passphrase)?;
    }
    undo.0 = None;
    chown_to_directory_owner(data.path())?;
    files::chown_to_owner_of(data.path(), &attachments)?;
    Ok(Restored {
        same_ca,
        drill,
        new_pin: data.pin()?.to_string(),
        data_dir: data.path().to_owned(),
        backup: manifest,
    })
}

/// Checks a backup, and its passphrase if one is given.
///
/// # Errors
/// [`BackupError`] if the backup is damaged, or the passphrase is wrong.
pub fn check(input: Input) -> Result<Manifest, BackupError> {
    let Input { path, manifest, passphrase, files_directory, files_key: key, .. } = &input;
    archive::verify(path)?;
    if let Some(directory) = files_directory {
        let listed = Inspector::of_snapshot(path)?.files()?;
        check_count(
            directory,
            manifest,
            listed.iter().filter(|file| files::verify(directory, key.as_ref(), file)).count() as u64,
        )?;
    }
    passphrase.as_ref().map(|passphrase| unseal(path, manifest, passphrase)).transpose()?;
    Ok(input.manifest)
}

/// Deletes the files of a failed restore.
struct Undo<'p>(Option<&'p Path>);

impl Drop for Undo<'_> {
    fn drop(&mut self) {
        let files = self.0.into_iter().flat_map(fs::read_dir).flatten().flatten();
        files.for_each(|file| drop(fs::remove_file(file.path())));
        // No other directory is ours.
        self.0.into_iter().for_each(|data| drop(fs::remove_dir_all(data.join("files"))));
    }
}

fn check_count(directory: &Directory, manifest: &Manifest, intact: u64) -> Result<(), BackupError> {
    let expected = manifest.contents.files;
    if intact >= expected {
        return Ok(());
    }
    let why = format!(
        "{} of the backup's {expected} attached files are missing or damaged there. Put this directory beside the \
         backup, or go on with --without-files and add the rest with `{NODE} files import`",
        expected - intact
    );
    Err(BackupError::unusable(directory.path(), &why))
}

/// The CA, the key of the server that made the backup, and the new CA if a rotation was not finished.
type Unsealed = (Ca, KeyPair, Option<Ca>);

/// Decrypts the keys in a backup.
fn unseal(file: &Path, manifest: &Manifest, passphrase: &str) -> Result<Unsealed, BackupError> {
    let sealed = manifest.keys.as_ref();
    let sealed = sealed.ok_or(BackupError::Passphrase("this backup is not encrypted and holds no keys. If you expect that, leave out --passphrase-file. The cluster then gets \
         a new CA, and all clients need a new link"))?;
    let text = sealed.open(&manifest.sha256, passphrase);
    let text = text.ok_or(BackupError::Passphrase("the passphrase does not open this backup"))?;
    let damaged = |why: String| BackupError::Unusable { path: file.to_owned(), why };
    let certificate = CertificateDer::from_pem_slice(text.as_bytes())
        .map_err(|error| damaged(format!("its CA certificate: {error}")))?;
    let mut keys = text.match_indices("-----BEGIN PRIVATE").map(|(at, _)| KeyPair::from_pem(&text[at..]));
    let mut key = || match keys.next() {
        Some(Ok(key)) => Ok(key),
        _ => Err(damaged("a key in it is missing or damaged".into())),
    };
    let ca = Ca::from_parts(certificate, key()?);
    let own = key()?;
    let next = CertificateDer::pem_slice_iter(text.as_bytes()).flatten().nth(1);
    let next = next.map(|certificate| key().map(|key| Ca::from_parts(certificate, key))).transpose()?;
    Ok((ca, own, next))
}
