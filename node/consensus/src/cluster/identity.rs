//! The data directory: this node's identity, keys and certificates.
//!
//! | file | content |
//! |---|---|
//! | `node.json` | ids, names and the [format](super::format); written last, so that it marks a complete identity |
//! | `node.key` | this node's private key, mode 0600 |
//! | `node.crt` | this node's certificate |
//! | `ca.crt` | the certificate of the cluster's CA |
//! | `ca.key` | the private key of the CA, mode 0600, on voters only |
//! | `next-ca.crt`, `next-ca.key`, `next-node.crt` | the same for the new CA during a rotation, see [`super::ca_rotation`] |
//! | `offered-ca.key` | key of a CA that this node has generated and that is not in the log yet |
//! | `endorsements` | other members' cross-signatures of this node's key |
//! | `joining.json` | id of a joining node that has not been admitted yet |
//! | `peers.json` | addresses of the other members, for a node that has lost its databases |
//! | `member-keys.json` | keys of the other members, for the same node, see [`super::member_keys`] |
//! | `reached.json` | last working IP addresses of members that are listed by host name, see [`super::addresses`] |
//! | `former-members.json` | addresses at which a fork of the cluster may run, see [`super::fencing`] |
//! | `new/`, `lost-ID/` | a staged identity, and the files of a lost one, see `node::rejoin` |
//! | `log.db`, `state.db` | the databases, see [`node_storage`] |
//! | `log.mark` | the end of the log, used to detect a rollback of `log.db` |
//! | `recovery-passphrase` | see [`super::passphrase`], mode 0600 |
//! | `lock` | held by the running process, which writes there what it waits for before it serves |
//! | `admin.sock` | socket for `node status` and other administration, mode 0600 |
//!
//! Files are replaced atomically and fsynced before the call returns. Errors name the file, which is either
//! inaccessible ([`IdentityError::File`]) or malformed ([`IdentityError::Damaged`]).

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, FileExt as _, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use node_base::env::Entropy;
use node_base::program::NODE;
use node_storage::fault::{DAMAGED, Damage};
use rcgen::{KeyPair, PublicKeyData};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde::{Deserialize, Serialize};
use wire::replication::join::CrossSignature;
use wire::replication::rpc::CrossSignatures;

use super::format::{self, NewerFormat, Versioned};
use super::permissions::{self, PermissionsError};
use crate::trust::ca::{self, Ca, CaError};
use crate::trust::certificate;
use crate::trust::chains::Credentials;
use crate::trust::cross_signature::{self, Purpose};
use crate::trust::fingerprint::{Fingerprint, Pin};

/// File in the data directory that a running node has locked.
pub const LOCK: &str = "lock";

/// Name of the socket that operators' commands use; see `node::operator::admin`.
pub const ADMIN_SOCKET: &str = "admin.sock";

/// File with the [`Identity`]. A data directory holds a server exactly if it has this file.
pub const IDENTITY: &str = "node.json";

/// File with the id of a joining node that has not been admitted yet.
const JOINING: &str = "joining.json";

/// Name of the file with the cross-signatures that this node presents.
const CROSS_SIGNATURES: &str = "endorsements";

/// File with the ids of the nodes cross-signed since the last recovery or restore. Missing if there was none.
const CROSS_SIGNED: &str = "endorsed";

/// Files that hold the votes and entries that this node has acknowledged.
const DATABASES: [&str; 2] = ["log.db", "state.db"];

/// Files with private keys of a CA; see [`super::ca_rotation`].
const CA_KEYS: [&str; 3] = ["ca.key", "next-ca.key", "offered-ca.key"];

/// Bytes of the smallest SQLite database, which is one page.
const DATABASE_BYTES_MIN: u64 = 512;

/// Longest path of a Unix socket in bytes: `sun_path` holds 108, on macOS 104, including the terminating zero.
const SOCKET_PATH_BYTES_MAX: usize = if cfg!(target_os = "linux") { 107 } else { 103 };

