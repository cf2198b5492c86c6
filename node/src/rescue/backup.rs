//! A backup: a consistent copy of `state.db` with a manifest behind it, in one file.
//!
//! ```text
//! state.db, as SQLite writes it | manifest, JSON | its SHA-256 | length of both, 8 bytes, big endian | "SAMIRA BACKUP 2\n"
//! ```
//!
//! The first form had no SHA-256 of the manifest, and is still read.
//!
//! SQLite ignores what follows its last page, so its tools can read a backup too. The process that asks for a backup makes
//! the copy, over a connection of its own. The node need not run.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use rcgen::{KeyPair, PublicKeyData};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::sealed::Sealed;
use super::{RescueError, names};
use crate::cluster::export::{self, Exported};
use crate::env::{Clock, Entropy};
use crate::host::valid_name;
use crate::storage::room;
use crate::storage::state::{self, copy_gently};
use crate::trust::fingerprint::Pin;

/// Last bytes of every backup, with the version of its form.
const MAGIC: &[u8; 16] = b"SAMIRA BACKUP 2\n";

/// Last bytes of a backup in the first form. They differ from [`MAGIC`] in two bits.
const FIRST_MAGIC: &[u8; 16] = b"SAMIRA BACKUP 1\n";

/// Longest manifest. Its longest part are the names of the members.
const MANIFEST_BYTES_MAX: u64 = 1 << 20;

/// Bytes that are copied at a time.
const PIECE_BYTES: usize = 256 << 10;

/// Facts about a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Time at which the backup was made, in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// Id of the server that made the backup.
    pub node: u64,
    /// Name of that server, which a restored one gets too.
    #[serde(default)]
    pub name: Option<String>,
    /// Id of the cluster.
    pub cluster_id: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Pin of the cluster's authority.
    pub pin: String,
    /// Pins of earlier authorities, which old join codes have.
    #[serde(default)]
    pub former_pins: Vec<String>,
    /// Index of the last entry in the state.
    pub index: u64,
    /// Term of that entry.
    pub term: u64,
    /// Hash of the state at that entry, hexadecimal.
    pub state_hash: String,
    /// Names of the members.
    pub members: Vec<String>,
    /// Bytes of the state.
    pub bytes: u64,
    /// SHA-256 of these bytes, hexadecimal.
    pub sha256: String,
    /// Certificate and key of the authority, and the key of the server that made the backup, as PEM and encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<Sealed>,
}

impl Manifest {
    /// Whether the names are such as a server accepts. They are printed, and become part of certificates.
    fn is_harmless(&self) -> bool {
        let is_id = self.cluster_id.len() == 16 && self.cluster_id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let mut names = self.members.iter().chain(&self.name).chain([&self.cluster]);
        is_id && names.all(|name| valid_name(name))
    }
}

/// Makes a backup of the node in a data directory, and replaces `file` when it is complete. With a passphrase it holds
/// the keys of the authority and of this server. With `verify` the backup is checked first, as [`verify`] does.
///
/// # Errors
/// [`RescueError`] if there is no node, if its state cannot be read, or if the file cannot be written. An old backup in
/// its place is then still there.
pub fn make(directory: &Path, file: &Path, passphrase: Option<&str>, verify: bool) -> Result<Manifest, RescueError> {
    let identity = export::identity(directory)?;
    let exported = export::export(directory)?;
    check_target(file, directory)?;
    let keys = passphrase.map(|_| keys(directory, &exported)).transpose()?;
    let part = Part::new(file, "part")?;
    let state = directory.join("state.db");
    check_room(&state, parent(file))?;
    let copy = copy_gently(&state, &part.0)?;
    if keys.is_some() && export::export(directory)? != exported {
        return Err(RescueError::Authority(ROTATING));
    }
    let applied = copy.applied().ok_or(RescueError::Empty { path: state })?;
    let (bytes, sha256) = digest(&part.0, u64::MAX, |_| Ok(())).map_err(RescueError::file(&part.0))?;
    let sealed = keys.zip(passphrase).map(|(text, passphrase)| {
        let sealed = Sealed::new(&text, &sha256, passphrase, Entropy::system());
        sealed.map_err(|error| RescueError::file(file)(error.into()))
    });
    let manifest = Manifest {
        time_ms: Clock::system().unix_ms(),
        node: identity.node,
        name: Some(identity.name),
        cluster_id: identity.cluster_id,
        cluster: exported.cluster,
        pin: exported.pin,
        former_pins: identity.former_pins,
        index: applied.index,
        term: applied.term,
        state_hash: HEXLOWER.encode(&copy.state_hash()),
        members: names(&copy.membership().nodes),
        bytes,
        sha256,
        keys: sealed.transpose()?,
    };
    let finish = || {
        let mut text = serde_json::to_vec(&manifest)?;
        text.extend_from_slice(&Sha256::digest(&text));
        text.extend_from_slice(&(text.len() as u64).to_be_bytes());
        text.extend_from_slice(MAGIC);
        let mut written = OpenOptions::new().append(true).open(&part.0)?;
        written.write_all(&text)?;
        written.sync_all()
    };
    finish().map_err(RescueError::file(&part.0))?;
    if verify {
        self::verify(&part.0)?;
    }
    let replace = || {
        fs::rename(&part.0, file)?;
        File::open(parent(file))?.sync_all()
    };
    replace().map_err(RescueError::file(file))?;
    Ok(manifest)
}

