//! Administration over a Unix socket in the data directory. Whoever may use the socket (mode 0600) is an operator.
//!
//! Requests and answers are JSON objects, one per line. Requests are `{"command":"status"}`,
//! `{"command":"join-code","valid_s":60}`, `{"command":"members"}`, `{"command":"remove-member","member":"n3"}`,
//! `{"command":"log","filter":"debug"}`, `{"command":"reload"}`, `{"command":"barrier"}`,
//! `{"command":"logout-all","confirm":true}`, `{"command":"manage","action":"show-account","account":"ann"}` and
//! `{"command":"rotate-authority"}`. An answer is an object of the type that [`Request`] names, or `{"error":"…"}`.
//!
//! This module has both sides: the server in a running node, and the client in commands such as `node status`.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::SocketAddr;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixStream as BlockingStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use node_base::causes::causes;
use node_base::limits::{ADMIN_TIMEOUT, GONE_AFTER};
use node_base::program::NODE;
use node_base::task;
use node_consensus::cluster::identity::{ADMIN_SOCKET, LOCK, remove_if_exists};
use node_consensus::files::census::Census;
use node_consensus::quic::release::OtherRelease;
use node_consensus::raft::election::leader::Quorum;
use node_consensus::raft::monitor::clocks::is_skewed;
use node_consensus::raft::monitor::forks::Fork;
use node_storage::free_space::DataDisk;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader as AsyncBufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::Semaphore;
use tower::BoxError;
use wire::replication::entry::Member;

use crate::backup::passphrase::file::PassphraseFile;
use crate::backup::schedule::BackupStatus;
use crate::cluster_records::{RecordId, UnreadableRecord};
use crate::config::listed::Setting;
use crate::os::terminal;
use crate::service::LoginFailureCounts;
use crate::service::admin::import::BATCH_BYTES_MAX;
use crate::service::admin::protocol::{Action, Secret};

/// Administrators served at once. Further ones wait.
const ADMIN_CONNECTIONS_MAX: usize = 8;

/// Bytes of one administrative request. The largest is a batch of an import, in base64.
const ADMIN_REQUEST_BYTES_MAX: u64 = BATCH_BYTES_MAX as u64 * 4 / 3 + 4096;

/// Bytes of the answer to one. The status of a large cluster takes some 100 KB.
const ADMIN_ANSWER_BYTES_MAX: u64 = 4 << 20;

