//! A node's life in order: signals, data directory, sockets, membership, consensus, service, transport, and the clean
//! stop.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

use tokio::sync::mpsc;
use wire::replication::join::JoinRefusal;

use crate::bridge::{self, CallReplies};
use crate::causes::causes;
use crate::chat::apply;
use crate::cluster::begin::{BeginError, Progress, RemovedError, begin};
use crate::cluster::healing::{self, heal};
use crate::cluster::identity::{ADMIN_SOCKET, DataDir, Identity, IdentityError};
use crate::config::listed::cluster_wide;
use crate::config::resolved::Config;
use crate::env::{Clock, Entropy};
use crate::limits::{
    COMPLETIONS_MAX, DIRECTORY_LOOK, GRPC_HANDED_OVER_MAX, GRPC_TURNS_MAX, QUERY_THREADS, RESIGN_PATIENCE,
    SHUTDOWN_PATIENCE, STOP_PATIENCE, TURNS_MAX, WHISPERS_MAX,
};
use crate::listen::{self, Bound, ListenError};
use crate::operator::notice::{Notice, say};
use crate::operator::running::RunningNode;
use crate::operator::{admin, monitoring};
use crate::raft::forks::Fork;
use crate::raft::{self, Consensus, Failure};
use crate::rescue::schedule::Schedule;
use crate::signals::Signals;
use crate::storage::Queries;
use crate::storage::disk_trouble::{Alarm, Cause, DAMAGED, Raised};
use crate::storage::log;
use crate::storage::state::OpenError;
use crate::storage::usage::Quota;
use crate::trust::chains::{Chains, TlsError};
use crate::trust::setup;
use crate::{arguments, grpc, serial, service, supervisor, transport};

