//! Real nodes on simulated machines, each supervised by an operator who follows the manual and does nothing else.
//!
//! A node that exits for a reason that the operator does not expect violates an invariant.

use std::mem::ManuallyDrop;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::thread::{self, sleep};
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context, Result, ensure};
use node::backup::recover::recover;
use node::bootstrap::BootstrapError;
use node::config::args::RunArgs;
use node::config::resolved::Config;
use node::operator::confirm;
use node::os::signals::Signals;
use node::run::{RunError, run_until};
use node_base::fairness::rate::Rate;
use node_consensus::cluster::identity::{IDENTITY, IdentityError};
use node_storage::fault::{Cause, Fault};
use rig::admin::{self, Status};
use sim_os::{DiskHealth, DiskImage, Machine, Process};
use wire::replication::join::JoinRefusal;

use crate::coverage::Observed;
use crate::plan::Moment;
use crate::run_outcome::{count, fail, lock, reach};
use crate::time::{POLL_INTERVAL, ms};
use crate::{upgrade, watch};

const PORT: u16 = 5555;
const DATA_DIR: &str = "/data";
const SECRET_FILE: &str = "/cluster-secret";
const SECRET: &str = "5f1c0e9a7b3d48a2c6e1f0b9d7a35c84";

/// How long an operator waits for one server before trying the next.
const ADMIN_TIMEOUT: Duration = ms(1000);

/// Delay before a failed node is restarted.
const RESTART_DELAY: Duration = ms(500);

/// The rate limit on writes while [`LIMITS_WRITES`] is set. A burst of messages exceeds it, but a device that was offline
/// still empties its outbox within a stage.
pub(crate) const LOW_WRITE_RATE: Rate = Rate::per_second(12, 48);

/// Whether the servers have [`LOW_WRITE_RATE`] in place of the default.
pub(crate) static LIMITS_WRITES: AtomicBool = AtomicBool::new(false);

/// Servers that are members or are joining.
static SERVERS: Mutex<Vec<Arc<Server>>> = Mutex::new(Vec::new());

/// `--web-name` of all servers, if they have a web CA.
pub(crate) static WEB_NAME: OnceLock<&str> = OnceLock::new();

/// Whether the servers have a cluster secret, and get no join codes.
pub(crate) static HAVE_SECRET: AtomicBool = AtomicBool::new(false);

/// Whether the list of the first servers is still incomplete, so that none may start.
pub(crate) static IS_LISTING: AtomicBool = AtomicBool::new(false);

pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) machine: Machine,
    state: Mutex<ServerState>,
}

#[derive(Default)]
struct ServerState {
    process: Option<Process>,
    /// Never dropped: that would wake the node, which may be dead.
    signal: Option<ManuallyDrop<tokio::sync::mpsc::Sender<&'static str>>>,
    /// Error with which the last process exited.
    error: Option<RunError>,
    down_until: Duration,
    is_held_down: bool,
    cluster_version: u16,
    needs_code: bool,
    join_code: Option<String>,
    has_bad_disk: bool,
    /// Whether the disk was full or failing at any time since the last start.
    had_bad_disk: bool,
    has_old_disk: bool,
    is_being_removed: bool,
    /// Whether the operator has taken `--peers` out of the configuration.
    omits_peers: bool,
}

pub(crate) fn all() -> Vec<Arc<Server>> {
    lock(&SERVERS).clone()
}

impl Server {
    /// Sets up a machine. The first one bootstraps the cluster, and the others join.
    pub(crate) fn add(name: &str) -> Arc<Server> {
        let cluster_version = upgrade::installed_version();
        let state =
            Mutex::new(ServerState { cluster_version, needs_code: !all().is_empty(), ..ServerState::default() });
        let server = Arc::new(Server { name: name.to_owned(), machine: Machine::new(name), state });
        lock(&SERVERS).push(server.clone());
        let supervised = server.clone();
        thread::spawn(move || supervised.supervise());
        server
    }

    pub(crate) fn address(&self) -> SocketAddr {
        (self.machine.address(), PORT).into()
    }

    /// The node's `--web-url`, if the cluster has a web CA.
    pub(crate) fn web_url(&self) -> Option<String> {
        WEB_NAME.get().map(|name| format!("https://{}.{name}", self.name))
    }

    /// The node's process, while there is one.
    pub(crate) fn process(&self) -> Option<Process> {
        self.state().process.filter(|process| !process.has_ended())
    }

