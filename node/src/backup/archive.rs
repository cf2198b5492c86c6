//! The backup file: a consistent snapshot of `state.db`, followed by a manifest.
//!
//! ```text
//! state.db, as SQLite writes it | manifest, JSON | its SHA-256 | length of both, 8 bytes, big endian | "SAMIRA BACKUP 2\n"
//! ```
//!
//! With a passphrase, all of that is [encrypted](super::encryption). An [`Envelope`] around it lets commands without the
//! passphrase compare and prune backups. It is authenticated too: the ids as associated data, and the manifest by its copy.
//!
//! ```text
//! the encrypted backup | ids of the attached files, 8 bytes each, big endian | manifest and the rest, as above
//! ```
//!
//! SQLite ignores what follows its last page, so its tools can read a plain backup. The backup command takes the snapshot
//! over its own SQLite connection. The node need not run.
//!
//! A backup is written to a temporary file, read back and checked, and only then renamed. It replaces an existing backup
//! only if it has everything that the existing one has ([`Manifest::loss`]).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_base::causes::causes;
use node_base::env::{Clock, Entropy, day};
use node_base::host::valid_name;
use node_consensus::cluster::ca_rotation::pin_of;
use node_consensus::cluster::export::{self, Exported};
use node_consensus::trust::ca::CaError;
use node_consensus::trust::fingerprint::Pin;
use node_storage::fault::{self, DAMAGED};
use node_storage::files::{Directory, Writer};
use node_storage::free_space::{self, DataDisk};
use node_storage::inspect::{Inspector, MessageStamp};
use node_storage::machine::state::{OpenError, StateFileError, write_snapshot_throttled};
use node_storage::no_follow;
use rcgen::{KeyPair, PublicKeyData};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::replication::command::CaStage;
use zeroize::Zeroizing;

use super::destination::{self, Temporary};
use super::encryption::Key;
use super::files::{self, Contents, Transaction};
use super::sealed::Sealed;
use super::{BackupError, CHANGED, names};

/// Last bytes of every backup, with its format version.
const MAGIC: &[u8; 16] = b"SAMIRA BACKUP 2\n";

/// Longest manifest. Its longest part are the names of the members.
const MANIFEST_BYTES_MAX: u64 = 1 << 20;

/// Longest list of ids in an envelope: 16 million files.
const IDS_BYTES_MAX: u64 = 128 << 20;

/// Bytes that are copied at a time.
const PIECE_BYTES: usize = 256 << 10;

/// Metadata of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Time at which the backup was made, in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// Id of the server that made the backup.
    pub node: u64,
    /// Name of that server, which a restored one gets too.
    pub name: Option<String>,
    /// Id of the cluster.
    pub cluster_id: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Pin of the cluster's CA.
    pub pin: String,
    /// Pins of earlier CAs, which old join codes carry.
    #[serde(default)]
    pub former_pins: Vec<String>,
    /// [`Identity::superseded`](node_consensus::cluster::identity::Identity::superseded) of the server that made the backup.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub superseded: BTreeSet<u64>,
    /// Index of the last entry in the state.
    pub index: u64,
    /// Term of that entry.
    pub term: u64,
    /// Hash of the state at that entry, hexadecimal.
    pub state_hash: String,
    /// Names of the members.
    pub members: Vec<String>,
    /// Number of messages.
    pub messages: u64,
    /// The message that was stored last, by which another history with the same log indexes is recognised.
    pub last_message: Option<MessageStamp>,
    /// The attached files, which are in a directory beside the backup.
    #[serde(default, skip_serializing_if = "Contents::is_empty")]
    pub contents: Contents,
    /// Whether no majority confirmed that the state was up to date.
    #[serde(default)]
    pub stale: bool,
    /// Bytes of the state.
    pub bytes: u64,
    /// SHA-256 of these bytes, hexadecimal.
    pub sha256: String,
    /// Certificate and key of the CA, and the key of the server that made the backup, as encrypted PEM. During a CA
    /// rotation the certificate and key of the new CA follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<Sealed>,
    /// Id of the key of the attached files, if they are encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files_key: Option<u32>,
    /// Present if the backup is encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub envelope: Option<Envelope>,
}