/// Errors that keep a node from starting, or that end it while it runs.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The node cannot listen on its address.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The node can neither found a cluster nor join one.
    #[error(transparent)]
    Begin(#[from] BeginError),
    /// Consensus did not start.
    #[error(transparent)]
    Consensus(#[from] raft::StartError),
    /// `state.db` cannot be opened for reading.
    #[error(transparent)]
    State(#[from] OpenError),
    /// The keys and certificates for TLS cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The transport did not start.
    #[error(transparent)]
    Transport(#[from] transport::StartError),
    /// The system refused a signal handler.
    #[error("cannot receive signals: {0}")]
    Signals(io::Error),
    /// The administration socket cannot be created.
    #[error("cannot serve administration in {directory}: {source}")]
    Admin {
        /// Data directory in which the socket should stand.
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
    /// An address for serial lines cannot be used.
    #[error(transparent)]
    Serial(#[from] serial::BindError),
    /// The system refused a thread for passwords, for gRPC, for serial lines or for backups.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// An operator removed this node from its cluster.
    #[error(transparent)]
    Removed(#[from] RemovedError),
    /// A recovered or restored server has removed this node, which reaches no majority of its old cluster.
    #[error(
        "this server was removed from cluster {cluster} by `node recover` or `node restore` on {} at {}, and reaches no majority \
         of its old cluster. Nothing was deleted. If the recovery was a mistake, stop that server, then start the old ones again. \
         Otherwise move {} away, keep it until nobody misses a message, and let this machine join with the line that \
         `node join-code` prints there",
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
    /// The data directory is not the one that this server's promises rest on: it is older, used by another process, or
    /// gone.
    #[error("this server stops: {0}")]
    Fallen(String),
    /// A part of the program panicked, or ended while it was needed.
    #[error(
        "this server stops, because a part of it has failed for a reason that nobody foresaw; that is a defect in this program. \
         Its data directory is left as it is: keep it. Start the server again; if it fails again, leave it down and report the \
         lines above: {0}"
    )]
    Defect(String),
    /// The databases are missing or damaged, and the node could not join its cluster anew.
    #[error("{damage}; this server cannot join its cluster anew by itself: {source}")]
    NotHealed {
        /// Description of the damage.
        damage: String,
        /// Reason that the node did not join.
        source: Box<BeginError>,
    },
    /// The databases are missing or damaged, and the operator has forbidden the node to join anew by itself.
    #[error(
        "{damage}; with `--heal false` this server stays away. Start it once without that, and it joins its cluster anew, if the \
         other servers have a majority. Otherwise let one of them go on alone: `node recover --plan` shows there what it holds"
    )]
    HealOff {
        /// Description of the damage.
        damage: String,
    },
    /// The node stopped to give free space back to the disk, and the system does not let it start again.
    #[error("this server has stopped in good order and could not start again by itself ({0}): start it")]
    NotAgain(io::Error),
    /// A second signal, with this name, arrived while the node was stopping.
    #[error("stopped at once at a second signal ({0}); nothing acknowledged is lost")]
    Hurried(&'static str),
    /// Storage failed. A replica that is unsure of its state must not go on.
    #[error(
        "this server stops, because it cannot vouch for its data any more; nothing it has promised is lost: {reason}"
    )]
    Failed {
        /// Description of the failure, with the next step.
        reason: String,
        /// Whether the data is damaged, so that the node can join anew.
        is_damage: bool,
    },
}

impl RunError {
    /// Whether this node has no place in its cluster any more: starting it again is of no use.
    pub fn is_removal(&self) -> bool {
        matches!(self, RunError::Removed(_) | RunError::Begin(BeginError::Removed(_)))
            || matches!(self, RunError::Superseded { .. })
            || matches!(self, RunError::Begin(BeginError::Refused(JoinRefusal::Removed)))
            || matches!(self, RunError::NotHealed { source, .. } if matches!(**source, BeginError::Forgotten { .. }))
    }

    /// Whether the node has fenced itself, because its data directory is stale, duplicated, gone or of another history.
    /// Starting it again cannot help, and may lose data.
    pub fn is_fenced(&self) -> bool {
        matches!(
            self,
            RunError::Fallen(_)
                | RunError::Begin(BeginError::Identity(IdentityError::Stale { .. }))
                | RunError::Consensus(raft::StartError::Log(log::OpenError::Older { .. }))
        )
    }

    /// Whether the databases were found missing or damaged at the start.
    fn is_loss(&self) -> bool {
        match self {
            RunError::Begin(BeginError::Identity(error)) => error.is_lost_database(),
            RunError::Consensus(error) => error.is_damage(),
            _ => false,
        }
    }
}

impl From<Raised> for RunError {
    fn from(Raised { reason, cause }: Raised) -> Self {
        match cause {
            Cause::Defect => RunError::Defect(reason.to_string()),
            cause => RunError::Failed { reason: reason.to_string(), is_damage: cause == Cause::Damage },
        }
    }
}

/// Reasons for a running node to end in good order.
enum End {
    /// A signal with this name.
    Signal(&'static str),
    /// An operator removed the node, on the server with this name.
    Removed(String),
    /// The state has much free space, which the next start gives back.
    Compaction,
}

/// Next step after a node has ended in good order.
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

/// Runs a node until a signal stops it, see [`Signals`]. Prints to standard output what its operator should know. A node
/// that has lost its databases joins anew, unless its operator has forbidden that.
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
    // The advice for an operator is carried out here.
    let without_advice = |text: String| text.replace(&format!("; {DAMAGED}"), "");
    let mut bound = None;
    loop {
        let ended = match live(config.clone(), &mut signals, bound.take()).await {
            Ok(Next::Exit) => return Ok(()),
            Ok(Next::StartAgain) => return Err(RunError::NotAgain(arguments::start_again())),
            Err(error) => error,
        };
        if let RunError::Failed { reason, is_damage: true } = &ended
            && config.heal
        {
            // Parts of this process still use the databases and the ports, so another one has to join anew.
            let noted = healing::note_damage(&config.data_dir, &without_advice(reason.clone()));
            let error = noted.err().unwrap_or_else(arguments::start_again);
            tracing::error!(%error, "this server could not start again by itself");
        }
        if !ended.is_loss() {
            return Err(ended);
        }
        let why = without_advice(causes(&ended));
        if !config.heal {
            return Err(RunError::HealOff { damage: why });
        }
        let report = |progress: Progress| say(config.log, &Notice::Beginning(progress));
        let healed = tokio::select! {
            healed = heal(&config, Entropy::system(), &why, report) => healed,
            signal = signals.stop() => {
                tracing::info!(signal, "stopped before it had joined anew");
                return Ok(());
            }
        };
        if let Ok(Some(sockets)) = healed {
            bound = Some(sockets);
            continue;
        }
        // The next start opens the databases as they are.
        healing::forget_damage(&config.data_dir);
        return Err(match healed {
            Err(source) => RunError::NotHealed { damage: why, source: Box::new(source) },
            Ok(_) => ended,
        });
    }
}

/// Runs a node once, on sockets that may be `bound` already.
async fn live(config: Config, signals: &mut Signals, bound: Option<Bound>) -> Result<Next, RunError> {
    let (clock, entropy) = (Clock::system(), Entropy::system());
    if let Some(trouble) = clock.trouble() {
        tracing::warn!("{trouble}");
    }
    if let Some(level) = config.test_rule_level {
        apply::set_rule_level(level);
    }
    let data = Arc::new(DataDir::open(&config.data_dir, entropy)?);
    healing::finish(&data)?;
    if config.heal
        && let Some(found) = healing::noted_damage(&data)
    {
        return Err(raft::StartError::Damaged(found).into());
    }
    let bound = bound.map_or_else(|| listen::bind(config.listen), Ok)?;
    let Bound { tcp: listener, udp: socket, address: listen } = bound;
    let asked_back = socket.try_clone().map_err(|source| ListenError { address: listen, protocol: "UDP", source })?;
    // Opened before this node can become a member, so that a wrong address does not leave one behind.
    let watched = config
        .admin_http
        .map(|address| monitoring::bind(address).map_err(|source| RunError::Monitoring { address, source }));
    let watched = watched.transpose()?;
    let lines = serial::Lines::bind(&config.serial)?;
    let report = |progress: Progress| say(config.log, &Notice::Beginning(progress));
    let identity = tokio::select! {
        begun = begin(&config, &data, listen, asked_back, report) => Arc::new(begun?),
        signal = signals.stop() => {
            tracing::info!(signal, "stopped before it was a member");
            return Ok(Next::Exit);
        }
    };

    let (completed, completions) = mpsc::channel(COMPLETIONS_MAX);
    let (whispered, whispers) = mpsc::channel(WHISPERS_MAX);
    let (effects, applied) = service::applied_queue();
    let alarm = Alarm::default();
    let quota = Quota::new(config.account_quota);
    let chains = Chains::new(&[data.credentials(&identity)?])?;
    let parts = raft::Parts {
        chains: chains.clone(),
        data: data.clone(),
        identity: identity.clone(),
        socket,
        clock,
        entropy,
        alarm: alarm.clone(),
        listener: effects,
        trust_data: config.trust_data,
        listen,
        peers: config.peers.clone(),
        disk_reserve: config.disk_reserve,
        quota: quota.clone(),
        settings: cluster_wide(&config, data.record_retention(config.message_days, false)?),
    };
    let consensus = Consensus::start(parts, completed, whispered).await.map_err(|error| match alarm.first() {
        // The error that openraft makes of a failed disk has less detail than the alarm.
        Some(raised) => RunError::from(raised),
        None => error.into(),
    })?;
    let consensus = Arc::new(consensus);
    let queries = Queries::start(&data.file("state.db"), QUERY_THREADS, alarm.clone())?.beside(consensus.apply.clone());

    let (turned, turns) = mpsc::channel(TURNS_MAX);
    let tls = setup::client_server(chains.clone())?;
    let (handover, handed_over) = mpsc::channel(GRPC_HANDED_OVER_MAX);
    let leadership = consensus.leadership.clone();
    let transport_config = transport::Config {
        members: transport::Members::new(move |address| leadership.has_member_at(address)),
        max_clients: config.max_clients,
        plaintext: config.plaintext,
        http2: Some(handover),
        ..transport::Config::new(clock, tls)
    };
    let (transport, replies) = transport::start(transport_config, listener, turned)?;
    let (called, calls) = mpsc::channel(GRPC_TURNS_MAX);
    let call_replies = CallReplies::default();
    let answers = bridge::answers();
    let whom = service::Whom { cluster: identity.cluster_id.clone(), node: identity.name.clone() };
    let parts = service::Parts {
        clock,
        entropy,
        consensus: consensus.clone(),
        queries: queries.clone(),
        replies,
        call_replies: call_replies.clone(),
        pin: chains.announced_pin(),
        quota,
        whom: whom.clone(),
        answers: answers.clone(),
        policy: service::Policy::from(&config),
    };
    let inputs = service::Inputs { turns, called: calls, completions, applied, whispered: whispers };
    let service::Started { task: mut service, legacy_calls, verifier, managed } =
        service::start(parts, inputs).map_err(RunError::Thread)?;
    let parts = serial::Parts {
        clock,
        entropy,
        queries: queries.clone(),
        turns: called.clone(),
        replies: call_replies.clone(),
    };
    lines.serve(parts).map_err(RunError::Thread)?;
    let grpc = grpc::start(grpc::Parts {
        clock,
        handed_over,
        tls: setup::grpc_server(chains.clone())?,
        legacy_calls,
        calls: grpc::CallPort { turns: called, replies: call_replies },
        verifier,
        leadership: consensus.leadership.clone(),
        whom,
        legacy: config.legacy_grpc,
        answers,
    })
    .map_err(RunError::Thread)?;

    let (stats, log) = (transport.stats(), config.log);
    let schedule = config.backups.clone().map(|plan| {
        let name = format!("{}-{:016x}", identity.name, identity.node);
        Schedule::start(clock, plan, data.path(), &name, blocking_read_barrier(&consensus))
    });
    let schedule = schedule.transpose().map_err(RunError::Thread)?;
    let running = RunningNode {
        clock,
        entropy,
        consensus: consensus.clone(),
        queries,
        stats,
        data,
        identity,
        log,
        config: Mutex::new(config),
        managed,
        chains,
        schedule,
        admin_http: watched.as_ref().and_then(|listener| listener.local_addr().ok()),
        leaving: AtomicBool::new(false),
    };
    let running = Arc::new(running);
    if let Some(listener) = watched {
        monitoring::serve(listener, running.clone());
    }
    let admin_error = |source| RunError::Admin { directory: running.data.path().to_owned(), source };
    let administered = admin::serve(running.data.path(), running.clone()).map_err(admin_error)?;
    let greeting = tokio::spawn(running.clone().greet(listen));
    tokio::spawn(running.clone().live_on());

    let end = tokio::select! {
        biased;
        raised = alarm.raised() => Err(raised.into()),
        reason = consensus.introductions.fallen() => Err(RunError::Fallen(reason)),
        failure = consensus.failed() => {
            Err(match (consensus.introductions.verdict().reason(), alarm.first(), failure) {
                (Some(reason), ..) => RunError::Fallen(reason),
                (_, Some(raised), _) => raised.into(),
                (_, _, Failure::Storage(reason)) => RunError::Failed { reason, is_damage: false },
                (_, _, Failure::Defect(reason)) => RunError::Defect(reason),
            })
        }
        by = consensus.removed() => Ok(End::Removed(by)),
        by = consensus.forks.superseded() => Err(RunError::Superseded {
            cluster: running.identity.cluster_name.clone(),
            by: Box::new(by),
            directory: running.data.path().to_owned(),
        }),
        () = out_of_place(running.data.clone()) => Err(RunError::Fallen(format!(
            "its data directory {} was deleted or moved away while it ran, and what it stores would be gone with it. If it was \
             moved, put it back and start again. If it is lost, start here with the line that `node join-code` prints on \
             another server. If `node members list` still shows the old one then, remove it with `node members remove {:016x}`",
            running.data.path().display(),
            running.identity.node
        ))),
        ended = &mut service => Err(RunError::Defect(match ended {
            // The transport thread has ended before; the log has the reason.
            Ok(()) => "clients are not served any more".to_owned(),
            Err(panicked) => format!("serving clients: {panicked}"),
        })),
        () = running.clone().wait_for_compaction() => Ok(End::Compaction),
        signal = signals.stop() => Ok(End::Signal(signal)),
    };
    greeting.abort();
    let stopping_since = clock.now();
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
            if running.data.forget_authority()? {
                tracing::info!("the cluster's key was deleted here");
            }
            // The removal may have been requested over this node's socket, whose client still waits for the answer.
            administered.idle().await;
            Err(RemovedError::new(&running.identity, &by, &running.data).into())
        }
        Ok(End::Compaction) => {
            tracing::info!("starting again, to give the space of deleted messages back to the disk");
            take_leave(&running, signals).await?;
            Ok(Next::StartAgain)
        }
        Ok(End::Signal(signal)) => {
            tracing::info!(signal, "stopping");
            supervisor::say("STOPPING=1");
            take_leave(&running, signals).await?;
            Ok(Next::Exit)
        }
    };
    let handed_over_in = (clock.now() - stopping_since).min(RESIGN_PATIENCE);
    let farewell = async {
        // Client connections close first, so that clients still receive what was acknowledged. Consensus stops last.
        let patience = SHUTDOWN_PATIENCE.saturating_sub(handed_over_in);
        let drained = tokio::task::spawn_blocking(move || transport.shutdown(patience));
        let closed = tokio::task::spawn_blocking(move || grpc.shutdown());
        if drained.await.is_err() || closed.await.is_err() {
            tracing::error!("the clients' connections were not closed cleanly");
        }
        service.abort();
        consensus.stop().await;
    };
    tokio::select! {
        ended = tokio::time::timeout(STOP_PATIENCE, farewell) => match ended {
            Ok(()) => tracing::info!("stopped"),
            Err(_) => tracing::warn!("stopped, without waiting any longer for what does not end"),
        },
        signal = signals.hurry() => return Err(RunError::Hurried(signal)),
    }
    // A socket file that stays would be found stale at the next start.
    let _ = std::fs::remove_file(running.data.file(ADMIN_SOCKET));
    end.map(|next| if signals.has_come() { Next::Exit } else { next })
}

