//! A node's lifecycle, in order: signals, data directory, sockets, membership, Raft, service, transport, and graceful
//! shutdown.

use std::io::{self, IsTerminal as _};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use chat_state::state::Lookup as _;
use node_base::env::{Clock, Entropy};
use node_base::fairness::quota::FairQuota;
use node_base::limits::{
    DRAIN_TIMEOUT, GOSSIP_BATCHES_MAX, GRPC_CALLS_MAX, GRPC_HANDED_OVER_MAX, HTTP_CONNECTIONS_MAX,
    LEADER_TRANSFER_TIMEOUT, SIGNALS_QUEUED_MAX,
};
use node_base::program::NODE;
use node_base::{task, tunables};
use node_consensus::cluster::identity::{ADMIN_SOCKET, DataDir, Identity, IdentityError};
use node_consensus::cluster::passphrase;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::monitor::forks::Fork;
use node_consensus::raft::{self, Consensus, Failure};
use node_consensus::trust::chains::{Chains, TlsError};
use node_consensus::trust::setup;
use node_storage::OpenFiles;
use node_storage::fault::{Cause, Damage, Fault, FaultLatch};
use node_storage::machine::state::OpenError;
use node_storage::query::StateReader;
use node_storage::raft_log::log_store;
use node_storage::search::start_indexer;
use node_storage::tables::roster::Roster;
use node_storage::tables::usage::Quota;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use wire::replication::command::Command;
use wire::replication::join::JoinRefusal;

use crate::backup::passphrase::file::{MERGED, PassphraseFile};
use crate::backup::passphrase::keeper::{self, Generation, Keeper, PassphraseError};
use crate::backup::schedule::{Pruning, Schedule};
use crate::backup::{BackupError, advice, download};
use crate::bootstrap::rejoin::{self, rejoin};
use crate::bootstrap::second_cluster::{self, SecondCluster};
use crate::bootstrap::{BootstrapError, Progress, RemovedError, bootstrap_or_join, lost, replaced, wait_for_disk};
use crate::cluster_records::{RecordError, Records};
use crate::config::listed::cluster_wide;
use crate::config::resolved::Config;
use crate::connection::bridge::{self, CallReplies};
use crate::network::listen::{self, Bound, ListenError};
use crate::network::outbound::Outbound;
use crate::operator::checks::Checks;
use crate::operator::monitoring::Joining;
use crate::operator::notice::{Notice, say};
use crate::operator::running::RunningNode;
use crate::operator::{admin, monitoring};
use crate::os::signals::Signals;
use crate::os::{arguments, systemd};
use crate::turn::Turn;
use crate::{grpc, http, push, serial, service, transport, web_identity};

/// Interval between checks that the data directory is still in place.
const DIRECTORY_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout of the whole shutdown: clients, then Raft and the links. Anything still running then ends with the process,
/// which loses nothing that was acknowledged.
const SHUTDOWN_TIMEOUT: Duration = DRAIN_TIMEOUT.saturating_mul(2);

/// Input batches that wait for the service. When the queue is full the poll thread waits, and so do the clients.
const INPUT_BATCHES_MAX: usize = 64;

/// Batches of write outcomes that wait for the service.
const COMPLETIONS_MAX: usize = 64;

/// Capacity of the queue from calls to the service. Each open call reserves a slot for its close event.
const GRPC_INPUT_BATCHES_MAX: usize = 4 * GRPC_CALLS_MAX;