/// What precedes the manifest of an encrypted backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// Id of the key.
    pub key: u32,
    /// Bytes of the encrypted backup.
    pub stream_bytes: u64,
    /// Bytes of that and of the ids.
    pub bytes: u64,
    /// SHA-256 of both, hexadecimal, by which damage is found without the passphrase.
    pub sha256: String,
}

impl Manifest {
    /// The directory with the attached files, if the backup is at `path`.
    pub fn files_beside(&self, path: &Path) -> Directory {
        files::beside(parent(path), self.node, self.files_key)
    }

    /// Bytes that precede the manifest.
    fn offset(&self) -> u64 {
        self.envelope.as_ref().map_or(self.bytes, |envelope| envelope.bytes)
    }

    /// Whether all names are valid server names. They are printed, and become part of certificates.
    fn has_valid_names(&self) -> bool {
        let is_id = self.cluster_id.len() == 16 && self.cluster_id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let mut names = self.members.iter().chain(&self.name).chain([&self.cluster]);
        is_id && names.all(|name| valid_name(name))
    }

    /// Reason why deleting this backup would lose something, given a backup of `source` that ends at the log `index`.
    /// `None` if nothing would be lost. No clock is involved.
    pub(super) fn loss(&self, source: &Source, index: u64) -> Result<Option<&'static str>, BackupError> {
        Ok(if self.cluster_id != source.cluster_id {
            Some("belongs to another cluster. If this server has lost its data, restore that backup")
        } else if self.index > index {
            Some("is newer than this server's data")
        } else if !self.last_message.map_or(Ok(true), |last| source.state.has_message(last))? {
            Some("has messages that this server lacks, as after a restore or a rollback")
        } else if self.messages > 2 * source.state.messages()? {
            Some("has more than twice as many messages as this server. Check that they were deleted on purpose")
        } else if self.keys.is_some() && !source.with_keys {
            Some("holds the CA key, and the new backup would not (--passphrase-file)")
        } else if self.keys.is_some() && self.pin != source.pin {
            Some("holds the key of another CA, as after a CA rotation or a restore with --new-ca")
        } else {
            None
        })
    }

    /// Whether this backup holds keys that `passphrase` does not open. Runs Argon2id.
    pub(super) fn has_other_passphrase(&self, passphrase: Option<&str>) -> bool {
        self.keys.as_ref().zip(passphrase).is_some_and(|(keys, phrase)| keys.open(&self.sha256, phrase).is_none())
    }
}

/// The node that is backed up, for a comparison with existing backups.
pub(super) struct Source {
    cluster_id: String,
    pin: String,
    state: Inspector,
    with_keys: bool,
}

impl Source {
    /// Opens the state in a data directory. `with_keys` says whether its backups hold the keys.
    pub(super) fn open(data: &Path, with_keys: bool) -> Result<Source, BackupError> {
        let cluster_id = export::identity(data)?.cluster_id;
        let pin = export::export(data)?.pin;
        Ok(Source { cluster_id, pin, state: Inspector::of_state(&data.join("state.db"))?, with_keys })
    }

    /// Index of the last entry in the state now.
    pub(super) fn index(&self) -> Result<u64, BackupError> {
        Ok(self.state.progress()?.applied().map_or(0, |applied| applied.index))
    }
}

/// How an encrypted backup treats its attached files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FileEncryption {
    /// The backup has encrypted copies.
    #[default]
    Encrypted,
    /// The files stay unencrypted, so that they can be hard links.
    Plain,
    /// The files are hard links, which the caller encrypts when it sends them. The manifest says that they are encrypted.
    Deferred,
}