/// Idle timeout of an admin connection, for reads and writes. Requests come from programs, and slots are few.
const ADMIN_IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long an exiting node waits for pending admin replies to be sent.
const ADMIN_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Requests of an administrator.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "kebab-case")]
pub enum Request {
    /// State of the node and its cluster. The answer is a [`Status`].
    Status,
    /// The conditions of `/readyz`. The answer is a [`Readiness`].
    Readiness,
    /// A new join code. The answer is a [`NewCode`].
    JoinCode {
        /// Seconds for which the code is valid, [`JOIN_CODE_LIFETIME`](node_base::limits::JOIN_CODE_LIFETIME) if absent.
        valid_s: Option<u64>,
    },
    /// Members of the cluster. The answer is [`Members`].
    Members,
    /// The checks of `node doctor` that only the node can make. The answer is an [`Examined`].
    Examine,
    /// A test write, which every member must apply. The answer is a [`WriteChecked`].
    CheckWrite,
    /// Starts or finishes a CA rotation. The answer is a [`Rotated`].
    #[serde(rename = "rotate-authority")]
    RotateCa {
        /// Whether to retire the old CA. Otherwise a new CA becomes active alongside the old one.
        #[serde(default)]
        finish: bool,
        /// [`Rotated::pin`] of an answer that had [`Rotated::waits_for`]. With it the request asks for progress and
        /// starts no other change.
        replaces: Option<String>,
    },
    /// URLs and certificate for browsers. The answer is a [`WebStatus`](crate::web_identity::WebStatus).
    Web,
    /// Replaces the web CA. The answer is a [`WebStatus`](crate::web_identity::WebStatus).
    RotateWeb,
    /// Shows or changes the settings of push notifications. The answer is a [`PushStatus`](crate::push::PushStatus).
    Push {
        /// The change.
        change: Option<crate::push::Change>,
    },
    /// Contacts the push services. The answer is an [`Examined`].
    CheckPush,
    /// Shows or changes the TURN relay for calls. The answer is a [`TurnStatus`](crate::turn::TurnStatus).
    Turn {
        /// The change.
        change: Option<crate::turn::Change>,
    },
    /// Contacts the TURN relay. The answer is a [`RelayFindings`](crate::turn::RelayFindings).
    CheckTurn,
    /// Changes the public certificate. The answer is a [`Changed`](crate::web_identity::Changed).
    ChangeWeb {
        /// The change.
        change: crate::web_identity::Change,
        /// Whether the operator has seen its consequences.
        confirm: bool,
    },
    /// Changes the log filter until the process ends. The answer is a [`Logged`].
    Log {
        /// Filter, as in `SAMIRA_LOG_FILTER`.
        filter: String,
    },
    /// Reloads the configuration. The answer is a [`Reloaded`].
    Reload,
    /// Read barrier: waits until `state.db` has everything that was acknowledged. The answer is a [`Barrier`].
    Barrier,
    /// The setting `disk-reserve`. The answer is a number of bytes, or `null` for the default.
    DiskReserve,
    /// The file with the passphrase for backups. The answer is an absolute path, or `null`.
    PassphraseFile,
    /// The recovery passphrase. The answer is a [`Shown`](super::passphrase::Shown).
    ShowPassphrase,
    /// Changes the recovery passphrase. The answer is `null`.
    ChangePassphrase {
        /// The new passphrase; a generated one if absent.
        chosen: Option<Secret>,
    },
    /// A request about accounts, invitations, policy or the audit log. [`Action`] names the answers.
    Manage(Action),
    /// A batch of an import. The answer is a [`BatchAnswer`](crate::service::admin::import::BatchAnswer).
    Import {
        /// The op [`chat_state::features::Import`], in postcard and then base64.
        batch: Secret,
    },
    /// Reserves an imported account for a person of the LDAP directory. The answer is a
    /// [`BatchAnswer`](crate::service::admin::import::BatchAnswer).
    ReserveForDirectory {
        /// Id of the account.
        user: u64,
        /// The id or login name by which the directory knows the person, in lower case.
        key: String,
    },
    /// Logout of every device of every account. The answer is a [`LoggedOut`].
    LogoutAll {
        /// Whether to log them out. Otherwise they are only counted.
        #[serde(default)]
        confirm: bool,
    },
    /// Permanently removes a member. The answer is a [`MemberRemoved`].
    RemoveMember {
        /// Name of the member, or its id as [`MemberStatus::id`] has it.
        member: String,
        /// Whether to go on even if it has files that no majority of the remaining voters has.
        #[serde(default)]
        now: bool,
    },
    /// Counts the copies of the files as if a member were removed. The answer is a [`Census`].
    FilesWithout {
        /// Name or id of the member.
        member: String,
    },
    /// Compares the directory of files with the state again. The answer is a [`Census`].
    RescanFiles,
    /// Gives up files, unless a member has them or does not answer. The answer is a [`Census`].
    ForgetFiles {
        /// Ids from [`Census::unavailable_file_ids`].
        files: Vec<u64>,
    },
    /// The cluster records that the node cannot read. The answer is a list of [`Unreadable`].
    UnreadableRecords,
    /// Deletes a cluster record on all nodes, provided that this node cannot read it. The answer is `null`.
    DiscardRecord {
        /// Name of the record.
        record: RecordId,
        /// The [`Unreadable::revision`] whose deletion the operator has confirmed.
        revision: u64,
    },
}

/// A cluster record that the answering node cannot read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreadable {
    /// Name of the record.
    pub record: RecordId,
    /// Number of writes to the record so far.
    pub revision: u64,
    /// The defect and its remedy, as in [`Status::warnings`].
    pub warning: String,
}

impl From<UnreadableRecord> for Unreadable {
    fn from(error: UnreadableRecord) -> Self {
        Unreadable { record: error.id, revision: error.revision, warning: error.to_string() }
    }
}