/// Errors that keep a node from starting, or that end it while it runs.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The first write of a new cluster has failed.
    #[error("cannot store the policy of the new cluster")]
    Policy(#[source] ProposeError),
    /// The node cannot listen on its address.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The node can neither bootstrap a cluster nor join one.
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    /// Consensus did not start.
    #[error(transparent)]
    Consensus(#[from] raft::StartError),
    /// `state.db` cannot be opened for reading.
    #[error(transparent)]
    State(#[from] OpenError),
    /// The keys and certificates for TLS cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The operator's certificate for browsers cannot be used.
    #[error(transparent)]
    WebCertificate(#[from] web_identity::CertificateError),
    /// The transport did not start.
    #[error(transparent)]
    Transport(#[from] transport::StartError),
    /// The system refused a signal handler.
    #[error("cannot receive signals: {0}")]
    Signals(io::Error),
    /// The administration socket cannot be created.
    #[error("cannot serve administration in {directory}: {source}")]
    Admin {
        /// Data directory in which the socket should be created.
        directory: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The address for monitoring cannot be used.
    #[error("cannot serve monitoring at --admin-http {address}: {source}")]
    Monitoring {
        /// Address that the operator has chosen.
        address: SocketAddr,
        /// Error of the system.
        source: io::Error,
    },
    /// A `--serial` address cannot be bound.
    #[error(transparent)]
    Serial(#[from] serial::BindError),
    /// The system refused a thread for passwords, gRPC, serial links or backups.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// An operator removed this node from its cluster.
    #[error(transparent)]
    Removed(#[from] RemovedError),
    /// The node has created a cluster at the address of another cluster's member.
    #[error(transparent)]
    SecondCluster(#[from] SecondCluster),
    /// A recovered or restored server has removed this node, which reaches no majority of its old cluster.
    #[error(
        "this server was removed from cluster {cluster} by `{NODE} recover` or `{NODE} restore` on {} at {}, and \
         reaches no majority of its old cluster. Nothing was deleted. If the recovery was a mistake, stop that \
         server, then start the old ones again. Otherwise move {} away, keep it until you have checked that no \
         message is missing, and let this machine join with the command that `{NODE} join-code` prints there",
        .by.name, .by.address, .directory.display()
    )]
    Superseded {
        /// Name of the cluster.
        cluster: String,
        /// The recovered or restored server.
        by: Box<Fork>,
        /// Data directory of this node.
        directory: PathBuf,
    },
    /// The node has fenced itself: its data directory is older than what it has acknowledged, is used by another
    /// process, or is gone.
    #[error("this server stops: {0}")]
    Fenced(String),
    /// A part of the program panicked, or ended while it was needed.
    #[error(
        "internal error, shutting down. This is a bug; please report the lines above. The data directory is left as it is: \
         keep it. Restart the server; if it fails again, leave it down: {0}"
    )]
    Internal(String),
    /// The databases are missing or damaged, and the automatic rejoin failed.
    #[error("{damage}; automatic rejoin failed: {source}")]
    RejoinFailed {
        /// Description of the damage.
        damage: Damage,
        /// Reason that the node did not join.
        source: Box<BootstrapError>,
    },
    /// The databases are missing or damaged, and automatic rejoin is disabled.
    #[error(
        "{damage}; with `--auto-rejoin false` this server does not rejoin. Start it once without that flag to rejoin automatically, if the \
         other servers have a majority. Otherwise recover from one of them: `{NODE} recover --plan` shows what each holds"
    )]
    RejoinDisabled {
        /// Description of the damage.
        damage: Damage,
    },
    /// The databases are missing or damaged, and the cluster has no other server.
    #[error("{problem}. This is the only server of its cluster, so only a backup can repair it. {instructions}")]
    OnlyServerDamaged {
        /// Description of the damage.
        problem: String,
        /// The newest good backup, and the commands that restore it.
        instructions: String,
    },
    /// The node stopped to compact its database, and could not re-execute itself.
    #[error("this server stopped cleanly but could not restart itself ({0}); start it manually")]
    RestartFailed(io::Error),
    /// A second signal, with this name, arrived while the node was stopping.
    #[error("forced shutdown after a second signal ({0}); nothing acknowledged is lost")]
    SecondSignal(&'static str),
    /// Storage failed. A replica that is unsure of its state must stop.
    #[error("storage failure, shutting down; no acknowledged write is lost: {0}")]
    Failed(Fault),
}

impl RunError {
    /// Whether this node was removed from its cluster, so that restarting it is of no use.
    pub fn is_removal(&self) -> bool {
        matches!(self, RunError::Removed(_) | RunError::Bootstrap(BootstrapError::Removed(_)))
            || matches!(self, RunError::Superseded { .. })
            || matches!(self, RunError::Bootstrap(BootstrapError::Refused(JoinRefusal::Removed)))
            || matches!(self, RunError::RejoinFailed { source, .. } if matches!(**source, BootstrapError::Forgotten { .. }))
    }

    /// Whether the node has fenced itself, because its data directory is stale, duplicated, gone or of another history.
    /// Starting it again cannot help, and may lose data.
    pub fn is_fenced(&self) -> bool {
        matches!(
            self,
            RunError::Fenced(_)
                | RunError::Bootstrap(BootstrapError::Identity(IdentityError::Stale { .. }))
                | RunError::Consensus(raft::StartError::Log(log_store::OpenError::Older { .. }))
        )
    }

    /// Whether only other settings, another join code or a newer release let the node start.
    pub fn is_configuration(&self) -> bool {
        use BootstrapError::{
            BootstrapOff, Code, CodeOfAnother, HalfJoined, NoCode, OtherCluster, Refused, StartedElsewhere,
            WeakPassphrase, WouldBootstrap,
        };
        match self {
            RunError::Bootstrap(Refused(refusal)) => {
                matches!(refusal, JoinRefusal::CodeUnknown | JoinRefusal::CodeExpired | JoinRefusal::CodeUsed)
            }
            RunError::Bootstrap(error) => matches!(
                error,
                NoCode
                    | Code(_)
                    | CodeOfAnother { .. }
                    | WouldBootstrap { .. }
                    | BootstrapOff { .. }
                    | OtherCluster { .. }
                    | HalfJoined { .. }
                    | StartedElsewhere { .. }
                    | WeakPassphrase { .. }
            ),
            RunError::Consensus(
                raft::StartError::State(OpenError::Newer { .. })
                | raft::StartError::Log(log_store::OpenError::Newer { .. }),
            )
            | RunError::SecondCluster(_) => true,
            // A port may become free, and an address may come late from DHCP.
            RunError::Listen(error) => error.source.kind() == io::ErrorKind::PermissionDenied,
            _ => false,
        }
    }

    /// The damage, if the node did not start because a database is missing or corrupt.
    fn lost_database(&self) -> Option<Damage> {
        match self {
            RunError::Bootstrap(BootstrapError::Identity(error)) => error.lost_database(),
            RunError::Consensus(error) => error.damage(),
            _ => None,
        }
    }
}

impl From<Fault> for RunError {
    fn from(fault: Fault) -> Self {
        match fault.cause {
            Cause::Defect => RunError::Internal(fault.to_string()),
            Cause::Damage | Cause::Storage => RunError::Failed(fault),
        }
    }
}

/// Reasons for a graceful shutdown.
enum End {
    /// A signal with this name.
    Signal(&'static str),
    /// An operator removed the node, on the server with this name.
    Removed(String),
    /// `state.db` has many free pages, which the next start releases.
    Compaction,
}

/// What to do after a graceful shutdown.
enum Next {
    Exit,
    StartAgain,
}

/// Makes the runtime for [`run`]. One thread runs everything asynchronous. Heavy work has threads of its own, and more
/// threads here would only wake each other up.
///
/// # Errors
/// The system refused a poller.
pub fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(4).build()
}

/// Runs a node until a signal stops it, see [`Signals`]. Prints operator notices to standard output. A node that has
/// lost its databases rejoins automatically, unless that is disabled.
///
/// # Errors
/// [`RunError`] when the node does not start, or cannot go on.
pub async fn run(config: Config) -> Result<(), RunError> {
    run_until(config, Signals::receive().map_err(RunError::Signals)?).await
}

/// Runs a node like [`run`], until one of these `signals` stops it.
///
/// # Errors
/// [`RunError`] when the node does not start, or cannot go on.
pub async fn run_until(config: Config, mut signals: Signals) -> Result<(), RunError> {
    let mut bound = None;
    loop {
        let ended = match run_once(config.clone(), &mut signals, bound.take()).await {
            Ok(Next::Exit) => return Ok(()),
            Ok(Next::StartAgain) => return Err(RunError::RestartFailed(arguments::start_again())),
            Err(error) => error,
        };
        if let RunError::Failed(Fault { problem, cause: Cause::Damage, .. }) = &ended
            && config.auto_rejoin
        {
            // Parts of this process still use the databases and the ports, so a new process has to rejoin.
            let noted = rejoin::note_damage(&config.data_dir, problem);
            let error = noted.err().unwrap_or_else(arguments::start_again);
            tracing::error!(%error, "automatic restart failed");
        }
        let Some(damage) = ended.lost_database() else { return Err(ended) };
        if let Some(identity) = rejoin::only_server(&config, Entropy::system()) {
            rejoin::forget_damage(&config.data_dir);
            let instructions = advice::restore_instructions(&config, &identity);
            return Err(RunError::OnlyServerDamaged { problem: damage.to_string(), instructions });
        }
        if !config.auto_rejoin {
            return Err(RunError::RejoinDisabled { damage });
        }
        let why = damage.to_string();
        let report = |progress: Progress| say(config.log, &Notice::Progress(progress));
        let rejoined = tokio::select! {
            rejoined = rejoin(&config, Entropy::system(), &why, report) => rejoined,
            signal = signals.stop() => {
                tracing::info!(signal, "stopped before it had rejoined");
                return Ok(());
            }
        };
        if let Ok(Some(sockets)) = rejoined {
            bound = Some(sockets);
            continue;
        }
        // The next start opens the databases as they are.
        rejoin::forget_damage(&config.data_dir);
        return Err(match rejoined {
            Err(source) => RunError::RejoinFailed { damage, source: Box::new(source) },
            Ok(_) => ended,
        });
    }
}

/// Runs a node once, on sockets that may be `bound` already: opens the data directory, bootstraps or joins, and serves.
async fn run_once(config: Config, signals: &mut Signals, bound: Option<Bound>) -> Result<Next, RunError> {
    let clock = Clock::system();
    let entropy = Entropy::system();
    if let Some(warning) = clock.warning() {
        tracing::warn!("{warning}");
    }
    if tunables::has_insecure_passwords() {
        tracing::warn!("a test switch makes new password hashes weak: do not use this server for real accounts");
    }
    if let Some(version) = tunables::test_switch("CLUSTER_VERSION").and_then(|version| version.parse().ok()) {
        tunables::set_cluster_version(version);
    }
    let announce = |progress: Progress| say(config.log, &Notice::Progress(progress));
    tokio::select! {
        biased;
        () = wait_for_disk(&config.data_dir, announce) => {}
        signal = signals.stop() => {
            tracing::info!(signal, "stopped before its disk was mounted");
            return Ok(Next::Exit);
        }
    }
    let data = Arc::new(DataDir::open(&config.data_dir, entropy)?);
    data.note_waiting("");
    download::remove_leftovers(data.path());
    rejoin::finish(&data)?;
    if config.auto_rejoin
        && let Some(found) = rejoin::noted_damage(&data)
    {
        return Err(raft::StartError::Damaged(found).into());
    }
    let bound = bound.map_or_else(|| listen::bind(config.listen), Ok)?;
    let Bound { tcp: listener, udp: socket, address: listen } = bound;
    let probe_socket = socket.try_clone().map_err(|source| ListenError { address: listen, protocol: "UDP", source })?;
    // Opened before this node can become a member, so that a wrong address does not leave one behind.
    let admin_http = config
        .admin_http
        .map(|address| monitoring::bind(address).map_err(|source| RunError::Monitoring { address, source }));
    let admin_http = admin_http.transpose()?;
    let listeners = [listener].into_iter().chain(listen::bind_web(&config.web.listen)?).collect();
    let serial_links = serial::SerialLinks::bind(&config.serial)?;
    let report = |progress: Progress| {
        if let Progress::Waiting { reason } | Progress::Joining { missing: reason } = &progress {
            data.note_waiting(reason);
        }
        announce(progress);
    };
    let become_member = async {
        replaced::set_aside(&config, &data, &probe_socket, entropy, report).await?;
        bootstrap_or_join(&config, &data, entropy, listen, &probe_socket, report).await
    };
    let token = config.admin_http_token.as_ref();
    let identity = tokio::select! {
        begun = become_member => Arc::new(begun?),
        never = monitoring::serve(admin_http.as_ref(), token, Arc::new(Joining)) => match never {},
        signal = signals.stop() => {
            tracing::info!(signal, "stopped before it was a member");
            return Ok(Next::Exit);
        }
    };
    data.note_waiting("");
    let sockets = Sockets { listen, listeners, socket, admin_http, serial_links };
    serve(config, signals, (clock, entropy), data, identity, sockets).await
}

/// The bound sockets of a node.
struct Sockets {
    /// Address of the first listener and of `socket`, with its real port.
    listen: SocketAddr,
    listeners: Vec<std::net::TcpListener>,
    socket: std::net::UdpSocket,
    /// Listener of `--admin-http`.
    admin_http: Option<tokio::net::TcpListener>,
    serial_links: serial::SerialLinks,
}

/// Starts Raft, the service and the client transports of a cluster member, and runs until they have stopped.
async fn serve(
    config: Config,
    signals: &mut Signals,
    (clock, entropy): (Clock, Entropy),
    data: Arc<DataDir>,
    identity: Arc<Identity>,
    sockets: Sockets,
) -> Result<Next, RunError> {
    let Sockets { listen, listeners, socket, admin_http, serial_links } = sockets;
    let (completed, completions) = mpsc::channel(COMPLETIONS_MAX);
    let (gossip_tx, gossip_rx) = mpsc::channel(GOSSIP_BATCHES_MAX);
    let (signal_tx, signal_rx) = mpsc::channel(SIGNALS_QUEUED_MAX);
    let (effects, applied) = service::applied_queue();
    let fault_latch = FaultLatch::default();
    let quota = Quota::new(config.account_quota);
    let chains = Chains::new(&[data.credentials(&identity)?])?;
    let parts = raft::Parts {
        chains: chains.clone(),
        data: data.clone(),
        identity: identity.clone(),
        socket,
        clock,
        entropy,
        fault_latch: fault_latch.clone(),
        listener: effects,
        trust_data: config.trust_data,
        listen,
        peers: config.peers.clone(),
        secret_file: config.cluster_secret_file.clone(),
        disk_reserve: config.disk_reserve,
        quota: quota.clone(),
        settings: cluster_wide(&config),
    };
    let consensus =
        Consensus::start(parts, completed, gossip_tx, signal_tx).await.map_err(|error| match fault_latch.first() {
            // openraft's error for a failed disk has less detail than the recorded storage fault.
            Some(raised) => RunError::from(raised),
            None => error.into(),
        })?;
    if identity.bootstrapped || identity.restored_ms.is_some() {
        seed_policy(&consensus, &config)
            .await
            .map_err(|error| fault_latch.first().map_or(RunError::Policy(error), RunError::from))?;
    }
    // A single server needs nobody for this, and the first clients must find a jump of the clock already recorded.
    if consensus.leadership.members().len() == 1 {
        consensus.date.check().await;
    }
    let consensus = Arc::new(consensus);
    let records = Records::start(consensus.clone(), data.clone(), &fault_latch);
    let configured = config.backups.as_ref().and_then(|plan| plan.passphrase_file.clone());
    let passphrase_file = PassphraseFile::new(configured, data.path());
    let allows_download = config.backups.as_ref().is_some_and(|plan| plan.allows_download);
    let downloads = allows_download.then(|| http::Downloads::new(consensus.clone(), passphrase_file.clone()));
    let parts = keeper::Parts {
        consensus: consensus.clone(),
        records: records.clone(),
        data: data.clone(),
        file: passphrase_file,
        generation: passphrase_generation(&config),
        entropy,
    };
    let passphrase = Keeper::start(parts, &fault_latch);
    task::spawn(lost::erase_when_due(consensus.clone(), data.path().to_owned()));
    let outbound = Outbound::new(config.outbound.clone());
    let parts = web_identity::Parts {
        peers: config.peers.clone(),
        outbound: outbound.clone(),
        clock,
        consensus: consensus.clone(),
        records: records.clone(),
        identity: identity.clone(),
    };
    let web = web_identity::Web::start(parts, web_identity::Settings::load(&config.web)?, &fault_latch);
    let parts = push::Parts {
        clock,
        consensus: consensus.clone(),
        records: records.clone(),
        outbound: config.outbound.clone(),
        site: web.site(),
        state: data.file("state.db"),
    };
    let push = push::Push::start(parts, &fault_latch);
    let turn = Turn::new(records.clone(), outbound.clone(), entropy);
    let queries = consensus.queries.clone();
    let disk = consensus.space.disk().clone();
    let removed_texts = consensus.removed_texts.clone();
    let _indexer =
        start_indexer(&data.file("state.db"), clock, removed_texts, move |bytes| disk.check_temporary(bytes).is_ok())?;

    let (to_service, batches) = mpsc::channel(INPUT_BATCHES_MAX);
    let tls = setup::client_server(chains.clone())?;
    let (handover, handed_over) = mpsc::channel(GRPC_HANDED_OVER_MAX);
    let (web_handover, web_handed_over) = mpsc::channel(HTTP_CONNECTIONS_MAX);
    let (board_handover, boards) = mpsc::channel(serial::HANDED_OVER_MAX);
    let leadership = consensus.leadership.clone();
    let transport_config = transport::Config {
        members: transport::Members::new(move |address| leadership.has_member_at(address)),
        max_clients: config.max_clients,
        plaintext: config.plaintext,
        http2: Some(handover),
        http1: Some(web_handover),
        boards: Some(board_handover),
        site: web.site(),
        ..transport::Config::new(clock, tls)
    };
    let (transport, replies) = transport::start(transport_config, listeners, to_service)?;
    let (called, calls) = mpsc::channel(GRPC_INPUT_BATCHES_MAX);
    let call_replies = CallReplies::default();
    let answers = bridge::answers();
    let node_names = service::NodeNames { cluster: identity.cluster_id.clone(), node: identity.name.clone() };
    let parts = service::Parts {
        clock,
        entropy,
        consensus: consensus.clone(),
        queries: queries.clone(),
        replies: replies.clone(),
        call_replies: call_replies.clone(),
        chains: chains.clone(),
        site: web.site(),
        push: push.clone(),
        turn: turn.clone(),
        records: records.clone(),
        outbound,
        quota,
        node_names: node_names.clone(),
        answers: answers.clone(),
        rates: config.rates,
        downloads: downloads.clone().map(|downloads| downloads as _),
    };
    let inputs = service::Inputs { batches, called: calls, completions, applied, gossip_rx, signal_rx };
    let service::Started { task: service, legacy_calls, verifier, managed, webhooks } =
        service::start(parts, inputs).map_err(RunError::Thread)?;
    let parts = serial::Parts {
        clock,
        entropy,
        queries: queries.clone(),
        batches: called.clone(),
        replies: call_replies.clone(),
        partial_frames: FairQuota::new(serial::PARTIAL_FRAMES_BYTES_MAX),
    };
    serial_links.serve(boards, parts).map_err(RunError::Thread)?;
    let http = http::serve(http::Parts {
        handed_over: web_handed_over,
        transport: replies,
        tls: http::tls(web.site(), chains.clone())?,
        site: web.site(),
        leadership: consensus.leadership.clone(),
        node_names: node_names.clone(),
        plaintext: config.plaintext,
        files: config.web_files.clone(),
        proxies: config.web.proxies.clone(),
        attachments: consensus.files.clone(),
        reads: consensus.reads.clone(),
        queries: queries.clone(),
        clock,
        webhooks,
        downloads,
    });
    let parts = grpc::Parts {
        clock,
        handed_over,
        tls: setup::grpc_server(chains.clone())?,
        legacy_calls,
        calls: grpc::CallPort { batches: called, replies: call_replies },
        verifier,
        leadership: consensus.leadership.clone(),
        node_names,
        legacy: config.legacy_grpc,
        answers,
    };
    let grpc = grpc::start(parts, http).map_err(RunError::Thread)?;

    let stats = transport.stats();
    let log = config.log;
    let token = config.admin_http_token.clone();
    let schedule = config.backups.clone().map(|plan| {
        let name = format!("{}-{:016x}", identity.name, identity.node);
        let disk = consensus.space.disk().clone();
        Schedule::start(clock, plan, disk, &name, fault_latch.clone(), backup_barrier(&consensus, &passphrase))
    });
    let schedule = schedule.transpose().map_err(RunError::Thread)?;
    if let Some(schedule) = &schedule {
        task::spawn(follow_backup_requests(consensus.watch_roster(), schedule.clone()));
    }
    let running = RunningNode {
        clock,
        consensus: consensus.clone(),
        queries,
        stats,
        open_files: OpenFiles::record(data.path()),
        data,
        identity,
        log,
        config: Mutex::new(config),
        managed,
        chains,
        records,
        web,
        push,
        turn,
        schedule,
        passphrase,
        admin_http: admin_http.as_ref().and_then(|listener| listener.local_addr().ok()),
        leaving: AtomicBool::new(false),
        checks: Checks::default(),
    };
    let running = Arc::new(running);
    consensus.alerts.set_source(Arc::<RunningNode>::downgrade(&running));
    if let Some(listener) = admin_http {
        let running = running.clone();
        task::spawn(async move { monitoring::serve(Some(&listener), token.as_ref(), running).await });
    }
    supervise(transport, service, grpc, running, listen, &fault_latch, signals).await
}

/// Stores the first policy of a cluster, before any client is served and before another node can join.
async fn seed_policy(consensus: &Consensus, config: &Config) -> Result<(), ProposeError> {
    let values = config.initial_policy();
    let is_seeded = move |reader: &StateReader| {
        values.iter().try_fold(true, |all, &(setting, _)| Ok(all && reader.policy(setting)?.is_some()))
    };
    // After a crash the state may lag behind the log, and a node must start without its peers.
    if consensus.leadership.members().len() <= 1 && matches!(consensus.queries.run(is_seeded).await, Ok(false)) {
        consensus.proposer.propose(&Command::SeedPolicy(values.into())).await?;
    }
    Ok(())
}

/// Serves the admin socket until the node has to end. Then shuts it down, gracefully unless it has failed.
async fn supervise(
    transport: transport::TransportHandle,
    mut service: JoinHandle<()>,
    grpc: grpc::GrpcHandle,
    running: Arc<RunningNode>,
    listen: SocketAddr,
    fault_latch: &FaultLatch,
    signals: &mut Signals,
) -> Result<Next, RunError> {
    let admin_error = |source| RunError::Admin { directory: running.data.path().to_owned(), source };
    let administered = admin::serve(running.data.path(), running.clone()).map_err(admin_error)?;
    let banner = task::spawn(running.clone().print_banner(listen));
    task::spawn(running.clone().ping_watchdog());

    let end = wait_for_end(&running, fault_latch, &mut service, signals).await;
    banner.abort();
    let stopping_since = running.clock.now();
    let end = match end {
        Err(error) => {
            // Ends at once, with consensus still running: the closed connections show the others that this leader is
            // gone.
            let _ = std::fs::remove_file(running.data.file(ADMIN_SOCKET));
            return Err(error);
        }
        Ok(End::Removed(by)) => {
            tracing::info!(
                node = format_args!("{:016x}", running.identity.node),
                by,
                "stopping: removed from the cluster"
            );
            // The next start reads here that the node was removed, and need not ask the cluster.
            running.data.keep(&Identity {
                begun: true,
                removed_by: Some(by.clone()),
                ..(*running.identity).clone()
            })?;
            if running.data.erase_ca_keys()? {
                tracing::info!("deleted the local CA key");
            }
            for file in [passphrase::FILE, MERGED] {
                let _ = std::fs::remove_file(running.data.file(file));
            }
            // The removal may have been requested over this node's socket, whose client still waits for the answer.
            administered.idle().await;
            let config = running.config.lock().unwrap_or_else(PoisonError::into_inner).clone();
            if replaced::may_rejoin(&config, &running.identity).await {
                Ok(Next::StartAgain)
            } else {
                Err(RemovedError::new(&running.identity, &by, &running.data).into())
            }
        }
        Ok(End::Compaction) => {
            tracing::info!("restarting to reclaim the disk space of deleted messages");
            transfer_leadership(&running, signals).await?;
            Ok(Next::StartAgain)
        }
        Ok(End::Signal(signal)) => {
            tracing::info!(signal, "stopping");
            systemd::notify("STOPPING=1");
            transfer_leadership(&running, signals).await?;
            Ok(Next::Exit)
        }
    };
    let handed_over_in = (running.clock.now() - stopping_since).min(LEADER_TRANSFER_TIMEOUT);
    let shutdown = async {
        // Client connections close first, so that clients still receive what was acknowledged. Consensus stops last.
        let timeout = DRAIN_TIMEOUT.saturating_sub(handed_over_in);
        let drained = tokio::task::spawn_blocking(move || transport.shutdown(timeout));
        let closed = tokio::task::spawn_blocking(move || grpc.shutdown());
        if drained.await.is_err() || closed.await.is_err() {
            tracing::error!("the clients' connections were not closed cleanly");
        }
        service.abort();
        running.consensus.stop().await;
    };
    tokio::select! {
        ended = tokio::time::timeout(SHUTDOWN_TIMEOUT, shutdown) => match ended {
            Ok(()) => tracing::info!("stopped"),
            Err(_) => tracing::warn!("stopped after the shutdown timeout"),
        },
        signal = signals.second_stop() => return Err(RunError::SecondSignal(signal)),
    }
    // A socket file that stays would be found stale at the next start.
    let _ = std::fs::remove_file(running.data.file(ADMIN_SOCKET));
    end.map(|next| if signals.has_come() { Next::Exit } else { next })
}

/// Waits for the first reason to stop: an error, or a reason for a graceful shutdown.
async fn wait_for_end(
    running: &Arc<RunningNode>,
    fault_latch: &FaultLatch,
    service: &mut JoinHandle<()>,
    signals: &mut Signals,
) -> Result<End, RunError> {
    let consensus = &running.consensus;
    let is_real_site = running.config.lock().unwrap_or_else(PoisonError::into_inner).first_run;
    let second_cluster =
        second_cluster::detect(running.clock, consensus, &running.chains, &running.identity, running.data.path());
    tokio::select! {
        biased;
        raised = fault_latch.raised() => Err(raised.into()),
        reason = consensus.rollback_guard.fenced() => Err(RunError::Fenced(reason)),
        failure = consensus.failed() => {
            Err(match (consensus.rollback_guard.self_fence().reason(), fault_latch.first(), failure) {
                (Some(reason), ..) => RunError::Fenced(reason),
                (_, Some(raised), _) => raised.into(),
                (_, _, Failure::Storage(reason)) => {
                    RunError::Failed(Fault { problem: reason.into(), advice: None, cause: Cause::Storage })
                }
                (_, _, Failure::Defect(reason)) => RunError::Internal(reason),
            })
        }
        by = consensus.removed() => Ok(End::Removed(by)),
        by = consensus.forks.superseded() => Err(RunError::Superseded {
            cluster: running.identity.cluster_name.clone(),
            by: Box::new(by),
            directory: running.data.path().to_owned(),
        }),
        second = second_cluster, if is_real_site => Err(second.into()),
        () = data_dir_gone(running.data.clone()) => Err(RunError::Fenced(format!(
            "its data directory {} was deleted or moved away while it ran, and what it stores would be gone with it. \
             If it was moved, put it back and start again. If it is lost, start here with the command that `{NODE} \
             join-code` prints on another server. If `{NODE} members list` still shows the old one then, remove it \
             with `{NODE} members remove {:016x}`",
            running.data.path().display(),
            running.identity.node
        ))),
        ended = service => Err(RunError::Internal(match ended {
            // The transport thread has ended before; the log has the reason.
            Ok(()) => "the client transport has stopped".to_owned(),
            Err(panicked) => format!("serving clients: {panicked}"),
        })),
        () = running.clone().wait_for_compaction() => Ok(End::Compaction),
        signal = signals.stop() => Ok(End::Signal(signal)),
    }
}

fn passphrase_generation(config: &Config) -> Generation {
    if !config.first_run || config.backups.is_none() {
        Generation::Never
    } else if io::stdout().is_terminal() {
        Generation::Always
    } else {
        Generation::IfNew
    }
}

/// Makes a backup whenever an administrator asks for one.
async fn follow_backup_requests(mut roster: watch::Receiver<Roster>, schedule: Schedule) {
    let mut served = roster.borrow().backup_requests;
    while let Ok(requests) =
        roster.wait_for(|roster| roster.backup_requests > served).await.map(|it| it.backup_requests)
    {
        served = requests;
        schedule.request();
    }
}

/// The barrier of [`Schedule::start`], for a thread outside of the runtime.
fn backup_barrier(
    consensus: &Arc<Consensus>,
    passphrase: &Arc<Keeper>,
) -> impl Fn(bool) -> Result<Pruning, BackupError> + Send + use<> {
    let runtime = tokio::runtime::Handle::current();
    let consensus = Arc::downgrade(consensus);
    let passphrase = Arc::downgrade(passphrase);
    move |needs_files| {
        let consensus = consensus.upgrade().ok_or(BackupError::Stale)?;
        let passphrase = passphrase.upgrade().ok_or(BackupError::Stale)?;
        let (done, answer) = tokio::sync::oneshot::channel();
        runtime.spawn(async move { done.send(prepare_backup(&consensus, &passphrase, needs_files).await) });
        answer.blocking_recv().unwrap_or(Err(BackupError::Stale))
    }
}

async fn prepare_backup(consensus: &Consensus, passphrase: &Keeper, needs_files: bool) -> Result<Pruning, BackupError> {
    if !consensus.is_current().await {
        return Err(BackupError::Stale);
    }
    match passphrase.merge().await {
        Err(PassphraseError::Record(RecordError::AwaitsKey)) if !consensus.leadership.votes() => {
            return Err(BackupError::NoVote);
        }
        Err(PassphraseError::Record(
            RecordError::AwaitsKey | RecordError::Conflict | RecordError::NoMajority { .. } | RecordError::Propose(_),
        )) => return Err(BackupError::Stale),
        // A backup under the previous passphrase is better than none.
        Err(error) => tracing::warn!(%error, "the recovery passphrase may be outdated"),
        Ok(()) => {}
    }
    if needs_files {
        consensus.files.check_caught_up().await.map_err(BackupError::Copying)?;
    }
    consensus.date.check().await;
    Ok(if consensus.date.expiry_ms().await.is_some() { Pruning::Allowed } else { Pruning::Paused })
}

/// Transfers leadership while this node still serves its clients.
async fn transfer_leadership(running: &RunningNode, signals: &mut Signals) -> Result<(), RunError> {
    running.leaving.store(true, Relaxed);
    tokio::select! {
        () = running.consensus.resign() => Ok(()),
        signal = signals.second_stop() => Err(RunError::SecondSignal(signal)),
    }
}

/// Returns once the data directory was deleted or moved away.
async fn data_dir_gone(data: Arc<DataDir>) {
    loop {
        tokio::time::sleep(DIRECTORY_CHECK_INTERVAL).await;
        let looked = data.clone();
        // On an error, try again at the next check.
        if let Ok(false) = tokio::task::spawn_blocking(move || looked.is_in_place()).await {
            return;
        }
    }
}
