//! Baseline: one Synapse process without workers, on a private PostgreSQL cluster that fsyncs every commit.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use harness::usage::Meter;
use rustix::process::{Signal, geteuid};
use serde_json::{Value, json};

use super::{Servers, free_addresses};

/// The user and group `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65534;

pub(crate) struct Synapse {
    /// PostgreSQL, and then Synapse.
    servers: Servers,
    psql: PathBuf,
    pub(crate) address: SocketAddr,
}

/// Paths of Synapse's program and of the directory of PostgreSQL's, if both are installed.
pub(crate) fn programs() -> Result<(PathBuf, PathBuf)> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let postgres = versions.map(|it| it.path().join("bin")).filter(|bin| bin.join("initdb").is_file()).max();
    let postgres = postgres.context("PostgreSQL is not installed; Debian's package is postgresql")?;
    let synapse = rig::paths::target_dir().join("synapse/bin/synapse_homeserver");
    ensure!(synapse.is_file(), "{} is missing; `cargo xtask bench day` installs it", synapse.display());
    Ok((synapse, postgres))
}

impl Synapse {
    /// Starts the servers. Commits do not wait for the disk until [`Synapse::finish_set_up`].
    pub(crate) fn start() -> Result<Synapse> {
        let (mut servers, [address], (program, bin)) = (Servers::new()?, free_addresses()?, programs()?);
        let (dir, owner) = (servers.dir().to_owned(), geteuid().is_root().then_some(NOBODY));
        let data = dir.join("postgres");
        fs::create_dir(&data)?;
        chown(&data, owner, owner)?;
        let postgres = |name: &str, args: &str| {
            let mut command = Command::new(bin.join(name));
            command.env_clear().current_dir(&dir).arg("-D").arg(&data).args(args.split(' '));
            if let Some(id) = owner {
                command.uid(id).gid(id);
            }
            command
        };
        output(&mut postgres("initdb", "--username=postgres --auth=trust --locale=C --encoding=UTF8 --no-sync"))?;
        fs::write(data.join("postgresql.auto.conf"), "synchronous_commit = off\n")?;
        let settings = "--listen_addresses= --shared_buffers=512MB --work_mem=16MB --random_page_cost=1.1 --jit=off";
        servers.start(postgres("postgres", settings).arg("-k").arg(&data))?;
        let mut synapse = Synapse { servers, psql: bin.join("psql"), address };
        synapse.wait_until("SELECT true")?;

        // JSON is YAML.
        fs::write(dir.join("log.yaml"), json!({"version": 1, "root": {"level": "ERROR"}}).to_string())?;
        fs::write(dir.join("homeserver.yaml"), config(address, &data).to_string())?;
        synapse.servers.start(Command::new(program).env_clear().args(["--config-path", "homeserver.yaml"]))?;
        synapse.servers.wait_for("Synapse", || Ok(TcpStream::connect(address)?))?;
        // A new database gets some of its indexes in the background.
        synapse.wait_until("SELECT count(*) = 0 FROM background_updates, pg_sleep(0.5)")?;
        Ok(synapse)
    }

    /// Makes commits durable, and does the maintenance that would otherwise fall into the measurement.
    pub(crate) fn finish_set_up(&mut self) -> Result<()> {
        for statement in ["VACUUM ANALYZE", "CHECKPOINT", "ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()"] {
            output(&mut self.sql(statement))?;
        }
        self.wait_until("SELECT current_setting('synchronous_commit') = 'on' AND current_setting('fsync') = 'on'")
    }

    /// Process ids of both servers and their current children. PostgreSQL has one for each connection.
    pub(crate) fn pids(&self) -> Vec<u32> {
        let pid = self.servers.pid();
        let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).expect("Linux lists children");
        let children = children.split_whitespace().filter_map(|child| child.parse().ok());
        self.servers.processes.iter().map(|process| process.0.id()).chain(children).collect()
    }

    pub(crate) fn meter(&self) -> Meter {
        Meter::start(self.pids().into_iter(), self.servers.dir())
    }

    fn sql(&self, statement: &str) -> Command {
        let mut psql = Command::new(&self.psql);
        psql.env_clear().args(["-XAt", "-Upostgres", "-c", statement, "-h"]).arg(self.servers.dir().join("postgres"));
        psql
    }

    fn wait_until(&mut self, query: &str) -> Result<()> {
        let mut psql = self.sql(query);
        self.servers.wait_for(query, || (output(&mut psql)? == b"t\n").then_some(()).context("not yet"))
    }
}

impl Drop for Synapse {
    fn drop(&mut self) {
        self.servers.processes.truncate(1);
        // After SIGKILL, PostgreSQL would leave its shared memory behind.
        let postgres = &mut self.servers.processes[0];
        if postgres.exited().is_none() {
            postgres.signal(Signal::QUIT);
            postgres.wait_exit();
        }
    }
}

fn output(command: &mut Command) -> Result<Vec<u8>> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(output.stdout)
}

/// Large caches, no rate limits, and no feature that the load does not use.
fn config(address: SocketAddr, socket_dir: &Path) -> Value {
    let unlimited = json!({"per_second": 1_000_000, "burst_count": 1_000_000});
    let resources = json!([{"names": ["client"], "compress": false}]);
    let database = json!({"user": "postgres", "dbname": "postgres", "host": socket_dir, "cp_min": 10, "cp_max": 10});
    json!({
        "server_name": "localhost",
        "listeners": [{"type": "http", "bind_addresses": [address.ip()], "port": address.port(), "resources": resources}],
        "database": {"name": "psycopg2", "args": database},
        "log_config": "log.yaml",
        "signing_key": format!("ed25519 bench {}", "A".repeat(43)),
        "macaroon_secret_key": "bench",
        "report_stats": false,
        "trusted_key_servers": [],
        "federation_domain_whitelist": [],
        "send_federation": false,
        "enable_registration": true,
        "enable_registration_without_verification": true,
        "bcrypt_rounds": 4,
        "background_updates": {"sleep_enabled": false},
        "caches": {"global_factor": 10, "expire_caches": false},
        "event_cache_size": "100K",
        "presence": {"enabled": false},
        "stats": {"enabled": false},
        "enable_search": false,
        "enable_media_repo": false,
        "update_user_directory_from_worker": "none",
        "rc_message": unlimited,
        "rc_registration": unlimited,
        "rc_room_creation": unlimited,
        "rc_joins": {"local": unlimited},
        "rc_joins_per_room": unlimited,
    })
}
