//! The owner of openraft: the replicated log, its leader and its members.
//!
//! openraft is the algorithm. `docs/consensus.md` has the terms, the requests between nodes and the order of flushes.
//!
//! Below openraft:
//!
//! * [`log_adapter`], [`flushes`]: the log, and waits for the disk.
//! * [`state_machine`], [`snapshot`]: committed entries on their way into the state, and copies of the state.
//! * [`network`], [`runtime`]: requests of a leader or candidate, with waits that suit the line.
//! * [`types`]: conversions. openraft's types reach no other room.
//!
//! Above openraft:
//!
//! * [`propose`], [`collect`], [`authorization`]: writes, applied exactly once, and the leader's checks of them.
//! * [`gaps`]: skipped numbers, by which a cursor identifies its history.
//! * [`read`]: linearizable reads on any node.
//! * [`leader`], [`office`]: proof of the leader, and an end to every wait on openraft.
//! * [`candidacy`], [`succession`]: elections, and fast detection of a dead leader.
//! * [`membership`], [`admission`], [`removal`]: changes of the members.
//! * [`introductions`], [`comparison`]: detection of nodes that have lost entries, or have another state.
//! * [`forks`]: detection of a second cluster with this one's identity, after a recovery or a restore.
//! * [`keys`], [`rotation`]: the nodes' keys, and replacement of the authority.
//! * [`server`], [`incoming`]: answers to other nodes.
//! * [`addresses`], [`clocks`], [`settings`], [`space`], [`whisper`]: reports between nodes that are not logged.
//! * [`write_check`]: the test write of `node doctor`.

mod addresses;
mod admission;
mod authorization;
mod candidacy;
pub mod clocks;
mod collect;
mod comparison;
mod contact;
pub mod content;
pub mod flushes;
pub mod forks;
mod gaps;
mod incoming;
pub mod introductions;
mod key_notes;
pub mod keys;
pub mod leader;
pub mod log_adapter;
mod membership;
pub mod network;
mod notices;
mod office;
pub mod propose;
pub mod read;
pub mod removal;
pub mod rotation;
pub mod runtime;
mod server;
pub mod settings;
pub mod snapshot;
pub mod space;
pub mod state_machine;
mod succession;
#[cfg(test)]
mod tests;
pub mod types;
mod verdict;
pub mod whisper;
pub mod write_check;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use openraft::error::Fatal;
use openraft::{Config, SnapshotPolicy};
use prometheus_client::metrics::histogram::Histogram;
use tokio::sync::{mpsc, watch};
use wire::replication::entry::Member;
use wire::replication::rpc::ClusterSettings;

use self::candidacy::Candidate;
use self::clocks::Clocks;
use self::collect::Collector;
use self::comparison::ReceivedHashes;
use self::contact::LeaderContact;
use self::forks::ForkDetector;
use self::introductions::Introductions;
use self::keys::Keys;
use self::leader::Leadership;
use self::log_adapter::RaftLog;
use self::membership::MemberAdmission;
use self::network::Network;
use self::propose::{Completion, Proposer, ProposerTask};
use self::read::{Freshness, Reads};
use self::removal::{RemovedMember, Remover};
use self::rotation::{Rotation, Rotator};
use self::server::{AnswerParts, PeerServer};
use self::settings::Settings;
use self::snapshot::SnapshotBuilder;
use self::space::Space;
use self::state_machine::ChatStateMachine;
use self::types::{Peer, Raft};
use self::whisper::Whispers;
use crate::chat::effect::Listener;
use crate::cluster::identity::{DataDir, Identity, IdentityError};
use crate::env::{Clock, ClusterTime, Entropy};
use crate::limits::{CALL_TIMEOUT, ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN, HEARTBEAT};
use crate::quic::endpoint::{self, EndpointError, Peers};
use crate::scale::scale;
use crate::storage;
use crate::storage::apply::ApplyThread;
use crate::storage::disk_trouble::{Alarm, Damage};
use crate::storage::hashes::Hashes;
use crate::storage::log::{self, LogStore};
use crate::storage::roster::Roster;
use crate::storage::snapshot::{StateFiles, finish_received};
use crate::storage::state::{self, StateDb};
use crate::storage::usage::Quota;
use crate::trust::chains::Chains;
use crate::trust::fingerprint::Pin;
use crate::witness::{self, Step};

