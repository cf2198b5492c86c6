//! Results of a campaign, as text and as JSON.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde_json::{Value, json};

use super::watch::Elections;

/// Results of a campaign.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// Seed of the schedule.
    pub seed: u64,
    /// Number of nodes in the cluster.
    pub nodes: usize,
    /// Duration of the campaign.
    pub ran: Duration,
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
    /// Number of leaders and of terms.
    pub elections: Elections,
    /// Violations, empty if all went well.
    pub violations: Vec<String>,
}

impl Report {
    /// The results as JSON, for scripts.
    pub fn json(&self) -> Value {
        let faults: Vec<_> = self
            .faults
            .iter()
            .map(|(kind, gaps)| {
                let (median, longest) = median_and_longest(gaps);
                json!({
                    "fault": kind, "count": gaps.len(), "median_ms": median.as_millis(), "longest_ms": longest.as_millis()
                })
            })
            .collect();
        json!({
            "chaos": "faults",
            "seed": self.seed,
            "nodes": self.nodes,
            "seconds": self.ran.as_secs(),
            "faults": faults,
            "messages": {
                "acknowledged": self.stored, "refused": self.refused, "unknown": self.unknown, "deleted": self.deleted
            },
            "messages_of_devices": self.of_devices,
            "accounts": self.accounts,
            "entries": self.entries,
            "snapshots_sent": self.snapshots,
            "leaders": self.elections.leaders,
            "terms_with_two_leaders": self.elections.shared_terms,
            "term": self.elections.term,
            "violations": self.violations,
            "holds": self.violations.is_empty(),
        })
    }
}

fn median_and_longest(gaps: &[Duration]) -> (Duration, Duration) {
    (crate::median(gaps.iter().copied()), gaps.iter().copied().max().unwrap_or_default())
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<40} {:>5}  {:>10}  {:>10}", "fault", "count", "median ms", "longest ms")?;
        for (kind, gaps) in &self.faults {
            let (median, longest) = median_and_longest(gaps);
            writeln!(f, "{kind:<40} {:>5}  {:>10}  {:>10}", gaps.len(), median.as_millis(), longest.as_millis())?;
        }
        writeln!(f, "(write gap; if a majority failed, measured from its return)")?;
        writeln!(
            f,
            "messages: {} acknowledged ({} of devices), {} refused, {} unknown, {} deleted again; {} accounts",
            self.stored, self.of_devices, self.refused, self.unknown, self.deleted, self.accounts
        )?;
        writeln!(
            f,
            "log: {} entries, {} snapshots sent; {} leaders up to term {}, {} terms with two of them",
            self.entries, self.snapshots, self.elections.leaders, self.elections.term, self.elections.shared_terms
        )?;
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
    fn report_renders_as_text_and_json() {
        let gaps = [30, 10, 20].map(Duration::from_millis).to_vec();
        let mut report = Report { seed: 7, nodes: 3, stored: 5, ..Report::default() };
        report.faults.insert("kill the leader".into(), gaps);
        let text = report.to_string();
        assert!(text.contains("kill the leader                              3          20          30"), "{text}");
        assert!(text.ends_with("all replicas equal"));
        let json = report.json();
        assert_eq!(json["faults"][0]["median_ms"], 20);
        assert_eq!(json["messages"]["acknowledged"], 5);
        report.violations.push("something lost".into());
        assert!(report.to_string().ends_with("VIOLATED\n  something lost"));
    }
}