    pub(crate) fn status(&self) -> Result<Status> {
        self.administer(|directory| admin::status(directory, ADMIN_TIMEOUT))
    }

    /// Runs `node account logout-all --yes` on this machine.
    pub(crate) fn log_out_all(&self) -> Result<()> {
        self.ask(serde_json::json!({ "command": "logout-all", "confirm": true })).map(drop)
    }

    /// Sends a request to the node's admin socket.
    pub(crate) fn ask(&self, request: serde_json::Value) -> Result<serde_json::Value> {
        self.administer(move |directory| admin::ask(directory, &request, ADMIN_TIMEOUT))
    }

    /// Prevents a restart within `time` if the node exits.
    pub(crate) fn keep_down(&self, time: Duration) {
        let mut state = self.state();
        state.down_until = state.down_until.max(sim_os::now() + time);
    }

    /// Kills the node, and does not start it before [`Server::release`].
    pub(crate) fn hold_down(&self) {
        self.state().is_held_down = true;
        self.process().into_iter().for_each(Process::kill);
    }

    pub(crate) fn release(&self) {
        self.state().is_held_down = false;
    }

    /// Runs `node recover --yes`.
    pub(crate) fn recover(&self) -> Result<()> {
        let (answer, answered) = std::sync::mpsc::channel();
        let process = self.machine.start(move || {
            let recovered = recover(Path::new(DATA_DIR), false, |takeover| confirm::takeover(takeover).map(drop));
            drop(answer.send(recovered.map(drop)));
        });
        upgrade::note_start(process, self.state().cluster_version);
        process.join();
        answered.try_recv()?.context(self.name.clone())
    }

    /// Whether the node starts with `--peers`.
    pub(crate) fn lists_peers(&self) -> bool {
        let state = self.state();
        !state.omits_peers && (state.join_code.is_some() || HAVE_SECRET.load(Relaxed))
    }

    /// Starts the node without `--peers` from now on. A recovered node then serves even if the old cluster still runs.
    pub(crate) fn omit_peers(&self) {
        self.state().omits_peers = true;
    }

    /// Warnings in the node's status.
    pub(crate) fn warnings(&self) -> Result<Vec<String>> {
        let request = serde_json::json!({ "command": "status" });
        // The status waits for a write to the state, which a slow disk delays.
        let mut status = self.administer(move |directory| admin::ask(directory, &request, 5 * ADMIN_TIMEOUT))?;
        Ok(serde_json::from_value(status["warnings"].take())?)
    }

    /// Sends SIGTERM, once to each process.
    pub(crate) fn stop(&self) {
        let signal = self.state().signal.take();
        if let (Some(signal), Some(process)) = (signal, self.process()) {
            process.interrupt(move || _ = signal.try_send("SIGTERM"));
        }
    }

    /// Whether this machine lacks the release that the operator installs now.
    pub(crate) fn is_outdated(&self) -> bool {
        self.state().cluster_version < upgrade::installed_version()
    }

    /// Installs that release, and restarts the node.
    pub(crate) fn upgrade(&self) {
        self.state().cluster_version = upgrade::installed_version();
        self.stop();
    }

    pub(crate) fn set_disk(&self, health: DiskHealth) {
        self.machine.set_disk(health);
        let mut state = self.state();
        state.has_bad_disk = health.fails || health.free_bytes < DiskHealth::HEALTHY.free_bytes;
        state.had_bad_disk |= state.has_bad_disk;
    }

    /// Installs an empty disk, and joins as a new server under the old name.
    pub(crate) fn wipe(&self) {
        self.machine.replace_disk(DiskImage::blank());
        watch::forget(self.machine);
        let mut state = self.state();
        (state.needs_code, state.has_old_disk) = (true, false);
    }

    /// Deletes the databases but keeps the identity, so that the node rejoins automatically.
    pub(crate) fn lose_databases(&self) {
        self.machine.replace_disk(self.machine.image().without(|file| file.to_string_lossy().contains(".db")));
        watch::forget(self.machine);
    }

    /// Rolls the disk back to an earlier image of it.
    pub(crate) fn restore(&self, image: DiskImage) {
        self.machine.replace_disk(image);
        self.state().has_old_disk = true;

        // An image from before the join is as good as an empty disk, and the cluster secret admits it as a new node.
        let identity = Path::new(DATA_DIR).join(IDENTITY);
        let has_identity = self.machine.with_bytes(&identity, |_| ()).is_some();
        if !has_identity && HAVE_SECRET.load(Relaxed) {
            watch::forget(self.machine);
        }
    }

