//! Results of a campaign.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// Results of a campaign.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// Write gaps, by kind of fault.
    pub faults: BTreeMap<String, Vec<Duration>>,
    /// Number of acknowledged messages.
    pub stored: usize,
    /// Number of refused messages.
    pub refused: usize,
    /// Number of messages with an unknown outcome.
    pub unknown: usize,
    /// Number of messages with an acknowledged deletion.
    pub deleted: usize,
    /// Number of acknowledged messages from devices, which have only their tokens to log in.
    pub of_devices: u64,
    /// Number of accounts that clients tried to create.
    pub accounts: usize,
    /// Index of the last log entry.
    pub entries: u64,
    /// Number of snapshots that nodes sent to each other.
    pub snapshots: usize,
    /// Raft term at the end.
    pub term: u64,
    /// Violations, empty if all went well.
    pub violations: Vec<String>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<40} {:>5}  {:>10}  {:>10}", "fault", "count", "median ms", "longest ms")?;
        for (kind, gaps) in &self.faults {
            let (median, longest) =
                (harness::median(gaps.iter().copied()), gaps.iter().copied().max().unwrap_or_default());
            writeln!(f, "{kind:<40} {:>5}  {:>10}  {:>10}", gaps.len(), median.as_millis(), longest.as_millis())?;
        }
        writeln!(f, "(write gap; if a majority failed, measured from its return)")?;
        writeln!(
            f,
            "messages: {} acknowledged ({} of devices), {} refused, {} unknown, {} deleted again; {} accounts",
            self.stored, self.of_devices, self.refused, self.unknown, self.deleted, self.accounts
        )?;
        writeln!(f, "log: {} entries up to term {}, {} snapshots sent", self.entries, self.term, self.snapshots)?;
        if self.violations.is_empty() {
            write!(f, "result: nothing lost, duplicated or reordered; nobody logged out; all replicas equal")
        } else {
            write!(f, "result: VIOLATED\n  {}", self.violations.join("\n  "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_shows_write_gaps_and_violations() {
        let gaps = [30, 10, 20].map(Duration::from_millis).to_vec();
        let mut report = Report::default();
        report.faults.insert("kill the leader".into(), gaps);
        let text = report.to_string();
        assert!(text.contains("kill the leader                              3          20          30"), "{text}");
        assert!(text.ends_with("all replicas equal"));
        report.violations.push("something lost".into());
        assert!(report.to_string().ends_with("VIOLATED\n  something lost"));
    }
}
