//! `node doctor`: health checks of a server, its machine and its cluster, each with a remedy.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::Path;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use admin_cli::time::Time;
use node_base::causes::causes;
use node_base::env::{Clock, day};
use node_base::limits::REMOTE_TIMEOUT;
use node_base::program::NODE;
use node_consensus::raft::monitor::write_check::WRITE_CHECK_TIMEOUT;
use node_storage::free_space;
use serde::{Deserialize, Serialize};
use wire::replication::command::CLUSTER_VERSION;

use super::admin::{self, Examined, MemberStatus, Members, Request, Status, WriteChecked};
use super::banner::no_administrator;
use super::remote::{self, RemoteError};
use super::web;
use crate::backup::archive;
use crate::backup::schedule::BackupStatus;
use crate::push::PushStatus;
use crate::service::admin::protocol::{Action, SignIn, Steps};
use crate::web_identity::WebStatus;

/// Number of fsyncs that `node doctor` times. Their median is not affected by a single slow one.
const FSYNC_SAMPLES: usize = 15;

/// Fsync latency above which `node doctor` reports a slow disk. A message waits for two fsyncs, and people notice 100
/// ms.
const DOCTOR_FSYNC_SLOW: Duration = Duration::from_millis(50);

/// Result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the check.
    pub what: String,
    /// Whether the check passed.
    pub fine: bool,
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

