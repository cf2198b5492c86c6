//! The command line, as clap parses it. Doc comments on arguments, commands and values are the text of `--help`.

use std::fmt::Display;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use admin_cli::args::{AuditArgs, InviteCommand, PolicyCommand};
use admin_cli::time::{self, InvalidLifetime, Time};
use clap::{Args, Command, FromArgMatches as _, Parser, Subcommand, ValueEnum};
use command_line::{options, variables};
use ipnet::IpNet;
use node_base::fairness::rate::Rate;
use node_base::host::{dns_name, valid_name};
use node_base::limits::JOIN_CODE_LIFETIME_MAX;
use node_consensus::trust::join_code::JoinLink;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use wire::v2::admin::SignupMode;

use super::calls_command::CallsCommand;
use super::error::ValueError;
use super::import::ImportArgs;
use super::manage::AccountCommand;
use super::peers::{item, join_split_list};
use super::push_command::PushCommand;
use super::serial::Serial;
use super::sign_in_command::SignInCommand;
use super::size::Size;
use super::web_command::{WebCommand, email, https_url};

/// Environment variable that chooses what is logged.
pub const LOG_FILTER: &str = "SAMIRA_LOG_FILTER";

/// Fault-tolerant chat for places that must keep talking when a machine dies and the internet is gone.
///
/// Without a command, runs the server. The first server bootstraps a cluster and prints the join command for the next
/// machine.
#[derive(Debug, Parser)]
#[command(name = "node", version, args_conflicts_with_subcommands = true)]
pub struct Cli {
    /// Administrative command. Without one the server runs.
    #[command(subcommand)]
    pub command: Option<AdminCommand>,
    /// Settings of the server.
    #[command(flatten)]
    pub run: RunArgs,
}

impl Cli {
    /// Parses the arguments and the environment of this process. `command` is the definition of this type, with any help.
    ///
    /// # Errors
    /// A usage error, or the text of `--help` or `--version`.
    pub fn of_process(command: Command) -> Result<Cli, clap::Error> {
        let command = variables::ignore_empty(command);
        let arguments = options::after_command(&command, join_split_list(std::env::args_os()));
        Cli::from_arg_matches(&command.try_get_matches_from(arguments)?)
    }
}

