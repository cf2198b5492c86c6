//! The validated configuration, merged from flags, environment, file and defaults.

use std::collections::BTreeSet;
use std::io::{self, BufRead as _, Read as _};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use admin_cli::time::Time;
use clap::CommandFactory as _;
use node_base::fairness::rate::{Rate, Rates};
use node_base::host::{host_of, is_host_port, is_link_local, valid_name};
use node_base::limits::MAX_CLIENTS_DEFAULT;
use node_base::program;
use node_base::tunables::test_switch;
use node_consensus::cluster::identity::IDENTITY;
use node_consensus::trust::cluster_secret;
use node_consensus::trust::join_code::JoinCode;
use sha2::{Digest as _, Sha256};
use wire::v2::admin::Setting;

use super::args::{Cli, LegacyGrpc, LogFormat, Plaintext, RunArgs, Signup};
use super::error::ConfigError;
use super::peers;
use super::serial::Serial;
use super::size::Size;
use super::web::WebConfig;
use crate::network::outbound;
use crate::os::service;

/// Bytes that are read of a file with a join code or a token, which is one line.
pub(crate) const SECRET_FILE_BYTES_MAX: u64 = 4096;

/// Shortest token for monitoring, whose guesses are not throttled, and shortest password for the account `admin`.
const TOKEN_BYTES_MIN: usize = 16;

/// Default interval between scheduled backups.
const BACKUP_EVERY: Duration = Duration::from_secs(24 * 60 * 60);

/// Default number of scheduled backups kept: a mistake is noticed within a week.
const BACKUPS_KEPT: usize = 7;

/// New accounts from one network: a school that signs up in one lesson behind one address, and some latecomers.
const SIGNUP_RATE: Rate = Rate::over(500, 10, 60);

/// New conversations of one account: one with everybody in a small school, and then one every two seconds.
const CONVERSATION_RATE: Rate = Rate::over(300, 30, 60);

/// Writes of one account. The burst holds what a device has gathered offline in a day, and the rate is more than people
/// read. Others wait behind such a burst: at three servers with two cores for 30 ms, and for 150 ms if it were 1000.
const WRITE_RATE: Rate = Rate::per_second(150, 100);

/// Small requests of one account that every node carries out, such as typing or a choice of people to watch. This is a
/// hundred times what people cause.
const REQUEST_RATE: Rate = Rate::per_second(1000, 100);

/// Default quota of stored text per account: a lifetime of typing. One account alone does not fill a disk.
const ACCOUNT_QUOTA_BYTES: u64 = 1 << 30;

/// Default port. The original system listened on the same one, so legacy clients find the node.
pub const PORT_DEFAULT: u16 = 5555;

