//! Startup as a member: bootstrap a new cluster, join an existing one, or restart.
//!
//! * `declarative`: a node without data, with a cluster secret. It asks the other servers through `peers`.
//! * [`rejoin`]: a node whose databases are lost.
//! * [`replaced`]: a node whose machine has replaced it while its disk was not mounted.
//! * `old_servers`: a node that was restored or recovered.
//! * [`lost`]: the files that a rejoin has set aside.
//! * [`second_cluster`]: a node that has created a cluster in place of its own.

mod declarative;
pub mod lost;
mod old_servers;
mod peers;
pub mod rejoin;
pub mod replaced;
pub mod second_cluster;

use std::fmt::Display;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

use node_base::env::Entropy;
use node_base::limits::LOSSES_MAX;
use node_base::program::NODE;
use node_base::trace_hooks::{self, Step};
use node_consensus::cluster::addresses::{address_now, joiner_address, own_address};
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError, Names};
use node_consensus::cluster::takes_place_of;
use node_consensus::quic::join_client::{JoinError, ask_to_join};
use node_consensus::quic::probe;
use node_consensus::trust::WRONG_SERVER;
use node_consensus::trust::fingerprint::{Fingerprint, Pin};
use node_consensus::trust::join_code::JoinCode;
use rustls::pki_types::CertificateDer;
use wire::replication::entry::Member;
use wire::replication::join::{JoinRefusal, JoinReply, JoinRequest, KnownPeers};

use crate::backup::passphrase::file::PassphraseFile;
use crate::backup::weak_passphrase;
use crate::config::error::ConfigError;
use crate::config::resolved::{CodeSource, Config, DATA_DIR_DEFAULT};
use crate::os::mounts::{self, MissingMount};
use crate::os::terminal::shell_word;
use crate::web_identity;
use peers::{Retry, is_own_address, may_be_outdated};