/// Commands of an administrator.
#[derive(Debug, Subcommand)]
pub enum AdminCommand {
    /// Create or join a cluster, and start the server as a system service
    ///
    /// Checks this machine first. It is safe to run again.
    Setup(SetupArgs),
    /// Show the status of a running node and its cluster
    ///
    /// Exits with code 4 if there is no majority.
    Status {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
        /// Query a remote server instead, which reports only public information
        #[arg(long, value_name = "HOST:PORT")]
        connect: Option<String>,
    },
    /// Exit with code 0 if the server votes and has all data, or only waits for others to be upgraded; otherwise with 1
    Ready {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Check a server, its machine and its connectivity to the other servers
    ///
    /// Exits with code 1 if there is a problem.
    Doctor {
        /// Data directory of the server.
        #[command(flatten)]
        node: RunningNode,
        /// Write a JSON support bundle to this new file. It contains no secrets and no messages
        #[arg(long, value_name = "FILE")]
        bundle: Option<PathBuf>,
    },
    /// Confirm that the date is right after the clocks have jumped, so that old messages and unused devices expire again
    ConfirmDate {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Change the log filter until the next restart
    LogLevel {
        /// A level with optional per-module levels, like info,node_consensus::quic=debug; or `default`
        #[arg(value_name = "LEVEL")]
        filter: String,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Reload the configuration file, and show what has changed and what needs a restart
    Reload {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Create a one-time code that lets one more server join, valid for 15 minutes
    JoinCode {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
        /// Lifetime of the code: 90s, 15m or 2h, at most 24h
        #[arg(long, value_name = "TIME", value_parser = lifetime)]
        valid: Option<Duration>,
    },
    /// Show or remove the servers of the cluster
    Members {
        /// Command for the members of the cluster.
        #[command(subcommand)]
        command: MembersCommand,
    },
    /// Check, import or give up attached files
    Files {
        /// Command for the files.
        #[command(subcommand)]
        command: FilesCommand,
    },
    /// Show or change the recovery passphrase, which encrypts the backups
    Passphrase {
        /// Command for the passphrase.
        #[command(subcommand)]
        command: PassphraseCommand,
    },
    /// Repair the settings and keys that all servers share
    Records {
        /// Command for the cluster records.
        #[command(subcommand)]
        command: RecordsCommand,
    },
    /// List, add, promote, suspend, reset or delete accounts
    Account {
        /// Command for the account.
        #[command(subcommand)]
        command: AccountCommand,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Create, list or revoke invitations
    Invite {
        /// Command for the invitations.
        #[command(subcommand)]
        command: InviteCommand,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Show or change cluster-wide settings, such as sign-up and retention
    Policy {
        /// Command for the settings.
        #[command(subcommand)]
        command: PolicyCommand,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Show the audit log: what administrators and operators have done
    Audit {
        /// Which entries to show.
        #[command(flatten)]
        args: AuditArgs,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Export or rotate the cluster's certificate authority (CA)
    Ca {
        /// Command for the cluster's CA.
        #[command(subcommand)]
        command: CaCommand,
    },
    /// Show or change the address and certificate for browsers
    Web {
        /// Command for the web certificate.
        #[command(subcommand)]
        command: WebCommand,
        /// Do not ask for confirmation
        #[arg(long, global = true, display_order = LAST_OPTION)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Show or set up logins with the organisation's accounts: LDAP and OpenID Connect
    SignIn {
        /// Without one, it shows the settings.
        #[command(subcommand)]
        command: Option<SignInCommand>,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Show or set up notifications for locked phones
    Push {
        /// Without one, it shows the settings.
        #[command(subcommand)]
        command: Option<PushCommand>,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Show or set up the relay for calls
    Calls {
        /// Without one, it shows the settings.
        #[command(subcommand)]
        command: Option<CallsCommand>,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Write the accounts, rooms, messages and policy as JSON Lines, which `node import` reads
    Export {
        /// New file to write, or `-` for standard output. It holds all messages and the password hashes
        #[arg(value_name = "FILE", default_value = "-")]
        file: PathBuf,
        /// Leave out the attached files. An export to standard output cannot hold them
        #[arg(long)]
        without_files: bool,
        /// Data directory of the node.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Add the accounts and messages of an export, of Slack, of Mattermost or of the original system
    ///
    /// Run it again to resume.
    Import {
        /// The file and its format.
        #[command(flatten)]
        args: ImportArgs,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Back up the cluster while the server runs
    ///
    /// The data goes into one file, and the attachments into a directory beside it.
    Backup {
        /// File to write, or `-` for standard output. An older backup is replaced when the new one is complete and checked
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Data directory of the node.
        #[command(flatten)]
        node: RunningNode,
        /// Encrypt the backup with the passphrase in this file (`-` for standard input), and include the keys, so that links and
        /// certificates survive a restore [default: the recovery passphrase]
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
        /// Replace FILE even if it is a backup of another cluster, or has data or keys that the new one lacks
        #[arg(long)]
        force: bool,
        /// Leave out the attached files. A backup to standard output cannot hold them
        #[arg(long)]
        without_files: bool,
    },
    /// Restore a backup as a new server that others can join
    ///
    /// All servers of the old cluster must be permanently gone.
    Restore {
        /// File that `node backup` has written, or `-` for standard input
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Go on without the attached files, which `node files import` can add later
        #[arg(long)]
        without_files: bool,
        /// Empty data directory of the new server.
        #[command(flatten)]
        node: StoppedNode,
        /// Name of the new server [default: that of the server that made the backup]
        #[arg(long, value_parser = server_name)]
        name: Option<String>,
        /// File with the passphrase of the backup; `-` reads it from standard input [default: ask at the terminal]
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
        /// Create a new CA even if the backup contains the old one: all clients then need a new link
        #[arg(long)]
        new_ca: bool,
        /// Check the backup and its passphrase, and restore nothing
        #[arg(long, conflicts_with_all = ["name", "new_ca"])]
        check: bool,
        /// Practise: restore as a separate cluster, which cannot affect the real servers or their clients
        #[arg(long, conflicts_with_all = ["check", "new_ca"])]
        drill: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Continue from one stopped server after a majority is permanently lost
    Recover {
        /// Show what this server holds, and recover nothing
        #[arg(long)]
        plan: bool,
        /// Data directory of the stopped server.
        #[command(flatten)]
        node: StoppedNode,
        /// Accept a data directory that lacks messages which it once had. Only when nothing newer is left
        #[arg(long, conflicts_with = "plan")]
        trust_data: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Write man pages, completions for shells and an example configuration into a directory
    Manual {
        /// Directory for the files
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Print the completion script for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Bootstrap a new cluster and exit, for a server with `--bootstrap false`
    Init {
        /// The settings with which the server will run.
        #[command(flatten)]
        run: Box<RunArgs>,
        /// Print one JSON object
        #[arg(long, help_heading = None)]
        json: bool,
    },
    /// Check the configuration and exit
    Check {
        /// The settings to check.
        #[command(flatten)]
        run: Box<RunArgs>,
        /// Print one JSON object
        #[arg(long, help_heading = None)]
        json: bool,
    },
}

/// Commands for the members of a cluster.
#[derive(Debug, Subcommand)]
pub enum MembersCommand {
    /// List current and removed members
    List {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Permanently remove a server: the others refuse its requests, and it can only rejoin as a new member
    Remove {
        /// Name of the server, or its id as `members list` shows it
        #[arg(value_name = "NAME")]
        member: String,
        /// Wait until a majority of the remaining servers has all of its files
        #[arg(long, conflicts_with = "now")]
        wait: bool,
        /// Remove it even if that puts files at risk, because it is lost or stolen
        #[arg(long)]
        now: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
}

/// Commands for the attached files of one server.
#[derive(Debug, Subcommand)]
pub enum FilesCommand {
    /// Verify every file on this server, which then repairs the bad ones; exits with code 1 if there are any
    Check {
        /// Data directory of the node.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Copy the files that this server lacks from a backup's directory of files, or from another data directory
    Import {
        /// Directory to read. Only files with the right SHA-256 are taken
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// File with the passphrase of an encrypted backup [default: the recovery passphrase]
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
        /// Data directory of the node.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Give up the files that no server has any more. Their messages stay
    Forget {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
}

/// Commands for the recovery passphrase.
#[derive(Debug, Subcommand)]
pub enum PassphraseCommand {
    /// Print the passphrase, to write it down
    Show {
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Give all servers a new passphrase. Older backups still need the old one
    Change {
        /// File with the new passphrase; `-` reads it from standard input [default: generate one]
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
}

/// Commands for the cluster records, which hold the settings and keys that all servers share.
#[derive(Debug, Subcommand)]
pub enum RecordsCommand {
    /// Delete a record that `node status` reports as unreadable, on all servers
    Discard {
        /// Name of the record, as in the warning
        #[arg(value_name = "NAME")]
        record: crate::cluster_records::RecordId,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
}

/// Options of `setup`. Those for the server are written to its configuration file.
#[derive(Debug, Clone, Args)]
pub struct SetupArgs {
    /// Join the cluster of the server that has printed this link, instead of creating one
    #[arg(long, value_name = "LINK")]
    pub join: Option<JoinLink>,
    /// Serve this DNS name on ports 443 and 80, with a certificate from Let's Encrypt, whose terms you accept by this
    #[arg(long, value_name = "NAME", value_parser = dns_name, conflicts_with = "join")]
    pub domain: Option<String>,
    /// Email address of whoever runs the server, for the CA and the push services
    #[arg(long, value_name = "ADDRESS", value_parser = email, requires = "domain")]
    pub contact: Option<String>,
    /// ACME directory of another CA
    #[arg(long, value_name = "URL", value_parser = https_url, requires = "domain")]
    pub acme_directory: Option<String>,
    /// DNS name with a record for each server of a new cluster on a LAN, in place of its `.local` name
    #[arg(long, value_name = "NAME", value_parser = dns_name, conflicts_with_all = ["join", "domain"])]
    pub web_name: Option<String>,
    /// Name of this server [default: host name]
    #[arg(long)]
    pub name: Option<String>,
    /// Name of a new cluster [default: samira]
    #[arg(long, value_name = "NAME", conflicts_with = "join")]
    pub cluster_name: Option<String>,
    /// Where to listen, TCP for clients and UDP for servers [default: port 5555 of all addresses]
    #[arg(long, value_name = "ADDR:PORT")]
    pub listen: Option<String>,
    /// Address at which others reach this server [default: found from its routes]
    #[arg(long, value_name = "HOST:PORT")]
    pub advertise: Option<String>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Commands for the certificate authority of a cluster.
#[derive(Debug, Subcommand)]
pub enum CaCommand {
    /// Replace a CA whose key may be compromised; clients and servers stay connected
    Rotate {
        /// Retire the old CA, which stays valid alongside the new one until then
        #[arg(long)]
        finish: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Data directory of the node to ask.
        #[command(flatten)]
        node: RunningNode,
    },
    /// Print the CA certificate as PEM, and the server name to expect, for clients that cannot use a pin
    Export {
        /// Data directory to read. No node needs to run there.
        #[command(flatten)]
        node: RunningNode,
    },
}

/// Parses the name of a server.
fn server_name(text: &str) -> Result<String, ValueError> {
    if valid_name(text) { Ok(text.to_owned()) } else { Err(ValueError::ServerName) }
}

/// Parses the lifetime of a join code, from 1 s to [`JOIN_CODE_LIFETIME_MAX`].
fn lifetime(text: &str) -> Result<Duration, InvalidLifetime> {
    time::lifetime(text, JOIN_CODE_LIFETIME_MAX)
}

/// Position in `--help` after all options of a command, and before `--help` itself.
const LAST_OPTION: usize = 100;

/// Options of every command that asks a running node. Whoever may use its data directory may administer the node.
#[derive(Debug, Args)]
pub struct RunningNode {
    /// Data directory of the running node [default: ./samira-data, or /var/lib/samira for samira-node]
    #[arg(long, global = true, env = "SAMIRA_DATA_DIR", value_name = "DIR", display_order = LAST_OPTION)]
    pub data_dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long, global = true, display_order = LAST_OPTION)]
    pub json: bool,
}

/// Options of every command for a server that does not run.
#[derive(Debug, Args)]
pub struct StoppedNode {
    /// Data directory of the server, which must not run [default: ./samira-data, or /var/lib/samira for samira-node]
    #[arg(long, env = "SAMIRA_DATA_DIR", value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long, display_order = LAST_OPTION)]
    pub json: bool,
}

/// Settings of the server, each from a flag or its environment variable.
// The configuration file has the same ones, with `_` for `-`, except those that belong to one start alone.
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RunArgs {
    /// Read settings from a TOML file; flags and environment variables override it
    #[arg(long, env = "SAMIRA_CONFIG", value_name = "FILE")]
    #[serde(skip)]
    pub config: Option<PathBuf>,
    /// Name of this server [default: host name, and port unless 5555]
    #[arg(long, env = "SAMIRA_NAME")]
    pub name: Option<String>,
    /// Name of the cluster, if this server bootstraps one [default: samira]
    #[arg(long, env = "SAMIRA_CLUSTER_NAME", value_name = "NAME", help_heading = "Cluster")]
    pub cluster_name: Option<String>,
    /// Address to listen on, TCP for clients and UDP for servers.
    #[arg(
        help = "Where to listen, TCP for clients and UDP for servers; port 0 takes a free one [default: [::]:5555, both families]",
        long,
        env = "SAMIRA_LISTEN",
        value_name = "ADDR:PORT"
    )]
    pub listen: Option<String>,
    /// Address at which others reach this server [default: its local address on the route to its first peer]
    #[arg(long, env = "SAMIRA_ADVERTISE", value_name = "HOST:PORT")]
    pub advertise: Option<String>,
    /// Data directory [default: ./samira-data, or /var/lib/samira for samira-node]
    #[arg(long, env = "SAMIRA_DATA_DIR", value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Servers to join, with a join code or a cluster secret; a member finds the others there if all have moved. The
    /// default port is 5555
    #[arg(long, env = "SAMIRA_PEERS", value_name = "HOST[:PORT]", value_delimiter = ',', help_heading = "Cluster")]
    pub peers: Option<Vec<String>>,
    /// One-time code to join with, as another server printed it
    #[arg(long, env = "SAMIRA_JOIN_CODE", value_name = "CODE", hide_env_values = true, help_heading = "Cluster")]
    #[serde(skip)]
    pub join_code: Option<String>,
    /// File with that code, so that the command line does not show it; `-` reads it from standard input
    #[arg(long, env = "SAMIRA_JOIN_CODE_FILE", value_name = "FILE", help_heading = "Cluster")]
    pub join_code_file: Option<PathBuf>,
    /// File with a secret that all servers share. A server without data then joins its --peers without a join code
    #[arg(long, env = "SAMIRA_CLUSTER_SECRET_FILE", value_name = "FILE", help_heading = "Cluster")]
    pub cluster_secret_file: Option<PathBuf>,
    /// Number of --peers, including this server. They create a cluster once all of them run and none has data, even
    /// with --bootstrap false
    #[arg(long, env = "SAMIRA_BOOTSTRAP_EXPECT", value_name = "N", help_heading = "Cluster")]
    pub bootstrap_expect: Option<usize>,
    /// Id of this server's cluster, as `node status` shows it. The server then refuses to bootstrap, join or open the
    /// data directory of any other
    #[arg(long, env = "SAMIRA_EXPECT_CLUSTER", value_name = "ID", help_heading = "Cluster")]
    pub expect_cluster: Option<String>,
    /// Whether an empty data directory without --peers becomes a new cluster. With false only `node init` does that, so a
    /// restart after a loss of data cannot [default: true]
    #[arg(long, env = "SAMIRA_BOOTSTRAP", value_name = "BOOL", help_heading = "Cluster")]
    pub bootstrap: Option<bool>,
    /// Clients that may connect without TLS [default: loopback]
    #[arg(long, env = "SAMIRA_PLAINTEXT", value_enum, help_heading = "Clients")]
    pub plaintext: Option<Plaintext>,
    /// PEM file with a certificate chain for browsers, read again when it changes [default: the cluster's]
    #[arg(long, env = "SAMIRA_WEB_CERT", value_name = "FILE", help_heading = "Browsers")]
    pub web_cert: Option<PathBuf>,
    /// PEM file with the key of that certificate
    #[arg(long, env = "SAMIRA_WEB_KEY", value_name = "FILE", help_heading = "Browsers")]
    pub web_key: Option<PathBuf>,
    /// Further TCP addresses to listen on, like `[::]:443,[::]:80`. Links with the shared name use the first port
    /// that is not 80 [default: none]
    #[arg(long, env = "SAMIRA_WEB_LISTEN", value_name = "ADDR:PORT", value_delimiter = ',', help_heading = "Browsers")]
    #[arg(value_parser = item::<SocketAddr>)]
    pub web_listen: Option<Vec<SocketAddr>>,
    /// URL at which browsers reach this server, like `https://n1.example.org:5555` [default: from its address]
    #[arg(long, env = "SAMIRA_WEB_URL", value_name = "URL", help_heading = "Browsers")]
    pub web_url: Option<String>,
    /// DNS names that lead to all servers. The web CA takes them from the server that creates or rotates it [default: none]
    #[arg(long, env = "SAMIRA_WEB_NAME", value_name = "NAME", value_delimiter = ',', help_heading = "Browsers")]
    #[arg(value_parser = item::<String>)]
    pub web_name: Option<Vec<String>>,
    /// Networks of the servers that are not private, like 192.0.2.0/24, for the web CA [default: none]
    #[arg(long, env = "SAMIRA_WEB_NETWORK", value_name = "CIDR", value_delimiter = ',', help_heading = "Browsers")]
    #[arg(value_parser = item::<IpNet>)]
    pub web_network: Option<Vec<IpNet>>,
    /// Whether to announce the cluster's name samira-XXXX.local with multicast DNS [default: true]
    #[arg(long, env = "SAMIRA_WEB_MDNS", value_name = "BOOL", help_heading = "Browsers")]
    pub web_mdns: Option<bool>,
    /// Directory with the browser client, as `cargo xtask web` builds it [default: the one in this program]
    #[arg(long, env = "SAMIRA_WEB_FILES", value_name = "DIR", help_heading = "Browsers")]
    pub web_files: Option<PathBuf>,
    /// IP addresses or networks of reverse proxies, whose X-Forwarded-For and X-Forwarded-Proto are trusted [default: none]
    #[arg(long, env = "SAMIRA_WEB_PROXY", value_name = "ADDR", value_delimiter = ',', help_heading = "Browsers")]
    #[arg(value_parser = item::<String>)]
    pub web_proxy: Option<Vec<String>>,
    /// PEM file with CAs to trust for requests to other services, besides the system's [default: none]
    #[arg(long, env = "SAMIRA_OUTBOUND_CA", value_name = "FILE", help_heading = "Other services")]
    pub outbound_ca: Option<PathBuf>,
    /// Proxy for HTTPS requests to other services, like `http://proxy.example.org:3128` [default: none]
    #[arg(
        long,
        env = "SAMIRA_OUTBOUND_PROXY",
        value_name = "URL",
        hide_env_values = true,
        help_heading = "Other services"
    )]
    pub outbound_proxy: Option<String>,
    /// Serial links to boards: a port like /dev/ttyUSB0 or /dev/ttyUSB0:57600, or tcp:ADDR:PORT [default: none]
    #[arg(long, env = "SAMIRA_SERIAL", value_name = "LINK", value_delimiter = ',', help_heading = "Clients")]
    #[arg(value_parser = item::<Serial>)]
    pub serial: Option<Vec<Serial>>,
    /// Who may sign up in a new cluster; `policy set` changes it later [default: invitation, and on loopback open]
    #[arg(long, env = "SAMIRA_SIGNUP", value_enum, help_heading = "Policy of a new cluster")]
    pub signup: Option<Signup>,
    /// File with a password of at least 16 characters, for the administrator `admin` of a new cluster [default: none]
    #[arg(long, env = "SAMIRA_ADMIN_PASSWORD_FILE", value_name = "FILE", help_heading = "Policy of a new cluster")]
    pub admin_password_file: Option<PathBuf>,
    /// How a legacy gRPC caller without a token is recognised: by the connection on which it logged in, and on this machine also
    /// by the same local user's next one after a server has died; by the address from which it logged in; or not at all [default: failover]
    #[arg(long, env = "SAMIRA_LEGACY_GRPC", value_enum, help_heading = "Clients")]
    pub legacy_grpc: Option<LegacyGrpc>,
    /// Days after which a new cluster logs an unused device out, 0 for never; `policy set` changes it later [default: 90]
    #[arg(long, env = "SAMIRA_DEVICE_DAYS", value_name = "DAYS", help_heading = "Policy of a new cluster")]
    pub device_days: Option<u64>,
    /// Days after which a new cluster deletes messages, 0 for never; `policy set` changes it later [default: 0]
    #[arg(long, env = "SAMIRA_MESSAGE_DAYS", value_name = "DAYS", help_heading = "Policy of a new cluster")]
    pub message_days: Option<u64>,
    /// Maximum concurrent client connections [default: 10000]
    #[arg(long, env = "SAMIRA_MAX_CLIENTS", value_name = "N", help_heading = "Limits")]
    pub max_clients: Option<usize>,
    /// Rate limit of signups per address: burst, then sustained rate [default: 500,10/m]
    #[arg(long, env = "SAMIRA_SIGNUP_RATE", value_name = "RATE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub signup_rate: Option<Rate>,
    /// Rate limit of new conversations per account [default: 300,30/m]
    #[arg(long, env = "SAMIRA_CONVERSATION_RATE", value_name = "RATE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub conversation_rate: Option<Rate>,
    /// Rate limit of writes per account, each 4 KiB of text counted as one; `off` for no limit [default: 150,100/s]
    #[arg(long, env = "SAMIRA_WRITE_RATE", value_name = "RATE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub write_rate: Option<Rate>,
    /// Rate limit per account of other requests that every server handles, such as typing [default: 1000,100/s]
    #[arg(long, env = "SAMIRA_REQUEST_RATE", value_name = "RATE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub request_rate: Option<Rate>,
    /// Disk space to keep free: with less no server takes messages [default: 256M, on a small disk an eighth of it]
    #[arg(long, env = "SAMIRA_DISK_RESERVE", value_name = "SIZE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub disk_reserve: Option<Size>,
    /// Quota of stored text per account; deleted messages do not count [default: 1G]
    #[arg(long, env = "SAMIRA_ACCOUNT_QUOTA", value_name = "SIZE", help_heading = "Limits")]
    #[serde(deserialize_with = "written")]
    pub account_quota: Option<Size>,
    /// Directory for scheduled backups; each server uses its own subdirectory. `off` for no backups [default: the
    /// data directory's name with -backups added]
    #[arg(long, env = "SAMIRA_BACKUP_DIR", value_name = "DIR", help_heading = "Backups")]
    pub backup_dir: Option<PathBuf>,
    /// Interval between scheduled backups: 90s, 15m, 2h or 7d [default: 24h]
    #[arg(long, env = "SAMIRA_BACKUP_EVERY", value_name = "TIME", help_heading = "Backups")]
    #[serde(deserialize_with = "written")]
    pub backup_every: Option<Time>,
    /// Number of scheduled backups to keep; each further one replaces one older backup [default: 7]
    #[arg(long, env = "SAMIRA_BACKUP_KEEP", value_name = "N", help_heading = "Backups")]
    pub backup_keep: Option<usize>,
    /// File with your own recovery passphrase. A change in it reaches all servers [default: a generated passphrase]
    #[arg(long, env = "SAMIRA_BACKUP_PASSPHRASE_FILE", value_name = "FILE", help_heading = "Backups")]
    pub backup_passphrase_file: Option<PathBuf>,
    /// Whether administrators may download an encrypted backup, which holds everybody's messages [default: false]
    #[arg(long, env = "SAMIRA_BACKUP_DOWNLOAD", value_name = "BOOL", help_heading = "Backups")]
    pub backup_download: Option<bool>,
    /// Address for monitoring over HTTP, like 127.0.0.1:9555: /livez, /readyz and /metrics. Other machines need
    /// --admin-http-token-file for the metrics [default: none]
    #[arg(long, env = "SAMIRA_ADMIN_HTTP", value_name = "ADDR:PORT", help_heading = "Monitoring")]
    pub admin_http: Option<String>,
    /// File with a bearer token of at least 16 characters, which every request for metrics must then have [default: none]
    #[arg(long, env = "SAMIRA_ADMIN_HTTP_TOKEN_FILE", value_name = "FILE", help_heading = "Monitoring")]
    pub admin_http_token_file: Option<PathBuf>,
    /// Whether a server whose databases are lost, damaged or replaced rejoins its cluster automatically [default: true]
    #[arg(long, env = "SAMIRA_AUTO_REJOIN", value_name = "BOOL", help_heading = "Recovery")]
    pub auto_rejoin: Option<bool>,
    /// Start although the data directory looks like an older copy, and give up what it lacks of what this server has
    /// acknowledged. Only when nothing newer is left
    #[arg(long, help_heading = "Recovery")]
    #[serde(skip)]
    pub trust_data: bool,
    /// Do not ask for confirmation of --trust-data
    #[arg(long, requires = "trust_data", help_heading = "Recovery")]
    #[serde(skip)]
    pub yes: bool,
    /// Whether a new cluster gets its default room and a link for its first administrator. Most tests turn it off.
    #[arg(skip)]
    #[serde(skip)]
    pub test_first_run: Option<bool>,
    /// How to log [default: pretty]
    #[arg(long, env = "SAMIRA_LOG", value_enum, help_heading = "Monitoring")]
    pub log: Option<LogFormat>,
}

/// Parses a value of the configuration file from a string, in the same form as on the command line.
fn written<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(deserializer: D) -> Result<Option<T>, D::Error> {
    String::deserialize(deserializer)?.parse().map(Some).map_err(D::Error::custom)
}

/// Clients that may connect without TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Plaintext {
    /// Clients on this machine.
    Loopback,
    /// Everybody, unencrypted: for networks that are trusted as a whole.
    Any,
    /// Nobody: TLS only.
    Off,
}

/// Whether people may sign up by themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Signup {
    /// Anybody who reaches the server.
    Open = SignupMode::Open as isize,
    /// Whoever has an invitation.
    Invitation = SignupMode::Invitation as isize,
    /// Nobody may sign up.
    Closed = SignupMode::Closed as isize,
}

/// Ways to recognise callers of the legacy gRPC package that show no token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LegacyGrpc {
    /// A login counts for its connection. When the server dies, the same local user may go on elsewhere for some minutes, if
    /// the connection is over loopback.
    Failover,
    /// A login counts for its address, on every server, for 24 hours: whoever shares the address may act for the account.
    Address,
    /// A login counts for its connection alone.
    Connection,
    /// Logins are not remembered; callers must send tokens.
    Off,
}

/// Format of the logs and of the messages on standard output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Human-readable lines.
    Pretty,
    /// One JSON object per line.
    Json,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn join_code_lifetime_needs_a_unit_and_is_bounded() {
        for (text, seconds) in [("1s", 1), ("90s", 90), ("15m", 900), ("24h", 86_400), ("1d", 86_400)] {
            assert_eq!(lifetime(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        for wrong in ["", "s", "0s", "15", "15 m", "-1s", "2d", "25h", "1441m", "99999999999999999999h", "1\u{fc}"] {
            assert!(lifetime(wrong).is_err_and(|error| error.to_string().contains("24h")), "{wrong}");
        }
    }
}
