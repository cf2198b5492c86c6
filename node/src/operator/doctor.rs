//! `node doctor`: health checks of a server, its machine and its cluster, each with a remedy.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use admin_cli::time::Time;
use node_base::causes::causes;
use node_base::env::{Clock, day};
use node_base::limits::REMOTE_TIMEOUT;
use node_base::names;
use node_base::program::NODE;
use node_consensus::raft::monitor::write_check::WRITE_CHECK_TIMEOUT;
use node_consensus::trust::WRONG_SERVER;
use node_storage::free_space;
use serde::{Deserialize, Serialize};

use super::admin::{self, AskError, Examined, MemberStatus, Members, Request, Status, WriteChecked};
use super::banner::no_administrator;
use super::{calls, web};
use crate::backup::schedule::BackupStatus;
use crate::backup::{BackupError, archive};
use crate::network::remote::{self, RemoteError};
use crate::os::disk_encryption::{self, Encryption};
use crate::push::PushStatus;
use crate::service::admin::protocol::{Action, SignIn, Steps};
use crate::turn::{RelayFindings, TurnStatus};
use crate::web_identity::WebStatus;

/// Number of fsyncs that `node doctor` times. Their median is not affected by a single slow one.
const FSYNC_SAMPLES: usize = 15;

/// Fsync latency above which `node doctor` reports a slow disk. A message waits for two fsyncs, and people notice 100
/// ms.
const DOCTOR_FSYNC_SLOW: Duration = Duration::from_millis(50);

/// Advice for a single server without scheduled backups.
pub(super) const NO_BACKUPS: &str =
    "none are scheduled, so all messages are lost with this server's disk. Set --backup-dir to a place on another disk";

/// Result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the check.
    pub what: String,
    /// Whether the check passed.
    pub fine: bool,
    /// Whether the text is a recommendation. Such a finding is always fine, so it does not change the exit code.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub advice: bool,
    /// Description of its state, with the remedy if it is not fine.
    pub text: String,
}

/// Results of all checks, with the server's status.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Examination {
    /// Release of this program.
    pub version: String,
    /// Findings, those about the cluster first.
    pub findings: Vec<Finding>,
    /// State of the server, if it runs.
    pub status: Option<Status>,
}

impl Examination {
    /// Whether all checks passed.
    pub fn is_fine(&self) -> bool {
        self.findings.iter().all(|finding| finding.fine)
    }
}

/// Why `node doctor` finds the disk of a data directory unfit.
#[derive(Debug, thiserror::Error)]
pub(super) enum DiskFault {
    #[error(
        "{free_mib} of {total_mib} MiB are free: free some space, because a server with a nearly full disk stores no \
         messages"
    )]
    NearlyFull { free_mib: u64, total_mib: u64 },
    #[error("fsync takes {:.0} ms, which delays every write. Check for other I/O on this disk", milliseconds(*.latency))]
    Slow { latency: Duration },
    #[error("cannot write in {directory}: {error}")]
    NotWritable { directory: PathBuf, error: io::Error },
}

/// Why the failure of a single machine would stop the cluster.
#[derive(Debug, thiserror::Error)]
enum RedundancyFault {
    #[error(
        "only one voter is left, so the loss of its disk loses all messages. Add two servers with `{NODE} join-code`"
    )]
    OneVoterLeft,
    #[error(
        "the servers {} run on one machine ({machine}), so its failure stops all writes. Give each one its own machine",
        names::joined(.voters)
    )]
    SharedMachine { machine: String, voters: Vec<String> },
}

/// Why the newest scheduled backup cannot be relied on.
#[derive(Debug, thiserror::Error)]
enum BackupFault {
    #[error("there is none yet")]
    Missing,
    #[error("{file} is dated in the future, so its age is unknown. Check the clock")]
    FromTheFuture { file: PathBuf },
    #[error("{}. Check that the backup disk is mounted", causes(.0))]
    Unreadable(BackupError),
    #[error(transparent)]
    Damaged(BackupError),
    #[error("reading {file} hangs. Check the backup disk or its file server")]
    Hangs { file: PathBuf },
}

