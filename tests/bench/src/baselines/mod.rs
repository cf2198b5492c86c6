//! Baselines for comparison. They run on loopback, in a temporary directory.
//!
//! etcd and RabbitMQ are three-server clusters that fsync on a majority before they acknowledge. They have their
//! packages' default settings, and their clients connect to the leader, as Samira's do. ejabberd, ngIRCd and NATS are
//! single servers with rooms. Garage is an object store of three servers, with fsync turned on. Synapse is a Matrix server.

mod amqp;
pub(super) mod ejabberd;
pub(super) mod etcd;
pub(super) mod garage;
pub(super) mod nats;
pub(super) mod ngircd;
pub(super) mod rabbitmq;
pub(super) mod synapse;

use std::fs::{self, File};
use std::io::Read;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use harness::usage::Meter;
use harness::{Running, WAIT_TIMEOUT, read_some};
use rig::child::{die_with_parent, spawn};
use tempfile::TempDir;

use super::closed_loop::Plan;

/// Most messages in flight per connection. Both baselines are faster with several connections than with more on one.
const WINDOW_MAX: usize = 64;

/// Lines of the servers' output that are shown when they do not start.
const LOG_TAIL_LINES: usize = 20;

/// Processes of a baseline, and their directory. The processes are killed before it is removed.
struct Servers {
    processes: Vec<Running>,
    dir: TempDir,
}

impl Servers {
    fn new() -> Result<Self> {
        Ok(Self { processes: Vec::new(), dir: tempfile::tempdir()? })
    }

    fn dir(&self) -> &Path {
        self.dir.path()
    }

    fn log(&self) -> PathBuf {
        self.dir().join("servers.log")
    }

    fn start(&mut self, command: &mut Command) -> Result<()> {
        let log = File::options().create(true).append(true).open(self.log())?;
        die_with_parent(command.current_dir(self.dir()).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log));
        let child = spawn(command).with_context(|| format!("cannot run {}", command.get_program().display()))?;
        self.processes.push(Running(child));
        Ok(())
    }

    /// Repeats `attempt` until it succeeds. Gives up after [`WAIT_TIMEOUT`], or when a server has ended.
    fn wait_for<T>(&mut self, what: &str, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
        let mut has_ended = || self.processes.iter_mut().any(|process| !matches!(process.0.try_wait(), Ok(None)));
        let found =
            rig::wait::wait_for(WAIT_TIMEOUT, || if has_ended() { Some(None) } else { attempt().ok().map(Some) });
        if let Some(found) = found.flatten() {
            return Ok(found);
        }
        let log = fs::read_to_string(self.log())?;
        let lines: Vec<&str> = log.lines().collect();
        bail!("timed out waiting for {what}:\n{}", lines[lines.len().saturating_sub(LOG_TAIL_LINES)..].join("\n"))
    }

    /// Process id of the first server.
    fn pid(&self) -> u32 {
        self.processes[0].0.id()
    }

    fn meter(&self) -> Meter {
        Meter::start(self.processes.iter().map(|process| process.0.id()), self.dir())
    }
}

/// Reads from a server with a text protocol until `expected` has arrived. Bytes that arrive with it are dropped.
fn read_until(stream: &mut TcpStream, expected: &str) -> Result<()> {
    stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
    skip_until(stream, expected)
}

/// Like [`read_until`], for a stream that has a timeout already.
fn skip_until(stream: &mut impl Read, expected: &str) -> Result<()> {
    let (mut received, mut chunk) = (String::new(), [0; 16 << 10]);
    while !received.contains(expected) {
        match read_some(stream, &mut chunk) {
            Ok(count @ 1..) => received.push_str(&String::from_utf8_lossy(&chunk[..count])),
            ended => bail!("expected {expected:?}, but received {received:?} and then {ended:?}"),
        }
    }
    Ok(())
}

/// The same number of messages in flight, with at most [`WINDOW_MAX`] on a connection.
fn spread(plan: Plan) -> Plan {
    let parts = plan.window.div_ceil(WINDOW_MAX);
    Plan { connections: plan.connections * parts, window: plan.window / parts, ..plan }
}

/// Distinct loopback addresses that were free a moment ago. No baseline can be started with port 0.
fn free_addresses<const N: usize>() -> Result<[SocketAddr; N]> {
    let listeners = (0..N).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    let addresses = listeners.iter().map(TcpListener::local_addr).collect::<Result<Vec<_>, _>>()?;
    Ok(std::array::from_fn(|index| addresses[index]))
}

/// Path of a program: in the first of `directories` that has it, or on the search path.
fn find_program(name: &str, directories: &[&str]) -> Result<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let places = directories.iter().map(PathBuf::from).chain(std::env::split_paths(&path));
    places.map(|index| index.join(name)).find(|program| program.is_file()).with_context(|| format!("{name} is missing"))
}
