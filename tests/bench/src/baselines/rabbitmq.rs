//! Baseline: a three-node RabbitMQ cluster. A message is one persistent, confirmed publish to a quorum queue.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use super::amqp::Publisher;
use super::{Servers, find_program, free_addresses, spread};
use crate::closed_loop::{self, LoadRow, Plan};

/// Directory of the original scripts on Debian. Those on the search path change to the user of the system's own server.
const SCRIPTS: &str = "/usr/lib/rabbitmq/bin";

/// Names of the nodes. The queue is declared on the first one, which then leads it.
const NODES: [&str; 3] = ["n0@localhost", "n1@localhost", "n2@localhost"];

const QUEUE: &str = "chat";

/// Path of the server's program, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("rabbitmq-server", &[SCRIPTS])
}

/// Starts a cluster, and measures one plan after the other.
pub(crate) fn measure(plans: &[Plan]) -> Result<Vec<LoadRow>> {
    let (mut servers, [mapper, addresses @ ..]) = (Servers::new()?, free_addresses::<7>()?);
    let home = Home::make(servers.dir(), mapper)?;
    servers.start(home.command("epmd")?.args(["-port", &mapper.port().to_string()]))?;
    servers.wait_for("Erlang's port mapper", || Ok(TcpStream::connect(mapper)?))?;
    let (for_clients, for_members) = addresses.split_at(NODES.len());
    for (name, (for_clients, for_members)) in NODES.iter().zip(for_clients.iter().zip(for_members)) {
        let mut command = home.command("rabbitmq-server")?;
        command.env("RABBITMQ_NODENAME", name).env("RABBITMQ_NODE_PORT", for_clients.port().to_string());
        servers.start(command.env("RABBITMQ_DIST_PORT", for_members.port().to_string()))?;
    }
    // A node accepts clients only after it has joined the others.
    for address in for_clients {
        servers.wait_for("the nodes of RabbitMQ", || Ok(TcpStream::connect(address)?))?;
    }
    let leader = for_clients[0];
    Publisher::open(leader, QUEUE)?;
    home.check_replicas()?;
    let load = |&plan| {
        let plan = spread(plan);
        let publishers = (0..plan.connections).map(|_| Publisher::open(leader, QUEUE)).collect::<Result<_>>()?;
        closed_loop::drive(publishers, || servers.meter(), plan)
    };
    plans.iter().map(load).collect()
}

/// The files and the port mapper that the nodes share. No other server on this machine is touched.
struct Home {
    dir: PathBuf,
    mapper: SocketAddr,
}

impl Home {
    fn make(dir: &Path, mapper: SocketAddr) -> Result<Self> {
        // Whoever knows the cookie can run any code in the nodes.
        let mut secret = [0; 16];
        File::open("/dev/urandom")?.read_exact(&mut secret)?;
        let mut cookie = File::options().write(true).create_new(true).mode(0o400).open(dir.join(".erlang.cookie"))?;
        write!(cookie, "{:X}", u128::from_le_bytes(secret))?;
        let mut settings = File::create(dir.join("rabbitmq.conf"))?;
        writeln!(settings, "cluster_formation.peer_discovery_backend = classic_config")?;
        for (number, name) in (1..).zip(NODES) {
            writeln!(settings, "cluster_formation.classic_config.nodes.{number} = {name}")?;
        }
        fs::write(dir.join("plugins"), "[].\n")?;
        Ok(Self { dir: dir.to_owned(), mapper })
    }

    fn command(&self, program: &str) -> Result<Command> {
        let mut command = Command::new(find_program(program, &[SCRIPTS])?);
        let paths = [
            ("HOME", ""),
            ("RABBITMQ_CONF_ENV_FILE", "none"),
            ("RABBITMQ_CONFIG_FILE", "rabbitmq.conf"),
            ("RABBITMQ_ENABLED_PLUGINS_FILE", "plugins"),
            ("RABBITMQ_MNESIA_BASE", "data"),
            ("RABBITMQ_LOG_BASE", "log"),
        ];
        command.envs(paths.map(|(variable, name)| (variable, self.dir.join(name))));
        command.env("ERL_EPMD_PORT", self.mapper.port().to_string()).envs([
            ("ERL_EPMD_ADDRESS", "127.0.0.1"),
            ("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1"),
            ("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}"),
            ("RABBITMQ_LOGS", "-"),
            // The script then becomes the server, instead of its parent, so that a kill reaches the server.
            ("RUNNING_UNDER_SYSTEMD", "true"),
        ]);
        Ok(command)
    }

    /// Fails unless every node has a replica of the queue. With fewer, RabbitMQ would have less to do than Samira.
    fn check_replicas(&self) -> Result<()> {
        let output = self.command("rabbitmq-queues")?.args(["--node", NODES[0], "quorum_status", QUEUE]).output()?;
        let printed = String::from_utf8_lossy_owned([output.stdout, output.stderr].concat());
        ensure!(NODES.iter().all(|name| printed.contains(name)), "the queue lacks a replica:\n{printed}");
        Ok(())
    }
}