/// Checked settings of the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// Name of this server.
    pub name: String,
    /// Whether the operator chose the name. Otherwise it comes from the host, and another server may have the same.
    pub named: bool,
    /// Name of the cluster, if this server bootstraps one.
    pub cluster_name: String,
    /// Address to listen on. With port 0 the system chooses a port.
    pub listen: SocketAddr,
    /// Address at which others reach this server. `None`: the node finds one.
    pub advertise: Option<String>,
    /// Directory for all data of the server.
    pub data_dir: PathBuf,
    /// Addresses of servers in the cluster to join. Without any, a server that is not a member bootstraps a cluster.
    pub peers: Vec<String>,
    /// Source of the code to join with.
    pub join_code: Option<CodeSource>,
    /// File with the secret that the servers share.
    pub cluster_secret_file: Option<PathBuf>,
    /// Whether the `peers`, which include this server, bootstrap a cluster if all of them are empty.
    pub bootstrap_with_peers: bool,
    /// Id of this server's cluster, 16 hexadecimal digits. The server bootstraps and joins no other.
    pub expect_cluster: Option<String>,
    /// Whether to bootstrap a new cluster in an empty data directory, if there are no peers.
    pub bootstrap: bool,
    /// Clients that may connect without TLS.
    pub plaintext: Plaintext,
    /// Names and certificates for browsers.
    pub web: WebConfig,
    /// Directory with the browser client. `None`: the files that are embedded in the binary.
    pub web_files: Option<PathBuf>,
    /// Roots and proxy for requests to other services.
    pub outbound: outbound::Settings,
    /// Serial links on which boards are served.
    pub serial: Vec<Serial>,
    /// The settings of the policy that flags can seed, each with its value if one was given.
    pub policy: [(Setting, Option<u64>); 3],
    /// Way to recognise callers of the legacy gRPC package that show no token.
    pub legacy_grpc: LegacyGrpc,
    /// Client connections served at once, at least 1.
    pub max_clients: usize,
    /// Per-account and per-subnet rate limits.
    pub rates: Rates,
    /// Bytes that stay free on the disk. `None`: a default that depends on the size of the disk.
    pub disk_reserve: Option<u64>,
    /// Bytes of text that one account may store, `None` for no limit.
    pub account_quota: Option<u64>,
    /// Scheduled backups, if any.
    pub backups: Option<BackupPlan>,
    /// Address for monitoring over HTTP.
    pub admin_http: Option<SocketAddr>,
    /// The bearer token for monitoring.
    pub admin_http_token: Option<Token>,
    /// Whether to rejoin automatically when the databases are lost.
    pub auto_rejoin: bool,
    /// Whether to start although the data looks like an older copy.
    pub trust_data: bool,
    /// Whether a new cluster is set up as a real site: with a default room, a link for its first administrator, invitations,
    /// a passphrase and backups, and the check for a second cluster. Only tests turn it off.
    pub first_run: bool,
    /// File with the password of the account `admin`, which a new cluster gets in place of that link.
    pub admin_password_file: Option<PathBuf>,
    /// Format of the logs.
    pub log: LogFormat,
}

/// A bearer token from a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    /// Path of the file.
    pub file: PathBuf,
    /// SHA-256 of the token. Comparing digests takes no time that depends on the token.
    pub sha256: [u8; 32],
}

impl Token {
    fn read(file: PathBuf) -> Result<Token, ConfigError> {
        match read_token(&file) {
            Ok(text) => Ok(Token { file, sha256: Sha256::digest(text).into() }),
            Err(source) => Err(ConfigError::Token { flag: "--admin-http-token-file", path: file, source }),
        }
    }
}

/// Reads `--admin-password-file`.
///
/// # Errors
/// The file is unreadable, or the password is short.
pub fn admin_password(path: &Path) -> Result<String, ConfigError> {
    read_token(path).map_err(|source| ConfigError::Token { flag: "--admin-password-file", path: path.into(), source })
}

/// Reads a file with one token.
pub(crate) fn read_token(path: &Path) -> io::Result<String> {
    let token = Some(read_start(path)?.trim().to_owned()).filter(|token| token.len() >= TOKEN_BYTES_MIN);
    token.ok_or_else(|| io::Error::other(format!("it needs at least {TOKEN_BYTES_MIN} characters")))
}

/// Reads only the first bytes of a file with a secret, because a device file may have no end.
pub(crate) fn read_start(path: &Path) -> io::Result<String> {
    io::read_to_string(std::fs::File::open(path)?.take(SECRET_FILE_BYTES_MAX))
}

/// Settings of scheduled backups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupPlan {
    /// Directory for the backups of all servers. Each makes one of its own there.
    pub directory: PathBuf,
    /// Time from one backup to the next.
    pub every: Duration,
    /// Number of backups that are kept, at least 1.
    pub keep: usize,
    /// File with the recovery passphrase, if the operator keeps it outside of the data directory.
    pub passphrase_file: Option<PathBuf>,
    /// Whether administrators may download a backup from this server.
    pub allows_download: bool,
    /// Whether no operator has chosen the directory.
    pub is_default: bool,
}

