//! Raft consensus: the replicated log, leadership and membership. Only this module uses openraft.
//!
//! `docs/consensus.md` describes the terms, the requests between nodes and the order of fsyncs.
//!
//! Below openraft:
//!
//! * [`adapter::log_storage`]: log storage.
//! * [`adapter::state_machine`], [`adapter::snapshot`]: applying committed entries, and snapshots.
//! * [`adapter::network`]: RPCs of a leader or candidate, with timeouts adapted to the link.
//! * [`adapter::types`]: conversions. openraft's types do not leave this module.
//!
//! Above openraft:
//!
//! * [`io::propose`], [`io::sequencer`], [`io::authorization`]: idempotent writes, their log entries, and checks on
//!   forwarded writes.
//! * [`io::gaps`]: rollback detection for client cursors, by gaps in the change numbers.
//! * [`io::read`]: linearizable reads on any node.
//! * [`election::leader`]: leader tracking.
//! * [`election::timer`], [`election::failover`]: the election timer, leader transfer and the failure detector.
//! * [`membership::changes`], [`membership::admission`], [`membership::removal`]: membership changes.
//! * [`monitor::rollback_guard`], [`monitor::divergence`]: the rollback guard and the divergence check.
//! * [`monitor::forks`]: detection of a second cluster with this one's identity, after a recovery or a restore.
//! * [`membership::keys`], [`membership::ca_rotation`]: node keys and CA rotation.
//! * [`server`], [`incoming`]: handlers for requests from other nodes.
//! * [`membership::addresses`], [`monitor::clocks`], [`monitor::settings`], [`monitor::disk_space`], [`io::gossip`]:
//!   reports and gossip that bypass the log.
//! * [`monitor::date`], [`monitor::distance`]: detection of a jump of all clocks, and of members at another site.
//! * [`monitor::releases`]: members that run another release, during an upgrade.
//! * [`monitor::write_check`]: the test write of `node doctor`.

pub mod adapter;
pub mod election;
mod incoming;
pub mod io;
pub mod membership;
pub mod monitor;
mod server;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use adapter::Raft;
use adapter::log_storage::RaftLog;
use adapter::network::Network;
use adapter::snapshot::SnapshotBuilder;
use adapter::state_machine::ChatStateMachine;
use adapter::types::Peer;
use chat_state::effect::Listener;
use election::contact::LeaderContact;
use election::leader::Leadership;
use election::timer::Candidate;
use futures_util::future::BoxFuture;
use io::gossip::Gossip;
use io::propose::{Completion, Proposer, ProposerTask};
use io::read::{Freshness, Reads};
use io::sequencer::Sequencer;
use io::signals::SignalForwarder;
use membership::ca_rotation::{Rotation, RotationError, Rotator};
use membership::changes::MemberAdmission;
use membership::keys::Keys;
use membership::removal::{FindError, Removal, RemoveError, RemovedMember, Remover};
use monitor::alerts::Alerts;
use monitor::clocks::Clocks;
use monitor::date::DateGuard;
use monitor::disk_space::Space;
use monitor::divergence::ReceivedHashes;
use monitor::expected_time::ExpectedTime;
use monitor::forks::ForkDetector;
use monitor::rollback_guard::RollbackGuard;
use monitor::settings::Settings;
use node_base::env::{Clock, Entropy, LogTime};
use node_base::limits::{CALL_TIMEOUT, HEARTBEAT, QUORUM_LEASE};
use node_base::task;
use node_base::trace_hooks::{self, Step};
use node_base::tunables::tunables;
use node_storage;
use node_storage::fault::{DAMAGED, Damage, FaultLatch};
use node_storage::files::Directory;
use node_storage::free_space::DataDisk;
use node_storage::machine::apply::ApplyThread;
use node_storage::machine::hashes::Hashes;
use node_storage::machine::snapshot::{StateFiles, finish_received};
use node_storage::machine::state::AlarmRooms;
use node_storage::machine::state::{self, StateDb};
use node_storage::query_pool::Queries;
use node_storage::raft_log::log_store::{self, LogStore};
use node_storage::tables::roster::Roster;
use node_storage::tables::usage::Quota;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;
use openraft::{Config, SnapshotPolicy};
use prometheus_client::metrics::histogram::Histogram;
use tokio::sync::{mpsc, watch};
use wire::replication::entry::Member;
use wire::replication::rpc::NodeSettings;
use wire::v2::call::OwnedSignal;

