//! Real nodes on simulated machines, each with an operator who does what the manual says and nothing else.
//!
//! A node that ends without a reason that the operator knows of has broken a promise.

use std::collections::BTreeMap;
use std::mem::ManuallyDrop;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, sleep};
use std::time::Duration;

use anyhow::{Context, Result};
use node::cluster::begin::BeginError;
use node::cluster::identity::IdentityError;
use node::config::args::RunArgs;
use node::config::resolved::Config;
use node::operator::confirm;
use node::rescue::recover::recover;
use node::run::{RunError, run_until};
use node::signals::Signals;
use rig::admin::{self, Status};
use wire::replication::command::RULE_LEVEL;
use wire::replication::join::JoinRefusal;
use world::{DiskHealth, DiskImage, Machine, Process};

use crate::time::{LOOK, ms};
use crate::verdict::{count, fail, lock};
use crate::watch;

const PORT: u16 = 5555;
const DATA_DIR: &str = "/data";

/// Time for which an operator waits for one server, before trying the next.
const ADMIN_PATIENCE: Duration = ms(1000);

/// Pause before a node that has failed is started again.
const RESTART_PAUSE: Duration = ms(500);

/// Servers that are members, or shall become so.
static SERVERS: Mutex<Vec<Arc<Server>>> = Mutex::new(Vec::new());

/// Rule level of each process of a node.
static LEVELS: Mutex<BTreeMap<Process, u16>> = Mutex::new(BTreeMap::new());

pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) machine: Machine,
    life: Mutex<Life>,
}

#[derive(Default)]
struct Life {
    process: Option<Process>,
    /// Never dropped: that would wake the node, which may be dead.
    signal: Option<ManuallyDrop<tokio::sync::mpsc::Sender<&'static str>>>,
    /// Error with which the last process has ended.
    error: Option<RunError>,
    down_until: Duration,
    is_held_down: bool,
    rule_level: u16,
    needs_code: bool,
    join_code: Option<String>,
    has_bad_disk: bool,
    /// Whether the disk was full or failing at any time since the last start.
    had_bad_disk: bool,
    has_old_disk: bool,
    is_dismissed: bool,
    /// Whether the node has joined while faults were under way.
    is_latecomer: bool,
}

pub(crate) fn all() -> Vec<Arc<Server>> {
    lock(&SERVERS).clone()
}

/// Gives a process its own rule level, which a node keeps in a static variable.
pub(crate) fn switch_to(process: Process) {
    if let Some(&level) = lock(&LEVELS).get(&process) {
        node::chat::apply::set_rule_level(level);
    }
}

impl Server {
    /// Sets up a machine. The first one founds the cluster, and the others join.
    pub(crate) fn add(name: &str, rule_level: u16) -> Arc<Server> {
        let life = Mutex::new(Life { rule_level, needs_code: !all().is_empty(), ..Life::default() });
        let server = Arc::new(Server { name: name.to_owned(), machine: Machine::new(name), life });
        lock(&SERVERS).push(server.clone());
        let supervised = server.clone();
        thread::spawn(move || supervised.supervise());
        server
    }

    pub(crate) fn address(&self) -> SocketAddr {
        (self.machine.address(), PORT).into()
    }

    /// The node's process, while there is one.
    pub(crate) fn process(&self) -> Option<Process> {
        self.life().process.filter(|process| !process.has_ended())
    }

    pub(crate) fn status(&self) -> Result<Status> {
        self.administer(|directory| admin::status(directory, ADMIN_PATIENCE))
    }

    /// Runs `node account logout-all --yes` on this machine.
    pub(crate) fn log_out_all(&self) -> Result<()> {
        let request = serde_json::json!({ "command": "logout-all", "confirm": true });
        self.administer(move |directory| admin::ask(directory, &request, ADMIN_PATIENCE)).map(drop)
    }

    /// Does not start the node within this time, should it end.
    pub(crate) fn keep_down(&self, time: Duration) {
        let mut life = self.life();
        life.down_until = life.down_until.max(world::now() + time);
    }

