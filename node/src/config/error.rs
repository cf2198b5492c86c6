//! Errors in the configuration. Each message names the setting and suggests a valid value.

use std::io;
use std::path::PathBuf;

use node_base::program::NODE;
use node_consensus::trust::join_code::CodeError;
use wire::names::NameError;
use wire::v2::admin::Setting;

/// Reasons why the value of one command-line option is malformed. clap prints the message after the option and its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ValueError {
    #[error("1 to 64 letters, digits, dots, dashes and underscores are allowed")]
    ServerName,
    #[error("expected a URL that begins with https://")]
    HttpsUrl,
    #[error("expected an address like it@example.org")]
    Email,
    /// The contact address for Web Push has no domain, or a domain such as `.local` that cannot exist on the internet.
    #[error("Apple accepts only an address with a public domain")]
    PrivateContact,
    /// The name of the directory or provider for the login page breaks the rules for display names.
    #[error("it {0}")]
    SourceName(NameError),
    #[error("expected CLAIM=VALUE")]
    RequiredClaim,
}

/// Errors in the configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// clap rejected the arguments or environment variables when they were parsed again for a reload.
    #[error("{0}")]
    Arguments(clap::Error),
    /// The configuration file cannot be read.
    #[error("cannot read the configuration file {path}: {source}; check --config and SAMIRA_CONFIG")]
    Unreadable {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The configuration file is not valid TOML, or has an unknown key or an invalid value.
    #[error("invalid configuration file {path}: {reason}")]
    Malformed {
        /// Path of the file.
        path: PathBuf,
        /// Position and reason, as the TOML parser reports them.
        reason: String,
    },
    /// `--listen` is not an address with a port.
    #[error("--listen {value:?} is not an address to listen on; give ADDR:PORT, for example 0.0.0.0:5555 or [::]:5555")]
    Listen {
        /// Value as given.
        value: String,
    },
    /// `--peers` or `--advertise` is not `HOST:PORT`, or the address is that of no machine.
    #[error("{flag} {value:?} is not HOST:PORT; put an IPv6 address in brackets, like [fd00::1]:5555")]
    Address {
        /// Flag with the wrong value.
        flag: &'static str,
        /// Value as given.
        value: String,
    },
    /// `--advertise` is a link-local address, which servers on other links cannot reach.
    #[error(
        "--advertise {value:?} is link-local, so servers on other links cannot reach it; give \
         another of its addresses, or a name"
    )]
    LinkLocal {
        /// Value as given.
        value: String,
    },
    /// The name of the server or of the cluster is too long, empty, or has a character that is not allowed.
    #[error("{flag} {value:?}: 1 to 64 letters, digits, dots, dashes and underscores are allowed")]
    Name {
        /// Flag with the wrong value.
        flag: &'static str,
        /// Value as given.
        value: String,
    },
    /// The cluster secret is unreadable or weak.
    #[error(transparent)]
    ClusterSecret(io::Error),
    /// `--bootstrap-expect` was given without a cluster secret.
    #[error(
        "--bootstrap-expect needs --cluster-secret-file; create it with `openssl rand -hex 32`, and copy it to every server"
    )]
    NoClusterSecret,
    /// `--bootstrap-expect` is not the number of `--peers`, or less than 2.
    #[error(
        "--bootstrap-expect is {expected}, but --peers lists {listed}; list every server once, including this one. A single \
         server needs neither flag"
    )]
    PeerCount {
        /// Value as given.
        expected: usize,
        /// Number of different addresses.
        listed: usize,
    },
    /// The join code on the command line is wrong.
    #[error("--join-code: {0}")]
    Code(#[from] CodeError),
    /// There is a join code, but no server to join.
    #[error(
        "--join-code and --join-code-file need --peers HOST:PORT, a server of the cluster to join: without it this server \
         would bootstrap a cluster of its own"
    )]
    CodeWithoutPeers,
    /// The join code and a file with a join code are both given.
    #[error("give --join-code or --join-code-file, not both")]
    TwoCodes,
    /// The file with the join code cannot be read.
    #[error("--join-code-file {path}: {source}")]
    CodeFile {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The file with the join code holds no valid one.
    #[error("--join-code-file {path}: {source}")]
    CodeInFile {
        /// Path of the file.
        path: PathBuf,
        /// Fault in the content of the file.
        source: CodeError,
    },
    /// `--expect-cluster` is not a cluster id.
    #[error("--expect-cluster {value:?} is not a cluster id: give the 16 digits that `{NODE} status` shows")]
    Cluster {
        /// Value as given.
        value: String,
    },
    /// A first value of the policy is out of range.
    #[error("--{} must be {}", .0.name(), .0.accepted())]
    Policy(Setting),
    /// `--backup-every` or `--backup-keep` is 0.
    #[error("--backup-every must be at least 1s and --backup-keep at least 1; --backup-dir off makes no backups")]
    NoBackups,
    /// `--backup-passphrase-file` is standard input, which can be read only once.
    #[error("--backup-passphrase-file must name a file, because it is read for every backup")]
    PassphraseTyped,
    /// `--admin-http` is no address.
    #[error("--admin-http {value:?} is not an IP address with a port, like 127.0.0.1:9555")]
    Monitoring {
        /// Value as given.
        value: String,
    },
    /// A file with a token or a password cannot be read, or that is too short.
    #[error("{flag} {path}: {source}")]
    Token {
        /// The setting.
        flag: &'static str,
        /// Path of the file.
        path: PathBuf,
        /// Error of the system, or the fault in the content.
        source: io::Error,
    },
    /// The system service could not see a file or directory that the configuration names.
    #[error(
        "the service cannot see {path}, nor anything else in /home, /root and /tmp: move it, such as to /etc/samira"
    )]
    Hidden {
        /// Path of the file or directory.
        path: PathBuf,
    },
    /// `--web-url` is not a base URL.
    #[error("--web-url {value:?} is not a URL without a path, like https://chat.example.org:5555")]
    WebUrl {
        /// Value as given.
        value: String,
    },
    /// A `--web-name` is not a DNS name.
    #[error("--web-name {value:?} is not a DNS name with a dot, like chat.example.org")]
    WebName {
        /// Value as given.
        value: String,
    },
    /// The web CA would get too many constraints.
    #[error("--web-name and --web-network take at most {max} values each")]
    WebConstraints {
        /// Most values of each.
        max: usize,
    },
    /// The operator's certificate lacks one of its settings.
    #[error("--web-cert and --web-key need each other, and --web-url or --web-name with a name of the certificate")]
    WebCertificate,
    /// `--max-clients` is 0, so that nobody could connect.
    #[error("--max-clients must be at least 1")]
    NoClients,
    /// A value of `--web-proxy` is malformed.
    #[error("--web-proxy {value:?} is not an IP address or a network, like 127.0.0.1 or 172.16.0.0/12")]
    WebProxy {
        /// Value as given.
        value: String,
    },
    /// An `--outbound-*` setting is wrong.
    #[error("{0}")]
    Outbound(crate::network::outbound::SettingsError),
}
