//! RPCs between cluster members. Each QUIC stream serves one purpose, and requests and replies alternate on it. Each
//! message is its length as a big-endian `u32`, followed by that many bytes of versioned postcard.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::command::{Outcome, Run};
use super::entry::{Entry, LogId, Member, Membership};
use super::join::CrossSignature;
use crate::v2::admin::{BackupState, Severity};
use crate::v2::call::OwnedSignal;

/// A Raft vote: the candidate or leader that a node follows in a term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    /// Term of the vote.
    pub term: u64,
    /// Id of the candidate or leader.
    pub node: u64,
    /// Whether a quorum has granted the vote, so that its node is the leader.
    pub committed: bool,
}

/// Peer handshake: the first frame on every connection between nodes, in both directions.
///
/// Its layout never changes, because servers of different releases recognise each other by it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Id of the sending node, for which its certificate must be valid.
    pub node: u64,
    /// Cluster version of the sender. A link opens only between servers of the same version.
    pub cluster_version: u16,
    /// Incarnation of the sender.
    pub incarnation: Incarnation,
    /// End of the sender's durable log, which never decreases. After a leader has truncated the log, it has that
    /// leader's id and the index before the truncation. The next appended entry replaces it.
    pub end: Option<LogId>,
    /// The receiver's last known incarnation and acknowledged index, which persist across restarts of both nodes.
    pub last_known: Option<LastKnown>,
    /// Whether the sender's operator has overridden the rollback guard, trusting the data directory even if it lacks
    /// entries that the node acknowledged.
    pub trusted: bool,
}

/// Frame after the dialling node's [`Hello`]. The other node reads it only if it does not know the sender.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrossSignatures {
    /// Cross-signatures, each by a different member, at most [`crate::limits::CROSS_SIGNATURES_MAX`].
    pub all: Vec<CrossSignature>,
}

/// Identifies one run of a node's process, from start to exit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incarnation {
    /// Incremented at each start, and persisted before the process sends anything.
    pub number: u64,
    /// Random id of the process. Two ids with the same number prove that a data directory was cloned.
    pub id: [u8; 16],
}

/// What a node has recorded about a peer on earlier connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastKnown {
    /// Latest incarnation of the peer.
    pub incarnation: Incarnation,
    /// Last entry that the peer has acknowledged as durable.
    pub acked: Option<LogId>,
}

