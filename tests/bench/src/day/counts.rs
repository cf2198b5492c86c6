//! Counts the work of a cluster from outside, so that any release can be measured.
//!
//! The profile of a node is flat, and CPU time varies from run to run. These counts show which design causes the work.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use harness::Running;
use harness::cluster::Cluster;
use harness::usage::{cpu_time, round};
use rig::child::spawn;
use rustix::process::Signal;
use serde::Serialize;

/// Work of all nodes together. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct Counts {
    /// User and system time, in microseconds.
    pub cpu_us: f64,
    /// Entries of the Raft log. Each is fsynced on every node.
    pub entries: f64,
    /// UDP packets between the nodes: requests, replies and QUIC's acknowledgements. Those of other programs count too.
    pub packets: f64,
    /// Times that a thread has gone to sleep, and had to be woken.
    pub wake_ups: f64,
    /// System calls; `None` unless they were asked for, and `perf` may count them.
    pub system_calls: Option<f64>,
}

impl Counts {
    /// The totals since the nodes have started, without system calls.
    fn read(cluster: &Cluster) -> Result<Counts> {
        let pids = Vec::from_iter(cluster.running().map(|node| node.pid()));
        let status = cluster.nodes[cluster.leader()].status().context("the leader does not answer")?;
        Ok(Counts {
            cpu_us: pids.iter().map(|&pid| cpu_time(pid).as_secs_f64() * 1e6).sum(),
            entries: status.last_log.unwrap_or(0) as f64,
            packets: udp_packets_sent()? as f64,
            wake_ups: pids.iter().map(|&pid| wake_ups(pid)).sum::<Result<u64>>()? as f64,
            system_calls: None,
        })
    }

    pub(super) fn minus(self, other: Counts) -> Counts {
        Counts {
            cpu_us: self.cpu_us - other.cpu_us,
            entries: self.entries - other.entries,
            packets: self.packets - other.packets,
            wake_ups: self.wake_ups - other.wake_ups,
            system_calls: self.system_calls.zip(other.system_calls).map(|(own, other)| own - other),
        }
    }

    /// The share of one second or one action, if these are the counts for `units` of them.
    pub(super) fn per(self, units: f64) -> Counts {
        Counts {
            cpu_us: round(self.cpu_us / units, 0),
            entries: round(self.entries / units, 2),
            packets: round(self.packets / units, 1),
            wake_ups: round(self.wake_ups / units, 1),
            system_calls: self.system_calls.map(|calls| round(calls / units, 1)),
        }
    }
}

/// A count that has begun.
pub(super) struct Counter<'c> {
    cluster: &'c Cluster,
    at_start: Counts,
    perf: Option<Perf>,
}

impl<'c> Counter<'c> {
    pub(super) fn start(cluster: &'c Cluster) -> Result<Self> {
        Ok(Self { cluster, at_start: Counts::read(cluster)?, perf: None })
    }

    /// Also counts system calls, if `perf` is installed. That makes each of them a little slower.
    pub(super) fn with_system_calls(self) -> Self {
        Self { perf: Perf::start(self.cluster), ..self }
    }

    pub(super) fn finish(self) -> Result<Counts> {
        let counts = Counts::read(self.cluster)?.minus(self.at_start);
        Ok(Counts { system_calls: self.perf.and_then(Perf::finish), ..counts })
    }
}

/// `perf stat`, which counts the system calls of the nodes until it is interrupted.
struct Perf {
    process: Running,
    report: PathBuf,
}

impl Perf {
    fn start(cluster: &Cluster) -> Option<Perf> {
        let pids = Vec::from_iter(cluster.running().map(|node| node.pid().to_string()));
        let report = cluster.profile("perf.csv");
        let mut perf = Command::new("perf");
        perf.args(["stat", "--field-separator=,", "--event=raw_syscalls:sys_enter", "--pid", &pids.join(",")]);
        perf.arg("--output").arg(&report).stderr(Stdio::null());
        Some(Perf { process: Running(spawn(&mut perf).ok()?), report })
    }

    fn finish(mut self) -> Option<f64> {
        // It ends by itself if it lacks the permission.
        if self.process.exited().is_some() {
            return None;
        }
        self.process.signal(Signal::INT);
        self.process.wait_exit();
        let report = fs::read_to_string(&self.report).ok()?;
        report.lines().find_map(|line| line.split(',').next()?.parse().ok())
    }
}

/// UDP datagrams that this machine has sent over IPv4.
fn udp_packets_sent() -> Result<u64> {
    // One line has the names, and the next the values.
    let statistics = fs::read_to_string("/proc/net/snmp")?;
    let mut lines = statistics.lines().filter(|line| line.starts_with("Udp:")).map(str::split_whitespace);
    let names = lines.next().into_iter().flatten();
    let values = lines.next().into_iter().flatten();
    let (_, sent) = names.zip(values).find(|&(name, _)| name == "OutDatagrams").context("UDP is not counted")?;
    Ok(sent.parse()?)
}

/// Voluntary context switches of the threads that a process has now.
fn wake_ups(pid: u32) -> Result<u64> {
    let mut total = 0;
    for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
        // A thread may end meanwhile.
        let status = fs::read_to_string(thread?.path().join("status")).unwrap_or_default();
        if let Some(count) = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:")) {
            total += count.trim().parse::<u64>()?;
        }
    }
    Ok(total)
}
