//! `node setup`: from a blank machine to a voting server under systemd.
//!
//! This process creates or joins the cluster itself, before it installs anything. So a wrong link or a failed check leaves the
//! machine as it was, and the service never needs a join code. Every later step is idempotent.

use std::collections::BTreeSet;
use std::error::Error;
use std::fmt::Display;
use std::io::Write as _;
use std::net::ToSocketAddrs as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io, thread};

use admin_cli::{Link, qr};
use node_base::causes::causes;
use node_base::env::{Clock, Entropy, utc};
use node_base::host::url_host;
use node_base::program;
use node_base::program::NODE;
use node_consensus::cluster::export::identity;
use node_consensus::cluster::identity::{IDENTITY, Identity};
use node_consensus::cluster::passphrase;
use node_consensus::files::census::Census;
use node_consensus::trust::join_code::JoinLink;
use serde::{Deserialize, Serialize};
use wire::v2::admin::Setting;
use wire::v2::file::Size;

use super::admin::{self, NewCode, Readiness, Request, Status};
use super::notice::Notice;
use super::{banner, doctor, manual, push, report, web};
use crate::backup::{chown_to_directory_owner, open_data_dir, weak_passphrase};
use crate::bootstrap::bootstrap_or_join;
use crate::config::args::{RunArgs, SetupArgs};
use crate::config::push_command::contact;
use crate::config::resolved::{CodeSource, Config};
use crate::config::web_command::{AcmeCommand, WebCommand};
use crate::network::listen::{self, Bound};
use crate::network::remote;
use crate::os::disk_encryption::{self, Encryption};
use crate::os::service::{self, BACKUP_DIR, CONFIG, DATA_DIR};
use crate::os::terminal;
use crate::push::{Change, PushStatus, WebPush};
use crate::service::admin::protocol::Action;
use crate::web_identity::WebStatus;

/// Fsync latency at which a disk is refused. An election takes two, and people would wait a second for each message.
const FSYNC_MAX: Duration = Duration::from_millis(500);

/// Difference from the cluster's clock at which a machine is refused. `node status` warns about a smaller one.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// How long the cluster may take to admit this server, and then how long the server may make no progress.
const TIMEOUT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Interval between two lines about the files that are copied.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Seconds for which the link for the next machine is valid: enough to install that machine.
const JOIN_LINK_VALID_S: u64 = 2 * 60 * 60;

/// Seconds for which the link for the first administrator is valid.
const ADMIN_LINK_VALID_S: u64 = 7 * 24 * 60 * 60;

/// `web_listen` of a public server.
const WEB_LISTEN: [&str; 2] = ["[::]:443", "[::]:80"];

type Failure = Box<dyn Error>;

/// A join that has timed out. The cluster may have admitted the server, so the state of the attempt is kept for a retry.
#[derive(Debug, thiserror::Error)]
#[error(
    "the cluster has not answered. Let UDP through the firewalls of both machines, on the same port as TCP, and run this \
     line again"
)]
struct NoAnswer;

/// Result of `node setup`.
#[derive(Serialize, Deserialize)]
pub struct Ready {
    /// Name of this server.
    pub name: String,
    /// Address at which others reach it.
    pub address: String,
    /// Id of its cluster.
    pub cluster_id: String,
    /// Number of servers that vote.
    pub voters: usize,
    /// The code for the next machine, while there are too few servers to survive a failure.
    pub next: Option<NewCode>,
    /// URL and certificate for browsers.
    pub web: WebStatus,
    /// Why a public server lacks its certificate or its ports. Everything else is set up.
    pub web_error: Option<String>,
    /// Whether the cluster has no administrator.
    pub needs_administrator: bool,
    /// The link that creates the first one. A joining server makes none, because that would replace the first server's.
    pub admin_link: Option<String>,
    /// The passphrase of the backups, if this run has created it.
    pub recovery_passphrase: Option<String>,
    /// The file with that passphrase.
    pub passphrase_file: PathBuf,
}