/// Checks that a backup may take this name: it is free, or that of an older backup.
fn check_target(file: &Path, directory: &Path) -> Result<(), RescueError> {
    let place = |path: &Path| path.canonicalize().map_err(RescueError::file(path));
    if place(parent(file))?.starts_with(place(directory)?) {
        return Err(unusable(file, "it would be in the server's own data directory, and be lost with it"));
    }
    match fs::symlink_metadata(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(RescueError::file(file)(error)),
        Ok(found) if found.is_file() && manifest(file).is_ok() => Ok(()),
        Ok(_) => {
            Err(unusable(file, "something is there that is no backup, and it was not replaced: choose another name"))
        }
    }
}

/// Checks that `target` has room for a copy of the database at `state`. On the same disk, the server's reserve stays free.
fn check_room(state: &Path, target: &Path) -> Result<(), RescueError> {
    let found = |path: &Path| fs::metadata(path).map_err(RescueError::file(path));
    let (copied, place) = (found(state)?, found(target)?);
    // If the free space is unknown, writing will show whether there is enough.
    let Some(disk) = room::disk(target) else { return Ok(()) };
    let kept = if place.dev() == copied.dev() { disk.default_reserve() } else { 0 };
    match (copied.len() + kept).saturating_sub(disk.free) {
        0 => Ok(()),
        missing => Err(RescueError::NoRoom { path: target.to_owned(), missing }),
    }
}

/// Reason why the authority cannot be in a backup now.
const ROTATING: &str = "the authority is being replaced: finish that first with `node authority rotate --finish`, or leave out \
                        --with-authority";

/// The authority's certificate and key and this server's key as PEM, in this order.
fn keys(directory: &Path, exported: &Exported) -> Result<Zeroizing<String>, RescueError> {
    if exported.second.is_some() {
        return Err(RescueError::Authority(ROTATING));
    }
    let path = directory.join("ca.key");
    let key = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(RescueError::NoVote);
        }
        read => Zeroizing::new(read.map_err(RescueError::file(&path))?),
    };
    let pair = KeyPair::from_pem(&key).map_err(|error| unusable(&path, &error.to_string()))?;
    if Pin::of_key(&pair.subject_public_key_info()).to_string() != exported.pin {
        return Err(RescueError::Authority(ROTATING));
    }
    let path = directory.join("node.key");
    let own = Zeroizing::new(fs::read_to_string(&path).map_err(RescueError::file(&path))?);
    Ok(Zeroizing::new(format!("{}{}{}", exported.certificate, key.as_str(), own.as_str())))
}