/// Reasons why a data directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The directory or its lock file cannot be made, written or locked.
    #[error(
        "cannot use the data directory {path}: {source}; make it writable for this user, or choose another --data-dir"
    )]
    Directory {
        /// The directory or the lock file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The path of the administration socket is longer than the system allows.
    #[error("the path {path} is too long for a Unix socket (at most {max} bytes); choose a shorter --data-dir")]
    TooLong {
        /// Path of the socket.
        path: PathBuf,
        /// Most bytes that such a path may have.
        max: usize,
    },
    /// A file in the directory cannot be read or written.
    #[error("cannot use {path}: {source}{}", advice_for(.path, .source))]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// Other users can access the directory, and its permissions were not restricted.
    #[error(transparent)]
    Permissions(#[from] PermissionsError),
    /// A newer release has written the directory.
    #[error(transparent)]
    Newer(#[from] NewerFormat),
    /// Another process holds the lock.
    #[error("{path} is in use by another running node: stop that one first, or choose another --data-dir")]
    InUse {
        /// The data directory.
        path: PathBuf,
    },
    /// The directory holds no identity.
    #[error("{path} is not a data directory: pass the --data-dir of a node that has been started")]
    Nobody {
        /// The data directory.
        path: PathBuf,
    },
    /// A file is missing that has to be there, or its content is malformed.
    #[error("{path} is damaged: {reason}; {}", advice(.path))]
    Damaged {
        /// Path of the file.
        path: PathBuf,
        /// Description of the damage, for an operator.
        reason: String,
    },
    /// Another member has found that the directory is a stale copy.
    #[error(
        "{path} is marked as a stale copy, and stays so until the newest directory replaces it or --trust-data is given. \
         The reason was: {reason}"
    )]
    Stale {
        /// The data directory.
        path: PathBuf,
        /// Error with which the node stopped then.
        reason: String,
    },
    /// A certificate could not be made.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// The system's random source failed.
    #[error("the system's random source failed: {0}")]
    Random(#[from] getrandom::Error),
}

impl IdentityError {
    /// Describes the missing or truncated database, without advice, if that is the error. The node's keys and
    /// `node.json` are intact in that case.
    pub fn lost_database(&self) -> Option<Damage> {
        match self {
            IdentityError::Damaged { path, reason } if is_database(path) => Some(Damage::new(path, reason)),
            _ => None,
        }
    }
}

/// Refuses the data directory of a newer release, without writing anything.
///
/// # Errors
/// [`NewerFormat`].
pub fn refuse_newer_format(directory: &Path) -> Result<(), NewerFormat> {
    format::refuse_newer(directory.join(IDENTITY))?;
    format::refuse_newer(directory.join(JOINING))
}

fn is_database(path: &Path) -> bool {
    path.file_name().is_some_and(|name| DATABASES.iter().any(|database| name == *database))
}

/// Advice for a file that the system does not let this process use, after a semicolon. Of disks that are full or fail,
/// [`node_storage::fault::remedy`] knows more.
fn advice_for(path: &Path, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::PermissionDenied => {
            "; nothing is damaged, but the user that runs the server must own it and run this command".to_owned()
        }
        io::ErrorKind::NotFound | io::ErrorKind::InvalidData => format!("; {}", advice(path)),
        _ => String::new(),
    }
}

/// Advice for a damaged file. Without its identity a server cannot rejoin automatically.
fn advice(damaged: &Path) -> String {
    if is_database(damaged) {
        DAMAGED.into()
    } else {
        format!(
            "restore this file from a copy, if you have one. Otherwise move this data directory away, and run the \
             command that `{NODE} join-code` prints on another server, or `{NODE} restore` if none is left"
        )
    }
}

/// A data directory, locked for this process.
#[derive(Debug)]
pub struct DataDir {
    entropy: Entropy,
    path: PathBuf,
    lock: File,
    /// Held while the list of cross-signed nodes changes.
    cross_signing: Mutex<()>,
}

