//! Handlers for the requests of other nodes. `docs/consensus.md` has a table of them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use node_base::host::is_host_port;
use node_base::limits::{CALL_TIMEOUT, JOIN_CODE_LIFETIME, JOIN_TIMEOUT, LEADER_RETRY_INTERVAL};
use node_base::trace_hooks::{self, EdgeCase, Step};
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc;
use tokio::time::Instant;
use wire::limits::ADDRESSES_MAX;
use wire::replication::entry::Member;
use wire::replication::join::{CaCertificates, ClusterView, JoinRefusal, JoinReply, JoinRequest, KnownPeers};
use wire::replication::rpc::{AppendOutcome, CrossSignatures, Heartbeat, PeerReply, PeerRequest, Vote};
use wire::replication::{decode, encode};
use wire::v2::call::OwnedSignal;

use super::adapter::Raft;
use super::adapter::log_storage::RaftLog;
use super::election::leader::Leadership;
use super::election::timer::Candidate;
use super::incoming::{self, SnapshotGate};
use super::io::authorization::authorize;
use super::io::sequencer::{Sequencer, SequencerError};
use super::io::{gossip, read};
use super::membership::changes::{self, MemberAdmission};
use super::membership::join_codes::{IssueError, JoinCodes};
use super::membership::key_distribution;
use super::membership::removal::{Attempt, Removal, Remover};
use super::monitor::disk_space::Space;
use super::monitor::distance;
use super::monitor::divergence::ReceivedHashes;
use super::monitor::forks::ForkDetector;
use super::monitor::settings::Settings;
use crate::files::Files;
use crate::quic::endpoint::{Admission, Content, Handler};
use crate::quic::fork_probe::{ForkProbe, Received};
use crate::quic::incarnations::{KeyCheck, PeerRegistry as _};
use crate::raft::monitor::alerts::Alerts;
use crate::trust::ca;
use crate::trust::cross_signature::CrossSigner;
use crate::trust::fingerprint::{Fingerprint, Pin};

/// Minimum interval between log lines about rejected nodes, which retry twice a second.
const REJECTED_PEERS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Parts of this node that answers need.
pub(super) struct AnswerParts {
    pub(super) raft: Raft,
    pub(super) log: RaftLog,
    pub(super) leadership: Leadership,
    pub(super) settings: Settings,
    pub(super) alerts: Alerts,
    pub(super) sequencer: Sequencer,
    pub(super) admission: MemberAdmission,
    pub(super) join_codes: JoinCodes,
    pub(super) remover: Remover,
    pub(super) forks: ForkDetector,
    pub(super) candidate: Candidate,
    pub(super) snapshots: SnapshotGate,
    pub(super) gossip_sink: mpsc::Sender<gossip::Received>,
    pub(super) signal_sink: mpsc::Sender<OwnedSignal>,
    pub(super) received_hashes: ReceivedHashes,
    pub(super) space: Space,
    pub(super) files: Arc<Files>,
}

/// Answers other nodes. The endpoint needs it before openraft exists, so its parts are set later.
pub(super) struct PeerServer {
    secret_file: Option<PathBuf>,
    parts: OnceLock<AnswerParts>,
    /// Time of the last log line about a node that was rejected.
    logged: Mutex<Option<Instant>>,
}

impl PeerServer {
    pub(super) fn new(secret_file: Option<PathBuf>) -> Self {
        PeerServer { secret_file, parts: OnceLock::new(), logged: Mutex::default() }
    }

    pub(super) fn fill(&self, parts: AnswerParts) {
        assert!(self.parts.set(parts).is_ok(), "filled in once, at start");
    }
}

impl Handler for PeerServer {
    type JoinCodeError = IssueError;

