//! A working day: people who write, type, read, react, search and reconnect at a human rate.
//!
//! * [`site`]: the people, their conversations, and the schedule.
//! * [`driver`]: plays a schedule, and collects latencies.
//! * [`mod@samira`], [`browser`], [`network`]: a cluster, and the clients of its users.
//! * [`counts`], [`actions`]: the work of the nodes, and how much of it each kind of action causes.
//! * [`matrix`]: the same users on Synapse, the baseline.

mod actions;
mod browser;
mod counts;
pub(crate) mod driver;
mod matrix;
mod network;
mod samira;
pub(crate) mod site;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use harness::usage::{Meter, Usage, resident_bytes};
use serde::Serialize;
use tokio::task::LocalSet;

pub use self::actions::ActionCost;
use self::counts::Counter;
pub use self::counts::Counts;
pub use self::driver::Latencies;
use self::driver::{DELIVERY, Driver};
use self::samira::Samira;
use self::site::Site;
use crate::baselines::synapse::{self, Synapse};
use crate::plot::{self, Bar, Panel};

/// One measurement.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// Number of people, at least 8.
    pub users: usize,
    /// Messages that exist beforehand, for each user.
    pub history: usize,
    /// Length of the measurement. A warm-up of a quarter of it comes first.
    pub length: Duration,
    /// Delay of every fsync.
    pub fsync: Duration,
}

/// Results of one measurement. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Serialize)]
pub struct Day {
    /// Name of the server.
    pub system: &'static str,
    /// Number of people.
    pub users: usize,
    /// Latencies by operation.
    pub operations: Vec<Latencies>,
    /// Number of failed operations, by reason.
    pub failures: BTreeMap<String, u64>,
    /// CPU time of the servers and of the users.
    #[serde(flatten)]
    pub usage: Usage,
    /// Work of the servers in a second; `None` for Synapse.
    pub per_second: Option<Counts>,
    /// Resident memory of the largest server process at the end.
    pub memory_mb: u64,
    /// Seconds after the leader was killed until all its users were in sync on other nodes.
    pub failover_s: Option<f64>,
    /// Like `failures`, for that time.
    pub failover_failures: BTreeMap<String, u64>,
}

impl Day {
    /// 99th percentile of the time from sending a text until its last recipient has it.
    pub fn delivery_p99_ms(&self) -> f64 {
        self.operations.iter().find(|it| it.operation == DELIVERY).map_or(0.0, |it| it.p99_ms)
    }
}

/// What a site of 101 people costs when little happens.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Quiet {
    /// Bytes that a node writes for a message that 100 people read within 5 s.
    pub disk_kb_per_message: u64,
    /// Traffic of an idle browser.
    pub idle_kb_per_hour: u64,
}

/// Runs the users' tasks until `main` has ended.
fn block_on<T>(main: impl Future<Output = Result<T>>) -> Result<T> {
    harness::raise_file_limit();
    LocalSet::new().block_on(&tokio::runtime::Builder::new_current_thread().enable_all().build()?, main)
}

async fn warm_up(driver: &Driver, length: Duration) {
    driver.play(driver.site.schedule(length / 4)).await;
    driver.finish().await;
}

/// Plays the day for users who are online.
async fn measure(
    system: &'static str,
    driver: &Driver,
    length: Duration,
    pids: &[u32],
    meter: impl Fn() -> Meter,
) -> Day {
    let steps = driver.site.schedule(length);
    let meter = meter();
    driver.play(steps).await;
    let usage = meter.read();
    let (operations, failures) = driver.finish().await;
    let memory_mb = pids.iter().map(|&pid| resident_bytes(pid)).max().unwrap_or(0) / 1_000_000;
    Day {
        system,
        users: driver.site.users,
        operations,
        failures,
        usage,
        per_second: None,
        memory_mb,
        failover_s: None,
        failover_failures: BTreeMap::new(),
    }
}

/// Measures three nodes, and then kills their leader.
///
/// # Errors
/// When the history cannot be imported, or not all users get online.
pub fn samira(plan: Plan) -> Result<Day> {
    block_on(async {
        let driver = Driver::new(Site::new(plan.users));
        let servers = Samira::start(driver.clone(), plan.history * plan.users, plan.fsync).await?;
        warm_up(&driver, plan.length).await;
        let counter = Counter::start(servers.cluster())?;
        let day = measure("Samira", &driver, plan.length, &servers.pids(), || servers.meter()).await;
        let per_second = Some(counter.finish()?.per(plan.length.as_secs_f64()));
        let failover_s = servers.failover_s().await;
        let (_, failover_failures) = driver.finish().await;
        Ok(Day { per_second, failover_s, failover_failures, ..day })
    })
}

/// Counts the work for each kind of action on a site of 1,000 people, which takes two minutes.
///
/// # Errors
/// As for [`samira()`], or an action fails.
pub fn action_costs() -> Result<Vec<ActionCost>> {
    block_on(async {
        let servers = Samira::start(Driver::new(Site::new(1000)), 10_000, Duration::ZERO).await?;
        actions::measure(&servers).await
    })
}

/// Checks that Synapse and PostgreSQL are installed.
///
/// # Errors
/// When one is missing. The message says how to install it.
pub fn find_synapse() -> Result<()> {
    synapse::programs().map(drop)
}

/// Measures Synapse, without history.
///
/// # Errors
/// When it does not start, or the site cannot be created.
pub fn synapse(users: usize, length: Duration) -> Result<Day> {
    let (driver, mut servers) = (Driver::new(Site::new(users)), Synapse::start()?);
    block_on(async {
        matrix::populate(&driver, servers.address).await?;
        servers.finish_set_up()?;
        warm_up(&driver, length).await;
        Ok(measure("Synapse", &driver, length, &servers.pids(), || servers.meter()).await)
    })
}

/// Measures the costs of a quiet site, which takes four minutes.
///
/// # Errors
/// As for [`samira()`], or `ss` is not installed.
pub fn quiet() -> Result<Quiet> {
    block_on(async {
        let servers = Samira::start(Driver::new(Site::new(101)), 10_000, Duration::ZERO).await?;
        Ok(Quiet {
            disk_kb_per_message: servers.disk_kb(9).await?,
            idle_kb_per_hour: servers.idle_kb_per_hour().await?,
        })
    })
}

/// Plots the latency of delivery, with a bar for each system and number of users.
pub fn svg(days: &[Day]) -> String {
    let bar = |day: &Day| {
        let (value, is_ours) = (day.delivery_p99_ms(), day.system == "Samira");
        let text = format!("{value:.0} ms, {:.2} cores", day.usage.server_cores);
        Bar { label: format!("{}, {}", day.system, day.users), value, text, is_ours }
    };
    let title = "From send to last delivery, p99, by number of users".into();
    plot::svg(&[Panel { title, bars: days.iter().map(bar).collect() }])
}