/// A complete backup under a temporary name. Dropping it removes what it has added to its directory.
pub(super) struct Written {
    pub(super) part: Temporary,
    pub(super) manifest: Manifest,
    /// The attached files that the state lists.
    pub(super) listed: Vec<chat_state::file::File>,
    /// The directory with their copies, unless there are none.
    pub(super) files: Option<Transaction>,
    /// The key of the backup, if it is encrypted.
    pub(super) key: Option<Key>,
}

/// Options of one backup.
#[derive(Clone, Copy, Default)]
pub struct Options<'p> {
    /// With a passphrase the backup is encrypted, and holds the keys of the CA and of this server.
    pub passphrase: Option<&'p str>,
    /// Whether to replace a backup that has something that the new one lacks.
    pub force: bool,
    /// Value of [`Manifest::stale`].
    pub stale: bool,
    /// Whether to leave out the attached files.
    pub without_files: bool,
    /// Whether and when the attached files are encrypted, if there is a passphrase.
    pub file_encryption: FileEncryption,
    /// Whether the caller then deletes an older backup on the data disk, so that this one needs its space only for a while.
    pub replaces: bool,
}

/// Makes a backup of the node on `disk`, and replaces `file` when it is complete and checked.
///
/// # Errors
/// [`BackupError`] if there is no node, if its state cannot be read, if the file cannot be written, or if replacing it
/// would lose something. An old backup in its place is then still there.
pub fn make(disk: &DataDisk, file: &Path, options: Options<'_>) -> Result<Manifest, BackupError> {
    let data = disk.data();
    let source = Source::open(data, options.passphrase.is_some())?;
    let directory = parent(file);
    destination::check(directory, data)?;
    // Checked before the snapshot, to refuse early, and after it, because another backup may have finished meanwhile.
    check_replaceable(file, &source, source.index()?, options)?;
    let Written { part, manifest, files, .. } = write(disk, directory, options)?;
    check_replaceable(file, &source, manifest.index, options)?;
    release(file, || {
        fs::rename(&part.path, file).map_err(BackupError::write(file))?;
        files.into_iter().for_each(Transaction::commit);
        destination::sync_directory(directory).map_err(BackupError::file(directory))
    })?;
    if let Err(error) = destination::remember_mount(directory, data) {
        tracing::warn!(%error, "cannot record the mount point of the backup disk");
    }
    Ok(manifest)
}

/// Makes a backup like [`make`], and writes it to `output`. SQLite cannot write to a pipe, so the data directory holds
/// a temporary snapshot. Attached files are left out.
///
/// # Errors
/// [`BackupError`] if there is no node, if its state cannot be read, or if the snapshot or `output` cannot be written.
pub fn stream(disk: &DataDisk, mut output: File, options: Options<'_>) -> Result<Manifest, BackupError> {
    let Written { part, manifest, .. } = write(disk, disk.data(), Options { without_files: true, ..options })?;
    let mut backup = File::open(&part.path).map_err(BackupError::file(&part.path))?;
    // Unlinked first, so that nothing is left if the pipeline is killed.
    drop(part);
    disk.check_stdout(manifest.bytes)?;
    let mut send = || -> io::Result<()> {
        io::copy(&mut backup, &mut output)?;
        if output.metadata()?.is_file() { output.sync_all() } else { Ok(()) }
    };
    let incomplete = |error| format!("{error}. The backup there is incomplete");
    send().map_err(|error| BackupError::unusable(Path::new("standard output"), &incomplete(error)))?;
    Ok(manifest)
}