/// Content of `node.json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// Id of the node. It is random and never reused: a wiped node is a new node.
    pub node: u64,
    /// Name of the node, chosen by its operator.
    pub name: String,
    /// Id of the cluster. It is random, and part of every name in a certificate.
    pub cluster_id: String,
    /// Name of the cluster, chosen at bootstrap.
    pub cluster_name: String,
    /// Address under which the others know this node: `HOST:PORT`.
    pub address: String,
    /// The address, if an operator chose it (`--advertise`). It is kept for starts without that flag.
    pub advertise: Option<String>,
    /// Whether this node bootstrapped the cluster, and so must initialise the log if that has not happened yet.
    #[serde(rename = "founder")]
    pub bootstrapped: bool,
    /// Whether the databases have been created.
    ///
    /// From then on they hold acknowledged votes and entries. A node that has lost its databases must not take part
    /// under this identity.
    #[serde(default)]
    pub begun: bool,
    /// Name of the server on which an operator removed this node from the cluster, once this node knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed_by: Option<String>,
    /// Whether `node recover` or `node restore` has made this node the only member, and it has not served since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// Time at which `node restore` made this directory, in milliseconds since 1970. Of two directories with one key,
    /// the one that was restored last is the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_ms: Option<u64>,
    /// Ids of the members that `node recover` or `node restore` removed here, without the consent of a majority.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub superseded: BTreeSet<u64>,
    /// Evidence that this directory is a stale copy. While it is set, the node starts only with `--trust-data`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<String>,
    /// Keys of the members at the time when this node was admitted. It accepts them before it has the cluster's log.
    #[serde(rename = "acquaintances", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub known_peers: BTreeMap<u64, Fingerprint>,
    /// Pins of CAs that are retired. Old join codes stay in many unit files and are still recognised.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_pins: Vec<String>,
    /// Whether this server has no reason to expect a weak backup passphrase, which release 0.1.0 accepted. It is false if
    /// that release has written this file, or if the server received a weak passphrase when it joined or was restored.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refuses_weak_passphrase: bool,
}

/// Names and address of a cluster's first node.
#[derive(Debug, Clone)]
pub struct Names<'a> {
    /// Name of the node.
    pub node: &'a str,
    /// Name of the cluster.
    pub cluster: &'a str,
    /// Address of the node; see [`Identity::address`].
    pub address: String,
    /// Address that the operator chose; see [`Identity::advertise`].
    pub advertise: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Joining {
    node: u64,
}

impl Drop for DataDir {
    fn drop(&mut self) {
        // A process that is being started has copies of all open files until its program runs. Closing this one would
        // leave the directory locked until then.
        let _ = self.lock.unlock();
    }
}

impl DataDir {
    /// Creates the directory if it is missing, restricts it to its owner (mode 0700) and locks it. `entropy` is for the
    /// ids of a new node.
    ///
    /// # Errors
    /// It cannot be created, restricted, written or locked, or a newer release has written it.
    pub fn open(path: &Path, entropy: Entropy) -> Result<Self, IdentityError> {
        refuse_newer_format(path)?;
        let at = |path: &Path| {
            let path = path.to_owned();
            |source| IdentityError::Directory { path, source }
        };
        fs::DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(at(path))?;
        let path = path.canonicalize().map_err(at(path))?;
        let socket = path.join(ADMIN_SOCKET);
        if socket.as_os_str().len() > SOCKET_PATH_BYTES_MAX {
            return Err(IdentityError::TooLong { path: socket, max: SOCKET_PATH_BYTES_MAX });
        }
        permissions::restrict_to_owner(&path)?;
        let lock_path = path.join(LOCK);
        let lock =
            OpenOptions::new().create(true).truncate(false).write(true).open(&lock_path).map_err(at(&lock_path))?;
        match lock.try_lock() {
            Ok(()) => Ok(DataDir { entropy, path, lock, cross_signing: Mutex::default() }),
            Err(fs::TryLockError::WouldBlock) => Err(IdentityError::InUse { path }),
            Err(fs::TryLockError::Error(source)) => Err(IdentityError::Directory { path: lock_path, source }),
        }
    }