    /// Removes this server from the cluster, however many attempts that takes.
    pub(crate) fn remove(&self) {
        self.state().is_being_removed = true;
        let request = serde_json::json!({ "command": "remove-member", "member": self.name });
        self.ask_others(|other| {
            let answer = other.ask(request.clone());
            // The answer to an earlier attempt may have been lost.
            answer.map(drop).or_else(|error| match format!("{error:#}").contains("was removed already") {
                true => Ok(()),
                false => Err(error),
            })
        });
        lock(&SERVERS).retain(|server| server.name != self.name);
        watch::trigger(Moment::Removed, self.machine);
    }

    pub(crate) fn is_being_removed(&self) -> bool {
        self.state().is_being_removed
    }

    fn supervise(self: Arc<Self>) {
        loop {
            if std::mem::take(&mut self.state().needs_code) && !HAVE_SECRET.load(Relaxed) {
                let code =
                    self.ask_others(|other| other.administer(|directory| admin::join_code(directory, ADMIN_TIMEOUT)));
                self.state().join_code = Some(code);
            }
            while self.state().is_held_down || IS_LISTING.load(Relaxed) {
                sleep(POLL_INTERVAL);
            }
            let down_for = self.state().down_until.saturating_sub(sim_os::now());
            if !down_for.is_zero() || self.state().needs_code {
                sleep(down_for);
                continue;
            }
            self.start().join();
            let Some(error) = self.state().error.take() else { continue };
            if error.is_removal() && self.state().is_being_removed {
                match error {
                    RunError::Bootstrap(BootstrapError::Refused(JoinRefusal::Removed)) => {
                        reach(Observed::RemovedWhileJoining)
                    }
                    // `stop` takes the sender when it sends the signal.
                    RunError::Removed(_) if self.state().signal.is_none() => reach(Observed::SignalDuringRemoval),
                    _ => {}
                }
                return;
            }
            // A removed server that reaches no member executes itself again, to ask whether it may rejoin (ADR 73). A
            // simulated process cannot do that, so it is started here.
            if matches!(error, RunError::RestartFailed(_)) && self.state().is_being_removed {
                continue;
            }
            // The machine reboots before the operator acts. A faulty disk may not have stored the fencing marker.
            if self.is_told_of_old_disk(&error) && !self.state().had_bad_disk {
                count("restarts of an old copy", 1);
                watch::expect_fenced(self.machine);
                continue;
            }
            self.follow_advice(&error);
            sleep(RESTART_DELAY);
        }
    }

    fn is_told_of_old_disk(&self, error: &RunError) -> bool {
        self.state().has_old_disk && matches!(error, RunError::Fenced(reason) if reason.contains("is older than"))
    }

    fn follow_advice(&self, error: &RunError) {
        let ServerState { had_bad_disk, has_old_disk, .. } = *self.state();
        match error {
            _ if self.is_told_of_old_disk(error) => self.wipe(),
            RunError::Bootstrap(BootstrapError::Identity(IdentityError::Stale { .. })) if has_old_disk => self.wipe(),
            // The disk image predates the node's use of its join code.
            RunError::Bootstrap(BootstrapError::Refused(JoinRefusal::CodeUsed)) if has_old_disk => self.wipe(),
            RunError::Bootstrap(BootstrapError::Refused(refusal)) if is_transient(refusal) => {
                self.state().needs_code = true
            }
            RunError::RejoinFailed { source, .. } if matches!(&**source, BootstrapError::RejoinRefused(refusal) if is_transient(refusal)) =>
                {}
            _ if had_bad_disk
                && !matches!(
                    error,
                    RunError::Internal(_) | RunError::Fenced(_) | RunError::Failed(Fault { cause: Cause::Damage, .. })
                ) => {}
            _ => fail(format_args!("a server ends only for a reason: {} says {error}", self.name)),
        }
    }