/// Interval between rounds of join requests.
const JOIN_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Reasons why this node cannot become a member.
#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// `--peers` was given without a join code, and the data directory holds no member.
    #[error(
        "this server is not a member of a cluster yet, and --peers needs a --join-code for that: run `{NODE} join-code` \
         on a server of the cluster. Or give all servers the same --cluster-secret-file, and to create a new cluster also \
         --bootstrap-expect"
    )]
    NoCode,
    /// The join code cannot be read.
    #[error(transparent)]
    Code(#[from] ConfigError),
    /// The joining node cannot answer the cluster's probe on its own port.
    #[error("cannot answer the cluster: {0}")]
    ProbeResponder(#[from] std::io::Error),
    /// The directory holds no member, and `--expect-cluster` names a cluster.
    #[error(
        "{directory} holds no server, and --expect-cluster says that it belongs to cluster {expected}: no cluster was created. \
         Check that the right disk is mounted and the right --data-dir is given. If the disk is lost: run `{NODE} join-code` on \
         a server of that cluster and start here with --peers and --join-code, as it prints them. To bootstrap a new cluster, \
         start without --expect-cluster",
        directory = .directory.display()
    )]
    WouldBootstrap {
        /// Id of the cluster that the operator expects.
        expected: String,
        /// The data directory.
        directory: PathBuf,
    },
    /// The directory holds no member, and the node may not bootstrap a cluster by itself.
    #[error(
        "{directory} holds no server, and --bootstrap is false: no cluster was created. If this server had data, \
         check that its disk is mounted. If the data is lost, join with the command that `{NODE} join-code` prints on \
         another server, or use `{NODE} restore` if none is left. For the first server of a new cluster, run `{NODE} \
         setup`, or `{NODE} init` with the same --config and --data-dir",
        directory = .directory.display()
    )]
    BootstrapOff {
        /// The data directory.
        directory: PathBuf,
    },
    /// The default directory holds no member, and that of another working directory does.
    #[error(
        "no cluster was created, because a server with this address has its data in another working directory: start it with \
         {}. If you do want a second cluster here, run `{NODE} init` first",
        choice_of_directories(.found)
    )]
    StartedElsewhere {
        /// The data directories of all such servers.
        found: Vec<PathBuf>,
    },
    /// A new cluster would get a backup passphrase that is easy to guess.
    #[error("no cluster was created, because of {}: {}", .file.display(), weak_passphrase::REFUSAL)]
    WeakPassphrase {
        /// The file with the passphrase.
        file: PathBuf,
    },
    /// The directory belongs to another cluster than `--expect-cluster` names.
    #[error(
        "{directory} belongs to cluster {found}, but --expect-cluster is {expected}: choose the right directory with \
         --data-dir, or start with --expect-cluster {found}",
        directory = .directory.display()
    )]
    OtherCluster {
        /// Id of the cluster that the operator expects.
        expected: String,
        /// Id of the cluster that the directory belongs to.
        found: String,
        /// The data directory.
        directory: PathBuf,
    },
    /// The directory belongs to a node that has not finished joining. Without `--peers` it would bootstrap a cluster.
    #[error(
        "{directory} belongs to a server that has not finished joining a cluster: no cluster was created. Start it again with \
         --peers and --join-code, as `{NODE} join-code` prints them on a server of that cluster. To bootstrap a new cluster on this \
         machine, choose another --data-dir",
        directory = .directory.display()
    )]
    HalfJoined {
        /// The data directory.
        directory: PathBuf,
    },
    /// The directory belongs to a member, and the join code is of another cluster.
    #[error(
        "{directory} belongs to cluster {found}, and the join code is of another cluster: nothing was changed. To join that one, \
         start with another --data-dir; if this directory was bootstrapped by mistake, move it away. To start the server that it \
         holds, leave --join-code out",
        directory = .directory.display()
    )]
    CodeOfAnother {
        /// Id of the cluster that the directory belongs to.
        found: String,
        /// The data directory.
        directory: PathBuf,
    },
    /// The cluster refused the joining node, with this explanation.
    #[error("the cluster refused to admit this server: {}", explain(.0))]
    Refused(JoinRefusal),
    /// The cluster refused a node that has lost its data and wants to rejoin.
    #[error("the cluster refuses it: {}", explain(.0))]
    RejoinRefused(JoinRefusal),
    /// The cluster does not know a node that has lost its data and wants to rejoin.
    #[error(
        "the cluster does not know this server any more: it was removed, or the others went on without it (`{NODE} \
         recover` or `{NODE} restore`). Move {} away, and join as a new server with the command that `{NODE} \
         join-code` prints there",
        .directory.display()
    )]
    Forgotten {
        /// The data directory.
        directory: PathBuf,
    },
    /// The node has lost its databases too often to rejoin automatically.
    #[error(
        "this server has lost its data {LOSSES_MAX} times, so it does not rejoin automatically: check its disk first. When nobody \
         needs the old files any more, delete the directories {}, and it rejoins at its next start", .lost.display()
    )]
    TooManyLosses {
        /// Pattern for the directories with the old files.
        lost: PathBuf,
    },
    /// This node was a member and was removed.
    #[error(transparent)]
    Removed(#[from] RemovedError),
    /// Joining failed permanently, so a retry would not help.
    #[error(transparent)]
    Join(#[from] JoinError),
}

fn choice_of_directories(found: &[PathBuf]) -> String {
    let flags = found.iter().map(|directory| format!("--data-dir {}", shell_word(&directory.display().to_string())));
    let advice =
        if found.len() > 1 { ", whichever was last in use; after a restore, that is the restored one" } else { "" };
    Vec::from_iter(flags).join(" or ") + advice
}

/// This node was removed from its cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "this server ({name}, id {node:016x}) was removed from cluster {cluster} on {by}, and has deleted its copy of the \
     CA key. Its data directory {directory} still holds the messages: move it away, and delete it when they are no \
     longer needed. To join as a new server, run `{NODE} join-code` on a server of the cluster, and run the printed \
     command here. With a cluster secret, just start this server with an empty directory",
    directory = .directory.display()
)]
pub struct RemovedError {
    /// Name of this node.
    pub name: String,
    /// Id of this node: names may repeat.
    pub node: u64,
    /// Name of the cluster that it was in.
    pub cluster: String,
    /// Name of the server on which an operator asked for the removal.
    pub by: String,
    /// Data directory of this node.
    pub directory: PathBuf,
}