    /// Admits a node by its key; a certificate is not enough ([`super::membership::keys`]).
    async fn admits(
        &self,
        node: u64,
        certificate: CertificateDer<'static>,
        cross_signatures: impl Future<Output = CrossSignatures> + Send,
    ) -> Admission {
        let Some(parts) = self.parts.get() else { return Admission::Starting };
        if let Some(removed) = parts.remover.roster.borrow().completed_removal(node) {
            let is_superseded = parts.admission.identity.superseded.contains(&node);
            return if is_superseded { Admission::Superseded } else { Admission::Removed(removed.by.clone()) };
        }
        let rollback_guard = parts.leadership.rollback_guard();
        let cluster_id = &parts.admission.identity.cluster_id;
        match (rollback_guard.check_key(node, &certificate), Fingerprint::of_certificate(&certificate)) {
            (KeyCheck::Known, _) => return Admission::Admitted { cross_signers: Vec::new() },
            (KeyCheck::Unknown, Some(key)) => {
                let cross_signatures = cross_signatures.await.all;
                let cross_signers = rollback_guard.keys().cross_signers(node, &key, &cross_signatures, cluster_id);
                let own = parts.admission.identity.node;
                let is_only_signer = cross_signers.iter().map(|signer| signer.node).eq([own]);
                if is_only_signer && !parts.admission.has_cross_signed(node) {
                    // The node joined in a history that is lost here, so no entry has removed it.
                    return Admission::Superseded;
                }
                // This node may have applied the entry that lists the other one while it waited for the cross-signatures.
                if rollback_guard.keys().is_vouched_for(&cross_signers)
                    || rollback_guard.check_key(node, &certificate) == KeyCheck::Known
                {
                    return Admission::Admitted { cross_signers };
                }
            }
            _ => {}
        }
        let now = parts.leadership.clock().now();
        let mut logged = self.logged.lock().expect("nobody panics while holding this lock");
        if logged.is_none_or(|logged| now - logged >= REJECTED_PEERS_LOG_INTERVAL) {
            *logged = Some(now);
            let node = format_args!("{node:016x}");
            tracing::warn!(node, "rejected a peer that claims to be a member of this cluster but has no member's key");
        }
        Admission::Unknown
    }

    async fn revoked(
        &self,
        node: u64,
        certificate: CertificateDer<'static>,
        cross_signers: Vec<CrossSigner>,
    ) -> Admission {
        let Some(parts) = self.parts.get() else { return std::future::pending().await };
        let mut roster = parts.remover.roster.clone();
        loop {
            if let Some(removed) = roster.borrow_and_update().completed_removal(node) {
                return Admission::Removed(removed.by.clone());
            }
            // This comes before the check of the key, because one entry both ends a cross-signature and lists its holder.
            let rollback_guard = parts.leadership.rollback_guard();
            let is_cross_signed = rollback_guard.keys().is_vouched_for(&cross_signers);
            match rollback_guard.check_key(node, &certificate) {
                KeyCheck::Known => {}
                KeyCheck::Unknown if is_cross_signed => {}
                KeyCheck::Unknown | KeyCheck::Impostor => return Admission::Unknown,
            }
            if roster.changed().await.is_err() {
                // The apply thread has ended, and the process is about to.
                return std::future::pending().await;
            }
        }
    }

    fn arrived(&self, node: u64) {
        let Some(parts) = self.parts.get() else { return };
        if let Some(peer) = parts.leadership.peers().find(node) {
            peer.arrived();
            parts.settings.exchange_in_background(node);
        }
    }

    async fn handle(&self, from: u64, request: &[u8], content: Content<'_>) -> Option<PeerReply> {
        let parts = self.parts.get()?;
        if parts.leadership.rollback_guard().self_fence().is_tripped() {
            // This node has fenced itself and is about to exit. It acknowledges nothing more.
            return None;
        }
        let reply = match decode(request) {
            Ok(request) => parts.answer(from, request, content).await,
            Err(error) => PeerReply::Failed { reason: format!("the request is malformed: {error}") },
        };
        // The node may have fenced itself during the request. The reply would then acknowledge something that is not
        // kept.
        (!parts.leadership.rollback_guard().self_fence().is_tripped()).then_some(reply)
    }

    fn heartbeat(&self, from: u64, Heartbeat { vote }: Heartbeat) {
        let Some(parts) = self.parts.get() else { return };
        let guard = parts.leadership.rollback_guard();
        if vote.node == from && !guard.may_be_deposed(vote) && !guard.self_fence().is_tripped() {
            parts.note_leader(vote);
        }
    }

    fn fork_probe(&self, received: Received) -> Option<ForkProbe> {
        self.parts.get()?.forks.answer(received)
    }

    fn secret_file(&self) -> Option<&Path> {
        self.secret_file.as_deref()
    }

    fn cluster_view(&self) -> Option<ClusterView> {
        let leadership = &self.parts.get()?.leadership;
        let members = leadership.members().into_iter().map(|(member, _)| member).collect();
        Some(ClusterView { has_leader: leadership.leader().is_some(), members })
    }