/// State of a node and its cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Name of this node.
    pub name: String,
    /// Raft role of this node: `leader`, `follower`, `candidate` or `learner`.
    pub role: String,
    /// Raft term of this node.
    pub term: u64,
    /// Name of the leader, if there is one.
    pub leader: Option<String>,
    /// Index of the newest entry in this node's log.
    pub last_log: Option<u64>,
    /// Index of the newest entry that this node knows to be committed.
    pub committed: Option<u64>,
    /// Index of the newest entry that this node has applied.
    pub applied: Option<u64>,
    /// Hash of the state at `state_hash_at`, hexadecimal. It is the same on every node at the same index.
    pub state_hash: String,
    /// Index of the entry after which the hash was taken.
    pub state_hash_at: Option<u64>,
    /// All members, learners too.
    pub members: Vec<MemberStatus>,
    /// Client connections that are open now.
    pub clients: usize,
    /// Counts of wrong passwords and refused attempts.
    #[serde(flatten)]
    pub passwords: LoginFailureCounts,
    /// Connections refused since the start, at the connection limit or because they were not encrypted.
    pub clients_refused: u64,
    /// Connections evicted for others since the start, mostly unauthenticated ones.
    pub clients_displaced: u64,
    /// Lines of the log that were dropped since the start, because standard error or standard output was blocked.
    pub log_lines_dropped: u64,
    /// Address at which others reach this node.
    pub address: String,
    /// Link for clients, with the address of this node and the pin of the cluster's CA.
    pub client_link: String,
    /// URL of the browser client.
    pub web_url: String,
    /// Id of this node, hexadecimal.
    pub node_id: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Id of the cluster.
    pub cluster_id: String,
    /// Data directory of this node.
    pub data_dir: PathBuf,
    /// The servers that this node waits for, in words. They are missing for a majority, or must confirm something
    /// before this node votes.
    pub waiting_for: Option<String>,
    /// Whether messages are refused, because no majority has free disk space.
    #[serde(default)]
    pub disks_full: bool,
    /// Cluster version of this node.
    #[serde(default, rename = "rule_level")]
    pub cluster_version: u16,
    /// Whether the cluster could have an administrator, and has none who can log in.
    #[serde(default)]
    pub needs_administrator: bool,
    /// Whether a rotation of the CA has begun and is not finished.
    #[serde(default)]
    pub rotates_ca: bool,
    /// Advice about members that run another release. It is also one of the warnings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<String>,
    /// Replication of the attached files. `None` if they could not be counted, which a warning says.
    #[serde(flatten)]
    pub files: Option<Census>,
    /// Status of scheduled backups, if they are configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<BackupStatus>,
    /// Address for monitoring over HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin_http: Option<SocketAddr>,
    /// Warnings for an operator about things that still work.
    pub warnings: Vec<String>,
    /// Running servers with this cluster's id and a different history. Each also has a warning.
    pub forks: Vec<Fork>,
    /// Id of the leader, hexadecimal. Two members may have one name, but never one id.
    pub leader_id: Option<String>,
    /// Numbers of servers that vote, are needed and are reached.
    #[serde(flatten)]
    pub quorum: QuorumStatus,
}

/// Numbers of servers that vote, are needed and are reached.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct QuorumStatus {
    /// Number of servers that vote.
    pub voters: usize,
    /// Number of voters that a decision needs.
    pub needed: usize,
    /// Number of voters that the answering node reaches, itself included.
    pub reached: usize,
    /// Warning that the next failure stops all writes, or that nothing can be written now.
    pub warning: Option<String>,
}

impl From<Quorum> for QuorumStatus {
    fn from(quorum: Quorum) -> Self {
        let warning = quorum.warning();
        QuorumStatus { voters: quorum.voters, needed: quorum.needed, reached: quorum.reached, warning }
    }
}

/// One member, as the answering node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// Id of the member, hexadecimal.
    pub id: String,
    /// Name of the member.
    pub name: String,
    /// Address at which the other servers reach the member.
    pub address: String,
    /// Whether the member votes. A learner does not vote yet.
    pub voter: bool,
    /// Whether the answering node has a link to the member. It counts as connected to itself.
    pub connected: bool,
    /// Release of the member, if it has reported one since the answering node started.
    #[serde(default)]
    pub release: Option<String>,
    /// Set if the member answers, but has no link because it runs another release than the answering node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_release: Option<OtherRelease>,
    /// Reason for which the answering node refuses the member, or cannot rely on it.
    #[serde(default, rename = "trouble", skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
    /// Milliseconds by which the member's clock is ahead of the answering node's, at the last comparison.
    pub clock_ahead_ms: Option<i64>,
    /// A fault of the member in words, with the next step.
    pub note: Option<String>,
}