use self::membership::join_codes::JoinCodes;
use self::server::{AnswerParts, PeerServer};
use crate::cluster::identity::{DataDir, Identity, IdentityError};
use crate::files::{self, Files};
use crate::quic::endpoint::{self, EndpointError, Peers};
use crate::trust::chains::{Chains, Credentials};
use crate::trust::fingerprint::Pin;

/// Threads that read `state.db`.
const QUERY_THREADS: usize = 2;

/// Reasons why consensus could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The identity in the data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// `log.db` cannot be opened.
    #[error(transparent)]
    Log(#[from] log_store::OpenError),
    /// `state.db` cannot be opened.
    #[error(transparent)]
    State(#[from] state::OpenError),
    /// A snapshot that an earlier process received cannot be installed.
    #[error("cannot install the received snapshot")]
    Received(#[from] state::StateFileError),
    /// `log.db` and `state.db` do not fit together.
    #[error("{0}; {DAMAGED}")]
    Damaged(#[from] Damage),
    /// The UDP socket or TLS does not work.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    /// A file or a thread does not work.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// openraft refused its configuration or its storage.
    #[error("consensus cannot start: {0}")]
    Raft(String),
}

impl StartError {
    /// The damage in `log.db` or `state.db`, without advice, if damage prevented the start. The node's keys and
    /// `node.json` may still be intact.
    pub fn damage(&self) -> Option<Damage> {
        match self {
            StartError::Log(log_store::OpenError::Damaged(damage)) | StartError::Damaged(damage) => {
                Some(damage.clone())
            }
            StartError::State(error @ state::OpenError::Damaged { .. }) => error.damage(),
            _ => None,
        }
    }
}

/// Everything that consensus is given at the start.
pub struct Parts {
    /// The locked data directory.
    pub data: Arc<DataDir>,
    /// Identity of this node, from its data directory.
    pub identity: Arc<Identity>,
    /// UDP socket for links between nodes.
    pub socket: UdpSocket,
    /// Clock for deadlines, and for the times in log entries.
    pub clock: Clock,
    /// Random bytes for epochs and the identity of this process.
    pub entropy: Entropy,
    /// Certificates that this node presents.
    pub chains: Arc<Chains>,
    /// Reports storage faults and panics of consensus tasks.
    pub fault_latch: FaultLatch,
    /// Receives the effects of applied entries, from the first one on.
    pub listener: Listener,
    /// Whether the operator gave `--trust-data`: the directory counts, although it may lack entries that this node has
    /// acknowledged.
    pub trust_data: bool,
    /// Address that this node listens on, with its real port.
    pub listen: SocketAddr,
    /// Addresses from `--peers`, at which any member may answer.
    pub peers: Vec<String>,
    /// File with the secret for which other servers get a join code.
    pub secret_file: Option<PathBuf>,
    /// Bytes of the disk that the operator wants to stay free; `None` for the default.
    pub disk_reserve: Option<u64>,
    /// Records the accounts that have stored as much text as one account may.
    pub quota: Quota,
    /// Settings of this node that should be the same on all nodes.
    pub settings: NodeSettings,
}

/// Consensus while it runs.
pub struct Consensus {
    /// Queue of this node's writes.
    pub proposer: Proposer,
    /// Barrier for linearizable reads.
    pub reads: Reads,
    /// View of the present leader and of the members.
    pub leadership: Leadership,
    /// Cluster time, and the clocks of the members.
    pub clocks: Clocks,
    /// Detector of a jump of all clocks, and the time by which data expires.
    pub date: DateGuard,
    /// Problems that only this node knows of.
    pub alerts: Alerts,
    /// Cluster-wide settings of this node and of the other members.
    pub settings: Settings,
    /// Queue of gossip for the other nodes.
    pub gossip: Gossip,
    /// Queues of the signals of calls for the other nodes.
    pub signals: SignalForwarder,
    /// The rollback guard, with the members' acknowledged indexes.
    pub rollback_guard: RollbackGuard,
    /// Detector of servers that serve a different history of this cluster.
    pub forks: ForkDetector,
    /// Free space on the voters' disks.
    pub space: Space,
    /// Writer of the state, which readers ask to publish.
    pub apply: ApplyThread,
    /// Readers of the state, which see every applied entry.
    pub queries: Queries,
    /// Messages whose text apply has removed, for the search indexer.
    pub removed_texts: Arc<AtomicU64>,
    /// The alarm rooms, as of the last applied entry.
    pub alarm_rooms: AlarmRooms,
    /// The bytes of attachments.
    pub files: Arc<Files>,
    /// Issuer of join codes.
    pub join_codes: JoinCodes,
    /// Index of the last applied entry.
    pub applied: watch::Receiver<Option<u64>>,
    raft: Raft,
    log: RaftLog,
    peers: Arc<Peers>,
    remover: Remover,
    rotator: Rotator,
    own: watch::Sender<Member>,
    hashes: Hashes,
    received_hashes: ReceivedHashes,
}

impl std::fmt::Debug for Consensus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consensus").field("leadership", &self.leadership).finish_non_exhaustive()
    }
}

/// Reasons for which consensus has stopped by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// A disk failed, or an entry could not be applied.
    Storage(String),
    /// The program has a defect.
    Defect(String),
}