impl RemovedError {
    /// Describes the removal of the node in this data directory. `by` is the server on which an operator asked for it.
    pub fn new(identity: &Identity, by: &str, data: &DataDir) -> Self {
        RemovedError {
            name: identity.name.clone(),
            node: identity.node,
            cluster: identity.cluster_name.clone(),
            by: by.to_owned(),
            directory: data.path().to_owned(),
        }
    }
}

/// Bootstrap and join progress that is shown to the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// A cluster was bootstrapped, possibly by mistake: an unmounted disk looks like an empty directory.
    Bootstrapped {
        /// Id of the new cluster.
        cluster_id: String,
        /// The data directory.
        directory: PathBuf,
    },
    /// This joining node takes the place of a member that is not reached.
    Replaces {
        /// Id of that member, hexadecimal.
        id: String,
        /// Name of that member.
        name: String,
        /// Address of that member.
        address: String,
    },
    /// The databases of this node are lost, and the automatic rejoin begins.
    Lost {
        /// Description of the damage, without advice.
        why: String,
    },
    /// The automatic rejoin is complete.
    Rejoined {
        /// Directory with the old files.
        lost_dir: PathBuf,
    },
    /// No server has decided yet whether this one may join.
    Joining {
        /// Answer or error of each peer, separated by semicolons.
        missing: String,
    },
    /// The node may not use its data directory yet.
    Waiting {
        /// The reason, and what the operator can do.
        reason: String,
    },
    /// The data directory held a member that this machine had replaced, and the node joins as a new member.
    SetAside {
        /// Directory with the old files.
        lost_dir: PathBuf,
    },
}

/// Waits while the file system of `directory` is not mounted. The node would otherwise take the empty mount point for a
/// lost disk, and replace itself or create a second cluster.
///
/// It also waits if the unmounted directory holds a server, because that was written at an earlier boot without the disk.
pub async fn wait_for_disk(directory: &Path, report: impl Fn(Progress)) {
    let mut retry = Retry::new(report);
    while let Some(MissingMount { point, listed_in }) = mounts::missing_above(directory) {
        let reason = format!(
            "the disk at {} is not mounted, and the data directory belongs on it. Mount it. If it is permanently lost, \
             remove it from {}",
            point.display(),
            listed_in.display()
        );
        retry.after(Progress::Waiting { reason }).await;
    }
}