impl BackupPlan {
    fn resolve(
        args: &mut RunArgs,
        file: &mut RunArgs,
        default_directory: Option<PathBuf>,
    ) -> Result<Option<BackupPlan>, ConfigError> {
        let every = args.backup_every.or(file.backup_every);
        let keep = args.backup_keep.or(file.backup_keep);
        let passphrase_file = args.backup_passphrase_file.take().or(file.backup_passphrase_file.take());
        let allows_download = args.backup_download.or(file.backup_download).unwrap_or(false);
        let chosen = args.backup_dir.take().or(file.backup_dir.take());
        let is_default = chosen.is_none();
        let Some(directory) = chosen.or(default_directory).filter(|directory| directory.as_os_str() != "off") else {
            return Ok(None);
        };
        let every = every.map_or(BACKUP_EVERY, |Time(every)| every);
        let keep = keep.unwrap_or(BACKUPS_KEPT);
        if every.is_zero() || keep == 0 {
            return Err(ConfigError::NoBackups);
        }
        if passphrase_file.as_ref().is_some_and(|file| file.as_os_str() == "-") {
            return Err(ConfigError::PassphraseTyped);
        }
        Ok(Some(BackupPlan { directory, every, keep, passphrase_file, allows_download, is_default }))
    }
}

/// The directory for backups if none is chosen: `samira-data-backups` for `samira-data`. It is not inside the data directory,
/// so that it survives the deletion of that.
fn default_backup_dir(data_dir: &Path) -> Option<PathBuf> {
    let data_dir = std::path::absolute(data_dir).ok()?;
    let mut name = data_dir.file_name()?.to_owned();
    name.push("-backups");
    Some(data_dir.with_file_name(name))
}

/// Source of the code to join with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CodeSource {
    /// A code from the command line or the environment.
    Given(JoinCode),
    /// A file, or standard input if the path is `-`. It is read only when a code is needed, because a member needs
    /// none.
    File(PathBuf),
}

impl CodeSource {
    /// The code, unless somebody would have to type it or the file holds none.
    pub fn without_prompt(&self) -> Option<JoinCode> {
        match self {
            CodeSource::File(path) if path.as_os_str() == "-" => None,
            source => source.code().ok(),
        }
    }

    /// The code, read from its file or from standard input if necessary.
    ///
    /// # Errors
    /// [`ConfigError::CodeFile`] if the file cannot be read, [`ConfigError::CodeInFile`] if it holds no code.
    pub fn code(&self) -> Result<JoinCode, ConfigError> {
        let path = match self {
            CodeSource::Given(code) => return Ok(code.clone()),
            CodeSource::File(path) => path,
        };
        let read = if path.as_os_str() == "-" {
            // One line, because whoever types the code ends it with Enter.
            io::BufReader::new(io::stdin().take(SECRET_FILE_BYTES_MAX)).lines().next().unwrap_or(Ok(String::new()))
        } else {
            read_start(path)
        };
        let text = read.map_err(|source| ConfigError::CodeFile { path: path.clone(), source })?;
        text.trim().parse().map_err(|source| ConfigError::CodeInFile { path: path.clone(), source })
    }
}

impl Config {
    /// Reads the settings of this process again. Its arguments and its environment are as they were at its start, and
    /// the configuration file may have changed.
    ///
    /// # Errors
    /// [`ConfigError`] for the first setting that is wrong.
    pub fn read_again() -> Result<Config, ConfigError> {
        let arguments = Cli::of_process(Cli::command()).map_err(ConfigError::Arguments)?;
        Config::resolve(arguments.run)
    }

    /// The policy that a cluster gets if this server creates it. Anybody may sign up only where no other machine can connect.
    pub fn initial_policy(&self) -> [(Setting, u64); 3] {
        let mut listeners = self.web.listen.iter().chain([&self.listen]);
        let is_exposed =
            listeners.any(|address| !address.ip().to_canonical().is_loopback()) || !self.web.proxies.is_empty();
        self.policy.map(|(setting, flag)| match (setting, flag) {
            (_, Some(value)) => (setting, value),
            (Setting::Signup, None) if is_exposed && self.first_run => (setting, Signup::Invitation as u64),
            (_, None) => (setting, setting.default_value()),
        })
    }