    /// Kills the node, and does not start it before [`Server::release`].
    pub(crate) fn hold_down(&self) {
        self.life().is_held_down = true;
        self.process().into_iter().for_each(Process::kill);
    }

    pub(crate) fn release(&self) {
        self.life().is_held_down = false;
    }

    /// Installs the newest release, and runs `node recover --yes`.
    pub(crate) fn recover(&self) -> Result<()> {
        self.upgrade();
        let (answer, answered) = std::sync::mpsc::channel();
        let process = self.machine.start(move || {
            let recovered = recover(Path::new(DATA_DIR), false, |takeover| {
                confirm::takeover(takeover).map(drop).map_err(|declined| declined.0)
            });
            drop(answer.send(recovered.map(drop)));
        });
        lock(&LEVELS).insert(process, RULE_LEVEL);
        process.join();
        answered.try_recv()?.context(self.name.clone())
    }

    /// Warnings in the node's status.
    pub(crate) fn warnings(&self) -> Result<Vec<String>> {
        let request = serde_json::json!({ "command": "status" });
        // The status waits for a write to the state, which a slow disk delays.
        let mut status = self.administer(move |directory| admin::ask(directory, &request, 5 * ADMIN_PATIENCE))?;
        Ok(serde_json::from_value(status["warnings"].take())?)
    }

    /// Sends SIGTERM, once to each process.
    pub(crate) fn stop(&self) {
        let signal = self.life().signal.take();
        if let (Some(signal), Some(process)) = (signal, self.process()) {
            process.interrupt(move || _ = signal.try_send("SIGTERM"));
        }
    }

    /// Installs the newest release, for the next start.
    pub(crate) fn upgrade(&self) {
        self.life().rule_level = RULE_LEVEL;
    }

    pub(crate) fn set_disk(&self, health: DiskHealth) {
        self.machine.set_disk(health);
        let mut life = self.life();
        life.has_bad_disk = health.fails || health.free_bytes < DiskHealth::SOUND.free_bytes;
        life.had_bad_disk |= life.has_bad_disk;
    }

    /// Puts in an empty disk, and joins as a new server under the old name.
    pub(crate) fn wipe(&self) {
        self.machine.replace_disk(DiskImage::blank());
        self.come_late();
        let mut life = self.life();
        (life.needs_code, life.has_old_disk) = (true, false);
    }

    /// Deletes the databases and leaves the identity, with which the node heals by itself.
    pub(crate) fn lose_databases(&self) {
        self.machine.replace_disk(self.machine.image().without(|file| file.to_string_lossy().contains(".db")));
        self.come_late();
    }

    /// Notes that a new node of the newest release will join from this machine.
    pub(crate) fn come_late(&self) {
        watch::forget(self.machine);
        self.upgrade();
        self.life().is_latecomer = true;
    }

    pub(crate) fn restore(&self, image: DiskImage) {
        self.machine.replace_disk(image);
        self.life().has_old_disk = true;
    }

    /// Removes this server from the cluster, however many attempts that takes.
    pub(crate) fn dismiss(&self) {
        self.life().is_dismissed = true;
        let request = serde_json::json!({ "command": "remove-member", "member": self.name });
        self.ask_others(|other| {
            let request = request.clone();
            let answer = other.administer(move |directory| admin::ask(directory, &request, ADMIN_PATIENCE));
            // The answer to an earlier attempt may have been lost.
            answer.map(drop).or_else(|error| match format!("{error:#}").contains("was removed already") {
                true => Ok(()),
                false => Err(error),
            })
        });
        lock(&SERVERS).retain(|server| server.name != self.name);
    }

    pub(crate) fn is_dismissed(&self) -> bool {
        self.life().is_dismissed
    }