/// Positions in the log, for status output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Indexes {
    /// Index of the newest entry in this node's log.
    pub last_log: Option<u64>,
    /// Index up to which this node knows the log to be committed.
    pub committed: Option<u64>,
}

fn config() -> Config {
    let ms = |duration: std::time::Duration| u64::try_from(duration.as_millis()).expect("short durations fit");
    Config {
        cluster_name: "samira".into(),
        heartbeat_interval: ms(HEARTBEAT),
        // Elections begin in [`election::timer`], so these two only set the lease.
        election_timeout_min: ms(QUORUM_LEASE) - 1,
        election_timeout_max: ms(QUORUM_LEASE),
        enable_elect: false,
        enable_leader_restore: Some(false),
        // An unreachable peer is redialled in the background.
        backoff: Some("100ms 100ms".into()),
        // `--trust-data` lets a follower return with a shorter log.
        allow_log_reversion: Some(true),
        // A follower takes one append per fsync, so on a slow disk a low limit would keep it behind for ever.
        max_payload_entries: 4096,
        replication_lag_threshold: tunables().log_kept_entries,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(tunables().snapshot_entries),
        max_in_snapshot_log_to_keep: tunables().log_kept_entries,
        purge_batch_size: tunables().purged_entries_min,
        ..Config::default()
    }
}

/// Opens both databases, checks that they fit together, and creates the rollback guard from them.
fn open_storage(
    parts: &Parts,
    credentials: &Credentials,
    state_path: &Path,
) -> Result<(LogStore, StateDb, RaftLog, watch::Receiver<Roster>, RollbackGuard), StartError> {
    let Parts { ref data, ref identity, ref fault_latch, clock, entropy, trust_data, .. } = *parts;
    let log_path = data.file("log.db");
    node_storage::check_files(&log_path, state_path)?;
    let store = LogStore::open_as(&log_path, fault_latch.clone(), trust_data, clock, entropy)?;
    let mut state = StateDb::open(state_path)?;
    finish_received(&mut state, state_path, &store)?;
    let log = RaftLog::open(store.clone(), clock)?;
    node_storage::check_positions(state_path, state.applied(), log.purged_index())?;
    log.set_committed(state.applied());
    log.self_fence().persist_in(data);
    let (roster_changed, roster) = watch::channel(Roster::default());
    state.observe_roster(move |roster| drop(roster_changed.send_replace(roster.clone())));
    let rollback_guard = RollbackGuard::new(
        clock,
        Keys::new(
            (identity.node, credentials.fingerprint().map_err(EndpointError::from)?),
            credentials.ca.clone(),
            roster.clone(),
            identity.known_peers.clone(),
        )
        .restored(identity.restored_ms)
        .cross_signed(data.cross_signatures()?),
        identity.name.clone(),
        store.clone(),
        log.clone(),
        state.membership().1.nodes,
        trust_data,
    );
    Ok((store, state, log, roster, rollback_guard))
}