impl MemberStatus {
    /// Describes a member from the cluster's list. `unreached_for` is the time without a link to the member, `None`
    /// while there is a link. `ahead_ms` becomes [`MemberStatus::clock_ahead_ms`].
    pub fn new(member: Member, voter: bool, unreached_for: Option<Duration>, ahead_ms: Option<i64>) -> Self {
        let id = format!("{:016x}", member.id);
        let stuck = !voter && unreached_for.is_some_and(|time| time >= GONE_AFTER);
        let port = member.address.rsplit(':').next().unwrap_or_default();
        let skewed = ahead_ms.filter(|&ahead_ms| is_skewed(ahead_ms)).map(|ahead_ms| {
            let seconds = ahead_ms.unsigned_abs().div_ceil(1000);
            let which = if ahead_ms > 0 { "ahead of" } else { "behind" };
            format!("its clock is {seconds} s {which} this server's: synchronize them, for example with NTP")
        });
        let note = stuck.then(|| {
            format!(
                "it stays a learner while this address is unreachable: start it, open UDP port {port} there, start it \
                 with --advertise HOST:PORT, or remove it with `{NODE} members remove {id}`"
            )
        });
        let note = note.or(skewed);
        let connected = unreached_for.is_none();
        let Member { name, address, .. } = member;
        MemberStatus {
            id,
            name,
            address,
            voter,
            connected,
            clock_ahead_ms: ahead_ms,
            note,
            fault: None,
            release: None,
            other_release: None,
        }
    }

    /// The member's error with its name and address, for a list of warnings.
    pub fn warning(&self) -> Option<String> {
        self.fault.as_ref().map(|fault| format!("{} ({}): {fault}", self.name, self.address))
    }
}

/// Members of the cluster, and those that were removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// Id of the leader, hexadecimal, if there is one.
    pub leader: Option<String>,
    /// All members, learners too.
    pub members: Vec<MemberStatus>,
    /// Members that were removed.
    pub removed: Vec<FormerMember>,
    /// Numbers of servers that vote, are needed and are reached.
    #[serde(flatten)]
    pub quorum: QuorumStatus,
}

/// A member that was removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerMember {
    /// Id of the former member, hexadecimal. No server gets this id again.
    pub id: String,
    /// Name of the former member.
    pub name: String,
    /// Name of the server on which an operator requested the removal.
    pub by: String,
    /// Time of the removal in milliseconds since 1970, UTC.
    pub time_ms: u64,
}

/// Result of a test write that the answering node has applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteChecked {
    /// Ids of the connected members that did not apply it in time, hexadecimal.
    pub behind: Vec<String>,
}

/// Answer to a removal that was carried out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRemoved {
    /// Name of the removed member.
    pub name: String,
    /// Id of the removed member, hexadecimal.
    pub id: String,
    /// Number of servers that vote now.
    pub voters: u32,
    /// Whether it is the server that was asked.
    pub itself: bool,
}

/// Answer to a CA rotation request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rotated {
    /// Pin of the newest active CA.
    pub pin: String,
    /// Link for clients with this pin.
    pub client_link: String,
    /// Whether this CA is the only one.
    pub finished: bool,
    /// What the rotation is waiting for, as text. While this is set, the pin and the link are those of the old CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
}

/// Answer to a change of the log filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Logged {
    /// The filter in force.
    pub filter: String,
}

/// Answer to a reload: the settings that have changed, with their new values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reloaded {
    /// Settings that are in force now.
    pub taken_over: Vec<Setting>,
    /// Settings that come into force when the server starts again.
    pub needs_restart: Vec<Setting>,
    /// Settings that differ between the servers now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Answer to [`Request::Readiness`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    /// Reasons why the node is not ready; empty if it is.
    pub failures: Vec<String>,
}

/// Answer to [`Request::Examine`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Examined {
    /// Faults of this node, and the alerts of the others.
    pub faults: Vec<String>,
    /// Recommendations, which are no faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub advice: Vec<String>,
}

/// Answer to [`Request::Barrier`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Barrier {
    /// Whether a majority has confirmed in time that `state.db` is up to date.
    pub is_current: bool,
}

/// Answer to the logout of all devices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedOut {
    /// Number of devices that were logged in when the request arrived.
    pub devices: u64,
}