/// Checks the server in a data directory, its machine, and its connectivity to the other servers.
pub fn examine(directory: &Path) -> Examination {
    let mut findings = Findings(Vec::new());
    let status = admin::ask(directory, &Request::Examine).and_then(|Examined { faults }| {
        let status: Status = admin::ask(directory, &Request::Status)?;
        let new = faults.into_iter().filter(|fault| !status.warnings.contains(fault));
        new.for_each(|fault| findings.add("warning", Err(fault)));
        Ok(status)
    });
    let status = status.inspect_err(|error| findings.add("server", Err(causes(error)))).ok();
    if let Some(status) = &status {
        findings.of_cluster(status);
        let members = admin::ask::<Members>(directory, &Request::Members).map_err(|error| causes(&error));
        findings.add("redundancy", members.and_then(|members| redundancy(&members)));
        // Without a majority the test write could only time out.
        let behind = if status.waiting_for.is_none() { findings.of_test_write(directory) } else { Vec::new() };
        status.members.iter().for_each(|member| findings.of_member(status, member, behind.contains(&member.id)));
        findings.of_backups(status);
        match admin::ask::<PushStatus>(directory, &Request::Push { change: None }) {
            Ok(push) if push.settings.is_on() => {
                let faults = admin::ask(directory, &Request::CheckPush)
                    .map_or_else(|error| vec![causes(&error)], |it: Examined| it.faults);
                let reached = faults.is_empty().then(|| "this server reaches the services".into());
                findings.add("push", reached.ok_or_else(|| faults.join("; ")));
            }
            Ok(_) => {}
            Err(error) => findings.add("push", Err(causes(&error))),
        }
        match admin::ask(directory, &Request::Manage(Action::SignIn { request: SignIn::TestAll.into() })) {
            Ok(Steps { steps, error: None, .. }) if steps.is_empty() => {}
            Ok(Steps { error, .. }) => {
                findings.add("sign-in", error.map_or(Ok("this server can log people in".into()), Err))
            }
            // The lack of a majority is reported above.
            Err(_) if status.waiting_for.is_some() => {}
            Err(error) => findings.add("sign-in", Err(causes(&error))),
        }
        // Its warnings, such as a clock outside of the certificate's validity, are among those of the status.
        match admin::ask::<WebStatus>(directory, &Request::Web) {
            Ok(web) if !web.warnings.is_empty() => {}
            Ok(WebStatus { url, .. }) if is_closed(&url) => {
                findings
                    .add("browsers", Err(format!("nothing listens at {url}. Start the proxy, or correct --web-url")));
            }
            web => findings.add("web certificate", web.map(|it| web::certificate(&it)).map_err(|error| causes(&error))),
        }
    }
    findings.of_disk(directory);
    let clock = Clock::system();
    let time = || Ok(format!("it is {} here", day(clock.unix_ms())));
    findings.add("clock", clock.warning().map_or_else(time, Err));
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
    fn add(&mut self, what: impl Into<String>, found: Result<String, String>) {
        let fine = found.is_ok();
        let (Ok(text) | Err(text)) = found;
        self.0.push(Finding { what: what.into(), fine, text });
    }

    fn of_cluster(&mut self, status: &Status) {
        let majority = match (&status.waiting_for, &status.quorum.warning) {
            (Some(waits), _) => Err(waits.clone()),
            (None, Some(warning)) => Err(warning.clone()),
            (None, None) => Ok(format!("{} of {} voters are reached", status.quorum.reached, status.quorum.voters)),
        };
        self.add("majority", majority);
        self.add(
            "release",
            match status.cluster_version {
                CLUSTER_VERSION => Ok("all voters support the newest cluster version".into()),
                _ => Err("a server runs an older release, so new features are disabled: upgrade it".into()),
            },
        );
        // No fault, because an operator can do everything that an administrator can.
        if status.needs_administrator {
            self.add("administrator", Ok(no_administrator(&NODE.to_string(), &status.data_dir)));
        }
        // Member and backup warnings are reported by their own checks.
        let mut beside: Vec<String> = status.members.iter().filter_map(MemberStatus::warning).collect();
        beside.extend(status.backups.as_ref().and_then(BackupStatus::warning));
        for warning in status.warnings.iter().filter(|warning| !beside.contains(warning)) {
            self.add("warning", Err(warning.clone()));
        }
    }

    /// Makes a test write, and returns the ids of the members that did not apply it.
    fn of_test_write(&mut self, directory: &Path) -> Vec<String> {
        let checked = admin::ask::<WriteChecked>(directory, &Request::CheckWrite);
        let found = checked.as_ref().map(|_| "a majority has stored a test write".to_owned());
        self.add("writes", found.map_err(|error| causes(error)));
        checked.map(|checked| checked.behind).unwrap_or_default()
    }

    /// Checks connectivity to a member: UDP by the server's own link, and TCP by a hello. `is_behind` says that the
    /// member did not apply the test write.
    fn of_member(&mut self, status: &Status, member: &MemberStatus, is_behind: bool) {
        // A fork has its own warning. The advice below would blame the firewall.
        if !member.connected && status.forks.iter().any(|fork| fork.id == member.id) {
            return;
        }
        let MemberStatus { name, address, .. } = member;
        let port = address.rsplit(':').next().unwrap_or_default();
        let fault = member.fault.clone().or_else(|| member.note.clone());
        let found = match (remote::ask(address), fault) {
            (_, Some(fault)) => Err(fault),
            (Ok(other), None) if other.cluster_id != status.cluster_id => Err(format!(
                "a server of another cluster answers there, with the id {}. If its data directory was lost, it has \
                 bootstrapped that one by itself: stop it, move the new directory away, and start it with the command \
                 that `{NODE} join-code` prints here",
                other.cluster_id
            )),
            (Err(RemoteError::Unreached { is_closed: true, .. }), None) => Err(
                "nothing listens there: start that server. If its address has changed, this server learns it once a \
                 majority is reachable"
                    .to_owned(),
            ),
            (Err(busy @ RemoteError::Busy(_)), None) => Err(busy.to_string()),
            (Ok(_), None) if !member.connected => Err(format!(
                "it serves clients, but this server has no link to it: open UDP port {port} on both machines"
            )),
            (_, None) if is_behind => Err(format!(
                "it did not store a test write within {} s. It may be frozen, have a full or hung disk, or still be \
                 catching up. Run `{NODE} doctor` there",
                WRITE_CHECK_TIMEOUT.as_secs()
            )),
            (Err(error), None) => {
                Err(format!("{}. Start it, or open port {port} there for TCP and UDP", causes(&error)))
            }
            (Ok(_), None) => Ok(match member.clock_ahead_ms {
                Some(ms) => format!("reached over UDP and TCP, and the clocks differ by {} ms", ms.unsigned_abs()),
                None => "reached over UDP and TCP".into(),
            }),
        };
        self.add(format!("{name} at {address}"), found);
    }

    fn of_backups(&mut self, status: &Status) {
        let found = match &status.backups {
            None => Ok("not scheduled on this server. Set --backup-dir on at least one server".into()),
            Some(backups) => backup_health(backups, Clock::system().unix_ms()),
        };
        self.add("backup", found);
    }

    fn of_disk(&mut self, directory: &Path) {
        free_space(directory).into_iter().for_each(|found| self.add("space", found));
        self.add("fsync", fsync(directory, DOCTOR_FSYNC_SLOW));
    }
}