/// Runs `node setup`, and prints its progress on standard error.
///
/// # Errors
/// A check fails, the cluster refuses this server, or the service does not start. The text says whether anything has changed.
pub fn run(args: &SetupArgs) -> Result<Ready, Failure> {
    let unchanged = |error: Failure| format!("nothing was changed: {}", causes(&*error));
    require_system().map_err(|text| unchanged(text.into()))?;
    let config = resolve(args).map_err(unchanged)?;
    if let Some(domain) = &args.domain {
        check_domain(domain, &config).map_err(unchanged)?;
    }
    let is_member = config.data_dir.join(IDENTITY).exists();
    if let Some(name) = new_web_name(args, &config) {
        let too_late = format!(
            "the cluster has its web root already. Set `web_name` in {CONFIG}, restart, and run `{NODE} web rotate`"
        );
        if is_member { Err(too_late.into()) } else { check_resolves(name) }.map_err(unchanged)?;
    }
    let identity = match is_member {
        true => existing(&config, args.join.as_ref()),
        false => check_machine(&config, args.join.as_ref()).and_then(|bound| become_member(&config, bound)),
    };
    let identity = identity.map_err(|error| if error.is::<NoAnswer>() { error } else { unchanged(error).into() })?;

    report_encryption(&config.data_dir);

    let configured = config.backups.as_ref().and_then(|plan| plan.passphrase_file.clone());
    let passphrase_file = configured.unwrap_or_else(|| config.data_dir.join(passphrase::FILE));
    let is_missing = passphrase_file.starts_with(DATA_DIR) && !passphrase_file.exists();
    let recovery_passphrase = is_missing.then(|| create_passphrase(&passphrase_file)).transpose()?;
    if weak_passphrase::is_in(&passphrase_file) {
        terminal::complain(format_args!("warning: {}", weak_passphrase::WARNING));
    }
    let configure = |is_public| write_config(args, &config, &identity, &passphrase_file, is_public);
    let has_changed = configure(args.domain.is_some())? || is_missing;
    fs::DirBuilder::new().recursive(true).mode(0o700).create(BACKUP_DIR)?;
    service::install()?;
    service::start(has_changed)?;
    done(format_args!("the service `samira` runs with {CONFIG}, and starts at boot"));
    let status = wait_until_ready()?;

    let ask = Path::new(DATA_DIR);
    let mut web_error = None;
    if let Some(domain) = &args.domain {
        // Only once, so that running this again does not undo `push off`.
        if push::run(ask, None)?.settings.vapid.is_empty()
            && let Ok(contact) = contact(&args.contact.clone().unwrap_or_else(|| format!("https://{domain}")))
        {
            let change = Some(Change::Web(Some(WebPush { contact, allowed: Vec::new() })));
            admin::ask::<PushStatus>(ask, &Request::Push { change })?;
            done("locked phones get notifications, through their vendor's push service");
        }
        let SetupArgs { domain: name, acme_directory: directory, contact, .. } = args.clone();
        match web::run(ask, WebCommand::Acme(AcmeCommand::Enable { agree_tos: true, name, directory, contact }), false)
        {
            Ok(web) => done(format_args!("the certificate is {}", web::certificate(&web))),
            // The recovery passphrase must still be printed.
            Err(error) => web_error = Some(causes(&*error)),
        }
    } else if args.join.is_some()
        && config.web.listen.is_empty()
        && admin::ask::<WebStatus>(ask, &Request::Web)?.acme.is_some()
    {
        // A server learns only as a member that its cluster is public.
        web_error = check_web_ports().err().map(|error| causes(&*error));
        service::start(configure(web_error.is_none())?)?;
        wait_until_ready()?;
    }
    let set_up = || admin::ask::<Link>(ask, &Request::Manage(Action::SetUp { valid_s: ADMIN_LINK_VALID_S }));
    let join_code = || admin::ask(ask, &Request::JoinCode { valid_s: Some(JOIN_LINK_VALID_S) });
    Ok(Ready {
        admin_link: (status.needs_administrator && (identity.bootstrapped || config.peers.is_empty()))
            .then(set_up)
            .transpose()?
            .map(|new| new.link),
        next: (status.quorum.voters < 3 && !config.bootstrap_with_peers).then(join_code).transpose()?,
        web: admin::ask(ask, &Request::Web)?,
        web_error,
        recovery_passphrase,
        passphrase_file,
        name: status.name,
        address: status.address,
        cluster_id: status.cluster_id,
        voters: status.quorum.voters,
        needs_administrator: status.needs_administrator,
    })
}