/// Request from one node to another.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerRequest<'a> {
    /// Asks for a vote (RequestVote in Raft).
    Vote {
        /// Vote of the candidate.
        vote: Vote,
        /// End of the candidate's log.
        last_log_id: Option<LogId>,
    },
    /// Appends entries to the receiver's log (AppendEntries in Raft). It is also the heartbeat.
    Append {
        /// Vote of the leader.
        vote: Vote,
        /// Position of the entry before the first one in `entries`.
        prev_log_id: Option<LogId>,
        /// Last entry that a quorum has.
        leader_commit: Option<LogId>,
        /// Entries to append, without gaps.
        #[serde(borrow)]
        entries: Vec<Entry<'a>>,
    },
    /// Installs a snapshot (InstallSnapshot in Raft). The content follows on the stream, a state database of
    /// [`SnapshotHeader::bytes`] bytes.
    Snapshot {
        /// Vote of the leader.
        vote: Vote,
        /// Description of the content.
        header: SnapshotHeader,
    },
    /// Forwards writes to the leader, which proposes them.
    Forward(#[serde(borrow)] Run<'a>),
    /// Asks for the log index that a replica must have applied before it answers a read that begins now.
    ReadIndex,
    /// Asks for the private key of a CA. Only voters receive it. The reply is [`PeerReply::CaKey`].
    CaKey {
        /// Pin of the CA: the first half of the SHA-256 of its public key. `None` means the only CA of a cluster that
        /// has never rotated it.
        pin: Option<[u8; 16]>,
    },
    /// Announces a new address of the sender.
    Announce {
        /// The sender as it wants to be listed.
        member: Member,
    },
    /// Forwards a join request from a follower to the leader.
    Join {
        /// An encoded [`super::join::JoinRequest`].
        #[serde(borrow)]
        request: &'a [u8],
    },
    /// Permanently removes a member. The reply is sent once the node is removed. Idempotent.
    Remove {
        /// Id of the member.
        node: u64,
        /// Name of the server on which an operator asked for the removal.
        by: &'a str,
        /// Whether to go on although the member has files that a majority of the remaining voters lacks.
        now: bool,
    },
    /// Pre-vote: asks whether the receiver would vote for the sender, before the sender increments its term.
    PreVote {
        /// End of the sender's log.
        last_log_id: Option<LogId>,
    },
    /// Gossips presence, typing and failed logins. Delivery is best-effort, and nothing is stored.
    Gossip {
        /// Events in the order in which they happened.
        events: Vec<GossipEvent>,
    },
    /// Divergence check: hashes of the sender's state, which the receiver compares with its own. The reply is
    /// [`PeerReply::Done`].
    StateHashes {
        /// Indices of applied entries, each with the hash of the state after it.
        hashes: Vec<(u64, [u8; 32])>,
    },
    /// Asks whether the receiver has a link to a node. If it is asked about itself, any reply proves that it is alive.
    Reaches {
        /// Id of the node.
        node: u64,
    },
    /// Asks for the time on the receiver's clock.
    Clock,
    /// Reports the addresses at which the sender reaches members, itself included. They replace all that it reported
    /// before.
    Addresses {
        /// Addresses of members, at most [`crate::limits::ADDRESSES_MAX`].
        known: Vec<KnownAddress>,
    },
    /// Asks the receiver to cross-sign the sender's key.
    CrossSign {
        /// Certificate request for the key (PKCS #10, DER).
        #[serde(borrow)]
        request: &'a [u8],
    },
    /// Reports the state of the sender's disk. The reply is [`PeerReply::Done`].
    Disk {
        /// Whether the disk is low on free space.
        low: bool,
        /// Current fsync latency in milliseconds if the disk is slow, otherwise `None`.
        fsync_ms: Option<u32>,
    },
    /// Leader transfer: the leader is about to stop, and the receiver starts an election immediately. The reply is
    /// [`PeerReply::Done`].
    Resign,
    /// Carries the sender's settings, and asks for the receiver's. The answer is [`PeerReply::Settings`].
    Settings(NodeSettings),
    /// Asks for the vote that the receiver holds. The sender was started from a copy of its data directory.
    CurrentVote,
    /// Replicates a part of an upload. The reply is [`PeerReply::FileProgress`] or [`PeerReply::FilesFull`].
    FileAppend {
        /// Id of the file.
        file: u64,
        /// Position of `bytes` in the file. They are ignored if the receiver has fewer than this many.
        offset: u64,
        /// At most [`crate::limits::FILE_RANGE_BYTES_MAX`] bytes. Without any, the request only asks for the progress.
        #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
        bytes: &'a [u8],
    },
    /// Asks for a part of a file, to repair a copy or to serve a client. The reply is [`PeerReply::FileRange`].
    FileRange {
        /// Id of the file.
        file: u64,
        /// Position of the first byte.
        offset: u64,
        /// Most bytes in the reply. More than [`crate::limits::FILE_RANGE_BYTES_MAX`] are never sent.
        count: u32,
    },
    /// Asks which files the receiver lacks. The reply is [`PeerReply::FileInventory`].
    FileInventory,
    /// Asks for the problems that only the receiver knows of.
    Alerts,
    /// Asks for the key of the receiver's file tickets.
    TicketKey,
    /// Asks for the state of the receiver's machine, for administrators. The reply is [`PeerReply::Report`].
    Report {
        /// Whether the receiver is to run the checks of `node doctor`, unless it has just done so.
        examine: bool,
    },
    /// Asks how far the receiver is from the nearest majority of the voters. The reply is [`PeerReply::QuorumRoundTrip`].
    QuorumRoundTrip,
    /// Forwards signals of calls to the receiver's clients. Delivery is best effort, and nothing is stored. The reply is
    /// [`PeerReply::Done`].
    Signals {
        /// Signals that the sending node has authorized, in the order in which it did so.
        signals: Vec<OwnedSignal>,
    },
}

// `Debug` leaves out the join request, which holds the secret of a join code, and the contents of files.
super::debug_only! {
    PeerRequest<'a> {
        Vote { vote, last_log_id },
        Append { vote, prev_log_id, leader_commit, entries },
        Snapshot { vote, header },
        Forward(value),
        ReadIndex,
        CaKey { pin },
        Announce { member },
        Join,
        Remove { node, by, now },
        PreVote { last_log_id },
        Gossip { events },
        StateHashes { hashes },
        Reaches { node },
        Clock,
        Addresses { known },
        CrossSign { request },
        Disk { low, fsync_ms },
        Resign,
        Settings(value),
        CurrentVote,
        FileAppend { file, offset },
        FileRange { file, offset, count },
        FileInventory,
        Alerts,
        TicketKey,
        Report { examine },
        QuorumRoundTrip,
        Signals,
    }
}