/// A new join code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewCode {
    /// The code. It is a secret until it is used.
    pub code: String,
    /// Seconds until the code expires.
    pub expires_in_s: u64,
    /// Value for `--peers` beside this code.
    pub peers: String,
}

/// The answer to a request that has failed.
#[derive(Debug, Serialize, Deserialize)]
struct Problem {
    error: String,
}

/// An answer as it is sent over the socket: one line of JSON, with its line feed.
pub struct Answer(String);

impl Answer {
    /// Encodes a value of the type that the [`Request`] names as its answer.
    pub(super) fn new(value: impl Serialize) -> Answer {
        Answer(serde_json::to_string(&value).expect("plain structs have a JSON form") + "\n")
    }

    /// Encodes the error of a request. This is the only place where such an error becomes text.
    fn from_error(error: &dyn std::error::Error) -> Answer {
        Answer::new(Problem { error: causes(error) })
    }
}

/// A line on the socket is not a [`Request`].
#[derive(Debug, thiserror::Error)]
enum InvalidRequest {
    #[error("a request has at most {ADMIN_REQUEST_BYTES_MAX} bytes")]
    TooLong,
    #[error("not a request: {0}")]
    Malformed(serde_json::Error),
}

/// The running node behind the socket.
pub trait Administration: Send + Sync + 'static {
    /// Carries out a request.
    ///
    /// # Errors
    /// The error of the layer that has refused the request or failed. Its text is shown to the operator.
    fn handle(&self, request: Request) -> impl Future<Output = Result<Answer, BoxError>> + Send;
}

/// A socket that is being served.
#[derive(Debug)]
pub struct Served {
    slots: Arc<Semaphore>,
}

impl Served {
    /// Waits until no request is being answered, at most [`ADMIN_DRAIN_TIMEOUT`].
    pub async fn idle(&self) {
        let all = u32::try_from(ADMIN_CONNECTIONS_MAX).expect("a handful") - 1;
        // One slot is always held by the task that waits in `accept`.
        let _ = tokio::time::timeout(ADMIN_DRAIN_TIMEOUT, self.slots.acquire_many(all)).await;
    }
}