fn done(text: impl Display) {
    terminal::print_error(format_args!("ok  {text}"));
}

/// Prints whether the data directory is encrypted. Setup goes on either way, because not every site needs encryption.
fn report_encryption(data: &Path) {
    let encryption = disk_encryption::of_directory(data);
    let text = doctor::describe_encryption(encryption);
    match encryption {
        Encryption::DmCrypt => done(text),
        Encryption::Unknown | Encryption::NoDmCrypt => terminal::print_error(format_args!("advice: {text}")),
    }
}

fn require_system() -> Result<(), &'static str> {
    let path = std::env::current_exe().unwrap_or_default();
    let is_installed = ["/usr/bin", "/usr/local/bin"].iter().any(|bin| path.starts_with(bin));
    if !program::is_packaged() || !is_installed {
        return Err(
            "the service runs this program as /usr/local/bin/samira-node. Copy it there, or install the package",
        );
    }
    if !rustix::process::geteuid().is_root() {
        return Err("this needs root: run it with `sudo`");
    }
    if !service::has_systemd() {
        return Err(
            "this machine does not run systemd. Start the server by hand, as docs/operations/install.md describes",
        );
    }
    Ok(())
}

/// The settings of the existing configuration file, with those of the command line.
fn resolve(args: &SetupArgs) -> Result<Config, Failure> {
    let mut config = Config::resolve(RunArgs {
        config: Some(PathBuf::from(CONFIG)).filter(|path| path.exists()),
        data_dir: Some(DATA_DIR.into()),
        name: args.name.clone(),
        cluster_name: args.cluster_name.clone(),
        listen: args.listen.clone(),
        advertise: args.advertise.clone(),
        peers: args.join.as_ref().map(|link| vec![link.peer.clone()]),
        bootstrap: Some(true),
        ..RunArgs::default()
    })?;
    if let Some(link) = &args.join {
        // The code has the pin of its cluster.
        config.join_code = Some(CodeSource::Given(link.code.clone()));
        config.expect_cluster = None;
    }
    Ok(config)
}

/// The server that this machine has already. A `link` must be of its cluster.
fn existing(config: &Config, link: Option<&JoinLink>) -> Result<Identity, Failure> {
    let own = identity(Path::new(DATA_DIR))?;
    if let Some(expected) = config.expect_cluster.as_ref().filter(|expected| **expected != own.cluster_id) {
        return Err(format!(
            "{DATA_DIR} holds the cluster {}, but {CONFIG} expects {expected}. Mount the right disk, or delete the line \
             `expect_cluster` there",
            own.cluster_id
        )
        .into());
    }
    if let Some(link) = link
        && remote::ask(&link.peer)?.cluster_id != own.cluster_id
    {
        return Err(format!(
            "this machine is a server of another cluster already. If that was a mistake, move its data away and try again:\n  \
             sudo systemctl stop samira && sudo mv {DATA_DIR} {DATA_DIR}.old"
        )
        .into());
    }
    done(format_args!("this machine is the server {} of cluster {} already", own.name, own.cluster_name));
    Ok(own)
}

/// Checks what a certificate needs, because a CA allows only a few failures an hour.
fn check_domain(domain: &str, config: &Config) -> Result<(), Failure> {
    check_resolves(domain)?;
    if config.web.listen.is_empty() { check_web_ports() } else { Ok(()) }
}