/// [`Consensus::is_current`] for a thread outside of the runtime. It returns false once the runtime has stopped.
fn blocking_read_barrier(consensus: &Arc<Consensus>) -> impl Fn() -> bool + Send + use<> {
    let (runtime, consensus) = (tokio::runtime::Handle::current(), Arc::downgrade(consensus));
    move || {
        let Some(consensus) = consensus.upgrade() else { return false };
        let (done, answer) = tokio::sync::oneshot::channel();
        runtime.spawn(async move { done.send(consensus.is_current().await) });
        answer.blocking_recv().unwrap_or(false)
    }
}

/// Lets another node lead, while this one still serves its clients.
async fn take_leave(running: &RunningNode, signals: &mut Signals) -> Result<(), RunError> {
    running.leaving.store(true, Relaxed);
    tokio::select! {
        () = running.consensus.resign() => Ok(()),
        signal = signals.hurry() => Err(RunError::Hurried(signal)),
    }
}

/// Returns once the data directory was deleted or moved away.
async fn out_of_place(data: Arc<DataDir>) {
    loop {
        tokio::time::sleep(DIRECTORY_LOOK).await;
        let looked = data.clone();
        // An error leaves the question open until the next look.
        if let Ok(false) = tokio::task::spawn_blocking(move || looked.is_in_place()).await {
            return;
        }
    }
}