/// Restarts as an existing member, joins a cluster, or bootstraps a new one.
///
/// `listen` is the listening address with its real port. `socket` is the UDP socket there, on which the cluster probes
/// a joining node. `report` receives the progress.
///
/// # Errors
/// See [`BootstrapError`]. Servers that cannot be reached are no error: the node goes on asking them.
pub async fn bootstrap_or_join(
    config: &Config,
    data: &DataDir,
    entropy: Entropy,
    listen: SocketAddr,
    socket: &UdpSocket,
    report: impl Fn(Progress),
) -> Result<Identity, BootstrapError> {
    let expected = config.expect_cluster.as_ref();
    if let Some(mut identity) = data.identity()? {
        if let Some(expected) = expected.filter(|id| **id != identity.cluster_id) {
            let expected = expected.clone();
            let found = identity.cluster_id;
            return Err(BootstrapError::OtherCluster { expected, found, directory: data.path().to_owned() });
        }
        if let Some(by) = &identity.removed_by {
            // The key is usually deleted when the node learns of its removal, but the process may have been stopped
            // before.
            data.erase_ca_keys()?;
            return Err(RemovedError::new(&identity, by, data).into());
        }
        if !config.trust_data {
            data.refuse_stale(&identity)?;
        } else if identity.stale.take().is_some() {
            data.keep(&identity)?;
        }
        data.finish_ca_rotation()?;
        // The code often stays in a service's unit file after the node has joined. One that cannot be read any more is
        // not needed.
        let code = config.join_code.as_ref().and_then(CodeSource::without_prompt);
        if let Some(code) = code
            && !data.knows_pin(&identity, code.pin)?
        {
            let found = identity.cluster_id;
            let directory = data.path().to_owned();
            return Err(BootstrapError::CodeOfAnother { found, directory });
        }
        if identity.recovered && !config.peers.is_empty() {
            let listed = old_servers::wait_until_gone(config, &identity, socket, entropy, &report).await?;
            if identity.restored_ms.is_some() && config.cluster_secret_file.is_some() {
                take_place_of_machine(&mut identity, config, listed, listen);
            }
        }
        if config.named && config.name != identity.name {
            let name = &identity.name;
            let given = &config.name;
            tracing::warn!(name, given, "--name is ignored: a server keeps the name it joined with");
        }
        let advertise = config.advertise.clone().or_else(|| identity.advertise.clone());
        let advertise =
            advertise.or_else(|| identity.restored_ms.and_then(|_| declarative::listed_name(config, listen)));
        let address = advertise.clone().unwrap_or_else(|| address_now(listen, &identity.address, &[]));
        if identity.recovered || (&address, &advertise) != (&identity.address, &identity.advertise) {
            identity.address = address;
            identity.advertise = advertise;
            identity.recovered = false;
            data.keep(&identity)?;
        }
        return Ok(identity);
    }
    if config.peers.is_empty() {
        if !config.bootstrap {
            return Err(BootstrapError::BootstrapOff { directory: data.path().to_owned() });
        }
        if config.first_run
            && config.data_dir == Path::new(DATA_DIR_DEFAULT)
            && let found = second_cluster::started_elsewhere(&address_of_first(config, listen))
            && !found.is_empty()
        {
            return Err(BootstrapError::StartedElsewhere { found });
        }
        return bootstrap(config, data, listen).inspect(|identity| report(bootstrapped(identity, data)));
    }
    if let (Some(secret_file), None) = (&config.cluster_secret_file, &config.join_code) {
        let mut identity =
            declarative::EmptyNode { config, secret_file, data, listen, socket }.start(entropy, report).await?;
        // An address of this machine is followed when it changes, unless an operator has chosen it.
        if config.advertise.is_none() && is_own_address(&identity.address, listen) {
            identity.advertise = None;
            data.keep(&identity)?;
        }
        return Ok(identity);
    }
    let source = config.join_code.clone().ok_or(BootstrapError::NoCode)?;
    // Reads on another thread: somebody may still have to type the code, and signals have to be handled meanwhile.
    let read = tokio::task::spawn_blocking(move || source.code());
    let joiner = JoiningNode {
        name: &config.name,
        named: config.named,
        advertise: config.advertise.as_ref(),
        peers: &config.peers,
        expect_cluster: expected.map(String::as_str),
        retries: true,
        code: &read.await.expect("reading does not panic")?,
    };
    join(&joiner, data, listen, socket, &report).await
}

/// Gives a restored server the name of this machine, and its address in `--peers` if that is `listed`. The backup may be
/// from another machine, which will join under its own name again.
fn take_place_of_machine(identity: &mut Identity, config: &Config, listed: Option<String>, listen: SocketAddr) {
    identity.name.clone_from(&config.name);
    if let Some(address) = listed {
        identity.advertise = (!is_own_address(&address, listen)).then(|| address.clone());
        identity.address = address;
    }
}

/// Logs a new cluster, and returns the notice for the operator.
fn bootstrapped(identity: &Identity, data: &DataDir) -> Progress {
    let cluster_id = identity.cluster_id.clone();
    let directory = data.path().to_owned();
    tracing::info!(cluster_id, directory = %directory.display(), "bootstrapped a new cluster");
    trace_hooks::emit(Step::Bootstrapped);
    Progress::Bootstrapped { cluster_id, directory }
}