    async fn join_code(&self, to: SocketAddr) -> Result<String, IssueError> {
        let code = self.parts.get().ok_or(IssueError::Starting)?.join_codes.issue(JOIN_CODE_LIFETIME).await?;
        tracing::info!(to = %to.ip(), "issued a join code to a server with the cluster secret");
        Ok(code)
    }

    async fn join(&self, from: SocketAddr, mut request: JoinRequest) -> JoinReply {
        let Some(parts) = self.parts.get() else {
            return JoinReply::Refused(JoinRefusal::Busy { reason: "the server is starting".into() });
        };
        if let Some(port) = request.member.address.strip_prefix(':') {
            request.member.address = match port.parse() {
                Ok(port) => SocketAddr::new(from.ip(), port).to_string(),
                Err(_) => return JoinReply::Refused(JoinRefusal::BadRequest),
            };
        }
        let mut leadership = parts.leadership.clone();
        let attempts = async {
            loop {
                if let Some(reply) = parts.try_join(&request).await {
                    return reply;
                }
                let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, leadership.changed()).await;
            }
        };
        match tokio::time::timeout(JOIN_TIMEOUT / 2, attempts).await {
            Ok(reply @ JoinReply::Admitted { .. }) => {
                // The cross-signature that follows the reply is of more use if it can name the entry.
                parts.leadership.rollback_guard().keys().wait_until_listed(request.member.id).await;
                reply
            }
            Ok(refusal @ JoinReply::Refused(_)) => refusal,
            Err(_) => JoinReply::Refused(JoinRefusal::Busy { reason: parts.admission.missing_for(&request) }),
        }
    }

    fn known_peers(&self, joiner: u64, request: &[u8]) -> KnownPeers {
        let Some(parts) = self.parts.get() else { return KnownPeers::default() };
        let leadership = &parts.leadership;
        let key = |member: Member| Some((member.id, key_distribution::key_of_member(leadership, member.id)?.0));
        let cross_signature = parts.admission.cross_sign(joiner, request);
        KnownPeers {
            keys: leadership.members().into_iter().filter_map(|(member, _)| key(member)).collect(),
            cross_signature: cross_signature
                .inspect_err(|error| tracing::warn!(%error, "cannot cross-sign the key of a joining node"))
                .ok(),
        }
    }

    fn ca_certificates(&self) -> CaCertificates {
        self.parts.get().map(|parts| parts.admission.ca_certificates()).unwrap_or_default()
    }
}