/// Serves the socket in `directory` until the process ends.
///
/// # Errors
/// The system's error when the socket cannot be created.
pub fn serve<A: Administration>(directory: &Path, administration: Arc<A>) -> io::Result<Served> {
    let path = directory.join(ADMIN_SOCKET);
    // The directory's lock is held, so a socket there is left from an earlier process.
    remove_if_exists(&path)?;
    let listener = UnixListener::bind(&path)?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
    let slots = Arc::new(Semaphore::new(ADMIN_CONNECTIONS_MAX));
    let served = Served { slots: slots.clone() };
    task::spawn(async move {
        while let Ok(slot) = slots.clone().acquire_owned().await {
            match listener.accept().await {
                Ok((stream, _)) => {
                    let administration = administration.clone();
                    task::spawn(async move {
                        // An error means that the administrator has hung up, which concerns nobody else.
                        let _ = answer(stream, &*administration).await;
                        drop(slot);
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, "administration socket");
                    tokio::time::sleep(ADMIN_TIMEOUT).await;
                }
            }
        }
    });
    Ok(served)
}

async fn answer<A: Administration>(stream: UnixStream, administration: &A) -> io::Result<()> {
    let (read, mut write) = stream.into_split();
    let mut lines = AsyncBufReader::new(read.take(ADMIN_REQUEST_BYTES_MAX));
    let mut line = Vec::new();
    loop {
        // An idle client loses its connection slot.
        let read = tokio::time::timeout(ADMIN_IDLE_TIMEOUT, lines.read_until(b'\n', &mut line)).await?;
        if read? == 0 {
            return Ok(());
        }
        let too_long = !line.ends_with(b"\n") && lines.get_ref().limit() == 0;
        let result = match serde_json::from_slice(&line) {
            _ if too_long => Err(InvalidRequest::TooLong.into()),
            Ok(request) => administration.handle(request).await,
            Err(error) => Err(InvalidRequest::Malformed(error).into()),
        };
        let Answer(reply) = result.unwrap_or_else(|error| Answer::from_error(&*error));
        tokio::time::timeout(ADMIN_IDLE_TIMEOUT, write.write_all(reply.as_bytes())).await??;
        if too_long {
            // The rest of the long line is still to come, so the beginning of the next request is unknown.
            return Ok(());
        }
        line.clear();
        lines.get_mut().set_limit(ADMIN_REQUEST_BYTES_MAX);
    }
}

/// Warning for a commit of the state that does not end.
pub(super) const DISK_HANGS: &str = "a write to state.db has been stalled for seconds, and reads are refused until it completes. Check the disk and \
     other programs that use it; if this persists, stop this server";

fn how_to_start(directory: &Path) -> String {
    if let Some(missing) = crate::os::mounts::missing_above(directory) {
        return format!("mount the disk at {}, for which a server that was started waits", missing.point.display());
    }
    match crate::os::service::runs_in(directory) {
        true => format!("on a new machine run `sudo {NODE} setup`, and otherwise `sudo systemctl start samira`"),
        false => "start one, or pass its --data-dir".into(),
    }
}

/// Errors of a request to a running node.
#[derive(Debug, thiserror::Error)]
pub enum AskError {
    /// No node runs on the data directory.
    #[error("no node is running on {directory} ({source}); {}", how_to_start(.directory))]
    NotRunning {
        /// The data directory that was given.
        directory: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// Another user runs the node.
    #[error("permission denied: run this command with sudo, or as the owner of {directory}")]
    NotAllowed {
        /// The data directory that was given.
        directory: PathBuf,
    },
    /// A node has the data directory open, but does not serve yet.
    #[error("the node on {directory} (process {pid}) is waiting to join its cluster{}", reason_to_wait(.directory))]
    Waiting {
        /// The data directory that was given.
        directory: PathBuf,
        /// Id of the node's process.
        pid: u32,
    },
    /// The node closed the connection without answering.
    #[error(
        "the node on {directory} exited before it answered, so the outcome is unknown: check `{NODE} status` on \
         another server. Its log has the reason"
    )]
    Ended {
        /// The data directory that was given.
        directory: PathBuf,
    },
    /// The connection broke before the answer was complete, or the answer was malformed.
    #[error("the node on {directory} did not answer: {source}")]
    NoAnswer {
        /// The data directory that was given.
        directory: PathBuf,
        /// Error of the connection or of the JSON parser.
        source: io::Error,
    },
    /// The node runs, but did not answer in time.
    #[error(
        "the node on {directory} runs ({}) but did not answer within {} s: it may be frozen or overloaded, or its \
         disk may hang; check its log, and its state with `ps`",
        process(.pid), .timeout.as_secs()
    )]
    Silent {
        /// The data directory that was given.
        directory: PathBuf,
        /// Id of the node's process, if the system reports it.
        pid: Option<i32>,
        /// Time after which the client gave up.
        timeout: Duration,
    },
    /// The node refused the request for this reason.
    #[error("{0}")]
    Refused(String),
}

/// The end of the sentence about a waiting node, with the reason that it has left in its lock file.
fn reason_to_wait(directory: &Path) -> String {
    match std::fs::read_to_string(directory.join(LOCK)) {
        Ok(reason) if !reason.is_empty() => format!(": {}", terminal::sanitize(&reason)),
        _ => ". Its output names the servers that it needs".to_owned(),
    }
}

/// Names the process in words.
fn process(pid: &Option<i32>) -> String {
    pid.map_or_else(|| "its process is there".to_owned(), |pid| format!("process {pid}"))
}

/// Sends a request to the node that runs on a data directory, and waits for the answer, at most [`ADMIN_TIMEOUT`].
///
/// # Errors
/// [`AskError`] if no node runs there, if it does not answer, or if it refuses.
pub fn ask<T: for<'a> Deserialize<'a>>(directory: &Path, request: &Request) -> Result<T, AskError> {
    ask_within(ADMIN_TIMEOUT, directory, request)
}

/// The disk of a data directory, with the reserve of its node if that answers.
pub fn data_disk(directory: &Path) -> DataDisk {
    DataDisk::new(directory, ask_within(ADMIN_IDLE_TIMEOUT, directory, &Request::DiskReserve).ok().flatten())
}

/// The file with the passphrase for backups: the one that the running node uses, or else that in the data directory.
pub fn passphrase_file(directory: &Path) -> Option<PathBuf> {
    let configured = ask_within(ADMIN_IDLE_TIMEOUT, directory, &Request::PassphraseFile).ok().flatten();
    configured.or_else(|| PassphraseFile::new(None, directory).in_use())
}