/// Bootstraps a new cluster in a data directory that holds no server.
///
/// # Errors
/// The directory is of a server that was joining, the settings name another cluster, the backup passphrase
/// is weak, or a file cannot be written.
pub fn bootstrap(config: &Config, data: &DataDir, listen: SocketAddr) -> Result<Identity, BootstrapError> {
    if data.is_joining()? {
        return Err(BootstrapError::HalfJoined { directory: data.path().to_owned() });
    }
    if let Some(expected) = &config.expect_cluster {
        return Err(BootstrapError::WouldBootstrap { expected: expected.clone(), directory: data.path().to_owned() });
    }
    // A passphrase that cannot be read is left to the backups to report, because `node setup` creates it only later.
    if let Some(plan) = &config.backups
        && let Some(file) = PassphraseFile::new(plan.passphrase_file.clone(), data.path()).in_use()
        && weak_passphrase::is_in(&file)
    {
        return Err(BootstrapError::WeakPassphrase { file });
    }
    let address = address_of_first(config, listen);
    let advertise = config.advertise.clone();
    Ok(data.bootstrap(Names { node: &config.name, cluster: &config.cluster_name, address, advertise })?)
}

/// The address of the first server of a new cluster.
fn address_of_first(config: &Config, listen: SocketAddr) -> String {
    config.advertise.clone().unwrap_or_else(|| own_address(listen))
}

/// A node that wants to join a cluster.
pub(super) struct JoiningNode<'a> {
    pub(super) name: &'a str,
    /// Whether an operator chose the name.
    pub(super) named: bool,
    /// Address that an operator chose.
    pub(super) advertise: Option<&'a String>,
    /// Addresses of members to ask.
    pub(super) peers: &'a [String],
    pub(super) expect_cluster: Option<&'a str>,
    pub(super) code: &'a JoinCode,
    /// Whether to keep asking while no peer decides. Otherwise that is a [`JoinRefusal::Busy`].
    pub(super) retries: bool,
}

/// Joins a cluster, and stores the new identity in `data`.
pub(super) async fn join(
    joiner: &JoiningNode<'_>,
    data: &DataDir,
    listen: SocketAddr,
    socket: &UdpSocket,
    report: &impl Fn(Progress),
) -> Result<Identity, BootstrapError> {
    let &JoiningNode { name, named, advertise, code, .. } = joiner;
    let (node, csr) = data.prepare_to_join()?;
    let responder = probe::respond(socket, data.joiner_credentials()?, code.pin)?;
    let request = |local: IpAddr| {
        // The cluster can reach this node at the address from which the connection to it leaves. An operator's
        // `--advertise` and a single listening address go first.
        let address = advertise.cloned().or_else(|| joiner_address(listen, local))?;
        Some(JoinRequest {
            secret: code.secret.clone(),
            csr: csr.clone(),
            member: Member { id: node, address, name: name.to_owned() },
            named,
        })
    };
    let asked = ask_all(joiner, &request, report).await;
    responder.stop().await;
    let (reply, ca, known_peers) = asked?;
    match reply {
        JoinReply::Admitted { cluster_id, cluster_name, certificate, address, members, passphrase } => {
            let me = Member { id: node, address: address.clone(), name: name.to_owned() };
            // Of several members with this node's name, only the leader knows which one is replaced.
            let has_unique_name = members.iter().filter(|old| old.name == name && old.id != node).count() == 1;
            for old in members.into_iter().filter(|old| takes_place_of(&me, named && has_unique_name, old)) {
                report(Progress::Replaces { id: format!("{:016x}", old.id), name: old.name, address: old.address });
            }
            // The code may carry the pin of a CA that has been replaced.
            let is_former = Pin::of_certificate(&ca) != Some(code.pin);
            let former_pins = if is_former { vec![code.pin.to_string()] } else { Vec::new() };
            let identity = Identity {
                node,
                name: name.to_owned(),
                cluster_id,
                cluster_name,
                address,
                advertise: advertise.cloned(),
                former_pins,
                refuses_weak_passphrase: !passphrase.as_deref().is_some_and(weak_passphrase::is_weak),
                known_peers: known_peers.keys.into_iter().map(|(node, key)| (node, Fingerprint(key))).collect(),
                ..Identity::default()
            };
            data.save_cross_signatures(known_peers.cross_signature.into_iter().collect())?;
            passphrase.map(|passphrase| data.save_passphrase(&passphrase)).transpose()?;
            data.admitted(&identity, &ca, &CertificateDer::from(certificate))?;
            Ok(identity)
        }
        JoinReply::Refused(refusal) => Err(BootstrapError::Refused(refusal)),
    }
}