/// The files of a node: all with an id up to `upto`, except `missing`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    /// Highest id about which the inventory says anything.
    pub upto: u64,
    /// Ids of the files without a complete, undamaged copy, ascending.
    pub missing: Vec<u64>,
}

impl Inventory {
    /// Whether the node has the file with this id, given that the file exists.
    #[must_use]
    pub fn has(&self, file: u64) -> bool {
        file <= self.upto && self.missing.binary_search(&file).is_err()
    }
}

/// What `node status` shows about the configuration of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSettings {
    /// Release of the node.
    pub release: String,
    /// Names and values of the flags that should be the same on all nodes.
    pub flags: Vec<(String, String)>,
}

/// Address of a member, as another member reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddress {
    /// Id of the member.
    pub node: u64,
    /// Address as `HOST:PORT`.
    pub address: String,
}

/// An ephemeral event that nodes gossip to each other. It is never stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum GossipEvent {
    /// Lists all users who are connected to the sender, at most [`crate::limits::GOSSIP_USERS_MAX`].
    OnlineUsers {
        /// Ids of the users.
        users: Vec<u64>,
    },
    /// A user has connected to the sender.
    Online {
        /// Id of the user.
        user: u64,
    },
    /// A user has disconnected from the sender, and stayed away for a while.
    Offline {
        /// Id of the user.
        user: u64,
    },
    /// A user has begun or stopped typing.
    Typing {
        /// Id of the conversation.
        conversation: u64,
        /// Id of the user.
        user: u64,
        /// Whether the user types.
        on: bool,
        /// Ids of the conversation's members.
        audience: Vec<u64>,
    },
    /// A login failed with a wrong password.
    LoginFailed {
        /// Number that is computed from the name of the account. No account of that name needs to exist.
        account: u64,
        /// Subnet of the client: an IPv4 address in its IPv6 form, or the first half of an IPv6 address.
        network: [u8; 16],
        /// Id of the account's device that sent the password; 0 if unknown.
        device: u64,
    },
    /// The owner of an account was notified of all wrong passwords so far.
    Notified {
        /// Number of the account, as in [`GossipEvent::LoginFailed`].
        account: u64,
    },
    /// A member of a room has begun or stopped typing.
    RoomTyping {
        /// Id of the room.
        room: u64,
        /// Id of the user.
        user: u64,
        /// Whether the user types.
        on: bool,
    },
}

/// Reply of a node to a [`PeerRequest`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerReply {
    /// Answers [`PeerRequest::Vote`] with the node's current vote.
    Vote {
        /// Vote that the answering node holds now.
        vote: Vote,
        /// Whether that vote is for the candidate.
        granted: bool,
        /// End of the answering node's log.
        last_log_id: Option<LogId>,
    },
    /// Answers [`PeerRequest::Append`] with the result of the append.
    Append(AppendOutcome),
    /// Answers [`PeerRequest::Snapshot`] after the content has arrived.
    Snapshot {
        /// Vote that the answering node holds now. It equals the sender's if the snapshot was installed.
        vote: Vote,
    },
    /// Answers [`PeerRequest::Forward`] with the outcomes of the writes.
    Forwarded(Vec<Outcome>),
    /// Answers [`PeerRequest::ReadIndex`] with a log index.
    ReadIndex {
        /// Log index up to which entries must be applied.
        index: u64,
    },
    /// Answers [`PeerRequest::CaKey`].
    CaKey {
        /// Private key, PEM. Never logged.
        pem: String,
    },
    /// The request was executed, and there is nothing more to report.
    Done,
    /// Answers [`PeerRequest::Join`] with the leader's decision.
    Join {
        /// An encoded [`super::join::JoinReply`] for the joining node.
        reply: Vec<u8>,
    },
    /// The answering node is not the leader.
    NotLeader {
        /// Id of the leader, if the answering node knows it.
        leader: Option<u64>,
    },
    /// The answering node is overloaded. The sender may retry later.
    Overloaded,
    /// The request failed, and would fail again at once.
    Failed {
        /// Explanation for the log of the asking node.
        reason: String,
    },
    /// Answers [`PeerRequest::Remove`]. The node is no longer a member, and no member accepts its messages.
    Removed {
        /// Number of voters that are left.
        voters: u32,
    },
    /// Answers [`PeerRequest::PreVote`] without a change to any vote.
    PreVote {
        /// Whether the answering node would vote for the sender. It would if it has no leader and its own log is not
        /// more up to date.
        granted: bool,
    },
    /// Answers [`PeerRequest::Reaches`] with yes or no.
    Reaches {
        /// Whether the answering node has a link to the node in question.
        linked: bool,
    },
    /// Answers [`PeerRequest::Clock`] with the current time of the node.
    Clock {
        /// Time on the machine's clock, in milliseconds since 1970, UTC.
        time_ms: u64,
    },
    /// Answers [`PeerRequest::CrossSign`] with a cross-signature for the key.
    CrossSigned(CrossSignature),
    /// Answers [`PeerRequest::Settings`] with the settings of the answering node.
    Settings(NodeSettings),
    /// Answers [`PeerRequest::CurrentVote`]; `None` if the answering node has never voted or followed a leader.
    CurrentVote(Option<Vote>),
    /// Answers [`PeerRequest::FileAppend`] with the bytes that the node has. If that is the size of the file, its copy is
    /// verified and fsynced.
    FileProgress(u64),
    /// Answers [`PeerRequest::FileAppend`] if the node has no space for the file.
    FilesFull,
    /// Answers [`PeerRequest::FileRange`] with bytes that match their checksums. There may be fewer than asked for, or none.
    FileRange(
        #[serde(serialize_with = "super::serialize_as_bytes", deserialize_with = "super::deserialize_bytes")] Vec<u8>,
    ),
    /// Answers [`PeerRequest::FileInventory`].
    FileInventory(Inventory),
    /// Answers [`PeerRequest::Alerts`] with messages for an administrator.
    Alerts(Vec<String>),
    /// Answers [`PeerRequest::TicketKey`].
    TicketKey(TicketKey),
    /// Answers [`PeerRequest::Report`].
    Report(NodeReport),
    /// Answers [`PeerRequest::QuorumRoundTrip`].
    QuorumRoundTrip {
        /// The round trip in milliseconds; `None` if the answering node has no links to a majority.
        ms: Option<u32>,
    },
}

