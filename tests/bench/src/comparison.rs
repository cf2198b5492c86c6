//! Compares Samira with etcd and RabbitMQ under the same loads, alternating on one machine.

use std::time::Duration;

use anyhow::{Context, Result};
use harness::cluster::{Cluster, Node};
use harness::raise_file_limit;
use serde::Serialize;

use super::baselines::{etcd, rabbitmq};
use super::closed_loop::{self, LoadRow, Plan};
use super::plot::{self, Bar, Panel};
use super::{Protocol, TEXT_BYTES};

/// Connections, and messages in flight on each. The first load is closest to chat: 1,000 users in as many conversations.
pub const LOADS: [(usize, usize); 5] = [(1000, 1), (64, 1), (1, 512), (1, 64), (1, 1)];

/// Time of full load before each measurement, unless that is shorter.
const WARM: Duration = Duration::from_secs(1);

/// A cluster of three that acknowledges a message when it is on disk at a majority.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum System {
    /// Samira, with a client of this protocol.
    Samira(Protocol),
    /// etcd, with one key for each message.
    Etcd,
    /// RabbitMQ, with a quorum queue.
    RabbitMq,
}

impl System {
    /// Name in tables and plots.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Samira(_) => "Samira",
            Self::Etcd => "etcd",
            Self::RabbitMq => "RabbitMQ",
        }
    }

    /// Debian's package with this system, if it is not installed.
    pub fn missing_package(self) -> Option<&'static str> {
        match self {
            Self::Samira(_) => None,
            Self::Etcd => etcd::program().is_err().then_some("etcd-server"),
            Self::RabbitMq => rabbitmq::program().is_err().then_some("rabbitmq-server"),
        }
    }

    /// Starts a fresh cluster, measures one plan after the other, and ends it.
    fn measure(self, plans: &[Plan]) -> Result<Vec<LoadRow>> {
        match self {
            Self::Samira(protocol) => {
                // Hashing 3,000 passwords would take minutes, and logins are not measured.
                let skip_hashing = |node: &mut Node| node.env.push(("SAMIRA_TEST_PASSWORDS".into(), "insecure".into()));
                let cluster = Cluster::start_prepared(3, skip_hashing);
                let leader = || cluster.nodes[cluster.leader()].address();
                plans.iter().map(|&plan| closed_loop::run(protocol, leader(), &cluster.nodes, plan)).collect()
            }
            Self::Etcd => etcd::measure(plans),
            Self::RabbitMq => rabbitmq::measure(plans),
        }
    }
}

/// Results of all systems under one load.
#[derive(Debug, Clone, Serialize)]
pub struct Compared {
    /// Description of the load.
    pub load: String,
    /// Results in the order of the systems.
    pub systems: Vec<Runs>,
}

/// Results of one system under one load.
#[derive(Debug, Clone, Serialize)]
pub struct Runs {
    /// Name of the system.
    pub system: &'static str,
    /// One measurement for each run, at least one.
    pub runs: Vec<LoadRow>,
}

impl Runs {
    /// Median of a figure over the runs; of an even number, the higher one in the middle.
    pub fn median(&self, figure: impl Fn(&LoadRow) -> f64) -> f64 {
        harness::median(self.runs.iter().map(figure))
    }
}

/// Measures each system under `loads` (see [`LOADS`]) in each of `runs`, so that a slow hour of the machine hits all
/// alike. A cluster gets the last load first, which should be the lightest.
///
/// `begins` receives the number of the run and the system that is next.
///
/// # Errors
/// When a system does not start, or refuses a message.
pub fn run(
    systems: &[System],
    loads: &[(usize, usize)],
    runs: usize,
    measure: Duration,
    begins: impl Fn(usize, System),
) -> Result<Vec<Compared>> {
    let plan = |&(connections, window)| Plan { connections, window, warm: WARM.min(measure), measure };
    let plans: Vec<_> = loads.iter().rev().map(plan).collect();
    raise_file_limit();
    let no_results = |&load| Compared {
        load: match load {
            (1, window) => format!("{window} in flight"),
            (connections, window) => format!("{connections} connections with {window} in flight each"),
        },
        systems: systems.iter().map(|system| Runs { system: system.name(), runs: Vec::new() }).collect(),
    };
    let mut results: Vec<_> = loads.iter().map(no_results).collect();
    for run in 1..=runs {
        for (index, &system) in systems.iter().enumerate() {
            begins(run, system);
            // The previous system has left dirty pages and deleted files, which this one's fsyncs would have to flush.
            rustix::fs::sync();
            let rows = system.measure(&plans).with_context(|| format!("cannot measure {}", system.name()))?;
            for (compared, row) in results.iter_mut().rev().zip(rows) {
                compared.systems[index].runs.push(row);
            }
        }
    }
    Ok(results)
}

/// Draws the medians as an SVG file, with one panel for each load. The first system stands out.
pub fn svg(results: &[Compared]) -> String {
    let panel = |Compared { load, systems }: &Compared| {
        let bars = systems.iter().enumerate().map(|(index, runs)| {
            let (value, p99_ms) = (runs.median(|row| row.ops_per_s), runs.median(|row| row.p99_ms));
            Bar {
                label: runs.system.into(),
                value,
                text: format!("{value:.0}/s, p99 {p99_ms:.1} ms"),
                is_ours: index == 0,
            }
        });
        Panel {
            title: format!("{load}: messages of {TEXT_BYTES} bytes, on disk at two of three servers"),
            bars: bars.collect(),
        }
    };
    plot::svg(&results.iter().map(panel).collect::<Vec<_>>())
}