    /// Whether the path still leads to the directory that was opened.
    ///
    /// A running process keeps deleted files open, and everything that it writes to them is gone when it ends.
    pub fn is_in_place(&self) -> bool {
        let place = |found: fs::Metadata| (found.dev(), found.ino());
        match (self.lock.metadata().map(place), fs::metadata(self.file(LOCK)).map(place)) {
            (Ok(held), Ok(found)) => held == found,
            (_, Err(error)) => error.kind() != io::ErrorKind::NotFound,
            (Err(_), Ok(_)) => true,
        }
    }

    /// Leaves the reason why this process does not serve yet for commands such as `node status`. It goes into the lock
    /// file, because a directory with any other file would not count as empty.
    pub fn note_waiting(&self, reason: &str) {
        // The reason is printed too, so nothing depends on this copy.
        let _ = self.lock.set_len(0).and_then(|()| self.lock.write_all_at(reason.as_bytes(), 0));
    }

    /// Absolute path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Path of a file in the directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Reads the identity of this node; `None` if the directory holds no node.
    ///
    /// # Errors
    /// `node.json` is unreadable, damaged, or missing although databases exist: bootstrapping there would overwrite the
    /// old cluster. Or a database that this node has used is missing or truncated.
    pub fn identity(&self) -> Result<Option<Identity>, IdentityError> {
        let identity = self.node_json()?;
        for name in DATABASES {
            let size = fs::metadata(self.file(name)).ok().map(|found| found.len());
            match &identity {
                // SQLite would take such a file for a new database.
                Some(identity) if identity.begun && size.is_none_or(|size| size < DATABASE_BYTES_MIN) => {
                    let what = if size.is_none() { "missing" } else { "empty or cut off" };
                    return Err(self.damaged(name, format!("it is {what}, although this server has written to it")));
                }
                None if size.is_some() => {
                    return Err(self.damaged(IDENTITY, format!("it is missing, although {name} exists")));
                }
                _ => {}
            }
        }
        Ok(identity)
    }

    /// Content of `node.json`, if there is one. The databases are not looked at.
    ///
    /// # Errors
    /// The file is unreadable or damaged.
    pub fn node_json(&self) -> Result<Option<Identity>, IdentityError> {
        self.read_json(IDENTITY)
    }

    /// Addresses of the other members, as they were last recorded.
    ///
    /// # Errors
    /// The file is unreadable or damaged.
    pub fn peers(&self) -> Result<Vec<String>, IdentityError> {
        Ok(self.read_json("peers.json")?.unwrap_or_default())
    }