/// Why another member cannot be reached, or does not keep up.
#[derive(Debug, thiserror::Error)]
enum MemberFault {
    #[error(
        "a server of another cluster answers there, with the id {cluster_id}. If its data directory was lost, it has \
         bootstrapped that one by itself: stop it, move the new directory away, and start it with the command that \
         `{NODE} join-code` prints here"
    )]
    OtherCluster { cluster_id: String },
    #[error(
        "nothing listens there: start that server. If its address has changed, this server learns it once a majority \
         is reachable"
    )]
    NotListening,
    #[error("{0}")]
    Busy(RemoteError),
    #[error(
        "it serves clients, but this server has no link to it: open UDP port {port} on both machines. If the log here says \
         \"{WRONG_SERVER}\", that one may have been restored, and hold another history. Do not empty it before you \
         have read \"Resolve a fork\" in the manual"
    )]
    NoLink { port: String },
    #[error(
        "it did not store a test write within {} s. It may be frozen, have a full or hung disk, or still be catching \
         up. Run `{NODE} doctor` there",
        WRITE_CHECK_TIMEOUT.as_secs()
    )]
    Behind,
    #[error("{}. Start it, or open port {port} there for TCP and UDP", causes(.error))]
    Unreachable { port: String, error: RemoteError },
}

/// Checks the server in a data directory, its machine, and its connectivity to the other servers.
pub fn examine(directory: &Path) -> Examination {
    let mut findings = Findings(Vec::new());
    let status = findings.of_server(directory).inspect_err(|error| findings.fail("server", causes(error))).ok();
    if let Some(status) = &status {
        findings.of_cluster(status);
        findings.of_redundancy(directory);
        // Without a majority the test write could only time out.
        let behind = if status.waiting_for.is_none() { findings.of_test_write(directory) } else { Vec::new() };
        for member in &status.members {
            findings.of_member(status, member, &behind);
        }
        findings.of_backups(status);
        findings.of_push(directory);
        findings.of_relay(directory, status);
        findings.of_sign_in(directory, status);
        findings.of_web(directory);
    }
    findings.of_disk(directory);
    findings.of_clock();
    Examination { version: env!("CARGO_PKG_VERSION").to_owned(), findings: findings.0, status }
}

/// Whether all addresses of an origin refuse connections. Other failures prove nothing, because a server may have other
/// routes and name servers than its clients.
fn is_closed(url: &str) -> bool {
    let Some((scheme, authority)) = url.split_once("://").filter(|(_, it)| !it.contains(".local:")) else {
        return false;
    };
    let with_port = |_| format!("{authority}:{}", if scheme == "https" { 443 } else { 80 }).to_socket_addrs();
    let refuses = |address| {
        TcpStream::connect_timeout(&address, REMOTE_TIMEOUT)
            .is_err_and(|it| it.kind() == io::ErrorKind::ConnectionRefused)
    };
    authority.to_socket_addrs().or_else(with_port).is_ok_and(|mut addresses| addresses.all(refuses))
}

struct Findings(Vec<Finding>);

impl Findings {
    fn pass(&mut self, what: &str, text: impl Into<String>) {
        self.0.push(Finding { what: what.into(), fine: true, advice: false, text: text.into() });
    }

    fn fail(&mut self, what: &str, text: impl Into<String>) {
        self.0.push(Finding { what: what.into(), fine: false, advice: false, text: text.into() });
    }

    fn advise(&mut self, what: &str, text: impl Into<String>) {
        self.0.push(Finding { what: what.into(), fine: true, advice: true, text: text.into() });
    }

    /// Adds the result of a check that returns a description when it passes.
    fn add(&mut self, what: &str, result: Result<String, impl Error>) {
        match result {
            Ok(description) => self.pass(what, description),
            Err(error) => self.fail(what, causes(&error)),
        }
    }

