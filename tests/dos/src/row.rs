//! Results of one attack, compared with the bounds.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::{Duration, Instant};

use harness::usage::{milliseconds, round};
use serde::Serialize;

use super::bounds::{BACK_MAX, RSS_BYTES_MAX};
use super::memory::Memory;
use super::record::{Action, Record};

/// Effects of one attack on others. Scripts rely on the names of the fields.
#[derive(Debug, Serialize)]
pub struct AttackRow {
    /// Name of the attack.
    pub attack: &'static str,
    /// Summary of the attack's own requests.
    pub did: String,
    /// Highest resident memory of a node above its idle memory, in megabytes.
    pub rss_mb: f64,
    /// Latency of each [`Action`], by its name.
    #[serde(flatten)]
    pub times: BTreeMap<&'static str, Quantiles>,
    /// Connections of others that were ended or could not be made.
    pub cut_off: Vec<String>,
    /// Requests of others that were refused.
    pub refused: Vec<String>,
    /// Names of the nodes that have ended.
    pub victims: Vec<String>,
    /// Seconds from the end of the attack until all bounds held again; absent if that took more than half a minute.
    pub back_s: Option<f64>,
    /// Names of the bounds that were exceeded.
    pub broken: Vec<&'static str>,
}

/// Median and 99th percentile in milliseconds; absent if the action never succeeded.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Quantiles {
    /// Median in milliseconds.
    pub p50_ms: Option<f64>,
    /// 99th percentile in milliseconds.
    pub p99_ms: Option<f64>,
}

impl AttackRow {
    /// Summary of an attack during `lasted`.
    pub(super) fn new(
        attack: &'static str,
        did: String,
        harm: Vec<String>,
        record: &Record,
        lasted: &Range<Instant>,
        memory: &Memory<'_>,
        back: Option<Duration>,
    ) -> Self {
        let mut broken = Vec::new();
        let mut expect = |name, holds: bool| broken.extend((!holds).then_some(name));
        expect("memory", memory.peak() <= RSS_BYTES_MAX);
        let times = BTreeMap::from(Action::ALL.map(|(action, name)| {
            let times = record.times(action, lasted);
            expect(name, times.is_some_and(|[_, p99]| p99 <= action.bound()));
            let [p50_ms, p99_ms] = [0, 1].map(|index| times.map(|times| milliseconds(times[index], 1)));
            (name, Quantiles { p50_ms, p99_ms })
        }));
        let (refused, mut cut_off) = record.failures(lasted.start);
        cut_off.extend(harm);
        let victims: Vec<_> = memory.victims().into_iter().map(str::to_owned).collect();
        expect("cut off", cut_off.is_empty());
        expect("refused", refused.is_empty());
        expect("nodes", victims.is_empty());
        expect("back", back.is_some_and(|back| back <= BACK_MAX));
        let rss_mb = round(memory.peak() as f64 / f64::from(1 << 20), 1);
        let back_s = back.map(|back| round(back.as_secs_f64(), 1));
        Self { attack, did, rss_mb, times, cut_off, refused, victims, back_s, broken }
    }

    /// Heading of the columns.
    pub fn heading() -> String {
        let columns = Action::ALL.map(|(_, name)| format!("  {name:>12}")).concat();
        format!("{:<20} {:>8}{columns}  cut off  refused    back", "attack", "memory")
    }

    /// Descriptions of all harm to others, each with its number of occurrences.
    pub fn failures(&self) -> Vec<String> {
        let mut kinds = BTreeMap::<_, u64>::new();
        let ended = self.victims.iter().map(|name| format!("{name} has ended"));
        for failure in self.cut_off.iter().chain(&self.refused).cloned().chain(ended) {
            *kinds.entry(failure).or_default() += 1;
        }
        kinds.into_iter().map(|(failure, count)| format!("{count} x {failure}")).collect()
    }
}

impl fmt::Display for Quantiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.p50_ms, self.p99_ms) {
            (Some(p50), Some(p99)) => f.pad(&format!("{p50:.0}/{p99:.0}")),
            _ => f.pad("never"),
        }
    }
}

impl fmt::Display for AttackRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<20} {:>8.1}", self.attack, self.rss_mb)?;
        for (_, name) in Action::ALL {
            write!(f, "  {:>12}", self.times[name])?;
        }
        let back = self.back_s.map_or_else(|| "never".into(), |back| format!("{back:.1}"));
        write!(f, "  {:>7}  {:>7}  {back:>6}", self.cut_off.len(), self.refused.len())?;
        if !self.broken.is_empty() {
            write!(f, "  BROKEN: {}", self.broken.join(", "))?;
        }
        Ok(())
    }
}