/// `--web-name`, unless the configuration file has it.
fn new_web_name<'a>(args: &'a SetupArgs, config: &Config) -> Option<&'a String> {
    args.web_name.as_ref().filter(|name| !config.web.names.contains(name))
}

fn check_resolves(name: &str) -> Result<(), Failure> {
    let unknown = |_| format!("{name} does not resolve. Point its DNS record at this machine, and try again");
    let found = BTreeSet::from_iter((name, 0).to_socket_addrs().map_err(unknown)?.map(|at| at.ip().to_string()));
    done(format_args!("{name} resolves to {}", Vec::from_iter(found).join(", ")));
    Ok(())
}

fn check_web_ports() -> Result<(), Failure> {
    listen::bind_web(&WEB_LISTEN.map(|address| address.parse().expect("the constants are addresses")))?;
    done("ports 443 and 80 are free");
    Ok(())
}

/// Checks the ports, the disk and the clock, and returns the bound sockets.
fn check_machine(config: &Config, link: Option<&JoinLink>) -> Result<Bound, Failure> {
    if let Some(id) = config.expect_cluster.as_ref().filter(|_| config.cluster_secret_file.is_none()) {
        return Err(format!(
            "{CONFIG} belongs to the cluster {id}, but {DATA_DIR} holds no server. Mount its disk, or join again with \
             the command that `{NODE} join-code` prints on another server. To create a new cluster instead, delete \
             {CONFIG} first"
        )
        .into());
    }
    let bound = listen::bind(config.listen)?;
    done(format_args!("port {} is free for TCP and UDP", bound.address.port()));
    let disk = config.data_dir.ancestors().find(|path| path.exists()).unwrap_or(&config.data_dir);
    for checked in doctor::free_space(disk).into_iter().chain([doctor::fsync(disk, FSYNC_MAX)]) {
        done(checked?);
    }
    Clock::system().warning().map_or(Ok(()), Err)?;
    if let Some(JoinLink { peer, .. }) = link {
        let advice =
            |error| format!("{}. Check that it runs, and that its firewall lets TCP and UDP through", causes(&error));
        let skew = Duration::from_millis(remote::ask(peer).map_err(advice)?.clock_ahead_ms.unsigned_abs());
        if skew > CLOCK_SKEW_MAX {
            let seconds = skew.as_secs();
            return Err(format!(
                "the clocks here and at {peer} differ by {seconds} s. Set the wrong one with `timedatectl`"
            )
            .into());
        }
    }
    done(format_args!("the clock says {}", utc(Clock::system().unix_ms()).format("%F %R UTC")));
    Ok(bound)
}