/// Reasons why consensus could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The identity in the data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// `log.db` cannot be opened.
    #[error(transparent)]
    Log(#[from] log::OpenError),
    /// `state.db` cannot be opened.
    #[error(transparent)]
    State(#[from] state::OpenError),
    /// A copy of the state that an earlier process had received cannot be installed.
    #[error("cannot take in the copy of the cluster's state that has arrived")]
    Received(#[from] state::CopyError),
    /// `log.db` and `state.db` do not fit together.
    #[error(transparent)]
    Damaged(#[from] Damage),
    /// The UDP socket or TLS does not work.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    /// A file or a thread does not work.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// openraft refused its configuration or its storage.
    #[error("consensus cannot start: {0}")]
    Raft(String),
}

impl StartError {
    /// Whether a database is damaged. The identity beside it may be intact.
    pub fn is_damage(&self) -> bool {
        matches!(
            self,
            StartError::Log(log::OpenError::Damaged(_))
                | StartError::State(state::OpenError::Damaged { .. })
                | StartError::Damaged(_)
        )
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
    /// Random bytes for epochs, elections and the identity of this process.
    pub entropy: Entropy,
    /// Certificates that this node shows.
    pub chains: Arc<Chains>,
    /// Alarm that is raised when the storage fails or a task of consensus panics.
    pub alarm: Alarm,
    /// Receives the effects of applied entries, from the first one on.
    pub listener: Listener,
    /// Whether the operator gave `--trust-data`: the directory counts, although it may lack entries that this node has
    /// promised to have.
    pub trust_data: bool,
    /// Address that this node listens on, with its real port.
    pub listen: SocketAddr,
    /// Addresses from `--peers`, at which any member may answer.
    pub peers: Vec<String>,
    /// Bytes of the disk that the operator wants to stay free; `None` for the default.
    pub disk_reserve: Option<u64>,
    /// Records the accounts that have stored as much text as one account may.
    pub quota: Quota,
    /// Settings of this node that should be the same on all nodes.
    pub settings: ClusterSettings,
}

/// Consensus while it runs.
pub struct Consensus {
    /// Queue of this node's writes.
    pub proposer: Proposer,
    /// Barrier for linearizable reads.
    pub reads: Reads,
    /// View of the present leader and of the members.
    pub leadership: Leadership,
    /// Differences between the clocks of the members and this node's.
    pub clocks: Clocks,
    /// Cluster-wide settings of this node and of the other members.
    pub settings: Settings,
    /// Queue of messages to the other nodes that are never stored.
    pub whispers: Whispers,
    /// Promises that this node and the other members remember of each other.
    pub introductions: Introductions,
    /// Detector of servers that serve a different history of this cluster.
    pub forks: ForkDetector,
    /// Free space on the voters' disks.
    pub space: Space,
    /// Writer of the state, which readers ask to publish.
    pub apply: ApplyThread,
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
        election_timeout_min: ms(ELECTION_TIMEOUT_MIN),
        election_timeout_max: ms(ELECTION_TIMEOUT_MAX),
        max_payload_entries: 128,
        replication_lag_threshold: scale().log_kept_entries,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(scale().snapshot_entries),
        max_in_snapshot_log_to_keep: scale().log_kept_entries,
        purge_batch_size: scale().purged_entries_min,
        // Elections begin in [`candidacy`].
        enable_elect: false,
        ..Config::default()
    }
}

impl Consensus {
    /// Opens the databases and starts all tasks. `completions` receives the outcomes of the service's writes, and
    /// `whispered` the whispers of other nodes.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start(
        parts: Parts,
        completions: mpsc::Sender<Vec<Completion>>,
        whispered: mpsc::Sender<whisper::Received>,
    ) -> Result<Self, StartError> {
        let Parts {
            data,
            identity,
            socket,
            clock,
            entropy,
            chains,
            alarm,
            listener,
            trust_data,
            listen,
            peers: given,
            disk_reserve,
            quota,
            settings,
        } = parts;
        witness::show(Step::Began(identity.node));
        let credentials = data.credentials(&identity)?;
        // Read here, so that a damaged key is reported before anything is served.
        let _ = data.authority()?;
        let (log_path, state_path) = (data.file("log.db"), data.file("state.db"));
        storage::check_files(&log_path, &state_path)?;
        let store = LogStore::open_as(&log_path, alarm.clone(), trust_data, clock, entropy)?;
        let mut state = StateDb::open(&state_path)?;
        finish_received(&mut state, &state_path, &store)?;
        let log = RaftLog::open(store.clone(), identity.node)?;
        storage::check_positions(&state_path, state.applied(), log.purged_index())?;
        log.set_committed(state.applied());
        log.verdict().persist_in(&data);
        let (roster_changed, roster) = watch::channel(Roster::default());
        state.observe_roster(move |roster| drop(roster_changed.send_replace(roster.clone())));
        let introductions = Introductions::new(
            clock,
            Keys::new(
                (identity.node, credentials.fingerprint().map_err(EndpointError::from)?),
                credentials.ca.clone(),
                roster.clone(),
                identity.acquaintances.clone(),
            )
            .restored(identity.restored_ms)
            .endorsed(data.endorsements()?),
            identity.name.clone(),
            store.clone(),
            log.clone(),
            state.membership().1.nodes,
            trust_data,
        );
        let listed = state.membership().1.nodes.into_iter().find(|member| member.id == identity.node);
        state.set_listener(listener);
        state.count_texts(quota)?;
        let files = Arc::new(StateFiles::open(&state_path, alarm.clone())?);
        let builder = SnapshotBuilder::new(files.clone());
        let applied = Arc::new(watch::Sender::new(state.applied().map(|id| id.index)));
        let (hashes, received_hashes) = (state.hashes().clone(), ReceivedHashes::default());
        let time = ClusterTime::new(clock);
        if let Some(newest) = state.newest_message_ms()? {
            time.observe(newest);
        }
        let apply = ApplyThread::start(state, alarm.clone(), clock)?;
        let (flushes, stamped) = (log.flushes().clone(), time.clone());
        let machine = ChatStateMachine::new(apply.clone(), builder, applied.clone(), flushes, log.clone(), stamped);

        let server = Arc::new(PeerServer::default());
        let acquaintance = Arc::new(introductions.clone());
        let peers = endpoint::start(
            clock,
            socket,
            (&credentials, chains.clone()),
            identity.node,
            server.clone(),
            acquaintance,
        )?;
        peers.set_reached_before(data.reached());
        let contact = LeaderContact::new(clock);
        let network = Network::new(
            clock,
            peers.clone(),
            identity.node,
            log.flushes().clone(),
            store.latency().clone(),
            introductions.promises().clone(),
        );
        let raft_error = |error: &dyn std::fmt::Display| StartError::Raft(error.to_string());
        let config = Arc::new(config().validate().map_err(|error| raft_error(&error))?);
        let raft = Raft::new(identity.node, config, network.clone(), log.clone(), machine)
            .await
            .map_err(|error| raft_error(&error))?;
        network.know(&raft);

        let me = Member { id: identity.node, address: identity.address.clone(), name: identity.name.clone() };
        if identity.founder && !identity.begun && !raft.is_initialized().await.map_err(|error| raft_error(&error))? {
            let members = BTreeMap::from([(me.id, Peer::from_member(&me))]);
            raft.initialize(members).await.map_err(|error| raft_error(&error))?;
        }
        data.begun(&identity)?;

        let leadership = Leadership::new(
            identity.node,
            &raft,
            peers.clone(),
            contact.clone(),
            introductions.clone(),
            store.latency().clone(),
            &alarm,
        );
        let collector = Collector::start(raft.clone(), time.clone(), entropy, leadership.clone(), &alarm);
        let proposer =
            ProposerTask::start(entropy, leadership.clone(), collector.clone(), store, completions, &alarm).await?;
        let reads = Reads::start(raft.clone(), leadership.clone(), applied.subscribe(), &alarm);
        if let Some(listed) = listed {
            tokio::spawn(addresses::visit_own(leadership.clone(), listed.address, me.address.clone()));
        }
        let own = watch::Sender::new(me);
        // An address that an operator has chosen is not followed.
        if identity.advertise.is_none() && listen.ip().is_unspecified() {
            let follow = addresses::follow(own.clone(), listen, leadership.clone(), data.clone());
            alarm.guard("following this machine's address", follow);
        }
        let space = Space::new(clock, data.path().to_owned(), disk_reserve, alarm.clone());
        let clocks = Clocks::new(leadership.clone(), time.clone());
        let settings = Settings::new(leadership.clone(), settings);
        let admission = MemberAdmission {
            apply: apply.clone(),
            data: data.clone(),
            identity: identity.clone(),
            proposer: proposer.clone(),
            leadership: leadership.clone(),
            reads: reads.clone(),
            clocks: clocks.clone(),
            roster: roster.clone(),
        };
        let rotator = Rotator {
            leadership: leadership.clone(),
            proposer: proposer.clone(),
            data: data.clone(),
            identity,
            roster: roster.clone(),
            chains,
        };
        alarm.guard("keeping up with the authority", rotation::follow(rotator.clone()));
        alarm.guard("replacing the authority", rotator.clone().lead());
        let candidate = Candidate { raft: raft.clone(), leadership: leadership.clone(), contact, entropy };
        alarm.guard("standing for election", candidate.clone().stand_when_due());
        let tend = membership::tend(raft.clone(), leadership.clone(), roster.clone(), candidate.clone());
        alarm.guard("tending the members", tend);
        alarm.guard("noting the members' keys", key_notes::note(leadership.clone(), proposer.clone(), roster.clone()));
        tokio::spawn(key_notes::gather(leadership.clone(), data.clone(), credentials.cluster_id.clone()));
        let announce = addresses::announce(raft.clone(), leadership.clone(), own.subscribe());
        alarm.guard("announcing this server's address", announce);
        alarm.guard("reporting addresses", addresses::report(leadership.clone(), own.subscribe()));
        tokio::spawn(addresses::remember(leadership.clone(), data.clone()));
        tokio::spawn(addresses::remember_reached(leadership.clone(), data.clone()));
        tokio::spawn(addresses::visit(leadership.clone(), given));
        let forks = ForkDetector::new(leadership.clone(), roster.clone(), data.clone());
        alarm.guard("probing for forks", forks.clone().keep_probing());
        alarm.guard("recording forks", forks.clone().record_refusals());
        let remover = Remover {
            leadership: leadership.clone(),
            proposer: proposer.clone(),
            reads: reads.clone(),
            data,
            roster,
            turn: Arc::default(),
        };
        server.fill(AnswerParts {
            clocks: clocks.clone(),
            settings: settings.clone(),
            raft: raft.clone(),
            log: log.clone(),
            leadership: leadership.clone(),
            collector,
            admission,
            remover: remover.clone(),
            forks: forks.clone(),
            candidate,
            snapshots: incoming::SnapshotGate::new(files),
            whispered,
            received_hashes: received_hashes.clone(),
            space: space.clone(),
        });
        alarm.guard("looking at the disk", space.clone().keep_looking(raft.clone(), leadership.clone()));
        let (compared, failed) = (leadership.clone(), alarm.clone());
        let (ours, theirs) = (hashes.clone(), received_hashes.clone());
        tokio::spawn(async move {
            comparison::keep_comparing(compared, ours, theirs, &state_path, failed).await;
        });
        let whispers = Whispers::start(leadership.clone());
        Ok(Consensus {
            proposer,
            reads,
            leadership,
            clocks,
            settings,
            whispers,
            introductions,
            forks,
            space,
            apply,
            raft,
            log,
            peers,
            remover,
            rotator,
            own,
            hashes,
            received_hashes,
        })
    }

    /// Removes a member for good. `who` is its name, or its id in hexadecimal. `by` is the name of this server.
    ///
    /// # Errors
    /// The text explains to an operator why the member was not removed.
    pub async fn remove(&self, who: &str, by: &str) -> Result<RemovedMember, String> {
        self.remover.remove(who, by).await
    }

    /// Makes a new authority and puts it in force beside the present one. With the pin that it `replaces`, an earlier
    /// call is continued.
    ///
    /// # Errors
    /// The text explains to an operator why this is not done.
    pub async fn rotate_authority(&self, replaces: Option<Pin>) -> Result<Rotation, String> {
        self.rotator.begin(replaces).await
    }

    /// Withdraws the older of two authorities. Returns the pin of the one that is left.
    ///
    /// # Errors
    /// The text explains to an operator why this is not done.
    pub async fn retire_authority(&self) -> Result<Pin, String> {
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

    /// Reads the positions in the log. `committed` is `None` if openraft does not answer within [`CALL_TIMEOUT`].
    pub async fn indexes(&self) -> Indexes {
        // openraft does not answer while a slow disk holds it up.
        let asked = self.raft.with_raft_state(|state| state.committed);
        let committed = tokio::time::timeout(CALL_TIMEOUT, asked).await.ok().and_then(Result::ok).flatten();
        let index = |id: types::LogId| id.index;
        Indexes { last_log: self.log.last_index(), committed: committed.map(index) }
    }

    /// Times of the flushes of this node's log.
    pub fn flushes(&self) -> Histogram {
        self.log.flush_times()
    }

    /// Returns the reason when consensus has stopped by itself. The process must end.
    pub async fn failed(&self) -> Failure {
        let mut ends = self.raft.server_metrics();
        let raft = async {
            // These metrics change seldom. The others of openraft change with every entry.
            while ends.changed().await.is_ok() {}
            match &self.raft.metrics().borrow().running_state {
                Err(Fatal::StorageError(error)) => Failure::Storage(error.to_string()),
                Err(fatal) => Failure::Defect(fatal.to_string()),
                Ok(()) => Failure::Defect("consensus has ended".into()),
            }
        };
        tokio::select! {
            reason = raft => reason,
            // openraft notices this failure only at its next append.
            reason = self.log.flushes().failed() => Failure::Storage(reason),
        }
    }

    /// Lets another node lead, if this one does. Called before the process stops, while clients are still served.
    pub async fn resign(&self) {
        succession::resign(&self.raft, &self.leadership).await;
    }

    /// Stops voting and leading, then closes the links.
    pub async fn stop(&self) {
        self.log.write_promises().await;
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "consensus did not end cleanly");
        }
        // Entries that are not published by then are applied again at the next start.
        tokio::join!(self.peers.close(), self.apply.publish());
    }
}