// `Debug` leaves out the CA key, the join reply with its backup passphrase, and the contents of files.
super::debug_only! {
    PeerReply {
        Vote { vote, granted, last_log_id },
        Append(value),
        Snapshot { vote },
        Forwarded(value),
        ReadIndex { index },
        CaKey,
        Done,
        Join,
        NotLeader { leader },
        Overloaded,
        Failed { reason },
        Removed { voters },
        PreVote { granted },
        Reaches { linked },
        Clock { time_ms },
        CrossSigned(value),
        Settings(value),
        CurrentVote(value),
        FileProgress(value),
        FilesFull,
        FileRange,
        FileInventory(value),
        Alerts(value),
        TicketKey(value),
        Report(value),
        QuorumRoundTrip { ms },
    }
}

/// The state of a node's machine. Clients receive it as a [`crate::v2::admin::NodeHealth`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    /// Size of the data disk in bytes; 0 if the system does not report it.
    pub disk_bytes: u64,
    /// Free bytes on that disk.
    pub free_bytes: u64,
    /// What the scheduled backups are doing.
    pub backups: BackupState,
    /// Time of the newest backup, in milliseconds since 1970, UTC.
    pub backup_ms: Option<u64>,
    /// Whether the checks of `node doctor` are running.
    pub is_examining: bool,
    /// The results of the checks. Empty while they run, and unless the request has asked for them.
    pub findings: Vec<NodeFinding>,
}

/// The result of one check of `node doctor`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFinding {
    /// What was checked.
    pub label: String,
    /// How much attention the result needs.
    pub severity: Severity,
    /// What was found, followed by the remedy unless it is fine.
    pub text: String,
}

/// Verifies the file tickets of one process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketKey {
    /// Ed25519 public key.
    pub public: [u8; 32],
    /// Seconds since the process started, by which its tickets expire.
    pub uptime_s: u64,
}

/// Outcome of an append, in the terms of Raft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendOutcome {
    /// All entries are fsynced.
    Success,
    /// The receiver has another entry before the first one sent.
    Conflict,
    /// A newer leader or candidate exists, and has this vote.
    HigherVote(Vote),
}

/// Description of a snapshot, sent before its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotHeader {
    /// Last entry whose effects the snapshot includes.
    pub last_log_id: Option<LogId>,
    /// Entry that set the membership below.
    pub membership_log_id: Option<LogId>,
    /// Members as of that entry.
    pub membership: Membership,
    /// Size of the content in bytes.
    pub bytes: u64,
    /// SHA-256 of the content.
    pub sha256: [u8; 32],
}

/// The datagram with which a leader asserts its leadership while the answer to a heartbeat on a stream is late.
/// Datagrams bypass data queued on the link's streams. A lost one is not retransmitted, because the next one follows soon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// Vote of the leader.
    pub vote: Vote,
}