/// Process that has locked a data directory, from the system's list of locks. To try the lock could keep a
/// node from starting. Only Linux has that list.
fn holder(directory: &Path) -> Option<u32> {
    let lock = format!(":{}", std::fs::metadata(directory.join(LOCK)).ok()?.ino());
    let locks = std::fs::read_to_string("/proc/locks").ok()?;
    locks.lines().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let &[_, "FLOCK", _, _, pid, file, ..] = words.as_slice() else { return None };
        file.ends_with(&lock).then(|| pid.parse().ok())?
    })
}

fn ask_within<T: for<'a> Deserialize<'a>>(
    timeout: Duration,
    directory: &Path,
    request: &Request,
) -> Result<T, AskError> {
    let not_running = |source: io::Error| match holder(directory) {
        _ if source.kind() == io::ErrorKind::PermissionDenied => {
            AskError::NotAllowed { directory: directory.to_owned() }
        }
        Some(pid) => AskError::Waiting { directory: directory.to_owned(), pid },
        None => AskError::NotRunning { directory: directory.to_owned(), source },
    };
    let mut stream = BlockingStream::connect(directory.join(ADMIN_SOCKET)).map_err(not_running)?;
    let pid = cfg_select! {
        target_os = "linux" => rustix::net::sockopt::socket_peercred(&stream).ok().map(|peer| peer.pid.as_raw_pid()),
        _ => None,
    };
    let no_answer = |source: io::Error| match source.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => {
            AskError::Silent { directory: directory.to_owned(), pid, timeout }
        }
        _ => AskError::NoAnswer { directory: directory.to_owned(), source },
    };
    stream.set_read_timeout(Some(timeout)).map_err(no_answer)?;
    let request = serde_json::to_string(request).expect("plain enums have a JSON form") + "\n";
    stream.write_all(request.as_bytes()).map_err(no_answer)?;
    let mut line = String::new();
    BufReader::new(stream.take(ADMIN_ANSWER_BYTES_MAX)).read_line(&mut line).map_err(no_answer)?;
    if line.is_empty() {
        return Err(AskError::Ended { directory: directory.to_owned() });
    }
    if let Ok(Problem { error }) = serde_json::from_str(&line) {
        return Err(AskError::Refused(error));
    }
    // The kind `InvalidData` would bring the advice for damaged databases.
    serde_json::from_str(&line).map_err(|error| no_answer(io::Error::other(error)))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn answer_size_is_bounded() {
        let directory = tempfile::tempdir().unwrap();
        let listener = std::os::unix::net::UnixListener::bind(directory.path().join(ADMIN_SOCKET)).unwrap();
        let sender = std::thread::spawn(move || {
            let (mut socket, _) = listener.accept().unwrap();
            while socket.write_all(&[b'x'; 65536]).is_ok() {}
        });
        let error = ask::<Status>(directory.path(), &Request::Status).unwrap_err();
        assert_matches!(error, AskError::NoAnswer { .. }, "{error}");
        sender.join().unwrap();
    }

    #[test]
    fn exit_during_a_request_is_an_unknown_outcome() {
        let directory = tempfile::tempdir().unwrap();
        let listener = std::os::unix::net::UnixListener::bind(directory.path().join(ADMIN_SOCKET)).unwrap();
        let node = std::thread::spawn(move || BufReader::new(listener.accept().unwrap().0).lines().next());
        let error = ask::<Status>(directory.path(), &Request::Status).unwrap_err();
        assert_matches!(error, AskError::Ended { .. }, "{error}");
        node.join().unwrap();
    }

    #[test]
    fn distinguishes_a_frozen_node_from_a_stopped_one() {
        let directory = tempfile::tempdir().unwrap();
        let ask = || {
            ask_within::<Status>(Duration::from_millis(50), directory.path(), &Request::Status).unwrap_err().to_string()
        };
        assert!(ask().contains("no node is running"), "{}", ask());
        // The kernel accepts the connection and no process reads from it, as when the node is stopped.
        let _listener = std::os::unix::net::UnixListener::bind(directory.path().join(ADMIN_SOCKET)).unwrap();
        let error = ask();
        assert!(error.contains(&format!("runs (process {}) but did not answer within", std::process::id())), "{error}");
        assert!(error.contains("frozen") && !error.contains("os error"), "{error}");
    }
}