/// Starts openraft. At the first start of a cluster's first node, makes `me` the only member.
async fn start_raft(
    identity: &Identity,
    me: &Member,
    network: Network,
    log: &RaftLog,
    machine: ChatStateMachine,
) -> Result<Raft, StartError> {
    let raft_error = |error: &dyn std::fmt::Display| StartError::Raft(error.to_string());
    let config = Arc::new(config().validate().map_err(|error| raft_error(&error))?);
    let raft =
        Raft::new(identity.node, config, network, log.clone(), machine).await.map_err(|error| raft_error(&error))?;
    if identity.bootstrapped && !identity.begun && !raft.is_initialized().await.map_err(|error| raft_error(&error))? {
        let members = BTreeMap::from([(me.id, Peer::from_member(me))]);
        raft.initialize(members).await.map_err(|error| raft_error(&error))?;
    }
    Ok(raft)
}

/// Spawns the tasks that notice a change of this node's address. `listed` is its entry in the stored membership.
fn track_own_address(
    me: Member,
    listed: Option<Member>,
    identity: &Identity,
    listen: SocketAddr,
    leadership: &Leadership,
    data: &Arc<DataDir>,
    fault_latch: &FaultLatch,
) -> watch::Sender<Member> {
    if let Some(listed) = listed {
        task::spawn(membership::addresses::visit_own(leadership.clone(), listed.address, me.address.clone()));
    }
    let own = watch::Sender::new(me);
    // An address that an operator has chosen is not followed.
    if identity.advertise.is_none() && listen.ip().is_unspecified() {
        let follow = membership::addresses::follow(own.clone(), listen, leadership.clone(), data.clone());
        fault_latch.guard("following this machine's address", follow);
    }
    own
}

/// Spawns the election timer, and the tasks that maintain the membership and the members' certificates, keys and
/// addresses. `given` are the addresses from `--peers`.
fn spawn_membership_tasks(
    rotator: &Rotator,
    candidate: &Candidate,
    own: &watch::Sender<Member>,
    credentials: &Credentials,
    given: Vec<String>,
    fault_latch: &FaultLatch,
) {
    let Rotator { leadership, proposer, data, roster, .. } = rotator;
    fault_latch.guard("syncing the CA files", membership::ca_rotation::follow(rotator.clone()));
    fault_latch.guard("rotating the CA", rotator.clone().lead());
    fault_latch.guard("recovering the vote", election::vote_recovery::recover(candidate.clone()));
    fault_latch.guard("standing for election", candidate.clone().run_election_timer());
    let reconcile =
        membership::changes::reconcile(candidate.raft.clone(), leadership.clone(), roster.clone(), candidate.clone());
    fault_latch.guard("reconciling the membership", reconcile);
    fault_latch.guard(
        "recording the members' keys",
        membership::key_distribution::note(leadership.clone(), proposer.clone(), roster.clone()),
    );
    task::spawn(membership::key_distribution::gather(leadership.clone(), data.clone(), credentials.cluster_id.clone()));
    let announce = membership::addresses::announce(candidate.raft.clone(), leadership.clone(), own.subscribe());
    fault_latch.guard("announcing this server's address", announce);
    fault_latch.guard("reporting addresses", membership::addresses::report(leadership.clone(), own.subscribe()));
    task::spawn(membership::key_distribution::remember(leadership.clone(), data.clone()));
    task::spawn(membership::addresses::remember(leadership.clone(), data.clone()));
    task::spawn(membership::addresses::remember_reached(leadership.clone(), data.clone()));
    task::spawn(membership::addresses::visit(leadership.clone(), given));
}