impl AnswerParts {
    async fn answer(&self, from: u64, request: PeerRequest<'_>, content: Content<'_>) -> PeerReply {
        match request {
            // A link proves no membership, because a cross-signature opens one too. The leader knows all members, and
            // leads nobody else.
            PeerRequest::Forward(_)
            | PeerRequest::ReadIndex
            | PeerRequest::Join { .. }
            | PeerRequest::Remove { .. }
                if !self.leads().await || !self.is_member(from) =>
            {
                self.not_leader()
            }
            PeerRequest::Vote { last_log_id, .. } if !self.leadership.may_vote(last_log_id) => PeerReply::Failed {
                reason: "it has not heard from every voter since it started, or has lost data".into(),
            },
            PeerRequest::Vote { .. } if self.candidate.has_leader() => {
                PeerReply::Failed { reason: "it has a leader".into() }
            }
            PeerRequest::Vote { vote, last_log_id } => {
                let reply = incoming::vote(&self.raft, &self.log, vote, last_log_id).await;
                if matches!(reply, PeerReply::Vote { granted: true, .. }) {
                    trace_hooks::emit(Step::Voted(vote));
                }
                reply
            }
            PeerRequest::PreVote { last_log_id, .. } => {
                let granted = self.candidate.would_vote(last_log_id);
                if granted && !self.leadership.votes() {
                    trace_hooks::reached(EdgeCase::LearnerGrantsPreVote);
                }
                PeerReply::PreVote { granted }
            }
            PeerRequest::CurrentVote => PeerReply::CurrentVote(self.log.vote()),
            PeerRequest::Append { vote, .. } | PeerRequest::Snapshot { vote, .. }
                if self.leadership.rollback_guard().may_be_deposed(vote) =>
            {
                PeerReply::Failed { reason: "another member may know a later leader or candidate".into() }
            }
            PeerRequest::Append { vote, prev_log_id, leader_commit, entries } => {
                // Recorded on arrival, because the answer waits for the disk, which may be slow.
                self.note_leader(vote);
                let rollback_guard = self.leadership.rollback_guard();
                if rollback_guard.is_contradicted(vote, prev_log_id, leader_commit) {
                    return PeerReply::Failed { reason: "the entries contradict what is committed here".into() };
                }
                let reply = incoming::append(&self.raft, vote, prev_log_id, leader_commit, entries).await;
                if matches!(reply, PeerReply::Append(AppendOutcome::Success)) {
                    rollback_guard.caught_up(vote.term, leader_commit);
                    if let Some(commit) = leader_commit.filter(|_| vote.node == from) {
                        // The leader has this entry on its own disk before it calls it committed.
                        rollback_guard.peer_acks().record_ack(from, commit);
                    }
                }
                reply
            }
            PeerRequest::Snapshot { vote, header } => {
                let rollback_guard = self.leadership.rollback_guard();
                incoming::snapshot(&self.raft, &self.snapshots, rollback_guard, vote, header, content).await
            }
            PeerRequest::Forward(run) => {
                let Some(run) = authorize(from, &run) else {
                    return PeerReply::Failed { reason: "a node may forward only its own writes".into() };
                };
                match self.sequencer.submit(Arc::new(run)).await {
                    Ok(outcomes) => PeerReply::Forwarded(outcomes),
                    Err(SequencerError::Refused) => PeerReply::Overloaded,
                    Err(SequencerError::Unknown) => PeerReply::Failed { reason: "the outcome is not known".into() },
                }
            }
            PeerRequest::ReadIndex => match read::read_index(&self.raft).await {
                Some(index) => PeerReply::ReadIndex { index },
                None => self.not_leader(),
            },
            PeerRequest::CaKey { pin } => match self.admission.ca_key_for(from, pin.map(Pin)) {
                Some(pem) => PeerReply::CaKey { pem },
                None => PeerReply::Failed { reason: "not a voter, or the CA key is missing".into() },
            },
            PeerRequest::Announce { member } => self.answer_announce(from, member).await,
            PeerRequest::Join { request } => match decode::<JoinRequest>(request) {
                Ok(request) => PeerReply::Join { reply: encode(&self.admission.admit(&self.raft, request).await) },
                Err(_) => PeerReply::Join { reply: encode(&JoinReply::Refused(JoinRefusal::BadRequest)) },
            },
            PeerRequest::StateHashes { hashes } => {
                self.received_hashes.note(from, hashes);
                PeerReply::Done
            }
            PeerRequest::Gossip { events } => {
                // Gossip is dropped if the queue is full. No request depends on it.
                let _ = self.gossip_sink.try_send((from, events));
                PeerReply::Done
            }
            PeerRequest::Report { .. } | PeerRequest::Signals { .. } if !self.is_member(from) => {
                PeerReply::Failed { reason: "the sender is not a member".into() }
            }
            PeerRequest::Signals { signals } => {
                for signal in signals {
                    // A signal is dropped if the queue is full. Its client repeats it.
                    let _ = self.signal_sink.try_send(signal);
                }
                PeerReply::Done
            }
            PeerRequest::Disk { low, fsync_ms } => {
                self.space.note(from, low, &self.leadership);
                if let Some(peer) = self.leadership.peers().find(from) {
                    let latency = fsync_ms.map(|ms| Duration::from_millis(ms.into()));
                    peer.stats().note_slow_fsync(latency, self.leadership.clock().now());
                }
                PeerReply::Done
            }
            PeerRequest::Reaches { node } => PeerReply::Reaches { linked: self.leadership.reaches(node) },
            PeerRequest::Alerts => PeerReply::Alerts(self.alerts.own()),
            PeerRequest::Report { examine } => {
                self.alerts.own_report(examine).map_or(PeerReply::Overloaded, PeerReply::Report)
            }
            PeerRequest::QuorumRoundTrip => {
                let latency = distance::reported_quorum_latency(&self.leadership);
                PeerReply::QuorumRoundTrip { ms: latency.and_then(|latency| latency.as_millis().try_into().ok()) }
            }
            PeerRequest::Clock => PeerReply::Clock { time_ms: self.leadership.clock().unix_ms() },
            PeerRequest::Settings(theirs) => {
                // A node that dials its own address must not overwrite its settings with an older copy.
                if from != self.leadership.node() {
                    self.settings.record(from, theirs);
                }
                PeerReply::Settings(self.settings.own())
            }
            PeerRequest::Addresses { known } => {
                let plausible = known.into_iter().take(ADDRESSES_MAX).filter(|known| is_host_port(&known.address));
                self.leadership.peers().note_addresses(from, &plausible.collect::<Vec<_>>());
                PeerReply::Done
            }
            PeerRequest::Resign if self.candidate.contact.mark_gone(from) => PeerReply::Done,
            PeerRequest::Resign => self.not_leader(),
            PeerRequest::CrossSign { request } => {
                let known = key_distribution::key_of_member(&self.leadership, from);
                if known.is_none() || known != ca::key_of_request(request) {
                    return PeerReply::Failed { reason: "the key does not match the member's key".into() };
                }
                if !self.leadership.rollback_guard().keys().wait_until_listed(from).await {
                    return PeerReply::Failed { reason: "the entry that lists the sender is not applied yet".into() };
                }
                match self.admission.cross_sign(from, request) {
                    Ok(cross_signature) => PeerReply::CrossSigned(cross_signature),
                    Err(error) => PeerReply::Failed { reason: error.to_string() },
                }
            }
            PeerRequest::Remove { node, by, now: false } => self.answer_remove(node, by, Removal::Safe).await,
            PeerRequest::Remove { node, by, now: true } => self.answer_remove(node, by, Removal::Now).await,
            PeerRequest::FileAppend { .. } | PeerRequest::FileRange { .. } | PeerRequest::FileInventory
                if !self.is_member(from) =>
            {
                PeerReply::Failed { reason: "the sender is not a member".into() }
            }
            PeerRequest::FileAppend { file, offset, bytes } => self.files.answer_append(file, offset, bytes).await,
            PeerRequest::FileRange { file, offset, count } => self.files.answer_range(file, offset, count).await,
            PeerRequest::TicketKey => PeerReply::TicketKey(self.files.tickets.key()),
            PeerRequest::FileInventory => {
                self.files.inventory().await.map_or(PeerReply::Overloaded, PeerReply::FileInventory)
            }
        }
    }

