//! Faults that a running node reports in addition to its status: as alerts to administrators, and to `node doctor`.

use std::sync::PoisonError;

use node_consensus::raft::monitor::alerts;
use node_consensus::trust::cluster_secret;
use node_storage::free_space::NoSpace;

use super::RunningNode;
use crate::config::args::Plaintext;
use crate::config::resolved::Config;
use crate::operator::admin::Examined;

/// Administrators are alerted when this node's clock differs from the cluster time by more than this. The limit is
/// generous, because a clock without NTP drifts by seconds a day.
const CLOCK_ALERT_MS: u64 = 10 * 60 * 1000;

/// Size of a typical photo. A disk counts as full when it has no room for an upload of this size.
const UPLOAD_BYTES: u64 = 4 << 20;

/// The data disk has no room for an upload of [`UPLOAD_BYTES`].
#[derive(Debug, thiserror::Error)]
#[error("this server takes no more files, and soon no messages, because {0}")]
struct DiskNearlyFull(NoSpace);

impl RunningNode {
    /// The faults of this node that administrators see in their clients; see [`alerts::Alerts::own`].
    pub fn alerts(&self) -> Vec<String> {
        let name = &self.identity.name;
        let mut alerts = Vec::new();
        if let Err(error) = self.check_space_for_files() {
            alerts.push(alert(&format!("The disk of {name} is nearly full"), error.to_string()));
        }
        if let Some(schedule) = &self.schedule
            && let Some(problem) = schedule.status().problem(self.clock.unix_ms())
        {
            alerts.push(alert(&format!("Backups are failing on {name}"), problem));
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
        alerts
    }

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
        let ((), census, alerts_of_others) = tokio::join!(
            consensus.clocks.measure(),
            consensus.files.census(None),
            alerts::of_others(&consensus.leadership)
        );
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
        Examined { faults }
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
