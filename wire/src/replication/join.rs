//! The join protocol for new nodes. A connection without a client certificate may carry nothing else.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::entry::Member;

/// First message of the joining node, after it has checked the pin of the cluster's key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// Secret half of the one-time code. Never logged.
    pub secret: Vec<u8>,
    /// Certificate request (PKCS #10, DER).
    pub csr: Vec<u8>,
    /// The joining node as it wants to be listed. An address without a host (`:PORT`) stands for the address that the
    /// request came from.
    pub member: Member,
    /// Whether an operator chose the name. Otherwise it is the machine's host name, and several machines may have the
    /// same.
    pub named: bool,
}

/// Leaves out the secret of the join code.
impl core::fmt::Debug for JoinRequest {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("JoinRequest").field("member", &self.member).field("named", &self.named).finish_non_exhaustive()
    }
}

/// Reachability check of the address that a joining node wants to advertise. The leader sends it before the join code
/// is consumed. On this connection the joining node has proven that it holds the key of its certificate request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// Address of the asking node, as the members list it.
    pub leader: String,
}

/// The joining node's answer to a [`Probe`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeReply {
    /// Error with which the joining node failed to reach [`Probe::leader`]; `None` if it reached the leader.
    pub failed: Option<String>,
}

/// Answer to a [`JoinRequest`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JoinReply {
    /// The joining node may join.
    Admitted {
        /// Id of the cluster, which is also the name in its certificates.
        cluster_id: String,
        /// Name that the operator gave the cluster.
        cluster_name: String,
        /// Certificate for the joining node's key, DER.
        certificate: Vec<u8>,
        /// Address under which the others will list the joining node.
        address: String,
        /// Members at this moment.
        members: Vec<Member>,
        /// The passphrase of the cluster's backups, if `node setup` has made one. Never logged.
        passphrase: Option<String>,
    },
    /// The joining node may not join.
    Refused(JoinRefusal),
}

// `Debug` leaves out the backup passphrase.
super::debug_only! {
    JoinReply {
        Admitted { cluster_id, cluster_name, address, members },
        Refused(value),
    }
}

/// Frame after a [`JoinReply::Admitted`]. It names the members that the
/// joining node trusts until it has the cluster's log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownPeers {
    /// Ids of members, each with the SHA-256 of its public key.
    pub keys: Vec<(u64, [u8; 32])>,
    /// Cross-signature to present to members that do not know the joining node yet.
    pub cross_signature: Option<CrossSignature>,
}

/// Frame after the [`KnownPeers`]. It lists the CAs that may have signed the joining node's certificate, which need not
/// be the CA of the join code.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaCertificates {
    /// Certificates of the current CAs, DER; empty until the first CA rotation.
    pub certificates: Vec<Vec<u8>>,
}

/// A member's signed statement that a key belongs to another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrossSignature {
    /// Certificate of the member, DER.
    pub by: Vec<u8>,
    /// Certificate for the other node's key and names, DER, signed with the member's key.
    pub certificate: Vec<u8>,
}

/// Reason why a joining node may not join.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JoinRefusal {
    /// This cluster never issued the code.
    CodeUnknown,
    /// The code has expired.
    CodeExpired,
    /// Another node has used the code.
    CodeUsed,
    /// The certificate request is malformed, or is not signed with its own key.
    BadRequest,
    /// The cluster cannot decide now, because it has no majority or too many join requests.
    Busy {
        /// Explanation for the operator of the joining node.
        reason: String,
    },
    /// The joining node's id belongs to a node that was removed.
    Removed,
    /// A running member has the joining node's name or address.
    Taken {
        /// Name of that member.
        name: String,
        /// Address of that member.
        address: String,
    },
    /// The leader cannot reach the joining node at the address under which it would be listed.
    Unreached {
        /// Address that failed, `HOST:PORT`.
        address: String,
        /// The word `UDP` (for servers) or `TCP` (for clients), and the error.
        reason: String,
    },
    /// The joining node cannot reach the leader.
    OneWay {
        /// Name of the leader.
        name: String,
        /// Address of the leader.
        address: String,
        /// Error that the joining node reported.
        reason: String,
    },
}

/// Request of a node without data to a server that has the same cluster secret (ADR 63).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiscoveryRequest {
    /// HMAC-SHA-256, under the secret, of keying material exported from this connection.
    pub proof: [u8; 32],
    /// Whether a member is to issue a join code.
    pub wants_code: bool,
}

/// Answer to a [`DiscoveryRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiscoveryReply {
    /// The server has no usable secret.
    NoSecret,
    /// The proof of the request is wrong.
    WrongSecret,
    /// The proof of the request is right.
    Accepted {
        /// As [`DiscoveryRequest::proof`], with another label.
        proof: [u8; 32],
        /// State of the server.
        state: PeerState,
    },
}

/// Frame after a [`DiscoveryReply`] with [`PeerState::Member`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterView {
    /// Whether the answering member has a leader, so that a majority of the cluster is running.
    pub has_leader: bool,
    /// All members, learners too.
    pub members: Vec<Member>,
}

/// What a server tells those that have its cluster secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerState {
    /// It has no data, and no join request under way.
    Empty {
        /// Random id of its process.
        instance: u64,
        /// Its sorted `--peers` if it has `--bootstrap-expect`, else none.
        expected: Vec<String>,
    },
    /// It is a member of a cluster.
    Member {
        /// Id of that cluster.
        cluster_id: String,
    },
    /// A member was asked for a join code: its text, which is never logged, or the reason why there is none.
    Code(Result<String, String>),
    /// It was restored or recovered, and waits until its peers have no data of the old cluster.
    Waiting {
        /// Random id of its process.
        instance: u64,
    },
}

// `Debug` leaves out the join code.
super::debug_only! {
    PeerState {
        Empty { instance, expected },
        Member { cluster_id },
        Code,
        Waiting { instance },
    }
}