    fn start(self: &Arc<Self>) -> Process {
        let (mut state, server) = (self.state(), self.clone());
        let peers: Vec<String> = self.others().map(|other| other.address().to_string()).collect();
        let omits_peers = state.omits_peers;
        let join_code = state.join_code.clone().filter(|_| !peers.is_empty() && !omits_peers);
        let arguments = RunArgs {
            name: Some(self.name.clone()),
            listen: Some(self.address().to_string()),
            data_dir: Some(DATA_DIR.into()),
            peers: join_code.is_some().then_some(peers),
            join_code,
            web_name: WEB_NAME.get().map(|&name| vec![name.to_owned()]),
            web_url: self.web_url(),
            test_first_run: Some(false),
            ..RunArgs::default()
        };
        let (signal, signals) = Signals::manual();
        watch::note_start(self.machine);
        let process = self.machine.start(move || {
            sim_os::log("node starts");
            if let Err(error) = serve(arguments, omits_peers, signals) {
                sim_os::log(format_args!("node ends: {error}"));
                server.state().error = Some(error);
            }
        });
        upgrade::note_start(process, state.cluster_version);
        (state.process, state.signal, state.had_bad_disk) =
            (Some(process), Some(ManuallyDrop::new(signal)), state.has_bad_disk);
        process
    }

    fn others(&self) -> impl Iterator<Item = Arc<Server>> {
        all().into_iter().filter(|other| other.name != self.name)
    }

    /// Asks the other servers in turn, until one grants the request.
    fn ask_others<T>(&self, ask: impl Fn(&Server) -> Result<T>) -> T {
        loop {
            match self.others().find_map(|other| ask(&other).ok()) {
                Some(answer) => return answer,
                None => sleep(POLL_INTERVAL),
            }
        }
    }

    /// Runs a command on this machine, with the path of the data directory.
    fn administer<T: Send + 'static>(&self, command: impl FnOnce(&Path) -> Result<T> + Send + 'static) -> Result<T> {
        self.process().with_context(|| format!("{} is down", self.name))?;
        let (answer, answered) = std::sync::mpsc::channel();
        self.machine.start(move || drop(answer.send(command(Path::new(DATA_DIR))))).join();
        answered.try_recv().context("the machine has lost its power")?.context(self.name.clone())
    }

    fn state(&self) -> MutexGuard<'_, ServerState> {
        lock(&self.state)
    }
}

/// Whether a partition, or a wrong clock that expired the join code, can explain this refusal.
fn is_transient(refusal: &JoinRefusal) -> bool {
    use JoinRefusal::*;
    matches!(refusal, Unreached { .. } | OneWay { .. } | CodeExpired | CodeUnknown)
}

/// Installs the secret on this machine, and lists all present servers, as a configuration manager would.
fn install_secret(config: &mut Config) -> io::Result<()> {
    if !fs::read(SECRET_FILE).is_ok_and(|found| found == SECRET.as_bytes()) {
        fs::write(SECRET_FILE, SECRET)?;
    }
    config.peers = all().iter().map(|server| server.address().to_string()).collect();
    (config.cluster_secret_file, config.bootstrap_with_peers) = (Some(SECRET_FILE.into()), true);
    Ok(())
}

/// Waits until the rate limit has replenished `count` writes. A client calls it if it must not be refused.
pub(crate) fn pace_writes(count: u32) {
    if LIMITS_WRITES.load(Relaxed) {
        sleep(count * LOW_WRITE_RATE.every);
    }
}

/// Runs a node as its `main` does.
fn serve(arguments: RunArgs, omits_peers: bool, signals: Signals) -> Result<(), RunError> {
    let mut config = Config::resolve(arguments).expect("the arguments are valid");
    while HAVE_SECRET.load(Relaxed) && install_secret(&mut config).is_err() {
        sleep(RESTART_DELAY);
    }
    if LIMITS_WRITES.load(Relaxed) {
        config.rates.writes = LOW_WRITE_RATE;
    }
    if omits_peers {
        config.peers.clear();
        config.bootstrap_with_peers = false;
    }
    // The process exits without joining its threads.
    let runtime = ManuallyDrop::new(node::run::runtime().expect("the simulated OS has descriptors"));
    runtime.block_on(async { tokio::spawn(run_until(config, signals)).await }).expect("a panic ends the run")
}

/// Succeeds if every server runs, knows a leader, and knows that exactly these servers vote.
pub(crate) fn all_vote() -> Result<()> {
    let servers = all();
    for server in servers.iter().rev() {
        ensure!(!server.is_being_removed(), "{} is not removed yet", server.name);
        let status = server.status()?;
        if !status.forks.is_empty() {
            fail(format_args!("only a fork is reported as one: {} has {:?}", server.name, status.forks));
        }
        let are_voters = status.members.len() == servers.len() && status.members.iter().all(|member| member.voter);
        ensure!(
            are_voters && status.leader.is_some(),
            "{} has leader {:?} of {:?}",
            server.name,
            status.leader,
            status.members
        );
    }
    Ok(())
}