/// Asks the peers round-robin until one admits or refuses this node.
async fn ask_all(
    joiner: &JoiningNode<'_>,
    request: &impl Fn(IpAddr) -> Option<JoinRequest>,
    report: &impl Fn(Progress),
) -> Result<(JoinReply, CertificateDer<'static>, KnownPeers), BootstrapError> {
    let mut retry = Retry::new(report);
    loop {
        let mut waiting = Vec::new();
        for peer in joiner.peers {
            match ask_to_join(peer, joiner.code.pin, joiner.expect_cluster, request).await {
                Ok((JoinReply::Refused(JoinRefusal::Busy { reason }), ..)) => waiting.push(format!("{peer}: {reason}")),
                Ok(decided) => return Ok(decided),
                Err(JoinError::Unreachable(error)) => waiting.push(about(peer, &error)),
                Err(error) => return Err(error.into()),
            }
        }
        let missing = waiting.join("; ");
        if !joiner.retries {
            return Err(BootstrapError::Refused(JoinRefusal::Busy { reason: missing }));
        }
        for peer in moved_members(joiner).await {
            // Anybody on the network can claim the cluster's name, so an error there means nothing.
            match ask_to_join(&peer.to_string(), joiner.code.pin, joiner.expect_cluster, request).await {
                Ok((JoinReply::Refused(JoinRefusal::Busy { .. }), ..)) | Err(_) => {}
                Ok(decided) => return Ok(decided),
            }
        }
        retry.after(Progress::Joining { missing }).await;
    }
}

/// Searches the local network for the members of the expected cluster, whose addresses a new router may have changed.
async fn moved_members(joiner: &JoiningNode<'_>) -> Vec<SocketAddr> {
    let Some(cluster_id) = joiner.expect_cluster.filter(|_| may_be_outdated(joiner.peers)) else { return Vec::new() };
    let name = web_identity::local_name(cluster_id);
    tokio::task::spawn_blocking(move || lan_discovery::find(&name)).await.unwrap_or_default()
}

/// Names the peer in an error, which may quote that peer.
fn about(peer: &str, error: &dyn Display) -> String {
    let error = error.to_string().replace(char::is_control, " ");
    // An error about a literal address begins with that address already.
    if error.starts_with(&format!("{peer}: ")) { error } else { format!("{peer}: {error}") }
}

fn explain(refusal: &JoinRefusal) -> String {
    match refusal {
        JoinRefusal::CodeUnknown => {
            format!("unknown join code; run `{NODE} join-code` there for a new one")
        }
        JoinRefusal::CodeExpired => format!("this join code has expired; run `{NODE} join-code` there for a new one"),
        JoinRefusal::CodeUsed => {
            format!("this join code was used by another server already; run `{NODE} join-code` there for a new one")
        }
        JoinRefusal::BadRequest => "the request is malformed; check that both servers run the same release".to_owned(),
        JoinRefusal::Busy { reason } => reason.clone(),
        JoinRefusal::Removed => {
            "this server was removed from the cluster; delete its data directory to join as a new one".to_owned()
        }
        JoinRefusal::Taken { name, address } => format!(
            "a server called {name} at {address} is running; choose another --name or --listen, or stop it first; the \
             join code is still valid"
        ),
        JoinRefusal::Unreached { address, reason } if reason.contains(WRONG_SERVER) => format!(
            "{address} leads to another server: restart with --advertise HOST:PORT, the address at which other \
             machines reach this one; the join code is still valid"
        ),
        JoinRefusal::Unreached { address, reason } => {
            let port = address.rsplit(':').next().unwrap_or_default();
            format!(
                "the cluster cannot reach this server at {address} {reason}. Check firewalls and NAT: open port \
                 {port} for UDP (servers) and TCP (clients), or restart with --advertise HOST:PORT; the join code is \
                 still valid"
            )
        }
        JoinRefusal::OneWay { name, address, reason } => format!(
            "cannot reach the leader {name} at {address} over UDP ({reason}): check its firewall, or start {name} \
             with an --advertise HOST:PORT that all servers can reach; the join code is still valid"
        ),
    }
}