/// Checks the free space on the disk of `directory`, if the system reports it.
pub(super) fn free_space(directory: &Path) -> Option<Result<String, String>> {
    let disk = free_space::disk(directory)?;
    let text = format!("{} of {} MiB are free", disk.free >> 20, disk.bytes >> 20);
    let advice = "free some space, because a server with a nearly full disk stores no messages";
    Some(if disk.free > 2 * disk.default_reserve() { Ok(text) } else { Err(format!("{text}: {advice}")) })
}

/// Checks that an fsync in `directory` takes less than `limit`.
pub(super) fn fsync(directory: &Path, limit: Duration) -> Result<String, String> {
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    match fsync_latency(directory) {
        Ok(time) if time < limit => Ok(format!("fsync takes {:.1} ms", ms(time))),
        Ok(time) => {
            Err(format!("fsync takes {:.0} ms, which delays every write. Check for other I/O on this disk", ms(time)))
        }
        Err(error) => Err(format!("cannot write in {}: {error}", directory.display())),
    }
}

/// Checks that the voters are spread so that the failure of one machine leaves a majority.
///
/// A cluster that never had a second server passes: its operator has chosen that.
fn redundancy(cluster: &Members) -> Result<String, String> {
    let voters: Vec<&MemberStatus> = cluster.members.iter().filter(|member| member.voter).collect();
    if let [only] = voters[..] {
        // A restored or rejoined server is listed as removed under its former id.
        let had_others = cluster.members.len() > 1 || cluster.removed.iter().any(|former| former.name != only.name);
        return match had_others {
            true => Err(format!(
                "only one voter is left, so the loss of its disk loses all messages. Add two servers with \
                         `{NODE} join-code`"
            )),
            false => Ok("this is a single server. Three would survive the failure of one".to_owned()),
        };
    }
    let mut machines = BTreeMap::<String, Vec<&str>>::new();
    for voter in &voters {
        machines.entry(machine(&voter.address)).or_default().push(&voter.name);
    }
    let is_critical = |names: &[&str]| names.len() > 1 && voters.len() - names.len() < cluster.quorum.needed;
    match machines.iter().find(|(_, names)| is_critical(names)) {
        Some((machine, names)) => Err(format!(
            "{} run on one machine ({machine}), so its failure stops all writes. Give each voter its own machine",
            names.join(" and ")
        )),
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

/// Describes the scheduled backups at the time `now_ms`. They are healthy if the newest is recent and intact.
fn backup_health(backups: &BackupStatus, now_ms: u64) -> Result<String, String> {
    if let Some(warning) = backups.problem(now_ms).or_else(|| backups.warning()) {
        return Err(warning);
    }
    let newest = backups.newest.as_ref().ok_or("there is none yet")?;
    let file = newest.file.display();
    if newest.time_ms > now_ms {
        return Err(format!("{file} is dated in the future, so its age is unknown. Check the clock"));
    }
    let age_s = (now_ms - newest.time_ms) / 1000;
    let unit = [3600, 60, 1].into_iter().find(|unit| age_s >= 2 * unit).unwrap_or(1);
    let text = format!("the newest is {} old", Time(Duration::from_secs(age_s / unit * unit)));
    let text = match backups.has_passphrase {
        true => text,
        false => {
            text + ". It is not encrypted and has no keys, so after a restore every device needs a new link or \
            certificate. Set --backup-passphrase-file"
        }
    };
    // A network share that is gone blocks its reader for ever.
    let (done, read) = mpsc::sync_channel(1);
    let path = newest.file.clone();
    thread::spawn(move || done.send(archive::manifest(&path).map_err(|error| causes(&error))).is_ok());
    match read.recv_timeout(REMOTE_TIMEOUT) {
        Ok(Ok(_)) => archive::verify(&newest.file).map(|_| text).map_err(|error| causes(&error)),
        Ok(Err(error)) => Err(format!("{error}. Check that the backup disk is mounted")),
        Err(_) => Err(format!("reading {file} hangs. Check the backup disk or its file server")),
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
    for Finding { what, fine, text: found } in &examination.findings {
        let mark = if *fine { "fine    " } else { "LOOK AT " };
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