/// Creates or joins the cluster. If that is refused, removes what it has put into the data directory.
fn become_member(config: &Config, bound: Bound) -> Result<Identity, Failure> {
    let list =
        || fs::read_dir(DATA_DIR).map(|entries| BTreeSet::from_iter(entries.flatten().map(|entry| entry.path())));
    let before = list();
    let data = open_data_dir(&config.data_dir)?;
    let is_joining = !config.peers.is_empty();
    let report = |progress| {
        if is_joining {
            terminal::print_error(Notice::Progress(progress).text().trim_end());
        }
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let joined = bootstrap_or_join(config, &data, Entropy::system(), bound.address, &bound.udp, report);
    // Declared peers may not be installed yet.
    let timeout = if config.bootstrap_with_peers { Duration::MAX } else { TIMEOUT };
    let error: Failure = match runtime.block_on(async { tokio::time::timeout(timeout, joined).await }) {
        Ok(Ok(identity)) => {
            chown_to_directory_owner(data.path())?;
            let verb = if identity.bootstrapped { "created" } else { "joined" };
            done(format_args!("{verb} the cluster {} as the server {}", identity.cluster_name, identity.name));
            return Ok(identity);
        }
        Ok(Err(error)) => error.into(),
        Err(_) => return Err(NoAnswer.into()),
    };
    // What stays does no harm, so errors are ignored.
    match (before, list()) {
        (Ok(before), Ok(after)) => after.difference(&before).for_each(|path| drop(fs::remove_file(path))),
        (Err(missing), _) if missing.kind() == io::ErrorKind::NotFound => drop(fs::remove_dir_all(DATA_DIR)),
        _ => {}
    }
    Err(error)
}

fn create_passphrase(file: &Path) -> Result<String, Failure> {
    let new = passphrase::generate(Entropy::system())?;
    write_file(file, &format!("{new}\n"), 0o077)?;
    chown_to_directory_owner(Path::new(DATA_DIR))?;
    Ok(new)
}

/// Writes the configuration file, or changes the lines of an existing one. Returns whether it has changed.
fn write_config(
    args: &SetupArgs,
    config: &Config,
    identity: &Identity,
    passphrase_file: &Path,
    is_public: bool,
) -> io::Result<bool> {
    let old = match fs::read_to_string(CONFIG) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        read => Some(read?),
    };
    let backup_dir = config.backups.as_ref().is_some_and(|plan| plan.is_default).then_some(BACKUP_DIR);
    // It only seeds the policy of a new cluster.
    let signup =
        (args.join.is_none() && config.expect_cluster.is_none() && config.policy.contains(&(Setting::Signup, None)))
            .then_some("invitation");
    let settings = [
        ("expect_cluster", Some(&*identity.cluster_id)),
        ("backup_dir", backup_dir),
        ("signup", signup),
        ("backup_passphrase_file", passphrase_file.to_str()),
        ("name", args.name.as_deref()),
        ("listen", args.listen.as_deref()),
        ("advertise", args.advertise.as_deref()),
    ];
    let given = settings.into_iter().filter_map(|(key, value)| Some((key, format!("{:?}", value?))));
    let given = given.chain(new_web_name(args, config).map(|name| ("web_name", format!("[{name:?}]"))));
    let public = [("web_listen", format!("{WEB_LISTEN:?}")), ("web_mdns", "false".into())];
    let given = given.chain(public.into_iter().filter(|_| is_public && config.web.listen.is_empty()));
    let new =
        given.fold(old.clone().unwrap_or_else(manual::example), |text, (key, value)| with_setting(&text, key, &value));
    if old.as_ref() == Some(&new) {
        return Ok(false);
    }
    write_file(Path::new(CONFIG), &new, 0o022).map(|()| true)
}

/// Replaces a file atomically and durably. `umask` applies in place of root's.
fn write_file(path: &Path, text: &str, umask: rustix::fs::RawMode) -> io::Result<()> {
    let umask = rustix::process::umask(rustix::fs::Mode::from_raw_mode(umask));
    let directory = path.parent().unwrap_or(path);
    let temporary = path.with_added_extension("new");
    // `create_new` follows no link that the service's user may have put there.
    let _ = fs::remove_file(&temporary);
    let created = fs::create_dir_all(directory).and_then(|()| fs::File::create_new(&temporary));
    rustix::process::umask(umask);
    created.and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()))?;
    fs::rename(&temporary, path)?;
    fs::File::open(directory)?.sync_all()
}

/// Sets a key in the text of a configuration file: in its own line, or else in its comment, or else at the end.
fn with_setting(text: &str, key: &str, value: &str) -> String {
    let mut lines = Vec::from_iter(text.lines());
    let setting = format!("{key} = {value}");
    let find = |wanted: &str| lines.iter().position(|line| line.split('=').next().map(str::trim) == Some(wanted));
    match find(key).or_else(|| find(&format!("#{key}"))) {
        Some(at) => lines[at] = &setting,
        None => lines.push(&setting),
    }
    lines.join("\n") + "\n"
}