    /// Returns these settings with the hot-reloadable ones taken from `new`.
    pub fn with_reloadable(&self, new: &Config) -> Config {
        Config {
            policy: new.policy,
            rates: new.rates,
            disk_reserve: new.disk_reserve,
            web: WebConfig { listen: self.web.listen.clone(), proxies: self.web.proxies.clone(), ..new.web.clone() },
            ..self.clone()
        }
    }

    /// Combines flags, file and defaults, and checks the result. clap has taken missing flags from the environment.
    ///
    /// # Errors
    /// [`ConfigError`] for the first setting that is wrong.
    pub fn resolve(mut args: RunArgs) -> Result<Self, ConfigError> {
        // Without arguments, the packaged program stands for the system service.
        if program::is_packaged() && args.config.is_none() && args.data_dir.is_none() {
            args.config = Some(PathBuf::from(service::CONFIG)).filter(|path| path.exists());
            args.bootstrap = args.bootstrap.or(service::has_systemd().then_some(false));
        }
        let mut file = args.config.as_deref().map(read).transpose()?.unwrap_or_default();
        let data_dir = data_dir(args.data_dir.take().or(file.data_dir.take()));
        let first_run =
            args.test_first_run.unwrap_or_else(|| test_switch("FIRST_RUN").is_none_or(|value| value != "false"));
        let backups = BackupPlan::resolve(&mut args, &mut file, default_backup_dir(&data_dir).filter(|_| first_run))?;
        let web = WebConfig::resolve(&mut args, &mut file)?;
        let outbound = outbound::Settings {
            ca: args.outbound_ca.or(file.outbound_ca),
            proxy: args.outbound_proxy.or(file.outbound_proxy),
        };
        outbound.check().map_err(ConfigError::Outbound)?;
        let admin_http_token =
            args.admin_http_token_file.or(file.admin_http_token_file).map(Token::read).transpose()?;
        let admin_http = args
            .admin_http
            .or(file.admin_http)
            .map(|value| value.parse().map_err(|_| ConfigError::Monitoring { value }));
        let listen = args.listen.or(file.listen).unwrap_or_else(|| format!("[::]:{PORT_DEFAULT}"));
        let resolved = listen.to_socket_addrs().ok().and_then(|mut found| found.next());
        let listen = resolved.ok_or(ConfigError::Listen { value: listen })?;
        let advertise = args.advertise.or(file.advertise);
        let peers = peers::addresses(&args.peers.or(file.peers).unwrap_or_default(), PORT_DEFAULT)?;
        let name = args.name.or(file.name);
        let named = name.is_some();
        let name = name.unwrap_or_else(|| default_name(listen.port()));
        let join_code = match (args.join_code, args.join_code_file) {
            (Some(_), Some(_)) => return Err(ConfigError::TwoCodes),
            (Some(code), None) => Some(CodeSource::Given(code.parse()?)),
            (None, named) => named.or(file.join_code_file).map(CodeSource::File),
        };
        if join_code.is_some() && peers.is_empty() {
            return Err(ConfigError::CodeWithoutPeers);
        }
        let cluster_secret_file = args.cluster_secret_file.or(file.cluster_secret_file);
        // A member must restart even if the secret was deleted.
        if let Some(path) =
            cluster_secret_file.as_ref().filter(|path| path.exists() || !data_dir.join(IDENTITY).exists())
        {
            cluster_secret::read(path).map_err(ConfigError::ClusterSecret)?;
        }
        let admin_password_file = args.admin_password_file.or(file.admin_password_file);
        // A server must start, also without its data, after the file was deleted.
        if let Some(path) = admin_password_file.as_ref().filter(|path| path.exists()) {
            admin_password(path)?;
        }
        let bootstrap_expect = args.bootstrap_expect.or(file.bootstrap_expect);
        if let Some(expected) = bootstrap_expect {
            let listed = BTreeSet::from_iter(&peers).len();
            if listed != expected || listed < 2 {
                return Err(ConfigError::PeerCount { expected, listed });
            }
            if cluster_secret_file.is_none() {
                return Err(ConfigError::NoClusterSecret);
            }
        }
        let expect_cluster = args.expect_cluster.or(file.expect_cluster).map(cluster_id).transpose()?;
        let cluster_name = args.cluster_name.or(file.cluster_name).unwrap_or_else(|| "samira".to_owned());
        for (flag, value) in
            advertise.iter().map(|value| ("--advertise", value)).chain(peers.iter().map(|value| ("--peers", value)))
        {
            if !is_host_port(value) || value.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified()) {
                return Err(ConfigError::Address { flag, value: value.clone() });
            }
        }
        if let Some(value) = advertise.as_ref().filter(|value| is_link_local_address(value)) {
            return Err(ConfigError::LinkLocal { value: value.clone() });
        }
        for (flag, value) in [("--name", &name), ("--cluster-name", &cluster_name)] {
            if !valid_name(value) {
                return Err(ConfigError::Name { flag, value: value.clone() });
            }
        }
        let max_clients = args.max_clients.or(file.max_clients).unwrap_or(MAX_CLIENTS_DEFAULT);
        if max_clients == 0 {
            return Err(ConfigError::NoClients);
        }
        let policy = [
            (Setting::Signup, args.signup.or(file.signup).map(|mode| mode as u64)),
            (Setting::DeviceDays, args.device_days.or(file.device_days)),
            (Setting::MessageDays, args.message_days.or(file.message_days)),
        ];
        if let Some(&(setting, _)) =
            policy.iter().find(|(setting, value)| value.is_some_and(|value| !setting.accepts(value)))
        {
            return Err(ConfigError::Policy(setting));
        }
        Ok(Config {
            name,
            named,
            cluster_name,
            listen,
            advertise,
            data_dir,
            peers,
            join_code,
            cluster_secret_file,
            bootstrap_with_peers: bootstrap_expect.is_some(),
            expect_cluster,
            bootstrap: args.bootstrap.or(file.bootstrap).unwrap_or(true),
            plaintext: args.plaintext.or(file.plaintext).unwrap_or(Plaintext::Loopback),
            web,
            web_files: args.web_files.or(file.web_files),
            outbound,
            serial: args.serial.or(file.serial).unwrap_or_default(),
            policy,
            legacy_grpc: args.legacy_grpc.or(file.legacy_grpc).unwrap_or(LegacyGrpc::Failover),
            max_clients,
            rates: Rates {
                signups: args.signup_rate.or(file.signup_rate).unwrap_or(SIGNUP_RATE),
                conversations: args.conversation_rate.or(file.conversation_rate).unwrap_or(CONVERSATION_RATE),
                writes: args.write_rate.or(file.write_rate).unwrap_or(WRITE_RATE),
                requests: args.request_rate.or(file.request_rate).unwrap_or(REQUEST_RATE),
            },
            disk_reserve: args.disk_reserve.or(file.disk_reserve).map(|size| size.bytes().unwrap_or(0)),
            account_quota: args.account_quota.or(file.account_quota).map_or(Some(ACCOUNT_QUOTA_BYTES), Size::bytes),
            backups,
            admin_http: admin_http.transpose()?,
            admin_http_token,
            auto_rejoin: args.auto_rejoin.or(file.auto_rejoin).unwrap_or(true),
            trust_data: args.trust_data,
            first_run,
            admin_password_file,
            log: args.log.or(file.log).unwrap_or(LogFormat::Pretty),
        })
    }
}