    /// Has the server examine itself, and returns its status. Faults that the status repeats are left to
    /// [`Findings::of_cluster`].
    fn of_server(&mut self, directory: &Path) -> Result<Status, AskError> {
        let Examined { faults, advice } = admin::ask(directory, &Request::Examine)?;
        let status: Status = admin::ask(directory, &Request::Status)?;
        for fault in faults.into_iter().filter(|fault| !status.warnings.contains(fault)) {
            self.fail("warning", fault);
        }
        for text in advice {
            self.advise("servers", text);
        }
        Ok(status)
    }

    fn of_cluster(&mut self, status: &Status) {
        let quorum = &status.quorum;
        match status.waiting_for.as_ref().or(quorum.warning.as_ref()) {
            Some(warning) => self.fail("majority", warning),
            None => self.pass("majority", format!("{} of {} voters are reached", quorum.reached, quorum.voters)),
        }
        match &status.upgrade {
            Some(upgrade) => self.fail("release", upgrade),
            None => self.pass("release", "no server is known to run another release"),
        }
        // No fault, because an operator can do everything that an administrator can.
        if status.needs_administrator {
            self.pass("administrator", no_administrator(&NODE.to_string(), &status.data_dir));
        }
        // The warnings about members, releases and backups are reported by their own checks.
        let mut beside: Vec<String> = status.members.iter().filter_map(MemberStatus::warning).collect();
        beside.extend(status.upgrade.clone());
        beside.extend(status.backups.as_ref().and_then(BackupStatus::warning));
        for warning in status.warnings.iter().filter(|warning| !beside.contains(warning)) {
            self.fail("warning", warning);
        }
    }

    fn of_redundancy(&mut self, directory: &Path) {
        match admin::ask::<Members>(directory, &Request::Members) {
            Ok(members) => self.add("redundancy", redundancy(&members)),
            Err(error) => self.fail("redundancy", causes(&error)),
        }
    }

    /// Makes a test write, and returns the ids of the members that did not apply it.
    fn of_test_write(&mut self, directory: &Path) -> Vec<String> {
        let checked = admin::ask::<WriteChecked>(directory, &Request::CheckWrite);
        let found = checked.as_ref().map(|_| "a majority has stored a test write".to_owned());
        self.add("writes", found);
        checked.map(|checked| checked.behind).unwrap_or_default()
    }

    /// Reports the state of a member. `behind` holds the ids of the members that did not apply the test write.
    fn of_member(&mut self, status: &Status, member: &MemberStatus, behind: &[String]) {
        // A fork and another release have findings of their own. The advice of `check_member` would blame the firewall.
        let has_forked = !member.connected && status.forks.iter().any(|fork| fork.id == member.id);
        if has_forked || member.other_release.is_some() {
            return;
        }
        let what = format!("{} at {}", member.name, member.address);
        match member.fault.as_ref().or(member.note.as_ref()) {
            Some(fault) => self.fail(&what, fault),
            None => self.add(&what, check_member(status, member, behind)),
        }
    }

    fn of_backups(&mut self, status: &Status) {
        let Some(backups) = &status.backups else {
            return match status.members.len() {
                1 => self.advise("backup", NO_BACKUPS),
                _ => self.pass("backup", "not scheduled on this server. Set --backup-dir on at least one server"),
            };
        };
        let now_ms = Clock::system().unix_ms();
        match backups.problem(now_ms).or_else(|| backups.warning()) {
            Some(warning) => self.fail("backup", warning),
            None => self.add("backup", check_newest_backup(backups, now_ms)),
        }
        if backups.is_default && backups.on_data_disk && status.members.len() == 1 {
            self.advise(
                "backup disk",
                "the backups would be lost with this server's disk. Set --backup-dir to a place on another",
            );
        }
    }

