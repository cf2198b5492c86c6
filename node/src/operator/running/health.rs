//! Faults that a running node reports in addition to its status: as alerts to administrators, and to `node doctor`.

use std::sync::PoisonError;

use node_consensus::raft::monitor::{alerts, distance};
use node_consensus::trust::cluster_secret;
use node_storage::free_space::{self, NoSpace};
use wire::replication::rpc::NodeReport;
use wire::v2::admin::BackupState;

use super::RunningNode;
use crate::backup::schedule::{ON_DATA_DISK, Schedule};
use crate::config::args::Plaintext;
use crate::config::resolved::Config;
use crate::operator::admin::Examined;
use crate::operator::checks::Progress;
use crate::operator::doctor::NO_BACKUPS;
use crate::service::v2::health::replacement_warning;

/// Administrators are alerted when this node's clock differs from the cluster time by more than this. The limit is
/// generous, because a clock without NTP drifts by seconds a day.
const CLOCK_ALERT_MS: u64 = 10 * 60 * 1000;

/// Size of a typical photo. A disk counts as full when it has no room for an upload of this size.
const UPLOAD_BYTES: u64 = 4 << 20;

/// Time for which `node doctor` mentions the replacement of a server, in milliseconds.
const REPLACEMENT_ADVISED_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// The data disk has no room for an upload of [`UPLOAD_BYTES`].
#[derive(Debug, thiserror::Error)]
#[error("this server takes no more files, and soon no messages, because {0}")]
struct DiskNearlyFull(NoSpace);

impl alerts::Source for RunningNode {
    fn alerts(&self) -> Vec<String> {
        let name = &self.identity.name;
        let mut alerts = Vec::new();
        if let Err(error) = self.check_space_for_files() {
            alerts.push(alert(&format!("The disk of {name} is nearly full"), error.to_string()));
        }
        alerts.extend(self.backup_alert());
        if let Some(warning) = self.passphrase.warning().filter(|_| !self.consensus.is_trial()) {
            alerts.push(alert(&format!("The recovery passphrase of {name} needs attention"), warning));
        }
        if let Some(warning) = self.web.warnings().into_iter().next() {
            alerts.push(alert(&format!("The web certificate of {name} needs attention"), warning));
        }
        if let Some(record) = self.records.unreadable().first() {
            alerts.push(alert(&format!("The server {name} cannot read a shared setting"), record.to_string()));
        }
        if let Some(warning) = self.clock_warning() {
            alerts.push(alert(&format!("The clock of {name} may be wrong"), warning));
        }
        alerts.extend(self.managed.clock_warning());
        alerts.extend(self.unlisted_warning());
        alerts
    }

    fn report(&self, examine: bool) -> NodeReport {
        let disk = free_space::disk(self.data.path());
        let backups = self.schedule.as_ref().map(Schedule::status);
        let checks = if examine { self.checks.request(self.data.path(), self.clock) } else { Progress::default() };
        NodeReport {
            disk_bytes: disk.as_ref().map_or(0, |disk| disk.bytes),
            free_bytes: disk.as_ref().map_or(0, |disk| disk.free),
            backups: backups.as_ref().map_or(BackupState::Off, |status| status.state(self.clock.unix_ms())),
            backup_ms: backups.and_then(|status| status.newest).map(|newest| newest.time_ms),
            is_examining: checks.is_running,
            findings: checks.findings,
        }
    }
}