/// Reads the settings in the configuration file.
fn read(path: &Path) -> Result<RunArgs, ConfigError> {
    let text =
        std::fs::read_to_string(path).map_err(|source| ConfigError::Unreadable { path: path.to_owned(), source })?;
    toml::from_str(&text).map_err(|error| ConfigError::Malformed { path: path.to_owned(), reason: error.to_string() })
}

/// The id of a cluster in lower case, the form in which ids are compared.
fn cluster_id(value: String) -> Result<String, ConfigError> {
    let id = value.trim().to_ascii_lowercase();
    if id.len() == 16 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        Ok(id)
    } else {
        Err(ConfigError::Cluster { value })
    }
}

/// The default data directory of a program that is not packaged, relative to the working directory.
pub const DATA_DIR_DEFAULT: &str = "samira-data";

/// The given data directory. The default is that of the system service for the packaged program, and otherwise
/// `samira-data` in the current directory.
pub fn data_dir(given: Option<PathBuf>) -> PathBuf {
    given.unwrap_or_else(|| if program::is_packaged() { service::DATA_DIR } else { DATA_DIR_DEFAULT }.into())
}

/// Whether an address is link-local, so that it is valid on one network link only.
fn is_link_local_address(address: &str) -> bool {
    let host = host_of(address);
    let ip = host.split('%').next().unwrap_or(host).parse::<IpAddr>();
    host.contains('%') || ip.is_ok_and(is_link_local)
}