    fn of_push(&mut self, directory: &Path) {
        match admin::ask::<PushStatus>(directory, &Request::Push { change: None }) {
            Ok(push) if push.settings.is_on() => {}
            Ok(_) => return,
            Err(error) => return self.fail("push", causes(&error)),
        }
        match admin::ask(directory, &Request::CheckPush) {
            Ok(Examined { faults, .. }) if faults.is_empty() => self.pass("push", "this server reaches the services"),
            Ok(Examined { faults, .. }) => self.fail("push", faults.join("; ")),
            Err(error) => self.fail("push", causes(&error)),
        }
    }

    fn of_relay(&mut self, directory: &Path, status: &Status) {
        let urls = match admin::ask::<TurnStatus>(directory, &Request::Turn { change: None }) {
            Ok(relay) if relay.turn_urls.is_empty() => return,
            Ok(relay) => relay.turn_urls,
            Err(error) => return self.fail("relay", causes(&error)),
        };
        let RelayFindings { faults, advice, has_passed } = match admin::ask(directory, &Request::CheckTurn) {
            Ok(checked) => checked,
            Err(error) => return self.fail("relay", causes(&error)),
        };

        if has_passed {
            self.pass("relay", format!("it accepts this server's credentials at {}", calls::list(&urls)));
        }
        // `of_cluster` has reported a lost secret.
        for fault in faults.into_iter().filter(|fault| !status.warnings.contains(fault)) {
            self.fail("relay", fault);
        }
        for text in advice {
            self.advise("relay", text);
        }
    }

    fn of_sign_in(&mut self, directory: &Path, status: &Status) {
        match admin::ask(directory, &Request::Manage(Action::SignIn { request: SignIn::TestAll.into() })) {
            Ok(Steps { error: Some(error), .. }) => self.fail("sign-in", error),
            Ok(Steps { steps, .. }) if steps.is_empty() => {}
            Ok(_) => self.pass("sign-in", "this server can log people in"),
            // `of_cluster` has reported the lack of a majority.
            Err(_) if status.waiting_for.is_some() => {}
            Err(error) => self.fail("sign-in", causes(&error)),
        }
    }

    fn of_web(&mut self, directory: &Path) {
        match admin::ask::<WebStatus>(directory, &Request::Web) {
            // `of_cluster` has reported these warnings, because the server's status has them too.
            Ok(web) if !web.warnings.is_empty() => {}
            Ok(WebStatus { url, .. }) if is_closed(&url) => {
                self.fail("browsers", format!("nothing listens at {url}. Start the proxy, or correct --web-url"));
            }
            web => self.add("web certificate", web.map(|web| web::certificate(&web))),
        }
    }

    fn of_disk(&mut self, directory: &Path) {
        if let Some(result) = free_space(directory) {
            self.add("space", result);
        }
        self.add("fsync", fsync(directory, DOCTOR_FSYNC_SLOW));
        let encryption = disk_encryption::of_directory(directory);
        match encryption {
            Encryption::DmCrypt => self.pass("encryption", describe_encryption(encryption)),
            Encryption::Unknown | Encryption::NoDmCrypt => self.advise("encryption", describe_encryption(encryption)),
        }
    }

    fn of_clock(&mut self) {
        let clock = Clock::system();
        match clock.warning() {
            Some(warning) => self.fail("clock", warning),
            None => self.pass("clock", format!("it is {} here", day(clock.unix_ms()))),
        }
    }
}

/// Checks connectivity to a member: UDP by the server's own link, and TCP by a hello. `behind` holds the ids of the
/// members that did not apply the test write.
fn check_member(status: &Status, member: &MemberStatus, behind: &[String]) -> Result<String, MemberFault> {
    let port = member.address.rsplit(':').next().unwrap_or_default().to_owned();
    match remote::ask(&member.address) {
        Ok(other) if other.cluster_id != status.cluster_id => {
            Err(MemberFault::OtherCluster { cluster_id: other.cluster_id })
        }
        Err(RemoteError::Unreached { is_closed: true, .. }) => Err(MemberFault::NotListening),
        Err(busy @ RemoteError::Busy(_)) => Err(MemberFault::Busy(busy)),
        Ok(_) if !member.connected => Err(MemberFault::NoLink { port }),
        _ if behind.contains(&member.id) => Err(MemberFault::Behind),
        Err(error) => Err(MemberFault::Unreachable { port, error }),
        Ok(_) => Ok(match member.clock_ahead_ms {
            Some(ms) => format!("reached over UDP and TCP, and the clocks differ by {} ms", ms.unsigned_abs()),
            None => "reached over UDP and TCP".into(),
        }),
    }
}