impl RunningNode {
    /// Runs the checks of `node doctor` that need the running node, and collects the alerts of the other members.
    ///
    /// It also measures the members' clocks, counts the attached files and reads the backup passphrase again, so that the
    /// status which `node doctor` requests next is up to date.
    pub(super) async fn examine(&self) -> Examined {
        let consensus = &self.consensus;
        consensus.files.rescan();
        if let Some(schedule) = &self.schedule {
            schedule.review_passphrase();
        }
        let check_clocks = async {
            consensus.clocks.measure().await;
            // Without a leader the check could only time out.
            if consensus.leadership.leader().is_some() {
                consensus.date.check().await;
            }
        };
        let ((), census, alerts_of_others) =
            tokio::join!(check_clocks, consensus.files.census(None), consensus.alerts.of_others(&consensus.leadership));
        let config = self.config.lock().unwrap_or_else(PoisonError::into_inner).clone();

        let mut faults = Vec::new();
        if let Some(missing_files) = census.and_then(|census| census.missing_here()) {
            faults.push(missing_files);
        }
        if let Some(file) = &config.cluster_secret_file
            && let Err(error) = cluster_secret::read(file)
        {
            faults.push(error.to_string());
        }
        if let Err(error) = self.check_space_for_files() {
            faults.push(error.to_string());
        }
        if let Err(error) = consensus.files.check_writable().await {
            faults.push(error.to_string());
        }
        faults.extend(browser_faults(&config, &self.web.status().url));
        faults.extend(alerts_of_others);
        Examined { faults, advice: self.advice().await }
    }

    /// Describes what is no fault, but may surprise an operator: replaced servers, servers at another site, and a cluster
    /// without backups.
    async fn advice(&self) -> Vec<String> {
        let now_ms = self.consensus.clocks.now_ms();
        let replaced = self
            .queries
            .without_commit_wait()
            .run(move |reader| reader.replaced_servers(now_ms, REPLACEMENT_ADVISED_MS))
            .await;
        let mut advice = Vec::from_iter(replaced.unwrap_or_default().iter().map(replacement_warning));
        let leadership = &self.consensus.leadership;
        advice.extend(distance::advice(leadership));
        let mut reports = alerts::reports_of_others(leadership, false).await;
        reports.insert(leadership.node(), alerts::Source::report(self, false));
        advice.extend(alerts::no_backups_warning(leadership, &reports));
        advice
    }

    /// An alert if backups fail, or if the loss of the only server's disk would lose everything.
    fn backup_alert(&self) -> Option<String> {
        let name = &self.identity.name;
        let is_alone = self.consensus.leadership.members().len() == 1;
        let Some(status) = self.schedule.as_ref().map(Schedule::status) else {
            return (is_alone && !self.consensus.is_trial())
                .then(|| alert(&format!("There are no backups of {name}"), NO_BACKUPS.into()));
        };
        if let Some(problem) = status.problem(self.clock.unix_ms()) {
            return Some(alert(&format!("Backups are failing on {name}"), problem));
        }
        (is_alone && status.on_data_disk && !(status.is_default && self.consensus.is_trial()))
            .then(|| alert(&format!("The backups of {name} would be lost with its disk"), ON_DATA_DISK.into()))
    }

    fn clock_warning(&self) -> Option<String> {
        if let Some(warning) = self.clock.warning() {
            return Some(warning);
        }
        let skew_ms = self.consensus.clocks.now_ms().abs_diff(self.clock.unix_ms());
        (skew_ms > CLOCK_ALERT_MS).then(|| "compare it with the others, and set the wrong one".into())
    }

    fn check_space_for_files(&self) -> Result<(), DiskNearlyFull> {
        let disk = self.consensus.space.disk();
        disk.check(disk.data(), UPLOAD_BYTES).map_err(DiskNearlyFull)
    }
}

/// Formats an alert as two sentences: the `title`, and the `details` with their first letter in upper case.
fn alert(title: &str, mut details: String) -> String {
    if let Some(first_letter) = details.get_mut(..1) {
        first_letter.make_ascii_uppercase();
    }
    format!("{title}. {details}")
}

/// Describes the settings that keep browsers from loading the web client at `url`.
fn browser_faults(config: &Config, url: &str) -> Vec<String> {
    let mut faults = Vec::new();
    if let Some(directory) = &config.web_files
        && !directory.join("index.html").is_file()
    {
        faults.push(format!("browsers get no page, because --web-files {} has none", directory.display()));
    }
    if config.plaintext == Plaintext::Off && url.starts_with("http:") {
        faults.push(format!("--plaintext off refuses browsers at {url}. Set --web-name or --web-cert for HTTPS"));
    }
    faults
}