/// Writes a backup to a temporary file in `directory`, and checks it.
pub(super) fn write(disk: &DataDisk, directory: &Path, options: Options<'_>) -> Result<Written, BackupError> {
    let data = disk.data();
    let identity = export::identity(data)?;
    let exported = export::export(data)?;
    let state = data.join("state.db");
    let keys = options.passphrase.map(|_| Keys::read(data, &exported)).transpose()?;
    let key = options.passphrase.map(|passphrase| Key::derive(passphrase, &identity.cluster_id));
    let check_space = |directory: &Path| {
        let bytes = free_space::of_copy(&state);
        if directory == data || options.replaces { disk.check_temporary(bytes) } else { disk.check(directory, bytes) }
    };
    let tmp = std::env::temp_dir();
    destination::remove_leftovers(&[directory, data, &tmp], data, identity.node);
    // The plain text of an encrypted backup never reaches the destination.
    let staging = match key {
        Some(_) => [data, &tmp].into_iter().find(|it| check_space(it).is_ok()).unwrap_or(data),
        None => directory,
    };
    [directory, staging].into_iter().try_for_each(check_space)?;
    let mut part = Temporary::for_backup(staging, data, identity.node)?;
    write_snapshot_throttled(&state, &part.path, disk).map_err(|error| match error {
        StateFileError::NoSpace(error) => error.into(),
        error if matches!(error, StateFileError::Unusable(_)) || fault::remedy(&error) == Some(DAMAGED) => error.into(),
        error => BackupError::write(directory)(error),
    })?;
    let unreadable = |error: OpenError| BackupError::Write { path: directory.to_owned(), cause: describe(&error) };
    let snapshot = Inspector::of_snapshot(&part.path).map_err(unreadable)?;
    let progress = snapshot.progress().map_err(unreadable)?;
    let applied = progress.applied().ok_or(BackupError::Empty { path: state.clone() })?;
    if let Some(keys) = &keys {
        keys.check_complete(&snapshot)?;
    }
    let files_key = key.as_ref().filter(|_| options.file_encryption != FileEncryption::Plain);
    let copies_key = key.as_ref().filter(|_| options.file_encryption == FileEncryption::Encrypted);
    let listed = snapshot.files().map_err(unreadable)?;
    let to = files::beside(directory, identity.node, files_key.map(Key::id));
    let mut files = (!options.without_files && !listed.is_empty()).then(|| Transaction::begin(to)).transpose()?;
    let contents = match &mut files {
        Some(files) => files::copy(&listed, disk, files, copies_key)?,
        None => Contents { files_omitted: listed.len() as u64, ..Contents::default() },
    };
    let (bytes, sha256) = digest(&part.path, u64::MAX, |_| Ok(()))?;
    let sealed = keys.zip(options.passphrase).map(|(keys, passphrase)| {
        Sealed::new(&keys.pem, &sha256, passphrase, Entropy::system()).map_err(BackupError::write(directory))
    });
    let mut manifest = Manifest {
        time_ms: Clock::system().unix_ms(),
        node: identity.node,
        name: Some(identity.name),
        cluster_id: identity.cluster_id,
        cluster: exported.cluster,
        pin: exported.pin,
        former_pins: identity.former_pins,
        superseded: identity.superseded,
        index: applied.index,
        term: applied.term,
        state_hash: HEXLOWER.encode(&progress.state_hash()),
        members: names(&progress.membership().nodes),
        messages: snapshot.messages().map_err(unreadable)?,
        last_message: snapshot.last_message().map_err(unreadable)?,
        contents,
        stale: options.stale,
        bytes,
        sha256,
        keys: sealed.transpose()?,
        files_key: files_key.map(Key::id),
        envelope: None,
    };
    drop(snapshot);
    finish(&mut part, &manifest).map_err(BackupError::write(staging))?;
    if let Some(key) = &key {
        check_space(directory)?;
        let plain = std::mem::replace(&mut part, Temporary::for_backup(directory, data, manifest.node)?);
        let ids = Vec::from_iter(listed.iter().map(|file| file.id));
        manifest.envelope = Some(encrypt(&plain.path, &ids, key, &mut part).map_err(BackupError::write(directory))?);
        finish(&mut part, &manifest).map_err(BackupError::write(directory))?;
    }
    Ok(Written { part, manifest, listed, files, key })
}

