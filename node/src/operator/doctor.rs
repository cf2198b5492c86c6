//! `node doctor`: looks at everything that an operator can put right, and says what to do.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wire::replication::command::RULE_LEVEL;

use super::admin::{self, MemberStatus, Request, Status};
use super::remote::{self, RemoteError};
use crate::causes::causes;
use crate::config::time::Time;
use crate::env::{Clock, day};
use crate::limits::{FLUSH_SLOW, FLUSHES_TRIED};
use crate::storage::room;

/// One thing that was looked at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the thing.
    pub what: String,
    /// Whether it is as it should be.
    pub fine: bool,
    /// Description of its state, with the remedy if it is not fine.
    pub text: String,
}

/// Everything that was looked at, with the answers of the server.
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
    /// Whether everything is as it should be.
    pub fn is_fine(&self) -> bool {
        self.findings.iter().all(|finding| finding.fine)
    }
}

/// Examines the server in a data directory, its machine, and the ways to the other servers.
pub fn examine(directory: &Path) -> Examination {
    let mut findings = Findings(Vec::new());
    let status = match admin::ask::<Status>(directory, &Request::Status) {
        Ok(status) => Some(status),
        Err(error) => {
            findings.add("server", Err(causes(&error)));
            None
        }
    };
    if let Some(status) = &status {
        findings.of_cluster(status);
        status.members.iter().for_each(|member| findings.of_member(status, member));
        findings.of_backups(status);
    }
    findings.of_disk(directory);
    let clock = Clock::system();
    let time = || Ok(format!("it is {} here", day(clock.unix_ms())));
    findings.add("clock", clock.trouble().map_or_else(time, Err));
    Examination { version: env!("CARGO_PKG_VERSION").to_owned(), findings: findings.0, status }
}

struct Findings(Vec<Finding>);

impl Findings {
    fn add(&mut self, what: impl Into<String>, found: Result<String, String>) {
        let fine = found.is_ok();
        let (Ok(text) | Err(text)) = found;
        self.0.push(Finding { what: what.into(), fine, text });
    }

    fn of_cluster(&mut self, status: &Status) {
        self.add(
            "majority",
            match (&status.waiting_for, &status.quorum.warning) {
                (Some(waits), _) => Err(waits.clone()),
                (None, Some(warning)) => Err(warning.clone()),
                (None, None) => Ok(format!("{} of {} voters are reached", status.quorum.reached, status.quorum.voters)),
            },
        );
        self.add(
            "release",
            match status.rule_level {
                RULE_LEVEL => Ok("all voters know the newest rules".into()),
                _ => Err("some server runs an older release, so new features wait: upgrade it".into()),
            },
        );
        // The troubles of members stand beside those.
        let beside: Vec<String> = status.members.iter().filter_map(MemberStatus::warning).collect();
        for warning in status.warnings.iter().filter(|warning| !beside.contains(warning)) {
            self.add("warning", Err(warning.clone()));
        }
    }

    /// Checks the ways to a member: UDP by the server's own link, and TCP by a greeting.
    fn of_member(&mut self, status: &Status, member: &MemberStatus) {
        let MemberStatus { name, address, .. } = member;
        let port = address.rsplit(':').next().unwrap_or_default();
        let trouble = member.trouble.clone().or_else(|| member.note.clone());
        let found = match (remote::ask(address), trouble) {
            (_, Some(trouble)) => Err(trouble),
            (Ok(other), None) if other.cluster_id != status.cluster_id => Err(format!(
                "a server of another cluster answers there, with the id {}. If its data directory was lost, it has founded that \
                 one by itself: stop it, move the new directory away, and start it with the line that `node join-code` prints here",
                other.cluster_id
            )),
            (Err(RemoteError::Unreached { is_closed: true, .. }), None) => Err(
                "nothing listens there: start that server. If it runs at another address, that becomes known here once a \
                 majority of the servers is reached"
                    .to_owned(),
            ),
            (Ok(_), None) if !member.connected => {
                Err(format!("it serves clients, and the server has no link to it: let UDP port {port} through there and here"))
            }
            (Err(error), None) => {
                Err(format!("{}. Start it, or let port {port} through there, for TCP and UDP", causes(&error)))
            }
            (Ok(_), None) => Ok(match member.clock_ahead_ms {
                Some(ms) => format!("reached over UDP and TCP, and the clocks differ by {} ms", ms.unsigned_abs()),
                None => "reached over UDP and TCP".into(),
            }),
        };
        self.add(format!("{name} at {address}"), found);
    }

    fn of_backups(&mut self, status: &Status) {
        let newest = status.backups.as_ref().and_then(|backups| backups.newest.as_ref());
        let age = newest.map(|newest| Duration::from_millis(Clock::system().unix_ms().saturating_sub(newest.time_ms)));
        self.add(
            "backup",
            match (&status.backups, age) {
                (None, _) => {
                    Ok("this server makes none by itself. If no other server does, start one with --backup-dir".into())
                }
                (Some(_), None) => Err("there is none yet".into()),
                (Some(backups), Some(age)) => {
                    let unit = [3600, 60, 1].into_iter().find(|unit| age.as_secs() >= 2 * unit).unwrap_or(1);
                    let text = format!("the newest is {} old", Time(Duration::from_secs(age.as_secs() / unit * unit)));
                    // One that is late has failed, or the server was down.
                    if age.as_secs() <= 2 * backups.every_s { Ok(text) } else { Err(text) }
                }
            },
        );
    }

    fn of_disk(&mut self, directory: &Path) {
        if let Some(disk) = room::disk(directory) {
            let text = format!("{} of {} MiB are free", disk.free >> 20, disk.bytes >> 20);
            self.add(
                "space",
                match disk.free > 2 * disk.default_reserve() {
                    true => Ok(text),
                    false => Err(format!("{text}: free some, because a nearly full disk stops all messages")),
                },
            );
        }
        self.add(
            "flushes",
            match flush_time(directory) {
                Ok(time) if time < FLUSH_SLOW => {
                    Ok(format!("the disk takes {:.1} ms for one", time.as_secs_f64() * 1e3))
                }
                Ok(time) => Err(format!(
                    "the disk takes {:.0} ms for one, and every message waits for that: look what else uses it",
                    time.as_secs_f64() * 1e3
                )),
                Err(error) => Err(format!("cannot write in {}: {error}", directory.display())),
            },
        );
    }
}

/// Median time of small flushes on the disk of the data directory.
fn flush_time(directory: &Path) -> io::Result<Duration> {
    let (clock, path) = (Clock::system(), directory.join(".doctor"));
    let mut times = Vec::new();
    let measured = (|| {
        let _ = fs::remove_file(&path);
        // This refuses a link that somebody else has put there.
        let mut file = File::create_new(&path)?;
        for _ in 0..FLUSHES_TRIED {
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