/// Checks the free space on the disk of `directory`; `None` if the system does not report it.
pub(super) fn free_space(directory: &Path) -> Option<Result<String, DiskFault>> {
    let disk = free_space::disk(directory)?;
    let free_mib = disk.free >> 20;
    let total_mib = disk.bytes >> 20;
    if disk.free <= 2 * disk.default_reserve() {
        return Some(Err(DiskFault::NearlyFull { free_mib, total_mib }));
    }
    Some(Ok(format!("{free_mib} of {total_mib} MiB are free")))
}

/// Checks that an fsync in `directory` takes less than `limit`.
pub(super) fn fsync(directory: &Path, limit: Duration) -> Result<String, DiskFault> {
    match fsync_latency(directory) {
        Ok(latency) if latency < limit => Ok(format!("fsync takes {:.1} ms", milliseconds(latency))),
        Ok(latency) => Err(DiskFault::Slow { latency }),
        Err(error) => Err(DiskFault::NotWritable { directory: directory.to_owned(), error }),
    }
}

/// Describes the encryption of the data directory, and recommends it unless it was found.
pub(super) fn describe_encryption(encryption: Encryption) -> String {
    let found = match encryption {
        Encryption::DmCrypt => return "the data directory is on a volume that dm-crypt (LUKS) encrypts".to_owned(),
        Encryption::Unknown => "cannot tell whether the data directory is encrypted",
        Encryption::NoDmCrypt => "the data directory is not on a LUKS volume",
    };
    format!(
        "{found}. Without disk encryption, a thief gets all messages, the cluster's keys and the backup passphrase: see \
         \"Disk encryption\" in the manual"
    )
}

fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Checks that the voters are spread so that the failure of one machine leaves a majority.
///
/// A cluster that never had a second server passes: its operator has chosen that.
fn redundancy(cluster: &Members) -> Result<String, RedundancyFault> {
    let voters: Vec<&MemberStatus> = cluster.members.iter().filter(|member| member.voter).collect();
    if let [only] = voters[..] {
        // A restored or rejoined server is listed as removed under its former id.
        let had_others = cluster.members.len() > 1 || cluster.removed.iter().any(|former| former.name != only.name);
        return match had_others {
            true => Err(RedundancyFault::OneVoterLeft),
            false => Ok("this is a single server. Three would survive the failure of one".to_owned()),
        };
    }
    let mut machines = BTreeMap::<String, Vec<&str>>::new();
    for voter in &voters {
        machines.entry(machine(&voter.address)).or_default().push(&voter.name);
    }
    let is_critical = |names: &[&str]| names.len() > 1 && voters.len() - names.len() < cluster.quorum.needed;
    match machines.iter().find(|(_, names)| is_critical(names)) {
        Some((machine, names)) => Err(RedundancyFault::SharedMachine {
            machine: machine.clone(),
            voters: names.iter().map(|&name| name.to_owned()).collect(),
        }),
        None => Ok(format!(
            "{} voters at {} addresses. Containers and virtual machines on one host still fail together",
            voters.len(),
            machines.len()
        )),
    }
}

/// IP address of `HOST:PORT`, or the host if it does not resolve. All loopback addresses count as one.
fn machine(address: &str) -> String {
    match address.to_socket_addrs().ok().and_then(|resolved| resolved.map(|socket| socket.ip()).min()) {
        Some(ip) if ip.is_loopback() => "localhost".to_owned(),
        Some(ip) => ip.to_string(),
        None => address.rsplit_once(':').map_or(address, |(host, _)| host).to_owned(),
    }
}