/// Waits until the running server votes and has all files, and prints the progress.
fn wait_until_ready() -> Result<Status, Failure> {
    let clock = Clock::system();
    let data = Path::new(DATA_DIR);
    let mut progressed = clock.monotonic();
    let mut last = None;
    let mut printed = None;
    loop {
        let Readiness { failures } = admin::ask(data, &Request::Readiness)?;
        let status: Status = admin::ask(data, &Request::Status)?;
        let now = clock.monotonic();
        let Some(reason) = failures.first() else { return Ok(status) };
        // One large file can take any time on a slow link.
        if let Some(census @ Census { files_missing_here: 1.., .. }) = &status.files {
            // A partial copy takes space already, so this is exact only at the beginning.
            if printed.is_none() {
                let fits = admin::data_disk(data).check(data, census.file_bytes_missing_here);
                fits.map_err(|error| {
                    format!(
                        "the service is running, but the files do not fit on this disk: {error}. Keep the other \
                         servers"
                    )
                })?;
            }
            progressed = now;
            if printed.is_none_or(|printed| now - printed >= PROGRESS_INTERVAL) {
                if printed.replace(now).is_none() {
                    terminal::print_error(census.missing_here().unwrap_or_default());
                }
                let copied = census.file_bytes - census.file_bytes_missing_here;
                terminal::print_error(format_args!("    copied {} of {}", Size(copied), Size(census.file_bytes)));
            }
        } else if last.replace(status.applied) != Some(status.applied) {
            progressed = now;
        } else if now - progressed > TIMEOUT {
            return Err(
                format!("the service is running and still waiting: {reason}. Watch it with `{NODE} status`").into()
            );
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Output of `node setup`.
pub fn text(ready: &Ready) -> String {
    let Ready { name, voters, next, web, .. } = ready;
    let redundancy = match voters {
        1 => "It is the only server so far. With three, chat continues when one fails.".to_owned(),
        2 => "There are two servers, and chat stops if either fails. Add a third.".to_owned(),
        3 | 4 => format!("There are {voters} servers, and chat continues if one of them fails."),
        _ => format!("There are {voters} servers, and chat continues if {} of them fail.", (voters - 1) / 2),
    };
    let finished =
        format!("The installation is finished. If you want another server, `{NODE} join-code` prints its line.");
    let next = next.as_ref().map_or_else(|| finished.to_owned(), report::next_machine);
    let mut text = format!("\n{name} is ready. {redundancy}\n\n{next}\n\n");
    text += &match &ready.admin_link {
        Some(link) => format!(
            "Open this link in a browser or the desktop client to create the administrator. It works once, so keep it \
             secret:\n{}",
            qr::with_link(link)
        ),
        None if ready.needs_administrator => "Now open the link that the first server has printed, to create the \
            administrator. `sudo samira-node invite create --admin` replaces it.\n"
            .to_owned(),
        None => format!("People chat at {}\n", web.url),
    };
    if let Some(domain) = url_host(&web.url).filter(|_| web.acme.is_some() && *voters > 1) {
        text += &format!(
            "\nAdd this machine's public address to the DNS records of {domain}, so that browsers fail over to it.\n"
        );
    }
    let trust = banner::trust_facts(web);
    if !trust.is_empty() {
        text += "\nBrowsers warn about the certificate until a device has installed the cluster's root:\n";
        trust.into_iter().for_each(|(what, value)| text += &format!("  {what:<14}{value}\n"));
    }
    text +=
        &format!("\nThe server makes a backup every day. To put them on a second disk, mount it at {BACKUP_DIR}.\n");
    text + &match &ready.recovery_passphrase {
        Some(new) => format!(
            "WRITE DOWN THE RECOVERY PASSPHRASE, and keep it away from the servers. No backup can be restored without it:\n  {new}"
        ),
        None => format!(
            "A restore needs the recovery passphrase. If you have not written it down, copy it from {} now.",
            ready.passphrase_file.display()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn setting_replaces_its_line_or_its_comment() {
        let set = |text| with_setting(text, "name", "\"lab\"");
        assert_eq!(set("# The name\n#name = \n#web_name = \n"), "# The name\nname = \"lab\"\n#web_name = \n");
        assert_eq!(set("#name = \nname='old'"), "#name = \nname = \"lab\"\n");
        assert_eq!(set("signup = 'closed'"), "signup = 'closed'\nname = \"lab\"\n");
    }
}
