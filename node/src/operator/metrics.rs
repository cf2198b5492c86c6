//! Prometheus metrics in the OpenMetrics text format. `docs/operations/monitoring.md` lists them.

use std::fs;
use std::sync::atomic::AtomicU64;

use node_storage::free_space::Disk;
use prometheus_client::encoding::text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;

use super::admin::{MemberStatus, Status};

/// Measurements of a node that are not in its [`Status`].
#[derive(Debug, Clone)]
pub(super) struct Measured {
    /// Write latency, from arrival at this node until the outcome is known.
    pub(super) writes: Histogram,
    /// Fsync latency of this node's log.
    pub(super) fsyncs: Histogram,
    /// Bytes of incomplete requests and waiting replies.
    pub(super) buffered_bytes: usize,
    /// File system of the data directory, if it is known.
    pub(super) disk: Option<Disk>,
    /// Whether the disks of all voters have free space for new messages.
    pub(super) has_free_space: bool,
    /// Push notifications.
    pub(super) push: crate::push::Counts,
}

type Float = Gauge<f64, AtomicU64>;

/// Text of all measurements.
pub(super) fn text(status: &Status, measured: &Measured) -> String {
    let mut registry = Registry::default();
    let version = Info::new(vec![("version", env!("CARGO_PKG_VERSION"))]);
    registry.register("samira_build", "release of this server", version);
    gauges(&mut registry, status, measured);
    counters(&mut registry, status, measured);
    members(&mut registry, &status.members);
    let writes = measured.writes.clone();
    let fsyncs = measured.fsyncs.clone();
    registry.register("samira_write_seconds", "time until the outcome of a write is known", writes);
    registry.register("samira_log_fsync_seconds", "fsync latency of the Raft log", fsyncs);
    let mut text = String::new();
    text::encode(&mut text, &registry).expect("a string takes all text");
    text
}

fn gauges(registry: &mut Registry, status: &Status, measured: &Measured) {
    let mut gauge = |name: &str, help: &str, value: f64| {
        let gauge = Float::default();
        gauge.set(value);
        registry.register(name, help, gauge);
    };
    let number = |index: Option<u64>| index.unwrap_or(0) as f64;
    gauge("samira_is_leader", "1 if this server leads", f64::from(status.role == "leader"));
    gauge("samira_has_leader", "1 if this server knows a leader", f64::from(status.leader_id.is_some()));
    gauge("samira_term", "term, which rises with every election", status.term as f64);
    gauge("samira_log_last", "number of the newest log entry here", number(status.last_log));
    gauge("samira_log_committed", "number of the newest committed log entry", number(status.committed));
    gauge("samira_log_applied", "number of the newest log entry in the state", number(status.applied));
    gauge("samira_voters", "servers that vote", status.quorum.voters as f64);
    gauge("samira_voters_needed", "voters that a write needs", status.quorum.needed as f64);
    gauge("samira_voters_reached", "voters that this server reaches, itself included", status.quorum.reached as f64);
    gauge("samira_cluster_version", "cluster version of this server", f64::from(status.cluster_version));
    gauge(
        "samira_warnings",
        "warnings that `node status` shows",
        (status.warnings.len() + usize::from(status.quorum.warning.is_some())) as f64,
    );
    gauge("samira_forks", "servers that serve a different history of this cluster", status.forks.len() as f64);
    // Zeros would clear an alert about files just when they cannot be counted.
    if let Some(files) = &status.files {
        gauge("samira_files", "attached files, with previews", files.files as f64);
        gauge("samira_file_bytes", "size of the attached files", files.file_bytes as f64);
        gauge(
            "samira_files_below_majority",
            "files not known to be on a majority of the voters",
            files.files_below_majority as f64,
        );
        gauge("samira_files_unavailable", "files that no reachable server has", files.files_unavailable as f64);
        gauge(
            "samira_file_bytes_to_copy",
            "bytes of files that the reachable servers lack",
            files.file_bytes_to_copy as f64,
        );
    }
    gauge("samira_pushes_queued", "push notifications that wait", measured.push.queued as f64);
    gauge("samira_clients", "client connections", status.clients as f64);
    gauge(
        "samira_buffered_bytes",
        "memory for incomplete requests and waiting replies",
        measured.buffered_bytes as f64,
    );
    gauge(
        "samira_has_free_space",
        "0 if this server stores no messages, because its own disk or those of a majority are nearly full",
        f64::from(measured.has_free_space),
    );
    if let Some(Disk { free, bytes }) = measured.disk {
        gauge("samira_disk_free_bytes", "free space on the disk of the data directory", free as f64);
        gauge("samira_disk_bytes", "size of that disk", bytes as f64);
    }
    if let Some(backups) = &status.backups {
        let time = backups.newest.as_ref().map_or(0, |newest| newest.time_ms);
        gauge("samira_backup_timestamp_seconds", "time of this server's newest own backup", time as f64 / 1000.0);
        gauge("samira_backup_every_seconds", "planned time from one backup to the next", backups.every_s as f64);
        gauge("samira_backup_failed", "1 if the last attempt at a backup failed", f64::from(backups.failure.is_some()));
    }
    // Prometheus has names of its own for these two.
    if let Some(kib) = resident_kib() {
        gauge("process_resident_memory_bytes", "memory of this server", kib * 1024.0);
    }
    if let Ok(files) = fs::read_dir("/proc/self/fd") {
        gauge("process_open_fds", "open files and sockets", files.count() as f64);
    }
}

/// Memory of this process in KiB, on Linux.
fn resident_kib() -> Option<f64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?.trim().strip_suffix(" kB")?.parse().ok()
}

fn counters(registry: &mut Registry, status: &Status, measured: &Measured) {
    let mut counter = |name: &str, help: &str, value: u64| {
        let counter = Counter::<u64>::default();
        counter.inc_by(value);
        registry.register(name, help, counter);
    };
    counter("samira_clients_refused", "connections refused, at the limit or without TLS", status.clients_refused);
    counter("samira_clients_displaced", "connections evicted at the connection limit", status.clients_displaced);
    counter("samira_log_lines_dropped", "log lines dropped because the output was blocked", status.log_lines_dropped);
    counter("samira_passwords_wrong", "wrong passwords", status.passwords.wrong);
    counter(
        "samira_passwords_refused",
        "login attempts throttled after too many wrong passwords",
        status.passwords.refused,
    );
    counter("samira_pushes_sent", "push notifications that a service has accepted", measured.push.sent);
    counter("samira_pushes_failed", "attempts to push that have failed", measured.push.failed);
    counter("samira_pushes_dropped", "push notifications that were given up", measured.push.dropped);
}

fn members(registry: &mut Registry, members: &[MemberStatus]) {
    let reached = Family::<Vec<(&str, String)>, Float>::default();
    let ahead = Family::<Vec<(&str, String)>, Float>::default();
    for member in members {
        let labels = vec![("member", member.name.clone()), ("id", member.id.clone())];
        reached.get_or_create(&labels).set(f64::from(member.connected));
        if let Some(ms) = member.clock_ahead_ms.filter(|_| member.connected) {
            ahead.get_or_create(&labels).set(ms as f64 / 1000.0);
        }
    }
    registry.register("samira_member_reached", "1 if this server has a link to the member", reached);
    registry.register(
        "samira_member_clock_ahead_seconds",
        "by how much the member's clock is ahead of this one",
        ahead,
    );
}