    /// Records the addresses of the other members.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save_peers(&self, addresses: &[String]) -> Result<(), IdentityError> {
        self.write_json("peers.json", &addresses)
    }

    /// Records that the databases exist.
    ///
    /// # Errors
    /// `node.json` cannot be written.
    pub fn begun(&self, identity: &Identity) -> Result<(), IdentityError> {
        if identity.begun { Ok(()) } else { self.keep(&Identity { begun: true, ..identity.clone() }) }
    }

    /// Bootstraps a cluster: generates its CA and this node's identity.
    ///
    /// # Errors
    /// The random source failed, a certificate could not be made, or a file could not be written.
    pub fn bootstrap(&self, names: Names<'_>) -> Result<Identity, IdentityError> {
        let cluster_id = data_encoding::HEXLOWER.encode(&self.entropy.bytes::<8>()?);
        let identity = self.certify(names, &cluster_id, &Ca::generate(&cluster_id)?, None)?;
        self.keep(&identity)?;
        Ok(identity)
    }

    /// Makes the certificates of a cluster's first member. `known` is its id and key, if it has them already. The
    /// caller stores the identity, after everything else that belongs to it.
    ///
    /// # Errors
    /// The random source failed, a certificate could not be made, or a file could not be written.
    pub fn certify(
        &self,
        names: Names<'_>,
        cluster_id: &str,
        ca: &Ca,
        known: Option<(u64, KeyPair)>,
    ) -> Result<Identity, IdentityError> {
        let (node, key) = match known {
            Some(known) => known,
            None => (self.new_node_id()?, ca::new_key()?),
        };
        let certificate = ca.sign(&ca::request(&key)?, node, cluster_id)?;
        self.write("ca.key", 0o600, ca.key_pem().as_bytes())?;
        self.write("node.key", 0o600, key.serialize_pem().as_bytes())?;
        self.write_certificates(ca.certificate(), &certificate)?;
        Ok(Identity {
            node,
            name: names.node.to_owned(),
            cluster_id: cluster_id.to_owned(),
            cluster_name: names.cluster.to_owned(),
            address: names.address,
            advertise: names.advertise,
            bootstrapped: true,
            refuses_weak_passphrase: true,
            ..Identity::default()
        })
    }

    /// Id and certificate request of a node that wants to join.
    ///
    /// They are the same at every attempt. So an attempt whose answer was lost can be repeated with the same code.
    ///
    /// # Errors
    /// The random source failed, or a file could not be read or written.
    pub fn prepare_to_join(&self) -> Result<(u64, Vec<u8>), IdentityError> {
        let joining = match self.read_json::<Joining>(JOINING)? {
            Some(joining) => joining,
            None => {
                let key = ca::new_key()?;
                self.write("node.key", 0o600, key.serialize_pem().as_bytes())?;
                let joining = Joining { node: self.new_node_id()? };
                self.write_json(JOINING, &Versioned::new(&joining))?;
                joining
            }
        };
        Ok((joining.node, self.certificate_request()?))
    }

    /// Makes a certificate request for this node's key.
    ///
    /// # Errors
    /// The key cannot be read.
    pub fn certificate_request(&self) -> Result<Vec<u8>, IdentityError> {
        Ok(ca::request(&self.key_pair("node.key")?)?)
    }

    /// Cross-signs the key of another node, for which `request` is a certificate request.
    ///
    /// # Errors
    /// This node's key or certificate cannot be read, or the request is damaged.
    pub fn cross_sign(
        &self,
        cluster_id: &str,
        node: u64,
        request: &[u8],
        purpose: Purpose,
    ) -> Result<CrossSignature, IdentityError> {
        let certificate = self.certificate("node.crt")?;
        let key = self.key_pair("node.key")?;
        let cross_signature = cross_signature::cross_sign(certificate, key, (node, request), cluster_id, purpose)?;
        let _one_at_a_time = self.cross_signing.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(mut cross_signed) = self.cross_signed()
            && cross_signed.insert(node)
        {
            self.write(CROSS_SIGNED, 0o600, &wire::replication::encode(&cross_signed))?;
        }
        Ok(cross_signature)
    }

    /// Revokes all cross-signatures by this node, because their holders belong to the lost history.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn revoke_cross_signatures(&self) -> Result<(), IdentityError> {
        self.write(CROSS_SIGNED, 0o600, &wire::replication::encode(&BTreeSet::<u64>::new()))
    }

    /// Whether this node has cross-signed `node`, and has not revoked that.
    pub fn has_cross_signed(&self, node: u64) -> bool {
        self.cross_signed().is_none_or(|cross_signed| cross_signed.contains(&node))
    }

    /// Nodes cross-signed since the last revocation; `None` if there never was one.
    fn cross_signed(&self) -> Option<BTreeSet<u64>> {
        let bytes = fs::read(self.file(CROSS_SIGNED)).ok()?;
        wire::replication::decode(&bytes).ok()
    }

    /// Other members' cross-signatures of this node's key.
    ///
    /// # Errors
    /// The file cannot be read. Damaged content is no error: the members are asked again.
    pub fn cross_signatures(&self) -> Result<Vec<CrossSignature>, IdentityError> {
        let path = self.file(CROSS_SIGNATURES);
        match fs::read(&path) {
            Ok(bytes) => match wire::replication::decode::<CrossSignatures>(&bytes) {
                Ok(cross_signatures) => Ok(cross_signatures.all),
                Err(error) => {
                    tracing::warn!(%error, path = %path.display(), "cannot decode the cross-signatures; requesting new ones");
                    Ok(Vec::new())
                }
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(source) => Err(IdentityError::File { path, source }),
        }
    }

    /// Replaces the cross-signatures.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save_cross_signatures(&self, all: Vec<CrossSignature>) -> Result<(), IdentityError> {
        self.write(CROSS_SIGNATURES, 0o600, &wire::replication::encode(&CrossSignatures { all }))
    }

    /// Whether the directory belongs to a joining node that was not admitted yet.
    ///
    /// # Errors
    /// `joining.json` cannot be read.
    pub fn is_joining(&self) -> Result<bool, IdentityError> {
        Ok(self.read_json::<Joining>(JOINING)?.is_some())
    }

    /// Certificate and key with which a joining node answers probes. The certificate is for the key of the join
    /// request, and signed by it.
    ///
    /// # Errors
    /// The key cannot be read.
    pub fn joiner_credentials(&self) -> Result<(CertificateDer<'static>, PrivateKeyDer<'static>), IdentityError> {
        let pair = self.key_pair("node.key")?;
        Ok((ca::self_signed(&pair)?, pair.into()))
    }

    /// Replaces the identity.
    ///
    /// # Errors
    /// `node.json` cannot be written.
    pub fn keep(&self, identity: &Identity) -> Result<(), IdentityError> {
        self.write_json(IDENTITY, &Versioned::new(identity))
    }

    /// Replaces this node's address.
    ///
    /// # Errors
    /// `node.json` cannot be read or written.
    pub fn save_address(&self, address: &str) -> Result<(), IdentityError> {
        // Read again, because other parts of this process may have changed it since the start.
        match self.node_json()? {
            Some(identity) => self.keep(&Identity { address: address.to_owned(), ..identity }),
            None => Ok(()),
        }
    }

    /// Stores the identity and the certificates that the cluster has given to a joining node.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn admitted(
        &self,
        identity: &Identity,
        ca: &CertificateDer<'_>,
        certificate: &CertificateDer<'_>,
    ) -> Result<(), IdentityError> {
        self.write_certificates(ca, certificate)?;
        self.keep(identity)?;
        // Only for tidiness: with `node.json` in place the file is never read again.
        let _ = fs::remove_file(self.file(JOINING));
        Ok(())
    }

    /// This node's certificate and key, under the first CA.
    ///
    /// # Errors
    /// Files are missing or damaged, or do not belong together.
    pub fn credentials(&self, identity: &Identity) -> Result<Credentials, IdentityError> {
        let pair = self.key_pair("node.key")?;
        let ca = self.certificate("ca.crt")?;
        let certificate = self.certificate("node.crt")?;
        if Pin::of_certificate(&certificate) != Some(Pin::of_key(&pair.subject_public_key_info())) {
            return Err(self.damaged("node.key", "it is not the key of node.crt".into()));
        }
        if !certificate::is_issued_by(&certificate, &ca) {
            return Err(self.damaged("node.crt", "it was not issued by ca.crt".into()));
        }
        if !certificate::is_node(&certificate, identity.node, &identity.cluster_id) {
            return Err(self.damaged("node.crt", "it is not the certificate of the node in node.json".into()));
        }
        Ok(Credentials { cluster_id: identity.cluster_id.clone(), ca, certificate, key: pair.into() })
    }

    /// Fingerprint of this node's key.
    ///
    /// # Errors
    /// The key is missing or damaged.
    pub fn key(&self) -> Result<Fingerprint, IdentityError> {
        Ok(Fingerprint::of_key(&self.key_pair("node.key")?.subject_public_key_info()))
    }

    /// Pin of the first CA.
    ///
    /// # Errors
    /// The certificate is missing or damaged.
    pub fn pin(&self) -> Result<Pin, IdentityError> {
        Pin::of_certificate(&self.certificate("ca.crt")?).ok_or_else(|| self.damaged("ca.crt", "no certificate".into()))
    }

    /// The first CA, if this node keeps its key.
    ///
    /// # Errors
    /// Files are damaged, or do not belong together.
    pub fn ca(&self) -> Result<Option<Ca>, IdentityError> {
        if !self.file("ca.key").exists() {
            return Ok(None);
        }
        let key = self.key_pair("ca.key")?;
        if Pin::of_key(&key.subject_public_key_info()) != self.pin()? {
            return Err(self.damaged("ca.key", "it is not the key of ca.crt".into()));
        }
        Ok(Some(Ca::from_parts(self.certificate("ca.crt")?, key)))
    }

    /// Overwrites and deletes all private keys of CAs. Returns false if there were none.
    ///
    /// A removed node has no use for them, and whoever finds its disk could use them.
    ///
    /// # Errors
    /// A file cannot be written or deleted.
    pub fn erase_ca_keys(&self) -> Result<bool, IdentityError> {
        let mut found = false;
        for name in CA_KEYS {
            let path = self.file(name);
            let forget = || {
                let mut file = match OpenOptions::new().write(true).open(&path) {
                    Ok(file) => file,
                    Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
                    Err(error) => return Err(error),
                };
                // The blocks can be read long after the name is gone. Some disks write the zeros elsewhere, which
                // nothing here can prevent.
                file.write_all(&vec![0; usize::try_from(file.metadata()?.len()).unwrap_or_default()])?;
                file.sync_all()?;
                fs::remove_file(&path)?;
                File::open(&self.path)?.sync_all()?;
                Ok(true)
            };
            found |= forget().map_err(|source| IdentityError::File { path: path.clone(), source })?;
        }
        Ok(found)
    }

    fn new_node_id(&self) -> Result<u64, IdentityError> {
        let id = self.entropy.bytes()?;
        // Positive in every language that reads the state database, and never 0, which stands for no node.
        Ok((u64::from_be_bytes(id) >> 1).max(1))
    }

    /// Reads the PEM key in the file `name`.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn key_pair(&self, name: &str) -> Result<KeyPair, IdentityError> {
        KeyPair::from_pem(&self.read_text(name)?).map_err(|error| self.damaged(name, error.to_string()))
    }

    pub(super) fn certificate(&self, name: &str) -> Result<CertificateDer<'static>, IdentityError> {
        CertificateDer::from_pem_slice(self.read_text(name)?.as_bytes())
            .map_err(|error| self.damaged(name, error.to_string()))
    }

    fn write_certificates(&self, ca: &CertificateDer<'_>, node: &CertificateDer<'_>) -> Result<(), IdentityError> {
        self.write("ca.crt", 0o644, certificate_pem(ca).as_bytes())?;
        self.write("node.crt", 0o644, certificate_pem(node).as_bytes())
    }

    pub(super) fn damaged(&self, name: &str, reason: String) -> IdentityError {
        IdentityError::Damaged { path: self.file(name), reason }
    }

    fn read_text(&self, name: &str) -> Result<String, IdentityError> {
        let path = self.file(name);
        fs::read_to_string(&path).map_err(|source| match source.kind() {
            io::ErrorKind::InvalidData => self.damaged(name, source.to_string()),
            _ => IdentityError::File { path, source },
        })
    }

    pub(super) fn read_json<T: for<'a> Deserialize<'a>>(&self, name: &str) -> Result<Option<T>, IdentityError> {
        match self.read_text(name) {
            Ok(text) => serde_json::from_str(&text).map(Some).map_err(|error| self.damaged(name, error.to_string())),
            Err(IdentityError::File { source, .. }) if source.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(super) fn write_json<T: Serialize>(&self, name: &str, value: &T) -> Result<(), IdentityError> {
        let text = serde_json::to_string_pretty(value).expect("plain structs have a JSON form");
        self.write(name, 0o600, text.as_bytes())
    }

    /// Replaces a file atomically and fsyncs it: a crash leaves the old content or the new.
    pub fn write(&self, name: &str, mode: u32, content: &[u8]) -> Result<(), IdentityError> {
        let path = self.file(name);
        let temporary = self.file(&format!("{name}.new"));
        let write = || {
            // A file left over from a crash may have another mode.
            remove_if_exists(&temporary)?;
            let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
            file.write_all(content)?;
            file.sync_all()?;
            fs::rename(&temporary, &path)?;
            File::open(&self.path)?.sync_all()
        };
        write().map_err(|source| IdentityError::File { path: path.clone(), source })
    }
}

/// Deletes a file. One that is missing is no error.
pub fn remove_if_exists(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

pub(super) fn certificate_pem(certificate: &CertificateDer<'_>) -> String {
    let text = data_encoding::BASE64.encode(certificate);
    let lines: Vec<&str> = (0..text.len()).step_by(64).map(|at| &text[at..text.len().min(at + 64)]).collect();
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
}

#[cfg(test)]
pub(crate) mod tests {
    use std::assert_matches;

    use super::*;
    use crate::trust::certificate::is_node;

    pub(crate) fn names() -> Names<'static> {
        Names { node: "a", cluster: "lab", address: "h:1".into(), advertise: None }
    }

    /// Bootstraps a cluster in a temporary directory.
    pub(crate) fn bootstrapped() -> (tempfile::TempDir, DataDir, Identity) {
        let directory = tempfile::tempdir().unwrap();
        let data = DataDir::open(directory.path(), Entropy::system()).unwrap();
        let identity = data.bootstrap(names()).unwrap();
        (directory, data, identity)
    }

    #[test]
    fn first_and_joining_node_get_certificates_from_one_ca() {
        let (_directory, first, identity) = bootstrapped();
        let second = tempfile::tempdir().unwrap();
        assert_eq!(first.identity().unwrap().as_ref(), Some(&identity));
        let credentials = first.credentials(&identity).unwrap();
        assert!(is_node(&credentials.certificate, identity.node, &identity.cluster_id));
        assert!(!is_node(&credentials.certificate, identity.node + 1, &identity.cluster_id));

        let second = DataDir::open(second.path(), Entropy::system()).unwrap();
        let (node, csr) = second.prepare_to_join().unwrap();
        assert_eq!(second.prepare_to_join().unwrap().0, node, "a repeated attempt is the same node");
        let ca = first.ca().unwrap().unwrap();
        let certificate = ca.sign(&csr, node, &identity.cluster_id).unwrap();
        assert!(ca.sign(&csr[..csr.len() - 1], node, &identity.cluster_id).is_err());
        let joined = Identity { node, name: "b".into(), bootstrapped: false, ..identity.clone() };
        second.admitted(&joined, ca.certificate(), &certificate).unwrap();
        assert_eq!(second.pin().unwrap(), first.pin().unwrap());
        assert!(second.ca().unwrap().is_none());
        assert!(second.save_ca_key(&ca.key_pem()).unwrap());
        assert!(second.ca().unwrap().is_some());
        assert!(!second.save_ca_key(&Ca::generate("x").unwrap().key_pem()).unwrap());
        assert!(second.erase_ca_keys().unwrap() && !second.erase_ca_keys().unwrap());
        assert!(second.ca().unwrap().is_none() && !second.file("ca.key").exists());
    }

    #[test]
    fn data_directory_is_locked_by_one_process() {
        let directory = tempfile::tempdir().unwrap();
        let held = DataDir::open(directory.path(), Entropy::system()).unwrap();
        assert_matches!(DataDir::open(directory.path(), Entropy::system()), Err(IdentityError::InUse { .. }));
        // A process that is being started has a copy of the lock for a moment.
        let copy = held.lock.try_clone().unwrap();
        drop(held);
        DataDir::open(directory.path(), Entropy::system()).unwrap();
        drop(copy);
    }

    #[test]
    fn advice_depends_on_the_error_kind() {
        let text = |file: &str, kind: io::ErrorKind| {
            IdentityError::File { path: file.into(), source: kind.into() }.to_string()
        };
        assert!(text("node.json", io::ErrorKind::PermissionDenied).contains("nothing is damaged"));
        assert!(text("state.db", io::ErrorKind::NotFound).ends_with(DAMAGED));
        assert!(text("node.key", io::ErrorKind::NotFound).contains("restore this file from a copy"));
        assert!(!text("node.json", io::ErrorKind::StorageFull).contains("move"));
    }

    #[test]
    fn key_files_have_mode_0600() {
        let (_directory, data, _) = bootstrapped();
        for name in ["node.key", "ca.key", "node.json"] {
            assert_eq!(fs::metadata(data.file(name)).unwrap().mode() & 0o777, 0o600, "{name}");
        }
    }
}