impl Consensus {
    /// Opens the databases and starts all tasks. `completions` receives the outcomes of the service's writes.
    /// `gossip_sink` and `signal_sink` receive the gossip and the signals of calls from other nodes.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn start(
        parts: Parts,
        completions: mpsc::Sender<Vec<Completion>>,
        gossip_sink: mpsc::Sender<io::gossip::Received>,
        signal_sink: mpsc::Sender<OwnedSignal>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        // A future is compiled in the crate that polls it, with every task that it spawns. Boxing it here keeps openraft
        // and QUIC in this crate, so that they are not compiled again after each change to the server.
        Box::pin(Self::start_unboxed(parts, completions, gossip_sink, signal_sink))
    }

    async fn start_unboxed(
        parts: Parts,
        completions: mpsc::Sender<Vec<Completion>>,
        gossip_sink: mpsc::Sender<io::gossip::Received>,
        signal_sink: mpsc::Sender<OwnedSignal>,
    ) -> Result<Self, StartError> {
        let Parts { ref data, ref identity, ref fault_latch, clock, entropy, listen, .. } = parts;
        trace_hooks::emit(Step::Began(identity.node));
        let credentials = data.credentials(identity)?;
        // Read here, so that a damaged key is reported before anything is served.
        let _ = data.ca()?;
        let state_path = data.file("state.db");
        let (store, mut state, log, roster, rollback_guard) = open_storage(&parts, &credentials, &state_path)?;
        let listed = state.membership().1.nodes.into_iter().find(|member| member.id == identity.node);
        state.set_listener(parts.listener);
        state.set_quota(parts.quota)?;
        let removed_texts = state.removed_texts();
        let alarm_rooms = state.alarm_rooms();
        let disk = DataDisk::new(data.path(), parts.disk_reserve);
        let state_files = Arc::new(StateFiles::open(&state_path, fault_latch.clone())?.on(disk.clone()));
        let builder = SnapshotBuilder::new(state_files.clone());
        let changed_files = state.changed_files().clone();
        let applied = Arc::new(watch::Sender::new(state.applied().map(|id| id.index)));
        let hashes = state.hashes().clone();
        let received_hashes = ReceivedHashes::default();
        let time = LogTime::new(clock);
        if let Some(newest) = state.newest_message_ms()? {
            time.observe(newest);
        }
        let apply = ApplyThread::start(state, fault_latch.clone(), clock)?;
        let transfers = Arc::new(adapter::transfers::Transfers::new(clock, fault_latch.clone()));
        let machine = ChatStateMachine {
            apply: apply.clone(),
            builder,
            applied: applied.clone(),
            durable_end: log.durable_end(),
            log: log.clone(),
            time: time.clone(),
            transfers: transfers.clone(),
        };

        let server = Arc::new(PeerServer::new(parts.secret_file));
        let registry = Arc::new(rollback_guard.clone());
        let peers = endpoint::start(
            clock,
            parts.socket,
            (&credentials, parts.chains.clone()),
            identity.node,
            server.clone(),
            registry,
        )?;
        peers.set_reached_before(data.reached());
        let contact = LeaderContact::new(clock);
        let network = Network { clock, peers: peers.clone(), log: log.clone(), transfers: transfers.clone() };
        let me = Member { id: identity.node, address: identity.address.clone(), name: identity.name.clone() };
        let raft = start_raft(identity, &me, network, &log, machine).await?;
        data.begun(identity)?;

        let leadership = Leadership::new(
            identity.node,
            &raft,
            peers.clone(),
            contact.clone(),
            rollback_guard.clone(),
            store.latency().clone(),
            fault_latch,
        );
        let clocks = Clocks::new(leadership.clone(), time, ExpectedTime::new(clock, roster.clone()));
        task::spawn(clocks.clone().monitor());
        let sequencer = Sequencer::new(raft.clone(), clocks.clone(), entropy, leadership.clone());
        let proposer =
            ProposerTask::start(entropy, leadership.clone(), sequencer.clone(), store, completions, fault_latch)
                .await?;
        let reads = Reads::start(raft.clone(), leadership.clone(), applied.subscribe(), fault_latch);
        let date = DateGuard::new(leadership.clone(), clocks.clone(), reads.clone(), proposer.clone());
        fault_latch.guard("checking the date", date.clone().monitor());
        task::spawn(monitor::distance::keep_leader_near_majority(raft.clone(), leadership.clone()));
        task::spawn(monitor::snapshots::hand_over_on_failure(raft.clone(), leadership.clone(), transfers));
        let own = track_own_address(me, listed, identity, listen, &leadership, data, fault_latch);
        let space = Space::new(clock, disk.clone(), fault_latch.clone());
        let queries = Queries::start(&state_path, QUERY_THREADS, fault_latch.clone())?.beside(apply.clone());
        let file_parts = files::Parts {
            node: identity.node,
            disk,
            directory: Directory::of_node(data.path(), &identity.cluster_id),
            clock,
            queries: queries.clone(),
            changed: changed_files,
            roster: roster.clone(),
            peers: peers.clone(),
            fault_latch: fault_latch.clone(),
        };
        let files = Files::start(file_parts, entropy)?;
        let settings = Settings::new(leadership.clone(), parts.settings);
        let admission = MemberAdmission {
            own: own.subscribe(),
            apply: apply.clone(),
            data: data.clone(),
            identity: identity.clone(),
            proposer: proposer.clone(),
            leadership: leadership.clone(),
            reads: reads.clone(),
            clocks: clocks.clone(),
            roster: roster.clone(),
        };
        let join_codes = JoinCodes {
            chains: parts.chains.clone(),
            entropy: parts.entropy,
            reads: reads.clone(),
            clocks: clocks.clone(),
            leadership: leadership.clone(),
            proposer: proposer.clone(),
        };
        let rotator = Rotator {
            leadership: leadership.clone(),
            proposer: proposer.clone(),
            data: data.clone(),
            identity: identity.clone(),
            roster: roster.clone(),
            chains: parts.chains,
        };
        let candidate = Candidate { raft: raft.clone(), log: log.clone(), leadership: leadership.clone(), contact };
        spawn_membership_tasks(&rotator, &candidate, &own, &credentials, parts.peers, fault_latch);
        task::spawn(monitor::log_age::purge_old_entries(raft.clone(), clock));
        let forks = ForkDetector::new(leadership.clone(), roster.clone(), data.clone());
        fault_latch.guard("probing for forks", forks.clone().keep_probing());
        fault_latch.guard("recording forks", forks.clone().record_refusals());
        let remover = Remover {
            leadership: leadership.clone(),
            proposer: proposer.clone(),
            reads: reads.clone(),
            data: data.clone(),
            files: files.clone(),
            roster,
            in_progress: Arc::default(),
        };
        let alerts = Alerts::default();
        server.fill(AnswerParts {
            alerts: alerts.clone(),
            settings: settings.clone(),
            raft: raft.clone(),
            log: log.clone(),
            leadership: leadership.clone(),
            sequencer,
            admission,
            join_codes: join_codes.clone(),
            remover: remover.clone(),
            forks: forks.clone(),
            candidate,
            snapshots: incoming::SnapshotGate::new(state_files),
            gossip_sink,
            signal_sink,
            received_hashes: received_hashes.clone(),
            space: space.clone(),
            files: files.clone(),
        });
        fault_latch.guard("monitoring disk space", space.clone().monitor(raft.clone(), leadership.clone()));
        let compared = leadership.clone();
        let failed = fault_latch.clone();
        let ours = hashes.clone();
        let theirs = received_hashes.clone();
        task::spawn(async move {
            monitor::divergence::run_divergence_check(compared, ours, theirs, &state_path, failed).await;
        });
        let gossip = Gossip::start(leadership.clone());
        let signals = SignalForwarder::new(leadership.clone());
        Ok(Consensus {
            proposer,
            reads,
            leadership,
            clocks,
            date,
            alerts,
            settings,
            gossip,
            signals,
            rollback_guard,
            forks,
            space,
            apply,
            queries,
            removed_texts,
            alarm_rooms,
            files,
            join_codes,
            raft,
            log,
            peers,
            remover,
            rotator,
            applied: applied.subscribe(),
            own,
            hashes,
            received_hashes,
        })
    }

    /// Removes a member permanently. `who` is its name, or its id in hexadecimal. `by` is the name of this server.
    ///
    /// # Errors
    /// See [`RemoveError`]. After a timeout the removal may still complete.
    pub async fn remove(&self, who: &str, by: &str, how: Removal) -> Result<RemovedMember, RemoveError> {
        self.remover.remove(who, by, how).await
    }

    /// The member with this name, or this id in hexadecimal.
    ///
    /// # Errors
    /// [`FindError`] if no member or several members match.
    pub fn find_member(&self, who: &str) -> Result<Member, FindError> {
        self.remover.find(who)
    }

    /// Generates a new CA and activates it beside the current one. Passing the pin that it `replaces` resumes an
    /// earlier call.
    ///
    /// # Errors
    /// See [`RotationError`].
    pub async fn rotate_ca(&self, replaces: Option<Pin>) -> Result<Rotation, RotationError> {
        self.rotator.begin(replaces).await
    }

    /// Retires the older of two CAs. Returns the pin of the remaining one.
    ///
    /// # Errors
    /// See [`RotationError`].
    pub async fn retire_ca(&self) -> Result<Pin, RotationError> {
        self.rotator.finish().await
    }

    /// Address under which the other nodes reach this one now: `HOST:PORT`.
    pub fn address(&self) -> String {
        self.own.borrow().address.clone()
    }

    /// Members and removed nodes, as of the last entry that this node has applied.
    pub fn roster(&self) -> Roster {
        self.remover.roster.borrow().clone()
    }

    /// [`Consensus::roster`], now and after each change.
    pub fn watch_roster(&self) -> watch::Receiver<Roster> {
        self.remover.roster.clone()
    }

    /// Returns once this node was removed from its cluster. The text is the name of the server on which an operator
    /// asked for it. The process must end.
    pub async fn removed(&self) -> String {
        self.remover.removed().await
    }

    /// Waits until `state.db` shows every reader everything that was acknowledged before. Returns false if no majority
    /// confirms that in time.
    pub async fn is_current(&self) -> bool {
        self.reads.barrier().await == Freshness::Linearizable && self.apply.publish().await
    }

    /// Whether consensus answers within [`CALL_TIMEOUT`].
    pub async fn is_alive(&self) -> bool {
        let asked = self.raft.with_raft_state(|_| ());
        tokio::time::timeout(CALL_TIMEOUT, asked).await.is_ok_and(|answered| answered.is_ok())
    }

    /// Positions in the log.
    pub fn indexes(&self) -> Indexes {
        Indexes { last_log: self.log.last_index(), committed: self.log.committed_index() }
    }

    /// Histogram of this node's log fsync latencies.
    pub fn fsync_times(&self) -> Histogram {
        self.log.store().fsync_times().clone()
    }

    /// Returns the reason when consensus has stopped by itself. The process must end.
    pub async fn failed(&self) -> Failure {
        self.leadership.ended().await;
        match &self.raft.metrics().borrow_watched().running_state {
            Err(Fatal::StorageError(error)) => Failure::Storage(error.to_string()),
            Err(fatal) => Failure::Defect(fatal.to_string()),
            Ok(()) => Failure::Defect("consensus has ended".into()),
        }
    }

    /// Whether so little has been written that somebody is probably only trying Samira. They are not asked for backups.
    pub fn is_trial(&self) -> bool {
        const TRIAL_ENTRIES_MAX: u64 = 1000;
        self.indexes().committed <= Some(TRIAL_ENTRIES_MAX)
    }

    /// Transfers leadership, if this node leads. Called before the process stops, while clients are still served.
    pub async fn resign(&self) {
        election::failover::resign(&self.raft, &self.leadership).await;
    }

    /// Stops voting and leading, then closes the links.
    pub async fn stop(&self) {
        self.log.write_peer_acks().await;
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "consensus did not shut down cleanly");
        }
        // Entries that are not published by then are applied again at the next start.
        tokio::join!(self.peers.close(), self.apply.publish());
    }
}