/// Verifies the newest scheduled backup, and describes its age at the time `now_ms`.
fn check_newest_backup(backups: &BackupStatus, now_ms: u64) -> Result<String, BackupFault> {
    let newest = backups.newest.as_ref().ok_or(BackupFault::Missing)?;
    if newest.time_ms > now_ms {
        return Err(BackupFault::FromTheFuture { file: newest.file.clone() });
    }
    let age_s = (now_ms - newest.time_ms) / 1000;
    let unit = [3600, 60, 1].into_iter().find(|unit| age_s >= 2 * unit).unwrap_or(1);
    let text = format!("the newest is {} old", Time(Duration::from_secs(age_s / unit * unit)));
    let text = match backups.has_passphrase {
        true => text,
        false => {
            text + ". It is not encrypted and has no keys, so after a restore every device needs a new link or \
            certificate. "
                + &format!("`{NODE} passphrase change` creates a passphrase")
        }
    };
    // A network share that is gone blocks its reader for ever.
    let (done, read) = mpsc::sync_channel(1);
    let path = newest.file.clone();
    thread::spawn(move || done.send(archive::manifest_of_entry(&path)).is_ok());
    match read.recv_timeout(REMOTE_TIMEOUT) {
        Ok(Ok(_)) => archive::verify(&newest.file).map(|_| text).map_err(BackupFault::Damaged),
        Ok(Err(error)) => Err(BackupFault::Unreadable(error)),
        Err(_) => Err(BackupFault::Hangs { file: newest.file.clone() }),
    }
}

/// Median latency of small fsyncs on the disk of the data directory.
fn fsync_latency(directory: &Path) -> io::Result<Duration> {
    let clock = Clock::system();
    let path = directory.join(".doctor");
    let mut times = Vec::new();
    let measured = (|| {
        let _ = fs::remove_file(&path);
        // `create_new` refuses a symlink that somebody else has put there.
        let mut file = File::create_new(&path)?;
        for _ in 0..FSYNC_SAMPLES {
            let began = clock.monotonic();
            file.write_all(&[0; 4096])?;
            file.sync_data()?;
            times.push(clock.monotonic() - began);
        }
        io::Result::Ok(())
    })();
    // Nothing depends on this file.
    let _ = fs::remove_file(&path);
    measured?;
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

/// Output of `node doctor`.
pub fn report(examination: &Examination) -> String {
    let mut text = String::new();
    for Finding { what, fine, advice, text: found } in &examination.findings {
        let mark = match (fine, advice) {
            (false, _) => "LOOK AT ",
            (true, true) => "advice  ",
            (true, false) => "fine    ",
        };
        writeln!(text, "{mark}  {what}: {found}").expect("text grows");
    }
    text
}

#[cfg(test)]
mod tests {
    use wire::replication::entry::Member;

    use super::*;
    use crate::operator::admin::QuorumStatus;

    fn check(hosts: &[&str], is_fine: bool) {
        let voter = |(id, host)| {
            let member = Member { id, name: format!("n{id}"), address: format!("{host}:{}", 5554 + id) };
            MemberStatus::new(member, true, None, None)
        };
        let quorum = QuorumStatus { needed: hosts.len() / 2 + 1, ..QuorumStatus::default() };
        let members = (1..).zip(hosts).map(voter).collect();
        let found = redundancy(&Members { leader: None, members, removed: Vec::new(), quorum });
        assert_eq!(found.is_ok(), is_fine, "{hosts:?}: {found:?}");
    }

    #[test]
    fn voters_may_share_a_machine_only_if_its_failure_leaves_a_majority() {
        let [a, b, c] = ["192.0.2.1", "192.0.2.2", "[2001:db8::3]"];
        check(&[a, b, c], true);
        check(&[a, b, a], false);
        check(&["127.0.0.1", "127.0.0.2", c], false);
        check(&[a, a, b, b, c], true);
        check(&[a, a, b, a, c], false);
        check(&[a, a, b, c], false);
    }
}