/// Appends the manifest, and checks the file.
fn finish(part: &mut Temporary, manifest: &Manifest) -> io::Result<()> {
    let mut text = serde_json::to_vec(manifest)?;
    text.extend_from_slice(&Sha256::digest(&text));
    text.extend_from_slice(&(text.len() as u64).to_be_bytes());
    text.extend_from_slice(MAGIC);
    part.file.write_all_at(&text, manifest.offset())?;
    part.file.sync_all()?;
    // The check should read the medium, and not the page cache.
    node_storage::uncache(&part.file);
    verify(&part.path).map(drop).map_err(io::Error::other)
}

/// Writes the backup `plain` and the ids of its files to `part`, and checks that it decrypts.
fn encrypt(plain: &Path, ids: &[u64], key: &Key, part: &mut Temporary) -> io::Result<Envelope> {
    key.encrypt(&mut File::open(plain)?, &context(ids), &mut part.file)?;
    key.decrypt(&mut File::open(&part.path)?, &context(ids), &mut |_| Ok(()))?;
    let stream_bytes = part.file.stream_position()?;
    part.file.write_all(&Vec::from_iter(ids.iter().flat_map(|id| id.to_be_bytes())))?;
    let (bytes, sha256) = digest(&part.path, u64::MAX, |_| Ok(())).map_err(io::Error::other)?;
    Ok(Envelope { key: key.id(), stream_bytes, bytes, sha256 })
}

/// The associated data of a backup with these attached files.
pub(super) fn context(ids: &[u64]) -> [u8; 32] {
    ids.iter().fold(Sha256::new(), |hash, id| hash.chain_update(id.to_be_bytes())).finalize().into()
}

/// Ids of the attached files that the backup `file` lists.
pub(super) fn file_ids(file: &Path, manifest: &Manifest) -> Result<Vec<u64>, BackupError> {
    let Some(Envelope { stream_bytes, bytes, .. }) = manifest.envelope else {
        return Ok(Inspector::of_snapshot(file)?.files()?.iter().map(|file| file.id).collect());
    };
    let count = bytes.checked_sub(stream_bytes).filter(|count| *count <= IDS_BYTES_MAX && count.is_multiple_of(8));
    let mut ids = vec![0; count.ok_or_else(|| BackupError::unusable(file, CHANGED))? as usize];
    File::open(file).and_then(|open| open.read_exact_at(&mut ids, stream_bytes)).map_err(BackupError::file(file))?;
    Ok(ids.as_chunks().0.iter().copied().map(u64::from_be_bytes).collect())
}

/// Checks that a backup of `source` up to the log `index` may take the name `file`. Even with `force` it replaces nothing
/// but a backup or an empty file.
fn check_replaceable(file: &Path, source: &Source, index: u64, options: Options<'_>) -> Result<(), BackupError> {
    let existing = match fs::symlink_metadata(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(BackupError::file(file)(error)),
        // The caller has resolved a link that has a target.
        Ok(found) if found.is_symlink() => {
            let why = "it is a symbolic link to something that is missing or is no file. Mount its disk, name the file \
                       itself, or use `-` for a pipe";
            return Err(BackupError::unusable(file, why));
        }
        Ok(found) if found.is_file() && found.len() == 0 => return Ok(()),
        Ok(found) => found.is_file().then(|| manifest(file)),
    };
    let existing = match existing {
        Some(Ok(existing)) => existing,
        None | Some(Err(BackupError::Unusable { .. })) => {
            let why = "it exists and is not a backup, so it was not replaced: choose another name, or `-` for a pipe";
            return Err(BackupError::unusable(file, why));
        }
        Some(Err(error)) => return Err(error),
    };
    if options.force {
        return Ok(());
    }
    let other_passphrase = || {
        let why = "holds the CA key under another passphrase. Check --passphrase-file";
        existing.has_other_passphrase(options.passphrase).then_some(why)
    };
    let Some(why) = existing.loss(source, index)?.or_else(other_passphrase) else { return Ok(()) };
    let Manifest { cluster, cluster_id, time_ms, index, messages, .. } = existing;
    let existing = format!(
        "cluster {cluster} (id {cluster_id}) from {}, up to entry {index}, with {messages} messages",
        day(time_ms)
    );
    Err(BackupError::WouldLose { path: file.to_owned(), why, existing })
}

