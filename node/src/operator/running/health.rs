//! What a running node reports to administrators and to `node doctor`, beyond its status.

use std::sync::PoisonError;

use node_consensus::raft::monitor::alerts;
use node_consensus::trust::cluster_secret;

use super::RunningNode;
use crate::config::args::Plaintext;
use crate::config::resolved::Config;
use crate::operator::admin::Examined;

/// Difference from the cluster time at which administrators are alerted. Clocks without NTP drift by seconds a day.
const CLOCK_ALERT_MS: u64 = 10 * 60 * 1000;

/// Size of a photo. A server that cannot take one counts as full.
const UPLOAD_BYTES: u64 = 4 << 20;

impl RunningNode {
    /// See [`alerts::Alerts::own`].
    pub fn alerts(&self) -> Vec<String> {
        let name = &self.identity.name;
        let backup = self.schedule.as_ref().and_then(|schedule| schedule.status().problem(self.clock.unix_ms()));
        let is_wrong = self.consensus.clocks.now_ms().abs_diff(self.clock.unix_ms()) > CLOCK_ALERT_MS;
        let clock = self
            .clock
            .warning()
            .or_else(|| is_wrong.then(|| "compare it with the others, and set the wrong one".into()));
        let alerts = [
            (format!("The disk of {name} is nearly full"), self.check_space_for_files().err()),
            (format!("Backups are failing on {name}"), backup),
            (format!("The web certificate of {name} needs attention"), self.web.warnings().into_iter().next()),
            (format!("The clock of {name} may be wrong"), clock),
        ];
        let join = |(title, details): (String, Option<String>)| {
            let mut details = details?;
            details.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
            Some(format!("{title}. {details}"))
        };
        alerts.into_iter().filter_map(join).collect()
    }

    fn check_space_for_files(&self) -> Result<(), String> {
        let disk = self.consensus.space.disk();
        let advice = |error| format!("this server takes no more files, and soon no messages, because {error}");
        disk.check(disk.data(), UPLOAD_BYTES).map_err(advice)
    }

    /// Measures again what the status may know only from earlier, and returns the faults that it does not have.
    pub(super) async fn examine(&self) -> Examined {
        let consensus = &self.consensus;
        consensus.files.rescan();
        let ((), census, others) = tokio::join!(
            consensus.clocks.measure(),
            consensus.files.census(None),
            alerts::of_others(&consensus.leadership)
        );
        let Config { web_files: page, plaintext, cluster_secret_file, .. } =
            self.config.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let url = self.web.status().url;
        let page = page.filter(|directory| !directory.join("index.html").is_file());
        let faults = [
            census.and_then(|census| census.missing_here()),
            cluster_secret_file.and_then(|file| Some(cluster_secret::read(&file).err()?.to_string())),
            self.check_space_for_files().err(),
            consensus.files.check_writable().await.err(),
            page.map(|directory| format!("browsers get no page, because --web-files {} has none", directory.display())),
            (plaintext == Plaintext::Off && url.starts_with("http:"))
                .then(|| format!("--plaintext off refuses browsers at {url}. Set --web-name or --web-cert for HTTPS")),
        ];
        Examined { faults: faults.into_iter().flatten().chain(others).collect() }
    }
}
