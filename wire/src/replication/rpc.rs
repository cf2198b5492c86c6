//! Requests and replies between admitted nodes. One QUIC stream serves one purpose, and requests and replies alternate
//! on it. Each is its length as a big-endian `u32`, and that many bytes of versioned postcard.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::command::{Outcome, Run};
use super::entry::{Entry, LogId, Member, Membership};
use super::join::Endorsement;

/// A vote, by which a node promises to follow a candidate or leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    /// Term of the vote.
    pub term: u64,
    /// Id of the candidate or leader.
    pub node: u64,
    /// Whether a quorum has granted the vote, so that its node is the leader.
    pub committed: bool,
}

/// First frame on every connection between nodes, in both directions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Id of the sending node, for which its certificate must be valid.
    pub node: u64,
    /// Newest rule level that the sender can apply.
    pub rule_level: u16,
    /// Process of the sender.
    pub life: Life,
    /// End of the sender's log on disk, which never goes back. After a leader has cut the log off, it has that leader's
    /// id and the index before the cut. The next appended entry replaces it.
    pub end: Option<LogId>,
    /// Last known process and promise of the receiver, from earlier lives of both nodes.
    pub remembered: Option<Remembered>,
    /// Whether the sender's operator trusts its data directory, even if the directory is older than the node's
    /// promises.
    pub trusted: bool,
}

/// Frame after the [`Hello`] of the node that dials. The other node reads it only if it does not know the sender.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endorsements {
    /// Endorsements, each by another member, at most [`crate::limits::ENDORSEMENTS_MAX`].
    pub all: Vec<Endorsement>,
}

/// One process of a server, from its start to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    /// Number that each start raises. It is on disk before the process sends anything.
    pub incarnation: u64,
    /// Random id of the process. Two ids with the same incarnation prove that a data directory was copied.
    pub id: [u8; 16],
}

/// Knowledge of a node about another one, from earlier connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remembered {
    /// Latest process of the other node.
    pub life: Life,
    /// Last entry that the other node has promised to have on disk.
    pub promised: Option<LogId>,
}

/// Request from one node to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Hands writes to the leader, which proposes them.
    Forward {
        /// Runs, which stay in this order.
        #[serde(borrow)]
        runs: Vec<Run<'a>>,
    },
    /// Asks for the log index that a replica must have applied before it answers a read that begins now.
    ReadIndex,
    /// Asks for the private key of the cluster's authority. Only voters receive it.
    CaKey,
    /// Announces a new address of the sender.
    Announce {
        /// The sender as it wants to be listed.
        member: Member,
    },
    /// Hands a newcomer's join request to the leader, from a node that does not lead.
    Join {
        /// An encoded [`super::join::JoinRequest`].
        #[serde(borrow)]
        request: &'a [u8],
    },
    /// Removes a member for good. The answer comes when the node is removed. A repetition does no harm.
    Remove {
        /// Id of the member.
        node: u64,
        /// Name of the server on which an operator asked for the removal.
        by: &'a str,
    },
    /// Asks whether the receiver would vote for the sender. This comes before a term is raised.
    PreVote {
        /// End of the sender's log.
        last_log_id: Option<LogId>,
        /// Leader whose process is known to have died; `None` if the sender has another reason.
        dead: Option<u64>,
    },
    /// Carries presence and typing. Nothing of it is stored, and nothing depends on its arrival.
    Whispers {
        /// Whispers in the order in which they happened.
        whispers: Vec<Whisper>,
    },
    /// Carries hashes of the sender's state, which the receiver compares with its own. The answer is
    /// [`PeerReply::Done`].
    States {
        /// Indices of applied entries, each with the hash of the state after it.
        places: Vec<(u64, [u8; 32])>,
    },
    /// Asks whether the receiver has a link to a node. A receiver that is asked about itself proves with any answer
    /// that it runs.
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
    /// Asks the receiver to endorse the sender's key.
    Endorse {
        /// Certificate request for the key (PKCS #10, DER).
        #[serde(borrow)]
        request: &'a [u8],
    },
    /// Reports that the sender's disk is low, or has room again. The answer is [`PeerReply::Done`].
    DiskLow {
        /// Whether the disk is low.
        low: bool,
    },
    /// Asks for the private key of one authority. Only voters receive it. The answer is [`PeerReply::CaKey`].
    AuthorityKey {
        /// Pin of the authority: the first half of the SHA-256 of its public key.
        pin: [u8; 16],
    },
    /// Reports that the sender, which leads, is about to stop. The receiver stands for election at once. The answer is
    /// [`PeerReply::Done`].
    Resign,
    /// Carries the sender's settings, and asks for the receiver's. The answer is [`PeerReply::Settings`].
    Settings(ClusterSettings),
    /// Reports that fsync is slow on the sender's disk, or fast again. The answer is [`PeerReply::Done`].
    DiskSlow {
        /// Present fsync latency in milliseconds; `None` if the disk is not slow any more.
        fsync_ms: Option<u32>,
    },
}

/// Settings of one node that should be the same on all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSettings {
    /// Days for which messages are kept, 0 for ever.
    pub message_days: u32,
    /// Value of `message_days` that an operator has confirmed on this node, 0 if none.
    pub confirmed_message_days: u32,
    /// Days after which an unused device is logged out, 0 for never.
    pub device_days: u32,
    /// Names and values of the settings that are only compared, as on the command line.
    pub others: Vec<(String, String)>,
}