    fn supervise(self: Arc<Self>) {
        loop {
            if std::mem::take(&mut self.life().needs_code) {
                let code =
                    self.ask_others(|other| other.administer(|directory| admin::join_code(directory, ADMIN_PATIENCE)));
                self.life().join_code = Some(code);
            }
            while self.life().is_held_down {
                sleep(LOOK);
            }
            let down_for = self.life().down_until.saturating_sub(world::now());
            if !down_for.is_zero() || self.life().needs_code {
                sleep(down_for);
                continue;
            }
            self.start().join();
            let Some(error) = self.life().error.take() else { continue };
            if error.is_removal() && self.life().is_dismissed {
                return;
            }
            // A reboot comes before the operator. A bad disk may not have taken the mark.
            if self.is_told_of_old_disk(&error) && !self.life().had_bad_disk {
                count("restarts of an old copy", 1);
                watch::expect_fenced(self.machine);
                continue;
            }
            self.follow_advice(&error);
            sleep(RESTART_PAUSE);
        }
    }

    fn is_told_of_old_disk(&self, error: &RunError) -> bool {
        self.life().has_old_disk && matches!(error, RunError::Fallen(reason) if reason.contains("is older than"))
    }

    fn follow_advice(&self, error: &RunError) {
        let Life { had_bad_disk, has_old_disk, is_dismissed, .. } = *self.life();
        // New rules wait neither for a server that has lost its vote, nor for one that the leader has never met.
        let may_be_outrun = is_dismissed || all().iter().any(|server| server.life().is_latecomer);
        match error {
            _ if self.is_told_of_old_disk(error) => self.wipe(),
            RunError::Begin(BeginError::Identity(IdentityError::Stale { .. })) if has_old_disk => self.wipe(),
            // The copy of the disk is from before the node used its code.
            RunError::Begin(BeginError::Refused(JoinRefusal::CodeUsed)) if has_old_disk => self.wipe(),
            RunError::Begin(BeginError::Refused(refusal)) if is_passing(refusal) => self.life().needs_code = true,
            RunError::NotHealed { source, .. } if matches!(&**source, BeginError::RefusedAnew(refusal) if is_passing(refusal)) =>
                {}
            _ if may_be_outrun && error.to_string().contains("rules of level") => self.upgrade(),
            _ if had_bad_disk
                && !matches!(
                    error,
                    RunError::Defect(_) | RunError::Fallen(_) | RunError::Failed { is_damage: true, .. }
                ) => {}
            _ => fail(format_args!("a server ends only for a reason: {} says {error}", self.name)),
        }
    }

    fn start(self: &Arc<Self>) -> Process {
        let (mut life, server) = (self.life(), self.clone());
        let peers: Vec<String> = self.others().map(|other| other.address().to_string()).collect();
        let join_code = life.join_code.clone().filter(|_| !peers.is_empty());
        let arguments = RunArgs {
            name: Some(self.name.clone()),
            listen: Some(self.address().to_string()),
            data_dir: Some(DATA_DIR.into()),
            peers: join_code.is_some().then_some(peers),
            join_code,
            ..RunArgs::default()
        };
        let (signal, signals) = Signals::by_hand();
        let process = self.machine.start(move || {
            world::log("node starts");
            if let Err(error) = serve(arguments, signals) {
                world::log(format_args!("node ends: {error}"));
                server.life().error = Some(error);
            }
        });
        lock(&LEVELS).insert(process, life.rule_level);
        (life.process, life.signal, life.had_bad_disk) =
            (Some(process), Some(ManuallyDrop::new(signal)), life.has_bad_disk);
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
                None => sleep(LOOK),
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

    fn life(&self) -> MutexGuard<'_, Life> {
        lock(&self.life)
    }
}

/// Whether a newcomer may be refused so because a line was cut, or because a wrong clock has ended its code.
fn is_passing(refusal: &JoinRefusal) -> bool {
    use JoinRefusal::*;
    matches!(refusal, Unreached { .. } | OneWay { .. } | CodeExpired | CodeUnknown)
}

/// Runs a node as its `main` does.
fn serve(arguments: RunArgs, signals: Signals) -> Result<(), RunError> {
    let config = Config::resolve(arguments).expect("the arguments are valid");
    // The process ends without waiting for its threads.
    let runtime = ManuallyDrop::new(node::run::runtime().expect("the world has descriptors"));
    runtime.block_on(async { tokio::spawn(run_until(config, signals)).await }).expect("a panic ends the run")
}