/// Reason why the keys cannot be in a backup at this moment.
const KEYS_CHANGING: &str =
    "this server's CA keys are changing, or it has not received the new one yet: try again in a moment";

/// The private keys for a backup.
struct Keys {
    /// Content of [`Manifest::keys`] before encryption.
    pem: Zeroizing<String>,
    /// Pins of the CAs whose keys it has.
    pins: Vec<Pin>,
}

impl Keys {
    fn read(data: &Path, exported: &Exported) -> Result<Keys, BackupError> {
        let read = |name: &str| match fs::read_to_string(data.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(|text| Some(Zeroizing::new(text))).map_err(BackupError::file(data.join(name))),
        };
        // Large enough never to move, which would leave a copy that is not erased.
        let mut keys = Keys { pem: Zeroizing::new(String::with_capacity(16 << 10)), pins: Vec::new() };
        keys.add_ca(exported, &read("ca.key")?.ok_or(BackupError::NoVote)?)?;
        let path = data.join("node.key");
        keys.pem.push_str(&Zeroizing::new(fs::read_to_string(&path).map_err(BackupError::file(&path))?));
        // A CA that is only offered is left out. A restored leader offers another one.
        if let Some(second) = &exported.second {
            keys.add_ca(second, &read("next-ca.key")?.ok_or(BackupError::CaKey(KEYS_CHANGING))?)?;
        }
        Ok(keys)
    }

    fn add_ca(&mut self, ca: &Exported, key: &str) -> Result<(), BackupError> {
        let pair = KeyPair::from_pem(key).map_err(CaError::from)?;
        let pin = Pin::of_key(&pair.subject_public_key_info());
        if pin.to_string() != ca.pin {
            return Err(BackupError::CaKey(KEYS_CHANGING));
        }
        self.pem.push_str(&ca.certificate);
        self.pem.push_str(key);
        self.pins.push(pin);
        Ok(())
    }

    /// Checks that the key of every active CA in `snapshot` is included. The key files lag behind the log.
    fn check_complete(&self, snapshot: &Inspector) -> Result<(), BackupError> {
        let known = snapshot.known_cas()?;
        let mut in_force = known.iter().filter(|ca| ca.stage != CaStage::Offered);
        let is_complete = in_force.all(|ca| pin_of(ca).is_some_and(|pin| self.pins.contains(&pin)));
        if is_complete { Ok(()) } else { Err(BackupError::CaKey(KEYS_CHANGING)) }
    }
}

/// Reads the manifest of a backup.
///
/// # Errors
/// [`BackupError::Unusable`] if the file is not a backup.
pub fn manifest(file: &Path) -> Result<Manifest, BackupError> {
    read_manifest(File::open(file).map_err(BackupError::file(file))?, file)
}

/// Reads the manifest of a backup that was found in a backup directory, and that the operator has not named.
///
/// # Errors
/// As [`manifest`], or the entry is a symbolic link.
pub fn manifest_of_entry(file: &Path) -> Result<Manifest, BackupError> {
    read_manifest(no_follow::open(file).map_err(BackupError::file(file))?, file)
}