/// Name of a server whose operator has chosen none: that of its host, with the port unless it is the usual one.
pub fn default_name(port: u16) -> String {
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let host = host.split('.').next().filter(|host| valid_name(host)).unwrap_or("node");
    match port {
        PORT_DEFAULT | 0 => host.to_owned(),
        port => format!("{host}-{port}"),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::io::Write;

    use super::*;

    fn with_file(content: &str, args: RunArgs) -> Result<Config, ConfigError> {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(content.as_bytes()).unwrap();
        Config::resolve(RunArgs { config: Some(file.path().to_owned()), ..args })
    }

    #[test]
    fn flags_override_the_file_which_overrides_defaults() {
        let content = "listen = '127.0.0.1:7000'\nmax_clients = 3\nname = 'from-file'";
        let config = with_file(content, RunArgs { name: Some("flag".into()), ..RunArgs::default() }).unwrap();
        assert_eq!((config.name.as_str(), config.max_clients), ("flag", 3));
        assert_eq!(config.listen, ([127, 0, 0, 1], 7000).into());
        assert_eq!((config.plaintext, config.cluster_name.as_str()), (Plaintext::Loopback, "samira"));
    }

    #[test]
    fn rate_limits_have_the_same_syntax_in_flags_and_file() {
        let flag = RunArgs { request_rate: Some("7,1/h".parse().unwrap()), ..RunArgs::default() };
        let config = with_file("write_rate = 'off'\nrequest_rate = '1,1/s'", flag).unwrap();
        let written = [config.rates.writes, config.rates.requests, config.rates.signups].map(|rate| rate.to_string());
        assert_eq!(written, ["off", "7,1/h", "500,10/m"]);
        let error = with_file("write_rate = '5'", RunArgs::default()).unwrap_err().to_string();
        assert!(error.contains("write_rate") && error.contains("100/s"), "{error}");
    }

    #[test]
    fn unknown_keys_are_errors_that_name_the_key() {
        let error = with_file("lissten = 'x'", RunArgs::default()).unwrap_err();
        assert!(error.to_string().contains("lissten"), "{error}");
    }

    #[test]
    fn errors_name_the_invalid_setting() {
        let wrong = |args: RunArgs, word: &str| {
            let error = Config::resolve(args).unwrap_err().to_string();
            assert!(error.contains(word), "{error}");
        };
        let default = RunArgs::default;
        wrong(RunArgs { listen: Some("5555".into()), ..default() }, "--listen");
        wrong(RunArgs { advertise: Some("host".into()), ..default() }, "--advertise");
        wrong(RunArgs { advertise: Some("host:0".into()), ..default() }, "--advertise");
        wrong(RunArgs { advertise: Some("0.0.0.0:5555".into()), ..default() }, "--advertise");
        wrong(RunArgs { advertise: Some("ho\u{1b}[2Jst:5555".into()), ..default() }, "--advertise");
        wrong(RunArgs { advertise: Some("[fd00::1%\u{9b}A]:5555".into()), ..default() }, "--advertise");
        wrong(RunArgs { peers: Some(vec!["ho\u{202e}st:5555".into()]), ..default() }, "--peers");
        wrong(RunArgs { advertise: Some("fd00::1:5555".into()), ..default() }, "brackets");
        wrong(RunArgs { advertise: Some("[fe80::1]:5555".into()), ..default() }, "link-local");
        wrong(RunArgs { advertise: Some("[fe80::1%eth0]:5555".into()), ..default() }, "link-local");
        wrong(RunArgs { advertise: Some("169.254.3.4:5555".into()), ..default() }, "link-local");
        wrong(RunArgs { peers: Some(vec!["a:1".into(), ":2".into()]), ..default() }, "--peers");
        wrong(RunArgs { name: Some("a b".into()), ..default() }, "--name");
        wrong(RunArgs { cluster_name: Some(String::new()), ..default() }, "--cluster-name");
        wrong(RunArgs { join_code: Some("x".into()), ..default() }, "--join-code");
        wrong(RunArgs { max_clients: Some(0), ..default() }, "--max-clients");
        wrong(RunArgs { device_days: Some(1), ..default() }, "--device-days");
        wrong(RunArgs { expect_cluster: Some("samira".into()), ..default() }, "--expect-cluster");
        wrong(RunArgs { join_code_file: Some("x".into()), ..default() }, "--peers");
        wrong(RunArgs { admin_http: Some("9555".into()), ..default() }, "127.0.0.1:9555");
        let backups = || RunArgs { backup_dir: Some("x".into()), ..default() };
        wrong(RunArgs { backup_keep: Some(0), ..backups() }, "--backup-keep");
        wrong(RunArgs { backup_every: Some("0s".parse().unwrap()), ..backups() }, "--backup-every");
        wrong(RunArgs { backup_passphrase_file: Some("-".into()), ..backups() }, "every backup");
    }

    #[test]
    fn only_a_cluster_on_loopback_is_open_by_default() {
        let signup = |listen: &str, signup| {
            let args = RunArgs { listen: Some(listen.into()), signup, ..RunArgs::default() };
            Config::resolve(args).unwrap().initial_policy()[0].1
        };
        for listen in ["[::]:5555", "0.0.0.0:5555", "192.168.1.5:5555"] {
            assert_eq!(signup(listen, None), Signup::Invitation as u64);
            assert_eq!(signup(listen, Some(Signup::Open)), Signup::Open as u64);
        }
        for listen in ["127.0.0.1:5555", "[::1]:5555"] {
            assert_eq!(signup(listen, None), Signup::Open as u64);
        }
    }

    #[test]
    fn default_backups_are_beside_the_data_directory() {
        for data_dir in ["/srv/chat", "/srv/chat/", "/srv/chat/."] {
            assert_eq!(default_backup_dir(Path::new(data_dir)), Some("/srv/chat-backups".into()));
        }
    }

    #[test]
    fn join_code_needs_peers_and_a_single_source() {
        let code =
            JoinCode::generate(node_consensus::trust::fingerprint::Pin([1; 16]), node_base::env::Entropy::system())
                .unwrap();
        let args = || RunArgs { join_code: Some(code.to_string()), ..RunArgs::default() };
        let refused = |args| Config::resolve(args).unwrap_err();
        assert_matches!(refused(args()), ConfigError::CodeWithoutPeers);
        let peers = Some(vec!["a:1".to_owned()]);
        let both = RunArgs { peers: peers.clone(), join_code_file: Some("x".into()), ..args() };
        assert_matches!(refused(both), ConfigError::TwoCodes);
        let config = Config::resolve(RunArgs { peers: peers.clone(), ..args() }).unwrap();
        assert_eq!(config.join_code.unwrap().code().unwrap(), code);
        // A file is read when it is needed, and not before.
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let named = RunArgs { peers, join_code_file: Some(file.path().to_owned()), ..RunArgs::default() };
        let source = Config::resolve(named).unwrap().join_code.unwrap();
        assert_matches!(source.code(), Err(ConfigError::CodeInFile { .. }));
        writeln!(file, " {code}").unwrap();
        assert_eq!(source.code().unwrap(), code);
        drop(file);
        assert_matches!(source.code(), Err(ConfigError::CodeFile { .. }));
    }

    #[test]
    fn cluster_id_is_case_insensitive() {
        let config = with_file("expect_cluster = '0123456789ABCDEF'", RunArgs::default()).unwrap();
        assert_eq!(config.expect_cluster.as_deref(), Some("0123456789abcdef"));
    }
}