    async fn answer_remove(&self, node: u64, by: &str, how: Removal) -> PeerReply {
        match self.remover.remove_as_leader(node, by, how).await {
            Ok(Attempt::Removed { voters }) => PeerReply::Removed { voters },
            Ok(Attempt::Retry) => self.not_leader(),
            Err(error) => PeerReply::Failed { reason: error.to_string() },
        }
    }

    /// Records a member's new name or address, or has the leader do so.
    async fn answer_announce(&self, from: u64, member: Member) -> PeerReply {
        if !self.leads().await {
            // The member may not reach the leader itself. The announcement is passed on only once, so it does
            // not circulate.
            return if member.id == from { self.pass_on(member).await } else { self.not_leader() };
        }
        if !self.is_member(from) {
            return self.not_leader();
        }
        match changes::update_member(&self.raft, member).await {
            Ok(()) => PeerReply::Done,
            Err(error) => PeerReply::Failed { reason: error.to_string() },
        }
    }

    /// Records a message of a leader, unless its term is over.
    fn note_leader(&self, vote: Vote) {
        if vote.term >= self.leadership.term() {
            self.candidate.contact.heard(vote);
        }
    }

    /// Admits a joining node, or asks the leader to do so. `None` if there is no leader.
    async fn try_join(&self, request: &JoinRequest) -> Option<JoinReply> {
        let leader = self.leadership.leader()?;
        if leader == self.leadership.node() {
            return Some(self.admission.admit(&self.raft, request.clone()).await);
        }
        let forward = PeerRequest::Join { request: &encode(request) };
        match self.leadership.ask(leader, &forward, JOIN_TIMEOUT / 2).await? {
            PeerReply::Join { reply } => decode(&reply).ok(),
            _ => None,
        }
    }

    /// Passes a member's announcement on to the leader.
    async fn pass_on(&self, member: Member) -> PeerReply {
        let Some(leader) = self.leadership.leader() else { return self.not_leader() };
        let answer = self.leadership.ask(leader, &PeerRequest::Announce { member }, CALL_TIMEOUT).await;
        answer.unwrap_or_else(|| self.not_leader())
    }

    /// Followers learn of a new leader before it has their acknowledgement, so this waits a moment for that.
    async fn leads(&self) -> bool {
        if self.leadership.leader().is_none() {
            let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, self.leadership.led()).await;
        }
        self.leadership.leader() == Some(self.leadership.node())
    }

    fn is_member(&self, node: u64) -> bool {
        self.leadership.members().iter().any(|(member, _)| member.id == node)
    }

    fn not_leader(&self) -> PeerReply {
        PeerReply::NotLeader { leader: self.leadership.leader() }
    }
}