/// The files named `*.backup` in `directory` and in its direct subdirectories, where each server keeps its scheduled
/// backups. Those without a readable manifest are left out.
pub(super) fn backups_in(directory: &Path) -> Vec<(PathBuf, Manifest)> {
    let list = |directory: PathBuf| {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        entries.map(|entry| entry.path()).filter(|path| !path.is_symlink())
    };

    let mut backups = Vec::new();
    for path in list(directory.to_owned()).flat_map(|path| list(path.clone()).chain([path])) {
        if path.extension().is_some_and(|extension| extension == "backup")
            && let Ok(manifest) = manifest_of_entry(&path)
        {
            backups.push((path, manifest));
        }
    }
    backups
}

fn read_manifest(mut backup: File, file: &Path) -> Result<Manifest, BackupError> {
    let mut read = || {
        let end = backup.seek(SeekFrom::End(0))?;
        let mut tail = [0; 24];
        let Some(tail_at) = end.checked_sub(tail.len() as u64) else { return Ok(None) };
        backup.seek(SeekFrom::Start(tail_at))?;
        backup.read_exact(&mut tail)?;
        let length = u64::from_be_bytes(*tail.first_chunk().expect("24 bytes"));
        if !tail.ends_with(MAGIC) || length > MANIFEST_BYTES_MAX || length > tail_at {
            return Ok(None);
        }
        backup.seek(SeekFrom::Start(tail_at - length))?;
        let mut text = Vec::new();
        (&mut backup).take(length).read_to_end(&mut text)?;
        let manifest = without_checksum(&text).and_then(|json| serde_json::from_slice::<Manifest>(json).ok());
        Ok(manifest.filter(|manifest| manifest.offset() == tail_at - length && manifest.has_valid_names()))
    };
    let manifest = read().map_err(BackupError::file(file))?;
    manifest.ok_or_else(|| {
        if has_newer_format(&backup) {
            return BackupError::unusable(file, "a newer release has written it. Use that release");
        }
        let mut start = [0; 4];
        let why = match backup.read_exact_at(&mut start, 0) {
            Ok(()) if start == *b"PK\x03\x04" => {
                "it is a ZIP archive. Unpack it, and name the file in it that ends with .backup"
            }
            _ => "it is not a Samira backup, or it is truncated or damaged",
        };
        BackupError::unusable(file, why)
    })
}

/// Whether a file ends like [`MAGIC`], but with a higher version.
fn has_newer_format(backup: &File) -> bool {
    let mut tail = [0; MAGIC.len()];
    let start = backup.metadata().map_or(0, |found| found.len().saturating_sub(MAGIC.len() as u64));
    let [name @ .., known, _] = MAGIC;
    backup.read_exact_at(&mut tail, start).is_ok()
        && matches!(tail.strip_prefix(name), Some([found @ b'0'..=b'9', b'\n']) if found > known)
}

/// The bytes before their SHA-256, if it is right.
fn without_checksum(bytes: &[u8]) -> Option<&[u8]> {
    let (content, checksum) = bytes.split_last_chunk::<32>()?;
    (Sha256::digest(content)[..] == checksum[..]).then_some(content)
}

/// Writes the state in a backup to the new file `state`, and checks all of it.
///
/// # Errors
/// [`BackupError`] if the backup is damaged, or if the file cannot be written.
pub(super) fn extract(file: &Path, manifest: &Manifest, state: &Path) -> Result<(), BackupError> {
    let mut to = no_follow::create(state).map_err(BackupError::file(state))?;
    let (_, sha256) = digest(file, manifest.bytes, |piece| to.write_all(piece).map_err(BackupError::file(state)))?;
    to.sync_all().map_err(BackupError::file(state))?;
    check_state(file, manifest, &sha256, state)
}

/// Checks all of a backup in place, or the checksum of an encrypted one. The medium may be read-only or full.
///
/// # Errors
/// [`BackupError`] if the backup cannot be read or is damaged.
pub fn verify(file: &Path) -> Result<Manifest, BackupError> {
    let manifest = manifest(file)?;
    let (_, sha256) = digest(file, manifest.offset(), |_| Ok(()))?;
    match &manifest.envelope {
        None => check_state(file, &manifest, &sha256, file)?,
        Some(envelope) if envelope.sha256 == sha256 => {}
        Some(_) => return Err(BackupError::unusable(file, CHANGED)),
    }
    Ok(manifest)
}

