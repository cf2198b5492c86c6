//! The invariant of cluster time: one wrong clock makes nothing expire early.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use sim_os::Machine;
use wire::replication::command::Command;

use super::rows::Commands;

/// Longer than any run, and shorter than a wrong time zone.
const TOLERANCE_MS: u64 = Duration::from_hours(1).as_millis() as u64;

#[derive(Debug, Default)]
pub(crate) struct Clocks {
    /// Machines whose clocks were wrong at some time. The others remember a clock until they reach it again.
    pub(crate) wrong: BTreeSet<Machine>,
    /// Whether the cluster has a single voter at some time, which nobody can outvote.
    pub(crate) has_single_voter: bool,
}

impl Clocks {
    /// Checks a committed entry.
    pub(crate) fn check(&self, commands: &Commands<'_>) -> Result<()> {
        if self.wrong.len() > 1 || self.has_single_voter {
            return Ok(());
        }
        let &Commands { time_ms: stamp_ms, true_ms, .. } = commands;
        for command in &commands.all {
            ensure!(stamp_ms + TOLERANCE_MS > true_ms, "one wrong clock backdates nothing: {stamp_ms} at {true_ms}");
            if let Command::Expire { now_ms, .. } = *command {
                ensure!(now_ms < true_ms + TOLERANCE_MS, "one wrong clock expires nothing: {now_ms} at {true_ms}");
            }
        }
        Ok(())
    }
}