/// Reads the manifest of a backup.
///
/// # Errors
/// [`RescueError::Unusable`] if the file is no backup.
pub fn manifest(file: &Path) -> Result<Manifest, RescueError> {
    let mut backup = File::open(file).map_err(RescueError::file(file))?;
    let mut read = || {
        let end = backup.seek(SeekFrom::End(0))?;
        let mut tail = [0; 24];
        let Some(tail_at) = end.checked_sub(tail.len() as u64) else { return Ok(None) };
        backup.seek(SeekFrom::Start(tail_at))?;
        backup.read_exact(&mut tail)?;
        let [length @ .., _, _, _, _, _, _, _, _, _, _, _, _, _, _, _, _] = tail;
        let length = u64::from_be_bytes(length);
        if !(tail.ends_with(MAGIC) || tail.ends_with(FIRST_MAGIC)) || length > MANIFEST_BYTES_MAX || length > tail_at {
            return Ok(None);
        }
        backup.seek(SeekFrom::Start(tail_at - length))?;
        let mut text = Vec::new();
        (&mut backup).take(length).read_to_end(&mut text)?;
        let json = if tail.ends_with(MAGIC) { without_checksum(&text) } else { Some(&text[..]) };
        let manifest = json.and_then(|json| serde_json::from_slice::<Manifest>(json).ok());
        Ok(manifest.filter(|manifest| manifest.bytes == tail_at - length && manifest.is_harmless()))
    };
    let manifest = read().map_err(RescueError::file(file))?;
    manifest.ok_or_else(|| unusable(file, "it is no backup of `node backup`, or its end is missing or damaged"))
}

/// The bytes before their SHA-256, if it is right.
fn without_checksum(bytes: &[u8]) -> Option<&[u8]> {
    let (content, checksum) = bytes.split_last_chunk::<32>()?;
    (Sha256::digest(content)[..] == checksum[..]).then_some(content)
}

/// Writes the state in a backup to the empty or new file `state`, and checks all of it.
///
/// # Errors
/// [`RescueError`] if the backup is damaged, or if the file cannot be written.
pub(super) fn extract(file: &Path, manifest: &Manifest, state: &Path) -> Result<(), RescueError> {
    let mut options = OpenOptions::new();
    let opened = options.write(true).create(true).truncate(true).mode(0o600).open(state);
    let mut to = opened.map_err(RescueError::file(state))?;
    let (_, sha256) = digest(file, manifest.bytes, |piece| to.write_all(piece)).map_err(RescueError::file(state))?;
    to.sync_all().map_err(RescueError::file(state))?;
    if sha256 != manifest.sha256 {
        return Err(unusable(file, "its content has changed since it was made: use another backup"));
    }
    let copy = state::check(state)?;
    let place = copy.applied().map(|applied| (applied.term, applied.index));
    if place != Some((manifest.term, manifest.index)) || HEXLOWER.encode(&copy.state_hash()) != manifest.state_hash {
        return Err(unusable(file, "its state is another one than its manifest says: use another backup"));
    }
    Ok(())
}

/// Writes a copy of the state in a backup beside it, checks the copy, and deletes it.
///
/// # Errors
/// [`RescueError`] if the backup is damaged, or if there is no room for the copy.
pub fn verify(file: &Path) -> Result<Manifest, RescueError> {
    let manifest = manifest(file)?;
    let copy = Part::new(file, "check")?;
    extract(file, &manifest, &copy.0)?;
    Ok(manifest)
}

/// Passes at most `bytes` of a file to `take`. Returns their number and their SHA-256, hexadecimal.
fn digest(path: &Path, bytes: u64, mut take: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<(u64, String)> {
    let mut file = BufReader::new(File::open(path)?.take(bytes));
    let (mut hash, mut piece, mut count) = (Sha256::new(), vec![0; PIECE_BYTES], 0);
    loop {
        let read = file.read(&mut piece)?;
        if read == 0 {
            return Ok((count, HEXLOWER.encode(&hash.finalize())));
        }
        hash.update(&piece[..read]);
        take(&piece[..read])?;
        count += read as u64;
    }
}

fn unusable(path: &Path, why: &str) -> RescueError {
    RescueError::Unusable { path: path.to_owned(), why: why.to_owned() }
}

fn parent(file: &Path) -> &Path {
    file.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}

/// A temporary file, which is removed when this value is dropped. Its name is the same for all backups in a directory, so
/// that the next one removes what a killed process has left.
struct Part(PathBuf);

impl Part {
    /// Makes an empty file beside `file` that only this user may read.
    fn new(file: &Path, name: &str) -> Result<Part, RescueError> {
        let path = parent(file).join(format!(".samira-backup.{name}"));
        let _ = fs::remove_file(&path);
        // `create_new` refuses a link that somebody else has put there.
        let made = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        made.map_err(RescueError::file(parent(file)))?;
        Ok(Part(path))
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        // It is not there any more if it has become the backup.
        let _ = fs::remove_file(&self.0);
    }
}