/// Checks the database at `state`, which has this `sha256`, against the manifest of the backup `file`.
fn check_state(file: &Path, manifest: &Manifest, sha256: &str, state: &Path) -> Result<(), BackupError> {
    let unusable = |why: &str| BackupError::unusable(file, why);
    if sha256 != manifest.sha256 {
        return Err(unusable(CHANGED));
    }
    let snapshot = Inspector::of_snapshot(state).and_then(|snapshot| snapshot.check());
    let snapshot = snapshot.map_err(|error| unusable(&describe(&error)))?;
    let place = snapshot.applied().map(|applied| (applied.term, applied.index));
    if place != Some((manifest.term, manifest.index)) || HEXLOWER.encode(&snapshot.state_hash()) != manifest.state_hash
    {
        return Err(unusable("its state does not match its manifest: use another backup"));
    }
    Ok(())
}

/// Describes an error in the database of a backup. The error's own text would advise restarting the server, which helps
/// only if the server's own database is damaged.
fn describe(error: &OpenError) -> String {
    match error.damage() {
        Some(damage) => damage.to_string(),
        None => causes(error),
    }
}

/// Passes at most `bytes` of a file to `take`. Returns their number and their SHA-256, hexadecimal.
fn digest(
    path: &Path,
    bytes: u64,
    mut take: impl FnMut(&[u8]) -> Result<(), BackupError>,
) -> Result<(u64, String), BackupError> {
    let unreadable = |error: io::Error| BackupError::unusable(path, &format!("reading it failed: {error}"));
    let mut file = BufReader::new(File::open(path).map_err(unreadable)?.take(bytes));
    let mut hash = Sha256::new();
    let mut piece = vec![0; PIECE_BYTES];
    let mut count = 0;
    loop {
        let read = file.read(&mut piece).map_err(unreadable)?;
        if read == 0 {
            return Ok((count, HEXLOWER.encode(&hash.finalize())));
        }
        hash.update(&piece[..read]);
        take(&piece[..read])?;
        count += read as u64;
    }
}

/// Runs `remove`, which deletes or replaces the backup `file`. Then deletes the files that no other backup beside it lists.
///
/// Only files of that backup are candidates. A backup that was moved away does not protect those that it shares with it.
pub(super) fn release(file: &Path, remove: impl FnOnce() -> Result<(), BackupError>) -> Result<(), BackupError> {
    let listed = |file: &Path| {
        let manifest = no_follow::is_file(file).then(|| manifest(file).ok())??;
        Some((manifest.files_beside(file), file_ids(file, &manifest)))
    };
    let Some((shared, Ok(ids))) = listed(file) else { return remove() };
    remove()?;
    let mut unused = BTreeSet::from_iter(ids);
    let directory = parent(file);
    if unused.is_empty() {
        return Ok(());
    }
    // A backup that is being made may count on one of them, and is not listed yet.
    let _lock = shared.path().is_dir().then(|| files::lock(&shared)).transpose()?;
    for entry in fs::read_dir(directory).map_err(BackupError::file(directory))? {
        if let Some((_, ids)) =
            listed(&entry.map_err(BackupError::file(directory))?.path()).filter(|it| it.0.path() == shared.path())
        {
            ids?.iter().for_each(|id| _ = unused.remove(id));
        }
    }
    let mut writer = Writer::beside(shared);
    unused.into_iter().try_for_each(|id| writer.remove(id)).map_err(BackupError::file(directory))
}

/// The directory that holds `file`, which is `.` for a bare name.
pub fn parent(file: &Path) -> &Path {
    file.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}