/// Address of a member, as another member reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddress {
    /// Id of the member.
    pub node: u64,
    /// Address as `HOST:PORT`.
    pub address: String,
}

/// Notice between nodes that is never stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Whisper {
    /// Lists all users who are connected to the sender, at most [`crate::limits::WHISPERED_USERS_MAX`].
    Everybody {
        /// Ids of the users.
        users: Vec<u64>,
    },
    /// A user has connected to the sender.
    Came {
        /// Id of the user.
        user: u64,
    },
    /// A user has disconnected from the sender, and stayed away for a while.
    Left {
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
    /// A wrong password was given. Nodes of earlier releases cannot decode a request that contains this.
    Guessed {
        /// Number that is computed from the name of the account. No account of that name needs to exist.
        account: u64,
        /// Network of the client: an IPv4 address in its IPv6 form, or the first half of an IPv6 address.
        network: [u8; 16],
        /// Id of the account's device that sent the password; 0 if unknown.
        device: u64,
    },
    /// Somebody has logged in. Only earlier releases send this, and it is ignored.
    Entered {
        /// Number of the account, as in [`Whisper::Guessed`].
        account: u64,
        /// Network of the client, as in [`Whisper::Guessed`].
        network: [u8; 16],
        /// Id of the device; 0 for none.
        device: u64,
    },
    /// The owner of an account was notified of all wrong passwords so far. Nodes of earlier releases cannot decode a
    /// request that contains this.
    // Dumps of released messages have this name.
    #[serde(rename = "Told")]
    Notified {
        /// Number of the account, as in [`Whisper::Guessed`].
        account: u64,
    },
}

impl Whisper {
    /// Whether the whisper is about presence or typing, so that earlier releases can decode it.
    #[must_use]
    pub const fn is_about_people(&self) -> bool {
        !matches!(self, Self::Guessed { .. } | Self::Entered { .. } | Self::Notified { .. })
    }
}

/// Reply of a node to a [`PeerRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerReply {
    /// Answers [`PeerRequest::Vote`] with the node's present vote.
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
    Forwarded {
        /// Outcomes of the commands, one list for each run.
        outcomes: Vec<Vec<Outcome>>,
    },
    /// Answers [`PeerRequest::ReadIndex`] with a log index.
    ReadIndex {
        /// Log index up to which entries must be applied.
        index: u64,
    },
    /// Answers [`PeerRequest::CaKey`] and [`PeerRequest::AuthorityKey`].
    CaKey {
        /// Private key, PEM. Never logged.
        pem: String,
    },
    /// The request was carried out, and there is nothing more to report.
    Done,
    /// Answers [`PeerRequest::Join`] with the leader's decision.
    Join {
        /// An encoded [`super::join::JoinReply`] for the newcomer.
        reply: Vec<u8>,
    },
    /// The answering node is not the leader.
    NotLeader {
        /// Id of the leader, if the answering node knows it.
        leader: Option<u64>,
    },
    /// The answering node has too much to do. The sender may ask again later.
    Overloaded,
    /// The request failed, and would fail again at once.
    Failed {
        /// Explanation for the log of the asking node.
        reason: String,
    },
    /// Answers [`PeerRequest::Remove`]. The node is no member any more, and no member accepts its messages.
    Removed {
        /// Number of voters that are left.
        voters: u32,
    },
    /// Answers [`PeerRequest::PreVote`] without a change to any vote.
    PreVote {
        /// Whether the answering node would vote for the sender. It does if it has no leader, and if its own log does
        /// not go further.
        granted: bool,
    },
    /// Answers [`PeerRequest::Reaches`] with yes or no.
    Reaches {
        /// Whether the answering node has a link to the node in question.
        linked: bool,
    },
    /// Answers [`PeerRequest::Clock`] with the present time of the node.
    Clock {
        /// Time on the machine's clock, in milliseconds since 1970, UTC.
        time_ms: u64,
        /// Time that the answering node would stamp on an entry now. It differs from the clock if the clock is
        /// certainly wrong.
        stamp_ms: u64,
    },
    /// Answers [`PeerRequest::Endorse`] with a signed statement about the key.
    Endorsed(Endorsement),
    /// Answers [`PeerRequest::Settings`] with the settings of the answering node.
    Settings(ClusterSettings),
}

/// Outcome of an append, in the terms of Raft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendOutcome {
    /// All entries are flushed to disk.
    Success,
    /// The entries up to this one are flushed to disk.
    Partial(Option<LogId>),
    /// The receiver has another entry before the first one sent.
    Conflict,
    /// A newer leader or candidate exists, and has this vote.
    HigherVote(Vote),
}

/// Description of a snapshot, sent before its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotHeader {
    /// Name of the snapshot in the nodes' logs.
    pub id: String,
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

/// One datagram between admitted nodes: a heartbeat, or its answer. Datagrams pass the data that waits in the link's
/// streams. A lost one is not repeated, because the next one follows soon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Datagram {
    /// The leader still leads, while one of its appends takes long.
    Heartbeat {
        /// Vote of the leader.
        vote: Vote,
        /// Last entry that a quorum has.
        leader_commit: Option<LogId>,
    },
    /// The receiver of a heartbeat answers.
    // Dumps of released messages have this name.
    #[serde(rename = "Heard")]
    Acknowledged {
        /// Vote that the answering node holds now: the leader's, or a newer one.
        vote: Vote,
    },
}
